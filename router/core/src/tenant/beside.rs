//! What only some records have, kept beside them by slot, so that all the others stay small; and who is one customer, by conversation.

use super::callback::Callback;
use super::identity::Identities;
use super::order::Order;
use super::shift::Shift;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_model::output::Role;
use tidegate_model::{AccountId, ConversationId, Millis};

/// See the module.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Beside {
    /// Seats that have said until when they are there.
    pub(super) shifts: BTreeMap<u32, Shift>,
    /// Claims that are parked.
    pub(super) parked: u32,
    /// Conversations whose customer is to be called back.
    pub(super) callbacks: BTreeMap<u32, Callback>,
    /// Claims of those who take part in a contact that another seat has.
    pub(super) guests: BTreeMap<u32, Role>,
    /// What customers proved, whether their conversations are in the machine or not.
    pub(super) identities: Identities,
    /// Orders, by the conversation that is their own.
    pub(super) orders: BTreeMap<u32, Order>,
    /// The same by the customers' threads that they came of.
    pub(super) order_threads: BTreeMap<ConversationId, Vec<u32>>,
    /// Accounts at providers that take answers only for so long after a customer's last word.
    pub(super) answerable: BTreeMap<AccountId, Millis>,
    /// Accounts at providers that take so many answers after a customer's word.
    pub(super) answers: BTreeMap<AccountId, u16>,
    /// Answers since their customers' last words, by conversation, where the provider counts them.
    pub(super) answered: BTreeMap<u32, u16>,
}
