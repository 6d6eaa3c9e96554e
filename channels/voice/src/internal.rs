//! What `tidegate-server` needs beyond the channel. It may change in any release.

pub use crate::config::check_listener;
pub use crate::refusals::stray_refusals;
pub use crate::trace::{SipTrace, TraceCommand, TraceReply, TraceSettings, TracedLine, TracedMessage};
