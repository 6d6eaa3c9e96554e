//! Sealed texts and parts of sealed files: AES-256-GCM-SIV (RFC 8452) under the key of one thread.
//!
//! ```text
//! text  0xff | version 1 | slot 4 | draw 4 | nonce 12 | what was said, encrypted | tag 16
//! file  "TGSEALED" | slot 4 | draw 4 | salt 16 | parts of 64 KiB, each encrypted and with a tag of 16
//! ```
//!
//! The nonce of a text is its event's id, so that a text said again is the same bytes: the deciding code, which sees nothing else, still
//! tells a repetition from a conflict. That one id comes with two texts harms nobody here: it is what the SIV construction is for. A
//! file has a key of its own, derived by its salt; each part names its place and whether it is the last (the STREAM construction of
//! Hoang, Reyhanitabar, Rogaway and Vizár, 2015), so that parts cannot be left out, moved or cut off. It refuses to know where keys lie.

pub(crate) use tidegate_cipher::Secret;
use tidegate_cipher::TAG;

/// The first byte of a sealed text: no text in UTF-8 begins so.
pub const MARK: u8 = 0xff;
const VERSION: u8 = 1;
const HEAD: usize = 22;
/// By how many bytes a sealed text is longer than what was said.
pub const OVERHEAD: usize = HEAD + TAG;

const FILE_MARK: &[u8; 8] = b"TGSEALED";
/// Bytes before the first part of a sealed file.
pub(crate) const FILE_HEAD: usize = 32;
/// Bytes of a whole part before it is sealed.
pub(crate) const PART: usize = 64 * 1_024;
/// Bytes of a whole sealed part.
pub(crate) const SEALED_PART: usize = PART + TAG;

/// Which key: its place, and a number drawn with it, so that a key that has the place later opens nothing of this one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct KeyId {
    pub slot: u32,
    pub draw: u32,
}

impl KeyId {
    /// One that nodes have in common names no place.
    pub fn of(number: u64) -> Self {
        Self { slot: number as u32, draw: (number >> 32) as u32 }
    }

    /// Both parts in one.
    pub fn number(self) -> u64 {
        u64::from(self.slot) | u64::from(self.draw) << 32
    }

    fn bytes(self) -> [u8; 8] {
        self.number().to_le_bytes()
    }

    fn read(bytes: [u8; 8]) -> Self {
        Self::of(u64::from_le_bytes(bytes))
    }
}

/// Appends a text, sealed. The same key, id and text always give the same bytes. O(length).
pub(crate) fn seal(secret: &Secret, key: KeyId, id: u128, text: &[u8], out: &mut Vec<u8>) {
    let start = out.len();
    let mut nonce = [0; 12];
    nonce.copy_from_slice(&id.to_le_bytes()[..12]);
    out.extend_from_slice(&[MARK, VERSION]);
    out.extend_from_slice(&key.bytes());
    out.extend_from_slice(&nonce);
    out.extend_from_slice(text);
    let (head, text) = out[start..].split_at_mut(HEAD);
    let tag = secret.lock(nonce, head, text);
    out.extend_from_slice(&tag);
}

/// A sealed text in its parts.
pub(crate) struct Sealed<'a> {
    pub key: KeyId,
    head: &'a [u8],
    nonce: [u8; 12],
    text: &'a [u8],
    tag: [u8; TAG],
}

impl<'a> Sealed<'a> {
    /// Reads what [`seal`] wrote; nothing for any other bytes. Total.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let (head, rest) = bytes.split_at_checked(HEAD)?;
        let (text, tag) = rest.split_last_chunk::<TAG>()?;
        let (start, nonce) = head.split_last_chunk::<12>()?;
        let (&[mark, version], key) = start.split_first_chunk::<2>()?;
        let key = KeyId::read(*key.first_chunk()?);
        ((mark, version) == (MARK, VERSION)).then_some(Self { key, head, nonce: *nonce, text, tag: *tag })
    }

    /// What was said; nothing when another key sealed it, or a byte is another one.
    pub fn open(&self, secret: &Secret) -> Option<Vec<u8>> {
        let mut text = self.text.to_vec();
        secret.unlock(self.nonce, self.head, &mut text, self.tag).then_some(text)
    }
}

/// How long a file was before it was sealed; nothing when no sealed file is so long.
pub(crate) fn opened_length(sealed: u64) -> Option<u64> {
    let parts = sealed.checked_sub(FILE_HEAD as u64)?;
    let short = parts % SEALED_PART as u64;
    let tags = parts / SEALED_PART as u64 + u64::from(short > 0);
    (parts > 0 && (short == 0 || short > TAG as u64)).then(|| parts - tags * TAG as u64)
}

/// A file's head that names the key with this number, and has no salt.
pub(crate) fn head_naming(key: u64) -> [u8; FILE_HEAD] {
    let mut head = [0; FILE_HEAD];
    head[..8].copy_from_slice(FILE_MARK);
    head[8..16].copy_from_slice(&KeyId::of(key).bytes());
    head
}

/// The key of one file.
pub(crate) struct FileKey(Secret);

