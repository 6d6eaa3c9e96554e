//! A profile as the machines read it: how a provider proves itself, what its callbacks say, how it is answered and called.
//!
//! Made from a text by [`Profile::parse`], which checks it; nothing here can contradict itself. It refuses to know any provider
//! by name. What people write into it is explained in `docs/guides/channels/webhooks.md`.

use super::json::Path;
use super::template::{Condition, Source, Template};
use crate::campaign_message::content::MessageKind;
use crate::markdown::Markup;
use tidegate_model::port::{FileRef, Undelivered};

/// See the module head.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Profile {
    pub(super) name: String,
    pub(super) title: String,
    pub(super) secrets: Vec<String>,
    pub(super) settings: Vec<String>,
    /// Defaults of settings, in their order; nothing where an account must give one.
    pub(super) defaults: Vec<Option<String>>,
    pub(super) is_form: bool,
    pub(super) body_bytes_max: usize,
    pub(super) within_ms: u64,
    pub(super) checks: Vec<Condition>,
    pub(super) challenges: Vec<Challenge>,
    pub(super) signature: Option<Signature>,
    pub(super) window: Option<Window>,
    pub(super) cipher: Option<Cipher>,
    pub(super) events: Vec<EventRule>,
    pub(super) answer: Reply,
    pub(super) media: Vec<MediaStep>,
    pub(super) sending: Option<Sending>,
}

impl Profile {
    /// Its name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What people call the provider.
    pub fn title(&self) -> &str {
        &self.title
    }

    /// Names of the secrets that an account needs.
    pub fn secrets(&self) -> &[String] {
        &self.secrets
    }

    /// Names of the settings of an account.
    pub fn settings(&self) -> &[String] {
        &self.settings
    }

    /// Largest body of a callback, in bytes.
    pub fn body_bytes_max(&self) -> usize {
        self.body_bytes_max
    }

    /// Within which span the provider wants to be answered, in milliseconds.
    pub fn within_ms(&self) -> u64 {
        self.within_ms
    }

    /// Whether signatures cover the URL, which an account must then name as the provider does.
    pub fn signs_url(&self) -> bool {
        let parts = self.signature.iter().flat_map(|signature| &signature.of);
        parts.into_iter().any(|part| part.has(|source| *source == Source::Url))
    }

    /// How messages leave; nothing for a provider that only calls.
    pub fn sending(&self) -> Option<&Sending> {
        self.sending.as_ref()
    }
}

/// How the provider asks whether an address is ours.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Challenge {
    pub when: Vec<Condition>,
    /// Whether the request bears the signature of every other one.
    pub signed: bool,
    pub answer: Reply,
}

/// An answer to a callback.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Reply {
    pub media_type: MediaType,
    pub body: Template,
}

/// Kinds of answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MediaType {
    /// Plain text.
    Text,
    /// JSON.
    Json,
    /// XML, as Twilio reads it.
    Xml,
}

impl MediaType {
    /// As a header says it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Text => "text/plain; charset=utf-8",
            Self::Json => "application/json",
            Self::Xml => "text/xml; charset=utf-8",
        }
    }
}

/// Digests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Digest {
    Sha1,
    Sha256,
    HmacSha1,
    HmacSha256,
}

/// How digests are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Encoding {
    Hex,
    Base64,
}

/// How a callback is signed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Signature {
    pub digest: Digest,
    /// Of keyed digests.
    pub key: Option<Template>,
    /// What is signed, joined without anything between.
    pub of: Vec<Template>,
    /// Whether the parts are sorted before they are joined.
    pub sorted: bool,
    pub encoding: Encoding,
    pub found_in: Template,
    /// What stands before the digest.
    pub prefix: String,
    /// What stands between several signatures, where there may be several.
    pub separator: Option<String>,
}

/// How old a callback may be.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Window {
    pub found_in: Template,
    pub in_ms: bool,
    pub past_s: u64,
    pub ahead_s: u64,
}

/// AES-256-CBC under the SHA-256 of a secret, the first block being the vector.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Cipher {
    pub key: Template,
    pub found_in: Template,
}

