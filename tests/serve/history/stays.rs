//! Stays, response times, tags, the overdue list and the export. Every time is checked against the transcripts.

use super::{ALWAYS, Centre, ask, customer, fields, found, get, lin};
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon, take};
use crate::support::node::Answer;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::path::Path;
use tidegate_channels::client::{Begin, ClaimSeen, DeskClient, DeskEvent, WebClient};
use tidegate_model::{SeatId, TenantId};

on_both!(
    a_transferred_contact_counts_for_both_queues,
    a_waiting_contact_follows_its_renamed_queue,
    an_overdue_contact_names_who_must_answer_it_now,
    a_conversation_of_three_days_is_timed_in_clock_and_opening_hours,
    an_undone_end_is_overdue_again_and_only_an_ignored_follow_up_is_unanswered
);

const HOUR_MS: u64 = 3_600_000;

/// The times of a contact's items of one kind.
fn times(base: &str, contact: u64, kind: &str) -> Vec<u64> {
    let contact = get(base, &format!("history/{contact}"));
    let items = contact["items"].as_array().expect("items").iter().filter(|item| item["item"] == kind);
    items.map(|item| item["at_ms"].as_u64().expect("a time")).collect()
}

/// A report's seconds as milliseconds.
fn ms(seconds: &Value) -> u64 {
    (seconds.as_f64().expect("a number") * 1e3).round() as u64
}

fn time(text: &str) -> u64 {
    text.parse::<jiff::Timestamp>().expect("a time").as_millisecond().cast_unsigned()
}

/// The claim of a contact that returns to its assignee, who need not accept it.
async fn returned(desk: &mut DeskClient) -> ClaimSeen {
    loop {
        if let DeskEvent::Assigned(claim) = soon("a claim", desk.next_event()).await {
            return claim;
        }
    }
}

/// Each count of each row is the length of the list that a search for it finds.
fn assert_lists_match_counts(base: &str, range: &str) {
    let of_contacts = ["open", "tickets", "offered", "answered", "abandoned", "missed", "cancelled"].map(|name| (name, name));
    let of_contacts = [&of_contacts[..], &[("contacts", "ended")]].concat();
    for (report, key, counts) in [
        ("queues", "queue", &of_contacts[..]),
        ("responses", "queue", &[("contacts", "begun")][..]),
        ("tags", "tag", &[("contacts", "begun")][..]),
        ("agents", "agent", &[("handled", "handled")][..]),
    ] {
        for row in get(base, &format!("reports/{report}?{range}"))["rows"].as_array().expect("rows") {
            let filter = match row[key].as_str() {
                Some(name) => format!("{key}={}", name.replace('=', "%3D")),
                None if key == "queue" => "no_queue=true".to_owned(),
                None => continue,
            };
            for (column, counted) in counts {
                assert_eq!(row[*column], found(base, &format!("{range}&{filter}&counted={counted}")).len(), "{column} of {row}");
            }
        }
    }
}

