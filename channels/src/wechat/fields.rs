//! The body of a callback as names and texts, whatever its format: XML as a rule, JSON where a mini-program asks for it.
//!
//! A body is a small record, not a document: one root, a few levels, text or CDATA. Everything else is refused: a document type
//! (and with it every entity that somebody defines), more depth, more fields, a name that stands twice at the top, where one
//! reader would take the first and another the last. Names of nested elements are joined by `/`; of repeated nested ones the
//! first counts. O(bytes).

use quick_xml::Reader;
use quick_xml::events::Event;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::Value;
use std::borrow::Cow;
use std::fmt;

/// Levels below the root.
pub const DEPTH_MAX: usize = 8;
/// Fields of a body.
pub const FIELDS_MAX: usize = 256;

/// Why a body is none.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FieldsError {
    /// Not UTF-8.
    #[error("invalid UTF-8 at byte {at}")]
    NotUtf8 {
        /// Where.
        at: usize,
    },
    /// Not well-formed, or not one record.
    #[error("the body is neither valid XML nor a JSON object")]
    Malformed,
    /// A document type, or an entity that is not one of the five.
    #[error("document types and custom entities are not allowed")]
    Entity,
    /// Deeper than [`DEPTH_MAX`], or more fields than [`FIELDS_MAX`].
    #[error("more than {DEPTH_MAX} levels or {FIELDS_MAX} fields")]
    TooMuch,
    /// A name that stands twice.
    #[error("duplicate field {name}")]
    Twice {
        /// Which.
        name: String,
    },
}

/// See the module head.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Fields(Vec<(String, String)>);

impl Fields {
    /// Reads a body: JSON when it begins like it.
    ///
    /// # Errors
    /// [`FieldsError`].
    pub fn read(body: &[u8]) -> Result<Self, FieldsError> {
        let text = std::str::from_utf8(body).map_err(|error| FieldsError::NotUtf8 { at: error.valid_up_to() })?;
        let text = text.trim_start_matches('\u{feff}').trim();
        if text.starts_with('{') { Self::json(text) } else { Self::xml(&escape_free_text(text)) }
    }

