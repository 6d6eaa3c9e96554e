//! Talks over kills: whatever is lost on the way, each message of a customer is answered once, in order, and a wish for a person is always met.
//!
//! The transcript is the only thing that outlives a kill here, as at a node. Schedules are seeded: messages come at any moment, and before or after
//! any command the seat may be gone and begin anew. A model of the router's part (numbers, claims) is a dozen lines.

use std::sync::Arc;
use tidegate_ai::gate::GateLimits;
use tidegate_ai::machine::{Act, Command, Machine, PAGE};
use tidegate_ai::{AiAgent, Answer, Finding, Modes};
use tidegate_answers::dialogue::{Found, Mode, Patience};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::{HandOver, Item, Outcome, Presence, Wake};
use tidegate_model::port::{OpenClaim, SeatSnapshot, TranscriptItem};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::Exit;
use tidegate_model::{ClaimId, ClassName, ContactId, ConversationId, Millis, QueueName, SeatId, Timestamp};

const SEAT: SeatId = SeatId(9);
const CLAIM: ClaimId = ClaimId(1);
const TALK: ConversationId = ConversationId(7);
const NOW: Timestamp = Timestamp(1_000);

fn agent() -> AiAgent {
    AiAgent {
        people: QueueName::of("people"),
        skilled: Default::default(),
        modes: Modes::default(),
        patience: Patience { turns_max: 100, ..Patience::default() },
        for_people: [ClassName::of("elder")].into(),
        silence: Millis(60_000),
        leaves_asides: false,
        limits: GateLimits::default(),
    }
}

struct Drawn(u64);

impl Drawn {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 33) % limit
    }
}

/// The router's part: a transcript, and whether the seat has the contact.
#[derive(Default)]
struct Thread {
    items: Vec<TranscriptItem>,
    is_over: bool,
}

impl Thread {
    fn assigned() -> Self {
        let mut thread = Self::default();
        thread.add(Item::Began { contact: ContactId(1) }, "");
        thread.add(Item::Assigned { seat: SEAT }, "");
        thread
    }

    fn add(&mut self, item: Item, text: &str) -> u32 {
        let n = self.items.len() as u32 + 1;
        self.items.push(TranscriptItem { n, at: NOW, item, body: Arc::from(text.as_bytes()) });
        n
    }

    fn carry_out(&mut self, machine: &mut Machine, now: Timestamp, command: &Command) {
        let n = match command {
            Command::Say(_, text) => self.add(Item::FromSeat { seat: SEAT }, text),
            Command::Summary(_, text) => self.add(Item::Whispered { seat: SEAT }, text),
            Command::HandOver(_, _, why) => {
                self.is_over = true;
                self.add(Item::HandedOver { why: *why }, "");
                self.add(Item::Transferred, "")
            }
            Command::End(_) | Command::TimeOut(_) => {
                self.is_over = true;
                let exit = if matches!(command, Command::End(_)) { Exit::Served } else { Exit::TimedOut };
                self.add(Item::Ended { exit }, "")
            }
            _ => 0,
        };
        machine.done(now, TALK, command, &Ok(Outcome::Done { contact: ContactId(1), n }));
    }

    fn machine(&self) -> Machine {
        let mut machine = Machine::new(agent(), SEAT, NOW);
        let n = self.items.len() as u32;
        let (contact, wrap_up_until, parked, role) = (ContactId(1), None, None, None);
        let claim = OpenClaim { claim: CLAIM, contact, conversation: TALK, wrap_up_until, parked, role, n };
        machine.snapshot(NOW, &SeatSnapshot { presence: Presence::Ready, at: NOW, offers: Vec::new(), claims: vec![claim] });
        machine
    }

    fn said(&self, item: Item) -> Vec<String> {
        let said = self.items.iter().filter(|one| one.item == item);
        said.map(|one| String::from_utf8_lossy(&one.body).into_owned()).collect()
    }
}

