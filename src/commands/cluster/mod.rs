//! `tidegate cluster`: a cluster to begin with, keys for nodes, how a cluster stands, a lead moved, nodes that come and go (`members`).
//!
//! `init` and `keys` work alone and never write over a file. Those with `--at` ask a running node over its API, with an administration
//! token; any node of the cluster can answer. A cluster that cannot serve is a failed check (exit code 1), so that a script can
//! wait for one that can.

mod init;
mod members;
mod moves;
mod shards;

pub(crate) use init::begin;

use super::{heard, print_json, runtime};
use crate::cli::{Asked, Cluster};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::{Value, json};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_channels::client::http::send;
use tidegate_model::Timestamp;
use tidegate_server::config::Environment;
use tidegate_wire::KeyFiles;

pub fn run(command: &Cluster, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    match command {
        Cluster::Init(args) => init::run(args, lang),
        Cluster::Keys { dir, name, days, json } => keys(dir, name, *days, *json, lang),
        Cluster::Status { at, json } => status(at, *json, lang),
        Cluster::Join { name, address, key, gateway, edge, shard, files } => {
            let role = gateway.then_some("gateway").or(edge.then_some("edge"));
            members::join(name, (address, key), (role, *shard), files, environment, lang)
        }
        Cluster::Remove { name, files, others } => members::remove(name, files, others, environment, lang),
        Cluster::Upgrade { others, json } => members::upgrade(others, *json, lang),
        Cluster::Rebalance { apply, at, json } => moves::rebalance(at, *apply, *json, lang),
        Cluster::Move { cell, shard: Some(shard), tenant: Some(tenant), at, json, .. } => {
            moves::to_shard(at, *tenant, (*shard, *cell), *json, lang)
        }
        Cluster::Move { cancel: true, tenant: Some(tenant), at, json, .. } => moves::cancel(at, *tenant, *json, lang),
        Cluster::Move { cell: None, .. } => {
            Err(Failure::Input(anyhow!(lang.say("name a cell or a shard", "请指定单元或分片").to_owned())))
        }
        Cluster::Move { cell: Some(cell), tenant: Some(tenant), at, json, .. } => {
            let answer = ask(at, "PUT", &format!("/v1/cells/{cell}/tenants/{tenant}"), Vec::new(), 200)?;
            if *json {
                print_json(&answer)
            } else {
                let (whose, is_in) = (lang.say("tenant", "租户"), lang.say("is in cell", "现位于单元"));
                say(&format!("{whose} {tenant} {is_in} {cell} ({} ms)", answer["took_ms"]))
            }
        }
        Cluster::Move { cell: Some(cell), tenant: None, at, json, .. } => {
            let answer = ask(at, "POST", &format!("/v1/cells/{cell}/lead"), Vec::new(), 200)?;
            if *json {
                print_json(&answer)
            } else {
                say(&format!("{} {} {cell}", at.at, lang.say("leads cell", "现为主节点，单元")))
            }
        }
        Cluster::Rebuild { data_dir, removals_from } => {
            super::backup::rebuild(data_dir, removals_from, lang)?;
            say(lang.say(
                "this node is now the only voter; start it, and start the other nodes with empty data directories. With a PostgreSQL \
                 history, run `tidegate history rewind` first",
                "该节点现为唯一的投票节点；请启动它，并用空的数据目录启动其余节点。如使用 PostgreSQL 历史库，请先运行 `tidegate history rewind`",
            ))
        }
        Cluster::Drain { at, json } => {
            let answer = ask(at, "POST", "/v1/drain", Vec::new(), 202)?;
            if *json {
                print_json(&answer)
            } else {
                say(lang.say("the node is draining; the other nodes keep serving", "该节点正在下线；其余节点继续服务"))
            }
        }
    }
}

/// Writes a file that must not be there.
pub fn write_new(dir: &Path, name: &str, text: &str, mode: u32) -> Result<(), Failure> {
    let path = dir.join(name);
    let file = std::fs::OpenOptions::new().write(true).create_new(true).mode(mode).open(&path);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
    written
        .with_context(|| format!("{} cannot be written; existing files are never overwritten", path.display()))
        .map_err(Failure::Input)
}

/// A node's key, in two files.
fn draw(dir: &Path, name: &str, days: u32) -> Result<(KeyFiles, [PathBuf; 2]), Failure> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).context("the system clock is set before 1970")?;
    // An hour of grace for nodes whose clocks are behind this one's.
    let from = Timestamp(u64::try_from(now.as_millis()).context("the clock")?.saturating_sub(3_600_000));
    let files = KeyFiles::make(from, days).map_err(|error| Failure::Check(error.into()))?;
    let (certificate, private_key) = files.write(dir, name).map_err(|error| Failure::Input(error.into()))?;
    Ok((files, [certificate, private_key]))
}

fn keys(dir: &Path, name: &str, days: u32, as_json: bool, lang: Lang) -> Result<(), Failure> {
    std::fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display()))?;
    let (files, [certificate, private_key]) = draw(dir, name, days)?;
    if as_json {
        let node = format!("{:016x}", files.id.founded_node().0);
        return print_json(&json!({
            "name": name, "key": files.id.to_string(), "node": node, "certificate": certificate, "private_key": private_key,
        }));
    }
    say(&format!(
        "{} {}, {}\n\n[[cluster.node]]\nname = \"{name}\"\naddress = \"HOST:7400\"\nkeys = [\"{}\"]",
        lang.say("written:", "已写入："),
        certificate.display(),
        private_key.display(),
        files.id
    ))
}

/// How a node of a cluster stands.
fn status_of(at: &Asked) -> Result<Value, Failure> {
    let status = ask(at, "GET", "/v1/status", Vec::new(), 200)?;
    if status["cluster"].is_null() {
        return Err(Failure::Input(anyhow!("this node is standalone: its configuration has no [cluster]")));
    }
    Ok(status)
}

