//! [`WebService`] is web chat on one node: its routes, its connections, and what visitors may ask for.

use super::frame::{CustomerAct, Kind, Submission};
use super::sign_in::SignIns;
use super::updates::{Availability, Found, Lookup};
use super::{agents, hours, http, profile, seen, transcript_mail};
use crate::allow::AllowList;
use crate::attachment::resolve;
use crate::bucket::Bucket;
use crate::channel::Host;
use crate::channel::{CallOffers, Running};
use crate::chat_mail::ChatNote;
use crate::drain::{Drain, RETRY_AFTER};
use crate::gauges::{Gauge, Level, Slot};
use crate::problem;
use crate::shared::Shared;
use axum::routing::{get, post};
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::hours::Closure;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, CustomerGrant, FileFacts, FileOwner, PortError, Uploader};
use tidegate_model::{AccountId, Millis, QueueName, TenantId, Timestamp};
use tokio::sync::OnceCell;

/// How long all visitors share one answer to whether a queue is staffed, and whether it is open.
const STAFFED_FOR: Millis = Millis(1_000);
const HOURS_FOR: Millis = Millis(100);
/// How long they wait for either.
const ANSWER_WAIT: Duration = Duration::from_millis(250);

/// How often the log is asked to take what a visitor has seen, and the pause between two attempts.
const SEEN_TRIES: u32 = 60;
const SEEN_PAUSE: Duration = Duration::from_millis(500);

/// One answer for all who ask at once; none if the node cannot tell.
type Answer<T> = Arc<OnceCell<Option<T>>>;
type Queue = (TenantId, AccountId, QueueName);

/// The router's recent answers to one question, for each queue that was asked about.
#[derive(Default)]
struct Recent<T>(Mutex<(Timestamp, HashMap<Queue, Answer<T>>)>);

impl<T: Copy> Recent<T> {
    async fn get(
        &self,
        now: Timestamp,
        life: Millis,
        queue: Queue,
        ask: impl FnOnce() -> BoxFuture<Result<T, PortError>>,
    ) -> Option<T> {
        let answer = {
            let mut recent = self.0.lock();
            if now >= recent.0 {
                *recent = (now + life, HashMap::new());
            }
            Arc::clone(recent.1.entry(queue).or_default())
        };
        *answer.get_or_init(|| async { tokio::time::timeout(ANSWER_WAIT, ask()).await.ok().and_then(Result::ok) }).await
    }
}

/// Web chat on one node.
pub struct WebService {
    pub(super) shared: Arc<Shared>,
    pub(crate) drain: Drain,
    connections: Arc<Level>,
    pub(super) pending: Arc<Level>,
    /// By tenant; `None` is for requests that name no inbox.
    sessions: Mutex<HashMap<Option<TenantId>, Bucket>>,
    /// The tenants that have a rate of their own. Locked after `sessions`.
    session_rates: Mutex<HashMap<TenantId, u32>>,
    look_ups: Mutex<HashMap<TenantId, Bucket>>,
    sessions_limited: AtomicU64,
    staffing: Recent<bool>,
    closures: Recent<Option<Closure>>,
    pub(crate) call_offers: OnceLock<CallOffers>,
    pub(super) sign_ins: SignIns,
}

impl WebService {
    /// A service without connections.
    pub fn new(shared: Arc<Shared>) -> Arc<Self> {
        let limits = shared.config.web;
        Arc::new(Self {
            shared,
            drain: Drain::default(),
            connections: Level::new(limits.connections),
            pending: Level::new(limits.connections.saturating_mul(limits.pending + 1)),
            sessions: Mutex::default(),
            session_rates: Mutex::default(),
            look_ups: Mutex::default(),
            sessions_limited: AtomicU64::new(0),
            staffing: Recent::default(),
            closures: Recent::default(),
            call_offers: OnceLock::new(),
            sign_ins: SignIns::default(),
        })
    }

    /// Replaces the allow-lists of all inboxes.
    pub(crate) fn allow(&self, lists: BTreeMap<(TenantId, AccountId), AllowList>) {
        self.shared.inboxes.allow(lists);
    }

    pub(super) fn mails_replies(&self, tenant: TenantId, account: AccountId) -> bool {
        self.shared.inboxes.of(tenant, account).is_some_and(|live| live.mails_replies)
    }

