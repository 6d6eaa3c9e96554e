//! An account under a profile, at work: the machine on the rim that all providers share.
//!
//! By what a customer is reached is his id and what his last event left for an answer; both stand in the log with the
//! conversation, so that a restart, or another node, answers as well. A long text goes out part by part; when a part behind the
//! first is not taken, the whole is in doubt, because half of it is there. It refuses to know any provider.

mod campaign;
mod file;

use super::events::Entry;
use super::machine::{Event, Machine, Reading, Refused};
use super::profile::{Means, Sending};
use super::receipts::{self, Receipts};
use super::request::Request;
use super::send::{ApiRequest, Judged, Outcome, Outgoing};
use super::template::Condition;
use crate::campaign_message::content::MessageKind;
use crate::provider::event::{conversation, id_in};
use crate::provider::health::Operation;
use crate::provider::http::{Answered, Caller, NoAnswer, made};
use crate::provider::media::{self, CopyError};
use crate::provider::token::{Fresh, TokenError, Tokens};
use crate::provider::{
    self, Account, Allowance, Answer, BUSY_PAUSE, Callback, Did, Health, Outbound, PATIENCE, Peers, Ports, Provider, Rate,
    Received, Said, text,
};
use crate::verified::VerifiedCustomer;
use axum::body::Bytes;
use axum::http::{StatusCode, header};
use http_body_util::{BodyExt as _, Collected, Full, Limited};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Egress;
use tidegate_identity::{Identity, is_e164};
use tidegate_model::limits::ADDRESS_BYTES_MAX;
use tidegate_model::port::{BoxFuture, Delivery, FileFacts, Promise, PushAnswer, Undelivered};
use tidegate_model::{ConversationId, CustomerId, Millis};

/// Longest answer of an API that is read, in bytes.
pub(super) const ANSWER_BYTES_MAX: usize = 256 << 10;

/// What an account under a profile is configured with.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KitConfig {
    /// The account.
    pub account: Account,
    /// Profile, secrets and settings.
    pub machine: Machine,
}

impl KitConfig {
    /// How often and how long a customer may be answered after his last word.
    pub fn answers(&self) -> Allowance {
        answers(&self.machine)
    }
}

fn answers(machine: &Machine) -> Allowance {
    let replies = machine.profile().sending().and_then(Sending::replies);
    replies.map_or(Allowance::ENDLESS, |(messages, within_s)| Allowance { messages, within_s })
}

/// See the module head.
pub struct KitAccount {
    inner: Arc<Inner>,
}

struct Inner {
    account: Account,
    machine: Machine,
    peers: Arc<Peers>,
    tokens: Tokens,
    caller: Caller,
    health: Health,
    receipts: Arc<Receipts>,
    /// Signs links to files; none without a server that answers them.
    link_key: Option<[u8; 32]>,
    ports: Ports,
}

/// By what a customer is reached, as it stands in the log.
#[derive(Serialize, Deserialize)]
struct Address {
    customer: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    kept: Vec<(String, String)>,
}

impl Address {
    /// Its text. What would be too long for the log goes without what was kept: an answer is then refused by name, and the
    /// customer's own words are not.
    fn text(customer: &str, kept: &[(String, String)]) -> String {
        let of = |kept: &[(String, String)]| {
            let address = Self { customer: customer.to_owned(), kept: kept.to_vec() };
            serde_json::to_string(&address).unwrap_or_default()
        };
        let whole = of(kept);
        if whole.len() <= ADDRESS_BYTES_MAX { whole } else { of(&[]) }
    }
}

impl KitAccount {
    /// An account with what the router gives to it.
    pub fn new(config: KitConfig, ports: Ports) -> Arc<Self> {
        Self::within(config, ports, Egress::default(), Arc::default(), Arc::default(), None)
    }

    /// An account that connects only within `egress`, and goes on with these customers and sent replies.
    pub(crate) fn within(
        config: KitConfig,
        ports: Ports,
        egress: Egress,
        peers: Arc<Peers>,
        receipts: Arc<Receipts>,
        link_key: Option<[u8; 32]>,
    ) -> Arc<Self> {
        let KitConfig { account, machine } = config;
        let (tokens, caller) = (Tokens::default(), Caller::within(PATIENCE, egress));
        let health = Health::new(&account.name, &ports.clock, machine.account().uses_https());
        Arc::new(Self { inner: Arc::new(Inner { account, machine, peers, tokens, caller, health, receipts, link_key, ports }) })
    }
}

impl Inner {
    fn sending(&self) -> Option<&Sending> {
        self.machine.profile().sending()
    }

    fn allowance(&self) -> Allowance {
        answers(&self.machine)
    }

    fn promise(&self) -> Promise {
        if self.sending().is_some_and(Sending::is_at_least_once) { Promise::AtLeastOnce } else { Promise::AtMostOnce }
    }

