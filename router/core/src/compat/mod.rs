//! Released types, functions and encodings, as adapters of the types that the rest of the crate uses.
//!
//! Nothing else knows how a released type hides a setting that it has no field for.

mod ledger;
mod payload;
mod policy;

pub use ledger::{EXITS, NewerExits, exit_place, exit_slugs, exit_totals};
pub(crate) use payload::read_old_policy;
pub use payload::{
    encode, encode_with_options, encode_with_peak_plans, read_policy, read_policy_with_options, read_policy_with_peak_plans,
};
pub(crate) use policy::ReleasedPolicy;
pub use policy::{check, parse, parse_whole, parse_with_options, parse_with_peak_plans};
