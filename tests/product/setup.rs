//! The configuration file, and each tenant's [`Setup`]: the resources and policy parts that its administrator has set.
//!
//! Tokens, leases, WeChat's reply window and the timers of calls and of the AI agent run on the system's clock, so they are made to
//! outlast a run.

use super::ledger::Channel;
use super::peers::Peers;
use super::secrets::secret;
use super::site::{ADMIN, Files, Policy, RETENTION_DAYS, SEATS};
use crate::support::sip::wav;
use data_encoding::BASE64;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The tenants of the configuration file.
pub(crate) const FIRST_TENANTS: [u32; 2] = [1, 2];
pub(crate) const WECHAT_KEY: &str = "abcdefghijklmnopqrstuvwxyz0123456789ABCDEFG";
pub(crate) const QUESTIONS: [&str; 2] = ["Where is my refund?", "When will my order ship?"];
const FIRST_AI_SEAT: u64 = 9;
const SIP: &str = "{ listen = '127.0.0.1:0', media_timeout_s = 600, drain_s = 0 }";

const PROFILE: &str = "name = 'parcels'
title = 'Parcels'
secrets = ['key']
checks = ['query.key == {secret.key}']
settings = { api = '' }
event = [{ when = ['json.user'], id = ['{json.id}'], customer = ['{json.user}'], text = ['{json.text}'] }]
send = { url = '{setting.api}', json = { user = '{customer}', text = '{text}' }, per_second = 1000, text_bytes = 4096 }
";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Resource {
    Account(Channel),
    Ai,
    Retention,
}

impl Resource {
    pub(crate) const ALL: [Self; 10] = [
        Self::Account(Channel::Chat),
        Self::Account(Channel::Provider),
        Self::Ai,
        Self::Account(Channel::Assistant),
        Self::Account(Channel::WeChat),
        Self::Account(Channel::Mail),
        Self::Account(Channel::Phone),
        Self::Account(Channel::LiveChat),
        Self::Account(Channel::Task),
        Self::Retention,
    ];

    pub(crate) fn kind(self) -> &'static str {
        match self {
            Self::Account(Channel::Mail) => "email",
            Self::Account(Channel::Provider) => "channel",
            Self::Account(Channel::WeChat) => "wechat",
            Self::Account(Channel::Phone) => "voice",
            Self::Account(_) => "inbox",
            Self::Ai => "ai",
            Self::Retention => "retention",
        }
    }
}

pub(crate) struct Setup {
    /// The digit in its names, addresses and telephone numbers. A deleted tenant's successor takes them all.
    pub label: u32,
    /// Whether the configuration file has the tenant.
    is_in_file: bool,
    pub ai_seat: u64,
    /// Each change of a resource gives it a new edition, which is in its settings or its FAQ.
    pub editions: BTreeMap<Resource, u64>,
    /// The edition at which its secret was last sent.
    pub secret_editions: BTreeMap<Resource, u64>,
    /// The elements that were added to the policy's lists, by the list.
    pub parts: BTreeMap<&'static str, Value>,
}

impl Setup {
    pub(crate) fn new(id: u32, label: u32) -> Self {
        let (editions, secret_editions, parts) = Default::default();
        Self { label, is_in_file: FIRST_TENANTS.contains(&id), ai_seat: FIRST_AI_SEAT, editions, secret_editions, parts }
    }

    /// Whether the configuration file has it. All others are made over the API.
    pub(crate) fn is_declared(&self, resource: Resource) -> bool {
        self.is_in_file && matches!(resource, Resource::Account(Channel::LiveChat | Channel::Task | Channel::Mail | Channel::Phone))
    }

    pub(crate) fn name(&self, resource: Resource) -> String {
        let stem = match resource {
            Resource::Account(Channel::Provider) => "provider",
            Resource::Account(Channel::WeChat) => "wechat",
            Resource::Account(Channel::Phone) => "line",
            Resource::Account(channel) => channel.queue(),
            Resource::Ai => "robot",
            Resource::Retention => return "default".to_owned(),
        };
        format!("{stem}{}", self.label)
    }

    pub(crate) fn path(&self, resource: Resource) -> String {
        format!("resources/{}/{}", resource.kind(), self.name(resource))
    }

    pub(crate) fn secret(&self, channel: Channel) -> String {
        secret(self.secret_editions.get(&Resource::Account(channel)).copied().unwrap_or(0))
    }

    fn edition(&self, resource: Resource) -> u64 {
        self.editions.get(&resource).copied().unwrap_or(0)
    }

    /// The FAQ's answer to one of the [`QUESTIONS`].
    pub(crate) fn answer(&self, place: usize) -> String {
        format!("{} takes {} hours.", ["A refund", "Shipping"][place], self.edition(Resource::Ai) + 2)
    }

    /// What an inbox calls itself.
    pub(crate) fn display_name(&self, resource: Resource) -> String {
        format!("Shop {}.{}", self.label, self.edition(resource))
    }

