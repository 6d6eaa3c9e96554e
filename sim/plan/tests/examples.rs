//! The examples that ask for a plan get one that holds, and reasons that add up: shown by the planner, and seen again here.
//!
//! The plan is simulated with customers of another seed until every target, those of single demands included, is shown to hold with the
//! stated confidence; what may err at one look is spent over the looks. Then the requirement is taken apart: of all agents, of each
//! group, of the busiest interval. Load and parts must sum to the requirement of an independent run within a tenth of an agent, or within
//! the 95 % half-width of the difference where that is more.
//!
//! The bank's week and the Double-11 midnight take minutes in the dev profile and run in the long tier; always run are the bank's first
//! morning and a midnight with a fortieth of the customers.

use tidegate_plan::apart::{Question as Why, paid, replications, take_each_apart};
use tidegate_plan::{Effort, Planned, Planner, Standing};
use tidegate_sim::floor::{Replication, Setup};
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::run::{Alone, RunConfig, simulate};
use tidegate_sim::scenario::{Scenario, Span, Target, parse};

/// Replications of the first look at a plan, and the most in all. The planner may use 20,000 to confirm a tight plan, so fewer
/// could not confirm it again. The chance that a plan which misses a target passes stays below the plan's stated error.
const LOOK: u64 = 200;
const MOST: u64 = 25_600;

/// How much is played, for the plan and for its reasons.
#[derive(Clone, Copy)]
struct Played {
    effort: Effort,
    /// Replications of each floor that reasons need, at most.
    replications: u64,
    /// Whether groups and the busiest interval are asked about by themselves, too.
    each: bool,
}

fn example(name: &str, change: impl Fn(&mut Scenario)) -> Setup {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/scenarios").join(name);
    let text = std::fs::read_to_string(path).expect("the example");
    let mut scenario = parse(name, &text).unwrap_or_else(|errors| panic!("{errors}"));
    change(&mut scenario);
    let policy = scenario.policy_text.clone().expect("the policy is inside");
    Setup::new(scenario, name, &text, "policy", &policy).unwrap_or_else(|error| panic!("{error}"))
}

fn check(setup: &Setup, played: Played) {
    let scenario = setup.scenario();
    let name = &scenario.name;
    let watch = |stage, left| println!("{name}: {stage:?}, {left} replications left at most");
    let planned = Planner::of(setup, &Alone).with_effort(played.effort).with_progress(&watch).plan().expect("a plan");
    println!("{name}: cost {}, {} replications", planned.cost, planned.replications);
    for group in &planned.groups {
        println!("  {} {:?}\n  {:.2?}", group.name, group.agents, group.fractional);
    }
    println!("  {:?}", planned.pools);
    for held in planned.worst() {
        println!("  asked {}, seen {:?}", held.asked, held.seen);
    }
    for rule in &planned.compared {
        println!("  {} {:.1}, made to hold {:?}, holds {}", rule.name, rule.cost, rule.cost_when_it_holds, rule.holds);
    }
    assert_eq!(planned.standing, Standing::Shown);
    let dearer = |rule: &tidegate_plan::Compared| rule.cost_when_it_holds.is_none_or(|cost| planned.cost <= 1.001 * cost);
    assert!(planned.compared.iter().all(dearer), "a rule of thumb is cheaper");
    holds_again(setup, &planned);
    adds_up(setup, &planned, played);
}

/// What a replication has above a target: contacts, or milliseconds of wait.
fn surplus(scenario: &Scenario, target: &Target, row: &Replication) -> f64 {
    let counted = |name: &String| target.demand.as_ref().is_none_or(|demand| demand == name);
    let demands = row.demands.iter().zip(&scenario.demand).filter(|(_, demand)| counted(&demand.name));
    let surplus = demands.map(|(outcome, _)| {
        let counts = &outcome.counts;
        let offered = counts.offered as f64;
        match (target.served_within, target.abandoned, target.wait) {
            (Some(share), ..) => counts.served_within as f64 - share * offered,
            (_, Some(share), _) => share * offered - counts.abandoned as f64,
            (.., wait) => wait.expect("a target").ms() * offered - counts.wait_ms as f64,
        }
    });
    surplus.sum()
}

/// Every target holds with the stated confidence before customers that neither search nor judgement has seen.
fn holds_again(setup: &Setup, planned: &Planned) {
    let scenario = setup.scenario();
    let again = setup.with_scenario(planned.on(scenario)).expect("the staffed scenario runs");
    let targets = &scenario.plan.as_ref().expect("a plan is asked for").target;
    let (mut rows, mut look): (Vec<Replication>, f64) = (Vec::new(), 1.0);
    loop {
        let seed = 4_711 + rows.len() as u64;
        let config =
            RunConfig { seed, replications: (rows.len() as u64).max(LOOK), antithetic: false, precision: None, shard: (1, 1) };
        rows.extend_from_slice(simulate(&again, &config, &Alone).rows());
        let (n, error) = (rows.len() as f64, (1.0 - planned.confidence) / (look * (look + 1.0)));
        let worst = targets.iter().map(|target| {
            let each: Vec<f64> = rows.iter().map(|row| surplus(scenario, target, row)).collect();
            let mean = each.iter().sum::<f64>() / n;
            let variance = each.iter().map(|one| (one - mean) * (one - mean)).sum::<f64>() / (n - 1.0);
            let least = mean - t_quantile(1.0 - error, n - 1.0) * (variance / n).sqrt();
            let of = target.demand.as_deref().unwrap_or("all");
            println!("  seen again {n} times, {of}: {mean:.2} above the target, at least {least:.2}");
            least
        });
        if worst.fold(f64::INFINITY, f64::min) >= 0.0 {
            return;
        }
        assert!(rows.len() as u64 * 2 <= MOST, "{}: a target is not shown to hold again", scenario.name);
        look += 1.0;
    }
}

