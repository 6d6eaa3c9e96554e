//! Lanes and supply classes are capped, and are given back: by a swap, by contacts that end and by agents who change.

use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::{Run, apply, guard, seed};
use tidegate_core::Tenant;
use tidegate_harness::audit::{OTHER_POLICY, POLICY, RigConfig};
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::{LimitKind, Outcome, Refusal};
use tidegate_model::{Level, SkillName};

const FULL: Outcome = Outcome::Refused(Refusal::Limit(LimitKind::Lanes));

/// Room for 64 kinds of request: each takes two lanes.
fn floor(version: u32) -> Floor {
    let mut floor = Floor::with(PLAIN, 0, Limits { conversations: 1_024, lanes: 128, classes: 4, ..Limits::SMALL });
    floor.send(&Input::Admin(Admin::Version(version)));
    floor
}

fn ask(floor: &mut Floor, conversation: u128, skill: &str) -> Outcome {
    let mut request = ContactRequest::default();
    request.skills[0] = (SkillName::of(skill), Level(u8::from(!skill.is_empty())));
    floor.customer(WEB, conversation, InboundAct::Begin { with: FirstOwner::Queue, request })
}

/// Contacts with ever new skills come until one is refused; how many came.
fn flood(floor: &mut Floor, most: u128, leave: bool) -> u128 {
    for n in 1..=most {
        if ask(floor, n, &format!("skill {n}")) == FULL {
            return n - 1;
        }
        if leave {
            floor.leave(n);
        }
    }
    most
}

fn is_done(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::Done { .. })
}

fn snapshot(tenant: &Tenant) -> Vec<u8> {
    let mut bytes = Vec::new();
    tenant.snapshot(&mut bytes);
    bytes
}

#[test]
fn ended_contacts_give_their_lanes_back() {
    let mut floor = floor(7);
    assert_eq!(flood(&mut floor, 500, true), 500);
    assert!(is_done(floor.policy(&format!("{PLAIN}weight = \"5s\"\n"), 2)));
}

#[test]
fn a_full_tenant_recovers_with_version_7_and_keeps_its_waiting_contacts() {
    let mut floor = floor(6);
    assert!(is_done(ask(&mut floor, 900, "english")));
    assert_eq!(flood(&mut floor, 500, true), 63, "version 6 decides as it did");
    assert_eq!((ask(&mut floor, 901, ""), floor.policy(PLAIN, 2)), (FULL, FULL));
    floor.tenant = Tenant::restore(&snapshot(&floor.tenant), guard()).expect("a snapshot");
    floor.send(&Input::Admin(Admin::Version(7)));
    assert!(is_done(ask(&mut floor, 901, "")) && is_done(floor.policy(PLAIN, 2)));
    assert_eq!(flood(&mut floor, 500, true), 500);
    assert_eq!(floor.tenant.contact_skills(tidegate_model::ConversationId(900)), [(SkillName::of("english"), Level(1))]);
}

#[test]
fn waiting_contacts_with_unknown_skills_lock_out_nobody_else() {
    let mut floor = floor(7);
    assert_eq!(flood(&mut floor, 500, false), 48, "three quarters of the lanes");
    assert!(is_done(ask(&mut floor, 900, "")) && is_done(ask(&mut floor, 901, "english")));
    assert!(is_done(floor.policy(&format!("{PLAIN}wrap_up = \"5s\"\n"), 2)), "the same lanes serve the new policy");
    let heavier = format!("{PLAIN}weight = \"5s\"\n");
    assert_eq!(floor.policy(&heavier, 3), FULL, "every waiting contact would need new lanes");
    (1..=48).for_each(|n| assert!(is_done(floor.leave(n))));
    assert!(is_done(floor.policy(&heavier, 3)));
}

#[test]
fn a_restored_tenant_frees_the_same_lanes() {
    let mut floor = floor(7);
    flood(&mut floor, 20, false);
    let (mut restored, from) = (Tenant::restore(&snapshot(&floor.tenant), guard()).expect("a snapshot"), floor.log.len());
    for n in 1..=200 {
        floor.leave(n);
        assert!(is_done(ask(&mut floor, n + 20, &format!("other {n}"))));
    }
    floor.log[from..].iter().for_each(|entry| apply(&mut restored, entry, |_| {}));
    assert_eq!(restored.full_digest(), floor.tenant.full_digest());
}

#[test]
fn supply_classes_are_given_back() {
    let mut floor = floor(7);
    for n in 1..=50 {
        assert!(is_done(floor.agent(1, &[(&format!("skill {n}"), 1)], 1)));
        assert!(is_done(floor.seat(1, tidegate_model::input::SeatAct::SignIn)), "profile {n}");
        if n % 2 == 0 {
            floor.seat(1, tidegate_model::input::SeatAct::SignOut);
        }
    }
}

#[test]
fn a_hundred_policies_fit_into_the_lanes_of_two() {
    // Each rig policy needs at most 48 lanes with its classes, weights and asked-for skills.
    let mut run = Run::new(RigConfig::small(seed(41)), Limits { lanes: 128, ..Limits::SMALL });
    for i in 0..100_u32 {
        run.steps(150);
        let text = if i % 2 == 0 { OTHER_POLICY } else { POLICY };
        // Another weight each time: no lane of an earlier policy is the same lane again.
        let text = text.replace("name = \"support\"\n", &format!("name = \"support\"\nweight = \"{}s\"\n", i + 20));
        let text = text.replacen(&format!("weight = \"{}s\"\nweight = \"10s\"", i + 20), &format!("weight = \"{}s\"", i + 20), 1);
        let (at, entry) = (run.rig.now(), run.rig.policy_entry(&text, i as u8));
        run.push(at, entry);
        assert_eq!(run.tenant.check(), Ok(()), "policy {i}");
        assert_eq!(run.tenant.policy_hash(), Some([i as u8; 32]), "policy {i} was refused");
    }
    let lanes = run.tenant.pressure().into_iter().find(|(name, ..)| *name == "lanes").map(|(_, used, _)| used);
    assert!(lanes.is_some_and(|used| used <= 64), "lanes leak: {lanes:?}");
}
