//! Resources on three nodes.

use super::mechanism::{SECRET, files_with, signed_inbox};
use crate::serve::cluster::stand::Stand;
use crate::support::node::Answer;
use crate::support::sip::until;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn a_name_goes_to_one_tenant_and_a_node_that_was_down_gets_secrets_and_files() {
    let mut stand = Stand::of_cells(2, "", &[]);
    let leader = stand.leader();
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    for tenant in 7..10 {
        assert_eq!(stand.ask(leader, "PUT", &format!("/v1/tenants/{tenant}"), &json!({ "size": "small" })).status, 201);
    }
    for at in 0..3 {
        until("the last tenant", || (stand.ask(at, "GET", "/v1/tenants/9/policy", &json!(null)).status == 200).then_some(()));
    }
    let mut statuses: Vec<_> = std::thread::scope(|scope| {
        let put = |at: usize| {
            let (address, path, admin) =
                (stand.node(at).address(), format!("/v1/tenants/{}/resources/inbox/wanted", 7 + at), &admin);
            scope.spawn(move || Answer::of(&address, "PUT", &path, admin, "application/json", r#"{"settings":{}}"#).status)
        };
        [0, 1, 2].map(put).into_iter().map(|put| put.join().expect("an answer")).collect()
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 409, 409]);

    stand.kill(leader);
    let (next, path) = (stand.leader(), "/v1/tenants/7/resources/inbox/acme");
    let mut inbox = signed_inbox();
    inbox["files"] = json!({ "large.txt": { "text": "0123456789".repeat(100_000) } });
    until("the write", || (stand.ask(3 - leader - next, "PUT", path, &inbox).status < 300).then_some(()));
    stand.restart(leader);
    stand.leader();
    until("the inbox on the node that was down", || {
        let read = stand.ask(leader, "GET", path, &json!(null));
        (read.status == 200 && read.json()["error"].is_null()).then_some(())
    });
    stand.node(leader).customer_of("acme").await;
    assert_eq!((0..3).flat_map(|at| files_with(&stand.directory(at), SECRET)).collect::<Vec<_>>(), [""; 0]);
}
