//! The mean of a distribution, the same shape with another mean, and a demand with another handle time.

use super::{Demand, Part, Profile, Span, Spread};

impl Demand {
    /// Sets the average handle time of consecutive intervals, and returns its mean over their `contacts` in seconds.
    ///
    /// AHT includes wrap-up, so handling and wrap-up are scaled together and keep their shapes. `None`, with the demand unchanged,
    /// if there are no contacts or a time would be out of range.
    pub fn set_aht(&mut self, grid: Span, aht_s: &[f64], contacts: &[f64]) -> Option<f64> {
        let mean_s = aht_s.iter().zip(contacts).map(|(aht, n)| aht * n).sum::<f64>() / contacts.iter().sum::<f64>();
        let (handle_ms, wrap_up_ms) = (self.handle.mean_ms(), self.wrap_up.as_ref().map_or(0.0, Spread::mean_ms));
        let scale = 1_000.0 * mean_s / (handle_ms + wrap_up_ms);
        let handle = self.handle.scaled(scale)?;
        let wrap_up = match &self.wrap_up {
            Some(wrap_up) => Some(wrap_up.scaled(scale)?),
            None => None,
        };
        // A profile does not stretch wrap-up, so handling takes the whole difference.
        let factor = |aht_s: &f64| ((1e6 * aht_s / scale - 1e3 * wrap_up_ms) / handle_ms).round().max(1.0) / 1_000.0;
        let factors: Vec<f64> = aht_s.iter().map(factor).collect();
        self.handle_profile = factors.iter().any(|factor| (factor - 1.0).abs() > 1e-9).then_some(Profile { grid, factors });
        (self.handle, self.wrap_up) = (handle, wrap_up);
        Some(mean_s)
    }
}

impl Spread {
    /// The mean in milliseconds; infinite if some values are.
    pub fn mean_ms(&self) -> f64 {
        match self {
            Self::Constant { value } => value.ms(),
            Self::Uniform { min, max } => min.ms().midpoint(max.ms()),
            Self::Exponential { mean } | Self::LogNormal { mean, .. } | Self::Gamma { mean, .. } => mean.ms(),
            Self::Weibull { scale, shape } => scale.ms() * libm::tgamma(1.0 + 1.0 / shape),
            Self::Empirical { values } => values.iter().map(|value| value.ms()).sum::<f64>() / values.len() as f64,
            Self::Table { at, survival, rest } => {
                let steps = at.iter().zip(survival);
                let (sum, _, left) =
                    steps.fold((0.0, 0.0, 1.0), |(sum, from, left), (at, after)| (sum + left * (at.ms() - from), at.ms(), *after));
                if left > 0.0 { sum + left * rest.map_or(f64::INFINITY, |rest| rest.ms()) } else { sum }
            }
            Self::Mixture { part } => part.iter().map(|part| part.share * part.spread.mean_ms()).sum(),
        }
    }

    /// Every value multiplied by `factor`, to the millisecond. `None` if a value leaves the range of a [`Span`].
    pub fn scaled(&self, factor: f64) -> Option<Self> {
        let one = |span: &Span| Span::from_seconds((span.ms() * factor).round() / 1_000.0);
        let all = |spans: &[Span]| spans.iter().map(one).collect::<Option<Vec<_>>>();
        Some(match self {
            Self::Constant { value } => Self::Constant { value: one(value)? },
            Self::Uniform { min, max } => Self::Uniform { min: one(min)?, max: one(max)? },
            Self::Exponential { mean } => Self::Exponential { mean: one(mean)? },
            Self::LogNormal { mean, cv } => Self::LogNormal { mean: one(mean)?, cv: *cv },
            Self::Gamma { mean, cv } => Self::Gamma { mean: one(mean)?, cv: *cv },
            Self::Weibull { scale, shape } => Self::Weibull { scale: one(scale)?, shape: *shape },
            Self::Empirical { values } => Self::Empirical { values: all(values)? },
            Self::Table { at, survival, rest } => {
                let rest = match rest {
                    Some(rest) => Some(one(rest)?),
                    None => None,
                };
                Self::Table { at: all(at)?, survival: survival.clone(), rest }
            }
            Self::Mixture { part } => {
                let scaled = |part: &Part| Some(Part { share: part.share, spread: part.spread.scaled(factor)? });
                Self::Mixture { part: part.iter().map(scaled).collect::<Option<_>>()? }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scaled_uniform_distribution_stays_uniform() {
        let uniform = |min, max| Some(Spread::Uniform { min: Span::from_seconds(min)?, max: Span::from_seconds(max)? });
        assert_eq!(uniform(10.0, 20.0).expect("a range").scaled(1.5), uniform(15.0, 30.0));
    }
}
