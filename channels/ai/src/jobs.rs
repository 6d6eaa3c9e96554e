//! What a conversation waits for: an answer, a chosen entry, a picture's description or a tool. Each has a time limit.

use crate::answering::{Answering, Audience, FaqAnswer, Finding};
use crate::mind::{Fault, Question, Speaker};
use crate::services::{Services, ToolOutcome, ToolRequest};
use std::sync::Arc;
use std::time::Duration;
use tidegate_answers::dialogue::{Found, Reason};
use tidegate_answers::faq::Action;
use tidegate_answers::{entries, match_entries};
use tidegate_model::ConversationId;
use tidegate_model::file::FileHash;
use tidegate_model_client::assist::SOURCES_MAX;
use tidegate_model_client::prompt::{Instructions, Prompt};
use tidegate_model_client::talk::propose;
use tidegate_model_client::tools::{Act, HANDOFF};
use tokio::time::timeout;

/// Tools and models have shorter limits of their own.
const JOB_MAX: Duration = Duration::from_secs(120);
/// How long the rest of a turn is awaited.
const BURST_GAP: Duration = Duration::from_secs(2);
/// The instructions with which a model is asked to propose a tool call.
pub const PROPOSING: &str = "Decide whether the customer's last message asks for what one of the tools does. If so, call that tool, with \
                         only the arguments that the customer has given. Otherwise call no tool, and reply with the word none.";

/// Work that does not pass the gate for questions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Job {
    /// The entry with this key.
    Entry(String),
    /// The entry that starts a form or a tool for a message about health. The text goes to no model.
    Action(String),
    Describe {
        file: FileHash,
        is_chinese: bool,
    },
    Tool {
        request: ToolRequest,
        is_chinese: bool,
    },
    /// Gives a voice message's transcript so long to appear.
    AwaitTranscription(Duration),
    /// Waits for the rest of a turn. Then it gives back the choices of a look-up that was unsure, if there was one.
    Pause(Option<Vec<FaqAnswer>>),
    /// Whether this message answers a tool's question.
    Confirmation(u32),
}

/// The result of a question or a job.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Output {
    Answer(Found, Option<Action>),
    /// An entry, and the part of the message that it does not answer.
    PartOfAnswer(FaqAnswer, String),
    /// An entry that starts a tool or a form, for a message that says more than the entry does.
    LooseAction(FaqAnswer),
    /// No sure answer, and the entries that may be meant.
    Unsure(Vec<FaqAnswer>),
    /// A model's proposal, and everything whose mode applies to it.
    Proposal(Act, Vec<Found>),
    Action(Option<FaqAnswer>),
    Description(Option<String>),
    NoTranscript,
    Tool(ToolOutcome),
    Confirmation(Option<ToolOutcome>),
    Paused,
    HandOver(Reason),
    Failed,
}

impl Output {
    pub(crate) fn of(found: Option<Found>) -> Self {
        found.map_or(Self::Unsure(Vec::new()), |found| Self::Answer(found, None))
    }
}

/// Answers a customer's question. Also returns its tokens.
pub(crate) async fn ask(
    mind: Arc<dyn Answering>,
    services: Option<Arc<dyn Services>>,
    question: Question,
) -> Result<(Output, u32), Fault> {
    let answer = timeout(mind.timeout(), mind.answer(question.clone(), Audience::Customer)).await.map_err(|_| Fault::Slow)??;
    let starts_write = |entry: &FaqAnswer| match (&entry.action, &services) {
        (Some(Action::Tool(name)), Some(services)) => services.tool(name, false).is_some_and(|tool| tool.is_write),
        _ => false,
    };
    let output = match answer.finding {
        // "Refund the postage" is not the refund that the tool makes, so the customer chooses.
        Finding::Entry(entry) if answer.says_more && starts_write(&entry) => Output::Unsure(vec![entry]),
        Finding::Entry(entry) => match answer.other_matter {
            Some(rest) => return Ok((Output::PartOfAnswer(entry, rest), answer.tokens)),
            None if answer.says_more => return Ok((Output::LooseAction(entry), answer.tokens)),
            None => return Ok((Output::Answer(entry.found, entry.action), answer.tokens)),
        },
        Finding::Written(found, _) | Finding::Passage(found, _) => Output::of(Some(found)),
        Finding::Choices(entries) => Output::Unsure(entries),
        Finding::Denied => return Ok((Output::HandOver(Reason::Misses), answer.tokens)),
        Finding::HandOver => Output::HandOver(Reason::Asked),
        Finding::Nothing => Output::of(None),
    };
    let Some(services) = services else { return Ok((output, answer.tokens)) };
    let (proposed, tokens) = timeout(mind.timeout(), proposal(services, question)).await.map_err(|_| Fault::Slow)??;
    // This request had no sources, so its wish to hand over does not overrule an answer from them.
    let proposed = proposed.filter(|proposed| !matches!((proposed, &output), (Output::HandOver(_), Output::Answer(..))));
    Ok((proposed.unwrap_or(output), answer.tokens.saturating_add(tokens)))
}

