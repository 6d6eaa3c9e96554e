//! Items that Tidegate's crates share only with each other.

pub mod since;
