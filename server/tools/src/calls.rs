//! What AI agents and desks do with a tool, on any node: read, propose a write, and learn what came of it.

use super::back_end::{self, Context, Failure, Purpose, unusable};
use super::consent::action_names;
use super::ledger::{Request, Response};
use super::question::{Question, is_mailed};
use super::row::{Row, ToolCallReason as Reason, ToolCallState as State};
use super::settings::ToolWrite;
use super::step::{Step, message_of, steps};
use super::text::{Language, Values, comparable, fill};
use super::tool::Tool;
use super::transcript::Transcript;
use super::{Tools, count, digest};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_answers::signals::{self, Signals};
use tidegate_channels::verified_customer;
use tidegate_core::tenant::OwnerRole;
use tidegate_model::output::Item;
use tidegate_model::port::{Ingress as _, PortError, TranscriptItem};
use tidegate_model::{AccountId, ContactId, ConversationId, Millis, SeatId, TenantId};
use tidegate_services::wall_ms;

/// Calls in one conversation within [`RECENT`], so that nobody tries order numbers one by one.
const RECENT_CALLS_MAX: usize = 30;
const RECENT: Millis = Millis(600_000);
const QUESTION_WITHIN: Duration = Duration::from_secs(6);

/// One use of a tool.
pub struct Call {
    /// Whose tool it is.
    pub tenant: TenantId,
    /// Where it is used.
    pub conversation: ConversationId,
    /// The agent, human or AI, who must hold the conversation.
    pub seat: SeatId,
    /// The tool's name.
    pub tool: String,
    /// By name.
    pub arguments: Map<String, Value>,
    /// What prompted it, such as `message 12`. Within a contact, the same tool and cause give the recorded result again.
    pub cause: String,
    /// None for that of the customer's last messages.
    pub language: Option<Language>,
}

/// A read that is done, or a write that the customer has been asked about.
pub struct Started {
    pub(crate) call: String,
    /// If so, `text` is the question, which has been sent. Otherwise it is the reply, which the caller sends.
    pub is_write: bool,
    /// The reply to a read, or the question that the customer was sent.
    pub text: String,
    /// The listed fields of the result or the quote.
    pub fields: Values,
}

/// Why a tool was not used. The messages are for staff.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ToolError {
    /// There is no such tool.
    #[error("the tenant has no tool of this name")]
    Unknown,
    /// Somebody else has the conversation.
    #[error("only the agent who holds an open conversation can use a tool in it")]
    NotHeld,
    /// The tool is not public.
    #[error("the customer is not verified; ask them to sign in")]
    NotVerified,
    /// An argument is missing or wrong.
    #[error("the argument \"{name}\" must be {expected}")]
    Argument {
        /// Its name.
        name: String,
        /// What it must be.
        expected: &'static str,
    },
    /// With the back end's sentence for the customer, if it has one.
    #[error("the back end refused")]
    Refused(Option<String>),
    /// The write may be done only once.
    #[error("the customer has requested this before, and it is open or done")]
    Duplicate,
    /// Another write waits for its confirmation.
    #[error("the customer has not answered the last question yet")]
    QuestionOpen,
    /// A limit on calls is reached.
    #[error("too many tool calls in this conversation or tenant; try again later")]
    TooMany,
    /// The ledger has no room.
    #[error("the tenant's quota tool_writes_max is used up by calls that are open or were done in the last 24 hours")]
    Full,
    /// The back end or the cluster failed.
    #[error("the tool does not work at the moment; test it in Settings, and see the node's log")]
    Unavailable,
}

impl From<PortError> for ToolError {
    fn from(error: PortError) -> Self {
        tracing::warn!(?error, "a tool call's conversation cannot be read or written");
        Self::Unavailable
    }
}

