//! A [`Centre`] for unit tests, whose contents a test sets.

use crate::centre::{ActivePolicy, Centre, Contact, Person, PersonId, Queue, Recorded, StatePeriod, Volume};
use crate::error::{Error, Result};
use jiff::tz::TimeZone;
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use tidegate_core::policy::WholePolicy;

/// Two queues, each of which needs the skill of its name.
const POLICY: &str = r#"name = "shop"
default_queue = "sales"
default_class = "all"
skills = ["sales", "support"]
class = [{ name = "all" }]
queue = [
  { name = "sales", step = [{ name = "sales", requires = { sales = 1 } }] },
  { name = "support", step = [{ name = "support", requires = { support = 1 } }] },
]
"#;

pub(crate) struct FakeCentre(Mutex<Contents>);

pub(crate) struct Contents {
    pub(crate) zone: Option<String>,
    pub(crate) policy: String,
    /// The acceptable wait of the queues that do not have 20 s.
    pub(crate) within_ms: BTreeMap<String, i64>,
    pub(crate) people: Vec<Person>,
    /// At any interval that is no longer than the one asked for.
    pub(crate) volumes: Vec<Volume>,
    pub(crate) contacts: Vec<Contact>,
    pub(crate) periods: Vec<StatePeriod>,
    pub(crate) live: Vec<StatePeriod>,
    /// The time for which the history is complete.
    pub(crate) known: Range<i64>,
    pub(crate) peak_plans_until_ms: BTreeMap<String, i64>,
    pub(crate) may_act: bool,
}

impl FakeCentre {
    /// With the people `p1`, `p2` and so on, named `Agent 1` and so on, who have both skills.
    pub(crate) fn new(people: usize) -> Arc<Self> {
        let person = |number| Person {
            id: PersonId(format!("p{number}")),
            name: format!("Agent {number}"),
            skills: [("sales".to_owned(), 5), ("support".to_owned(), 5)].into(),
            units: 1,
            ..Person::default()
        };
        Arc::new(Self(Mutex::new(Contents {
            zone: Some("UTC".to_owned()),
            policy: POLICY.to_owned(),
            within_ms: BTreeMap::new(),
            people: (1..=people).map(person).collect(),
            volumes: Vec::new(),
            contacts: Vec::new(),
            periods: Vec::new(),
            live: Vec::new(),
            known: 0..i64::MAX,
            peak_plans_until_ms: BTreeMap::new(),
            may_act: true,
        })))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Contents> {
        self.0.lock()
    }

    fn recorded<T>(&self, rows: Vec<T>, from_ms: i64, to_ms: i64) -> Recorded<T> {
        let known = self.lock().known.clone();
        let from_ms = from_ms.max(known.start).min(to_ms);
        Recorded { rows, from_ms, until_ms: to_ms.min(known.end).max(from_ms) }
    }

    fn check_may_act(&self) -> Result<()> {
        if self.may_act() { Ok(()) } else { Err(Error::forbidden()) }
    }
}

impl Centre for FakeCentre {
    fn zone(&self) -> Result<Option<String>> {
        Ok(self.lock().zone.clone())
    }

    fn policy(&self) -> Result<ActivePolicy> {
        let contents = self.lock();
        let policy = WholePolicy::parse("policy.toml", &contents.policy).expect("a valid policy");
        let names = policy.queues.iter().map(|queue| queue.name.clone());
        let within_ms = |name: &String| contents.within_ms.get(name).copied().unwrap_or(20_000);
        let queues =
            names.map(|name| Queue { within_ms: within_ms(&name), name, weight: 1, mail_within_ms: None, percent: 80 }).collect();
        Ok(ActivePolicy {
            text: contents.policy.clone(),
            policy,
            queues,
            peak_plans_until_ms: contents.peak_plans_until_ms.clone(),
        })
    }

    fn people(&self) -> Result<Vec<Person>> {
        Ok(self.lock().people.clone())
    }

    fn volumes(&self, from_ms: i64, to_ms: i64, interval_s: u32, _: &TimeZone) -> Result<Recorded<Volume>> {
        let mut sums = BTreeMap::new();
        for row in self.lock().volumes.iter().filter(|row| (from_ms..to_ms).contains(&row.start_ms)) {
            let start_ms = row.start_ms - (row.start_ms - from_ms) % (i64::from(interval_s) * 1_000);
            let empty = Volume { queue: row.queue.clone(), channel: row.channel.clone(), start_ms, ..Volume::default() };
            let sum = sums.entry((start_ms, row.queue.clone(), row.channel.clone())).or_insert(empty);
            sum.offered += row.offered;
            sum.answered += row.answered;
            sum.answered_within += row.answered_within;
            sum.undecided += row.undecided;
            sum.abandoned += row.abandoned;
            sum.handled += row.handled;
            sum.handle_s += row.handle_s;
        }
        Ok(self.recorded(sums.into_values().collect(), from_ms, to_ms))
    }

    fn contacts(&self, from_ms: i64, to_ms: i64) -> Result<Vec<Contact>> {
        Ok(self.lock().contacts.iter().filter(|contact| (from_ms..to_ms).contains(&contact.entered_ms)).cloned().collect())
    }

    fn state_periods(&self, from_ms: i64, to_ms: i64) -> Result<Recorded<StatePeriod>> {
        let cut =
            |row: &StatePeriod| StatePeriod { from_ms: row.from_ms.max(from_ms), until_ms: row.until_ms.min(to_ms), ..row.clone() };
        let mut rows: Vec<_> = self.lock().periods.iter().map(cut).filter(|row| row.from_ms < row.until_ms).collect();
        rows.sort_by_key(|row| row.from_ms);
        Ok(self.recorded(rows, from_ms, to_ms))
    }

    fn live_states(&self) -> Result<Vec<StatePeriod>> {
        Ok(self.lock().live.clone())
    }

    fn may_act(&self) -> bool {
        self.lock().may_act
    }

    fn set_skills(&self, person: &PersonId, skills: &BTreeMap<String, u8>) -> Result<()> {
        self.check_may_act()?;
        self.lock().people.iter_mut().find(|one| one.id == *person).expect("a known person").skills.clone_from(skills);
        Ok(())
    }

    fn switch_peak_plan(&self, name: &str, until_ms: i64) -> Result<()> {
        self.check_may_act()?;
        self.lock().peak_plans_until_ms.insert(name.to_owned(), until_ms);
        Ok(())
    }
}
