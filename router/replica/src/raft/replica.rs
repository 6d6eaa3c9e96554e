//! A replica's life: from what its log says at the start to its end, with as many lives in between as it takes.
//!
//! A replica whose log is whole runs the engine. One that forgot something does not: it answers whoever asks for its former life with
//! the number of its next one, and begins that life, with an empty log, when a leader has made it a member and sends it the first
//! entries. Until then what is left of its log stays readable, so that damage to every replica at once destroys nothing more.
//! Whatever changes is put up for the owner to see ([`Replica::watch`]).

use super::answer::Incoming;
use super::machine::Machine;
use super::peer::Peers;
use super::progress::{Progress, Sample};
use super::promises::{Promises, reliable_part};
use super::storage::Storage;
use super::types::{self, Types};
use crate::Runtime;
use crate::codec::message::Answer;
use crate::config::{Config, Timing};
use crate::feed::Index;
use crate::group::{BarrierError, Board, ChangeError, Core, Engine, Group};
use crate::log::entry::{Member, Members, Vote, place};
use crate::log::queue::{Done, Failure};
use crate::log::{Shard, Store};
use crate::node::{Otherwise, StartError};
use crate::propose::Desk;
use crate::signal::{Signal, lock};
use crate::snapshot::Snapshots;
use crate::status::{Counts, Role, Status};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::async_runtime::{Mutex as _, Oneshot, OneshotSender, Select3};
use openraft::{Raft, ServerState, SnapshotPolicy};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::Wire;
use tidegate_model::{CellId, NodeId, Term};

/// Who does what waits for a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hands {
    /// The runtime's threads for such work.
    Threads,
    /// Whoever asks: in a simulation, where nothing waits.
    Inline,
}

impl Hands {
    /// Has it done.
    pub async fn run<R: Runtime, T: Send + 'static>(self, work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
        match self {
            Self::Threads => R::spawn_blocking(work).await,
            Self::Inline => Ok(work()),
        }
    }
}

/// Runs something of which nobody waits for the end.
pub fn detach<R: Runtime>(future: impl Future<Output = ()> + Send + 'static) {
    drop(R::spawn(future));
}

/// Waits until something that was handed to the writer is durable.
pub async fn durable<R: Runtime>(write: impl FnOnce(Done)) -> io::Result<()> {
    let (sender, receiver) = <R::Oneshot as Oneshot>::channel::<Result<(), Failure>>();
    write(Box::new(move |result| {
        // Nobody waits any more when the caller was dropped.
        let _told = sender.send(result);
    }));
    match receiver.await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(failure)) => Err(io::Error::other(failure.0.to_string())),
        Err(_) => Err(io::Error::other("the log's writer is gone")),
    }
}

/// What the replicas of a node share.
pub struct Desktop {
    /// How they are driven.
    pub config: Config,
    /// The configured times, made to fit the round trip between the voters.
    pub timing: Mutex<Timing>,
    /// The way to other nodes.
    pub wire: Arc<dyn Wire>,
    /// The logs.
    pub store: Arc<Store>,
    /// Who waits for the disk.
    pub hands: Hands,
    /// Heartbeats on their way.
    pub beats: super::beats::Beats,
    /// Lives given out since the start.
    pub lives: AtomicU64,
}

impl Desktop {
    /// The times that are in force.
    pub fn timing(&self) -> Timing {
        *lock(&self.timing)
    }

    /// A number that no replica of this node had before.
    pub fn new_life(&self) -> u64 {
        let mut random = tidegate_journal::rng::SplitMix64::new(self.config.entropy);
        let skipped = self.lives.fetch_add(1, Ordering::Relaxed);
        for _ in 0..skipped {
            random.next_u64();
        }
        // 0 is for whichever life it is.
        random.next_u64().max(1)
    }

