//! `tidegate wechat-sim`: a stand-in of the WeChat platform as a process of its own, for tests and for who has no account.
//!
//! It listens, pushes to the node's callback, and gives customers a phone; [`tidegate_channels::wechat::standin`] has the rules.
//! `tidegate serve --wechat-sim` starts it as a child with secrets made for that run.

use super::{print_json, runtime};
use crate::failure::Failure;
use crate::say::Lang;
use crate::standin::{AES_KEY, APP_ID, SECRET, TOKEN};
use anyhow::{Context, anyhow};
use clap::{Args, ValueEnum};
use serde_json::json;
use std::io::Read;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_channels::auth::system_clock;
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::standin::WorldControls as _;
use tidegate_channels::wechat::standin::{self, Standin, http, script};
use tidegate_server::config::HttpSettings;
use tidegate_server::listener::{self, Admission};

/// `tidegate wechat-sim`.
#[derive(Debug, Args)]
pub struct WechatSim {
    /// Address to listen on, as HOST:PORT.
    #[arg(long, default_value = "127.0.0.1:8090", value_parser = tidegate_server::config::address)]
    pub listen: String,
    /// The node's callback URL, as `http://HOST:PORT/v1/callbacks/NAME`. It can also be set later with POST /sim/callback.
    #[arg(long, value_name = "URL")]
    pub callback: Option<String>,
    /// Type of account to simulate.
    #[arg(long, value_enum, default_value = "official")]
    pub kind: Kind,
    /// Encryption mode of pushes.
    #[arg(long, value_enum, default_value = "safe")]
    pub mode: Mode,
    /// Send pushes as JSON instead of XML.
    #[arg(long)]
    pub json_pushes: bool,
    /// The account's id: `AppID` or `CorpID`.
    #[arg(long, default_value = APP_ID)]
    pub id: String,
    /// The WeCom customer service account id.
    #[arg(long, default_value = "wkstandin")]
    pub open_kfid: String,
    /// File with two lines: the account's secret, then the callback token and `EncodingAESKey` separated by a space.
    #[arg(long, value_name = "FILE")]
    pub secrets: Option<PathBuf>,
    /// Percentage of pushes to send twice.
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    pub duplicates: u8,
    /// Percentage of pushes to deliver out of order.
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    pub reorder: u8,
    /// Delay before retrying a push that was refused immediately.
    #[arg(long, value_name = "MS", default_value_t = 200, value_parser = clap::value_parser!(u64).range(0..=60_000))]
    pub tries_apart_ms: u64,
    /// Random seed for duplicates and reordering.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Run a script of steps, one JSON object per line, then exit.
    #[arg(long, value_name = "FILE", conflicts_with = "load")]
    pub script: Option<PathBuf>,
    /// Generate load, then exit: customers, messages per customer and messages per second, such as 100x20@500.
    #[arg(long, value_name = "CxM@R", value_parser = load)]
    pub load: Option<script::Load>,
    /// Print the listening address and the final report as JSON.
    #[arg(long)]
    pub json: bool,
    /// Exit when standard input closes; for use as a child process.
    #[arg(long, hide = true)]
    pub tied: bool,
}

/// Kinds of accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// An official account.
    Official,
    /// A mini-program.
    MiniProgram,
    /// `WeCom`'s customer service (微信客服).
    Kefu,
}

/// Ways of writing pushes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Mode {
    /// Unencrypted.
    Plain,
    /// Both unencrypted and encrypted.
    Compatible,
    /// Encrypted.
    Safe,
}

fn load(text: &str) -> Result<script::Load, String> {
    let read = || {
        let (customers, rest) = text.split_once('x')?;
        let (messages, per_second) = rest.split_once('@')?;
        let load = script::Load {
            customers: customers.parse().ok()?,
            messages: messages.parse().ok()?,
            per_second: per_second.parse().ok()?,
        };
        (load.customers > 0 && load.messages > 0 && load.per_second > 0).then_some(load)
    };
    read().ok_or_else(|| "write customers, messages per customer and messages per second, such as 100x20@500".to_owned())
}

