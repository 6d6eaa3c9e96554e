//! Why a machine gives a contact to people, as everybody counts it: the transcript, platform events and outcomes.
//!
//! What the next agent should know is said beside it, in a whisper; who can help stands in the queue. It refuses to know topics and intents.

use serde::{Deserialize, Serialize};

/// Why a person has to go on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum HandOver {
    /// The customer asked for a person.
    Asked,
    /// He is marked for people: elders are.
    Marked,
    /// He wrote of something that is people's: the security of his account, a danger, an authority.
    Topic,
    /// Questions of this kind are people's.
    Entry,
    /// A person sees the answer before the customer does.
    Approval,
    /// An agent gave the customer back once too often.
    Returned,
    /// The customer is angry, or unhappy without an answer.
    Mood,
    /// No answer, several times in a row.
    Misses,
    /// The talk has become long.
    Long,
    /// Something that the machine needs does not work.
    Failure,
    /// What the machine may cost is spent.
    Budget,
}

impl HandOver {
    /// All of them; the place is the number in entries and indexes.
    pub const ALL: [Self; 11] = [
        Self::Asked,
        Self::Marked,
        Self::Topic,
        Self::Entry,
        Self::Approval,
        Self::Returned,
        Self::Mood,
        Self::Misses,
        Self::Long,
        Self::Failure,
        Self::Budget,
    ];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Asked => "asked",
            Self::Marked => "marked",
            Self::Topic => "topic",
            Self::Entry => "faq",
            Self::Approval => "approval",
            Self::Returned => "returned",
            Self::Mood => "mood",
            Self::Misses => "misses",
            Self::Long => "long",
            Self::Failure => "failure",
            Self::Budget => "budget",
        }
    }
}

/// Why a person has to go on. Unlike [`HandOver`], it may gain reasons.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum HandOverReason {
    /// One that every version of the deciding code knows.
    General(HandOver),
    /// A guided form ends with a person.
    Form,
    /// The customer sent a picture or a file that the AI agent cannot read.
    Picture,
    /// A tool call failed, is in doubt, or needs a person.
    Tool,
}

impl HandOverReason {
    /// All of them, by [`Self::code`].
    pub const ALL: &[Self] = &[
        Self::General(HandOver::Asked),
        Self::General(HandOver::Marked),
        Self::General(HandOver::Topic),
        Self::General(HandOver::Entry),
        Self::General(HandOver::Approval),
        Self::General(HandOver::Returned),
        Self::General(HandOver::Mood),
        Self::General(HandOver::Misses),
        Self::General(HandOver::Long),
        Self::General(HandOver::Failure),
        Self::General(HandOver::Budget),
        Self::Form,
        Self::Picture,
        Self::Tool,
    ];

    /// Its number in entries and indexes.
    pub const fn code(self) -> u8 {
        match self {
            Self::General(why) => why as u8,
            Self::Form => 11,
            Self::Picture => 12,
            Self::Tool => 13,
        }
    }

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::General(why) => why.slug(),
            Self::Form => "form",
            Self::Picture => "picture",
            Self::Tool => "tool",
        }
    }

    /// Reads [`Self::slug`].
    pub fn of_slug(slug: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|why| why.slug() == slug)
    }
}

impl From<HandOver> for HandOverReason {
    fn from(why: HandOver) -> Self {
        Self::General(why)
    }
}
