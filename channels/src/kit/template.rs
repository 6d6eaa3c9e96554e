//! Texts with places in them: `{header.X-Signature}`, `{json.event.message_id}`, `{secret.app_secret}`.
//!
//! A place begins with a brace and a small letter, so that the braces of JSON are just braces: `{"text":{text|json}}` has one
//! place. What stands in it is checked when a profile is read: a root that exists and has a value there, a secret or setting
//! that the profile declares. A template has a value only if all its places have one. [`Condition`] compares in constant time,
//! since one side may be a secret.

use super::account::Account;
use super::json::{Json, Path, quoted};
use super::machine::Spot;
use super::request::Request;
use crate::provider::label::label;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use sha2::{Digest as _, Sha256};
use std::borrow::Cow;
use subtle::ConstantTimeEq;

/// Longest template, in bytes.
pub const TEMPLATE_BYTES_MAX: usize = 2_048;

/// Where a template stands: what has a value there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Place {
    /// About a callback.
    Callback,
    /// About one event of a callback.
    Event,
    /// In a message that is sent.
    Send,
    /// About the provider's answer to a call.
    Answer,
    /// In a call for a token.
    Token,
    /// In a call for a file.
    Media,
    /// In a call that sends an agent's file.
    File,
}

/// A root: its name, whether a name follows, and where it has a value.
type Root = (&'static str, bool, &'static [Place]);

const ROOTS: &[Root] = &[
    ("method", false, &[Place::Callback, Place::Event]),
    ("url", false, &[Place::Callback, Place::Event, Place::Send, Place::File]),
    ("body", false, &[Place::Callback, Place::Event]),
    ("fields", false, &[Place::Callback, Place::Event]),
    ("query", true, &[Place::Callback, Place::Event]),
    ("header", true, &[Place::Callback, Place::Event, Place::Answer]),
    ("form", true, &[Place::Callback, Place::Event]),
    ("json", true, &[Place::Callback, Place::Event, Place::Answer]),
    ("item", true, &[Place::Event]),
    ("up", true, &[Place::Event]),
    ("part", true, &[Place::Event]),
    ("status", false, &[Place::Answer]),
    ("customer", false, &[Place::Send, Place::File]),
    ("text", false, &[Place::Send]),
    ("id", false, &[Place::Send, Place::File]),
    ("receipt", false, &[Place::Send, Place::File]),
    ("token", false, &[Place::Send, Place::File, Place::Media]),
    ("kept", true, &[Place::Send, Place::File]),
    ("media", false, &[Place::Media]),
    ("next", false, &[Place::Media, Place::File]),
    ("uploaded", true, &[Place::File]),
    ("file_name", false, &[Place::File]),
    ("file_extension", false, &[Place::File]),
    ("file_type", false, &[Place::File]),
    ("file_kind", false, &[Place::File]),
    ("file_url", false, &[Place::File]),
    ("file_base64", false, &[Place::File]),
    ("secret", true, &[Place::Callback, Place::Event, Place::Send, Place::Token, Place::Media, Place::File]),
    ("setting", true, &[Place::Callback, Place::Event, Place::Send, Place::Token, Place::Media, Place::File]),
];

/// What a profile declares, and where a template stands.
#[derive(Clone, Copy, Debug)]
pub(super) struct Names<'a> {
    pub secrets: &'a [String],
    pub settings: &'a [String],
    pub kept: &'a [String],
    pub place: Place,
}

/// Where a value comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Method,
    Url,
    Body,
    Fields,
    Query(String),
    Header(String),
    Form(String),
    Json(Path),
    Item(Path),
    Up(Path),
    Part(Path),
    Secret(usize),
    Setting(usize),
    /// A word of the scope: of messages that are sent, and of answers.
    Word(String),
}

/// What is known where a template is filled in.
#[derive(Clone, Copy)]
pub(super) struct Scope<'v> {
    pub account: &'v Account,
    /// Which of two secrets is tried.
    pub turn: usize,
    pub request: Option<Request<'v>>,
    pub json: Option<&'v Json<'v>>,
    pub item: Option<(&'v Json<'v>, &'v Json<'v>)>,
    pub part: Option<&'v Json<'v>>,
    pub words: &'v [(&'v str, &'v str)],
}

impl<'v> Scope<'v> {
    pub fn of(account: &'v Account) -> Self {
        Self { account, turn: 0, request: None, json: None, item: None, part: None, words: &[] }
    }
}

