//! Stored e-mail opens in every later version: `tests/golden/mail-1`, recorded as docs/contributing/golden-data.md says.

use super::{Shop, WEI, letter, local, site};
use crate::serve::configured::Site;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use tidegate_email::Message;

const CHECKS: &str = "Authentication-Results: mx.shop.example; spf=pass; dkim=pass; dmarc=pass";

fn configured(mailbox: &str) -> Site {
    let site = site(mailbox);
    site.edit("policy.toml", "name = \"shop\"", "name = \"shop\"\ndeadlines_in_opening_hours = true");
    site
}

fn tar(mode: &str, archive: &Path, site: &Site) {
    let status =
        Command::new("tar").arg(mode).arg(archive).arg("-C").arg(site.path("")).args(["--owner=0", "--group=0", "data"]).status();
    assert!(status.expect("tar").success());
}

/// A message and an unsent reply in a snapshot, and a second message in the log after it.
async fn record(archive: &Path) {
    let shop =
        Shop::of(configured(&local("send.retry_hours = 168").replace("directory = 'sent'", "server = 'smtp://127.0.0.1:0'")));
    shop.post(&letter(WEI, "first", &[CHECKS, "Subject: 订单"], "包裹没到"));
    shop.reply(&shop.serve().await, &json!({ "text": "今天发货" }));
    assert!(shop.node.terminate().0.success());
    let shop = Shop::of(shop.site);
    shop.post(&letter(WEI, "second", &["References: <first@customer.example>"], "谢谢"));
    shop.node.kill();
    tar("-czf", archive, &shop.site);
}

async fn read_back(archive: &Path) {
    let site = configured(&local(""));
    tar("-xzf", archive, &site);
    site.ignore_downtime();
    let shop = Shop::of(site);
    let reply = Message::parse(shop.sent(1)[0].as_bytes()).expect("readable");
    assert!(reply.text.starts_with("今天发货"), "{}", reply.text);
    // Message keys, thread ids and tokens are derived as they were.
    shop.post(&letter(WEI, "first", &[CHECKS, "Subject: 订单"], "包裹没到"));
    shop.post(&letter(WEI, "third", &["References: <first@customer.example>"], "By references"));
    shop.post(&letter("li@customer.example", "fourth", &[&format!("References: <{}>", reply.references[1])], "By the token"));
    assert_eq!(shop.threads(), [["订单\n\n包裹没到", "谢谢", "By references", "By the token"]]);
    let conversation = shop.contacts()[0]["conversation"].as_str().expect("an id").to_owned();
    let _desk = shop.node.desk("Chen").await;
    let own = shop
        .items(&conversation)
        .into_iter()
        .find(|item| item["item"] == "mail" && item["seat"] != Value::Null)
        .expect("the reply");
    assert_eq!(shop.view(&conversation, &own["n"])["subject"], "Re: 订单");
    assert!(shop.node.terminate().0.success());
    tidegate(["replay".as_ref(), shop.site.path("data").as_os_str()]).ends(0, &[]);
}

#[tokio::test(flavor = "multi_thread")]
async fn this_versions_mail_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_MAIL").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read_back(&archive).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recorded_mail_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/mail-1/node.tar.gz")).await;
}
