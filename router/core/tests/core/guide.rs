//! The guide to policies, run: each example is a policy and a story, and the story must happen as it is written.
//!
//! ```text
//! now 2026-12-14 09:00            log time, UTC
//! agent ann: sales 7, english 4   signs in and is ready; "cost 20s" and "units 3" are no skills
//! 王 calls                         a contact begins; "→ ann" says who serves it, "→ waits" that nobody does yet
//! li calls: class elder, with bot
//! li calls: needs english 5, prefers ann 90
//! ann pauses                      until "ann returns"; after "ann hesitates" she answers no offer
//! after 30s → li: ann             time passes; what happened then, in order, or "nothing"
//! ann ends → 王                    the agent's oldest contact ends, and whom she gets next; "→ waits" for nobody
//! ann ends li → li parked          one of several; contacts that are parked or go on are told, too
//! li asks for a call in 2h          keeps the place; "ann misses li" when the agent reaches nobody
//! li writes                        a customer says something; "ann writes to li" the agent
//! ```
//! Offers are accepted at once, unless the agent is named in `declines` and not in a later `accepts`. Lines without an arrow expect nothing.

use crate::scenario::{Floor, WEB};
use std::collections::BTreeMap;
use std::fmt::Write;
use tidegate_core::payload;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input, SeatAct};
use tidegate_model::name::symbol;
use tidegate_model::output::{Output, SeatNotice};
use tidegate_model::policy::{AgentProfile, Requirement};
use tidegate_model::record::Exit;
use tidegate_model::{ClaimId, ClassName, ContactId, Level, Millis, QueueName, ReasonName, SeatId, TagName, Timestamp};

const GUIDE: &str = include_str!("../../../../docs/guides/policy.md");
const GUIDE_ZH: &str = include_str!("../../../../docs/guides/policy.zh.md");

/// The fenced blocks of a language, each with the heading above it.
fn blocks(guide: &'static str, language: &str) -> Vec<(&'static str, &'static str)> {
    let (mut heading, mut found, mut rest) = ("", Vec::new(), guide);
    while let Some(line) = rest.lines().next() {
        let after = &rest[(line.len() + 1).min(rest.len())..];
        if line.starts_with('#') {
            heading = line.trim_start_matches('#').trim();
        }
        rest = after;
        if let Some(opened) = line.strip_prefix("```").filter(|opened| !opened.is_empty()) {
            let end = after.find("\n```").expect("a closed block");
            if opened == language {
                found.push((heading, &after[..end]));
            }
            rest = &after[end + 4..];
        }
    }
    found
}

struct Story {
    floor: Floor,
    agents: Vec<String>,
    customers: Vec<String>,
    contacts: BTreeMap<ContactId, String>,
    /// Claims of each agent, oldest first.
    claims: BTreeMap<u64, Vec<(ClaimId, String)>>,
    refusing: Vec<u64>,
    hesitating: Vec<u64>,
    said: Vec<String>,
}

fn span_ms(text: &str) -> u64 {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = match &text[digits.len()..] {
        "ms" => 1,
        "s" => 1_000,
        "min" => 60_000,
        "h" => 3_600_000,
        other => panic!("no unit: {other}"),
    };
    digits.parse::<u64>().expect("a number") * unit
}

/// `2026-12-14 09:00` in UTC.
fn moment(text: &str) -> Timestamp {
    let text = format!("{}Z", text.trim().replace(' ', "T"));
    let at: jiff::Timestamp = text.parse().unwrap_or_else(|error| panic!("{text}: {error}"));
    Timestamp(at.as_millisecond() as u64)
}

