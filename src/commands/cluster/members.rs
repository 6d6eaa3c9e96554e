//! `tidegate cluster join|remove|upgrade`: nodes that come, go or are replaced, without the mistakes that stop a cluster.
//!
//! The group follows the list in the configurations (docs/internals/cluster.md), so `join` and `remove` write that list, comments kept, and only when
//! every file given is good afterwards. `remove` and `upgrade` first ask whether the others can do without the node. Nothing here signals or
//! stops a process: that is its supervisor's matter.

use super::{cells_of, say, status_of};
use crate::cli::{Listed, Waits};
use crate::commands::print_json;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow, bail, ensure};
use serde_json::{Value, json};
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tidegate_model::NodeId;
use tidegate_server::config::{self, Environment};
use toml_edit::{Array, ArrayOfTables, DocumentMut, Item, Table, value};

/// Nodes tell each other how they stand four times a second: one that was not heard for so long is not counted on.
const HEARD_MS: u64 = 600;
/// From one question to the next. Longer than [`HEARD_MS`], so that who died before the first is silent at the second.
const AGAIN: Duration = Duration::from_millis(HEARD_MS + 100);

pub fn join(
    name: &str,
    (address, key): (&str, &str),
    (role, shard): (Option<&str>, Option<u32>),
    files: &Listed,
    environment: &Environment,
    lang: Lang,
) -> Result<(), Failure> {
    let shard = shard.filter(|shard| *shard > 1).map(i64::from);
    let add = |nodes: &mut ArrayOfTables| {
        if let Some(known) = nodes.iter().find(|node| is_named(node, name)) {
            let has_key =
                known.get("keys").and_then(Item::as_array).is_some_and(|keys| keys.iter().any(|k| k.as_str() == Some(key)));
            if has_key && known.get("address").and_then(Item::as_str) == Some(address) {
                let old_role = known.get("role").and_then(Item::as_str).filter(|role| *role != "voter");
                ensure!(old_role == role, "\"{name}\" is already listed with another role; remove it first");
                let old_shard = known.get("shard").and_then(Item::as_integer).filter(|shard| *shard > 1);
                ensure!(old_shard == shard, "\"{name}\" is already listed in another shard; remove it first");
                return Ok(());
            }
            bail!("\"{name}\" is already listed with another address or key; a node with a new key needs a new name");
        }
        let fields = [("name", value(name)), ("address", value(address)), ("keys", value(Array::from_iter([key])))];
        let place = role.map(|role| ("role", value(role))).into_iter().chain(shard.map(|shard| ("shard", value(shard))));
        nodes.push(Table::from_iter(fields.into_iter().chain(place)));
        Ok(())
    };
    let drafts = drafts(files, environment, |text| with_shard(changed(text, add)?, shard))?;
    write(&drafts, files.json, lang)?;
    if files.json {
        return Ok(());
    }
    say(match (role, shard) {
        (Some("edge"), _) => lang.say("then start the edge: it serves at once", "然后启动边缘节点：它会立即开始服务"),
        (Some(_), _) => {
            lang.say("then start the gateway: it copies all data and then serves", "然后启动网关：它会获得全部数据，随后开始服务")
        }
        (None, Some(_)) => lang.say(
            "then start the new node; for a new shard, list all its nodes first and start them together",
            "然后启动新节点；如果是新分片，请先列出它的全部节点，再一起启动",
        ),
        (None, None) => lang.say(
            "then start the new node: it copies all data and then becomes a voter",
            "然后启动新节点：它会获得全部数据，随后获得投票权",
        ),
    })
}

/// The configuration with a `[[cluster.shard]]` for `shard`, unless it has one.
fn with_shard(text: String, shard: Option<i64>) -> anyhow::Result<String> {
    let Some(id) = shard else { return Ok(text) };
    let mut document = parse(&text)?;
    let shards = document["cluster"]["shard"].or_insert(Item::ArrayOfTables(ArrayOfTables::new())).as_array_of_tables_mut();
    let shards = shards.context("its shards are not [[cluster.shard]] tables; edit a list in any other form yourself")?;
    if shards.iter().all(|known| known.get("id").and_then(Item::as_integer) != Some(id)) {
        shards.push(Table::from_iter([("id", value(id))]));
    }
    Ok(document.to_string())
}

