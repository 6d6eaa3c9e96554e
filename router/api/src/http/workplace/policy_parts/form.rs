//! The type of a JSON value, declared once for the OpenAPI document and for checking a request.

use crate::http::shape;
use serde_json::Value;
use std::ops::RangeInclusive;
use tidegate_http::{Problem, json::nearest};
use tidegate_model::limits::NAME_BYTES_MAX;
use utoipa::openapi::schema::{ArrayBuilder, ObjectBuilder};
use utoipa::openapi::{Ref, RefOr, Schema};

/// What a value must be. The policy's parser judges what it means.
pub(super) enum Form {
    /// One line of 1 to so many bytes.
    Text(usize),
    Duration,
    Integer(RangeInclusive<u64>),
    Switch,
    Words(Vec<&'static str>),
    List(Box<Self>, RangeInclusive<usize>),
    /// An object whose keys are lines of 1 to so many bytes.
    Map(usize, Box<Self>),
    /// An object with these fields and no others, and the name of its schema.
    Object(&'static str, Vec<Field>),
    /// The test of one attribute in a routing rule.
    Condition,
}

/// A key of an object.
pub(super) struct Field {
    name: &'static str,
    is_required: bool,
    form: Form,
    description: &'static str,
}

pub(super) const fn required(name: &'static str, form: Form, description: &'static str) -> Field {
    Field { name, is_required: true, form, description }
}

pub(super) const fn optional(name: &'static str, form: Form, description: &'static str) -> Field {
    Field { name, is_required: false, form, description }
}

impl Form {
    pub(super) const NAME: Self = Self::Text(NAME_BYTES_MAX);

    /// The schema. Those of objects are added to `named`, and referred to.
    pub(super) fn schema(&self, named: &mut Vec<(&'static str, RefOr<Schema>)>) -> RefOr<Schema> {
        match self {
            Self::Text(most) => shape::line(1, *most),
            Self::Duration => shape::any_text(),
            Self::Integer(range) => shape::integer(*range.start(), *range.end()),
            Self::Switch => shape::switch(),
            Self::Words(words) => shape::words(words),
            Self::List(of, count) => ArrayBuilder::new()
                .items(of.schema(named))
                .min_items(Some(*count.start()))
                .max_items(Some(*count.end()))
                .build()
                .into(),
            Self::Map(_, of) => ObjectBuilder::new().additional_properties(Some(of.schema(named))).build().into(),
            Self::Object(name, fields) => {
                let fields: Vec<_> = fields.iter().map(|field| (field.name, field.is_required, field.schema(named))).collect();
                named.push((*name, shape::object(&fields)));
                Ref::from_schema_name(*name).into()
            }
            Self::Condition => shape::anything(),
        }
    }

    /// The first fault of the value at the JSON pointer `at`.
    pub(super) fn check(&self, value: &Value, at: &str) -> Result<(), Problem> {
        let child = |key: &str| {
            format!("{at}/{}", key.chars().take(NAME_BYTES_MAX).collect::<String>().replace('~', "~0").replace('/', "~1"))
        };
        match (self, value) {
            (Self::Text(most), Value::String(text)) if is_line(text, *most) => Ok(()),
            (Self::Integer(range), _) if value.as_u64().is_some_and(|number| range.contains(&number)) => Ok(()),
            (Self::Words(words), Value::String(word)) if words.contains(&word.as_str()) => Ok(()),
            (Self::Duration, Value::String(_)) | (Self::Switch, Value::Bool(_)) => Ok(()),
            (Self::Condition, _) if !has_null(value) => Ok(()),
            (Self::List(of, count), Value::Array(list)) if count.contains(&list.len()) => {
                list.iter().enumerate().try_for_each(|(index, element)| of.check(element, &format!("{at}/{index}")))
            }
            (Self::Map(most, of), Value::Object(members)) if members.keys().all(|key| is_line(key, *most)) => {
                members.iter().try_for_each(|(key, member)| of.check(member, &child(key)))
            }
            (Self::Object(_, fields), Value::Object(members)) => {
                let names: Vec<&str> = fields.iter().map(|field| field.name).collect();
                if let Some(unknown) = members.keys().find(|key| !names.contains(&key.as_str())) {
                    let meant = nearest(unknown, &names).map(|name| format!("did you mean {name:?}? ")).unwrap_or_default();
                    return Err(Problem::unknown_field(
                        child(unknown),
                        format!("unknown field; {meant}valid fields: {}", names.join(", ")),
                    ));
                }
                fields.iter().try_for_each(|field| match members.get(field.name) {
                    Some(member) => field.form.check(member, &child(field.name)),
                    None if field.is_required => {
                        Err(Problem::field(child(field.name), format!("missing; expected {}", field.form.expected())))
                    }
                    None => Ok(()),
                })
            }
            _ => Err(Problem::field(at, format!("expected {}", self.expected()))),
        }
    }

    fn expected(&self) -> String {
        match self {
            Self::Text(most) => format!("text of 1 to {most} bytes without control characters"),
            Self::Duration => "a duration, such as \"30s\", \"5min\" or \"2h\"".into(),
            Self::Integer(range) => format!("an integer from {} to {}", range.start(), range.end()),
            Self::Switch => "true or false".into(),
            Self::Words(words) => format!("one of {}", words.join(", ")),
            Self::List(_, count) => format!("a list of {} to {} elements", count.start(), count.end()),
            Self::Map(most, _) => format!("an object whose keys have 1 to {most} bytes and no control characters"),
            Self::Object(..) => "an object".into(),
            Self::Condition => "a condition without null; {\"exists\": false} tests for a missing attribute".into(),
        }
    }
}

impl Field {
    fn schema(&self, named: &mut Vec<(&'static str, RefOr<Schema>)>) -> RefOr<Schema> {
        let mut schema = self.form.schema(named);
        let description = match &mut schema {
            RefOr::T(Schema::Object(object)) => &mut object.description,
            RefOr::T(Schema::Array(array)) => &mut array.description,
            _ => return schema,
        };
        *description = Some(format!("{} {}", self.description, description.take().unwrap_or_default()).trim_end().to_owned());
        schema
    }
}

pub(super) fn is_line(text: &str, bytes_max: usize) -> bool {
    (1..=bytes_max).contains(&text.len()) && !text.contains(char::is_control)
}

/// TOML has no null.
fn has_null(value: &Value) -> bool {
    match value {
        Value::Array(list) => list.iter().any(has_null),
        Value::Object(members) => members.values().any(has_null),
        other => other.is_null(),
    }
}
