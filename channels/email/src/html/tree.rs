//! Nests tokens into a [`Document`] of harmless elements and visible text.
//!
//! Missing and misplaced end tags are repaired much as a browser repairs them, since they decide how far a style reaches.
//! `html5ever`'s own tree builder is not used: its cost grows with the square of the depth, which it cannot limit.

use super::style::{Declared, Look, Sheet, Style};
use super::tokens::attribute;
use super::{after, is_blank};
use html5ever::LocalName;
use html5ever::tokenizer::Tag;

const BLOCKS: [&str; 24] = [
    "div",
    "p",
    "td",
    "tr",
    "table",
    "tbody",
    "li",
    "blockquote",
    "caption",
    "dd",
    "dl",
    "dt",
    "h1",
    "h2",
    "h3",
    "h4",
    "h5",
    "h6",
    "ol",
    "pre",
    "tfoot",
    "th",
    "thead",
    "ul",
];
const INLINES: [&str; 11] = ["a", "b", "code", "em", "i", "ins", "small", "strong", "sub", "sup", "u"];
const LINK_SCHEMES: [&str; 4] = ["https://", "http://", "mailto:", "tel:"];
/// Deeper elements are left out; their text and its style stay.
const DEPTH_MAX: usize = 100;
/// Most open tags that are remembered, with those that are left out.
const FRAMES_MAX: usize = 2 * DEPTH_MAX;

/// What a reader sees of some HTML.
#[derive(Clone, Debug, Default)]
pub(crate) struct Document {
    pub nodes: Vec<Node>,
    pub source_bytes: usize,
}

#[derive(Clone, Debug)]
pub(crate) enum Node {
    Text(String, Look),
    /// A plain-text part of the same message.
    Plain(String),
    Image(Box<Image>),
    Element(Element),
}

