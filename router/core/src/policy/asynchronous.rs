//! [`AsyncQueue`]: the settings of a queue whose conversations last days.

use serde::{Deserialize, Serialize};
use tidegate_model::Millis;

/// For how long after a served contact a message returns to its assignee, unless the queue sets `follow_up_within`.
pub(crate) const FOLLOW_UP_WITHIN: Millis = Millis(7 * 86_400_000);

/// The settings of a queue with `async = true`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct AsyncQueue {
    assignee_wait: Option<Millis>,
}

impl AsyncQueue {
    /// The wait of a chat, unless the queue sets its own.
    pub const CHAT_WAIT: Millis = Millis(120_000);
    /// The wait of an e-mail, unless the queue sets its own.
    pub const MAIL_WAIT: Millis = Millis(8 * 3_600_000);

    /// The same settings with this [`assignee_wait`](Self::assignee_wait).
    #[must_use]
    pub const fn with_assignee_wait(self, assignee_wait: Option<Millis>) -> Self {
        Self { assignee_wait }
    }

    /// For how much of the queue's opening time a woken contact waits for its assignee alone; none for the channel's default.
    pub const fn assignee_wait(&self) -> Option<Millis> {
        self.assignee_wait
    }
}
