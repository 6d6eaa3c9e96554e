//! The rim of callbacks: one path an account, a bounded body, events committed in the order of a conversation, and the answer on
//! the commit.
//!
//! The answer waits for the log and for nothing else: neither for a decision nor for an agent. When the router is busy the
//! callback is held and tried again while the provider's patience lasts; then it is answered 503, which every provider takes
//! for "again, please", and de-duplication makes one event of all tries. Events of one conversation are committed one after the
//! other, as they arrived; a file that is being copied holds back what follows it, for two seconds at most. It refuses to know
//! signatures and formats.

use super::campaign::CurrentCampaigns;
use super::choices::{self, Tap};
use super::event::{bodies, following};
use super::media::CopyError;
use super::survey::Survey;
use super::{Account, Answer, Callback, Event, Ports, Provider, Received, Said};
use crate::gauges::{Gauge, Level, bump, counters};
use axum::body::{Body, Bytes};
use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use dashmap::DashMap;
use http_body_util::{BodyExt, Limited};
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::port::{Egress, FileFacts, PortError, Watch};
use tidegate_model::survey::Word;
use tidegate_model::{AccountId, ContactId, ConversationId, EventId, Millis, SeatId, TenantId};
use tokio::sync::{OwnedMutexGuard, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Callbacks under way at once, over all accounts.
pub const CALLBACKS_MAX: usize = 16_384;
/// Files copied at once beyond their callbacks' time.
pub const LATE_COPIES_MAX: usize = 1_024;
/// Customers of whom providers are asked at once who they are; for one more the next word is waited for.
pub const ASKING_MAX: usize = 1_024;
/// Conversations whose agents' typing is passed on at once.
pub const TYPISTS_MAX: usize = 512;
/// A file that is being copied holds its callback and what follows it in its conversation no longer than this.
const COPY_TIME: Duration = Duration::from_secs(2);
/// One try at a file that comes late: a provider whose answer stops halfway gives the place back.
const LATE_COPY_TIME: Duration = Duration::from_secs(300);
/// The event of an address follows from the one that brought it, and so does that of a file that came late.
const ADDRESS_STEP: u32 = u32::MAX;
const FILE_STEP: u32 = u32::MAX - 1;
const IDENTITY_STEP: u32 = u32::MAX - 2;
const VERIFIED_STEP: u32 = u32::MAX - 3;
const FACT_STEP: u32 = u32::MAX - 4;
const PROFILE_STEP: u32 = u32::MAX - 16;
/// What a customer says waits no longer than this for the provider's word of who he is: known in time, he meets the agent whom he has
/// on another channel.
const IDENTITY_TIME: Duration = Duration::from_millis(500);
/// Pauses between tries at a file that did not come in time.
const COPY_AGAIN: [Duration; 4] =
    [Duration::from_secs(1), Duration::from_secs(10), Duration::from_secs(60), Duration::from_secs(600)];

counters! {
    /// Counts of callbacks since the start.
    struct Counts;
    /// Answered after their events were durable.
    callbacks_taken,
    /// Answered without anything to keep.
    callbacks_answered,
    /// Refused: unsigned, malformed, for nobody here.
    callbacks_refused,
    /// Told to come again: nothing could be made durable in time.
    callbacks_busy,
    /// Events committed.
    events_committed,
    /// Files that did not come in time and are fetched beside.
    copies_late,
    /// Files that were given up.
    copies_lost,
}

struct Shared {
    providers: HashMap<String, Arc<dyn Provider>>,
    ports: Ports,
    lanes: DashMap<(TenantId, ConversationId), Arc<tokio::sync::Mutex<()>>>,
    callbacks: Arc<Level>,
    late: Arc<Level>,
    asking: Arc<Level>,
    typists: Arc<Typists>,
    campaigns: CurrentCampaigns,
    /// By account name.
    counts: HashMap<String, Counts>,
    /// Callbacks for an account that does not exist.
    strays: Counts,
    drain: watch::Sender<bool>,
}

impl Shared {
    fn counts(&self, provider: &dyn Provider) -> &Counts {
        self.counts.get(&provider.account().name).unwrap_or(&self.strays)
    }
}

/// A look inside, and the way to go down.
#[derive(Clone)]
pub struct Handle {
    shared: Arc<Shared>,
}

impl Handle {
    /// Takes no more callbacks and ends what the accounts do on their own.
    pub fn stop(&self) {
        self.shared.drain.send_replace(true);
    }

    /// As [`Self::stop`], and waits until the callbacks under way are answered.
    pub async fn drain(&self) {
        self.stop();
        while self.shared.callbacks.used() > 0 {
            sleep(Duration::from_millis(5)).await;
        }
    }

    /// Answers a callback of the account of this name, as its route does: for one that came another way.
    pub async fn answer(&self, name: String, request: Request) -> Response {
        callback(State(Arc::clone(&self.shared)), Path(name), request).await
    }

    /// Serves one more account, with limits and a stop of its own. Only the limit on typing indicators is shared.
    pub(crate) fn beside(&self, provider: Arc<dyn Provider>, ports: Ports, campaigns: CurrentCampaigns) -> Self {
        start(vec![provider], ports, Arc::clone(&self.shared.typists), campaigns)
    }

    /// Stops passing on agents' typing for an account.
    pub(crate) fn unfollow(&self, account: &Account) {
        let is_own = |followed: &Followed| (followed.key.0, followed.account) == (account.tenant, account.account);
        let mut watches = self.shared.typists.watches.lock();
        let (own, others): (VecDeque<_>, _) = std::mem::take(&mut *watches).into_iter().partition(is_own);
        *watches = others;
        // Ending a watch asks the router, so the lock goes first.
        drop((watches, own));
    }

    /// Whether it takes no more callbacks.
    pub fn is_stopped(&self) -> bool {
        *self.shared.drain.borrow()
    }

    /// Every queue with its length and its limit.
    pub fn gauges(&self) -> Vec<Gauge> {
        let shared = &self.shared;
        vec![
            shared.callbacks.gauge("provider_callbacks"),
            shared.late.gauge("provider_late_copies"),
            shared.asking.gauge("provider_identities"),
            Gauge { name: "provider_typists", used: shared.typists.watches.lock().len(), limit: TYPISTS_MAX },
            Gauge { name: "provider_lanes", used: shared.lanes.len(), limit: CALLBACKS_MAX },
        ]
    }

    /// Counts since the start.
    pub fn counters(&self) -> Vec<(&'static str, u64)> {
        let mut sums = self.shared.strays.all();
        for counts in self.shared.counts.values() {
            sums.iter_mut().zip(counts.all()).for_each(|((_, sum), (_, count))| *sum += count);
        }
        sums
    }

    /// The counts of one account; empty for an unknown name.
    pub fn counters_of(&self, account: &str) -> Vec<(&'static str, u64)> {
        self.shared.counts.get(account).map(Counts::all).unwrap_or_default()
    }

    /// One count by name; 0 for an unknown name.
    pub fn count(&self, name: &str) -> u64 {
        self.counters().into_iter().find_map(|(known, value)| (known == name).then_some(value)).unwrap_or(0)
    }
}

/// The way in of an account that fetches what its customers said: as a callback's events, in the order of a conversation.
#[derive(Clone)]
pub struct Intake {
    /// Weak: an account may keep its intake, and must not keep itself and the router by it.
    shared: Weak<Shared>,
    provider: Weak<dyn Provider>,
}

impl Intake {
    /// Makes one event durable; false when that did not come to pass within `patience`. Taking it again is harmless.
    pub async fn take(&self, event: Event, patience: Duration) -> bool {
        let (Some(shared), Some(provider)) = (self.shared.upgrade(), self.provider.upgrade()) else { return false };
        let until = Instant::now() + patience;
        timeout_at(until, take(&shared, &provider, event, until)).await.unwrap_or(false)
    }
}

/// The routes of callbacks, `/v1/callbacks/{account}`, and what each account does on its own, on the current runtime.
pub fn serve(providers: Vec<Arc<dyn Provider>>, ports: Ports) -> (axum::Router, Handle) {
    let handle = start(providers, ports, Arc::default(), Arc::default());
    (axum::Router::new().route("/v1/callbacks/{account}", any(callback)).with_state(Arc::clone(&handle.shared)), handle)
}

fn start(providers: Vec<Arc<dyn Provider>>, ports: Ports, typists: Arc<Typists>, campaigns: CurrentCampaigns) -> Handle {
    let shared = Arc::new(Shared {
        providers: providers.iter().map(|provider| (provider.account().name.clone(), Arc::clone(provider))).collect(),
        ports,
        lanes: DashMap::new(),
        callbacks: Level::new(CALLBACKS_MAX),
        late: Level::new(LATE_COPIES_MAX),
        asking: Level::new(ASKING_MAX),
        typists,
        campaigns,
        counts: providers.iter().map(|provider| (provider.account().name.clone(), Counts::default())).collect(),
        strays: Counts::default(),
        drain: watch::Sender::new(false),
    });
    for provider in providers {
        let mut drain = shared.drain.subscribe();
        let own = provider.run(Intake { shared: Arc::downgrade(&shared), provider: Arc::downgrade(&provider) });
        drop(tokio::spawn(async move {
            tokio::select! {
                () = own => {}
                _ = drain.wait_for(|drain| *drain) => {}
            }
        }));
    }
    Handle { shared }
}

async fn callback(State(shared): State<Arc<Shared>>, Path(name): Path<String>, request: Request) -> Response {
    let Some(provider) = shared.providers.get(&name) else {
        bump(&shared.strays.callbacks_refused);
        return respond(Answer::bare(StatusCode::NOT_FOUND));
    };
    let counts = shared.counts(&**provider);
    let place = shared.callbacks.slot().filter(|_| !*shared.drain.borrow());
    let Some(_place) = place else { return again(counts, None) };
    // A tenth is left for the way back.
    let until = Instant::now() + provider.patience() * 9 / 10;
    let (head, body) = request.into_parts();
    let body = timeout_at(until, read(body, provider.body_bytes_max())).await;
    let body = match body.unwrap_or(Err(StatusCode::REQUEST_TIMEOUT)) {
        Ok(body) => body,
        Err(status) => {
            bump(&counts.callbacks_refused);
            return respond(Answer::bare(status));
        }
    };
    let call = Callback {
        method: &head.method,
        path: head.uri.path(),
        query: head.uri.query().unwrap_or_default(),
        headers: &head.headers,
        body: &body,
        now_s: (shared.ports.clock)(),
    };
    match provider.receive(&call) {
        Received::Answered(answer) => {
            let taken = answer.status.is_success();
            bump(if taken { &counts.callbacks_answered } else { &counts.callbacks_refused });
            respond(answer)
        }
        Received::Taken { mut events, kept, answer } => {
            // Before admission: an opt-out counts under overload too.
            let campaigns = shared.campaigns.lock().clone();
            let is_recorded = match campaigns {
                Some(campaigns) => campaigns.receive(&call, provider.peers(), &mut events, until - provider.patience() / 3).await,
                None => true,
            };
            let retry_after = keep_admitted(&shared.ports, provider.account(), &mut events);
            let all = async {
                for event in events {
                    if !take(&shared, provider, event, until).await {
                        return false;
                    }
                }
                match kept {
                    _ if retry_after.is_some() || !is_recorded => false,
                    Some(kept) => kept.await,
                    None => true,
                }
            };
            if !timeout_at(until, all).await.unwrap_or(false) {
                return again(counts, retry_after);
            }
            bump(&counts.callbacks_taken);
            respond(answer)
        }
    }
}

async fn read(body: Body, bytes_max: usize) -> Result<Bytes, StatusCode> {
    match Limited::new(body, bytes_max).collect().await {
        Ok(whole) => Ok(whole.to_bytes()),
        Err(error) if error.is::<http_body_util::LengthLimitError>() => Err(StatusCode::PAYLOAD_TOO_LARGE),
        Err(_) => Err(StatusCode::BAD_REQUEST),
    }
}

/// Removes the events of new customers whom the node refuses, and returns when the provider should send them again.
fn keep_admitted(ports: &Ports, account: &Account, events: &mut Vec<Event>) -> Option<Millis> {
    let mut answers = HashMap::new();
    for event in events.iter().filter(|event| event.said.is_there()) {
        answers
            .entry(event.conversation)
            .or_insert_with(|| ports.ingress.admit(account.tenant, account.account, event.conversation));
    }
    events.retain(|event| answers.get(&event.conversation).is_none_or(Result::is_ok));
    answers.into_values().find_map(Result::err)
}

fn again(counts: &Counts, retry_after: Option<Millis>) -> Response {
    bump(&counts.callbacks_busy);
    let mut response = respond(Answer::bare(StatusCode::SERVICE_UNAVAILABLE));
    response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(retry_after.map_or(1, |delay| delay.0.div_ceil(1_000))));
    response
}

