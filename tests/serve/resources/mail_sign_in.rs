//! A mailbox's OAuth sign-in on three nodes, with a mock provider, and Dovecot as its mail server.

use super::mail::{LOOPBACK, MAILBOX, assert_not_below, at, support};
use crate::serve::cluster::stand::Stand;
use crate::serve::mail::{WEI, letter};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::mail::{MailServers, PASSWORD, SUPPORT, eventually};
use crate::support::node::{Node, PATIENCE};
use axum::http::StatusCode;
use data_encoding::BASE64URL_NOPAD;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tidegate_harness::http::Request;

const CLIENT_SECRET: &str = "the-client-secret";
/// How every refresh token begins.
const REFRESH: &str = "refresh-token-";

/// It takes a code once, with the verifier and the redirect URI of its request. Each refresh token gives the next.
#[derive(Default)]
struct Provider {
    /// The query of the authorization request that the code is for.
    request: Option<BTreeMap<String, String>>,
    issued: usize,
    /// The number of each refresh token that was used.
    used: Vec<usize>,
}

impl Provider {
    fn token(&mut self, form: &str) -> (StatusCode, String) {
        let form = fields(form);
        let field = |name: &str| form.get(name).map_or("", String::as_str);
        let is_valid = if field("grant_type") == "authorization_code" {
            let challenge = BASE64URL_NOPAD.encode(&Sha256::digest(field("code_verifier")));
            let fits = |asked: &mut BTreeMap<String, String>| {
                field("code") == code() && asked["code_challenge"] == challenge && asked["redirect_uri"] == field("redirect_uri")
            };
            self.request.take_if(fits).is_some()
        } else {
            field("refresh_token").strip_prefix(REFRESH).and_then(|n| n.parse().ok()).map(|n| self.used.push(n)).is_some()
        };
        if !is_valid || field("client_secret") != CLIENT_SECRET {
            let said = format!("<b>{}</b> is not known", field("client_secret"));
            return (StatusCode::BAD_REQUEST, json!({ "error": "invalid_grant", "error_description": said }).to_string());
        }
        self.issued += 1;
        let refresh = format!("{REFRESH}{}", self.issued);
        (StatusCode::OK, json!({ "access_token": PASSWORD, "expires_in": 3_600, "refresh_token": refresh }).to_string())
    }
}

/// As long as Microsoft's.
fn code() -> String {
    "c".repeat(1_800)
}

fn fields(form: &str) -> BTreeMap<String, String> {
    let decode = |value| percent_encoding::percent_decode_str(value).decode_utf8_lossy().into_owned();
    form.split('&').filter_map(|pair| pair.split_once('=')).map(|(name, value)| (name.to_owned(), decode(value))).collect()
}

