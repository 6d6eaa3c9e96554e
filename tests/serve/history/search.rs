//! Search, who may use it, and what an erasure leaves of it.

use super::{Centre, ask, customer, found, get, serve, serve_new, texts};
use crate::serve::access::done;
use crate::serve::configured::Site;
use crate::serve::mail::letter;
use crate::serve::talk::{meet, soon};
use crate::support::node::Answer;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::json;
use tidegate_channels::client::Begin;

on_both!(
    contacts_are_found_by_words_and_filters,
    a_follow_up_has_the_address_that_the_visitor_gave_earlier,
    an_erased_customer_is_in_no_table_and_no_search,
    numbers_and_names_are_found_as_agents_type_them,
    mail_is_found_by_its_sender_its_attachments_and_all_its_text,
    an_open_contact_leaves_the_index_as_its_messages_expire,
);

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
        ("q=refund&direction=inbound", &[4, 2, 1]),
        ("direction=outbound", &[]),
        ("exit=missed", &[]),
        ("exit=abandoned_waiting&channel=shop", &[1]),
        ("to=2020-01-01", &[]),
        (&format!("conversation={}", page.conversation()), &[4, 2]),
        ("q=refund&limit=2", &[4, 2]),
        ("q=refund&limit=2&cursor=2", &[1]),
    ] {
        assert_eq!(found(base, query), contacts, "{query}");
    }
    let first = get(base, "history?q=refund&limit=2");
    assert_eq!(
        (&first["next_cursor"], &first["contacts"][1]["snippet"]["text"]),
        (&json!("2"), &json!("Was order Ａ-1234 refunded?"))
    );
    assert_eq!(get(base, "history?q=refund&limit=2&cursor=2")["next_cursor"], json!(null));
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
    assert!(record["exit"] == "served" && record.get("items").is_none(), "{record}");

    // The audit has who searched, and not for what.
    let audit =
        Answer::of(base.trim_start_matches("http://"), "GET", "/v1/audit?limit=500", Site::ADMIN, "", "").json().to_string();
    assert!(["history.search", "history.read", "q=…&limit=2"].iter().all(|part| audit.contains(part)), "{audit}");
    assert!(!audit.to_lowercase().contains("refund"), "{audit}");
}

