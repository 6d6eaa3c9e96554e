//! Shared with Tidegate's other crates, and not part of the interface.

pub use crate::centre::*;
pub use crate::context::{Caller, Context, language_of};
pub use crate::day::{WorkingPeriods, working_periods};
pub use crate::error::{Error, ErrorKind, Language, Result, Text};
pub use crate::forecast::shared as forecast;
pub use crate::jobs::Jobs;
pub use crate::local_store::LocalStore;
pub use crate::operation::{Access, File, Operation, Request, Response, Shape, read_json};
pub use crate::store::{Action, Change, Record, Records, Store};
pub use crate::table::{find, operations};
pub use crate::time::Day;
