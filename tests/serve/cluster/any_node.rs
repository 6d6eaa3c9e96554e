//! Behind a load balancer each request reaches another node, and every node answers alike.

use super::stand::Stand;
use super::webhooks::streamed;
use crate::serve::mail::{Smtp, WEI, letter, threads};
use crate::serve::talk::{meet, soon, take};
use crate::support::mail::MailServers;
use crate::support::node::PATIENCE;
use serde_json::json;
use tidegate_channels::client::http::{NewVisitor, open_session, send};
use tidegate_channels::client::{Begin, ClientError, DeskEvent, WebClient, WebEvent};

fn settled(stand: Stand) -> Stand {
    stand.leader();
    for at in 0..3 {
        stand.until(at, "the newest routing logic", |status| status["tenants"][0]["version"] == tidegate_core::SEM_VERSION);
        stand.until(at, "the configuration", |_| stand.directory(at).join("configuration.json").exists());
    }
    stand
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_one_node_has_acknowledged_the_next_one_reads() {
    let stand = settled(Stand::new());
    let bearer = format!("Bearer {}", std::fs::read_to_string(stand.token_file()).expect("a token").trim());
    for round in 1..=24 {
        let [first, second] = [round % 3, (round + 1 + round / 3 % 2) % 3];
        let task = json!({ "account": 1, "reference": format!("r{round}"), "attributes": { "n": round } });
        let headers =
            [("authorization", &*bearer), ("content-type", "application/json"), ("idempotency-key", &format!("k{round}"))];
        let base = stand.node(first).base();
        let created = soon("a task", send(&base, "POST", "/v1/tenants/1/contacts", &headers, task.to_string().into_bytes())).await;
        assert_eq!(created.0, 201, "{}", created.1);
        let path = format!("/v1/tenants/1/contacts/{round}");
        assert_eq!(stand.get(second, &path)["attributes"]["n"], round);
        assert_eq!(stand.ask(second, "PATCH", &path, &json!({ "class": "gold" })).status, 200);
        assert_eq!(stand.get(first, &path)["class"], "gold");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_and_typing_reach_the_other_nodes() {
    let stand = settled(Stand::new());
    let visitor = NewVisitor { inbox: "shop".into(), name: Some("Wei".into()), ..NewVisitor::default() };
    let session = soon("a session", open_session(&stand.node(0).base(), &visitor)).await;
    let mut page = soon("a page", WebClient::connect(&stand.node(1).base(), &session.token, 0)).await;
    soon("begin", page.begin(&Begin::default())).await;
    let mut desk = stand.node(2).desk("Lin").await;
    soon("ready", desk.ready()).await;
    let offer = loop {
        if let DeskEvent::Offered(offer) = soon("an offer", desk.next_event()).await {
            break offer;
        }
    };
    assert_eq!(offer.customer, "Wei");
    soon("accept", desk.accept(&offer.offer)).await;
    soon("an agent", page.wait_assigned()).await;
    // Every node knows who serves the customer by the time that it has a later message.
    let claim = offer.offer;
    soon("a message", desk.send_text(&claim, "Hello")).await;
    soon("a message", page.send_text("Hello")).await;
    soon("typing", page.typing()).await;
    while !matches!(soon("the customer's typing", desk.next_event()).await, DeskEvent::Typing { .. }) {}
    soon("typing", desk.typing(&claim)).await;
    while !matches!(soon("the agent's typing", page.next_event()).await, WebEvent::Typing { .. }) {}
}

#[test]
fn a_mail_thread_stays_whole_across_nodes_and_restarts() {
    let servers = MailServers::start();
    let mut stand = settled(Stand::with(&servers.mailbox("smtp.listen = '127.0.0.1:0'"), &[]));
    let send = |stand: &Stand, at: usize, from: &str, id: &str, headers: &[&str]| {
        let mut client = Smtp::connect(stand.node(at).line["smtp"].as_str().expect("a listener"));
        assert!(client.send(from, &letter(from, id, headers, id)).starts_with("250"));
    };
    send(&stand, 0, WEI, "k1", &["Subject: Kettle"]);
    send(&stand, 0, WEI, "k2", &["Subject: Re: Kettle", "In-Reply-To: <k1@customer.example>"]);
    send(&stand, 1, WEI, "k3", &["Subject: Re: Kettle", "In-Reply-To: <k2@customer.example>"]);
    send(&stand, 2, WEI, "k4", &["Subject: Re: Kettle"]);
    stand.kill(0);
    stand.restart(0);
    stand.leader();
    send(&stand, 0, WEI, "k5", &["Subject: Re: Kettle", "In-Reply-To: <k4@customer.example>"]);
    send(&stand, 1, "ann@customer.example", "a1", &["Subject: Re: Kettle", "In-Reply-To: <k2@customer.example>"]);
    let expected = [vec!["Kettle\n\nk1", "k2", "k3", "k4", "k5"], vec!["Re: Kettle\n\na1"]];
    assert_eq!(threads(|path| stand.get(2, path)), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_rolling_restarts_a_refilled_node_has_all_events_and_explains_a_waiting_contact() {
    let mut stand = settled(Stand::new());
    let mut page = stand.node(0).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("first")).await;
    // A leader that still has the log's beginning refills the node from there. This test needs a refill from a snapshot.
    let mut explained = json!(null);
    for _ in 0..4 {
        for at in (0..3).cycle().take(9) {
            assert!(stand.nodes[at].take().expect("it runs").terminate().0.success());
            stand.restart(at);
            stand.leader();
        }
        stand.kill(2);
        stand.empty(2);
        stand.restart(2);
        stand.leader();
        explained = stand.get(2, "/v1/tenants/1/contacts/1/explanation");
        if explained["whole"] == false {
            break;
        }
    }
    assert!(explained["whole"] == false && explained.to_string().contains("signed_out"), "{explained}");
    let mut page = soon("a page", WebClient::connect(&stand.node(2).base(), page.token(), 0)).await;
    let last = soon("a message", page.send_text("last")).await.n;
    let texts = |at| streamed(&stand, at, |event| event["data"]["n"] == last).len();
    assert_eq!([texts(0), texts(2)], [2, 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_offer_to_a_desk_that_died_with_its_node_goes_to_a_colleague() {
    let (mut stand, ()) = Stand::prepared(|files, _| {
        let policy = files[0].with_file_name("policy.toml");
        let text = std::fs::read_to_string(&policy).expect("a policy");
        std::fs::write(policy, text.replace("offer_timeout = \"20s\"", "offer_timeout = \"10min\"")).expect("written");
        for file in files {
            let text = std::fs::read_to_string(file).expect("a configuration");
            std::fs::write(file, format!("desk.lease_s = 600\n{text}")).expect("written");
        }
    });
    let leader = stand.leader();
    let dying = (leader + 1) % 3;
    // The best agent for support, and the second best.
    let (mut chen, mut wang) = (stand.node(dying).desk("Chen").await, stand.node(leader).desk("Wang").await);
    soon("ready", chen.ready()).await;
    soon("ready", wang.ready()).await;
    stand.kill(dying);
    let mut page = stand.node(leader).customer().await;
    soon("begin", page.begin(&Begin { queue: Some("support".into()), ..Begin::default() })).await;
    take(&mut wang).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_for_a_token_makes_one_wherever_it_is_repeated() {
    let stand = settled(Stand::new());
    let bearer = format!("Bearer {}", std::fs::read_to_string(stand.token_file()).expect("a token").trim());
    let headers = [("authorization", &*bearer), ("content-type", "application/json"), ("idempotency-key", "k1")];
    let create = async |at: usize, role: &str| {
        let body = json!({ "name": "shop", "role": role }).to_string().into_bytes();
        soon("a token", send(&stand.node(at).base(), "POST", "/v1/tokens", &headers, body)).await
    };
    let (first, repeated) = (create(0, "viewer").await, create(1, "viewer").await);
    assert_eq!((first.0, repeated.0), (201, 201));
    assert_eq!(create(2, "operator").await.0, 422);
    let tokens = stand.get(2, "/v1/tokens")["tokens"].clone();
    assert_eq!(tokens.as_array().map(Vec::len), Some(1), "{tokens}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_at_another_node_gets_the_first_response_and_undoes_nothing() {
    let stand = settled(Stand::new());
    let bearer = format!("Bearer {}", std::fs::read_to_string(stand.token_file()).expect("a token").trim());
    let write = async |at: usize, method: &str, path: &str, key: &str, body: &serde_json::Value| {
        let headers = [("authorization", &*bearer), ("content-type", "application/json"), ("idempotency-key", key)];
        let path = format!("/v1/tenants/1/{path}");
        soon("a write", send(&stand.node(at).base(), method, &path, &headers, body.to_string().into_bytes())).await
    };
    let [older, newer] = ["Ada", "Ada Park"].map(|name| json!({ "name": name }));
    let first = write(0, "PUT", "agents/77", "k1", &older).await;
    assert_eq!((first.0, write(0, "PUT", "agents/77", "k2", &newer).await.0), (200, 200), "{}", first.1);
    assert_eq!(write(1, "PUT", "agents/77", "k1", &older).await, first);
    assert_eq!(stand.get(2, "/v1/tenants/1/agents/77")["name"], "Ada Park");
    assert_eq!(write(2, "PUT", "agents/77", "k1", &newer).await.0, 422);

    assert_eq!(write(0, "POST", "contacts", "k3", &json!({ "account": 1, "reference": "r1" })).await.0, 201);
    let reason = json!({ "reason": "duplicate" });
    let first = write(1, "POST", "contacts/1/cancel", "k4", &reason).await;
    assert_eq!(first.0, 200, "{}", first.1);
    assert_eq!(write(2, "POST", "contacts/1/cancel", "k4", &reason).await, first);
}

#[test]
fn the_first_administrators_link_works_at_every_node_and_only_once() {
    let stand = settled(Stand::new());
    let link = stand.node(0).line["first_admin_link"].as_str().expect("a link");
    let code = link.split(['=', '&']).nth(1).expect("a code");
    let accept = |at: usize, code: &str, login: &str| {
        let body = json!({ "invitation": code, "login": login, "password": "correct horse battery" }).to_string();
        stand.node(at).admin_request("POST", "/v1/auth/invitation", "", "application/json", &body).status
    };
    assert_eq!(accept(1, &format!("1{}", &code[1..]), "ada"), 401, "a later expiry breaks the signature");
    assert_eq!(accept(1, code, "ada"), 200);
    assert_eq!([0, 1, 2].map(|at| accept(at, code, "bob")), [401; 3]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_at_another_node_replaces_the_first() {
    let stand = settled(Stand::new());
    let mut first = stand.node(0).desk("Lin").await;
    let mut second = stand.node(1).desk("Lin").await;
    let ended = async {
        loop {
            if let Err(error) = first.next_event().await {
                break error;
            }
        }
    };
    assert!(matches!(tokio::time::timeout(PATIENCE, ended).await, Ok(ClientError::Replaced)));
    drop(first);
    let mut page = stand.node(2).customer().await;
    meet(&mut page, &mut second).await;
}
