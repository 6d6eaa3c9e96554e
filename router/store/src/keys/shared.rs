//! Keys that the nodes of a cluster have in common: each node's shelf of them, behind [`crate::replicated`].
//!
//! A text names its key by a base, which is drawn once for a thread and stays, and the generation: so whoever has the thread's newest
//! object knows of every text whether he has its key, whether it is erased, or whether he has missed something. Only the leader seals, and
//! only under a key of which he knows in his own term that a majority has it on the disk (`settled`). A grave holds a base and no key. It
//! refuses to know other nodes: `tidegate_cluster` asks them.

use super::cache::By;
use super::expiry::{INPUT_HOLD_MS, UPLOAD_HOLD_MS};
use super::form::{KeyId, Sealed, Secret};
use super::slots::Held;
use super::table::Limits;
use super::{Clock, FULL_AGAIN, Found, Keys, KeysError, NAME_MARK, UNREADABLE, Unsealed};
use crate::replicated::{Name, Object, Shelf, Version};
use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashSet};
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
}

impl Mark {
    /// How texts name it.
    pub(super) fn key(&self) -> KeyId {
        KeyId::of(self.base << GENERATION_BITS | u64::from(self.version.generation))
    }
}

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
pub struct Need {
    /// The key's name in the replicated store.
    pub name: Name,
    /// The thread's customer.
    pub customer: CustomerId,
}

/// A thread's name in the depot.
pub(crate) fn name(tenant: TenantId, conversation: ConversationId) -> Name {
    Name { tenant, of: conversation.0 }
}

fn by_name(name: &Name) -> By {
    By::Conversation(name.tenant, ConversationId(name.of))
}

/// What a shard keeps of a key whose tenant has left: no secret and no customer. Unlike a grave it erases nothing, and the key can
/// replace it when the tenant returns. None if there is nothing to remove.
pub fn blank_key(key: &Object, term: u64) -> Option<Object> {
    let mut blank = Object { owner: 0, ..Keys::grave(key, term) };
    blank.version.is_grave = key.version.is_grave;
    (key.owner != 0 || key.body != blank.body).then_some(blank)
}

/// Whether [`blank_key`] made this of a live key.
pub fn is_blank_key(key: &Object) -> bool {
    !key.version.is_grave && key.body.iter().skip(16).all(|byte| *byte == 0)
}

impl Held {
    pub(super) fn name(&self) -> Name {
        name(self.tenant, self.conversation)
    }

    pub(super) fn is_grave(&self) -> bool {
        self.shared.is_some_and(|mark| mark.version.is_grave)
    }

    /// See [`blank_key`].
    pub(super) fn is_blank(&self) -> bool {
        !self.is_grave() && self.secret.0 == [0; 32]
    }

    pub(super) fn object(&self) -> Option<Object> {
        let mark = self.shared?;
        let body = [&mark.base.to_le_bytes()[..], &self.made_ms.to_le_bytes(), &self.secret.0].concat();
        Some(Object { name: self.name(), owner: self.customer.0, version: mark.version, body })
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
            shared: Some(Mark { base, version: object.version }),
        })
    }
}

impl Keys {
    /// As [`Keys::open`], for a node among others.
    ///
    /// # Errors
    /// As [`Keys::open`].
    pub fn open_shared<D: Disk>(disk: D, clock: Clock) -> Result<(Self, Found), KeysError> {
        Self::open_as(disk, clock, Limits::default(), Some(Shared::default()))
    }

    pub(in crate::keys) fn settled_key(
        &self,
        shared: &Shared,
        tenant: TenantId,
        conversation: ConversationId,
    ) -> Result<(KeyId, Secret), PortError> {
        // Whoever asks again has it settled first.
        self.live_key(By::Conversation(tenant, conversation), Some(shared.term()), INPUT_HOLD_MS)
    }

    /// The key of a thread for what lies in a file of its own: any that lives here. Whoever asks was lent it just before, so a majority has it.
    pub(in crate::keys) fn lent_key(&self, tenant: TenantId, conversation: ConversationId) -> Result<(KeyId, Secret), PortError> {
        self.live_key(By::Conversation(tenant, conversation), None, UPLOAD_HOLD_MS)
    }

