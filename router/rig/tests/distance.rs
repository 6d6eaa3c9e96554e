//! Voters that are far apart, whose election times change while they run.

use super::cells::open;
use openraft_rt::AsyncRuntime;
use std::sync::Arc;
use std::time::Duration;
use tidegate_journal::rng::SplitMix64;
use tidegate_model::{CellId, NodeId};
use tidegate_replica::{Event, Group, Index, NoSnapshots, Node, Otherwise, Role, set_round_trip};
use tidegate_rig::net::{Net, Weather};
use tidegate_rig::owner::until;
use tidegate_rig::runtime::Rig;

const ROUND_TRIP: Duration = Duration::from_millis(200);
const FAR: Weather = Weather { delay_us: 100_000, jitter_us: 2_000, ..Weather::CALM };
const WITHIN: Duration = Duration::from_secs(15);

async fn found(net: &Net) -> (Vec<Node>, Vec<Group>) {
    let nodes: Vec<Node> = (1..=3).map(|number| open(net, number)).collect();
    let mut groups = Vec::new();
    for (node, otherwise) in nodes.iter().zip([Otherwise::Found, Otherwise::Wait, Otherwise::Wait]) {
        groups.push(node.start(CellId(1), otherwise, Arc::new(NoSnapshots)).await.expect("it starts"));
    }
    assert!(until(WITHIN, || groups[0].status().role == Role::Leader).await);
    groups[0].change_members((1..=3).map(NodeId).collect()).await.expect("all can vote");
    (nodes, groups)
}

fn holder(groups: &[Group]) -> Option<usize> {
    groups.iter().position(|group| group.has_lease() && group.status().role == Role::Leader)
}

fn cut_off(net: &Net, at: usize) {
    for other in (1..=3).map(NodeId) {
        net.cut(NodeId(at as u64 + 1), other);
        net.cut(other, NodeId(at as u64 + 1));
    }
}

#[test]
fn a_distant_leader_keeps_its_lease_and_is_replaced_when_it_is_cut_off() {
    for seed in 0..5 {
        Rig::with_seed(seed).block_on(async {
            let net = Net::new(seed, None);
            let (nodes, groups) = found(&net).await;
            net.set(FAR);
            nodes.iter().for_each(|node| set_round_trip(node, ROUND_TRIP));
            Rig::sleep(WITHIN).await;
            let leader = holder(&groups).expect("a leader");
            assert!(!until(WITHIN, || holder(&groups) != Some(leader)).await, "seed {seed}: the lease lapsed");
            cut_off(&net, leader);
            assert!(until(WITHIN, || holder(&groups).is_some_and(|next| next != leader)).await, "seed {seed}: no other leader");
        });
    }
}

/// Each node has its own times, so a leader's may be much longer than those of the voters that replace it.
#[test]
fn nodes_that_change_their_times_at_any_moment_never_hold_two_leases_or_differ() {
    for seed in 0..12 {
        Rig::with_seed(seed).block_on(async {
            let net = Net::new(seed, None);
            let (nodes, groups) = found(&net).await;
            let mut random = SplitMix64::new(seed);
            for step in 0..3_000_u32 {
                match random.below(400) {
                    0..4 => set_round_trip(&nodes[random.below(3) as usize], ROUND_TRIP * random.below(3) as u32),
                    4 => holder(&groups).into_iter().for_each(|leader| cut_off(&net, leader)),
                    5 | 6 => net.heal(),
                    7..40 => holder(&groups).into_iter().for_each(|leader| {
                        let _or_refused = groups[leader].propose(groups[leader].status().term, vec![step.to_le_bytes().to_vec()]);
                    }),
                    _ => {}
                }
                assert!(groups.iter().filter(|group| group.has_lease()).count() < 2, "seed {seed}, step {step}");
                Rig::sleep(Duration::from_millis(10)).await;
            }
            net.heal();
            Rig::sleep(WITHIN).await;
            let leader = &groups[holder(&groups).expect("a leader")];
            leader.propose(leader.status().term, vec![b"end".to_vec()]).expect("it leads");
            let mut logs = Vec::new();
            for group in &groups {
                let mut feed = group.feed(Index(0)).expect("it runs");
                let mut log: Vec<Vec<u8>> = Vec::new();
                while log.last().is_none_or(|last| last != b"end") {
                    if let Event::Record(record) = feed.next().await.expect("it runs") {
                        log.push(record.parts[0].bytes.to_vec());
                    }
                }
                logs.push(log);
            }
            assert!(logs[0].len() > 1 && logs.iter().all(|log| *log == logs[0]), "seed {seed}");
        });
    }
}
