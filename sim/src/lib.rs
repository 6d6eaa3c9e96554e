//! The contact centre simulator: it predicts waits, service levels and occupancy for a routing policy and a scenario.
//!
//! Use this crate to run simulations from Rust instead of the `tidegate` command or the Python package. It reads the same policy
//! file as a live node. It has no clock or threads, and the same seed gives the same result on every machine.
//!
//! - [`floor::Setup`] is a scenario (traffic and staffing) and a policy, checked against each other.
//! - [`run::RunConfig`] tells [`run::simulate`] the seed and the number of replications.
//! - [`run::Outcome`] holds the report, with confidence intervals.
//!
//! [`erlang`] has the queueing formulas, [`calibrate`] fits a scenario to a call log, [`forecast`] predicts traffic, and [`twin`]
//! replays a node's log.
//!
//! ```
//! use tidegate_sim::floor::Setup;
//! use tidegate_sim::run::{Alone, Outcome, RunConfig, simulate};
//!
//! let policy = "
//!     name = 'shop'
//!     default_queue = 'help'
//!     default_class = 'all'
//!     queue = [{ name = 'help' }]
//!     class = [{ name = 'all' }]";
//! let text = "
//!     name = 'one day'
//!     length = '8h'
//!     policy = 'policy.toml'
//!     [[demand]]
//!     name = 'help'
//!     arrivals = { rate = '4/min' }
//!     handle = { kind = 'exponential', mean = '2min' }
//!     [[group]]
//!     name = 'agents'
//!     staffing = { agents = 10 }";
//! // The file names only label error messages.
//! let scenario = tidegate_sim::scenario::parse("day.toml", text)?;
//! let setup = Setup::new(scenario, "day.toml", text, "policy.toml", policy)?;
//!
//! let config = RunConfig { seed: 1, replications: 20, antithetic: false, precision: None, shard: (1, 1) };
//! let totals = simulate(&setup, &config, &Alone);
//! let report = Outcome::new(&setup, String::new(), config.seed, config.antithetic, totals).report;
//!
//! // Eight agents' worth of work is shared by ten.
//! let occupancy = report.groups[0].occupancy.mean.expect("agents were signed in");
//! assert!((occupancy - 0.8).abs() < 0.03);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![forbid(unsafe_code)]

pub mod kernel;

pub mod scenario;
pub mod workload;

pub mod ahead;
pub mod floor;
pub mod run;

pub mod km;
pub mod trace;

pub mod bank;
pub mod twin;

pub mod calendar;
pub mod calibrate;
pub mod erlang;
pub mod forecast;
pub mod output;

pub mod report;
