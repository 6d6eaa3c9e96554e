//! The rules of video signalling: consent, who gets the other side's description, and what ends a session.

use super::configured::Site;
use super::shards::stand::{Plan, Stand};
use super::talk::{meet, soon, take};
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};
use std::time::UNIX_EPOCH;
use tidegate_channels::client::WebClient;

const STORE: &str = "/v1/tenants/1/resources/inbox/store";
const OFFER: &str = "v=0\r\nc=IN IP4 192.0.2.7\r\n";

/// One page of a customer or an agent.
#[derive(Clone)]
struct Tab {
    address: String,
    token: String,
    client: &'static str,
    /// Only an agent names it.
    conversation: Option<String>,
}

impl Tab {
    fn customer(node: &Node, page: &WebClient) -> Self {
        Self { address: node.address(), token: page.token().into(), client: "first-tab", conversation: None }
    }

    fn agent(node: &Node, name: &str, page: &WebClient) -> Self {
        let agent = node.line["agents"].as_array().expect("agents").iter().find(|agent| agent["name"] == name);
        Self::with_token(node, agent.expect("the agent"), page)
    }

    fn with_token(node: &Node, holder: &Value, page: &WebClient) -> Self {
        let token = holder["token"].as_str().expect("a token").into();
        Self { token, conversation: Some(page.conversation().into()), ..Self::customer(node, page) }
    }

    fn post(&self, action: &str, mut body: Value) -> Answer {
        (body["action"], body["client"]) = (json!(action), json!(self.client));
        let mut path = "/v1/web/video";
        if let Some(conversation) = &self.conversation {
            (body["conversation"], path) = (json!(conversation), "/v1/desk/video");
        }
        Answer::of(&self.address, "POST", path, &self.token, "application/json", &body.to_string())
    }

    #[track_caller]
    fn ok(&self, action: &str, body: Value) -> Value {
        let answer = self.post(action, body);
        assert_eq!(answer.status, 200, "{}", answer.text);
        answer.json()
    }

    /// Starts a video with the other side, and returns its number.
    #[track_caller]
    fn start(&self, other: &Self) -> Value {
        let video = self.ok("request", json!({}))["video"].clone();
        assert_eq!(other.ok("accept", json!({ "video": video }))["state"], "active");
        video
    }
}

fn put_store(node: &Node, video: Value) -> Answer {
    let secrets = if video["ice"]["secret_file"] == "turn" { json!({ "turn": "k7Qw2vXn9Lp4" }) } else { json!({}) };
    let body = json!({ "settings": { "video": video }, "secrets": secrets });
    node.admin_request("PUT", STORE, Site::ADMIN, "application/json", &body.to_string())
}

fn start(site: &Site) -> Node {
    let node = site.start();
    let ice = json!({ "urls": ["turn:127.0.0.1"], "secret_file": "turn", "credential_life_s": 600, "relay_only": true });
    let made = put_store(&node, json!({ "enabled": true, "ice": ice }));
    assert!(made.status < 300, "{}", made.text);
    node
}

/// The video events that the customer can read, each with its cause or its side.
fn events(tab: &Tab) -> Vec<String> {
    let answer = Answer::of(&tab.address, "GET", "/v1/web/transcript?wait_s=0", &tab.token, "", "");
    assert!(!answer.text.contains("192.0.2.7") && !answer.text.contains("-tab"), "{}", answer.text);
    let words = |item: &Value| Some(format!("{} {}", item["event"].as_str()?, item["why"].as_str().or(item["by"].as_str())?));
    answer.json()["items"].as_array().expect("items").iter().filter_map(words).collect()
}