    /// Logs that a visitor has seen the items up to `n`. It outlasts their connection, and a change of leader.
    pub(super) fn note_seen(&self, grant: CustomerGrant, n: u32) {
        if !self.mails_replies(grant.tenant, grant.account) {
            return;
        }
        let ingress = Arc::clone(&self.shared.ingress);
        tokio::spawn(async move {
            for _ in 0..SEEN_TRIES {
                match (ChatNote::Seen { n }).log(&*ingress, &grant, &[]).await {
                    Err(PortError::Busy { .. } | PortError::AskAgain { .. }) => tokio::time::sleep(SEEN_PAUSE).await,
                    _ => return,
                }
            }
        });
    }

    pub(crate) fn sessions_limited(&self) -> u64 {
        self.sessions_limited.load(Ordering::Relaxed)
    }

    /// A place for a connection or a request.
    pub(super) fn place(&self) -> Result<Slot, Problem> {
        self.drain.check()?;
        self.shared.place(&self.connections, Millis(5_000))
    }

    /// Checks what a customer asks for against the inbox's allow-list.
    pub(super) fn allows(&self, grant: &CustomerGrant, act: &CustomerAct) -> Result<(), Problem> {
        let (CustomerAct::Begin { request, .. } | CustomerAct::RequestAgent { request }) = act else { return Ok(()) };
        self.shared.inbox_of(grant)?.allow.read().as_ref().map_or(Ok(()), |list| list.check(request))
    }

    /// Whether an agent is online for a queue; none if the router does not say so in time.
    pub(super) async fn is_staffed(&self, grant: &CustomerGrant, queue: QueueName) -> Option<bool> {
        let ask = || self.shared.ingress.is_staffed(grant.tenant, grant.account, queue);
        self.staffing.get(self.shared.now(), STAFFED_FOR, (grant.tenant, grant.account, queue), ask).await
    }

    /// Finds what a connection wants to tell its page.
    pub(super) fn look_up(self: &Arc<Self>, lookup: Lookup) -> BoxFuture<Found> {
        let web = Arc::clone(self);
        Box::pin(async move {
            match lookup {
                Lookup::Availability { grant, queue } => web.availability(&grant, queue).await,
                Lookup::Agent { grant, seat } => Found::Agent { seat, name: agents::name_of(&web.shared, &grant, seat).await },
            }
        })
    }

    async fn availability(&self, grant: &CustomerGrant, queue: QueueName) -> Found {
        let ask = || self.shared.ingress.closure(grant.tenant, grant.account, queue);
        let hours = self.closures.get(self.shared.now(), HOURS_FOR, (grant.tenant, grant.account, queue), ask).await;
        let closure = hours.flatten();
        let availability = Availability {
            open: closure.is_none(),
            opens_at: closure.and_then(|closure| closure.opens_at).map(|at| at.0),
            takes_messages: closure.map(|closure| closure.takes_messages),
            staffed: if hours.is_some() { self.is_staffed(grant, queue).await } else { None },
            call: self.shared.inboxes.of(grant.tenant, grant.account).is_some_and(|live| live.offers_calls)
                || self.call_offers.get().is_some_and(|offers| offers.read().as_ref().is_some_and(|offers| offers(grant))),
        };
        let opens_in = closure.and_then(|closure| Some(Millis(closure.opens_at?.0.saturating_sub(closure.at.0) + HOURS_FOR.0)));
        Found::Availability { availability, opens_in }
    }

    pub(crate) fn set_session_rate(&self, tenant: TenantId, per_second: Option<u32>) {
        let (mut buckets, mut rates) = (self.sessions.lock(), self.session_rates.lock());
        if rates.remove(&tenant) != per_second {
            buckets.remove(&Some(tenant));
        }
        rates.extend(per_second.map(|rate| (tenant, rate)));
    }

    /// Takes one opening of a session from the tenant's rate. The error is the time until it has one.
    pub(super) fn take_session(&self, tenant: Option<TenantId>) -> Result<(), Millis> {
        let now = self.shared.now();
        let bucket = || {
            let own = tenant.and_then(|tenant| self.session_rates.lock().get(&tenant).copied());
            let rate = own.unwrap_or(self.shared.config.web.sessions_per_second);
            Bucket::new(rate, rate, now)
        };
        self.sessions.lock().entry(tenant).or_insert_with(bucket).take(now)
    }

