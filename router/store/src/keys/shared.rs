//! Keys that the nodes of a cluster have in common: each node's shelf of them, behind [`crate::replicated`].
//!
//! A text names its key by a base, which is drawn once for a thread and stays, and the generation: so whoever has the thread's newest
//! object knows of every text whether he has its key, whether it is erased, or whether he has missed something. Only the leader seals, and
//! only under a key of which he knows in his own term that a majority has it on the disk (`settled`). A grave holds a base and no key. It
//! refuses to know other nodes: `tidegate_cluster` asks them.

use super::expiry::{INPUT_HOLD_MS, UPLOAD_HOLD_MS};
use super::form::{KeyId, Sealed, Secret};
use super::slots::{self, Held};
use super::{Book, Clock, FULL_AGAIN, Found, KEYS_MAX, Keys, KeysError, NAME_MARK, Unsealed};
use crate::replicated::{Name, Object, Shelf, Version};
use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_journal::Disk;
use tidegate_model::file::FileRef;
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};
use tidegate_model::input::Input;
use tidegate_model::output::Item;
use tidegate_model::port::PortError;

/// Bits of the generation in a text's name of its key; behind so many erasures of one thread he has no key any more.
const GENERATION_BITS: u32 = 12;
const GENERATIONS: u32 = 1 << GENERATION_BITS;
/// base 8 | made at 8 | key 32
const BODY_BYTES: usize = 48;
/// Threads of which no node has the key; past it they are asked for again.
const LOST_MAX: usize = 1 << 16;

/// What nodes know a key by.
#[derive(Clone, Copy)]
pub(in crate::keys) struct Mark {
    pub base: u64,
    pub version: Version,
    /// The term in which this node, leading, saw it on a majority; 0 for none. In memory only.
    pub settled: u64,
}

impl Mark {
    fn is_settled(&self, term: u64) -> bool {
        self.settled == term && term > 0
    }

    /// How texts name it.
    fn key(&self) -> KeyId {
        KeyId::of(self.base << GENERATION_BITS | u64::from(self.version.generation))
    }
}

/// Slots that are looked through under one lock.
const SCANNED: usize = 8_192;

type Lead = Box<dyn Fn() -> u64 + Send + Sync>;

/// What a node among others has beside its keys.
#[derive(Default)]
pub(in crate::keys) struct Shared {
    /// The term of the cell here.
    term: OnceLock<Lead>,
    /// Whether this node has heard of every erasure that happened while it was away.
    is_current: AtomicBool,
    lost: Mutex<HashSet<(TenantId, ConversationId)>>,
}

impl Shared {
    fn term(&self) -> u64 {
        self.term.get().map_or(0, |term| term())
    }
}

/// A thread that needs a key before its input can be sealed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Need {
    pub name: Name,
    pub customer: CustomerId,
}

/// A thread's name in the depot.
pub(crate) fn name(tenant: TenantId, conversation: ConversationId) -> Name {
    Name { tenant, of: conversation.0 }
}

impl Held {
    pub(super) fn is_grave(&self) -> bool {
        self.shared.is_some_and(|mark| mark.version.is_grave)
    }

    fn object(&self) -> Option<Object> {
        let mark = self.shared?;
        let body = [&mark.base.to_le_bytes()[..], &self.made_ms.to_le_bytes(), &self.secret.0].concat();
        let name = name(self.tenant, self.conversation);
        Some(Object { name, owner: self.customer.0, version: mark.version, body })
    }

    /// Nothing for what is no key.
    fn of(object: &Object) -> Option<Self> {
        let body: &[u8; BODY_BYTES] = object.body.as_slice().try_into().ok()?;
        let long = |at: usize| u64::from_le_bytes(std::array::from_fn(|i| body[at + i]));
        let Version { generation, is_grave, .. } = object.version;
        let secret = if is_grave { [0; 32] } else { std::array::from_fn(|i| body[16 + i]) };
        let base = long(0);
        (base < 1 << (64 - GENERATION_BITS) && (1..GENERATIONS).contains(&generation)).then_some(Self {
            tenant: object.name.tenant,
            conversation: ConversationId(object.name.of),
            customer: CustomerId(object.owner),
            draw: 0,
            is_first: false,
            made_ms: long(8),
            secret: Secret(secret),
            shared: Some(Mark { base, version: object.version, settled: 0 }),
        })
    }
}

