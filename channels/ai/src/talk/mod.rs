//! One conversation of the seat, as a fold over its transcript: what is still to be answered, asked, said.
//!
//! A message of the seat's own closes the customer's oldest open one, and a logged turn closes those that need no reply of their own. So the
//! transcript itself says what is open. After a restart everything is read again and only the rest is done; a hand-over whose summary
//! stands there is finished. Only one thing is on its way at a time. Forms and tools also log their `progress`.

mod clauses;
mod forms;
mod language;
mod message;
mod notices;
mod progress;
mod smalltalk;
mod speech;
mod status;
mod summary;
mod tools;
mod turns;
mod visitor;
mod voice;

use crate::choices::{Chosen, OpenChoices};
use crate::explain::{Has, asked};
use crate::jobs::{Job, Output};
use crate::letter;
use crate::machine::AiAgent;
use crate::mind::{BEFORE_MAX, Line, Modes, Question, Speaker};
use crate::services::{Note, Services};
use language::ReplyLanguage;
use message::{Content, Message};
use notices::Notices;
use progress::{Checkpoint, Progress};
pub(crate) use progress::{LastProgress, Route};
use speech::without_label;
use status::{Status, TurnKind};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use tidegate_answers::dialogue::{Dialogue, Patience, Reason, Turn, handed_over};
use tidegate_answers::form::{Event, after_marker};
use tidegate_answers::signals::Language;
use tidegate_answers::{Formula, Steering};
use tidegate_model::call::CallEvent;
use tidegate_model::output::{About, HandOverReason, Item, Wake};
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ClaimId, Fact, FactKind, Millis, QueueName, SeatId, Timestamp, is_voice_message};
use visitor::Visitor;
use voice::Transcription;

/// How long before its idle limit an unanswered chat is ended.
const IDLE_MARGIN: Millis = Millis(5_000);

/// How long the answer to a form's or a tool's question is awaited by e-mail.
const MAIL_SILENCE: Millis = Millis(86_400_000);

/// What channels write in place of a file that they could not fetch, and of an e-mail that has only attachments.
const FILE_PLACEHOLDERS: [&str; 4] = ["[图片 image]", "[文件 file]", "[视频 video]", "[语音 voice]"];
const ATTACHMENT: &str = "[附件 attachment]";

/// Begins the lines at the end of a provider's message that repeat an earlier one.
const QUOTE: &str = "\n[引用 quote] ";

/// Something that the seat has decided to do in a conversation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Deed {
    /// The customer reads it.
    Say(String),
    /// The next agent reads it.
    Summary(String),
    /// An annotation is logged.
    Note(Note),
    /// A person goes on.
    HandOver(Route),
    /// The customer has what he came for.
    End,
    /// He writes no more, and nobody knows whether he has it.
    TimeOut,
}

/// What a conversation wants next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Wants {
    /// Items after a number.
    Page(u32),
    /// Whether the customer is marked for people.
    Mark,
    /// This deed done.
    Deed(Deed),
    /// Leave to ask this question, under this number.
    Question(u32, Question),
    /// This job done, under this number.
    Job(u32, Job),
    /// Nothing until something comes in.
    Nothing,
}

#[derive(Clone, Debug, Default, PartialEq)]
enum Asked {
    #[default]
    No,
    /// Under this number.
    Waits(u32),
    Came(Output),
}

