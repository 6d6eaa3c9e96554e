//! The `[desk]` table of a policy file: what agents' desks show, read and checked beside the rules.
//!
//! ```toml
//! [desk]
//! warn_after = "100s"             # a customer's unanswered message is pressing after this
//! breach_after = "180s"           # and overdue after this
//! auto_accept = ["phone"]         # channels whose offers the desk accepts by itself
//! mail_absent_agents = true       # tell signed-out agents of new work by e-mail
//! mail_language = "zh"            # or "en"
//! pause = [{ code = "lunch", en = "Lunch", zh = "午餐" }]
//! decline = [{ code = "busy", en = "Busy" }]
//! wrap_up = [{ code = "solved", en = "Solved", zh = "已解决" }]
//!   [[desk.queue]]
//!   name = "sales"                # must be a queue of the file
//!   en = "Sales"
//!   zh = "销售"
//!   transfer = false              # not shown as a target
//!   wrap_up = [{ code = "sold", en = "Sold" }]
//!   answer_within = "20s"         # its service level's target, as the wall shows it: 80 of 100 served within 20 s
//!   answer_percent = 80
//!   mail_answer_within = "4h"     # replaces answer_within for e-mail
//! ```
//! Every field is optional; lists that are absent have defaults. It is versioned with the file, by its hash, and no decision
//! reads it: neither the compiled policy nor an entry holds any of it.

use super::text::{Declared, Faults};
use crate::policy::spanned::Spanned;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Deserialize;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{Code, DESK_CODES_MAX, Desk, DeskQueue, Target};
use tidegate_model::{Millis, QueueName};

/// Longest shown text, in bytes.
pub const SHOWN_BYTES_MAX: usize = 128;

/// The settings of the table that concern e-mail.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeskMail {
    /// The acceptable wait of an e-mail, in the queues that have one.
    pub targets: BTreeMap<QueueName, Millis>,
    /// Whether signed-out agents are told of new work.
    pub notifies_absent_agents: bool,
    /// The language of those messages, if it is not English.
    pub is_chinese: bool,
}

/// What agents' desks show.
#[derive(Deserialize, Default)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Desk"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawDesk {
    /// Tell signed-out agents of new work by e-mail.
    #[serde(default)]
    mail_absent_agents: bool,
    /// The language of that e-mail: `en` (default) or `zh`.
    #[serde(default)]
    mail_language: Option<Spanned<String>>,
    /// When an unanswered message is shown as pressing. Default: `100s`.
    #[serde(default)]
    warn_after: Option<Spanned<String>>,
    /// When it is shown as late. Default: `180s`.
    #[serde(default)]
    breach_after: Option<Spanned<String>>,
    /// Names of the accounts whose offers the desk accepts by itself.
    #[serde(default)]
    auto_accept: Vec<String>,
    /// Up to 15 reasons for a pause. Default: a built-in list.
    #[serde(default)]
    pause: Option<Spanned<Vec<Spanned<RawCode>>>>,
    /// Up to 15 reasons for declining. Default: a built-in list.
    #[serde(default)]
    decline: Option<Spanned<Vec<Spanned<RawCode>>>>,
    /// Up to 15 dispositions. Default: a built-in list.
    #[serde(default)]
    wrap_up: Option<Spanned<Vec<Spanned<RawCode>>>>,
    /// Labels and targets of queues.
    #[serde(default)]
    queue: Vec<RawQueue>,
}

/// A reason or a disposition.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Code"))]
#[serde(deny_unknown_fields)]
struct RawCode {
    /// What is recorded.
    code: String,
    /// Its English label.
    en: String,
    /// Its Chinese label.
    #[serde(default)]
    zh: Option<String>,
}

/// How a queue is shown.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "DeskQueue"))]
#[serde(deny_unknown_fields)]
struct RawQueue {
    /// The queue.
    name: Spanned<String>,
    /// Its English label.
    #[serde(default)]
    en: Option<String>,
    /// Its Chinese label.
    #[serde(default)]
    zh: Option<String>,
    /// It is shown as a transfer target. Default: true.
    #[serde(default)]
    transfer: Option<bool>,
    /// Its own dispositions. Default: the desk's.
    #[serde(default)]
    wrap_up: Option<Spanned<Vec<Spanned<RawCode>>>>,
    /// The time of its service level target. Default: `20s`.
    #[serde(default)]
    answer_within: Option<Spanned<String>>,
    /// The percentage of that target. Default: 80.
    #[serde(default)]
    answer_percent: Option<Spanned<i64>>,
    /// Replaces `answer_within` for e-mail, and says when its reply is overdue.
    #[serde(default)]
    mail_answer_within: Option<Spanned<String>>,
}

pub(super) fn build_mail(raw: &RawDesk, faults: &mut Faults<'_>) -> DeskMail {
    let target = |queue: &RawQueue| {
        let within = threshold("desk.queue.mail_answer_within", queue.mail_answer_within.as_ref(), faults)?;
        Some((QueueName::of(queue.name.get_ref()), within))
    };
    DeskMail {
        targets: raw.queue.iter().filter_map(target).collect(),
        notifies_absent_agents: raw.mail_absent_agents,
        is_chinese: faults.one_of("desk.mail_language", raw.mail_language.as_ref(), &[("en", false), ("zh", true)], false),
    }
}

