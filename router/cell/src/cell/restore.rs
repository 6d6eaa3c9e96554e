//! What a cell logs first after a restore, before any timer, effect or input.

use super::machines::Machines;
use tidegate_core::Abode;
use tidegate_model::input::{Admin, Input, MoveAct};
use tidegate_model::{CellId, Seq, TenantId, codec};

/// A restore of a cell's log.
#[derive(Clone, Debug)]
pub struct Restore {
    /// The cell, numbered over all shards.
    pub cell: CellId,
    /// The last entry of the restored log. Once another has followed it, nothing is left to do.
    pub end: Seq,
    /// How many contact ids each tenant leaves out.
    pub skipped_contacts: u32,
    /// The tenants that have left the shard since the backup, each with a cell of its present shard.
    pub departed: Vec<(TenantId, CellId)>,
}

impl Restore {
    fn destination(&self, tenant: TenantId) -> Option<CellId> {
        self.departed.iter().find(|(departed, _)| *departed == tenant).map(|(_, to)| *to)
    }

    pub(crate) fn has_departed(&self, tenant: TenantId) -> bool {
        self.destination(tenant).is_some()
    }

    /// Unstamped. A departed tenant is exported, which stops it without dropping its state.
    pub(crate) fn entries(&self, machines: &Machines) -> Vec<Vec<u8>> {
        let resident = machines.iter().filter(|(_, tenant)| tenant.abode() == Abode::Here);
        let entries = resident.map(|(id, tenant)| {
            let input = match self.destination(id) {
                Some(to) => Input::Move(MoveAct::Export { number: tenant.moves().len() as u32 + 1, from: self.cell, to }),
                None => Input::Admin(Admin::SkipIds { contacts: self.skipped_contacts }),
            };
            let mut entry = Vec::new();
            codec::encode(&mut entry, id, &input);
            entry
        });
        entries.collect()
    }
}
