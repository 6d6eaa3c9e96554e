//! Payloads that only the core reads: agent and account profiles and policies inside administrative entries.
//!
//! Encoded by postcard behind one version byte. They are rare and small, so a library's encoding is right for them; hot
//! entries have the flat codec of `tidegate_model::codec`.

pub(crate) mod v1;
pub(crate) mod v2;

use crate::policy::{Options, PeakPlan, peak};
use alloc::vec::Vec;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tidegate_model::policy::{AccountProfile, AgentProfile, Policy};

/// Version of the agents' encoding.
const AGENT: u8 = 1;
/// Version of the accounts' encoding; those of versions 1 and 2 are read, too.
const ACCOUNT: u8 = 3;
/// Version of the policies' encoding; those of versions 1 and 2 are read, too.
const POLICY: u8 = 3;
/// Version 3 followed by options. Written only when they differ from the defaults.
const POLICY_WITH_OPTIONS: u8 = 4;
/// The same form, for a policy with deadlines in opening hours.
const POLICY_IN_OPENING_HOURS: u8 = 5;
/// Version 4, then whether deadlines run in opening hours, then the peak plans. Written only when there are any.
const POLICY_WITH_PEAK_PLANS: u8 = 6;
/// Longest payload, in bytes.
pub const PAYLOAD_BYTES_MAX: usize = 256 * 1024;

fn encode<T: Serialize>(version: u8, value: &T) -> Vec<u8> {
    // Serialising plain data into a growing vector has no failure but exhausted memory.
    postcard::to_extend(value, alloc::vec![version]).unwrap_or_default()
}

fn decode<T: DeserializeOwned>(version: u8, bytes: &[u8]) -> Option<T> {
    if bytes.len() > PAYLOAD_BYTES_MAX || *bytes.first()? != version {
        return None;
    }
    let (value, rest) = postcard::take_from_bytes(&bytes[1..]).ok()?;
    rest.is_empty().then_some(value)
}

/// Payload of `Admin::Agent`.
pub fn agent(profile: &AgentProfile) -> Vec<u8> {
    encode(AGENT, profile)
}

/// Payload of `Admin::Account`.
pub fn account(profile: &AccountProfile) -> Vec<u8> {
    encode(ACCOUNT, profile)
}

/// Payload of `Admin::Policy`.
pub fn policy(policy: &Policy) -> Vec<u8> {
    encode(POLICY, policy)
}

pub(crate) fn policy_with_options(policy: &Policy, options: Options) -> Vec<u8> {
    let version = if options.deadlines_in_opening_hours { POLICY_IN_OPENING_HOURS } else { POLICY_WITH_OPTIONS };
    if options == Options::default() { encode(POLICY, policy) } else { encode(version, &(policy, options)) }
}

pub(crate) fn policy_with_peak_plans(policy: &Policy, options: Options, plans: &[PeakPlan]) -> Vec<u8> {
    if plans.is_empty() {
        return policy_with_options(policy, options);
    }
    encode(POLICY_WITH_PEAK_PLANS, &(policy, options, options.deadlines_in_opening_hours, plans))
}

/// Reads `Admin::Agent`; `None` for anything that is not one.
pub fn read_agent(bytes: &[u8]) -> Option<AgentProfile> {
    decode(AGENT, bytes)
}

/// Reads `Admin::Account`.
pub fn read_account(bytes: &[u8]) -> Option<AccountProfile> {
    match bytes.first()? {
        1 => decode::<v1::Account>(1, bytes).map(AccountProfile::from),
        2 => decode::<v2::Account>(2, bytes).map(AccountProfile::from),
        _ => decode(ACCOUNT, bytes),
    }
}

/// Reads `Admin::Policy`.
pub fn read_policy(bytes: &[u8]) -> Option<Policy> {
    read_policy_with_options(bytes).map(|(policy, _)| policy)
}

/// Reads `Admin::Policy` with its options.
pub fn read_policy_with_options(bytes: &[u8]) -> Option<(Policy, Options)> {
    let policy = match *bytes.first()? {
        1 => decode::<v1::Policy>(1, bytes).map(Policy::from),
        2 => decode::<v2::Policy>(2, bytes).map(Policy::from),
        POLICY_WITH_OPTIONS => {
            // Defaults in this form would be accepted here and refused by a replica that runs the release before.
            let is_canonical = |(_, options): &(Policy, Options)| options.is_valid() && *options != Options::default();
            return decode(POLICY_WITH_OPTIONS, bytes).filter(is_canonical);
        }
        POLICY_IN_OPENING_HOURS => {
            let (policy, options): (Policy, Options) = decode(POLICY_IN_OPENING_HOURS, bytes)?;
            return options.is_valid().then_some((policy, Options { deadlines_in_opening_hours: true, ..options }));
        }
        POLICY_WITH_PEAK_PLANS => return read_policy_with_peak_plans(bytes).map(|(policy, options, _)| (policy, options)),
        _ => decode(POLICY, bytes),
    };
    Some((policy?, Options::default()))
}

/// Reads `Admin::Policy` with its options and peak plans.
pub fn read_policy_with_peak_plans(bytes: &[u8]) -> Option<(Policy, Options, Vec<PeakPlan>)> {
    if bytes.first() != Some(&POLICY_WITH_PEAK_PLANS) {
        return read_policy_with_options(bytes).map(|(policy, options)| (policy, options, Vec::new()));
    }
    let (policy, options, deadlines_in_opening_hours, plans): (Policy, Options, bool, Vec<PeakPlan>) =
        decode(POLICY_WITH_PEAK_PLANS, bytes)?;
    let is_valid = options.is_valid() && !plans.is_empty() && peak::check(&plans, &policy).is_ok();
    is_valid.then_some((policy, Options { deadlines_in_opening_hours, ..options }, plans))
}
