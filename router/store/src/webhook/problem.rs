//! Webhook errors as the API reports them.

use super::HookError;
use serde_json::json;
use tidegate_cell::cell::chain;
use tidegate_http::Problem;
use tidegate_model::port::PortError;

impl From<HookError> for Problem {
    fn from(error: HookError) -> Self {
        match &error {
            HookError::Unknown => Self::not_found("unknown-webhook", "the tenant has no such webhook"),
            HookError::UnknownLetter => Self::not_found("unknown-dead-letter", "it was already retried, or is not a dead letter"),
            HookError::TooMany => Self::of("limit-reached", format!("{error}: remove one")),
            HookError::Url(error) => Self::field("/url", error.to_string()),
            HookError::Types(error) => Self::field("/types", error.to_string()),
            HookError::Secret => Self::field("/secret", error.to_string()),
            HookError::Place { floor, newest } => Self::field("/after", error.to_string())
                .with("oldest", json!(floor.to_string()))
                .with("newest", json!(newest.to_string())),
            HookError::Closed => Self::of_port(&PortError::Closed),
            HookError::NoMajority => {
                Problem::of("timeout", "the leader changed during the request: check whether it was applied before you retry")
            }
            _ => {
                tracing::error!(error = chain(&error), "a webhook cannot be changed");
                Self::internal("the change could not be saved; see the node's log")
            }
        }
    }
}
