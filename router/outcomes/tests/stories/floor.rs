//! A small floor that plays sentences: each becomes an input of a tenant's machine, and what the machine puts out goes into a book.
//!
//! Nothing here counts or judges. Customers are whoever is no agent; a name that begins with "Visitor" has no identity beyond its thread.

use std::collections::BTreeMap;
use tidegate_core::{Guard, Tenant, payload, policy};
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput, TransferTo};
use tidegate_model::limits::Limits;
use tidegate_model::name::symbol;
use tidegate_model::output::{About, HandOver, Item, Outcome, Output, SeatNotice};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::survey::{Question, Word};
use tidegate_model::{
    AccountId, ClaimId, ClassName, CommandId, ContactId, ConversationId, CustomerId, EventId, Level, Millis, OfferId, QueueName,
    ReasonName, SeatId, Seq, TagName, TenantId, Timestamp,
};
use tidegate_outcomes::{Book, KEPT_MAX, Machines, Report};

const POLICY: &str = r#"
name = "stories"
default_queue = "front"
default_class = "regular"
skills = ["front", "billing", "ai"]
idle_close_after = "2h"
[[class]]
name = "regular"
[[class]]
name = "elder"
people_only = true
direct = true
[[queue]]
name = "front"
gives_up_after = "30min"
callback_attempts = 2
callback_again_after = "1h"
  [[queue.step]]
  name = "front"
  who = "front"
[[queue]]
name = "care"
  [[queue.step]]
  name = "front"
  who = "front"
[[queue]]
name = "billing"
  [[queue.step]]
  name = "billing"
  who = "billing"
[[queue]]
name = "desk"
wrap_up = "30s"
  [[queue.step]]
  name = "front"
  who = "front"
[[order_kind]]
name = "refund"
queue = "billing"
due = "24h"
[[refuse]]
tag = "blocked"
reason = "blocked"
[[survey]]
queue = "care"
asks = ["solved", "satisfied", "recommends"]
"#;

/// Agents with their skills; each has one unit.
const AGENTS: [(&str, &[&str]); 4] =
    [("Wang", &["front"]), ("Tao", &["front"]), ("Mei", &["billing"]), ("Xiaozhi", &["front", "ai"])];

pub struct Floor {
    tenant: Tenant,
    pub book: Book,
    now: u64,
    entries: u64,
    offers: BTreeMap<SeatId, OfferId>,
    claims: BTreeMap<SeatId, ClaimId>,
    heads: BTreeMap<ConversationId, u32>,
    ended: BTreeMap<ConversationId, ContactId>,
    with_bot: BTreeMap<ConversationId, bool>,
}