async fn a_transferred_contact_counts_for_both_queues(centre: Centre) {
    // Only Wang can take what Lin transfers.
    centre.site.edit("policy.toml", "lasts = \"60s\"\n  skip_if = \"no-seat\"\n  [[queue.step]]\n  name = \"anyone\"", "");
    let server = centre.start_at("2026-11-03T10:00:00Z").await;
    let mut desk = lin(&server).await;
    for _ in 0..4 {
        let claim = meet(&mut customer(&server.base()).await, &mut desk).await;
        soon("transfer", desk.transfer_to_queue(&claim.claim, "support")).await;
        soon("wrap-up", desk.wrap_up(&claim.claim, "no-sale")).await;
    }
    let mut ignored = customer(&server.base()).await;
    let claim = meet(&mut ignored, &mut desk).await;
    soon("a message", ignored.send_text("Anyone?")).await;
    soon("end", desk.end(&claim.claim)).await;
    soon("wrap-up", desk.wrap_up(&claim.claim, "no-sale")).await;
    soon("sign out", desk.sign_out()).await;
    let waiting = get(&server.base(), &format!("reports/stays?{ALWAYS}&queue=support"));
    assert_eq!(fields(&waiting["total"], ["open", "offered", "asa_s"]), json!([4, 0, null]));
    assert_lists_match_counts(&server.base(), ALWAYS);
    server.drain().await.expect("drained");

    // The four wait over a restart.
    let server = centre.start_at("2026-11-03T10:02:00Z").await;
    let (base, token) = (&server.base(), server.agent_token(TenantId(1), SeatId(3)).expect("a token"));
    let mut wang = soon("sign in", DeskClient::sign_in(base, &token)).await;
    soon("ready", wang.ready()).await;
    for _ in 0..4 {
        let claim = take(&mut wang).await;
        soon("a reply", wang.send_text(&claim.claim, "Done")).await;
        soon("end", wang.end(&claim.claim)).await;
        soon("wrap-up", wang.wrap_up(&claim.claim, "solved")).await;
    }
    assert_lists_match_counts(base, ALWAYS);
    let recent = get(base, "reports/recent");
    let at =
        |at: &str| recent["samples"].as_array().expect("samples").iter().find(|one| one["at_ms"] == time(at)).expect("a sample");
    let (levels, longest) =
        (["waiting", "longest_wait_ms", "in_service", "agents_ready"], time("2026-11-03T10:01:00Z") - times(base, 1, "queued")[1]);
    assert_eq!(fields(at("2026-11-03T09:59:00Z"), levels), json!([0, null, 0, 0]));
    assert_eq!(fields(at("2026-11-03T10:01:00Z"), levels), json!([4, longest, 0, 0]));
    let report = get(base, &format!("reports/stays?{ALWAYS}&within_s=30"));
    let counts = ["queue", "offered", "answered", "missed", "transferred_in", "transferred_out", "service_level", "handled"];
    assert_eq!(fields(&report["rows"][0], counts), json!(["sales", 5, 4, 1, 0, 4, 0.8, 5]));
    assert_eq!(fields(&report["rows"][1], counts), json!(["support", 4, 4, 0, 4, 0, 0.0, 4]));
    let by_people = ["ai_accepted", "human_offered", "human_answered", "human_service_level"];
    assert_eq!(fields(&report["rows"][0], by_people), json!([0, 5, 4, 0.8]));
    assert_eq!(report["total"]["human_asa_s"], report["total"]["asa_s"]);
    for stay in 0..2 {
        let waits: u64 = (1..=4).map(|contact| times(base, contact, "assigned")[stay] - times(base, contact, "queued")[stay]).sum();
        assert!((ms(&report["rows"][stay]["asa_s"]) * 4).abs_diff(waits) <= 3, "{waits} ms in {report}");
    }
    let total = &get(base, &format!("reports/queues?{ALWAYS}"))["total"];
    assert_eq!(fields(total, ["offered", "answered", "missed"]), json!([5, 4, 1]));
    assert_eq!(get(base, &format!("reports/responses?{ALWAYS}"))["total"]["unanswered"], 1);
    let handle_time = |view| centre.query(&format!("SELECT CAST(sum(talk_ms + wrap_up_ms) AS BIGINT) FROM {view}"));
    assert_eq!(handle_time("stays"), handle_time("contacts"));
    assert_eq!(
        centre.query("SELECT contact, queue, cause, result, agent_name FROM stays WHERE contact > 3 ORDER BY contact, n"),
        "4|sales|new|transferred|Lin\n4|support|transfer|served|Wang\n5|sales|new|missed|Lin"
    );
    let line = format!("report stays --from 2026-11-03 --to 2026-11-03 --at {base} --token-file");
    let token_file = centre.site.path("ops.token");
    let printed = tidegate(line.split(' ').map(Path::new).chain([token_file.as_path()])).ends(0, &[]).out.clone();
    assert!(printed.lines().any(|line| line.split_whitespace().take(5).eq(["support", "4", "0", "4", "4"])), "{printed}");
    server.drain().await.expect("drained");
}

