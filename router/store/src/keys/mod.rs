//! Keys of those who write to us: what they say is stored under them, and destroying a key erases it everywhere at once.
//!
//! Each thread (one customer on one account) has a key of its own, and knows its customer once he is known; so links between customers are
//! made and undone without touching a text, and whoever stays anonymous can be erased all the same. The log, which only grows, holds
//! nothing but sealed texts; keys lie beside it (`slots`), where they can be overwritten. `form` is the cipher. This file chooses the key:
//! [`Keys`] stands behind the cell's seam ([`Sealer`]) and behind the files of conversations (`crate::blobs`).
//!
//! A key is drawn in memory by whoever needs it first and made durable by the proposer before the batch that needs it: one sync more for a
//! batch in which somebody is new, none for any other. What is written under a claim that nobody has is refused by the machine and logged
//! all the same: it is sealed under nobody's key, which goes with the next key that is destroyed.
//!
//! Only recently used keys are in memory (`cache`). The others are read from their slots, which an index finds (`index`, `table`,
//! `upkeep`), so neither memory nor the time to open grows with the number of keys.
//!
//! Nodes of a cluster have their keys in common (`shared`): there a key is on a majority of disks before anything is sealed under it.
//!
//! Drive it: [`Keys::open`], [`Keys::erase`]. It refuses to know the log, tokens and who may erase whom.

mod cache;
pub(crate) mod copies;
pub(crate) mod expiry;
mod files;
mod form;
pub(crate) mod growth;
mod index;
mod listing;
mod ranges;
pub(crate) mod records;
pub(crate) mod shared;
mod slots;
mod table;
#[cfg(test)]
mod tests;
mod upgrade;
mod upkeep;

pub use expiry::DestroyHook;
pub use form::{MARK, OVERHEAD};
pub use listing::Listing;
pub use slots::{FILE_SLOTS, KeysError, SLOT_BYTES};

pub use copies::KeyFiles;
pub use expiry::keys_after;
pub(crate) use form::{FILE_HEAD, FileKey, PART, SEALED_PART, head_naming, opened_length};
pub use growth::share_keys;
pub use records::{Opened, customer_of, erase_alone, is_record_key, open_record, record_key, seal_in_conversation, seal_record};
pub use shared::{blank_key, is_blank_key};
pub use {
    ranges::{KeyRange, RangeSummary},
    shared::Need,
};

use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use cache::By;
use form::{KeyId, Sealed, Secret, seal};
use parking_lot::Mutex;
use slots::Held;
use std::collections::{HashMap, VecDeque};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use table::{Limits, Table};
use tidegate_cell::cell::{LogError, Sealer};
use tidegate_journal::Disk;
use tidegate_model::file::FileRef;
use tidegate_model::ids::{ClaimId, ConversationId, CustomerId, TenantId};
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::mail::Mail;
use tidegate_model::output::{Item, Moved, Output, SeatNotice};
use tidegate_model::port::{ERASED, PortError};
use tidegate_model::time::Millis;

/// Most keys that a node holds at one time: every whole key file that 32-bit slot numbers reach.
pub const KEYS_MAX: u32 = u32::MAX / FILE_SLOTS * FILE_SLOTS;
/// The bits of a key's id that a directory's mark changes. Ids that were stored with slots below 2^22 depend on them.
const MARK_BITS: u32 = u32::MAX << 22;
/// How begins a file's name that is sealed: no name that people give holds this character.
const NAME_MARK: char = '\u{1}';
/// Claims that are over and still known: their seats may say something again.
const RELEASED_KEPT: usize = 1 << 16;
/// What somebody new is told while there is no room for his key.
const FULL_AGAIN: Millis = Millis(60_000);
/// The answer while a key cannot be read.
const UNREADABLE: PortError = PortError::Busy { retry_after: Millis(1_000) };

/// Wall-clock milliseconds since the Unix epoch.
pub type Clock = Arc<dyn Fn() -> u64 + Send + Sync>;