    fn raft_config(&self, eligible: bool) -> openraft::Config {
        let timing = self.timing();
        let ms = |span: Duration| u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        openraft::Config {
            cluster_name: "tidegate".into(),
            // `beats.rs` sets their pace. To the engine this is the deadline for an answer, and it allows none much longer.
            heartbeat_interval: ms(timing.election_min * 4 / 5),
            election_timeout_min: ms(timing.election_min),
            election_timeout_max: ms(timing.election_max),
            install_snapshot_timeout: ms(timing.snapshot_piece),
            max_payload_entries: 4_096,
            // The owner makes snapshots and says what may go.
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            // So many entries behind, a learner counts as caught up.
            replication_lag_threshold: 256,
            enable_pre_vote: Some(true),
            enable_elect: eligible,
            // All cells of a node beat together (`beats.rs`).
            enable_heartbeat: false,
            // What a leader proposed before its restart is in doubt, and only another term settles that.
            enable_leader_restore: Some(false),
            broadcast_submitted_on_append: Some(true),
            backoff: Some("20ms 50ms 100ms ..400ms".into()),
            ..openraft::Config::default()
        }
    }
}

/// The engine of one life.
pub type Running<R> = Raft<Types<R>, Machine<R>>;

/// See the module head.
pub struct Replica<R: Runtime> {
    pub desktop: Arc<Desktop>,
    pub core: Arc<Core>,
    pub peers: Arc<Peers>,
    pub promises: Arc<Promises<R>>,
    /// Shared with each engine's state machine.
    machines: Arc<()>,
    running: Mutex<Option<Running<R>>>,
    /// The life that it begins next, while it has none.
    next_life: AtomicU64,
    /// Held while a life begins or ends.
    turning: R::Mutex<()>,
    /// A snapshot on its way in.
    pub incoming: R::Mutex<Option<Incoming>>,
    /// Raised when the status may have changed for a reason that the engine does not know.
    pub nudge: Arc<Signal>,
    pub closed: AtomicBool,
    /// What it forgot, until it has its vote again.
    repair: Mutex<Option<String>>,
    repairs: AtomicU64,
    pub installed: AtomicU64,
    /// Whether a change of the members for a node's new life is under way.
    pub adopting: AtomicBool,
    /// The life whose engine ended without a word, or 0.
    panicked: AtomicU64,
    /// Whether it leads, may not, and is handing over.
    pub leaving: AtomicBool,
    /// Whether the owner has a new snapshot.
    compacting: AtomicBool,
    progress: Mutex<Progress>,
}

/// Starts a replica of a cell on a node that was opened at some moment.
pub async fn start<R: Runtime>(
    desktop: Arc<Desktop>,
    opened: R::Instant,
    cell: CellId,
    otherwise: Otherwise,
    snapshots: Arc<dyn Snapshots>,
) -> Result<Arc<Replica<R>>, StartError> {
    let (shard, is_new) = match (desktop.store.shard(cell), otherwise) {
        (Some(shard), _) => (shard, false),
        (None, Otherwise::Refuse) => return Err(StartError::Missing { cell }),
        // What cannot be read may have been this cell's: founding it anew would hide that.
        (None, Otherwise::Found) if desktop.store.misses_something => {
            let what = "nothing of it can be read".into();
            return Err(StartError::Damaged { cell, what });
        }
        (None, Otherwise::Found | Otherwise::Wait) => (desktop.store.create(cell), true),
    };
    let failed = |error: io::Error| StartError::Failed { cell, what: error.to_string() };
    if is_new {
        let origin = if otherwise == Otherwise::Found { desktop.new_life() } else { 0 };
        durable::<R>(|done| shard.begin(desktop.new_life(), origin, done)).await.map_err(failed)?;
    }
    let replica = Arc::new(Replica::<R>::new(desktop, &shard, snapshots));
    let missing = replica.missing().await.map_err(failed)?;
    if let Some(what) = shard.hurt().or(missing) {
        if replica.is_alone() {
            return Err(StartError::Damaged { cell, what });
        }
        shard.set_hurt(what.clone());
        replica.lay_down(what);
    } else {
        // A voter promises each leader that it hears a lease without another one. When that was, a restart forgets: all of it passes first.
        if replica.has_promised() {
            R::sleep_until(opened + replica.desktop.timing().election_max).await;
        }
        replica.run().await.map_err(|what| StartError::Failed { cell, what })?;
        if otherwise == Otherwise::Found && shard.last().is_none() && shard.state().origin != 0 {
            replica.found().await.map_err(|what| StartError::Failed { cell, what })?;
        }
    }
    replica.refresh();
    detach::<R>(Arc::clone(&replica).watch());
    detach::<R>(super::pump::pump(Arc::clone(&replica)));
    Ok(replica)
}

