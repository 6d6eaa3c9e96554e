//! Next-best action: the cards that the desk suggests for an open conversation.
//!
//! [`Cards`] is a node's part. `choose` finds the cards that suit, `record` orders them by what has worked, and `routes` serves
//! them. A card does nothing itself: the desk uses the ordinary commands for replies, forms, tools and transfers.

mod choose;
mod record;
mod routes;
mod rule;

pub use rule::{CardSettings, Rule};

use super::Agents;
use super::beside::Beside;
use parking_lot::Mutex;
use record::{Sample, Slot, Tally, Verdict};
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_feature::{Job, RouteGroup};
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ConversationId, TenantId, Timestamp};
use tidegate_outcomes::{DAY, WEEK};
use tidegate_router::cluster::{RecordError, RecordStore};
use tidegate_router::documents::{Document, Documents};
use tidegate_router::node::Cells;
use tidegate_services::{Context, Feature, KeepsTenant, LiveForms};
use tidegate_tools::Tools;
use tokio::task::spawn_blocking;
use tokio::time::Instant;

const FOLLOW_EVERY: Duration = Duration::from_secs(600);
/// One tenant's share of such a round.
const FOLLOW_WITHIN: Duration = Duration::from_secs(30);
const PAGE: usize = 500;

/// The cards of a node's tenants.
pub struct Cards {
    cells: Cells,
    documents: Arc<Documents>,
    keeps: KeepsTenant,
    beside: Arc<Beside>,
    tools: Arc<Tools>,
    forms: Arc<LiveForms>,
    rules: Mutex<HashMap<TenantId, Vec<Arc<Rule>>>>,
    /// Dropped when one of the tenant's slots changes.
    tallies: Mutex<HashMap<TenantId, Arc<OnceLock<Arc<Tally>>>>>,
    suggested: Arc<AtomicU64>,
    unrecorded: Arc<AtomicU64>,
}

impl Cards {
    /// Replaces a tenant's rules.
    pub fn set_rules(&self, tenant: TenantId, mut rules: Vec<Arc<Rule>>) {
        rules.sort_by(|a, b| a.settings.name.cmp(&b.settings.name));
        if rules.is_empty() {
            self.rules.lock().remove(&tenant);
        } else {
            self.rules.lock().insert(tenant, rules);
        }
        self.tallies.lock().remove(&tenant);
    }

    /// No tenant has rules until [`Self::set_rules`].
    pub fn new(context: &Context, agents: &Agents, tools: &Arc<Tools>) -> Arc<Self> {
        let Context { cells, documents, .. } = context;
        let counter = |name: &'static str, help: &'static str| {
            let count = Arc::new(AtomicU64::new(0));
            let read = Arc::clone(&count);
            cells.first().gauges().export(name, help, move || read.load(Ordering::Relaxed));
            count
        };
        let cards = Arc::new(Self {
            cells: cells.clone(),
            documents: Arc::clone(documents),
            keeps: Arc::clone(&context.keeps),
            beside: Arc::clone(&agents.beside),
            tools: Arc::clone(tools),
            forms: Arc::clone(&context.forms),
            rules: Mutex::default(),
            tallies: Mutex::default(),
            suggested: counter("tidegate_cards_suggested_total", "Responses to desks with at least one card"),
            unrecorded: counter(
                "tidegate_cards_unrecorded_total",
                "Those of them that were outside the sample or could not be stored",
            ),
        });
        let weak = Arc::downgrade(&cards);
        documents.watch(move |tenant, kind| {
            if kind == Slot::KIND
                && let Some(cards) = weak.upgrade()
            {
                cards.tallies.lock().remove(&tenant);
            }
        });
        cards
    }

