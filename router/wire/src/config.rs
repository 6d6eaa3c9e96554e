//! How a node speaks to its peers: who it is, what it takes, how long it waits.
//!
//! The defaults are for nodes in one region. Every limit here has a queue or a buffer behind it; [`Config::check`] refuses values
//! with which nothing would work. It refuses to know where the values come from.

use crate::keys::Identity;
use crate::link::Window;
use crate::trust::AllowList;
use std::time::Duration;
use tidegate_model::NodeId;

/// Everything that a node needs to start.
#[derive(Clone, Debug)]
pub struct Config {
    /// The cluster. Nodes of another one are refused by name, even when their keys are known.
    pub cluster: u64,
    /// This node.
    pub node: NodeId,
    /// Greater at every start of this node than at any before it: milliseconds since 1970 will do. Two processes with one identity
    /// are told apart by it. A smaller one is taken only at the address of a process that is no longer connected.
    pub incarnation: u64,
    /// The release, as people know it.
    pub release: String,
    /// Key and certificate.
    pub identity: Identity,
    /// Whom it believes.
    pub allow: AllowList,
    /// Randomness for the pauses between attempts; another number on every node.
    pub seed: u64,
    /// What it takes at most.
    pub limits: Limits,
    /// How long it waits.
    pub pace: Pace,
}

impl Config {
    /// A node with default limits and pace.
    #[must_use]
    pub fn new(cluster: u64, node: NodeId, incarnation: u64, identity: Identity, allow: AllowList) -> Self {
        let release = env!("CARGO_PKG_VERSION").to_owned();
        let seed = node.0 ^ incarnation.rotate_left(32);
        Self { cluster, node, incarnation, release, identity, allow, seed, limits: Limits::default(), pace: Pace::default() }
    }

    /// What is wrong with it, if anything.
    ///
    /// # Errors
    /// [`ConfigError`] with the field's name.
    pub fn check(&self) -> Result<(), ConfigError> {
        let Limits { streams, body_bytes, outbox_bytes, requests, link, links, beat_bytes, handshakes } = self.limits;
        let within = |field, value: usize, least: usize, most: usize| {
            if (least..=most).contains(&value) { Ok(()) } else { Err(ConfigError::Range { field, value, least, most }) }
        };
        if self.node.is_none() {
            return Err(ConfigError::Range { field: "node", value: 0, least: 1, most: usize::MAX });
        }
        within("limits.streams", streams, 1, 64)?;
        within("limits.body_bytes", body_bytes, 1 << 10, 64 << 20)?;
        within("limits.outbox_bytes", outbox_bytes, body_bytes, 1 << 30)?;
        within("limits.requests", requests, 1, 1 << 20)?;
        within("limits.link.messages", link.messages as usize, 2, 1 << 20)?;
        within("limits.link.bytes", link.bytes as usize, 1 << 10, body_bytes)?;
        within("limits.links", links, 1, 1 << 16)?;
        within("limits.beat_bytes", beat_bytes, 1 << 10, body_bytes)?;
        within("limits.handshakes", handshakes, 1, 1 << 12)?;
        let Pace { beat, silence, dial, pause_least, pause_most, .. } = self.pace;
        let ms = |span: Duration| usize::try_from(span.as_millis()).unwrap_or(usize::MAX);
        within("pace.beat", ms(beat), 1, ms(silence) / 2)?;
        within("pace.dial", ms(dial), 1, usize::MAX)?;
        within("pace.pause_least", ms(pause_least), 1, ms(pause_most))
    }
}

/// What a node takes at most from one peer, unless it says otherwise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Streams to a peer beside the control stream; a cell keeps to one.
    pub streams: usize,
    /// The longest body.
    pub body_bytes: usize,
    /// What waits to be written on one stream.
    pub outbox_bytes: usize,
    /// Requests in service at once.
    pub requests: usize,
    /// What is held unfinished of one link.
    pub link: Window,
    /// Links that a peer may open.
    pub links: usize,
    /// What the cells say to one peer between two ticks.
    pub beat_bytes: usize,
    /// Handshakes at once, of all peers.
    pub handshakes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            streams: 4,
            body_bytes: 8 << 20,
            outbox_bytes: 16 << 20,
            requests: 4_096,
            link: Window { messages: 8_192, bytes: 4 << 20 },
            links: 1_024,
            beat_bytes: 64 << 10,
            handshakes: 64,
        }
    }
}

/// How long a node waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pace {
    /// From one heartbeat to the next.
    pub beat: Duration,
    /// Without a sign of life the connection is given up.
    pub silence: Duration,
    /// For one attempt to connect, greeting included.
    pub dial: Duration,
    /// After the first failed attempt; each further one doubles it, and takes between half and all of it.
    pub pause_least: Duration,
    /// The longest pause.
    pub pause_most: Duration,
    /// How long a connection that was replaced is still read.
    pub retire: Duration,
    /// How long a link lives without a connection.
    pub link_patience: Duration,
    /// For a goodbye, answers to open requests included.
    pub leave: Duration,
}

impl Default for Pace {
    fn default() -> Self {
        Self {
            beat: Duration::from_millis(50),
            silence: Duration::from_millis(1_500),
            dial: Duration::from_secs(1),
            pause_least: Duration::from_millis(20),
            pause_most: Duration::from_secs(1),
            retire: Duration::from_secs(2),
            link_patience: Duration::from_secs(10),
            leave: Duration::from_secs(2),
        }
    }
}

/// A value with which nothing would work.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// Out of its range; spans are in milliseconds.
    #[error("{field} is {value}; it must be from {least} to {most}")]
    Range {
        /// Which.
        field: &'static str,
        /// Its value.
        value: usize,
        /// The least.
        least: usize,
        /// The most.
        most: usize,
    },
}
