//! Data that every room of Tidegate shares: ids, units, inputs, outputs, records, policies and the ports between
//! channels and router.
//!
//! Nothing here decides. There is no clock, no I/O, no randomness and no runtime: the crate is `no_std` + alloc, and the
//! compiler proves it. Entries of the log are encoded by [`codec`] (flat, versioned, keys at fixed offsets); rarely written
//! matter (policies, profiles, limits) travels inside an entry as opaque bytes that `tidegate-core` decodes.
//!
//! Reading order: [`ids`], [`time`], [`name`], [`limits`], [`policy`], [`input`], [`output`], [`record`], [`survey`], [`codec`], [`mod@file`],
//! [`identity`], [`provider`], [`port`], [`wire`], [`problem`], [`mask`]; [`bucket`] and [`allowance`] are small
//! machines that the edges on both sides share.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod allowance;
pub mod annotation;
pub mod behaviour;
pub mod bucket;
pub mod call;
mod call_record;
pub mod campaign;
pub mod chinese;
pub mod codec;
mod desk_state;
mod fact;
pub mod fair;
pub mod file;
pub mod hours;
pub mod identity;
pub mod ids;
pub mod input;
pub mod level;
pub mod limits;
pub mod mail;
pub mod mask;
pub mod name;
pub mod output;
pub mod policy;
pub mod pool;
pub mod port;
pub mod problem;
pub mod provider;
pub mod record;
mod shard;
pub mod since;
pub mod size;
pub mod spreadsheet;
pub mod survey;
pub mod task;
pub mod time;
pub mod unavailable;
mod voice_message;
pub mod wire;

pub use call_record::{CallDirection, CallRecord};
pub use desk_state::Told;
pub use fact::{Fact, FactKind};
pub use ids::{
    AccountId, CellId, ClaimId, CommandId, ContactId, ConversationId, CustomerId, EffectId, EventId, IdentityId, NodeId, OfferId,
    SeatId, Seq, TenantId, Term,
};
pub use name::{ClassName, Level, QueueName, ReasonName, SkillName, TagName};
pub use shard::ShardId;
pub use time::{Millis, Timestamp};
pub use voice_message::{VoiceTranscript, is_voice_message};