impl Story {
    fn new(policy: &str) -> Self {
        let mut floor = Floor::new(crate::scenario::PLAIN, 0);
        floor.send(&Input::Admin(Admin::Version(tidegate_core::SEM_VERSION)));
        let plan =
            tidegate_core::policy::WholePolicy::parse("story.toml", policy).expect("a policy").encode(tidegate_core::SEM_VERSION);
        floor.send(&Input::Admin(Admin::Policy { hash: [2; 32], plan: &plan }));
        let (agents, customers) = (Vec::new(), Vec::new());
        Self {
            floor,
            agents,
            customers,
            contacts: BTreeMap::new(),
            claims: BTreeMap::new(),
            refusing: Vec::new(),
            hesitating: Vec::new(),
            said: Vec::new(),
        }
    }

    fn agent(&self, name: &str) -> Option<u64> {
        self.agents.iter().position(|agent| agent == name).map(|i| i as u64 + 1)
    }

    /// Takes in what the last input gave, and answers the offers, until all is quiet.
    fn listen(&mut self) {
        let mut answers = Vec::new();
        for output in std::mem::take(&mut self.floor.outputs) {
            match output {
                Output::Seat { seat, notice: SeatNotice::Offered { offer, .. } } => answers.push((seat.0, offer)),
                Output::Seat { seat, notice: SeatNotice::Assigned { claim, contact, .. } } => {
                    let who = &self.contacts[&contact];
                    self.claims.entry(seat.0).or_default().push((claim, who.clone()));
                    self.said.push(format!("{who}: {}", self.agents[seat.0 as usize - 1]));
                }
                Output::Seat { seat, notice: SeatNotice::Parked { claim, .. } } => {
                    self.said.push(format!("{} parked", self.customer_of(seat.0, claim)));
                }
                Output::Seat { seat, notice: SeatNotice::Resumed { claim } } => {
                    self.said.push(format!("{} goes on", self.customer_of(seat.0, claim)));
                }
                Output::Seat { seat, notice: SeatNotice::Released { claim } } => {
                    self.claims.entry(seat.0).or_default().retain(|(held, _)| *held != claim);
                }
                Output::Contact(record) => {
                    let who = self
                        .contacts
                        .get(&record.contact)
                        .cloned()
                        .unwrap_or_else(|| self.customers[self.customers.len() - 1].clone());
                    match record.exit {
                        Exit::Refused(reason) if reason == ReasonName::of("closed") => self.said.push(format!("{who}: closed")),
                        Exit::Refused(reason) if reason == ReasonName::of("queue full") => {
                            self.said.push(format!("{who}: queue full"))
                        }
                        Exit::Refused(_) => self.said.push(format!("{who}: refused")),
                        Exit::TimedOut => self.said.push(format!("{who}: timed out")),
                        _ => {}
                    }
                }
                _ => {}
            }
        }
        for (seat, offer) in answers {
            // An earlier answer may have withdrawn it.
            if self.hesitating.contains(&seat) || !self.floor.open_offers(seat).iter().any(|open| open.0 == offer) {
                continue;
            }
            if self.refusing.contains(&seat) {
                self.floor.seat(seat, SeatAct::Decline { offer, reason: ReasonName::of("busy") });
            } else {
                self.floor.seat(seat, SeatAct::Accept { offer });
            }
            self.listen();
        }
    }

    fn customer_of(&self, seat: u64, claim: ClaimId) -> &str {
        self.claims[&seat].iter().find(|(held, _)| *held == claim).map_or("", |(_, who)| who)
    }

    /// The agent's contact with this customer, or the oldest one.
    fn claim(&self, agent: &str, customer: Option<&str>) -> (u64, ClaimId) {
        let seat = self.agent(agent).expect("an agent");
        let mut claims = self.claims[&seat].iter();
        let claim = claims.find(|(_, who)| customer.is_none_or(|customer| customer == who)).expect("a claim");
        (seat, claim.0)
    }

