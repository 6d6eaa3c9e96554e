//! Workforce management on a node. Most of its rules are tested in `sim/workforce`.

mod node;
mod shop;
mod stand;
