//! [`WholePolicy`]: a policy with all its settings, as one value.

use super::check::PolicyFault;
use super::levels::AgentLevels;
use super::{FileFaults, PeakPlan};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use tidegate_matcher::market::Rule;
use tidegate_model::hours::Hours;
use tidegate_model::policy::{
    AsyncQueue, AutoClose, Class, Order, OrderRule, PolicyView, Queue, Refusal, Selection, SurveyRule, TagRule,
};
use tidegate_model::{Millis, since};

pub(crate) const DEFAULT_LEVEL_WEIGHT: Millis = Millis(60_000);
pub(crate) const DEFAULT_EXCLUDE_FOR: Millis = Millis(30_000);

/// Everything that a policy file says about routing.
///
/// ```
/// use tidegate_core::policy::WholePolicy;
/// use tidegate_model::policy::Selection;
///
/// let text = "name = 'shop'\nselection = 'random'\ndefault_queue = 'sales'\ndefault_class = 'all'\n\
///             [[class]]\nname = 'all'\n[[queue]]\nname = 'sales'\noffer_to = 3";
/// let policy = WholePolicy::parse("policy.toml", text)?;
/// assert_eq!(policy.selection, Selection::Random);
/// assert_eq!(policy.queues[0].offer_to, 3);
/// # Ok::<(), tidegate_core::policy::FileFaults>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct WholePolicy {
    /// The policy's name.
    pub name: String,
    /// Which seat an arriving contact gets, unless its queue says otherwise.
    pub selection: Selection,
    /// How fast a seat's idle time counts in the score, Q16.
    pub idle_slope_q16: i64,
    /// Score of one level of skill, in milliseconds of virtual wait.
    pub level_weight_ms: i64,
    /// Score of being the preferred seat, in milliseconds of virtual wait.
    pub affinity_ms: i64,
    /// How long a contact waits for its preferred seat alone.
    pub preferred_for: Millis,
    /// A customer's last seat is preferred when he comes again within this span; zero for never.
    pub last_seat_within: Millis,
    /// A conversation without any event for this long is closed.
    pub idle_close_after: Millis,
    /// The queue of requests that name none (an account may name another).
    pub default_queue: String,
    /// The class of requests that name none.
    pub default_class: String,
    /// All skills.
    pub skills: Vec<String>,
    /// All classes.
    pub classes: Vec<Class>,
    /// All queues.
    pub queues: Vec<Queue>,
    /// Refusal rules.
    pub refusals: Vec<Refusal>,
    /// What a waiting contact above its queue's share is worth, in milliseconds of virtual wait; 0 for no shares.
    pub share_weight_ms: i64,
    /// By what waiting contacts are ordered across queues.
    pub order: Order,
    /// Opening hours.
    pub hours: Vec<Hours>,
    /// What tags say of queue and class.
    pub tags: Vec<TagRule>,
    /// Who is asked how it went.
    pub surveys: Vec<SurveyRule>,
    /// Kinds of orders.
    pub orders: Vec<OrderRule>,
    /// How long an agent who declined, missed or transferred a contact is not offered it again, while another agent could serve it.
    pub exclude_for: Millis,
    /// Whether queues whose contacts wait for the opening count only open time towards `overdue_after`, `gives_up_after` and `lasts`.
    pub deadlines_in_opening_hours: bool,
    /// The peak plans.
    pub peak_plans: Vec<PeakPlan>,
    /// Which agents are better or worse at a queue than their colleagues.
    pub agent_levels: AgentLevels,
}

impl WholePolicy {
    /// Reads and checks a policy file. `file` is only named in errors.
    ///
    /// # Errors
    /// Every fault found, with line, column, field and remedy.
    pub fn parse(file: &str, text: &str) -> Result<Self, FileFaults> {
        super::text::parse_with_desk(file, text).map(|(policy, _)| policy)
    }

    /// Checks a policy that was changed after it was read.
    ///
    /// # Errors
    /// The first fault, with its field.
    pub fn check(&self) -> Result<(), PolicyFault> {
        super::check::check(self)
    }