async fn a_follow_up_has_the_address_that_the_visitor_gave_earlier(centre: Centre) {
    let node = centre.site.start();
    let (mut lin, mut page) = (node.desk("Lin").await, node.customer().await);
    let claim = meet(&mut page, &mut lin).await;
    let profile = json!({ "client_msg_id": "p1", "email": "gina@c.example" });
    crate::serve::workplace::ok(&node, page.token(), "POST", "web/profile", profile);
    soon("end", lin.end(&claim.claim)).await;
    soon("wrap-up", lin.wrap_up(&claim.claim, "sold")).await;
    serve(&mut page, &mut lin, "Monday is bad").await;
    serve_new(&node, &mut lin, "Monday is fine").await;
    let base = &node.base();
    assert_eq!([found(base, "q=gina@c.example"), found(base, "q=gina monday")], [vec![2, 1], vec![2]]);
    let names = || crate::serve::resources::column(&get(base, "history?summaries=true")["contacts"], "customer_name");
    assert_eq!(names(), json!([null, "gina@c.example", "gina@c.example"]));

    done(&node, Site::ADMIN, "POST", &format!("conversations/{}/erase", page.conversation()), json!({})).await;
    until("the follow-up's entry to go", || stored(&centre, 2).1.is_empty().then_some(()));
    assert_eq!((found(base, "q=gina"), names()), (vec![], json!([null, null, null])));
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
    assert_eq!(found(&node.base(), "q=passport"), [4, 2, 1]);
    let (kept, hashes, open_hashes) = (stored(&centre, 2), stored(&centre, 1).1, stored(&centre, 4).1);
    let everything = || match &centre.postgres {
        Some(server) => server.program("pg_dump").arg(server.url()).output().expect("a dump").stdout,
        None => ["", "-wal"]
            .iter()
            .flat_map(|end| std::fs::read(centre.site.path(&format!("data/history/history.sqlite{end}"))).expect("read"))
            .collect(),
    };
    let holds = |text: &str| everything().windows(text.len()).any(|part| part == text.as_bytes());
    // The second is "passport" as PostgreSQL shows bytes.
    assert!(holds(&hashes) && holds(&open_hashes) && !holds("passport") && !holds("70617373706f7274"));

    done(&node, Site::ADMIN, "POST", &format!("conversations/{}/erase", pages[0].conversation()), json!({})).await;
    until("the open contact's entry to go", || stored(&centre, 4).1.is_empty().then_some(()));
    soon("end", lin.end(&claim.claim)).await;
    assert_eq!([found(&node.base(), "q=passport"), found(&node.base(), "q=护照")], [vec![2], vec![]]);
    let nothing = ("0".to_owned(), String::new());
    assert_eq!([stored(&centre, 1), stored(&centre, 4), stored(&centre, 2)], [nothing.clone(), nothing.clone(), kept.clone()]);
    assert!(!holds(&hashes) && !holds(&open_hashes));
    let erased = get(&node.base(), "history/1");
    assert!(texts(&erased).is_empty() && erased["items"].as_array().expect("items").iter().any(|item| item["erased"] == true));

    // On a stopped node, it is finished at the next start.
    assert!(node.terminate().0.success());
    tidegate(["erase", pages[2].conversation(), "--dir", centre.site.path("data").to_str().expect("UTF-8")]).ends(0, &[]);
    let _node = centre.site.start();
    until("the erasure", || (stored(&centre, 3) == nothing).then_some(()));
    assert_eq!(stored(&centre, 2), kept);
}

/// `q=` and a text, in which a plus sign stays one.
fn words(text: &str) -> String {
    text.bytes().fold("q=".to_owned(), |query, byte| query + &format!("%{byte:02X}"))
}

async fn numbers_and_names_are_found_as_agents_type_them(centre: Centre) {
    let mut cases: Vec<_> = include_str!("search.tsv").lines().skip(1).map(|row| row.split_once('\t').expect("a tab")).collect();
    cases.extend([
        ("this is José", "jose"),
        ("請開發票", "发票"),
        ("我要退货", "退貨"),
        ("call 138 0013 8642", "8642"),
        ("parcel SF9031658827", "3165"),
        ("on 020 7946 0958", "+44 20 7946 0958"),
        ("ask for O'Brien", "obrien"),
        ("try (415) 555-2671", "14155552671"),
    ]);
    let node = centre.site.start();
    let mut lin = node.desk("Lin").await;
    for (message, _) in &cases {
        serve_new(&node, &mut lin, message).await;
    }
    // The last contact stays open, and is found by each message as it comes.
    let mut page = node.customer().await;
    meet(&mut page, &mut lin).await;
    let open = cases.len() as u64 + 1;
    for (message, query) in [("my kettle leaks", "kettle"), ("serial 55-83-21", "kettle 558321")] {
        soon("a message", page.send_text(message)).await;
        assert_eq!(found(&node.base(), &words(query)), [open]);
    }
    cases.push(("serial 55-83-21", "558321"));
    let token = node.line["agents"][0]["token"].as_str().expect("a token");
    for (contact, (message, query)) in (1_u64..).zip(&cases) {
        assert_eq!(found(&node.base(), &words(query)), [contact], "{query}");
        let own = node.admin_request("GET", &format!("/v1/desk/contacts?{}", words(query)), token, "", "").json();
        let rows = own["contacts"].as_array().unwrap_or_else(|| panic!("{own}"));
        let rows: Vec<_> = rows.iter().map(|row| json!([row["contact"], row["snippet"]["text"]])).collect();
        assert_eq!(rows, [json!([contact.to_string(), message])], "{query}");
    }

    // An index from before this release is written again without anybody asking.
    assert!(node.terminate().0.success());
    let entries = || centre.query("SELECT rowid, tokens FROM search ORDER BY rowid");
    let before = entries();
    centre.query("DELETE FROM search");
    centre.query("DELETE FROM progress WHERE task = 'search 3'");
    let _node = centre.site.start();
    until("the index", || (entries() == before).then_some(()));
}

