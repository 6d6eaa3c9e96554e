//! The `state` of a sign-in carries all that is needed to finish it, so the provider may send the browser back to any node.
//!
//! A state is `process.random.expiry.path.signature`. The nonce and the PKCE verifier are keyed hashes of it and never stored.

use data_encoding::BASE64URL_NOPAD;
use openidconnect::{CsrfToken, Nonce, PkceCodeVerifier};
use std::sync::{Arc, OnceLock};
use subtle::ConstantTimeEq;

/// A node's secrets that are accepted now. The first one signs.
pub(crate) type Secrets = Arc<dyn Fn() -> Vec<Vec<u8>> + Send + Sync>;

pub(super) struct States {
    key: [u8; 32],
    /// Once set, they take the place of `key`.
    pub(super) secrets: OnceLock<Secrets>,
    /// Begins the states of this process.
    prefix: String,
}

fn random() -> String {
    CsrfToken::new_random().into_secret()
}

fn key_of(secret: &[u8]) -> [u8; 32] {
    blake3::derive_key("tidegate sign-in state", secret)
}

fn hash(key: &[u8; 32], purpose: &str, text: &str) -> String {
    BASE64URL_NOPAD.encode(blake3::keyed_hash(key, format!("{purpose}:{text}").as_bytes()).as_bytes())
}

impl States {
    /// With a key that no other process has.
    pub(super) fn new() -> Self {
        let key = *blake3::hash((random() + &random()).as_bytes()).as_bytes();
        Self { key, secrets: OnceLock::new(), prefix: random() + "." }
    }

    pub(super) fn share(&mut self, secret: &[u8]) {
        self.key = key_of(secret);
    }

    pub(super) fn issue(&self, path: &str, expiry_s: i64) -> String {
        let text = format!("{}{}.{expiry_s}.{}", self.prefix, random(), BASE64URL_NOPAD.encode(path.as_bytes()));
        format!("{text}.{}", hash(self.keys().first().unwrap_or(&self.key), "signature", &text))
    }

    /// The path of a state that is authentic and has not expired.
    pub(super) fn read(&self, state: &str, now_s: i64) -> Option<String> {
        self.signer(state)?;
        let mut parts = state.rsplit('.').skip(1);
        let (path, expiry_s) = (parts.next()?, parts.next()?.parse::<i64>().ok()?);
        String::from_utf8(BASE64URL_NOPAD.decode(path.as_bytes()).ok()?).ok().filter(|_| now_s < expiry_s)
    }

    pub(super) fn is_own(&self, state: &str) -> bool {
        state.starts_with(&self.prefix)
    }

    pub(super) fn nonce(&self, state: &str) -> Nonce {
        Nonce::new(hash(&self.signer(state).unwrap_or(self.key), "nonce", state))
    }

    pub(super) fn verifier(&self, state: &str) -> PkceCodeVerifier {
        PkceCodeVerifier::new(hash(&self.signer(state).unwrap_or(self.key), "verifier", state))
    }

    fn keys(&self) -> Vec<[u8; 32]> {
        self.secrets.get().map_or_else(|| vec![self.key], |secrets| secrets().iter().map(|secret| key_of(secret)).collect())
    }

    /// The accepted key that signed a state.
    fn signer(&self, state: &str) -> Option<[u8; 32]> {
        let (text, signature) = state.rsplit_once('.')?;
        self.keys().into_iter().find(|key| hash(key, "signature", text).as_bytes().ct_eq(signature.as_bytes()).into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sign_in_survives_a_rotation_until_its_secret_is_dropped() {
        let following = |secrets: &'static [&'static str]| {
            let states = States::new();
            states.secrets.get_or_init(|| Arc::new(move || secrets.iter().map(|secret| secret.as_bytes().to_vec()).collect()));
            states
        };
        let before = following(&["old"]);
        let during = following(&["new", "old"]);
        let state = before.issue("/desk/", 1_000);
        assert_eq!(during.read(&state, 0).as_deref(), Some("/desk/"));
        assert_eq!(before.verifier(&state).secret(), during.verifier(&state).secret());
        assert_eq!(following(&["new"]).read(&state, 0), None);
        assert!(following(&["new"]).read(&during.issue("/", 1_000), 0).is_some());
    }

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
