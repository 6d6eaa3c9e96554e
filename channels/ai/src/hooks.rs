//! What a seat asks and tells the server that runs it.

use crate::services::Services;
use std::sync::Arc;
use tidegate_model::port::BoxFuture;
use tidegate_model::{AccountId, ClassName, Millis, QueueName};

/// What the active policy says about a class, and what the account means for one contact.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClassRules {
    /// Its `idle_close_after`. An unanswered chat ends as missed before then.
    pub idle_limit: Option<Millis>,
    /// Its `people_only`.
    pub is_people_only: bool,
    /// Whether the account's language is Chinese.
    pub is_chinese: bool,
}

/// The server's side of a seat.
pub trait Hooks: Send + Sync {
    /// Its tenant's forms, tools and files.
    fn services(&self) -> Arc<dyn Services>;

    /// Asked once for each contact.
    fn class_rules(&self, class: ClassName, account: AccountId) -> BoxFuture<ClassRules>;

    /// Where a hand-over goes: the first of `wanted` in which somebody can take it, or else another queue. None if there is none.
    fn hand_over_queue(&self, wanted: [QueueName; 2]) -> BoxFuture<Option<QueueName>>;

    /// Records the text of a disposition before it is used, so that events and reports can show it.
    fn keep_name(&self, text: String) -> BoxFuture<()>;

    /// Somebody has signed the seat out. Must not block.
    fn signed_out(&self);
}
