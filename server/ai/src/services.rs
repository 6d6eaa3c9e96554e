//! Connects an AI agent's seat to its tenant's forms, tools and files.

use super::minds::Current;
use super::voice_messages::VoiceMessages;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::{Answerer, ArgumentInfo, Note, Services, ToolInfo, ToolOutcome, ToolRequest};
use tidegate_answers::form::Forms;
use tidegate_channels::provider::media::whole;
use tidegate_model::file::{Blobs, FileHash};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, Ingress as _, PortError, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId, EventId, SeatId, TenantId, unavailable};
use tidegate_model_client::PICTURE_BYTES_MAX;
use tidegate_model_client::tools::{TOOLS_MAX, Toolbox};
use tidegate_router::node::Cells;
use tidegate_services::{Context, LiveForms, Senders};
use tidegate_tools::{Call, Language, ToolArgument, ToolArgumentType, ToolCallState, Tools};

/// After this, a person takes over from a confirmed write. The customer is still told its outcome.
const WRITE_WITHIN: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(200);

/// What all seats of a node share.
#[derive(Clone)]
pub struct NodeServices {
    pub(crate) cells: Cells,
    pub(crate) forms: Arc<LiveForms>,
    pub(crate) tools: Arc<Tools>,
    pub(crate) blobs: Arc<dyn Blobs>,
    pub(crate) senders: Arc<dyn Senders>,
    voice_messages: Arc<VoiceMessages>,
}

pub(super) struct SeatServices {
    pub(super) node: NodeServices,
    pub(super) tenant: TenantId,
    pub(super) seat: SeatId,
    pub(super) mind: Current,
}

/// None if the conversation is erased or gone.
pub(super) async fn log_note(
    cells: &Cells,
    tenant: TenantId,
    conversation: ConversationId,
    note: &Note,
) -> Result<Option<Outcome>, PortError> {
    if let Some(after) = note.based_on.checked_sub(1) {
        let items = unavailable::whole(cells.transcript(tenant, conversation, after, 1).await?)?;
        if items.first().is_some_and(TranscriptItem::is_erased) {
            return Ok(None);
        }
    }
    let view = cells.of(tenant).query(tenant, move |machine| machine.conversation(conversation)).await?;
    let Some(view) = view else { return Ok(None) };
    // The id outlives an erasure, so it is made of nothing that the customer wrote.
    let is_ending = u8::from(note.ending.is_some());
    let key = [&conversation.0.to_le_bytes()[..], &note.occasion.to_le_bytes()[..], &[note.kind as u8, is_ending][..]].concat();
    let hash = blake3::derive_key("tidegate dialogue events 1", &key);
    let event = EventId(u128::from_le_bytes(std::array::from_fn(|at| hash[at])));
    let act = InboundAct::Annotate { kind: note.kind, body: note.body.as_bytes() };
    let inbound = Inbound { account: view.account, conversation, event, customer: CustomerId::NONE, known_n: 0, act };
    cells.accept(tenant, inbound).await.map(Some)
}

impl NodeServices {
    /// Those of a node.
    pub fn new(context: &Context, tools: &Arc<Tools>, voice_messages: &Arc<VoiceMessages>) -> Self {
        let forms = Arc::clone(&context.forms);
        let senders = Arc::clone(&context.senders);
        Self {
            cells: context.cells.clone(),
            forms,
            senders,
            tools: Arc::clone(tools),
            blobs: Arc::clone(&context.blobs),
            voice_messages: Arc::clone(voice_messages),
        }
    }

    /// Returns the number of the note's item, or none if it is refused.
    pub(super) async fn log(&self, tenant: TenantId, conversation: ConversationId, note: &Note) -> Result<Option<u32>, PortError> {
        let Some(outcome) = log_note(&self.cells, tenant, conversation, note).await? else { return Ok(None) };
        Ok(match outcome {
            Outcome::Done { n, .. } => {
                note.ending.into_iter().for_each(|ending| self.forms.count(ending));
                Some(n)
            }
            Outcome::Duplicate { n } => Some(n),
            _ => None,
        })
    }
}

impl Services for SeatServices {
    fn forms(&self) -> Arc<Forms> {
        self.node.forms.of(self.tenant)
    }

    fn greeting(&self, is_chinese: bool) -> Option<String> {
        self.mind.greeting(is_chinese)
    }

