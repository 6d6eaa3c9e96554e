//! A report's columns are written for spreadsheets. Its JSON repeats some of them in the form that the rest of the API has.

use super::request::Row;
use crate::http::shape;
use serde_json::Value;
use utoipa::openapi::{RefOr, Schema};

#[derive(Clone, Copy)]
enum Form {
    Timestamp,
    Number,
    Text,
}

/// A column, and the field that repeats it.
const FIELDS: [(&str, &str, Form); 9] = [
    ("from", "from_ms", Form::Timestamp),
    ("to", "to_ms", Form::Timestamp),
    ("start", "start_ms", Form::Timestamp),
    ("removed", "removed_ms", Form::Timestamp),
    ("began", "began_ms", Form::Timestamp),
    ("ended", "ended_ms", Form::Timestamp),
    ("unanswered_since", "unanswered_since_ms", Form::Timestamp),
    ("account", "account_id", Form::Number),
    ("outcome", "exit", Form::Text),
];

pub(super) fn with_values(mut row: Row) -> Row {
    for (column, field, form) in FIELDS {
        let Some(cell) = row.get(column).filter(|cell| !cell.is_number()) else { continue };
        let value = cell.as_str().and_then(|text| match form {
            Form::Timestamp => text.parse::<jiff::Timestamp>().ok().map(|at| Value::from(at.as_millisecond())),
            Form::Number => text.parse::<u64>().ok().map(Value::from),
            Form::Text => Some(text.into()),
        });
        row.insert(field.to_owned(), value.into());
    }
    row
}

/// Adds the fields to the schema of an object.
pub(super) fn with_schemas(mut schema: RefOr<Schema>) -> RefOr<Schema> {
    let RefOr::T(Schema::Object(object)) = &mut schema else { return schema };
    for (column, field, form) in FIELDS {
        if object.properties.contains_key(column) {
            let shape = if matches!(form, Form::Text) { shape::any_text() } else { shape::whole() };
            object.properties.insert(field.to_owned(), shape::or_null(shape));
        }
    }
    schema
}
