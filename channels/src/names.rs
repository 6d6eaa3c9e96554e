//! Names behind symbols: inputs and transcripts carry queues and reasons as 64-bit symbols, people read text.
//!
//! Names from the configuration and those that a tenant's policy declares stay. Others, such as the reasons that desks use, make room for new ones once the table is full, the
//! least recently used first. It refuses to guess:
//! an unknown symbol is shown as `#` and sixteen hexadecimal digits. It also knows which seats are AI agents', because whoever reads their words
//! is told so. Lookups are for display only; no decision reads them.

use dashmap::DashMap;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_model::name::symbol;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::{ReasonName, SeatId, TenantId, Timestamp};
use tokio::sync::Notify;

/// Names that the table holds at most, beside those that it was made with.
pub const NAMES_MAX: usize = 4_096;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Timeline {
    is_ai_now: bool,
    changes: Vec<Timestamp>,
}

/// A tenant's AI agents.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct AiSeats {
    now: BTreeSet<SeatId>,
    /// Sorted by seat.
    timelines: Vec<(SeatId, Timeline)>,
}

/// What a table knows of one tenant, for the table of a node outside that tenant's shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TenantNames {
    declared: Vec<String>,
    ai: AiSeats,
}

/// Who says what a table holds of a tenant. While the tenant moves, both do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Origin {
    ThisNode,
    Copy,
}

#[derive(Debug)]
struct Learned {
    text: Arc<str>,
    /// The table's count of uses when it was last shown or learned.
    used: AtomicU64,
}

/// For each seat: whether it is an AI agent's now, and when that changed, oldest first.
pub(crate) type AiTimelines = BTreeMap<SeatId, (bool, Vec<Timestamp>)>;

/// The names of a tenant's agents that were looked up since one of them last changed.
pub(crate) type AgentNames = Arc<Mutex<HashMap<SeatId, String>>>;

/// Text of symbols.
#[derive(Debug, Default)]
pub struct NameTable {
    configured: HashMap<u64, Arc<str>>,
    /// Each text, and how many tenants declare it.
    declared: DashMap<u64, (Arc<str>, usize)>,
    by_tenant: DashMap<(TenantId, Origin), Vec<u64>>,
    learned: DashMap<u64, Learned>,
    uses: AtomicU64,
    ai: DashMap<TenantId, AiSeats>,
    /// Of other shards' tenants. It goes before `ai`, which this node empties when a tenant leaves.
    copied_ai: DashMap<TenantId, AiSeats>,
    /// Only of tenants whose host reports every change to their agents.
    agents: DashMap<TenantId, AgentNames>,
    /// The tenants of this node that changed since [`Self::changed_tenants`] last resolved.
    changed: Mutex<BTreeSet<TenantId>>,
    has_changed: Notify,
}

impl NameTable {
    /// A table of the given names.
    pub fn new<I, S>(names: I) -> Arc<Self>
    where
        I: IntoIterator<Item = S>,
        S: AsRef<str>,
    {
        let names = names.into_iter().filter(|name| !name.as_ref().is_empty());
        let configured = names.map(|name| (symbol(name.as_ref()), Arc::from(name.as_ref()))).collect();
        Arc::new(Self { configured, ..Self::default() })
    }

    /// Adds a name; the empty one is passed over.
    pub fn learn(&self, name: &str) {
        if name.is_empty() || self.find(symbol(name)).is_some() {
            return;
        }
        if self.learned.len() >= NAMES_MAX {
            self.make_room();
        }
        let used = self.uses.fetch_add(1, Ordering::Relaxed);
        self.learned.insert(symbol(name), Learned { text: Arc::from(name), used: AtomicU64::new(used) });
    }

    /// Keeps these names for as long as the tenant declares them. Those that it declared before become learned ones.
    pub fn declare(&self, tenant: TenantId, names: &[String]) {
        self.declare_from((tenant, Origin::ThisNode), names);
        self.note_change(tenant);
    }

    fn declare_from(&self, source: (TenantId, Origin), names: &[String]) {
        for name in names {
            self.declared.entry(symbol(name)).or_insert_with(|| (Arc::from(name.as_str()), 0)).1 += 1;
        }
        let before = self.by_tenant.insert(source, names.iter().map(|name| symbol(name)).collect());
        for old in before.into_iter().flatten() {
            let unused = self.declared.remove_if_mut(&old, |_, (_, tenants)| {
                *tenants -= 1;
                *tenants == 0
            });
            if let Some((_, (text, _))) = unused {
                self.learn(&text);
            }
        }
    }

