//! Preferred agents, skipped steps, simultaneous offers and the other settings of version 8, beyond the stories of the guide.

use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::{Run, apply, guard, nightly, replay, seed};
use std::collections::{BTreeSet, VecDeque};
use tidegate_core::explain::{Explanation, Found, Onlooker};
use tidegate_core::{SEM_VERSION, Tenant, policy};
use tidegate_harness::audit::auditor::Auditor;
use tidegate_harness::audit::liveness::Liveness;
use tidegate_harness::audit::{OTHER_POLICY, POLICY, RigConfig};
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input, SeatAct};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Outcome, Output, Progress, Refusal, Rescind};
use tidegate_model::record::Exit;
use tidegate_model::task::{PreferredAgents, Task, TaskAction};
use tidegate_model::{ClassName, ConversationId, Millis, QueueName, ReasonName, SeatId, Seq, codec};

const PAUSE: SeatAct<'_> = SeatAct::Pause { reason: ReasonName::NONE };
const GOLD: &str = "\n[[class]]\nname = 'gold'";

/// `keys` continue the table of the only queue.
fn floor(keys: &str, seats: u64) -> Floor {
    let mut floor = Floor::new(PLAIN, seats);
    floor.send(&Input::Admin(Admin::Version(SEM_VERSION)));
    assert!(matches!(floor.policy(&format!("{PLAIN}{keys}"), 2), Outcome::Done { .. }));
    floor
}

fn task(action: TaskAction<'_>) -> InboundAct<'_> {
    InboundAct::Task(Task::new(action, 0))
}

pub fn create(with: FirstOwner, request: ContactRequest, packed: &[u8]) -> InboundAct<'_> {
    task(TaskAction::Create { with, request, preferred: PreferredAgents::read(packed).expect("a valid list") })
}

fn begin_preferring(floor: &mut Floor, conversation: u128, scores: &[(SeatId, u8)]) {
    floor.customer(WEB, conversation, create(FirstOwner::Queue, ContactRequest::default(), &PreferredAgents::pack(scores)));
}

/// The agents who have an offer.
fn ringing(floor: &Floor) -> Vec<u64> {
    assert_eq!(floor.tenant.check(), Ok(()));
    floor.tenant.seats().iter().map(|seat| seat.seat.0).filter(|seat| !floor.open_offers(*seat).is_empty()).collect()
}

fn decline(floor: &mut Floor, seat: u64) {
    floor.seat(seat, SeatAct::Decline { offer: floor.offer_of(seat), reason: ReasonName::NONE });
}

#[test]
fn the_first_to_accept_wins_and_the_others_keep_their_place() {
    let mut floor = floor("offer_to = 3", 5);
    floor.begin(1);
    assert_eq!(ringing(&floor), [1, 2, 3]);
    assert_eq!(floor.tenant.call(ConversationId(1)).map(|call| call.agents.len()), Some(3), "three phones would ring");
    let late = floor.offer_of(1);
    let claim = floor.accept(2);
    assert_eq!([floor.rescinded(1), floor.rescinded(3)], [[Rescind::TimedOut]; 2]);
    let taken = floor.outputs.iter().filter_map(|output| match output {
        Output::Progress { progress: Progress::OfferTaken { seat, .. }, .. } => Some(seat.0),
        _ => None,
    });
    assert_eq!(taken.collect::<Vec<_>>(), [1, 3]);
    assert_eq!(floor.seat(1, SeatAct::Accept { offer: late }), Outcome::Refused(Refusal::OfferGone));
    floor.seat(2, SeatAct::End { claim });
    assert_eq!(floor.exits().iter().map(|record| (record.seat, record.offers)).collect::<Vec<_>>(), [(SeatId(2), 3)]);
    floor.begin(2);
    assert_eq!(ringing(&floor), [1, 3, 4]);
}

#[test]
fn a_round_is_filled_up_but_not_for_ever() {
    let mut floor = floor("offer_to = 2\ngives_up_after = '12s'", 5);
    floor.begin(1);
    decline(&mut floor, 1);
    assert_eq!(ringing(&floor), [2, 3]);
    floor.pass(6_000);
    floor.seat(2, SeatAct::SignOut);
    assert_eq!(ringing(&floor), [3, 4]);
    floor.pass(4_000);
    assert_eq!(ringing(&floor), [4]);
    floor.pass(6_000);
    assert_eq!(floor.exits().iter().map(|record| record.exit).collect::<Vec<_>>(), [Exit::TimedOut]);
}

