//! [`Family`]: the large records that a feature keeps for a tenant, under one kind.

use tidegate_feature::kinds;
use tidegate_feature::kinds::{Kind, Layout};
use tidegate_model::TenantId;
use tidegate_router::documents::{Documents, WithRecords as _};

/// Records that share a kind, by its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Family(u8);

impl Family {
    /// The records under a kind whose layout is [`Layout::Root`].
    pub const fn of(root: &Kind) -> Self {
        assert!(matches!(root.layout, Layout::Root));
        Self(root.number)
    }

    /// All that the registry has.
    pub fn all() -> impl Iterator<Item = Self> {
        kinds::ALL.iter().filter(|kind| kind.layout == Layout::Root).map(Self::of)
    }

    /// The number of its kind.
    pub const fn root_kind(self) -> u8 {
        self.0
    }

    /// Whether this node's copy has a record whose `kind/key` begins with `prefix`, or cannot be read just now. Blocking.
    pub fn may_have(self, documents: &Documents, tenant: TenantId, prefix: &str) -> bool {
        let found = documents.ordered().records().and_then(|records| records.outline(tenant, self.0, prefix.as_bytes()).ok());
        found.is_none_or(|found| !found.is_empty())
    }
}
