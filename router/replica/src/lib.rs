//! The replicated log: the records of a cell, the same and in the same order on every replica, durable on a majority first.
//!
//! What it is for: a [`Node`] keeps the logs of all its cells in one journal, with one writer and one sync for whatever has
//! come; a [`Group`] is this node's replica of one cell's log. What the leader [proposes](Group::propose) comes out of the
//! [`Feed`] of **every** replica, each record once, in one order, once it can no longer be lost. Nothing here decides or reads a
//! record. It refuses to know tenants, entries, the transport (it asks [`Wire`](tidegate_model::wire::Wire)) and the clock's
//! date. The engine of consensus is openraft; no type of it leaves this crate but the trait [`Runtime`].
//!
//! # How to drive it
//!
//! ```
//! use std::sync::Arc;
//! use tidegate_journal::FaultyDisk;
//! use tidegate_model::port::BoxFuture;
//! use tidegate_model::wire::{Request, Wire, WireError};
//! use tidegate_model::{CellId, Millis, NodeId};
//! use tidegate_replica::{Config, Event, Index, NoSnapshots, Node, Otherwise, Runtime, Tokio};
//!
//! /// A single node has nobody to ask.
//! struct Alone;
//! impl Wire for Alone {
//!     fn request(&self, _: NodeId, _: Request, _: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
//!         Box::pin(async { Err(WireError::Unreachable) })
//!     }
//! }
//!
//! Tokio::new(1).block_on(async {
//!     // Live: a `RealDisk`, the transport, and the node itself as the transport's service `ServiceId::Raft`.
//!     let mut config = Config::new(NodeId(1), 618);
//!     config.journal.segment_bytes = 4 << 20;
//!     let (node, opened) = Node::open(FaultyDisk::new(1), Arc::new(Alone), config)?;
//!     assert!(opened.damage.is_empty());
//!     let group = node.start(CellId(1), Otherwise::Found, Arc::new(NoSnapshots)).await?;
//!     let mut feed = group.feed(Index(0))?;
//!     let record = loop {
//!         match feed.next().await? {
//!             Event::Term { term, .. } if group.leads(term) => {
//!                 let entries = vec![b"first".to_vec(), b"second".to_vec()];
//!                 assert_eq!(group.propose(term, entries).map_err(|(error, _)| error)?, 1);
//!             }
//!             Event::Record(record) => break record,
//!             _ => {}
//!         }
//!     };
//!     assert_eq!((record.number, &record.parts[1].bytes[..]), (1, &b"second"[..]));
//!     node.close().await?;
//!     Ok::<(), Box<dyn std::error::Error>>(())
//! }).unwrap();
//! ```
//!
//! # What a cell does with it
//!
//! - **Start.** It loads its newest snapshot, starts the group with its store of [`Snapshots`], and asks for the [feed](Group::feed) behind
//!   the [`Index`] that the snapshot holds. An owner too old for the cell's version says so by [`Group::set_eligible`].
//! - **Apply.** One thread pulls the feed (it needs no runtime) and applies every [`Event::Record`], leader or not. How far it lags is its
//!   own matter: neither appends nor heartbeats wait for it.
//! - **Lead.** When [`Event::Term`] comes and [`Group::leads`] that term, everything that survives has been applied: the cell's next number
//!   is known, open effects are emitted again, and the first record may say how long nobody led, which is the span since the last
//!   applied log time. What leaves the cell is fenced by that same question, asked again each time.
//! - **Propose.** The proposer puts whatever waits into one record, as one part an entry, and keeps who waits for it by term and number.
//!   The feed's record answers them; the next [`Event::Term`] says of all others that it never happened.
//! - **Snapshots.** It writes one of what is applied, whenever it likes, and calls [`Group::compact`]. [`Event::Snapshot`] tells it to load
//!   one that a leader sent.
//! - **Read.** [`Group::read_barrier`] gives a place; whoever has applied up to it has seen everything acknowledged before.
//!
//! # What is promised
//!
//! - **A record given by a feed is never lost or changed** while a majority's disks hold, and every replica gives the same ones.
//! - **Who leads has seen everything.** [`Event::Term`] comes when the new leader's first word is committed: every record of an
//!   earlier term that survives was given before it, and none comes after it. Only then does [`Status::role`] say
//!   [`Role::Leader`], and only then is a proposal taken. So the next number of the cell's own counting is known without a gap.
//! - **Proposals keep their order.** The records of one term are those that its leader proposed, in order, from the first on,
//!   without a gap; what is missing is missing at the end. [`Record::number`] counts them from 1.
//! - **In doubt, never failed.** When a leader is deposed, what it proposed and has not seen committed is in doubt: it may come
//!   by the feed or not. The next [`Event::Term`] settles it: what has not come by then never will.
//! - **A replica that forgot does not vote.** Whoever finds a hole, damage or an empty disk where a log was is a new replica to
//!   the others: it is given everything anew by the leader, takes its old place only then, and says so ([`Status::repair`]).
//!
//! This crate is internal: embedders use `tidegate-router`.
#![forbid(unsafe_code)]

mod codec;
mod config;
mod feed;
mod files;
pub mod formats;
mod group;
mod import;
mod log;
mod node;
pub mod plant;
mod propose;
mod raft;
mod refound;
mod signal;
mod snapshot;
mod status;
mod stopped;

pub use config::{Config, Limits, Retain, Timing};
pub use feed::{Event, Feed, FeedError, Index, Part, Record};
pub use files::{Files, FilesError, Place};
pub use group::{BarrierError, ChangeError, Group};
pub use import::Import;
pub use node::{CloseError, Damage, Node, OpenError, Opened, Otherwise, StartError, set_round_trip};
pub use openraft_rt::AsyncRuntime as Runtime;
pub use openraft_rt_tokio::TokioRuntime as Tokio;
pub use propose::ProposeError;
pub use refound::{RefoundError, refound, refound_as};
pub use snapshot::{NoSnapshots, Snapshot, SnapshotSink, Snapshots};
pub use status::{Counts, Role, Status};
pub use stopped::{Stopped, Told};
