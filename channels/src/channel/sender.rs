//! [`Sender`]: what a channel knows of whoever has written. With it, the directory, blocks and erasures find the customer.

use super::Host;
use crate::ids::{self, derive};
use crate::provider::Account;
use crate::verified::VerifiedCustomer;
use tidegate_identity::Identity;
use tidegate_model::annotation::Annotation;
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, CustomerId, EventId};

/// The author of a message, for [`Host::message_from`].
#[derive(Clone, Debug)]
pub struct Sender {
    channel: String,
    id: String,
    name: Option<String>,
    identity: Option<Identity>,
    union_id: Option<String>,
}

impl Sender {
    /// Somebody whom a channel knows by `id`. Routes find them as `CHANNEL:ID`.
    pub fn new(channel: &str, id: &str) -> Self {
        Self { channel: channel.to_owned(), id: id.to_owned(), name: None, identity: None, union_id: None }
    }

    /// The name that agents see.
    #[must_use]
    pub fn named(self, name: &str) -> Self {
        Self { name: Some(name.to_owned()), ..self }
    }

    /// Their number with its country code, their e-mail address or the tenant's own id. It makes them the same customer as on
    /// other channels, so the channel must be sure of it.
    #[must_use]
    pub fn known_as(self, text: &str) -> Self {
        Self { identity: Some(Identity::parse(text).unwrap_or_else(|| Identity::own(text))), ..self }
    }

    /// Their WeChat UnionID, which links the conversation to their others.
    #[must_use]
    pub fn with_union_id(self, union_id: &str) -> Self {
        Self { union_id: Some(union_id.to_owned()), ..self }
    }
}

impl Host {
    /// As [`Self::message`], with who has sent it. Returns their conversation, which is that of [`Self::conversation`] for their id.
    ///
    /// # Errors
    /// The message is not durable, and may be given again.
    pub async fn message_from(
        &self,
        account: &Account,
        sender: &Sender,
        id: &[u8],
        body: &[u8],
    ) -> Result<ConversationId, PortError> {
        let conversation = Self::conversation(account, &sender.id);
        let customer = sender.identity.as_ref().map_or(CustomerId::NONE, |identity| identity.customer_id(account.tenant));
        let ingress = &self.ports.ingress;
        let verified = VerifiedCustomer::new(&sender.channel, &account.name, &sender.id).body();
        let address = sender.identity.as_ref().map(Identity::text);
        let proof = sender.union_id.as_ref().map(|union_id| ids::identity(account.tenant, Evidence::UnionId, union_id));
        let facts = [
            address.as_ref().map(|address| InboundAct::Address { address: address.as_bytes() }),
            Some(InboundAct::Annotate { kind: Annotation::Verified, body: verified.as_bytes() }),
            proof.map(|identity| InboundAct::Prove { identity, by: Evidence::UnionId, witness: Witness::Channel }),
        ];
        if let Some(name) = &sender.name {
            ingress.introduce(account.tenant, conversation, name);
        }
        let inbound = |event, act| Inbound { account: account.account, conversation, event, customer, known_n: 0, act };
        let event = message_event(conversation, id);
        for (step, act) in (0_u8..).zip(facts).filter_map(|(step, act)| Some((step, act?))) {
            // With each message, because an erasure or retention may have removed the earlier ones.
            let event = EventId(derive("tidegate/channel/sender/1", &[&event.0.to_le_bytes(), &[step]]));
            ingress.commit(account.tenant, inbound(event, act)).await?;
        }
        ingress.commit(account.tenant, inbound(event, InboundAct::Message { body })).await.map(|()| conversation)
    }
}

pub(super) fn message_event(conversation: ConversationId, id: &[u8]) -> EventId {
    EventId(derive("tidegate/channel/event/1", &[&conversation.0.to_le_bytes(), id]))
}
