//! What a cluster decided is found again in the twin, from the log of any of its nodes: also when leaders changed in between.
//!
//! The twin reads each node's own disk. Its decisions must be the same on all three, and every digest that the log carries must be the
//! twin's own, which `replay` checks.

use super::stand::Stand;
use crate::serve::talk::soon;
use crate::support::run::tidegate;
use serde_json::Value;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_of_every_node_replays_to_the_same_decisions() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (mut page, mut desk, claim) = stand.talk(leader, "Chen").await;
    stand.kill(leader);
    soon("a message", page.send_text("one")).await;
    soon("an answer", desk.send_text(&claim.claim, "two")).await;
    soon("end", desk.end(&claim.claim)).await;
    assert_eq!(soon("the end", page.wait_ended()).await.exit, "served");
    stand.restart(leader);
    let applied = stand.status(stand.leader())["cell"]["applied"].as_u64().expect("a number");
    for at in 0..3 {
        stand.until(at, "it to have everything", |status| status["cell"]["applied"].as_u64() >= Some(applied));
    }
    let running: Vec<_> = stand.nodes.iter_mut().map(|node| node.take().expect("it runs")).collect();
    for node in running {
        let (status, said) = tokio::task::spawn_blocking(move || node.terminate()).await.expect("joined");
        assert_eq!(status.code(), Some(0), "{said}");
    }
    let mut told = Vec::new();
    for at in 0..3 {
        let directory = stand.directory(at);
        let shown = directory.to_str().expect("UTF-8");
        let replayed = tidegate(["replay", shown, "--json"]).ends(0, &[]);
        let replayed: Value = serde_json::from_str(&replayed.out).expect("JSON");
        assert_eq!(replayed["unreadable"], serde_json::json!([]));
        let tenant = &replayed["tenants"][0];
        assert!(tenant["decisions"].as_u64() >= Some(1) && tenant["exits"]["served"] == 1, "{replayed}");
        told.push(tenant["decisions_digest"].clone());
        tidegate(["journal", "verify", shown]).ends(0, &[]);
        let why = tidegate(["explain", "1", "--dir", shown, "--json"]).ends(0, &[]);
        assert!(why.out.contains("candidates"), "{}", why.out);
    }
    assert!(told.iter().all(|digest| *digest == told[0]), "{told:?}");
}
