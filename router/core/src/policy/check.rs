//! What a policy must keep before it may become active, by field.
//!
//! Refused is whatever would break a premise that the machine rests on: bounds under which no score can overflow, at least one
//! step a queue, names without collision of symbols, overflow without a circle, and the premise of "nobody starves" (every queue
//! has an overdue tier or an explicit end, or all slopes are equal). It knows rows by name and no text.

use super::WholePolicy;
use super::capacity;
use super::plan::{Plan, QueuePlan};
use super::text::who::ALTERNATIVES_MAX;
use super::{routing, wait};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use thiserror::Error;
use tidegate_matcher::market::{BoundsError, PREFERENCES_MAX, PREFERENCES_MAX_MS, WEIGHT_MAX_MS};
use tidegate_model::hours::{DAY_MINUTES, Hours};
use tidegate_model::limits::{NAME_BYTES_MAX, STEPS_MAX};
use tidegate_model::policy::{Closed, Order, Queue, Requirement, SLOPE_MAX_Q16, Step};
use tidegate_model::survey::Questions;
use tidegate_model::{Level, Millis};

/// Longest span a policy may name: 2^31 ms, some 24 days.
pub const SPAN_MAX: Millis = Millis(1 << 31);
/// Most queues, classes, skills, hours, tags or refusals in a policy.
pub const ROWS_MAX: usize = 4_096;

/// Why a policy cannot become active.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{field}: {problem}")]
pub struct PolicyFault {
    /// The field, as a path: `queue "sales".step 2.requires`.
    pub field: String,
    /// What is wrong and what was expected.
    pub problem: String,
}

pub(super) fn fault(field: String, problem: impl ToString) -> PolicyFault {
    PolicyFault { field, problem: problem.to_string() }
}

pub(super) fn names<'a>(what: &str, names: impl Iterator<Item = &'a String>) -> Result<(), PolicyFault> {
    let mut seen: BTreeMap<u64, &str> = BTreeMap::new();
    for name in names {
        let field = alloc::format!("{what} \"{name}\"");
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Err(fault(field, alloc::format!("a name must have 1 to {NAME_BYTES_MAX} bytes, found {}", name.len())));
        }
        let symbol = tidegate_model::name::symbol(name);
        match seen.insert(symbol, name) {
            Some(other) if other == name => return Err(fault(field, "duplicate name")),
            Some(other) => {
                return Err(fault(field, alloc::format!("the name's hash collides with that of \"{other}\": rename one of them")));
            }
            None => {}
        }
        if seen.len() > ROWS_MAX {
            return Err(fault(what.to_string(), alloc::format!("at most {ROWS_MAX} are allowed")));
        }
    }
    Ok(())
}

pub(super) fn span(field: String, span: Millis, least: Millis) -> Result<(), PolicyFault> {
    if span < least || span > SPAN_MAX {
        return Err(fault(field, alloc::format!("expected {} ms to {} ms, found {} ms", least.0, SPAN_MAX.0, span.0)));
    }
    Ok(())
}

fn optional(field: String, value: Option<Millis>, least: Millis) -> Result<(), PolicyFault> {
    value.map_or(Ok(()), |value| span(field, value, least))
}

/// What the checks of single queues need to know of the whole policy, computed once.
struct Summary<'p> {
    policy: &'p WholePolicy,
    skills: BTreeSet<&'p str>,
    hours: BTreeSet<&'p str>,
    queues: BTreeMap<&'p str, &'p Queue>,
    has_equal_slopes: bool,
    /// Queues with capacity rules.
    ruled: usize,
}

impl<'p> Summary<'p> {
    fn of(policy: &'p WholePolicy) -> Self {
        // A slope rises with both of its factors, so the extremes tell whether all are equal.
        let classes = || policy.classes.iter().map(|class| class.slope_q16);
        let urgencies = || policy.queues.iter().flat_map(|queue| &queue.steps).map(|step| step.urgency_q16);
        let slope = |class: Option<i64>, urgency: Option<i64>| Some(wait::slope(class?, urgency?));
        Self {
            policy,
            skills: policy.skills.iter().map(String::as_str).collect(),
            hours: policy.hours.iter().map(|hours| hours.name.as_str()).collect(),
            queues: policy.queues.iter().map(|queue| (queue.name.as_str(), queue)).collect(),
            has_equal_slopes: slope(classes().min(), urgencies().min()) == slope(classes().max(), urgencies().max()),
            ruled: capacity::ruled(policy).count(),
        }
    }

