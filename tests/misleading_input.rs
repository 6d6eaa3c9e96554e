//! Inputs that invite a wrong answer from the planning commands: each gives the right one, or is refused with the remedy.

use crate::support::run::{Ran, tidegate};
use serde_json::{Value, json};
use std::fmt::Write;
use std::fs;
use tempfile::{TempDir, tempdir};

/// Runs a command line in which `@name` is a file of `tests/cases/plan`, and `./name` one in `dir`.
pub fn run(dir: &TempDir, line: &str) -> Ran {
    tidegate(line.split_whitespace().map(|word| match (word.strip_prefix('@'), word.strip_prefix("./")) {
        (Some(name), _) => format!("{}/tests/cases/plan/{name}", env!("CARGO_MANIFEST_DIR")),
        (_, Some(name)) => dir.path().join(name).display().to_string(),
        _ => word.to_owned(),
    }))
}

#[track_caller]
pub fn json_of(dir: &TempDir, line: &str) -> Value {
    serde_json::from_str(&run(dir, &format!("{line} --json")).ends(0, &[]).out).expect("JSON")
}

/// A directory that holds `in.csv`.
pub fn with_file(text: &str) -> TempDir {
    let dir = tempdir().expect("a directory");
    fs::write(dir.path().join("in.csv"), text).expect("written");
    dir
}

fn case(name: &str) -> String {
    fs::read_to_string(format!("{}/tests/cases/plan/{name}", env!("CARGO_MANIFEST_DIR"))).expect("a case")
}

pub fn each(array: &Value, key: &str) -> Value {
    array.as_array().expect("an array").iter().map(|element| element[key].clone()).collect()
}

#[track_caller]
pub fn assert_near(value: &Value, expected: f64, tolerance: f64) {
    assert!(value.as_f64().is_some_and(|value| (value - expected).abs() <= tolerance), "{value} is not {expected} ± {tolerance}");
}

#[test]
fn a_quiet_weekend_stays_quiet() {
    let days = &json_of(&with_file(""), "forecast @quiet-weekend.csv --days 7")["series"][0]["days"];
    assert_near(&days[5]["expected"], 90.0, 9.0);
    assert_near(&days[6]["expected"], 50.0, 5.0);
}

#[test]
fn a_closed_holiday_has_no_contacts_and_an_unseen_event_is_named() {
    let dir = with_file("ds,event\n2026-04-06,launch\n");
    let forecast = |events| format!("forecast @closed-holiday.csv --begin 2026-04-06 --days 1 --events {events}");
    assert_near(&json_of(&dir, &forecast("@closed-holiday-events.csv"))["series"][0]["days"][0]["expected"], 0.0, 0.0);
    assert_eq!(json_of(&dir, &forecast("./in.csv"))["series"][0]["unseen_events"], json!(["launch"]));
    assert!(run(&dir, &forecast("./in.csv")).out.contains("“launch” never occurred in the history"));
}

#[test]
fn a_log_without_waits_is_of_calls_unless_something_says_chat() {
    let chats = case("calls-without-wait.csv").replace('\n', ",Chat\n").replacen(",Chat", ",Channel", 1);
    let dir = with_file(&chats);
    let staffed = json_of(&dir, "staff @calls-without-wait.csv --no-simulation");
    assert_near(&staffed["totals"]["erlang_c"]["agent_hours"], 83.0, 1.0);
    assert!(staffed["input"][0]["assumed"].to_string().contains("one contact at a time"), "{}", staffed["input"]);
    for (arguments, is_chat) in [("@calls-without-wait.csv", false), ("@calls-without-wait.csv --chat", true), ("./in.csv", true)] {
        // These are calls, so as chats they would go faster in company; no such curve is given.
        let fitted = json_of(&dir, &format!("calibrate {arguments}")).to_string();
        assert_eq!((fitted.contains("not as chats do"), fitted.contains("use --chat")), (is_chat, !is_chat), "{arguments}");
    }
}

#[test]
fn a_log_with_many_unknown_results_is_refused() {
    let dir = with_file(&case("calls-unknown-result.csv").replace("Transferred", "Parked"));
    let staffed = json_of(&dir, "staff @calls-unknown-result.csv --no-simulation");
    assert_near(&staffed["totals"]["erlang_c"]["agent_hours"], 83.0, 1.0);
    assert_eq!(staffed["input"][0]["used"], 864);
    for command in ["staff", "calibrate", "backtest", "forecast", "capacity"] {
        run(&dir, &format!("{command} ./in.csv")).ends(3, &["“Parked”", "--value Result:Parked=MEANING", "--skip-bad"]);
    }
    run(&dir, "calibrate ./in.csv --lang zh").ends(3, &["请指明每个取值的含义"]);
    assert_eq!(json_of(&dir, "calibrate ./in.csv --value Result:Parked=served")["asked"], 864);
    assert_eq!(json_of(&dir, "calibrate ./in.csv --map served=Answered|Parked")["asked"], 864);
    assert_eq!(
        json_of(&dir, "calibrate ./in.csv --skip-bad")["input"][0]["left_out"],
        json!([{ "reason": "invalid", "rows": 288 }])
    );
}

