//! Rostering by agent. The rules are restated here on whole hours, and share no code with the planner.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_plan::roster::{Availability, CONTRACT_COLUMNS, Contract};
use tidegate_plan::shifts::Why;
use tidegate_plan::solve::{Options, SolveError};
use tidegate_plan::write_shifts;
use tidegate_plan::{Assignment, Effort, OffQueue, PATTERN_COLUMNS, Pattern, PlanError, Planner, Rostered, Rostering, Stage};
use tidegate_plan::{Standing, Turn, counted_hours, evaluate, read_people, read_shifts, solve_by_agent, violations, write_people};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Alone, Crew, Part};
use tidegate_sim::scenario::{ShiftRule, ShrinkageCode, parse};

/// 2 March 2026, a Monday.
const MONDAY: i64 = 20_514;

const DAY_SHIFTS: &str = r#"
[[plan.shift]]
name = "full"
earliest = "8h"
latest = "12h"
every = "1h"
lasts = "8h"
break = [{ earliest = "3h", latest = "5h", lasts = "1h" }]
[[plan.shift]]
name = "part"
earliest = "8h"
latest = "16h"
every = "2h"
lasts = "4h"
"#;

const ALL_HOURS: &str = r#"
[[plan.shift]]
name = "three a day"
earliest = "6h"
latest = "22h"
every = "8h"
lasts = "8h"
"#;

/// A period of `hours` with `busy` calls in each hour that is open, from 08:00 to 20:00 unless the shifts run around the clock.
fn centre(begins: &str, hours: usize, busy: u32, shifts: &str) -> String {
    let calls = (0..hours).map(|hour| if shifts == ALL_HOURS || (8..20).contains(&(hour % 24)) { busy } else { 0 });
    format!(
        r#"name = "centre"
length = "{hours}h"
grid = "1h"
policy_text = '''
name = "p"
default_queue = "calls"
default_class = "all"
skills = ["calls", "bills"]
[[class]]
name = "all"
[[queue]]
name = "calls"
[[queue]]
name = "bills"
  [[queue.step]]
  name = "own"
  requires = {{ bills = 1 }}
'''
[[demand]]
name = "calls"
arrivals = {{ grid = "1h", contacts = {:?} }}
handle = {{ kind = "exponential", mean = "10min" }}
patience = {{ kind = "exponential", mean = "3min" }}
[[group]]
name = "agents"
staffing = {{ agents = 1 }}
[plan]
begins = "{begins}"
[[plan.target]]
served_within = 0.8
[plan.people]
rest = "11h"
shifts_a_week = 6
{shifts}"#,
        calls.collect::<Vec<_>>()
    )
}

fn week(shifts: &str) -> String {
    centre("2026-03-02T00:00+01:00", 168, if shifts == ALL_HOURS { 4 } else { 12 }, shifts)
}

fn setup(text: &str) -> Setup {
    let scenario = parse("week.toml", text).unwrap_or_else(|errors| panic!("{errors}"));
    let policy = scenario.policy_text.clone().expect("the policy is inside");
    Setup::new(scenario, "week.toml", text, "policy", &policy).unwrap_or_else(|error| panic!("{error}"))
}

fn team(people: usize) -> Options {
    let mut options = Options::default();
    options.people = (0..people).map(|name| Contract::new(name.to_string(), "agents")).collect();
    options
}

fn strict() -> Rostering {
    let everybody = Pattern { same_start_min: Some(0), days_off_together: true, max_days: Some(5), ..Pattern::default() };
    Rostering { everybody, ..Rostering::default() }
}

fn planner<'a>(setup: &'a Setup, crew: &'a dyn Crew) -> Planner<'a> {
    Planner::of(setup, crew).with_effort(Effort { look: 10_000, judgement: 100_000 })
}

fn solved(text: &str, options: &Options, rostering: &Rostering) -> Rostered {
    solve_by_agent(&planner(&setup(text), &Alone), options, rostering).unwrap_or_else(|error| panic!("{error}"))
}

