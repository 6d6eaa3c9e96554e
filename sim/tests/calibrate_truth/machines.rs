//! What an AI agent did, found again in the log of a tenant's own machine: containment by intent, spans, returns, and how much harder the rest is.
//!
//! Customers come one after the other, so that nobody waits; what is asked here is whether shares and means come back, and whether the twin that is given
//! them contains as much.

use crate::calibrate_kit::{Coverage, seeds};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::{Guard, SEM_VERSION, Tenant, payload, policy};
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput, TransferTo};
use tidegate_model::limits::Limits;
use tidegate_model::output::{HandOver, Output, SeatNotice};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::{
    AccountId, ClaimId, CommandId, ConversationId, CustomerId, EventId, Level, OfferId, QueueName, ReasonName, SeatId, Seq,
    TenantId, Timestamp,
};
use tidegate_sim::calibrate::machines::{FittedMachines, Watch};
use tidegate_sim::floor::Setup;
use tidegate_sim::kernel::sample::standard_exponential;
use tidegate_sim::kernel::{Mrg32k3a, Purpose, Streams};
use tidegate_sim::scenario::parse;
use tidegate_sim::twin::Witness;

const POLICY: &str = "name = \"p\"\ndefault_queue = \"machine\"\ndefault_class = \"all\"\nskills = [\"ai\"]\nidle_close_after = \"1d\"\n\
    [[class]]\nname = \"all\"\n[[queue]]\nname = \"machine\"\nwrap_up = \"10s\"\n  [[queue.step]]\n  name = \"ai\"\n  who = \"ai\"\n\
    [[queue]]\nname = \"people\"\n  [[queue.step]]\n  name = \"people\"\n  who = \"not ai\"\n";

const MACHINE: SeatId = SeatId(1);
const PERSON: SeatId = SeatId(2);
const DAY_MS: u64 = 86_400_000;

/// What is put in: shares, and means in seconds.
const INTENTS: [(&str, f64); 2] = [("refund", 0.8), ("contract", 0.35)];
const AGAIN: f64 = 0.15;
const LATENCY_S: f64 = 90.0;
const HAND_OVER_S: f64 = 40.0;
const ALONE_S: f64 = 200.0;
const HARDER: f64 = 1.3;
/// Messages of a customer to the machine, and why it hands over: not sure in six of ten cases, at its limit in one.
const MESSAGES: u32 = 3;
const UNSURE: f64 = 0.6;
const OVER_BUDGET: f64 = 0.1;

/// One tenant's machine, and who looks on.
struct Desk {
    tenant: Tenant,
    watch: Watch,
    now: u64,
    entries: u64,
    offers: BTreeMap<SeatId, OfferId>,
    claims: BTreeMap<SeatId, ClaimId>,
}

impl Desk {
    fn new() -> Self {
        let tenant = Tenant::new(TenantId(1), Limits::SMALL, Guard::none());
        let (now, entries) = (1_000_000_000, 0);
        let mut desk = Self { tenant, watch: Watch::default(), now, entries, offers: BTreeMap::new(), claims: BTreeMap::new() };
        let account = AccountProfile::new("inbox", Delivery::View);
        desk.handle(Input::Admin(Admin::Account { account: AccountId(1), profile: &payload::account(&account) }));
        let plan = policy::WholePolicy::parse("p.toml", POLICY).expect("a policy").encode(1);
        desk.handle(Input::Admin(Admin::Policy { hash: [1; 32], plan: &plan }));
        desk.handle(Input::Admin(Admin::Version(SEM_VERSION)));
        for (seat, skills) in [(MACHINE, vec![Requirement { skill: "ai".into(), level: Level(10) }]), (PERSON, Vec::new())] {
            let profile = AgentProfile { name: format!("seat {}", seat.0), skills, units: 7, cost_ms: 0 };
            desk.handle(Input::Admin(Admin::Agent { seat, profile: &payload::agent(&profile) }));
            desk.seat(seat, SeatAct::SignIn);
            desk.seat(seat, SeatAct::Ready);
        }
        desk
    }