fn respond(answer: Answer) -> Response {
    (answer.status, [(header::CONTENT_TYPE, answer.media_type)], answer.body).into_response()
}

/// Makes one event durable; false when there was no time, or nothing is taken any more.
async fn take(shared: &Arc<Shared>, provider: &Arc<dyn Provider>, event: Event, until: Instant) -> bool {
    let account = provider.account();
    // The log takes a suspended tenant's files, for the sake of those that come after their callback was answered.
    if event.said.is_there() && shared.ports.ingress.check_active(account.tenant).is_err() {
        return false;
    }
    let _lane = Lane::enter(shared, account.tenant, event.conversation).await;
    if let Some(name) = &event.name {
        shared.ports.ingress.introduce(account.tenant, event.conversation, name);
    }
    if let Some(address) = provider.peers().unlogged(event.conversation) {
        let act = InboundAct::Address { address: address.as_bytes() };
        if !submit(&shared.ports, account, &event, following(event.event, ADDRESS_STEP), act, until).await {
            return false;
        }
        provider.peers().logged(event.conversation, &address);
    }
    if provider.tells_union_ids() && event.said.is_there() {
        identify(shared, provider, &event).await;
    }
    if event.said.is_there() && !log_details(&shared.ports, &**provider, &event, event.event, until).await {
        return false;
    }
    // The log has words and files as they came; whoever shows them knows by this where they belong.
    let late_s = if event.at_s == 0 { 0 } else { provider.peers().overtaken_s(event.conversation, event.at_s) };
    let tap = provider.peers().tap(event.conversation, event.event);
    let done = match &event.said {
        Said::Text(text) if let Some(tap) = tap => {
            provider.peers().survey(event.conversation, Survey::close);
            commit_tap(&shared.ports, account, &event, tap, text, until).await
        }
        Said::Media { key, instead } => {
            provider.peers().survey(event.conversation, Survey::close);
            // However many slow files a callback has, a third of its time is left to log their placeholders.
            let time = until.saturating_duration_since(Instant::now()).saturating_sub(provider.patience() / 3).min(COPY_TIME);
            let copied = timeout(time, provider.copy(event.conversation, key)).await;
            match copied.unwrap_or(Err(CopyError::Later { why: String::new() })) {
                Ok(copied) => commit_file(&shared.ports, account, &event, event.event, &copied, late_s, until).await,
                Err(error) => {
                    let done = commit(&shared.ports, account, &event, instead, late_s, until).await;
                    if done && matches!(error, CopyError::Later { .. }) {
                        copy_late(shared, provider, &event, key.clone());
                    } else if done {
                        bump(&shared.counts(&**provider).copies_lost);
                        tracing::warn!(account = account.name, %error, "a customer's file was not fetched; a placeholder is shown");
                    }
                    done
                }
            }
        }
        Said::Text(text) => {
            let now_s = (shared.ports.clock)();
            let own = text.split_once(super::label::QUOTE).map_or(text.as_str(), |(own, _)| own);
            match provider.peers().survey(event.conversation, |survey| survey.read(event.event, own, now_s)).flatten() {
                Some((contact, words)) => commit_answers(&shared.ports, account, &event, contact, words, until).await,
                None => {
                    log_fact(&shared.ports, &**provider, &event, text, until).await
                        && commit(&shared.ports, account, &event, text, late_s, until).await
                }
            }
        }
        Said::Leave => submit(&shared.ports, account, &event, event.event, InboundAct::Leave, until).await,
        // A survey, which is not in the transcript.
        Said::Undelivered { n: 0, .. } => {
            provider.peers().survey(event.conversation, Survey::close);
            true
        }
        Said::Undelivered { n, why } => {
            submit(&shared.ports, account, &event, event.event, InboundAct::Undelivered { n: *n, why: *why }, until).await
        }
    };
    if done {
        provider.peers().said(event.conversation, event.at_s);
        bump(&shared.counts(&**provider).events_committed);
        if let Some(replies) = provider.peers().replies(event.conversation, (shared.ports.clock)()) {
            shared.ports.ingress.replies(account.tenant, event.conversation, replies);
        }
        if provider.shows_typing() {
            shared.typists.follow(shared, provider, account.tenant, event.conversation);
        }
    }
    done
}

