//! What is known of a scenario's work before anything is played: means of spreads, expected contacts, the mean rate.
//!
//! Known means take noise out of simulated figures (`output::control`) and say what "the mean rate all the time" is. What depends
//! on who answers, or on what became of a contact, has no known mean here, and says so.

use tidegate_sim::scenario::{Arrivals, Demand, Phase, Profile, Rate, Scenario, Span, Spread};
use tidegate_sim::workload::{BusyDay, Intensity};

/// A span of the scenario, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Window {
    pub from: f64,
    pub until: f64,
}

impl Window {
    pub(super) fn length(self) -> f64 {
        self.until - self.from
    }
}

/// How long somebody waits for each one who hangs up, in milliseconds: the mean where everybody does in the end; time at risk
/// over ends, as for an exponential with censored waits, where some never do. None where nobody does.
pub(super) fn patience_ms(demand: &Demand) -> Option<f64> {
    fn risk_and_ends(spread: &Spread) -> (f64, f64) {
        match spread {
            Spread::Table { at, survival, rest: None } => {
                let (stayed, left) = table(at, survival);
                (stayed, 1.0 - left)
            }
            Spread::Mixture { part } => part.iter().fold((0.0, 0.0), |sum, part| {
                let (risk, ends) = risk_and_ends(&part.spread);
                (sum.0 + part.share * risk, sum.1 + part.share * ends)
            }),
            other => (other.mean_ms(), 1.0),
        }
    }
    let (risk, ends) = risk_and_ends(demand.patience.as_ref()?);
    (ends > 0.0).then(|| risk / ends)
}

/// Time that one stays until the last step of a survival curve, and the share that is left then.
fn table(at: &[Span], survival: &[f64]) -> (f64, f64) {
    let (mut stayed, mut since, mut left) = (0.0, 0.0, 1.0);
    for (at, survival) in at.iter().zip(survival) {
        stayed += left * (at.ms() - since);
        (since, left) = (at.ms(), *survival);
    }
    (stayed, left)
}

/// How many contacts of a demand are expected within a window.
#[derive(Debug)]
pub(super) struct Coming<'a> {
    arrivals: Option<&'a Arrivals>,
    intensity: Intensity,
}

impl<'a> Coming<'a> {
    pub(super) fn new(scenario: &Scenario, demand: &'a Demand) -> Self {
        let arrivals = demand.arrivals.as_ref();
        let intensity = arrivals.map(|a| Intensity::new(a, scenario.length.ms(), &BusyDay::usual())).unwrap_or_default();
        Self { arrivals, intensity }
    }

    pub(super) fn within(&self, window: Window) -> f64 {
        let inside = |at: &&Span| (window.from..window.until).contains(&at.ms());
        match self.arrivals.and_then(|arrivals| arrivals.recorded.as_ref()) {
            Some(recorded) => recorded.iter().filter(inside).count() as f64,
            None => self.intensity.expected_between(window.from, window.until),
        }
    }

    /// The sum of a profile's factors over the contacts within a window.
    fn weighed(&self, profile: Option<&Profile>, window: Window) -> f64 {
        let Some(profile) = profile else { return self.within(window) };
        let (grid, last) = (profile.grid.ms(), profile.factors.len() - 1);
        let pieces = profile.factors.iter().enumerate().map(|(i, factor)| {
            let ends = if i == last { f64::INFINITY } else { (i + 1) as f64 * grid };
            let (from, until) = (window.from.max(i as f64 * grid), window.until.min(ends));
            if until > from { factor * self.within(Window { from, until }) } else { 0.0 }
        });
        pieces.sum()
    }
}

/// Work that a demand brings within a window, in agents; none where it depends on who answers or on what becomes of contacts.
pub(super) fn known_load(scenario: &Scenario, demand: &Demand, window: Window) -> Option<f64> {
    let told = |other: &Demand| other.transfer.as_ref().is_some_and(|transfer| transfer.share > 0.0);
    let by_ai = scenario.ai.iter().any(|pool| pool.containment.contains_key(&demand.name));
    let by_whom = scenario.group.iter().any(|group| group.learning.is_some() || group.handle_factor.contains_key(&demand.name));
    if by_ai || by_whom || told(demand) || demand.repeat.is_some() || demand.callback.is_some() {
        return None;
    }
    let coming = Coming::new(scenario, demand);
    let handled = coming.weighed(demand.handle_profile.as_ref(), window) * demand.handle.mean_ms();
    let wrapped = coming.within(window) * demand.wrap_up.as_ref().map_or(0.0, Spread::mean_ms);
    Some((handled + wrapped) / window.length())
}

