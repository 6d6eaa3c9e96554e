//! Divides the rate of new customers among the tenants. It reads no clock.
//!
//! Each tenant has a token bucket that [`Limiter::admit`] draws from, and [`Limiter::tick`] refills:
//!
//! | tenant | rate | depth |
//! |---|---|---|
//! | any, while the node does not limit | twice what the node admits, and at least [`BURST`] | a second of its capacity, or two of what it admits |
//! | asks for clearly less than the busiest | its weighted max-min share of the proven rate | its share of [`BURST`] |
//! | the others | its weighted max-min share of the limit | a quarter of a second |
//!
//! So a burst empties its own tenant's bucket before any delay is measured, and only those who cause an overload feel the limit dip.

use super::capacity::{Estimate, Estimator, RECENT_S, Reading};
use super::waiting_line::Pressure;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tidegate_model::{Millis, TenantId};

/// Customers that a tenant may bring at once to a lone node whose capacity is not known.
const BURST: f64 = 1_000.0;
/// No lone node allows fewer, however slow it is.
const BURST_MIN: f64 = 300.0;
/// Both for a cluster's node. The customers of all nodes meet at one leader, whose backlog delays every tenant's messages.
const BURST_CLUSTERED: f64 = 150.0;
/// The least depth of a bucket: while its tenant is over its share, and otherwise.
const DEPTH_OVER: f64 = 10.0;
const DEPTH_MIN: f64 = 50.0;
/// A tenant is quiet while its peak demand is below this part of the busiest tenant's.
const QUIET: f64 = 0.8;
/// The time constant of a peak demand. A tenant's conversations keep the node busy long after its burst.
const PEAK_S: f64 = 10.0;
/// A peak demand that has fallen below this counts as none.
const PEAK_MIN: f64 = 0.1;
/// How long a refusal marks a tenant as over its share.
const OVER_S: f64 = 2.0;
/// A reserved token that nobody uses is lost after one to two times this.
const RESERVED_S: f64 = 1.0;
/// A longer tick is a pause of the host, and counts for this much.
const TICK_MAX_S: f64 = 0.25;
/// Retries are spread over this long at most.
const SPREAD_MAX_S: f64 = 29.0;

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
    /// Attempts per second: just now, and their slowly fading maximum.
    demand: f64,
    peak: f64,
    /// Negative while priority customers have borrowed from the future.
    tokens: f64,
    /// Tokens of customers who are on their way to [`Limiter::admit`]: the older ones, and the newer.
    reserved: [u32; 2],
    /// Refused customers for whom there has not been room yet.
    waiting: f64,
    over_s: f64,
}

/// What the last tick found, while the node limits. Rates are per unit of weight.
#[derive(Clone, Copy, Debug)]
struct Levels {
    rates: Estimate,
    highest_peak: f64,
    /// The weight of the tenants that may need a part of [`BURST`].
    crowd: f64,
}

/// What decides the rate and the depth of every bucket.
#[derive(Clone, Copy, Debug)]
struct Terms {
    min_per_second: f64,
    /// Each tenant's rate and depth while there are no `levels`.
    unlimited: (f64, f64),
    levels: Option<Levels>,
}

/// See the module head.
#[derive(Debug)]
pub(super) struct Limiter {
    shares: BTreeMap<TenantId, Share>,
    /// The tenants with a demand or a new attempt. A tick looks at no others, and their buckets count as full.
    active: BTreeSet<TenantId>,
    is_enabled: bool,
    is_clustered: bool,
    /// Since the older reservations were last dropped.
    reserved_s: f64,
    estimator: Estimator,
    terms: Terms,
}

impl Share {
    fn is_quiet(&self, levels: &Levels) -> bool {
        self.peak < QUIET * levels.highest_peak * self.weight
    }

    fn exceeds(&self, levels: &Levels) -> bool {
        self.demand > levels.rates.proven * self.weight
    }
}

impl Terms {
    fn rate(&self, share: &Share, level: impl Fn(Estimate) -> f64) -> f64 {
        self.levels.map_or(self.unlimited.0, |levels| level(levels.rates) * share.weight).max(self.min_per_second)
    }

    /// The rate and the depth.
    fn bucket(&self, share: &Share) -> (f64, f64) {
        let limit = self.rate(share, |rates| rates.limit);
        match &self.levels {
            None => (limit, self.unlimited.1.max(self.min_per_second)),
            Some(levels) if share.over_s > 0.0 && share.exceeds(levels) => (limit, (limit / 4.0).max(DEPTH_OVER)),
            Some(levels) if share.is_quiet(levels) => {
                let rate = self.rate(share, |rates| rates.proven).max(limit);
                (rate, (BURST * share.weight / (levels.crowd + share.weight)).max(rate / 2.0).max(DEPTH_MIN))
            }
            Some(_) => (limit, (limit / 4.0).max(DEPTH_MIN)),
        }
    }
}

