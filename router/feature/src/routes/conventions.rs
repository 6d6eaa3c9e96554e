//! How a route declares [`Paging`] and conditional writes, which the API carries out alike for all routes.

use tidegate_http::operation::Operation;
use tidegate_http::schema::{any_text, integer, or_null, pattern, words};
use utoipa::openapi::{OpenApi, RefOr, Schema};

/// The most rows of a page that is cut out of a complete list.
pub const PAGE_ROWS_MAX: u64 = 1_000;

/// How a list's handler pages. Callers send `limit` and `cursor`, and get `next_cursor`.
#[derive(Clone, Copy, Debug)]
pub enum Paging {
    /// It takes these parameters for the cursor and the limit, and returns `next`.
    Next(&'static str, &'static str),
    /// It takes `offset` and `max`, and returns the rows in this field and their total in `of`.
    Offset(&'static str),
    /// It returns all rows in this field.
    Complete(&'static str),
}

impl Paging {
    /// The handler's own name for a parameter; none if the handler must not get it.
    pub fn own_name(self, name: &str) -> Option<&str> {
        match (self, name) {
            (Self::Next(own, _), "cursor") | (Self::Next(_, own), "limit") => Some(own),
            (Self::Offset(_), "cursor") => Some("offset"),
            (Self::Offset(_), "limit") => Some("max"),
            (Self::Complete(_), "cursor" | "limit") => None,
            _ => Some(name),
        }
    }

    /// Declares the parameters that the handler lacks.
    pub(super) fn with_parameters(self, mut operation: Operation, rows_max: u64) -> Operation {
        if self.own_name("limit") != Some("limit") {
            operation =
                operation.query("limit", integer(1, rows_max), "Maximum number of rows. The response then has `next_cursor`.");
        }
        operation.query("cursor", any_text(), "The `next_cursor` of the previous page.")
    }
}

/// Adds `next_cursor` to the response of a list, if its schema is a named object.
pub(super) fn add_next_cursor(document: &mut OpenApi, path: &str) -> Option<()> {
    let RefOr::T(response) = document.paths.paths.get(path)?.get.as_ref()?.responses.responses.get("200")? else { return None };
    let response = serde_json::to_value(response).ok()?;
    let (_, name) = response["content"]["application/json"]["schema"]["$ref"].as_str()?.rsplit_once('/')?;
    let RefOr::T(Schema::Object(list)) = document.components.as_mut()?.schemas.get_mut(name)? else { return None };
    list.properties.insert("next_cursor".to_owned(), or_null(any_text()));
    Some(())
}

/// Declares that a write honours `If-Match` and `If-None-Match`. `if_match` describes the first.
pub fn with_condition_headers<T>(operation: Operation<T>, if_match: &str) -> Operation<T> {
    operation
        .header("If-Match", pattern("^(\\*|\"[0-9a-f]{64}\")$"), if_match)
        .header("If-None-Match", words(&["*"]), "Do this only if the resource does not exist.")
        .problems(&["changed"])
}
