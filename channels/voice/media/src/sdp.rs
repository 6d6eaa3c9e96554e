//! SDP offer and answer (RFC 3264) for one audio stream: a [`Session`] with [`Options`] reaches an [`Agreement`].

pub use crate::codec::Codec;
use crate::srtp::{Crypto, Key};
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;

/// Every format, with its payload type in our offers and its name.
const FORMATS: [(u8, Format, &str); 6] = [
    (0, Format::Audio(Codec::Pcmu), "PCMU/8000"),
    (8, Format::Audio(Codec::Pcma), "PCMA/8000"),
    (9, Format::Audio(Codec::G722), "G722/8000"),
    (111, Format::Audio(Codec::Opus), "opus/48000/2"),
    (101, Format::Events { ticks: 1 }, "telephone-event/8000"),
    (110, Format::Events { ticks: 6 }, "telephone-event/48000"),
];
/// Payload types from here on mean nothing without a name.
const DYNAMIC: u8 = 96;
const G711: [Codec; 2] = [Codec::Pcmu, Codec::Pcma];
const STREAMS_MAX: usize = 16;
/// The lengths of packets that a peer may ask for, in steps of ten. The longest still fits any path.
const PACKET_MS: RangeInclusive<u8> = 10..=120;
const USUAL_PACKET_MS: u8 = 20;

/// Whether audio is encrypted with keys from the SDP (RFC 4568).
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Srtp {
    /// Never.
    #[default]
    Off,
    /// If the peer can. Our offers are `RTP/AVP` with a key (RFC 8643).
    Optional,
    /// Always. Our offers are `RTP/SAVP`.
    Required,
}

/// How telephone keys travel with the audio.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Keys {
    /// As events (RFC 4733) if the peer agrees, or else as tones.
    #[default]
    Auto,
    /// The same, but the peer's tones are not listened for.
    Events,
    /// As tones. Events are not offered.
    InBand,
}

/// What we offer to a peer and accept from it.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Options {
    codecs: Vec<Codec>,
    srtp: Srtp,
    keys: Keys,
}

/// What a payload type stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    Audio(Codec),
    /// Keys, on a clock with so many ticks in one of our samples.
    Events {
        ticks: u8,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Secrets {
    pub(crate) own: Key,
    pub(crate) peers: Key,
}

/// The result of an offer and its answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Agreement {
    pub(crate) address: SocketAddr,
    pub(crate) rtcp_port: u16,
    /// The payload types that we send.
    pub(crate) codec: (Codec, u8),
    pub(crate) events: Option<u8>,
    /// The length of the packets that the peer asks for. Opus keeps its own.
    pub(crate) packet_ms: Option<u8>,
    /// Those that we take. The first entry for a number counts.
    formats: [Option<(u8, Format)>; 2 * FORMATS.len()],
    /// Whether the peer's keys may be tones.
    pub(crate) has_tones: bool,
    pub(crate) sends: bool,
    pub(crate) receives: bool,
    pub(crate) secrets: Option<Secrets>,
}

impl Options {
    /// `codecs` are in order of preference. With none, G.711 is offered and preferred, and every codec is accepted.
    pub fn new(codecs: Vec<Codec>, srtp: Srtp, keys: Keys) -> Self {
        Self { codecs, srtp, keys }
    }

    /// Lower is better; nothing if the codec is not accepted.
    fn rank(&self, codec: Codec) -> Option<usize> {
        if self.codecs.is_empty() { Some(codec.law().is_none().into()) } else { self.codecs.iter().position(|own| *own == codec) }
    }

    fn offered(&self) -> Vec<(u8, Format)> {
        let codecs = if self.codecs.is_empty() { &G711[..] } else { &self.codecs };
        let place = |format: Format| match format {
            Format::Audio(codec) => codecs.iter().position(|own| *own == codec),
            Format::Events { .. } if self.keys == Keys::InBand => None,
            // Many peers know only the 8 kHz clock, whatever the codec.
            Format::Events { ticks } => (ticks == 1 || codecs.contains(&Codec::Opus)).then_some(codecs.len()),
        };
        let mut formats = Vec::from(FORMATS.map(|(number, format, _)| (number, format)));
        formats.retain(|(_, format)| place(*format).is_some());
        formats.sort_by_key(|(_, format)| place(*format));
        formats
    }
}