/// One conversation.
#[derive(Debug)]
pub(crate) struct Talk {
    pub claim: ClaimId,
    seat: SeatId,
    patience: Patience,
    leaves_asides: bool,
    dialogue: Option<Dialogue>,
    /// What is put in front of the next answer.
    greeting: Option<String>,
    /// An agent gave the customer back: he is greeted whether he asks or not.
    is_back: bool,
    /// Newest item read, and newest known.
    n: u32,
    known: u32,
    /// There may be more than is known.
    more: bool,
    /// The newest item that this run wrote itself.
    own: u32,
    /// The newest message among them, which may not have been read back yet.
    sent: u32,
    /// Whether the seat has the contact at this place of the transcript.
    mine: bool,
    /// A summary stands in the transcript, and no transfer behind it.
    handing: Option<Deed>,
    /// Whether the customer is marked for people, once that is known.
    marked: Option<bool>,
    /// Set in an e-mail thread: whether a program sent the newest message.
    mail_is_automatic: Option<bool>,
    /// Whether the oldest open letter has found no answer without its subject, and is asked again with it.
    tries_subject: bool,
    /// The conversation has had a call.
    has_called: bool,
    is_on_call: bool,
    pub language: ReplyLanguage,
    /// The caller has hung up and expects a call, which only a person makes.
    awaits_call: bool,
    /// The contact needs attention for something that its customer did not ask: a third party's letter, a bounce, a snooze's end.
    awaits_person: bool,
    visitor: Visitor,
    transcription: Transcription,
    /// Its own last message of this contact, unless a person has written since.
    answer: u32,
    status: Status,
    /// The customer has questioned the last answer, and no turn has taken note of that.
    is_doubted: bool,
    /// The newest message for which it has logged that an answer is being looked for.
    looked_up: u32,
    /// Whether it logs its turns, which needs a server.
    pub logs_turns: bool,
    /// The newest message after which it has waited for more.
    paused_after: u32,
    /// A statement of the open burst that had no answer, and was taken for background to what follows.
    remark: Option<String>,
    /// What the customer said beside a read's arguments. It gets its turn after the result.
    deferred: Vec<String>,
    notices: Notices,
    /// The channel knows where to reach the customer, also after they have left.
    has_address: bool,
    /// The channel could not deliver one of its messages.
    is_undelivered: bool,
    /// The closing lines of the customer's last letter.
    signature: Vec<String>,
    /// What the channel has said of the customer's next message.
    next_fact: Option<Fact>,
    /// Messages without an answer.
    heard: VecDeque<Message>,
    /// Each with the number of its item.
    lines: VecDeque<(u32, Line)>,
    /// None without a server.
    pub services: Option<Arc<dyn Services>>,
    choices: OpenChoices,
    progress: Progress,
    keeps_progress: bool,
    /// Logged by an earlier run, and not yet followed by its message.
    staged: Option<Checkpoint>,
    /// Goes before the next message: the answer of an entry that starts something, or a hint.
    preface: Option<String>,
    queue: Option<QueueName>,
    forms_run: BTreeSet<String>,
    /// An agent's request for a form, with its number and time, until the next assignment makes it due.
    form_request: Option<(String, u32, Timestamp)>,
    form_due: Option<String>,
    has_tool_calls: bool,
    proposal: Option<tools::Proposal>,
    write: Option<tools::Write>,
    /// The annotations that say who the customer is.
    identity: Vec<TranscriptItem>,
    /// The log's time at the newest item.
    written_at: Timestamp,
    deeds: VecDeque<Deed>,
    asked: Asked,
    questions: u32,
    /// Something is on its way.
    pub busy: bool,
    /// The router has parked the claim: it takes no room.
    pub is_parked: bool,
    /// When something was said last.
    pub heard_at: Timestamp,
    /// How long the router lets the contact be idle, if known.
    pub idle_limit: Option<Millis>,
}

impl Talk {
    pub(crate) fn new(claim: ClaimId, seat: SeatId, agent: &AiAgent, now: Timestamp) -> Self {
        Self {
            claim,
            seat,
            patience: agent.patience,
            leaves_asides: agent.leaves_asides,
            dialogue: None,
            greeting: None,
            is_back: false,
            n: 0,
            known: 0,
            more: true,
            own: 0,
            sent: 0,
            mine: false,
            handing: None,
            marked: None,
            mail_is_automatic: None,
            tries_subject: false,
            has_called: false,
            is_on_call: false,
            language: ReplyLanguage::default(),
            awaits_call: false,
            awaits_person: false,
            visitor: Visitor::default(),
            transcription: Transcription::default(),
            answer: 0,
            status: Status::default(),
            is_doubted: false,
            looked_up: 0,
            logs_turns: false,
            paused_after: 0,
            remark: None,
            deferred: Vec::new(),
            notices: Notices::default(),
            has_address: false,
            is_undelivered: false,
            signature: Vec::new(),
            next_fact: None,
            heard: VecDeque::new(),
            lines: VecDeque::new(),
            services: None,
            choices: OpenChoices::default(),
            progress: Progress::default(),
            keeps_progress: false,
            staged: None,
            preface: None,
            queue: None,
            forms_run: BTreeSet::new(),
            form_request: None,
            form_due: None,
            has_tool_calls: false,
            proposal: None,
            write: None,
            identity: Vec::new(),
            written_at: Timestamp(0),
            deeds: VecDeque::new(),
            asked: Asked::No,
            questions: 0,
            busy: false,
            is_parked: false,
            heard_at: now,
            idle_limit: None,
        }
    }