impl ToolError {
    /// For the customer. None where a person should take over instead.
    pub fn sentence(&self, language: Language) -> Option<&str> {
        Some(match self {
            Self::Refused(Some(sentence)) => sentence.as_str(),
            Self::Refused(None) => {
                language.pick("Sorry, that did not work. Please check the details.", "抱歉，未能办理，请核对您提供的信息。")
            }
            Self::NotVerified => {
                language.pick("Please sign in first, so that we know it is you.", "请先登录，以便我们确认您的身份。")
            }
            Self::Duplicate => {
                language.pick("You have already requested this. It is done or under way.", "您已申请过，该申请已完成或正在处理。")
            }
            Self::QuestionOpen => language.pick("Please answer the question above first.", "请先回答上面的问题。"),
            _ => return None,
        })
    }

    fn of(step: &Step) -> Self {
        match step.reason {
            Some(Reason::Refused) => Self::Refused(step.refusal.clone()),
            Some(Reason::Duplicate) => Self::Duplicate,
            Some(Reason::QuestionOpen) => Self::QuestionOpen,
            Some(Reason::Full) => Self::Full,
            _ => Self::Unavailable,
        }
    }
}

/// A call that was admitted.
struct Admitted {
    tools: Arc<Tools>,
    tool: Arc<Tool>,
    transcript: Transcript,
    account: AccountId,
    contact: ContactId,
    language: Language,
    /// Its first step, as far as it is known.
    step: Step,
}

impl Tools {
    /// Runs a read, or proposes a write.
    pub async fn start(self: &Arc<Self>, call: &Call) -> Result<Started, ToolError> {
        let started = self.try_start(call).await;
        if matches!(started, Err(ToolError::TooMany | ToolError::Full)) {
            count(&self.counters.limited);
        }
        started
    }

    /// The write that the customer's message `n` confirms, declines or leaves unclear. Such a message needs no other reply.
    /// For any other message it first waits until the customer has been told how the last question ended.
    pub async fn answered_by(&self, tenant: TenantId, conversation: ConversationId, n: u32) -> Result<Option<String>, ToolError> {
        if !self.has_writes(tenant) {
            return Ok(None);
        }
        let items = self.transcript(tenant, conversation).read(0).await?;
        if let Some(question) = Question::all(&items).rfind(|question| question.takes(n)) {
            return Ok(Some(question.call));
        }
        let replied = Question::all(&items).rev().find_map(|question| {
            let after = if question.answer.is_some() { question.proposal_n } else { *question.unclear.first()? };
            Some((question.call, after))
        });
        if let Some((call, after)) = replied {
            self.outcome(tenant, conversation, (call.as_str(), after), QUESTION_WITHIN).await;
        }
        Ok(None)
    }

    /// Waits for the first state after message `n` that the customer has been told of: an end, or a wait for a person.
    /// It comes with the listed fields of the result. After an unclear message it is `Proposed`, once the question is repeated.
    pub async fn outcome(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        (call, n): (&str, u32),
        within: Duration,
    ) -> Option<(State, Values)> {
        let told = |items: &[TranscriptItem]| {
            if let Some(question) = Question::all(items).rfind(|question| question.unclear.contains(&n)) {
                return (!question.must_be_repeated()).then(|| (State::Proposed, Values::new()));
            }
            steps(items)
                .find(|(at, step)| *at > n && step.call == call && !step.is_repeat && message_of(items, *at).is_some())
                .map(|(_, step)| (step.state, step.fields))
        };
        self.transcript(tenant, conversation).wait_for(0, within, told).await.ok()?
    }

