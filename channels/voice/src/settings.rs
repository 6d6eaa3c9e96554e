//! The `[[tenant.voice]]` table as it is written.

mod menu;

pub use menu::{Choice, Menu, Voicemail};
pub(crate) use menu::{Collect, Lookup, Overflow};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use tidegate_channels::IceSettings;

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
    /// The numbers that agents, callbacks and campaigns may dial. A final `*` matches any rest. Without any, nothing is dialled.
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
    /// Callers who are refused: numbers, beginnings with a final `*`, or `withheld`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) block: Vec<String>,
    /// The SIP domain that registering phones must name; by default any.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) phone_domain: Option<String>,
    /// Numbers to which a SIP phone can transfer a call, each with its queue.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) extensions: BTreeMap<String, String>,
    /// Seconds that a call may last once it is handed to an outside number; defaults to 7,200.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) forward_s: Option<u32>,
    /// STUN and TURN servers for agents' and customers' browsers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) ice: Option<IceSettings>,
    /// Record the customer on the left channel, and everybody else on the right.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) record_stereo: bool,
    /// The back end that menus and routes ask where a call goes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) lookup: Option<Lookup>,
    /// An outside number for callers whom no agent takes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) overflow: Option<Overflow>,
    /// WAV files that campaigns can play, by name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) recordings: BTreeMap<String, PathBuf>,
}

impl Settings {
    pub(crate) fn forward_s(&self) -> u32 {
        self.forward_s.unwrap_or(7_200)
    }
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
    /// The address that peers inside your network are told instead of `advertise`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) inner: Option<Inner>,
    /// The DNS server for SIP hosts, such as `192.0.2.53:53`; defaults to the system's.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) name_server: Option<SocketAddr>,
}

/// A listener's address inside the operator's network.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SipInnerAddress")]
pub(crate) struct Inner {
    /// The address. Browsers are told both.
    pub advertise: IpAddr,
    /// The networks whose trunks and phones are told it, such as `10.0.0.0/8`.
    pub networks: Vec<String>,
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
            inner: None,
            name_server: None,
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
    /// A name for status, metrics and call records; defaults to `trunk1`, `trunk2` and so on.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) name: Option<String>,
    /// The domain in the request URI, From and To; defaults to that of `server`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) domain: Option<String>,
    /// The user in From and in a registration; defaults to the caller ID in calls, and to `username` in a registration.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) from_user: Option<String>,
    /// The header that carries the caller ID besides From.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) identity: Identity,
    /// Which of the line's outgoing calls it carries; by default all. A final `*` matches any rest.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) dial: Vec<String>,
    /// Seconds between two OPTIONS requests to `server`, or 0 for none; defaults to 30 if the line has several servers, else 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) options_s: Option<u16>,
    /// Seconds to wait for a first response before the next address or trunk is tried; defaults to 4.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) timeout_s: Option<u16>,
    /// The refusals after which the next trunk is tried, besides 401, 407, 408 and 5xx; defaults to 402 and 403.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) failover_statuses: Option<Vec<u16>>,
    /// The most outgoing calls that a node starts over it in a second; by default unlimited.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) calls_per_second: Option<u16>,
    /// Whether audio is encrypted (SDES).
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) srtp: Srtp,
    /// The codecs, best first. By default G.711 is offered and all are accepted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) codecs: Vec<Codec>,
    /// How key presses travel.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) keys: Keys,
    /// Rules between the carrier's number formats and the line's.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) rewrite: Rewrite,
    /// It may transfer calls by REFER, to numbers that the line may dial.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) accept_refer: bool,
    /// Ask it by REFER to carry out transfers to outside numbers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) send_refer: bool,
}

/// A header for the caller ID (RFC 3325).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "SipIdentity")]
pub(crate) enum Identity {
    /// Only From.
    #[default]
    None,
    /// P-Asserted-Identity.
    Asserted,
    /// P-Preferred-Identity.
    Preferred,
}

