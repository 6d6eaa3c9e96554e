//! Keys for those who need one: settled with a majority before an input is sealed, many at once; and buried when somebody is erased.
//!
//! ```text
//! input ─ has a settled key ─────────────────────────────> sealed, proposed
//!       └ has none in this term ─ newest of a majority ─ written on a majority ─┘
//! ```
//!
//! Only whoever leads the tenant's home does either. Those who wait are served together, one batch after the other, so that a crowd of new customers costs
//! two exchanges and one sync for each 256 of them. An erasure takes its turn between two batches and asks every node that answers, not a
//! majority alone. It refuses to know what is said under a key.

use super::{Asked, Kind, Told};
use crate::Cluster;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, CustomerId, Millis, TenantId};
use tidegate_store::keys::{EraseError, Keys, Need, Whom};
use tidegate_store::replicated::{AT_ONCE, Name, Object, Shelf};
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep, sleep_until};

/// Inputs that wait for a key at most; one more is told to come again.
pub(crate) const SETTLING_MAX: usize = 1 << 14;
/// What he is told.
const AGAIN: Millis = Millis(100);
/// For so long an erasure is tried while nobody leads.
const ERASE_PATIENCE: Duration = Duration::from_secs(8);
/// How long a leader may take for one.
const ERASE_ANSWER: Millis = Millis(5_000);
/// For so long a key is asked for while nobody leads, and so long a leader may take for it.
const BORROW_PATIENCE: Duration = Duration::from_secs(5);
const BORROW_ANSWER: Millis = Millis(2_000);
/// Between two tries.
const PAUSE: Duration = Duration::from_millis(50);

/// Under load, keys are settled once for this many batches of the log. Only a conversation's first text waits for it, and a round costs
/// more than a batch: two exchanges, and a sync on every node.
const BATCHES_PER_ROUND: u32 = 3;
const ROUND_SPACING_MAX: Duration = Duration::from_millis(30);

type Answer = Result<(), PortError>;

/// Who waits for a key here.
#[derive(Default)]
pub(crate) struct Settling {
    waiting: Mutex<Vec<(Need, oneshot::Sender<Answer>)>>,
    rung: Notify,
    /// Whoever changes keys, one after the other.
    pub(super) turn: tokio::sync::Mutex<()>,
}

impl Settling {
    /// Inputs that wait for a key.
    pub fn length(&self) -> u64 {
        self.waiting.lock().len() as u64
    }
}

const NOT_NOW: PortError = PortError::AskAgain { leader: None };

/// Whose keys an erasure destroys.
#[derive(Clone, Copy)]
pub(crate) enum Erasing {
    /// All of a customer, who is named by their id or else by a conversation.
    Customer(CustomerId, ConversationId),
    /// That of one conversation.
    Alone(ConversationId),
}

/// As [`Cluster::erase`], for this conversation and no other of its customer.
pub async fn erase_alone(
    cluster: &Cluster,
    tenant: TenantId,
    conversation: ConversationId,
) -> Result<Vec<ConversationId>, EraseError> {
    cluster.erase_keys(tenant, Erasing::Alone(conversation)).await
}

impl Cluster {
    /// Resolves once a thread has a key under which this node, leading, may seal.
    pub(crate) async fn settle(&self, need: Need) -> Answer {
        let (sender, answer) = oneshot::channel();
        {
            let mut waiting = self.inner.depot.settling.waiting.lock();
            if waiting.len() >= SETTLING_MAX {
                return Err(PortError::Busy { retry_after: AGAIN });
            }
            waiting.push((need, sender));
        }
        self.inner.depot.settling.rung.notify_one();
        answer.await.unwrap_or(Err(PortError::Closed))
    }

