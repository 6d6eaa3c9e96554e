//! Campaigns page, check ETags and take back what was read, like the rest of the API.

use super::trunk::{Trunk, notice, number, rows};
use super::{Client, site_with};
use crate::api::client::Ask;
use serde_json::{Value, json};

#[test]
fn a_campaign_is_changed_only_as_it_was_read() {
    let trunk = Trunk::new();
    let site = site_with(&trunk.line());
    let node = site.start();
    let api = Client::of(&node);
    let campaign = api.create(notice("May", json!({})), rows(1));
    let request = |method: &str| Ask::new(method, &format!("/v1/tenants/1/{campaign}")).by(&api.token);
    let send = |request: Ask| request.send(&api.address).expect("a response");
    let first = send(request("GET"));
    let etag = first.head.lines().find_map(|line| line.strip_prefix("etag: ")).expect("an ETag").trim().to_owned();

    let mut read = first.good(200);
    read["settings"]["name"] = json!("June");
    assert_eq!(send(request("PUT").with("if-match", &etag).json(&read)).good(200)["settings"]["name"], "June");

    send(request("PUT").with("if-match", &etag).json(&notice("July", json!({})))).problem(412, "changed");
    send(request("DELETE").with("if-match", &etag)).problem(412, "changed");
    send(request("PUT").json(&read)).problem(409, "stale-revision");
    let mut current = api.get(&campaign);
    assert_eq!(current["settings"]["name"], "June");
    current["colour"] = json!("red");
    let refused = send(request("PUT").json(&current)).problem(422, "unknown-field");
    assert_eq!(refused["field"], "/colour");

    let line = &api.get("campaign-options")["accounts"][0];
    let mut by_number = notice("August", json!({}));
    by_number["account"] = json!("999");
    assert_eq!(send(request("PUT").json(&by_number)).problem(422, "bad-field")["field"], "/account");
    by_number["account"] = json!(line["account_id"].to_string());
    let changed = send(request("PUT").json(&by_number)).good(200);
    assert_eq!([&changed["settings"]["account"], &changed["account_id"]], [&json!("hotline"), &line["account_id"]]);
    assert!(changed["created_at_ms"].is_u64(), "{changed}");

    api.ok("POST", &format!("{campaign}/rows"), json!({ "rows": [{ "addresses": [number(2)], "not_before_ms": 5 }] }));
    let row = api.get(&format!("{campaign}/rows/2"));
    assert!(row["not_before_ms"] == 5 && row["added_at_ms"].is_u64(), "{row}");
}

#[test]
fn cursors_lead_through_campaigns_and_their_rows() {
    let trunk = Trunk::new();
    let site = site_with(&trunk.line());
    let node = site.start();
    let api = Client::of(&node);
    let campaigns = ["May", "June", "July"].map(|name| api.create(notice(name, json!({})), rows(3)));
    for (path, field, key) in [("campaigns".to_owned(), "campaigns", "id"), (format!("{}/rows", campaigns[0]), "rows", "number")] {
        let keys = |page: &Value| page[field].as_array().expect("rows").iter().map(|row| row[key].clone()).collect::<Vec<_>>();
        let first = api.get(&format!("{path}?limit=2"));
        let last = api.get(&format!("{path}?limit=2&cursor={}", first["next_cursor"].as_str().expect("a cursor")));
        assert_eq!([keys(&first), keys(&last)], [vec![json!(1), json!(2)], vec![json!(3)]], "{path}");
        assert_eq!(last.get("next_cursor"), Some(&Value::Null), "{path}");
    }
}
