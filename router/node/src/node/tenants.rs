//! Creates a tenant while the node runs.
//!
//! The tenant exists only in the log of its home, the cell that had the least load, so it needs no configuration after a restart. Every step can be
//! repeated: a second call finishes a creation that was interrupted.

use super::{ActivateError, BootstrapError, Cells, NodeHandle, TenantConfig, bootstrap};
use std::time::Duration;
use tidegate_cell::cell::TENANTS_MAX;
use tidegate_cluster::{Condition, PlacementError};
use tidegate_model::input::{Admin, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;

/// How long a majority may take to record the tenant's home.
const RECORD_WITHIN: Duration = Duration::from_secs(8);
/// So many open contacts weigh as much as one tenant. A coarse measure lets nodes that create one tenant at once agree on its cell.
const CONTACTS_PER_TENANT: u64 = 100;
const NO_LEADER: PortError = PortError::AskAgain { leader: None };

/// Why a tenant was not created, or not completely.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CreateTenantError {
    /// There is no room.
    #[error("every cell has {TENANTS_MAX} tenants, which is the limit")]
    TooMany,
    /// The process cannot reserve the tenant's tables.
    #[error(
        "this node cannot reserve memory for another tenant of this size; choose a smaller size, or raise its address space limit"
    )]
    NoMemory,
    /// The id has another home.
    #[error("this id belongs to a tenant that is or was configured for another cell; choose another id")]
    Taken,
    /// The log did not take an entry.
    #[error("the tenant could not be logged: {0:?}")]
    Port(PortError),
    /// Its home was not recorded.
    #[error(transparent)]
    Placement(PlacementError),
    /// An account, the policy or an agent was refused.
    #[error(transparent)]
    Bootstrap(BootstrapError),
}

use CreateTenantError::Port;

impl Cells {
    /// Creates a tenant, and returns whether it is new. One that has a policy already is left as it is.
    ///
    /// # Errors
    /// [`CreateTenantError`]. The tenant may exist without a policy then.
    pub async fn create_tenant(&self, config: TenantConfig) -> Result<bool, CreateTenantError> {
        self.create_in(config, None).await
    }

    /// In `home`, or else in the cell with the least load.
    pub(crate) async fn create_in(&self, config: TenantConfig, home: Option<&NodeHandle>) -> Result<bool, CreateTenantError> {
        let tenant = config.id;
        if let Some(cluster) = self.first().cluster() {
            cluster.catch_up_all().await.map_err(Port)?;
            // Until then a configured tenant may still lack its own policy.
            if !self.is_ready() {
                return Err(Port(NO_LEADER));
            }
        }
        if self.is_deleted(tenant) {
            return Err(Port(PortError::Deleted));
        }
        let is_new = !self.of(tenant).has_tenant(tenant) && self.place_new_tenant(&config, home).await?;
        let node = self.of(tenant);
        if node.policy_hash(tenant).await.map_err(Port)?.is_some() {
            return Ok(is_new);
        }
        // Refused if the leader has raised it further already.
        node.submit(tenant, &Input::Admin(Admin::Version(self.agreed_version().await))).await.map_err(Port)?;
        match bootstrap::bootstrap(node, config).await {
            Ok(()) | Err(BootstrapError::Policy { cause: ActivateError::Changed { .. } | ActivateError::UnderWay, .. }) => {
                Ok(is_new)
            }
            Err(BootstrapError::Port { cause, .. } | BootstrapError::Policy { cause: ActivateError::Port(cause), .. }) => {
                Err(Port(cause))
            }
            Err(error) => Err(CreateTenantError::Bootstrap(error)),
        }
    }

