//! The three ways in: what they take, what they refuse, and real messages.

use super::{POST_TOKEN, Shop, WEI, files_below, letter, local, site, text};
use crate::support::mail::{MailServers, SUPPORT, eventually};
use crate::support::node::Serve;
use base64::Engine;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::process::Command;
use tidegate_email::Message;

pub fn nested(depth: usize) -> String {
    let open = (0..depth).map(|level| format!("Content-Type: multipart/mixed; boundary=b{level}\r\n\r\n--b{level}\r\n"));
    format!("From: deep@customer.example\r\nSubject: Deep\r\n{}\r\ntext\r\n", open.collect::<String>())
}

/// Whether swaks succeeded, and the dialogue.
fn swaks(server: &str, arguments: &[&str]) -> (bool, String) {
    tidegate_harness::require(&["swaks"]);
    let mut command = Command::new("swaks");
    command.args(["--server", server, "--helo", "customer.example", "--from", WEI, "--to", SUPPORT]).args(arguments);
    let ran = command.output().expect("swaks");
    (ran.status.success(), String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat()).into_owned())
}

fn data(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("TIDEGATE_DATA").map(|root| Path::new(&root).join(name)).filter(|path| path.exists());
    if path.is_none() {
        println!("SKIPPED: TIDEGATE_DATA names no directory with {name}");
    }
    path
}

#[tokio::test(flavor = "multi_thread")]
async fn the_demonstration_takes_mail_from_swaks_and_writes_replies_to_a_directory() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--smtp").arg("127.0.0.1:0").start();
    let (is_ok, dialogue) = swaks(text(&node.line["smtp"]), &["--header", "Subject: 退货", "--body", "我要退货"]);
    assert!(is_ok, "{dialogue}");
    let mut desk = node.desk("Lin").await;
    let claim = crate::serve::talk::take(&mut desk).await;
    crate::serve::talk::soon("a reply", desk.send_text(&claim.claim, "好的")).await;
    let is_whole = |file: &PathBuf| file.extension().is_some_and(|own| own == "eml");
    let file = eventually("the reply", || files_below(Path::new(text(&node.line["smtp_sink"]))).into_iter().find(is_whole));
    let reply = Message::parse(&std::fs::read(file).expect("read")).expect("readable");
    assert_eq!((&*reply.subject, &*reply.to[0].address), ("Re: 退货", WEI));
    assert!(reply.text.starts_with("好的") && reply.text.contains("> 我要退货"), "{}", reply.text);
}

#[test]
fn the_listener_speaks_starttls_and_lmtp_and_never_relays() {
    let keys = MailServers::start();
    let (certificate, key) = (keys.path("certificate.pem"), keys.path("key.pem"));
    let shop = Shop::open(&local(&format!(
        "aliases = ['客服@shop.example']\nsmtp.certificate_file = {certificate:?}\nsmtp.key_file = {key:?}"
    )));
    let server = text(&shop.node.line["smtp"]);
    let (is_ok, dialogue) = swaks(server, &["--tls", "--pipeline", "--body", ".leading dot"]);
    assert!(is_ok && ["SIZE", "8BITMIME", "SMTPUTF8", "TLS started"].iter().all(|word| dialogue.contains(word)), "{dialogue}");
    let (is_ok, dialogue) =
        swaks(server, &["--protocol", "LMTP", "--to", "support@shop.example,support+x@shop.example", "--body", "LMTP"]);
    assert!(is_ok && dialogue.matches("250 2.0.0 Stored").count() == 2, "{dialogue}");
    for to in ["li@customer.example", "other@shop.example", "li%customer.example@shop.example"] {
        let (is_ok, dialogue) = swaks(server, &["--to", to]);
        assert!(!is_ok && dialogue.contains("550 5.1.1"), "{dialogue}");
    }
    let mut client = shop.smtp();
    for command in ["MAIL FROM:<王伟@customer.example> SMTPUTF8 BODY=8BITMIME\r\n", "RCPT TO:<客服@shop.example>\r\n"] {
        assert!(client.say(command).starts_with("250"), "{command}");
    }
    client.say("DATA\r\n");
    assert!(client.say("From: 王伟@customer.example\r\nSubject: 你好\r\n\r\n在吗\r\n.\r\n").starts_with("250"));
    let endings: Vec<_> = shop.threads().concat().iter().map(|text| text.lines().last().expect("a line").to_owned()).collect();
    assert!(
        endings.len() == 3 && [".leading dot", "LMTP", "在吗"].iter().all(|own| endings.contains(&own.to_string())),
        "{endings:?}"
    );
}

