//! Integration tests of `tidegate-exchange`, built as one binary.

mod bad_input;
mod columns;
mod round_trips;
mod workbook;
