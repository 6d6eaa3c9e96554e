//! Digest authentication in both directions (RFC 3261, section 22; RFC 8760).
//!
//! A challenge keeps no state: its nonce is signed for one request from one host. Only correct answers are remembered.

use super::message::{self, Message, quote};
use super::{Invite, random_text};
use data_encoding::HEXLOWER;
use md5::Md5;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use tidegate_channels::provider::Secret;

const REALM: &str = "tidegate";
const NONCE_LIFE_S: u64 = 60;
const USED_MAX: usize = 100_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    pub username: String,
    pub password: Secret,
}

/// Its key is the same on every node, so a proxy may send the second INVITE to another one.
pub struct Challenger(pub [u8; 32]);

/// Correct answers by their nonce's time, each with a hash of the request that brought it.
#[derive(Default)]
pub(super) struct UsedAnswers(Mutex<BTreeMap<(u64, String), blake3::Hash>>);

/// The parameters of a challenge or of its answer.
struct Digest<'a>(Vec<(&'a str, String)>);

/// Our answers to the challenges of one request, by header and realm: a proxy and the server behind it may each want one.
#[derive(Default)]
pub(super) struct Credentials(BTreeMap<(&'static str, String), Answer>);

struct Answer {
    challenge: String,
    uses: u32,
}

#[derive(Clone, Copy)]
enum Algorithm {
    Md5,
    Sha256,
}

impl Algorithm {
    /// The hash of fields with colons between them, in hexadecimal.
    fn hash(self, fields: &[&str]) -> String {
        let text = fields.join(":");
        match self {
            Self::Md5 => HEXLOWER.encode(&Md5::digest(text)),
            Self::Sha256 => HEXLOWER.encode(&Sha256::digest(text)),
        }
    }
}

impl<'a> Digest<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (_, rest) = line.split_once([' ', '\t']).filter(|(scheme, _)| scheme.eq_ignore_ascii_case("Digest"))?;
        let text =
            |value: &str| value.strip_prefix('"').and_then(message::unquote).map_or_else(|| value.to_owned(), |(text, _)| text);
        let pairs = message::split(rest, ',').into_iter().filter_map(|pair| pair.split_once('='));
        Some(Self(pairs.map(|(name, value)| (name.trim(), text(value.trim()))).collect()))
    }

    fn find(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }

    fn get(&self, name: &str) -> &str {
        self.find(name).unwrap_or_default()
    }

    /// Nothing if we cannot compute it.
    fn algorithm(&self) -> Option<Algorithm> {
        let is_plain = self.get("qop").split(',').any(|qop| matches!(qop.trim(), "" | "auth"));
        match self.get("algorithm").to_ascii_uppercase().as_str() {
            "" | "MD5" if is_plain => Some(Algorithm::Md5),
            "SHA-256" if is_plain => Some(Algorithm::Sha256),
            _ => None,
        }
    }

    /// The response that goes with an answer's other parameters.
    fn response(&self, login: &Login, method: &str) -> Option<String> {
        let fields = ["nonce", "nc", "cnonce", "qop"].map(|name| self.get(name));
        let nonce = fields[..if self.get("qop").is_empty() { 1 } else { 4 }].join(":");
        let algorithm = self.algorithm()?;
        let secret = algorithm.hash(&[login.username.as_str(), self.get("realm"), login.password.expose()]);
        let request = algorithm.hash(&[method, self.get("uri")]);
        Some(algorithm.hash(&[&secret, &nonce, &request]))
    }
}

impl Credentials {
    /// Takes the challenges of a 401 or 407. False if there is nothing new to try.
    pub(super) fn learn(&mut self, response: &Message) -> bool {
        let mut is_new = false;
        for (asked, header) in [("WWW-Authenticate", "Authorization"), ("Proxy-Authenticate", "Proxy-Authorization")] {
            let mut offered = response.lines(asked).filter_map(|line| Some((line, Digest::parse(line)?)));
            let Some((line, digest)) = offered.find(|(_, digest)| digest.algorithm().is_some()) else { continue };
            let key = (header, digest.get("realm").to_owned());
            if !self.0.contains_key(&key) || digest.get("stale").eq_ignore_ascii_case("true") {
                self.0.insert(key, Answer { challenge: line.to_owned(), uses: 0 });
                is_new = true;
            }
        }
        is_new
    }

    /// The header lines for the next attempt.
    pub(super) fn lines(&mut self, login: &Login, method: &str, uri: &str) -> String {
        let line = |((header, _), answer): (&(&str, String), &mut Answer)| {
            let asked = Digest::parse(&answer.challenge)?;
            let mut text = format!("Digest username={}, uri={}", quote(&login.username), quote(uri));
            text.extend(
                ["realm", "nonce", "opaque"].iter().filter_map(|name| Some(format!(", {name}={}", quote(asked.find(name)?)))),
            );
            text.extend([", algorithm=", asked.find("algorithm").unwrap_or("MD5")]);
            answer.uses += 1;
            if !asked.get("qop").is_empty() {
                text += &format!(", qop=auth, nc={:08x}, cnonce=\"{}\"", answer.uses, random_text(16));
            }
            Some(format!("{header}: {text}, response=\"{}\"\r\n", Digest::parse(&text)?.response(login, method)?))
        };
        self.0.iter_mut().filter_map(line).collect()
    }
}

