//! The real server in this process, on one thread whose clock stands still until [`VirtualNode::advance`] moves it.
//!
//! SIP timers, audio frames and the log's deadlines all follow that clock. Only the log has threads of its own.

use crate::serve::configured::Site;
use crate::support::node::Answer;
use serde_json::Value;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tidegate_model::input::{Admin, Input};
use tidegate_model::{SeatId, TenantId};
use tidegate_router::http::{Rate, RateLimits};
use tidegate_router::log_time::ClockSource;
use tidegate_server::Server;
use tokio::runtime::Runtime;
use tokio::task::{JoinHandle, spawn_blocking, yield_now};

pub(super) const FRAME_MS: u64 = 20;
const HURRY: Duration = Duration::from_millis(10);
const REQUEST_PATIENCE: Duration = Duration::from_millis(100);
const TENANT: TenantId = TenantId(1);
/// Monday, 1 January 2035, 00:00 UTC.
const START_MS: u64 = 2_051_222_400_000;

/// Milliseconds since the start.
#[derive(Default)]
struct Clock(AtomicU64);

impl ClockSource for Clock {
    fn monotonic_ns(&self) -> u64 {
        self.0.load(Ordering::SeqCst) * 1_000_000
    }

    fn wall_ms(&self) -> u64 {
        START_MS + self.0.load(Ordering::SeqCst)
    }
}

impl Clock {
    async fn advance(&self) {
        self.0.fetch_add(FRAME_MS, Ordering::SeqCst);
        tokio::time::advance(Duration::from_millis(FRAME_MS)).await;
    }

    /// Waits for a task. A frame passes whenever it has been waited for so long, because it may wait for a timer.
    async fn finish<T>(&self, mut task: JoinHandle<T>, patience: Duration) -> T {
        loop {
            let (_stop, stopped) = mpsc::sync_channel::<()>(0);
            tokio::select! {
                done = &mut task => return done.expect("no panic"),
                _ = spawn_blocking(move || stopped.recv_timeout(patience)) => self.advance().await,
            }
        }
    }
}

pub(super) struct VirtualNode {
    server: Server,
    clock: Arc<Clock>,
    /// A paused runtime skips to its next timer whenever it is idle, unless a blocking task runs.
    hold: mpsc::SyncSender<()>,
    runtime: Runtime,
    requests: AtomicU64,
    _site: Site,
}

impl VirtualNode {
    pub(super) fn start(site: Site) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().expect("a runtime");
        let (hold, held) = mpsc::sync_channel::<()>(0);
        runtime.spawn_blocking(move || held.recv());
        let clock = Arc::new(Clock::default());
        let unlimited = Rate { per_second: 1_000_000, burst: 1_000_000 };
        let builder = Server::builder().config_file(site.path("tidegate.toml")).listen("127.0.0.1:0").clock(clock.clone());
        let builder = builder.rates(RateLimits { token: unlimited, address: unlimited, failures: unlimited });
        let server = runtime.block_on(clock.finish(runtime.spawn(builder.start()), HURRY)).expect("it starts");
        Self { server, clock, hold, runtime, requests: AtomicU64::new(0), _site: site }
    }

    pub(super) fn stop(self) {
        let Self { server, clock, hold, runtime, .. } = self;
        runtime.block_on(clock.finish(runtime.spawn(server.drain()), HURRY)).expect("it drains");
        drop(hold);
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.clock.0.load(Ordering::SeqCst)
    }

    pub(super) fn sip(&self) -> SocketAddr {
        self.server.listener("sip").expect("a SIP listener")
    }

    /// One audio frame passes.
    pub(super) fn advance(&self) {
        self.runtime.block_on(async {
            yield_now().await;
            self.clock.advance().await;
            yield_now().await;
        });
    }

    /// Lets the node work, without any time passing, until it writes no more to its log.
    pub(super) fn settle(&self) {
        let cell = self.server.cells.first().cell();
        self.runtime.block_on(async {
            loop {
                let before = cell.applied().0;
                yield_now().await;
                // It changes nothing, but is answered after all that was submitted before it.
                cell.submit(TENANT, &Input::Admin(Admin::Clock { offset_ms: 0 })).await.expect("taken");
                cell.query(TENANT, |_| ()).await.expect("the tenant");
                if cell.applied().0 <= before + 1 {
                    break;
                }
            }
        });
    }

    /// The conversation of the call in progress.
    pub(super) fn call(&self) -> Option<String> {
        let calls = self.server.cells.first().cell().query_wait(TENANT, |machine| machine.calls()).expect("the tenant");
        calls.first().map(|call| format!("{:032x}", call.conversation.0))
    }

    fn request(&self, method: &'static str, path: String, token: String, body: String) -> Answer {
        let address = self.server.base().replace("http://", "");
        let kind = format!("application/json\r\nidempotency-key: {}", self.requests.fetch_add(1, Ordering::SeqCst));
        let request = self.runtime.spawn_blocking(move || Answer::of(&address, method, &path, &token, &kind, &body));
        self.runtime.block_on(self.clock.finish(request, REQUEST_PATIENCE))
    }

    pub(super) fn get(&self, path: &str) -> Value {
        self.request("GET", format!("/v1/tenants/1/{path}"), Site::ADMIN.to_owned(), String::new()).json()
    }

    /// Whether a command in an agent's name was taken.
    pub(super) fn act(&self, seat: u64, command: &Value) -> bool {
        self.request("POST", format!("/v1/tenants/1/seats/{seat}/commands"), Site::ADMIN.to_owned(), command.to_string()).status
            == 200
    }

    /// Whether a request of an agent's desk was taken.
    pub(super) fn desk(&self, seat: u64, path: &str, body: &Value) -> bool {
        let token = self.server.agent_token(TENANT, SeatId(seat)).expect("a token");
        self.request("POST", format!("/v1/desk/{path}"), token, body.to_string()).status == 200
    }
}
