//! Why a contact in an asynchronous queue needs an agent again.

use serde::{Deserialize, Serialize};

/// See [`Item::Woken`](super::Item::Woken).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Wake {
    /// The customer wrote.
    Reply,
    /// A third party wrote.
    ThirdParty,
    /// The last reply did not reach the customer.
    Bounce,
    /// Its snooze is over.
    Snooze,
    /// Its agent signed out while the customer was owed an answer.
    SignedOut,
    /// Its assignee resumed it.
    Resumed,
}

impl Wake {
    /// The place is the number in indexes.
    pub const ALL: &[Self] = &[Self::Reply, Self::ThirdParty, Self::Bounce, Self::Snooze, Self::SignedOut, Self::Resumed];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Reply => "reply",
            Self::ThirdParty => "third_party",
            Self::Bounce => "bounce",
            Self::Snooze => "snooze",
            Self::SignedOut => "signed_out",
            Self::Resumed => "resumed",
        }
    }
}
