//! Rosters for named people, checked hour by hour against rules that are restated here and share no code with the planner.

use tidegate_plan::roster::{Roster, read_contracts};
use tidegate_plan::shifts::Why;
use tidegate_plan::solve::{Options, Solution};
use tidegate_plan::{Effort, Planner, Standing};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::Alone;
use tidegate_sim::scenario::parse;

const WEEK: usize = 168;

/// A week from Monday 2 March 2026, around the clock. Two agents meet the target and one does not.
const CENTRE: &str = r#"name = "all hours"
length = "168h"
grid = "2h"
replications = 4
policy_text = '''
name = "p"
default_queue = "calls"
default_class = "all"
[[class]]
name = "all"
[[queue]]
name = "calls"
'''
[[demand]]
name = "calls"
arrivals = { rate = "10/h" }
handle = { kind = "exponential", mean = "3min" }
patience = { kind = "exponential", mean = "2min" }
[[group]]
name = "agents"
staffing = { agents = 2 }
[plan]
begins = "2026-03-02T00:00+00:00"
[[plan.target]]
served_within = 0.86
[plan.people]
rest = "11h"
shifts_a_week = 5
[[plan.shift]]
name = "three a day"
earliest = "6h"
latest = "22h"
every = "8h"
lasts = "8h"
break = [{ earliest = "1h", latest = "6h", lasts = "1h" }]
"#;

/// One person's terms, as the checker knows them.
#[derive(Clone, Debug)]
struct Terms {
    hours: (usize, usize),
    /// First and last weekday on which a shift may start, Monday being 0.
    weekdays: (usize, usize),
    /// Hours of the day.
    available: (usize, usize),
    leave: Vec<usize>,
}

const ANY: Terms = Terms { hours: (0, 40), weekdays: (0, 6), available: (0, 24), leave: Vec::new() };

fn setup(text: &str) -> Setup {
    let scenario = parse("week.toml", text).unwrap_or_else(|errors| panic!("{errors}"));
    let policy = scenario.policy_text.clone().expect("the policy is inside");
    Setup::new(scenario, "week.toml", text, "policy", &policy).unwrap_or_else(|error| panic!("{error}"))
}

fn without_breaks() -> &'static str {
    CENTRE.split("break =").next().expect("text")
}

fn options(setup: &Setup, people: &[Terms]) -> Options {
    let header = ["agent", "min_hours", "max_hours", "weekdays", "available", "leave"].map(String::from);
    let day = |day: usize| ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"][day];
    let row = |(i, terms): (usize, &Terms)| {
        let leave: Vec<String> = terms.leave.iter().map(|day| format!("2026-03-{:02}", day + 2)).collect();
        let days = format!("{}-{}", day(terms.weekdays.0), day(terms.weekdays.1));
        let available = format!("{}:00-{}:00", terms.available.0, terms.available.1);
        (i as u64 + 2, vec![i.to_string(), terms.hours.0.to_string(), terms.hours.1.to_string(), days, available, leave.join("; ")])
    };
    let rows: Vec<_> = people.iter().enumerate().map(row).collect();
    let mut options = Options::default();
    options.people = read_contracts(setup.scenario(), &header, &rows).unwrap_or_else(|faults| panic!("{faults}"));
    options
}

fn solved(text: &str, people: &[Terms]) -> Solution {
    let setup = setup(text);
    let effort = Effort { look: 15_000, judgement: 100_000 };
    Planner::of(&setup, &Alone)
        .with_seed(1)
        .with_effort(effort)
        .solve(&options(&setup, people))
        .unwrap_or_else(|error| panic!("{error}"))
}

fn roster(solution: &Solution) -> &Roster {
    &solution.shifts.as_ref().expect("shifts").roster
}

/// The hours of the week at which a person works, breaks left out.
fn at_work(roster: &Roster, name: usize) -> Vec<usize> {
    let duties = roster.people.iter().filter(|person| person.name == name.to_string()).flat_map(|person| &person.duties);
    let hours = duties.flat_map(|duty| {
        let away = |hour: &u64| duty.away.iter().any(|away| (away.from_s..away.until_s).contains(&(hour * 3_600)));
        (duty.from_s / 3_600..duty.until_s / 3_600).filter(move |hour| !away(hour))
    });
    hours.map(|hour| hour as usize).collect()
}

