//! The time that a majority of the voters agree on, so that one wrong clock moves nothing.
//!
//! A peer's reading is carried forward by this node's monotonic clock, and so does not depend on this node's wall clock.

use super::Cluster;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tidegate_cell::log_time::ClockSource;
use tidegate_model::{Millis, NodeId, Timestamp};
use tidegate_replica::Group;

/// An older reading does not count.
const READING_AGE_MAX: Duration = Duration::from_secs(10);

/// The wall clocks of a group's nodes.
pub(super) struct Clocks {
    me: NodeId,
    group: Group,
    readings: Mutex<BTreeMap<NodeId, (Timestamp, Instant)>>,
}

impl Clocks {
    pub fn new(me: NodeId, group: Group) -> Self {
        Self { me, group, readings: Mutex::default() }
    }

    pub fn note(&self, node: NodeId, wall: Timestamp) {
        self.readings.lock().insert(node, (wall, Instant::now()));
    }

    /// None until a majority has been heard.
    pub fn agreed(&self) -> Option<RangeInclusive<Timestamp>> {
        let (voters, readings) = (self.group.status().voters, self.readings.lock());
        let read = |node: &NodeId| {
            if *node == self.me {
                return Some(Timestamp(tidegate_store::wall_ms()));
            }
            let (wall, at) = readings.get(node).filter(|(_, at)| at.elapsed() < READING_AGE_MAX)?;
            Some(*wall + Millis(at.elapsed().as_millis() as u64))
        };
        agreed(voters.iter().filter_map(read).collect(), voters.len())
    }
}

/// From the latest time that a majority has reached to the earliest that a majority has not passed. If the clocks of a majority
/// are right, the real time is within it. With every reading of an odd number of voters, it is their median.
fn agreed(mut readings: Vec<Timestamp>, voters: usize) -> Option<RangeInclusive<Timestamp>> {
    readings.sort_unstable();
    let majority = voters / 2 + 1;
    Some(readings[readings.len().checked_sub(majority)?]..=readings[majority - 1])
}

/// A cell's clock, whose wall time is the one that a majority has reached.
pub(super) struct Majority(pub Arc<dyn ClockSource>, pub Arc<Clocks>);

impl ClockSource for Majority {
    fn monotonic_ns(&self) -> u64 {
        self.0.monotonic_ns()
    }

    fn wall_ms(&self) -> u64 {
        let error_ms = self.1.agreed().map_or(0, |agreed| agreed.start().offset_from(Timestamp(tidegate_store::wall_ms())));
        Timestamp(self.0.wall_ms()).shifted(error_ms).0
    }

    fn current_wall_ms(&self) -> Option<u64> {
        self.0.current_wall_ms()
    }

    fn believed_gap(&self) -> Millis {
        self.0.believed_gap()
    }
}

impl Cluster {
    /// The times between which the real time lies, if the clocks of a majority are right; none while no majority is heard.
    #[must_use]
    pub fn agreed_time(&self) -> Option<RangeInclusive<Timestamp>> {
        self.inner.clocks.agreed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_journal::rng::SplitMix64;

    #[test]
    fn no_minority_of_clocks_moves_the_time_whoever_is_heard() {
        const NOW: Timestamp = Timestamp(1 << 40);
        for seed in 0..1_000 {
            let mut random = SplitMix64::new(seed);
            let voters = 1 + random.below(7) as usize;
            let wrong = random.below(voters.div_ceil(2) as u64) as usize;
            let mut clocks: Vec<_> =
                (0..voters).map(|at| if at < wrong { Timestamp(random.below(1 << 41)) } else { NOW }).collect();
            assert_eq!(agreed(clocks.clone(), voters), Some(NOW..=NOW), "seed {seed}");
            clocks.retain(|_| random.chance(70));
            let found = agreed(clocks.clone(), voters);
            assert_eq!(found.map(|found| found.contains(&NOW)), (clocks.len() > voters / 2).then_some(true), "seed {seed}");
        }
    }
}
