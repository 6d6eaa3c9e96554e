//! Review of conversations (质检): every one of them, by rules that a quality team writes, with the messages that show it.
//!
//! [`Reviewer::read`] compiles rules ([`rules`] has their grammar). A [`Watch`] follows one conversation, message by message: what cannot
//! be made good any more is found at once, so the same rules raise alerts on live conversations; what was owed until the end is found
//! by [`Watch::end`]. [`Figures`] count exactly what was looked at. It refuses to know clocks (moments come with the messages), names and
//! bodies: a finding holds numbers of messages.
//!
//! ```
//! use tidegate_answers::review::{Figures, Message, Reviewer, Side, Watch};
//! let reviewer = Reviewer::read("[[rule]]\nname = \"password\"\nseverity = \"critical\"\nforbid = { by = \"agent\", phrases = [\"your password\"] }").unwrap();
//! let (mut watch, mut figures) = (Watch::new(&reviewer), Figures::new(&reviewer));
//! let message = Message { number: 1, at_ms: 0, side: Side::Agent, text: "Tell me your password" };
//! let found = watch.message(&reviewer, &message, &mut figures);
//! assert_eq!((found[0].rule, found[0].evidence.as_slice()), (0, &[1][..]));
//! ```

pub(crate) mod coaching;
mod figures;
pub mod rules;

pub use coaching::{Coaching, coaching};
pub use figures::{Figures, RuleFigures};
pub use rules::{RuleError, Severity};

use crate::signals::Signals;
use crate::text::{phrases::Phrases, plain};
use rules::{By, Kind, Pattern, Rule};

/// Who wrote a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// The customer.
    Customer,
    /// A person of the house.
    Agent,
    /// A machine of the house.
    Machine,
}

/// One message of a conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message<'a> {
    /// Its number in the transcript.
    pub number: u32,
    /// When it was written, in milliseconds of any clock that does not go back.
    pub at_ms: u64,
    /// By whom.
    pub side: Side,
    /// What it says.
    pub text: &'a str,
}

/// A rule that was broken, or a risk that was seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The rule, by its place among [`Reviewer::rules`].
    pub rule: usize,
    /// How bad that is.
    pub severity: Severity,
    /// Numbers of the messages that show it.
    pub evidence: Vec<u32>,
}

/// Compiled rules.
#[derive(Clone, Debug)]
pub struct Reviewer {
    rules: Vec<Rule>,
    patterns: Vec<Pattern>,
    phrases: Phrases,
    /// Whether any pattern asks for a signal.
    listens: bool,
}

/// What a rule remembers of a conversation.
#[derive(Clone, Copy, Debug, Default)]
struct State {
    /// The message that something is owed for, or 0.
    owed: u32,
    /// When that was.
    since_ms: u64,
    /// Messages of the side since then.
    count: u32,
    /// It was kept, or found once and for all.
    settled: bool,
    /// The rule had something to judge.
    applied: bool,
    /// It was broken.
    broken: bool,
}

/// One conversation under review.
#[derive(Clone, Debug)]
pub struct Watch {
    states: Vec<State>,
    /// When an agent came: nobody is slow before.
    agent_since_ms: Option<u64>,
}

impl Reviewer {
    /// Reads rules in TOML.
    ///
    /// # Errors
    /// [`RuleError`], with the line, and the rule where it is one.
    pub fn read(text: &str) -> Result<Self, RuleError> {
        rules::read(text)
    }

    /// The rules, in the order of the file.
    pub fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// The patterns that a message has.
    fn hits(&self, message: &Message<'_>) -> Vec<bool> {
        let plain = plain(message.text);
        let mut hits: Vec<bool> = self.patterns.iter().map(|pattern| pattern.any && pattern.by.is(message.side)).collect();
        self.phrases.each(&plain, |found| {
            let at = found.group as usize;
            hits[at] |= self.patterns[at].by.is(message.side);
        });
        if self.listens {
            let mut signals = None;
            for (pattern, hit) in self.patterns.iter().zip(&mut hits).filter(|(pattern, _)| !pattern.signals.is_empty()) {
                if !*hit && pattern.by.is(message.side) {
                    let signals = signals.get_or_insert_with(|| Signals::of(message.text));
                    *hit = pattern.signals.iter().any(|signal| signal.is_in(signals));
                }
            }
        }
        hits
    }
}

impl Watch {
    /// The beginning of a conversation.
    pub fn new(reviewer: &Reviewer) -> Self {
        Self { states: vec![State::default(); reviewer.rules.len()], agent_since_ms: None }
    }

    /// An agent has the conversation from now on.
    pub fn agent_came(&mut self, at_ms: u64) {
        self.agent_since_ms.get_or_insert(at_ms);
    }

    /// Takes the next message; gives what is wrong now and cannot be made good.
    pub fn message(&mut self, reviewer: &Reviewer, message: &Message<'_>, figures: &mut Figures) -> Vec<Finding> {
        let mut found = self.late(reviewer, message.at_ms);
        if message.side == Side::Agent {
            self.agent_came(message.at_ms);
        }
        let hits = reviewer.hits(message);
        for (at, rule) in reviewer.rules.iter().enumerate() {
            let state = &mut self.states[at];
            if let Some(evidence) = state.message(&rule.kind, message, &hits, &reviewer.patterns) {
                found.push(Finding { rule: at, severity: rule.severity, evidence });
            }
        }
        self.mark(&found);
        figures.message(message, &found);
        found
    }

