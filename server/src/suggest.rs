//! "Did you mean" hints for mistyped names in a configuration.

pub(crate) use tidegate_services::did_you_mean;
pub use tidegate_services::unknown;
