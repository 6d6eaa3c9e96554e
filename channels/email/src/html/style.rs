//! The part of CSS that changes what a text means: whether it is hidden, struck out or coloured, and how a list counts.
//!
//! A [`Sheet`] gives the [`Declared`] values of an element, and those turn its parent's [`Style`] into its own. No text of the
//! sender's CSS is kept. Where a rule is not understood, the text stays visible.

use super::tokens::attribute;
use html5ever::tokenizer::Tag;
use std::collections::HashMap;

const SELECTORS_MAX: usize = 10_000;
const CLASSES_MAX: usize = 32;
/// The least difference between a colour's channels, of 255, at which it is no grey. Highlights are paler than letters.
const INK_CHROMA_MIN: f32 = 64.0;
const FILL_CHROMA_MIN: f32 = 40.0;
/// A colour whose channels are all below this looks black.
const BRIGHTNESS_MIN: f32 = 96.0;

/// A colour as a reader would name it. Black, white and grey are none, so no text can be made to match its background.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hue {
    Red,
    Orange,
    Yellow,
    Green,
    Blue,
    Purple,
}

/// How visible text is marked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Look {
    pub is_struck: bool,
    pub ink: Option<Hue>,
    /// A highlight, or the background of a cell.
    pub fill: Option<Hue>,
}

/// An element's style, with what it inherits.
#[derive(Clone, Copy, Default)]
pub(super) struct Style {
    pub look: Look,
    /// Nothing inside it can be shown.
    pub is_removed: bool,
    pub is_invisible: bool,
    is_tiny: bool,
    is_transparent: bool,
}

#[derive(Clone, Copy)]
enum Property {
    Undisplayed,
    NoOpacity,
    Invisible,
    Tiny,
    Transparent,
    Clipped,
    NoHeight,
    NoMaxHeight,
    NoWidth,
    NoMaxWidth,
    Struck,
    Ink,
    Fill,
    Numbering,
}

#[derive(Clone, Copy, PartialEq)]
enum Value {
    Flag(bool),
    Colour(Option<Hue>),
    /// A list's `type`.
    Numbering(&'static str),
}

/// Of two values for a property, the one of higher rank wins.
#[derive(Clone, Copy, Default, PartialEq, PartialOrd)]
struct Rank {
    is_important: bool,
    specificity: u8,
    order: u32,
}

/// What is set on one element, by [`Property`].
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Declared([Option<(Rank, Value)>; Property::Numbering as usize + 1]);

/// A document's rules for `tag`, `.class`, `tag.class` and `#id`.
#[derive(Default)]
pub(super) struct Sheet {
    rules: HashMap<String, Declared>,
    /// It has other rules too.
    is_partial: bool,
}

impl Hue {
    /// Its name in HTML.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Red => "red",
            Self::Orange => "orange",
            Self::Yellow => "yellow",
            Self::Green => "green",
            Self::Blue => "blue",
            Self::Purple => "purple",
        }
    }

    /// The colour in a value, which is in lower case.
    fn parse(value: &str, chroma_min: f32) -> Option<Self> {
        let arguments = |name: &str| -> Option<Vec<f32>> {
            let inside = value.split_once(name)?.1.split(['(', ')']).nth(1)?;
            Some(inside.split([',', ' ', '/']).filter_map(|part| Some(quantity(part)?.0)).take(4).collect())
        };
        match (arguments("rgb").as_deref(), arguments("hsl").as_deref()) {
            (Some(&[_, _, _, alpha]), _) | (_, Some(&[_, _, _, alpha])) if alpha <= 0.0 => None,
            (Some(&[red, green, blue, ..]), _) => Self::of_channels([red, green, blue], chroma_min),
            (_, Some(&[angle, saturation, lightness, ..])) => {
                let chroma = (1.0 - (lightness / 50.0 - 1.0).abs()) * saturation * 2.55;
                (chroma >= chroma_min).then(|| Self::of_angle(angle))
            }
            _ => value.split(' ').find_map(|word| Self::of_name(word).or_else(|| Self::of_channels(channels(word)?, chroma_min))),
        }
    }

    /// Most of CSS's names end in a plain one, as `darkred` does.
    fn of_name(name: &str) -> Option<Self> {
        let endings: [(Self, &[&str]); 6] = [
            (Self::Red, &["red", "crimson", "maroon", "firebrick", "tomato", "brown", "pink", "salmon"]),
            (Self::Orange, &["orange", "coral", "chocolate"]),
            (Self::Yellow, &["yellow", "gold", "goldenrod", "khaki"]),
            (Self::Green, &["green", "lime", "olive", "teal", "chartreuse"]),
            (Self::Blue, &["blue", "navy", "cyan", "aqua", "turquoise"]),
            (Self::Purple, &["purple", "violet", "magenta", "fuchsia", "indigo", "orchid"]),
        ];
        endings.into_iter().find(|(_, endings)| endings.iter().any(|ending| name.ends_with(ending))).map(|(hue, _)| hue)
    }

    fn of_channels([red, green, blue]: [f32; 3], chroma_min: f32) -> Option<Self> {
        let brightness = red.max(green).max(blue);
        let is_colour = brightness >= BRIGHTNESS_MIN && brightness - red.min(green).min(blue) >= chroma_min;
        is_colour.then(|| Self::of_angle((3f32.sqrt() * (green - blue)).atan2(2.0 * red - green - blue).to_degrees()))
    }

    fn of_angle(degrees: f32) -> Self {
        match degrees.rem_euclid(360.0) as u16 {
            18..48 => Self::Orange,
            48..70 => Self::Yellow,
            70..175 => Self::Green,
            175..260 => Self::Blue,
            260..330 => Self::Purple,
            _ => Self::Red,
        }
    }
}