impl Source {
    /// Reads what stands between braces, or on the left of a comparison.
    pub fn parse(text: &str, names: &Names<'_>) -> Result<Self, String> {
        Self::parse_path(text, names, false)
    }

    /// As [`Self::parse`]; `lists` allows `[]` in a path.
    pub fn parse_path(text: &str, names: &Names<'_>, lists: bool) -> Result<Self, String> {
        let (root, rest) = text.split_once('.').map_or((text, None), |(root, rest)| (root, Some(rest)));
        let Some((_, takes, places)) = ROOTS.iter().find(|(known, ..)| *known == root) else {
            let here: Vec<&str> =
                ROOTS.iter().filter(|(.., places)| places.contains(&names.place)).map(|(name, ..)| *name).collect();
            return Err(format!("`{root}` is unknown; available here: {}", here.join(", ")));
        };
        if !places.contains(&names.place) {
            return Err(format!("`{root}` is not available here"));
        }
        let name = match (rest, takes) {
            (Some(rest), true) if !rest.is_empty() => rest,
            (None, false) => "",
            (_, true) => return Err(format!("`{root}` needs a name, such as {root}.name")),
            (_, false) => return Err(format!("`{root}` takes no name")),
        };
        let declared = |names: &[String], what: &str| {
            let unknown = || format!("the {what} `{name}` is not declared; add it to `{what}s`");
            names.iter().position(|known| known == name).ok_or_else(unknown)
        };
        Ok(match root {
            "method" => Self::Method,
            "url" => Self::Url,
            "body" => Self::Body,
            "fields" => Self::Fields,
            "query" => Self::Query(name.to_owned()),
            "header" => Self::Header(name.to_ascii_lowercase()),
            "form" => Self::Form(name.to_owned()),
            "json" => Self::Json(Path::parse(name, lists)?),
            "item" => Self::Item(Path::parse(name, lists)?),
            "up" => Self::Up(Path::parse(name, lists)?),
            "part" => Self::Part(Path::parse(name, lists)?),
            "secret" => Self::Secret(declared(names.secrets, "secret")?),
            "setting" => Self::Setting(declared(names.settings, "setting")?),
            "kept" if !names.kept.iter().any(|known| known == name) => {
                return Err(format!("no event keeps `{name}`; add it to `keep` of the events"));
            }
            _ => Self::Word(text.to_owned()),
        })
    }

    /// Whether the caller says it, and not the profile or the account.
    pub fn is_told(&self) -> bool {
        !matches!(self, Self::Secret(_) | Self::Setting(_) | Self::Url | Self::Method)
    }

    /// The JSON that it reads, and the path into that; nothing for other sources.
    pub fn json<'v>(&self, scope: &Scope<'v>) -> Option<(&'v Json<'v>, &Path)> {
        match self {
            Self::Json(path) => Some((scope.json?, path)),
            Self::Item(path) => Some((scope.item?.0, path)),
            Self::Up(path) => Some((scope.item?.1, path)),
            Self::Part(path) => Some((scope.part?, path)),
            _ => None,
        }
    }

    /// All values at its path, separated by commas; nothing when there are none.
    fn joined(&self, scope: &Scope<'_>) -> Option<String> {
        let (json, path) = self.json(scope)?;
        let mut values = Vec::new();
        path.visit(json, &mut |value, _| values.extend(value.text().map(Cow::into_owned)));
        (!values.is_empty()).then(|| values.join(", "))
    }

    /// Whether there is anything, an object or a list included.
    fn is_there(&self, scope: &Scope<'_>) -> bool {
        match self.json(scope) {
            Some((json, path)) => path.at(json, |value| *value != Json::Null).unwrap_or(false),
            None => self.value(scope, false).is_some(),
        }
    }

    /// The value; nothing where there is none, or more than one.
    fn value<'v>(&self, scope: &Scope<'v>, as_json: bool) -> Option<Cow<'v, [u8]>> {
        let bytes = |text: Cow<'v, str>| match text {
            Cow::Borrowed(text) => Cow::Borrowed(text.as_bytes()),
            Cow::Owned(text) => Cow::Owned(text.into_bytes()),
        };
        if let Some((json, path)) = self.json(scope) {
            let read = |value: &Json<'_>| if as_json { Some(value.to_string()) } else { value.text().map(Cow::into_owned) };
            return path.at(json, read)?.map(|text| Cow::Owned(text.into_bytes()));
        }
        let value = match self {
            Self::Method => Cow::Borrowed(scope.request?.method.as_bytes()),
            Self::Url => match scope.request {
                Some(request) => bytes(Cow::Owned(scope.account.url_with(request.query))),
                None => bytes(Cow::Owned(Some(scope.account.url_with("")).filter(|url| !url.is_empty())?)),
            },
            Self::Body => Cow::Borrowed(scope.request?.body),
            Self::Fields => bytes(Cow::Owned(scope.request?.fields_joined()?)),
            Self::Query(name) => bytes(scope.request?.parameter(name)?),
            Self::Header(name) => Cow::Borrowed(scope.request?.header(name)?),
            Self::Form(name) => bytes(scope.request?.field(name)?),
            Self::Secret(at) => Cow::Borrowed(scope.account.secret(*at, scope.turn)?.as_bytes()),
            Self::Setting(at) => Cow::Borrowed(scope.account.setting(*at)?.as_bytes()),
            Self::Word(name) => Cow::Borrowed(scope.words.iter().find(|(known, _)| known == name)?.1.as_bytes()),
            Self::Json(_) | Self::Item(_) | Self::Up(_) | Self::Part(_) => return None,
        };
        if as_json { std::str::from_utf8(&value).ok().map(|text| Cow::Owned(quoted(text).into_bytes())) } else { Some(value) }
    }
}

