//! Several replicas of a cell: leaders come and go, some are stopped and wake up late, some fall behind, one decides differently.
//!
//! The log is the test's own (`truth`), so that every change of leaders is where the story wants it; the cells are the real ones. The
//! same cells over the real replicated log are judged in `group`.

mod floor;
mod truth;

use crate::cell::support::{count, seed};
use floor::{Floor, TENANTS};
use std::collections::BTreeSet;
use tidegate_core::SEM_VERSION;
use tidegate_model::codec;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Outcome, Output};
use tidegate_model::port::PortError;
use tidegate_router::cell::{Intake, Machines};
use truth::{Record, Truth};

/// Three replicas with their tenants, led by the first.
fn led_floor(seed: u64) -> Floor {
    let mut floor = Floor::new(3, seed);
    floor.lead(0);
    floor.bootstrap();
    floor
}

fn play(floor: &mut Floor, tenant: usize, turns: usize) {
    for turn in 0..turns {
        let entry = floor.next(tenant, turn);
        floor.ask(&entry);
    }
}

/// A small generator of the story's own choices.
struct Dice(u64);

impl Dice {
    fn roll(&mut self, sides: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 33) as usize % sides
    }
}

/// Every term begins with its `LeaderStarted` for every tenant that the log knows by then.
fn terms_begin_as_they_must(floor: &Floor) {
    let (mut known, mut owed): (BTreeSet<_>, BTreeSet<_>) = Default::default();
    let mut term = 0;
    for record in floor.truth.records() {
        match record {
            Record::Term { term: next, .. } => {
                term = next;
                owed.clone_from(&known);
            }
            Record::Batch { entries, .. } => {
                for entry in entries.iter() {
                    let entry = codec::decode(entry).unwrap();
                    match entry.input {
                        Input::LeaderStarted { term: said, .. } => {
                            assert_eq!(said.0, term);
                            owed.remove(&entry.tenant);
                        }
                        _ => assert!(!owed.contains(&entry.tenant), "term {term}: {:?} before the term itself", entry.input),
                    }
                    known.insert(entry.tenant);
                }
            }
        }
    }
}

#[test]
fn replicas_agree_whatever_becomes_of_their_leaders() {
    for seed in seed(1)..seed(1) + count(6, 200) {
        let mut dice = Dice(seed * 0x9e37_79b9 + 1);
        let mut floor = led_floor(seed);
        let mut terms = 1;
        for turn in 0..400 {
            match dice.roll(24) {
                // A planned change, or a leader that dies with so many of its words lost.
                0 | 1 => {
                    floor.truth.elect(dice.roll(3), usize::MAX);
                    terms += 1;
                }
                2 | 3 => {
                    floor.truth.slow(true);
                    let mut asked = Vec::new();
                    for i in 0..6 {
                        let entry = floor.next(0, turn + i);
                        asked.push((floor.submit(&entry), entry));
                    }
                    let old = floor.truth.leader();
                    let survive = dice.roll(4);
                    let stopped = dice.roll(2) == 0;
                    floor.truth.deafen(old, stopped);
                    floor.truth.elect((old + 1 + dice.roll(2)) % 3, survive);
                    floor.truth.slow(false);
                    terms += 1;
                    if stopped {
                        // The others go on while the old leader still believes that it leads.
                        floor.await_lead(floor.truth.leader());
                        let entry = floor.next(0, turn);
                        floor.ask(&entry);
                        floor.truth.deafen(old, false);
                    }
                    for (answer, entry) in asked {
                        let answer = answer.wait();
                        if floor.note(&entry, answer).is_none() {
                            floor.ask(&entry);
                        }
                    }
                }
                _ => {
                    let entry = floor.next(0, turn);
                    floor.ask(&entry);
                }
            }
        }
        assert!(terms > 10, "seed {seed}: {terms} terms");
        floor.judge(&[0, 1, 2]);
        terms_begin_as_they_must(&floor);
        once_each(&floor, seed);
    }
}