#[test]
fn postfix_delivers_to_the_listener_and_a_repeat_counts_once_even_after_a_restart() {
    let shop = Shop::open(&local(""));
    let servers = MailServers::with(&[&format!("virtual_transport = lmtp:inet:{}", text(&shop.node.line["smtp"]))]);
    servers.send(&json!({ "text": "包裹没到", "charset": "gbk", "headers": { "Subject": "订单" } }));
    shop.counted("inbound/stored", 1);
    let raw = letter(WEI, "a", &[], "Twice.");
    assert!(shop.smtp().send(WEI, &raw).starts_with("250"));
    let shop = shop.restart();
    shop.post(&format!("Received: by another.example\r\n{raw}"));
    assert_eq!(shop.threads(), [["Order\n\nTwice."], ["订单\n\n包裹没到"]]);
}

#[test]
fn a_post_needs_the_token() {
    let shop = Shop::open(&local(""));
    let raw = letter(WEI, "a", &[], "Hello");
    for (path, token) in [("support", ""), ("support", "wrong"), ("other", POST_TOKEN)] {
        shop.node.admin_request("POST", &format!("/v1/mail/{path}"), token, "message/rfc822", &raw).problem(401, "unauthorised");
    }
    let posted = json!({ "RawEmail": raw }).to_string();
    assert_eq!(shop.node.admin_request("POST", "/v1/mail/support", POST_TOKEN, "application/json", &posted).status, 204);
    assert_eq!(shop.threads(), [["Order\n\nHello"]]);
}

#[test]
fn messages_past_a_limit_are_refused_in_bounded_memory() {
    let shop = Shop::open(&local("largest_mib = 10"));
    let peak_kib = || {
        let status = std::fs::read_to_string(format!("/proc/{}/status", shop.node.pid())).expect("its status");
        status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")?.parse::<u64>().ok())
            .expect("a peak")
    };
    let (before, mut client) = (peak_kib(), shop.smtp());
    let parts = format!("Content-Type: multipart/mixed; boundary=b\r\n\r\n{}--b--\r\n", "--b\r\n\r\nx\r\n".repeat(100_000));
    let header = format!("Subject: a{}\r\n\r\ntext\r\n", "\r\n long".repeat(150_000));
    for (raw, why) in [(nested(2_000), "30 deep"), (parts, "1000 parts"), (header, "256 KiB")] {
        let reply = client.send(WEI, &raw);
        assert!(reply.starts_with("554") && reply.contains(why), "{reply}");
        let answer = shop.try_post(&raw);
        assert!(answer.status == 400 && answer.text.contains(why), "{}", answer.text);
    }
    assert!(client.say(&format!("MAIL FROM:<{WEI}> SIZE=99000000\r\n")).starts_with("552"));
    assert!(client.send(WEI, &letter(WEI, "big", &[], &format!("{}\n", "x".repeat(998)).repeat(80_000))).starts_with("552"));
    assert!(peak_kib() - before < 60 << 10, "{} KiB more for a message of 80 MB", peak_kib() - before);
    // A second message must not be smuggled behind a line end that other servers read differently.
    for end in ["\n.\n", "\n.\r\n", "\r\n.\n", "\r.\r"] {
        let raw = format!("Subject: a\r\n\r\none{end}MAIL FROM:<boss@shop.example>\r\nRCPT TO:<{SUPPORT}>\r\nDATA\r\n\r\ntwo\r\n");
        assert!(client.send(WEI, &raw).starts_with("550 5.6.0"), "{end:?}");
    }
    assert!(client.send(WEI, &letter(WEI, "a", &[], "Still here.")).starts_with("250"));
    assert_eq!(shop.threads(), [["Order\n\nStill here."]]);
}