    /// Logs a new tenant in `home` or the cell with the least load, unless an earlier attempt has recorded another home for it.
    async fn place_new_tenant(&self, config: &TenantConfig, home: Option<&NodeHandle>) -> Result<bool, CreateTenantError> {
        let home = match home {
            Some(home) => home,
            None => self.least_loaded().await.map_err(Port)?,
        };
        let mut logged = home.log_new_tenant(config).await;
        if let Err(CreateTenantError::Placement(PlacementError::Tenant { lives, .. })) = logged {
            logged = self.get(lives).ok_or(CreateTenantError::Taken)?.log_new_tenant(config).await;
        }
        match logged {
            Err(CreateTenantError::Placement(PlacementError::Tenant { .. })) => Err(CreateTenantError::Taken),
            logged => logged,
        }
    }

    /// Among the cells that have room, if any has.
    async fn least_loaded(&self) -> Result<&NodeHandle, PortError> {
        let mut loads = Vec::new();
        for node in self.all().iter().filter(|node| self.all().len() > 1 && node.cell().known_tenants().len() < TENANTS_MAX) {
            loads.push((node.cell().tenants().len() as u64 + node.cell().open_contacts().await? / CONTACTS_PER_TENANT, node));
        }
        Ok(loads.into_iter().min_by_key(|(load, _)| *load).map_or(self.first(), |(_, node)| node))
    }
}

/// Whether the process could reserve a new tenant's tables. A logged entry that cannot be applied would stop every later start.
///
/// Snapshots and the history each hold a copy of all tenants at times, so there must be room for those too.
pub(super) fn can_reserve(limits: &Limits) -> bool {
    can_reserve_conversations(limits.conversations as usize)
}

/// Whether the process could reserve tables for so many more conversations, and for their copies.
pub fn can_reserve_conversations(conversations: usize) -> bool {
    const BYTES_PER_CONVERSATION: usize = 1_024;
    const COPIES: usize = 3;
    const TABLES_MAX: usize = 64;
    // Allocators write their own records into smaller blocks, and those pages would stay resident.
    const TABLE_BYTES_MIN: usize = 2 << 20;
    let needed = conversations * BYTES_PER_CONVERSATION;
    if address_space().is_some_and(|(used, limit)| (used + needed) * COPIES > limit) {
        return false;
    }
    let count = (needed / TABLE_BYTES_MIN).clamp(1, TABLES_MAX);
    let mut tables = vec![Vec::<u8>::new(); COPIES * count];
    let fits = tables.iter_mut().all(|table| table.try_reserve_exact(needed / count).is_ok());
    // The compiler may drop allocations that nobody uses.
    std::hint::black_box(tables);
    fits
}

/// The bytes of address space that the process uses and may use, where Linux limits them.
fn address_space() -> Option<(usize, usize)> {
    let number = |file: &str, label: &str| -> Option<usize> {
        std::fs::read_to_string(file).ok()?.split_once(label)?.1.split_whitespace().next()?.parse().ok()
    };
    let limit = number("/proc/self/limits", "Max address space")?;
    Some((number("/proc/self/status", "VmSize:")? * 1_024, limit))
}

impl NodeHandle {
    /// Logs a tenant's first entry; false if another node was quicker.
    async fn log_new_tenant(&self, config: &TenantConfig) -> Result<bool, CreateTenantError> {
        if self.cell().known_tenants().len() >= TENANTS_MAX {
            return Err(CreateTenantError::TooMany);
        }
        if !can_reserve(&config.limits) {
            return Err(CreateTenantError::NoMemory);
        }
        let Some(cluster) = self.cluster() else {
            return self.cell().create_tenant(config.id, config.limits).await.map(|_| true).map_err(Port);
        };
        let recorded = tokio::time::timeout(RECORD_WITHIN, cluster.record_home(config.id)).await.map_err(|_| Port(NO_LEADER))?;
        recorded.map_err(CreateTenantError::Placement)?;
        match cluster.submit_if(config.id, Condition::NewTenant, &Input::Admin(Admin::Limits(config.limits))).await {
            Ok(outcome) if self.has_tenant(config.id) => Ok(outcome != Outcome::Conflict),
            // This node is behind, or the last place has just gone.
            Ok(_) => Err(Port(NO_LEADER)),
            Err(error) => Err(Port(error)),
        }
    }
}
