//! One-time codes from an authenticator app (RFC 6238): six digits, HMAC-SHA-1, a new one every 30 seconds.

use crate::error::Error;
use hmac::{Hmac, KeyInit, Mac};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use qrcodegen::{QrCode, QrCodeEcc};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use subtle::ConstantTimeEq;

const STEP_MS: u64 = 30_000;

/// A user's authenticator as stored. Its secret also depends on the node's, so the stored form does not reveal it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Totp {
    /// Also tells one app from another.
    pub(crate) salt: u64,
    /// The time step of the last code that was accepted; none while the user is setting the app up.
    pub(crate) used: Option<u64>,
}

impl Totp {
    pub(crate) fn new() -> Result<Self, Error> {
        let salt = getrandom::u64().map_err(|_| Error::Internal("the system's random number generator failed"))?;
        Ok(Self { salt, used: None })
    }

    fn secret(&self, key: &[u8; 32], login: &str) -> [u8; 20] {
        let mut secret = [0; 20];
        blake3::Hasher::new_keyed(key).update(&self.salt.to_le_bytes()).update(login.as_bytes()).finalize_xof().fill(&mut secret);
        secret
    }

    /// What is stored once `given` has been used; `None` if it is wrong or used. The phone's clock may be one step off.
    pub(crate) fn accept(&self, key: &[u8; 32], login: &str, given: &str, now_ms: u64) -> Option<Self> {
        let (secret, given, now) = (self.secret(key, login), given.replace(' ', ""), now_ms / STEP_MS);
        let is_right = |step: &u64| code(&secret, *step).is_some_and(|code| code.as_bytes().ct_eq(given.as_bytes()).into());
        let step = (now.saturating_sub(1)..=now + 1).filter(|step| Some(*step) > self.used).find(is_right)?;
        Some(Self { used: Some(step), ..*self })
    }

    /// What an app needs: the secret, its URI, and that as a QR code of `size` modules, drawn by an SVG `path`.
    pub(crate) fn set_up(&self, key: &[u8; 32], login: &str) -> Value {
        let secret = data_encoding::BASE32_NOPAD.encode(&self.secret(key, login));
        let uri =
            format!("otpauth://totp/Tidegate:{}?secret={secret}&issuer=Tidegate", utf8_percent_encode(login, NON_ALPHANUMERIC));
        let qr = QrCode::encode_text(&uri, QrCodeEcc::Medium).ok().map(|qr| {
            let modules = (0..qr.size()).flat_map(|y| (0..qr.size()).map(move |x| (x, y)));
            let dark: Vec<_> = modules.filter(|(x, y)| qr.get_module(*x, *y)).map(|(x, y)| format!("M{x} {y}h1v1h-1z")).collect();
            json!({ "size": qr.size(), "path": dark.concat() })
        });
        json!({ "secret": secret, "uri": uri, "qr": qr })
    }
}

fn code(secret: &[u8], step: u64) -> Option<String> {
    let hash = Hmac::<sha1::Sha1>::new_from_slice(secret).ok()?.chain_update(step.to_be_bytes()).finalize().into_bytes();
    let number = u32::from_be_bytes(*hash[usize::from(hash[19] & 0xf)..].first_chunk()?) & 0x7fff_ffff;
    Some(format!("{:06}", number % 1_000_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_those_of_rfc_6238() {
        let at = |seconds: u64| code(b"12345678901234567890", seconds / 30).expect("a code");
        assert_eq!([59, 1_111_111_109, 1_234_567_890].map(at), ["287082", "081804", "005924"]);
    }

    #[test]
    fn a_code_works_once_and_only_near_its_time() {
        let (totp, key) = (Totp { salt: 7, used: None }, [1; 32]);
        let given = code(&totp.secret(&key, "ada"), 100).expect("a code");
        let works = |totp: &Totp, login, step: u64| totp.accept(&key, login, &given, step * STEP_MS);
        assert_eq!([98, 99, 100, 101, 102].map(|step| works(&totp, "ada", step).is_some()), [false, true, true, true, false]);
        assert!(works(&totp, "eve", 100).is_none());
        assert!(works(&works(&totp, "ada", 100).expect("accepted"), "ada", 100).is_none());
    }
}
