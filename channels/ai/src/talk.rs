//! One conversation of the seat, as a fold over its transcript: what is still to be answered, asked, said.
//!
//! Each message of the customer is answered by one message, the greeting included, so the transcript itself says what is open: a message of the
//! seat's own closes the oldest one that was. After a restart everything is read again and only the rest is done; a hand-over whose summary
//! stands there is finished. Only one thing is on its way at a time. It refuses to know ports and clocks.

use crate::explain::{Has, asked};
use crate::letter;
use crate::machine::AiAgent;
use crate::mind::{BEFORE_MAX, Fault, Line, Modes, Question, Reply, Speaker};
use std::collections::VecDeque;
use tidegate_answers::dialogue::{Dialogue, LABELS, NOT_SURE, Patience, Reason, Turn, handed_over};
use tidegate_answers::signals::{Language, Signals};
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::output::{HandOver, Item, Wake};
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ClaimId, Millis, SeatId, Timestamp};

/// How long before its idle limit an unanswered chat is ended.
const IDLE_MARGIN: Millis = Millis(5_000);

/// Begins the lines at the end of a provider's message that repeat an earlier one.
const QUOTE: &str = "\n[引用 quote] ";

/// What is said in a chat, and what stands for it in an e-mail.
const MAIL_WORDS: [(&str, &str); 4] = [
    ("Ask me a question, or type \"agent\" at any time to talk to a person.", "To reach a person, reply with the word \"agent\"."),
    ("请直接提问；随时输入“人工”即可转人工。", "如需人工服务，请回复“人工”。"),
    (
        "I am transferring you to a person. You keep your place and do not need to repeat anything.",
        "I have passed your e-mail on to a person, who will reply to you.",
    ),
    ("正在为您转接人工，您的排队位置保留，无需重复说明。", "您的邮件已转交人工客服，我们会通过邮件回复您。"),
];

/// What the web chat's and the mailbox's notes say of a visitor. An AI agent's words are never e-mailed to one, so only a person
/// can answer a visitor who has left.
#[derive(Debug, Default)]
struct Visitor {
    has_address: bool,
    /// Replies or answers have gone by e-mail, and the visitor has seen nothing in the chat since.
    is_away: bool,
    /// The newest item that the visitor has seen.
    seen: u32,
}

impl Visitor {
    /// A chat's note is `chat`, a tab, and JSON such as `{"seen":{"n":7}}`.
    fn note(&mut self, body: &str) {
        let Some((kind, rest)) = body.strip_prefix("chat\t{\"").and_then(|note| note.split_once('"')) else { return };
        match kind {
            "reachable" => self.has_address = true,
            "sending" | "answered" => self.is_away = true,
            "seen" => {
                let n = rest.trim_matches(|sign: char| !sign.is_ascii_digit()).parse().unwrap_or(0);
                (self.seen, self.is_away) = (self.seen.max(n), false);
            }
            _ => {}
        }
    }
}

