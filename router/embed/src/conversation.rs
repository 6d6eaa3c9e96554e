//! [`Conversation`]: the messages of one contact.

use crate::router::encoded;
use crate::{Error, Refusal, Router, RoutingError, Subscription, TENANT};
use tidegate_core::embed::EMBEDDED_ACCOUNT;
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::{CommandId, ConversationId, CustomerId, EventId, SeatId};

/// A contact's conversation. Any node of a cluster can write to it and follow it. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Conversation {
    router: Router,
    id: ConversationId,
}

impl Conversation {
    pub(crate) fn new(router: Router, contact: u128) -> Self {
        Self { router, id: ConversationId(contact) }
    }

    /// Adds a message of the customer. If no contact is open under this id, one begins.
    pub async fn send(&self, text: &str) -> Result<(), Error> {
        let entry = encoded(&Input::Inbound(Inbound {
            account: EMBEDDED_ACCOUNT,
            conversation: self.id,
            event: EventId::NONE,
            customer: CustomerId::NONE,
            known_n: 0,
            act: InboundAct::Message { body: text.as_bytes() },
        }));
        self.router.perform(move |_| Ok(vec![entry.clone()])).await
    }

    /// Adds a message of the agent who serves the contact.
    pub async fn reply(&self, agent: u64, text: &str) -> Result<(), Error> {
        let seat = SeatId(agent);
        let conversation = self.id;
        let text = text.to_owned();
        let sent = self.router.perform(move |tenant| {
            let claims = tenant.seat_snapshot(seat).ok_or(RoutingError::Refused(Refusal::UnknownSeat))?.claims;
            let open = claims.iter().find(|open| open.conversation == conversation && open.wrap_up_until.is_none());
            let act = SeatAct::Send { claim: open.ok_or(RoutingError::Refused(Refusal::ClaimGone))?.claim, body: text.as_bytes() };
            Ok(vec![encoded(&Input::Seat(SeatInput { seat, command: CommandId::NONE, act }))])
        });
        sent.await
    }

    /// The items after number `after`, and all that follow; 0 for the whole conversation.
    ///
    /// A message's text is its item's `body`. The customer's is [`Item::FromCustomer`](crate::Item::FromCustomer), an agent's is
    /// [`Item::FromSeat`](crate::Item::FromSeat), and a behaviour's is [`Item::Explained`](crate::Item::Explained).
    pub fn subscribe(&self, after: u32) -> Subscription {
        self.router.node().conversation(TENANT, self.id).subscribe(after)
    }
}