impl Style {
    pub(super) fn hides_text(self) -> bool {
        self.is_removed || self.is_invisible || self.is_tiny || self.is_transparent
    }

    /// The style of a child. A stroke runs through all descendants, whatever they declare.
    pub(super) fn with(self, declared: &Declared) -> Self {
        let flag = |property, inherited| declared.get(property).map_or(inherited, |value| value == Value::Flag(true));
        let is_set = |property| flag(property, false);
        let colour = |property, inherited| if let Some(Value::Colour(hue)) = declared.get(property) { hue } else { inherited };
        let sizes = [Property::NoHeight, Property::NoMaxHeight, Property::NoWidth, Property::NoMaxWidth];
        let is_collapsed = is_set(Property::Clipped) && sizes.into_iter().any(is_set);
        Self {
            look: Look {
                is_struck: self.look.is_struck || is_set(Property::Struck),
                ink: colour(Property::Ink, self.look.ink),
                fill: colour(Property::Fill, self.look.fill),
            },
            is_removed: self.is_removed || is_set(Property::Undisplayed) || is_set(Property::NoOpacity) || is_collapsed,
            is_invisible: flag(Property::Invisible, self.is_invisible),
            is_tiny: flag(Property::Tiny, self.is_tiny),
            is_transparent: flag(Property::Transparent, self.is_transparent),
        }
    }
}

