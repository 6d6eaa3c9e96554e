//! E-mail on the real binary, with Postfix, Dovecot, swaks and dkimpy as peers.

mod ai_agent;
mod bounces;
mod campaign;
pub(super) mod chat;
mod erasure;
mod formatting;
mod golden;
mod golden_imap;
mod hurried;
mod intake;
mod kept;
mod operation;
mod parties;
mod replies;
mod senders;
mod situations;
mod surveys;
mod threads;
mod tickets;

use super::configured::Site;
use super::talk::{soon, take};
use crate::support::mail::{SUPPORT, eventually};
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use tidegate_channels::client::{ClaimSeen, DeskClient, DeskEvent};

pub const WEI: &str = "wei@customer.example";
const POST_TOKEN: &str = "a-token-for-the-inbound-parse-service";

/// A mailbox that needs no peer: it has a listener and the HTTP route, and writes replies to a directory.
fn local(more: &str) -> String {
    format!(
        "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = '{SUPPORT}'\nqueue = 'support'\nsmtp.listen = '127.0.0.1:0'\n\
         post_token_file = 'post.token'\nsend.directory = 'sent'\nverify.trusted_header = 'mx.shop.example'\n{more}\n"
    )
}

/// A plain message. `more` are further header lines.
pub fn letter(from: &str, id: &str, more: &[&str], text: &str) -> String {
    let subject = if more.iter().any(|line| line.starts_with("Subject:")) { "" } else { "Subject: Order\r\n" };
    let more: String = more.iter().flat_map(|line| [line, "\r\n"]).collect();
    let text = text.replace('\n', "\r\n");
    format!("From: {from}\r\nTo: {SUPPORT}\r\nMessage-ID: <{id}@customer.example>\r\n{subject}{more}\r\n{text}\r\n")
}

/// The value of a header field that fits on one line.
#[track_caller]
fn field<'a>(raw: &'a str, name: &str) -> &'a str {
    raw.split_once(&format!("\n{name}:")).and_then(|(_, rest)| rest.trim_start().lines().next()).expect("the field")
}

/// The example's site with a mailbox.
fn site(mailbox: &str) -> Site {
    let site = Site::new();
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    std::fs::write(site.path("tidegate.toml"), config + mailbox).expect("written");
    std::fs::write(site.path("post.token"), POST_TOKEN).expect("written");
    site
}

/// Waits until a node has opened the folder. Mail that arrives earlier is old to it, and gets no acknowledgement.
#[track_caller]
fn await_opened(servers: &crate::support::mail::MailServers) {
    eventually("the folder to be opened", || servers.log("dovecot").contains("Command finished: EXAMINE").then_some(()));
}

/// The metrics that only a node with an IMAP mailbox has.
pub fn metrics_of_a_mailbox() -> String {
    let servers = crate::support::mail::MailServers::start();
    let shop = Shop::open(&servers.mailbox(""));
    eventually("the first fetch", || shop.status()["fetch_age_s"].as_u64());
    let all = shop.node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text;
    all.split_inclusive('\n').filter(|line| line.starts_with("tidegate_mail_")).collect()
}

/// Every row of a paged list.
pub fn rows(get: impl Fn(&str) -> Value, path: &str, key: &str) -> Vec<Value> {
    let (mut all, mut after) = (Vec::new(), Some(String::new()));
    while let Some(query) = after {
        let page = get(&format!("/v1/tenants/1/{path}?limit=200{query}"));
        all.extend(page[key].as_array().unwrap_or_else(|| panic!("{page}")).clone());
        after = page["next_cursor"].as_str().map(|cursor| format!("&cursor={cursor}"));
    }
    all
}

