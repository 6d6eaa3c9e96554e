//! The clock behind a server's log time. Reports and opening hours need that to be the real time, also after a long holiday.

use std::sync::Arc;
use tidegate_model::Millis;
use tidegate_router::log_time::ClockSource;
use tidegate_router::node::Cells;

const HOUR: Millis = Millis(3_600_000);

/// A clock that is believed about a downtime of up to so long.
pub struct Believed(pub Arc<dyn ClockSource>, pub Millis);

impl ClockSource for Believed {
    fn monotonic_ns(&self) -> u64 {
        self.0.monotonic_ns()
    }

    fn wall_ms(&self) -> u64 {
        self.0.wall_ms()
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
