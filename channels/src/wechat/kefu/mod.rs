//! WeCom's customer service (微信客服): callbacks are doorbells, what was said is pulled.
//!
//! ```text
//! doorbell ─ kept (note of the account) ─ answered        timer ─┐
//!                                    └─► one puller ◄────────────┘ ─► page ─► each item committed ─► cursor kept ─► next page
//! ```
//!
//! A bell carries a token and no content. It is kept before it is answered, many at once cost one pull, and a lost one costs
//! delay only, because a timer pulls, too. The cursor moves after everything of its page is durable: a crash pulls a page again,
//! and each item's id makes it the same event. Sessions are made ours at their first word ([`session`]); one that an agent takes
//! over in WeCom itself leaves the router, so that it has one owner. It refuses to know who answers.

pub mod page;
pub mod session;

use super::api::{Api, ApiError, Credentials};
use super::crypto::Key;
use super::door::{Door, Knock, Mode};
use super::errors::{BAD_DOORBELL, Meaning, meaning};
use super::menu::{self, Dialect};
use super::official::{answer_of, copy, provider_methods, sent, union_id_of, upload};
use super::probe::cause;
use crate::provider::choices::Tap;
use crate::provider::event::{conversation, id, id_in};
use crate::provider::health::Operation;
use crate::provider::label::RECALLED;
use crate::provider::media::CopyError;
use crate::provider::token::TokenError;
use crate::provider::{
    Account, Allowance, Answer, BUSY_PAUSE, Callback, Did, Event, Health, Intake, NoUnionId, Outbound, Peers, Ports, Provider,
    Rate, Received, Said, Secret,
};
use crate::verified::VerifiedCustomer;
use page::{Item, Page, What};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use session::State;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tidegate_http::Egress;
use tidegate_model::port::{BoxFuture, Delivery, FileFacts, PortError, Promise, PushAnswer, Undelivered};
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tokio::sync::{Notify, OnceCell};
use tokio::time::{Instant, sleep, timeout};

/// Items asked for at once; the platform may give fewer and have more.
const PAGE_ITEMS: u64 = 1_000;
/// Customers whose items are committed side by side.
const AT_ONCE: usize = 64;
/// How long an item may take to become durable before its page is pulled again.
const ITEM_PATIENCE: Duration = Duration::from_secs(30);
/// Pauses after a pull that failed: doubled up to the longest.
const PAUSE_FIRST: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Without a bell's token the platform lets a caller pull rarely: not more often than this.
const BARE_EVERY: Duration = Duration::from_secs(10);
/// A bell's token is good for ten minutes.
const TOKEN_S: u64 = 600;
/// A welcome or a farewell is taken within this span of its event, by the platform's clock.
const EVENT_CODE_S: u64 = 20;
/// A new account is sent three days of history. What is this much older than its first start was handled elsewhere.
const HISTORY_AFTER_S: u64 = 600;
/// Pages whose beginnings are remembered.
const BEEN_MAX: usize = 64;
/// Largest file that the platform takes.
const FILE_BYTES_MAX: u64 = 20 << 20;

/// Why a customer's message has made no contact.
const POOLED: &str = "a customer waits in WeCom's own queue (service_state 2), so no contact was made; \
                      answer them in WeCom, and let this application manage the account's sessions";
const ASSIGNED: &str = "an agent in WeCom has a new customer (service_state 3), so no contact was made";

/// What an account of WeCom's customer service is configured with.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KefuConfig {
    /// The account.
    pub account: Account,
    /// The account's id at the platform (`open_kfid`).
    pub open_kfid: String,
    /// CorpID.
    pub corp_id: String,
    /// Secret of the application that may use the account.
    pub secret: Secret,
    /// Token and EncodingAESKey of the callback; two sets while they are changed.
    pub keys: Vec<Key>,
    /// Answers after a customer's word.
    pub answers: Allowance,
    /// Messages a second, over all customers.
    pub rate: Rate,
    /// First words to who opens the chat; none for none.
    pub welcome: Option<String>,
    /// Last words to him whose session is ended in WeCom; none for none.
    pub farewell: Option<String>,
    /// How often the account pulls without being rung for.
    pub poll: Duration,
    /// Whether the platform is asked for customers' UnionIDs, by which they are known on its owner's other accounts.
    pub union_ids: bool,
    /// Where the platform is.
    pub api: String,
}

