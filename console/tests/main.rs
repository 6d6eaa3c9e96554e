//! Integration tests of `tidegate-console`, built as one binary.

mod files;
mod headers;