/// What an event does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Act {
    Says,
    Leaves,
    /// Not a message: acknowledged and dropped on purpose.
    Ignores,
    /// A delivery report: a reply that the provider accepted did not arrive.
    Undelivered,
    /// The customer has told the provider to stop campaigns' messages.
    OptsOut,
    /// They have withdrawn that.
    OptsIn,
}

/// How an event is read out of a callback.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct EventRule {
    /// The list whose items are events; without it the whole body is one.
    pub each: Option<Path>,
    pub when: Vec<Condition>,
    pub act: Act,
    /// Of each field the first template that has a value counts.
    pub id: Vec<Template>,
    pub customer: Vec<Template>,
    pub conversation: Vec<Template>,
    /// When these hold, the conversation is a group's, and each member gets their own.
    pub group_when: Vec<Condition>,
    /// An id of the sender that the provider has authenticated.
    pub verified_id: Vec<Template>,
    /// When it was said, and whether that is in milliseconds.
    pub at: Option<(Template, bool)>,
    pub content: Content,
    pub parts: Vec<PartRule>,
    /// Of a delivery report: the provider's error code, and the `{receipt}` that was sent with the reply.
    pub code: Vec<Template>,
    pub receipt: Vec<Template>,
}

/// What an event, or a part of one, contributes to the message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Content {
    pub name: Vec<Template>,
    pub text: Vec<Template>,
    pub media: Vec<Template>,
    pub file_name: Vec<Template>,
    pub instead: Vec<Template>,
    /// What a message back will need, by name.
    pub keep: Vec<(String, Template)>,
}

/// An optional or repeated part of a message: an attachment, a paragraph, an order line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct PartRule {
    pub each: Option<PartList>,
    pub when: Vec<Condition>,
    /// The marker in the message's text that this part's text replaces.
    pub replaces: Vec<Template>,
    pub content: Content,
}

/// The list that a part repeats over.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum PartList {
    Json(Source),
    /// A form's numbered fields: `MediaUrl0`, `MediaUrl1`.
    Form,
}

/// Another way to send, for customers whom the usual call does not reach.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Route {
    pub when: Vec<Condition>,
    pub call: CallForm,
    /// Where the call may go, when its URL comes from a callback.
    pub hosts: Vec<String>,
    pub taken: Option<Vec<Condition>>,
}

/// A call to the provider.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct CallForm {
    pub method: &'static str,
    pub url: Template,
    /// User and password (RFC 7617).
    pub basic: Option<(Template, Template)>,
    pub headers: Vec<(String, Template)>,
    pub body: BodyForm,
}

/// The body of a call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum BodyForm {
    None,
    Json(JsonForm),
    Form(Vec<(String, Template)>),
}

/// JSON with templates for texts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum JsonForm {
    Text(Template),
    /// A number or truth value, as it is written.
    Fixed(String),
    List(Vec<JsonForm>),
    Object(Vec<(String, JsonForm)>),
}

/// A call on the way to a file that a customer sent; the last one gives its bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct MediaStep {
    pub call: CallForm,
    /// What the next call needs, out of this one's answer.
    pub next: Option<Template>,
    /// Where it may lead, when a callback or an answer says where.
    pub hosts: Vec<String>,
    /// Where an answer may send it on to.
    pub moves_to: Vec<String>,
}

/// How messages leave.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sending {
    pub(super) call: CallForm,
    pub(super) at_least_once: bool,
    pub(super) per_second: u32,
    pub(super) burst: u32,
    pub(super) text_bytes_max: usize,
    pub(crate) markup: Markup,
    /// Messages and seconds after a customer's last word; nothing where the provider sets no such limit, `u16::MAX` messages
    /// where the time alone counts.
    pub(super) replies: Option<(u16, u64)>,
    pub(super) taken: Vec<Condition>,
    pub(super) routes: Vec<Route>,
    /// Where a response has its error code, and the provider's id of the message.
    pub(super) code: Vec<Template>,
    pub(super) sent_id: Vec<Template>,
    pub(super) errors: Vec<ErrorRule>,
    pub(super) token: Option<TokenCall>,
    /// A call that changes nothing and fails if the secrets are wrong.
    pub(super) test: Option<CallForm>,
    /// The first that takes a file sends it.
    pub(super) files: Vec<FileRule>,
    pub(super) campaign: Option<CampaignRules>,
}

