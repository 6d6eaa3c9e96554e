//! Founds the record store's group once, and keeps its members those of the first cell.
//!
//! ```text
//! each creates its database ─► one takes everybody's documents, imports them and founds ─► the others copy it
//! ```
//!
//! The founder is the voter that has the records already, as after a restore, or else the one with the lowest id. It needs an answer
//! from every voter, so there is never a second group. Any step can be killed: the next start finds out where it stood.

use super::log::{PART_BYTES, RecordLog};
use super::messages::{ANSWER_WAIT, Answer, Answers, Question, RaftWire, Stage, ask};
use super::snapshots::{Checkpoints, remove_copies};
use super::{blocking, imported};
use crate::Cluster;
use futures_util::future::join_all;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_journal::RealDisk;
use tidegate_model::wire::{ServiceId, WireError};
use tidegate_model::{CellId, NodeId};
use tidegate_replica::{Config, Group, Node, Otherwise, Retain, Role, Timing};
use tidegate_store::documents::{Convert, Documents, WithRecords as _};
use tidegate_store::records::RECORD_LOG;
use tokio::time::{Instant, sleep};

/// Between two looks, while something is about to happen and otherwise.
const SOON: Duration = Duration::from_millis(25);
const LATER: Duration = Duration::from_millis(500);
/// How often an operator is told what the node waits for.
const TELL_EVERY: Duration = Duration::from_secs(10);
const SWEEP_EVERY: Duration = Duration::from_secs(600);

/// Keeps the tenants' documents in the record store. The node is not ready until it has that. Call it once, for the first cell.
/// `entropy` is random, and another at each start.
pub fn keep_records(cluster: &Cluster, documents: Arc<Documents>, convert: Convert, entropy: u64) {
    let log = Arc::new(RecordLog::new(documents));
    if cluster.inner.depot.records.set(Arc::clone(&log)).is_ok() {
        cluster.inner.transport.serve(ServiceId::Records, Arc::new(Answers(cluster.clone(), Arc::clone(&log))));
        cluster.inner.site.consensus.spawn(Founding { cluster: cluster.clone(), log, convert, entropy }.run());
    }
}

/// The other voters' stages. A node that is starting refuses the question.
async fn stages(cluster: &Cluster, nodes: &BTreeSet<NodeId>) -> Vec<(NodeId, Result<Stage, WireError>)> {
    let stage = |node: NodeId| async move {
        let answer = ask(cluster, node, &Question::Stage, ANSWER_WAIT).await;
        (node, answer.and_then(|answer| if let Answer::Stage(stage) = answer { Ok(stage) } else { Err(WireError::Lost) }))
    };
    join_all(nodes.iter().copied().filter(|node| *node != cluster.me()).map(stage)).await
}

struct Founding {
    cluster: Cluster,
    log: Arc<RecordLog>,
    convert: Convert,
    entropy: u64,
}

impl Founding {
    async fn run(self) {
        let mut told = Instant::now();
        let mut is_tidy = false;
        let group = loop {
            let joined = async {
                if !is_tidy {
                    let documents = Arc::clone(&self.log.documents);
                    blocking(move || tidy(&documents)).await??;
                    is_tidy = true;
                }
                self.join().await
            };
            let why = match joined.await {
                Ok(Some(group)) => break group,
                Ok(None) => "it waits for every voter of the cluster".to_owned(),
                Err(error) => error.to_string(),
            };
            if self.cluster.has_ended() {
                return;
            }
            if told.elapsed() > TELL_EVERY {
                told = Instant::now();
                tracing::warn!("this node does not serve until the record store has started: {why}");
            }
            sleep(SOON).await;
        };
        tokio::spawn(Arc::clone(&self.log).keep_applying(group.clone()));
        let mut swept = Instant::now();
        while !self.cluster.has_ended() {
            let is_settled = self.follow_members(&group).await;
            if swept.elapsed() > SWEEP_EVERY {
                swept = Instant::now();
                let documents = Arc::clone(&self.log.documents);
                let _or_next_time = blocking(move || remove_copies(documents.ordered().directory(), false)).await;
            }
            if is_settled { self.cluster.inner.site.beat(LATER).await } else { sleep(SOON).await }
        }
    }

    /// One look at the other nodes. Gives the group once this node has started its replica.
    async fn join(&self) -> io::Result<Option<Group>> {
        let cluster = &self.cluster;
        let documents = Arc::clone(&self.log.documents);
        if documents.ordered().directory().join(RECORD_LOG).exists() && self.start_replica(Otherwise::Refuse).await? {
            return Ok(self.log.group().cloned());
        }
        let status = cluster.status();
        let own = self.log.stage();
        let asked = stages(cluster, &status.voters.iter().copied().collect()).await;
        let stages: Vec<(NodeId, Stage)> = asked.iter().filter_map(|(node, stage)| Some((*node, *stage.as_ref().ok()?))).collect();
        let have_all_answered = stages.len() == asked.len() && !status.voters.is_empty() && !status.is_joint;
        if stages.iter().any(|(_, stage)| *stage == Stage::Member) {
            self.start_replica(Otherwise::Wait).await?;
            return Ok(self.log.group().cloned());
        }
        let all = || stages.iter().copied().chain([(cluster.me(), own)]).filter(|(node, _)| status.voters.contains(node));
        let founder = all().max_by_key(|(node, stage)| (*stage, Reverse(*node))).map(|(node, _)| node);
        if !have_all_answered || founder != Some(cluster.me()) || all().any(|(_, stage)| stage == Stage::Merging) {
            return Ok(None);
        }
        self.log.is_importing.store(true, Ordering::Release);
        if documents.ordered().records().is_none() {
            for (node, _) in &stages {
                cluster
                    .copy_documents_from(*node)
                    .await
                    .ok_or_else(|| io::Error::other(format!("node {node} gave no documents")))?;
            }
        }
        let convert = self.convert;
        blocking(move || documents.ordered().import(convert).and_then(|()| imported(&documents)?.begin_lineage())).await??;
        self.start_replica(Otherwise::Found).await?;
        Ok(self.log.group().cloned())
    }

