//! The demonstration: a call-centre day through a live node over real connections, proved against its twin.
//!
//! Each row of the trace is a WebSocket of its own at its own time; each agent of that day signs in at a real desk. The day is
//! compressed: log time is start + speed × elapsed, so spans of the policy mean what they say. What was lost, doubled or left
//! without an owner is judged from the clients' own histories ([`history`]), never from the node's counters; parity replays the
//! node's log in the twin from its first entry. The trace is the generated week unless `--trace` names a file; its calls are
//! played as web chats, or with `--voice` as SIP calls.

mod clock;
pub mod cluster;
mod customer;
mod desk;
mod flush;
mod history;
mod plan;
mod reports;
pub(super) mod shop;
mod summary;
pub mod talks;
mod verdict;
mod voice;

pub use plan::Plan;

use super::runtime;
use crate::cli::Demo;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::Context;
use clock::Scaled;
use history::Histories;
use indicatif::{ProgressBar, ProgressStyle};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::limits::Limits;
use tidegate_model::{TenantId, Timestamp};
use tidegate_router::auth::Role;
use tidegate_router::cell::{CellConfig, Retain};
use tidegate_router::log_time::ClockMode;
use tidegate_router::node::{NodeConfig, PolicyText, TenantConfig};
use tidegate_server::Account;
use tidegate_server::Server;
use tidegate_server::channels::Accounts;
use tidegate_server::channels::web::{Web, WebInbox};
use tidegate_server::server::Parts;
use tidegate_server::system::random;
use tidegate_server::system::random_token;
use tidegate_sim::bank::policy as bank;
use tokio::time::{Instant, sleep_until};

/// The demonstration's tenant.
pub const TENANT: TenantId = TenantId(1);
/// Log time of the node's first entry; the day's midnight comes a moment later.
const START: Timestamp = Timestamp(86_400_000);
/// Wall time between the node's start and the first thing that anybody does.
const LEAD: Duration = Duration::from_millis(1_500);
/// How long everything may take to come to rest after the script has ended, in wall time.
const REST: Duration = Duration::from_secs(30);

/// Runs `tidegate demo`.
pub fn command(args: &Demo, lang: Lang) -> Result<(), Failure> {
    if args.ai {
        return runtime()?.block_on(talks::run(args, lang));
    }
    if shop::is_wanted(args) {
        return runtime()?.block_on(shop::run(args, lang));
    }
    let plan = Plan::read(args, lang).map_err(Failure::Input)?;
    let runtime = runtime()?;
    if let Some(file) = &args.node {
        return runtime.block_on(cluster::node(args, &plan, file, args.since));
    }
    match args.cluster {
        Some(nodes) => runtime.block_on(cluster::run(args, plan, nodes, lang)),
        None => runtime.block_on(run(args, plan, lang)),
    }
}

