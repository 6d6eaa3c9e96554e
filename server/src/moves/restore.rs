//! Takes in a tenant whose shard has lost it, from a backup of another shard: a move whose source is that backup.
//!
//! The command reads the backup (`from_backup`) and sends it piece by piece, the routing state last. The leader of the tenant's home
//! stores each piece as it would in a move. The directory already names this shard, so it does not change. Every piece can be repeated.

use super::messages::Question;
use super::records::fence;
use super::source::Profile;
use super::{Moves, requests::silent};
use crate::shards::State;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::sync::Arc;
use std::time::Duration;
use tidegate_core::{Abode, Guard, Tenant};
use tidegate_feature::blocking;
use tidegate_history::rewind_for_import;
use tidegate_http::Problem;
use tidegate_model::limits::Limits;
use tidegate_model::{CellId, TenantId, Timestamp};
use tidegate_router::blobs::Lent;
use tidegate_router::cluster::{Export, Listing, Residence, Transfer};
use tidegate_router::http::moves::TenantRestore;
use tidegate_router::http::repeat_removals;
use tidegate_router::node::keep_policy_text;
use tidegate_router::replicated::Object;
use tidegate_store::records::{Row, Step};
use tokio::sync::watch;

/// How long an answer waits for a piece to be stored, before the command must ask again.
const WAIT: Duration = Duration::from_secs(5);
const PIECE_BYTES_MAX: usize = 2 << 30;
const INTERRUPTED: &str = "the shard has changed its leader, or has no majority; run the command again";

/// The body of one request. Append variants; never reorder them.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Asks for a cell.
    Begin { limits: Limits, version: u32, moves: usize },
    /// The next bytes of an encoded [`Piece`], for the leader of that cell.
    Chunk { cell: CellId, offset: usize, bytes: ByteBuf, is_last: bool },
    /// Asks again whether the last piece is stored.
    Wait { cell: CellId },
}

/// Some of a tenant's data.
#[derive(Serialize, Deserialize)]
pub(crate) enum Piece {
    /// Drops the records of an earlier attempt.
    Clear,
    Keys(Vec<Object>),
    /// Notes or webhooks, with the number of the move.
    Listed(Listing, u32, Vec<Object>),
    /// A file's record, and its parts.
    File(String, Vec<Lent>),
    Records(Vec<Row>),
    Policy(String),
    /// The exported routing state, and the log time up to which it is whole.
    State(ByteBuf, Timestamp),
}

/// What a leader has of a tenant's current piece.
pub(super) enum Upload {
    Receiving(Vec<u8>),
    Storing(watch::Receiver<Option<Result<(), String>>>),
}

/// The tenant's cell and whether a piece is still being stored, or why the restore cannot go on.
pub(super) type Answer = Result<(CellId, bool), String>;

impl Moves {
    /// On the node that the command asks.
    pub(super) async fn pass_on_restore(&self, tenant: TenantId, body: &[u8]) -> Result<TenantRestore, Problem> {
        let message =
            postcard::from_bytes(body).map_err(|_| Problem::malformed("expected what `tidegate restore --tenant` sends"))?;
        let shard = self.entry(tenant)?.shard;
        let answer: Option<Answer> = match message {
            Message::Begin { .. } => self.ask(shard, &Question::Restore(tenant, message)).await,
            Message::Chunk { cell, .. } | Message::Wait { cell } => {
                let leader = self.shards.leader_of(shard, cell).ok_or_else(|| silent(shard))?;
                self.ask_node(leader, &Question::Restore(tenant, message)).await
            }
        };
        let (cell, pending) = answer.ok_or_else(|| silent(shard))?.map_err(|why| Problem::of("wrong-state", why))?;
        Ok(TenantRestore { shard: shard.0, cell: cell.0, pending })
    }

    /// In the tenant's shard.
    pub(super) async fn restore(self: &Arc<Self>, tenant: TenantId, message: Message) -> Option<Answer> {
        let cell = match message {
            Message::Begin { limits, version, moves } => {
                self.cluster.catch_up_all().await.ok()?;
                if let Err(why) = self.check_lost(tenant) {
                    return Some(Err(why));
                }
                let profile = Profile { limits, version, moves, database: self.database().await?, bucket: None };
                return Some(self.reserve(tenant, None, profile).await?.map(|cell| (cell, false)));
            }
            Message::Chunk { cell, offset, bytes, is_last } => {
                let received = self.check_lost(tenant).and_then(|_| self.receive(tenant, cell, (offset, &bytes), is_last));
                if received.is_err() || !is_last {
                    return Some(received.map(|()| (cell, false)));
                }
                cell
            }
            Message::Wait { cell } => cell,
        };
        let storing = match self.uploads.lock().get(&tenant) {
            Some(Upload::Storing(outcome)) => Some(outcome.clone()),
            _ => None,
        };
        let Some(mut outcome) = storing else { return Some(Err(INTERRUPTED.to_owned())) };
        Some(match tokio::time::timeout(WAIT, outcome.wait_for(Option::is_some)).await {
            Ok(stored) => stored.ok()?.clone()?.map(|()| (cell, false)),
            Err(_) => Ok((cell, true)),
        })
    }

