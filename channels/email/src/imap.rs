//! An IMAP connection with one folder open for reading.
//!
//! Commands are run here and not through `async-imap`'s helpers, which report a refused search or a lost connection as no messages.

use crate::confined::without_secret;
use crate::login::Secret;
use crate::server::{Failure, PATIENCE, Security, Server, Step, Stream};
use crate::settings::{Imap, Settings};
use async_imap::imap_proto::{AttributeValue, MailboxDatum, RequestId, Response, Status};
use base64::Engine;
use futures_util::TryFutureExt;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How long one message may take to arrive.
const FETCH_WITHIN: Duration = Duration::from_secs(180);

pub struct Folder {
    session: async_imap::Session<Box<dyn Stream>>,
    pub uid_validity: u32,
    /// Above every UID that the folder had when it was opened.
    pub next_uid: u32,
    pub messages: u32,
    pub has_idle: bool,
    /// The server has announced new mail since the last wait.
    has_news: bool,
}

/// XOAUTH2: the token first, then an empty line in answer to an error.
struct Bearer(String);

impl async_imap::Authenticator for Bearer {
    type Response = String;

    fn process(&mut self, _: &[u8]) -> String {
        std::mem::take(&mut self.0)
    }
}

impl Folder {
    pub async fn open(settings: &Settings, imap: &Imap, secret: Secret) -> Result<Self, Failure> {
        let server = Server::parse(&imap.server, "imap", settings).map_err(|error| Step::Connect.failed(error))?;
        let client = Step::Connect.run(PATIENCE, connect(&server, settings)).await?;
        let user = settings.username.as_ref().unwrap_or(&settings.address);
        let login = async {
            let (Secret::Password(sent) | Secret::Token(sent)) = &secret;
            let session = match &secret {
                Secret::Password(password) => client.login(user, password).await,
                Secret::Token(token) => {
                    client.authenticate("XOAUTH2", Bearer(format!("user={user}\x01auth=Bearer {token}\x01\x01"))).await
                }
            };
            session.map_err(|(error, _)| match error {
                // Its text would repeat a character of the secret.
                async_imap::error::Error::Validate(_) => "the login holds a line break".to_owned(),
                // A parser's error quotes what the server sent, byte by byte.
                async_imap::error::Error::Io(error) => error.kind().to_string(),
                error => without_secret(&said(error), sent),
            })
        };
        let mut session = Step::Login.run(PATIENCE, login).await?;
        let capabilities = Step::Login.run(PATIENCE, session.capabilities().map_err(said)).await?;
        let mut folder =
            Self { session, uid_validity: 0, next_uid: 0, messages: 0, has_idle: capabilities.has_str("IDLE"), has_news: false };
        if capabilities.has_str("ID") {
            // 163 and 126 open no folder for a client that has not named itself. Other servers do not care.
            let id = concat!(r#"ID ("name" "Tidegate" "version" ""#, env!("CARGO_PKG_VERSION"), r#"" "vendor" "Tidegate")"#);
            drop(folder.run(id, |_| {}).await);
        }
        let opened = Step::Folder.run(PATIENCE, folder.session.examine(folder_name(&imap.folder)).map_err(said)).await?;
        folder.uid_validity = opened.uid_validity.ok_or_else(|| Step::Folder.failed("the server gave no UIDVALIDITY"))?;
        folder.messages = opened.exists;
        folder.next_uid = match opened.uid_next {
            Some(next) => next,
            None => folder.search("ALL").await?.last().map_or(1, |last| last.saturating_add(1)),
        };
        Ok(folder)
    }

    /// The UIDs that meet a search key, ascending.
    pub async fn search(&mut self, key: &str) -> Result<Vec<u32>, Failure> {
        let mut found = Vec::new();
        let each = |response: &Response<'_>| {
            if let Response::MailboxData(MailboxDatum::Search(uids)) = response {
                found.extend(uids);
            }
        };
        self.run(&format!("UID SEARCH {key}"), each).await?;
        found.sort_unstable();
        Ok(found)
    }

