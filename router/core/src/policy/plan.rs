//! A compiled policy: names become places, rules become look-ups.
//!
//! Compilation is pure and follows [`WholePolicy::check`], which has refused by field whatever would break a premise that the machine rests
//! on. What a wait means under a plan stands in [`super::wait`]; what a request meets at the door of a queue stands here.

use super::capacity::Capacity;
use super::check::PolicyFault;
use super::places::Places;
use super::{WholePolicy, routing};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use tidegate_matcher::market::{Clause, Market, Need, Preference, Skill};
use tidegate_model::hours::Hours;
use tidegate_model::policy::{Alternative, AsyncQueue, Closed, Order, Queue, Requirement, SkipIf, Step};
use tidegate_model::survey::Questions;
use tidegate_model::{ClassName, ContactId, Level, Millis, QueueName, ReasonName, SkillName, TagName, Timestamp};

/// Reason of contacts that found their queue full.
pub(crate) const QUEUE_FULL: ReasonName = ReasonName::of("queue full");
/// Reason of contacts that found their queue closed.
pub(crate) const CLOSED: ReasonName = ReasonName::of("closed");
/// For how long after a served contact of an asynchronous queue a message returns to its assignee, unless the queue says.
const ASYNC_FOLLOW_UP_WITHIN: Millis = Millis(7 * 86_400_000);

#[derive(Clone, Copy, Debug)]
pub(crate) struct LenderPlan {
    pub(crate) queue: u16,
    pub(crate) waits_under: Millis,
}

#[derive(Clone, Debug)]
pub(crate) struct StepPlan {
    pub(crate) name: u64,
    pub(crate) need: Need,
    pub(crate) weight_ms: i64,
    pub(crate) urgency_q16: i64,
    pub(crate) prefers: Vec<Preference>,
    pub(crate) spares: u16,
    pub(crate) lender: Option<LenderPlan>,
    pub(crate) lasts: Option<Millis>,
    pub(crate) skip_if: SkipIf,
    pub(crate) relax: BTreeMap<String, Level>,
    pub(crate) preferred_score: Option<u8>,
}

#[derive(Clone, Debug)]
pub(crate) struct QueuePlan {
    pub(crate) name: QueueName,
    /// Weight in the score, the promise taken off where that is the order.
    pub(crate) weight_ms: i64,
    pub(crate) steps: Vec<StepPlan>,
    pub(crate) offer_timeout: Millis,
    pub(crate) wrap_up: Millis,
    pub(crate) overdue_after: Option<Millis>,
    pub(crate) gives_up_after: Option<Millis>,
    pub(crate) length_max: u32,
    /// Share of all that wait, in thousandths.
    pub(crate) share: u16,
    hours: Option<u16>,
    /// The hours in which its deadlines run; none for always.
    clock: Option<Arc<Hours>>,
    /// From log time to the real time, in which opening hours are given.
    clock_offset_ms: i64,
    closed: Closed,
    pub(crate) overflow: Option<u16>,
    pub(crate) overflow_wait_over: Option<Millis>,
    /// To how many agents a contact is offered at once.
    pub(crate) offer_to: u8,
    pub(crate) follow_up_within: Option<Millis>,
    pub(crate) asynchronous: Option<AsyncQueue>,
    pub(crate) outbound_reserve: u16,
    pub(crate) takes: Option<Millis>,
    /// By which mark its lanes tell a seat without room; none where units are all there is to it.
    pub(crate) marked_as: Option<QueueName>,
    pub(crate) callback_attempts: u8,
    pub(crate) callback_again_after: Millis,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ClassPlan {
    pub(crate) name: ClassName,
    pub(crate) head_start: Millis,
    pub(crate) slope_q16: i64,
    pub(crate) people_only: bool,
    pub(crate) direct: bool,
    pub(crate) offer_timeout: Option<Millis>,
    pub(crate) idle_close_after: Millis,
}

/// A kind of order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OrderPlan {
    name: ReasonName,
    pub(crate) queue: u16,
    pub(crate) class: u16,
    pub(crate) due: Millis,
    pub(crate) urgent_due: Millis,
    pub(crate) warn_before: Millis,
    pub(crate) escalates_to: QueueName,
    pub(crate) reopens: u8,
}

