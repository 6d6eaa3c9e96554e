//! Finds the conversation of an incoming message.
//!
//! A signed token names it. Otherwise its id is derived from the customer's address and the thread's first `Message-ID`, so no
//! index is needed, and the same references from another address lead to another conversation.

use crate::mailbox::Mailbox;
use crate::message::{Automatic, Message};
use crate::stored::Stored;
use crate::token::{Signer, Token};
use std::collections::HashMap;
use std::hash::Hash;
use std::time::{Duration, Instant};
use tidegate_channels::channel::Host;
use tidegate_channels::ids;
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, PortError, TranscriptItem};
use tidegate_model::{ConversationId, Millis, SeatId, Timestamp};

/// How long a subject or a later message's id leads to its thread.
pub const HINTS_LAST: Duration = Duration::from_secs(14 * 86_400);

/// How many of a customer's newest conversations are searched for the letter that a reply answers, and how many letters in each.
const THREADS_SEARCHED: usize = 8;
const LETTERS_SEARCHED: usize = 6;

/// A bounded table in memory, which forgets its older half when it is full.
pub struct Recent<K, V>([HashMap<K, (V, Instant)>; 2]);

impl<K, V> Default for Recent<K, V> {
    fn default() -> Self {
        Self([HashMap::new(), HashMap::new()])
    }
}

impl<K: Hash + Eq, V: Copy> Recent<K, V> {
    const HALF: usize = 25_000;

    pub fn put(&mut self, key: K, value: V) {
        if self.0[0].len() >= Self::HALF {
            self.0[1] = std::mem::take(&mut self.0[0]);
        }
        self.0[0].insert(key, (value, Instant::now()));
    }

    pub fn get(&self, key: &K, within: Duration) -> Option<V> {
        self.0.iter().find_map(|half| half.get(key)).filter(|(_, at)| at.elapsed() < within).map(|(value, _)| *value)
    }
}

pub struct Thread {
    pub conversation: ConversationId,
    /// Its transcript; empty for a new thread.
    pub items: Vec<TranscriptItem>,
    /// The token that led here, if one did.
    pub token: Option<Token>,
}

/// Whether choices, a form or a tool have asked the customer something since their last letter.
pub(crate) fn awaits_answer(items: &[TranscriptItem]) -> bool {
    let mut since = items.iter().rev().take_while(|item| !matches!(item.item, Item::Mail { automatic: false, .. }));
    since.any(|item| match item.item {
        Item::Annotated { kind: Annotation::Choices } => true,
        Item::Annotated { kind: Annotation::Form } => {
            let checkpoint: serde_json::Value = serde_json::from_slice(&item.body).unwrap_or_default();
            !checkpoint["progress"]["form"].is_null() || checkpoint["progress"]["call"]["awaits"].is_string()
        }
        _ => false,
    })
}

impl Mailbox {
    /// The conversation that `customer` has under `name`: a `Message-ID`, or a hint.
    pub fn conversation(&self, customer: &str, name: &str) -> ConversationId {
        Host::conversation(&self.account, &format!("{customer}\n{name}"))
    }

    /// `own` names the message itself.
    pub async fn thread(&self, message: &Message, own: &str, customer: &str, recipients: &[String]) -> Result<Thread, PortError> {
        let read = |conversation| self.host.transcript(self.account.tenant, conversation, 0);
        let token = self.token(message, recipients);
        let subject = bare_subject(&message.subject);
        // Only a reply that has lost its references is threaded by subject.
        let is_orphan = message.references.is_empty() && !subject.is_empty() && subject != message.subject;
        let is_reply = is_orphan || !message.references.is_empty();
        if token.is_some() || is_reply {
            self.host.ports.ingress.catch_up(self.account.tenant).await?;
        }
        if let Some(Token { conversation, .. }) = token {
            return Ok(Thread { conversation, items: read(conversation).await?, token });
        }
        let root = self.conversation(customer, message.references.first().map_or(own, String::as_str));
        let by_subject = format!("subject {}", subject.to_lowercase());
        let named: Vec<_> = message.references.iter().rev().take(10).map(|id| self.conversation(customer, id)).collect();
        let keys = named.iter().copied().chain(is_orphan.then(|| self.conversation(customer, &by_subject)));
        let hinted: Vec<_> = keys.filter_map(|key| self.shared.memory.lock().hints.get(&key, HINTS_LAST)).collect();
        let mut thread = Thread { conversation: root, items: Vec::new(), token };
        for conversation in [root].into_iter().chain(named).chain(hinted) {
            thread.items = read(conversation).await?;
            if !thread.items.is_empty() {
                thread.conversation = conversation;
                break;
            }
        }
        if is_reply && thread.items.is_empty() {
            let is_answered = |earlier: &Message| match &earlier.id {
                _ if is_orphan => bare_subject(&earlier.subject).to_lowercase() == subject.to_lowercase(),
                id => id.as_ref().is_some_and(|id| message.references.contains(id)),
            };
            thread = self.search(customer, is_answered).await?.unwrap_or(thread);
        }
        for name in [own, &by_subject] {
            self.shared.memory.lock().hints.put(self.conversation(customer, name), thread.conversation);
        }
        Ok(thread)
    }

