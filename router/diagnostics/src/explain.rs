//! An explanation as programs read it: the same JSON from the API and from `tidegate explain --json`.
//!
//! Ids are decimal text, as everywhere in the API. Terms are milliseconds of virtual wait, the one unit of the score; the terms of a
//! candidate add up to its score. It refuses to know how a contact is explained: that is `tidegate_core::explain`.

use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_cell::cell::Explained;
use tidegate_core::explain::{Answer, Changed, ContactSaid, Explanation, LevelsSeen, Overtaken, SeatSaid, Why};
use tidegate_matcher::market::Change;
use tidegate_model::output::Rescind;
use tidegate_model::record::{Face, Terms};
use tidegate_model::{SeatId, TenantId};
use utoipa::ToSchema;

/// How a contact was routed, and why.
#[derive(Debug, Serialize, ToSchema)]
pub struct ContactExplanation {
    tenant: u32,
    /// Decimal string.
    contact: String,
    /// Whether the retained log covers the whole contact. If false, its first decisions may be missing.
    whole: bool,
    /// When the contact asked for an agent; null if it never did.
    asked_at_ms: Option<u64>,
    /// Every routing decision, and every attempt that found no agent, in order.
    looks: Vec<Look>,
    /// Total number of decisions and attempts; at most 256 are listed.
    looks_total: u32,
    /// The most recent contacts that went first to an agent who could have taken this one.
    overtaken: Vec<Overtaking>,
    /// Total number of such contacts.
    overtaken_total: u32,
    /// How the contact ended; null while it is open.
    exit: Option<&'static str>,
    ended_at_ms: Option<u64>,
}

/// One routing decision, or an attempt that found no agent.
#[derive(Debug, Serialize, ToSchema)]
struct Look {
    at_ms: u64,
    /// The log entry that caused the decision; null if no agent was found.
    seq: Option<u64>,
    /// `contact` if an agent was selected for the contact, `agent` if a contact was selected for an agent, `person` if an agent
    /// picked it, `supervisor` if a supervisor assigned it.
    looked: &'static str,
    waited_ms: u64,
    queue: String,
    class: String,
    /// Relaxation step, from 0.
    step: u8,
    step_name: String,
    overdue: bool,
    policy: String,
    /// First 16 hexadecimal digits of the policy's hash.
    policy_hash: String,
    /// Version of the routing logic.
    version: u32,
    /// The agent who got the offer, as a decimal string; null if no agent was found.
    chosen: Option<String>,
    /// `accepted`, `declined`, `missed`, `customer_left`, `timed_out` or `agent_gone`; null while the offer is pending.
    answer: Option<&'static str>,
    answered_at_ms: Option<u64>,
    /// Eligible agents, best first. When an agent was selected for the contact, the first was chosen and the second is the
    /// runner-up.
    candidates: Vec<ConsideredSeat>,
    candidates_total: u32,
    /// Ineligible agents, closest to eligible first.
    refused: Vec<ConsideredSeat>,
    /// Number of ineligible agents, by the first reason of each.
    refused_total: BTreeMap<&'static str, u32>,
    /// When a contact was selected for an agent: the contacts that the agent could take, best first. The first was chosen.
    contacts: Vec<ConsideredContact>,
    contacts_total: u32,
    /// Whether an exhaustive search reproduced the recorded winner, score terms and runner-up; null if no agent was found.
    agrees: Option<bool>,
}

/// An agent considered in a decision.
#[derive(Debug, Serialize, ToSchema)]
struct ConsideredSeat {
    /// Decimal string.
    agent: String,
    name: String,
    /// Null if the agent was not eligible.
    terms: Option<ScoreTerms>,
    /// How long the agent had been idle: among equal scores the longest wins.
    idle_for_ms: Option<u64>,
    /// Why the agent was not eligible; empty for candidates.
    why: Vec<Reason>,
    /// Each of these alone would have given this agent the contact.
    would_change: Vec<SingleChange>,
    /// Their level in this queue, from -3 to 3, if the policy has `agent_levels` for it. It is part of `match_ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    level: Option<i8>,
}

