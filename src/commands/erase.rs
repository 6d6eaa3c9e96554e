//! `tidegate erase`: what was said in a customer's conversations is nobody's to read any more, in no copy of the log either.
//!
//! On a running node, which is any node of a cluster, over its API; or on the directory of a stopped one. Both run the same
//! procedure.

use super::cluster::ask;
use super::{heard, print_json};
use crate::cli::Asked;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use tidegate_identity::Identity;
use tidegate_journal::RealDisk;
use tidegate_model::TenantId;
use tidegate_model::ids::{ConversationId, CustomerId};
use tidegate_router::http::{Subject, customer_of};
use tidegate_router::keys::Whom;
use tidegate_server::data_dir::log::log_directory;
use tidegate_server::server::StoppedNode;

/// Who is to be erased.
#[derive(Debug, Clone)]
pub enum Erased {
    /// A customer, as conversations name him.
    Customer(CustomerId),
    /// Whoever speaks in a conversation.
    Conversation(ConversationId),
    /// A customer, as the platform names him.
    Named(String),
}

/// What was done.
struct Erasure {
    tenant: TenantId,
    conversations: Vec<String>,
    /// Left as they are, though a proof links them.
    linked: Vec<String>,
    /// Other customers' conversations with an e-mail from this one.
    wrote_in: Vec<String>,
    /// Only a running node can search for those.
    wrote_in_complete: bool,
    /// Left as they are, because they may be somebody else's too.
    uncertain: Vec<String>,
    /// The counts by kind.
    removed: Value,
    remaining: Value,
}

impl Erasure {
    /// From the API's answer.
    fn of(tenant: TenantId, answer: &Value) -> Self {
        let ids =
            |field: &str| answer[field].as_array().into_iter().flatten().filter_map(|id| Some(id.as_str()?.to_owned())).collect();
        let wrote_in_complete = answer["wrote_in_complete"] == true;
        Self {
            tenant,
            conversations: ids("conversations"),
            linked: ids("linked"),
            wrote_in: ids("wrote_in"),
            wrote_in_complete,
            uncertain: ids("uncertain"),
            removed: answer["removed"].clone(),
            remaining: answer["remaining"].clone(),
        }
    }
}

/// `tidegate erase`.
#[derive(Debug, Args)]
pub struct Erase {
    /// Whom to erase: a customer id from the API (16 hexadecimal digits), a conversation id (32), a number with +, an e-mail address,
    /// or name:ID with your own customer id.
    #[arg(value_parser = erased)]
    pub customer: Erased,
    /// Data directory of a stopped standalone node.
    #[arg(long, value_name = "NODE_DIR", required_unless_present = "at", conflicts_with = "at")]
    pub dir: Option<PathBuf>,
    /// Address of a running node, as http(s)://HOST:PORT; in a cluster, any node.
    #[arg(long, value_name = "URL")]
    pub at: Option<String>,
    /// With --at: a file whose first line is a token with permission to erase customers.
    #[arg(long, value_name = "FILE", default_value = "admin.token", requires = "at")]
    pub token_file: PathBuf,
    /// Also erase conversations on other channels that are linked by a verified identity.
    #[arg(long)]
    pub linked: bool,
    /// Tenant id; needed if there are several.
    #[arg(long)]
    pub tenant: Option<u32>,
    /// Print the erased conversations as JSON.
    #[arg(long)]
    pub json: bool,
}

fn erased(text: &str) -> Result<Erased, String> {
    if let Some(name) = text.strip_prefix("name:").filter(|name| !name.is_empty()) {
        return Ok(Erased::Named(name.to_owned()));
    }
    if Identity::parse(text).is_some() {
        return Ok(Erased::Named(text.to_owned()));
    }
    let number = u128::from_str_radix(text, 16).ok().filter(|id| *id != 0 && !text.starts_with('+'));
    match (number, text.len()) {
        (Some(id), 16) => Ok(Erased::Customer(CustomerId(id as u64))),
        (Some(id), 32) => Ok(Erased::Conversation(ConversationId(id))),
        _ => {
            Err("write 16 or 32 hexadecimal digits, a number with +, an e-mail address, or name:ID with your own customer id"
                .into())
        }
    }
}

