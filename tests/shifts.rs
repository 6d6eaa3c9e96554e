//! Shifts of `tidegate plan` as a planner meets them: made, written for other tools, and a roster that comes back.
//!
//! What a cover is worth is proved in `sim/plan/tests/rostering`; here stand the face, and the page's transcript.

use crate::support::run::tidegate;
use std::ffi::OsString;
use std::path::Path;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn shop() -> OsString {
    root().join("examples/scenarios/shifts.toml").into()
}

#[test]
fn a_wrong_roster_is_told_at_its_line() {
    let dir = tempfile::tempdir().expect("a directory");
    let wrong = OsString::from(dir.path().join("wrong.csv"));
    let good = std::fs::read_to_string(root().join("examples/scenarios/shifts-roster.csv")).expect("the example");
    std::fs::write(&wrong, good.replacen("T08:00", "T28:00", 1)).expect("written");
    let arguments: [OsString; 4] = ["plan".into(), shop(), "--roster".into(), wrong];
    let ran = tidegate(arguments).ends(3, &["wrong.csv:2: start: ", "T28:00"]);
    assert_eq!(ran.out, "", "a mistake prints no data");
}

/// The page's transcript: each `$` line is run, and what follows is what it printed.
#[test]
fn the_page_is_what_the_command_prints() {
    let page = root().join("docs/guides/planning/shifts.md");
    let text = std::fs::read_to_string(&page).expect("read");
    let mut runs = 0;
    for block in text.split("```console\n").skip(1) {
        for part in block.split("```").next().unwrap_or_default().split("$ tidegate ").skip(1) {
            let (arguments, expected) = part.split_once('\n').expect("a line of arguments");
            let file = |word: &str| if word.contains('/') { root().join(word).display().to_string() } else { word.to_owned() };
            let ran = tidegate(arguments.split(' ').map(file)).ends(0, &[]);
            assert_eq!(ran.out, expected, "{}: {arguments}", page.display());
            runs += 1;
        }
    }
    assert!(runs >= 1, "{runs} transcripts");
}

mod nightly {
    use super::{shop, tidegate};
    use serde_json::Value;
    use std::ffi::OsString;

    /// A plan takes a minute of two cores in this profile.
    #[test]
    fn a_plan_goes_out_as_files_and_its_roster_comes_back() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = |name: &str| OsString::from(dir.path().join(name));
        let mut arguments: Vec<OsString> = vec!["plan".into(), shop(), "--json".into()];
        for (flag, name) in
            [("--need", "need.json"), ("--rules", "rules.json"), ("--write-roster", "roster.csv"), ("--calendar", "team.ics")]
        {
            arguments.extend([flag.into(), file(name)]);
        }
        let made: Value = serde_json::from_str(&tidegate(arguments).ends(0, &["need.json", "team.ics"]).out).expect("JSON");
        assert!(made["standing"] == "shown" && made["shifts"]["scored"]["holds"] == true, "{made}");
        let read = |name: &str| std::fs::read_to_string(dir.path().join(name)).expect("written");
        let need: Value = serde_json::from_str(&read("need.json")).expect("JSON");
        assert_eq!(need["skill_sets"][1]["gain"].as_array().map(Vec::len), Some(12), "{need}");
        let rules: Value = serde_json::from_str(&read("rules.json")).expect("JSON");
        assert_eq!(rules["shifts"][0]["latest"], "2026-11-11T12:00+08:00", "{rules}");
        let groups = made["shifts"]["cover"]["groups"].as_array().expect("groups");
        let shifts: u64 = groups.iter().filter_map(|group| group["shifts"].as_u64()).sum();
        assert_eq!(read("team.ics").matches("BEGIN:VEVENT").count() as u64, shifts);

        let arguments: [OsString; 7] =
            ["plan".into(), shop(), "--json".into(), "--seed".into(), "77".into(), "--roster".into(), file("roster.csv")];
        let back: Value = serde_json::from_str(&tidegate(arguments).ends(0, &[]).out).expect("JSON");
        let level =
            |of: &Value| of["report"]["all"]["service_level"]["served_within_of_offered"]["mean"].as_f64().expect("a level");
        let (before, after) = (level(&made["shifts"]["scored"]), level(&back));
        assert!((before - after).abs() < 0.03, "{before} before, {after} after");
    }
}
