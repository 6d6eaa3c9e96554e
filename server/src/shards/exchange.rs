//! Keeps a node's reports and its copies of the shared sets current.
//!
//! A writer pushes each change to the connected nodes before it answers. Whoever misses one sees another digest in a report, and pulls
//! the buckets that differ.

use super::messages::{Answer, Question};
use super::sets::{Held, Set, summary};
use super::{Report, Shards};
use crate::config::Node;
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_model::{CellId, Millis, NodeId, ShardId, TenantId};
use tidegate_router::replicated::Object;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// The pause between two rounds of reports.
const REPORT_EVERY: Duration = Duration::from_millis(500);
/// The pause between two comparisons of tokens and documents.
const COMPARE_EVERY: Duration = Duration::from_secs(2);
/// The least time between two rounds that requests have asked for.
const REFRESH_SPACING: Duration = Duration::from_millis(50);
/// How long a request waits for such a round.
const REFRESH_WITHIN: Duration = Duration::from_secs(1);
/// How long a start waits for shards that do not answer.
const START_WITHIN: Duration = Duration::from_secs(3);
const PATIENCE: Millis = Millis(1_000);
/// For an answer with objects.
const COPY_PATIENCE: Millis = Millis(10_000);

/// Lets a crowd of requests share one round.
#[derive(Default)]
pub(super) struct Rounds(Mutex<Option<Instant>>);

impl Rounds {
    /// Returns once a round that began after the call is over, or the time is up.
    async fn join(&self, round: impl Future<Output = ()>) {
        let called = Instant::now();
        let _in_time = timeout(REFRESH_WITHIN, async {
            let mut last = self.0.lock().await;
            if last.is_none_or(|began| began < called) {
                sleep_until(last.map_or(called, |began| began + REFRESH_SPACING)).await;
                let began = Instant::now();
                round.await;
                *last = Some(began);
            }
        })
        .await;
    }
}

impl Shards {
    /// Copies the directory now: from shard 1, or else from the other shards.
    pub(crate) async fn refresh(&self) {
        let round = async {
            let leader = self.leader_of(ShardId::FIRST, CellId(1)).filter(|leader| self.is_connected(*leader));
            if let Some(node) = leader.or_else(|| self.any_node_of(ShardId::FIRST, 0))
                && self.follow(node).await.is_some()
            {
                return;
            }
            let others = self.other_shards().into_iter().filter(|shard| *shard != ShardId::FIRST);
            join_all(others.filter_map(|shard| self.any_node_of(shard, 0)).map(|node| self.follow(node))).await;
        };
        if self.is_sharded() {
            self.refreshes.join(round).await;
        }
    }

    /// Waits until this node has what each other shard knows, so that it accepts no token that was revoked while it was down.
    /// It does not wait long for a shard that is down itself.
    pub(crate) async fn catch_up(&self) {
        let mut missing: BTreeSet<ShardId> = self.other_shards().into_iter().collect();
        let (until, mut turn) = (Instant::now() + START_WITHIN, 0);
        while !missing.is_empty() && Instant::now() < until {
            let copy = |shard: ShardId| async move {
                let node = self.any_node_of(shard, turn)?;
                self.follow(node).await?;
                // An edge keeps only the directory, and so does a restored node before its cells start.
                if self.data.get().is_some() {
                    self.pull(node, Set::Tokens).await?;
                    self.pull(node, Set::Documents).await?;
                }
                Some(shard)
            };
            for shard in join_all(missing.iter().copied().map(copy)).await.into_iter().flatten() {
                missing.remove(&shard);
            }
            turn += 1;
            if !missing.is_empty() {
                sleep(REFRESH_SPACING).await;
            }
        }
        if !missing.is_empty() {
            let shards: Vec<u32> = missing.iter().map(|shard| shard.0).collect();
            tracing::warn!(?shards, "these shards do not answer yet; this node starts without them");
        }
    }

    /// Asks every data node for its report, for as long as the node runs.
    pub(super) async fn keep_reports(self: Arc<Self>) {
        loop {
            self.until_sharded().await;
            self.measure_load();
            let layout = self.layout();
            let nodes: Vec<NodeId> = layout.shards.iter().flat_map(|shard| shard.nodes.iter().copied()).collect();
            self.reports.write().retain(|node, _| nodes.contains(node));
            let reports = join_all(nodes.iter().map(|node| self.ask_report(*node))).await;
            for (node, report) in nodes.iter().zip(reports) {
                if let Some(report) = report {
                    self.copy_directory(*node, &report).await;
                }
            }
            sleep(REPORT_EVERY).await;
        }
    }

