//! The longer lease of a leader whose voters are far away.
//!
//! Each node chooses its own election times, so a leader can take only the configured lease for granted. At a distance, that one has
//! nearly ended when an acknowledgement arrives. So the leader asks each voter how long it will refuse other candidates, and
//! [`Promises`] keeps the answers.

use crate::Runtime;
use crate::log::entry::Member;
use crate::signal::lock;
use openraft::Instant;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

/// For each voter: the term of its newest promise, and until when the leader relies on it.
pub(crate) struct Promises<R: Runtime>(Mutex<BTreeMap<Member, (u64, R::Instant)>>);

impl<R: Runtime> Promises<R> {
    pub(crate) fn new() -> Self {
        Self(Mutex::default())
    }

    pub(crate) fn note(&self, voter: Member, term: u64, asked: R::Instant, promised: Duration) {
        let promise = (term, asked + reliable_part(promised));
        let mut all = lock(&self.0);
        let known = all.entry(voter).or_insert(promise);
        *known = promise.max(*known);
    }

    /// Whether a majority of each set of voters is still bound to this leader.
    pub(crate) fn hold(&self, leader: Member, term: u64, voters: &[BTreeSet<Member>]) -> bool {
        let all = lock(&self.0);
        let now = R::Instant::now();
        let is_bound = |voter: &&Member| **voter == leader || all.get(voter).is_some_and(|(of, end)| *of == term && now < *end);
        voters.iter().all(|set| set.iter().filter(is_bound).count() > set.len() / 2)
    }
}

/// A quarter of a promise is left to clocks whose rates differ.
pub(crate) fn reliable_part(promised: Duration) -> Duration {
    promised * 3 / 4
}
