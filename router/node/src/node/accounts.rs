//! The health of a node's provider accounts, for status and metrics.
//!
//! The router does not know any provider. Whoever runs the accounts registers a function that reports on them.

use super::NodeHandle;
use tidegate_model::ids::TenantId;

/// One account at a provider, as this node sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct AccountStatus {
    /// Its tenant.
    pub tenant: TenantId,
    /// Its configured name.
    pub name: String,
    /// Whether it cannot send replies or fetch messages.
    pub is_failing: bool,
    /// Its most recent error, with the Unix time in seconds.
    pub last_error: Option<(String, u64)>,
    /// Counts of callbacks, messages and files, by name.
    pub inbound: Vec<(&'static str, u64)>,
    /// Counts of attempts to send, by result.
    pub replies: Vec<(&'static str, u64)>,
    /// For a mailbox that is fetched: seconds since it was last read to its end.
    pub fetch_age_s: Option<u64>,
    /// For a telephone line: the kind and the name of each watched trunk and registering phone, and whether it is reachable.
    pub peers: Vec<(&'static str, String, bool)>,
}

impl AccountStatus {
    /// A healthy account that has done nothing yet.
    pub fn new(tenant: TenantId, name: impl Into<String>) -> Self {
        Self {
            tenant,
            name: name.into(),
            is_failing: false,
            last_error: None,
            inbound: Vec::new(),
            replies: Vec::new(),
            fetch_age_s: None,
            peers: Vec::new(),
        }
    }
}

pub(super) type Reporter = Box<dyn Fn() -> Vec<AccountStatus> + Send + Sync>;

impl NodeHandle {
    /// Registers the function that reports on this cell's accounts. Only the first call has an effect. The function must not
    /// keep the node alive.
    pub fn report_accounts_with(&self, report: impl Fn() -> Vec<AccountStatus> + Send + Sync + 'static) {
        let _already = self.inner.accounts.set(Box::new(report));
    }

    /// The accounts that this node runs for this cell. In a cluster only the leader runs any.
    pub fn accounts(&self) -> Vec<AccountStatus> {
        self.inner.accounts.get().map(|report| report()).unwrap_or_default()
    }
}
