//! TLS on the public listener, and a node behind a reverse proxy. The client is curl; other loopback addresses play other machines.

use super::configured::{Site, reload};
use crate::support::nginx::{EXAMPLE, Nginx, certify};
use crate::support::node::{Answer, Node, PATIENCE};
use crate::support::run::{tidegate, tidegate_in};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

pub const TLS: &str = "[http]\ncertificate_file = \"certificate.pem\"\nkey_file = \"key.pem\"\n";
const UPGRADE: [&str; 4] = [
    "-Hconnection: upgrade",
    "-Hupgrade: websocket",
    "-Hsec-websocket-version: 13",
    "-Hsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==",
];

/// The example configuration with further sections, and a certificate beside it.
pub fn site_with(sections: &str) -> Site {
    let site = Site::new();
    site.edit("tidegate.toml", "[[tenant]]", &format!("{sections}\n[[tenant]]"));
    certify(&site.path(""));
    site
}

#[derive(Clone)]
struct Curl {
    base: String,
    trusts: PathBuf,
    from: &'static str,
}

/// A response that is still arriving.
struct Open(Child, BufReader<ChildStdout>);

impl Curl {
    fn direct(site: &Site, node: &Node) -> Self {
        Self { base: node.base(), trusts: site.path("certificate.pem"), from: "127.0.0.1" }
    }

    fn through(nginx: &Nginx) -> Self {
        Self { base: nginx.base.clone(), trusts: nginx.dir.path().join("certificate.pem"), from: "127.0.0.2" }
    }

    fn command(&self, path: &str, options: &[&str]) -> Command {
        let mut curl = Command::new("curl");
        curl.args(["-sSN", "-D-", "--noproxy", "*", "--max-time", &PATIENCE.as_secs().to_string(), "--interface", self.from]);
        curl.arg("--cacert").arg(&self.trusts).args(["--oauth2-bearer", Site::ADMIN, "-Hcontent-type: application/json"]);
        curl.args(options).arg(format!("{}{path}", self.base));
        curl
    }

    fn connects(&self) -> bool {
        self.command("/healthz", &[]).output().expect("curl runs").status.success()
    }

    fn send(&self, path: &str, options: &[&str]) -> Answer {
        let output = self.command(path, options).output().expect("curl runs");
        assert!(output.status.success(), "{output:?}");
        let (head, text) = std::str::from_utf8(&output.stdout).expect("UTF-8").split_once("\r\n\r\n").expect("HTTP");
        Answer { status: head[9..12].parse().expect("a status"), headers: head.to_lowercase(), text: text.to_owned() }
    }

    fn open(&self, path: &str, options: &[&str]) -> Open {
        let mut child = self.command(path, options).stdout(Stdio::piped()).spawn().expect("curl runs");
        let output = BufReader::new(child.stdout.take().expect("piped"));
        Open(child, output)
    }

    /// The address that the audit records for this client.
    fn audited(&self, options: &[&str]) -> String {
        let page = self.send("/v1/audit?limit=1000", options).json();
        page["records"].as_array().and_then(|all| all.last()?["actor"]["from"].as_str()).expect("a record").to_owned()
    }