/// The hours at which a person's shifts start: work after more than a break, around the week's end too.
fn starts(hours: &[usize]) -> Vec<usize> {
    hours.iter().copied().filter(|hour| (1..=2).all(|back| !hours.contains(&((hour + WEEK - back) % WEEK)))).collect()
}

/// The rules that the roster breaks, minimum hours aside.
fn broken(roster: &Roster, people: &[Terms]) -> Vec<String> {
    let mut broken = Vec::new();
    for (name, terms) in people.iter().enumerate() {
        let hours = at_work(roster, name);
        let starts = starts(&hours);
        let (from, until) = terms.available;
        let available = |hour: usize| if from < until { from <= hour && hour < until } else { from <= hour || hour < until };
        let apart = |a: &usize, b: &usize| (b + WEEK - a) % WEEK;
        for (rule, kept) in [
            ("one place at a time", hours.windows(2).all(|pair| pair[0] < pair[1])),
            ("shift times", starts.iter().all(|start| start % 8 == 6)),
            ("shift length", hours.iter().all(|hour| starts.iter().any(|start| apart(start, hour) < 8))),
            ("rest", starts.iter().all(|a| starts.iter().all(|b| a == b || apart(a, b) >= 8 + 11))),
            ("shifts a week", starts.len() <= 5),
            ("max_hours", hours.len() <= terms.hours.1),
            ("weekdays", starts.iter().all(|start| (terms.weekdays.0..=terms.weekdays.1).contains(&(start / 24)))),
            ("availability", hours.iter().all(|hour| available(hour % 24))),
            ("leave", hours.iter().all(|hour| !terms.leave.contains(&(hour / 24)))),
        ] {
            broken.extend((!kept).then(|| format!("{name}: {rule}")));
        }
    }
    broken.extend(roster.people.iter().filter(|person| person.name.parse::<usize>().is_err()).map(|person| person.name.clone()));
    broken
}

fn fewest_at_work(roster: &Roster, people: usize) -> Option<usize> {
    let all: Vec<usize> = (0..people).flat_map(|name| at_work(roster, name)).collect();
    (0..WEEK).map(|hour| all.iter().filter(|at| **at == hour).count()).min()
}

/// Ten people who can work 44 shifts between them, for the 42 that are needed.
fn tight_team() -> Vec<Terms> {
    let full = Terms { hours: (40, 40), ..ANY };
    let mut people = vec![
        Terms { weekdays: (0, 4), available: (6, 14), ..full.clone() },
        Terms { available: (22, 6), ..full.clone() },
        Terms { available: (6, 22), ..full.clone() },
        Terms { hours: (16, 16), weekdays: (5, 6), ..ANY },
        Terms { hours: (16, 24), ..ANY },
        Terms { hours: (0, 32), leave: vec![0, 1], ..ANY },
        Terms { leave: vec![6], ..ANY },
    ];
    people.extend([full.clone(), full, ANY]);
    people
}

#[test]
fn a_tight_team_covers_the_week_within_everybodys_terms() {
    let people = tight_team();
    let solution = solved(without_breaks(), &people);
    assert!(solution.holds, "{:?} {:?}", solution.breaches, solution.shifts.map(|made| made.cover.gaps));
    assert_eq!(broken(roster(&solution), &people), Vec::<String>::new());
    assert_eq!(fewest_at_work(roster(&solution), people.len()), Some(2));
    for (name, terms) in people.iter().enumerate() {
        assert!(at_work(roster(&solution), name).len() >= terms.hours.0, "{name} is below min_hours");
    }
    // Under other people's terms the same roster is wrong, for this checker and for the planner's own.
    let (setup, others): (_, Vec<Terms>) = (setup(without_breaks()), people.into_iter().rev().collect());
    assert!(broken(roster(&solution), &others).len() >= 3);
    let options = options(&setup, &others);
    let breaches = roster(&solution).breaches(&options.apply(setup.scenario()).expect("valid"), &options).join("\n");
    assert!(breaches.contains("outside their availability") && breaches.contains("above max_hours"), "{breaches}");
}

