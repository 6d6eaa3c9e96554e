//! Renders the Markdown of AI agents' messages for a channel.
//!
//! Many answers are plain text that only looks like Markdown, so whatever is not recognised stays as typed, line by line. Links and
//! code follow CommonMark. Emphasis does not: those rules would eat the stars of `2*3*4`, and miss `**运费：**10元`.
//! The pages have the same rules in `console/app/transcript/markdown.tsx`; both are tested against `tests/markdown.json`.

use pulldown_cmark::{Event, LinkType, Parser, Tag};
use std::collections::BTreeMap;

/// What an AI agent puts before its first line.
const LABELS: [&str; 2] = ["[Assistant] ", "【智能助手】"];
const ESCAPABLE: [char; 6] = ['*', '_', '~', '`', '[', ']'];

/// What a channel can show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Markup {
    /// No marks, and each link's address after its label.
    Plain,
    /// As plain text, with WhatsApp's marks.
    WhatsApp,
    /// A fragment that loads nothing and contains none of the message's own HTML.
    Html,
    /// Only what can be read aloud.
    Speech,
}

/// A link, a code span, an escape, a run of marks, or one character.
struct Token<'a> {
    source: &'a str,
    rendered: String,
}

impl Markup {
    fn text(self, text: &str) -> String {
        if self != Self::Html {
            return text.to_owned();
        }
        text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
    }

    /// Rendered text in the style of a Markdown mark.
    fn styled(self, mark: &str, inner: &str) -> String {
        let (tag, own) = match mark {
            "***" => return self.styled("**", &self.styled("*", inner)),
            "**" => ("strong", "*"),
            "~~" => ("s", "~"),
            "`" | "```" => ("code", mark),
            _ => ("em", "_"),
        };
        match self {
            Self::Html => format!("<{tag}>{inner}</{tag}>"),
            Self::WhatsApp => format!("{own}{inner}{own}"),
            // Without its marks, a struck price would read as a valid one.
            Self::Plain if mark == "~~" => format!("~~{inner}~~"),
            Self::Speech if mark == "~~" => String::new(),
            Self::Plain | Self::Speech => inner.to_owned(),
        }
    }

    /// None for an address that is not safe to link to.
    fn link(self, label: &str, address: &str) -> Option<String> {
        let direct = ["mailto:", "tel:"].iter().find_map(|scheme| address.strip_prefix(scheme));
        let shown = direct.or_else(|| host(address).map(|_| address))?;
        let is_bare = label.is_empty() || label == shown;
        let label = if is_bare { self.text(shown) } else { inline(label, self) };
        Some(match self {
            // A label that may be an address must not hide the real one.
            Self::Html if !is_bare && label.contains('.') => format!("{label} ({})", self.link("", address)?),
            Self::Html => format!("<a href=\"{}\">{label}</a>", self.text(address)),
            // Apps would take a bracket or a Chinese letter that touches the address for a part of it.
            Self::Plain | Self::WhatsApp if !is_bare => format!("{label} ( {shown} )"),
            _ => label,
        })
    }
}

/// An AI agent's message as a channel shows it.
pub fn render_markdown(text: &str, markup: Markup) -> String {
    let label = LABELS.into_iter().find(|label| text.starts_with(label)).unwrap_or_default();
    let lines: Vec<_> = text[label.len()..].split('\n').map(|line| line.trim_end_matches('\r')).collect();
    let has_list = lines.iter().filter_map(|line| bullet(line)).count() > 1;
    let (mut rest, mut rendered) = (lines.as_slice(), Vec::new());
    while let Some((line, after)) = rest.split_first() {
        rest = after;
        let is_fence = line.trim().strip_prefix("```").is_some_and(|language| !language.contains('`'));
        let fenced = is_fence.then(|| after.iter().position(|line| line.trim() == "```")).flatten();
        rendered.push(if let Some(count) = fenced.filter(|count| *count > 0) {
            rest = &after[count + 1..];
            markup.styled("```", &markup.text(&after[..count].join("\n")))
        } else if let Some(title) = heading(line, after.is_empty()) {
            let title = inline(title, markup);
            if line.contains("**") { title } else { markup.styled("**", &title) }
        } else {
            match (bullet(line).filter(|_| has_list), markup) {
                (Some((indent, point)), Markup::Html) => format!("{indent}• {}", inline(point, markup)),
                (Some((_, point)), Markup::Speech) => inline(point, markup),
                _ => inline(line, markup),
            }
        });
    }
    let whole = format!("{label}{}", rendered.join("\n"));
    match markup {
        Markup::Html => whole.replace('\n', "<br>\n").replace("  ", " &nbsp;"),
        Markup::Speech => with_hosts_only(&whole).replace('|', ","),
        Markup::Plain | Markup::WhatsApp => whole,
    }
}

/// The indentation and the text of a line with a bullet.
fn bullet(line: &str) -> Option<(&str, &str)> {
    let (indent, rest) = line.split_at(line.len() - line.trim_start().len());
    Some((indent, rest.strip_prefix(['-', '*'])?.strip_prefix(' ')?))
}

