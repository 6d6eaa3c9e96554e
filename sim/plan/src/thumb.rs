//! Rules of thumb: what a planner without a simulator would ask for. A search begins at the cheapest that holds, and all of them stand beside its
//! answer.
//!
//! - **Erlang A by demand**: each demand answered by its own agents alone, each interval by itself, as `staff` does it;
//! - **Erlang C by demand**: the same, but nobody hangs up;
//! - **one pool, spread by load**: all demands as one queue by Erlang A, its agents divided as the load is: what full sharing would need;
//! - **given staffing, scaled**: the scenario's own agents, as many times as it takes.

use crate::coming::Coming;
use crate::levers::serves;
use crate::shifts::presence;
use crate::staffing::at_work;
use crate::trial::Trial;
use tidegate_sim::erlang::varying::{Approach, Handling, Profile, staff};
use tidegate_sim::erlang::{Formula, Patience, ServiceLevelKind, Target as Aim};
use tidegate_sim::scenario::Target;

/// A rule's answer: agents a lever, not rounded where the rule does not round.
#[derive(Clone, Debug)]
pub(crate) struct Rule {
    pub name: &'static str,
    pub levels: Vec<f64>,
}

/// The search's first start, which is Erlang A by demand from the offered load as it varies, and the rules to compare with.
pub(crate) fn rules(trial: &Trial<'_>, coming: &Coming, targets: &[Target]) -> (Rule, Vec<Rule>) {
    let levers = trial.levers;
    let empty = || -> Vec<f64> {
        let slots = coming.ample[levers.slots()..].iter().map(|slots| f64::from(*slots));
        std::iter::repeat_n(0.0, levers.slots()).chain(slots).collect()
    };
    let by_demand = |approach, patient: bool| {
        let mut levels = empty();
        for (d, home) in coming.home.iter().enumerate() {
            let patience = coming.patience_s[d].filter(|_| patient);
            let need = need(trial, approach, &coming.offered[d], coming.handle_s[d], patience, &aims(trial, targets, Some(d)));
            for (interval, (need, group)) in need.iter().zip(home).enumerate() {
                group.iter().for_each(|group| levels[levers.agents(*group, interval)] += need.ceil());
            }
        }
        levels
    };
    let pooled = || {
        let mut levels = empty();
        let demands = 0..coming.offered.len();
        let total = |interval: usize| demands.clone().map(|d| coming.offered[d][interval]).sum::<f64>();
        let all: Vec<f64> = (0..levers.intervals).map(total).collect();
        let contacts = |d: usize| coming.offered[d].iter().sum::<f64>();
        let whole: f64 = demands.clone().map(contacts).sum();
        let handle_s = demands.clone().map(|d| contacts(d) * coming.handle_s[d]).sum::<f64>() / whole.max(f64::MIN_POSITIVE);
        let leaving = demands.clone().map(|d| contacts(d) * coming.patience_s[d].map_or(0.0, f64::recip)).sum::<f64>() / whole;
        let patience = (leaving > 0.0).then(|| leaving.recip());
        let need = need(trial, Approach::ModifiedOfferedLoad, &all, handle_s, patience, &aims(trial, targets, None));
        for (interval, need) in need.iter().enumerate() {
            let load: f64 = demands.clone().map(|d| coming.load(trial, d, interval)).sum();
            for d in demands.clone().filter(|_| load > 0.0) {
                if let Some(group) = coming.home[d][interval] {
                    levels[levers.agents(group, interval)] += need * coming.load(trial, d, interval) / load;
                }
            }
        }
        levels
    };
    let given = || {
        let mut levels = empty();
        for (g, group) in trial.planner.scenario.group.iter().enumerate() {
            for interval in 0..levers.intervals {
                let from = interval as f64 * levers.interval.ms();
                let at_work = at_work(&group.staffing, from, from + levers.interval.ms());
                levels[levers.agents(g, interval)] = at_work * presence(group);
            }
        }
        levels
    };
    let compared = vec![
        Rule { name: "Erlang A by demand", levels: by_demand(Approach::Sipp, true) },
        Rule { name: "Erlang C by demand", levels: by_demand(Approach::Sipp, false) },
        Rule { name: "one pool, spread by load", levels: pooled() },
        Rule { name: "given staffing, scaled", levels: given() },
    ];
    (Rule { name: "time-varying load", levels: by_demand(Approach::ModifiedOfferedLoad, true) }, compared)
}

/// A further start for the search, and no rule to compare with: the agents of `pooled`, all in the cheapest group that serves every demand.
pub(crate) fn generalists(trial: &Trial<'_>, pooled: &Rule) -> Option<Rule> {
    let (scenario, levers) = (trial.planner.scenario, trial.levers);
    let serves_all = |g: &usize| scenario.demand.iter().all(|demand| serves(trial.planner.policy, &scenario.group[*g], demand));
    let mut levels = pooled.levels.clone();
    for interval in 0..levers.intervals {
        let able =
            (0..levers.groups).filter(serves_all).map(|g| levers.agents(g, interval)).filter(|lever| levers.most[*lever] > 0);
        if let Some(lever) = able.min_by(|a, b| levers.cost[*a].total_cmp(&levers.cost[*b])) {
            levels[lever] = (0..levers.groups).map(|g| std::mem::take(&mut levels[levers.agents(g, interval)])).sum();
        }
    }
    (levels != pooled.levels).then_some(Rule { name: "generalists", levels })
}

/// What the formula is asked for: the demand's own targets, else those of all contacts.
pub(crate) fn aims(trial: &Trial<'_>, targets: &[Target], demand: Option<usize>) -> Vec<Aim> {
    let scenario = trial.planner.scenario;
    let name = demand.map(|d| &scenario.demand[d].name);
    let own: Vec<&Target> = targets.iter().filter(|target| name.is_some() && target.demand.as_ref() == name).collect();
    let of_all = || targets.iter().filter(|target| target.demand.is_none() || demand.is_none()).collect();
    let within = demand.and_then(|d| scenario.demand[d].within).unwrap_or(scenario.within).seconds();
    let aim = |target: &Target| match (target.served_within, target.abandoned, target.wait) {
        (Some(share), ..) => Aim::ServiceLevel { kind: ServiceLevelKind::ServedWithinOfOffered, share, within },
        (_, Some(share), _) => Aim::Abandonment(share),
        (.., wait) => Aim::MeanWaitOfServed(wait.unwrap_or_default().seconds()),
    };
    (if own.is_empty() { of_all() } else { own }).into_iter().map(aim).collect()
}

/// Agents by interval. Where the formula has no answer: the load and its square root.
pub(crate) fn need(
    trial: &Trial<'_>,
    approach: Approach,
    offered: &[f64],
    handle_s: f64,
    patience_s: Option<f64>,
    aims: &[Aim],
) -> Vec<f64> {
    let interval = trial.levers.interval.seconds();
    let rates: Vec<f64> = offered.iter().map(|contacts| contacts / interval).collect();
    let simple = |rate: &f64| rate * handle_s + (rate * handle_s).sqrt();
    let patience = patience_s.map_or(Patience::Endless, |mean| Patience::Exponential { mean });
    let formula = || {
        let profile = Profile::new(interval, rates.clone(), 0.0)?;
        staff(approach, &profile, &Handling::Exponential { mean: handle_s }, Formula::Queue(patience), aims)
    };
    match formula() {
        Ok(needs) => needs.into_iter().map(|need| need.map_or(0.0, |need| need.fractional)).collect(),
        Err(_) => rates.iter().map(simple).collect(),
    }
}