/// The keys of a node. Cheap to clone.
#[derive(Clone)]
pub struct Keys {
    inner: Arc<Inner>,
    table: Arc<Table>,
}

struct Inner {
    _upkeep: upkeep::Worker,
    claims: Mutex<Claims>,
    /// Combined with the slot in every key id by XOR, so that a text of another directory's keys names a slot that is not in use and is
    /// not taken for an erased one. Ten bits, so one directory in 1,024 fails at this, and more among millions of keys; it opens
    /// nothing all the same.
    mark: u32,
    clock: Clock,
    /// That something cannot be opened was said.
    has_told: AtomicBool,
    /// What only a node among others has.
    shared: Option<shared::Shared>,
    on_destroy: OnceLock<DestroyHook>,
    is_deleted: OnceLock<expiry::IsDeleted>,
    /// Whether a tenant is in another shard or on its way, so that its keys may be missing here.
    is_away: OnceLock<expiry::IsDeleted>,
}

#[derive(Default)]
struct Claims {
    known: HashMap<(TenantId, ClaimId), ConversationId>,
    released: VecDeque<(TenantId, ClaimId)>,
}

/// What was found at the start.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Found {
    /// Keys.
    pub keys: u64,
    /// Slots that hold something else: what they sealed is lost.
    pub broken: u64,
}

/// Who is to be erased.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Whom {
    /// A customer, with every thread of his.
    Customer(CustomerId),
    /// Whoever speaks in a conversation: the customer behind it when he is known, else this thread alone.
    Conversation(ConversationId),
}

/// Why nobody was erased, or not surely.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EraseError {
    /// No key is his.
    #[error("there is no key for this customer or conversation: nothing was stored, or it was already erased")]
    Unknown,
    /// The disk.
    #[error(
        "the keys cannot be written: the messages are unreadable only until this process stops; restart it and erase the \
         customer again"
    )]
    Disk(#[source] io::Error),
    /// A cluster in which nobody leads.
    #[error("a majority of the nodes did not respond: the customer may be erased on only some of them; try again")]
    NoMajority,
}

enum Unsealed {
    Text(Vec<u8>),
    Erased,
    Broken,
    /// Another node may have the key.
    Elsewhere,
}

impl Keys {
    /// Opens the keys of a directory, and makes what a new one needs. Blocking.
    ///
    /// On a [`RealDisk`](tidegate_journal::RealDisk) the index is stored beside the keys, and only key files that changed behind it are
    /// read. On any other disk it is built in memory from all of them.
    ///
    /// # Errors
    /// [`KeysError`]; then nothing sealed could be read, and the node must not start.
    pub fn open<D: Disk>(disk: D, clock: Clock) -> Result<(Self, Found), KeysError> {
        Self::open_limited(disk, clock, KEYS_MAX)
    }

