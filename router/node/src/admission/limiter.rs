//! How many new customers a node admits each second, and whose they are. It reads no clock.
//!
//! [`Limiter::tick`] adapts one rate to the load: down while the node is late, up while it is not. That rate is divided among the
//! tenants by weighted max-min fairness, and each has a token bucket that [`Limiter::admit`] draws from.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tidegate_model::{Millis, TenantId};

/// Limiting begins when the load of consecutive late ticks adds up to this. A tick counts for at most 2, so one stall is not enough.
const ONSET: f64 = 5.0;
/// Limiting ends after this long without lateness or a refusal.
const CALM: Duration = Duration::from_secs(2);
/// A bucket holds the tokens of half a second, and at least this many.
const BURST_MIN: f64 = 10.0;
/// The weight of the newest tick in the smoothed rates.
const SMOOTHING: f64 = 0.3;
/// The same for the sustained rate, which so covers about ten seconds.
const SMOOTHING_SUSTAINED: f64 = 0.01;
/// A demand that has fallen below this counts as none.
const DEMAND_MIN: f64 = 1e-6;

/// One tenant's admissions since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct TenantCounts {
    /// New customers who were admitted.
    pub admitted: u64,
    /// Attempts that were refused.
    pub refused: u64,
    /// New customers that it may bring each second; `None` while the node does not limit.
    pub limit_per_second: Option<f64>,
}

#[derive(Debug, Default)]
struct Share {
    weight: f64,
    counts: TenantCounts,
    at_last_tick: TenantCounts,
    /// Attempts per second, smoothed.
    demand: f64,
    /// Negative while priority customers have borrowed from the future.
    tokens: f64,
}

/// See the module head.
#[derive(Debug)]
pub(super) struct Limiter {
    shares: BTreeMap<TenantId, Share>,
    /// The tenants with a demand or a new attempt. Unless the node limits, a tick looks at no others.
    active: BTreeSet<TenantId>,
    min_per_second: f64,
    /// The rate for all tenants together, while the node limits.
    limit: Option<f64>,
    /// Admissions per second, smoothed.
    admitted: f64,
    sustained: f64,
    lateness: f64,
    calm: Duration,
}

fn burst(rate: f64) -> f64 {
    (rate / 2.0).max(BURST_MIN)
}

impl Limiter {
    pub fn new(weights: impl Iterator<Item = (TenantId, u32)>, min_per_second: u32) -> Self {
        let shares = weights.map(|(tenant, weight)| (tenant, Share { weight: weight.max(1).into(), ..Share::default() })).collect();
        Self {
            shares,
            active: BTreeSet::new(),
            min_per_second: min_per_second.max(1).into(),
            limit: None,
            admitted: 0.0,
            sustained: 0.0,
            lateness: 0.0,
            calm: Duration::ZERO,
        }
    }

    /// Lists a tenant, changes its weight, or removes it. A new one is limited from the next tick on.
    pub fn set_weight(&mut self, tenant: TenantId, weight: Option<u32>) {
        match weight {
            Some(weight) => self.shares.entry(tenant).or_default().weight = weight.max(1).into(),
            None => drop(self.shares.remove(&tenant)),
        }
    }

    pub fn is_limiting(&self) -> bool {
        self.limit.is_some()
    }

    pub fn counts(&self) -> Vec<(TenantId, TenantCounts)> {
        self.shares.iter().map(|(tenant, share)| (*tenant, share.counts)).collect()
    }

    /// Counts a refusal and returns its delay, if the tenant has no token for this customer.
    pub fn refuse(&mut self, tenant: TenantId, has_priority: bool) -> Option<Millis> {
        let share = self.shares.get_mut(&tenant)?;
        let rate = share.counts.limit_per_second?;
        // Priority customers may overdraw the bucket. The others then wait until the debt is paid.
        if share.tokens - 1.0 >= if has_priority { -burst(rate) } else { 0.0 } {
            return None;
        }
        share.counts.refused += 1;
        self.active.insert(tenant);
        // The larger the crowd, the longer the time over which its retries are spread. Steps of the golden ratio fill it evenly.
        let spread_ms = (2_000.0 * share.demand / rate).clamp(1_000.0, 29_000.0) as u64;
        let fraction = share.counts.refused.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 48;
        Some(Millis(1_000 + ((spread_ms * fraction) >> 16)))
    }

    pub fn admit(&mut self, tenant: TenantId, has_priority: bool) -> Result<(), Millis> {
        if let Some(retry_after) = self.refuse(tenant, has_priority) {
            return Err(retry_after);
        }
        if let Some(share) = self.shares.get_mut(&tenant) {
            share.counts.admitted += 1;
            share.tokens -= 1.0;
            self.active.insert(tenant);
        }
        Ok(())
    }