/// What is done to a value before it is put in.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Filter {
    None,
    /// As JSON: texts in quotation marks.
    Json,
    /// Without spaces around it.
    Trim,
    /// Decoded from Base64; a `whsec_` before it is no part of it.
    Base64,
    /// For a place in a URL.
    Url,
    /// The SHA-256 in hexadecimal: a long text as part of an id.
    Hash,
    /// A message type as its placeholder in Chinese and English.
    Label,
    /// Every value of a path with `[]`, separated by commas.
    List,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Part {
    Text(String),
    Value(Source, Filter),
}

/// A text with places in it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Template(Vec<Part>);

impl Template {
    /// Reads a template.
    pub fn parse(text: &str, names: &Names<'_>) -> Result<Self, String> {
        if text.len() > TEMPLATE_BYTES_MAX {
            return Err(format!("{} bytes; the limit is {TEMPLATE_BYTES_MAX}", text.len()));
        }
        let (mut parts, mut plain, mut rest) = (Vec::new(), String::new(), text);
        while let Some(at) = rest.find('{') {
            let (before, after) = rest.split_at(at);
            plain.push_str(before);
            if !after[1..].starts_with(|first: char| first.is_ascii_lowercase()) {
                plain.push('{');
                rest = &after[1..];
                continue;
            }
            let Some((inner, behind)) = after[1..].split_once('}') else {
                return Err(format!("`{after}` has no closing brace"));
            };
            let (source, filter) = inner.split_once('|').map_or((inner, None), |(source, filter)| (source, Some(filter)));
            let filter = match filter {
                None => Filter::None,
                Some("json") => Filter::Json,
                Some("trim") => Filter::Trim,
                Some("base64") => Filter::Base64,
                Some("url") => Filter::Url,
                Some("hash") => Filter::Hash,
                Some("label") => Filter::Label,
                Some("list") => Filter::List,
                Some(other) => return Err(format!("unknown filter `|{other}`; use json, trim, base64, url, hash, label or list")),
            };
            if !plain.is_empty() {
                parts.push(Part::Text(std::mem::take(&mut plain)));
            }
            parts.push(Part::Value(Source::parse_path(source, names, filter == Filter::List)?, filter));
            rest = behind;
        }
        plain.push_str(rest);
        if !plain.is_empty() {
            parts.push(Part::Text(plain));
        }
        Ok(Self(parts))
    }

    /// Whether a source that `wanted` looks for stands in it.
    pub fn has(&self, wanted: impl Fn(&Source) -> bool) -> bool {
        self.0.iter().any(|part| matches!(part, Part::Value(source, _) if wanted(source)))
    }

    /// Where its one value stands, if that is a header or a parameter.
    pub fn spot(&self) -> Option<Spot> {
        match self.0.as_slice() {
            [Part::Value(Source::Header(name), _)] => Some(Spot::Header(name.clone())),
            [Part::Value(Source::Query(name), _)] => Some(Spot::Parameter(name.clone())),
            _ => None,
        }
    }

