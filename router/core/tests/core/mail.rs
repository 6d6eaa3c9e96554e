//! E-mail in the deciding code: what begins a contact, how long a reply is tried, and deadlines in opening hours.

use crate::scenario::{Floor, PLAIN, PUSH};
use crate::support::guard;
use tidegate_core::{Tenant, policy};
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::input::{Admin, ContactRequest, InboundAct, Input, SeatAct};
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{Effect, Outcome, Refusal};
use tidegate_model::{SeatId, Timestamp, since};

const HOUR: u64 = 3_600_000;

fn floor(seats: u64) -> Floor {
    let mut floor = Floor::new(PLAIN, seats);
    floor.send(&Input::Admin(Admin::Version(since::MAIL)));
    floor
}

fn file() -> Vec<u8> {
    let mut file = Vec::new();
    FileRef { hash: FileHash([7; 32]), bytes: 900, media_type: "message/rfc822", name: "1.eml" }.encode(&mut file);
    file
}

/// A message whose replies are tried for five hours.
fn arrive(floor: &mut Floor, origin: Origin) -> Outcome {
    let request = ContactRequest { preferred: SeatId(1), ..ContactRequest::default() };
    floor.customer(PUSH, 1, InboundAct::Mail { mail: Mail::new(&file(), b"Hello"), origin, request, retry_minutes: 300 })
}

/// Until when each reply is tried.
fn replies(floor: &Floor) -> Vec<Timestamp> {
    let rows = floor.tenant.open_effects().into_iter();
    rows.filter(|(_, _, effect)| matches!(effect, Effect::Deliver { .. })).map(|(_, until, _)| until).collect()
}

fn restart(floor: &mut Floor) {
    let mut snapshot = Vec::new();
    floor.tenant.snapshot(&mut snapshot);
    floor.tenant = Tenant::restore(&snapshot, guard()).expect("its own snapshot");
}

#[test]
fn only_people_and_programs_begin_a_contact_and_only_an_agents_mail_is_sent() {
    for (origin, contacts, sent) in [(Origin::Person, 1, 0), (Origin::Program, 1, 0), (Origin::Notice, 0, 0), (Origin::Agent, 0, 1)]
    {
        let mut floor = floor(1);
        assert!(matches!(arrive(&mut floor, origin), Outcome::Done { .. }));
        assert_eq!((floor.tenant.ledger().open(), replies(&floor).len()), (contacts, sent), "{origin:?}");
    }
}

#[test]
fn older_versions_refuse_mail() {
    let mut floor = Floor::new(PLAIN, 1);
    floor.send(&Input::Admin(Admin::Version(since::MAIL - 1)));
    assert_eq!(arrive(&mut floor, Origin::Person), Outcome::Refused(Refusal::Malformed));
}

#[test]
fn a_reply_is_one_delivery_that_outlives_its_contact_and_a_snapshot() {
    let mut floor = floor(1);
    arrive(&mut floor, Origin::Person);
    let claim = floor.accept(1);
    restart(&mut floor);
    floor.seat(1, SeatAct::SendMail { claim, mail: Mail::new(&file(), b"It ships today") });
    floor.seat(1, SeatAct::End { claim });
    let until = Timestamp(floor.now().0 + 5 * HOUR);
    floor.pass(5 * HOUR - 1);
    assert_eq!(replies(&floor), [until]);
    floor.pass(1);
    assert_eq!(replies(&floor), []);
}

#[test]
fn deadlines_in_opening_hours_skip_the_weekend() {
    // Log time begins on a Thursday, one second after midnight.
    for (option, ends_h) in [(true, 4 * 24 + 13), (false, 20)] {
        let hours = "[[hours]]\nname = 'office'\nzone = 'UTC'\nopen = { mon-fri = '09:00-17:00' }";
        let text = format!(
            "deadlines_in_opening_hours = {option}\n{PLAIN}hours = 'office'\nclosed = 'wait'\ngives_up_after = '20h'\n{hours}"
        );
        let parsed = policy::WholePolicy::parse("p.toml", &text).expect("a policy");
        let mut floor = floor(0);
        floor.send(&Input::Admin(Admin::Policy { hash: [2; 32], plan: &parsed.encode(1) }));
        restart(&mut floor);
        arrive(&mut floor, Origin::Person);
        floor.pass(ends_h * HOUR - 2_000);
        assert_eq!(floor.tenant.ledger().open(), 1, "{option}");
        floor.pass(2_000);
        assert_eq!(floor.tenant.ledger().open(), 0, "{option}");
    }
}
