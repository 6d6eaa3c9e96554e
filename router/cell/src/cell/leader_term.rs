//! How a change of leaders passes through a cell: in the order of the log, behind everything that was committed before it.
//!
//! ```text
//! log ─ Turn ─ proposer ─ Step ─ apply ─ Change ─ egress ─ Accession ─ proposer: first entries, the intake opens
//! ```
//!
//! So a new leader has decided and told everything of earlier terms before it proposes, and its first entries are made from the
//! very machines that stand there. Effects that are open go out again on the way: whoever led before may not have come to them.
//! It refuses to know why somebody leads.

use super::batch::Committed;
use super::config::TenantSeed;
use super::machines::Machines;
use super::restore::Restore;
use std::collections::BTreeSet;
use tidegate_core::SEM_VERSION;
use tidegate_model::codec;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::Output;
use tidegate_model::{Millis, Seq, TenantId, Term};

/// The oldest version of the deciding code by which a node serves. Older ones only replay their logs.
pub const OLDEST_SERVED_VERSION: u32 = 11;

/// What the proposer passes on to apply.
pub(crate) enum Step {
    /// Durable entries.
    Batch(Committed),
    /// This node leads in a term. Without `begins` it did so before, and only effects were held back.
    Lead { term: Term, begins: bool },
    /// It does not lead.
    Follow,
    /// The state is to be loaded from the newest kept snapshot.
    Load,
    /// The state is not the others': nothing is decided on it any more.
    Void(String),
}

/// What apply passes on to the egress behind the last outputs of a reign.
pub(crate) enum Change {
    /// This node leads.
    Lead {
        term: Term,
        /// Open effects, by tenant.
        effects: Vec<(TenantId, Vec<Output>)>,
        /// What the proposer needs, when a term begins.
        accession: Option<Accession>,
    },
    /// It does not lead.
    Follow,
}

/// What a new leader begins with.
pub(crate) struct Accession {
    pub term: Term,
    /// The place of its first entry.
    pub next: Seq,
    /// The cell's own first entries, unstamped.
    pub first: Vec<Vec<u8>>,
}

/// The cell's own first entries of a term: the term to every tenant, tenants that the log does not know, and the version of the deciding
/// code. That is the newest when the node is `alone`. Among several it is the oldest that serves, until all know a newer one (`tidegate_cluster`).
pub(crate) fn first_entries(
    seeds: &[TenantSeed],
    restore: Option<&Restore>,
    machines: &Machines,
    term: Term,
    gap: Millis,
    alone: bool,
) -> Vec<Vec<u8>> {
    let mut entries = restore.map(|restore| restore.entries(machines)).unwrap_or_default();
    let mut add = |tenant, input: &Input<'_>| {
        let mut bytes = Vec::new();
        codec::encode(&mut bytes, tenant, input);
        entries.push(bytes);
    };
    let least = if alone { SEM_VERSION } else { OLDEST_SERVED_VERSION };
    let version = Input::Admin(Admin::Version(least));
    // A term begins with at least one entry, so the first tenant counts even if it was deleted.
    for (_, (id, tenant)) in machines.iter().enumerate().filter(|(place, (_, tenant))| *place == 0 || !tenant.is_deleted()) {
        add(id, &Input::LeaderStarted { term, gap });
        if tenant.version() < least {
            add(id, &version);
        }
    }
    let mut created = BTreeSet::new();
    for seed in seeds {
        if machines.get(seed.id).is_none() && created.insert(seed.id) {
            add(seed.id, &Input::Admin(Admin::Limits(seed.limits)));
            add(seed.id, &Input::LeaderStarted { term, gap: Millis(0) });
            add(seed.id, &version);
        }
    }
    entries
}

/// Every open effect, by tenant.
pub(crate) fn open_effects(machines: &Machines) -> Vec<(TenantId, Vec<Output>)> {
    let opened = |(id, valid_until, effect)| Output::EffectOpened { id, valid_until, effect };
    let effects = machines.iter().map(|(id, tenant)| (id, tenant.open_effects().into_iter().map(opened).collect::<Vec<_>>()));
    effects.filter(|(_, effects)| !effects.is_empty()).collect()
}