    /// The status of a new session for a page of this origin.
    fn session(&self, origin: &str, options: &[&str]) -> u16 {
        self.send("/v1/web/sessions", &[options, &[&format!("-Horigin: {origin}"), r#"-d{"inbox":"shop"}"#]].concat()).status
    }

    fn events(&self) -> Open {
        let mut events = self.open("/v1/tenants/1/events?types=contact.began", &[]);
        events.until("HTTP/1.1 200");
        events
    }

    fn begin_contact(&self) {
        let begun = self.send("/v1/tenants/1/conversations", &["-Hidempotency-key: 1", r#"-d{"account":1,"customer":"wei"}"#]);
        assert_eq!(begun.status, 201, "{}", begun.text);
    }
}

impl Open {
    #[track_caller]
    fn until(&mut self, text: &str) {
        assert!((&mut self.1).lines().map_while(Result::ok).any(|line| line.contains(text)), "the response has no {text}");
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        let _ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn a_certificate_is_replaced_without_closing_connections_and_a_broken_one_is_not_used() {
    let site = site_with(TLS);
    let node = site.start();
    let trusting = |file: &str| Curl { trusts: site.path(file), ..Curl::direct(&site, &node) };
    let copy = |from: &str, to: &str| fs::copy(site.path(from), site.path(to)).expect("copied");
    copy("certificate.pem", "first.pem");
    certify(&site.path("second"));
    certify(&site.path("third"));
    let [first, second, third] = ["first.pem", "second/certificate.pem", "third/certificate.pem"].map(trusting);
    let mut events = first.events();

    copy("second/certificate.pem", "certificate.pem");
    node.says("the previous certificate stays in use");
    node.says("the key does not belong to the certificate");
    reload(&node, "reload refused");
    assert!(first.send("/metrics", &[]).text.contains("\ntidegate_http_certificate_stale 1"));

    copy("second/key.pem", "key.pem");
    let began = Instant::now();
    while !second.connects() {
        assert!(began.elapsed() < PATIENCE, "the new files were not noticed");
        // Paces the attempts.
        std::thread::park_timeout(Duration::from_millis(100));
    }
    assert!(!first.connects());
    assert!(second.send("/metrics", &[]).text.contains("\ntidegate_http_certificate_stale 0"));

    let moved = TLS.replace("= \"", "= \"third/");
    site.edit("tidegate.toml", TLS, &moved);
    reload(&node, "reloaded: the TLS certificate");
    third.begin_contact();
    events.until("tidegate.contact.began.v1");

    site.edit("tidegate.toml", &moved, "");
    reload(&node, "[http] changed: this needs a restart");
    assert!(node.terminate().0.success());
}

#[test]
fn commands_and_websockets_work_over_tls_and_stalled_handshakes_are_closed() {
    let site = site_with(&format!("{TLS}client_timeout_s = 3"));
    let node = site.start();
    let (base, curl) = (node.base(), Curl::direct(&site, &node));
    let stalled = [&b""[..], b"\x16\x03\x01"].map(|sent| {
        let mut stream = TcpStream::connect(base.strip_prefix("https://").expect("HTTPS")).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).and_then(|()| stream.write_all(sent)).expect("sent");
        stream
    });
    curl.open("/v1/desk/ws", &[&UPGRADE[..], &[&format!("-Horigin: {base}")]].concat()).until("HTTP/1.1 101");
    let plain = base.replace("https", "http");
    assert_eq!([curl.session(&base, &[]), curl.session(&plain, &[])], [201, 403]);
    assert!(curl.send("/v1/openapi.json", &[]).json()["paths"].is_object(), "a long response arrives whole");

    let [token, certificate] = ["ops.token", "certificate.pem"].map(|name| site.path(name).display().to_string());
    let erase = |at: &str, environment: &[_]| tidegate_in(["erase", "name:wei", "--at", at, "--token-file", &token], environment);
    curl.begin_contact();
    erase(&plain, &[]).ends(1, &["this port uses TLS"]);
    assert!(erase(&base, &[]).err.contains("SSL_CERT_FILE"));
    erase(&base, &[("SSL_CERT_FILE", &certificate)]).ends(0, &[]);
    for mut stream in stalled {
        stream.read_to_end(&mut Vec::new()).expect("the node closes it");
    }
}

#[test]
fn mistakes_in_the_settings_are_named() {
    for (keys, message) in [
        ("key_file = 'key.pem'", "needs both certificate_file and key_file"),
        ("certificate_file = 'none.pem'\nkey_file = 'key.pem'", "none.pem: cannot be read"),
        ("certificate_file = 'key.pem'\nkey_file = 'key.pem'", "key.pem: expected certificates as PEM"),
        ("trusted_proxies = ['::1', '10.0.0.0/33']", "http.trusted_proxies: \"10.0.0.0/33\": expected an IP address"),
        ("public_url = 'chat.shop.example'", "http.public_url: expected"),
        ("public_url = 'https://shop.example/a;b'", "http.public_url: expected"),
    ] {
        let site = site_with(&format!("[http]\n{keys}"));
        tidegate(["config", "check", site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(3, &[message]);
    }
}

#[test]
fn forwarded_headers_count_only_from_a_trusted_proxy() {
    let site = site_with("[http]");
    let node = site.start();
    let proxy = Curl::direct(&site, &node);
    let stranger = Curl { from: "127.0.0.2", ..proxy.clone() };
    let headers = ["-Hx-forwarded-for: 192.0.2.7", "-Hx-forwarded-host: chat.example:443", "-Hx-forwarded-proto: https"];
    let seen = |curl: &Curl| {
        (
            curl.audited(&headers),
            ["https://chat.example", "http://chat.example:443", &node.base()].map(|page| curl.session(page, &headers)),
        )
    };
    assert_eq!(seen(&proxy), ("127.0.0.1".into(), [403, 403, 201]));
    node.says("add it to http.trusted_proxies");
    site.edit("tidegate.toml", "[http]", "[http]\ntrusted_proxies = ['127.0.0.0/31']");
    reload(&node, "reloaded: trusted proxies");
    assert_eq!(seen(&proxy), ("192.0.2.7".into(), [201, 403, 403]));
    assert_eq!(seen(&stranger), ("127.0.0.2".into(), [403, 403, 201]));
}

#[test]
fn events_arrive_through_an_nginx_with_default_settings() {
    let (site, mut nginx) = (Site::new(), Nginx::under(""));
    let node = site.start();
    let bare: Vec<_> = EXAMPLE.lines().filter(|line| !line.contains("proxy_") || line.contains("proxy_pass")).collect();
    nginx.start(&bare.join("\n"), &node.address());
    let curl = Curl::through(&nginx);
    let mut events = curl.events();
    curl.begin_contact();
    events.until("tidegate.contact.began.v1");
}

#[test]
fn the_nginx_example_works_at_the_root_and_under_a_sub_path() {
    for sub_path in ["", "/help/desk"] {
        let mut nginx = Nginx::under(sub_path);
        let site = site_with(&nginx.section());
        let node = site.start();
        nginx.start(EXAMPLE, &node.address());
        let (curl, origin) = (Curl::through(&nginx), nginx.base.strip_suffix(sub_path).expect("the origin"));
        assert_eq!(curl.audited(&["-Hx-forwarded-for: 192.0.2.7"]), "127.0.0.2");
        assert_eq!(curl.session(origin, &[]), 201);
        assert_eq!(curl.session("https://other.example", &["-Hx-forwarded-host: other.example"]), 403);
        curl.open("/v1/desk/ws", &[&UPGRADE[..], &[&format!("-Horigin: {origin}")]].concat()).until("HTTP/1.1 101");
        curl.open("/v1/wall/events", &[]).until("event: wall");
        assert!(curl.send("/desk", &["-L"]).text.contains("data-page=\"desk\""), "the redirect stays below the sub-path");
        for (directory, page) in [("/docs/", "api"), ("/", "problems"), ("/problems/", "busy")] {
            let text = curl.send(&format!("{directory}{page}"), &[]).text;
            assert!(!text.contains("href=\"/"), "{page} has a link to the host's root");
            for link in text.split("href=\"").skip(1).take(2).filter_map(|rest| rest.split('"').next()) {
                assert_eq!(curl.send(&format!("{directory}{link}"), &[]).status, 200, "{link} in {page}");
            }
        }

        let sign_in = |curl: &Curl, n: u8| {
            curl.send("/v1/auth/password", &[&format!("-Hx-forwarded-for: 192.0.2.{n}"), r#"-d{"login":"ada","password":"x"}"#])
                .status
        };
        assert!((0..15).any(|n| sign_in(&curl, n) == 429), "a client cannot choose its own address");
        assert_eq!(sign_in(&Curl { from: "127.0.0.3", ..curl }, 0), 401, "another client has its own attempts");
    }
}