    /// What it was about, as far as this run knows.
    pub(crate) fn about(&self) -> Option<&str> {
        self.dialogue.as_ref()?.about()
    }

    /// Whether the customer has written, and their last question has no answer.
    pub(crate) fn is_unanswered(&self) -> bool {
        self.status != Status::Answered && !self.lines.is_empty()
    }

    /// Whether a visitor who can be reached by e-mail has not seen the last answer.
    const fn is_answer_unseen(&self) -> bool {
        self.visitor.has_address && self.answer > self.visitor.seen && !self.is_on_call
    }

    /// When the customer has been silent for too long. An unanswered chat must end before the router takes it for an answered one.
    pub(crate) fn silent_at(&self, silence: Millis) -> Timestamp {
        let silence = if self.is_guiding() && self.mail_is_automatic.is_some() { silence.max(MAIL_SILENCE) } else { silence };
        let limit = self.idle_limit.filter(|_| self.progress.form.is_some() || self.is_unanswered() || self.is_answer_unseen());
        self.heard_at + limit.map_or(silence, |limit| silence.min(Millis(limit.0 - (limit.0 / 2).min(IDLE_MARGIN.0))))
    }

    /// There are items up to `n`.
    pub(crate) fn wake(&mut self, n: u32) {
        self.known = self.known.max(n);
    }

    /// Items that were asked for, oldest first, `page` at most. Returns whether some that must be there were not: ask again a little later.
    pub(crate) fn read(&mut self, items: &[TranscriptItem], page: usize) -> bool {
        for item in items {
            if item.n > self.n {
                self.n = item.n;
                self.take(item);
            }
        }
        self.more = items.len() >= page;
        items.is_empty() && self.known > self.n
    }

