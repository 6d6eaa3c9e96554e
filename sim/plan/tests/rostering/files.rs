//! Files for others: a roster that went out and came back is the same floor, hostile and mistaken ones are refused at their line.

use crate::rostering::kit::centre;
use tidegate_plan::exchange::{ROSTER_BYTES_MAX, ROSTER_ROWS_MAX, calendar, read_roster, rules, write_roster};
use tidegate_plan::roster::Roster;
use tidegate_plan::solve::Options;
use tidegate_sim::scenario::{Scenario, ShrinkageCode};

const HEAD: &str = "agent,group,activity,start,end\n";
const PLAN: &str = "[plan]\nbegins = \"2026-11-11T08:00+08:00\"\n[plan.people]\nrest = \"11h\"\nshifts_a_week = 1\n";

fn scenario(plan: &str) -> Scenario {
    centre("length = \"48h\"\ngrid = \"1h\"", plan).0
}

fn read(rows: &str) -> Result<Roster, String> {
    read_roster(&scenario(PLAN), "r.csv", &format!("{HEAD}{rows}")).map_err(|faults| faults.to_string())
}

#[track_caller]
fn refused(rows: &str, line: u64, field: &str, words: &str) {
    let found = read(rows).expect_err("it is wrong");
    let place = format!("r.csv:{line}: {field}: ");
    assert!(found.lines().any(|fault| fault.starts_with(&place) && fault.contains(words)), "{found}\n  expected {place}{words}");
}

/// An hour of the first day, as `09:30`.
fn at(clock: &str) -> String {
    format!("2026-11-11T{clock}+08:00")
}

fn row(agent: &str, group: &str, activity: &str, from: &str, until: &str) -> String {
    format!("{agent},{group},{activity},{},{}\n", at(from), at(until))
}

#[test]
fn spells_make_shifts_and_come_back_as_they_were() {
    let rows = row("Ann", "one", "training", "08:00", "09:00")
        + &row("Ann", "one", "break", "11:00", "11:15")
        + &row("Ann", "one", "work", "09:00", "11:00")
        + &row("Ann", "one", "work", "11:15", "16:00")
        + &row("Ann", "one", "meeting", "16:00", "17:00")
        + &row("\"Li, Lei\"", "both", "work", "08:00", "12:00")
        + &row("\"Li, Lei\"", "both", "work", "14:00", "18:00");
    let roster = read(&rows).unwrap_or_else(|error| panic!("{error}"));
    let [ann, lei] = &roster.people[..] else { panic!("{roster:?}") };
    assert_eq!((ann.duties.len(), lei.duties.len(), lei.name.as_str()), (1, 2, "Li, Lei"));
    // From the first work to the last, breaks inside.
    assert_eq!((ann.duties[0].from_s, ann.duties[0].until_s), (3_600, 28_800));
    assert_eq!((ann.duties[0].away[0].from_s, ann.duties[0].away[0].code), (10_800, ShrinkageCode::Break));
    let scenario = scenario(PLAN);
    let written = write_roster(&scenario, &roster).expect("it has moments");
    assert_eq!(read_roster(&scenario, "again", &written), Ok(roster.clone()));
    let breaches = roster.breaches(&scenario, &Options::default());
    assert!(breaches.len() == 2 && breaches[0].contains("120 min of rest before 2026-11-11 14:00"), "{breaches:?}");
    assert!(breaches[1].contains("2 shifts in seven days"), "{breaches:?}");
}

#[test]
fn mistakes_are_told_at_their_line() {
    let good = row("Ann", "one", "work", "08:00", "12:00");
    refused(&(good.clone() + &row("Ann", "one", "work", "11:00", "13:00")), 3, "start", "two activities");
    refused(&(good.clone() + &row("Ann", "one", "work", "12:30", "13:00")), 3, "start", "\"Ann\" has no activity");
    refused(&(good.clone() + &row("Ann", "both", "work", "12:00", "13:00")), 3, "group", "another group on line 2");
    refused(&row("Ann", "two", "work", "08:00", "12:00"), 2, "group", "the scenario has one, both");
    refused(&row("Ann", "one", "phone", "08:00", "12:00"), 2, "activity", "write one of work, leave");
    refused(&row("", "one", "work", "08:00", "12:00"), 2, "agent", "1 to 256 bytes");
    refused(&row("Ann", "one", "work", "12:00", "12:00"), 2, "end", "is not after");
    // The same moment, written with two offsets.
    refused("Ann,one,work,2026-11-11T08:00+08:00,2026-11-11T09:00+09:00\n", 2, "end", "is not after");
    refused("Ann,one,work,2026-11-11T08:00,2026-11-11T12:00+08:00\n", 2, "start", "has no offset");
    refused("Ann,one,work,11/11/2026 08:00,2026-11-11T12:00+08:00\n", 2, "start", "is not a timestamp");
    refused("Ann,one,work,2026-11-14T08:00+08:00,2026-11-14T12:00+08:00\n", 2, "start", "outside the scenario");
    refused("Ann,one,work\n", 2, "line", "does not have five columns");
    refused("", 1, "file", "the roster has no work");
    let header = read_roster(&scenario(PLAN), "r.csv", "name;from;to\n").expect_err("no header").to_string();
    assert!(header.starts_with("r.csv:1: header: ") && header.contains("agent,group,activity,start,end"), "{header}");
    let named = scenario(&format!("{PLAN}names = {{ one = [\"Ann\"] }}\n"));
    let found =
        read_roster(&named, "r.csv", &(HEAD.to_owned() + &row("Bo", "one", "work", "08:00", "12:00"))).expect_err("unknown");
    assert!(found.to_string().contains("\"Bo\" is not a member of \"one\""), "{found}");
    let nameless = read_roster(&scenario("[plan]\n"), "r.csv", &(HEAD.to_owned() + &good)).expect_err("no moment").to_string();
    assert!(nameless.contains("plan.begins"), "{nameless}");
}

