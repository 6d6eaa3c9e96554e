//! One trace a contact, whoever has led meanwhile.

use super::stand::Stand;
use crate::serve::talk::{soon, take};
use crate::serve::traces::{Rotel, spans_of};
use std::collections::BTreeSet;
use tidegate_channels::client::Begin;
use tidegate_model::{ContactId, TenantId};
use tidegate_router::traces::trace_id;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_contact_that_outlives_its_leader_has_one_trace() {
    let Ok(program) = std::env::var("TIDEGATE_OTLP_COLLECTOR") else {
        return println!("SKIPPED: TIDEGATE_OTLP_COLLECTOR names no collector (./verify installs rotel)");
    };
    let rotel = Rotel::start(&program);
    let mut stand = Stand::with(&format!("\n[traces]\nendpoint = \"http://127.0.0.1:{}\"\n", rotel.port), &[]);
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let mut page = stand.node(second).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("hello")).await;
    stand.kill(leader);
    stand.leader();
    let mut desk = stand.node(third).desk("Lin").await;
    soon("ready", desk.ready()).await;
    let claim = take(&mut desk).await;
    // The root ends last, and only whoever leads sends it.
    let spans = spans_of(&rotel.until("Name           : contact"));
    let trace = trace_id(TenantId(1), ContactId(claim.contact)).to_string();
    assert!(spans.iter().all(|span| span[0] == trace), "{trace}: {spans:#?}");
    let names: Vec<&str> = spans.iter().map(|span| span[3].as_str()).collect();
    assert!(names.ends_with(&["offer", "accept", "contact"]), "{names:?}");
    let numbers: BTreeSet<&str> = spans.iter().map(|span| span[2].as_str()).collect();
    assert_eq!(numbers.len(), spans.len(), "none comes from two nodes: {spans:#?}");
    for node in stand.nodes.into_iter().flatten() {
        assert!(node.terminate().0.success());
    }
    // Whoever drains sends what he has first: the others had nothing.
    assert_eq!(spans_of(&rotel.rest()).len(), 0);
}
