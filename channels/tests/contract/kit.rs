//! The webhook kit before the contract, under a profile of the product; and its way out and its files against a real HTTP server
//! that plays the provider.
//!
//! What a profile means is tested without any I/O, in `channels/tests/kit`; here stands what only an account at work can show.

use crate::contract::blobs::Memory;
use crate::contract::every::{Answer, Channel, SECRET, answer_of_status, attack};
use crate::contract::providers::{ACCOUNT, NOW_S, Rim, delivery, listen, ports, rim};
use crate::contract::support::{Reference, TENANT};
use crate::contract::wechat::soon;
use axum::body::Bytes;
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::gauges::Gauge;
use tidegate_channels::kit::{self, KitAccount, KitConfig, Machine, Profile, Request, Spot, builtin};
use tidegate_channels::provider::http::Caller;
use tidegate_channels::provider::{Account, Provider, event};
use tidegate_model::port::{PushAnswer, Undelivered};

/// An account under a profile; every secret is the canary, every setting the provider's address.
fn config(text: &str, api: &str) -> KitConfig {
    let profile = Profile::parse("contract.toml", text).unwrap_or_else(|faults| panic!("{faults}"));
    let secret = |name: &String| {
        let key = format!("whsec_{}", STANDARD.encode(SECRET));
        (name.clone(), vec![if name == "signing_key" { key } else { SECRET.to_owned() }])
    };
    let secrets: Vec<_> = profile.secrets().iter().map(secret).collect();
    let settings: Vec<_> = profile.settings().iter().map(|name| (name.clone(), api.to_owned())).collect();
    let account = kit::Account::new(&profile, "", &secrets, &settings).expect("it has what it asks for");
    KitConfig {
        account: Account { tenant: TENANT, account: ACCOUNT, name: "contract".to_owned() },
        machine: Machine::new(Arc::new(profile), account),
    }
}

/// Posts to the callback; the status of the answer.
async fn post(address: SocketAddr, headers: &[(&str, &str)], body: &[u8]) -> u16 {
    let mut request = axum::http::Request::post(format!("http://{address}/v1/callbacks/contract"));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let request = request.body(body.to_vec().into()).expect("a request");
    Caller::new(Duration::from_secs(60)).call(request, 4_096).await.expect("an answer").status.as_u16()
}

pub struct Signed {
    rim: Rim,
    machine: Machine,
}

impl Signed {
    /// What proves a message.
    fn headers(&self, id: u32, body: &str) -> [(String, String); 3] {
        let (id, now) = (format!("msg-{id}"), NOW_S.to_string());
        let mut headers = HeaderMap::new();
        headers.insert("webhook-id", id.parse().expect("a value"));
        headers.insert("webhook-timestamp", now.parse().expect("a value"));
        let request = Request { method: "POST", query: "", headers: &headers, body: body.as_bytes(), now_s: NOW_S };
        let Some((Spot::Header(name), signature)) = self.machine.sign(&request) else { panic!("signed in a header") };
        [("webhook-id".into(), id), ("webhook-timestamp".into(), now), (name.to_string(), signature)]
    }
}

/// The signature covers the body and not its pieces, and the limit holds without an announced length.
#[tokio::test]
async fn a_body_in_chunks_is_one_body() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let port = Reference::new();
    let signed = Signed::open(&port).await;
    let limit = KitAccount::new(config(builtin("signed").expect("a profile"), "http://127.0.0.1:9"), ports(&port)).body_bytes_max();
    for (id, bytes, chunk, status) in [(1, 64, 7, 200), (2, limit, 4_096, 200), (3, limit + 1, 4_096, 413)] {
        let mut body = json!({"customer": "c1", "text": format!("你好 {id}")}).to_string();
        body += &" ".repeat(bytes - body.len());
        let head =
            tidegate_harness::http::Request::new("x", "POST", "/v1/callbacks/contract").header("transfer-encoding", "chunked");
        let mut sent = signed.headers(id, &body).iter().fold(head, |head, (name, value)| head.header(name, value)).to_bytes();
        for part in body.as_bytes().chunks(chunk).chain([&[][..]]) {
            sent.extend([format!("{:x}\r\n", part.len()).as_bytes(), part, b"\r\n"].concat());
        }
        let mut socket = tokio::net::TcpStream::connect(signed.rim.address).await.expect("it listens");
        socket.write_all(&sent).await.expect("it reads");
        let mut answer = [0; 12];
        socket.read_exact(&mut answer).await.expect("it answers");
        assert_eq!(String::from_utf8_lossy(&answer), format!("HTTP/1.1 {status}"), "{bytes} bytes");
    }
    assert_eq!(heard(&port, "c1"), ["你好 1", "你好 2"]);
}