    /// As [`Self::open`], with room for `limit` keys.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_limited<D: Disk>(disk: D, clock: Clock, limit: u32) -> Result<(Self, Found), KeysError> {
        Self::open_as(disk, clock, Limits { slots: limit, ..Limits::default() }, None)
    }

    fn open_as<D: Disk>(disk: D, clock: Clock, limits: Limits, shared: Option<shared::Shared>) -> Result<(Self, Found), KeysError> {
        let (table, upkeep) = upkeep::open(disk, shared.is_some(), limits)?;
        let inner = Inner {
            _upkeep: upkeep,
            claims: Mutex::default(),
            mark: mark_of(&table.files.wrap),
            clock,
            has_told: AtomicBool::new(false),
            shared,
            on_destroy: OnceLock::new(),
            is_deleted: OnceLock::new(),
            is_away: OnceLock::new(),
        };
        let keys = Self { inner: Arc::new(inner), table };
        let found = Found { keys: keys.len(), broken: keys.damaged_files().iter().map(|(_, slots)| slots).sum() };
        Ok((keys, found))
    }

    /// The key files that are known to have damaged slots, each with their number.
    #[must_use]
    pub fn damaged_files(&self) -> Vec<(String, u64)> {
        self.table.damaged.lock().iter().map(|(file, slots)| (slots::name(*file), u64::from(*slots))).collect()
    }

    /// How many there are.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.table.cache.read().count
    }

    /// Whether there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The key of a thread, drawn when there is none; it is durable once [`Self::settle`] returned. It cannot expire for `hold_ms`.
    fn key(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        customer: CustomerId,
        hold_ms: u64,
    ) -> Result<(KeyId, Secret), PortError> {
        if let Some(shared) = &self.inner.shared {
            return self.settled_key(shared, tenant, conversation);
        }
        let (by, now) = (By::Conversation(tenant, conversation), (self.inner.clock)());
        let usable = |cache: &cache::Cache| {
            let (slot, held) = cache.held(by).filter(|(_, held)| customer.is_none() || held.customer == customer)?;
            cache.use_until(slot, now.saturating_add(hold_ms));
            Some((KeyId { slot: slot ^ self.inner.mark, draw: held.draw }, held.secret))
        };
        if let Some(key) = usable(&self.table.cache.read()) {
            return Ok(key);
        }
        let mut drawn = [0; 36];
        getrandom::fill(&mut drawn).map_err(|_| PortError::Closed)?;
        let mut cache = self.table.find_mut(by).map_err(|_| UNREADABLE)?;
        if let Some(key) = usable(&cache) {
            return Ok(key);
        }
        self.table.check_writable().map_err(|_| PortError::LogFailed)?;
        let (slot, held) = match cache.held(by) {
            Some((slot, held)) => (slot, Held { customer, ..*held }),
            None => {
                let (slot, is_first) = cache.take_slot().ok_or(PortError::Busy { retry_after: FULL_AGAIN })?;
                let draw = u32::from_le_bytes(std::array::from_fn(|i| drawn[32 + i]));
                let secret = Secret(std::array::from_fn(|i| drawn[i]));
                (slot, Held { tenant, conversation, customer, draw, is_first, made_ms: now, secret, shared: None })
            }
        };
        cache.set(slot, Some(held));
        self.table.is_dirty.store(true, Ordering::Release);
        usable(&cache).ok_or(UNREADABLE)
    }

    /// Makes every key durable that was drawn before the call. Blocks for the disk when there is one, else O(1).
    ///
    /// # Errors
    /// Of the disk; no new key is given any more then.
    pub fn settle(&self) -> io::Result<()> {
        if self.inner.shared.is_some() {
            // A cluster's keys are durable before they are used.
            return self.table.check_writable();
        }
        if !self.table.is_dirty.load(Ordering::Acquire) {
            return Ok(());
        }
        self.table.wait_for_index();
        self.table.write(&mut self.table.writer.lock())
    }

    /// Destroys the keys of somebody. What was sealed under them can never be read again, wherever it lies; who writes after it has a new
    /// key. Returns once it is durable, with the conversations. Blocking.
    ///
    /// # Errors
    /// [`EraseError`].
    pub fn erase(&self, tenant: TenantId, whom: Whom) -> Result<Vec<ConversationId>, EraseError> {
        let threads = self.try_threads_of(tenant, whom).map_err(EraseError::Disk)?;
        if threads.is_empty() {
            return Err(EraseError::Unknown);
        }
        self.destroy(tenant, &[&threads[..], &[ConversationId::NONE]].concat(), false).map_err(EraseError::Disk)?;
        // The index should not keep the customer's id either. If this fails, its next update removes it.
        let _updated = self.table.update_index(1);
        Ok(threads)
    }

    /// Tenants that have keys, in order. Blocking.
    #[must_use]
    pub fn tenants(&self) -> Vec<TenantId> {
        let list = || {
            self.table.update_index(1)?;
            let mut tenants = Vec::new();
            while let Some(next) = self.table.index.tenant_after(tenants.last().copied())? {
                tenants.push(next);
            }
            Ok(tenants)
        };
        self.table.repairing(list).unwrap_or_default()
    }

    /// The conversations that [`Self::erase`] would end, in no order; none if the disk cannot be read. Blocking.
    #[must_use]
    pub fn threads_of(&self, tenant: TenantId, whom: Whom) -> Vec<ConversationId> {
        self.try_threads_of(tenant, whom).unwrap_or_default()
    }

    /// A customer's conversations, the one that began last first. Blocking.
    ///
    /// # Errors
    /// Of the disk.
    pub fn newest_threads_of(&self, tenant: TenantId, customer: CustomerId) -> io::Result<Vec<ConversationId>> {
        let mut held = self.table.repairing(|| self.live_keys_of(tenant, customer))?;
        held.sort_unstable_by_key(|held| std::cmp::Reverse(held.made_ms));
        Ok(held.iter().map(|held| held.conversation).collect())
    }

    /// As [`Self::threads_of`], where a failed read must not pass for an unknown customer.
    ///
    /// # Errors
    /// Of the disk.
    pub fn try_threads_of(&self, tenant: TenantId, whom: Whom) -> io::Result<Vec<ConversationId>> {
        self.table.repairing(|| {
            let customer = match whom {
                Whom::Customer(customer) => customer,
                Whom::Conversation(conversation) => {
                    let by = By::Conversation(tenant, conversation);
                    match self.table.find(by)?.held(by).filter(|(_, held)| !conversation.is_none() && !held.is_grave()) {
                        None => return Ok(Vec::new()),
                        Some((_, held)) if held.customer.is_none() => return Ok(vec![conversation]),
                        Some((_, held)) => held.customer,
                    }
                }
            };
            Ok(self.live_keys_of(tenant, customer)?.iter().map(|held| held.conversation).collect())
        })
    }

    /// A customer's keys, without the tombstones that a cluster keeps of destroyed ones.
    fn live_keys_of(&self, tenant: TenantId, customer: CustomerId) -> io::Result<Vec<Held>> {
        Ok(self.table.of_customer(tenant, customer)?.into_iter().filter(|held| !held.is_grave()).collect())
    }

    /// Destroys the keys of conversations, and returns those that had one.
    fn destroy(&self, tenant: TenantId, conversations: &[ConversationId], spares_used: bool) -> io::Result<Vec<ConversationId>> {
        let mut destroyed = Vec::new();
        self.table.wait_for_index();
        self.table.repairing(|| {
            let mut writer = self.table.writer.lock();
            let (now, mut gone) = ((self.inner.clock)(), Vec::new());
            let looked_up = conversations.iter().try_for_each(|conversation| {
                for slot in self.table.slots_of(tenant, *conversation)? {
                    let mut cache = self.table.find_mut(By::Slot(slot))?;
                    let is_its = |(_, held)| By::Conversation(tenant, *conversation).matches(held);
                    if cache.held(By::Slot(slot)).is_some_and(is_its) && !(spares_used && cache.is_in_use(slot, now)) {
                        cache.set(slot, None);
                        gone.push((slot, *conversation));
                    }
                }
                Ok(())
            });
            // Also after a failed lookup: what is gone from memory must go from the disk.
            self.report_destroyed(gone.iter().map(|(_, conversation)| (tenant, *conversation)).collect());
            self.table.write(&mut writer)?;
            self.table.cache.write().free.extend(gone.iter().map(|(slot, _)| (*slot, false)));
            destroyed.extend(gone.iter().map(|(_, conversation)| *conversation));
            looked_up
        })?;
        destroyed.dedup();
        Ok(destroyed)
    }

    fn unseal(&self, bytes: &[u8]) -> Unsealed {
        let Some(sealed) = Sealed::read(bytes) else { return Unsealed::Broken };
        match self.secret(sealed.key) {
            Ok(secret) => match sealed.open(&secret) {
                Some(text) => Unsealed::Text(text),
                // Another key had taken its slot before the node grew into a cluster.
                None if self.is_named_by_slot(sealed.key) => Unsealed::Erased,
                None => Unsealed::Broken,
            },
            Err(why) => why,
        }
    }

    fn secret(&self, key: KeyId) -> Result<Secret, Unsealed> {
        if self.inner.shared.is_some() {
            return self.shared_secret(key);
        }
        let by = By::Slot(key.slot ^ self.inner.mark);
        let cache = self.table.find(by).map_err(|_| Unsealed::Broken)?;
        match cache.get(by).map(|(_, entry)| &entry.held) {
            Some(Some(held)) if held.draw == key.draw => Ok(held.secret),
            Some(Some(held)) if !held.is_first => Err(Unsealed::Erased),
            Some(None) => Err(Unsealed::Erased),
            // Nothing was erased in this slot: the key file is older than the text.
            _ => Err(Unsealed::Broken),
        }
    }

    /// A text as it was given; nothing when its key is destroyed or it cannot be opened. One that was never sealed stays as it is.
    /// Reads the disk unless the key was used recently.
    #[must_use]
    pub fn text(&self, body: &[u8]) -> Option<Vec<u8>> {
        match body.first() {
            Some(&MARK) => match self.unseal(body) {
                Unsealed::Text(text) => Some(text),
                Unsealed::Erased | Unsealed::Broken | Unsealed::Elsewhere => None,
            },
            _ => Some(body.to_vec()),
        }
    }

    /// The key of a thread for a file of its own and for that file's record.
    fn file_key(&self, tenant: TenantId, conversation: ConversationId) -> Result<(KeyId, Secret), PortError> {
        if self.is_shared() {
            self.lent_key(tenant, conversation)
        } else {
            self.key(tenant, conversation, CustomerId::NONE, expiry::UPLOAD_HOLD_MS)
        }
    }

    /// The name of a file, sealed as text.
    pub(crate) fn seal_name(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        id: u128,
        name: &str,
    ) -> Result<String, PortError> {
        let (key, secret) = self.file_key(tenant, conversation)?;
        Ok(sealed_name(&secret, key, id, name))
    }

    /// The name of a file as it was given; nothing when it cannot be opened.
    pub(crate) fn name(&self, stored: &str) -> Option<String> {
        match self.unseal_name(stored) {
            None => Some(stored.to_owned()),
            Some(Unsealed::Text(name)) => String::from_utf8(name).ok(),
            Some(Unsealed::Erased | Unsealed::Broken | Unsealed::Elsewhere) => None,
        }
    }

    fn unseal_name(&self, stored: &str) -> Option<Unsealed> {
        let sealed = stored.strip_prefix(NAME_MARK)?;
        Some(BASE64_STANDARD_NO_PAD.decode(sealed).map_or(Unsealed::Broken, |sealed| self.unseal(&sealed)))
    }

    /// The key of a new file in a thread, with the bytes that go before its parts.
    pub(crate) fn new_file(&self, tenant: TenantId, conversation: ConversationId) -> Result<(FileKey, [u8; FILE_HEAD]), PortError> {
        let (key, secret) = self.file_key(tenant, conversation)?;
        let mut salt = [0; 16];
        getrandom::fill(&mut salt).map_err(|_| PortError::Closed)?;
        Ok(FileKey::new(&secret, key, salt))
    }

    /// Whether the key of a file with these first bytes is destroyed, as far as this node knows.
    pub fn is_erased(&self, head: &[u8; FILE_HEAD]) -> bool {
        FileKey::named(head).is_some_and(|key| matches!(self.secret(key), Err(Unsealed::Erased)))
    }

    /// The key of a file with these first bytes, while it lives.
    pub(crate) fn file(&self, head: &[u8; FILE_HEAD]) -> Option<FileKey> {
        let secret = self.secret(FileKey::named(head)?).ok()?;
        Some(FileKey::of(&secret, head))
    }

    /// Tells the keys which tenants are in another shard or on their way: a missing key of theirs is not reported as damage. Once.
    pub fn know_absent_tenants(&self, is_away: impl Fn(TenantId) -> bool + Send + Sync + 'static) {
        self.know_away(Box::new(is_away));
    }

    /// Tells the keys which tenants are deleted: their texts count as erased if a key is missing, not as damaged. Once.
    pub fn know_deleted_tenants(&self, is_deleted: impl Fn(TenantId) -> bool + Send + Sync + 'static) {
        self.know_deleted(Box::new(is_deleted));
    }
}

