//! Forecasts that can be explained: a weekday profile, a level, events, and how far reality strays from them.
//!
//! - [`series`]: counts on a grid of days and intervals; `unique_id, ds, y` files in and out, so that other engines plug in;
//! - [`core`]: the model (level · weekday · shape · event), fitted with shrinkage, and what it says of a day;
//! - [`events`]: days that are unlike others, by name; [`holidays`]: those of a country;
//! - [`paths`]: whole sample days of the Gamma-Poisson noise around it; `intraday`: the level of a day that has begun;
//! - `trend`, `incidents`, `irregular`: growth and new levels, days to leave out, and new opening hours;
//! - [`answer`]: what another engine says of the same days;
//! - [`ahead`]: the days ahead, and how they come in a scenario;
//! - [`aht`]: handle time by weekday and interval; [`long_range`]: daily volume with growth and yearly seasons;
//! - [`accuracy`]: WAPE, bias, MASE and pinball loss with the noise floor beside each; [`rolling`] measures them as they would have
//!   been met, week by week, beside the seasonal naive.
//!
//! It refuses to know files' paths and clocks.

pub mod series;

pub mod core;
pub mod events;
mod factors;
pub(crate) mod incidents;
pub(crate) mod intraday;
pub(crate) mod irregular;
pub(crate) mod one_off;
pub mod paths;
pub(crate) mod profile;
mod recent;
pub(crate) mod trend;

pub mod answer;

pub mod ahead;
pub mod aht;
pub mod holidays;
pub mod long_range;

pub mod accuracy;
pub mod rolling;

pub use incidents::{disagreeing_days, level_changes};
pub use intraday::{Counted, Level};
pub use irregular::{NewHours, hours_changed, leave_out_empty_days, lone_days};
pub use one_off::one_off_openings;
pub use trend::Trend;
