//! What the market's tests share: the naive oracle and the driver of random operations.
//!
//! It knows nothing of lines, classes, bits or heads: only the contract.

pub mod driver;
pub mod oracle;
pub mod rng;

pub use rng::Rng;
