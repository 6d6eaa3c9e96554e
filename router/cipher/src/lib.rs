//! AES-256-GCM-SIV (RFC 8452) behind two functions that are not generic.
//!
//! Generic code is compiled as its user is, and the router is not optimised for tests: there the cipher made a few megabytes a second,
//! and nodes gave up waiting for each other's files. Here it is optimised in every profile. It refuses to know what is sealed, in which
//! form, and where keys lie.
//!
//! This crate is internal: embedders use `tidegate-router`.
#![forbid(unsafe_code)]

use aes_gcm_siv::aead::AeadInOut;
use aes_gcm_siv::{Aes256GcmSiv, KeyInit, Nonce, Tag};

/// Bytes of a tag.
pub const TAG: usize = 16;

/// 256 secret bits. They have no `Debug`.
#[derive(Clone, Copy)]
pub struct Secret(pub [u8; 32]);

impl Secret {
    fn cipher(&self) -> Aes256GcmSiv {
        Aes256GcmSiv::new(&self.0.into())
    }

    /// Encrypts in place and gives the tag, which vouches for `beside` too. O(length).
    ///
    /// # Panics
    /// For more than 64 GiB.
    pub fn lock(&self, nonce: [u8; 12], beside: &[u8], text: &mut [u8]) -> [u8; TAG] {
        let sealed = self.cipher().encrypt_inout_detached(&Nonce::from(nonce), beside, text.into());
        sealed.unwrap_or_else(|_| unreachable!("only texts past 64 GiB are refused")).into()
    }

    /// Decrypts in place; false when it is not as it was sealed. O(length).
    #[must_use]
    pub fn unlock(&self, nonce: [u8; 12], beside: &[u8], text: &mut [u8], tag: [u8; TAG]) -> bool {
        self.cipher().decrypt_inout_detached(&Nonce::from(nonce), beside, text.into(), &Tag::from(tag)).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn padded<const N: usize>(first: u8) -> [u8; N] {
        std::array::from_fn(|at| if at == 0 { first } else { 0 })
    }

    /// RFC 8452, appendix C.2, the second vector.
    #[test]
    fn the_published_vector_is_met() {
        let (secret, nonce, mut text) = (Secret(padded(1)), padded(3), padded::<8>(1));
        let tag = secret.lock(nonce, b"", &mut text);
        assert_eq!(u64::from_be_bytes(text), 0xc2ef_328e_5c71_c83b);
        assert_eq!(u128::from_be_bytes(tag), 0x8431_2213_0f73_64b7_61e0_b974_27e3_df28);
        assert!(!secret.unlock(nonce, b"something else", &mut text.clone(), tag));
        assert!(secret.unlock(nonce, b"", &mut text, tag));
        assert_eq!(text, padded(1));
    }
}
