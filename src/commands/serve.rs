//! `tidegate serve`: a node until it is told to stop.
//!
//! Without configuration it opens a demonstration tenant and prints how to chat with it. SIGTERM, ctrl-c and the API's drain
//! end it gracefully: nothing that was acknowledged is lost, and open contacts are there again at the next start.

use super::runtime;
use crate::cli::Serve;
use crate::failure::Failure;
use crate::logs::Logs;
use crate::say::Lang;
use crate::standin::Platform;
use crate::{l10n, supervise};
use anyhow::{Context, anyhow};
use serde_json::json;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use tidegate_channels::channel::Check;
use tidegate_email::{Email, settings::Settings};
use tidegate_model::AccountId;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_router::auth::Role;
use tidegate_router::http::{Rate, RateLimits};
use tidegate_server::channels::web::Web;
use tidegate_server::config::{self, Checked, Environment};
use tidegate_server::server::must_restart;
use tidegate_server::system::random_token;
use tidegate_server::{Account, Edge, ReloadError, Server, backup};
use tokio::signal::unix::{SignalKind, signal};

/// The account of `--smtp`, and where in the data directory its replies go.
const MAIL_ACCOUNT: u32 = 25;
const MAIL_SINK: &str = "sent-mail";
/// The account of `--sip`.
const LINE_ACCOUNT: u32 = 50;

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
    let mut checked = match &args.config {
        Some(path) => config::read_with(path, &environment).map_err(Failure::Input)?,
        None => config::demonstration(args.ai.as_ref().map(Option::as_deref), |warning| eprintln!("{warning}"))?,
    };
    if args.wechat_sim && checked.cluster.is_some() {
        let problem = "--wechat-sim supports one node only; for a cluster, run `tidegate wechat-sim` separately and add an account in \
             [[tenant.wechat]]";
        return Err(Failure::Input(anyhow!(problem)));
    }
    if let Some(path) = args.config.as_ref().filter(|_| Edge::is_configured(&checked)) {
        if args.smtp.is_some() || args.sip.is_some() {
            return Err(Failure::Input(anyhow!("an edge has no SMTP or SIP listener; leave out --smtp and --sip")));
        }
        return Ok(runtime()?.block_on(serve_edge(args, checked, path, environment, lang))?);
    }
    let platform = args.wechat_sim.then(Platform::start).transpose()?;
    platform.iter().try_for_each(|platform| platform.add_account(&mut checked))?;
    let dir = match (&args.dir, &args.config) {
        (Some(dir), _) => DataDir::Named(dir.clone()),
        (None, Some(_)) => DataDir::Named(checked.data_dir.clone()),
        (None, None) => DataDir::Temporary(tempfile::tempdir().context("cannot create a temporary directory")?),
    };
    if let Some((address, tenant)) = args.smtp.zip(checked.tenants.first_mut()) {
        let account = Account { tenant: tenant.id, account: AccountId(MAIL_ACCOUNT), name: "support".to_owned() };
        tenant.accounts.push((account.account, AccountProfile::new(&account.name, Delivery::Push)));
        let settings = Settings::demonstration(&account.name, MAIL_ACCOUNT, address, dir.path().join(MAIL_SINK));
        checked.accounts.put::<Email>(account, settings);
    }
    if let Some((address, tenant)) = args.sip.zip(checked.tenants.first_mut()) {
        let account = Account { tenant: tenant.id, account: AccountId(LINE_ACCOUNT), name: "phone".to_owned() };
        // A call takes all of an agent's units.
        let weight = tenant.agents.iter().map(|(_, agent)| agent.units).min().unwrap_or(1);
        let profile = AccountProfile { weight, ..AccountProfile::new(&account.name, Delivery::View) };
        tenant.accounts.push((account.account, profile.clone()));
        let line = tidegate_voice::Config::demonstration(&mut Check::new(account.clone(), profile, dir.path(), None), address);
        checked.accounts.put::<tidegate_voice::Voice>(account, line.context("the demonstration's line is not valid")?);
    }
    backup::refuse_unfinished(dir.path()).map_err(Failure::Input)?;
    Ok(runtime()?.block_on(serve(args, checked, environment, (platform, dir), lang))?)
}