impl Agreement {
    /// Where the peer receives RTP.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Sends to another host than the SDP names.
    pub fn set_host(&mut self, host: IpAddr) {
        self.address.set_ip(host);
    }

    /// Whether the peer sends audio.
    pub fn sends(&self) -> bool {
        self.sends
    }

    /// Whether the peer wants audio. It does not while it holds the call.
    pub fn receives(&self) -> bool {
        self.receives
    }

    /// What we send.
    pub fn codec(&self) -> Codec {
        self.codec.0
    }

    /// Whether both sides use SRTP.
    pub fn is_encrypted(&self) -> bool {
        self.secrets.is_some()
    }

    /// G.711 is always understood, since some peers change the law without saying so.
    pub(crate) fn format(&self, kind: u8) -> Option<Format> {
        let laws = FORMATS[..G711.len()].iter().map(|(number, format, _)| (*number, *format));
        self.formats.iter().flatten().copied().chain(laws).find(|(number, _)| *number == kind).map(|(_, format)| format)
    }
}

/// One `m=` section, or what stands before the first.
#[derive(Clone, Default)]
struct Section<'a> {
    words: Vec<&'a str>,
    host: Option<IpAddr>,
    direction: &'a str,
    rtcp_port: Option<u16>,
    packet_ms: Option<u8>,
    names: Vec<(u8, &'a str)>,
    /// The first that we can use.
    crypto: Option<Crypto>,
}

fn sections(text: &str) -> Vec<Section<'_>> {
    let mut all = vec![Section::default()];
    for line in text.lines().map(str::trim) {
        if let Some(media) = line.strip_prefix("m=") {
            all.push(Section { words: media.split_ascii_whitespace().collect(), ..all[0].clone() });
        }
        let Some(section) = all.last_mut() else { break };
        match line.split_once([':', ' ']).unwrap_or((line, "")) {
            ("c=IN", rest) => section.host = rest.split([' ', '/']).nth(1).and_then(|host| host.parse().ok()),
            (direction @ ("a=sendrecv" | "a=sendonly" | "a=recvonly" | "a=inactive"), _) => section.direction = &direction[2..],
            ("a=rtcp", rest) => section.rtcp_port = rest.split(' ').next().and_then(|port| port.parse().ok()),
            ("a=ptime", rest) => {
                section.packet_ms = rest.parse::<u8>().ok().filter(|ms| PACKET_MS.contains(ms) && ms.is_multiple_of(10))
            }
            ("a=rtpmap", rest) if !section.words.is_empty() && section.names.len() < 128 => {
                section.names.extend(rest.split_once(' ').and_then(|(number, name)| Some((number.parse().ok()?, name.trim()))));
            }
            ("a=crypto", rest) if section.crypto.is_none() => section.crypto = Crypto::parse(rest),
            _ => {}
        }
    }
    all.split_off(1)
}

