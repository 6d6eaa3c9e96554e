//! Integration tests of `tidegate-channels`, built as one binary.

mod contract;
mod kit;
mod markdown;