impl Book {
    /// A key stands in a slot from now on.
    pub(in crate::keys) fn note(&mut self, slot: u32, held: &Held) {
        if let Some(mark) = &held.shared {
            self.bases.insert(mark.base, slot);
            self.digests.turn(&name(held.tenant, held.conversation), &mark.version);
        }
    }

    fn forget(&mut self, held: &Held) {
        if let Some(mark) = &held.shared {
            self.bases.remove(&mark.base);
            self.digests.turn(&name(held.tenant, held.conversation), &mark.version);
        }
    }

    pub(in crate::keys) fn shared_secret(&self, key: KeyId) -> Result<Secret, Unsealed> {
        let (base, generation) = (key.number() >> GENERATION_BITS, key.number() as u32 % GENERATIONS);
        let held = self.bases.get(&base).and_then(|slot| self.held(*slot));
        let Some((held, mark)) = held.and_then(|held| Some((held, held.shared?))) else { return Err(Unsealed::Elsewhere) };
        match generation.cmp(&mark.version.generation) {
            std::cmp::Ordering::Equal if !held.is_grave() => Ok(held.secret),
            // Sealed under a key that was drawn behind the one that is here.
            std::cmp::Ordering::Greater => Err(Unsealed::Elsewhere),
            _ => Err(Unsealed::Erased),
        }
    }

    fn named(&self, name: &Name) -> Option<(u32, &Held)> {
        let slot = *self.threads.get(&(name.tenant, ConversationId(name.of)))?;
        Some((slot, self.held(slot)?))
    }
}

impl Keys {
    /// As [`Keys::open`], for a node among others.
    ///
    /// # Errors
    /// As [`Keys::open`].
    pub fn open_shared<D: Disk>(disk: D, clock: Clock) -> Result<(Self, Found), KeysError> {
        Self::open_as(disk, clock, KEYS_MAX, Some(Shared::default()))
    }

    pub(in crate::keys) fn settled_key(
        &self,
        shared: &Shared,
        tenant: TenantId,
        conversation: ConversationId,
    ) -> Result<(KeyId, Secret), PortError> {
        let term = shared.term();
        let book = self.inner.book.read();
        let held = book.named(&name(tenant, conversation)).map(|(_, held)| held).filter(|held| !held.is_grave());
        let mark = held.and_then(|held| held.shared).filter(|mark| mark.is_settled(term));
        // Whoever asks again has it settled first.
        let (Some(held), Some(mark)) = (held, mark) else { return Err(PortError::AskAgain { leader: None }) };
        book.hold(held, (self.inner.clock)().saturating_add(INPUT_HOLD_MS));
        Ok((mark.key(), held.secret))
    }

    /// The key of a thread for what lies in a file of its own: any that lives here. Whoever asks was lent it just before, so a majority has it.
    pub(in crate::keys) fn lent_key(&self, tenant: TenantId, conversation: ConversationId) -> Result<(KeyId, Secret), PortError> {
        let book = self.inner.book.read();
        let held = book.named(&name(tenant, conversation)).map(|(_, held)| held).filter(|held| !held.is_grave());
        held.inspect(|held| book.hold(held, (self.inner.clock)().saturating_add(UPLOAD_HOLD_MS)));
        let living = held.and_then(|held| Some((held.shared?, held.secret)));
        let (mark, secret) = living.ok_or(PortError::AskAgain { leader: None })?;
        Ok((mark.key(), secret))
    }

    pub(in crate::keys) fn is_elsewhere(
        &self,
        shared: &Shared,
        thread: (TenantId, ConversationId),
        item: &Item,
        body: &[u8],
    ) -> bool {
        let name =
            if item.is_file() { FileRef::decode(body, 0).ok().and_then(|file| file.name.strip_prefix(NAME_MARK)) } else { None };
        let name = name.and_then(|name| BASE64_STANDARD_NO_PAD.decode(name).ok());
        let Some(sealed) = Sealed::read(name.as_deref().unwrap_or(body)) else { return false };
        let is_known = !matches!(self.secret(sealed.key), Err(Unsealed::Elsewhere));
        // Until this node has heard what it missed, others know better who is erased.
        let is_answered_here = is_known && shared.is_current.load(Ordering::Acquire) || shared.lost.lock().contains(&thread);
        !is_answered_here
    }

