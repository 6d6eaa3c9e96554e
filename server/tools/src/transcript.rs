//! [`Transcript`]: reads one conversation, waits for its next item, and logs steps and messages in it, on any node.

use super::step::{Step, buttons};
use super::text::Language;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::Choices;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::{About, Outcome};
use tidegate_model::port::{BoxFuture, Egress, Ingress, PortError, TranscriptItem};
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, TenantId};
use tidegate_router::node::Cells;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

const PAGE: usize = 500;
/// How long a busy node or a missing leader is waited for.
const PATIENCE: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_millis(100);
/// An item may come while a watch is still being registered.
const LOOK_AGAIN: Duration = Duration::from_secs(2);
const ERASURE_SEEN_WITHIN: Duration = Duration::from_secs(60);

pub(super) struct Transcript {
    pub(super) cells: Cells,
    pub(super) tenant: TenantId,
    pub(super) conversation: ConversationId,
}

#[derive(Default)]
struct Bell(Notify);

impl Egress for Bell {
    fn wake(&self, _: ConversationId, _: u32) {
        self.0.notify_one();
    }
}

impl Transcript {
    /// The conversation's id as the API and back ends get it.
    pub(super) fn id(&self) -> String {
        format!("{:032x}", self.conversation.0)
    }

    pub(super) async fn page(&self, after: u32, max: usize) -> Result<Vec<TranscriptItem>, PortError> {
        let (tenant, conversation) = (self.tenant, self.conversation);
        retried(|| {
            let node = self.cells.of(tenant).clone();
            Box::pin(async move { node.any_transcript(tenant, conversation, after, max).await })
        })
        .await
    }

    /// Everything after an item, with all that any node has acknowledged.
    pub(super) async fn read(&self, after: u32) -> Result<Vec<TranscriptItem>, PortError> {
        retried(|| self.cells.catch_up(self.tenant)).await?;
        let mut items = Vec::new();
        self.read_on(after, &mut items).await?;
        Ok(items)
    }

    async fn read_on(&self, after: u32, items: &mut Vec<TranscriptItem>) -> Result<(), PortError> {
        loop {
            let last = items.last().map_or(after, |item| item.n);
            let page = self.page(last, PAGE).await?;
            if page.last().is_none_or(|item| item.n <= last) {
                return Ok(());
            }
            items.extend(page);
        }
    }

    /// Reads on until `find` has a result; none after `within`.
    pub(super) async fn wait_for<T>(
        &self,
        after: u32,
        within: Duration,
        find: impl Fn(&[TranscriptItem]) -> Option<T>,
    ) -> Result<Option<T>, PortError> {
        let (bell, began) = (Arc::<Bell>::default(), Instant::now());
        let _watch = self.cells.watch(self.tenant, self.conversation, bell.clone());
        let mut items = self.read(after).await?;
        loop {
            if let Some(found) = find(&items) {
                return Ok(Some(found));
            }
            let Some(left) = within.checked_sub(began.elapsed()) else { return Ok(None) };
            let _woken = timeout(left.min(LOOK_AGAIN), bell.0.notified()).await;
            self.read_on(after, &mut items).await?;
        }
    }

    /// Waits until item `n` is erased. It looks less and less often, because thousands of calls may wait for days.
    pub(super) async fn erased(&self, n: u32) {
        let began = Instant::now();
        loop {
            sleep(began.elapsed().clamp(PAUSE, ERASURE_SEEN_WITHIN)).await;
            if self.page(n.saturating_sub(1), 1).await.is_ok_and(|items| items.first().is_some_and(TranscriptItem::is_erased)) {
                return;
            }
        }
    }

    /// Returns the number of the step's item.
    pub(super) async fn log(&self, account: AccountId, step: &Step) -> Result<u32, PortError> {
        let body = json!(step).to_string();
        self.accept(account, &body, InboundAct::Annotate { kind: Annotation::ToolCall, body: body.as_bytes() }).await
    }

    /// Tells the customer of a step. That needs no agent and no open contact.
    pub(super) async fn tell(&self, account: AccountId, call: &str, step_n: u32, text: &str) -> Result<u32, PortError> {
        let act = InboundAct::Explain { of: step_n, about: About::Answer, body: text.as_bytes() };
        self.accept(account, &format!("{call} message {step_n}"), act).await
    }

    /// The same, with buttons to confirm or decline.
    pub(super) async fn ask(
        &self,
        account: AccountId,
        call: &str,
        step_n: u32,
        text: &str,
        language: Language,
    ) -> Result<u32, PortError> {
        let choices = Choices::new(buttons(language), json!({ "call": call, "step": step_n }));
        let body = choices.body();
        self.accept(account, &body, InboundAct::Annotate { kind: Annotation::Choices, body: body.as_bytes() }).await?;
        self.tell(account, call, step_n, &format!("{text}{}", choices.list())).await
    }

    /// The same `key` gives the same event, whichever node logs it.
    async fn accept(&self, account: AccountId, key: &str, act: InboundAct<'_>) -> Result<u32, PortError> {
        let hash = blake3::derive_key("tidegate tool events 1", key.as_bytes());
        let event = EventId(u128::from_le_bytes(std::array::from_fn(|at| hash[at])));
        let inbound = Inbound { account, conversation: self.conversation, event, customer: CustomerId::NONE, known_n: 0, act };
        match retried(|| self.cells.accept(self.tenant, inbound)).await? {
            Outcome::Done { n, .. } | Outcome::Duplicate { n } => Ok(n),
            other => Err(PortError::Invalid { what: format!("the conversation did not take it: {other:?}") }),
        }
    }
}

async fn retried<T>(attempt: impl Fn() -> BoxFuture<Result<T, PortError>>) -> Result<T, PortError> {
    let began = Instant::now();
    loop {
        match attempt().await {
            Err(PortError::Busy { .. } | PortError::AskAgain { .. }) if began.elapsed() < PATIENCE => {}
            result => return result,
        }
        sleep(PAUSE).await;
    }
}
