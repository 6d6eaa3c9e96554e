//! What `tidegate-server` needs beyond the channel. It may change in any release.

pub use crate::config::check_listener;
pub use crate::probe::test_trunks;
pub use crate::refusals::stray_refusals;
pub use crate::speech::speech_to_text;
pub use crate::trace::{SipTrace, TraceCommand, TraceReply, TraceSettings, TracedLine, TracedMessage};

/// The listener that a line opens or shares.
pub fn listener_of(line: &crate::Config) -> &crate::settings::Listener {
    &line.settings.sip
}

/// Whether a line records calls or takes voicemail.
pub fn stores_audio(line: &crate::Config) -> bool {
    line.settings.record || line.settings.voicemail.is_some()
}
