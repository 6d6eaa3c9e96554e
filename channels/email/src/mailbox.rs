//! One mailbox on this node: what its listener, its fetcher, its sender and the desk's routes share.

use crate::chat::ChatInbox;
use crate::message::Message;
use crate::quotes::Quoting;
use crate::settings::Settings;
use crate::stored::STAMP_BYTES_MAX;
use crate::thread::{Recent, is_forward};
use crate::token::{Signer, Token};
use crate::verify::Verifier;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use tidegate_channels::channel::{Host, Status};
use tidegate_channels::provider::{Account, Health};
use tidegate_model::internal::since;
use tidegate_model::mail::MAIL_SINCE;
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, SeatId};

/// The default limit: 25 MB of attachments once they are encoded.
const MESSAGE_BYTES_MAX: u64 = 35 << 20;

/// The node's mailboxes by name. Weak, because a mailbox holds the node.
pub(crate) type Registry = Arc<Mutex<HashMap<String, Weak<Mailbox>>>>;

pub struct Mailbox {
    pub account: Account,
    pub settings: Settings,
    /// All mailboxes of the tenant, this one too.
    siblings: Vec<Settings>,
    registry: Registry,
    pub host: Host,
    pub signer: Signer,
    /// The web inboxes whose unseen replies it sends, and the signer of those e-mails' tokens.
    pub inboxes: Vec<ChatInbox>,
    pub chat_signer: Signer,
    pub verifier: Verifier,
    pub health: Health,
    pub memory: Mutex<Memory>,
    /// When the folder was last read to its end, in Unix seconds; 0 while this node does not fetch.
    pub fetched_s: AtomicU64,
    /// The highest version of the routing logic that the tenant was seen to run.
    logic_version: AtomicU32,
}

/// What may be forgotten. Keys are hashes, so it holds no address and no text.
#[derive(Default)]
pub struct Memory {
    /// From a later message's id or a subject to its thread.
    pub hints: Recent<ConversationId, ConversationId>,
    /// From a customer and a text to the message that last had it.
    pub texts: Recent<ConversationId, u128>,
    /// From a customer to the thread of the last notice that we sent them.
    pub notices: Recent<ConversationId, ConversationId>,
    /// From a customer to the answers of AI agents that they got in a row.
    pub answers: Recent<ConversationId, u32>,
    inbound: BTreeMap<&'static str, u64>,
    replies: BTreeMap<&'static str, u64>,
}

impl Mailbox {
    pub fn new(
        account: Account,
        settings: Settings,
        siblings: Vec<Settings>,
        inboxes: Vec<ChatInbox>,
        registry: Registry,
        host: Host,
    ) -> Self {
        let inbound = ["stored", "duplicate", "set_aside", "refused", "deferred", "bounced"].map(|name| (name, 0)).into();
        let replies = ["sent", "later", "refused", "suppressed"].map(|name| (name, 0)).into();
        Self {
            signer: Signer::new(&host.signing_key, &account),
            chat_signer: Signer::new(&blake3::derive_key("tidegate chat mail tokens 1", &host.signing_key), &account),
            inboxes,
            verifier: Verifier::new(settings.verify.clone()),
            health: Health::new(&account.name, &host.ports.clock, false),
            memory: Mutex::new(Memory { inbound, replies, ..Memory::default() }),
            fetched_s: AtomicU64::new(0),
            logic_version: AtomicU32::new(0),
            account,
            settings,
            siblings,
            registry,
            host,
        }
    }

    pub fn now_s(&self) -> u64 {
        (self.host.ports.clock)()
    }

    /// Whether mail to `address` reaches any mailbox of the tenant.
    pub fn is_ours(&self, address: &str) -> bool {
        self.siblings.iter().any(|settings| settings.owns(address))
    }

    /// A mailbox of the same tenant.
    pub fn sibling(&self, name: &str) -> Option<Arc<Self>> {
        self.registry.lock().get(name)?.upgrade().filter(|other| other.account.tenant == self.account.tenant)
    }

