//! Starts cells on the real disk, so that the log's writer, the key store and Raft are compiled in this crate.

use futures_util::future::BoxFuture;
use std::sync::Arc;
use tidegate_journal::RealDisk;
use tidegate_router::blobs::wall_clock;
use tidegate_router::cluster::{ClusterConfig, Transport};
use tidegate_router::keys::{Keys, KeysError};
use tidegate_router::node::{Cells, Node, NodeConfig, NodeError, NodeHandle};
use tokio::runtime::Handle;

/// Starts the one cell of a standalone node, on the current runtime.
#[inline(never)]
pub fn start_cell(cell: NodeConfig, disk: RealDisk) -> BoxFuture<'static, Result<NodeHandle, NodeError>> {
    Box::pin(async move { Node::start(cell, disk, &Handle::current()).await })
}

/// Starts the cells of a cluster's node, on the current runtime.
#[inline(never)]
pub fn join_cells(
    cells: Vec<(NodeConfig, RealDisk)>,
    cluster: ClusterConfig,
    transport: Arc<dyn Transport>,
) -> BoxFuture<'static, Result<Cells, NodeError>> {
    Box::pin(async move { Node::join_cells(cells, cluster, transport, &Handle::current()).await })
}

/// Opens a cell's keys, which the nodes of a cluster share. Blocking.
#[inline(never)]
pub fn open_keys(disk: RealDisk, is_shared: bool) -> Result<Keys, KeysError> {
    let opened = if is_shared { Keys::open_shared(disk, wall_clock()) } else { Keys::open(disk, wall_clock()) };
    opened.map(|(keys, _)| keys)
}
