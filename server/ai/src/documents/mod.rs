//! Reads Markdown, text, HTML and PDF files into passages. Everything here blocks.

mod html;
mod markdown;
mod pdf;
mod pdf_layout;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8};
use std::path::Path;
use tidegate_answers::{Passage, Splitter};

/// Of a text file, or of a PDF's text.
const TEXT_BYTES_MAX: usize = 16 << 20;
const PASSAGES_MAX: usize = 50_000;
/// What an encoding is guessed from.
const SAMPLE_BYTES: usize = 64 << 10;

/// What a file says.
#[derive(Debug)]
pub struct Text {
    /// If the file has one.
    pub title: Option<String>,
    /// In their order.
    pub passages: Vec<Passage>,
    /// Pages of a PDF without any text.
    pub empty_pages: usize,
}

/// Reads a file by the extension of its name. An error says what to do.
pub fn read(name: &Path, bytes: &[u8]) -> Result<Text, String> {
    let (mut splitter, mut title, mut empty_pages) = (Splitter::default(), None, 0);
    match name.extension().unwrap_or_default().to_string_lossy().to_lowercase().as_str() {
        extension if extension == "pdf" || bytes.starts_with(b"%PDF-") => empty_pages = pdf::read(bytes, &mut splitter)?,
        "md" | "markdown" => title = markdown::read(&decode(bytes, None)?, &mut splitter)?,
        "html" | "htm" => title = html::read(&decode(bytes, html::declared_encoding(bytes))?, &mut splitter)?,
        "txt" => decode(bytes, None)?.split("\n\n").for_each(|paragraph| splitter.paragraph(paragraph)),
        _ => return Err("this file type is not supported; use .md, .txt, .html or .pdf".into()),
    }
    let (heading, passages) = splitter.finish();
    match passages.len() {
        0 => Err("the file has no text, or only headings".into()),
        count if count > PASSAGES_MAX => Err(format!("the file has {count} passages, more than {PASSAGES_MAX}; split it")),
        _ => Ok(Text { title: title.filter(|title| !title.is_empty()).or(heading), passages, empty_pages }),
    }
}

fn too_long() -> String {
    format!("the file has more than {} MiB of text; split it", TEXT_BYTES_MAX >> 20)
}

