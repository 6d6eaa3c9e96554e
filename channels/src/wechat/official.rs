//! An official account or a mini-program: pushes in, customer-service messages out.
//!
//! A push is acknowledged on its commit, and what people answer goes out later by the customer-service endpoint: the platform's own
//! five seconds are never waited for. That endpoint has no idempotency key, so a message is sent at most once: one whose answer
//! got lost is in doubt, and the desk is told. Answers are counted before they are sent (five within 48 hours of a customer's
//! word, fewer after other acts), long texts are cut, and every part costs one. It refuses to know who answers.

mod campaign;
mod kind;

pub(crate) use kind::AccountKind;

use super::api::{Api, ApiError, Credentials, Download};
use super::crypto::Key;
use super::door::{Door, Knock, Mode};
use super::errors::Meaning;
use super::fields::Fields;
use super::menu::{self, Dialect};
use super::push::{Came, Push, What};
use crate::provider::choices::Tap;
use crate::provider::event::{conversation, following, id_in};
use crate::provider::health::Operation;
use crate::provider::http::NoAnswer;
use crate::provider::media::{self, CopyError};
use crate::provider::token::TokenError;
use crate::provider::{
    Account, Allowance, Answer, BUSY_PAUSE, Callback, Did, Event, Health, NoUnionId, Outbound, Peers, Ports, Provider, Rate,
    Received, Said, Secret, label, text,
};
use crate::verified::VerifiedCustomer;
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_http::Egress;
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, Delivery, FileFacts, FileRef, Promise, PushAnswer, Undelivered};
use tidegate_model::{ConversationId, CustomerId, Millis, SeatId};

/// Longest text of one message, in bytes.
pub const TEXT_BYTES_MAX: usize = 2_048;
/// A video message needs a thumbnail. The node decodes no video, so each gets this play symbol.
const VIDEO_COVER: &[u8] = include_bytes!("official/video-cover.jpg");

/// Pause after the platform says that it is called too often.
const RATE_LIMIT_PAUSE: Millis = Millis(5_000);

/// What an official account or mini-program is configured with.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OfficialConfig {
    /// The account.
    pub account: Account,
    /// AppID.
    pub app_id: String,
    /// AppSecret.
    pub app_secret: Secret,
    /// Token and EncodingAESKey; two sets while they are changed, the newest first.
    pub keys: Vec<Key>,
    /// Whether encrypted pushes alone are taken.
    pub safe_only: bool,
    /// Keys of menu entries by which customers ask for people: pressing one is a message.
    pub menu_keys: Vec<String>,
    /// Answers after a customer's word.
    pub answers: Allowance,
    /// Messages a second, over all customers.
    pub rate: Rate,
    /// Whether the platform is asked for customers' UnionIDs, by which they are known on its owner's other accounts.
    pub union_ids: bool,
    /// Where the platform is.
    pub api: String,
}

/// The platform's own rules.
impl OfficialConfig {
    /// Where the platform is.
    pub const API: &'static str = "https://api.weixin.qq.com";
    /// Answers after a customer's word.
    pub const ANSWERS: Allowance = Allowance { messages: 5, within_s: 48 * 3_600 };
    /// Answers after an entry of the menu or of a menu message was pressed, the account followed or its code scanned.
    const ACT: Allowance = Allowance { messages: 3, within_s: 60 };
    /// Answers after a mini-program's chat was opened.
    const ENTRY: Allowance = Allowance { messages: 2, within_s: 60 };

    pub(super) fn client(&self, egress: Egress) -> Api {
        Api::within(&self.api, Credentials::Official { app_id: self.app_id.clone(), secret: self.app_secret.clone() }, egress)
    }
}

/// The account at work.
pub struct Official {
    inner: Arc<Inner>,
}

struct Inner {
    config: OfficialConfig,
    kind: AccountKind,
    door: Door,
    peers: Arc<Peers>,
    api: Api,
    health: Health,
    is_ai: Box<dyn Fn(SeatId) -> bool + Send + Sync>,
    ports: Ports,
}