fn found(text: &str) -> Answer {
    let found = Found { text: format!("about <{text}>"), source: None, intent: None, mode: Mode::Alone };
    Answer { finding: Finding::Written(found, Vec::new()), ..Answer::default() }
}

/// Plays a talk of so many questions, the last of which may be a wish for a person. Returns how often the seat was gone.
fn play(seed: u64, questions: u32, wish: bool) -> (Thread, u32) {
    let mut drawn = Drawn(seed * 2_654_435_761 + 1);
    let mut thread = Thread::assigned();
    let (mut machine, mut kills, mut asked) = (thread.machine(), 0, 0);
    let mut open: Vec<Act> = Vec::new();
    while !thread.is_over {
        while let Some(act) = machine.poll(NOW) {
            open.push(act);
        }
        if asked < questions && (open.is_empty() || drawn.below(4) == 0) {
            asked += 1;
            let text = if wish && asked == questions { "转人工".to_owned() } else { format!("question {asked}") };
            let n = thread.add(Item::FromCustomer, &text);
            machine.wake(NOW, TALK, n);
            continue;
        }
        if open.is_empty() {
            break;
        }
        let act = open.swap_remove(drawn.below(open.len() as u64) as usize);
        let killed = kills < 20 && drawn.below(8) == 0;
        // A kill before the act: nobody heard of it. One after it: its effect is there, and its answer is lost.
        if !(killed && drawn.below(2) == 0) {
            match act {
                Act::Command(Some(_), command) => thread.carry_out(&mut machine, NOW, &command),
                Act::Page(_, after) => {
                    let items: Vec<_> = thread.items.iter().skip(after as usize).take(PAGE).cloned().collect();
                    machine.page(NOW, TALK, Ok(&items));
                }
                Act::Ask(_, number, question) => machine.answered(NOW, TALK, number, Ok(found(&question.text))),
                Act::Rest(..) => machine.rested(NOW, TALK),
                Act::Class(_) => machine.class(NOW, TALK, None),
                Act::Command(None, _) => {}
            }
        }
        if killed {
            kills += 1;
            open.clear();
            machine = thread.machine();
        }
    }
    (thread, kills)
}

#[test]
fn every_question_is_answered_once_and_in_order() {
    let mut kills = 0;
    for seed in 0..2_000 {
        let (thread, killed) = play(seed, 1 + seed as u32 % 9, false);
        kills += killed;
        let (asked, said) = (thread.said(Item::FromCustomer), thread.said(Item::FromSeat { seat: SEAT }));
        assert_eq!(asked.len(), said.len(), "seed {seed}: {asked:?} {said:?}");
        for (question, answer) in asked.iter().zip(&said) {
            assert!(answer.contains(&format!("<{question}>")), "seed {seed}: {question}: {answer}");
        }
        assert_eq!(said.iter().filter(|text| text.contains("Hello")).count(), 1, "seed {seed}: greeted once: {said:?}");
    }
    assert!(kills > 1_000, "{kills}");
}

/// A customer who says no more takes no room for ever; one who waits for an answer is not sent away.
#[test]
fn silence_ends_a_contact_once_everything_is_answered() {
    let mut thread = Thread::assigned();
    thread.add(Item::FromCustomer, "a question");
    let (mut machine, mut now, mut asked) = (thread.machine(), NOW, None);
    while !thread.is_over {
        while let Some(act) = machine.poll(now) {
            match act {
                Act::Command(Some(_), command) => thread.carry_out(&mut machine, now, &command),
                Act::Page(_, after) => machine.page(now, TALK, Ok(&thread.items[after as usize..])),
                Act::Ask(_, number, _) => asked = Some(number),
                Act::Class(_) => machine.class(now, TALK, None),
                _ => {}
            }
        }
        now = machine.next_deadline(now).expect("a talk has its time");
        if now.0 > 200_000
            && let Some(number) = asked.take()
        {
            assert_eq!(thread.items.len(), 3, "nobody is sent away who waits for an answer");
            machine.answered(now, TALK, number, Ok(found("a question")));
        }
        assert!(now.0 < 1_000_000, "it never ends: {:?}", thread.items);
    }
    assert_eq!(thread.said(Item::FromSeat { seat: SEAT }).len(), 1);
    let end = thread.items.last().expect("an end").item;
    assert_eq!(end, Item::Ended { exit: Exit::TimedOut }, "silence alone says nothing of whether he was helped");
}

