//! The platform's HTTP API: conversations, contacts, agents, seats, queues, policies, accounts, figures, health, drain.
//!
//! What is served and how it is described is one list (`operations`): the router and the OpenAPI document are made from it.
//! Every error is problem+json with a type of the table in `tidegate_model::problem`; every write takes an Idempotency-Key;
//! every body, depth, count, rate and time has a limit. It refuses to know how a listener is opened and what channels serve
//! beside it: `src/` mounts both, and hands their description to [`Api::beside`].
//!
//! Drive it: [`router`] with an [`Api`]; [`openapi_text`] for the document. Guide: `docs/reference/api.md`.

mod access;
mod agents;
mod assignments;
pub(crate) mod audit;
pub mod backups;
mod checks;
mod conditions;
mod conversations;
mod customers;
mod directory;
mod document;
mod edge;
pub(crate) mod erase;
mod errors;
mod etags;
mod explain;
mod export;
mod former_agents;
mod forward;
mod held_grant;
mod history;
mod idempotency;
mod identities;
pub(crate) mod jobs;
pub(crate) mod mail_sign_in;
pub(crate) mod mounted;
pub mod moves;
mod names;
mod op;
mod operations;
mod paging;
mod peak_plans;
mod policy;
mod references;
pub(crate) mod removals;
mod reply_limits;
mod request;
mod roster;
mod seats;
mod shape;
pub mod shards;
mod signin;
mod status;
mod stream;
mod summaries;
mod tasks;
mod tenant_audit;
mod tickets;
mod tokens;
mod transcripts;
mod wall;
mod webhooks;
mod what_if;
pub mod workplace;

pub use access::AccessError;
pub use audit::{Act, REFUSED_MAX, REFUSED_WINDOW, Security, audited_routes};
pub use checks::QUERY_BYTES_MAX;
pub use conversations::{ACT_BYTES_MAX, CUSTOMER_BYTES_MAX};
pub use document::{openapi, openapi_text};
pub use erase::{Erasure, Subject, erase_customer};
pub use idempotency::{KEPT_FOR, KEY_BYTES_MAX, KEYS_MAX, customer_of};
pub use jobs::{carry_out_deletions, notify_absent_agents, server_api};
pub use json::{DEPTH_MAX, Fields, VALUES_MAX};
pub use mail_sign_in::{MAIL_CALLBACK, MailAuthorization, MailSignIn, attach_mail_sign_in};
pub use mounted::mount;
pub use policy::POLICY_BYTES_MAX;
pub use removals::{FeatureRecords, attach_feature_records, note_removal, repeat_removals};
pub use roster::{PROFILE_BYTES_MAX, SKILLS_MAX, UNITS_MAX};
pub use signin::{COOKIE, SIGN_IN_LIFE_S, SignIn};
pub use stream::HEARTBEAT;
pub use tidegate_http::Problem;
pub use tidegate_http::pages::problem_markdown;
pub use tidegate_people::rates::{RATED_MAX, Rate, RateLimits};
pub use tidegate_people::{SignInRules, TotpRule};
pub use tokens::DESK_LIFE_S_MAX;
pub use wall::{PUSH as WALL_PUSH, VIEWERS_MAX as WALL_VIEWERS_MAX};
pub use webhooks::WEBHOOK_BYTES_MAX;
pub use what_if::{Forecaster, WhatIf, WhatIfError};
pub use workplace::tool_and_form;
pub use workplace::{ConfiguredAccount, FaqEntry, Workplace};

pub(crate) use workplace::ai_replay;
pub(crate) use workplace::knowledge;
pub(crate) use workplace::resources;
pub(crate) use workplace::training;

use arc_swap::ArcSwap;
use axum::Router;
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_feature::JobMonitor;
use tidegate_http::fields as json;
use tidegate_model::ids::TenantId;
use tidegate_node::node::{Cells, NodeHandle};
use tidegate_people::Administration;
use tidegate_store::auth::Admins;
use tokio::sync::Notify;
use tower_http::timeout::TimeoutLayer;
use utoipa::openapi::OpenApi;

/// Longest time that a request may take, body included.
pub const REQUEST_TIME_MAX: Duration = Duration::from_secs(30);

/// What the API stands on. Cheap to clone.
#[derive(Clone)]
pub struct Api {
    inner: Arc<Inner>,
}

/// Describes the routes that are served beside the API. That takes longer than the rest of a start, so it waits for a request.
type OtherRoutes = Box<dyn Fn() -> Option<OpenApi> + Send + Sync>;