pub(super) fn build(raw: RawDesk, queues: &[String], faults: &mut Faults<'_>) -> Desk {
    let default = Desk::default();
    let warn = faults.span("desk.warn_after", raw.warn_after.as_ref(), default.warn);
    let breach = faults.span("desk.breach_after", raw.breach_after.as_ref(), default.breach);
    if warn == Millis(0) || breach <= warn {
        let at = raw.breach_after.as_ref().or(raw.warn_after.as_ref()).map_or(0, |value| value.span().start);
        let problem = format!("{} ms is not after warn_after, {} ms", breach.0, warn.0);
        faults.add(at, "desk.breach_after", problem, "set warn_after above 0s and breach_after above warn_after".into());
    }
    let names: Declared<'_> = queues.iter().map(String::as_str).collect();
    let mut said: Vec<DeskQueue> = Vec::new();
    let mut seen = BTreeSet::new();
    for queue in &raw.queue {
        let (name, at) = (queue.name.get_ref(), queue.name.span().start);
        if !names.contains(name) {
            faults.unknown(at, "desk.queue.name", name, &names.list);
        } else if !seen.insert(name) {
            faults.add(at, "desk.queue.name", format!("\"{name}\" appears twice"), "use one [[desk.queue]] for each queue".into());
        }
        let en = queue.en.clone().unwrap_or_else(|| name.clone());
        said.push(DeskQueue {
            name: name.clone(),
            zh: queue.zh.clone().unwrap_or_else(|| en.clone()),
            en,
            transfer: queue.transfer.unwrap_or(true),
            wrap_up: queue.wrap_up.as_ref().map(|list| codes("desk.queue.wrap_up", list, faults)),
            target: target(queue, faults),
        });
    }
    let mut list = |field: &str, list: Option<&Spanned<Vec<Spanned<RawCode>>>>, default: Vec<Code>| match list {
        Some(list) => codes(field, list, faults),
        None => default,
    };
    Desk {
        pause: list("desk.pause", raw.pause.as_ref(), default.pause),
        decline: list("desk.decline", raw.decline.as_ref(), default.decline),
        wrap_up: list("desk.wrap_up", raw.wrap_up.as_ref(), default.wrap_up),
        warn,
        breach,
        auto_accept: raw.auto_accept,
        queues: said,
    }
}

fn threshold(field: &str, written: Option<&Spanned<String>>, faults: &mut Faults<'_>) -> Option<Millis> {
    let within = faults.optional(field, written)?;
    if within == Millis(0) {
        let remedy = "write a longer duration, such as 20s".into();
        faults.add(written?.span().start, field, "the service level threshold cannot be 0 s".into(), remedy);
    }
    Some(within)
}

fn target(queue: &RawQueue, faults: &mut Faults<'_>) -> Target {
    let default = Target::default();
    let within = threshold("desk.queue.answer_within", queue.answer_within.as_ref(), faults).unwrap_or(default.within);
    let percent = queue.answer_percent.as_ref().map_or(Ok(default.percent), |raw| match u8::try_from(*raw.get_ref()) {
        Ok(percent @ 1..=100) => Ok(percent),
        _ => Err(raw),
    });
    let percent = percent.unwrap_or_else(|raw| {
        let problem = format!("{} is not a valid percentage", raw.get_ref());
        faults.add(raw.span().start, "desk.queue.answer_percent", problem, "write a whole number from 1 to 100".into());
        default.percent
    });
    Target { within, percent }
}

fn codes(field: &str, list: &Spanned<Vec<Spanned<RawCode>>>, faults: &mut Faults<'_>) -> Vec<Code> {
    if list.get_ref().len() > DESK_CODES_MAX {
        let problem = format!("{} entries; at most {DESK_CODES_MAX} can be shown", list.get_ref().len());
        faults.add(list.span().start, field, problem, "remove the least used ones".into());
    }
    let mut found: Vec<Code> = Vec::new();
    let mut seen = BTreeSet::new();
    for entry in list.get_ref() {
        let (at, raw) = (entry.span().start, entry.get_ref());
        let zh = raw.zh.as_deref().unwrap_or(&raw.en);
        if raw.code.is_empty() || raw.code.len() > NAME_BYTES_MAX {
            faults.add(at, field, format!("a code must have 1 to {NAME_BYTES_MAX} bytes, found {}", raw.code.len()), String::new());
        }
        if raw.en.is_empty() || raw.en.len().max(zh.len()) > SHOWN_BYTES_MAX {
            faults.add(at, field, format!("a label must have 1 to {SHOWN_BYTES_MAX} bytes"), String::new());
        }
        if !seen.insert(&raw.code) {
            faults.add(at, field, format!("code \"{}\" appears twice", raw.code), "rename or remove one of them".into());
        }
        found.push(Code::new(&raw.code, &raw.en, zh));
    }
    found
}
