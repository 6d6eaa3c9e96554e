//! Webhooks of a cluster: subscriptions that all nodes have in common, and events that one node lacks and another one has.
//!
//! A tenant has as many places as it may have subscriptions, and a place three objects of the depot, under the number of whose they are:
//! settings, cursor, dead letters. A removed one leaves its number there and nothing else, so that places are used again and numbers are
//! not. Whoever leads reads all of them at the beginning of his reign, on a majority, and writes them again under his term before he acts
//! on them; what an earlier leader still writes is refused by a majority. It refuses to know what a subscription says.

use super::Kind;
use super::notes::NotesError;
use crate::growth::GrowthError;
use crate::messages::{Answer, Question};
use crate::{Cluster, Reign};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_cell::cell::CellHandle;
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tidegate_store::events::{Cursor, Event, EventNo, Events, Gap};
use tidegate_store::object_files::ObjectFiles;
use tidegate_store::replicated::{Name, Object, Shelf, Version};
use tidegate_store::webhook::{Files, HOOKS_PER_TENANT_MAX, HookError, Kept, Part, Store, Subscription, place_of};
use tokio::time::{Instant, sleep};

/// Events and bytes of records that one node gives another at once.
const EVENTS: usize = 256;
const BYTES: usize = 256 << 10;
/// How long a node that is being started again is waited for, before what it may have is taken for lost.
const BACK_MAX: Duration = Duration::from_secs(10);
/// Between two questions to it.
const PAUSE: Duration = Duration::from_millis(100);

/// Subscriptions while this node leads in a reign.
#[derive(Clone)]
struct Common {
    cluster: Cluster,
    reign: Reign,
}

fn name(tenant: TenantId, place: u32, part: Part) -> Name {
    Name { tenant, of: u128::from(place) << 2 | part as u128 }
}

/// What lies in a place: whose it is, and his part of it. Nothing else is left of who was removed.
fn body(id: u32, part: &[u8]) -> Vec<u8> {
    [&id.to_le_bytes(), part].concat()
}

fn read(body: &[u8]) -> Option<(u32, &[u8])> {
    body.split_first_chunk().map(|(id, part)| (u32::from_le_bytes(*id), part))
}

impl Common {
    fn object(&self, name: Name, body: Vec<u8>) -> Object {
        let revision = self.cluster.inner.depot.noted.fetch_add(1, Ordering::Relaxed);
        // Each stay in this shard has a generation of its own, which ends in graves.
        let generation = self.cluster.atlas().arrived_by(name.tenant) + 1;
        Object { name, owner: 0, version: Version { generation, is_grave: false, term: self.reign.0, revision }, body }
    }

    async fn keep(&self, objects: Vec<Object>) -> Result<(), HookError> {
        self.cluster.write_all(Kind::Hooks, self.reign.0, objects, false).await.ok_or(HookError::NoMajority)
    }

    /// What a majority knows under these names: written again, so that every later leader finds it, too.
    async fn settled(&self, names: Vec<Name>) -> Result<BTreeMap<Name, Vec<u8>>, HookError> {
        let found = self.cluster.gather(Kind::Hooks, self.reign.0, names).await.ok_or(HookError::NoMajority)?;
        let found: BTreeMap<Name, Vec<u8>> = found.into_iter().map(|(name, object)| (name, object.body)).collect();
        self.keep(found.iter().map(|(name, body)| self.object(*name, body.clone())).collect()).await?;
        Ok(found)
    }

    async fn everything(&self) -> Result<(Vec<Kept>, u32), HookError> {
        // Subscriptions stay at a tenant's home.
        self.of(self.cluster.inner.cell.get().map(CellHandle::known_tenants).unwrap_or_default()).await
    }

