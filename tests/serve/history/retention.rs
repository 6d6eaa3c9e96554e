//! Retention by time. The node is started again at later and later times.

use super::{ALWAYS, Centre, ask, customer, found, get, lin, serve, texts};
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon};
use crate::support::node::Answer;
use crate::support::run::tidegate;
use crate::support::sip::until;
use jiff::{Timestamp, ToSpan};
use serde_json::json;
use tidegate_channels::client::WebClient;
use tidegate_channels::client::http::send;

on_both!(each_kind_of_data_expires_after_its_own_time);

async fn each_kind_of_data_expires_after_its_own_time(centre: Centre) {
    let days = |days: i64| (Timestamp::now() + (24 * days).hours()).to_string();
    let server = centre.start_at(&days(0)).await;
    let (mut page, mut desk) = (customer(&server.base()).await, lin(&server).await);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("an old secret")).await;
    let file = soon("upload", page.upload("receipt.txt", "text/plain", b"paid".to_vec())).await;
    soon("a file", page.send_file(&file)).await;
    soon("a reply", desk.send_text(&claim.claim, "Noted")).await;
    soon("end", desk.end(&claim.claim)).await;
    server.drain().await.expect("drained");
    let (transcript, token) = (format!("conversations/{}/messages", page.conversation()), page.token());
    let download = async |base: &str| soon("a page", WebClient::connect(base, token, 0)).await.download(&file.file).await.ok();
    let bodies = || centre.query("SELECT content FROM item WHERE contact = 1 AND length(body) > 1");

    // Nothing goes by default.
    let server = centre.start_at(&days(40)).await;
    assert_eq!(texts(&get(&server.base(), &transcript)), ["an old secret", "Noted"]);
    server.drain().await.expect("drained");

    let retention = "retention = { messages_days = 30, files_days = 60, records_days = 400 }";
    centre.site.edit("tidegate.toml", "id = 1", &format!("id = 1\n{retention}"));
    let server = centre.start_at(&days(41)).await;
    let base = &server.base();
    serve(&mut customer(base).await, &mut lin(&server).await, "a new secret").await;
    for path in [&transcript, "history/1"] {
        let page = get(base, path);
        let expired: Vec<_> = page["items"].as_array().expect("items").iter().filter(|item| item["expired"] == true).collect();
        assert!(texts(&page).is_empty() && expired.len() == 2, "{page}");
    }
    assert_eq!([found(base, "q=secret"), found(base, "q=receipt")], [[2], [1]]);
    assert_eq!(download(base).await.as_deref(), Some(&b"paid"[..]));
    until("the text to go", || (bodies() == "file").then_some(()));
    server.drain().await.expect("drained");

    let server = centre.start_at(&days(61)).await;
    assert_eq!(download(&server.base()).await, None);
    let keys = server.cells.first().keys().expect("keys").clone();
    until("the file and its key to go", || (bodies().is_empty() && keys.len() == 1).then_some(()));
    assert_eq!(texts(&get(&server.base(), "history/2")), ["a new secret", "Noted"]);
    assert_eq!(get(&server.base(), &format!("reports/queues?{ALWAYS}"))["total"]["answered"], 2);
    drop(keys);
    server.drain().await.expect("drained");
    assert_eq!(
        String::from_utf8_lossy(
            &std::process::Command::new("find")
                .arg(centre.site.path("data/blobs"))
                .args(["-type", "f", "-size", "+0"])
                .output()
                .expect("it runs")
                .stdout
        ),
        ""
    );

    // So long a gap is taken for a wrong clock, which must delete nothing.
    let server = centre.start_at(&days(401)).await;
    assert!(server.cells.first().cell().status().log_time_behind.0 > 338 * 86_400_000);
    assert_eq!(texts(&get(&server.base(), "history/2")), ["a new secret", "Noted"]);
    server.drain().await.expect("drained");
    centre.site.edit("tidegate.toml", "segment_mib = 1", "segment_mib = 1\nmax_downtime_days = 400");
    let server = centre.start_at(&days(401)).await;
    until("the record to go", || (found(&server.base(), "") == [2]).then_some(()));
    ask(&server.base(), Site::ADMIN, "history/1").problem(404, "not-in-history");
    assert_eq!(
        centre.query("SELECT count(*) FROM item WHERE contact = 1 UNION ALL SELECT count(*) FROM segment WHERE contact = 1"),
        "0\n0"
    );
    server.drain().await.expect("drained");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_data_of_a_task_ages_from_its_end() {
    let (centre, days) = (Centre::new(None), |days: i64| (Timestamp::now() + (24 * days).hours()).to_string());
    centre.site.edit("tidegate.toml", "id = 1", "id = 1\nretention = { messages_days = 30 }");
    let post = async |base: String, path: &str, body: serde_json::Value| {
        let bearer = format!("Bearer {}", Site::ADMIN);
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json"), ("idempotency-key", path)];
        let (status, answer) =
            soon(path, send(&base, "POST", &format!("/v1/tenants/1/{path}"), &headers, body.to_string().into())).await;
        assert!(status < 300, "{answer}");
    };
    let server = centre.start_at(&days(0)).await;
    let task =
        json!({ "account": 1, "reference": "renewal-7", "attributes": { "plan": "gold" }, "start_in_ms": 45 * 86_400_000_u64 });
    post(server.base(), "contacts", task).await;
    server.drain().await.expect("drained");

    let server = centre.start_at(&days(46)).await;
    let open = get(&server.base(), "contacts/1");
    assert_eq!([&open["reference"], &open["attributes"]["plan"]], ["renewal-7", "gold"]);
    post(server.base(), "contacts/1/cancel", json!({ "reason": "withdrawn" })).await;
    server.drain().await.expect("drained");

    let server = centre.start_at(&days(75)).await;
    assert_eq!(get(&server.base(), "history/1")["reference"], "renewal-7");
    assert_eq!(found(&server.base(), "reference=renewal-7"), [1]);
    server.drain().await.expect("drained");
    let server = centre.start_at(&days(77)).await;
    assert_eq!(get(&server.base(), "history/1")["attributes_missing"], "removed");
    server.drain().await.expect("drained");
}