impl Declared {
    /// The `type` of a numbered list or of its item.
    pub(super) fn numbering(&self) -> Option<&'static str> {
        if let Some(Value::Numbering(kind)) = self.get(Property::Numbering) { Some(kind) } else { None }
    }

    fn get(&self, property: Property) -> Option<Value> {
        self.0[property as usize].map(|(_, value)| value)
    }

    fn set(&mut self, at: usize, rank: Rank, value: Value) {
        if self.0[at].is_none_or(|(own, _)| own <= rank) {
            self.0[at] = Some((rank, value));
        }
    }

    fn merge(&mut self, other: &Self, specificity: u8) {
        for (at, setting) in other.0.iter().enumerate() {
            if let Some((rank, value)) = *setting {
                self.set(at, Rank { specificity, ..rank }, value);
            }
        }
    }

    /// Reads `name: value; …` without comments, in lower case.
    fn read(&mut self, mut declarations: &str, rank: Rank) {
        while !declarations.is_empty() {
            let end = find_outside(declarations, b";");
            if let Some((name, value)) = declarations[..end].split_once(':') {
                let plain = value.trim_end().strip_suffix("important").and_then(|rest| rest.trim_end().strip_suffix('!'));
                self.declare(name.trim(), plain.unwrap_or(value).trim(), Rank { is_important: plain.is_some(), ..rank });
            }
            declarations = declarations.get(end + 1..).unwrap_or_default();
        }
    }

    fn declare(&mut self, name: &str, value: &str, rank: Rank) {
        if matches!(value, "" | "inherit" | "currentcolor") {
            return;
        }
        let mut set = |property: Property, value| self.set(property as usize, rank, value);
        let is_zero = Value::Flag(quantity(value).is_some_and(|(number, _)| number <= 0.0));
        match name {
            "display" => set(Property::Undisplayed, Value::Flag(value == "none")),
            "opacity" => set(Property::NoOpacity, is_zero),
            "visibility" => set(Property::Invisible, Value::Flag(matches!(value, "hidden" | "collapse"))),
            "overflow" => set(Property::Clipped, Value::Flag(matches!(value, "hidden" | "clip"))),
            "height" => set(Property::NoHeight, is_zero),
            "max-height" => set(Property::NoMaxHeight, is_zero),
            "width" => set(Property::NoWidth, is_zero),
            "max-width" => set(Property::NoMaxWidth, is_zero),
            "font" | "font-size" => match quantity(value.split('/').next().unwrap_or_default()) {
                Some((size, "em" | "%")) if size > 0.0 => {}
                Some((size, "px" | "pt")) => set(Property::Tiny, Value::Flag(size <= 1.0)),
                _ => set(Property::Tiny, is_zero),
            },
            "text-decoration" | "text-decoration-line" => set(Property::Struck, Value::Flag(value.contains("line-through"))),
            "color" => {
                set(Property::Transparent, Value::Flag(value == "transparent"));
                set(Property::Ink, Value::Colour(Hue::parse(value, INK_CHROMA_MIN)));
            }
            "background" | "background-color" if !matches!(value, "transparent" | "none" | "initial") => {
                set(Property::Fill, Value::Colour(Hue::parse(value, FILL_CHROMA_MIN)));
            }
            "list-style" | "list-style-type" => {
                let kind = value.split(' ').find_map(|word| match word {
                    "decimal" | "decimal-leading-zero" => Some("1"),
                    "lower-alpha" | "lower-latin" => Some("a"),
                    "upper-alpha" | "upper-latin" => Some("A"),
                    "lower-roman" => Some("i"),
                    "upper-roman" => Some("I"),
                    _ => None,
                });
                kind.into_iter().for_each(|kind| set(Property::Numbering, Value::Numbering(kind)));
            }
            _ => {}
        }
    }

    /// What a browser makes of the element's name and its presentational attributes.
    fn of_markup(tag: &Tag) -> Self {
        let mut declared = Self::default();
        let mut declare = |name, value: &str| declared.declare(name, &value.to_ascii_lowercase(), Rank::default());
        let value = |name| attribute(tag, name).unwrap_or_default();
        match &*tag.name {
            "s" | "del" | "strike" => declare("text-decoration", "line-through"),
            "mark" => declare("background", attribute(tag, "data-color").unwrap_or("yellow")),
            "tr" | "td" | "th" => declare("background", value("bgcolor")),
            "template" => declare("display", "none"),
            "font" => {
                declare("color", value("color"));
                declare("font-size", attribute(tag, "size").map_or("", |_| "medium"));
            }
            _ => {}
        }
        declare("display", attribute(tag, "hidden").map_or("", |_| "none"));
        if matches!(&*tag.name, "ol" | "li")
            && let Some(kind) = ["1", "a", "A", "i", "I"].into_iter().find(|kind| *kind == value("type"))
        {
            declared.set(Property::Numbering as usize, Rank::default(), Value::Numbering(kind));
        }
        declared
    }
}

impl Sheet {
    pub(super) fn parse(css: &str) -> Self {
        let css = without_comments(css).replace("<!--", " ").replace("-->", " ");
        let mut sheet = Self::default();
        let mut rest = css.as_str();
        let mut order = 0;
        loop {
            let open = find_outside(rest, b"{;");
            let selectors = rest[..open].trim();
            let Some(body) = rest.get(open + 1..) else { return sheet };
            if rest[open..].starts_with(';') {
                rest = body;
                continue;
            }
            let close = find_outside(body, b"}");
            order += 1;
            if selectors.starts_with('@') {
                sheet.is_partial = true;
            } else {
                sheet.add(selectors, &body[..close], order);
            }
            rest = body.get(close + 1..).unwrap_or_default();
        }
    }

