//! The [`Channel`] trait: what a way of reaching customers implements to be part of a server.
//!
//! A channel owns one section of the configuration, `[[tenant.SECTION]]`, with a table for each account. The API manages the
//! same tables as resources. The channel checks them, and starts with a [`Host`].
//! The server then talks to it through [`Running`].

pub(crate) mod check;
mod sender;

pub use check::{Check, Contents};
pub use sender::Sender;
pub use tidegate_http::Egress;

use crate::NameTable;
use crate::TokenAuthority;
use crate::gauges::Gauge;
pub use crate::outbound::CampaignSupport;
use crate::provider::{Account, HealthReport, Ports};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
pub use check::{Confinement, Uses};
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::Arc;
use std::sync::Weak;
use std::time::Duration;
use tidegate_model::Timestamp;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::policy;
use tidegate_model::port::{BoxFuture, CustomerGrant, Delivery, PortError, Promise, PushAnswer, SeatPort, Undelivered};
use tidegate_model::survey::Questions;
use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, SeatId, TenantId};

/// A running channel, or why it did not start.
pub type Started = Result<Box<dyn Running>, Box<dyn std::error::Error + Send + Sync>>;

/// Where a channel runs in a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RunsOn {
    /// On every node, from start to drain: for listeners.
    EveryNode,
    /// On the leader of its accounts' cell, started afresh in each term: for whatever polls or holds a provider's token.
    Leader,
}

/// A kind of channel.
pub trait Channel: Send + Sync + 'static {
    /// Its key in a tenant's configuration.
    const SECTION: &'static str;
    /// Where it runs.
    const RUNS_ON: RunsOn = RunsOn::EveryNode;
    /// Whether replies go out through [`Running::send`], or customers read their transcript.
    const DELIVERY: policy::Delivery = policy::Delivery::Push;
    /// Whether it reads files only through [`Check`], connects only within [`Check::egress`], and opens no listener for a confined
    /// account. Only then may a tenant's administrator create its accounts; otherwise it takes the node's.
    const CAN_BE_CONFINED: bool = false;

    /// One table of its section. The server reads `name`, `account`, `weight` and `queue` itself; declare them too if this type
    /// denies unknown fields.
    type Settings: serde::de::DeserializeOwned + serde::Serialize + schemars::JsonSchema;
    /// The checked settings of one account, with its secrets read.
    type Config: Clone + PartialEq + Send + Sync + 'static;

    /// Checks one table, and reports every fault to `check`. It must not start anything.
    fn check(&self, settings: &Self::Settings, check: &mut Check<'_>) -> Option<Self::Config>;

    /// What the server must know of an account on nodes where it does not run.
    fn terms(&self, _config: &Self::Config, _host: &Host) -> Terms {
        Terms::default()
    }

    /// Logs in, registers or calls the provider with these settings, and disturbs neither customers nor the running account.
    fn test(&self, _account: Account, _config: Self::Config, _host: Host) -> impl Future<Output = Vec<TestStep>> + Send {
        ready(Vec::new())
    }

    /// What differs between two configurations that takes a restart of the channel. The server then drains it and starts it again.
    /// It does not ask a channel that has [`Running::live`].
    fn needs_restart(&self, old: &[(Account, Self::Config)], new: &[(Account, Self::Config)]) -> Vec<&'static str> {
        Vec::from_iter((old != new).then_some("a provider account, or a file that it names,"))
    }

    /// Starts its accounts, and opens any listeners of its own.
    fn start(&self, accounts: Vec<(Account, Self::Config)>, host: Host) -> impl Future<Output = Started> + Send;

    /// For a channel on the leader: a second part that every node runs, with or without accounts, for listeners and routes.
    fn listen(&self, _accounts: Vec<(Account, Self::Config)>, _host: Host) -> impl Future<Output = Option<Started>> + Send {
        ready(None)
    }
}

