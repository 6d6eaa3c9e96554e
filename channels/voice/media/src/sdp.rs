//! SDP offer and answer (RFC 3264) for one G.711 stream over plain RTP.

use crate::g711::Law;
use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

/// The payload type of keys in our offers.
const EVENTS: u8 = 101;
const STREAMS_MAX: usize = 16;

/// What a peer's description says of its audio.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Remote {
    /// Where it receives RTP.
    pub address: SocketAddr,
    /// Where it receives RTCP.
    pub rtcp_port: u16,
    /// The law that it prefers, with its payload type.
    pub codec: (Law, u8),
    /// The payload type of keys (RFC 4733).
    pub events: Option<u8>,
    /// Whether it sends audio.
    pub sends: bool,
    /// Whether it wants audio. It does not while it holds the call.
    pub receives: bool,
}

/// One `m=` section, or what stands before the first.
#[derive(Clone, Default)]
struct Section<'a> {
    words: Vec<&'a str>,
    host: Option<IpAddr>,
    direction: &'a str,
    rtcp_port: Option<u16>,
    names: Vec<(u8, String)>,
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
            ("a=rtpmap", rest) if !section.words.is_empty() && section.names.len() < 128 => {
                let name =
                    |(number, name): (&str, &str)| Some((number.parse().ok()?, name.trim().trim_end_matches("/1").to_lowercase()));
                section.names.extend(rest.split_once(' ').and_then(name));
            }
            _ => {}
        }
    }
    all.split_off(1)
}

impl Section<'_> {
    fn remote(&self) -> Option<Remote> {
        let ["audio", port, "RTP/AVP" | "RTP/AVPF", formats @ ..] = &self.words[..] else { return None };
        let port: u16 = port.split('/').next()?.parse().ok().filter(|port| *port != 0)?;
        let mut formats = formats.iter().filter_map(|format| format.parse::<u8>().ok()).filter(|number| *number < 128);
        let name = |number: u8| self.names.iter().find(|(own, _)| *own == number).map(|(_, name)| name.as_str());
        let events = formats.clone().find(|number| name(*number) == Some("telephone-event/8000"));
        let codec = formats.find_map(|number| match (number, name(number)) {
            (0, None) | (_, Some("pcmu/8000")) => Some((Law::Mu, number)),
            (8, None) | (_, Some("pcma/8000")) => Some((Law::A, number)),
            _ => None,
        })?;
        let host = self.host.filter(|host| !host.is_multicast())?;
        Some(Remote {
            address: SocketAddr::new(host, port),
            rtcp_port: self.rtcp_port.unwrap_or(port.wrapping_add(1)),
            codec,
            events,
            sends: !matches!(self.direction, "recvonly" | "inactive"),
            // An address of zeros is the older way to hold.
            receives: !matches!(self.direction, "sendonly" | "inactive") && !host.is_unspecified(),
        })
    }
}

/// Our side of one dialog's negotiation.
#[derive(Debug)]
pub struct Session {
    address: SocketAddr,
    id: u32,
    version: u32,
    /// The `m=` sections that were sent last, and the same as an offer.
    sent: String,
    offered: String,
}

impl Session {
    /// `address` is where peers reach our port.
    pub fn new(address: SocketAddr) -> Self {
        let offered = audio(address.port(), "RTP/AVP", &[(Law::Mu, 0), (Law::A, 8)], Some(EVENTS), "sendrecv");
        Self { address, id: crate::random(), version: 0, sent: String::new(), offered }
    }

    /// An offer: of both laws at first, later of what was agreed.
    pub fn offer(&mut self) -> String {
        self.describe(self.offered.clone())
    }

    /// Reads the answer to our offer; nothing if it has no G.711 audio.
    pub fn answered(answer: &[u8]) -> Option<Remote> {
        sections(&String::from_utf8_lossy(answer)).iter().find_map(Section::remote)
    }