/// Logs the id that the provider vouches for and the customer's profile, if they are due. Their events
/// follow from `cause`. False if the log did not take one.
async fn log_details(ports: &Ports, provider: &dyn Provider, event: &Event, cause: EventId, until: Instant) -> bool {
    let account = provider.account();
    let peers = provider.peers();
    let now_s = (ports.clock)();
    for (kind, step) in [(Annotation::Verified, VERIFIED_STEP), (Annotation::Profile, PROFILE_STEP)] {
        let Some(body) = peers.detail_due(event.conversation, kind, now_s) else { continue };
        if kind == Annotation::Profile
            && let Some(name) = Some(Profile::read(&body).name).filter(|name| !name.is_empty())
        {
            ports.ingress.introduce(account.tenant, event.conversation, &name);
        }
        if !submit(ports, account, event, following(cause, step), InboundAct::Annotate { kind, body: body.as_bytes() }, until).await
        {
            return false;
        }
        peers.detail_logged(event.conversation, kind, &body, now_s);
    }
    true
}

/// Logs what a text stands for, if the provider has said so. False if the log did not take it.
async fn log_fact(ports: &Ports, provider: &dyn Provider, event: &Event, text: &str, until: Instant) -> bool {
    let Some(fact) = provider.peers().take_fact(event.conversation, event.event) else { return true };
    let account = provider.account();
    let body = crate::item::to_json(&fact.about(text));
    let act = InboundAct::Annotate { kind: Annotation::Fact, body: body.as_bytes() };
    submit(ports, account, event, following(event.event, FACT_STEP), act, until).await
}

