//! Who a customer is, over several channels: what can be proved, and by what.
//!
//! An identity is something that one person holds and another one cannot claim: a provider's id of him, an account at the
//! platform's own site, a telephone. Logs and machines know its hash alone ([`crate::IdentityId`]). Whoever proves the same identity in
//! two conversations is one customer; nobody can say that of two conversations without a proof in each. It refuses to know how
//! something is proved: that is the channels' matter, and the platform's.

use serde::{Deserialize, Serialize};

/// Conversations that one customer may have by his proofs. More than any person has channels; a telephone that a whole shop shares
/// ends here.
pub const LINKED_MAX: usize = 32;
/// Identities proved in one conversation, those taken back included.
pub const PROOFS_MAX: usize = 8;

/// By what a customer proved who he is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Evidence {
    /// The platform's own site signed for him.
    Token,
    /// His provider gives him one id on all accounts of the same owner (WeChat's UnionID).
    UnionId,
    /// He confirmed a telephone: a code that was sent there came back.
    Phone,
    /// The same e-mail address. From a mailbox this is only what the sender claims.
    Email,
}

impl Evidence {
    /// The first three; [`Self::KNOWN`] has all.
    pub const ALL: [Self; 3] = [Self::Token, Self::UnionId, Self::Phone];
    /// All of them, each at its number.
    pub const KNOWN: &'static [Self] = &[Self::Token, Self::UnionId, Self::Phone, Self::Email];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Token => "token",
            Self::UnionId => "union_id",
            Self::Phone => "phone",
            Self::Email => "email",
        }
    }

    /// The one of this name.
    pub fn of(slug: &str) -> Option<Self> {
        Self::KNOWN.iter().copied().find(|evidence| evidence.slug() == slug)
    }
}

/// Who stands for a proof.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Witness {
    /// A channel, which says it again whenever the customer comes: that does not bring back what was taken back.
    Channel,
    /// The platform, on purpose: that does.
    Platform,
}