    async fn try_start(self: &Arc<Self>, call: &Call) -> Result<Started, ToolError> {
        let Call { tenant, conversation, seat, .. } = *call;
        let tool = self.get(tenant, &call.tool).ok_or(ToolError::Unknown)?;
        let arguments = tool.arguments(&call.arguments)?;
        let _permit = self.permit(tenant).ok_or(ToolError::TooMany)?;
        self.cells.check_active(tenant)?;
        let transcript = self.transcript(tenant, conversation);
        let items = match transcript.read(0).await {
            Err(PortError::Unknown) => return Err(ToolError::NotHeld),
            read => read?,
        };
        let held = self.cells.of(tenant).query(tenant, move |machine| {
            let view = machine.conversation(conversation)?;
            let contact = view.contact.filter(|contact| contact.seat == seat && matches!(contact.role, OwnerRole::InService))?;
            Some((view.account, contact.contact, machine.agent_name(seat).map(str::to_owned), machine.now()))
        });
        let (account, contact, by, now) = held.await?.ok_or(ToolError::NotHeld)?;
        let customer = verified_customer(&items);
        if customer.is_none() && !tool.settings.public {
            return Err(ToolError::NotVerified);
        }
        // A restored node counts contacts again, so the time keeps a new call from taking an old idempotency key.
        let began = items.iter().rfind(|item| matches!(item.item, Item::Began { .. })).map(|item| item.at.0);
        let id = digest(&self.key, &json!(["call", tenant.0, transcript.id(), contact.0, began, call.tool, call.cause]));
        let follows_mail = items.iter().any(is_mailed);
        let step = Step { call: id, tool: call.tool.clone(), by, customer, arguments, follows_mail, ..Step::default() };
        let language = call.language.unwrap_or_else(|| language_of(&items));
        let admitted = Admitted { tools: Arc::clone(self), tool: Arc::clone(&tool), transcript, account, contact, language, step };
        if let Some(recorded) = admitted.recorded(&items) {
            return recorded;
        }
        let recent = &items[items.partition_point(|item| item.at + RECENT < now)..];
        if steps(recent).map(|(_, step)| step.call).collect::<BTreeSet<_>>().len() >= RECENT_CALLS_MAX {
            return Err(ToolError::TooMany);
        }
        match &tool.settings.write {
            None => admitted.read().await,
            Some(_) if Question::all(&items).any(|question| question.answer.is_none()) => Err(ToolError::QuestionOpen),
            Some(write) => admitted.propose(write).await,
        }
    }
}

impl Admitted {
    /// What the transcript says of this call, once it has a question or an end.
    fn recorded(&self, items: &[TranscriptItem]) -> Option<Result<Started, ToolError>> {
        steps(items).filter(|(_, step)| step.call == self.step.call).find_map(|(n, step)| match step.state {
            State::Proposed => {
                let text = String::from_utf8_lossy(&message_of(items, n)?.body).into_owned();
                Some(Ok(Started { call: step.call, is_write: true, text, fields: step.fields }))
            }
            State::Done => Some(self.reply(&step).ok_or(ToolError::Unavailable)),
            _ => Some(Err(ToolError::of(&step))),
        })
    }

    fn reply(&self, step: &Step) -> Option<Started> {
        let values = self.tool.values(&step.arguments, &step.fields, None, self.language);
        let text = fill(self.tool.settings.reply.get(self.language), &values)?;
        Some(Started { call: step.call.clone(), is_write: false, text, fields: step.fields.clone() })
    }

    async fn log(&self, step: Step) -> Result<u32, PortError> {
        self.transcript.log(self.account, &step.summarised(&self.tool.settings.title)).await
    }

    /// Logs the end of a call that has no row.
    async fn end(&self, state: State, reason: Reason, refusal: Option<String>) -> Result<Started, ToolError> {
        let step = Step { state, reason: Some(reason), refusal, fields: Values::new(), ..self.step.clone() };
        let error = ToolError::of(&step);
        self.log(step).await?;
        Err(error)
    }

    async fn fail(&self, failure: Failure) -> Result<Started, ToolError> {
        if failure.is_refusal() {
            return self.end(State::Failed, Reason::Refused, failure.sentence()).await;
        }
        self.tools.report(self.transcript.tenant, &self.tool, &failure);
        self.end(State::Failed, Reason::Unavailable, None).await
    }

