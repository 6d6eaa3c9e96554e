//! A cluster of shards and edges to be tested, on loopback.
//!
//! Nodes have names: `s1a`, `s1b` and `s2a` hold the data of shards 1 and 2, and `e1` is an edge. Shard N starts with tenant N, which
//! has the web inbox `shopN` (account 1) and the agents Lin and Chen (seats 1 and 2). A failing test prints what every node said.

use crate::support::node::{Answer, Node, PATIENCE, Serve, signal};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use tidegate_channels::client::{DeskClient, WebClient};
use tidegate_harness::lease_ports;

/// The token of an administrator of all tenants.
pub(crate) const ADMIN: &str = "the-administrators-token-of-the-test-stand";

/// What a stand is made of. The texts are TOML, and the same on every node.
#[derive(Clone, Default)]
pub(crate) struct Plan {
    /// The number of nodes of each shard.
    pub(crate) shards: Vec<usize>,
    pub(crate) edges: usize,
    /// Cells of each shard; 0 means one.
    pub(crate) cells: u32,
    /// The region of each shard and its tenant. A shard with one has its first node's address as `public_url`.
    pub(crate) regions: Vec<&'static str>,
    /// The region of each edge.
    pub(crate) edge_regions: Vec<&'static str>,
    /// Goes after a tenant's own tables, as `[[tenant.wechat]]` does.
    pub(crate) tenants: BTreeMap<u32, String>,
    /// Goes at the end, as `[history]` or a further `[[tenant]]` does.
    pub(crate) more: String,
    /// Files beside the configurations, by name.
    pub(crate) beside: Vec<(String, String)>,
}

impl Plan {
    /// Shards with so many nodes each, and so many edges.
    pub(crate) fn of(shards: &[usize], edges: usize) -> Self {
        Self { shards: shards.to_vec(), edges, ..Self::default() }
    }
}

/// The nodes and their directory.
pub(crate) struct Stand {
    running: BTreeMap<String, Node>,
    /// The port and key of every node that was ever listed.
    known: BTreeMap<String, (u16, String)>,
    /// Change it and call [`Self::write`] for another configuration.
    pub(crate) plan: Plan,
    dir: tempfile::TempDir,
}

impl Stand {
    /// Starts all nodes, and returns once each is ready and every shard has its tenant.
    pub(crate) fn start(plan: Plan) -> Self {
        let mut stand = Self::written(plan);
        stand.start_missing();
        stand
    }

