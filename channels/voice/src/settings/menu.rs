//! A caller's way through a line: menus, choices, the back end, overflow and voicemail.

use super::{Language, number};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// A keypad menu.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VoiceMenu")]
#[non_exhaustive]
pub struct Menu {
    /// A WAV file that lists the choices.
    pub prompt: Option<PathBuf>,
    /// Instead of a file: a text that the speech service reads.
    pub say: Option<String>,
    /// What each key does: `0` to `9`, `*` or `#`. With `collect`, only as the first key.
    #[serde(default)]
    pub keys: BTreeMap<String, Choice>,
    /// Seconds to wait for a key.
    #[serde(default = "number::<5>")]
    pub timeout_s: u16,
    /// How often the prompt is played, up to 10; defaults to 3.
    #[serde(default = "number::<TRIES>", skip_serializing_if = "is_default_tries")]
    pub tries: u16,
    /// What follows the last try; defaults to the queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub otherwise: Option<Choice>,
    /// Ask for a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) collect: Option<Collect>,
}

/// What a key or a dialled number does. Without `menu`, `voicemail`, `forward` or `hang_up`, the caller goes to a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "VoiceChoice")]
#[non_exhaustive]
pub struct Choice {
    /// The queue; defaults to the dialled number's, or the line's.
    pub queue: Option<String>,
    /// The priority class.
    pub class: Option<String>,
    /// Skills that the agent needs, with their levels.
    pub skills: BTreeMap<String, u8>,
    /// Tags for the policy's rules.
    pub tags: Vec<String>,
    /// Go on in this menu.
    pub menu: Option<String>,
    /// Take a message.
    pub voicemail: bool,
    /// Go on in this language.
    pub language: Option<Language>,
    /// Ask the line's back end. Without a valid answer, the rest of this choice is followed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lookup: bool,
    /// A text that the speech service reads first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub say: Option<String>,
    /// Connect the caller to this outside number, which `dial` must allow. If nobody answers, the caller goes to the queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forward: Option<String>,
    /// Say goodbye and end the call.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hang_up: bool,
}

/// Voicemail.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Voicemail {
    /// The queue of the messages; defaults to the line's. It must not refuse contacts outside its opening hours.
    pub queue: Option<String>,
    /// The key with which a waiting caller leaves a message.
    pub key: Option<char>,
    /// The longest message, in seconds.
    #[serde(default = "number::<120>")]
    pub length_s: u16,
    /// Have the speech service transcribe messages; defaults to its `transcribe_calls`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transcribe: Option<bool>,
}

/// A number that a menu asks for.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VoiceCollect")]
#[non_exhaustive]
pub(crate) struct Collect {
    /// What agents and the back end know it by, such as `account`.
    pub name: String,
    /// The fewest digits.
    #[serde(default = "number::<1>")]
    pub min: u16,
    /// The most digits, up to 32. The entry ends with the last of them.
    #[serde(default = "number::<20>")]
    pub max: u16,
    /// The key that ends a shorter entry: `#` or `*`.
    #[serde(default = "hash")]
    pub end_key: char,
    /// Only the back end gets the digits. They are never stored or shown.
    #[serde(default)]
    pub secret: bool,
    /// What follows a valid entry.
    #[serde(default)]
    pub then: Choice,
}

/// The back end that is asked where a call goes.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VoiceLookup")]
#[non_exhaustive]
pub(crate) struct Lookup {
    /// Where requests are posted.
    pub url: String,
    /// A file whose first line signs requests by Standard Webhooks: at least 32 characters of Base64.
    pub signing_key_file: PathBuf,
    /// Seconds to wait for an answer, up to 10.
    #[serde(default = "number::<3>")]
    pub timeout_s: u16,
}

/// An outside number for callers whom no agent takes.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VoiceOverflow")]
#[non_exhaustive]
pub(crate) struct Overflow {
    /// A number that `dial` allows.
    pub number: String,
    /// Call it once a caller has waited so many seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_s: Option<u16>,
    /// Call it outside the queue's opening hours.
    #[serde(default)]
    pub closed: bool,
    /// Call it when the queue refuses a caller, or gives up on them.
    #[serde(default)]
    pub refused: bool,
}

impl Choice {
    /// How many places other than a queue it leads to. A valid one has at most one.
    pub(crate) fn destinations(&self) -> usize {
        [self.menu.is_some(), self.voicemail, self.forward.is_some(), self.hang_up].into_iter().map(usize::from).sum()
    }
}

const TRIES: u16 = 3;

fn is_default_tries(tries: impl std::borrow::Borrow<u16>) -> bool {
    *tries.borrow() == TRIES
}

const fn hash() -> char {
    '#'
}
