//! Two cells on one log: the quiet one does not keep what the busy one has no use for, and none sweeps what the other one needs.

use crate::live::cluster::{End, Hub, NODES};
use crate::live::support::*;
use futures_util::future::join_all;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_journal::{Disk as _, FaultyDisk};
use tidegate_model::file::{Blobs as _, FileOwner, Uploader};
use tidegate_model::ids::{CellId, ConversationId, CustomerId, EventId, TenantId};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::port::Ingress as _;
use tidegate_router::blobs::{BlobLimits, Files, Swept};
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_are_swept_by_the_transcripts_of_all_cells_and_not_by_a_node_that_may_be_behind() {
    let (hub, now) = (Arc::<Hub>::default(), Arc::new(AtomicU64::new(1_000)));
    let join = async |me| {
        let cells = [vec![tenant(TENANT.0, 1, 1)], Vec::new()].map(|tenants| (config(tenants), FaultyDisk::new(1)));
        let cluster = ClusterConfig::new(NODES.to_vec(), me, fresh() as u64, &cells[0].0.cell);
        let end = Arc::new(End(Arc::clone(&hub), me));
        let cells = Node::join_cells(cells.into(), cluster, end, &tokio::runtime::Handle::current()).await.expect("joined");
        let now = Arc::clone(&now);
        let clock = Arc::new(move || now.load(Ordering::SeqCst));
        let files = Files::start(FaultyDisk::new(2), BlobLimits::default(), clock, cells.first()).await.expect("files");
        (cells, files)
    };
    let all = within("three nodes", join_all(NODES.map(join))).await;
    let (cells, files) = &all[0];
    hub.until("all to serve", async || all.iter().all(|(cells, _)| cells.is_ready())).await;
    let conversation = ConversationId(7);
    let bring = async |content: &[u8]| {
        let upload = files.begin(FileOwner { tenant: TENANT, conversation, by: Uploader::Customer }, None).await.expect("begun");
        upload.write(content.into()).await.expect("written").finish("image/png".into(), "a.png".into()).await.expect("kept")
    };
    let [at_home, moved, never_sent] = [bring(b"at home").await, bring(b"moved").await, bring(b"never sent").await];
    for (facts, cell) in [(&at_home, 1), (&moved, 2)] {
        cells.first().cluster().expect("one of three").move_tenant(TENANT, CellId(cell)).await.expect("moved");
        let act = InboundAct::File { file: facts.as_ref(), late_s: 0 };
        let inbound = Inbound { account: WEB, conversation, event: EventId(fresh()), customer: CustomerId::NONE, known_n: 0, act };
        cells.accept(TENANT, inbound).await.expect("taken");
    }

    hub.cut(NODES[0].0);
    until("it to know that it is cut off", async || !cells.is_ready()).await;
    now.fetch_add(2 * BlobLimits::default().grace.0, Ordering::SeqCst);
    assert_eq!(files.sweep().await, Swept::default());
    hub.cut(0);
    let is_there = |hash| files.store().read(hash).is_ok();
    hub.until("a sweep", async || files.sweep().await.blobs > 0 || !is_there(never_sent.hash)).await;
    assert_eq!([at_home, moved].map(|facts| is_there(facts.hash)), [true, true]);
    join_all(all.iter().map(|(cells, _)| cells.drain())).await;
}