    fn queue(&self, field: String, name: &str) -> Result<&'p Queue, PolicyFault> {
        self.queues.get(name).copied().ok_or_else(|| fault(field, alloc::format!("no queue \"{name}\"")))
    }
}

fn among(field: String, what: &str, name: &str, names: &BTreeSet<&str>) -> Result<(), PolicyFault> {
    if names.contains(name) { Ok(()) } else { Err(fault(field, alloc::format!("no {what} \"{name}\""))) }
}

fn requirements(field: &str, list: &[Requirement], skills: &BTreeSet<&str>) -> Result<(), PolicyFault> {
    if list.len() > tidegate_model::limits::EXCLUSIONS_MAX {
        return Err(fault(field.to_string(), "a requirement may name at most 8 skills"));
    }
    for r in list {
        if !skills.contains(r.skill.as_str()) {
            return Err(fault(field.to_string(), alloc::format!("skill \"{}\" is not declared in [[skill]]", r.skill)));
        }
        if r.level < Level(1) || r.level > Level::MAX {
            return Err(fault(
                field.to_string(),
                alloc::format!("the level of \"{}\" must be 1 to 10, found {}", r.skill, r.level.0),
            ));
        }
    }
    Ok(())
}

/// Checks every rule of a policy; O(policy · log policy).
///
/// # Errors
/// The first [`PolicyFault`], with its field.
pub(super) fn check(policy: &WholePolicy) -> Result<(), PolicyFault> {
    names("policy", core::iter::once(&policy.name))?;
    names("skill", policy.skills.iter())?;
    names("class", policy.classes.iter().map(|c| &c.name))?;
    names("hours", policy.hours.iter().map(|h| &h.name))?;
    names("queue", policy.queues.iter().map(|q| &q.name))?;
    names("queue.replaces", policy.queues.iter().flat_map(|q| core::iter::once(&q.name).chain(&q.replaces)))?;
    names("tag", policy.tags.iter().map(|t| &t.tag))?;
    names("refuse.tag", policy.refusals.iter().map(|r| &r.tag))?;
    if policy.queues.is_empty() {
        return Err(fault("queue".into(), "at least one [[queue]] is needed"));
    }
    if policy.classes.is_empty() {
        return Err(fault("class".into(), "at least one [[class]] is needed"));
    }
    let summary = Summary::of(policy);
    let classes: BTreeSet<&str> = policy.classes.iter().map(|class| class.name.as_str()).collect();
    summary.queue("default_queue".into(), &policy.default_queue)?;
    among("default_class".into(), "class", &policy.default_class, &classes)?;
    if policy.affinity_ms < 0 {
        return Err(fault("affinity".into(), alloc::format!("expected at least 0, found {}", policy.affinity_ms)));
    }
    policy.rule(policy.selection).check().map_err(|error| {
        let field = match error {
            BoundsError::IdleSlope(_) => "idle_slope",
            BoundsError::Affinity(_) => "affinity",
            BoundsError::ShareWeight(_) => "share_weight",
            _ => "level_weight",
        };
        fault(field.into(), error)
    })?;
    span("preferred_for".into(), policy.preferred_for, Millis(0))?;
    span("last_seat_within".into(), policy.last_seat_within, Millis(0))?;
    span("idle_close_after".into(), policy.idle_close_after, Millis(1_000))?;
    for class in &policy.classes {
        let at = |field: &str| alloc::format!("class \"{}\".{field}", class.name);
        span(at("head_start"), class.head_start, Millis(0))?;
        optional(at("offer_timeout"), class.offer_timeout, Millis(100))?;
        optional(at("idle_close_after"), class.idle_close_after, Millis(1_000))?;
        if !(1..=SLOPE_MAX_Q16).contains(&class.slope_q16) {
            return Err(fault(at("slope"), "expected more than 0 and at most 256"));
        }
    }
    policy.hours.iter().try_for_each(check_hours)?;
    for tag in &policy.tags {
        let at = |field: &str| alloc::format!("tag \"{}\".{field}", tag.tag);
        if let Some(name) = &tag.queue {
            summary.queue(at("queue"), name)?;
        }
        if let Some(name) = &tag.class {
            among(at("class"), "class", name, &classes)?;
        }
    }
    let mut acyclic = BTreeSet::new();
    for queue in &policy.queues {
        check_queue(queue, &summary)?;
        routing::check(queue, policy, &summary.skills)?;
        check_overflow(queue, &summary, &mut acyclic)?;
    }
    for refusal in &policy.refusals {
        names("refuse.reason", core::iter::once(&refusal.reason))?;
    }
    if policy.surveys.len() > ROWS_MAX {
        return Err(fault("survey".into(), alloc::format!("at most {ROWS_MAX} are allowed")));
    }
    names("order_kind", policy.orders.iter().map(|o| &o.name))?;
    for order in &policy.orders {
        let at = |field: &str| alloc::format!("order_kind \"{}\".{field}", order.name);
        summary.queue(at("queue"), &order.queue)?;
        if let Some(name) = &order.class {
            among(at("class"), "class", name, &classes)?;
        }
        if let Some(name) = &order.escalates_to {
            summary.queue(at("escalates_to"), name)?;
        }
        span(at("due"), order.due, Millis(1_000))?;
        span(at("urgent_due"), order.urgent_due, Millis(1_000))?;
        span(at("warn_before"), order.warn_before, Millis(0))?;
    }
    for (i, survey) in policy.surveys.iter().enumerate() {
        let at = |field: &str| alloc::format!("survey {}.{field}", i + 1);
        if let Some(name) = &survey.queue {
            summary.queue(at("queue"), name)?;
        }
        if survey.questions == Questions::NONE {
            return Err(fault(at("asks"), "at least one of \"solved\", \"satisfied\", \"recommends\""));
        }
        if survey.percent > 100 {
            return Err(fault(at("percent"), "expected 0 to 100"));
        }
    }
    check_scores(policy)?;
    policy.agent_levels.check(policy)?;
    span("exclude_for".into(), policy.exclude_for, Millis(0))?;
    super::peak::check(policy)
}

