//! [`Setup`]: one side of a comparison. It answers with the code of a live AI agent, but with clients and budgets of its own.

use super::Case;
use super::actions::Actions;
use crate::built_in::BuiltInModel;
use crate::model::Endpoint;
use crate::{AiConfig, minds};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::mind::{Fault, Question};
use tidegate_ai::{Answer, Answerer, Answering, Audience, Faqs, Finding, Learnt, Library, Matching, Modes, asks_for_action};
use tidegate_ai::{has_several_matters, without_subject};
use tidegate_answers::answer::Answers;
use tidegate_answers::dialogue::{Dialogue, Found, Mode};
use tidegate_answers::faq::{Action, Faq};
use tidegate_answers::form::Forms;
use tidegate_answers::signals::{Mood, Signals, Topic};
use tidegate_answers::{Formula, has_question_word};
use tidegate_router::http::FaqEntry;
use tidegate_router::http::workplace::ai_replay::{ReplayAnswer, ReplayOutcome};
use tidegate_tools::Tool;
use tokio::time::{Instant, sleep, sleep_until};

/// A model's budget for a minute is free again after this long.
const BUDGET_WINDOW: Duration = Duration::from_secs(65);
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// What an AI agent answers from. The default answers nothing.
#[derive(Default)]
pub struct Setup {
    config: Option<AiConfig>,
    added: Vec<FaqEntry>,
    built_in: BuiltInModel,
    answerer: Answerer,
    modes: Modes,
    /// None for a FAQ alone, whose forms and tools are assumed to exist.
    actions: Option<Actions>,
    /// When the embedding model's window began, and the questions that it has had since.
    embedded: Option<(Instant, u32)>,
    /// Failed requests since a model last answered.
    pub(super) failures: u32,
    /// The texts of the entry and the passages that the model's last answer named.
    pub(super) sources: BTreeSet<String>,
}

impl Setup {
    /// A FAQ without any model. It is learnt at once.
    pub fn of_faq(faq: Faq) -> Self {
        Self { answerer: Answerer { faqs: Arc::new(Faqs::new([Answers::new(faq)])), ..Answerer::default() }, ..Self::default() }
    }

    /// An AI agent, with its tenant's added entries and documents.
    pub fn of_agent(config: AiConfig, added: Vec<FaqEntry>, library: Library, built_in: BuiltInModel) -> Self {
        let modes = Modes { learnt: Learnt::new(config.trusted.clone()), ..config.agent.modes.clone() };
        Self {
            config: Some(config),
            added,
            built_in,
            answerer: Answerer { library, ..Answerer::default() },
            modes,
            ..Self::default()
        }
    }

    /// That of its AI agent.
    pub fn tenant(&self) -> Option<tidegate_model::TenantId> {
        self.config.as_ref().map(|config| config.tenant)
    }

    /// Gives it forms and tools to start.
    pub fn with_actions(self, forms: Forms, tools: &[Arc<Tool>]) -> Self {
        Self { actions: Some(Actions::new(forms, tools)), ..self }
    }

