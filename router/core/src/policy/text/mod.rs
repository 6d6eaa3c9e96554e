//! The policy file: TOML to [`WholePolicy`], with file, line, field, what was expected and the nearest valid name in each error.
//!
//! ```toml
//! name = "shop"
//! selection = "longest-idle"      # or round-robin, best-skilled, least-skilled, least-loaded, random
//! default_queue = "sales"
//! default_class = "regular"
//! skills = ["sales", "english"]
//!
//! [[class]]
//! name = "regular"                # head_start = "0s", slope = 1
//!
//! [[queue]]
//! name = "sales"
//! offer_timeout = "20s"
//! wrap_up = "10s"
//! overdue_after = "10min"
//!   [[queue.step]]
//!   name = "strict"
//!   who = "sales >= 5 and english"
//!   lasts = "30s"
//!   [[queue.step]]
//!   name = "anyone"
//! ```
//! `[[hours]]`, `[[tag]]`, `[[refuse]]` and `[[survey]]` tables say when queues are open, what tags mean and who is asked how it went, `[[order_kind]]` what may become an order (docs/reference/policy.md has every
//! field); an optional `[desk]` table says what agents' desks show ([`super::desk`] reads it), and no decision does.
//! Unknown fields are errors. All faults of the text are reported at once, in order of their lines, as far as it can be read.

mod after;
mod faults;
mod hours;
mod levels;
mod peak;
mod queue;
pub(super) mod route;
pub(crate) mod who;

pub(super) use faults::{Declared, Faults};
pub use faults::{FileFault, FileFaults};

use super::WholePolicy;
use super::check::{PolicyFault, SPAN_MAX};
use super::desk::{self, RawDesk};
use super::nearest::nearest;
use super::{DEFAULT_EXCLUDE_FOR, DEFAULT_LEVEL_WEIGHT};
use crate::policy::spanned::Spanned;
use alloc::string::String;
use alloc::vec::Vec;
use faults::Number;
use queue::{Names, RawQueue, known};
use serde::Deserialize;
use tidegate_model::Millis;
use tidegate_model::policy::{Class, Desk, ONE_Q16, Order, Refusal, Selection, TagRule};

/// Longest policy text, in bytes.
pub const POLICY_TEXT_BYTES_MAX: usize = 128 * 1024;

/// A routing policy. Times are strings such as `20s`, `5min` or `48h`. Scores are times too.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Policy"))]
#[serde(deny_unknown_fields)]
struct RawPolicy {
    /// The policy's name.
    name: String,
    /// Which free agent gets a contact: `longest-idle` (default), `round-robin`, `best-skilled`, `least-skilled`,
    /// `least-loaded` or `random`.
    #[serde(default)]
    selection: Option<Spanned<String>>,
    /// What a contact's score counts: its `wait` (default), or the time past its queue's `promise`.
    #[serde(default)]
    order: Option<Spanned<String>>,
    /// Score for each contact above a queue's `share`. Default: `0s`.
    #[serde(default)]
    share_weight: Option<Spanned<String>>,
    /// An agent's score for each second of idle time. Default: 0.
    #[serde(default)]
    idle_slope: Option<Spanned<Number>>,
    /// An agent's score for each skill level or free unit. Default: `1min`.
    #[serde(default)]
    level_weight: Option<Spanned<String>>,
    /// Score of a contact's preferred agent. Default: `0s`.
    #[serde(default)]
    affinity: Option<Spanned<String>>,
    /// How long a contact waits for its preferred agent. Default: `30s`.
    #[serde(default)]
    preferred_for: Option<Spanned<String>>,
    /// Time until an agent who declined, missed or transferred a contact may get it again. Default: `30s`.
    #[serde(default)]
    exclude_for: Option<Spanned<String>>,
    /// Queues with `closed = "wait"` count only open time towards `overdue_after`, `gives_up_after` and `lasts`.
    #[serde(default)]
    deadlines_in_opening_hours: bool,
    /// How long a customer's last agent is remembered as the preferred one. Default: `0s`.
    #[serde(default)]
    last_seat_within: Option<Spanned<String>>,
    /// Closes an inactive conversation, unless it is waiting in a queue. Default: `48h`.
    #[serde(default)]
    idle_close_after: Option<Spanned<String>>,
    /// The queue of a contact that names none.
    default_queue: Spanned<String>,
    /// The class of a contact that names none.
    default_class: Spanned<String>,
    /// The skills that the policy uses.
    #[serde(default)]
    skills: Vec<String>,
    /// Classes of customers.
    #[serde(default)]
    class: Vec<RawClass>,
    /// Opening hours.
    #[serde(default)]
    hours: Vec<hours::RawHours>,
    /// Queues.
    #[serde(default)]
    queue: Vec<RawQueue>,
    /// Routing by tag.
    #[serde(default)]
    tag: Vec<RawTag>,
    /// Routing by a task's attributes.
    #[serde(default)]
    route: Vec<route::RawRoute>,
    /// Refusals by tag.
    #[serde(default)]
    refuse: Vec<RawRefusal>,
    /// Surveys after a contact.
    #[serde(default)]
    survey: Vec<after::RawSurvey>,
    /// Kinds of tickets.
    #[serde(default)]
    order_kind: Vec<after::RawOrder>,
    /// Peak plans.
    #[serde(default)]
    peak_plan: Vec<peak::RawPlan>,
    /// What agents' desks show.
    #[serde(default)]
    desk: RawDesk,
    /// Who is better at which queue.
    #[serde(default)]
    agent_levels: Option<levels::RawLevels>,
}

