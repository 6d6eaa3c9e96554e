//! The SMTP and LMTP listener. It takes mail for the cluster's own mailboxes only, and says 250 when the message is durable.

use crate::intake::{Envelope, Incoming};
use crate::mailbox::Mailbox;
use crate::relay::{self, Remote};
use crate::server::{Stream, listener_tls};
use crate::settings::Listener;
use crate::verify::Client;
use parking_lot::RwLock;
use smtp_proto::Request;
use smtp_proto::request::receiver::{DataReceiver, DummyDataReceiver};
use std::collections::{HashMap, HashSet};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{AccountId, ConversationId, TenantId};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::JoinSet;
use tokio::time::timeout;

const CONNECTIONS_MAX: usize = 512;
/// From one public address.
const CLIENT_CONNECTIONS_MAX: usize = 32;
const LINE_BYTES_MAX: u64 = 2_048;
const RECIPIENTS_MAX: usize = 100;
/// Commands without a message between them, and errors among them.
const COMMANDS_MAX: u32 = 300;
const ERRORS_MAX: u32 = 20;
const COMMAND_WITHIN: Duration = Duration::from_secs(120);
const DATA_WITHIN: Duration = Duration::from_secs(600);
const TOO_LARGE: &str = "552 5.3.4 The message is larger than the limit";
pub(crate) const OVERLOADED: &str = "451 4.3.2 The server is overloaded; try again later";
pub(crate) const NO_MAILBOX: &str = "550 5.1.1 No such mailbox here, and this server does not relay";
pub(crate) const NOT_STORED: &str = "451 4.3.0 Not stored; try again later";
const ACCEPTED: &str = "250 2.1.5 OK";

/// Bytes of messages that all listeners and uploads of the process hold at once.
pub static BUFFERS: Semaphore = Semaphore::const_new(256 << 20);

/// A listener's settings and its mailboxes, which change while it serves.
pub struct Endpoint {
    pub settings: RwLock<Listener>,
    pub mailboxes: RwLock<Vec<Arc<Mailbox>>>,
}

impl Endpoint {
    /// The address decides, so that mailboxes can change their common table one at a time. Port 0 names no address.
    pub fn is_at(&self, wanted: &Listener) -> bool {
        let own = self.settings.read();
        *own == *wanted || (own.listen == wanted.listen && wanted.listen.port() != 0)
    }

    pub(crate) fn mailbox_of(&self, address: &str) -> Option<Arc<Mailbox>> {
        self.mailboxes.read().iter().find(|mailbox| mailbox.settings.owns(address)).cloned()
    }

    /// Stores a message, or counts the reply that has refused it. Gives the reply.
    pub(crate) async fn store(&self, mailbox: &Arc<Mailbox>, incoming: &Result<Incoming, String>, envelope: &Envelope) -> String {
        // A mailbox may have been removed since its RCPT. The sender is refused when it tries again.
        let is_there = self.mailboxes.read().iter().any(|own| own.account == mailbox.account);
        let reply = match incoming {
            Ok(incoming) if is_there && mailbox.store(incoming, envelope).await.is_ok() => "250 2.0.0 Stored",
            Ok(_) => NOT_STORED,
            Err(reply) => {
                mailbox.count_inbound(if reply.starts_with('5') { "refused" } else { "deferred" });
                reply
            }
        };
        reply.to_owned()
    }

    /// Tells the operator. A tenant's mailbox is not told, because the cause names the node's files.
    fn report(&self, problem: &str) {
        match self.mailboxes.read().iter().find(|mailbox| mailbox.settings.confined.is_none()) {
            Some(mailbox) => mailbox.shared.health.note(problem),
            None => tracing::warn!(problem, "the shared SMTP listener has a problem"),
        }
    }
}

