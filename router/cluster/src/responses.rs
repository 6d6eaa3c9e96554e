//! Gives the other nodes the response to a write that had an idempotency key, so that a retry there is not a second write.
//!
//! The response is the API's own text. A node that is silent or slow misses it.

use super::Cluster;
use super::messages::Question;
use std::sync::OnceLock;
use std::time::Duration;

/// The longest that a write waits for the other nodes, on a near network.
const PATIENCE: Duration = Duration::from_millis(250);

pub(super) type Keeper = OnceLock<Box<dyn Fn(&str) + Send + Sync>>;

impl Cluster {
    /// Sets what receives the other nodes' responses; once.
    pub fn keep_responses_with(&self, keep: impl Fn(&str) + Send + Sync + 'static) {
        let _first = self.inner.responses.set(Box::new(keep)).is_ok();
    }

    /// Sends a response to every other node that has been heard lately. The sending goes on if the caller stops waiting.
    pub async fn share_response(&self, response: String) {
        let (cluster, question, mut peers) = (self.clone(), Question::Response(response), self.others());
        peers.retain(|peer| self.inner.peers.lock().get(peer).is_some_and(super::peers::Peer::is_there));
        let sent = self.inner.runtime.spawn(async move {
            futures_util::future::join_all(peers.into_iter().map(|peer| cluster.ask(peer, &question))).await;
        });
        let _in_time = tokio::time::timeout(self.at_distance(PATIENCE), sent).await.is_ok();
    }
}
