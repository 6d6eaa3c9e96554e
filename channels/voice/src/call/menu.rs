//! Menus: single keys, collected digits, the back end's answers, and where each choice leads.
//!
//! Secret digits stay in [`State`] until the next request to the back end, and go nowhere else.

use super::caller::Stage;
use super::{Call, Cause, Msg, Step};
use crate::Task;
use crate::lookup::Answer;
use crate::settings::{Choice, Collect};
use serde_json::json;
use std::collections::{BTreeMap, VecDeque};
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::{Clip, Play};
use tidegate_model::SeatId;
use tidegate_model::call::CallEvent;
use tidegate_model::input::ContactRequest;
use tokio::time::Instant;

const TYPED_AHEAD_MAX: usize = 64;
/// In one call. These end a loop of menus, and the guessing of a PIN.
const CHOICES_MAX: u32 = 100;
const LOOKUPS_MAX: u32 = 10;
/// A key this soon after an entry's last digit may still belong to the entry.
const TRAILING: Duration = Duration::from_secs(2);
/// The same for the callback and voicemail keys, which regular callers press without waiting for the offer.
const TRAILING_QUEUE_KEY: Duration = Duration::from_millis(500);
const MASK: &str = "••••";

#[derive(Default)]
pub(super) struct State {
    pub dialled: String,
    /// The menu that the caller was in last.
    name: Option<String>,
    /// The digits of the entry in progress.
    entry: String,
    digits: BTreeMap<String, String>,
    secrets: BTreeMap<String, String>,
    typed_ahead: VecDeque<char>,
    /// The end key of an entry that ended without it, and when the last digit came.
    trailing: Option<(char, Instant)>,
    choices: u32,
    lookups: u32,
    /// The choice that waits for the back end, or for its text to be said.
    pending: Option<Choice>,
    task: Option<Task>,
    /// Why the caller is turned away unless the overflow number answers.
    pub refusal: Option<Cause>,
    pub overflows_at: Option<Instant>,
}

/// The result of what a choice waits for.
pub(crate) enum Outcome {
    Answer(Result<Answer, String>),
    Speech(Result<Clip, String>),
}

impl Call {
    pub(super) fn choose(&mut self, choice: &Choice) {
        choice.apply(&mut self.request);
        self.language = choice.language.unwrap_or(self.language);
    }

    async fn pick(&mut self, choice: Choice) -> Step {
        self.choose(&choice);
        self.menu.choices += 1;
        Box::pin(self.follow(if self.menu.choices > CHOICES_MAX { Choice::default() } else { choice })).await
    }

    /// Takes a choice's next step: the back end, then its text, then its destination.
    pub(super) async fn follow(&mut self, mut choice: Choice) -> Step {
        (self.stage, self.due, self.cue) = (Stage::Deciding, None, self.cue + 1);
        if take(&mut choice.lookup) {
            let answer = self.look_up();
            self.wait_for(choice, async move { Outcome::Answer(answer.await) });
        } else if let Some(text) = choice.say.take() {
            let line = Arc::clone(&self.line);
            let clip = async move { line.speech.as_ref().ok_or("say needs a speech service")?.synthesise(&text).await };
            self.wait_for(choice, async move { Outcome::Speech(clip.await) });
        } else if let Some(name) = choice.menu {
            self.enter_menu(name, 0, "").await?;
        } else if choice.voicemail && self.takes_messages() {
            self.take_message("").await?;
        } else if choice.hang_up {
            self.leave("goodbye", Cause::Menu).await;
        } else {
            match choice.forward {
                Some(number) if self.forward(&number).await? => {}
                _ => self.enter_queue().await?,
            }
        }
        Ok(())
    }

    fn wait_for(&mut self, choice: Choice, outcome: impl Future<Output = Outcome> + Send + 'static) {
        let (me, cue) = (self.me.clone(), self.cue);
        self.menu.pending = Some(choice);
        self.menu.task = Some(Task::spawn(async move { drop(me.cast(Msg::Menu(cue, Box::new(outcome.await)))) }));
    }

