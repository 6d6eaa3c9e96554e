//! A stand-in for the platform, so that everything of WeChat can be tried and tested without an account.
//!
//! It is the other end of both protocols: it signs, encrypts and pushes ([`pusher`]), keeps the platform's rules ([`world`]), answers
//! the account's calls, and gives customers a phone that can be written on and read ([`http`]). `tidegate wechat-sim` runs it as a
//! process of its own. What it believes of the platform is what the platform's documents say; the envelope is also held against two
//! implementations of others, so that it and the adapter cannot be wrong together there.

mod abilities;
pub(crate) mod controls;
pub mod http;
pub mod pusher;
pub mod script;
pub mod world;

#[cfg(feature = "client")]
pub use controls::MenuTaps;
#[cfg(feature = "client")]
pub use controls::WorldControls;

use super::crypto::Key;
use crate::auth::Clock;
use crate::provider::http::Caller;
use abilities::Abilities;
use parking_lot::Mutex;
use pusher::Record;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use world::World;

/// Latencies kept for the report.
const ACKNOWLEDGEMENTS_MAX: usize = 1 << 20;

/// Which kind of account it talks to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// An official account or mini-program.
    Official,
    /// WeCom's customer service.
    Kefu,
}

/// How pushes are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// Readable by anybody on the way.
    Plain,
    /// Both ways at once.
    Compatible,
    /// Encrypted.
    Safe,
}

/// What the stand-in plays.
#[derive(Clone, Debug)]
pub struct Config {
    /// The kind of account.
    pub kind: Kind,
    /// How pushes are written.
    pub mode: Mode,
    /// Whether pushes are JSON.
    pub json: bool,
    /// Where the account's callbacks are; empty until it is told.
    pub callback: String,
    /// Token, EncodingAESKey, and the account's id.
    pub key: Key,
    /// The account's secret.
    pub secret: String,
    /// The account at WeCom.
    pub open_kfid: String,
    /// Of a hundred pushes so many are repeated after they were acknowledged.
    pub duplicates: u8,
    /// Of a hundred so many are overtaken by later ones.
    pub reorder: u8,
    /// Least time from the beginning of one try to that of the next.
    pub tries_apart: Duration,
    /// Seed of all mischief.
    pub seed: u64,
}

/// What happened, for the report.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Told {
    /// A push was acknowledged.
    Acknowledged {
        /// How long its last try took.
        after: Duration,
        /// Which try it was.
        tries: u32,
    },
    /// A try came to nothing.
    NotAcknowledged {
        /// Which try it was.
        tries: u32,
    },
    /// A push is made again on purpose.
    Repeated,
}

#[derive(Default)]
struct Report {
    acknowledged: u64,
    repeated: u64,
    failed_tries: u64,
    lost: u64,
    after_us: Vec<u32>,
}

/// See the module head.
pub struct Standin {
    config: Config,
    clock: Clock,
    caller: Caller,
    world: std::sync::Mutex<World>,
    chance: Mutex<Chance>,
    report: Mutex<Report>,
    callback: Mutex<String>,
    /// Told of every call of the account that was carried out.
    calls: watch::Sender<()>,
    is_out: AtomicBool,
    is_mute: AtomicBool,
}

impl Standin {
    /// A platform that has just been opened.
    pub fn new(config: Config, clock: Clock) -> Arc<Self> {
        let mut world = World::new(&config.secret);
        if config.kind == Kind::Kefu {
            world.abilities = Abilities::WeCom;
        }
        Arc::new(Self {
            world: std::sync::Mutex::new(world),
            chance: Mutex::new(Chance(config.seed)),
            report: Mutex::default(),
            callback: Mutex::new(config.callback.clone()),
            caller: pusher::caller(),
            calls: watch::Sender::new(()),
            is_out: AtomicBool::new(false),
            is_mute: AtomicBool::new(false),
            config,
            clock,
        })
    }

    /// What it plays.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The platform's state.
    pub fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until something holds of the platform; looked at again after each call of the account.
    pub async fn until(&self, done: impl Fn(&World) -> bool) {
        let mut calls = self.calls.subscribe();
        // The sender is ours: the wait ends with a call, or not at all.
        while !done(&self.world()) && calls.changed().await.is_ok() {}
    }

