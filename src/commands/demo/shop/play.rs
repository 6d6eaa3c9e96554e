//! The scripted customers and agents, as a state machine: it hears the router's outputs, and says what to do and when.
//!
//! The same [`Play`] fills the past and then goes on against the live node, so the chats that are open at the start continue.

use super::stories::{self, CONVERSATIONS, EMAILS, PRODUCTS, Story, Text};
use super::team::{self, AGENTS, AI, Channel, Duty, MAILBOX};
use super::traffic::{MEMBERS, MINUTE_MS, Person, Traffic, exponential};
use crate::commands::demo::TENANT;
use crate::say::Lang;
use std::collections::{BTreeMap, HashMap, HashSet};
use tidegate_answers::answer::Answers;
use tidegate_answers::dialogue::{Dialogue, Patience, Turn};
use tidegate_answers::signals::Language;
use tidegate_channels::channel::Host;
use tidegate_channels::provider::{Account, event};
use tidegate_journal::rng::SplitMix64;
use tidegate_model::annotation::{self, Annotation, Profile};
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{HandOver, Item, Output, Presence, SeatNotice};
use tidegate_model::survey::{Question, Word};
use tidegate_model::{ClaimId, ClassName, CommandId, ContactId, ConversationId, CustomerId, EventId, Millis, NodeId};
use tidegate_model::{QueueName, ReasonName, SeatId, Timestamp, codec};

/// The WeChat mock forgets nothing, so after this many of its customers the rest use the web.
const WECHAT_CUSTOMERS_MAX: u64 = 5_000;
/// How long somebody waits for the viewer to write.
const SILENCE_S: u64 = 15 * 60;

/// Something to do now. Only the live node gets anything but inputs.
pub(super) enum Action {
    /// An encoded, unstamped entry.
    Input(Vec<u8>),
    WeChat {
        from: String,
        text: String,
    },
    Mail(String),
    Dial {
        conversation: ConversationId,
        from: String,
        call_id: String,
    },
    /// Tells the node what it keeps only in memory: the customer's name for offers, and that their page is open.
    Appear {
        conversation: ConversationId,
        name: String,
        has_page: bool,
    },
    /// Ends the call, or closes the page.
    HangUp(ConversationId),
}

enum Event {
    Do(Action),
    Arrival,
    /// An arrival besides the traffic's own.
    Extra(Channel),
    Roster,
    /// Somebody speaks, unless the conversation has moved past this step.
    Turn(ConversationId, u64),
    /// The customer leaves, unless the conversation has moved past this step.
    Leave(ConversationId, u64),
}

/// A scripted customer's contact.
struct Talk {
    conversation: ConversationId,
    channel: Channel,
    /// Its name at the channel.
    key: String,
    person: Person,
    story: &'static Story,
    order: String,
    item: Text,
    /// The story's next line.
    line: usize,
    /// Messages written to the AI agent.
    asked: u8,
    is_with_ai: bool,
    has_ended: bool,
    /// The AI agent's side, while the past is generated.
    dialogue: Option<Dialogue>,
    agent: Option<(SeatId, ClaimId)>,
    /// When it last entered a queue, and how long it waited there.
    began: Timestamp,
    waited: Millis,
    /// The steps of the only [`Event::Turn`] and [`Event::Leave`] that still count.
    turn: u64,
    leave: u64,
}

impl Talk {
    fn appear(&self) -> Event {
        let (conversation, name) = (self.conversation, self.person.name.clone());
        Event::Do(Action::Appear { conversation, name, has_page: self.channel == Channel::Web })
    }
}

/// A real visitor's contact with a scripted agent.
struct Visit {
    seat: SeatId,
    claim: ClaimId,
    replies: usize,
    turn: u64,
    leave: u64,
}