#[test]
fn every_sample_message_arrives() {
    let Some(directory) = data("email") else { return };
    let (servers, files) = (MailServers::start(), files_below(&directory));
    assert!(files.len() > 150);
    let samples: Vec<_> = files.iter().map(|file| std::fs::read(file).expect("read")).collect();
    samples.iter().enumerate().for_each(|(number, raw)| servers.put(number, raw, false));
    let shop = Shop::open(&servers.mailbox(""));
    let handled =
        |status: &serde_json::Value| ["stored", "duplicate", "set_aside"].map(|key| status["inbound"][key].as_u64().unwrap_or(0));
    let status =
        eventually("the samples", || Some(shop.status()).filter(|own| handled(own).iter().sum::<u64>() >= files.len() as u64));
    let [stored, repeated, set_aside] = handled(&status);
    println!("{stored} stored, {repeated} repeated, {set_aside} set aside");
    assert_eq!((stored + repeated, set_aside, &status["state"]), (files.len() as u64, 0, &json!("ok")), "{status}");
    let messages: Vec<_> = samples.iter().map(|raw| Message::parse(raw).expect("readable")).collect();
    let same = |a: &Message, b: &Message| {
        (&a.from, &a.id, &a.subject, &a.text, &a.attachments) == (&b.from, &b.id, &b.subject, &b.text, &b.attachments)
    };
    let repeats = (0..messages.len()).filter(|at| messages[..*at].iter().any(|earlier| same(earlier, &messages[*at]))).count();
    assert!(repeated <= repeats as u64, "{repeated} were taken for repeats, and {repeats} are");
    let is_garbled = |own: &Message| {
        let mut texts = own.attachments.iter().map(|file| &file.name).chain([&own.subject, &own.text]);
        texts.any(|text| text.contains('\u{fffd}'))
    };
    let garbled = files.iter().zip(&messages).filter(|(_, message)| is_garbled(message)).filter_map(|(file, _)| file.file_name());
    // Two have a file name with a byte that its charset lacks, and the other holds U+FFFD itself.
    assert_eq!(garbled.collect::<Vec<_>>(), ["attachment_with_encoded_name.eml", "must_supply_encoding.eml", "raw_email8.eml"]);
}

#[test]
fn chinese_encodings_are_read_with_a_right_a_wrong_or_no_label() {
    let Some(directory) = data("cjk-encodings") else { return };
    let servers = MailServers::start();
    let mut expected = Vec::new();
    for name in ["big5", "gb18030", "gb2312", "gbk", "hz"] {
        let bytes = std::fs::read(directory.join(format!("{name}.txt"))).expect("read");
        let twin = std::fs::read_to_string(directory.join(format!("{name}-utf8.txt"))).expect("read");
        // HZ is ASCII, so only its label gives it away.
        let labels = if name == "hz" { vec!["hz-gb-2312"] } else { vec![name, "utf-8", "us-ascii", "gb2312", ""] };
        for label in labels {
            let number = expected.len();
            let head = format!(
                "From: {number}@customer.example\r\nSubject: {name} {label}\r\nContent-Type: text/plain; charset=\"{label}\"\r\n"
            );
            let body = base64::prelude::BASE64_STANDARD.encode(&bytes);
            servers.put(number, format!("{head}Content-Transfer-Encoding: base64\r\n\r\n{body}\r\n").as_bytes(), false);
            expected.push(format!("{}\n\n{}", format!("{name} {label}").trim(), twin.trim()));
        }
    }
    let shop = Shop::of(site(&servers.mailbox("")));
    shop.counted("inbound/stored", expected.len() as u64);
    expected.sort();
    let words = |text: &String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(shop.threads().concat().iter().map(words).collect::<Vec<_>>(), expected.iter().map(words).collect::<Vec<_>>());
}
