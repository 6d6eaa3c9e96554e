//! SRTP and SRTCP (RFC 3711) by `rtc-srtp`, with keys from SDP (RFC 4568).
//!
//! This module adds what SIP peers need and WebRTC does not: key identifiers, a change of keys, and rollovers that passed unseen.

use crate::rtp::Packet;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rtc_srtp::context::Context;
use rtc_srtp::option::{srtcp_replay_protection, srtp_replay_protection};
use rtc_srtp::protection_profile::ProtectionProfile;
use std::collections::BTreeMap;

const SUITES: [(&str, ProtectionProfile); 2] = [
    ("AES_CM_128_HMAC_SHA1_80", ProtectionProfile::Aes128CmHmacSha1_80),
    ("AES_CM_128_HMAC_SHA1_32", ProtectionProfile::Aes128CmHmacSha1_32),
];
const REPLAY_WINDOW: usize = 128;
const ROLLOVER: u64 = 1 << 16;
/// Less than half a rollover, so that a context can tell it from a step back.
const SKIP_STEP: usize = 30_000;
/// Four days of audio. Skipping further would take too long.
const SKIP_MAX: u64 = 1 << 24;
/// Streams of one peer under one key.
const STREAMS_MAX: usize = 1_024;

/// A master key and salt, with their suite.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Key {
    secret: [u8; 30],
    suite: u8,
    /// Of the identifier (MKI) that each packet carries.
    id_bytes: u8,
}

/// An `a=crypto` line.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Crypto {
    pub(crate) tag: u32,
    pub(crate) key: Key,
}

/// Protects what we send. A stream's first packet must come before its first rollover.
pub(crate) struct Sender {
    pub(crate) key: Key,
    context: Context,
}

/// Checks and decrypts what a peer sends.
pub(crate) struct Receiver {
    key: Key,
    context: Context,
    /// By stream: the highest sequence number, with its rollovers.
    highest: BTreeMap<u32, u64>,
    /// The key before, until the peer uses this one.
    previous: Option<Box<Self>>,
}

impl std::fmt::Debug for Key {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(self.suite())
    }
}

impl Key {
    /// A new key: of the suite of a peer's key, or else of the one that every peer has.
    pub(crate) fn random(like: Option<Self>) -> Self {
        let mut secret = [0; 30];
        getrandom::fill(&mut secret).expect("the system's random numbers");
        Self { secret, suite: like.map_or(0, |key| key.suite), id_bytes: 0 }
    }

    pub(crate) fn suite(&self) -> &'static str {
        SUITES[usize::from(self.suite)].0
    }

    fn profile(&self) -> ProtectionProfile {
        SUITES[usize::from(self.suite)].1
    }

    fn context(&self) -> Context {
        let (key, salt) = self.secret.split_at(16);
        let provider = rtc_srtp::crypto::default_provider().expect("ring is compiled in");
        let rtp = Some(srtp_replay_protection(REPLAY_WINDOW));
        let rtcp = Some(srtcp_replay_protection(REPLAY_WINDOW));
        Context::new(key, salt, self.profile(), rtp, rtcp, provider.crypto()).expect("a key and a salt of the suite's lengths")
    }

    /// A packet without the key's identifier, which stands before its tag and is not authenticated.
    fn without_id(&self, packet: &[u8], tag_bytes: usize) -> Option<Vec<u8>> {
        let (body, trailer) = packet.split_at(packet.len().checked_sub(tag_bytes + usize::from(self.id_bytes))?);
        Some([body, &trailer[self.id_bytes.into()..]].concat())
    }

    /// Empty packets that lead a context from the start of a stream to just before an index. It has no other way to be told.
    fn lead_up(&self, ssrc: u32, index: u64) -> impl Iterator<Item = (u64, Vec<u8>)> + use<> {
        let mut sender = Sender::new(*self);
        (0..index.saturating_sub(REPLAY_WINDOW as u64)).step_by(SKIP_STEP).map(move |at| {
            let mut packet = Vec::new();
            Packet { kind: 0, marker: false, sequence: at as u16, timestamp: 0, ssrc, payload: &[] }.write(&mut packet);
            sender.protect(&mut packet);
            (at, packet)
        })
    }
}