impl Section<'_> {
    /// Of its `m=` line, if it can be repeated.
    fn word(&self, at: usize) -> &str {
        self.words.get(at).copied().filter(|word| word.bytes().all(|byte| byte.is_ascii_graphic())).unwrap_or("0")
    }

    /// The answer that declines it.
    fn declined(&self) -> String {
        format!("m={} 0 {} {}\r\n", self.word(0), self.word(2), self.word(3))
    }

    fn format(&self, number: u8) -> Option<Format> {
        let name = self.names.iter().find(|(own, _)| *own == number).map(|(_, name)| name.trim_end_matches("/1"));
        let is_it = |own: u8, known: &str| match name {
            Some(name) => [known, known.trim_end_matches("/2")].iter().any(|known| known.eq_ignore_ascii_case(name)),
            None => own == number && number < DYNAMIC,
        };
        FORMATS.iter().find(|(own, _, known)| is_it(*own, known)).map(|(_, format, _)| *format)
    }

    /// What can be agreed, and the peer's key if it is to be used. For an answer, `offered` has the formats of our offer.
    fn read(&self, options: &Options, offered: &[(u8, Format)]) -> Option<(Agreement, Option<Crypto>)> {
        let ["audio", port, profile, numbers @ ..] = &self.words[..] else { return None };
        let crypto = self.crypto.filter(|_| options.srtp != Srtp::Off);
        match *profile {
            "RTP/AVP" | "RTP/AVPF" if crypto.is_some() || options.srtp != Srtp::Required => {}
            "RTP/SAVP" | "RTP/SAVPF" if crypto.is_some() => {}
            _ => return None,
        }
        let port: u16 = port.split('/').next()?.parse().ok().filter(|port| *port != 0)?;
        let host = self.host.filter(|host| !host.is_multicast())?;
        let mut listed: Vec<(u8, Format)> = Vec::new();
        for number in numbers.iter().filter_map(|number| number.parse::<u8>().ok()).filter(|number| *number < 128) {
            let format = self.format(number).filter(|format| listed.iter().all(|(_, known)| known != format));
            let format = format.filter(|format| !matches!(format, Format::Audio(codec) if options.rank(*codec).is_none()));
            listed.extend(format.map(|format| (number, format)));
        }
        let number_in =
            |list: &[(u8, Format)], format: Format| list.iter().find(|(_, own)| *own == format).map(|(number, _)| *number);
        // The order of whoever answers decides.
        let rank = |codec: Codec| options.rank(codec).filter(|_| number_in(offered, Format::Audio(codec)).is_none());
        let codecs = listed
            .iter()
            .filter_map(|(number, format)| if let Format::Audio(codec) = format { Some((*codec, *number)) } else { None });
        let codec = codecs.min_by_key(|(codec, _)| rank(*codec))?;
        let events = [codec.0.ticks() as u8, 1].into_iter().find_map(|ticks| number_in(&listed, Format::Events { ticks }));
        let events = events.filter(|_| options.keys != Keys::InBand);
        // A peer should send under the numbers of our offer, but many use those of their answer.
        let (shared, others): (Vec<_>, Vec<_>) = offered.iter().partition(|(_, format)| number_in(&listed, *format).is_some());
        let mut formats = shared.into_iter().chain(&listed).chain(others).copied();
        let agreement = Agreement {
            address: SocketAddr::new(host, port),
            rtcp_port: self.rtcp_port.unwrap_or(port.wrapping_add(1)),
            codec,
            events,
            packet_ms: self.packet_ms.filter(|_| codec.0 != Codec::Opus),
            formats: std::array::from_fn(|_| formats.next()),
            has_tones: events.is_none() && options.keys != Keys::Events,
            sends: !matches!(self.direction, "recvonly" | "inactive"),
            // An address of zeros is the older way to hold.
            receives: !matches!(self.direction, "sendonly" | "inactive") && !host.is_unspecified(),
            secrets: None,
        };
        Some((agreement, crypto))
    }
}

/// Our side of one dialog's negotiation.
pub struct Session {
    address: SocketAddr,
    options: Options,
    id: u32,
    version: u32,
    /// The `m=` sections that were sent last.
    sent: String,
    /// Those that we have declined, before and after our audio.
    declined: [String; 2],
    /// What our audio's section names.
    profile: String,
    packet_ms: u8,
    formats: Vec<(u8, Format)>,
    crypto: Option<Crypto>,
    agreed: Option<Agreement>,
}

impl std::fmt::Debug for Session {
    /// Without the descriptions, which hold keys.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Session").field("address", &self.address).field("agreed", &self.agreed).finish_non_exhaustive()
    }
}

impl Session {
    /// With the default options.
    pub fn new(address: SocketAddr) -> Self {
        Self::with(address, Options::default())
    }

    /// `address` is where the peer reaches our port.
    pub fn with(address: SocketAddr, options: Options) -> Self {
        let (formats, crypto) = (options.offered(), (options.srtp != Srtp::Off).then(|| Crypto { tag: 1, key: Key::random(None) }));
        let profile = if options.srtp == Srtp::Required { "RTP/SAVP" } else { "RTP/AVP" };
        Self {
            address,
            options,
            id: crate::random(),
            version: 0,
            sent: String::new(),
            declined: Default::default(),
            profile: profile.to_owned(),
            packet_ms: USUAL_PACKET_MS,
            formats,
            crypto,
            agreed: None,
        }
    }

