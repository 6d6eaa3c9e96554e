//! `tidegate cluster init`: the keys, secrets and configurations of a new cluster, on this machine or for the Helm chart.

use super::{draw, say, write_new};
use crate::cli::ClusterInit;
use crate::commands::print_json;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::fmt::Write as _;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use tidegate_server::config::{EXAMPLE, EXAMPLE_POLICY};
use tidegate_server::system::random_token;

/// Days for which the certificates are good.
const DAYS: u32 = 3_650;

/// How many nodes of each kind a cluster has.
#[derive(Clone, Copy)]
struct Shape {
    shards: u16,
    /// Of each shard.
    nodes: u16,
    edges: u16,
    cells: u32,
}

pub(super) fn run(args: &ClusterInit, lang: Lang) -> Result<(), Failure> {
    let ClusterInit { ref dir, nodes, cells, shards, edges, helm, port, json } = *args;
    let shape = Shape { shards, nodes, edges, cells };
    if helm {
        return for_helm(dir, shape, json, lang);
    }
    let (files, token) = (write_local(dir, shape, port)?, dir.join("admin.token"));
    if json {
        return print_json(&json!({ "configurations": files, "admin_token_file": token }));
    }
    say(lang.say("start each node in its own terminal:", "分别在各自的终端中启动："))?;
    for file in &files {
        say(&format!("  tidegate serve -c {}", file.display()))?;
    }
    say(lang.say("then check the cluster's status on any of them:", "向任一节点查询状态："))?;
    say(&format!("  tidegate cluster status --at http://127.0.0.1:{port} --token-file {}", token.display()))
}

/// Writes a cluster of one shard on this machine into a directory, at ports from `port` on. Returns its configurations.
pub(crate) fn begin(dir: &Path, nodes: u16, cells: u32, port: u16) -> Result<Vec<PathBuf>, Failure> {
    write_local(dir, Shape { shards: 1, nodes, edges: 0, cells }, port)
}

fn write_secrets(dir: &Path) -> Result<(), Failure> {
    write_new(dir, "cluster.secret", &format!("{}\n", random_token()?), 0o600)?;
    write_new(dir, "admin.token", &format!("{}\n", random_token()?), 0o600)
}

fn write_local(dir: &Path, shape: Shape, port: u16) -> Result<Vec<PathBuf>, Failure> {
    // Each with the lines that place it. Names and addresses are this program's own, and need no escapes.
    let data_nodes = (0..shape.shards * shape.nodes).map(|index| {
        let shard = index / shape.nodes + 1;
        (format!("node{}", index + 1), if shard > 1 { format!("shard = {shard}\n") } else { String::new() })
    });
    let edges = (1..=shape.edges).map(|number| (format!("edge{number}"), "role = \"edge\"\n".to_owned()));
    let nodes: Vec<_> = data_nodes.chain(edges).collect();
    let ports = port..=u16::MAX;
    if ports.len() < nodes.len() {
        return Err(Failure::Input(anyhow!("there are not enough ports above {port}; choose a lower --port")));
    }
    std::fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display()))?;
    write_secrets(dir)?;
    write_new(dir, "policy.toml", EXAMPLE_POLICY, 0o644)?;
    let mut list = if shape.cells > 1 { format!("cells = {}\n", shape.cells) } else { String::new() };
    for shard in 2..=shape.shards {
        let _written = write!(list, "\n[[cluster.shard]]\nid = {shard}\n");
    }
    for ((name, place), port) in nodes.iter().zip(ports.clone()) {
        let key = draw(dir, name, DAYS)?.0.id;
        let _written =
            write!(list, "\n[[cluster.node]]\nname = \"{name}\"\naddress = \"127.0.0.1:{port}\"\nkeys = [\"{key}\"]\n{place}");
    }
    let mut files = Vec::new();
    for ((name, _), port) in nodes.iter().zip(ports) {
        let node = EXAMPLE
            .replace("127.0.0.1:8080", &format!("127.0.0.1:{port}"))
            .replace("data_dir = \"data\"", &format!("data_dir = \"{name}\""))
            .replace("https://shop.example", "*");
        let text = format!(
            "{node}\n[[admin]]\nname = \"operations\"\nscope = \"admin\"\ntoken_file = \"admin.token\"\n\n# The same on every node but for \
             certificate and private_key.\n[cluster]\nname = \"tidegate\"\ncertificate = \"{name}.crt\"\nprivate_key = \"{name}.key\"\n\
             secret_file = \"cluster.secret\"\n{list}"
        );
        let file = format!("{name}.toml");
        write_new(dir, &file, &text, 0o644)?;
        files.push(dir.join(file));
    }
    Ok(files)
}

/// Writes the files of the chart's Secret, and its values.
fn for_helm(dir: &Path, shape: Shape, as_json: bool, lang: Lang) -> Result<(), Failure> {
    if ![3, 5, 7].contains(&shape.nodes) {
        return Err(Failure::Input(anyhow!("the Helm chart needs 3, 5 or 7 nodes in each shard")));
    }
    let (secrets, values) = (dir.join("secrets"), dir.join("values.yaml"));
    let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&secrets);
    created.with_context(|| format!("{} cannot be created", secrets.display()))?;
    write_secrets(&secrets)?;
    // As a YAML list, whose lines start with `indent`.
    let keys = |prefix: &str, count: u16, indent: &str| -> Result<String, Failure> {
        let line = |pod| Ok(format!("{indent}- \"{}\"\n", draw(&secrets, &format!("{prefix}-{pod}"), DAYS)?.0.id));
        (0..count).map(line).collect()
    };
    let mut text = format!("nodeKeys:\n{}", keys("node", shape.nodes, "  ")?);
    if shape.shards > 1 {
        text.push_str("shards:\n");
    }
    for shard in 2..=shape.shards {
        let _written = write!(text, "  - id: {shard}\n    nodeKeys:\n{}", keys(&format!("shard-{shard}"), shape.nodes, "      ")?);
    }
    if shape.edges > 0 {
        let _written = write!(text, "edges:\n  exclusive: true\n  keys:\n{}", keys("edge", shape.edges, "    ")?);
    }
    if shape.cells > 1 {
        let _written = write!(text, "env:\n  - {{ name: TIDEGATE__CLUSTER__CELLS, value: \"{}\" }}\n", shape.cells);
    }
    write_new(dir, "values.yaml", &text, 0o644)?;
    if as_json {
        return print_json(&json!({ "values": values, "secrets": secrets, "admin_token_file": secrets.join("admin.token") }));
    }
    say(lang.say("keep a copy of the secrets, then install the chart:", "请保留密钥的副本，然后安装 chart："))?;
    say(&format!("  kubectl create secret generic tidegate --from-file={}", secrets.display()))?;
    say(&format!("  helm install tidegate CHART --wait -f {} --set image.repository=IMAGE", values.display()))
}
