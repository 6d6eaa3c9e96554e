//! A read barrier: waits until this node has everything that any node could have shown to a client.
//!
//! A node answers reads from its own replica, which starts at its last snapshot and always trails the leader a little. It must pass
//! this barrier before it tells a client that something it has seen does not exist, and before it gives a desk the agent's state.

use super::messages::{Answer, Question};
use super::{Cluster, peers};
use futures_util::future::try_join_all;
use std::time::Duration;
use tidegate_model::port::PortError;
use tidegate_model::{Millis, Seq};
use tokio::time::{Instant, sleep};

/// How long a caller waits for a leader and for this node's replica.
const PATIENCE: Duration = Duration::from_secs(8);
/// The pause before the leader is asked again.
const PAUSE: Duration = Duration::from_millis(50);
const BUSY: PortError = PortError::Busy { retry_after: Millis(250) };

/// When the last barrier that was passed began. Callers queue here, so that a crowd of them asks the leader once.
pub(super) type Barrier = tokio::sync::Mutex<Option<Instant>>;

impl Cluster {
    /// Resolves once everything that this cell had committed before the call can be read on this node.
    ///
    /// # Errors
    /// `Busy` if there is no leader, or this node is isolated or far behind.
    pub(crate) async fn catch_up(&self) -> Result<(), PortError> {
        let called = Instant::now();
        let pass = async {
            let mut passed = self.inner.barrier.lock().await;
            while passed.is_none_or(|began| began <= called) {
                let began = Instant::now();
                if let (Some(committed), Some(cell)) = (self.committed_at_leader().await, self.inner.cell.get()) {
                    cell.told_up_to(committed).await;
                    // A replica that is being rebuilt has gone back behind what it once had.
                    let status = cell.status();
                    if status.void.is_none() && status.emitted >= committed {
                        *passed = Some(began);
                        break;
                    }
                }
                sleep(PAUSE).await;
            }
        };
        tokio::select! {
            biased;
            () = pass => Ok(()),
            () = self.inner.lookout.apart() => Err(BUSY),
            () = sleep(PATIENCE) => Err(BUSY),
        }
    }

    /// As `Self::catch_up`, for all cells: a node that is behind may not know to which of them a tenant has moved.
    pub async fn catch_up_all(&self) -> Result<(), PortError> {
        let cells: Vec<Self> = self.inner.site.cells().flatten().collect();
        try_join_all(cells.iter().map(Self::catch_up)).await.map(drop)
    }

    /// The newest committed entry, from a leader that takes inputs. Such a leader has applied all entries of earlier terms.
    async fn committed_at_leader(&self) -> Option<Seq> {
        let cell = self.inner.cell.get()?;
        if peers::leads(cell) {
            return Some(cell.status().committed);
        }
        let leader = self.inner.group.status().leader.filter(|leader| *leader != self.inner.me)?;
        let question = Question::News(self.news(Vec::new()));
        let answer = tokio::select! {
            answer = self.ask(leader, &question) => answer?,
            () = self.replaced(leader) => return None,
        };
        match answer {
            Answer::News(news) => news.committed.map(|committed| Seq(committed.max(news.applied))),
            _ => None,
        }
    }
}
