//! What a trace's routes ask of each node, and how the nodes' replies become one [`SipTrace`].

use serde::{Deserialize, Serialize};
use tidegate_model::TenantId;
use utoipa::ToSchema;

/// What to trace, and for how long. Times are milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct TraceSettings {
    /// When it was asked for.
    pub began_ms: u64,
    /// When it takes no more messages.
    pub ends_ms: u64,
    /// When it is discarded.
    pub expires_ms: u64,
    /// The line's name.
    pub line: String,
    /// Only this trunk.
    pub trunk: Option<String>,
    /// Only calls from or to this number.
    pub number: Option<String>,
}

/// A request to one node.
#[derive(Debug, Serialize, Deserialize)]
pub enum TraceCommand {
    /// Replaces the tenant's trace.
    Start(TraceSettings),
    /// Changes nothing.
    Read,
    /// Removes it.
    Discard,
}

impl TraceCommand {
    /// The request as the channel of a node takes it. The answer is a [`TraceReply`] in JSON.
    pub fn request(&self, tenant: TenantId) -> Vec<u8> {
        [vec![b'T'], serde_json::to_vec(&(tenant, self)).unwrap_or_default()].concat()
    }
}

/// A line that can be traced.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct TracedLine {
    /// Its name.
    pub name: String,
    /// The names of its trunks.
    pub trunks: Vec<String>,
}

/// A SIP message without credentials, SRTP keys and keyed digits.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct TracedMessage {
    /// Milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The node; 0 outside a cluster.
    pub node: u64,
    /// Whether the node sent it.
    pub sent: bool,
    /// The other side's address and port.
    pub peer: String,
    /// `udp`, `tcp` or `tls`.
    pub transport: String,
    /// Its Call-ID.
    pub call_id: String,
    /// Its first 8 KiB.
    pub text: String,
}

/// One node's part of a trace.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct TraceReply {
    pub(super) lines: Vec<TracedLine>,
    pub(super) settings: Option<TraceSettings>,
    pub(super) messages: Vec<TracedMessage>,
    pub(super) dropped: u64,
}

/// A tenant's SIP trace.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct SipTrace {
    /// The tenant's lines.
    pub lines: Vec<TracedLine>,
    /// Null if there is no trace.
    pub settings: Option<TraceSettings>,
    /// The oldest first.
    pub messages: Vec<TracedMessage>,
    /// Older messages that made room for these.
    pub dropped: u64,
    /// Running nodes that did not answer, or lack the trace because they started after it.
    pub missing_nodes: Vec<u64>,
}

impl SipTrace {
    /// Joins the replies of these nodes. One that missed a start may have an older trace, which is left out.
    pub fn join(replies: Vec<(u64, Option<TraceReply>)>) -> Self {
        let settings = replies.iter().filter_map(|(_, reply)| reply.as_ref()?.settings.clone()).max();
        let mut trace = Self { settings, ..Self::default() };
        for (node, reply) in replies {
            let Some(reply) = reply.filter(|reply| reply.settings == trace.settings) else {
                trace.missing_nodes.extend(trace.settings.is_some().then_some(node));
                continue;
            };
            if trace.lines.is_empty() {
                trace.lines = reply.lines;
            }
            trace.dropped += reply.dropped;
            trace.messages.extend(reply.messages.into_iter().map(|message| TracedMessage { node, ..message }));
        }
        trace.messages.sort_by_key(|message| message.at_ms);
        trace
    }
}
