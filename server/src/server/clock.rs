//! The clock behind a server's log time. Reports and opening hours need that to be the real time, also after a long holiday
//! or a correction of the system clock.

use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::{Job, JobRunner};
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::Outcome;
use tidegate_model::{Millis, TenantId, Term};
use tidegate_router::log_time::ClockSource;
use tidegate_router::node::{Cells, NodeHandle};

const HOUR: Millis = Millis(3_600_000);
const COMPARE_EVERY: Duration = Duration::from_millis(500);
/// A tenant is told a new offset when its own is wrong by this much.
const OFFSET_STEP_MS: u64 = 5_000;

/// A clock that is believed about a downtime of up to so long.
pub struct Believed(pub Arc<dyn ClockSource>, pub Millis);

impl ClockSource for Believed {
    fn monotonic_ns(&self) -> u64 {
        self.0.monotonic_ns()
    }

    fn wall_ms(&self) -> u64 {
        self.0.wall_ms()
    }

    fn current_wall_ms(&self) -> Option<u64> {
        self.0.current_wall_ms()
    }

    fn believed_gap(&self) -> Millis {
        self.1
    }
}

pub fn warn_if_behind(cells: &Cells) {
    let behind = cells.all().iter().map(|node| node.cell().status().log_time_behind).max().unwrap_or_default();
    if behind > HOUR {
        tracing::warn!(
            "log time is {} hours behind the system clock, so reports and opening hours are too; correct the clock, or if the node \
             really was down so long, raise max_downtime_days and restart",
            behind.0 / HOUR.0
        );
    }
}

/// Keeps every cell's offset from log time to the real time. A node that leads has set it when this returns.
pub(super) async fn follow_corrections(cells: &Cells, jobs: &JobRunner) {
    for (cell, node) in (1..).zip(cells.all()).filter(|(_, node)| node.cell().wall_time().is_some()).collect::<Vec<_>>() {
        let mut corrections = Corrections::default();
        corrections.compare(node).await;
        // Only the first attempt knows what the tenants were told.
        let known = Arc::new(parking_lot::Mutex::new(corrections));
        let job = Job::new("clock-corrections", (node.clone(), known), |(node, known)| async move {
            let mut corrections = std::mem::take(&mut *known.lock());
            while !node.is_draining() {
                corrections.compare(&node).await;
                tokio::time::sleep(COMPARE_EVERY).await;
            }
        });
        jobs.start(job.instance(cell));
    }
}

/// Tenants that are asked at once. All of them would fill the cell's queue of queries, and requests would be refused.
const AT_ONCE: usize = 64;

#[derive(Default)]
struct Corrections {
    /// The offset that these tenants were told in this term.
    told: Option<(Term, Vec<TenantId>, i64)>,
    has_warned: bool,
}

fn differ(one_ms: i64, other_ms: i64) -> bool {
    one_ms.abs_diff(other_ms) >= OFFSET_STEP_MS || (one_ms == 0) != (other_ms == 0)
}

impl Corrections {
    async fn compare(&mut self, node: &NodeHandle) {
        let cell = node.cell();
        let real = node.cluster().map_or_else(|| cell.wall_time().map(|now| now..=now), |cluster| cluster.agreed_time());
        // Until it has heard a leader, a node's log time is its own guess.
        let Some(real) = real.filter(|_| cell.leads() || node.is_ready()) else { return };
        let offset_ms = cell.compare_clock(real.clone());
        let seconds = real.start().offset_from(cell.log_time()) / 1_000;
        match (std::mem::replace(&mut self.has_warned, offset_ms != Some(0)), offset_ms) {
            (true, _) | (_, Some(0)) => {}
            (_, Some(_)) => {
                tracing::warn!("the clock is {seconds:+} s from log time; opening hours, reports and retention follow the clock")
            }
            (_, None) => {
                tracing::warn!("the clock is {seconds:+} s from log time, which is more than max_downtime_days: it is ignored")
            }
        }
        let Some(offset_ms) = offset_ms.filter(|_| cell.leads()) else { return };
        let (term, tenants) = (cell.term(), node.residents());
        let before = self.told.take().filter(|told| told.0 == term && !differ(told.2, offset_ms));
        let (known, offset_ms) = before.map_or((Vec::new(), offset_ms), |told| (told.1, told.2));
        let is_new = |tenant: &TenantId| known.binary_search(tenant).is_err();
        let new: Vec<TenantId> = if known == tenants { Vec::new() } else { tenants.iter().copied().filter(is_new).collect() };
        let mut are_all_told = true;
        for some in new.chunks(AT_ONCE) {
            let told = futures_util::future::join_all(some.iter().map(|tenant| tell(node, *tenant, offset_ms))).await;
            are_all_told &= told.into_iter().all(|is_told| is_told);
        }
        self.told = are_all_told.then_some((term, tenants, offset_ms));
    }
}

/// Whether the tenant has this offset now.
async fn tell(node: &NodeHandle, tenant: TenantId, offset_ms: i64) -> bool {
    match node.query(tenant, |machine| machine.clock_offset_ms()).await {
        Ok(known_ms) if !differ(known_ms, offset_ms) => true,
        Ok(_) => matches!(node.submit(tenant, &Input::Admin(Admin::Clock { offset_ms })).await, Ok(Outcome::Done { .. })),
        Err(_) => false,
    }
}
