//! The payload of `Admin::Policy`: a format byte, then [tagged sections](crate::sections). A new setting takes the next tag.

use super::PAYLOAD_BYTES_MAX;
use crate::compat;
use crate::fields::Malformed;
use crate::policy::{Options, WholePolicy, Workflow};
use crate::sections::{Reader, Writer};
use alloc::string::String;
use alloc::vec::Vec;
use tidegate_model::internal::since;

/// Formats 1 to 6 are in [`compat`].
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

pub(crate) fn whole_policy(policy: &WholePolicy, version: u32) -> Vec<u8> {
    if version < since::SECTIONS {
        return compat::encode_with_peak_plans(&policy.to_released(), policy.options, &policy.peak_plans);
    }
    // No `..`, so that a new field does not compile until it is written.
    let WholePolicy {
        base,
        is_random,
        routing,
        options: Options { exclude_for, deadlines_in_opening_hours },
        peak_plans,
        async_queues,
        outbound_reserves,
        agent_levels,
    } = policy;
    let mut bytes = alloc::vec![FORMAT];
    let mut sections = Writer(&mut bytes);
    sections.value(BASE, base);
    sections.value_if(*is_random, RANDOM, is_random);
    sections.value_if(!routing.is_empty(), QUEUE_ROUTING, routing);
    sections.value_if(*exclude_for != Options::default().exclude_for, EXCLUDE_FOR, exclude_for);
    sections.value_if(*deadlines_in_opening_hours, DEADLINES_IN_OPENING_HOURS, deadlines_in_opening_hours);
    sections.value_if(!peak_plans.is_empty(), PEAK_PLANS, peak_plans);
    sections.value_if(!async_queues.is_empty(), ASYNC_QUEUES, async_queues);
    sections.value_if(!outbound_reserves.is_empty(), OUTBOUND_RESERVES, outbound_reserves);
    let workflows = async_queues.iter().map(|(name, queue)| (name, queue.workflow));
    let workflows: Vec<_> = workflows.filter(|(_, workflow)| *workflow != Workflow::default()).collect();
    sections.value_if(!workflows.is_empty(), WORKFLOWS, &workflows);
    sections.value_if(!agent_levels.is_empty(), AGENT_LEVELS, agent_levels);
    sections.end();
    bytes
}

pub(crate) fn read_whole_policy(bytes: &[u8]) -> Option<WholePolicy> {
    match bytes.strip_prefix(&[FORMAT]) {
        Some(sections) if bytes.len() <= PAYLOAD_BYTES_MAX => read_sections(sections).ok(),
        _ => compat::read_old_policy(bytes),
    }
}

/// The policy in a payload, if a tenant that decides by this version accepts its format and its settings.
pub(crate) fn read_policy_at(bytes: &[u8], version: u32) -> Option<WholePolicy> {
    let knows_format = version >= since::SECTIONS || bytes.first() != Some(&FORMAT);
    read_whole_policy(bytes).filter(|policy| knows_format && policy.required_version() <= version)
}

/// A payload of any size in this format, as a snapshot holds it.
pub(crate) fn read_stored_policy(bytes: &[u8]) -> Option<WholePolicy> {
    read_sections(bytes.strip_prefix(&[FORMAT])?).ok()
}

fn read_sections(bytes: &[u8]) -> Result<WholePolicy, Malformed> {
    let mut sections = Reader(bytes);
    let mut policy = WholePolicy {
        base: sections.value(BASE)?.ok_or(Malformed)?,
        is_random: sections.value_or_default(RANDOM)?,
        routing: sections.value_or_default(QUEUE_ROUTING)?,
        options: Options {
            exclude_for: sections.value(EXCLUDE_FOR)?.unwrap_or(Options::default().exclude_for),
            deadlines_in_opening_hours: sections.value_or_default(DEADLINES_IN_OPENING_HOURS)?,
        },
        peak_plans: sections.value_or_default(PEAK_PLANS)?,
        async_queues: sections.value_or_default(ASYNC_QUEUES)?,
        outbound_reserves: sections.value_or_default(OUTBOUND_RESERVES)?,
        agent_levels: Default::default(),
    };
    let workflows: Vec<(String, Workflow)> = sections.value_or_default(WORKFLOWS)?;
    for (name, workflow) in workflows {
        policy.async_queues.get_mut(&name).ok_or(Malformed)?.workflow = workflow;
    }
    policy.agent_levels = sections.value_or_default(AGENT_LEVELS)?;
    sections.end().map(|()| policy)
}