impl Official {
    /// An account with what the router gives to it.
    pub fn new(config: OfficialConfig, ports: Ports) -> Arc<Self> {
        Self::with_ai_seats(config, ports, Vec::new())
    }

    /// As [`Self::new`]; replies from these seats carry WeChat's own mark for AI-generated content.
    pub fn with_ai_seats(config: OfficialConfig, ports: Ports, ai_seats: Vec<SeatId>) -> Arc<Self> {
        Self::within(config, AccountKind::OfficialAccount, ports, Egress::default(), Arc::default(), move |seat| {
            ai_seats.contains(&seat)
        })
    }

    /// An account that connects only within `egress`, and goes on with these customers.
    pub(crate) fn within(
        config: OfficialConfig,
        kind: AccountKind,
        ports: Ports,
        egress: Egress,
        peers: Arc<Peers>,
        is_ai: impl Fn(SeatId) -> bool + Send + Sync + 'static,
    ) -> Arc<Self> {
        let inner = Inner {
            door: Door::new(config.keys.clone(), if config.safe_only { Mode::Safe } else { Mode::Any }),
            peers,
            api: config.client(egress),
            health: Health::new(&config.account.name, &ports.clock, config.api.starts_with("https://")),
            is_ai: Box::new(is_ai),
            ports,
            config,
            kind,
        };
        Arc::new(Self { inner: Arc::new(inner) })
    }

    /// The platform, as the account sees it.
    pub fn api(&self) -> &Api {
        &self.inner.api
    }
}

impl Inner {
    /// What an authentic push means here.
    fn events(&self, push: Push, fields: &Fields, file_name: Option<&str>) -> Vec<Event> {
        let account = self.config.account.account;
        let thread = conversation(account, &push.from);
        let button = fields.filled("bizmsgmenuid");
        let (did, allowance) = match &push.what {
            What::Text(_) if button.is_some() => (Did::Came, OfficialConfig::ACT),
            What::Text(_) | What::Media { .. } => (Did::Spoke, self.config.answers),
            What::Came(Came::Entered) => (Did::Came, OfficialConfig::ENTRY),
            What::Came(Came::Followed) | What::Menu { .. } => (Did::Came, OfficialConfig::ACT),
            What::Left | What::Nothing => (Did::Came, Allowance::NONE),
        };
        if allowance.messages > 0 {
            self.peers.heard(thread, &push.from, did, allowance, push.at_s);
            // The signature of an unencrypted push does not cover its sender.
            if self.config.safe_only {
                self.peers.verify(thread, &VerifiedCustomer::new("wechat", &self.config.account.name, &push.from));
            }
        }
        if push.what == What::Came(Came::Entered) {
            self.peers.describe(thread, None, &[("session_from", fields.get("SessionFrom").unwrap_or_default())]);
        }
        let first = id_in(thread, &push.id);
        if let Some(tap) = button.and_then(Tap::read) {
            self.peers.tapped(thread, first, tap);
        }
        let at_s = push.at_s;
        let event = |event, said| Event { conversation: thread, event, customer: CustomerId::NONE, at_s, name: None, said };
        match push.what {
            What::Text(text) => vec![event(first, Said::Text(text))],
            What::Media { media_id, instead, heard } => {
                let key = file_name.map_or_else(|| media_id.clone(), |name| media::key_with_name(&media_id, name));
                let mut events = vec![event(first, Said::Media { key, instead })];
                // The platform wrote down what was said: people read faster than they hear.
                events.extend(heard.map(|heard| event(following(first, 1), Said::Text(heard))));
                events
            }
            What::Menu { key } if self.config.menu_keys.contains(&key) => {
                vec![event(first, Said::Text(format!("[菜单 menu] {key}")))]
            }
            What::Left => vec![event(first, Said::Leave)],
            What::Came(_) | What::Menu { .. } | What::Nothing => Vec::new(),
        }
    }
}

