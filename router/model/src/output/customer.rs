//! [`CustomerChange`]: what has happened to a customer outside the routing log, as far as events report it.

use serde::{Deserialize, Serialize};

/// See [`Output::Customer`](super::Output::Customer). The order of its variants is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CustomerChange {
    /// They have got a record in the directory.
    Created,
    /// Their record is edited, merged, separated, blocked or unblocked.
    Updated,
    /// Their record is removed.
    Removed,
    /// A record or a conversation of theirs is erased.
    Erased,
    /// They want no more calls or messages from campaigns.
    OptedOut,
}

impl CustomerChange {
    pub(crate) const ALL: [Self; 5] = [Self::Created, Self::Updated, Self::Removed, Self::Erased, Self::OptedOut];
}
