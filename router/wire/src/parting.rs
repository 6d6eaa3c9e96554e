//! Why connections end or never begin, in words that both sides log.
//!
//! A [`Parting`] has a cause with a number on the wire, a text for people, and who said it. Whatever one node refuses, the other
//! one reads here too: in TLS alerts' texts, or in the reason of a closed connection. `Faults` keeps the newest ones for status
//! pages and says whether a repeated one is worth another line in the log.

use quinn::{ConnectionError, TransportErrorCode, VarInt};
use std::collections::VecDeque;
use std::fmt;
use std::net::SocketAddr;
use tidegate_model::bucket::Bucket;
use tidegate_model::{Millis, NodeId, Timestamp};

/// The cause.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
#[repr(u32)]
pub enum Cause {
    /// The node said goodbye.
    Left = 1,
    /// The node is failing, and had the time to say so.
    Failed = 2,
    /// A newer connection between the two took its place.
    Replaced = 3,
    /// A later process with the same identity has come.
    Superseded = 4,
    /// The two speak no common version.
    Version = 5,
    /// The other node belongs to another cluster.
    Cluster = 6,
    /// Another node than the one that was expected, or a node that gives itself another's number.
    WrongNode = 7,
    /// Key unknown, revoked, or its certificate not good now.
    Distrusted = 8,
    /// Something came that is no frame, or one against the rules.
    BadFrame = 9,
    /// No greeting in time.
    NoGreeting = 10,
    /// Nothing was heard for too long.
    Silent = 11,
    /// Nobody answered at the address.
    NoAnswer = 12,
    /// Anything else that a transport can say.
    Transport = 13,
}

impl Cause {
    const SAID: [Self; 10] = [
        Self::Left,
        Self::Failed,
        Self::Replaced,
        Self::Superseded,
        Self::Version,
        Self::Cluster,
        Self::WrongNode,
        Self::Distrusted,
        Self::BadFrame,
        Self::NoGreeting,
    ];

    /// Its name in metrics.
    #[must_use]
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Left => "left",
            Self::Failed => "failed",
            Self::Replaced => "replaced",
            Self::Superseded => "superseded",
            Self::Version => "version",
            Self::Cluster => "cluster",
            Self::WrongNode => "wrong_node",
            Self::Distrusted => "distrusted",
            Self::BadFrame => "bad_frame",
            Self::NoGreeting => "no_greeting",
            Self::Silent => "silent",
            Self::NoAnswer => "no_answer",
            Self::Transport => "transport",
        }
    }
}

/// Why a connection ended or never began.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Parting {
    /// The cause.
    pub cause: Cause,
    /// What happened, for people.
    pub text: String,
    /// Whether the other node said it.
    pub by_peer: bool,
}

impl Parting {
    pub(crate) fn new(cause: Cause, text: impl Into<String>) -> Self {
        Self { cause, text: text.into(), by_peer: false }
    }

    /// Ends a connection with this as the reason that the peer reads.
    pub(crate) fn close(&self, connection: &quinn::Connection) {
        connection.close(VarInt::from_u32(self.cause as u32), self.text.as_bytes());
    }
}

impl fmt::Display for Parting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.by_peer { write!(f, "the peer says: {}", self.text) } else { f.write_str(&self.text) }
    }
}

impl From<&ConnectionError> for Parting {
    fn from(error: &ConnectionError) -> Self {
        // What rustls puts before an error of ours.
        let plain = |text: &str| text.strip_prefix("other error: ").unwrap_or(text).to_owned();
        let text = |bytes: &[u8]| plain(&String::from_utf8_lossy(bytes));
        match error {
            // What a connection says that is dropped without a word, before and after the end of its handshake.
            ConnectionError::ApplicationClosed(close) if close.error_code.into_inner() == 0 && close.reason.is_empty() => {
                given_up()
            }
            ConnectionError::ConnectionClosed(close) if close.error_code == TransportErrorCode::APPLICATION_ERROR => given_up(),
            ConnectionError::ApplicationClosed(close) => {
                let number = close.error_code.into_inner();
                let cause = Cause::SAID.into_iter().find(|cause| *cause as u64 == number).unwrap_or(Cause::Transport);
                Self { cause, text: text(&close.reason), by_peer: true }
            }
            // A TLS alert: 0x100 and the alert's own number.
            ConnectionError::ConnectionClosed(close) if is_tls(u64::from(close.error_code)) => {
                Self { cause: Cause::Distrusted, text: text(&close.reason), by_peer: true }
            }
            ConnectionError::TransportError(fault) if is_tls(u64::from(fault.code)) => {
                Self::new(Cause::Distrusted, plain(&fault.reason))
            }
            ConnectionError::TimedOut => Self::new(Cause::Silent, "the connection timed out"),
            ConnectionError::LocallyClosed => Self::new(Cause::Left, "this node ended the connection"),
            other => Self::new(Cause::Transport, other.to_string()),
        }
    }
}

/// The other node no longer wanted the connection: another attempt was faster, or it waited too long.
fn given_up() -> Parting {
    Parting { cause: Cause::Left, text: "the attempt was cancelled".into(), by_peer: true }
}

fn is_tls(code: u64) -> bool {
    (0x100..0x200).contains(&code)
}

/// A connection that could not be made or kept, whoever ended it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    /// The other side's address.
    pub address: SocketAddr,
    /// The other node, as far as it is known.
    pub node: Option<NodeId>,
    /// Why.
    pub why: Parting,
    /// How often in a row.
    pub times: u64,
    /// The last time, since this node started.
    pub at: Timestamp,
}

/// The newest faults.
#[derive(Debug)]
pub(crate) struct Faults {
    list: VecDeque<(Fault, Timestamp)>,
    lines: Bucket,
}

/// So many are kept.
pub(crate) const FAULTS_MAX: usize = 64;

/// A repeated fault is logged again after this span.
const SILENCE: Millis = Millis(30_000);

/// Strangers at many addresses write at most so many lines a second, and so many at once.
const LINES: (u32, u32) = (2, 32);

impl Default for Faults {
    fn default() -> Self {
        Self { list: VecDeque::new(), lines: Bucket::new(LINES.0, LINES.1, Timestamp(0)) }
    }
}

impl Faults {
    /// Keeps a fault. Whether it is worth a line in the log: it is new, says something else, or the last line is old.
    pub fn note(&mut self, new: Fault) -> bool {
        let kind = |one: &Fault| (one.address.ip(), one.node, one.why.cause, one.why.by_peer);
        let at = new.at;
        if let Some((old, logged)) = self.list.iter_mut().find(|(old, _)| kind(old) == kind(&new)) {
            let told = old.why.text == new.why.text && at.since(*logged) < SILENCE;
            *old = Fault { times: old.times + new.times, ..new };
            let worth = !told && self.lines.take(at).is_ok();
            if worth {
                *logged = at;
            }
            return worth;
        }
        if self.list.len() == FAULTS_MAX {
            self.list.pop_front();
        }
        self.list.push_back((new, at));
        self.lines.take(at).is_ok()
    }

    pub fn read(&self) -> Vec<Fault> {
        self.list.iter().map(|(fault, _)| fault.clone()).collect()
    }
}