fn mark_of(wrap: &Secret) -> u32 {
    u32::from_le_bytes(std::array::from_fn(|i| blake3::hash(&wrap.0).as_bytes()[16 + i])) & MARK_BITS
}

fn sealed_name(secret: &Secret, key: KeyId, id: u128, name: &str) -> String {
    let mut sealed = Vec::with_capacity(name.len() + OVERHEAD);
    seal(secret, key, id, name.as_bytes(), &mut sealed);
    let mut text = String::from(NAME_MARK);
    BASE64_STANDARD_NO_PAD.encode_string(sealed, &mut text);
    text
}

/// What an input says in words, at the end of its entry.
enum Words<'a> {
    Mail(Mail<'a>),
    Text(&'a [u8]),
    Name(&'a str),
    None,
}

/// What of an input is sealed, and under whose key.
struct Said<'a> {
    thread: (ConversationId, CustomerId),
    id: u128,
    words: Words<'a>,
}

impl Keys {
    /// Nothing for an input that is logged as it is.
    fn said<'a>(&self, tenant: TenantId, input: &Input<'a>) -> Option<Said<'a>> {
        let (thread, id, words) = match input {
            Input::Inbound(Inbound { conversation, customer, event, act, .. }) => {
                let words = match act {
                    InboundAct::Message { body }
                    | InboundAct::LateMessage { body, .. }
                    | InboundAct::Reply { body, .. }
                    | InboundAct::Explain { body, .. }
                    | InboundAct::Annotate { body, .. }
                    | InboundAct::Address { address: body } => Words::Text(body),
                    InboundAct::Task(task) if !task.body.is_empty() => Words::Text(task.body),
                    InboundAct::Call(call) if !call.text.is_empty() => Words::Text(call.text),
                    InboundAct::File { file, .. } | InboundAct::Recording { file, .. } => Words::Name(file.name),
                    InboundAct::Mail { mail, .. } => Words::Mail(*mail),
                    _ => Words::None,
                };
                // Whoever says who he is has a key: what an agent writes to him first is his, too.
                if matches!(words, Words::None) && customer.is_none() {
                    return None;
                }
                ((*conversation, *customer), event.0, words)
            }
            Input::Seat(SeatInput { command, act, .. }) => {
                let (claim, words) = match act {
                    SeatAct::Send { claim, body }
                    | SeatAct::Whisper { claim, body }
                    | SeatAct::HandOverWithMessage { claim, body, .. } => (claim, Words::Text(body)),
                    // The note of an order is about the customer: it goes with his words.
                    SeatAct::Order { claim, note, .. } if !note.is_empty() => (claim, Words::Text(note)),
                    SeatAct::SendFile { claim, file } => (claim, Words::Name(file.name)),
                    SeatAct::SendMail { claim, mail } | SeatAct::ForwardMail { claim, mail } => (claim, Words::Mail(*mail)),
                    _ => return None,
                };
                let conversation = self.inner.claims.lock().known.get(&(tenant, *claim)).copied().unwrap_or_default();
                ((conversation, CustomerId::NONE), command.0, words)
            }
            _ => return None,
        };
        Some(Said { thread, id, words })
    }
}

