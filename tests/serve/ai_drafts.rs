//! Stored AI drafts are encrypted, erased and expired, also those that an earlier release wrote.

use crate::serve::ai::served;
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon, take};
use crate::serve::workplace::ok;
use crate::support::node::{Node, Serve};
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::time::UNIX_EPOCH;
use tidegate_channels::client::DeskEvent;

const FILES: [&str; 2] = ["drafts/judged.1.jsonl", "drafts/judged.jsonl"];
const ADDRESS: &str = "We will send it to 12 Quince Lane";
const DAY_S: u64 = 86_400;

fn stored(dir: &Path) -> String {
    FILES.map(|file| fs::read_to_string(dir.join(file)).unwrap_or_default()).concat()
}

/// Each draft that the command lists, or why it is missing.
fn listed(dir: &Path) -> Vec<String> {
    let out = tidegate(["answers", "judged", dir.to_str().expect("UTF-8")]).ends(0, &[]).out;
    let rows = out.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    rows.map(|row| [row["draft"].as_str().expect("a text"), row["draft_missing"].as_str().unwrap_or_default()].concat()).collect()
}

fn erase_offline(dir: &Path, conversation: &str) {
    tidegate(["erase", conversation, "--dir", dir.to_str().expect("UTF-8")]).ends(0, &[]);
}

fn stop(node: Node) {
    assert_eq!(node.terminate().0.code(), Some(0));
}

fn now_s() -> u64 {
    UNIX_EPOCH.elapsed().expect("a time").as_secs()
}

/// As release 0.3 wrote it.
fn old_line(conversation: &str, at: u64) -> String {
    let line = json!({
        "at": at, "tenant": 1, "seat": 1, "conversation": conversation, "n": 3, "draft": ADDRESS, "source": "delivery",
        "verdict": "dismissed", "sent": null,
    });
    format!("{line}\n")
}

/// A stopped node with three conversations, of which the last is erased.
async fn site_with_conversations() -> (Site, [String; 3]) {
    let site = Site::new();
    let node = site.start();
    let mut desk = node.desk("Lin").await;
    let mut conversations: [String; 3] = Default::default();
    for conversation in &mut conversations {
        let mut page = node.customer().await;
        let claim = meet(&mut page, &mut desk).await;
        soon("a message", page.send_text("Where will it go?")).await;
        soon("the end", desk.end(&claim.claim)).await;
        soon("the wrap-up", desk.wrap_up(&claim.claim, "sold")).await;
        page.conversation().clone_into(conversation);
    }
    ok(&node, Site::ADMIN, "POST", &format!("~/conversations/{}/erase", conversations[2]), json!({}));
    stop(node);
    fs::create_dir_all(site.path("data/drafts")).expect("a directory");
    (site, conversations)
}

#[tokio::test]
async fn a_draft_is_encrypted_and_goes_with_its_customer() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let mut desk = node.desk("Chen").await;
    let mut hints = Vec::new();
    for count in 1..=3 {
        let mut page = served(&node).await;
        soon("a question", page.send_text("Who pays for the return?")).await;
        let claim = take(&mut desk).await;
        let hint = loop {
            if let DeskEvent::Hint(hint) = soon("a draft", desk.next_event()).await {
                break hint;
            }
        };
        soon("a reply", desk.send_drafted(&claim.claim, hint.n, &hint.text)).await;
        soon("the end", desk.end(&claim.claim)).await;
        until("the verdict", || (stored(dir.path()).lines().count() == count).then_some(()));
        hints.push(hint);
    }
    assert!(hints[2].text.contains("our label") && !stored(dir.path()).contains("our label"));
    ok(&node, &node.admin(), "POST", &format!("~/conversations/{}/erase", hints[0].conversation), json!({}));
    stop(node);
    erase_offline(dir.path(), &hints[1].conversation);
    assert_eq!(listed(dir.path()), ["erased", "erased", &hints[2].text]);
}

#[tokio::test]
async fn old_files_are_cleaned_at_the_start_and_by_an_offline_erasure() {
    let (site, [kept, later_erased, erased]) = site_with_conversations().await;
    let dir = &site.path("data");
    let write_old_files = || {
        // The second is older than its conversation's key, so an erasure lies between them.
        let older = [old_line(&kept, now_s()), old_line(&kept, now_s() - DAY_S), "    \n".to_owned()];
        let newer = [old_line(&later_erased, now_s()), old_line(&erased, now_s()), format!("{{\"at\":1,\"draft\":\"{ADDRESS}")];
        fs::write(dir.join(FILES[0]), older.concat()).expect("written");
        fs::write(dir.join(FILES[1]), newer.concat()).expect("written");
    };
    write_old_files();
    let node = site.start();
    until("encrypted drafts", || (!stored(dir).contains("Quince")).then_some(()));
    node.says("1 damaged line");
    stop(node);
    assert_eq!(listed(dir), [ADDRESS, "erased", ADDRESS, "erased"]);

    write_old_files();
    erase_offline(dir, &later_erased);
    assert!(!stored(dir).contains("Quince"));
    assert_eq!(listed(dir), [ADDRESS, "erased", "erased", "erased"]);
}

#[tokio::test]
async fn drafts_expire_with_messages_and_verdicts_with_records() {
    let (site, [kept, other, _]) = site_with_conversations().await;
    let dir = &site.path("data");
    fs::write(dir.join(FILES[1]), old_line(&kept, now_s())).expect("written");
    erase_offline(dir, &other);
    let mut encrypted: Value = serde_json::from_str(&stored(dir)).expect("one line");
    let aged = [401, 31, 29].map(|days| {
        encrypted["at"] = json!(now_s() - days * DAY_S);
        format!("{encrypted}\n")
    });
    fs::write(dir.join(FILES[1]), aged.concat()).expect("written");
    site.edit("tidegate.toml", "id = 1", "id = 1\nretention = { messages_days = 30, keys_days = 90, records_days = 400 }");
    let node = site.start();
    until("retention", || (stored(dir).lines().count() == 2).then_some(()));
    stop(node);
    assert_eq!(listed(dir), ["expired", ADDRESS]);

    let node = site.start();
    ok(&node, Site::ADMIN, "DELETE", "tenants/1", Value::Null);
    until("the deletion", || stored(dir).is_empty().then_some(()));
}
