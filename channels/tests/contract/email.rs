//! The e-mail channel under the contract, once for each way in: SMTP, HTTP and IMAP.
//!
//! A customer writes into one thread, and a repetition is the same message delivered again. Every case applies, with these limits:
//!
//! - A message is acknowledged only when routing has decided, so promptness is a sign of life on another connection.
//! - Strangers cannot reach the IMAP fetcher, which only connects out. Their bytes go to the mailbox's two listeners.
//! - Admission control applies only to SMTP. It lets fetched and posted mail pass, as `docs/operating/peak.md` says.
//! - The channel reports no gauges, so there are none to check.

use crate::contract::every::{Answer, Channel, attack, attack_socket, contract, refusal_by_admission_control_is_told};
use crate::contract::hosted::{SECRET_FILE, account, checked, eventually, host, secret};
use crate::contract::imap::{self, Client};
use crate::contract::providers::listen;
use crate::contract::support::Reference;
use serde_json::json;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::pin::pin;
use tempfile::TempDir;
use tidegate_channels::channel::{Channel as _, Host, Running};
use tidegate_channels::client::http::exchange;
use tidegate_channels::gauges::Gauge;
use tidegate_email::Email;
use tidegate_model::output::Item;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::watch;

const ADDRESS: &str = "support@shop.example";
const PATH: &str = "/v1/mail/contract";

/// One way in.
trait Intake: Sized {
    async fn deliver(mailbox: &Mailbox<Self>, message: String) -> Answer;
}

/// A running mailbox with all three ways in, of which customers use `I`.
struct Mailbox<I> {
    port: Reference,
    running: [Box<dyn Running>; 2],
    smtp: SocketAddr,
    http: SocketAddr,
    fetcher: watch::Receiver<Client>,
    _files: TempDir,
    _intake: PhantomData<I>,
}

impl<I> Drop for Mailbox<I> {
    fn drop(&mut self) {
        self.running.iter().for_each(|running| running.stop());
    }
}

fn message(who: usize, id: u32, text: &str) -> String {
    format!(
        "From: customer-{who}@home.example\r\nTo: {ADDRESS}\r\nDate: Tue, 2 Sep 2014 12:00:00 +0000\r\n\
         Message-ID: <{id}@home.example>\r\nReferences: <thread@home.example>\r\n\r\n{text}\r\n"
    )
}

impl<I: Intake> Channel for Mailbox<I> {
    async fn open(port: &Reference) -> Self {
        let (email, (imap, mut fetcher)) = (Email::default(), imap::serve(port.beside.folder.clone()).await);
        let settings = json!({
            "address": ADDRESS, "password_file": SECRET_FILE, "post_token_file": SECRET_FILE, "send": { "directory": "sent" },
            "smtp": { "listen": "127.0.0.1:0" }, "imap": { "server": format!("imap+plain://{imap}"), "poll_s": 1_500 },
        });
        let ((accounts, files), host) = (checked(&email, settings), host(port));
        let leading = email.start(accounts.clone(), host.clone()).await.expect("it starts");
        let listening = email.listen(accounts, host).await.expect("it has listeners").expect("they start");
        eventually("the first fetch", fetcher.wait_for(|client| matches!(client, Client::Idle(_)))).await.expect("a server");
        let (smtp, http) = (listening.listeners()[0].1, listen(listening.routes()).await);
        Self { port: port.clone(), running: [leading, listening], smtp, http, fetcher, _files: files, _intake: PhantomData }
    }

    async fn say(&mut self, who: usize, id: u32, text: &str) -> Answer {
        eventually("the answer to a message", I::deliver(self, message(who, id, text))).await
    }

    async fn is_prompt(&mut self) -> bool {
        let delivery = pin!(I::deliver(self, message(0, 1, "undecided")));
        let sign_of_life = async {
            self.port.until(|| !self.heard(&self.port, 0).is_empty()).await;
            Smtp::connect(self.smtp).await.ask("NOOP").await
        };
        tokio::select! {
            biased;
            answer = delivery => panic!("{answer:?} before routing has decided"),
            code = sign_of_life => code == 250,
        }
    }