    /// Whether a tenant that is beyond its rate may have one more customer checked for an open contact.
    pub(super) fn take_look_up(&self, tenant: TenantId) -> bool {
        let (now, rate) = (self.shared.now(), self.shared.config.web.sessions_per_second);
        self.look_ups.lock().entry(tenant).or_insert_with(|| Bucket::new(rate, rate, now)).take(now).is_ok()
    }

    /// Counts a session that is refused for its tenant's rate.
    pub(super) fn refuse_session(&self, wait: Millis) -> Problem {
        // Spreads the retries over two seconds.
        let refused = self.sessions_limited.fetch_add(1, Ordering::Relaxed);
        problem::rate_limited(Millis(wait.0 + refused.wrapping_mul(1_237) % 2_000))
    }

    /// Has web chat tell its pages what [`Host::offer_calls`] says.
    pub fn show_call_offers(&self, host: &Host) {
        self.call_offers.get_or_init(|| Arc::clone(&host.call_offers));
    }
}

impl Running for Arc<WebService> {
    fn routes(&self) -> axum::Router {
        axum::Router::new()
            .route("/v1/web/sessions", post(http::open_session))
            .route("/v1/web/begin", http::act(Kind::Begin))
            .route("/v1/web/request_agent", http::act(Kind::RequestAgent))
            .route("/v1/web/messages", http::act(Kind::Message))
            .route("/v1/web/leave", http::act(Kind::Leave))
            .route("/v1/web/call_back", http::act(Kind::CallBack))
            .route("/v1/web/answer", http::act(Kind::Answer))
            .route("/v1/web/profile", post(profile::profile))
            .route("/v1/web/seen", post(seen::seen))
            .route("/v1/web/typing", post(http::typing))
            .route("/v1/web/video", post(http::video))
            .route("/v1/web/inbox", get(http::inbox))
            .route("/v1/web/waiting_line", get(super::waiting_line::no_line))
            .route("/v1/web/logo", get(http::logo))
            .route("/v1/web/agent", get(agents::agent))
            .route("/v1/web/email_transcript", post(transcript_mail::email_transcript))
            .route("/v1/web/conversations", get(http::conversations))
            .route("/v1/web/hours", get(hours::hours))
            .route("/v1/web/availability", get(hours::availability))
            .route("/v1/web/transcript", get(http::transcript))
            .route("/v1/web/events", get(http::events))
            .route("/v1/web/ws", get(http::websocket))
            .layer(self.shared.cors())
            .with_state(Arc::clone(self))
    }

    fn gauges(&self) -> Vec<Gauge> {
        vec![self.connections.gauge("web_connections"), self.pending.gauge("web_pending"), self.shared.rates.gauge("web_rates")]
    }

    fn stop(&self) {
        self.drain.shed(Some(RETRY_AFTER));
    }

    fn drain(&self) -> BoxFuture<()> {
        self.drain.begin(RETRY_AFTER)
    }
}

/// Hands a customer's act to the router, its file looked up first. One that may open a contact must pass admission control.
pub(super) fn accept(shared: &Shared, grant: &CustomerGrant, submission: Submission) -> BoxFuture<Result<Outcome, PortError>> {
    if matches!(
        submission.act,
        CustomerAct::Begin { .. } | CustomerAct::Message { .. } | CustomerAct::Reply { .. } | CustomerAct::File { .. }
    ) && let Err(retry_after) = shared.admitted.check(&*shared.ingress, grant, shared.now())
    {
        return Box::pin(std::future::ready(Err(PortError::Busy { retry_after })));
    }
    let CustomerAct::File { file } = &submission.act else {
        let no_file = FileFacts::default();
        let mut inbound = submission.inbound(grant, &no_file);
        // Unlike a caller, a visitor can still be answered after they have left.
        if submission.act == CustomerAct::Leave {
            inbound.act = InboundAct::EndChat;
        }
        return shared.ingress.accept(grant.tenant, inbound);
    };
    let owner = FileOwner { tenant: grant.tenant, conversation: grant.conversation, by: Uploader::Customer };
    let (blobs, ingress, grant, file) = (shared.config.blobs.clone(), Arc::clone(&shared.ingress), grant.clone(), file.clone());
    Box::pin(async move {
        let facts = resolve(blobs, owner, &file).await?;
        let accepted = ingress.accept(grant.tenant, submission.inbound(&grant, &facts));
        accepted.await
    })
}
