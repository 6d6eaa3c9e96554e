//! [`Account`]: which tenant's account a channel is working for.

use tidegate_model::{AccountId, TenantId};

/// A channel account as a provider has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Account {
    /// The tenant.
    pub tenant: TenantId,
    /// The account.
    pub account: AccountId,
    /// Its public name, the last part of its callback's path: unlike any other of the node.
    pub name: String,
}