impl Crypto {
    /// Nothing for another suite, several keys, or a parameter that changes the protection.
    pub(crate) fn parse(value: &str) -> Option<Self> {
        let mut words = value.split_ascii_whitespace();
        let (tag, suite, key) = (words.next()?.parse().ok()?, words.next()?, words.next().filter(|key| !key.contains(';'))?);
        let suite = SUITES.iter().position(|(name, _)| name.eq_ignore_ascii_case(suite))? as u8;
        let mut parts = key.strip_prefix("inline:")?.split('|');
        let secret = STANDARD.decode(parts.next()?).ok()?.try_into().ok()?;
        let id_bytes = parts.find_map(|part| part.split_once(':')).map_or(Some(0), |(_, length)| length.parse().ok())?;
        let is_harmless = |word: &str| ["WSH=", "FEC_ORDER=", "-"].iter().any(|start| word.starts_with(start)) || word == "KDR=0";
        words.all(is_harmless).then_some(Self { tag, key: Key { secret, suite, id_bytes } })
    }

    pub(crate) fn line(&self) -> String {
        format!("a=crypto:{} {} inline:{}\r\n", self.tag, self.key.suite(), STANDARD.encode(self.key.secret))
    }
}

impl Sender {
    pub(crate) fn new(key: Key) -> Self {
        Self { key, context: key.context() }
    }

    /// A packet that cannot be protected is emptied.
    pub(crate) fn protect(&mut self, packet: &mut Vec<u8>) {
        *packet = self.context.encrypt_rtp(packet).unwrap_or_default().into();
    }

    pub(crate) fn protect_report(&mut self, packet: &mut Vec<u8>) {
        *packet = self.context.encrypt_rtcp(packet).unwrap_or_default().into();
    }
}

impl Receiver {
    /// Goes on with `current` if the key is the same.
    pub(crate) fn for_key(key: Key, mut current: Option<Box<Self>>) -> Box<Self> {
        current.take_if(|current| current.key == key).unwrap_or_else(|| {
            let previous = current.map(|mut current| current.previous.take().unwrap_or(current));
            Box::new(Self { key, context: key.context(), highest: BTreeMap::new(), previous })
        })
    }

    /// The index nearest to the stream's highest that ends in this sequence number.
    fn estimate(&self, ssrc: u32, sequence: u16) -> Option<u64> {
        let highest = *self.highest.get(&ssrc)?;
        highest.checked_add_signed(sequence.wrapping_sub(highest as u16).cast_signed().into())
    }

    /// Decrypts in place, and gives the plain packet's length. Nothing for a packet that is forged or repeated.
    pub(crate) fn open(&mut self, datagram: &mut [u8]) -> Option<usize> {
        let Some(plain) = self.decrypt(datagram) else { return self.previous.as_mut()?.open(datagram) };
        self.previous = None;
        datagram.get_mut(..plain.len())?.copy_from_slice(&plain);
        Some(plain.len())
    }

    fn decrypt(&mut self, datagram: &[u8]) -> Option<Vec<u8>> {
        let packet = self.key.without_id(datagram, self.key.profile().rtp_auth_tag_len())?;
        let sequence = u16::from_be_bytes(*packet.get(2..)?.first_chunk()?);
        let ssrc = u32::from_be_bytes(*packet.get(8..)?.first_chunk()?);
        if self.highest.len() >= STREAMS_MAX && !self.highest.contains_key(&ssrc) {
            return None;
        }
        let mut index = self.estimate(ssrc, sequence).unwrap_or(sequence.into());
        let plain = self.context.decrypt_rtp(&packet).ok().or_else(|| {
            // A rollover may have passed unseen. With a new key, some peers count rollovers from zero and others go on.
            let continued = self.previous.as_ref().and_then(|previous| previous.estimate(ssrc, sequence));
            let mut guesses = [index + ROLLOVER].into_iter().chain(continued).filter(|guess| (ROLLOVER..SKIP_MAX).contains(guess));
            index = guesses.find(|guess| self.is_authentic_at(ssrc, *guess, &packet))?;
            let highest = self.highest.get(&ssrc).copied();
            for (_, empty) in self.key.lead_up(ssrc, index).filter(|(at, _)| Some(*at) > highest) {
                self.context.decrypt_rtp(&empty).ok()?;
            }
            self.context.decrypt_rtp(&packet).ok()
        })?;
        let highest = self.highest.entry(ssrc).or_default();
        *highest = index.max(*highest);
        Some(plain.into())
    }

    fn is_authentic_at(&self, ssrc: u32, index: u64, packet: &[u8]) -> bool {
        let mut context = self.key.context();
        self.key.lead_up(ssrc, index).all(|(_, empty)| context.decrypt_rtp(&empty).is_ok()) && context.decrypt_rtp(packet).is_ok()
    }