impl Limiter {
    /// Unless `is_enabled`, it only counts.
    pub fn new(weights: impl Iterator<Item = (TenantId, u32)>, min_per_second: u32, is_enabled: bool) -> Self {
        let shares = weights.map(|(tenant, weight)| (tenant, Share { weight: weight.max(1).into(), ..Share::default() })).collect();
        let terms = Terms { min_per_second: min_per_second.max(1).into(), unlimited: (BURST, BURST), levels: None };
        Self {
            shares,
            active: BTreeSet::new(),
            is_enabled,
            is_clustered: false,
            reserved_s: 0.0,
            estimator: Estimator::default(),
            terms,
        }
    }

    /// Holds from the next tick.
    pub const fn set_clustered(&mut self, is_clustered: bool) {
        self.is_clustered = is_clustered;
    }

    /// Lists a tenant, changes its weight, or removes it.
    pub fn set_weight(&mut self, tenant: TenantId, weight: Option<u32>) {
        if let Some(weight) = weight {
            self.shares.entry(tenant).or_default().weight = weight.max(1).into();
        } else {
            self.shares.remove(&tenant);
            self.active.remove(&tenant);
        }
    }

    pub const fn is_limiting(&self) -> bool {
        self.terms.levels.is_some()
    }

    /// Whether hardly a customer has come in the last seconds.
    pub fn is_idle(&self) -> bool {
        self.is_enabled && self.estimator.recent() < PEAK_MIN
    }

    pub fn counts(&self) -> Vec<(TenantId, TenantCounts)> {
        let counts = |share: &Share| TenantCounts {
            limit_per_second: self.is_limiting().then(|| self.terms.bucket(share).0),
            ..share.counts
        };
        self.shares.iter().map(|(tenant, share)| (*tenant, counts(share))).collect()
    }

    /// `None` while the node does not limit.
    pub fn pressure(&self, tenant: TenantId) -> Option<Pressure> {
        let share = self.shares.get(&tenant).filter(|_| self.is_limiting())?;
        let capacity = self.terms.rate(share, |rates| rates.capacity);
        Some(Pressure { capacity, demand: share.demand, is_over: share.over_s > 0.0 })
    }

    /// Counts a refusal and returns its delay, if the tenant has no token for this customer.
    fn refuse(&mut self, tenant: TenantId, has_priority: bool) -> Option<Millis> {
        let share = self.shares.get_mut(&tenant).filter(|_| self.is_enabled)?;
        if self.active.insert(tenant) {
            share.tokens = self.terms.bucket(share).1;
        }
        let rate = self.terms.rate(share, |rates| rates.capacity);
        // Priority customers may overdraw the bucket. The others then wait until the debt is paid.
        let overdraft = if has_priority { (rate / 2.0).max(DEPTH_OVER) } else { 0.0 };
        if share.tokens + overdraft >= 1.0 {
            return None;
        }
        share.counts.refused += 1;
        share.waiting += 1.0;
        // On average a retry comes when those refused earlier have had their turn. Steps of the golden ratio spread them evenly.
        let spread_ms = (1_000.0 * (2.0 * share.waiting / rate).clamp(1.0, SPREAD_MAX_S)) as u64;
        let fraction = share.counts.refused.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 48;
        Some(Millis(1_000 + ((spread_ms * fraction) >> 16)))
    }

    /// Like [`Self::refuse`], but sets a token aside for a customer who passes. Otherwise a whole crowd would pass on one token.
    pub fn reserve(&mut self, tenant: TenantId, has_priority: bool) -> Option<Millis> {
        let refusal = self.refuse(tenant, has_priority);
        if let Some(share) = self.shares.get_mut(&tenant).filter(|_| self.is_enabled && refusal.is_none()) {
            share.tokens -= 1.0;
            share.reserved[1] += 1;
        }
        refusal
    }

    pub fn admit(&mut self, tenant: TenantId, has_priority: bool) -> Result<(), Millis> {
        if self.shares.get(&tenant).is_some_and(|share| share.reserved == [0, 0])
            && let Some(retry_after) = self.reserve(tenant, has_priority)
        {
            return Err(retry_after);
        }
        if let Some(share) = self.shares.get_mut(&tenant) {
            share.counts.admitted += 1;
            if let Some(count) = share.reserved.iter_mut().find(|count| **count > 0) {
                *count -= 1;
            }
        }
        Ok(())
    }

