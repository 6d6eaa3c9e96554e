//! The node's events for those who serve them: pages read off the runtime's threads, names, bodies of messages.
//!
//! Reading goes to the disk, so it happens on blocking threads, as many at once as transcripts may. A body is read through
//! the transcript and only taken when number, kind and time are the event's: a conversation that began anew has the same
//! numbers again. A tenant that has moved has its events in the journals of several cells, and its readers one
//! sequence of them. It refuses to know how events leave.

use super::{NodeHandle, WeakNode};
use std::sync::Arc;
use std::time::Duration;
use tidegate_cluster::Leg;
use tidegate_model::file::FileRef;
use tidegate_model::ids::{ConversationId, Seq, TenantId};
use tidegate_model::output::Item;
use tidegate_model::port::{Ingress as _, PortError};
use tidegate_model::time::Millis;
use tidegate_store::events::{Body, Cursor, Event, EventNo, Events, Fact, Gap, Names, Page, ReadEventsError};
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::time::timeout;

/// Event streams that one tenant may have open at a node.
pub const EVENT_STREAMS_MAX: usize = 256;
/// Events and bytes of records that one read gives.
const PAGE_EVENTS: usize = 256;
const PAGE_BYTES: usize = 256 << 10;
/// How often, and after which pause, a body is asked for again while too many reads are under way.
const BODY_ASKED_MAX: u32 = 20;
const BODY_AGAIN: Duration = Duration::from_millis(50);
/// How far a node may be behind another one, for somebody who comes from there.
const BEHIND_MAX: Duration = Duration::from_secs(5);

/// Wakes a reader when there may be more of a tenant's events, in whichever cell.
pub struct News {
    node: WeakNode,
    tenant: TenantId,
    written: watch::Receiver<Seq>,
    redrawn: Option<watch::Receiver<()>>,
}

impl News {
    /// Whether there was any since the last call. Call it before a read, so that what comes during it counts.
    pub fn take(&mut self) -> bool {
        if self.redrawn.as_ref().is_some_and(|redrawn| redrawn.has_changed().unwrap_or(false))
            && let Some(anew) = self.node.upgrade().and_then(|node| node.news(self.tenant))
        {
            *self = anew;
            return true;
        }
        let has_changed = self.written.has_changed().unwrap_or(true);
        self.written.mark_unchanged();
        has_changed
    }

    /// Resolves with the next: false when there will be none.
    pub async fn changed(&mut self) -> bool {
        // Its readers go on in the other shard.
        if self.node.upgrade().is_some_and(|node| node.has_left(self.tenant)) {
            return false;
        }
        let Some(redrawn) = &mut self.redrawn else { return self.written.changed().await.is_ok() };
        tokio::select! {
            changed = self.written.changed() => changed.is_ok(),
            Ok(()) = redrawn.changed() => {
                redrawn.mark_changed();
                self.take()
            }
        }
    }
}

impl NodeHandle {
    /// The node's events, if it keeps them.
    pub fn events(&self) -> Option<&Events> {
        self.inner.events.as_ref()
    }

    /// The same of this cell alone, in its own counting.
    async fn own_page(&self, mut cursor: Cursor, tenant: TenantId) -> Result<(Cursor, Page), ReadEventsError> {
        let Some(events) = self.inner.events.clone() else { return Ok((cursor, Page::default())) };
        let permit = Arc::clone(&self.inner.reads).acquire_owned().await;
        let read = self.inner.runtime.spawn_blocking(move || {
            let _permit = permit;
            let page = events.read(&mut cursor, tenant, PAGE_EVENTS, PAGE_BYTES)?;
            Ok::<_, ReadEventsError>((cursor, page))
        });
        let (mut cursor, mut page) = read.await.unwrap_or(Ok((cursor, Page::default())))?;
        if let (Some(gap), Some(cluster)) = (page.gap, self.cluster())
            && let Some((found, whole)) = cluster.events_within(tenant, gap).await
        {
            // A node that was given its state lacks what came before; the others have the same events under the same numbers.
            page.events.extend(found);
            (page.gap, page.more) = (None, true);
            cursor = Cursor::after(whole);
        }
        Ok((cursor, page))
    }

    /// The same of a tenant that left this cell at `until`.
    pub(super) async fn former_page(
        &self,
        cursor: Cursor,
        tenant: TenantId,
        until: EventNo,
    ) -> Result<(Cursor, Page), ReadEventsError> {
        // No news of this cell wakes the reader any more.
        self.has_written(until).await;
        self.own_page(cursor, tenant).await
    }

