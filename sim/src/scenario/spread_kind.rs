//! [`SpreadKind`]: every distribution that a file can name, and the form in which it is written.
//!
//! The tables of a scenario hold a [`Spread`], which cannot gain a variant. Match on its [`SpreadKind`] instead.

use super::quantity::Span;
use super::spread::{Part, Spread};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// A probability distribution of a duration.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum SpreadKind {
    /// Always the same.
    Constant {
        /// The value.
        value: Span,
    },
    /// Every duration between two bounds is equally likely.
    Uniform {
        /// The lower bound.
        min: Span,
        /// The upper bound.
        max: Span,
    },
    /// Exponential.
    Exponential {
        /// Its mean.
        mean: Span,
    },
    /// Log-normal.
    LogNormal {
        /// Its mean.
        mean: Span,
        /// Coefficient of variation (standard deviation / mean), above 0.
        cv: f64,
    },
    /// Gamma.
    Gamma {
        /// Its mean.
        mean: Span,
        /// Coefficient of variation (standard deviation / mean), above 0.
        cv: f64,
    },
    /// Weibull: survival exp(-(x / scale)^shape).
    Weibull {
        /// Its scale.
        scale: Span,
        /// Its shape, above 0.
        shape: f64,
    },
    /// One of the listed values, each equally likely.
    Empirical {
        /// Observations, at least one.
        values: Vec<Span>,
    },
    /// A stepwise survival curve, such as a Kaplan-Meier estimate.
    Table {
        /// Times of the steps, in ascending order.
        at: Vec<Span>,
        /// Share remaining after each step, falling, from below 1 to at least 0.
        survival: Vec<f64>,
        /// Mean remaining time (exponential) after the last step. Default: unlimited.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rest: Option<Span>,
    },
    /// A mixture of several distributions.
    Mixture {
        /// The parts; their shares sum to 1.
        part: Vec<Part>,
    },
}

impl JsonSchema for Spread {
    fn schema_name() -> Cow<'static, str> {
        "Spread".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        SpreadKind::json_schema(generator)
    }
}
