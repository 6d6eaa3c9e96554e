//! Changes the directory. Only the leader of shard 1's first cell writes: one change at a time, read from and written to a majority
//! of its shard under its term, so that a deposed leader writes nothing.

use super::Shards;
use super::directory::row_name;
use super::messages::{Answer, Question};
use super::rows::{Change, ChangeError, Entry, Row, State};
use super::sets::Set;
use futures_util::future::join_all;
use std::time::Duration;
use tidegate_model::{CellId, Millis, ShardId, TenantId};
use tidegate_router::cluster::{read_document_as_leader, write_document_as_leader};
use tidegate_router::replicated::{BODY_BYTES_MAX, Object, Version};
use tokio::time::{Instant, sleep, timeout};

/// How long a change is tried: longer than an election.
const CHANGE_WITHIN: Duration = Duration::from_secs(5);
/// How long the leader may take.
const PATIENCE: Millis = Millis(4_000);
/// How long a change waits for those before it.
const TURN_WITHIN: Duration = Duration::from_secs(2);
const RETRY: Duration = Duration::from_millis(100);

impl Shards {
    /// Changes a tenant's row. Every connected node has it when this returns.
    pub(crate) async fn change(&self, tenant: TenantId, change: Change) -> Result<Entry, ChangeError> {
        let (question, until) = (Question::Change(tenant, change), Instant::now() + CHANGE_WITHIN);
        loop {
            if let Some(leader) = self.leader_of(ShardId::FIRST, CellId(1))
                && let Some(Answer::Changed(done)) = self.question(leader, &question, PATIENCE).await
                && done != Err(ChangeError::Unavailable)
            {
                return done;
            }
            let nodes = self.nodes_for(ShardId::FIRST, tenant, 0);
            if nodes.is_empty() || Instant::now() >= until {
                return Err(ChangeError::Unavailable);
            }
            sleep(RETRY).await;
            join_all(nodes.into_iter().map(|node| self.ask_report(node))).await;
        }
    }

    /// The leader's part.
    pub(super) async fn write(&self, tenant: TenantId, change: Change) -> Result<Entry, ChangeError> {
        use ChangeError::Unavailable;
        let cells = &self.data.get().filter(|_| self.own() == Some(ShardId::FIRST)).ok_or(Unavailable)?.cells;
        let cluster = cells.first().cluster().filter(|cluster| cluster.leads()).ok_or(Unavailable)?;
        let turn = timeout(TURN_WITHIN, self.writing.lock()).await.map_err(|_| Unavailable)?;
        let name = row_name(tenant);
        let (term, stored) = read_document_as_leader(cluster, name).await.ok_or(Unavailable)?;
        // Other tenants' names may have been written under an earlier leader.
        if matches!(change, Change::Names { .. }) && !cluster.catch_up_on_documents(true).await {
            return Err(Unavailable);
        }
        let before = match &stored {
            Some(stored) => Some(serde_json::from_slice::<Row>(&stored.body).map_err(|_| Unavailable)?),
            None => {
                cluster.catch_up_all().await.map_err(|_| Unavailable)?;
                // A tenant from before there were shards.
                let state = if cells.is_deleted(tenant) { State::Deleted } else { State::Active };
                let is_here = state == State::Deleted || cells.of(tenant).has_tenant(tenant);
                is_here.then(|| Row::new(tenant, Entry { state, ..Entry::default() }))
            }
        };
        let changed = change.apply(tenant, before.clone(), &self.layout(), |name| self.rival(tenant, name));
        // Also when nothing changes: the answer rests on a row that may be on a minority only, or on no node yet.
        let Some(row) = changed.as_ref().ok().or(before.as_ref()) else { return changed.map(|row| row.entry) };
        let body = serde_json::to_vec(row).ok().filter(|body| body.len() <= BODY_BYTES_MAX).ok_or(ChangeError::TooManyNames)?;
        let object = Object { name, owner: 0, version: next(stored.map(|stored| stored.version), term), body };
        if !write_document_as_leader(cluster, term, object.clone()).await {
            return Err(Unavailable);
        }
        drop(turn);
        self.push(Set::Directory, vec![object]).await;
        changed.map(|row| row.entry)
    }
}

/// The version that replaces a row's. Terms go back when shard 1 is restored, while the other shards keep its later rows.
fn next(before: Option<Version>, term: u64) -> Version {
    match before {
        Some(before) if before.term > term => Version { generation: before.generation + 1, ..Version::default() }.next(term),
        before => before.unwrap_or_default().next(term),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_is_replaced_in_any_term() {
        let first = next(None, 5);
        assert!([4, 5, 6].into_iter().all(|term| next(Some(first), term) > first));
    }
}