#[test]
fn a_wish_for_a_person_is_met_over_any_kill() {
    for seed in 0..2_000 {
        let (thread, _) = play(seed, 1 + seed as u32 % 5, true);
        assert!(thread.is_over, "seed {seed}: nobody was called: {:?}", thread.items);
        let summaries = thread.said(Item::Whispered { seat: SEAT });
        assert_eq!(summaries.len(), 1, "seed {seed}: {summaries:?}");
        assert!(
            summaries[0].contains("转人工") && thread.items.last().is_some_and(|last| last.item == Item::Transferred),
            "seed {seed}"
        );
        // A seat that was gone in between reads the reason from its summary.
        assert_eq!(
            thread.items.iter().filter(|one| one.item == Item::HandedOver { why: HandOver::Asked }).count(),
            1,
            "seed {seed}"
        );
    }
}

/// Elders reach a machine by mistake alone: a supervisor's hand, a policy that forgot them. It says nothing to them, not even who comes.
#[test]
fn whoever_is_marked_for_people_is_handed_over_without_a_word() {
    for written in [None, Some("怎么退货")] {
        let mut thread = Thread::assigned();
        if let Some(text) = written {
            thread.add(Item::FromCustomer, text);
        }
        let mut machine = thread.machine();
        while let Some(act) = machine.poll(NOW) {
            match act {
                Act::Command(Some(_), command) => thread.carry_out(&mut machine, NOW, &command),
                Act::Page(_, after) => machine.page(NOW, TALK, Ok(&thread.items[after as usize..])),
                Act::Class(_) => machine.class(NOW, TALK, Some(ClassName::of("elder"))),
                _ => {}
            }
        }
        assert!(thread.items.iter().any(|one| one.item == Item::HandedOver { why: HandOver::Marked }), "{:?}", thread.items);
        assert!(thread.is_over && thread.said(Item::FromSeat { seat: SEAT }).is_empty(), "{:?}", thread.items);
    }
}

#[test]
fn what_the_customer_did_not_ask_goes_to_a_person_at_once() {
    let mail = |automatic| (Item::Mail { seat: SeatId::NONE, automatic }, "");
    let snoozed = [(Item::FromCustomer, "Is shipping free?"), (Item::Woken { why: Wake::Snooze, since: NOW }, "")];
    for items in [&[mail(false), (Item::FromThirdParty, "Is shipping free?")][..], &[mail(true)], &snoozed] {
        let mut thread = Thread::assigned();
        for (item, text) in items {
            thread.add(*item, text);
        }
        let mut machine = thread.machine();
        while let Some(act) = machine.poll(NOW) {
            match act {
                Act::Command(Some(_), command) => thread.carry_out(&mut machine, NOW, &command),
                Act::Page(_, after) => machine.page(NOW, TALK, Ok(&thread.items[after as usize..])),
                Act::Class(_) => machine.class(NOW, TALK, None),
                Act::Ask(..) => panic!("nothing is to be answered: {items:?}"),
                _ => {}
            }
        }
        assert_eq!(thread.items.last().map(|last| last.item), Some(Item::Transferred), "{items:?}");
        assert!(thread.said(Item::FromSeat { seat: SEAT }).is_empty(), "{:?}", thread.items);
    }
}