    fn live_key(&self, by: By, settled_in: Option<u64>, hold_ms: u64) -> Result<(KeyId, Secret), PortError> {
        let until_ms = (self.inner.clock)().saturating_add(hold_ms);
        let cache = self.table.find(by).map_err(|_| UNREADABLE)?;
        let live = cache.held(by).filter(|(_, held)| !held.is_grave() && !held.is_blank());
        let live = live.filter(|(slot, _)| settled_in.is_none_or(|term| cache.is_settled(*slot, term)));
        let Some((slot, Held { shared: Some(mark), secret, .. })) = live else { return Err(PortError::AskAgain { leader: None }) };
        cache.use_until(slot, until_ms);
        Ok((mark.key(), *secret))
    }

    pub(in crate::keys) fn shared_secret(&self, key: KeyId) -> Result<Secret, Unsealed> {
        match self.secret_of(key.number() >> GENERATION_BITS, key.number() as u32 % GENERATIONS) {
            Err(Unsealed::Elsewhere) => self.secret_of(super::growth::base_of(key), 1),
            found => found,
        }
    }

    /// Whether a key that was found here is named as on a standalone node.
    pub(in crate::keys) fn is_named_by_slot(&self, key: KeyId) -> bool {
        let by = By::Base(key.number() >> GENERATION_BITS);
        self.is_shared() && self.table.find(by).is_ok_and(|cache| cache.held(by).is_none())
    }

    fn secret_of(&self, base: u64, generation: u32) -> Result<Secret, Unsealed> {
        let by = By::Base(base);
        let cache = self.table.find(by).map_err(|_| Unsealed::Elsewhere)?;
        let Some((held, mark)) = cache.held(by).and_then(|(_, held)| Some((held, held.shared?))) else {
            return Err(Unsealed::Elsewhere);
        };
        match generation.cmp(&mark.version.generation) {
            std::cmp::Ordering::Equal if held.is_blank() => Err(Unsealed::Elsewhere),
            std::cmp::Ordering::Equal if !held.is_grave() => Ok(held.secret),
            // Sealed under a key that was drawn behind the one that is here.
            std::cmp::Ordering::Greater => Err(Unsealed::Elsewhere),
            _ => Err(Unsealed::Erased),
        }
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
}

// For the router's other crates only.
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

    /// A follower's guess whether the leader must settle a key before it can seal this input. Does not read the disk.
    pub fn may_need_key(&self, tenant: TenantId, input: &Input<'_>) -> bool {
        let Some((conversation, customer)) = self.said(tenant, input).map(|said| said.thread) else { return false };
        let cache = self.table.cache.read();
        let held = cache.held(By::Conversation(tenant, conversation));
        held.is_none_or(|(_, held)| held.is_grave() || !customer.is_none() && held.customer != customer)
    }

    /// As [`Self::need`], of a thread whose customer may be known by now.
    pub fn need_of(&self, tenant: TenantId, conversation: ConversationId, customer: CustomerId) -> Option<Need> {
        let shared = self.inner.shared.as_ref()?;
        let need = Need { name: name(tenant, conversation), customer };
        let term = shared.term();
        let by = by_name(&need.name);
        let Ok(cache) = self.table.find(by) else { return Some(need) };
        let is_settled = |(slot, held): (u32, &Held)| {
            (customer.is_none() || held.customer == customer) && !held.is_grave() && cache.is_settled(slot, term)
        };
        (!cache.held(by).is_some_and(is_settled)).then_some(need)
    }

