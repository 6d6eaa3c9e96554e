//! Completes transcripts from the history, for what the log no longer holds, and hides what has expired.

use super::{Cells, NodeHandle};
use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use tidegate_model::file::{FileFacts, FileHash};
use tidegate_model::ids::{ConversationId, SeatId, TenantId};
use tidegate_model::name::QueueName;
use tidegate_model::output::Item;
use tidegate_model::port::{ERASED, Ingress, PortError, TranscriptItem};
use tidegate_model::time::{Millis, Timestamp};
use tidegate_store::blobs::Reference;

/// When to ask again while the history cannot be read.
const AGAIN: Millis = Millis(1_000);

/// An agent, who may look up the contacts that they handled and those of their team's queues.
pub struct Reader {
    /// Their seat.
    pub seat: SeatId,
    /// How many agents were removed from it before them.
    pub removals: u32,
    /// Their queues with `team_access`.
    pub team_queues: Vec<QueueName>,
}

/// What the history lets agents look up.
pub trait ReadRights {
    /// Whether an agent may read a conversation's past: any of its contacts, or the one that was open `at`. Blocking.
    fn may_read(&self, tenant: TenantId, reader: &Reader, conversation: ConversationId, at: Option<Timestamp>) -> io::Result<bool>;
}

/// What a node reads of its history. The methods that return a result block.
pub trait Archive: ReadRights + Send + Sync + 'static {
    /// Decrypted items after number `after`, counted since the conversation's numbers last began at 1.
    fn items(&self, tenant: TenantId, conversation: ConversationId, after: u32, max: usize) -> io::Result<Vec<TranscriptItem>>;

    /// The number of a conversation's newest item; 0 if there is none.
    fn head(&self, tenant: TenantId, conversation: ConversationId) -> io::Result<u32>;

    /// Bodies of this kind of item that are older than this have expired.
    fn expired_before(&self, tenant: TenantId, item: &Item) -> Timestamp;

    /// A conversation's file: `None` if the history does not know it, `Some(None)` if it has expired.
    fn file(&self, tenant: TenantId, conversation: ConversationId, hash: FileHash) -> io::Result<Option<Option<FileFacts>>>;

    /// Whether [`Self::files`] can be trusted yet.
    fn is_loaded(&self) -> bool;

    /// Adds the files that the history keeps, and takes out those that have expired.
    fn files(&self, referenced: &mut BTreeSet<Reference>) -> io::Result<()>;

    /// When uploads were made that have not expired and that the history may not know of.
    fn unknown_uploads(&self, tenant: TenantId) -> Range<u64>;
}

impl Cells {
    /// Gives all cells their history. The first one given stays.
    #[doc(hidden)]
    pub fn archive_in(&self, archive: &Arc<dyn Archive>) {
        for part in self.all() {
            let _first = part.inner.archive.set(Arc::clone(archive));
            let archive = Arc::downgrade(archive);
            part.live().read_archive_with(Arc::new(move |tenant, conversation, after| {
                archive.upgrade()?.items(tenant, conversation, after, 1).ok()
            }));
        }
    }
}

fn lacks_body(item: &TranscriptItem) -> bool {
    // Most events of a call have no text.
    item.item.has_body() && item.body.is_empty() && !matches!(item.item, Item::Call { .. })
}

/// A read of a transcript.
#[derive(Clone, Copy)]
pub(super) struct Page {
    pub tenant: TenantId,
    pub conversation: ConversationId,
    pub after: u32,
    pub max: usize,
}

impl NodeHandle {
    pub(crate) fn archive(&self) -> Option<&Arc<dyn Archive>> {
        self.inner.archive.get()
    }