/// The methods of [`Provider`] that official accounts and WeCom share. `$stem` names a file that has no name.
macro_rules! provider_methods {
    ($stem:literal) => {
        fn account(&self) -> &Account {
            &self.inner.config.account
        }

        fn peers(&self) -> &Peers {
            &self.inner.peers
        }

        fn health(&self) -> Option<&Health> {
            Some(&self.inner.health)
        }

        fn copy(&self, conversation: ConversationId, key: &str) -> BoxFuture<Result<FileFacts, CopyError>> {
            let (inner, key) = (Arc::clone(&self.inner), key.to_owned());
            Box::pin(async move { copy(&inner.api, &inner.ports, &inner.config.account, conversation, &key, $stem).await })
        }

        fn promise(&self) -> Promise {
            Promise::AtMostOnce
        }

        fn rate(&self) -> Rate {
            self.inner.config.rate
        }

        fn send(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
            let inner = Arc::clone(&self.inner);
            Box::pin(async move { inner.send(&delivery).await })
        }
    };
}
pub(super) use provider_methods;

impl Provider for Official {
    provider_methods!("wechat");

    fn receive(&self, call: &Callback<'_>) -> Received {
        let account = &*self.inner.config.account.name;
        let fields = match self.inner.door.open(call) {
            Ok(Knock::Echo(echo)) => return Received::Answered(Answer::text(echo)),
            Ok(Knock::Push(fields)) => fields,
            Err(refused) => {
                tracing::debug!(account, %refused, "rejected a callback");
                return Received::Answered(Answer::bare(refused.status()));
            }
        };
        let done = Answer::text("success");
        let push = Push::read(&fields).or_else(|error| {
            self.inner.health.note(format_args!("could not read a message from WeChat: {error}"));
            placeholder(&fields, call.now_s).ok_or(error)
        });
        // Refusing an authentic push would only show the customer an error after three tries.
        let Ok(mut push) = push else { return Received::Answered(done) };
        // A push of an unknown type reads as the type's name in brackets; agents get the usual placeholder.
        if let (Some(kind), What::Text(text)) = (fields.filled("MsgType").filter(|kind| *kind != "text"), &mut push.what)
            && let Some(rest) = text.strip_prefix(&format!("[{kind}]"))
        {
            *text = label::label(kind) + rest;
        }
        let file_name = fields.filled("Title").filter(|_| fields.filled("MsgType") == Some("file"));
        let events = self.inner.events(push, &fields, file_name);
        if let Some((fact, text)) = super::facts::of_push(&fields).zip(events.last()) {
            self.inner.peers.set_fact(text.conversation, text.event, fact);
        }
        Received::Taken { events, kept: None, answer: done }
    }

    fn tells_union_ids(&self) -> bool {
        self.inner.config.union_ids && self.inner.kind.has_user_info()
    }

    fn union_id(&self, address: Arc<str>) -> BoxFuture<Result<Option<String>, NoUnionId>> {
        let inner = Arc::clone(&self.inner);
        Box::pin(async move {
            let answer = inner.api.ask("/cgi-bin/user/info", "openid", &address).await;
            union_id_of(&inner.api, answer, &inner.config.account.name, |answer| answer["unionid"].as_str())
        })
    }

    fn shows_typing(&self) -> bool {
        true
    }

    fn typing(&self, conversation: ConversationId) {
        let Some(to) = self.inner.peers.address(conversation) else { return };
        let inner = Arc::clone(&self.inner);
        drop(tokio::spawn(async move {
            let sent = inner.api.post(inner.kind.typing_path(), &json!({"touser": &*to, "command": "Typing"})).await;
            if let Err(error) = sent {
                tracing::debug!(%error, "could not send the typing indicator");
            }
        }));
    }
}

