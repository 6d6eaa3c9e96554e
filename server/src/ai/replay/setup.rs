//! [`Setup`]: one side of a comparison. It answers with the code of a live AI agent, but with clients and budgets of its own.

use super::Case;
use crate::ai::model::Endpoint;
use crate::ai::{AiConfig, minds};
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::internal::{
    Answer, Answerer, Answering, Audience, Finding, Library, Matching, has_several_matters, without_subject,
};
use tidegate_ai::mind::{Fault, Question};
use tidegate_ai::{Faqs, Learnt, Modes};
use tidegate_answers::answer::Answers;
use tidegate_answers::dialogue::{Dialogue, Mode};
use tidegate_answers::faq::Faq;
use tidegate_answers::internal::Action;
use tidegate_router::http::FaqEntry;
use tidegate_router::internal::ai_replay::{ReplayAnswer, ReplayOutcome};
use tokio::time::{Instant, sleep, sleep_until};

/// A model's budget for a minute is free again after this long.
const BUDGET_WINDOW: Duration = Duration::from_secs(65);
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// What an AI agent answers from. The default answers nothing.
#[derive(Default)]
pub struct Setup {
    config: Option<AiConfig>,
    added: Vec<FaqEntry>,
    answerer: Answerer,
    modes: Modes,
    /// When the embedding model's window began, and the questions that it has had since.
    embedded: Option<(Instant, u32)>,
    /// Failed requests since a model last answered.
    pub(super) failures: u32,
}

impl Setup {
    /// A FAQ without any model. It is learnt at once.
    pub fn of_faq(faq: Faq) -> Self {
        Self { answerer: Answerer { faqs: Arc::new(Faqs::new([Answers::new(faq)])), ..Answerer::default() }, ..Self::default() }
    }

    /// An AI agent, with its tenant's added entries and documents.
    pub fn of_agent(config: AiConfig, added: Vec<FaqEntry>, library: Library) -> Self {
        let modes = Modes { learnt: Learnt::new(config.trusted.clone()), ..config.agent.modes.clone() };
        Self { config: Some(config), added, answerer: Answerer { library, ..Answerer::default() }, modes, ..Self::default() }
    }

    /// Every model that would get messages.
    pub(crate) fn endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        let models =
            self.config.iter().flat_map(|config| config.model.iter().chain(config.embeddings.iter().map(|one| &one.model)));
        models.flat_map(|model| &model.endpoints)
    }

    pub(super) fn hosts(&self) -> impl Iterator<Item = String> {
        self.endpoints().map(|endpoint| endpoint.host().unwrap_or_default()).map(|(host, port)| format!("{host}:{port}"))
    }

    pub(super) async fn prepare(&mut self) -> Result<(), String> {
        let Some(config) = &self.config else { return Ok(()) };
        let answerer = minds::answerer(config, &self.added, &self.answerer.library).await.ok_or("the FAQs could not be learnt")?;
        if (config.model.is_some(), config.embeddings.is_some()) != (answerer.writer.is_some(), answerer.embedder.is_some()) {
            return Err("a model cannot be used; check its address and key".to_owned());
        }
        answerer.prepare().await.map_err(|error| self.without_keys(format!("the embedding model failed: {error}")))?;
        self.answerer = answerer;
        Ok(())
    }

    pub(super) async fn ask(&mut self, Case { question, is_mail }: &Case) -> ReplayAnswer {
        if Dialogue::default().listen(&question.text).is_some() || (*is_mail && has_several_matters(&question.text)) {
            return ReplayAnswer { outcome: ReplayOutcome::Rule, ..ReplayAnswer::default() };
        }
        // An e-mail's subject is used only if its text alone finds nothing.
        let mut spent = 0;
        if let Some(text) = without_subject(&question.text).filter(|_| *is_mail) {
            let answer = self.look_up(&Question { text: text.to_owned(), before: question.before.clone() }).await;
            if !matches!(answer.outcome, ReplayOutcome::Nothing | ReplayOutcome::Choices) {
                return answer;
            }
            spent = answer.tokens;
        }
        let answer = self.look_up(question).await;
        ReplayAnswer { tokens: answer.tokens.saturating_add(spent), ..answer }
    }

    async fn look_up(&mut self, question: &Question) -> ReplayAnswer {
        self.pace_embeddings().await;
        let began = Instant::now();
        let (cause, tokens) = loop {
            match self.answerer.answer(question.clone(), Audience::Customer).await {
                // An answer by words alone would be counted against the embedding model.
                Ok(answer) if answer.matching == Matching::Fallback => {
                    break ("the embedding model gave no vector".to_owned(), answer.tokens);
                }
                Ok(answer) => {
                    let is_embedded = answer.matching == Matching::Embeddings && self.answerer.writer.is_none();
                    if is_embedded || answer.tokens > 0 || matches!(answer.finding, Finding::Written(..)) {
                        self.failures = 0;
                    }
                    return self.shown(answer);
                }
                // After repeated failures it is the breaker that asks to wait, and not the budget.
                Err(Fault::Busy(again)) if self.failures < 2 && began.elapsed().saturating_add(again) < BUDGET_WINDOW => {
                    sleep(again.max(PAUSE_MIN)).await
                }
                Err(fault) => break (fault.to_string(), 0),
            }
        };
        self.failures += 1;
        ReplayAnswer { outcome: ReplayOutcome::Failed, error: Some(self.without_keys(cause)), tokens, ..ReplayAnswer::default() }
    }

    /// An embedder does not wait for its budget. Half of it in each window stays within it in any minute.
    async fn pace_embeddings(&mut self) {
        let Some(endpoint) = self.config.as_ref().and_then(|config| config.embeddings.as_ref()?.model.endpoints.first()) else {
            return;
        };
        let (since, count) = self.embedded.get_or_insert_with(|| (Instant::now(), 0));
        if *count >= endpoint.allowed.requests.div_ceil(2) {
            sleep_until(*since + BUDGET_WINDOW).await;
            (*since, *count) = (Instant::now(), 0);
        }
        *count += 1;
    }

    /// Providers echo what they are sent.
    fn without_keys(&self, text: String) -> String {
        self.endpoints().filter_map(|endpoint| endpoint.key.as_deref()).fold(text, |text, key| text.replace(key, "***"))
    }

    fn shown(&self, answer: Answer) -> ReplayAnswer {
        let by_model = matches!(answer.finding, Finding::Written(..));
        let mut shown = ReplayAnswer { by_model, tokens: answer.tokens, ..ReplayAnswer::default() };
        let found = match answer.finding {
            Finding::Entry(entry) => {
                match entry.action {
                    Some(Action::Tool(name)) => shown.tool = Some(name),
                    Some(Action::Form(name)) => shown.form = Some(name),
                    None => {}
                }
                entry.found
            }
            Finding::Written(found, _) | Finding::Passage(found, _) => found,
            Finding::Choices(choices) => {
                let choices = choices.into_iter().map(|choice| choice.title).collect();
                return ReplayAnswer { outcome: ReplayOutcome::Choices, choices, ..shown };
            }
            Finding::Nothing => return shown,
        };
        let outcome = match self.modes.of(&found) {
            Mode::Alone => ReplayOutcome::Answer,
            Mode::Assisted => ReplayOutcome::Draft,
            Mode::Person => ReplayOutcome::Person,
        };
        ReplayAnswer { outcome, text: Some(found.text), source: found.source, intent: found.intent, ..shown }
    }
}