#[test]
fn a_waiting_contact_goes_before_a_further_offer() {
    let mut floor = floor("offer_to = 3", 3);
    floor.seat(2, PAUSE);
    floor.seat(3, PAUSE);
    let contacts = [floor.begin(1), floor.begin(2)];
    for (seat, contact) in [(2, contacts[1]), (3, contacts[0])] {
        floor.seat(seat, SeatAct::Ready);
        assert_eq!(floor.offered(), [(contact, SeatId(seat))]);
    }
}

#[test]
fn whatever_takes_a_contact_away_withdraws_all_its_offers() {
    let mut floor = floor("offer_to = 3\n[[queue]]\nname = 'other'\nstep = [{ name = 'a', who = 'english' }]", 3);
    for way in 0..4 {
        let contact = floor.begin(way as u128 + 1);
        assert_eq!(ringing(&floor), [1, 2, 3]);
        let ways = [
            InboundAct::Leave,
            InboundAct::CallBack { after: Millis(60_000) },
            task(TaskAction::Cancel { contact, reason: ReasonName::NONE }),
            task(TaskAction::Update { contact, queue: Some(QueueName::of("other")), class: None, skills: None }),
        ];
        floor.customer(WEB, way as u128 + 1, ways[way]);
        assert!(ringing(&floor).is_empty(), "{:?}", ways[way]);
    }
}

#[test]
fn preferred_agents_go_first_without_a_step_of_their_own_and_only_for_their_task() {
    let mut floor = floor("", 4);
    begin_preferring(&mut floor, 1, &[(SeatId(3), 0), (SeatId(4), 70), (SeatId(99), 100)]);
    for seat in [4, 3, 1] {
        assert_eq!(ringing(&floor), [seat]);
        decline(&mut floor, seat);
    }
    floor.leave(1);
    floor.begin(1);
    assert_eq!(ringing(&floor), [2]);
}

#[test]
fn a_changed_task_keeps_its_preferred_agents_and_skipped_steps() {
    let steps = "step = [{ name = 'own', preferred_score = 50, lasts = '1min' }, { name = 'rest', who = 'english' }]";
    let mut floor = floor(&format!("{steps}{GOLD}"), 2);
    floor.seat(2, SeatAct::SignOut);
    begin_preferring(&mut floor, 1, &[(SeatId(1), 49), (SeatId(2), 50)]);
    let contact = floor.tenant.open_contacts(0, 9).0[0].contact;
    floor.customer(WEB, 1, task(TaskAction::Update { contact, queue: None, class: Some(ClassName::of("gold")), skills: None }));
    assert!(ringing(&floor).is_empty());
    floor.seat(2, SeatAct::SignIn);
    floor.seat(2, SeatAct::Ready);
    assert_eq!(ringing(&floor), [2]);
}

#[test]
fn a_queue_sets_how_long_a_message_is_a_follow_up() {
    for (within, after_ms, agent) in [("0s", 0, 2), ("5min", 299_000, 1), ("5min", 300_000, 2)] {
        let mut floor = floor(&format!("follow_up_within = '{within}'"), 2);
        floor.begin(1);
        let claim = floor.accept(1);
        floor.seat(1, SeatAct::End { claim });
        floor.pass(after_ms);
        floor.customer(WEB, 1, InboundAct::Message { body: b"thanks" });
        assert_eq!(ringing(&floor), [agent], "{within}, after {after_ms} ms");
    }
}

#[test]
fn a_queue_selects_as_a_whole_policy_with_its_rule_would() {
    let rules = ["longest-idle", "round-robin", "best-skilled", "least-skilled", "least-loaded", "random"];
    let choices = |top: &str, own: &str| {
        let mut floor = floor("", 4);
        floor.policy(&format!("selection = '{top}'\n{PLAIN}{own}\nstep = [{{ name = 'a', who = 'sales' }}]"), 3);
        (1..=4).for_each(|seat| _ = floor.agent(seat, &[("sales", 1 + seat as u8 % 3)], 2));
        let (mut open, mut chosen) = (Vec::new(), Vec::new());
        for n in 1..40 {
            floor.begin(n as u128);
            let seat = ringing(&floor)[0];
            chosen.push(seat);
            if n % 5 == 0 {
                floor.leave(n as u128);
            } else {
                open.push((seat, floor.accept(seat)));
            }
            if open.len() > 3 {
                let (seat, claim) = open.remove(n * n % 7 % 4);
                floor.seat(seat, SeatAct::End { claim });
            }
        }
        chosen
    };
    let expected = rules.map(|rule| choices(rule, ""));
    assert_eq!(BTreeSet::from_iter(&expected).len(), rules.len(), "the traffic tells the rules apart");
    for top in rules {
        assert_eq!(rules.map(|own| choices(top, &format!("selection = '{own}'"))), expected, "under {top}");
    }
}

