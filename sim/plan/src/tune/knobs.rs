//! The numbers of a policy that can be turned, each on a ladder of values that people would write.
//!
//! A ladder keeps the outcome readable (`45s`, not `43.718s`) and the search short; what the policy says now is a rung too.
//! Knobs that cannot matter are left out: the weight of a single queue, the slope of a single class, the choice among agents
//! who are alike.

use std::collections::BTreeMap;
use tidegate_core::policy::WholePolicy;
use tidegate_model::Millis;
use tidegate_model::limits::STEPS_MAX;
use tidegate_model::policy::{ONE_Q16, Queue, Selection, Step};
use tidegate_sim::scenario::Scenario;

const S: i64 = 1_000;
const MIN: i64 = 60 * S;
const DAY: i64 = 1_440 * MIN;
/// Spans of weights, head starts and steps.
const SPANS: [i64; 16] = [
    0,
    5 * S,
    10 * S,
    15 * S,
    20 * S,
    30 * S,
    45 * S,
    MIN,
    90 * S,
    2 * MIN,
    3 * MIN,
    5 * MIN,
    8 * MIN,
    12 * MIN,
    20 * MIN,
    30 * MIN,
];
const SELECTIONS: [Selection; 4] =
    [Selection::LongestIdle, Selection::BestSkilled, Selection::LeastSkilled, Selection::LeastLoaded];
/// A span that is not there: an overdue tier that nobody enters.
const NEVER: i64 = i64::MAX;

/// Which number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Knob {
    /// Which agent a contact gets.
    Selection,
    /// Score of a level of skill, or of a free unit.
    LevelWeight,
    /// Head start of a class.
    HeadStart(usize),
    /// Slope of a class.
    Slope(usize),
    /// Weight of a queue.
    Weight(usize),
    /// Wait after which a queue's contacts go before all others.
    Overdue(usize),
    /// How long a step of a queue lasts.
    Step(usize, usize),
    /// How far behind the others a queue's contacts stand once it is too late to answer them in time: (queue, that wait in
    /// milliseconds). A last step of its own says it.
    Late(usize, u64),
}

/// The name of that step.
pub(super) const LATE: &str = "late";
/// Its weights: behind every strict order at last.
const BEHIND: [i64; 7] = [0, 30 * S, 2 * MIN, 10 * MIN, 60 * MIN, DAY, 9 * DAY];

fn has_late(queue: &Queue) -> bool {
    queue.steps.last().is_some_and(|step| step.name == LATE)
}

/// The knobs of a policy that can matter in a scenario.
pub fn knobs(policy: &WholePolicy, scenario: &Scenario) -> Vec<Knob> {
    let mut knobs = Vec::new();
    // A random choice of agent is a decision about fairness, and stays.
    if policy.selection != Selection::Random && (scenario.group.len() > 1 || scenario.group.iter().any(|group| group.units > 1)) {
        knobs.extend([Knob::Selection, Knob::LevelWeight]);
    }
    let (queues, classes) = (policy.queues.len(), policy.classes.len());
    if queues > 1 {
        knobs.extend((0..queues).map(Knob::Weight));
    }
    if classes > 1 {
        knobs.extend((0..classes).map(Knob::HeadStart));
        knobs.extend((0..classes).map(Knob::Slope));
    }
    if queues > 1 || classes > 1 {
        knobs.extend((0..queues).map(Knob::Overdue));
    }
    for (queue, of) in policy.queues.iter().enumerate() {
        knobs.extend((0..of.steps.len() - 1).map(|step| Knob::Step(queue, step)));
        let asked = scenario.demand.iter().filter(|demand| demand.queue_name() == of.name);
        let within = asked.map(|demand| demand.within.unwrap_or(scenario.within).whole_ms()).min();
        if let Some(within) = within.filter(|_| queues > 1 && !has_late(of) && of.steps.len() < STEPS_MAX) {
            knobs.push(Knob::Late(queue, within));
        }
    }
    knobs
}

impl Knob {
    /// What the policy says.
    pub fn value(self, policy: &WholePolicy) -> i64 {
        let ms = |span: Millis| i64::try_from(span.0).unwrap_or(NEVER);
        match self {
            Self::Selection => SELECTIONS.iter().position(|one| *one == policy.selection).unwrap_or(0) as i64,
            Self::LevelWeight => policy.level_weight_ms,
            Self::HeadStart(class) => ms(policy.classes[class].head_start),
            Self::Slope(class) => policy.classes[class].slope_q16,
            Self::Weight(queue) => policy.queues[queue].weight_ms,
            Self::Overdue(queue) => policy.queues[queue].overdue_after.map_or(NEVER, ms),
            Self::Step(queue, step) => policy.queues[queue].steps[step].lasts.map_or(NEVER, ms),
            Self::Late(queue, _) => {
                policy.queues[queue].steps.last().filter(|step| step.name == LATE).map_or(0, |step| -step.weight_ms)
            }
        }
    }

