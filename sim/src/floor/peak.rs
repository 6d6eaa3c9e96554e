//! Peak plans in a run: the distributor decides by them, and customers accept their offers or do not.
//!
//! A customer who accepts a callback or leaves a message keeps their place and no longer abandons. An `ai-first` rule sends a
//! demand that has an AI pool to that pool, which then takes it at no other time.

use super::play::{Floor, Happened};
use super::roster::Change;
use super::setup::Setup;
use crate::kernel::sample::Uniform as _;
use crate::scenario::PeakPeriod;
use tidegate_core::policy::PeakAction;
use tidegate_model::{Millis, QueueName, Timestamp};

/// The entity whose stream of fates decides who accepts an offer. No demand has this number.
pub(super) const OFFERS: usize = 1 << 21;

impl Setup {
    /// Finds the pools that work only at a peak, and schedules the periods.
    pub(super) fn prepare_peak_plans(&mut self) {
        let plans = &self.policy.peak_plans;
        let periods = &self.scenario.peak_periods;
        for (demand, setup) in self.scenario.demand.iter().zip(&mut self.demands) {
            let mut rules = plans.iter().flat_map(|plan| &plan.rules).filter(|rule| rule.queue == demand.queue_name());
            setup.pool_at_peak = setup.pool.is_some() && rules.any(|rule| rule.action == PeakAction::AiFirst);
        }
        if !periods.is_empty() {
            // A diverted demand needs lanes in other queues too.
            self.limits.lanes = self.limits.lanes.saturating_mul(self.policy.queues.len() as u32).min(u16::MAX.into());
        }
        let starts = periods.iter().enumerate().map(|(i, period)| (period.from.whole_ms(), Change::Peak { period: i as u32 }));
        self.roster.add(starts.filter(|(at, _)| *at < self.length_ms));
    }

    /// The targets of `ai-first` rules that stand for a demand's AI pool.
    pub(super) fn queues_of_pools(&self) -> impl Iterator<Item = QueueName> {
        let has_pool = |queue: &str| {
            self.scenario.demand.iter().zip(&self.demands).any(|(d, setup)| setup.pool_at_peak && d.queue_name() == queue)
        };
        let rules = self.policy.peak_plans.iter().flat_map(|plan| &plan.rules);
        rules
            .filter(move |rule| rule.action == PeakAction::AiFirst && has_pool(&rule.queue))
            .filter_map(|rule| rule.to.as_deref().map(QueueName::of))
    }
}

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// A period begins. As over the API, it replaces the plan's earlier expiry.
    pub(super) fn switches_plan(&mut self, period: u32, now: u64) {
        let PeakPeriod { name, lasts, accepts, .. } = &self.setup.scenario.peak_periods[period as usize];
        self.distributor.switch_peak_plan(name, Millis(lasts.whole_ms()), Timestamp(now));
        self.accepts_offer = *accepts;
        self.tell(Happened::SwitchesPlan { at_ms: now, period });
    }

    /// A new contact goes to its AI pool or to a queue, under a policy that has peak plans.
    pub(super) fn begins_with_plans(&mut self, slot: u32, now: u64) {
        let d = usize::from(self.contacts[slot as usize].demand);
        let (own, pool_at_peak) = (self.coming[d].kind, self.setup.demands[d].pool_at_peak);
        let (kind, tries_pool) = match self.distributor.divert(own, Timestamp(now)) {
            Some((_, PeakAction::AiFirst)) if pool_at_peak => (own, true),
            diverted => (diverted.map_or(own, |(kind, _)| kind), !pool_at_peak),
        };
        if !(tries_pool && self.bot_takes(slot, now)) {
            self.asks_as(slot, kind, None, now);
        }
    }

    /// A waiting customer has been offered a callback, or to leave a message.
    pub(super) fn hears_offer(&mut self, slot: u32, now: u64) {
        if !self.contacts[slot as usize].called_back && self.offers.next_u01() < self.accepts_offer {
            self.is_offered_callback(slot, now);
            self.tell(Happened::AcceptsOffer { at_ms: now, contact: self.contacts[slot as usize].number });
        }
    }
}