#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) hash: [u8; 32],
    pub(crate) policy: WholePolicy,
    /// Whether any queue has settings of [`routing`].
    pub(crate) has_routing: bool,
    pub(crate) queues: Vec<QueuePlan>,
    pub(crate) classes: Vec<ClassPlan>,
    /// What the policy says of capacity beyond units.
    pub(crate) capacity: Option<Capacity>,
    pub(crate) default_queue: u16,
    pub(crate) default_class: u16,
    places: Places,
    refusals: Vec<(TagName, ReasonName)>,
    tags: Vec<(TagName, Option<u16>, Option<u16>)>,
    surveys: Vec<(Option<QueueName>, Questions, u8)>,
    orders: Vec<OrderPlan>,
}

impl QueuePlan {
    /// The defaults in a live queue.
    #[inline]
    pub(crate) fn workflow(&self) -> AsyncQueue {
        self.asynchronous.unwrap_or_default()
    }

    #[inline(always)]
    pub(crate) fn is_open(&self, policy: &WholePolicy, at: Timestamp) -> bool {
        self.hours.is_none_or(|hours| policy.hours[usize::from(hours)].is_open(at.shifted(self.clock_offset_ms)))
    }

    /// When the queue will have been open for `span` since `from`. A queue that never opens again counts every hour.
    pub(crate) fn after_open(&self, policy: &WholePolicy, from: Timestamp, span: Millis) -> Timestamp {
        let hours = self.hours.map(|hours| &policy.hours[usize::from(hours)]);
        let open = hours.map(|hours| hours.after_open(from.shifted(self.clock_offset_ms), span).shifted(-self.clock_offset_ms));
        open.filter(|at| *at != Timestamp::NEVER).unwrap_or(from + span)
    }

    /// When `span` has passed since `from`, on this queue's clock.
    #[inline]
    pub(crate) fn after(&self, from: Timestamp, span: Millis) -> Timestamp {
        self.clock
            .as_ref()
            .map_or(from + span, |hours| hours.after_open(from.shifted(self.clock_offset_ms), span).shifted(-self.clock_offset_ms))
    }
}

impl Plan {
    pub(crate) fn set_clock_offset(&mut self, offset_ms: i64) {
        self.queues.iter_mut().for_each(|queue| queue.clock_offset_ms = offset_ms);
    }

    /// Gives the queues the clocks that the policy's `deadlines_in_opening_hours` asks for.
    pub(crate) fn set_clocks(&mut self) {
        let counted = self.policy.hours.iter().filter(|_| self.policy.deadlines_in_opening_hours);
        let clocks: Vec<_> = counted.cloned().map(Arc::new).collect();
        for queue in &mut self.queues {
            queue.clock = queue.hours.filter(|_| queue.closed == Closed::Wait).and_then(|at| clocks.get(usize::from(at)).cloned());
        }
    }

    /// Gives the market the policy's rule, and those of the queues that differ from it.
    pub(crate) fn set_rules(&self, market: &mut Market) {
        let policy = &self.policy;
        let rule = policy.rule(policy.selection);
        let own = policy.queues.iter().filter_map(|queue| Some((QueueName::of(&queue.name), policy.rule(queue.selection?))));
        market.set_rule(rule);
        market.set_queue_rules(own.filter(|(_, own)| *own != rule).collect());
    }

    /// Compiles; O(policy).
    pub(crate) fn compile(hash: [u8; 32], policy: WholePolicy) -> Result<Self, PolicyFault> {
        policy.check()?;
        Ok(Self::of_checked(hash, policy))
    }

