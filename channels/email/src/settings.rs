//! The `[[tenant.email]]` table as it is written.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use tidegate_channels::channel::{Contents, Egress};

/// A mailbox. Mail comes in by any of `imap`, `smtp` and `post_token_file`. Files are relative to this file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Mailbox")]
#[non_exhaustive]
pub struct Settings {
    /// Its name within the tenant.
    pub name: String,
    /// The last part of its URLs, unique on the node; defaults to `name`. Over the API, one is chosen if another tenant has the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public_id: Option<String>,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// The address that customers write to and replies come from.
    pub address: String,
    /// The sender's name in replies.
    #[serde(default)]
    pub display_name: String,
    /// Other addresses that reach this mailbox.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// Addresses that many customers' mail comes from, such as a web form's. Each of their messages is a thread of its own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_senders: Vec<String>,
    /// The largest message with its attachments encoded, in MiB; defaults to 35, or to `files.largest_mib` if that is more.
    #[schemars(range(min = 1, max = 100))]
    pub largest_mib: Option<u16>,
    /// Capacity units that one contact uses.
    #[serde(default = "number::<1>")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its contacts, unless a `route` names another; defaults to the policy's default queue.
    pub queue: Option<String>,
    /// Text under every reply.
    #[serde(default)]
    pub signature: String,
    /// Replaces `signature` under what a person writes. `{agent}` stands for their name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent_signature: Option<String>,
    /// An automatic reply to a new thread, sent to one address at most once a day.
    pub acknowledgement: Option<String>,
    /// Send the policy's survey as a link, when an agent has answered and ended a thread.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub surveys: bool,
    /// The login for IMAP and for sending; defaults to `address`.
    pub username: Option<String>,
    /// A file whose first line is the password, app password or authorisation code. It is read at each login.
    pub password_file: Option<PathBuf>,
    /// Log in with XOAUTH2 instead of a password.
    pub oauth: Option<OAuth>,
    /// Certificates to trust for the mail servers instead of the system's, as PEM.
    pub ca_file: Option<PathBuf>,
    /// Fetch mail from an IMAP server.
    pub imap: Option<Imap>,
    /// Receive mail by SMTP or LMTP.
    pub smtp: Option<Listener>,
    /// Receive mail at `POST /v1/mail/PUBLIC_ID`. The file's first line is the token, 32 bytes or more.
    pub post_token_file: Option<PathBuf>,
    /// How replies leave.
    pub send: Sending,
    /// Sign replies. Leave it out if the mail server signs them.
    pub dkim: Option<Dkim>,
    /// How SPF, DKIM and DMARC are checked.
    #[serde(default)]
    pub verify: Verify,
    /// Routing rules. The first one that matches applies.
    #[serde(default)]
    pub route: Vec<Route>,
    /// Set by the check of settings that came over the API.
    #[serde(skip)]
    pub(crate) confined: Option<Confined>,
}

/// What a mailbox from the API has in place of the node's files and network.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Confined {
    /// By the names that the settings give them.
    pub secrets: BTreeMap<PathBuf, Contents>,
    pub ca: Option<Contents>,
    pub egress: Egress,
}

/// An OAuth 2 client.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MailOAuth")]
#[non_exhaustive]
pub struct OAuth {
    /// Fills in `token_url`, `authorize_url` and `scope` where they are left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<Provider>,
    /// For Microsoft: the id or domain of the directory (tenant); defaults to `common`, which needs a multi-tenant application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// The provider's authorization endpoint, for the sign-in of a mailbox that was created over the API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authorize_url: Option<String>,
    /// The provider's token endpoint.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub token_url: String,
    /// The client id.
    pub client_id: String,
    /// A file whose first line is the client secret.
    pub client_secret_file: Option<PathBuf>,
    /// A file whose first line is a refresh token. Without it the client credentials grant is used.
    pub refresh_token_file: Option<PathBuf>,
    /// Scopes to request, separated by spaces.
    pub scope: Option<String>,
}

/// A mail provider whose OAuth endpoints and scopes are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "MailProvider")]
#[non_exhaustive]
pub enum Provider {
    /// Gmail and Google Workspace.
    Google,
    /// Microsoft 365 and Outlook.com.
    Microsoft,
}

/// An IMAP folder. It is only read: no message is moved, deleted or marked.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Imap {
    /// `imaps://HOST` for TLS, `imap://HOST` for STARTTLS or `imap+plain://HOST`, each with an optional port.
    pub server: String,
    /// The folder.
    #[serde(default = "inbox")]
    pub folder: String,
    /// Seconds between checks. With IDLE, new mail is fetched at once.
    #[serde(default = "number::<60>")]
    #[schemars(range(min = 1, max = 1500))]
    pub poll_s: u16,
    /// Which messages already in the folder are fetched at the first start.
    #[serde(default)]
    pub existing: Existing,
}

