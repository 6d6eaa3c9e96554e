//! A cluster to be tested: written by `tidegate cluster init`, as its users begin.
//!
//! Nodes are started all at once, since the very first start of each waits for the others. What it knows of them is their status over
//! HTTP; waiting is for events, with [`PATIENCE`] as the guard.

use crate::serve::talk::meet;
use crate::support::node::{Answer, Node, PATIENCE, Serve, signal};
use crate::support::run::{Ran, tidegate};
use serde_json::Value;
use std::ffi::OsString;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};
use tidegate_channels::client::{ClaimSeen, DeskClient, WebClient};
use tidegate_harness::lease_ports;

/// A library of this name beside the configurations is loaded into every node.
pub const PRELOADED: &str = "slow-disk.so";

/// The binary of the last release, which `./verify --nightly upgrade` builds and names in `TIDEGATE_OLD_RELEASE`.
pub fn last_release() -> PathBuf {
    let old = std::env::var_os("TIDEGATE_OLD_RELEASE").map(PathBuf::from);
    let old = old.expect("TIDEGATE_OLD_RELEASE is not set: run `./verify --nightly upgrade`");
    let old_bytes = std::fs::read(&old).unwrap_or_else(|error| panic!("TIDEGATE_OLD_RELEASE={}: {error}", old.display()));
    let is_same = old_bytes == std::fs::read(env!("CARGO_BIN_EXE_tidegate")).expect("the binary under test");
    assert!(!is_same, "TIDEGATE_OLD_RELEASE={} is the binary under test: name the last release", old.display());
    old
}

/// Three nodes and where they live.
pub struct Stand {
    pub nodes: Vec<Option<Node>>,
    files: Vec<PathBuf>,
    port: u16,
    token: String,
    /// Another release's program, which nodes are started with.
    program: Option<PathBuf>,
    /// The network namespace and the address of each node, when they do not share the test's.
    hosts: Vec<(String, Ipv4Addr)>,
    _dir: tempfile::TempDir,
}

impl Stand {
    pub fn new() -> Self {
        Self::with("", &[])
    }

    /// Nodes of the last release, until [`Self::renew`]. `prepare` is given their configurations before anybody starts.
    pub fn of_last_release(prepare: impl FnOnce(&[PathBuf])) -> Self {
        let mut stand = Self { program: Some(last_release()), ..Self::written(1, "", &[]) };
        prepare(&stand.files);
        stand.restart_all();
        stand
    }

    /// Whoever starts from now on is of this release.
    pub fn renew(&mut self) {
        self.program = None;
    }

    /// With more at the end of every configuration, and files beside them.
    pub fn with(more: &str, beside: &[(&str, &str)]) -> Self {
        Self::of_cells(1, more, beside)
    }

    /// With so many cells.
    pub fn of_cells(cells: u32, more: &str, beside: &[(&str, &str)]) -> Self {
        let mut stand = Self::written(cells, more, beside);
        stand.restart_all();
        stand
    }

    /// `prepare` is given the configurations and the first node's port before anybody starts.
    pub fn prepared<T>(prepare: impl FnOnce(&[PathBuf], u16) -> T) -> (Self, T) {
        Self::prepared_with(1, prepare)
    }

    /// The same with so many cells.
    pub fn prepared_with<T>(cells: u32, prepare: impl FnOnce(&[PathBuf], u16) -> T) -> (Self, T) {
        let mut stand = Self::written(cells, "", &[]);
        let prepared = prepare(&stand.files, stand.port);
        stand.restart_all();
        (stand, prepared)
    }

    /// Each node in a network namespace, at its address there.
    pub fn on(hosts: Vec<(String, Ipv4Addr)>) -> Self {
        let mut stand = Self { hosts, ..Self::written(1, "", &[]) };
        for (at, file) in stand.files.iter().enumerate() {
            let there =
                |text: String, (port, (_, address))| text.replace(&format!("127.0.0.1:{port}"), &format!("{address}:{port}"));
            std::fs::write(file, (stand.port..).zip(stand.hosts.clone()).fold(stand.configuration(at), there)).expect("written");
        }
        stand.restart_all();
        stand
    }

