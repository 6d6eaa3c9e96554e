//! Calls: the readers of SIP, SDP, RTP and WAV.

use tidegate_media::rtp::Packet;
use tidegate_media::sdp::Session;
use tidegate_media::{RATE, wav};
use tidegate_voice::{SipMessage, check_sip};

/// Any bytes as a SIP datagram.
///
/// # Panics
/// When a refusal has lines that we did not write.
pub fn sip_message(data: &[u8]) {
    let Some(mut message) = SipMessage::read(data) else { return };
    let (status, extra) = check_sip(&mut message).err().unwrap_or((503, String::new()));
    let refusal = String::from_utf8(message.refusal(status, &extra, ([192, 0, 2, 1], 5_060).into())).expect("UTF-8");
    let ours = ["Via", "From", "To", "Call-ID", "CSeq", "Allow", "Accept", "Unsupported", "Content-Length"];
    for line in refusal.strip_suffix("\r\n\r\n").expect("an end").split("\r\n").skip(1) {
        assert!(!line.contains(['\r', '\n']) && ours.iter().any(|name| line.starts_with(&format!("{name}: "))), "{line:?}");
    }
}

/// Any bytes as an offer.
///
/// # Panics
/// When our answer is not read as what was agreed.
pub fn sdp_offer(data: &[u8]) {
    let address = ([192, 0, 2, 1], 20_000).into();
    if let Some((answer, offered)) = Session::new(address).read_offer(data) {
        let (_, ours) = Session::new(address).read_offer(answer.as_bytes()).expect("our own answer");
        assert_eq!(
            (ours.address(), ours.codec(), ours.sends(), ours.receives()),
            (address, offered.codec(), offered.receives(), offered.sends())
        );
    }
}

/// Any bytes as an RTP packet.
///
/// # Panics
/// When it is not the same after writing and reading.
pub fn rtp_packet(data: &[u8]) {
    if let Some(packet) = Packet::parse(data) {
        let mut written = Vec::new();
        packet.write(&mut written);
        assert_eq!(Packet::parse(&written), Some(packet));
    }
}

/// Any bytes as a WAV file.
///
/// # Panics
/// When it has more samples than bytes, or changes when written and read.
pub fn wav_file(data: &[u8]) {
    if let Ok(samples) = wav::read(data) {
        assert!(samples.len() <= data.len());
        assert_eq!(wav::read(&wav::pcm(&samples, RATE)), Ok(samples));
    }
}