    /// Brings the outcomes of a tenant's sample up to date, the oldest first.
    async fn follow(&self, tenant: TenantId, within: Duration) {
        let (documents, began) = (Arc::clone(&self.documents), Instant::now());
        let Ok(log_time) = self.cells.of(tenant).query(tenant, |machine| machine.now()).await else { return };
        // An idle tenant's log time stands still.
        let now = Timestamp(log_time.0.max(documents.now_ms()));
        let slots = spawn_blocking(move || documents.list::<Slot>(tenant)).await.unwrap_or_default();
        let mut samples: Vec<Sample> = slots.into_iter().flat_map(|slot| slot.contacts).collect();
        samples.sort_by_key(|sample| sample.first_shown_ms);
        for sample in samples {
            let Some((conversation, after)) = sample.follow.filter(|_| began.elapsed() < within) else { continue };
            let (contact, age_ms) = (sample.contact, now.0.saturating_sub(sample.first_shown_ms));
            let (solved, is_final) = if sample.cards.values().any(|verdict| *verdict == Verdict::Used) {
                match self.transcript(tenant, conversation, after).await {
                    Ok(items) => record::outcome(&items, contact, now),
                    Err(PortError::Unknown) => record::outcome(&[], contact, now),
                    Err(_) => continue,
                }
            } else {
                (None, age_ms > DAY.0)
            };
            let note = move |slot: &mut Slot| {
                let Some(sample) = slot.sample(contact) else { return };
                sample.solved = solved.or(sample.solved);
                if is_final || age_ms > WEEK.0 {
                    (sample.follow, sample.seat) = (None, None);
                }
            };
            self.change(tenant, contact, note).await;
        }
    }

    async fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        mut after: u32,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        let mut items = Vec::new();
        loop {
            let page = self.cells.of(tenant).any_transcript(tenant, conversation, after, PAGE).await?;
            let Some(last) = page.last().filter(|item| item.n > after) else { return Ok(items) };
            after = last.n;
            items.extend(page);
        }
    }

    fn rules_of(&self, tenant: TenantId) -> Vec<Arc<Rule>> {
        self.rules.lock().get(&tenant).cloned().unwrap_or_default()
    }

    async fn tally(&self, tenant: TenantId) -> Arc<Tally> {
        let cached = Arc::clone(self.tallies.lock().entry(tenant).or_default());
        let documents = Arc::clone(&self.documents);
        let count = move || Arc::clone(cached.get_or_init(|| Arc::new(record::tally(&documents.list::<Slot>(tenant)))));
        spawn_blocking(count).await.unwrap_or_default()
    }

    fn slot(&self, tenant: TenantId, contact: u64) -> Slot {
        self.documents.get(tenant, &Slot::key(contact)).unwrap_or_default()
    }

    /// Edits a contact's slot on a majority of the nodes, and says whether that worked. An edit without effect writes nothing.
    async fn change(&self, tenant: TenantId, contact: u64, edit: impl Fn(&mut Slot) + Clone + Send + 'static) -> bool {
        let before = self.slot(tenant, contact);
        let mut after = before.clone();
        edit(&mut after);
        if after == before {
            return true;
        }
        if !(self.keeps)(tenant) || self.cells.is_deleted(tenant) {
            return false;
        }
        let change = move |slot: Option<Slot>| {
            let mut slot = slot.unwrap_or_default();
            edit(&mut slot);
            Ok::<_, RecordError>(Some(slot))
        };
        let records = RecordStore::new(Arc::clone(&self.documents), self.cells.first().cluster());
        records.update(tenant, &Slot::key(contact), change).await.is_ok()
    }
}

impl Feature for Cards {
    fn routes() -> RouteGroup<Self> {
        routes::all()
    }

    /// Records outcomes.
    fn jobs(self: Arc<Self>, context: &Context) -> Vec<Job> {
        let job = Job::new("card-outcomes", self, |cards| async move {
            loop {
                tokio::time::sleep(FOLLOW_EVERY).await;
                for tenant in cards.documents.tenants_with::<Slot>() {
                    cards.follow(tenant, FOLLOW_WITHIN).await;
                }
            }
        });
        vec![job.on_leader(context.cells.first().cluster())]
    }
}