impl<R: Runtime> Replica<R> {
    fn new(desktop: Arc<Desktop>, shard: &Arc<Shard>, snapshots: Arc<dyn Snapshots>) -> Self {
        let part_bytes = desktop.config.journal.max_payload_bytes as usize;
        let desk = Desk::new(desktop.config.limits, part_bytes);
        // What was proposed before this start belongs to terms that are over.
        desk.close(shard.state().vote.map_or(0, |vote| vote.reign.term));
        let core = Arc::new(Core { shard: Arc::clone(shard), desk, board: Board::new(unknown()), snapshots });
        let nudge = Arc::new(Signal::default());
        Self {
            desktop,
            core,
            peers: Arc::new(Peers::new(Arc::clone(&nudge))),
            promises: Arc::new(Promises::new()),
            machines: Arc::default(),
            running: Mutex::new(None),
            next_life: AtomicU64::new(0),
            turning: R::Mutex::new(()),
            incoming: R::Mutex::new(None),
            nudge,
            closed: AtomicBool::new(false),
            repair: Mutex::new(None),
            repairs: AtomicU64::new(0),
            installed: AtomicU64::new(0),
            adopting: AtomicBool::new(false),
            panicked: AtomicU64::new(0),
            leaving: AtomicBool::new(false),
            compacting: AtomicBool::new(false),
            progress: Mutex::default(),
        }
    }

    /// Who this replica is now.
    pub fn me(&self) -> Member {
        Member { node: self.desktop.config.node, life: self.core.shard.state().life }
    }

    /// The engine, unless the replica has no life now.
    pub fn engine(&self) -> Option<Running<R>> {
        lock(&self.running).clone()
    }

    /// The life that it answers for: its own, or the next one.
    pub fn life(&self) -> u64 {
        match self.next_life.load(Ordering::SeqCst) {
            0 => self.core.shard.state().life,
            next => next,
        }
    }

    /// The same for whoever asks.
    pub fn who(&self, origin: u64) -> Answer {
        Answer::Life { life: self.life(), origin, eligible: self.core.desk.is_eligible() }
    }

    /// Called at each heartbeat: silences a leader that cannot commit.
    pub fn judge_progress(&self) {
        let timing = &self.desktop.timing();
        let sample = self.engine().and_then(|raft| {
            let metrics = raft.metrics();
            let metrics = metrics.borrow_watched();
            let has_others = metrics.membership_config.voter_ids().any(|voter| voter != metrics.id);
            let has_majority = metrics.last_quorum_acked.is_some_and(|at| openraft::Instant::elapsed(&*at) <= timing.election_max);
            (metrics.state == ServerState::Leader && has_others).then_some(has_majority)
        });
        let mut progress = lock(&self.progress);
        let is_silent = if let Some(has_majority) = sample {
            let appended = place(self.core.shard.last().as_ref());
            progress.beat(Sample { has_majority, appended, committed: committed(&self.core) }, timing)
        } else {
            *progress = Progress::default();
            false
        };
        if !self.peers.is_silent.swap(is_silent, Ordering::Relaxed) && is_silent {
            tracing::warn!(cell = %self.core.shard.cell, "this leader cannot commit in time, and lets the others elect another");
        }
    }

    /// Whether it has followed another leader.
    fn has_promised(&self) -> bool {
        self.core.shard.state().vote.is_some_and(|vote: Vote| vote.granted && vote.reign.leader != self.me())
    }

    /// Whether nobody else has what it has.
    fn is_alone(&self) -> bool {
        let members = self.core.shard.members_at(u64::MAX).members;
        members.voters.iter().all(|voters| voters.len() == 1) && members.all.len() == 1
    }

