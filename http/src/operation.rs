//! One operation of an HTTP API, as the OpenAPI document describes it.
//!
//! An operation lists its problems by slug; statuses and titles come from the table of `tidegate_model::problem`. Its `T` is
//! whatever its owner declares with it, such as the handler and the permission.

use crate::schema;
use std::collections::BTreeMap;
use tidegate_model::problem::{self, ProblemType};
use utoipa::ToSchema;
use utoipa::openapi::content::ContentBuilder;
use utoipa::openapi::header::HeaderBuilder;
use utoipa::openapi::path::{HttpMethod, OperationBuilder, Parameter, ParameterBuilder, ParameterIn};
use utoipa::openapi::request_body::RequestBodyBuilder;
use utoipa::openapi::response::{Response, ResponseBuilder};
use utoipa::openapi::security::SecurityRequirement;
use utoipa::openapi::{Components, OpenApi, Ref, Required};
use utoipa::openapi::{RefOr, Schema};

/// An operation.
pub struct Operation<T = ()> {
    /// What its owner declares with it.
    pub route: T,
    /// Its method.
    pub method: HttpMethod,
    /// Its path, with parameters in braces.
    pub path: &'static str,
    id: &'static str,
    tag: &'static str,
    summary: &'static str,
    description: String,
    /// The security scheme, and a sentence on who may call.
    security: Option<(&'static str, String)>,
    parameters: Vec<Parameter>,
    bodies: Vec<(&'static str, RefOr<Schema>)>,
    body_required: bool,
    answers: Vec<(u16, Response)>,
    problems: Vec<&'static str>,
    schemas: Vec<(String, RefOr<Schema>)>,
}

impl<T> Operation<T> {
    /// An operation. `parameter` gives the schema and description of each parameter in the path.
    pub fn new(method: HttpMethod, path: &'static str, route: T, parameter: fn(&str) -> (RefOr<Schema>, &'static str)) -> Self {
        let op = Self {
            route,
            method,
            path,
            id: "",
            tag: "",
            summary: "",
            description: String::new(),
            security: None,
            parameters: Vec::new(),
            bodies: Vec::new(),
            body_required: true,
            answers: Vec::new(),
            problems: Vec::new(),
            schemas: Vec::new(),
        };
        let names = path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
        names.fold(op, |op, name| op.parameter(name, ParameterIn::Path, true, parameter(name).0, parameter(name).1))
    }

    /// A parameter.
    pub fn parameter(mut self, name: &str, place: ParameterIn, required: bool, schema: RefOr<Schema>, says: &str) -> Self {
        let required = if required { Required::True } else { Required::False };
        let parameter = ParameterBuilder::new().name(name).parameter_in(place).required(required);
        self.parameters.push(parameter.schema(Some(schema)).description(Some(says)).build());
        self
    }

    /// Its body may be left out, which is the same as an empty object.
    pub fn optional_body(mut self) -> Self {
        self.body_required = false;
        self
    }

    /// Its id (unique), the group it stands in, and what it does in one line.
    pub fn named(mut self, tag: &'static str, id: &'static str, summary: &'static str) -> Self {
        (self.tag, self.id, self.summary) = (tag, id, summary);
        self
    }

    /// What a caller must know beyond the summary.
    pub fn says(mut self, description: impl Into<String>) -> Self {
        self.description = description.into();
        self
    }

    /// It needs a token of this security scheme; `who` ends the description.
    pub fn secured(mut self, scheme: &'static str, who: String) -> Self {
        self.security = Some((scheme, who));
        self
    }

    /// An optional parameter of the query.
    pub fn query(self, name: &str, schema: RefOr<Schema>, says: &str) -> Self {
        self.parameter(name, ParameterIn::Query, false, schema, says).problems(&["bad-parameter", "unknown-parameter"])
    }

    /// An optional header.
    pub fn header(self, name: &str, schema: RefOr<Schema>, says: &str) -> Self {
        self.parameter(name, ParameterIn::Header, false, schema, says).problems(&["bad-parameter"])
    }

    /// It takes one JSON value of a named shape.
    pub fn json_body(self, name: &str, shape: RefOr<Schema>) -> Self {
        let op = self.shape(name, shape).body("application/json", RefOr::Ref(Ref::from_schema_name(name)));
        op.problems(&["malformed", "bad-field", "unknown-field", "too-long", "too-large"])
    }

    /// It takes a body of this media type.
    pub fn body(mut self, kind: &'static str, schema: RefOr<Schema>) -> Self {
        self.bodies.push((kind, schema));
        self
    }

    /// A named shape that others refer to.
    pub fn shape(mut self, name: &str, shape: RefOr<Schema>) -> Self {
        self.schemas.push((name.to_owned(), shape));
        self
    }

    /// It answers with JSON.
    pub fn answers<R: ToSchema>(mut self, status: u16, says: &str) -> Self {
        R::schemas(&mut self.schemas);
        let schema = RefOr::Ref(Ref::from_schema_name(R::name()));
        self.shape(&R::name(), R::schema()).answer(status, says, Some(("application/json", schema)))
    }

    /// It answers with a text, or with nothing but a status.
    pub fn answer(mut self, status: u16, says: &str, content: Option<(&str, RefOr<Schema>)>) -> Self {
        let mut response = ResponseBuilder::new().description(says);
        if let Some((kind, schema)) = content {
            response = response.content(kind, ContentBuilder::new().schema(Some(schema)).build());
        }
        self.answers.push((status, response.build()));
        self
    }

    /// Another media type of the last answer.
    pub fn or_as(mut self, kind: &str, schema: RefOr<Schema>) -> Self {
        if let Some((_, response)) = self.answers.last_mut() {
            response.content.insert(kind.to_owned(), ContentBuilder::new().schema(Some(schema)).build().into());
        }
        self
    }

    /// An answer's header.
    pub fn with_header(mut self, name: &str, says: &str) -> Self {
        if let Some((_, response)) = self.answers.last_mut() {
            let header = HeaderBuilder::new().schema(Some(schema::any_text())).description(Some(says)).build();
            response.headers.insert(name.to_owned(), header.into());
        }
        self
    }

    /// Problems that it may answer with, by slug, beyond the common ones.
    pub fn problems(mut self, slugs: &[&'static str]) -> Self {
        self.problems.extend_from_slice(slugs);
        self
    }

    /// Writes it into a document.
    pub fn describe(&self, document: &mut OpenApi) {
        let mut op = OperationBuilder::new().operation_id(Some(self.id)).tag(self.tag).summary(Some(self.summary));
        op = op.securities(Some(self.security.iter().map(|(scheme, _)| SecurityRequirement::new(*scheme, Vec::<String>::new()))));
        let who = self.security.as_ref().map_or("", |(_, who)| who);
        op = op.description(Some(format!("{}\n\n{who}", self.description).trim()).filter(|text| !text.is_empty()));
        for parameter in &self.parameters {
            op = op.parameter(parameter.clone());
        }
        if !self.bodies.is_empty() {
            let required = if self.body_required { Required::True } else { Required::False };
            let mut body = RequestBodyBuilder::new().required(Some(required));
            for (kind, schema) in &self.bodies {
                body = body.content(*kind, ContentBuilder::new().schema(Some(schema.clone())).build());
            }
            op = op.request_body(Some(body.build()));
        }
        for (status, response) in &self.answers {
            op = op.response(status.to_string(), response.clone());
        }
        for (status, rows) in by_status(&self.problems) {
            op = op.response(status.to_string(), problem_response(&rows));
        }
        document.paths.add_path_operation(self.path, vec![self.method.clone()], op.build());
        let components = document.components.get_or_insert_with(Components::new);
        for (name, schema) in &self.schemas {
            components.schemas.insert(name.clone(), schema.clone());
        }
    }
}

fn by_status(slugs: &[&'static str]) -> BTreeMap<u16, Vec<&'static ProblemType>> {
    let mut grouped = BTreeMap::<u16, Vec<_>>::new();
    for row in slugs.iter().filter_map(|slug| problem::find(slug)) {
        let rows = grouped.entry(row.status).or_default();
        if !rows.contains(&row) {
            rows.push(row);
        }
    }
    grouped
}

/// An answer with one of some problems.
fn problem_response(rows: &[&ProblemType]) -> Response {
    let lines: Vec<_> =
        rows.iter().map(|row| format!("[`{}`]({}{}): {}", row.slug, problem::URI, row.slug, row.title.en)).collect();
    let schema = RefOr::<Schema>::Ref(Ref::from_schema_name("Problem"));
    let content = ContentBuilder::new().schema(Some(schema)).build();
    let mut response = ResponseBuilder::new().description(lines.join("; ")).content("application/problem+json", content);
    if rows.iter().any(|row| matches!(row.slug, "busy" | "rate-limited" | "idempotency-under-way")) {
        let says = "Seconds to wait before retrying.";
        response =
            response.header("Retry-After", HeaderBuilder::new().schema(Some(schema::any_text())).description(Some(says)).build());
    }
    response.build()
}