/// Its name and the names of its attributes come from this module, never from the sender.
#[derive(Clone, Debug, Default)]
pub(crate) struct Element {
    pub name: &'static str,
    pub attributes: Vec<(&'static str, String)>,
    pub children: Vec<Node>,
    /// It is part of a line, and struck out as a whole.
    pub is_struck: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Image {
    /// As the sender wrote it.
    pub source: String,
    pub description: String,
    pub size: Vec<(&'static str, String)>,
    pub look: Look,
}

/// How an element nests.
#[derive(Clone, Copy, PartialEq)]
enum Role {
    Inline,
    Block,
    Paragraph,
    List,
    Item,
    Table,
    RowGroup,
    Row,
    Cell,
}

/// An open tag.
struct Frame {
    /// None once its end tag has come, while blocks inside it are still open.
    tag: Option<LocalName>,
    role: Role,
    declared: Declared,
    style: Style,
    /// It has an element in the tree.
    is_kept: bool,
}

pub(super) struct Builder {
    sheet: Sheet,
    keeps_hidden: bool,
    frames: Vec<Frame>,
    /// The elements of the kept frames.
    open: Vec<Element>,
    nodes: Vec<Node>,
    /// A block that was too deep has begun or ended since the last text.
    owes_break: bool,
}

impl Node {
    pub(crate) fn look(&self) -> Look {
        match self {
            Self::Text(_, look) => *look,
            Self::Plain(_) => Look::default(),
            Self::Image(image) => image.look,
            Self::Element(element) => Look { is_struck: element.is_struck, ..Look::default() },
        }
    }
}

impl Element {
    pub(super) fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.iter().find(|(own, _)| *own == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn number(&self, name: &str) -> Option<u16> {
        self.attribute(name)?.parse().ok()
    }
}

impl Role {
    fn of(name: Option<&str>) -> Self {
        match name {
            Some("p") => Self::Paragraph,
            Some("ol" | "ul" | "dl" | "blockquote") => Self::List,
            Some("li" | "dd" | "dt") => Self::Item,
            Some("table") => Self::Table,
            Some("thead" | "tbody" | "tfoot") => Self::RowGroup,
            Some("tr") => Self::Row,
            Some("td" | "th" | "caption") => Self::Cell,
            Some(name) if BLOCKS.contains(&name) => Self::Block,
            _ => Self::Inline,
        }
    }

    fn is_of_table(self) -> bool {
        matches!(self, Self::Table | Self::RowGroup | Self::Row | Self::Cell)
    }
}

impl Builder {
    pub(super) fn new(sheet: Sheet, keeps_hidden: bool) -> Self {
        Self { sheet, keeps_hidden, frames: Vec::new(), open: Vec::new(), nodes: Vec::new(), owes_break: false }
    }

    pub(super) fn finish(mut self) -> Vec<Node> {
        self.close_to(0);
        self.nodes
    }

    pub(super) fn text(&mut self, text: &str) {
        let style = self.style();
        let is_blank = is_blank(text);
        // A space without size still separates its neighbours.
        if !self.keeps_hidden && (style.is_removed || style.hides_text() && !is_blank) {
            return;
        }
        if !is_blank && std::mem::take(&mut self.owes_break) && !self.siblings().is_empty() {
            self.siblings().push(Node::Element(Element { name: "br", ..Element::default() }));
        }
        match self.siblings().last_mut() {
            Some(Node::Text(last, look)) if *look == style.look => last.push_str(text),
            _ => self.siblings().push(Node::Text(text.to_owned(), style.look)),
        }
    }

    pub(super) fn start(&mut self, tag: &Tag) {
        let name = kept_name(&tag.name).or_else(|| (&*tag.name == "span" && direction(tag).is_some()).then_some("span"));
        if is_ignored(&tag.name) || name.is_none() && tag.self_closing && &*tag.name != "img" {
            return;
        }
        let role = Role::of(name);
        self.close_before(role);
        let declared = self.sheet.declared(tag, role != Role::Inline);
        let style = self.style().with(&declared);
        let is_shown = self.keeps_hidden || !style.is_removed;
        if matches!(&*tag.name, "img" | "br" | "hr") {
            if is_shown && (self.keeps_hidden || !style.is_invisible) {
                let node =
                    name.map_or_else(|| image(tag, style.look), |name| Node::Element(Element { name, ..Element::default() }));
                self.siblings().push(node);
            }
            return;
        }
        let name = name.filter(|_| is_shown && self.open.len() < DEPTH_MAX);
        if let Some(name) = name {
            let name = if name == "ul" && declared.numbering().is_some() { "ol" } else { name };
            let is_struck = role == Role::Inline && style.look.is_struck;
            self.open.push(Element { name, attributes: attributes(name, tag, &declared), children: Vec::new(), is_struck });
        }
        self.owes_break |= is_shown && name.is_none() && role != Role::Inline;
        self.frames.push(Frame { tag: Some(tag.name.clone()), role, declared, style, is_kept: name.is_some() });
        if self.frames.len() > FRAMES_MAX {
            // The frames above it have already inherited its style.
            self.frames.remove(self.frames.iter().position(|frame| !frame.is_kept).unwrap_or_default());
        }
    }

    pub(super) fn end(&mut self, tag: &LocalName) {
        let role = Role::of(kept_name(tag));
        let is_own = |frame: &Frame| frame.tag.as_ref() == Some(tag);
        // An end tag does not reach out of its table, nor out of its cell unless it belongs to the table.
        let is_limit = |frame: &Frame| frame.role == Role::Table || frame.role == Role::Cell && !role.is_of_table();
        let found = self.frames.iter().rposition(|frame| is_own(frame) || is_limit(frame));
        let Some(at) = found.filter(|at| is_own(&self.frames[*at])) else { return };
        if role.is_of_table() {
            self.close_to(at);
        } else if role == Role::Inline && self.frames[at..].iter().any(|frame| frame.role != Role::Inline) {
            self.end_style(at);
        } else {
            self.close_and_carry(at);
        }
        while self.frames.last().is_some_and(|frame| frame.tag.is_none()) {
            self.close_to(self.frames.len() - 1);
        }
    }

    fn style(&self) -> Style {
        self.frames.last().map(|frame| frame.style).unwrap_or_default()
    }

    fn siblings(&mut self) -> &mut Vec<Node> {
        self.open.last_mut().map_or(&mut self.nodes, |parent| &mut parent.children)
    }

    /// Closes the elements that need no end tag before one of this role.
    fn close_before(&mut self, role: Role) {
        let parents: &[Role] = match role {
            Role::Inline | Role::Table => return,
            Role::Cell => &[Role::Row, Role::RowGroup, Role::Table],
            Role::Row => &[Role::RowGroup, Role::Table],
            Role::RowGroup => &[Role::Table],
            _ => {
                let is_limit = |frame: &Frame| frame.role.is_of_table() || frame.role == Role::List;
                let first = self.frames.iter().rposition(is_limit).map_or(0, |at| at + 1);
                let ends = |frame: &Frame| frame.role == Role::Paragraph || frame.role == Role::Item && role == Role::Item;
                if let Some(at) = self.frames[first..].iter().position(ends) {
                    self.close_and_carry(first + at);
                }
                return;
            }
        };
        let parent = self.frames.iter().rposition(|frame| parents.contains(&frame.role));
        // A fragment may have rows and cells without their table.
        let depth = parent.map(|at| at + 1).or_else(|| self.frames.iter().position(|frame| frame.role.is_of_table()));
        self.close_to(depth.unwrap_or(self.frames.len()));
    }

    /// Closes a frame and those inside it. Formatting tags among the latter go on applying until their own end tag.
    fn close_and_carry(&mut self, at: usize) {
        let is_carried = |frame: &&Frame| frame.tag.as_deref().is_some_and(is_formatting) && frame.declared != Declared::default();
        let carried: Vec<_> =
            self.frames[at + 1..].iter().filter(is_carried).map(|frame| (frame.tag.clone(), frame.declared)).collect();
        self.close_to(at);
        for (tag, declared) in carried {
            self.frames.push(Frame { tag, role: Role::Inline, declared, style: self.style().with(&declared), is_kept: false });
        }
    }

    /// Ends the style of an inline element, and leaves the blocks inside it open.
    fn end_style(&mut self, at: usize) {
        self.frames[at].tag = None;
        self.frames[at].declared = Declared::default();
        let mut style = self.frames[..at].last().map(|frame| frame.style).unwrap_or_default();
        for frame in &mut self.frames[at..] {
            style = style.with(&frame.declared);
            style.is_removed |= frame.style.is_removed;
            frame.style = style;
        }
    }

    fn close_to(&mut self, depth: usize) {
        while self.frames.len() > depth
            && let Some(frame) = self.frames.pop()
        {
            if let Some(mut element) = self.open.pop_if(|_| frame.is_kept) {
                element.is_struck &= element.children.iter().all(|child| child.look().is_struck);
                element.children.shrink_to_fit();
                self.siblings().push(Node::Element(element));
                self.owes_break &= frame.role == Role::Inline;
            } else {
                self.owes_break |= frame.role != Role::Inline && !frame.style.is_removed;
            }
        }
    }
}

/// The element that stands for a tag in the tree. Other tags only pass their style on.
fn kept_name(tag: &str) -> Option<&'static str> {
    match tag {
        "center" | "section" | "article" | "header" | "footer" | "address" | "figure" | "figcaption" | "main" | "nav" | "aside"
        | "details" | "summary" => Some("div"),
        _ => BLOCKS.into_iter().chain(INLINES).chain(["br", "hr"]).find(|name| *name == tag),
    }
}

/// These show nothing and have no content, or else are the whole page.
fn is_ignored(tag: &str) -> bool {
    matches!(tag, "html" | "head" | "body" | "area" | "base" | "basefont" | "col" | "colgroup" | "embed" | "input" | "link")
        || matches!(tag, "meta" | "param" | "source" | "track" | "wbr")
}

/// The formatting elements of the HTML standard.
fn is_formatting(tag: &str) -> bool {
    matches!(tag, "a" | "b" | "big" | "code" | "em" | "font" | "i" | "nobr" | "s" | "small" | "strike" | "strong" | "tt" | "u")
}

fn direction(tag: &Tag) -> Option<&str> {
    attribute(tag, "dir").filter(|direction| ["ltr", "rtl", "auto"].contains(direction))
}

fn number(tag: &Tag, name: &'static str, most: u16) -> Option<(&'static str, String)> {
    let number = attribute(tag, name)?.parse::<u64>().ok()?;
    Some((name, number.min(most.into()).to_string()))
}

fn attributes(name: &str, tag: &Tag, declared: &Declared) -> Vec<(&'static str, String)> {
    let numbering = declared.numbering().map(|kind| ("type", kind.to_owned()));
    let own = match name {
        "a" => {
            let url = attribute(tag, "href").filter(|url| LINK_SCHEMES.iter().any(|scheme| after(url, scheme).is_some()));
            [url.map(|url| ("href", url.to_owned())), url.map(|_| ("rel", "noopener noreferrer".to_owned())), None]
        }
        "td" | "th" => [number(tag, "colspan", 100), number(tag, "rowspan", u16::MAX), None],
        "ol" => [number(tag, "start", u16::MAX), numbering, attribute(tag, "reversed").map(|_| ("reversed", String::new()))],
        "li" => [number(tag, "value", u16::MAX), numbering, None],
        _ => [None, None, None],
    };
    own.into_iter().flatten().chain(direction(tag).map(|direction| ("dir", direction.to_owned()))).collect()
}

fn image(tag: &Tag, look: Look) -> Node {
    let value = |name| attribute(tag, name).unwrap_or_default().to_owned();
    let size = ["width", "height"].into_iter().filter_map(|name| number(tag, name, 4_000)).collect();
    Node::Image(Box::new(Image { source: value("src"), description: value("alt"), size, look }))
}
