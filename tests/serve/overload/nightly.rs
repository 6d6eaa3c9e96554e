//! Real processes under overload. All nodes share the first core; the load generator and nginx have the second.
//!
//! Every step checks that nobody is dropped and that the quiet tenant sees no refusal. Speeds are printed, not asserted.
//! `TIDEGATE_SURGE_S` shortens the surges.

use super::load::{Generator, Report};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::support::nginx::{EXAMPLE, Nginx};
use crate::support::node::{Node, PATIENCE};
use crate::voice::metric;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

const POLICY: &str = "name = 'peak'\ndefault_queue = 'shop'\ndefault_class = 'regular'\n[[class]]\nname = 'regular'\n\
                      [[queue]]\nname = 'shop'\n";
const CALIBRATION_S: f64 = 10.0;
/// What a node's memory may grow by, whatever the load.
const SLACK_KIB: u64 = 48 << 10;
/// A served conversation stays in memory until it has been idle for long. A refused customer leaves nothing.
const CONVERSATION_KIB: u64 = 4;
const OPEN_PAGE_KIB: u64 = 24;

/// New visitors without the widget's other requests.
fn plain() -> Value {
    json!({"hello": true})
}

/// Browsers with the widget. Without `hello`, it is the widget of 0.1.0.
fn widget(hello: bool) -> Value {
    json!({"hello": hello, "widget": true, "returning": 0.3})
}

