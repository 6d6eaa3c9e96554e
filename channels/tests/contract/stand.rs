//! A served rim before the reference router, for tests over real sockets.

use crate::contract::blobs::Memory;
use crate::contract::support::{ACCOUNT, Reference, TENANT};
use axum::serve::ListenerExt;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::Value;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::auth::{Key, KeyRing, TokenAuthority, system_clock};
use tidegate_channels::client::{Begin, DeskClient, DeskEvent, NewVisitor, Visitor, WebClient, http, open_session};
use tidegate_channels::config::{Config, Inbox};
use tidegate_channels::{Handle, NameTable};
use tidegate_model::port::{AgentGrant, Standing, WaitInterval};
use tidegate_model::{AccountId, ConversationId, Millis, QueueName, SeatId, Timestamp};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

/// Waits for a client's next event that fits the pattern, and passes over the others.
macro_rules! next {
    ($client:expr, $pattern:pat $(if $guard:expr)? $(=> $value:expr)?) => {
        loop {
            let event = tokio::time::timeout(std::time::Duration::from_secs(30), $client.next_event()).await;
            match event.expect("the event never came").expect("an event") {
                $pattern $(if $guard)? => break $($value)?,
                _ => {}
            }
        }
    };
}

/// Waits for a client's next raw frame of a type, and passes over the others.
macro_rules! next_frame {
    ($client:expr, $kind:literal) => {
        loop {
            let frame = $client.next_raw().await.expect("a frame");
            if frame["type"] == $kind {
                break frame;
            }
        }
    };
}
pub(crate) use {next, next_frame};

pub type Raw = WebSocketStream<MaybeTlsStream<tokio::net::TcpStream>>;

/// A served rim with its reference router.
pub struct Stand {
    pub base: String,
    pub address: SocketAddr,
    pub port: Reference,
    pub blobs: Memory,
    pub handle: Handle,
    pub authority: Arc<TokenAuthority>,
    pub site_keys: KeyRing,
}

pub fn ring(secret: u8) -> KeyRing {
    KeyRing::new(vec![Key::new(format!("k{secret}"), vec![secret; 32])]).expect("a good ring")
}

pub async fn stand() -> Stand {
    stand_with(|_| {}).await
}

pub async fn stand_with(change: impl FnOnce(&mut Config)) -> Stand {
    let port = Reference::new();
    let blobs = Memory::new(port.clone(), 0);
    stand_on(port, blobs, change).await
}

/// A stand on a router that others know, too. One that was dropped lives on in its tasks, as no process would: its leases must not
/// run out under the stand that follows.
pub async fn stand_at(port: Reference) -> Stand {
    let blobs = Memory::new(port.clone(), 0);
    stand_on(port, blobs, |config| config.desk.lease = Duration::from_secs(3_600)).await
}

/// A stand that takes files of up to `largest` bytes.
pub async fn stand_files(largest: u64, change: impl FnOnce(&mut Config)) -> Stand {
    let port = Reference::new();
    let blobs = Memory::new(port.clone(), largest);
    let kept = blobs.clone();
    stand_on(port, blobs, |config| {
        config.blobs = Some(Arc::new(kept));
        change(config);
    })
    .await
}

async fn stand_on(port: Reference, blobs: Memory, change: impl FnOnce(&mut Config)) -> Stand {
    // As a node does. Most shells allow 1,024 open files, and this process holds both ends of every test's connections.
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files }).expect("more open files");
    let authority = Arc::new(TokenAuthority::new(ring(1), system_clock()));
    let site_keys = ring(2);
    let inbox = |name: &str, account, verified_only| Inbox {
        name: name.to_owned(),
        tenant: TENANT,
        account,
        origins: vec!["https://shop.example".to_owned()],
        verified_only,
        site_keys: Some(site_keys.clone()),
        face: tidegate_channels::config::Face::named(name),
    };
    let inboxes = vec![inbox("shop", ACCOUNT, false), inbox("bank", AccountId(8), true)];
    let mut config = Config::new(inboxes, Arc::clone(&authority), NameTable::new(["retail", "phantom record"]));
    config.desk_origins = vec!["https://desk.example".to_owned()];
    config.desk.lease = Duration::from_millis(200);
    // Tests speak faster than people.
    (config.web.frames_per_second, config.web.frames_burst) = (100_000, 100_000);
    (config.desk.frames_per_second, config.desk.frames_burst) = (100_000, 100_000);
    change(&mut config);
    let auth = Arc::clone(&authority);
    let (router, handle) =
        tidegate_channels::router(config, Arc::new(port.clone()), Arc::new(port.clone()), auth).expect("a good configuration");
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("an address");
    // Without this each small frame would wait for the acknowledgement of the one before: 40 ms a turn.
    let listener = listener.tap_io(|socket| socket.set_nodelay(true).expect("a live socket"));
    tokio::spawn(async move { axum::serve(listener, router).await.expect("served") });
    Stand { base: format!("http://{address}"), address, port, blobs, handle, authority, site_keys }
}

