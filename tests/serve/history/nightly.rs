//! The history at size.

use super::{Centre, customer, found, get, lin, serve, texts};
use crate::support::sip::until;
use futures_util::stream::{self, StreamExt};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::port::Ingress;
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, TenantId};

#[tokio::test(flavor = "multi_thread")]
async fn the_first_transcript_is_whole_after_three_times_the_retained_log() {
    const MESSAGES: u128 = 100;
    let centre = Centre::new(None);
    centre.site.edit("tidegate.toml", "segment_mib = 1", "retain_gib = 1");
    let server = centre.start_at(&jiff::Timestamp::now().to_string()).await;
    let base = &server.base();
    let (mut page, mut desk) = (customer(base).await, lin(&server).await);
    serve(&mut page, &mut desk, "the very first").await;
    desk.sign_out().await.expect("signed out");

    // Few words, because indexing them would take most of the test's time.
    let body = &[&b"1234567"[..], &[b'-'; 4_089]].concat();
    let visit = async |number: u128| {
        let conversation = ConversationId(number.wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
        for event in 0..=MESSAGES {
            let act = if event < MESSAGES { InboundAct::Message { body } } else { InboundAct::Leave };
            let (account, event, customer) = (AccountId(1), EventId(number << 16 | event), CustomerId::NONE);
            server
                .cells
                .accept(TenantId(1), Inbound { account, conversation, event, customer, known_n: 0, act })
                .await
                .expect("taken");
        }
    };
    stream::iter(1..=(3 << 30) / (MESSAGES * body.len() as u128)).for_each_concurrent(128, visit).await;
    // The log goes only behind the history, at the next snapshots.
    for _ in 0..2 {
        while super::ask(base, super::Site::ADMIN, "history?limit=1").json()["current"] != true {}
        serve(&mut customer(base).await, &mut lin(&server).await, "later").await;
        let (cell, applied) = (server.cells.first().cell(), server.cells.first().cell().applied());
        cell.request_snapshot();
        until("a snapshot", || (cell.status().snapshot >= applied).then_some(()));
    }
    let thirtieth = centre.site.path(&format!("data/wal-{:08x}.seg", 30));
    until("the log's start to go", || (!thirtieth.exists()).then_some(()));
    assert_eq!(texts(&get(base, &format!("conversations/{}/messages", page.conversation()))), ["the very first", "Noted"]);
    // The newest contacts are indexed first, so the first one waits for all the others.
    let metrics = || super::Answer::of(base.trim_start_matches("http://"), "GET", "/metrics", super::Site::ADMIN, "", "").text;
    let backlog = || crate::voice::metric(&metrics(), "tidegate_history_index_backlog_contacts");
    while let before @ 1.. = backlog() {
        until("indexing to go on", || (backlog() != before).then_some(()));
    }
    assert_eq!(found(base, "q=first"), [1]);
    server.drain().await.expect("drained");
}