#[tokio::test(flavor = "multi_thread")]
async fn retention_that_is_set_over_the_api_holds_at_once() {
    let (centre, days) = (Centre::new(None), |days: i64| (Timestamp::now() + (24 * days).hours()).to_string());
    let server = centre.start_at(&days(0)).await;
    serve(&mut customer(&server.base()).await, &mut lin(&server).await, "an old secret").await;
    server.drain().await.expect("drained");
    let server = centre.start_at(&days(40)).await;
    assert_eq!(texts(&get(&server.base(), "history/1")), ["an old secret", "Noted"]);
    let (address, path) = (server.base().replace("http://", ""), "/v1/tenants/1/resources/retention/default");
    let put = Answer::of(&address, "PUT", path, Site::ADMIN, "application/json", r#"{"settings": {"messages_days": 30}}"#);
    assert_eq!(put.status, 201, "{}", put.text);
    assert!(texts(&get(&server.base(), "history/1")).is_empty());
    until("the text to go", || {
        centre.query("SELECT content FROM item WHERE contact = 1 AND length(body) > 1").is_empty().then_some(())
    });
    server.drain().await.expect("drained");
}

#[test]
fn wrong_settings_are_named() {
    let site = Site::new();
    site.edit("tidegate.toml", "segment_mib = 1", "history.url = 'mysql://root:s3cr3t@db'");
    site.edit("tidegate.toml", "id = 1", "id = 1\nretention = { messages_days = 90, records_days = 30, audit_days = 0 }");
    let faults = [
        "history.url: expected postgres://",
        "tenant.retention.messages_days: is longer than records_days (30)",
        "tenant.retention.audit_days: must be 1 to 36500, found 0",
    ];
    assert!(
        !tidegate(["config", "check", site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(3, &faults).err.contains("s3cr3t")
    );
}
