//! Layouts, targets and calendars that planners have: wide tables, saved mappings, rosters with breaks, e-mail, ASA and holidays.

use crate::misleading_input::{assert_near, each, json_of, run, with_file};
use serde_json::{Value, json};
use std::fmt::Write;
use std::fs;
use tidegate_sim::calibrate::DayNumber;

fn numbers(array: &Value, key: &str) -> Vec<f64> {
    serde_json::from_value(each(array, key)).expect("numbers")
}

/// `date,calls` from a day on.
fn daily(first: &str, days: i64, calls: impl Fn(DayNumber) -> u32) -> String {
    let first = DayNumber::of_date(first).expect("a date").0;
    (first..first + days)
        .map(DayNumber)
        .fold("date,calls\n".to_owned(), |text, day| format!("{text}{},{}\n", day.date(), calls(day)))
}

#[test]
fn a_wide_table_reads_like_its_long_form() {
    let staffed = |text: &str| {
        let result = json_of(&with_file(text), "staff ./in.csv --aht 180 --no-simulation");
        (result["input"][0]["assumed"].to_string(), ["offered", "agents"].map(|key| each(&result["intervals"], key)))
    };
    let (_, long) = staffed("start,calls\n2026-03-02 09:00,100\n2026-03-02 09:30,60\n2026-03-03 09:00,80\n2026-03-03 09:30,40\n");
    for wide in [
        "Forecast\nTime,2026-03-02,2026-03-03,Total\n09:00,100,80,180\n09:30,60,40,100\nTotal,160,120,280\n",
        ",Mon,Tue\n09:00-09:30,100,80\n09:30-10:00,60,40\n",
        ";Mon;Tue\n时段;13.04.2026;14.04.2026\n9:00;100;80\n9:30;60;40\n",
        "Queue,Date,9:00 AM,9:30 AM\nsales,2026-03-02,100,60\nsales,2026-03-03,80,40\n",
    ] {
        let (assumed, found) = staffed(wide);
        assert!(found == long && assumed.contains("each column is a"), "{wide}{found:?} {assumed}");
    }
    let titled = "Period,2026-03-02,2026-03-03\nstart,calls\n2026-03-02 09:00,100\n2026-03-02 09:30,60\n";
    assert_eq!(staffed(titled).1[0], json!([100.0, 60.0]));
    let by_queue = with_file("Time,Sales,Support\n2026-03-02 09:00,100,80\n2026-03-02 09:30,60,40\n");
    run(&by_queue, "staff ./in.csv --aht 180")
        .ends(3, &["--map offered=Support", "leaves out the others", "one row for each queue"]);
}

#[test]
fn an_unreadable_column_refuses_a_file_only_if_it_is_needed() {
    let dir =
        with_file("start,calls,answered,abandoned,aht\n2026-03-02 09:00,100,lots,#REF!,180\n2026-03-02 09:30,60,50,<5,soon\n");
    assert_eq!(numbers(&json_of(&dir, "staff ./in.csv --aht 180 --no-simulation")["intervals"], "agents"), [14.0, 9.0]);
    run(&dir, "staff ./in.csv --no-simulation").ends(3, &["aht", "soon"]);
    let dir = with_file("start,answered,abandoned,aht\n2026-03-02 09:00,90,10,180\n2026-03-02 09:30,60,0,180\n");
    assert_eq!(json_of(&dir, "staff ./in.csv --no-simulation")["offered"], 160.0);
}