impl KefuConfig {
    /// Where the platform is.
    pub const API: &'static str = "https://qyapi.weixin.qq.com";

    pub(super) fn client(&self, egress: Egress) -> Api {
        Api::within(&self.api, Credentials::WeCom { corp_id: self.corp_id.clone(), secret: self.secret.clone() }, egress)
    }
}

/// Bells of all accounts of a node: one application's callback rings for each account of its company in the same tenant, and for no
/// other.
#[derive(Clone, Default)]
pub struct Bells(Arc<Mutex<HashMap<TenantId, Vec<Weak<Bell>>>>>);

impl Bells {
    /// Takes an account's bell away.
    pub(crate) fn remove(&self, account: &Account) {
        let mut all = self.0.lock();
        let mut own = all.remove(&account.tenant).unwrap_or_default();
        own.retain(|bell| bell.upgrade().is_some_and(|bell| bell.account.account != account.account));
        if !own.is_empty() {
            all.insert(account.tenant, own);
        }
    }

    fn of(&self, tenant: TenantId) -> Vec<Arc<Bell>> {
        self.0.lock().get(&tenant).into_iter().flatten().filter_map(Weak::upgrade).collect()
    }
}

/// What an account remembers.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct Note {
    /// Where the next page begins.
    cursor: String,
    /// The newest bell's token.
    token: String,
    /// When it rang, in seconds.
    rang_s: u64,
    /// When the account first started, in seconds; absent in an old note.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first_start_s: Option<u64>,
    /// Whose cursor it is; empty in an old note.
    #[serde(default)]
    open_kfid: String,
}

struct Bell {
    account: Account,
    corp_id: String,
    open_kfid: String,
    /// Read before anybody changes it: a bell that rings at the start must not cost the cursor.
    note: OnceCell<Mutex<Note>>,
    rung: Notify,
}

impl Bell {
    /// The account's note. One that cannot be read is begun anew: everything that the platform still has comes again, and what the
    /// log has already changes nothing.
    async fn note(&self, ports: &Ports) -> &Mutex<Note> {
        let read = async || {
            let Account { tenant, account, name } = &self.account;
            // A lost cursor is not a first start: nothing may be skipped as history.
            let lost = || Note { first_start_s: Some(0), ..Note::default() };
            let note = match ports.notes.read(*tenant, *account).await {
                Ok(None) => Note::default(),
                Ok(Some(bytes)) => serde_json::from_slice(&bytes).unwrap_or_else(|_| lost()),
                Err(error) => {
                    tracing::error!(
                        account = name,
                        ?error,
                        "cannot read the account's cursor; fetching all of WeCom's history again"
                    );
                    lost()
                }
            };
            // After a change of `open_kfid`, the old cursor means nothing.
            let note = if note.open_kfid.is_empty() || note.open_kfid == self.open_kfid { note } else { Note::default() };
            Mutex::new(Note { open_kfid: self.open_kfid.clone(), ..note })
        };
        self.note.get_or_init(read).await
    }

    /// Keeps the note as it is after a change.
    async fn keep(&self, ports: &Ports, change: impl FnOnce(&mut Note)) -> bool {
        let Account { tenant, account, name } = &self.account;
        let note = self.note(ports).await;
        let kept = {
            let mut note = note.lock();
            change(&mut note);
            // Asked for under the lock: the newest one stays.
            ports.notes.keep(*tenant, *account, serde_json::to_vec(&*note).unwrap_or_default())
        };
        let kept = kept.await;
        if let Err(error) = &kept {
            tracing::error!(account = name, ?error, "could not save the account's cursor");
        }
        kept.is_ok()
    }
}

/// The account at work.
pub struct Kefu {
    inner: Arc<Inner>,
}

struct Inner {
    config: KefuConfig,
    door: Door,
    peers: Arc<Peers>,
    api: Api,
    health: Health,
    ports: Ports,
    bells: Bells,
    bell: Arc<Bell>,
    sessions: Sessions,
    intake: OnceLock<Intake>,
}

impl Kefu {
    /// An account with what the router gives to it; `bells` are the node's.
    pub fn new(config: KefuConfig, ports: Ports, bells: Bells) -> Arc<Self> {
        Self::within(config, ports, bells, Egress::default(), Arc::default())
    }

