//! Helpers shared by the tests of cells and of whole nodes.

pub mod collector;
pub mod disk;
pub mod oracle;