    fn take(&mut self, item: &TranscriptItem) {
        let text = || String::from_utf8_lossy(&item.body).into_owned();
        self.written_at = item.at;
        self.follow_proposal(item);
        self.notices.read(item);
        if item.item != Item::FromCustomer {
            self.choices.read(item);
        }
        match item.item {
            Item::Began { .. } => {
                (self.dialogue, self.greeting, self.is_back, self.awaits_call) = (None, None, false, false);
                (self.awaits_person, self.is_undelivered, self.status) = (false, false, Status::NotAsked);
                (self.answer, self.keeps_progress, self.has_tool_calls, self.form_request) = (0, false, false, None);
                self.forms_run.clear();
                self.language.forget();
                self.lost();
                self.heard.clear();
                self.lines.clear();
            }
            Item::Assigned { seat } => {
                (self.mine, self.staged) = (seat == self.seat, None);
                if !self.take_form_request(item.at) && self.mine && self.dialogue.as_ref().is_some_and(Dialogue::is_over) {
                    self.given_back();
                }
            }
            Item::Annotated { kind } => self.read_annotation(kind, item),
            Item::FromThirdParty => self.awaits_person = true,
            Item::Woken { why, .. } => self.awaits_person = !matches!(why, Wake::Reply | Wake::SignedOut),
            Item::Transferred => {
                // Whoever transfers the contact has seen to it.
                (self.awaits_person, self.is_undelivered) = (false, false);
                if self.mine
                    && let Some(dialogue) = &mut self.dialogue
                {
                    // Its turn was said before.
                    dialogue.give_up(Reason::Asked);
                }
                self.lost();
            }
            Item::Mail { seat: SeatId::NONE, automatic } => self.mail_is_automatic = Some(automatic),
            Item::Call { event, .. } if event.starts() => (self.has_called, self.is_on_call) = (true, true),
            Item::Call { event: CallEvent::Ended, .. } => self.is_on_call = false,
            Item::Recording { is_voicemail: true } => self.awaits_call = true,
            Item::CallbackAsked { .. } => self.awaits_call = self.has_called,
            Item::Queued { queue } => self.queue = Some(queue),
            Item::Address => self.has_address = true,
            Item::Undelivered { n, .. } if self.mine && self.answer > 0 && self.lines.iter().any(|(own, _)| *own == n) => {
                (self.is_undelivered, self.status) = (true, Status::Owed);
            }
            Item::FromCustomer => {
                let whole = text();
                let (text, is_unclear) = self.own_words(&whole);
                let content = match whole.lines().last() {
                    Some(last) if FILE_PLACEHOLDERS.contains(&whole.as_str()) || last.starts_with(ATTACHMENT) => Content::File,
                    _ if self.has_tool_calls => Content::MayConfirm,
                    _ => Content::Text,
                };
                let fact = self.next_fact.take().filter(|fact| fact.is_about(&whole));
                let is_transcript = fact.as_ref().is_some_and(|fact| fact.kind() == FactKind::Transcript);
                if is_transcript {
                    // Otherwise the speech service was quicker, or the voice message goes to a person.
                    let Some(_voice) = self.heard.pop_back_if(|last| last.content == Content::Voice) else { return };
                    // A tool call that is dropped here is made again, and gives its recorded result.
                    if self.heard.is_empty() {
                        self.asked = Asked::No;
                    }
                }
                let chosen = self.choices.read(&TranscriptItem { body: text.as_bytes().into(), ..*item });
                let message = Message { n: item.n, text, content, chosen, is_unclear, fact };
                if !message.is_label() && after_marker(&message.text).is_none() {
                    self.language.hear(&message.text);
                }
                let may_be_aside = self.leaves_asides && !matches!(message.chosen, Some(Chosen::Exactly(..)));
                match may_be_aside.then(|| asked(&whole, Has::Machine)).flatten() {
                    Some(about) => self.is_doubted |= about == About::Answer && self.answer > 0,
                    None => self.heard.push_back(message),
                }
                self.line(item.n, Speaker::Customer, whole);
            }
            Item::FileFromCustomer => {
                let content = match item.file() {
                    Some(file) if file.media_type.starts_with("image/") => Content::Picture(file.hash),
                    Some(file) if is_voice_message(&file) => Content::Voice,
                    _ => Content::File,
                };
                self.heard.push_back(Message {
                    n: item.n,
                    text: String::new(),
                    content,
                    chosen: None,
                    is_unclear: false,
                    fact: None,
                });
            }
            Item::FromSeat { seat } => self.take_reply(item.n, seat, &text()),
            Item::Whispered { seat } if seat == self.seat && item.n > self.own => {
                self.deeds.clear();
                let summary = text();
                let (reason, skill) = handed_over(&summary);
                self.handing = self.mine.then(|| Deed::HandOver(Route::new(reason, skill.map(str::to_owned))));
            }
            _ => {}
        }
    }

    fn take_reply(&mut self, n: u32, seat: SeatId, text: &str) {
        let is_own = seat == self.seat;
        self.remark.take_if(|_| self.progress.call.is_none());
        self.answer = if is_own { n } else { 0 };
        // The label is for customers.
        self.line(n, Speaker::Agent, without_label(text).to_owned());
        let kind = if is_own { TurnKind::of_text(text) } else { TurnKind::Answer };
        let is_miss = kind == TurnKind::Miss;
        match self.staged.take() {
            _ if is_own && n <= self.own => return,
            Some(checkpoint) => self.restore(checkpoint, is_miss),
            None if is_own => {
                // Of an earlier run.
                self.recall_answered(is_miss);
                (self.greeting, self.is_back) = (None, false);
            }
            None => {
                // A colleague has answered, so what is still on its way is about nothing.
                self.heard.clear();
                (self.progress, self.asked, self.preface) = (Progress::default(), Asked::No, None);
            }
        }
        self.status = self.status.after(if self.is_guiding() { TurnKind::Question } else { kind });
        self.dialogue.iter_mut().for_each(|dialogue| dialogue.recall_reply(is_miss));
    }

    /// A message without what it quotes, and a letter without its courtesies. Also whether that has left nothing of a letter that says more.
    fn own_words(&mut self, text: &str) -> (String, bool) {
        let text = text.split_once(QUOTE).map_or(text, |(own, _)| own);
        if !self.is_mail() {
            return (text.to_owned(), false);
        }
        let unsigned = letter::without_signature(text, &self.signature);
        if Formula::of(&unsigned).is_some() {
            return (unsigned, false);
        }
        self.signature = letter::signature(text);
        // What is dropped by a guess may help a match, but must not turn a letter into mere thanks.
        let essence = letter::essence(text);
        let is_unclear = Formula::of(&essence).is_some();
        (if essence.is_empty() { text.to_owned() } else { essence }, is_unclear)
    }