/// Which messages to fetch at the first start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "ExistingMail")]
#[non_exhaustive]
pub enum Existing {
    /// Those that nobody has opened.
    #[default]
    Unread,
    /// All of them.
    All,
    /// None.
    None,
}

/// An SMTP and LMTP listener. Mailboxes with the same table share one.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SmtpListener")]
#[non_exhaustive]
pub struct Listener {
    /// Address and port, such as `0.0.0.0:25`.
    pub listen: SocketAddr,
    /// The name in the greeting; defaults to the domain of a mailbox's `address`, or to `localhost` for the shared listener.
    pub hostname: Option<String>,
    /// The certificate chain for STARTTLS, as PEM. It is read for each connection, so a renewal needs no restart.
    pub certificate_file: Option<PathBuf>,
    /// Its private key, as PEM.
    pub key_file: Option<PathBuf>,
}

/// Where replies go: one of `server` and `directory`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MailSending")]
#[non_exhaustive]
pub struct Sending {
    /// The submission server: `smtps://HOST` for TLS, `smtp://HOST` for STARTTLS or `smtp+plain://HOST`, each with an optional port.
    pub server: Option<String>,
    /// For trials: write each reply to this directory as an unencrypted .eml file, and send nothing.
    pub directory: Option<PathBuf>,
    /// A login for this server alone; empty for none.
    pub username: Option<String>,
    /// A password file for this server alone.
    pub password_file: Option<PathBuf>,
    /// Messages in any minute.
    #[serde(default = "number::<30>")]
    #[schemars(range(min = 1))]
    pub per_minute: u16,
    /// Recipients in any 24 hours; no limit by default.
    #[schemars(range(min = 1))]
    pub per_day: Option<u32>,
    /// Seconds before the first retry. The pause doubles up to twenty times this.
    #[serde(default = "number::<30>")]
    #[schemars(range(min = 1, max = 3600))]
    pub retry_s: u16,
    /// Hours after which a reply is given up.
    #[serde(default = "number::<48>")]
    #[schemars(range(min = 1, max = 168))]
    pub retry_hours: u16,
    /// Also carry the reply token in a `Reply-To` of the form `name+token@domain`. The mail server must deliver such addresses.
    #[serde(default)]
    pub plus_address: bool,
}

/// A DKIM key.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Dkim {
    /// The selector: the key is published at `SELECTOR._domainkey.DOMAIN`.
    pub selector: String,
    /// An RSA private key of 2048 to 4096 bits, as PEM.
    pub key_file: PathBuf,
    /// The signing domain; defaults to the domain of `address`.
    pub domain: Option<String>,
}

/// Where the results of SPF, DKIM and DMARC come from. By default the node checks them through the system's resolver.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MailVerification")]
#[non_exhaustive]
pub struct Verify {
    /// Take them from the topmost `Authentication-Results` header if it starts with this text, such as `mx.google.com`, and ask no
    /// DNS. Your mail server must add that header to every message.
    pub trusted_header: Option<String>,
    /// Another DNS server, as IP:PORT.
    pub dns_server: Option<SocketAddr>,
}

/// A routing rule. It matches when all of its conditions hold.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MailRoute")]
#[non_exhaustive]
pub struct Route {
    /// A recipient's address.
    pub to: Option<String>,
    /// The customer's address, or `@domain`.
    pub from: Option<String>,
    /// The subject contains one of these, in any case.
    #[serde(default)]
    pub subject: Vec<String>,
    /// The language of the text: ar, de, en, es, fr, hi, it, ja, ko, nl, pt, ru, sv, tr, vi or zh.
    pub language: Option<String>,
    /// Whether a program sent it.
    pub automatic: Option<bool>,
    /// The queue to ask for.
    pub queue: Option<String>,
    /// The priority class.
    pub class: Option<String>,
    /// Skills on top of the queue's, with levels from 1 to 10; at most 4.
    #[serde(default)]
    pub skills: BTreeMap<String, u8>,
    /// Tags for the policy's `[[tag]]` and `[[refuse]]` rules; at most 4.
    #[serde(default)]
    pub tags: Vec<String>,
}

const fn number<const N: u16>() -> u16 {
    N
}

fn inbox() -> String {
    "INBOX".to_owned()
}
