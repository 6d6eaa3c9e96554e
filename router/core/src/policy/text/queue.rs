//! The `[[queue]]` tables of a policy file, with their steps.

use super::faults::{Declared, Faults, Number};
use super::who;
use crate::policy::spanned::Spanned;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Deserialize;
use tidegate_model::policy::{
    Alternative, AsyncQueue, AutoClose, Closed, EVERY_SKILL, Lender, ONE_Q16, Preferred, Queue, Requirement, Selection, SkipIf,
    Step,
};
use tidegate_model::{Level, Millis};

/// A queue. At most 64 may set `exclusive`, `interrupted_by`, `per_agent_max` or `quiet_after`, or interrupt others.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Queue"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawQueue {
    /// The queue's name.
    pub(super) name: Spanned<String>,
    /// Score of its contacts; it may be negative. Default: `0s`.
    #[serde(default)]
    weight: Option<Spanned<String>>,
    /// Time for an agent to accept. Default: `20s`.
    #[serde(default)]
    offer_timeout: Option<Spanned<String>>,
    /// Wrap-up time. Default: `0s`.
    #[serde(default)]
    wrap_up: Option<Spanned<String>>,
    /// The wait after which a contact ranks above every score.
    #[serde(default)]
    overdue_after: Option<Spanned<String>>,
    /// The wait after which a contact times out.
    #[serde(default)]
    gives_up_after: Option<Spanned<String>>,
    /// The most contacts that may wait. Default: 100,000.
    #[serde(default)]
    length_max: Option<u32>,
    /// Target answer time.
    #[serde(default)]
    promise: Option<Spanned<String>>,
    /// Its intended percentage of all waiting contacts.
    #[serde(default)]
    share: u8,
    /// The name of its opening hours.
    #[serde(default)]
    hours: Option<Spanned<String>>,
    /// What happens outside them: `refuse` (default), `wait` or `overflow`.
    #[serde(default)]
    closed: Option<Spanned<String>>,
    /// The overflow queue.
    #[serde(default)]
    overflow: Option<Spanned<String>>,
    /// The expected wait above which new contacts overflow.
    #[serde(default)]
    overflow_wait_over: Option<Spanned<String>>,
    /// Replaces the policy's value.
    #[serde(default)]
    selection: Option<Spanned<String>>,
    /// Simultaneous offers, 1 to 50. Default: 1.
    #[serde(default)]
    offer_to: Option<u8>,
    /// A message this soon after a served contact returns to its queue, class and agent; `0s` turns that off. Default: `2min`,
    /// or `7d` with `async`.
    #[serde(default)]
    follow_up_within: Option<Spanned<String>>,
    /// Agents keep conversations without using capacity (docs/guides/conversations.md).
    #[serde(default, rename = "async")]
    is_async: bool,
    /// With `async`: open time for which a woken conversation waits for its assignee. Default: `2min`, or `8h` for e-mail.
    #[serde(default)]
    assignee_wait: Option<Spanned<String>>,
    /// With `async`: open time after which an answered contact closes, or `never`. Default: `idle_close_after`.
    #[serde(default)]
    auto_close_after: Option<Spanned<String>>,
    /// With `async`: e-mail needs no accepting. Default: false.
    #[serde(default)]
    assign_mail: Option<Spanned<bool>>,
    /// With `async`: replaces `quiet_after` for e-mail.
    #[serde(default)]
    mail_quiet_after: Option<Spanned<String>>,
    /// With `async`: agents can cover for each other. Default: false.
    #[serde(default)]
    team_access: Option<Spanned<bool>>,
    /// Usual handle time.
    #[serde(default)]
    takes: Option<Spanned<String>>,
    /// Earlier queues whose waiting contacts move here.
    #[serde(default)]
    replaces: Vec<String>,
    /// A contact needs the whole agent.
    #[serde(default)]
    exclusive: bool,
    /// The queues whose contacts may interrupt this one's.
    #[serde(default)]
    interrupted_by: Vec<Spanned<String>>,
    /// The most contacts of this queue that an agent has at a time.
    #[serde(default)]
    per_agent_max: Option<u16>,
    /// The silence after which a contact holds only `quiet_keeps` of its units.
    #[serde(default)]
    quiet_after: Option<Spanned<String>>,
    /// That percentage. Default: 100.
    #[serde(default)]
    quiet_keeps: Option<Spanned<u8>>,
    /// Attempts for a callback. Default: 3.
    #[serde(default)]
    callback_attempts: Option<u8>,
    /// Time between them. Default: `30min`.
    #[serde(default)]
    callback_again_after: Option<Spanned<String>>,
    /// Agents whom outbound campaigns leave free.
    #[serde(default)]
    outbound_reserve: u16,
    /// Who may serve it, as the wait grows. At most 16.
    #[serde(default)]
    step: Vec<RawStep>,
}

