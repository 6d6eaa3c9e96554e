//! A tenant's tools: calls to its own systems that look something up for a verified customer, or change something.
//!
//! ```text
//! read:   calls ─ back_end ─ a step in the transcript
//! write:  calls ─ quote ─ ledger, on the leader ─ driver: proposed ─ confirmed or approved ─ sent ─ done, failed or in doubt
//! ```
//!
//! A model or an agent only names a tool and its arguments. The code here adds the customer, takes the
//! amount from the back end, asks the question and reads the answer.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod argument;
mod back_end;
mod calls;
mod consent;
mod driver;
mod evidence;
mod ledger;
mod mcp;
mod question;
mod routes;
mod row;
mod settings;
mod step;
mod text;
mod tool;
mod tools;
mod transcript;
mod trial;

use internal::{Call, Language, Started, ToolArgument, ToolCallState, ToolError, ToolText, Tools};
use tools::{count, digest};

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::argument::{ToolArgument, ToolArgumentType};
    pub use crate::calls::{Call, Started, ToolError};
    pub use crate::row::ToolCallState;
    pub use crate::settings::ToolSettings;
    pub use crate::text::{Language, ToolText};
    pub use crate::tool::Tool;
    pub use crate::tools::{FileTools, Tools};
    pub use crate::trial::test as test_tool;
}
