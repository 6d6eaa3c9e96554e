//! HTML as headings and plain paragraphs, without menus and footers. Nothing is run or fetched.
//!
//! The mail sanitiser does the parsing, at a bounded cost. Its output has only balanced, lower-case tags and six entities.

use super::{add_link, item_mark};
use encoding_rs::Encoding;
use std::mem::take;
use std::ops::Range;
use tidegate_answers::internal::Splitter;
use tidegate_email::internal::sanitised;

/// Elements that are not part of an article.
const LEFT_OUT: [&str; 5] = ["nav", "footer", "noscript", "template", "svg"];
const BLOCKS: &str = "p div br hr li ol ul dt dd tr pre blockquote h1 h2 h3 h4 h5 h6";

/// The `charset` of its head.
pub(super) fn declared_encoding(bytes: &[u8]) -> Option<&'static Encoding> {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(1_024)]).to_ascii_lowercase();
    let label = head.split_once("charset=")?.1.split(['"', '\'', ' ', '>', '/', ';']).find(|part| !part.is_empty())?;
    Encoding::for_label(label.as_bytes())
}

/// Returns its title.
pub(super) fn read(html: &str, splitter: &mut Splitter) -> Result<Option<String>, String> {
    let html = LEFT_OUT.iter().fold(html.to_owned(), |html, name| without(&html, name));
    let clean = sanitised(&html).ok_or("the HTML is too complex; save it as Markdown or PDF")?;
    let (mut text, mut link, mut lists, mut mark) = (String::new(), "", Vec::new(), String::new());
    // A row or a heading stays one line, whatever blocks it holds.
    let mut is_one_line = false;
    for part in clean.split('<').chain(["/tr>"]) {
        let (tag, after) = part.split_once('>').unwrap_or(("", part));
        match tag.split(' ').next().unwrap_or_default() {
            "a" => link = tag.split('"').nth(1).unwrap_or_default(),
            "/a" => add_link(&mut text, link),
            "td" | "th" if !text.trim().is_empty() => text.push_str(" | "),
            name @ ("/h1" | "/h2" | "/h3" | "/h4" | "/h5" | "/h6") => {
                splitter.heading(name.as_bytes()[2] - b'0', &plain(&take(&mut text)));
                is_one_line = false;
            }
            "p" | "/p" | "div" | "/div" | "br" if is_one_line => text.push(' '),
            name if BLOCKS.split(' ').any(|block| block == name.trim_start_matches('/')) => {
                let paragraph = plain(&take(&mut text));
                if !paragraph.is_empty() {
                    splitter.paragraph(&format!("{}{paragraph}", take(&mut mark)));
                }
                is_one_line = matches!(name.as_bytes(), b"tr" | [b'h', b'1'..=b'6']);
                match name {
                    "ol" | "ul" => lists.push((name == "ol").then_some(1)),
                    "/ol" | "/ul" => _ = lists.pop(),
                    "li" => mark = item_mark(&mut lists),
                    "/li" => mark.clear(),
                    _ => {}
                }
            }
            _ => {}
        }
        text.push_str(after);
    }
    let title = element(&html.to_ascii_lowercase(), "title").and_then(|range| sanitised(html[range].split_once('>')?.1));
    Ok(title.map(|title| plain(&title)))
}

/// The first complete element with this name.
fn element(lower: &str, name: &str) -> Option<Range<usize>> {
    let (open, close) = (format!("<{name}"), format!("</{name}>"));
    let (start, _) = lower.match_indices(&open).find(|(at, _)| lower[at + open.len()..].starts_with(['>', ' ', '\n', '\t']))?;
    Some(start..start + lower[start..].find(&close)? + close.len())
}

fn without(html: &str, name: &str) -> String {
    let (lower, mut kept, mut done) = (html.to_ascii_lowercase(), String::new(), 0);
    while let Some(range) = element(&lower[done..], name) {
        kept.push_str(&html[done..done + range.start]);
        done += range.end;
    }
    kept + &html[done..]
}

fn plain(escaped: &str) -> String {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#13;", " "), ("&#65279;", ""), ("&amp;", "&")];
    let text = entities.into_iter().fold(escaped.to_owned(), |text, (entity, letter)| text.replace(entity, letter));
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
