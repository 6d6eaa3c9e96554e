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
//! Nodes of a cluster have their keys in common (`shared`): there a key is on a majority of disks before anything is sealed under it.
//!
//! Drive it: [`Keys::open`], [`Keys::erase`]. It refuses to know the log, tokens and who may erase whom.

mod expiry;
mod form;
mod listing;
mod shared;
mod slots;

pub use expiry::DestroyHook;
pub use form::{MARK, OVERHEAD};
pub use listing::Listing;
pub use slots::{FILE_SLOTS, KeysError, SLOT_BYTES};

pub(crate) use form::{FILE_HEAD, FileKey, PART, SEALED_PART, opened_length};
#[doc(hidden)]
pub use shared::Need;

use crate::replicated::Digests;
use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use form::{KeyId, Sealed, Secret, seal};
use parking_lot::{Mutex, RwLock};
use slots::{Held, SLOT_BYTES as BYTES, Slot, Slots};
use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use tidegate_cell::cell::{LogError, Sealer};
use tidegate_journal::Disk;
use tidegate_model::file::FileRef;
use tidegate_model::ids::{ClaimId, ConversationId, CustomerId, TenantId};
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::mail::Mail;
use tidegate_model::output::{Item, Moved, Output, SeatNotice};
use tidegate_model::port::{ERASED, PortError};
use tidegate_model::time::Millis;

/// Most keys of a node: 512 MiB on the disk and about as much in memory.
pub const KEYS_MAX: u32 = 1 << 22;
/// The part of a key's id that says its slot.
const SLOTS: u32 = KEYS_MAX - 1;
/// How begins a file's name that is sealed: no name that people give holds this character.
const NAME_MARK: char = '\u{1}';
/// Claims that are over and still known: their seats may say something again.
const RELEASED_KEPT: usize = 1 << 16;
/// What somebody new is told while there is no room for his key.
const FULL_AGAIN: Millis = Millis(60_000);

/// Wall-clock milliseconds since the Unix epoch.
pub type Clock = Arc<dyn Fn() -> u64 + Send + Sync>;

/// The keys of a node. Cheap to clone.
#[derive(Clone)]
pub struct Keys {
    inner: Arc<Inner>,
}

struct Inner {
    book: RwLock<Book>,
    /// Held while slots are written: what one writer has taken from the book is on the disk before another one takes anything.
    files: Mutex<Box<dyn Slots>>,
    claims: Mutex<Claims>,
    wrap: Secret,
    /// Stands above the slots of all key ids: a text of another directory's keys is not taken for an erased one. Ten bits, so one
    /// directory in 1,024 takes it for one; it opens nothing all the same.
    mark: u32,
    clock: Clock,
    /// That something cannot be opened was said.
    has_told: AtomicBool,
    /// Whether a key is not on the disk yet.
    is_dirty: AtomicBool,
    /// A write failed: which keys are on the disk is not known.
    has_failed: AtomicBool,
    /// What only a node among others has.
    shared: Option<shared::Shared>,
    on_destroy: OnceLock<DestroyHook>,
}

#[derive(Default)]
struct Book {
    slots: Vec<Option<Held>>,
    threads: HashMap<(TenantId, ConversationId), u32>,
    free: Vec<u32>,
    dirty: Vec<u32>,
    broken: HashSet<u32>,
    /// Free slots in which a key was destroyed.
    destroyed: HashSet<u32>,
    limit: u32,
    /// Where keys are that nodes have in common, by what texts name.
    bases: HashMap<u64, u32>,
    digests: Digests,
    /// Until when each key that was used cannot expire.
    in_use: Mutex<HashMap<(TenantId, ConversationId), u64>>,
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

impl Book {
    fn held(&self, slot: u32) -> Option<&Held> {
        self.slots.get(slot as usize)?.as_ref()
    }

    fn hold(&self, held: &Held, until_ms: u64) {
        let mut in_use = self.in_use.lock();
        let until = in_use.entry((held.tenant, held.conversation)).or_default();
        *until = until_ms.max(*until);
    }

