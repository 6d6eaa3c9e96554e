//! One mailbox on this node: what its listener, its fetcher, its sender and the desk's routes share.
//!
//! A [`Mailbox`] never changes. New settings make a new one, which takes its place in [`Mailboxes`] while work in progress goes on
//! with the old. What outlasts a change is [`Shared`].

use crate::chat::{ChatInbox, ChatInboxes};
use crate::login::Login;
use crate::message::Message;
use crate::quotes::Quoting;
use crate::server::AWAITS_SIGN_IN;
use crate::settings::Settings;
use crate::state::State;
use crate::stored::STAMP_BYTES_MAX;
use crate::thread::{Recent, is_forward};
use crate::token::{Signer, Token};
use crate::verify::Verifier;
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use tidegate_channels::channel::{Host, Status};
use tidegate_channels::provider::{Account, Health};
use tidegate_model::{AccountId, ConversationId, SeatId, TenantId};

/// The default limit: 25 MB of attachments once they are encoded.
const MESSAGE_BYTES_MAX: u64 = 35 << 20;

/// What the node's mailboxes share between the channel's parts. An entry lives as long as one of them has the mailbox.
pub(crate) type Registry = Arc<Mutex<HashMap<(TenantId, AccountId), Weak<Shared>>>>;

/// The mailboxes of one part of the channel.
pub(crate) struct Mailboxes {
    registry: Registry,
    inboxes: ChatInboxes,
    tenants: RwLock<HashMap<TenantId, Vec<Arc<Mailbox>>>>,
    /// Names are unique on the node.
    public_ids: RwLock<HashMap<String, Account>>,
    readers_turn: Arc<tokio::sync::Mutex<()>>,
}

pub struct Mailbox {
    pub account: Account,
    pub settings: Settings,
    /// Weak, because it holds this mailbox.
    all: Weak<Mailboxes>,
    inboxes: ChatInboxes,
    pub host: Host,
    pub signer: Signer,
    /// Signs the tokens of the e-mails that carry a web chat's replies.
    pub chat_signer: Signer,
    pub verifier: Verifier,
    pub shared: Arc<Shared>,
    /// See [`State::become_reader`].
    pub readers_turn: Arc<tokio::sync::Mutex<()>>,
}

/// What a mailbox keeps on this node over changes of its settings and of the leader.
pub struct Shared {
    name: String,
    pub health: Health,
    pub memory: Mutex<Memory>,
    /// When the folder was last read to its end, in Unix seconds; 0 while this node does not fetch.
    pub fetched_s: AtomicU64,
    /// While this node leads: the settings in force, and what they log in with.
    pub session: Mutex<Option<(Settings, Login, State)>>,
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
    /// From a web chat or an address to the transcripts that were sent for it in a row.
    pub transcripts: Recent<ConversationId, u32>,
    inbound: BTreeMap<&'static str, u64>,
    replies: BTreeMap<&'static str, u64>,
}

impl Mailboxes {
    pub(crate) fn new(registry: &Registry, inboxes: &ChatInboxes) -> Arc<Self> {
        Arc::new(Self {
            registry: Arc::clone(registry),
            inboxes: inboxes.clone(),
            tenants: RwLock::default(),
            public_ids: RwLock::default(),
            readers_turn: Arc::default(),
        })
    }

    /// A mailbox that is ready for [`Self::insert`].
    pub(crate) fn open(self: &Arc<Self>, account: Account, settings: Settings, host: &Host) -> Arc<Mailbox> {
        Arc::new(Mailbox {
            signer: Signer::new(&host.signing_key, &account),
            chat_signer: Signer::new(&blake3::derive_key("tidegate chat mail tokens 1", &host.signing_key), &account),
            all: Arc::downgrade(self),
            inboxes: self.inboxes.clone(),
            verifier: Verifier::new(settings.verify.clone()),
            shared: self.shared(&account, host),
            readers_turn: Arc::clone(&self.readers_turn),
            account,
            settings,
            host: host.clone(),
        })
    }

    fn shared(&self, account: &Account, host: &Host) -> Arc<Shared> {
        let (mut registry, key) = (self.registry.lock(), (account.tenant, account.account));
        if let Some(known) = registry.get(&key).and_then(Weak::upgrade).filter(|known| known.name == account.name) {
            return known;
        }
        if registry.len().is_power_of_two() {
            registry.retain(|_, shared| shared.strong_count() > 0);
        }
        let inbound = ["stored", "duplicate", "set_aside", "refused", "deferred", "bounced"].map(|name| (name, 0)).into();
        let replies = ["sent", "later", "refused", "suppressed"].map(|name| (name, 0)).into();
        let shared = Arc::new(Shared {
            name: account.name.clone(),
            health: Health::new(&account.name, &host.ports.clock, false),
            memory: Mutex::new(Memory { inbound, replies, ..Memory::default() }),
            fetched_s: AtomicU64::new(0),
            session: Mutex::default(),
        });
        registry.insert(key, Arc::downgrade(&shared));
        shared
    }

    /// Adds a mailbox, or replaces the one with its account.
    pub(crate) fn insert(&self, mailbox: &Arc<Mailbox>) {
        self.public_ids.write().insert(mailbox.public_id().to_owned(), mailbox.account.clone());
        replace(self.tenants.write().entry(mailbox.account.tenant).or_default(), mailbox);
    }