/// An AI agent's words are not e-mailed to a web visitor.
#[test]
fn a_visitor_who_has_left_an_address_and_does_not_see_the_answer_gets_a_person() {
    let (reachable, sending) =
        (r#"{"reachable":{"account":1,"customer":0,"language":null}}"#, r#"{"sending":{"n":3,"to":"a@b.c"}}"#);
    for (notes, is_answer_seen, answers, last) in [
        (&[reachable][..], true, 1, Item::Ended { exit: Exit::TimedOut }),
        (&[reachable], false, 1, Item::Transferred),
        (&[reachable, sending], false, 0, Item::Transferred),
        (&[reachable, sending, r#"{"seen":{"n":3}}"#], true, 1, Item::Ended { exit: Exit::TimedOut }),
    ] {
        let mut thread = Thread::assigned();
        let note =
            |thread: &mut Thread, note: &str| thread.add(Item::Annotated { kind: Annotation::Mail }, &format!("chat\t{note}\t"));
        for one in notes {
            note(&mut thread, one);
        }
        thread.add(Item::FromCustomer, "a question");
        let (mut machine, mut now) = (thread.machine(), NOW);
        while !thread.is_over {
            while let Some(act) = machine.poll(now) {
                match act {
                    Act::Command(Some(_), command) => {
                        thread.carry_out(&mut machine, now, &command);
                        if is_answer_seen && matches!(command, Command::Say(..)) {
                            let seen = format!(r#"{{"seen":{{"n":{}}}}}"#, thread.items.len());
                            note(&mut thread, &seen);
                        }
                        machine.wake(now, TALK, thread.items.len() as u32);
                    }
                    Act::Page(_, after) => machine.page(now, TALK, Ok(&thread.items[after as usize..])),
                    Act::Ask(_, number, _) => machine.answered(now, TALK, number, Ok(found("a question"))),
                    Act::Class(_) => machine.class(now, TALK, None),
                    _ => {}
                }
            }
            now.0 += 60_000;
            assert!(now.0 < 1_000_000, "it never ends: {:?}", thread.items);
        }
        assert_eq!(thread.items.last().map(|item| item.item), Some(last), "{notes:?}");
        assert_eq!(thread.said(Item::FromSeat { seat: SEAT }).len(), answers, "{notes:?}");
    }
}

/// Plays a conversation on a channel with or without an address until it is over. Only "known" has an answer.
fn until_over(has_address: bool, question: &str, is_delivered: bool) -> Thread {
    let mut thread = Thread::assigned();
    if has_address {
        thread.add(Item::Address, "oWei");
    }
    thread.add(Item::FromCustomer, question);
    let mut machine = thread.machine();
    let mut now = NOW;
    while !thread.is_over {
        while let Some(act) = machine.poll(now) {
            match act {
                Act::Command(Some(_), command) => {
                    thread.carry_out(&mut machine, now, &command);
                    if !is_delivered && matches!(command, Command::Say(..)) {
                        let n = thread.add(Item::Undelivered { n: thread.items.len() as u32, why: Undelivered::Account }, "");
                        machine.wake(now, TALK, n);
                    }
                }
                Act::Page(_, after) => machine.page(now, TALK, Ok(&thread.items[after as usize..])),
                Act::Ask(_, number, asked) => {
                    machine.answered(now, TALK, number, Ok(if asked.text == "known" { found("known") } else { Answer::default() }));
                }
                Act::Class(_) => machine.class(now, TALK, None),
                _ => {}
            }
        }
        now.0 += 60_000;
        assert!(now.0 < 1_000_000, "it never ends: {:?}", thread.items);
    }
    thread
}

#[test]
fn what_is_owed_goes_to_a_person_who_can_still_reach_the_customer() {
    let timed_out = Item::Ended { exit: Exit::TimedOut };
    for (has_address, question, is_delivered, last) in [
        (true, "杯盖能单独买吗", true, Item::Transferred),
        (true, "known", false, Item::Transferred),
        (true, "known", true, timed_out),
        (true, "在吗", true, timed_out),
        (false, "杯盖能单独买吗", true, timed_out),
    ] {
        let thread = until_over(has_address, question, is_delivered);
        assert_eq!(thread.items.last().map(|item| item.item), Some(last), "{question}: {:?}", thread.items);
    }
}