    /// The policy with this number.
    #[must_use]
    pub fn set(self, policy: &WholePolicy, value: i64) -> WholePolicy {
        let mut policy = policy.clone();
        let span = Millis(u64::try_from(value).unwrap_or(0));
        match self {
            Self::Selection => policy.selection = SELECTIONS[usize::try_from(value).unwrap_or(0) % SELECTIONS.len()],
            Self::LevelWeight => policy.level_weight_ms = value,
            Self::HeadStart(class) => policy.classes[class].head_start = span,
            Self::Slope(class) => policy.classes[class].slope_q16 = value,
            Self::Weight(queue) => policy.queues[queue].weight_ms = value,
            Self::Overdue(queue) => policy.queues[queue].overdue_after = (value != NEVER).then_some(span),
            Self::Step(queue, step) => policy.queues[queue].steps[step].lasts = Some(span),
            Self::Late(queue, within) => set_late(&mut policy.queues[queue], within, value),
        }
        policy
    }

    /// Its rungs, with what the policy says now among them, rising.
    pub(super) fn ladder(self, policy: &WholePolicy) -> Vec<i64> {
        let above_zero = || SPANS.into_iter().filter(|span| *span > 0);
        let mut ladder: Vec<i64> = match self {
            Self::Selection => (0..SELECTIONS.len() as i64).collect(),
            Self::LevelWeight => vec![0, 10 * S, MIN, 10 * MIN, 60 * MIN],
            Self::HeadStart(_) => SPANS.to_vec(),
            Self::Slope(_) => [1, 2, 4, 8, 16, 32].map(|quarters| quarters * ONE_Q16 / 4).to_vec(),
            // Strict orders are whole days.
            Self::Weight(_) => SPANS.into_iter().chain((1..=policy.queues.len() as i64).map(|days| days * DAY)).collect(),
            Self::Overdue(_) => above_zero().chain([NEVER]).collect(),
            Self::Step(..) => above_zero().collect(),
            Self::Late(..) => BEHIND.to_vec(),
        };
        ladder.push(self.value(policy));
        ladder.sort_unstable();
        ladder.dedup();
        ladder
    }
}

/// The last step ends where a contact can no longer be answered in time, and one follows that is alike but for its weight.
fn set_late(queue: &mut Queue, within: u64, behind: i64) {
    if has_late(queue) {
        queue.steps.pop();
    }
    let before: u64 = queue.steps.iter().rev().skip(1).filter_map(|step| step.lasts).map(|lasts| lasts.0).sum();
    let Some(last) = queue.steps.last_mut() else { return };
    last.lasts = None;
    if behind > 0 {
        let late = Step { name: LATE.into(), weight_ms: -behind, relax: BTreeMap::new(), preferred_score: None, ..last.clone() };
        last.lasts = Some(Millis(within.saturating_sub(before).max(1_000)));
        queue.steps.push(late);
    }
}

/// Queues up to which every strict order is tried.
const ORDERS_MAX: usize = 3;

/// What anybody would try first, each with its name: first come first served with each way to choose an agent, and strict
/// orders of the queues (each queue first, where there are more than three). Classes are equal, steps as they are.
pub fn simple(policy: &WholePolicy) -> Vec<(String, WholePolicy)> {
    let mut plain = policy.clone();
    for class in &mut plain.classes {
        (class.head_start, class.slope_q16) = (Millis(0), ONE_Q16);
    }
    for queue in &mut plain.queues {
        (queue.weight_ms, queue.overdue_after) = (0, None);
    }
    if plain.check().is_err() {
        // Steps of unequal urgency need their overdue tiers.
        plain.queues.iter_mut().zip(&policy.queues).for_each(|(queue, given)| queue.overdue_after = given.overdue_after);
    }
    let choices: Vec<(Selection, &str)> = if policy.selection == Selection::Random {
        vec![(Selection::Random, "random")]
    } else {
        SELECTIONS.into_iter().zip(["longest idle", "best skilled", "least skilled", "least loaded"]).collect()
    };
    plain.selection = choices[0].0;
    let mut simple = Vec::new();
    for (selection, name) in choices {
        let mut first_come = plain.clone();
        first_come.selection = selection;
        simple.push((format!("first come, {name}"), first_come));
    }
    let queues = plain.queues.len();
    if queues < 2 {
        return simple;
    }
    let orders = if queues <= ORDERS_MAX { permutations(queues) } else { (0..queues).map(|first| vec![first]).collect() };
    for order in orders {
        let mut strict = plain.clone();
        for (place, queue) in order.iter().enumerate() {
            strict.queues[*queue].weight_ms = (order.len() - place) as i64 * DAY;
        }
        let names: Vec<&str> = order.iter().map(|queue| strict.queues[*queue].name.as_str()).collect();
        simple.push((format!("strictly {}", names.join(", ")), strict));
    }
    simple
}

fn permutations(of: usize) -> Vec<Vec<usize>> {
    if of == 0 {
        return vec![Vec::new()];
    }
    let longer = |shorter: Vec<usize>| {
        (0..of).map(move |at| {
            let mut longer = shorter.clone();
            longer.insert(at, of - 1);
            longer
        })
    };
    permutations(of - 1).into_iter().flat_map(longer).collect()
}
