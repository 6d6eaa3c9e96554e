//! One number or address is one customer at every provider: in the history, for a block, in a search and for an erasure.

use super::Admin;
use super::mock::{Mock, callback, site, sms, whatsapp};
use crate::serve::configured::Site;
use crate::serve::resources::with_header;
use crate::serve::tenancy::Stream;
use crate::serve::workplace::text;
use crate::support::mail::eventually;
use crate::support::node::Node;
use serde_json::{Value, json};

const NUMBER: &str = "+12125550121";

/// The accounts of the contacts that a request lists, once the history is current.
#[track_caller]
fn accounts(admin: Admin<'_>, path: &str) -> Vec<u64> {
    let page = eventually(path, || Some(admin.ok("GET", path, &Value::Null)).filter(|page| page["current"] == true));
    let account = |contact: &Value| contact["account_id"].as_u64().expect("an account");
    let mut accounts: Vec<u64> = page["contacts"].as_array().expect("contacts").iter().map(account).collect();
    accounts.sort_unstable();
    accounts
}

/// An SMS on account 31 and a WhatsApp message on 32 from the number, and a stranger on 33 whose Telegram id has the same digits.
async fn start() -> ((Site, Mock), Node) {
    let mock = Mock::start(|_, _| (200, json!({ "sid": "SM1" }))).await;
    let names = ["twilio", "whatsapp", "telegram", "signed"];
    let site = site(&(31..).zip(names).map(|(number, name)| mock.account(name, number)).collect::<String>());
    let node = site.start();
    sms(&node, NUMBER, "alphasms");
    let message = json!({ "from": &NUMBER[1..], "id": "m", "text": { "body": "alphawa" } });
    callback(&node, "whatsapp", "", &whatsapp("messages", &message).to_string());
    let message = json!({ "message_id": 5, "chat": { "id": 12_125_550_121_u64, "type": "private" }, "text": "stranger" });
    callback(&node, "telegram", "", &json!({ "update_id": 1, "message": message }).to_string());
    eventually("three contacts", || (accounts(Admin(&node, Site::ADMIN), "history").len() == 3).then_some(()));
    ((site, mock), node)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_saved_number_has_its_texts_and_a_block_stops_them() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["a"] }));
    for path in ["customers/a/contacts", "history?customer=%2B12125550121", "history?q=%2B1%20212%20555%200121"] {
        assert_eq!(accounts(admin, path), [31, 32], "{path}");
    }
    admin.ok("PUT", "customers/a/block", &Value::Null);
    sms(&node, NUMBER, "afterblock");
    sms(&node, "+12125550199", "neighbour");
    eventually("the next text", || (accounts(admin, "history?q=neighbour") == [31]).then_some(()));
    assert!(accounts(admin, "history?q=afterblock").is_empty());

    let erased = admin.ok("POST", "customers/a/erase", &json!({}));
    assert_eq!(erased["removed"], json!({ "conversations": 2, "customer_records": 1, "campaign_rows": 0 }));
    assert_eq!(erased["remaining"], json!({ "block": 1 }));
    assert_eq!(["alphasms", "alphawa", "stranger"].map(|word| accounts(admin, &format!("history?q={word}")).len()), [0, 0, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unsaved_sender_is_erased_by_any_usual_spelling() {
    for spelling in ["%2B12125550121", "tel:+12125550121", "%2B1%20(212)%20555-0121"] {
        let (_site, node) = start().await;
        let admin = Admin(&node, Site::ADMIN);
        assert_eq!(
            admin.ok("POST", &format!("customers/{spelling}/erase"), &json!({}))["removed"]["conversations"],
            2,
            "{spelling}"
        );
        assert_eq!(["alphasms", "alphawa", "stranger"].map(|word| accounts(admin, &format!("history?q={word}")).len()), [0, 0, 1]);
    }
}

/// Its inputs have no customer id, like those that earlier releases stored for every provider.
#[tokio::test(flavor = "multi_thread")]
async fn a_thread_that_is_named_after_an_address_is_that_customers() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    callback(&node, "signed", "", &json!({ "customer": "nora@customer.example", "text": "alphamail" }).to_string());
    eventually("her message", || (accounts(admin, "history?customer=Nora@Customer.example") == [34]).then_some(()));
    assert_eq!(admin.ok("POST", "customers/Nora@Customer.example/erase", &json!({}))["removed"]["conversations"], 1);
    assert!(accounts(admin, "history?q=alphamail").is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_former_number_is_the_customers_for_the_time_that_they_had_it() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    let text = |number: &str, word: &str| {
        sms(&node, number, word);
        eventually(word, || (accounts(admin, &format!("history?q={word}")) == [31]).then_some(()));
    };
    let [hers, reused, mistyped] = ["+12125550131", "+12125550132", "+12125550133"];
    admin.ok("POST", "customers", &json!({ "phones": [hers, reused, mistyped], "external_ids": ["pia"] }));
    [(hers, "wordone"), (reused, "wordtwo"), (mistyped, "wordthree")].into_iter().for_each(|(number, word)| text(number, word));
    admin.ok("PATCH", "customers/pia", &json!({ "phones": [hers, reused], "corrects_mistake": true }));
    let edited = admin.ok("PATCH", "customers/pia", &json!({ "phones": [] }));
    assert_eq!(
        [&edited["former"][0]["identity"], &edited["former"][1]["identity"], &edited["former"][2]],
        [&json!(hers), &json!(reused), &Value::Null]
    );
    assert_eq!(accounts(admin, "customers/pia/contacts"), [31, 31]);

    text(reused, "wordfour");
    let erased = admin.ok("POST", "customers/pia/erase", &json!({}));
    assert_eq!((&erased["removed"]["conversations"], &erased["remaining"]), (&json!(1), &json!({ "uncertain": 1 })));
    let found = ["wordone", "wordtwo", "wordthree", "wordfour"].map(|word| accounts(admin, &format!("history?q={word}")).len());
    assert_eq!(found, [0, 1, 1, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_has_written_is_listed_once_and_named_in_the_export() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    admin.ok("POST", "customers", &json!({ "name": "Saved", "phones": ["+12125550140"] }));
    sms(&node, "+12125550140", "saved");
    let task = json!({ "account": 1, "customer": "own-id-55", "attributes": { "step": 1 } });
    let send =
        |method, path: &str, body| with_header(&node, Site::ADMIN, (method, path), &format!("idempotency-key: {method}"), body);
    let contact = format!("contacts/{}", text(&send("POST", "~/contacts", task).json()["contact"]));
    assert_eq!(send("PATCH", &format!("~/{contact}"), json!({ "attributes": { "step": 2 } })).status, 200);
    assert_eq!(admin.ok("GET", &contact, &Value::Null)["external_id"], "own-id-55");

    let listed = |query: &str| {
        let mut all = Vec::new();
        let mut after = String::new();
        loop {
            let page = admin.ok("GET", &format!("customers?limit=1{query}{after}"), &Value::Null);
            let known_as = |one: &Value| {
                [&one["phones"][0], &one["external_ids"][0], &one["name"]].into_iter().find(|it| it.is_string()).map(text)
            };
            all.extend(page["customers"].as_array().expect("customers").iter().flat_map(known_as));
            let Some(next) = page["next_cursor"].as_str() else { return all };
            after = format!("&cursor={next}");
        }
    };
    assert_eq!(listed(""), ["+12125550140"]);
    assert_eq!(listed("&scope=all"), ["+12125550140", "own-id-55", "12125550121", NUMBER]);
    assert_eq!(listed("&scope=all&q=own-id"), ["own-id-55"]);

    let export =
        eventually("an export", || Some(Stream::open(&node, Site::ADMIN, "tenants/1/export")).filter(|it| it.status == 200))
            .download();
    let lines = export.lines().filter(|line| line.starts_with('{')).map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let named: Vec<Value> = lines.filter(|line| line["type"] == "conversation").map(|mut line| line["customer"].take()).collect();
    let count =
        |field: &str, value: &str| named.iter().filter(|customer| customer.pointer(field).is_some_and(|it| it == value)).count();
    assert_eq!(
        [count("/phone", NUMBER), count("/external_id", "own-id-55"), count("/verified/channel", "telegram")],
        [2, 1, 1],
        "{named:?}"
    );

    admin.ok("POST", "customers/%2B12125550121/erase", &json!({}));
    assert_eq!(listed("&scope=all"), ["+12125550140", "own-id-55", "12125550121"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_from_before_the_record_stay_the_customers_when_their_number_changes() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["a"] }));
    admin.ok("PATCH", "customers/a", &json!({ "phones": ["+12125550141"] }));
    assert_eq!(accounts(admin, "customers/a/contacts"), [31, 32]);
    assert_eq!(admin.ok("POST", "customers/a/erase", &json!({}))["removed"]["conversations"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_under_a_number_or_an_address_is_that_customers() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    let task = |key: &str, customer: &str| {
        let body = json!({ "account": 1, "customer": customer });
        with_header(&node, Site::ADMIN, ("POST", "~/contacts"), &format!("idempotency-key: {key}"), body).status
    };
    assert_eq!([task("a", "+1 212 555 0185"), task("b", "Pia@Example.com"), task("c", "Bo@Example.com")], [201; 3]);
    admin.ok("POST", "customers", &json!({ "phones": ["+12125550185"], "emails": ["pia@example.com"], "external_ids": ["p"] }));
    admin.ok("PUT", "customers/p/block", &Value::Null);
    assert!([task("d", "+12125550185"), task("e", "PIA@example.com")].iter().all(|status| *status >= 400));
    assert_eq!(admin.ok("POST", "customers/p/erase", &json!({}))["removed"]["conversations"], 2);
    admin.ok("POST", "customers", &json!({ "external_ids": ["Bo@Example.com", "b"] }));
    assert_eq!(admin.ok("POST", "customers/b/erase", &json!({}))["removed"]["conversations"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_holder_of_a_reassigned_number_has_and_loses_only_their_own_conversations() {
    for first in ["old", "new"] {
        let (_site, node) = start().await;
        let admin = Admin(&node, Site::ADMIN);
        admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["old"] }));
        admin.ok("PATCH", "customers/old", &json!({ "phones": [] }));
        // Whoever has only the number may mean its former holder, so nothing is erased unseen.
        let unseen = admin.ok("POST", "customers/%2B12125550121/erase", &json!({}));
        assert_eq!((&unseen["conversations"], &unseen["remaining"]), (&json!([]), &json!({ "uncertain": 2 })));

        admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["new"] }));
        let task = json!({ "account": 1, "customer": NUMBER, "reference": "betatask" });
        assert_eq!(with_header(&node, Site::ADMIN, ("POST", "~/contacts"), "idempotency-key: a", task).status, 201);
        eventually("the task", || (accounts(admin, "customers/new/contacts") == [1]).then_some(()));
        assert_eq!(accounts(admin, "customers/old/contacts"), [31, 32]);
        let sms = text(&admin.list("history?q=alphasms", "contacts")[0]["conversation"]);
        assert_eq!(admin.ok("GET", &format!("customers/{sms}"), &Value::Null)["external_ids"], json!(["old"]));

        let erased = admin.ok("POST", &format!("customers/{first}/erase"), &json!({}));
        assert_eq!(erased["remaining"], json!({}), "{erased}");
        let found = ["history?q=alphasms", "history?q=alphawa"].map(|path| accounts(admin, path).len());
        let has_task = admin.ok("GET", "contacts", &Value::Null).to_string().contains("betatask");
        assert_eq!((found, has_task), if first == "old" { ([0, 0], true) } else { ([1, 1], false) }, "{first}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_edit_of_a_sender_keeps_their_name_and_number() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    let mut body = whatsapp("messages", &json!({ "from": "12125550150", "id": "n", "text": { "body": "named" } }));
    body["entry"][0]["changes"][0]["value"]["contacts"] = json!([{ "profile": { "name": "Nora Vale" }, "wa_id": "12125550150" }]);
    callback(&node, "whatsapp", "", &body.to_string());
    let id = eventually("her name", || admin.list("customers?scope=all&q=nora", "customers").first().map(|one| text(&one["id"])));
    let saved = admin.ok("PATCH", &format!("customers/{id}"), &json!({ "note": "Prefers mornings" }));
    assert_eq!(
        (&saved["name"], &saved["phones"], &saved["state"]),
        (&json!("Nora Vale"), &json!(["+12125550150"]), &json!("saved"))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_providers_own_id_is_blocked_and_erased() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    assert_eq!(admin.ask("GET", "customers/messenger:12125550121", &Value::Null).status, 404);
    admin.ok("PUT", "customers/telegram:12125550121/block", &Value::Null);
    let message = json!({ "message_id": 6, "chat": { "id": 12_125_550_121_u64, "type": "private" }, "text": "afterblock" });
    callback(&node, "telegram", "", &json!({ "update_id": 2, "message": message }).to_string());
    sms(&node, NUMBER, "neighbour");
    eventually("the next text", || (accounts(admin, "history?q=neighbour") == [31]).then_some(()));
    assert!(accounts(admin, "history?q=afterblock").is_empty());
    admin.ok("POST", "customers/telegram:12125550121/erase", &json!({}));
    assert_eq!(["alphasms", "alphawa", "stranger"].map(|word| accounts(admin, &format!("history?q={word}")).len()), [1, 1, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_of_customers_are_events_for_those_who_ask_for_them() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    let saved = text(&admin.ok("POST", "customers", &json!({ "phones": [NUMBER] }))["id"]);
    admin.ok("PATCH", &format!("customers/{saved}"), &json!({ "name": "Ann" }));
    let other = text(&admin.ok("POST", "customers", &json!({ "name": "Bo" }))["id"]);
    admin.ok("DELETE", &format!("customers/{other}"), &Value::Null);
    sms(&node, "+12125550160", "STOP");
    eventually("the opt-out", || admin.is_listed("+12125550160").then_some(()));
    let opted_out =
        eventually("her id", || admin.list("customers?phone=%2B12125550160", "customers").first().map(|one| text(&one["id"])));
    let erased = admin.ok("POST", &format!("customers/{saved}/erase"), &json!({}));

    let events =
        |types: &str, count| Stream::open(&node, Site::ADMIN, &format!("tenants/1/events?after=0&types={types}")).events(count);
    let seen: Vec<_> = events("customer.*", 8)
        .iter()
        .map(|it| json!([it["type"], it["data"]["customer_id"], it["data"]["conversation_id"]]))
        .collect();
    let event = |kind: &str, id: &str| json!([format!("tidegate.customer.{kind}.v1"), id, null]);
    let of_records = [
        ("created", &saved),
        ("updated", &saved),
        ("created", &other),
        ("removed", &other),
        ("opted_out", &opted_out),
        ("erased", &saved),
    ];
    let of_conversations = [0, 1].map(|at| json!(["tidegate.customer.erased.v1", null, erased["conversations"][at]]));
    assert_eq!(seen, [&of_records.map(|(kind, id)| event(kind, id))[..], &of_conversations].concat());
}

#[tokio::test(flavor = "multi_thread")]
async fn two_holders_of_one_thread_each_read_their_own_messages() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["old"] }));
    admin.ok("PATCH", "customers/old", &json!({ "phones": [] }));
    admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["new"] }));
    sms(&node, NUMBER, "betasms");
    eventually("the text", || (accounts(admin, "history?q=betasms") == [31]).then_some(()));
    for (path, expected) in [
        ("customers/old/contacts?items=true", [true, false]),
        ("customers/new/contacts?items=true", [false, true]),
        ("history?customer=new&items=true&summaries=true", [false, true]),
    ] {
        let page = admin.ok("GET", path, &Value::Null).to_string();
        assert_eq!(["alphasms", "betasms"].map(|word| page.contains(word)), expected, "{path}");
    }

    let thread = text(&admin.ok("POST", "customers/old/erase", &json!({}))["uncertain"][0]);
    let page = admin.ok("GET", "customers/new/contacts?items=true", &Value::Null).to_string();
    assert_eq!(["alphasms", "betasms"].map(|word| page.contains(word)), [false, true]);
    let task = json!({ "account": 1, "customer": NUMBER });
    assert_eq!(with_header(&node, Site::ADMIN, ("POST", "~/contacts"), "idempotency-key: a", task).status, 201);
    let erased = admin.ok("POST", &format!("conversations/{thread}/erase"), &json!({ "linked": true }));
    assert_eq!((&erased["conversations"], &erased["removed"]["customer_records"]), (&json!([thread]), &json!(0)));
    assert!(accounts(admin, "history?q=alphasms").is_empty());
    assert_eq!(admin.ok("POST", "customers/new/erase", &json!({}))["removed"]["conversations"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shared_thread_that_is_named_as_a_customer_goes_alone() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["old"] }));
    sms(&node, NUMBER, "alphasms");
    admin.ok("PATCH", "customers/old", &json!({ "phones": [] }));
    admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["new"] }));
    sms(&node, NUMBER, "betasms");
    let thread = text(&admin.list("conversations", "conversations")[0]["conversation"]);
    let erased = admin.ok("POST", &format!("customers/{thread}/erase"), &json!({}));
    assert_eq!((&erased["conversations"], &erased["removed"]["customer_records"]), (&json!([thread]), &json!(0)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_number_finds_the_customer_whose_own_id_spells_it_differently() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    admin.ok("POST", "customers", &json!({ "external_ids": ["+1 212 555 0202"] }));
    for (written, number, records) in [("+1 212 555 0202", "12125550202", 1), ("0044 20 7946 0213", "442079460213", 0)] {
        let task = json!({ "account": 1, "customer": written });
        let key = format!("idempotency-key: {number}");
        assert_eq!(with_header(&node, Site::ADMIN, ("POST", "~/contacts"), &key, task).status, 201);
        let removed = admin.ok("POST", &format!("customers/%2B{number}/erase"), &json!({}))["removed"].take();
        assert_eq!([&removed["conversations"], &removed["customer_records"]], [1, records], "{written}");
    }
}

/// Up to 0.3, every id was derived from the text as it was written. Now that takes a record with this very spelling.
#[tokio::test(flavor = "multi_thread")]
async fn ids_that_were_derived_from_another_spelling_are_erased_too() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    for (key, written) in
        ["Pat@Example.com", "+1 212 555 0141", "Vic.Lee@example.com", "Vi.Lee@example.com"].into_iter().enumerate()
    {
        let record = admin.ok("POST", "customers", &json!({ "external_ids": [written] }));
        let task = json!({ "account": 1, "customer": written });
        assert_eq!(with_header(&node, Site::ADMIN, ("POST", "~/contacts"), &format!("idempotency-key: {key}"), task).status, 201);
        admin.ok("DELETE", &format!("customers/{}", text(&record["id"])), &Value::Null);
    }
    admin.ok("POST", "customers", &json!({ "phones": ["+12125550141"], "emails": ["pat@example.com"], "external_ids": ["pat"] }));
    let erased = |path: &str| admin.ok("POST", &format!("customers/{path}/erase"), &json!({}))["removed"]["conversations"].take();
    assert_eq!(["pat", "vic.lee@example.com", "Vi.Lee@example.com"].map(erased), [2, 1, 1]);
}

