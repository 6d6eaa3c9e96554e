//! Real processes under overload. All nodes share the first core, and the load generator has the second.
//!
//! Speeds are printed, not asserted. `TIDEGATE_SURGE_S` shortens the surges.

use super::load::{Actions, agent, closed_loop, open_loop, session};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::support::node::{Node, PATIENCE};
use crate::voice::metric;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tidegate_channels::client::{Begin, DeskClient, WebClient};
use tokio::task::{JoinSet, block_in_place};

const POLICY: &str = "name = 'peak'\ndefault_queue = 'shop'\ndefault_class = 'regular'\n[[class]]\nname = 'regular'\n\
                      [[queue]]\nname = 'shop'\noffer_timeout = '5s'\n";
const CALIBRATION: Duration = Duration::from_secs(10);

/// Replaces a configuration's tenants with a large and a quiet one.
fn configure(file: &std::path::Path) {
    let text = fs::read_to_string(file).expect("read");
    let (before, tenants) = text.split_once("\n[[tenant]]").expect("a tenant");
    // The tables are reserved at start but get their pages on first use, which would look like growth.
    let mut text = format!("prefault_mib = 1200\n{before}{}", tenants.find("\n[[admin]]").map_or("", |at| &tenants[at..]));
    text += "\n[desk]\nframes_per_second = 1000\nframes_burst = 1000\n[web]\nsessions_per_second = 1000000\n";
    for (id, inbox, agents) in [(1, "shop", 100), (2, "quiet", 20)] {
        text += &format!("[[tenant]]\nid = {id}\npolicy = 'peak.toml'\n[[tenant.inbox]]\nname = '{inbox}'\naccount = {id}\n");
        (1..=agents).for_each(|seat| text += &format!("[[tenant.agent]]\nseat = {seat}\nname = 'Agent {seat}'\nunits = 8\n"));
    }
    fs::write(file, text).expect("written");
    fs::write(file.with_file_name("peak.toml"), POLICY).expect("written");
}

fn lone_node() -> (Node, Site) {
    let site = Site::new();
    configure(&site.path("tidegate.toml"));
    site.edit("tidegate.toml", "segment_mib = 1", "");
    (site.start(), site)
}

fn cluster() -> (Stand, String) {
    let (stand, ()) = Stand::prepared(|files, _| files.iter().for_each(|file| configure(file)));
    stand.leader();
    let token = fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    (stand, token)
}

fn pin(pid: &str, core: &str) {
    assert!(Command::new("taskset").args(["-a", "-p", "-c", core, pid]).output().expect("taskset").status.success());
}

fn cpu_seconds(node: &Node) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{}/stat", node.pid())).expect("it runs");
    stat.split(' ').skip(13).take(2).map(|ticks| ticks.parse::<f64>().expect("ticks")).sum::<f64>() / 100.0
}

fn resident_kib(node: &Node) -> u64 {
    metric(
        &fs::read_to_string(format!("/proc/{}/status", node.pid())).expect("it runs").replace(" kB", "").replace('\t', " "),
        "VmRSS",
    )
}

/// Nodes that take clients, with all agents at their desks.
struct Floor<'a> {
    nodes: Vec<&'a Node>,
    bases: Vec<String>,
    token: &'a str,
    actions: Arc<Mutex<Actions>>,
    _agents: JoinSet<()>,
}

impl<'a> Floor<'a> {
    async fn open(nodes: Vec<&'a Node>, token: &'a str) -> Self {
        nodes.iter().for_each(|node| pin(&node.pid(), "0"));
        pin(&std::process::id().to_string(), "1");
        let bases: Vec<String> = nodes.iter().map(|node| node.base()).collect();
        let (actions, mut agents) = (Arc::default(), JoinSet::new());
        for (seat, base) in nodes[0].line["agents"].as_array().expect("agents").iter().zip(bases.iter().cycle()) {
            let mut desk = DeskClient::sign_in(base, seat["token"].as_str().expect("a token")).await.expect("signed in");
            desk.ready().await.expect("ready");
            agents.spawn(agent(desk, Arc::clone(&actions)));
        }
        Self { nodes, bases, token, actions, _agents: agents }
    }