    /// An entry as the router takes it; nothing for a delivery report about a message that is not known to be ours.
    fn event(&self, entry: Entry, now_s: u64) -> Option<provider::Event> {
        let account = self.account.account;
        let Event { id: mut provider_id, customer, conversation: thread, name, at_s, mut said, kept } = entry.event;
        // A group's thread is nobody's.
        let number = self.number_of(&customer).filter(|_| thread == customer && !matches!(said, Said::Undelivered { .. }));
        let sender = number.map_or(CustomerId::NONE, |number| number.customer_id(self.account.tenant));
        let mut thread = conversation(account, &thread);
        if said.is_there() {
            // A provider's clock that runs ahead must not lengthen anything.
            let at_s = at_s.map_or(now_s, |at_s| at_s.min(now_s));
            self.peers.heard(thread, &Address::text(&customer, &kept), Did::Spoke, self.allowance(), at_s);
            if let Some(id) = &entry.verified_id {
                self.peers.verify(thread, &VerifiedCustomer::new(self.machine.profile().name(), &self.account.name, id));
            }
        }
        match &mut said {
            Said::Media { key, .. } => {
                if let Some(name) = &entry.file_name {
                    *key = media::key_with_name(key, name);
                }
            }
            Said::Undelivered { n, why } => {
                (thread, *n) = self.receipts.find(&provider_id).or((*n > 0).then_some((thread, *n)))?;
                // The parts of a long reply fail one by one; the agent is told once.
                provider_id = format!("undelivered/{:x}/{n}", thread.0);
                let code = self.machine.account().redact(entry.code.as_deref().unwrap_or("none"));
                let error = format!("the provider reported a failed delivery (code {code})");
                if *why == Undelivered::Account {
                    self.health.broken(Operation::Send, error);
                } else {
                    self.health.note(error);
                }
            }
            Said::Text(_) | Said::Leave => {}
        }
        let event = id_in(thread, &provider_id);
        Some(provider::Event { conversation: thread, event, customer: sender, at_s: 0, name, said })
    }

    /// The number that a sender's address is, if it is one. Only WhatsApp leaves out the plus.
    fn number_of(&self, address: &str) -> Option<Identity> {
        let is_bare =
            self.sending().and_then(|sending| sending.campaign.as_ref()).is_some_and(|rules| rules.kind == MessageKind::WhatsApp);
        let address = address.strip_prefix("whatsapp:").unwrap_or(address);
        let digits = address.strip_prefix('+').or(is_bare.then_some(address))?;
        Some(format!("+{digits}")).filter(|number| is_e164(number)).map(Identity::Phone)
    }

    async fn ask(&self, call: ApiRequest) -> Result<Answered, NoAnswer> {
        self.caller.call(request(call)?, ANSWER_BYTES_MAX).await
    }

    async fn token(&self) -> Result<Arc<str>, TokenError> {
        let Some(call) = self.machine.token_call() else { return Ok(Arc::from("")) };
        let fetch = || async {
            let Answered { status, headers, body } = self.ask(call).await?;
            match self.machine.token(status.as_u16(), &headers, &body) {
                Some((token, life_s)) => Ok(Fresh { token: token.into(), life: Duration::from_secs(life_s) }),
                None if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS => Err(TokenError::Busy),
                None => Err(TokenError::Refused { code: i64::from(status.as_u16()), what: "the response has no token".to_owned() }),
            }
        };
        self.tokens.get(fetch).await
    }

    async fn send(&self, delivery: &Delivery) -> PushAnswer {
        let Some(sending) = self.sending() else { return self.not_taken(Undelivered::Account) };
        let Some(outbound) = Outbound::of(delivery) else { return self.not_taken(Undelivered::Content) };
        let now_s = (self.ports.clock)();
        let address = match self.peers.find(&*self.ports.ingress, delivery, self.allowance(), now_s).await {
            Ok(address) => address,
            Err(answer) => return answer,
        };
        let Ok(address) = serde_json::from_str::<Address>(&address) else { return self.not_taken(Undelivered::Recipient) };
        let parts = match outbound {
            Outbound::Text(whole) => text::parts(whole, sending.text_bytes_max()).into_iter().map(Outbound::Text).collect(),
            Outbound::File(_) => vec![outbound],
        };
        let one = |at, part| {
            // The same on every attempt, and unlike that of any other message.
            let id = format!("{:x}-{:x}-{at}", delivery.tenant.0, delivery.effect.0);
            let address = &address;
            async move {
                let sent = match part {
                    Outbound::Text(text) => self.send_text(delivery, address, text, &id).await,
                    Outbound::File(file) => self.send_file(delivery, address, file, &id).await,
                };
                sent.err().unwrap_or(PushAnswer::Sent)
            }
        };
        self.peers.send(delivery.conversation, parts, self.promise(), now_s, one).await
    }

