//! Requests, mail and calls that reach a node without their tenant, and regions.

use super::stand::{ADMIN, Plan, Stand};
use crate::serve::mail::Smtp;
use crate::serve::talk::soon;
use crate::support::node::{Answer, PATIENCE};
use crate::voice::phone::Phone;
use serde_json::{Value, json};
use std::io::{BufRead, ErrorKind};
use tidegate_harness::http::Request;

const POST_TOKEN: &str = "a-token-for-the-inbound-parse-service";

/// Each tenant has the mailbox `mailN` at `help@shopN.example`, and a line with the number 1555010N. Line 2 has a second trunk.
fn plan(edges: usize) -> Plan {
    let channels = |n: u32| {
        let trunks = if n == 2 { "'127.0.0.1', '127.0.0.2'" } else { "'127.0.0.1'" };
        format!(
            "[[tenant.email]]\nname = 'mail{n}'\naccount = 25\naddress = 'help@shop{n}.example'\nsmtp.listen = '127.0.0.1:0'\n\
             post_token_file = 'post.token'\nsend.directory = 'sent{n}'\nverify.trusted_header = 'mx.shop.example'\n\
             [[tenant.voice]]\nname = 'line{n}'\naccount = 50\nnumbers = ['+1555010{n}']\nsip.listen = '127.0.0.1:0'\n\
             [[tenant.voice.trunk]]\naddresses = [{trunks}]\n"
        )
    };
    Plan {
        tenants: [1, 2].map(|n| (n, channels(n))).into(),
        more: "[http]\ntrusted_proxies = ['127.0.0.1']\n".into(),
        beside: vec![("post.token".into(), POST_TOKEN.into())],
        ..Plan::of(&[1, 1], edges)
    }
}

fn letter(id: &str) -> String {
    format!(
        "From: {id}@customer.example\r\nTo: help@shop2.example\r\nMessage-ID: <{id}@customer.example>\r\nSubject: {id}\r\n\r\nHello\r\n"
    )
}

/// A mail client of a node that has given its sender.
fn smtp(stand: &Stand, name: &str) -> Smtp {
    let mut client = Smtp::connect(stand.node(name).line["smtp"].as_str().expect("an SMTP listener"));
    assert!(client.say("MAIL FROM:<wei@customer.example>\r\n").starts_with("250"));
    client
}

/// The status and the Contact of the answer to a call to line 2.
fn call(stand: &Stand, from: &str, name: &str) -> (u16, String) {
    let phone = Phone { remote: "<sip:15550102@shop.example>".to_owned(), ..Phone::at(from, 440.0) };
    let (_, response) = crate::voice::dial(stand.node(name), phone, "");
    (response.status(), response.header("Contact").to_owned())
}

fn conversations(stand: &Stand, name: &str, tenant: u32) -> usize {
    stand.get(name, &format!("/v1/tenants/{tenant}/conversations"))["conversations"].as_array().expect("a list").len()
}

