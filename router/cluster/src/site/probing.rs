//! Probes the other voters, and keeps the node's [`Distance`](crate::distance::Distance) current.

use super::Site;
use crate::distance::{STEP, mark, steps_for};
use crate::{FIRST, Transport};
use futures_util::future::join_all;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Weak;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_journal::Disk;
use tidegate_model::wire::{Request, ServiceId};
use tidegate_model::{CellId, Millis, NodeId};
use tokio::time::Instant;

const PROBE_EVERY: Duration = Duration::from_millis(250);
const PROBE_DEADLINE: Millis = Millis(1_000);
/// Probes of which the quickest counts, so that a busy moment is not taken for distance.
const PROBES: usize = 8;
/// How long the voters must have been nearer, with a margin, before the times are shortened.
const NEARER_FOR: Duration = Duration::from_secs(60);
/// Longer than any lease.
const LEASE_MAX: Duration = Duration::from_secs(5);

/// One voter's newest probes, the last one first; `None` for one without an answer.
#[derive(Default)]
struct Probes {
    times: VecDeque<Option<Duration>>,
    reach: Option<Duration>,
}

impl Probes {
    async fn send(&mut self, transport: &dyn Transport, voter: NodeId) {
        let asked = Instant::now();
        let request = Request { service: ServiceId::Control, cell: CellId::NONE, body: Vec::new() };
        let answer = transport.request(voter, request, PROBE_DEADLINE).await.ok();
        if answer.is_some() || !self.times.is_empty() {
            self.times.truncate(PROBES - 1);
            self.times.push_front(answer.is_some().then(|| asked.elapsed()));
        }
        self.reach = answer.and_then(|bytes| Some(Duration::from_micros(u64::from_le_bytes(bytes.try_into().ok()?))));
    }

    /// Known while the voter answers, and after enough probes unless it is near.
    fn round_trip(&self) -> Option<Duration> {
        let answered = || self.times.iter().flatten();
        let least = answered().min().copied().filter(|_| self.times.front().is_some_and(Option::is_some))?;
        (least <= STEP || answered().count() > PROBES * 3 / 4).then_some(least)
    }
}

/// Probes the voters for as long as the node runs. `listed` are the nodes until the first cell has started.
pub(super) async fn keep_measuring<D: Disk + Clone>(site: Weak<Site>, listed: Vec<NodeId>, disk: D) {
    let mut probes: BTreeMap<NodeId, Probes> = BTreeMap::new();
    let mut needed = Instant::now();
    let mut changed = needed;
    let mut marked = site.upgrade().map_or(1, |site| site.distance.steps());
    while let Some(site) = site.upgrade().filter(|site| !site.has_left()) {
        let me = site.log.id();
        let voters = site.cell(FIRST).map_or_else(|| site.voting(&listed), |first| first.voting());
        probes.retain(|node, _| voters.contains(node));
        for voter in voters.iter().filter(|voter| **voter != me) {
            probes.entry(*voter).or_default();
        }
        join_all(probes.iter_mut().map(|(voter, probes)| probes.send(&*site.direct, *voter))).await;
        let mut round_trips: Vec<_> = probes.values().filter_map(Probes::round_trip).chain([Duration::ZERO]).collect();
        round_trips.sort_unstable();
        let reach = round_trips.get(voters.len() / 2).copied().filter(|_| voters.contains(&me));
        *site.distance.reach.lock() = reach;
        let shortest = probes.values().filter_map(|probes| probes.reach).chain(reach).min();

        let steps = site.distance.steps();
        let with_margin = shortest.map_or(steps, |shortest| steps_for(shortest * 5 / 4));
        if with_margin >= steps {
            needed = Instant::now();
        }
        let wanted = if needed.elapsed() >= NEARER_FOR { with_margin } else { shortest.map_or(1, steps_for).max(steps) };
        // The marker rises before longer leases are promised, and falls when the last of them has ended.
        let to_mark = if wanted > marked || steps == wanted && changed.elapsed() >= LEASE_MAX { wanted } else { marked };
        if to_mark != marked {
            let disk = disk.clone();
            match tokio::task::spawn_blocking(move || mark(&disk, to_mark)).await {
                Ok(Ok(())) => marked = to_mark,
                Ok(Err(error)) => tracing::debug!(%error, "the distance between the nodes was not recorded"),
                Err(_) => return,
            }
        }
        if wanted != steps && wanted <= marked {
            tracing::info!(round_trip = ?shortest.unwrap_or_default(), factor = wanted, "election times now follow the round trip");
            site.distance.steps.store(wanted, Ordering::Relaxed);
            site.distance.apply(&site.log);
            changed = Instant::now();
            needed = changed;
        }
        // It may have started just now.
        site.record_log.get().into_iter().for_each(|log| site.distance.apply(log));
        let next = site.beat(PROBE_EVERY);
        drop(site);
        next.await;
    }
}
