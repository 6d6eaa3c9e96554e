//! Describes operations on campaigns in the API's document.

use super::operation::Operation;
use crate::workforce::{described, with_bodies};
use tidegate_http::schema::any_text;
use tidegate_router::auth::Role;
use utoipa::openapi::OpenApi;

pub(super) const TAG: &str = "campaigns";

pub(super) fn describe<S>(document: &mut OpenApi, operations: Vec<Operation<S>>) {
    for (name, route) in operations.into_iter().filter_map(|operation| Some((operation.name, operation.route?))) {
        let roles: Vec<_> =
            Role::ALL.into_iter().filter(|role| (route.admits)(*role, false)).map(|role| format!("`{role}`")).collect();
        let (scheme, who) = match roles.as_slice() {
            [] => ("agent_token", "Needs a desk token, or the token or session of somebody with a seat.".to_owned()),
            roles => ("platform_token", format!("Needs one of the roles {}.", roles.join(", "))),
        };
        let operation = described(route.method, route.path, route.audit.is_some(), route.method != "GET")
            .named(TAG, name, route.summary)
            .secured(scheme, who)
            .problems(&["unauthorised", "forbidden"]);
        let operation = route.queries.iter().fold(operation, |operation, (name, help)| operation.query(name, any_text(), help));
        with_bodies(operation, (route.request)(), route.status, (route.response)()).describe(document);
    }
}
