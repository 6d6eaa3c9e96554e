//! Kinds of files that may be let in: each with the media type that a client names and the proof that its bytes are one.
//!
//! The proof is the file's first bytes, by `infer`; plain text has none, so all of it must be UTF-8 without control
//! characters and nothing that `infer` knows. A kind that is not here cannot be allowed by any configuration: what cannot be
//! checked is not believed. It refuses to look for viruses ([`super::Inspector`]).

use std::fmt;

/// First bytes that are looked at: more than any proof needs.
pub const HEAD_BYTES: usize = 8_192;

/// A kind of file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum MediaType {
    /// `image/png`.
    Png,
    /// `image/jpeg`.
    Jpeg,
    /// `image/gif`.
    Gif,
    /// `image/webp`.
    Webp,
    /// `application/pdf`.
    Pdf,
    /// `text/plain`.
    Text,
    /// `application/zip`.
    Zip,
    /// A Word document, `.docx`.
    Docx,
    /// An Excel workbook, `.xlsx`.
    Xlsx,
    /// A PowerPoint presentation, `.pptx`.
    Pptx,
    /// An old Word document, `.doc`.
    Doc,
    /// An old Excel workbook, `.xls`.
    Xls,
    /// An old PowerPoint presentation, `.ppt`.
    Ppt,
    /// `text/csv`, in any encoding.
    Csv,
    /// `application/rtf`.
    Rtf,
    /// An OpenDocument text, `.odt`.
    Odt,
    /// An OpenDocument spreadsheet, `.ods`.
    Ods,
    /// An OpenDocument presentation, `.odp`.
    Odp,
    /// `image/heic`, a phone's photo.
    Heic,
    /// `video/mp4`.
    Mp4,
    /// `video/quicktime`, a phone's video.
    Mov,
}

impl MediaType {
    /// The kinds of the first release; see [`Self::known`].
    pub const ALL: [Self; 7] = [Self::Png, Self::Jpeg, Self::Gif, Self::Webp, Self::Pdf, Self::Text, Self::Zip];
    /// Pictures, PDF and plain text. Where nothing is configured, all of [`Self::known`] are allowed.
    pub const DEFAULT: [Self; 6] = [Self::Png, Self::Jpeg, Self::Gif, Self::Webp, Self::Pdf, Self::Text];

    /// Office files. Only their container is checked: the first bytes do not tell them apart.
    pub const OFFICE: &[Self] = &[Self::Docx, Self::Xlsx, Self::Pptx, Self::Doc, Self::Xls, Self::Ppt];

    const OTHERS: [Self; 8] = [Self::Csv, Self::Rtf, Self::Odt, Self::Ods, Self::Odp, Self::Heic, Self::Mp4, Self::Mov];

    /// Every kind.
    pub fn known() -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().chain(Self::OFFICE.iter().copied()).chain(Self::OTHERS)
    }

    /// The media type.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Png => "image/png",
            Self::Jpeg => "image/jpeg",
            Self::Gif => "image/gif",
            Self::Webp => "image/webp",
            Self::Pdf => "application/pdf",
            Self::Text => "text/plain",
            Self::Zip => "application/zip",
            Self::Docx => "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
            Self::Xlsx => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            Self::Pptx => "application/vnd.openxmlformats-officedocument.presentationml.presentation",
            Self::Doc => "application/msword",
            Self::Xls => "application/vnd.ms-excel",
            Self::Ppt => "application/vnd.ms-powerpoint",
            Self::Csv => "text/csv",
            Self::Rtf => "application/rtf",
            Self::Odt => "application/vnd.oasis.opendocument.text",
            Self::Ods => "application/vnd.oasis.opendocument.spreadsheet",
            Self::Odp => "application/vnd.oasis.opendocument.presentation",
            Self::Heic => "image/heic",
            Self::Mp4 => "video/mp4",
            Self::Mov => "video/quicktime",
        }
    }

    /// The kind of a `Content-Type`; parameters are passed over, letters' case does not count.
    pub fn parse(content_type: &str) -> Option<Self> {
        let essence = content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
        Self::known().find(|kind| kind.as_str() == essence)
    }

    /// The `Content-Type` under which a stored media type is given out: its own when a browser cannot run it, else bytes.
    pub fn inert(stored: &str) -> &'static str {
        match Self::parse(stored) {
            Some(Self::Text) => "text/plain; charset=utf-8",
            Some(kind @ (Self::Png | Self::Jpeg | Self::Gif | Self::Webp)) => kind.as_str(),
            _ => "application/octet-stream",
        }
    }
}

impl fmt::Display for MediaType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// Looks at a file part by part; the first part holds [`HEAD_BYTES`] or the whole file.
#[derive(Debug)]
pub struct Proof {
    kind: MediaType,
    begun: bool,
    /// The beginning of a character that was cut between two parts.
    cut: Vec<u8>,
}