    /// The mailbox of the same tenant that sent a message, and the message's token.
    pub(crate) fn sent_by_sibling(&self, message: &Message) -> Option<(Arc<Self>, Token)> {
        let sender = self.siblings.iter().find(|own| message.from.as_ref().is_some_and(|who| own.owns(&who.address)))?;
        let sender = self.sibling(&sender.name)?;
        let token = sender.signer.find(message.id.as_ref()?)?;
        Some((sender, token))
    }

    /// Whether another mailbox of the tenant acknowledges letters too.
    pub fn shares_acknowledging(&self) -> bool {
        self.siblings.iter().filter(|settings| settings.acknowledgement.is_some()).count() > 1
    }

    /// What stands under a letter that this agent writes.
    pub async fn signature(&self, seat: SeatId) -> String {
        let Some(template) = &self.settings.agent_signature else { return self.settings.signature.clone() };
        let catalogue = self.host.seats.catalogue(self.account.tenant, seat).await;
        catalogue.map_or_else(|| self.settings.signature.clone(), |own| template.replace("{agent}", &own.agent))
    }

    /// The largest message that it takes. The quotas for files must have room for one.
    pub fn bytes_max(&self) -> usize {
        let Some(blobs) = &self.host.ports.blobs else { return 0 };
        let wanted = self.settings.largest_mib.map_or(blobs.largest().max(MESSAGE_BYTES_MAX), |mib| u64::from(mib) << 20);
        wanted.min(blobs.largest_within_quotas()).saturating_sub(STAMP_BYTES_MAX) as usize
    }

    /// What counts as a quote in a message.
    pub fn quoting(&self, message: &Message) -> Quoting {
        let own = self.siblings.iter().flat_map(|own| own.aliases.iter().chain([&own.address, &own.display_name]));
        let is_from_us = message.from.as_ref().is_some_and(|who| self.settings.owns(&who.address));
        let is_reply = !message.references.is_empty() && !is_forward(&message.subject);
        // Our own replies quote whichever letter they answer, and name its author by address.
        let anybody = (is_from_us && message.id.as_ref().is_some_and(|id| self.signer.find(id).is_some())).then_some("@");
        Quoting::new(own.map(String::as_str).chain(anybody), is_reply)
    }

    pub fn retry_minutes(&self) -> u16 {
        self.settings.send.retry_hours * 60
    }

    pub fn count_inbound(&self, what: &'static str) {
        *self.memory.lock().inbound.entry(what).or_default() += 1;
    }

    pub fn count_reply(&self, result: &'static str) {
        *self.memory.lock().replies.entry(result).or_default() += 1;
    }

    /// Whether routing knows third parties and bounces. Fails until every node of the cluster can read e-mail in the log.
    pub async fn has_parties(&self) -> Result<bool, PortError> {
        if self.logic_version.load(Ordering::Relaxed) < since::OUTCOMES {
            self.logic_version.fetch_max(self.host.ports.ingress.logic_version(self.account.tenant).await?, Ordering::Relaxed);
        }
        match self.logic_version.load(Ordering::Relaxed) {
            version if version >= MAIL_SINCE => Ok(version >= since::OUTCOMES),
            _ => Err(PortError::Invalid { what: format!("e-mail needs routing logic version {MAIL_SINCE}; upgrade every node") }),
        }
    }

    pub fn status(&self) -> Status {
        let (mut status, memory) = (Status::default(), self.memory.lock());
        (status.inbound, status.replies) = (Vec::from_iter(memory.inbound.clone()), Vec::from_iter(memory.replies.clone()));
        status.health = self.health.report();
        let fetched_s = Some(self.fetched_s.load(Ordering::Relaxed)).filter(|at_s| *at_s > 0);
        status.fetch_age_s = fetched_s.map(|at_s| self.now_s().saturating_sub(at_s));
        status
    }
}
