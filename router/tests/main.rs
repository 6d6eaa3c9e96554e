//! Integration tests of `tidegate-router`, built as one binary.

#[cfg(not(shuttle))]
mod blobs;
#[cfg(not(shuttle))]
mod cell;
#[cfg(not(shuttle))]
mod live;
#[cfg(not(shuttle))]
mod people;
#[cfg(shuttle)]
mod shuttle;
#[cfg(not(shuttle))]
mod support;
