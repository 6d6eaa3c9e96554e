//! Accounts at providers before the contract: WeChat's official account and WeCom's customer service, each with its platform's
//! stand-in behind it.
//!
//! Pushes are made here and not by the stand-in: the contract wants to say the same thing twice, at the same second, to the byte.

use crate::contract::every::{Answer, Channel, SECRET, answer_of_status, attack};
use crate::contract::support::{Reference, TENANT};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::auth::Clock;
use tidegate_channels::gauges::Gauge;
use tidegate_channels::provider::http::Caller;
use tidegate_channels::provider::{Account, Allowance, Handle, Ports, Provider, Rate, Secret, event, serve};
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::standin::{self, Kind, Mode, Standin, http};
use tidegate_channels::wechat::{Bells, Kefu, KefuConfig, Official, OfficialConfig};
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, Delivery, NoteError, Notes};
use tidegate_model::{AccountId, EffectId, SeatId, TenantId, Timestamp};

pub const NOW_S: u64 = 1_409_659_813;
pub const ACCOUNT: AccountId = AccountId(21);
pub const AES_KEY: &str = "jWmYm7qr5nMoAUwZRjGtBxmz3KA1tkAj3ykkR6q2B2C";
pub const ID: &str = "wx5823bf96d3bd56c7";
pub const KFID: &str = "wkcontract";

pub fn clock() -> Clock {
    Arc::new(|| NOW_S)
}

/// Notes in memory: they outlive a rim, as a disk does.
#[derive(Default)]
pub struct Kept(Mutex<HashMap<(TenantId, AccountId), Vec<u8>>>, std::sync::OnceLock<Arc<Self>>);

impl Notes for Kept {
    fn held_replies(&self) -> Option<Arc<dyn Notes>> {
        Some(self.1.get_or_init(Arc::default).clone())
    }

    fn read(&self, tenant: TenantId, account: AccountId) -> BoxFuture<Result<Option<Vec<u8>>, NoteError>> {
        let note = self.0.lock().get(&(tenant, account)).cloned();
        Box::pin(async move { Ok(note) })
    }

    fn keep(&self, tenant: TenantId, account: AccountId, note: Vec<u8>) -> BoxFuture<Result<(), NoteError>> {
        self.0.lock().insert((tenant, account), note);
        Box::pin(async { Ok(()) })
    }
}

/// What outlives the rims of one test: notes, the IMAP folder, and the platform.
#[derive(Default)]
pub struct Beside {
    notes: Arc<Kept>,
    pub folder: crate::contract::imap::Folder,
    platform: tokio::sync::OnceCell<(Arc<Standin>, String)>,
}

pub fn key() -> Key {
    Key::new(&format!("{SECRET}-token"), AES_KEY, ID).expect("a good key")
}

/// A platform that outlives the rims of one test: kept beside the reference router.
pub async fn platform(kind: Kind, clock: Clock) -> (Arc<Standin>, String) {
    let config = standin::Config {
        kind,
        mode: Mode::Safe,
        json: false,
        callback: String::new(),
        key: key(),
        secret: SECRET.to_owned(),
        open_kfid: KFID.to_owned(),
        duplicates: 0,
        reorder: 0,
        tries_apart: Duration::from_millis(200),
        seed: 1,
    };
    let standin = Standin::new(config, clock);
    let address = listen(http::routes(Arc::clone(&standin))).await;
    (standin, format!("http://{address}"))
}

/// Serves routes on a free port of this machine.
pub async fn listen(routes: axum::Router) -> SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("an address");
    tokio::spawn(async move { axum::serve(listener, routes).await });
    address
}

/// The served callbacks of one account.
pub struct Rim {
    pub address: SocketAddr,
    pub handle: Handle,
    caller: Caller,
}

impl Drop for Rim {
    fn drop(&mut self) {
        // As a process that ends: nobody pulls for the old rim any more.
        self.handle.stop();
    }
}

pub async fn rim(provider: Arc<dyn Provider>, ports: Ports) -> Rim {
    let (routes, handle) = serve(vec![provider], ports);
    Rim { address: listen(routes).await, handle, caller: Caller::new(Duration::from_secs(5)) }
}

impl Rim {
    /// Seals a record and pushes it; the status of the answer.
    pub async fn push(&self, inner: &str) -> u16 {
        let (timestamp, nonce) = (NOW_S.to_string(), "7");
        let sealed = key().seal([7; 16], &timestamp, nonce, inner.as_bytes());
        let query = format!("timestamp={timestamp}&nonce={nonce}&encrypt_type=aes&msg_signature={}", sealed.signature);
        self.post(&query, format!("<xml><Encrypt><![CDATA[{}]]></Encrypt></xml>", sealed.encrypt)).await
    }

    /// Posts a body; the status of the answer.
    pub async fn post(&self, query: &str, body: String) -> u16 {
        let url = format!("http://{}/v1/callbacks/contract?{query}", self.address);
        let request = axum::http::Request::post(url).body(body.into()).expect("a request");
        self.caller.call(request, 4_096).await.expect("an answer").status.as_u16()
    }
}

pub fn ports(port: &Reference) -> Ports {
    Ports { ingress: Arc::new(port.clone()), blobs: None, notes: port.beside.notes.clone(), clock: clock() }
}

fn account() -> Account {
    Account { tenant: TENANT, account: ACCOUNT, name: "contract".to_owned() }
}

