//! `selection = "random"`: even among equal agents, repeatable, and second to the score.

use crate::scenario::{Floor, PLAIN};
use crate::support::{apply, guard};
use tidegate_core::{Tenant, policy};
use tidegate_model::input::{Admin, Input, SeatAct};
use tidegate_model::output::{Outcome, Refusal};

fn random(more: &str) -> String {
    format!("selection = \"random\"\n{PLAIN}{more}")
}

/// Seats 1 to 3 are alike; seat 4 speaks English and has two units.
fn floor(text: &str) -> Floor {
    let mut floor = Floor::new(PLAIN, 4);
    floor.agent(4, &[("english", 1)], 2);
    floor.send(&Input::Admin(Admin::Version(7)));
    assert!(matches!(floor.policy(text, 2), Outcome::Done { .. }));
    floor
}

/// How many of so many contacts each seat is offered, all seats being idle every time.
fn offers(floor: &mut Floor, contacts: u32) -> [u32; 4] {
    let mut counts = [0; 4];
    for _ in 0..contacts {
        floor.begin(1);
        counts[floor.offered()[0].1.0 as usize - 1] += 1;
        floor.leave(1);
    }
    counts
}

#[test]
fn every_agent_is_as_likely_whatever_their_class_and_a_restore_chooses_alike() {
    let mut floor = floor(&random(""));
    let (mut bytes, from) = (Vec::new(), floor.log.len());
    floor.tenant.snapshot(&mut bytes);
    let counts = offers(&mut floor, 2_000);
    assert!(counts.iter().all(|count| (425..=575).contains(count)), "{counts:?}");
    let mut restored = Tenant::restore(&bytes, guard()).expect("a snapshot");
    floor.log[from..].iter().for_each(|entry| apply(&mut restored, entry, |_| {}));
    assert_eq!(restored.digests(), floor.tenant.digests());
}

#[test]
fn preferences_and_presence_come_first() {
    let mut floor = floor(&random("[[queue.step]]\nname = \"any\"\nprefers = [{ who = \"english\", weight = \"-1s\" }]\n"));
    floor.seat(1, SeatAct::SignOut);
    let counts = offers(&mut floor, 200);
    assert!(counts[0] == 0 && counts[1] > 60 && counts[2] > 60 && counts[3] == 0, "{counts:?}");
}

#[test]
fn version_6_refuses_it_and_a_level_weight_is_a_fault() {
    let mut floor = Floor::new(PLAIN, 0);
    floor.send(&Input::Admin(Admin::Version(6)));
    assert_eq!(floor.policy(&random(""), 2), Outcome::Refused(Refusal::Malformed));
    let faults =
        policy::WholePolicy::parse("p.toml", &format!("level_weight = \"5s\"\n{}", random(""))).expect_err("a fault").to_string();
    assert!(faults.starts_with("p.toml:1:16: level_weight: has no effect"), "{faults}");
}
