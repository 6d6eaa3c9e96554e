//! Peak plans in a run: the distributor decides by them, and customers accept their offers or do not.
//!
//! A customer who accepts a callback or leaves a message keeps their place and no longer abandons. An `ai-first` rule sends a
//! demand that has an AI pool to that pool, which then takes it at no other time.

use super::play::{Floor, Happened};
use super::roster::Change;
use super::setup::{Setup, SetupError};
use crate::kernel::sample::Uniform as _;
use crate::scenario::PeakPeriod;
use tidegate_core::policy::{PeakAction, PeakPlan};
use tidegate_model::{Millis, QueueName, Timestamp};

/// The entity whose stream of fates decides who accepts an offer. No demand has this number.
pub(super) const OFFERS: usize = 1 << 21;

impl Setup {
    /// The same with the policy's peak plans, switched on in these periods. Call it once; [`Self::new`] does so from the two texts.
    ///
    /// # Errors
    /// A period names no plan, or its plan diverts contacts to a queue that nobody serves.
    pub fn with_peak_plans(self, plans: Vec<PeakPlan>, periods: Vec<PeakPeriod>) -> Result<Self, SetupError> {
        let name = self.scenario.name.clone();
        self.with_peak_plans_in(plans, periods, &name, "")
    }

    /// `file` and `text` are those of the scenario, for the places of errors.
    pub(super) fn with_peak_plans_in(
        self,
        plans: Vec<PeakPlan>,
        periods: Vec<PeakPeriod>,
        file: &str,
        text: &str,
    ) -> Result<Self, SetupError> {
        self.scenario.check_peak_periods(&periods, (&self.policy, &plans), file, text).map_err(SetupError::Scenario)?;
        Ok(self.with_unchecked_peak_plans(plans, periods))
    }

    pub(crate) fn with_unchecked_peak_plans(mut self, plans: Vec<PeakPlan>, periods: Vec<PeakPeriod>) -> Self {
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
        Self { peak_plans: plans, peak_periods: periods, ..self }
    }

    /// The targets of `ai-first` rules that stand for a demand's AI pool.
    pub(super) fn queues_of_pools(&self) -> impl Iterator<Item = QueueName> {
        let has_pool = |queue: &str| {
            self.scenario.demand.iter().zip(&self.demands).any(|(d, setup)| setup.pool_at_peak && d.queue_name() == queue)
        };
        let rules = self.peak_plans.iter().flat_map(|plan| &plan.rules);
        rules
            .filter(move |rule| rule.action == PeakAction::AiFirst && has_pool(&rule.queue))
            .filter_map(|rule| rule.to.as_deref().map(QueueName::of))
    }

    /// The peak plans of the policy that decides.
    pub fn peak_plans(&self) -> &[PeakPlan] {
        &self.peak_plans
    }

    /// When they are switched on.
    pub fn peak_periods(&self) -> &[PeakPeriod] {
        &self.peak_periods
    }
}

impl Floor<'_> {
    /// A period begins. As over the API, it replaces the plan's earlier expiry.
    pub(super) fn switches_plan(&mut self, period: u32, now: u64) {
        let PeakPeriod { name, lasts, accepts, .. } = &self.setup.peak_periods[period as usize];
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
