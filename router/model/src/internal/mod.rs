//! Items that Tidegate's crates share only with each other.

pub mod behaviour;
mod call_record;
pub mod campaign;
mod desk_state;
mod fact;
pub mod pool;
mod shard;
pub mod since;
pub mod size;
pub mod spreadsheet;
pub mod unavailable;
mod voice_message;

pub use call_record::{CallDirection, CallRecord};
pub use desk_state::Told;
pub use fact::{Fact, FactKind};
pub use shard::ShardId;
pub use voice_message::{VoiceTranscript, is_voice_message};

/// The bytes of [`Inbound::known_n`](crate::input::Inbound::known_n) in an encoded entry, if it is a customer's.
pub fn known_n_of(entry: &mut [u8]) -> Option<&mut [u8; 4]> {
    let is_inbound = crate::codec::precedence(entry) == crate::codec::Precedence::Second;
    entry.get_mut(crate::codec::HEAD_BYTES + 4..).filter(|_| is_inbound)?.first_chunk_mut()
}

/// Why a contact is cancelled when its channel account is closed.
pub const ACCOUNT_CLOSED: crate::ReasonName = crate::ReasonName::of(crate::record::ACCOUNT_CLOSED);
/// Why a contact is cancelled when its caller is sent to an outside number.
pub const FORWARDED: crate::ReasonName = crate::ReasonName::of(crate::record::FORWARDED);

/// Pairs of a traditional Chinese character and its simplified form. Both are in the block from U+4E00 to U+9FFF.
pub fn chinese_variants() -> impl Iterator<Item = (char, char)> {
    let lines = include_str!("variants.txt").lines().filter(|line| !line.starts_with('#'));
    lines.flat_map(str::split_whitespace).filter_map(|pair| pair.chars().next().zip(pair.chars().nth(1)))
}
