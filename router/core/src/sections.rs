//! Tagged sections: the container of policy payloads and snapshots.
//!
//! A section is a tag (one byte), a length (eight bytes, little-endian) and that many bytes. Tags ascend, and a section with nothing
//! to say is left out. The byte 255 follows the last one, so that a cut between two shows. A reader takes the tags that it knows in
//! order, and refuses any other.

use crate::fields::{Fields, Malformed};
use alloc::vec::Vec;
use serde::Serialize;
use serde::de::DeserializeOwned;

const END: u8 = 255;

/// Appends sections, which must come in the order of their tags.
pub(crate) struct Writer<'a>(pub(crate) &'a mut Vec<u8>);

impl Writer<'_> {
    pub(crate) fn bytes(&mut self, tag: u8, write: impl FnOnce(&mut Vec<u8>)) {
        self.0.push(tag);
        self.0.extend_from_slice(&[0; 8]);
        let start = self.0.len();
        write(self.0);
        let length = (self.0.len() - start) as u64;
        self.0[start - 8..start].copy_from_slice(&length.to_le_bytes());
    }

    pub(crate) fn value(&mut self, tag: u8, value: &impl Serialize) {
        self.bytes(tag, |out| append(out, value));
    }

    pub(crate) fn value_if(&mut self, is_needed: bool, tag: u8, value: &impl Serialize) {
        if is_needed {
            self.value(tag, value);
        }
    }

    pub(crate) fn end(self) {
        self.0.push(END);
    }
}

/// Appends a value in postcard's encoding, which cannot fail for plain data.
pub(crate) fn append(out: &mut Vec<u8>, value: &impl Serialize) {
    *out = crate::payload::appended(core::mem::take(out), value);
}

/// The sections that are still to be read.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    /// The next section, if it has this tag.
    pub(crate) fn bytes(&mut self, tag: u8) -> Result<Option<&'a [u8]>, Malformed> {
        let Some(rest) = self.0.strip_prefix(&[tag]) else { return Ok(None) };
        let (length, rest) = rest.split_first_chunk().ok_or(Malformed)?;
        let length = usize::try_from(u64::from_le_bytes(*length)).map_err(|_| Malformed)?;
        let (section, rest) = rest.split_at_checked(length).ok_or(Malformed)?;
        self.0 = rest;
        Ok(Some(section))
    }

    pub(crate) fn value<T: DeserializeOwned>(&mut self, tag: u8) -> Result<Option<T>, Malformed> {
        let Some(mut fields) = self.bytes(tag)?.map(Fields) else { return Ok(None) };
        let value = fields.next()?;
        if fields.0.is_empty() { Ok(Some(value)) } else { Err(Malformed) }
    }

    pub(crate) fn value_or_default<T: DeserializeOwned + Default>(&mut self, tag: u8) -> Result<T, Malformed> {
        self.value(tag).map(Option::unwrap_or_default)
    }

    /// Fails if the bytes were cut, or a tag remains: one that is unknown, repeated or out of order.
    pub(crate) fn end(self) -> Result<(), Malformed> {
        if self.0 == [END] { Ok(()) } else { Err(Malformed) }
    }
}
