//! The look-ahead learns from the database, on a node that has just started and remembers nothing.

use super::{ALWAYS, Centre, fields, get};
use crate::serve::configured::Site;
use crate::support::node::Answer;
use crate::support::sip::until;
use serde_json::json;
use tidegate_model::QueueName;
use tidegate_model::output::Item;

#[tokio::test(flavor = "multi_thread")]
async fn a_forecast_learns_from_sqlite() {
    a_forecast_follows_the_stored_days_by_local_time(Centre::new(None)).await;
}

mod nightly {
    #[tokio::test(flavor = "multi_thread")]
    async fn a_forecast_learns_from_postgres() {
        let centre = super::Centre::new(Some(crate::support::postgres::Postgres::new()));
        super::a_forecast_follows_the_stored_days_by_local_time(centre).await;
    }
}

/// Four weeks before Tuesday, 30 March 2027, two days after the change to summer time in Berlin.
///
/// Sales has a contact a minute from 05:00, and three from 09:00 to 11:00. One in five abandons after 40 s, and the others take 100 s.
/// Support gets 300 tasks between 09:10 and 09:15. One agent works from 09:00 to 10:00.
fn fill(centre: &Centre) {
    let nine_ms = "2027-03-30T09:00+02:00".parse::<jiff::Timestamp>().expect("a time").as_millisecond();
    let with = format!(
        "WITH RECURSIVE n(i) AS (SELECT CAST(0 AS BIGINT) UNION ALL SELECT i + 1 FROM n WHERE i < 599),
         day(d, nine) AS (SELECT i, {nine_ms} - i * 86400000 + CASE WHEN i > 2 THEN 3600000 ELSE 0 END FROM n WHERE i BETWEEN 1 AND 28)"
    );
    let [sales, support] = ["sales", "support"].map(|queue| QueueName::of(queue).0.cast_signed());
    let callback = serde_json::to_string(&Item::CallbackAsked { due: tidegate_model::Timestamp(1) }).expect("JSON");
    for sql in [
        format!(
            "{with}, came(id, t, left_it) AS (SELECT d * 1000 + i, nine + (i - 240) * CASE WHEN i < 240 THEN 60000 ELSE 20000 END, i % 5 = 0 FROM day, n)
             INSERT INTO stay SELECT 1, id, 1, {sales}, 1, 'new', t, CASE WHEN NOT left_it THEN t + 50000 END, t + CASE WHEN left_it THEN 40000 ELSE 140000 END,
                 CASE WHEN left_it THEN 'abandoned_waiting' ELSE 'served' END, 1, 0, 1 FROM came"
        ),
        "INSERT INTO segment SELECT 1, contact, 1, 1, queue, 1, '', accepted_ms, accepted_ms, NULL, ended_ms, ended_ms + 10000, 90000, 'completed', 0
         FROM stay WHERE accepted_ms IS NOT NULL"
            .to_owned(),
        // Their waits end when they ask for a callback, so everybody who is still on the line after 40 s abandons.
        format!("INSERT INTO item SELECT 1, contact, '', entered_ms + 9000, 2, '{callback}', '', '', '' FROM stay WHERE accepted_ms IS NOT NULL"),
        format!(
            "{with} INSERT INTO stay SELECT 1, d * 1000 + 600 + i, 1, {support}, 99, 'new', nine + 600001 + i * 1000, NULL, nine + 9000000, 'timed_out', 0, 0, 0
             FROM day, n WHERE i < 300"
        ),
        format!("{with} INSERT INTO agent_state SELECT 1, nine, 1, nine + 3600000, 'available', 0 FROM day"),
    ] {
        centre.query(&sql);
    }
}

async fn a_forecast_follows_the_stored_days_by_local_time(centre: Centre) {
    let hours = "[[hours]]\nname = 'office'\nzone = 'Europe/Berlin'\nopen = { mon-fri = '09:00-18:00' }\n[[survey]]";
    centre.site.edit("policy.toml", "[[survey]]", hours);
    let server = centre.start_at("2027-03-30T08:50+02:00").await;
    let base = server.base();
    let ask = |body: &str| {
        Answer::of(base.trim_start_matches("http://"), "POST", "/v1/tenants/1/what-if", Site::ADMIN, "application/json", body)
            .json()
    };
    get(&base, &format!("reports/queues?{ALWAYS}"));
    assert_eq!(ask("{}")["status"], "too-little-history");
    fill(&centre);
    // The node stores its accounts' channels a moment after it has started.
    let is_whole = |forecast: &serde_json::Value| forecast["basis"]["queues"][0]["cannot_abandon"] == 0.0;
    let forecast = until("a forecast", || Some(ask("{}")["forecast"].take()).filter(is_whole));
    let (basis, current) = (&forecast["basis"], &forecast["current"]);
    assert_eq!(fields(basis, ["stored_days", "shift_days"]), json!([28, 4]), "{basis}");
    assert_eq!(fields(current, ["agents", "agents_at_end"]), json!([0, 1]));
    let is_near = |found: &serde_json::Value, truth: f64| found.as_f64().is_some_and(|found| (found - truth).abs() < 0.08 * truth);
    let (sales, support) = (&basis["queues"][0], &basis["queues"][1]);
    assert!(is_near(&sales["usual_contacts"], 160.0) && is_near(&sales["handle_s"], 100.0), "{sales}");
    assert!(sales["handled"] == 0 && sales["stored_abandoned"].as_u64() > Some(1_000), "{sales}");
    assert!(is_near(&support["usual_contacts"], 300.0) && support["cannot_abandon"] == 1.0, "{support}");
    assert!(current["queues"][0]["mean_wait_s"]["high"].as_f64() < Some(45.0), "{current}");
    assert_eq!(current["queues"][1]["abandonment"]["high"], 0.0);

    // What has been read is not read again, and goes when its records do.
    centre.query("UPDATE stay SET is_ai = 1");
    until("the same days", || (ask("{}")["forecast"]["basis"]["stored_days"] == 28).then_some(()));
    centre.query("DELETE FROM stay");
    assert_eq!(ask("{}")["status"], "too-little-history");
    server.drain().await.expect("it stops");
}