/// A span: a number and a unit.
fn span(text: &str) -> Option<u64> {
    let digits = text.find(|c: char| !c.is_ascii_digit())?;
    let unit = match &text[digits..] {
        "s" => 1_000,
        "min" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    Some(text[..digits].parse::<u64>().ok()? * unit)
}

impl Floor {
    pub fn new() -> Self {
        let mut floor = Self {
            tenant: Tenant::new(TenantId(1), Limits { conversations: 4_096, ..Limits::SMALL }, Guard::none()),
            book: Book::new(Millis(20_000), KEPT_MAX),
            now: 1_000_000_000,
            entries: 0,
            offers: BTreeMap::new(),
            claims: BTreeMap::new(),
            heads: BTreeMap::new(),
            ended: BTreeMap::new(),
            with_bot: BTreeMap::new(),
        };
        for account in [AccountId(1), AccountId(2)] {
            let profile = AccountProfile::new("inbox", Delivery::View);
            floor.handle(Input::Admin(Admin::Account { account, profile: &payload::account(&profile) }));
        }
        let plan = policy::WholePolicy::parse("stories.toml", POLICY).expect("the stories' policy").encode(1);
        floor.handle(Input::Admin(Admin::Policy { hash: [1; 32], plan: &plan }));
        floor.handle(Input::Admin(Admin::Version(tidegate_core::SEM_VERSION)));
        for (name, skills) in AGENTS {
            let skills = skills.iter().map(|skill| Requirement { skill: (*skill).into(), level: Level(5) }).collect();
            let profile = AgentProfile { name: name.into(), skills, units: 1, cost_ms: 0 };
            floor.handle(Input::Admin(Admin::Agent { seat: SeatId(symbol(name)), profile: &payload::agent(&profile) }));
        }
        floor
    }

    pub fn report(&self) -> Report {
        let named = |class| ["regular", "elder"].into_iter().find(|name| ClassName::of(name) == class).unwrap_or_default().into();
        self.book.report(Timestamp(self.now), named)
    }

    /// What machines did since the beginning.
    pub fn machines(&self) -> Machines {
        self.book.machines(Timestamp(self.now), Timestamp(0))
    }

    /// Plays one line: `[span:] sentence`.
    pub fn play(&mut self, line: &str) {
        let (after, sentence) = line.split_once(": ").map_or((0, line), |(after, rest)| (span(after).expect(line), rest));
        self.pass(after);
        let words: Vec<&str> = sentence.split(' ').collect();
        match words[0] {
            "the" => {}
            name if AGENTS.iter().any(|(agent, _)| *agent == name) => self.agent(SeatId(symbol(name)), &words[1..], line),
            name => self.customer(name, &words[1..], line),
        }
    }

    fn pass(&mut self, after: u64) {
        let until = self.now + after;
        while let Some(due) = self.tenant.next_deadline().filter(|due| due.0 <= until) {
            self.now = self.now.max(due.0);
            self.handle(Input::Tick);
        }
        self.now = until;
    }

    fn agent(&mut self, seat: SeatId, words: &[&str], line: &str) {
        let claim = || self.claims.get(&seat).copied().unwrap_or_else(|| panic!("{line}: no claim"));
        let offer = || self.offers.get(&seat).copied().unwrap_or_else(|| panic!("{line}: no offer"));
        let act = match words {
            ["comes"] => {
                self.seat(seat, SeatAct::SignIn, line);
                SeatAct::Ready
            }
            ["goes"] => SeatAct::SignOut,
            ["answers"] => SeatAct::Accept { offer: offer() },
            ["declines"] => SeatAct::Decline { offer: offer(), reason: ReasonName::of("busy") },
            ["ends"] => SeatAct::End { claim: claim() },
            ["hears", "nothing"] => SeatAct::TimeOut { claim: claim() },
            ["wraps", "up", "as", about] => SeatAct::WrapUp { claim: claim(), code: ReasonName::of(about) },
            ["hands", "over", "to", queue, "for", reason] => {
                let why = HandOver::ALL.into_iter().find(|why| why.slug() == *reason);
                SeatAct::HandOver {
                    claim: claim(),
                    queue: QueueName::of(queue),
                    why: why.unwrap_or_else(|| panic!("{line}: no such reason")),
                }
            }
            ["hands", "on", "to", queue] => SeatAct::Transfer { claim: claim(), to: TransferTo::Queue(QueueName::of(queue)) },
            ["reaches", "nobody"] => SeatAct::CallbackMissed { claim: claim() },
            ["orders", "a", kind] => {
                SeatAct::Order { claim: claim(), kind: ReasonName::of(kind), urgent: false, note: b"as promised" }
            }
            ["hears", "no"] => SeatAct::CallbackDeclined { claim: claim() },
            _ => panic!("{line}: no such act of an agent"),
        };
        self.seat(seat, act, line);
    }

    fn seat(&mut self, seat: SeatId, act: SeatAct<'_>, line: &str) {
        let command = CommandId(u128::from(self.entries) + 1);
        self.done(Input::Seat(SeatInput { seat, command, act }), line);
    }

    fn customer(&mut self, name: &str, mut words: &[&str], line: &str) {
        let (mut account, mut request) = (AccountId(1), ContactRequest::default());
        while let Some(aside) = words.first().and_then(|word| word.strip_prefix('(')?.strip_suffix(')')) {
            match aside {
                "WeChat" => account = AccountId(2),
                "blocked" => request.tags[0] = TagName::of("blocked"),
                class => request.class = ClassName::of(class),
            }
            words = &words[1..];
        }
        let conversation = ConversationId(u128::from(symbol(name)) << 32 | u128::from(account.0));
        let contact = self.ended.get(&conversation).copied().unwrap_or_default();
        let say = |question, value: &str| {
            let word = value.parse().ok().and_then(|value| Word::new(question, value));
            InboundAct::Answer { contact, word: word.unwrap_or_else(|| panic!("{line}: no such answer")) }
        };
        let act = match words {
            ["asks", "the", "bot"] => {
                self.with_bot.insert(conversation, true);
                InboundAct::Begin { with: FirstOwner::Bot, request }
            }
            ["asks", "for", "a", "person"] if self.with_bot.remove(&conversation).is_some() => InboundAct::RequestAgent { request },
            ["asks", "for", what @ ..] => {
                request.queue = QueueName::of(if what == ["a", "person"] { "front" } else { what[0] });
                InboundAct::Begin { with: FirstOwner::Queue, request }
            }
            ["is", "told", "about", about] => {
                let about = About::ALL.into_iter().find(|one| one.slug() == *about);
                let of = self.heads.get(&conversation).copied().unwrap_or_default();
                InboundAct::Explain { of, about: about.unwrap_or_else(|| panic!("{line}: nobody asks that")), body: b"as it is" }
            }
            ["hangs", "up"] => InboundAct::Leave,
            ["wants", "a", "call", "back"] => InboundAct::CallBack { after: Millis(0) },
            ["wants", "a", "call", "back", "in", after] => InboundAct::CallBack { after: Millis(span(after).expect(line)) },
            ["says", "solved"] => say(Question::Solved, "1"),
            ["says", "unsolved"] => say(Question::Solved, "0"),
            ["gives", stars, "stars"] => say(Question::Satisfied, stars),
            ["recommends", score] => say(Question::Recommends, score),
            _ => panic!("{line}: no such act of a customer"),
        };
        let customer = if name.starts_with("Visitor") { CustomerId::NONE } else { CustomerId(symbol(name)) };
        let known_n = self.heads.get(&conversation).copied().unwrap_or(0);
        let event = EventId(u128::from(self.entries) + 1);
        self.done(Input::Inbound(Inbound { account, conversation, event, customer, known_n, act }), line);
    }

    fn done(&mut self, input: Input<'_>, line: &str) {
        let outcome = self.handle(input);
        assert!(matches!(outcome, Some(Outcome::Done { .. })), "{line}: {outcome:?}");
    }

    fn handle(&mut self, input: Input<'_>) -> Option<Outcome> {
        self.entries += 1;
        self.book.entry(&input);
        self.tenant.handle(Timestamp(self.now), Seq(self.entries), input);
        let mut answer = None;
        while let Some(output) = self.tenant.poll_output() {
            self.book.output(&output);
            match output {
                Output::Reply { outcome, .. } => answer = Some(outcome),
                Output::Seat { seat, notice: SeatNotice::Offered { offer, .. } } => drop(self.offers.insert(seat, offer)),
                Output::Seat { seat, notice: SeatNotice::Assigned { claim, .. } } => drop(self.claims.insert(seat, claim)),
                Output::Transcript { conversation, n, item, .. } => {
                    self.heads.insert(conversation, n);
                    if let Item::Surveyed { contact, .. } = item {
                        self.ended.insert(conversation, contact);
                    }
                }
                Output::Contact(record) => {
                    self.with_bot.remove(&record.conversation);
                    self.ended.insert(record.conversation, record.contact);
                }
                _ => {}
            }
        }
        answer
    }
}
