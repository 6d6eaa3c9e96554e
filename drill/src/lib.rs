//! The load generator behind `tidegate drill`. This crate is internal.
//!
//! A [`Script`] is a scenario, scaled and compressed in time. A [`Site`] is the tenant's set-up, and a [`Target`] the running nodes.
//! [`Drill`] plays the script against them over web chat, WeChat, SMTP and SIP. Its [`Report`] compares the drill's own ledger with
//! the node's, and both with the simulator's prediction.
#![forbid(unsafe_code)]

mod agent;
mod api;
mod browser;
mod carriers;
mod customer;
mod events;
mod fields;
mod knee;
mod ledger;
mod limits;
mod meter;
mod outages;
mod peak_plans;
mod policy;
mod report;
mod run;
mod script;
mod site;
mod web;

pub use api::Target;
pub use knee::{Knee, Step};
pub use ledger::{Comparison, Difference, Totals};
pub use limits::check_limits;
pub use meter::{Interval, Latency, Load, WebLoad};
pub use report::{Predicted, Report};
pub use run::Drill;
pub use script::{Channel, Mix, Options, Script, Widget};
pub use site::Site;

/// Why a drill could not be run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The scenario, an option or the tenant's set-up must change.
    #[error("{0}")]
    Input(String),
    /// A node or this machine failed.
    #[error("{0}")]
    Failed(String),
}

/// Random hexadecimal digits, two for each byte.
fn random_hex<const BYTES: usize>() -> Result<String, Error> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map_err(|error| Error::Failed(error.to_string()))?;
    Ok(data_encoding::HEXLOWER.encode(&bytes))
}