    /// An offer: of all our codecs, or of what we have answered last.
    pub fn offer(&mut self) -> String {
        self.describe(self.streams("sendrecv"))
    }

    /// An offer of all our codecs, for an INVITE without one (RFC 3261, section 14.2). The codec in use stays first.
    pub fn full_offer(&mut self) -> String {
        let agreed: Vec<_> = self.agreed.iter().flat_map(|agreed| agreed.formats).flatten().collect();
        for (number, format) in self.options.offered() {
            if self.formats.iter().any(|(_, own)| *own == format) {
                continue;
            }
            // A number keeps its meaning for the whole session (RFC 3264, section 8.3.2).
            let known = agreed.iter().find(|(_, own)| *own == format).map(|(number, _)| *number);
            let is_free = |number: &u8| self.formats.iter().chain(&agreed).all(|(own, _)| own != number);
            let number = known.or_else(|| std::iter::once(number).chain((DYNAMIC..128).rev()).find(is_free));
            self.formats.extend(number.map(|number| (number, format)));
        }
        let in_use = self.agreed.map(|agreed| Format::Audio(agreed.codec()));
        self.formats.sort_by_key(|(_, format)| (matches!(format, Format::Events { .. }), Some(*format) != in_use));
        self.offer()
    }

    /// Reads an answer to our offer; nothing if it has no audio that we accept.
    pub fn read_answer(&mut self, answer: &[u8]) -> Option<Agreement> {
        let answer = String::from_utf8_lossy(answer);
        let (mut agreement, crypto) = sections(&answer).iter().find_map(|section| section.read(&self.options, &self.formats))?;
        agreement.secrets = self.crypto.zip(crypto).map(|(own, peers)| Secrets { own: own.key, peers: peers.key });
        let suits = agreement.secrets.is_none_or(|secrets| secrets.own.suite() == secrets.peers.suite());
        suits.then(|| *self.agreed.insert(agreement))
    }

    /// Answers an offer: takes its best audio stream and declines the others. Nothing if it has none that we accept.
    pub fn read_offer(&mut self, offer: &[u8]) -> Option<(String, Agreement)> {
        let offer = String::from_utf8_lossy(offer);
        let all = Some(sections(&offer)).filter(|all| all.len() <= STREAMS_MAX)?;
        if let Some(agreed) = self.agreed.as_mut().filter(|_| removes_audio(&all)) {
            (agreed.sends, agreed.receives) = (false, false);
            let agreement = *agreed;
            return Some((self.describe(all.iter().map(Section::declined).collect()), agreement));
        }
        let usable = all.iter().enumerate().filter_map(|(at, section)| Some((at, section.read(&self.options, &[])?)));
        let (chosen, (mut agreement, crypto)) =
            usable.min_by_key(|(_, (agreement, crypto))| (crypto.is_none(), self.options.rank(agreement.codec())))?;
        agreement.secrets = crypto.map(|crypto| self.secrets(agreement.address, crypto.key));
        self.crypto = crypto.zip(agreement.secrets).map(|(peers, secrets)| Crypto { key: secrets.own, ..peers });
        let numbers = std::iter::once(agreement.codec.1).chain(agreement.events);
        self.formats = numbers.filter_map(|number| Some((number, agreement.format(number)?))).collect();
        self.declined = [&all[..chosen], &all[chosen + 1..]].map(|others| others.iter().map(Section::declined).collect());
        all[chosen].word(2).clone_into(&mut self.profile);
        self.packet_ms = agreement.packet_ms.unwrap_or(USUAL_PACKET_MS);
        let direction =
            ["inactive", "recvonly", "sendonly", "sendrecv"][usize::from(agreement.receives) * 2 + usize::from(agreement.sends)];
        self.agreed = Some(agreement);
        Some((self.describe(self.streams(direction)), agreement))
    }