    fn objects(&self, is_wanted: impl Fn(&Held) -> bool) -> Vec<Object> {
        let (mut found, mut from) = (Vec::new(), 0);
        loop {
            // A part at a time: whoever seals waits for this lock.
            let book = self.inner.book.read();
            let Some(part) = book.slots.get(from..).filter(|rest| !rest.is_empty()) else { return found };
            let part = &part[..part.len().min(SCANNED)];
            found.extend(part.iter().flatten().filter(|held| is_wanted(held)).filter_map(Held::object));
            from += part.len();
        }
    }
}

// For the router's other crates only.
#[doc(hidden)]
impl Keys {
    /// Whether these are the keys of a node among others.
    pub fn is_shared(&self) -> bool {
        self.inner.shared.is_some()
    }

    /// Who tells the term of the cell here; once.
    pub fn follow_term(&self, term: impl Fn() -> u64 + Send + Sync + 'static) {
        if let Some(shared) = &self.inner.shared {
            let _first = shared.term.set(Box::new(term)).is_ok();
        }
    }

    /// This node has heard what it missed.
    pub fn caught_up(&self) {
        if let Some(shared) = &self.inner.shared {
            shared.is_current.store(true, Ordering::Release);
        }
    }

    /// Whether it has.
    pub fn is_current(&self) -> bool {
        self.inner.shared.as_ref().is_some_and(|shared| shared.is_current.load(Ordering::Acquire))
    }

    /// The thread whose key must be settled before this input can be sealed; nothing when it can be.
    pub fn need(&self, tenant: TenantId, input: &Input<'_>) -> Option<Need> {
        self.inner.shared.as_ref()?;
        let (conversation, customer) = self.said(tenant, input)?.thread;
        self.need_of(tenant, conversation, customer)
    }

    /// The same of a thread whose customer may be known by now.
    pub fn need_of(&self, tenant: TenantId, conversation: ConversationId, customer: CustomerId) -> Option<Need> {
        let shared = self.inner.shared.as_ref()?;
        let need = Need { name: name(tenant, conversation), customer };
        let term = shared.term();
        let is_settled = |held: &Held| {
            let is_known = customer.is_none() || held.customer == customer;
            is_known && !held.is_grave() && held.shared.is_some_and(|mark| mark.is_settled(term))
        };
        let book = self.inner.book.read();
        (!book.named(&need.name).is_some_and(|(_, held)| is_settled(held))).then_some(need)
    }

    /// What a thread's object must be for a need, from the newest that a majority has. It is written anew in each term, used before or not:
    /// what only some have seen of earlier terms is settled by it.
    ///
    /// # Errors
    /// `Busy` without room for one more, `Closed` when the system gives no random bytes.
    pub fn wanted(&self, need: &Need, newest: Option<&Object>, term: u64) -> Result<Object, PortError> {
        if let Some(there) = newest.filter(|object| !object.version.is_grave) {
            let owner = if need.customer.is_none() { there.owner } else { need.customer.0 };
            return Ok(Object { owner, version: there.version.next(term), ..there.clone() });
        }
        let book = self.inner.book.read();
        let has_room = book.named(&need.name).is_some() || !book.free.is_empty() || book.slots.len() < book.limit as usize;
        let generation = newest.map_or(0, |grave| grave.version.generation) + 1;
        if !has_room || generation >= GENERATIONS {
            return Err(PortError::Busy { retry_after: FULL_AGAIN });
        }
        let mut drawn = [0; 40];
        getrandom::fill(&mut drawn).map_err(|_| PortError::Closed)?;
        let mut base = u64::from_le_bytes(std::array::from_fn(|i| drawn[i])) >> GENERATION_BITS;
        if let Some(held) = newest.and_then(Held::of).and_then(|held| held.shared) {
            base = held.base;
        } else if book.bases.contains_key(&base) {
            return Err(PortError::AskAgain { leader: None });
        }
        let made = (self.inner.clock)();
        let body = [&base.to_le_bytes()[..], &made.to_le_bytes(), &drawn[8..]].concat();
        let version = Version { generation, ..Version::default() }.next(term);
        Ok(Object { name: need.name, owner: need.customer.0, version, body })
    }

    /// The grave of an object: its base, and no key.
    pub fn grave(object: &Object, term: u64) -> Object {
        let mut body = object.body.clone();
        body.iter_mut().skip(16).for_each(|byte| *byte = 0);
        Object { version: Version { is_grave: true, ..object.version.next(term) }, body, ..object.clone() }
    }