    /// Every model that would get messages.
    pub fn endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        let models =
            self.config.iter().flat_map(|config| config.model.iter().chain(config.embeddings.iter().map(|one| &one.model)));
        models.flat_map(|model| &model.endpoints)
    }

    pub(super) fn hosts(&self) -> impl Iterator<Item = String> {
        self.endpoints().map(|endpoint| endpoint.host().unwrap_or_default()).map(|(host, port)| format!("{host}:{port}"))
    }

    pub(super) async fn prepare(&mut self) -> Result<(), String> {
        let Some(config) = &self.config else { return Ok(()) };
        let answerer = minds::answerer(config, &self.added, &self.answerer.library, &self.built_in).await;
        let answerer = answerer.ok_or("the FAQs could not be learnt")?;
        if config.model.is_some() && answerer.writer.is_none() || config.embeddings.is_some() && answerer.embedder.is_none() {
            return Err("a model cannot be used; check its address and key".to_owned());
        }
        answerer.prepare().await.map_err(|error| self.without_keys(format!("the embedding model failed: {error}")))?;
        self.answerer = answerer;
        Ok(())
    }

    pub(super) async fn ask(&mut self, case: &Case) -> ReplayAnswer {
        let text = case.question.text.as_str();
        if let Some(answer) = self.before_look_up(text, case.is_mail).await {
            return answer;
        }
        let answer = self.answer(case).await;
        let is_text = answer.tool.is_none() && answer.form.is_none();
        let instead = match answer.outcome {
            ReplayOutcome::Nothing | ReplayOutcome::Choices => self.started_form(text),
            ReplayOutcome::Answer | ReplayOutcome::Draft if is_text && case.is_mail && asks_for_action(text) => {
                Some(ReplayAnswer { outcome: ReplayOutcome::Rule, ..ReplayAnswer::default() })
            }
            _ => None,
        };
        ReplayAnswer { tokens: answer.tokens, ..instead.unwrap_or(answer) }
    }

    async fn answer(&mut self, Case { question, is_mail }: &Case) -> ReplayAnswer {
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
        let tokens = answer.tokens.saturating_add(spent);
        // An e-mail gets no choices.
        if *is_mail && answer.outcome == ReplayOutcome::Choices {
            return ReplayAnswer { tokens, ..ReplayAnswer::default() };
        }
        ReplayAnswer { tokens, ..answer }
    }

    /// Fixed rules and forms, in the order of a live conversation.
    async fn before_look_up(&self, text: &str, is_mail: bool) -> Option<ReplayAnswer> {
        let rule = ReplayAnswer { outcome: ReplayOutcome::Rule, ..ReplayAnswer::default() };
        let (signals, forms) = (Signals::of(text), self.actions.as_ref().map(|actions| &actions.forms));
        let is_calm = signals.mood != Mood::Angry && signals.topics.iter().all(|topic| topic == Topic::Health);
        let is_alarming = forms.is_some_and(|forms| forms.alarmed_by(text).is_some());
        if signals.wants_person || !is_calm || is_alarming || (is_mail && has_several_matters(text)) {
            return Some(rule);
        }
        if let Some(form) = self.started_form(text).filter(|_| signals.topics.iter().next().is_some() || !has_question_word(text)) {
            return Some(form);
        }
        if Formula::of(text).is_some() {
            return Some(rule);
        }
        // A message about health goes to no model, and can only start a form or a tool.
        if signals.topics.iter().next().is_some() {
            let by_words = Answerer { faqs: Arc::clone(&self.answerer.faqs), ..Answerer::default() };
            let answer = by_words.answer(Question { text: text.to_owned(), before: Vec::new() }, Audience::Customer).await;
            if let Ok(Answer { finding: Finding::Entry(entry), .. }) = answer
                && entry.action.is_some()
            {
                return Some(self.acted(entry.found, entry.action));
            }
        }
        Dialogue::default().listen(text).map(|_| rule)
    }

    fn started_form(&self, text: &str) -> Option<ReplayAnswer> {
        let name = self.actions.as_ref()?.forms.started_by(text)?.name();
        Some(self.acted(named(name, Mode::Alone), Some(Action::Form(name.to_owned()))))
    }

    async fn look_up(&mut self, question: &Question) -> ReplayAnswer {
        self.pace_embeddings().await;
        let answer = self.within_budget(|| self.answerer.answer(question.clone(), Audience::Customer)).await;
        let answer = match answer {
            // An answer by words alone would be counted against the embedding model.
            Ok(answer) if answer.matching == Matching::Fallback => {
                return self.failed("the embedding model gave no vector".to_owned(), answer.tokens);
            }
            Ok(answer) => answer,
            Err(fault) => return self.failed(fault.to_string(), 0),
        };
        let proposal = if matches!(answer.finding, Finding::Entry(_) | Finding::Denied) {
            Ok((None, 0))
        } else {
            self.proposal(question).await
        };
        let (proposed, tokens) = match proposal {
            Ok((proposed, tokens)) => (proposed, tokens.saturating_add(answer.tokens)),
            Err(fault) => return self.failed(fault.to_string(), answer.tokens),
        };
        let is_embedded = answer.matching == Matching::Embeddings && self.answerer.writer.is_none();
        if is_embedded || tokens > 0 || proposed.is_some() || matches!(answer.finding, Finding::Written(..)) {
            self.failures = 0;
        }
        if let Finding::Written(found, cited) = &answer.finding {
            let entries = self.answerer.faqs.entries().filter(|one| found.source.as_ref() == Some(&one.entry.id));
            let passages = cited.iter().map(|excerpt| excerpt.passage().text.clone());
            self.sources = entries.map(|one| one.entry.answer.clone()).chain(passages).collect();
        }
        ReplayAnswer { tokens, ..proposed.unwrap_or_else(|| self.shown(answer.finding)) }
    }

    /// The strictest mode applies: the model's, that of the tool's name, or that of an entry that starts the tool.
    async fn proposal(&self, question: &Question) -> Result<(Option<ReplayAnswer>, u32), Fault> {
        let (Some(actions), Some(writer)) = (&self.actions, &self.answerer.writer) else { return Ok((None, 0)) };
        let (name, tokens) = self.within_budget(|| actions.proposal(writer, question)).await?;
        let Some(name) = name else { return Ok((None, tokens)) };
        let (own, action) = (named(&name, writer.least), Action::Tool(name));
        let starters = self.answerer.faqs.entries().filter(|one| one.action == Some(&action)).map(|one| Found::of(one.entry));
        let strictest = starters.chain([own]).max_by_key(|found| self.modes.of(found));
        Ok((strictest.map(|found| self.acted(Found { text: String::new(), ..found }, Some(action))), tokens))
    }

    async fn within_budget<T, F: Future<Output = Result<T, Fault>>>(&self, request: impl Fn() -> F) -> Result<T, Fault> {
        let began = Instant::now();
        loop {
            match request().await {
                // After repeated failures it is the breaker that asks to wait, and not the budget.
                Err(Fault::Busy(again)) if self.failures < 2 && began.elapsed().saturating_add(again) < BUDGET_WINDOW => {
                    sleep(again.max(PAUSE_MIN)).await
                }
                result => return result,
            }
        }
    }

    fn failed(&mut self, cause: String, tokens: u32) -> ReplayAnswer {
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

    fn shown(&self, finding: Finding) -> ReplayAnswer {
        match finding {
            Finding::Entry(entry) => self.acted(entry.found, entry.action),
            Finding::Written(found, _) => ReplayAnswer { by_model: true, ..self.acted(found, None) },
            Finding::Passage(found, _) => self.acted(found, None),
            Finding::Choices(choices) => {
                let choices = choices.into_iter().map(|choice| choice.title).collect();
                ReplayAnswer { outcome: ReplayOutcome::Choices, choices, ..ReplayAnswer::default() }
            }
            Finding::HandOver | Finding::Denied => ReplayAnswer { outcome: ReplayOutcome::Rule, ..ReplayAnswer::default() },
            Finding::Nothing => ReplayAnswer::default(),
        }
    }

    /// An action starts only if it exists and its mode allows.
    fn acted(&self, found: Found, action: Option<Action>) -> ReplayAnswer {
        let exists = self.actions.as_ref().zip(action.as_ref()).is_none_or(|(actions, action)| actions.has(action));
        let outcome = match self.modes.of(&found) {
            Mode::Alone if exists => ReplayOutcome::Answer,
            Mode::Assisted if action.is_none() => ReplayOutcome::Draft,
            _ => ReplayOutcome::Person,
        };
        let (tool, form) = match action.filter(|_| outcome == ReplayOutcome::Answer) {
            Some(Action::Tool(name)) => (Some(name), None),
            Some(Action::Form(name)) => (None, Some(name)),
            None => (None, None),
        };
        let text = Some(found.text).filter(|text| !text.is_empty());
        ReplayAnswer { outcome, text, source: found.source, intent: found.intent, tool, form, ..ReplayAnswer::default() }
    }
}

/// A form or tool that no entry starts has the mode of its own name.
fn named(name: &str, mode: Mode) -> Found {
    Found { text: String::new(), source: Some(name.to_owned()), intent: None, mode }
}