async fn a_conversation_of_three_days_is_timed_in_clock_and_opening_hours(centre: Centre) {
    let hours = "[[hours]]\nname = 'office'\nzone = 'UTC'\nopen = { mon-fri = '09:00-18:00' }";
    let sales = format!("{hours}\n[[queue]]\nname = 'sales'\nasync = true\nhours = 'office'\nclosed = 'wait'");
    centre.site.edit("policy.toml", "[[queue]]\nname = \"sales\"", &sales);
    centre.site.edit("policy.toml", "preferred_for", "idle_close_after = '7d'\npreferred_for");
    let overdue = |base: &str| get(base, "reports/overdue")["rows"].clone();

    // On Tuesday evening nobody is there.
    let server = centre.start_at("2026-11-03T17:00:00Z").await;
    let mut page = customer(&server.base()).await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("Where is my order?")).await;
    let (session, conversation) = (page.token().to_owned(), page.conversation().to_owned());
    assert_eq!(overdue(&server.base()), json!([]));
    server.drain().await.expect("drained");

    let server = centre.start_at("2026-11-04T10:00:00Z").await;
    let base = &server.base();
    assert_eq!(fields(&overdue(base)[0], ["contact", "state", "awaits"]), json!(["1", "waiting", "first_response"]));
    let mut desk = lin(&server).await;
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "Which one?")).await;
    let (path, token) = (format!("/v1/desk/conversations/{conversation}/tags"), server.agent_token(TenantId(1), SeatId(1)));
    let (address, tags) = (base.trim_start_matches("http://"), json!({ "tags": ["=late", "退款"] }).to_string());
    assert_eq!(Answer::of(address, "PUT", &path, &token.expect("a token"), "application/json", &tags).status, 200);
    soon("sign out", desk.sign_out()).await;
    server.drain().await.expect("drained");

    // Neither a contact that waits for its customer is overdue, nor one that has waited only while the queue was closed.
    let server = centre.start_at("2026-11-04T20:00:00Z").await;
    assert_eq!(get(&server.base(), "reports/overdue?within_s=0")["rows"], json!([]));
    let mut page = soon("a page", WebClient::connect(&server.base(), &session, 0)).await;
    soon("a message", page.send_text("A-1234")).await;
    server.drain().await.expect("drained");
    let server = centre.start_at("2026-11-05T08:00:00Z").await;
    assert_eq!(overdue(&server.base()), json!([]));
    server.drain().await.expect("drained");

    let server = centre.start_at("2026-11-05T09:30:00Z").await;
    let base = &server.base();
    assert_eq!(fields(&overdue(base)[0], ["contact", "agent_name", "awaits"]), json!(["1", "Lin", "next_response"]));
    let (mut desk, mut page) = (lin(&server).await, soon("a page", WebClient::connect(base, &session, 0)).await);
    for follow_up in [None, Some("And the invoice?")] {
        let claim = match follow_up {
            None => take(&mut desk).await,
            Some(text) => {
                soon("a message", page.send_text(text)).await;
                returned(&mut desk).await
            }
        };
        soon("a reply", desk.send_text(&claim.claim, "It is on its way")).await;
        soon("end", desk.end(&claim.claim)).await;
        soon("wrap-up", desk.wrap_up(&claim.claim, "sold")).await;
    }
    assert_eq!(get(base, "reports/overdue?within_s=0")["total"]["contacts"], 0);

    let (requested, replies, wrote) =
        (times(base, 1, "queued")[0], times(base, 1, "from_seat"), times(base, 1, "from_customer")[1]);
    let (first, resolution) = (replies[0] - requested, times(base, 2, "ended")[0] - requested);
    let signed_out: u64 = centre.query("SELECT ended_ms FROM stays WHERE result = 'pending'").parse().expect("one time");
    let total = &get(base, &format!("reports/responses?{ALWAYS}"))["total"];
    let counts = ["contacts", "unanswered", "first_response_count", "next_response_count", "resolution_count", "reopened"];
    assert_eq!(fields(total, counts), json!([2, 0, 2, 1, 1, 1]));
    for (column, expected) in [
        ("first_response_p50_s", times(base, 2, "from_seat")[0] - times(base, 2, "queued")[0]),
        ("first_response_p90_s", first),
        ("first_response_open_p90_s", first - 15 * HOUR_MS),
        ("next_response_p50_s", replies[1] - wrote),
        ("next_response_open_p50_s", replies[1] - time("2026-11-05T09:00:00Z")),
        ("resolution_p50_s", resolution),
        ("resolution_open_p50_s", resolution - 30 * HOUR_MS),
        ("pending_p50_s", wrote - signed_out),
        ("pending_open_p50_s", time("2026-11-04T18:00:00Z") - signed_out),
    ] {
        assert_eq!(ms(&total[column]), expected, "{column}");
    }
    assert_eq!(centre.query("SELECT cause, result FROM stays ORDER BY contact, n"), "new|pending\nreply|served\nnew|served");
    assert_eq!(centre.query("SELECT direction, reopens FROM contacts WHERE contact = 2"), "inbound|1");

    // Lin had the first contact on two days. It counts once, on the first of them.
    let handling =
        |report: &str| fields(&get(base, &format!("reports/{report}?{ALWAYS}"))["total"], ["answered", "handled", "aht_s"]);
    assert_eq!((handling("agents"), &handling("agents")[1]), (handling("queues"), &json!(2)));
    for day in ["2026-11-04", "2026-11-05"] {
        let total = &get(base, &format!("reports/agents?zone=UTC&from={day}&to={day}"))["total"];
        assert_eq!(fields(total, ["offered", "answered", "handled"]), json!([1, 1, 1]), "{day}");
        assert_lists_match_counts(base, &format!("from={day}&to={day}"));
    }

    assert_lists_match_counts(base, ALWAYS);
    assert_eq!((found(base, "tag=退款"), found(base, "tag=退")), (vec![1], vec![]));
    let by_tag = get(base, &format!("reports/tags?{ALWAYS}"));
    let rows: Value =
        by_tag["rows"].as_array().expect("rows").iter().map(|row| fields(row, ["tag", "contacts", "resolution_count"])).collect();
    assert_eq!((rows, &by_tag["total"]["contacts"]), (json!([[null, 1, 0], ["=late", 1, 1], ["退款", 1, 1]]), &json!(2)));
    let export = get(base, &format!("reports/contacts?{ALWAYS}"));
    assert_eq!([&export["rows"][0]["first_response_s"], &export["rows"][0]["resolution_s"]].map(ms), [first, resolution]);
    assert_eq!(export["rows"][0]["pending_s"], total["pending_p50_s"]);
    assert_eq!(fields(&export["rows"][1], ["contact", "reopens", "outcome", "resolution_s"]), json!(["2", "1", "served", null]));
    let csv = ask(base, Site::ADMIN, &format!("reports/contacts?{ALWAYS}&format=csv")).text;
    assert!(
        csv.starts_with("\u{feff}contact,conversation,") && csv.contains(",\"'=late, 退款\",") && csv.lines().count() == 3,
        "{csv}"
    );
    ask(base, Site::ADMIN, "reports/overdue?from=2026-11-03").problem(400, "unknown-parameter");
    server.drain().await.expect("drained");
}

