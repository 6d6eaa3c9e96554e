//! Integration tests of `tidegate-router`, built as one binary.

mod blobs;
mod cell;
mod live;
mod people;
mod support;
