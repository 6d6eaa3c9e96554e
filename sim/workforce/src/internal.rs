//! Shared with Tidegate's other crates, and not part of the interface.

pub use crate::centre::*;
pub use crate::context::{Caller, Context};
pub use crate::day::{WorkingPeriods, working_periods};
pub use crate::erasure::erase_person;
pub use crate::forecast::shared as forecast;
pub use crate::jobs::Jobs;
pub use crate::operation::{Access, Operation, Request};
pub use crate::schedule::scheduled_pauses;
pub use crate::table::{find, operations};
pub use crate::time::Day;
pub use tidegate_handler::internal::{Error, ErrorKind, Language, LocalStore, Records, Response, Result, Text, language_of};
