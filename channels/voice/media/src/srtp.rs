//! SRTP and SRTCP (RFC 3711) with keys from SDP (RFC 4568): AES in counter mode, and HMAC-SHA1.

use crate::rtp::header_length;
use aes::Aes128;
use aes::cipher::{BlockCipherEncrypt, KeyInit};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use subtle::ConstantTimeEq;

/// Each suite's name, and the bytes of an RTP packet's authentication tag.
const SUITES: [(&str, u8); 2] = [("AES_CM_128_HMAC_SHA1_80", 10), ("AES_CM_128_HMAC_SHA1_32", 4)];
const RTCP_TAG_BYTES: usize = 10;
const RTCP_HEADER: usize = 8;
const RTCP_IS_ENCRYPTED: u32 = 1 << 31;
/// Streams of one peer whose packets are remembered against replay.
const STREAMS_MAX: usize = 32;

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

/// The session keys for RTP or for RTCP.
struct Cipher {
    aes: Aes128,
    mac: hmac::Key,
    salt: u128,
}

/// The highest index of a stream, and a bit for it and each one before it that has come.
struct Window {
    ssrc: u32,
    highest: u64,
    seen: u128,
}

#[derive(Default)]
struct Windows(Vec<Window>);

/// Protects what we send.
pub(crate) struct Sender {
    pub(crate) key: Key,
    rtp: Cipher,
    rtcp: Cipher,
    reports: u32,
}

/// Checks and decrypts what a peer sends.
pub(crate) struct Receiver {
    key: Key,
    rtp: (Cipher, Windows),
    rtcp: (Cipher, Windows),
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

    fn tag_bytes(&self) -> usize {
        SUITES[usize::from(self.suite)].1.into()
    }

    fn derive<const N: usize>(&self, label: u8) -> [u8; N] {
        let (key, mut derived): ([u8; 16], _) = (std::array::from_fn(|at| self.secret[at]), [0; N]);
        apply_key_stream(&Aes128::new(&key.into()), number(&self.secret[16..]) << 16 ^ u128::from(label) << 64, &mut derived);
        derived
    }

