//! Peak plans: what a queue does with newcomers while its expected wait is too long.
//!
//! A [`PeakPlan`] is part of a policy and does nothing until it is switched on. `Peak` holds the plans, their expiries and the pace of
//! the queues that they name. The tenant and the [`crate::Distributor`] both decide by it.
//! Overflow by expected wait uses the same paces, and is always on.

use super::WholePolicy;
use super::check::{PolicyFault, fault, names, span};
use super::plan::Plan;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_model::name::symbol;
use tidegate_model::{Millis, QueueName, Timestamp};

/// Most peak plans in a policy.
pub const PEAK_PLANS_MAX: usize = 32;
/// Most rules in one peak plan.
pub const PEAK_RULES_MAX: usize = 64;
/// A queue's pace forgets half of its history after this many offers, or after this long.
const WINDOW_OFFERS: u32 = 64;
const WINDOW: Millis = Millis(600_000);

/// What a rule does with a contact.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PeakAction {
    /// Sends it to a queue of AI agents, unless its class or its skills need a person.
    AiFirst,
    /// Sends it to another queue.
    Overflow,
    /// Offers a callback.
    Callback,
    /// Offers to take a message.
    Message,
}

impl PeakAction {
    /// Every action.
    pub const ALL: &[Self] = &[Self::AiFirst, Self::Overflow, Self::Callback, Self::Message];

    /// Its name in policy files.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::AiFirst => "ai-first",
            Self::Overflow => "overflow",
            Self::Callback => "callback",
            Self::Message => "message",
        }
    }

    /// Whether it sends the contact to another queue.
    pub const fn diverts(self) -> bool {
        matches!(self, Self::AiFirst | Self::Overflow)
    }
}

/// One rule of a peak plan.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PeakRule {
    /// The queue that it watches.
    pub queue: String,
    /// It applies while the queue's expected wait is longer than this.
    pub wait_over: Millis,
    /// What it does.
    pub action: PeakAction,
    /// The target queue of an action that diverts.
    pub to: Option<String>,
}

/// A named set of rules that is switched on for a time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PeakPlan {
    /// Its name.
    pub name: String,
    /// Its rules, in the order of the file.
    pub rules: Vec<PeakRule>,
}

/// What a customer is offered instead of waiting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PeakOffer {
    /// A callback.
    pub callback: bool,
    /// To leave a message.
    pub message: bool,
}

/// Checks the plans of a policy.
pub(crate) fn check(policy: &WholePolicy) -> Result<(), PolicyFault> {
    let plans = &policy.peak_plans;
    if plans.len() > PEAK_PLANS_MAX {
        return Err(fault("peak_plan".into(), alloc::format!("a policy can have {PEAK_PLANS_MAX} peak plans at most")));
    }
    names("peak_plan", plans.iter().map(|plan| &plan.name))?;
    let is_queue = |name: &String| policy.queues.iter().any(|queue| queue.name == *name);
    for plan in plans {
        let field = |key: &str| alloc::format!("peak_plan \"{}\".{key}", plan.name);
        // The name is a segment of a URL.
        if !plan.name.chars().all(|c| c.is_alphanumeric() || c == '-' || c == '_') {
            return Err(fault(field("name"), "a peak plan's name may have only letters, digits, - and _"));
        }
        if !(1..=PEAK_RULES_MAX).contains(&plan.rules.len()) {
            return Err(fault(field("rule"), alloc::format!("a peak plan needs 1 to {PEAK_RULES_MAX} rules")));
        }
        for rule in &plan.rules {
            span(field("rule.wait_over"), rule.wait_over, Millis(0))?;
            let has_target = rule.to.as_ref().is_some_and(|to| is_queue(to) && *to != rule.queue);
            if !is_queue(&rule.queue) || (if rule.action.diverts() { !has_target } else { rule.to.is_some() }) {
                return Err(fault(field("rule"), "its queues do not fit the policy"));
            }
        }
    }
    Ok(())
}

/// The queues as one new contact finds them.
pub(crate) struct Queues<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) lengths: &'a [u32],
    /// The contact's wait in a queue that is empty; `None` if no ready agent would serve it there.
    pub(crate) least_wait: &'a dyn Fn(u16) -> Option<Millis>,
}

