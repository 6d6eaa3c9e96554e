//! What a node shows its operators: Prometheus [`metrics`], and the JSON that [`explain`]s a routing decision.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod explain;
pub mod metrics;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    use crate::explain::ContactExplanation;
    use tidegate_cell::internal::WholeExplanation;

    /// The JSON shape of an explanation with the agents' levels.
    pub fn explanation_with_levels(tenant: tidegate_model::TenantId, whole: &WholeExplanation) -> ContactExplanation {
        ContactExplanation::with_levels(tenant, whole)
    }
}