fn shift(person: &str, from_hour: i64, hours: u64) -> Assignment {
    Assignment { person: person.into(), group: 0, kind: None, from_min: 60 * from_hour, lasts_min: 60 * hours, away: Vec::new() }
}

/// The hours at which each person's shifts start.
fn starts(shifts: &[Assignment]) -> BTreeMap<&str, Vec<i64>> {
    let mut starts = BTreeMap::<_, Vec<_>>::new();
    shifts.iter().for_each(|shift| starts.entry(shift.person.as_str()).or_default().push(shift.from_min / 60));
    starts
}

fn assert_strict(shifts: &[Assignment]) {
    for (name, hours) in starts(shifts) {
        let days: BTreeSet<i64> = hours.iter().map(|hour| hour / 24).collect();
        assert!(hours.iter().all(|hour| hour % 24 == hours[0] % 24), "{name} starts at {hours:?}");
        assert!(days.len() == hours.len() && days.len() <= 5, "{name} works {days:?}");
        assert!((0..6).any(|day| !days.contains(&day) && !days.contains(&(day + 1))), "{name} works {days:?}");
    }
}

#[test]
fn a_week_keeps_start_times_days_off_contracts_and_preferences() {
    let (mut options, mut rostering) = (team(14), strict());
    (options.people[0].min_hours, options.people[0].max_hours) = (Some(32.0), Some(32.0));
    options.people[1].leave = std::iter::once(MONDAY + 1..=MONDAY + 2).collect();
    (options.people[2].min_hours, options.people[3].min_hours) = (Some(20.0), Some(20.0));
    let weekend = [false, false, false, false, false, true, true];
    let wishes = Pattern { preferred_start: Some((720, 720)), preferred_days_off: weekend, ..rostering.everybody.clone() };
    let only_part =
        Pattern { shifts: vec!["part".into()], off: std::iter::once(MONDAY..=MONDAY).collect(), ..rostering.everybody.clone() };
    rostering.patterns = [("2".to_owned(), wishes), ("3".to_owned(), only_part)].into();
    let made = solved(&week(DAY_SHIFTS), &options, &rostering);
    assert!(made.solution.holds, "{:?}", made.solution.breaches);
    assert_strict(&made.shifts);
    let of = |name: &'static str| made.shifts.iter().filter(move |shift| shift.person == name);
    assert_eq!(of("0").map(|shift| shift.lasts_min / 60 - shift.away.len() as u64).sum::<u64>(), 32);
    assert!(of("1").all(|shift| !(1..=2).contains(&(shift.from_min / 1_440))));
    assert!(of("2").count() >= 3 && of("2").all(|shift| shift.from_min % 1_440 == 720 && shift.from_min < 5 * 1_440));
    assert_eq!(made.wishes, (of("2").count(), of("2").count()));
    assert!(of("3").count() == 5 && of("3").all(|shift| shift.lasts_min == 240 && shift.from_min >= 1_440));
    for (hour, need) in made.requirements[0].agents.iter().enumerate() {
        let at_work = |shift: &&Assignment| {
            let after = 60 * hour as i64 - shift.from_min;
            (0..shift.lasts_min as i64).contains(&after) && shift.away.iter().all(|away| away.after_min as i64 != after)
        };
        assert!(made.shifts.iter().filter(at_work).count() as i32 >= *need, "hour {hour}");
    }
    assert_eq!(solved(&week(DAY_SHIFTS), &options, &rostering).shifts, made.shifts);
}