    /// What the owner's snapshots say of a log that looks whole: its beginning is missing when none of them reaches it, its end when
    /// there is one of what came later. Only a replica that has a vote must have had it: another one may be a new life that still catches
    /// up with its owner.
    async fn missing(&self) -> io::Result<Option<String>> {
        let snapshots = Arc::clone(&self.core.snapshots);
        let newest = self.desktop.hands.run::<R, _>(move || snapshots.newest()).await??;
        let reach = newest.map_or(0, |snapshot| snapshot.index.0);
        let shard = &self.core.shard;
        let (start, last) = (shard.start(), place(shard.last().as_ref()));
        if reach < start {
            return Ok(Some(format!("entries up to {start} are not retained, and the newest snapshot is at {reach}")));
        }
        let is_offered = shard.offered().is_some_and(|(_, offered)| offered.index == reach);
        let votes = shard.members_at(last).members.voters.iter().any(|voters| voters.contains(&self.me()));
        let lost = last < reach && votes && !is_offered;
        Ok(lost.then(|| format!("the newest snapshot is at entry {reach}, but the log ends at {last}")))
    }

    /// Runs the engine on the log as it is.
    async fn run(self: &Arc<Self>) -> Result<(), String> {
        let me = self.me();
        let config = self.desktop.raft_config(self.core.desk.is_eligible()).validate().map_err(|error| error.to_string())?;
        let hands = self.desktop.hands;
        let storage = Storage::<R>::new(Arc::clone(&self.core.shard), hands, self.desktop.config.limits.message_bytes);
        let machine = Machine::<R>::new(Arc::clone(&self.core), hands, me, Arc::clone(&self.machines));
        let network = super::peer::Network::new(self, me);
        let raft = Raft::new(me, Arc::new(config), network, storage, machine).await.map_err(|error| error.to_string())?;
        *lock(&self.running) = Some(raft.clone());
        // It may have been said otherwise meanwhile.
        raft.runtime_config().elect(self.core.desk.is_eligible());
        self.core.shard.end(None);
        self.nudge.raise();
        Ok(())
    }

    /// The first replica of a new group.
    async fn found(&self) -> Result<(), String> {
        let Some(raft) = self.engine() else { return Err("it has ended".into()) };
        raft.initialize(BTreeMap::from([(self.me(), ())])).await.map_err(|error| error.to_string())
    }

    /// It forgot something: this life is over, and the next begins when a leader sends for it.
    fn lay_down(&self, what: String) {
        self.next_life.store(self.desktop.new_life(), Ordering::SeqCst);
        self.core.desk.close(self.core.shard.state().vote.map_or(0, |vote| vote.reign.term));
        lock(&self.repair).get_or_insert(what);
        self.nudge.raise();
    }

    /// Ends the engine of a life that is over.
    async fn stop_engine(&self) {
        let raft = lock(&self.running).take();
        if let Some(raft) = raft {
            // An error says that it had panicked; it is gone either way.
            let _ended = raft.shutdown().await;
        }
    }

    /// Runs the engine again with the times that are now in force, because it reads them only at its start.
    async fn restart_engine(self: &Arc<Self>, old_lease: Duration) -> Result<(), String> {
        let _turning = self.turning.lock().await;
        let _no_snapshot = self.incoming.lock().await;
        if self.engine().is_none() {
            return Ok(());
        }
        self.stop_engine().await;
        let shard = &self.core.shard;
        self.core.desk.close(shard.state().vote.map_or(0, |vote| vote.reign.term));
        let old = self.core.board.status();
        let role = if old.role == Role::Leader { Role::Follower } else { old.role };
        self.core.board.put(Status { role, leader: None, majority: false, ..old });
        if self.has_promised() {
            R::sleep(old_lease).await;
        }
        while Arc::strong_count(&self.machines) > 1 {
            R::sleep(self.desktop.config.timing.heartbeat).await;
        }
        if self.closed.load(Ordering::SeqCst) {
            return Ok(());
        }
        // A new engine takes all of the log for durable.
        self.join(shard.state().origin).await.map_err(|error| error.to_string())?;
        self.run().await?;
        if self.closed.load(Ordering::SeqCst) {
            self.stop_engine().await;
            shard.end(Some("it was closed".into()));
        }
        Ok(())
    }