    fn random(&self) -> [u8; 16] {
        let mut bytes = [0; 16];
        bytes[..8].copy_from_slice(&self.chance.lock().next().to_le_bytes());
        bytes[8..].copy_from_slice(&self.chance.lock().next().to_le_bytes());
        bytes
    }

    fn now_s(&self) -> u64 {
        (self.clock)()
    }

    /// No call is answered any more, or all are again.
    pub fn set_outage(&self, is_out: bool) {
        self.is_out.store(is_out, Ordering::Release);
    }

    /// Calls are carried out and not answered any more, or are again.
    pub fn set_mute(&self, is_mute: bool) {
        self.is_mute.store(is_mute, Ordering::Release);
    }

    /// Where pushes go from now on.
    pub fn call_back_at(&self, url: String) {
        *self.callback.lock() = url;
    }

    fn callback(&self) -> String {
        self.callback.lock().clone()
    }

    fn is_out(&self) -> bool {
        self.is_out.load(Ordering::Acquire)
    }

    fn told(&self, told: Told) {
        let mut report = self.report.lock();
        match told {
            Told::Acknowledged { after, .. } => {
                report.acknowledged += 1;
                if report.after_us.len() < ACKNOWLEDGEMENTS_MAX {
                    report.after_us.push(u32::try_from(after.as_micros()).unwrap_or(u32::MAX));
                }
            }
            Told::NotAcknowledged { tries } => {
                report.failed_tries += 1;
                report.lost += u64::from(tries == pusher::TRIES);
            }
            Told::Repeated => report.repeated += 1,
        }
    }

    /// What happened so far: pushes, and how long they waited for their acknowledgement.
    pub fn report(&self) -> Value {
        let tokens = self.world().tokens;
        let mut report = self.report.lock();
        report.after_us.sort_unstable();
        let after = &report.after_us;
        let at =
            |permille: usize| after.get((after.len() * permille / 1_000).min(after.len().saturating_sub(1))).copied().unwrap_or(0);
        json!({
            "acknowledged": report.acknowledged, "repeated": report.repeated, "failed_tries": report.failed_tries, "lost": report.lost,
            "acknowledged_after_us": {"p50": at(500), "p99": at(990), "p999": at(999), "max": after.last().copied().unwrap_or(0)},
            "tokens": tokens,
        })
    }

    /// A customer writes a text; true when the account acknowledged it.
    pub async fn say(self: &Arc<Self>, from: &str, text: &str) -> bool {
        self.world().says(from, text, self.now_s());
        match self.config.kind {
            Kind::Official => {
                let record = self.record(from, "text", [("Content", json!(text))]);
                self.push(from, record).await
            }
            Kind::Kefu => self.ring(from, "text", json!({"content": text})).await,
        }
    }

    /// A customer sends a picture; true when the account acknowledged it.
    pub async fn show(self: &Arc<Self>, from: &str, media_type: &str, bytes: Vec<u8>) -> bool {
        let media_id = self.world().upload(media_type, bytes);
        self.world().says(from, "[image]", self.now_s());
        match self.config.kind {
            Kind::Official => {
                let record = self.record(from, "image", [("PicUrl", json!("")), ("MediaId", json!(media_id))]);
                self.push(from, record).await
            }
            Kind::Kefu => self.ring(from, "image", json!({"media_id": media_id})).await,
        }
    }

    /// A customer follows, presses a menu, opens the chat: an event of this name with this key. For an opened chat, the key is
    /// its `SessionFrom` or `scene_param`.
    pub async fn act(self: &Arc<Self>, from: &str, event: &str, key: &str) -> bool {
        self.world().comes(from, event, self.now_s());
        match self.config.kind {
            Kind::Official => {
                let record = vec![
                    ("ToUserName", json!("gh_standin")),
                    ("FromUserName", json!(from)),
                    ("CreateTime", json!(self.now_s())),
                    ("MsgType", json!("event")),
                    ("Event", json!(event)),
                    (if event == "user_enter_tempsession" { "SessionFrom" } else { "EventKey" }, json!(key)),
                ];
                self.push(from, Record(record)).await
            }
            Kind::Kefu => {
                let code = self.world().event_code(from, self.now_s());
                self.world().set_scene(from, json!({"scene_param": key}));
                let inner = json!({
                    "event_type": event, "open_kfid": self.config.open_kfid, "external_userid": from, "welcome_code": code,
                    "scene_param": key,
                });
                self.ring_for(json!({"origin": 4, "msgtype": "event", "event": inner})).await
            }
        }
    }