/// A class of customers, with its priority.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Class"))]
#[serde(deny_unknown_fields)]
struct RawClass {
    /// The class's name.
    name: String,
    /// Initial score. Default: `0s`.
    #[serde(default)]
    head_start: Option<Spanned<String>>,
    /// How fast the score grows with the wait. Default: 1.
    #[serde(default)]
    slope: Option<Spanned<Number>>,
    /// No AI agent serves it.
    #[serde(default)]
    people_only: bool,
    /// It skips the entry bot.
    #[serde(default)]
    direct: bool,
    /// Replaces the queue's value.
    #[serde(default)]
    offer_timeout: Option<Spanned<String>>,
    /// Replaces the policy's value.
    #[serde(default)]
    idle_close_after: Option<Spanned<String>>,
}

/// Where a contact with a tag goes.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Tag"))]
#[serde(deny_unknown_fields)]
struct RawTag {
    /// The tag.
    name: String,
    /// The queue that it chooses.
    #[serde(default)]
    queue: Option<Spanned<String>>,
    /// The class that it chooses.
    #[serde(default)]
    class: Option<Spanned<String>>,
}

/// A tag whose contacts are refused.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Refusal"))]
#[serde(deny_unknown_fields)]
struct RawRefusal {
    /// The tag.
    tag: String,
    /// The reason that is recorded.
    reason: String,
}

/// The JSON Schema of a policy file.
#[cfg(feature = "schema")]
pub fn policy_schema() -> schemars::Schema {
    schemars::schema_for!(RawPolicy)
}

/// As [`WholePolicy::parse`], with the `[desk]` table.
///
/// # Errors
/// As [`WholePolicy::parse`].
pub fn parse_with_desk(file: &str, text: &str) -> Result<(WholePolicy, Desk), FileFaults> {
    let mut faults = Faults::new(file, text);
    if text.len() > POLICY_TEXT_BYTES_MAX {
        let problem = alloc::format!("the file has {} bytes; the limit is {POLICY_TEXT_BYTES_MAX}", text.len());
        faults.add(0, "policy", problem, "split the tenant, or shorten the policy".into());
        return Err(FileFaults(faults.found));
    }
    let raw: RawPolicy = match toml::from_str(text) {
        Ok(raw) => raw,
        Err(error) => {
            let offset = error.span().map_or(0, |s| s.start);
            let remedy = unknown_field_remedy(error.message());
            faults.add(offset, "policy", error.message().into(), remedy);
            return Err(FileFaults(faults.found));
        }
    };
    route::build(&raw, &mut faults);
    desk::build_mail(&raw.desk, &mut faults);
    let mut raw = raw;
    let queue_names: Vec<String> = raw.queue.iter().map(|queue| queue.name.get_ref().clone()).collect();
    let desk = desk::build(core::mem::take(&mut raw.desk), &queue_names, &mut faults);
    let policy = build(&raw, &mut faults);
    let checked = if faults.found.is_empty() { policy.check() } else { Ok(()) };
    if let Err(PolicyFault { field, problem }) = checked {
        let offset = super::place::offset_of(text, &field);
        faults.add(offset, &field, problem, String::new());
    }
    if faults.found.is_empty() {
        return Ok((policy, desk));
    }
    faults.found.sort_by_key(|e| (e.line, e.column));
    Err(FileFaults(faults.found))
}

/// The e-mail settings of a policy file that [`parse_with_desk`] accepts.
pub fn desk_mail(text: &str) -> desk::DeskMail {
    toml::from_str(text).map(|raw: RawPolicy| desk::build_mail(&raw.desk, &mut Faults::new("", text))).unwrap_or_default()
}

/// Serde's message lists the fields that it expected; name the nearest one.
fn unknown_field_remedy(message: &str) -> String {
    let mut quoted = message.split('`').skip(1).step_by(2);
    let Some(wrong) = message.starts_with("unknown field").then(|| quoted.next()).flatten() else { return String::new() };
    nearest(wrong, quoted).map(|name| alloc::format!("did you mean \"{name}\"?")).unwrap_or_default()
}