/// Who may serve a contact, and for how long.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Step"))]
#[serde(deny_unknown_fields)]
struct RawStep {
    /// The step's name.
    name: String,
    /// The lowest level of each skill.
    #[serde(default)]
    requires: BTreeMap<Spanned<String>, Spanned<u8>>,
    /// A skill expression, which applies as well. It may expand to 16 alternatives of 8 skills.
    #[serde(default)]
    who: Option<Spanned<String>>,
    /// Time until the next step. The last step never ends.
    #[serde(default)]
    lasts: Option<Spanned<String>>,
    /// `never`, `no-seat`, `no-ready-agent` or `no-free-agent`.
    #[serde(default)]
    skip_if: Option<Spanned<String>>,
    /// Caps on the levels that the contact itself asks for. 0 drops a skill, and `"*"` means every skill.
    #[serde(default)]
    relax: BTreeMap<Spanned<String>, u8>,
    /// The lowest score of a preferred agent.
    #[serde(default)]
    preferred_score: Option<u8>,
    /// Score of the contacts in this step. Default: `0s`.
    #[serde(default)]
    weight: Option<Spanned<String>>,
    /// Factor for the growth of their score. Default: 1.
    #[serde(default)]
    urgency: Option<Spanned<Number>>,
    /// Agents who get a higher score. At most 8.
    #[serde(default)]
    prefers: Vec<RawPreferred>,
    /// Agents who are held back.
    #[serde(default)]
    spares: u16,
    /// The queue that lends these agents.
    #[serde(default)]
    lender: Option<Spanned<String>>,
    /// The longest wait in that queue at which it still lends them.
    #[serde(default)]
    lender_waits_under: Option<Spanned<String>>,
}

/// Agents whom a step prefers.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Preference"))]
#[serde(deny_unknown_fields)]
struct RawPreferred {
    /// A skill expression.
    who: Spanned<String>,
    /// Their score.
    weight: Spanned<String>,
}

/// Names that a queue may refer to.
pub(super) struct Names<'a> {
    pub(super) skills: Declared<'a>,
    pub(super) queues: Declared<'a>,
    pub(super) hours: Declared<'a>,
}

/// A name that must be one of `names`.
pub(super) fn known(field: &str, value: Option<&Spanned<String>>, names: &Declared<'_>, faults: &mut Faults<'_>) -> Option<String> {
    let value = value?;
    if !names.contains(value.get_ref()) {
        faults.unknown(value.span().start, field, value.get_ref(), &names.list);
    }
    Some(value.get_ref().clone())
}

