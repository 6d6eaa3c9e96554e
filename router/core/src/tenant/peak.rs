//! Peak plans in a tenant: switching them, and what they do to a contact that enters a queue.
//!
//! A plan needs no timer. It is on while log time is before its expiry.

use super::Tenant;
use super::admin::Change;
use super::inbound::Asked;
use crate::liveness::{self, Request};
use crate::policy::check::SPAN_MAX;
use crate::policy::peak::Queues;
use crate::policy::plan::Plan;
use crate::policy::{PeakOffer, PeakPlan};
use tidegate_model::name::symbol;
use tidegate_model::output::{Chain, Item, Refusal};
use tidegate_model::{Millis, QueueName, ReasonName, SeatId, Timestamp, since};

impl Tenant {
    /// The peak plans of the active policy.
    pub fn peak_plans(&self) -> &[PeakPlan] {
        self.peak.plans()
    }

    /// When a plan expires or has expired, in log time. `None` if it is unknown, was never switched on, or was switched off.
    pub fn peak_plan_until(&self, name: &str) -> Option<Timestamp> {
        self.peak.until(symbol(name))
    }

    /// The wait that peak plans expect for a contact that enters this queue at `now`. `None` unless a plan names the queue,
    /// or it takes part in an overflow by expected wait.
    pub fn expected_wait(&self, queue: QueueName, now: Timestamp) -> Option<Millis> {
        let length = *self.inbound_lengths().get(usize::from(self.plan.as_ref()?.queue(queue)?))?;
        self.peak.expected_wait(queue, length, now)
    }

    /// Whether a ready agent, busy or not, serves some step of the queue. While none does, peak plans take its wait to be endless.
    pub fn is_staffed(&self, queue: QueueName) -> bool {
        self.plan.as_ref().is_some_and(|plan| {
            let request = Request { class: plan.default_class, weight: 1, skills: &[] };
            plan.queue(queue).and_then(|queue| liveness::least_wait(self, plan, queue, request)).is_some()
        })
    }

    fn with_queues<T>(&self, plan: &Plan, asked: &Asked, decide: impl FnOnce(&Queues<'_>) -> T) -> T {
        let request = Request { class: asked.class, weight: asked.weight, skills: &asked.extra };
        let knows_staff = self.version >= since::STAFFED_WAITS;
        let least_wait = |queue| if knows_staff { liveness::least_wait(self, plan, queue, request) } else { Some(Millis(0)) };
        decide(&Queues { plan, lengths: &self.inbound_lengths(), least_wait: &least_wait })
    }

    pub(super) fn plan_peak_switch(&self, name: ReasonName, lasts: Millis) -> Result<Change, Refusal> {
        if lasts > SPAN_MAX {
            return Err(Refusal::Malformed);
        }
        self.peak.find(name.0).map(|plan| Change::PeakPlan { plan, lasts }).ok_or(Refusal::Unfit)
    }

    /// The queue that a new request enters: its own, unless a plan diverts it.
    #[inline]
    pub(super) fn peak_queue(&self, plan: &Plan, asked: &Asked) -> u16 {
        if self.peak.is_empty() {
            return asked.queue;
        }
        let needs_skills = asked.extra.iter().any(|(skill, _)| !skill.is_none());
        let diverted =
            self.with_queues(plan, asked, |queues| self.peak.divert(queues, (asked.queue, asked.class), needs_skills, self.at));
        diverted
            .map(|(queue, _)| queue)
            .filter(|&queue| self.lane_set_fits(plan, &Asked { queue, ..*asked }))
            .unwrap_or(asked.queue)
    }

    /// Queues a new or transferred contact, and makes the offer of the plans that apply.
    #[inline]
    pub(super) fn enqueue_with_offer(&mut self, slot: u32, asked: &Asked, arrived: Timestamp, excluded: Option<SeatId>) {
        let offer = if self.peak.is_empty() { None } else { self.peak_offer(slot, asked) };
        self.enqueue(slot, asked, arrived, excluded);
        if let Some(PeakOffer { callback, message }) = offer {
            self.item(slot, Item::PeakOffer { callback, message });
        }
    }

    fn peak_offer(&self, slot: u32, asked: &Asked) -> Option<PeakOffer> {
        let plan = self
            .plan
            .as_ref()
            .filter(|_| !self.is_called_back(slot) && !self.is_order(slot) && !self.campaigns.has_contact(slot))?;
        self.with_queues(plan, asked, |queues| self.peak.offer(queues, asked.queue, self.at))
    }

    pub(super) fn fold_peak(&self, chain: &mut Chain) {
        if !self.peak.is_empty() {
            chain.bytes(&postcard::to_vec(&self.peak).unwrap_or_default());
        }
    }
}