    /// Waits for a moment until this cell's events are durable so far.
    async fn has_written(&self, no: EventNo) {
        if let Some(mut news) = self.events().map(Events::watch) {
            let _as_it_stands = timeout(BEHIND_MAX, news.wait_for(|seq| EventNo::after_entry(*seq) >= no)).await;
        }
    }

    /// Learns what the rules are called by which conversations of a tenant are reviewed while they run: events and the wall name them.
    pub fn name_rules(&self, tenant: TenantId, names: impl IntoIterator<Item = String>) {
        self.live().tallies().name_rules(tenant, names);
    }

    /// The body of a message event.
    pub(crate) async fn event_body(&self, event: &Event) -> Body {
        let (conversation, n) = match event.fact {
            Fact::MessageFromCustomer { conversation, n } | Fact::MessageFromAgent { conversation, n, .. } => (conversation, n),
            _ => return Body::Withheld,
        };
        for _ in 0..BODY_ASKED_MAX {
            match self.item(event.tenant, conversation, n).await {
                Ok(Some(item)) if item.at == event.at && item.is_erased() => return Body::Erased,
                Ok(Some(item)) if item.at == event.at && item.item.is_file() => {
                    return FileRef::decode(&item.body, 0).map_or(Body::Gone, |file| Body::File(file.facts()));
                }
                Ok(Some(item)) if item.at == event.at && is_message(&item.item) => {
                    return Body::Text(String::from_utf8_lossy(&item.body).into_owned());
                }
                Err(PortError::Busy { .. }) => tokio::time::sleep(BODY_AGAIN).await,
                _ => return Body::Gone,
            }
        }
        Body::Gone
    }

    async fn item(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        n: u32,
    ) -> Result<Option<tidegate_model::port::TranscriptItem>, PortError> {
        let items = self.transcript(tenant, conversation, n.saturating_sub(1), 1).await?;
        Ok(items.into_iter().next().filter(|item| item.n == n))
    }
}

// For the router's other crates only.
impl NodeHandle {
    /// A place among a tenant's streams; `None` while all are taken.
    pub fn stream_place(&self, tenant: TenantId) -> Option<OwnedSemaphorePermit> {
        self.inner.streams.of(Some(tenant)).try_acquire_owned().ok()
    }

    /// A tenant's next page behind a cursor, and the cursor behind it: from one of its cells after the other.
    ///
    /// # Errors
    /// [`ReadEventsError`]. A node without events, or one whose runtime ends, gives an empty page.
    pub async fn event_page(&self, cursor: Cursor, tenant: TenantId) -> Result<(Cursor, Page), ReadEventsError> {
        let ids = self.event_ids(tenant);
        let (cursor, mut page) = self.numbered_page(cursor.numbered(ids.number(cursor.position())), tenant).await?;
        page.events.iter_mut().for_each(|event| event.no = ids.id(event.no));
        page.gap = page.gap.map(|gap| Gap { from: ids.id(gap.from), oldest: ids.id(gap.oldest) });
        Ok((cursor.numbered(ids.id(cursor.position())), page))
    }

    /// The same without the jumps at restores.
    async fn numbered_page(&self, cursor: Cursor, tenant: TenantId) -> Result<(Cursor, Page), ReadEventsError> {
        let ((moves, own), legs) = (cursor.position().parted(), self.legs(tenant));
        let Some(&Leg { cell, after, until }) = legs.get(moves) else {
            // A number of a move that this node has not seen yet waits for it.
            return if moves == 0 { self.own_page(cursor, tenant).await } else { Ok((cursor, Page::default())) };
        };
        let (node, until) = (self.beside(Some(cell)), until.map(EventNo::after_entry));
        let is_before = own.seq < after;
        let own = if is_before { Cursor::after(EventNo::after_entry(after)) } else { cursor.numbered(own) };
        let (own, mut page) = match until {
            None if cell.is_none() => return Ok((cursor, Page::default())),
            None => node.own_page(own, tenant).await?,
            Some(until) if cell.is_none() => self.page_of_other_shard(tenant, moves, own, until).await,
            Some(until) => node.former_page(own, tenant, until).await?,
        };
        let mut cursor = own.numbered(own.position().behind_moves(moves));
        if let Some(until) = until.filter(|until| own.position() >= *until) {
            // What follows there is of a later stay.
            page.events.retain(|event| event.no <= until);
            page.gap = page.gap.filter(|gap| gap.from < until).map(|gap| Gap { oldest: until, ..gap });
            (cursor, page.more) = (Cursor::after(EventNo::START.behind_moves(moves + 1)), true);
        }
        page.events.iter_mut().for_each(|event| event.no = event.no.behind_moves(moves));
        page.gap = page.gap.map(|gap| Gap { from: gap.from.behind_moves(moves), oldest: gap.oldest.behind_moves(moves) });
        Ok((cursor, page))
    }