pub fn run(args: &WechatSim, lang: Lang) -> Result<(), Failure> {
    let (secret, key) = secrets(args).map_err(Failure::Input)?;
    let steps = args.script.as_ref().map(|path| {
        let text = std::fs::read_to_string(path).with_context(|| format!("{}: cannot be read", path.display()))?;
        script::read(&text).map_err(|error| anyhow!("{}: {error}", path.display()))
    });
    let steps = steps.transpose().map_err(Failure::Input)?;
    let config = standin::Config {
        kind: if args.kind == Kind::Kefu { standin::Kind::Kefu } else { standin::Kind::Official },
        mode: match args.mode {
            Mode::Plain => standin::Mode::Plain,
            Mode::Compatible => standin::Mode::Compatible,
            Mode::Safe => standin::Mode::Safe,
        },
        json: args.json_pushes,
        callback: args.callback.clone().unwrap_or_default(),
        key,
        secret,
        open_kfid: args.open_kfid.clone(),
        duplicates: args.duplicates,
        reorder: args.reorder,
        tries_apart: std::time::Duration::from_millis(args.tries_apart_ms),
        seed: args.seed,
    };
    let standin = Standin::new(config, system_clock());
    if args.kind == Kind::MiniProgram {
        standin.world().play_mini_program();
    }
    runtime()?.block_on(serve(args, standin, steps, lang))
}

fn secrets(args: &WechatSim) -> anyhow::Result<(String, Key)> {
    let text = match &args.secrets {
        Some(path) => std::fs::read_to_string(path).with_context(|| format!("{}: cannot be read", path.display()))?,
        None => format!("{SECRET}\n{TOKEN} {AES_KEY}"),
    };
    let mut lines = text.lines();
    let secret = lines.next().unwrap_or_default().trim().to_owned();
    let (token, aes_key) = lines.next().unwrap_or_default().trim().split_once(' ').unwrap_or_default();
    Ok((secret, Key::new(token, aes_key.trim(), &args.id).context("the second line of the secrets file")?))
}

async fn serve(args: &WechatSim, standin: Arc<Standin>, steps: Option<Vec<script::Step>>, lang: Lang) -> Result<(), Failure> {
    listener::raise_open_file_limit();
    let admission = Admission::start(HttpSettings::default())?;
    let listener = tokio::net::TcpListener::bind(&args.listen).await;
    let listener = listener.with_context(|| format!("cannot listen on {}; is it in use?", args.listen))?;
    let address = format!("http://{}", listener.local_addr().context("the listener has no address")?);
    if args.json {
        println!("{}", json!({"address": address}));
    } else {
        println!("{} {address}", lang.say("the WeChat simulator is at", "微信模拟器地址"));
        println!(
            "{} {address}/?who=wang",
            lang.say("simulated customer's phone (open in a browser):", "模拟客户的手机（浏览器打开）：")
        );
    }
    let routes = http::routes(Arc::clone(&standin));
    let server = tokio::spawn(listener::serve(listener, admission, None, routes, std::future::pending()));
    match (steps, args.load) {
        (Some(steps), _) => standin.play(steps).await,
        (None, Some(load)) => standin.load(load).await,
        (None, None) => stopped(args.tied).await.context("signals")?,
    }
    server.abort();
    let report = standin.report();
    if args.load.is_some() {
        super::note_development_build(lang);
    }
    if args.json {
        return print_json(&report);
    }
    println!("{} {}", lang.say("pushes acknowledged:", "已确认的推送："), report["acknowledged"]);
    Ok(())
}

/// Waits for ctrl-c, or for whoever started this to go.
async fn stopped(is_tied: bool) -> std::io::Result<()> {
    let gone = tokio::task::spawn_blocking(move || {
        // Nothing is ever written there: the end is the news.
        while is_tied && std::io::stdin().read(&mut [0; 64]).is_ok_and(|bytes| bytes > 0) {}
        is_tied
    });
    tokio::select! {
        result = tokio::signal::ctrl_c() => result,
        Ok(true) = gone => Ok(()),
    }
}
