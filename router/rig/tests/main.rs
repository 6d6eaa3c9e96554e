//! Integration tests of the replication test harness, built as one binary.

mod cells;
mod distance;
mod rig;