/// The requirement of the whole, of each group and of the busiest interval, each against its independent run.
fn adds_up(setup: &Setup, planned: &Planned, played: Played) {
    let scenario = setup.scenario();
    let people = planned.staffing();
    let total = |interval: &usize| planned.groups.iter().map(|group| group.agents[*interval]).sum::<u32>();
    let busiest = (0..planned.groups[0].agents.len()).max_by_key(total).expect("intervals") as f64;
    let at = |interval: f64| Span::from_seconds(interval * planned.interval_s).expect("a span");
    let span = Some((at(busiest), at(busiest + 1.0)));
    let mut apart = Vec::new();
    for (whole, span) in [("all", None), ("the busiest interval", span)].into_iter().take(if played.each { 2 } else { 1 }) {
        let targets = scenario.plan.as_ref().expect("a plan is asked for").target.clone();
        let replications = replications(setup, span).min(played.replications);
        let people = paid(scenario, &people);
        let question = Why { setup, people, targets, span, group: None, order: None, replications, seed: scenario.seed };
        let found = take_each_apart(&question, &Alone).unwrap_or_else(|error| panic!("{whole}: {error}"));
        let groups = planned.groups.iter().map(|group| group.name.as_str());
        let told = if played.each && span.is_none() { found.len() } else { 1 };
        for (name, found) in std::iter::once(whole).chain(groups).zip(found).take(told) {
            let mean = |figure: tidegate_sim::run::Figure| figure.mean.expect("a mean");
            let sum = mean(found.load) + found.parts.iter().map(|part| mean(part.agents)).sum::<f64>();
            let (independent, half) = (mean(found.independent), found.independent.half_width().expect("an interval"));
            let own = found.requirement.half_width().expect("an interval");
            println!("  {name}: parts {sum:.3} ± {own:.3}, independent {independent:.3} ± {half:.3}; {replications} replications");
            assert!((sum - mean(found.requirement)).abs() < 1e-6, "{name}: {found:#?}");
            if !found.adds_up() {
                apart.push(name.to_owned());
            }
        }
    }
    assert!(apart.is_empty(), "the parts do not sum to the independent total: {apart:?}");
}

/// A tenth of what the search plays otherwise: the plan may be dearer, and must hold all the same.
const QUICK: Played = Played { effort: Effort { look: 15_000, judgement: 24_000_000 }, replications: 256, each: false };

#[test]
fn a_banks_first_morning() {
    let day = example("bank-week.toml", |scenario| {
        (scenario.length, scenario.replications) = ("12h".parse().expect("a span"), 10);
        for demand in &mut scenario.demand {
            let contacts = demand.arrivals.iter_mut().flat_map(|arrivals| &mut arrivals.contacts);
            contacts.for_each(|contacts| contacts.truncate(24));
        }
        for group in &mut scenario.group {
            group.staffing.by_interval.iter_mut().for_each(|agents| agents.truncate(24));
        }
    });
    check(&day, QUICK);
}

mod nightly {
    use super::{Alone, Effort, Planner, Played, QUICK, check, example};

    /// A search whose rounds end early leaves a pool at what it began with.
    #[test]
    #[ignore = "long tier"]
    fn a_pool_that_is_many_times_too_large_does_not_stay_it() {
        let night = example("double-11.toml", |scenario| {
            *scenario = scenario.clone().with_peak(3.0).expect("a peak");
            for demand in &mut scenario.demand {
                let arrivals = demand.arrivals.as_mut().expect("they come");
                arrivals.rate = arrivals.rate.map(|rate| format!("{}/s", rate.in_a_second() / 10.0).parse().expect("a rate"));
            }
        });
        let effort = Effort { judgement: 4_000_000, ..QUICK.effort };
        let planned = Planner::of(&night, &Alone).with_effort(effort).plan().expect("a plan");
        println!("{:?}, cost {}", planned.pools, planned.cost);
        assert!(planned.pools[0].slots <= 60, "{:?}", planned.pools);
    }

    fn check_in_full(name: &str) {
        check(&example(name, |_| {}), Played { effort: Effort::default(), replications: u64::MAX, each: true });
    }

    #[test]
    #[ignore = "long tier"]
    fn a_banks_week() {
        check_in_full("bank-week.toml");
    }

    #[test]
    #[ignore = "long tier"]
    fn a_small_double_11() {
        let night = example("double-11.toml", |scenario| {
            for demand in &mut scenario.demand {
                let arrivals = demand.arrivals.as_mut().expect("they come");
                arrivals.rate = arrivals.rate.map(|rate| format!("{}/s", rate.in_a_second() / 40.0).parse().expect("a rate"));
            }
        });
        // So few refunds come that a tight plan takes 17,000 replications to confirm. With fewer, the planner adds an agent instead.
        check(&night, Played { effort: Effort { judgement: 1_000_000, ..QUICK.effort }, ..QUICK });
    }

    #[test]
    #[ignore = "long tier"]
    fn a_double_11() {
        check_in_full("double-11.toml");
    }
}