    /// Call it about twenty times a second.
    pub fn tick(&mut self, elapsed: Duration, reading: Reading) {
        if !self.is_enabled {
            return;
        }
        if reading == Reading::Stalled {
            self.estimator.note_stall(elapsed.as_secs_f64());
        }
        let seconds = elapsed.as_secs_f64().clamp(1e-3, TICK_MAX_S);
        let (mut admitted, mut refused) = (0, 0);
        let expires = self.reserved_s >= RESERVED_S;
        self.reserved_s = if expires { 0.0 } else { self.reserved_s + seconds };
        self.active.retain(|tenant| {
            let Some(share) = self.shares.get_mut(tenant) else { return false };
            let new = (share.counts.admitted - share.at_last_tick.admitted, share.counts.refused - share.at_last_tick.refused);
            (admitted, refused, share.at_last_tick) = (admitted + new.0, refused + new.1, share.counts);
            share.demand += ((new.0 + new.1) as f64 - share.demand * seconds) / RECENT_S;
            share.peak = share.demand.max(share.peak * (1.0 - seconds / PEAK_S));
            share.over_s = if new.1 > 0 { OVER_S } else { share.over_s - seconds };
            if expires {
                share.reserved = [share.reserved[1], 0];
            }
            share.peak > PEAK_MIN || share.reserved != [0, 0]
        });
        self.estimator.tick(seconds, reading, admitted as f64 / seconds, refused > 0, self.terms.min_per_second);
        let (usual, least) = if self.is_clustered { (BURST_CLUSTERED, BURST_CLUSTERED) } else { (BURST, BURST_MIN) };
        let burst = self.estimator.measured().unwrap_or(usual).max(least);
        let twice_recent = 2.0 * self.estimator.recent();
        self.terms.unlimited = (BURST.max(twice_recent), burst.max(twice_recent));
        self.terms.levels = self.estimator.estimate().map(|estimate| self.levels(estimate));
        for tenant in &self.active {
            let Some(share) = self.shares.get_mut(tenant) else { continue };
            let ((rate, depth), usual) = (self.terms.bucket(share), self.terms.rate(share, |rates| rates.capacity));
            share.tokens = (share.tokens + rate * seconds).min(depth);
            share.waiting = (share.waiting - usual * seconds).clamp(0.0, usual * SPREAD_MAX_S / 2.0);
        }
    }

    fn levels(&self, Estimate { limit, capacity, proven }: Estimate) -> Levels {
        let mut shares: Vec<&Share> = self.active.iter().filter_map(|tenant| self.shares.get(tenant)).collect();
        shares.sort_unstable_by(|a, b| (a.demand / a.weight).total_cmp(&(b.demand / b.weight)));
        let [limit, capacity, proven] = [limit, capacity, proven].map(|rate| level(&shares, rate));
        let highest_peak = shares.iter().map(|share| share.peak / share.weight).fold(0.0, f64::max);
        let levels = Levels { rates: Estimate { limit, capacity, proven }, highest_peak, crowd: 0.0 };
        let crowd = shares.iter().filter(|share| !share.is_quiet(&levels) || share.exceeds(&levels)).map(|share| share.weight);
        Levels { crowd: crowd.sum(), ..levels }
    }
}

/// The rate per unit of weight that uses up `rate`, when a tenant that wants less takes only what it wants. Least demand first.
fn level(shares: &[&Share], rate: f64) -> f64 {
    let (mut left, mut weights, mut level) = (rate, shares.iter().map(|share| share.weight).sum::<f64>(), rate);
    for share in shares {
        level = left / weights;
        if share.demand >= level * share.weight {
            break;
        }
        (left, weights) = (left - share.demand, weights - share.weight);
    }
    level
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tick_looks_only_at_tenants_with_recent_customers() {
        let mut limiter = Limiter::new((1..2_000).map(|tenant| (TenantId(tenant), 1)), 5, true);
        let mut run = |ticks, tenants: &[u32]| {
            for _ in 0..ticks {
                assert!(tenants.iter().all(|tenant| limiter.admit(TenantId(*tenant), false).is_ok()));
                limiter.tick(Duration::from_millis(50), Reading::Load(0.0));
            }
            limiter.active.iter().map(|tenant| tenant.0).collect::<Vec<_>>()
        };
        assert_eq!(run(10, &[7, 9]), [7, 9]);
        assert_eq!(run(1_200, &[9]), [9]);
        assert!(
            (0..2_000).any(|_| limiter.admit(TenantId(7), false).is_err()),
            "a tenant that comes back is limited like any other"
        );
    }

    #[test]
    fn only_as_many_pass_early_as_are_admitted_later_and_unused_tokens_expire() {
        let (mut limiter, tenant) = (Limiter::new([(TenantId(1), 1)].into_iter(), 5, true), TenantId(1));
        assert_eq!((0..3_000).filter(|_| limiter.reserve(tenant, false).is_none()).count(), 1_000);
        (0..10).for_each(|_| limiter.tick(Duration::from_millis(50), Reading::Load(100.0)));
        assert!((0..900).all(|_| limiter.admit(tenant, false).is_ok()));
        (0..40).for_each(|_| limiter.tick(Duration::from_millis(50), Reading::Load(100.0)));
        assert_eq!((limiter.shares[&tenant].reserved, limiter.counts()[0].1.refused), ([0, 0], 2_000));
    }

    #[test]
    fn when_disabled_it_only_counts() {
        let mut limiter = Limiter::new([(TenantId(1), 1)].into_iter(), 5, false);
        for _ in 0..20 {
            assert!((0..2_000).all(|_| limiter.admit(TenantId(1), false).is_ok()));
            limiter.tick(Duration::from_millis(50), Reading::Load(100.0));
        }
        assert_eq!(limiter.counts()[0].1, TenantCounts { admitted: 40_000, refused: 0, limit_per_second: None });
    }
}