    async fn send_text(&self, delivery: &Delivery, address: &Address, text: &str, id: &str) -> Result<(), PushAnswer> {
        let (Address { customer, kept }, receipt) = (address, receipts::receipt(delivery.n));
        let prepare = |token: &str| self.machine.prepare(&Outgoing { customer, kept, text, id, token }, Some(&receipt));
        self.call(delivery, prepare).await.map(drop)
    }

    /// One call, which `prepare` makes from a token; once more with a new token when the provider refused the old one.
    async fn call<'t>(
        &self,
        delivery: &Delivery,
        prepare: impl Fn(&str) -> Option<(ApiRequest, &'t [Condition])>,
    ) -> Result<Answered, PushAnswer> {
        for _ in 0..2 {
            let token = match self.token().await {
                Ok(token) => token,
                Err(error @ (TokenError::Refused { .. } | TokenError::Call(NoAnswer::Malformed { .. }))) => {
                    return Err(self.broken(error));
                }
                Err(error) => return Err(self.stumbled(error, PushAnswer::Later { after: BUSY_PAUSE })),
            };
            let Some((call, taken)) = prepare(&token) else {
                return Err(self.not_taken(Undelivered::Recipient));
            };
            let Answered { status, headers, body } = match self.ask(call).await {
                Ok(answered) => answered,
                Err(error @ NoAnswer::NotSent { .. }) => return Err(self.stumbled(error, PushAnswer::Later { after: BUSY_PAUSE })),
                Err(error @ NoAnswer::Malformed { .. }) => return Err(self.broken(error)),
                Err(error @ NoAnswer::Unknown { .. }) => return Err(self.stumbled(error, PushAnswer::Unknown)),
            };
            let Judged { outcome, code, sent_id } = self.machine.judge_by(taken, status.as_u16(), &headers, &body);
            // The provider's own wording is left out: it may quote the customer's number or the reply.
            let error = || {
                let code = crate::problem::clip(&self.machine.account().redact(code.as_deref().unwrap_or("none")));
                format!("the provider did not accept a reply (HTTP {}, code {code})", status.as_u16())
            };
            match outcome {
                Outcome::Sent => {
                    self.health.worked(Operation::Send);
                    if let Some(sent_id) = &sent_id {
                        self.receipts.insert(sent_id, delivery.conversation, delivery.n);
                    }
                    return Ok(Answered { status, headers, body });
                }
                Outcome::Not { means: Means::Token, .. } => self.tokens.refused(&token),
                Outcome::Not { means: Means::Account, .. } => return Err(self.broken(error())),
                Outcome::Not { means: Means::Busy, after_ms } => {
                    return Err(self.stumbled(error(), PushAnswer::Later { after: Millis(after_ms).max(BUSY_PAUSE) }));
                }
                Outcome::Unknown => return Err(self.stumbled(error(), PushAnswer::Unknown)),
                // Nobody knows what this error is about; several in a row point at the account.
                Outcome::Not { means: Means::Refused, .. } => {
                    return Err(self.stumbled(error(), self.not_taken(Undelivered::Refused)));
                }
                Outcome::Not { means, .. } => {
                    self.health.note(error());
                    return Err(self.not_taken(means.undelivered()));
                }
            }
        }
        Err(self.broken("the provider rejected a fresh access token; check the account's permissions"))
    }

    fn stumbled(&self, error: impl std::fmt::Display, answer: PushAnswer) -> PushAnswer {
        self.health.stumbled(Operation::Send, error);
        answer
    }

    fn broken(&self, error: impl std::fmt::Display) -> PushAnswer {
        self.health.broken(Operation::Send, error);
        self.not_taken(Undelivered::Account)
    }

    fn not_taken(&self, why: Undelivered) -> PushAnswer {
        tracing::warn!(account = self.account.name, why = why.slug(), "a reply could not be sent");
        PushAnswer::Refused(why)
    }