    /// Resolves once this node has the key of a thread that whoever leads has settled: a file is sealed where it comes in.
    ///
    /// # Errors
    /// `Busy` when nobody leads for long, or there is no room for one more key.
    pub async fn borrow_key(&self, tenant: TenantId, conversation: ConversationId) -> Answer {
        let Some(keys) = self.inner.depot.keys().cloned() else { return Ok(()) };
        let until = Instant::now() + BORROW_PATIENCE;
        loop {
            let leader = self.inner.group.status().leader.filter(|leader| *leader != self.inner.me);
            let told = match leader {
                Some(leader) => self.ask_depot(leader, &Asked::Lend(tenant, conversation), BORROW_ANSWER).await,
                None => Some(self.lend_key(tenant, conversation, CustomerId::NONE).await),
            };
            if let Some(Told::Objects(objects)) = told {
                let (keys, is_ours) = (keys.clone(), leader.is_none());
                let kept = tokio::task::spawn_blocking(move || if is_ours { Ok(()) } else { keys.keep(&objects) }).await;
                return kept.ok().and_then(Result::ok).ok_or(PortError::LogFailed);
            }
            if Instant::now() > until {
                return Err(PortError::Busy { retry_after: AGAIN });
            }
            sleep(PAUSE).await;
        }
    }

    /// As [`Self::settle`], for this node as the leader of another cell, to which the tenant has moved: whoever leads its home settles, and
    /// what he lends is good for his term.
    pub(crate) async fn settle_for_guest(&self, need: Need) -> Answer {
        let (Some(leader), Some(keys)) = (self.leader_elsewhere(), self.inner.depot.keys().cloned()) else {
            return self.settle(need).await;
        };
        let asked = Asked::Settle(need.name.tenant, ConversationId(need.name.of), need.customer);
        let Some(Told::Objects(lent)) = self.ask_depot(leader, &asked, BORROW_ANSWER).await else { return Err(NOT_NOW) };
        let keep = move || keys.keep(&lent).map(|()| lent.iter().for_each(|key| keys.settled([key], key.version.term)));
        tokio::task::spawn_blocking(keep).await.ok().and_then(Result::ok).ok_or(PortError::LogFailed)
    }

    /// Both at the leader's.
    pub(crate) async fn lend_key(&self, tenant: TenantId, conversation: ConversationId, customer: CustomerId) -> Told {
        let Some(keys) = self.inner.depot.keys().cloned() else { return Told::No };
        if let Some(need) = keys.need_of(tenant, conversation, customer)
            && self.settle(need).await.is_err()
        {
            return Told::No;
        }
        let name = Name { tenant, of: conversation.0 };
        let read = tokio::task::spawn_blocking(move || keys.read(&[name])).await.unwrap_or_default();
        if read.is_empty() { Told::No } else { Told::Objects(read) }
    }

    /// Serves those who wait, until the node ends.
    pub(crate) async fn keep_settling(self) {
        let Some(keys) = self.inner.depot.keys().cloned() else { return };
        let settling = &self.inner.depot.settling;
        let mut began = Instant::now();
        while !self.has_ended() {
            let due = began + (self.inner.group.spacing() * BATCHES_PER_ROUND).min(ROUND_SPACING_MAX);
            if due > Instant::now() && settling.length() < AT_ONCE as u64 / 2 {
                sleep_until(due).await;
            }
            let batch: Vec<_> = {
                let mut waiting = settling.waiting.lock();
                let count = waiting.len().min(AT_ONCE);
                waiting.drain(..count).collect()
            };
            if batch.is_empty() {
                // Looks up now and then, to see that the node has ended.
                let _rung = tokio::time::timeout(Duration::from_secs(1), settling.rung.notified()).await;
                continue;
            }
            began = Instant::now();
            let mut needs = BTreeMap::<Name, Need>::new();
            for (need, _) in &batch {
                let known = needs.entry(need.name).or_insert(*need);
                if !need.customer.is_none() {
                    *known = *need;
                }
            }
            let mut refused = BTreeMap::new();
            let done = self.settle_all(&keys, needs.into_values(), &mut refused).await;
            for (need, sender) in batch {
                let answer = refused.get(&need.name).cloned().map_or_else(|| done.clone(), Err);
                // Whoever does not wait any more asks again.
                let _gone = sender.send(answer);
            }
        }
        // Nobody serves whoever is left: he is told so.
        settling.waiting.lock().clear();
    }

