//! `tidegate config`: faults of a configuration before a node meets them, its schema, and where each value comes from.

use super::{heard, print_json};
use crate::cli::Config;
use crate::failure::Failure;
use crate::say::Lang;
use serde_json::json;
use std::io::Write;
use tidegate_server::channels::web::Web;
use tidegate_server::config::{self, Environment, Origin};

pub fn run(command: &Config, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    match command {
        Config::Check { file, json } => {
            let checked = config::read_with(file, environment).map_err(Failure::Input)?;
            let agents: usize = checked.tenants.iter().map(|t| t.agents.len()).sum();
            let mut warnings: Vec<_> = checked.warnings().iter().map(|line| crate::l10n::errors(line, lang)).collect();
            match checked.history.try_database() {
                Ok(()) => {}
                Err(tidegate_history::Error::Misconfigured(cause)) => {
                    let what = lang.say("the history database cannot be used", "无法使用历史数据库");
                    return Err(Failure::Input(anyhow::anyhow!("{}: history.url: {what}: {cause}", file.display())));
                }
                // A node starts without its database too.
                Err(cause) => {
                    let what = lang.say("the history database could not be tried", "未能试连历史数据库");
                    warnings.push(format!("history.url: {what}: {cause}"));
                }
            }
            if *json {
                return print_json(&json!({
                    "file": file, "good": true, "tenants": checked.tenants.len(), "agents": agents,
                    "inboxes": checked.accounts.of::<Web>().len(), "tokens": checked.tokens.len(), "warnings": warnings,
                }));
            }
            for warning in warnings {
                eprintln!("{}{warning}", lang.say("warning: ", "警告："));
            }
            let (file, tenants) = (file.display(), checked.tenants.len());
            heard(match lang {
                Lang::En => writeln!(std::io::stdout(), "{file}: valid; {tenants} tenant(s), {agents} agent(s)"),
                Lang::Zh => writeln!(std::io::stdout(), "{file}：配置有效；{tenants} 个租户，{agents} 名坐席"),
            })
        }
        Config::Explain { file, json } => {
            let settings = config::explain(file, environment).map_err(Failure::Input)?;
            if *json {
                return print_json(&json!({ "file": file, "settings": settings }));
            }
            let mut out = std::io::stdout().lock();
            for setting in settings {
                let origin = match setting.origin {
                    Origin::File { line } => format!("{}:{line}", file.display()),
                    Origin::Environment { variable } => variable,
                    Origin::Default => "default".to_owned(),
                };
                heard(writeln!(out, "{} = {}    # {origin}", setting.path, setting.value))?;
            }
            Ok(())
        }
        Config::Schema { scenario: true } => print_json(&tidegate_sim::scenario::schema()),
        Config::Schema { scenario: false } => print_json(&config::schema()),
        Config::Example { policy } => {
            heard(write!(std::io::stdout(), "{}", if *policy { config::EXAMPLE_POLICY } else { config::EXAMPLE }))
        }
    }
}