    /// False, and without a log, if [`Otherwise::Refuse`] finds that this node was never in the group.
    async fn start_replica(&self, otherwise: Otherwise) -> io::Result<bool> {
        let dir = self.log.documents.ordered().directory().join(RECORD_LOG);
        let wire = Arc::new(RaftWire(Arc::clone(&self.cluster.inner.site.direct)));
        let config = config(self.cluster.me(), self.entropy);
        let place = dir.clone();
        let open = move || {
            tidegate_store::files::open(&place)?;
            Node::open(RealDisk::open(&place).map_err(io::Error::other)?, wire, config).map_err(io::Error::other)
        };
        let (node, _) = blocking(open).await??;
        self.cluster.inner.site.distance.apply(&node);
        let checkpoints = Checkpoints { log: Arc::downgrade(&self.log), cluster: Arc::downgrade(&self.cluster.inner) };
        let is_member = self
            .log
            .documents
            .ordered()
            .records()
            .map(|records| records.position())
            .transpose()?
            .is_some_and(|at| at.checkpoint > 0);
        // Without a checkpoint nobody else can be in the group, or this node is in nobody's: it begins again.
        let started = if otherwise == Otherwise::Refuse && !is_member {
            None
        } else {
            Some(node.start(CellId(1), otherwise, Arc::new(checkpoints)).await)
        };
        match started {
            Some(Ok(group)) => {
                self.cluster.inner.transport.serve(ServiceId::RecordLog, Arc::new(node.clone()));
                self.cluster.inner.site.record_log.get_or_init(|| node.clone());
                Ok(self.log.replica.set((node, group)).is_ok())
            }
            None | Some(Err(tidegate_replica::StartError::Missing { .. })) => {
                node.close().await.map_err(io::Error::other)?;
                blocking(move || std::fs::remove_dir_all(dir)).await?.map(|()| false)
            }
            Some(Err(error)) => node.close().await.map_err(io::Error::other).and(Err(io::Error::other(error))),
        }
    }

    /// Takes one step towards the first cell's members, if this node leads. False while one is due.
    async fn follow_members(&self, group: &Group) -> bool {
        let own = group.status();
        let cell = self.cluster.status();
        let voters: BTreeSet<NodeId> = own.voters.iter().copied().collect();
        let silent = self.cluster.silent();
        // A node gets its vote here first, so the records survive whatever the cell survives.
        let voting = self.cluster.voting();
        let joining =
            cell.learners.iter().filter(|node| voting.contains(node) && (voters.contains(node) || !silent.contains(node)));
        let wanted: BTreeSet<NodeId> = cell.voters.iter().chain(joining).copied().collect();
        if own.role != Role::Leader || cell.is_joint || wanted.is_empty() {
            return own.leader.is_some() && own.leader != Some(self.cluster.me()) || voters.len() > 1;
        }
        if group.kept_behind().0 == 0 {
            group.compact();
            return false;
        }
        let is_there = |node: &&NodeId| !silent.contains(node);
        let is_new = |node: &&NodeId| !voters.contains(node) && !own.learners.contains(node);
        let is_surplus = |node: &&NodeId| !wanted.contains(node) && !cell.learners.contains(node);
        // Whoever takes a place has it before anybody loses one.
        let next: BTreeSet<NodeId> = if wanted.is_subset(&voters) {
            wanted.clone()
        } else {
            wanted.iter().filter(is_there).chain(&voters).copied().collect()
        };
        let changed = if own.is_joint {
            group.change_members(voters).await
        } else if next != voters {
            group.change_members(next).await
        } else if let Some(new) = cell.learners.iter().filter(is_there).find(is_new) {
            group.add_learner(*new).await
        } else if let Some(gone) = own.learners.iter().find(is_surplus) {
            group.remove_learner(*gone).await
        } else {
            self.log.mark_end(group);
            return true;
        };
        if let Err(error) = changed {
            tracing::debug!("the record store's members do not match the cluster's yet: {error}");
        }
        false
    }
}

/// Creates the database, and removes what a killed node may have left. Blocking.
fn tidy(documents: &Documents) -> io::Result<()> {
    documents.ordered().database()?;
    documents.ordered().remove_objects()?;
    remove_copies(documents.ordered().directory(), true)
}

fn config(me: NodeId, entropy: u64) -> Config {
    let mut config = Config::new(me, entropy);
    config.journal.segment_bytes = 1 << 20;
    config.journal.max_payload_bytes = 2 * PART_BYTES as u32;
    config.journal.spares = 1;
    // More than the log carries forward at once, so that it does not carry the same entries again and again.
    config.retain = Retain::Bytes(8 << 20);
    let ms = Duration::from_millis;
    config.timing =
        Timing { heartbeat: ms(100), election_min: ms(300), election_max: ms(600), append: ms(1_000), ..Timing::default() };
    config
}