    /// Whether both read the same one place.
    pub fn same_source(&self, other: &Self) -> bool {
        matches!((self.0.as_slice(), other.0.as_slice()), ([Part::Value(a, _)], [Part::Value(b, _)]) if a == b)
    }

    /// The bytes; nothing when a place has no value.
    pub fn bytes<'v>(&self, scope: &Scope<'v>) -> Option<Cow<'v, [u8]>> {
        if let [Part::Value(source, Filter::None)] = self.0.as_slice() {
            return source.value(scope, false);
        }
        let mut out = Vec::new();
        for part in &self.0 {
            match part {
                Part::Text(text) => out.extend_from_slice(text.as_bytes()),
                Part::Value(source, filter) => {
                    let value = match filter {
                        Filter::List => Cow::Owned(source.joined(scope)?.into_bytes()),
                        _ => source.value(scope, *filter == Filter::Json)?,
                    };
                    match filter {
                        Filter::None | Filter::Json | Filter::List => out.extend_from_slice(&value),
                        Filter::Label => out.extend_from_slice(label(std::str::from_utf8(&value).ok()?).as_bytes()),
                        Filter::Trim => out.extend_from_slice(std::str::from_utf8(&value).ok()?.trim().as_bytes()),
                        Filter::Base64 => {
                            let text = value.strip_prefix(b"whsec_").unwrap_or(&value);
                            out.extend_from_slice(&STANDARD.decode(text).ok()?);
                        }
                        Filter::Url => {
                            let text = std::str::from_utf8(&value).ok()?;
                            out.extend(utf8_percent_encode(text, NON_ALPHANUMERIC).flat_map(str::bytes));
                        }
                        Filter::Hash => {
                            let digest: [u8; 32] = Sha256::digest(&value).into();
                            out.extend(data_encoding::HEXLOWER.encode(&digest).bytes());
                        }
                    }
                }
            }
        }
        Some(Cow::Owned(out))
    }

    /// The text; nothing when a place has no value, or the whole is no UTF-8.
    pub fn text(&self, scope: &Scope<'_>) -> Option<String> {
        String::from_utf8(self.bytes(scope)?.into_owned()).ok()
    }
}

/// The first of several templates that has a value that is not empty.
pub(super) fn first_text(templates: &[Template], scope: &Scope<'_>) -> Option<String> {
    templates.iter().find_map(|template| template.text(scope).filter(|text| !text.is_empty()))
}

/// `json.type == text`, `query.token == {secret.token}`, `form.Body`, `!json.error`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Condition {
    left: Source,
    test: Test,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Test {
    Is(Template),
    IsNot(Template),
    There,
    Absent,
}

impl Condition {
    /// Reads a condition.
    pub fn parse(text: &str, names: &Names<'_>) -> Result<Self, String> {
        let source = |left: &str| Source::parse(left.trim(), names);
        let template = |right: &str| Template::parse(right.trim(), names);
        if let Some((left, right)) = text.split_once(" == ") {
            return Ok(Self { left: source(left)?, test: Test::Is(template(right)?) });
        }
        if let Some((left, right)) = text.split_once(" != ") {
            return Ok(Self { left: source(left)?, test: Test::IsNot(template(right)?) });
        }
        if let Some(left) = text.strip_prefix('!') {
            return Ok(Self { left: source(left)?, test: Test::Absent });
        }
        Ok(Self { left: source(text)?, test: Test::There })
    }

    /// Whether it proves who called: equal to something with a secret in it.
    pub fn is_proof(&self) -> bool {
        self.left.is_told() && matches!(&self.test, Test::Is(right) if right.has(|source| matches!(source, Source::Secret(_))))
    }

    /// Whether it holds, with either of two secrets.
    pub fn holds(&self, scope: &Scope<'_>) -> bool {
        let left = self.left.value(scope, false);
        let equal = |right: &Template| {
            // Both are always compared: the time must not tell which one fits.
            let mut equal = subtle::Choice::from(0);
            for turn in 0..2 {
                if let (Some(left), Some(right)) = (&left, right.bytes(&Scope { turn, ..*scope })) {
                    equal |= left.ct_eq(&right);
                }
            }
            bool::from(equal)
        };
        match &self.test {
            Test::Is(right) => equal(right),
            Test::IsNot(right) => !equal(right),
            Test::There => self.left.is_there(scope),
            Test::Absent => !self.left.is_there(scope),
        }
    }
}