/// What customers and third parties wrote in each conversation, sorted by the first text.
pub fn threads(get: impl Fn(&str) -> Value) -> Vec<Vec<String>> {
    let texts = |conversation: &Value| {
        let items = rows(&get, &format!("conversations/{}/messages", text(&conversation["conversation"])), "items");
        items
            .iter()
            .filter(|item| item["item"] == "from_customer" || item["item"] == "from_third_party")
            .map(|item| text(&item["text"]).to_owned())
            .collect()
    };
    let mut all: Vec<Vec<_>> = rows(&get, "conversations", "conversations").iter().map(texts).collect();
    all.sort();
    all
}

/// Every file below a directory, by name.
pub(crate) fn files_below(directory: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(directory).into_iter().flatten().map(|entry| entry.expect("an entry").path());
    let mut files: Vec<_> = paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect();
    files.sort();
    files
}

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}"))
}

struct Shop {
    node: Node,
    site: Site,
}

impl Shop {
    fn open(mailbox: &str) -> Self {
        Self::of(site(mailbox))
    }

    /// With an asynchronous support queue.
    fn asynchronous(mailbox: &str) -> Self {
        let site = site(mailbox);
        site.edit("policy.toml", "[[queue]]\nname = \"support\"", "[[queue]]\nname = \"support\"\nasync = true");
        Self::of(site)
    }

    fn of(site: Site) -> Self {
        Self { node: site.start(), site }
    }

    /// After `kill -9`.
    fn restart(self) -> Self {
        self.node.kill();
        Self::of(self.site)
    }

    fn get(&self, path: &str) -> Value {
        self.node.admin_request("GET", path, Site::ADMIN, "", "").json()
    }

    fn threads(&self) -> Vec<Vec<String>> {
        threads(|path| self.get(path))
    }

    fn contacts(&self) -> Vec<Value> {
        rows(|path| self.get(path), "contacts", "contacts")
    }

    fn items(&self, conversation: &str) -> Vec<Value> {
        rows(|path| self.get(path), &format!("conversations/{conversation}/messages"), "items")
    }

    fn status(&self) -> Value {
        self.get("/v1/status")["accounts"][0].clone()
    }

    /// Waits until a counter such as `inbound/stored` has reached `count`, and gives the mailbox's status.
    #[track_caller]
    fn counted(&self, counter: &str, count: u64) -> Value {
        let reached = |status: &Value| status.pointer(&format!("/{counter}")).and_then(Value::as_u64) >= Some(count);
        eventually(&format!("{counter} = {count}"), || Some(self.status()).filter(reached))
    }

    fn try_post(&self, raw: &str) -> Answer {
        self.node.admin_request("POST", "/v1/mail/support", POST_TOKEN, "message/rfc822", raw)
    }

    #[track_caller]
    fn post(&self, raw: &str) {
        let answer = self.try_post(raw);
        assert_eq!(answer.status, 204, "{}", answer.text);
    }

    /// Waits for `count` replies in the directory.
    #[track_caller]
    fn sent(&self, count: u64) -> Vec<String> {
        self.counted("replies/sent", count);
        files_below(&self.site.path("sent")).iter().map(|file| std::fs::read_to_string(file).expect("read")).collect()
    }

    fn smtp(&self) -> Smtp {
        Smtp::connect(text(&self.node.line["smtp"]))
    }

    /// Chen, who is best at support, signs in and takes the next offer.
    async fn serve(&self) -> Agent {
        let mut desk = self.node.desk("Chen").await;
        Agent { claim: take(&mut desk).await, desk }
    }

    /// A request of an agent to the desk's routes.
    fn desk(&self, agent: &str, method: &str, path: &str, body: &Value) -> Answer {
        let agents = self.node.line["agents"].as_array().expect("agents");
        let token = text(&agents.iter().find(|one| one["name"] == agent).expect("the agent")["token"]);
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.node.admin_request(method, &format!("/v1/desk/{path}"), token, "application/json", &body)
    }

    /// The number of the last e-mail that came into a conversation.
    fn last_mail(&self, conversation: &str) -> Value {
        self.items(conversation).iter().rfind(|item| item["item"] == "mail" && item["seat"].is_null()).expect("a mail")["n"].clone()
    }

