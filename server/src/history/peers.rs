//! Copies a SQLite history from one node to another whose log does not reach back far enough.
//!
//! The lender makes a consistent copy beside its database and hands it out in pieces. It removes the copy after the last piece.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tidegate_history::{Cursor, Database, History, PeerCopy};
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, WireError};
use tidegate_model::{CellId, Millis, NodeId, Seq, Timestamp};

/// How long an answer may take.
pub(super) const PATIENCE: Millis = Millis(20_000);
/// How long a request waits for the copy to be made, before it is answered with [`Answer::Wait`].
const MAKING_WAIT: Duration = Duration::from_secs(5);
/// A copy that nobody has read for so long may be replaced for another node.
const ABANDONED: Duration = Duration::from_secs(60);
const PIECE_BYTES: u64 = 512 << 10;

/// Variants are never reordered: their place is on the wire.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Ask {
    Cursor(CellId),
    /// Make a new copy.
    Begin,
    /// The piece at this offset.
    Piece(u64),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Answer {
    /// None while it is not known; a node that uses PostgreSQL refuses.
    Cursor(Option<Cursor>),
    /// Ask for the piece again.
    Wait,
    /// With the length of the whole file.
    Piece(#[serde(with = "serde_bytes")] Vec<u8>, u64),
}

pub(super) struct Lender(Arc<Lending>);

struct Lending {
    history: History,
    path: PathBuf,
    /// Who reads the copy, and when they last did.
    borrower: Mutex<Option<(NodeId, Instant)>>,
    /// Locked while the copy is made.
    copy: Mutex<Option<File>>,
}

impl Lender {
    pub fn new(history: History, dir: &Path) -> Self {
        Self(Arc::new(Lending { history, path: dir.join("outgoing.new"), borrower: Mutex::default(), copy: Mutex::default() }))
    }
}

impl Service for Lender {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let lending = Arc::clone(&self.0);
        Box::pin(async move {
            let ask = postcard::from_bytes(&request.body).map_err(|error| Refused::Invalid(error.to_string()))?;
            let answer = tokio::task::spawn_blocking(move || lending.answer(from, &ask)).await.map_err(|_| Refused::Closing)??;
            postcard::to_vec(&answer).map_err(|error| Refused::Invalid(error.to_string()))
        })
    }
}

impl Lending {
    fn answer(&self, from: NodeId, ask: &Ask) -> Result<Answer, Refused> {
        let Database::Sqlite(database) = self.history.database() else { return Err(Refused::Unknown) };
        if let Ask::Cursor(cell) = ask {
            let place = tidegate_router::cluster::place_of(*cell).ok_or(Refused::Unknown)?;
            return Ok(Answer::Cursor(self.history.cursors().get(place).copied().flatten()));
        }
        {
            let mut borrower = self.borrower.lock();
            let is_free = borrower.is_none_or(|(_, read)| read.elapsed() > ABANDONED);
            if borrower.is_none_or(|(node, _)| node != from) && !(is_free && *ask == Ask::Begin) {
                return Err(Refused::Busy);
            }
            *borrower = Some((from, Instant::now()));
        }
        let Some(mut copy) = self.copy.try_lock_for(MAKING_WAIT) else { return Ok(Answer::Wait) };
        let failed = |error: io::Error| {
            tracing::warn!(%error, "the history cannot be copied for another node");
            Refused::Busy
        };
        let Ask::Piece(offset) = *ask else {
            *copy = None;
            let _left_over = fs::remove_file(&self.path);
            let made =
                tidegate_history::copy_file(database, &self.path).map_err(io::Error::other).and_then(|()| File::open(&self.path));
            // The open file outlives its name, so nothing stays behind.
            let _removed = fs::remove_file(&self.path);
            *copy = Some(made.map_err(failed)?);
            return Ok(Answer::Wait);
        };
        let file = copy.as_ref().ok_or(Refused::Busy)?;
        let length = file.metadata().map_err(failed)?.len();
        let mut piece = vec![0; length.saturating_sub(offset).min(PIECE_BYTES) as usize];
        file.read_exact_at(&mut piece, offset).map_err(failed)?;
        if offset.saturating_add(PIECE_BYTES) >= length {
            (*copy, *self.borrower.lock()) = (None, None);
        }
        Ok(Answer::Piece(piece, length))
    }
}

/// Sends a request and waits for its answer; none when this node stops.
type Send<'a> = &'a dyn Fn(NodeId, Request) -> Option<Result<Vec<u8>, WireError>>;

fn ask(send: Send<'_>, node: NodeId, ask: &Ask) -> Result<Answer, WireError> {
    let request = Request { service: ServiceId::History, cell: CellId::NONE, body: postcard::to_vec(ask).unwrap_or_default() };
    postcard::from_bytes(&send(node, request).ok_or(WireError::Closed)??).map_err(|_| WireError::Lost)
}

/// Copies the database of the node that lacks least, among those that have reached `seq` and lack nothing since `since`.
pub(super) fn fetch(others: Vec<NodeId>, send: Send<'_>, (cell, seq, since): (CellId, Seq, Timestamp), to: &Path) -> PeerCopy {
    let (mut usable, mut otherwise) = (Vec::new(), PeerCopy::Nowhere);
    for node in others {
        match ask(send, node, &Ask::Cursor(cell)) {
            Ok(Answer::Cursor(Some(cursor))) if cursor.seq >= seq && cursor.since <= since => usable.push((cursor.since, node)),
            // It has no history yet, as after an upgrade, or lacks more than this node.
            Ok(Answer::Cursor(Some(cursor))) if cursor.seq.0 == 0 || cursor.since > since => {}
            Err(WireError::Refused(Refused::Unknown)) => {}
            _ => otherwise = PeerCopy::Later,
        }
    }
    usable.sort_unstable();
    for (_, node) in usable {
        match download(send, node, to) {
            Ok(()) => return PeerCopy::Done,
            Err(error) => tracing::warn!(%error, "the history of node {node} could not be copied; it is tried again"),
        }
        otherwise = PeerCopy::Failed;
    }
    otherwise
}

fn download(send: Send<'_>, node: NodeId, to: &Path) -> io::Result<()> {
    let failed = |error: WireError| io::Error::other(error.to_string());
    match ask(send, node, &Ask::Begin) {
        // A large database takes longer to copy than a request may.
        Ok(_) | Err(WireError::TimedOut) => {}
        Err(error) => return Err(failed(error)),
    }
    let (mut file, mut offset) = (OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(to)?, 0);
    loop {
        if let Answer::Piece(piece, length) = ask(send, node, &Ask::Piece(offset)).map_err(failed)? {
            file.write_all(&piece)?;
            offset += piece.len() as u64;
            if offset >= length {
                return file.sync_all();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_messages_keep_their_bytes() {
        let asked = [Ask::Cursor(CellId(2)), Ask::Begin, Ask::Piece(300)].map(|ask| postcard::to_vec(&ask).expect("written"));
        assert_eq!(asked, [vec![0, 2], vec![1], vec![2, 0xac, 2]]);
        let mut cursor = Cursor::default();
        (cursor.seq, cursor.at, cursor.since) = (Seq(5), Timestamp(6), Timestamp(7));
        let answers = [Answer::Cursor(Some(cursor)), Answer::Wait, Answer::Piece(vec![9], 4)];
        assert_eq!(
            answers.map(|answer| postcard::to_vec(&answer).expect("written")),
            [vec![0, 1, 5, 6, 7], vec![1], vec![2, 1, 9, 4]]
        );
    }
}
