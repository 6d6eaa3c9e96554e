//! Many cells on the same nodes: one log a node, leaders apart, heartbeats together.

use openraft_rt::AsyncRuntime;
use std::sync::Arc;
use std::time::Duration;
use tidegate_journal::{FaultyDisk, Options};
use tidegate_model::{CellId, NodeId};
use tidegate_replica::{Config, Event, Group, Index, NoSnapshots, Node, Otherwise, Role};
use tidegate_rig::net::Net;
use tidegate_rig::runtime::{Life, Rig};

const NODES: u64 = 3;
const CELLS: u32 = 16;

pub(crate) fn open(net: &Net, number: u64) -> Node {
    let sync = |_: usize| Duration::from_micros(100);
    let mut config = Config::new(NodeId(number), number);
    // Disks in memory are written whole.
    config.journal = Options { segment_bytes: 256 << 10, max_payload_bytes: 4 << 10, spares: 1, ..config.journal };
    let opened = Node::open_simulated::<Rig, _>(FaultyDisk::new(number), net.port(NodeId(number)), config, sync);
    let (node, _) = opened.expect("an empty disk opens");
    net.join(NodeId(number), Life::new(0), Arc::new(node.clone()));
    node
}

async fn first_record(group: &Group) -> Vec<u8> {
    let mut feed = group.feed(Index(0)).expect("it runs");
    loop {
        if let Event::Record(record) = feed.next().await.expect("it runs") {
            return record.parts[0].bytes.to_vec();
        }
    }
}

/// Sixteen idle cells cost no more messages than one: three nodes ask two peers each, twenty times a second, and are answered. Each
/// cell by itself would need five times as many.
#[test]
fn idle_cells_beat_together_and_each_has_its_own_log() {
    Rig::with_seed(16).block_on(async {
        let net = Net::new(16, None);
        let nodes: Vec<Node> = (1..=NODES).map(|number| open(&net, number)).collect();
        for cell in 1..=CELLS {
            let founder = cell as usize % nodes.len();
            for (at, node) in nodes.iter().enumerate() {
                let otherwise = if at == founder { Otherwise::Found } else { Otherwise::Wait };
                node.start(CellId(cell), otherwise, Arc::new(NoSnapshots)).await.expect("it starts");
            }
            let group = nodes[founder].group(CellId(cell)).expect("it was started");
            let mut status = group.status();
            while status.role != Role::Leader {
                status = group.changed(status.change).await;
            }
            group.change_members((1..=NODES).map(NodeId).collect()).await.expect("all can vote");
            group.propose(status.term, vec![cell.to_le_bytes().to_vec()]).expect("it leads");
        }
        let all = || nodes.iter().flat_map(|node| (1..=CELLS).map(move |cell| node.group(CellId(cell)).expect("it was started")));
        for group in all() {
            assert_eq!(first_record(&group).await, group.cell().0.to_le_bytes());
        }
        let terms = || all().map(|group| group.status().term).collect::<Vec<_>>();
        let (before, sent) = (terms(), net.messages());
        Rig::sleep(Duration::from_secs(10)).await;
        let sent = net.messages() - sent;
        println!("{CELLS} idle cells: {sent} messages in ten seconds");
        assert!((2_000..2_500).contains(&sent), "{sent} messages");
        assert_eq!(terms(), before, "nobody was taken for dead");
    });
}

/// A paced log needs one request to each follower for a record, not two. The last commit reaches them although no record follows it.
#[test]
fn the_commit_index_travels_with_the_next_record() {
    const RECORDS: u64 = 200;
    const APART: Duration = Duration::from_millis(5);
    Rig::with_seed(17).block_on(async {
        let net = Net::new(17, None);
        let nodes: Vec<Node> = (1..=NODES).map(|number| open(&net, number)).collect();
        let mut groups = Vec::new();
        for (node, otherwise) in nodes.iter().zip([Otherwise::Found, Otherwise::Wait, Otherwise::Wait]) {
            groups.push(node.start(CellId(1), otherwise, Arc::new(NoSnapshots)).await.expect("it starts"));
        }
        let leader = &groups[0];
        let mut status = leader.status();
        while status.role != Role::Leader {
            status = leader.changed(status.change).await;
        }
        leader.change_members((1..=NODES).map(NodeId).collect()).await.expect("all can vote");
        let mut messages = Vec::new();
        for spacing in [Duration::ZERO, APART] {
            leader.set_spacing(spacing);
            let before = net.messages();
            for _ in 0..RECORDS {
                leader.propose(status.term, vec![vec![1]]).expect("it leads");
                Rig::sleep(APART).await;
            }
            messages.push(net.messages() - before);
        }
        let before = net.messages();
        Rig::sleep(APART * RECORDS as u32).await;
        let heartbeats = net.messages() - before;
        assert!(heartbeats > 70, "{heartbeats} messages in an idle second");
        // Four messages are a request to each follower and its answer. They stand in for the heartbeats.
        assert!(messages[0] > 7 * RECORDS && messages[1] < 4 * RECORDS + heartbeats / 4, "{messages:?}");
        // More often than heartbeats come, which carry the commit index too.
        for _ in 0..5 {
            let before = leader.status().committed;
            leader.propose(status.term, vec![vec![2]]).expect("it leads");
            Rig::sleep(APART * 3).await;
            assert!(groups.iter().all(|group| group.status().committed > before));
            assert!(groups.iter().all(|group| group.status().committed == leader.status().committed));
        }
    });
}