pub fn run(args: &Erase, lang: Lang) -> Result<(), Failure> {
    let erased = match (&args.at, &args.dir) {
        (Some(at), _) => on_running(args, at)?,
        (None, Some(dir)) => on_stopped(args, dir)?,
        (None, None) => {
            return Err(Failure::Input(anyhow!("give a running node (--at) or the directory of a stopped one (--dir)")));
        }
    };
    if args.json {
        return print_json(&json!({ "tenant": erased.tenant.0, "conversations": erased.conversations, "linked": erased.linked,
            "wrote_in": erased.wrote_in, "wrote_in_complete": erased.wrote_in_complete, "uncertain": erased.uncertain,
            "removed": erased.removed, "remaining": erased.remaining }));
    }
    let (count, left) = (erased.conversations.len(), erased.linked.len());
    let mut out = std::io::stdout();
    heard(match lang {
        Lang::En => writeln!(out, "erased: the messages of {count} conversation(s) are permanently unreadable"),
        Lang::Zh => writeln!(out, "已抹除：{count} 个会话的内容再也无法读取"),
    })?;
    if !erased.wrote_in.is_empty() {
        let count = erased.wrote_in.len();
        heard(match lang {
            Lang::En => {
                writeln!(out, "not erased: {count} conversation(s) of other customers or visitors hold e-mail of this one:")
            }
            Lang::Zh => writeln!(out, "保留：其他客户或访客的 {count} 个会话中含有该客户的邮件："),
        })?;
        erased.wrote_in.iter().try_for_each(|id| heard(writeln!(out, "  {id}")))?;
    }
    if let count @ 1.. = erased.uncertain.len() {
        heard(match lang {
            Lang::En => writeln!(
                out,
                "not erased: {count} conversation(s) that may be somebody else's too; check them, and erase each by its id:"
            ),
            Lang::Zh => writeln!(out, "保留：{count} 个可能也属于他人的会话；请核实后按 id 逐个抹除："),
        })?;
        erased.uncertain.iter().try_for_each(|id| heard(writeln!(out, "  {id}")))?;
    }
    if !erased.wrote_in_complete {
        heard(match lang {
            Lang::En => writeln!(out, "other customers' conversations were not fully searched for e-mails from this one"),
            Lang::Zh => writeln!(out, "未能在其他客户的会话中完整查找该客户的邮件"),
        })?;
    }
    if left == 0 {
        return Ok(());
    }
    heard(match lang {
        Lang::En => {
            writeln!(out, "not erased: {left} conversation(s) linked by a verified identity; use --linked to erase them too:")
        }
        Lang::Zh => writeln!(out, "保留：{left} 个通过已验证身份关联的会话；使用 --linked 可一并抹除："),
    })?;
    erased.linked.iter().try_for_each(|id| heard(writeln!(out, "  {id}")))
}

/// The tenant that was named, or the only one.
fn tenant_of(args: &Erase, known: &[TenantId]) -> Result<TenantId, Failure> {
    match (args.tenant, known) {
        (Some(tenant), _) => Ok(TenantId(tenant)),
        (None, [only]) => Ok(*only),
        (None, several) => {
            let names: Vec<String> = several.iter().map(|tenant| tenant.0.to_string()).collect();
            Err(Failure::Input(anyhow!("--tenant: there are keys for tenants {}; choose one", names.join(", "))))
        }
    }
}

fn on_running(args: &Erase, at: &str) -> Result<Erasure, Failure> {
    let node = Asked { at: at.to_owned(), token_file: args.token_file.clone() };
    let known = || {
        let status = ask(&node, "GET", "/v1/status", Vec::new(), 200)?;
        let ids = status["tenants"].as_array().into_iter().flatten().filter_map(|tenant| tenant["tenant"].as_u64());
        Ok::<_, Failure>(ids.filter_map(|id| Some(TenantId(u32::try_from(id).ok()?))).collect::<Vec<_>>())
    };
    let tenant = if args.tenant.is_some() { tenant_of(args, &[])? } else { tenant_of(args, &known()?)? };
    let mut body = json!({ "linked": args.linked });
    let is_address = |name: &str| {
        Identity::parse(name).is_some() || Identity::own(name).at_channel().is_some() || !name.contains(char::is_alphabetic)
    };
    let whom = match &args.customer {
        Erased::Customer(customer) => format!("customers/{:016x}", customer.0),
        Erased::Conversation(conversation) => format!("conversations/{:032x}", conversation.0),
        // Only the node can read an address in all its spellings. Any other id stays out of the path, and so of proxies' logs.
        Erased::Named(name) if is_address(name) => {
            body["customer_form"] = json!("own");
            format!("customers/{}", utf8_percent_encode(name, NON_ALPHANUMERIC))
        }
        Erased::Named(name) => format!("customers/{:016x}", customer_of(tenant, name).0),
    };
    let answer = ask(&node, "POST", &format!("/v1/tenants/{}/{whom}/erase", tenant.0), body.to_string().into_bytes(), 200)?;
    Ok(Erasure::of(tenant, &answer))
}

fn on_stopped(args: &Erase, dir: &Path) -> Result<Erasure, Failure> {
    let shown = dir.display();
    if dir.join("cluster").is_dir() {
        let problem = "belongs to a cluster node, and the other nodes also have the customer's keys: erase through any running node \
             (--at URL)";
        return Err(Failure::Input(anyhow!("{shown} {problem}")));
    }
    let disk = RealDisk::open(log_directory(dir).map_err(Failure::Input)?)
        .with_context(|| {
            format!(
                "{shown} cannot be opened; if the node is running, use its API: POST \
                 /v1/tenants/TENANT/customers/CUSTOMER/erase"
            )
        })
        .map_err(Failure::Input)?;
    let keys = tidegate_server::data_dir::keys::beside(dir).map_err(Failure::Input)?;
    let keys = keys.ok_or_else(|| {
        Failure::Input(anyhow!(
            "{shown} has no keys: its messages are stored unencrypted and are deleted only when old log segments expire"
        ))
    })?;
    let tenant = tenant_of(args, &keys.tenants())?;
    let whom = match &args.customer {
        Erased::Customer(customer) => Subject::Id(Whom::Customer(*customer)),
        Erased::Conversation(conversation) => Subject::Id(Whom::Conversation(*conversation)),
        Erased::Named(name) => Subject::Named(name.clone()),
    };
    super::runtime()?.block_on(async {
        let node = StoppedNode::open(dir, disk, keys).await?;
        match node.erase(tenant, whom, args.linked).await? {
            Ok(erasure) => Ok(Erasure::of(tenant, &json!(erasure))),
            Err(problem) if problem.status.is_client_error() => Err(Failure::Input(anyhow!("{shown}: {}", problem.detail))),
            Err(problem) => Err(Failure::check(problem.detail)),
        }
    })
}