    /// The newest thread with such a letter from the customer. Another node may have taken it, or this one before a restart.
    async fn search(&self, customer: &str, is_wanted: impl Fn(&Message) -> bool) -> Result<Option<Thread>, PortError> {
        let tenant = self.account.tenant;
        let since = Timestamp((self.now_s() * 1_000).saturating_sub(HINTS_LAST.as_millis() as u64));
        let conversations = self.host.ports.ingress.conversations_of(tenant, ids::customer(tenant, customer)).await?;
        for conversation in conversations.into_iter().take(THREADS_SEARCHED) {
            let items = self.host.transcript(tenant, conversation, 0).await?;
            let is_incoming =
                |item: &&TranscriptItem| matches!(item.item, Item::Mail { seat: SeatId::NONE, .. }) && item.at >= since;
            let letters: Vec<_> = items.iter().rev().filter(is_incoming).take(LETTERS_SEARCHED).collect();
            for item in letters {
                let stored = match Stored::read(&self.host, tenant, item).await {
                    Ok(stored) if stored.stamp.mailbox == self.account.name && !stored.stamp.results.is_forged() => stored,
                    Ok(_) | Err(BlobError::Unknown | BlobError::Damaged) => continue,
                    Err(_) => return Err(PortError::Busy { retry_after: Millis(1_000) }),
                };
                let letter = stored.parse().await;
                if self.author(&letter).is_some_and(|who| who.address.to_lowercase() == customer) && is_wanted(&letter) {
                    return Ok(Some(Thread { conversation, items, token: None }));
                }
            }
        }
        Ok(None)
    }

    /// The token by which a message names one of ours.
    pub fn token(&self, message: &Message, recipients: &[String]) -> Option<Token> {
        signed_token(&self.signer, message, recipients)
    }
}

/// The token of this signer in a message.
pub(crate) fn signed_token(signer: &Signer, message: &Message, recipients: &[String]) -> Option<Token> {
    returned(signer, message).or_else(|| message.references.iter().rev().chain(recipients).find_map(|text| signer.find(text)))
}

/// The token of the message that a delivery report returns. A relay may have replaced its id, but ours is the last reference.
fn returned(signer: &Signer, report: &Message) -> Option<Token> {
    let attached = report.attachments.iter().map(|file| &file.bytes[..]);
    let mut parts = attached.chain([report.text.as_bytes()]).filter(|_| report.automatic == Some(Automatic::Report));
    parts.find_map(|part| {
        let text = String::from_utf8_lossy(&part[..part.len().min(64 << 10)]);
        let by_id = text.lines().filter(|line| line.to_lowercase().contains("message-id:")).find_map(|line| signer.find(line));
        by_id.or_else(|| text.split_whitespace().rev().find_map(|word| signer.find(word)))
    })
}

/// Whether a subject has the prefix of a forwarded message.
pub fn is_forward(subject: &str) -> bool {
    let prefix = subject.split_once([':', '：']).map_or("", |(prefix, _)| prefix.trim());
    ["fw", "fwd", "wg", "tr", "转发", "轉寄"].contains(&prefix.to_lowercase().as_str())
}

/// The subject without the prefixes that replies add.
pub fn bare_subject(mut subject: &str) -> &str {
    while let Some((prefix, rest)) = subject.split_once([':', '：'])
        && ["re", "aw", "sv", "回复", "答复", "回覆"].contains(&prefix.trim().to_lowercase().as_str())
    {
        subject = rest.trim_start();
    }
    subject
}