impl Stand {
    pub async fn session(&self, visitor: &str) -> Visitor {
        let new = NewVisitor { inbox: "shop".to_owned(), visitor: Some(visitor.to_owned()), ..Default::default() };
        open_session(&self.base, &new).await.expect("a session")
    }

    /// A visitor's page, past its welcome.
    pub async fn page(&self, visitor: &str) -> WebClient {
        WebClient::connect(&self.base, &self.session(visitor).await.token, 0).await.expect("welcome")
    }

    /// A desk that has signed in and is ready.
    pub async fn ready_desk(&self, seat: u64) -> DeskClient {
        let mut desk = DeskClient::sign_in(&self.base, &self.agent_token(seat)).await.expect("signed in");
        desk.ready().await.expect("ready");
        desk
    }

    /// A customer in service of the seat's desk, and the claim.
    pub async fn in_service(&self, seat: u64, visitor: &str) -> (Visitor, WebClient, DeskClient, String) {
        let mut desk = self.ready_desk(seat).await;
        let visitor = self.session(visitor).await;
        let mut page = WebClient::connect(&self.base, &visitor.token, 0).await.expect("a welcome");
        page.begin(&Begin::default()).await.expect("begun");
        let offer = next!(desk, DeskEvent::Offered(offer) => offer);
        desk.accept(&offer.offer).await.expect("accepted");
        page.wait_assigned().await.expect("assigned");
        (visitor, page, desk, offer.offer)
    }

    /// A WebSocket on which nothing was said yet.
    pub async fn socket(&self, path: &str) -> Raw {
        connect_async(format!("ws://{}{path}", self.address)).await.expect("connected").0
    }

    /// A request with a token: the status and the answer.
    pub async fn call(&self, token: &str, method: &str, path: &str, body: Vec<u8>) -> (u16, Value) {
        http::send(&self.base, method, path, &[("authorization", &format!("Bearer {token}"))], body).await.expect("an answer")
    }

    pub fn agent_token(&self, seat: u64) -> String {
        self.authority.mint_agent(&AgentGrant { tenant: TENANT, seat: SeatId(seat) }, 600).expect("a token")
    }

    /// Waits until a counter has reached a value.
    pub async fn wait_count(&self, name: &str, value: u64) {
        self.wait(|stand| stand.handle.count(name) >= value, name).await;
    }

    /// Waits until a gauge has fallen to a value.
    pub async fn wait_gauge(&self, name: &str, value: usize) {
        let used = |stand: &Self| stand.handle.gauges().into_iter().find(|gauge| gauge.name == name).map(|gauge| gauge.used);
        self.wait(|stand| used(stand) == Some(value), name).await;
    }

    async fn wait(&self, done: impl Fn(&Self) -> bool, what: &str) {
        let mut pauses = 0;
        while !done(self) {
            pauses += 1;
            assert!(pauses < 6_000, "{what} never came; counters {:?}", self.handle.counters());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

/// Default count of a repeated test, or ten times it and more at night.
pub fn scaled(by_day: usize, by_night: usize) -> usize {
    tidegate_harness::count(by_day as u64, by_night as u64) as usize
}

pub fn standing(position: u32) -> Standing {
    let wait = Some(WaitInterval { p50: Millis(95_000), p90: Millis(210_000) });
    Standing { queue: QueueName::of("retail"), position, waiting: 17, wait, at: Timestamp(5) }
}

pub fn id_of(conversation: &str) -> ConversationId {
    ConversationId(u128::from_str_radix(conversation, 16).expect("an id"))
}
