//! A floor played to the whole `Tenant`: what bench `kernel` measures beside the loop, the kernel and the `Distributor`.
//!
//! Everything that people do is an input, as it is in a node's log: a customer asks in a conversation of his own, the agent's desk
//! accepts each offer, ends and wraps up; who is tired of waiting leaves; time is told by a tick whenever the machine asks for
//! one. Events and commands carry ids, so repeats are looked for. Streams, draws and the order of what falls on one millisecond
//! are the floor's ([`tidegate_sim::floor`]), so that it must come to the same [`Counts`] and the same decisions. Not included:
//! messages within a conversation, the log's codec and the disk. It holds for scenarios with one demand and one group.

use tidegate_core::{Guard, SEM_VERSION, Tenant, payload};
use tidegate_matcher::guard::catch_plan;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Chain, Output, SeatNotice};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::record::ContactRecord;
use tidegate_model::{
    AccountId, ClaimId, CommandId, ConversationId, CustomerId, EventId, Level, OfferId, ReasonName, SeatId, Seq, TenantId,
    Timestamp,
};
use tidegate_sim::floor::{Happened, Setup};
use tidegate_sim::kernel::{Agenda, EntryId, Purpose, Stream, Streams};
use tidegate_sim::report::{Counts, Passage, Tally};
use tidegate_sim::workload::{ArrivalStream, BusyDay, Intensity, Sampler, whole_ms};

const ACCOUNT: AccountId = AccountId(1);

const PATIENCE: u8 = 0;
const END: u8 = 1;

/// What came of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Played {
    /// By exit and wait.
    pub counts: Counts,
    /// Over every decision: when, whom, with whom.
    pub decisions: u64,
    /// Inputs handled, ticks included.
    pub inputs: u64,
    /// Of these, ticks.
    pub ticks: u64,
}

/// The same chain over what the floor's distributor decided.
pub fn decisions_of_floor(setup: &Setup, seed: u64) -> u64 {
    let mut chain = Chain::default();
    setup.replicate_observed(seed, 0, &mut setup.tallies(), &mut |happened| {
        if let Happened::Meets { at_ms, contact, agent } = happened {
            decided(&mut chain, at_ms, contact, u64::from(agent) + 1);
        }
    });
    chain.0
}

fn decided(chain: &mut Chain, at_ms: u64, contact: u64, seat: u64) {
    chain.word(at_ms);
    chain.word(contact << 24 | seat);
}

/// A customer from asking to the end of the wrap-up.
#[derive(Clone, Copy)]
struct Customer {
    conversation: ConversationId,
    handle_ms: u64,
    /// Who has him, and by which claim; [`SeatId::NONE`] while he waits.
    seat: SeatId,
    claim: ClaimId,
    /// The entry of the agenda that counts.
    due: EntryId,
}

struct Floor {
    tenant: Tenant,
    agenda: Agenda,
    customers: Vec<Customer>,
    free: Vec<u32>,
    offers: Vec<(SeatId, OfferId)>,
    tally: Tally,
    chain: Chain,
    seq: u64,
    ids: u128,
    ticks: u64,
}

/// Plays replication 0 of a seed until everybody has left.
pub fn play(setup: &Setup, seed: u64) -> Played {
    let mut floor = Floor::open(setup);
    let scenario = setup.scenario();
    let demand = &scenario.demand[0];
    let arrivals = demand.arrivals.as_ref().expect("a demand that comes");
    let patience = Sampler::new(demand.patience.as_ref().expect("a demand with patience")).expect("checked");
    let handle = Sampler::new(&demand.handle).expect("checked");
    let streams = Streams::seeded(seed);
    let stream = |purpose| Stream::new(streams.for_(purpose, 0), false);
    let (mut patiences, mut handles) = (stream(Purpose::Patience), stream(Purpose::Handle));
    let intensity = Intensity::new(arrivals, scenario.length.ms(), &BusyDay::usual());
    let mut arrivals = ArrivalStream::new(intensity, Vec::new(), stream(Purpose::Arrivals));
    let mut next = arrivals.next_ms();
    loop {
        let due = floor.agenda.next_time().map(|at| at.0);
        match (due, next) {
            (Some(due), coming) if coming.is_none_or(|at| due <= at) => floor.entry(),
            (_, Some(at)) => {
                let patience_ms = whole_ms(patience.sample(&mut patiences));
                floor.arrives(at, whole_ms(handle.sample(&mut handles)), patience_ms);
                next = arrivals.next_ms();
            }
            (_, None) => break,
        }
    }
    Played { counts: *floor.tally.counts(), decisions: floor.chain.0, inputs: floor.seq, ticks: floor.ticks }
}