impl Inner {
    /// One attempt at one message.
    async fn send(&self, delivery: &Delivery) -> PushAnswer {
        let Some(outbound) = Outbound::of(delivery) else { return PushAnswer::Refused(Undelivered::Content) };
        let now_s = (self.ports.clock)();
        let to = match self.peers.find(&*self.ports.ingress, delivery, self.config.answers, now_s).await {
            Ok(to) => to,
            Err(answer) => return answer,
        };
        let messages = match outbound {
            Outbound::Text(text) if self.kind.has_menus() => {
                menu::messages(&*self.ports.ingress, delivery, text, Dialect::Official).await
            }
            Outbound::Text(text) => texts(text),
            Outbound::File(file) => match self.file(&file).await {
                Ok(message) => vec![message],
                Err(answer) => return answer,
            },
        };
        let is_ai = matches!(delivery.item, Item::FromSeat { seat } | Item::FileFromSeat { seat } if (self.is_ai)(seat));
        let one = |_, mut message: Value| {
            if is_ai {
                message["aimsgcontext"] = json!({"is_ai_msg": 1});
            }
            message["touser"] = (&*to).into();
            async move {
                match menu::post(&self.api, &self.health, "/cgi-bin/message/custom/send", message, delivery).await {
                    Ok(_) => sent(&self.health),
                    Err(error) => answer_of(&self.api, &self.health, &error),
                }
            }
        };
        self.peers.send(delivery.conversation, messages, Promise::AtMostOnce, now_s, one).await
    }

    /// Uploads a file and says how it is sent.
    async fn file(&self, file: &FileRef<'_>) -> Result<Value, PushAnswer> {
        let (kind, bytes_max) = self.kind.media(file.media_type).ok_or(PushAnswer::Refused(Undelivered::Content))?;
        let media_id = upload(&self.api, &self.health, &self.ports, file, kind, bytes_max, &self.config.account).await?;
        let mut message = json!({"msgtype": kind, kind: {"media_id": media_id}});
        if kind == "video" {
            let cover = self.api.upload("thumb", "cover.jpg", "image/jpeg", VIDEO_COVER).await;
            message[kind]["thumb_media_id"] = uploaded(&self.api, &self.health, cover)?.into();
        }
        Ok(message)
    }
}

/// What an answer says of a customer's UnionID. An account that may not ask, or that nobody bound to an owner, has none: it is not asked
/// again.
pub(super) fn union_id_of(
    api: &Api,
    answer: Result<Value, ApiError>,
    account: &str,
    find: impl Fn(&Value) -> Option<&str>,
) -> Result<Option<String>, NoUnionId> {
    match answer {
        Ok(answer) => Ok(find(&answer).map(str::to_owned)),
        Err(ApiError::Refused { code, what }) if !matches!(api.meaning(code), Meaning::Busy | Meaning::Token) => {
            tracing::debug!(account, code, what, "WeChat has no UnionID for this customer");
            Ok(None)
        }
        Err(error) => {
            tracing::debug!(account, %error, "could not look up a customer's UnionID");
            Err(NoUnionId)
        }
    }
}

/// A text as the platform's messages.
pub(super) fn texts(text: &str) -> Vec<Value> {
    let parts = text::parts(text, TEXT_BYTES_MAX).into_iter();
    parts.map(|part| json!({"msgtype": "text", "text": {"content": part}})).collect()
}

/// Brings a file of ours to the platform, for one message. Uploading it twice harms nobody.
pub(super) async fn upload(
    api: &Api,
    health: &Health,
    ports: &Ports,
    file: &FileRef<'_>,
    kind: &str,
    bytes_max: u64,
    account: &Account,
) -> Result<String, PushAnswer> {
    let refused = PushAnswer::Refused(Undelivered::Content);
    let Some(blobs) = ports.blobs.as_ref().filter(|_| file.bytes <= bytes_max) else { return Err(refused) };
    let bytes = match media::whole(&**blobs, account.tenant, file.hash, bytes_max).await {
        Ok(bytes) => bytes,
        Err(tidegate_model::port::BlobError::Busy { retry_after }) => return Err(PushAnswer::Later { after: retry_after }),
        Err(_) => return Err(refused),
    };
    uploaded(api, health, api.upload(kind, file.name, file.media_type, &bytes).await)
}

