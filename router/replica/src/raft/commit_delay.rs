//! Lets the commit index travel with the next record while the log is busy.
//!
//! The engine tells each follower of each commit at once, by a request without entries. That doubles the requests of a paced log. Such
//! a request is therefore held until the next record is due, and dropped if that record comes: it starts at the same entry and carries
//! a commit index that is at least as new. A heartbeat is a stream of one request, so it is never held.

use super::types::Types;
use crate::Runtime;
use crate::group::Core;
use futures_util::{Stream, StreamExt, stream};
use openraft::base::BoxStream;
use openraft::raft::AppendEntriesRequest;
use std::sync::Arc;
use std::time::Duration;

/// With a shorter spacing the log is not busy enough for the next record to be likely.
const SPACING_MIN: Duration = Duration::from_millis(2);

/// The engine's requests to one follower, without those that the next one replaces.
pub(crate) fn delay_commits<R: Runtime>(
    requests: impl Stream<Item = AppendEntriesRequest<Types<R>>> + Send + Unpin + 'static,
    core: Arc<Core>,
) -> BoxStream<'static, AppendEntriesRequest<Types<R>>> {
    Box::pin(stream::unfold((requests.fuse(), core), |(mut requests, core)| async move {
        let mut request = requests.next().await?;
        let spacing = core.desk.spacing();
        if request.entries.is_empty() && spacing >= SPACING_MIN {
            // The next record may be a little late.
            let until = <R::Instant as openraft::Instant>::now() + spacing * 3 / 2;
            while request.entries.is_empty() {
                let Ok(Some(next)) = R::timeout_at(until, requests.next()).await else { break };
                request = next;
            }
        }
        Some((request, (requests, core)))
    }))
}
