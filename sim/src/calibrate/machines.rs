//! What AI agents did in a node's log, fitted in the fields of a scenario's `[[ai]]`.
//!
//! A machine says what a contact was about when it wraps up, so its figures stand by intent: which share it contained, how long it took for that and until a
//! hand-over, who came again. [`Watch`] looks on while a log is replayed; [`fit`] makes the figures, with intervals, and a pool for the twin.
//! People's time with what was handed over stands beside their time with what no machine had: what is left to them is harder, or they know more
//! already.
//!
//! It refuses to know the names of intents, and to guess: a share of nobody, and a return whose seven days are not over, are sentences in what could
//! not be identified.

use super::fit::Unidentified;
use super::scenario::span;
use super::stats::{Estimate, Z95};
use crate::scenario::{AiPool, QUESTIONS_MAX, Spread};
use crate::twin::Witness;
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_core::payload;
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::Output;
use tidegate_model::policy::AI_SKILL;
use tidegate_model::{Millis, ReasonName, SeatId, TenantId, Timestamp};
use tidegate_outcomes::{Book, KEPT_MAX, Machines, Share, Spans, Work};

/// Contacts below which an intent has no figures of its own.
pub const MIN_CONTACTS: u64 = 30;

/// Machines' work in a log.
#[derive(Debug, Default)]
pub struct Watch {
    books: BTreeMap<TenantId, Book>,
    units: BTreeMap<(TenantId, SeatId), u64>,
    last: Timestamp,
}

impl Witness for Watch {
    fn entry(&mut self, entry: &Entry<'_>) {
        // The acceptable wait is in no figure that is read here.
        let book = self.books.entry(entry.tenant).or_insert_with(|| Book::new(Millis(0), KEPT_MAX));
        book.entry(&entry.input);
        self.last = self.last.max(entry.at);
        if let Input::Admin(Admin::Agent { seat, profile }) = entry.input
            && let Some(profile) = payload::read_agent(profile)
        {
            let is_machine = profile.skills.iter().any(|skill| skill.skill == AI_SKILL);
            self.units.insert((entry.tenant, seat), if is_machine { u64::from(profile.units) } else { 0 });
        }
    }

    fn output(&mut self, entry: &Entry<'_>, output: &Output) {
        if let Some(book) = self.books.get_mut(&entry.tenant) {
            book.output(output);
        }
    }
}

impl Watch {
    /// What was seen, of all tenants together; `named` knows intents by their symbols. `None` where no machine had a contact.
    pub fn fit(&self, named: impl Fn(ReasonName) -> String) -> Option<FittedMachines> {
        let mut all = Machines::default();
        self.books.values().for_each(|book| all.add(&book.machines(self.last, Timestamp(0))));
        fit(&all, self.units.values().sum(), named)
    }
}

/// What machines did, fitted.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct FittedMachines {
    /// All contacts that a machine had.
    pub all: FittedIntent,
    /// By intent, the most frequent first.
    pub intents: Vec<FittedIntent>,
    /// People's time with what a machine handed over, as a factor on their time with what no machine had.
    pub residual_handle: Option<Estimate>,
    /// The same as a scenario takes it; its demands are the intents. `None` where the machine contained next to nothing.
    pub pool: Option<AiPool>,
    /// What the log cannot say.
    pub unidentified: Vec<Unidentified>,
}

/// What machines did with contacts about one thing. Spans are means in seconds.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct FittedIntent {
    /// Its name.
    pub name: String,
    /// Contacts.
    pub contacts: u64,
    /// The share that no person had to go on with. Hang-ups are among them: who came again stands beside it.
    pub containment: Estimate,
    /// The share of the contained who came again within a day, and within seven, of those that ended longer ago.
    pub repeats_24h: Option<Estimate>,
    /// Within seven days.
    pub repeats_7d: Option<Estimate>,
    /// How long a contained conversation lasted.
    pub latency_s: Option<Estimate>,
    /// How long until one was handed over.
    pub hand_over_after_s: Option<Estimate>,
    /// How long people then had it.
    pub people_then_s: Option<Estimate>,
    /// The share that was handed over because it was not sure of an answer,
    pub unsure: Estimate,
    /// and because it might ask no more at that time.
    pub over_budget: Estimate,
}

fn mean(spans: &Spans) -> Option<Estimate> {
    let (mean, deviation) = spans.spread_s()?;
    Some(Estimate::non_negative(mean, deviation / (spans.n as f64).sqrt(), spans.n))
}

fn share(share: Share) -> Option<Estimate> {
    (share.of > 0).then(|| Estimate::share(share.n, share.of))
}

impl FittedIntent {
    fn of(name: String, work: &Work) -> Self {
        let contained = &work.containment;
        Self {
            name,
            contacts: contained.had,
            containment: Estimate::share(contained.contained, contained.had),
            repeats_24h: share(contained.repeats.within_24h),
            repeats_7d: share(contained.repeats.within_7d),
            latency_s: mean(&work.contained_for),
            hand_over_after_s: mean(&work.handed_over_after),
            people_then_s: mean(&work.people_then),
            unsure: Estimate::share(work.unsure, contained.had),
            over_budget: Estimate::share(work.over_budget, contained.had),
        }
    }
}