    /// An account that connects only within `egress`, and goes on with these customers.
    pub(crate) fn within(config: KefuConfig, ports: Ports, bells: Bells, egress: Egress, peers: Arc<Peers>) -> Arc<Self> {
        let (account, corp_id, open_kfid) = (config.account.clone(), config.corp_id.clone(), config.open_kfid.clone());
        let bell = Arc::new(Bell { account, corp_id, open_kfid, note: OnceCell::new(), rung: Notify::new() });
        bells.remove(&config.account);
        bells.0.lock().entry(config.account.tenant).or_default().push(Arc::downgrade(&bell));
        let inner = Inner {
            door: Door::new(config.keys.clone(), Mode::WeCom),
            peers,
            api: config.client(egress),
            health: Health::new(&config.account.name, &ports.clock, config.api.starts_with("https://")),
            ports,
            bells,
            bell,
            sessions: Sessions::default(),
            intake: OnceLock::new(),
            config,
        };
        Arc::new(Self { inner: Arc::new(inner) })
    }
}

impl Provider for Kefu {
    provider_methods!("wecom");

    fn receive(&self, call: &Callback<'_>) -> Received {
        let fields = match self.inner.door.open(call) {
            Ok(Knock::Echo(echo)) => return Received::Answered(Answer::text(echo)),
            Ok(Knock::Push(fields)) => fields,
            Err(refused) => {
                tracing::debug!(account = self.inner.config.account.name, %refused, "rejected a callback");
                return Received::Answered(Answer::bare(refused.status()));
            }
        };
        let answer = Answer::text("success");
        if fields.get("Event") != Some("kf_msg_or_event") {
            return Received::Answered(answer);
        }
        let (token, now_s) = (fields.filled("Token").unwrap_or_default().to_owned(), call.now_s);
        // Older versions of the platform do not say whose bell it is: then every account of the company looks.
        let named = fields.filled("OpenKfId");
        let is_meant = |bell: &Arc<Bell>| bell.corp_id == self.inner.config.corp_id && named.is_none_or(|id| id == bell.open_kfid);
        let bells: Vec<_> = self.inner.bells.of(self.inner.config.account.tenant).into_iter().filter(is_meant).collect();
        let ports = self.inner.ports.clone();
        let kept = Box::pin(async move {
            for bell in bells {
                let ring = |note: &mut Note| {
                    (note.token, note.rang_s) = (token.clone(), now_s);
                    // The pull goes beside the write.
                    bell.rung.notify_one();
                };
                if !bell.keep(&ports, ring).await {
                    return false;
                }
            }
            true
        });
        Received::Taken { events: Vec::new(), kept: Some(kept), answer }
    }

    fn tells_union_ids(&self) -> bool {
        self.inner.config.union_ids
    }

    fn union_id(&self, address: Arc<str>) -> BoxFuture<Result<Option<String>, NoUnionId>> {
        let inner = Arc::clone(&self.inner);
        Box::pin(async move {
            let asked = json!({"external_userid_list": [&*address], "need_enter_session_context": 1});
            let answer = inner.api.post("/cgi-bin/kf/customer/batchget", &asked).await;
            if let Ok(answer) = &answer {
                let customer = &answer["customer_list"][0];
                let thread = conversation(inner.config.account.account, &address);
                inner.peers.describe(thread, customer["nickname"].as_str(), &[]);
                if let Some(context) = customer.get("enter_session_context") {
                    inner.peers.describe(thread, None, &scene(context));
                }
            }
            union_id_of(&inner.api, answer, &inner.config.account.name, |answer| answer["customer_list"][0]["unionid"].as_str())
        })
    }

    fn run(&self, intake: Intake) -> BoxFuture<()> {
        let _once = self.inner.intake.set(intake.clone());
        Box::pin(Puller { kefu: Arc::clone(&self.inner), intake, bare_at: None, been: VecDeque::new() }.run())
    }
}

/// A page's entries as WeCom wrote them, by id: they say more than an [`Item`].
type Entries<'a> = HashMap<&'a str, &'a Value>;

/// The one who pulls.
struct Puller {
    kefu: Arc<Inner>,
    intake: Intake,
    /// When a pull without a bell's token was made.
    bare_at: Option<Instant>,
    /// Where the last pages began: a platform that leads back there has nothing new.
    been: VecDeque<String>,
}

