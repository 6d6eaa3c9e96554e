//! The rating link of an e-mail thread, and e-mail's own target.

use super::{Shop, WEI, field, letter, local, site, soon};
use crate::serve::history::{ALWAYS, get};
use crate::support::mail::eventually;
use serde_json::json;
use tidegate_email::Message;

const BASE: &str = "https://help.shop.example";

async fn answered_and_ended(mailbox: &str) -> Shop {
    let site = site(&(local(mailbox) + &format!("[http]\npublic_url = '{BASE}'\n")));
    site.edit("policy.toml", "[desk]", "[[survey]]\nasks = ['solved', 'satisfied']\n\n[desk]");
    site.edit("policy.toml", "en = \"Support\"", "en = \"Support\"\nanswer_within = '1ms'\nmail_answer_within = '4h'");
    let shop = Shop::of(site);
    shop.post(&letter(WEI, "a", &[], "The lid is broken."));
    let mut agent = shop.serve().await;
    shop.reply(&agent, &json!({}));
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    shop
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customer_rates_a_thread_through_its_link() {
    let shop = answered_and_ended("surveys = true").await;
    let raw = shop.sent(2).into_iter().find(|raw| raw.contains("Auto-Submitted")).expect("the survey");
    assert_eq!(field(&raw, "In-Reply-To"), "<a@customer.example>");
    let text = Message::parse(raw.as_bytes()).expect("a message").text;
    let path = text.lines().find_map(|line| line.strip_prefix(BASE)).expect("a link");
    let visit = |method, path: &str, form| shop.node.admin_request(method, path, "", "application/x-www-form-urlencoded", form);
    let page = visit("GET", path, "").text;
    assert!(page.contains("name=satisfied value=5") && !page.contains("name=recommends"), "{page}");
    assert_eq!(visit("POST", &path.replace("survey=", "survey=AAAA"), "satisfied=1").status, 404);
    assert_eq!(visit("POST", path, "satisfied=9&recommends=1").status, 400);
    assert_eq!(visit("POST", path, "solved=1&satisfied=5").status, 200);
    let total = || get(&shop.node.base(), &format!("reports/queues?{ALWAYS}"))["total"].take();
    let rated = eventually("the rating", || Some(total()).filter(|total| total["csat_answers"] == 1));
    assert_eq!([&rated["csat"], &rated["contacts"], &rated["open"]], [&json!(1.0), &json!(1), &json!(0)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_e_mail_is_held_to_its_own_target() {
    let shop = answered_and_ended("").await;
    let mut queue = get(&shop.node.base(), "policy/desk-queues/support");
    assert_eq!(queue.get("mail_answer_within"), None, "the released schema is closed");
    queue["en"] = json!("Help");
    let path = "/v1/tenants/1/policy/desk-queues/support";
    let written = shop.node.admin_request("PUT", path, super::Site::ADMIN, "application/json", &queue.to_string());
    assert_eq!(written.status, 200, "{}", written.text);
    for report in ["queues", "stays"] {
        let within =
            |more: &str| get(&shop.node.base(), &format!("reports/{report}?{ALWAYS}{more}"))["total"]["answered_within"].take();
        assert_eq!([within(""), within("&within_s=0")], [1, 0], "{report}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_e_mail_waits_until_its_reply() {
    let site = site(&local(""));
    site.edit("policy.toml", "en = \"Support\"", "en = \"Support\"\nmail_answer_within = '1s'");
    let shop = Shop::of(site);
    let mut wang = shop.node.desk("Wang").await;
    soon("ready", wang.ready()).await;
    shop.post(&letter(WEI, "a", &[], "The lid is broken."));
    let claim = super::take(&mut wang).await;
    // Paces: the reply comes after the target.
    tokio::time::sleep(std::time::Duration::from_millis(1_100)).await;
    soon("the reply", wang.send_text(&claim.claim, "We will send a new one.")).await;
    soon("the end", wang.end(&claim.claim)).await;
    for report in ["queues", "stays"] {
        let total = || get(&shop.node.base(), &format!("reports/{report}?{ALWAYS}"))["total"].take();
        let total = eventually("the end", || Some(total()).filter(|total| total["answered"] == 1));
        assert_eq!(total["answered_within"], 0, "{report}");
    }
    let support = || get(&shop.node.base(), "live")["queues"].as_array()?.iter().find(|row| row["name"] == "support").cloned();
    let live = eventually("the live count", || support().filter(|row| row["served"] == 1));
    assert_ne!(live["service_level"]["served_within"], 1, "{live}");
}

#[tokio::test(flavor = "multi_thread")]
async fn its_agent_still_reads_an_ended_e_mail_but_no_later_one() {
    let shop = answered_and_ended("").await;
    let conversation = get(&shop.node.base(), "history/1")["conversation"].as_str().expect("an id").to_owned();
    let first = shop.last_mail(&conversation);
    let mut wang = shop.node.desk("Wang").await;
    let read = |agent, n: &serde_json::Value| shop.desk(agent, "GET", &format!("mail/{conversation}/{n}"), &json!(null)).status;
    assert_eq!([read("Chen", &first), read("Wang", &first)], [200, 404]);
    crate::serve::access::done(&shop.node, super::Site::ADMIN, "POST", "seats/2/commands", json!({ "act": "sign_out" })).await;
    shop.post(&letter(WEI, "b", &["References: <a@customer.example>"], "And the cup."));
    assert_eq!(super::take(&mut wang).await.conversation, conversation);
    get(&shop.node.base(), "history");
    assert_eq!([read("Chen", &first), read("Chen", &shop.last_mail(&conversation))], [200, 404]);
}