    fn look_up(&mut self) -> impl Future<Output = Result<Answer, String>> + use<> {
        let (line, node, secrets) = (Arc::clone(&self.line), Arc::clone(&self.slot.exchange.node), take(&mut self.menu.secrets));
        let question = json!({
            "tenant": self.log.tenant.0, "line": line.account.name, "conversation": format!("{:032x}", self.log.conversation.0),
            "from": Some(&self.number).filter(|number| !number.is_empty()), "to": self.menu.dialled, "language": self.language,
            "menu": self.menu.name, "digits": BTreeMap::from_iter(self.menu.digits.iter().chain(&secrets)),
        });
        self.menu.lookups += 1;
        line.count("lookups");
        let is_allowed = self.menu.lookups <= LOOKUPS_MAX;
        async move {
            let back_end = line.back_end.as_ref().filter(|_| is_allowed);
            let mut answer = back_end.ok_or_else(|| format!("a call may make {LOOKUPS_MAX} lookups"))?.ask(&question).await?;
            if let Some(fault) = line.config.faults_of(&answer.choice).next() {
                return Err(format!("the answer is invalid: {fault}"));
            }
            let mut request = ContactRequest::default();
            answer.choice.apply(&mut request);
            if !node.knows(line.account.tenant, request).await {
                return Err("the answer names a queue, class or skill that the policy lacks".to_owned());
            }
            for secret in secrets.values() {
                answer.attributes.iter_mut().for_each(|attribute| *attribute = attribute.replace(secret, MASK));
            }
            Ok(answer)
        }
    }

    pub(super) async fn on_menu(&mut self, cue: u32, outcome: Outcome) -> Step {
        if cue != self.cue || self.stage != Stage::Deciding {
            return Ok(());
        }
        match outcome {
            Outcome::Answer(Ok(Answer { choice, attributes })) => {
                self.show_agents(&attributes.join("\n")).await?;
                self.choose(&choice);
                let stands = choice.queue.is_none() && choice.destinations() == 0;
                let own = self.menu.pending.take().filter(|_| stands).map(|own| Choice { say: choice.say.clone(), ..own });
                self.menu.pending = Some(own.unwrap_or(choice));
            }
            Outcome::Answer(Err(error)) => {
                self.line.count("lookups_failed");
                self.line.health.note(format!("a lookup failed: {error}"));
            }
            Outcome::Speech(Ok(clip)) => {
                self.play(vec![Play::Clip(clip)]).await;
                return Ok(());
            }
            Outcome::Speech(Err(error)) => self.line.health.note(error),
        }
        self.resume_choice().await
    }

    pub(super) async fn resume_choice(&mut self) -> Step {
        let Some(choice) = self.menu.pending.take() else { return Ok(()) };
        self.follow(choice).await?;
        self.read_keys().await
    }

    async fn show_agents(&self, text: &str) -> Step {
        if !text.is_empty() {
            let text = &text[..text.floor_char_boundary(tidegate_model::limits::BODY_BYTES_MAX)];
            self.log.event(CallEvent::Collected, SeatId::NONE, text).await?;
        }
        Ok(())
    }

    async fn enter_menu(&mut self, name: String, tries: u8, before: &str) -> Step {
        let line = Arc::clone(&self.line);
        let Some(menu) = line.config.settings.menu.get(&name) else { return self.enter_queue().await };
        let prompt = match (line.config.menus.get(&name), menu.say.as_ref().zip(line.speech.as_ref())) {
            (Some(recorded), _) => Some(Arc::clone(recorded)),
            (None, Some((text, speech))) => speech.prompt(text).await.inspect_err(|error| line.health.note(error)).ok(),
            (None, None) => None,
        };
        let Some(prompt) = prompt else { return self.enter_queue().await };
        (self.menu.name, self.menu.entry) = (Some(name.clone()), String::new());
        if u16::from(tries) >= menu.tries {
            return self.pick(menu.otherwise.clone().unwrap_or_default()).await;
        }
        self.stage = Stage::Menu(name, tries);
        self.play([line.config.prompts.play(self.language, before), vec![Play::Clip(prompt)]].concat()).await;
        Ok(())
    }