    /// A majority has these objects, as this node saw while it leads in a term.
    pub fn settled<'a>(&self, objects: impl IntoIterator<Item = &'a Object>, term: u64) {
        let mut book = self.inner.book.write();
        for object in objects {
            let slot = book.named(&object.name).map(|(slot, _)| slot);
            let held = slot.and_then(|slot| book.slots[slot as usize].as_mut());
            if let Some(mark) = held.and_then(|held| held.shared.as_mut()).filter(|mark| mark.version == object.version) {
                mark.settled = term;
            }
        }
    }

    /// Prepares the expiry of keys, and returns the names of those that are in use here. This node seals no input under the others
    /// until they are settled again.
    pub fn retire(&self, names: &[Name]) -> Vec<Name> {
        let now = (self.inner.clock)();
        let mut book = self.inner.book.write();
        let mut in_use = Vec::new();
        for name in names {
            let Some((slot, held)) = book.named(name) else { continue };
            if book.is_in_use(held, now) {
                in_use.push(*name);
            } else if let Some(mark) = book.slots[slot as usize].as_mut().and_then(|held| held.shared.as_mut()) {
                mark.settled = 0;
            }
        }
        in_use
    }

    /// Every other node was asked for the key of a thread, and none has it.
    pub fn is_lost(&self, tenant: TenantId, conversation: ConversationId) {
        if let Some(shared) = &self.inner.shared {
            let mut lost = shared.lost.lock();
            if lost.len() >= LOST_MAX {
                lost.clear();
            }
            lost.insert((tenant, conversation));
        }
    }
}

impl Shelf for Keys {
    fn read(&self, names: &[Name]) -> Vec<Object> {
        // What somebody is writing is not durable yet.
        let _written = self.inner.files.lock();
        if self.inner.has_failed.load(Ordering::Acquire) {
            return Vec::new();
        }
        let book = self.inner.book.read();
        names.iter().filter_map(|name| book.named(name)?.1.object()).collect()
    }

    fn owned(&self, tenant: TenantId, owner: u64) -> Vec<Object> {
        self.objects(|held| held.tenant == tenant && held.customer.0 == owner && owner != 0)
    }

    fn keep(&self, objects: &[Object]) -> io::Result<()> {
        let no_key = || io::Error::new(io::ErrorKind::InvalidData, "a replicated object is not a valid key");
        let new = objects.iter().map(|object| Held::of(object).ok_or_else(no_key)).collect::<io::Result<Vec<_>>>()?;
        let mut files = self.inner.files.lock();
        let (mut written, mut destroyed) = (Vec::new(), Vec::new());
        let mut is_full = false;
        {
            let mut book = self.inner.book.write();
            for (object, new) in objects.iter().zip(new) {
                let old = book.named(&object.name).map(|(slot, held)| (slot, *held));
                let slot = match &old {
                    Some((_, held)) if held.shared.is_some_and(|mark| mark.version >= object.version) => continue,
                    Some((slot, _)) => *slot,
                    None => match book.place() {
                        Some(slot) => slot,
                        None => {
                            is_full = true;
                            continue;
                        }
                    },
                };
                if let Some((_, held)) = &old {
                    book.forget(held);
                    if !held.is_grave()
                        && (new.is_grave() || held.shared.is_some_and(|mark| mark.version.generation < object.version.generation))
                    {
                        destroyed.push((held.tenant, held.conversation));
                    }
                }
                book.note(slot, &new);
                book.threads.insert((new.tenant, new.conversation), slot);
                book.slots[slot as usize] = Some(new);
                written.push((slot, slots::encode(&new, slot, &self.inner.wrap)));
            }
        }
        self.report_destroyed(destroyed);
        // Also when all of it was here already: whoever wrote that may have failed.
        self.write(&mut **files, &written)?;
        if is_full { Err(io::Error::new(io::ErrorKind::StorageFull, "the key store is full")) } else { Ok(()) }
    }

    fn digests(&self) -> Vec<u64> {
        self.inner.book.read().digests.all()
    }

    fn buckets(&self, wanted: &[usize]) -> Vec<Object> {
        self.objects(|held| wanted.binary_search(&crate::replicated::bucket_of(&name(held.tenant, held.conversation))).is_ok())
    }
}
