//! An AI call's questions. The call runs the guided form itself, so it needs no AI agent's seat.

use super::agentless::{ASKING, Part};
use super::caller::Phase;
use super::opt_outs::KeyRule;
use super::{Call, Step, choices};
use crate::settings::Language;
use serde_json::json;
use std::time::{Duration, UNIX_EPOCH};
use tidegate_answers::form;
use tidegate_answers::form::{Context, Ending, Outcome, Prompt};
use tidegate_channels::{Markup, OptOutBy, render_markdown};
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::campaign::AttemptResult;
use tidegate_model::input::InboundAct;
use tidegate_model::{ClassName, QueueName, SeatId};
use tokio::time::Instant;

/// Ends a number, as # does.
const PAUSE: Duration = Duration::from_secs(3);
const KEYS_MAX: usize = 40;

#[derive(Default)]
pub(super) struct State {
    running: Option<form::State>,
    /// The question as it is spoken, its choices, and how many have been asked.
    text: String,
    choices: Vec<String>,
    count: u32,
    /// Whether the customer has begun to hear it.
    is_open: bool,
    is_repeated: bool,
    digits: String,
}

impl State {
    pub(super) const fn open(&mut self) {
        self.is_open = true;
    }

    pub(super) fn question(&self) -> Option<u32> {
        self.is_open.then_some(self.count)
    }

    fn choice(&self, key: char) -> Option<&String> {
        self.choices.get(key.to_digit(10)?.checked_sub(1)? as usize)
    }

    /// Chinese says yes by repeating the verb: 解决了 answers 解决了吗.
    fn is_echoed_by(&self, text: &str) -> bool {
        let verb = text.trim_end_matches(['。', '.', '！', '!']).trim_start_matches("已经");
        verb.chars().count() > 1
            && self.text.split_once(&format!("{verb}吗")).is_some_and(|(before, _)| !before.contains(['不', '没', '未']))
    }

    /// Also between two questions, where a score of 9 that is pressed twice must not opt out.
    pub(super) const fn takes_keys(&self) -> bool {
        self.is_open || self.count > 1
    }
}

fn context() -> Context {
    Context { now_ms: UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() * 1_000, is_spoken: true, has_files: false }
}

fn spoken(state: &form::State, prompt: &Prompt) -> String {
    let keys = match (state.awaits_digits(), state.is_chinese()) {
        (true, false) => "You can also key it in, then press hash.".to_owned(),
        (true, true) => "也可以按键输入，以井号键结束。".to_owned(),
        (false, is_chinese) => choices::spoken(&prompt.choices, 9, if is_chinese { Language::Zh } else { Language::En }),
    };
    format!("{}\n{keys}", render_markdown(&prompt.lead, Markup::Speech))
}

impl Call {
    pub(super) async fn start_survey(&mut self, introduction: Vec<Part>) -> Step {
        let Some(form) = self.campaign.as_ref().and_then(|campaign| campaign.script.form.as_ref()) else { return Ok(()) };
        let (state, step) = form.start("", self.language == Language::Zh, context());
        self.follow_form(state, step, introduction).await
    }

    /// Where an answer would lead.
    fn try_answer(&self, text: &str) -> Option<(form::State, form::Step)> {
        let mut state = self.survey.running.clone()?;
        let step = self.campaign.as_ref()?.script.form.as_ref()?.resume_survey(&mut state, text, context());
        Some((state, step))
    }

    fn has_other_answers(&self, state: &form::State) -> bool {
        self.survey.running.as_ref().is_some_and(|before| before.answers() != state.answers())
    }

    fn is_answer(&self, text: &str) -> bool {
        self.try_answer(text).is_some_and(|(state, _)| self.has_other_answers(&state))
    }

    /// What [`Self::on_survey_key`] will make of the opt-out key.
    pub(super) fn key_rule(&self, key: char) -> KeyRule {
        if self.survey.running.as_ref().is_some_and(form::State::awaits_digits) {
            if self.is_answer(&key.to_string()) { KeyRule::Unknown } else { KeyRule::Alone }
        } else if self.survey.choice(key).is_some() {
            KeyRule::Unknown
        } else if self.survey.takes_keys() && !self.survey.is_open {
            KeyRule::OnceAsked
        } else {
            KeyRule::Now
        }
    }

    pub(super) async fn take_answer(&mut self, text: &str) -> Step {
        let text = if self.survey.is_echoed_by(text) && !self.is_answer(text) { "是" } else { text };
        let Some((state, step)) = self.try_answer(text) else { return Ok(()) };
        let answers = self.has_other_answers(&state).then(|| state.answers());
        self.follow_form(state, step, vec![self.prompts(". .")]).await?;
        if let Some(answers) = answers
            && self.log.answers(&answers).await.is_err()
        {
            self.line.health.note("a survey's answer could not be stored with its row; the transcript has it");
        }
        Ok(())
    }