/// Serves until it is dropped. A message that is cut off then was not acknowledged, so its sender tries again.
pub async fn serve(socket: TcpListener, endpoint: Arc<Endpoint>) {
    let mut sessions = JoinSet::new();
    // Each session holds a clone of its client's entry.
    let mut clients: HashMap<IpAddr, Arc<()>> = HashMap::new();
    loop {
        let Ok((stream, peer)) = socket.accept().await else {
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        while sessions.try_join_next().is_some() {}
        let ip = peer.ip().to_canonical();
        let public = Some(ip).filter(|ip| !tidegate_http::client::is_private_host(&ip.to_string()));
        clients.retain(|_, held| Arc::strong_count(held) > 1);
        let held = public.map(|ip| Arc::clone(clients.entry(ip).or_default()));
        if sessions.len() >= CONNECTIONS_MAX
            || held.as_ref().is_some_and(|held| Arc::strong_count(held) > CLIENT_CONNECTIONS_MAX + 1)
        {
            drop(stream.into_std().and_then(|mut stream| io::Write::write(&mut stream, b"421 4.3.2 Too many connections\r\n")));
            continue;
        }
        drop(stream.set_nodelay(true));
        let session = Session::new(Box::new(stream), Arc::clone(&endpoint), public);
        sessions.spawn(async move {
            drop(session.run().await);
            drop(held);
        });
    }
}

/// Where a recipient's mail goes.
enum Destination {
    Here(Arc<Mailbox>),
    OtherShard(Remote),
}

impl Destination {
    fn key(&self) -> (TenantId, AccountId) {
        match self {
            Self::Here(mailbox) => (mailbox.account.tenant, mailbox.account.account),
            Self::OtherShard(remote) => remote.key(),
        }
    }

    fn bytes_max(&self) -> usize {
        match self {
            Self::Here(mailbox) => mailbox.bytes_max(),
            Self::OtherShard(remote) => remote.bytes_max(),
        }
    }
}

struct Session {
    stream: BufReader<Box<dyn Stream>>,
    endpoint: Arc<Endpoint>,
    /// The client's address, unless it is in a private network and so one of the operator's relays.
    public: Option<IpAddr>,
    helo: Option<String>,
    is_lmtp: bool,
    is_encrypted: bool,
    sender: Option<String>,
    /// Each with its mailbox as it was then.
    recipients: Vec<(Destination, String)>,
}

impl Session {
    fn new(stream: Box<dyn Stream>, endpoint: Arc<Endpoint>, public: Option<IpAddr>) -> Self {
        let stream = BufReader::with_capacity(32 << 10, stream);
        Self { stream, endpoint, public, helo: None, is_lmtp: false, is_encrypted: false, sender: None, recipients: Vec::new() }
    }

    fn hostname(&self) -> String {
        let named = self.endpoint.settings.read().hostname.clone();
        named.unwrap_or_else(|| {
            self.endpoint.mailboxes.read().first().map_or("localhost", |first| first.settings.domain()).to_owned()
        })
    }

    /// Whether mailboxes may have been created while this node was down, which it does not know yet.
    fn is_starting(&self) -> bool {
        let mailboxes = self.endpoint.mailboxes.read();
        mailboxes.first().and_then(|first| first.host.node.as_ref()).is_some_and(|node| !node.has_caught_up())
    }

    fn tls(&self) -> Result<Option<tokio_rustls::TlsAcceptor>, String> {
        let settings = self.endpoint.settings.read().clone();
        listener_tls(&settings)
    }

    fn bytes_max(&self) -> usize {
        // Before any recipient is known, the most that a mailbox here takes.
        let of_recipients = self.recipients.iter().map(|(mailbox, _)| mailbox.bytes_max()).min();
        of_recipients.or_else(|| self.endpoint.mailboxes.read().iter().map(|mailbox| mailbox.bytes_max()).max()).unwrap_or_default()
    }

    fn offers_tls(&self) -> bool {
        !self.is_encrypted && self.endpoint.settings.read().certificate_file.is_some()
    }

    /// Adds a recipient, and gives the reply.
    async fn add_recipient(&mut self, address: String) -> String {
        // Before the look-up, since the node may catch up just after it.
        let is_starting = self.is_starting();
        let destination = if let Some(mailbox) = self.endpoint.mailbox_of(&address) {
            let key = (mailbox.account.tenant, mailbox.account.account);
            if !self.recipients.iter().any(|(own, _)| own.key() == key) && !admit(&mailbox) {
                return OVERLOADED.to_owned();
            }
            Destination::Here(mailbox)
        } else {
            match relay::find(&self.endpoint, &address).await {
                Some(Ok(remote)) => Destination::OtherShard(remote),
                Some(Err(reply)) => return reply,
                None if is_starting => return "451 4.3.2 The server is starting; try again later".to_owned(),
                None => return NO_MAILBOX.to_owned(),
            }
        };
        self.recipients.push((destination, address));
        ACCEPTED.to_owned()
    }

    async fn reply(&mut self, text: &str) -> io::Result<()> {
        let written = async {
            self.stream.write_all(format!("{text}\r\n").as_bytes()).await?;
            self.stream.flush().await
        };
        timeout(COMMAND_WITHIN, written).await?
    }

    async fn run(mut self) -> io::Result<()> {
        self.reply(&format!("220 {} ESMTP Tidegate", self.hostname())).await?;
        let (mut commands, mut errors) = (0, 0);
        while commands < COMMANDS_MAX && errors < ERRORS_MAX {
            let mut line = Vec::new();
            let read = timeout(COMMAND_WITHIN, (&mut self.stream).take(LINE_BYTES_MAX).read_until(b'\n', &mut line)).await;
            let Ok(read) = read else { return self.reply("421 4.4.2 Timed out").await };
            if read? == 0 {
                return Ok(());
            }
            if !line.ends_with(b"\r\n") || has_bare_line_end(&line) {
                return self.reply("500 5.5.2 A command is one line of at most 2048 bytes that ends in CRLF").await;
            }
            let reply = match Request::parse(&mut line.iter()) {
                Ok(Request::Quit) => return self.reply("221 2.0.0 Goodbye").await,
                Ok(Request::StartTls) if self.offers_tls() => match self.tls() {
                    Ok(Some(acceptor)) => {
                        self.reply("220 2.0.0 Ready for TLS").await?;
                        // Whatever was sent ahead of the handshake is dropped with the buffer.
                        let stream = timeout(COMMAND_WITHIN, acceptor.accept(self.stream.into_inner())).await??;
                        self = Self { is_encrypted: true, ..Self::new(Box::new(stream), self.endpoint, self.public) };
                        continue;
                    }
                    failed => {
                        self.endpoint.report(&format!("STARTTLS failed: {}", failed.err().unwrap_or_default()));
                        "454 4.7.0 TLS is not available now".to_owned()
                    }
                },
                Ok(Request::Data) if !self.recipients.is_empty() => {
                    self.reply("354 End with <CRLF>.<CRLF>").await?;
                    let data = timeout(DATA_WITHIN, self.data()).await??;
                    commands = 0;
                    self.deliver(data).await
                }
                Ok(Request::Rcpt { to }) if self.sender.is_some() && self.recipients.len() < RECIPIENTS_MAX => {
                    self.add_recipient(to.address.to_string()).await
                }
                Ok(request) => self.command(request),
                Err(smtp_proto::Error::UnknownCommand) => "500 5.5.1 Unknown command".to_owned(),
                Err(_) => "501 5.5.4 Invalid address or parameter".to_owned(),
            };
            (commands, errors) = (
                commands + 1,
                if reply.starts_with('5') {
                    errors + 1
                } else if commands == 0 {
                    0
                } else {
                    errors
                },
            );
            self.reply(&reply).await?;
        }
        self.reply("421 4.7.0 Too many commands or errors").await
    }

    fn command(&mut self, request: Request<std::borrow::Cow<'_, str>>) -> String {
        let reply = match &request {
            Request::Helo { host } | Request::Ehlo { host } | Request::Lhlo { host } => {
                (self.helo, self.sender, self.is_lmtp) = (Some(host.to_string()), None, matches!(request, Request::Lhlo { .. }));
                self.recipients.clear();
                if matches!(request, Request::Helo { .. }) {
                    return format!("250 {}", self.hostname());
                }
                let (name, size, tls) =
                    (self.hostname(), self.bytes_max(), if self.offers_tls() { "250-STARTTLS\r\n" } else { "" });
                return format!(
                    "250-{name}\r\n250-SIZE {size}\r\n{tls}250-8BITMIME\r\n250-SMTPUTF8\r\n250-PIPELINING\r\n250 ENHANCEDSTATUSCODES"
                );
            }
            Request::Mail { .. } if self.helo.is_none() => "503 5.5.1 Send EHLO first",
            Request::Mail { .. } if self.sender.is_some() => "503 5.5.1 The sender is given already",
            Request::Mail { from } if from.size > self.bytes_max() => TOO_LARGE,
            Request::Mail { from } => {
                self.sender = Some(from.address.to_string());
                "250 2.1.0 OK"
            }
            Request::Rcpt { .. } if self.sender.is_none() => "503 5.5.1 Send MAIL first",
            Request::Rcpt { .. } => "452 4.5.3 Too many recipients",
            Request::Data => "503 5.5.1 No valid recipient",
            Request::Rset => {
                (self.sender, self.recipients) = (None, Vec::new());
                "250 2.0.0 OK"
            }
            Request::Noop { .. } => "250 2.0.0 OK",
            Request::Vrfy { .. } => "252 2.1.5 Send a message to find out",
            _ => "502 5.5.1 Not supported",
        };
        reply.to_owned()
    }

    /// The message and its share of [`BUFFERS`], or the reply that refuses it. What is refused is read to its end and not kept.
    async fn data(&mut self) -> io::Result<Result<(Vec<u8>, Vec<SemaphorePermit<'static>>), &'static str>> {
        let (mut receiver, mut raw, mut permits, bytes_max) = (DataReceiver::new(), Vec::new(), Vec::new(), self.bytes_max());
        let mut refused: Option<(DummyDataReceiver, &'static str)> = None;
        loop {
            let chunk = timeout(COMMAND_WITHIN, self.stream.fill_buf()).await??;
            if chunk.is_empty() {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            let mut rest = chunk.iter();
            let is_end = match &mut refused {
                Some((discard, _)) => discard.ingest(&mut rest),
                None => receiver.ingest(&mut rest, &mut raw),
            };
            let used = chunk.len() - rest.len();
            self.stream.consume(used);
            if refused.is_none() {
                // One permit for each started block keeps their number small when a client sends byte by byte.
                while let Some(permit) = (permits.len() << 16 < raw.len()).then(|| BUFFERS.try_acquire_many(1 << 16).ok()).flatten()
                {
                    permits.push(permit);
                }
                let why = if raw.len() > bytes_max { TOO_LARGE } else { "452 4.3.1 Too busy; try again later" };
                if raw.len() > bytes_max || permits.len() << 16 < raw.len() {
                    (refused, raw, permits) = (Some((DummyDataReceiver::new_data(&receiver), why)), Vec::new(), Vec::new());
                }
            }
            match refused {
                _ if !is_end => {}
                Some((_, why)) => return Ok(Err(why)),
                None if has_bare_line_end(&raw) => return Ok(Err("550 5.6.0 Lines must end in CRLF")),
                None => return Ok(Ok((raw, permits))),
            }
        }
    }

    /// Stores the message in each mailbox. SMTP has one reply, LMTP one for each recipient.
    async fn deliver<Held>(&mut self, data: Result<(Vec<u8>, Held), &'static str>) -> String {
        let (sender, recipients) = (self.sender.take().unwrap_or_default(), std::mem::take(&mut self.recipients));
        let (mut raw, _held) = match data {
            Ok((raw, held)) => (Ok(raw), Some(held)),
            Err(reply) => (Err(reply), None),
        };
        if let Some(raw) = raw.as_mut().ok().filter(|raw| !raw.ends_with(b"\r\n")) {
            raw.extend(b"\r\n");
        }
        let client = self.public.map(|ip| Client { ip, helo: self.helo.clone().unwrap_or_default(), sender: sender.clone() });
        let envelope = |key| {
            let own = recipients.iter().filter(|(own, _)| own.key() == key).map(|(_, address)| address.clone()).collect();
            Envelope { recipients: own, has_null_sender: sender.is_empty(), client: client.clone(), is_old: false }
        };
        let (mut replies, mut mailboxes, mut seen) = (HashMap::new(), Vec::new(), HashSet::new());
        for (destination, _) in &recipients {
            let key = destination.key();
            if !seen.insert(key) {
                continue;
            }
            match (destination, &raw) {
                (Destination::Here(mailbox), _) => mailboxes.push((key, mailbox)),
                (Destination::OtherShard(remote), Ok(raw)) => {
                    replies.insert(key, relay::deliver(&self.endpoint, remote, envelope(key), raw).await);
                }
                (Destination::OtherShard(_), Err(reply)) => drop(replies.insert(key, (*reply).to_owned())),
            }
        }
        if !mailboxes.is_empty() {
            let incoming = match raw {
                Ok(raw) => read(raw).await,
                Err(reply) => Err(reply.to_owned()),
            };
            for (key, mailbox) in mailboxes {
                replies.insert(key, self.endpoint.store(mailbox, &incoming, &envelope(key)).await);
            }
        }
        let each = recipients.iter().map(|(own, _)| replies[&own.key()].as_str());
        if self.is_lmtp { each.collect::<Vec<_>>().join("\r\n") } else { each.max().unwrap_or_default().to_owned() }
    }
}

/// Asks admission control. The thread is not known before the message is read, so a reply is deferred like a first message.
pub(crate) fn admit(mailbox: &Mailbox) -> bool {
    let is_admitted =
        mailbox.host.ports.ingress.admit(mailbox.account.tenant, mailbox.account.account, ConversationId::NONE).is_ok();
    if !is_admitted {
        mailbox.count_inbound("deferred");
    }
    is_admitted
}

/// The message, or the reply that refuses it.
pub(crate) async fn read(raw: Vec<u8>) -> Result<Incoming, String> {
    let incoming = Incoming::read(raw, None).await;
    incoming.unreadable.map_or(Ok(incoming), |why| Err(format!("554 5.6.0 Refused: {why}")))
}

/// Servers disagree on what a lone CR or LF means, and a second message can be smuggled through that gap.
fn has_bare_line_end(bytes: &[u8]) -> bool {
    bytes.first() == Some(&b'\n')
        || bytes.last() == Some(&b'\r')
        || bytes.windows(2).any(|pair| (pair[0] == b'\r') != (pair[1] == b'\n'))
}