    /// Writes the files and starts nothing.
    pub(crate) fn written(plan: Plan) -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut stand = Self { running: BTreeMap::new(), known: BTreeMap::new(), plan, dir };
        let policy = tidegate_server::config::EXAMPLE_POLICY;
        for (name, text) in [("policy.toml", policy), ("admin.token", ADMIN), ("cluster.secret", &"5".repeat(64))] {
            std::fs::write(stand.path(name), text).expect("written");
        }
        stand.write();
        stand
    }

    /// The names of a shard's nodes.
    pub(crate) fn nodes_of(&self, shard: u32) -> Vec<String> {
        ('a'..='z').take(self.plan.shards[shard as usize - 1]).map(|letter| format!("s{shard}{letter}")).collect()
    }

    /// The names of all listed nodes, the edges last.
    pub(crate) fn names(&self) -> Vec<String> {
        let edges = (1..=self.plan.edges).map(|edge| format!("e{edge}"));
        self.shards().flat_map(|shard| self.nodes_of(shard)).chain(edges).collect()
    }

    fn shards(&self) -> std::ops::RangeInclusive<u32> {
        1..=u32::try_from(self.plan.shards.len()).expect("few")
    }

    /// A file beside the configurations: `NAME.toml` is a node's own, and `NAME` its data directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// `127.0.0.1:PORT` of a node, for HTTP and for the other nodes. It is known before the node starts.
    pub(crate) fn address(&self, name: &str) -> String {
        format!("127.0.0.1:{}", self.known[name].0)
    }

    /// Writes every node's configuration from the plan.
    pub(crate) fn write(&mut self) {
        let dir = self.dir.path().to_str().expect("UTF-8").to_owned();
        for name in self.names() {
            self.known.entry(name).or_insert_with_key(|name| {
                let made = tidegate(["cluster", "keys", name, "--dir", &dir, "--json"]).ends(0, &[]);
                let made: Value = serde_json::from_str(&made.out).expect("JSON");
                (lease_ports(1), made["key"].as_str().expect("a key").to_owned())
            });
        }
        for (name, text) in &self.plan.beside {
            std::fs::write(self.path(name), text).expect("written");
        }
        let (common, cells) = (self.common(), self.plan.cells.max(1));
        for name in self.names() {
            // A node fills each new segment with zeroes, which takes seconds at the default size.
            let text = format!(
                "listen = '{}'\ndata_dir = '{name}'\nsegment_mib = 4\n\n\
                 [[admin]]\nname = 'operations'\nscope = 'admin'\ntoken_file = 'admin.token'\n\n\
                 [cluster]\nname = 'stand'\ncertificate = '{name}.crt'\nprivate_key = '{name}.key'\n\
                 secret_file = 'cluster.secret'\ncells = {cells}\n{common}",
                self.address(&name)
            );
            std::fs::write(self.path(&format!("{name}.toml")), text).expect("written");
        }
    }

    /// The shards, nodes and tenants. With one shard and no edge, it has no key that a release without shards lacks.
    fn common(&self) -> String {
        let region = |regions: &[&str], at: usize| regions.get(at).map(|region| format!("region = '{region}'\n"));
        let node = |name: &str, more: &str| {
            let (address, key) = (self.address(name), &self.known[name].1);
            format!("\n[[cluster.node]]\nname = '{name}'\naddress = '{address}'\nkeys = ['{key}']\n{more}")
        };
        let (mut list, mut tenants) = (String::new(), String::new());
        for (at, id) in self.shards().enumerate() {
            let (region, shard) = (region(&self.plan.regions, at), if id > 1 { format!("shard = {id}\n") } else { String::new() });
            let url = region.as_ref().map(|_| format!("public_url = 'http://{}'\n", self.address(&format!("s{id}a"))));
            let (region, url) = (region.unwrap_or_default(), url.unwrap_or_default());
            if id > 1 || !region.is_empty() {
                write!(list, "\n[[cluster.shard]]\nid = {id}\n{region}{url}").expect("a string");
            }
            list.extend(self.nodes_of(id).iter().map(|name| node(name, &shard)));
            let more = self.plan.tenants.get(&id).map_or("", String::as_str);
            write!(
                tenants,
                "\n[[tenant]]\nid = {id}\npolicy = 'policy.toml'\n{shard}{region}\
                 [[tenant.inbox]]\nname = 'shop{id}'\naccount = 1\norigins = ['*']\n\
                 [[tenant.agent]]\nseat = 1\nname = 'Lin'\nskills = {{ sales = 8, support = 5 }}\nunits = 3\n\
                 [[tenant.agent]]\nseat = 2\nname = 'Chen'\nskills = {{ sales = 6, support = 9 }}\nunits = 3\n{more}\n"
            )
            .expect("a string");
        }
        for at in 0..self.plan.edges {
            let region = region(&self.plan.edge_regions, at).unwrap_or_default();
            list.push_str(&node(&format!("e{}", at + 1), &format!("role = 'edge'\n{region}")));
        }
        format!("{list}{tenants}\n{}", self.plan.more)
    }

    /// Starts a node without its `[cluster]` tables, until the files are written again.
    pub(crate) fn start_alone(&mut self, name: &str) {
        let file = self.path(&format!("{name}.toml"));
        let text = std::fs::read_to_string(&file).expect("a configuration");
        if let Some((before, rest)) = text.split_once("[cluster]") {
            std::fs::write(file, format!("{before}{}", &rest[rest.find("[[tenant]]").expect("a tenant")..])).expect("written");
        }
        self.restart(name);
    }

    /// Runs `tidegate WORDS` ; a word `@NAME` is that file of the stand.
    pub(crate) fn run(&self, words: &str) -> crate::support::run::Ran {
        let in_directory = |word: &str| word.strip_prefix('@').map_or(word.into(), |name| self.path(name).into_os_string());
        tidegate(words.split(' ').map(in_directory))
    }

    /// How a node is started.
    pub(crate) fn serve(&self, name: &str) -> Serve {
        Serve::at(&self.path(name), &self.address(name)).arg("-c").arg(self.path(&format!("{name}.toml")))
    }

    /// Starts nodes at once, each by its own command, and does not wait until they are ready.
    pub(crate) fn launch(&mut self, nodes: Vec<(String, Serve)>) {
        let starting: Vec<_> = nodes.into_iter().map(|(name, serve)| (name, std::thread::spawn(move || serve.start()))).collect();
        for (name, node) in starting {
            self.running.insert(name, node.join().expect("it starts"));
        }
    }

    /// Starts every listed node that does not run, and waits until all serve.
    pub(crate) fn start_missing(&mut self) {
        let missing = self.names().into_iter().filter(|name| !self.running.contains_key(name));
        self.launch(missing.map(|name| (name.clone(), self.serve(&name))).collect());
        self.running.keys().for_each(|name| self.until_ready(name));
        for shard in self.shards() {
            for name in self.nodes_of(shard) {
                let path = format!("/v1/tenants/{shard}/agents/2");
                self.until(&format!("{name} to have tenant {shard}"), || self.ask(&name, "GET", &path, &Value::Null).status == 200);
            }
        }
    }

    /// Starts one node again, and waits until it is ready.
    pub(crate) fn restart(&mut self, name: &str) {
        self.launch(vec![(name.to_owned(), self.serve(name))]);
        self.until_ready(name);
    }

    /// Writes the plan, has the running nodes read it, and starts the new ones.
    pub(crate) fn grow(&mut self, change: impl FnOnce(&mut Plan)) {
        change(&mut self.plan);
        self.write();
        self.running.values().for_each(|node| signal("HUP", &node.pid()));
        self.start_missing();
    }

    /// A running node.
    #[track_caller]
    pub(crate) fn node(&self, name: &str) -> &Node {
        self.running.get(name).unwrap_or_else(|| panic!("{name} does not run"))
    }

    /// Takes a running node out of the stand, to end it in some way.
    #[track_caller]
    pub(crate) fn take(&mut self, name: &str) -> Node {
        self.running.remove(name).unwrap_or_else(|| panic!("{name} does not run"))
    }

    /// `kill -9`.
    #[track_caller]
    pub(crate) fn kill(&mut self, name: &str) {
        self.take(name).kill();
    }

    /// An administrator's request to a node; a null body is none.
    pub(crate) fn ask(&self, name: &str, method: &str, path: &str, body: &Value) -> Answer {
        let (kind, body) = if body.is_null() { ("", String::new()) } else { ("application/json", body.to_string()) };
        self.node(name).admin_request(method, path, ADMIN, kind, &body)
    }

    /// The same, which must succeed.
    #[track_caller]
    pub(crate) fn ok(&self, name: &str, method: &str, path: &str, body: &Value) -> Value {
        let answer = self.ask(name, method, path, body);
        assert!((200..300).contains(&answer.status), "{method} {path} at {name}: {} {}", answer.status, answer.text);
        if answer.text.is_empty() { Value::Null } else { answer.json() }
    }

    /// A POST with a fresh idempotency key, which must succeed.
    #[track_caller]
    pub(crate) fn post(&self, name: &str, path: &str, body: &Value) -> Value {
        let answer = self.node(name).write(path, ADMIN, body);
        assert!((200..300).contains(&answer.status), "POST {path} at {name}: {} {}", answer.status, answer.text);
        if answer.text.is_empty() { Value::Null } else { answer.json() }
    }

    /// A GET that must succeed.
    #[track_caller]
    pub(crate) fn get(&self, name: &str, path: &str) -> Value {
        self.ok(name, "GET", path, &Value::Null)
    }

    /// Waits until something holds.
    #[track_caller]
    pub(crate) fn until(&self, what: &str, mut holds: impl FnMut() -> bool) {
        let began = Instant::now();
        while !holds() {
            assert!(began.elapsed() < PATIENCE, "waited in vain for {what}; running: {:?}", self.running.keys());
            std::thread::park_timeout(Duration::from_millis(25));
        }
    }

    #[track_caller]
    fn until_ready(&self, name: &str) {
        self.until(&format!("{name} to be ready"), || self.ask(name, "GET", "/readyz", &Value::Null).status == 200);
    }

    /// The node that leads a shard's first cell, once one does.
    #[track_caller]
    pub(crate) fn leader(&self, shard: u32) -> String {
        let leads = |name: &String| {
            let status = self.get(name, "/v1/status");
            status["ready"] == true && status["cluster"]["node"] == status["cluster"]["leader"]
        };
        let mut leader = None;
        self.until(&format!("a leader of shard {shard}"), || {
            leader = self.nodes_of(shard).into_iter().filter(|name| self.running.contains_key(name)).find(&leads);
            leader.is_some()
        });
        leader.expect("found")
    }

    /// A new customer of a tenant's inbox, connected to a node.
    pub(crate) async fn customer(&self, name: &str, tenant: u32) -> WebClient {
        self.node(name).customer_of(&format!("shop{tenant}")).await
    }

    /// An agent's desk, connected to a node, signed in and ready.
    pub(crate) async fn desk(&self, name: &str, tenant: u32, seat: u64) -> DeskClient {
        let made = self.ok(name, "POST", &format!("/v1/tenants/{tenant}/seats/{seat}/token"), &json!({}));
        let token = made["token"].as_str().expect("a token");
        let mut desk = DeskClient::sign_in(&self.node(name).base(), token).await.expect("signed in");
        desk.ready().await.expect("ready");
        desk
    }
}