/// This request holds no document, and the model's words are dropped.
async fn proposal(services: Arc<dyn Services>, question: Question) -> Result<(Option<Output>, u32), Fault> {
    let answerer = services.answerer().await.unwrap_or_default();
    let Some((writer, toolbox)) = answerer.writer.as_ref().and_then(|writer| Some((writer, services.toolbox()?))) else {
        return Ok((None, 0));
    };
    let mut prompt = Prompt::new(Instructions::new(PROPOSING));
    for line in &question.before {
        match line.by {
            Speaker::Customer => prompt.customer(&line.text),
            Speaker::Agent => prompt.house(&line.text),
        }
    }
    prompt.customer(&question.text);
    let (act, usage) = propose(&writer.client, &prompt, &toolbox).await.map_err(|error| Fault::Failed(error.to_string()))?;
    let output = act.map(|act| {
        if act.name == HANDOFF {
            return Output::HandOver(Reason::Asked);
        }
        // Rewording a question must not get round the mode of the entry that starts the same tool.
        let action = Action::Tool(act.name.clone());
        let starters = entries(answerer.faqs.all()).filter(|one| one.action == Some(&action)).map(|one| Found::of(one.entry));
        let own = Found { text: String::new(), source: Some(act.name.clone()), intent: None, mode: writer.least };
        Output::Proposal(act, starters.chain([own]).collect())
    });
    Ok((output, u32::try_from(usage.total).unwrap_or(u32::MAX)))
}

impl Job {
    pub(crate) async fn run(self, mind: Arc<dyn Answering>, services: Arc<dyn Services>, conversation: ConversationId) -> Output {
        let work = async move {
            match self {
                Self::Entry(key) => {
                    mind.entry(&key).await.map_or(Output::of(None), |entry| Output::Answer(entry.found, entry.action))
                }
                Self::Action(text) => {
                    let faqs = services.answerer().await.unwrap_or_default().faqs;
                    let sure = match_entries(faqs.all(), &text, None, SOURCES_MAX).sure;
                    Output::Action(sure.filter(|entry| entry.action.is_some()).map(FaqAnswer::of))
                }
                Self::AwaitTranscription(within) => {
                    tokio::time::sleep(within).await;
                    Output::NoTranscript
                }
                Self::Pause(entries) => {
                    tokio::time::sleep(BURST_GAP).await;
                    entries.map_or(Output::Paused, Output::Unsure)
                }
                Self::Describe { .. } if !mind.sees_pictures() => Output::Description(None),
                Self::Describe { file, is_chinese } => {
                    let Some(picture) = services.picture(file).await else { return Output::Description(None) };
                    let described = mind.describe(picture, is_chinese).await;
                    let described = described.inspect_err(|error| tracing::warn!(%error, "a customer's picture was not described"));
                    Output::Description(described.ok().map(|description| description.value))
                }
                Self::Tool { request, is_chinese } => Output::Tool(services.start_tool(conversation, request, is_chinese).await),
                Self::Confirmation(n) => Output::Confirmation(services.confirmation(conversation, n).await),
            }
        };
        timeout(JOB_MAX, work).await.unwrap_or(Output::Failed)
    }
}
