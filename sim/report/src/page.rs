//! The frame of every page: one file that needs no script and asks for no address, and its seal.
//!
//! Its content policy forbids whatever the page does not hold itself; the style sheet is named by its hash. What a program should read again stands
//! in a `template`, which browsers never show and never run: no script element, because mail gateways take pages with one for dangerous.
//! The last line is the seal: BLAKE3 over everything before it, so that a page changed by hand or on its way is refused.
//!
//! It refuses to know what the page is about.

use crate::html::Html;
use crate::words::Words;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use sha2::{Digest, Sha256};
use std::io::{Read, Write};
use thiserror::Error;

/// The version that writes these pages.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The version that a simulation's page records in its data: [`VERSION`] and a revision of the wording.
///
/// `--verify` compares a page byte for byte only if it has this version. Raise the revision whenever the same result gives other
/// bytes, so that older pages are not reported as forged.
pub const PAGE_VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), "+2");
/// Longest page that is read, in bytes.
pub const PAGE_BYTES_MAX: usize = 64 << 20;
/// Most bytes that a page's data may unpack to: the longest result that is read.
pub const DATA_BYTES_MAX: u64 = 1 << 30;

const STYLE: &str = include_str!("page.css");
const DATA_OPENS: &str = "<template id=\"data\">\n";
const DATA_CLOSES: &str = "</template>\n";
const SEAL_OPENS: &str = "<!-- tidegate-page/1 blake3 ";
const SEAL_CLOSES: &str = " -->\n";
/// Characters of a line of packed data: editors and mail programs break longer ones.
const LINE_CHARS: usize = 120;

/// Why a text is no page of ours, or no longer the one that was written.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum PageError {
    /// Too long.
    #[error("{0} bytes; the limit is {PAGE_BYTES_MAX}")]
    TooLong(usize),
    /// No seal at its end.
    #[error("the checksum at its end is missing; use the complete, unedited file that --report wrote")]
    NoSeal,
    /// Changed.
    #[error("its content has digest {expected} but its checksum is {found}: the page was changed after it was written")]
    Changed {
        /// In the seal.
        found: String,
        /// Computed.
        expected: String,
    },
    /// No data, or more than one.
    #[error("it contains no simulation data")]
    NoData,
    /// Data that do not unpack.
    #[error("its data cannot be decompressed: {0}")]
    Packed(String),
    /// More data than is read.
    #[error("its data decompress to more than {0} bytes")]
    TooMuch(u64),
}

/// A page: heading, content, and data to be read again.
#[derive(Clone, Debug)]
pub struct Page<'a> {
    /// What it is called.
    pub title: &'a str,
    /// Above everything.
    pub header: Html,
    /// Its sections.
    pub main: Html,
    /// Below everything.
    pub footer: Html,
    /// What a program reads again; nothing for a page that is for people alone.
    pub data: Option<&'a str>,
}

impl Page<'_> {
    /// The file.
    pub fn to_html(&self, words: &Words) -> String {
        let hash = STANDARD.encode(Sha256::digest(STYLE));
        let policy = format!("default-src 'none'; style-src 'sha256-{hash}'; base-uri 'none'; form-action 'none'");
        let mut page = Html::new();
        page.markup("<!doctype html>\n");
        page.line(Html::open("html", &[("lang", words.language().tag())]));
        page.markup("<head>\n<meta charset=\"utf-8\">\n");
        page.line(Html::open("meta", &[("http-equiv", "Content-Security-Policy"), ("content", &policy)]));
        page.line(Html::open("meta", &[("name", "viewport"), ("content", "width=device-width, initial-scale=1")]));
        page.line(Html::open("meta", &[("name", "generator"), ("content", &format!("tidegate {VERSION}"))]));
        page.line(Html::element("title", self.title));
        page.markup("<style>");
        page.markup(STYLE);
        page.markup("</style>\n</head>\n<body>\n");
        for (name, content) in [("header", &self.header), ("main", &self.main), ("footer", &self.footer)] {
            page.line(Html::tag(name, &[], content.clone()));
        }
        let mut text = page.into_string();
        if let Some(data) = self.data {
            text.push_str(DATA_OPENS);
            let packed = pack(data.as_bytes());
            for line in packed.as_bytes().chunks(LINE_CHARS) {
                text.extend(line.iter().map(|byte| char::from(*byte)));
                text.push('\n');
            }
            text.push_str(DATA_CLOSES);
        }
        text.push_str("</body>\n</html>\n");
        let seal = blake3::hash(text.as_bytes()).to_hex();
        text + SEAL_OPENS + &seal + SEAL_CLOSES
    }
}

