//! What nodes say to each other beside the log: JSON, so that a newer node may say more than an older one reads.
//!
//! Entries on their way to the leader are the cell's own encoding and travel as they are; only the answer is said here. It refuses to
//! know who is asked and when.

use super::health::Vitals;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::SystemTime;
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::PortError;
use tidegate_model::provider::Replies;
use tidegate_model::wire::Refused;
use tidegate_model::{ConversationId, Millis, NodeId, SeatId, Seq, TenantId, Timestamp};
use tidegate_store::events::{Event, EventNo};

/// One node asks another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Question {
    /// Here is how I stand; how do you?
    News(News),
    /// Are you a member of the cell's group?
    Member,
    /// Hand the lead over to me.
    Yield,
    /// Which seats have a desk at your place?
    Desks,
    /// A seat's desk is at my place from now on.
    Moved(TenantId, SeatId),
    /// The text of a policy.
    Policy([u8; 32]),
    /// Items of a conversation whose bodies you have: behind which number, and how many.
    Transcript(TenantId, ConversationId, u32, usize),
    /// Events that you have between two numbers.
    Events(TenantId, EventNo, EventNo),
    /// Keep the text of a policy that is about to be activated.
    Text(String),
    /// Is this conversation's customer connected to you?
    Connected(TenantId, ConversationId),
    /// Show these to whoever is connected to you.
    Hints(Hints),
    /// Keep the API's response to a write, for a retry that reaches you.
    Response(String),
}

/// Something about a conversation or a desk that any node may have to show.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Hint {
    /// The customer is typing.
    CustomerTypes,
    /// An agent is typing.
    AgentTypes(SeatId),
    /// The customer's display name.
    Name(String),
    /// How many replies the provider still lets through.
    Replies(Replies),
    /// A desk was opened for a seat, at a time of the sender's clock. It is about no conversation.
    DeskOpened(SeatId, SystemTime),
}

pub(super) type Hints = Vec<(TenantId, ConversationId, Hint)>;

/// What it is answered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Answer {
    News(News),
    Member(bool),
    Desks(Vec<(TenantId, SeatId)>),
    Noted,
    Policy(Option<String>),
    Transcript(Option<Vec<Written>>),
    /// With the number up to which none is missing.
    Events(Option<(Vec<Event>, EventNo)>),
    Connected(bool),
}

/// An item of a transcript.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Written {
    pub n: u32,
    pub at: Timestamp,
    pub item: Item,
    pub body: Vec<u8>,
}

/// How a node stands.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct News {
    /// What it is to the group.
    pub role: String,
    /// Whether it takes people's inputs.
    pub ready: bool,
    /// Its newest decided entry.
    pub applied: u64,
    /// Its newest committed entry, when it leads. A follower may have applied it already.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub committed: Option<u64>,
    /// Log time, when it leads.
    pub log_time: Option<u64>,
    /// Its wall clock, in milliseconds since 1970.
    pub wall_ms: u64,
    /// Which list of nodes it has, as a number.
    pub list: u64,
    /// Whether it has compared its shelves with a majority.
    pub current: bool,
    /// How often it has compared them with every other node of its list.
    pub compared: u64,
    /// The newest version of the deciding code that it knows.
    pub decides: u32,
    /// The release that it runs; nothing of one that does not say.
    pub release: Option<String>,
    /// It leads, and is still bringing what is configured into the log.
    pub bootstraps: bool,
    /// It drains.
    pub leaves: bool,
    /// How its process and its disk do.
    pub vitals: Vitals,
    /// Its round trip to a majority, when it leads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub round_trip: Option<std::time::Duration>,
    /// Always true. A node of 0.4 forwards inputs one by one unless every other says so.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub takes_batches: bool,
    /// Digests that it has not told this peer yet: tenant, entry, state, outputs.
    pub digests: Vec<(TenantId, Seq, u64, u64)>,
}

/// What came of an input at the leader's. The response to a batch has it in postcard, so new variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Said {
    /// It is decided, and stands at or before this entry.
    Done(Outcome, Seq),
    Busy(Millis),
    Invalid(String),
    Unknown,
    /// Ask whoever leads now.
    AskAgain(Option<NodeId>),
    Closed,
    LogFailed,
}