    /// What it holds is not to be trusted: whoever asks for it from now on is told its next life.
    pub async fn forget(self: &Arc<Self>, what: String) {
        let replica = Arc::clone(self);
        // On its own feet, as every turn from one life to the next.
        let _turned = R::spawn(async move { replica.do_forget(what).await }).await;
    }

    async fn do_forget(&self, what: String) {
        let turning = self.turning.lock().await;
        if self.is_alone() {
            tracing::error!(cell = %self.core.shard.cell, what, "this is the only replica: restore it from a backup");
        } else if self.next_life.load(Ordering::SeqCst) == 0 && !self.closed.load(Ordering::SeqCst) {
            tracing::warn!(cell = %self.core.shard.cell, what, "this replica is being reset: it will be repaired from its peers");
            self.core.shard.set_hurt(what.clone());
            self.lay_down(what);
            self.stop_engine().await;
        }
        drop(turning);
    }

    /// A leader of `origin` sends something for the next life: it begins now.
    pub async fn begin_next(self: &Arc<Self>, life: u64, origin: u64) -> io::Result<()> {
        // On its own feet: whoever asked may give up half-way.
        let replica = Arc::clone(self);
        let began = R::spawn(async move { replica.do_begin_next(life, origin).await }).await;
        began.unwrap_or_else(|error| Err(io::Error::other(error.to_string())))
    }

    async fn do_begin_next(self: Arc<Self>, life: u64, origin: u64) -> io::Result<()> {
        let turning = self.turning.lock().await;
        if self.next_life.load(Ordering::SeqCst) == life {
            durable::<R>(|done| self.core.shard.begin(life, origin, done)).await?;
            self.run().await.map_err(io::Error::other)?;
            self.next_life.store(0, Ordering::SeqCst);
            self.repairs.fetch_add(1, Ordering::Relaxed);
            self.nudge.raise();
        }
        drop(turning);
        Ok(())
    }

    /// A replica that belonged to nobody belongs to this group from now on.
    pub async fn join(&self, origin: u64) -> io::Result<()> {
        let life = self.core.shard.state().life;
        durable::<R>(|done| self.core.shard.begin(life, origin, done)).await
    }

    /// Puts up whatever changes, until the replica is closed.
    async fn watch(self: Arc<Self>) {
        while !self.closed.load(Ordering::SeqCst) {
            let seen = self.nudge.seen();
            self.refresh();
            let ended = self.core.board.status().failure.is_some();
            let Some(raft) = self.engine().filter(|_| !ended) else {
                self.nudge.since(seen).await;
                continue;
            };
            let lease = Duration::from_millis(raft.config().election_timeout_max);
            if lease.as_millis() != self.desktop.timing().election_max.as_millis() {
                drop(raft);
                if let Err(what) = self.restart_engine(lease).await {
                    self.core.shard.end(Some(what.clone()));
                    return self.core.board.put(Status { role: Role::Failed, failure: Some(what), ..self.at_rest() });
                }
                continue;
            }
            let mut metrics = raft.server_metrics();
            // What is put up now is read after this mark: only later news wakes.
            drop(metrics.borrow_and_update());
            self.refresh();
            self.look_after(&raft).await;
            if self.compacting.swap(false, Ordering::SeqCst) {
                detach::<R>(super::keeper::compact(Arc::clone(&self)));
            }
            let life = self.life();
            if let Select3::Second(Err(_)) = R::select3(self.nudge.since(seen), metrics.changed(), R::sleep(lease)).await {
                // Nobody tells it more: the engine was stopped, or it panicked on a promise that was broken.
                let is_meant = self.closed.load(Ordering::SeqCst) || self.life() != life || self.engine().is_none();
                self.panicked.store(if is_meant { 0 } else { life }, Ordering::SeqCst);
            }
        }
        self.refresh();
    }