pub(super) fn build(raw: &RawQueue, names: &Names<'_>, faults: &mut Faults<'_>) -> Queue {
    let mut steps: Vec<Step> = raw.step.iter().map(|s| step(s, names, faults)).collect();
    if steps.is_empty() {
        // A queue without steps asks for nothing: any seat may serve it.
        steps.push(Step {
            name: "any".into(),
            any_of: alloc::vec![Alternative::default()],
            weight_ms: 0,
            urgency_q16: ONE_Q16,
            prefers: Vec::new(),
            spares: 0,
            lender: None,
            lasts: None,
            skip_if: SkipIf::Never,
            relax: BTreeMap::new(),
            preferred_score: None,
        });
    }
    let closed = [("refuse", Closed::Refuse), ("wait", Closed::Wait), ("overflow", Closed::Overflow)];
    Queue {
        name: raw.name.get_ref().clone(),
        weight_ms: faults.signed("queue.weight", raw.weight.as_ref()),
        steps,
        offer_timeout: faults.span("queue.offer_timeout", raw.offer_timeout.as_ref(), Millis(20_000)),
        wrap_up: faults.span("queue.wrap_up", raw.wrap_up.as_ref(), Millis(0)),
        overdue_after: faults.optional("queue.overdue_after", raw.overdue_after.as_ref()),
        gives_up_after: faults.optional("queue.gives_up_after", raw.gives_up_after.as_ref()),
        length_max: raw.length_max.unwrap_or(100_000),
        promise: faults.optional("queue.promise", raw.promise.as_ref()),
        share_percent: raw.share,
        hours: known("queue.hours", raw.hours.as_ref(), &names.hours, faults),
        closed: faults.one_of("queue.closed", raw.closed.as_ref(), &closed, Closed::Refuse),
        overflow: known("queue.overflow", raw.overflow.as_ref(), &names.queues, faults),
        replaces: raw.replaces.clone(),
        takes: faults.optional("queue.takes", raw.takes.as_ref()),
        exclusive: raw.exclusive,
        interrupted_by: raw
            .interrupted_by
            .iter()
            .filter_map(|name| known("queue.interrupted_by", Some(name), &names.queues, faults))
            .collect(),
        per_agent_max: raw.per_agent_max,
        quiet_after: faults.optional("queue.quiet_after", raw.quiet_after.as_ref()),
        quiet_keeps_percent: quiet_keeps(raw, faults),
        callback_attempts: raw.callback_attempts.unwrap_or(3),
        callback_again_after: faults.span("queue.callback_again_after", raw.callback_again_after.as_ref(), Millis(1_800_000)),
        selection: raw
            .selection
            .as_ref()
            .map(|written| faults.one_of("queue.selection", Some(written), &super::SELECTIONS, Selection::LongestIdle)),
        offer_to: raw.offer_to.unwrap_or(1),
        overflow_wait_over: faults.optional("queue.overflow_wait_over", raw.overflow_wait_over.as_ref()),
        follow_up_within: faults.optional("queue.follow_up_within", raw.follow_up_within.as_ref()),
        asynchronous: async_queue(raw, faults),
        outbound_reserve: raw.outbound_reserve,
    }
}

const SKIPS: [(&str, SkipIf); 4] = [
    ("never", SkipIf::Never),
    ("no-seat", SkipIf::NoSeat),
    ("no-ready-agent", SkipIf::NoReadyAgent),
    ("no-free-agent", SkipIf::NoFreeAgent),
];

fn async_queue(raw: &RawQueue, faults: &mut Faults<'_>) -> Option<AsyncQueue> {
    if !raw.is_async {
        let places = [
            ("queue.assignee_wait", raw.assignee_wait.as_ref().map(Spanned::span)),
            ("queue.auto_close_after", raw.auto_close_after.as_ref().map(Spanned::span)),
            ("queue.assign_mail", raw.assign_mail.as_ref().map(Spanned::span)),
            ("queue.mail_quiet_after", raw.mail_quiet_after.as_ref().map(Spanned::span)),
            ("queue.team_access", raw.team_access.as_ref().map(Spanned::span)),
        ];
        for (field, place) in places.into_iter().filter_map(|(field, place)| Some((field, place?))) {
            faults.add(place.start, field, "has no effect without async".into(), "add async = true".into());
        }
        return None;
    }
    if let (None, Some(after)) = (&raw.quiet_after, &raw.mail_quiet_after) {
        let problem = "has no effect without quiet_after".into();
        faults.add(after.span().start, "queue.mail_quiet_after", problem, "add quiet_after = \"5min\"".into());
    }
    let auto_close = match &raw.auto_close_after {
        None => AutoClose::WhenIdle,
        Some(written) if written.get_ref() == "never" => AutoClose::Never,
        Some(written) => AutoClose::After(faults.span("queue.auto_close_after", Some(written), Millis(1))),
    };
    if let Some(written) = raw.auto_close_after.as_ref().filter(|_| auto_close == AutoClose::After(Millis(0))) {
        let remedy = "write a longer time, or \"never\"".into();
        faults.add(written.span().start, "queue.auto_close_after", "would close every conversation at once".into(), remedy);
    }
    Some(AsyncQueue {
        assignee_wait: faults.optional("queue.assignee_wait", raw.assignee_wait.as_ref()),
        auto_close,
        assigns_mail: raw.assign_mail.as_ref().is_some_and(|assigns| *assigns.get_ref()),
        mail_quiet_after: faults.optional("queue.mail_quiet_after", raw.mail_quiet_after.as_ref()),
        has_team_access: raw.team_access.as_ref().is_some_and(|has_access| *has_access.get_ref()),
    })
}