impl Sealer for Keys {
    fn seal(&self, tenant: TenantId, input: &Input<'_>, entry: &mut Vec<u8>) -> Result<(), PortError> {
        let Some(Said { thread, id, words }) = self.said(tenant, input) else { return Ok(()) };
        let (key, secret) = self.key(tenant, thread.0, thread.1, expiry::INPUT_HOLD_MS)?;
        match words {
            Words::Text(text) => {
                entry.truncate(entry.len() - text.len());
                seal(&secret, key, id, text, entry);
            }
            Words::Name(name) => {
                entry.truncate(entry.len() - name.len());
                entry.extend_from_slice(sealed_name(&secret, key, id, name).as_bytes());
            }
            Words::Mail(mail) => {
                let file = mail.file_ref().map_err(|error| PortError::Invalid { what: format!("mail: {error}") })?;
                let mut sealed_file = Vec::new();
                FileRef { name: &sealed_name(&secret, key, id, file.name), ..file }.encode(&mut sealed_file);
                entry.truncate(entry.len() - mail.encoded_bytes());
                Mail::new(&sealed_file, &[]).encode(entry);
                seal(&secret, key, id, mail.text, entry);
            }
            Words::None => {}
        }
        Ok(())
    }

    fn make_durable(&self) -> Result<(), LogError> {
        self.settle().map_err(|error| LogError::Failed { what: format!("keys: {error}") })
    }