fn check_hours(hours: &Hours) -> Result<(), PolicyFault> {
    let at = |field: &str| alloc::format!("hours \"{}\".{field}", hours.name);
    let ordered = |spans: &Vec<(u16, u16)>| {
        spans.iter().all(|(from, to)| from < to && *to <= DAY_MINUTES) && spans.windows(2).all(|pair| pair[0].1 < pair[1].0)
    };
    if !hours.week.iter().chain(hours.days.iter().map(|day| &day.1)).all(ordered) {
        return Err(fault(at("open"), "time ranges must lie within the day, be in order and not overlap"));
    }
    if !hours.days.is_sorted_by(|a, b| a.0 < b.0) || hours.days.len() > ROWS_MAX {
        return Err(fault(at("except"), "days must be in order, without duplicates"));
    }
    let sane = |offsets: &[(tidegate_model::Timestamp, i32)]| offsets.iter().all(|o| o.1.unsigned_abs() <= 2 * 86_400);
    if hours.offsets.is_empty() || !hours.offsets.is_sorted_by(|a, b| a.0 < b.0) || !sane(&hours.offsets) {
        return Err(fault(at("zone"), "clock changes must be in order, each with a UTC offset of less than two days"));
    }
    Ok(())
}

fn check_queue(queue: &Queue, summary: &Summary<'_>) -> Result<(), PolicyFault> {
    let at = |field: &str| alloc::format!("queue \"{}\".{field}", queue.name);
    if queue.steps.is_empty() || queue.steps.len() > STEPS_MAX {
        return Err(fault(at("step"), alloc::format!("expected 1 to {STEPS_MAX} steps, found {}", queue.steps.len())));
    }
    names(&at("step"), queue.steps.iter().map(|s| &s.name))?;
    for (i, step) in queue.steps.iter().enumerate() {
        check_step(queue, summary, i, step)?;
    }
    span(at("offer_timeout"), queue.offer_timeout, Millis(100))?;
    span(at("wrap_up"), queue.wrap_up, Millis(0))?;
    optional(at("overdue_after"), queue.overdue_after, Millis(1))?;
    optional(at("gives_up_after"), queue.gives_up_after, Millis(1))?;
    optional(at("promise"), queue.promise, Millis(1))?;
    optional(at("takes"), queue.takes, Millis(1))?;
    if queue.overdue_after.is_none() && queue.gives_up_after.is_none() && !summary.has_equal_slopes {
        let problem = "with unequal slopes a queue needs overdue_after or gives_up_after, or a contact could wait forever";
        return Err(fault(at("overdue_after"), problem));
    }
    if summary.policy.order == Order::Promise && queue.promise.is_none() {
        return Err(fault(at("promise"), "required for every queue when order = \"promise\""));
    }
    if queue.share_percent > 100 {
        return Err(fault(at("share"), "expected 0 to 100"));
    }
    if queue.length_max == 0 {
        return Err(fault(at("length_max"), "must be at least 1"));
    }
    check_capacity(queue, summary)?;
    if let Some(name) = &queue.hours {
        among(at("hours"), "hours", name, &summary.hours)?;
    }
    if queue.closed == Closed::Overflow && queue.overflow.is_none() {
        return Err(fault(at("closed"), "\"overflow\" needs a queue: overflow = \"…\""));
    }
    Ok(())
}