/// The data of a page whose seal holds.
///
/// # Errors
/// [`PageError`].
pub fn data_of(page: &str) -> Result<String, PageError> {
    if page.len() > PAGE_BYTES_MAX {
        return Err(PageError::TooLong(page.len()));
    }
    let sealed = page.strip_suffix(SEAL_CLOSES).and_then(|page| page.rsplit_once(SEAL_OPENS));
    let (content, found) = sealed.ok_or(PageError::NoSeal)?;
    let expected = blake3::hash(content.as_bytes()).to_hex();
    if found != expected.as_str() {
        return Err(PageError::Changed { found: found.chars().take(64).collect(), expected: expected.to_string() });
    }
    // Text of strangers has no `<`, so the block is the program's own; more than one would be no page of ours.
    let (_, data) = content.split_once(DATA_OPENS).ok_or(PageError::NoData)?;
    let (packed, after) = data.split_once(DATA_CLOSES).ok_or(PageError::NoData)?;
    if after.contains(DATA_OPENS) {
        return Err(PageError::NoData);
    }
    unpack(packed, DATA_BYTES_MAX)
}

/// Whether a text claims to be a page, and not some other format.
pub fn is_page(text: &str) -> bool {
    text.trim_start().get(..9).is_some_and(|start| start.eq_ignore_ascii_case("<!doctype"))
}

fn pack(data: &[u8]) -> String {
    let mut packer = GzEncoder::new(Vec::new(), Compression::best());
    packer.write_all(data).and_then(|()| packer.finish()).map(|packed| STANDARD.encode(packed)).expect("memory takes it")
}

fn unpack(packed: &str, most: u64) -> Result<String, PageError> {
    let packed: Vec<u8> = packed.bytes().filter(|byte| *byte != b'\n').collect();
    let packed = STANDARD.decode(packed).map_err(|error| PageError::Packed(error.to_string()))?;
    let mut data = String::new();
    let read = GzDecoder::new(&packed[..]).take(most + 1).read_to_string(&mut data);
    // The limit may cut a character in two, which is an error of its own.
    match read {
        Ok(read) if read as u64 > most => Err(PageError::TooMuch(most)),
        Ok(_) => Ok(data),
        Err(error) => Err(PageError::Packed(error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::words::Language;

    fn page(data: &str) -> String {
        let page = Page {
            title: "t",
            header: Html::new(),
            main: Html::text("<template id=\"data\">"),
            footer: Html::new(),
            data: Some(data),
        };
        page.to_html(&Words::new(Language::English))
    }

    #[test]
    fn data_come_back_and_any_change_is_seen() {
        let data = "{\"name\":\"潮闸\"}\n".repeat(100);
        let page = page(&data);
        assert_eq!(data_of(&page).as_deref(), Ok(data.as_str()));
        assert_eq!(data_of(page.trim_end()), Err(PageError::NoSeal));
        for (i, c) in page.char_indices().step_by(97) {
            let other = if c == 'a' { "b" } else { "a" };
            let changed = format!("{}{other}{}", &page[..i], &page[i + c.len_utf8()..]);
            assert!(data_of(&changed).is_err(), "a change at {i} was not seen");
        }
    }

    #[test]
    fn packed_data_are_read_up_to_their_limit() {
        let packed = |n: usize| pack("x".repeat(n).as_bytes());
        assert_eq!(unpack(&packed(1_000), 1_000).map(|data| data.len()), Ok(1_000));
        assert_eq!(unpack(&packed(1_001), 1_000), Err(PageError::TooMuch(1_000)));
        assert_eq!(unpack(&packed(10_000), 1_000), Err(PageError::TooMuch(1_000)));
        assert!(matches!(unpack("AAAA", 1_000), Err(PageError::Packed(_))));
        assert_eq!(data_of(&"x".repeat(PAGE_BYTES_MAX + 1)), Err(PageError::TooLong(PAGE_BYTES_MAX + 1)));
    }
}