    /// The payload of `Admin::Policy` for a tenant that decides by this version or a later one.
    pub fn encode(&self, version: u32) -> Vec<u8> {
        crate::payload::policy::encode(self, version)
    }

    /// Reads the payload of `Admin::Policy` in any format; `None` if it is not one.
    pub fn decode(payload: &[u8]) -> Option<Self> {
        crate::payload::policy::decode(payload)
    }

    /// The oldest version of the deciding code that accepts this policy.
    pub fn required_version(&self) -> u32 {
        self.newest_setting().map_or(1, |(version, _)| version)
    }

    /// The setting that needs the newest version of the deciding code: that version, and its field in the file.
    pub fn newest_setting(&self) -> Option<(u32, String)> {
        let first = |has: fn(&Queue) -> bool| self.queues.iter().find(|queue| has(queue)).map(|queue| &queue.name);
        let workflow = self.queues.iter().find_map(|queue| Some((&queue.name, workflow_key(&queue.asynchronous?)?)));
        let settings = [
            (!self.agent_levels.is_empty()).then(|| (since::AGENT_LEVELS, "agent_levels".into())),
            workflow.map(|(queue, key)| (since::OWED_WORK, format!("queue \"{queue}\".{key}"))),
            first(|queue| queue.outbound_reserve > 0)
                .map(|queue| (since::CAMPAIGNS, format!("queue \"{queue}\".outbound_reserve"))),
            first(|queue| queue.asynchronous.is_some()).map(|queue| (since::ASYNC_QUEUES, format!("queue \"{queue}\".async"))),
            (!self.peak_plans.is_empty()).then(|| (since::PEAK_PLANS, "peak_plan".into())),
            (self.selection == Selection::Random).then(|| (since::POLICY_OPTIONS, "selection".into())),
            self.deadlines_in_opening_hours.then(|| (since::POLICY_OPTIONS, "deadlines_in_opening_hours".into())),
            (self.exclude_for != DEFAULT_EXCLUDE_FOR).then(|| (since::POLICY_OPTIONS, "exclude_for".into())),
            first(super::routing::is_set).map(|queue| (since::QUEUE_ROUTING, format!("queue \"{queue}\""))),
        ];
        settings.into_iter().flatten().max_by_key(|(version, _)| *version)
    }

    /// The queue of this name. O(queues).
    pub fn queue(&self, name: &str) -> Option<&Queue> {
        self.queues.iter().find(|queue| queue.name == name)
    }

    /// The same, to change.
    pub fn queue_mut(&mut self, name: &str) -> Option<&mut Queue> {
        self.queues.iter_mut().find(|queue| queue.name == name)
    }

    /// The parts that channels, forms and [`Closure`](tidegate_model::hours::Closure) look up.
    pub fn view(&self) -> PolicyView<'_> {
        PolicyView {
            default_queue: &self.default_queue,
            skills: &self.skills,
            classes: &self.classes,
            queues: &self.queues,
            hours: &self.hours,
        }
    }

    /// The matcher's rule under a selection: the policy's own, or a queue's.
    pub(super) fn rule(&self, selection: Selection) -> Rule {
        let Self { idle_slope_q16, affinity_ms, share_weight_ms, .. } = *self;
        let level_weight_ms = match (selection, self.selection) {
            (Selection::Random, _) => 0,
            // A random policy has no level weight of its own to lend.
            (_, Selection::Random) => DEFAULT_LEVEL_WEIGHT.0 as i64,
            _ => self.level_weight_ms,
        };
        Rule { selection, idle_slope_q16, level_weight_ms, affinity_ms, share_weight_ms }
    }
}

/// The key of a setting about how agents work in an asynchronous queue, if one is not at its default.
pub(crate) fn workflow_key(settings: &AsyncQueue) -> Option<&'static str> {
    let keys = [
        (settings.auto_close != AutoClose::WhenIdle, "auto_close_after"),
        (settings.assigns_mail, "assign_mail"),
        (settings.mail_quiet_after.is_some(), "mail_quiet_after"),
        (settings.has_team_access, "team_access"),
    ];
    keys.into_iter().find_map(|(is_set, key)| is_set.then_some(key))
}
