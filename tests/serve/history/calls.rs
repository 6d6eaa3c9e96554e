//! Call records: pages, filters, the file, the view, permissions, erasure and retention.

use super::{Centre, ask, fields, found, get};
use crate::serve::configured::Site;
use crate::support::node::Answer;
use crate::support::sip::until;
use crate::voice::changes::call;
use crate::voice::line;
use crate::voice::phone::Phone;
use jiff::{Timestamp, ToSpan};
use serde_json::{Value, json};

on_both!(calls_are_listed_and_their_numbers_are_erased_and_expire);

fn column(base: &str, query: &str, name: &str) -> Value {
    get(base, &format!("calls?{query}"))["calls"].as_array().expect("calls").iter().map(|call| call[name].clone()).collect()
}

fn post(base: &str, path: &str, body: &Value) -> Value {
    let kind = "application/json\r\nidempotency-key: 1";
    let answer = Answer::of(base.trim_start_matches("http://"), "POST", path, Site::ADMIN, kind, &body.to_string());
    assert!(answer.status < 300, "{}", answer.text);
    answer.json()
}

async fn calls_are_listed_and_their_numbers_are_erased_and_expire(centre: Centre) {
    let days = |days: i64| (Timestamp::now() + (24 * days).hours()).to_string();
    centre.site.edit("tidegate.toml", "id = 1", "id = 1\nretention = { messages_days = 30, records_days = 60 }");
    let config = centre.site.path("tidegate.toml");
    std::fs::write(&config, std::fs::read_to_string(&config).expect("read") + &line("", "")).expect("written");
    let server = centre.start_at(&days(0)).await;
    let base = &server.base();
    for at in 1..=3 {
        let prefix = if at == 3 { "0" } else { "+1" };
        let (local, call_id) = (format!("<sip:{prefix}555777{at}@carrier.example>;tag=1"), format!("+{at}@test"));
        let (_, mut phone) =
            call(server.listener("sip").expect("a listener"), "15550100", Phone { local, call_id, ..Phone::new(0.0) });
        until("the contact", || (found(base, "").len() == at).then_some(()));
        phone.hangs_up();
        until("the record", || column(base, "", "from").get(at - 1).cloned());
    }
    let after = format!("after={}", get(base, "calls?limit=2")["next"].as_str().expect("a next page"));
    let conversation = column(base, &after, "conversation")[0].as_str().expect("an id").to_owned();
    for (query, contacts) in [
        ("limit=2", &["3", "2"][..]),
        (&after, &["1"]),
        (&format!("conversation={conversation}"), &["1"]),
        ("number=%2B1+555-7772", &["2"]),
        ("number=05557772", &["2"]),
        ("call_id=%2B3@test", &["3"]),
        ("channel=hotline&trunk=trunk1&cause=customer&direction=inbound&from=2020-01-01&to=2099-01-01", &["3", "2", "1"]),
    ] {
        assert_eq!(column(base, query, "contact"), json!(contacts), "{query}");
    }
    for query in ["channel=shop", "trunk=x", "cause=busy", "direction=web", "to=2020-01-01", "from=2099-01-01", "agent=1"] {
        assert_eq!(column(base, query, "contact"), json!([]), "{query}");
    }
    let file = ask(base, Site::ADMIN, "calls?format=csv&limit=1").text;
    assert!(
        file.lines().count() == 4 && file.contains(",inbound,'+15557772,15550100,hotline,") && file.contains(",'+2@test,"),
        "{file}"
    );
    assert!(file.contains(",inbound,'05557773,"), "{file}");
    let view = "SELECT channel, direction, trunk, cause, sip_status, count(*) FROM calls GROUP BY 1, 2, 3, 4, 5";
    assert_eq!(centre.query(view), "hotline|inbound|trunk1|customer|200|3");

    let viewer = post(base, "/v1/tokens", &json!({ "name": "wall", "role": "viewer" }));
    let as_viewer = |path| ask(base, viewer["token"].as_str().expect("a token"), path);
    let personal = ["from", "to", "call_id", "numbers_missing", "cause"];
    assert_eq!(fields(&as_viewer("calls").json()["calls"][0], personal), json!([null, null, null, "forbidden", "customer"]));
    assert_eq!(["calls?number=1", "calls?call_id=1", "sip-trace"].map(|path| as_viewer(path).status), [403; 3]);

    post(base, &format!("/v1/tenants/1/conversations/{conversation}/erase"), &json!({}));
    assert_eq!(fields(&get(base, "calls")["calls"][2], personal), json!([null, null, null, "erased", "customer"]));
    assert_eq!(column(base, "number=555777", "contact"), json!(["3", "2"]));
    server.drain().await.expect("drained");

    let server = centre.start_at(&days(31)).await;
    assert_eq!(fields(&get(&server.base(), "calls")["calls"][0], personal), json!([null, null, null, "expired", "customer"]));
    server.drain().await.expect("drained");
    let server = centre.start_at(&days(61)).await;
    until("the records to go", || centre.query(view).is_empty().then_some(()));
    server.drain().await.expect("drained");
}