    /// Asks the back end, and keeps the listed fields.
    async fn look_up(&mut self, purpose: Purpose) -> Result<Value, Failure> {
        let context = Context {
            purpose,
            tenant: self.transcript.tenant.0,
            conversation: self.transcript.id(),
            language: self.language,
            customer: self.step.customer.as_ref(),
            amount: None,
            idempotency_key: None,
        };
        count(&self.tools.counters.requests);
        let result = back_end::call(&self.tool, &context, &self.step.arguments).await?;
        self.step.fields =
            self.tool.fields(&result, self.language).ok_or_else(|| unusable("has more than 1536 bytes in its listed fields"))?;
        Ok(result)
    }

    async fn read(mut self) -> Result<Started, ToolError> {
        let result = self.look_up(Purpose::Read).await;
        match result.and_then(|_| self.reply(&self.step).ok_or_else(|| unusable("lacks a field that `reply` shows"))) {
            Ok(started) => {
                self.log(Step { state: State::Done, ..self.step.clone() }).await?;
                Ok(started)
            }
            Err(failure) => self.fail(failure).await,
        }
    }

    async fn propose(mut self, write: &ToolWrite) -> Result<Started, ToolError> {
        let quote = if write.quote.is_some() { self.look_up(Purpose::Quote).await } else { Ok(Value::Null) };
        let row = match quote.and_then(|quote| self.row(write, &quote)) {
            Ok(row) => row,
            Err(failure) => return self.fail(failure).await,
        };
        let names = action_names(&self.tool.settings);
        let proposal_n = self.log(Step { confirm_s: Some(write.confirm_s), names, ..self.step.clone() }).await?;
        match self.tools.at_leader(self.transcript.tenant, &Request::Open(Box::new(Row { proposal_n, ..row }))).await {
            Some(Response::Opened) => {}
            Some(Response::NotOpened(reason)) => return self.end(State::Cancelled, reason, None).await,
            _ => return Err(ToolError::Unavailable),
        }
        self.transcript.wait_for(0, QUESTION_WITHIN, |items| self.recorded(items)).await?.ok_or(ToolError::Unavailable)?
    }

    fn row(&self, write: &ToolWrite, quote: &Value) -> Result<Row, Failure> {
        let (step, tenant, now_ms) = (&self.step, self.transcript.tenant.0, wall_ms());
        let amount = self.tool.quoted_amount(quote)?;
        let values = |language| self.tool.values(&step.arguments, &step.fields, amount.as_ref(), language);
        fill(write.confirm.get(self.language), &values(self.language))
            .ok_or_else(|| unusable("lacks a field that `confirm` shows"))?;
        let target = write
            .once_per
            .as_ref()
            .map(|name| values(Language::En).remove(name).ok_or_else(|| unusable("lacks the field `once_per`")));
        let target = target.transpose()?.as_deref().map(comparable);
        let customer = step.customer.as_ref().map(|customer| [&customer.channel, &customer.id]);
        Ok(Row {
            id: step.call.clone(),
            tool: step.tool.clone(),
            title: self.tool.settings.title.clone(),
            fingerprint: self.tool.fingerprint(),
            account: self.account,
            conversation: self.transcript.conversation,
            contact: self.contact,
            language: self.language,
            customer: digest(&self.tools.key, &json!(["customer", tenant, customer])),
            target: digest(&self.tools.key, &json!(["target", tenant, customer, step.tool, target])),
            is_repeatable: write.repeatable,
            amount,
            proposed_ms: now_ms,
            expires_ms: Some(now_ms + u64::from(write.confirm_s) * 1_000),
            ..Row::default()
        })
    }
}

/// Several messages count, because an order number has no language.
fn language_of(items: &[TranscriptItem]) -> Language {
    let is_chinese =
        |item: &TranscriptItem| Signals::of(&String::from_utf8_lossy(&item.body)).language == signals::Language::Chinese;
    if items.iter().rev().filter(|item| item.item == Item::FromCustomer).take(5).any(is_chinese) {
        Language::Zh
    } else {
        Language::En
    }
}