    /// A message as Chen's desk shows it.
    #[track_caller]
    fn view(&self, conversation: &str, n: &Value) -> Value {
        let answer = self.desk("Chen", "GET", &format!("mail/{conversation}/{n}"), &Value::Null);
        assert_eq!(answer.status, 200, "{}", answer.text);
        answer.json()
    }

    /// Chen sends a message with these fields, and otherwise answers the customer's last letter as the desk proposes.
    fn write(&self, conversation: Option<&str>, fields: &Value) -> Answer {
        static IDS: AtomicU32 = AtomicU32::new(0);
        let mut body = json!({ "id": IDS.fetch_add(1, Ordering::Relaxed).to_string(), "text": "It ships today." });
        if let Some(conversation) = conversation {
            let items = self.items(conversation);
            let n = items.windows(2).rfind(|pair| pair[1]["item"] == "from_customer").expect("a letter")[0]["n"].clone();
            let reply = &self.view(conversation, &n)["reply"];
            (body["to"], body["subject"]) = (reply["to"].clone(), reply["subject"].clone());
            body["answers"] = json!({ "conversation": conversation, "n": n });
        }
        body.as_object_mut().expect("an object").extend(fields.as_object().expect("an object").clone());
        self.desk("Chen", "POST", "mailboxes/support/messages", &body)
    }

    /// As [`Self::write`], which must succeed; the reply's number.
    #[track_caller]
    fn reply(&self, agent: &Agent, fields: &Value) -> Value {
        let answer = self.write(Some(&agent.claim.conversation), fields);
        assert_eq!(answer.status, 200, "{}", answer.text);
        answer.json()["n"].clone()
    }

    /// Waits until the desk shows this about a reply.
    #[track_caller]
    fn delivery(&self, agent: &Agent, n: &Value, state: &str) {
        eventually(state, || (self.view(&agent.claim.conversation, n)["delivery"] == state).then_some(()));
    }
}

struct Agent {
    desk: DeskClient,
    claim: ClaimSeen,
}

impl Agent {
    /// Waits until a pending conversation has woken and is the agent's again, which needs no accepting.
    async fn resume(&mut self) {
        loop {
            if let DeskEvent::Assigned(claim) = soon("the conversation's return", self.desk.next_event()).await {
                assert_eq!(claim.conversation, self.claim.conversation);
                self.claim = claim;
                return;
            }
        }
    }
}

/// A client that sends whatever it is told to.
pub struct Smtp(BufReader<TcpStream>);

impl Smtp {
    pub fn connect(address: &str) -> Self {
        let mut client = Self(BufReader::new(TcpStream::connect(address).expect("it listens")));
        client.0.get_ref().set_read_timeout(Some(crate::support::node::PATIENCE)).expect("a time limit");
        assert!(client.say("").starts_with("220"));
        assert!(client.say("EHLO customer.example\r\n").starts_with("250"));
        client
    }

    /// The last line of the reply; empty if the connection has ended.
    pub(crate) fn say(&mut self, bytes: &str) -> String {
        drop(self.0.get_mut().write_all(bytes.as_bytes()));
        (&mut self.0).lines().map_while(Result::ok).find(|line| line.get(3..4) != Some("-")).unwrap_or_default()
    }

    /// The reply to a whole message.
    pub fn send(&mut self, sender: &str, raw: &str) -> String {
        for command in [format!("MAIL FROM:<{sender}>\r\n"), format!("RCPT TO:<{SUPPORT}>\r\n"), "DATA\r\n".to_owned()] {
            self.say(&command);
        }
        // The guard against hangs grows with the message: an unoptimised node needs most of a minute for 25 MB.
        let patience = crate::support::node::PATIENCE * (1 + u32::try_from(raw.len() >> 23).expect("a small number"));
        self.0.get_ref().set_read_timeout(Some(patience)).expect("a time limit");
        self.say(&format!("{raw}.\r\n"))
    }
}
