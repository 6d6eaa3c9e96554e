//! One replica's machines: a tenant each, driven entry by entry, kept and restored.
//!
//! The judge drives a set of its own, straight through the log and never restored; a node's must say the same at every entry. A panic inside
//! a decision is caught as it is live; one that nobody planted is a fault of the core and is kept for the judge.

use crate::core_rig::planted::{Bent, Plant};
use std::cell::RefCell;
use std::collections::BTreeMap;
use tidegate_core::{Guard, SEM_VERSION, Tenant};
use tidegate_matcher::guard::{catch_plan, last_panic};
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Input, SeatAct};
use tidegate_model::output::Output;
use tidegate_model::{ConversationId, TenantId};

/// What a planted panic says.
const PLANTED: &str = "planted";

thread_local! {
    static SURPRISE: RefCell<Option<String>> = const { RefCell::new(None) };
}

fn catch(plan: &mut dyn FnMut()) -> bool {
    let whole = catch_plan(plan);
    if !whole {
        let said = last_panic().unwrap_or_default();
        if !said.starts_with(PLANTED) {
            SURPRISE.set(Some(said));
        }
    }
    whole
}

/// A panic inside a decision that nobody planted.
pub fn surprise() -> Option<String> {
    SURPRISE.take()
}

/// One conversation in eight is poisonous, on every replica alike.
fn probe(conversation: ConversationId) {
    assert!(conversation.0 as u64 % 8 != 3, "{PLANTED}");
}

/// A set of machines at one entry, as bytes.
#[derive(Clone, Debug, Default)]
pub struct Kept(Vec<Vec<u8>>);

#[derive(Debug, Default)]
pub struct Machines {
    pub tenants: BTreeMap<TenantId, Tenant>,
    pub plant: Option<Plant>,
    /// Newest version of the deciding code that this replica's release knows.
    pub knows: u32,
    bent: Bent,
    is_poisonous: bool,
}

impl Machines {
    pub fn new(is_poisonous: bool, plant: Option<Plant>) -> Self {
        Self { is_poisonous, plant, knows: SEM_VERSION, ..Self::default() }
    }

    /// Handles one entry; what was said of it is appended to `said`.
    ///
    /// # Panics
    /// If the entry is the first of its tenant and brings no limits.
    pub fn handle(&mut self, entry: &Entry<'_>, said: &mut Vec<Output>) {
        if let Some(instead) = self.bent.swallows(self.plant, entry) {
            return said.extend(instead);
        }
        let (id, poisonous) = (entry.tenant, self.is_poisonous);
        let input = match entry.input {
            // A release refuses what it does not know.
            Input::Admin(Admin::Version(version)) if version > self.knows => Input::Admin(Admin::Version(u32::MAX)),
            input => input,
        };
        let tenant = self.tenants.entry(id).or_insert_with(|| {
            let Input::Admin(Admin::Limits(limits)) = entry.input else { panic!("a tenant begins with its limits") };
            let mut tenant = Tenant::new(id, limits, Guard(catch));
            tenant.set_probe(poisonous.then_some(probe));
            tenant
        });
        tenant.handle(entry.at, entry.seq, input);
        said.extend(std::iter::from_fn(|| tenant.poll_output()));
        if self.plant.is_some() {
            self.leak(entry);
            self.bent.bends(self.plant, entry, said);
        }
    }

    /// The planted bug of a seat's pause that reaches the neighbours.
    fn leak(&mut self, entry: &Entry<'_>) {
        let pauses = matches!(entry.input, Input::Seat(seat) if matches!(seat.act, SeatAct::Pause { .. }));
        if self.plant != Some(Plant::LetsTenantsTouch) || !pauses {
            return;
        }
        for (_, neighbour) in self.tenants.iter_mut().filter(|(id, _)| **id != entry.tenant) {
            neighbour.handle(entry.at, entry.seq, entry.input);
            while neighbour.poll_output().is_some() {}
        }
    }

    pub fn keep(&self) -> Kept {
        let bytes = |tenant: &Tenant| {
            let mut bytes = Vec::new();
            tenant.snapshot(&mut bytes);
            bytes
        };
        Kept(self.tenants.values().map(bytes).collect())
    }

    /// Becomes what was kept.
    ///
    /// # Panics
    /// If a machine does not read its own snapshot.
    pub fn restore(&mut self, kept: &Kept) {
        let tenants = kept.0.iter().map(|bytes| {
            let mut tenant = Tenant::restore(bytes, Guard(catch)).expect("a machine reads its own snapshot");
            tenant.set_probe(self.is_poisonous.then_some(probe));
            (tenant.id(), tenant)
        });
        self.tenants = tenants.collect();
    }

    /// The planted bug of one replica whose decisions panic where the others' do not.
    pub fn panics_alone(&mut self) {
        for tenant in self.tenants.values_mut() {
            tenant.set_probe(Some(probe));
        }
    }
}