    /// Call it about ten times a second. `load` is the delay as a fraction of its limit: above 1, the node is late.
    pub fn tick(&mut self, elapsed: Duration, load: f64) {
        let seconds = elapsed.as_secs_f64().max(1e-3);
        let (mut admitted, mut refused) = (0, 0);
        self.active.retain(|tenant| {
            let Some(share) = self.shares.get_mut(tenant) else { return false };
            let new = (share.counts.admitted - share.at_last_tick.admitted, share.counts.refused - share.at_last_tick.refused);
            share.demand += SMOOTHING * ((new.0 + new.1) as f64 / seconds - share.demand);
            share.at_last_tick = share.counts;
            (admitted, refused) = (admitted + new.0, refused + new.1);
            if share.demand < DEMAND_MIN {
                share.demand = 0.0;
            }
            share.demand > 0.0
        });
        self.admitted += SMOOTHING * (admitted as f64 / seconds - self.admitted);
        self.sustained += SMOOTHING_SUSTAINED * (admitted as f64 / seconds - self.sustained);
        let is_late = load > 1.0;
        self.lateness = if is_late { self.lateness + load.min(2.0) } else { 0.0 };
        self.calm = if is_late || refused > 0 { Duration::ZERO } else { self.calm + elapsed };
        let limit = match self.limit {
            None if self.lateness >= ONSET => Some(self.admitted / 2.0),
            None => None,
            Some(_) if self.calm >= CALM => None,
            // A limit far above what is admitted would take too long to come down.
            Some(limit) if is_late => Some(limit.min(2.0 * self.admitted) * (1.0 - 0.03 * load.min(5.0))),
            Some(limit) => Some(limit * if load < 0.25 { 1.08 } else { 1.02 }),
        };
        let was_limiting = self.is_limiting();
        self.limit = limit.map(|limit| limit.max(self.min_per_second));
        if was_limiting || self.is_limiting() {
            self.refill(seconds);
        }
    }

    fn refill(&mut self, seconds: f64) {
        let level = self.limit.map(|limit| self.level(limit));
        let active = self.shares.values().filter(|share| share.demand >= 1.0);
        let (demand, weights) = active.fold((0.0, 0.0), |sum, share| (sum.0 + share.demand, sum.1 + share.weight));
        for share in self.shares.values_mut() {
            // The limit dips while a backlog is worked off. Tenants that ask for less than the others do not pay for that.
            let is_quiet = 1.1 * share.demand * weights < demand * share.weight;
            let least = if is_quiet { 0.8 * self.sustained / f64::max(weights, share.weight) } else { 0.0 };
            let rate = level.map(|level| (level.max(least) * share.weight).max(self.min_per_second));
            share.tokens = match (share.counts.limit_per_second, rate) {
                (_, None) => 0.0,
                (None, Some(rate)) if share.demand > rate => BURST_MIN,
                (None, Some(rate)) => burst(rate),
                (Some(_), Some(rate)) => (share.tokens + rate * seconds).clamp(-burst(rate), burst(rate)),
            };
            share.counts.limit_per_second = rate;
        }
    }

