//! The `state` of a sign-in carries all that is needed to finish it, so the provider may send the browser back to any node.
//!
//! A state is `process.random.expiry.path.signature`. The nonce and the PKCE verifier are keyed hashes of it and never stored.

use data_encoding::BASE64URL_NOPAD;
use openidconnect::{CsrfToken, Nonce, PkceCodeVerifier};
use subtle::ConstantTimeEq;

pub(super) struct States {
    key: [u8; 32],
    /// Begins the states of this process.
    prefix: String,
}

fn random() -> String {
    CsrfToken::new_random().into_secret()
}

impl States {
    /// With a key that no other process has.
    pub(super) fn new() -> Self {
        Self { key: *blake3::hash((random() + &random()).as_bytes()).as_bytes(), prefix: random() + "." }
    }

    pub(super) fn share(&mut self, secret: &[u8]) {
        self.key = blake3::derive_key("tidegate sign-in state", secret);
    }

    pub(super) fn issue(&self, path: &str, expiry_s: i64) -> String {
        let text = format!("{}{}.{expiry_s}.{}", self.prefix, random(), BASE64URL_NOPAD.encode(path.as_bytes()));
        format!("{text}.{}", self.hash("signature", &text))
    }

    /// The path of a state that is authentic and has not expired.
    pub(super) fn read(&self, state: &str, now_s: i64) -> Option<String> {
        let (text, signature) = state.rsplit_once('.')?;
        let is_signed = bool::from(self.hash("signature", text).as_bytes().ct_eq(signature.as_bytes()));
        let mut parts = text.rsplit('.');
        let (path, expiry_s) = (parts.next()?, parts.next()?.parse::<i64>().ok()?);
        String::from_utf8(BASE64URL_NOPAD.decode(path.as_bytes()).ok()?).ok().filter(|_| is_signed && now_s < expiry_s)
    }

    pub(super) fn is_own(&self, state: &str) -> bool {
        state.starts_with(&self.prefix)
    }

    pub(super) fn nonce(&self, state: &str) -> Nonce {
        Nonce::new(self.hash("nonce", state))
    }

    pub(super) fn verifier(&self, state: &str) -> PkceCodeVerifier {
        PkceCodeVerifier::new(self.hash("verifier", state))
    }

    fn hash(&self, purpose: &str, text: &str) -> String {
        BASE64URL_NOPAD.encode(blake3::keyed_hash(&self.key, format!("{purpose}:{text}").as_bytes()).as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_process_with_the_secret_reads_a_state_and_only_in_time() {
        let (mut one, mut other, stranger) = (States::new(), States::new(), States::new());
        one.share(b"secret");
        other.share(b"secret");
        let state = one.issue("/desk/?a.b", 1_000);
        assert_eq!(other.read(&state, 999).as_deref(), Some("/desk/?a.b"));
        assert_eq!(one.verifier(&state).secret(), other.verifier(&state).secret());
        assert_ne!(one.verifier(&state).secret(), one.nonce(&state).secret());
        assert!(one.is_own(&state) && !other.is_own(&state));
        let later = state.replace(".1000.", ".2000.");
        assert_eq!([other.read(&state, 1_000), other.read(&later, 999), stranger.read(&state, 999)], [None, None, None]);
    }
}
