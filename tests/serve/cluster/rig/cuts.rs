//! Cuts of the network between nodes that all live, and that their clients still reach.
//!
//! The majority serves everybody, those of the other node included; that one acknowledges nothing, and has everything once it is healed.

use super::hosts::Hosts;
use super::people::People;
use super::relay::Cut;
use super::{Net, Rig, is_nightly};
use crate::serve::talk::{meet, soon};
use crate::support::node::PATIENCE;
use std::time::{Duration, Instant};
use tidegate_channels::client::{Begin, ClientError};
use tokio::time::{sleep, timeout};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_majority_serves_everybody_and_the_minority_acknowledges_nothing() {
    let rig = Rig::new(1);
    rig.converged();
    let people = People::begin(&rig).await;
    cut_in_every_way(&rig, &people).await;
    people.end(&rig).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hosts_outlive_a_packet_filter_a_pulled_cable_a_pause_and_a_kill() {
    let Some(hosts) = Hosts::for_this_test() else { return };
    let mut rig = Rig::on(hosts);
    rig.converged();
    let people = People::begin(&rig).await;
    cut_in_every_way(&rig, &people).await;

    let (leader, Net::Hosts(hosts)) = (rig.converged(), &rig.net) else { unreachable!("it is on hosts") };
    let mut page = rig.page(leader + 1).await;
    soon("begin", page.begin(&Begin { with_bot: true, ..Begin::default() })).await;
    hosts.unplug(leader);
    let began = Instant::now();
    soon("a message to the majority", page.send_text("meanwhile")).await;
    println!("leader unplugged: majority serves after {} ms", began.elapsed().as_millis());
    rig.stand.until((leader + 1) % 3, "another to lead", |status| status["cluster"]["leader"] != format!("node{}", leader + 1));
    rig.heal();
    rig.pause(rig.converged(), Duration::from_secs(1)).await;
    let leader = rig.converged();
    rig.stand.kill(leader);
    people.all_are_served().await;
    tokio::task::block_in_place(|| rig.stand.restart(leader));
    rig.converged();
    people.end(&rig).await;
}

async fn cut_in_every_way(rig: &Rig, people: &People) {
    for round in 0..if is_nightly() { 35 } else { 4 } {
        let leader = rig.converged();
        let follower = (leader + 1) % 3;
        let (name, cut, apart) = [
            ("leader off", Cut::Off(leader), Some(leader)),
            ("follower mute", Cut::Mute(follower), Some(follower)),
            ("leader deaf", Cut::Deaf(leader), Some(leader)),
            // Either end may lead a majority.
            ("bridge", Cut::Bridge(leader, follower), None),
            ("follower off", Cut::Off(follower), Some(follower)),
            ("leader mute", Cut::Mute(leader), Some(leader)),
            ("follower deaf", Cut::Deaf(follower), Some(follower)),
        ][round % 7];
        let (mut here, mut there) = (rig.page(leader + 2).await, rig.stand.node(apart.unwrap_or(follower)).customer().await);
        // With nobody: they would keep an agent for ever.
        let with_bot = Begin { with_bot: true, ..Begin::default() };
        for page in [&mut here, &mut there] {
            soon("begin", page.begin(&with_bot)).await;
            soon("a message", page.send_text("before")).await;
        }
        rig.cut(cut);
        let began = Instant::now();
        let majority = async {
            soon("a message to the majority", here.send_text("meanwhile")).await;
            began.elapsed().as_millis()
        };
        let minority = async {
            let answer = timeout(PATIENCE, there.send_text("in vain")).await.expect("an answer");
            assert!(apart.is_none() || matches!(answer, Err(ClientError::Busy { .. })), "{name}: {answer:?}");
            began.elapsed().as_millis()
        };
        let (serves_ms, busy_ms) = tokio::join!(majority, minority);
        people.all_are_served().await;
        if let Some(at) = apart {
            rig.stand.until(at, "it to say that it is not ready", |status| status["ready"] == false);
        }
        rig.heal();
        let healed = Instant::now();
        rig.converged();
        let converged_ms = healed.elapsed().as_millis();
        println!(
            "{name}: majority serves after {serves_ms} ms, Busy after {busy_ms} ms, converged {converged_ms} ms after healing"
        );
    }
}

/// The node that an agent left could not be told where he went.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_who_left_a_cut_off_node_keeps_his_contact_when_it_is_back() {
    let rig = Rig::new(2);
    let leader = rig.converged();
    let apart = (leader + 1) % 3;
    let (mut page, mut desk) = (rig.page(leader).await, rig.desk(0, apart).await);
    let claim = meet(&mut page, &mut desk).await.claim;
    rig.cut(Cut::Off(apart));
    soon("an answer, by another node", desk.send_text(&claim, "still here")).await;
    // Paces: the cut, which outlasts the announcement of his move.
    sleep(Duration::from_secs(2)).await;
    rig.heal();
    rig.converged();
    for _ in 0..desk.session().lease.as_secs() + 5 {
        // Paces: a talk that outlasts a lease.
        sleep(Duration::from_secs(1)).await;
        soon("a message", page.send_text("and?")).await;
        soon("an answer", desk.send_text(&claim, "a moment")).await;
    }
    soon("end", desk.end(&claim)).await;
    assert_eq!(soon("the end", page.wait_ended()).await.exit, "served");
}
