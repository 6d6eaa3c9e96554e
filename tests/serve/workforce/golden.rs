//! Stored workforce records must open in every later release.

use super::stand::{ADMIN, Stand};
use crate::serve::workplace::golden::tar;
use crate::serve::workplace::text;
use serde_json::{Map, Value, json};
use std::fs;
use std::path::Path;

const WEEK: &str = "schedules/2040-01-02";
const PUBLISHED: &str = "schedules/2040-01-02?version=published";
/// What must read as it did: paths, and places in their responses.
const PARTS: [(&str, &str); 12] = [
    ("data/1", "/found/last"),
    ("forecasts", "/forecasts/0/offered"),
    ("targets", "/targets/within_s"),
    ("events", "/revision"),
    ("schedule-settings", "/settings/rules/rest_hours"),
    (WEEK, "/paid_hours"),
    (WEEK, "/changes"),
    (WEEK, "/coverage/18/required"),
    (PUBLISHED, "/paid_hours"),
    (PUBLISHED, "/version"),
    ("requests?state=closed", "/requests/0/request/status"),
    ("requests?state=closed", "/requests/0/request/note"),
];

fn parts(stand: &Stand) -> Value {
    let part = |(path, pointer): (&str, &str)| {
        let response = stand.get(ADMIN, path);
        (
            format!("{path}#{pointer}"),
            response.pointer(pointer).unwrap_or_else(|| panic!("{path} lacks {pointer}: {response}")).clone(),
        )
    };
    Map::from_iter(PARTS.map(part)).into()
}

fn record(archive: &Path) {
    let stand = Stand::without_past();
    for (path, field) in [("targets", "targets"), ("events", "days"), ("schedule-settings", "settings")] {
        stand.ok(ADMIN, "PUT", path, json!({ "revision": 0, field: stand.get(ADMIN, path)[field] }));
    }
    let week = stand.publish_small_week("2040-01-02");
    let worker =
        week["people"].as_array().and_then(|all| all.iter().find(|one| one["shifts"] != json!([]))).expect("somebody works");
    let removal = json!({ "revision": week["revision"], "edits": [{ "op": "remove", "shift": worker["shifts"][0]["id"] }] });
    stand.ok(ADMIN, "POST", &format!("{WEEK}/edits"), removal);

    let agent = stand.agent(1);
    let leave = stand.ok(&agent, "POST", "me/leave", json!({ "first": stand.day(3), "note": "搬家" }));
    stand.ok(ADMIN, "POST", &format!("requests/{}/decision", leave["request"]["id"]), json!({ "action": "approve" }));
    let calendar = stand.ok(&agent, "POST", "me/calendar", Value::Null)["path"].take();
    fs::write(stand.site.path("recorded.json"), json!({ "parts": parts(&stand), "calendar": calendar }).to_string())
        .expect("written");
    stand.node.kill();
    tar(&stand.site, "-czf", archive, &["data/documents", "recorded.json"]);
}

fn read_back(archive: &Path) {
    let stand = Stand::without_past();
    stand.node.kill();
    fs::remove_dir_all(stand.site.path("data/documents")).expect("removed");
    tar(&stand.site, "-xzf", archive, &[]);
    let stand = Stand { node: stand.site.start(), ..stand };
    let recorded: Value = serde_json::from_slice(&fs::read(stand.site.path("recorded.json")).expect("the file")).expect("JSON");
    assert_eq!(parts(&stand), recorded["parts"]);
    let feed = stand.node.admin_request("GET", &format!("/{}", text(&recorded["calendar"])), "", "", "");
    assert!(feed.text.starts_with("BEGIN:VCALENDAR"), "{}", feed.text);
    stand.get(ADMIN, "forecasts/1");
    stand.ok(
        ADMIN,
        "POST",
        &format!("{WEEK}/publish"),
        json!({ "revision": stand.get(ADMIN, WEEK)["revision"], "accept_breaches": true }),
    );
    assert_eq!(stand.get(ADMIN, PUBLISHED)["paid_hours"], recorded["parts"][format!("{WEEK}#/paid_hours")]);
}

#[test]
fn the_recorded_workforce_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/workforce-1/node.tar.gz"));
}

mod nightly {
    use super::*;

    #[test]
    fn this_versions_workforce_is_read_back() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let archive = std::env::var_os("TIDEGATE_GOLDEN_WORKFORCE").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
        record(&archive);
        read_back(&archive);
    }
}
