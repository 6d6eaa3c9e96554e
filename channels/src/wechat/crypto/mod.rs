//! The envelope of WeChat and WeCom callbacks (WXBizMsgCrypt), usable alone: signatures and AES-256-CBC, no I/O, no clock.
//!
//! ```text
//! key       = base64(EncodingAESKey + "="), 32 bytes; iv = its first 16
//! plaintext = 16 random bytes ‖ length (u32, big endian) ‖ message ‖ receiver's id ‖ padding to a multiple of 32
//! signature = hex(SHA-1(token, timestamp, nonce, ciphertext, sorted and joined))
//! ```
//!
//! Two traps are taken care of. The last of a key's 43 characters has two bits that mean nothing, and real keys have them set: a
//! strict decoder refuses those keys. And the padding is PKCS#7 of 32 bytes over a cipher of 16: a library that unpads blocks
//! of 16 fails on every message whose padding is longer than that.
//!
//! The signature is compared in constant time and **before** anything is decrypted; whatever is wrong after it is one and the
//! same error, so that nobody can ask this code about paddings. Source: the platform's own description and its sample vectors.
//!
//! ```
//! use tidegate_channels::wechat::crypto::{Envelope, Key};
//! let key = Key::new("pamtest", "abcdefghijklmnopqrstuvwxyz0123456789ABCDEFG", "wxb11529c136998cb6")?;
//! let Envelope { encrypt, signature } = key.seal([7; 16], "1409304348", "xxxxxx", "我是中文".as_bytes());
//! assert_eq!(key.open(&signature, "1409304348", "xxxxxx", &encrypt)?, "我是中文".as_bytes());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[cfg(test)]
mod tests;

use aes::Aes256;
use aes::cipher::array::Array;
use aes::cipher::{BlockModeDecrypt, BlockModeEncrypt, KeyIvInit};
use base64::Engine;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use sha1::{Digest, Sha1};
use std::fmt;
use subtle::ConstantTimeEq;

/// Characters of an EncodingAESKey.
pub const KEY_CHARACTERS: usize = 43;
/// Bytes that a message is padded to a multiple of.
const PADDED: usize = 32;
const CIPHER_BLOCK: usize = 16;
/// Random bytes and length.
const HEAD: usize = 20;

/// Last bits that mean nothing are passed over, and the `=` may be missing.
const LENIENT: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_encode_padding(true)
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Why a key is none.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// Not 43 characters of base64.
    #[error("an EncodingAESKey has {KEY_CHARACTERS} letters and digits; copy it whole from the platform's console")]
    Key,
    /// No token.
    #[error("the token is empty; copy it from the platform's console")]
    Token,
    /// No receiver's id.
    #[error("the receiver's id (AppID or CorpID) is empty")]
    Receiver,
}

/// Why an envelope was not opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum OpenError {
    /// The signature does not fit: the sender does not know the token.
    #[error("the signature is wrong")]
    Signature,
    /// The signature fits, and what it covers is none of ours: another key or receiver, or damaged before it was signed.
    #[error("cannot decrypt the content")]
    Content,
}

/// What goes over the wire.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Envelope {
    /// The ciphertext, in base64.
    pub encrypt: String,
    /// Its signature (`msg_signature`).
    pub signature: String,
}

/// The secrets of one account, and whose messages they open.
#[derive(Clone, PartialEq, Eq)]
pub struct Key {
    token: String,
    key: [u8; 32],
    receiver: String,
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Key").field("receiver", &self.receiver).finish_non_exhaustive()
    }
}

impl Key {
    /// A key from what the platform's console shows: token, EncodingAESKey, and the id that receives (AppID or CorpID).
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn new(token: &str, encoding_aes_key: &str, receiver: &str) -> Result<Self, KeyError> {
        let bytes = (encoding_aes_key.len() == KEY_CHARACTERS).then(|| LENIENT.decode(encoding_aes_key));
        let key = bytes.and_then(Result::ok).and_then(|bytes| bytes.try_into().ok()).ok_or(KeyError::Key)?;
        match (token, receiver) {
            ("", _) => Err(KeyError::Token),
            (_, "") => Err(KeyError::Receiver),
            _ => Ok(Self { token: token.to_owned(), key, receiver: receiver.to_owned() }),
        }
    }

    /// Whose messages it opens.
    pub fn receiver(&self) -> &str {
        &self.receiver
    }

    /// Whether the signature of a push without encryption fits (`signature`: token, timestamp, nonce).
    pub fn is_signed(&self, signature: &str, timestamp: &str, nonce: &str) -> bool {
        same(signature, &sign([&self.token, timestamp, nonce]))
    }

    /// Signs as the platform does where nothing is encrypted.
    pub fn sign(&self, timestamp: &str, nonce: &str) -> String {
        sign([&self.token, timestamp, nonce])
    }