    async fn settle_all(&self, keys: &Keys, needs: impl Iterator<Item = Need>, refused: &mut BTreeMap<Name, PortError>) -> Answer {
        let _turn = self.inner.depot.settling.turn.lock().await;
        let term = self.reign().ok_or(NOT_NOW)?.0;
        let (gone, needs): (Vec<Need>, Vec<Need>) = needs.partition(|need| self.is_exported(need.name.tenant));
        refused.extend(gone.iter().map(|need| (need.name, NOT_NOW)));
        let names = needs.iter().map(|need| need.name).collect();
        let newest = self.gather(Kind::Keys, term, names).await.ok_or(NOT_NOW)?;
        let mut objects = Vec::with_capacity(needs.len());
        // It may read the key index, which must not delay Raft.
        let store = keys.clone();
        let wanted = tokio::task::spawn_blocking(move || {
            needs.iter().map(|need| (need.name, store.wanted(need, newest.get(&need.name), term))).collect::<Vec<_>>()
        });
        for (name, wanted) in wanted.await.map_err(|_| PortError::Closed)? {
            match wanted {
                Ok(object) => objects.push(object),
                Err(error) => drop(refused.insert(name, error)),
            }
        }
        self.write_all(Kind::Keys, term, objects.clone(), false).await.ok_or(NOT_NOW)?;
        keys.settled(&objects, term);
        Ok(())
    }

    /// Erases somebody, by whoever leads: returns once his keys are gone from a majority of the disks and from every node that answers. The
    /// others bury them before they show anything again.
    ///
    /// # Errors
    /// [`EraseError`].
    pub async fn erase(&self, tenant: TenantId, whom: Whom) -> Result<Vec<ConversationId>, EraseError> {
        let erasing = match whom {
            Whom::Customer(customer) => Erasing::Customer(customer, ConversationId::NONE),
            Whom::Conversation(conversation) => Erasing::Customer(CustomerId::NONE, conversation),
        };
        self.erase_keys(tenant, erasing).await
    }

    async fn erase_keys(&self, tenant: TenantId, erasing: Erasing) -> Result<Vec<ConversationId>, EraseError> {
        let until = Instant::now() + ERASE_PATIENCE;
        let mut again = false;
        loop {
            if self.has_copied_keys(tenant) {
                return Err(EraseError::NoMajority);
            }
            let leader = self.inner.group.status().leader;
            let told = match leader {
                Some(leader) if leader != self.inner.me => {
                    let request = match erasing {
                        Erasing::Customer(customer, conversation) => Asked::Erase(tenant, customer, conversation, again),
                        Erasing::Alone(conversation) => Asked::EraseAlone(tenant, conversation, again),
                    };
                    self.ask_depot(leader, &request, ERASE_ANSWER).await
                }
                _ => Some(self.erase_for(tenant, erasing, again).await),
            };
            match told {
                Some(Told::Erased(conversations)) => return Ok(conversations),
                Some(Told::Unknown) => return Err(EraseError::Unknown),
                // It may have been done in part, or whole.
                _ => again = true,
            }
            if Instant::now() > until {
                return Err(EraseError::NoMajority);
            }
            sleep(PAUSE).await;
        }
    }

    /// The same at the leader's. Asked `again`, it counts what lies buried already.
    pub(crate) async fn erase_for(&self, tenant: TenantId, erasing: Erasing, again: bool) -> Told {
        self.bury(tenant, erasing, again).await.unwrap_or(Told::No)
    }

    /// Destroys the keys of up to [`AT_ONCE`] conversations on every node, except those in use, and removes their files. Returns how
    /// many keys were destroyed.
    ///
    /// # Errors
    /// [`EraseError::NoMajority`].
    pub async fn expire(&self, tenant: TenantId, conversations: &[ConversationId]) -> Result<u64, EraseError> {
        let until = Instant::now() + ERASE_PATIENCE;
        loop {
            if self.has_copied_keys(tenant) {
                return Err(EraseError::NoMajority);
            }
            let told = match self.inner.group.status().leader.filter(|leader| *leader != self.inner.me) {
                Some(leader) => self.ask_depot(leader, &Asked::Expire(tenant, conversations.to_vec()), ERASE_ANSWER).await,
                None => self.expire_as_leader(tenant, conversations).await.map(Told::Erased),
            };
            if let Some(Told::Erased(expired)) = told {
                return Ok(expired.len() as u64);
            }
            if Instant::now() > until {
                return Err(EraseError::NoMajority);
            }
            sleep(PAUSE).await;
        }
    }

