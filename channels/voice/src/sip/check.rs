//! Strict validation in front of rsipstack, whose parser guesses at what is malformed (RFC 3261, section 8.2; RFC 4475).

use super::message::{self, Address, Message, decimal, is_token};
use rsipstack::sip::SipMessage;

pub const ALLOW: &str = "Allow: INVITE, ACK, CANCEL, BYE, OPTIONS, INFO, UPDATE\r\n";
const OURS: [&str; 7] = ["INVITE", "ACK", "CANCEL", "BYE", "OPTIONS", "INFO", "UPDATE"];
const KNOWN: [&str; 7] = ["REGISTER", "SUBSCRIBE", "NOTIFY", "MESSAGE", "REFER", "PUBLISH", "PRACK"];
const SINGLE: [&str; 7] = ["From", "To", "Call-ID", "CSeq", "Max-Forwards", "Content-Length", "Content-Type"];

/// A status, and header lines that go with it.
pub type Refusal = (u16, String);

fn require(holds: bool, status: u16) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err((status, String::new())) }
}

/// Checks a message and cuts its body to its length. The result is for rsipstack: in plain spelling, without display names.
///
/// # Errors
/// How a request is answered. A faulty response is dropped.
pub fn check(message: &mut Message) -> Result<SipMessage, Refusal> {
    let bad = || (400, String::new());
    let is_response = message.start.starts_with("SIP/");
    if is_response {
        require(message.status().is_some(), 400)?;
    } else {
        let [method, uri, version] = message.start.split(' ').collect::<Vec<_>>()[..] else { return Err(bad()) };
        require(is_token(method) && message::scheme(uri).is_some() && version.starts_with("SIP/"), 400)?;
        require(version == "SIP/2.0", 505)?;
    }
    require(message.headers.iter().all(|(name, _)| is_token(name)), 400)?;
    require(SINGLE.iter().all(|name| message.lines(name).count() <= 1), 400)?;
    let (number, method) = message.sequence().filter(|(number, method)| *number < 1 << 31 && is_token(method)).ok_or_else(bad)?;
    let call_id = message.header("Call-ID");
    require(!call_id.is_empty() && call_id.bytes().all(|byte| byte.is_ascii_graphic()), 400)?;
    require(message.lines("Max-Forwards").all(|hops| decimal::<u8>(hops).is_some()), 400)?;
    let length = message.lines("Content-Length").next().map_or(Some(message.body.len()), decimal);
    let length = length.filter(|length| *length <= message.body.len()).ok_or_else(bad)?;
    let vias = message.list("Via").map(via).collect::<Option<Vec<_>>>().filter(|vias| !vias.is_empty()).ok_or_else(bad)?;
    let mut head = format!("{}\r\nCall-ID: {call_id}\r\nCSeq: {number} {method}\r\n", message.start);
    head.extend(vias.iter().map(|via| format!("Via: {via}\r\n")));
    for name in ["From", "To"] {
        let address = Address::parse(message.header(name)).ok_or_else(bad)?;
        let tag = message.tag(name).map(|tag| format!(";tag={tag}")).unwrap_or_default();
        head += &format!("{name}: <{}>{tag}\r\n", address.uri);
    }
    let mut addresses = message.list("Contact").filter(|contact| *contact != "*").chain(message.list("Record-Route"));
    require(addresses.all(|address| Address::parse(address).is_some()), 400)?;
    drop(addresses);
    if is_response {
        // A user agent's requests have one Via.
        require(vias.len() == 1, 400)?;
        let rest = message
            .headers
            .iter()
            .filter(|(name, _)| !SINGLE[..6].iter().chain(&["Via"]).any(|own| own.eq_ignore_ascii_case(name)));
        head.extend(rest.map(|(name, value)| format!("{name}: {value}\r\n")));
    } else {
        require(method == message.method() && message::parameter(&vias[0], "branch") != Some("z9hG4bK"), 400)?;
        check_request(message, length)?;
    }
    message.body.truncate(length);
    let bytes = [format!("{head}Content-Length: {length}\r\n\r\n").as_bytes(), &message.body].concat();
    SipMessage::try_from(&bytes[..]).map_err(|_| bad())
}

/// Whether a well-formed request is one that we take.
fn check_request(request: &Message, length: usize) -> Result<(), Refusal> {
    let (method, uri) = (request.method(), request.uri());
    if !OURS.contains(&method) {
        return Err((if KNOWN.contains(&method) { 405 } else { 501 }, ALLOW.to_owned()));
    }
    match message::scheme(uri).as_deref() {
        Some("sip" | "sips") => {
            require(message::host(uri).is_some() && !uri.rsplit('@').next().is_some_and(|host| host.contains('?')), 400)?
        }
        scheme => require(scheme == Some("tel"), 416)?,
    }
    require(request.tag("From").is_some(), 400)?;
    if matches!(method, "ACK" | "CANCEL") {
        return Ok(());
    }
    let unsupported: Vec<_> = request.list("Require").filter(|option| !option.eq_ignore_ascii_case("timer")).collect();
    if !unsupported.is_empty() {
        return Err((420, format!("Unsupported: {}\r\n", unsupported.join(", "))));
    }
    if matches!(method, "INVITE" | "UPDATE") && length > 0 && request.sdp().is_none() {
        return Err((415, "Accept: application/sdp\r\n".to_owned()));
    }
    let is_sdp =
        |kind: &str| ["application/sdp", "application/*", "*/*"].iter().any(|own| kind.to_ascii_lowercase().starts_with(own));
    require(method != "INVITE" || request.lines("Accept").count() == 0 || request.list("Accept").any(is_sdp), 406)
}

/// One Via without the spaces that the grammar allows.
fn via(value: &str) -> Option<String> {
    let (sent, rest) = value.split_at(value.find(';').unwrap_or(value.len()));
    let [name, version, sender] = sent.splitn(3, '/').map(message::trim).collect::<Vec<_>>()[..] else { return None };
    let (transport, host) = sender.split_once([' ', '\t'])?;
    let host: String = host.split(':').map(message::trim).collect::<Vec<_>>().join(":");
    message::host_and_port(&host).filter(|_| [name, version, transport].into_iter().all(is_token))?;
    Some(format!("{name}/{version}/{transport} {host}{}", message::parameters(rest)?))
}
