//! Names that the policy does not declare keep their text while they are in use, and no longer.

use crate::scenario::{Floor, PLAIN};
use crate::support::guard;
use tidegate_core::Tenant;
use tidegate_model::input::{Admin, ContactRequest, Input};
use tidegate_model::name::symbol;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::{Level, SeatId, SkillName};

fn floor(version: u32) -> Floor {
    let mut floor = Floor::new(PLAIN, 0);
    floor.send(&Input::Admin(Admin::Version(version)));
    floor
}

fn log_names(floor: &mut Floor, names: &[u8]) -> Outcome {
    floor.send(&Input::Admin(Admin::Names { names }))
}

#[test]
fn names_in_use_outlast_any_number_of_others_and_a_restore() {
    let mut floor = floor(7);
    floor.agent(1, &[("slaes", 3)], 1);
    log_names(&mut floor, b"englsh\xffdropped");
    let mut request = ContactRequest::default();
    request.skills[0] = (SkillName::of("englsh"), Level(1));
    floor.begin_with(1, request);
    for n in 0..5_000 {
        log_names(&mut floor, format!("name {n}").as_bytes());
    }
    let mut bytes = Vec::new();
    floor.tenant.snapshot(&mut bytes);
    let restored = Tenant::restore(&bytes, guard()).expect("a snapshot");
    for name in ["slaes", "englsh", "name 4999"] {
        assert_eq!(restored.kept_name(symbol(name)), Some(name));
    }
    assert_eq!(restored.kept_name(symbol("dropped")), None);
    assert!(restored.kept_names().count() <= 2 + 2_048);
}

#[test]
fn a_shown_symbol_is_not_hashed_again_from_version_7() {
    let shown = format!("#{:016x}", symbol("slaes"));
    for (version, stored) in [(6, shown.as_str()), (7, "slaes")] {
        let mut floor = floor(version);
        floor.agent(1, &[(&shown, 3)], 1);
        assert_eq!(floor.tenant.agent(SeatId(1)).expect("an agent").skills, [(SkillName::of(stored), Level(3))]);
    }
}

#[test]
fn bad_names_and_older_versions_are_refused() {
    let refused = Outcome::Refused(Refusal::Malformed);
    assert_eq!(log_names(&mut floor(6), b"sales"), refused);
    for names in [&b""[..], b"\xc3", &[b'x'; 65], b"a\xffb\xffc\xffd\xffe"] {
        assert_eq!(log_names(&mut floor(7), names), refused, "{names:?}");
    }
}