    fn written(cells: u32, more: &str, beside: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("cluster");
        // One more, for whoever joins later.
        let (shown, port) = (path.to_str().expect("UTF-8"), lease_ports(4));
        let made =
            tidegate(["cluster", "init", shown, "--port", &port.to_string(), "--cells", &cells.to_string(), "--json"]).ends(0, &[]);
        let made: Value = serde_json::from_str(&made.out).expect("JSON");
        let files: Vec<PathBuf> =
            made["configurations"].as_array().expect("files").iter().map(|f| f.as_str().expect("a path").into()).collect();
        for file in &files {
            let text = std::fs::read_to_string(file).expect("a configuration");
            // A node fills each new segment with zeroes. At the default size, three starting nodes saturate a disk for seconds.
            std::fs::write(file, format!("segment_mib = 4\n{text}{more}")).expect("written");
        }
        for (name, text) in beside {
            std::fs::write(path.join(name), text).expect("written");
        }
        let token = std::fs::read_to_string(path.join("admin.token")).expect("a token").trim().to_owned();
        Self { nodes: Vec::new(), files, port, token, program: None, hosts: Vec::new(), _dir: dir }
    }

    /// A node as its file says, in the directory that it names.
    fn serve(&self, at: usize) -> Serve {
        let (file, host) = (&self.files[at], self.hosts.get(at));
        let listen = format!("{}:{}", host.map_or(Ipv4Addr::LOCALHOST, |host| host.1), usize::from(self.port) + at);
        let mut serve = Serve::at(&file.with_extension(""), &listen).arg("-c").arg(file);
        if let Some(program) = &self.program {
            let mut command = Command::new(program);
            command.args(serve.command.get_args());
            serve.command = command;
        }
        if let Some((namespace, _)) = host {
            let mut command = Command::new("ip");
            command.args(["netns", "exec", namespace]).arg(serve.command.get_program()).args(serve.command.get_args());
            serve.command = command;
        }
        let (preloaded, serve) = (file.with_file_name(PRELOADED), serve.env("CLOCK_SHIFT_FILE", file.with_extension("shift")));
        if preloaded.exists() { serve.env("LD_PRELOAD", preloaded).env("SLOW_WHILE", file.with_extension("slow")) } else { serve }
    }

    /// Starts all nodes at once: the first start of each waits for the others.
    pub fn restart_all(&mut self) {
        let start = |serve: Serve| std::thread::spawn(move || serve.start());
        let starting: Vec<_> = (0..self.files.len()).map(|at| start(self.serve(at))).collect();
        self.nodes = starting.into_iter().map(|node| Some(node.join().expect("it starts"))).collect();
    }

    pub fn node(&self, at: usize) -> &Node {
        self.nodes[at].as_ref().expect("it runs")
    }

    /// Where the token of administration stands.
    pub fn token_file(&self) -> PathBuf {
        self.files[0].with_file_name("admin.token")
    }

    /// A customer at the node behind the one that leads, in conversation with an agent at the next.
    pub async fn talk(&self, leader: usize, agent: &str) -> (WebClient, DeskClient, ClaimSeen) {
        let mut page = self.node((leader + 1) % 3).customer().await;
        let mut desk = self.node((leader + 2) % 3).desk(agent).await;
        let claim = meet(&mut page, &mut desk).await;
        (page, desk, claim)
    }

    /// What a node's API says to a question.
    pub fn get(&self, at: usize, path: &str) -> Value {
        let answer = self.node(at).admin_request("GET", path, &self.token, "", "");
        assert_eq!(answer.status, 200, "{}", answer.text);
        answer.json()
    }

    /// What a node's API says to an act.
    pub fn ask(&self, at: usize, method: &str, path: &str, body: &Value) -> Answer {
        self.node(at).admin_request(method, path, &self.token, "application/json", &body.to_string())
    }

    /// A node's status.
    pub fn status(&self, at: usize) -> Value {
        let answer: Answer = self.node(at).admin_request("GET", "/v1/status", &self.token, "", "");
        assert_eq!(answer.status, 200, "{}", answer.text);
        answer.json()
    }

    /// A node's figures.
    pub fn metrics(&self, at: usize) -> String {
        self.node(at).admin_request("GET", "/metrics", &self.token, "", "").text
    }

    /// Waits until something holds of a node's status.
    #[track_caller]
    pub fn until(&self, at: usize, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let began = Instant::now();
        let mut status = self.status(at);
        while !holds(&status) {
            assert!(began.elapsed() < PATIENCE, "{what}: waited in vain; {}", status["cluster"]);
            std::thread::park_timeout(Duration::from_millis(20));
            status = self.status(at);
        }
        status
    }