async fn serve(
    args: &Serve,
    checked: Checked,
    environment: Environment,
    (platform, dir): (Option<Platform>, DataDir),
    lang: Lang,
) -> anyhow::Result<()> {
    let logs = Logs::start(&checked.log.0, checked.log.1);
    let machines = checked.ai.len();
    let seats = checked.tenants.iter().flat_map(|t| t.agents.iter().map(|(seat, p)| (t.id, *seat, p.name.clone())));
    let seats: Vec<_> = seats.filter(|(tenant, seat, _)| checked.people.contains_key(&(*tenant, *seat))).collect();
    let first_tenant = checked.tenants.first().map(|tenant| tenant.id);
    let mut inboxes: Vec<String> = checked.accounts.of::<Web>().into_iter().map(|(account, _)| account.name).collect();
    let tenants = checked.tenants.iter().map(|t| t.id).collect();
    let mut terminate = signal(SignalKind::terminate()).context("signals")?;
    let mut hang_up = signal(SignalKind::hangup()).context("signals")?;
    let drawn = checked.tokens.is_empty().then(random_token).transpose()?;
    let failures = Rate { per_second: args.auth_failures, burst: args.auth_failures.saturating_mul(20) };
    let mut builder =
        Server::builder().environment(environment).data_dir(dir.path()).rates(RateLimits { failures, ..RateLimits::default() });
    builder = drawn.iter().fold(builder, |builder, token| builder.admin_token("local", Role::Admin, token));
    builder = args.listen.iter().fold(builder, |builder, address| builder.listen(address));
    if let Some(path) = &args.config {
        checked.warnings().iter().for_each(|warning| tracing::warn!("{}", l10n::errors(warning, lang)));
        builder = builder.config_file(path).on_log_level(move |level| logs.set(level));
    }
    // A new node waits here for its cluster, however long that takes.
    let server = tokio::select! {
        started = builder.checked(checked).start() => match started {
            Err(error) if must_restart(Err(&error)) => return Err(restart(lang)),
            started => started?,
        },
        _ = terminate.recv() => {
            eprintln!("{}", lang.say("stopped; nothing acknowledged was lost", "已停止；已确认的内容均未丢失"));
            return Ok(());
        }
    };
    if let Some(tenant) = first_tenant.filter(|_| inboxes.is_empty()) {
        inboxes = server.inbox_names(tenant);
    }
    let base = server.base();
    if let Some(platform) = &platform {
        platform.introduce(&base).await?;
    }
    let phone = platform.as_ref().map(|platform| format!("{}/?who=wang", platform.address));
    let (smtp, sink) = (server.listener("smtp"), args.smtp.map(|_| dir.path().join(MAIL_SINK)));
    let mut agents = Vec::new();
    for (tenant, seat, name) in &seats {
        if let Some(token) = server.configured_agent_token(*tenant, *seat).await? {
            agents.push(json!({"seat": format!("{:016x}", seat.0), "name": name, "token": token}));
        }
    }
    // A service manager's journal keeps what is printed, so the link goes there only when there is no other way in.
    let first_admin = if supervise::is_there() && drawn.is_none() && !args.json { None } else { server.first_admin_link() };
    let invite = || {
        if let Some(link) = &first_admin {
            println!(
                "\n{}\n  {link}",
                lang.say("create the first administrator (works once):", "创建第一位管理员（仅可使用一次）：")
            );
        }
    };
    if args.json {
        let line = json!({
            "address": base, "data_dir": dir.path(), "recovered": recovered(&server),
            "admin_token": drawn, "inboxes": inboxes, "agents": agents, "ai": machines, "wechat_phone": phone,
            "smtp": smtp, "smtp_sink": sink, "sip": server.listener("sip"), "sips": server.listener("sips"),
            "first_admin_link": first_admin,
        });
        // Its reader may have gone before a restart in place.
        let _or_unread = writeln!(std::io::stdout(), "{line}");
    } else if supervise::is_there() {
        // No token: this goes into the manager's journal, and stays there.
        println!("{} {base}", lang.say("serving on", "服务地址"));
        println!("{} {}", lang.say("data directory", "数据目录"), dir.path().display());
        invite();
    } else {
        greet(&server, &dir, lang, drawn.as_deref(), &inboxes, &agents);
        if let Some(phone) = &phone {
            println!("\n{}\n  {phone}", lang.say("simulated WeChat customer's phone:", "模拟微信客户的手机："));
        }
        if let Some(sip) = server.listener("sip") {
            // Only the demonstration's line answers every number.
            if args.sip.is_some() {
                println!("\n{}\n  sip:100@{sip}", lang.say("call from a SIP phone:", "用 SIP 话机拨打："));
            } else {
                println!(
                    "\n{}\n  {sip}",
                    lang.say("SIP listener, for calls to your lines' numbers:", "SIP 监听地址（请拨打线路的号码）：")
                );
            }
        }
        if let Some((smtp, sink)) = smtp.zip(sink) {
            println!("\n{}", lang.say("send an e-mail as a customer:", "以客户身份发邮件："));
            println!("  swaks --server {smtp} --from wei@example.com --to support@shop.example");
            println!("{} {}", lang.say("replies are written to", "回复写入"), sink.display());
        }
        println!("\n{}\n  {}/console/", lang.say("the console:", "控制台："), server.public_url());
        invite();
    }
    supervise::ready(&base);
    let watchdog = supervise::watchdog(server.cells.clone(), tenants);
    loop {
        tokio::select! {
            result = tokio::signal::ctrl_c() => break result.context("signals")?,
            _ = terminate.recv() => break,
            () = server.drain_requested() => break,
            _ = hang_up.recv() => reload(args.config.is_some(), &server, lang).await,
        }
    }
    if must_restart(Ok(&server)) {
        return Err(restart(lang));
    }
    supervise::stopping();
    eprintln!("{}", lang.say("draining", "正在下线"));
    // A second signal ends the calls in progress.
    tokio::select! {
        () = server.finish_calls() => {}
        _ = tokio::signal::ctrl_c() => {}
        _ = terminate.recv() => {}
    }
    server.drain().await?;
    if let Some(watchdog) = watchdog {
        watchdog.abort();
    }
    eprintln!("{}", lang.say("stopped; nothing acknowledged was lost", "已停止；已确认的内容均未丢失"));
    Ok(())
}

