//! The world around the cell: one calendar, and everything that people, providers and faults do on it.
//!
//! Three phases: faults strike and people act; all is healed and people are served; nobody says anything any more, and the floor must come
//! to rest by its deadlines alone. What the cell's nodes do stands in `cell.rs`. Same seed and same faults: same run, byte for byte.

use crate::core_rig::faults::{Fault, Mood, Order, Stage, What};
use crate::core_rig::judge::Judge;
use crate::core_rig::log::Log;
use crate::core_rig::node::Node;
use crate::core_rig::people::{People, Request, Sender};
use crate::core_rig::planted::Plant;
use crate::core_rig::setting::{self, NODES, Promise, Setting};
use crate::core_rig::trace::{Tally, Trace};
use tidegate_core::SEM_VERSION;
use tidegate_journal::rng::SplitMix64;
use tidegate_model::codec;
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::input::{Admin, EffectOutcome, EffectResult, EffectResults, Inbound, InboundAct, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Outcome, Output, SeatNotice};
use tidegate_model::port::Undelivered;
use tidegate_model::{EffectId, SeatId, Term, Timestamp};
use tidegate_sim::kernel::Calendar;

/// Entries between the end of all faults and the end of all talk.
const SERVED_FOR: u64 = 40;
/// Each phase is over within this span, and silence within so many entries.
const PHASE_MS_MAX: u64 = 7_200_000;
const SILENT_ENTRIES_MAX: u64 = 5_000;
/// How long an answer is waited for, from the cell and from a provider.
const PATIENCE_MS: u64 = 400;
const PROVIDER_PATIENCE_MS: u64 = 1_000;
/// Between two looks of the desks at their seats.
const REFRESH_MS: u64 = 2_000;

/// What happens at a moment.
#[derive(Clone, Debug)]
pub enum Event {
    /// Somebody of these people acts.
    Act(usize),
    /// A request, or a copy of it, reaches a node.
    Arrives { node: usize, request: usize },
    /// A file that a request names is on a second disk.
    Copied { node: usize, to: usize, request: usize, file: FileHash },
    /// Whoever sent it has waited long enough.
    Again { request: usize, sent: u32 },
    /// What the leader of a term has proposed is on a majority.
    Commit(Term),
    /// A node looks at the log.
    Wakes(usize),
    /// A node leads from now on.
    Elect { node: usize, ahead_ms: u64 },
    /// A deposed leader hears of it.
    Hears { node: usize, term: Term },
    /// A leader looks at a tenant's deadline.
    Due { node: usize, term: Term, floor: usize },
    /// Notices reach a desk.
    Notices { floor: usize, seat: SeatId, entry: u64, notices: Vec<SeatNotice> },
    /// An answer reaches who asked.
    Answer { request: usize, outcome: Outcome },
    /// A leader calls a provider.
    Attempt { node: usize, term: Term, floor: usize, effect: EffectId },
    /// It is known, or given up, how that went.
    Result { node: usize, floor: usize, effect: EffectId, result: EffectResult },
    /// Desks look at their seats.
    Refresh,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Faults,
    Served,
    Silent,
}

/// Messages that are lost, doubled and late, so many in a hundred, until a moment.
#[derive(Clone, Copy, Debug, Default)]
struct Storm {
    lost: u64,
    doubled: u64,
    late: u64,
    until: u64,
}

pub struct World {
    pub setting: Setting,
    pub plant: Option<Plant>,
    /// Those that have not struck yet.
    pub faults: Vec<Fault>,
    pub dice: SplitMix64,
    pub log: Log,
    pub nodes: Vec<Node>,
    pub people: Vec<People>,
    pub requests: Vec<Request>,
    pub judge: Judge,
    pub trace: Trace,
    pub tally: Tally,
    /// Whether a commit is on its way.
    pub commits: bool,
    calendar: Calendar<Event>,
    storm: Storm,
    mood: (Mood, u64),
    phase: Phase,
    /// When the phase began, and at which entry.
    since: (u64, u64),
    /// The last request that sets each tenant up: people come when it is answered.
    opening: Vec<usize>,
}