    const fn is_mail(&self) -> bool {
        self.mail_is_automatic.is_some()
    }

    fn has_replied(&self) -> bool {
        self.lines.iter().any(|(_, line)| line.by == Speaker::Agent)
    }

    fn line(&mut self, n: u32, by: Speaker, text: String) {
        self.lines.push_back((n, Line { by, text }));
        if self.lines.len() > BEFORE_MAX + 1 {
            self.lines.pop_front();
        }
    }

    /// Closes the oldest open message, and returns its text.
    fn pop(&mut self) -> String {
        let Some(message) = self.heard.pop_front() else { return String::new() };
        self.progress.handled = message.n;
        message.answer().to_owned()
    }

    /// The oldest open message was answered, or is passed over: the talk remembers it.
    fn recall(&mut self) {
        if let Some(text) = self.heard.front().map(|message| self.quoted(message)) {
            self.pop();
            self.begun().recall(&text);
        }
    }

    /// The dialogue, in the language that the customer has shown by now. The first call begins it.
    fn begun(&mut self) -> &mut Dialogue {
        let dialogue = self.dialogue.get_or_insert_with(|| {
            let (dialogue, greeting) = Dialogue::begin(self.patience, Language::Unknown, false);
            if let Turn::Say { text, .. } = greeting {
                self.greeting = Some(text);
            }
            dialogue
        });
        dialogue.set_chinese(self.language.is_chinese(self.is_on_call));
        dialogue
    }

    /// An agent gave the customer back.
    fn given_back(&mut self) {
        match self.begun().take_back() {
            Turn::Say { text, .. } => (self.greeting, self.is_back) = (Some(text), true),
            // Once too often: a person keeps him.
            _ => self.turn(Turn::HandOver {
                reason: Reason::Returned,
                skill: None,
                text: String::new(),
                summary: format!("{}: {}", "handed over", Reason::Returned.name()),
            }),
        }
    }

    /// What comes next; the caller does it and says how it went.
    pub(crate) fn next(&mut self, modes: &Modes) -> Wants {
        loop {
            if let Some(wants) = self.step(modes) {
                return wants;
            }
        }
    }

    /// None if something has changed, and it must look again.
    fn step(&mut self, modes: &Modes) -> Option<Wants> {
        if self.busy {
            return Some(Wants::Nothing);
        }
        // First, because the account's language comes with it.
        let Some(is_marked) = self.marked else { return Some(Wants::Mark) };
        if self.more || self.known > self.n {
            return Some(Wants::Page(self.n));
        }
        if !self.mine {
            return Some(Wants::Nothing);
        }
        if let Some(deed) = self.handing.clone().filter(|_| self.deeds.is_empty()) {
            self.deeds.push_back(deed);
        }
        // He wrote on: it is not over.
        if matches!(self.deeds.front(), Some(Deed::End | Deed::TimeOut)) && !self.heard.is_empty() {
            self.deeds.clear();
        }
        if let Some(deed) = self.deeds.front() {
            return Some(Wants::Deed(deed.clone()));
        }
        let is_away = self.visitor.is_away && !self.is_on_call;
        // A bounce begins a contact in which nobody has written.
        let is_bounce = self.mail_is_automatic.is_some() && self.lines.is_empty();
        let needs_person = self.awaits_call || self.awaits_person || self.is_undelivered;
        if is_marked && self.dialogue.is_none() || needs_person || is_away || is_bounce {
            if self.progress.form.is_none() {
                return self.pass_on();
            }
            // The answers so far still set the queue and the priority.
            self.resume_form(if is_away { Event::Silence } else { Event::Interrupted });
            return None;
        }
        // Two programs must not answer each other.
        if self.mail_is_automatic == Some(true) && !self.heard.is_empty() {
            let handed_over = self.pass_on();
            self.heard.clear();
            return handed_over;
        }
        if !self.heard.is_empty() && self.asked == Asked::No && self.repeat_notices() {
            return None;
        }
        self.advance(modes)
    }

