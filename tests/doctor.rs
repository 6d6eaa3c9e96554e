//! `tidegate doctor` against real servers. What needs a machine of its own is in `guides/test_doctor.py`.

use crate::support::mail::{MailServers, PASSWORD, SUPPORT};
use crate::support::node::{Node, Serve};
use crate::support::postgres::Postgres;
use crate::support::run::tidegate_in;
use crate::support::sip::{Program, until};
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;
use tidegate_harness::lease_ports;
use tidegate_model_client::standin::{Play, Standin};

const WRONG: &str = "a-wrong-secret";

struct Site(tempfile::TempDir);

struct Report(Value);

impl Site {
    fn new() -> Self {
        let site = Self(tempfile::tempdir().expect("a directory"));
        site.write("policy.toml", tidegate_server::config::EXAMPLE_POLICY);
        site.write("right", PASSWORD);
        site.write("wrong", WRONG);
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect("written");
    }

    /// With the configuration that was last checked.
    fn start(&self) -> Node {
        Serve::on(&self.path("data")).arg("-c").arg(self.path("tidegate.toml")).start()
    }

    /// Checks a configuration that ends in `tables`.
    #[track_caller]
    fn doctor(&self, tables: &str, code: i32) -> Report {
        let head = "listen = '127.0.0.1:0'\ndata_dir = 'data'\nsegment_mib = 1\nprefault_mib = 0\n[[tenant]]\nid = 1\npolicy = 'policy.toml'";
        self.write("tidegate.toml", &format!("{head}\n{tables}"));
        let dir = self.0.path().to_str().expect("UTF-8");
        // This path has no `timedatectl`, which would ask the machine's own service.
        let ran = tidegate_in(["doctor", "--json", "--timeout=120", "-c", &format!("{dir}/tidegate.toml")], &[("PATH", dir)])
            .ends(code, &[]);
        let printed = format!("{}{}", ran.out, ran.err);
        assert!(!printed.contains(PASSWORD) && !printed.contains(WRONG), "{printed}");
        Report(serde_json::from_str(&ran.out).expect("JSON"))
    }
}

impl Report {
    /// `head` is a finding's status, check and subject.
    #[track_caller]
    fn has(&self, head: &str, words: &str) -> &Self {
        let head_of = |finding: &Value| ["status", "check", "subject"].map(|key| finding[key].as_str().expect(key)).join(" ");
        let mut findings = self.0["findings"].as_array().expect("findings").iter();
        assert!(
            findings.any(|one| head_of(one).trim_end() == head && one.to_string().contains(words)),
            "{head}, {words}: {:#}",
            self.0
        );
        self
    }
}

#[test]
fn mailboxes_from_the_file_and_the_api_sign_in_and_send_nothing() {
    let (servers, site) = (MailServers::start(), Site::new());
    let (good, password) = (servers.mailbox(""), servers.path("password").display().to_string());
    site.doctor(&good, 0)
        .has("ok mail 1/support/imap", "signed in")
        .has("ok mail 1/support/send", "accepts")
        .has("not_checked mail 1/support/send", "from an outside address");
    let (plain, tls) = (format!("imap://127.0.0.1:{}", servers.imap), format!("imaps://127.0.0.1:{}", servers.imaps));
    site.doctor(&good.replace("ca_file", "# ca_file").replace(&plain, &tls), 1).has("failed mail 1/support/imap", "ca_file");
    let oauth =
        format!("oauth = {{ token_url = 'http://127.0.0.1:{}/', client_id = 'a', refresh_token_file = 'right' }}", lease_ports(1));
    site.doctor(&servers.mailbox(&oauth).replace("password_file", "# "), 0).has("not_checked mail 1/support", "refresh token");

    let (closed, open) =
        ("[resources]\npublic_addresses = false", "[resources]\npublic_addresses = false\nnetworks = ['127.0.0.1']");
    site.doctor(open, 0);
    let node = site.start();
    let mailbox = json!({
        "settings": {
            "address": SUPPORT, "ca_file": "ca", "password_file": "password",
            "imap": { "server": format!("imap://127.0.0.1:{}", servers.imap) },
            "send": { "server": format!("smtp://127.0.0.1:{}", servers.submission) },
        },
        "secrets": { "password": PASSWORD },
        "files": { "ca": { "text": fs::read_to_string(servers.path("certificate.pem")).expect("read") } },
    });
    let made =
        node.admin_request("PUT", "/v1/tenants/1/resources/email/help", &node.admin(), "application/json", &mailbox.to_string());
    assert_eq!(made.status, 201, "{}", made.text);
    site.doctor(open, 0).has("ok mail 1/help/imap", "").has("ok mail 1/help/send", "");
    site.doctor(closed, 1)
        .has("failed resources 1/email/help", "does not allow")
        .has("failed resources 1/email/help", "[resources]");
    node.kill();

    // Last, because Dovecot delays the logins after a wrong one.
    site.doctor(&good.replace(&password, "wrong"), 1)
        .has("failed mail 1/support/imap", "refused")
        .has("failed mail 1/support/send", "refused");
    assert!(servers.received(SUPPORT).is_empty());
}