    fn add(&mut self, selectors: &str, declarations: &str, order: u32) {
        let mut declared = Declared::default();
        declared.read(&declarations.to_ascii_lowercase(), Rank { order, ..Rank::default() });
        for selector in selectors.split(',').map(str::trim).filter(|_| declared != Declared::default()) {
            let is_simple = selector.chars().all(|c| c.is_alphanumeric() || "-_.#".contains(c));
            if is_simple && self.rules.len() < SELECTORS_MAX {
                self.rules.entry(selector.to_ascii_lowercase()).or_default().merge(&declared, 0);
            } else {
                self.is_partial = true;
            }
        }
    }

    pub(super) fn declared(&self, tag: &Tag, is_block: bool) -> Declared {
        let name = &*tag.name;
        let mut declared = Declared::of_markup(tag);
        // Layouts give a wrapper no font size and its content a new one, perhaps by a rule that is not read here.
        if name == "table" || is_block && self.is_partial {
            declared.declare("font-size", "medium", Rank::default());
        }
        if !self.rules.is_empty() {
            let mut apply = |selector: String, specificity| {
                if let Some(rule) = self.rules.get(&selector.to_ascii_lowercase()) {
                    declared.merge(rule, specificity);
                }
            };
            apply(name.to_owned(), 1);
            for class in attribute(tag, "class").unwrap_or_default().split_ascii_whitespace().take(CLASSES_MAX) {
                apply(format!(".{class}"), 2);
                apply(format!("{name}.{class}"), 3);
            }
            if let Some(id) = attribute(tag, "id") {
                apply(format!("#{id}"), 4);
                apply(format!("{name}#{id}"), 5);
            }
        }
        if let Some(own) = attribute(tag, "style") {
            declared.read(&without_comments(own).to_ascii_lowercase(), Rank { specificity: u8::MAX, ..Rank::default() });
        }
        // A table's background is the page's design, not a highlight. Tables also grow to hold their content.
        if name == "table" {
            declared.0[Property::Fill as usize] = Some((Rank::default(), Value::Colour(None)));
        }
        if matches!(name, "table" | "tr" | "td" | "th") {
            declared.0[Property::Clipped as usize] = None;
        }
        declared
    }
}

fn without_comments(mut css: &str) -> String {
    let mut kept = String::new();
    while let Some((before, rest)) = css.split_once("/*") {
        kept.push_str(before);
        css = rest.split_once("*/").map_or("", |(_, after)| after);
    }
    kept + css
}

/// Where the first of `ends` stands outside strings and brackets; the length if there is none.
fn find_outside(css: &str, ends: &[u8]) -> usize {
    let mut quote = None;
    let mut depth = 0usize;
    let is_end = |byte: u8| {
        match byte {
            _ if quote == Some(byte) => quote = None,
            _ if quote.is_some() => {}
            _ if depth == 0 && ends.contains(&byte) => return true,
            b'"' | b'\'' => quote = Some(byte),
            b'(' | b'{' => depth += 1,
            b')' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        false
    };
    css.bytes().position(is_end).unwrap_or(css.len())
}

/// A number and its unit.
fn quantity(value: &str) -> Option<(f32, &str)> {
    let unit = value.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    Some((value[..value.len() - unit.len()].parse().ok()?, unit))
}

/// Reads `#f00` and `#ff0000`. Old mail programs leave out the `#` of the latter.
fn channels(word: &str) -> Option<[f32; 3]> {
    let digits = word.strip_prefix('#').or(Some(word).filter(|word| word.len() == 6))?;
    let width = match digits.len() {
        3 | 4 => 1,
        6 | 8 => 2,
        _ => return None,
    };
    let channel = |at: usize| u8::from_str_radix(&digits.get(at * width..(at + 1) * width)?.repeat(2 / width), 16).ok();
    Some([channel(0)?, channel(1)?, channel(2)?].map(f32::from))
}
