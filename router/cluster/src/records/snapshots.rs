//! Brings a node up to date whose log begins too late, by a copy of another node's database.
//!
//! The database is durable at every entry, so Raft's snapshot is only its lineage and a checkpoint. Whoever is offered one that it has
//! not reached fetches a whole copy, and refuses the offer until that is installed.

use super::log::RecordLog;
use super::messages::{Answer, Question, ask};
use super::{blocking, imported};
use crate::Cluster;
use serde_bytes::ByteBuf;
use std::fs::{self, File};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::{Millis, NodeId};
use tidegate_replica::{Index, Snapshot, SnapshotSink, Snapshots};
use tidegate_store::documents::WithRecords as _;
use tidegate_store::records::{Position, RecordDb};

/// The start of the names of copies. Backups pass over them.
const COPY: &str = "tmp-records-";
const PIECE_BYTES: u64 = 2 << 20;
/// How long a node may take to copy its database.
const COPY_WAIT: Millis = Millis(600_000);
/// How long an offer waits for the copy. The leader makes it again.
const OFFER_WAIT: Duration = Duration::from_millis(1_500);
/// After this, a copy that nobody fetches to its end is removed.
const ABANDONED: Duration = Duration::from_secs(1_800);

pub(super) struct Checkpoints {
    pub(super) log: Weak<RecordLog>,
    pub(super) cluster: Weak<crate::Inner>,
}

/// A snapshot on its way in.
struct Offer {
    from: Checkpoints,
    index: u64,
    bytes: Vec<u8>,
}

fn position(log: &RecordLog) -> io::Result<Position> {
    log.documents.ordered().records().map_or(Ok(Position::default()), RecordDb::position)
}

impl Checkpoints {
    fn position(&self) -> io::Result<Position> {
        self.log.upgrade().map_or(Ok(Position::default()), |log| position(&log))
    }
}

impl Snapshots for Checkpoints {
    fn newest(&self) -> io::Result<Option<Snapshot>> {
        let Position { checkpoint, .. } = self.position()?;
        Ok((checkpoint > 0).then_some(Snapshot { index: Index(checkpoint), bytes: size_of::<u64>() as u64 }))
    }

    fn unneeded(&self) -> Index {
        Index(self.position().map_or(0, |position| position.checkpoint))
    }

    fn read(&self, _: &Snapshot, offset: u64, bytes: usize) -> io::Result<Vec<u8>> {
        Ok(self.position()?.lineage.to_le_bytes().into_iter().skip(offset as usize).take(bytes).collect())
    }

    fn receive(&self, snapshot: &Snapshot) -> io::Result<Box<dyn SnapshotSink>> {
        let from = Self { log: self.log.clone(), cluster: self.cluster.clone() };
        Ok(Box::new(Offer { from, index: snapshot.index.0, bytes: Vec::new() }))
    }
}

impl SnapshotSink for Offer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    fn finish(self: Box<Self>) -> io::Result<()> {
        let (log, inner) = self.from.log.upgrade().zip(self.from.cluster.upgrade()).ok_or(io::ErrorKind::Interrupted)?;
        let lineage = u64::from_le_bytes(self.bytes.try_into().map_err(|_| io::ErrorKind::InvalidData)?);
        let wanted = Position { lineage, applied: self.index, checkpoint: self.index };
        let has_reached = || position(&log).map(|own| own.lineage == lineage && own.applied >= wanted.applied);
        if !has_reached()? && !log.is_copying.swap(true, Ordering::AcqRel) {
            let (done, ended) = std::sync::mpsc::sync_channel::<()>(0);
            let cluster = Cluster { inner };
            let log = Arc::clone(&log);
            cluster.inner.site.consensus.clone().spawn(async move {
                if let Err(error) = fetch(&cluster, &log, wanted).await {
                    tracing::warn!(%error, "the records were not copied from another node; will retry");
                }
                log.is_copying.store(false, Ordering::Release);
                drop(done);
            });
            let _or_later = ended.recv_timeout(OFFER_WAIT);
        }
        if !has_reached()? {
            return Err(io::Error::other("the records are still being copied from another node"));
        }
        imported(&log.documents)?.set_checkpoint(wanted.checkpoint)
    }
}

fn copy_path(log: &RecordLog, node: NodeId) -> PathBuf {
    log.documents.ordered().directory().join(format!("{COPY}{}", node.0))
}

fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// Removes the copies that a node has left, or with `all` every one. They may hold what has been erased since. Blocking.
pub(super) fn remove_copies(dir: &Path, all: bool) -> io::Result<()> {
    for entry in fs::read_dir(dir)?.flatten().filter(|entry| entry.file_name().to_string_lossy().starts_with(COPY)) {
        if all || entry.metadata()?.modified()?.elapsed().is_ok_and(|age| age > ABANDONED) {
            remove(&entry.path())?;
        }
    }
    Ok(())
}

/// The next piece of the copy for another node.
pub(super) async fn lend(log: &Arc<RecordLog>, to: NodeId, at: u64) -> Option<ByteBuf> {
    let log = Arc::clone(log);
    let read = move || {
        let path = copy_path(&log, to);
        if at == 0 {
            remove(&path)?;
            imported(&log.documents)?.copy_to(&path)?;
        }
        let mut file = File::open(&path)?;
        let mut piece = Vec::new();
        file.seek(io::SeekFrom::Start(at))?;
        if file.take(PIECE_BYTES).read_to_end(&mut piece)? == 0 {
            remove(&path)?;
        }
        Ok::<_, io::Error>(piece.into())
    };
    blocking(read).await.flatten().inspect_err(|error| tracing::warn!(%error, "the records cannot be copied for another node")).ok()
}

async fn fetch(cluster: &Cluster, log: &Arc<RecordLog>, wanted: Position) -> io::Result<()> {
    let leader = log.group().and_then(|group| group.status().leader);
    let mut failure = io::Error::other("no other node is listed");
    for peer in leader.into_iter().chain(cluster.other_voting()).filter(|peer| *peer != cluster.me()) {
        let path = copy_path(log, cluster.me());
        let mut installed = download(cluster, peer, &path).await;
        if installed.is_ok() {
            let log = Arc::clone(log);
            let path = path.clone();
            installed = blocking(move || {
                log.documents.ordered().database()?.install(&path, wanted)?;
                log.replaced.notify_one();
                log.documents.ordered().remove_objects()
            })
            .await?;
        }
        remove(&path)?;
        match installed {
            Ok(()) => return Ok(()),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

async fn download(cluster: &Cluster, peer: NodeId, path: &Path) -> io::Result<()> {
    let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    let mut at = 0;
    loop {
        let Ok(Answer::Copy(piece)) = ask(cluster, peer, &Question::Copy(at), COPY_WAIT).await else {
            return Err(io::Error::other(format!("node {peer} gave no copy")));
        };
        if piece.is_empty() {
            return Ok(());
        }
        at += piece.len() as u64;
        file = blocking(move || file.write_all(&piece).map(|()| file)).await??;
    }
}
