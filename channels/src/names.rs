//! Names behind symbols: inputs and transcripts carry queues and reasons as 64-bit symbols, people read text.
//!
//! Names from the configuration and those that a tenant's policy declares stay. Others, such as the reasons that desks use, make room for new ones once the table is full, the
//! least recently used first. It refuses to guess:
//! an unknown symbol is shown as `#` and sixteen hexadecimal digits. It also knows which seats are AI agents', because whoever reads their words
//! is told so. Lookups are for display only; no decision reads them.

use dashmap::{DashMap, DashSet};
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_model::name::symbol;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::{ReasonName, SeatId, TenantId, Timestamp};

/// Names that the table holds at most, beside those that it was made with.
pub const NAMES_MAX: usize = 4_096;

#[derive(Debug)]
struct Timeline {
    is_ai_now: bool,
    changes: Vec<Timestamp>,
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
    by_tenant: DashMap<TenantId, Vec<u64>>,
    learned: DashMap<u64, Learned>,
    uses: AtomicU64,
    ai: DashSet<(TenantId, SeatId)>,
    timelines: DashMap<TenantId, Box<[(SeatId, Timeline)]>>,
    /// Only of tenants whose host reports every change to their agents.
    agents: DashMap<TenantId, AgentNames>,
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
    pub(crate) fn declare(&self, tenant: TenantId, names: &[String]) {
        for name in names {
            self.declared.entry(symbol(name)).or_insert_with(|| (Arc::from(name.as_str()), 0)).1 += 1;
        }
        let before = self.by_tenant.insert(tenant, names.iter().map(|name| symbol(name)).collect());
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
        self.ai.insert((tenant, seat));
    }

    pub(crate) fn unmark_ai(&self, tenant: TenantId, seat: SeatId) {
        self.ai.remove(&(tenant, seat));
    }

    /// Whether a seat is an AI agent's.
    pub fn is_ai(&self, tenant: TenantId, seat: SeatId) -> bool {
        self.ai.contains(&(tenant, seat))
    }

    pub(crate) fn set_ai_timelines(&self, tenant: TenantId, seats: AiTimelines) {
        if seats.is_empty() {
            self.timelines.remove(&tenant);
        } else {
            let seats = seats.into_iter().map(|(seat, (is_ai_now, changes))| (seat, Timeline { is_ai_now, changes }));
            self.timelines.insert(tenant, seats.collect());
        }
    }

    /// Take it before asking the router: an answer that a change overtakes is then stored where nobody looks.
    pub(crate) fn agent_names(&self, tenant: TenantId) -> Option<AgentNames> {
        self.agents.get(&tenant).map(|names| Arc::clone(&names))
    }

    pub(crate) fn reset_agent_names(&self, tenant: TenantId) {
        self.agents.insert(tenant, AgentNames::default());
    }

    /// Whether an AI agent had the seat when it wrote an item of this time.
    pub(crate) fn was_ai(&self, tenant: TenantId, seat: SeatId, at: Timestamp) -> bool {
        let known = self.timelines.get(&tenant).and_then(|seats| {
            let (_, timeline) = &seats[seats.binary_search_by_key(&seat, |(seat, _)| *seat).ok()?];
            let later = timeline.changes.iter().filter(|change| **change >= at).count();
            Some(timeline.is_ai_now != (later % 2 == 1))
        });
        known.unwrap_or_else(|| self.is_ai(tenant, seat))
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
