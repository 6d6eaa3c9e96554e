//! Integration tests of the `tidegate` binary, built as one binary.

mod answers;
mod api;
mod capacity;
mod cli;
mod compat;
mod config;
mod demo;
mod erlang;
mod example;
mod exchange;
mod explain;
mod forecast;
mod plan;
mod plan_cases;
mod reading;
mod report;
mod security;
mod serve;
mod shifts;
mod simulate;
mod staff;
mod support;
mod tutorials;
mod whatif;
mod why;
mod wording;