#[test]
fn only_inbound_calls_are_offered_and_every_result_says_so() {
    let dir = with_file("");
    assert_eq!(json_of(&dir, "calibrate @calls-direction.csv")["asked"], 100);
    let note = "100 of 200 rows used.\n  left out: 100 (outbound or internal)\n  assumed: no column for the outcome";
    for command in ["calibrate @calls-direction.csv", "staff @calls-direction.csv --no-simulation -o ./out.html -o ./out.json"] {
        let out = run(&dir, command).ends(0, &[]).out;
        assert!(out.starts_with("Read ") && out.contains(note), "{out}");
    }
    for file in ["out.html", "out.json"] {
        assert!(fs::read_to_string(dir.path().join(file)).expect("written").contains("outbound or internal"), "{file}");
    }
    let outbound = case("calls-direction.csv").matches("Outbound").count();
    assert_eq!(json_of(&dir, "calibrate @calls-direction.csv --where direction=OUTBOUND")["asked"], outbound);
    run(&dir, "calibrate @calls-direction.csv --where Direction=Sideways").ends(3, &["correct the values in --where"]);
    run(&dir, "calibrate @calls-direction.csv --where Way=Inbound").ends(3, &["Way", "a column with this name"]);
}

#[test]
fn calls_of_zero_seconds_are_not_abandoned() {
    let dir = with_file("Start,Wait,Duration\n2026-09-14 10:00:31,0,0\n2026-09-14 10:01:31,25,0\n2026-09-14 10:02:31,5,200\n");
    let fitted = json_of(&dir, "calibrate ./in.csv");
    assert_eq!(json!([fitted["asked"], fitted["patience"]["hang_ups"], fitted["read"]["ignored"]]), json!([2, 1, 1]));
}

#[test]
fn a_total_row_is_no_queue() {
    let report = |name| {
        format!("Start,Queue,Calls,AHT\n2026-09-14 10:00,a,60,180\n2026-09-14 10:00,b,40,180\n2026-09-14 10:00,{name},100,180\n")
    };
    let staff = "staff ./in.csv --interval 30 --no-simulation";
    assert_near(&json_of(&with_file(&report("All queues")), staff)["offered"], 100.0, 0.0);
    let dir = with_file(&report("Total"));
    run(&dir, staff).ends(3, &["“Total”", "the sum of the other queues", "--where"]);
    assert_near(&json_of(&dir, &format!("{staff} --where Queue!=Total"))["offered"], 100.0, 0.0);
}

#[test]
fn an_implausible_handle_time_needs_its_unit() {
    let staff = "staff ./in.csv --interval 30 --no-simulation";
    for (header, value, unit) in [("AHT", "3.5", "min"), ("AHT", "210000", "ms"), ("Total Handle Time", "350", "min")] {
        let dir = with_file(&format!("Start,Calls,{header}\n2026-09-14 10:00,100,{value}\n"));
        run(&dir, staff).ends(3, &[header, value, "--unit"]);
        assert_near(&json_of(&dir, &format!("{staff} --unit {unit}"))["intervals"][0]["aht_s"], 210.0, 1e-6);
    }
    let dir = with_file("Start,Duration\n2026-09-14 10:00:31,3\n2026-09-14 10:01:31,4\n");
    run(&dir, "calibrate ./in.csv").ends(3, &["Duration", "--unit"]);
    assert_near(&json_of(&dir, "calibrate ./in.csv --unit min")["classes"][0]["handle"]["mean_s"]["value"], 210.0, 1.0);
    let dir = with_file("Start,Calls,AHT (s)\n2026-09-14 10:00,100,3.5\n");
    assert!(run(&dir, staff).ends(0, &[]).out.contains("An AHT of 3.5 s is unusual"));
}

