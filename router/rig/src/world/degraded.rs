//! Runs in which a minority of the nodes is neither dead nor well: slow, lossy or narrow links, and clocks that run at a wrong rate.
//!
//! The rest is healthy and connected, so clients must be served within five seconds at every moment.

use super::{MS, Outcome, Plan, WORLD, World, rivals};
use crate::client::client;
use crate::judge::Told;
use crate::net::Link;
use crate::owner::until;
use crate::runtime::Rig;
use openraft_rt::AsyncRuntime;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

const SERVED_WITHIN: Duration = Duration::from_secs(5);
/// How long a fault is watched at least.
const LASTS: Duration = Duration::from_millis(1_500);
/// How wrong a clock's rate may be, in millionths. The leader's lease allows for a quarter.
const DRIFT_PPM_MAX: u64 = 200_000;

/// Makes such a run. The same seed gives the same outcome.
#[must_use]
pub fn run_degraded(seed: u64) -> Outcome {
    Rig::with_seed(seed).block_on(World::new(&Plan::new(seed)).run_degraded())
}

impl World {
    async fn run_degraded(mut self) -> Outcome {
        let wrong = self.below(self.hosts.len());
        let drift_ppm = self.random.below(2 * DRIFT_PPM_MAX) as i64 - DRIFT_PPM_MAX as i64;
        self.hosts[wrong].set_drift(drift_ppm);
        if self.found().await {
            for _ in 0..2 {
                Rig::spawn(client(Arc::clone(&self.desk), self.random.next_u64()));
            }
            let rivals = Rig::spawn(rivals(Arc::clone(&self.desk), self.trace.clone()));
            for _ in 0..2 {
                self.degrade();
                self.must_serve(LASTS).await;
                self.net.heal();
                self.must_serve(Duration::ZERO).await;
            }
            // A leader may still give way for what it saw before the links were mended.
            self.must_serve(MS * 1_500).await;
            self.desk.closed.store(true, Ordering::Relaxed);
            self.violations.extend(rivals.await.ok().flatten());
            self.catch_up_all().await;
        }
        self.end()
    }

    /// Spoils the links of a minority, of which the leader is mostly one.
    fn degrade(&mut self) {
        let count = self.hosts.len();
        let first = self.leader().filter(|_| self.random.chance(75)).unwrap_or_else(|| self.below(count));
        for at in (first..=first + self.below((count - 1) / 2)).map(|at| at % count) {
            let (inbound, outbound) = [(true, true), (true, false), (false, true)][self.below(3)];
            let mut link = Link::default();
            match self.below(4) {
                0 => link.lost = 100 + self.random.below(850),
                1 => link.bytes_per_second = Some(100 + self.random.below(3_000)),
                _ => link.delay = MS * (20 + self.below(1_000) as u32),
            }
            let id = self.hosts[at].id;
            self.trace.say(id, || format!("{link:?}, inbound {inbound}, outbound {outbound}"));
            for other in self.hosts.iter().map(|host| host.id) {
                let ways = [((other, id), inbound), ((id, other), outbound)];
                ways.into_iter().filter(|(_, is_spoilt)| *is_spoilt).for_each(|(way, _)| self.net.degrade(way, link));
            }
        }
    }

    /// Again and again for so long: an operation that begins from now on is committed in time.
    async fn must_serve(&mut self, span: Duration) {
        let end = Rig::nanos() + span.as_nanos();
        loop {
            let (desk, now) = (Arc::clone(&self.desk), Rig::nanos());
            let is_served =
                || desk.attempts().iter().rev().take_while(|one| one.began >= now).any(|one| one.told == Told::Committed);
            if !until(SERVED_WITHIN, is_served).await {
                return self.broken("nobody was served for five seconds beside a healthy majority");
            }
            if Rig::nanos() >= end {
                return self.trace.say(WORLD, || "served".into());
            }
        }
    }
}