    /// An agent takes the customer's session in WeCom itself.
    pub async fn take_over(self: &Arc<Self>, who: &str) -> bool {
        self.world().take_over(who);
        let inner = json!({
            "event_type": "session_status_change", "open_kfid": self.config.open_kfid, "external_userid": who, "change_type": 1,
            "new_servicer_userid": "zhangsan",
        });
        self.ring_for(json!({"origin": 4, "msgtype": "event", "event": inner})).await
    }

    /// That agent ends the session.
    pub async fn end(self: &Arc<Self>, who: &str) -> bool {
        self.world().end(who);
        let inner = json!({
            "event_type": "session_status_change", "open_kfid": self.config.open_kfid, "external_userid": who, "change_type": 3,
            "old_servicer_userid": "zhangsan", "msg_code": self.world().event_code(who, self.now_s()),
        });
        self.ring_for(json!({"origin": 4, "msgtype": "event", "event": inner})).await
    }

    /// The platform finds later that the last message to a customer did not arrive (`why` by its own numbers).
    pub async fn fail_last(self: &Arc<Self>, who: &str, why: u64) -> bool {
        let inner = json!({
            "event_type": "msg_send_fail", "open_kfid": self.config.open_kfid, "external_userid": who,
            "fail_msgid": self.world().last_msgid(who), "fail_type": why,
        });
        self.ring_for(json!({"origin": 4, "msgtype": "event", "event": inner})).await
    }

    fn record<const N: usize>(&self, from: &str, kind: &str, content: [(&'static str, Value); N]) -> Record {
        let mut record = vec![
            ("ToUserName", json!("gh_standin")),
            ("FromUserName", json!(from)),
            ("CreateTime", json!(self.now_s())),
            ("MsgType", json!(kind)),
        ];
        record.extend(content);
        record.push(("MsgId", json!(24_000_000_000_000_000 + self.world().fresh())));
        Record(record)
    }

    async fn ring(self: &Arc<Self>, from: &str, kind: &str, content: Value) -> bool {
        self.ring_for(json!({
            "open_kfid": self.config.open_kfid, "external_userid": from, "origin": 3, "msgtype": kind, kind: content,
        }))
        .await
    }

    /// Puts an item where it is pulled, and rings.
    async fn ring_for(self: &Arc<Self>, mut item: Value) -> bool {
        let token = {
            let mut world = self.world();
            item["msgid"] = format!("kf-{}", world.fresh()).into();
            item["send_time"] = self.now_s().into();
            world.item(item)
        };
        let record = vec![
            ("ToUserName", json!(self.config.key.receiver())),
            ("CreateTime", json!(self.now_s())),
            ("MsgType", json!("event")),
            ("Event", json!("kf_msg_or_event")),
            ("Token", json!(token)),
            ("OpenKfId", json!(self.config.open_kfid)),
        ];
        self.push("sys", Record(record)).await
    }
}

impl controls::MenuTaps for Standin {
    async fn tap(self: &Arc<Self>, from: &str, menu: usize, entry: usize) -> bool {
        let Some(button) = self.world().taps(from, menu, entry, self.now_s()) else { return false };
        match self.config.kind {
            Kind::Official => {
                let record = self.record(from, "text", [("Content", json!(button.content)), ("bizmsgmenuid", json!(button.id))]);
                self.push(from, record).await
            }
            Kind::Kefu => self.ring(from, "text", json!({"content": button.content, "menu_id": button.id})).await,
        }
    }
}

/// SplitMix64: one stream of mischief a run.
struct Chance(u64);

impl Chance {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn percent(&mut self, part: u8) -> bool {
        self.next() % 100 < u64::from(part)
    }
}
