//! Policies as version 2 of the payloads wrote them, before customers were asked how it went, and accounts, before answers were counted. Still
//! read, from old logs and old snapshots.
//!
//! The fields are those of that version in its order; nothing is ever added here. What a row of them holds has not changed since.

use crate::payload::layout::{self, Queue, Selection};
use alloc::string::String;
use alloc::vec::Vec;
use serde::Deserialize;
use tidegate_model::Millis;
use tidegate_model::hours::Hours;
use tidegate_model::policy::{AccountProfile, Class, Delivery, Order, Refusal, TagRule};

/// A policy of version 2.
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
    share_weight_ms: i64,
    order: Order,
    hours: Vec<Hours>,
    tags: Vec<TagRule>,
}

impl From<Policy> for layout::Policy {
    fn from(old: Policy) -> Self {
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
            classes: old.classes,
            queues: old.queues,
            refusals: old.refusals,
            share_weight_ms: old.share_weight_ms,
            order: old.order,
            hours: old.hours,
            tags: old.tags,
            surveys: Vec::new(),
            orders: Vec::new(),
        }
    }
}

/// An account of version 2.
#[derive(Deserialize)]
pub(super) struct Account {
    name: String,
    delivery: Delivery,
    weight: u16,
    queue: String,
    answerable_for: Option<Millis>,
}

impl From<Account> for AccountProfile {
    fn from(old: Account) -> Self {
        let Account { name, delivery, weight, queue, answerable_for } = old;
        Self { name, delivery, weight, queue, answerable_for, answers: None }
    }
}
