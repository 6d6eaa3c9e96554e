//! The AI agent's choices on WeChat: a menu at an official account, and numbered text at a mini-program.

use super::super::ai_forms::example_site;
use super::super::configured::Site;
use super::super::wechat::{Platform, SECRETS, account, introduced};
use super::waits_for_ai;
use crate::support::node::PATIENCE;
use serde_json::json;
use std::time::Duration;

fn site(platform: &Platform, settings: &str) -> Site {
    let site = example_site();
    waits_for_ai(&site);
    let entry =
        |kind: &str| format!("[[entry]]\nid = '{kind}'\nquestions = ['Parking permit for {kind}']\nanswer = 'Gate of {kind}.'\n");
    let faq = ["staff", "guests", "vans"].map(entry).concat();
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read") + &account(platform) + settings;
    for (name, text) in [("faq.toml", &*faq), ("tidegate.toml", &*config)].into_iter().chain(SECRETS) {
        std::fs::write(site.path(name), text).expect("written");
    }
    site
}

/// Waits for a message with this text on the customer's phone.
async fn shown(platform: &Platform, part: &str) -> String {
    let find = async || platform.phone("wang").await.into_iter().find(|text| text.contains(part));
    let found = async {
        while find().await.is_none() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        find().await.expect("a message stays on the phone")
    };
    tokio::time::timeout(PATIENCE, found).await.unwrap_or_else(|_| panic!("{part:?} never came"))
}

/// Asks an unclear question, and returns the number of the choice for vans.
async fn offered(platform: &Platform) -> usize {
    assert!(platform.say("wang", "parking permit").await);
    let question = shown(platform, "\n4. ").await;
    question.lines().find_map(|line| line.strip_suffix(". Parking permit for vans")?.parse().ok()).expect("offered")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tap_on_a_menu_picks_its_choice_after_a_restart() {
    let platform = Platform::start(&[]);
    let site = site(&platform, "");
    let node = site.start();
    introduced(&platform, &node).await;
    let number = offered(&platform).await;

    assert!(node.terminate().0.success());
    let node = site.start();
    introduced(&platform, &node).await;
    assert_eq!(platform.ask("/sim/tap", &json!({ "from": "wang", "menu": 0, "entry": number - 1 })).await, 200);
    shown(&platform, "Gate of vans.").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mini_programs_customer_types_the_number() {
    // This mock would take a menu, so only the setting can keep it away.
    let platform = Platform::start(&[]);
    let site = site(&platform, "mini_program = true\n");
    let node = site.start();
    introduced(&platform, &node).await;
    let number = offered(&platform).await;
    assert_eq!(platform.ask("/sim/tap", &json!({ "from": "wang", "menu": 0, "entry": 0 })).await, 502, "there is no menu");
    assert!(platform.say("wang", &number.to_string()).await);
    shown(&platform, "Gate of vans.").await;
}