impl World {
    /// A cell without a leader, and operators who want their tenants set up.
    pub fn new(setting: Setting, faults: Vec<Fault>, plant: Option<Plant>, trace: Trace) -> Self {
        let start = Timestamp(1_000_000);
        let mut world = Self {
            judge: Judge::new(&setting, plant),
            nodes: setting.old.iter().map(|is_old| Node::new(setting.is_poisonous, *is_old, plant)).collect(),
            people: setting.floors.iter().map(People::new).collect(),
            dice: SplitMix64::new(setting.seed ^ 0x0077_0112),
            log: Log::default(),
            requests: Vec::new(),
            tally: Tally::default(),
            commits: false,
            calendar: Calendar::new(start),
            storm: Storm::default(),
            mood: (Mood::Well, 0),
            phase: Phase::Faults,
            since: (start.0, 0),
            opening: Vec::new(),
            setting,
            plant,
            faults,
            trace,
        };
        world.after(0, Event::Elect { node: 0, ahead_ms: 0 });
        world.after(REFRESH_MS, Event::Refresh);
        for floor in 0..world.people.len() {
            let of = world.setting.floors[floor];
            let mut entries = vec![world.encoded(floor, &Input::Admin(Admin::Limits(of.limits)))];
            entries.extend(world.people[floor].rig.bootstrap());
            entries.into_iter().for_each(|entry| world.ask(floor, entry));
            world.raises(floor, SEM_VERSION);
            let policy = world.encoded(floor, &Input::Admin(setting::policy(of.policy)));
            world.ask(floor, policy);
            world.opening.push(world.requests.len() - 1);
        }
        world
    }

    pub fn now(&self) -> u64 {
        self.calendar.now().0
    }

    pub fn after(&mut self, ms: u64, event: Event) {
        self.calendar.schedule(Timestamp(self.now() + ms), event);
    }

    pub fn encoded(&self, floor: usize, input: &Input<'_>) -> Vec<u8> {
        let mut bytes = Vec::new();
        codec::encode(&mut bytes, self.setting.floors[floor].people.tenant, input);
        bytes
    }

    /// Runs until the floor is at rest.
    ///
    /// # Errors
    /// The first thing that is wrong, in words.
    pub fn run(&mut self) -> Result<(), String> {
        while !self.is_at_rest() {
            let due = self.calendar.pop().ok_or("nothing is left to happen, and the floor is not at rest")?;
            self.trace.say(due.at, || format!("{:?}", due.event));
            self.happens(due.event)?;
            self.turn()?;
        }
        self.judge.rest(self.log.all())
    }