#[test]
fn bad_settings_are_refused_at_their_line() {
    let cases = [
        ("offer_to = 0", "1 to 50"),
        ("offer_to = 51", "1 to 50"),
        ("selection = 'round-robbin'", "did you mean \"round-robin\""),
        ("overflow_wait_over = '1min'", "needs a queue"),
        ("follow_up_within = '99d'", "follow_up_within"),
        ("step = [{ name = 'a', relax = { englsh = 1 } }]", "did you mean \"english\""),
        ("step = [{ name = 'a', relax = { english = 11 } }]", "0 to 10"),
        ("step = [{ name = 'a', preferred_score = 101, lasts = '1s' }, { name = 'b' }]", "0 to 100"),
        ("step = [{ name = 'a', preferred_score = 1 }]", "open to other agents"),
        ("step = [{ name = 'a', skip_if = 'no-free-agent' }]", "cannot be skipped"),
        (
            "step = [{ name = 'a', preferred_score = 1, lasts = '1s' }, { name = 'b', lender = 'x' }]\n[[queue]]\nname = 'x'",
            "lender",
        ),
    ];
    for (keys, expected) in cases {
        let faults = policy::WholePolicy::parse("policy.toml", &format!("{PLAIN}{keys}")).expect_err(keys);
        assert!(faults.to_string().contains(expected) && faults.0[0].line as usize == PLAIN.lines().count() + 1, "{faults}");
    }
}

#[test]
fn version_7_refuses_the_settings() {
    let mut floor = Floor::new(PLAIN, 0);
    floor.send(&Input::Admin(Admin::Version(7)));
    assert_eq!(floor.policy(&format!("{PLAIN}offer_to = 2"), 2), Outcome::Refused(Refusal::Malformed));
    assert!(matches!(floor.policy(&format!("{PLAIN}offer_to = 1"), 3), Outcome::Done { .. }));
}

#[test]
fn the_stored_form_stays_the_same() {
    let keys = "selection = 'round-robin'\noffer_to = 3\noverflow = 'x'\noverflow_wait_over = '5ms'\nfollow_up_within = '6ms'\n\
        step = [{ name = 'a', preferred_score = 7, relax = { '*' = 2 }, lasts = '1s' }, { name = 'b' }]\n[[queue]]\nname = 'x'";
    let policy = policy::WholePolicy::parse("policy.toml", &format!("{PLAIN}{keys}")).expect("valid");
    let stored = "\0routing1:\x01\0\x04\x01\x03\x01\x05\x01\x06\x01\x01a\x01\x01*\x02\x01\x07\x01\0";
    let entry = format!("\x01\x41{stored:\0<65}");
    assert!(policy.encode(8).windows(entry.len()).any(|bytes| bytes == entry.as_bytes()), "the only entry of `replaces`");
    assert_eq!(policy::WholePolicy::decode(&policy.encode(8)), Some(policy));
}

/// One of the rig's policies with every setting added.
fn with_routing(policy: &str) -> String {
    let own = "[[queue.step]]\nname = 'own'\npreferred_score = 40\nlasts = '8s'\n[[queue.step]]";
    let sales = "name = 'sales'\noffer_to = 3\nselection = 'round-robin'\noverflow = 'support'\noverflow_wait_over = '10s'";
    policy
        .replace("overflow = \"support\"", "")
        .replace("skip_if = \"no-seat\"", "")
        .replace("name = \"sales\"", sales)
        .replace("name = \"support\"", "name = 'support'\noffer_to = 2\nselection = 'least-loaded'")
        .replace("lasts = \"1", "skip_if = 'no-ready-agent'\nlasts = \"1")
        .replace("lasts = \"2", "skip_if = 'no-free-agent'\nlasts = \"2")
        .replace("name = \"anyone\"", "name = 'rest'\nwho = 'sales'\nrelax = { english = 0 }")
        .replacen("[[queue.step]]", own, 1)
}

