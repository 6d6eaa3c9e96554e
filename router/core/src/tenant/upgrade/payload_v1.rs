//! Policies and accounts as version 1 of the payloads wrote them: still read, from old logs and old snapshots, and decided as they were.
//!
//! The fields are those of that version in its order; nothing is ever added here.

use crate::payload::layout::{self, Selection, SkipIf};
use alloc::string::String;
use alloc::vec::Vec;
use serde::Deserialize;
use tidegate_model::Millis;
use tidegate_model::policy::{self, AccountProfile, Alternative, Closed, Delivery, ONE_Q16, Order, Refusal, Requirement};

#[derive(Deserialize)]
struct Step {
    name: String,
    requires: Vec<Requirement>,
    lasts: Option<Millis>,
    skip_if: SkipIf,
}

#[derive(Deserialize)]
struct Class {
    name: String,
    head_start: Millis,
    slope_q16: i64,
}

#[derive(Deserialize)]
struct Queue {
    name: String,
    weight_ms: i64,
    steps: Vec<Step>,
    offer_timeout: Millis,
    wrap_up: Millis,
    overdue_after: Option<Millis>,
    gives_up_after: Option<Millis>,
    length_max: u32,
}

/// A policy of version 1.
#[derive(Deserialize)]
pub(super) struct Policy {
    name: String,
    selection: Selection,
    idle_slope_q16: i64,
    level_weight_ms: i64,
    affinity_ms: i64,
    preferred_for: Millis,
    last_seat_within: Millis,
    idle_close_after: Millis,
    default_queue: String,
    default_class: String,
    skills: Vec<String>,
    classes: Vec<Class>,
    queues: Vec<Queue>,
    refusals: Vec<Refusal>,
}

impl From<Policy> for layout::Policy {
    fn from(old: Policy) -> Self {
        let step = |s: Step| layout::Step {
            name: s.name,
            any_of: alloc::vec![Alternative { requires: s.requires, without: Vec::new() }],
            weight_ms: 0,
            urgency_q16: ONE_Q16,
            prefers: Vec::new(),
            spares: 0,
            lender: None,
            lasts: s.lasts,
            skip_if: s.skip_if,
        };
        let queue = |q: Queue| layout::Queue {
            name: q.name,
            weight_ms: q.weight_ms,
            steps: q.steps.into_iter().map(step).collect(),
            offer_timeout: q.offer_timeout,
            wrap_up: q.wrap_up,
            overdue_after: q.overdue_after,
            gives_up_after: q.gives_up_after,
            length_max: q.length_max,
            promise: None,
            share_percent: 0,
            hours: None,
            closed: Closed::default(),
            overflow: None,
            replaces: Vec::new(),
            takes: None,
            exclusive: false,
            interrupted_by: Vec::new(),
            per_agent_max: None,
            quiet_after: None,
            quiet_keeps_percent: 0,
            callback_attempts: 3,
            callback_again_after: Millis(1_800_000),
        };
        let class = |c: Class| policy::Class {
            name: c.name,
            head_start: c.head_start,
            slope_q16: c.slope_q16,
            people_only: false,
            direct: false,
            offer_timeout: None,
            idle_close_after: None,
        };
        Self {
            name: old.name,
            selection: old.selection,
            idle_slope_q16: old.idle_slope_q16,
            level_weight_ms: old.level_weight_ms,
            affinity_ms: old.affinity_ms,
            preferred_for: old.preferred_for,
            last_seat_within: old.last_seat_within,
            idle_close_after: old.idle_close_after,
            default_queue: old.default_queue,
            default_class: old.default_class,
            skills: old.skills,
            classes: old.classes.into_iter().map(class).collect(),
            queues: old.queues.into_iter().map(queue).collect(),
            refusals: old.refusals,
            share_weight_ms: 0,
            order: Order::default(),
            hours: Vec::new(),
            tags: Vec::new(),
            surveys: Vec::new(),
            orders: Vec::new(),
        }
    }
}

/// An account of version 1: from before it was said how long customers can be answered.
#[derive(Deserialize)]
pub(super) struct Account {
    name: String,
    delivery: Delivery,
    weight: u16,
    queue: String,
}

impl From<Account> for AccountProfile {
    fn from(Account { name, delivery, weight, queue }: Account) -> Self {
        Self { name, delivery, weight, queue, answerable_for: None, answers: None }
    }
}
