//! A served rim before the reference router, for tests over real sockets.

use crate::contract::blobs::Memory;
use crate::contract::support::{ACCOUNT, Reference, TENANT};
use axum::serve::ListenerExt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::auth::{Key, KeyRing, TokenAuthority, system_clock};
use tidegate_channels::config::{Config, Inbox};
use tidegate_channels::{Handle, NameTable};
use tidegate_model::port::AgentGrant;
use tidegate_model::{AccountId, SeatId};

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
    pub async fn session(&self, visitor: &str) -> tidegate_channels::client::Visitor {
        let new = tidegate_channels::client::NewVisitor {
            inbox: "shop".to_owned(),
            visitor: Some(visitor.to_owned()),
            ..Default::default()
        };
        tidegate_channels::client::open_session(&self.base, &new).await.expect("a session")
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
    if std::env::var_os("TIDEGATE_NIGHTLY").is_some_and(|v| v == "1") { by_night } else { by_day }
}