    async fn copy(&self, conversation: ConversationId, key: &str) -> Result<FileFacts, CopyError> {
        let later = |error: NoAnswer| CopyError::Later { why: error.to_string() };
        let (key, name) = media::split_key(key);
        let token = if self.machine.media_needs_token() {
            self.token().await.map_err(|error| CopyError::Later { why: error.to_string() })?
        } else {
            Arc::from("")
        };
        let (steps, mut next) = (self.machine.media_steps(), String::new());
        for step in 1..steps {
            let call = self.machine.media_call(step - 1, key, &next, &token).ok_or(CopyError::Gone)?;
            let answered = self.ask(call).await.map_err(later)?;
            let found = self.machine.media_next(step - 1, answered.status.as_u16(), &answered.headers, &answered.body);
            next = found.ok_or_else(|| self.copy_error(&answered, &token))?;
        }
        let last = steps.checked_sub(1).ok_or(CopyError::Gone)?;
        let call = self.machine.media_call(last, key, &next, &token).ok_or(CopyError::Gone)?;
        let mut response = self.caller.open(request(call).map_err(later)?).await.map_err(later)?;
        if response.status().is_redirection() {
            let location = response.headers().get(header::LOCATION).and_then(|location| location.to_str().ok());
            let moved = location.and_then(|location| self.machine.media_moved(last, location)).ok_or(CopyError::Gone)?;
            response = self.caller.open(request(moved).map_err(later)?).await.map_err(later)?;
        }
        let (head, body) = response.into_parts();
        if !head.status.is_success() {
            let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await.map(Collected::to_bytes).unwrap_or_default();
            return Err(self.copy_error(&Answered { status: head.status, headers: head.headers, body }, &token));
        }
        let name = name.map(str::to_owned).or_else(|| media::attachment_name(&head.headers));
        media::copy(&self.ports, self.account.tenant, conversation, name.as_deref().unwrap_or(self.machine.profile().name()), body)
            .await
    }

    /// Whether a failed call for a file is worth repeating. A file that is not found may be on its way: Twilio's callbacks can
    /// arrive before their files.
    fn copy_error(&self, Answered { status, headers, body }: &Answered, token: &str) -> CopyError {
        let later = CopyError::Later { why: status.to_string() };
        match self.machine.judge(status.as_u16(), headers, body) {
            Outcome::Not { means: Means::Token, .. } => {
                self.tokens.refused(token);
                later
            }
            Outcome::Not { means: Means::Busy, .. } => later,
            _ if matches!(*status, StatusCode::NOT_FOUND | StatusCode::TOO_MANY_REQUESTS) || status.is_server_error() => later,
            _ => CopyError::Gone,
        }
    }
}

pub(super) fn request(call: ApiRequest) -> Result<axum::http::Request<Full<Bytes>>, NoAnswer> {
    let mut builder = axum::http::Request::builder().method(call.method).uri(call.url);
    for (name, value) in call.headers {
        builder = builder.header(name, value);
    }
    made(builder, call.body)
}

impl Provider for KitAccount {
    fn account(&self) -> &Account {
        &self.inner.account
    }

    fn peers(&self) -> &Peers {
        &self.inner.peers
    }

    fn health(&self) -> Option<&Health> {
        Some(&self.inner.health)
    }

    fn body_bytes_max(&self) -> usize {
        self.inner.machine.profile().body_bytes_max()
    }

    fn patience(&self) -> Duration {
        Duration::from_millis(self.inner.machine.profile().within_ms())
    }

    fn receive(&self, call: &Callback<'_>) -> Received {
        let Callback { method, query, headers, body, now_s, .. } = *call;
        let account = &*self.inner.account.name;
        let said = |answer: super::machine::Answer| Answer {
            status: StatusCode::OK,
            media_type: answer.media_type.as_str(),
            body: answer.body,
        };
        match self.inner.machine.read(&Request { method: method.as_str(), query, headers, body, now_s }) {
            Ok(Reading { is_challenge: true, answer, .. }) => Received::Answered(said(answer)),
            Ok(Reading { entries, ignored, unreadable, answer, .. }) => {
                if ignored > 0 {
                    tracing::debug!(account, ignored, "ignored callback entries that are not customer messages");
                }
                if unreadable > 0 {
                    self.inner.health.note(format_args!("skipped {unreadable} entries of a callback: {}", Refused::Event));
                }
                let events = entries.into_iter().filter_map(|entry| self.inner.event(entry, now_s)).collect();
                Received::Taken { events, kept: None, answer: said(answer) }
            }
            Err(Refused::Unproved) => Received::Answered(Answer::bare(StatusCode::UNAUTHORIZED)),
            Err(refused) => {
                tracing::warn!(account, %refused, "rejected a callback");
                // Anyone can send a compressed body; the other errors follow a valid signature.
                if refused != Refused::Packed {
                    self.inner.health.note(format_args!("rejected a callback: {refused}"));
                }
                Received::Answered(Answer::bare(StatusCode::from_u16(refused.status()).unwrap_or(StatusCode::BAD_REQUEST)))
            }
        }
    }

    fn copy(&self, conversation: ConversationId, key: &str) -> BoxFuture<Result<FileFacts, CopyError>> {
        let (inner, key) = (Arc::clone(&self.inner), key.to_owned());
        Box::pin(async move { inner.copy(conversation, &key).await })
    }

    fn promise(&self) -> Promise {
        self.inner.promise()
    }

    fn rate(&self) -> Rate {
        let (per_second, burst) = self.inner.sending().map_or((1, 1), Sending::rate);
        Rate { per_second, burst }
    }

    fn send(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
        let inner = Arc::clone(&self.inner);
        Box::pin(async move { inner.send(&delivery).await })
    }
}
