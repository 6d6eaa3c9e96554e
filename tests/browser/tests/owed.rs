//! Work that is owed to a customer, with a real mail server: it outlasts End chat and a weekend, and tickets reach their customers.

use crate::mail::servers::MailServers;
use crate::support::{AWAKE, chat, desk, says, write};
use serde_json::json;
use tidegate_browser::{Browser, CONFIG, Node};

const VISITOR: &str = "li@customer.example";
const WRITER: &str = "wei@customer.example";
const POLICY: &str = "name = 'team'\ndefault_queue = 'support'\ndefault_class = 'all'\nskills = ['sales', 'support', 'english']\n\
    class = [{ name = 'all' }]\norder_kind = [{ name = 'refund', queue = 'support' }]\n\
    queue = [{ name = 'sales' }, { name = 'support', async = true, offer_timeout = '10min', wrap_up = '0s' }]\n";

/// As by keyboard: the desk drops a pointer's click on what has only just appeared.
async fn click(browser: &Browser, selector: &str) {
    browser.until(&format!("(one => one && !one.disabled && (one.click(), true))(document.querySelector({selector:?}))")).await;
}

async fn end(browser: &Browser) {
    let press = "(one => one ? (one.click(), false) : true)(document.querySelector('#end'))";
    // The desk asks for a second press if the customer has only just written.
    browser.until(press).await;
}

/// Makes a ticket of the conversation on screen, ends that, and accepts the ticket.
async fn continue_in_a_ticket(browser: &Browser) {
    browser.press_when_ready("#order").await;
    browser.press_when_ready("[data-open=order] .picked").await;
    browser.until(&says(".log", "Ticket created")).await;
    end(browser).await;
    click(browser, ".offer .accept").await;
    browser.until(&says("[data-past]", "The conversation that this ticket came from")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_outlasts_end_chat_and_tickets_reach_their_customers() {
    let servers = MailServers::start();
    let inbox = "account = 1\n  email = { mailbox = 'support', delay_s = 1 }\n";
    let config = CONFIG.replacen("account = 1", inbox, 1) + &servers.mailbox("");
    let (node, browser) = tokio::join!(Node::with("127.0.0.1:0", &config, POLICY, &[]), Browser::start(1440, 900, AWAKE));
    chat(&browser, node.base()).await;
    write(&browser, "I was charged twice").await;
    browser.until("document.querySelector('main').dataset.stage === 'waiting'").await;
    browser.until(&format!("{} && !document.querySelector('.standing')", says(".nobody", "We have your message"))).await;
    browser.until(&says(".by-email", "Leave your e-mail address")).await;
    // They go back to the message field, and never press Save.
    browser.keys(".nobody [name=email]", VISITOR).await;
    browser.until("(document.activeElement.blur(), true)").await;
    browser.until(&says(".by-email", VISITOR)).await;
    click(&browser, "#leave").await;
    click(&browser, ".sure button").await;
    browser.until(&says("ol", "We will still answer")).await;

    desk(&browser, node.base(), node.agent(0)).await;
    click(&browser, "#ready").await;
    click(&browser, ".offer .accept").await;
    browser.until(&format!("{} && {}", says(".log", "I was charged twice"), says(".log", "The customer ended the chat"))).await;
    write(&browser, "I will look into it").await;
    let letter = servers.read(VISITOR, 1);
    assert!(letter["text"].as_str().is_some_and(|text| text.contains("I will look into it")), "{letter}");

    continue_in_a_ticket(&browser).await;
    browser.until(&format!("{} && {}", says("[data-past]", "I was charged twice"), says("#profile", VISITOR))).await;
    write(&browser, "Which card was it?").await;
    let agent = browser.window().await;
    browser.another(false).await;
    chat(&browser, node.base()).await;
    browser.until(&says("ol", "Which card was it?")).await;
    write(&browser, "The Visa").await;
    browser.switch(&agent).await;
    browser.until(&says(".log", "The Visa")).await;
    end(&browser).await;

    servers.send(&json!({ "text": "The lid is broken.", "headers": { "Subject": "Teapot" } }));
    click(&browser, ".offer .accept").await;
    browser.until(&says(".mail", "The lid is broken.")).await;
    continue_in_a_ticket(&browser).await;
    browser.until(&says("[data-past] .mail", "The lid is broken.")).await;
    write(&browser, "Blue or green?").await;
    let letter = servers.read(WRITER, 1);
    assert_eq!(letter["headers"]["subject"], "Re: Teapot");
    servers.send(&json!({ "text": format!("Blue, please.{} Or red.", " Blue.".repeat(1_000)), "answers": letter["file"] }));
    browser
        .until(
            "[...document.querySelectorAll('.log .mail:not([data-past] *)')].some((mail) => mail.textContent.includes('Or red.'))",
        )
        .await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_promise_outlasts_end_chat_and_open_work_outlasts_a_weekend() {
    let servers = MailServers::start();
    let policy = POLICY.replace("async = true", "async = true, auto_close_after = 'never'");
    let config = CONFIG.to_owned() + &servers.mailbox("");
    let listen = format!("127.0.0.1:{}", tidegate_harness::lease_ports(1));
    let (node, browser) = tokio::join!(Node::with(&listen, &config, &policy, &[]), Browser::start(1440, 900, AWAKE));
    chat(&browser, node.base()).await;
    write(&browser, "Can you match this price?").await;
    let visitor = browser.window().await;
    browser.another(false).await;
    let agent = browser.window().await;
    desk(&browser, node.base(), node.agent(0)).await;
    click(&browser, "#ready").await;
    click(&browser, ".offer .accept").await;
    browser.until(&says(".log", "Can you match this price?")).await;
    write(&browser, "I will answer within the hour").await;
    click(&browser, "#snooze").await;
    click(&browser, "[data-snooze=hour]").await;
    browser.until(&says("#list-snoozed", "1 snoozed")).await;
    browser.switch(&visitor).await;
    click(&browser, "#leave").await;
    click(&browser, ".sure button").await;
    browser.until(&says("ol", "We will still answer")).await;
    browser.switch(&agent).await;
    browser.until(&says("#list-snoozed", "1 snoozed")).await;

    servers.send(&json!({ "text": "Where is my teapot?", "headers": { "Subject": "Teapot" } }));
    click(&browser, ".offer .accept").await;
    browser.until(&says("#inbox-list", "Where is my teapot?")).await;
    browser.until(&says(".mail", "Where is my teapot?")).await;
    write(&browser, "I am asking the courier and will write on Tuesday").await;
    servers.read(WRITER, 1);
    browser.go("about:blank").await;

    let node = node.restart_later(49).await;
    desk(&browser, node.base(), node.agent(0)).await;
    browser.until(&says("#inbox-list", "I am asking the courier")).await;
    assert_eq!(node.ask("/v1/tenants/1/contacts").await["contacts"].as_array().map(Vec::len), Some(2));
    browser.end().await;
}