    /// Checks and decrypts. O(bytes).
    ///
    /// # Errors
    /// [`OpenError::Signature`] first of all; then [`OpenError::Content`], whatever is wrong.
    pub fn open(&self, signature: &str, timestamp: &str, nonce: &str, encrypt: &str) -> Result<Vec<u8>, OpenError> {
        if !same(signature, &sign([&self.token, timestamp, nonce, encrypt])) {
            return Err(OpenError::Signature);
        }
        let mut bytes = LENIENT.decode(encrypt).map_err(|_| OpenError::Content)?;
        let (blocks, rest) = Array::slice_as_chunks_mut(&mut bytes);
        if !rest.is_empty() {
            return Err(OpenError::Content);
        }
        cbc::Decryptor::<Aes256>::new(&self.key.into(), &self.iv().into()).decrypt_blocks(blocks);
        let message = self.message(&bytes).ok_or(OpenError::Content)?;
        bytes.truncate(message.end);
        bytes.drain(..message.start);
        Ok(bytes)
    }

    /// Where the message stands in a plaintext that is well-formed and for us.
    fn message(&self, plain: &[u8]) -> Option<std::ops::Range<usize>> {
        if !plain.len().is_multiple_of(PADDED) {
            return None;
        }
        // Padding 1 to 32, all of its bytes the same: looked at as a whole, so that its time does not tell where it is wrong.
        let padding = usize::from(*plain.last()?);
        if !(1..=PADDED).contains(&padding) || padding > plain.len() {
            return None;
        }
        let (text, pad) = plain.split_at(plain.len() - padding);
        if pad.iter().fold(0, |wrong, byte| wrong | (usize::from(*byte) ^ padding)) != 0 {
            return None;
        }
        let length = u32::from_be_bytes(text.get(HEAD - 4..HEAD)?.try_into().ok()?);
        let end = HEAD.checked_add(usize::try_from(length).ok()?)?;
        let receiver = text.get(end..)?;
        bool::from(receiver.ct_eq(self.receiver.as_bytes())).then_some(HEAD..end)
    }

    /// Encrypts and signs. `random` must be new each time; it is an argument so that vectors can be checked. O(bytes).
    ///
    /// # Panics
    /// When the message has 4 GiB or more.
    pub fn seal(&self, random: [u8; 16], timestamp: &str, nonce: &str, message: &[u8]) -> Envelope {
        let length = u32::try_from(message.len()).expect("a message is shorter than 4 GiB");
        let mut bytes = Vec::with_capacity(HEAD + message.len() + self.receiver.len() + PADDED);
        bytes.extend_from_slice(&random);
        bytes.extend_from_slice(&length.to_be_bytes());
        bytes.extend_from_slice(message);
        bytes.extend_from_slice(self.receiver.as_bytes());
        let padding = PADDED - bytes.len() % PADDED;
        bytes.resize(bytes.len() + padding, padding as u8);
        let (blocks, rest) = Array::slice_as_chunks_mut(&mut bytes);
        debug_assert!(rest.is_empty(), "32 is a multiple of {CIPHER_BLOCK}");
        cbc::Encryptor::<Aes256>::new(&self.key.into(), &self.iv().into()).encrypt_blocks(blocks);
        let encrypt = LENIENT.encode(&bytes);
        let signature = sign([&self.token, timestamp, nonce, &encrypt]);
        Envelope { encrypt, signature }
    }

    fn iv(&self) -> [u8; CIPHER_BLOCK] {
        let mut iv = [0; CIPHER_BLOCK];
        iv.copy_from_slice(&self.key[..CIPHER_BLOCK]);
        iv
    }
}

/// Fuzz entry: the bytes as a plaintext that somebody encrypted and signed who knows every secret. Panics are findings; so is a
/// content that is opened although sealing it would not have given this very envelope.
pub fn fuzz_envelope(data: &[u8]) {
    let key = Key { token: "t".to_owned(), key: [3; 32], receiver: "wx".to_owned() };
    let mut bytes = data.to_vec();
    let (blocks, _) = Array::slice_as_chunks_mut(&mut bytes);
    cbc::Encryptor::<Aes256>::new(&key.key.into(), &key.iv().into()).encrypt_blocks(blocks);
    let encrypt = LENIENT.encode(&bytes);
    let signature = sign([&key.token, "1", "2", &encrypt]);
    if let Ok(message) = key.open(&signature, "1", "2", &encrypt) {
        let random = data.first_chunk::<16>().expect("what is opened begins with random bytes");
        assert_eq!(key.seal(*random, "1", "2", &message), Envelope { encrypt, signature });
    }
}

/// Hex of SHA-1 over the parts, sorted as bytes and joined.
fn sign<const N: usize>(mut parts: [&str; N]) -> String {
    parts.sort_unstable();
    let mut hash = Sha1::new();
    for part in parts {
        hash.update(part.as_bytes());
    }
    data_encoding::HEXLOWER.encode(&hash.finalize())
}

/// Compares in constant time; upper case is taken, too.
fn same(given: &str, expected: &str) -> bool {
    given.len() == expected.len() && bool::from(given.to_ascii_lowercase().as_bytes().ct_eq(expected.as_bytes()))
}
