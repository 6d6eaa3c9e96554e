//! Digest authentication of incoming calls, without state: a nonce is signed for one call from one host.

use super::{Invite, Login};
use rsipstack::dialog::authenticate::verify_digest;
use rsipstack::sip::Method;
use rsipstack::sip::typed::Authorization;

const REALM: &str = "tidegate";
const NONCE_LIFE_S: u64 = 60;

/// Its key is the same on every node, so a proxy may send the second INVITE to another one.
pub struct Challenger(pub [u8; 32]);

impl Challenger {
    fn nonce(&self, invite: &Invite, at_s: u64) -> String {
        let signed = format!("{at_s} {} {}", invite.flow.host(), invite.message.header("Call-ID"));
        format!("{at_s}.{:.32}", blake3::keyed_hash(&self.0, signed.as_bytes()).to_hex())
    }

    /// Whether an INVITE proves a login. Nothing if it answers no challenge that is still good.
    pub fn proves(&self, invite: &Invite, login: &Login, now_s: u64) -> Option<bool> {
        invite.message.lines("Authorization").find_map(|line| {
            let given = Authorization::parse(line).ok().filter(|given| given.realm == REALM)?;
            let at_s = given.nonce.split_once('.')?.0.parse().ok().filter(|at_s| now_s.abs_diff(*at_s) <= NONCE_LIFE_S)?;
            // Hashes compare in constant time.
            let is_ours = blake3::hash(given.nonce.as_bytes()) == blake3::hash(self.nonce(invite, at_s).as_bytes());
            is_ours
                .then(|| given.username == login.username && verify_digest(&given, login.password.expose(), &Method::Invite, line))
        })
    }

    pub fn challenge(&self, invite: &Invite, now_s: u64) {
        let (nonce, is_stale) = (self.nonce(invite, now_s), !invite.message.header("Authorization").is_empty());
        let stale = if is_stale { ", stale=true" } else { "" };
        invite.refuse(
            401,
            &format!("WWW-Authenticate: Digest realm=\"{REALM}\", nonce=\"{nonce}\", qop=\"auth\", algorithm=MD5{stale}\r\n"),
        );
    }
}
