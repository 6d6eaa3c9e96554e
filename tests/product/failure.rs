//! What a run can find: a [`Failure`] of one [`Check`].

/// A promise of the product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    /// A text reaches exactly the parties that its sender chose.
    Delivery,
    /// A customer's message is answered, or is in a list that somebody sees.
    Visibility,
    /// Reports equal the ledger.
    Reports,
    /// A removed agent gets nothing more, and an erased customer or a deleted tenant is nowhere.
    Removal,
    /// A search finds every message that is kept, and none that has expired.
    Search,
    /// An agent merges only a customer whom they serve.
    Directory,
    /// A resource or a part of the policy is in force as it was last set.
    Settings,
    /// No response, frame, delivery or file has a secret.
    Secrets,
    /// A suspended tenant serves nobody.
    Suspension,
    /// A task keeps its times, its attributes and its agent.
    Tasks,
    /// Requests for leave and calendars are as their agents and approvers left them.
    Workforce,
    /// A campaign calls each number once, and none after its opt-out.
    Campaigns,
    /// A back end gets one write for each confirmation, and a customer is told only what it did.
    Tools,
    /// A form's stored answers are those that the customer gave.
    Forms,
    /// Nothing grows with time, and nothing expires while it is in use.
    Lifetime,
    /// The server starts, stops and answers.
    Server,
}

#[derive(Debug)]
pub(crate) struct Failure {
    pub check: Check,
    pub detail: String,
    /// Of the response that was not expected.
    pub status: Option<u16>,
}

pub(crate) type Checked<T = ()> = Result<T, Failure>;

impl Check {
    pub(crate) fn failed(self, detail: impl std::fmt::Display) -> Failure {
        Failure { check: self, detail: detail.to_string(), status: None }
    }

    pub(crate) fn require(self, holds: bool, detail: impl FnOnce() -> String) -> Checked {
        if holds { Ok(()) } else { Err(self.failed(detail())) }
    }
}
