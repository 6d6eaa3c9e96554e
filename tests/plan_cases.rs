//! `tidegate plan` on planners' own cases: verdicts, targets by day, shifts around the clock, people, and workbooks.

use crate::support::run::tidegate;
use rust_xlsxwriter::Workbook;
use serde_json::{Value, json};
use std::fs;
use tempfile::{TempDir, tempdir};
use tidegate_exchange::sheet::Book;

fn case(name: &str) -> String {
    format!("{}/tests/cases/planner/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn path(dir: &TempDir, name: &str) -> String {
    dir.path().join(name).display().to_string()
}

fn written(dir: &TempDir, name: &str, text: &str) -> String {
    fs::write(path(dir, name), text).expect("written");
    path(dir, name)
}

#[track_caller]
fn answer(arguments: &[&str], code: i32) -> Value {
    serde_json::from_str(&tidegate(arguments.iter().chain(&["--json"])).ends(code, &[]).out).expect("JSON")
}

/// One key of each element of an array.
fn each(array: &Value, key: &str) -> Vec<Value> {
    array.as_array().expect("an array").iter().map(|element| element[key].clone()).collect()
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

fn sheet(file: &str, name: &str) -> Vec<Vec<String>> {
    let mut book = Book::open(std::io::Cursor::new(fs::read(file).expect("read")), file).expect("a workbook");
    let mut rows = Vec::new();
    let read = book.rows(name, &mut |row| {
        rows.push(row.iter().map(ToString::to_string).collect());
        Ok(())
    });
    read.expect("the sheet");
    rows
}

#[test]
fn shifts_that_miss_the_targets_fail_in_every_output_with_the_true_shortfall() {
    let (dir, file) = (tempdir().expect("a directory"), case("round-the-clock-48h.toml"));
    let page = path(&dir, "plan.html");
    let text = tidegate(["plan", &file, "--report", &page]).ends(1, &["the shifts are not confirmed"]).out;
    assert!(text.starts_with("247: the shifts FAIL to meet the targets"), "{text}");
    assert!(text.contains("2026-03-02 00:00 to 2026-03-02 06:00") && text.contains("plan exactly 24h or whole weeks"), "{text}");
    let page = fs::read_to_string(page).expect("the page");
    assert!(
        page.contains("The shifts are NOT CONFIRMED") && !page.contains("meets the targets") && page.contains("agents too few")
    );
    let plan = answer(&["plan", &file], 1);
    assert_eq!((&plan["standing"], &plan["holds"]), (&json!("not-shown"), &json!(false)));
    let gaps = each(&plan["shifts"]["cover"]["gaps"], "agents");
    assert!(gaps.len() == 2 && gaps.iter().all(|agents| (2.0..=4.0).contains(&number(agents))), "{gaps:?}");
}

#[test]
fn the_night_wraps_and_its_roster_comes_back() {
    let (dir, file) = (tempdir().expect("a directory"), case("round-the-clock-24h.toml"));
    let (roster, calendar) = (path(&dir, "roster.csv"), path(&dir, "team.ics"));
    let plan = answer(&["plan", &file, "--write-roster", &roster, "--calendar", &calendar], 0);
    let shifts = &plan["shifts"]["cover"]["shifts"];
    assert_eq!(json!([each(shifts, "kind"), each(shifts, "agents")]), json!([["early", "late", "night"], [3, 3, 3]]));
    assert_eq!(each(&plan["people"], "hours"), vec![json!(8.0); 9]);
    assert_eq!(fs::read_to_string(calendar).expect("read").matches("DTEND:20260303T060000Z").count(), 3);
    let back = answer(&["plan", &file, "--roster", &roster], 0);
    assert_eq!(json!([back["people"], back["hours"], back["breaches"]]), json!([9, [72.0], []]));
}

#[test]
fn a_daily_target_holds_on_each_day() {
    let plan = answer(&["plan", &case("over-day-week.toml")], 0);
    assert_eq!(plan["groups"][0]["agents"], json!([0, 3, 0].repeat(7)));
    assert_eq!(each(&plan["shifts"]["cover"]["shifts"], "agents"), vec![json!(3); 7]);
    for targets in [&plan["targets"], &plan["shifts"]["scored"]["targets"]] {
        assert_eq!(each(targets, "from_s"), (0..7).map(|day| json!(f64::from(day) * 86_400.0)).collect::<Vec<_>>());
        assert!(each(targets, "seen").iter().all(|seen| number(&seen["mean"]) >= 0.8), "{targets}");
    }
}

/// A roster of three agents from midnight until this hour.
fn roster_until(dir: &TempDir, until: &str) -> String {
    let rows = ["A", "B", "C"].map(|name| format!("{name},agents,work,2026-03-02T00:00Z,{until}\n"));
    written(dir, "roster.csv", &format!("agent,group,activity,start,end\n{}", rows.concat()))
}

#[test]
fn a_roster_that_strands_customers_or_breaks_rules_does_not_pass() {
    let (dir, file) = (tempdir().expect("a directory"), case("round-the-clock-24h.toml"));
    let text = fs::read_to_string(&file).expect("read");
    let patient = text.replace("patience =", "# patience =").replace("served_within = 0.8", "served_within = 0.7");
    let arguments = ["plan", &written(&dir, "patient.toml", &patient), "--roster", &roster_until(&dir, "2026-03-02T12:00Z")];
    let printed = tidegate(arguments).ends(1, &[]).out;
    assert!(printed.starts_with("247: targets NOT CONFIRMED") && printed.contains("never answered"), "{printed}");

    let people = written(&dir, "people.csv", "Name;Max hours;Leave\nA;20;\nB;;2026-03-02\nC;;\n");
    let arguments = ["plan", &file, "--roster", &roster_until(&dir, "2026-03-03T00:00Z"), "--people", &people];
    let printed = tidegate(arguments).ends(1, &["breaks working-time rules"]).out;
    assert!(printed.starts_with("247: the roster BREAKS"), "{printed}");
    assert!(printed.contains("A: 24.0 hours") && printed.contains("B: the shift at 00:00 is during leave"), "{printed}");
    let people = written(&dir, "people.csv", "agent,weekdays\nA,Mon-Fri\nB,weekly\n");
    tidegate(["plan", &file, "--people", &people]).ends(3, &["people.csv: row 3: weekdays: found \"weekly\""]);
}

#[test]
fn shrinkage_a_cap_and_fte_follow_their_arithmetic() {
    let dir = tempdir().expect("a directory");
    let text = fs::read_to_string(case("round-the-clock-24h.toml")).expect("read");
    let text = text.split("[[plan.shift]]").next().expect("text").replace("\"2h\"", "\"24h\"");
    let file = written(&dir, "day.toml", &text);
    // The load is 1.5 agents. Three meet the target; four are busy for 36 % of the time, and five for 30 %.
    let plan = answer(&["plan", &file, "--max-occupancy", "35%", "--shrinkage", "30%", "--fte-hours", "37.5"], 0);
    assert_eq!(json!([plan["groups"][0]["agents"], plan["workforce"]["groups"][0]["scheduled"]]), json!([[5], [8]]));
    assert!((number(&plan["workforce"]["fte"]) - 5.0 * 24.0 / 0.7 / 7.5).abs() < 1e-9, "{}", plan["workforce"]);
    assert!(plan["occupancy"]["holds"] == true && (0.29..0.33).contains(&number(&plan["occupancy"]["highest"]["mean"])));
    let few = written(&dir, "few.toml", &text.replace("[plan]", "[plan]\nmost = { agents = 4 }"));
    tidegate(["plan", &few, "--max-occupancy", "30%"]).ends(3, &["keeps occupancy under the cap"]);
}

#[test]
fn a_shrinkage_column_takes_agents_off_work() {
    let dir = tempdir().expect("a directory");
    let (with, without) = (path(&dir, "with.xlsx"), path(&dir, "without.xlsx"));
    fs::write(&with, fs::read(case("shrinkage-column.xlsx")).expect("read")).expect("copied");
    tidegate(["workbook", "new", &without]).ends(0, &[]);
    let at_work = |file: &str| -> f64 {
        let groups = &answer(&["simulate", file, "--reps", "100"], 0)["report"]["groups"];
        each(groups, "staffed").iter().map(|staffed| number(&staffed["mean"])).sum()
    };
    let share = at_work(&with) / at_work(&without);
    assert!((0.67..0.73).contains(&share), "{share}");
}

#[test]
fn a_workbook_keeps_its_shift_times_and_gets_result_sheets() {
    let dir = tempdir().expect("a directory");
    let file = path(&dir, "plan.xlsx");
    tidegate(["workbook", "new", &file]).ends(0, &[]);
    let plan = answer(&["plan", &file], 0);
    let agents = |group: usize| plan["groups"][group]["agents"].as_array().expect("agents").iter().map(number).collect::<Vec<_>>();
    assert_eq!((&agents(0)[12..], &agents(1)[..4]), (&[0.0; 4][..], &[0.0; 4][..]), "early ends at 14:00, late starts at 10:00");
    assert!((120.0..=136.0).contains(&number(&plan["cost"])), "{}", plan["cost"]);
    assert!(sheet(&file, "Plan")[0][0].starts_with("plan: the shifts meet the targets"));
    assert_eq!(sheet(&file, "Plan by interval").len(), 17);
    const SHIFTS: [(&str, &str, &str); 3] =
        [("early", "08:00:00", "14:00:00"), ("late", "10:00:00", "16:00:00"), ("both", "08:00:00", "16:00:00")];
    let shifts = sheet(&file, "Plan shifts");
    for row in &shifts[1..] {
        let times = (row[0].as_str(), &row[1][11..], &row[2][11..]);
        assert!(SHIFTS.contains(&times), "{row:?}");
    }
    let rostered: usize = shifts[1..].iter().map(|row| row[3].parse::<usize>().expect("agents")).sum();
    assert!(rostered >= 15 && sheet(&file, "Plan roster").len() == rostered + 1, "{shifts:?}");
}

/// The shift starts before the first interval, so it is cut to the day.
#[test]
fn a_workbooks_settings_and_people_are_kept() {
    let dir = tempdir().expect("a directory");
    let (file, mut book) = (path(&dir, "team.xlsx"), Workbook::new());
    for (name, text) in [
        ("Intervals", "queue,interval_start,interval_min,offered,aht_s\na,2026-03-07 08:00,240,120,180"),
        ("Agents", "group,queues,from,until,agents,hourly_cost\nday,a,07:00,12:00,1,20"),
        ("Targets", "queue,served_share,within_s,patience_s\na,80%,20,120"),
        ("Settings", "max_occupancy,fte_hours\n40%,20"),
        ("People", "agent,weekdays,leave\nA\nB,Mon-Fri\nC\nD,,2026-03-07\nE\n=F,Sat"),
    ] {
        let sheet = book.add_worksheet().set_name(name).expect("a name");
        for (row, line) in (0..).zip(text.lines()) {
            sheet.write_row(row, 0, line.split(',')).expect("written");
        }
    }
    book.save(&file).expect("saved");
    let plan = answer(&["plan", &file], 0);
    assert_eq!(json!([plan["shifts"]["cover"]["cost"], plan["workforce"]["fte"]]), json!([320.0, 4.0]));
    let row = |name| [name, "day", "2026-03-07 08:00:00", "2026-03-07 12:00:00"];
    assert_eq!(sheet(&file, "Plan grid")[1], ["A", "day", "08:00–12:00", "4"]);
    assert_eq!(sheet(&file, "Plan roster")[1..], ["A", "C", "E", "=F"].map(row));
}