    fn handle(&mut self, input: Input<'_>) {
        self.entries += 1;
        let entry = Entry { seq: Seq(self.entries), at: Timestamp(self.now), tenant: TenantId(1), input };
        self.watch.entry(&entry);
        self.tenant.handle(entry.at, entry.seq, input);
        while let Some(output) = self.tenant.poll_output() {
            self.watch.output(&entry, &output);
            match output {
                Output::Seat { seat, notice: SeatNotice::Offered { offer, .. } } => drop(self.offers.insert(seat, offer)),
                Output::Seat { seat, notice: SeatNotice::Assigned { claim, .. } } => drop(self.claims.insert(seat, claim)),
                _ => {}
            }
        }
    }

    fn seat(&mut self, seat: SeatId, act: SeatAct<'_>) {
        let command = CommandId(u128::from(self.entries) + 1);
        self.handle(Input::Seat(SeatInput { seat, command, act }));
    }

    fn until(&mut self, at: u64) {
        while let Some(due) = self.tenant.next_deadline().filter(|due| due.0 <= at) {
            self.now = self.now.max(due.0);
            self.handle(Input::Tick);
        }
        self.now = self.now.max(at);
    }

    /// A customer comes, and the seat takes him for so long.
    fn serve(&mut self, customer: u64, queue: &str, seat: SeatId, lasts_s: f64) -> ClaimId {
        let request = ContactRequest { queue: QueueName::of(queue), ..ContactRequest::default() };
        let inbound = Inbound {
            account: AccountId(1),
            conversation: ConversationId(u128::from(self.entries) << 8),
            event: EventId(u128::from(self.entries) + 1),
            customer: CustomerId(customer),
            known_n: 0,
            act: InboundAct::Begin { with: FirstOwner::Queue, request },
        };
        self.handle(Input::Inbound(inbound));
        // The first words stand there before anybody has the contact.
        self.says(inbound);
        let claim = self.take(seat, lasts_s);
        (1..MESSAGES).for_each(|_| self.says(inbound));
        claim
    }

    /// The customer of this beginning writes on.
    fn says(&mut self, began: Inbound<'_>) {
        let event = EventId(u128::from(self.entries) + 1);
        self.handle(Input::Inbound(Inbound { event, act: InboundAct::Message { body: b"?" }, ..began }));
    }

    fn take(&mut self, seat: SeatId, lasts_s: f64) -> ClaimId {
        let offer = self.offers.remove(&seat).expect("an offer");
        self.seat(seat, SeatAct::Accept { offer });
        self.until(self.now + (lasts_s * 1_000.0) as u64);
        let claim = self.claims.remove(&seat).expect("a claim");
        self.seat(seat, SeatAct::Send { claim, body: b"!" });
        claim
    }
}

fn exponential(mean: f64, stream: &mut Mrg32k3a) -> f64 {
    mean * standard_exponential(stream.next_u01())
}

/// Some thousand customers, and what is found of them.
fn found(seed: u64, customers: u64) -> FittedMachines {
    let mut desk = Desk::new();
    let mut stream = Streams::seeded(seed).for_(Purpose::Fate, 0);
    let mut returns: BTreeSet<(u64, u64)> = BTreeSet::new();
    for customer in 1..=customers {
        desk.until(desk.now + 600_000);
        while let Some((_, back)) = returns.first().copied().filter(|(at, _)| *at <= desk.now) {
            returns.pop_first();
            let claim = desk.serve(back, "people", PERSON, exponential(ALONE_S, &mut stream));
            desk.seat(PERSON, SeatAct::End { claim });
        }
        if stream.next_u01() < 0.3 {
            let claim = desk.serve(customer, "people", PERSON, exponential(ALONE_S, &mut stream));
            desk.seat(PERSON, SeatAct::End { claim });
            continue;
        }
        let (intent, contained) = INTENTS[usize::from(stream.next_u01() < 0.5)];
        let is_contained = stream.next_u01() < contained;
        let lasts = exponential(if is_contained { LATENCY_S } else { HAND_OVER_S }, &mut stream);
        let claim = desk.serve(customer, "machine", MACHINE, lasts);
        let wrap_up = SeatAct::WrapUp { claim, code: ReasonName::of(intent) };
        if is_contained {
            desk.seat(MACHINE, SeatAct::End { claim });
            desk.seat(MACHINE, wrap_up);
            if stream.next_u01() < AGAIN {
                returns.insert((desk.now + (stream.next_u01() * 6.0 * DAY_MS as f64) as u64, customer));
            }
        } else {
            let queue = QueueName::of("people");
            desk.seat(
                MACHINE,
                match stream.next_u01() {
                    u if u < UNSURE => SeatAct::HandOver { claim, queue, why: HandOver::Misses },
                    u if u < UNSURE + OVER_BUDGET => SeatAct::HandOver { claim, queue, why: HandOver::Budget },
                    _ => SeatAct::Transfer { claim, to: TransferTo::Queue(queue) },
                },
            );
            desk.seat(MACHINE, wrap_up);
            let claim = desk.take(PERSON, exponential(ALONE_S * HARDER, &mut stream));
            desk.seat(PERSON, SeatAct::End { claim });
        }
    }
    let named = |intent| INTENTS.iter().find(|(name, _)| ReasonName::of(name) == intent).map_or("?", |(name, _)| *name).to_owned();
    desk.watch.fit(named).expect("a machine had contacts")
}

