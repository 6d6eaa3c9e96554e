//! Formats 1 to 6 of the payload of `Admin::Policy`. Tenants below version 9 still get 3 to 6, which older releases can read.

use crate::payload::{decode, encode as encode_as, v1, v2};
use crate::policy::{Options, PeakPlan, WholePolicy, peak};
use alloc::vec::Vec;
use tidegate_model::policy::Policy;

const POLICY: u8 = 3;
/// Format 3 followed by options. Written only when they differ from the defaults.
const WITH_OPTIONS: u8 = 4;
/// The same form, for a policy with deadlines in opening hours.
const IN_OPENING_HOURS: u8 = 5;
/// Format 4, then whether deadlines run in opening hours, then the peak plans. Written only when there are any.
const WITH_PEAK_PLANS: u8 = 6;

/// Payload of `Admin::Policy.plan`, with default [`Options`]. See [`WholePolicy::encode`].
pub fn encode(policy: &Policy) -> Vec<u8> {
    encode_as(POLICY, policy)
}

/// Payload of `Admin::Policy.plan`. A tenant below version 7 refuses it unless the options are the defaults.
pub fn encode_with_options(policy: &Policy, options: Options) -> Vec<u8> {
    let format = if options.deadlines_in_opening_hours { IN_OPENING_HOURS } else { WITH_OPTIONS };
    if options == Options::default() { encode(policy) } else { encode_as(format, &(policy, options)) }
}

/// Payload of `Admin::Policy.plan`. Without plans it is that of [`encode_with_options`]; with any, a tenant below version 7 refuses it.
pub fn encode_with_peak_plans(policy: &Policy, options: Options, plans: &[PeakPlan]) -> Vec<u8> {
    if plans.is_empty() {
        return encode_with_options(policy, options);
    }
    encode_as(WITH_PEAK_PLANS, &(policy, options, options.deadlines_in_opening_hours, plans))
}

/// Reads `Admin::Policy`, without its options and peak plans. See [`WholePolicy::decode`].
pub fn read_policy(bytes: &[u8]) -> Option<Policy> {
    read_policy_with_peak_plans(bytes).map(|(policy, ..)| policy)
}

/// Reads `Admin::Policy` with its options.
pub fn read_policy_with_options(bytes: &[u8]) -> Option<(Policy, Options)> {
    read_policy_with_peak_plans(bytes).map(|(policy, options, _)| (policy, options))
}

/// Reads `Admin::Policy` with its options and peak plans.
pub fn read_policy_with_peak_plans(bytes: &[u8]) -> Option<(Policy, Options, Vec<PeakPlan>)> {
    read_parts(bytes).or_else(|| WholePolicy::decode(bytes).map(|whole| (whole.to_released(), whole.options, whole.peak_plans)))
}

pub(crate) fn read_old_policy(bytes: &[u8]) -> Option<WholePolicy> {
    read_parts(bytes).map(|(policy, options, peak_plans)| WholePolicy { options, peak_plans, ..policy.into() })
}

fn read_parts(bytes: &[u8]) -> Option<(Policy, Options, Vec<PeakPlan>)> {
    let plain = |policy| (policy, Options::default(), Vec::new());
    match *bytes.first()? {
        1 => decode::<v1::Policy>(1, bytes).map(Policy::from).map(plain),
        2 => decode::<v2::Policy>(2, bytes).map(Policy::from).map(plain),
        WITH_OPTIONS => {
            let (policy, options): (Policy, Options) = decode(WITH_OPTIONS, bytes)?;
            // Defaults in this form would be accepted here and refused by a replica that runs the first release.
            (options.is_valid() && options != Options::default()).then_some((policy, options, Vec::new()))
        }
        IN_OPENING_HOURS => {
            let (policy, options): (Policy, Options) = decode(IN_OPENING_HOURS, bytes)?;
            options.is_valid().then_some((policy, Options { deadlines_in_opening_hours: true, ..options }, Vec::new()))
        }
        WITH_PEAK_PLANS => {
            let (policy, options, deadlines_in_opening_hours, plans): (Policy, Options, bool, Vec<PeakPlan>) =
                decode(WITH_PEAK_PLANS, bytes)?;
            let is_valid = options.is_valid() && !plans.is_empty() && peak::check(&plans, &policy).is_ok();
            is_valid.then_some((policy, Options { deadlines_in_opening_hours, ..options }, plans))
        }
        _ => decode(POLICY, bytes).map(plain),
    }
}