/// Plays the plan and judges it.
pub async fn run(args: &Demo, plan: Plan, lang: Lang) -> Result<(), Failure> {
    let (dir, _kept) = directory(args.dir.as_deref(), lang).map_err(Failure::Input)?;
    announce(args, &plan, &dir, lang);
    // For the wall and the reports.
    let viewer = random_token()?;
    let (phones, line) = if args.voice { Some(voice::Phones::start(&plan, &dir).await?) } else { None }.unzip();
    let floor = Server::assemble(floor_config(args, &plan, Some(&viewer), line)?, &dir).await?;
    phones.iter().zip(floor.listener("sip")).for_each(|(phones, address)| _ = phones.server.set(address));
    // The agents' phones must outlive the last caller.
    let phones = phones.map(Arc::new);
    if args.open {
        eprintln!("{} {}/wall/#token={viewer}", lang.say("Live wallboard:", "实时大屏："), floor.base());
        open_console(&format!("{}/console/#token={viewer}", floor.base()), lang);
    }
    let flushes = flush::Flushes::begin(&dir).context("cannot measure disk latency in the data directory")?;
    let clock = Scaled::new(floor.cells.first().cell().log_time(), plan.speed, plan.first_ms(), LEAD);
    let base = floor.base();
    let histories = Arc::new(Histories::default());
    let progress = progress(&plan, lang);

    let mut players = desk::start(&floor.authority, Some(floor.cells.first()), &plan, clock, |_| vec![base.clone()], &histories)?;
    let visits = Arc::new(plan.script.visits.clone());
    let arrivals = customer::Arrivals {
        floor: floor.authority.clone(),
        bases: vec![base],
        clock,
        histories: histories.clone(),
        phones: phones.clone(),
    };
    let all = visits.len() as u64;
    let came = tokio::spawn(arrivals.play(visits, progress.clone()));
    let mut beat = tokio::time::interval(Duration::from_secs(1));
    let mut came = std::pin::pin!(came);
    loop {
        tokio::select! {
            done = &mut came => {
                done.context("the simulated customers crashed")?;
                break;
            }
            _ = beat.tick() => show(&floor, &progress, &histories, clock, all, lang).await,
        }
    }
    let rest = Instant::now() + REST;
    while let Ok(Some(shift)) = tokio::time::timeout_at(rest, players.join_next()).await {
        shift.context("a simulated agent crashed")?;
    }
    // Players hold the node: all of them must be gone before it can let go of its log.
    players.shutdown().await;
    progress.finish_and_clear();

    let mut live = verdict::Live::of(&floor, flushes.end().context("cannot measure disk latency in the data directory")?).await?;
    live.reports.push(reports::Reported::read(&floor.base(), &viewer).await?);
    floor.drain().await?;
    verdict::judge(args, &plan, &live, &histories, &dir, clock, lang)
}

fn directory(named: Option<&Path>, lang: Lang) -> anyhow::Result<(PathBuf, Option<tempfile::TempDir>)> {
    match named {
        Some(path) => {
            std::fs::create_dir_all(path)
                .with_context(|| format!("{} {}", lang.say("cannot create the directory", "无法创建目录"), path.display()))?;
            let taken = std::fs::read_dir(path).with_context(|| path.display().to_string())?.next().is_some();
            let remedy = lang.say(
                "is not empty; name an empty directory, or leave out --dir to use a temporary one",
                "不是空目录；请指定一个空目录，或去掉 --dir 以使用临时目录",
            );
            anyhow::ensure!(!taken, "{} {remedy}", path.display());
            Ok((path.to_owned(), None))
        }
        None => {
            let dir = tempfile::tempdir().context(
                lang.say("cannot create a temporary directory; name one with --dir", "无法创建临时目录；请用 --dir 指定目录"),
            )?;
            Ok((dir.path().to_owned(), Some(dir)))
        }
    }
}

/// Prints the address of the console, and asks the system to open it; a system without a browser is no fault.
fn open_console(address: &str, lang: Lang) {
    eprintln!("{} {address}", lang.say("Console:", "控制台："));
    open_browser(address, lang);
}

pub(super) fn open_browser(address: &str, lang: Lang) {
    let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let opened = Command::new(opener).arg(address).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    if let Err(error) = opened {
        eprintln!("{} ({error})", lang.say("Open this address in a browser.", "请在浏览器中打开此地址。"));
    }
}

fn floor_config(args: &Demo, plan: &Plan, viewer: Option<&str>, line: Option<tidegate_voice::Config>) -> anyhow::Result<Parts> {
    let mut agents = std::collections::BTreeMap::new();
    for shift in &plan.script.shifts {
        agents.entry(shift.seat).or_insert_with(|| shift.profile.clone());
    }
    let cell = CellConfig {
        clock: ClockMode::Scaled { start: START, speed: plan.speed },
        // The whole log is replayed in the twin at the end: nothing of it may be given back.
        retain: Retain::All,
        keep_decisions: true,
        segment_bytes: 16 << 20,
        ..CellConfig::default()
    };
    let tenant = TenantConfig {
        id: TENANT,
        limits: Limits::SMALL,
        accounts: vec![(bank::ACCOUNT, bank::account())],
        policy: Some(PolicyText { file: bank::POLICY_FILE.into(), text: bank::POLICY_TEXT.into() }),
        agents: agents.into_iter().collect(),
    };
    let node = NodeConfig::new("demo".into(), cell, vec![tenant]);
    let mut accounts = Accounts::default();
    accounts.put::<Web>(
        Account { tenant: TENANT, account: customer::account(line.is_some()), name: customer::INBOX.into() },
        WebInbox::named(customer::INBOX),
    );
    line.into_iter().for_each(|line| accounts.put::<tidegate_voice::Voice>(voice::account(), line));
    let admins = viewer.map(|token| ("demo".to_owned(), Role::Supervisor, token.to_owned())).into_iter().collect();
    let mut parts =
        Parts { listen: "127.0.0.1:0".into(), cells: vec![node], accounts, secret: random()?.to_vec(), admins, ..Parts::default() };
    let database = args.history.clone().map(|url| tidegate_history::Database::postgres(url, None, None));
    parts.history.database = database.transpose().context("--history")?;
    Ok(parts)
}

