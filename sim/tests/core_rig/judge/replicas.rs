//! Replicas say the same at every entry, restored ones included, and a new leader finds open what is open (I8, I15, I16).
//!
//! Source: DESIGN §13, and §3 for what a new leader emits again. The judge's own machines go straight through the log; what they have said up
//! to an entry is kept as a [`Mark`]. Every sixteenth one holds a digest of the whole state: a chain proves the path, this the place.

use crate::core_rig::machines::Machines;
use std::collections::BTreeMap;
use tidegate_core::{Digests, Ledger, Tenant};
use tidegate_model::{EffectId, TenantId};

/// Entries between two digests of the whole state.
const WHOLE_EVERY: u64 = 16;

/// A machine after an entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Mark {
    tenant: TenantId,
    digests: Digests,
    /// Counters are state, too: a replay counts nothing twice.
    ledger: Ledger,
    whole: Option<u64>,
}

impl Mark {
    fn of(tenant: &Tenant, entry: u64) -> Self {
        let whole = entry.is_multiple_of(WHOLE_EVERY).then(|| tenant.full_digest());
        Self { tenant: tenant.id(), digests: tenant.digests(), ledger: tenant.ledger(), whole }
    }
}

#[derive(Debug, Default)]
pub struct Replicas {
    marks: BTreeMap<u64, Mark>,
    /// Sums of open rows, by tenant and entry.
    rows: BTreeMap<(TenantId, u64), u64>,
}

impl Replicas {
    pub fn mark(&mut self, entry: u64, tenant: &Tenant, rows: u64) {
        self.marks.insert(entry, Mark::of(tenant, entry));
        self.rows.insert((tenant.id(), entry), rows);
    }

    /// A node has handled an entry.
    pub fn agrees(&self, node: usize, entry: u64, machines: &Machines) -> Result<(), String> {
        let expected =
            self.marks.get(&entry).ok_or_else(|| format!("I16: node {node} handled entry {entry} before it was committed"))?;
        let found = machines.tenants.get(&expected.tenant).map(|tenant| Mark::of(tenant, entry));
        if found.as_ref() == Some(expected) {
            return Ok(());
        }
        Err(format!("I16: node {node} differs: {found:?} and not {expected:?}"))
    }

    /// A new leader that stands at `entry` says what is open.
    pub fn finds_open(&self, entry: u64, tenant: TenantId, rows: impl Iterator<Item = EffectId>) -> Result<(), String> {
        let newest = self.rows.range(..=(tenant, entry)).next_back().filter(|((of, _), _)| *of == tenant);
        let expected = newest.map_or(0, |(_, sum)| *sum);
        if super::effects::sum_of(rows) == expected {
            return Ok(());
        }
        Err(format!("I15: the leader that begins at entry {entry} does not find open what is open"))
    }
}