/// Something that the seat has decided to do in a conversation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Deed {
    /// The customer reads it.
    Say(String),
    /// The next agent reads it.
    Summary(String),
    /// Somebody with the skill goes on; none for whoever is there.
    HandOver(HandOver, Option<String>),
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
    /// Nothing until something comes in.
    Nothing,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum Asked {
    #[default]
    No,
    /// Under this number.
    Waits(u32),
    Came(Result<Reply, Fault>),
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
    /// The caller has hung up and expects a call, which only a person makes.
    awaits_call: bool,
    /// The contact needs attention for something that its customer did not ask: a third party's letter, a bounce, a snooze's end.
    awaits_person: bool,
    visitor: Visitor,
    /// Its own last message of this contact, unless a person has written since.
    answer: u32,
    /// Whether it has said that it is not sure, and whether anybody has said anything else.
    has_missed: bool,
    has_helped: bool,
    /// Messages without an answer.
    heard: VecDeque<String>,
    lines: VecDeque<Line>,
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
            mine: false,
            handing: None,
            marked: None,
            mail_is_automatic: None,
            tries_subject: false,
            has_called: false,
            is_on_call: false,
            awaits_call: false,
            awaits_person: false,
            visitor: Visitor::default(),
            answer: 0,
            has_missed: false,
            has_helped: false,
            heard: VecDeque::new(),
            lines: VecDeque::new(),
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

    /// Whether the customer has heard nothing but that their questions were not understood.
    pub(crate) const fn is_unanswered(&self) -> bool {
        self.has_missed && !self.has_helped
    }

    /// Whether a visitor who can be reached by e-mail has not seen the last answer.
    const fn is_answer_unseen(&self) -> bool {
        self.visitor.has_address && self.answer > self.visitor.seen && !self.is_on_call
    }

    /// When the customer has been silent for too long. An unanswered chat must end before the router takes it for an answered one.
    pub(crate) fn silent_at(&self, silence: Millis) -> Timestamp {
        let limit = self.idle_limit.filter(|_| self.is_unanswered() || self.is_answer_unseen());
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
        match item.item {
            Item::Began { .. } => {
                (self.dialogue, self.greeting, self.is_back, self.awaits_call) = (None, None, false, false);
                (self.awaits_person, self.has_missed, self.has_helped) = (false, false, false);
                self.answer = 0;
                self.lost();
                self.heard.clear();
                self.lines.clear();
            }
            Item::Assigned { seat } => {
                self.mine = seat == self.seat;
                if self.mine && self.dialogue.as_ref().is_some_and(Dialogue::is_over) {
                    self.given_back();
                }
            }
            Item::Annotated { kind: Annotation::Mail } => self.visitor.note(&text()),
            Item::FromThirdParty => self.awaits_person = true,
            Item::Woken { why, .. } => self.awaits_person = !matches!(why, Wake::Reply | Wake::SignedOut),
            Item::Transferred => {
                // Whoever transfers the contact has seen to it.
                self.awaits_person = false;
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
            Item::FromCustomer => {
                self.line(Speaker::Customer, text());
                if !self.leaves_asides || asked(&text(), Has::Machine).is_none() {
                    self.heard.push_back(self.own_words(&text()));
                }
            }
            Item::FromSeat { seat } => {
                let said = text();
                self.answer = if seat == self.seat { item.n } else { 0 };
                // The label is for customers.
                let bare = LABELS.iter().find_map(|label| said.strip_prefix(label)).unwrap_or(&said);
                self.line(Speaker::Agent, bare.to_owned());
                // Only its first sentence: the rest differs on a call.
                let is_miss = NOT_SURE.iter().filter_map(|text| text.split(['.', '。']).next()).any(|start| said.contains(start));
                *(if is_miss && seat == self.seat { &mut self.has_missed } else { &mut self.has_helped }) = true;
                if seat != self.seat {
                    self.heard.clear();
                } else if item.n > self.own {
                    // Of an earlier run.
                    self.recall();
                    (self.greeting, self.is_back) = (None, false);
                }
            }
            Item::Whispered { seat } if seat == self.seat && item.n > self.own => {
                self.deeds.clear();
                let summary = text();
                let (reason, skill) = handed_over(&summary);
                self.handing = self.mine.then(|| Deed::HandOver(counted(reason), skill.map(str::to_owned)));
            }
            _ => {}
        }
    }

    /// A message without what it quotes; a letter without its courtesies, unless those are all that a new customer has written.
    fn own_words(&self, text: &str) -> String {
        let text = text.split_once(QUOTE).map_or(text, |(own, _)| own);
        let essence = self.mail_is_automatic.map(|_| letter::essence(text));
        essence.filter(|essence| !essence.is_empty() || self.has_answered()).unwrap_or_else(|| text.to_owned())
    }

    fn has_answered(&self) -> bool {
        self.lines.iter().any(|line| line.by == Speaker::Agent)
    }

    fn line(&mut self, by: Speaker, text: String) {
        self.lines.push_back(Line { by, text });
        if self.lines.len() > BEFORE_MAX + 1 {
            self.lines.pop_front();
        }
    }

    /// The oldest open message was answered, or is passed over: the talk remembers it.
    fn recall(&mut self) {
        if let Some(text) = self.heard.pop_front() {
            self.begun(&text).recall(&text);
        }
    }

    /// The talk, which begins with the customer's first words: they say in which language he is greeted.
    fn begun(&mut self, text: &str) -> &mut Dialogue {
        if self.dialogue.is_none() {
            let (dialogue, greeting) = Dialogue::begin(self.patience, Signals::of(text).language, false);
            if let Turn::Say { text, .. } = greeting {
                self.greeting = Some(text);
            }
            self.dialogue = Some(dialogue);
        }
        self.dialogue.get_or_insert_default()
    }

    /// An agent gave the customer back.
    fn given_back(&mut self) {
        let Some(dialogue) = &mut self.dialogue else { return };
        match dialogue.take_back() {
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
    pub(crate) fn next(&mut self) -> Wants {
        if self.busy {
            return Wants::Nothing;
        }
        if self.more || self.known > self.n {
            return Wants::Page(self.n);
        }
        if !self.mine {
            return Wants::Nothing;
        }
        if let Some(deed) = self.handing.clone().filter(|_| self.deeds.is_empty()) {
            self.deeds.push_back(deed);
        }
        // He wrote on: it is not over.
        if matches!(self.deeds.front(), Some(Deed::End | Deed::TimeOut)) && !self.heard.is_empty() {
            self.deeds.clear();
        }
        if let Some(deed) = self.deeds.front() {
            return Wants::Deed(deed.clone());
        }
        match self.marked {
            None => return Wants::Mark,
            Some(true) if self.dialogue.is_none() => return self.pass_on(),
            Some(_) if self.awaits_call || self.awaits_person => return self.pass_on(),
            Some(_) if self.visitor.is_away && !self.is_on_call => return self.pass_on(),
            // A bounce begins a contact in which nobody has written.
            Some(_) if self.mail_is_automatic.is_some() && self.lines.is_empty() => return self.pass_on(),
            // Two programs must not answer each other.
            Some(_) if self.mail_is_automatic == Some(true) && !self.heard.is_empty() => {
                let handed_over = self.pass_on();
                self.heard.clear();
                return handed_over;
            }
            Some(_) => {}
        }
        // A wish for a person overtakes whatever was asked before it.
        if let Some(at) = self.heard.iter().position(|text| Signals::of(text).wants_person) {
            (self.asked, self.tries_subject) = (Asked::No, false);
            (0..at).for_each(|_| self.recall());
        }
        if let Asked::Came(_) = &self.asked {
            return self.reply();
        }
        let Some(text) = self.heard.front().cloned() else {
            return match self.greeting.take_if(|_| self.is_back) {
                Some(greeting) => {
                    self.is_back = false;
                    self.say(greeting);
                    self.next()
                }
                None => Wants::Nothing,
            };
        };
        if let Asked::Waits(_) = self.asked {
            return Wants::Nothing;
        }
        let is_letter = self.mail_is_automatic.is_some();
        if is_letter && text.is_empty() {
            // Thanks for an answer.
            self.heard.pop_front();
            self.deeds.push_back(Deed::End);
            return self.next();
        }
        match if self.tries_subject { None } else { self.begun(&text).listen(&text) } {
            Some(turn) => {
                self.heard.pop_front();
                self.turn(turn);
                self.next()
            }
            None if is_letter && letter::has_several_matters(&text) => {
                let turn = self.begun(&text).give_up(Reason::Misses);
                self.heard.pop_front();
                self.turn(turn);
                self.next()
            }
            None => {
                self.questions += 1;
                self.asked = Asked::Waits(self.questions);
                let before = self.lines.len().saturating_sub(self.heard.len());
                let text = letter::without_subject(&text).filter(|_| is_letter && !self.tries_subject).unwrap_or(&text).to_owned();
                Wants::Question(self.questions, Question { text, before: self.lines.iter().take(before).cloned().collect() })
            }
        }
    }

    /// Whoever is marked for people hears no word of a machine.
    fn pass_on(&mut self) -> Wants {
        let language = self.heard.front().map_or(Language::Unknown, |text| Signals::of(text).language);
        let (dialogue, turn) = Dialogue::begin(self.patience, language, true);
        self.dialogue = Some(dialogue);
        if let Turn::HandOver { reason, skill, summary, .. } = turn {
            self.turn(Turn::HandOver { reason, skill, text: String::new(), summary });
        }
        self.next()
    }

    /// Whether the customer is marked for people.
    pub(crate) fn mark(&mut self, marked: bool) {
        self.marked = Some(marked);
    }

    fn reply(&mut self) -> Wants {
        let Asked::Came(came) = std::mem::take(&mut self.asked) else { return Wants::Nothing };
        let is_missed_letter = self.mail_is_automatic.is_some() && came.as_ref().is_ok_and(|reply| reply.found.is_none());
        let has_subject = self.heard.front().is_some_and(|text| letter::without_subject(text).is_some());
        self.tries_subject = is_missed_letter && has_subject && !self.tries_subject;
        if self.tries_subject {
            return self.next();
        }
        let Some(text) = self.heard.pop_front() else { return self.next() };
        let dialogue = self.begun(&text);
        let turn = match came {
            // Nobody rephrases a letter.
            _ if is_missed_letter => dialogue.give_up(Reason::Misses),
            Ok(reply) => dialogue.reply(&text, reply.found),
            Err(_) => dialogue.give_up(Reason::Failure),
        };
        self.turn(turn);
        self.next()
    }

    /// Whether this question's answer is still wanted.
    pub(crate) fn waits_for(&self, number: u32) -> bool {
        self.asked == Asked::Waits(number)
    }

    /// What came of a question; one that nobody waits for any more is passed over.
    pub(crate) fn answered(&mut self, number: u32, came: Result<Reply, Fault>, modes: &Modes) {
        if self.waits_for(number) {
            let judged = came.map(|mut reply| {
                if let Some(found) = &mut reply.found {
                    found.mode = modes.of(found);
                }
                reply
            });
            self.asked = Asked::Came(judged);
        }
    }

    /// The question may not be asked, and will not be soon.
    pub(crate) fn give_up(&mut self, number: u32, reason: Reason) {
        if self.waits_for(number)
            && let Some(text) = self.heard.pop_front()
        {
            self.asked = Asked::No;
            let turn = self.begun(&text).give_up(reason);
            self.turn(turn);
        }
    }

    /// A caller cannot type, and an e-mail is no chat.
    fn say(&mut self, mut text: String) {
        if self.is_on_call {
            text = text.replace("type \"agent\"", "say \"agent\"").replace("输入“人工”", "说“人工”");
        } else if self.mail_is_automatic.is_some() {
            text = MAIL_WORDS.iter().fold(text, |text, (chat, mail)| text.replace(chat, mail));
        }
        self.deeds.push_back(Deed::Say(text));
    }

    fn turn(&mut self, turn: Turn) {
        match turn {
            Turn::Say { text, .. } => {
                // On a call, the line has introduced the AI agent already.
                let text = match self.greeting.take().filter(|_| !self.is_on_call) {
                    // One message has one label.
                    Some(greeting) => {
                        let bare = LABELS.iter().find_map(|label| text.strip_prefix(label)).unwrap_or(&text);
                        format!("{greeting}\n{bare}")
                    }
                    None => text,
                };
                self.is_back = false;
                self.say(text);
            }
            Turn::HandOver { reason, skill, text, summary } => {
                self.deeds.push_back(Deed::Summary(summary));
                if !text.is_empty() {
                    self.say(text);
                }
                self.deeds.push_back(Deed::HandOver(counted(reason.name()), skill));
            }
            Turn::End { text } => self.deeds.extend([Deed::Say(text), Deed::End]),
            Turn::Silent => {}
        }
    }

    /// The deed was done, and made an item with this number (0 for none).
    pub(crate) fn done(&mut self, n: u32) {
        self.own = self.own.max(n);
        self.deeds.pop_front();
    }

    /// The customer has been silent for long: the contact ends, unless something is open or a person can still reach them.
    pub(crate) fn time_out(&mut self) {
        if self.mine && self.heard.is_empty() && self.deeds.is_empty() && self.handing.is_none() {
            if self.is_answer_unseen() {
                self.awaits_person = true;
                return;
            }
            // Nobody acknowledges an answer by e-mail.
            self.deeds.push_back(if self.mail_is_automatic.is_some() { Deed::End } else { Deed::TimeOut });
        }
    }

    /// The seat has the contact no more.
    pub(crate) fn lost(&mut self) {
        self.deeds.clear();
        (self.mine, self.handing, self.tries_subject) = (false, None, false);
    }
}

/// A [`Reason`] by its name, as everybody counts it: topics are told apart by the skill.
fn counted(reason: &str) -> HandOver {
    HandOver::ALL.into_iter().find(|why| why.slug() == reason).unwrap_or(HandOver::Topic)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_answers::signals::Topic;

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
            assert_eq!(counted(reason.name()), expected, "{reason:?}");
        }
    }
}
