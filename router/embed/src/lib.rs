//! A durable contact router inside your own Tokio program, on one node or in a cluster.
//!
//! [`Router`] has the verbs of `tidegate_core::embed::Router`, under your own ids. A call returns once it is on disk, or on a majority
//! of disks. Each contact is a [`Conversation`], and a [`Behaviour`] takes part in all of them. There is no HTTP API and no history
//! database; for those, use `tidegate-server`.
//!
//! This program routes a contact, and reminds its customer after two silent minutes. Beside this crate it needs `tokio`, with the
//! features `macros` and `rt-multi-thread`.
//!
//! ```no_run
//! use std::time::Duration;
//! use tidegate_embed::{Agent, Behaviour, Contact, Event, Item, Router, Step, StepError, TranscriptItem};
//!
//! const POLICY: &str = "name = 'shop'\ndefault_queue = 'help'\ndefault_class = 'all'\nqueue = [{ name = 'help' }]\nclass = [{ name = 'all' }]";
//!
//! #[derive(Clone)]
//! struct Reminder;
//!
//! impl Behaviour for Reminder {
//!     const NAME: &str = "reminder";
//!
//!     async fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> Result<(), StepError> {
//!         match item.item {
//!             Item::FromSeat { .. } => step.set_timer("silence", Duration::from_secs(120))?,
//!             Item::FromCustomer | Item::Ended { .. } => step.cancel_timer("silence"),
//!             _ => {}
//!         }
//!         Ok(())
//!     }
//!
//!     async fn on_timer(&mut self, step: &mut Step, _: &str) -> Result<(), StepError> {
//!         step.say("Are you still there?")
//!     }
//! }
//!
//! #[tokio::main]
//! async fn main() -> Result<(), tidegate_embed::Error> {
//!     let router = Router::builder(POLICY, "data").behaviour(Reminder).open().await?;
//!     let mut events = router.events().await?;
//!     router.sign_in(Agent::new(7)).await?;
//!     router.submit(Contact::new(4711)).await?;
//!     loop {
//!         match events.next().await? {
//!             Event::Offered { agent, contact, .. } => router.accept(agent, contact).await?,
//!             Event::Assigned { agent, contact, .. } => router.conversation(contact).reply(agent, "How can I help?").await?,
//!             _ => {}
//!         }
//!     }
//! }
//! ```
//!
//! # In a cluster
//!
//! Open the router on three or five machines, each with its own directory, the same behaviours and [`Builder::cluster`]. If the leader
//! dies, another goes on within about a second, and the customer still gets the reminder once.
//!
//! Any node takes a call, and every node gets every event. So let only one node act on each, such as the one that holds the agent's
//! connection; otherwise each would accept and reply. Events are not stored, so put what must happen exactly once in a behaviour.
//!
//! # Limits
//!
//! - Messages are stored unencrypted, and the log keeps its newest 8 GiB.
//! - Agents stay signed in, also over a restart, until you sign them out.
//! - Tables double when they are full, up to 262,144 agents and four million waiting contacts.

#![forbid(unsafe_code)]

mod builder;
mod cluster;
mod conversation;
mod events;
mod router;

pub use builder::Builder;
pub use cluster::{Member, node_key};
pub use conversation::Conversation;
pub use events::Events;
pub use router::Router;
pub use tidegate_core::embed::{Agent, Call, Contact, Error as RoutingError, Event, Exit, Presence, Refusal, Rescind};
pub use tidegate_model::TenantId;
pub use tidegate_model::output::Item;
pub use tidegate_model::port::{PortError, TranscriptItem};
pub use tidegate_node::behaviour::{Behaviour, Step, StepError};
pub use tidegate_node::node::Subscription;

/// The one tenant of an embedded router.
const TENANT: TenantId = TenantId(1);

/// Why a call failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The call or the policy is invalid, or the router's state does not allow it. Nothing has changed.
    #[error(transparent)]
    Routing(#[from] RoutingError),
    /// The node is overloaded, cut off from its cluster, or stopped; or a message is invalid. A call that was under way when the
    /// leader was lost may have taken effect.
    #[error(transparent)]
    Node(#[from] PortError),
    /// The directory, the node's key or its cluster cannot be used. The text names the cause.
    #[error("{0}")]
    Setup(String),
    /// The reader of [`Events`] was too slow, and has missed some. The open offers follow again.
    #[error("events were missed because they were not read in time")]
    Lagged,
}

impl Error {
    fn setup(error: impl std::error::Error + 'static) -> Self {
        Self::Setup(tidegate_journal::chain(&error))
    }
}

/// An id that makes a node's own retries safe.
fn random_id() -> Result<u128, Error> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| Error::Setup(format!("the system has no random numbers: {error}")))?;
    Ok(u128::from_le_bytes(bytes))
}
