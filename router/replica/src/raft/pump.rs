//! From the desk into the leader's log, in order and without a gap.
//!
//! What waits is handed to the engine as one, which it takes or refuses as one; nothing more is handed over before that is known. So
//! the records of a term stand in the log as they were proposed, and a refusal in the middle (a lease that ran out for a moment) is
//! tried again instead of leaving a gap. Nobody waits here for a commit.

use super::replica::{Replica, detach};
use crate::Runtime;
use crate::log::entry::Packet;
use futures_util::StreamExt;
use openraft::async_runtime::Select2;
use openraft::errors::{ClientWriteError, ForwardReason};
use openraft::raft::WriteOption;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Bytes handed over at once.
const AT_ONCE_BYTES: usize = 4 << 20;

/// What became of a hand-over.
enum Fate {
    /// It stands in the log.
    Taken,
    /// Not now.
    Later,
    /// Not in this term.
    Never,
}

/// Serves the desk until the replica is closed.
pub async fn pump<R: Runtime>(replica: Arc<Replica<R>>) {
    let desk = &replica.core.desk;
    while !replica.closed.load(Ordering::SeqCst) {
        let seen = desk.news.seen();
        let packets = desk.take(AT_ONCE_BYTES);
        let Some(term) = packets.first().map(|packet| packet.term) else {
            desk.news.since(seen).await;
            continue;
        };
        while desk.is_open(term) {
            match hand_over(&replica, &packets).await {
                Fate::Taken => break,
                Fate::Later => R::sleep(replica.desktop.config.timing.heartbeat).await,
                Fate::Never => desk.close(term),
            }
        }
        desk.settled();
    }
}

async fn hand_over<R: Runtime>(replica: &Arc<Replica<R>>, packets: &[Arc<Packet>]) -> Fate {
    let (Some(raft), Some(last)) = (replica.engine(), packets.last()) else { return Fate::Never };
    let Ok(mut answers) = raft.client_write_many(packets.iter().map(Arc::clone), WriteOption::default()).await else {
        return Fate::Never;
    };
    let appended = &replica.core.shard.appended;
    let taken = async {
        loop {
            let seen = appended.seen();
            if last.taken.load(Ordering::Acquire) {
                return;
            }
            appended.since(seen).await;
        }
    };
    let refused = match R::select2(taken, answers.next()).await {
        Select2::First(()) | Select2::Second(Some(Ok(Ok(_)))) => None,
        Select2::Second(Some(Ok(Err(ClientWriteError::ForwardToLeader(to))))) => Some(to.reason),
        // Taken, and cut off again by another leader's log.
        Select2::Second(Some(Ok(Err(_)))) => None,
        Select2::Second(Some(Err(_)) | None) => return Fate::Never,
    };
    match refused {
        None => {
            // The engine complains when nobody hears that an entry is committed; the feeds tell it better.
            detach::<R>(async move { while answers.next().await.is_some() {} });
            Fate::Taken
        }
        Some(ForwardReason::LeaseExpired) => Fate::Later,
        Some(_) => Fate::Never,
    }
}