/// The bytes are not of the kind that was said.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NotThatKind;

impl Proof {
    /// Nothing seen yet.
    pub const fn of(kind: MediaType) -> Self {
        Self { kind, begun: false, cut: Vec::new() }
    }

    /// The next part.
    ///
    /// # Errors
    /// [`NotThatKind`].
    pub fn look(&mut self, bytes: &[u8]) -> Result<(), NotThatKind> {
        if !std::mem::replace(&mut self.begun, true) {
            let head = &bytes[..bytes.len().min(HEAD_BYTES)];
            let found = infer::get(head).map(|kind| kind.mime_type());
            let fits = match self.kind {
                MediaType::Text => found.is_none(),
                MediaType::Docx | MediaType::Xlsx | MediaType::Pptx => is_office_package(head),
                MediaType::Doc | MediaType::Xls | MediaType::Ppt => head.starts_with(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"),
                MediaType::Csv => is_text_in_any_encoding(head),
                MediaType::Rtf => head.starts_with(b"{\\rtf"),
                MediaType::Zip | MediaType::Odt | MediaType::Ods | MediaType::Odp => head.starts_with(b"PK\x03\x04"),
                // Cameras and phones write many brands of this one container.
                MediaType::Heic | MediaType::Mp4 => head.get(4..).is_some_and(|rest| rest.starts_with(b"ftyp")),
                MediaType::Mov => matches!(head.get(4..8), Some(b"ftyp" | b"moov" | b"mdat" | b"wide")),
                kind => found == Some(kind.as_str()),
            };
            if !fits {
                return Err(NotThatKind);
            }
        }
        if self.kind != MediaType::Text {
            return Ok(());
        }
        self.cut.extend_from_slice(bytes);
        let text = match std::str::from_utf8(&self.cut) {
            Ok(text) => text,
            // Cut short, not wrong: the rest comes with the next part.
            Err(error) if error.error_len().is_none() => {
                std::str::from_utf8(&self.cut[..error.valid_up_to()]).map_err(|_| NotThatKind)?
            }
            Err(_) => return Err(NotThatKind),
        };
        if text.chars().any(|c| c.is_control() && !matches!(c, '\t' | '\n' | '\r' | '\u{c}')) {
            return Err(NotThatKind);
        }
        let seen = text.len();
        self.cut.drain(..seen);
        Ok(())
    }

    /// Nothing more comes.
    ///
    /// # Errors
    /// [`NotThatKind`]: a text that ends within a character.
    pub fn end(&self) -> Result<(), NotThatKind> {
        if self.cut.is_empty() { Ok(()) } else { Err(NotThatKind) }
    }
}

/// Spreadsheets write their computer's code page, or UTF-16. Markup and scripts do not count.
fn is_text_in_any_encoding(head: &[u8]) -> bool {
    let is_utf16 = head.starts_with(b"\xff\xfe") || head.starts_with(b"\xfe\xff");
    let is_markup = infer::get(head).is_some_and(|kind| kind.matcher_type() == infer::MatcherType::Text);
    is_utf16 || (!is_markup && head.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace()))
}

/// A ZIP file whose first entry is one that Word, Excel, PowerPoint, WPS or LibreOffice writes.
fn is_office_package(head: &[u8]) -> bool {
    const FIRST: [&str; 7] = ["[Content_Types].xml", "_rels/", "docProps/", "customXml/", "word/", "xl/", "ppt/"];
    let name = head.get(30..).unwrap_or_default();
    head.starts_with(b"PK\x03\x04") && FIRST.iter().any(|first| name.starts_with(first.as_bytes()))
}

/// Fuzz entry: the bytes as an upload of every kind, whole and cut in parts at every length that its first byte says.
///
/// # Panics
/// When a cut changes what is found, or a text that passes is not UTF-8.
pub fn fuzz_upload(data: &[u8]) {
    let Some((&first, bytes)) = data.split_first() else { return };
    for kind in MediaType::known() {
        let whole = passes(kind, std::iter::once(bytes));
        if kind == MediaType::Text {
            // The head is one part in an upload; what follows is cut anywhere.
            let (head, rest) = bytes.split_at(bytes.len().min(HEAD_BYTES));
            let parts = std::iter::once(head).chain(rest.chunks(usize::from(first).max(1)));
            assert_eq!(passes(kind, parts), whole, "a cut changed what was found");
            assert!(!whole || std::str::from_utf8(bytes).is_ok(), "no UTF-8 passed for a text");
        }
    }
}