    /// Forgets the quarter of the learned names that were used longest ago.
    fn make_room(&self) {
        let mut uses: Vec<u64> = self.learned.iter().map(|name| name.used.load(Ordering::Relaxed)).collect();
        uses.sort_unstable();
        let oldest_kept = uses.get(uses.len() / 4).copied().unwrap_or(0);
        self.learned.retain(|_, name| name.used.load(Ordering::Relaxed) >= oldest_kept);
    }

    fn find(&self, symbol: u64) -> Option<Arc<str>> {
        let declared = || self.declared.get(&symbol).map(|name| Arc::clone(&name.0));
        self.configured.get(&symbol).cloned().or_else(declared).or_else(|| {
            let name = self.learned.get(&symbol)?;
            name.used.store(self.uses.fetch_add(1, Ordering::Relaxed), Ordering::Relaxed);
            Some(Arc::clone(&name.text))
        })
    }

    /// The text of a symbol; `None` for "no name".
    pub fn text(&self, symbol: u64) -> Option<Arc<str>> {
        if symbol == 0 {
            return None;
        }
        Some(self.find(symbol).unwrap_or_else(|| Arc::from(format!("#{symbol:016x}").as_str())))
    }

    /// The name of the rule that refused, if one did.
    pub(crate) fn rule_of(&self, outcome: Outcome) -> Option<Arc<str>> {
        match outcome {
            Outcome::Refused(Refusal::Rule(reason)) if reason == ReasonName::of("blocked") => Some(Arc::from("blocked")),
            Outcome::Refused(Refusal::Rule(reason)) => self.text(reason.0),
            _ => None,
        }
    }

    /// A seat is an AI agent's.
    pub fn mark_ai(&self, tenant: TenantId, seat: SeatId) {
        if self.ai.entry(tenant).or_default().now.insert(seat) {
            self.note_change(tenant);
        }
    }

    /// A seat is no longer an AI agent's.
    pub fn unmark_ai(&self, tenant: TenantId, seat: SeatId) {
        if self.ai.get_mut(&tenant).is_some_and(|mut seats| seats.now.remove(&seat)) {
            self.note_change(tenant);
        }
    }

    fn ai_seats<T>(&self, tenant: TenantId, read: impl FnOnce(&AiSeats) -> T) -> Option<T> {
        self.copied_ai.get(&tenant).or_else(|| self.ai.get(&tenant)).map(|seats| read(&seats))
    }

    /// Whether a seat is an AI agent's.
    pub fn is_ai(&self, tenant: TenantId, seat: SeatId) -> bool {
        self.ai_seats(tenant, |seats| seats.now.contains(&seat)).unwrap_or(false)
    }

    /// Tells the table, for each of a tenant's seats, whether it is an AI agent's now and when that changed, oldest first.
    pub fn set_ai_timelines(&self, tenant: TenantId, seats: AiTimelines) {
        let seats = seats.into_iter().map(|(seat, (is_ai_now, changes))| (seat, Timeline { is_ai_now, changes }));
        self.ai.entry(tenant).or_default().timelines = seats.collect();
        self.note_change(tenant);
    }

    fn note_change(&self, tenant: TenantId) {
        self.changed.lock().insert(tenant);
        self.has_changed.notify_one();
    }

    /// Waits for changes to this node's own tenants. For one caller.
    pub(crate) async fn changed_tenants(&self) -> BTreeSet<TenantId> {
        self.has_changed.notified().await;
        std::mem::take(&mut *self.changed.lock())
    }

    /// What this node itself has said of a tenant.
    pub(crate) fn export(&self, tenant: TenantId) -> TenantNames {
        let symbols = self.by_tenant.get(&(tenant, Origin::ThisNode)).map(|symbols| symbols.value().clone()).unwrap_or_default();
        let declared = symbols.iter().filter_map(|symbol| Some(self.declared.get(symbol)?.0.to_string())).collect();
        TenantNames { declared, ai: self.ai.get(&tenant).map(|seats| seats.value().clone()).unwrap_or_default() }
    }

    /// Takes what a tenant's shard has exported, or with none forgets it.
    pub(crate) fn import(&self, tenant: TenantId, names: Option<&TenantNames>) {
        self.declare_from((tenant, Origin::Copy), names.map(|names| names.declared.as_slice()).unwrap_or_default());
        match names {
            Some(names) => drop(self.copied_ai.insert(tenant, names.ai.clone())),
            None => drop(self.copied_ai.remove(&tenant)),
        }
        self.agents.insert(tenant, AgentNames::default());
    }

