//! The same day on several nodes, each a process of its own, while leaders die.
//!
//! `--cluster N` writes a cluster into the demonstration's directory as `tidegate cluster init` does, starts this program once for each node,
//! and spreads customers and desks over all of them. `--kill` kills the leader with SIGKILL three times in the day and starts it again a
//! moment later; whoever stood there comes back at the next node by himself. Judged as the day on one node is: the ledger from the clients'
//! own histories; and every node's log is replayed in the twin and must have decided the same.

use super::clock::Scaled;
use super::history::Histories;
use super::{LEAD, Plan, REST, START, TENANT, customer, desk, directory, floor_config, progress, until, verdict};
use crate::cli::Demo;
use crate::commands::cluster::begin;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow, ensure};
use rustix::process::{Pid, Signal, kill_process, set_parent_process_death_signal};
use serde_json::Value;
use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::client::http::send;
use tidegate_channels::{Key, KeyRing, TokenAuthority};
use tidegate_model::{Millis, Timestamp};
use tidegate_router::log_time::ClockMode;
use tidegate_server::Server;
use tidegate_server::config::{self, Environment};
use tidegate_server::data_dir::log::Log;
use tidegate_server::system::random;
use tidegate_server::system::wall_ms;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

/// How long nodes may take to find each other, a leader, and their tenants.
const START_WITHIN: Duration = Duration::from_secs(60);
/// How long a killed node stays away.
const AWAY: Duration = Duration::from_secs(2);
/// Parts of the day at whose ends a leader is killed, but for the last.
const PARTS: u32 = 4;

/// Log time of a day that began at a wall time.
fn log_time(since_ms: u64, speed: u32) -> Timestamp {
    START + Millis(wall_ms().saturating_sub(since_ms) * u64::from(speed))
}

/// One node, until it is told to end: what this program does when it starts itself.
pub async fn node(plan: &Plan, file: &Path, since_ms: u64) -> Result<(), Failure> {
    // Whoever started it ends it, and does so by dying, too.
    set_parent_process_death_signal(Some(Signal::TERM)).context("cannot tie the node to its parent process")?;
    let checked = config::read_with(file, &Environment::new()).map_err(Failure::Input)?;
    let membership = checked.cluster.ok_or_else(|| anyhow!("{} has no [cluster] section", file.display()))?;
    let mut floor = floor_config(plan, None, None)?;
    let cell = &mut floor.cells[0];
    cell.name = file.file_stem().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    cell.cell.clock = ClockMode::Scaled { start: log_time(since_ms, plan.speed), speed: plan.speed };
    (floor.listen, floor.secret, floor.admins) = (checked.listen, membership.secret.clone(), checked.tokens);
    floor.cluster = Some(membership);
    std::fs::create_dir_all(&checked.data_dir)
        .with_context(|| format!("cannot create the directory {}", checked.data_dir.display()))?;
    let mut end = signal(SignalKind::terminate()).context("cannot install a signal handler")?;
    let floor = Server::assemble(floor, &checked.data_dir).await?;
    end.recv().await;
    floor.drain().await?;
    Ok(())
}

/// The processes.
struct Nodes {
    files: Vec<PathBuf>,
    bases: Vec<String>,
    running: Vec<Option<Child>>,
    arguments: Vec<String>,
    token: String,
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for child in self.running.iter_mut().flatten() {
            let _gone = child.kill();
            let _reaped = child.wait();
        }
    }
}

impl Nodes {
    fn start(args: &Demo, plan: &Plan, dir: &Path, many: u16, since_ms: u64) -> Result<Self, Failure> {
        let port = free_ports(many)?;
        let files = begin(dir, many, 1, port)?;
        let bases = (port..port + many).map(|port| format!("http://127.0.0.1:{port}")).collect();
        let token = std::fs::read_to_string(dir.join("admin.token")).context("cannot read the admin token")?.trim().to_owned();
        let mut arguments = vec![
            "demo".to_owned(),
            format!("--day={}", args.day),
            format!("--speed={}", plan.speed),
            format!("--seed={}", args.seed),
            format!("--since={since_ms}"),
        ];
        arguments.extend(args.hours.map(|(from, to)| format!("--hours={from}-{to}")));
        arguments.extend(args.trace.as_ref().map(|trace| format!("--trace={}", trace.display())));
        let running = files.iter().map(|_| None).collect();
        let mut nodes = Self { files, bases, running, arguments, token };
        for at in 0..nodes.files.len() {
            nodes.run(at)?;
        }
        Ok(nodes)
    }

    fn run(&mut self, at: usize) -> anyhow::Result<()> {
        let file = &self.files[at];
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(file.with_extension("log"))
            .context("cannot open a node's log file")?;
        let mut command = Command::new(std::env::current_exe().context("cannot find the tidegate executable")?);
        command.args(&self.arguments).arg(format!("--node={}", file.display()));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        self.running[at] = Some(command.spawn().context("cannot start a node")?);
        Ok(())
    }

    async fn status(&self, at: usize) -> Option<Value> {
        let bearer = format!("Bearer {}", self.token);
        let headers = [("authorization", bearer.as_str())];
        let asked = send(&self.bases[at], "GET", "/v1/status", &headers, Vec::new());
        timeout(Duration::from_secs(2), asked).await.ok()?.ok().filter(|(code, _)| *code == 200).map(|(_, status)| status)
    }