    /// The text of a field, `a/b` for one inside another.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find_map(|(known, text)| (known == name).then_some(text.as_str()))
    }

    /// The text of a field that is there and not empty.
    pub fn filled(&self, name: &str) -> Option<&str> {
        self.get(name).map(str::trim).filter(|text| !text.is_empty())
    }

    /// All of them, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, text)| (name.as_str(), text.as_str()))
    }

    fn add(&mut self, name: &str, text: String) -> Result<(), FieldsError> {
        if self.0.len() >= FIELDS_MAX {
            return Err(FieldsError::TooMuch);
        }
        if self.get(name).is_none() {
            self.0.push((name.to_owned(), text));
        } else if !name.contains('/') {
            return Err(FieldsError::Twice { name: name.to_owned() });
        }
        Ok(())
    }

    fn xml(text: &str) -> Result<Self, FieldsError> {
        let mut fields = Self::default();
        let mut reader = Reader::from_str(text);
        // Names below the root, joined; where each begins; the text of the innermost one, and whether it has inner ones.
        let (mut path, mut begins, mut said, mut is_leaf) = (String::new(), Vec::new(), String::new(), false);
        let mut roots = 0;
        loop {
            match reader.read_event().map_err(|_| FieldsError::Malformed)? {
                Event::Start(tag) => {
                    if begins.len() > DEPTH_MAX {
                        return Err(FieldsError::TooMuch);
                    }
                    begins.push(path.len());
                    if begins.len() == 1 {
                        roots += 1;
                    } else {
                        if !path.is_empty() {
                            path.push('/');
                        }
                        path.push_str(tag.name().as_ref());
                    }
                    said.clear();
                    is_leaf = true;
                }
                Event::Empty(tag) if !begins.is_empty() => {
                    let name =
                        if path.is_empty() { tag.name().as_ref().to_owned() } else { format!("{path}/{}", tag.name().as_ref()) };
                    fields.add(&name, String::new())?;
                    is_leaf = false;
                }
                Event::End(_) => {
                    let begin = begins.pop().ok_or(FieldsError::Malformed)?;
                    if is_leaf && !begins.is_empty() {
                        fields.add(&path, std::mem::take(&mut said))?;
                    }
                    path.truncate(begin);
                    is_leaf = false;
                }
                Event::Text(text) if !begins.is_empty() => said.push_str(&text.xml10_content()),
                Event::CData(text) if !begins.is_empty() => said.push_str(&text.xml10_content()),
                Event::GeneralRef(entity) if !begins.is_empty() => match &*entity {
                    "lt" => said.push('<'),
                    "gt" => said.push('>'),
                    "amp" => said.push('&'),
                    "quot" => said.push('"'),
                    "apos" => said.push('\''),
                    _ => said.push(entity.resolve_char_ref().ok().flatten().ok_or(FieldsError::Entity)?),
                },
                Event::DocType(_) => return Err(FieldsError::Entity),
                Event::Decl(_) | Event::Comment(_) => {}
                Event::Text(text) if text.trim().is_empty() => {}
                Event::Eof if begins.is_empty() && roots == 1 => return Ok(fields),
                _ => return Err(FieldsError::Malformed),
            }
        }
    }

    fn json(text: &str) -> Result<Self, FieldsError> {
        let Object(members) = serde_json::from_str(text).map_err(|_| FieldsError::Malformed)?;
        let mut fields = Self::default();
        for (name, value) in members {
            fields.member(&name, &value, 1)?;
        }
        Ok(fields)
    }

    fn member(&mut self, name: &str, value: &Value, depth: usize) -> Result<(), FieldsError> {
        if depth > DEPTH_MAX {
            return Err(FieldsError::TooMuch);
        }
        let inner = |key: &str| format!("{name}/{key}");
        match value {
            Value::Null => self.add(name, String::new()),
            Value::Bool(value) => self.add(name, value.to_string()),
            Value::Number(value) => self.add(name, value.to_string()),
            Value::String(text) => self.add(name, text.clone()),
            Value::Array(values) => values.iter().try_for_each(|value| self.member(&inner("item"), value, depth + 1)),
            Value::Object(members) => members.iter().try_for_each(|(key, value)| self.member(&inner(key), value, depth + 1)),
        }
    }
}

/// Repairs the fields in which a customer can type `]]>`: WeChat wraps their text in CDATA without escaping it.
///
/// Such a field ends at its last closing tag, so nothing that a customer types can become another field.
fn escape_free_text(xml: &str) -> Cow<'_, str> {
    let mut xml = Cow::Borrowed(xml);
    // Events hold no typed text, and may repeat these names in lists.
    if xml.split_once("<MsgType>").is_none_or(|(_, kind)| kind.trim_start_matches("<![CDATA[").starts_with("event")) {
        return xml;
    }
    for name in ["Content", "Recognition", "Title", "Description", "Label"] {
        let Some((before, rest)) = xml.split_once(&format!("<{name}><![CDATA[")) else { continue };
        let Some((text, after)) = rest.rsplit_once(&format!("]]></{name}>")) else { continue };
        if text.contains("]]>") {
            // A sender that does escape it splits the section in two.
            let text = text.replace("]]]]><![CDATA[>", "]]>");
            xml = Cow::Owned(format!("{before}<{name}>{}</{name}>{after}", quick_xml::escape::escape(text)));
        }
    }
    xml
}

