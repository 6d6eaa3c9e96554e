//! [`AsyncQueue`]: the settings of a queue whose conversations last days.

use serde::{Deserialize, Serialize};
use tidegate_model::Millis;

/// For how long after a served contact a message returns to its assignee, unless the queue sets `follow_up_within`.
pub(crate) const FOLLOW_UP_WITHIN: Millis = Millis(7 * 86_400_000);

/// The settings of a queue with `async = true`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct AsyncQueue {
    assignee_wait: Option<Millis>,
    /// A payload has these in a section of their own.
    #[serde(skip)]
    pub(crate) workflow: Workflow,
}

/// When an answered contact closes by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) enum AutoClose {
    /// After `idle_close_after`, by the clock.
    #[default]
    WhenIdle,
    Never,
    /// After this much of the queue's opening time.
    After(Millis),
}

/// How agents work in an asynchronous queue. From version 11 on.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Workflow {
    pub(crate) auto_close: AutoClose,
    /// Whether an agent gets an e-mail without having to accept it.
    pub(crate) assigns_mail: bool,
    /// Replaces `quiet_after` for e-mail.
    pub(crate) mail_quiet_after: Option<Millis>,
    /// Whether the queue's agents may read and take over each other's conversations.
    pub(crate) has_team_access: bool,
}

impl Workflow {
    /// The key of a setting that is not at its default.
    pub(crate) fn changed_key(&self) -> Option<&'static str> {
        let keys = [
            (self.auto_close != AutoClose::WhenIdle, "auto_close_after"),
            (self.assigns_mail, "assign_mail"),
            (self.mail_quiet_after.is_some(), "mail_quiet_after"),
            (self.has_team_access, "team_access"),
        ];
        keys.into_iter().find_map(|(is_set, key)| is_set.then_some(key))
    }
}

impl AsyncQueue {
    /// The wait of a chat, unless the queue sets its own.
    pub const CHAT_WAIT: Millis = Millis(120_000);
    /// The wait of an e-mail, unless the queue sets its own.
    pub const MAIL_WAIT: Millis = Millis(8 * 3_600_000);

    /// The same settings with this [`assignee_wait`](Self::assignee_wait).
    #[must_use]
    pub const fn with_assignee_wait(self, assignee_wait: Option<Millis>) -> Self {
        Self { assignee_wait, ..self }
    }

    /// For how much of the queue's opening time a woken contact waits for its assignee alone; none for the channel's default.
    pub const fn assignee_wait(&self) -> Option<Millis> {
        self.assignee_wait
    }
}