    /// Compares tokens and documents with one node of each other shard, a different one each time.
    pub(super) async fn keep_grants(self: Arc<Self>) -> Result<(), &'static str> {
        for turn in 0.. {
            self.until_sharded().await;
            let shards = self.other_shards();
            for (at, set) in [Set::Tokens, Set::Documents].into_iter().enumerate().filter(|_| !shards.is_empty()) {
                let own = self.with_set(set, |held| summary(&held.digests())).await.ok_or("tokens and users cannot be listed")?;
                self.summaries[at].store(own, Ordering::Relaxed);
                let differs = |node: &NodeId| self.report(*node).is_some_and(|(report, _)| report.grants[at] != own);
                let nodes = shards.iter().filter_map(|shard| self.any_node_of(*shard, turn)).filter(differs);
                join_all(nodes.map(|node| self.pull(node, set))).await;
            }
            sleep(COMPARE_EVERY).await;
        }
        Ok(())
    }

    /// Finds the nodes whose files list other shards or nodes than this one's, for as long as the node runs.
    pub(super) async fn keep_comparing_lists(self: Arc<Self>) {
        loop {
            self.until_sharded().await;
            let layout = self.layout();
            let own = layout.digests();
            let answers = join_all(layout.nodes.iter().map(|node| self.question(node.id, &Question::Lists, PATIENCE))).await;
            // An edge need not know the other edges.
            let differs = |node: &Node, answer: &Option<Answer>| matches!(answer, Some(Answer::Lists(theirs)) if theirs[0] != own[0] || (node.shard.is_some() && theirs[1] != own[1]));
            let differing = layout.nodes.iter().zip(&answers).filter(|(node, answer)| differs(node, answer));
            *self.differing.write() = differing.map(|(node, _)| node.id).collect();
            sleep(COMPARE_EVERY).await;
        }
    }

    /// Gives objects to the connected nodes outside this shard that keep their set.
    pub(super) async fn push(&self, set: Set, objects: Vec<Object>) {
        let (layout, question) = (self.layout(), Question::Keep(set, objects));
        let others = layout.nodes.iter().filter(|node| node.shard != self.own() && (node.shard.is_some() || set == Set::Directory));
        join_all(others.map(|node| self.question(node.id, &question, PATIENCE))).await;
    }

    /// Runs something that may block on this node's copy of a set; none if it has no such set.
    pub(super) async fn with_set<T: Send + 'static>(&self, set: Set, run: impl FnOnce(Held) -> T + Send + 'static) -> Option<T> {
        let held = match set {
            Set::Directory => Held::Directory(Arc::clone(&self.directory)),
            Set::Tokens => Held::Tokens(Arc::clone(&self.data.get()?.grants)),
            Set::Documents => Held::Documents(Arc::clone(&self.data.get()?.grants)),
        };
        tokio::task::spawn_blocking(move || run(held)).await.ok()
    }

    pub(super) async fn keep(&self, set: Set, objects: Vec<Object>) -> Option<()> {
        let kept = self.with_set(set, |held| held.keep(objects)).await?;
        kept.inspect_err(|error| tracing::error!(?set, %error, "data from another shard cannot be stored on this node")).ok()
    }

    async fn until_sharded(&self) {
        let mut changes = self.changes();
        while !self.is_sharded() && changes.changed().await.is_ok() {}
    }

    fn other_shards(&self) -> Vec<ShardId> {
        self.layout().shards.iter().map(|shard| shard.id).filter(|shard| Some(*shard) != self.own()).collect()
    }

    fn any_node_of(&self, shard: ShardId, turn: u64) -> Option<NodeId> {
        self.nodes_for(shard, TenantId(0), turn ^ self.me().0).first().copied()
    }

    pub(super) async fn ask_report(&self, node: NodeId) -> Option<Report> {
        let Answer::Report(report) = self.question(node, &Question::Report, PATIENCE).await? else { return None };
        self.reports.write().insert(node, (report.clone(), Instant::now()));
        Some(report)
    }

    /// Takes a node's report, and the rows that it has newer.
    async fn follow(&self, node: NodeId) -> Option<()> {
        let report = self.ask_report(node).await?;
        self.copy_directory(node, &report).await
    }

    async fn copy_directory(&self, node: NodeId, report: &Report) -> Option<()> {
        if node != self.me() && report.directory != self.table().summary {
            self.pull(node, Set::Directory).await?;
        }
        self.is_loaded.store(true, Ordering::Release);
        Some(())
    }

    /// Copies what a node has newer; none if it did not answer to the end.
    async fn pull(&self, node: NodeId, set: Set) -> Option<()> {
        let Answer::Digests(theirs) = self.question(node, &Question::Digests(set), PATIENCE).await? else { return None };
        let ours = self.with_set(set, |held| held.digests()).await?;
        let mut wanted: Vec<usize> = (0..ours.len()).filter(|bucket| ours.get(*bucket) != theirs.get(*bucket)).collect();
        while !wanted.is_empty() {
            let question = Question::Buckets(set, wanted);
            let Answer::Buckets(objects, rest) = self.question(node, &question, COPY_PATIENCE).await? else { return None };
            self.keep(set, objects).await?;
            wanted = rest;
        }
        Some(())
    }
}