    fn heard(&self, port: &Reference, who: usize) -> Vec<String> {
        let thread = Host::conversation(&account(), &format!("customer-{who}@home.example\nthread@home.example"));
        let texts = port.items().into_iter().filter(|(id, item)| *id == thread && item.item == Item::FromCustomer);
        texts.map(|(_, item)| String::from_utf8_lossy(&item.body).into_owned()).collect()
    }

    async fn attack(&mut self, bytes: Vec<u8>) {
        let replies = attack_socket(self.smtp, &bytes).await;
        assert!(replies.lines().skip(1).all(|reply| reply.starts_with(['4', '5'])), "after the greeting: {replies:?}");
        attack(self.http, PATH, bytes).await;
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.running.iter().flat_map(|running| running.gauges()).collect()
    }
}

/// A sender's connection.
struct Smtp(BufReader<TcpStream>);

impl Smtp {
    async fn connect(address: SocketAddr) -> Self {
        let mut smtp = Self(BufReader::new(TcpStream::connect(address).await.expect("it listens")));
        assert_eq!(smtp.reply().await, 220);
        smtp
    }

    async fn ask(&mut self, command: &str) -> u16 {
        self.0.write_all(format!("{command}\r\n").as_bytes()).await.expect("sent");
        self.reply().await
    }

    async fn reply(&mut self) -> u16 {
        let mut line = String::new();
        self.0.read_line(&mut line).await.expect("a reply");
        line.get(..3).and_then(|code| code.parse().ok()).unwrap_or_else(|| panic!("no reply code in {line:?}"))
    }
}

impl Intake for Smtp {
    async fn deliver(mailbox: &Mailbox<Self>, message: String) -> Answer {
        let mut smtp = Self::connect(mailbox.smtp).await;
        let (recipient, data) = (format!("RCPT TO:<{ADDRESS}>"), format!("{message}."));
        let commands = ["HELO home.example", "MAIL FROM:<relay@home.example>", &recipient, "DATA", &data];
        for command in commands {
            match smtp.ask(command).await {
                451 => return Answer::Busy,
                code => assert_eq!(code, if command == "DATA" { 354 } else { 250 }, "{command}"),
            }
        }
        Answer::Taken
    }
}

struct Post;

impl Intake for Post {
    async fn deliver(mailbox: &Mailbox<Self>, message: String) -> Answer {
        let (base, token) = (format!("http://{}", mailbox.http), format!("Bearer {}", secret()));
        let headers = [("authorization", &*token), ("content-type", "message/rfc822")];
        let (response, _) = exchange(&base, "POST", PATH, &headers, message.into()).await.expect("a response");
        match response.status.as_u16() {
            204 => Answer::Taken,
            503 if response.headers.contains_key("retry-after") => Answer::Busy,
            _ => panic!("{response:?}"),
        }
    }
}

struct Imap;

impl Intake for Imap {
    /// The fetcher goes idle once it has stored a message. If it cannot, it hangs up and tries again later.
    async fn deliver(mailbox: &Mailbox<Self>, message: String) -> Answer {
        let (folder, mut fetcher) = (&mailbox.port.beside.folder, mailbox.fetcher.clone());
        folder.send_modify(|messages| messages.push(message));
        let done = Client::Idle(folder.borrow().len());
        let is_settled = |client: &Client| *client == done || *client == Client::HungUp && mailbox.port.is_busy();
        if *fetcher.wait_for(is_settled).await.expect("a server") == done { Answer::Taken } else { Answer::Busy }
    }
}

#[tokio::test]
async fn smtp_keeps_the_contract() {
    contract::<Mailbox<Smtp>>(6).await;
    refusal_by_admission_control_is_told::<Mailbox<Smtp>>().await;
}

#[tokio::test]
async fn posted_mail_keeps_the_contract() {
    contract::<Mailbox<Post>>(7).await;
}

#[tokio::test]
async fn imap_keeps_the_contract() {
    contract::<Mailbox<Imap>>(8).await;
}