/// The parts of a status, one a cell.
fn cells_of(status: &Value) -> &[Value] {
    status["cells"].as_array().map_or(std::slice::from_ref(status), Vec::as_slice)
}

fn status(at: &Asked, as_json: bool, lang: Lang) -> Result<(), Failure> {
    let answer = status_of(at)?;
    let (cluster, cells) = (&answer["cluster"], cells_of(&answer));
    if as_json {
        let mut shown = cluster.clone();
        if cells.len() > 1 {
            shown["cells"] = cells
                .iter()
                .map(|cell| json!({ "id": cell["id"], "tenants": cell["tenants"], "cluster": cell["cluster"] }))
                .collect();
        }
        for member in ["shard", "shards", "edges", "moves"].into_iter().filter(|member| !answer[*member].is_null()) {
            shown[member] = answer[member].clone();
        }
        print_json(&shown)?;
    }
    for cell in cells.iter().filter(|_| !as_json) {
        let cluster = &cell["cluster"];
        if cells.len() > 1 {
            say(&format!("\n{} {}, {} {}", lang.say("cell", "单元"), cell["id"], lang.say("tenants", "租户"), cell["tenants"]))?;
        }
        let leader = cluster["leader_name"].as_str().or(cluster["leader"].as_str()).unwrap_or(lang.say("nobody", "无"));
        say(&format!("{} {leader} ({} {})", lang.say("leader", "主节点"), lang.say("term", "任期"), cluster["term"]))?;
        let disks = lang.say("disks written before an acknowledgement:", "“已确认”表示写入的磁盘数：");
        say(&format!("{disks} {}", cluster["acknowledged_on_disks"]))?;
        let nodes = cluster["nodes"].as_array().into_iter().flatten().map(|node| (node["name"].as_str().unwrap_or("-"), node));
        let width = nodes.clone().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
        for (name, node) in nodes {
            say(&format!("{name:<width$}  {}", line(node, lang)))?;
        }
        for (field, english, chinese) in
            [("repair", "repair", "修复"), ("void", "no state", "无状态"), ("unfit", "unhealthy", "状态异常")]
        {
            if let Some(why) = cluster[field].as_str() {
                say(&format!("{}: {why}", lang.say(english, chinese)))?;
            }
        }
    }
    shards::lines(&answer, lang).iter().filter(|_| !as_json).try_for_each(|line| say(line))?;
    if cells.iter().any(|cell| cell["cluster"]["leader"].is_null()) || answer["ready"] != true {
        return Err(Failure::check(
            "this node cannot serve: there is no leader, or the node is unhealthy or has no state yet; if most nodes have lost their \
             data, see `tidegate cluster rebuild`",
        ));
    }
    shards::check(&answer)?;
    if answer["history_stopped"] == true {
        return Err(Failure::check(
            "the history has stopped, because its database is newer than the log; after a restore or a rebuild, stop this node and run \
             `tidegate history rewind`",
        ));
    }
    Ok(())
}

fn line(node: &Value, lang: Lang) -> String {
    let silent = match node["silent_ms"].as_u64() {
        Some(ms) if ms > 2_000 => format!(", {} {} s", lang.say("silent for", "失联"), ms / 1_000),
        Some(_) => String::new(),
        None => format!(", {}", lang.say("never seen", "从未联系上")),
    };
    let ready = if node["ready"] == true { lang.say("ready", "就绪") } else { lang.say("not ready", "未就绪") };
    let skew = node["skew_ms"].as_i64().filter(|skew| skew.unsigned_abs() > 250);
    let skew = skew.map_or(String::new(), |ms| format!(", {} {ms} ms", lang.say("its clock is off by", "时钟偏差")));
    let (id, role) = (node["node"].as_str().unwrap_or(""), node["role"].as_str().unwrap_or(""));
    let role = match role {
        "leader" => lang.say("leader", "主节点"),
        "follower" => lang.say("follower", "从节点"),
        "gateway" => lang.say("gateway", "网关"),
        "learner" => lang.say("learner", "学习节点"),
        "waiting" => lang.say("waiting", "等待加入"),
        "failed" => lang.say("failed", "故障"),
        other => other,
    };
    format!("{id}  {role:<9} {ready}, {} {}{silent}{skew}", lang.say("entry", "条目"), node["applied"])
}

fn say(text: &str) -> Result<(), Failure> {
    heard(writeln!(std::io::stdout().lock(), "{text}"))
}

/// The `Authorization` header for the token in a file.
pub(super) fn bearer(file: &Path) -> Result<String, Failure> {
    let token = tidegate_server::config::read_utf8(file)
        .with_context(|| {
            format!(
                "{} cannot be read; use --token-file to name a file whose first line is an administration token",
                file.display()
            )
        })
        .map_err(Failure::Input)?;
    Ok(format!("Bearer {}", token.lines().next().unwrap_or("").trim()))
}

/// One request to a node's API, and the answer that it should give.
pub(super) fn ask(at: &Asked, method: &str, path: &str, body: Vec<u8>, expected: u16) -> Result<Value, Failure> {
    let bearer = bearer(&at.token_file)?;
    let headers = [("authorization", bearer.as_str())];
    let (code, answer) = runtime()?.block_on(send(&at.at, method, path, &headers, body)).map_err(anyhow::Error::from)?;
    if code == expected {
        return Ok(answer);
    }
    let text = ["title", "detail"].map(|field| answer[field].as_str().unwrap_or("").to_owned()).join(": ");
    let error = anyhow!("the node returned {code}: {text}");
    Err(if matches!(code, 401 | 403) { Failure::Input(error) } else { Failure::Check(error) })
}