/// What a failed upload means for its message.
fn uploaded(api: &Api, health: &Health, answer: Result<String, ApiError>) -> Result<String, PushAnswer> {
    match answer {
        Ok(media_id) => Ok(media_id),
        Err(ApiError::Call(NoAnswer::Unknown { .. })) => Err(PushAnswer::Later { after: BUSY_PAUSE }),
        Err(error) => Err(answer_of(api, health, &error)),
    }
}

/// A message that lacks one of its fields, as a placeholder; nothing for an event, or when sender or id are unknown.
fn placeholder(fields: &Fields, now_s: u64) -> Option<Push> {
    let kind = fields.filled("MsgType").unwrap_or_default();
    let (from, id) = (fields.filled("FromUserName")?.to_owned(), fields.filled("MsgId")?.to_owned());
    let at_s = fields.filled("CreateTime").and_then(|at_s| at_s.parse().ok()).unwrap_or(now_s);
    (kind != "event").then(|| Push { from, at_s, id, what: What::Text(label::label(kind)) })
}

pub(super) fn sent(health: &Health) -> PushAnswer {
    health.worked(Operation::Send);
    PushAnswer::Sent
}

/// What a failed call means for the message that it carried, and for the account's health.
pub(super) fn answer_of(api: &Api, health: &Health, error: &ApiError) -> PushAnswer {
    let answer = match error {
        ApiError::Token(TokenError::Refused { .. }) => PushAnswer::Refused(Undelivered::Account),
        ApiError::Token(_) | ApiError::Call(NoAnswer::NotSent { .. }) => PushAnswer::Later { after: BUSY_PAUSE },
        ApiError::Call(NoAnswer::Malformed { .. }) => PushAnswer::Refused(Undelivered::Account),
        ApiError::Refused { code, .. } => match api.meaning(*code) {
            Meaning::Busy if matches!(code, 45009 | 45011) => PushAnswer::Later { after: RATE_LIMIT_PAUSE },
            Meaning::Busy | Meaning::Token => PushAnswer::Later { after: BUSY_PAUSE },
            Meaning::State => PushAnswer::Refused(Undelivered::Refused),
            Meaning::Never(why) => PushAnswer::Refused(why),
            Meaning::Done => PushAnswer::Sent,
        },
        _ => PushAnswer::Unknown,
    };
    match answer {
        PushAnswer::Refused(Undelivered::Account) => health.broken(Operation::Send, error),
        PushAnswer::Refused(Undelivered::Refused) | PushAnswer::Later { .. } | PushAnswer::Unknown => {
            health.stumbled(Operation::Send, error);
        }
        PushAnswer::Refused(_) | PushAnswer::Sent => health.note(error),
    }
    answer
}

/// Copies a customer's file into our store; `stem` names one that has no name of its own.
pub(super) async fn copy(
    api: &Api,
    ports: &Ports,
    account: &Account,
    conversation: ConversationId,
    key: &str,
    stem: &str,
) -> Result<FileFacts, CopyError> {
    let (media_id, given) = media::split_key(key);
    let Download { name, head, rest } = api.open_file(media_id).await.map_err(|error| match error {
        ApiError::Refused { code, .. } if !matches!(api.meaning(code), Meaning::Busy | Meaning::Token) => CopyError::Gone,
        error => CopyError::Later { why: error.to_string() },
    })?;
    // Pictures and voice messages are named after their media id, which tells an agent nothing.
    let name = given.or(name.as_deref().filter(|name| !name.starts_with(media_id))).unwrap_or(stem);
    media::store(ports, account.tenant, conversation, name, head, rest).await
}

/// As [`Official::new`], for a mini-program.
pub fn mini_program(config: OfficialConfig, ports: Ports) -> Arc<Official> {
    Official::within(config, AccountKind::MiniProgram, ports, tidegate_http::Egress::default(), Arc::default(), |_| false)
}
