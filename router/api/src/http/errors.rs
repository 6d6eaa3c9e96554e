//! The response to each error of `tidegate-people`.

use super::{AccessError, audit, checks, policy};
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_node::node::CreateTenantError;
use tidegate_people::{Conflict, Error};
use tidegate_store::keys::EraseError;

pub(super) fn to_problem(error: Error) -> Problem {
    let detail = error.to_string();
    match error {
        Error::NoDocuments | Error::NoTokens => Problem::not_found("no-such-route", detail),
        Error::Port(error) | Error::CreateTenant(CreateTenantError::Port(error)) => Problem::of_port(&error),
        Error::Seat(error) => AccessError::of(error).into(),
        Error::Internal(detail) => Problem::internal(detail),
        Error::NotReplicated(_) | Error::Overtaken => Problem::of("busy", detail).after(Millis(1_000)),
        Error::Unaudited(action) => audit::unrecorded(action),
        Error::LimitReached(_) | Error::CreateTenant(CreateTenantError::TooMany | CreateTenantError::NoMemory) => {
            Problem::of("limit-reached", detail)
        }
        Error::TooLarge(_) => Problem::of("too-large", detail),
        Error::RateLimited(_, retry_after) => Problem::of("rate-limited", detail).after(retry_after),
        Error::Forbidden(detail) => checks::forbidden(detail),
        Error::Changed(Conflict::Exists) => Problem::of("changed", detail).at("If-None-Match"),
        Error::Changed(_) => Problem::of("changed", detail).at("If-Match"),

        Error::SilentShard(_) | Error::Directory(_) => Problem::of("busy", detail).after(Millis(1_000)),
        Error::TenantElsewhere => Problem::of("busy", detail).after(Millis(250)),
        Error::LostTenant => Problem::of("contradictory", detail),
        Error::OfShard(problem) => Problem::told(problem),
        Error::BadPlace(field, _) => Problem::field(field, detail),

        Error::UnknownUser => Problem::not_found("unknown-item", detail).at("login"),
        Error::UnknownTenant => Problem::not_found("unknown-tenant", detail).at("/tenant"),
        Error::UnknownSeat => Problem::not_found("unknown-seat", format!("{detail}: PUT the agent first")).at("/seat"),
        Error::SeatRequired => Problem::field("/seat", detail),
        Error::BadLogin(_) => Problem::field("/login", detail),
        Error::SeveralMemberships => Problem::of("contradictory", format!("{detail}; use /v1/tenants/{{tenant}}/users")),
        Error::SeatOfOtherRole => Problem::field("/login", format!("{detail}; change it under /v1/users")),

        Error::SignInRefused(_) => Problem::of("sign-in-refused", detail),
        Error::WeakPassword => Problem::of("weak-password", detail).at("/password"),
        Error::CodeRequired(_, None) => Problem::of("code-required", detail).at("/code"),
        Error::CodeRequired(_, Some(set_up)) => Problem::of("code-required", detail).at("/code").with("totp", set_up),
        Error::UserChanged => Problem::of("code-required", detail),
        Error::SessionEnded => Problem::of("unauthorised", detail),

        Error::NoKeys => Problem::of("no-keys", detail),
        Error::UnknownCustomer | Error::Erase(EraseError::Unknown) => Problem::of("unknown-customer", detail),
        Error::IdentityInUse(id) => Problem::of("identity-in-use", detail).with("customer", format!("{id:016x}").into()),
        Error::UnreadableCustomer | Error::Erase(EraseError::NoMajority) => Problem::of("busy", detail).after(Millis(1_000)),
        Error::NothingToBlock => Problem::of("contradictory", detail),
        Error::Erase(cause) => {
            tracing::error!(
                cause = tidegate_cell::cell::chain(&cause),
                "keys or files of a customer being erased cannot be removed"
            );
            Problem::internal("the disk write failed: restart the node and erase again; see the node's log")
        }

        Error::CreateTenant(CreateTenantError::Taken) => Problem::of("contradictory", detail),
        Error::CreateTenant(error) => {
            tracing::error!(%error, "a tenant could not be created");
            Problem::internal("the tenant could not be created; see the node's log, then repeat the request")
        }
        Error::OtherSize => Problem::field("/size", detail),

        Error::NoPolicy => Problem::not_found("unknown-policy", format!("{detail}: PUT a policy")),
        Error::InvalidToml(_) => Problem::field("/text", detail),
        Error::BadChange(index) => Problem::field(format!("/changes/{index}"), detail),
        Error::UnknownQueue => Problem::not_found("unknown-queue", detail),
        Error::NullValue(pointer) => Problem::field(pointer, detail),
        Error::OtherName => Problem::field("/name", "differs from the name in the path; leave it out"),
        Error::QueueChanged(Conflict::Exists) => Problem::of("policy-changed", "the queue exists already").at("If-None-Match"),
        Error::QueueChanged(_) => {
            Problem::of("policy-changed", "read the queue again, merge, then retry with its ETag").at("If-Match")
        }
        Error::DefaultQueue => Problem::of("policy-invalid", detail),
        Error::InvalidEdit { faults, text, context } => policy::invalid_edit(faults, &text, context),
        Error::Activate(error) => policy::problem(&error),
        Error::PolicyBusy => Problem::of("policy-under-way", detail),
    }
}
