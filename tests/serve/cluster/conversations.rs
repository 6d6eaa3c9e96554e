//! A snoozed conversation outlives the leader, and wakes for its assignee at another node. A mention reaches a colleague there.

use super::stand::Stand;
use crate::serve::access::until;
use crate::serve::conversations::{policy, returned};
use crate::serve::inbox::{mine_changes, note};
use crate::serve::talk::{meet, soon};
use crate::serve::workplace::{get, ok};
use serde_json::json;
use tidegate_channels::client::{DeskClient, WebClient};

#[tokio::test(flavor = "multi_thread")]
async fn a_pending_conversation_outlives_the_leader_and_wakes_for_its_assignee() {
    let mut stand = Stand::with("", &[("policy.toml", &policy("assignee_wait = '1h'"))]);
    let token = &std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let leader = stand.leader();
    let (one, other) = ((leader + 1) % 3, (leader + 2) % 3);
    for at in [one, other] {
        until(stand.node(at), token, "agents/2", "/name", "Chen").await;
        stand.until(at, "the newest routing logic", |_| {
            stand.get(at, "/v1/status")["tenants"][0]["version"] == tidegate_core::SEM_VERSION
        });
    }
    // These clients repeat a command while there is no leader.
    let session = stand.node(one).customer().await.token().to_owned();
    let mut page = soon("a page", WebClient::among(&[stand.node(one).base(), stand.node(other).base()], &session, 0)).await;
    let link = crate::serve::access::link(stand.node(other), "Lin").expect("a link");
    let mut lin = soon("a desk", DeskClient::among(&[stand.node(other).base(), stand.node(one).base()], &link)).await;
    soon("ready", lin.ready()).await;
    let claim = meet(&mut page, &mut lin).await;
    soon("an answer", lin.send_text(&claim.claim, "What is the order's number?")).await;
    let mut wang = stand.node(one).desk("Wang").await;
    soon("watch", wang.watch_lists()).await;
    mine_changes(&mut wang).await;
    let n = note(&mut lin, &claim, "@Wang, is it sent?").await;
    ok(stand.node(other), &link, "PUT", &format!("desk/conversations/{}/mentions", claim.conversation), json!({ "n": n }));
    mine_changes(&mut wang).await;
    let wangs = crate::serve::access::link(stand.node(one), "Wang").expect("a link");
    assert_eq!(get(stand.node(one), &wangs, "desk/mentions")["mentions"][0]["text"], "@Wang, is it sent?");
    soon("snooze", lin.snooze(&claim.claim, None)).await;
    let _chen = stand.node(one).desk("Chen").await;
    stand.kill(leader);
    stand.leader();
    until(stand.node(one), token, "seats/1/conversations", "/conversations/0/assignment/status", "pending").await;
    soon("a reply", page.send_text("4711")).await;
    assert_eq!(returned(&mut lin).await.contact, claim.contact);
}