/// Encryption of audio.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "SipSrtp")]
pub(crate) enum Srtp {
    /// Plain RTP.
    #[default]
    Off,
    /// SRTP if the peer agrees.
    Optional,
    /// Calls without SRTP are refused.
    Required,
}

/// An audio codec.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "SipCodec")]
pub(crate) enum Codec {
    /// G.711 µ-law.
    Pcmu,
    /// G.711 A-law.
    Pcma,
    /// G.722.
    G722,
    /// Opus.
    Opus,
}

/// How key presses travel. SIP INFO is always accepted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "SipKeys")]
pub(crate) enum Keys {
    /// RFC 4733 events if the peer agrees, otherwise tones.
    #[default]
    Auto,
    /// RFC 4733 events; tones are ignored.
    Events,
    /// Tones in the audio.
    InBand,
}

/// A trunk's rules for numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SipRewrite")]
pub(crate) struct Rewrite {
    /// For the caller's number of an incoming call.
    #[serde(default, skip_serializing_if = "is_default")]
    pub caller_in: Rules,
    /// For the dialled number of an incoming call.
    #[serde(default, skip_serializing_if = "is_default")]
    pub called_in: Rules,
    /// For the caller ID of an outgoing call.
    #[serde(default, skip_serializing_if = "is_default")]
    pub caller_out: Rules,
    /// For the dialled number of an outgoing call, after `dial` has allowed it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub called_out: Rules,
}

/// The first rule that matches applies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct Rules(pub Vec<Rule>);

/// Replaces the beginning of a number.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SipRewriteRule")]
pub(crate) struct Rule {
    /// The beginning. If empty, the rule matches numbers without a `+`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub prefix: String,
    /// What takes its place.
    #[serde(default, skip_serializing_if = "is_default")]
    pub replace: String,
    /// Match only numbers with this many digits.
    #[serde(default, skip_serializing_if = "is_default")]
    pub length: Option<u8>,
}

/// An agent's SIP phone. It rings for an offer, and picking up accepts.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SipPhone")]
#[non_exhaustive]
pub struct Phone {
    /// The agent's seat.
    pub seat: u64,
    /// Whose phone it is: 1 for the seat's first agent, 2 for the one after their removal, and so on. It defaults to 1 for a
    /// phone that registers. Without it, an `address` rings for whoever has the seat.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) tenure: Option<std::num::NonZeroU32>,
    /// A SIP URI, or a number that is dialled over the trunks. Leave it out for a phone that registers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub address: String,
    /// The name with which the phone registers, such as its extension.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) username: Option<String>,
    /// A file whose first line is its password, of 12 bytes or more.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) password_file: Option<PathBuf>,
    /// The agent presses 1 to accept, so that no mailbox takes a call; by default only if `address` is a telephone number.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) confirm: Option<bool>,
    /// Whether audio is encrypted; by default only in calls in which the phone offers it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) srtp: Option<Srtp>,
    /// The codecs, best first. By default G.711 is offered and all are accepted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) codecs: Vec<Codec>,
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
    /// Also transcribe the voice messages that customers send on the tenant's other channels.
    pub transcribe_messages: bool,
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
            transcribe_messages: true,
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

/// Keeps a key out of the stored settings of lines that do not use it.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

pub(crate) const fn number<const N: u16>() -> u16 {
    N
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn a_line_without_the_newer_keys_is_stored_without_them() {
        let line = json!({ "name": "a", "account": 1, "numbers": [], "trunk": [{}], "phone": [{ "seat": 1, "address": "2" }] });
        let stored = json!(serde_json::from_value::<Settings>(line).expect("a line"));
        let keys = |table: &Value| table.as_object().expect("a table").len();
        assert_eq!([&stored, &stored["sip"], &stored["trunk"][0], &stored["phone"][0]].map(keys), [23, 10, 7, 2], "{stored}");
    }
}
