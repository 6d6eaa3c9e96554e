//! The planning commands on logs whose agents pause, volumes whose level moves, and files that need a mapping.

use crate::support::run::tidegate;
use serde_json::Value;

fn case(name: &str) -> String {
    format!("{}/tests/cases/work/{name}", env!("CARGO_MANIFEST_DIR"))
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