#[test]
fn postgres_is_checked_for_login_rights_schema_and_clock() {
    let (server, site) = (Postgres::new(), Site::new());
    let user = |name: &str| format!("[history]\nurl = '{}'", server.url().replace("tidegate@", &format!("{name}:{WRONG}@")));
    let has_tables = || server.query("SELECT count(to_regclass('schema_version'))").trim() == "1";
    site.doctor(&user("guest"), 1).has("failed database", "check the user");
    server.query("CREATE USER guest");
    site.doctor(&user("guest"), 1).has("failed database", "let the user own");
    site.doctor(&user("tidegate"), 0).has("ok database", "may create").has("ok clock database", "");
    assert!(!has_tables());
    let node = site.start();
    until("the tables", || has_tables().then_some(()));
    site.doctor(&user("tidegate"), 0).has("ok database", "is current");
    until("a stored entry", || (server.query("SELECT count(*) FROM log_cursor WHERE seq > 0").trim() == "1").then_some(()));
    node.kill();
    server.query("UPDATE log_cursor SET seq = seq + 100000");
    site.doctor(&user("tidegate"), 1).has("failed database", "is newer");
    server.query("UPDATE log_cursor SET seq = seq - 100000");
    server.query("GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO guest");
    site.doctor(&user("guest"), 1).has("failed database", "lacks DELETE");
    server.query("GRANT ALL ON ALL TABLES IN SCHEMA public TO guest; ALTER USER guest CONNECTION LIMIT 5");
    site.doctor(&user("guest"), 0).has("warning database connections", "5 connection(s), and up to 9");
    server.query("ALTER USER guest CONNECTION LIMIT 1");
    site.doctor(&user("guest"), 1);
    server.query("DELETE FROM schema_version WHERE version > 1");
    site.doctor(&user("tidegate"), 0).has("warning database", "will upgrade");
    server.query(
        "CREATE FUNCTION public.clock_timestamp() RETURNS timestamptz RETURN now() - interval '1 hour';
         ALTER USER tidegate SET search_path = public, pg_catalog",
    );
    site.doctor(&user("tidegate"), 1).has("failed clock database", "by -3");
    server.query("INSERT INTO schema_version VALUES (999)");
    site.doctor(&user("tidegate"), 1).has("failed database", "upgrade the node");
    server.stop();
    site.doctor(&user("tidegate"), 1).has("failed database", "that the server runs");
}

