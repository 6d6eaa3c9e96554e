//! Calls on the real binary, with SIPp, baresip, Kamailio and scripted phones as peers.

mod agents;
mod audio;
mod campaign_calls;
mod campaign_forecast;
mod carriers;
pub(crate) mod changes;
mod golden;
mod golden_recording;
mod menus;
mod outcomes;
mod path;
mod peers;
pub mod phone;
mod pjsip;
mod random_calls;
mod reachable;
pub(crate) mod recordings;
mod records;
pub(crate) mod registrar;
mod signalling;
mod situations;
pub(crate) mod speech;
mod suspension;
mod tenants;
mod transfers;
pub(crate) mod trunks;

use crate::serve::configured::Site;
use crate::serve::mail::rows;
use crate::support::node::{Answer, Node};
use crate::support::sip::{AGENT, CALLER, Listener, tone, until, write_wav};
use phone::Phone;
use serde_json::{Value, json};
use std::fs;
use std::time::UNIX_EPOCH;

const QUEUES: &str = "\n[[queue]]\nname = 'phone'\nexclusive = true\noffer_timeout = '60s'\ncallback_again_after = '1s'\n\
                      [[queue]]\nname = 'billing'\nexclusive = true\noffer_timeout = '60s'\nwrap_up = '10min'\n";
pub const LOOPBACK: &str = "[[tenant.voice.trunk]]\naddresses = ['127.0.0.1']\n";

/// A line that takes calls from 127.0.0.1. `keys` are its own, and `tables` follow them.
pub fn line(keys: &str, tables: &str) -> String {
    let trunk = if tables.contains("voice.trunk") { "" } else { LOOPBACK };
    format!(
        "\n[[tenant.voice]]\nname = 'hotline'\naccount = 50\nnumbers = ['+1 555 0100']\nsip.listen = '127.0.0.1:0'\n{keys}\n{trunk}{tables}\n"
    )
}

/// The tables of the phones of the seats from 1 on.
pub fn phones(uris: &[String]) -> String {
    uris.iter().zip(1..).flat_map(|(uri, seat)| [format!("[[tenant.voice.phone]]\nseat = {seat}\naddress = '{uri}'\n")]).collect()
}

/// A trunk whose outgoing calls go to a phone.
pub fn carrier(phone: &Phone) -> String {
    format!("{LOOPBACK}server = '{}'\n", phone.uri())
}

/// The example's site with a line. Its greeting is short, so that calls connect soon.
fn site(keys: &str, tables: &str) -> Site {
    let site = Site::new();
    append(&site, "tidegate.toml", &line(&format!("queue = 'phone'\nprompts = 'prompts'\n{keys}"), tables));
    append(&site, "policy.toml", QUEUES);
    fs::create_dir_all(site.path("prompts/en")).expect("a directory");
    prompt(&site, "prompts/en/greeting", 0.0, 20);
    prompt(&site, "menu", MENU, 10_000);
    site
}

const MENU: f32 = 3_300.0;

fn append(site: &Site, name: &str, text: &str) {
    fs::write(site.path(name), fs::read_to_string(site.path(name)).expect("read") + text).expect("written");
}

fn prompt(site: &Site, name: &str, hertz: f32, ms: usize) {
    write_wav(&site.path(&format!("{name}.wav")), &tone(hertz, 0..ms * 8));
}

pub fn dial(node: &Node, mut phone: Phone, extra: &str) -> (Phone, phone::Sip) {
    phone.peer = node.line["sip"].as_str().and_then(|address| address.parse().ok()).expect("a SIP listener");
    let response = phone.invite(extra, "sendrecv");
    (phone, response)
}

/// A metric's value, summed over its labels.
pub fn metric(metrics: &str, start: &str) -> u64 {
    let values: Vec<u64> =
        metrics.lines().filter(|line| line.starts_with(start)).filter_map(|line| line.rsplit(' ').next()?.parse().ok()).collect();
    assert!(!values.is_empty(), "no metric {start}");
    values.into_iter().sum()
}

/// A transcript in short: each item's kind, or its event, with its exit or text.
pub fn story(items: &[Value]) -> Vec<String> {
    let words = |item: &Value| {
        [item.get("event").unwrap_or(&item["item"]), &item["exit"], &item["text"]].map(|word| word.as_str().map(str::to_owned))
    };
    // `records.rs` reads a call's record.
    items
        .iter()
        .filter(|item| item["item"] != "other" && item["item"] != "call_record")
        .map(|item| words(item).into_iter().flatten().collect::<Vec<_>>().join(" "))
        .collect()
}

struct Centre {
    node: Node,
    site: Site,
}