    /// Waits until one leads and all that run serve; who it is.
    async fn leader(&self) -> anyhow::Result<usize> {
        let within = Instant::now() + START_WITHIN;
        while Instant::now() < within {
            let (mut leader, mut all) = (None, true);
            for at in (0..self.bases.len()).filter(|at| self.running[*at].is_some()) {
                let status = self.status(at).await.unwrap_or_default();
                all &= status["ready"] == true && status["tenants"][0]["policy"].is_string();
                if status["cluster"]["leader"].is_string() && status["cluster"]["leader"] == status["cluster"]["node"] {
                    leader = Some(at);
                }
            }
            match leader.filter(|_| all) {
                Some(leader) => return Ok(leader),
                None => sleep(Duration::from_millis(100)).await,
            }
        }
        // A temporary directory is gone by the time the error is read, so the error quotes the logs.
        let last_lines = self.files.iter().map(|file| {
            let log = file.with_extension("log");
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            format!("\n  {}: {}", log.display(), text.lines().rev().take(2).collect::<Vec<_>>().join(" | "))
        });
        Err(anyhow!("the cluster did not become ready; the last lines of each node's log:{}", last_lines.collect::<String>()))
    }

    /// Ends all of them gracefully.
    async fn end(&mut self) -> anyhow::Result<()> {
        for child in self.running.iter().flatten() {
            let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw).context("a node has an invalid process id")?;
            kill_process(pid, Signal::TERM).context("cannot send SIGTERM to a node")?;
        }
        let within = Instant::now() + REST;
        for (child, file) in self.running.iter_mut().zip(&self.files) {
            while let Some(process) = child {
                match process.try_wait().context("cannot wait for a node to stop")? {
                    Some(status) => {
                        ensure!(status.success(), "a node exited with an error; see {}", file.with_extension("log").display());
                        *child = None;
                    }
                    None if Instant::now() > within => return Err(anyhow!("a node did not stop in time")),
                    None => sleep(Duration::from_millis(50)).await,
                }
            }
        }
        Ok(())
    }
}

/// The first of so many ports in a row that are free for TCP and UDP.
fn free_ports(many: u16) -> anyhow::Result<u16> {
    let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok() && UdpSocket::bind(("127.0.0.1", port)).is_ok();
    for _ in 0..100 {
        // Below the ephemeral range: an outgoing connection could take a port there while its node is starting or has been killed.
        let bytes = random()?;
        let first = 10_000 + u16::from_le_bytes([bytes[0], bytes[1]]) % 20_000;
        if first.checked_add(many).is_some_and(|end| (first..end).all(is_free)) {
            return Ok(first);
        }
    }
    Err(anyhow!("cannot find {many} consecutive free ports"))
}

/// Plays the plan on `many` nodes and judges it.
pub async fn run(args: &Demo, plan: Plan, many: u16, lang: Lang) -> Result<(), Failure> {
    let (dir, _kept) = directory(args.dir.as_deref(), lang).map_err(Failure::Input)?;
    super::announce(args, &plan, &dir, lang);
    let since_ms = wall_ms();
    let mut nodes = Nodes::start(args, &plan, &dir, many, since_ms)?;
    nodes.leader().await?;
    let membership = config::read_with(&nodes.files[0], &Environment::new())?
        .cluster
        .context("the node's configuration has no [cluster] section")?;
    let keys = KeyRing::new(vec![Key::new("k1", membership.secret)]).context("the cluster secret is not a valid token key")?;
    let authority = Arc::new(TokenAuthority::new(keys, tidegate_channels::auth::system_clock()));
    let clock = Scaled::new(log_time(since_ms, plan.speed), plan.speed, plan.first_ms(), LEAD);
    let histories = Arc::new(Histories::default());
    let progress = progress(&plan, lang);

    let mut players = JoinSet::new();
    for place in 0..plan.script.shifts.len() {
        let shift = desk::Shift::new(&authority, None, &plan, place, clock)?;
        players.spawn(shift.play(turned(&nodes.bases, place), histories.clone()));
    }
    let visits = Arc::new(plan.script.visits.clone());
    let arrivals =
        customer::Arrivals { floor: authority, bases: nodes.bases.clone(), clock, histories: histories.clone(), phones: None };
    let mut came = std::pin::pin!(tokio::spawn(arrivals.play(visits, progress.clone())));
    let part = plan.span() / PARTS;
    for number in 1..PARTS {
        until(clock.wall(plan.first_ms()) + part * number).await;
        if !args.kill || came.is_finished() {
            continue;
        }
        let leader = nodes.leader().await?;
        if let Some(mut child) = nodes.running[leader].take() {
            child.kill().and_then(|()| child.wait()).context("cannot kill a node")?;
        }
        let killed = lang.say("the leader was killed: node", "主节点已被强制终止：节点");
        progress.suspend(|| eprintln!("{}  {killed} {}", clock.time_of_day(lang), leader + 1));
        sleep(AWAY).await;
        nodes.run(leader)?;
    }
    (&mut came).await.context("the simulated customers crashed")?;
    let rest = Instant::now() + REST;
    while let Ok(Some(shift)) = tokio::time::timeout_at(rest, players.join_next()).await {
        shift.context("a simulated agent crashed")?;
    }
    players.shutdown().await;
    progress.finish_and_clear();
    nodes.leader().await?;
    nodes.end().await?;

    let logs: Vec<Log> =
        nodes.files.iter().map(|file| crate::commands::open_log(&file.with_extension(""))).collect::<Result<_, _>>()?;
    let (first, others) = logs.split_first().ok_or_else(|| anyhow!("the cluster has no nodes"))?;
    let live = verdict::Live::told_by(others.iter().map(AsRef::as_ref), TENANT)?;
    verdict::judge(args, &plan, &live, &histories, first.as_ref(), clock, lang)
}

/// The addresses, from another one on.
pub fn turned(bases: &[String], by: usize) -> Vec<String> {
    let mut bases = bases.to_vec();
    let many = bases.len().max(1);
    bases.rotate_left(by % many);
    bases
}