    /// An engine that ended by itself: a disk that fails is final, damage is repaired by the others.
    async fn look_after(self: &Arc<Self>, raft: &Running<R>) {
        let failed = raft.metrics().borrow_watched().running_state.is_err();
        if !failed || self.closed.load(Ordering::SeqCst) {
            super::steward::look(self, raft).await;
            return;
        }
        if let Some(what) = self.core.shard.hurt()
            && self.desktop.store.queue.failure().is_none()
        {
            self.do_forget(what).await;
        }
    }

    /// Puts up where the replica stands.
    fn refresh(&self) {
        let status = match self.engine() {
            None => self.at_rest(),
            Some(raft) => self.in_life(&raft),
        };
        self.core.board.put(status);
    }

    fn at_rest(&self) -> Status {
        let closed = self.closed.load(Ordering::SeqCst);
        let old = self.core.board.status();
        let failure = if closed { old.failure.clone().or_else(|| Some("it was closed".into())) } else { None };
        let role = if closed { Role::Failed } else { Role::Waiting };
        Status { role, leader: None, majority: false, repair: lock(&self.repair).clone(), failure, ..old }
    }

    fn in_life(&self, raft: &Running<R>) -> Status {
        let metrics = raft.metrics().borrow_watched().clone();
        let me = self.me();
        let leads = metrics.state == ServerState::Leader;
        // A term that this replica led, or never will, is over for its owner; one that it may still win is not.
        let may_lead = leads || metrics.state == ServerState::Candidate;
        let term = metrics.current_term;
        self.core.desk.close(if may_lead { term.saturating_sub(1) } else { term });
        let members = types::members(metrics.membership_config.membership());
        let voters: BTreeSet<Member> = members.voters.iter().flatten().copied().collect();
        let disk = self.desktop.store.queue.failure().map(|failure| failure.0.to_string());
        let failure = match &metrics.running_state {
            // Damage ends a life and not the replica, unless nobody can repair it.
            Err(_) if disk.is_none() && self.core.shard.hurt().is_some() && !self.is_alone() => None,
            Err(error) => Some(disk.unwrap_or_else(|| error.to_string())),
            Ok(()) if self.panicked.load(Ordering::SeqCst) == me.life => {
                Some("the Raft engine stopped on a violated invariant; see the node's log".into())
            }
            Ok(()) => None,
        };
        let role = match metrics.state {
            _ if failure.is_some() => Role::Failed,
            ServerState::Leader if self.core.desk.term() == Some(term) => Role::Leader,
            _ if voters.contains(&me) => Role::Follower,
            _ if members.all.contains(&me) => Role::Learner,
            _ => Role::Waiting,
        };
        if let Some(what) = &failure {
            self.core.desk.close(term);
            self.core.shard.end(Some(what.clone()));
        }
        if voters.contains(&me) {
            lock(&self.repair).take();
        }
        let lease = self.desktop.timing().election_max;
        let acknowledged = metrics.last_quorum_acked.is_some_and(|at| openraft::Instant::elapsed(&*at) <= lease);
        let (voter_nodes, learner_nodes) = nodes(&members, &voters);
        Status {
            role,
            term: Term(term),
            leader: metrics.current_leader.map(|leader| leader.node),
            majority: leads && (acknowledged || voters.len() == 1),
            committed: Index(0),
            disks: members.voters.iter().map(|set| set.len() / 2 + 1).max().unwrap_or(0) as u32,
            voters: voter_nodes,
            is_joint: members.voters.len() > 1,
            learners: learner_nodes,
            repair: lock(&self.repair).clone(),
            failure,
            change: 0,
        }
    }

    /// The group as its owner holds it.
    pub fn group(self: &Arc<Self>) -> Group {
        Group { core: Arc::clone(&self.core), engine: Arc::new(Arc::clone(self)) }
    }
}

fn nodes(members: &Members, voters: &BTreeSet<Member>) -> (Vec<NodeId>, Vec<NodeId>) {
    let voting: BTreeSet<NodeId> = voters.iter().map(|member| member.node).collect();
    let all: BTreeSet<NodeId> = members.all.iter().map(|member| member.node).collect();
    let learning = all.difference(&voting).copied().collect();
    (voting.into_iter().collect(), learning)
}

