//! Rules that contradict themselves are faults of the scenario: line, field, remedy. Limits hold at them, above and far above.

use crate::rostering::kit::text;
use tidegate_sim::scenario::parse;

const TOP: &str = "length = \"10h\"\ngrid = \"30min\"";

fn found(plan: &str) -> String {
    parse("s.toml", &text(TOP, plan)).map_or_else(|errors| errors.to_string(), |_| String::new())
}

#[track_caller]
fn check(shift: &str, field: &str, words: &str) {
    let plan = format!("[[plan.shift]]\nname = \"day\"\n{shift}\n");
    let found = found(&plan);
    let line = text(TOP, &plan).lines().position(|line| line.starts_with("name = \"day\"")).unwrap_or(0) + 1;
    assert!(found.contains(&format!("plan.shift[0].{field}: ")) && found.contains(words), "{shift}\n  found: {found}");
    let told: usize = found.split(':').nth(1).and_then(|line| line.parse().ok()).unwrap_or(0);
    assert!(told + 1 >= line, "{found}: before line {line}");
}

#[test]
fn good_rules_are_good_and_read_back() {
    let good = "[plan]\nbegins = \"2026-11-11T08:00+08:00\"\n[plan.people]\nrest = \"11h\"\nshifts_a_week = 5\nnames = { one = [\"Ann\"] }\n\
        [[plan.shift]]\nname = \"day\"\ngroup = [\"one\"]\nlasts = \"8h\"\nlatest = \"2h\"\nevery = \"15min\"\nagents_max = 9\n\
        break = [{ earliest = \"2h\", latest = \"3h\", lasts = \"15min\", paid = true }, { earliest = \"4h\", latest = \"5h\", lasts = \"30min\" }]\n";
    assert_eq!(found(good), "");
    let scenario = parse("s.toml", &text(TOP, good)).expect("it is good");
    assert_eq!(parse("again", &scenario.to_toml().expect("it is written")), Ok(scenario));
}

#[test]
fn contradictions_are_told_where_they_stand() {
    check("lasts = \"11h\"", "earliest", "ends after the scenario");
    check("lasts = \"8h\"\nearliest = \"2h\"\nlatest = \"1h\"", "latest", "before the earliest");
    check("lasts = \"8h\"\nlatest = \"24h\"", "latest", "repeat every 24 hours");
    check("lasts = \"90s\"", "lasts", "whole number of minutes");
    check("lasts = \"0s\"", "lasts", "expected 1 to 1440");
    check("lasts = \"8h\"\nagents_max = 0", "agents_max", "no agent may work this shift");
    check("lasts = \"8h\"\ngroup = [\"two\"]", "group", "valid names: one, both");
    check(
        "lasts = \"8h\"\nbreak = [{ earliest = \"0s\", lasts = \"15min\" }]",
        "break[0].earliest",
        "start at the very start of the shift",
    );
    check(
        "lasts = \"8h\"\nbreak = [{ earliest = \"7h\", latest = \"7.5h\", lasts = \"30min\" }]",
        "break[0].latest",
        "does not end before",
    );
    let breaks = "break = [{ earliest = \"2h\", latest = \"4h\", lasts = \"30min\" }, { earliest = \"4h\", lasts = \"15min\" }]";
    check(&format!("lasts = \"8h\"\n{breaks}"), "break[1].earliest", "before break 1 has ended, at minute 270");
    for (plan, words) in [
        ("[plan.cover]\nunder = 1\n", "the cheapest schedule would be empty"),
        ("[plan]\nbegins = \"2026-11-11T09:00+08:00\"\n", "its time of day is 09:00, but the scenario starts at 08:00"),
        ("[plan]\nbegins = \"2026-11-11T08:00\"\n", "has no offset"),
        ("[plan.people]\nnames = { one = [\"Ann\"], both = [\"Ann\"] }\n", "duplicate name \"Ann\""),
        ("[plan.people]\nnames = { three = [\"Ann\"] }\n", "valid names: one, both"),
    ] {
        assert!(found(plan).contains(words), "{plan}: {}", found(plan));
    }
}

#[test]
fn limits_hold_at_above_and_far_above() {
    for (kinds, fine) in [(64, true), (65, false), (640, false)] {
        let each = (0..kinds).map(|i| format!("[[plan.shift]]\nname = \"{i}\"\nlasts = \"8h\"\n"));
        assert_eq!(found(&each.collect::<String>()).is_empty(), fine, "{kinds} kinds");
    }
    for (breaks, fine) in [(8, true), (9, false), (80, false)] {
        let each: Vec<String> = (0..breaks).map(|i| format!("{{ earliest = \"{}min\", lasts = \"1min\" }}", 2 * i + 1)).collect();
        let plan = format!("[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\nbreak = [{}]\n", each.join(", "));
        assert_eq!(found(&plan).is_empty(), fine, "{breaks} breaks");
    }
    for (people, fine) in [(10_000, true), (10_001, false), (100_000, false)] {
        let names: Vec<String> = (0..people).map(|i| format!("\"{i}\"")).collect();
        assert_eq!(
            found(&format!("[plan.people]\nnames = {{ one = [{}] }}\n", names.join(", "))).is_empty(),
            fine,
            "{people} people"
        );
    }
}