    /// Without its name and number.
    pub(crate) fn settings(&self, resource: Resource, peers: &Peers) -> Value {
        let (label, switchboard) = (self.label, peers.switchboard.address);
        let (api, edition) = (format!("http://{}/{label}", peers.provider), self.edition(resource));
        let channel = match resource {
            Resource::Account(channel) => channel,
            Resource::Ai => return json!({ "faq": ["faq.toml"], "people": "chat", "silence_minutes": 1_440 }),
            Resource::Retention => return json!({ "records_days": RETENTION_DAYS }),
        };
        let phone = |seat: u32| json!({ "seat": seat, "address": format!("sip:seat{label}{seat}@{switchboard}") });
        let mut settings = match channel {
            Channel::Mail => json!({
                "address": format!("support{label}@shop.example"), "post_token_file": "key",
                "verify": { "trusted_header": "mx.shop.example" },
                "send": { "server": format!("smtp+plain://{}", peers.smtp), "username": "", "per_minute": 65_535 - edition % 100 },
            }),
            Channel::Provider => json!({ "profile": "parcels.toml", "settings": { "api": api }, "secret_files": { "key": "key" } }),
            Channel::WeChat => json!({
                "app_id": format!("wx{label}"), "app_secret_file": "key", "callback_keys_file": "wechat.keys", "api": api,
                "answer_hours": 720, "per_second": 10_000 - edition % 100,
            }),
            Channel::Phone => json!({
                "numbers": [format!("+1555010{label}")], "dial": ["+1555*", "+1202*"], "connect_s": 120 - edition % 10,
                "trunk": [{ "addresses": ["127.0.0.1"], "server": format!("sip:{switchboard}") }],
                "recordings": { "notice": "menu.wav" },
                "phone": Vec::from_iter((1..=SEATS).map(phone)),
                "menu": { "main": { "prompt": "menu.wav", "timeout_s": 60, "keys": { "1": { "queue": channel.queue() } } } },
            }),
            _ => json!({ "identity_key_files": { "k1": "key" }, "face": { "display": { "en": self.display_name(resource) } } }),
        };
        if channel == Channel::LiveChat {
            settings["email"] = json!({ "mailbox": self.name(Resource::Account(Channel::Mail)), "per_day": 10_000 });
        }
        settings["queue"] = json!(channel.queue());
        settings
    }

    pub(crate) fn secrets(&self, resource: Resource) -> Value {
        match resource {
            Resource::Account(Channel::Phone) | Resource::Ai | Resource::Retention => json!({}),
            Resource::Account(Channel::WeChat) => {
                let key = self.secret(Channel::WeChat);
                json!({ "key": key, "wechat.keys": format!("{key} {WECHAT_KEY}") })
            }
            Resource::Account(channel) => json!({ "key": self.secret(channel) }),
        }
    }

    pub(crate) fn files(&self, resource: Resource) -> Value {
        let entry = |(place, question): (usize, &&str)| {
            format!("[[entry]]\nid = 'faq{place}'\nquestions = ['{question}']\nanswer = '{}'\n", self.answer(place))
        };
        match resource {
            Resource::Account(Channel::Provider) => json!({ "parcels.toml": { "text": PROFILE } }),
            Resource::Account(Channel::Phone) => json!({ "menu.wav": { "base64": BASE64.encode(&menu_prompt()) } }),
            Resource::Ai => json!({ "faq.toml": { "text": String::from_iter(QUESTIONS.iter().enumerate().map(entry)) } }),
            _ => json!({}),
        }
    }
}

fn menu_prompt() -> Vec<u8> {
    wav(&[0; 8_000])
}

fn as_toml(value: &Value) -> String {
    match value {
        Value::Array(all) => format!("[{}]", Vec::from_iter(all.iter().map(as_toml)).join(", ")),
        Value::Object(all) => {
            format!("{{ {} }}", Vec::from_iter(all.iter().map(|(key, value)| format!("{key} = {}", as_toml(value)))).join(", "))
        }
        plain => plain.to_string(),
    }
}

fn tenant_table(id: u32, peers: &Peers) -> String {
    let (setup, mut text) = (Setup::new(id, id), format!("[[tenant]]\nid = {id}\npolicy = 'policy.toml'\n"));
    for resource in Resource::ALL.into_iter().filter(|resource| setup.is_declared(*resource)) {
        let Resource::Account(channel) = resource else { continue };
        text += &format!("[[tenant.{}]]\nname = '{}'\naccount = {}\n", resource.kind(), setup.name(resource), channel as u32);
        for (key, value) in setup.settings(resource, peers).as_object().into_iter().flatten() {
            text += &format!("{key} = {}\n", as_toml(value));
        }
        if channel == Channel::Phone {
            text += &format!("sip = {SIP}\n");
        }
    }
    text
}

/// The configuration and the files that it names.
pub(crate) fn node_files(peers: &Peers) -> Files {
    let head = format!(
        "listen = '127.0.0.1:0'
        data_dir = 'data'
        segment_mib = 1
        admission.min_per_second = 1000000
        web = {{ session_life_s = 604800, frames_per_second = 100000, frames_burst = 100000 }}
        desk.lease_s = 3600
        resources = {{ public_addresses = false, networks = ['127.0.0.1'], sip = {SIP} }}
        admin = [{{ name = 'ops', scope = 'admin', token_file = 'admin.token' }}]
        "
    );
    vec![
        ("tidegate.toml", (head + &FIRST_TENANTS.map(|id| tenant_table(id, peers)).concat()).into()),
        ("policy.toml", Policy::default().text().into()),
        ("admin.token", ADMIN.into()),
        ("key", secret(0).into()),
        ("menu.wav", menu_prompt()),
    ]
}