    async fn of(&self, tenants: Vec<TenantId>) -> Result<(Vec<Kept>, u32), HookError> {
        let (mut all, mut last) = (Vec::new(), 0);
        for tenant in tenants {
            if self.cluster.atlas().has_left(tenant) {
                continue;
            }
            let places = (0..HOOKS_PER_TENANT_MAX as u32).map(|place| name(tenant, place, Part::Subscription));
            for settings in self.settled(places.collect()).await?.into_values() {
                let Some((id, subscription)) = read(&settings) else { continue };
                last = last.max(id);
                if subscription.is_empty() {
                    continue;
                }
                let names = [Part::Standing, Part::Letters].map(|part| name(tenant, place_of(id), part));
                let parts = self.settled(names.to_vec()).await?;
                // What lies there may be of whoever had the place before.
                let own = |name| {
                    read(parts.get(&name)?).filter(|(of, part)| *of == id && !part.is_empty()).map(|(_, part)| part.to_vec())
                };
                let [standing, letters] = names.map(own);
                all.push(Kept { id, subscription: subscription.to_vec(), standing, letters });
            }
        }
        Ok((all, last))
    }
}

/// The subscriptions of one tenant that has come from another shard, and its highest number; none of one that has left.
///
/// # Errors
/// There is no majority.
pub async fn hooks_of(cluster: &Cluster, reign: Reign, tenant: TenantId) -> Result<(Vec<Kept>, u32), HookError> {
    Common { cluster: cluster.clone(), reign }.of(vec![tenant]).await
}

/// Copies a standalone node's subscriptions, cursors and dead letters into the form of a cluster.
///
/// # Errors
/// One cannot be read or written.
pub async fn replicate_hooks(from: &Path, to: &Path) -> Result<(), GrowthError> {
    let (hooks, _) = Files::open(from, tokio::runtime::Handle::current())?.load().await?;
    let new = ObjectFiles::open(to)?;
    for Kept { id, subscription, standing, letters } in hooks {
        let tenant = Subscription::decode(&subscription)?.tenant;
        for (part, bytes) in [(Part::Subscription, Some(subscription)), (Part::Standing, standing), (Part::Letters, letters)] {
            let version = Version { generation: 1, ..Version::default() };
            let body = body(id, &bytes.unwrap_or_default());
            new.keep(&[Object { name: name(tenant, place_of(id), part), owner: 0, version, body }])?;
        }
    }
    Ok(())
}

impl Store for Common {
    fn load(&self) -> BoxFuture<Result<(Vec<Kept>, u32), HookError>> {
        let common = self.clone();
        Box::pin(async move { common.everything().await })
    }

    fn write(&self, tenant: TenantId, id: u32, parts: Vec<(Part, Vec<u8>)>) -> BoxFuture<Result<(), HookError>> {
        let common = self.clone();
        let object = |(part, bytes): (Part, Vec<u8>)| common.object(name(tenant, place_of(id), part), body(id, &bytes));
        let has_settings = parts.iter().any(|(part, _)| matches!(part, Part::Subscription));
        let objects: Vec<Object> = parts.into_iter().map(object).collect();
        Box::pin(async move {
            // A majority has each before anybody has the next: no node can hand on a cursor whose dead letters are nowhere.
            for object in objects {
                common.keep(vec![object]).await?;
            }
            // The other shard may have copied them already.
            if has_settings && common.cluster.is_exported(tenant) { Err(HookError::NoMajority) } else { Ok(()) }
        })
    }

    fn remove(&self, tenant: TenantId, id: u32) -> BoxFuture<Result<(), HookError>> {
        self.write(tenant, id, [Part::Subscription, Part::Standing, Part::Letters].map(|part| (part, Vec::new())).to_vec())
    }
}

impl Cluster {
    /// Keeps this node's share of all subscriptions in a directory; once.
    pub fn open_hooks(&self, dir: &Path) -> Result<(), NotesError> {
        self.keep_hooks(Arc::new(ObjectFiles::open(dir)?));
        Ok(())
    }

    /// The subscriptions, for whoever delivers while this node leads in a reign.
    pub fn hooks(&self, reign: Reign) -> Arc<dyn Store> {
        Arc::new(Common { cluster: self.clone(), reign })
    }

