//! Mailboxes that are created, changed and deleted while the node runs.

use crate::serve::configured::Site;
use crate::serve::mail::chat::visitor;
use crate::serve::mail::{Smtp, WEI, files_below, letter, threads};
use crate::serve::talk::{soon, take};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::mail::{MailServers, PASSWORD, SUPPORT, eventually};
use crate::support::node::{Node, PATIENCE, signal};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use tidegate_harness::lease_ports;

const ADMIN: &str = Site::ADMIN;
pub(super) const MAILBOX: &str = "~/resources/email/support";
/// Mailboxes reach this machine, and nothing else.
pub(super) const LOOPBACK: &str = "\n[resources]\npublic_addresses = false\nnetworks = ['127.0.0.1']\n";
const POST_TOKEN: &str = "a-token-for-the-inbound-parse-service";

/// The example's site, with more at the end of its configuration.
fn site(more: &str) -> Site {
    let site = Site::new();
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    std::fs::write(site.path("tidegate.toml"), config + more).expect("written");
    site
}

/// A mailbox at Dovecot and Postfix, without a way to log in.
pub(crate) fn at(servers: &MailServers) -> Value {
    let read = |name| std::fs::read_to_string(servers.path(name)).expect("read");
    json!({
        "settings": {
            "address": SUPPORT, "ca_file": "ca.pem", "verify": { "trusted_header": "mx.shop.example" },
            "dkim": { "selector": "tide", "key_file": "dkim" },
            "imap": { "server": format!("imap://127.0.0.1:{}", servers.imap), "poll_s": 1 },
            "send": { "server": format!("smtp://127.0.0.1:{}", servers.submission), "retry_s": 1 },
        },
        "secrets": { "dkim": read("key.pem") },
        "files": { "ca.pem": { "text": read("certificate.pem") } },
    })
}

/// A mailbox that takes mail over HTTP.
fn posted(address: &str, relay: &Relay) -> Value {
    let send = json!({ "server": format!("smtp://127.0.0.1:{}", relay.port) });
    json!({ "settings": { "address": address, "post_token_file": "token", "send": send }, "secrets": { "token": POST_TOKEN } })
}

fn post(node: &Node, mailbox: &str, id: &str) -> u16 {
    node.admin_request("POST", &format!("/v1/mail/{mailbox}"), POST_TOKEN, "message/rfc822", &letter(WEI, id, &[], id)).status
}

/// The mailbox `support` in a node's status.
pub(super) fn support(status: &Value) -> Value {
    status["accounts"].as_array().into_iter().flatten().find(|one| one["name"] == "support").cloned().unwrap_or_default()
}

#[track_caller]
fn await_status(node: &Node, pointer: &str, wanted: impl Into<Value>) -> Value {
    let wanted = wanted.into();
    let is_reached = |status: &Value| status.pointer(pointer) == Some(&wanted);
    eventually(&format!("{pointer} = {wanted}"), || Some(support(&get(node, ADMIN, "status"))).filter(is_reached))
}

fn letters(node: &Node, tenant: u32) -> Vec<Vec<String>> {
    threads(|path| get(node, ADMIN, &path.replace("/v1/tenants/1", &format!("tenants/{tenant}"))))
}

#[track_caller]
pub(super) fn assert_not_below(directory: &Path, secret: &str) {
    for file in files_below(directory) {
        assert!(!String::from_utf8_lossy(&std::fs::read(&file).unwrap_or_default()).contains(secret), "{}", file.display());
    }
}

/// A submission server that takes a message when it is told to, and refuses every login by repeating it.
struct Relay {
    port: u16,
    messages: Receiver<String>,
    accept: SyncSender<()>,
}

impl Relay {
    fn start() -> Self {
        let socket = TcpListener::bind("127.0.0.1:0").expect("a port");
        let (port, (arrived, messages), (accept, accepted)) =
            (socket.local_addr().expect("an address").port(), sync_channel(16), sync_channel(16));
        let serve = move |mut stream: TcpStream| -> Option<()> {
            let mut lines = BufReader::new(stream.try_clone().ok()?).lines().map_while(Result::ok);
            let mut reply = "220 relay".to_owned();
            loop {
                stream.write_all(format!("{reply}\r\n").as_bytes()).ok()?;
                reply = match lines.next()? {
                    line if line.starts_with("EHLO") => "250-relay\r\n250 AUTH PLAIN".to_owned(),
                    line if line.starts_with("AUTH") => format!("535 5.7.8 refused: {line}"),
                    line if line == "DATA" => {
                        stream.write_all(b"354 go on\r\n").ok()?;
                        arrived.send(lines.by_ref().take_while(|line| line != ".").collect::<Vec<_>>().join("\n")).ok()?;
                        accepted.recv().ok().map(|()| "250 taken".to_owned())?
                    }
                    _ => "250 ok".to_owned(),
                };
            }
        };
        std::thread::spawn(move || socket.incoming().flatten().for_each(|stream| _ = serve(stream)));
        Self { port, messages, accept }
    }

