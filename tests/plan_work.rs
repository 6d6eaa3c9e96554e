//! The planning commands on logs whose agents pause, volumes whose level moves, and files that need a mapping.

use crate::support::run::tidegate;
use serde_json::Value;

fn case(name: &str) -> String {
    format!("{}/tests/cases/workload/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[track_caller]
fn answer(command: &str, file: &str, options: &[&str]) -> Value {
    serde_json::from_str(&tidegate([&[command, file, "--json"], options].concat()).ends(0, &[]).out).expect("JSON")
}

#[track_caller]
fn assert_near(value: &Value, expected: f64, tolerance: f64) {
    assert!(value.as_f64().is_some_and(|value| (value - expected).abs() <= tolerance), "{value} is not near {expected}");
}

#[test]
fn the_backtest_predicts_agents_who_pause_when_it_is_quiet() {
    for how in [&["--fit-weeks", "2"][..], &["--rolling"]] {
        let found = answer("backtest", &case("pauses-when-quiet.csv.gz"), &[how, &["--reps", "4"]].concat());
        assert_near(&found["error"]["simulated"]["service_level"], 0.0, 0.03);
    }
}

#[test]
fn a_forecast_file_is_staffed_like_its_call_log() {
    let dir = tempfile::tempdir().expect("a directory");
    let forecast = dir.path().join("forecast.csv").display().to_string();
    let log = case("unlogged-wrap-up.csv.gz");
    tidegate(["forecast", &log, "-o", &forecast]).ends(0, &[]);
    let text = std::fs::read_to_string(&forecast).expect("a forecast");
    std::fs::write(&forecast, text.replacen("patience_s,agent_model", "PATIENCE_S,Agent Model", 1)).expect("written");
    for file in [&log, &forecast] {
        // Ten agents for the 21 hours of a week, and a margin.
        assert_near(&answer("staff", file, &["--reps", "96"])["totals"]["simulated"]["agent_hours"], 217.0, 8.0);
    }
}

#[test]
fn the_forecast_follows_a_surge_growth_and_new_hours_and_leaves_out_an_incident() {
    let surge = answer("forecast", &case("late-surge.csv"), &["--today", "--days", "1"]);
    let next = &surge["series"][0]["days"][0]["intervals"][7];
    assert_eq!(next["ds"], "2026-08-31 15:00:00");
    assert_near(&next["expected"], 400.0, 60.0);
    assert!(next["quantiles"]["q05"].as_f64() < Some(250.0) && next["quantiles"]["q95"].as_f64() > Some(500.0), "{next}");

    let incident = answer("forecast", &case("one-incident.csv"), &["--days", "10"]);
    assert_near(&incident["series"][0]["days"][2]["expected"], 600.0, 25.0);
    assert!(incident["notes"].to_string().contains("2026-09-30"), "{}", incident["notes"]);

    assert_near(&answer("forecast", &case("growth.csv"), &["--days", "28"])["series"][0]["days"][27]["expected"], 1_300.0, 50.0);

    let hours = answer("forecast", &case("new-hours.csv"), &["--begin", "2026-09-28", "--days", "1"]);
    let evening = &hours["series"][0]["days"][0]["intervals"][9];
    assert_eq!(evening["ds"], "2026-09-28 18:00:00");
    assert_near(&evening["expected"], 40.0, 1.0);
}

#[test]
fn an_unknown_direction_stops_the_command_until_it_is_explained() {
    let file = case("direction-short.csv");
    tidegate(["staff", &file]).ends(3, &["--value Direction:Inc=MEANING --value Direction:Int=MEANING"]);
    tidegate(["staff", &file, "--value", "Direction:Inc=MEANING"]).ends(2, &[]);
    let values = ["--value", "Direction:Inc=inbound", "--value", "Direction:Int=internal", "--no-simulation"];
    assert_eq!(answer("staff", &file, &values)["input"][0]["used"], 60);
}

#[test]
fn overlapping_contacts_are_calls_unless_told() {
    let hours = |told: &[&str]| {
        answer("staff", &case("calls-overlap.csv"), &[told, &["--no-simulation"]].concat())["totals"]["erlang_c"]["agent_hours"]
            .take()
    };
    assert_eq!([hours(&[]), hours(&["--chat"])], [90.5, 56.0]);
}

#[test]
fn unknown_headers_get_a_mapping_that_reads_them() {
    let log = case("log-unknown-headers.csv");
    let map = "date=date,time=began_ringing,wait_s=wait_length,handle_s=service_length";
    tidegate(["staff", &log]).ends(3, &[map]);
    assert!(tidegate(["staff", &log, "--map", map, "--no-simulation"]).ends(0, &[]).out.contains("A typical week"));

    let scenario = format!("{}/examples/scenarios/shifts.toml", env!("CARGO_MANIFEST_DIR"));
    let roster = ["plan", &scenario, "--roster", &case("roster-other-headers.csv")].map(str::to_owned);
    tidegate(&roster).ends(3, &["Nombre, Entrada", "--map agent=COLUMN"]);
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("roster.csv").display().to_string();
    std::fs::write(&file, "Nombre,Equipo,Entrada,Salida\nAna,order desk,09:00,10:00\n").expect("written");
    // One agent is far too few.
    tidegate(["plan", &scenario, "--roster", &file, "--map", "agent=Nombre,group=Equipo,start=Entrada,end=Salida"]).ends(1, &[]);
}

#[test]
fn a_duration_may_include_the_wait() {
    let file = case("duration-with-wait.csv");
    assert!(answer("staff", &file, &["--no-simulation"])["input"][0]["assumed"].to_string().contains("total_s=Duration"));
    assert_near(&answer("staff", &file, &["--no-simulation", "--map", "total_s=Duration"])["intervals"][0]["aht_s"], 120.0, 0.5);
}

/// Eight weeks of daily volumes from Monday, 5 January 2026, which vary by a few percent.
fn daily(dir: &tempfile::TempDir, factor: impl Fn(usize) -> f64) -> String {
    let days = jiff::civil::date(2026, 1, 5).series(jiff::Span::new().days(1)).take(56).enumerate();
    let rows = days.map(|(at, date)| format!("{date},{:.0}\n", 1_000.0 * factor(at) * (0.95 + (at * at % 11) as f64 / 100.0)));
    let file = dir.path().join("daily.csv");
    std::fs::write(&file, format!("date,offered\n{}", rows.collect::<String>())).expect("written");
    file.display().to_string()
}

#[test]
fn a_rise_that_lasts_is_no_run_of_incidents() {
    let dir = tempfile::tempdir().expect("a directory");
    for (size, days) in [(1.6, 7), (1.75, 10), (2.0, 14), (3.0, 17), (2.0, 21)] {
        let found = answer("forecast", &daily(&dir, |day| if day >= 56 - days { size } else { 1.0 }), &["--days", "1"]);
        assert_near(&found["series"][0]["days"][0]["expected"], 1_000.0 * size, 80.0 * size);
    }
}

#[test]
fn after_a_holiday_that_nobody_listed_the_forecast_warns_and_its_band_reaches_the_usual_volume() {
    let dir = tempfile::tempdir().expect("a directory");
    for (level, days) in [(0.5, 14), (0.3, 14), (0.2, 7), (0.6, 10), (0.1, 14)] {
        let file = daily(&dir, |day| if day >= 56 - days { level * (0.8 + (day % 3) as f64 / 5.0) } else { 1.0 });
        let found = answer("forecast", &file, &["--days", "1"]);
        assert!(found["notes"].to_string().contains("holiday"), "{level}: {}", found["notes"]);
        let high = &found["series"][0]["days"][0]["intervals"][0]["quantiles"]["q95"];
        assert!(high.as_f64() > Some(950.0), "{level}: {high}");
        let median = &found["series"][0]["days"][0]["intervals"][0]["quantiles"]["q50"];
        assert!(median.as_f64() > Some(750.0 * level), "{level}: {median}");
    }
}

#[test]
fn the_doubt_after_a_holiday_reaches_the_staffing() {
    let dir = tempfile::tempdir().expect("a directory");
    let agents = |(earlier, latest): (u32, u32)| {
        let days = jiff::civil::date(2026, 1, 5).series(jiff::Span::new().days(1)).take(56).enumerate();
        let hours = days.flat_map(|(at, date)| {
            (9..17).map(move |hour| format!("{date} {hour}:00,{},300", if at < 42 { earlier } else { latest }))
        });
        let forecast = dir.path().join("forecast.csv").display().to_string();
        tidegate(["forecast", &written(&dir, "interval_start,offered,aht_s", hours), "--days", "1", "-o", &forecast]).ends(0, &[]);
        answer("staff", &forecast, &[])["intervals"][3]["scheduled"].as_u64().expect("agents")
    };
    let [low, dip, deep_dip, high] = [(60, 60), (200, 60), (200, 20), (200, 200)].map(agents);
    assert!(low < dip && dip < high && deep_dip < high, "{low}, {dip}, {deep_dip}, {high}");
}

#[test]
fn a_log_of_arrivals_to_the_minute_keeps_its_times_beside_a_date_with_a_fraction() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("log.csv").display().to_string();
    let rows = (0..280)
        .map(|at| format!("{}{},{}:{:02}\n", 46_027 + at / 20, if at == 3 { ".55" } else { "" }, 9 + at % 20 / 4, at * at % 59));
    std::fs::write(&file, format!("Date,Time\n{}", rows.collect::<String>())).expect("written");
    let day = answer("forecast", &file, &["--days", "1", "--interval", "60"])["series"][0]["days"][0].take();
    assert_near(&day["expected"], 20.0, 0.5);
    assert_eq!(day["intervals"][0]["ds"], "2026-01-19 09:00:00");
}

fn written(dir: &tempfile::TempDir, header: &str, rows: impl Iterator<Item = String>) -> String {
    let file = dir.path().join("in.csv");
    std::fs::write(&file, format!("{header}\n{}\n", rows.collect::<Vec<_>>().join("\n"))).expect("written");
    file.display().to_string()
}

fn dates(days: usize) -> impl Iterator<Item = (usize, jiff::civil::Date)> {
    jiff::civil::date(2026, 1, 5).series(jiff::Span::new().days(1)).take(days).enumerate()
}

#[test]
fn the_handle_time_stays_at_a_new_level() {
    let dir = tempfile::tempdir().expect("a directory");
    for days in [10, 14, 28] {
        let rows = dates(84).map(|(at, date)| format!("{date},1000,{}", at * at % 11 + if at >= 84 - days { 415 } else { 295 }));
        let found = answer("forecast", &written(&dir, "date,offered,aht", rows), &["--days", "1"]);
        assert_near(&found["series"][0]["days"][0]["aht_s"], 420.0, 12.0);
    }
}

#[test]
fn tickets_with_only_a_date_are_counted_by_day() {
    let dir = tempfile::tempdir().expect("a directory");
    let rows =
        dates(21).flat_map(|(at, date)| (0..9 + at % 3).map(move |ticket| format!("T{at}-{ticket},{},{date}", ticket * 7 % 20)));
    let file = written(&dir, "ticket,days_open,filed", rows);
    assert!(!tidegate(["forecast", &file, "--map", "time=filed"]).ends(3, &["--interval 1440"]).err.contains("offered=days_open"));
    assert_near(
        &answer("forecast", &file, &["--map", "time=filed", "--interval", "1440"])["series"][0]["days"][0]["expected"],
        10.0,
        1.0,
    );
}

#[test]
fn a_roster_column_that_names_absences_counts_whatever_its_header() {
    let dir = tempfile::tempdir().expect("a directory");
    let scenario = format!("{}/examples/scenarios/shifts.toml", env!("CARGO_MANIFEST_DIR"));
    let roster = |present: &str| {
        let rows = [present, "Sick"].into_iter().enumerate().map(|(at, state)| format!("A{at},order desk,09:00,10:00,{state}"));
        tidegate(["plan", &scenario, "--roster", &written(&dir, "agent,group,start,end,Attendance", rows)])
    };
    roster("Present").ends(1, &["left out: 1 (off or absent)"]);
    roster("Regular").ends(3, &["--value Attendance:Regular=MEANING"]);
}

#[test]
fn a_roster_column_of_marks_is_shown_as_an_assumption_and_can_be_explained() {
    let dir = tempfile::tempdir().expect("a directory");
    let scenario = format!("{}/examples/scenarios/shifts.toml", env!("CARGO_MANIFEST_DIR"));
    for (header, marks) in [("Krank?", ["N", "N", "Y"]), ("OOO flag", ["", "", "x"]), ("是否到岗", ["是", "是", "否"])] {
        let rows = marks.into_iter().enumerate().map(|(at, mark)| format!("A{at},order desk,09:00,10:00,{mark}"));
        let file = written(&dir, &format!("agent,group,start,end,{header}"), rows);
        let plan = ["plan", &scenario, "--roster", &file];
        tidegate(plan).ends(1, &["count as working", &format!("status={header}"), &format!("{header}:{}=off", marks[2])]);
        let map = format!("status={header}");
        let values = [format!("{header}:{}=off", marks[2]), format!("{header}:{}=working", marks[0])];
        tidegate([&plan[..], &["--map", &map, "--value", &values[0], "--value", &values[1]]].concat())
            .ends(1, &["left out: 1 (off or absent)"]);
    }
}

#[test]
fn equal_days_get_equal_agents_and_the_margin_has_its_cost() {
    let dir = tempfile::tempdir().expect("a directory");
    let rows = dates(14).flat_map(|(_, date)| (8..18).map(move |hour| format!("{date} {hour:02}:00,{},240", 60 + 15 * (hour % 5))));
    let file = written(&dir, "start,offered,aht_s", rows);
    let found = answer("staff", &file, &[]);
    let agents: Vec<&Value> = found["intervals"].as_array().expect("intervals").iter().map(|of| &of["scheduled"]).collect();
    assert!(agents.len() == 140 && agents.chunks(10).all(|day| day == &agents[..10]), "{agents:?}");
    let hours = |method: &str| found["totals"][method]["agent_hours"].as_f64().expect("hours");
    assert!(
        hours("simulated") <= 1.03 * hours("erlang_c") + found["margin_hours"].as_f64().expect("the margin's cost"),
        "{}",
        found["totals"]
    );
}

/// Hourly contacts from 09:00 to 17:00 up to Sunday, 10 January 2027: 100 at an AHT of 300 s, except on some days before that.
fn hourly(dir: &tempfile::TempDir, days: i64, unusual: &[(i64, f64, u32)]) -> String {
    let mut text = "start,calls,aht\n".to_owned();
    for age in (0..days).rev() {
        let date = jiff::civil::date(2027, 1, 10) - jiff::Span::new().days(age);
        let (_, factor, aht_s) = unusual.iter().find(|day| day.0 == age).unwrap_or(&(0, 1.0, 300));
        text.extend((9..17).map(|hour| format!("{date} {hour:02}:00,{:.0},{aht_s}\n", factor * (95 + age * hour % 11) as f64)));
    }
    let file = dir.path().join("hourly.csv");
    std::fs::write(&file, text).expect("written");
    file.display().to_string()
}

#[test]
fn the_handle_time_of_an_incident_or_a_sale_stays_out_of_ordinary_days() {
    let dir = tempfile::tempdir().expect("a directory");
    for incident in [(6, 3.0, 150), (6, 2.5, 370), (13, 4.0, 900), (6, 1.0, 900)] {
        let monday = &answer("forecast", &hourly(&dir, 70, &[incident]), &["--days", "1"])["series"][0]["days"][0];
        assert_near(&monday["aht_s"], 300.0, 3.0);
    }
    let events = dir.path().join("events.csv").display().to_string();
    std::fs::write(&events, "ds,event\n2027-01-04,sale\n2027-01-18,sale\n").expect("written");
    let found = answer("forecast", &hourly(&dir, 70, &[(6, 2.5, 480)]), &["--days", "8", "--events", &events]);
    assert_near(&found["series"][0]["days"][0]["aht_s"], 300.0, 3.0);
    assert_near(&found["series"][0]["days"][7]["aht_s"], 480.0, 20.0);
}

#[test]
fn two_weeks_of_history_leave_out_an_incident_and_show_how_days_vary() {
    let dir = tempfile::tempdir().expect("a directory");
    for incident in [(6, 4.0, 300), (13, 3.0, 300), (6, 1.8, 300), (6, 0.2, 300)] {
        let found = answer("forecast", &hourly(&dir, 14, &[incident]), &["--days", "1"]);
        assert_near(&found["series"][0]["days"][0]["expected"], 800.0, 40.0);
        assert!(found["notes"].to_string().contains("incidents"), "{}", found["notes"]);
    }
    let slow = answer("forecast", &hourly(&dir, 14, &[(6, 1.0, 540)]), &["--days", "1"]);
    assert_near(&slow["series"][0]["days"][0]["aht_s"], 300.0, 3.0);
    let saturdays = answer("forecast", &hourly(&dir, 14, &[(1, 0.9, 300), (8, 0.3, 300), (0, 0.2, 300), (7, 0.4, 300)]), &[]);
    assert!(saturdays["notes"].to_string().contains("2027-01-03 / 2027-01-10"), "{}", saturdays["notes"]);
    let varied: Vec<_> = (0..7).map(|age| (age, if age % 2 == 0 { 1.3 } else { 0.7 }, 300)).collect();
    let found = answer("forecast", &hourly(&dir, 14, &varied), &["--days", "1"]);
    let band = &found["series"][0]["days"][0]["quantiles"];
    assert!(band["q05"].as_f64() < Some(800.0) && band["q95"].as_f64() > Some(1_040.0), "both Mondays: {band}");
}

#[test]
fn capacity_repeats_a_sales_handle_time_and_no_incident() {
    let dir = tempfile::tempdir().expect("a directory");
    let week = |unusual: &[(i64, f64, u32)], more: &[&str]| {
        answer("capacity", &hourly(&dir, 28, unusual), &[&["--weeks", "1"], more].concat())["weeks"][0]["agent_hours"]
            .as_f64()
            .expect("hours")
    };
    let ordinary = week(&[], &[]);
    assert!((week(&[(6, 3.0, 300)], &[]) / ordinary - 1.0).abs() < 0.02);
    let level = |unusual| answer("capacity", &hourly(&dir, 730, unusual), &["--weeks", "1"])["queues"][0]["daily_level"].take();
    assert_near(&level(&[(25, 4.0, 300), (26, 4.0, 300)]), level(&[]).as_f64().expect("a level"), 3.0);
    let events = dir.path().join("events.csv").display().to_string();
    std::fs::write(&events, "ds,event\n2027-01-04,sale\n2027-01-11,sale\n").expect("written");
    // Twice the AHT is about 67 more hours of calls.
    let longer = week(&[(6, 1.0, 600)], &["--events", &events]) - ordinary;
    assert!((50.0..90.0).contains(&longer), "{longer}");
}