fn check_capacity(queue: &Queue, summary: &Summary<'_>) -> Result<(), PolicyFault> {
    let at = |field: &str| alloc::format!("queue \"{}\".{field}", queue.name);
    if queue.per_agent_max == Some(0) {
        return Err(fault(at("per_agent_max"), "must be at least 1"));
    }
    if queue.callback_attempts == 0 {
        return Err(fault(at("callback_attempts"), "must be at least 1"));
    }
    span(at("callback_again_after"), queue.callback_again_after, Millis(1_000))?;
    optional(at("quiet_after"), queue.quiet_after, Millis(1_000))?;
    if queue.quiet_keeps_percent > 100 {
        return Err(fault(at("quiet_keeps"), "expected 0 to 100"));
    }
    if summary.ruled > capacity::RULES_MAX {
        let problem = "at most 64 queues may set exclusive, interrupted_by, per_agent_max or quiet_after, or interrupt others";
        return Err(fault(at("interrupted_by"), problem));
    }
    // Whoever interrupts may not be interrupted in turn by what it interrupts: two contacts would stand still for each other.
    let mut above: Vec<&str> = alloc::vec![&queue.name];
    let mut seen = BTreeSet::new();
    let mut looked = 0;
    while let Some(&name) = above.get(looked) {
        for by in &summary.queue(at("interrupted_by"), name)?.interrupted_by {
            if *by == queue.name {
                return Err(fault(at("interrupted_by"), alloc::format!("\"{}\" and \"{name}\" interrupt each other", queue.name)));
            }
            if seen.insert(by) {
                above.push(by);
            }
        }
        looked += 1;
    }
    Ok(())
}