    fn act(&mut self, line: &str) {
        let (head, tail) = line.split_once(':').map_or((line, ""), |(head, tail)| (head.trim(), tail.trim()));
        let words: Vec<&str> = head.split_whitespace().collect();
        match words[..] {
            ["now", ..] => {
                let to = moment(line.trim_start_matches("now"));
                self.floor.jump(to.0.saturating_sub(self.floor.now().0));
            }
            ["after", span] => self.floor.pass(span_ms(span)),
            ["agent", name] => self.sign_in(name, tail),
            [name, "calls"] => return self.call(name, tail),
            [name, "ends", ref whom @ ..] => {
                let (seat, claim) = self.claim(name, whom.first().copied());
                self.floor.seat(seat, SeatAct::End { claim });
            }
            [name, "writes", "to", customer] => {
                let (seat, claim) = self.claim(name, Some(customer));
                self.floor.seat(seat, SeatAct::Send { claim, body: b"how can I help" });
            }
            [name, "asks", "for", "a", "call", ref when @ ..] => {
                let after = Millis(when.last().map_or(0, |span| span_ms(span)));
                self.floor.customer(WEB, u128::from(symbol(name)), InboundAct::CallBack { after });
            }
            [name, "misses", customer] => {
                let (seat, claim) = self.claim(name, Some(customer));
                self.floor.seat(seat, SeatAct::CallbackMissed { claim });
            }
            [name, "writes"] => {
                self.floor.customer(WEB, u128::from(symbol(name)), InboundAct::Message { body: b"hello" });
            }
            [name, "declines"] => {
                let seat = self.agent(name).expect("an agent");
                self.refusing.push(seat);
            }
            [name, "hesitates"] => self.hesitating.push(self.agent(name).expect("an agent")),
            [name, act @ ("pauses" | "returns")] => {
                let act = if act == "pauses" { SeatAct::Pause { reason: ReasonName::NONE } } else { SeatAct::Ready };
                self.floor.seat(self.agent(name).expect("an agent"), act);
            }
            [name, "accepts"] => {
                let seat = self.agent(name).expect("an agent");
                self.refusing.retain(|refusing| *refusing != seat);
            }
            [name, "picks", customer] => {
                let seat = self.agent(name).expect("an agent");
                let conversation = tidegate_model::ConversationId(u128::from(symbol(customer)));
                self.floor.seat(seat, SeatAct::Pick { conversation });
            }
            [name, "leaves", "in", span] => {
                let (seat, at) = (self.agent(name).expect("an agent"), self.floor.now().0 + span_ms(span));
                self.floor.seat(seat, SeatAct::LeavesAt { at: Timestamp(at) });
            }
            _ => panic!("a story cannot say: {line}"),
        }
        self.listen();
    }

