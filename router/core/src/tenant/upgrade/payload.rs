//! Formats 1 to 6 of the payload of `Admin::Policy`, and formats 1 and 2 of `Admin::Account`.
//!
//! Formats 3 to 6 are also written. A new tenant decides by version 1 until it is raised, and below version 9 it refuses the current
//! format. They have no place for asynchronous queues, outbound reserves or agents' levels, which such a tenant does not know.

use super::{payload_v1 as v1, payload_v2 as v2};
use crate::payload::{appended, decode, encode, layout};
use crate::policy::check::SPAN_MAX;
use crate::policy::{DEFAULT_EXCLUDE_FOR, DEFAULT_LEVEL_WEIGHT, WholePolicy, peak};
use alloc::string::String;
use alloc::vec::Vec;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AccountProfile, Selection};

const POLICY: u8 = 3;
/// Format 3 followed by `exclude_for`, which differs from the default.
const WITH_EXCLUDE_FOR: u8 = 4;
/// The same form with any `exclude_for`, for a policy with deadlines in opening hours.
const IN_OPENING_HOURS: u8 = 5;
/// Format 4, then whether deadlines run in opening hours, then at least one peak plan.
const WITH_PEAK_PLANS: u8 = 6;

/// These formats store a random selection as the longest idle seat with this level weight.
const RANDOM_MARK: i64 = i64::MIN;
/// They store a queue's [`layout::QueueRouting`] as an entry of its `replaces` that begins so: postcard, one character per byte,
/// padded with zeros. The entry is longer than any name, so a version that does not know it refuses the policy.
const ROUTING_MARK: &str = "\0routing1:";

pub(crate) fn read_account(bytes: &[u8]) -> Option<AccountProfile> {
    match bytes.first()? {
        1 => decode::<v1::Account>(1, bytes).map(AccountProfile::from),
        _ => decode::<v2::Account>(2, bytes).map(AccountProfile::from),
    }
}

pub(crate) fn read_policy(bytes: &[u8]) -> Option<WholePolicy> {
    let policy = match *bytes.first()? {
        1 => unpack(decode::<v1::Policy>(1, bytes)?.into()),
        2 => unpack(decode::<v2::Policy>(2, bytes)?.into()),
        WITH_EXCLUDE_FOR => {
            let (stored, exclude_for) = decode(WITH_EXCLUDE_FOR, bytes)?;
            // The default in this form would be accepted by a version that knows only format 3.
            (exclude_for != DEFAULT_EXCLUDE_FOR).then(|| WholePolicy { exclude_for, ..unpack(stored) })?
        }
        IN_OPENING_HOURS => {
            let (stored, exclude_for) = decode(IN_OPENING_HOURS, bytes)?;
            WholePolicy { exclude_for, deadlines_in_opening_hours: true, ..unpack(stored) }
        }
        WITH_PEAK_PLANS => {
            let (stored, exclude_for, deadlines_in_opening_hours, peak_plans) = decode(WITH_PEAK_PLANS, bytes)?;
            let policy = WholePolicy { exclude_for, deadlines_in_opening_hours, peak_plans, ..unpack(stored) };
            (!policy.peak_plans.is_empty() && peak::check(&policy).is_ok()).then_some(policy)?
        }
        _ => unpack(decode(POLICY, bytes)?),
    };
    (policy.exclude_for <= SPAN_MAX).then_some(policy)
}

/// The payload in the oldest of formats 3 to 6 that holds the policy.
pub(crate) fn encode_policy(policy: &WholePolicy) -> Vec<u8> {
    let WholePolicy { exclude_for, deadlines_in_opening_hours, peak_plans, .. } = policy;
    let stored = pack(policy);
    if !peak_plans.is_empty() {
        encode(WITH_PEAK_PLANS, &(stored, exclude_for, deadlines_in_opening_hours, peak_plans))
    } else if *deadlines_in_opening_hours {
        encode(IN_OPENING_HOURS, &(stored, exclude_for))
    } else if *exclude_for == DEFAULT_EXCLUDE_FOR {
        encode(POLICY, &stored)
    } else {
        encode(WITH_EXCLUDE_FOR, &(stored, exclude_for))
    }
}

/// The policy in a layout that may carry the marks.
pub(super) fn unpack(stored: layout::Policy) -> WholePolicy {
    let mut policy = WholePolicy::from(stored);
    if policy.selection == Selection::LongestIdle && policy.level_weight_ms == RANDOM_MARK {
        policy.selection = Selection::Random;
        policy.level_weight_ms = DEFAULT_LEVEL_WEIGHT.0 as i64;
    }
    for queue in &mut policy.queues {
        // An unreadable entry stays, and fails the check as a name that is too long.
        if let Some(routing) = read_routing(&queue.replaces) {
            queue.replaces.retain(|name| !is_routing(name));
            routing.apply(queue);
        }
    }
    policy
}

fn pack(policy: &WholePolicy) -> layout::Policy {
    let mut stored = layout::Policy::from(policy);
    if policy.selection == Selection::Random {
        stored.level_weight_ms = RANDOM_MARK;
    }
    for (stored, queue) in stored.queues.iter_mut().zip(&policy.queues) {
        if let Some(routing) = layout::QueueRouting::of(queue) {
            let mut bytes = appended(Vec::from(ROUTING_MARK), &routing);
            bytes.resize(bytes.len().max(NAME_BYTES_MAX + 1), 0);
            stored.replaces.push(bytes.into_iter().map(char::from).collect());
        }
    }
    stored
}

fn is_routing(entry: &str) -> bool {
    entry.len() > NAME_BYTES_MAX && entry.starts_with(ROUTING_MARK)
}

fn read_routing(replaces: &[String]) -> Option<layout::QueueRouting> {
    let entry = replaces.iter().find(|entry| is_routing(entry))?;
    let bytes: Option<Vec<u8>> = entry[ROUTING_MARK.len()..].chars().map(|c| u8::try_from(c).ok()).collect();
    postcard::from_bytes(&bytes?).ok()
}