#[test]
fn an_unusual_time_on_the_command_line_is_in_seconds_and_gets_a_warning() {
    let dir = with_file("Start,Calls\n2026-09-14 10:00,100\n");
    let staff = "staff ./in.csv --interval 30 --no-simulation";
    assert_near(&json_of(&dir, &format!("{staff} --aht 15"))["intervals"][0]["aht_s"], 15.0, 1e-6);
    for command in [staff, "capacity @quiet-weekend.csv --weeks 1 --open-hours 8"] {
        run(&dir, &format!("{command} --aht 15 --patience 14400")).ends(0, &["15s or 15min", "14400s or 14400ms"]);
    }
    run(&dir, &format!("{staff} --aht 15 --lang zh")).ends(0, &["--aht 按秒读取"]);
    assert!(!run(&dir, &format!("{staff} --aht 15s")).ends(0, &[]).err.contains("write the unit"));
}

#[test]
fn vendors_queue_reports_are_read_as_they_are() {
    let connect = "Queue,StartInterval,EndInterval,Contacts queued,Contacts handled incoming,Average handle time\n\
        Claims,2026-10-14T06:30:00.000Z,2026-10-14T07:00:00.000Z,-,-,-\n\
        Claims,2026-10-14T07:00:00.000Z,2026-10-14T07:30:00.000Z,30,29,240\n\
        Claims,2026-10-14T07:30:00.000Z,2026-10-14T08:00:00.000Z,60,57,240\n";
    for file in ["@queue-report-ms.csv", "./in.csv"] {
        let staffed = json_of(&with_file(connect), &format!("staff {file} --no-simulation"));
        assert_eq!(each(&staffed["intervals"], "agents"), json!([0, 7, 11]), "{file}");
    }
}

#[test]
fn an_error_in_a_vendors_count_is_not_zero() {
    let genesys = "Interval Start,Interval Complete,Offer,Avg Handle\n\
        2027-03-01 09:00,TRUE,5,180000\n2027-03-01 09:30,TRUE,COUNT,180000\n";
    let connect = "StartInterval,EndInterval,Contacts queued,Average handle time\n\
        2027-03-01 09:00,2027-03-01 09:30,5,180\n2027-03-01 09:30,2027-03-01 10:00,COUNT,180\n";
    for file in [genesys, connect] {
        for cell in ["#DIV/0!", "NaN", "n/a"] {
            run(&with_file(&file.replace("COUNT", cell)), "staff ./in.csv --no-simulation").ends(3, &["in.csv:3", cell]);
        }
    }
}

/// Each log has an answered call of 200 s after 20 s, one abandoned after 45 s, and rows that are no demand.
#[test]
fn vendors_call_logs_are_read_as_they_are() {
    let logs = [
        "Conversation ID,Date,Direction,Media Type,Queue,Users - Interacted,Abandoned,Wrap-up,Non-ACD,Total Queue,Total Handle\n\
         a,10/14/26 09:00 AM,Inbound,voice,Claims,Li,NO,Sale,NO,20000,200000\n\
         b,10/14/26 09:01 AM,Inbound,voice,Claims,,YES,,NO,45000,\n\
         c,10/14/26 09:02 AM,Outbound,voice,Claims,Li,NO,Sale,NO,,99000\n\
         d,10/14/26 09:03 AM,Inbound,voice,,Li,NO,,YES,,99000\n",
        "Contact ID,Channel,Initiation timestamp,Queue,Agent,Disconnect timestamp,Enqueue timestamp,Connected to agent timestamp,Initiation method\n\
         a,Voice,2026-10-14 08:59:00,Claims,Li,2026-10-14 09:03:40,2026-10-14 09:00:00,2026-10-14 09:00:20,INBOUND\n\
         b,Voice,2026-10-14 09:00:00,Claims,,2026-10-14 09:01:45,2026-10-14 09:01:00,,INBOUND\n\
         c,Voice,2026-10-14 09:02:00,Claims,Li,2026-10-14 09:09:00,,2026-10-14 09:02:00,OUTBOUND\n\
         d,Voice,2026-10-14 09:03:00,,,2026-10-14 09:03:10,,,INBOUND\n",
        "CALL ID,TIMESTAMP,CALL TYPE,SKILL,AGENT,DISPOSITION,QUEUE WAIT TIME,RING TIME,TALK TIME,AFTER CALL WORK TIME,ABANDONED\n\
         1,\"Wed, 14 Oct 2026 09:00:06\",Inbound,Claims,Li,Sale,00:00:20,00:00:03,00:03:00,00:00:20,0\n\
         2,\"Wed, 14 Oct 2026 09:01:06\",Inbound,Claims,[None],Abandon,00:00:45,00:00:00,00:00:00,00:00:00,1\n\
         3,\"Wed, 14 Oct 2026 09:02:06\",Preview,,Li,Sale,00:00:00,00:00:03,00:01:00,00:00:20,0\n\
         4,\"Wed, 14 Oct 2026 09:03:06\",Inbound,,[None],Caller Disconnected,00:00:00,00:00:00,00:00:00,00:00:00,0\n",
        "created_at,direction,completion_status,agent_id,wait_time,time_to_answer,talk_time,hold_time,wrap_up_time\n\
         2026-10-14T09:00:06Z,inbound,completed,7,20,31,170,10,20\n\
         2026-10-14T09:01:06Z,inbound,abandoned_in_queue,,45,,0,0,0\n\
         2026-10-14T09:02:06Z,outbound,completed,7,0,,99,0,0\n\
         2026-10-14T09:03:06Z,inbound,abandoned_in_ivr,,0,,0,0,0\n",
    ];
    for log in logs {
        // A handle time is fitted from two calls or more.
        let answered = log.lines().nth(1).expect("a row").replace("09:0", "10:0");
        let fitted = json_of(&with_file(&format!("{log}{answered}\n")), "calibrate ./in.csv");
        let found = json!([fitted["asked"], fitted["patience"]["hang_ups"], fitted["read"]["rejected"]]);
        assert_eq!(found, json!([3, 1, 0]), "{log}");
        assert_near(&fitted["classes"][0]["handle"]["mean_s"]["value"], 200.0, 1.0);
        assert_near(&fitted["patience"]["mean_if_exponential_s"], 85.0, 2.0);
    }
}