    /// As [`Ingress::transcript`], also for a conversation that only the history knows and that has no key.
    ///
    /// Channels do not get such a one: if its customer writes again, its numbers begin anew.
    #[doc(hidden)]
    pub async fn any_transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        match self.transcript(tenant, conversation, after, max).await {
            Err(PortError::Unknown) => self.known(Page { tenant, conversation, after, max }).await?.ok_or(PortError::Unknown),
            read => read,
        }
    }

    pub(super) async fn may_look_up(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
        at: Option<Timestamp>,
    ) -> Result<bool, PortError> {
        let Some(archive) = self.archive().cloned() else { return Ok(false) };
        let reader = self.query(tenant, move |machine| Reader {
            seat,
            removals: machine.seat_access(seat).removals,
            team_queues: machine.team_queues_of(seat),
        });
        let reader = reader.await?;
        let permit = Arc::clone(&self.inner.reads).acquire_owned().await.map_err(|_| PortError::Closed)?;
        let read = self.inner.runtime.spawn_blocking(move || {
            let _permit = permit;
            archive.may_read(tenant, &reader, conversation, at)
        });
        read.await.map_err(|_| PortError::Closed)?.map_err(|_| PortError::Busy { retry_after: AGAIN })
    }

    /// What the log gave, with what it lacks taken from the history.
    pub(super) async fn completed(
        &self,
        page: Page,
        logged: Result<Vec<TranscriptItem>, PortError>,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        let items = self.with_archived(page, logged).await;
        // Its keys may be gone, and it may have newer items.
        if self.has_left(page.tenant) { Err(PortError::AskAgain { leader: None }) } else { items }
    }

    async fn with_archived(
        &self,
        page: Page,
        logged: Result<Vec<TranscriptItem>, PortError>,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        let Some(archive) = self.archive() else { return logged };
        let is_known =
            || self.inner.live.has_contact(page.tenant, page.conversation) || self.is_archived(page.tenant, page.conversation);
        let mut items = match logged {
            Ok(items) => items,
            Err(PortError::Unknown) if !is_known() => return logged,
            Err(PortError::Unknown | PortError::AskAgain { .. }) => {
                return match self.known(page).await {
                    // All that an open chat said in another shard is in the history.
                    Err(busy) if self.legs(page.tenant).iter().any(|leg| leg.cell.is_none()) => Err(busy),
                    known => known.ok().flatten().map_or(logged, Ok),
                };
            }
            Err(_) => return logged,
        };
        let first = items.first().map_or(0, |item| item.n);
        if first > page.after.saturating_add(1) || items.iter().any(lacks_body) {
            // An open chat goes on while the database is down.
            let archived = self.archived(page).await.unwrap_or_default();
            let (earlier, same) = archived.split_at(archived.partition_point(|item| item.n < first));
            for (item, kept) in items.iter_mut().zip(same).filter(|(item, kept)| (item.n, item.at) == (kept.n, kept.at)) {
                if item.body.is_empty() {
                    item.body = Arc::clone(&kept.body);
                }
            }
            items.splice(..0, earlier.iter().cloned());
            items.truncate(page.max);
        }
        let mut ended_at = None;
        for item in items.iter_mut().rev() {
            if matches!(item.item, Item::Ended { .. } | Item::Began { .. }) {
                ended_at = Some(item.at);
            }
            // A task's data ages from its contact's end.
            let is_task_data = matches!(item.item, Item::TaskData { .. });
            let since = ended_at.filter(|_| is_task_data).unwrap_or(item.at);
            if !item.item.has_body() || since >= archive.expired_before(page.tenant, &item.item) {
                continue;
            }
            item.body = Arc::from(ERASED);
            // The history knows of an end beyond this page.
            if is_task_data && ended_at.is_none() {
                let kept = self.archived(Page { after: item.n - 1, max: 1, ..page }).await?.pop();
                if let Some(kept) = kept.filter(|kept| (kept.n, kept.at) == (item.n, item.at)) {
                    item.body = kept.body;
                }
            }
        }
        Ok(items)
    }

    /// A page from the history, if that knows the conversation and reaches the page's start.
    async fn known(&self, page: Page) -> Result<Option<Vec<TranscriptItem>>, PortError> {
        let items = self.archived(page).await?;
        let is_known =
            !items.is_empty() || page.after > 0 && self.archived_head(page.tenant, page.conversation).await == page.after;
        Ok(is_known.then_some(items))
    }

    async fn archived(&self, page: Page) -> Result<Vec<TranscriptItem>, PortError> {
        let Some(archive) = self.archive().cloned() else { return Ok(Vec::new()) };
        let busy = || PortError::Busy { retry_after: AGAIN };
        let permit = Arc::clone(&self.inner.reads).try_acquire_owned().map_err(|_| busy())?;
        let read = self.inner.runtime.spawn_blocking(move || {
            let _permit = permit;
            archive.items(page.tenant, page.conversation, page.after, page.max.min(tidegate_cell::transcript::READ_MAX))
        });
        read.await.map_err(|_| PortError::Closed)?.map_err(|_| busy())
    }
}