/// What a quiet contact keeps of its units: all of them, unless the policy says less.
fn quiet_keeps(raw: &RawQueue, faults: &mut Faults<'_>) -> u8 {
    if let (None, Some(keeps)) = (&raw.quiet_after, &raw.quiet_keeps) {
        let problem = "has no effect without quiet_after".into();
        faults.add(keeps.span().start, "queue.quiet_keeps", problem, "add quiet_after = \"5min\"".into());
    }
    raw.quiet_keeps.as_ref().map_or(100, |keeps| *keeps.get_ref())
}

fn step(raw: &RawStep, names: &Names<'_>, faults: &mut Faults<'_>) -> Step {
    for skill in raw.relax.keys().filter(|skill| skill.get_ref() != EVERY_SKILL) {
        known("queue.step.relax", Some(skill), &names.skills, faults);
    }
    let usual_skip = if raw.preferred_score.is_some() { SkipIf::NoReadyAgent } else { SkipIf::Never };
    Step {
        name: raw.name.clone(),
        any_of: any_of(raw, &names.skills, faults),
        weight_ms: faults.signed("queue.step.weight", raw.weight.as_ref()),
        urgency_q16: faults.slope("queue.step.urgency", raw.urgency.as_ref(), ONE_Q16),
        prefers: raw.prefers.iter().map(|p| preferred(p, &names.skills, faults)).collect(),
        spares: raw.spares,
        lender: lender(raw, &names.queues, faults),
        lasts: faults.optional("queue.step.lasts", raw.lasts.as_ref()),
        skip_if: faults.one_of("queue.step.skip_if", raw.skip_if.as_ref(), &SKIPS, usual_skip),
        relax: raw.relax.iter().map(|(skill, level)| (skill.get_ref().clone(), Level(*level))).collect(),
        preferred_score: raw.preferred_score,
    }
}

fn lender(raw: &RawStep, queues: &Declared<'_>, faults: &mut Faults<'_>) -> Option<Lender> {
    let queue = known("queue.step.lender", raw.lender.as_ref(), queues, faults);
    let waits_under = faults.optional("queue.step.lender_waits_under", raw.lender_waits_under.as_ref());
    if let (None, Some(span)) = (&queue, &raw.lender_waits_under) {
        let problem = "has no effect without a lender".into();
        faults.add(span.span().start, "queue.step.lender_waits_under", problem, "add lender = \"support\"".into());
    }
    // Nobody waits at all is the strictest reading.
    queue.map(|queue| Lender { queue, waits_under: waits_under.unwrap_or(Millis(1)) })
}

/// The table `requires` and the expression `who`; both together when both are given.
fn any_of(raw: &RawStep, skills: &Declared<'_>, faults: &mut Faults<'_>) -> Vec<Alternative> {
    let requires: Vec<Requirement> = raw
        .requires
        .iter()
        .map(|(skill, level)| {
            if !skills.contains(skill.get_ref()) {
                faults.unknown(skill.span().start, "queue.step.requires", skill.get_ref(), &skills.list);
            }
            Requirement { skill: skill.get_ref().clone(), level: Level(*level.get_ref()) }
        })
        .collect();
    let plain = Alternative { requires, without: Vec::new() };
    let Some(who) = &raw.who else { return alloc::vec![plain] };
    expression("queue.step.who", who, skills, faults).iter().map(|alternative| who::both(&plain, alternative)).collect()
}

/// An expression's alternatives; anybody for one that cannot be read.
fn expression(field: &str, text: &Spanned<String>, skills: &Declared<'_>, faults: &mut Faults<'_>) -> Vec<Alternative> {
    who::parse(text.get_ref(), skills).unwrap_or_else(|wrong| {
        // Behind the opening quote.
        let at = text.span().start + 1 + wrong.at;
        match wrong.skill {
            Some(skill) => faults.unknown(at, field, &skill, &skills.list),
            None => faults.add(at, field, wrong.problem, wrong.remedy),
        }
        alloc::vec![Alternative::default()]
    })
}

fn preferred(raw: &RawPreferred, skills: &Declared<'_>, faults: &mut Faults<'_>) -> Preferred {
    let any_of = expression("queue.step.prefers.who", &raw.who, skills, faults);
    Preferred { any_of, weight_ms: faults.signed("queue.step.prefers.weight", Some(&raw.weight)) }
}
