//! HTTP by hand, so that headers can be wrong; and JSON Web Tokens by hand, so that they can be, too.
//!
//! Drive it: [`ask`] with header lines as they shall stand on the wire; [`jwt`] with any header, any claims and any key.

use crate::support::node::{PATIENCE, Serve};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use std::path::Path;
use tidegate_harness::http::Request;
pub(crate) use tidegate_harness::http::Response as Answer;

const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// One request; `headers` are bytes of whole lines without their ends.
pub fn ask(address: &str, method: &str, path: &str, headers: &[Vec<u8>], body: &str) -> Answer {
    let request = headers.iter().fold(Request::new(address, method, path).close(), Request::line);
    let request = request.header("content-type", "application/json").body(body).timeout(PATIENCE);
    request.send_allowing_reset(address).unwrap_or_else(|error| panic!("no answer to {method} {path}: {error}"))
}

/// A node that does not slow down whoever fails to authenticate: every answer is about the token.
pub fn unhurried(dir: &Path) -> Serve {
    Serve::on(dir).arg("--auth-failures").arg("100000")
}

/// The line that carries a token.
pub fn bearer(token: &str) -> Vec<u8> {
    format!("authorization: Bearer {token}").into_bytes()
}

/// A token signed by HMAC-SHA256, whatever its header says.
pub fn jwt(header: &str, claims: &str, secret: &[u8]) -> String {
    let signed = format!("{}.{}", base64(header.as_bytes()), base64(claims.as_bytes()));
    let mut mac = Hmac::<Sha256>::new_from_slice(secret).expect("any length");
    mac.update(signed.as_bytes());
    format!("{signed}.{}", base64(&mac.finalize().into_bytes()))
}

/// Base64 for URLs, without padding (RFC 4648, 5).
pub fn base64(bytes: &[u8]) -> String {
    let mut out = String::new();
    for chunk in bytes.chunks(3) {
        let word = chunk.iter().chain([0, 0].iter()).take(3).fold(0_u32, |word, byte| word << 8 | u32::from(*byte));
        for at in 0..=chunk.len() {
            out.push(char::from(ALPHABET[(word >> (18 - 6 * at) & 63) as usize]));
        }
    }
    out
}

/// The bytes of a text of [`base64`].
pub fn unbase64(text: &str) -> Vec<u8> {
    let (mut word, mut bits, mut out) = (0_u32, 0, Vec::new());
    for byte in text.bytes() {
        let value = ALPHABET.iter().position(|known| *known == byte).expect("of the alphabet");
        word = word << 6 | value as u32;
        bits += 6;
        if bits >= 8 {
            bits -= 8;
            out.push((word >> bits) as u8);
            word &= (1 << bits) - 1;
        }
    }
    out
}