#[test]
fn a_ticket_export_is_a_history_and_its_unfinished_last_day_lowers_nothing() {
    let mut tickets = String::from("Id,Status,Group,Created at\n");
    for day in 2..=23 {
        // February 2026 starts on a Sunday. The export was made in the afternoon of its last day.
        let hours = if day % 7 < 2 { 0..0 } else { 8..if day == 23 { 14 } else { 18 } };
        for (hour, minute) in hours.flat_map(|hour| (0..60).step_by(3).map(move |minute| (hour, minute))) {
            writeln!(tickets, "1,Open,Support,2026-02-{day:02} {hour:02}:{minute:02}").expect("text");
        }
    }
    let days = &json_of(&with_file(&tickets), "forecast ./in.csv --interval 60")["series"][0]["days"];
    for (day, expected) in [200.0, 200.0, 200.0, 200.0, 0.0, 0.0, 200.0].into_iter().enumerate() {
        assert_near(&days[day]["expected"], expected, 1.0);
    }
}

#[test]
fn staff_allows_for_the_variation_that_forecast_measured() {
    let mut history = String::from("start,offered,aht_s\n");
    for day in 1..=28 {
        let offered = [400, 520, 310, 470, 330, 560, 420, 280, 490, 360, 440][day % 11];
        (9..12).for_each(|hour| writeln!(history, "2026-02-{day:02} {hour:02}:00,{offered},180").expect("text"));
    }
    let dir = with_file(&history);
    run(&dir, "forecast ./in.csv --days 1 -o ./ahead.csv").ends(0, &[]);
    let staffed = json_of(&dir, "staff ./ahead.csv --reps 240");
    let [formula, simulated] = ["erlang_c", "simulated"].map(|method| &staffed["totals"][method]);
    assert_eq!(staffed["method"], "simulated");
    assert!(formula["service_level"].as_f64() > Some(0.8) && formula["simulated_service_level"].as_f64() < Some(0.76), "{formula}");
    assert!(simulated["service_level"].as_f64() > Some(0.8), "{simulated}");
}

#[test]
fn a_plan_leaves_no_open_interval_empty_and_its_erlang_a_is_that_of_staff() {
    let scenario = tidegate_sim::scenario::parse("case", &case("empty-last-interval.toml")).expect("a scenario");
    let mut intervals = String::from("time,offered,aht_s\n");
    for (at, offered) in scenario.demand[0].arrivals.iter().flat_map(|arrivals| arrivals.contacts.iter().flatten()).enumerate() {
        writeln!(intervals, "{:02}:{:02},{offered},300", 8 + at / 2, at % 2 * 30).expect("text");
    }
    let dir = with_file(&intervals);
    let plan = json_of(&dir, "plan @empty-last-interval.toml");
    let agents = plan["groups"][0]["agents"].as_array().expect("agents");
    assert!(agents.len() == 24 && agents.iter().all(|agents| agents.as_u64() >= Some(1)), "{agents:?}");
    let staffed = json_of(&dir, "staff ./in.csv --patience 180 --no-simulation");
    assert_eq!(plan["compared"][0]["name"], "Erlang A by demand");
    assert_near(&plan["compared"][0]["cost"], staffed["totals"]["erlang_a"]["agent_hours"].as_f64().expect("hours"), 1.5);
}
