//! The stored layouts of a policy's sections, and their conversions.
//!
//! postcard is positional, so no type here ever gains a field or a variant. Reading a layout leaves the settings that it has no
//! place for at their defaults; they come from other sections.

use crate::policy::levels::AgentLevels;
use crate::policy::{DEFAULT_EXCLUDE_FOR, WholePolicy, routing, workflow_key};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_model::hours::Hours;
use tidegate_model::policy::{
    self as model, Alternative, AsyncQueue, AutoClose, Class, Closed, Lender, Order, OrderRule, Preferred, Refusal, SurveyRule,
    TagRule,
};
use tidegate_model::{Level, Millis};

/// The section `BASE`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Policy {
    pub(crate) name: String,
    pub(crate) selection: Selection,
    pub(crate) idle_slope_q16: i64,
    pub(crate) level_weight_ms: i64,
    pub(crate) affinity_ms: i64,
    pub(crate) preferred_for: Millis,
    pub(crate) last_seat_within: Millis,
    pub(crate) idle_close_after: Millis,
    pub(crate) default_queue: String,
    pub(crate) default_class: String,
    pub(crate) skills: Vec<String>,
    pub(crate) classes: Vec<Class>,
    pub(crate) queues: Vec<Queue>,
    pub(crate) refusals: Vec<Refusal>,
    pub(crate) share_weight_ms: i64,
    pub(crate) order: Order,
    pub(crate) hours: Vec<Hours>,
    pub(crate) tags: Vec<TagRule>,
    pub(crate) surveys: Vec<SurveyRule>,
    pub(crate) orders: Vec<OrderRule>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Queue {
    pub(crate) name: String,
    pub(crate) weight_ms: i64,
    pub(crate) steps: Vec<Step>,
    pub(crate) offer_timeout: Millis,
    pub(crate) wrap_up: Millis,
    pub(crate) overdue_after: Option<Millis>,
    pub(crate) gives_up_after: Option<Millis>,
    pub(crate) length_max: u32,
    pub(crate) promise: Option<Millis>,
    pub(crate) share_percent: u8,
    pub(crate) hours: Option<String>,
    pub(crate) closed: Closed,
    pub(crate) overflow: Option<String>,
    pub(crate) replaces: Vec<String>,
    pub(crate) takes: Option<Millis>,
    pub(crate) exclusive: bool,
    pub(crate) interrupted_by: Vec<String>,
    pub(crate) per_agent_max: Option<u16>,
    pub(crate) quiet_after: Option<Millis>,
    pub(crate) quiet_keeps_percent: u8,
    pub(crate) callback_attempts: u8,
    pub(crate) callback_again_after: Millis,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Step {
    pub(crate) name: String,
    pub(crate) any_of: Vec<Alternative>,
    pub(crate) weight_ms: i64,
    pub(crate) urgency_q16: i64,
    pub(crate) prefers: Vec<Preferred>,
    pub(crate) spares: u16,
    pub(crate) lender: Option<Lender>,
    pub(crate) lasts: Option<Millis>,
    pub(crate) skip_if: SkipIf,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Selection {
    LongestIdle,
    BestSkilled,
    LeastSkilled,
    LeastLoaded,
    RoundRobin,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum SkipIf {
    Never,
    NoSeat,
}

/// A queue's entry in the section `QUEUE_ROUTING`.
#[derive(Serialize, Deserialize)]
pub(crate) struct QueueRouting {
    selection: Option<QueueSelection>,
    /// None for one.
    offer_to: Option<u8>,
    overflow_wait_over: Option<Millis>,
    follow_up_within: Option<Millis>,
    /// By the step's name; only of steps that set any.
    steps: BTreeMap<String, StepRouting>,
}

#[derive(Serialize, Deserialize)]
enum QueueSelection {
    By(Selection),
    Random,
}

#[derive(Serialize, Deserialize)]
struct StepRouting {
    relax: BTreeMap<String, Level>,
    preferred_score: Option<u8>,
    skip_if: Option<Unavailable>,
}

#[derive(Serialize, Deserialize)]
enum Unavailable {
    NoReadyAgent,
    NoFreeAgent,
}

/// A queue's entry in the section `WORKFLOWS`.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Workflow {
    auto_close: AutoClose,
    assigns_mail: bool,
    mail_quiet_after: Option<Millis>,
    has_team_access: bool,
}

impl From<&WholePolicy> for Policy {
    fn from(policy: &WholePolicy) -> Self {
        Self {
            name: policy.name.clone(),
            selection: policy.selection.into(),
            idle_slope_q16: policy.idle_slope_q16,
            level_weight_ms: policy.level_weight_ms,
            affinity_ms: policy.affinity_ms,
            preferred_for: policy.preferred_for,
            last_seat_within: policy.last_seat_within,
            idle_close_after: policy.idle_close_after,
            default_queue: policy.default_queue.clone(),
            default_class: policy.default_class.clone(),
            skills: policy.skills.clone(),
            classes: policy.classes.clone(),
            queues: policy.queues.iter().map(Queue::from).collect(),
            refusals: policy.refusals.clone(),
            share_weight_ms: policy.share_weight_ms,
            order: policy.order,
            hours: policy.hours.clone(),
            tags: policy.tags.clone(),
            surveys: policy.surveys.clone(),
            orders: policy.orders.clone(),
        }
    }
}

impl From<Policy> for WholePolicy {
    fn from(stored: Policy) -> Self {
        Self {
            name: stored.name,
            selection: stored.selection.into(),
            idle_slope_q16: stored.idle_slope_q16,
            level_weight_ms: stored.level_weight_ms,
            affinity_ms: stored.affinity_ms,
            preferred_for: stored.preferred_for,
            last_seat_within: stored.last_seat_within,
            idle_close_after: stored.idle_close_after,
            default_queue: stored.default_queue,
            default_class: stored.default_class,
            skills: stored.skills,
            classes: stored.classes,
            queues: stored.queues.into_iter().map(Into::into).collect(),
            refusals: stored.refusals,
            share_weight_ms: stored.share_weight_ms,
            order: stored.order,
            hours: stored.hours,
            tags: stored.tags,
            surveys: stored.surveys,
            orders: stored.orders,
            exclude_for: DEFAULT_EXCLUDE_FOR,
            deadlines_in_opening_hours: false,
            peak_plans: Vec::new(),
            agent_levels: AgentLevels::default(),
        }
    }
}

impl From<&model::Queue> for Queue {
    fn from(queue: &model::Queue) -> Self {
        Self {
            name: queue.name.clone(),
            weight_ms: queue.weight_ms,
            steps: queue.steps.iter().map(Step::from).collect(),
            offer_timeout: queue.offer_timeout,
            wrap_up: queue.wrap_up,
            overdue_after: queue.overdue_after,
            gives_up_after: queue.gives_up_after,
            length_max: queue.length_max,
            promise: queue.promise,
            share_percent: queue.share_percent,
            hours: queue.hours.clone(),
            closed: queue.closed,
            overflow: queue.overflow.clone(),
            replaces: queue.replaces.clone(),
            takes: queue.takes,
            exclusive: queue.exclusive,
            interrupted_by: queue.interrupted_by.clone(),
            per_agent_max: queue.per_agent_max,
            quiet_after: queue.quiet_after,
            quiet_keeps_percent: queue.quiet_keeps_percent,
            callback_attempts: queue.callback_attempts,
            callback_again_after: queue.callback_again_after,
        }
    }
}

impl From<Queue> for model::Queue {
    fn from(stored: Queue) -> Self {
        Self {
            name: stored.name,
            weight_ms: stored.weight_ms,
            steps: stored.steps.into_iter().map(Into::into).collect(),
            offer_timeout: stored.offer_timeout,
            wrap_up: stored.wrap_up,
            overdue_after: stored.overdue_after,
            gives_up_after: stored.gives_up_after,
            length_max: stored.length_max,
            promise: stored.promise,
            share_percent: stored.share_percent,
            hours: stored.hours,
            closed: stored.closed,
            overflow: stored.overflow,
            replaces: stored.replaces,
            takes: stored.takes,
            exclusive: stored.exclusive,
            interrupted_by: stored.interrupted_by,
            per_agent_max: stored.per_agent_max,
            quiet_after: stored.quiet_after,
            quiet_keeps_percent: stored.quiet_keeps_percent,
            callback_attempts: stored.callback_attempts,
            callback_again_after: stored.callback_again_after,
            selection: None,
            offer_to: 1,
            overflow_wait_over: None,
            follow_up_within: None,
            asynchronous: None,
            outbound_reserve: 0,
        }
    }
}

impl From<&model::Step> for Step {
    fn from(step: &model::Step) -> Self {
        Self {
            name: step.name.clone(),
            any_of: step.any_of.clone(),
            weight_ms: step.weight_ms,
            urgency_q16: step.urgency_q16,
            prefers: step.prefers.clone(),
            spares: step.spares,
            lender: step.lender.clone(),
            lasts: step.lasts,
            skip_if: step.skip_if.into(),
        }
    }
}

impl From<Step> for model::Step {
    fn from(stored: Step) -> Self {
        Self {
            name: stored.name,
            any_of: stored.any_of,
            weight_ms: stored.weight_ms,
            urgency_q16: stored.urgency_q16,
            prefers: stored.prefers,
            spares: stored.spares,
            lender: stored.lender,
            lasts: stored.lasts,
            skip_if: stored.skip_if.into(),
            relax: BTreeMap::new(),
            preferred_score: None,
        }
    }
}

impl From<model::Selection> for Selection {
    fn from(selection: model::Selection) -> Self {
        match selection {
            model::Selection::LongestIdle | model::Selection::Random => Self::LongestIdle,
            model::Selection::BestSkilled => Self::BestSkilled,
            model::Selection::LeastSkilled => Self::LeastSkilled,
            model::Selection::LeastLoaded => Self::LeastLoaded,
            model::Selection::RoundRobin => Self::RoundRobin,
        }
    }
}

impl From<Selection> for model::Selection {
    fn from(stored: Selection) -> Self {
        match stored {
            Selection::LongestIdle => Self::LongestIdle,
            Selection::BestSkilled => Self::BestSkilled,
            Selection::LeastSkilled => Self::LeastSkilled,
            Selection::LeastLoaded => Self::LeastLoaded,
            Selection::RoundRobin => Self::RoundRobin,
        }
    }
}

impl From<model::SkipIf> for SkipIf {
    fn from(skip_if: model::SkipIf) -> Self {
        if skip_if == model::SkipIf::NoSeat { Self::NoSeat } else { Self::Never }
    }
}

impl From<SkipIf> for model::SkipIf {
    fn from(stored: SkipIf) -> Self {
        match stored {
            SkipIf::Never => Self::Never,
            SkipIf::NoSeat => Self::NoSeat,
        }
    }
}

impl QueueRouting {
    /// None if all these settings of the queue are at their defaults.
    pub(crate) fn of(queue: &model::Queue) -> Option<Self> {
        let steps = queue.steps.iter().filter(|step| routing::is_set_in_step(step));
        routing::is_set(queue).then(|| Self {
            selection: queue.selection.map(|selection| match selection {
                model::Selection::Random => QueueSelection::Random,
                other => QueueSelection::By(other.into()),
            }),
            offer_to: Some(queue.offer_to).filter(|count| *count != 1),
            overflow_wait_over: queue.overflow_wait_over,
            follow_up_within: queue.follow_up_within,
            steps: steps.map(|step| (step.name.clone(), StepRouting::of(step))).collect(),
        })
    }

    pub(crate) fn apply(mut self, queue: &mut model::Queue) {
        queue.selection = self.selection.map(|selection| match selection {
            QueueSelection::By(selection) => selection.into(),
            QueueSelection::Random => model::Selection::Random,
        });
        queue.offer_to = self.offer_to.unwrap_or(1);
        queue.overflow_wait_over = self.overflow_wait_over;
        queue.follow_up_within = self.follow_up_within;
        for step in &mut queue.steps {
            if let Some(stored) = self.steps.remove(&step.name) {
                stored.apply(step);
            }
        }
    }
}

impl StepRouting {
    fn of(step: &model::Step) -> Self {
        let skip_if = match step.skip_if {
            model::SkipIf::Never | model::SkipIf::NoSeat => None,
            model::SkipIf::NoReadyAgent => Some(Unavailable::NoReadyAgent),
            model::SkipIf::NoFreeAgent => Some(Unavailable::NoFreeAgent),
        };
        Self { relax: step.relax.clone(), preferred_score: step.preferred_score, skip_if }
    }

    fn apply(self, step: &mut model::Step) {
        step.relax = self.relax;
        step.preferred_score = self.preferred_score;
        step.skip_if = match self.skip_if {
            None => step.skip_if,
            Some(Unavailable::NoReadyAgent) => model::SkipIf::NoReadyAgent,
            Some(Unavailable::NoFreeAgent) => model::SkipIf::NoFreeAgent,
        };
    }
}

impl Workflow {
    /// None if all these settings are at their defaults.
    pub(super) fn of(settings: &AsyncQueue) -> Option<Self> {
        let AsyncQueue { assignee_wait: _, auto_close, assigns_mail, mail_quiet_after, has_team_access } = *settings;
        workflow_key(settings).map(|_| Self { auto_close, assigns_mail, mail_quiet_after, has_team_access })
    }
}

impl From<Workflow> for AsyncQueue {
    fn from(Workflow { auto_close, assigns_mail, mail_quiet_after, has_team_access }: Workflow) -> Self {
        Self { assignee_wait: None, auto_close, assigns_mail, mail_quiet_after, has_team_access }
    }
}
