//! A SIP message as it came, split into its parts, and the grammar of the headers that we read.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC};
use std::net::{IpAddr, SocketAddr};

/// Longest message, and most header lines.
pub const BYTES_MAX: usize = 32 << 10;
const HEADERS_MAX: usize = 200;
/// The headers that we read, under their short and their full name.
const SHORT: [(&str, &str); 11] = [
    ("o", "Event"),
    ("r", "Refer-To"),
    ("i", "Call-ID"),
    ("m", "Contact"),
    ("l", "Content-Length"),
    ("c", "Content-Type"),
    ("f", "From"),
    ("k", "Supported"),
    ("t", "To"),
    ("v", "Via"),
    ("x", "Session-Expires"),
];

/// A message whose headers are unfolded and have their full names. Nothing else is checked.
#[derive(Clone, Debug)]
pub struct Message {
    /// Its first line.
    pub start: String,
    pub(super) headers: Vec<(String, String)>,
    /// Everything after the empty line.
    pub body: Vec<u8>,
}

/// The value of From, To, Contact or Record-Route.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address<'a> {
    /// Without quotes and escapes.
    pub name: String,
    pub uri: &'a str,
    /// Each with its semicolon, without spaces.
    pub parameters: String,
}

pub fn head_length(bytes: &[u8]) -> Option<usize> {
    bytes.windows(4).position(|window| window == b"\r\n\r\n").map(|at| at + 4)
}