impl UsedAnswers {
    /// False if another request has brought this answer. A retransmission is the same request.
    fn admit(&self, answer: (u64, String), request: &Invite, now_s: u64) -> bool {
        let hash = blake3::hash(&[request.flow.peer.to_string().into_bytes(), request.message.to_bytes()].concat());
        let mut used = self.0.lock();
        while used.len() >= USED_MAX || used.first_key_value().is_some_and(|((at_s, _), _)| at_s + NONCE_LIFE_S < now_s) {
            used.pop_first();
        }
        *used.entry(answer).or_insert(hash) == hash
    }
}

fn answers(request: &Invite) -> impl Iterator<Item = Digest<'_>> {
    request.message.lines("Authorization").filter_map(Digest::parse).filter(|given| given.get("realm") == REALM)
}

fn same_in_constant_time(one: &str, other: &str) -> bool {
    blake3::hash(one.as_bytes()) == blake3::hash(other.as_bytes())
}

impl Challenger {
    /// `stamp` is the time and the challenged request's number.
    fn nonce(&self, Invite { message, flow, stack, .. }: &Invite, stamp: &str) -> String {
        // Another node would not know that the answer was used, and would bind the phone to whoever repeats it.
        let listener = if message.method() == "REGISTER" { stack.id.as_str() } else { "" };
        let signed = format!("{stamp} {listener} {} {} {}", flow.host(), message.header("Call-ID"), message::user(message.uri()));
        format!("{stamp}.{:.32}", blake3::keyed_hash(&self.0, signed.as_bytes()).to_hex())
    }

    /// The name that a request claims, unverified.
    pub(crate) fn username(request: &Invite) -> Option<String> {
        answers(request).next().map(|given| given.get("username").to_owned())
    }

    /// Whether a request proves a login. Nothing if it answers no challenge that is still good, or replays an answer.
    pub fn proves(&self, request: &Invite, login: &Login, now_s: u64) -> Option<bool> {
        answers(request).find_map(|given| {
            let nonce = given.get("nonce");
            let (stamp, _) =
                nonce.rsplit_once('.').filter(|(stamp, _)| same_in_constant_time(nonce, &self.nonce(request, stamp)))?;
            let at_s = stamp.split('.').next()?.parse().ok().filter(|at_s| now_s.abs_diff(*at_s) <= NONCE_LIFE_S)?;
            match given.response(login, request.message.method()) {
                Some(right) if given.get("username") == login.username && same_in_constant_time(&right, given.get("response")) => {
                    request.stack.used_answers.admit((at_s, right), request, now_s).then_some(true)
                }
                _ => Some(false),
            }
        })
    }

    pub fn challenge(&self, invite: &Invite, now_s: u64) {
        let nonce = self.nonce(invite, &format!("{now_s}.{}", invite.message.number("CSeq").unwrap_or(0)));
        let stale = if answers(invite).next().is_some() { ", stale=true" } else { "" };
        invite.refuse(
            401,
            &format!("WWW-Authenticate: Digest realm=\"{REALM}\", nonce=\"{nonce}\", qop=\"auth\", algorithm=MD5{stale}\r\n"),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::{Digest, Login, Secret};

    /// RFC 2069, section 2.4, with its erratum; RFC 2617, section 3.5; RFC 7616, section 3.9.1.
    #[test]
    fn responses_are_those_of_the_rfcs() {
        let old = r#"realm="testrealm@host.com", nonce="dcd98b7102dd2f0e8b11d0f600bfb0c093""#;
        let new = concat!(
            r#"realm="http-auth@example.org", nonce="7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v", qop=auth, nc=00000001, "#,
            r#"cnonce="f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ""#
        );
        for (password, common, own, expected) in [
            ("CircleOfLife", old, "algorithm=md5", "1949323746fe6a43ef61f9606e7febea"),
            ("Circle Of Life", old, r#"qop=auth, nc=00000001, cnonce="0a4f113b""#, "6629fae49393a05397450978507c4ef1"),
            ("Circle of Life", new, "algorithm=MD5", "8ca523f5e9506fed4657c9700eebdbec"),
            ("Circle of Life", new, "algorithm=SHA-256", "753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1"),
        ] {
            let login = Login { username: "Mufasa".into(), password: Secret::new(password) };
            let line = format!(r#"Digest uri="/dir/index.html", {common}, {own}"#);
            assert_eq!(Digest::parse(&line).expect("a digest").response(&login, "GET").as_deref(), Some(expected), "{line}");
        }
    }
}
