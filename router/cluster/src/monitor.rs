//! Looks at this node and the others twenty times a second, or less often at a distance, and acts on what `health` makes of it.
//!
//! A node that is apart ends the waits of its inputs; one that sheds tells whoever holds its sockets; one that limps gives the lead away.
//! Stalls are counted by a thread that does nothing else, so that a busy runtime is no stall: at a peak the leader is the busiest node,
//! and the next one would be too. It refuses to know channels.

use super::health::{Fitness, Judge, LOOK, Other, SYNC_LOOKS, Sight, Vitals};
use super::{Cluster, FIRST};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tidegate_cell::cell::CellHandle;
use tidegate_model::{Millis, NodeId, Timestamp};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// A sleep of one look that takes so long was a stall.
const STALL: Duration = Duration::from_millis(180);
/// For so long a stall is a recent one.
const RECENT: Duration = Duration::from_secs(5);

/// A clock that is further from the majority's is wrong.
const CLOCK_ERROR_MAX: Millis = Millis(60_000);

/// What was seen last.
#[derive(Default)]
pub(super) struct Lookout {
    fitness: watch::Sender<Fitness>,
    vitals: watch::Sender<Vitals>,
    is_leaderless: AtomicBool,
}

impl Lookout {
    pub fn fitness(&self) -> Fitness {
        *self.fitness.borrow()
    }

    pub fn vitals(&self) -> Vitals {
        *self.vitals.borrow()
    }

    /// Resolves once an input would wait here in vain.
    pub async fn apart(&self) {
        // The sender is `self`: it cannot be gone.
        let _seen = self.fitness.subscribe().wait_for(|fitness| fitness.is_apart()).await.is_ok();
    }
}

impl Cluster {
    /// `shed` is told `true` when people should go to other nodes, and `false` when they are welcome again, for all its cells. The first one given stays.
    pub fn shed_with(&self, shed: impl Fn(bool) + Send + Sync + 'static) {
        let _first = self.inner.site.doors.set(Box::new(shed)).is_ok();
    }

    /// Why people are better off at another node, if they are.
    #[must_use]
    pub fn why_unfit(&self) -> Option<&'static str> {
        self.inner.lookout.fitness().trouble()
    }

    /// The node that leads, if it has done so within the last second as far as this node can tell.
    #[must_use]
    pub fn working_leader(&self) -> Option<NodeId> {
        let leader = self.inner.group.status().leader;
        leader.filter(|_| self.leads() || !self.inner.lookout.is_leaderless.load(Ordering::Relaxed))
    }

    /// Until the node has left.
    pub(super) async fn keep_looking(self) {
        if self.cell() == FIRST {
            self.measure_vitals();
        }
        let lookout = &self.inner.lookout;
        let (mut judge, mut sheds) = (Judge::default(), false);
        let mut handing_over: Option<JoinHandle<bool>> = None;
        while !self.has_ended() {
            let fitness = judge.look(&self.sight());
            lookout.is_leaderless.store(judge.is_leaderless(), Ordering::Relaxed);
            // The doors first: whoever reads that the node is ready finds them open.
            if sheds != fitness.sheds() && self.inner.site.doors.get().is_some() {
                sheds = fitness.sheds();
                self.inner.site.shed(self.cell(), sheds);
            }
            if fitness != lookout.fitness() && lookout.fitness.send_replace(fitness).trouble() != fitness.trouble() {
                match fitness.trouble() {
                    Some(why) => tracing::warn!(cell = self.cell().0, vitals = ?lookout.vitals(), "this node is not ready: {why}"),
                    None => tracing::info!(cell = self.cell().0, "this node is ready again"),
                }
            }
            if matches!(fitness, Fitness::Limping | Fitness::WrongClock)
                && self.leads()
                && handing_over.as_ref().is_none_or(JoinHandle::is_finished)
            {
                let cluster = self.clone();
                handing_over = Some(self.inner.runtime.spawn(async move { cluster.hand_over(None).await }));
            }
            self.inner.site.beat(self.at_distance(LOOK)).await;
        }
    }

    fn sight(&self) -> Sight {
        let (me, status, has_lease) = (self.inner.me, self.inner.group.status(), self.inner.group.has_lease());
        let now = Timestamp(tidegate_store::wall_ms());
        let agreed = self.agreed_time();
        let has_wrong_clock =
            agreed.as_ref().is_some_and(|agreed| now.since(*agreed.end()).max(agreed.start().since(now)) > CLOCK_ERROR_MAX);
        let is_tied = agreed.is_some_and(|agreed| agreed.end().since(*agreed.start()) > CLOCK_ERROR_MAX);
        let tiebreaker = self.inner.cell.get().filter(|_| is_tied).map(CellHandle::real_time);
        let is_better = |skew_ms: i64| {
            skew_ms.unsigned_abs() > CLOCK_ERROR_MAX.0
                && (has_wrong_clock
                    || tiebreaker.is_some_and(|time| now.shifted(skew_ms).0.abs_diff(time.0) < now.0.abs_diff(time.0)))
        };
        let follows = |cell: &&CellHandle| self.inner.caught_up.load(Ordering::Acquire) && cell.why_void().is_none();
        let own = self.inner.cell.get().filter(follows).map(|cell| cell.applied().0);
        let (voters, peers) = (status.voters, self.inner.peers.lock());
        let leader = status.leader.and_then(|leader| peers.get(&leader)).filter(|leader| leader.is_there());
        let applied = own.zip(leader.map(|leader| leader.news.applied));
        let other = |node: &NodeId| {
            let (answers, news) = peers.get(node).map(|peer| (peer.answers, peer.news.clone())).unwrap_or_default();
            let has_better_clock = peers.get(node).is_some_and(|peer| is_better(peer.skew_ms));
            Other { node: *node, answers, leads: news.log_time.is_some(), ready: news.ready, vitals: news.vitals, has_better_clock }
        };
        let others = voters.iter().filter(|node| **node != me).map(other).collect();
        Sight { has_lease, votes: voters.contains(&me), vitals: self.inner.lookout.vitals(), applied, has_wrong_clock, others }
    }

    fn measure_vitals(&self) {
        let inner = Arc::downgrade(&self.inner);
        let count = move || {
            let (mut stalls, mut before) = (VecDeque::new(), Instant::now());
            let mut syncs = VecDeque::from([None; SYNC_LOOKS]);
            loop {
                std::thread::park_timeout(LOOK);
                let Some(inner) = inner.upgrade().filter(|inner| !inner.ended.load(Ordering::Acquire)) else { return };
                let now = Instant::now();
                if now - before >= STALL {
                    stalls.push_back(now);
                }
                stalls.retain(|at| now - *at < RECENT);
                syncs.pop_front();
                syncs.push_back(inner.site.log.take_quickest_sync());
                let vitals = Vitals::of(stalls.len() as u32, syncs.iter().flatten().copied().collect());
                for lookout in inner.site.lookouts.iter() {
                    lookout.vitals.send_replace(vitals);
                }
                before = now;
            }
        };
        if let Err(error) = std::thread::Builder::new().name("lookout".into()).spawn(count) {
            tracing::warn!(%error, "cannot start the stall monitor: this node will not detect its own slowness");
        }
    }
}
