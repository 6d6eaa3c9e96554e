//! HTML as plain text, at a bounded cost. Nothing in it is run or fetched.

/// The layout's cost grows with the square of the depth, so deeper or longer documents only have their tags stripped.
const DEPTH_MAX: usize = 100;
const TAGS_MAX: usize = 5_000;
const BYTES_MAX: usize = 1 << 20;
/// Wide enough that the desk, not the layout, breaks lines.
const COLUMNS: usize = 4_000;

/// Converts the HTML parts of one message, which share the limits.
#[derive(Default)]
pub struct Converter {
    tags: usize,
    bytes: usize,
}

impl Converter {
    pub fn text(&mut self, html: &str) -> String {
        self.tags += html.matches('<').count();
        self.bytes += html.len();
        let layout = html2text::config::plain_no_decorate().raw_mode(true).link_footnotes(true).allow_width_overflow();
        let is_cheap = self.tags <= TAGS_MAX && self.bytes <= BYTES_MAX && depth(html) <= DEPTH_MAX;
        let text = is_cheap.then(|| layout.string_from_read(html.as_bytes(), COLUMNS).ok()).flatten();
        text.unwrap_or_else(|| mail_parser::decoders::html::html_to_text(html))
    }
}

/// An estimate of the deepest nesting.
fn depth(html: &str) -> usize {
    let (mut open, mut deepest) = (Vec::new(), 0);
    for tag in html.split('<').skip(1) {
        let name =
            tag.trim_start_matches('/').split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap_or_default().to_lowercase();
        if tag.starts_with('/') {
            open.truncate(open.iter().rposition(|own| *own == name).unwrap_or(open.len()));
        } else if !["", "br", "hr", "img", "meta", "link", "col", "p", "li"].contains(&name.as_str()) {
            open.push(name);
            deepest = deepest.max(open.len());
        }
    }
    deepest
}

/// `text` as HTML that shows exactly that.
pub fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('\n', "<br>\n").replace("  ", " &nbsp;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_links_survive_and_deep_documents_are_still_read() {
        let text = Converter::default().text("<div>See <a href=\"https://a.example/x\">this</a></div><blockquote>old</blockquote>");
        assert!(text.contains("\n> old") && text.contains("https://a.example/x"), "{text}");
        for tag in ["<div>", "<blockquote>", "<table><tr><td>"] {
            assert!(Converter::default().text(&format!("{}退款", tag.repeat(20_000))).contains("退款"));
        }
    }
}
