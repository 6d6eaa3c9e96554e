//! Items that Tidegate's crates share only with each other.

mod call_record;
pub mod campaign;
mod desk_state;
pub mod pool;
mod shard;
pub mod since;
pub mod size;

pub use call_record::{CallDirection, CallRecord};
pub use desk_state::Told;
pub use shard::ShardId;

/// Why a contact is cancelled when its channel account is closed.
pub const ACCOUNT_CLOSED: crate::ReasonName = crate::ReasonName::of(crate::record::ACCOUNT_CLOSED);
/// Why a contact is cancelled when its caller is sent to an outside number.
pub const FORWARDED: crate::ReasonName = crate::ReasonName::of(crate::record::FORWARDED);

/// Pairs of a traditional Chinese character and its simplified form. Both are in the block from U+4E00 to U+9FFF.
pub fn chinese_variants() -> impl Iterator<Item = (char, char)> {
    let lines = include_str!("variants.txt").lines().filter(|line| !line.starts_with('#'));
    lines.flat_map(str::split_whitespace).filter_map(|pair| pair.chars().next().zip(pair.chars().nth(1)))
}
