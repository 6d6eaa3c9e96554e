//! Integration tests of `tidegate-router`, built as one binary.

mod blobs;
mod cell;
mod live;
mod people;
mod stopped_threads;
#[path = "../matcher/tests/edges_support/stops.rs"]
mod stops;
mod support;