pub fn remove(name: &str, files: &Listed, others: &Waits, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    let hex = |id: NodeId| format!("{:016x}", id.0);
    let (mut ids, mut names, mut strangers, mut is_edge) = (Vec::new(), Vec::new(), Vec::new(), false);
    for file in &files.config {
        let Some(cluster) = config::read_with(file, environment).map_err(Failure::Input)?.cluster else { continue };
        let listed = cluster.listed_nodes();
        names.extend(listed.iter().map(|(known, ..)| known.clone()));
        let Some(&(_, id, shard)) = listed.iter().find(|(known, ..)| known == name) else { continue };
        if id == cluster.me {
            return Err(Failure::Input(anyhow!(
                "{} is the configuration of {name}; give those of the remaining nodes",
                file.display()
            )));
        }
        ids.push(hex(id));
        strangers.extend(listed.iter().filter(|(_, _, other)| *other != shard).map(|(_, id, _)| hex(*id)));
        is_edge = shard.is_none();
    }
    if ids.is_empty() {
        names.sort();
        names.dedup();
        return Err(Failure::Input(anyhow!("no node is listed as \"{name}\"; listed nodes: {}", names.join(", "))));
    }
    let take_out = |nodes: &mut ArrayOfTables| {
        nodes.retain(|node| !is_named(node, name));
        Ok(())
    };
    let drafts = drafts(files, environment, |text| changed(text, take_out))?;
    if !is_edge {
        if !strangers.is_empty()
            && status_of(&others.at)?["cluster"]["node"].as_str().is_some_and(|id| strangers.iter().any(|one| one == id))
        {
            return Err(Failure::Input(anyhow!("--at must name a node of the same shard as {name}")));
        }
        // Whoever reads the new list stops listening to it at once, while its vote still counts.
        until_spared(others, |_| ids.clone())?;
    }
    write(&drafts, files.json, lang)
}