/// One way to send an agent's file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FileRule {
    pub(super) when: Vec<Condition>,
    pub(super) kinds: Vec<FileKind>,
    pub(super) calls: Vec<FileCall>,
}

/// Files that the provider takes under one name, such as `image`.
#[derive(Clone, PartialEq, Eq, Debug, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FileKind {
    pub(super) name: String,
    /// Media types, of which a final `*` stands for any ending. Empty for all.
    #[serde(default)]
    types: Vec<String>,
    mib: u16,
}

impl FileKind {
    pub(super) fn takes(&self, file: &FileRef<'_>) -> bool {
        let fits = |own: &String| own.strip_suffix('*').map_or(own == file.media_type, |start| file.media_type.starts_with(start));
        file.bytes <= u64::from(self.mib) << 20 && (self.types.is_empty() || self.types.iter().any(fits))
    }
}

/// An upload, or without `next` the call that sends the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FileCall {
    pub(super) call: CallForm,
    /// The field of a multipart form that holds the file.
    pub(super) attach: Option<String>,
    pub(super) next: Option<Template>,
    pub(super) taken: Option<Vec<Condition>>,
}

/// How a campaign writes, and the error codes that mean something else for it than for a reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct CampaignRules {
    pub(super) kind: MessageKind,
    pub(super) replies_from: Option<Template>,
    pub(super) opted_out: Vec<String>,
    /// When the provider has taken a customer's message as an opt-out.
    pub(super) opted_out_when: Vec<Condition>,
    pub(super) invalid: Vec<String>,
    pub(super) unavailable: Vec<String>,
}

impl Sending {
    /// Whether a message whose fate is unknown may be sent again: the provider tells a repetition by its id.
    pub fn is_at_least_once(&self) -> bool {
        self.at_least_once
    }

    /// Messages a second, and at once.
    pub fn rate(&self) -> (u32, u32) {
        (self.per_second, self.burst)
    }

    /// Longest text of a message, in bytes.
    pub fn text_bytes_max(&self) -> usize {
        self.text_bytes_max
    }

    /// How many messages may follow a customer's last word, `u16::MAX` for any number, and within how many seconds.
    pub fn replies(&self) -> Option<(u16, u64)> {
        self.replies
    }
}

impl Means {
    /// What the agent is told when this is final.
    pub(super) const fn undelivered(self) -> Undelivered {
        match self {
            Self::Spent => Undelivered::Spent,
            Self::TooLate => Undelivered::TooLate,
            Self::Recipient => Undelivered::Recipient,
            Self::Content => Undelivered::Content,
            Self::Account => Undelivered::Account,
            Self::Refused | Self::Busy | Self::Token => Undelivered::Refused,
        }
    }
}

/// What an answer of the provider means.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ErrorRule {
    pub when: Vec<Condition>,
    /// Error codes of which one must match; empty for any.
    pub codes: Vec<String>,
    pub means: Means,
    /// Seconds after which it may be tried again, where the answer says so.
    pub after_s: Option<Template>,
}

/// Meanings of errors.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Means {
    /// Refused, and nothing better is known.
    Refused,
    /// Too many answers since the customer's last word.
    Spent,
    /// The customer's last word is too long ago.
    TooLate,
    /// The customer takes no messages.
    Recipient,
    /// The content is not taken.
    Content,
    /// The account may not send.
    Account,
    /// Later.
    Busy,
    /// The token is no good any more.
    Token,
}

/// How a token is fetched.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct TokenCall {
    pub call: CallForm,
    pub value: Template,
    pub life_s: Option<Template>,
    pub life_s_default: u64,
}