/// Asks the provider who a customer is whom this node has not heard before, and logs the proof; goes on beside when that takes long.
async fn identify(shared: &Arc<Shared>, provider: &Arc<dyn Provider>, event: &Event) {
    let Some(address) = provider.peers().unknown(event.conversation) else { return };
    let Some(place) = shared.asking.slot() else { return };
    let (shared, provider, event) = (Arc::clone(shared), Arc::clone(provider), event.clone());
    let asked = tokio::spawn(async move {
        let _place = place;
        let Ok(union_id) = provider.union_id(address).await else { return };
        let union_id = union_id.filter(|id| !id.is_empty());
        let until = Instant::now() + provider.patience();
        if let Some(union_id) = &union_id {
            provider.peers().set_union_id(event.conversation, union_id);
        }
        // After a slow answer, the message has been logged with less. A detail that fails here is due with the next one.
        log_details(&shared.ports, &*provider, &event, following(event.event, IDENTITY_STEP), until).await;
        if let Some(union_id) = union_id {
            let account = provider.account();
            let identity = crate::ids::identity(account.tenant, Evidence::UnionId, &union_id);
            let act = InboundAct::Prove { identity, by: Evidence::UnionId, witness: Witness::Channel };
            if !submit(&shared.ports, account, &event, following(event.event, IDENTITY_STEP), act, until).await {
                return;
            }
        }
        provider.peers().known(event.conversation);
    });
    // Dropped, it goes on.
    let _in_time = timeout(IDENTITY_TIME, asked).await;
}

