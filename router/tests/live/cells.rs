//! Two cells on one log: the quiet one does not keep what the busy one has no use for.

use crate::cluster::{End, Hub, NODES};
use crate::support::*;
use std::sync::Arc;
use tidegate_journal::{Disk as _, FaultyDisk};
use tidegate_model::ids::TenantId;
use tidegate_router::cell::Retain;
use tidegate_router::cluster::ClusterConfig;
use tidegate_router::node::Node;

const QUIET: TenantId = TenantId(2);
const SEGMENT_BYTES: u32 = 1 << 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_quiet_cell_lets_the_common_log_go() {
    let disks = [FaultyDisk::new(1), FaultyDisk::new(2)];
    let cell = |id: TenantId, disk: &FaultyDisk| {
        let mut config = config(vec![tenant(id.0, 1, 1)]);
        (config.cell.segment_bytes, config.cell.retain) = (SEGMENT_BYTES, Retain::Bytes(0));
        // The quiet one never comes to it by its own count.
        config.cell.snapshot_bytes = if id == QUIET { 1 << 30 } else { 1 << 20 };
        (config, disk.clone())
    };
    let cells = vec![cell(TENANT, &disks[0]), cell(QUIET, &disks[1])];
    let cluster = ClusterConfig::new(vec![NODES[0]], NODES[0], fresh() as u64, &cells[0].0.cell);
    let end = Arc::new(End(Arc::<Hub>::default(), NODES[0]));
    let cells = Node::join_cells(cells, cluster, end, &tokio::runtime::Handle::current()).await.expect("joined");
    until("both cells to serve", async || cells.is_ready()).await;
    let text = "x".repeat(4_000);
    // More than the log would write again for it.
    for conversation in 1..=15 {
        let customer = Customer::new(cells.of(QUIET), QUIET, WEB, conversation);
        customer.begin().await;
        for _ in 0..100 {
            customer.says(&text).await;
        }
    }
    let segments = || disks[0].list().expect("names").into_iter().filter(|name| name.starts_with("wal-")).collect::<Vec<_>>();
    let written = segments();
    let busy = Customer::new(cells.of(TENANT), TENANT, WEB, 99);
    busy.begin().await;
    within("the segments of the quiet cell's entries to go", async {
        while segments().iter().any(|name| written.contains(name)) {
            busy.says(&text).await;
        }
    })
    .await;
    assert_eq!(cells.of(QUIET).query(QUIET, |machine| machine.ledger().offered).await, Ok(15));
    cells.drain().await.expect("drained");
}