    fn next(&self) -> String {
        self.messages.recv_timeout(PATIENCE).expect("a message")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mailbox_is_tested_created_changed_and_deleted_without_losing_or_repeating_mail() {
    let (servers, site) = (MailServers::start(), site(LOOPBACK));
    let (node, mut mailbox) = (site.start(), at(&servers));
    let test = |body: &Value| ok(&node, ADMIN, "POST", &format!("{MAILBOX}/test"), body.clone());
    (mailbox["settings"]["password_file"], mailbox["secrets"]["password"]) = (json!("password"), json!("wrong-horse"));
    let tried = test(&mailbox);
    let refusals = tried.to_string().matches("the login was refused").count();
    assert_eq!((&tried["ok"], refusals), (&json!(false), 2), "{tried}");
    mailbox["secrets"]["password"] = json!(PASSWORD);
    let tried = test(&mailbox);
    assert!(tried["ok"] == true && tried.to_string().contains("messages in the folder: 0"), "{tried}");

    servers.put(1, letter(WEI, "a", &[], "One.").as_bytes(), false);
    ok(&node, ADMIN, "PUT", MAILBOX, mailbox.clone());
    await_status(&node, "/inbound/stored", 1);
    ok(&node, ADMIN, "PUT", MAILBOX, json!({ "settings": mailbox["settings"], "secrets": { "password": "wrong-horse" } }));
    await_status(&node, "/state", "failing");
    // A mailbox that had lost its position would skip this one, which somebody has read.
    servers.put(2, letter("li@customer.example", "b", &[], "Two.").as_bytes(), true);
    mailbox["settings"]["signature"] = json!("The new signature");
    ok(&node, ADMIN, "PUT", MAILBOX, mailbox);
    assert_eq!(await_status(&node, "/inbound/stored", 2)["state"], "ok");
    assert_eq!(letters(&node, 1), [["Order\n\nOne."], ["Order\n\nTwo."]]);

    let mut desk = node.desk("Chen").await;
    let claim = take(&mut desk).await.claim;
    soon("a reply", desk.send_text(&claim, "It ships today.")).await;
    let got = servers.read(WEI, 1);
    assert!(text(&got["text"]).contains("The new signature") && got["dkim"] == true, "{got}");

    ok(&node, ADMIN, "DELETE", MAILBOX, Value::Null);
    eventually("the end of its IMAP connection", || (!servers.doveadm(&["who"]).contains(SUPPORT)).then_some(()));
    assert_eq!(support(&get(&node, ADMIN, "status")), Value::Null);
    drop(desk);
    assert!(!node.terminate().1.contains("-horse"));
    assert_not_below(&site.path("data"), "-horse");
}

#[test]
fn a_suspended_tenants_mail_waits_in_its_folder_and_the_mailbox_stays_healthy() {
    let (servers, site) = (MailServers::start(), site(LOOPBACK));
    let (node, mut mailbox) = (site.start(), at(&servers));
    (mailbox["settings"]["password_file"], mailbox["secrets"]["password"]) = (json!("password"), json!(PASSWORD));
    ok(&node, ADMIN, "PUT", MAILBOX, mailbox);
    servers.put(1, letter(WEI, "1", &[], "Before.").as_bytes(), false);
    await_status(&node, "/inbound/stored", 1);
    ok(&node, ADMIN, "POST", "~/suspend", json!({}));
    servers.put(2, letter(WEI, "2", &[], "During.").as_bytes(), false);
    await_status(&node, "/inbound/deferred", 1);
    ok(&node, ADMIN, "POST", "~/resume", json!({}));
    let status = await_status(&node, "/inbound/stored", 2);
    assert_eq!(json!([status["state"], status["last_error"]]), json!(["ok", null]), "{status}");
}

#[test]
fn a_mailbox_that_is_created_again_takes_only_what_came_since() {
    let (servers, site) = (MailServers::start(), site(LOOPBACK));
    let (node, mut mailbox) = (site.start(), at(&servers));
    (mailbox["settings"]["password_file"], mailbox["secrets"]["password"]) = (json!("password"), json!(PASSWORD));
    let mut all = Vec::new();
    for (number, existing) in [(1, "unread"), (2, "unread"), (3, "all")] {
        let text = format!("Letter {number}.");
        servers.put(number, letter(WEI, &number.to_string(), &[], &text).as_bytes(), false);
        all.push(vec![format!("Order\n\n{text}")]);
        mailbox["settings"]["imap"]["existing"] = json!(existing);
        let account = ok(&node, ADMIN, "PUT", MAILBOX, mailbox.clone())["settings"]["account"].take();
        let note = site.path(&format!("data/accounts/1-{account}.note"));
        let position = format!("\"next_uid\":{}", number + 1);
        eventually("its position", || String::from_utf8_lossy(&std::fs::read(&note).ok()?).contains(&position).then_some(()));
        assert_eq!(letters(&node, 1), all);
        ok(&node, ADMIN, "DELETE", MAILBOX, Value::Null);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_that_is_being_sent_during_a_change_leaves_once() {
    let (relay, site) = (Relay::start(), site(LOOPBACK));
    let (node, mut mailbox) = (site.start(), posted(SUPPORT, &relay));
    ok(&node, ADMIN, "PUT", MAILBOX, mailbox.clone());
    assert_eq!(post(&node, "support", "a"), 204);
    let mut desk = node.desk("Chen").await;
    let claim = take(&mut desk).await.claim;
    soon("a reply", desk.send_text(&claim, "First reply")).await;
    assert!(relay.next().contains("First reply"));
    mailbox["settings"]["signature"] = json!("Changed");
    ok(&node, ADMIN, "PUT", MAILBOX, mailbox.clone());
    relay.accept.send(()).expect("it waits");
    soon("a reply", desk.send_text(&claim, "Second reply")).await;
    let second = relay.next();
    assert!(second.contains("Second reply") && second.contains("Changed"), "{second}");
    relay.accept.send(()).expect("it waits");
    await_status(&node, "/replies/sent", 2);

    (mailbox["settings"]["password_file"], mailbox["secrets"]["password"]) = (json!("password"), json!(PASSWORD));
    ok(&node, ADMIN, "PUT", MAILBOX, mailbox);
    soon("a reply", desk.send_text(&claim, "Third reply")).await;
    let status = await_status(&node, "/state", "failing");
    assert!(text(&status["last_error"]["message"]).contains("AUTH PLAIN <secret>"), "{status}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_inbox_mails_unseen_replies_from_the_moment_that_it_names_a_mailbox() {
    let (relay, site) = (Relay::start(), site(LOOPBACK));
    let node = site.start();
    ok(&node, ADMIN, "PUT", MAILBOX, posted(SUPPORT, &relay));
    let inbox = json!({ "settings": { "queue": "support", "email": { "mailbox": "support", "delay_s": 1 } } });
    ok(&node, ADMIN, "PUT", "~/resources/inbox/help", inbox);
    visitor(&node, json!({ "email": WEI })).await.close().await;
    let mut desk = node.desk("Chen").await;
    let claim = take(&mut desk).await.claim;
    soon("a reply", desk.send_text(&claim, "Which size?")).await;
    let sent = relay.next();
    assert!(sent.contains("Which size?") && sent.contains(WEI), "{sent}");
    ask(&node, ADMIN, "DELETE", MAILBOX, Value::Null).problem(409, "resource-in-use");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_address_from_before_the_mailbox_gets_the_replies_since_the_visitor_last_wrote() {
    let (relay, site) = (Relay::start(), site(LOOPBACK));
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/resources/inbox/help", json!({ "settings": { "queue": "support" } }));
    let mut page = visitor(&node, json!({ "email": WEI })).await;
    let mut desk = node.desk("Chen").await;
    let claim = take(&mut desk).await.claim;
    soon("a reply", desk.send_text(&claim, "Which size?")).await;
    soon("an answer", page.send_text("Medium.")).await;
    page.close().await;
    ok(&node, ADMIN, "PUT", MAILBOX, posted(SUPPORT, &relay));
    let inbox = json!({ "settings": { "queue": "support", "email": { "mailbox": "support", "delay_s": 1 } } });
    ok(&node, ADMIN, "PUT", "~/resources/inbox/help", inbox);
    soon("a reply", desk.send_text(&claim, "It ships today.")).await;
    let sent = relay.next();
    assert!(sent.contains("It ships today.") && sent.contains(WEI) && !sent.contains("Which size?"), "{sent}");
}

#[test]
fn tenants_share_the_listener_and_keep_their_addresses_and_mail_apart() {
    let (relay, listener) = (Relay::start(), format!("127.0.0.1:{}", lease_ports(1)));
    let site = site(&format!("\n[[tenant]]\nid = 2\npolicy = 'policy.toml'\n{LOOPBACK}smtp.listen = '{listener}'\n"));
    let (node, other) = (site.start(), "tenants/2/resources/email/other");
    ok(&node, ADMIN, "PUT", MAILBOX, posted(SUPPORT, &relay));
    let mut smtp = Smtp::connect(&listener);
    assert_eq!(smtp.say("HELO customer.example\r\n"), "250 localhost");
    for taken in ["Support@Shop.example", "support+sales@shop.example"] {
        let mut mailbox = posted("help@other.example", &relay);
        mailbox["settings"]["aliases"] = json!([taken]);
        ask(&node, ADMIN, "PUT", other, mailbox).problem(409, "already-taken");
    }
    ok(&node, ADMIN, "PUT", other, posted("help@other.example", &relay));

    // To a tenant, another tenant's mailbox is a customer like any other.
    assert!(smtp.send("help@other.example", &letter("help@other.example", "a", &[], "One.")).starts_with("250"));
    assert_eq!(post(&node, "other", "b"), 204);
    assert_eq!(
        (letters(&node, 1), letters(&node, 2)),
        (vec![vec!["Order\n\nOne.".to_owned()]], vec![vec!["Order\n\nb".to_owned()]])
    );
    let token = node.line["agents"]
        .as_array()
        .and_then(|all| all.iter().find(|one| one["name"] == "Chen"))
        .map(|chen| text(&chen["token"]));
    let listed = get(&node, &token.expect("a token"), "desk/mailboxes");
    assert_eq!(
        listed["mailboxes"].as_array().map(|all| all.iter().map(|one| text(&one["name"])).collect()),
        Some(vec!["support".to_owned()])
    );

    ok(&node, ADMIN, "DELETE", MAILBOX, Value::Null);
    assert_eq!(post(&node, "support", "c"), 401);
    smtp.say(&format!("MAIL FROM:<{WEI}>\r\n"));
    assert!(smtp.say(&format!("RCPT TO:<{SUPPORT}>\r\n")).starts_with("550"));
    assert!(smtp.say("RCPT TO:<help@other.example>\r\n").starts_with("250"));
    ok(&node, ADMIN, "PUT", other, posted(SUPPORT, &relay));
    assert!(smtp.say(&format!("RCPT TO:<{SUPPORT}>\r\n")).starts_with("250"));
}

#[test]
fn a_mailbox_from_the_api_reaches_no_file_listener_or_address_that_it_is_not_given() {
    let (site, socket) = (site("\n[resources]\npublic_addresses = false\n"), TcpListener::bind("127.0.0.1:0").expect("a port"));
    let (node, port) = (site.start(), socket.local_addr().expect("an address").port());
    let named = json!({
        "settings": {
            "address": SUPPORT, "password_file": "password", "imap": { "server": format!("imap://localhost:{port}") },
            "send": { "server": format!("smtp://localhost:{port}") },
        },
        "secrets": { "password": PASSWORD },
    });
    let oauth =
        |host: &str| json!({ "token_url": format!("http://{host}:{port}"), "client_id": "a", "client_secret_file": "password" });
    let file = site.path("ops.token");
    let faults = [
        ("password_file", json!(file), "password_file"),
        ("post_token_file", json!("ops.token"), "post_token_file"),
        ("ca_file", json!(file), "ca_file"),
        ("dkim", json!({ "selector": "a", "key_file": file }), "dkim/key_file"),
        ("send", json!({ "directory": site.path("sent") }), "send/directory"),
        ("smtp", json!({ "listen": "127.0.0.1:0" }), "smtp"),
        ("imap", json!({ "server": format!("imap://127.0.0.1:{port}") }), "imap/server"),
        ("send", json!({ "server": format!("smtp://127.0.0.1:{port}") }), "send/server"),
        ("verify", json!({ "dns_server": format!("127.0.0.1:{port}") }), "verify/dns_server"),
        ("oauth", oauth("127.0.0.1"), "oauth/token_url"),
    ];
    for (key, value, field) in faults {
        let mut mailbox = named.clone();
        mailbox["settings"][key] = value;
        let problem = ask(&node, ADMIN, "PUT", MAILBOX, mailbox).problem(422, "invalid-resource");
        let errors = problem["errors"].as_array().expect("errors");
        assert!(errors.iter().any(|error| error["field"] == format!("/settings/{field}")), "{field}: {problem}");
    }

    // A name is judged by the address that it has when it is used.
    let mut with_oauth = named.clone();
    with_oauth["settings"].as_object_mut().expect("settings").remove("password_file");
    with_oauth["settings"]["oauth"] = oauth("localhost");
    for (mailbox, refusals) in [(named, 2), (with_oauth, 1)] {
        let tried = ok(&node, ADMIN, "POST", &format!("{MAILBOX}/test"), mailbox);
        assert_eq!(tried.to_string().matches("does not allow connections").count(), refusals, "{tried}");
    }
    socket.set_nonblocking(true).expect("set");
    assert!(socket.accept().is_err(), "nothing has connected");
}

#[test]
fn a_reload_adds_moves_and_removes_a_mailbox_with_its_listener() {
    let (site, port) = (site("\n# Mailboxes\n"), lease_ports(2));
    let (node, [first, second]) = (site.start(), [port, port + 1].map(|port| format!("127.0.0.1:{port}")));
    let table =
        format!("[[tenant.email]]\nname = 'support'\naccount = 25\naddress = '{SUPPORT}'\nsend.directory = 'sent'\nsmtp.listen = ");
    let reload = |from: &str, to: &str, (address, is_open): (&str, bool)| {
        site.edit("tidegate.toml", from, to);
        signal("HUP", &node.pid());
        eventually(address, || (TcpStream::connect(address).is_ok() == is_open).then_some(()));
    };
    reload("# Mailboxes", &format!("{table}'{first}'"), (&first, true));
    eventually("the first letter", || {
        Smtp::connect(&first).send(WEI, &letter(WEI, "a", &[], "One.")).starts_with("250").then_some(())
    });
    reload(&first, &second, (&first, false));
    assert!(Smtp::connect(&second).send(WEI, &letter(WEI, "b", &[], "Two.")).starts_with("250"));
    assert_eq!(letters(&node, 1), [["Order\n\nOne."], ["Order\n\nTwo."]]);
    ask(&node, ADMIN, "POST", &format!("{MAILBOX}/authorize"), Value::Null).problem(409, "declared-in-file");
    reload(&format!("{table}'{second}'"), "", (&second, false));
}

#[test]
fn two_tenants_name_a_mailbox_alike_and_each_gets_its_own_mail() {
    let relay = Relay::start();
    let site = site(&format!("\n[[tenant]]\nid = 2\npolicy = 'policy.toml'\n{LOOPBACK}"));
    let node = site.start();
    let second = "tenants/2/resources/email/support";
    assert_eq!(ok(&node, ADMIN, "PUT", MAILBOX, posted(SUPPORT, &relay))["settings"]["public_id"], Value::Null);
    assert_eq!(ok(&node, ADMIN, "PUT", second, posted("help@other.example", &relay))["settings"]["public_id"], "support.2");
    assert_eq!([post(&node, "support", "first"), post(&node, "support.2", "second")], [204; 2]);
    assert_eq!([letters(&node, 1), letters(&node, 2)], [[["Order\n\nfirst"]], [["Order\n\nsecond"]]]);

    let mut taken = posted("help@other.example", &relay);
    taken["settings"]["public_id"] = json!("support");
    ask(&node, ADMIN, "PUT", second, taken).problem(409, "already-taken");
    // Links in sent mail have the id, so it stays when the name is free again.
    ok(&node, ADMIN, "DELETE", MAILBOX, Value::Null);
    assert_eq!(ok(&node, ADMIN, "PUT", second, posted("help@other.example", &relay))["settings"]["public_id"], "support.2");
    node.terminate();
    let node = site.start();
    assert_eq!(post(&node, "support.2", "third"), 204);
}
