//! Agents who leave their desk when there is nothing to do: the floor plays them, the record shows their callers only, and the
//! share and the time until they are back are found in it.
//!
//! The desk is large enough that few absences last until the agent's turn has come: those would be taken for breaks.

use crate::calibrate_kit::record::Record;
use crate::calibrate_kit::{Coverage, MONDAY_MS, seeds};
use crate::calibrate_truth::made::tally;
use tidegate_sim::calibrate::read::{ReadReport, Sink};
use tidegate_sim::calibrate::scenario::ordinary_day;
use tidegate_sim::calibrate::{AgentId, At, Calibration, ClassId, calibrate};
use tidegate_sim::floor::Setup;
use tidegate_sim::kernel::Streams;
use tidegate_sim::scenario::parse;

const AGENTS: u32 = 10;
const DAYS: u64 = 80;
const DAY_MS: i64 = 86_400_000;

/// A desk with some agents free, who leave with this share and are back after 45 s on average.
fn desk(share: f64) -> Setup {
    let policy = "name = \"plain\"\ndefault_queue = \"all\"\ndefault_class = \"all\"\nskills = [\"all\"]\n[[class]]\nname = \"all\"\n\
                  [[queue]]\nname = \"all\"\n  [[queue.step]]\n  name = \"own\"\n  requires = { all = 1 }\n";
    let text = format!(
        "name = \"desk\"\nlength = \"12h\"\npolicy_text = '''\n{policy}'''\n\
         [[demand]]\nname = \"all\"\narrivals = {{ rate = \"35/h\" }}\nhandle = {{ kind = \"exponential\", mean = \"12min\" }}\n\
         patience = {{ kind = \"exponential\", mean = \"5min\" }}\n\
         [[group]]\nname = \"agents\"\nskills = {{ all = 1 }}\nstaffing = {{ agents = {AGENTS} }}\n\
         hidden_idle = {{ kind = \"exponential\", mean = \"6s\" }}\n\
         steps_away = {{ share = {share}, back_after = {{ kind = \"exponential\", mean = \"45s\" }} }}\n"
    );
    let scenario = parse("desk.toml", &text).unwrap_or_else(|errors| panic!("{errors}"));
    Setup::new(scenario, "desk.toml", &text, "plain", policy).unwrap_or_else(|error| panic!("{error}"))
}

fn fitted(setup: &Setup, seed: u64) -> Calibration {
    let mut tally = tally(1_800, &["all"], AGENTS);
    for day in 0..DAYS {
        let midnight = At(MONDAY_MS + day as i64 * DAY_MS);
        let mut record = Record::new(midnight, ClassId(0), (0..AGENTS).map(AgentId).collect());
        setup.replicate_observed(seed, day, &mut setup.tallies(), &mut |event| record.hears(event));
        record.contacts.into_iter().for_each(|contact| tally.take(contact));
    }
    calibrate(tally, 1_800, ReadReport::default(), &Streams::seeded(1)).expect("contacts")
}

#[test]
fn how_often_agents_leave_and_how_soon_they_are_back_are_found_in_the_record() {
    let (mut share, mut back) = (Coverage::default(), Coverage::default());
    let setup = desk(0.2);
    for seed in seeds(200, 6) {
        let found = fitted(&setup, seed).presence.and_then(|presence| presence.steps_away).expect("looks enough");
        println!("{:.3?} {:.1?}", found.share, found.back_s);
        share.see(&found.share, 0.2);
        back.see(&found.back_s, 45.0);
    }
    share.check_at("share that leaves", 0.93);
    back.check_at("time until they are back", 0.93);
}

#[test]
fn agents_who_stay_are_left_at_their_desks() {
    let scenario = ordinary_day(0, &fitted(&desk(0.0), 1)).expect("a Monday");
    assert_eq!(scenario.group[0].steps_away, None);
    let scenario = ordinary_day(0, &fitted(&desk(0.2), 1)).expect("a Monday");
    assert!(scenario.group[0].steps_away.is_some());
}
