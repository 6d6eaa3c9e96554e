//! What is noted about a conversation beside its messages: who the customer is, agents' tags, and an AI agent's steps.
//!
//! An annotation is a transcript item whose body is text, so it is encrypted, searched, expired and erased like a message. The
//! newest profile and the newest tags count. No value may hold a control character.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// A kind of annotation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Annotation {
    /// A [`Profile`].
    Profile,
    /// One tag on each line; see [`tags`].
    Tags,
    /// What the e-mail channel notes about a thread, such as a merge: a key, a tab and a value.
    Mail,
    /// An anonymous visitor has signed in. The body is the site's verified id of them. From here on the conversation is theirs alone.
    SignIn,
    /// A step of a tool call, as a JSON object. See [`Self::has_summary`].
    ToolCall,
    /// A step of a guided form, as a JSON object.
    Form,
    /// What a customer's picture shows, as a JSON object.
    Picture,
    /// The next agent's message ends with a numbered list of choices. A JSON object, of which customers get only `options`, the labels.
    Choices,
    /// Who the channel has verified the customer to be: a JSON object with `channel`, `account` and `id`.
    Verified,
    /// The numbers, times and audio quality of a finished call, as a JSON object. It goes to the history, and to no desk or customer.
    CallRecord,
    /// A step of video or screen sharing, as a JSON object: a request, a refusal or the end.
    Video,
    /// The customer has consented to video or screen sharing, as a JSON object. Until the next [`Self::Video`], the contact takes its
    /// whole agent, and silence does not end it.
    VideoStarted,
    /// A part of a WebRTC offer or answer. It is never shown or searched.
    VideoSignal,
    /// What an outbound campaign sent to the customer, or learned from them, as a JSON object.
    Campaign,
    /// An AI agent's turn, after which the customer's last question has an answer. A JSON object, whose `kind` says what the turn was.
    AiAnswered,
    /// The same, where it has none. Nothing that was said so far counts as a reply, so a contact that ends now is missed.
    AiUnanswered,
    /// The channel wrote the text of the customer's next message. A JSON object with its `kind` and the provider's `fields`.
    Fact,
    /// What a speech service heard in a customer's voice message: the number of its item, a tab and the text, which is empty after a
    /// failure.
    VoiceTranscript,
}

impl Annotation {
    /// The place is the number in entries and indexes.
    pub const ALL: &[Self] = &[
        Self::Profile,
        Self::Tags,
        Self::Mail,
        Self::SignIn,
        Self::ToolCall,
        Self::Form,
        Self::Picture,
        Self::Choices,
        Self::Verified,
        Self::CallRecord,
        Self::Video,
        Self::VideoStarted,
        Self::VideoSignal,
        Self::Campaign,
        Self::AiAnswered,
        Self::AiUnanswered,
        Self::Fact,
        Self::VoiceTranscript,
    ];

    /// The first version of the deciding code that takes this kind. Older nodes cannot read it, so check before logging one.
    pub const fn since(self) -> u32 {
        match self {
            Self::Profile | Self::Tags => crate::since::ANNOTATIONS,
            Self::Mail | Self::SignIn => crate::since::OUTCOMES,
            Self::ToolCall | Self::Form | Self::Picture | Self::Choices | Self::Verified => crate::since::AI_STEPS,
            Self::CallRecord | Self::Video | Self::VideoStarted | Self::VideoSignal => crate::since::CALL_DETAILS,
            Self::Campaign => crate::since::CAMPAIGNS,
            Self::AiAnswered | Self::AiUnanswered => crate::since::AI_TURNS,
            Self::Fact => crate::since::FACTS,
            Self::VoiceTranscript => crate::since::VOICE_TRANSCRIPTS,
        }
    }

    /// Whether its body may have a member `summary` with the texts `en` and `zh`. Staff read and search only those.
    pub const fn has_summary(self) -> bool {
        matches!(self, Self::ToolCall | Self::Form | Self::Picture | Self::Video | Self::VideoStarted | Self::Campaign)
    }
}

/// What a customer's page says about them. None of it is verified.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Profile {
    /// May be empty.
    pub name: String,
    /// May be empty.
    pub email: String,
    /// The site's own data.
    pub attributes: BTreeMap<String, String>,
}

impl Profile {
    /// The name, the address, and a key, a tab and a value on each further line.
    pub fn text(&self) -> String {
        let head = format!("{}\n{}", self.name, self.email);
        self.attributes.iter().fold(head, |text, (key, value)| format!("{text}\n{key}\t{value}"))
    }

    /// Reads [`Self::text`].
    pub fn read(text: &str) -> Self {
        let mut lines = text.split('\n');
        let (name, email) = (lines.next().unwrap_or_default().into(), lines.next().unwrap_or_default().into());
        let attributes = lines.filter_map(|line| line.split_once('\t')).map(|(key, value)| (key.into(), value.into())).collect();
        Self { name, email, attributes }
    }
}

/// The text of some tags. It is never empty, as no body is.
pub fn tags_text(tags: &[String]) -> String {
    tags.join("\n") + "\n"
}

/// Reads [`tags_text`].
pub fn tags(text: &str) -> Vec<String> {
    text.split('\n').filter(|tag| !tag.is_empty()).map(String::from).collect()
}
