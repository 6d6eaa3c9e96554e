//! The `[[tenant.voice]]` table as it is written.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

/// A telephone line. Files are relative to this file.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VoiceLine")]
#[non_exhaustive]
pub struct Settings {
    /// A name for desks, status and metrics. Must be unique on the node.
    pub name: String,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// Capacity units that one call uses.
    #[serde(default = "number::<1>")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its calls, unless the menu names another; defaults to the policy's default queue.
    pub queue: Option<String>,
    /// The dialled numbers that reach this line. A final `*` matches any rest.
    pub numbers: Vec<String>,
    /// The country of callers' national numbers, such as `GB`. With it, a number is one customer in whatever format it arrives.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub country: Option<String>,
    /// What a call asks for, by its dialled number: a queue, class, skills, tags or language. The longest match applies.
    #[serde(default)]
    pub route: BTreeMap<String, Choice>,
    /// The language of the prompts.
    #[serde(default)]
    pub language: Language,
    /// A directory of WAV files that replace built-in prompts: `en/greeting.wav`, `zh/greeting.wav`, `music.wav`.
    pub prompts: Option<PathBuf>,
    /// Keypad menus by name. A call begins in `main`.
    #[serde(default)]
    pub menu: BTreeMap<String, Menu>,
    /// Seconds between two announcements of position and expected wait.
    #[serde(default = "number::<45>")]
    pub announce_s: u16,
    /// The key with which a waiting caller asks for a callback. It is offered only if `dial` allows the caller's number.
    pub callback_key: Option<char>,
    /// Let callers leave a message when nobody can take their call.
    pub voicemail: Option<Voicemail>,
    /// Announce and record calls.
    #[serde(default)]
    pub record: bool,
    /// The numbers that agents and callbacks may dial. A final `*` matches any rest. Without any, nothing is dialled.
    #[serde(default)]
    pub dial: Vec<String>,
    /// The number that outgoing calls show; defaults to the first of `numbers`.
    pub caller_id: Option<String>,
    /// Seconds that an agent's audio may take to connect, before the caller returns to the queue.
    #[serde(default = "number::<15>")]
    pub connect_s: u16,
    /// Web inboxes whose customers get a button to call.
    #[serde(default)]
    pub click_to_call: Vec<String>,
    /// The queue in which a person takes over when speech or a bot fails; defaults to the call's queue.
    pub people_queue: Option<String>,
    /// Calls at once on this line, on each node. Further ones get 503.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calls_max: Option<u16>,
    /// The listener. Lines with equal tables share one. Lines from the API cannot set it, and use `resources.sip`.
    #[serde(default)]
    pub sip: Listener,
    /// Who may call, and where outgoing calls go. Every other source is refused.
    #[serde(default)]
    pub trunk: Vec<Trunk>,
    /// Agents who use a SIP phone instead of the desk's softphone.
    #[serde(default)]
    pub phone: Vec<Phone>,
    /// A speech service. AI agents need one to take calls.
    pub speech: Option<Speech>,
    /// Seats that an outside bot serves, in the Twilio Media Streams format.
    #[serde(default)]
    pub bot: Vec<Bot>,
}

/// A language of the prompts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "VoiceLanguage")]
#[non_exhaustive]
pub enum Language {
    /// English.
    #[default]
    En,
    /// Mandarin.
    Zh,
}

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
    /// What each key does: `0` to `9`, `*` or `#`.
    pub keys: BTreeMap<String, Choice>,
    /// Seconds to wait for a key. After three tries the caller goes to the line's queue.
    #[serde(default = "number::<5>")]
    pub timeout_s: u16,
}

/// What a key or a dialled number does. Without `menu` or `voicemail`, the caller goes to a queue.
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
}