/// Another contact that an agent could have taken.
#[derive(Debug, Serialize, ToSchema)]
struct ConsideredContact {
    /// Decimal string.
    contact: String,
    terms: ScoreTerms,
    /// Each of these alone would have put this contact first.
    would_change: Vec<SingleChange>,
}

/// A score and its terms, in milliseconds of virtual wait.
#[derive(Debug, Clone, Copy, Serialize, ToSchema)]
struct ScoreTerms {
    score_ms: f64,
    /// Skill levels, or free units, as the policy selects.
    match_ms: f64,
    queue_ms: f64,
    wait_ms: f64,
    idle_ms: f64,
    /// The agent's cost; a positive cost lowers the score.
    cost_ms: f64,
    affinity_ms: f64,
    /// Whether the contact is overdue, which outranks any score.
    overdue: bool,
}

/// Why an agent could not take a contact.
#[derive(Debug, Serialize, ToSchema)]
struct Reason {
    /// `signed_out`, `paused`, `not_responding`, `not_connected`, `no_skill`, `level_too_low`, `unfit`, `full`, `declined`, `missed`,
    /// `handed_on`, `excluded`, `reserved`, `not_preferred` or `already_offered`.
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    skill: Option<String>,
    /// Level, or free units.
    #[serde(skip_serializing_if = "Option::is_none")]
    has: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    needs: Option<u16>,
    /// The agent for whom the contact was reserved, as a decimal string.
    #[serde(skip_serializing_if = "Option::is_none")]
    agent: Option<String>,
}

/// A single change to one agent or contact, with everything else unchanged.
#[derive(Debug, Serialize, ToSchema)]
struct SingleChange {
    /// `idle_longer`, `cost_lower`, `level`, `more_free`, `open`, `allowed` or `waited_longer`.
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    by_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    skill: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    level: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    units: Option<u16>,
}

/// Another contact went first.
#[derive(Debug, Serialize, ToSchema)]
struct Overtaking {
    at_ms: u64,
    /// Decimal string.
    agent: String,
    name: String,
    /// The contact that went first, as a decimal string.
    contact: String,
    theirs: ScoreTerms,
    ours: ScoreTerms,
}

impl ContactExplanation {
    /// The JSON shape of an explanation.
    pub fn new(tenant: TenantId, explained: &Explained) -> Self {
        let story = &explained.story;
        Self {
            tenant: tenant.0,
            contact: story.contact.0.to_string(),
            whole: explained.is_whole,
            asked_at_ms: story.asked_at.map(|at| at.0),
            looks: story.looks.iter().map(|one| look(one, &explained.levels)).collect(),
            looks_total: story.looks_total,
            overtaken: story.overtaken.iter().map(overtaking).collect(),
            overtaken_total: story.overtaken_total,
            exit: story.left.map(|record| record.exit.slug()),
            ended_at_ms: story.left.map(|record| record.ended_at.0),
        }
    }
}

/// What became of an offer, in a word.
const fn answer_slug(answer: Answer) -> &'static str {
    match answer {
        Answer::Accepted => "accepted",
        Answer::Withdrawn(Rescind::Declined) => "declined",
        Answer::Withdrawn(Rescind::Expired) => "missed",
        Answer::Withdrawn(Rescind::CustomerLeft) => "customer_left",
        Answer::Withdrawn(Rescind::TimedOut) => "timed_out",
        Answer::Withdrawn(Rescind::SeatGone) => "agent_gone",
    }
}