async fn an_undone_end_is_overdue_again_and_only_an_ignored_follow_up_is_unanswered(centre: Centre) {
    centre.site.edit("policy.toml", "[[queue]]\nname = \"sales\"", "[[queue]]\nname = 'sales'\nasync = true");
    let server = centre.start_at("2026-11-03T10:00:00Z").await;
    let (base, mut desk, mut page) = (&server.base(), lin(&server).await, customer(&server.base()).await);
    let overdue = || fields(&get(base, "reports/overdue?within_s=0")["rows"][0], ["awaits", "unanswered_since"]);
    let counts = ["unanswered", "next_unanswered", "resolution_count"];
    let responses = || fields(&get(base, &format!("reports/responses?{ALWAYS}"))["total"], counts);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("Where is my order?")).await;
    let before = overdue();
    soon("end", desk.end(&claim.claim)).await;
    soon("wrap-up", desk.wrap_up(&claim.claim, "no-sale")).await;
    soon("undo", desk.take(page.conversation(), 1)).await;
    let claim = returned(&mut desk).await;
    assert_eq!((&before[0], &overdue()), (&json!("first_response"), &before));

    soon("a reply", desk.send_text(&claim.claim, "It is on its way")).await;
    soon("a message", page.send_text("Thanks")).await;
    soon("close", desk.close_as(&claim.claim, "no_reply_needed")).await;
    soon("wrap-up", desk.wrap_up(&claim.claim, "sold")).await;
    assert_eq!(responses(), json!([1, 0, 1]));

    soon("a follow-up", page.send_text("And the invoice?")).await;
    let claim = returned(&mut desk).await;
    soon("end", desk.end(&claim.claim)).await;
    assert_eq!(responses(), json!([2, 0, 0]));
    assert_eq!(
        fields(&get(base, &format!("reports/agents?{ALWAYS}"))["total"], ["offered", "answered", "dialled"]),
        json!([2, 2, 0])
    );
    server.drain().await.expect("drained");
}

