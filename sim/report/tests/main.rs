//! Integration tests of `tidegate-report`, built as one binary.

mod page;
mod words;
