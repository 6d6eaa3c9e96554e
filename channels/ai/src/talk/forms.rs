//! Starts forms in a conversation, and turns their steps into messages, tool calls and hand-overs.

use super::progress::{Call, Route};
use super::status::TurnKind;
use super::{Asked, Content, Deed, Message, Talk};
use crate::choices::{Choices, Chosen, escape_markdown};
use crate::services::{Note, ToolRequest};
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_answers::Steering;
use tidegate_answers::dialogue::Reason;
use tidegate_answers::form::{Context, Ending, Event, Form, Forms, Outcome, State, Step};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::{HandOver, HandOverReason};
use tidegate_model::{Millis, Timestamp};

/// After this, an agent's request counts as one whose transfer failed.
const REQUEST_LASTS: Millis = Millis(60_000);

pub(super) fn ending_note(form: &str, outcome: &Outcome, occasion: u32, based_on: u32) -> Note {
    let body = json!({ "form": form, "ending": outcome.ending, "summary": outcome.summary }).to_string();
    Note { kind: Annotation::Form, body, occasion, based_on, ending: Some(outcome.ending) }
}

impl Talk {
    pub(super) fn forms(&self) -> Arc<Forms> {
        self.services.as_ref().map(|services| services.forms()).unwrap_or_default()
    }

    fn context(&self) -> Context {
        let has_files = !self.is_on_call && self.mail_is_automatic.is_none();
        Context { now_ms: self.written_at.0, is_spoken: self.is_on_call, has_files }
    }

    /// The form of the contact's queue, once in a contact.
    pub(super) fn queue_form(&self) -> Option<Arc<Form>> {
        self.forms().for_queue(self.queue?).filter(|form| !self.forms_run.contains(form.name())).cloned()
    }

    /// At an assignment: returns whether an agent has sent the contact here for a form.
    pub(super) fn take_form_request(&mut self, now: Timestamp) -> bool {
        let request = self.form_request.take().filter(|(_, _, at)| self.mine && now <= *at + REQUEST_LASTS);
        let Some((name, n, _)) = request else { return false };
        self.heard.retain(|message| message.n > n);
        self.begun().reopen();
        (self.form_due, self.progress.handled) = (Some(name), n);
        true
    }

    pub(super) fn start_form(&mut self, name: &str, opening: &str) {
        let Some(form) = self.forms().get(name).cloned() else {
            tracing::warn!(form = name, "an AI agent cannot start a form that its tenant does not have");
            return self.hand_over(HandOver::Failure.into());
        };
        self.begun();
        self.forms_run.insert(name.to_owned());
        // The form has an introduction of its own.
        (self.keeps_progress, self.greeting, self.progress.ended) = (true, None, None);
        let (state, step) = form.start(opening, self.is_chinese(), self.context());
        self.take_step(state, step);
    }

    pub(super) fn answer_form(&mut self, message: &Message) {
        let awaits_tool = self.progress.form.as_ref().is_some_and(State::awaits_tool);
        let ends_question = self.write.as_ref().and_then(|write| write.reply_n).is_some_and(|n| n <= message.n);
        let event = match (&message.content, &message.chosen) {
            (Content::File | Content::Picture(_), _) => Event::UnreadFile,
            // A description answers no question.
            (Content::Description, _) => Event::File(""),
            (_, Some(Chosen::Stale)) => Event::Message("repeat"),
            _ if awaits_tool && ends_question => Event::ToolDeclined,
            _ if self.is_early(message) && self.is_unreadable(message.answer()) => {
                if let Some(state) = &mut self.progress.form {
                    state.remember(message.answer());
                }
                return self.checkpoint(true);
            }
            _ => Event::Message(message.answer()),
        };
        self.resume_form(event);
    }

    /// Whether the form would count the text as a failed answer.
    fn is_unreadable(&self, text: &str) -> bool {
        let Some(mut state) = self.progress.form.clone() else { return false };
        let misses = |state: &State| json!(state)["misses"].as_u64().unwrap_or(0);
        let before = misses(&state);
        self.forms().resume(&mut state, Event::Message(text), self.context());
        misses(&state) > before
    }

    /// Begins the queue's form without a question, so that a hand-over takes its route.
    pub(super) fn enter_queue_form(&mut self) {
        let Some(form) = self.queue_form().filter(|_| self.progress.form.is_none()) else { return };
        self.forms_run.insert(form.name().to_owned());
        (self.keeps_progress, self.progress.form) = (true, Some(form.start("", self.is_chinese(), self.context()).0));
    }

    pub(super) fn resume_form(&mut self, event: Event<'_>) {
        let (Some(mut state), forms) = (self.progress.form.take(), self.forms()) else { return };
        let step = forms.resume(&mut state, event, self.context());
        self.take_step(state, step);
    }

