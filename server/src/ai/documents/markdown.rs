//! Markdown as headings and plain paragraphs.

use super::{add_link, break_line, html, item_mark};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use std::mem::take;
use tidegate_answers::internal::Splitter;

/// Returns the title of its front matter.
pub(super) fn read(markdown: &str, splitter: &mut Splitter) -> Result<Option<String>, String> {
    let (mut text, mut title, mut link) = (String::new(), None, String::new());
    // The next number of each open list.
    let mut lists: Vec<Option<u64>> = Vec::new();
    for event in Parser::new_ext(markdown, Options::ENABLE_TABLES | Options::ENABLE_YAML_STYLE_METADATA_BLOCKS) {
        match event {
            Event::Text(part) | Event::Code(part) | Event::Html(part) => text.push_str(&part),
            Event::SoftBreak => break_line(&mut text),
            Event::HardBreak | Event::Start(Tag::CodeBlock(_)) => text.push('\n'),
            Event::InlineHtml(tag) if tag.starts_with("<br") => text.push(' '),
            Event::Start(Tag::Link { dest_url, .. }) => link = dest_url.into_string(),
            Event::End(TagEnd::Link) => add_link(&mut text, &link),
            Event::Start(Tag::TableCell) if !text.is_empty() => text.push_str(" | "),
            Event::Start(Tag::List(first)) => {
                splitter.paragraph(&take(&mut text));
                lists.push(first);
            }
            Event::End(TagEnd::List(_)) => _ = lists.pop(),
            Event::Start(Tag::Item) => text = item_mark(&mut lists),
            Event::End(TagEnd::Heading(level)) => splitter.heading(level as u8, &take(&mut text)),
            Event::End(TagEnd::HtmlBlock) => _ = html::read(&take(&mut text), splitter)?,
            Event::End(TagEnd::MetadataBlock(_)) if markdown.starts_with("---") && title.is_none() => {
                let given = text.lines().find_map(|line| line.strip_prefix("title:")).unwrap_or_default();
                title = Some(given.trim_matches([' ', '"', '\'']).to_owned());
                text.clear();
            }
            // Anywhere but at the top, what looks like front matter is text between two rules.
            Event::End(
                TagEnd::Paragraph
                | TagEnd::Item
                | TagEnd::CodeBlock
                | TagEnd::TableHead
                | TagEnd::TableRow
                | TagEnd::MetadataBlock(_),
            ) => {
                splitter.paragraph(&take(&mut text));
            }
            _ => {}
        }
    }
    Ok(title)
}