/// Conversations whose agents' typing is passed on: those that spoke last, because each costs a registration.
#[derive(Default)]
struct Typists {
    watches: Mutex<VecDeque<Followed>>,
}

struct Followed {
    key: (TenantId, ConversationId),
    account: AccountId,
    /// Dropped, it ends.
    _watch: Box<dyn Watch>,
}

impl Typists {
    fn follow(&self, shared: &Shared, provider: &Arc<dyn Provider>, tenant: TenantId, conversation: ConversationId) {
        let key = (tenant, conversation);
        if self.watches.lock().iter().any(|followed| followed.key == key) {
            return;
        }
        let typist = Arc::new(Typist(Arc::downgrade(provider)));
        // Registered and dropped outside the lock: both ask the router.
        let watch = shared.ports.ingress.watch(tenant, conversation, typist);
        let oldest = {
            let mut watches = self.watches.lock();
            watches.push_back(Followed { key, account: provider.account().account, _watch: watch });
            if watches.len() > TYPISTS_MAX { watches.pop_front() } else { None }
        };
        drop(oldest);
    }
}

struct Typist(Weak<dyn Provider>);

impl Egress for Typist {
    /// Messages go out by the outbox.
    fn wake(&self, _: ConversationId, _: u32) {}

    fn typing(&self, conversation: ConversationId, _: SeatId) {
        if let Some(provider) = self.0.upgrade() {
            provider.typing(conversation);
        }
    }
}

