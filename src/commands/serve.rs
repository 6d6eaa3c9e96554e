//! `tidegate serve`: a node until it is told to stop.
//!
//! Without configuration it opens a demonstration tenant and prints how to chat with it. SIGTERM, ctrl-c and the API's drain
//! end it gracefully: nothing that was acknowledged is lost, and open contacts are there again at the next start.

use super::runtime;
use crate::backup;
use crate::cli::Serve;
use crate::config::{self, Checked, Environment};
use crate::failure::Failure;
use crate::floor::{Floor, FloorConfig, random_token};
use crate::home;
use crate::inventory::{self, Tracker};
use crate::logs::Logs;
use crate::reload::{ReloadError, Reloader};
use crate::say::Lang;
use crate::secret;
use crate::standin::Platform;
use crate::supervise;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::path::{Path, PathBuf};
use tidegate_model::{CellId, Millis};
use tidegate_router::auth::Role;
use tidegate_router::cell::CellConfig;
use tidegate_router::events::EventsConfig;
use tidegate_router::http::{Rate, RateLimits};
use tidegate_router::live::LiveConfig;
use tidegate_router::node::NodeConfig;
use tidegate_router::webhook::WebhooksConfig;
use tokio::signal::unix::{SignalKind, signal};

/// A directory that may vanish with the process.
enum DataDir {
    Named(PathBuf),
    Temporary(tempfile::TempDir),
}

impl DataDir {
    fn path(&self) -> &Path {
        match self {
            Self::Named(path) => path,
            Self::Temporary(dir) => dir.path(),
        }
    }
}

pub fn run(args: &Serve, environment: Environment, lang: Lang) -> Result<(), Failure> {
    let prepared = prepare(args, environment)?;
    let logs = Logs::start(&prepared.reloader.current.log.0, prepared.reloader.current.log.1);
    runtime()?.block_on(serve(args, prepared, &logs, lang))?;
    Ok(())
}

/// A floor to start, where its log goes, the administration token if it was drawn here, and how to reload.
struct Prepared {
    floor: FloorConfig,
    platform: Option<Platform>,
    dir: DataDir,
    drawn: Option<String>,
    reloader: Reloader,
}

fn prepare(args: &Serve, environment: Environment) -> Result<Prepared, Failure> {
    let checked = match &args.config {
        Some(path) => config::read_with(path, &environment).map_err(Failure::Input)?,
        None => config::demonstration(args.ai.as_ref().map(Option::as_deref))?,
    };
    if args.wechat_sim && checked.cluster.is_some() {
        let problem = "--wechat-sim supports one node only; for a cluster, run `tidegate wechat-sim` separately and add an account in \
             [[tenant.wechat]]";
        return Err(Failure::Input(anyhow!(problem)));
    }
    let platform = args.wechat_sim.then(Platform::start).transpose()?;
    let mut checked = checked;
    if let (Some(platform), Some(tenant)) = (&platform, checked.tenants.first_mut()) {
        let (provider, account) = platform.account(tenant.id)?;
        checked.providers.push(provider);
        tenant.accounts.push(account);
    }
    let dir = match (&args.dir, &args.config) {
        (Some(dir), _) => DataDir::Named(dir.clone()),
        (None, Some(_)) => DataDir::Named(checked.data_dir.clone()),
        (None, None) => DataDir::Temporary(tempfile::tempdir().context("cannot create a temporary directory")?),
    };
    std::fs::create_dir_all(dir.path()).with_context(|| format!("{} cannot be created", dir.path().display()))?;
    backup::refuse_unfinished(dir.path()).map_err(Failure::Input)?;
    if checked.cluster.is_none() {
        // Says so if this is a cluster node's directory, which has other files.
        crate::cluster::log_directory(dir.path(), false)?;
    }
    inventory::check(dir.path(), checked.cluster.is_some())?;
    let drawn = if checked.tokens.is_empty() { Some(random_token()?) } else { None };
    let own: Vec<_> = drawn.iter().map(|token| ("local".to_owned(), Role::Admin, token.clone())).collect();
    let admins = checked.tokens.iter().chain(&own).cloned().collect();
    // Nodes of a cluster believe the same tokens.
    let secret = match &checked.cluster {
        Some(membership) => membership.secret.clone(),
        None => secret::open(dir.path())?,
    };
    let count = checked.cluster.as_ref().map_or(1, |cluster| cluster.cells);
    let cells = (1..=count).map(|cell| cell_of(&checked, dir.path(), CellId(cell))).collect();
    let failures = Rate { per_second: args.auth_failures, burst: args.auth_failures.saturating_mul(20) };
    let rates = RateLimits { failures, ..RateLimits::default() };
    let listen = args.listen.clone().unwrap_or_else(|| checked.listen.clone());
    let (inboxes, files) = (checked.inboxes.clone(), checked.files.clone());
    let (providers, ai) = (checked.providers.clone(), checked.ai.clone());
    let (oidc, cluster) = (checked.oidc.clone(), checked.cluster.clone());
    let floor = FloorConfig {
        listen,
        cells,
        cluster,
        sealed: true,
        inboxes,
        providers,
        ai,
        reviews: checked.reviews.clone(),
        files,
        secret,
        oidc,
        admins,
        rates,
        http: checked.http,
        file: args.config.is_some().then(|| crate::floor::FromFile::of(&checked)),
        tune: |_| {},
    };
    let path = args.config.clone().unwrap_or_default();
    Ok(Prepared { floor, platform, dir, drawn, reloader: Reloader { path, environment, current: checked, drawn: own } })
}

