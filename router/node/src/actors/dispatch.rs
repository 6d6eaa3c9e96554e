//! From the cell's outputs to slots and bells: the only code of the live halves that runs on the cell's egress thread.
//!
//! It writes a number, a notice or a row into a bounded slot, and wakes the delivery loop once at the end; it counts contacts and decisions. It never waits for
//! an actor, a desk or a provider: a wake that finds one pending is merged into it, a notice too many becomes a
//! resynchronisation, a row too many stays in the machine. It refuses to know what anything means beyond its address.

use super::conversation::ConversationKey;
use super::delivery::{Deliveries, Due};
use super::outbox::OpenRow;
use super::root::Tree;
use super::seat::SeatKey;
use crate::queue_position::Feed;
use crate::statistics;
use dashmap::DashMap;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use tidegate_cell::cell::CellSink;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::input::Inbound;
use tidegate_model::name::ReasonName;
use tidegate_model::output::{Moved, Output, SeatNotice};
use tokio::sync::broadcast;

/// A subscriber that is more chunks behind is told that it has missed some.
const FEED_CHUNKS: usize = 1 << 12;
const FEED_CHUNK_OUTPUTS: usize = 64;

/// Consecutive outputs of one tenant.
pub type Outputs = (TenantId, Arc<[Output]>);

/// Counts of one tenant since the start.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ContactCounts {
    /// Contacts that left, by exit.
    pub exits: BTreeMap<&'static str, u64>,
    /// Assignment decisions.
    pub decisions: u64,
    /// Inputs whose decision panicked.
    pub poisoned: u64,
    /// Conversations opened.
    pub opened: u64,
    /// Conversations closed.
    pub closed: u64,
}

/// What the dispatcher leaves for readers.
pub(crate) struct Shared {
    /// Items, decisions, agents' notices and ended contacts, while somebody subscribes.
    pub(crate) feed: broadcast::Sender<Outputs>,
    counts: DashMap<TenantId, ContactCounts>,
    policies: DashMap<TenantId, [u8; 32]>,
    pub(crate) engaged: OnceLock<Engaged>,
}

/// Told the conversation of every offer and assignment.
pub(crate) type Engaged = Box<dyn Fn(TenantId, ConversationId) + Send + Sync>;

impl Default for Shared {
    fn default() -> Self {
        let feed = broadcast::Sender::new(FEED_CHUNKS);
        Self { feed, counts: DashMap::new(), policies: DashMap::new(), engaged: OnceLock::new() }
    }
}

impl Shared {
    fn publish(&self, tenant: TenantId, outputs: &[Output]) {
        if self.feed.receiver_count() == 0 {
            return;
        }
        let is_wanted = |output: &&Output| {
            matches!(output, Output::Transcript { .. } | Output::Decision(_) | Output::Seat { .. } | Output::Contact(_))
        };
        let wanted: Vec<Output> = outputs.iter().filter(is_wanted).cloned().collect();
        for chunk in wanted.chunks(FEED_CHUNK_OUTPUTS) {
            let _nobody_listens = self.feed.send((tenant, chunk.into()));
        }
    }

    pub(crate) fn contacts(&self) -> Vec<(TenantId, ContactCounts)> {
        let mut rows: Vec<_> = self.counts.iter().map(|row| (*row.key(), row.value().clone())).collect();
        rows.sort_by_key(|(tenant, _)| *tenant);
        rows
    }

    pub(crate) fn policy(&self, tenant: TenantId) -> Option<[u8; 32]> {
        self.policies.get(&tenant).map(|hash| *hash)
    }
}

/// The cell's sink.
pub struct Dispatcher {
    tree: Tree,
    shared: Arc<Shared>,
    feed: Feed,
    tally: statistics::Feed,
    deliveries: Deliveries,
    /// The slots that the outputs in hand have touched.
    due: Due,
}

impl Dispatcher {
    pub(super) fn new(tree: Tree, shared: Arc<Shared>, feed: Feed, tally: statistics::Feed, deliveries: Deliveries) -> Self {
        Self { tree, shared, feed, tally, deliveries, due: Due::default() }
    }

