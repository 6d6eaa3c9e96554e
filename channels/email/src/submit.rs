//! Hands one message to the operator's submission server, signed with DKIM if there is a key.

use crate::confined::without_secret;
use crate::login::{Login, Secret};
use crate::server::{Failure, NO_ANSWER, PATIENCE, Security, Server, Step};
use crate::settings::Settings;
use crate::state::State;
use futures_util::TryFutureExt;
use lettre::Address;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, Extension, MailBodyParameter, MailParameter};
use mail_auth::common::crypto::{RsaKey, Sha256};
use mail_auth::common::headers::HeaderWriter;
use mail_auth::dkim::DkimSigner;
use std::time::Duration;
use tidegate_model::port::Undelivered;

/// How long the server may take for a whole message.
const SEND_WITHIN: Duration = Duration::from_secs(300);

/// What servers say, in lower case and with a 5xx code, when the sender has used up a quota that comes back by itself.
const QUOTA_SIGNS: [&str; 12] = [
    "5.4.5",
    "5.1.90",
    "5.7.232",
    "5.7.233",
    "submissionquotaexceeded",
    "frequency limit",
    "rate limit",
    "sending limit",
    "sending quota",
    "rp:qrc",
    "mi:sfq",
    "mi:stc",
];

/// Why a message was not taken.
#[derive(Clone)]
pub struct NotSent {
    pub failure: Failure,
    /// Set when the server refused it for good.
    pub permanent: Option<Undelivered>,
    /// The server's reply code, if it replied.
    pub(crate) code: Option<u16>,
    /// The message itself was being transmitted. Without a code, the server may have taken it.
    pub(crate) is_after_data: bool,
}

impl From<Failure> for NotSent {
    fn from(failure: Failure) -> Self {
        Self { failure, permanent: None, code: None, is_after_data: false }
    }
}

/// The DKIM header for a message; empty without a key.
pub fn sign(settings: &Settings, raw: &[u8]) -> Result<String, String> {
    let Some(dkim) = &settings.dkim else { return Ok(String::new()) };
    let key = RsaKey::<Sha256>::from_key_der(settings.private_key(&dkim.key_file)?)
        .map_err(|_| "expected an RSA key of 2048 to 4096 bits")?;
    // Message-ID is left out because some relays replace it. The body ends in a MIME boundary, which avoids a fault of this
    // version of the library with a last line of spaces.
    let fields = ["From", "To", "Cc", "Reply-To", "Subject", "Date", "In-Reply-To", "References", "MIME-Version", "Content-Type"];
    let signer = DkimSigner::from_key(key).domain(dkim.domain.as_deref().unwrap_or(settings.domain())).selector(&dkim.selector);
    // RFC 8058 asks for these two. In other mail, signing their absence would break when a mailing list adds them.
    let list = ["List-Unsubscribe", "List-Unsubscribe-Post"].into_iter().filter(|_| raw.starts_with(b"List-Unsubscribe:"));
    signer
        .headers(fields.into_iter().chain(list))
        .sign(raw)
        .map(|signature| signature.to_header())
        .map_err(|error| error.to_string())
}

/// A connection that is logged in.
pub async fn connect(url: &str, settings: &Settings, login: &Login, state: &State) -> Result<AsyncSmtpConnection, NotSent> {
    let server = Server::parse(url, "smtp", settings).map_err(|error| Step::Connect.failed(error))?;
    let hello = ClientId::Domain(if settings.domain().is_ascii() { settings.domain() } else { "localhost" }.to_owned());
    let tls = || tls(&server, settings).map_err(|error| Step::Connect.failed(error));
    let at_once = if server.security == Security::Tls { Some(tls()?) } else { None };
    let addresses = Step::Connect.run(PATIENCE, settings.egress().resolve(&server.host, server.port)).await?;
    let connecting = AsyncSmtpConnection::connect_tokio1(addresses.as_slice(), None, &hello, at_once, None);
    let mut connection = answer(Step::Connect, PATIENCE, connecting).await?;
    if server.security == Security::StartTls {
        Step::Connect.run(PATIENCE, connection.starttls(tls()?, &hello)).await?;
    }
    let user = settings.send.username.as_ref().or(settings.username.as_ref()).unwrap_or(&settings.address);
    let secret = match &settings.send.password_file {
        _ if user.is_empty() => None,
        Some(file) => Some(Secret::Password(settings.secret(file).map_err(|error| Step::Login.failed(error))?)),
        None => login.secret(settings, state).await?,
    };
    let (mechanisms, secret) = match secret {
        None => return Ok(connection),
        Some(Secret::Password(password)) => (&[Mechanism::Plain, Mechanism::Login][..], password),
        Some(Secret::Token(token)) => (&[Mechanism::Xoauth2][..], token),
    };
    // A refused login says nothing of the message, which waits while the operator corrects the secret.
    let credentials = Credentials::new(user.clone(), secret.clone());
    let auth = connection.auth(mechanisms, &credentials).map_err(|error| without_secret(&error.to_string(), &secret));
    if let Err(failure) = Step::Login.run(PATIENCE, auth).await {
        login.refused().await;
        return Err(failure.into());
    }
    Ok(connection)
}

