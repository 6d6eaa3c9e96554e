//! What data nodes ask each other about moves. A node that cannot answer now refuses, and is asked again.

use super::{Moves, source::Profile};
use crate::backup::PartRequest;
use crate::other_shards::SILENCE;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId};
use tidegate_model::{CellId, Millis, NodeId, ShardId, TenantId};
use tidegate_router::cluster::{Export, Feed, Listing};
use tidegate_router::events::{Event, EventNo, Gap, Page};
use tidegate_router::node::{ReadOtherShard, former_events};
use tidegate_store::records::Cursor;

/// How long an answer may take. The source reads a whole file before it lends any of it.
const PATIENCE: Millis = Millis(10_000);
const FILE_PATIENCE: Millis = Millis(300_000);
/// Between two attempts to read events from a shard that is down.
const DOWN_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Question {
    /// What a shard needs to take this tenant.
    Profile(TenantId),
    /// Make room for a tenant, in this cell or the one with the least load.
    Reserve(TenantId, Option<CellId>, Profile),
    /// Which node leads the tenant's home?
    Leader(TenantId),
    /// To that node, in the move that has this number in the directory.
    Read(TenantId, u32, Read),
    /// Answer once you have applied the tenant's export.
    AwaitExport(TenantId),
    /// Answer once you serve the tenant.
    AwaitArrival(TenantId),
    /// How many moves has the tenant finished, by your replicas?
    Moves(TenantId),
    /// The tenant's events in a cell that it has left, between two numbers.
    Events(CellId, TenantId, EventNo, EventNo),
    /// What keeps the tenant from being paused now?
    Delay(TenantId),
    /// The recent load of your shard's tenants.
    Loads,
    /// Can your shard store the history of a tenant that comes?
    HasOwnHistory,
    /// About your part of a backup. It shares this service, which only data nodes may ask.
    Backup(PartRequest),
    /// Take this of a tenant that you have lost.
    Restore(TenantId, super::restore::Message),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Read {
    FollowKeys,
    ChangedKeys(Feed),
    List(Listing, Option<u128>),
    /// A target of 0.4 asks this after `Records` has failed. It is refused, and asks for those again.
    Documents(Vec<u64>),
    Files(Vec<u64>),
    /// A file's record, and how many bytes the reader has.
    File(String, u64),
    Policies,
    Policy([u8; 32]),
    /// Whether the pause would be short and cut no call.
    IsReady,
    Export,
    /// The exported state after so many bytes.
    State(Export, usize),
    /// The next page of records, after so many of its bytes.
    Records(Cursor, usize),
}

/// The number that a page of events reaches, its events, and the gap after them.
type EventPage = (EventNo, Vec<Event>, Option<(EventNo, EventNo)>);

pub(super) fn encode(message: &impl Serialize) -> Option<Vec<u8>> {
    postcard::to_vec(message).ok()
}

/// The body of a request about a backup.
pub(crate) fn about_backup(request: PartRequest) -> Option<Vec<u8>> {
    encode(&Question::Backup(request))
}

impl Moves {
    /// Asks any node of a shard.
    pub(super) async fn ask<T: DeserializeOwned>(&self, shard: ShardId, question: &Question) -> Option<T> {
        postcard::from_bytes(&self.shards.ask(shard, ServiceId::Moves, encode(question)?, PATIENCE).await.ok()?).ok()
    }

    pub(super) async fn ask_node<T: DeserializeOwned>(&self, node: NodeId, question: &Question) -> Option<T> {
        let patience = if matches!(question, Question::Read(_, _, Read::File(_, 0))) { FILE_PATIENCE } else { PATIENCE };
        postcard::from_bytes(&self.shards.ask_node(node, ServiceId::Moves, encode(question)?, patience).await.ok()?).ok()
    }

    /// Asks all connected nodes of this shard. One that does not answer soon is too far behind to count as ready.
    pub(super) async fn tell_all(&self, question: &Question) {
        let (nodes, body) = (self.shards.nodes_for(self.own, TenantId(0), 0), encode(question).unwrap_or_default());
        let ask = |node| self.shards.ask_node(node, ServiceId::Moves, body.clone(), Millis(1_000));
        futures_util::future::join_all(nodes.into_iter().map(ask)).await;
    }

    /// Whether a shard is still listed, but none of its nodes has lately said that it is ready.
    fn is_down(&self, shard: ShardId) -> bool {
        let is_up = |node: &NodeId| self.shards.report(*node).is_some_and(|(report, age)| report.ready && age < SILENCE);
        self.shards.shard(shard).is_some_and(|shard| !shard.nodes.iter().any(is_up))
    }

    async fn answer(self: &Arc<Self>, question: Question) -> Option<Vec<u8>> {
        match question {
            Question::Profile(tenant) => encode(&self.profile(tenant).await?),
            Question::Reserve(tenant, cell, profile) => encode(&self.reserve(tenant, cell, profile).await?),
            Question::Leader(tenant) => encode(&self.home(tenant).cluster()?.status().leader?),
            Question::Read(tenant, number, read) => self.read(tenant, number, read).await,
            Question::AwaitExport(tenant) => encode(&self.await_export(tenant).await?),
            Question::AwaitArrival(tenant) => {
                encode(&super::source::until(|| self.residence(tenant).is_served().then_some(())).await?)
            }
            Question::Moves(tenant) => encode(&self.residence(tenant).moves()),
            Question::Events(cell, tenant, after, until) => {
                let (reached, page) = former_events(self.cells.get(cell)?, tenant, after, until).await?;
                let page: EventPage = (reached, page.events, page.gap.map(|gap| (gap.from, gap.oldest)));
                encode(&page)
            }
            Question::Delay(tenant) => encode(&self.delay(tenant).await?),
            Question::HasOwnHistory => encode(&self.has_own_history().await?),
            Question::Restore(tenant, message) => encode(&self.restore(tenant, message).await?),
            Question::Loads => encode(&self.recent_loads().await?),
            Question::Backup(request) => self.backups.answer(request).await,
        }
    }
}

pub(super) struct Answers(pub(super) Weak<Moves>);

impl Service for Answers {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let moves = self.0.upgrade();
        Box::pin(async move {
            let question = postcard::from_bytes(&request.body).map_err(|error| Refused::Invalid(error.to_string()))?;
            moves.ok_or(Refused::Closing)?.answer(question).await.ok_or(Refused::Busy)
        })
    }
}