/// A campaign of texts that is not started, and a function that adds a row to it.
fn campaign(admin: Admin<'_>) -> (String, impl Fn(Value)) {
    let rules = json!({ "hours": { "mon-sun": "00:00-24:00" }, "zone": "UTC", "attempts_max": 1 });
    let name = format!("Reminders {}", admin.list("campaigns", "campaigns").len());
    let settings = json!({ "name": name, "channel": "sms", "account": "twilio", "message": { "text": "Hello" }, "rules": rules });
    let path = format!("campaigns/{}", admin.ok("POST", "campaigns", &settings)["id"]);
    (path.clone(), move |row| assert_eq!(admin.ok("POST", &format!("{path}/rows"), &json!({ "rows": [row] }))["added"], 1))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_campaigns_row_belongs_to_whoever_had_its_number_when_it_was_added() {
    for (erased, left) in [("old", [false, true]), ("new", [true, false]), ("%2B12125550121", [true, false])] {
        let (_site, node) = start().await;
        let admin = Admin(&node, Site::ADMIN);
        let (path, add) = campaign(admin);
        admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["old"] }));
        add(json!({ "addresses": [NUMBER], "key": "oldrow" }));
        admin.ok("POST", &format!("{path}/start"), &Value::Null);
        admin.await_results(&path, &["sent"]);
        admin.ok("PATCH", "customers/old", &json!({ "phones": [] }));
        admin.ok("POST", "customers", &json!({ "phones": [NUMBER], "external_ids": ["new"] }));
        let (later, add) = campaign(admin);
        add(json!({ "addresses": [NUMBER], "key": "newrow" }));

        assert_eq!(admin.ok("POST", &format!("customers/{erased}/erase"), &json!({ "linked": true }))["campaign_rows"], 1);
        let has_row = |path| json!(admin.list(&format!("{path}/rows"), "rows")).to_string().contains(NUMBER);
        assert_eq!([path, later].map(has_row), left, "{erased}");
        assert_eq!(accounts(admin, "history?q=alphasms").len(), usize::from(left[0]), "{erased}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_customers_row_gets_no_text_at_another_number() {
    let (_site, node) = start().await;
    let admin = Admin(&node, Site::ADMIN);
    let (path, add) = campaign(admin);
    admin.ok(
        "POST",
        "customers",
        &json!({ "external_ids": ["blocked"], "emails": ["bb@example.com"], "phones": ["+12125550160"] }),
    );
    admin.ok("PUT", "customers/blocked/block", &Value::Null);
    for (at, customer) in (1..).zip(["blocked", "BB@example.com", "+12125550160", "0012125550160", "other"]) {
        add(json!({ "addresses": [format!("+1212555016{at}")], "customer": customer }));
    }
    admin.ok("POST", &format!("{path}/start"), &Value::Null);
    admin.await_results(&path, &["invalid", "invalid", "invalid", "invalid", "sent"]);
}
