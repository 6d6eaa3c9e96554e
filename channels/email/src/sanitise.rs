//! HTML that is safe to show or send: structure, emphasis, links, tables and the message's own pictures.
//!
//! Nothing is filtered in place. The result is written afresh from a browser's tokens: element and attribute names come from the
//! lists here, and every text and value is escaped. So it has no script, style, form or remote content, whatever the input was.

use html5ever::tendril::StrTendril;
use html5ever::tokenizer::states::RawKind;
use html5ever::tokenizer::{BufferQueue, Tag, TagKind, Token, TokenSink, TokenSinkResult, Tokenizer, TokenizerOpts};
use std::cell::RefCell;
use std::collections::BTreeSet;

const ELEMENTS: &str = "a b blockquote br caption code dd del div dl dt em h1 h2 h3 h4 h5 h6 hr i ins li ol p pre s small span \
                        strong sub sup table tbody td tfoot th thead tr u ul";
const LINK_SCHEMES: [&str; 4] = ["https://", "http://", "mailto:", "tel:"];
const PICTURE_TYPES: [&str; 4] = ["image/png", "image/jpeg", "image/gif", "image/webp"];
/// Deeper elements are left out; their text stays.
const DEPTH_MAX: usize = 100;
/// The tokeniser compares each attribute of a tag with all before it. This bounds those comparisons for one document.
const COMPARISONS_MAX: usize = 200_000_000;
const CHUNK_BYTES: usize = 4_096;

/// A picture that the document may show.
pub(crate) struct Picture {
    /// What follows `cid:` in the document.
    pub content_id: String,
    /// The attribute that names it in the result, such as `data-part="2"`.
    pub attribute: String,
}

/// A sanitised document.
#[derive(Default)]
pub(crate) struct Sanitised {
    pub html: String,
    /// The indexes of the pictures that it shows.
    pub shown: BTreeSet<usize>,
    /// Pictures that are not part of the message. Their descriptions stand in their place.
    pub left_out: usize,
}

/// The media type of a picture that is safe to show, judged by its bytes.
pub(crate) fn picture_type(bytes: &[u8]) -> Option<&'static str> {
    infer::get(bytes).map(|kind| kind.mime_type()).filter(|kind| PICTURE_TYPES.contains(kind))
}

/// None if it would cost too much to read.
pub(crate) fn sanitise(mut html: &str, pictures: &[Option<Picture>]) -> Option<Sanitised> {
    let writer = Writer { pictures, out: Sanitised::default(), open: Vec::new(), is_skipping: false, pending: 0 };
    let (tokenizer, input) = (Tokenizer::new(Sink(RefCell::new(writer)), TokenizerOpts::default()), BufferQueue::default());
    let mut comparisons = 0;
    while !html.is_empty() {
        let (chunk, rest) = html.split_at(html.floor_char_boundary(CHUNK_BYTES));
        let separators = chunk.bytes().filter(|byte| byte.is_ascii_whitespace() || b"/\"'".contains(byte)).count();
        let pending = {
            let mut writer = tokenizer.sink.0.borrow_mut();
            writer.pending += separators;
            writer.pending
        };
        comparisons += (pending - separators) * separators;
        if comparisons > COMPARISONS_MAX {
            return None;
        }
        input.push_back(StrTendril::from_slice(chunk));
        // The sink never pauses the tokeniser.
        let _done = tokenizer.feed(&input);
        html = rest;
    }
    tokenizer.end();
    let mut writer = tokenizer.sink.0.borrow_mut();
    writer.close_to(0);
    Some(std::mem::take(&mut writer.out))
}

struct Sink<'a>(RefCell<Writer<'a>>);

struct Writer<'a> {
    pictures: &'a [Option<Picture>],
    out: Sanitised,
    open: Vec<&'static str>,
    /// Inside a script, a style sheet or the like.
    is_skipping: bool,
    /// An upper estimate of the attributes of the tag that is being read.
    pending: usize,
}