const ANSWERS: Allowance = Allowance { messages: 5, within_s: 172_800 };
const RATE: Rate = Rate { per_second: 1_000, burst: 1_000 };

/// The official account of these tests, at a platform.
pub fn official(api: &str) -> OfficialConfig {
    OfficialConfig {
        account: account(),
        app_id: ID.to_owned(),
        app_secret: Secret::new(SECRET),
        keys: vec![key()],
        safe_only: true,
        menu_keys: vec!["HUMAN".to_owned()],
        union_ids: false,
        answers: ANSWERS,
        rate: RATE,
        api: api.to_owned(),
    }
}

/// The account at WeCom of these tests. It pulls when it is rung for.
pub fn kefu(api: &str) -> KefuConfig {
    KefuConfig {
        account: account(),
        open_kfid: KFID.to_owned(),
        corp_id: ID.to_owned(),
        secret: Secret::new(SECRET),
        keys: vec![key()],
        answers: ANSWERS,
        rate: RATE,
        welcome: Some("您好".to_owned()),
        farewell: Some("再见".to_owned()),
        poll: Duration::from_secs(3_600),
        union_ids: false,
        api: api.to_owned(),
    }
}

/// An agent's words to a customer, as the outbox brings them.
pub fn delivery(peer: &str, effect: u64, text: &str) -> Delivery {
    Delivery {
        tenant: TENANT,
        account: ACCOUNT,
        conversation: event::conversation(ACCOUNT, peer),
        effect: EffectId(effect),
        n: 99,
        item: Item::FromSeat { seat: SeatId(1) },
        body: text.as_bytes().into(),
        attempt: 1,
        valid_until: Timestamp(60_000),
    }
}

/// Texts of a customer, without what is for the way out alone.
pub fn heard(port: &Reference, peer: &str) -> Vec<String> {
    let conversation = event::conversation(ACCOUNT, peer);
    port.bodies(&format!("{:032x}", conversation.0)).into_iter().filter(|body| body != peer).collect()
}

pub struct WeChat(Rim);

impl Channel for WeChat {
    async fn open(port: &Reference) -> Self {
        // Nothing is sent here.
        let config = official("http://127.0.0.1:9");
        let ports = ports(port);
        Self(rim(Official::new(config, ports.clone()), ports).await)
    }

    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer {
        let inner = format!(
            "<xml><FromUserName>o{who}</FromUserName><CreateTime>{NOW_S}</CreateTime><MsgType>text</MsgType>\
             <Content><![CDATA[{text}]]></Content><MsgId>{id}</MsgId></xml>"
        );
        answer_of_status(self.0.push(&inner).await)
    }

    async fn is_prompt(&mut self) -> bool {
        self.say(0, 1, "x").await == Answer::Taken
    }

    fn heard(&self, port: &Reference, who: usize) -> Vec<String> {
        heard(port, &format!("o{who}"))
    }

    async fn attack(&mut self, bytes: Vec<u8>) {
        attack(self.0.address, "/v1/callbacks/contract?timestamp=1409659813&nonce=1&signature=0", bytes).await;
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.0.handle.gauges()
    }
}

/// WeCom: what is said lies at the platform, and the push is a bell.
pub struct WeCom {
    rim: Rim,
    standin: Arc<Standin>,
    port: Reference,
}

impl WeCom {
    async fn ring(&self) -> u16 {
        let inner = format!("<xml><Event>kf_msg_or_event</Event><Token>bell-1</Token><OpenKfId>{KFID}</OpenKfId></xml>");
        self.rim.push(&inner).await
    }
}

impl Channel for WeCom {
    async fn open(port: &Reference) -> Self {
        let (standin, api) = port.beside.platform.get_or_init(|| platform(Kind::Kefu, clock())).await.clone();
        let config = kefu(&api);
        let ports = ports(port);
        let rim = rim(Kefu::new(config, ports.clone(), Bells::default()), ports).await;
        Self { rim, standin, port: port.clone() }
    }

    /// Taken means: rung for, pulled, and in the log.
    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer {
        let from = format!("wm{who}");
        let item: Value = json!({
            "msgid": format!("kf-{id}"), "open_kfid": KFID, "external_userid": from, "send_time": NOW_S, "origin": 3,
            "msgtype": "text", "text": {"content": text},
        });
        {
            let mut world = self.standin.world();
            world.says(&from, text, NOW_S);
            world.item(item);
        }
        assert_eq!(self.ring().await, 200, "a bell is never busy: it is a note");
        let is_heard = self.port.until(|| self.heard(&self.port, who).iter().any(|known| known == text));
        match tokio::time::timeout(Duration::from_secs(if self.port.is_busy() { 1 } else { 60 }), is_heard).await {
            Ok(()) => Answer::Taken,
            Err(_) => Answer::Busy,
        }
    }

    async fn is_prompt(&mut self) -> bool {
        self.ring().await == 200
    }

    fn heard(&self, port: &Reference, who: usize) -> Vec<String> {
        heard(port, &format!("wm{who}"))
    }

    async fn attack(&mut self, bytes: Vec<u8>) {
        attack(self.rim.address, "/v1/callbacks/contract?timestamp=1409659813&nonce=1&msg_signature=0", bytes).await;
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.rim.handle.gauges()
    }
}
