//! The payload of `Admin::Policy`: a format byte, then [tagged sections](crate::sections). A new setting takes the next tag.
//!
//! Settings of queues outside the section `BASE` are stored by the queue's name, and only for queues that have them.

use super::{PAYLOAD_BYTES_MAX, layout};
use crate::fields::Malformed;
use crate::policy::{DEFAULT_EXCLUDE_FOR, WholePolicy};
use crate::sections::{Reader, Writer};
use crate::tenant::upgrade;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Serialize;
use tidegate_model::policy::{AsyncQueue, Queue, Selection};
use tidegate_model::{Millis, since};

/// Formats 1 to 6 are in [`upgrade`].
const FORMAT: u8 = 7;

const BASE: u8 = 1;
const RANDOM: u8 = 2;
const QUEUE_ROUTING: u8 = 3;
const EXCLUDE_FOR: u8 = 4;
const DEADLINES_IN_OPENING_HOURS: u8 = 5;
const PEAK_PLANS: u8 = 6;
const ASYNC_QUEUES: u8 = 7;
const OUTBOUND_RESERVES: u8 = 8;
const WORKFLOWS: u8 = 9;
const AGENT_LEVELS: u8 = 10;

pub(crate) fn encode(policy: &WholePolicy, version: u32) -> Vec<u8> {
    if version < since::SECTIONS {
        return upgrade::payload::encode_policy(policy);
    }
    let mut bytes = alloc::vec![FORMAT];
    let mut sections = Writer(&mut bytes);
    sections.value(BASE, &layout::Policy::from(policy));
    sections.value_if(policy.selection == Selection::Random, RANDOM, &true);
    write_by_queue(&mut sections, QUEUE_ROUTING, policy, layout::QueueRouting::of);
    sections.value_if(policy.exclude_for != DEFAULT_EXCLUDE_FOR, EXCLUDE_FOR, &policy.exclude_for);
    sections.value_if(policy.deadlines_in_opening_hours, DEADLINES_IN_OPENING_HOURS, &true);
    sections.value_if(!policy.peak_plans.is_empty(), PEAK_PLANS, &policy.peak_plans);
    write_by_queue(&mut sections, ASYNC_QUEUES, policy, |queue| queue.asynchronous.map(|settings| settings.assignee_wait));
    write_by_queue(&mut sections, OUTBOUND_RESERVES, policy, |queue| Some(queue.outbound_reserve).filter(|agents| *agents > 0));
    write_by_queue(&mut sections, WORKFLOWS, policy, |queue| layout::Workflow::of(&queue.asynchronous?));
    sections.value_if(!policy.agent_levels.is_empty(), AGENT_LEVELS, &policy.agent_levels);
    sections.end();
    bytes
}

pub(crate) fn decode(bytes: &[u8]) -> Option<WholePolicy> {
    match bytes.strip_prefix(&[FORMAT]) {
        Some(sections) if bytes.len() <= PAYLOAD_BYTES_MAX => read_sections(sections).ok(),
        _ => upgrade::payload::read_policy(bytes),
    }
}

/// The policy in a payload, if a tenant that decides by this version accepts its format and its settings.
pub(crate) fn decode_at(bytes: &[u8], version: u32) -> Option<WholePolicy> {
    let knows_format = version >= since::SECTIONS || bytes.first() != Some(&FORMAT);
    decode(bytes).filter(|policy| knows_format && policy.required_version() <= version)
}

/// A payload of any size in this format, as a snapshot holds it.
pub(crate) fn decode_stored(bytes: &[u8]) -> Option<WholePolicy> {
    read_sections(bytes.strip_prefix(&[FORMAT])?).ok()
}

fn write_by_queue<T: Serialize>(sections: &mut Writer<'_>, tag: u8, policy: &WholePolicy, setting: fn(&Queue) -> Option<T>) {
    let by_name: BTreeMap<&str, T> =
        policy.queues.iter().filter_map(|queue| Some((queue.name.as_str(), setting(queue)?))).collect();
    sections.value_if(!by_name.is_empty(), tag, &by_name);
}

fn read_sections(bytes: &[u8]) -> Result<WholePolicy, Malformed> {
    let mut sections = Reader(bytes);
    let mut policy = WholePolicy::from(sections.value::<layout::Policy>(BASE)?.ok_or(Malformed)?);
    if sections.value_or_default(RANDOM)? {
        policy.selection = Selection::Random;
    }
    let mut routing: BTreeMap<String, layout::QueueRouting> = sections.value_or_default(QUEUE_ROUTING)?;
    policy.exclude_for = sections.value(EXCLUDE_FOR)?.unwrap_or(DEFAULT_EXCLUDE_FOR);
    policy.deadlines_in_opening_hours = sections.value_or_default(DEADLINES_IN_OPENING_HOURS)?;
    policy.peak_plans = sections.value_or_default(PEAK_PLANS)?;
    let assignee_waits: BTreeMap<String, Option<Millis>> = sections.value_or_default(ASYNC_QUEUES)?;
    let reserves: BTreeMap<String, u16> = sections.value_or_default(OUTBOUND_RESERVES)?;
    let workflows: BTreeMap<String, layout::Workflow> = sections.value_or_default(WORKFLOWS)?;
    policy.agent_levels = sections.value_or_default(AGENT_LEVELS)?;
    sections.end()?;
    if workflows.keys().any(|name| !assignee_waits.contains_key(name)) {
        return Err(Malformed);
    }
    for queue in &mut policy.queues {
        if let Some(routing) = routing.remove(&queue.name) {
            routing.apply(queue);
        }
        let workflow = workflows.get(&queue.name).copied().map(AsyncQueue::from).unwrap_or_default();
        queue.asynchronous = assignee_waits.get(&queue.name).map(|&assignee_wait| AsyncQueue { assignee_wait, ..workflow });
        queue.outbound_reserve = reserves.get(&queue.name).copied().unwrap_or(0);
    }
    Ok(policy)
}