impl TokenSink for Sink<'_> {
    type Handle = ();

    fn process_token(&self, token: Token, _line: u64) -> TokenSinkResult<()> {
        let mut writer = self.0.borrow_mut();
        if !matches!(token, Token::ParseError(_)) {
            writer.pending = 0;
        }
        match token {
            Token::CharacterTokens(text) if !writer.is_skipping => writer.text(&text),
            Token::TagToken(tag) if tag.kind == TagKind::EndTag => writer.end(&tag),
            Token::TagToken(tag) => match &*tag.name {
                "script" | "style" | "title" | "iframe" | "noembed" | "noframes" if !tag.self_closing => {
                    writer.is_skipping = true;
                    return TokenSinkResult::RawData(RawKind::Rawtext);
                }
                "img" => writer.picture(&tag),
                _ => writer.start(&tag),
            },
            _ => {}
        }
        TokenSinkResult::Continue
    }
}

fn element(tag: &Tag) -> Option<&'static str> {
    match &*tag.name {
        "center" | "section" | "article" | "header" | "footer" | "address" | "figure" => Some("div"),
        "strike" => Some("s"),
        name => ELEMENTS.split(' ').find(|allowed| *allowed == name),
    }
}

fn value<'a>(tag: &'a Tag, name: &str) -> Option<&'a str> {
    tag.attrs.iter().find(|attribute| &*attribute.name.local == name).map(|attribute| attribute.value.trim())
}

/// What follows `prefix`, whatever its case.
fn after<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    text.split_at_checked(prefix.len()).filter(|(start, _)| start.eq_ignore_ascii_case(prefix)).map(|(_, rest)| rest)
}

