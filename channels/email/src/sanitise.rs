//! HTML that is safe to show or send: structure, emphasis, links, tables and the message's own pictures.
//!
//! Nothing is filtered in place. The result is written afresh from a [`Document`], whose element and attribute names come from fixed
//! lists, and every text and value is escaped. So it has no script, style, form or remote content, whatever the input was. Strokes
//! and colours are written as `<s>`, `<font color>` and `<mark data-color>`, with one of six colour names.

use crate::html::Parser;
use crate::html::{Document, Element, Hue, Image, Look, Node, after, is_blank};
use std::collections::BTreeSet;

const PICTURE_TYPES: [&str; 4] = ["image/png", "image/jpeg", "image/gif", "image/webp"];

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

pub(crate) fn sanitise(document: &Document, pictures: &[Option<Picture>]) -> Sanitised {
    let mut writer = Writer { pictures, out: Sanitised::default() };
    writer.children(&document.nodes, false);
    writer.out
}

struct Writer<'a> {
    pictures: &'a [Option<Picture>],
    out: Sanitised,
}

impl<'a> Writer<'a> {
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

    /// Neighbours that look alike share their marks.
    fn children(&mut self, nodes: &[Node], is_in_stroke: bool) {
        let is_written = |node: &&Node| match node {
            Node::Image(image) => !image.description.is_empty() || is_embedded(image) || self.own_picture(image).is_some(),
            _ => true,
        };
        let written: Vec<_> = nodes.iter().filter(is_written).collect();
        self.out.left_out += nodes.len() - written.len();
        for run in written.chunk_by(|a, b| a.look().is_struck == b.look().is_struck) {
            let is_struck = run[0].look().is_struck;
            let start = self.out.html.len();
            for alike in run.chunk_by(|a, b| a.look() == b.look()) {
                self.coloured(alike, alike[0].look());
            }
            if is_struck && !is_in_stroke {
                self.wrap(start, "<s>", "</s>");
            }
        }
    }

    fn coloured(&mut self, nodes: &[&Node], look: Look) {
        let start = self.out.html.len();
        for node in nodes {
            match node {
                Node::Text(text, _) => self.text(text),
                Node::Plain(text) => self.plain(text),
                Node::Image(image) => self.picture(image),
                Node::Element(element) => self.element(element),
            }
        }
        if let Some(colour) = look.fill.map(Hue::name) {
            self.wrap(start, &format!("<mark data-color=\"{colour}\">"), "</mark>");
        }
        if let Some(colour) = look.ink.map(Hue::name) {
            self.wrap(start, &format!("<font color=\"{colour}\">"), "</font>");
        }
    }

    /// Puts tags around what was written from `start` on, unless that is blank.
    fn wrap(&mut self, start: usize, open: &str, close: &str) {
        if !is_blank(&self.out.html[start..]) {
            self.out.html.insert_str(start, open);
            self.out.html.push_str(close);
        }
    }

    fn plain(&mut self, text: &str) {
        for (at, line) in text.split('\n').enumerate() {
            self.out.html.push_str(if at > 0 { "<br>\n" } else { "" });
            self.text(&line.replace('\r', "").replace("  ", " \u{a0}"));
        }
    }

    fn element(&mut self, element: &Element) {
        self.out.html.extend(["<", element.name]);
        element.attributes.iter().for_each(|(name, value)| self.attribute(name, value));
        self.out.html.push('>');
        if !matches!(element.name, "br" | "hr") {
            self.children(&element.children, element.is_struck);
            self.out.html.extend(["</", element.name, ">"]);
        }
    }

    fn own_picture(&self, image: &Image) -> Option<(usize, &'a Picture)> {
        let id = percent_encoding::percent_decode_str(after(&image.source, "cid:")?).decode_utf8_lossy();
        self.pictures.iter().enumerate().find_map(|(at, one)| Some((at, one.as_ref().filter(|one| one.content_id == id)?)))
    }

    fn picture(&mut self, image: &Image) {
        if let Some((at, picture)) = self.own_picture(image) {
            self.out.html.extend(["<img ", &picture.attribute]);
            self.out.shown.insert(at);
        } else if is_embedded(image) {
            self.out.html.push_str("<img");
            self.attribute("src", &image.source);
        } else {
            self.out.left_out += 1;
            return self.text(&image.description);
        }
        self.attribute("alt", &image.description);
        image.size.iter().for_each(|(name, value)| self.attribute(name, value));
        self.out.html.push('>');
    }
}

fn is_embedded(image: &Image) -> bool {
    PICTURE_TYPES.iter().any(|kind| after(&image.source, "data:").and_then(|rest| after(after(rest, kind)?, ";base64,")).is_some())
}

/// A web page as safe HTML, with the text that it hides until a click. None if it would cost too much to read.
pub fn sanitised(html: &str) -> Option<String> {
    with_logo(Parser::for_page(), html)
}

/// HTML as a reply would carry it, with one picture of its own that has the id `logo`. None if it would cost too much to read.
pub fn sanitised_mail(html: &str) -> Option<String> {
    with_logo(Parser::default(), html)
}

fn with_logo(mut parser: Parser, html: &str) -> Option<String> {
    let logo = Picture { content_id: "logo".into(), attribute: "src=\"cid:logo\"".into() };
    Some(sanitise(&parser.parse(html)?, &[Some(logo)]).html)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::html::Parser;

    fn clean(html: &str) -> String {
        let logo = Picture { content_id: "logo@a".into(), attribute: "data-part=\"2\"".into() };
        sanitise(&Parser::default().parse(html).expect("cheap"), &[None, Some(logo)]).html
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
        assert_eq!(deep, format!("{}退款{}", "<div>".repeat(100), "</div>".repeat(100)));
        assert!(Parser::default().parse(&format!("<b{}>", " a".repeat(100_000))).is_none());
        assert!(Parser::default().parse(&"<b a b c>x</b> ".repeat(10_000)).is_some());
    }
}