impl FileKey {
    /// A new file's, with the bytes that go before its parts.
    pub fn new(secret: &Secret, key: KeyId, salt: [u8; 16]) -> (Self, [u8; FILE_HEAD]) {
        let mut head = head_naming(key.number());
        head[16..].copy_from_slice(&salt);
        (Self::derived(secret, &salt), head)
    }

    /// Which key a file's first bytes name.
    pub fn named(head: &[u8; FILE_HEAD]) -> Option<KeyId> {
        let (mark, rest) = head.split_first_chunk::<8>()?;
        (mark == FILE_MARK).then(|| rest.first_chunk().map(|key| KeyId::read(*key)))?
    }

    /// The key of a file with these first bytes.
    pub fn of(secret: &Secret, head: &[u8; FILE_HEAD]) -> Self {
        Self::derived(secret, &head[16..])
    }

    fn derived(secret: &Secret, salt: &[u8]) -> Self {
        let mut hasher = blake3::Hasher::new_derive_key("tidegate 2026-12-23 sealed file");
        hasher.update(&secret.0);
        hasher.update(salt);
        Self(Secret(*hasher.finalize().as_bytes()))
    }

    fn place(part: u64, is_last: bool) -> [u8; 12] {
        let mut nonce = [0; 12];
        nonce[..8].copy_from_slice(&part.to_le_bytes());
        nonce[8] = u8::from(is_last);
        nonce
    }

    /// Seals a part, from 0; all but the last are whole.
    pub fn seal(&self, part: u64, is_last: bool, mut bytes: Vec<u8>) -> Vec<u8> {
        let tag = self.0.lock(Self::place(part, is_last), &[], &mut bytes);
        bytes.extend_from_slice(&tag);
        bytes
    }

    /// Opens a part; nothing when it is not this part of this file.
    pub fn open(&self, part: u64, is_last: bool, mut sealed: Vec<u8>) -> Option<Vec<u8>> {
        let tag = *sealed.last_chunk::<TAG>()?;
        sealed.truncate(sealed.len() - TAG);
        self.0.unlock(Self::place(part, is_last), &[], &mut sealed, tag).then_some(sealed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: KeyId = KeyId { slot: 3, draw: 0x1234_5678 };

    fn sealed(secret: u8, id: u128, text: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        seal(&Secret([secret; 32]), KEY, id, text, &mut out);
        out
    }

    #[test]
    fn a_text_said_again_is_the_same_bytes_and_nothing_else_is() {
        let first = sealed(1, 7, "退款".as_bytes());
        assert_eq!(first, sealed(1, 7, "退款".as_bytes()));
        assert_eq!(first.len(), "退款".len() + OVERHEAD);
        assert!(std::str::from_utf8(&first).is_err(), "no text");
        for other in [sealed(2, 7, "退款".as_bytes()), sealed(1, 8, "退款".as_bytes()), sealed(1, 7, "退货".as_bytes())] {
            assert_ne!(first[HEAD..], other[HEAD..]);
        }
    }

    #[test]
    fn one_bit_or_another_key_opens_nothing() {
        let whole = sealed(1, 7, b"hello");
        let open = |bytes: &[u8], secret| Sealed::read(bytes).and_then(|sealed| sealed.open(&Secret([secret; 32])));
        assert_eq!(open(&whole, 1).as_deref(), Some(&b"hello"[..]));
        assert_eq!(open(&whole, 2), None);
        for bit in 0..whole.len() * 8 {
            let mut changed = whole.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(open(&changed, 1), None, "bit {bit}");
        }
        for cut in 0..whole.len() {
            assert_eq!(open(&whole[..cut], 1), None, "{cut} bytes");
        }
    }

    #[test]
    fn parts_of_a_file_keep_their_place_and_their_end() {
        let secret = Secret([5; 32]);
        let (key, head) = FileKey::new(&secret, KEY, [9; 16]);
        assert_eq!(FileKey::named(&head), Some(KEY));
        let key_again = FileKey::of(&secret, &head);
        let part = key.seal(1, true, b"the end".to_vec());
        assert_eq!(key_again.open(1, true, part.clone()).as_deref(), Some(&b"the end"[..]));
        assert_eq!(key_again.open(0, true, part.clone()), None, "another place");
        assert_eq!(key_again.open(1, false, part.clone()), None, "as if more came");
        let (other, _) = FileKey::new(&secret, KEY, [8; 16]);
        assert_eq!(other.open(1, true, part), None, "another file");
    }

    #[test]
    fn lengths_are_known_from_outside() {
        for bytes in [1, PART - 1, PART, PART + 1, 3 * PART] {
            let parts = bytes.div_ceil(PART);
            let sealed = FILE_HEAD + bytes + parts * TAG;
            assert_eq!(opened_length(sealed as u64), Some(bytes as u64), "{bytes}");
        }
        for wrong in [0, FILE_HEAD, FILE_HEAD + TAG, FILE_HEAD + SEALED_PART + 3] {
            assert_eq!(opened_length(wrong as u64), None, "{wrong}");
        }
    }
}