#[test]
fn paid_breaks_count_towards_contracts_on_request() {
    let text = week(DAY_SHIFTS).replace("lasts = \"1h\" }", "lasts = \"1h\", paid = true }");
    let (mut options, mut rostering) = (team(3), Rostering { counts_paid_breaks: true, ..strict() });
    rostering.everybody.shifts = vec!["full".into()];
    options.people[..2].iter_mut().for_each(|person| (person.min_hours, person.max_hours) = (Some(40.0), Some(40.0)));
    options.people[2].max_hours = Some(30.0);
    let lunch = vec![OffQueue { after_min: 240, lasts_min: 60, code: ShrinkageCode::Break }];
    rostering.kept = vec![Assignment { away: lunch, ..shift("1", 8, 8) }];
    let made = solved(&text, &options, &rostering);
    assert_eq!(made.solution.breaches, Vec::<String>::new());
    let shares: Vec<_> = made.solution.people.iter().map(|person| (person.shifts, person.hours)).collect();
    assert_eq!(shares, [(5, 40.0), (5, 40.0), (3, 24.0)]);
    assert_eq!(counted_hours(setup(&text).scenario(), &options, &rostering, &made.shifts), Ok(vec![104.0]));
    rostering.counts_paid_breaks = false;
    let broken = violations(setup(&text).scenario(), &options, &rostering, &made.shifts).expect("valid");
    assert_eq!(broken.iter().map(|violation| violation.rule.slug()).collect::<Vec<_>>(), ["min_hours"; 2]);
}

#[test]
fn a_group_without_names_gets_few_people() {
    let made = solved(&week(DAY_SHIFTS), &Options::default(), &strict());
    assert!(made.solution.holds);
    assert_strict(&made.shifts);
    let people = starts(&made.shifts).len();
    assert!(made.shifts.len() >= 4 * people && starts(&made.shifts).contains_key("agents 1"), "{:?}", starts(&made.shifts));
}

#[test]
fn a_rotation_goes_on_from_week_to_week() {
    let (mut options, mut rostering) = (team(14), Rostering::default());
    options.people[0].min_hours = Some(12.0);
    let turn = |name: &str| Turn { shifts: vec![name.into()], weekdays: [true; 7] };
    let rotation = vec![turn("full"), turn("part"), Turn { shifts: Vec::new(), weekdays: [false; 7] }];
    rostering.patterns.insert("0".into(), Pattern { rotation, rotation_start: Some(MONDAY - 7), ..Pattern::default() });
    let made = solved(&centre("2026-03-02T00:00+01:00", 3 * 168, 3, DAY_SHIFTS), &options, &rostering);
    let theirs = made.shifts.iter().filter(|shift| shift.person == "0");
    let weeks: BTreeSet<_> = theirs.map(|shift| (shift.from_min / 60 / 168, shift.lasts_min / 60)).collect();
    assert_eq!((weeks, made.solution.breaches), ([(0, 4), (2, 8)].into(), Vec::new()));
}

#[test]
fn kept_shifts_stay_and_the_neighbouring_weeks_count() {
    let (mut options, mut rostering) = (team(14), strict());
    options.people[..3].iter_mut().for_each(|person| person.min_hours = Some(40.0));
    // 0 and 3 work Sunday night, 0 for the sixth day in a row. 1 has a locked night, and 2 starts early next Monday.
    rostering.kept = (1..=6).map(|back| shift("0", 22 - 24 * back, 8)).collect();
    rostering.kept.extend([shift("3", -2, 8), shift("1", 48 + 22, 8), shift("2", 168 + 6, 8)]);
    let made = solved(&week(ALL_HOURS), &options, &rostering);
    assert_eq!(made.solution.breaches, Vec::<String>::new());
    assert_strict(&made.shifts);
    let starts = starts(&made.shifts);
    assert!(starts["0"][0] >= 24 && starts["2"][4] + 8 + 11 <= 168 + 6, "{starts:?}");
    assert!(made.shifts.contains(&shift("1", 48 + 22, 8)) && starts["1"].len() == 5, "{starts:?}");
    assert!(made.shifts.iter().all(|shift| shift.from_min >= 6 * 60 && shift.lasts_min == 480));
    assert!(made.shifts.iter().any(|shift| shift.from_min == 166 * 60), "nobody works the last night");
    assert_eq!(made.solution.shifts.expect("shifts").cover.groups[0].rostered[..6], [2; 6]);
}