impl Writer<'_> {
    fn text(&mut self, text: &str) {
        for c in text.chars() {
            match c {
                '&' => self.out.html.push_str("&amp;"),
                '<' => self.out.html.push_str("&lt;"),
                '>' => self.out.html.push_str("&gt;"),
                '"' => self.out.html.push_str("&quot;"),
                // A parser would turn the first into a line feed, and may drop the second.
                '\r' => self.out.html.push_str("&#13;"),
                '\u{feff}' => self.out.html.push_str("&#65279;"),
                c => self.out.html.push(c),
            }
        }
    }

    fn attribute(&mut self, name: &'static str, value: &str) {
        self.out.html.extend([" ", name, "=\""]);
        self.text(value);
        self.out.html.push('"');
    }

    fn numbers(&mut self, tag: &Tag, names: &[&'static str], most: u16) {
        for name in names {
            if let Some(number) = value(tag, name).and_then(|text| text.parse::<u16>().ok()) {
                self.attribute(name, &number.min(most).to_string());
            }
        }
    }

    fn start(&mut self, tag: &Tag) {
        let Some(name) = element(tag) else { return };
        // These need no end tag before the next of their kind.
        let ends: &[&str] = match name {
            "p" => &["p"],
            "li" => &["li", "p"],
            "dd" | "dt" => &["dd", "dt", "p"],
            "td" | "th" => &["td", "th", "p"],
            "tr" => &["tr", "td", "th", "p"],
            _ => &[],
        };
        self.close_to(self.open.iter().rposition(|open| !ends.contains(open)).map_or(0, |at| at + 1));
        let is_void = matches!(name, "br" | "hr");
        if !is_void && self.open.len() >= DEPTH_MAX {
            return;
        }
        self.out.html.extend(["<", name]);
        match name {
            "a" => {
                if let Some(url) = value(tag, "href").filter(|url| LINK_SCHEMES.iter().any(|scheme| after(url, scheme).is_some())) {
                    self.attribute("href", url);
                    self.attribute("rel", "noopener noreferrer");
                }
            }
            "td" | "th" => self.numbers(tag, &["colspan", "rowspan"], 100),
            "ol" => self.numbers(tag, &["start"], u16::MAX),
            _ => {}
        }
        if let Some(direction) = value(tag, "dir").filter(|direction| ["ltr", "rtl", "auto"].contains(direction)) {
            self.attribute("dir", direction);
        }
        self.out.html.push('>');
        self.open.extend((!is_void).then_some(name));
    }

    fn end(&mut self, tag: &Tag) {
        self.is_skipping = false;
        if let Some(at) = element(tag).and_then(|name| self.open.iter().rposition(|open| *open == name)) {
            self.close_to(at);
        }
    }

    fn close_to(&mut self, depth: usize) {
        for name in self.open.drain(depth..).rev() {
            self.out.html.extend(["</", name, ">"]);
        }
    }

    fn picture(&mut self, tag: &Tag) {
        let (source, description) = (value(tag, "src").unwrap_or_default(), value(tag, "alt").unwrap_or_default());
        let id = after(source, "cid:").map(|id| percent_encoding::percent_decode_str(id).decode_utf8_lossy());
        let pictures = self.pictures;
        let own = id.and_then(|id| {
            pictures.iter().enumerate().find_map(|(at, one)| Some((at, one.as_ref().filter(|one| one.content_id == id)?)))
        });
        let is_embedded = |kind: &&str| after(source, "data:").and_then(|rest| after(after(rest, kind)?, ";base64,")).is_some();
        if let Some((at, picture)) = own {
            self.out.html.extend(["<img ", &picture.attribute]);
            self.out.shown.insert(at);
        } else if PICTURE_TYPES.iter().any(is_embedded) {
            self.out.html.push_str("<img");
            self.attribute("src", source);
        } else {
            self.out.left_out += 1;
            return self.text(description);
        }
        self.attribute("alt", description);
        self.numbers(tag, &["width", "height"], 4_000);
        self.out.html.push('>');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clean(html: &str) -> String {
        let logo = Picture { content_id: "logo@a".into(), attribute: "data-part=\"2\"".into() };
        sanitise(html, &[None, Some(logo)]).expect("cheap").html
    }

    #[test]
    fn tables_links_and_own_pictures_stay() {
        for (html, expected) in [
            (
                "<TABLE border=1><tr><td colspan=2>a<td>b<tr><th>退款</table>",
                "<table><tr><td colspan=\"2\">a</td><td>b</td></tr><tr><th>退款</th></tr></table>",
            ),
            (
                "<p>a<img src='CID:logo%40a' width=9 alt='\"'><p>b",
                "<p>a<img data-part=\"2\" alt=\"&quot;\" width=\"9\"></p><p>b</p>",
            ),
            ("<a href='https://a.example/?a&amp;b'>x", "<a href=\"https://a.example/?a&amp;b\" rel=\"noopener noreferrer\">x</a>"),
            ("<img src='data:image/png;base64,AA=='>", "<img src=\"data:image/png;base64,AA==\" alt=\"\">"),
            ("<style>p { a: '<b>' }</style><title/>1 &lt; 2</div>", "1 &lt; 2"),
        ] {
            assert_eq!(clean(html), expected);
        }
    }

    #[test]
    fn nothing_runs_or_loads() {
        for (html, expected) in [
            ("<script>a('<b>')</script>x<script>never ends", "x"),
            ("<b onclick=a() style='background:url(//t.example)' class=c id=d>x", "<b>x</b>"),
            ("<img src=https://t.example/a alt='<i>' onerror=a()><img src=cid:other srcset=//t.example>", "&lt;i&gt;"),
            ("<img src='data:image/svg+xml;base64,AA=='>", ""),
            ("<a href=' java&#115;cript:a()'>x</a><a href=/v1/status>y</a>", "<a>x</a><a>y</a>"),
            ("<link href=//t.example><base href=//t.example><meta http-equiv=refresh><form><input><video poster=a>", ""),
            ("<svg><style><img src=a onerror=a()></style><image href=a /></svg><!--<b>-->", ""),
            ("<noscript><p title='</noscript><img src=a onerror=a()>'>", "<p></p>"),
            ("<table background=//t.example><td colspan='1\" onclick=\"a()'>", "<table><td></td></table>"),
        ] {
            assert_eq!(clean(html), expected);
        }
    }

    #[test]
    fn depth_and_cost_are_bounded() {
        let deep = clean(&format!("{}退款", "<div>".repeat(20_000)));
        assert_eq!(deep, format!("{}退款{}", "<div>".repeat(DEPTH_MAX), "</div>".repeat(DEPTH_MAX)));
        assert!(sanitise(&format!("<b{}>", " a".repeat(100_000)), &[]).is_none());
        assert!(sanitise(&"<b a b c>x</b> ".repeat(10_000), &[]).is_some());
    }
}