    /// The plan of a policy whose names are known to be there.
    pub(super) fn of_checked(hash: [u8; 32], policy: WholePolicy) -> Self {
        let capacity = Capacity::of(&policy);
        let places = Places::of(&policy);
        let queue = |q: &Queue| {
            let mut plan = queue_plan(q, &policy, &places);
            plan.steps.iter_mut().for_each(|step| step.prefers.extend(policy.agent_levels.preferences(&q.name)));
            QueuePlan { marked_as: capacity.as_ref().map(|capacity| capacity.marked_as(plan.name)), ..plan }
        };
        let queues = policy.queues.iter().map(queue).collect();
        let class = |c: &tidegate_model::policy::Class| ClassPlan {
            name: ClassName::of(&c.name),
            head_start: c.head_start,
            slope_q16: c.slope_q16,
            people_only: c.people_only,
            direct: c.direct,
            offer_timeout: c.offer_timeout,
            idle_close_after: c.idle_close_after.unwrap_or(policy.idle_close_after),
        };
        let classes = policy.classes.iter().map(class).collect();
        let refusals = policy.refusals.iter().map(|r| (TagName::of(&r.tag), ReasonName::of(&r.reason))).collect();
        let surveys = policy.surveys.iter().map(|s| (s.queue.as_deref().map(QueueName::of), s.questions, s.percent)).collect();
        let (default_queue, default_class, tags, orders) = (0, 0, Vec::new(), Vec::new());
        let mut plan = Self {
            has_routing: policy.queues.iter().any(routing::is_set),
            hash,
            queues,
            classes,
            capacity,
            default_queue,
            default_class,
            places,
            refusals,
            tags,
            surveys,
            orders,
            policy,
        };
        plan.set_clocks();
        plan.default_queue = plan.queue(QueueName::of(&plan.policy.default_queue)).unwrap_or(0);
        plan.default_class = plan.class(ClassName::of(&plan.policy.default_class)).unwrap_or(0);
        plan.tags = plan
            .policy
            .tags
            .iter()
            .map(|t| {
                let queue = t.queue.as_ref().and_then(|name| plan.queue(QueueName::of(name)));
                (TagName::of(&t.tag), queue, t.class.as_ref().and_then(|name| plan.class(ClassName::of(name))))
            })
            .collect();
        let order = |o: &tidegate_model::policy::OrderRule| OrderPlan {
            name: ReasonName::of(&o.name),
            queue: plan.queue(QueueName::of(&o.queue)).unwrap_or(plan.default_queue),
            class: o.class.as_ref().and_then(|name| plan.class(ClassName::of(name))).unwrap_or(plan.default_class),
            due: o.due,
            urgent_due: o.urgent_due,
            warn_before: o.warn_before,
            escalates_to: o.escalates_to.as_deref().map_or(QueueName::NONE, QueueName::of),
            reopens: o.reopens,
        };
        plan.orders = plan.policy.orders.iter().map(order).collect();
        plan
    }

    /// What the policy says of a kind of order.
    pub(crate) fn order(&self, kind: ReasonName) -> Option<OrderPlan> {
        self.orders.iter().find(|order| order.name == kind).copied()
    }

    pub(crate) fn queue(&self, name: QueueName) -> Option<u16> {
        self.places.queues.get(&name.0).copied()
    }

    pub(crate) fn declares_skill(&self, skill: SkillName) -> bool {
        self.places.skills.contains_key(&skill.0)
    }

    /// The queue of this name, or the one that replaces it.
    pub(crate) fn heir(&self, name: QueueName) -> Option<u16> {
        self.queue(name).or_else(|| self.places.heirs.get(&name.0).copied())
    }

    pub(crate) fn class(&self, name: ClassName) -> Option<u16> {
        self.places.classes.get(&name.0).copied()
    }

    /// The reason for which a request with these tags is refused, if any: first rule first.
    pub(crate) fn refusal(&self, tags: &[TagName]) -> Option<ReasonName> {
        self.refusals.iter().find(|(tag, _)| tags.contains(tag)).map(|(_, reason)| *reason)
    }

    /// What the customer of an ended contact is asked, if he is: by the first rule that fits its queue. Which contacts of a hundred are
    /// asked is read from their numbers, mixed: the same ones wherever the log is handled.
    pub(crate) fn survey(&self, queue: QueueName, contact: ContactId) -> Option<Questions> {
        let (_, questions, percent) = self.surveys.iter().find(|(of, ..)| of.is_none_or(|of| of == queue))?;
        (tidegate_model::name::mix(contact.0) % 100 < u64::from(*percent)).then_some(*questions)
    }

    /// Queue and class that tags demand, whatever a request names: the first rule that says one.
    pub(crate) fn tagged(&self, tags: &[TagName]) -> (Option<u16>, Option<u16>) {
        let mut rules = self.tags.iter().filter(|(tag, ..)| tags.contains(tag));
        let first = rules.next().map_or((None, None), |(_, queue, class)| (*queue, *class));
        rules.fold(first, |(q, c), (_, queue, class)| (q.or(*queue), c.or(*class)))
    }