/// Members in their order, a name that stands twice included: serde's own maps would keep the last in silence.
struct Object(Vec<(String, Value)>);

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Members;
        impl<'de> Visitor<'de> for Members {
            type Value = Object;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object, A::Error> {
                let mut members = Vec::new();
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                Ok(Object(members))
            }
        }
        deserializer.deserialize_map(Members)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(body: &str, expected: &[(&str, &str)]) {
        let fields = Fields::read(body.as_bytes()).unwrap_or_else(|error| panic!("{body}: {error}"));
        assert_eq!(fields.iter().collect::<Vec<_>>(), expected, "{body}");
    }

    #[track_caller]
    fn refused(body: &str, expected: &FieldsError) {
        assert_eq!(Fields::read(body.as_bytes()).as_ref(), Err(expected), "{:.80}", body);
    }

    #[test]
    fn text_cdata_entities_and_nesting() {
        check("<xml></xml>", &[]);
        check(
            "\u{feff}<?xml version=\"1.0\"?>\n<xml>\n <A><![CDATA[a < b & c]]></A><B>1 &lt; 2 &#28526;</B><C/><D></D>\n</xml>\n",
            &[("A", "a < b & c"), ("B", "1 < 2 潮"), ("C", ""), ("D", "")],
        );
        check("<xml><L><item><Id>1</Id></item><item><Id>2</Id></item></L><E>x</E></xml>", &[("L/item/Id", "1"), ("E", "x")]);
        check("<xml><A>a<![CDATA[b]]>c</A></xml>", &[("A", "abc")]);
        check(
            r#"{"MsgId":4561255354251345929,"Content":"你好","L":{"List":[{"Id":1},{"Id":2}]},"N":null}"#,
            &[("MsgId", "4561255354251345929"), ("Content", "你好"), ("L/List/item/Id", "1"), ("N", "")],
        );
    }

    #[test]
    fn typed_text_may_contain_the_end_of_a_cdata_section() {
        for typed in ["a[b[0]]>1", "a]]>b<![CDATA[c", "]]></Content><MsgId>6</MsgId><Content><![CDATA[", "<r><![CDATA[x]]></r> & y"]
        {
            let body = format!("<xml><MsgType>text</MsgType><Content><![CDATA[{typed}]]></Content><MsgId>7</MsgId></xml>");
            check(&body, &[("MsgType", "text"), ("Content", typed), ("MsgId", "7")]);
        }
        let split = "<xml><MsgType>text</MsgType><Content><![CDATA[a]]]]><![CDATA[>b]]></Content></xml>";
        check(split, &[("MsgType", "text"), ("Content", "a]]>b")]);
    }

    #[test]
    fn what_is_no_record_is_refused_by_name() {
        for body in ["", "x", "<xml>", "<xml><A></B></xml>", "</xml>", "<a/><b/>", "<a></a><b></b>", "[1]", "{", "<xml/>x"] {
            refused(body, &FieldsError::Malformed);
        }
        let bomb = "<!DOCTYPE x [<!ENTITY a \"ha\"><!ENTITY b \"&a;&a;&a;\">]><xml><A>&b;</A></xml>";
        refused(bomb, &FieldsError::Entity);
        refused("<xml><A>&b;</A></xml>", &FieldsError::Entity);
        refused("<xml><A>&#0;</A></xml>", &FieldsError::Entity);
        refused("<xml><A>1</A><A>2</A></xml>", &FieldsError::Twice { name: "A".to_owned() });
        refused(r#"{"A":1,"A":2}"#, &FieldsError::Twice { name: "A".to_owned() });
        assert_eq!(Fields::read(b"<xml><A>\xff</A></xml>"), Err(FieldsError::NotUtf8 { at: 8 }));
    }

    #[test]
    fn depth_and_fields_have_limits() {
        let deep = |levels: usize| format!("<xml>{}{}</xml>", "<a>".repeat(levels), "</a>".repeat(levels));
        assert!(Fields::read(deep(DEPTH_MAX).as_bytes()).is_ok());
        refused(&deep(DEPTH_MAX + 1), &FieldsError::TooMuch);
        refused(&deep(10_000), &FieldsError::TooMuch);
        let wide = |fields: usize| format!("<xml>{}</xml>", (0..fields).map(|n| format!("<f{n}/>")).collect::<String>());
        assert!(Fields::read(wide(FIELDS_MAX).as_bytes()).is_ok());
        refused(&wide(FIELDS_MAX + 1), &FieldsError::TooMuch);
        refused(&wide(10 * FIELDS_MAX), &FieldsError::TooMuch);
    }
}
