//! Search, who may use it, and what an erasure leaves of it.

use super::{Centre, ask, found, get, serve, serve_new, texts};
use crate::serve::access::done;
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon};
use crate::support::node::Answer;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::json;
use tidegate_channels::client::Begin;

on_both!(contacts_are_found_by_words_and_filters, an_erased_customer_is_in_no_table_and_no_search);

async fn contacts_are_found_by_words_and_filters(centre: Centre) {
    centre.site.edit(
        "tidegate.toml",
        "[[tenant]]",
        "[[admin]]\nname = 'plans'\nscope = 'planner'\ntoken_file = 'plans.token'\n[[tenant]]",
    );
    let planner = "planner-0123456789abcdef0123456789";
    std::fs::write(centre.site.path("plans.token"), planner).expect("written");
    let node = centre.site.start();
    let base = &node.base();
    let mut left = node.customer().await;
    soon("begin", left.begin(&Begin { queue: Some("support".into()), ..Begin::default() })).await;
    soon("a message", left.send_text("No refund yet!")).await;
    soon("leave", left.leave()).await;
    let mut lin = node.desk("Lin").await;
    let mut page = serve_new(&node, &mut lin, "Was order Ａ-1234 refunded?").await;
    serve_new(&node, &mut lin, "我要退款，款式不对").await;
    serve(&mut page, &mut lin, "退货 and refunds").await;

    for (query, contacts) in [
        ("", &[4, 3, 2, 1][..]),
        ("q=REFUND", &[4, 2, 1]),
        ("q=refund noted", &[4, 2]),
        ("q=a-1234", &[2]),
        ("q=退款", &[3]),
        ("q=退", &[4, 3]),
        ("q=退款式", &[]),
        ("q=\"fund\" OR * NEAR(", &[]),
        ("q=refund&queue=support", &[1]),
        ("q=refund&agent=1", &[4, 2]),
        ("agent=2", &[]),
        ("outcome=abandoned_waiting&channel=shop", &[1]),
        ("to=2020-01-01", &[]),
        (&format!("conversation={}", page.conversation()), &[4, 2]),
        ("q=refund&max=2", &[4, 2]),
        ("q=refund&max=2&after=2", &[1]),
    ] {
        assert_eq!(found(base, query), contacts, "{query}");
    }
    let first = get(base, "history?q=refund&max=2");
    assert_eq!((&first["next"], &first["contacts"][1]["snippet"]["text"]), (&json!("2"), &json!("Was order Ａ-1234 refunded?")));
    assert_eq!(get(base, "history?q=refund&max=2&after=2")["next"], json!(null));
    let began = jiff::Timestamp::from_millisecond(get(base, "history/3")["began_ms"].as_i64().expect("a time")).expect("a time");
    assert_eq!([found(base, &format!("from={began}")), found(base, &format!("to={began}"))], [[4, 3], [2, 1]]);
    assert_eq!(texts(&get(base, "history/4")), ["退货 and refunds", "Noted"]);
    ask(base, Site::ADMIN, "history/5").problem(404, "not-in-history");
    ask(base, Site::ADMIN, "history?q=%3F%21").problem(400, "bad-parameter");

    // A planner reads records, and no words.
    for path in ["history?q=refund", "history?items=true"] {
        ask(base, planner, path).problem(403, "forbidden");
    }
    let record = ask(base, planner, "history/4").json();
    assert!(record["outcome"] == "served" && record.get("items").is_none(), "{record}");

    // The audit has who searched, and not for what.
    let audit =
        Answer::of(base.trim_start_matches("http://"), "GET", "/v1/audit?limit=500", Site::ADMIN, "", "").json().to_string();
    assert!(["history.search", "history.read", "q=…&max=2"].iter().all(|part| audit.contains(part)), "{audit}");
    assert!(!audit.to_lowercase().contains("refund"), "{audit}");
}

/// How many of a contact's bodies are stored, and the hashes that the index has of it.
fn stored(centre: &Centre, contact: u64) -> (String, String) {
    let bodies = centre.query(&format!("SELECT count(*) FROM item WHERE contact = {contact} AND length(body) > 1"));
    (bodies, centre.query(&format!("SELECT tokens FROM search WHERE rowid = {}", (1 << 32) + contact)))
}

async fn an_erased_customer_is_in_no_table_and_no_search(centre: Centre) {
    let node = centre.site.start();
    let mut lin = node.desk("Lin").await;
    let mut pages = Vec::new();
    for text in ["my passport 护照 X99", "my passport is fine", "my diagnosis"] {
        pages.push(serve_new(&node, &mut lin, text).await);
    }
    // This contact is still open when its customer is erased.
    let claim = meet(&mut pages[0], &mut lin).await;
    soon("a message", pages[0].send_text("the passport again")).await;
    assert_eq!(found(&node.base(), "q=passport"), [2, 1]);
    let (kept, hashes) = (stored(&centre, 2), stored(&centre, 1).1);
    let everything = || match &centre.postgres {
        Some(server) => server.program("pg_dump").arg(server.url()).output().expect("a dump").stdout,
        None => ["", "-wal"]
            .iter()
            .flat_map(|end| std::fs::read(centre.site.path(&format!("data/history/history.sqlite{end}"))).expect("read"))
            .collect(),
    };
    let holds = |text: &str| everything().windows(text.len()).any(|part| part == text.as_bytes());
    // The second is "passport" as PostgreSQL shows bytes.
    assert!(holds(&hashes) && !holds("passport") && !holds("70617373706f7274"));

    done(&node, Site::ADMIN, "POST", &format!("conversations/{}/erase", pages[0].conversation()), json!({})).await;
    soon("end", lin.end(&claim.claim)).await;
    assert_eq!([found(&node.base(), "q=passport"), found(&node.base(), "q=护照")], [vec![2], vec![]]);
    let nothing = ("0".to_owned(), String::new());
    assert_eq!([stored(&centre, 1), stored(&centre, 4), stored(&centre, 2)], [nothing.clone(), nothing.clone(), kept.clone()]);
    assert!(!holds(&hashes));
    let erased = get(&node.base(), "history/1");
    assert!(texts(&erased).is_empty() && erased["items"].as_array().expect("items").iter().any(|item| item["erased"] == true));

    // On a stopped node, it is finished at the next start.
    assert!(node.terminate().0.success());
    tidegate(["erase", pages[2].conversation(), "--dir", centre.site.path("data").to_str().expect("UTF-8")]).ends(0, &[]);
    let _node = centre.site.start();
    until("the erasure", || (stored(&centre, 3) == nothing).then_some(()));
    assert_eq!(stored(&centre, 2), kept);
}
