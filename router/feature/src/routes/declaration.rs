//! The one way to declare a route: [`Declared`] says who may call it, its audit action, its schemas and where it runs.
//!
//! The router's own routes and those of features differ only in their handlers. The API's layers and the OpenAPI document follow from
//! the [`Declaration`].

use super::{Access, Conditions, PAGE_ROWS_MAX, Paging};
use crate::forwarded::Topic;
use tidegate_http::operation::Operation;
use tidegate_http::schema::{any_text, integer, pattern, words};
use utoipa::ToSchema;
use utoipa::openapi::path::HttpMethod;
use utoipa::openapi::{OpenApi, RefOr, Schema};

const BODY_BYTES_MAX: usize = 16 << 10;

/// It gets the status of a response with a body.
type Description = Box<dyn FnOnce(Operation, u16) -> Operation>;

/// Gives the schema and the description of a parameter in a path.
pub type PathParameter = fn(&str) -> (RefOr<Schema>, &'static str);

/// A route with a handler of the type `H`.
#[must_use]
pub struct Declared<H> {
    /// What serving it needs.
    pub declared: Declaration,
    /// Its handler.
    pub handler: H,
    /// They run only for the document, because schemas are slow to build.
    descriptions: Vec<Description>,
}

/// What the API needs to know of a route.
pub struct Declaration {
    /// Its method.
    pub method: &'static str,
    /// Its whole path. It is empty if only other nodes call it.
    pub path: &'static str,
    /// Its id in the OpenAPI document and between nodes.
    pub name: &'static str,
    /// Who may call it.
    pub access: Access,
    /// Its name in the audit log.
    pub action: Option<&'static str>,
    /// Why a write is not audited.
    pub audit_exemption: Option<&'static str>,
    /// The largest body that the API reads for a feature's handler.
    pub body_bytes_max: usize,
    /// A missing body is read as `{}`.
    pub has_optional_body: bool,
    /// It recognises a retry by its `Idempotency-Key`.
    pub is_keyed: bool,
    /// How it pages, if it is a list.
    pub paging: Option<Paging>,
    /// The fields that its ETag covers, if it is a read that has one.
    pub etag: Option<&'static [&'static str]>,
    /// What it does with `If-Match` and `If-None-Match`.
    pub conditions: Conditions,
    tag: &'static str,
    summary: &'static str,
    /// Of a response with a body.
    pub(super) status: u16,
    pub(super) queries: Vec<(&'static str, RefOr<Schema>)>,
    /// None if it runs on the node that is asked.
    pub(super) topic: Option<Topic>,
}

impl<H> Declared<H> {
    /// A route that runs on the node that is asked.
    pub fn with_handler(method: &'static str, path: &'static str, access: Access, handler: H) -> Self {
        let declared = Declaration {
            method,
            path,
            name: "",
            access,
            action: None,
            audit_exemption: None,
            body_bytes_max: BODY_BYTES_MAX,
            has_optional_body: false,
            is_keyed: false,
            paging: None,
            etag: None,
            conditions: if method == "GET" { Conditions::OfHandler } else { Conditions::Refused },
            tag: "",
            summary: "",
            status: 200,
            queries: Vec::new(),
            topic: None,
        };
        Self { declared, handler, descriptions: Vec::new() }
    }

    pub(super) fn map_handler<G>(self, map: impl FnOnce(H) -> G) -> Declared<G> {
        Declared { declared: self.declared, handler: map(self.handler), descriptions: self.descriptions }
    }

    /// Its group in the document, its unique id, and what it does in one line.
    pub fn named(mut self, tag: &'static str, name: &'static str, summary: &'static str) -> Self {
        self.declared.tag = tag;
        self.declared.name = name;
        self.declared.summary = summary;
        self
    }

    /// Replaces who may call it.
    pub fn access(mut self, access: Access) -> Self {
        self.declared.access = access;
        self
    }

    /// Each call is in the audit log before it is carried out.
    pub fn audited(mut self, action: &'static str) -> Self {
        self.declared.action = Some(action);
        self.problems(&["audit-failed"])
    }

    /// Says why this write is not audited.
    pub fn unaudited(mut self, reason: &'static str) -> Self {
        self.declared.audit_exemption = Some(reason);
        self
    }

    /// It is a list that takes `limit` and `cursor`.
    pub fn paged_by(mut self, paging: Paging) -> Self {
        self.declared.paging = Some(paging);
        self
    }

    /// It is a list whose handler returns all rows in this field.
    pub fn lists(self, field: &'static str) -> Self {
        self.paged_by(Paging::Complete(field))
    }

    /// The last declared response has an ETag: its own, or else a hash of these fields, or else of the whole body.
    pub fn tagged(mut self, fields: &'static [&'static str]) -> Self {
        self.declared.etag = Some(fields);
        self.with_header("ETag", "For `If-Match`.")
    }

    /// It changes what the [tagged](Self::tagged) read at `path` returns. Its own path begins with that one. A POST must fail if that
    /// resource is missing.
    pub fn changes(mut self, path: &'static str) -> Self {
        self.declared.conditions = Conditions::Of(path);
        self.condition_headers(&format!("The `ETag` of `GET {path}`. Do this only if it is still the same."))
    }

    /// Its handler checks `If-Match` and `If-None-Match`.
    pub fn checks_conditions(mut self) -> Self {
        self.declared.conditions = Conditions::OfHandler;
        self
    }

    /// Describes both headers. `if_match` is the text of the first.
    pub fn condition_headers(self, if_match: &str) -> Self {
        self.header("If-Match", pattern("^(\\*|\"[0-9a-f]{64}\")$"), if_match)
            .header("If-None-Match", words(&["*"]), "Do this only if the resource does not exist.")
            .problems(&["changed"])
    }

    /// All fields of its body are optional, so a missing one is read as `{}`.
    pub fn optional_body(mut self) -> Self {
        self.declared.has_optional_body = true;
        self.described(Operation::optional_body)
    }

    /// An optional parameter of the query.
    pub fn query(mut self, name: &'static str, schema: RefOr<Schema>, description: &str) -> Self {
        self.declared.queries.push((name, schema.clone()));
        let description = description.to_owned();
        self.described(move |operation| operation.query(name, schema, &description))
    }

    /// See [`Operation::header`].
    pub fn header(self, name: &'static str, schema: RefOr<Schema>, description: &str) -> Self {
        let description = description.to_owned();
        self.described(move |operation| operation.header(name, schema, &description))
    }

    /// See [`Operation::says`].
    pub fn says(self, description: impl Into<String>) -> Self {
        let description = description.into();
        self.described(|operation| operation.says(description))
    }

    /// See [`Operation::secured`].
    pub fn secured(self, scheme: &'static str, who: String) -> Self {
        self.described(move |operation| operation.secured(scheme, who))
    }

    /// See [`Operation::shape`].
    pub fn shape(self, name: &str, schema: RefOr<Schema>) -> Self {
        let name = name.to_owned();
        self.described(move |operation| operation.shape(&name, schema))
    }

    /// See [`Operation::answers`].
    pub fn answers<R: ToSchema + 'static>(self, status: u16, description: &str) -> Self {
        let description = description.to_owned();
        self.described(move |operation| operation.answers::<R>(status, &description))
    }

    /// See [`Operation::answer`].
    pub fn answer(self, status: u16, description: &str, content: Option<(&'static str, RefOr<Schema>)>) -> Self {
        let description = description.to_owned();
        self.described(move |operation| operation.answer(status, &description, content))
    }

    /// See [`Operation::or_as`].
    pub fn or_as(self, media_type: &'static str, schema: RefOr<Schema>) -> Self {
        self.described(move |operation| operation.or_as(media_type, schema))
    }

    /// See [`Operation::with_header`].
    pub fn with_header(self, name: &'static str, description: &'static str) -> Self {
        self.described(move |operation| operation.with_header(name, description))
    }

    /// See [`Operation::problems`].
    pub fn problems(self, slugs: &[&'static str]) -> Self {
        let slugs = slugs.to_vec();
        self.described(move |operation| operation.problems(&slugs))
    }

    /// Adds anything to its description, once the document is made.
    pub fn described(self, describe: impl FnOnce(Operation) -> Operation + 'static) -> Self {
        self.described_with_status(|operation, _| describe(operation))
    }

    /// As [`Self::described`], with the status that `creates` may change later.
    pub fn described_with_status(mut self, describe: impl FnOnce(Operation, u16) -> Operation + 'static) -> Self {
        self.descriptions.push(Box::new(describe));
        self
    }

    /// Adds it to a document. `common` adds what all routes of its kind have, before its own description.
    pub fn describe(self, document: &mut OpenApi, parameter: PathParameter, common: fn(&Declaration, Operation) -> Operation) {
        let declared = &self.declared;
        let method = match declared.method {
            "POST" => HttpMethod::Post,
            "PUT" => HttpMethod::Put,
            "PATCH" => HttpMethod::Patch,
            "DELETE" => HttpMethod::Delete,
            _ => HttpMethod::Get,
        };
        let mut operation = Operation::new(method, declared.path, (), parameter);
        operation = common(declared, operation.named(declared.tag, declared.name, declared.summary));
        operation = self.descriptions.into_iter().fold(operation, |operation, describe| describe(operation, declared.status));
        if declared.conditions == Conditions::Refused {
            operation = operation.problems(&["changed"]);
        }
        declared.with_paging(operation).describe(document);
    }
}

impl Declaration {
    /// Declares the parameters of a list that its handler lacks. `limit` has the range of the handler's own.
    fn with_paging(&self, mut operation: Operation) -> Operation {
        let Some(paging) = self.paging else { return operation };
        let query = |wanted: Option<&str>| self.queries.iter().find(|(name, _)| Some(*name) == wanted);
        if query(Some("limit")).is_none() {
            let own = query(paging.own_name("limit"));
            let schema = own.map_or_else(|| integer(1, PAGE_ROWS_MAX), |(_, schema)| schema.clone());
            operation = operation.query("limit", schema, "Maximum number of rows. The response then has `next_cursor`.");
        }
        operation.query("cursor", any_text(), "The `next_cursor` of the previous page.")
    }
}