pub(super) struct Play {
    traffic: Traffic,
    lang: Lang,
    random: SplitMix64,
    /// The FAQ, for as long as the AI agent is played too.
    answers: Option<Answers>,
    now: Timestamp,
    /// Numbers events, inputs and customers.
    count: u64,
    agenda: BTreeMap<(Timestamp, u64), Event>,
    talks: HashMap<ConversationId, Talk>,
    visits: HashMap<ConversationId, Visit>,
    /// Each open claim's agent and disposition.
    claims: HashMap<ClaimId, (SeatId, ReasonName)>,
    invitations: HashSet<ClaimId>,
    duties: HashMap<SeatId, Duty>,
    wechat_customers: u64,
    /// Tickets that agents have yet to open during the sale.
    tickets_left: u8,
}

impl Play {
    pub(super) fn new(traffic: Traffic, lang: Lang, seed: u64, answers: Answers) -> Self {
        let mut play = Self {
            traffic,
            lang,
            random: SplitMix64::new(seed),
            answers: Some(answers),
            now: traffic.first(),
            count: 0,
            agenda: BTreeMap::new(),
            talks: HashMap::new(),
            visits: HashMap::new(),
            claims: HashMap::new(),
            invitations: HashSet::new(),
            duties: HashMap::new(),
            wechat_customers: 0,
            tickets_left: 3,
        };
        play.act(0, AI, SeatAct::SignIn);
        play.act(0, AI, SeatAct::Ready);
        play.after(0, Event::Roster);
        play.plan_arrival();
        play
    }

    /// From now on the real AI agent answers, and customers use the real channels. Each of those gets somebody at once.
    pub(super) fn go_live(&mut self) {
        (self.answers, self.now) = (None, self.traffic.start);
        let open: Vec<_> = self.talks.values().filter(|talk| !talk.has_ended).map(Talk::appear).collect();
        open.into_iter().for_each(|event| self.after(0, event));
        for channel in [Channel::WeChat, Channel::Email, Channel::Voice, Channel::WeChat, Channel::Email] {
            self.after(0, Event::Extra(channel));
        }
    }

    /// When [`Self::poll`] next has something to do.
    pub(super) fn due(&self) -> Timestamp {
        self.agenda.first_key_value().map_or(Timestamp::NEVER, |((at, _), _)| *at)
    }

    pub(super) fn poll(&mut self, now: Timestamp) -> Option<Action> {
        self.now = now;
        while self.due() <= now {
            match self.agenda.pop_first()?.1 {
                Event::Do(action) => return Some(action),
                Event::Arrival => {
                    if let Some(channel) = self.traffic.channel(now, &mut self.random) {
                        self.arrive(channel);
                    }
                    self.plan_arrival();
                }
                Event::Extra(channel) => self.arrive(channel),
                Event::Roster => self.roster(),
                Event::Turn(conversation, step) => {
                    self.with_talk(conversation, |play, talk| {
                        if talk.turn == step {
                            play.speak(talk)
                        }
                    });
                    self.answer_visitor(conversation, step);
                }
                Event::Leave(conversation, step) => {
                    self.with_talk(conversation, |play, talk| {
                        if talk.leave == step {
                            play.leave(0, talk)
                        }
                    });
                    if let Some(&Visit { seat, claim, .. }) = self.visits.get(&conversation).filter(|visit| visit.leave == step) {
                        self.act(0, seat, SeatAct::End { claim });
                    }
                }
            }
        }
        None
    }

    pub(super) fn hear(&mut self, at: Timestamp, output: &Output) {
        self.now = at;
        match *output {
            Output::Seat { seat, notice } => self.notice(seat, notice),
            Output::Transcript { conversation, item, .. } => {
                self.with_talk(conversation, |play, talk| play.read(talk, item));
                match item {
                    Item::FromCustomer | Item::FileFromCustomer => self.attend_visitor(conversation),
                    Item::Queued { .. } | Item::Ended { .. } => drop(self.visits.remove(&conversation)),
                    _ => {}
                }
                // The survey follows the end, so the talk is kept a little longer.
                if let Item::Ended { .. } = item {
                    self.talks.retain(|other, talk| !talk.has_ended || *other == conversation);
                }
            }
            _ => {}
        }
    }

    fn with_talk(&mut self, conversation: ConversationId, change: impl FnOnce(&mut Self, &mut Talk)) {
        if let Some(mut talk) = self.talks.remove(&conversation) {
            change(self, &mut talk);
            self.talks.insert(conversation, talk);
        }
    }

