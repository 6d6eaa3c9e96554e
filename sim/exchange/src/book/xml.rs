//! Small changes to the XML of a workbook's own parts, at their places and nowhere else.
//!
//! The text is walked once by a real parser, which says where the elements near the root begin and end; changes are then cut into the
//! text, so that everything else stays as the planner's program wrote it. It refuses to know what a workbook is.

use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};
use std::ops::Range;

/// An element at most two levels below the root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Element {
    /// Levels below the root, whose own is 0.
    pub depth: usize,
    /// Its name as written, with a prefix if it has one.
    pub name: String,
    pub attributes: Vec<(String, String)>,
    /// The tag that opens it.
    pub open: Range<usize>,
    /// Where the tag that closes it begins; the end of `open` for an element without content.
    pub close: usize,
}

impl Element {
    pub fn attribute(&self, name: &str) -> Option<&str> {
        let local = |key: &str| key.rsplit(':').next() == Some(name);
        self.attributes.iter().find(|(key, _)| local(key)).map(|(_, value)| value.as_str())
    }

    fn of(tag: &BytesStart<'_>, depth: usize, open: Range<usize>) -> Result<Self, String> {
        let mut attributes = Vec::new();
        for attribute in tag.attributes() {
            let attribute = attribute.map_err(|error| error.to_string())?;
            let value = unescape(&attribute.value).map_err(|error| error.to_string())?;
            attributes.push((attribute.key.as_ref().to_owned(), value.into_owned()));
        }
        Ok(Self { depth, name: tag.name().as_ref().to_owned(), attributes, close: open.end, open })
    }
}

/// The elements near the root, in the order of the text.
pub(super) fn elements(text: &str) -> Result<Vec<Element>, String> {
    let mut reader = Reader::from_str(text);
    let mut found: Vec<Element> = Vec::new();
    let mut inside: Vec<Option<usize>> = Vec::new();
    loop {
        let event = reader.read_event().map_err(|error| error.to_string())?;
        let end = usize::try_from(reader.buffer_position()).unwrap_or(usize::MAX).min(text.len());
        // No tag holds a second bracket, so the last one before its end is its own.
        let begin = text.get(..end).and_then(|before| before.rfind('<')).unwrap_or(end);
        match event {
            Event::Start(tag) => {
                let near = inside.len() <= 2;
                if near {
                    found.push(Element::of(&tag, inside.len(), begin..end)?);
                }
                inside.push(near.then(|| found.len() - 1));
            }
            Event::Empty(tag) if inside.len() <= 2 => found.push(Element::of(&tag, inside.len(), begin..end)?),
            Event::End(_) => {
                if let Some(element) = inside.pop().flatten().and_then(|at| found.get_mut(at)) {
                    element.close = begin;
                }
            }
            Event::Eof if inside.is_empty() => return Ok(found),
            Event::Eof => return Err("the XML ends inside an element".into()),
            _ => {}
        }
    }
}

/// Changes to one text.
#[derive(Debug, Default)]
pub(super) struct Changes(Vec<(Range<usize>, String)>);

impl Changes {
    pub fn put(&mut self, at: usize, text: String) {
        self.0.push((at..at, text));
    }

    pub fn replace(&mut self, range: Range<usize>, text: String) {
        self.0.push((range, text));
    }

    /// Sets an attribute in an element's tag.
    pub fn attribute(&mut self, text: &str, element: &Element, name: &str, value: &str) {
        let tag = &text[element.open.clone()];
        let known = tag.find(&format!(" {name}=")).and_then(|at| {
            let from = at + name.len() + 2;
            let quote = tag[from..].chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
            let length = tag[from + 1..].find(quote)?;
            Some(element.open.start + from + 1..element.open.start + from + 1 + length)
        });
        match known {
            Some(range) => self.replace(range, value.to_owned()),
            None => self.put(element.open.start + 1 + element.name.len(), format!(" {name}=\"{value}\"")),
        }
    }

    /// The text with all changes made.
    pub fn made(mut self, text: &str) -> String {
        self.0.sort_by_key(|(range, _)| (range.start, range.end));
        let (mut changed, mut from) = (String::with_capacity(text.len()), 0);
        for (range, new) in self.0 {
            changed.push_str(text.get(from..range.start).unwrap_or_default());
            changed.push_str(&new);
            from = range.end.max(from);
        }
        changed.push_str(text.get(from..).unwrap_or_default());
        changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_stand_at_their_places() {
        let text = "<?xml version=\"1.0\"?>\n<a x='1'><b count=\"2\"><c>&lt;</c><c/></b>tail<d/></a>";
        let found = elements(text).expect("XML");
        let names: Vec<(usize, &str)> = found.iter().map(|element| (element.depth, element.name.as_str())).collect();
        assert_eq!(names, [(0, "a"), (1, "b"), (2, "c"), (2, "c"), (1, "d")]);
        let mut changes = Changes::default();
        changes.attribute(text, &found[1], "count", "3");
        changes.put(found[1].close, "<c>new</c>".into());
        changes.attribute(text, &found[4], "y", "z");
        assert_eq!(
            changes.made(text),
            text.replace("\"2\"", "\"3\"").replace("</b>", "<c>new</c></b>").replace("<d/>", "<d y=\"z\"/>")
        );
        for broken in ["<a>", "<a><b></a>", "<a", "</a>"] {
            assert!(elements(broken).is_err(), "{broken}");
        }
    }
}