impl Queues<'_> {
    fn length(&self, queue: u16) -> u32 {
        self.lengths.get(usize::from(queue)).copied().unwrap_or(0)
    }
}

/// The wait in a queue that nobody serves.
const ENDLESS: Millis = Millis(u64::MAX);

/// How fast a queue has moved since it was last empty: so many offers since this time.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Pace {
    since: Timestamp,
    offers: u32,
}

/// A rule with its names resolved.
#[derive(Clone, Copy, Debug)]
struct Rule {
    plan: usize,
    wait_over: Millis,
    action: PeakAction,
    to: QueueName,
}

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Peak {
    plans: Vec<PeakPlan>,
    /// The expiry of each plan; zero while it is switched off.
    until: Vec<Timestamp>,
    paces: BTreeMap<QueueName, Pace>,
    #[serde(skip)]
    rules: BTreeMap<QueueName, Vec<Rule>>,
}

impl Peak {
    pub(crate) fn plans(&self) -> &[PeakPlan] {
        &self.plans
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.plans.is_empty() && self.paces.is_empty()
    }

    /// Takes the plans of a new policy. A plan that keeps its name keeps its expiry.
    pub(crate) fn replace(&mut self, plans: Vec<PeakPlan>, policy: &Plan, now: Timestamp) {
        let until = plans.iter().map(|plan| self.until(symbol(&plan.name)).unwrap_or(Timestamp(0))).collect();
        let named = plans.iter().flat_map(|plan| &plan.rules).flat_map(|rule| rule.to.iter().chain([&rule.queue]));
        let pace = |queue| (queue, self.paces.get(&queue).copied().unwrap_or(Pace { since: now, offers: 0 }));
        let overflowing = policy
            .queues
            .iter()
            .filter_map(|q| Some([q.name, policy.queues[usize::from(q.overflow_wait_over.and(q.overflow)?)].name]));
        let paces = named.map(|name| QueueName::of(name)).chain(overflowing.flatten()).map(pace).collect();
        *self = Self { plans, until, paces, rules: BTreeMap::new() };
        self.index();
    }

    /// Builds the look-up table, which a snapshot leaves out.
    pub(crate) fn index(&mut self) {
        self.until.resize(self.plans.len(), Timestamp(0));
        for (plan, rules) in self.plans.iter().map(|plan| &plan.rules).enumerate() {
            for PeakRule { queue, wait_over, action, to } in rules {
                let to = to.as_deref().map_or(QueueName::NONE, QueueName::of);
                self.rules.entry(QueueName::of(queue)).or_default().push(Rule { plan, wait_over: *wait_over, action: *action, to });
            }
        }
    }

    /// The place of the plan whose name has this symbol.
    pub(crate) fn find(&self, name: u64) -> Option<usize> {
        self.plans.iter().position(|plan| symbol(&plan.name) == name)
    }

    pub(crate) fn until(&self, name: u64) -> Option<Timestamp> {
        self.find(name).map(|plan| self.until[plan]).filter(|until| until.0 > 0)
    }

    /// Switches a plan on for this long, or off for zero.
    pub(crate) fn switch(&mut self, plan: usize, lasts: Millis, now: Timestamp) {
        self.until[plan] = if lasts.0 == 0 { Timestamp(0) } else { now + lasts };
    }

    /// A contact enters a queue that has `length` others.
    #[inline]
    pub(crate) fn enters(&mut self, queue: QueueName, length: u32, now: Timestamp) {
        if length == 0 && !self.paces.is_empty() {
            self.paces.entry(queue).and_modify(|pace| *pace = Pace { since: now, offers: 0 });
        }
    }

    /// A contact of this queue is offered to an agent.
    #[inline]
    pub(crate) fn offered(&mut self, queue: QueueName, now: Timestamp) {
        let Some(pace) = self.paces.get_mut(&queue) else { return };
        pace.offers += 1;
        let elapsed = now.since(pace.since);
        if pace.offers >= WINDOW_OFFERS || elapsed > WINDOW {
            *pace = Pace { since: now.before(Millis(elapsed.min(WINDOW).0 / 2)), offers: pace.offers / 2 };
        }
    }