#[tokio::test]
async fn only_the_owner_and_the_tab_that_consented_exchange_descriptions_until_a_transfer() {
    let site = Site::new();
    let node = start(&site);
    let (mut page, mut desk) = (node.customer_of("store").await, node.desk("Lin").await);
    let (customer, lin, chen) = (Tab::customer(&node, &page), Tab::agent(&node, "Lin", &page), Tab::agent(&node, "Chen", &page));
    customer.post("request", json!({})).problem(409, "wrong-state");
    let claim = meet(&mut page, &mut desk).await.claim;

    let asked = lin.ok("request", json!({}));
    let video = &asked["video"];
    assert_eq!(asked, json!({ "available": true, "video": video, "state": "requested" }), "no credentials before consent");
    assert_eq!(lin.ok("request", json!({})), asked, "a retry");
    let (this, offer) = (|| json!({ "video": video }), || json!({ "video": video, "sdp": OFFER }));
    lin.post("accept", this()).problem(409, "wrong-state");
    lin.post("describe", offer()).problem(409, "wrong-state");

    let now_s = || UNIX_EPOCH.elapsed().expect("a clock").as_secs();
    let (before, ice) = (now_s(), customer.ok("accept", this())["ice"].clone());
    let expiry = ice["ice_servers"][0]["username"].as_str().and_then(|name| name.split(':').next()?.parse::<u64>().ok());
    assert!((before..=now_s()).contains(&(expiry.expect("an expiry") - 600)) && ice["relay_only"] == true, "{ice}");
    lin.post("describe", json!({ "video": video, "sdp": "v=0 你好" })).problem(422, "bad-field");
    lin.ok("describe", offer());
    assert_eq!(customer.ok("status", json!({}))["sdp"], OFFER);

    let second = Tab { client: "second-tab", ..customer.clone() };
    assert_eq!(second.ok("status", json!({})), json!({ "available": true, "video": video, "state": "active" }));
    for (action, body) in [("accept", this()), ("describe", offer()), ("request", json!({}))] {
        second.post(action, body).problem(409, "wrong-state");
    }
    customer.ok("describe", offer());
    chen.post("status", json!({})).problem(403, "foreign-conversation");

    let mut other = node.desk("Chen").await;
    soon("a transfer", desk.transfer_to_seat(&claim, "2")).await;
    let claim = take(&mut other).await.claim;
    assert_eq!(lin.ok("status", json!({})), json!({ "available": false, "video": video, "state": "ended" }));
    assert_eq!(chen.ok("status", json!({})), json!({ "available": true }), "consent is not handed on");
    lin.post("request", json!({})).problem(403, "foreign-conversation");

    let video = customer.start(&chen);
    soon("the end", other.end(&claim)).await;
    for tab in [&chen, &customer] {
        assert_eq!(tab.ok("end", json!({ "video": video }))["state"], "ended");
    }
    let expected =
        ["requested agent", "accepted customer", "ended reassigned", "requested customer", "accepted agent", "ended closed"];
    assert_eq!(events(&customer), expected);
    let path = format!("/v1/tenants/1/conversations/{}/messages", page.conversation());
    let text = node.admin_request("GET", &path, Site::ADMIN, "", "").text;
    assert!(text.contains("The customer consented") && !text.contains("192.0.2.7"), "{text}");
}

#[tokio::test]
async fn an_inbox_turns_video_on_and_off_and_a_customers_requests_are_limited() {
    let site = Site::new();
    let node = start(&site);
    for (ice, field) in [
        (json!({ "urls": ["turn://127.0.0.1"], "secret_file": "turn" }), "urls/0"),
        (json!({ "urls": ["turn:127.0.0.1"] }), "secret_file"),
        (json!({ "urls": ["turn:127.0.0.1"], "secret_file": site.path("policy.toml") }), "secret_file"),
        (json!({ "urls": ["stun:127.0.0.1"], "relay_only": true }), "relay_only"),
        (json!({ "credential_life_s": 1 }), "credential_life_s"),
    ] {
        let refused = put_store(&node, json!({ "ice": ice }));
        assert!(refused.status == 422 && refused.text.contains(&format!("/settings/video/ice/{field}")), "{}", refused.text);
    }
    let offered =
        |inbox: &str| node.admin_request("GET", &format!("/v1/web/inbox?inbox={inbox}"), "", "", "").json()["video"] == true;
    assert!(offered("store") && !offered("shop"));
    let (mut page, mut desk) = (node.customer_of("store").await, node.desk("Lin").await);
    meet(&mut page, &mut desk).await;
    let (customer, lin) = (Tab::customer(&node, &page), Tab::agent(&node, "Lin", &page));
    for _ in 0..20 {
        let this = json!({ "video": customer.ok("request", json!({}))["video"] });
        lin.ok("decline", this.clone());
        lin.post("accept", this).problem(409, "wrong-state");
    }
    customer.post("request", json!({})).problem(429, "too-many");
    let video = lin.start(&customer);
    assert!(put_store(&node, json!({ "enabled": false })).status < 300);
    assert_eq!(customer.ok("status", json!({})), json!({ "available": false, "video": video, "state": "ended" }));
    lin.post("request", json!({})).problem(403, "forbidden");
}

