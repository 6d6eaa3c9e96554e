//! Agents by interval for a service level target, by Erlang C, Erlang A and simulation, with shrinkage, FTE and cost.
//!
//! [`staff`] takes volumes and handle times by [`Interval`], and returns a
//! [`Staffed`], which serialises to the JSON of `tidegate staff`. Nothing here touches a file or the terminal. Replications run on
//! the caller's [`Crew`]: when its `stopped` returns true, from any thread, the call ends with [`StaffError::Cancelled`].
//!
//! ```
//! use tidegate_plan::staff::{Interval, Options, staff};
//! use tidegate_sim::run::Alone;
//!
//! let mut options = Options::new(0.8, 20.0);
//! options.shrinkage = Some(0.3);
//! let staffed = staff(&[Interval::new(0, 1_800, 100.0, Some(180.0))], &options, &Alone)?;
//! assert_eq!((staffed.intervals[0].agents, staffed.intervals[0].scheduled), (14, 20));
//! # Ok::<(), tidegate_plan::staff::StaffError>(())
//! ```

mod deferred;
pub(crate) mod described;
pub(crate) mod formula;
mod input;
mod result;
mod search;
mod solved;
pub(crate) mod workload;

pub use described::{Pooled, staff_described, staff_log};
pub use input::{CONCURRENCY_MAX, Deferred, INTERVALS_MAX, Interval, Method, Options, SIMULATED_CONTACTS_MAX, StaffError};
pub use result::{Requirement, Simulation, Staffed, StaffedInterval, Total, Totals, scheduled};
pub use workload::shows_daily_variation;

use formula::Pool;
use solved::Solved;
use tidegate_sim::run::Crew;
use workload::Workload;

/// Staffs every interval. Each queue gets agents of its own; the result is sorted by queue and time.
///
/// # Errors
/// [`StaffError`].
pub fn staff(intervals: &[Interval], options: &Options, crew: &dyn Crew) -> Result<Staffed, StaffError> {
    options.check()?;
    Ok(Staffed::new(&solve(Workload::of_intervals(intervals, options, None)?, options, crew)?, options))
}

fn solve(workload: Workload, options: &Options, crew: &dyn Crew) -> Result<Solved, StaffError> {
    let workload = &match &options.deferred {
        Some(deferred) => workload.in_opening_hours(deferred, options)?,
        None => workload,
    };
    let has_patience = workload.patience_s.is_some();
    if options.max_abandonment.is_some() && !has_patience {
        return Err(StaffError::NobodyAbandons);
    }
    let varies = workload.rows.iter().any(|row| row.day_cv > 0.0 || row.interval_cv > 0.0);
    let usual =
        match (options.simulate && (has_patience || varies || workload.is_fitted || options.deferred.is_some()), has_patience) {
            (true, _) => Method::Simulated,
            (false, true) => Method::ErlangA,
            (false, false) => Method::ErlangC,
        };
    let method = options.method.unwrap_or(usual);
    if method == Method::ErlangA && !has_patience {
        return Err(StaffError::NoPatience);
    }
    let by_formula = |patience_s, pause_s| {
        let each = workload.rows.iter().map(|row| {
            if crew.stopped() {
                return Err(StaffError::Cancelled);
            }
            let required = Pool::of_row(row, &workload.slow_down, patience_s).with_pause(pause_s).required(options);
            required.map_err(|source| StaffError::Formula { interval: row.name(), source })
        });
        each.collect::<Result<Vec<_>, _>>()
    };
    let erlang_c = by_formula(None, 0.0)?;
    let erlang_a = has_patience.then(|| by_formula(workload.patience_s, 0.0)).transpose()?;
    let simulate = || match options.deferred {
        Some(_) => deferred::run(workload, options, crew),
        None => {
            let with_pauses = workload.agents.as_ref().map(|_| by_formula(workload.patience_s, workload.pause_s())).transpose()?;
            search::run(workload, options, (&erlang_c, erlang_a.as_deref()), with_pauses.as_deref(), crew)
        }
    };
    let simulated = options.simulate.then(simulate).transpose()?;
    Ok(Solved::new(workload, options, method, erlang_c, erlang_a, simulated))
}
