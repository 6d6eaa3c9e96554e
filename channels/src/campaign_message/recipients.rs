//! [`Recipients`]: what an account records about the people whom campaigns write to.
//!
//! Each message leaves a [`SentNote`] in the conversation that a reply will join. It is encrypted, expired and erased with it.

use super::content::{MessageContent, MessageKind};
use crate::ids;
use crate::node::Node;
use crate::outbound::{CampaignRecords, NotStarted, OptOutBy, OutboundAttempt};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tidegate_identity::Identity;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::output::Item;
use tidegate_model::port::{Ingress, PortError, TranscriptItem};
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, Millis, TenantId};

const NOTE_TRIES: u32 = 4;

/// The part of an account's rate or quota that campaigns may use. The rest is kept for replies.
pub const fn campaign_share(limit: u32) -> u32 {
    limit - limit / 5
}

/// A campaign's message in a transcript.
#[derive(Debug, Serialize, Deserialize)]
pub struct SentNote {
    /// The row's address.
    pub to: String,
    /// In hexadecimal.
    attempt: String,
    /// The provider's id of the message.
    pub(crate) sent_id: Option<String>,
}

impl SentNote {
    /// None for any other item, and for an erased one.
    pub fn read(item: &TranscriptItem) -> Option<Self> {
        (item.item == Item::Annotated { kind: Annotation::Campaign }).then(|| serde_json::from_slice(&item.body).ok())?
    }

    /// The conversation of the attempt that sent it.
    pub fn attempt(&self) -> Option<ConversationId> {
        u128::from_str_radix(&self.attempt, 16).ok().map(ConversationId)
    }

    /// With as much of the wording as an item holds.
    fn body(&self, campaign: &str, wording: &str) -> String {
        let (mut note, mut length) = (json!(self), wording.len().min(BODY_BYTES_MAX / 2));
        loop {
            let text = [&wording[..wording.floor_char_boundary(length)], if length < wording.len() { "…" } else { "" }].concat();
            let (en, zh) = (format!("Campaign “{campaign}” wrote:\n{text}"), format!("外呼任务“{campaign}”发送：\n{text}"));
            note["summary"] = json!({ "en": en, "zh": zh });
            match note.to_string() {
                body if body.len() <= BODY_BYTES_MAX || length == 0 => return body,
                _ => length = length * 9 / 10,
            }
        }
    }
}

/// One account's way to the log and to the campaigns' records.
#[derive(Clone)]
pub struct Recipients {
    /// The tenant.
    pub tenant: TenantId,
    /// The account.
    pub account: AccountId,
    /// What it sends.
    pub kind: MessageKind,
    /// The log.
    pub ingress: Arc<dyn Ingress>,
    /// The node.
    pub node: Arc<dyn Node>,
}

impl Recipients {
    fn records(&self) -> Result<Arc<dyn CampaignRecords>, PortError> {
        self.node.campaigns().ok_or(PortError::Busy { retry_after: Millis(1_000) })
    }

    /// The same customer as in their calls or e-mails, so that one erasure or block covers all of them.
    fn customer(&self, address: &str) -> CustomerId {
        let identity = match self.kind {
            MessageKind::Email => Identity::Email(address.to_lowercase()),
            MessageKind::Sms | MessageKind::WhatsApp => Identity::Phone(address.to_owned()),
            MessageKind::WeChat => Identity::External(format!("wechat:{address}")),
        };
        identity.customer_id(self.tenant)
    }

    /// The customer of an attempt whose replies would join `thread`.
    ///
    /// # Errors
    /// The message cannot be made, or the customer is blocked and could not reply.
    pub fn check(&self, attempt: &OutboundAttempt, thread: ConversationId) -> Result<CustomerId, NotStarted> {
        MessageContent::of(attempt, self.kind)?;
        let customer = self.customer(&attempt.address);
        if self.ingress.is_blocked(self.tenant, thread, customer) {
            return Err(NotStarted::Invalid("The customer is blocked".to_owned()));
        }
        Ok(customer)
    }

    /// Notes a message that has left, or may have. A failure to note it must not send it again, so it is only logged.
    pub async fn note(&self, thread: ConversationId, attempt: &OutboundAttempt, content: &MessageContent, sent_id: Option<String>) {
        let note = SentNote { to: attempt.address.clone(), attempt: format!("{:x}", attempt.conversation.0), sent_id };
        let body = note.body(&attempt.campaign, &content.wording());
        let inbound = Inbound {
            account: self.account,
            conversation: thread,
            event: EventId(ids::derive("tidegate/campaign/note/1", &[&attempt.conversation.0.to_le_bytes()])),
            customer: self.customer(&attempt.address),
            known_n: 0,
            act: InboundAct::Annotate { kind: Annotation::Campaign, body: body.as_bytes() },
        };
        for _ in 0..NOTE_TRIES {
            match self.ingress.accept(self.tenant, inbound).await {
                Ok(tidegate_model::output::Outcome::Refused(_)) => break,
                Ok(_) => return,
                Err(_) => tokio::time::sleep(Duration::from_millis(250)).await,
            }
        }
        tracing::warn!(campaign = attempt.campaign, "a campaign's message is missing from its conversation");
    }

    /// See [`CampaignRecords::opt_out`].
    ///
    /// # Errors
    /// It is not durable.
    pub async fn opt_out(&self, address: String, by: OptOutBy, attempt: Option<ConversationId>) -> Result<(), PortError> {
        self.records()?.opt_out(self.tenant, address, by, attempt).await
    }

    pub(crate) async fn opt_in(&self, address: String, id: String) -> Result<(), PortError> {
        self.records()?.opt_in(self.tenant, address, id).await
    }

    /// See [`CampaignRecords::undelivered`].
    ///
    /// # Errors
    /// It is not durable.
    pub async fn undelivered(&self, attempt: ConversationId, is_invalid: bool, cause: String) -> Result<(), PortError> {
        self.records()?.undelivered(self.tenant, attempt, is_invalid, cause).await
    }
}