    fn lacks(&self, tenant: TenantId, conversation: ConversationId, item: &Item, body: &[u8]) -> bool {
        self.inner.shared.as_ref().is_some_and(|shared| self.is_elsewhere(shared, (tenant, conversation), item, body))
    }

    fn open(&self, tenant: TenantId, item: &Item, body: Arc<[u8]>) -> Arc<[u8]> {
        let unsealed = if item.is_file() {
            let Ok(file) = FileRef::decode(&body, 0) else { return body };
            match self.unseal_name(file.name) {
                None => return body,
                Some(Unsealed::Text(name)) => match std::str::from_utf8(&name) {
                    Ok(name) => {
                        let mut plain = Vec::with_capacity(body.len());
                        FileRef { name, ..file }.encode(&mut plain);
                        Unsealed::Text(plain)
                    }
                    Err(_) => Unsealed::Broken,
                },
                Some(other) => other,
            }
        } else if body.first() == Some(&MARK) {
            self.unseal(&body)
        } else {
            return body;
        };
        match unsealed {
            Unsealed::Text(text) => text.into(),
            Unsealed::Erased => Arc::from(ERASED),
            _ if self.inner.is_deleted.get().is_some_and(|is_deleted| is_deleted(tenant)) => Arc::from(ERASED),
            Unsealed::Broken | Unsealed::Elsewhere => {
                let is_away = self.inner.is_away.get().is_some_and(|is_away| is_away(tenant));
                if !is_away && !self.inner.has_told.swap(true, Ordering::Relaxed) {
                    tracing::error!(
                        "messages cannot be decrypted: their keys are damaged or belong to another data directory; restore the \
                         key directory, unless this node was just restored and its history database is newer than the backup"
                    );
                }
                Arc::from(&b""[..])
            }
        }
    }