impl Message {
    /// Nothing if the lines cannot be told apart.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let bytes = &bytes[bytes.iter().position(|byte| !b"\r\n".contains(byte))?..];
        // A datagram's head may lack its empty line; the check refuses what else is wrong with it.
        let (head, body) = bytes.split_at(head_length(bytes).unwrap_or(bytes.len()));
        let head = String::from_utf8_lossy(head);
        let mut lines = head.split("\r\n").filter(|line| !line.is_empty());
        let (start, mut headers) = (lines.next()?.to_owned(), Vec::<(String, String)>::new());
        for line in lines {
            if line.contains(['\r', '\n']) || headers.len() >= HEADERS_MAX {
                return None;
            } else if line.starts_with([' ', '\t']) {
                let value = &mut headers.last_mut()?.1;
                value.extend([if value.is_empty() { "" } else { " " }, trim(line)]);
            } else {
                let (name, value) = line.split_once(':').map(|(name, value)| (trim(name), trim(value)))?;
                let name = SHORT.iter().find(|(short, _)| name.eq_ignore_ascii_case(short)).map_or(name, |(_, full)| full);
                headers.push((name.to_owned(), value.to_owned()));
            }
        }
        Some(Self { start, headers, body: body.to_vec() })
    }

    pub(crate) fn lines<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.headers.iter().filter(move |(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }

    /// The first line of a header; empty if there is none.
    pub fn header<'a>(&'a self, name: &'a str) -> &'a str {
        self.lines(name).next().unwrap_or_default()
    }

    /// The values of a header that is a list.
    pub(crate) fn list<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.lines(name).filter(|line| !line.is_empty()).flat_map(|line| split(line, ','))
    }

    pub(super) fn lists(&self, name: &str, token: &str) -> bool {
        self.list(name).any(|own| own.eq_ignore_ascii_case(token))
    }

    pub(crate) fn address<'a>(&'a self, name: &'a str) -> Option<Address<'a>> {
        Address::parse(self.list(name).next()?)
    }

    pub(crate) fn tag(&self, name: &str) -> Option<String> {
        parameter(&self.address(name)?.parameters, "tag").map(str::to_owned)
    }

    /// The status of a response.
    pub fn status(&self) -> Option<u16> {
        let code = self.start.strip_prefix("SIP/2.0 ")?.split(' ').next().filter(|code| code.len() == 3)?;
        code.parse().ok().filter(|code| (100..700).contains(code))
    }

    pub(crate) fn method(&self) -> &str {
        self.start.split(' ').next().unwrap_or_default()
    }

    pub(crate) fn uri(&self) -> &str {
        self.start.split(' ').nth(1).unwrap_or_default()
    }

    /// The number and the method of CSeq.
    pub(crate) fn sequence(&self) -> Option<(u32, &str)> {
        let (number, method) = self.header("CSeq").split_once([' ', '\t'])?;
        Some((decimal(number)?, trim(method)))
    }

    pub(super) fn media_type(&self) -> String {
        trim(self.header("Content-Type").split(';').next().unwrap_or_default()).to_ascii_lowercase()
    }

    /// The session description, also from within a multipart body.
    pub(super) fn sdp(&self) -> Option<&[u8]> {
        Some(&self.body[..]).filter(|body| !body.is_empty() && matches!(&*self.media_type(), "application/sdp" | "multipart/mixed"))
    }

    /// The URIs of a header that lists addresses, in their order.
    pub(super) fn uris(&self, name: &str) -> Vec<String> {
        self.list(name).filter_map(Address::parse).map(|address| address.uri.to_owned()).collect()
    }

    /// The number with which a header begins.
    pub(super) fn number(&self, name: &str) -> Option<u32> {
        decimal(self.header(name).split([';', ' ', '\t', '(']).next()?)
    }

    /// The contacts of a REGISTER or of its response: each URI or `*`, with its lifetime in seconds.
    pub(crate) fn contacts(&self) -> Vec<(String, Option<u32>)> {
        let contact = |value| {
            let uri = if value == "*" { value } else { Address::parse(value)?.uri };
            Some((uri.to_owned(), parameter(value, "expires").and_then(decimal).or_else(|| self.number("Expires"))))
        };
        self.list("Contact").filter_map(contact).collect()
    }

    pub(super) fn branch(&self) -> &str {
        self.list("Via").next().and_then(|via| parameter(via, "branch")).unwrap_or_default()
    }

    /// The port at which the sender of a datagram expects responses (RFC 3261, section 18.2.2; RFC 3581).
    pub(super) fn response_port(&self, from: SocketAddr) -> u16 {
        let via = self.list("Via").next().filter(|via| !has_parameter(via, "rport"));
        // A NAT may have changed the port along with the address.
        let is_translated = |host: &str| match host.parse() {
            Ok(IpAddr::V4(host)) => {
                let is_carrier_grade = matches!(host.octets(), [100, 64..128, ..]);
                (host.is_private() || is_carrier_grade) && host != from.ip().to_canonical()
            }
            _ => false,
        };
        via.and_then(sent_by).filter(|(host, _)| !is_translated(host)).map_or(from.port(), |(_, port)| port.unwrap_or(5_060))
    }

    /// The header lines that a response copies from this request. To gets `tag` unless it has one.
    pub(super) fn copied_lines(&self, tag: &str, from: SocketAddr) -> String {
        let (mut text, host) = (String::with_capacity(512), from.ip().to_canonical());
        let mut vias = self.list("Via").filter(|via| !via.is_empty());
        if let Some(via) = vias.next() {
            let mut parts = split(via, ';');
            parts.retain(|part| !is_named(part, "rport") && !is_named(part, "received"));
            text.extend(["Via: ", &parts.join(";")]);
            if has_parameter(via, "rport") {
                text += &format!(";rport={};received={host}", from.port());
            } else if sent_by(via).is_none_or(|(named, _)| named.parse() != Ok(host)) {
                text += &format!(";received={host}");
            }
            text += "\r\n";
        }
        text.extend(vias.flat_map(|via| ["Via: ", via, "\r\n"]));
        for name in ["From", "To", "Call-ID", "CSeq"].into_iter().filter(|name| !self.header(name).is_empty()) {
            text.extend([name, ": ", self.header(name)]);
            if name == "To" && self.tag(name).is_none() {
                text.extend([";tag=", tag]);
            }
            text += "\r\n";
        }
        text
    }

    /// A response that needs no state. `extra` are whole header lines.
    pub fn refusal(&self, status: u16, extra: &str, from: SocketAddr) -> Vec<u8> {
        // The same request gets the same tag.
        let tag = blake3::hash(self.header("Via").as_bytes()).to_hex();
        [status_line(status), self.copied_lines(&tag[..12], from), ending(extra, "")].concat().into_bytes()
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let headers: String = self.headers.iter().flat_map(|(name, value)| [name, ": ", value, "\r\n"]).collect();
        [format!("{}\r\n{headers}\r\n", self.start).as_bytes(), &self.body].concat()
    }

    /// Its text without credentials, encryption keys and pressed keys.
    pub(crate) fn redacted(&self) -> String {
        const REDACTED: &str = "[redacted]";
        let mut text = format!("{}\r\n", self.start);
        for (name, value) in &self.headers {
            let lower = name.to_ascii_lowercase();
            let is_secret = ["auth", "token", "secret", "password", "key"].iter().any(|word| lower.contains(word));
            text.extend([name.as_str(), ": ", if is_secret { REDACTED } else { value }, "\r\n"]);
        }
        text += "\r\n";
        if self.method() == "INFO" || self.sdp().is_none() && self.media_type() != "message/sipfrag" {
            return text + if self.body.is_empty() { "" } else { REDACTED };
        }
        for line in String::from_utf8_lossy(&self.body).lines() {
            let lower = line.to_ascii_lowercase();
            let marks = ["inline:", "a=key-mgmt:", "a=ice-pwd:", "authorization:"];
            let secret = marks.iter().filter_map(|mark| Some(lower.find(mark)? + mark.len())).min();
            match lower.starts_with("k=").then_some(2).or(secret) {
                Some(at) => text.extend([&line[..at], REDACTED, "\r\n"]),
                None => text.extend([line, "\r\n"]),
            }
        }
        text
    }
}

