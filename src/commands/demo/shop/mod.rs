//! `tidegate demo --open`: an online shop during a sale, on the real clock, until it is stopped.
//!
//! It is an ordinary node with a generated configuration (`team`) and a generated past (`past`). Scripted customers and agents
//! (`play`) go on from there (`live`). The viewer is signed in as the team lead, and can be a customer on the shop's page (`site`).

mod examples;
mod live;
mod past;
mod play;
mod site;
mod stories;
mod team;
mod traffic;

use super::{TENANT, directory, open_console};
use crate::cli::Demo;
use crate::failure::Failure;
use crate::say::Lang;
use crate::standin::Platform;
use anyhow::Context;
use live::{Stage, Tap, request};
use play::Play;
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use tidegate_answers::answer::Answers;
use tidegate_model::Timestamp;
use tidegate_router::auth::Role;
use tidegate_server::system::random_token;
use tidegate_server::{Server, config};
use tidegate_voice::phone::Phone;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use traffic::{DAYS, MEMBERS, Person, Traffic};

const LOGIN: &str = "lead";

/// Whether the flags ask for the shop. With any flag about the recorded day, `--open` watches that day instead.
pub(in crate::commands) fn is_wanted(args: &Demo) -> bool {
    let is_about_the_day = [args.voice, args.week, args.strict, args.verbose, args.json].contains(&true)
        || [args.speed.is_some(), args.hours.is_some(), args.trace.is_some(), args.history.is_some(), args.node.is_some()]
            .contains(&true)
        || is_given("--day")
        || is_given("--picture");
    args.open && !is_about_the_day
}

/// Whether a flag with a default was written out.
fn is_given(flag: &str) -> bool {
    std::env::args_os().any(|argument| argument.to_string_lossy().split('=').next() == Some(flag))
}

/// The language that was asked for, or else the locale's.
fn language(asked: Lang) -> Lang {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let is_chinese =
        ["LC_ALL", "LC_MESSAGES", "LANG"].into_iter().find_map(variable).is_some_and(|locale| locale.starts_with("zh"));
    if is_chinese && !is_given("--lang") && variable("TIDEGATE_LANG").is_none() { Lang::Zh } else { asked }
}

fn local_zone() -> Option<jiff::tz::TimeZone> {
    let zone = std::env::var("TZ").ok().or_else(|| Some(std::fs::read_link("/etc/localtime").ok()?.to_str()?.to_owned()))?;
    jiff::tz::TimeZone::get(zone.rsplit("zoneinfo/").next()?).ok()
}

/// The present, in this machine's time zone, so that the shop's ordinary days are busy in the viewer's daytime.
fn present() -> Traffic {
    let now = jiff::Timestamp::now();
    let offset_s = local_zone().map_or(0, |zone| zone.to_offset(now).seconds());
    Traffic { start: Timestamp(now.as_millisecond().unsigned_abs()), offset_ms: i64::from(offset_s) * 1_000 }
}

pub(super) async fn run(args: &Demo, lang: Lang) -> Result<(), Failure> {
    let lang = language(lang);
    let (dir, _kept) = directory(args.dir.as_deref(), lang).map_err(Failure::Input)?;
    Ok(open(&dir, args.seed, lang).await?)
}