/// Whatever was answered is in the log, and no customer's event was done twice however often it was asked.
fn once_each(floor: &Floor, seed: u64) {
    let key = |entry: &[u8]| (codec::tenant(entry).unwrap(), codec::event(entry));
    let log = floor.truth.entries();
    let in_log: BTreeSet<_> = log.iter().map(|entry| key(entry)).collect();
    for (entry, outcome) in &floor.answered {
        assert!(key(entry).1 == 0 || in_log.contains(&key(entry)), "seed {seed}: answered {outcome:?} and not in the log");
    }
    let (mut machines, mut outputs) = (Machines::new(), Vec::new());
    let (mut done, mut repeats): (BTreeSet<_>, u32) = Default::default();
    for entry in &log {
        outputs.clear();
        machines.replay(entry, &mut outputs).unwrap();
        let is_done = outputs.iter().any(|output| {
            matches!(output, Output::Reply { seq, outcome: Outcome::Done { .. } } if codec::stamped(entry).unwrap().0 == *seq)
        });
        if matches!(codec::decode(entry).unwrap().input, Input::Inbound(_)) && is_done {
            assert!(done.insert(key(entry)), "seed {seed}: an event was done twice");
        }
        repeats += u32::from(key(entry).1 != 0 && !is_done);
    }
    assert!(repeats > 0 && floor.asked_again > 0, "seed {seed}: nobody ever had to ask again");
}

#[test]
fn a_stopped_leader_that_wakes_up_lets_no_effect_of_its_term_out() {
    let mut floor = led_floor(seed(5));
    play(&mut floor, 1, 60);
    floor.settle();
    // Committed in its term while it stands still, and then another one leads.
    floor.truth.slow(true);
    let entries: Vec<_> = (0..4).map(|turn| floor.next(1, turn)).collect();
    let asked: Vec<_> = entries.iter().map(|entry| floor.submit(entry)).collect();
    while floor.truth.waiting() == 0 {
        std::thread::yield_now();
    }
    floor.truth.deafen(0, true);
    let told = floor.replicas[0].ear.0.lock().unwrap().all.len();
    floor.truth.elect(1, usize::MAX);
    floor.truth.slow(false);
    floor.await_lead(1);
    // It still believes that it leads, and takes what is asked of it; it cannot answer.
    let lost = floor.next(1, 0);
    let decoded = codec::decode(&lost).unwrap();
    let in_vain = floor.replicas[0].cell.submit(decoded.tenant, &decoded.input);
    floor.truth.deafen(0, false);
    // One that the log itself refuses, before this node hears who leads, names nobody.
    let Err(PortError::AskAgain { leader }) = in_vain.wait() else { panic!("it answered for a term that is over") };
    assert!(leader.is_none_or(|leader| leader == Truth::node(1)), "{leader:?}");
    for (answer, entry) in asked.into_iter().zip(&entries) {
        let answer = answer.wait();
        if floor.note(entry, answer).is_none() {
            floor.ask(entry);
        }
    }
    floor.settle();
    {
        let ear = floor.replicas[0].ear.0.lock().unwrap();
        assert!(ear.all.len() > told);
        assert!(ear.led[told..].iter().all(|led| !led), "what it had not said when it was stopped is others' to say");
        assert_eq!(ear.yielded, 1);
    }
    floor.judge(&[0, 1, 2]);
}

#[test]
fn a_new_leader_takes_over_every_effect_that_is_open() {
    let mut floor = led_floor(seed(8));
    play(&mut floor, 1, 300);
    floor.settle();
    let mut open = BTreeSet::new();
    for (tenant, output) in &floor.replicas[1].ear.0.lock().unwrap().all {
        match output {
            Output::EffectOpened { id, .. } => drop(open.insert((*tenant, id.0))),
            Output::EffectClosed { id } => drop(open.remove(&(*tenant, id.0))),
            _ => {}
        }
    }
    assert!(!open.is_empty(), "the rig leaves deliveries open");
    floor.lead(1);
    let inherited: BTreeSet<_> = floor.replicas[1].ear.0.lock().unwrap().inherited.iter().copied().collect();
    assert_eq!(inherited, open);
    assert!(floor.replicas[2].ear.0.lock().unwrap().inherited.is_empty(), "nobody else does");
    floor.judge(&[0, 1, 2]);
}