async fn commit(ports: &Ports, account: &Account, event: &Event, text: &str, late_s: u64, until: Instant) -> bool {
    let late = Millis(late_s.saturating_mul(1_000));
    for (step, body) in (0_u32..).zip(bodies(text)) {
        let body = body.as_bytes();
        let is_late = step == 0 && late > Millis(0);
        let act = if is_late { InboundAct::LateMessage { by: late, body } } else { InboundAct::Message { body } };
        if !submit(ports, account, event, following(event.event, step), act, until).await {
            return false;
        }
    }
    true
}

/// Logs a tap as the reply to its own question, in the words of its label, so that it can answer no other.
async fn commit_tap(ports: &Ports, account: &Account, event: &Event, tap: Tap, text: &str, until: Instant) -> bool {
    let labels = match choices::labels(&*ports.ingress, account.tenant, event.conversation, tap.n).await {
        Err(PortError::Busy { .. }) => return false,
        labels => labels.unwrap_or_default(),
    };
    let body = labels.get(tap.index).map_or(text, String::as_str);
    submit(ports, account, event, event.event, InboundAct::Reply { to: tap.n, body: bodies(body)[0].as_bytes() }, until).await
}

async fn commit_answers(
    ports: &Ports,
    account: &Account,
    event: &Event,
    contact: ContactId,
    words: Vec<Word>,
    until: Instant,
) -> bool {
    for (step, word) in (0_u32..).zip(words) {
        if !submit(ports, account, event, following(event.event, step), InboundAct::Answer { contact, word }, until).await {
            return false;
        }
    }
    true
}

