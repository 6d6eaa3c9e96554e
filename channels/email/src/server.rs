//! A mail server's address, TLS in both directions, and why a server could not be used.

use crate::settings::{Listener, Settings};
use std::fmt::Display;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::output::Outcome;
use tidegate_model::port::{BlobError, PortError};
use tokio::io::{AsyncRead, AsyncWrite};

/// How long a server may take to connect or to answer a command.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// How the cause of a timeout begins.
pub const NO_ANSWER: &str = "no answer within";

/// Why a mailbox without its refresh token does not work.
pub(crate) const AWAITS_SIGN_IN: &str = "the mailbox waits for its sign-in; POST to its /authorize, and open the URL in the answer";

/// The cause and the remedy when TLS meets a port that begins in plain text.
const PLAIN_PORT: &str = "this port does not begin with TLS; \
    for STARTTLS, begin the server's address with imap:// or smtp://, or else use its TLS port (usually 993 or 465)";

/// A connection, with or without TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin + std::fmt::Debug {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin + std::fmt::Debug> Stream for T {}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Security {
    Tls,
    StartTls,
    None,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Server {
    pub host: String,
    pub port: u16,
    pub security: Security,
}

impl Server {
    /// `protocol` is `imap` or `smtp`. On loopback there is no STARTTLS, unless the mailbox names a CA.
    pub fn parse(url: &str, protocol: &str, settings: &Settings) -> Result<Self, String> {
        let expected =
            || format!("expected {protocol}s://HOST, {protocol}://HOST or {protocol}+plain://HOST, with an optional port");
        let uri: axum::http::Uri = url.parse().map_err(|_| expected())?;
        let host = uri.host().filter(|_| !url.contains('@')).ok_or_else(expected)?.trim_matches(['[', ']']).to_owned();
        let is_local = host == "localhost" || host.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_loopback());
        let (security, ports) = match uri.scheme_str().and_then(|scheme| scheme.strip_prefix(protocol)) {
            Some("s") => (Security::Tls, [993, 465]),
            Some("") if !is_local || settings.ca_file.is_some() => (Security::StartTls, [143, 587]),
            Some("" | "+plain") => (Security::None, [143, 25]),
            _ => return Err(expected()),
        };
        Ok(Self { host, port: uri.port_u16().unwrap_or(ports[usize::from(protocol == "smtp")]), security })
    }
}

/// What was being done when a server failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Step {
    /// Reaching the server, TLS included.
    Connect,
    /// Getting an OAuth token.
    Token,
    /// Logging in.
    Login,
    /// Opening the folder.
    Folder,
    /// Reading messages.
    Fetch,
    /// Storing a message or the mailbox's position on the node.
    Store,
    /// Handing over a message.
    Send,
}

/// A failure with its cause and, where one is known, its remedy. It holds no secret.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Failure {
    /// Where.
    pub step: Step,
    /// What the server or the system said.
    pub cause: String,
}

impl Step {
    pub(crate) fn failed(self, cause: impl Display) -> Failure {
        Failure { step: self, cause: crate::message::one_line(&cause.to_string(), 400) }
    }

    /// Runs `work` within `time`.
    pub(crate) async fn run<T, E: Display>(self, time: Duration, work: impl Future<Output = Result<T, E>>) -> Result<T, Failure> {
        match tokio::time::timeout(time, work).await {
            Ok(result) => result.map_err(|error| self.failed(error)),
            Err(_) => Err(self.failed(format!("{NO_ANSWER} {} s", time.as_secs()))),
        }
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let says = |words: &[&str]| words.iter().any(|word| self.cause.to_lowercase().contains(word));
        let what = match self.step {
            Step::Connect => "cannot connect to the mail server",
            Step::Token => "cannot get an OAuth token",
            Step::Login => "the login was refused",
            Step::Folder => "cannot open the folder",
            Step::Fetch => "cannot fetch mail",
            Step::Store => "cannot store mail on this node",
            Step::Send => "the mail server did not take the message",
        };
        let remedy = match self.step {
            // How rustls reports a greeting in plain text.
            Step::Connect if says(&["invalidcontenttype"]) => return write!(f, "{what}: {PLAIN_PORT}"),
            Step::Connect if says(&["causedasendentity"]) => {
                "the server's certificate is marked as a CA, so create it again with -addext basicConstraints=CA:FALSE"
            }
            Step::Connect if says(&["certificate expired"]) => "renew the server's certificate",
            Step::Connect if says(&["certificate"]) => "check the host name, or set ca_file for a private CA",
            Step::Connect => "check the host, the port and whether the scheme fits the port",
            Step::Token if self.cause == AWAITS_SIGN_IN => return f.write_str(AWAITS_SIGN_IN),
            Step::Token if says(&["invalid_grant"]) => {
                "the refresh token has expired or was revoked; write a new one to its file; over the API, sign in again"
            }
            Step::Token => "check token_url, client_id, the client secret and scope",
            Step::Login if says(&["5.7.139", "basicauth", "basic authentication"]) => {
                "Microsoft 365 needs oauth, and SMTP AUTH enabled for this mailbox"
            }
            Step::Login if says(&["no compatible authentication"]) => {
                "the server offers no login that fits, so try an empty send.username"
            }
            Step::Login => "check the username and the secret; Google needs an app password, 163 and QQ an authorisation code",
            Step::Folder if says(&["unsafe login"]) => "enable IMAP in the mailbox's web settings",
            Step::Folder if says(&["not connected"]) => "give this login access to the mailbox, and enable IMAP for it",
            Step::Folder => "check the folder's name",
            _ => return write!(f, "{what}: {}", self.cause),
        };
        write!(f, "{what}: {}; {remedy}", self.cause)
    }
}

impl std::error::Error for Failure {}

fn words(problem: &Problem) -> String {
    let body = problem.body();
    ["title", "detail"].map(|key| body[key].as_str().unwrap_or_default()).join(": ")
}

/// Why the node did not take something, for an operator.
pub fn of_port(error: &PortError) -> String {
    words(&Problem::of_port(error))
}

/// As [`of_port`].
pub fn of_files(error: &BlobError) -> String {
    words(&crate::access::files(error.clone()))
}

/// As [`of_port`].
pub fn of_outcome(outcome: Outcome) -> String {
    Problem::of_outcome(outcome).as_ref().map(words).unwrap_or_default()
}

/// None if the listener has no certificate.
pub fn listener_tls(listener: &Listener) -> Result<Option<tokio_rustls::TlsAcceptor>, String> {
    Ok(tidegate_http::tls::server(listener.certificate_file.as_deref(), listener.key_file.as_deref())?.map(Into::into))
}