#[test]
fn starts_keep_their_wall_time_when_the_clocks_change() {
    // Both changes are in the night to Sunday, 146 and 147 hours into the week.
    for (begins, hours, ahead) in [("2026-03-23T00:00+01:00", 167, 1), ("2026-10-19T00:00+02:00", 169, -1)] {
        let rostering = Rostering { zone: Some("Europe/Berlin".into()), ..strict() };
        let mut made = solved(&centre(begins, hours, 4, ALL_HOURS), &team(20), &rostering);
        assert_eq!(made.solution.breaches, Vec::<String>::new());
        // Nobody worked the night before, so its last six hours are shifts of their own.
        assert!(made.shifts.iter().any(|shift| (shift.from_min, shift.lasts_min) == (0, 360)));
        made.shifts.retain(|shift| shift.from_min > 0);
        made.shifts.iter_mut().filter(|shift| shift.from_min > 147 * 60).for_each(|shift| shift.from_min += 60 * ahead);
        assert!(made.shifts.iter().all(|shift| shift.from_min % 480 == 360));
        assert!(made.shifts.iter().any(|shift| shift.from_min == 150 * 60));
        assert_strict(&made.shifts);
    }
}

#[test]
fn few_people_with_every_skill_are_not_asked_to_do_all_the_work() {
    let bills: Vec<f64> = (0..24).map(|hour| if (8..20).contains(&hour) { 2.0 } else { 0.0 }).collect();
    let more = format!(
        "[[demand]]\nname = \"bills\"\narrivals = {{ grid = \"1h\", contacts = {bills:?} }}\nhandle = {{ kind = \"exponential\", mean = \"3min\" }}\n\
         [[group]]\nname = \"experts\"\nskills = {{ bills = 1 }}\nstaffing = {{ agents = 1 }}\n[plan]\n"
    );
    let mut options = team(14);
    options.people.extend(["a", "b", "c"].map(|name| Contract::new(name, "experts")));
    let made = solved(&centre("2026-03-02T00:00+01:00", 24, 24, DAY_SHIFTS).replace("[plan]\n", &more), &options, &strict());
    let cover = made.solution.shifts.expect("shifts").cover;
    assert!(made.solution.holds && cover.gaps.is_empty(), "{:?}", cover.gaps);
    assert!(cover.groups[1].there[8..20].iter().all(|agents| *agents >= 1.0));
}

#[test]
fn a_workbooks_groups_may_have_shift_types_of_one_name() {
    let others = "[[group]]\nname = \"others\"\nstaffing = { agents = 1 }\n[plan]\n";
    let text = centre("2026-03-02T00:00+01:00", 24, 12, DAY_SHIFTS).replace("[plan]\n", others);
    let part = setup(&text).scenario().plan.as_ref().expect("a plan").shift[1].clone();
    let mut options = team(2);
    options.shifts = ["agents", "others"].map(|group| ShiftRule { group: vec![group.into()], ..part.clone() }).into();
    let made = solved(&text, &options, &Rostering::default());
    assert!(made.shifts.iter().any(|shift| shift.group == 1));
    assert_eq!(made.solution.breaches, Vec::<String>::new());
}

#[test]
fn too_few_people_leave_named_gaps_and_break_no_rule() {
    let made = solved(&week(DAY_SHIFTS), &team(4), &strict());
    assert_eq!((made.solution.plan.standing, made.shifts.len()), (Standing::NotShown, 20));
    assert_strict(&made.shifts);
    assert!(made.required.iter().all(|agents| *agents <= 5.0), "{:?}", made.required);
    let gaps = made.solution.shifts.expect("shifts").cover.gaps;
    assert!(!gaps.is_empty() && gaps.iter().all(|gap| gap.why == Why::People), "{gaps:?}");
}

struct Stopping(Cell<bool>);

impl Crew for Stopping {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        Alone.play(if self.stopped() { &[] } else { numbers }, new_part, play)
    }

    fn stopped(&self) -> bool {
        self.0.get()
    }
}

