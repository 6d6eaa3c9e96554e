//! The floor: a scenario in virtual time, decided by the router's own [`Distributor`](tidegate_core::Distributor).
//!
//! Customers, agents and AI pools are played here; who gets whom is asked of the distributor and of nobody else. A [`Setup`] is a
//! scenario with its policy, ready to run; [`Setup::replicate`] plays one replication and gives what happened as integers
//! ([`Replication`]), so that results add up in any order and are equal on every machine and thread count.
//!
//! - `setup`: names become places, spreads become samplers; the last errors of a scenario are told here;
//! - `roster`: who comes and goes when; `people`: seats as agents hold them;
//! - `contact`: one customer's state and the draws that came with it;
//! - `play`: the loop over three sources of time; `acts`: what each event does; `away`, `pauses`: agents who leave their desk; `pools`: AI
//!   agents; `trunks`: limited lines; `peak`: peak plans; `turns`: conversations of several turns;
//! - `dialler`: an outbound campaign's list and counts; `outbound`: its calls;
//! - `variant`: which of the loop's two compiled forms runs;
//! - `resume`: a run that starts from a live state;
//! - `outcome`: what is counted; `waits`: how long people waited, by day; `fair`: how evenly agents were busy.
//!
//! It refuses to know threads, clocks, files and intervals: [`crate::run`] makes figures of replications.

mod acts;
mod away;
mod contact;
pub(crate) mod dialler;
mod fair;
mod hours;
mod outbound;
mod outcome;
mod pauses;
mod peak;
mod people;
mod play;
mod pools;
mod resume;
mod roster;
mod routing;
mod setup;
mod trunks;
mod turns;
mod variant;
mod waits;

pub use dialler::CampaignOutcome;
pub use outcome::{DemandOutcome, FairnessOutcome, GroupOutcome, IntervalOutcome, Replication};
pub use play::Happened;
pub(crate) use resume::{Resumed, Stopped};
pub use setup::{Setup, SetupError};
pub use waits::{STEPS, WaitCounts};