/// Replaces a configuration's tenants with a large and a quiet one.
fn configure(file: &std::path::Path) {
    let text = fs::read_to_string(file).expect("read");
    let (before, tenants) = text.split_once("\n[[tenant]]").expect("a tenant");
    // The tables are reserved at start but get their pages on first use, which would look like growth.
    let mut text = format!("prefault_mib = 1200\n{before}{}", tenants.find("\n[[admin]]").map_or("", |at| &tenants[at..]));
    text += "\n[desk]\nframes_per_second = 1000\nframes_burst = 1000\n[web]\nsessions_per_second = 1000000\n";
    text += "[http]\ntrusted_proxies = ['127.0.0.1']\n";
    for (id, inbox, agents) in [(1, "shop", 100), (2, "quiet", 20)] {
        text += &format!("[[tenant]]\nid = {id}\npolicy = 'peak.toml'\n[[tenant.inbox]]\nname = '{inbox}'\naccount = {id}\n");
        text += "origins = ['https://shop.example']\n";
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

/// The shipped configuration without TLS, whose handshakes would use up the load's core and never reach a node.
fn proxy(nodes: &[String]) -> Nginx {
    let mut nginx = Nginx::under("");
    nginx.start(&EXAMPLE.replace("listen 443 ssl", "listen 443"), &nodes.join("; server "));
    nginx
}

#[derive(PartialEq)]
enum Route {
    Direct,
    Nginx,
}

/// Nodes that take clients, and their load.
struct Centre<'a> {
    nodes: Vec<&'a Node>,
    token: &'a str,
    load: Generator,
    _proxies: Vec<Nginx>,
}

impl<'a> Centre<'a> {
    fn without_agents(nodes: Vec<&'a Node>, token: &'a str, route: Route) -> Self {
        nodes.iter().for_each(|node| pin(&node.pid(), "0"));
        // Children inherit the core and the limit.
        pin(&std::process::id().to_string(), "1");
        let files = getrlimit(Resource::Nofile);
        setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files }).expect("more open files");
        let (mut addresses, mut proxies) = (nodes.iter().map(|node| node.address()).collect::<Vec<_>>(), Vec::new());
        if route == Route::Nginx {
            // Two, because each open page takes two of a process's files.
            proxies = vec![proxy(&addresses), proxy(&addresses)];
            addresses = proxies.iter().map(|nginx| nginx.base.trim_start_matches("https://").to_owned()).collect();
        }
        Self { nodes, token, load: Generator::start(&addresses), _proxies: proxies }
    }

    fn open(nodes: Vec<&'a Node>, token: &'a str, route: Route) -> Self {
        let mut centre = Self::without_agents(nodes, token, route);
        let tokens: Vec<_> = centre.nodes[0].line["agents"].as_array().expect("agents").iter().map(|seat| &seat["token"]).collect();
        centre.load.run(&plain(), json!({"do": "agents", "tokens": tokens}));
        centre
    }

    fn sum(&self, name: &str) -> u64 {
        self.nodes.iter().map(|node| metric(&node.admin_request("GET", "/metrics", self.token, "", "").text, name)).sum()
    }

    fn cpu_seconds(&self) -> f64 {
        self.nodes.iter().map(|node| cpu_seconds(node)).sum()
    }

    fn resident_kib(&self) -> u64 {
        self.nodes.iter().map(|node| resident_kib(node)).max().expect("a node")
    }

    /// So many customers at a time saturate a node without a growing queue.
    fn saturate(&mut self, pattern: &Value, seconds: f64) -> Report {
        self.load.run(pattern, json!({"do": "saturate", "customers": 48, "seconds": seconds}))
    }

    fn arrive(&mut self, pattern: &Value, rate: f64, seconds: f64) -> Report {
        self.load.run(pattern, json!({"do": "arrive", "rate": rate, "seconds": seconds}))
    }

    fn hold(&mut self, seconds: f64) {
        self.load.run(&plain(), json!({"do": "hold", "seconds": seconds}));
    }

    /// Contacts per second at saturation, and the CPU seconds of one.
    fn capacity(&mut self, pattern: &Value) -> (f64, f64) {
        self.saturate(pattern, CALIBRATION_S / 5.0);
        let cpu = self.cpu_seconds();
        let report = self.saturate(pattern, CALIBRATION_S);
        let (capacity, cost) = (report.served_in_time / CALIBRATION_S, (self.cpu_seconds() - cpu) / report.shop.served as f64);
        println!("{} nodes: {capacity:.0} contacts/s, {:.0} per CPU-second", self.nodes.len(), 1.0 / cost);
        (capacity, cost)
    }

    /// The time until no node limits.
    fn recovery(&self) -> Duration {
        let began = Instant::now();
        while self.sum("tidegate_admission_limiting") > 0 {
            assert!(began.elapsed() < PATIENCE, "the limit is never lifted");
            std::thread::park_timeout(Duration::from_millis(50));
        }
        began.elapsed()
    }

    fn survives_surges(&mut self, pattern: &Value) {
        let seconds = std::env::var("TIDEGATE_SURGE_S").map_or(120.0, |seconds| seconds.parse().expect("seconds"));
        let (term, (closed, _)) = (self.sum("tidegate_term"), self.capacity(pattern));
        // A cluster can serve more in a mild surge than in the closed loop, and a low figure would weaken the surges.
        let capacity = closed.max(self.arrive(pattern, 2.0 * closed, CALIBRATION_S).served_in_time / CALIBRATION_S);
        println!("capacity: {capacity:.0} contacts/s");
        for times in [4.0, 10.0] {
            self.recovery();
            let (refused, memory, cpu) = (self.sum("tidegate_admission_refused_total"), self.resident_kib(), self.cpu_seconds());
            let surge = json!({"do": "arrive", "rate": times * capacity, "quiet_rate": capacity / 10.0, "seconds": seconds});
            let Report { seconds: took, served_in_time, shop, quiet, agents } = self.load.run(pattern, surge);
            let (cpu, grown) = (self.cpu_seconds() - cpu, self.resident_kib().saturating_sub(memory));
            let offered = times - shop.not_offered / seconds / capacity;
            println!(
                "{offered:.1}x of {times}x offered, {:.1}x with files: goodput {:.0} %, CPU {:.0} %, agents' p99 {:.0} ms, recovery {:.1} s, memory +{} MiB, {shop:?}",
                offered - shop.without_files / seconds / capacity,
                100.0 * served_in_time / seconds / capacity,
                100.0 * cpu / took,
                agents.p99_ms,
                took - seconds + self.recovery().as_secs_f64(),
                grown >> 10
            );
            assert!(offered > times / 2.0, "one core cannot overload this build; use the test profile");
            assert!(shop.turned_away() > 0 && shop.returned > 0 && quiet.served > 0, "{shop:?} {quiet:?}");
            assert_eq!(self.sum("tidegate_admission_refused_total") - refused, shop.turned_away());
            assert_eq!(self.sum("tidegate_term"), term, "there was an election");
            let served = shop.served + quiet.served;
            assert!(grown < SLACK_KIB + CONVERSATION_KIB * served, "{grown} KiB more after {served} contacts");
        }
    }

    /// One tenant's open pages all begin at once, as at the start of a sale, and retry until they are served.
    fn survives_a_midnight_rush(&mut self) {
        const PAGES: u64 = 12_000;
        let pattern = widget(true);
        let (term, (capacity, _)) = (self.sum("tidegate_term"), self.capacity(&pattern));
        let memory = self.resident_kib();
        self.load.run(&pattern, json!({"do": "open", "pages": PAGES, "begin": false}));
        // A session's admission also covers a contact that begins within five seconds.
        self.hold(7.0);
        self.recovery();
        let patience = 5.0 * PAGES as f64 / capacity + PATIENCE.as_secs_f64();
        let rush = json!({"do": "rush", "quiet_rate": capacity / 10.0, "seconds": patience});
        let Report { seconds, shop, quiet, agents, .. } = self.load.run(&pattern, rush);
        let (served, grown) = (shop.served + quiet.served, self.resident_kib().saturating_sub(memory));
        println!(
            "all served in {seconds:.0} s: goodput {:.0} %, agents' p99 {:.0} ms, memory +{} MiB, {shop:?}, {} quiet customers",
            100.0 * served as f64 / seconds / capacity,
            agents.p99_ms,
            grown >> 10,
            quiet.served
        );
        assert!(shop.served == PAGES && quiet.served > 0, "{shop:?} {quiet:?}");
        assert_eq!(self.sum("tidegate_term"), term, "there was an election");
        assert!(grown < SLACK_KIB + OPEN_PAGE_KIB * PAGES + CONVERSATION_KIB * served, "{grown} KiB more");
        self.recovery();
    }
}