    /// Whoever is marked for people hears no word of a machine.
    fn pass_on(&mut self) -> Option<Wants> {
        if self.leave_form(HandOverReason::Form) {
            return None;
        }
        let language = if self.is_chinese() { Language::Chinese } else { Language::English };
        let turn = if self.is_undelivered {
            self.begun().reopen();
            self.begun().give_up(Reason::Failure)
        } else {
            let (dialogue, turn) = Dialogue::begin(self.patience, language, true);
            self.dialogue = Some(dialogue);
            turn
        };
        if let Turn::HandOver { reason, skill, summary, .. } = turn {
            self.turn(Turn::HandOver { reason, skill, text: String::new(), summary });
        }
        self.deeds.front().cloned().map(Wants::Deed)
    }

    /// Whether the customer is marked for people.
    pub(crate) fn mark(&mut self, marked: bool) {
        self.marked = Some(marked);
    }

    /// Whether this question's answer is still wanted.
    pub(crate) fn waits_for(&self, number: u32) -> bool {
        self.asked == Asked::Waits(number)
    }

    /// What came of a question; one that nobody waits for any more is passed over.
    pub(crate) fn answered(&mut self, number: u32, output: Output) {
        if self.waits_for(number) {
            self.asked = Asked::Came(output);
        }
    }

    /// The question may not be asked, and will not be soon.
    pub(crate) fn give_up(&mut self, number: u32, reason: Reason) {
        if self.waits_for(number) {
            self.asked = Asked::No;
            self.pop();
            if self.leave_form(Route::new(reason.name(), None).why()) {
                return;
            }
            let turn = self.begun().give_up(reason);
            self.turn(turn);
        }
    }

    /// Hands over for a reason that says nothing of the last answer.
    fn hand_over(&mut self, why: HandOverReason) {
        self.enter_queue_form();
        if self.leave_form(why) {
            return;
        }
        (self.progress.call, self.preface) = (None, None);
        let turn = self.begun().give_up(Reason::Failure);
        let Turn::HandOver { reason, skill, text, summary } = turn else {
            return self.transfer(Route::new(why.slug(), None), String::new());
        };
        self.summarise(&summary.replacen(reason.name(), why.slug(), 1));
        self.transfer(Route::new(why.slug(), skill), text);
    }

    /// The hand-over that is on its way.
    pub(crate) fn route(&self) -> Option<&Route> {
        if let Some(Deed::HandOver(route)) = self.deeds.front() { Some(route) } else { None }
    }

    /// The deed was done, and made an item with this number (0 for none).
    pub(crate) fn done(&mut self, n: u32) {
        self.own = self.own.max(n);
        if let Some(Deed::Say(_)) = self.deeds.pop_front() {
            self.sent = n;
            // The next message is read in the light of this one.
            self.wake(n);
        }
    }

    /// The customer has been silent for long: the contact ends, unless something is open or a person can still reach them.
    pub(crate) fn time_out(&mut self) {
        // After an erasure no step ends the question, and messages must not wait behind it for ever.
        self.proposal = None;
        if self.mine && self.heard.is_empty() && self.deeds.is_empty() && self.handing.is_none() && self.asked == Asked::No {
            if self.progress.form.is_some() {
                return self.resume_form(Event::Silence);
            }
            if self.is_answer_unseen() {
                self.awaits_person = true;
                return;
            }
            self.finish();
        }
    }

    /// The seat has the contact no more.
    pub(crate) fn lost(&mut self) {
        self.deeds.clear();
        self.is_doubted = false;
        self.remark = None;
        self.deferred.clear();
        (self.mine, self.handing, self.tries_subject) = (false, None, false);
        (self.progress, self.staged, self.form_due, self.asked) = (Progress::default(), None, None, Asked::No);
    }
}

