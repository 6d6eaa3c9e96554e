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
use crate::nodes::{Nodes, free_ports};
use crate::say::Lang;
use anyhow::{Context, anyhow};
use rustix::process::{Signal, set_parent_process_death_signal};
use std::path::Path;
use std::sync::Arc;
use tidegate_channels::{Key, KeyRing, TokenAuthority};
use tidegate_model::{Millis, Timestamp};
use tidegate_router::log_time::ClockMode;
use tidegate_server::Server;
use tidegate_server::config::{self, Environment};
use tidegate_server::data_dir::log::Log;
use tidegate_server::system::wall_ms;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

/// Parts of the day at whose ends a leader is killed, but for the last.
const PARTS: u32 = 4;

/// Log time of a day that began at a wall time.
fn log_time(since_ms: u64, speed: u32) -> Timestamp {
    START + Millis(wall_ms().saturating_sub(since_ms) * u64::from(speed))
}

/// One node, until it is told to end: what this program does when it starts itself.
pub async fn node(args: &Demo, plan: &Plan, file: &Path, since_ms: u64) -> Result<(), Failure> {
    // Whoever started it ends it, and does so by dying, too.
    set_parent_process_death_signal(Some(Signal::TERM)).context("cannot tie the node to its parent process")?;
    let checked = config::read_with(file, &Environment::new()).map_err(Failure::Input)?;
    let membership = checked.cluster.ok_or_else(|| anyhow!("{} has no [cluster] section", file.display()))?;
    let mut floor = floor_config(args, plan, None, None)?;
    let name = file.file_stem().unwrap_or_default().to_string_lossy();
    let clock = ClockMode::Scaled { start: log_time(since_ms, plan.speed), speed: plan.speed };
    for node in &mut floor.cells {
        node.name = name.to_string();
        node.cell.clock = clock;
    }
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

fn start(args: &Demo, plan: &Plan, dir: &Path, many: u16, since_ms: u64) -> Result<Nodes, Failure> {
    let port = free_ports(many)?;
    let mut arguments = vec![
        "demo".to_owned(),
        format!("--day={}", args.day),
        format!("--speed={}", plan.speed),
        format!("--seed={}", args.seed),
        format!("--since={since_ms}"),
    ];
    arguments.extend(args.hours.map(|(from, to)| format!("--hours={from}-{to}")));
    arguments.extend(args.trace.as_ref().map(|trace| format!("--trace={}", trace.display())));
    arguments.extend(args.history.as_ref().map(|url| format!("--history={url}")));
    Ok(Nodes::start(begin(dir, many, 1, port)?, port, arguments, dir)?)
}

/// Plays the plan on `many` nodes and judges it.
pub async fn run(args: &Demo, plan: Plan, many: u16, lang: Lang) -> Result<(), Failure> {
    let (dir, _kept) = directory(args.dir.as_deref(), lang).map_err(Failure::Input)?;
    super::announce(args, &plan, &dir, lang);
    let since_ms = wall_ms();
    let mut nodes = start(args, &plan, &dir, many, since_ms)?;
    nodes.leader().await?;
    let membership = config::read_with(&nodes.files[0], &Environment::new())?
        .cluster
        .context("the node's configuration has no [cluster] section")?;
    let keys = KeyRing::new(vec![Key::new("k1", membership.secret)]).context("the cluster secret is not a valid token key")?;
    let authority = Arc::new(TokenAuthority::new(keys, tidegate_channels::auth::system_clock()));
    let clock = Scaled::new(log_time(since_ms, plan.speed), plan.speed, plan.first_ms(), LEAD);
    let histories = Arc::new(Histories::default());
    let progress = progress(&plan, lang);

    let mut players = desk::start(&authority, None, &plan, clock, |number| turned(&nodes.bases, number), &histories)?;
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
        let killed = lang.say("the leader was killed: node", "主节点已被强制终止：节点");
        nodes.kill_leader(|at| progress.suspend(|| eprintln!("{}  {killed} {}", clock.time_of_day(lang), at + 1))).await?;
    }
    (&mut came).await.context("the simulated customers crashed")?;
    let rest = Instant::now() + REST;
    while let Ok(Some(shift)) = tokio::time::timeout_at(rest, players.join_next()).await {
        shift.context("a simulated agent crashed")?;
    }
    players.shutdown().await;
    progress.finish_and_clear();
    nodes.leader().await?;
    let mut reports = Vec::new();
    for base in &nodes.bases {
        reports.push(super::reports::Reported::read(base, &nodes.token).await?);
    }
    nodes.end().await?;

    let logs: Vec<Log> =
        nodes.files.iter().map(|file| crate::commands::open_log(&file.with_extension(""))).collect::<Result<_, _>>()?;
    let (first, others) = logs.split_first().ok_or_else(|| anyhow!("the cluster has no nodes"))?;
    let mut live = verdict::Live::told_by(others.iter().map(AsRef::as_ref), TENANT)?;
    live.reports = reports;
    verdict::judge(args, &plan, &live, &histories, first.as_ref(), clock, lang)
}

/// The addresses, from another one on.
pub fn turned(bases: &[String], by: usize) -> Vec<String> {
    let mut bases = bases.to_vec();
    let many = bases.len().max(1);
    bases.rotate_left(by % many);
    bases
}