/// What one cell is started with.
fn cell_of(checked: &Checked, dir: &Path, cell: CellId) -> NodeConfig {
    let dir = home::of(dir, cell);
    let tenants: Vec<_> = checked.tenants.iter().filter(|tenant| checked.homes.get(&tenant.id) == Some(&cell)).cloned().collect();
    let events = EventsConfig {
        retain_bytes: checked.events.retain_mib << 20,
        retain_for: Millis(checked.events.retain_days * 86_400_000),
        decisions: checked.events.decisions,
        ..EventsConfig::new(dir.join("events"))
    };
    NodeConfig {
        name: name_of(checked),
        cell: CellConfig {
            segment_bytes: checked.segment_bytes,
            retain: checked.retain,
            prefault_bytes: checked.prefault_bytes * tenants.len() as u64 / checked.tenants.len().max(1) as u64,
            ..CellConfig::default()
        },
        live: LiveConfig::default(),
        tenants,
        push: Vec::new(),
        policy_texts: Some(dir.join("policies")),
        events: Some(events),
        webhooks: Some(WebhooksConfig { allow_inside: checked.webhooks.allow_inside, ..WebhooksConfig::new(dir.join("webhooks")) }),
        traces: checked.traces.clone(),
        keys: None,
    }
}

/// The node's name in status and metrics.
fn name_of(checked: &Checked) -> String {
    let own = checked.cluster.as_ref().and_then(|cluster| cluster.nodes.iter().find(|node| node.id == cluster.me));
    own.map_or_else(|| "tidegate".to_owned(), |node| node.name.clone())
}

async fn serve(args: &Serve, prepared: Prepared, logs: &Logs, lang: Lang) -> anyhow::Result<()> {
    let Prepared { floor: config, platform, dir, drawn, mut reloader } = prepared;
    let machines: Vec<_> = config.ai.iter().map(|ai| (ai.tenant, ai.seat)).collect();
    let seats = config.tenants().flat_map(|t| t.agents.iter().map(|(seat, p)| (t.id, *seat, p.name.clone())));
    let seats: Vec<_> = seats.filter(|(tenant, seat, _)| !machines.contains(&(*tenant, *seat))).collect();
    let inboxes: Vec<String> = config.inboxes.iter().map(|i| i.name.clone()).collect();
    let tenants = config.tenants().map(|t| t.id).collect();
    let mut terminate = signal(SignalKind::terminate()).context("signals")?;
    let mut hang_up = signal(SignalKind::hangup()).context("signals")?;
    let token_key = config.cluster.is_none().then(|| secret::fingerprint(&config.secret));
    inventory::report(dir.path())?;
    if args.config.is_some() {
        reloader.current.warnings(lang).iter().for_each(|warning| tracing::warn!("{warning}"));
    }
    let floor = Floor::start(config, dir.path()).await?;
    let tracker = Tracker::start(dir.path(), token_key)?;
    let base = floor.base();
    if let Some(platform) = &platform {
        platform.introduce(&base).await?;
    }
    let phone = platform.as_ref().map(|platform| format!("{}/?who=wang", platform.address));
    let mut agents = Vec::new();
    for (tenant, seat, name) in &seats {
        if let Some(token) = floor.configured_agent_token(*tenant, *seat).await? {
            agents.push(json!({"seat": format!("{:016x}", seat.0), "name": name, "token": token}));
        }
    }
    if args.json {
        let line = json!({
            "address": base, "data_dir": dir.path(), "recovered": recovered(&floor),
            "admin_token": drawn, "inboxes": inboxes, "agents": agents, "ai": machines.len(), "wechat_phone": phone,
        });
        println!("{line}");
    } else if supervise::is_there() {
        // No token: this goes into the manager's journal, and stays there.
        println!("{} {base}", lang.say("serving on", "服务地址"));
        println!("{} {}", lang.say("data directory", "数据目录"), dir.path().display());
    } else {
        greet(&floor, &dir, lang, drawn.as_deref(), &inboxes, &agents);
        if let Some(phone) = &phone {
            println!("\n{}\n  {phone}", lang.say("simulated WeChat customer's phone:", "模拟微信客户的手机："));
        }
    }
    supervise::ready(&base);
    let watchdog = supervise::watchdog(floor.cells.clone(), tenants);
    loop {
        tokio::select! {
            result = tokio::signal::ctrl_c() => break result.context("signals")?,
            _ = terminate.recv() => break,
            () = floor.drain_wanted.notified() => break,
            _ = hang_up.recv() => reload(&mut reloader, args.config.is_some(), &floor, logs, lang).await,
        }
    }
    supervise::stopping();
    eprintln!("{}", lang.say("draining", "正在下线"));
    let drained = floor.drain().await;
    tracker.stop().await;
    drained?;
    if let Some(watchdog) = watchdog {
        watchdog.abort();
    }
    eprintln!("{}", lang.say("stopped; nothing acknowledged was lost", "已停止；已确认的内容均未丢失"));
    Ok(())
}