fn passes<'a>(kind: MediaType, parts: impl Iterator<Item = &'a [u8]>) -> bool {
    let mut proof = Proof::of(kind);
    for part in parts {
        if proof.look(part).is_err() {
            return false;
        }
    }
    proof.end().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(kind: MediaType, parts: &[&[u8]]) -> bool {
        let mut proof = Proof::of(kind);
        parts.iter().all(|part| proof.look(part).is_ok()) && proof.end().is_ok()
    }

    #[test]
    fn bytes_decide() {
        let png: &[u8] = b"\x89PNG\r\n\x1a\n and more";
        let jpeg: &[u8] = b"\xff\xd8\xff\xe0 and more";
        let webp: &[u8] = b"RIFF\x10\0\0\0WEBPVP8 ";
        let samples: [(MediaType, &[u8]); 7] = [
            (MediaType::Png, png),
            (MediaType::Jpeg, jpeg),
            (MediaType::Gif, b"GIF89a and more"),
            (MediaType::Webp, webp),
            (MediaType::Pdf, b"%PDF-1.7 and more"),
            (MediaType::Text, "你好, plain text\r\n\tline".as_bytes()),
            (MediaType::Zip, b"PK\x03\x04\x14\0\0\0\x08\0and more than that, a name and its bytes"),
        ];
        for (kind, bytes) in samples {
            for (other, _) in samples {
                assert_eq!(check(other, &[bytes]), other == kind, "{kind} said to be {other}");
            }
        }
        for page in ["<!DOCTYPE html><script>", "<html>", "<?xml version=\"1.0\"?><svg onload=\"x\">", "#!/bin/sh\n"] {
            assert!(!check(MediaType::Text, &[page.as_bytes()]), "{page}");
        }
        assert!(!check(MediaType::Text, &[b"MZ\x90\0 a program"]));
    }

    #[test]
    fn an_office_file_needs_its_container() {
        let zip = |first: &str| [&b"PK\x03\x04"[..], &[0; 26], first.as_bytes()].concat();
        assert!(check(MediaType::Docx, &[&zip("[Content_Types].xml")]) && check(MediaType::Xlsx, &[&zip("xl/workbook.xml")]));
        assert!(!check(MediaType::Docx, &[&zip("setup.exe")]) && !check(MediaType::Doc, &[&zip("word/document.xml")]));
        assert!(check(MediaType::Xls, &[b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1 and more"]));
        assert!(MediaType::OFFICE.iter().all(|kind| MediaType::inert(kind.as_str()) == "application/octet-stream"));
    }

    #[test]
    fn tables_photos_and_videos_are_proved_and_only_downloaded() {
        let samples: [(MediaType, &[u8]); 8] = [
            (MediaType::Csv, b"BMW,3\r\nMZ,4\r\n"),
            (MediaType::Csv, b"\xb6\xa9\xb5\xa5,1\n"),
            (MediaType::Csv, b"\xff\xfea\0,\0b\0"),
            (MediaType::Rtf, b"{\\rtf1\\ansi}"),
            (MediaType::Ods, b"PK\x03\x04\x14\0 mimetype"),
            (MediaType::Heic, b"\0\0\0\x18ftypheic\0\0\0\0mif1heic"),
            (MediaType::Mp4, b"\0\0\0\x18ftypmp42\0\0\0\0mp42isom"),
            (MediaType::Mov, b"\0\0\0\x14ftypqt  \0\0\0\0qt  "),
        ];
        for (kind, bytes) in samples {
            assert!(check(kind, &[bytes]), "{kind}");
            assert!(!check(kind, &[b"<html><script>"]) && !check(kind, &[b"MZ\x90\0 a program"]), "{kind}");
            assert_eq!(MediaType::inert(kind.as_str()), "application/octet-stream");
        }
    }

    #[test]
    fn text_is_checked_to_its_end() {
        let text = "好".as_bytes();
        assert!(check(MediaType::Text, &[b"a", &text[..1], &text[1..2], &text[2..], b"b"]));
        assert!(!check(MediaType::Text, &[b"a", &text[..2]]), "it ends within a character");
        assert!(!check(MediaType::Text, &[b"a", &text[..2], b"b"]));
        for control in ["\0", "\u{1b}[2J", "\u{85}", "\u{7f}"] {
            assert!(!check(MediaType::Text, &[b"a", control.as_bytes()]), "{control:?}");
        }
    }

    #[test]
    fn content_types_are_read_and_given_out() {
        assert_eq!(MediaType::parse("Text/Plain; charset=UTF-8"), Some(MediaType::Text));
        assert_eq!(MediaType::parse(" image/png "), Some(MediaType::Png));
        for wrong in ["", "image/svg+xml", "text/html", "image", "image/png x"] {
            assert_eq!(MediaType::parse(wrong), None, "{wrong}");
        }
        assert_eq!(MediaType::inert("image/gif"), "image/gif");
        for active in ["application/pdf", "application/zip", "text/html", "image/svg+xml", ""] {
            assert_eq!(MediaType::inert(active), "application/octet-stream", "{active}");
        }
    }
}
