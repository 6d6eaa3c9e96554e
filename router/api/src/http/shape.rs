//! Schemas of the values that only this API reads and writes.

pub(super) use tidegate_http::schema::*;
use utoipa::openapi::schema::{ArrayBuilder, ObjectBuilder, SchemaType, Type};
use utoipa::openapi::{RefOr, Schema};

/// An object in a response. Its methods take field names separated by spaces; a name that ends in `?` may be null.
#[derive(Default)]
pub(super) struct Record(ObjectBuilder);

impl Record {
    pub(super) fn with(self, names: &str, schema: RefOr<Schema>) -> Self {
        Self(names.split(' ').fold(self.0, |object, name| match name.strip_suffix('?') {
            Some(name) => object.property(name, or_null(schema.clone())).required(name),
            None => object.property(name, schema.clone()).required(name),
        }))
    }

    pub(super) fn texts(self, names: &str) -> Self {
        self.with(names, any_text())
    }

    pub(super) fn integers(self, names: &str) -> Self {
        self.with(names, whole())
    }

    /// One field that may be absent.
    pub(super) fn optional(self, name: &str, schema: RefOr<Schema>) -> Self {
        Self(self.0.property(name, schema))
    }

    pub(super) fn inline(self) -> RefOr<Schema> {
        self.0.build().into()
    }

    /// The document lists it as a component.
    pub(super) fn named(self, name: &str) -> RefOr<Schema> {
        self.0.title(Some(name)).build().into()
    }
}

/// The body of a `PUT`, which also takes the read-only fields of what its `GET` returns.
pub(super) fn with_read_only<'a>(fields: &[(&'a str, bool, RefOr<Schema>)], read_only: &[&'a str]) -> RefOr<Schema> {
    let ignored = ObjectBuilder::new().schema_type(SchemaType::AnyValue).description(Some("Read-only; it is ignored."));
    let ignored: RefOr<Schema> = ignored.build().into();
    let mut fields = fields.to_vec();
    fields.extend(read_only.iter().map(|name| (*name, false, ignored.clone())));
    object(&fields)
}

/// The latest timestamp in a request.
pub(super) const TIME_MS_MAX: u64 = 100_000_000_000_000;

/// Any integer.
pub(super) fn whole() -> RefOr<Schema> {
    ObjectBuilder::new().schema_type(Type::Integer).build().into()
}

/// A list of any length.
pub(super) fn array(of: RefOr<Schema>) -> RefOr<Schema> {
    ArrayBuilder::new().items(of).build().into()
}

/// An Idempotency-Key.
pub(super) fn key() -> RefOr<Schema> {
    pattern(format!("^[!-~]{{1,{}}}$", super::KEY_BYTES_MAX))
}

/// An event's number: `0` is the beginning.
pub(super) fn event() -> RefOr<Schema> {
    pattern("^(0|(0|[1-9][0-9]{0,18})-(0|[1-9][0-9]{0,8}))$")
}

/// The shape of a parameter in a path, and what it is.
pub(super) fn path_parameter(name: &str) -> (RefOr<Schema>, &'static str) {
    match name {
        "tenant" => (pattern(decimal(u64::from(u32::MAX))), "The tenant."),
        "conversation" => (pattern("^(?!0+$)[0-9a-fA-F]{1,32}$"), "The conversation id: 1 to 32 hexadecimal digits, not 0."),
        "identity" => (pattern("^(?!0+$)[0-9a-fA-F]{1,32}$"), "The identity id: 1 to 32 hexadecimal digits, not 0."),
        "customer" => (any_text(), "Your own id of the customer, or the one in responses or events."),
        "contact" => (pattern(decimal(u64::MAX)), "The contact id, as a decimal string."),
        "agent" | "seat" => (pattern(decimal(u64::MAX)), "The agent id, which is also the seat id, as a decimal string."),
        "account" => (pattern(decimal(u64::from(u32::MAX))), "The channel account."),
        "id" => (pattern(decimal(u64::from(u32::MAX))), "The webhook."),
        "cell" => (pattern(decimal(u64::from(u32::MAX))), "The cell."),
        "event" => (event(), "The event."),
        "name" => (line(1, tidegate_model::limits::NAME_BYTES_MAX), "Its name."),
        "kind" => (pattern("^[a-z0-9_-]{1,64}$"), "A kind of resource, such as `inbox`, `email`, `voice` or `ai`."),
        "plan" => (any_text(), "The name of a peak plan of the active policy."),
        "login" => (pattern(tidegate_people::LOGIN_PATTERN), "The user's login; case is ignored."),
        "item" => (pattern("^[a-z0-9][a-z0-9_-]{0,63}$"), "The id that you choose for it."),
        "hash" | "file" => (pattern("^[0-9a-fA-F]{64}$"), "The hash of its content."),
        "slug" => (pattern("^[a-z-]{1,64}$"), "The problem's slug."),
        _ => (any_text(), "An id."),
    }
}