#[test]
fn one_node_survives_four_and_ten_times_its_capacity() {
    let (node, _site) = lone_node();
    Centre::open(vec![&node], Site::ADMIN, Route::Nginx).survives_surges(&widget(true));
}

#[test]
fn one_node_survives_surges_of_the_released_widget() {
    let (node, _site) = lone_node();
    Centre::open(vec![&node], Site::ADMIN, Route::Nginx).survives_surges(&widget(false));
}

#[test]
fn three_nodes_survive_four_and_ten_times_their_capacity() {
    let (stand, token) = cluster();
    Centre::open((0..3).map(|at| stand.node(at)).collect(), &token, Route::Nginx).survives_surges(&widget(true));
}

#[test]
fn one_node_survives_a_midnight_rush() {
    let (node, _site) = lone_node();
    Centre::open(vec![&node], Site::ADMIN, Route::Nginx).survives_a_midnight_rush();
}

#[test]
fn three_nodes_survive_a_midnight_rush() {
    let (stand, token) = cluster();
    Centre::open((0..3).map(|at| stand.node(at)).collect(), &token, Route::Nginx).survives_a_midnight_rush();
}

#[test]
fn a_node_that_is_always_late_refuses_almost_everybody() {
    let (node, site) = lone_node();
    let (capacity, cost) = Centre::open(vec![&node], Site::ADMIN, Route::Direct).capacity(&plain());
    drop(node);
    // Limits that no node meets, so that it refuses almost everybody.
    site.edit("tidegate.toml", "[desk]", "[admission]\nruntime_delay_ms = 1\ninput_delay_ms = 1\nmin_per_second = 1\n[desk]");
    let node = site.start();
    let mut centre = Centre::open(vec![&node], Site::ADMIN, Route::Direct);
    centre.arrive(&plain(), capacity, CALIBRATION_S);
    let cpu = centre.cpu_seconds();
    let tally = centre.arrive(&plain(), 7.0 * capacity, CALIBRATION_S).shop;
    assert!(tally.turned_away() > 20 * tally.served, "{tally:?}");
    let refusal = ((centre.cpu_seconds() - cpu) / cost - tally.served as f64) / tally.turned_away() as f64;
    let [four, ten] = [4.0, 10.0].map(|times| 100.0 * (1.0 - times * refusal) / (1.0 - refusal));
    println!("a refusal costs {:.1} % of a contact: goodput is at most {four:.0} % at 4x and {ten:.0} % at 10x", 100.0 * refusal);
}

#[test]
fn a_gateway_serves_all_clients_for_the_leader() {
    let (node, _site) = lone_node();
    let (_, alone) = Centre::open(vec![&node], Site::ADMIN, Route::Direct).capacity(&plain());
    drop(node);
    pin(&std::process::id().to_string(), "0,1");
    let (mut stand, token) = cluster();
    let (gateway, leader) = (stand.add_gateway(), stand.leader());
    (0..3).for_each(|at| pin(&stand.node(at).pid(), "0"));
    let mut centre = Centre::open(vec![stand.node(gateway)], &token, Route::Direct);
    centre.capacity(&plain());
    let cpu = [leader, (leader + 1) % 3].map(|at| (at, cpu_seconds(stand.node(at))));
    let served = centre.saturate(&plain(), CALIBRATION_S).shop.served;
    assert!(served > 0);
    let [leader, follower] = cpu.map(|(at, before)| (cpu_seconds(stand.node(at)) - before) / served as f64 / alone);
    println!("CPU per contact, as a share of a lone node's: leader {leader:.2}, follower {follower:.2}");
}

#[test]
fn fifteen_thousand_wait_and_keep_their_connections() {
    const WAITING: u64 = 15_000;
    // Long enough for two rounds of pings and positions, after which a silent connection would be closed.
    const WATCHED_S: f64 = 60.0;
    let (node, _site) = lone_node();
    let mut centre = Centre::without_agents(vec![&node], Site::ADMIN, Route::Direct);
    let memory = centre.resident_kib();
    centre.load.run(&plain(), json!({"do": "open", "pages": WAITING, "begin": true}));
    centre.hold(CALIBRATION_S);
    let cpu = centre.cpu_seconds();
    centre.hold(WATCHED_S);
    let (cores, grown) = ((centre.cpu_seconds() - cpu) / WATCHED_S, centre.resident_kib() - memory);
    println!("{WAITING} waiting customers: {cores:.3} cores, {:.1} kB each", grown as f64 * 1.024 / WAITING as f64);
    assert!(grown < SLACK_KIB + OPEN_PAGE_KIB * WAITING, "{grown} KiB more");
}