    fn is_past(&self) -> bool {
        self.answers.is_some()
    }

    fn next_number(&mut self) -> u64 {
        self.count += 1;
        self.count
    }

    /// Milliseconds between two numbers of seconds.
    fn seconds(&mut self, least: u64, most: u64) -> u64 {
        least * 1_000 + self.random.below((most - least) * 1_000)
    }

    fn after(&mut self, delay_ms: u64, event: Event) {
        let number = self.next_number();
        self.agenda.insert((self.now + Millis(delay_ms), number), event);
    }

    fn input(&mut self, delay_ms: u64, input: &Input<'_>) {
        let mut entry = Vec::new();
        codec::encode(&mut entry, TENANT, input);
        self.after(delay_ms, Event::Do(Action::Input(entry)));
    }

    fn act(&mut self, delay_ms: u64, seat: SeatId, act: SeatAct<'_>) {
        let command = CommandId(self.next_number().into());
        self.input(delay_ms, &Input::Seat(SeatInput { seat, command, act }));
    }

    fn inbound(&mut self, delay_ms: u64, talk: &Talk, act: InboundAct<'_>) {
        let member = talk.person.member.as_ref();
        let customer = member.map_or(CustomerId::NONE, |id| tidegate_channels::ids::customer(TENANT, id));
        let (account, conversation, event) = (talk.channel.account(), talk.conversation, EventId(self.next_number().into()));
        self.input(delay_ms, &Input::Inbound(Inbound { account, conversation, event, customer, known_n: 0, act }));
    }

    fn call(&mut self, talk: &Talk, event: CallEvent, seat: SeatId, text: &str) {
        self.inbound(0, talk, InboundAct::Call(Call::new(event, NodeId(1), seat, text.as_bytes())));
    }

    fn plan_arrival(&mut self) {
        let at = self.traffic.next_arrival(self.now, &mut self.random);
        self.after(at.since(self.now).0, Event::Arrival);
    }

    /// Returns the step that the event belongs to.
    fn plan(&mut self, least_s: u64, most_s: u64, conversation: ConversationId, event: fn(ConversationId, u64) -> Event) -> u64 {
        let (delay_ms, step) = (self.seconds(least_s, most_s), self.next_number());
        self.after(delay_ms, event(conversation, step));
        step
    }

    /// Follows the shifts until the sale, for which everybody comes in.
    fn roster(&mut self) {
        let (day, minute) = self.traffic.local(self.now);
        let is_sale = self.now + Millis(5 * MINUTE_MS) >= self.traffic.sale();
        for agent in &AGENTS {
            let (seat, before) = (agent.seat, self.duties.get(&agent.seat).copied().unwrap_or(Duty::Off));
            let duty = match if is_sale { Duty::On } else { agent.duty(day, minute) } {
                Duty::Off if self.claims.values().any(|(holder, _)| *holder == seat) => Duty::Break,
                duty => duty,
            };
            if duty == before {
                continue;
            }
            if before == Duty::Off {
                self.act(0, seat, SeatAct::SignInWithoutDesk);
            }
            let act = match duty {
                Duty::Off => SeatAct::SignOut,
                Duty::Break => SeatAct::Pause { reason: ReasonName::of("break") },
                Duty::On => SeatAct::Ready,
            };
            self.act(0, seat, act);
            self.duties.insert(seat, duty);
        }
        if !is_sale {
            self.after(5 * MINUTE_MS, Event::Roster);
        }
    }