async fn mail_is_found_by_its_sender_its_attachments_and_all_its_text(centre: Centre) {
    let token = "a-token-for-the-inbound-parse-service";
    let mailbox = "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = 'support@shop.example'\nqueue = 'support'\n\
                   post_token_file = 'post.token'\nsend.directory = 'sent'\nverify.trusted_header = 'mx.shop.example'\n\
                   acknowledgement = 'Thank you.'\n";
    let config = std::fs::read_to_string(centre.site.path("tidegate.toml")).expect("read");
    std::fs::write(centre.site.path("tidegate.toml"), config + mailbox).expect("written");
    std::fs::write(centre.site.path("post.token"), token).expect("written");
    let node = centre.site.start();
    let base = &node.base();
    let post = |raw: String| assert_eq!(node.admin_request("POST", "/v1/mail/support", token, "message/rfc822", &raw).status, 204);
    let parts = format!(
        "--cut\n\n{}The gasket is torn.\n--cut\nContent-Type: application/pdf\n\
         Content-Disposition: attachment; filename=warranty_card.pdf\n\n%PDF-1.4\n--cut--",
        "So much to tell you first.\n".repeat(500)
    );
    post(letter("Wei Zhang <wei.zh@customer.example>", "a", &["Content-Type: multipart/mixed; boundary=cut"], &parts));
    let sent = until("the acknowledgement", || {
        let mut files = std::fs::read_dir(centre.site.path("sent")).ok()?.flatten();
        let file = files.find(|file| file.path().extension().is_some_and(|end| end == "eml"))?;
        std::fs::read_to_string(file.path()).ok()?.lines().find_map(|line| Some(line.strip_prefix("Message-ID: ")?.to_owned()))
    });
    post(letter("Ola <ola@carrier.example>", "b", &[&format!("In-Reply-To: {sent}")], "The pallet was dropped."));
    post(letter("bo@customer.example", "c", &[], "Something else"));

    for query in ["wei.zh@customer.example", "zhang", "warranty_card.pdf", "gasket", "pallet", "ola@carrier.example gasket"] {
        assert_eq!(found(base, &words(query)), [1], "{query}");
    }
    assert_eq!([found(base, "q=customer.example"), found(base, "q=support@shop.example")], [vec![2, 1], vec![]]);
    let contact = &get(base, "history?q=gasket")["contacts"][0];
    assert!(contact["snippet"]["text"].as_str().is_some_and(|text| text.contains("The gasket is torn.")), "{contact}");

    done(
        &node,
        Site::ADMIN,
        "POST",
        &format!("conversations/{}/erase", contact["conversation"].as_str().expect("an id")),
        json!({}),
    )
    .await;
    assert_eq!(found(base, "q=customer.example"), [2]);
    until("the entry to go", || stored(&centre, 1).1.is_empty().then_some(()));
}

async fn an_open_contact_leaves_the_index_as_its_messages_expire(centre: Centre) {
    centre.site.edit("tidegate.toml", "id = 1", "id = 1\nretention = { messages_days = 1 }");
    let hours = |hours: i64| (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours)).to_string();
    let server = centre.start_at(&hours(0)).await;
    soon("a message", customer(&server.base()).await.send_text("an old secret")).await;
    assert_eq!(found(&server.base(), "q=secret"), [1]);
    server.drain().await.expect("drained");

    let server = centre.start_at(&hours(25)).await;
    assert_eq!(found(&server.base(), "q=secret"), [0; 0]);
    until("the entry to go", || stored(&centre, 1).1.is_empty().then_some(()));
    assert_eq!(get(&server.base(), "history/1")["ended_ms"], json!(null));
    server.drain().await.expect("drained");
}