/// A reload; whatever it says, the node goes on.
async fn reload(reloader: &mut Reloader, is_configured: bool, floor: &Floor, logs: &Logs, lang: Lang) {
    if !is_configured {
        eprintln!("{}", lang.say("nothing to reload: no configuration file was given", "没有配置文件，无可重载"));
        return;
    }
    supervise::reloading();
    match reloader.reload(floor, logs).await {
        Ok(done) => eprintln!("{} {done}", lang.say("reloaded:", "已重载：")),
        Err(error) => {
            let said = match error {
                ReloadError::Refused(_) => lang.say("reload refused; nothing has changed:", "重载被拒绝，未作任何更改："),
                ReloadError::Halfway(_) => lang.say("the reload stopped half-way:", "重载中途停止："),
            };
            eprintln!("{said}\n{}", crate::l10n::errors(&error.to_string(), lang));
        }
    }
    supervise::ready(&floor.base());
}

/// Entries that the start found, of all cells.
fn recovered(floor: &Floor) -> u64 {
    floor.cells.all().iter().map(|cell| cell.recovery().last.0).sum()
}

fn greet(floor: &Floor, dir: &DataDir, lang: Lang, drawn: Option<&str>, inboxes: &[String], agents: &[serde_json::Value]) {
    let base = floor.base();
    println!("{} {base}", lang.say("serving on", "服务地址"));
    println!(
        "{} {}{}",
        lang.say("data directory", "数据目录"),
        dir.path().display(),
        match dir {
            DataDir::Named(_) => "",
            DataDir::Temporary(_) =>
                lang.say(" (temporary: deleted on exit; use --dir to keep the data)", "（临时目录，停止后删除；用 --dir 保留）"),
        }
    );
    if recovered(floor) > 0 {
        let took = floor.cells.all().iter().map(|cell| cell.recovery().took).max().unwrap_or_default();
        println!("{} {} ({:.1} s)", lang.say("entries recovered:", "已恢复条目："), recovered(floor), took.as_secs_f64());
    }
    pages(&base, lang, inboxes, agents);
    println!(
        "\n{}",
        lang.say(
            "customer API (open a session, then connect by WebSocket; see docs/reference/protocol.md):",
            "客户（先开会话，再走 WebSocket；见 docs/reference/protocol.md）："
        )
    );
    for inbox in inboxes {
        println!("  curl -s {base}/v1/web/sessions -H 'content-type: application/json' -d '{{\"inbox\":\"{inbox}\"}}'");
    }
    println!("  websocat {}/v1/web/ws", base.replace("http", "ws"));
    println!("\n{}", lang.say("agent desk API (send sign_in with the agent's token):", "坐席（用令牌登录）："));
    println!("  websocat {}/v1/desk/ws", base.replace("http", "ws"));
    for agent in agents {
        println!(
            "  {}: {{\"type\":\"sign_in\",\"token\":\"{}\"}}",
            agent["name"].as_str().unwrap_or(""),
            agent["token"].as_str().unwrap_or("")
        );
    }
    println!("\n{}", lang.say("administration:", "管理："));
    let token = drawn.unwrap_or(lang.say("TOKEN (from the configuration)", "TOKEN（见配置）"));
    println!("  curl -s {base}/v1/status -H 'authorization: Bearer {token}'");
    println!("  curl -s {base}/metrics -H 'authorization: Bearer {token}'");
}

/// The addresses to open in a browser. An agent's token stands behind the `#`: a browser sends that part to nobody.
fn pages(base: &str, lang: Lang, inboxes: &[String], agents: &[serde_json::Value]) {
    println!("\n{}", lang.say("open in a browser, as a customer:", "在浏览器打开，客户："));
    for inbox in inboxes {
        println!("  {base}/chat/?inbox={inbox}");
    }
    println!("{}", lang.say("and as an agent (in another window):", "坐席（另开一个窗口）："));
    for agent in agents {
        let (name, token) = (agent["name"].as_str().unwrap_or(""), agent["token"].as_str().unwrap_or(""));
        println!("  {name}: {base}/desk/#token={token}");
    }
}