#[test]
fn a_stopped_search_gives_the_last_simulated_roster_or_none() {
    let setup = setup(&week(DAY_SHIFTS));
    let stopped_at = |at: Stage| {
        let crew = Stopping(Cell::new(false));
        let watch = |stage: Stage, _: u64| crew.0.set(crew.0.get() || stage == at);
        solve_by_agent(&planner(&setup, &crew).with_progress(&watch), &team(14), &strict()).map(|made| made.solution.plan.standing)
    };
    assert_eq!(stopped_at(Stage::Search(0)), Err(SolveError::Plan(PlanError::Stopped)));
    assert_eq!(stopped_at(Stage::Judgement(1)), Ok(Standing::Stopped));
}

#[test]
fn each_broken_rule_is_found() {
    let setup = setup(&week(DAY_SHIFTS));
    let days = |days: &[i64]| days.iter().map(|day| shift("0", 24 * day + 8, 8)).collect::<Vec<_>>();
    let broken = |change: fn(&mut Contract, &mut Pattern), shifts: Vec<Assignment>| {
        let (mut options, mut rostering) = (team(1), Rostering::default());
        change(&mut options.people[0], &mut rostering.everybody);
        let found = violations(setup.scenario(), &options, &rostering, &shifts).expect("valid");
        found.iter().map(|violation| (violation.rule.slug(), violation.at_min / 60)).collect::<Vec<_>>()
    };
    assert_eq!(broken(|_, pattern| *pattern = strict().everybody, days(&[0, 1, 4, 5, 6])), []);
    assert_eq!(broken(|_, pattern| *pattern = strict().everybody, days(&[1, 2, 3, 4, 5])), [("days_off_together", 0)]);
    assert_eq!(broken(|_, pattern| pattern.max_days = Some(2), days(&[-1, 0, 1, 2])), [("max_days", 0)]);
    assert_eq!(broken(|_, _| {}, days(&[-5, -4, -3, -2, -1, 0, 1])), [("seven_days", 32)]);
    assert_eq!(broken(|_, pattern| pattern.same_start_min = Some(60), vec![shift("0", 8, 8), shift("0", 33, 8)]), []);
    assert_eq!(
        broken(|_, pattern| pattern.same_start_min = Some(59), vec![shift("0", 8, 8), shift("0", 33, 8)]),
        [("same_start", 0)]
    );
    assert_eq!(broken(|_, _| {}, vec![shift("0", -8, 6), shift("0", 8, 8), shift("0", 12, 4)]), [("rest", 8), ("overlap", 12)]);
    assert_eq!(broken(|_, _| {}, vec![shift("0", 160, 4), shift("0", 170, 4)]), [("rest", 160)]);
    assert_eq!(broken(|person, _| person.max_hours = Some(15.0), days(&[0, 1])), [("max_hours", 0)]);
    assert_eq!(broken(|person, _| person.min_hours = Some(17.0), days(&[0, 1, 7])), [("min_hours", 0)]);
    assert_eq!(
        broken(|person, _| person.leave = std::iter::once(MONDAY + 1..=MONDAY + 1).collect(), days(&[0, 1])),
        [("leave", 32)]
    );
    assert_eq!(
        broken(|person, _| person.availability = vec![Availability::new([true; 7], Some((540, 0)))], days(&[0])),
        [("unavailable", 8)]
    );
    assert_eq!(broken(|_, pattern| pattern.off = std::iter::once(MONDAY..=MONDAY).collect(), days(&[0, 1])), [("day_off", 8)]);
    assert_eq!(
        broken(|_, pattern| pattern.shifts = vec!["part".into()], vec![shift("0", 8, 4), shift("0", 32, 8)]),
        [("shift_type", 32)]
    );
    assert_eq!(
        broken(|_, pattern| pattern.rotation = vec![Turn { shifts: Vec::new(), weekdays: [false; 7] }], days(&[0])),
        [("rotation", 8)]
    );
}