/// A SIP listener with its audio ports.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "SipListener")]
#[non_exhaustive]
pub struct Listener {
    /// The address for UDP and TCP. Audio uses its host.
    pub listen: SocketAddr,
    /// The address for TLS.
    pub tls_listen: Option<SocketAddr>,
    /// The certificate chain for TLS, as PEM.
    pub certificate_file: Option<PathBuf>,
    /// Its private key, as PEM.
    pub key_file: Option<PathBuf>,
    /// The host that peers and browsers are told, behind a NAT.
    pub advertise: Option<IpAddr>,
    /// The first and the last UDP port for audio. A call with one agent uses four.
    pub rtp_ports: [u16; 2],
    /// Calls at once. Further ones get 503.
    pub calls_max: u16,
    /// Calls at once of one tenant's lines from the API; defaults to a quarter of `calls_max`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tenant_calls_max: Option<u16>,
    /// Seconds without RTP or RTCP after which a peer counts as gone, unless it holds the call.
    pub media_timeout_s: u16,
    /// The shortest session interval that is accepted (RFC 4028), in seconds.
    pub session_min_s: u16,
    /// Seconds that a drain waits for calls.
    pub drain_s: u16,
}

impl Default for Listener {
    fn default() -> Self {
        Self {
            listen: ([0, 0, 0, 0], 5_060).into(),
            tls_listen: None,
            certificate_file: None,
            key_file: None,
            advertise: None,
            rtp_ports: [16_384, 32_767],
            calls_max: 1_000,
            tenant_calls_max: None,
            media_timeout_s: 60,
            session_min_s: 90,
            drain_s: 300,
        }
    }
}

/// A carrier, a PBX or a proxy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "SipTrunk")]
#[non_exhaustive]
pub struct Trunk {
    /// The hosts or networks that its calls come from, such as `192.0.2.0/24`.
    pub addresses: Vec<String>,
    /// Its calls must prove the login by digest authentication. Without `addresses` they may then come from anywhere.
    pub challenge: bool,
    /// Where outgoing calls go, such as `sip:sip.example.net;transport=tcp` or `sips:sip.example.net`.
    pub server: Option<String>,
    /// Register at `server`, and take calls from it.
    pub register: bool,
    /// The login, in both directions.
    pub username: Option<String>,
    /// A file whose first line is the password.
    pub password_file: Option<PathBuf>,
    /// Certificates to trust for `server` instead of the system's, as PEM.
    pub ca_file: Option<PathBuf>,
}

/// An agent's SIP phone. It rings for an offer, and picking up accepts.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SipPhone")]
#[non_exhaustive]
pub struct Phone {
    /// The agent's seat.
    pub seat: u64,
    /// A SIP URI, or a number that is dialled over the first trunk with a `server`.
    pub address: String,
}

/// An OpenAI-compatible speech service.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "SpeechService")]
#[non_exhaustive]
pub struct Speech {
    /// The URL before `/audio/transcriptions` and `/audio/speech`, such as `http://127.0.0.1:8000/v1`.
    pub url: String,
    /// Another one for `/audio/speech`.
    pub speech_url: Option<String>,
    /// A file whose first line is the API key.
    pub key_file: Option<PathBuf>,
    /// The model that transcribes.
    pub transcription_model: String,
    /// The model that speaks.
    pub speech_model: String,
    /// Its voice.
    pub voice: String,
    /// Also transcribe calls with people and outside bots, for the desk and the quality review.
    pub transcribe_calls: bool,
    /// Seconds that one request may take.
    pub timeout_s: u16,
}

impl Default for Speech {
    fn default() -> Self {
        Self {
            url: String::new(),
            speech_url: None,
            key_file: None,
            transcription_model: "whisper-1".into(),
            speech_model: "tts-1".into(),
            voice: "alloy".into(),
            transcribe_calls: true,
            timeout_s: 15,
        }
    }
}

/// An outside bot. The node signs its seat in, and opens a WebSocket for each call that the seat is offered.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VoiceBot")]
#[non_exhaustive]
pub struct Bot {
    /// A seat of the roster with the skill `ai`.
    pub seat: u64,
    /// A `ws://` or `wss://` URL.
    pub url: String,
    /// A file whose first line is sent as a bearer token.
    pub token_file: Option<PathBuf>,
}

pub(crate) const fn number<const N: u16>() -> u16 {
    N
}
