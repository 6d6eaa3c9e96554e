//! `tidegate planner`: forecasts, staffing and schedules in the browser, without a node.

use super::{demo::open_browser, runtime};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use serde_json::json;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use tidegate_server::listener::bind;
use tidegate_workforce::{Language, LocalStore};
use tokio::signal::unix::{SignalKind, signal};

/// A fixed port keeps bookmarks and the browser's settings valid.
const USUAL_ADDRESS: &str = "127.0.0.1:8070";

/// `tidegate planner`.
#[derive(Debug, Args)]
pub(crate) struct Planner {
    /// Address to listen on, as HOST:PORT. Unless it is loopback, the printed link has an access key [default: 127.0.0.1:8070, or a
    /// free port].
    #[arg(long, value_parser = tidegate_server::config::address)]
    listen: Option<String>,
    /// Keep files, forecasts and schedules in this directory [default: ~/.local/share/tidegate/planner].
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Do not open the browser.
    #[arg(long)]
    no_open: bool,
    /// Print the address as one line of JSON, and do not open the browser.
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &Planner, lang: Lang) -> Result<(), Failure> {
    let no_home =
        || anyhow!(lang.say("no home directory was found; name a directory with --dir", "找不到主目录，请用 --dir 指定目录"));
    let dir = args.dir.clone().or_else(usual_dir).ok_or_else(|| Failure::Input(no_home()))?;
    // Schedules name people. If this fails, the store says why.
    let _private = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&dir);
    let language = if lang == Lang::Zh { Language::Chinese } else { Language::English };
    let store = LocalStore::open(&dir).map_err(|error| Failure::check(error.text.get(language)))?;
    Ok(runtime()?.block_on(serve(args, &dir, store, lang))?)
}

fn usual_dir() -> Option<PathBuf> {
    let chosen = std::env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|dir| dir.is_absolute());
    Some(chosen.or_else(|| Some(std::env::home_dir()?.join(".local/share")))?.join("tidegate/planner"))
}

async fn serve(args: &Planner, dir: &Path, store: LocalStore, lang: Lang) -> anyhow::Result<()> {
    let address = args.listen.as_deref().unwrap_or(USUAL_ADDRESS);
    let listener = match bind(address).await {
        Err(_) if args.listen.is_none() => bind("127.0.0.1:0").await,
        bound => bound,
    };
    let listener = listener.with_context(|| format!("cannot listen on {address}; is it in use?"))?;
    let planner = tidegate_server::Planner::new(listener, store)?;
    let mut terminate = signal(SignalKind::terminate()).context("signals")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("signals")?;
    let link = planner.link();
    if args.json {
        println!("{}", json!({"address": planner.address(), "link": link, "dir": dir.display().to_string()}));
    } else {
        println!("{} {link}", lang.say("Planner:", "排班规划："));
        eprintln!("{} {}", lang.say("Your work is saved in", "数据保存在"), dir.display());
        eprintln!("{}", lang.say("Press Ctrl-C to stop.", "按 Ctrl-C 停止。"));
        if !args.no_open {
            open_browser(&link, lang);
        }
    }
    let stopped = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    };
    planner.serve(stopped).await
}