#[test]
fn an_edit_changes_only_its_own_day_even_where_absences_are_drawn() {
    let absent = "shrinkage = [{ code = \"sickness\", share = 0.2 }]\nstaffing = {";
    let setup = setup(&centre("2026-03-02T00:00+01:00", 48, 12, DAY_SHIFTS).replace("staffing = {", absent));
    let all: Vec<Assignment> = ["a", "b", "c"].iter().flat_map(|name| [shift(name, 8, 12), shift(name, 32, 12)]).collect();
    let levels = |shifts: &[Assignment]| {
        let report = evaluate(&Planner::of(&setup, &Alone), shifts).expect("valid").0.report;
        let served =
            |day: usize| report.intervals[24 * day..][..24].iter().map(|hour| hour.level_counts.served_within).sum::<u64>();
        [served(0), served(1)]
    };
    let (before, after) = (levels(&all), levels(&all[1..]));
    assert!(after[0] < before[0] && after[1] == before[1], "{before:?} {after:?}");
}

#[test]
fn people_and_shifts_come_back_from_their_files() {
    let setup = setup(&week(DAY_SHIFTS).replace("\"part\"", "\"part; @ noon, or off\""));
    let (mut options, mut rostering, odd) = (team(2), strict(), "part; @ noon, or off".to_owned());
    let weekend = [false, false, false, false, false, true, true];
    (options.people[0].name, options.people[0].max_hours) = ("=a, \"b\"".into(), Some(37.5));
    options.people[0].availability = vec![Availability::new(weekend, None), Availability::new([true; 7], Some((1_320, 360)))];
    options.people[0].leave = std::iter::once(MONDAY..=MONDAY + 1).collect();
    let turns = [(vec![odd.clone(), "full".into()], weekend), (Vec::new(), [true; 7]), (Vec::new(), [false; 7])];
    let pattern = Pattern {
        same_start_min: Some(30),
        days_off_together: false,
        max_days: Some(4),
        shifts: vec!["full".into(), odd.clone()],
        rotation: turns.map(|(shifts, weekdays)| Turn { shifts, weekdays }).into(),
        rotation_start: Some(MONDAY - 14),
        off: std::iter::once(MONDAY + 3..=MONDAY + 3).collect(),
        preferred_start: Some((480, 570)),
        preferred_days_off: weekend,
        preferred_shifts: vec![odd],
    };
    rostering.patterns = [(options.people[0].name.clone(), pattern), ("1".into(), rostering.everybody.clone())].into();
    let text = write_people(setup.scenario(), &options.people, &rostering);
    let rows = csv::Reader::from_reader(text.as_bytes())
        .into_records()
        .map(|row| (2, row.expect("CSV").iter().map(String::from).collect()));
    let read = read_people(setup.scenario(), &options, &Pattern::default(), &rows.collect::<Vec<_>>());
    assert_eq!(read, Ok((options.people.clone(), rostering.patterns)), "{text}");

    let meeting = vec![OffQueue { after_min: 60, lasts_min: 25, code: ShrinkageCode::Meeting }];
    let shifts = [Assignment { away: meeting, ..shift("0", -100, 8) }, shift("0", -2, 8), shift("1", 166, 8), shift("1", 200, 4)];
    let text = write_shifts(setup.scenario(), &shifts).expect("dated");
    assert_eq!(read_shifts(setup.scenario(), "kept.csv", &text).as_deref(), Ok(&shifts[..]));
}

#[test]
fn a_wrong_pattern_cell_is_named_with_its_row_and_column() {
    let setup = setup(&week(DAY_SHIFTS));
    for (column, names) in PATTERN_COLUMNS.iter().enumerate() {
        let mut cells = vec![String::new(); CONTRACT_COLUMNS.len() + PATTERN_COLUMNS.len()];
        (cells[0], cells[CONTRACT_COLUMNS.len() + column]) = ("A".into(), "x9".into());
        let fault = read_people(setup.scenario(), &Options::default(), &Pattern::default(), &[(7, cells)]).expect_err(names[0]);
        assert!(fault.to_string().starts_with(&format!("row 7: {}: found \"x9\" (write ", names[0])), "{fault}");
    }
}