struct Inner {
    cells: Cells,
    admins: ArcSwap<Admins>,
    /// By the tenant of the token; none for node-wide ones.
    answers: Mutex<HashMap<Option<TenantId>, idempotency::Answers>>,
    conditional_writes: etags::Locks,
    drain: Arc<Notify>,
    wall: wall::Wall,
    rates: tidegate_people::rates::Rates,
    others: OtherRoutes,
    texts: OnceLock<(String, String)>,
    security: OnceLock<Arc<audit::Security>>,
    look_ahead: OnceLock<what_if::LookAhead>,
    mail_sign_in: OnceLock<Arc<dyn mail_sign_in::MailSignIn>>,
    knowledge: OnceLock<Arc<dyn knowledge::KnowledgeService>>,
    mounted: parking_lot::Mutex<Vec<Arc<tidegate_feature::Endpoint>>>,
    features: OnceLock<Box<dyn removals::FeatureRecords>>,
    moves: OnceLock<Arc<dyn moves::TenantMoves>>,
    backups: OnceLock<Arc<dyn backups::Backups>>,
    /// The tenants whose quotas allow drills now.
    drills_allowed: Mutex<std::collections::BTreeSet<TenantId>>,
    history: OnceLock<history::Attached>,
    training: OnceLock<training::Training>,
    ai_replays: OnceLock<ai_replay::Turns>,
    workplace: OnceLock<Workplace>,
    resources: OnceLock<std::sync::Weak<dyn resources::ResourceService>>,
    people: Administration,
    jobs: Option<JobMonitor>,
    references: Mutex<HashMap<TenantId, Arc<tokio::sync::Mutex<references::References>>>>,
}

impl Api {
    /// An API over a node and its cells; `drain` is notified when an operator asks for a drain: the binary then closes its listeners and
    /// calls [`Cells::drain`].
    pub fn new(cells: impl Into<Cells>, admins: Admins, drain: Arc<Notify>) -> Self {
        Self::beside(cells, admins, drain, RateLimits::default(), None)
    }

    /// As [`Self::new`], with other rates, and beside routes that somebody else serves on the same listener: their description
    /// becomes part of the document.
    pub fn beside(cells: impl Into<Cells>, admins: Admins, drain: Arc<Notify>, rates: RateLimits, others: Option<OpenApi>) -> Self {
        Self::with_jobs(cells.into(), admins, drain, rates, Box::new(move || others.clone()), None)
    }

    fn with_jobs(
        cells: Cells,
        admins: Admins,
        drain: Arc<Notify>,
        rates: RateLimits,
        others: OtherRoutes,
        jobs: Option<JobMonitor>,
    ) -> Self {
        let node = cells.first().clone();
        let wall = wall::Wall::new(node.gauges());
        let rates = tidegate_people::rates::Rates::new(rates);
        let inner = Arc::new(Inner {
            people: Administration::new(cells.clone()),
            cells,
            admins: ArcSwap::from_pointee(admins),
            answers: Mutex::default(),
            conditional_writes: etags::Locks::default(),
            drain,
            wall,
            rates,
            others,
            jobs,
            texts: OnceLock::new(),
            security: OnceLock::new(),
            look_ahead: OnceLock::new(),
            mail_sign_in: OnceLock::new(),
            knowledge: OnceLock::new(),
            mounted: parking_lot::Mutex::default(),
            features: OnceLock::new(),
            moves: OnceLock::new(),
            backups: OnceLock::new(),
            drills_allowed: Mutex::default(),
            history: OnceLock::new(),
            training: OnceLock::new(),
            ai_replays: OnceLock::new(),
            workplace: OnceLock::new(),
            resources: OnceLock::new(),
            references: Mutex::default(),
        });
        let kept = Arc::downgrade(&inner);
        node.gauges().register("idempotency_keys", KEYS_MAX as u64, move || {
            Some(kept.upgrade()?.answers.lock().values().map(idempotency::Answers::len).max().unwrap_or(0))
        });
        let rated = Arc::downgrade(&inner);
        node.gauges().register("api_rates", RATED_MAX as u64, move || rated.upgrade().map(|inner| inner.rates.tracked()));
        forward::answer_others(&inner);
        Self { inner }
    }

    fn rates(&self) -> &tidegate_people::rates::Rates {
        &self.inner.rates
    }