#[test]
fn a_trunk_signs_in_at_kamailio_without_a_call_or_a_binding() {
    let (site, port, dir) = (Site::new(), lease_ports(2), tempfile::tempdir().expect("a directory"));
    let modules = ["sl", "pv", "textops", "auth"].map(|name| format!("loadmodule \"{name}.so\"\n")).concat();
    let config = format!(
        r#"listen=udp:127.0.0.1:{port}
        listen=tcp:127.0.0.1:{port}
        children=1
        auto_aliases=no
        {modules}request_route {{
          if (is_method("OPTIONS")) sl_send_reply("200", "OK");
          else if (!is_method("REGISTER") || is_present_hf("Contact")) sl_send_reply("500", "This would change something");
          else if (pv_www_authenticate("carrier", "{PASSWORD}", "0")) sl_send_reply("200", "OK");
          else www_challenge("carrier", "1");
        }}
        "#
    );
    fs::write(dir.path().join("proxy.cfg"), config).expect("written");
    let _carrier = Program::start(dir, "/usr/sbin/kamailio", "-f DIR/proxy.cfg -DD -E -Y DIR -w DIR");
    until("Kamailio", || std::net::TcpStream::connect(("127.0.0.1", port)).ok());
    let (server, closed) = (format!("server = 'sip:127.0.0.1:{port}'"), port + 1);
    let line = format!(
        "[[tenant.voice]]\nname = 'line'\naccount = 50\nnumbers = ['100']\nsip.listen = '127.0.0.1:0'\ntrunk = [
            {{ name = 'right', {server}, register = true, username = 'a', password_file = 'right' }},
            {{ name = 'wrong', {server}, register = true, username = 'b', password_file = 'wrong' }},
            {{ name = 'plain', {server} }},
            {{ name = 'down', server = 'sip:127.0.0.1:{closed};transport=tcp' }},
            {{ name = 'inbound', addresses = ['127.0.0.1'] }},
        ]"
    );
    site.doctor(&line, 1)
        .has("ok trunk 1/line/right", "accepts the login")
        .has("failed trunk 1/line/wrong", "wrong username or password")
        .has("ok trunk 1/line/plain", "200")
        .has("not_checked service 1/voice/line", "do not register")
        .has("failed trunk 1/line/down", "firewall")
        .has("not_checked trunk 1/line/inbound", "call the line");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_model_is_asked_and_a_key_that_it_repeats_is_not_printed() {
    let (site, model) = (Site::new(), Standin::listen(([127, 0, 0, 1], 0).into()).await.expect("a port"));
    site.write("policy.toml", include_str!("../examples/ai/policy.toml"));
    site.write("faq.toml", include_str!("../examples/faq/shop.en.toml"));
    let agent = format!(
        "[[tenant.ai]]\nseat = 9\nname = 'Bot'\nfaq = ['faq.toml']\npeople = 'people'\nmodel = {{ address = '{}', model = 'any', key_file = 'right' }}",
        model.address()
    );
    model.play([Play::saying("For 17 days [1].", Duration::ZERO), Play::saying("It goes back [1].", Duration::ZERO)]);
    site.doctor(&agent, 0).has("ok model 1/Bot/model", "answered");
    model
        .play([Play::ErrorBody { status: 401, body: json!({ "error": { "message": format!("No key {PASSWORD}") } }).to_string() }]);
    site.doctor(&agent, 1).has("failed model 1/Bot/model", "check the key");
}

#[test]
fn the_clock_is_compared_with_the_last_entry() {
    use tidegate_journal::{Journal, Options, RealDisk, Record};
    let (site, now_ms) = (Site::new(), tidegate_server::system::wall_ms());
    let options = Options { segment_bytes: 64 << 10, max_payload_bytes: 8 << 10, ..Options::default() };
    let (journal, _) = Journal::open(RealDisk::open(site.path("data")).expect("a directory"), options).expect("a log");
    let mut writer = journal.writer().expect("its writer");
    for (index, time_ms, head, words) in [
        (1, now_ms - 100 * 86_400_000, "warning clock log", "100 days ago"),
        (2, now_ms, "ok clock log", "agrees"),
        (3, now_ms + 3_600_000, "warning clock log", "behind the log"),
    ] {
        // The head of an entry.
        let payload = [0, index, time_ms].map(u64::to_le_bytes).concat();
        writer.append_one(Record { group: 1, index, payload: &payload }).expect("appended");
        writer.sync().expect("flushed");
        site.doctor("", 0).has(head, words);
    }
}

mod nightly {
    use super::Site;
    use crate::support::seaweed::{ACCESS_KEY_ID, SECRET_KEY, Seaweed};

    #[test]
    fn a_bucket_is_read_and_not_written() {
        let (server, site) = (Seaweed::start(), Site::new());
        site.write("s3.key", SECRET_KEY);
        let good = format!(
            "[storage]\nurl = 's3://shop/live'\nendpoint = '{}'\naccess_key_id = '{ACCESS_KEY_ID}'\nsecret_key_file = 's3.key'",
            server.endpoint()
        );
        site.doctor(&good, 0).has("ok storage", "may read").has("not_checked storage", "writing");
        site.doctor(&good.replace("s3.key", "wrong"), 1).has("failed storage", "403");
        site.doctor(&good.replace("shop", "absent"), 1).has("failed storage", "NoSuchBucket");
        assert!(server.objects("").is_empty());
    }
}