impl Puller {
    async fn run(mut self) {
        let Inner { ports, bell, .. } = &*self.kefu;
        let note = bell.note(ports).await.lock().clone();
        if note.cursor.is_empty() && note.first_start_s.is_none() {
            // Saved before the first pull, so that messages that arrive while pulls fail are not taken for history. If this
            // write fails, the next one saves it.
            let _saved = bell.keep(ports, |note| note.first_start_s = Some((ports.clock)())).await;
        }
        let mut pause = PAUSE_FIRST;
        let (ingress, tenant) = (Arc::clone(&ports.ingress), self.kefu.config.account.tenant);
        let is_suspended = || ingress.check_active(tenant) == Err(PortError::Suspended);
        loop {
            // WeCom keeps the messages meanwhile.
            while is_suspended() {
                sleep(Duration::from_secs(1)).await;
            }
            match self.page().await {
                Err(_) if is_suspended() => {}
                Ok(true) => pause = PAUSE_FIRST,
                Ok(false) => {
                    pause = PAUSE_FIRST;
                    // Bells that rang since the pull began are one ring.
                    let _rung = timeout(self.kefu.config.poll, self.kefu.bell.rung.notified()).await;
                }
                Err(why) => {
                    self.kefu.health.stumbled(Operation::Poll, format_args!("cannot fetch messages: {why}"));
                    back_off(pause, &self.kefu.bell.rung).await;
                    pause = (pause * 2).min(PAUSE_MAX);
                }
            }
        }
    }

    /// Pulls a page and hands it over; whether there is more.
    async fn page(&mut self) -> Result<bool, String> {
        let Inner { config, api, health, ports, bell, .. } = &*self.kefu;
        let note = bell.note(ports).await.lock().clone();
        let now_s = (ports.clock)();
        let mut asked = json!({"cursor": note.cursor, "limit": PAGE_ITEMS, "voice_format": 0, "open_kfid": config.open_kfid});
        if !note.token.is_empty() && now_s.saturating_sub(note.rang_s) < TOKEN_S {
            asked["token"] = note.token.as_str().into();
        } else {
            let early = self.bare_at.and_then(|at| BARE_EVERY.checked_sub(at.elapsed())).unwrap_or_default();
            // A bell that rings meanwhile brings a token, and with it nobody has to wait.
            if !early.is_zero() && timeout(early, bell.rung.notified()).await.is_ok() {
                return Ok(true);
            }
            self.bare_at = Some(Instant::now());
        }
        let answer = match api.post("/cgi-bin/kf/sync_msg", &asked).await {
            Ok(answer) => answer,
            Err(ApiError::Refused { code: BAD_DOORBELL, .. }) => {
                let mut known = bell.note(ports).await.lock();
                // Another bell may have rung since.
                if known.token == note.token {
                    known.token.clear();
                }
                return Ok(true);
            }
            Err(error) => {
                if needs_operator(api, &error) {
                    health.broken(Operation::Poll, format_args!("cannot fetch messages: {error}"));
                }
                return Err(error.to_string());
            }
        };
        let mut page = Page::read(&answer);
        if page.unreadable > 0 {
            health.note(format_args!("skipped {} entries from WeCom that have no id or customer", page.unreadable));
        }
        let (first_start_s, items) = (note.first_start_s.unwrap_or(0), page.items.len());
        page.items.retain(|item| item.at_s == 0 || item.at_s.saturating_add(HISTORY_AFTER_S) >= first_start_s);
        if page.items.len() < items {
            let skipped = items - page.items.len();
            tracing::warn!(account = config.account.name, skipped, "skipped WeCom history from before this account's first start");
        }
        let is_stuck = page.next_cursor.is_empty() || page.next_cursor == note.cursor || self.been.contains(&page.next_cursor);
        if self.been.back() != Some(&note.cursor) {
            self.been.push_back(note.cursor.clone());
        }
        if self.been.len() > BEEN_MAX {
            self.been.pop_front();
        }
        let entries = answer["msg_list"].as_array().into_iter().flatten();
        let entries: Entries<'_> = entries.filter_map(|entry| Some((entry["msgid"].as_str()?, entry))).collect();
        for customers in by_customer(&page.items).chunks(AT_ONCE) {
            let taken =
                futures_util::future::join_all(customers.iter().map(|items| self.customer(items, &entries, first_start_s))).await;
            if taken.contains(&false) {
                return Err("a message could not be stored".to_owned());
            }
        }
        // A cursor that leads back is not followed: everything behind it would come again.
        if !is_stuck && !bell.keep(ports, |note| note.cursor.clone_from(&page.next_cursor)).await {
            return Err("the cursor could not be saved".to_owned());
        }
        health.worked(Operation::Poll);
        // A platform that says "more" and does not move on would be asked in a circle.
        Ok(page.has_more && !is_stuck)
    }