    fn is_in_use(&self, held: &Held, now_ms: u64) -> bool {
        self.in_use.lock().get(&(held.tenant, held.conversation)).is_some_and(|until| now_ms < *until)
    }

    fn place(&mut self) -> Option<u32> {
        self.free.pop().or_else(|| {
            let next = self.slots.len() as u32;
            (next < self.limit).then(|| {
                self.slots.push(None);
                next
            })
        })
    }
}

impl Keys {
    /// Opens the keys of a directory, and makes what a new one needs. O(keys). Blocking.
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
        Self::open_as(disk, clock, limit, None)
    }

    fn open_as<D: Disk>(disk: D, clock: Clock, limit: u32, shared: Option<shared::Shared>) -> Result<(Self, Found), KeysError> {
        let slots::Opened { files, wrap, slots } = slots::open(disk, shared.is_some())?;
        let mut book = Book { limit: limit.min(KEYS_MAX), ..Book::default() };
        for (number, slot) in (0..).zip(slots) {
            let held = match slot {
                Slot::Key(held) if held.shared.is_some() != shared.is_some() => {
                    let whose = if shared.is_some() { "a standalone node" } else { "a cluster node" };
                    return Err(KeysError::Whose { whose });
                }
                Slot::Key(held) => {
                    book.note(number, &held);
                    Some(held)
                }
                Slot::Unused => None,
                Slot::Destroyed => {
                    book.destroyed.insert(number);
                    None
                }
                Slot::Broken => {
                    book.broken.insert(number);
                    None
                }
            };
            match &held {
                Some(held) => drop(book.threads.insert((held.tenant, held.conversation), number)),
                None if book.broken.contains(&number) => {}
                None => book.free.push(number),
            }
            book.slots.push(held);
        }
        // The lowest first, so that files fill one after the other.
        book.free.reverse();
        let found = Found { keys: book.threads.len() as u64, broken: book.broken.len() as u64 };
        let inner = Inner {
            book: RwLock::new(book),
            files: Mutex::new(files),
            claims: Mutex::default(),
            mark: u32::from_le_bytes(std::array::from_fn(|i| blake3::hash(&wrap.0).as_bytes()[16 + i])) & !SLOTS,
            wrap,
            clock,
            has_told: AtomicBool::new(false),
            is_dirty: AtomicBool::new(false),
            has_failed: AtomicBool::new(false),
            shared,
            on_destroy: OnceLock::new(),
        };
        Ok((Self { inner: Arc::new(inner) }, found))
    }

    /// The key files that have damaged slots, each with their number.
    #[must_use]
    pub fn damaged_files(&self) -> Vec<(String, u64)> {
        listing::by_file(self.inner.book.read().broken.iter().copied())
    }

