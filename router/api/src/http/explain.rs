//! GET why a contact went where it went: told from the log by the keeper, beside the deciding thread.
//!
//! It refuses to know how a contact is explained (`tidegate_core::explain`) and how the answer looks (`crate::explain`).

use super::checks;
use super::request::Asked;
use crate::explain::ContactExplanation;
use axum::Json;
use axum::extract::Path;
use tidegate_cell::cell::{Ask, ExplainError};
use tidegate_http::Problem;
use tidegate_model::ids::ContactId;
use tidegate_model::time::Millis;

/// Most rows of a list.
pub(super) const ROWS_MAX: u64 = 1_000;

/// GET an explanation.
pub(super) async fn contact(
    Path((tenant, contact)): Path<(String, String)>,
    asked: Asked,
) -> Result<Json<ContactExplanation>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["rows"])?;
    let rows = query.integer("rows", 2..=ROWS_MAX, 10)? as usize;
    let ask = Ask { tenant, contact: ContactId(checks::id("contact", &contact)?), rows };
    match asked.api.node(tenant).explain(ask).await {
        Ok(explained) => Ok(Json(ContactExplanation::new(tenant, &explained))),
        Err(error) => Err(problem(&error)),
    }
}

fn problem(error: &ExplainError) -> Problem {
    match error {
        ExplainError::UnknownContact { .. }
        | ExplainError::Forgotten { .. }
        | ExplainError::NoLog
        | ExplainError::UnknownTenant { .. } => Problem::not_found("unknown-contact", error.to_string()),
        ExplainError::Busy => Problem::of("busy", error.to_string()).after(Millis(1_000)),
        ExplainError::Stopped => Problem::of("closed", "use another node, or wait for the restart"),
        ExplainError::TooLong => Problem::of("timeout", error.to_string()),
        _ => {
            tracing::error!("a contact could not be explained: {}", tidegate_cell::cell::chain(error));
            Problem::internal("the log cannot be read: see the node's log")
        }
    }
}