impl Floor {
    /// The tenant with its policy and its agents at their desks.
    fn open(setup: &Setup) -> Self {
        let group = &setup.scenario().group[0];
        let agents = group.staffing.agents.expect("agents by number");
        // At load 1 and a minute each, an agent brings 60 conversations an hour, and the policy keeps them an hour.
        let limits = Limits { conversations: Limits::SMALL.conversations.max(64 * agents), ..Limits::SMALL };
        let mut floor = Self {
            tenant: Tenant::new(TenantId(1), limits, Guard(catch_plan)),
            agenda: Agenda::new(),
            customers: Vec::new(),
            free: Vec::new(),
            offers: Vec::new(),
            tally: setup.tallies().remove(0),
            chain: Chain::default(),
            seq: 0,
            ids: 0,
            ticks: 0,
        };
        let account = AccountProfile::new("web", Delivery::View);
        // As a node does at its first start.
        floor.put(0, Input::Admin(Admin::Version(SEM_VERSION)));
        floor.put(0, Input::Admin(Admin::Account { account: ACCOUNT, profile: &payload::account(&account) }));
        floor.put(0, Input::Admin(Admin::Policy { hash: [1; 32], plan: &setup.policy().encode(1) }));
        let skills = group.skills.iter().map(|(skill, level)| Requirement { skill: skill.clone(), level: Level(*level) });
        let profile = payload::agent(&AgentProfile {
            name: group.name.clone(),
            skills: skills.collect(),
            units: group.units,
            cost_ms: group.cost.whole_ms() as i64,
        });
        for seat in 1..=u64::from(agents) {
            floor.put(0, Input::Admin(Admin::Agent { seat: SeatId(seat), profile: &profile }));
            floor.seat(0, SeatId(seat), SeatAct::SignIn);
            floor.seat(0, SeatId(seat), SeatAct::Ready);
        }
        floor
    }

    fn arrives(&mut self, now: u64, handle_ms: u64, patience_ms: u64) {
        self.ticks_before(now);
        let slot = self.free.pop().unwrap_or(self.customers.len() as u32);
        self.ids += 1;
        let conversation = ConversationId(self.ids << 32 | u128::from(slot));
        let customer = Customer { conversation, handle_ms, seat: SeatId::NONE, claim: ClaimId(0), due: EntryId::NONE };
        match self.customers.get_mut(slot as usize) {
            Some(place) => *place = customer,
            None => self.customers.push(customer),
        }
        self.customer(now, slot, InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() });
        if self.customers[slot as usize].seat == SeatId::NONE {
            self.customers[slot as usize].due = self.agenda.schedule(Timestamp(now + patience_ms), PATIENCE, slot);
        }
    }

    fn entry(&mut self) {
        let Some(entry) = self.agenda.pop() else { return };
        let (now, slot) = (entry.at.0, entry.place);
        let customer = self.customers[slot as usize];
        if customer.due != entry.id {
            return;
        }
        self.ticks_before(now);
        self.customers[slot as usize].due = EntryId::NONE;
        self.free.push(slot);
        if entry.kind == PATIENCE {
            return self.customer(now, slot, InboundAct::Leave);
        }
        let Customer { seat, claim, .. } = customer;
        self.seat(now, seat, SeatAct::End { claim });
        self.seat(now, seat, SeatAct::WrapUp { claim, code: ReasonName::NONE });
    }

    /// Deadlines that come before the next act of people, each at its own time.
    fn ticks_before(&mut self, now: u64) {
        while let Some(deadline) = self.tenant.next_deadline().filter(|deadline| deadline.0 < now) {
            self.ticks += 1;
            self.put(deadline.0, Input::Tick);
        }
    }

    fn customer(&mut self, now: u64, slot: u32, act: InboundAct<'_>) {
        self.ids += 1;
        let conversation = self.customers[slot as usize].conversation;
        let customer = CustomerId((conversation.0 >> 32) as u64);
        let event = EventId(self.ids);
        self.put(now, Input::Inbound(Inbound { account: ACCOUNT, conversation, event, customer, known_n: 0, act }));
    }

    fn seat(&mut self, now: u64, seat: SeatId, act: SeatAct<'_>) {
        self.ids += 1;
        self.put(now, Input::Seat(SeatInput { seat, command: CommandId(self.ids), act }));
    }

    fn put(&mut self, now: u64, input: Input<'_>) {
        self.seq += 1;
        self.tenant.handle(Timestamp(now), Seq(self.seq), input);
        while let Some(output) = self.tenant.poll_output() {
            match output {
                Output::Seat { seat, notice: SeatNotice::Offered { offer, .. } } => self.offers.push((seat, offer)),
                Output::Seat { seat, notice: SeatNotice::Assigned { claim, conversation, .. } } => {
                    let slot = conversation.0 as u32;
                    let customer = &mut self.customers[slot as usize];
                    (customer.seat, customer.claim) = (seat, claim);
                    customer.due = self.agenda.schedule(Timestamp(now + customer.handle_ms), END, slot);
                }
                Output::Decision(record) => decided(&mut self.chain, record.at.0, record.contact.0, record.seat.0),
                Output::Contact(record) => self.tally.record(&passage(&record)),
                _ => {}
            }
        }
        while let Some((seat, offer)) = self.offers.pop() {
            self.seat(now, seat, SeatAct::Accept { offer });
        }
    }
}

fn passage(record: &ContactRecord) -> Passage {
    Passage {
        arrived_ms: record.began_at.0,
        asked_ms: record.requested_at.map(|at| at.0),
        left_queue_ms: record.assigned_at.unwrap_or(record.ended_at).0,
        exit: record.exit,
    }
}