    /// Behind a tenant's newest event, if the node keeps any.
    pub fn newest_event(&self, tenant: TenantId) -> Option<EventNo> {
        let legs = self.legs(tenant);
        let newest = self.beside(legs.last().map(|leg| leg.cell)).events().filter(|_| !self.has_left(tenant))?.newest();
        Some(self.event_ids(tenant).id(newest.behind_moves(legs.len().saturating_sub(1))))
    }

    /// The oldest number that a reader of a tenant may go on from, if the node keeps events.
    pub fn oldest_event(&self, tenant: TenantId) -> Option<EventNo> {
        let legs = self.legs(tenant);
        let kept = |(moves, leg): (usize, &Leg)| {
            let floor = self.beside(Some(Some(leg.cell).filter(|cell| !cell.is_none())?)).events()?.floor();
            let floor = if floor.seq <= leg.after { EventNo::START } else { floor };
            // While this stay is whole, the shards just before it are asked too. What they no longer have is a gap.
            let abroad = legs[..moves].iter().rev().take_while(|earlier| floor == EventNo::START && earlier.cell.is_none()).count();
            leg.until.is_none_or(|until| floor.seq < until).then(|| floor.behind_moves(moves - abroad))
        };
        let oldest = legs.iter().enumerate().find_map(kept).or_else(|| Some(self.events()?.floor()))?;
        Some(self.event_ids(tenant).id(oldest))
    }

    /// What wakes a reader of a tenant, if the node keeps events.
    pub fn news(&self, tenant: TenantId) -> Option<News> {
        let redrawn = self.atlas().map(|atlas| atlas.watch());
        Some(News { node: self.downgrade(), tenant, written: self.at(tenant).events()?.watch(), redrawn })
    }

    /// Whether another node has what followed an event that is older than what this one keeps.
    pub async fn is_given_events_after(&self, after: EventNo, tenant: TenantId) -> bool {
        // What is left of the very entry where this node begins nobody would miss, and so nobody would ask for it.
        let is_older = self.oldest_event(tenant).is_some_and(|oldest| after.seq < oldest.seq);
        let is_whole = async || matches!(self.event_page(Cursor::after(after), tenant).await, Ok((_, Page { gap: None, .. })));
        self.cluster().is_some() && is_older && is_whole().await
    }

    /// Whether an event that a reader may have seen on another node exists; waits until this node has it.
    ///
    /// # Errors
    /// `Busy` while this node is too far behind to tell.
    pub async fn comes_to(&self, no: EventNo, tenant: TenantId) -> Result<bool, PortError> {
        let has_come = || self.newest_event(tenant).is_some_and(|newest| no <= newest);
        let Some(cluster) = self.cluster() else { return Ok(has_come()) };
        cluster.catch_up_all().await?;
        let applied = EventNo::after_entry(self.at(tenant).cell().applied());
        if self.event_ids(tenant).number(no) > applied.behind_moves(self.legs(tenant).len().saturating_sub(1)) {
            return Ok(has_come());
        }
        // Its entry is here, and the event journal follows.
        if let Some(mut news) = self.news(tenant) {
            let _as_it_stands = timeout(BEHIND_MAX, async { while !has_come() && news.changed().await {} }).await;
        }
        if has_come() { Ok(true) } else { Err(PortError::Busy { retry_after: Millis(1_000) }) }
    }

    /// Adds the names of the tenant's active policy; whether the node could answer. Where it could not, symbols are shown.
    pub async fn learn_names(&self, tenant: TenantId, names: &mut Names) -> bool {
        let policy = self.query(tenant, |machine| machine.policy().cloned()).await;
        if let Ok(Some(policy)) = &policy {
            names.learn(policy);
        }
        self.at(tenant).live().tallies().read(tenant, |tally| names.learn_rules(tally.rules()));
        policy.is_ok()
    }
}

const fn is_message(item: &Item) -> bool {
    matches!(item, Item::FromCustomer | Item::FromSeat { .. })
}