    fn happens(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Act(floor) => self.act(floor),
            Event::Arrives { node, request } => return self.arrives(node, request),
            Event::Copied { node, to, request, file } => {
                self.nodes[to].files.insert(file);
                return self.arrives(node, request);
            }
            Event::Again { request, sent } => {
                if self.requests[request].told.is_none() && self.requests[request].sent == sent {
                    self.send(request);
                }
            }
            Event::Commit(term) => return self.commit(term),
            Event::Wakes(node) => return self.wakes(node),
            Event::Elect { node, ahead_ms } => return self.elect(node, ahead_ms),
            Event::Hears { node, term } => self.hears(node, term),
            Event::Due { node, term, floor } => return self.due(node, term, floor),
            Event::Notices { floor, seat, entry, notices } => {
                let believes_all = self.plant == Some(Plant::DesksBelieveWhatComesLate);
                let desk = self.people[floor].desks.get_mut(&seat).ok_or("notices for a seat that nobody has")?;
                let news = desk.hear(entry, &notices, believes_all)?;
                self.react(floor, seat, news);
            }
            Event::Answer { request, outcome } => return self.answered(request, outcome),
            Event::Attempt { node, term, floor, effect } => return self.attempt(node, term, floor, effect),
            Event::Result { node, floor, effect, result } => return self.results(node, floor, effect, result),
            Event::Refresh => {
                self.after(REFRESH_MS, Event::Refresh);
                return self.refresh();
            }
        }
        Ok(())
    }

    /// Turns the phase when its time has come.
    fn turn(&mut self) -> Result<(), String> {
        let (entries, healed_at) = (self.log.committed(), self.setting.healed_at);
        let (since, from) = self.since;
        let next = match self.phase {
            Phase::Faults if entries >= healed_at => Phase::Served,
            Phase::Served if entries >= healed_at + SERVED_FOR => Phase::Silent,
            phase => phase,
        };
        if next != self.phase {
            (self.phase, self.since) = (next, (self.now(), entries));
            self.faults.clear();
            self.judge.is_healed = true;
            (self.storm, self.mood) = (Storm::default(), (Mood::Well, 0));
            self.nodes.iter_mut().for_each(|node| node.frozen_until = 0);
            if next == Phase::Served {
                self.nodes.iter_mut().for_each(|node| node.machines.knows = SEM_VERSION);
                (0..self.people.len()).for_each(|floor| self.raises(floor, SEM_VERSION));
            }
        } else if self.now() > since + PHASE_MS_MAX || (next == Phase::Silent && entries > from + SILENT_ENTRIES_MAX) {
            let ledgers: Vec<_> = (0..self.people.len()).filter_map(|floor| Some(self.judge.tenant(floor)?.ledger())).collect();
            return Err(format!("I5: {next:?} does not end: {ledgers:?}"));
        }
        Ok(())
    }

    fn is_at_rest(&self) -> bool {
        self.phase == Phase::Silent
            && self.log.in_flight() == 0
            && self.nodes.iter().all(|node| node.handled == self.log.committed())
            && self.people.iter().all(|people| people.connections.values().all(|connection| connection.waiting.is_empty()))
            && (0..self.people.len()).all(|floor| self.judge.is_at_rest(floor))
    }

    fn act(&mut self, floor: usize) {
        if self.phase == Phase::Silent {
            return;
        }
        let now = Timestamp(self.now());
        let rig = &mut self.people[floor].rig;
        rig.pass(now);
        let (_, entry) = rig.next();
        let next = rig.next_at();
        let entry = self.illustrated(floor, entry);
        self.ask(floor, entry);
        self.calendar.schedule(next.max(now), Event::Act(floor));
    }

    /// Somebody wants something of the cell.
    pub fn ask(&mut self, floor: usize, entry: Vec<u8>) {
        let (sender, request) = (Sender::of(&entry), self.requests.len());
        let connection = self.people[floor].connections.entry(sender).or_default();
        let number = connection.begun;
        connection.begun += 1;
        connection.waiting.push_back(request);
        let is_next = connection.waiting.len() == 1;
        self.requests.push(Request { floor, sender, number, entry, sent: 0, told: None });
        if is_next {
            self.send(request);
        }
    }

    /// The operator raises the version of the deciding code, once every replica knows it.
    fn raises(&mut self, floor: usize, version: u32) {
        let all_know = self.nodes.iter().all(|node| node.machines.knows >= version.min(SEM_VERSION));
        if all_know || self.plant == Some(Plant::RaisesTheVersionBeforeAllCan) {
            let entry = self.encoded(floor, &Input::Admin(Admin::Version(version)));
            self.ask(floor, entry);
        } else {
            self.tally.count("versions held back");
        }
    }

    /// One message in six is a picture.
    fn illustrated(&self, floor: usize, entry: Vec<u8>) -> Vec<u8> {
        let Ok(Input::Inbound(inbound)) = codec::decode(&entry).map(|entry| entry.input) else { return entry };
        if !matches!(inbound.act, InboundAct::Message { .. }) || inbound.event.0 % 6 != 0 {
            return entry;
        }
        let mut hash = FileHash::default();
        hash.0[..16].copy_from_slice(&inbound.event.0.to_le_bytes());
        let file = FileRef { hash, bytes: 1_000, media_type: "image/png", name: "receipt.png" };
        self.encoded(floor, &Input::Inbound(Inbound { act: InboundAct::File { file, late_s: 0 }, ..inbound }))
    }

    /// Sends a request to who is taken for the leader, and will send it again.
    fn send(&mut self, request: usize) {
        self.requests[request].sent += 1;
        let sent = self.requests[request].sent;
        let astray = self.dice.chance(10);
        let node = self.log.leader().filter(|_| !astray).unwrap_or(self.dice.below(NODES as u64) as usize);
        self.travels(Event::Arrives { node, request });
        self.after(PATIENCE_MS, Event::Again { request, sent });
    }

    /// A message goes out; it may be lost, come twice, and come late.
    pub fn travels(&mut self, message: Event) {
        let storm = if self.storm.until > self.now() { self.storm } else { Storm::default() };
        if self.dice.chance(storm.lost) {
            return self.tally.count("messages lost");
        }
        let is_doubled = self.dice.chance(storm.doubled);
        self.tally.add("messages doubled", u64::from(is_doubled));
        for _ in 0..1 + u64::from(is_doubled) {
            let late = if self.dice.chance(storm.late) { self.dice.below(3_000) } else { 0 };
            let ms = 1 + self.dice.below(6) + late;
            self.after(ms, message.clone());
        }
    }

    fn answered(&mut self, request: usize, outcome: Outcome) -> Result<(), String> {
        let Request { floor, sender, told: None, .. } = self.requests[request] else {
            self.tally.count("answers twice");
            return Ok(());
        };
        self.judge.told(floor, &self.requests[request].entry, outcome)?;
        self.requests[request].told = Some(outcome);
        self.tally.add("duplicates answered", u64::from(matches!(outcome, Outcome::Duplicate { .. })));
        if let Some(connection) = self.people[floor].connections.get_mut(&sender) {
            connection.waiting.pop_front();
            connection.answered += 1;
            if let Some(next) = connection.waiting.front().copied() {
                self.send(next);
            }
        }
        if self.opening[floor] == request {
            self.after(0, Event::Act(floor));
        }
        Ok(())
    }

    /// An agent acts on what is new on his desk.
    fn react(&mut self, floor: usize, seat: SeatId, news: Vec<SeatNotice>) {
        let now = Timestamp(self.now());
        let rig = &mut self.people[floor].rig;
        rig.pass(now);
        news.into_iter().for_each(|notice| rig.observe(&Output::Seat { seat, notice }));
    }

    /// Desks read their seats at the leader.
    pub fn refresh(&mut self) -> Result<(), String> {
        let leader = self.log.leader().filter(|node| self.speaks(*node));
        let Some(node) = leader.map(|node| &self.nodes[node]) else { return Ok(()) };
        let mut missed = Vec::new();
        for (floor, people) in self.people.iter_mut().enumerate() {
            let Some(tenant) = node.machines.tenants.get(&self.setting.floors[floor].people.tenant) else { continue };
            for (seat, desk) in &mut people.desks {
                let Some(snapshot) = tenant.seat_snapshot(*seat) else { continue };
                missed.push((floor, *seat, desk.read(node.handled, &snapshot)?));
            }
        }
        missed.into_iter().for_each(|(floor, seat, news)| self.react(floor, seat, news));
        Ok(())
    }

    /// A leader hands a message to the provider.
    fn attempt(&mut self, node: usize, term: Term, floor: usize, effect: EffectId) -> Result<(), String> {
        let now = self.now();
        let office = self.nodes[node].office.as_ref().filter(|office| office.term == term);
        let Some((office, row)) = office.and_then(|office| Some((office, office.outbox.get(&(floor, effect))?))) else {
            self.tally.count("attempts fenced");
            return Ok(());
        };
        let result = |result| Event::Result { node, floor, effect, result };
        if row.valid_until <= office.log_time(now) {
            self.after(0, result(EffectResult::InDoubt));
            return Ok(());
        }
        self.judge.sent(floor, effect)?;
        self.tally.count("messages sent");
        let soon = 5 + self.dice.below(30);
        let mood = if self.mood.1 > now { self.mood.0 } else { Mood::Well };
        match mood {
            Mood::Well => self.after(soon, result(EffectResult::Sent)),
            Mood::Refuses => self.after(soon, result(EffectResult::Failed(Undelivered::Refused))),
            Mood::Twice => (0..2).for_each(|time| self.after(soon + 90 * time, result(EffectResult::Sent))),
            Mood::Late | Mood::Silent => {
                if mood == Mood::Late {
                    let ms = PROVIDER_PATIENCE_MS + self.dice.below(70_000);
                    self.after(ms, result(EffectResult::Sent));
                }
                let given_up = match self.setting.floors[floor].promise {
                    Promise::AtMostOnce => result(EffectResult::InDoubt),
                    Promise::AtLeastOnce => Event::Attempt { node, term, floor, effect },
                };
                self.after(PROVIDER_PATIENCE_MS, given_up);
            }
        }
        Ok(())
    }

    /// A result goes into the log, by whoever leads now.
    fn results(&mut self, node: usize, floor: usize, effect: EffectId, result: EffectResult) -> Result<(), String> {
        let node = if self.nodes[node].office.is_some() { Some(node) } else { self.log.leader() };
        let Some(node) = node.filter(|node| self.speaks(*node)) else { return Ok(()) };
        let packed = codec::pack_effect_results(&[EffectOutcome { effect, result }]);
        let entry = self.encoded(floor, &Input::Effects(EffectResults { packed: &packed }));
        self.propose(node, floor, entry, None)
    }

    /// An entry has come so far: faults that wait for it strike.
    pub fn reaches(&mut self, entry: u64, stage: Stage) -> Result<(), String> {
        while let Some(place) = self.faults.iter().position(|fault| (fault.entry, fault.stage) == (entry, stage)) {
            let fault = self.faults.remove(place);
            self.trace.say(self.calendar.now(), || format!("strikes: {fault:?}"));
            self.strikes(fault.what)?;
        }
        Ok(())
    }

    fn strikes(&mut self, what: What) -> Result<(), String> {
        let now = self.now();
        match what {
            What::Depose { survivors, gap_ms, unaware_ms, ahead_ms } => self.depose(survivors, gap_ms, unaware_ms, ahead_ms),
            What::Snapshot { node } => {
                self.tally.count("snapshots");
                self.nodes[node].keep();
            }
            What::Restart { node, from } => {
                self.tally.count("restarts");
                if self.log.leader() == Some(node) {
                    self.depose(2, 300, 0, 0);
                }
                self.starts_again(node, from);
            }
            What::Freeze { node, ms } => self.nodes[node].frozen_until = now + ms,
            What::Leap { ms } => self.set_clock(|log_time| log_time + ms),
            What::Back { ms } => self.set_clock(|log_time| log_time - ms),
            What::Storm { lost, doubled, late, ms } => self.storm = Storm { lost, doubled, late, until: now + ms },
            What::Provider { mood, ms } => self.mood = (mood, now + ms),
            What::Order { floor, order } => {
                let limits = self.setting.floors[floor].limits;
                let act = match order {
                    Order::Version(version) => {
                        self.raises(floor, version);
                        return Ok(());
                    }
                    Order::Policy(number) => setting::policy(number),
                    Order::MoreRoom => Admin::Limits(Limits { engagements: 128, effects: 128, ..limits }),
                    Order::LessRoom => Admin::Limits(Limits { engagements: 1, ..limits }),
                };
                let entry = self.encoded(floor, &Input::Admin(act));
                self.ask(floor, entry);
            }
        }
        Ok(())
    }

    fn set_clock(&mut self, to: impl Fn(u64) -> u64) {
        self.tally.count("clocks set");
        if let Some(office) = self.log.leader().and_then(|node| self.nodes[node].office.as_mut()) {
            office.clock.0 = to(office.clock.0);
        }
    }
}