/// A channel that has started.
pub trait Running: Send + Sync + 'static {
    /// Routes for the server's HTTP listener. Only for what runs on every node.
    fn routes(&self) -> axum::Router {
        axum::Router::new()
    }

    /// How its accounts change while it runs. Without it, a change restarts the channel with all its accounts.
    fn live(&self) -> Option<&dyn LiveAccounts> {
        None
    }

    /// Its own listeners, each with its protocol, such as `smtp`.
    fn listeners(&self) -> Vec<(&'static str, std::net::SocketAddr)> {
        Vec::new()
    }

    /// Answers a request to `/v1/callbacks/NAME`. Other nodes forward it to where the account runs.
    fn callback(&self, _account: &Account, _request: Request) -> BoxFuture<Response> {
        Box::pin(ready(StatusCode::NOT_FOUND.into_response()))
    }

    /// Tries once to send a reply. The outbox calls it in order, one message of a conversation at a time.
    fn send(&self, _account: &Account, _delivery: Delivery) -> BoxFuture<PushAnswer> {
        Box::pin(ready(PushAnswer::Refused(Undelivered::Refused)))
    }

    /// Asks a customer to rate a contact that has ended.
    fn survey(&self, _account: &Account, _of: (ConversationId, ContactId), _questions: Questions) -> BoxFuture<()> {
        Box::pin(ready(()))
    }

    /// As [`Self::survey`], for a channel that sends a link. `base_url` is the node's public address, if that is known.
    fn survey_with_link(
        &self,
        account: &Account,
        of: (ConversationId, ContactId),
        questions: Questions,
        _base_url: Option<String>,
    ) -> BoxFuture<()> {
        self.survey(account, of, questions)
    }

    /// How campaigns call or write through it. Only the built-in channels can carry campaigns.
    fn outreach(&self) -> Option<CampaignSupport<'_>> {
        None
    }

    /// An account's health and counts, for status and metrics.
    fn health(&self, _account: &Account) -> Option<Status> {
        None
    }

    /// Its queues with their limits, for metrics.
    fn gauges(&self) -> Vec<Gauge> {
        Vec::new()
    }

    /// Before a drain, while agents still work: takes no new work that cannot move to another node, and waits for what it has.
    fn finish(&self) -> BoxFuture<()> {
        Box::pin(ready(()))
    }

    /// Stops taking work at once, and closes its listeners.
    fn stop(&self);

    /// Stops, and resolves when the work under way is done.
    fn drain(&self) -> BoxFuture<()> {
        self.stop();
        Box::pin(ready(()))
    }
}

/// See [`Channel::terms`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Terms {
    /// What happens to a reply whose fate is unknown.
    pub promise: Promise,
    /// How long a callback's sender waits for the response.
    pub callback_timeout: Duration,
    /// The largest body of a callback.
    pub callback_bytes_max: usize,
}

impl Default for Terms {
    fn default() -> Self {
        Self { promise: Promise::AtMostOnce, callback_timeout: Duration::from_secs(5), callback_bytes_max: 64 << 10 }
    }
}