    /// How many there are.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.inner.book.read().threads.len() as u64
    }

    /// Whether there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The key of a thread, drawn when there is none; it is durable once [`Self::settle`] returned.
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
        let thread = (tenant, conversation);
        let until_ms = (self.inner.clock)().saturating_add(hold_ms);
        let told = |slot: u32, held: &Held| (KeyId { slot: slot | self.inner.mark, draw: held.draw }, held.secret);
        {
            let book = self.inner.book.read();
            let known = book.threads.get(&thread).and_then(|slot| Some((*slot, book.held(*slot)?)));
            if let Some((slot, held)) = known.filter(|(_, held)| customer.is_none() || held.customer == customer) {
                book.hold(held, until_ms);
                return Ok(told(slot, held));
            }
        }
        if self.inner.has_failed.load(Ordering::Acquire) {
            return Err(PortError::LogFailed);
        }
        let mut drawn = [0; 36];
        getrandom::fill(&mut drawn).map_err(|_| PortError::Closed)?;
        let mut book = self.inner.book.write();
        let slot = match book.threads.get(&thread) {
            Some(slot) => *slot,
            None => book.place().ok_or(PortError::Busy { retry_after: FULL_AGAIN })?,
        };
        let draw = u32::from_le_bytes(std::array::from_fn(|i| drawn[32 + i]));
        let secret = Secret(std::array::from_fn(|i| drawn[i]));
        let is_first = !book.destroyed.remove(&slot);
        let new = Held { tenant, conversation, customer, draw, is_first, made_ms: (self.inner.clock)(), secret, shared: None };
        let held = book.slots[slot as usize].get_or_insert(new);
        if !customer.is_none() {
            held.customer = customer;
        }
        let key = told(slot, held);
        book.hold(&new, until_ms);
        book.threads.insert(thread, slot);
        book.dirty.push(slot);
        self.inner.is_dirty.store(true, Ordering::Release);
        Ok(key)
    }

    /// Makes every key durable that was drawn before the call. Blocks for one sync when there is one, else O(1).
    ///
    /// # Errors
    /// Of the disk; no new key is given any more then.
    pub fn settle(&self) -> io::Result<()> {
        if self.inner.shared.is_some() && self.inner.has_failed.load(Ordering::Acquire) {
            return Err(io::Error::other("an earlier write of keys failed; restart the node"));
        }
        if !self.inner.is_dirty.load(Ordering::Acquire) {
            return Ok(());
        }
        let mut files = self.inner.files.lock();
        let slots: Vec<_> = {
            let dirty = std::mem::take(&mut self.inner.book.write().dirty);
            let book = self.inner.book.read();
            dirty.into_iter().filter_map(|slot| Some((slot, *book.held(slot)?))).collect()
        };
        // Encrypted here, so that nobody waits for it who wants a key.
        let slots: Vec<_> = slots.iter().map(|(slot, held)| (*slot, slots::encode(held, *slot, &self.inner.wrap))).collect();
        self.write(&mut **files, &slots)?;
        // Only now: whoever asks meanwhile waits for this writing, and after one that failed everybody hears so.
        let book = self.inner.book.write();
        self.inner.is_dirty.store(!book.dirty.is_empty(), Ordering::Release);
        Ok(())
    }

    fn write(&self, files: &mut dyn Slots, slots: &[(u32, [u8; BYTES])]) -> io::Result<()> {
        if self.inner.has_failed.load(Ordering::Acquire) {
            return Err(io::Error::other("an earlier write of keys failed; restart the node"));
        }
        files.write(slots).inspect_err(|error| {
            self.inner.has_failed.store(true, Ordering::Release);
            tracing::error!(%error, "keys cannot be written: new customers are refused until the node is restarted");
        })
    }

    /// Destroys the keys of somebody. What was sealed under them can never be read again, wherever it lies; who writes after it has a new
    /// key. Returns once it is durable, with the conversations. O(keys). Blocking.
    ///
    /// # Errors
    /// [`EraseError`].
    pub fn erase(&self, tenant: TenantId, whom: Whom) -> Result<Vec<ConversationId>, EraseError> {
        let threads = self.threads_of(tenant, whom);
        if threads.is_empty() {
            return Err(EraseError::Unknown);
        }
        self.destroy(|_, held| held.tenant == tenant && (held.conversation.is_none() || threads.contains(&held.conversation)))?;
        Ok(threads)
    }

    /// Tenants that have keys, in order. O(keys).
    #[must_use]
    pub fn tenants(&self) -> Vec<TenantId> {
        let all: BTreeSet<_> = self.inner.book.read().slots.iter().flatten().map(|held| held.tenant).collect();
        all.into_iter().collect()
    }

    /// The conversations that [`Self::erase`] would end, in no order.
    #[must_use]
    pub fn threads_of(&self, tenant: TenantId, whom: Whom) -> Vec<ConversationId> {
        let book = self.inner.book.read();
        let customer = match whom {
            Whom::Customer(customer) => customer,
            Whom::Conversation(conversation) => {
                let held = book.threads.get(&(tenant, conversation)).and_then(|slot| book.held(*slot));
                match held.filter(|held| !held.conversation.is_none()) {
                    None => return Vec::new(),
                    Some(held) if held.customer.is_none() => return vec![conversation],
                    Some(held) => held.customer,
                }
            }
        };
        let is_his = |held: &&Held| held.tenant == tenant && held.customer == customer && !customer.is_none();
        book.slots.iter().flatten().filter(is_his).map(|held| held.conversation).collect()
    }

    fn destroy(&self, is_gone: impl Fn(&Book, &Held) -> bool) -> Result<Vec<ConversationId>, EraseError> {
        // Whoever writes slots has written them by now, and the next one takes from the book what is left.
        let mut files = self.inner.files.lock();
        let (mut gone, mut threads) = (Vec::new(), Vec::new());
        {
            let mut book = self.inner.book.write();
            for slot in 0..book.slots.len() as u32 {
                if let Some(held) = book.held(slot).filter(|held| is_gone(&book, held)).copied() {
                    let thread = (held.tenant, held.conversation);
                    book.slots[slot as usize] = None;
                    book.threads.remove(&thread);
                    book.in_use.get_mut().remove(&thread);
                    book.destroyed.insert(slot);
                    gone.push(slot);
                    threads.push(thread);
                }
            }
        }
        self.report_destroyed(threads.clone());
        let records: Vec<_> = gone.iter().map(|slot| (*slot, slots::DESTROYED)).collect();
        self.write(&mut **files, &records).map_err(EraseError::Disk)?;
        self.inner.book.write().free.extend(&gone);
        Ok(threads.into_iter().map(|thread| thread.1).collect())
    }

    fn unseal(&self, bytes: &[u8]) -> Unsealed {
        let Some(sealed) = Sealed::read(bytes) else { return Unsealed::Broken };
        match self.secret(sealed.key) {
            Ok(secret) => sealed.open(&secret).map_or(Unsealed::Broken, Unsealed::Text),
            Err(why) => why,
        }
    }

    fn secret(&self, key: KeyId) -> Result<Secret, Unsealed> {
        let book = self.inner.book.read();
        if self.inner.shared.is_some() {
            return book.shared_secret(key);
        }
        let slot = key.slot & SLOTS;
        match book.held(slot) {
            _ if key.slot & !SLOTS != self.inner.mark || book.broken.contains(&slot) => Err(Unsealed::Broken),
            Some(held) if held.draw == key.draw => Ok(held.secret),
            Some(held) if !held.is_first => Err(Unsealed::Erased),
            None if book.destroyed.contains(&slot) => Err(Unsealed::Erased),
            // Nothing was erased in this slot: the key file is older than the text.
            _ => Err(Unsealed::Broken),
        }
    }

    /// A text as it was given; nothing when its key is destroyed or it cannot be opened. One that was never sealed stays as it is.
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
    #[doc(hidden)]
    pub fn is_erased(&self, head: &[u8; FILE_HEAD]) -> bool {
        FileKey::named(head).is_some_and(|key| matches!(self.secret(key), Err(Unsealed::Erased)))
    }

    /// The key of a file with these first bytes, while it lives.
    pub(crate) fn file(&self, head: &[u8; FILE_HEAD]) -> Option<FileKey> {
        let secret = self.secret(FileKey::named(head)?).ok()?;
        Some(FileKey::of(&secret, head))
    }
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
                    | InboundAct::Explain { body, .. }
                    | InboundAct::Address { address: body } => Words::Text(body),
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
                    SeatAct::Send { claim, body } | SeatAct::Whisper { claim, body } => (claim, Words::Text(body)),
                    // The note of an order is about the customer: it goes with his words.
                    SeatAct::Order { claim, note, .. } if !note.is_empty() => (claim, Words::Text(note)),
                    SeatAct::SendFile { claim, file } => (claim, Words::Name(file.name)),
                    SeatAct::SendMail { claim, mail } => (claim, Words::Mail(*mail)),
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

    fn open(&self, _: TenantId, item: &Item, body: Arc<[u8]>) -> Arc<[u8]> {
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
            Unsealed::Broken | Unsealed::Elsewhere => {
                if !self.inner.has_told.swap(true, Ordering::Relaxed) {
                    tracing::error!(
                        "messages cannot be decrypted: their keys are damaged or belong to another data directory; restore the \
                         key directory"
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
        let _converted = self.write(&mut **self.inner.files.lock(), &[]);
    }
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keys").field("keys", &self.len()).finish_non_exhaustive()
    }
}