    /// A new key or address may be another device, which gets a new key of ours (RFC 4568, section 7.1.4).
    fn secrets(&self, address: SocketAddr, peers: Key) -> Secrets {
        let stays = |old: SocketAddr| old == address || old.ip().is_unspecified() || address.ip().is_unspecified();
        let kept = self.agreed.filter(|old| stays(old.address)).and_then(|old| old.secrets).filter(|old| old.peers == peers);
        kept.unwrap_or_else(|| Secrets { own: Key::random(Some(peers)), peers })
    }

    fn streams(&self, direction: &str) -> String {
        let Self { declined: [before, after], profile, packet_ms, .. } = self;
        let mut numbers = String::new();
        let mut lines = String::new();
        for (number, format) in &self.formats {
            numbers += &format!(" {number}");
            lines.extend(
                FORMATS.iter().find(|(_, own, _)| own == format).map(|(_, _, name)| format!("a=rtpmap:{number} {name}\r\n")),
            );
            lines.extend(matches!(format, Format::Events { .. }).then(|| format!("a=fmtp:{number} 0-15\r\n")));
        }
        lines.extend(self.crypto.as_ref().map(Crypto::line));
        let port = self.address.port();
        format!("{before}m=audio {port} {profile}{numbers}\r\n{lines}a=ptime:{packet_ms}\r\na={direction}\r\n{after}")
    }

    fn describe(&mut self, streams: String) -> String {
        self.version += u32::from(streams != self.sent);
        self.sent = streams;
        let host = format!("IN IP{} {}", if self.address.is_ipv4() { 4 } else { 6 }, self.address.ip());
        format!("v=0\r\no=tidegate {} {} {host}\r\ns=-\r\nc={host}\r\nt=0 0\r\n{}", self.id, self.version, self.sent)
    }
}

