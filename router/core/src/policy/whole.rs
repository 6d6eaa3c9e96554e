//! [`WholePolicy`]: a policy with all its settings, as one value.

use super::check::{PolicyFault, check_whole};
use super::levels::AgentLevels;
use super::routing::DEFAULT_LEVEL_WEIGHT;
use super::{AsyncQueue, FileFaults, Options, PeakPlan, QueueRouting, QueueSelection, StepRouting};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use tidegate_matcher::internal::Scoring;
use tidegate_model::internal::since;
use tidegate_model::policy::{Policy, Selection};

static DEFAULT_ROUTING: QueueRouting =
    QueueRouting { selection: None, offer_to: None, overflow_wait_over: None, follow_up_within: None, steps: BTreeMap::new() };

/// Everything that a policy file says about routing.
///
/// Pass this value on, and not its [`base`](Self::base): a copy of the base alone routes differently.
///
/// ```
/// use tidegate_core::policy::WholePolicy;
///
/// let text = "name = 'shop'\nselection = 'random'\ndefault_queue = 'sales'\ndefault_class = 'all'\n\
///             [[class]]\nname = 'all'\n[[queue]]\nname = 'sales'\noffer_to = 3";
/// let policy = WholePolicy::parse("policy.toml", text)?;
/// assert!(policy.is_random());
/// assert_eq!(policy.routing("sales").offer_to, Some(3));
/// # Ok::<(), tidegate_core::policy::FileFaults>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WholePolicy {
    pub(crate) base: Policy,
    pub(crate) is_random: bool,
    /// By the queue's name; only of queues that set any.
    pub(crate) routing: BTreeMap<String, QueueRouting>,
    pub(crate) options: Options,
    pub(crate) peak_plans: Vec<PeakPlan>,
    /// By the queue's name.
    pub(crate) async_queues: BTreeMap<String, AsyncQueue>,
    /// By the queue's name; none is zero.
    pub(crate) outbound_reserves: BTreeMap<String, u16>,
    pub(crate) agent_levels: AgentLevels,
}

