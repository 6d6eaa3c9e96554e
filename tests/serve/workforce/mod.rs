//! Workforce management on a node. Most of its rules are tested in `sim/workforce`.

mod adherence;
mod agents;
mod day;
mod erasure;
mod forecast;
mod golden;
mod node;
mod schedule;
mod shop;
mod stand;
