//! The record of one finished call, which is logged as JSON in an [`Annotation::CallRecord`](crate::annotation::Annotation).

use alloc::string::String;
use serde::{Deserialize, Serialize};

/// Who set a call up.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallDirection {
    /// The customer, over a trunk.
    #[default]
    Inbound,
    /// The node, to the customer: an agent's call or a callback.
    Outbound,
    /// The customer, from a web page.
    Web,
    /// The node, to an outside number: a transfer, a consultation or an overflow.
    Transfer,
}

impl CallDirection {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Inbound, Self::Outbound, Self::Web, Self::Transfer];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Inbound => "inbound",
            Self::Outbound => "outbound",
            Self::Web => "web",
            Self::Transfer => "transfer",
        }
    }
}

/// One call with a customer or an outside number. `None` means withheld, not applicable or not measured.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CallRecord {
    /// Who set it up.
    pub direction: CallDirection,
    /// The line's account.
    pub account: u32,
    /// The calling number.
    pub from: Option<String>,
    /// The called number.
    pub to: Option<String>,
    /// The name of the trunk that carried it, or of the last one tried.
    pub trunk: Option<String>,
    /// The SIP Call-ID.
    pub call_id: Option<String>,
    /// Why it ended, as a short name for programs.
    pub cause: String,
    /// The final response to its first INVITE.
    pub sip_status: Option<u16>,
    /// From its start until this record.
    pub duration_ms: u64,
    /// From its start until it was answered or given up.
    pub ring_ms: Option<u64>,
    /// Connected to an agent or an outside party, without holds.
    pub talk_ms: Option<u64>,
    /// On hold.
    pub hold_ms: Option<u64>,
    /// The codec's name in SDP.
    pub codec: Option<String>,
    /// Audio packets that arrived.
    pub packets_received: Option<u64>,
    /// Audio packets that did not arrive.
    pub packets_lost: Option<u64>,
    /// The interarrival jitter of RFC 3550.
    pub jitter_us: Option<u64>,
}