impl Channel for Signed {
    async fn open(port: &Reference) -> Self {
        // Nothing is sent here.
        let config = config(builtin("signed").expect("a profile of the product"), "http://127.0.0.1:9");
        let (machine, ports) = (config.machine.clone(), ports(port));
        Self { rim: rim(KitAccount::new(config, ports.clone()), ports).await, machine }
    }

    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer {
        let body = json!({"customer": format!("c{who}"), "text": text}).to_string();
        let headers = self.headers(id, &body);
        let headers = headers.each_ref().map(|(name, value)| (name.as_str(), value.as_str()));
        answer_of_status(post(self.rim.address, &headers, body.as_bytes()).await)
    }

    async fn is_prompt(&mut self) -> bool {
        self.say(0, 1, "x").await == Answer::Taken
    }

    fn heard(&self, port: &Reference, who: usize) -> Vec<String> {
        heard(port, &format!("c{who}"))
    }

    async fn attack(&mut self, bytes: Vec<u8>) {
        attack(self.rim.address, "/v1/callbacks/contract", bytes).await;
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.rim.handle.gauges()
    }
}

/// Texts of a customer, without what is for the way out alone.
pub fn heard(port: &Reference, customer: &str) -> Vec<String> {
    let conversation = event::conversation(ACCOUNT, customer);
    let bodies = port.bodies(&format!("{:032x}", conversation.0));
    bodies.into_iter().filter(|body| !body.starts_with("{\"customer\"")).collect()
}

/// A provider that wants a token, knows rooms, and lets five answers through in ten minutes.
const PROFILE: &str = r#"
name = "rooms"
title = "Rooms"
secrets = ["door", "app"]
checks = ["header.X-Door == {secret.door}"]

[settings]
api = ""

[[event]]
id = ["{json.id}"]
customer = ["{json.who}"]
text = ["{json.text}"]
media = ["{json.file}"]
instead = ["[file]"]
keep = { room = "{json.room}" }

[[media]]
url = "{setting.api}/files/{media|url}"
headers = { X-App = "{secret.app}" }
moves_to = ["127.0.0.1"]

[token]
url = "{setting.api}/token"
json = { app = "{secret.app}" }
value = "{json.token}"
life_s_default = 7200

[send]
url = "{setting.api}/send"
headers = { X-Token = "{token}" }
json = { to = "{customer}", room = "{kept.room}", text = "{text}", id = "{id}" }
per_second = 1000
text_bytes = 16
replies = 5
replies_within_s = 600

[[send.error]]
when = ["status == 401"]
means = "token"
"#;

/// What the provider has seen, and what it will say.
#[derive(Default)]
struct World {
    tokens: u32,
    /// What it took, in order.
    taken: Vec<Value>,
    /// Answers to the next messages, in place of a yes.
    refusals: VecDeque<u16>,
    /// Where a file lies; nothing while it is not there yet.
    file_at: Option<String>,
}

struct Stand {
    world: Arc<Mutex<World>>,
    port: Reference,
    account: Arc<KitAccount>,
    rim: Rim,
    api: String,
}