pub fn upgrade(others: &Waits, as_json: bool, lang: Lang) -> Result<(), Failure> {
    let status = until_spared(others, |status| status["cluster"]["node"].as_str().map(str::to_owned).into_iter().collect())?;
    let (cluster, tenants) = (&status["cluster"], list(&status["tenants"]));
    let decided_by = tenants.iter().filter_map(|tenant| tenant["version"].as_u64()).max();
    if as_json {
        let part = |node: &Value| json!({ "node": node["node"], "release": node["release"], "decides": node["decides"] });
        let nodes: Vec<_> = list(&cluster["nodes"]).iter().map(part).collect();
        return print_json(&json!({ "node": cluster["node"], "may_stop": true, "decided_by": decided_by, "nodes": nodes }));
    }
    for node in list(&cluster["nodes"]) {
        let (id, release) = (node["node"].as_str().unwrap_or(""), node["release"].as_str().unwrap_or("?"));
        let knows = node["decides"].as_u64().map_or("?".to_owned(), |version| version.to_string());
        let this = if node["node"] == cluster["node"] { lang.say("  (this node)", "（本节点）") } else { "" };
        say(&format!(
            "{id}  {} {release}, {} {knows}{this}",
            lang.say("release", "发行版"),
            lang.say("supports routing version", "支持路由逻辑版本")
        ))?;
    }
    if let Some(version) = decided_by {
        let text = lang.say("cannot roll back to a release without routing version", "不可回退到不支持此路由逻辑版本的发行版：");
        say(&format!("{text} {version}"))?;
    }
    say(lang.say("the cluster can serve without this node: it is safe to replace now", "其余节点可以独立服务：现在可以替换本节点"))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn is_named(node: &Table, name: &str) -> bool {
    node.get("name").and_then(Item::as_str) == Some(name)
}

/// The status of the node that is asked, once every cell could do without some nodes, twice in a row.
fn until_spared(waits: &Waits, without: impl Fn(&Value) -> Vec<String>) -> Result<Value, Failure> {
    let (began, mut held, mut told) = (Instant::now(), false, None);
    loop {
        let status = status_of(&waits.at)?;
        let without = without(&status);
        let why =
            (1..).zip(cells_of(&status)).find_map(|(id, cell)| Some(format!("cell {id}: {}", needs(&cell["cluster"], &without)?)));
        match &why {
            None if held => return Ok(status),
            Some(why) if began.elapsed().as_secs() >= waits.wait => {
                return Err(Failure::check(format!("the cluster cannot serve without this node; {why}")));
            }
            Some(reason) if why != told => eprintln!("waiting; {reason}"),
            _ => {}
        }
        (held, told) = (why.is_none(), why);
        std::thread::park_timeout(AGAIN);
    }
}

/// Why a cell needs the nodes, if it does: without them no majority of its voters serves.
fn needs(cell: &Value, without: &[String]) -> Option<String> {
    let voters: Vec<&str> = list(&cell["voters"]).iter().filter_map(Value::as_str).collect();
    let serves = |id: &&str| {
        let is_well = |node: &Value| node["ready"] == true && node["silent_ms"].as_u64().is_some_and(|ms| ms <= HEARD_MS);
        list(&cell["nodes"]).iter().any(|node| node["node"] == *id && is_well(node))
    };
    let (well, unwell): (Vec<&str>, Vec<&str>) =
        voters.iter().filter(|id| !without.iter().any(|out| out == *id)).copied().partition(serves);
    let majority = voters.len() / 2 + 1;
    let remedy = if unwell.is_empty() { "add a node first".to_owned() } else { format!("bring {} back first", unwell.join(", ")) };
    (well.len() < majority)
        .then(|| format!("only {} of its {} voters would remain and {majority} are needed: {remedy}", well.len(), voters.len()))
}

/// A configuration as it is to be; nothing when it stays as it is.
struct Draft {
    file: PathBuf,
    text: Option<String>,
}

/// Every file with its list changed, and checked as a node would.
fn drafts(
    files: &Listed,
    environment: &Environment,
    change: impl Fn(&str) -> anyhow::Result<String>,
) -> Result<Vec<Draft>, Failure> {
    let draft = |file: &PathBuf| {
        let before = tidegate_server::config::read_utf8(file).context("it cannot be read")?;
        let text = change(&before)?;
        config::read_text(file, &text, environment, &Default::default()).context("the result would be invalid")?;
        anyhow::Ok(Draft { file: file.clone(), text: (text != before).then_some(text) })
    };
    let all = files.config.iter().map(|file| draft(file).with_context(|| format!("{}: no file was changed", file.display())));
    all.collect::<Result<_, _>>().map_err(Failure::Input)
}

/// The parser's own error would quote the line, which may hold a secret.
fn parse(text: &str) -> anyhow::Result<DocumentMut> {
    text.parse().map_err(|error: toml_edit::TomlError| {
        let line = error.span().and_then(|span| text.get(..span.start)).unwrap_or("").split('\n').count();
        anyhow::anyhow!("line {line}: {}", error.message())
    })
}

fn changed(text: &str, change: impl Fn(&mut ArrayOfTables) -> anyhow::Result<()>) -> anyhow::Result<String> {
    let mut document = parse(text)?;
    let nodes = document.get_mut("cluster").and_then(|cluster| cluster.as_table_mut()?.get_mut("node")?.as_array_of_tables_mut());
    change(nodes.context("it has no [[cluster.node]] tables; edit a list in any other form yourself")?)?;
    Ok(document.to_string())
}

fn write(drafts: &[Draft], as_json: bool, lang: Lang) -> Result<(), Failure> {
    let mut written = Vec::new();
    for Draft { file, text } in drafts {
        let Some(text) = text else { continue };
        replace(file, text).with_context(|| format!("{} cannot be written; the files before it were updated", file.display()))?;
        written.push(file);
    }
    if as_json {
        return print_json(&json!({ "written": written }));
    }
    for file in written {
        say(&format!("{} {}", lang.say("written:", "已写入："), file.display()))?;
    }
    say(lang.say(
        "once every node has this list, reload each one (SIGHUP, or `systemctl reload tidegate`)",
        "所有节点的列表都修改完毕后，让每个节点重新加载（SIGHUP 或 `systemctl reload tidegate`）",
    ))
}

/// Whole or not at all, behind a link, and for those who could read it before.
fn replace(file: &Path, text: &str) -> std::io::Result<()> {
    let file = file.canonicalize()?;
    let (dir, before) = (file.parent().unwrap_or(&file), file.metadata()?);
    let mut next = tempfile::NamedTempFile::new_in(dir)?;
    std::os::unix::fs::fchown(&next, Some(before.uid()), Some(before.gid()))?;
    next.as_file().set_permissions(before.permissions())?;
    next.write_all(text.as_bytes())?;
    next.as_file().sync_all()?;
    next.persist(&file)?;
    std::fs::File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    /// A cell whose nodes `a`, `b`, … serve (`+`), are not ready (`-`), fell silent (`?`), or serve without a vote (`l`).
    fn cell(nodes: &str) -> Value {
        let named = || ('a'..).map(String::from).zip(nodes.chars());
        let node =
            |(id, is): (String, char)| json!({ "node": id, "ready": is != '-', "silent_ms": HEARD_MS + u64::from(is == '?') });
        let voters: Vec<_> = named().filter(|(_, is)| *is != 'l').map(|(id, _)| id).collect();
        json!({ "voters": voters, "nodes": named().map(node).collect::<Vec<_>>() })
    }

    #[test]
    fn a_node_is_spared_when_a_majority_of_voters_serves_without_it() {
        let without_a = |nodes| needs(&cell(nodes), &["a".to_owned()]);
        for nodes in ["+++", "?++", "++++", "++++?", "l+++", "l+"] {
            assert_eq!(without_a(nodes), None, "{nodes}");
        }
        for nodes in ["", "+", "++", "++-", "+?+", "++?l", "+++?", "+++-?"] {
            assert!(without_a(nodes).is_some(), "{nodes}");
        }
        assert_eq!(without_a("++?").expect("needed"), "only 1 of its 3 voters would remain and 2 are needed: bring c back first");
    }

    #[test]
    fn a_new_node_stands_behind_the_others_and_comments_stay() {
        let (head, tail) =
            ("# Ours.\n[cluster]\nname = 'x' # so\n\n[[cluster.node]]\nname = 'a'\n", "\n# Shops.\n[[tenant]]\nid = 1\n");
        let add = |nodes: &mut ArrayOfTables| {
            nodes.push(Table::from_iter([("name", value("b"))]));
            Ok(())
        };
        assert_eq!(
            changed(&format!("{head}{tail}"), add).expect("a list"),
            format!("{head}\n[[cluster.node]]\nname = \"b\"\n{tail}")
        );
        for text in ["", "cluster = 1", "[cluster]\nnode = [{ name = 'a' }]", "[cluster"] {
            assert!(changed(text, add).is_err(), "{text}");
        }
    }

    #[test]
    fn a_file_keeps_its_link_and_its_readers() {
        let dir = tempfile::tempdir().expect("a directory");
        let (file, link) = (dir.path().join("file"), dir.path().join("link"));
        std::fs::write(&file, "old").expect("written");
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o640)).expect("ours");
        std::os::unix::fs::symlink(&file, &link).expect("linked");
        replace(&link, "new").expect("replaced");
        assert!(link.is_symlink());
        assert_eq!((std::fs::read(&file).expect("read"), file.metadata().expect("there").mode() & 0o777), (b"new".to_vec(), 0o640));
    }
}