fn announce(args: &Demo, plan: &Plan, dir: &Path, lang: Lang) {
    match &args.trace {
        Some(path) => eprintln!("{}{}", lang.say("Playing the calls in ", "正在回放话务文件："), path.display()),
        None => eprintln!(
            "{}",
            lang.say(
                "Playing generated traffic, modelled on a bank's call centre in May 1999.",
                "正在回放模拟生成的话务，原型是 1999 年 5 月某银行的呼叫中心。"
            )
        ),
    }
    let how = if args.voice {
        lang.say(
            "Each call is a real SIP call with audio, and every agent has a SIP phone.",
            "每通来电都是带音频的真实 SIP 呼叫，每位坐席都有一部 SIP 话机。",
        )
    } else {
        lang.say(
            "Each call becomes a web chat. Every customer and agent has a real connection to the router.",
            "每通来电转为一个网页会话，每位客户和坐席都通过真实连接接入路由器。",
        )
    };
    eprintln!("{how}");
    if args.verbose {
        for (recorded, becomes) in tidegate_sim::bank::MAPPING {
            eprintln!("  {recorded} → {becomes}");
        }
        eprintln!("{}{}", lang.say("Data directory: ", "数据目录："), dir.display());
    }
    for line in &plan.findings {
        eprintln!("{line}");
    }
    let (title, contacts, agents, speed) = (&plan.title, plan.script.visits.len(), plan.seats(), plan.speed);
    let seconds = (LEAD + plan.span()).as_secs_f64().round();
    match lang {
        Lang::En => {
            eprintln!("{title}: {contacts} contacts, {agents} agents. At {speed} times real speed this takes about {seconds} s.")
        }
        Lang::Zh => eprintln!("{title}：{contacts} 个会话，{agents} 位坐席。以 {speed} 倍速回放，约需 {seconds} 秒。"),
    }
}

fn progress(plan: &Plan, lang: Lang) -> ProgressBar {
    if !std::io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let bar = ProgressBar::new(plan.script.visits.len() as u64);
    let template = format!("{{elapsed_precise}} [{{bar:30}}] {{pos}}/{{len}} {} {{msg}}", lang.say("contacts", "个会话"));
    if let Ok(style) = ProgressStyle::with_template(&template) {
        bar.set_style(style);
    }
    bar
}

/// The state of the floor, once a second on a terminal, every ten seconds elsewhere.
async fn show(floor: &Server, progress: &ProgressBar, histories: &Histories, clock: Scaled, all: u64, lang: Lang) {
    let Ok(ledger) = floor.cells.first().query(TENANT, |machine| machine.ledger()).await else { return };
    let counts = [
        (lang.say("waiting", "排队"), ledger.waiting + ledger.in_offer),
        (lang.say("with an agent", "接待中"), ledger.in_service),
        (lang.say("handled", "已完成"), ledger.exits.get("served")),
        (lang.say("abandoned", "已放弃"), ledger.exits.get("abandoned_waiting")),
    ];
    let line = format!("{}  {}", clock.time_of_day(lang), counts.map(|(name, count)| format!("{name} {count}")).join("  "));
    if !progress.is_hidden() {
        return progress.set_message(line);
    }
    if histories.beat() {
        eprintln!("{line}  ({}/{all})", histories.visits_done());
    }
}

/// Sleeps until an instant, unless it has passed.
async fn until(at: Instant) {
    if at > Instant::now() {
        sleep_until(at).await;
    }
}