async fn a_waiting_contact_follows_its_renamed_queue(centre: Centre) {
    let server = centre.start_at("2026-11-03T10:00:00Z").await;
    let (base, mut desk) = (&server.base(), lin(&server).await);
    let with_queue = |queue: &str| {
        let queue = format!("[[queue]]\n{queue}\nstep = [{{ name = 'experts', requires = {{ support = 10 }} }}]\n[desk]");
        let policy = include_str!("../../../examples/serve/policy.toml").replacen("\n[desk]", &format!("\n{queue}"), 1);
        let put =
            Answer::of(base.trim_start_matches("http://"), "PUT", "/v1/tenants/1/policy", Site::ADMIN, "application/toml", &policy);
        assert_eq!(put.status, 200, "{}", put.text);
    };
    with_queue("name = 'tier2'");
    let mut page = customer(base).await;
    let claim = meet(&mut page, &mut desk).await;
    soon("transfer", desk.transfer_to_queue(&claim.claim, "tier2")).await;
    with_queue("name = 'level2'\nreplaces = ['tier2']");
    assert_eq!(get(base, "reports/overdue?within_s=0&queue=level2")["total"]["contacts"], 1);
    assert_eq!(get(base, &format!("reports/contacts?{ALWAYS}"))["rows"][0]["queue"], "level2");
    assert_eq!(get(base, &format!("reports/stays?{ALWAYS}&queue=level2"))["total"]["open"], 1);
    server.drain().await.expect("drained");
}

async fn an_overdue_contact_names_who_must_answer_it_now(centre: Centre) {
    centre.site.edit("policy.toml", "[[queue]]\nname = \"sales\"", "[[queue]]\nname = 'sales'\nasync = true");
    let server = centre.start_at("2026-11-03T10:00:00Z").await;
    let (base, mut desk) = (&server.base(), lin(&server).await);
    let overdue = |filter: &str| get(base, &format!("reports/overdue?within_s=0{filter}"))["rows"].clone();
    let people = || fields(&overdue("")[0], ["agent_name", "assignee", "assignee_name"]);
    let mut page = customer(base).await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("Where is my order?")).await;
    let claim = take(&mut desk).await;
    assert_eq!(people(), json!(["Lin", "1", "Lin"]));
    assert_eq!(overdue("&assignee=1")[0]["contact"], "1");
    assert_eq!(overdue("&assignee=2"), json!([]));

    soon("transfer", desk.transfer_to_queue(&claim.claim, "sales")).await;
    assert_eq!(people(), json!(["Lin", null, null]));
    assert_eq!(overdue("&assignee=1"), json!([]));
    server.drain().await.expect("drained");
}
