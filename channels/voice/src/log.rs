//! A call's writes to the log. Each is repeated under one id while the cluster has no leader.

use crate::exchange::Exchange;
use crate::line::Line;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Host;
use tidegate_channels::{CampaignRecords, Node, OptOutBy};
use tidegate_model::TenantId;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::{Call, CallEvent, CallView};
use tidegate_model::campaign::AttemptAct;
use tidegate_model::input::{Inbound, InboundAct, SeatAct, SeatInput};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{BoxFuture, PortError, TranscriptItem};
use tidegate_model::{AccountId, CallRecord, CommandId, ConversationId, CustomerId, EventId, NodeId, ReasonName, SeatId};
use tokio::time::{Instant, sleep};

const PATIENCE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(50);
/// Emergency numbers and extensions never wait for the do-not-call list.
const SHORT_NUMBER_DIGITS_MAX: usize = 6;
/// The reason of a contact that an erasure has cancelled.
pub(crate) const ERASED: ReasonName = ReasonName::of("erased");

/// An id that nobody has used.
pub fn fresh() -> u128 {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).unwrap_or_else(|error| unreachable!("the node started with random numbers: {error}"));
    u128::from_le_bytes(bytes) | 1
}

/// The transcript number of an input that was taken.
pub const fn number(outcome: Outcome) -> Option<u32> {
    if let Outcome::Done { n, .. } | Outcome::Duplicate { n } = outcome { Some(n) } else { None }
}

/// Whether a campaign made the call with these items. Its attempt may have been settled already.
pub(crate) fn is_campaign_call(view: &CallView, items: &[TranscriptItem]) -> bool {
    view.is_campaign_attempt || items.iter().any(|item| item.item == Item::Annotated { kind: Annotation::Campaign })
}

async fn insist<T>(attempt: impl Fn() -> BoxFuture<Result<T, PortError>>) -> Result<T, PortError> {
    let until = Instant::now() + PATIENCE;
    loop {
        match attempt().await {
            Err(PortError::Busy { .. } | PortError::AskAgain { .. }) if Instant::now() < until => sleep(PAUSE).await,
            result => return result,
        }
    }
}

/// One conversation.
#[derive(Clone)]
pub struct Log {
    pub host: Arc<Host>,
    node: Arc<dyn Node>,
    pub tenant: TenantId,
    pub account: AccountId,
    pub conversation: ConversationId,
    pub customer: CustomerId,
    /// The node of its call.
    pub holder: NodeId,
    /// The item that started its call; 0 if that is not known.
    pub start: u32,
}

impl Log {
    pub fn new(exchange: &Exchange, tenant: TenantId, account: AccountId, conversation: ConversationId) -> Self {
        let (host, node) = (Arc::clone(&exchange.host), Arc::clone(&exchange.node));
        Self { host, holder: node.id(), start: 0, node, tenant, account, conversation, customer: CustomerId::NONE }
    }

    pub async fn inbound(&self, act: InboundAct<'_>) -> Result<Outcome, PortError> {
        let Self { account, conversation, customer, .. } = *self;
        let inbound = Inbound { account, conversation, event: EventId(fresh()), customer, known_n: 0, act };
        insist(|| self.host.ports.ingress.accept(self.tenant, inbound)).await
    }

    pub async fn event(&self, event: CallEvent, seat: SeatId, text: &str) -> Result<Outcome, PortError> {
        self.inbound(InboundAct::Call(Call::new(event, self.holder, seat, text.as_bytes()))).await
    }

    /// Ends the contact of a call that the node has cut.
    pub async fn fail(&self) -> Result<(), PortError> {
        self.inbound(InboundAct::Fail).await.map(drop)
    }

    /// Whether the customer was erased since the call began. What is logged after that gets a new key, and can be read.
    pub(crate) async fn is_erased(&self) -> bool {
        let Some(before) = self.start.checked_sub(1) else { return false };
        let items = insist(|| self.host.ports.ingress.transcript(self.tenant, self.conversation, before, 1)).await;
        items.is_ok_and(|items| items.iter().any(TranscriptItem::is_erased))
    }

    /// Logs a call record; an erased customer's without its numbers and its Call-ID.
    pub(crate) async fn record(&self, mut record: CallRecord, is_erased: bool) -> Result<(), PortError> {
        if is_erased {
            (record.from, record.to, record.call_id) = (None, None, None);
        }
        let body = serde_json::to_vec(&record).unwrap_or_default();
        self.inbound(InboundAct::Annotate { kind: Annotation::CallRecord, body: &body }).await.map(drop)
    }

    pub(crate) async fn attempt(&self, act: AttemptAct) -> Result<Outcome, PortError> {
        self.inbound(act.with_data(b"")).await
    }

    async fn campaigns<T: Send + 'static>(
        &self,
        ask: impl Fn(&dyn CampaignRecords) -> BoxFuture<Result<T, PortError>>,
    ) -> Result<T, PortError> {
        insist(|| match self.node.campaigns() {
            Some(records) => ask(&*records),
            None => Box::pin(std::future::ready(Err(PortError::AskAgain { leader: None }))),
        })
        .await
    }

    pub(crate) async fn opt_out(&self, number: &str, by: OptOutBy) -> Result<(), PortError> {
        self.campaigns(|records| records.opt_out(self.tenant, number.to_owned(), by, Some(self.conversation))).await
    }

    pub(crate) async fn untranscribed(&self) -> Result<(), PortError> {
        self.campaigns(|records| records.untranscribed(self.tenant, self.conversation)).await
    }

    pub(crate) async fn answers(&self, answers: &BTreeMap<String, String>) -> Result<(), PortError> {
        self.campaigns(|records| records.answers(self.tenant, self.conversation, answers.clone())).await
    }

    /// Whether the do-not-call list has a number, however it was dialled.
    pub(crate) async fn is_listed(&self, line: &Line, number: &str) -> Result<bool, PortError> {
        if number.len() <= SHORT_NUMBER_DIGITS_MAX || self.node.campaigns().is_none() {
            return Ok(false);
        }
        let guess = || format!("+{}", number.strip_prefix("00").unwrap_or(number).trim_start_matches('+'));
        let international = line.config.settings.standard_forms(number).map_or_else(guess, |[international, _]| international);
        let has = |form: String| self.campaigns(move |records| records.is_blocked(self.tenant, form.clone()));
        Ok((international != number && has(number.to_owned()).await?) || has(international).await?)
    }

    /// A command in an agent's name.
    pub async fn command(&self, seat: SeatId, act: SeatAct<'_>) -> Result<Outcome, PortError> {
        let input = SeatInput { seat, command: CommandId(fresh()), act };
        insist(|| self.host.seats.command(self.tenant, input)).await
    }

    /// The conversation, once this node has its items up to `n`.
    pub async fn view(&self, n: u32) -> Result<CallView, PortError> {
        insist(|| {
            let view = self.node.call(self.tenant, self.conversation);
            Box::pin(async move {
                Some(view.await?.unwrap_or_default()).filter(|view| view.n >= n).ok_or(PortError::AskAgain { leader: None })
            })
        })
        .await
    }
}