fn provider(world: &Mutex<World>, method: &Method, path: &str, headers: &HeaderMap, body: &[u8]) -> Response {
    let mut world = world.lock();
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    match (method.as_str(), path) {
        ("POST", "/token") if body["app"] == SECRET => {
            world.tokens += 1;
            axum::Json(json!({"token": format!("t{}", world.tokens)})).into_response()
        }
        ("POST", "/send") if headers.get("x-token").is_none_or(|token| *token != format!("t{}", world.tokens)) => {
            StatusCode::UNAUTHORIZED.into_response()
        }
        ("POST", "/send") => match world.refusals.pop_front() {
            Some(status) if status != 200 => StatusCode::from_u16(status).expect("a status").into_response(),
            _ => {
                world.taken.push(body);
                StatusCode::OK.into_response()
            }
        },
        ("GET", "/files/picture") if headers.get("x-app").is_some_and(|app| app == SECRET) => match &world.file_at {
            Some(at) => (StatusCode::TEMPORARY_REDIRECT, [(header::LOCATION, at.clone())]).into_response(),
            None => StatusCode::NOT_FOUND.into_response(),
        },
        // A store of somebody else's: whoever shows it a secret has given it away.
        ("GET", "/store") if !headers.contains_key("x-app") => b"\x89PNG\r\n\x1a\n and so on".into_response(),
        _ => StatusCode::FORBIDDEN.into_response(),
    }
}

impl Stand {
    async fn new(profile: &str) -> Self {
        let world = Arc::new(Mutex::new(World::default()));
        let seen = Arc::clone(&world);
        let routes = axum::Router::new().fallback(async move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| {
            provider(&seen, &method, uri.path(), &headers, &body)
        });
        let api = format!("http://{}", listen(routes).await);
        let port = Reference::new();
        let (account, rim) = Self::open(profile, &api, &port).await;
        Self { world, port, account, rim, api }
    }

    async fn open(profile: &str, api: &str, port: &Reference) -> (Arc<KitAccount>, Rim) {
        let mut ports = ports(port);
        ports.blobs = Some(Arc::new(Memory::new(port.clone(), 10 << 20)));
        let account = KitAccount::new(config(profile, api), ports.clone());
        (Arc::clone(&account), rim(account, ports).await)
    }

    async fn say(&self, who: &str, said: Value) {
        let mut body = json!({"id": format!("{who}-1"), "who": who, "room": format!("room of {who}")});
        body.as_object_mut().expect("an object").extend(said.as_object().cloned().expect("an object"));
        assert_eq!(post(self.rim.address, &[("X-Door", SECRET)], body.to_string().as_bytes()).await, 200);
    }

    async fn answer(&self, who: &str, effect: u64, text: &str) -> PushAnswer {
        self.account.send(delivery(who, effect, text)).await
    }

    fn taken(&self) -> Vec<Value> {
        std::mem::take(&mut self.world.lock().taken)
    }

    fn tokens(&self) -> u32 {
        self.world.lock().tokens
    }