    /// Returns the number of the tenant's last move in the directory.
    fn check_lost(&self, tenant: TenantId) -> Result<u32, String> {
        let entry = self.shards.locate(tenant);
        if entry.shard != self.own || entry.state != State::Active {
            return Err("the tenant is moving, has moved or was deleted".to_owned());
        }
        if self.has_tenant(tenant) || self.cells.is_deleted(tenant) {
            return Err("the tenant's shard has its data; only a tenant that its shard has lost can be restored".to_owned());
        }
        Ok(entry.move_number)
    }

    fn receive(
        self: &Arc<Self>,
        tenant: TenantId,
        cell: CellId,
        (offset, bytes): (usize, &[u8]),
        is_last: bool,
    ) -> Result<(), String> {
        let mut uploads = self.uploads.lock();
        let is_busy = |upload: &Upload| matches!(upload, Upload::Storing(outcome) if outcome.borrow().is_none() && outcome.has_changed().is_ok());
        if uploads.get(&tenant).is_some_and(is_busy) {
            return Err("another restore of the tenant is under way".to_owned());
        }
        let mut piece = match uploads.remove(&tenant) {
            _ if offset == 0 => Vec::new(),
            Some(Upload::Receiving(piece)) if piece.len() == offset && offset < PIECE_BYTES_MAX => piece,
            _ => return Err(INTERRUPTED.to_owned()),
        };
        piece.extend_from_slice(bytes);
        if !is_last {
            uploads.insert(tenant, Upload::Receiving(piece));
            return Ok(());
        }
        let (sender, outcome) = watch::channel(None);
        uploads.insert(tenant, Upload::Storing(outcome));
        let moves = Arc::clone(self);
        // It outlives its request: rewinding the history may take minutes.
        tokio::spawn(async move { sender.send_replace(Some(moves.store(tenant, cell, piece).await)) });
        Ok(())
    }

    async fn store(&self, tenant: TenantId, cell: CellId, piece: Vec<u8>) -> Result<(), String> {
        let invalid = || "the command has sent invalid data; use the release that the nodes run".to_owned();
        let piece = postcard::from_bytes(&piece).map_err(|_| invalid())?;
        let is_own = match &piece {
            Piece::Keys(objects) | Piece::Listed(Listing::Notes | Listing::Webhooks, _, objects) => {
                objects.iter().all(|object| object.name.tenant == tenant)
            }
            Piece::Listed(..) => false,
            Piece::File(record, _) => is_file_of(tenant, record),
            Piece::Clear | Piece::Records(_) | Piece::Policy(_) | Piece::State(..) => true,
        };
        is_own.then_some(()).ok_or_else(invalid)?;
        let home = self.cells.get(cell).ok_or_else(invalid)?;
        let cluster = home.cluster().ok_or_else(invalid)?;
        let to = Transfer::new(cluster, tenant).ok_or(INTERRUPTED)?;
        let fence = fence(tenant, self.check_lost(tenant)?, &to);
        let stored = match piece {
            Piece::Clear => self.records.clear(tenant, &[fence]).await.ok(),
            Piece::Keys(keys) => to.put_keys(keys).await,
            Piece::Listed(listing, number, objects) => to.put(listing, number, objects).await,
            Piece::File(record, parts) => store_file(&to, record, parts).await,
            Piece::Records(rows) => {
                let steps = std::iter::once(fence).chain(rows.into_iter().map(Step::Write));
                self.records.commit(tenant, steps.collect()).await.ok().map(drop)
            }
            Piece::Policy(text) => keep_policy_text(home, text).await.then_some(()),
            Piece::State(state, whole_until) => {
                let state = Arc::new(state);
                let bytes = Arc::clone(&state);
                let destination = self.own.global_cell(cell);
                let export = blocking(move || export_in(&bytes, tenant, destination)).await.ok_or_else(invalid)?;
                // The restored tenant numbers its messages on from the backup.
                let history = self.history.clone();
                let rewound = blocking(move || rewind_for_import(&history, tenant, whole_until)).await;
                rewound.map_err(|error| format!("the history cannot be rewound: {error}"))?;
                Residence::new(cluster, tenant).import(export, &state).await.ok_or(INTERRUPTED)?;
                self.tell_all(&Question::AwaitArrival(tenant)).await;
                tracing::info!(tenant = tenant.0, "a tenant was restored from a backup");
                let unrepeated =
                    "the tenant is restored, but its later erasures and removals are not repeated yet; restart a node of its shard";
                return repeat_removals(&self.api).await.map_err(|_| unrepeated.to_owned());
            }
        };
        Ok(stored.ok_or(INTERRUPTED)?)
    }
}

pub(crate) fn is_file_of(tenant: TenantId, record: &str) -> bool {
    record.split('.').nth(1) == Some(&format!("{:08x}", tenant.0))
}

/// None unless `state` is that of this tenant, exported to this cell.
fn export_in(state: &[u8], tenant: TenantId, to: CellId) -> Option<Export> {
    let machine = Tenant::restore(state, Guard::none()).ok().filter(|machine| machine.id() == tenant)?;
    let last = machine.moves().last().filter(|last| last.to == to && machine.abode() == Abode::Exported)?;
    Some(Export { number: machine.moves().len() as u32, from: last.from, seq: last.left })
}

async fn store_file(to: &Transfer, record: String, parts: Vec<Lent>) -> Option<()> {
    let bytes = parts.first()?.of;
    if !to.has_file(&record) {
        let mut parts = parts.into_iter();
        to.take_file(record.clone(), move |_| parts.next()).await?;
    }
    to.spread_file(record, bytes).await
}