    fn hear(&self, tenant: TenantId, output: &Output) {
        if let Output::Moved(Moved::Engagement { offer, is_claim: true, conversation, .. }) = output {
            self.inner.claims.lock().known.insert((tenant, offer.claim()), *conversation);
        }
        let Output::Seat { notice, .. } = output else { return };
        match notice {
            SeatNotice::Assigned { claim, conversation, .. } => {
                self.inner.claims.lock().known.insert((tenant, *claim), *conversation);
            }
            SeatNotice::Released { claim } => {
                let mut claims = self.inner.claims.lock();
                claims.released.push_back((tenant, *claim));
                if claims.released.len() > RELEASED_KEPT
                    && let Some(oldest) = claims.released.pop_front()
                {
                    claims.known.remove(&oldest);
                }
            }
            _ => {}
        }
    }

    fn begin(&self, claims: &[(TenantId, ClaimId, ConversationId)], _: &dyn Fn(TenantId, ConversationId) -> bool) {
        self.inner
            .claims
            .lock()
            .known
            .extend(claims.iter().map(|(tenant, claim, conversation)| ((*tenant, *claim), *conversation)));
        // Converts key files of the first format; a failure is logged there.
        let _converted = self.table.write(&mut self.table.writer.lock());
    }
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keys").field("keys", &self.len()).finish_non_exhaustive()
    }
}
