//! The leader is killed in the middle of conversations: another one leads, and nothing that was acknowledged is lost or changed.
//!
//! One page and one desk stand at nodes that live on, another page at the leader itself. Each has an act on its way at the moment of the
//! kill. The first two need not do anything; the third connects to another node and sends its act again under its id. At the end every
//! acknowledged text stands in the transcript once, at its number, and the node that was killed last shows the same one.

use super::stand::Stand;
use crate::serve::talk::{desk_items, meet, page_items, soon, told};
use serde_json::json;
use std::time::Instant;
use tidegate_channels::client::{Begin, WebClient};

/// Kills, by default and nightly. `TIDEGATE_ROUNDS` sets another number.
fn rounds() -> u32 {
    let default = if std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1") { 20 } else { 2 };
    std::env::var("TIDEGATE_ROUNDS").map_or(default, |rounds| rounds.parse().expect("a number"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_leader_is_replaced_and_nothing_acknowledged_is_lost() {
    let mut stand = Stand::new();
    let mut leader = stand.leader();
    let other = |leader: usize, by: usize| (leader + by) % 3;
    let mut page = stand.node(other(leader, 1)).customer().await;
    let mut desk = stand.node(other(leader, 2)).desk("Lin").await;
    let claim = meet(&mut page, &mut desk).await;
    let mut third = stand.node(leader).customer().await;
    soon("begin", third.begin(&Begin::default())).await;
    let (mut acknowledged, mut of_third) = (Vec::new(), Vec::new());
    for round in 0..rounds() {
        // Those who stand at the leader are others than in the round before.
        page.move_to(&stand.node(other(leader, 1)).base());
        soon("the page", page.resume()).await;
        desk.move_to(&stand.node(other(leader, 2)).base());
        soon("the desk", desk.resume()).await;
        third.move_to(&stand.node(leader).base());
        soon("the third", third.resume()).await;
        for message in 0..3 {
            let text = format!("customer {round}.{message}");
            acknowledged.push((soon("a message", page.send_text(&text)).await.n, "customer", text));
            let text = format!("agent {round}.{message}");
            acknowledged.push((soon("an answer", desk.send_text(&claim.claim, &text)).await.n, "agent", text));
            let text = format!("third {round}.{message}");
            of_third.push((soon("a message", third.send_text(&text)).await.n, "customer", text));
        }
        let text = format!("third {round}, unacknowledged");
        let (id, frame) = (third.fresh_id(), json!({"type": "message", "text": text}));
        let mut sent = frame.clone();
        sent["client_msg_id"] = json!(id);
        soon("a frame", third.send_raw(&sent)).await;

        let killed = leader;
        stand.kill(killed);
        let at = Instant::now();
        let text_of_page = format!("customer {round}, as the leader dies");
        let n = soon("a message that no leader took", page.send_text(&text_of_page)).await.n;
        println!("round {round}: the next acknowledgement came {} ms after the kill", at.elapsed().as_millis());
        acknowledged.push((n, "customer", text_of_page));
        let text_of_desk = format!("agent {round}, after it");
        let n = soon("an answer", desk.send_text(&claim.claim, &text_of_desk)).await.n;
        acknowledged.push((n, "agent", text_of_desk));

        leader = stand.leader();
        assert_ne!(leader, killed);
        third.move_to(&stand.node(leader).base());
        soon("the third at another node", third.resume()).await;
        of_third.push((soon("the same message again", third.submit(frame, &id)).await.n, "customer", text));

        // The one that was killed comes back and catches up.
        let applied = stand.status(leader)["cell"]["applied"].as_u64().expect("a number");
        stand.restart(killed);
        stand.until(killed, "the killed node to catch up", |status| {
            status["cell"]["applied"].as_u64() >= Some(applied) && status["ready"] == true
        });
    }
    for (client, mut expected) in [(&mut page, acknowledged), (&mut third, of_third)] {
        expected.sort();
        let last = expected.last().expect("texts").0;
        for at in 0..3 {
            // From the beginning, at every node: also at those that were killed.
            let mut again = again(&stand, at, client).await;
            let items = page_items(&mut again, last).await;
            let spoken: Vec<_> = told(&items).into_iter().filter(|(_, kind, _)| matches!(*kind, "customer" | "agent")).collect();
            let texts: Vec<_> = expected.iter().map(|(n, kind, text)| (*n, *kind, text.as_str())).collect();
            assert_eq!(spoken, texts, "node {at}");
        }
    }
    let last = soon("a last message", page.send_text("thank you")).await.n;
    assert!(told(&desk_items(&mut desk, last).await).iter().any(|(_, _, text)| *text == "thank you"));
    soon("end", desk.end(&claim.claim)).await;
    assert_eq!(soon("the end", page.wait_ended()).await.exit, "served");
}

/// The same conversation from its first item, at a node.
async fn again(stand: &Stand, at: usize, client: &WebClient) -> WebClient {
    let again = WebClient::connect(&stand.node(at).base(), client.token(), 0).await.expect("a page");
    assert_eq!(again.conversation(), client.conversation());
    again
}
