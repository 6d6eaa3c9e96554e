//! The system's clock and random numbers.

pub use tidegate_services::{random, random_token, wall_ms};
