//! An e-mail as one input: the whole message as a file, and its new text.
//!
//! It becomes two transcript items: [`Item::Mail`](crate::output::Item::Mail) for the file, then an ordinary message for the text.
//! So whatever reads messages needs no knowledge of MIME, and a reply with attachments is still one delivery.

use crate::codec::CodecError;
use crate::file::FileRef;

/// An e-mail inside an input. No decision reads it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Mail<'a> {
    /// An encoded [`FileRef`]; decoded it would make every input larger.
    pub file: &'a [u8],
    /// What the sender wrote, without quotes: UTF-8, 1 to [`BODY_BYTES_MAX`](crate::limits::BODY_BYTES_MAX) bytes.
    pub text: &'a [u8],
}

impl<'a> Mail<'a> {
    /// `file` is what [`FileRef::encode`] wrote.
    pub const fn new(file: &'a [u8], text: &'a [u8]) -> Self {
        Self { file, text }
    }

    /// The stored message.
    ///
    /// # Errors
    /// As [`FileRef::decode`].
    pub fn file_ref(&self) -> Result<FileRef<'a>, CodecError> {
        FileRef::decode(self.file, 0)
    }

    /// Appends the encoding: the file's length as `u16`, the file, the text.
    pub fn encode(&self, out: &mut alloc::vec::Vec<u8>) {
        out.extend_from_slice(&(self.file.len() as u16).to_le_bytes());
        out.extend_from_slice(self.file);
        out.extend_from_slice(self.text);
    }

    /// Length of the encoding.
    pub const fn encoded_bytes(&self) -> usize {
        2 + self.file.len() + self.text.len()
    }

    /// `offset` is where `bytes` begin in their entry.
    pub(crate) fn decode(bytes: &'a [u8], offset: usize) -> Result<Self, CodecError> {
        let (length, rest) = bytes.split_first_chunk::<2>().ok_or(CodecError::Short { needed: offset + 2 })?;
        let length = usize::from(u16::from_le_bytes(*length));
        let (file, text) = rest.split_at_checked(length).ok_or(CodecError::Short { needed: offset + 2 + length })?;
        FileRef::decode(file, offset + 2).map(|_| Self { file, text })
    }
}

/// Who wrote an e-mail that a channel brings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Origin {
    /// A person. It begins a contact if none is open.
    Person,
    /// A program, such as a web form. It begins a contact too, but only people may answer it.
    Program,
    /// An absence notice or a delivery report about this thread. It begins no contact, and its text is no message.
    Notice,
    /// The request's preferred agent, who starts a new thread. It is sent. In an asynchronous queue it begins an outbound contact
    /// that is pending for that agent; in any other it begins none.
    Agent,
    /// Somebody other than the thread's customer. It wakes a pending contact, or begins an internal one for the request's preferred
    /// agent. No answer is owed to it. From version 10 of the deciding code.
    ThirdParty,
    /// A report that a reply by the request's preferred agent did not reach the customer. As [`Self::ThirdParty`], but its text is no
    /// message, and the answer is owed again. From version 10 of the deciding code.
    Bounce,
}

impl Origin {
    /// The place is the number in entries.
    pub(crate) const ALL: [Self; 6] = [Self::Person, Self::Program, Self::Notice, Self::Agent, Self::ThirdParty, Self::Bounce];
}