    /// Gives an urgent message to the running form. Another form's danger phrase counts too.
    pub(super) fn interrupt_form(&mut self, text: &str) {
        let (Some(mut state), forms) = (self.progress.form.take(), self.forms()) else { return };
        let mut before = state.clone();
        let step = forms.resume(&mut state, Event::Message(text), self.context());
        let is_alarmed = matches!(step, Step::End(Outcome { ending: Ending::Danger | Ending::SelfHarm, .. }));
        let Some(other) = forms.alarmed_by(text).filter(|_| !is_alarmed) else { return self.take_step(state, step) };
        let (state, mut step) = other.start(text, state.is_chinese(), self.context());
        if let (Step::End(left), Step::End(alarm)) = (forms.resume(&mut before, Event::Interrupted, self.context()), &mut step) {
            // Only one ending is logged for each occasion, and this message is the other form's.
            let occasion = self.progress.handled.saturating_sub(1);
            self.deeds.push_back(Deed::Note(ending_note(before.form(), &left, occasion, self.answer)));
            alarm.queue = alarm.queue.take().or(left.queue);
            alarm.class = alarm.class.take().or(left.class);
        }
        self.forms_run.insert(other.name().to_owned());
        self.take_step(state, step);
    }

    /// Hands over with the answers and the priority of the running form. Returns whether there was one.
    pub(super) fn leave_form(&mut self, why: HandOverReason) -> bool {
        let Some(mut state) = self.progress.form.take() else { return false };
        let Step::End(outcome) = self.forms().resume(&mut state, Event::Interrupted, self.context()) else { return false };
        (self.progress.call, self.asked) = (None, Asked::No);
        self.end_form(state.form().to_owned(), outcome, why);
        true
    }

    fn take_step(&mut self, state: State, step: Step) {
        let name = state.form().to_owned();
        (self.progress.form, self.progress.call) = (Some(state), None);
        match step {
            Step::Ask(prompt) => {
                self.tell(TurnKind::Question, &escape_markdown(&prompt.lead), Some(Choices::new(prompt.choices, Value::Null)));
            }
            Step::CallTool { name, arguments } => {
                let request = ToolRequest { tool: name, arguments, cause: self.progress.handled };
                // An earlier write says nothing of this call.
                self.write = self.write.take().filter(|write| write.proposal_n > request.cause);
                self.progress.call = Some(Call { request, awaits: None, has_missed: false });
            }
            Step::Wait => self.checkpoint(true),
            Step::End(outcome) => self.end_form(name, outcome, HandOverReason::Form),
        }
    }

    fn end_form(&mut self, name: String, outcome: Outcome, why: HandOverReason) {
        self.deeds.push_back(Deed::Note(ending_note(&name, &outcome, self.progress.handled, self.answer)));
        let Outcome { ending, hands_over, queue, class, say, .. } = outcome;
        let text = format!("{}{}", self.label(), escape_markdown(&say));
        // What to do in an urgent case must reach the customer even if no person can.
        let may_advise = matches!(ending, Ending::Danger | Ending::SelfHarm) || ending == Ending::Completed && class.is_some();
        (self.progress.form, self.progress.ended, self.preface) = (None, Some(name), None);
        if hands_over {
            // This leaves no disposition: a form that is meant to end with a person must not lower the AI agent's trust.
            self.begun().give_up(Reason::Failure);
            let why = if ending == Ending::Person { HandOver::Asked.into() } else { why };
            self.progress.route = Some(Route { queue, class, ..Route::new(why.slug(), None) });
        }
        // Two programs must not answer each other.
        if self.mail_is_automatic == Some(true) {
            self.checkpoint(true);
        } else if let Some(route) = self.progress.route.clone().filter(|_| !may_advise) {
            return self.transfer(route, text);
        } else {
            self.say(text, None);
        }
        if !hands_over {
            self.log_turn(if ending == Ending::Completed { TurnKind::Answer } else { TurnKind::Miss });
        }
        self.deeds.extend(self.progress.route.clone().map(Deed::HandOver));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::AiAgent;
    use std::collections::{BTreeMap, BTreeSet};
    use tidegate_model::{ClaimId, QueueName, SeatId};

    #[test]
    fn every_hand_over_keeps_a_forms_answers_and_priority() {
        let agent = AiAgent {
            people: QueueName::of("people"),
            skilled: BTreeMap::new(),
            modes: crate::mind::Modes::default(),
            patience: tidegate_answers::dialogue::Patience::default(),
            for_people: BTreeSet::new(),
            silence: Millis(60_000),
            leaves_asides: false,
            limits: crate::gate::GateLimits::default(),
        };
        let file = "title = 't'\nunfinished = { class = 'urgent' }\n\
            question = [{ id = 'a', type = 'number', ask = 'Age?' }, { id = 'b', type = 'number', ask = 'Days?' }]\n[[rule]]";
        let form = Form::read("form", file.as_bytes()).expect("a form");
        for way in ["failure", "budget", "mail"] {
            let mut talk = Talk::new(ClaimId(1), SeatId(9), &agent, Timestamp(0));
            let (mut state, _) = form.start("", false, talk.context());
            form.resume(&mut state, Event::Message("40"), talk.context());
            (talk.progress.form, talk.asked) = (Some(state), Asked::Waits(1));
            talk.mail_is_automatic = Some(way == "mail");
            match way {
                "failure" => talk.hand_over(HandOver::Failure.into()),
                "budget" => talk.give_up(1, Reason::Budget),
                _ => _ = talk.pass_on(),
            }
            assert!(matches!(talk.deeds.front(), Some(Deed::Note(note)) if note.body.contains("a: 40")), "{way}");
            assert!(matches!(talk.deeds.back(), Some(Deed::HandOver(route)) if route.class.as_deref() == Some("urgent")), "{way}");
            assert_eq!(talk.deeds.iter().any(|deed| matches!(deed, Deed::Say(_))), way != "mail");
        }
    }
}