/// In Berlin clocks went back at 03:00 on that Sunday: 02:30 came twice.
#[test]
fn an_hour_that_comes_twice_is_told_apart_by_its_offset() {
    let (mut scenario, _) = centre("length = \"25h\"\ngrid = \"1h\"", "[plan]\nbegins = \"2026-10-24T08:00+02:00\"\n");
    let rows =
        "Ann,one,work,2026-10-25T02:30+02:00,2026-10-25T02:30+01:00\nBo,one,work,2026-10-25T02:00+01:00,2026-10-25T08:00+01:00\n";
    let roster = read_roster(&scenario, "r.csv", &(HEAD.to_owned() + rows)).unwrap_or_else(|error| panic!("{error}"));
    let hours = |person: usize| {
        (roster.people[person].duties[0].from_s as f64 / 3_600.0, roster.people[person].duties[0].until_s as f64 / 3_600.0)
    };
    assert_eq!((hours(0), hours(1)), ((18.5, 19.5), (19.0, 25.0)));
    scenario.plan = None;
    assert!(calendar(&scenario, &roster, None).is_err() && rules(&scenario).is_err());
}

#[test]
fn limits_hold_at_above_and_far_above() {
    let line = |i: usize| format!("{i},one,work,2026-11-11T08:00+08:00,2026-11-11T09:00+08:00\n");
    let scenario = scenario("[plan]\nbegins = \"2026-11-11T08:00+08:00\"\n");
    let rows = |n: usize| (0..n).map(line).collect::<String>();
    let most = HEAD.to_owned() + &rows(ROSTER_ROWS_MAX);
    assert_eq!(read_roster(&scenario, "r", &most).map(|roster| roster.people.len()), Ok(ROSTER_ROWS_MAX));
    let above = read_roster(&scenario, "r", &(most + &line(ROSTER_ROWS_MAX))).expect_err("one too many").to_string();
    assert!(above.contains("more than 200000 rows"), "{above}");
    // Spaces around a field are no part of it.
    let long = |bytes: usize| {
        let text = HEAD.to_owned() + &line(1);
        HEAD.to_owned() + &" ".repeat(bytes - text.len()) + &line(1)
    };
    assert!(read_roster(&scenario, "r", &long(ROSTER_BYTES_MAX)).is_ok());
    for bytes in [ROSTER_BYTES_MAX + 1, 10 * ROSTER_BYTES_MAX] {
        let found = read_roster(&scenario, "r", &long(bytes)).expect_err("too long").to_string();
        assert!(found.contains(&format!("{bytes} bytes; the limit is")), "{found}");
    }
}

#[test]
fn people_get_a_calendar() {
    let rows = row("\"Li, Lei\"", "one", "work", "08:00", "12:00")
        + &row("\"Li, Lei\"", "one", "break", "12:00", "12:30")
        + &row("\"Li, Lei\"", "one", "work", "12:30", "16:00")
        + &row("Ann", "one", "work", "08:00", "12:00");
    let roster = read(&rows).unwrap_or_else(|error| panic!("{error}"));
    let all = calendar(&scenario(PLAN), &roster, None).expect("it has moments");
    assert!(
        all.starts_with("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:") && all.ends_with("END:VEVENT\r\nEND:VCALENDAR\r\n"),
        "{all}"
    );
    for line in ["DTSTART:20261111T000000Z", "DTEND:20261111T080000Z", "SUMMARY:Li\\, Lei: one", "DESCRIPTION:Break 12:00-12:30"] {
        assert!(all.contains(&format!("\r\n{line}\r\n")), "{line} in {all}");
    }
    assert_eq!(all.matches("BEGIN:VEVENT").count(), 2);
    let own = calendar(&scenario(PLAN), &roster, Some("Ann")).expect("it has moments");
    assert!(own.matches("BEGIN:VEVENT").count() == 1 && own.contains("SUMMARY:Ann"), "{own}");
}