#[tokio::test]
async fn a_chat_does_not_time_out_during_video_and_does_afterwards() {
    let site = Site::new();
    site.edit("tidegate.toml", "sales = 4", "sales = 8");
    site.edit("policy.toml", "last_seat_within", "idle_close_after = '3s'\nlast_seat_within");
    let node = start(&site);
    let (mut page, mut silent, mut desk) =
        (node.customer_of("store").await, node.customer_of("store").await, node.desk("Lin").await);
    meet(&mut page, &mut desk).await;
    let (customer, lin) = (Tab::customer(&node, &page), Tab::agent(&node, "Lin", &page));
    let video = lin.start(&customer);
    let mut other = node.desk("Chen").await;
    meet(&mut silent, &mut other).await;
    assert_eq!(soon("the end of a later chat", silent.wait_ended()).await.exit, "timed_out");
    assert_eq!(customer.ok("status", json!({}))["state"], "active");
    customer.ok("end", json!({ "video": video }));
    assert_eq!(soon("the end", page.wait_ended()).await.exit, "timed_out");
}

#[tokio::test]
async fn sides_on_different_nodes_connect_and_of_two_tabs_one_consents() {
    let mut stand = Stand::start(Plan::of(&[3], 1));
    stand.ok("s1a", "PUT", STORE, &json!({ "settings": { "video": { "enabled": true } } }));
    let offers_video = |name: &String| stand.ask(name, "GET", "/v1/web/inbox?inbox=store", &Value::Null).json()["video"] == true;
    stand.until("the inbox on every node", || stand.names().iter().all(offers_video));
    let leader = stand.leader(1);
    let followers: Vec<_> = stand.nodes_of(1).into_iter().filter(|name| *name != leader).collect();
    let (mut page, mut desk) = (stand.node("e1").customer_of("store").await, stand.desk(&followers[0], 1, 1).await);
    meet(&mut page, &mut desk).await;
    let token = stand.ok("s1a", "POST", "/v1/tenants/1/seats/1/token", &json!({}));
    let agent = Tab::with_token(stand.node(&followers[0]), &token, &page);
    let tabs =
        [Tab::customer(stand.node("e1"), &page), Tab { client: "second-tab", ..Tab::customer(stand.node(&followers[1]), &page) }];
    let video = &agent.ok("request", json!({}))["video"];
    let statuses = std::thread::scope(|scope| {
        let threads = tabs.each_ref().map(|tab| scope.spawn(move || tab.post("accept", json!({ "video": video })).status));
        threads.map(|thread| thread.join().expect("an answer"))
    });
    assert!(statuses == [200, 409] || statuses == [409, 200], "{statuses:?}");
    let customer = Tab { client: tabs[usize::from(statuses[1] == 200)].client, ..tabs[0].clone() };
    let long = (0..1_200).fold(OFFER.to_owned(), |sdp, line| format!("{sdp}a=x:{line}\r\n"));
    agent.ok("describe", json!({ "video": video, "sdp": long }));
    assert_eq!(customer.ok("describe", json!({ "video": video, "sdp": OFFER }))["sdp"], long);
    stand.kill(&leader);
    stand.until("the session under a new leader", || agent.post("status", json!({})).json()["sdp"] == OFFER);
}