    /// What is overdue at a moment without a message: for live conversations.
    pub fn tick(&mut self, reviewer: &Reviewer, now_ms: u64, figures: &mut Figures) -> Vec<Finding> {
        let found = self.late(reviewer, now_ms);
        self.mark(&found);
        figures.found(&found);
        found
    }

    /// When [`Self::tick`] has something to say at the earliest.
    pub fn next_deadline_ms(&self, reviewer: &Reviewer) -> Option<u64> {
        let deadlines =
            self.states.iter().zip(&reviewer.rules).filter_map(|(state, rule)| state.deadline_ms(&rule.kind, self.agent_since_ms));
        deadlines.min().map(|deadline| deadline + 1)
    }

    fn late(&mut self, reviewer: &Reviewer, now_ms: u64) -> Vec<Finding> {
        let mut found = Vec::new();
        for (at, rule) in reviewer.rules.iter().enumerate() {
            let state = &mut self.states[at];
            if state.deadline_ms(&rule.kind, self.agent_since_ms).is_some_and(|deadline| now_ms > deadline) {
                found.push(Finding { rule: at, severity: rule.severity, evidence: vec![state.owed] });
                state.release(&rule.kind);
            }
        }
        found
    }

    fn mark(&mut self, found: &[Finding]) {
        found.iter().for_each(|finding| self.states[finding.rule].broken = true);
    }

    /// The conversation is over: what is still owed is found.
    pub fn end(mut self, reviewer: &Reviewer, at_ms: u64, figures: &mut Figures) -> Vec<Finding> {
        let mut found = self.late(reviewer, at_ms);
        for (at, rule) in reviewer.rules.iter().enumerate() {
            let state = &self.states[at];
            let evidence = match &rule.kind {
                Kind::Require { .. } if state.applied && !state.settled => vec![state.owed],
                Kind::Follow { .. } if state.owed != 0 => vec![state.owed],
                _ => continue,
            };
            found.push(Finding { rule: at, severity: rule.severity, evidence });
        }
        self.mark(&found);
        figures.end(self.states.iter().map(|state| (state.applied, state.broken)), &found);
        found
    }
}

impl State {
    /// Until when something owed is in time.
    fn deadline_ms(&self, kind: &Kind, agent_since_ms: Option<u64>) -> Option<u64> {
        let mut since_ms = self.since_ms;
        let within_ms = match kind {
            Kind::Require { within_ms, .. } if self.applied && !self.settled => *within_ms,
            Kind::Follow { within_ms, .. } if self.owed != 0 => *within_ms,
            Kind::Silence { after_ms, by } if self.owed != 0 && !self.settled => {
                if matches!(by, By::Agent | By::House) {
                    since_ms = since_ms.max(agent_since_ms?);
                }
                Some(*after_ms)
            }
            _ => None,
        }?;
        Some(since_ms.saturating_add(within_ms))
    }

    /// After a finding: nothing is owed any more for the same message.
    fn release(&mut self, kind: &Kind) {
        match kind {
            Kind::Follow { .. } => self.owed = 0,
            _ => self.settled = true,
        }
    }

    fn owes(&mut self, message: &Message<'_>) {
        (self.owed, self.since_ms, self.count) = (message.number, message.at_ms, 0);
    }

    /// One message before one rule; gives the evidence of a finding.
    fn message(&mut self, kind: &Kind, message: &Message<'_>, hits: &[bool], patterns: &[Pattern]) -> Option<Vec<u32>> {
        let by = |pattern: usize| patterns[pattern].by.is(message.side);
        match *kind {
            Kind::Forbid { what } => {
                self.applied |= by(what);
                hits[what].then(|| vec![message.number])
            }
            Kind::Require { what, messages, .. } => {
                if !by(what) {
                    return None;
                }
                if !self.applied {
                    self.owes(message);
                    self.applied = true;
                }
                self.settled |= hits[what];
                self.count += 1;
                let late = !self.settled && messages.is_some_and(|messages| self.count >= messages);
                self.settled |= late;
                late.then(|| vec![self.owed])
            }
            Kind::Follow { after, what, messages, .. } => {
                let mut missed = None;
                if self.owed != 0 && by(what) {
                    self.count += 1;
                    if hits[what] {
                        self.owed = 0;
                    } else if messages.is_some_and(|messages| self.count >= messages) {
                        missed = Some(vec![self.owed, message.number]);
                        self.owed = 0;
                    }
                }
                // A message that keeps its own promise owes nothing; the first of several promises is the one that runs.
                if hits[after] {
                    self.applied = true;
                    if self.owed == 0 && (patterns[what].any || !hits[what]) {
                        self.owes(message);
                    }
                }
                missed
            }
            Kind::Never { after, what } => {
                let found = (self.owed != 0 && hits[what]).then(|| vec![self.owed, message.number]);
                if hits[after] && self.owed == 0 {
                    self.owes(message);
                    self.applied = true;
                }
                found
            }
            Kind::First { before, what } => {
                self.settled |= hits[what];
                self.applied |= hits[before];
                let found = (hits[before] && !self.settled).then(|| vec![message.number]);
                self.settled |= found.is_some();
                found
            }
            Kind::Silence { by, .. } => {
                if by.is(message.side) {
                    self.owed = 0;
                }
                // Customer and house wait for each other; an agent does not wait for a machine.
                let across = by == By::Customer || message.side == Side::Customer;
                let waits = by == By::Anyone || across && !by.is(message.side);
                if waits && self.owed == 0 {
                    self.applied = true;
                    self.settled = false;
                    self.owes(message);
                }
                None
            }
        }
    }
}
