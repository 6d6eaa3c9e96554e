//! Shared with other Tidegate crates only; not covered by the compatibility promise.

pub use crate::index::first_sender;
pub use crate::responses::{
    Durations, Grouping, OpeningHours, Resolution, ResponseMetrics, Story, Tags, contact_stories, open_stories, response_report,
};
pub use crate::rows::ALL_OUTCOMES;
pub use crate::senders::{chat_sender, conversations_with_mail_from};
pub use crate::stays::{StayMetrics, stay_report};
pub use crate::timeline::Timeline;
pub use crate::words::PartQuery;