#[test]
fn a_replica_that_fell_behind_or_lost_its_disk_is_given_a_snapshot_and_goes_on() {
    for empty in [false, true] {
        let mut floor = led_floor(seed(11));
        let run = |floor: &mut Floor, turns: usize| {
            play(floor, 0, turns);
            floor.settle();
        };
        run(&mut floor, 100);
        floor.truth.deafen(2, true);
        play(&mut floor, 0, 100);
        // The log before the others' snapshots goes; the one that was cut off has none.
        floor.let_go_but(2);
        floor.truth.deafen(2, false);
        if empty {
            floor.restart(2, true);
        }
        run(&mut floor, 50);
        floor.judge(&[0, 1]);
        // It leads as well as any other.
        floor.lead(2);
        run(&mut floor, 50);
        floor.judge(&[0, 1]);
        let conversation = floor.answered.iter().rev().find_map(|(entry, outcome)| match codec::decode(entry).unwrap().input {
            Input::Inbound(inbound) if matches!(outcome, Outcome::Done { n: 1.., .. }) => {
                Some((codec::tenant(entry).unwrap(), inbound.conversation))
            }
            _ => None,
        });
        let (tenant, conversation) = conversation.expect("somebody wrote");
        let heads: Vec<u32> = floor.replicas.iter().map(|r| r.cell.transcript_head(tenant, conversation)).collect();
        assert!(heads[0] > 0 && heads.iter().all(|head| *head == heads[0]), "{heads:?}");
    }
}

#[test]
fn the_odd_one_out_is_found_and_given_another_state() {
    let mut floor = led_floor(seed(13));
    play(&mut floor, 0, 40);
    floor.settle();
    for i in [0, 1] {
        floor.replicas[i].cell.request_snapshot();
        while floor.replicas[i].cell.status().snapshot.0 == 0 {
            std::thread::yield_now();
        }
    }
    floor.truth.lie_to(2);
    let mut turn = 0;
    let began = floor.truth.last().0;
    // It may have been found and mended before anybody looks: the log remembers.
    while floor.replicas[2].cell.odd_one_out().is_none() && floor.truth.renewed().is_empty() {
        let entry = floor.next(0, turn);
        floor.ask(&entry);
        turn += 1;
        gossip(&floor);
        assert!(floor.truth.last().0 - began < 4_096, "a difference is found within a hash's distance");
    }
    // It is given the others' state and agrees again.
    while floor.replicas[2].cell.odd_one_out().is_some() {
        std::thread::yield_now();
    }
    play(&mut floor, 0, 200);
    gossip(&floor);
    assert!(floor.replicas.iter().all(|replica| replica.cell.odd_one_out().is_none()));
    assert_eq!(floor.truth.renewed(), [2], "it alone, and once");
    floor.judge(&[0, 1]);
}

#[test]
fn a_replica_that_has_no_state_proposes_nothing_when_it_is_elected() {
    let mut floor = led_floor(seed(23));
    floor.truth.deafen(2, true);
    play(&mut floor, 0, 100);
    floor.let_go_but(2);
    floor.truth.spoil(2);
    floor.truth.deafen(2, false);
    let lost = floor.replicas[2].cell.clone();
    while lost.why_void().is_none() {
        std::thread::yield_now();
    }
    let term = floor.truth.elect(2, usize::MAX);
    while lost.term().0 < term {
        std::thread::yield_now();
    }
    // The deciding thread answers between its steps, and has come by the new term long before the last answer.
    for _ in 0..1_000 {
        let _whatever_it_holds = lost.query_wait(TENANTS[0], |_| ());
    }
    assert!(matches!(lost.intake(), Intake::Follows { .. }));
    // The log itself looks at every number on its way in.
    floor.lead(0);
    play(&mut floor, 0, 20);
}