/// See [`Running::health`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Status {
    /// Whether it fails, and its last error.
    pub health: HealthReport,
    /// Counts of what came in, by name.
    pub inbound: Vec<(&'static str, u64)>,
    /// Counts of attempts to send, by result.
    pub replies: Vec<(&'static str, u64)>,
    /// For a mailbox that is fetched: seconds since it was last read to its end.
    pub fetch_age_s: Option<u64>,
    /// For a telephone line: the kind and the name of each watched trunk and registering phone, and whether it is reachable.
    pub peers: Vec<(&'static str, String, bool)>,
}

/// What the server gives a channel.
#[derive(Clone)]
#[non_exhaustive]
pub struct Host {
    /// Customers' events, files, notes and the clock. In a cluster, only a channel on the leader can keep notes.
    pub ports: Ports,
    /// Agents' commands.
    pub seats: Arc<dyn SeatPort>,
    /// Signs and checks the tokens of customers and agents.
    pub authority: Arc<TokenAuthority>,
    /// The seats of AI agents at start. See [`Self::is_ai`].
    pub ai_seats: BTreeSet<(TenantId, SeatId)>,
    /// A key for the channel's own signatures: the same on every node and after a restart. Derive one for each purpose.
    pub signing_key: [u8; 32],
    /// The names of the web inboxes at start. See [`Self::inbox_name`].
    pub inboxes: BTreeMap<(TenantId, AccountId), String>,
    /// For the voice channel.
    pub node: Option<Arc<dyn crate::node::Node>>,
    /// The running provider accounts, which remember customers' addresses. Weak, because they hold the node.
    pub(crate) providers: Arc<parking_lot::Mutex<Vec<std::sync::Weak<dyn crate::provider::Provider>>>>,
    pub(crate) catalogue: Arc<parking_lot::RwLock<Option<Catalogue>>>,
    /// Knows when seats were AI agents'.
    pub(crate) names: Option<Arc<crate::NameTable>>,
    pub(crate) call_offers: CallOffers,
}

/// Whether a web customer's inbox offers click-to-call. The voice channel sets it, and web chat reads it.
pub(crate) type CallOffers = Arc<parking_lot::RwLock<Option<Box<dyn Fn(&CustomerGrant) -> bool + Send + Sync>>>>;

impl Host {
    /// A host without AI agents.
    pub fn new(ports: Ports, seats: Arc<dyn SeatPort>, authority: Arc<TokenAuthority>, signing_key: [u8; 32]) -> Self {
        let (ai_seats, inboxes, providers, catalogue, call_offers) = Default::default();
        Self { ports, seats, authority, ai_seats, signing_key, inboxes, node: None, providers, catalogue, names: None, call_offers }
    }

    /// Whether an AI agent has this seat now.
    pub fn is_ai(&self, tenant: TenantId, seat: SeatId) -> bool {
        self.catalogue.read().as_ref().map_or(&self.ai_seats, |now| &now.ai_seats).contains(&(tenant, seat))
    }

    /// The name of the web inbox that has this account now.
    pub fn inbox_name(&self, tenant: TenantId, account: AccountId) -> Option<String> {
        self.catalogue.read().as_ref().map_or(&self.inboxes, |now| &now.inboxes).get(&(tenant, account)).cloned()
    }

    /// The conversation of a customer, by the channel's own address for them.
    pub fn conversation(account: &Account, customer: &str) -> ConversationId {
        tidegate_identity::channel_thread(account.account, customer)
    }

    /// Stores a customer's message, which starts a contact if none is open. A repeated `id` counts once. The customer is known only
    /// by this conversation; see [`Self::message_from`].
    ///
    /// # Errors
    /// The message is not durable, and may be given again.
    pub async fn message(&self, account: &Account, conversation: ConversationId, id: &[u8], body: &[u8]) -> Result<(), PortError> {
        let event = sender::message_event(conversation, id);
        let (customer, act) = (CustomerId(0), InboundAct::Message { body });
        let inbound = Inbound { account: account.account, conversation, event, customer, known_n: 0, act };
        self.ports.ingress.commit(account.tenant, inbound).await
    }

    /// Gives a host the table that [`Host::was_ai`] reads.
    pub fn set_names(&mut self, names: Arc<NameTable>) {
        self.names = Some(names);
    }

    /// Whether an AI agent had the seat at that time, whoever has it now.
    pub fn was_ai(&self, tenant: TenantId, seat: SeatId, at: Timestamp) -> bool {
        self.names.as_ref().map_or_else(|| self.is_ai(tenant, seat), |names| names.was_ai(tenant, seat, at))
    }

    /// What makes the host's provider accounts forget the customers of conversations. It does not keep the node alive.
    pub fn address_eraser(&self) -> impl Fn(TenantId, &[ConversationId]) + Send + Sync + use<> {
        let providers = Arc::clone(&self.providers);
        move |tenant: TenantId, conversations: &[ConversationId]| {
            let running: Vec<_> = providers.lock().iter().filter_map(Weak::upgrade).collect();
            running.iter().filter(|one| one.account().tenant == tenant).for_each(|one| one.peers().forget(conversations));
        }
    }

    /// Tells a host and its clones which inboxes and AI agents a tenant has now.
    pub fn list_tenant(&self, tenant: TenantId, inboxes: Vec<(AccountId, String)>, ai_seats: Vec<SeatId>) {
        let mut now = self.catalogue.write();
        let now = now.get_or_insert_with(|| Catalogue { inboxes: self.inboxes.clone(), ai_seats: self.ai_seats.clone() });
        now.inboxes.extract_if((tenant, AccountId(0))..=(tenant, AccountId(u32::MAX)), |_, _| true).for_each(drop);
        now.inboxes.extend(inboxes.into_iter().map(|(account, name)| ((tenant, account), name)));
        now.ai_seats.extract_if((tenant, SeatId(0))..=(tenant, SeatId(u64::MAX)), |_| true).for_each(drop);
        now.ai_seats.extend(ai_seats.into_iter().map(|seat| (tenant, seat)));
    }

    /// Whether a tenant has a web inbox with this name now.
    pub fn has_inbox(&self, tenant: TenantId, name: &str) -> bool {
        let now = self.catalogue.read();
        let inboxes = now.as_ref().map_or(&self.inboxes, |now| &now.inboxes);
        inboxes.range((tenant, AccountId(0))..=(tenant, AccountId(u32::MAX))).any(|(_, own)| own == name)
    }

    /// Tells web chat which customers may call. `offers` must not keep the host alive.
    pub fn offer_calls(&self, offers: impl Fn(&CustomerGrant) -> bool + Send + Sync + 'static) {
        *self.call_offers.write() = Some(Box::new(offers));
    }
}

/// A part of a running channel whose accounts change one at a time. The server makes one call at a time.
pub trait LiveAccounts: Send + Sync {
    /// Starts an account, or gives the one with its tenant and number new settings. Work in progress goes on. `config` is the
    /// channel's [`Channel::Config`]. After an error the server tries again.
    fn put(&self, account: Account, config: &(dyn Any + Send + Sync), host: &Host) -> BoxFuture<Result<(), String>>;

    /// Takes no new work for an account. It does not wait for the work in progress.
    fn remove(&self, account: &Account) -> BoxFuture<()>;
}

/// One step of [`Channel::test`].
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct TestStep {
    step: String,
    ok: bool,
    detail: String,
}

impl TestStep {
    /// What was tried, such as `imap login`, and what came of it in plain words. An error gives its cause and a remedy.
    pub fn new(step: impl Into<String>, result: Result<String, String>) -> Self {
        Self { step: step.into(), ok: result.is_ok(), detail: result.unwrap_or_else(|cause| cause) }
    }

    /// What was tried.
    pub fn step(&self) -> &str {
        &self.step
    }

    /// What came of it.
    pub fn detail(&self) -> &str {
        &self.detail
    }

    /// Whether it succeeded.
    pub fn is_ok(&self) -> bool {
        self.ok
    }
}

/// What [`Host`] knows of the node's tenants at present.
#[derive(Default)]
pub(crate) struct Catalogue {
    pub(crate) inboxes: BTreeMap<(TenantId, AccountId), String>,
    pub(crate) ai_seats: BTreeSet<(TenantId, SeatId)>,
}
