//! A policy in every format, and payloads and snapshots made of tagged sections.

use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::guard;
use std::path::Path;
use tidegate_core::policy::WholePolicy;
use tidegate_core::{SEM_VERSION, Tenant};
use tidegate_model::ReasonName;
use tidegate_model::input::{Admin, InboundAct, Input};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::task::{Task, TaskAction};

/// Sets something in every section.
fn text() -> String {
    format!(
        "selection = 'random'\nexclude_for = '7s'\ndeadlines_in_opening_hours = true\n{PLAIN}offer_to = 2\nreplaces = ['old']\n\
         [[peak_plan]]\nname = 'sale'\nrule = [{{ queue = 'sales', wait_over = '5min', action = 'callback' }}]"
    )
}

fn sample() -> WholePolicy {
    WholePolicy::parse("policy.toml", &text()).expect("a valid policy")
}

fn activate(version: u32, plan: &[u8]) -> (Floor, Outcome) {
    let mut floor = Floor::new(PLAIN, 2);
    floor.send(&Input::Admin(Admin::Version(version)));
    let outcome = floor.send(&Input::Admin(Admin::Policy { hash: [2; 32], plan }));
    (floor, outcome)
}

fn snapshot(tenant: &Tenant) -> Vec<u8> {
    let mut bytes = Vec::new();
    tenant.snapshot(&mut bytes);
    bytes
}

/// A tenant with one cancelled contact, one that is offered to two agents, and a corrected clock.
fn busy(version: u32) -> Floor {
    let (mut floor, _) = activate(version, &sample().encode(version));
    let contact = floor.begin(1);
    floor.customer(WEB, 1, InboundAct::Task(Task::new(TaskAction::Cancel { contact, reason: ReasonName::NONE }, 0)));
    floor.begin(2);
    floor.send(&Input::Admin(Admin::Clock { offset_ms: -5_000 }));
    floor
}

#[test]
fn a_tenant_has_its_policy_under_each_format_and_after_a_restore() {
    for (version, formats) in [(8, [6, 10]), (SEM_VERSION, [7, 10])] {
        let tenant = busy(version).tenant;
        let bytes = snapshot(&tenant);
        assert_eq!([sample().encode(version)[0], bytes[0]], formats);
        let restored = Tenant::restore(&bytes, guard()).expect("restored");
        assert_eq!([tenant.policy(), restored.policy()], [Some(&sample()); 2], "version {version}");
        assert_eq!(snapshot(&restored), bytes);
    }
}

#[test]
fn an_older_version_refuses_the_tagged_payload_as_its_release_does() {
    let plain = WholePolicy::parse("policy.toml", PLAIN).expect("a valid policy");
    assert_eq!(activate(8, &plain.encode(SEM_VERSION)).1, Outcome::Refused(Refusal::Malformed));
    assert!(matches!(activate(SEM_VERSION, &plain.encode(1)).1, Outcome::Done { .. }));
}

#[test]
fn an_unknown_tag_or_a_cut_is_refused() {
    let with_unknown_tag = |bytes: &[u8]| [&bytes[..bytes.len() - 1], &[200, 0, 0, 0, 0, 0, 0, 0, 0, 255]].concat();
    let (plan, state) = (sample().encode(SEM_VERSION), snapshot(&busy(SEM_VERSION).tenant));
    assert_eq!(WholePolicy::decode(&with_unknown_tag(&plan)), None);
    assert!(Tenant::restore(&with_unknown_tag(&state), guard()).is_err());
    assert!((0..plan.len()).all(|end| WholePolicy::decode(&plan[..end]).is_none()));
    assert!((state.len() - 64..state.len()).all(|end| Tenant::restore(&state[..end], guard()).is_err()));
}

#[test]
fn a_cancelled_contact_is_counted_as_cancelled() {
    let tenant = Tenant::restore(&snapshot(&busy(SEM_VERSION).tenant), guard()).expect("restored");
    let totals = tenant.ledger().exits;
    assert_eq!((totals.get("cancelled"), totals.get("refused")), (1, 0));
    assert_eq!(totals.iter().map(|(_, count)| count).sum::<u64>(), tenant.ledger().exited());
}

#[test]
fn golden_sections_are_read() {
    if let Some(directory) = std::env::var_os("TIDEGATE_GOLDEN_SECTIONS") {
        std::fs::write(Path::new(&directory).join("policy.bin"), sample().encode(SEM_VERSION)).expect("written");
        std::fs::write(Path::new(&directory).join("tenant.bin"), snapshot(&busy(SEM_VERSION).tenant)).expect("written");
    }
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/golden/sections-1");
    let read = |name| std::fs::read(golden.join(name)).expect("golden data");
    assert_eq!(WholePolicy::decode(&read("policy.bin")), Some(sample()));
    assert_eq!(sample().encode(SEM_VERSION), read("policy.bin"));
    let version = Tenant::restore(&read("tenant.bin"), guard()).expect("restored").version();
    assert_eq!(snapshot(&busy(version).tenant), read("tenant.bin"));
    let tenant = Tenant::restore(&read("tenant.bin"), guard()).expect("restored");
    assert_eq!((tenant.check(), tenant.policy(), tenant.clock_offset_ms()), (Ok(()), Some(&sample()), -5_000));
    assert_eq!((tenant.ledger().exits.get("cancelled"), tenant.ledger().in_offer), (1, 1));
}