impl Centre {
    fn open(keys: &str, tables: &str) -> Self {
        Self::of(site(keys, tables))
    }

    fn of(site: Site) -> Self {
        Self { node: site.start(), site }
    }

    /// A call that seat 1 has answered, and in which both hear each other.
    fn talking(keys: &str, mut agent: Phone, others: &[&Phone]) -> (Self, Phone, Phone) {
        let uris: Vec<_> = [&agent].iter().chain(others).map(|phone| phone.uri()).collect();
        let centre = Self::open(keys, &phones(&uris));
        centre.ready(1);
        let caller = centre.call();
        agent.answers();
        caller.hears(&[AGENT]);
        agent.hears(&[CALLER]);
        (centre, caller, agent)
    }

    #[track_caller]
    fn call(&self) -> Phone {
        self.call_from(Phone::new(CALLER))
    }

    #[track_caller]
    fn call_from(&self, phone: Phone) -> Phone {
        let (phone, response) = dial(&self.node, phone, "");
        assert_eq!(response.status(), 200, "{}", response.0);
        phone
    }

    fn get(&self, path: &str) -> Value {
        self.node.admin_request("GET", path, Site::ADMIN, "", "").json()
    }

    /// A request below the tenant, with a new idempotency key.
    fn post(&self, path: &str, body: &Value) -> Answer {
        let kind = format!("application/json\r\nidempotency-key: {}", UNIX_EPOCH.elapsed().expect("a time").as_nanos());
        self.node.admin_request("POST", &format!("/v1/tenants/1/{path}"), Site::ADMIN, &kind, &body.to_string())
    }

    #[track_caller]
    fn act(&self, seat: u64, command: &Value) {
        let answer = self.post(&format!("seats/{seat}/commands"), command);
        assert_eq!(answer.status, 200, "{command}: {}", answer.text);
    }

    /// Suspends or resumes the tenant.
    #[track_caller]
    fn switch(&self, verb: &str) {
        let answer = self.post(verb, &json!({}));
        assert_eq!(answer.status, 200, "{verb}: {}", answer.text);
    }

    fn ready(&self, seat: u64) {
        self.act(seat, &json!({ "act": "sign_in" }));
        self.act(seat, &json!({ "act": "ready" }));
    }

    fn seat(&self, seat: u64) -> Value {
        self.get(&format!("/v1/tenants/1/seats/{seat}"))
    }

    /// The seat's first offer or claim.
    #[track_caller]
    fn first(&self, seat: u64, list: &str) -> Value {
        until(list, || self.seat(seat)[list].get(0).cloned())
    }

    fn token(&self, seat: u64) -> &str {
        self.node.line["agents"][seat as usize - 1]["token"].as_str().expect("a token")
    }

    fn desk(&self, seat: u64, path: &str, body: &Value) -> Answer {
        self.node.admin_request("POST", &format!("/v1/desk/{path}"), self.token(seat), "application/json", &body.to_string())
    }

    /// A command about the newest conversation's call.
    #[track_caller]
    fn control(&self, seat: u64, action: &str) {
        let answer = self.desk(seat, &format!("calls/{}", self.conversation()), &json!({ "action": action }));
        assert_eq!(answer.status, 200, "{action}: {}", answer.text);
    }

    fn conversations(&self) -> Vec<String> {
        let all = rows(|path| self.get(path), "conversations", "conversations");
        all.iter().map(|row| row["conversation"].as_str().expect("an id").to_owned()).collect()
    }

    fn conversation(&self) -> String {
        until("a conversation", || self.conversations().pop())
    }

    fn contacts(&self) -> Vec<Value> {
        rows(|path| self.get(path), "contacts", "contacts")
    }

    fn items(&self, conversation: &str) -> Vec<Value> {
        rows(|path| self.get(path), &format!("conversations/{conversation}/messages"), "items")
    }

    /// The newest conversation's story, once it has a line.
    #[track_caller]
    fn told(&self, line: &str) -> Vec<String> {
        until(line, || Some(story(&self.items(&self.conversation()))).filter(|story| story.iter().any(|own| own == line)))
    }

    fn metrics(&self) -> String {
        self.node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text
    }

    /// Waits until no call, actor, port or dialog is left.
    #[track_caller]
    fn is_clean(&self) {
        let used = |what: &str| metric(&self.metrics(), &format!("tidegate_queue_length{{queue=\"voice_{what}\""));
        until("every call's end", || ["calls", "actors", "ports", "dialogs"].iter().all(|what| used(what) == 0).then_some(()));
        assert_eq!(self.get("/v1/status")["accounts"][0]["inbound"]["crashed"], 0);
    }
}