impl WholePolicy {
    /// These basic settings, with all others at their defaults.
    pub(crate) fn with_base(base: Policy) -> Self {
        Self {
            base,
            is_random: false,
            routing: BTreeMap::new(),
            options: Options::default(),
            peak_plans: Vec::new(),
            async_queues: BTreeMap::new(),
            outbound_reserves: BTreeMap::new(),
            agent_levels: AgentLevels::default(),
        }
    }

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
        check_whole(self)
    }

    /// The payload of `Admin::Policy` for a tenant that decides by this version or a later one.
    pub fn encode(&self, version: u32) -> Vec<u8> {
        crate::payload::whole_policy(self, version)
    }

    /// Reads the payload of `Admin::Policy` in any format; `None` if it is not one.
    pub fn decode(payload: &[u8]) -> Option<Self> {
        crate::payload::read_whole_policy(payload)
    }

    /// The oldest version of the deciding code that accepts this policy.
    pub fn required_version(&self) -> u32 {
        self.newest_setting().map_or(1, |(version, _)| version)
    }

    /// The setting that needs the newest version of the deciding code: that version, and its field in the file.
    pub fn newest_setting(&self) -> Option<(u32, String)> {
        let routed = self.base.queues.iter().find(|queue| self.routing.contains_key(&queue.name));
        let asynchronous = self.base.queues.iter().find(|queue| self.async_queues.contains_key(&queue.name));
        let workflow = self.async_queues.iter().find_map(|(name, queue)| Some((name, queue.workflow.changed_key()?)));
        let settings = [
            (!self.agent_levels.is_empty()).then(|| (since::AGENT_LEVELS, "agent_levels".into())),
            workflow.map(|(queue, key)| (since::OWED_WORK, alloc::format!("queue \"{queue}\".{key}"))),
            self.outbound_reserves
                .keys()
                .next()
                .map(|queue| (since::CAMPAIGNS, alloc::format!("queue \"{queue}\".outbound_reserve"))),
            asynchronous.map(|queue| (since::ASYNC_QUEUES, alloc::format!("queue \"{}\".async", queue.name))),
            (!self.peak_plans.is_empty()).then(|| (since::PEAK_PLANS, "peak_plan".into())),
            self.is_random.then(|| (since::POLICY_OPTIONS, "selection".into())),
            self.options.deadlines_in_opening_hours.then(|| (since::POLICY_OPTIONS, "deadlines_in_opening_hours".into())),
            (self.options.exclude_for != Options::default().exclude_for).then(|| (since::POLICY_OPTIONS, "exclude_for".into())),
            routed.map(|queue| (since::QUEUE_ROUTING, alloc::format!("queue \"{}\"", queue.name))),
        ];
        settings.into_iter().flatten().max_by_key(|(version, _)| *version)
    }

    /// Queues, classes, skills, hours and weights.
    pub const fn base(&self) -> &Policy {
        &self.base
    }

    /// The same, to change. A queue's [`routing`](Self::routing) and [`async_queue`](Self::async_queue) are found by its name, so set them
    /// again after a rename.
    pub const fn base_mut(&mut self) -> &mut Policy {
        &mut self.base
    }

    /// How an arriving contact gets one of the free agents, unless its queue says otherwise.
    pub const fn selection(&self) -> QueueSelection {
        if self.is_random { QueueSelection::Random } else { QueueSelection::By(self.base.selection) }
    }

    /// Changes [`Self::selection`]. A random choice also resets the level weight, which it does not use.
    pub const fn set_selection(&mut self, selection: QueueSelection) {
        self.is_random = matches!(selection, QueueSelection::Random);
        match selection {
            QueueSelection::By(selection) => self.base.selection = selection,
            QueueSelection::Random => {
                self.base.selection = Selection::LongestIdle;
                self.base.level_weight_ms = DEFAULT_LEVEL_WEIGHT.0 as i64;
            }
        }
    }

    /// Whether [`Self::selection`] is random.
    pub const fn is_random(&self) -> bool {
        self.is_random
    }

    /// A queue's routing settings; the defaults for an unknown queue.
    pub fn routing(&self, queue: &str) -> &QueueRouting {
        self.routing.get(queue).unwrap_or(&DEFAULT_ROUTING)
    }

    /// Replaces a queue's routing settings.
    pub fn set_routing(&mut self, queue: &str, mut routing: QueueRouting) {
        routing.steps.retain(|_, step| *step != StepRouting::default());
        if routing == DEFAULT_ROUTING {
            self.routing.remove(queue);
        } else {
            self.routing.insert(queue.into(), routing);
        }
    }

    /// A queue's settings, if it is asynchronous.
    pub fn async_queue(&self, queue: &str) -> Option<AsyncQueue> {
        self.async_queues.get(queue).copied()
    }

    /// Makes a queue asynchronous, or with `None` live.
    pub fn set_async_queue(&mut self, queue: &str, settings: Option<AsyncQueue>) {
        match settings {
            Some(settings) => self.async_queues.insert(queue.into(), settings),
            None => self.async_queues.remove(queue),
        };
    }

    /// How many of a queue's agents outbound campaigns leave free.
    pub fn outbound_reserve(&self, queue: &str) -> u16 {
        self.outbound_reserves.get(queue).copied().unwrap_or(0)
    }

    /// Changes [`Self::outbound_reserve`]. Set it again after renaming the queue.
    pub fn set_outbound_reserve(&mut self, queue: &str, agents: u16) {
        self.outbound_reserves.remove(queue);
        self.outbound_reserves.extend((agents > 0).then(|| (queue.into(), agents)));
    }

    /// `exclude_for` and `deadlines_in_opening_hours`.
    pub const fn options(&self) -> Options {
        self.options
    }

    /// Replaces the options.
    pub const fn set_options(&mut self, options: Options) {
        self.options = options;
    }

    /// The peak plans.
    pub fn peak_plans(&self) -> &[PeakPlan] {
        &self.peak_plans
    }

    /// Replaces the peak plans.
    pub fn set_peak_plans(&mut self, plans: Vec<PeakPlan>) {
        self.peak_plans = plans;
    }

    /// The terms of the matcher's score.
    pub(super) fn scoring(&self) -> Scoring {
        self.scoring_by(self.selection())
    }

    /// The same for a queue with its own selection.
    pub(super) fn scoring_by(&self, selection: QueueSelection) -> Scoring {
        let Policy { idle_slope_q16, level_weight_ms, affinity_ms, share_weight_ms, .. } = self.base;
        // A random policy has no level weight of its own to lend.
        let level_weight_ms = if self.is_random { DEFAULT_LEVEL_WEIGHT.0 as i64 } else { level_weight_ms };
        let scoring = Scoring { idle_slope_q16, level_weight_ms, affinity_ms, share_weight_ms, ..Scoring::default() };
        match selection {
            QueueSelection::By(selection) => Scoring { selection, ..scoring },
            QueueSelection::Random => scoring.at_random(),
        }
    }
}