#[test]
fn a_refusal_lists_the_columns_and_a_command_that_works_and_its_mapping_can_be_saved() {
    let dir =
        with_file("Tag,Uhrzeit,Anrufe,AHT,Site\n03/04/2026,09:00,100,3,a\n03/04/2026,09:30,60,3,a\n03/04/2026,10:00,70,3,b\n");
    let refusal = run(&dir, "staff ./in.csv --no-simulation --where Site=a").ends(3, &["Tag, Uhrzeit, Anrufe, AHT, Site"]).err;
    let commands: Vec<&str> = refusal.lines().filter_map(|line| line.strip_prefix("  tidegate ")).collect();
    assert_eq!(commands.len(), 2, "the order of day and month is the user's choice: {refusal}");
    let first = json_of(&dir, &format!("{} --save-mapping ./map.toml", commands[0]));
    assert_eq!(
        json!([each(&first["intervals"], "agents"), first["intervals"][0]["start"]]),
        json!([[14, 9], "2026-04-03T09:00:00"])
    );
    assert_eq!(json_of(&dir, "staff ./in.csv --no-simulation --mapping ./map.toml"), first);
    let other = json_of(&dir, "staff ./in.csv --no-simulation --mapping ./map.toml --dates mdy");
    assert_eq!(other["intervals"][0]["start"], "2026-03-04T09:00:00");
    run(&dir, "staff ./in.csv --mapping ./in.csv").ends(3, &["is not a mapping"]);
    run(&dir, "staff ./in.csv --mapping ./map.toml --save-mapping ./in.csv").ends(3, &["choose another name"]);
}