    /// Events that this node lacks, of another one that has them; with the number up to which they are whole. Nothing once every other node
    /// has said that it lacks them, too, or those who do not answer were waited for.
    pub async fn events_within(&self, tenant: TenantId, gap: Gap) -> Option<(Vec<Event>, EventNo)> {
        let question = Question::Events(tenant, gap.from, gap.oldest);
        let (until, mut silent) = (Instant::now() + BACK_MAX, self.others());
        loop {
            for peer in std::mem::take(&mut silent) {
                match self.ask(peer, &question).await {
                    Some(Answer::Events(Some(found))) => return Some(found),
                    Some(Answer::Events(None)) => {}
                    _ => silent.push(peer),
                }
            }
            if silent.is_empty() || Instant::now() > until {
                return None;
            }
            sleep(PAUSE).await;
        }
    }
}

/// What this node has between two numbers, from the first on; nothing when something is missing right there. Blocks for the disk.
pub(crate) fn between(events: &Events, tenant: TenantId, after: EventNo, upto: EventNo) -> Option<(Vec<Event>, EventNo)> {
    let mut cursor = Cursor::after(after);
    let page = events.read(&mut cursor, tenant, EVENTS, BYTES).ok()?;
    let whole = page.gap.map_or(cursor.position(), |gap| gap.from).min(upto);
    let found = page.events.into_iter().filter(|event| event.no <= whole).collect();
    (whole > after).then_some((found, whole))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::{read as heard, write as said};
    use crate::stores::HOOK_BYTES_MAX;
    use tidegate_model::name::{ClassName, QueueName};
    use tidegate_model::record::{ContactRecord, Exit};
    use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, SeatId, Seq, Timestamp};
    use tidegate_store::events::Fact;
    use tidegate_store::webhook::{Letter, Pace, Pending, Standing, encode_letters};

    /// As long as one is.
    fn event(index: u32) -> Event {
        let at = Timestamp(u64::MAX);
        let record = ContactRecord {
            contact: ContactId(u64::MAX),
            conversation: ConversationId(u128::MAX),
            account: AccountId(u32::MAX),
            customer: CustomerId(u64::MAX),
            began_at: at,
            requested_at: Some(at),
            offered_at: Some(at),
            assigned_at: Some(at),
            ended_at: at,
            queue: QueueName(u64::MAX),
            class: ClassName(u64::MAX),
            exit: Exit::Served,
            seat: SeatId(u64::MAX),
            offers: u16::MAX,
            segments: u16::MAX,
        };
        Event { no: EventNo { seq: Seq(u64::MAX), index }, tenant: TenantId(1), at, fact: Fact::ContactEnded(record) }
    }

    #[test]
    fn events_are_the_same_at_the_node_that_lacked_them() {
        let told = Answer::Events(Some((vec![event(1), event(2)], EventNo::after_entry(Seq(9)))));
        assert_eq!(heard::<Answer>(&said(&told)), Ok(told));
    }

    #[test]
    fn the_longest_cursor_and_the_most_dead_letters_fit_into_an_object() {
        let pace = Pace::default();
        // Every dead letter may be on its way again beside a full window.
        let count = (pace.window + pace.letters_max) as u32;
        let pending = |index| Pending { event: event(index), again: true, attempts: u32::MAX, first_ms: Some(u64::MAX) };
        let standing = Standing { pending: (0..count).map(pending).collect(), ..Standing::default() };
        let letter = |index| Letter { event: event(index), attempts: 9, first_ms: 9, last_ms: 9, why: "x".repeat(512) };
        let letters: Vec<Letter> = (0..pace.letters_max as u32).map(letter).collect();
        for bytes in [standing.encode(), encode_letters(letters.iter())] {
            assert!(bytes.len() < HOOK_BYTES_MAX / 2, "{} bytes", bytes.len());
        }
    }

    #[test]
    fn places_of_a_tenant_are_apart_and_name_whose_they_are() {
        let parts = [Part::Subscription, Part::Standing, Part::Letters];
        let names = (1..=HOOKS_PER_TENANT_MAX as u32).flat_map(|id| parts.map(|part| name(TenantId(1), place_of(id), part)));
        let names: std::collections::BTreeSet<Name> = names.collect();
        assert_eq!(names.len(), 3 * HOOKS_PER_TENANT_MAX);
        assert_eq!(read(&body(7, b"settings")), Some((7, &b"settings"[..])));
        assert_eq!((read(&body(7, b"")), read(b"abc")), (Some((7, &b""[..])), None));
    }
}