    /// Whether a key is the rest of an entry that had its full length: its end key, or a digit that no menu asks for.
    pub(super) fn is_trailing(&mut self, key: char) -> bool {
        let is_queue_key = self.stage == Stage::Queue && key.is_ascii_digit() && self.queue_keys().contains(&Some(key));
        let pause = if is_queue_key { TRAILING_QUEUE_KEY } else { TRAILING };
        let Some((end_key, _)) = self.menu.trailing.take().filter(|(_, last)| last.elapsed() < pause) else { return false };
        let is_surplus = key.is_ascii_digit() && !matches!(self.stage, Stage::Menu(..) | Stage::Deciding);
        self.menu.trailing = is_surplus.then(|| (end_key, Instant::now()));
        is_surplus || key == end_key
    }

    pub(super) async fn on_menu_key(&mut self, key: char) -> Step {
        if self.menu.typed_ahead.len() < TYPED_AHEAD_MAX {
            self.menu.typed_ahead.push_back(key);
        }
        self.read_keys().await
    }

    /// Keys wait during the consent announcement, and between two menus.
    pub(super) async fn read_keys(&mut self) -> Step {
        let line = Arc::clone(&self.line);
        while let Stage::Menu(name, tries) = self.stage.clone()
            && !self.is_in_consent()
            && let Some((key, menu)) = self.menu.typed_ahead.pop_front().zip(line.config.settings.menu.get(&name))
        {
            self.hush().await;
            match (menu.keys.get(&key.to_string()).filter(|_| self.menu.entry.is_empty()), &menu.collect) {
                (Some(choice), _) => self.pick(choice.clone()).await?,
                (None, Some(collect)) if key == collect.end_key => self.end_entry(name, tries, collect).await?,
                (None, Some(collect)) if key.is_ascii_digit() => {
                    self.menu.entry.push(key);
                    if self.menu.entry.len() < usize::from(collect.max) {
                        // Starts the wait for the next digit.
                        self.say("").await;
                        continue;
                    }
                    self.menu.trailing = self.menu.typed_ahead.is_empty().then(|| (collect.end_key, Instant::now()));
                    if self.menu.typed_ahead.front() == Some(&collect.end_key) {
                        self.menu.typed_ahead.pop_front();
                    }
                    self.end_entry(name, tries, collect).await?;
                }
                _ => self.retry_menu(name, tries).await?,
            }
        }
        Ok(())
    }

    async fn retry_menu(&mut self, name: String, tries: u8) -> Step {
        // They were meant for later menus.
        self.menu.typed_ahead.clear();
        self.enter_menu(name, tries + 1, "invalid .").await
    }

    pub(super) async fn on_menu_silence(&mut self, name: String, tries: u8) -> Step {
        let line = Arc::clone(&self.line);
        match line.config.settings.menu.get(&name).and_then(|menu| menu.collect.as_ref()) {
            Some(collect) if !self.menu.entry.is_empty() => self.end_entry(name, tries, collect).await,
            _ => self.enter_menu(name, tries + 1, "").await,
        }
    }

    async fn end_entry(&mut self, name: String, tries: u8, collect: &Collect) -> Step {
        let entry = take(&mut self.menu.entry);
        if entry.len() < usize::from(collect.min) {
            return self.retry_menu(name, tries).await;
        }
        self.show_agents(&format!("{}: {}", collect.name, if collect.secret { MASK } else { &entry })).await?;
        let kept = if collect.secret { &mut self.menu.secrets } else { &mut self.menu.digits };
        kept.insert(collect.name.clone(), entry);
        self.pick(collect.then.clone()).await
    }
}
