//! Whether this replica still agrees with the others: digests of the same entries held against each other.
//!
//! Every few thousand entries of a tenant the log asks all replicas for a digest of its state and of what it said so far. Each tells
//! the others ([`Judge::take_unsaid`], [`Judge::hear`]). Where two others agree with each other and not with this one, this one is the
//! odd one out: its state is dropped and it is given another, whatever the cause was. One against one says that something is wrong and
//! not where. It refuses to know how the others are reached.

use super::snapshotter::Digests;
use crate::primitive::{Mutex, MutexGuard, PoisonError};
use std::collections::BTreeMap;
use tidegate_model::{NodeId, Seq, TenantId};

/// Entries whose digests are remembered until the others have spoken.
const POINTS_MAX: usize = 4_096;

/// A digest of one tenant at one entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Digested {
    /// The tenant.
    pub tenant: TenantId,
    /// The entry that asked for it.
    pub seq: Seq,
    /// Of the state.
    pub state: u64,
    /// Of everything that was said up to there.
    pub outputs: u64,
}

/// A replica that does not agree with others.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("tenant {} at entry {}: this replica has {own:x?}, nodes {others:?} have {theirs:x?}", at.tenant, at.seq.0)]
pub struct OddOneOut {
    /// Where it was seen.
    pub at: Digested,
    /// What this replica has, of state and outputs.
    pub own: (u64, u64),
    /// What the others have.
    pub theirs: (u64, u64),
    /// Who they are.
    pub others: Vec<NodeId>,
}

/// See the module head.
#[derive(Default)]
pub(crate) struct Judge {
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    points: BTreeMap<(Seq, TenantId), Point>,
    unsaid: Vec<Digested>,
    odd: Option<OddOneOut>,
    /// Points at which two replicas differ, and nobody knows which is right.
    split: u64,
}

#[derive(Default)]
struct Point {
    own: Option<(u64, u64)>,
    heard: Vec<(NodeId, (u64, u64))>,
}

impl Judge {
    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// This replica's own.
    pub fn own(&self, tenant: TenantId, digests: Digests) {
        let Digests { seq, state, outputs } = digests;
        let mut inner = self.inner();
        if inner.unsaid.len() < POINTS_MAX {
            inner.unsaid.push(Digested { tenant, seq, state, outputs });
        }
        inner.point(seq, tenant).own = Some((state, outputs));
        inner.look(seq, tenant);
    }

    /// What the others have not been told yet; nobody is told twice.
    pub fn take_unsaid(&self) -> Vec<Digested> {
        std::mem::take(&mut self.inner().unsaid)
    }

    /// What another replica has.
    pub fn hear(&self, from: NodeId, said: &[Digested]) {
        let mut inner = self.inner();
        for Digested { tenant, seq, state, outputs } in said.iter().copied() {
            let point = inner.point(seq, tenant);
            point.heard.retain(|(node, _)| *node != from);
            point.heard.push((from, (state, outputs)));
            inner.look(seq, tenant);
        }
    }

    /// Set from the moment in which this replica was found to be the odd one, until it has another state.
    pub fn odd(&self) -> Option<OddOneOut> {
        self.inner().odd.clone()
    }

    /// Points at which one replica stood against one.
    pub fn split(&self) -> u64 {
        self.inner().split
    }

    /// The state was replaced: what was said of the old one is forgotten.
    pub fn begin_anew(&self) {
        let mut inner = self.inner();
        inner.odd = None;
        inner.unsaid.clear();
        inner.points.values_mut().for_each(|point| point.own = None);
    }
}

impl Inner {
    fn point(&mut self, seq: Seq, tenant: TenantId) -> &mut Point {
        if self.points.len() >= POINTS_MAX && !self.points.contains_key(&(seq, tenant)) {
            // The oldest: whoever has not spoken of it by now is far behind, and will be heard at a later one.
            self.points.pop_first();
        }
        self.points.entry((seq, tenant)).or_default()
    }

    fn look(&mut self, seq: Seq, tenant: TenantId) {
        let Some(Point { own: Some(own), heard }) = self.points.get(&(seq, tenant)) else { return };
        let own = *own;
        let Some((_, theirs)) = heard.iter().find(|(_, theirs)| *theirs != own).copied() else { return };
        let others: Vec<NodeId> = heard.iter().filter(|(_, digests)| *digests == theirs).map(|(node, _)| *node).collect();
        let agree = heard.iter().any(|(_, digests)| *digests == own);
        if others.len() >= 2 && !agree {
            let at = Digested { tenant, seq, state: own.0, outputs: own.1 };
            self.odd.get_or_insert(OddOneOut { at, own, theirs, others });
        } else if !agree {
            self.split += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Digested, Judge, POINTS_MAX};
    use crate::cell::snapshotter::Digests;
    use tidegate_model::{NodeId, Seq, TenantId};

    const TENANT: TenantId = TenantId(1);

    fn said(seq: u64, state: u64) -> Digested {
        Digested { tenant: TENANT, seq: Seq(seq), state, outputs: 7 }
    }

    fn own(judge: &Judge, seq: u64, state: u64) {
        judge.own(TENANT, Digests { seq: Seq(seq), state, outputs: 7 });
    }

    #[test]
    fn the_odd_one_finds_out_whoever_speaks_first() {
        for order in 0..3 {
            let judge = Judge::default();
            let mut steps: [fn(&Judge); 3] = [
                |judge| own(judge, 10, 1),
                |judge| judge.hear(NodeId(2), &[said(10, 2)]),
                |judge| judge.hear(NodeId(3), &[said(10, 2)]),
            ];
            steps.rotate_left(order);
            for step in &steps {
                assert_eq!(judge.odd(), None);
                step(&judge);
            }
            let odd = judge.odd().expect("two against one");
            assert_eq!((odd.own.0, odd.theirs.0, odd.at.seq), (1, 2, Seq(10)));
            judge.begin_anew();
            assert_eq!(judge.odd(), None);
        }
    }

    #[test]
    fn whoever_agrees_with_somebody_is_not_the_odd_one_and_one_against_one_is_nobodys_fault() {
        let judge = Judge::default();
        own(&judge, 10, 1);
        judge.hear(NodeId(2), &[said(10, 2)]);
        assert_eq!((judge.odd(), judge.split()), (None, 1));
        judge.hear(NodeId(3), &[said(10, 1)]);
        assert_eq!(judge.odd(), None);
        judge.hear(NodeId(2), &[said(10, 2), said(10, 2)]);
        assert_eq!(judge.odd(), None, "one node that repeats itself is one node");
    }

    #[test]
    fn it_remembers_so_many_points_and_the_newest_ones() {
        let judge = Judge::default();
        for seq in 1..=10 * POINTS_MAX as u64 {
            own(&judge, seq, 1);
        }
        assert_eq!(judge.take_unsaid().len(), POINTS_MAX);
        assert!(judge.take_unsaid().is_empty());
        let newest = 10 * POINTS_MAX as u64;
        for node in [2, 3] {
            judge.hear(NodeId(node), &[said(1, 2), said(newest - POINTS_MAX as u64 + 2, 1)]);
        }
        assert_eq!(judge.odd(), None, "the first was forgotten");
        judge.hear(NodeId(2), &[said(newest, 2)]);
        judge.hear(NodeId(3), &[said(newest, 2)]);
        assert!(judge.odd().is_some());
    }
}
