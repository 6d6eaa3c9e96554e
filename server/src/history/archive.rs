//! The history as the node reads it: old transcripts, and the files that they name.

use super::host::NodeHost;
use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use tidegate_history::{History, Search};
use tidegate_model::file::{FileFacts, FileHash};
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ConversationId, TenantId, Timestamp};
use tidegate_router::blobs::Reference;
use tidegate_router::node::{Archive, ReadRights, Reader};

pub(super) struct NodeArchive {
    pub history: History,
    pub host: Arc<NodeHost>,
}

impl ReadRights for NodeArchive {
    fn may_read(&self, tenant: TenantId, reader: &Reader, conversation: ConversationId, at: Option<Timestamp>) -> io::Result<bool> {
        let mut search = Search::default();
        search.tenure = Some(self.history.own_tenure(tenant, reader.seat, reader.removals).map_err(io::Error::other)?);
        search.agent = Some(reader.seat);
        search.team_queues.clone_from(&reader.team_queues);
        search.among = Some((Vec::new(), vec![conversation]));
        search.to = at.map(|at| Timestamp(at.0 + 1));
        search.max = 1;
        let (newest, _) = self.history.search(tenant, &search).map_err(io::Error::other)?;
        Ok(newest.first().is_some_and(|found| at.zip(found.contact.ended_at).is_none_or(|(at, ended)| at <= ended)))
    }
}

impl Archive for NodeArchive {
    fn items(&self, tenant: TenantId, conversation: ConversationId, after: u32, max: usize) -> io::Result<Vec<TranscriptItem>> {
        self.history.transcript(tenant, conversation, after, max).map_err(io::Error::other)
    }

    fn head(&self, tenant: TenantId, conversation: ConversationId) -> io::Result<u32> {
        self.history.head(tenant, conversation).map_err(io::Error::other)
    }

    fn expired_before(&self, tenant: TenantId, item: &Item) -> Timestamp {
        self.history.expired_before(tenant, item)
    }

    fn file(&self, tenant: TenantId, conversation: ConversationId, hash: FileHash) -> io::Result<Option<Option<FileFacts>>> {
        let item = self.history.file(tenant, conversation, hash).map_err(io::Error::other)?;
        Ok(item.map(|item| item.file().map(|file| file.facts())))
    }

    fn is_loaded(&self) -> bool {
        // A node that was down may have a shorter retention than the one in force.
        let Some(joined) = self.host.joined().filter(|joined| *joined.caught_up.borrow()) else { return false };
        let mut cells = joined.cells.all().iter().zip(self.history.cursors());
        cells.all(|(node, cursor)| cursor.is_some_and(|cursor| cursor.seq >= node.cell().status().snapshot))
    }

    fn files(&self, referenced: &mut BTreeSet<Reference>) -> io::Result<()> {
        // A file that was sent again a moment ago must not go with its expired first sending.
        if !self.history.catch_up() {
            return Err(io::Error::other("the history is behind"));
        }
        let mut kept = Vec::new();
        let take = |file, has_expired| if has_expired { _ = referenced.remove(&file) } else { kept.push(file) };
        self.history.files(take).map_err(io::Error::other)?;
        referenced.extend(kept);
        Ok(())
    }

    fn unknown_uploads(&self, tenant: TenantId) -> Range<u64> {
        let since = self.history.cursors().into_iter().map(|cursor| cursor.map_or(u64::MAX, |cursor| cursor.since.0)).max();
        let since = since.map(|since| since.max(tidegate_history::others_whole_since(&self.history).0));
        let longest =
            |kept: &tidegate_history::Retention| kept.files.zip(kept.recordings).map(|(files, recordings)| files.max(recordings));
        self.history.cutoff(tenant, longest).0..since.unwrap_or(u64::MAX)
    }
}
