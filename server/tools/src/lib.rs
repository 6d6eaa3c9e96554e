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

pub use argument::{ToolArgument, ToolArgumentType};
pub use calls::{Call, Started, ToolError};
pub use row::ToolCallState;
pub use settings::ToolSettings;
pub use text::{Language, ToolText};
pub use tool::Tool;
pub use tools::{FileTools, Tools};
pub use trial::test as test_tool;

use tools::{count, digest};
