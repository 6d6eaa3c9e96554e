//! Released functions that take a [`CellConfig`].

use crate::ClusterConfig;
use tidegate_cell::cell::CellConfig;
use tidegate_model::NodeId;

impl ClusterConfig {
    /// The place of node `me`, with a log that fits the cell: its segments, its retention, its longest batches. `entropy` is another number at
    /// each start.
    #[must_use]
    pub fn new(nodes: Vec<NodeId>, me: NodeId, entropy: u64, cell: &CellConfig) -> Self {
        crate::internal::config_for_cell(nodes, me, entropy, &cell.clone().into())
    }
}
