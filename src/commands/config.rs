//! `tidegate config`: faults of a configuration before a node meets them, its schema, where each value comes from, and a
//! running tenant as files.

use super::{heard, print_json};
use crate::cli::{Asked, Config};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::io::Write;
use std::path::{Component, Path};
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
                    return Err(Failure::Input(anyhow!("{}: history.url: {what}: {cause}", file.display())));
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
        Config::Export { dir, tenant, node } => export(dir, *tenant, node, lang),
        Config::Schema { scenario: true, .. } => print_json(&tidegate_sim::scenario::schema()),
        Config::Schema { policy: true, .. } => print_json(&tidegate_core::policy::policy_schema().to_value()),
        Config::Schema { .. } => print_json(&config::schema()),
        Config::Example { policy } => {
            heard(write!(std::io::stdout(), "{}", if *policy { config::EXAMPLE_POLICY } else { config::EXAMPLE }))
        }
    }
}

fn export(dir: &Path, tenant: u32, node: &Asked, lang: Lang) -> Result<(), Failure> {
    if std::fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some()) {
        let remedy = lang.say("is not empty; choose a new directory", "不是空目录，请换一个新目录");
        return Err(Failure::Input(anyhow!("{}: {remedy}", dir.display())));
    }
    let exported = super::cluster::ask(node, "GET", &format!("/v1/tenants/{tenant}/configuration"), Vec::new(), 200)?;
    for (name, file) in exported["files"].as_object().into_iter().flatten() {
        let is_inside = Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
        let binary = || data_encoding::BASE64.decode(file["base64"].as_str()?.as_bytes()).ok();
        let bytes = file["text"].as_str().map(Vec::from).or_else(binary).filter(|_| is_inside);
        let (bytes, path) = (bytes.with_context(|| format!("the node sent an invalid file: {name}"))?, dir.join(name));
        let written = std::fs::create_dir_all(path.parent().unwrap_or(dir)).and_then(|()| std::fs::write(&path, bytes));
        written.with_context(|| format!("{} cannot be written", path.display())).map_err(Failure::Input)?;
    }
    let mut lines = vec![format!("{}{}", lang.say("Wrote ", "已写入 "), dir.join("tenant.toml").display())];
    let secrets = exported["secrets"].as_array().into_iter().flatten().filter_map(|path| path.as_str());
    let label = lang.say("Secret left out, to be created: ", "未导出的密钥，需自行创建：");
    lines.extend(secrets.map(|path| format!("{label}{}", dir.join(path).display())));
    for one in exported["left_out"].as_array().into_iter().flatten() {
        let label = match one["kind"].as_str().unwrap_or_default() {
            "user" => lang.say("User left out, to be invited again: ", "未导出的用户，需重新邀请："),
            "token" => lang.say("Token left out, to be created: ", "未导出的令牌，需重新创建："),
            "webhook" => lang.say("Webhook left out, to be created: ", "未导出的 webhook，需重新创建："),
            "suspension" => lang.say("The suspension is left out: tenant ", "未导出暂停状态：租户 "),
            "files" => lang.say("Files on the node left out, to be copied for: ", "未导出节点上的文件，需自行复制："),
            "listener" => {
                lang.say("The node's listener is left out; add sip or smtp to: ", "未导出节点的监听器，需添加 sip 或 smtp：")
            }
            "skill" => lang.say("A skill whose name is not stored is left out: ", "未导出名称未保存的技能："),
            "queue" => lang.say("A queue whose name is not stored is left out: ", "未导出名称未保存的队列："),
            "agent" => lang.say("Changes to the AI agent's seat are left out: ", "未导出对 AI 坐席本身的修改："),
            "peak_plan" => lang.say("Peak plan exported as off, to be switched on again: ", "未导出预案的启用状态，需重新启用："),
            "customers" => lang.say("Saved customers are left out: tenant ", "未导出已保存的客户：租户 "),
            "blocks" => {
                lang.say("Blocks are left out; block these customers again: tenant ", "未导出屏蔽状态，需重新屏蔽这些客户：租户 ")
            }
            "campaigns" => lang.say("Campaigns and their lists are left out: tenant ", "未导出外呼任务及其名单：租户 "),
            "do_not_call" => lang.say(
                "The do-not-call list is left out; start no campaign without it: tenant ",
                "未导出免打扰名单，补齐之前请勿启动外呼任务：租户 ",
            ),
            "workforce" => {
                lang.say("Forecasts, schedules and other workforce data are left out: tenant ", "未导出预测、班表等排班数据：租户 ")
            }
            _ => lang.say("Left out: ", "未导出："),
        };
        lines.push(format!("{label}{}", one["name"].as_str().unwrap_or_default().replace(char::is_control, " ")));
    }
    heard(writeln!(std::io::stdout(), "{}", lines.join("\n")))
}