/// The text within so many bytes. It shows where something is left out.
pub(crate) fn fitting(mut text: String, bytes_max: usize) -> String {
    const MORE: &str = " …";
    if text.len() > bytes_max {
        text.truncate(text.floor_char_boundary(bytes_max.saturating_sub(MORE.len())));
        text.push_str(MORE);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_answers::signals::Topic;
    use tidegate_model::output::HandOver;

    fn agent() -> AiAgent {
        AiAgent {
            people: QueueName::of("people"),
            skilled: std::collections::BTreeMap::new(),
            modes: Modes::default(),
            patience: Patience::default(),
            for_people: BTreeSet::new(),
            silence: Millis(60_000),
            leaves_asides: false,
            limits: crate::gate::GateLimits::default(),
        }
    }

    #[test]
    fn an_earlier_message_waits_until_a_writes_question_has_ended() {
        let agent = agent();
        let item = |n, item, body: &str| TranscriptItem { n, at: Timestamp(0), item, body: body.as_bytes().into() };
        let step = Item::Annotated { kind: tidegate_model::annotation::Annotation::ToolCall };
        let asked = [
            item(1, Item::Assigned { seat: SeatId(9) }, ""),
            item(2, Item::FromCustomer, "When do you open?"),
            item(3, step, r#"{"call":"a","state":"proposed"}"#),
            item(4, Item::Explained { of: 3, about: tidegate_model::output::About::Answer }, "Refund?"),
            item(5, step, r#"{"call":"b","state":"approved"}"#),
        ];
        for end in [Some(item(6, Item::FromCustomer, "yes")), Some(item(6, step, r#"{"call":"a","state":"expired"}"#)), None] {
            let mut talk = Talk::new(ClaimId(1), SeatId(9), &agent, Timestamp(0));
            talk.mark(false);
            talk.read(&asked, 64);
            assert_eq!(talk.next(&agent.modes), Wants::Nothing);
            match end {
                Some(end) => _ = talk.read(&[end], 64),
                None => talk.time_out(),
            }
            assert!(matches!(talk.next(&agent.modes), Wants::Question(_, question) if question.text == "When do you open?"));
        }
    }

    #[test]
    fn an_outcome_that_did_not_arrive_is_told_once_when_the_customer_writes_again() {
        let item = |n, item, body: &str| TranscriptItem { n, at: Timestamp(0), item, body: body.as_bytes().into() };
        let mut items = vec![
            item(1, Item::Annotated { kind: tidegate_model::annotation::Annotation::ToolCall }, r#"{"state":"rejected"}"#),
            item(2, Item::Explained { of: 1, about: About::Answer }, "Refund: not approved"),
            item(3, Item::Undelivered { n: 2, why: tidegate_model::provider::Undelivered::TooLate }, ""),
            item(5, Item::Began { contact: tidegate_model::ContactId(2) }, ""),
            item(6, Item::Assigned { seat: SeatId(9) }, ""),
            item(7, Item::FromCustomer, "Where is my refund?"),
        ];
        let talk_of = |items: &[TranscriptItem]| {
            let mut talk = Talk::new(ClaimId(1), SeatId(9), &agent(), Timestamp(0));
            talk.mark(false);
            talk.read(items, 64);
            (talk.next(&agent().modes), talk.deeds)
        };
        let (_, deeds) = talk_of(&items);
        assert!(deeds.iter().any(|deed| matches!(deed, Deed::Say(text) if text.ends_with("Refund: not approved"))), "{deeds:?}");
        assert!(matches!(deeds.back(), Some(Deed::HandOver(_))), "{deeds:?}");
        items.insert(3, item(4, Item::FromSeat { seat: SeatId(9) }, "Refund: not approved"));
        assert!(matches!(talk_of(&items).0, Wants::Question(..)));
    }

    /// A name that one side changed alone would be counted as a topic.
    #[test]
    fn every_reason_is_counted_by_its_own_name() {
        let plain = [
            (Reason::Marked, HandOver::Marked),
            (Reason::Asked, HandOver::Asked),
            (Reason::Entry, HandOver::Entry),
            (Reason::Approval, HandOver::Approval),
            (Reason::Returned, HandOver::Returned),
            (Reason::Mood, HandOver::Mood),
            (Reason::Misses, HandOver::Misses),
            (Reason::Long, HandOver::Long),
            (Reason::Failure, HandOver::Failure),
            (Reason::Budget, HandOver::Budget),
        ];
        let topics = Topic::ALL.map(|topic| (Reason::Topic(topic), HandOver::Topic));
        for (reason, expected) in plain.into_iter().chain(topics) {
            assert_eq!(Route::new(reason.name(), None).why(), HandOverReason::General(expected), "{reason:?}");
        }
    }
}