/// The rig's population, with every other contact a task that prefers two agents. The tenant is restored from time to time.
fn busy_run(seed: u64, limits: Limits) -> Run {
    let seats = 3 + seed % 4 * 2;
    let mut run = Run::new(RigConfig { seats: seats as u32, arrival_ms: 8_000 / seats, ..RigConfig::small(seed) }, limits);
    let send = |run: &mut Run, input: &Input<'_>| {
        let mut entry = Vec::new();
        codec::encode(&mut entry, run.tenant.id(), input);
        run.push(run.rig.now(), entry);
    };
    send(&mut run, &Input::Admin(Admin::Version(SEM_VERSION)));
    let policies = [with_routing(POLICY), with_routing(OTHER_POLICY), POLICY.into(), with_routing(POLICY)];
    let mut liveness = Liveness::default();
    for i in 0..2_400 {
        if i % 600 == 0 {
            let entry = run.rig.policy_entry(&policies[i as usize / 600], 2);
            run.push(run.rig.now(), entry);
        }
        let (entry, packed) =
            (run.rig.next().1, PreferredAgents::pack(&[(SeatId(1 + i % seats), 90), (SeatId(1 + i / 7 % seats), i as u8 % 80)]));
        let mut input = codec::decode(&entry).expect("the rig's entry").input;
        if let Input::Inbound(inbound) = &mut input
            && let (InboundAct::Begin { with, request }, 0) = (inbound.act, i % 2)
        {
            inbound.act = create(with, request, &packed);
        }
        send(&mut run, &input);
        assert_eq!((run.tenant.check(), liveness.check(&run.tenant)), (Ok(()), Ok(())), "seed {seed}, step {i}");
        if i % 97 == 0 {
            restore(&mut run.tenant);
        }
    }
    run
}

fn restore(tenant: &mut Tenant) {
    let mut bytes = Vec::new();
    tenant.snapshot(&mut bytes);
    *tenant = Tenant::restore(&bytes, guard()).expect("its own snapshot");
}

/// Compares each search with an explanation, which looks at every agent and contact.
#[derive(Default)]
struct Exhaustive(VecDeque<Explanation>);

impl Onlooker for Exhaustive {
    fn sees(&mut self, tenant: &Tenant, found: Found<'_>) {
        let (_, explained) = tenant.explain(found, 2).expect("an open contact");
        match found {
            Found::Nobody { .. } => assert_eq!(explained.able, 0, "{explained:?}"),
            _ => self.0.push_back(explained),
        }
    }
}

#[test]
fn invariants_hold_and_neither_restores_nor_fuel_change_a_decision() {
    let limits = Limits { conversations: 512, tickets: 512, dedup_events: 1 << 10, ..Limits::SMALL };
    for seed in seed(0)..seed(0) + nightly(4, 120) as u64 {
        let run = busy_run(seed, limits);
        assert!(run.tenant.ledger().poisoned == 0 && run.tenant.digests().decision_count > 100, "seed {seed}");
        let (mut plain, mut starved) = (replay(&[], limits), replay(&[], Limits { fuel: 8, ..limits }));
        let (mut auditor, mut strict, mut had_round) = (Auditor::offering_to(3), Auditor::default(), false);
        for (i, bytes) in run.log.iter().enumerate() {
            let entry = codec::decode(bytes).expect("a logged entry");
            let mut searches = Exhaustive::default();
            plain.handle_before(entry.at, entry.seq, entry.input, &mut searches);
            while let Some(output) = plain.poll_output() {
                assert_eq!(auditor.hear(&output), Ok(()), "seed {seed}");
                if let Output::Decision(record) = &output {
                    let explained = searches.0.pop_front().expect("a search");
                    assert!(explained.agrees(record), "seed {seed}: {record:?} {explained:?}");
                }
                had_round = had_round || strict.hear(&output).is_err();
            }
            apply(&mut starved, bytes, |_| {});
            if i % 89 == 0 {
                restore(&mut starved);
            }
            while starved.next_deadline().is_some_and(|at| at <= entry.at) {
                starved.handle(entry.at, Seq(0), Input::Tick);
                starved.drain_outputs(&mut Vec::new());
            }
        }
        assert!(had_round, "seed {seed}");
        assert_eq!(plain.full_digest(), run.tenant.full_digest(), "seed {seed}");
        assert_eq!(starved.digests().decisions, plain.digests().decisions, "seed {seed}");
    }
}
