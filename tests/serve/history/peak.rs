//! Search while the node is overloaded, and afterwards. Tasks that hog the runtime make it late, so nothing depends on speed.

use super::{Centre, ask, customer, found, lin, serve};
use crate::serve::configured::Site;
use crate::support::node::Answer;
use crate::support::sip::until;
use crate::voice::metric;
use serde_json::json;
use std::time::Duration;
use tidegate_server::Server;

/// Newer rows in the index's queue: more than an overloaded node works off during the test.
const QUEUED: u64 = 2_500;

on_both!(a_search_says_what_it_may_miss_until_the_index_has_caught_up);

async fn a_search_says_what_it_may_miss_until_the_index_has_caught_up(centre: Centre) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
    let runtime = super::OwnRuntime(Some(runtime));
    let runtime = runtime.0.as_ref().expect("it runs");
    let builder = Server::builder().config_file(centre.site.path("tidegate.toml")).listen("127.0.0.1:0");
    let server = runtime.spawn(builder.start()).await.expect("no panic").expect("it starts");
    let (base, mut desk) = (&server.base(), lin(&server).await);
    serve(&mut customer(base).await, &mut desk, "my kettle leaks").await;
    assert_eq!(found(base, "q=kettle"), [1]);
    let gauge = |name| metric(&Answer::of(base.trim_start_matches("http://"), "GET", "/metrics", Site::ADMIN, "", "").text, name);
    let backlog = || gauge("tidegate_history_index_backlog_contacts");

    let hog = runtime.spawn(async {
        loop {
            std::thread::park_timeout(Duration::from_millis(25));
            tokio::task::yield_now().await;
        }
    });
    until("the node to limit", || (gauge("tidegate_admission_limiting") == 1).then_some(()));
    // What a peak leaves behind.
    centre.query("DELETE FROM search");
    centre.query(&format!(
        "WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id <= {QUEUED})
         INSERT INTO progress SELECT 1, 'index' || substr(CAST(10000000000 + id AS TEXT), 2), 0, id FROM n"
    ));
    let search = |query: &str| {
        let page = ask(base, Site::ADMIN, &format!("history?{query}")).json();
        assert_eq!(page["unindexed"].as_u64().is_some_and(|count| (1..=QUEUED + 1).contains(&count)), page["indexing"] == true);
        json!([page["contacts"].as_array().map(Vec::len), page["indexing"]])
    };
    assert_eq!([search("q=kettle"), search("exit=served")], [json!([0, true]), json!([1, null])]);
    until("the backlog to be counted", || (backlog() > 0).then_some(()));

    hog.abort();
    assert_eq!(found(base, "q=kettle"), [1]);
    until("the backlog to go", || (backlog() == 0).then_some(()));
    assert_eq!(search("q=kettle"), json!([1, null]));
    server.drain().await.expect("it stops");
}