    /// Who leads, once one that runs does, every running node says so, and all of them serve.
    #[track_caller]
    pub fn leader(&self) -> usize {
        let running: Vec<usize> = (0..self.nodes.len()).filter(|at| self.nodes[*at].is_some()).collect();
        let began = Instant::now();
        let mut leader = None;
        while leader.is_none() {
            assert!(began.elapsed() < PATIENCE, "nobody leads");
            let all: Vec<Value> = running.iter().map(|at| self.status(*at)).collect();
            let serves = |status: &Value| status["ready"] == true && status["tenants"][0]["policy"].is_string();
            let named = |status: &Value| status["cluster"]["leader"].clone();
            let agree = all.iter().all(|status| serves(status) && named(status) == named(&all[0]));
            leader =
                running.iter().zip(&all).find(|(_, status)| agree && status["cluster"]["node"] == named(status)).map(|(at, _)| *at);
        }
        leader.expect("found")
    }

    /// `kill -9`.
    pub fn kill(&mut self, at: usize) {
        self.nodes[at].take().expect("it runs").kill();
    }

    /// Waits until a node that was told to stop has done so.
    pub fn wait(&mut self, at: usize) -> (std::process::ExitStatus, String) {
        self.nodes[at].take().expect("it runs").wait()
    }

    /// Empties the directory of a node that does not run.
    pub fn empty(&self, at: usize) {
        std::fs::remove_dir_all(self.directory(at)).expect("its directory");
    }

    /// Where a node keeps what it has.
    pub fn directory(&self, at: usize) -> PathBuf {
        self.files[at].with_extension("")
    }

    /// Starts a node again, on what its disk has.
    pub fn restart(&mut self, at: usize) {
        self.nodes[at] = Some(self.serve(at).start());
    }

    /// A configuration for a node that is to join, with a key of its own, which no list has yet: its place, and what `cluster join` is told.
    pub fn draft(&mut self) -> (usize, [String; 5]) {
        let (at, dir) = (self.files.len(), self.files[0].parent().expect("a directory").to_owned());
        let (name, port) = (format!("node{}", at + 1), self.port + u16::try_from(at).expect("few"));
        let drawn = tidegate(["cluster", "keys", &name, "--dir", dir.to_str().expect("UTF-8"), "--json"]).ends(0, &[]);
        let drawn: Value = serde_json::from_str(&drawn.out).expect("JSON");
        let first = self.configuration(0);
        let (own, list) = first.split_once("\n[[cluster.node]]").expect("a list");
        let own = own.replace("node1", &name).replace(&self.port.to_string(), &port.to_string());
        let file = dir.join(format!("{name}.toml"));
        std::fs::write(&file, format!("{own}\n[[cluster.node]]{list}")).expect("written");
        self.files.push(file);
        self.nodes.push(None);
        let key = drawn["key"].as_str().expect("a key").to_owned();
        (at, [name, "--address".into(), format!("127.0.0.1:{port}"), "--key".into(), key])
    }

    /// Lists a gateway on every node, starts it and waits until it serves.
    pub fn add_gateway(&mut self) -> usize {
        let (at, told) = self.draft();
        let join: Vec<&str> = ["join", "--gateway"].into_iter().chain(told.iter().map(String::as_str)).collect();
        let all: Vec<usize> = (0..=at).collect();
        self.cluster(&join, &all, None).ends(0, &[]);
        self.reload(&all[..at]);
        self.restart(at);
        self.until(at, "the gateway to serve", |status| status["ready"] == true);
        at
    }

    /// What stands in a node's file.
    pub fn configuration(&self, at: usize) -> String {
        std::fs::read_to_string(&self.files[at]).expect("a configuration")
    }

    /// `tidegate cluster …` with the files of some nodes, asking one.
    pub fn cluster(&self, words: &[&str], files: &[usize], asks: Option<usize>) -> Ran {
        let mut all: Vec<OsString> = ["cluster"].iter().chain(words).map(OsString::from).collect();
        all.extend(files.iter().flat_map(|at| ["-c".into(), self.files[*at].clone().into()]));
        if let Some(at) = asks {
            all.extend(["--at".into(), self.node(at).base().into(), "--token-file".into(), self.token_file().into()]);
        }
        tidegate(all)
    }

    /// Has nodes read their configurations again.
    pub fn reload(&self, nodes: &[usize]) {
        for at in nodes {
            signal("HUP", &self.node(*at).pid());
        }
    }
}
