//! Shared with other Tidegate crates only; not covered by the compatibility promise.

pub use crate::blocks::sum_contacts;
pub use crate::calls::{CallKey, CallSearch, PastCall, list_calls};
pub use crate::heartbeat::has_live_writer;
pub use crate::index::{first_address, first_sender, index_backlog, index_for_search, tenants_to_index};
pub use crate::migrate::{Migration, MigrationError, migrate};
pub use crate::password::{follow_password_file, is_same_database, password_in};
pub use crate::planning::{
    AgentPeriod, Demand, FinishedStay, agent_periods, complete_since, demand, finished_stays, in_use_since, recent_stays,
};
pub use crate::pressure::{catch_up_if_near, is_under_pressure};
pub use crate::report::{connect_rate, set_mail_targets, set_opening_hours};
pub use crate::responses::{
    Durations, Grouping, OpeningHours, Resolution, ResponseMetrics, Story, Tags, contact_stories, open_stories, response_report,
};
pub use crate::retention::{set_retention, take_retention_changes};
pub use crate::rewind::{note_restore, note_start, rewind, rewind_for_import};
pub use crate::rows::ALL_OUTCOMES;
pub use crate::search::{Counted, narrow_search};
pub use crate::senders::{chat_sender, conversations_with_mail_from};
pub use crate::shards::is_foreign;
pub use crate::shards::{HoldsTenant, contacts_begun_since, database_id, has_stored, join_shard, others_whole_since};
pub use crate::stays::{Levels, StayMetrics, levels_at, stay_report};
pub use crate::tenant::{conversations_after, remove_tenants};
pub use crate::timeline::Timeline;
pub use crate::traffic::{ReadyMinutes, SlotTraffic, StaySample, TrafficScope, ready_minutes, slot_traffic, traffic_scope};
pub use crate::trial::{Inspection, Tables, inspect};
pub use crate::words::PartQuery;
