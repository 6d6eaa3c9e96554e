//! The port between nodes: requests that one node asks another, by service and cell, with a deadline of their own.
//!
//! Whoever replicates a log or hands a session on knows [`Wire`] and [`Service`] and no transport; whoever carries bytes knows
//! no engine. Live nodes meet over QUIC, rigs over a simulated net with delays, losses and cuts. A request is carried at most
//! once: when its future ends in an error other than [`WireError::Refused`], the peer may or may not have acted on it, so what
//! must not happen twice needs a number of its own. Dropping the future gives the request up and never disturbs another one.

use crate::ids::{CellId, NodeId};
use crate::port::BoxFuture;
use crate::time::Millis;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

/// Who answers a request. The numbers are on the wire and are never given anew.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
#[repr(u8)]
pub enum ServiceId {
    /// The engine that replicates a cell's log: entries, votes, snapshots.
    Raft = 1,
    /// Inputs from a node that holds sockets to the cell's leader, and its answers.
    Cell = 2,
    /// What the live halves tell each other: items, notices, typing.
    Live = 3,
    /// Files and long bodies.
    Blob = 4,
    /// Status and operations.
    Control = 5,
    /// Requests between the nodes' channels, such as for a call that another node holds.
    Channel = 6,
    /// Copies of the history database, for a node that lacks it.
    History = 7,
    /// Whether a node still serves an account that another has lost.
    Accounts = 8,
    /// The directory of tenants, and what else the shards share.
    Shards = 9,
    /// A tenant that moves to another shard.
    Moves = 10,
    /// What a node needs to hold the sockets of another shard's tenant.
    Sockets = 11,
    /// What the API asks about the users and tenants of another shard.
    Administration = 12,
    /// The record store: changes on their way to its leader, and copies of it.
    Records = 13,
    /// The engine that replicates the record store's log.
    RecordLog = 14,
}

impl ServiceId {
    /// The service of a number on the wire.
    pub const fn from_number(number: u8) -> Option<Self> {
        Some(match number {
            1 => Self::Raft,
            2 => Self::Cell,
            3 => Self::Live,
            4 => Self::Blob,
            5 => Self::Control,
            6 => Self::Channel,
            7 => Self::History,
            8 => Self::Accounts,
            9 => Self::Shards,
            10 => Self::Moves,
            11 => Self::Sockets,
            12 => Self::Administration,
            13 => Self::Records,
            14 => Self::RecordLog,
            _ => return None,
        })
    }
}

/// One request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Request {
    /// Who answers it.
    pub service: ServiceId,
    /// The cell that it is about; [`CellId::NONE`] for the node itself.
    pub cell: CellId,
    /// What is asked, in the service's own encoding.
    pub body: Vec<u8>,
}

/// Why a request has no answer.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum WireError {
    /// No connection to the peer now; nothing was sent.
    Unreachable,
    /// The deadline passed; the peer may have acted.
    TimedOut,
    /// The connection ended before the answer; the peer may have acted.
    Lost,
    /// The peer said no, and did nothing.
    Refused(Refused),
    /// The body is longer than the wire carries; nothing was sent.
    TooLong {
        /// Its length in bytes.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// This node is stopping.
    Closed,
}

/// Why a peer did nothing.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Refused {
    /// It has no such service or cell.
    Unknown,
    /// It has too much to do; ask again later.
    Busy,
    /// It is stopping.
    Closing,
    /// The request cannot be read or makes no sense; the text says what was expected.
    Invalid(String),
}

impl fmt::Display for WireError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreachable => f.write_str("no connection to the peer"),
            Self::TimedOut => f.write_str("the peer did not answer in time"),
            Self::Lost => f.write_str("the connection ended before the answer"),
            Self::Refused(why) => write!(f, "the peer refused: {why}"),
            Self::TooLong { bytes, limit } => write!(f, "a request of {bytes} bytes; a peer takes at most {limit}"),
            Self::Closed => f.write_str("this node is stopping"),
        }
    }
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => f.write_str("it has no such service or cell"),
            Self::Busy => f.write_str("it is overloaded"),
            Self::Closing => f.write_str("it is stopping"),
            Self::Invalid(what) => f.write_str(what),
        }
    }
}

impl core::error::Error for WireError {}
impl core::error::Error for Refused {}

/// The way to other nodes.
pub trait Wire: Send + Sync + 'static {
    /// Asks a peer. The deadline counts from now and holds for the whole exchange.
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>>;
}

/// What answers requests of other nodes.
pub trait Service: Send + Sync + 'static {
    /// Answers one request of a peer whose identity is proven. May be dropped when the peer has given up.
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>>;
}

impl<T: Service + ?Sized> Service for Arc<T> {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        (**self).serve(from, request)
    }
}