    fn refuse(&self, refusals: impl IntoIterator<Item = u16>) {
        self.world.lock().refusals = refusals.into_iter().collect();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_burst_fetches_one_token_and_one_more_when_it_is_refused() {
    let stand = Stand::new(PROFILE).await;
    let customers: Vec<String> = (0..20).map(|n| format!("c{n}")).collect();
    for customer in &customers {
        stand.say(customer, json!({"text": "在吗"})).await;
    }
    let burst = || futures_util::future::join_all(customers.iter().map(|customer| stand.answer(customer, 1, "在的")));
    assert!(burst().await.iter().all(|answer| *answer == PushAnswer::Sent));
    assert_eq!((stand.tokens(), stand.taken().len()), (1, 20));
    // The provider gives another one to somebody else: ours is no good any more.
    stand.world.lock().tokens = 2;
    assert!(burst().await.iter().all(|answer| *answer == PushAnswer::Sent));
    assert_eq!((stand.tokens(), stand.taken().len()), (3, 20));
}

#[tokio::test]
async fn half_of_a_long_answer_is_in_doubt_and_five_is_the_most() {
    let stand = Stand::new(PROFILE).await;
    assert_eq!(stand.answer("wang", 1, "x").await, PushAnswer::Refused(Undelivered::Recipient), "nobody wrote");
    stand.say("wang", json!({"text": "在吗"})).await;
    let said = |taken: Vec<Value>| taken.iter().map(|call| call["text"].as_str().expect("text").to_owned()).collect::<Vec<_>>();
    assert_eq!(stand.answer("wang", 2, "今天下午就送到您家").await, PushAnswer::Sent);
    assert_eq!(said(stand.taken()), ["今天下午就", "送到您家"]);
    // Nothing of it arrived: it costs nothing, and may be sent again.
    stand.refuse([503]);
    assert!(matches!(stand.answer("wang", 3, "一").await, PushAnswer::Later { .. }));
    stand.refuse([200, 503]);
    assert_eq!(stand.answer("wang", 4, "明天上午就送到您家").await, PushAnswer::Unknown, "half of it is there");
    assert_eq!(said(stand.taken()), ["明天上午就"]);
    assert_eq!((stand.answer("wang", 5, "一").await, stand.answer("wang", 6, "二").await), (PushAnswer::Sent, PushAnswer::Sent));
    assert_eq!(stand.answer("wang", 7, "三").await, PushAnswer::Refused(Undelivered::Spent));
    assert_eq!(said(stand.taken()), ["一", "二"], "the sixth is refused here");
}

#[tokio::test]
async fn a_provider_that_knows_ids_is_told_again() {
    let stand = Stand::new(&PROFILE.replace("per_second", "promise = \"at-least-once\"\nper_second")).await;
    stand.say("wang", json!({"text": "在吗"})).await;
    stand.refuse([200, 500]);
    assert_eq!(stand.answer("wang", 1, "今天下午就送到您家").await, PushAnswer::Unknown);
    assert_eq!(stand.answer("wang", 1, "今天下午就送到您家").await, PushAnswer::Sent);
    let ids: Vec<String> = stand.taken().iter().map(|call| call["id"].as_str().expect("an id").to_owned()).collect();
    assert_eq!(ids.len(), 3);
    assert_eq!((&ids[0], ids[1] == ids[2]), (&ids[1], false), "the first part has its id again, the second one of its own");
}

#[tokio::test]
async fn an_account_that_starts_anew_knows_its_rooms() {
    let mut stand = Stand::new(PROFILE).await;
    stand.say("wang", json!({"text": "在吗"})).await;
    (stand.account, stand.rim) = Stand::open(PROFILE, &stand.api, &stand.port).await;
    assert_eq!(stand.answer("wang", 1, "在的").await, PushAnswer::Sent);
    let taken = stand.taken();
    assert_eq!((&taken[0]["to"], &taken[0]["room"]), (&json!("wang"), &json!("room of wang")));
}

#[tokio::test]
async fn files_are_fetched_where_they_moved_to_without_our_secrets() {
    let stand = Stand::new(PROFILE).await;
    let files = |who: &str| stand.port.files(event::conversation(ACCOUNT, who));
    let store = format!("{}/store", stand.api);
    stand.world.lock().file_at = Some(store.clone());
    stand.say("wang", json!({"file": "picture", "text": "看"})).await;
    assert_eq!(files("wang").iter().map(|file| &*file.name).collect::<Vec<_>>(), ["rooms.png"]);
    assert_eq!(heard(&stand.port, "wang").last().map(String::as_str), Some("看"), "its caption follows it");
    // A host that the profile does not name.
    stand.world.lock().file_at = Some(store.replace("127.0.0.1", "localhost"));
    stand.say("li", json!({"file": "picture"})).await;
    assert_eq!((files("li").len(), heard(&stand.port, "li")), (0, vec!["[file]".to_owned()]));
    // A callback that overtook its file: words stand for it, and the file follows.
    stand.world.lock().file_at = None;
    stand.say("zhao", json!({"file": "picture"})).await;
    assert_eq!((files("zhao").len(), heard(&stand.port, "zhao")), (0, vec!["[file]".to_owned()]));
    stand.world.lock().file_at = Some(store);
    soon("the file", stand.port.until(|| files("zhao").len() == 1)).await;
}