    /// Hands one customer's items over, one after the other: whose session it is may have to be asked at the first.
    async fn customer(&self, items: &[&Item], entries: &Entries<'_>, first_start_s: u64) -> bool {
        for item in items {
            let entry = entries.get(item.id.as_str()).copied().unwrap_or(&Value::Null);
            if !self.item(item, entry, first_start_s).await {
                return false;
            }
        }
        true
    }

    /// Hands one item over; false when it did not become durable.
    async fn item(&self, item: &Item, entry: &Value, first_start_s: u64) -> bool {
        let Inner { config, api, health, peers, sessions, .. } = &*self.kefu;
        let account = config.account.account;
        let thread = conversation(account, &item.from);
        let said = match &item.what {
            What::Text(text) => Said::Text(text.clone()),
            What::Media { media_id, instead } => Said::Media { key: media_id.clone(), instead: instead.clone() },
            What::Entered { welcome_code } => {
                let scene = scene(&entry["event"]);
                // Somebody who only looks is remembered only if there is something to remember.
                if scene.iter().any(|(_, value)| !value.is_empty()) {
                    peers.heard(thread, &item.from, Did::Came, Allowance::NONE, item.at_s);
                }
                peers.describe(thread, None, &scene);
                self.greet(config.welcome.as_deref(), welcome_code.as_deref(), item.at_s);
                return true;
            }
            What::TakenOver => {
                sessions.set(&item.from, State::Theirs, item.at_s);
                Said::Leave
            }
            What::Ended { farewell_code } => {
                sessions.set(&item.from, State::Ended, item.at_s);
                self.greet(config.farewell.as_deref(), farewell_code.as_deref(), item.at_s);
                return true;
            }
            What::NotDelivered { msgid, why } => {
                health.note(format_args!("WeCom reported a failed delivery ({})", why.slug()));
                match number_of(msgid) {
                    Some(n) => Said::Undelivered { n, why: *why },
                    // Somebody else's, by the same application.
                    None => return true,
                }
            }
        };
        if said.is_there() {
            match self.kefu.claim(&item.from, item.at_s).await {
                // An agent in WeCom has him: one owner is enough.
                Ok(state) if state.is_elsewhere() => return true,
                // Finished in the minutes before the first start.
                Ok(State::Ended) if item.at_s < first_start_s => return true,
                Ok(_) => {}
                Err(error) if needs_operator(api, &error) => {
                    health.broken(Operation::Claim, format_args!("cannot claim a session: {}", cause(&error)));
                }
                Err(error) => health.note(format_args!("cannot claim a session: {error}")),
            }
            // A recall earns no further replies.
            if matches!(&said, Said::Text(text) if text == RECALLED) {
                peers.heard(thread, &item.from, Did::Came, Allowance::NONE, item.at_s);
            } else {
                peers.heard(thread, &item.from, Did::Spoke, config.answers, item.at_s);
                peers.verify(thread, &VerifiedCustomer::new("wecom", &config.account.name, &item.from));
            }
        }
        let event = Event {
            conversation: thread,
            event: id_in(thread, &item.id),
            customer: CustomerId::NONE,
            at_s: item.at_s,
            name: None,
            said,
        };
        if let Some(fact) = super::facts::of_item(entry) {
            peers.set_fact(thread, event.event, fact);
        }
        if let Some(tap) = entry["text"]["menu_id"].as_str().and_then(Tap::read) {
            peers.tapped(thread, event.event, tap);
        }
        self.intake.take(event, ITEM_PATIENCE).await
    }

    /// Sends first or last words beside the pull, by the code of an event of that second: they are worth nothing when they are late.
    fn greet(&self, words: Option<&str>, code: Option<&str>, at_s: u64) {
        let (Some(words), Some(code)) = (words, code) else { return };
        let age_s = (self.kefu.ports.clock)().saturating_sub(at_s);
        if age_s >= EVENT_CODE_S {
            tracing::info!(account = self.kefu.config.account.name, age_s, "skipped a greeting: its 20 seconds have passed");
            return;
        }
        let message = json!({"code": code, "msgtype": "text", "text": {"content": words}});
        let kefu = Arc::clone(&self.kefu);
        drop(tokio::spawn(async move {
            if let Err(error) = kefu.api.post("/cgi-bin/kf/send_msg_on_event", &message).await {
                tracing::info!(account = kefu.config.account.name, %error, "could not send a greeting");
            }
        }));
    }
}