#[test]
fn what_an_ai_agent_does_is_found_in_the_log() {
    let mut shares = Coverage::default();
    let (mut spans, mut again, mut harder) = (Coverage::default(), Coverage::default(), Coverage::default());
    let mut reasons = Coverage::default();
    for seed in seeds(100, 4) {
        let found = found(seed, 2_500);
        assert_eq!(found.intents.len(), INTENTS.len(), "{:?}", found.intents);
        for (name, truth) in INTENTS {
            let intent = found.intents.iter().find(|intent| intent.name == name).expect("an intent");
            println!("{name}: {:.3?}", intent.containment);
            shares.see(&intent.containment, truth);
            reasons.see(&intent.unsure, (1.0 - truth) * UNSURE);
            reasons.see(&intent.over_budget, (1.0 - truth) * OVER_BUDGET);
        }
        spans.see(&found.all.latency_s.expect("latency"), LATENCY_S);
        spans.see(&found.all.hand_over_after_s.expect("hand-overs"), HAND_OVER_S);
        again.see(&found.all.repeats_7d.expect("a week"), AGAIN);
        harder.see(&found.residual_handle.expect("people"), HARDER);
        assert_eq!(found.pool.expect("a pool").questions, MESSAGES as u16);
    }
    shares.check("containment by intent");
    reasons.check("why it hands over");
    spans.check("latency and hand-over");
    again.check("who comes again");
    harder.check("how much harder the rest is");
}

#[test]
fn the_twin_contains_what_was_measured() {
    let found = found(1, 2_500);
    let demand = |name: &str| {
        format!(
            "[[demand]]\nname = \"{name}\"\nqueue = \"people\"\narrivals = {{ rate = \"60/h\" }}\nhandle = {{ kind = \"exponential\", mean = \"200s\" }}\n"
        )
    };
    let pool = found.to_toml().expect("a pool").replace("slots = 7", "slots = 500");
    let text = format!(
        "name = \"measured\"\nlength = \"20h\"\npolicy_text = '''\n{POLICY}'''\n{}{}{pool}\n\
         [[group]]\nname = \"agents\"\nskills = {{}}\nstaffing = {{ agents = 40 }}\n",
        demand("refund"),
        demand("contract")
    );
    let scenario = parse("measured.toml", &text).unwrap_or_else(|errors| panic!("{errors}\n{text}"));
    let setup = Setup::new(scenario, "measured.toml", &text, "p", POLICY).unwrap_or_else(|error| panic!("{error}"));
    let run = setup.replicate(1, 0, false, &mut setup.tallies());
    for (demand, (name, truth)) in run.demands.iter().zip(INTENTS) {
        let share = demand.contained as f64 / (demand.contained + demand.counts.offered) as f64;
        println!("{name}: {:.1} % contained in the twin, {:.1} % put in", share * 100.0, truth * 100.0);
        // Who comes again does so after days, past the end of this run. 1,200 contacts and a measured share leave some points.
        assert!((share - truth).abs() < 0.06, "{name}: {share:.3}");
    }
}

#[test]
fn what_a_log_cannot_say_is_said() {
    assert!(Desk::new().watch.fit(|_| String::new()).is_none(), "no contact, no figures");
    let few = found(1, 20);
    assert!(few.intents.is_empty() && few.residual_handle.is_none() && few.all.repeats_7d.is_none());
    let told: Vec<&str> = few.unidentified.iter().map(|unknown| unknown.what.as_str()).collect();
    assert_eq!(told.len(), 4, "{told:?}");
}