    /// Whether a report is authentic and new. It serves only as a sign of life.
    pub(crate) fn accepts_report(&mut self, datagram: &[u8]) -> bool {
        let report = self.key.without_id(datagram, self.key.profile().rtcp_auth_tag_len());
        report.is_some_and(|report| self.context.decrypt_rtcp(&report).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn protected(key: Key, index: u64) -> Vec<u8> {
        let mut sender = Sender::new(key);
        let mut bytes = Vec::new();
        for at in (0..index).step_by(SKIP_STEP).chain([index]) {
            Packet { kind: 0, marker: false, sequence: at as u16, timestamp: 0, ssrc: 7, payload: b"some audio" }.write(&mut bytes);
            sender.protect(&mut bytes);
        }
        assert_ne!(&bytes[12..22], b"some audio");
        bytes
    }

    fn number(bytes: &[u8]) -> u128 {
        bytes.iter().fold(0, |number, byte| number << 8 | u128::from(*byte))
    }

    fn opens(receiver: &mut Receiver, mut bytes: Vec<u8>) -> bool {
        receiver.open(&mut bytes).inspect(|length| assert_eq!(&bytes[12..*length], b"some audio")).is_some()
    }

    /// The key is that of RFC 3711, appendix B.3. The tags are those that libsrtp gives with it.
    #[test]
    fn tags_are_the_published_ones() {
        let key =
            Crypto::parse("1 AES_CM_128_HMAC_SHA1_80 inline:4fl6DT4Bi+DWT6MsBt5BOQ7Gda1Jiv7rtpYLOqvm|2^31").expect("valid").key;
        let with = |header: &[u32]| header.iter().flat_map(|word| word.to_be_bytes()).chain([0xab; 16]).collect::<Vec<_>>();
        let (mut packet, mut report) = (with(&[0x800f_1234, 0xdeca_fbad, 0xcafe_babe]), with(&[0x81c8_000b, 0xcafe_babe]));
        Sender::new(key).protect(&mut packet);
        Sender::new(key).protect_report(&mut report);
        assert_eq!([number(&packet[28..]), number(&report[28..])], [0xb78d_6acc_99ea_179b_8dbb, 0x993e_08cd_54d6_c123_0798]);
        let mut receiver = Receiver::for_key(key, None);
        assert!((0..report.len()).all(|length| !receiver.accepts_report(&report[..length])));
        assert!(receiver.accepts_report(&report) && !receiver.accepts_report(&report));
    }

    #[test]
    fn packets_open_once_in_any_order_across_a_rollover_and_never_when_changed() {
        let key = Key::random(None);
        let mut receiver = Receiver::for_key(key, None);
        for index in [65_533, 65_536, 65_535, 65_537, 65_534, 90_000, 140_000] {
            let packet = protected(key, index);
            for at in 0..packet.len() {
                let mut changed = packet.clone();
                changed[at] ^= 1;
                assert!(!opens(&mut receiver, changed) && !opens(&mut receiver, packet[..at].to_vec()));
            }
            assert!(opens(&mut receiver, packet.clone()), "{index}");
            receiver = Receiver::for_key(key, Some(receiver));
            assert!(!opens(&mut receiver, packet), "{index}");
        }
        assert!(!opens(&mut receiver, protected(key, 139_000)));
    }

    #[test]
    fn an_old_key_lasts_until_the_new_one_is_used_however_rollovers_are_counted() {
        for next in [5, 210_002] {
            let [old, new] = [None; 2].map(Key::random);
            let mut receiver = Receiver::for_key(old, None);
            assert!((0..8).all(|step| opens(&mut receiver, protected(old, step * 30_000))));
            receiver = Receiver::for_key(new, Some(receiver));
            let opened = [(old, 210_001), (new, next), (old, 210_003)].map(|(key, at)| opens(&mut receiver, protected(key, at)));
            assert_eq!(opened, [true, true, false]);
        }
    }

    #[test]
    fn a_short_tag_follows_the_keys_identifier() {
        let key = Crypto::parse(&format!("2 AES_CM_128_HMAC_SHA1_32 inline:{}|2^20|1:1", "k".repeat(40))).expect("valid").key;
        let mut packet = protected(key, 1);
        packet.insert(22, 1);
        assert!(packet.len() == 27 && opens(&mut Receiver::for_key(key, None), packet));
    }
}