fn tls(server: &Server, settings: &Settings) -> Result<TlsParameters, String> {
    let mut builder = TlsParameters::builder(server.host.clone());
    for certificate in settings.authorities()?.unwrap_or_default() {
        let certificate = Certificate::from_der(certificate.to_vec()).map_err(|error| error.to_string())?;
        builder = builder.certificate_store(CertificateStore::None).add_root_certificate(certificate);
    }
    builder.build_rustls().map_err(|error| error.to_string())
}

/// Sends to the recipients that the server takes, and returns the others. `name` is the message's file in a trial directory.
pub async fn submit(
    settings: &Settings,
    login: &Login,
    state: &State,
    name: &str,
    to: &[String],
    raw: &[u8],
) -> Result<Vec<(String, NotSent)>, NotSent> {
    let signed = [sign(settings, raw).map_err(|error| Step::Send.failed(error))?.as_bytes(), raw].concat();
    let Some(url) = &settings.send.server else {
        let directory = settings.send.directory.clone().unwrap_or_default();
        let (part, file) = (directory.join(format!("{name}.part")), directory.join(format!("{name}.eml")));
        let write = move || {
            std::fs::create_dir_all(directory)
                .and_then(|()| std::fs::write(&part, signed))
                .and_then(|()| std::fs::rename(part, file))
        };
        Step::Send.run(PATIENCE, async { tokio::task::spawn_blocking(write).await? }).await?;
        return Ok(Vec::new());
    };
    let mut connection = connect(url, settings, login, state).await?;
    let has = |extension| connection.server_info().supports_feature(extension);
    let (takes_utf8, takes_8_bits) = (has(Extension::SmtpUtfEight), has(Extension::EightBitMime));
    let needs_utf8 = to.iter().chain([&settings.address]).any(|address| !address.is_ascii());
    let options = [
        (needs_utf8 && takes_utf8).then_some(MailParameter::SmtpUtfEight),
        (!signed.is_ascii() && takes_8_bits).then_some(MailParameter::Body(MailBodyParameter::EightBitMime)),
    ];
    let sender = Mail::new(settings.address.parse().ok(), options.into_iter().flatten().collect());
    answer(Step::Send, PATIENCE, connection.command(sender)).await?;
    let mut refused = Vec::new();
    for address in to {
        let taken = match address.parse::<Address>().ok().filter(|_| takes_utf8 || address.is_ascii()) {
            Some(address) => answer(Step::Send, PATIENCE, connection.command(Rcpt::new(address, Vec::new()))).await.map(drop),
            None => {
                Err(NotSent { permanent: Some(Undelivered::Recipient), ..Step::Send.failed("it cannot take this address").into() })
            }
        };
        match taken {
            // A late answer would be taken for the next recipient's.
            Err(error) if error.failure.cause.starts_with(NO_ANSWER) => return Err(error),
            taken => refused.extend(taken.err().map(|error| (address.clone(), error))),
        }
    }
    if refused.len() < to.len() {
        answer(Step::Send, PATIENCE, connection.command(Data)).await?;
        answer(Step::Send, SEND_WITHIN, connection.message(&signed))
            .await
            .map_err(|error| NotSent { is_after_data: true, ..error })?;
    }
    // The message is taken, whatever becomes of the goodbye.
    drop(tokio::time::timeout(Duration::from_secs(1), connection.quit()).await);
    Ok(refused)
}

/// A server's answer. Only 5xx is final, and not as a greeting or for a quota.
pub async fn answer<T>(
    step: Step,
    time: Duration,
    work: impl Future<Output = Result<T, lettre::transport::smtp::Error>>,
) -> Result<T, NotSent> {
    let result = step.run(time, async { Ok::<_, String>(work.await) }).await?;
    result.map_err(|error| {
        let (text, code) = (error.to_string(), error.status().map(u16::from));
        let says = |statuses: &[&str]| statuses.iter().any(|status| text.to_lowercase().contains(status));
        let why = match code {
            _ if says(&["5.7.0", "5.7.57", "5.7.60"]) => Undelivered::Account,
            Some(530) => Undelivered::Account,
            _ if says(&["5.1.", "5.2.1", "5.2.2"]) || error.is_client() => Undelivered::Recipient,
            Some(552) => Undelivered::Content,
            _ => Undelivered::Refused,
        };
        // A server's text repeats the customer's address, which does not belong in a log.
        let words: Vec<_> = text.split(' ').map(|word| if word.contains('@') { "<address>" } else { word }).collect();
        let is_final = (error.is_permanent() || error.is_client()) && step != Step::Connect && !says(&QUOTA_SIGNS);
        NotSent { failure: step.failed(words.join(" ")), permanent: is_final.then_some(why), code, is_after_data: false }
    })
}