    /// Where a request enters that asks for `queue`: there, or in its overflow, or nowhere, with the reason. `length` says how
    /// many wait in a queue. O(queues) at most: overflow has no circle.
    #[inline(always)]
    pub(crate) fn door(&self, mut queue: u16, at: Timestamp, length: impl Fn(u16) -> u32) -> Result<u16, ReasonName> {
        loop {
            let q = &self.queues[usize::from(queue)];
            let open = q.is_open(&self.policy, at);
            let full = length(queue) >= q.length_max;
            match (q.overflow, q.closed) {
                (_, Closed::Refuse) if !open => return Err(CLOSED),
                (Some(next), Closed::Overflow) if !open => queue = next,
                (Some(next), _) if full => queue = next,
                _ if full => return Err(QUEUE_FULL),
                _ => return Ok(queue),
            }
        }
    }

    /// Queues whose contacts would not end before `leaves`, and when the next one joins them.
    pub(crate) fn too_long_until(&self, leaves: Timestamp, now: Timestamp) -> (Vec<Skill>, Timestamp) {
        let (mut marks, mut next) = (Vec::new(), Timestamp::NEVER);
        for (queue, takes) in self.queues.iter().filter_map(|q| Some((q, q.takes?))) {
            if now + takes > leaves {
                marks.push(leaving_mark(queue.name));
            } else {
                // The first moment at which it no longer fits.
                next = next.min(leaves.before(takes) + Millis(1));
            }
        }
        (marks, next)
    }

    /// First eight bytes of the hash, for records.
    pub(crate) fn short_hash(&self) -> u64 {
        let mut word = [0; 8];
        word.copy_from_slice(&self.hash[..8]);
        u64::from_be_bytes(word)
    }
}

/// What a seat carries, as if it were a skill, once it leaves too soon for the contacts of a queue.
pub(crate) fn leaving_mark(queue: QueueName) -> Skill {
    Skill { skill: SkillName(tidegate_model::name::mix(queue.0 ^ 0x1ea5_e550_0f5e_a750)), level: Level(1) }
}

pub(crate) fn skills(requirements: &[Requirement]) -> Vec<Skill> {
    requirements.iter().map(|r| Skill { skill: SkillName::of(&r.skill), level: r.level }).collect()
}

fn queue_plan(queue: &Queue, policy: &WholePolicy, places: &Places) -> QueuePlan {
    let place = |name: &String| places.queues.get(&QueueName::of(name).0).copied();
    let clause = |a: &Alternative| Clause::new(skills(&a.requires), skills(&a.without));
    let need = |any_of: &[Alternative]| Need::any(any_of.iter().map(clause).collect()).unwrap_or_default();
    let step = |s: &Step| StepPlan {
        name: tidegate_model::name::symbol(&s.name),
        need: need(&s.any_of),
        prefers: s.prefers.iter().map(|p| Preference { who: need(&p.any_of), weight_ms: p.weight_ms }).collect(),
        spares: s.spares,
        weight_ms: s.weight_ms,
        urgency_q16: s.urgency_q16,
        lender: s.lender.as_ref().and_then(|l| Some(LenderPlan { queue: place(&l.queue)?, waits_under: l.waits_under })),
        lasts: s.lasts,
        skip_if: s.skip_if,
        relax: s.relax.clone(),
        preferred_score: s.preferred_score,
    };
    let promise = queue.promise.filter(|_| policy.order == Order::Promise).map_or(0, |promise| promise.0 as i64);
    QueuePlan {
        name: QueueName::of(&queue.name),
        weight_ms: queue.weight_ms - promise,
        steps: queue.steps.iter().map(step).collect(),
        offer_timeout: queue.offer_timeout,
        wrap_up: queue.wrap_up,
        overdue_after: queue.overdue_after,
        gives_up_after: queue.gives_up_after,
        length_max: queue.length_max,
        share: u16::from(queue.share_percent) * 10,
        hours: queue.hours.as_ref().and_then(|name| places.hours.get(&tidegate_model::name::symbol(name)).copied()),
        clock: None,
        clock_offset_ms: 0,
        closed: queue.closed,
        overflow: queue.overflow.as_ref().and_then(place),
        overflow_wait_over: queue.overflow_wait_over,
        offer_to: queue.offer_to,
        follow_up_within: queue.follow_up_within.or(queue.asynchronous.map(|_| ASYNC_FOLLOW_UP_WITHIN)),
        asynchronous: queue.asynchronous,
        outbound_reserve: queue.outbound_reserve,
        takes: queue.takes,
        marked_as: None,
        callback_attempts: queue.callback_attempts,
        callback_again_after: queue.callback_again_after,
    }
}