    fn tool(&self, name: &str, is_chinese: bool) -> Option<ToolInfo> {
        let tool = self.node.tools.get(self.tenant, name)?;
        let arguments = tool.settings.argument.iter().map(|one| argument(one.clone(), language(is_chinese))).collect();
        Some(ToolInfo { is_write: tool.is_write(), is_public: tool.settings.public, arguments })
    }

    fn toolbox(&self) -> Option<Toolbox> {
        let tools: Vec<_> = self.node.tools.list(self.tenant).iter().filter_map(|tool| tool.for_model()).take(TOOLS_MAX).collect();
        if tools.is_empty() {
            return None;
        }
        Toolbox::new(tools).inspect_err(|error| tracing::warn!(%error, "tools cannot be offered to a model")).ok()
    }

    fn answerer(&self) -> BoxFuture<Option<Answerer>> {
        let mind = self.mind.clone();
        Box::pin(async move { mind.answerer().await })
    }

    fn is_verified(&self, annotations: &[TranscriptItem]) -> bool {
        tidegate_channels::verified_customer(annotations).is_some()
    }

    fn start_tool(&self, conversation: ConversationId, request: ToolRequest, is_chinese: bool) -> BoxFuture<ToolOutcome> {
        let (tools, language, cause) = (Arc::clone(&self.node.tools), language(is_chinese), format!("message {}", request.cause));
        let ToolRequest { tool, arguments, .. } = request;
        let call = Call { tenant: self.tenant, conversation, seat: self.seat, tool, arguments, cause, language: Some(language) };
        Box::pin(async move {
            match tools.start(&call).await {
                Ok(started) if started.is_write => ToolOutcome::Proposed,
                Ok(started) => ToolOutcome::Done(Some(started.text), as_json(started.fields)),
                Err(error) => error.sentence(language).map_or(ToolOutcome::Failed, |text| ToolOutcome::Refused(text.to_owned())),
            }
        })
    }

    fn confirmation(&self, conversation: ConversationId, n: u32) -> BoxFuture<Option<ToolOutcome>> {
        let (tools, tenant) = (Arc::clone(&self.node.tools), self.tenant);
        Box::pin(async move {
            let Ok(call) = tools.answered_by(tenant, conversation, n).await.transpose()? else { return Some(ToolOutcome::Failed) };
            Some(match tools.outcome(tenant, conversation, (call.as_str(), n), WRITE_WITHIN).await {
                Some((ToolCallState::Done, fields)) => ToolOutcome::Done(None, as_json(fields)),
                Some((ToolCallState::Proposed, _)) => ToolOutcome::Proposed,
                Some((ToolCallState::AwaitingApproval, _)) => ToolOutcome::AwaitingApproval,
                Some((ToolCallState::Declined | ToolCallState::Expired, _)) => ToolOutcome::Declined,
                _ => ToolOutcome::Failed,
            })
        })
    }

    fn picture(&self, file: FileHash) -> BoxFuture<Option<Vec<u8>>> {
        let blobs = Arc::clone(&self.node.blobs);
        let tenant = self.tenant;
        Box::pin(async move { whole(&*blobs, tenant, file, PICTURE_BYTES_MAX as u64).await.ok() })
    }

    fn transcribes(&self) -> bool {
        self.node.voice_messages.has_service(self.tenant)
    }

    fn log(&self, conversation: ConversationId, note: Note) -> BoxFuture<Option<u32>> {
        let (node, tenant) = (self.node.clone(), self.tenant);
        Box::pin(async move {
            loop {
                match node.log(tenant, conversation, &note).await {
                    Err(PortError::Busy { .. } | PortError::AskAgain { .. }) => tokio::time::sleep(PAUSE).await,
                    logged => return logged.ok().flatten(),
                }
            }
        })
    }
}

const fn language(is_chinese: bool) -> Language {
    if is_chinese { Language::Zh } else { Language::En }
}

fn as_json(fields: BTreeMap<String, String>) -> Map<String, Value> {
    fields.into_iter().map(|(name, text)| (name, Value::String(text))).collect()
}

fn argument(one: ToolArgument, language: Language) -> ArgumentInfo {
    let options = match one.kind {
        ToolArgumentType::Boolean => language.pick(["Yes", "No"], ["是", "否"]).map(str::to_owned).to_vec(),
        _ => one.option.iter().map(|option| option.label.get(language).to_owned()).collect(),
    };
    let (name, question, is_code) = (one.name.clone(), one.question.get(language).to_owned(), one.kind == ToolArgumentType::Code);
    ArgumentInfo { name, question, options, is_code, read: Box::new(move |text: &str| one.read(text)) }
}
