//! A customer's voice message, and the body of its [`VoiceTranscript`](crate::annotation::Annotation::VoiceTranscript).

use crate::file::FileRef;
use crate::limits::BODY_BYTES_MAX;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

/// What a speech service heard in a voice message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VoiceTranscript<'a> {
    of: u32,
    text: &'a str,
}

impl<'a> VoiceTranscript<'a> {
    /// The body for item `of`: its number, a tab and the text on one line. An ellipsis shows where a long text is cut.
    pub fn body(of: u32, text: &str) -> String {
        const MORE: &str = " …";
        let words: Vec<_> = text.split(|sign: char| sign.is_control() || sign == ' ').filter(|word| !word.is_empty()).collect();
        let mut body = format!("{of}\t{}", words.join(" "));
        if body.len() > BODY_BYTES_MAX {
            body.truncate((0..=BODY_BYTES_MAX - MORE.len()).rfind(|at| body.is_char_boundary(*at)).unwrap_or(0));
            body.push_str(MORE);
        }
        body
    }

    /// Reads [`Self::body`]. None if it is erased.
    pub fn read(body: &'a [u8]) -> Option<Self> {
        let (of, text) = core::str::from_utf8(body).ok()?.split_once('\t')?;
        Some(Self { of: of.parse().ok()?, text })
    }

    /// The number of the voice message's item.
    pub const fn of(&self) -> u32 {
        self.of
    }

    /// Empty if the service failed or heard no words.
    pub const fn text(&self) -> &'a str {
        self.text
    }
}

/// Whether a customer's file counts as a voice message.
pub fn is_voice_message(file: &FileRef<'_>) -> bool {
    file.media_type.starts_with("audio/") || file.name.ends_with(".amr")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transcript_is_one_line_that_fits_an_annotation() {
        let body = VoiceTranscript::body(7, " Where is\tmy\r\norder? ");
        assert_eq!(VoiceTranscript::read(body.as_bytes()), Some(VoiceTranscript { of: 7, text: "Where is my order?" }));
        assert_eq!(VoiceTranscript::body(7, "\n"), "7\t");
        let long = VoiceTranscript::body(7, &"好".repeat(BODY_BYTES_MAX));
        assert!(long.len() <= BODY_BYTES_MAX && long.ends_with("好 …"), "{long}");
        assert_eq!(VoiceTranscript::read(b""), None);
    }
}