    /// For RTP and for RTCP.
    fn ciphers(&self) -> [Cipher; 2] {
        [0, 3].map(|label| Cipher {
            aes: Aes128::new(&self.derive::<16>(label).into()),
            mac: hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &self.derive::<20>(label + 1)),
            salt: number(&self.derive::<14>(label + 2)),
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

impl Cipher {
    fn apply(&self, ssrc: u32, index: u64, text: &mut [u8]) {
        apply_key_stream(&self.aes, (self.salt ^ u128::from(index)) << 16 ^ u128::from(ssrc) << 64, text);
    }

    /// `counter` is RTP's count of rollovers, or RTCP's index.
    fn sign(&self, packet: &[u8], counter: u32) -> hmac::Tag {
        let mut context = hmac::Context::with_key(&self.mac);
        context.update(packet);
        context.update(&counter.to_be_bytes());
        context.sign()
    }

    fn verify(&self, packet: &[u8], counter: u32, tag: &[u8]) -> bool {
        self.sign(packet, counter).as_ref()[..tag.len()].ct_eq(tag).into()
    }
}

impl Windows {
    /// The index nearest to the stream's highest that ends in this sequence number.
    fn estimate(&self, ssrc: u32, sequence: u16) -> Option<u64> {
        let highest = self.0.iter().find(|window| window.ssrc == ssrc)?.highest;
        highest.checked_add_signed(sequence.wrapping_sub(highest as u16).cast_signed().into())
    }

    /// Notes an authentic packet. False if it is repeated or too old.
    fn admit(&mut self, ssrc: u32, index: u64) -> bool {
        let Some(window) = self.0.iter_mut().find(|window| window.ssrc == ssrc) else {
            self.0.truncate(STREAMS_MAX - 1);
            self.0.insert(0, Window { ssrc, highest: index, seen: 1 });
            return true;
        };
        let shift = |bits: u128, by: u64| bits.unbounded_shl(by.min(128) as u32);
        (window.seen, window.highest) = (shift(window.seen, index.saturating_sub(window.highest)), window.highest.max(index));
        let new = shift(1, window.highest - index) & !window.seen;
        window.seen |= new;
        new != 0
    }
}

impl Sender {
    pub(crate) fn new(key: Key) -> Self {
        let [rtp, rtcp] = key.ciphers();
        Self { key, rtp, rtcp, reports: 0 }
    }

    /// For a packet with the shortest header. `index` is its sequence number with the rollovers, and must never repeat.
    pub(crate) fn protect(&self, packet: &mut Vec<u8>, index: u64) {
        self.rtp.apply(number(&packet[8..12]) as u32, index, &mut packet[12..]);
        let tag = self.rtp.sign(packet, (index >> 16) as u32);
        packet.extend(&tag.as_ref()[..self.key.tag_bytes()]);
    }

    pub(crate) fn protect_report(&mut self, packet: &mut Vec<u8>) {
        self.reports += 1;
        self.rtcp.apply(number(&packet[4..8]) as u32, self.reports.into(), &mut packet[RTCP_HEADER..]);
        let counter = self.reports | RTCP_IS_ENCRYPTED;
        let tag = self.rtcp.sign(packet, counter);
        packet.extend(counter.to_be_bytes().iter().chain(&tag.as_ref()[..RTCP_TAG_BYTES]));
    }
}

impl Receiver {
    /// Goes on with `current` if the key is the same.
    pub(crate) fn for_key(key: Key, mut current: Option<Box<Self>>) -> Box<Self> {
        current.take_if(|current| current.key == key).unwrap_or_else(|| {
            let ([rtp, rtcp], previous) = (key.ciphers(), current.map(|mut current| current.previous.take().unwrap_or(current)));
            Box::new(Self { key, rtp: (rtp, Windows::default()), rtcp: (rtcp, Windows::default()), previous })
        })
    }

    /// Decrypts in place, and gives the plain packet's length. Nothing for a packet that is forged or repeated.
    pub(crate) fn open(&mut self, datagram: &mut [u8]) -> Option<usize> {
        let length = datagram.len().checked_sub(self.key.tag_bytes() + usize::from(self.key.id_bytes))?;
        let (packet, trailer) = datagram.split_at_mut(length);
        let (header, tag) = (header_length(packet)?, &trailer[self.key.id_bytes.into()..]);
        let (ssrc, sequence, (cipher, windows)) = (number(&packet[8..12]) as u32, number(&packet[2..4]) as u16, &mut self.rtp);
        // A rollover may have passed unseen. With a new key, some peers count rollovers from zero and others go on.
        let index = windows.estimate(ssrc, sequence).unwrap_or(sequence.into());
        let continued = self.previous.as_ref().and_then(|previous| previous.rtp.1.estimate(ssrc, sequence));
        let mut guesses = [index, index + (1 << 16)].into_iter().chain(continued);
        let Some(index) = guesses.find(|index| cipher.verify(packet, (index >> 16) as u32, tag)) else {
            return self.previous.as_mut()?.open(datagram);
        };
        self.previous = None;
        cipher.apply(ssrc, index, &mut packet[header..]);
        windows.admit(ssrc, index).then_some(length)
    }

    /// Whether a report is authentic and new. It serves only as a sign of life, so it stays encrypted.
    pub(crate) fn accepts_report(&mut self, datagram: &[u8]) -> bool {
        let tag_at = 4 + usize::from(self.key.id_bytes);
        let length = datagram.len().checked_sub(tag_at + RTCP_TAG_BYTES).filter(|length| *length >= RTCP_HEADER);
        let Some((packet, trailer)) = length.map(|length| datagram.split_at(length)) else { return false };
        let (counter, (cipher, windows)) = (number(&trailer[..4]) as u32, &mut self.rtcp);
        cipher.verify(packet, counter, &trailer[tag_at..])
            && windows.admit(number(&packet[4..8]) as u32, (counter & !RTCP_IS_ENCRYPTED).into())
    }
}

fn number(bytes: &[u8]) -> u128 {
    bytes.iter().fold(0, |number, byte| number << 8 | u128::from(*byte))
}

/// AES in counter mode.
pub(crate) fn apply_key_stream(aes: &Aes128, iv: u128, text: &mut [u8]) {
    for (index, block) in (0..).zip(text.chunks_mut(16)) {
        let mut pad = iv.wrapping_add(index).to_be_bytes().into();
        aes.encrypt_block(&mut pad);
        block.iter_mut().zip(pad).for_each(|(byte, pad)| *byte ^= pad);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rtp::Packet;

    fn protected(key: Key, index: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        Packet { kind: 0, marker: false, sequence: index as u16, timestamp: 0, ssrc: 7, payload: b"some audio" }.write(&mut bytes);
        Sender::new(key).protect(&mut bytes, index);
        assert_ne!(&bytes[12..22], b"some audio");
        bytes
    }

    fn opens(receiver: &mut Receiver, mut bytes: Vec<u8>) -> bool {
        receiver.open(&mut bytes).inspect(|length| assert_eq!(&bytes[12..*length], b"some audio")).is_some()
    }

    /// RFC 3711, appendix B.3. The tags are those that libsrtp gives with that key.
    #[test]
    fn session_keys_and_tags_are_the_published_ones() {
        let key =
            Crypto::parse("1 AES_CM_128_HMAC_SHA1_80 inline:4fl6DT4Bi+DWT6MsBt5BOQ7Gda1Jiv7rtpYLOqvm|2^31").expect("valid").key;
        assert_eq!(number(&key.derive::<16>(0)), 0xc61e_7a93_744f_39ee_1073_4afe_3ff7_a087);
        assert_eq!(number(&key.derive::<16>(1)), 0xcebe_321f_6ff7_716b_6fd4_ab49_af25_6a15);
        assert_eq!(number(&key.derive::<14>(2)), 0x30cb_bc08_863d_8c85_d49d_b34a_9ae1);
        let with = |header: &[u32]| header.iter().flat_map(|word| word.to_be_bytes()).chain([0xab; 16]).collect::<Vec<_>>();
        let (mut packet, mut report) = (with(&[0x800f_1234, 0xdeca_fbad, 0xcafe_babe]), with(&[0x81c8_000b, 0xcafe_babe]));
        Sender::new(key).protect(&mut packet, 0x1234);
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
