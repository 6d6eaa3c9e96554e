//! What an operator meets when nodes are gone: the status, a start beside a name that does not resolve, and the last node's data.

use super::stand::Stand;
use crate::serve::talk::{page_items, soon, told};
use crate::support::run::tidegate;
use crate::support::sip::until;
use tidegate_channels::client::{Begin, WebClient};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_is_rebuilt_from_its_last_node() {
    let mut stand = Stand::new();
    stand.leader();
    assert_eq!(stand.ask(0, "POST", "/v1/cells/1/lead", &serde_json::json!({})).status, 200);
    let save = |stand: &Stand, id: &str| {
        let body = serde_json::json!({ "external_ids": [id] });
        until("a majority", || {
            Some(stand.ask(stand.leader(), "POST", "/v1/tenants/1/customers", &body).status).filter(|it| *it != 503)
        })
    };
    assert_eq!(save(&stand, "before"), 201);
    let mut page = stand.node(2).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    let last = soon("a message", page.send_text("kept")).await.n;
    for at in [0, 1] {
        stand.kill(at);
        stand.empty(at);
    }
    stand.until(2, "it to be cut off", |status| status["cluster"]["unfit"].is_string());
    let said = stand.node(2).admin_request("GET", "/readyz", "", "", "").text;
    assert!(said.contains("cut off") && !said.contains("shutting down"), "{said}");
    stand.until(2, "the alert's condition", |_| stand.metrics(2).contains("\ntidegate_cluster_has_leader 0\n"));

    // The emptied nodes come back and answer, but the former leader among them leads nothing.
    (0..2).for_each(|at| stand.restart(at));
    stand.until(2, "the others to be heard", |status| status["cluster"]["unfit"].is_null());
    stand.cluster(&["status"], &[], Some(2)).ends(1, &["cluster rebuild"]);
    assert_eq!(stand.status(2)["ready"], false);
    for at in [0, 1] {
        stand.kill(at);
        stand.empty(at);
    }

    let data = stand.directory(2);
    let rebuild = || tidegate(["cluster", "rebuild", data.to_str().expect("UTF-8")]);
    rebuild().ends(3, &["in use by another process"]);
    stand.kill(2);
    rebuild().ends(0, &[]);
    stand.restart_all();
    stand.until(2, "three voters", |status| {
        status["cluster"]["voters"][2].is_string() && status["cluster"]["learners"][0].is_null()
    });
    stand.leader();
    stand.kill(2);
    let mut again = WebClient::connect(&stand.node(stand.leader()).base(), page.token(), 0).await.expect("a page");
    assert_eq!(told(&page_items(&mut again, last).await).pop().map(|(.., text)| text), Some("kept"));
    soon("a message", again.send_text("more")).await;
    assert_eq!(["before", "after"].map(|id| save(&stand, id)), [409, 201]);
}

#[test]
fn a_stopped_gateway_is_not_ready_is_no_lost_voter_and_keeps_nobody_from_starting() {
    let mut stand = Stand::new();
    stand.leader();
    let gateway = stand.add_gateway();
    let address = format!("address = \"{}\"", stand.node(gateway).address());
    stand.until(0, "the gateway to be shown as ready", |status| status["cluster"]["nodes"][gateway]["ready"] == true);
    stand.kill(gateway);
    stand.until(0, "the gateway to be shown as gone", |status| status["cluster"]["nodes"][gateway]["ready"] == false);
    stand.until(0, "one silent node that is no voter", |_| {
        let metrics = stand.metrics(0);
        metrics.contains("\ntidegate_cluster_silent_nodes 1\n") && metrics.contains("\ntidegate_cluster_silent_voters 0\n")
    });

    // A label of more than 63 letters fails without a query.
    let unknown = format!("address = \"{}.invalid:7400\"", "x".repeat(64));
    std::fs::write(stand.directory(1).with_extension("toml"), stand.configuration(1).replace(&address, &unknown)).expect("written");
    stand.kill(1);
    stand.restart(1);
    stand.leader();
}
