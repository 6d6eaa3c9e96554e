//! Behaviours: supervised code with timers that a conversation's actor runs. It sees each item in order, and acts through inputs.
//!
//! Implement [`Behaviour`], and give it to [`NodeHandle::run_behaviour`] on every node. Each conversation gets a clone.
//!
//! - It runs on the leader, one step at a time for each conversation, and sleeps in between.
//! - What a step does through its [`Step`] is logged in one entry with its cursor and timers, and only in the term in which it ran.
//!   So that happens **once**, also over a panic, a restart, a failover or a move.
//! - A step that does nothing logs nothing, so **its code may run again**. Whatever else it does must be safe to repeat.
//! - An error, a panic or 30 seconds without a result discard the step, and it is repeated after a pause that doubles up to 30 seconds.
//!   An unavailable transcript does the same. Other conversations go on.

mod actor;
mod host;
mod step;

pub use step::Step;

use crate::node::{Cells, NodeHandle};
use futures_util::future::join_all;
use std::time::Duration;
use tidegate_cell::cell::Intake;
use tidegate_model::TenantId;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

/// Why a step failed. It is written to the node's log.
pub type StepError = Box<dyn std::error::Error + Send + Sync>;

/// Code that takes part in every conversation.
///
/// A clone's fields last only while its conversation is active on this leader. Use them as a cache of what the transcript says.
pub trait Behaviour: Clone + Send + 'static {
    /// Its cursors and timers are stored under this name. Under a new name it begins anew, at the first item of each open conversation.
    const NAME: &'static str;

    /// Older items are skipped, which also limits what a new leader must read. By default none are.
    const MAX_ITEM_AGE: Duration = Duration::MAX;

    /// Whether it wants this item. The others do not wake it. It must be quick, and is called on any clone.
    fn wants(&self, tenant: TenantId, item: &Item) -> bool {
        let _ = (tenant, item);
        true
    }

    /// Handles the conversation's next item, which may be one of its own.
    fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> impl Future<Output = Result<(), StepError>> + Send;

    /// Handles a timer that is due, once every item has been seen. If another item comes first, the step is discarded.
    fn on_timer(&mut self, step: &mut Step, name: &str) -> impl Future<Output = Result<(), StepError>> + Send {
        let _ = (step, name);
        std::future::ready(Ok(()))
    }
}

impl NodeHandle {
    /// Runs a behaviour in this cell's conversations whenever this node leads it. Returns when the node stops; drop it to stop earlier.
    pub async fn run_behaviour<B: Behaviour>(&self, behaviour: B) {
        loop {
            let turn = self.cell().next_turn();
            let leads = matches!(self.cell().intake(), Intake::Open | Intake::NoNewContacts);
            let host = host::Host::new(self.clone(), behaviour.clone());
            tokio::select! {
                is_open = turn => if !is_open {
                    return;
                },
                () = host.run(), if leads => {}
            }
        }
    }
}

impl Cells {
    /// As [`NodeHandle::run_behaviour`], in all cells.
    pub async fn run_behaviour<B: Behaviour>(&self, behaviour: B) {
        let running: Vec<_> = self.all().iter().map(|cell| cell.run_behaviour(behaviour.clone())).collect();
        join_all(running).await;
    }
}