    async fn follow_form(&mut self, state: form::State, step: form::Step, mut parts: Vec<Part>) -> Step {
        match step {
            form::Step::Ask(mut prompt) => {
                // A "yes" during the form's notice does not answer its first question.
                if let Some(at) = prompt.lead.rfind('\n').filter(|_| self.survey.count == 0) {
                    let notice: String = prompt.lead.drain(..=at).collect();
                    parts.extend([Part::Text(render_markdown(&notice, Markup::Speech).to_string()), self.prompts(".")]);
                }
                let (text, count) = (spoken(&state, &prompt), self.survey.count + 1);
                parts.extend([Part::Mark(ASKING), Part::Text(text.clone())]);
                self.survey = State { running: Some(state), text, choices: prompt.choices, count, ..State::default() };
                self.announce_parts(Phase::Survey, parts).await;
                Ok(())
            }
            form::Step::End(outcome) => self.finish_survey(&state, outcome).await,
            // A campaign's form has no tool.
            form::Step::CallTool { .. } | form::Step::Wait => {
                self.finish_survey(&state, state.unfinished(Ending::ToolFailed, "")).await
            }
        }
    }

    async fn finish_survey(&mut self, state: &form::State, outcome: Outcome) -> Step {
        self.survey = State::default();
        if matches!(outcome.ending, Ending::Completed | Ending::NoRule) {
            self.campaign.iter_mut().for_each(|campaign| campaign.result = Some(AttemptResult::Completed));
        }
        let hands_over = match outcome.ending {
            Ending::Person | Ending::Danger | Ending::SelfHarm => true,
            Ending::Cancelled | Ending::NoRule => false,
            _ => outcome.hands_over && (outcome.queue.is_some() || self.has_own_queue()),
        };
        let last_words = Part::Text(render_markdown(&outcome.say, Markup::Speech).to_string());
        if hands_over {
            self.route_by(&outcome);
            self.announce_parts(Phase::HandingOver, vec![last_words]).await;
        } else {
            // The form's other last words promise a person, or more help.
            let are_true = outcome.ending == Ending::Completed && !outcome.hands_over;
            self.take_leave(if are_true { last_words } else { self.prompts("thanks") }).await;
        }
        self.log_summary(state, &outcome).await
    }

    fn route_by(&mut self, outcome: &Outcome) {
        self.request.queue = outcome.queue.as_deref().map_or(self.request.queue, QueueName::of);
        self.request.class = outcome.class.as_deref().map_or(self.request.class, ClassName::of);
    }

    /// Logs the answers of an unfinished survey for staff.
    pub(super) async fn leave_survey(&mut self, ending: Ending) -> Step {
        let Some(state) = std::mem::take(&mut self.survey).running else { return Ok(()) };
        let outcome = state.unfinished(ending, "");
        self.route_by(&outcome);
        self.log_summary(&state, &outcome).await
    }

    async fn log_summary(&self, state: &form::State, outcome: &Outcome) -> Step {
        if self.is_erased || self.log.is_erased().await {
            return Ok(());
        }
        let body = json!({ "form": state.form(), "ending": outcome.ending, "summary": outcome.summary }).to_string();
        self.log.inbound(InboundAct::Annotate { kind: Annotation::Form, body: body.as_bytes() }).await.map(drop)
    }

    pub(super) async fn on_survey_key(&mut self, key: char) -> Step {
        let Some(state) = self.survey.running.as_ref().filter(|_| self.survey.is_open) else { return Ok(()) };
        let choice = self.survey.choice(key).cloned();
        match (key, choice) {
            ('#', _) if !self.survey.digits.is_empty() => self.end_number().await,
            ('#', _) if state.can_skip() => self.take_keyed(if state.is_chinese() { "跳过" } else { "skip" }).await,
            ('#', _) => Ok(()),
            (_, Some(label)) => self.take_keyed(&label).await,
            _ if state.awaits_digits() && self.survey.digits.len() < KEYS_MAX => {
                self.survey.digits.push(key);
                // A key's tone may have been taken for speech.
                self.agentless.speaking_since = None;
                self.announce_parts(Phase::Survey, Vec::new()).await;
                (self.cue, self.due) = (self.cue + 1, Some(Instant::now() + PAUSE));
                Ok(())
            }
            _ if self.is_opt_out_key(key) => self.opt_out(OptOutBy::Key).await,
            _ if self.is_person_key(key) => self.reach_person().await,
            _ => Ok(()),
        }
    }

    /// A single key opts out or reaches a person only if it is no answer to the question.
    pub(super) async fn end_number(&mut self) -> Step {
        let keys = std::mem::take(&mut self.survey.digits);
        let number = keys.replace('*', ".");
        let is_answer = self.is_answer(&number);
        match keys.chars().next() {
            None => Ok(()),
            Some(first) if is_answer || keys.chars().any(|key| key != first) => self.take_keyed(&number).await,
            Some(key) if self.is_opt_out_key(key) => self.opt_out(OptOutBy::Key).await,
            Some(key) if self.is_person_key(key) => self.reach_person().await,
            Some(_) => self.take_keyed(&number).await,
        }
    }

    async fn take_keyed(&mut self, text: &str) -> Step {
        self.follow_erasure().await?;
        if self.is_over {
            return Ok(());
        }
        self.log.event(CallEvent::Speech, SeatId::NONE, text).await?;
        self.take_answer(text).await
    }

    /// Silence ends a number, repeats a question once, and then ends the call.
    pub(super) async fn on_survey_pause(&mut self) -> Step {
        if !self.survey.digits.is_empty() {
            return self.end_number().await;
        }
        if !std::mem::replace(&mut self.survey.is_repeated, true) {
            self.announce_parts(Phase::Survey, vec![Part::Text(self.survey.text.clone())]).await;
            return Ok(());
        }
        self.take_leave(self.prompts("thanks")).await;
        self.leave_survey(Ending::Silence).await
    }
}