async fn open(dir: &Path, seed: u64, lang: Lang) -> anyhow::Result<()> {
    // First, so that a signal during the start also removes the directory.
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let mut hang_up = signal(SignalKind::hangup())?;
    let listener = TcpListener::bind("127.0.0.1:0").await.context("the shop's page has no port")?;
    let (site, wechat) = (format!("http://{}", listener.local_addr()?), Platform::start()?);
    let phone = Phone::start().await.context("the simulated phones did not start")?;
    let (admin, mail_token) = (random_token()?, random_token()?);
    let around = team::Surroundings { site: &site, wechat: &wechat.address, phone: &phone, mail_token: &mail_token };
    let file = team::configure(dir, &around, lang).context("the shop's configuration cannot be written")?;
    let checked = config::read_with(&file, &config::Environment::new())?;

    let faq = checked.ai.first().and_then(|ai| ai.faqs.get(usize::from(lang == Lang::Zh))).context("the shop has no FAQ")?;
    let (answers, traffic) = (Answers::new(faq.clone()), present());
    tracing::info!("generating the shop's past");
    let mut play = Play::new(traffic, lang, seed, answers);
    let last_hour = past::generate(&checked, traffic, &mut play).context("the shop's past cannot be written")?;
    tracing::info!("starting the shop's node");
    play.go_live();
    let (tap, outputs) = Tap::new();
    let builder = Server::builder().config_file(file).checked(checked).admin_token("demo", Role::Admin, &admin);
    let server = builder.with_tap(Arc::new(tap)).start().await?;
    let (node, base) = (server.cells.first().clone(), server.base());
    node.live().tallies().recall(TENANT, &last_hour);
    drop(last_hour);
    tracing::info!("signing the team lead in");

    let mut tasks = JoinSet::new();
    let shown = async {
        wechat.introduce(&base).await?;
        let sip = server.listener("sip").context("the hotline has no listener")?;
        let stage = Stage { node, base: base.clone(), wechat: wechat.address.clone(), mail_token, phone: Arc::clone(&phone), sip };
        tasks.spawn(stage.run(play, outputs));
        let inbox = json!({"settings": team::inbox(&site)});
        request(&base, &format!("PUT /v1/tenants/{}/resources/inbox/shop", TENANT.0), &admin, &inbox).await?;
        tasks.spawn(site::serve(listener, site::page(&base, lang)));
        let password: String = random_token()?.chars().take(20).collect();
        let token = sign_in(&base, &admin, &password).await?;
        welcome(&base, &site, &token, &password, dir, lang);
        add_members(&base, &admin, lang).await?;
        let zone = local_zone();
        examples::add(&base, &admin, zone.as_ref().and_then(|zone| zone.iana_name()).unwrap_or("UTC"), lang).await?;
        std::future::pending::<anyhow::Result<()>>().await
    };
    let result = tokio::select! {
        failed = shown => failed,
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
        _ = hang_up.recv() => Ok(()),
        () = server.drain_requested() => Ok(()),
    };
    tasks.shutdown().await;
    server.drain().await?;
    result
}

/// Creates the team lead, who may also change the settings, and returns a session's token.
async fn sign_in(base: &str, admin: &str, password: &str) -> anyhow::Result<String> {
    let user = json!({"role": "admin", "tenant": TENANT.0, "seat": team::LEAD.0.to_string()});
    request(base, &format!("PUT /v1/users/{LOGIN}"), admin, &user).await?;
    let invited = request(base, &format!("POST /v1/users/{LOGIN}/invitation"), admin, &json!({})).await?;
    let accepted = json!({"invitation": invited["invitation"], "password": password});
    let session = request(base, "POST /v1/auth/invitation", "", &accepted).await?;
    Ok(session["token"].as_str().context("the team lead got no session")?.to_owned())
}

async fn add_members(base: &str, admin: &str, lang: Lang) -> anyhow::Result<()> {
    for number in 0..MEMBERS {
        let Person { name, email, phone, member, .. } = Person::numbered(number, lang);
        let tier = if number.is_multiple_of(3) { lang.say("Gold", "金卡") } else { lang.say("Silver", "银卡") };
        let attributes = json!({ (lang.say("Membership", "会员等级")): tier });
        let record =
            json!({"name": name, "emails": [email], "phones": [phone], "external_ids": [member], "attributes": attributes});
        request(base, &format!("POST /v1/tenants/{}/customers", TENANT.0), admin, &record).await?;
    }
    Ok(())
}

fn welcome(base: &str, site: &str, token: &str, password: &str, dir: &Path, lang: Lang) {
    let mail = dir.join("sent-mail").display().to_string();
    let (shop, lead) = (stories::SHOP.of(lang), team::LEAD_NAME.of(lang));
    match lang {
        Lang::En => eprintln!(
            "{shop} is having a sale, and the queue for orders is overloaded. You are {lead}, the team lead.\n\
             The customers, the agents and {DAYS} days of history are generated. Nothing leaves this machine.\n\n\
             \x20 Peak    switch on the plan \"backup-team\", and watch the queue shrink in Live\n\
             \x20 Inbox   go Ready to take conversations\n\
             \x20 Shop    be a customer at {site}/\n\
             \x20 E-mail  what the shop sends, such as a chat's transcript, is saved in {mail}\n\n\
             To sign in again: {LOGIN}, password {password}\nPress Ctrl-C to stop.\n"
        ),
        Lang::Zh => eprintln!(
            "{shop}正在大促，订单技能组已经排起长队。您是组长{lead}。\n\
             客户、坐席和 {DAYS} 天的历史均为模拟生成，任何数据都不会离开本机。\n\n\
             \x20 高峰    启用预案“backup-team”，再到“实时监控”看队列缩短\n\
             \x20 工作台  切换为在线，开始接待\n\
             \x20 商店    以客户身份访问 {site}/\n\
             \x20 邮件    商店发出的邮件（如会话记录）保存在 {mail}\n\n\
             重新登录：{LOGIN}，密码 {password}\n按 Ctrl-C 停止。\n"
        ),
    }
    open_console(&format!("{base}/console/?lang={}#token={token}&session=1", lang.say("en", "zh")), lang);
}
