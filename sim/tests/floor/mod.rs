//! The simulator's floor, judged: one binary, so that its parts share what they build.
//!
//! - `exact`, `published`: intervals cover exact values at their rate and meet published ones;
//! - `peers`: limited trunks, uniform distributions and random choice of agent, against closed forms;
//! - `parity`: the fast mode decides as the whole tenant does;
//! - `peak_plans`: a scenario switches the policy's peak plans on;
//! - `campaigns`: outbound pacing, blending and lists;
//! - `away`: agents who leave their desk are passed over and come back;
//! - `digest`: one result whoever plays, and pairs that pay;
//! - `pairs`: intervals of mirrored replications cover at their rate;
//! - `percentiles`: so do those of percentiles of waits;
//! - `examples`: every scenario of the repository runs and accounts for every contact;
//! - `handed_on`: waits for a further agent;
//! - `turns`: conversations of several turns, and waits for an assignee;
//! - `machines`: how sure AI pools are, and what they may ask in a minute;
//! - `fairness`: how evenly equal agents are busy, waits by class, goals of both;
//! - `reckoned`: how long a run to a precision takes is foreseen;
//! - `steady`: warm-up, batch means, Erlang's controls and runs to a precision cover at their rate;
//! - `workload`: each thing that customers and agents do, on a day that can be worked out by hand;
//! - `bad_input`: every fault is told where it stands; `kit`: what they build.
//!
//! `TIDEGATE_NIGHTLY=1` raises counts.

mod away;
mod bad_input;
mod campaigns;
mod digest;
mod exact;
mod examples;
mod fairness;
mod handed_on;
mod kit;
mod machines;
mod pairs;
mod parity;
mod peak_factor;
mod peak_plans;
mod peers;
mod percentiles;
mod published;
mod reckoned;
mod steady;
mod turns;
mod workload;
