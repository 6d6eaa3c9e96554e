//! Integration tests of `tidegate-plan`, built as one binary.

mod apart;
mod backtests;
mod compare;
mod exact;
mod examples;
mod rostering;
mod settings;
mod staff;
mod tune;
mod tune_text;