    fn sum(&self, name: &str) -> u64 {
        block_in_place(|| {
            self.nodes.iter().map(|node| metric(&node.admin_request("GET", "/metrics", self.token, "", "").text, name)).sum()
        })
    }

    fn cpu_seconds(&self) -> f64 {
        self.nodes.iter().map(|node| cpu_seconds(node)).sum()
    }

    /// Contacts per second at saturation, and the CPU seconds of one.
    async fn capacity(&self) -> (f64, f64) {
        closed_loop(&self.bases, CALIBRATION / 5).await;
        let (began, cpu) = (Instant::now(), self.cpu_seconds());
        let tally = closed_loop(&self.bases, CALIBRATION).await;
        assert_eq!(tally.failures, [""; 0]);
        let (capacity, cost) =
            (tally.served as f64 / began.elapsed().as_secs_f64(), (self.cpu_seconds() - cpu) / tally.served as f64);
        println!(
            "{} nodes: {capacity:.0} contacts/s, {:.0} per CPU-second, {} refused",
            self.nodes.len(),
            1.0 / cost,
            tally.refused
        );
        (capacity, cost)
    }

    /// The time until no node limits.
    fn recovery(&self) -> Duration {
        let began = Instant::now();
        while self.sum("tidegate_admission_limiting") > 0 {
            assert!(began.elapsed() < PATIENCE, "the limit is never lifted");
            block_in_place(|| std::thread::park_timeout(Duration::from_millis(50)));
        }
        began.elapsed()
    }

    async fn survives_surges(&self) {
        let seconds = std::env::var("TIDEGATE_SURGE_S").map_or(120, |seconds| seconds.parse().expect("seconds"));
        let (time, term) = (Duration::from_secs(seconds), self.sum("tidegate_term"));
        let (closed, _) = self.capacity().await;
        // A cluster can serve more in a mild surge than in the closed loop, and a low figure would weaken the surges.
        let began = Instant::now();
        let served = open_loop(&self.bases, "shop", 2.5 * closed, 2 * CALIBRATION).await.served;
        let capacity = closed.max(served as f64 / began.elapsed().as_secs_f64());
        println!("capacity: {capacity:.0} contacts/s");
        let resident = || self.nodes.iter().map(|node| resident_kib(node)).max().expect("a node");
        for times in [4.0, 10.0] {
            self.recovery();
            self.actions.lock().expect("a lock").took.clear();
            let (refused, memory, cpu) = (self.sum("tidegate_admission_refused_total"), resident(), self.cpu_seconds());
            let began = Instant::now();
            let (flood, quiet) = tokio::join!(
                open_loop(&self.bases, "shop", times * capacity, time),
                open_loop(&self.bases, "quiet", capacity / 10.0, time)
            );
            let (took, cpu, served) = (began.elapsed(), self.cpu_seconds() - cpu, flood.served + quiet.served);
            let recovery = took.saturating_sub(time) + self.recovery();
            let Actions { took: mut actions, failures } = std::mem::take(&mut *self.actions.lock().expect("a lock"));
            actions.sort_unstable();
            let (p99, grown) = (actions[actions.len() * 99 / 100], resident().saturating_sub(memory));
            let goodput = served as f64 / took.as_secs_f64() / capacity;
            println!(
                "{times}x: {served} served, {} refused, goodput {:.0} %, CPU {:.0} %, agents' p99 {p99:.0?}, recovery {recovery:.1?}, memory +{} MiB",
                flood.refused,
                100.0 * goodput,
                100.0 * cpu / took.as_secs_f64(),
                grown >> 10
            );
            let failures = [flood.failures, quiet.failures, failures].concat();
            assert!(failures.is_empty(), "{} were dropped: {:?}", failures.len(), BTreeSet::from_iter(&failures));
            assert_eq!((quiet.refused, self.sum("tidegate_term")), (0, term), "the quiet tenant's refusals, and elections");
            assert!(flood.refused > 0);
            assert_eq!(self.sum("tidegate_admission_refused_total") - refused, flood.refused);
            // A served conversation stays in memory until it has been idle for long. A refused customer leaves nothing.
            assert!(grown < (48 << 10) + 4 * served, "{grown} KiB more after {served} contacts");
        }
    }
}

