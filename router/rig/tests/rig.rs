//! Whole groups of replicas under everything that the stack rig can do to them, and the rig under bugs that it must notice.
//!
//! `TIDEGATE_SEED` makes one run and prints its history; `TIDEGATE_NIGHTLY=1` raises the seeds to their full count, and
//! `TIDEGATE_RIG_SEEDS=2001..4001` makes these, for the tally in docs/contributing/testing.md.

use openraft_rt::AsyncRuntime;
use std::collections::BTreeMap;
use std::num::NonZero;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;
use tidegate_harness::tries_seed;
use tidegate_model::NodeId;
use tidegate_replica::plant::Plant;
use tidegate_rig::host::Host;
use tidegate_rig::net::Net;
use tidegate_rig::owner::until;
use tidegate_rig::runtime::Rig;
use tidegate_rig::trace::Trace;
use tidegate_rig::{Bug, FAULTS, Fault, Outcome, Plan, Sums, run, run_degraded};

fn nightly() -> bool {
    std::env::var_os("TIDEGATE_NIGHTLY").is_some()
}

/// Makes runs on every core until the plans end or `done` says so; each run is on one thread.
fn each(plans: impl Fn(u64) -> Option<Plan> + Sync, done: impl Fn(Plan, Outcome) -> bool + Sync) {
    let next = AtomicU64::new(0);
    let over = AtomicU64::new(0);
    let threads = thread::available_parallelism().map_or(1, NonZero::get);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while over.load(Ordering::Relaxed) == 0 {
                    let Some(plan) = plans(next.fetch_add(1, Ordering::Relaxed)) else { return };
                    let outcome = run(&plan);
                    if done(plan, outcome) {
                        over.store(1, Ordering::Relaxed);
                    }
                }
            });
        }
    });
}

fn add(sums: &mut Sums, run: &Sums) {
    for (fault, count) in &run.faults {
        *sums.faults.entry(*fault).or_default() += count;
    }
    sums.acknowledged += run.acknowledged;
    sums.in_doubt += run.in_doubt;
    sums.dead += run.dead;
    sums.repairs += run.repairs;
    sums.installed += run.installed;
    sums.terms += run.terms;
    sums.messages += run.messages;
}

fn lines_that_differ(one: &str, other: &str) -> String {
    let pair = one.lines().zip(other.lines()).find(|(one, other)| one != other);
    pair.map_or_else(|| "one is longer".into(), |(one, other)| format!("\n  {one}\n  {other}"))
}

/// Seeds beyond the first 50 that found something.
const FAILED_ONCE: [u64; 4] = [169, 230, 686, 952];

/// No acknowledged record is missing, changed or in another place; the group serves again; and the same seed is the same history.
#[test]
fn every_seed_keeps_what_it_acknowledged() {
    if let Some(seed) = std::env::var("TIDEGATE_SEED").ok().and_then(|seed| seed.parse().ok()) {
        let outcome = run(&Plan::new(seed));
        println!("{}\n{:#?}", outcome.trace, outcome.sums);
        assert!(outcome.violations.is_empty(), "{:#?}", outcome.violations);
        return;
    }
    let asked = std::env::var("TIDEGATE_RIG_SEEDS").ok().and_then(|range| {
        let (from, to) = range.split_once("..")?;
        Some((from.parse().ok()?, to.parse().ok()?))
    });
    let (from, to): (u64, u64) = asked.unwrap_or(if nightly() { (1, 2_001) } else { (1, 51) });
    let mut seeds: Vec<u64> = (from..to).collect();
    if asked.is_none() {
        seeds.extend(FAILED_ONCE.iter().filter(|seed| **seed >= to));
    }
    // The other seeds follow this run's own for as long as something has not happened.
    let is_due = |seed: u64| asked.is_some() || tries_seed(seed) || FAILED_ONCE.contains(&seed);
    seeds.sort_by_key(|seed| !is_due(*seed));
    let sums = Mutex::new(Sums::default());
    let failed = Mutex::new(BTreeMap::new());
    let lock = |sums| -> std::sync::MutexGuard<'_, Sums> { Mutex::lock(sums).unwrap_or_else(PoisonError::into_inner) };
    each(
        |at| seeds.get(at as usize).copied().filter(|seed| is_due(*seed) || !untested(&lock(&sums)).is_empty()).map(Plan::new),
        |plan, outcome| {
            // Every fifth is made again: that the same seed is the same history is one fact, not one a seed.
            let again = if plan.seed.is_multiple_of(5) { run(&plan) } else { outcome.clone() };
            let mut wrong: Vec<String> = outcome.violations.iter().map(ToString::to_string).collect();
            if again != outcome {
                wrong.push(format!("another history for the same seed: {}", lines_that_differ(&outcome.trace, &again.trace)));
            }
            add(&mut lock(&sums), &outcome.sums);
            if !wrong.is_empty() {
                println!("seed {}: {wrong:#?}", plan.seed);
                failed.lock().unwrap_or_else(PoisonError::into_inner).insert(plan.seed, wrong);
            }
            false
        },
    );
    let sums = lock(&sums).clone();
    println!("seeds {from}..{to}: {sums:#?}");
    let failed = failed.into_inner().unwrap_or_else(PoisonError::into_inner);
    assert!(failed.is_empty(), "TIDEGATE_SEED=<seed> shows the history\n{failed:#?}");
    if to - from < 50 {
        return;
    }
    assert!(untested(&sums).is_empty(), "these never happened: {:?}", untested(&sums));
}

