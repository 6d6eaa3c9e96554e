//! Who calls: signatures over the raw bytes, times within their window, and the cipher around a body.
//!
//! Compared in constant time as texts, so that one signature has one spelling; each secret that is valid now is tried. It says
//! yes or no: a caller never learns what was wrong.

use super::json::Json;
use super::profile::{Cipher, Digest, Encoding, Signature, Window};
use super::template::Scope;
use aes::Aes256;
use aes::cipher::array::Array;
use aes::cipher::{BlockModeDecrypt, KeyIvInit};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use sha1::Sha1;
use sha2::{Digest as _, Sha256};
use subtle::{Choice, ConstantTimeEq};

/// Most signatures of one callback that are looked at.
const SIGNATURES_MAX: usize = 8;
/// A block of AES.
const BLOCK: usize = 16;

impl Signature {
    /// The signature that a callback should bear, with a secret's newest value or the one before.
    pub(super) fn of_request(&self, scope: &Scope<'_>) -> Option<String> {
        let mut parts = self.of.iter().map(|part| part.bytes(scope)).collect::<Option<Vec<_>>>()?;
        if self.sorted {
            parts.sort_unstable();
        }
        let key = match &self.key {
            Some(key) => key.bytes(scope)?,
            None => Default::default(),
        };
        let parts = parts.iter().map(|part| &**part);
        let digest = match self.digest {
            Digest::Sha1 => parts.fold(Sha1::new(), |hash, part| hash.chain_update(part)).finalize().to_vec(),
            Digest::Sha256 => parts.fold(Sha256::new(), |hash, part| hash.chain_update(part)).finalize().to_vec(),
            Digest::HmacSha1 => {
                let mac = Hmac::<Sha1>::new_from_slice(&key).ok()?;
                parts.fold(mac, |mac, part| mac.chain_update(part)).finalize().into_bytes().to_vec()
            }
            Digest::HmacSha256 => {
                let mac = Hmac::<Sha256>::new_from_slice(&key).ok()?;
                parts.fold(mac, |mac, part| mac.chain_update(part)).finalize().into_bytes().to_vec()
            }
        };
        let text = match self.encoding {
            Encoding::Hex => data_encoding::HEXLOWER.encode(&digest),
            Encoding::Base64 => STANDARD.encode(&digest),
        };
        Some(format!("{}{text}", self.prefix))
    }

    /// Whether the callback bears a signature that holds.
    pub(super) fn holds(&self, scope: &Scope<'_>) -> bool {
        let Some(found) = self.found_in.bytes(scope) else { return false };
        let given: Vec<&[u8]> = match &self.separator {
            Some(separator) => split(&found, separator.as_bytes()).take(SIGNATURES_MAX).collect(),
            None => vec![&found],
        };
        let mut holds = Choice::from(0);
        for turn in 0..2 {
            let Some(expected) = self.of_request(&Scope { turn, ..*scope }) else { continue };
            for given in &given {
                holds |= given.ct_eq(expected.as_bytes());
            }
        }
        holds.into()
    }
}

/// Parts between separators.
fn split<'a>(text: &'a [u8], separator: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let at = text.windows(separator.len()).position(|window| window == separator);
        rest = at.map(|at| &text[at + separator.len()..]);
        Some(at.map_or(text, |at| &text[..at]))
    })
}

/// How a callback's time lies to its window.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum InTime {
    Yes,
    /// Too old, too far ahead, or no time at all.
    No,
}

impl Window {
    /// Judges the time that the callback names.
    pub(super) fn judge(&self, scope: &Scope<'_>, now_s: u64) -> InTime {
        let named = self.found_in.text(scope).filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()));
        let Some(named) = named.and_then(|text| text.parse::<u64>().ok()) else { return InTime::No };
        let at_s = if self.in_ms { named / 1_000 } else { named };
        let in_time = at_s.saturating_add(self.past_s) >= now_s && at_s <= now_s.saturating_add(self.ahead_s);
        if in_time { InTime::Yes } else { InTime::No }
    }
}

impl Cipher {
    /// The text inside; with the newest secret, then with the one before. Only what reads as JSON counts: of two keys the wrong
    /// one gives noise.
    pub(super) fn open(&self, scope: &Scope<'_>) -> Option<Vec<u8>> {
        let sealed = STANDARD.decode(self.found_in.bytes(scope)?).ok()?;
        (0..2).find_map(|turn| {
            let key = self.key.bytes(&Scope { turn, ..*scope })?;
            decrypt(&key, &sealed).filter(|text| Json::parse(text).is_ok())
        })
    }
}

/// AES-256-CBC under the SHA-256 of a key, the vector before the text, padded as PKCS #7 says for 16 bytes.
fn decrypt(key: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    let (vector, text) = sealed.split_first_chunk::<BLOCK>()?;
    let key: [u8; 32] = Sha256::digest(key).into();
    let mut text = text.to_vec();
    let (blocks, rest) = Array::slice_as_chunks_mut(&mut text);
    if !rest.is_empty() {
        return None;
    }
    cbc::Decryptor::<Aes256>::new(&key.into(), &(*vector).into()).decrypt_blocks(blocks);
    let padding = usize::from(*text.last()?);
    let fits = (1..=BLOCK).contains(&padding) && text.iter().rev().take(padding).all(|byte| usize::from(*byte) == padding);
    text.truncate(text.len() - padding.min(text.len()));
    fits.then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of the provider's own documentation ("Encrypt Key" of Feishu's event subscription).
    #[test]
    fn the_published_text_is_opened() {
        let sealed = STANDARD.decode("P37w+VZImNgPEO1RBhJ6RtKl7n6zymIbEG1pReEzghk=").expect("Base64");
        assert_eq!(decrypt(b"test key", &sealed).as_deref(), Some(b"hello world".as_slice()));
        assert_eq!(decrypt(b"test kex", &sealed), None);
        for cut in 0..sealed.len() {
            assert_eq!(decrypt(b"test key", &sealed[..cut]), None, "{cut} bytes");
        }
    }

    #[test]
    fn parts_are_split_at_separators() {
        let parts = |text: &'static str| {
            split(text.as_bytes(), b", ").map(|part| String::from_utf8_lossy(part).into_owned()).collect::<Vec<_>>()
        };
        assert_eq!(parts("a, b,c, "), ["a", "b,c", ""]);
        assert_eq!(parts(""), [""]);
    }
}
