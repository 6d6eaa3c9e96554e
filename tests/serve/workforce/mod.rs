//! Workforce management on a node. Most of its rules are tested in `sim/workforce`.

mod agents;
mod golden;
mod node;
mod shop;
mod stand;