/// Whether a call will fail until somebody changes the settings, here or in WeCom.
fn needs_operator(api: &Api, error: &ApiError) -> bool {
    match error {
        ApiError::Refused { code, .. } => api.meaning(*code) == Meaning::Never(Undelivered::Account),
        error => matches!(error, ApiError::Token(TokenError::Refused { .. })),
    }
}

/// The parameters of the link by which a customer opened the chat, as attributes of their profile.
fn scene(context: &Value) -> [(&'static str, &str); 2] {
    ["scene", "scene_param"].map(|key| (key, context[key].as_str().unwrap_or_default()))
}

/// Waits after a failed pull. A notification ends the wait, though not at once: a burst of them must not hammer a failing API.
async fn back_off(pause: Duration, rung: &Notify) {
    sleep(PAUSE_FIRST).await;
    let _rung = timeout(pause.saturating_sub(PAUSE_FIRST), rung.notified()).await;
}

/// The id of one part of a message. The platform gives it back when the part fails later: the message's number stands in it.
fn msgid(delivery: &Delivery, part: usize) -> String {
    format!("tg-{:x}-{:x}-{part}", delivery.n, delivery.effect.0)
}

fn number_of(msgid: &str) -> Option<u32> {
    let (n, _) = msgid.strip_prefix("tg-")?.split_once('-')?;
    u32::from_str_radix(n, 16).ok()
}

/// The items of each customer, in their order. O(items).
fn by_customer(items: &[Item]) -> Vec<Vec<&Item>> {
    let (mut places, mut customers) = (HashMap::new(), Vec::<Vec<&Item>>::new());
    for item in items {
        let place = *places.entry(item.from.as_str()).or_insert(customers.len());
        if place == customers.len() {
            customers.push(Vec::new());
        }
        customers[place].push(item);
    }
    customers
}

/// Whose each customer's session was at some second. What is not known is asked.
#[derive(Default)]
struct Sessions(Mutex<HashMap<String, (State, u64)>>);

/// For so long that is believed: a session also ends by itself, and nobody is told.
const SESSION_BELIEVED_S: u64 = 60;
/// Sessions remembered; then all are forgotten and asked for again.
const SESSIONS_MAX: usize = 65_536;

impl Sessions {
    fn set(&self, customer: &str, state: State, at_s: u64) {
        let mut known = self.0.lock();
        if known.len() >= SESSIONS_MAX {
            known.clear();
        }
        known.insert(customer.to_owned(), (state, at_s));
    }

    fn has(&self, customer: &str) -> bool {
        self.0.lock().contains_key(customer)
    }

    fn get(&self, customer: &str, at_s: u64) -> Option<State> {
        let (state, known_s) = self.0.lock().get(customer).copied()?;
        (at_s.abs_diff(known_s) < SESSION_BELIEVED_S).then_some(state)
    }
}

impl Inner {
    /// Makes a session ours for who wrote at this second, if it can be; its state after that.
    async fn claim(&self, customer: &str, at_s: u64) -> Result<State, ApiError> {
        if let Some(state @ (State::Ours | State::Theirs)) = self.sessions.get(customer, at_s) {
            return Ok(state);
        }
        let mut state = self.session(customer).await?;
        let is_new = state == State::Untreated || !self.sessions.has(customer);
        if state.may_become(State::Ours) {
            let wanted =
                json!({"open_kfid": self.config.open_kfid, "external_userid": customer, "service_state": State::Ours as u64});
            state = match self.api.post("/cgi-bin/kf/service_state/trans", &wanted).await {
                Ok(_) => State::Ours,
                // Somebody was faster: whoever it was has it.
                Err(ApiError::Refused { code, .. }) if meaning(code) == Meaning::State => self.session(customer).await?,
                Err(error) => return Err(error),
            };
        }
        match state {
            // An older session says nothing about where new customers go.
            State::Ours if is_new => self.health.worked(Operation::Claim),
            State::Pool => self.health.broken(Operation::Claim, POOLED),
            // Perhaps one who was taken over before this node started.
            State::Theirs if is_new => self.health.note(ASSIGNED),
            _ => {}
        }
        self.sessions.set(customer, state, at_s);
        Ok(state)
    }

    /// Whose session it is, as the platform says now.
    async fn session(&self, customer: &str) -> Result<State, ApiError> {
        let asked = json!({"open_kfid": self.config.open_kfid, "external_userid": customer});
        let answer: Value = self.api.post("/cgi-bin/kf/service_state/get", &asked).await?;
        answer["service_state"].as_u64().and_then(State::of).ok_or(ApiError::Unreadable { status: 200 })
    }

    /// One attempt at one message.
    async fn send(&self, delivery: &Delivery) -> PushAnswer {
        let Some(outbound) = Outbound::of(delivery) else { return PushAnswer::Refused(Undelivered::Content) };
        let now_s = (self.ports.clock)();
        let to = match self.peers.find(&*self.ports.ingress, delivery, self.config.answers, now_s).await {
            Ok(to) => to,
            Err(answer) => return answer,
        };
        let messages = match outbound {
            Outbound::Text(text) => menu::messages(&*self.ports.ingress, delivery, text, Dialect::WeCom).await,
            Outbound::File(file) => {
                // What is too large for its own kind still goes as a file.
                let kind = match file.media_type {
                    "image/png" | "image/jpeg" if file.bytes <= 2 << 20 => "image",
                    "audio/amr" if file.bytes <= 2 << 20 => "voice",
                    "video/mp4" if file.bytes <= 10 << 20 => "video",
                    _ => "file",
                };
                match upload(&self.api, &self.health, &self.ports, &file, kind, FILE_BYTES_MAX, &self.config.account).await {
                    Ok(media_id) => vec![json!({"msgtype": kind, kind: {"media_id": media_id}})],
                    Err(answer) => return answer,
                }
            }
        };
        let one = |at, mut message: Value| {
            message["touser"] = (&*to).into();
            message["open_kfid"] = self.config.open_kfid.as_str().into();
            message["msgid"] = msgid(delivery, at).into();
            let to = &to;
            async move {
                match menu::post(&self.api, &self.health, "/cgi-bin/kf/send_msg", message, delivery).await {
                    Ok(_) => sent(&self.health),
                    Err(error) => self.refused(&error, delivery, to).await,
                }
            }
        };
        self.peers.send(delivery.conversation, messages, Promise::AtMostOnce, now_s, one).await
    }

    /// What a failed call means. A session that is not ours any more leaves the router: an agent in WeCom has the customer.
    async fn refused(&self, error: &ApiError, delivery: &Delivery, to: &str) -> PushAnswer {
        let is_state = matches!(error, ApiError::Refused { code, .. } if meaning(*code) == Meaning::State);
        if !is_state {
            return answer_of(&self.api, &self.health, error);
        }
        let now_s = (self.ports.clock)();
        match self.session(to).await {
            Ok(state) if state.is_elsewhere() => {
                self.sessions.set(to, State::Theirs, now_s);
                if let Some(intake) = self.intake.get() {
                    let event = id(self.config.account.account, &format!("taken-over/{:x}", delivery.effect.0));
                    let left = Event {
                        conversation: delivery.conversation,
                        event,
                        customer: CustomerId::NONE,
                        at_s: 0,
                        name: None,
                        said: Said::Leave,
                    };
                    let _told = intake.take(left, Duration::from_secs(1)).await;
                }
                PushAnswer::Refused(Undelivered::Recipient)
            }
            Ok(_) => {
                self.sessions.set(to, State::Ended, now_s);
                PushAnswer::Refused(Undelivered::TooLate)
            }
            Err(_) => PushAnswer::Later { after: BUSY_PAUSE },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_notification_ends_a_back_off() {
        let (rung, began) = (Notify::new(), Instant::now());
        back_off(PAUSE_MAX, &rung).await;
        assert!(began.elapsed() >= PAUSE_MAX);
        let (began, rings_after) = (Instant::now(), Duration::from_secs(3));
        tokio::join!(back_off(PAUSE_MAX, &rung), async {
            sleep(rings_after).await;
            rung.notify_one();
        });
        assert_eq!(began.elapsed().as_secs(), rings_after.as_secs());
    }
}