impl Said {
    pub fn of(answer: Result<Outcome, PortError>, at: Seq) -> Self {
        match answer {
            Ok(outcome) => Self::Done(outcome, at),
            Err(PortError::Busy { retry_after }) => Self::Busy(retry_after),
            Err(PortError::Invalid { what }) => Self::Invalid(what),
            Err(PortError::Unknown) => Self::Unknown,
            Err(PortError::AskAgain { leader }) => Self::AskAgain(leader),
            Err(PortError::LogFailed) => Self::LogFailed,
            Err(_) => Self::Closed,
        }
    }

    /// The same for whoever asked.
    pub fn told(self) -> Result<(Outcome, Seq), PortError> {
        Err(match self {
            Self::Done(outcome, at) => return Ok((outcome, at)),
            Self::Busy(retry_after) => PortError::Busy { retry_after },
            Self::Invalid(what) => PortError::Invalid { what },
            Self::Unknown => PortError::Unknown,
            // A leader that goes down is replaced.
            Self::AskAgain(_) | Self::Closed | Self::LogFailed => PortError::AskAgain { leader: None },
        })
    }
}

pub(super) fn write(message: &impl Serialize) -> Vec<u8> {
    // Nothing here has keys that are no texts, or fails to be written.
    serde_json::to_vec(message).unwrap_or_default()
}

pub(super) fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Refused> {
    serde_json::from_slice(bytes).map_err(|error| Refused::Invalid(error.to_string()))
}

/// Messages with bodies of bytes, which JSON would write as numbers.
pub(super) fn packed(message: &impl Serialize) -> Vec<u8> {
    // Everything here has a length of its own.
    postcard::to_vec(message).unwrap_or_default()
}

pub(super) fn unpacked<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Refused> {
    postcard::from_bytes(bytes).map_err(|error| Refused::Invalid(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::{Answer, News, Question, Said, read, write};
    use proptest::prelude::*;
    use tidegate_model::output::{Outcome, Refusal};
    use tidegate_model::port::PortError;
    use tidegate_model::{ContactId, Millis, Seq, TenantId};

    #[test]
    fn a_newer_node_may_say_more_and_an_older_one_less() {
        let newer = br#"{"news":{"role":"leader","ready":true,"applied":7,"log_time":5,"mood":"good"}}"#;
        let Ok(Question::News(news)) = read(newer) else { panic!("it is news") };
        assert_eq!((news.role.as_str(), news.applied, news.log_time, news.digests.len()), ("leader", 7, Some(5), 0));
        assert!(read::<Question>(br#"{"song":1}"#).is_err(), "a question that nobody knows is refused, not guessed");
    }

    #[test]
    fn what_came_of_an_input_is_the_same_on_the_other_side() {
        let answers = [
            Ok(Outcome::Done { contact: ContactId(u64::MAX), n: 3 }),
            Ok(Outcome::Refused(Refusal::OfferGone)),
            Err(PortError::Busy { retry_after: Millis(7) }),
            Err(PortError::Invalid { what: "body".into() }),
            Err(PortError::Unknown),
            Err(PortError::AskAgain { leader: None }),
        ];
        for answer in answers {
            let said: Said = read(&write(&Said::of(answer.clone(), Seq(9)))).expect("what was written");
            assert_eq!(
                said.told().map(|(outcome, at)| {
                    assert_eq!(at, Seq(9));
                    outcome
                }),
                answer
            );
        }
        let closing: Said = read(&write(&Said::of(Err(PortError::Closed), Seq(9)))).expect("what was written");
        assert_eq!(closing.told(), Err(PortError::AskAgain { leader: None }), "another one leads soon");
    }

    proptest! {
        #[test]
        fn whatever_comes_is_read_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..200), cut in 0_usize..200) {
            let _ = (read::<Question>(&bytes), read::<Answer>(&bytes), read::<Said>(&bytes));
            let news = News { digests: vec![(TenantId(1), Seq(2), 3, 4)], ..News::default() };
            let whole = write(&Answer::News(news));
            let cut = cut.min(whole.len());
            prop_assert_eq!(read::<Answer>(&whole[..cut]).is_ok(), cut == whole.len());
        }
    }
}
