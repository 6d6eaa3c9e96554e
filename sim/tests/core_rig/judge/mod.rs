//! The judge: it reads the log as it is committed, with machines of its own, and holds every invariant of the design against it.
//!
//! One file an invariant or a small group, each naming its source. An [`Invariant`] hears every output of one tenant in order, beside a
//! naive [`Book`] of who has what; replicas, providers and people's own memories are compared with what stands in the log. What the judge
//! cannot see: time that passes for real, and disks.

mod answers;
mod apart;
mod book;
mod effects;
mod idle;
mod owners;
mod replicas;
mod threads;

use crate::core_rig::log::Record;
use crate::core_rig::machines::{self, Machines};
use crate::core_rig::planted::Plant;
use crate::core_rig::setting::{GOLD_HEAD_START, PREFERRED_FOR, Promise, Setting, has_one_step};
use book::Book;
use std::collections::BTreeMap;
use tidegate_core::Tenant;
use tidegate_harness::audit::auditor::Auditor;
use tidegate_harness::audit::liveness::Liveness;
use tidegate_harness::audit::order::{Answers, Order};
use tidegate_model::codec::{self, Entry};
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Outcome, Output};
use tidegate_model::{EffectId, Millis, Seq, TenantId, Term, Timestamp};

/// Offers that are out at once are fewer.
const AMPLE_TABLES: u32 = 64;
/// Fuel with which every input is decided before the next one comes.
const AMPLE_FUEL: u32 = 2_048;

/// An entry that is about to be handled.
pub struct Moment<'a> {
    pub entry: Entry<'a>,
    pub bytes: &'a [u8],
    /// How long nobody had led, at a tenant's first entry of a term.
    pub gap: Millis,
}

/// Something that must hold for one tenant.
pub trait Invariant {
    fn entry(&mut self, _: &Moment<'_>) {}

    /// The next output; the book does not hold it yet.
    fn hear(&mut self, output: &Output, book: &Book) -> Result<(), String>;

    /// A number for the effects that are open.
    fn rows(&self) -> u64 {
        0
    }

    /// Nobody has said anything for long, and so many contacts are left in queues.
    fn rested(&mut self, _: &Book, _waiting: u64) -> Result<(), String> {
        Ok(())
    }
}

struct Floor {
    id: TenantId,
    promise: Promise,
    book: Book,
    invariants: Vec<Box<dyn Invariant>>,
    /// While the policy allows it, and where fuel suffices.
    order: Option<Order>,
    /// For an order that begins later.
    answers: Answers,
    idle: idle::Idle,
    liveness: Liveness,
    is_fed: bool,
    /// Whether its tables have a place for every offer.
    is_ample: bool,
    term: Term,
}

pub struct Judge {
    straight: Machines,
    floors: Vec<Floor>,
    replicas: replicas::Replicas,
    told: apart::Told,
    answered: BTreeMap<(TenantId, u128), Vec<Outcome>>,
    asked: BTreeMap<Seq, u128>,
    sent: BTreeMap<(usize, EffectId), u32>,
    term: Term,
    gap: Millis,
    last_at: Timestamp,
    is_poisonous: bool,
    /// Faults have stopped.
    pub is_healed: bool,
}

/// Whether no effect is open, and every open contact stands in a queue without an offer, or waits for room in one.
fn only_waits(tenant: &Tenant) -> bool {
    let (ledger, queued) = (tenant.ledger(), tenant.queues().iter().map(|queue| u64::from(queue.waiting)).sum::<u64>());
    let is_full = || tenant.pressure().iter().any(|(table, used, limit)| *table == "tickets" && used >= limit);
    ledger.open() == ledger.waiting && tenant.open_effects().is_empty() && (ledger.waiting == queued || is_full())
}

impl Judge {
    pub fn new(setting: &Setting, plant: Option<Plant>) -> Self {
        let floor = |floor: &crate::core_rig::setting::Floor| Floor {
            id: floor.people.tenant,
            promise: floor.promise,
            book: Book::default(),
            invariants: vec![
                Box::new(Auditor::default()),
                Box::new(answers::Answers::default()),
                Box::new(threads::Threads::default()),
                Box::new(effects::Effects::default()),
            ],
            order: None,
            answers: Answers::default(),
            idle: idle::Idle::default(),
            liveness: Liveness::default(),
            is_ample: !setting.is_poisonous && floor.limits.engagements.min(floor.limits.effects) >= AMPLE_TABLES,
            is_fed: floor.limits.fuel >= AMPLE_FUEL,
            term: Term(0),
        };
        Self {
            straight: Machines::new(setting.is_poisonous, plant),
            floors: setting.floors.iter().map(floor).collect(),
            replicas: replicas::Replicas::default(),
            told: apart::Told::default(),
            answered: BTreeMap::new(),
            asked: BTreeMap::new(),
            sent: BTreeMap::new(),
            term: Term(0),
            gap: Millis(0),
            last_at: Timestamp(0),
            is_poisonous: setting.is_poisonous,
            is_healed: false,
        }
    }

    pub fn tenant(&self, floor: usize) -> Option<&Tenant> {
        self.straight.tenants.get(&self.floors[floor].id)
    }

    /// Whether the tenant has nothing left to do: whoever is still there stands in a queue that no ready agent could serve.
    pub fn is_at_rest(&self, floor: usize) -> bool {
        self.tenant(floor).is_some_and(|tenant| {
            let works = tenant.next_deadline().is_some_and(|at| at <= tenant.now());
            only_waits(tenant) && !works && self.floors[floor].liveness.is_settled()
        })
    }