impl<R: Runtime> Engine for Arc<Replica<R>> {
    fn transfer(&self, to: NodeId) -> BoxFuture<Result<(), ChangeError>> {
        Box::pin(super::steward::transfer(Arc::clone(self), to))
    }

    fn remove_learner(&self, node: NodeId) -> BoxFuture<Result<(), ChangeError>> {
        Box::pin(super::steward::remove_learner(Arc::clone(self), node))
    }

    fn add_learner(&self, node: NodeId) -> BoxFuture<Result<(), ChangeError>> {
        Box::pin(super::steward::add_learner(Arc::clone(self), node))
    }

    fn change_members(&self, voters: BTreeSet<NodeId>) -> BoxFuture<Result<(), ChangeError>> {
        Box::pin(super::steward::change_members(Arc::clone(self), voters))
    }

    fn barrier(&self) -> BoxFuture<Result<Index, BarrierError>> {
        Box::pin(super::steward::barrier(Arc::clone(self)))
    }

    fn set_eligible(&self, eligible: bool) {
        self.core.desk.set_eligible(eligible);
        if let Some(raft) = self.engine() {
            raft.runtime_config().elect(eligible);
        }
        self.nudge.raise();
    }

    fn compact(&self) {
        // Asked for by threads that know no runtime: whoever watches does it.
        self.compacting.store(true, Ordering::SeqCst);
        self.nudge.raise();
    }

    fn renew(&self, why: String) -> BoxFuture<()> {
        let replica = Arc::clone(self);
        Box::pin(async move { replica.forget(why).await })
    }

    fn close(&self) -> BoxFuture<()> {
        let replica = Arc::clone(self);
        Box::pin(async move {
            replica.closed.store(true, Ordering::SeqCst);
            // No term opens after this one.
            replica.core.desk.close(u64::MAX);
            replica.core.desk.news.raise();
            replica.stop_engine().await;
            replica.core.shard.end(Some("it was closed".into()));
            replica.nudge.raise();
        })
    }

    fn has_lease(&self) -> bool {
        let Some(raft) = self.engine() else { return false };
        let metrics = raft.metrics();
        let metrics = metrics.borrow_watched();
        // Whoever hands over, or was taken out of the group, has others elect another one without waiting for the lease's end.
        let votes = metrics.membership_config.voter_ids().any(|voter| voter == metrics.id);
        if metrics.state != ServerState::Leader || !votes || self.core.desk.is_sealed() {
            return false;
        }
        // A voter promises at least the configured election's longest span from the moment in which it heard the leader.
        let is_within = |lease| metrics.last_quorum_acked.is_some_and(|at| openraft::Instant::elapsed(&*at) < reliable_part(lease));
        let voters = metrics.membership_config.membership().get_joint_config();
        metrics.membership_config.voter_ids().count() == 1
            || is_within(self.desktop.config.timing.election_max)
            || is_within(Duration::from_millis(raft.config().election_timeout_max))
                && self.promises.hold(metrics.id, metrics.current_term, voters)
    }

    fn counts(&self) -> Counts {
        let (proposed, limit) = self.core.desk.bytes();
        Counts {
            proposed_bytes: proposed as u64,
            proposed_limit: limit as u64,
            recent_bytes: self.core.shard.recent_bytes() as u64,
            unsynced: self.desktop.store.queue.len() as u64,
            snapshots_installed: self.installed.load(Ordering::Relaxed),
            repairs: self.repairs.load(Ordering::Relaxed),
        }
    }
}

/// Before anything is known.
pub fn unknown() -> Status {
    Status {
        role: Role::Waiting,
        term: Term(0),
        leader: None,
        majority: false,
        committed: Index(0),
        voters: Vec::new(),
        is_joint: false,
        learners: Vec::new(),
        disks: 0,
        repair: None,
        failure: None,
        change: 0,
    }
}

/// The place of the newest entry known to be committed.
pub fn committed(core: &Core) -> u64 {
    place(core.shard.state().committed.as_ref())
}