/// Log-normal by mean and deviation: lengths of conversations are skewed.
fn spread(spans: &Spans) -> Option<Spread> {
    let (mean, deviation) = spans.spread_s().filter(|(mean, _)| *mean > 0.0)?;
    let cv = deviation / mean;
    Some(if cv > 0.0 { Spread::LogNormal { mean: span(mean), cv } } else { Spread::Constant { value: span(mean) } })
}

/// The ratio of two means, with the interval of its logarithm (delta method).
fn ratio(of: &Spans, to: &Spans) -> Option<Estimate> {
    let ((above, above_sd), (below, below_sd)) = (of.spread_s()?, to.spread_s()?);
    if of.n.min(to.n) < MIN_CONTACTS || above <= 0.0 || below <= 0.0 {
        return None;
    }
    let part = |cv: f64, n: u64| cv * cv / n as f64;
    let error = (part(above_sd / above, of.n) + part(below_sd / below, to.n)).sqrt();
    let value = above / below;
    Some(Estimate { value, ci95: [value * libm::exp(-Z95 * error), value * libm::exp(Z95 * error)], n: of.n })
}

/// Messages that a customer wrote to a machine, on average; one at least, or there was nothing to answer.
fn questions(all: u64, contacts: u64) -> u16 {
    u16::try_from((2 * all + contacts) / (2 * contacts.max(1))).unwrap_or(u16::MAX).clamp(1, QUESTIONS_MAX)
}

/// Fits what machines with so many `slots` did. `None` where they had no contact.
pub fn fit(machines: &Machines, slots: u64, named: impl Fn(ReasonName) -> String) -> Option<FittedMachines> {
    let all = machines.all();
    if all.containment.had == 0 {
        return None;
    }
    let mut unidentified = Vec::new();
    let mut say = |what: String, why: String| unidentified.push(Unidentified { what, why });
    let mut intents: Vec<FittedIntent> =
        machines.intents.iter().map(|(intent, work)| FittedIntent::of(named(*intent), work)).collect();
    intents.sort_by(|a, b| b.contacts.cmp(&a.contacts).then_with(|| a.name.cmp(&b.name)));
    let (known, rare): (Vec<_>, Vec<_>) = intents.into_iter().partition(|intent| intent.contacts >= MIN_CONTACTS);
    if !rare.is_empty() {
        let contacts: u64 = rare.iter().map(|intent| intent.contacts).sum();
        let what = format!("{} intents of an AI agent", rare.len());
        say(what, format!("fewer than {MIN_CONTACTS} contacts each, {contacts} together; they count in the overall metrics"));
    }
    if all.containment.repeats.within_7d.of == 0 {
        say(
            "who comes again after an AI agent".to_owned(),
            "no contained contact ended more than seven days before the log".to_owned(),
        );
    }
    let residual_handle = ratio(&all.people_then, &machines.people_alone);
    if residual_handle.is_none() {
        let (then, alone) = (all.people_then.n, machines.people_alone.n);
        let why = format!("people ended {then} contacts that it had and {alone} that none had; {MIN_CONTACTS} of each are needed");
        say("how much harder is what an AI agent hands over".to_owned(), why);
    }
    say(
        "what another threshold of an AI agent's confidence would do".to_owned(),
        "a log has no confidences; `tidegate answers try FAQ --log LOG --json` gives them by intent".to_owned(),
    );
    let latency = spread(&all.contained_for);
    if latency.is_none() {
        say("how long an AI agent takes".to_owned(), "fewer than two contained contacts".to_owned());
    }
    let pool = latency.map(|latency| AiPool {
        name: "ai".to_owned(),
        slots: u32::try_from(slots).unwrap_or(u32::MAX).max(1),
        containment: known.iter().map(|intent| (intent.name.clone(), intent.containment.value)).collect(),
        confidence: BTreeMap::new(),
        threshold: 0.0,
        requests_per_minute: 0,
        tokens_per_minute: 0,
        questions: questions(all.questions, all.containment.had),
        tokens: 0,
        latency,
        hand_over_after: spread(&all.handed_over_after),
        residual_handle: residual_handle.map_or(1.0, |factor| factor.value),
        repeats: all.containment.repeats.within_7d.rate().unwrap_or(0.0),
        repeats_after: spread(&all.again_after),
        outage: Vec::new(),
    });
    Some(FittedMachines { all: FittedIntent::of("all".to_owned(), &all), intents: known, residual_handle, pool, unidentified })
}

impl FittedMachines {
    /// Puts in what the agents' configuration allows them to ask in a minute, all together; 0 for no limit.
    #[must_use]
    pub fn allowed(mut self, requests_per_minute: u32) -> Self {
        self.pool.iter_mut().for_each(|pool| pool.requests_per_minute = requests_per_minute);
        self
    }

    /// The pool as a scenario's `[[ai]]`; empty without one.
    ///
    /// # Errors
    /// Never seen: numbers and names can be written.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        #[derive(Serialize)]
        struct Part<'a> {
            ai: Vec<&'a AiPool>,
        }
        toml::to_string(&Part { ai: self.pool.iter().collect() })
    }
}
