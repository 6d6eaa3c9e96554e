//! A shop's node on a scaled clock, in the test's own process.

use super::{POST_TOKEN, Shop};
use crate::serve::configured::Site;
use crate::support::node::Answer;
use serde_json::Value;
use std::sync::Arc;
use tidegate_router::log_time::{ClockSource, SystemClock};
use tidegate_server::Server;

struct Scaled(SystemClock, u64);

impl ClockSource for Scaled {
    fn monotonic_ns(&self) -> u64 {
        self.0.monotonic_ns() * self.1
    }

    fn wall_ms(&self) -> u64 {
        self.0.wall_ms()
    }
}

pub struct Hurried {
    server: Server,
    _site: Site,
}

impl Shop {
    /// After `kill -9`. Log time then runs `speed` times as fast, but by at most ten seconds between two looks at the status.
    pub(super) async fn hurry(self, speed: u64) -> Hurried {
        self.node.kill();
        let builder = Server::builder().config_file(self.site.path("tidegate.toml")).listen("127.0.0.1:0");
        Hurried {
            server: builder.clock(Arc::new(Scaled(SystemClock::new(), speed))).start().await.expect("it starts"),
            _site: self.site,
        }
    }
}

impl Hurried {
    fn ask(&self, method: &str, path: &str, token: &str, body: &str) -> Answer {
        Answer::of(self.server.base().trim_start_matches("http://"), method, path, token, "", body)
    }

    pub fn get(&self, path: &str) -> Value {
        self.ask("GET", path, Site::ADMIN, "").json()
    }

    pub fn post(&self, raw: &str) {
        assert_eq!(self.ask("POST", "/v1/mail/support", POST_TOKEN, raw).status, 204);
    }
}