/// The status and the page that a browser gets when it returns to a node.
fn come_back(node: &Node, query: &str) -> (u16, String) {
    let request = Request::new(&node.address(), "GET", &format!("/v1/auth/email/callback?{query}")).header("accept", "text/html");
    let response = request.close().timeout(PATIENCE).send(&node.address()).expect("an answer");
    (response.status, response.body)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sign_in_begins_at_one_node_and_ends_at_another_and_its_tokens_stay_secret() {
    let provider = Arc::new(Mutex::new(Provider::default()));
    let (shared, socket) = (Arc::clone(&provider), tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port"));
    let base = format!("http://{}", socket.local_addr().expect("an address"));
    let token = move |form: String| async move { shared.lock().expect("a lock").token(&form) };
    tokio::spawn(axum::serve(socket, axum::Router::new().route("/token", axum::routing::post(token))).into_future());
    let (servers, mut stand) = (MailServers::start(), Stand::with(LOOPBACK, &[]));
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let leader = stand.leader();
    let (first, second) = (stand.node((leader + 1) % 3), stand.node((leader + 2) % 3));

    let mut mailbox = at(&servers);
    mailbox["secrets"]["client"] = json!(CLIENT_SECRET);
    mailbox["settings"]["oauth"] = json!({
        "provider": "google", "authorize_url": format!("{base}/authorize"), "token_url": format!("{base}/token"),
        "client_id": "shop", "client_secret_file": "client", "refresh_token_file": format!("{REFRESH}{}", "pasted".repeat(10)),
    });
    ask(first, &admin, "PUT", MAILBOX, mailbox.clone()).problem(422, "invalid-resource");
    mailbox["settings"]["oauth"]["refresh_token_file"] = json!("refresh");
    ok(first, &admin, "PUT", MAILBOX, mailbox.clone());
    for at in 0..3 {
        let waits = |own: Value| own["state"] == "failing" && own["last_error"].to_string().contains("waits for its sign-in");
        stand.until(at, "the wait for the sign-in", |status| waits(support(status)));
    }
    let begin = || {
        let begun = ok(first, &admin, "POST", &format!("{MAILBOX}/authorize"), Value::Null);
        let request = fields(text(&begun["url"]).strip_prefix(&format!("{base}/authorize?")).expect("the provider's page"));
        assert_eq!(request["redirect_uri"], format!("{}/v1/auth/email/callback", first.base()));
        let asked = ["scope", "access_type", "prompt", "login_hint", "code_challenge_method"].map(|name| request[name].as_str());
        assert_eq!(asked, ["https://mail.google.com/", "offline", "consent", SUPPORT, "S256"]);
        provider.lock().expect("a lock").request.insert(request)["state"].clone()
    };
    let refused = |node: &Node, query: &str, cause: &str| {
        let (status, page) = come_back(node, query);
        assert!(status == 401 && page.contains("邮箱未连接") && page.contains(cause), "{status} {page}");
    };

    let state = begin();
    refused(second, &format!("state={state}&error=access_denied"), "access_denied");
    refused(second, &format!("state={state}&code=wrong"), "&lt;b&gt;&lt;secret&gt;&lt;/b&gt; is not known");
    refused(second, &format!("state=AAAA{}&code={}", &state[4..], code()), "did not begin here");
    mailbox["settings"]["oauth"]["client_id"] = json!("another");
    ok(second, &admin, "PUT", MAILBOX, mailbox.clone());
    refused(second, &format!("state={state}&code={}", code()), "settings have changed");
    mailbox["settings"]["oauth"]["client_id"] = json!("shop");
    for node in [second, first] {
        ok(node, &admin, "PUT", MAILBOX, mailbox.clone());
    }

    servers.put(1, letter(WEI, "a", &[], "One.").as_bytes(), false);
    let query = format!("state={}&code={}&session_state=x", begin(), code());
    let (status, page) = come_back(second, &query);
    assert!(status == 200 && ["is connected", "邮箱已连接", SUPPORT].iter().all(|words| page.contains(words)), "{page}");
    refused(second, &query, "used up");
    stand.until(leader, "the first letter", |status| support(status)["inbound"]["stored"] == 1 && support(status)["state"] == "ok");
    let tried = ok(stand.node(leader), &admin, "POST", &format!("{MAILBOX}/test"), json!({}));
    assert_eq!(tried["ok"], true, "{tried}");
    assert_eq!(provider.lock().expect("a lock").used, [1], "a test shares the running mailbox's token");
    let audit = get(second, &admin, "audit?limit=1000");
    let records = audit["records"].as_array().expect("records").iter().filter(|record| record["action"] == "mailbox.sign_in");
    let outcomes: Vec<_> = records.map(|record| text(&record["outcome"])).filter(|outcome| outcome != "asked").collect();
    assert_eq!(outcomes, ["refused", "refused", "done"]);

    // The next leader goes on from the token that replaced the stored one.
    stand.kill(leader);
    let used = eventually("a renewal by the next leader", || provider.lock().expect("a lock").used.get(1).copied());
    assert_eq!(used, 2);
    (0..3).for_each(|at| assert_not_below(&stand.directory(at), REFRESH));
}
