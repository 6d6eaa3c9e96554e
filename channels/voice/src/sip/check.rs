//! Validates every message before anything acts on it (RFC 3261, section 8.2; RFC 4475).

use super::message::{self, Address, Message, decimal, is_token};

pub const ALLOW: &str = "Allow: INVITE, ACK, CANCEL, BYE, OPTIONS, INFO, UPDATE, PRACK, REFER, NOTIFY\r\n";
const OURS: [&str; 11] = ["INVITE", "ACK", "CANCEL", "BYE", "OPTIONS", "INFO", "UPDATE", "PRACK", "REFER", "NOTIFY", "REGISTER"];
const KNOWN: [&str; 3] = ["SUBSCRIBE", "MESSAGE", "PUBLISH"];
pub(super) const EXTENSIONS: &str = "timer, 100rel";
/// Headers that may have a person's name.
const NAMED: [&str; 6] = ["From", "To", "Contact", "P-Asserted-Identity", "Remote-Party-ID", "Refer-To"];
const SINGLE: [&str; 7] = ["From", "To", "Call-ID", "CSeq", "Max-Forwards", "Content-Length", "Content-Type"];

/// A status, and header lines that go with it.
pub type Refusal = (u16, String);

fn require(holds: bool, status: u16) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err((status, String::new())) }
}

/// Checks a message, quotes display names that need it, and cuts the body to its length.
///
/// # Errors
/// How a request is answered. A faulty response is dropped.
pub fn check(message: &mut Message) -> Result<(), Refusal> {
    let named = message.headers.iter_mut().filter(|(name, _)| NAMED.iter().any(|own| own.eq_ignore_ascii_case(name)));
    named.for_each(|(_, value)| quote_name(value));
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
    let (_, method) = message.sequence().filter(|(number, method)| *number < 1 << 31 && is_token(method)).ok_or_else(bad)?;
    let call_id = message.header("Call-ID");
    require(!call_id.is_empty() && call_id.bytes().all(|byte| byte.is_ascii_graphic()), 400)?;
    require(message.lines("Max-Forwards").all(|hops| decimal::<u8>(hops).is_some()), 400)?;
    let length = message.lines("Content-Length").next().map_or(Some(message.body.len()), decimal);
    let length = length.filter(|length| *length <= message.body.len()).ok_or_else(bad)?;
    let vias = message.list("Via").map(via).collect::<Option<Vec<_>>>().filter(|vias| !vias.is_empty()).ok_or_else(bad)?;
    require(["From", "To"].iter().all(|name| Address::parse(message.header(name)).is_some()), 400)?;
    let mut addresses = message.list("Contact").filter(|contact| *contact != "*").chain(message.list("Record-Route"));
    require(addresses.all(|address| Address::parse(address).is_some()), 400)?;
    drop(addresses);
    if is_response {
        // A user agent's requests have one Via.
        require(vias.len() == 1, 400)?;
    } else {
        require(method == message.method() && message::parameter(&vias[0], "branch") != Some("z9hG4bK"), 400)?;
        check_request(message, length)?;
    }
    message.body.truncate(length);
    Ok(())
}

/// Gateways copy a name such as `ROE, JO` from a directory without quoting it.
fn quote_name(value: &mut String) {
    let Some((name, rest)) = value.split_once('<').filter(|(name, rest)| !name.is_empty() && !rest.contains('<')) else { return };
    let is_only_a_name =
        name.matches('"').count() % 2 == 0 && !["sip:", "sips:", "tel:"].iter().any(|scheme| name.contains(scheme));
    if is_only_a_name && Address::parse(value).is_none() {
        *value = format!("{} <{rest}", message::quote(message::trim(&name.replace('"', ""))));
    }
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
    let unsupported: Vec<_> =
        request.list("Require").filter(|option| !EXTENSIONS.split(", ").any(|own| option.eq_ignore_ascii_case(own))).collect();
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