fn check_step(queue: &Queue, summary: &Summary<'_>, i: usize, step: &Step) -> Result<(), PolicyFault> {
    let field = alloc::format!("queue \"{}\".step \"{}\"", queue.name, step.name);
    if step.any_of.is_empty() || step.any_of.len() > ALTERNATIVES_MAX {
        return Err(fault(field + ".who", alloc::format!("expected 1 to {ALTERNATIVES_MAX} alternatives")));
    }
    for alternative in &step.any_of {
        requirements(&alloc::format!("{field}.requires"), &alternative.requires, &summary.skills)?;
        requirements(&alloc::format!("{field}.who"), &alternative.without, &summary.skills)?;
    }
    let last = i + 1 == queue.steps.len();
    match step.lasts {
        Some(lasts) if !last => span(alloc::format!("{field}.lasts"), lasts, Millis(1))?,
        Some(_) => {
            return Err(fault(
                alloc::format!("{field}.lasts"),
                "the last step cannot have a duration: it lasts until the contact leaves",
            ));
        }
        None if !last => return Err(fault(alloc::format!("{field}.lasts"), "every step but the last needs a duration")),
        None => {}
    }
    if !(1..=SLOPE_MAX_Q16).contains(&step.urgency_q16) {
        return Err(fault(field + ".urgency", "expected more than 0 and at most 256"));
    }
    let worth: u64 = step.prefers.iter().map(|p| p.weight_ms.unsigned_abs()).sum();
    if step.prefers.len() > PREFERENCES_MAX || worth > PREFERENCES_MAX_MS as u64 {
        return Err(fault(
            field + ".prefers",
            alloc::format!("at most {PREFERENCES_MAX} are allowed, totalling at most {PREFERENCES_MAX_MS} ms"),
        ));
    }
    for preferred in &step.prefers {
        if preferred.any_of.is_empty() || preferred.any_of.len() > ALTERNATIVES_MAX {
            return Err(fault(field + ".prefers", alloc::format!("expected 1 to {ALTERNATIVES_MAX} alternatives")));
        }
        for alternative in &preferred.any_of {
            requirements(&alloc::format!("{field}.prefers"), &alternative.requires, &summary.skills)?;
            requirements(&alloc::format!("{field}.prefers"), &alternative.without, &summary.skills)?;
        }
    }
    if let Some(lender) = &step.lender {
        summary.queue(alloc::format!("{field}.lender"), &lender.queue)?;
        span(alloc::format!("{field}.lender_waits_under"), lender.waits_under, Millis(1))?;
        if i == 0 || lender.queue == queue.name {
            return Err(fault(field + ".lender", "the lender must be another queue, and the first step cannot have one"));
        }
    }
    Ok(())
}

/// `acyclic` holds the queues whose overflow is known to end, so that no chain is followed twice.
fn check_overflow<'p>(queue: &'p Queue, summary: &Summary<'p>, acyclic: &mut BTreeSet<&'p str>) -> Result<(), PolicyFault> {
    let field = || alloc::format!("queue \"{}\".overflow", queue.name);
    let mut way = alloc::vec![queue.name.as_str()];
    let mut seen = BTreeSet::from([queue.name.as_str()]);
    let mut next = queue.overflow.as_deref();
    while let Some(name) = next.filter(|name| !acyclic.contains(name)) {
        next = summary.queue(field(), name)?.overflow.as_deref();
        way.push(name);
        if !seen.insert(name) {
            return Err(fault(field(), alloc::format!("overflow forms a cycle: {}", way.join(" → "))));
        }
    }
    acyclic.extend(way);
    Ok(())
}

/// Whether the lanes of a queue are within the market's bounds for every class up to this slope, by an estimate from above.
fn is_surely_bounded(queue: &QueuePlan, class_slope_q16: i64) -> bool {
    let steepest = queue.steps.iter().map(|step| wait::slope(class_slope_q16, step.urgency_q16)).max().unwrap_or(1);
    if steepest > SLOPE_MAX_Q16 {
        return false;
    }
    // Each step bends the score by at most the steepest slope times the time before it.
    let elapsed: i64 = queue.steps.iter().filter_map(|step| step.lasts).map(|lasts| lasts.0 as i64).sum();
    let bend = queue.steps.len() as i64 * (((steepest * elapsed) >> 16) + 1);
    let weight = |step: &super::plan::StepPlan| queue.weight_ms.saturating_add(step.weight_ms).saturating_abs();
    queue.steps.iter().all(|step| weight(step) <= WEIGHT_MAX_MS - bend)
}

/// The market's own proof for every lane that may come of it, so that nothing passes here that it would refuse where nothing may
/// fail.
fn check_scores(policy: &WholePolicy) -> Result<(), PolicyFault> {
    let rule = policy.rule(policy.selection);
    let plan = Plan::of_checked([0; 32], policy.clone());
    let steepest = plan.classes.iter().map(|class| class.slope_q16).max().unwrap_or(1);
    for (q, queue) in policy.queues.iter().enumerate().filter(|(q, _)| !is_surely_bounded(&plan.queues[*q], steepest)) {
        for class in 0..plan.classes.len() {
            for (weight_ms, slope_q16) in wait::terms(&plan.queues[q], plan.classes[class]) {
                rule.check_bounds(weight_ms, slope_q16, 0)
                    .map_err(|error| fault(alloc::format!("queue \"{}\".weight", queue.name), error))?;
            }
        }
    }
    Ok(())
}
