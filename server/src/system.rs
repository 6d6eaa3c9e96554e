//! The system's clock and random numbers.

pub use tidegate_services::internal::{random, random_token, wall_ms};
