//! How a quantity spreads: the distributions that a scenario may name, by mean and coefficient of variation where people think so.
//!
//! A spread is data; [`crate::kernel::sample::Distribution`] draws from it. All spans; the coefficient of variation is the
//! deviation over the mean. `table` is a survival curve as Kaplan and Meier estimate it: past its last moment those who are left
//! never give up, unless `rest` says how long they stay on average.

use super::quantity::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A probability distribution of a duration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Spread {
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

/// A part of a mixture.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// Probability of this part, 0 to 1.
    pub share: f64,
    /// Its distribution.
    pub spread: Spread,
}

impl Spread {
    /// Exponential with this mean, in seconds.
    ///
    /// # Panics
    /// If the mean is no span.
    pub fn exponential_seconds(mean: f64) -> Self {
        Self::Exponential { mean: Span::from_seconds(mean).expect("a mean is a span") }
    }
}