    /// Takes the first G.711 stream of an offer and declines the others; nothing if it has none.
    pub fn answer(&mut self, offer: &[u8]) -> Option<(String, Remote)> {
        let offer = String::from_utf8_lossy(offer);
        let all = Some(sections(&offer)).filter(|all| all.len() <= STREAMS_MAX)?;
        let (chosen, remote) = all.iter().enumerate().find_map(|(at, section)| Some((at, section.remote()?)))?;
        let with = |direction: &str| {
            let stream = |(at, section): (usize, &Section<'_>)| {
                let word = |at: usize| {
                    section.words.get(at).filter(|word| word.bytes().all(|byte| byte.is_ascii_graphic())).unwrap_or(&"0")
                };
                if at == chosen {
                    audio(self.address.port(), word(2), &[remote.codec], remote.events, direction)
                } else {
                    format!("m={} 0 {} {}\r\n", word(0), word(2), word(3))
                }
            };
            all.iter().enumerate().map(stream).collect::<String>()
        };
        let direction =
            ["inactive", "recvonly", "sendonly", "sendrecv"][usize::from(remote.receives) * 2 + usize::from(remote.sends)];
        let streams = with(direction);
        self.offered = with("sendrecv");
        Some((self.describe(streams), remote))
    }

    fn describe(&mut self, streams: String) -> String {
        self.version += u32::from(streams != self.sent);
        self.sent = streams;
        let host = format!("IN IP{} {}", if self.address.is_ipv4() { 4 } else { 6 }, self.address.ip());
        format!("v=0\r\no=tidegate {} {} {host}\r\ns=-\r\nc={host}\r\nt=0 0\r\n{}", self.id, self.version, self.sent)
    }
}

fn audio(port: u16, profile: &str, codecs: &[(Law, u8)], events: Option<u8>, direction: &str) -> String {
    let codecs = codecs.iter().map(|(law, number)| (*number, if *law == Law::Mu { "PCMU" } else { "PCMA" }));
    let (mut formats, mut names) = (String::new(), String::new());
    for (number, name) in codecs.chain(events.map(|number| (number, "telephone-event"))) {
        let _infallible = (write!(formats, " {number}"), write!(names, "a=rtpmap:{number} {name}/8000\r\n"));
    }
    let keys = events.map(|number| format!("a=fmtp:{number} 0-15\r\n")).unwrap_or_default();
    format!("m=audio {port} {profile}{formats}\r\n{names}{keys}a=ptime:20\r\na={direction}\r\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_streams_are_declined_in_their_place_and_the_version_follows_changes() {
        let offer = "v=0\nc=IN IP4 192.0.2.1\na=sendonly\nm=video 9 RTP/AVP 31\nm=audio 4000 RTP/SAVP 0\n\
                     m=audio 5000 RTP/AVP 18 8 0 96 97\nc=IN IP4 192.0.2.2\na=rtpmap:96 telephone-event/48000\na=rtpmap:97 TELEPHONE-EVENT/8000\n";
        let mut session = Session::new(([127, 0, 0, 1], 20_000).into());
        let (answer, remote) = session.answer(offer.as_bytes()).expect("G.711");
        let address = ([192, 0, 2, 2], 5_000).into();
        assert_eq!(
            remote,
            Remote { address, rtcp_port: 5_001, codec: (Law::A, 8), events: Some(97), sends: true, receives: false }
        );
        let streams: Vec<_> = answer.lines().filter(|line| line.starts_with("m=")).collect();
        assert_eq!(streams, ["m=video 0 RTP/AVP 31", "m=audio 0 RTP/SAVP 0", "m=audio 20000 RTP/AVP 8 97"]);
        assert!(answer.ends_with("a=recvonly\r\n") && answer.contains(" 1 IN IP4"), "{answer}");
        assert_eq!(session.answer(offer.as_bytes()).expect("G.711").0, answer);
        assert!(session.offer().contains(" 2 IN IP4"));
        assert!(session.answer(b"c=IN IP4 192.0.2.1\nm=audio 5000 RTP/AVP 18").is_none());
    }
}
