//! What may be said of simulated figures: sums that do not depend on the split, intervals, and choosing among policies.
//!
//! - [`Sum`], [`ExactSum`], [`Moments`]: compensated and exact sums; moments merged in any order from any split have the same bytes;
//! - [`student`], [`mean_interval`]: intervals from independent replications;
//! - [`batch_means`], [`mser5`]: one long run;
//! - [`control`]: control variates with known means (Erlang figures);
//! - [`select_kn`]: the best of several policies.
//!
//! Everything is a pure function through the pinned `libm`. It refuses to know what a figure means, and where replications run.

mod exact;
mod moments;
mod sum;

mod interval;
pub mod student;

mod control;
mod run;

mod select;

pub use control::{Controlled, control};
pub use exact::{ExactSum, NotFinite};
pub use interval::{Interval, OutputError, mean_interval};
pub use moments::Moments;
pub use run::{WarmUp, batch_means, mser5};
pub use select::{Kn, KnError, Selected, select_kn};
pub use sum::Sum;