    fn output(&mut self, tenant: TenantId, output: &Output) {
        match output {
            Output::Transcript { conversation, n, seat, .. } => {
                self.tree.conversations.wake(ConversationKey { tenant, conversation: *conversation }, *n, &mut self.due);
                if !seat.is_none() {
                    self.tree.seats.wake(SeatKey { tenant, seat: *seat }, *conversation, *n, &mut self.due);
                }
            }
            Output::Seat { seat, notice: SeatNotice::Heard { conversation, n } } => {
                self.tree.seats.wake(SeatKey { tenant, seat: *seat }, *conversation, *n, &mut self.due);
            }
            Output::Seat { seat, notice } => {
                self.tree.seats.notice(SeatKey { tenant, seat: *seat }, *notice, &mut self.due);
                if let SeatNotice::Offered { conversation, .. } | SeatNotice::Assigned { conversation, .. } = notice
                    && let Some(engaged) = self.shared.engaged.get()
                {
                    engaged(tenant, *conversation);
                }
            }
            Output::PolicyActive { hash, .. } => {
                self.shared.policies.insert(tenant, *hash);
                self.tree.seats.policy_changed(tenant);
            }
            // Also for a leader whose lease has run out for a moment: it has rows.
            Output::Moved(Moved::Left) => {
                self.shared.policies.remove(&tenant);
                self.tree.outboxes.yielded(|of| of == tenant);
            }
            _ => {}
        }
    }

    /// What a provider is to be told, or need not be told any more: the leader's matter.
    fn effect(&self, tenant: TenantId, output: &Output) {
        match output {
            Output::EffectOpened { id, valid_until, effect } => {
                self.tree.outboxes.opened(tenant, OpenRow { id: *id, valid_until: *valid_until, effect: *effect });
            }
            Output::EffectClosed { id } => self.tree.outboxes.closed(tenant, *id),
            Output::Moved(Moved::Effect { id, valid_until, effect }) => {
                self.tree.outboxes.inherit(tenant, *id);
                self.tree.outboxes.opened(tenant, OpenRow { id: *id, valid_until: *valid_until, effect: *effect });
            }
            _ => {}
        }
    }

    fn count(counts: &mut ContactCounts, output: &Output) {
        match output {
            Output::Decision(_) => counts.decisions += 1,
            Output::Contact(record) => *counts.exits.entry(record.exit.slug()).or_default() += 1,
            Output::Poisoned { .. } => counts.poisoned += 1,
            Output::Conversation { life: tidegate_model::output::Life::Opened, .. } => counts.opened += 1,
            Output::Conversation { life: tidegate_model::output::Life::Closed, .. } => counts.closed += 1,
            _ => {}
        }
    }
}

impl CellSink for Dispatcher {
    fn outputs(&mut self, tenant: TenantId, outputs: &[Output]) {
        self.shown(tenant, outputs);
        for output in outputs {
            self.effect(tenant, output);
        }
    }

    fn inherited(&mut self, tenant: TenantId, effects: &[Output]) {
        // Whether they were tried before, nobody knows.
        for effect in effects {
            if let Output::EffectOpened { id, .. } = effect {
                self.tree.outboxes.inherit(tenant, *id);
            }
        }
        for effect in effects {
            self.effect(tenant, effect);
        }
    }

    fn yielded(&mut self) {
        self.tree.outboxes.yielded(|_| true);
    }

    /// Whoever is connected to this node is told by it, whether it leads or not.
    fn shown(&mut self, tenant: TenantId, outputs: &[Output]) {
        let counted = |output: &&Output| {
            matches!(output, Output::Decision(_) | Output::Contact(_) | Output::Poisoned { .. } | Output::Conversation { .. })
        };
        if outputs.iter().any(|output| counted(&output)) {
            let mut counts = self.shared.counts.entry(tenant).or_default();
            for output in outputs.iter().filter(counted) {
                Self::count(&mut counts, output);
            }
        }
        // Before anybody is told of an item or an offer: whoever asks about it then is answered from what stands here.
        self.feed.outputs(tenant, outputs);
        self.tally.outputs(tenant, outputs);
        for output in outputs {
            self.output(tenant, output);
        }
        self.deliveries.hand_over(&mut self.due);
        self.shared.publish(tenant, outputs);
    }

    fn asked(&mut self, _: TenantId, inbound: &Inbound<'_>) {
        self.feed.asked(inbound);
    }

    fn wrapped_up(&mut self, _: TenantId, code: ReasonName) {
        self.tally.wrapped_up(code);
    }
}
