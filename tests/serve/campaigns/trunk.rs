//! A mock carrier that answers each number with a chosen status and counts its calls, and campaigns that dial through it.

use super::{Client, site_with};
use crate::serve::configured::Site;
use crate::support::node::{Answer, Node};
use crate::support::sip::{tone, until, write_wav};
use serde_json::{Value, json};
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::UNIX_EPOCH;

pub(super) const RINGS: u16 = 180;
/// The phone is reached first.
pub(super) const BUSY: u16 = 486;
pub(super) const BUSY_AT_ONCE: u16 = 600;

pub(crate) struct Trunk {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
    dir: tempfile::TempDir,
}

#[derive(Default)]
struct State {
    /// By the start of a number. The last match counts.
    statuses: Vec<(String, u16)>,
    /// Call-ID and number.
    calls: Vec<(String, String)>,
}

impl Trunk {
    /// Every number is busy at first.
    pub(crate) fn new() -> Self {
        let (socket, dir) = (UdpSocket::bind("127.0.0.1:0").expect("a port"), tempfile::tempdir().expect("a directory"));
        write_wav(&dir.path().join("notice.wav"), &tone(1_500.0, 0..800));
        let trunk = Self { address: socket.local_addr().expect("bound"), state: Arc::default(), dir };
        let state = Arc::clone(&trunk.state);
        std::thread::spawn(move || {
            let mut bytes = [0; 8_192];
            while let Ok((length, from)) = socket.recv_from(&mut bytes) {
                let response = state.lock().expect("not poisoned").respond(&String::from_utf8_lossy(&bytes[..length]));
                let rings = response.as_ref().and_then(|text| Some(format!("SIP/2.0 180{}", text.strip_prefix("SIP/2.0 486")?)));
                rings.into_iter().chain(response).for_each(|text| drop(socket.send_to(text.as_bytes(), from)));
            }
        });
        trunk
    }

    pub(crate) fn line(&self) -> String {
        format!(
            "\n[[tenant.voice]]\nname = 'hotline'\naccount = 50\nnumbers = ['+12125550100']\ncountry = 'US'\ndial = ['+1*']\n\
             sip.listen = '127.0.0.1:0'\nrecordings.notice = '{}'\ntrunk = [{{ addresses = ['127.0.0.1'], server = 'sip:{}' }}]\n",
            self.dir.path().join("notice.wav").display(),
            self.address,
        )
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("not poisoned")
    }

    pub(super) fn answers(&self, prefix: &str, status: u16) {
        self.state().statuses.push((prefix.to_owned(), status));
    }

    /// The number of each call, in order.
    pub(super) fn calls(&self) -> Vec<String> {
        self.state().calls.iter().map(|(_, number)| number.clone()).collect()
    }

    pub(crate) fn calls_to(&self, row: usize) -> usize {
        self.calls().iter().filter(|called| **called == number(row)).count()
    }

    #[track_caller]
    pub(super) fn has_calls(&self, count: usize) {
        until("calls at the trunk", || (self.state().calls.len() >= count).then_some(()));
    }
}

impl State {
    fn respond(&mut self, request: &str) -> Option<String> {
        let header = |name| request.lines().find(|line| line.starts_with(name));
        let (id, mut status) = (header("Call-ID:")?, 200);
        if let Some(rest) = request.strip_prefix("INVITE sip:") {
            let call = (id.to_owned(), rest.split('@').next()?.to_owned());
            status = self.statuses.iter().rfind(|(prefix, _)| call.1.starts_with(prefix)).map_or(BUSY, |(_, status)| *status);
            if !self.calls.contains(&call) {
                self.calls.push(call);
            }
        }
        let copied = [header("Via:")?, header("From:")?, id, header("CSeq:")?, header("To:")?].join("\r\n");
        (!request.starts_with("ACK")).then(|| format!("SIP/2.0 {status} Mock\r\n{copied};tag=trunk\r\nContent-Length: 0\r\n\r\n"))
    }
}

pub(super) fn centre() -> (Trunk, Site, Node, Client) {
    let trunk = Trunk::new();
    let site = site_with(&trunk.line());
    site.edit("policy.toml", "[desk]", "[[order_kind]]\nname = 'refund'\nqueue = 'sales'\ndue = '24h'\n[desk]");
    site.edit("policy.toml", "wrap_up = \"15s\"", "wrap_up = '10min'");
    let node = site.start();
    let api = Client::of(&node);
    (trunk, site, node, api)
}

pub(crate) fn number(row: usize) -> String {
    format!("+1212555{}", 1_000 + row)
}

pub(crate) fn rows(count: usize) -> Value {
    (1..=count).map(|row| json!({ "addresses": [number(row)] })).collect()
}

/// A recorded message: at any hour and without retries, unless `rules` say otherwise.
pub(crate) fn notice(name: &str, rules: Value) -> Value {
    let mut all = json!({ "hours": { "mon-sun": "00:00-24:00" }, "retry_after_s": {}, "ring_s": 120 });
    rules.as_object().into_iter().flatten().for_each(|(key, value)| all[key] = value.clone());
    let call = json!({ "caller": { "recording": "notice" }, "message": { "recording": "notice" } });
    json!({ "name": name, "account": "hotline", "mode": "message", "call": call, "rules": all })
}

#[track_caller]
pub(crate) fn start(api: &Client, settings: Value, rows: Value) -> String {
    let campaign = api.create(settings, rows);
    api.act(&campaign, "start");
    campaign
}

/// Waits until nothing is in progress for this reason.
#[track_caller]
pub(crate) fn idles(api: &Client, campaign: &str, reason: &str) -> Value {
    api.until(campaign, |it| it["live"]["idle"]["reason"] == reason && it["live"]["in_progress"] == 0)
}

/// Each row's result, once all have one.
#[track_caller]
pub(crate) fn results(api: &Client, campaign: &str) -> Vec<Value> {
    api.until(campaign, |it| it["counts"]["pending"] == 0 && it["state"] != "running");
    api.rows(campaign).iter().map(|row| row["result"].clone()).collect()
}

/// A request that needs an idempotency key.
#[track_caller]
pub(super) fn post(api: &Client, path: &str, body: Value) -> Value {
    let kind = format!("application/json\r\nidempotency-key: {}", UNIX_EPOCH.elapsed().expect("a time").as_nanos());
    let answer = Answer::of(&api.address, "POST", &format!("/v1/tenants/1/{path}"), &api.token, &kind, &body.to_string());
    assert!(answer.status < 300, "{path} {body}: {}", answer.text);
    answer.json()
}

/// A command of seat 1.
#[track_caller]
pub(crate) fn agent(api: &Client, command: Value) {
    post(api, "seats/1/commands", command);
}

pub(crate) fn sign_in(api: &Client) {
    agent(api, json!({ "act": "sign_in" }));
    agent(api, json!({ "act": "ready" }));
}

/// Seat 1 accepts its next offer. Gives the claim.
#[track_caller]
pub(crate) fn accept(api: &Client) -> Value {
    let offer = api.until("seats/1", |it| it["offers"][0].is_object())["offers"][0].take();
    agent(api, json!({ "act": "accept", "offer": offer["offer"] }));
    api.get("seats/1")["claims"][0].take()
}