/// Takes out who comes while nobody is there and hangs up before anybody is: no number of people helps them.
pub(super) fn leave_out_lost(scenario: &Scenario, demand: &mut Demand, closed: &[Window]) {
    let Some(patience) = patience_ms(demand) else { return };
    let coming = Coming::new(scenario, demand);
    let lost: Vec<Window> = closed.iter().copied().filter(|gap| patience < gap.length() && coming.within(*gap) > 0.0).collect();
    let Some(arrivals) = &mut demand.arrivals else { return };
    for gap in lost {
        if let Some(recorded) = &mut arrivals.recorded {
            recorded.retain(|at| !(gap.from..gap.until).contains(&at.ms()));
        } else {
            let [from, lasts] = [gap.from, gap.length()].map(|ms| Span::from_seconds(ms / 1_000.0).unwrap_or_default());
            arrivals.phase.push(Phase { name: "closed".into(), from, lasts, factor: 0.0, contacts: 0.0 });
        }
    }
}

/// Whether a demand comes, lasts or waits differently at different hours.
pub(super) fn varies(demand: &Demand) -> bool {
    let differ = |numbers: &[f64]| numbers.windows(2).any(|pair| (pair[0] - pair[1]).abs() > 1e-9);
    let by_hour = |profile: &Option<Profile>| profile.as_ref().is_some_and(|profile| differ(&profile.factors));
    let arrivals = demand.arrivals.as_ref().is_some_and(|arrivals| {
        arrivals.recorded.is_some()
            || arrivals.backlog > 0
            || !arrivals.phase.is_empty()
            || arrivals.contacts.as_ref().is_some_and(|contacts| differ(contacts))
    });
    arrivals || by_hour(&demand.handle_profile) || by_hour(&demand.patience_profile)
}

/// The demand at the mean rate of a window all the time, with the mean factors of its contacts.
pub(super) fn steady(scenario: &Scenario, demand: &Demand, window: Window) -> Demand {
    let coming = Coming::new(scenario, demand);
    let all = coming.within(window);
    let mean = |profile: &Option<Profile>| {
        let factor = if all > 0.0 { coming.weighed(profile.as_ref(), window) / all } else { 1.0 };
        profile.as_ref().map(|_| Profile { grid: scenario.length, factors: vec![factor] })
    };
    let arrivals = demand.arrivals.as_ref().map(|arrivals| Arrivals {
        rate: Rate::per_second(1_000.0 * all / window.length()),
        busyness: arrivals.busyness.clone(),
        ..Arrivals::default()
    });
    Demand {
        arrivals,
        handle_profile: mean(&demand.handle_profile),
        patience_profile: mean(&demand.patience_profile),
        ..demand.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_sim::kernel::Mrg32k3a;
    use tidegate_sim::scenario::Part;
    use tidegate_sim::workload::Sampler;

    fn seconds(n: f64) -> Span {
        Span::from_seconds(n).expect("a span")
    }

    /// Every mean is that of many samples.
    #[test]
    fn means_are_those_of_samples() {
        let table = Spread::Table { at: vec![seconds(10.0), seconds(30.0)], survival: vec![0.6, 0.2], rest: Some(seconds(50.0)) };
        let spreads = [
            Spread::Weibull { scale: seconds(100.0), shape: 0.9 },
            Spread::Gamma { mean: seconds(70.0), cv: 0.7 },
            Spread::LogNormal { mean: seconds(70.0), cv: 0.7 },
            Spread::Empirical { values: vec![seconds(1.0), seconds(2.0), seconds(6.0)] },
            Spread::Mixture {
                part: vec![
                    Part { share: 0.3, spread: Spread::Constant { value: seconds(5.0) } },
                    Part { share: 0.7, spread: table.clone() },
                ],
            },
            table,
        ];
        for spread in spreads {
            let sampler = Sampler::new(&spread).expect("a sampler");
            let mut stream = Mrg32k3a::from_seed(4);
            let sampled = (0..200_000).map(|_| sampler.sample(&mut stream)).sum::<f64>() / 200_000.0;
            assert!((spread.mean_ms() / sampled - 1.0).abs() < 0.012, "{spread:?}: {} for {sampled}", spread.mean_ms());
        }
    }
}