/// Starts the program again in this process, so that whoever started it notices nothing. Returns only if that fails.
fn restart(lang: Lang) -> anyhow::Error {
    eprintln!("{}", lang.say("restarting with the cluster's data key", "正在使用集群的数据密钥重新启动"));
    let exec = |program| std::process::Command::new(program).args(std::env::args_os().skip(1)).exec();
    anyhow!(std::env::current_exe().map_or_else(|error| error, exec)).context("the node cannot restart itself; start it again")
}

/// An edge has no data directory, draws no token and prints no agent's link.
async fn serve_edge(args: &Serve, checked: Checked, path: &Path, environment: Environment, lang: Lang) -> anyhow::Result<()> {
    let logs = Logs::start(&checked.log.0, checked.log.1);
    let mut terminate = signal(SignalKind::terminate()).context("signals")?;
    let mut hang_up = signal(SignalKind::hangup()).context("signals")?;
    let mut edge = Edge::start(checked, path.to_owned(), environment, args.listen.clone()).await?;
    let base = edge.base();
    if args.json {
        println!("{}", json!({ "address": base, "role": "edge" }));
    } else {
        println!("{} {base}", lang.say("serving as an edge on", "边缘节点服务地址"));
    }
    supervise::ready(&base);
    let _watchdog = supervise::watchdog_of_runtime();
    loop {
        tokio::select! {
            result = tokio::signal::ctrl_c() => break result.context("signals")?,
            _ = terminate.recv() => break,
            () = edge.drain_requested() => break,
            _ = hang_up.recv() => {
                supervise::reloading();
                report_reload(edge.reload(|level| logs.set(level)).await, lang);
                supervise::ready(&base);
            }
        }
    }
    supervise::stopping();
    eprintln!("{}", lang.say("draining", "正在下线"));
    tokio::select! {
        () = edge.announce_drain() => {}
        _ = tokio::signal::ctrl_c() => {}
        _ = terminate.recv() => {}
    }
    edge.drain().await?;
    eprintln!("{}", lang.say("stopped; nothing acknowledged was lost", "已停止；已确认的内容均未丢失"));
    Ok(())
}

/// A reload; whatever it says, the node goes on.
async fn reload(is_configured: bool, server: &Server, lang: Lang) {
    if !is_configured {
        eprintln!("{}", lang.say("nothing to reload: no configuration file was given", "没有配置文件，无可重载"));
        return;
    }
    supervise::reloading();
    report_reload(server.reload().await, lang);
    supervise::ready(&server.base());
}

fn report_reload(result: Result<String, ReloadError>, lang: Lang) {
    match result {
        Ok(done) => eprintln!("{} {done}", lang.say("reloaded:", "已重载：")),
        Err(error) => {
            let said = match error {
                ReloadError::Refused(_) => lang.say("reload refused; nothing has changed:", "重载被拒绝，未作任何更改："),
                _ => lang.say("the reload stopped half-way:", "重载中途停止："),
            };
            eprintln!("{said}\n{}", l10n::errors(&error.to_string(), lang));
        }
    }
}

/// Entries that the start found, of all cells.
fn recovered(server: &Server) -> u64 {
    server.cells.all().iter().map(|cell| cell.recovery().last.0).sum()
}

fn greet(server: &Server, dir: &DataDir, lang: Lang, drawn: Option<&str>, inboxes: &[String], agents: &[serde_json::Value]) {
    let base = server.public_url();
    println!("{} {}", lang.say("serving on", "服务地址"), server.base());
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
    if recovered(server) > 0 {
        let took = server.cells.all().iter().map(|cell| cell.recovery().took).max().unwrap_or_default();
        println!("{} {} ({:.1} s)", lang.say("entries recovered:", "已恢复条目："), recovered(server), took.as_secs_f64());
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
    println!("  websocat {}/v1/web/ws", base.replacen("http", "ws", 1));
    println!("\n{}", lang.say("agent desk API (send sign_in with the agent's token):", "坐席（用令牌登录）："));
    println!("  websocat {}/v1/desk/ws", base.replacen("http", "ws", 1));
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
    if !agents.is_empty() {
        println!("{}", lang.say("and as an agent (in another window):", "坐席（另开一个窗口）："));
    }
    for agent in agents {
        let (name, token) = (agent["name"].as_str().unwrap_or(""), agent["token"].as_str().unwrap_or(""));
        println!("  {name}: {base}/desk/#token={token}");
    }
}