fn exclude_for(raw: &RawPolicy, faults: &mut Faults<'_>) -> Millis {
    let exclude_for = faults.span("exclude_for", raw.exclude_for.as_ref(), DEFAULT_EXCLUDE_FOR);
    if let Some(written) = raw.exclude_for.as_ref().filter(|_| exclude_for > SPAN_MAX) {
        let problem = alloc::format!("expected 0 ms to {} ms, found {} ms", SPAN_MAX.0, exclude_for.0);
        faults.add(written.span().start, "exclude_for", problem, String::new());
    }
    exclude_for
}

const SELECTIONS: [(&str, Selection); 6] = [
    ("longest-idle", Selection::LongestIdle),
    ("best-skilled", Selection::BestSkilled),
    ("least-skilled", Selection::LeastSkilled),
    ("least-loaded", Selection::LeastLoaded),
    ("round-robin", Selection::RoundRobin),
    ("random", Selection::Random),
];

fn build(raw: &RawPolicy, faults: &mut Faults<'_>) -> WholePolicy {
    let is_random = raw.selection.as_ref().is_some_and(|selection| selection.get_ref() == "random");
    if let Some(weight) = raw.level_weight.as_ref().filter(|_| is_random) {
        faults.add(weight.span().start, "level_weight", "has no effect with selection = \"random\"".into(), "remove it".into());
    }
    let names = Names {
        skills: raw.skills.iter().map(String::as_str).collect(),
        queues: raw.queue.iter().map(|q| q.name.get_ref().as_str()).collect(),
        hours: raw.hours.iter().map(|h| h.name.get_ref().as_str()).collect(),
    };
    known("default_queue", Some(&raw.default_queue), &names.queues, faults);
    let class_names: Declared<'_> = raw.class.iter().map(|c| c.name.as_str()).collect();
    known("default_class", Some(&raw.default_class), &class_names, faults);
    let tag = |t: &RawTag, faults: &mut Faults<'_>| TagRule {
        tag: t.name.clone(),
        queue: known("tag.queue", t.queue.as_ref(), &names.queues, faults),
        class: known("tag.class", t.class.as_ref(), &class_names, faults),
    };
    WholePolicy {
        selection: faults.one_of("selection", raw.selection.as_ref(), &SELECTIONS, Selection::LongestIdle),
        order: faults.one_of("order", raw.order.as_ref(), &[("wait", Order::Wait), ("promise", Order::Promise)], Order::Wait),
        share_weight_ms: faults.span("share_weight", raw.share_weight.as_ref(), Millis(0)).0 as i64,
        idle_slope_q16: faults.slope("idle_slope", raw.idle_slope.as_ref(), 0),
        level_weight_ms: faults.span("level_weight", raw.level_weight.as_ref(), DEFAULT_LEVEL_WEIGHT).0 as i64,
        affinity_ms: faults.span("affinity", raw.affinity.as_ref(), Millis(0)).0 as i64,
        preferred_for: faults.span("preferred_for", raw.preferred_for.as_ref(), Millis(30_000)),
        last_seat_within: faults.span("last_seat_within", raw.last_seat_within.as_ref(), Millis(0)),
        idle_close_after: faults.span("idle_close_after", raw.idle_close_after.as_ref(), Millis(48 * 3_600_000)),
        default_queue: raw.default_queue.get_ref().clone(),
        default_class: raw.default_class.get_ref().clone(),
        classes: raw.class.iter().map(|c| class(c, faults)).collect(),
        hours: raw.hours.iter().map(|h| hours::build(h, faults)).collect(),
        queues: raw.queue.iter().map(|q| queue::build(q, &names, faults)).collect(),
        tags: raw.tag.iter().map(|t| tag(t, faults)).collect(),
        surveys: raw.survey.iter().map(|s| after::survey(s, &names.queues, faults)).collect(),
        orders: raw.order_kind.iter().map(|o| after::order(o, &names.queues, &class_names, faults)).collect(),
        refusals: raw.refuse.iter().map(|r| Refusal { tag: r.tag.clone(), reason: r.reason.clone() }).collect(),
        skills: raw.skills.clone(),
        name: raw.name.clone(),
        exclude_for: exclude_for(raw, faults),
        deadlines_in_opening_hours: raw.deadlines_in_opening_hours,
        peak_plans: raw.peak_plan.iter().map(|plan| peak::build(plan, &names.queues, faults)).collect(),
        agent_levels: raw.agent_levels.as_ref().map(|levels| levels::build(levels, faults)).unwrap_or_default(),
    }
}

fn class(raw: &RawClass, faults: &mut Faults<'_>) -> Class {
    Class {
        name: raw.name.clone(),
        head_start: faults.span("class.head_start", raw.head_start.as_ref(), Millis(0)),
        slope_q16: faults.slope("class.slope", raw.slope.as_ref(), ONE_Q16),
        people_only: raw.people_only,
        direct: raw.direct,
        offer_timeout: faults.optional("class.offer_timeout", raw.offer_timeout.as_ref()),
        idle_close_after: faults.optional("class.idle_close_after", raw.idle_close_after.as_ref()),
    }
}
