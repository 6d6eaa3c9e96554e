//! The inbox's lists, mentions between two desks, and a customer's page.

use crate::support::{AWAKE, ENTER, desk, picture, pictures, says, write};
use crate::talk::{begin, post};
use serde_json::{Value, json};
use tidegate_browser::{Browser, CONFIG, Node, patient};

const NAMES: &str = "[...document.querySelectorAll('#inbox-list .row .name')].map((one) => one.textContent).join()";
/// Counts the browser's notifications in a window that has no focus.
const NOTICES: &str = "window.notices = []; document.hasFocus = () => false;
    window.Notification = class { static permission = 'granted'; constructor(title) { notices.push(title); window.notice = this; } close() {} };";

/// The example with two asynchronous queues: Lin and Chen serve `orders`, and Chen and Wang serve `repairs`.
async fn node() -> Node {
    let queue = |name, skill| {
        format!("[[queue]]\nname = '{name}'\nasync = true\n[[queue.step]]\nname = 'all'\nrequires = {{ {skill} = 1 }}\n")
    };
    let config = CONFIG.replace(r#"queues = ["sales", "support"]"#, "queues = ['orders', 'repairs']");
    Node::with("127.0.0.1:0", &config, &format!("{}\n{}{}", patient(), queue("orders", "sales"), queue("repairs", "support")), &[])
        .await
}

/// A visitor who waits: their token.
async fn visitor(node: &Node, queue: &str, name: &str, text: &str) -> String {
    let token = begin(node, json!({ "client_msg_id": "b", "queue": queue })).await;
    assert_eq!(post(node, &token, "profile", &json!({ "client_msg_id": "p", "name": name })).await.0, 200);
    says_more(node, &token, text).await;
    token
}

async fn says_more(node: &Node, token: &str, text: &str) {
    let id: String = text.chars().filter(char::is_ascii_alphanumeric).take(20).collect();
    assert_eq!(post(node, token, "messages", &json!({ "client_msg_id": id, "text": text })).await.0, 200);
}

async fn lists(browser: &Browser, names: &str) {
    browser.until(&format!("{NAMES} === {names:?}")).await;
}

async fn tab(browser: &Browser, list: &str, names: &str) {
    browser.press(&format!("[data-list={list}]")).await;
    lists(browser, names).await;
}

/// The selector of a customer's row.
async fn row(browser: &Browser, name: &str) -> String {
    let found = format!(
        "[...document.querySelectorAll('#inbox-list li')].find((li) => li.querySelector('.name').textContent === {name:?})"
    );
    format!("#inbox-list li[data-key={}]", browser.until(&format!("{found}?.dataset.key")).await)
}

async fn choose(browser: &Browser, select: &str, value: &str) {
    let place = browser
        .until(&format!("[...document.querySelectorAll('{select} option')].findIndex((one) => one.value === {value:?}) + 1"))
        .await;
    browser.press(&format!("{select} option:nth-child({place})")).await;
}

/// Applies an action to the rows of these customers.
async fn change(browser: &Browser, names: &[&str], action: &str) {
    for name in names {
        browser.press(&format!("{} .tick input", row(browser, name).await)).await;
    }
    browser.press("#list-actions").await;
    browser.press(action).await;
}

async fn is_idle(browser: &Browser) {
    browser.until("document.querySelector('.list-filters')").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_filters_reads_and_changes_the_conversations_of_three_lists() {
    const MARKUP: &str = "<img src=x onerror=alert(1)>";
    let node = node().await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    let ann = visitor(&node, "orders", "Ann Lee", "I was charged twice").await;
    visitor(&node, "orders", "王芳", "请问发票 SF-7 寄出了吗？").await;
    visitor(&node, "repairs", "Oliver Brown", "The lamp flickers").await;
    visitor(&node, "orders", MARKUP, "Cheap watches").await;
    desk(&browser, node.base(), node.agent(1)).await;
    browser.until(&says("[data-list=unassigned]", "4")).await;
    tab(&browser, "unassigned", &format!("Ann Lee,王芳,Oliver Brown,{MARKUP}")).await;
    let anns = row(&browser, "Ann Lee").await;
    says_more(&node, &ann, "Order SF-1042").await;
    for (part, text) in [(".last", "Order SF-1042"), ("em", "2"), (".facts", "orders · shop")] {
        browser.until(&says(&format!("{anns} {part}"), text)).await;
    }
    let per_row = "performance.getEntriesByType('resource').filter((one) => /\\/v1\\/.*[0-9a-f]{32}/.test(one.name)).length";
    assert_eq!(browser.ask(per_row).await, 0, "no row is read on its own");

    browser.press(&format!("{anns} a")).await;
    browser.until(&says(".desk-thread", "I was charged twice")).await;
    pictures(&browser, "inbox-unassigned").await;
    browser.assert_accessible().await;
    choose(&browser, "#list-queue", "repairs").await;
    lists(&browser, "Oliver Brown").await;
    browser.keys("#list-search", "发票").await;
    browser.press("#list-clear").await;
    choose(&browser, "#list-channel", "shop").await;
    browser.keys("#list-search", "发票").await;
    lists(&browser, "王芳").await;
    browser.keys("#list-search", "?!").await;
    browser.press("#list-clear").await;

    change(&browser, &[MARKUP], "#list-dismiss").await;
    browser.press("[data-reason=spam]").await;
    lists(&browser, "Ann Lee,王芳,Oliver Brown").await;
    change(&browser, &["Ann Lee", "王芳"], "#list-pick").await;
    lists(&browser, "Oliver Brown").await;
    is_idle(&browser).await;
    tab(&browser, "mine", "Ann Lee,王芳").await;
    browser.press(&format!("{} a", row(&browser, "王芳").await)).await;
    browser.until(&says(".customer-panel h2", "王芳")).await;
    assert_eq!(browser.ask(&says(".customer-panel", "Reassigned")).await, false);
    // A mark that was left from before the pick would make the count below wrong.
    browser.press(&format!("{anns} a")).await;
    browser.until("!document.querySelector('#inbox-list [data-unread]')").await;
    browser.press(&format!("{} a", row(&browser, "王芳").await)).await;
    says_more(&node, &ann, "Hello?").await;
    browser.until(&format!("{} && document.title.includes('1')", says(&format!("{anns} em"), "1"))).await;
    change(&browser, &["Ann Lee"], "#list-read").await;
    browser.until("!document.querySelector('#inbox-list [data-unread]') && !document.title.includes('1')").await;

    change(&browser, &["Ann Lee", "王芳"], "#list-snooze").await;
    browser.press("[data-snooze=hour]").await;
    browser.until(&says("#list-snoozed", "2 snoozed")).await;
    browser.press("#list-snoozed").await;
    is_idle(&browser).await;
    change(&browser, &["Ann Lee", "王芳"], "#list-tag").await;
    browser.type_keys(&format!("refund{ENTER}")).await;
    is_idle(&browser).await;
    let tags = |page: Value| page["items"].as_array().expect("items").iter().rev().find_map(|item| item.get("tags").cloned());
    let id = anns.split('"').nth(1).expect("an id");
    assert_eq!(tags(node.ask(&format!("/v1/tenants/1/conversations/{id}/messages")).await), Some(json!(["refund"])));
    change(&browser, &["王芳"], "#list-transfer").await;
    browser.press("[data-to-queue=repairs]").await;
    lists(&browser, "Ann Lee").await;
    change(&browser, &["Ann Lee"], "#list-resume").await;
    choose(&browser, "#list-status", "unanswered").await;
    browser.until(&format!("document.querySelector({:?})", format!("{anns} [data-status=active]"))).await;

    let chen = browser.window().await;
    browser.another(false).await;
    desk(&browser, node.base(), node.agent(0)).await;
    tab(&browser, "all", "Ann Lee").await;
    browser.until(&format!("{} && {}", says(&format!("{anns} .facts"), "Chen"), says(&format!("{anns} .last"), "Hello?"))).await;
    browser.press(&format!("{anns} a")).await;
    browser.until(&says(".desk-thread", "You cannot read")).await;
    picture(&browser, "inbox-all.png").await;

    browser.switch(&chen).await;
    change(&browser, &["Ann Lee"], "#list-end").await;
    browser.press("[data-code]").await;
    browser
        .until(&format!("!document.querySelector({:?})", format!("{anns} [data-status=active], {anns} [data-status=wrap-up]")))
        .await;
    choose(&browser, "#list-status", "ended").await;
    change(&browser, &["Ann Lee"], "#list-reopen").await;
    browser.until(&says("[data-list=mine]", "1")).await;
    assert_eq!(node.ask(&format!("/v1/tenants/1/conversations/{id}")).await["contact"]["seat"], "2");
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mention_notifies_a_colleague_at_once_or_at_sign_in_and_opens_the_conversation() {
    let node = node().await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    visitor(&node, "orders", "Ann Lee", "The handle came off").await;
    desk(&browser, node.base(), node.agent(2)).await;
    browser.run(NOTICES, vec![]).await;
    browser.press("[data-list=mentions]").await;
    browser.until(&says("#inbox-list", "No mentions")).await;
    pictures(&browser, "inbox-no-mentions").await;
    browser.press("[data-list=mine]").await;
    let wang = browser.window().await;

    browser.another(false).await;
    desk(&browser, node.base(), node.agent(0)).await;
    tab(&browser, "unassigned", "Ann Lee").await;
    change(&browser, &["Ann Lee"], "#list-pick").await;
    browser.press_when_ready("#whisper").await;
    write(&browser, "@Wang and @Chen, can we repair it?").await;
    browser.until(&says("body", "Notified: Wang, Chen")).await;

    browser.switch(&wang).await;
    browser.until(&format!("{} && document.title.includes('1')", says("[data-list=mentions]", "1"))).await;
    assert_eq!(browser.ask("notices").await, json!(["A colleague mentioned you"]));
    browser.run("notice.onclick()", vec![]).await;
    browser.until(&says("#inbox-list [data-unread]", "Lin: @Wang and @Chen, can we repair it?")).await;
    pictures(&browser, "inbox-mentions").await;
    browser.assert_accessible().await;
    browser.press("#inbox-list a.row").await;
    browser
        .until(&format!("{} && {}", says(".desk-thread", "The handle came off"), says(".desk-thread", "can we repair it?")))
        .await;
    browser.until("!document.querySelector('[data-unread], [data-list=mentions] small') && !document.title.includes('1')").await;
    picture(&browser, "inbox-mention-read.png").await;
    browser.reload().await;
    lists(&browser, "Ann Lee").await;
    assert_eq!(browser.ask("document.querySelector('[data-unread]')").await, json!(null));

    browser.another(false).await;
    desk(&browser, node.base(), node.agent(1)).await;
    browser.until(&format!("{} && {}", says("body", "A colleague mentioned you"), says("[data-list=mentions]", "1"))).await;
    tab(&browser, "mentions", "Ann Lee").await;
    change(&browser, &["Ann Lee"], "#list-read").await;
    browser.until("!document.querySelector('[data-unread], [data-list=mentions] small')").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_customers_are_merged_with_their_conversations_and_parted_again() {
    const CONTACTS: &str = "document.querySelectorAll('#customer-contacts [data-contact]').length";
    let node = node().await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    visitor(&node, "orders", "Wei", "Where is my lamp?").await;
    let conversation = node.ask("/v1/tenants/1/contacts").await["contacts"][0]["conversation"].take();
    let customer = format!("/v1/tenants/1/customers/{}", conversation.as_str().expect("an id"));
    let duplicate =
        node.say("PATCH", &customer, &json!({ "name": "W. Zhang", "phones": ["+442079460123"] }).to_string()).await["id"].take();

    browser.go(&format!("{}/console/?lang=en#token={}", node.base(), node.admin())).await;
    browser.press("a[href^='#/customers']").await;
    browser.until(&says("#customer-list", "W. Zhang")).await;
    browser.press("#customer-add").await;
    browser.keys("#customer-form [name=name]", "Wei Zhang").await;
    browser.keys("#customer-form [name=emails]", "wei@example.com").await;
    browser.press("#customer-save").await;
    browser
        .until(&format!("{} && {}", says("#customer-page h1", "Wei Zhang"), says("#customer-contacts", "No conversations")))
        .await;

    browser.press("#customer-merge").await;
    browser.keys("#merge-search", "w. z").await;
    // The search begins after a pause and replaces the list, which would swallow a click on the old one.
    browser.until("performance.getEntriesByType('resource').some(({ name }) => /=w[.](%20|[+])z/.test(name))").await;
    browser.press_when_ready(&format!("#merge-dialog [data-customer={duplicate}]")).await;
    for main in ["W. Zhang", "Wei Zhang"] {
        browser.press("#merge-swap").await;
        browser.until(&says("#merge-main", main)).await;
    }
    browser.press("#merge-confirm").await;
    browser.until(&format!("{CONTACTS} === 1 && {}", says("#customer-page", "+442079460123"))).await;
    browser.until(&says("#customer-contacts", "Where is my lamp?")).await;
    assert_eq!(node.ask(&customer).await["name"], "Wei Zhang");
    pictures(&browser, "customer-merged").await;
    browser.assert_accessible().await;

    browser.press_when_ready("[data-unmerge]").await;
    browser
        .until(&format!("!document.querySelector('[data-unmerge]') && {}", says("#customer-contacts", "No conversations")))
        .await;
    assert_eq!(node.ask(&customer).await["name"], "W. Zhang");
    browser.press("a[href^='#/conversations']").await;
    browser.until(&format!("{} && {}", says("#results", "W. Zhang"), says("#results", "Where is my lamp?"))).await;

    // The record in front exists only for this merge.
    visitor(&node, "orders", "Li", "Is it blue?").await;
    let open = node.ask("/v1/tenants/1/contacts").await;
    let other = open["contacts"].as_array().into_iter().flatten().find(|one| one["conversation"] != conversation);
    let into = json!({ "into": other.expect("a second contact")["conversation"] });
    let merged = node.say("PUT", &format!("{customer}/merge"), &into.to_string()).await;
    let main = merged["id"].clone();
    assert!(main.is_string(), "{merged}");
    browser.run("location.hash = `#/customers/${arguments[0]}`", vec![main]).await;
    browser.press_when_ready("[data-unmerge]").await;
    browser.until(&says("#customer-list", "W. Zhang")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_merges_a_customer_whose_erasure_then_clears_the_desk() {
    let node = node().await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    visitor(&node, "orders", "Ann Lee", "My passport is X99").await;
    let saved = node.say("POST", "/v1/tenants/1/customers", r#"{"emails":["ann@work.example"]}"#).await;
    desk(&browser, node.base(), node.agent(1)).await;
    tab(&browser, "unassigned", "Ann Lee").await;
    browser.press(&format!("{} a", row(&browser, "Ann Lee").await)).await;
    browser.press("#pick").await;
    browser.press("#same").await;
    browser.keys("#same-into", &format!("ann@work{ENTER}")).await;
    browser.until(&says("#same-dialog .field-error", "No customer was found")).await;
    picture(&browser, "inbox-merge-customer.png").await;
    browser.keys("#same-into", &format!(".example{ENTER}")).await;
    browser.until(&says("#record", "ann@work.example")).await;

    node.say("POST", &format!("/v1/tenants/1/customers/{}/erase", saved["id"].as_str().expect("an id")), "{}").await;
    browser.until(&says(".desk-thread", "the customer was erased")).await;
    browser.until("!/Ann Lee|X99|ann@work/.test(document.querySelector('.desk-columns').textContent)").await;
    picture(&browser, "inbox-erased.png").await;
    browser.end().await;
}
