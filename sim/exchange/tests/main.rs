//! Integration tests of `tidegate-exchange`, built as one binary.

mod bad_input;
mod call_logs;
mod columns;
mod round_trips;
mod tables;
mod workbook;
