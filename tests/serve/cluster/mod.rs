//! Three real processes that carry the same conversations: people at any of them, leaders that are killed, stopped, drained, emptied.

mod access;
mod ai;
mod cells;
mod crowd;
mod disks;
mod erased;
mod failover;
mod files;
mod gateways;
mod look_ahead;
mod mail;
mod members;
mod moves;
mod nodes;
mod replayed;
mod restored;
mod resume;
mod rig;
mod rolling;
mod stale;
pub mod stand;
mod tokens;
mod traces;
mod users;
mod voice;
mod webhooks;
mod wechat;