/// One `#` may also be a key or stand for "number", so it needs a title that is no sentence, and something below it.
fn heading(line: &str, is_last: bool) -> Option<&str> {
    let (marks, title) = line.split_once(' ')?;
    let title = title.trim();
    let is_prose = is_last
        || title.starts_with(|first: char| first.is_ascii_lowercase() || first.is_ascii_digit())
        || title.ends_with(['.', '。']);
    let is_marked = (1 + usize::from(is_prose)..=6).contains(&marks.len()) && marks.bytes().all(|mark| mark == b'#');
    (is_marked && !title.is_empty()).then_some(title)
}

/// The host of a web address, unless it has a user name or may imitate another.
fn host(address: &str) -> Option<&str> {
    let rest = address.strip_prefix("https://").or_else(|| address.strip_prefix("http://"))?;
    let is_plain = |sign: char| sign.is_ascii_alphanumeric() || "_.:-".contains(sign);
    rest.split(['/', '?', '#']).next().filter(|host| !host.is_empty() && host.chars().all(is_plain))
}

fn with_hosts_only(mut text: &str) -> String {
    let mut spoken = String::new();
    while let Some(at) = text.find("http") {
        let word = text[at..].split(|sign: char| !sign.is_ascii_graphic()).next().unwrap_or_default();
        let address = word.trim_end_matches(['.', ',', ';', '!', '?', ')']);
        spoken.extend([&text[..at], host(address).unwrap_or(address)]);
        text = &text[at + address.len()..];
    }
    spoken + text
}

/// The links, pictures and code spans of a line, by their offsets. A picture becomes a link to it.
fn spans(line: &str, markup: Markup) -> BTreeMap<usize, Token<'_>> {
    // Makes any line a paragraph.
    const LEAD: &str = "x ";
    let paragraph = format!("{LEAD}{line}");
    let found = Parser::new(&paragraph).into_offset_iter().filter_map(|(event, range)| {
        let start = range.start.checked_sub(LEAD.len())?;
        let source = line.get(start..range.end - LEAD.len())?;
        let rendered = match event {
            // In a word, a backtick stands for an apostrophe.
            Event::Code(code) if !line[..start].ends_with(|before: char| before.is_ascii_alphanumeric()) => {
                markup.styled("`", &markup.text(&code))
            }
            Event::Start(Tag::Link { link_type: LinkType::Autolink, dest_url, .. }) => markup.link("", &dest_url)?,
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                // An address with escapes or entities is not the one that was checked against the allowed hosts.
                let (label, _) = source.split_once('[')?.1.split_once("](").filter(|(_, rest)| rest.starts_with(&*dest_url))?;
                markup.link(label, &dest_url)?
            }
            _ => return None,
        };
        Some((start, Token { source, rendered }))
    });
    found.collect()
}

fn inline(line: &str, markup: Markup) -> String {
    let (mut spans, mut tokens, mut rest) = (spans(line, markup), Vec::new(), line);
    while let Some(first) = rest.chars().next() {
        let (start, end) = match first {
            '\\' if rest[1..].starts_with(ESCAPABLE) => (1, 2),
            '*' | '_' | '~' => (0, rest.len() - rest.trim_start_matches(first).len()),
            _ => (0, first.len_utf8()),
        };
        let span = spans.remove(&(line.len() - rest.len()));
        let token = span.unwrap_or_else(|| Token { source: &rest[..end], rendered: markup.text(&rest[start..end]) });
        rest = &rest[token.source.len()..];
        tokens.push(token);
    }
    emphasised(&tokens, markup)
}

fn emphasised(tokens: &[Token<'_>], markup: Markup) -> String {
    let (mut text, mut at) = (String::new(), 0);
    while let Some(token) = tokens.get(at) {
        if let Some(close) = closing(tokens, at) {
            text += &markup.styled(token.source, &emphasised(&tokens[at + 1..close], markup));
            at = close;
        } else {
            text += &token.rendered;
        }
        at += 1;
    }
    text
}

/// Where the emphasis ends that the token at `open` begins, if it begins one.
fn closing(tokens: &[Token<'_>], open: usize) -> Option<usize> {
    let mark = Some(tokens[open].source).filter(|mark| ["*", "_", "**", "***", "~~"].contains(mark))?;
    let close = (open + 1..tokens.len()).find(|at| tokens[*at].source == mark)?;
    let sign = |at: usize| tokens.get(at).and_then(|token| token.source.chars().next()).unwrap_or(' ');
    let [before, first, last, after] = [open.wrapping_sub(1), open + 1, close - 1, close + 1].map(sign);
    let has_words = tokens[open + 1..close].iter().any(|token| token.source.contains(char::is_alphanumeric));
    let is_apart = if mark.starts_with("**") {
        let is_in_word =
            (before.is_ascii_alphanumeric() && first.is_ascii()) || (last.is_ascii_alphanumeric() && after.is_ascii_alphanumeric());
        !is_in_word && !",.;:/@)，。、；：）".contains(first)
    } else {
        let is_start = if before.is_ascii() { " \t(".contains(before) } else { !before.is_alphanumeric() };
        is_start && !after.is_alphanumeric() && (mark == "~~" || first.is_alphabetic() || first == '[')
    };
    (is_apart && has_words && !first.is_whitespace() && !last.is_whitespace()).then_some(close)
}