#[test]
fn a_roster_has_a_row_for_each_shift_with_its_breaks() {
    let roster = "Name,Start,End,Break 1,Lunch,Lunch (min),Break 2\nAnn,0:00,8:00,2:00,4:00,60,06:00-06:10\nBo,OFF,,,,,\nCy,08:00,24:00,,12:00,30,-\n";
    let (dir, scenario) = (with_file(roster), concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cases/planner/round-the-clock-24h.toml"));
    let ran =
        run(&dir, &format!("plan {scenario} --roster ./in.csv --json")).ends(1, &["Break 1 has no end or length, so it lasts 15"]);
    let scored: Value = serde_json::from_str(&ran.out).expect("JSON");
    assert_eq!(scored["people"], 2);
    assert_near(&scored["hours"][0], 24.0 - (15.0 + 60.0 + 10.0 + 30.0) / 60.0, 1e-9);
    for (wrong, message) in [("Di,8:00,12:00,13:00,,,\n", "in.csv:5: Break 1"), ("Cy,09:00,10:00,,,,\n", "in.csv:5: ")] {
        fs::write(dir.path().join("in.csv"), format!("{roster}{wrong}")).expect("written");
        run(&dir, &format!("plan {scenario} --roster ./in.csv")).ends(3, &[message]);
    }
}

#[test]
fn training_and_meetings_in_a_rosters_columns_are_not_work() {
    let roster = "Name,Start,End,Training,Meeting start,Meeting (min),Meeting room\nAnn,0:00,8:00,02:00-04:00,6:00,30,Blue\nCy,08:00,24:00,No,,,\n";
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cases/planner/round-the-clock-24h.toml");
    let ran = run(&with_file(roster), &format!("plan {scenario} --roster ./in.csv --json")).ends(1, &[]);
    let scored: Value = serde_json::from_str(&ran.out).expect("JSON");
    // They are paid, and a contact may run on into them.
    assert_near(&scored["hours"][0], 24.0, 1e-9);
    for (hour, staffed) in [1.0, 1.0, 0.0, 0.0, 1.0, 1.0, 0.5, 1.0, 1.0].into_iter().enumerate() {
        assert_near(&scored["report"]["intervals"][hour]["staffed"]["mean"], staffed, 0.1);
    }
}

#[test]
fn a_printed_service_level_never_exceeds_100_percent() {
    let shifts: String = (0..7).map(|agent| format!("a{agent},0:00,12:00\nb{agent},12:00,24:00\n")).collect();
    let dir = with_file(&format!("Name,Start,End\n{shifts}"));
    let line = concat!("plan ", env!("CARGO_MANIFEST_DIR"), "/tests/cases/planner/round-the-clock-24h.toml --roster ./in.csv");
    let hours = json_of(&dir, line)["report"]["intervals"].clone();
    assert!(hours.as_array().expect("hours").iter().any(|hour| hour["served_within_of_offered"]["ci95"][1].as_f64() > Some(1.001)));
    let text = run(&dir, line).ends(0, &[]).out;
    let highs = text.lines().filter_map(|line| line.strip_suffix(')')?.rsplit_once(", ")?.1.parse::<f64>().ok());
    assert_eq!(highs.reduce(f64::max), Some(100.0), "{text}");
}

#[test]
fn asa_and_abandonment_are_targets_by_themselves() {
    let dir = with_file("start,calls,aht\n2026-03-02 09:00,100,180\n2026-03-02 09:30,100,180\n2026-03-02 10:00,100,180\n");
    // Erlang C at 10 Erlangs: 12 agents wait 40.4 s, and 13 wait 17.1 s.
    let found = json_of(&dir, "staff ./in.csv --max-asa 30 --no-simulation");
    assert_eq!(numbers(&found["intervals"], "agents"), [13.0; 3]);
    assert_near(&found["intervals"][0]["asa_s"], 17.1, 0.1);
    assert_eq!(json_of(&dir, "staff ./in.csv --max-asa 30 --target 80/20 --no-simulation")["intervals"][0]["agents"], 14);
    let found = json_of(&dir, "staff ./in.csv --max-abandon 10% --patience 2min");
    assert!(numbers(&found["intervals"], "abandonment").iter().all(|share| (0.03..=0.1).contains(share)), "{found}");
    assert!(numbers(&found["intervals"], "agents").iter().all(|agents| (10.0..=12.0).contains(agents)), "{found}");
    run(&dir, "staff ./in.csv --max-abandon 5%").ends(3, &["--patience"]);
}

#[test]
fn mail_is_spread_over_the_opening_hours_with_its_backlog() {
    let dir = with_file(&daily("2026-03-02", 7, |_| 400));
    let line = "staff ./in.csv --aht 6min --deferred --target 90/16h --open Mon-Fri09:00-17:00";
    let found = json_of(&dir, line);
    // 2,800 mails are 280 hours of work, which seven agents do in the week's 40 hours.
    let (agents, total) = (numbers(&found["intervals"], "agents"), &found["totals"]["simulated"]);
    assert_eq!(json!([agents.len(), found["intervals"][0]["start"], found["weeks"]]), json!([80, "2026-03-02T09:00:00", 1.0]));
    assert_near(&found["offered"], 2_800.0, 1e-6);
    assert_near(&total["agent_hours"], 300.0, 25.0);
    assert!(total["service_level"].as_f64() >= Some(0.9) && total["peak_agents"].as_u64() <= Some(14), "{total}");
    let with_backlog = json_of(&dir, &format!("{line} --backlog 800 --backlog-days 2"));
    assert_near(&with_backlog["totals"]["simulated"]["agent_hours"], 385.0, 30.0);
    run(&dir, "staff ./in.csv --aht 6min --deferred --target 90/16h").ends(3, &["--open"]);
    run(&dir, &line.replace("16h", "16")).ends(3, &["90/4h"]);

    let dir = with_file(&daily("2026-03-02", 28, |_| 400));
    let line = line.replace("staff", "capacity --weeks 3");
    let weeks = &json_of(&dir, &format!("{line} --backlog 2000 --backlog-weeks 2"))["weeks"];
    assert_eq!(numbers(weeks, "contacts").iter().map(|contacts| contacts.round()).collect::<Vec<_>>(), [3_800.0, 3_800.0, 2_800.0]);
    assert_near(&weeks[2]["agent_hours"], 300.0, 21.0);
}

#[test]
fn a_calendar_closes_holidays_and_opens_make_up_days() {
    let dir = with_file(&daily("2026-07-20", 56, |day| if day.weekday() < 5 { 900 } else { 0 }));
    let found = json_of(&dir, "forecast ./in.csv --holidays cn --days 28");
    let days = found["series"][0]["days"].as_array().expect("days");
    let on = |date: &str| &days.iter().find(|day| day["date"] == date).expect("a day")["expected"];
    for (date, expected) in
        [("2026-09-19", 0.0), ("2026-09-20", 900.0), ("2026-09-25", 0.0), ("2026-10-07", 0.0), ("2026-10-10", 900.0)]
    {
        assert_near(on(date), expected, 1.0);
    }
    assert!(found["notes"][0].as_str().expect("a note").contains("mid-autumn, national-day"), "{}", found["notes"]);

    let is_holiday = |day: DayNumber| ["2025-11-27", "2025-12-25"].contains(&day.date().as_str());
    let dir = with_file(&daily("2025-11-03", 84, |day| if is_holiday(day) { 90 } else { 900 }));
    let weeks = &json_of(&dir, "capacity ./in.csv --holidays us --aht 300 --open-hours 10 --begin 2026-11-23 --weeks 1")["weeks"];
    assert_eq!(weeks[0]["events"], json!(["thanksgiving"]));
    assert_near(&weeks[0]["contacts"], 6.0 * 900.0 + 90.0, 10.0);

    let dir = with_file(&daily("2026-07-20", 42, |day| if day.weekday() < 6 { 900 } else { 100 }));
    let weeks = &json_of(&dir, "capacity ./in.csv --holidays us --aht 300 --open-hours 10 --begin 2026-11-23 --weeks 1")["weeks"];
    assert_eq!(weeks[0]["events"], json!(["thanksgiving (day-off)"]), "a holiday that the history lacks keeps its name");
    assert_near(&weeks[0]["contacts"], 5.0 * 900.0 + 200.0, 10.0);
}

#[test]
fn agent_states_replace_the_inferred_shifts() {
    let (mut calls, mut states) = ("time,wait,handle,agent\n".to_owned(), "Agent,Status,Timestamp\n".to_owned());
    for day in 2..=4 {
        (9..12).for_each(|hour| writeln!(calls, "2026-03-0{day} {hour:02}:10:07,0,200,Ann").expect("a string"));
        for (time, state) in [("08:00", "Available"), ("10:30", "Coaching"), ("11:00", "Chatting"), ("12:00", "Offline")] {
            writeln!(states, "Ann,{state},2026-03-0{day} {time}").expect("a string");
        }
    }
    let dir = with_file(&calls);
    fs::write(dir.path().join("states.csv"), &states).expect("written");
    let fitted = json_of(&dir, "calibrate ./in.csv --agent-states ./states.csv --available Chatting");
    assert_eq!(json!([fitted["presence"]["span_h"]["value"], fitted["presence"]["break_share"]]), json!([4.0, 0.125]));
    assert!(fitted["input"][0]["assumed"][0].as_str().expect("an assumption").ends_with("Coaching"), "{}", fitted["input"]);
    fs::write(dir.path().join("states.csv"), states.replace("Ann", "Bo")).expect("written");
    run(&dir, "calibrate ./in.csv --agent-states ./states.csv").ends(3, &["cover none of the contacts"]);
}

/// Days in March on which each of six agents takes a contact of 400 s every ten minutes.
fn call_log(days: std::ops::Range<u32>, row: impl Fn(u32) -> (&'static str, String)) -> String {
    let mut text = "time,wait,handle,channel,agent\n".to_owned();
    for (day, n) in days.flat_map(|day| (0..144).map(move |n| (day, n))) {
        let (second, (channel, agent)) = (n * 100 + 7, row(n % 6));
        writeln!(
            text,
            "2026-03-{day:02} {}:{:02}:{:02},{},{},{channel},{agent}",
            9 + second / 3_600,
            second / 60 % 60,
            second % 60,
            n % 5,
            390 + n % 21
        )
        .expect("a string");
    }
    text
}

#[test]
fn calls_do_not_become_chats_by_repeated_rows_shared_names_or_company() {
    let plain = |agent: u32| ("", format!("a{agent}"));
    let hours = |dir: &tempfile::TempDir, more: &str| {
        json_of(dir, &format!("staff ./in.csv --no-simulation {more}"))["totals"]["erlang_c"]["agent_hours"].clone()
    };
    let dir = with_file(&call_log(2..16, plain));
    let expected = hours(&dir, "");
    fs::write(dir.path().join("again.csv"), call_log(9..16, plain)).expect("written");
    assert_eq!(hours(&dir, "./again.csv"), expected);
    assert!(run(&dir, "capacity ./in.csv ./again.csv --weeks 1").ends(0, &[]).out.contains("left out: 1008 (the same as"));
    let unnamed = with_file(&call_log(2..16, |agent| if agent < 3 { ("", "Unknown".into()) } else { plain(agent) }));
    assert_eq!(hours(&unnamed, ""), expected);
    let mixed = with_file(&call_log(2..16, |agent| (if agent < 3 { "Voice" } else { "Chat" }, plain(agent).1)));
    run(&mixed, "staff ./in.csv").ends(3, &["one kind of channel", "--where channel=Voice", "--where channel=Chat"]);
    run(&mixed, "forecast ./in.csv").ends(0, &[]);
}

#[test]
fn each_channel_of_a_queue_is_staffed_by_itself_on_the_local_clock() {
    let rows = ["14:00Z,voice", "14:00Z,chat", "14:30Z,voice", "14:30Z,chat"].map(|row| format!("2026-11-09T{row},100,180\n"));
    let dir = with_file(&format!("start,channel,calls,aht\n{}", rows.concat()));
    let found = json_of(&dir, "staff ./in.csv --no-simulation --zone America/New_York");
    assert_eq!(each(&found["intervals"], "queue"), json!(["all/chat", "all/chat", "all/voice", "all/voice"]));
    assert_eq!(found["intervals"][0]["start"], "2026-11-09T09:00:00-05:00");
    assert!(json_of(&dir, "staff ./in.csv --no-simulation")["input"].to_string().contains("times stay in UTC"));
    let agents = each(&json_of(&dir, "staff ./in.csv --no-simulation --concurrency 3")["intervals"], "agents");
    // 10 erlangs need 14 agents, or five with three chats each.
    assert_eq!(agents, json!([5, 5, 14, 14]));
    run(&dir, "staff ./in.csv --where channel=voice --concurrency 3").ends(3, &["--where"]);
}

#[test]
fn a_history_with_an_ended_queue_a_missing_week_or_monthly_totals_is_not_taken_at_face_value() {
    let contacts = |text: &str| {
        json_of(&with_file(text), "capacity ./in.csv --weeks 1 --aht 300 --open-hours 8")["weeks"][0]["contacts"].clone()
    };
    let named =
        |queue: &str, first| daily(first, 28, |_| 800).lines().skip(1).map(|row| format!("{row},{queue}\n")).collect::<String>();
    assert_near(
        &contacts(&format!("date,calls,queue\n{}{}", named("Old", "2026-03-02"), named("New", "2026-03-30"))),
        5_600.0,
        1.0,
    );
    let weeks = [2..16, 23..30].map(|days| call_log(days, |agent| ("", format!("a{agent}"))));
    assert_near(&contacts(&weeks.concat()), 7.0 * 144.0, 1.0);
    let monthly: String = (1..=12).map(|month| format!("2026-{month:02}-01,30000\n")).collect();
    run(&with_file(&format!("date,calls\n{monthly}")), "capacity ./in.csv --aht 300 --interval 1440")
        .ends(3, &["a week or more apart"]);
}

/// Twelve weeks from Monday 2 March 2026, with 100 calls in each half hour for which `is_open(day, half_hour)`.
fn half_hours(is_open: impl Fn(i64, i64) -> bool) -> String {
    let first = DayNumber::of_date("2026-03-02").expect("a date");
    let open = (0..84).flat_map(|day| (0..48).map(move |half| (day, half))).filter(|(day, half)| is_open(*day, *half));
    let row =
        |(day, half): (i64, i64)| format!("{} {:02}:{:02},100,300\n", DayNumber(first.0 + day).date(), half / 2, half % 2 * 30);
    format!("Interval,Calls,AHT\n{}", open.map(row).collect::<String>())
}

#[test]
fn intervals_that_are_regularly_missing_are_closed() {
    let weekdays = |day: i64, half: i64| day % 7 < 5 && (16..40).contains(&half);
    let short_saturdays = half_hours(|day, half| weekdays(day, half) || day % 7 == 5 && (16..24).contains(&half));
    let ended_saturdays = half_hours(|day, half| weekdays(day, half) || day % 7 == 5 && day < 28 && (16..40).contains(&half));
    let one_outage = half_hours(|day, half| weekdays(day, half) && (day, half / 4) != (78, 6));
    for (text, week, is_assumed) in
        [(short_saturdays, 12_800.0, true), (ended_saturdays, 12_000.0, true), (one_outage, 12_000.0, false)]
    {
        let found = json_of(&with_file(&text), "forecast ./in.csv --days 7");
        assert_near(&numbers(&found["series"][0]["days"], "expected").iter().sum::<f64>().into(), week, 120.0);
        assert_eq!(found["input"].to_string().contains("had no contacts"), is_assumed);
    }
}

#[test]
fn one_late_opening_is_not_forecast_again_but_new_hours_are() {
    let forecast = |is_late: fn(i64) -> bool| {
        let dir = with_file(&half_hours(|day, half| day % 7 < 5 && (18..if is_late(day) { 46 } else { 34 }).contains(&half)));
        let (found, planned) = (json_of(&dir, "forecast ./in.csv --days 7"), json_of(&dir, "capacity ./in.csv --weeks 1"));
        let days = found["series"][0]["days"].as_array().expect("days");
        let thursday = days.iter().find(|day| day["date"] == "2026-05-28").expect("a Thursday")["expected"].clone();
        (thursday, planned["weeks"][0]["contacts"].clone(), found["notes"].to_string())
    };
    for (is_late, date) in [((|day| day == 66) as fn(i64) -> bool, "2026-05-07"), (|day| day == 80, "2026-05-21")] {
        let (thursday, week, notes) = forecast(is_late);
        assert_near(&thursday, 1_600.0, 8.0);
        assert_near(&week, 8_000.0, 40.0);
        assert!(notes.contains(date), "{notes}");
    }
    for is_late in [(|day| day >= 77) as fn(i64) -> bool, |day| day >= 70 && day % 7 == 3] {
        let (thursday, _, notes) = forecast(is_late);
        assert!(thursday.as_f64() > Some(1_800.0) && !notes.contains("one-offs"), "{thursday} {notes}");
        assert!(notes.contains("The opening hours changed on 2026-05-1"), "{notes}");
    }
}

#[test]
fn capacity_follows_a_weekday_that_has_closed_or_opened() {
    let first = DayNumber::of_date("2025-01-06").expect("a date").0;
    for (weeks, saturdays, expected) in [(12, 0..6, 5_000.0), (70, 0..65, 5_000.0), (12, 7..12, 5_600.0), (70, 60..70, 5_600.0)] {
        let calls = |day: DayNumber| match day.weekday() {
            0..5 => 1_000,
            5 if saturdays.contains(&((day.0 - first) / 7)) => 600,
            _ => 0,
        };
        let found = json_of(&with_file(&daily("2025-01-06", weeks * 7, calls)), "capacity ./in.csv --aht 300 --open-hours 8");
        found["weeks"].as_array().expect("weeks").iter().for_each(|week| assert_near(&week["contacts"], expected, 15.0));
    }
}

#[test]
fn a_table_of_ds_and_y_is_a_history() {
    let commas = daily("2026-03-02", 28, |_| 400).replace("date,calls", "ds,y");
    for text in [commas.replace(',', ";").replace("400", "400,0"), commas] {
        assert_near(&json_of(&with_file(&text), "forecast ./in.csv --days 1")["series"][0]["days"][0]["expected"], 400.0, 1.0);
    }
}

#[test]
fn hourly_rows_among_half_hourly_ones_are_refused() {
    let dir = with_file(&half_hours(|day, half| (16..32).contains(&half) && (day < 56 || half % 2 == 0)));
    for command in ["forecast ./in.csv", "staff ./in.csv --no-simulation"] {
        run(&dir, command).ends(3, &["60 min, 30 min", "--interval"]);
    }
}

#[test]
fn after_call_work_is_part_of_the_handle_time_or_its_absence_is_named() {
    let staffed = |header: &str| {
        let rows = format!("Interval,Calls,Avg Talk Time,{header}\n2026-09-14 09:00,100,240,60\n2026-09-14 09:30,100,240,60\n");
        json_of(&with_file(&rows), "staff ./in.csv --no-simulation")
    };
    for header in ["ACW", "After Call Work", "话后处理时长", "Hold Time"] {
        assert_near(&staffed(header)["totals"]["erlang_c"]["agent_hours"], 21.0, 0.0);
    }
    assert!(staffed("Mean ACW per call")["input"].to_string().contains("does not include “Mean ACW per call”"));

    let call = |day: u32| {
        format!("2026-03-{day:02} 09:00:10,2026-03-{day:02} 09:00:20,2026-03-{day:02} 09:04:20,2026-03-{day:02} 09:05:20\n")
    };
    let header = "Enqueue timestamp,Connected to agent timestamp,Disconnect timestamp,ACW end timestamp";
    let dir = with_file(&format!("{header}\n{}", (2..30).map(call).collect::<String>()));
    assert_near(&json_of(&dir, "capacity ./in.csv --weeks 1")["queues"][0]["aht_s"], 300.0, 0.5);
}

#[test]
fn calls_stay_calls_in_a_forecast_and_in_capacity() {
    let of = |channel: &str| {
        daily("2026-03-02", 28, |_| 400).lines().skip(1).map(|row| format!("{row},{channel},300\n")).collect::<String>()
    };
    let deferred = "--deferred --target 90/8h --open Mon-Fri09:00-17:00";
    for rows in [of("voice"), of("voice") + of("email").as_str()] {
        let dir = with_file(&format!("date,calls,channel,aht\n{rows}"));
        run(&dir, "forecast ./in.csv -o ./ahead.csv").ends(0, &[]);
        for line in [
            "staff ./ahead.csv --concurrency 3".to_owned(),
            format!("staff ./ahead.csv {deferred}"),
            format!("capacity ./in.csv {deferred}"),
        ] {
            run(&dir, &line).ends(3, &["the file has calls"]);
        }
        if rows.contains("email") {
            assert_near(&json_of(&dir, &format!("staff ./ahead.csv {deferred} --where channel=email"))["offered"], 2_800.0, 1.0);
        }
    }
}

#[test]
fn a_forecast_moves_the_date_of_the_scenarios_plan() {
    let dir = with_file(&half_hours(|_, half| (18..34).contains(&half)));
    let scenario = r#"name = "day"
length = "8h"
start = "09:00"
grid = "30min"
within = "20s"
replications = 10
policy_text = """
name = "one queue"
default_queue = "all"
default_class = "regular"
class = [{ name = "regular" }]
queue = [{ name = "all", overdue_after = "10min", step = [{ name = "own" }] }]
"""
[[demand]]
name = "all"
arrivals = { grid = "8h", contacts = [80] }
handle = { kind = "exponential", mean = "300s" }
patience = { kind = "exponential", mean = "3min" }
[[group]]
name = "agents"
staffing = { agents = 3 }
[plan]
begins = "2026-01-05T09:00+01:00"
interval = "2h"
[[plan.target]]
served_within = 0.8
"#;
    fs::write(dir.path().join("day.toml"), scenario).expect("written");
    for (zone, begins) in [("", "2026-05-26T09:00+01:00"), ("--zone Europe/Berlin", "2026-05-26T09:00+02:00")] {
        let out =
            run(&dir, &format!("forecast ./in.csv --scenario ./day.toml --begin 2026-05-26 -o ./new.toml {zone}")).ends(0, &[]).out;
        assert!(fs::read_to_string(dir.path().join("new.toml")).expect("written").contains(begins), "{out}");
        assert_eq!(out.contains("give --zone"), zone.is_empty(), "{out}");
    }
}

#[test]
fn empty_days_of_open_weekdays_are_named_and_left_out() {
    let first = DayNumber::of_date("2026-03-02").expect("a date").0;
    let history = |is_empty: &dyn Fn(i64) -> bool| {
        with_file(&daily("2026-03-02", 84, |day| if day.weekday() < 5 && !is_empty(day.0 - first) { 400 } else { 0 }))
    };
    for (empty, date) in [(77..84, "2026-05-22"), (63..84, "2026-05-22"), (66..67, "2026-05-07")] {
        let dir = history(&|day| empty.contains(&day));
        let (found, planned) =
            (json_of(&dir, "forecast ./in.csv"), json_of(&dir, "capacity ./in.csv --weeks 1 --aht 300 --open-hours 8"));
        assert_eq!(found["series"][0]["days"][0]["date"], "2026-05-25");
        (0..5).for_each(|day| assert_near(&found["series"][0]["days"][day]["expected"], 400.0, 1.0));
        assert_near(&planned["weeks"][0]["contacts"], 2_000.0, 5.0);
        assert!(found["notes"].to_string().contains(date) && planned["notes"] == found["notes"], "{}", found["notes"]);
    }
    let friday = |weeks: i64| json_of(&history(&|day| day % 7 == 4 && day >= 84 - 7 * weeks), "forecast ./in.csv");
    let (closing, closed) = (friday(3), friday(4));
    assert!(closing["notes"][0].as_str().expect("a note").contains("hours changed on 2026-05-08"), "{}", closing["notes"]);
    assert_eq!(json!([closed["series"][0]["days"][4]["expected"], closed["notes"]]), json!([0.0, []]));
}

#[test]
fn one_saturday_in_a_short_log_is_named() {
    let log = |saturday: u32| {
        let days = [2..7, 9..14, 16..21, saturday..saturday + 1];
        with_file(&days.map(|days| call_log(days, |agent| ("", format!("a{agent}")))).concat())
    };
    let dir = log(21);
    for command in ["staff ./in.csv --no-simulation", "calibrate ./in.csv"] {
        assert!(run(&dir, command).ends(0, &[]).out.contains("rests on only 1 of 3 weeks"), "{command}");
    }
    let found = json_of(&dir, "forecast ./in.csv");
    assert_near(&found["series"][0]["days"][6]["expected"], 0.0, 0.0);
    assert!(found["notes"].to_string().contains("left out: 2026-03-21"), "{}", found["notes"]);
    let notes = json_of(&log(14), "forecast ./in.csv")["notes"].to_string();
    assert!(notes.contains("Only one day of its weekday had contacts: 2026-03-14"), "{notes}");
}

#[test]
fn a_subtotal_is_no_queue() {
    let report = |name: &str| {
        with_file(&format!(
            "Start,Queue,Calls,AHT\n2026-09-14 10:00,a,60,180\n2026-09-14 10:00,b,40,180\n2026-09-14 10:00,{name},100,180\n"
        ))
    };
    let staff = "staff ./in.csv --interval 30 --no-simulation";
    for name in ["Subtotal", "Sales Sub-total", "Summe", "小计", "售后 汇总"] {
        assert_eq!(json_of(&report(name), staff)["offered"], 100.0, "{name}");
    }
    run(&report("Sales Total"), staff).ends(3, &["the sum of the other queues"]);
}

#[test]
fn doubtful_hours_thresholds_and_backlog_days_are_refused_or_named() {
    let dir = with_file(&daily("2026-03-02", 5, |_| 200));
    let line = "./in.csv --aht 6min --deferred --target 90/8h --open Mon-Fri9-17";
    for command in ["staff", "capacity"] {
        run(&dir, &format!("{command} {}", line.replace("-17", "-5"))).ends(2, &["09:00-17:00", "09:00-05:00"]);
        run(&dir, &format!("{command} {}", line.replace("8h", "10min"))).ends(3, &["90/4h"]);
    }
    run(&dir, &format!("staff {line} --backlog 500 --backlog-days 20")).ends(3, &["only 5 open day(s)"]);
    let dir = with_file("Time,Calls,AHT\n11:30,100,300\n12:00,100,300\n12:30,100,300\n1:00,100,300\n1:30,100,300\n");
    assert!(run(&dir, "staff ./in.csv --no-simulation").ends(0, &[]).out.contains("1:00 is at night"));
}