    /// The wait of a newcomer behind `length` contacts; none for a queue that no plan names.
    ///
    /// The offer that is still to come counts too, so the estimate grows while a queue stands still.
    pub(crate) fn expected_wait(&self, queue: QueueName, length: u32, now: Timestamp) -> Option<Millis> {
        let pace = self.paces.get(&queue)?;
        let turns = if length == 0 { 0 } else { u64::from(length) + 1 };
        Some(Millis(turns.saturating_mul(now.since(pace.since).0) / (u64::from(pace.offers) + 1)))
    }

    /// The wait that the queue's length, pace and staff let a newcomer expect.
    fn wait(&self, queues: &Queues<'_>, queue: u16, now: Timestamp) -> Option<Millis> {
        let by_pace = self.expected_wait(queues.plan.queues[usize::from(queue)].name, queues.length(queue), now)?;
        Some(by_pace.max((queues.least_wait)(queue).unwrap_or(ENDLESS)))
    }

    /// The rules that apply to a newcomer in this queue, in the order of the file, each with the expected wait.
    fn applying(&self, queues: &Queues<'_>, queue: u16, now: Timestamp) -> impl Iterator<Item = (&Rule, Millis)> + Clone + use<'_> {
        let rules = self.rules.get(&queues.plan.queues[usize::from(queue)].name).map_or(&[][..], Vec::as_slice);
        let active = rules.iter().filter(move |rule| now < self.until[rule.plan]);
        let wait = active.clone().next().and_then(|_| self.wait(queues, queue, now)).unwrap_or(Millis(0));
        active.filter(move |rule| wait > rule.wait_over).map(move |rule| (rule, wait))
    }

    /// The queue that takes a new contact instead of `queue`: by the first rule whose target is open, has room and a shorter wait.
    pub(crate) fn divert(
        &self,
        queues: &Queues<'_>,
        (queue, class): (u16, u16),
        needs_skills: bool,
        now: Timestamp,
    ) -> Option<(u16, PeakAction)> {
        let class = queues.plan.classes[usize::from(class)];
        let needs_person = class.people_only || class.direct || needs_skills;
        let by_plan = self.applying(queues, queue, now).find_map(|(rule, wait)| {
            let to = queues.plan.queue(rule.to).filter(|_| !(needs_person && rule.action == PeakAction::AiFirst))?;
            (self.wait_in_target(queues, to, now)? < wait).then_some((to, rule.action))
        });
        by_plan.or_else(|| Some((self.overflow(queues, queue, now)?, PeakAction::Overflow)))
    }

    /// The expected wait in a queue that is open and has room.
    fn wait_in_target(&self, queues: &Queues<'_>, to: u16, now: Timestamp) -> Option<Millis> {
        let target = &queues.plan.queues[usize::from(to)];
        let admits = target.is_open(&queues.plan.policy, now) && queues.length(to) < target.length_max;
        admits.then(|| self.wait(queues, to, now)).flatten()
    }

    /// Where `overflow_wait_over` sends a new contact. The chain is followed up to a queue within its limit; the shortest wait wins.
    pub(crate) fn overflow(&self, queues: &Queues<'_>, queue: u16, now: Timestamp) -> Option<u16> {
        let own = queues.plan.queues[usize::from(queue)].overflow_wait_over.and_then(|_| self.wait(queues, queue, now))?;
        let chain = core::iter::successors(Some((queue, Some(own))), |&(from, wait)| {
            let from = &queues.plan.queues[usize::from(from)];
            let to = from.overflow_wait_over.filter(|limit| wait.is_none_or(|wait| wait > *limit)).and(from.overflow)?;
            Some((to, self.wait_in_target(queues, to, now)))
        });
        chain.filter(|(_, wait)| wait.is_some()).min_by_key(|(_, wait)| *wait).map(|(to, _)| to).filter(|to| *to != queue)
    }

    /// What a contact is offered that enters this queue.
    pub(crate) fn offer(&self, queues: &Queues<'_>, queue: u16, now: Timestamp) -> Option<PeakOffer> {
        let applying = self.applying(queues, queue, now);
        let offers = |action| applying.clone().any(|(rule, _)| rule.action == action);
        let offer = PeakOffer { callback: offers(PeakAction::Callback), message: offers(PeakAction::Message) };
        (offer.callback || offer.message).then_some(offer)
    }
}