    /// The size and content of messages, as far as `items` asks for them. One that was deleted meanwhile is missing.
    pub async fn fetch(&mut self, uids: &[u32], items: &str) -> Result<BTreeMap<u32, (usize, Option<Vec<u8>>)>, Failure> {
        let mut found = BTreeMap::<u32, (usize, Option<Vec<u8>>)>::new();
        let each = |response: &Response<'_>| {
            let Response::Fetch(_, values) = response else { return };
            let uid = values.iter().find_map(|value| if let AttributeValue::Uid(uid) = value { Some(*uid) } else { None });
            let Some(own) = uid.filter(|uid| uids.contains(uid)).map(|uid| found.entry(uid).or_default()) else { return };
            for value in values {
                match value {
                    AttributeValue::Rfc822Size(size) => own.0 = *size as usize,
                    AttributeValue::BodySection { data: Some(data), .. } => own.1 = Some(data.to_vec()),
                    _ => {}
                }
            }
        };
        let set: Vec<_> = uids.iter().map(u32::to_string).collect();
        self.run(&format!("UID FETCH {} (UID {items})", set.join(",")), each).await?;
        Ok(found)
    }

    /// Returns when the server announces mail, or after `longest`.
    pub async fn wait(&mut self, longest: Duration) -> Result<(), Failure> {
        if std::mem::take(&mut self.has_news) {
            return Ok(());
        }
        if self.has_idle {
            let tag = Step::Fetch.run(PATIENCE, self.session.run_command("IDLE")).await?;
            let (until, mut is_idle) = (tokio::time::Instant::now() + longest, false);
            while !(is_idle && self.has_news) {
                let until = if is_idle { until } else { until + PATIENCE };
                let Ok(response) = tokio::time::timeout_at(until, self.session.read_response()).await else { break };
                let response = response.map_err(|error| Step::Fetch.failed(error))?.ok_or_else(closed)?;
                match response.parsed() {
                    Response::Continue(_) => is_idle = true,
                    Response::MailboxData(MailboxDatum::Exists(_)) => self.has_news = true,
                    Response::Done { .. } => {
                        // It advertises IDLE and does not do it.
                        self.has_idle = false;
                        return Ok(());
                    }
                    _ => {}
                }
            }
            Step::Fetch.run(PATIENCE, self.session.run_command_untagged("DONE")).await?;
            self.finish(&tag, PATIENCE, |_| {}).await?;
        } else {
            tokio::time::sleep(longest).await;
            self.run("NOOP", |_| {}).await?;
        }
        self.has_news = false;
        Ok(())
    }

    async fn run(&mut self, command: &str, each: impl FnMut(&Response<'_>)) -> Result<(), Failure> {
        let tag = Step::Fetch.run(PATIENCE, self.session.run_command(command)).await?;
        self.finish(&tag, if command.contains("BODY") { FETCH_WITHIN } else { PATIENCE }, each).await
    }

    /// Reads up to a command's result, which must be OK.
    async fn finish(&mut self, own: &RequestId, patience: Duration, mut each: impl FnMut(&Response<'_>)) -> Result<(), Failure> {
        loop {
            // A parser's error can quote a customer's mail, so only its kind is kept.
            let read = async { self.session.read_response().await.map_err(|error| error.kind()) };
            let response = Step::Fetch.run(patience, read).await?.ok_or_else(closed)?;
            match response.parsed() {
                Response::Done { tag, status: Status::Ok, .. } if tag == own => return Ok(()),
                Response::Done { outcome, .. } | Response::Data { status: Status::Bye, outcome } => {
                    return Err(Step::Fetch.failed(outcome.information.as_deref().unwrap_or("refused")));
                }
                Response::MailboxData(MailboxDatum::Exists(_)) => self.has_news = true,
                response => each(response),
            }
        }
    }
}

/// The server's own words. The library gives them only inside debug text.
fn said(error: async_imap::error::Error) -> String {
    let (async_imap::error::Error::No(text) | async_imap::error::Error::Bad(text)) = &error else { return error.to_string() };
    let quoted = text.split_once("info: Some(\"").and_then(|(_, rest)| rest.strip_suffix("\")"));
    quoted.unwrap_or("refused").replace("\\\"", "\"").replace("\\\\", "\\")
}

fn closed() -> Failure {
    Step::Fetch.failed("the server closed the connection")
}

async fn connect(
    server: &Server,
    settings: &Settings,
) -> Result<async_imap::Client<Box<dyn Stream>>, Box<dyn std::error::Error + Send + Sync>> {
    let secure = |stream: Box<dyn Stream>| async {
        let name = server.host.clone().try_into()?;
        let stream: Box<dyn Stream> = Box::new(tokio_rustls::TlsConnector::from(tls(settings)?).connect(name, stream).await?);
        Ok::<_, Box<dyn std::error::Error + Send + Sync>>(stream)
    };
    let socket = tidegate_http::connect(&settings.egress(), &server.host, server.port).await?;
    socket.set_nodelay(true)?;
    let socket: Box<dyn Stream> = Box::new(socket);
    let mut client = async_imap::Client::new(if server.security == Security::Tls { secure(socket).await? } else { socket });
    client.read_response().await?.ok_or("the server closed the connection")?;
    if server.security == Security::StartTls {
        client.run_command_and_check_ok("STARTTLS", None).await.map_err(said)?;
        client = async_imap::Client::new(secure(client.into_inner()).await?);
    }
    Ok(client)
}

fn tls(settings: &Settings) -> Result<Arc<rustls::ClientConfig>, String> {
    let Some(authorities) = settings.authorities()? else { return tidegate_http::tls::client(None) };
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(authorities);
    let builder = rustls::ClientConfig::builder_with_provider(tidegate_http::client::tls_provider());
    let builder = builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))
}

/// A folder's name in IMAP's variant of UTF-7.
fn folder_name(name: &str) -> String {
    let letters: Vec<_> = name.chars().collect();
    let encode = |run: &[char]| {
        let text: String = run.iter().collect();
        if text.is_ascii() {
            return text.replace('&', "&-");
        }
        let wide: Vec<_> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        format!("&{}-", base64::prelude::BASE64_STANDARD_NO_PAD.encode(wide).replace('/', ","))
    };
    letters.chunk_by(|a, b| a.is_ascii() == b.is_ascii()).map(encode).collect()
}
