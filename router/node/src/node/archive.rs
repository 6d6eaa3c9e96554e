//! Completes transcripts from the history, for what the log no longer holds, and hides what has expired.
//!
//! What the history cannot give now is never left out: the read has placeholders for it, or fails.

use super::{Cells, NodeHandle};
use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::transcript::READ_MAX;
use tidegate_model::file::{FileFacts, FileHash};
use tidegate_model::ids::{ConversationId, SeatId, TenantId};
use tidegate_model::name::QueueName;
use tidegate_model::output::Item;
use tidegate_model::port::{ERASED, Ingress, PortError, TranscriptItem};
use tidegate_model::time::Timestamp;
use tidegate_model::unavailable::{TRY_LATER, is_placeholder, placeholder, whole};
use tidegate_store::blobs::Reference;

/// A history that takes longer counts as unavailable, because a desk's other conversations wait meanwhile.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(3);
/// Look-ups under way at once. A database that hangs must leave blocking threads for reading the log.
pub(super) const LOOKUPS_MAX: usize = 32;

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

impl Page {
    /// The numbers that it has, if the conversation's newest is `head`.
    fn numbers(self, head: u32) -> impl Iterator<Item = u32> {
        (self.after..head).take(self.max.min(READ_MAX)).map(|before| before + 1)
    }
}

/// The history did not answer. That says nothing about what it holds.
pub(super) struct Unavailable;

impl From<Unavailable> for PortError {
    fn from(_: Unavailable) -> Self {
        TRY_LATER
    }
}

impl NodeHandle {
    pub(crate) fn archive(&self) -> Option<&Arc<dyn Archive>> {
        self.inner.archive.get()
    }

    /// As [`Ingress::transcript`], but it fails where that has placeholders. It also reads a conversation that only the history
    /// knows and that has no key.
    ///
    /// Channels do not get such a one: if its customer writes again, its numbers begin anew.
    pub async fn any_transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        match self.transcript(tenant, conversation, after, max).await {
            Err(PortError::Unknown) => self.known(Page { tenant, conversation, after, max }).await?.ok_or(PortError::Unknown),
            read => whole(read?),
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
        read.await.map_err(|_| PortError::Closed)?.map_err(|_| TRY_LATER)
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
            Err(PortError::Unknown) => {
                return match self.known(page).await {
                    Ok(known) => known.ok_or(PortError::Unknown),
                    Err(Unavailable) => self.placeholders(page).await,
                };
            }
            Err(PortError::AskAgain { .. }) => return self.known(page).await?.map_or(logged, Ok),
            Err(_) => return logged,
        };
        let first = items.first().map_or(0, |item| item.n);
        if first > page.after.saturating_add(1) || items.iter().any(lacks_body) {
            match self.archived(page).await {
                Ok(archived) => {
                    let (earlier, same) = archived.split_at(archived.partition_point(|item| item.n < first));
                    for (item, kept) in items.iter_mut().zip(same).filter(|(item, kept)| (item.n, item.at) == (kept.n, kept.at)) {
                        if item.body.is_empty() {
                            item.body = Arc::clone(&kept.body);
                        }
                    }
                    items.splice(..0, earlier.iter().cloned());
                }
                // An open chat goes on while the database is down.
                Err(Unavailable) => {
                    let at = items[0].at;
                    items.iter_mut().filter(|item| lacks_body(item)).for_each(|item| *item = placeholder(item.n, item.at));
                    items.splice(..0, page.numbers(first - 1).map(|n| placeholder(n, at)));
                }
            }
            items.truncate(page.max.min(READ_MAX));
        }
        let mut ended_at = None;
        for item in items.iter_mut().rev() {
            if matches!(item.item, Item::Ended { .. } | Item::Began { .. }) {
                ended_at = Some(item.at);
            }
            // A task's data ages from its contact's end.
            let is_task_data = matches!(item.item, Item::TaskData { .. });
            let since = ended_at.filter(|_| is_task_data).unwrap_or(item.at);
            if !item.item.has_body() || is_placeholder(item) || since >= archive.expired_before(page.tenant, &item.item) {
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

    /// A page of a conversation that is all in the history, while that is unavailable. Only the routing state may know its length.
    async fn placeholders(&self, page: Page) -> Result<Vec<TranscriptItem>, PortError> {
        let node = self.at(page.tenant);
        let view = node.query(page.tenant, move |machine| machine.conversation(page.conversation)).await?.ok_or(TRY_LATER)?;
        // The state is ahead of the index, so its newest items may be on their way there.
        node.cell().told_up_to(node.cell().applied()).await;
        if node.cell().transcript_head(page.tenant, page.conversation) > 0 {
            return Err(PortError::Busy { retry_after: super::ports::READ_AGAIN });
        }
        Ok(page.numbers(view.n).map(|n| placeholder(n, view.last_event_at)).collect())
    }

    /// A page from the history, if that knows the conversation and reaches the page's start.
    async fn known(&self, page: Page) -> Result<Option<Vec<TranscriptItem>>, Unavailable> {
        let items = self.archived(page).await?;
        let is_known =
            !items.is_empty() || page.after > 0 && self.archived_head(page.tenant, page.conversation).await? == page.after;
        Ok(is_known.then_some(items))
    }

    async fn archived(&self, page: Page) -> Result<Vec<TranscriptItem>, Unavailable> {
        self.look_up(move |archive| archive.items(page.tenant, page.conversation, page.after, page.max.min(READ_MAX))).await
    }

    /// The number of a conversation's newest item in the history; 0 if it has none.
    pub(super) async fn archived_head(&self, tenant: TenantId, conversation: ConversationId) -> Result<u32, Unavailable> {
        self.look_up(move |archive| archive.head(tenant, conversation)).await
    }

    /// Reads the history. A node without one has nothing there.
    async fn look_up<T: Default + Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Archive) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Unavailable> {
        let Some(archive) = self.archive().cloned() else { return Ok(T::default()) };
        let lookups = Arc::clone(&self.inner.lookups);
        let lookup = async move {
            let permit = lookups.acquire_owned().await.map_err(|_| Unavailable)?;
            let read = tokio::task::spawn_blocking(move || {
                let _permit = permit;
                read(&*archive).map_err(|_| Unavailable)
            });
            read.await.map_err(|_| Unavailable)?
        };
        // The caller may poll outside a runtime.
        let timed = self.inner.runtime.spawn(async { tokio::time::timeout(LOOKUP_TIME_MAX, lookup).await });
        timed.await.map_err(|_| Unavailable)?.map_err(|_| Unavailable)?
    }
}