    /// Take it before asking the router: an answer that a change overtakes is then stored where nobody looks.
    pub(crate) fn agent_names(&self, tenant: TenantId) -> Option<AgentNames> {
        self.agents.get(&tenant).map(|names| Arc::clone(&names))
    }

    /// Empties the table's cache of a tenant's agents' names. Nothing is cached before the first call; from then on, call it whenever an
    /// agent changes.
    pub fn reset_agent_names(&self, tenant: TenantId) {
        self.agents.insert(tenant, AgentNames::default());
        self.note_change(tenant);
    }

    /// Whether an AI agent had the seat when it wrote an item of this time.
    pub(crate) fn was_ai(&self, tenant: TenantId, seat: SeatId, at: Timestamp) -> bool {
        let known = self.ai_seats(tenant, |AiSeats { timelines, .. }| {
            let (_, timeline) = &timelines[timelines.binary_search_by_key(&seat, |(seat, _)| *seat).ok()?];
            let later = timeline.changes.iter().filter(|change| **change >= at).count();
            Some(timeline.is_ai_now != (later % 2 == 1))
        });
        known.flatten().unwrap_or_else(|| self.is_ai(tenant, seat))
    }

    /// How many names it holds.
    pub fn len(&self) -> usize {
        self.configured.len() + self.learned.len()
    }

    /// Whether it holds none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_unknown_none_and_limit() {
        let table = NameTable::new(["retail", ""]);
        assert_eq!(table.text(symbol("retail")).as_deref(), Some("retail"));
        assert_eq!(table.text(0), None);
        assert_eq!(table.text(5).as_deref(), Some("#0000000000000005"));
        for i in 0..10 * NAMES_MAX {
            table.learn(&format!("n{i}"));
        }
        assert!((NAMES_MAX / 2..=NAMES_MAX + 1).contains(&table.len()));
    }

    #[test]
    fn declared_names_outlast_any_number_of_others() {
        let table = NameTable::default();
        let flood = || (0..2 * NAMES_MAX).for_each(|i| table.learn(&format!("n{i}")));
        let knows = |name| table.text(symbol(name)).as_deref() == Some(name);
        table.declare(TenantId(1), &["shared".into(), "own".into()]);
        table.declare(TenantId(2), &["shared".into()]);
        flood();
        table.declare(TenantId(1), &[]);
        assert!(knows("shared") && knows("own"));
        flood();
        assert!(knows("shared") && !knows("own"));
    }

    #[test]
    fn a_copy_outlasts_what_the_node_forgets_of_a_tenant_that_left() {
        let (table, tenant, seat) = (NameTable::default(), TenantId(1), SeatId(9));
        table.declare(tenant, &["sales".into()]);
        table.mark_ai(tenant, seat);
        table.set_ai_timelines(tenant, BTreeMap::from([(seat, (true, vec![Timestamp(50)]))]));
        table.import(tenant, Some(&table.export(tenant)));
        table.declare(tenant, &[]);
        table.unmark_ai(tenant, seat);
        table.set_ai_timelines(tenant, BTreeMap::new());
        (0..2 * NAMES_MAX).for_each(|i| table.learn(&format!("n{i}")));
        assert_eq!(table.text(symbol("sales")).as_deref(), Some("sales"));
        assert!(
            table.is_ai(tenant, seat) && table.was_ai(tenant, seat, Timestamp(60)) && !table.was_ai(tenant, seat, Timestamp(40))
        );
        assert_eq!(table.export(tenant), TenantNames::default(), "a copy is not passed on");
        table.import(tenant, None);
        assert!(!table.is_ai(tenant, seat));
    }

    #[test]
    fn a_full_table_learns_new_names_and_keeps_those_in_use() {
        let table = NameTable::new(["retail"]);
        table.learn("lunch");
        for i in 0..3 * NAMES_MAX {
            let name = format!("n{i}");
            table.learn(&name);
            assert_eq!(table.text(symbol(&name)).as_deref(), Some(name.as_str()));
            assert_eq!(table.text(symbol("lunch")).as_deref(), Some("lunch"));
            assert!(table.len() <= NAMES_MAX + 1);
        }
        assert_eq!(table.text(symbol("retail")).as_deref(), Some("retail"));
    }
}