    /// An entry is on a majority: what comes of it goes into `said`.
    ///
    /// # Errors
    /// What of it may not be.
    pub fn commit(&mut self, seq: u64, record: &Record, said: &mut Vec<Output>) -> Result<(), String> {
        if record.term > self.term {
            (self.term, self.gap) = (record.term, record.at.since(self.last_at));
        }
        self.last_at = self.last_at.max(record.at);
        let entry = codec::decode(&record.bytes).map_err(|error| error.to_string())?;
        let floor = &mut self.floors[record.floor];
        let gap = if floor.term < record.term { self.gap } else { Millis(0) };
        floor.term = record.term;
        let moment = Moment { entry, bytes: &record.bytes, gap };
        floor.invariants.iter_mut().for_each(|invariant| invariant.entry(&moment));
        floor.idle.entry(&moment);
        floor.answers.input(&entry.input);
        floor.book.input(entry.seq, &entry.input);
        if let Input::Admin(Admin::Policy { hash, .. }) = &entry.input {
            let begins = self.straight.tenants.get(&floor.id);
            let knows = begins.is_some_and(|t| t.ledger().offered == 0) && has_one_step(hash) && floor.is_fed;
            floor.order = knows.then(|| Order::new(GOLD_HEAD_START, PREFERRED_FOR).knowing(floor.answers.clone()));
        }
        if let Some(order) = &mut floor.order {
            Invariant::entry(order, &moment);
        }
        self.asked.extend(apart::key(&entry.input).map(|key| (entry.seq, key)));
        self.straight.handle(&entry, said);
        if let Some(panic) = machines::surprise() {
            return Err(format!("a decision panicked: {panic}"));
        }
        for output in said.iter() {
            let heard = floor.invariants.iter_mut().try_for_each(|invariant| invariant.hear(output, &floor.book));
            heard
                .and_then(|()| floor.order.as_mut().map_or(Ok(()), |order| order.hear(output)))
                .map_err(|wrong| format!("{wrong}\n    at {output:?}"))?;
            floor.idle.hear(output);
            floor.answers.hear(output);
            floor.book.hear(output);
            if let Output::Reply { seq, outcome } = output
                && let Some(key) = self.asked.remove(seq)
            {
                self.answered.entry((floor.id, key)).or_default().push(*outcome);
            }
        }
        let Some(tenant) = self.straight.tenants.get(&floor.id) else { return Ok(()) };
        tenant.check().map_err(str::to_owned)?;
        if !tenant.ledger().balanced() {
            return Err(format!("ledger: {:?}", tenant.ledger()));
        }
        if !self.is_poisonous && tenant.ledger().poisoned > 0 {
            return Err("a decision was poisoned, and nobody had planted anything".into());
        }
        // The first entry of a term fires no deadline: offers are lengthened first.
        let is_done = tenant.next_deadline().is_none_or(|at| at > tenant.now());
        if let Some(order) = floor.order.as_ref().filter(|_| floor.is_ample && is_done) {
            floor.idle.holds(tenant.now(), order, &floor.book)?;
        }
        if self.is_healed {
            floor.liveness.check(tenant)?;
        }
        let rows = floor.invariants.iter().map(|invariant| invariant.rows()).sum();
        self.replicas.mark(seq, tenant, rows);
        Ok(())
    }

    /// A node has handled an entry.
    pub fn handled(&self, node: usize, seq: u64, machines: &Machines) -> Result<(), String> {
        self.replicas.agrees(node, seq, machines)
    }

    /// A new leader begins to speak behind this entry, and finds these effects open.
    pub fn begins(&self, seq: u64, floor: usize, rows: impl Iterator<Item = EffectId>) -> Result<(), String> {
        self.replicas.finds_open(seq, self.floors[floor].id, rows)
    }

    /// Somebody was told an answer: it must stand in the log by now (I14).
    pub fn told(&mut self, floor: usize, entry: &[u8], outcome: Outcome) -> Result<(), String> {
        let input = codec::decode(entry).map_err(|error| error.to_string())?.input;
        let id = self.floors[floor].id;
        let stands = apart::key(&input).is_none_or(|key| self.answered.get(&(id, key)).is_some_and(|said| said.contains(&outcome)));
        if !stands {
            return Err(format!("I14: {outcome:?} was told, and nothing of it is on a majority: {input:?}"));
        }
        self.told.hear(id, &input, outcome);
        Ok(())
    }

    /// A provider has got a message: at most once where that is the promise (I15).
    pub fn sent(&mut self, floor: usize, effect: EffectId) -> Result<(), String> {
        let count = self.sent.entry((floor, effect)).or_default();
        *count += 1;
        match self.floors[floor].promise {
            Promise::AtMostOnce if *count > 1 => Err(format!("I15: {effect:?} left {count} times and may leave once")),
            _ => Ok(()),
        }
    }

    /// Nobody has said anything for long: nothing may be open but contacts that wait, and the log says all of it again.
    pub fn rest(&mut self, log: &[Record]) -> Result<(), String> {
        for (at, floor) in self.floors.iter_mut().enumerate() {
            let Some(tenant) = self.straight.tenants.get(&floor.id) else { continue };
            floor.invariants.iter_mut().try_for_each(|invariant| invariant.rested(&floor.book, tenant.ledger().open()))?;
            if !only_waits(tenant) {
                return Err(format!("I5: at rest and still open: {:?}, {:?}", tenant.ledger(), tenant.open_effects()));
            }
            self.told.stands_in(log, at, tenant, Machines::new(self.is_poisonous, self.straight.plant))?;
        }
        Ok(())
    }
}