    fn arrive(&mut self, mut channel: Channel) {
        if channel == Channel::WeChat && !self.is_past() {
            self.wechat_customers += 1;
            channel = if self.wechat_customers > WECHAT_CUSTOMERS_MAX { Channel::Web } else { channel };
        }
        let is_member = channel == Channel::Web && self.random.chance(8);
        let number = if is_member { self.random.below(MEMBERS) } else { MEMBERS + self.random.below(850) };
        let (person, key) = (Person::numbered(number, self.lang), format!("{}@example.com", self.next_number()));
        let account = Account { tenant: TENANT, account: channel.account(), name: String::new() };
        let conversation = match channel {
            Channel::WeChat => event::conversation(account.account, &key),
            Channel::Email => Host::conversation(&account, &format!("{}\n{key}", person.email)),
            Channel::Web | Channel::Voice => Host::conversation(&account, &key),
        };
        // A sale brings questions about orders; the returns come weeks later.
        let stories: &'static [Story] = match channel {
            Channel::Email => &EMAILS,
            _ if self.now >= self.traffic.sale() && self.random.chance(55) => &CONVERSATIONS[..10],
            _ => &CONVERSATIONS,
        };
        let mut talk = Talk {
            conversation,
            channel,
            key,
            person,
            story: &stories[self.random.below(stories.len() as u64) as usize],
            order: format!("MB-{}", 20_000 + self.random.below(70_000)),
            item: PRODUCTS[self.random.below(PRODUCTS.len() as u64) as usize].1,
            line: 0,
            asked: 0,
            is_with_ai: channel == Channel::WeChat,
            has_ended: false,
            dialogue: None,
            agent: None,
            began: self.now,
            waited: Millis(0),
            turn: 0,
            leave: 0,
        };
        if !self.is_past() {
            self.after(0, talk.appear());
        }
        self.begin(&mut talk);
        self.talks.insert(conversation, talk);
    }

    fn begin(&mut self, talk: &mut Talk) {
        let begin = |queue, class| {
            let request = ContactRequest { queue: QueueName::of(queue), class: ClassName::of(class), ..ContactRequest::default() };
            InboundAct::Begin { with: FirstOwner::Queue, request }
        };
        match talk.channel {
            Channel::Web => {
                let queue = if self.random.chance(35) { "assistant" } else { talk.story.queue };
                self.inbound(0, talk, begin(queue, if talk.person.member.is_some() { "member" } else { "regular" }));
            }
            Channel::WeChat | Channel::Email => self.speak(talk),
            Channel::Voice if self.is_past() => {
                self.call(talk, CallEvent::Started, SeatId::NONE, &format!("{}\n{}", talk.person.phone, talk.person.name));
                self.inbound(0, talk, begin("phone", "regular"));
            }
            Channel::Voice => {
                let (conversation, from, call_id) = (talk.conversation, talk.person.phone.clone(), talk.key.clone());
                self.after(0, Event::Do(Action::Dial { conversation, from, call_id }));
            }
        }
    }

    /// Says who the customer is, once the contact exists.
    fn introduce(&mut self, talk: &Talk) {
        let mut profile = Profile::default();
        profile.name.clone_from(&talk.person.name);
        if matches!(talk.channel, Channel::Web | Channel::Email) {
            profile.email.clone_from(&talk.person.email);
            profile.attributes.insert(self.lang.say("Order", "订单").into(), talk.order.clone());
        }
        self.inbound(0, talk, InboundAct::Annotate { kind: Annotation::Profile, body: profile.text().as_bytes() });
    }

    /// What a scripted customer makes of a new item of their conversation.
    fn read(&mut self, talk: &mut Talk, item: Item) {
        let conversation = talk.conversation;
        match item {
            Item::Began { .. } => self.introduce(talk),
            Item::Queued { queue } => {
                (talk.agent, talk.is_with_ai, talk.began) = (None, queue == QueueName::of("assistant"), self.now);
                let has_written = if talk.is_with_ai { talk.asked > 0 } else { talk.line > 0 };
                if !has_written && talk.channel != Channel::Voice {
                    talk.turn = self.plan(1, 4, conversation, Event::Turn);
                }
                if talk.channel != Channel::Email {
                    let mean_ms = if talk.channel == Channel::Voice { 2 * MINUTE_MS } else { 5 * MINUTE_MS };
                    let patience_s = 20 + exponential(mean_ms, &mut self.random).0 / 1_000;
                    talk.leave = self.plan(patience_s, patience_s + 1, conversation, Event::Leave);
                }
            }
            Item::FromSeat { seat } if seat == AI && talk.is_with_ai => talk.turn = self.plan(8, 25, conversation, Event::Turn),
            // The viewer has answered, in place of the story's line.
            Item::FromSeat { seat } if seat != AI && team::scripted(seat).is_none() && talk.channel != Channel::Email => {
                if talk.line % 2 == 1 && talk.line < talk.story.lines.len() {
                    talk.line += 1;
                    talk.turn = self.plan(3, 7, conversation, Event::Turn);
                }
                talk.leave = self.plan(SILENCE_S, SILENCE_S + 1, conversation, Event::Leave);
            }
            Item::Surveyed { contact, .. } => self.rate(talk, contact),
            Item::Ended { .. } => {
                (talk.has_ended, talk.turn, talk.leave, talk.agent) = (true, 0, 0, None);
                if talk.channel == Channel::Voice || !self.is_past() {
                    self.hang_up(talk);
                }
            }
            _ => {}
        }
    }

    /// About half answer the survey. A long wait costs stars.
    fn rate(&mut self, talk: &Talk, contact: ContactId) {
        if !matches!(talk.channel, Channel::Web | Channel::WeChat) || self.random.chance(45) {
            return;
        }
        let is_solved = self.random.chance(91);
        let lost = u64::from(self.random.chance(30)) + (talk.waited.0 / (90 * 1_000)).min(2) + if is_solved { 0 } else { 2 };
        let stars = 5_u64.saturating_sub(lost).max(1) as u8;
        let delay_ms = self.seconds(4, 20);
        for word in [Word::new(Question::Solved, is_solved.into()), Word::new(Question::Satisfied, stars)].into_iter().flatten() {
            self.inbound(delay_ms, talk, InboundAct::Answer { contact, word });
        }
    }

    fn leave(&mut self, delay_ms: u64, talk: &Talk) {
        if talk.channel == Channel::Voice && !self.is_past() {
            self.hang_up(talk);
        } else {
            self.inbound(delay_ms, talk, InboundAct::Leave);
        }
    }

    fn hang_up(&mut self, talk: &Talk) {
        if self.is_past() {
            self.call(talk, CallEvent::Ended, SeatId::NONE, "");
        } else {
            self.after(0, Event::Do(Action::HangUp(talk.conversation)));
        }
    }

    fn notice(&mut self, seat: SeatId, notice: SeatNotice) {
        let is_played = team::scripted(seat).is_some() || seat == AI && self.is_past();
        match notice {
            SeatNotice::Invited { offer, .. } => drop(self.invitations.insert(offer.claim())),
            SeatNotice::Rescinded { offer, .. } => drop(self.invitations.remove(&offer.claim())),
            SeatNotice::Assigned { claim, .. } if self.invitations.contains(&claim) => {
                self.invitations.remove(&claim);
                if is_played {
                    self.act(4_000, seat, SeatAct::Whisper { claim, body: stories::ADVICE.of(self.lang).as_bytes() });
                    self.act(30_000, seat, SeatAct::End { claim });
                }
            }
            SeatNotice::Assigned { claim, conversation, .. } => self.assigned(seat, claim, conversation),
            SeatNotice::Released { claim } => drop(self.claims.remove(&claim)),
            _ if !is_played => {}
            SeatNotice::Offered { offer, .. } => {
                let delay_ms = if seat == AI { 0 } else { self.seconds(2, 10) };
                self.act(delay_ms, seat, SeatAct::Accept { offer });
            }
            SeatNotice::WrapUp { claim, .. } => {
                let code = self.claims.get(&claim).map_or(ReasonName::of("solved"), |(_, code)| *code);
                let delay_ms = if seat == AI { 0 } else { self.seconds(5, 22) };
                self.act(delay_ms, seat, SeatAct::WrapUp { claim, code });
            }
            SeatNotice::Presence { presence: Presence::NotResponding } => self.act(10_000, seat, SeatAct::Ready),
            _ => {}
        }
    }

    fn assigned(&mut self, seat: SeatId, claim: ClaimId, conversation: ConversationId) {
        if !self.talks.contains_key(&conversation) && team::scripted(seat).is_some() {
            self.visits.insert(conversation, Visit { seat, claim, replies: 0, turn: 0, leave: 0 });
            self.attend_visitor(conversation);
        }
        self.with_talk(conversation, |play, talk| {
            play.claims.insert(claim, (seat, ReasonName::of(talk.story.code)));
            (talk.agent, talk.is_with_ai, talk.waited) = (Some((seat, claim)), seat == AI, play.now.since(talk.began));
            if talk.channel == Channel::Email {
                talk.turn = play.plan(150, 420, conversation, Event::Turn);
                return;
            }
            talk.leave = play.plan(SILENCE_S, SILENCE_S + 1, conversation, Event::Leave);
            if seat != AI {
                talk.turn = play.plan(4, 16, conversation, Event::Turn);
            } else if talk.asked > 0 {
                let question = talk.story.question.of(play.lang);
                play.play_ai(talk, question);
            }
        });
    }

    fn fill(&self, text: Text, talk: &Talk) -> String {
        let agent = talk.agent.map_or("", |(seat, _)| self.first_name(seat));
        let name = if talk.channel == Channel::Email && talk.line == 0 { &talk.person.name } else { &talk.person.short_name };
        let text = text.of(self.lang).replace("{name}", name).replace("{agent}", agent);
        text.replace("{order}", &talk.order).replace("{item}", talk.item.of(self.lang))
    }

    fn first_name(&self, seat: SeatId) -> &'static str {
        team::scripted(seat).and_then(|agent| agent.name.of(self.lang).split(' ').next()).unwrap_or_default()
    }

    /// Whoever's turn it is speaks.
    fn speak(&mut self, talk: &mut Talk) {
        let (conversation, line) = (talk.conversation, talk.story.lines.get(talk.line));
        if talk.is_with_ai {
            return self.ask_ai(talk);
        }
        if talk.line.is_multiple_of(2) {
            let Some(line) = line else { return };
            let text = self.fill(*line, talk);
            self.write(talk, &text);
            talk.line += 1;
            let pace = talk.agent.and_then(|(seat, _)| team::scripted(seat)).map_or(100, team::Agent::pace);
            talk.turn = self.plan(12 * pace / 100, 42 * pace / 100, conversation, Event::Turn);
            return;
        }
        let Some((seat, claim)) = talk.agent.filter(|(seat, _)| team::scripted(*seat).is_some()) else { return };
        let farewell = stories::FAREWELLS[self.random.below(stories::FAREWELLS.len() as u64) as usize];
        let greeting = if talk.line == 1 { self.fill(stories::GREETING, talk) } else { String::new() };
        let text = greeting + &self.fill(line.copied().unwrap_or(farewell), talk);
        if talk.channel == Channel::Voice {
            self.call(talk, CallEvent::Speech, seat, &text);
        } else {
            self.act(0, seat, SeatAct::Send { claim, body: text.as_bytes() });
        }
        if talk.line == 1 && self.random.chance(40) {
            let tags = annotation::tags_text(&[talk.item.of(self.lang).to_owned()]);
            self.inbound(0, talk, InboundAct::Annotate { kind: Annotation::Tags, body: tags.as_bytes() });
        }
        talk.line += 1;
        if talk.line < talk.story.lines.len() {
            talk.turn = self.plan(12, 48, conversation, Event::Turn);
        } else {
            let is_recent = self.traffic.start.since(self.now).0 < 60 * MINUTE_MS;
            if is_recent && self.tickets_left > 0 && talk.story.code == "refund" && talk.channel == Channel::Web {
                self.tickets_left -= 1;
                let note = self.fill(stories::TICKET_NOTE, talk);
                self.act(
                    1_000,
                    seat,
                    SeatAct::Order { claim, kind: ReasonName::of("refund"), urgent: false, note: note.as_bytes() },
                );
            }
            self.act(3_000, seat, SeatAct::End { claim });
        }
    }

    /// The customer writes or says something.
    fn write(&mut self, talk: &Talk, text: &str) {
        match talk.channel {
            Channel::Voice => self.call(talk, CallEvent::Speech, SeatId::NONE, text),
            Channel::WeChat if !self.is_past() => {
                self.after(0, Event::Do(Action::WeChat { from: talk.key.clone(), text: text.to_owned() }));
            }
            Channel::Email if !self.is_past() => {
                let word = |text: &str| format!("=?utf-8?B?{}?=", data_encoding::BASE64.encode(text.as_bytes()));
                let (name, subject) = (word(&talk.person.name), word(&self.fill(talk.story.question, talk)));
                let (from, id, body) = (&talk.person.email, &talk.key, text.replace('\n', "\r\n"));
                let head = format!("From: {name} <{from}>\r\nTo: <{MAILBOX}>\r\nMessage-ID: <{id}>\r\nSubject: {subject}\r\n");
                self.after(0, Event::Do(Action::Mail(format!("{head}Content-Type: text/plain; charset=utf-8\r\n\r\n{body}\r\n"))));
            }
            Channel::Email => {
                let letter = format!("{}\n\n{text}", self.fill(talk.story.question, talk));
                self.inbound(0, talk, InboundAct::Message { body: letter.as_bytes() });
            }
            Channel::Web | Channel::WeChat => self.inbound(0, talk, InboundAct::Message { body: text.as_bytes() }),
        }
    }

    /// The customer asks their question, and after the answer is content, leaves or wants a person.
    fn ask_ai(&mut self, talk: &mut Talk) {
        talk.asked += 1;
        let text = match (talk.asked, self.random.below(100)) {
            (1, _) => talk.story.question,
            (2, 0..50) => stories::SOLVED,
            (2, 50..60) => return self.leave(0, talk),
            (2, _) => stories::PERSON,
            _ => return,
        };
        self.write(talk, text.of(self.lang));
        self.play_ai(talk, text.of(self.lang));
    }

    /// In the past, does what the AI agent would, by its own dialogue and FAQ.
    fn play_ai(&mut self, talk: &mut Talk, heard: &str) {
        let (Some(answers), Some((AI, claim))) = (&self.answers, talk.agent) else { return };
        let language = if self.lang == Lang::Zh { Language::Chinese } else { Language::English };
        let dialogue = talk.dialogue.get_or_insert_with(|| Dialogue::begin(Patience::default(), language, false).0);
        let turn = dialogue.hear(answers, heard);
        self.claims.insert(claim, (AI, dialogue.about().map_or(ReasonName::NONE, ReasonName::of)));
        match turn {
            Turn::Say { text, .. } => self.act(0, AI, SeatAct::Send { claim, body: text.as_bytes() }),
            Turn::End { text } => {
                self.act(0, AI, SeatAct::Send { claim, body: text.as_bytes() });
                self.act(0, AI, SeatAct::End { claim });
            }
            Turn::HandOver { reason, skill, text, summary } => {
                let queue = QueueName::of(if skill.as_deref() == Some("refund") { "returns" } else { "orders" });
                let why = HandOver::ALL.into_iter().find(|why| why.slug() == reason.name()).unwrap_or(HandOver::Topic);
                self.act(0, AI, SeatAct::Whisper { claim, body: summary.as_bytes() });
                self.act(0, AI, SeatAct::Send { claim, body: text.as_bytes() });
                self.act(0, AI, SeatAct::HandOver { claim, queue, why });
            }
            Turn::Silent => {}
        }
    }

    /// A scripted agent will answer a real visitor soon, and close the chat if they fall silent.
    fn attend_visitor(&mut self, conversation: ConversationId) {
        if let Some(mut visit) = self.visits.remove(&conversation) {
            visit.turn = self.plan(2, 5, conversation, Event::Turn);
            visit.leave = self.plan(300, 301, conversation, Event::Leave);
            self.visits.insert(conversation, visit);
        }
    }

    fn answer_visitor(&mut self, conversation: ConversationId, step: u64) {
        let Some(visit) = self.visits.get_mut(&conversation).filter(|visit| visit.turn == step) else { return };
        let (seat, claim, line) = (visit.seat, visit.claim, stories::TO_A_VISITOR[visit.replies]);
        visit.replies = (visit.replies + 1).min(stories::TO_A_VISITOR.len() - 1);
        let text = line.of(self.lang).replace("{agent}", self.first_name(seat));
        self.act(0, seat, SeatAct::Send { claim, body: text.as_bytes() });
    }
}