#[test]
fn a_healthy_majority_serves_within_five_seconds_beside_slow_links_and_wrong_clocks() {
    let asked = std::env::var("TIDEGATE_SEED").ok().and_then(|seed| seed.parse().ok());
    let (next, last) = (AtomicU64::new(asked.unwrap_or(1)), asked.unwrap_or(if nightly() { 1_000 } else { 20 }));
    let failed = Mutex::new(Vec::new());
    let work = || {
        while let Some(seed) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|seed| *seed <= last) {
            let outcome = run_degraded(seed);
            asked.iter().for_each(|_| println!("{}", outcome.trace));
            failed.lock().expect("no panic").extend(outcome.violations.iter().map(|violation| format!("seed {seed}: {violation}")));
        }
    };
    thread::scope(|scope| (0..thread::available_parallelism().map_or(1, NonZero::get)).for_each(|_| drop(scope.spawn(work))));
    assert_eq!(failed.into_inner().expect("no panic"), [""; 0], "TIDEGATE_SEED=<seed> shows the history");
}

/// What never happened was not tested.
fn untested(sums: &Sums) -> Vec<String> {
    let faults = FAULTS.into_iter().filter(|fault| !sums.faults.contains_key(fault)).map(|fault| format!("{fault:?}"));
    let events = [
        ("acknowledged", sums.acknowledged),
        ("in doubt", sums.in_doubt),
        ("dead", sums.dead),
        ("repairs", sums.repairs),
        ("installed", sums.installed),
    ];
    faults.chain(events.into_iter().filter(|(_, count)| *count == 0).map(|(name, _)| name.to_owned())).collect()
}

/// Bits flip in the log and the snapshots of one of three replicas after the other. Each run's judge holds all that clients were told against
/// what every replica has in the end.
#[test]
fn a_damaged_replica_says_so_and_is_repaired_by_the_others() {
    let cases = if nightly() { 1_000 } else { 30 };
    let counts = Mutex::new((0, 0));
    each(
        |at| Some(Plan { faults: Some(vec![Fault::Flip]), hosts: Some(3), trouble_s: 16, ..Plan::new(at + 1) }),
        |plan, outcome| {
            assert!(
                outcome.violations.is_empty() && !outcome.trace.contains("does not start"),
                "seed {}: {:#?}",
                plan.seed,
                outcome.violations
            );
            let mut counts = counts.lock().unwrap_or_else(PoisonError::into_inner);
            counts.0 += outcome.trace.matches(" flips at ").count();
            counts.1 += outcome.trace.matches("forgot something").count();
            counts.0 >= cases
        },
    );
    let (flips, named) = counts.into_inner().unwrap_or_else(PoisonError::into_inner);
    println!("{flips} flipped bits: {named} took something that the replica had promised, and were named and repaired");
    assert!(named * 10 > flips);
}

/// A leader that is to lose its vote hands over, and whoever leads then takes it out: the engine would end over it.
#[test]
fn a_leader_that_is_to_go_hands_over_first() {
    Rig::with_seed(230).block_on(async {
        let (net, trace) = (Net::new(230, None), Trace::default());
        let host = |number| Host::new(NodeId(number), net.clone(), trace.clone(), None, number, number == 1);
        let mut hosts: Vec<Host> = (1..=3).map(host).collect();
        for host in &mut hosts {
            host.start().await.expect("it starts");
        }
        assert!(until(Duration::from_secs(5), || hosts[0].leads()).await);
        let group = |host: &Host| host.up.as_ref().expect("it runs").group.clone();
        group(&hosts[0]).change_members(hosts.iter().map(|host| host.id).collect()).await.expect("all can vote");
        let stay: std::collections::BTreeSet<NodeId> = hosts[1..].iter().map(|host| host.id).collect();
        let told = group(&hosts[0]).change_members(stay.clone()).await;
        assert!(
            matches!(told, Err(tidegate_replica::ChangeError::NotLeader { leader: Some(heir) }) if stay.contains(&heir)),
            "{told:?}"
        );
        assert!(until(Duration::from_secs(5), || hosts[1..].iter().any(Host::leads)).await);
        let heir = hosts[1..].iter().find(|host| host.leads()).expect("one of those who stay");
        group(heir).change_members(stay.clone()).await.expect("it takes the other out");
        assert!(until(Duration::from_secs(5), || group(heir).status().voters.iter().copied().eq(stay.iter().copied())).await);
    });
}

