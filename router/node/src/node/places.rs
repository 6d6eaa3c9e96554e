//! A tenant's two cells, seen from any of them: its home, which has its keys, files and webhooks, and the place where it is decided now.
//!
//! They are one until it moves (`tidegate_cluster`). A node alone is both for everybody. It refuses to know how a tenant moves.

use super::NodeHandle;
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_cell::cell::{Ask, ExplainError, Explained};
use tidegate_cluster::{Atlas, Cluster, Leg, Residence, place_of};
use tidegate_core::explain::LOOKS_MAX;
use tidegate_model::{CellId, TenantId};

impl NodeHandle {
    pub(super) fn atlas(&self) -> Option<&Arc<Atlas>> {
        Some(self.cluster()?.atlas())
    }

    /// The node's part in another cell; in this one when there is no such.
    pub(super) fn beside(&self, cell: Option<CellId>) -> Self {
        let other = || self.inner.siblings.get()?.get(place_of(cell?)?)?.upgrade();
        other().unwrap_or_else(|| self.clone())
    }

    /// The node's part in the cell that decides for a tenant.
    pub(super) fn at(&self, tenant: TenantId) -> Self {
        self.beside(self.atlas().and_then(|atlas| atlas.place(tenant)).map(|(cell, _)| cell))
    }

    /// Where a tenant has been, and last where it is; empty when it has never moved.
    pub(super) fn legs(&self, tenant: TenantId) -> Vec<Leg> {
        self.atlas().map(|atlas| atlas.legs(tenant)).unwrap_or_default()
    }

    /// Whether a tenant has gone to another shard.
    pub(super) fn has_left(&self, tenant: TenantId) -> bool {
        self.cluster().is_some_and(|cluster| Residence::new(cluster, tenant).has_left())
    }

    /// Whether it has, or is paused on its way there.
    pub(super) fn is_exported(&self, tenant: TenantId) -> bool {
        self.cluster().is_some_and(|cluster| Residence::new(cluster, tenant).is_exported())
    }

    /// The tenants whose inputs this node gives to this cell, in order. One that is on its way counts where it comes from.
    pub fn residents(&self) -> Vec<TenantId> {
        let mut known = self.cell().known_tenants();
        if let Some(cluster) = self.cluster() {
            // A tenant that no configuration names was created in cell 1.
            let first = self.beside(Some(CellId(1)));
            known.retain(|tenant| match cluster.atlas().place(*tenant) {
                Some((cell, _)) => cell == cluster.cell(),
                None => cluster.cell() == CellId(1) || !first.has_tenant(*tenant),
            });
        }
        known
    }

    /// Resolves once a move or a new tenant has made [`Self::residents`] other ones than `known`.
    pub async fn residents_after(&self, known: &[TenantId]) -> Vec<TenantId> {
        let mut redrawn = self.atlas().map(|atlas| atlas.watch());
        loop {
            let (created, residents) = (self.cell().next_move(), self.residents());
            if residents != known {
                return residents;
            }
            tokio::select! {
                true = created => {}
                Some(()) = async { redrawn.as_mut()?.changed().await.ok() } => {}
                else => std::future::pending().await,
            }
        }
    }

    /// As [`CellHandle::explain`](tidegate_cell::cell::CellHandle::explain), from the logs of all cells that had the contact.
    pub async fn explain(&self, ask: Ask) -> Result<Explained, ExplainError> {
        let visited: BTreeSet<CellId> = self.legs(ask.tenant).iter().map(|leg| leg.cell).filter(|cell| !cell.is_none()).collect();
        let here = self.at(ask.tenant);
        let mut told = here.cell().explain(ask).await;
        if !matches!(told, Ok(_) | Err(ExplainError::Forgotten { .. })) {
            return told;
        }
        for cell in visited.into_iter().filter(|cell| Some(*cell) != here.cluster().map(Cluster::cell)) {
            told = match (self.beside(Some(cell)).cell().explain(ask).await, told) {
                (Ok(one), Ok(other)) => Ok(joined(one, other)),
                (Ok(one), Err(_)) => Ok(one),
                // It was never open there, or has left that log.
                (Err(ExplainError::UnknownContact { .. } | ExplainError::Forgotten { .. }), told) => told,
                (Err(error), _) => return Err(error),
            };
        }
        told
    }
}

/// One story of what two logs tell.
fn joined(one: Explained, other: Explained) -> Explained {
    let (mut story, more) = (one.story, other.story);
    story.asked_at = story.asked_at.into_iter().chain(more.asked_at).min();
    story.looks.extend(more.looks);
    story.looks.sort_by_key(|look| look.at);
    story.looks.truncate(LOOKS_MAX);
    story.looks_total += more.looks_total;
    story.overtaken.extend(more.overtaken);
    story.overtaken.sort_by_key(|first| first.at);
    story.overtaken_total += more.overtaken_total;
    story.left = story.left.or(more.left);
    Explained { story, is_whole: one.is_whole || other.is_whole, levels: one.levels.into_iter().chain(other.levels).collect() }
}