fn look(look: &Explanation, levels: &LevelsSeen) -> Look {
    let candidate =
        |said: &SeatSaid| ConsideredSeat { level: levels.get(&(look.at, look.queue.clone(), said.seat)).copied(), ..seat(said) };
    Look {
        at_ms: look.at.0,
        seq: look.record.map(|record| record.seq.0),
        looked: match look.face {
            Face::SelectAgent => "contact",
            Face::SelectContact => "agent",
            Face::Picked => "person",
            Face::Assigned => "supervisor",
        },
        waited_ms: look.waited.0,
        queue: look.queue.clone(),
        class: look.class.clone(),
        step: look.step,
        step_name: look.step_name.clone(),
        overdue: look.overdue,
        policy: look.policy.clone(),
        policy_hash: format!("{:016x}", look.policy_hash),
        version: look.version,
        chosen: look.chosen.map(id),
        answer: look.answer.map(|(_, answer)| answer_slug(answer)),
        answered_at_ms: look.answer.map(|(at, _)| at.0),
        candidates: look.seats.iter().map(candidate).collect(),
        candidates_total: look.able,
        refused: look.refused.iter().map(seat).collect(),
        refused_total: look.reasons.clone(),
        contacts: look.contacts.iter().map(contact).collect(),
        contacts_total: look.waiting,
        agrees: look.record.map(|record| look.agrees(&record)),
    }
}

fn id(seat: SeatId) -> String {
    seat.0.to_string()
}

fn seat(said: &SeatSaid) -> ConsideredSeat {
    ConsideredSeat {
        level: None,
        agent: id(said.seat),
        name: said.name.clone(),
        terms: said.terms.as_ref().map(terms),
        idle_for_ms: said.idle.map(|idle| idle.0),
        why: said.why.iter().map(reason).collect(),
        would_change: said.changes.iter().map(change).collect(),
    }
}

fn contact(said: &ContactSaid) -> ConsideredContact {
    let would_change = said.changes.iter().map(change).collect();
    ConsideredContact { contact: said.contact.0.to_string(), terms: terms(&said.terms), would_change }
}

/// A term in milliseconds: it is kept as a fraction of 65,536.
fn term_ms(term: i64) -> f64 {
    term as f64 / 65_536.0
}

fn terms(t: &Terms) -> ScoreTerms {
    ScoreTerms {
        score_ms: term_ms(t.score() - t.overdue),
        match_ms: term_ms(t.base),
        queue_ms: term_ms(t.queue),
        wait_ms: term_ms(t.wait),
        idle_ms: term_ms(t.idle),
        cost_ms: term_ms(t.cost),
        affinity_ms: term_ms(t.affinity),
        overdue: t.overdue != 0,
    }
}

fn reason(why: &Why) -> Reason {
    let plain = Reason { kind: why.slug(), skill: None, has: None, needs: None, agent: None };
    match why {
        Why::Level { skill, has, needs } => {
            Reason { skill: Some(skill.clone()), has: Some(has.0.into()), needs: Some(needs.0.into()), ..plain }
        }
        Why::RuledOut { skill } => Reason { skill: Some(skill.clone()), ..plain },
        Why::Full { free, needs } => Reason { has: Some(*free), needs: Some(*needs), ..plain },
        Why::Reserved { seat } => Reason { agent: Some(id(*seat)), ..plain },
        _ => plain,
    }
}

fn change(changed: &Changed) -> SingleChange {
    let plain = |kind| SingleChange { kind, by_ms: None, skill: None, level: None, units: None };
    match changed.change {
        Change::IdleLonger(by) => SingleChange { by_ms: Some(by.0), ..plain("idle_longer") },
        Change::CostLower(by) => SingleChange { by_ms: Some(by.0), ..plain("cost_lower") },
        Change::Level(_, level) => SingleChange { skill: Some(changed.skill.clone()), level: Some(level.0), ..plain("level") },
        Change::MoreFree(units) => SingleChange { units: Some(units), ..plain("more_free") },
        Change::Open => plain("open"),
        Change::Allowed => plain("allowed"),
        Change::WaitedLonger(by) => SingleChange { by_ms: Some(by.0), ..plain("waited_longer") },
        _ => plain("other"),
    }
}

fn overtaking(overtaken: &Overtaken) -> Overtaking {
    Overtaking {
        at_ms: overtaken.at.0,
        agent: id(overtaken.seat),
        name: overtaken.name.clone(),
        contact: overtaken.by.0.to_string(),
        theirs: terms(&overtaken.theirs),
        ours: terms(&overtaken.ours),
    }
}
