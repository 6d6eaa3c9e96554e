//! `tidegate mail check`: tries each mailbox's login, folder and sending, and names the cause of a failure.

use super::{print_json, runtime};
use crate::failure::Failure;
use crate::l10n;
use crate::say::Lang;
use anyhow::anyhow;
use clap::{Args, Subcommand};
use serde_json::json;
use std::path::PathBuf;
use tidegate_email::{Email, check};
use tidegate_server::config::{self, Environment};

const OTHERS: &str = "`tidegate doctor` tests the mailboxes from Settings and the API";

#[derive(Debug, Subcommand)]
pub enum Mail {
    /// Test the login, folder and sending of each mailbox in the file. No message is fetched, and none is sent without --to.
    Check(Check),
}

#[derive(Debug, Args)]
pub struct Check {
    /// Configuration file.
    #[arg(short, long)]
    config: PathBuf,
    /// Test only the mailbox with this name.
    #[arg(long, value_name = "NAME")]
    mailbox: Option<String>,
    /// Also send a test message to this address.
    #[arg(long, value_name = "ADDRESS")]
    to: Option<String>,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
}

pub fn run(Mail::Check(args): &Mail, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    let mut mailboxes = config::read_with(&args.config, environment).map_err(Failure::Input)?.accounts.of::<Email>();
    mailboxes.retain(|(account, _)| args.mailbox.as_ref().is_none_or(|name| *name == account.name));
    if mailboxes.is_empty() {
        return Err(Failure::Input(anyhow!("{}: no such mailbox; add a [[tenant.email]] table; {OTHERS}", args.config.display())));
    }
    let (runtime, mut results) = (runtime()?, Vec::new());
    for (account, settings) in &mailboxes {
        let folder = |found: check::FolderFound| {
            let how = if found.has_idle { "IDLE" } else { lang.say("polling", "轮询") };
            format!("{} {} ({how})", lang.say("logged in; messages in the folder:", "登录成功；文件夹中的邮件数："), found.messages)
        };
        let receiving = runtime.block_on(check::receiving(settings)).map(|result| ("imap", result.map(folder)));
        let sent = match (&args.to, &settings.send.server) {
            (_, None) => lang.say("replies are written to a directory and not sent", "回复只写入目录，不会发出"),
            (Some(_), _) => lang.say("the server took the test message", "服务器已接收测试邮件"),
            (None, _) => lang.say("the server accepts mail from this address", "服务器允许此地址发信"),
        };
        let now_s = tidegate_server::system::wall_ms() / 1_000;
        let sending = runtime.block_on(check::sending(settings, args.to.as_deref(), now_s)).map(|()| sent.to_owned());
        for (part, result) in receiving.into_iter().chain([("send", sending)]) {
            let (is_ok, detail) = (result.is_ok(), result.unwrap_or_else(|failure| l10n::errors(&failure.to_string(), lang)));
            if !args.json {
                println!(
                    "{} {part} {} {detail}",
                    account.name,
                    if is_ok { lang.say("ok:", "正常：") } else { lang.say("FAILED:", "失败：") }
                );
            }
            results.push(json!({ "mailbox": account.name, "part": part, "ok": is_ok, "detail": detail }));
        }
    }
    if args.json {
        print_json(&json!({ "checks": results }))?;
    } else if args.mailbox.is_none() {
        eprintln!("{}", l10n::errors(OTHERS, lang));
    }
    if results.iter().all(|result| result["ok"] == true) { Ok(()) } else { Err(Failure::check("a mailbox does not work")) }
}