#[test]
fn a_replica_of_an_older_release_says_so_and_leaves_the_deciding_to_others() {
    let mut floor = led_floor(seed(29));
    floor.truth.outgrow(2);
    let old = floor.replicas[2].cell.clone();
    let mut turn = 0;
    while old.why_void().is_none() {
        let entry = floor.next(0, turn);
        floor.ask(&entry);
        turn += 1;
    }
    let why = old.why_void().expect("a reason");
    assert!(why.contains(&format!("uses routing logic version {}", SEM_VERSION + 1)) && why.contains("newer"), "{why}");
    let term = floor.truth.elect(2, usize::MAX);
    while old.term().0 < term {
        std::thread::yield_now();
    }
    for _ in 0..1_000 {
        let _whatever_it_holds = old.query_wait(TENANTS[0], |_| ());
    }
    assert!(matches!(old.intake(), Intake::Follows { .. }), "it proposes nothing");
    floor.lead(0);
    play(&mut floor, 0, 20);
    let raised = Input::Admin(Admin::Version(SEM_VERSION + 1));
    let refused = floor.replicas[0].cell.submit(TENANTS[0], &raised).wait();
    assert!(matches!(&refused, Err(PortError::Invalid { what }) if what.starts_with("version: ")), "{refused:?}");
}

#[test]
fn a_leader_that_is_refused_once_and_leads_on_forgets_neither_its_first_words_nor_a_deadline() {
    let mut floor = led_floor(seed(19));
    play(&mut floor, 1, 60);
    floor.truth.refuse(1);
    floor.lead(1);
    let (tenant, due) = loop {
        let entry = floor.next(1, 0);
        floor.truth.refuse(1);
        let is_lost = matches!(floor.submit(&entry).wait(), Err(PortError::AskAgain { .. }));
        let tenant = codec::tenant(&entry).unwrap();
        let due = floor.replicas[1].cell.query_wait(tenant, |machine| machine.next_deadline()).unwrap();
        if let Some(due) = due.filter(|_| is_lost) {
            break (tenant, due);
        }
    };
    // Nobody says anything any more: only a tick can bring the tenant past its deadline. Time goes on meanwhile, as it does: whoever is
    // refused follows for a moment, and takes the time of what is committed then.
    let leader = &floor.replicas[1].cell;
    let began = std::time::Instant::now();
    while leader.query_wait(tenant, |machine| machine.now()).unwrap() < due {
        assert!(began.elapsed().as_secs() < 60, "no tick came");
        floor.hand.pass_ms(1 + due.since(leader.log_time()).0 / 8);
        std::thread::yield_now();
    }
    floor.judge(&[0, 1, 2]);
    terms_begin_as_they_must(&floor);
}

/// Replicas tell each other their digests.
fn gossip(floor: &Floor) {
    for (from, replica) in floor.replicas.iter().enumerate() {
        let said = replica.cell.take_digests();
        for (to, other) in floor.replicas.iter().enumerate() {
            if to != from {
                other.cell.hear_digests(Truth::node(from), &said);
            }
        }
    }
}

#[test]
fn whoever_follows_names_the_leader_and_answers_questions() {
    let mut floor = led_floor(seed(17));
    floor.settle();
    let entry = floor.next(0, 0);
    let decoded = codec::decode(&entry).unwrap();
    let sent_on = floor.replicas[2].cell.submit(decoded.tenant, &decoded.input).wait();
    assert_eq!(sent_on, Err(PortError::AskAgain { leader: Some(Truth::node(0)) }));
    let seats = |i: usize| floor.replicas[i].cell.query_wait(TENANTS[0], |machine| machine.seats().len()).unwrap();
    assert!(seats(2) > 0 && seats(2) == seats(0));
}