/// Whether an offer in a running session has taken its audio away (RFC 3264, section 8.2).
fn removes_audio(offer: &[Section<'_>]) -> bool {
    let mut audio = offer.iter().filter(|section| section.word(0) == "audio").peekable();
    audio.peek().is_some() && audio.all(|section| section.words.get(1) == Some(&"0"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session(codecs: &[Codec], srtp: Srtp, keys: Keys) -> Session {
        Session::with(([127, 0, 0, 1], 20_000).into(), Options::new(codecs.to_vec(), srtp, keys))
    }

    fn described(rest: &str) -> Vec<u8> {
        format!("c=IN IP4 192.0.2.1\nm=audio 4000 {rest}\n").into_bytes()
    }

    #[test]
    fn the_order_of_whoever_answers_chooses_the_codec_and_keys_use_its_clock() {
        let sdp = described(
            "RTP/AVP 9 96 8 0 97 98\na=rtpmap:96 OPUS/48000/2\na=rtpmap:97 telephone-event/8000\na=rtpmap:98 telephone-event/48000",
        );
        let answer = |codecs: &[Codec], keys| session(codecs, Srtp::Off, keys).read_offer(&sdp).expect("a codec").0;
        assert!(answer(&[], Keys::Auto).contains("AVP 8 97\r"));
        assert!(answer(&[Codec::Opus, Codec::G722], Keys::Auto).contains("AVP 96 98\r"));
        assert!(answer(&[Codec::Pcmu], Keys::InBand).contains("AVP 0\r"));
        let mut calling = session(&[Codec::Opus, Codec::G722], Srtp::Off, Keys::Auto);
        assert!(calling.offer().contains("AVP 111 9 101 110\r"));
        assert_eq!(calling.read_answer(&described("RTP/AVP 0")), None);
        let agreement = calling.read_answer(&sdp).expect("a codec");
        assert_eq!((agreement.codec, agreement.events), ((Codec::G722, 9), Some(97)));
        assert_eq!([97, 101].map(|number| agreement.format(number)), [Some(Format::Events { ticks: 1 }); 2]);
    }

    #[test]
    fn a_full_offer_adds_our_other_codecs_and_gives_no_number_a_new_meaning() {
        let mut own = session(&[Codec::Pcma, Codec::Opus, Codec::Pcmu], Srtp::Off, Keys::Auto);
        own.read_offer(&described("RTP/AVP 0 111\na=rtpmap:111 telephone-event/8000\nm=video 9 RTP/AVP 31")).expect("a codec");
        assert!(own.offer().contains("AVP 0 111\r"));
        let offer = own.full_offer();
        assert!(offer.contains("AVP 0 8 127 111 110\r") && offer.ends_with("m=video 0 RTP/AVP 31\r\n"), "{offer}");
        assert_eq!(own.read_answer(&described("RTP/AVP 8")).map(|agreed| agreed.codec), Some((Codec::Pcma, 8)));
    }

    #[test]
    fn encryption_follows_the_setting_in_offers_and_answers() {
        let key = Crypto { tag: 1, key: Key::random(None) }.line();
        for (rest, expected) in [
            ("RTP/AVP 0".to_owned(), [Some(false), Some(false), None]),
            (format!("RTP/AVP 0\n{key}"), [Some(false), Some(true), Some(true)]),
            (format!("RTP/SAVP 0\n{}{key}", key.replace("AES_CM", "F8")), [None, Some(true), Some(true)]),
            (format!("RTP/SAVP 0\n{} UNENCRYPTED_SRTP", key.trim()), [None; 3]),
            ("RTP/SAVP 0".to_owned(), [None; 3]),
        ] {
            let all = || [Srtp::Off, Srtp::Optional, Srtp::Required].map(|srtp| session(&[], srtp, Keys::Auto));
            assert_eq!(all().map(|mut own| Some(own.read_offer(&described(&rest))?.1.is_encrypted())), expected, "{rest}");
            assert_eq!(all().map(|mut own| Some(own.read_answer(&described(&rest))?.is_encrypted())), expected, "{rest}");
        }
    }

    #[test]
    fn our_key_changes_only_with_the_peers() {
        let mut own = session(&[], Srtp::Optional, Keys::Auto);
        let mut answer = |key: Key| {
            let offer = described(&format!("RTP/AVP 0\nm=audio 4002 RTP/SAVP 0\n{}", Crypto { tag: 7, key }.line()));
            own.read_offer(&offer).expect("audio").0.split_once("a=crypto:7 ").expect("the encrypted stream").1.to_owned()
        };
        let [old, new] = [None; 2].map(Key::random);
        assert_eq!(answer(old), answer(old));
        assert_ne!(answer(old), answer(new));
        assert!(own.offer().contains("inline") && !format!("{own:?}").contains("inline"));
    }

    #[test]
    fn other_streams_are_declined_in_their_place_and_the_version_follows_changes() {
        let offer = "v=0\nc=IN IP4 192.0.2.1\na=sendonly\nm=video 9 RTP/AVP 31\nm=audio 4000 RTP/SAVP 0\n\
                     m=audio 5000 RTP/AVP 18 8 0 96 97\nc=IN IP4 192.0.2.2\na=rtpmap:96 telephone-event/48000\na=rtpmap:97 TELEPHONE-EVENT/8000\n";
        let mut session = Session::new(([127, 0, 0, 1], 20_000).into());
        let (answer, agreed) = session.read_offer(offer.as_bytes()).expect("G.711");
        let address = ([192, 0, 2, 2], 5_000).into();
        assert_eq!((agreed.address, agreed.rtcp_port, agreed.codec), (address, 5_001, (Codec::Pcma, 8)));
        assert_eq!((agreed.events, agreed.sends, agreed.receives), (Some(97), true, false));
        let streams: Vec<_> = answer.lines().filter(|line| line.starts_with("m=")).collect();
        assert_eq!(streams, ["m=video 0 RTP/AVP 31", "m=audio 0 RTP/SAVP 0", "m=audio 20000 RTP/AVP 8 97"]);
        assert!(answer.ends_with("a=recvonly\r\n") && answer.contains(" 1 IN IP4"), "{answer}");
        assert_eq!(session.read_offer(offer.as_bytes()).expect("G.711").0, answer);
        assert!(session.offer().contains(" 2 IN IP4"));
        assert!(session.read_offer(b"c=IN IP4 192.0.2.1\nm=audio 5000 RTP/AVP 18").is_none());
    }
}
