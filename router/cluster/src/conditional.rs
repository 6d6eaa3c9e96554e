//! Entries that the leader logs only if a [`Condition`] holds: policy activations and new tenants.
//!
//! Two nodes that each checked their own replica could both find the same policy active, and one change would be lost. So the
//! condition travels with the entry, and the leader checks and logs one such entry at a time.

use super::messages::packed;
use super::placement::PlacementError;
use super::{Cluster, peers};
use serde::{Deserialize, Serialize};
use tidegate_cell::cell::{CellHandle, TENANTS_MAX};
use tidegate_core::Tenant;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::port::PortError;
use tidegate_model::{TenantId, codec};

/// The first byte of a forwarded entry with a condition. It is no format of the entry codec.
pub(super) const MARK: u8 = 0xff;

/// What must hold at the leader. Otherwise the outcome is [`Outcome::Conflict`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Condition {
    /// Nothing, but the entry cannot come between another one's check and its place in the log.
    Always,
    /// The hash of the active policy.
    Policy(Option<[u8; 32]>),
    /// The tenant does not exist, and the cell has room for it.
    NewTenant,
}

impl Cluster {
    /// As [`Self::submit`], with a condition.
    pub async fn submit_if(&self, tenant: TenantId, condition: Condition, input: &Input<'_>) -> Result<Outcome, PortError> {
        let mut entry = Vec::new();
        codec::encode(&mut entry, tenant, input);
        let message = [vec![MARK], packed(&condition), entry].concat();
        self.place(tenant).deliver(tenant, message, None, CellHandle::submit).await
    }

    /// Has a majority record that a tenant's home is this cell, so that no configuration can create it again in another cell. It waits
    /// for as long as there is no majority.
    pub async fn record_home(&self, tenant: TenantId) -> Result<(), PlacementError> {
        let site = &self.inner.site;
        let Some(register) = site.register.get() else { return Ok(()) };
        let mut cells = vec![Vec::new(); site.lookouts.len()];
        cells[super::place_of(self.cell()).unwrap_or(0)].push(tenant);
        let voting = site.voting(&self.inner.nodes.load());
        register.agree(&super::Placement::of(&cells)?, &*site.transport, self.inner.me, &voting).await
    }

    /// Takes what follows [`MARK`]. It runs in a task of its own: a caller who gives up must not let the next check pass early.
    pub(super) async fn give_if(&self, message: &[u8]) -> Result<Outcome, PortError> {
        let (cluster, message) = (self.clone(), message.to_vec());
        self.inner.runtime.spawn(async move { cluster.check_and_log(&message).await }).await.unwrap_or(Err(PortError::Closed))
    }

    async fn check_and_log(&self, message: &[u8]) -> Result<Outcome, PortError> {
        let invalid = |error: &dyn std::fmt::Display| PortError::Invalid { what: format!("input: {error}") };
        let (condition, entry) = postcard::take_from_bytes(message).map_err(|error| invalid(&error))?;
        let entry = codec::decode(entry).map_err(|error| invalid(&error))?;
        let not_leader = Err(PortError::AskAgain { leader: None });
        let _one_at_a_time = self.inner.conditional.lock().await;
        let Some(cell) = self.inner.cell.get() else { return not_leader };
        let (tenant, term) = (entry.tenant, cell.term());
        if !peers::leads(cell) {
            return not_leader;
        }
        match (condition, &entry.input) {
            (Condition::NewTenant, _) if cell.is_deleted(tenant) => Ok(Outcome::Conflict),
            (Condition::NewTenant, _) if cell.knows(tenant) || cell.known_tenants().len() >= TENANTS_MAX => Ok(Outcome::Conflict),
            (Condition::NewTenant, Input::Admin(Admin::Limits(limits))) => cell.create_tenant(tenant, *limits).await,
            _ if !self.has(tenant) => Ok(Outcome::Refused(Refusal::Elsewhere)),
            (Condition::Always, input) => cell.submit(tenant, input).await,
            (Condition::Policy(expected), input @ Input::Admin(Admin::Policy { hash, .. })) => {
                match cell.query(tenant, Tenant::policy_hash).await? {
                    _ if cell.term() != term => not_leader,
                    active if active == expected => cell.submit(tenant, input).await,
                    // The answer to an earlier attempt was lost.
                    active if active == Some(*hash) => Ok(Outcome::Duplicate { n: 0 }),
                    _ => Ok(Outcome::Conflict),
                }
            }
            _ => Err(invalid(&"the condition does not apply to this entry")),
        }
    }
}