/// With `TIDEGATE_BINARY`, this compares builds.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_saturated_node_drops_nobody() {
    let (node, _site) = lone_node();
    Floor::open(vec![&node], Site::ADMIN).await.capacity().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_node_that_is_always_late_refuses_almost_everybody() {
    let (node, site) = lone_node();
    let (capacity, cost) = Floor::open(vec![&node], Site::ADMIN).await.capacity().await;
    drop(node);
    // Limits that no node meets, so that it refuses almost everybody.
    site.edit("tidegate.toml", "[desk]", "[admission]\nruntime_delay_ms = 1\ninput_delay_ms = 1\nmin_per_second = 1\n[desk]");
    let node = site.start();
    let floor = Floor::open(vec![&node], Site::ADMIN).await;
    open_loop(&floor.bases, "shop", capacity, CALIBRATION).await;
    let cpu = floor.cpu_seconds();
    let tally = open_loop(&floor.bases, "shop", 7.0 * capacity, CALIBRATION).await;
    assert!(tally.failures.is_empty() && tally.refused > 20 * tally.served, "{tally:?}");
    let refusal = ((floor.cpu_seconds() - cpu) / cost - tally.served as f64) / tally.refused as f64;
    let [four, ten] = [4.0, 10.0].map(|times| 100.0 * (1.0 - times * refusal) / (1.0 - refusal));
    println!("a refusal costs {:.1} % of a contact: goodput is at most {four:.0} % at 4x and {ten:.0} % at 10x", 100.0 * refusal);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn one_node_survives_four_and_ten_times_its_capacity() {
    let (node, _site) = lone_node();
    Floor::open(vec![&node], Site::ADMIN).await.survives_surges().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn three_nodes_survive_four_and_ten_times_their_capacity() {
    let (stand, token) = cluster();
    Floor::open((0..3).map(|at| stand.node(at)).collect(), &token).await.survives_surges().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_gateway_serves_all_clients_for_the_leader() {
    let (node, _site) = lone_node();
    let (_, alone) = Floor::open(vec![&node], Site::ADMIN).await.capacity().await;
    drop(node);
    pin(&std::process::id().to_string(), "0,1");
    let (mut stand, token) = cluster();
    let (gateway, leader) = (stand.add_gateway(), stand.leader());
    (0..3).for_each(|at| pin(&stand.node(at).pid(), "0"));
    let floor = Floor::open(vec![stand.node(gateway)], &token).await;
    floor.capacity().await;
    let cpu = [leader, (leader + 1) % 3].map(|at| (at, cpu_seconds(stand.node(at))));
    let tally = closed_loop(&floor.bases, CALIBRATION).await;
    assert!(tally.served > 0 && tally.failures.is_empty(), "{tally:?}");
    let [leader, follower] = cpu.map(|(at, before)| (cpu_seconds(stand.node(at)) - before) / tally.served as f64 / alone);
    println!("CPU per contact, as a share of a lone node's: leader {leader:.2}, follower {follower:.2}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn fifteen_thousand_wait_and_keep_their_connections() {
    const WAITING: u32 = 15_000;
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files }).expect("more open files");
    let (node, _site) = lone_node();
    let (memory, mut pages) = (resident_kib(&node), JoinSet::new());
    for _ in 0..WAITING {
        let token = loop {
            if let Some(token) = session(&node.base(), "shop").await.expect("an answer") {
                break token;
            }
        };
        let mut page = WebClient::connect(&node.base(), &token, 0).await.expect("a page");
        page.begin(&Begin::default()).await.expect("begun");
        pages.spawn(async move { page.wait_ended().await });
    }
    // Paces: the last arrivals settle, and then the queue is watched.
    tokio::time::sleep(CALIBRATION).await;
    let (began, cpu) = (Instant::now(), cpu_seconds(&node));
    // Paces: a whole round of pings and positions.
    tokio::time::sleep(3 * CALIBRATION).await;
    let (cores, each) = ((cpu_seconds(&node) - cpu) / began.elapsed().as_secs_f64(), (resident_kib(&node) - memory) as f64 * 1.024);
    println!("{WAITING} waiting customers: {cores:.3} cores, {:.1} kB each", each / f64::from(WAITING));
    assert!(pages.try_join_next().is_none(), "a customer was dropped");
}