pub(super) fn status_line(status: u16) -> String {
    format!("SIP/2.0 {status} {}\r\n", super::reason::phrase(status))
}

/// The last header lines of a message, and its body. That is SDP, unless `extra` begins with another type.
pub(super) fn ending(extra: &str, body: &str) -> String {
    let kind = if body.is_empty() || extra.starts_with("Content-Type") { "" } else { "Content-Type: application/sdp\r\n" };
    format!("{extra}{kind}Content-Length: {}\r\n\r\n{body}", body.len())
}

/// The host and the port of a Via.
fn sent_by(via: &str) -> Option<(&str, Option<u16>)> {
    host_and_port(trim(trim(via.split(';').next()?.rsplit('/').next()?).split_once([' ', '\t'])?.1))
}

fn is_named(parameter: &str, name: &str) -> bool {
    trim(parameter.split('=').next().unwrap_or_default()).eq_ignore_ascii_case(name)
}

/// Whether a parameter is there, with or without a value.
pub(super) fn has_parameter(text: &str, name: &str) -> bool {
    text.split(';').skip(1).any(|part| is_named(part, name))
}

/// Any text as a quoted string.
pub(super) fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace(char::is_control, "").replace('\\', "\\\\").replace('"', "\\\""))
}

/// Any text as the user of a URI.
pub(crate) fn escape_user(user: &str) -> String {
    const ESCAPED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'+').remove(b'-').remove(b'_').remove(b'.').remove(b'*').remove(b'~').remove(b'!');
    percent_encoding::utf8_percent_encode(user, ESCAPED).to_string()
}

impl<'a> Address<'a> {
    pub fn parse(value: &'a str) -> Option<Self> {
        let (name, rest) = match (value.strip_prefix('"'), value.find('<')) {
            (Some(quoted), _) => unquote(quoted).filter(|(_, rest)| trim(rest).starts_with('<'))?,
            // Gateways write names that are not ASCII without quotes.
            (None, Some(at)) if value[..at].chars().all(|c| is_token_char(c) || " \t".contains(c) || !c.is_ascii()) => {
                (trim(&value[..at]).to_owned(), &value[at..])
            }
            (None, _) => (String::new(), value),
        };
        let (uri, rest) = match trim(rest).strip_prefix('<') {
            Some(bracketed) => bracketed.split_once('>')?,
            None => Some(rest.split_at(rest.find([';', ' ', '\t']).unwrap_or(rest.len())))
                .filter(|(uri, _)| !uri.contains(['?', ',']))?,
        };
        scheme(uri)?;
        Some(Self { name, uri, parameters: parameters(rest)? })
    }
}

