//! Helpers shared by the tests of cells and of whole nodes.

pub mod collector;
pub mod disk;
pub mod oracle;

use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId};

/// An event of an anonymous customer.
pub const fn inbound(account: AccountId, conversation: ConversationId, event: u128, act: InboundAct<'_>) -> Inbound<'_> {
    Inbound { account, conversation, event: EventId(event), customer: CustomerId::NONE, known_n: 0, act }
}
