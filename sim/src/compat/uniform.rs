//! A uniform distribution as a [`Spread::Empirical`] with 1,025 evenly spaced values.

use crate::scenario::{Span, Spread, SpreadKind};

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

impl TryFrom<SpreadKind> for Spread {
    type Error = &'static str;

    fn try_from(kind: SpreadKind) -> Result<Self, Self::Error> {
        Ok(match kind {
            SpreadKind::Constant { value } => Self::Constant { value },
            SpreadKind::Uniform { min, max } => {
                Self::uniform(min, max).ok_or("min is above max in a uniform distribution; swap them")?
            }
            SpreadKind::Exponential { mean } => Self::Exponential { mean },
            SpreadKind::LogNormal { mean, cv } => Self::LogNormal { mean, cv },
            SpreadKind::Gamma { mean, cv } => Self::Gamma { mean, cv },
            SpreadKind::Weibull { scale, shape } => Self::Weibull { scale, shape },
            SpreadKind::Empirical { values } => Self::Empirical { values },
            SpreadKind::Table { at, survival, rest } => Self::Table { at, survival, rest },
            SpreadKind::Mixture { part } => Self::Mixture { part },
        })
    }
}

impl From<Spread> for SpreadKind {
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

impl From<&Spread> for SpreadKind {
    fn from(spread: &Spread) -> Self {
        spread.clone().into()
    }
}
