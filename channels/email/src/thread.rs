//! Finds the conversation of an incoming message.
//!
//! A signed token names it. Otherwise its id is derived from the customer's address and the thread's first `Message-ID`, so no
//! index is needed, and the same references from another address lead to another conversation.

use crate::mailbox::Mailbox;
use crate::message::{Automatic, Message};
use crate::token::Token;
use std::collections::HashMap;
use std::hash::Hash;
use std::time::{Duration, Instant};
use tidegate_channels::channel::Host;
use tidegate_model::ConversationId;
use tidegate_model::port::{PortError, TranscriptItem};

/// How long a subject or a later message's id leads to its thread.
pub const HINTS_LAST: Duration = Duration::from_secs(14 * 86_400);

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

impl Mailbox {
    /// The conversation that `customer` has under `name`: a `Message-ID`, or a hint.
    pub fn conversation(&self, customer: &str, name: &str) -> ConversationId {
        Host::conversation(&self.account, &format!("{customer}\n{name}"))
    }

    /// `own` names the message itself.
    pub async fn thread(&self, message: &Message, own: &str, customer: &str, recipients: &[String]) -> Result<Thread, PortError> {
        let read = |conversation| self.host.transcript(self.account.tenant, conversation, 0);
        let token = self.token(message, recipients);
        if token.is_some() || !message.references.is_empty() {
            self.host.ports.ingress.catch_up(self.account.tenant).await?;
        }
        if let Some(Token { conversation, .. }) = token {
            return Ok(Thread { conversation, items: read(conversation).await?, token });
        }
        let root = self.conversation(customer, message.references.first().map_or(own, String::as_str));
        let subject = bare_subject(&message.subject);
        let by_subject = format!("subject {}", subject.to_lowercase());
        // Only a reply that has lost its references is threaded by subject.
        let is_orphan = message.references.is_empty() && !subject.is_empty() && subject != message.subject;
        let named: Vec<_> = message.references.iter().rev().take(10).map(|id| self.conversation(customer, id)).collect();
        let keys = named.iter().copied().chain(is_orphan.then(|| self.conversation(customer, &by_subject)));
        let hinted: Vec<_> = keys.filter_map(|key| self.memory.lock().hints.get(&key, HINTS_LAST)).collect();
        let mut thread = Thread { conversation: root, items: Vec::new(), token };
        for conversation in [root].into_iter().chain(named).chain(hinted) {
            thread.items = read(conversation).await?;
            if !thread.items.is_empty() {
                thread.conversation = conversation;
                break;
            }
        }
        for name in [own, &by_subject] {
            self.memory.lock().hints.put(self.conversation(customer, name), thread.conversation);
        }
        Ok(thread)
    }

    /// The token by which a message names one of ours.
    pub fn token(&self, message: &Message, recipients: &[String]) -> Option<Token> {
        self.returned(message).or_else(|| message.references.iter().rev().chain(recipients).find_map(|text| self.signer.find(text)))
    }

    /// The token of the message that a delivery report returns. A relay may have replaced its id, but ours is the last reference.
    fn returned(&self, report: &Message) -> Option<Token> {
        let attached = report.attachments.iter().map(|file| &file.bytes[..]);
        let mut parts = attached.chain([report.text.as_bytes()]).filter(|_| report.automatic == Some(Automatic::Report));
        parts.find_map(|part| {
            let text = String::from_utf8_lossy(&part[..part.len().min(64 << 10)]);
            let by_id =
                text.lines().filter(|line| line.to_lowercase().contains("message-id:")).find_map(|line| self.signer.find(line));
            by_id.or_else(|| text.split_whitespace().rev().find_map(|word| self.signer.find(word)))
        })
    }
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
