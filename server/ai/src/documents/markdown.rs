//! Markdown as headings and plain paragraphs.

use super::{add_link, break_line, html, item_mark};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use std::mem::take;
use std::ops::Range;
use tidegate_answers::Splitter;

/// Returns the title of its front matter.
pub(super) fn read(markdown: &str, splitter: &mut Splitter) -> Result<Option<String>, String> {
    let (mut text, mut title, mut link) = (String::new(), None, String::new());
    let mut header = String::new();
    // The next number of each open list.
    let mut lists: Vec<Option<u64>> = Vec::new();
    let (mut boundaries, mut is_first_cell) = (html::Boundaries::default(), true);
    for (event, range) in
        Parser::new_ext(markdown, Options::ENABLE_TABLES | Options::ENABLE_YAML_STYLE_METADATA_BLOCKS).into_offset_iter()
    {
        match event {
            Event::Text(part) | Event::Html(part) => text.push_str(&part),
            Event::Code(part) => text.extend([html::BOUNDARY].into_iter().chain(part.chars()).chain([html::BOUNDARY])),
            Event::Start(Tag::Emphasis) | Event::End(TagEnd::Emphasis) => text.push_str(literal_stars(markdown, range, "*")),
            Event::Start(Tag::Strong) | Event::End(TagEnd::Strong) => text.push_str(literal_stars(markdown, range, "**")),
            Event::SoftBreak => break_line(&mut text),
            Event::HardBreak | Event::Start(Tag::CodeBlock(_)) => text.push('\n'),
            Event::InlineHtml(tag) => {
                let name = html::name_of(&tag[1..]);
                text.extend(if name == "br" { Some(' ') } else { boundaries.at(&tag[1..]) });
                html::add_format(&mut text, &name, &markdown[range.end..]);
            }
            Event::Start(Tag::Link { dest_url, .. }) => {
                link = dest_url.into_string();
                text.push(html::BOUNDARY);
            }
            Event::End(TagEnd::Link) => {
                add_link(&mut text, &link);
                text.push(html::BOUNDARY);
            }
            Event::Start(Tag::Image { .. }) | Event::End(TagEnd::Image) => text.push(html::BOUNDARY),
            Event::Start(Tag::TableHead | Tag::TableRow) => is_first_cell = true,
            Event::Start(Tag::TableCell) => text.push_str(if take(&mut is_first_cell) { "" } else { " | " }),
            Event::End(TagEnd::TableHead) => {
                header = html::separated(&take(&mut text));
                splitter.paragraph(&header);
            }
            Event::End(TagEnd::TableRow) => splitter.row(&header, &html::separated(&take(&mut text))),
            Event::Start(Tag::List(first)) => {
                splitter.paragraph(&html::separated(&take(&mut text)));
                lists.push(first);
            }
            Event::End(TagEnd::List(_)) => _ = lists.pop(),
            Event::Start(Tag::Item) => {
                // Only a list that repeats "1." is renumbered.
                let written =
                    markdown[range].trim_start().split(['.', ')', ' ']).next().and_then(|number| number.parse::<u32>().ok());
                if let (Some(Some(next)), Some(written @ 2..)) = (lists.last_mut(), written) {
                    *next = written.into();
                }
                text = item_mark(&mut lists);
            }
            Event::End(TagEnd::Heading(level)) => splitter.heading(level as u8, &html::separated(&take(&mut text))),
            Event::End(TagEnd::HtmlBlock) => _ = html::read(&take(&mut text), splitter)?,
            Event::End(TagEnd::MetadataBlock(_)) if markdown.starts_with("---") && title.is_none() => {
                let given = text.lines().find_map(|line| line.strip_prefix("title:")).unwrap_or_default();
                title = Some(given.trim_matches([' ', '"', '\'']).to_owned());
                text.clear();
            }
            // Anywhere but at the top, what looks like front matter is text between two rules.
            Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::CodeBlock | TagEnd::MetadataBlock(_)) => {
                splitter.paragraph(&html::separated(&take(&mut text)));
            }
            _ => {}
        }
    }
    Ok(title)
}

/// The stars around `range` if they may be part of a size, a product, a masked number or a dialling code.
fn literal_stars(markdown: &str, range: Range<usize>, stars: &'static str) -> &'static str {
    let is_literal = |at: usize| {
        let before = markdown[..at].chars().rev().take(32).find(|letter| *letter != '*').unwrap_or(' ');
        let after = markdown[at..].chars().take(32).find(|letter| *letter != '*').unwrap_or(' ');
        let keys = [before, after].into_iter().filter(|letter| letter.is_numeric() || *letter == '#').count();
        keys == 2 || (stars == "*" && (keys == 1 || (before.is_alphabetic() && after.is_alphabetic())))
    };
    if markdown[range.start..].starts_with('*') && (is_literal(range.start) || is_literal(range.end)) { stars } else { "" }
}