/// The text of a quoted string whose opening quote is gone, and what follows it.
pub(super) fn unquote(text: &str) -> Option<(String, &str)> {
    let (mut inside, mut characters) = (String::new(), text.chars());
    loop {
        match characters.next()? {
            '"' => return Some((inside, characters.as_str())),
            '\\' => inside.push(characters.next()?),
            other => inside.push(other),
        }
    }
}

/// `;name=value` as often as it comes, without the spaces that the grammar allows.
pub(super) fn parameters(text: &str) -> Option<String> {
    let mut parts = split(text, ';').into_iter();
    parts.next().filter(|before| before.is_empty())?;
    let normal = |part: &str| match part.split_once('=').map(|(name, value)| (trim(name), trim(value))) {
        None => is_token(part).then(|| format!(";{part}")),
        Some((name, value)) => {
            let is_quoted = value.strip_prefix('"').and_then(unquote).is_some_and(|(_, rest)| rest.is_empty());
            let is_plain = !value.is_empty() && value.chars().all(|c| is_token_char(c) || "[]:=/@".contains(c));
            (is_token(name) && (is_quoted || is_plain)).then(|| format!(";{}={value}", name.to_ascii_lowercase()))
        }
    };
    parts.map(normal).collect()
}

/// The value of a parameter in a header's text.
pub fn parameter<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let pairs = split(text, ';').into_iter().skip(1).filter_map(|part| part.split_once('='));
    pairs.filter(|(own, _)| trim(own).eq_ignore_ascii_case(name)).map(|(_, value)| trim(value)).next()
}

/// The scheme of a URI that has only characters that a URI may have.
pub(super) fn scheme(uri: &str) -> Option<String> {
    let (scheme, rest) = uri.split_once(':')?;
    let is_scheme = scheme.starts_with(|c: char| c.is_ascii_alphabetic())
        && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c));
    let is_rest = !rest.is_empty() && rest.chars().all(|c| c.is_ascii_graphic() && !"<>\"".contains(c));
    (is_scheme && is_rest).then(|| scheme.to_ascii_lowercase())
}

/// The user of a SIP URI, or the number of a tel URI, decoded and without parameters.
pub fn user(uri: &str) -> String {
    let (scheme, rest) = uri.split_once(':').unwrap_or_default();
    let user = if scheme.eq_ignore_ascii_case("tel") { rest } else { rest.rsplit_once('@').unwrap_or_default().0 };
    percent_encoding::percent_decode_str(user.split([';', ':']).next().unwrap_or_default()).decode_utf8_lossy().into_owned()
}

/// The host and the port of a SIP URI.
pub fn host(uri: &str) -> Option<(&str, Option<u16>)> {
    let rest = uri.split_once(':')?.1;
    host_and_port(rest.rsplit('@').next()?.split([';', '?']).next()?)
}

pub(super) fn host_and_port(text: &str) -> Option<(&str, Option<u16>)> {
    let (host, port) = match text.strip_prefix('[') {
        Some(bracketed) => bracketed.split_once(']').filter(|(host, _)| host.parse::<std::net::Ipv6Addr>().is_ok())?,
        None => text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && !"-._".contains(c)).unwrap_or(text.len())),
    };
    let port = if port.is_empty() { None } else { Some(decimal(port.strip_prefix(':')?)?) };
    (!host.is_empty()).then_some((host, port))
}

/// Splits outside quotes and angle brackets.
pub(super) fn split(text: &str, separator: char) -> Vec<&str> {
    let (mut is_quoted, mut is_escaped, mut is_bracketed) = (false, false, false);
    let is_separator = |c: char| {
        match c {
            _ if std::mem::take(&mut is_escaped) => {}
            '\\' if is_quoted => is_escaped = true,
            '"' if !is_bracketed => is_quoted = !is_quoted,
            '<' | '>' if !is_quoted => is_bracketed = c == '<',
            _ => return c == separator && !is_quoted && !is_bracketed,
        }
        false
    };
    text.split(is_separator).map(trim).collect()
}

pub(super) fn decimal<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()))
}

pub(super) fn trim(text: &str) -> &str {
    text.trim_matches([' ', '\t'])
}

pub(super) fn is_token(text: &str) -> bool {
    !text.is_empty() && text.chars().all(is_token_char)
}

fn is_token_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-.!%*_+`'~".contains(c)
}
