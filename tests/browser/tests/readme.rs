//! The demo shop as the README shows it. It runs in the long tier.

use crate::support::{AWAKE, picture, write};
use std::path::Path;
use std::process::Stdio;
use tidegate_browser::{Browser, binary};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// Starts the demo shop, and returns it with the address of its console.
pub(crate) async fn demo(mut command: Command, lang: &str, dir: &Path) -> (Child, String) {
    // Without a search path the demo opens no browser of its own.
    command.args(["demo", "--open", "--lang", lang]).env("PATH", "").env("TMPDIR", dir).current_dir(dir);
    let mut demo = command.stdout(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true).spawn().expect("the binary runs");
    let mut lines = BufReader::new(demo.stderr.take().expect("piped")).lines();
    let address = loop {
        let line = lines.next_line().await.expect("UTF-8").expect("the console's address");
        if let Some(at) = line.find("http://").filter(|_| line.contains("#token=")) {
            break line[at..].to_owned();
        }
    };
    tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
    (demo, address)
}

async fn tour(lang: &str, [human, today, reply]: [&str; 3]) {
    let dir = tempfile::tempdir().expect("a directory");
    let (_demo, address) = demo(Command::new(binary()), lang, dir.path()).await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    let shows = |selector: &str, text: &str| format!("document.querySelector('{selector}')?.textContent.includes('{text}')");
    browser.go(&address).await;
    browser.open_section("peak").await;
    browser.until("document.querySelector('.peak-forecast[aria-busy=false] canvas')").await;
    picture(&browser, &format!("readme-peak-{lang}.png")).await;

    // The AI agent answers first, so the headlines are those of people.
    browser.open_section("live").await;
    browser.until(&shows("[data-figure=level-hour]", human)).await;
    picture(&browser, &format!("demo-live-{lang}.png")).await;
    browser.open_section("reports").await;
    browser.until(&shows("[data-figure=human_service_level]", "%")).await;
    picture(&browser, &format!("demo-reports-{lang}.png")).await;

    browser.open_section("inbox").await;
    browser.press_when_ready("#ready").await;
    for _ in 0..2 {
        browser.press_when_ready(".offer .accept:enabled").await;
    }
    browser.until("document.querySelector('#field') && document.querySelector('.log [data-kind=customer]')").await;
    // A conversation that the AI agent handed over fills the picture better.
    if browser.ask("document.querySelector('.customer-panel .notice')").await.is_null() {
        browser.press(".row[data-conversation]").await;
    }
    write(&browser, reply).await;
    browser.until(&format!("{} && !document.querySelector('[data-outgoing]')", shows(".log", reply))).await;
    browser.press("[data-list=all]").await;
    browser.until("document.querySelectorAll('.row[data-conversation] .last').length > 8").await;
    picture(&browser, &format!("readme-desk-chat-{lang}.png")).await;

    browser.run(&format!("location.assign('../wall/?lang={lang}')"), vec![]).await;
    browser.until(&format!("{} && {}", shows(".wall-headlines", human), shows(".wall-headlines", today))).await;
    picture(&browser, &format!("demo-wall-{lang}.png")).await;
    browser.size(390, 800).await;
    browser
        .until("innerWidth < 600 && ((table) => table.scrollWidth <= table.clientWidth)(document.querySelector('.wall-queues'))")
        .await;
    picture(&browser, &format!("demo-wall-narrow-{lang}.png")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_demo_in_english() {
    let reply = "Hello, this is Alex. Sorry to keep you waiting! I have your details here and am looking into it now.";
    tour("en", ["Human service level", "Answered today", reply]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_demo_in_chinese() {
    tour("zh", ["人工服务水平", "今日接待", "您好，抱歉让您久等了！我已看到您的问题，马上为您查询。"]).await;
}