#[test]
fn nights_and_weekends_are_shared_evenly_and_breaks_wrap_with_their_shift() {
    let people = vec![ANY; 15];
    let solution = solved(&CENTRE.replace("grid = \"2h\"", "grid = \"8h\""), &people);
    assert!(solution.holds);
    assert_eq!(broken(roster(&solution), &people), Vec::<String>::new());
    let counts = |is: fn(&usize) -> bool| -> Vec<usize> {
        (0..people.len()).map(|name| starts(&at_work(roster(&solution), name)).into_iter().filter(is).count()).collect()
    };
    let (nights, weekends) = (counts(|start| start % 24 == 22), counts(|start| start / 24 >= 5));
    for counts in [&nights, &weekends, &counts(|_| true)] {
        assert!(counts.iter().all(|a| counts.iter().all(|b| a.abs_diff(*b) <= 1)), "{counts:?}");
    }
    let told: (Vec<usize>, Vec<usize>) = solution.people.iter().map(|person| (person.nights, person.weekends)).unzip();
    assert_eq!(told, (nights, weekends));
}

#[test]
fn without_a_roster_the_cause_is_named_and_no_rule_is_bent() {
    // On Wednesday three of the twelve are left for six shifts.
    let mut people = vec![Terms { leave: vec![2], ..ANY }; 9];
    people.extend([ANY; 3]);
    let solution = solved(without_breaks(), &people);
    assert_eq!((solution.holds, solution.plan.standing), (false, Standing::NotShown));
    assert_eq!(broken(roster(&solution), &people), Vec::<String>::new());
    let gaps = &solution.shifts.as_ref().expect("shifts").cover.gaps;
    assert!(!gaps.is_empty());
    for gap in gaps {
        assert!(gap.why == Why::People && gap.text.contains("9 on leave") && gap.agents <= 3.0, "{gap}");
        assert!(gap.from_min >= 46 * 60 && gap.until_min <= 78 * 60, "{gap}");
    }
}

#[test]
fn minimum_hours_are_given_or_their_obstacle_is_named() {
    let mut people = vec![Terms { hours: (40, 40), ..ANY }; 11];
    people[0].leave = vec![1, 2];
    people[1].available = (9, 15);
    let solution = solved(without_breaks(), &people);
    let hours: Vec<usize> = (0..people.len()).map(|name| at_work(roster(&solution), name).len()).collect();
    assert_eq!(hours, [24, 0, 40, 40, 40, 40, 40, 40, 40, 40, 40]);
    assert_eq!(broken(roster(&solution), &people), Vec::<String>::new());
    let [breach] = &solution.breaches[..] else { panic!("{:?}", solution.breaches) };
    assert!(!solution.holds && breach.starts_with("1: 0.0 hours") && breach.contains("they are not available"), "{breach}");
}

#[test]
fn a_people_table_is_read_in_usual_forms_and_faults_have_their_row() {
    let setup = setup(CENTRE);
    let read = |column: &str, cell: &str| {
        read_contracts(setup.scenario(), &["Agent".into(), column.into()], &[(7, vec!["A".into(), cell.into()])])
    };
    for (column, forms) in [
        ("weekdays", &["Fri-Mon", "mon, friday; Sat Sun", "周五至周一", "Fri to Mon"][..]),
        ("max_hours", &["37.5", "37,5", "37:30", "37:30:00"]),
        ("available", &["08:00-18:00", "8:00 – 18:00", "8：00至18：00"]),
        ("leave", &["2026-03-04..2026-03-06", "2026/3/4 - 2026/3/6", "2026-03-04 00:00:00 to 2026-03-06"]),
    ] {
        let first = read(column, forms[0]).expect("valid");
        assert_ne!(Ok(&first), read(column, "").as_ref());
        forms.iter().for_each(|form| assert_eq!(read(column, form).as_ref(), Ok(&first), "{form}"));
    }
    for (column, cell) in [("weekdays", "T"), ("max_hours", "200"), ("available", "8-18"), ("leave", "03/04/2026"), ("group", "x")]
    {
        let fault = read(column, cell).expect_err(cell).to_string();
        assert!(fault.starts_with(&format!("row 7: {column}: found \"{cell}\" (write ")), "{fault}");
    }
    assert!(read("holidays", "").expect_err("unknown").to_string().contains("unknown column"));
}