    /// The rate per unit of weight that uses up `limit`, when a tenant that wants less takes only what it wants.
    fn level(&self, limit: f64) -> f64 {
        let mut shares: Vec<&Share> = self.shares.values().collect();
        shares.sort_by(|a, b| (a.demand / a.weight).total_cmp(&(b.demand / b.weight)));
        let (mut left, mut weights, mut level) = (limit, shares.iter().map(|share| share.weight).sum::<f64>(), limit);
        for share in shares {
            level = left / weights;
            if share.demand >= level * share.weight {
                break;
            }
            (left, weights) = (left - share.demand, weights - share.weight);
        }
        level
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK: Duration = Duration::from_millis(100);
    /// Contacts that the model node serves in a tick.
    const CAPACITY: f64 = 50.0;

    /// A limiter in front of a queue that is served at a fixed rate.
    struct Model {
        limiter: Limiter,
        backlog: f64,
    }

    /// A tenant, its attempts in each tick, and whether they have priority.
    type Stream = (u32, u32, bool);

    impl Model {
        fn new(weights: &[u32]) -> Self {
            Self { limiter: Limiter::new((1..).map(TenantId).zip(weights.iter().copied()), 5), backlog: 0.0 }
        }

        /// What each stream had admitted in a tick, on average, and the longest delay in ticks.
        fn run<const N: usize>(&mut self, ticks: u32, streams: [Stream; N]) -> ([f64; N], f64) {
            let (mut admitted, mut longest) = ([0; N], 0.0_f64);
            for _ in 0..ticks {
                for (sum, (tenant, attempts, has_priority)) in admitted.iter_mut().zip(streams) {
                    let count = (0..attempts).filter(|_| self.limiter.admit(TenantId(tenant), has_priority).is_ok()).count() as u32;
                    (*sum, self.backlog) = (*sum + count, self.backlog + f64::from(count));
                }
                self.backlog = (self.backlog - CAPACITY).max(0.0);
                longest = longest.max(self.backlog / CAPACITY);
                // The limit of the delay is a fifth of a tick.
                self.limiter.tick(TICK, 5.0 * self.backlog / CAPACITY);
            }
            (admitted.map(|sum| f64::from(sum) / f64::from(ticks)), longest)
        }
    }

    #[test]
    fn a_flood_is_cut_to_about_the_capacity_and_limiting_ends_after_it() {
        for times in [2, 4, 10] {
            let mut model = Model::new(&[1]);
            model.run(150, [(1, 50 * times, false)]);
            let ([admitted], longest) = model.run(600, [(1, 50 * times, false)]);
            assert!((0.8 * CAPACITY..=1.01 * CAPACITY).contains(&admitted) && longest < 2.0, "{times}x: {admitted}, {longest}");
            model.run(50, [(1, 25, false)]);
            assert!(!model.limiter.is_limiting(), "{times}x");
        }
    }

    #[test]
    fn a_tick_looks_only_at_tenants_with_recent_customers() {
        let mut model = Model::new(&[1; 2_000]);
        model.run(10, [(7, 5, false), (9, 5, false)]);
        assert_eq!(model.limiter.active, [TenantId(7), TenantId(9)].into());
        model.run(100, [(9, 5, false)]);
        assert_eq!(model.limiter.active, [TenantId(9)].into());
        model.run(150, [(7, 500, false)]);
        assert!(model.limiter.counts()[6].1.refused > 0, "a tenant that comes back is limited like any other");
    }

    #[test]
    fn a_tenant_within_its_share_is_never_refused() {
        let mut model = Model::new(&[1, 1]);
        model.run(300, [(1, 10, false), (2, 10, false)]);
        model.run(600, [(1, 500, false), (2, 10, false)]);
        let counts = model.limiter.counts();
        assert!(counts[0].1.refused > 0 && counts[1].1.refused == 0, "{counts:?}");
    }

    #[test]
    fn tenants_that_all_flood_share_by_weight() {
        let (mut model, streams) = (Model::new(&[1, 3, 100]), [(1, 300, false), (2, 100, false)]);
        model.run(150, streams);
        let ([light, heavy], _) = model.run(600, streams);
        assert!((2.8..3.2).contains(&(heavy / light)) && light + heavy > 0.8 * CAPACITY, "{light}, {heavy}");
    }

    #[test]
    fn a_tenant_that_is_added_or_reweighted_under_load_gets_its_share() {
        let (mut model, streams) = (Model::new(&[1]), [(1, 300, false), (2, 300, false)]);
        model.run(150, [streams[0]]);
        for weight in [1, 3] {
            model.limiter.set_weight(TenantId(2), Some(weight));
            model.run(150, streams);
            let ([old, new], _) = model.run(600, streams);
            assert!((0.9..1.1).contains(&(new / old / f64::from(weight))), "{weight}: {old}, {new}");
        }
        model.limiter.set_weight(TenantId(2), None);
        assert_eq!(model.limiter.counts().len(), 1);
    }

    #[test]
    fn priority_customers_go_first_and_count_against_the_limit() {
        let (mut model, streams) = (Model::new(&[1]), [(1, 400, false), (1, 20, true)]);
        model.run(150, streams);
        let ([ordinary, priority], _) = model.run(600, streams);
        assert!(priority >= 20.0 && (10.0..=1.01 * CAPACITY - 20.0).contains(&ordinary), "{ordinary}, {priority}");
    }

    #[test]
    fn one_stall_refuses_nobody_and_retries_are_spread() {
        let mut limiter = Limiter::new([(TenantId(1), 1)].into_iter(), 5);
        for load in [1_000.0, 1_000.0, 0.0, 1_000.0, 1_000.0] {
            limiter.tick(TICK, load);
            assert!((0..1_000).all(|_| limiter.admit(TenantId(1), false).is_ok()));
        }
        (0..100).for_each(|_| {
            (0..1_000).for_each(|_| _ = limiter.admit(TenantId(1), false));
            limiter.tick(TICK, 1_000.0);
        });
        let before = limiter.counts()[0].1.refused;
        let delays: Vec<u64> =
            (0..1_000).filter_map(|_| limiter.admit(TenantId(1), false).err()).map(|delay| delay.0 / 1_000).collect();
        assert_eq!(limiter.counts()[0].1.refused - before, delays.len() as u64);
        assert_eq!(delays.into_iter().collect::<BTreeSet<_>>(), (1..30).collect());
    }
}
