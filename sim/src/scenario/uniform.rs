//! The uniform distribution, and the form in which a file writes every distribution.
//!
//! [`Spread`] is exhaustive and cannot gain a variant. So a uniform distribution is held as [`Spread::Empirical`] with evenly spaced
//! values, which is nearly right for code that knows no better. [`Spread::as_uniform`] recognises it, so that it is sampled exactly
//! and written back as `kind = "uniform"`.

use super::quantity::Span;
use super::spread::{Part, Spread};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// Intervals between the values that stand for a uniform distribution.
const STEPS: u32 = 1_024;

fn evenly_spaced(min: Span, max: Span) -> impl Iterator<Item = Span> {
    let step = (max.seconds() - min.seconds()) / f64::from(STEPS);
    (0..STEPS).map(move |i| Span::from_seconds(min.seconds() + step * f64::from(i)).unwrap_or(max)).chain([max])
}

impl Spread {
    /// Every duration from `min` to `max` is equally likely. `None` if `min` is above `max`.
    pub fn uniform(min: Span, max: Span) -> Option<Self> {
        if min < max {
            return Some(Self::Empirical { values: evenly_spaced(min, max).collect() });
        }
        (min <= max).then_some(Self::Constant { value: min })
    }

    /// The bounds of a distribution that [`Self::uniform`] made.
    pub fn as_uniform(&self) -> Option<(Span, Span)> {
        let Self::Empirical { values } = self else { return None };
        let (min, max) = (*values.first()?, *values.last()?);
        (min < max && values.iter().copied().eq(evenly_spaced(min, max))).then_some((min, max))
    }
}

/// A probability distribution of a duration.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum Written {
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

impl TryFrom<Written> for Spread {
    type Error = &'static str;

    fn try_from(written: Written) -> Result<Self, Self::Error> {
        Ok(match written {
            Written::Constant { value } => Self::Constant { value },
            Written::Uniform { min, max } => {
                Self::uniform(min, max).ok_or("min is above max in a uniform distribution; swap them")?
            }
            Written::Exponential { mean } => Self::Exponential { mean },
            Written::LogNormal { mean, cv } => Self::LogNormal { mean, cv },
            Written::Gamma { mean, cv } => Self::Gamma { mean, cv },
            Written::Weibull { scale, shape } => Self::Weibull { scale, shape },
            Written::Empirical { values } => Self::Empirical { values },
            Written::Table { at, survival, rest } => Self::Table { at, survival, rest },
            Written::Mixture { part } => Self::Mixture { part },
        })
    }
}

impl From<Spread> for Written {
    fn from(spread: Spread) -> Self {
        if let Some((min, max)) = spread.as_uniform() {
            return Self::Uniform { min, max };
        }
        match spread {
            Spread::Constant { value } => Self::Constant { value },
            Spread::Exponential { mean } => Self::Exponential { mean },
            Spread::LogNormal { mean, cv } => Self::LogNormal { mean, cv },
            Spread::Gamma { mean, cv } => Self::Gamma { mean, cv },
            Spread::Weibull { scale, shape } => Self::Weibull { scale, shape },
            Spread::Empirical { values } => Self::Empirical { values },
            Spread::Table { at, survival, rest } => Self::Table { at, survival, rest },
            Spread::Mixture { part } => Self::Mixture { part },
        }
    }
}

impl JsonSchema for Spread {
    fn schema_name() -> Cow<'static, str> {
        "Spread".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Written::json_schema(generator)
    }
}