async fn commit_file(
    ports: &Ports,
    account: &Account,
    event: &Event,
    id: EventId,
    file: &FileFacts,
    late_s: u64,
    until: Instant,
) -> bool {
    let act = InboundAct::File { file: file.as_ref(), late_s: u16::try_from(late_s).unwrap_or(u16::MAX) };
    submit(ports, account, event, id, act, until).await
}

async fn submit(ports: &Ports, account: &Account, event: &Event, id: EventId, act: InboundAct<'_>, until: Instant) -> bool {
    let Event { conversation, customer, .. } = *event;
    loop {
        let inbound = Inbound { account: account.account, conversation, event: id, customer, known_n: 0, act };
        match ports.ingress.commit(account.tenant, inbound).await {
            Ok(()) => return true,
            Err(PortError::Busy { retry_after }) => {
                let pause = Duration::from_millis(retry_after.0.max(1));
                if Instant::now() + pause >= until {
                    return false;
                }
                sleep(pause).await;
            }
            Err(error) => {
                tracing::warn!(account = account.name, ?error, "could not store a message from the provider");
                return false;
            }
        }
    }
}

/// Goes on to fetch a file whose callback could not wait. The words that stand for it are in the log; the file follows when it
/// comes. A node that stops meanwhile does not ask again: the words say what is missing.
fn copy_late(shared: &Arc<Shared>, provider: &Arc<dyn Provider>, event: &Event, key: String) {
    let Some(place) = shared.late.slot() else {
        bump(&shared.counts(&**provider).copies_lost);
        return;
    };
    bump(&shared.counts(&**provider).copies_late);
    let (shared, provider, event) = (Arc::clone(shared), Arc::clone(provider), event.clone());
    let mut drain = shared.drain.subscribe();
    drop(tokio::spawn(async move {
        let _place = place;
        let fetched = async {
            for pause in COPY_AGAIN {
                sleep(pause).await;
                match timeout(LATE_COPY_TIME, provider.copy(event.conversation, &key)).await {
                    Ok(Ok(copied)) => {
                        let id = following(event.event, FILE_STEP);
                        let until = Instant::now() + Duration::from_secs(60);
                        return commit_file(&shared.ports, provider.account(), &event, id, &copied, 0, until).await;
                    }
                    Err(_) | Ok(Err(CopyError::Later { .. })) => {}
                    Ok(Err(_)) => return false,
                }
            }
            false
        };
        let came = tokio::select! {
            came = fetched => came,
            _ = drain.wait_for(|drain| *drain) => false,
        };
        if !came {
            bump(&shared.counts(&*provider).copies_lost);
        }
    }));
}

/// A conversation's turn: whoever came first goes first. Given back when dropped.
struct Lane {
    shared: Weak<Shared>,
    key: (TenantId, ConversationId),
    turn: Option<OwnedMutexGuard<()>>,
}

impl Lane {
    async fn enter(shared: &Arc<Shared>, tenant: TenantId, conversation: ConversationId) -> Self {
        let key = (tenant, conversation);
        let lane = Arc::clone(&*shared.lanes.entry(key).or_default());
        // Dropped while it waits, it leaves the table as it is: the next one in the lane tidies up.
        let mut this = Self { shared: Arc::downgrade(shared), key, turn: None };
        this.turn = Some(lane.lock_owned().await);
        this
    }
}

impl Drop for Lane {
    fn drop(&mut self) {
        drop(self.turn.take());
        if let Some(shared) = self.shared.upgrade() {
            // Whoever enters holds the lane under the table's lock first: one that is held by the table alone is nobody's.
            shared.lanes.remove_if(&self.key, |_, lane| Arc::strong_count(lane) == 1);
        }
    }
}
