//! [`Columns`]: a report's columns, each defined once for JSON, CSV, XLSX and the OpenAPI document.

use super::request::{Request, Row, envelope};
use crate::http::shape;
use axum::response::Response;
use serde_json::{Value, json};
use tidegate_http::Problem;
use tidegate_model::Millis;
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};

type Read<T> = Box<dyn Fn(&T, &Request) -> Value>;

/// The columns of rows that are made from a `T`.
pub(super) struct Columns<T>(Vec<(String, RefOr<Schema>, Read<T>)>);

pub(super) fn ratio(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

pub(super) fn mean_s(sum_ms: u64, count: u64) -> Option<f64> {
    ratio(sum_ms, count * 1_000)
}

pub(super) fn seconds(time: Millis) -> f64 {
    time.0 as f64 / 1e3
}

/// Four decimals are enough for a share.
pub(super) fn rounded(number: Option<f64>) -> Value {
    json!(number.map(|number| (number * 1e4).round() / 1e4))
}

fn described(kind: Type, description: &str) -> RefOr<Schema> {
    ObjectBuilder::new().schema_type(kind).description(Some(description)).build().into()
}

impl<T: 'static> Columns<T> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    fn with(mut self, name: &str, schema: RefOr<Schema>, read: impl Fn(&T, &Request) -> Value + 'static) -> Self {
        self.0.push((name.to_owned(), schema, Box::new(read)));
        self
    }

    pub(crate) fn count(self, name: &str, description: &str, read: impl Fn(&T) -> u64 + 'static) -> Self {
        self.with(name, described(Type::Integer, description), move |row, _| read(row).into())
    }

    pub(crate) fn number(self, name: &str, description: &str, read: impl Fn(&T) -> Option<f64> + 'static) -> Self {
        self.with(name, shape::or_null(described(Type::Number, description)), move |row, _| rounded(read(row)))
    }

    pub(crate) fn text(self, name: &str, description: &str, read: impl Fn(&T, &Request) -> Option<String> + 'static) -> Self {
        self.with(name, shape::or_null(described(Type::String, description)), move |row, request| read(row, request).into())
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, ..)| name.as_str())
    }

    pub(crate) fn row(&self, of: &T, request: &Request) -> Row {
        self.0.iter().map(|(name, _, read)| (name.clone(), read(of, request))).collect()
    }

    /// The schema of a row that begins with these text columns.
    pub(crate) fn schema(&self, keys: &[&str]) -> RefOr<Schema> {
        let keys = keys.iter().map(|name| (*name, shape::or_null(shape::any_text())));
        shape::open_object(&keys.chain(self.0.iter().map(|(name, schema, _)| (name.as_str(), schema.clone()))).collect::<Vec<_>>())
    }

    /// The schema of [`Self::respond`].
    pub(crate) fn report_schema(&self, key: &str) -> RefOr<Schema> {
        envelope(self.schema(&["start", key]), self.schema(&[]))
    }

    /// A report with a row for each interval and each value of the column `key`.
    pub(crate) fn respond(
        &self,
        request: &Request,
        (report, key): (&str, &str),
        mut rows: Vec<(usize, Option<String>, T)>,
        total: &T,
    ) -> Result<Response, Problem> {
        rows.sort_by(|a, b| (a.0, &a.1).cmp(&(b.0, &b.1)));
        let row = |(interval, subject, metrics): (usize, Option<String>, T)| {
            let mut row = self.row(&metrics, request);
            row.insert("start".into(), request.start(interval).into());
            row.insert(key.into(), subject.into());
            row
        };
        let names: Vec<&str> = ["start", key].into_iter().chain(self.names()).collect();
        request.respond(report, &names, &rows.into_iter().map(row).collect::<Vec<_>>(), self.row(total, request))
    }
}