/// Lets streams and webhooks read on through the events that a tenant had in another shard. They wait while it is down.
pub(super) fn event_reader(moves: Weak<Moves>) -> ReadOtherShard {
    Arc::new(move |cell: CellId, tenant: TenantId, after: EventNo, until: EventNo| -> BoxFuture<Option<(EventNo, Page)>> {
        let (moves, (shard, cell)) = (moves.upgrade(), ShardId::of_cell(cell));
        Box::pin(async move {
            let question = Question::Events(cell, tenant, after, until);
            let moves = moves?;
            let (reached, events, gap): EventPage = match moves.ask(shard, &question).await {
                Some(page) => page,
                None if moves.is_down(shard) => {
                    tokio::time::sleep(DOWN_PAUSE).await;
                    (after, Vec::new(), None)
                }
                None => return None,
            };
            Some((reached, Page { events, gap: gap.map(|(from, oldest)| Gap { from, oldest }), more: true }))
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Postcard sends a variant's position, and nodes of two releases talk during an upgrade. Append; never reorder.
    #[test]
    fn variants_keep_their_positions() {
        fn variants<T: DeserializeOwned>() -> String {
            let error = serde_json::from_str::<T>("\"?\"").err().expect("no such variant").to_string();
            error.split('`').skip(3).step_by(2).collect::<Vec<_>>().join(" ")
        }
        assert_eq!(
            variants::<Question>(),
            "Profile Reserve Leader Read AwaitExport AwaitArrival Moves Events Delay Loads HasOwnHistory Backup Restore"
        );
        assert_eq!(
            variants::<Read>(),
            "FollowKeys ChangedKeys List Documents Files File Policies Policy IsReady Export State Records"
        );
        assert_eq!(variants::<PartRequest>(), "Begin Status Read Discard");
        assert_eq!(variants::<Listing>(), "Keys Notes Webhooks");
    }
}