    fn sign_in(&mut self, name: &str, tail: &str) {
        self.agents.push(name.into());
        let seat = self.agents.len() as u64;
        let mut profile = AgentProfile { name: name.into(), skills: Vec::new(), units: 1, cost_ms: 0 };
        for part in tail.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let (word, value) = part.split_once(' ').unwrap_or((part, "1"));
            match word {
                "units" => profile.units = value.parse().expect("units"),
                "cost" => profile.cost_ms = span_ms(value) as i64,
                skill => profile.skills.push(Requirement { skill: skill.into(), level: Level(value.parse().expect("a level")) }),
            }
        }
        let profile = payload::agent(&profile);
        self.floor.send(&Input::Admin(Admin::Agent { seat: SeatId(seat), profile: &profile }));
        self.floor.seat(seat, SeatAct::SignIn);
        self.floor.jump(1);
        self.floor.seat(seat, SeatAct::Ready);
    }

    fn call(&mut self, name: &str, tail: &str) {
        let mut request = ContactRequest::default();
        let mut with = FirstOwner::Queue;
        let mut preferred = Vec::new();
        for part in tail.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            match part.split_once(' ').expect("a word and a name") {
                ("class", class) => request.class = ClassName::of(class),
                ("queue", queue) => request.queue = QueueName::of(queue),
                ("tag", tag) => request.tags[0] = TagName::of(tag),
                ("for", agent) => request.preferred = SeatId(self.agent(agent).expect("an agent")),
                (word @ ("needs" | "prefers"), rest) => {
                    let (name, number) = rest.split_once(' ').expect("a name and a number");
                    let number = number.parse().expect("a number");
                    if word == "needs" {
                        request.skills.rotate_right(1);
                        request.skills[0] = (tidegate_model::SkillName::of(name), Level(number));
                    } else {
                        preferred.push((SeatId(self.agent(name).expect("an agent")), number));
                    }
                }
                ("with", "bot") => with = FirstOwner::Bot,
                other => panic!("a customer cannot say: {other:?}"),
            }
        }
        self.customers.push(name.into());
        self.floor.jump(1);
        let packed = tidegate_model::task::PreferredAgents::pack(&preferred);
        let act =
            if packed.is_empty() { InboundAct::Begin { with, request } } else { crate::routing::create(with, request, &packed) };
        let outcome = self.floor.customer(WEB, u128::from(symbol(name)), act);
        if let tidegate_model::output::Outcome::Done { contact, .. } = outcome {
            self.contacts.insert(contact, name.into());
        }
        self.listen();
        if with == FirstOwner::Bot && self.said.is_empty() {
            self.said.push(format!("{name}: bot"));
        }
    }

    /// What happened in this line, in the words of the line.
    fn told(&mut self, line: &str) -> String {
        let said = std::mem::take(&mut self.said);
        let caller = line.split_whitespace().next().filter(|_| line.contains("calls"));
        let agent = line.split_whitespace().next().filter(|_| ["ends", "picks", "misses"].iter().any(|word| line.contains(word)));
        match &said[..] {
            [] if caller.is_some() || agent.is_some() => "waits".into(),
            [] => "nothing".into(),
            [one] if caller.is_some_and(|who| one.starts_with(&format!("{who}: "))) => {
                one.split_once(": ").expect("two parts").1.into()
            }
            [one] if agent.is_some_and(|who| one.ends_with(&format!(": {who}"))) => {
                one.split_once(": ").expect("two parts").0.into()
            }
            several => several.join(", "),
        }
    }
}

#[test]
fn every_example_happens_as_it_is_written() {
    let (policies, stories) = (blocks(GUIDE, "toml"), blocks(GUIDE, "story"));
    assert!(stories.len() >= 10, "{} examples", stories.len());
    let mut wrong = String::new();
    for (heading, story) in stories {
        let (_, policy) = policies.iter().find(|(of, _)| *of == heading).unwrap_or_else(|| panic!("{heading}: no policy"));
        let mut play = Story::new(policy);
        for line in story.lines().filter(|line| !line.trim().is_empty()) {
            let (act, expected) = line.split_once('→').map_or((line, "nothing"), |(act, expected)| (act, expected.trim()));
            play.act(act.trim());
            let quiet = act.starts_with("agent") || act.starts_with("now") || !line.contains('→');
            let told = play.told(act);
            let told = if quiet && told == "waits" { "nothing".into() } else { told };
            if told != expected {
                writeln!(wrong, "{heading}: {line}\n    but: {told}").expect("a string");
            }
        }
    }
    assert!(wrong.is_empty(), "\n{wrong}");
}

#[test]
fn every_policy_of_the_guide_is_sound() {
    for (heading, policy) in blocks(GUIDE, "toml") {
        if let Err(errors) = tidegate_core::policy::WholePolicy::parse("guide.toml", policy) {
            panic!("{heading}: {errors}");
        }
    }
}

#[test]
fn both_languages_have_the_same_examples() {
    for language in ["toml", "story"] {
        let texts = |guide| blocks(guide, language).into_iter().map(|(_, text)| text).collect::<Vec<_>>();
        assert_eq!(texts(GUIDE), texts(GUIDE_ZH));
    }
}