    pub(crate) async fn expire_as_leader(&self, tenant: TenantId, conversations: &[ConversationId]) -> Option<Vec<ConversationId>> {
        // A customer who returns from here on waits for this turn, and then gets a new key.
        let _turn = self.inner.depot.settling.turn.lock().await;
        let term = self.reign().filter(|_| !self.has_copied_keys(tenant))?.0;
        let names: Vec<_> = conversations.iter().map(|conversation| Name { tenant, of: conversation.0 }).collect();
        let mut found = self.gather(Kind::Keys, term, names.clone()).await?;
        // Every node is asked: uploads, and the inputs of a tenant that has moved, are sealed on other nodes.
        for told in self.ask_all(Asked::Retire(term, names), true).await? {
            let Told::InUse(names) = told else { return None };
            found.retain(|name, _| !names.contains(name));
        }
        let graves: Vec<_> = found.values().filter(|key| !key.version.is_grave).map(|key| Keys::grave(key, term)).collect();
        let expired = graves.iter().map(|grave| ConversationId(grave.name.of)).collect();
        self.write_all(Kind::Keys, term, graves, true).await?;
        Some(expired)
    }

    /// Whether another shard may have a tenant's keys too. An erasure could not reach those.
    fn has_copied_keys(&self, tenant: TenantId) -> bool {
        self.atlas().is_moving(tenant) || self.is_exported(tenant)
    }

    async fn bury(&self, tenant: TenantId, erasing: Erasing, again: bool) -> Option<Told> {
        let (Erasing::Customer(_, conversation) | Erasing::Alone(conversation)) = erasing;
        self.inner.depot.keys()?;
        let _turn = self.inner.depot.settling.turn.lock().await;
        let term = self.reign().filter(|_| !self.has_copied_keys(tenant))?.0;
        let (named, nobody) = (Name { tenant, of: conversation.0 }, Name { tenant, of: 0 });
        let mut names = vec![nobody];
        names.extend((!conversation.is_none()).then_some(named));
        let mut owner = if let Erasing::Customer(customer, _) = erasing { customer.0 } else { 0 };
        if !conversation.is_none() && matches!(erasing, Erasing::Customer(..)) {
            let found = self.gather(Kind::Keys, term, vec![named]).await?;
            // An erased conversation must not lead to those that its customer has begun since.
            owner = found.get(&named).filter(|object| again || !object.version.is_grave).map_or(0, |object| object.owner);
        }
        if owner != 0 {
            names.extend(self.gather_owned(Kind::Keys, term, tenant, owner).await?.into_keys().filter(|name| *name != named));
        }
        let mut his = Vec::new();
        for part in names.chunks(AT_ONCE) {
            let found = self.gather(Kind::Keys, term, part.to_vec()).await?.into_values();
            // A node that was away may take for his what is somebody else's by now.
            his.extend(found.filter(|object| object.owner == owner || object.name == named || object.name == nobody));
        }
        let threads = |objects: &[Object], is_grave: bool| -> Vec<ConversationId> {
            let own = objects.iter().filter(|object| object.name != nobody && object.version.is_grave == is_grave);
            own.map(|object| ConversationId(object.name.of)).collect()
        };
        let (mut gone, buried) = (threads(&his, false), threads(&his, true));
        if again {
            gone.extend(&buried);
        }
        if gone.is_empty() {
            return Some(Told::Unknown);
        }
        let living = his.iter().filter(|object| !object.version.is_grave);
        let mut graves: Vec<Object> = living.map(|object| Keys::grave(object, term)).collect();
        // The named conversation goes last, so that an erasure that was cut short can be repeated by it.
        graves.sort_by_key(|grave| grave.name == named);
        self.write_all(Kind::Keys, term, graves, true).await?;
        Some(Told::Erased(gone))
    }
}