#[tokio::test]
async fn any_node_takes_another_shards_requests_mail_and_calls() {
    let (mut plan, port) = (plan(1), tidegate_harness::lease_ports(1));
    plan.tenants.entry(2).or_default().push_str(&format!(
        "[[tenant.email]]\nname = 'apart'\naccount = 26\naddress = 'apart@shop2.example'\nsmtp.listen = '127.0.0.1:{port}'\n\
         send.directory = 'sent2'\nverify.trusted_header = 'mx.shop.example'\n"
    ));
    let mut stand = Stand::start(plan);
    let request = |method, path: &str| Request::new("node", method, path).close().timeout(PATIENCE);
    let (edge, other) = (stand.address("e1"), stand.address("s1a"));

    // An event stream stays open, and the owner audits the true client.
    let events = Request::unchunked("/v1/tenants/2/events?types=contact.began").bearer(ADMIN).timeout(PATIENCE);
    let mut events = events.open(&edge).expect("sent").lines();
    assert!(events.next().is_some_and(|status| status.expect("a status").contains(" 200 ")));
    let begin = request("POST", "/v1/tenants/2/conversations").bearer(ADMIN).header("idempotency-key", "first");
    let begin = begin.body(r#"{"account":1,"customer":"wei"}"#);
    let (first, again) = (begin.send(&other).expect("an answer"), begin.send(&edge).expect("an answer"));
    assert_eq!((first.status, again.header("idempotent-replay"), &again.body), (201, Some("true"), &first.body));
    assert!(events.any(|line| line.expect("a line").contains("contact.began")));
    let token = Request::new("node", "POST", "/v1/tenants/2/seats/1/token").header("connection", "close, tidegate-client");
    let token = token.timeout(PATIENCE).bearer(ADMIN).header("x-forwarded-for", "192.0.2.7");
    let token =
        token.header("tidegate-client", "192.0.2.66:1").header("tidegate-topic", "smtp").body("{}").send(&edge).expect("an answer");
    let audit = stand.get("s2a", "/v1/audit").to_string();
    assert!(audit.contains("192.0.2.7") && !audit.contains("192.0.2.66"), "{audit}");

    // The tenant is in a token or in a name. The owner refuses what it would refuse of its own clients.
    let desk = token.json()["token"].as_str().expect("a token").to_owned();
    for address in [&edge, &other] {
        let get = |path, token| Answer::of(address, "GET", path, token, "", "");
        assert!(get("/v1/desk/mailboxes", &desk).text.contains("mail2"));
        assert_eq!(get("/v1/web/inbox?inbox=shop2", "").json()["inbox"], "shop2");
        get("/v1/web/inbox?inbox=nobody", "").problem(404, "unknown-inbox");
        get("/v1/tenants/2/queues", "not-a-token").problem(401, "unauthorised");
        get("/v1/tenants/99/queues", ADMIN).problem(404, "unknown-tenant");
    }
    let huge = request("GET", "/v1/tenants/2/queues").bearer(ADMIN).header("x-filler", &"x".repeat(100_000));
    assert_eq!(huge.send(&edge).expect("an answer").status, 431);
    stand.ask("e1", "POST", "/v1/cells/1/lead", &json!({})).problem(404, "unknown");

    // Larger than what is kept for a retry, and than a stream's window.
    let mut page = stand.customer("e1", 2).await;
    let bytes = b"0123456789".repeat(30_000);
    let file = soon("an upload", page.upload("a.txt", "text/plain", bytes.clone())).await;
    soon("a file", page.send_file(&file)).await;
    assert!(soon("a download", page.download(&file.file)).await == bytes);

    let before = conversations(&stand, "s2a", 2);
    assert_eq!(Answer::of(&edge, "POST", "/v1/mail/mail2", POST_TOKEN, "message/rfc822", &letter("posted")).status, 204);
    let mut client = smtp(&stand, "s1a");
    for (address, reply) in [("nobody@shop2.example", "550"), ("Help+order@shop2.example", "250"), ("help@shop1.example", "250")] {
        assert_eq!(&client.say(&format!("RCPT TO:<{address}>\r\n"))[..3], reply, "{address}");
    }
    assert!(client.say("RCPT TO:<apart@shop2.example>\r\n").starts_with("451 4.3.5"), "a mailbox on another port");
    client.say("DATA\r\n");
    assert_eq!(client.say(&format!("{}.\r\n", letter("relayed"))), "250 2.0.0 Stored");
    assert_eq!((conversations(&stand, "s2a", 1), conversations(&stand, "s1a", 2)), (1, before + 2));

    let redirected = (302, format!("<sip:15550102@{}>", stand.node("s2a").line["sip"].as_str().expect("a SIP listener")));
    assert_eq!(call(&stand, "127.0.0.1", "s1a"), redirected);
    assert_eq!(call(&stand, "127.0.0.2", "s1a"), redirected, "a trunk that only the other shard knows");
    assert_eq!(call(&stand, "127.0.0.3", "s1a"), (403, String::new()));

    stand.ok("e1", "PUT", "/v1/tenants/2/sip-trace", &json!({ "line": "line2" }));
    let phone = Phone { remote: "<sip:15550102@shop.example>".to_owned(), ..Phone::new(0.0) };
    crate::voice::dial(stand.node("s2a"), phone, "").0.hangs_up();
    for name in ["e1", "s1a"] {
        let has = |path: &str, part| stand.ask(name, "GET", &format!("/v1/tenants/2/{path}"), &Value::Null).text.contains(part);
        stand.until("the call's record and trace", || has("calls?format=csv", "15550102") && has("sip-trace", "BYE sip:"));
    }

    // Without its shard, everything fails in a way that the sender retries, and the other tenant is served.
    stand.kill("s2a");
    let error = events.find_map(Result::err).map(|error| error.kind());
    assert!(matches!(error, None | Some(ErrorKind::ConnectionReset)), "the event stream must end: {error:?}");
    let refused = stand.ask("e1", "GET", "/v1/tenants/2/queues", &Value::Null);
    assert!(refused.status == 503 && refused.headers.contains("retry-after"), "{}", refused.text);
    assert!(smtp(&stand, "s1a").say("RCPT TO:<help@shop2.example>\r\n").starts_with("451"));
    assert_eq!(call(&stand, "127.0.0.1", "s1a").0, 503);
    stand.get("e1", "/v1/tenants/1/queues");
    stand.restart("s2a");
    stand.until("the edge to reach it again", || stand.ask("e1", "GET", "/v1/tenants/2/queues", &Value::Null).status == 200);
}

#[test]
fn another_region_names_the_right_address_and_carries_no_content() {
    let stand = Stand::start(Plan { regions: vec!["cn", "eu"], edge_regions: vec!["eu"], ..plan(1) });
    let desk = stand.ok("e1", "POST", "/v1/tenants/2/seats/1/token", &json!({}))["token"].as_str().expect("a token").to_owned();
    let (abroad, eu) = (stand.node("s1a"), format!("http://{}", stand.address("s2a")));
    for (method, path, token, body) in [
        ("GET", "/v1/tenants/2/conversations", ADMIN, String::new()),
        ("GET", "/v1/web/inbox?inbox=shop2", "", String::new()),
        ("GET", "/v1/desk/mailboxes", desk.as_str(), String::new()),
        ("POST", "/v1/mail/mail2", POST_TOKEN, letter("posted")),
        ("POST", "/v1/web/sessions", "", r#"{"inbox":"shop2"}"#.to_owned()),
    ] {
        let problem = abroad.admin_request(method, path, token, "", &body).problem(421, "wrong-region");
        assert_eq!((&problem["region"], &problem["location"]), (&json!("eu"), &json!(eu)), "{path}");
    }
    assert!(smtp(&stand, "s1a").say("RCPT TO:<help@shop2.example>\r\n").starts_with("451 4.4.4"));
    stand.until("a call to be redirected", || call(&stand, "127.0.0.1", "s1a").0 == 302);
    assert_eq!(conversations(&stand, "e1", 2), 0);
    stand.ask("e1", "GET", "/v1/tenants/1/conversations", &Value::Null).problem(421, "wrong-region");
    // Managing a tenant moves no content.
    stand.ok("s1a", "POST", "/v1/tenants/2/suspend", &json!({}));
    stand.node("e1").admin_request("GET", "/v1/desk/conversations", &desk, "", "").problem(403, "tenant-suspended");
}

mod nightly {
    use super::{POST_TOKEN, letter, plan};
    use crate::serve::shards::stand::{ADMIN, Plan, Stand};
    use crate::serve::talk::{meet, soon};
    use std::net::{SocketAddr, UdpSocket};
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::time::{Duration, Instant};

    const MEASURED: Duration = Duration::from_secs(10);

    /// Puts a relay between the only two nodes, and gives its count of bytes. The relay ends with that count.
    fn count_bytes(stand: &Stand) -> Arc<AtomicU64> {
        let relay = UdpSocket::bind("127.0.0.1:0").expect("a port");
        relay.set_read_timeout(Some(Duration::from_millis(100))).expect("a limit");
        for (own, other) in [("s1a", "s2a"), ("s2a", "s1a")] {
            let (file, listed) = (stand.path(&format!("{own}.toml")), format!("address = '{}'", stand.address(other)));
            let text = std::fs::read_to_string(&file).expect("read");
            assert!(text.contains(&listed), "{text}");
            let text = text.replace(&listed, &format!("address = '{}'", relay.local_addr().expect("bound")));
            std::fs::write(file, text).expect("written");
        }
        let [one, two]: [SocketAddr; 2] = ["s1a", "s2a"].map(|name| stand.address(name).parse().expect("an address"));
        let bytes = Arc::new(AtomicU64::new(0));
        let counted = Arc::downgrade(&bytes);
        std::thread::spawn(move || {
            let mut datagram = vec![0; 65_536];
            while let Some(counted) = counted.upgrade() {
                if let Ok((length, from)) = relay.recv_from(&mut datagram) {
                    counted.fetch_add(length as u64, Ordering::Relaxed);
                    drop(relay.send_to(&datagram[..length], if from == one { two } else { one }));
                }
            }
        });
        bytes
    }

    #[tokio::test]
    async fn bytes_between_regions_do_not_grow_with_load() {
        let mut stand = Stand::written(Plan { regions: vec!["cn", "eu"], ..plan(0) });
        let bytes = count_bytes(&stand);
        stand.start_missing();
        let mut desk = stand.desk("s2a", 2, 1).await;
        // Paces: the start's exchanges end, and then the idle rate is measured.
        tokio::time::sleep(MEASURED / 2).await;
        bytes.store(0, Ordering::Relaxed);
        // Paces: as above.
        tokio::time::sleep(MEASURED).await;
        let idle = bytes.swap(0, Ordering::Relaxed) as f64 / MEASURED.as_secs_f64();

        let (began, text, mut contacts) = (Instant::now(), "Where is my parcel? ".repeat(150), 0_u32);
        while began.elapsed() < MEASURED {
            let mut page = stand.customer("s2a", 2).await;
            let claim = meet(&mut page, &mut desk).await;
            soon("a message", page.send_text(&text)).await;
            soon("the end", desk.end(&claim.claim)).await;
            // The example policy may have no wrap-up for this queue.
            drop(desk.wrap_up(&claim.claim, "done").await);
            let mail = letter(&contacts.to_string()) + &text;
            for (method, path, token, body) in
                [("POST", "/v1/mail/mail2", POST_TOKEN, mail.as_str()), ("GET", "/v1/tenants/2/conversations", ADMIN, "")]
            {
                stand.node("s1a").admin_request(method, path, token, "", body).problem(421, "wrong-region");
            }
            contacts += 1;
            // Paces: the contacts, to stay within a desk's rate.
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        let seconds = began.elapsed().as_secs_f64();
        let (loaded, content) = (bytes.load(Ordering::Relaxed) as f64 / seconds, f64::from(contacts) * text.len() as f64 / seconds);
        println!("bytes a second between the regions: {idle:.0} when idle, {loaded:.0} with {content:.0} of messages in one");
        assert!(idle > 0.0 && content > idle / 2.0, "too little load to tell: {content:.0} bytes a second, {idle:.0} when idle");
        assert!(loaded <= idle * 1.2, "{loaded:.0} bytes a second under load, {idle:.0} when idle");
    }
}