    /// The OpenAPI document and the reference page, made when first asked for.
    fn texts(&self) -> &(String, String) {
        self.inner.texts.get_or_init(|| {
            let text = openapi_text((self.inner.others)());
            let page = serde_json::from_str(&text).map(|value| tidegate_http::pages::reference_page(&value)).unwrap_or_default();
            (text, page)
        })
    }

    fn document(&self) -> &str {
        &self.texts().0
    }

    fn reference(&self) -> &str {
        &self.texts().1
    }

    /// With API tokens, an audit and sign-in of people. Without them (a router embedded by a program that guards its own
    /// door) administrative acts are done unrecorded. Once: what was given first stays.
    #[must_use]
    pub fn guarded(self, security: Security) -> Self {
        self.people().attach_tokens(Arc::clone(&security.tokens), Arc::clone(&security.desk), security.audit.clone());
        let _ = self.inner.security.set(Arc::new(security));
        self
    }

    /// Shows a tenant as marked for drills, or no longer.
    pub fn allow_drills(&self, tenant: TenantId, is_allowed: bool) {
        let mut allowed = self.inner.drills_allowed.lock();
        allowed.remove(&tenant);
        allowed.extend(is_allowed.then_some(tenant));
    }

    /// What [`Self::guarded`] gave.
    pub fn security(&self) -> Option<&Arc<Security>> {
        self.inner.security.get()
    }

    fn people(&self) -> &Administration {
        &self.inner.people
    }

    fn cells(&self) -> &Cells {
        &self.inner.cells
    }

    /// The node's part in a tenant's cell.
    fn node(&self, tenant: TenantId) -> &NodeHandle {
        self.inner.cells.of(tenant)
    }

    /// The same of the cell that has its webhooks.
    fn home(&self, tenant: TenantId) -> &NodeHandle {
        &self.cells().all()[self.cells().home_of(tenant)]
    }

    /// Other administrators from now on: requests that were let in already are finished.
    pub fn replace_admins(&self, admins: Admins) {
        self.inner.admins.store(Arc::new(admins));
    }

    pub(crate) fn admins(&self) -> Arc<Admins> {
        self.inner.admins.load_full()
    }

    fn answers(&self, tenant: Option<TenantId>) -> idempotency::Answers {
        self.inner.answers.lock().entry(tenant).or_default().clone()
    }

    fn wall(&self) -> &wall::Wall {
        &self.inner.wall
    }

    fn drain_wanted(&self) -> &Notify {
        &self.inner.drain
    }
}

/// The routes of an API, ready to be served or mounted beside others.
pub fn router(api: Api) -> Router {
    router_within(api, REQUEST_TIME_MAX)
}

/// As [`router`], with another longest time of a request.
pub fn router_within(api: Api, time_max: Duration) -> Router {
    let mut router = Router::new();
    let ops = operations::all();
    for op in &ops {
        let act = audit::act_of(op);
        // Each layer runs before those above it.
        let mut serve = etags::serve(&api, op, &ops);
        if op.declared.has_optional_body {
            serve = serve.route_layer(axum::middleware::from_fn(checks::default_body));
        }
        if let Some(need) = op.declared.access.permission() {
            serve = serve.route_layer(axum::middleware::from_fn_with_state((api.clone(), need, act), audit::declared));
        }
        router = router.route(op.declared.path, serve);
    }
    mounted::add_to(router, &api)
        .fallback(no_route)
        .method_not_allowed_fallback(no_method)
        .with_state(api.clone())
        .layer(TimeoutLayer::with_status_code(axum::http::StatusCode::SERVICE_UNAVAILABLE, time_max))
        .layer(axum::middleware::from_fn(checks::problems_only))
        .layer(axum::middleware::from_fn_with_state(api, edge::edge))
}

async fn no_route() -> Response {
    Problem::of("no-such-route", "no such path; see /docs/api").into_response()
}

async fn no_method() -> Response {
    Problem::of("method", "see the Allow header").into_response()
}

fn shown(answer: idempotency::Answer, is_repeat: bool) -> Response {
    let is_error = answer.status.is_client_error() || answer.status.is_server_error();
    let kind = if is_error { "application/problem+json" } else { "application/json" };
    let mut response = (answer.status, [("content-type", kind)], answer.body.to_string()).into_response();
    let headers = response.headers_mut();
    if let Some(etag) = answer.etag.and_then(|etag| etag.parse().ok()) {
        headers.insert("etag", etag);
    }
    if is_repeat {
        headers.insert("idempotent-replay", axum::http::HeaderValue::from_static("true"));
    }
    response
}

#[cfg(test)]
mod golden_tests;