pub(super) fn decode(bytes: &[u8], declared: Option<&'static Encoding>) -> Result<String, String> {
    if bytes.len() > TEXT_BYTES_MAX {
        return Err(too_long());
    }
    let sample = &bytes[Encoding::ascii_valid_up_to(bytes).saturating_sub(16)..];
    let sample = &sample[..sample.len().min(SAMPLE_BYTES)];
    let guess = || {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(sample, sample.len() < SAMPLE_BYTES);
        detector.guess(None, Utf8Detection::Deny)
    };
    // UTF-8 with a few damaged bytes must be reported, and not read as something else.
    let damaged: usize = sample.utf8_chunks().map(|chunk| chunk.invalid().len()).sum();
    let is_utf8 = std::str::from_utf8(bytes).is_ok() || damaged * 10 < sample.iter().filter(|byte| !byte.is_ascii()).count();
    let expected = if is_utf8 { UTF_8 } else { declared.filter(|declared| *declared != UTF_8).unwrap_or_else(guess) };
    // A byte order mark overrules that.
    let (text, encoding, is_damaged) = expected.decode(bytes);
    if text.contains('\0') {
        return Err("the file is not text, or is UTF-16 without a byte order mark; save it as UTF-8".into());
    }
    if is_damaged {
        let line = text.lines().take_while(|line| !line.contains(char::REPLACEMENT_CHARACTER)).count() + 1;
        return Err(format!("line {line} is not valid {}; save the file as UTF-8", encoding.name()));
    }
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Continues a paragraph after a line break, which in Chinese is no space.
fn break_line(paragraph: &mut String) {
    if paragraph.ends_with(char::is_numeric)
        || !paragraph.ends_with(|last: char| matches!(last, '\u{2e80}'..='\u{9fff}' | '\u{ff00}'..='\u{ffef}'))
    {
        paragraph.push(' ');
    }
}

/// What the next item of the innermost list begins with. A numbered list holds its next number.
fn item_mark(lists: &mut [Option<u64>]) -> String {
    let Some(Some(next)) = lists.last_mut() else { return "- ".to_owned() };
    *next += 1;
    format!("{}. ", *next - 1)
}

/// Keeps a link's address after its text, if a reader could open it.
fn add_link(text: &mut String, url: &str) {
    if url.starts_with("http") && !text.ends_with(url) {
        text.extend([" (", url, ")"]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text_of(name: &str, file: &str) -> String {
        read(Path::new(name), file.as_bytes()).expect("read").passages.remove(0).text
    }

    #[test]
    fn markup_neither_changes_nor_joins_numbers() {
        for text in
            ["纸箱 30*20*10 cm", "Dial *#06#, 2*3*4", "长*宽*高", "*21*", "2**3**4", "138****1234, 139****5678", "7. a\n30. b"]
        {
            assert_eq!(text_of("a.md", text), text);
        }
        assert_eq!(text_of("a.md", "*Only* 运费**30**元 １\n２"), "Only 运费30元 １ ２");
        for (file, text) in [
            ("$19<sup>99</sup>, 10<SUP>-2</SUP>5", "$19^99, 10^-2 5"),
            ("<del>99</del>79", "~~99~~79"),
            ("H<sub>2</sub>O 101<sub>2</sub>", "H2O 101_2"),
            ("<b>1</b>9<small>99</small> <span class=old>5</span>4 <span>2</span>0", "19 99 5 4 20"),
            ("a <button>1</button><button>2</button>", "a 1 2"),
            ("<ol start=5><li>a</ol>", "5. a"),
        ] {
            assert_eq!([text_of("a.md", file), text_of("a.html", file)], [text; 2]);
        }
    }

    #[test]
    fn every_passage_of_a_table_has_its_header() {
        let after = "Afterwards. ".repeat(83);
        let html = |head: &str| format!("<table>{head}{}</table>{after}", "<tr><th>Iron<td>77".repeat(300));
        for (name, file, head) in [
            ("a.md", format!("|Test|Fee|\n|-|-|\n{}\n{after}", "|Iron|77|\n".repeat(300)), "Test | Fee"),
            ("a.md", html("<tr><td>Test<td>Fee"), "Test | Fee"),
            ("a.html", html("<thead><tr><td>Test<td>Fee<tr><td>Name<td>USD</thead>"), "Test | Fee\nName | USD"),
            ("a.html", html("<tr><th rowspan=2>Test<th>Fee<tr><th>USD"), "Test | Fee\nTest | USD"),
        ] {
            let mut passages = read(Path::new(name), file.as_bytes()).expect("read").passages;
            assert_eq!(passages.pop().expect("the last").text, after.trim());
            assert!(passages.len() > 2);
            for passage in passages {
                assert_eq!(passage.text.replace("\nIron | 77", ""), head);
            }
        }
    }

    #[test]
    fn cells_stay_in_their_columns() {
        assert_eq!(text_of("a.md", "| | A |\n|-|-|\n| | 1 |"), "| A\n| 1");
        for (rows, text) in [
            ("<td rowspan=2>N<td>1<td rowspan=2>9<tr><td>5<tr><td><td>6<td>7", "N | 1 | 9\nN | 5 | 9\n| 6 | 7"),
            ("<td colspan=2>a<td><ul><li>1<li>2</ul><td><h3>3</h3>", "a | a | 1; 2; | 3"),
            ("<td>a<td><table><tr><td>1<td>2</table><td>b", "a |\n1 | 2\n| | b"),
        ] {
            assert_eq!(text_of("a.html", &format!("<table><tr>{rows}</table>")), text);
        }
    }

    #[test]
    fn markdown_and_html_give_the_same_passages() {
        let markdown = "---\ntitle: \"Q&A\"\n---\n# Returns\n\n<!-- draft -->\n\n## Fees\n\nSee **the**\n[list](https://a.example).\n\n\
                        1. Pack\n2. Post\n\n| Size | Fee |\n|---|---|\n| S | 3 |\n";
        let html = "<title>Q&amp;A</title><NAV>Home</NAV><script>draft()</script><h1>Returns</h1><h2><div>Fees</div></h2><p>See <b>the</b>\n\
                    <a href='https://a.example'>list</a>.</p><ol><li>Pack<li><p>Post</ol><table><tr><th>Size<th>Fee<tr><td><p>S<td>3</table>";
        for (name, text) in [("a.md", markdown), ("a.HTML", html)] {
            let Text { title, passages, .. } = read(Path::new(name), text.as_bytes()).expect("read");
            let text = "See the list (https://a.example).\n1. Pack\n2. Post\nSize | Fee\nS | 3".to_owned();
            assert_eq!(passages, [Passage { heading: "Returns › Fees".into(), page: None, text }], "{name}");
            assert_eq!(title.as_deref(), Some("Q&A"));
        }
    }

    #[test]
    fn files_are_read_as_people_save_them_or_the_cause_is_named() {
        let text = "# 退货说明\r\n\r\n收到商品后七天内可以申请退\r\n货，运费由我们承担。\r\n";
        let marked = format!("\u{feff}{text}");
        let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [marked.into_bytes(), utf16, encoding_rs::GB18030.encode(text).0.into_owned()] {
            assert_eq!(
                read(Path::new("a.md"), &bytes).expect("read").passages[0].text,
                "收到商品后七天内可以申请退货，运费由我们承担。"
            );
        }
        let cause = |name: &str, bytes: &[u8]| read(Path::new(name), bytes).expect_err("refused");
        assert!(cause("a.md", &[text.as_bytes(), &b"\xff"[..]].concat()).contains("line 5 is not valid UTF-8"));
        assert!(cause("a.txt", b"a\0b\0").contains("not text"));
        assert!(cause("a.docx", b"PK").contains("not supported"));
        assert!(cause("a.html", b"<script>render()</script>").contains("no text"));
    }
}
