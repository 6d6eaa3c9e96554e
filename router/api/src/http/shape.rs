//! Schemas of the values that only this API reads.

pub(super) use tidegate_http::schema::*;
use utoipa::openapi::{RefOr, Schema};

/// An Idempotency-Key.
pub(super) fn key() -> RefOr<Schema> {
    pattern(format!("^[!-~]{{1,{}}}$", super::KEY_BYTES_MAX))
}

/// A cursor of a list.
pub(super) fn cursor() -> RefOr<Schema> {
    pattern("^c[0-9a-f]{1,8}$")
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
        "customer" => {
            let says =
                "The customer id shown in conversations: 1 to 16 hexadecimal digits, not 0. The decimal form in events works too.";
            (pattern(format!("^(?!0+$)[0-9a-fA-F]{{1,16}}$|{}", decimal(u64::MAX))), says)
        }
        "contact" => (pattern(decimal(u64::MAX)), "The contact id, as a decimal string."),
        "agent" | "seat" => (pattern(decimal(u64::MAX)), "The agent id, which is also the seat id, as a decimal string."),
        "account" => (pattern(decimal(u64::from(u32::MAX))), "The channel account."),
        "id" => (pattern(decimal(u64::from(u32::MAX))), "The webhook."),
        "cell" => (pattern(decimal(u64::from(u32::MAX))), "The cell."),
        "event" => (event(), "The event."),
        "plan" => (any_text(), "The name of a peak plan of the active policy."),
        "login" => (pattern(super::workplace::LOGIN_PATTERN), "The user's login; case is ignored."),
        "item" => (pattern("^[a-z0-9][a-z0-9_-]{0,63}$"), "The id that you choose for it."),
        "hash" | "file" => (pattern("^[0-9a-fA-F]{64}$"), "The hash of its content."),
        "slug" => (pattern("^[a-z-]{1,64}$"), "The problem's slug."),
        _ => (any_text(), "An id."),
    }
}