    pub(crate) fn remove(&self, account: &Account) {
        self.public_ids.write().retain(|_, own| own != account);
        let mut tenants = self.tenants.write();
        let own = tenants.entry(account.tenant).or_default();
        own.retain(|mailbox| mailbox.account.account != account.account);
        if own.is_empty() {
            tenants.remove(&account.tenant);
        }
    }

    pub(crate) fn of(&self, tenant: TenantId) -> Vec<Arc<Mailbox>> {
        self.tenants.read().get(&tenant).cloned().unwrap_or_default()
    }

    pub(crate) fn get(&self, tenant: TenantId, name: &str) -> Option<Arc<Mailbox>> {
        self.tenants.read().get(&tenant)?.iter().find(|mailbox| mailbox.account.name == name).cloned()
    }

    /// The mailbox with this public id, whoever has it.
    pub(crate) fn named(&self, public_id: &str) -> Option<Arc<Mailbox>> {
        let account = self.public_ids.read().get(public_id)?.clone();
        self.get(account.tenant, &account.name).filter(|mailbox| mailbox.public_id() == public_id)
    }
}

/// Puts a mailbox in the place of its earlier version, or else at the end.
pub(crate) fn replace(list: &mut Vec<Arc<Mailbox>>, mailbox: &Arc<Mailbox>) {
    match list.iter_mut().find(|own| own.has_number_of(&mailbox.account)) {
        Some(place) => *place = Arc::clone(mailbox),
        None => list.push(Arc::clone(mailbox)),
    }
}

impl Mailbox {
    pub(crate) fn public_id(&self) -> &str {
        self.settings.public_id.as_deref().unwrap_or(&self.account.name)
    }

    pub(crate) fn has_number_of(&self, account: &Account) -> bool {
        (self.account.tenant, self.account.account) == (account.tenant, account.account)
    }

    /// The mailboxes that the tenant has now. This one may have been removed.
    pub(crate) fn siblings(&self) -> Vec<Arc<Self>> {
        self.all.upgrade().map(|all| all.of(self.account.tenant)).unwrap_or_default()
    }

    /// The web inboxes whose unseen replies it sends.
    pub(crate) fn inboxes(&self) -> Vec<ChatInbox> {
        self.inboxes.of(self.account.tenant, &self.account.name)
    }

    /// Waits until it has any.
    pub(crate) async fn named_by_inbox(&self) {
        self.inboxes.named(self.account.tenant, &self.account.name).await;
    }

    pub fn now_s(&self) -> u64 {
        (self.host.ports.clock)()
    }

    /// Whether mail to `address` reaches any mailbox of the tenant.
    pub fn is_ours(&self, address: &str) -> bool {
        self.settings.owns(address) || self.siblings().iter().any(|other| other.settings.owns(address))
    }

    /// A mailbox of the same tenant.
    pub fn sibling(&self, name: &str) -> Option<Arc<Self>> {
        self.all.upgrade()?.get(self.account.tenant, name)
    }

    /// The mailbox of the same tenant that sent a message, and the message's token.
    pub(crate) fn sent_by_sibling(&self, message: &Message) -> Option<(Arc<Self>, Token)> {
        let from = &message.from.as_ref()?.address;
        let sender = self.siblings().into_iter().find(|own| own.settings.owns(from))?;
        let token = sender.signer.find(message.id.as_ref()?)?;
        Some((sender, token))
    }

    /// Whether another mailbox of the tenant acknowledges letters too.
    pub fn shares_acknowledging(&self) -> bool {
        self.siblings().iter().filter(|other| other.settings.acknowledgement.is_some()).count() > 1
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
        wanted.min(blobs.largest_within_quotas().saturating_sub(STAMP_BYTES_MAX)) as usize
    }

    /// What counts as a quote in a message.
    pub fn quoting(&self, message: &Message) -> Quoting {
        let siblings = self.siblings();
        let all = siblings.iter().map(|own| &own.settings).chain(siblings.is_empty().then_some(&self.settings));
        let own = all.flat_map(|own| own.aliases.iter().chain([&own.address, &own.display_name]));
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
        *self.shared.memory.lock().inbound.entry(what).or_default() += 1;
    }

    pub fn count_reply(&self, result: &'static str) {
        *self.shared.memory.lock().replies.entry(result).or_default() += 1;
    }

    pub fn status(&self) -> Status {
        let (mut status, memory) = (Status::default(), self.shared.memory.lock());
        (status.inbound, status.replies) = (Vec::from_iter(memory.inbound.clone()), Vec::from_iter(memory.replies.clone()));
        status.health = self.shared.health.report();
        if self.settings.awaits_sign_in() {
            (status.health.is_failing, status.health.last_error) = (true, Some((AWAITS_SIGN_IN.to_owned(), self.now_s())));
        }
        let fetched_s = Some(self.shared.fetched_s.load(Ordering::Relaxed)).filter(|at_s| *at_s > 0);
        status.fetch_age_s = fetched_s.map(|at_s| self.now_s().saturating_sub(at_s));
        status
    }
}