/// A voter is started again at once, while the leader that it heard a moment ago has the lease and the third node, cut off from that
/// leader, wants to lead.
#[test]
fn a_voter_that_is_started_again_keeps_its_promise() {
    for cut_ms in (800..1_400).step_by(10) {
        Rig::with_seed(cut_ms).block_on(async {
            let (net, trace) = (Net::new(cut_ms, None), Trace::default());
            let host = |number| Host::new(NodeId(number), net.clone(), trace.clone(), None, number, number == 1);
            let mut hosts: Vec<Host> = (1..=3).map(host).collect();
            for host in &mut hosts {
                host.start().await.expect("it starts");
            }
            assert!(until(Duration::from_secs(5), || hosts[0].leads()).await);
            let founder = hosts[0].up.as_ref().expect("it runs").group.clone();
            founder.change_members(hosts.iter().map(|host| host.id).collect()).await.expect("all can vote");
            net.cut(NodeId(1), NodeId(3));
            net.cut(NodeId(3), NodeId(1));
            Rig::sleep(Duration::from_millis(cut_ms)).await;
            hosts[1].kill();
            hosts[1].start().await.expect("it starts again");
            let has_lease = |host: &&Host| host.up.as_ref().is_some_and(|up| up.group.has_lease());
            for _ in 0..1_000 {
                let holders = hosts.iter().filter(has_lease).count();
                assert!(holders < 2, "{holders} leases after {cut_ms} ms\n{}", trace.text());
                Rig::sleep(Duration::from_millis(1)).await;
            }
        });
    }
}

/// Plants a bug in run after run until the rig notices, and says in which. With `TIDEGATE_SEED`, shows that run.
#[track_caller]
fn noticed(bug: Bug, faults: &[Fault], within: u64) {
    let found = Mutex::new(None);
    let asked = std::env::var("TIDEGATE_SEED").ok().and_then(|seed| seed.parse::<u64>().ok());
    let plan = |at: u64| Plan { faults: Some(faults.to_vec()), bug: Some(bug), hosts: Some(3), ..Plan::new(at + 1) };
    if let Some(seed) = asked {
        let outcome = run(&plan(seed - 1));
        return println!("{}\n{:#?}\n{:#?}", outcome.trace, outcome.sums, outcome.violations);
    }
    each(
        |at| (at < within).then(|| plan(at)),
        |plan, outcome| {
            let Some(violation) = outcome.violations.first() else { return false };
            found.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert((plan.seed, violation.to_string()));
            true
        },
    );
    let found = found.into_inner().unwrap_or_else(PoisonError::into_inner);
    let Some((seed, violation)) = found else { panic!("{bug:?} was not noticed within {within} seeds") };
    println!("{bug:?}: seed {seed} of {within}: {violation}");
}

#[test]
fn an_acknowledgement_before_the_flush_is_noticed() {
    noticed(Bug::AcknowledgesUnsynced, &[Fault::Blackout], 10);
}

#[test]
fn an_acknowledgement_for_a_follower_that_has_nothing_is_noticed() {
    noticed(Bug::AcknowledgesUnseen, &[Fault::Kill, Fault::Partition], 20);
}

#[test]
fn a_paused_node_that_campaigns_is_noticed() {
    noticed(Bug::CampaignsAtWill, &[Fault::Pause], 10);
}

#[test]
fn a_log_purged_past_its_snapshot_is_noticed() {
    noticed(Bug::PurgesPastSnapshot, &[Fault::Kill, Fault::NewDisk], 20);
}

#[test]
fn a_last_record_dropped_at_a_restart_is_noticed() {
    noticed(Bug::Inside(Plant::DropsLast), &[Fault::Kill, Fault::Blackout], 50);
}

#[test]
fn a_damaged_replica_that_votes_is_noticed() {
    noticed(Bug::Inside(Plant::VotesThoughHurt), &[Fault::Amnesia], 50);
}