    /// What a thread's object must be for a need, from the newest that a majority has. It is written anew in each term, used before or not:
    /// what only some have seen of earlier terms is settled by it.
    ///
    /// # Errors
    /// `Busy` without room for one more, `Closed` when the system gives no random bytes.
    pub fn wanted(&self, need: &Need, newest: Option<&Object>, term: u64) -> Result<Object, PortError> {
        if let Some(there) = newest.filter(|object| !object.version.is_grave && !is_blank_key(object)) {
            let owner = if need.customer.is_none() { there.owner } else { need.customer.0 };
            return Ok(Object { owner, version: there.version.next(term), ..there.clone() });
        }
        let is_here = |by| self.table.find(by).map(|cache| cache.held(by).is_some()).map_err(|_| UNREADABLE);
        let has_room = self.table.cache.read().has_room();
        let has_room = has_room || is_here(by_name(&need.name))?;
        let generation = newest.map_or(0, |grave| grave.version.generation) + 1;
        if !has_room || generation >= GENERATIONS {
            return Err(PortError::Busy { retry_after: FULL_AGAIN });
        }
        let mut drawn = [0; 40];
        getrandom::fill(&mut drawn).map_err(|_| PortError::Closed)?;
        let mut base = u64::from_le_bytes(std::array::from_fn(|i| drawn[i])) >> GENERATION_BITS;
        if let Some(held) = newest.and_then(Held::of).and_then(|held| held.shared) {
            base = held.base;
        } else if is_here(By::Base(base))? {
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
        for object in objects {
            let by = by_name(&object.name);
            // A key that cannot be read stays unsettled.
            let Ok(mut cache) = self.table.find_mut(by) else { continue };
            if let Some((slot, _)) =
                cache.held(by).filter(|(_, held)| held.shared.is_some_and(|mark| mark.version == object.version))
            {
                cache.settle(slot, term);
            }
        }
    }

    /// Prepares the expiry of keys, and returns the names of those that are in use here. This node seals no input under the others
    /// until they are settled again.
    pub fn retire(&self, names: &[Name]) -> Vec<Name> {
        let now = (self.inner.clock)();
        let is_in_use = |name: &&Name| {
            let Ok(mut cache) = self.table.find_mut(by_name(name)) else { return true };
            let Some((slot, _)) = cache.held(by_name(name)) else { return false };
            let is_in_use = cache.is_in_use(slot, now);
            if !is_in_use {
                cache.unsettle(slot);
            }
            is_in_use
        };
        names.iter().filter(is_in_use).copied().collect()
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
        self.try_read(names).unwrap_or_default()
    }

    fn try_read(&self, names: &[Name]) -> io::Result<Vec<Object>> {
        // What somebody is writing is not durable yet.
        let _written = self.table.writer.lock();
        self.table.check_writable()?;
        let read = |by| self.table.find(by).map(|cache| cache.held(by).and_then(|(_, held)| held.object())).transpose();
        names.iter().map(by_name).filter_map(read).collect()
    }

    fn owned(&self, tenant: TenantId, owner: u64) -> Vec<Object> {
        self.try_owned(tenant, owner).unwrap_or_default()
    }

    fn try_owned(&self, tenant: TenantId, owner: u64) -> io::Result<Vec<Object>> {
        let owned = self.table.of_customer(tenant, CustomerId(owner)).inspect_err(|error| self.table.read_failed(error))?;
        Ok(owned.iter().filter_map(Held::object).collect())
    }

    fn keep(&self, objects: &[Object]) -> io::Result<()> {
        let no_key = || io::Error::new(io::ErrorKind::InvalidData, "a replicated object is not a valid key");
        let new = objects.iter().map(|object| Held::of(object).ok_or_else(no_key)).collect::<io::Result<Vec<_>>>()?;
        self.table.wait_for_index();
        let mut writer = self.table.writer.lock();
        let (mut destroyed, mut result) = (Vec::new(), Ok(()));
        for (object, new) in objects.iter().zip(new) {
            let by = by_name(&object.name);
            let mut cache = match self.table.find_mut(by) {
                Ok(cache) => cache,
                Err(error) => {
                    result = Err(error);
                    break;
                }
            };
            let slot = match cache.held(by).and_then(|(slot, held)| Some((slot, held.shared?.version, held.is_blank()))) {
                Some((_, old, _)) if old >= object.version => continue,
                Some((slot, old, is_blank)) => {
                    if !old.is_grave && !is_blank && (object.version.is_grave || old.generation < object.version.generation) {
                        destroyed.push((new.tenant, new.conversation));
                    }
                    Some(slot)
                }
                None => cache.take_slot().map(|(slot, _)| slot),
            };
            match slot {
                Some(slot) => cache.set(slot, Some(new)),
                None => result = Err(io::Error::new(io::ErrorKind::StorageFull, "the key store is full")),
            }
        }
        self.report_destroyed(destroyed);
        // Also when all of it was here already: whoever wrote that may have failed.
        self.table.write(&mut writer)?;
        result
    }

    fn remove_tenants(&self, tenants: &BTreeSet<TenantId>) -> io::Result<()> {
        tenants.iter().try_for_each(|tenant| self.destroy_tenant(*tenant))?;
        // The index has the customers' ids.
        self.table.repairing(|| self.table.update_index(1))
    }

    fn digests(&self) -> Vec<u64> {
        self.table.cache.read().digests.all()
    }

    fn buckets(&self, wanted: &[usize]) -> Vec<Object> {
        self.in_buckets(wanted).unwrap_or_default()
    }
}
