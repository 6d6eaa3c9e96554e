//! Every planning entry point simulates the same policy and scenario as `simulate`, whatever settings they have.

use std::cell::RefCell;
use std::fmt::Display;
use tidegate_core::policy::WholePolicy;
use tidegate_harness::{sample_policy, sample_scenario};
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Input};
use tidegate_model::policy::AgentProfile;
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::{
    AccountId, ClassName, ContactId, ConversationId, CustomerId, Millis, QueueName, ReasonName, SeatId, Seq, TenantId, Timestamp,
};
use tidegate_plan::day::Day;
use tidegate_plan::merit::Goal;
use tidegate_plan::roster::{Duty, Person, Roster};
use tidegate_plan::solve::Options;
use tidegate_plan::tune::{AS_GIVEN, Tuning, rewrite, tune};
use tidegate_plan::{Effort, PlanError, Planner, Staffing, apart};
use tidegate_sim::floor::{Replication, Setup};
use tidegate_sim::run::{Alone, Crew, Outcome, Part, RunConfig, simulate};
use tidegate_sim::scenario::{Scenario, Span, parse};
use tidegate_sim::twin::{Recorder, ReplayReport, SignedIn, Witness};

const SEEDS: u64 = 16;
const LITTLE: Effort = Effort { look: 1, judgement: 1 };

#[track_caller]
fn ok<T>(result: Result<T, impl Display>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{error}"),
    }
}

/// Reads two files as `simulate` does.
fn read(scenario: &str, policy: &str) -> Setup {
    ok(Setup::new(ok(parse("scenario", scenario)), "scenario", scenario, "policy", policy))
}

fn samples() -> impl Iterator<Item = (u64, String, Setup)> {
    (0..SEEDS).map(|seed| (seed, sample_policy(seed), read(&sample_scenario(seed), &sample_policy(seed))))
}

fn run(setup: &Setup, seed: u64, replications: u64) -> Outcome {
    let part = simulate(setup, &RunConfig { seed, replications, antithetic: false, precision: None, shard: (1, 1) }, &Alone);
    Outcome::new(setup, String::new(), seed, false, part)
}

/// Keeps the first replications that it is asked for, and then stops the caller.
#[derive(Default)]
struct FirstRun(RefCell<Vec<Replication>>);

impl Crew for FirstRun {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        let parts = Alone.play(if self.stopped() { &[] } else { numbers }, new_part, play);
        self.0.borrow_mut().extend_from_slice(parts[0].rows());
        parts
    }

    fn stopped(&self) -> bool {
        !self.0.borrow().is_empty()
    }
}

/// Four agents get twice the load that they can serve, and a peak plan sends the surplus to a reserve.
fn overload() -> Setup {
    let scenario = r#"
        name = "overload"
        policy = "policy"
        length = "1h"
        grid = "1h"
        demand = [{ name = "sales", arrivals = { rate = "4/min" }, handle = { kind = "exponential", mean = "2min" } }]
        group = [
            { name = "sales", skills = { sales = 1 }, staffing = { agents = 4 } },
            { name = "reserve", skills = { reserve = 1 }, staffing = { agents = 12 } },
        ]
        peak_plan = [{ name = "rush", from = "0s", lasts = "1h" }]
        plan = { most = { sales = 4 }, target = [{ served_within = 0.5 }] }
    "#;
    let policy = r#"
        name = "overload"
        default_queue = "sales"
        default_class = "all"
        skills = ["sales", "reserve"]
        class = [{ name = "all" }]
        queue = [{ name = "sales", step = [{ name = "own", who = "sales" }] }, { name = "reserve", step = [{ name = "own", who = "reserve" }] }]
        peak_plan = [{ name = "rush", rule = [{ queue = "sales", wait_over = "1s", action = "overflow", to = "reserve" }] }]
    "#;
    read(scenario, policy)
}

fn tuning(seed: u64) -> Tuning {
    Tuning { by: Goal::ServiceLevel.into(), seed, replications: 2, looks: 6, final_replications: 2, most: 2 }
}

#[test]
fn tune_and_plan_count_on_a_peak_plan() {
    let setup = overload();
    let tuned = ok(tune(setup.scenario(), setup.policy(), &tuning(1), &Alone));
    let with = tuned.finals.policies[0].all.service_level.mean.expect("a service level");
    let planned = ok(Planner::of(&setup, &Alone).with_effort(LITTLE).plan());
    assert!(with > 0.6 && planned.groups[1].agents[0] > 0, "{with}, {planned:?}");

    let setup = ok(setup.with_scenario(Scenario { peak_periods: Vec::new(), ..setup.scenario().clone() }));
    let tuned = ok(tune(setup.scenario(), setup.policy(), &tuning(1), &Alone));
    let without = tuned.finals.policies[0].all.service_level.mean.expect("a service level");
    let refused = Planner::of(&setup, &Alone).with_effort(LITTLE).plan();
    assert!(without < 0.2 && matches!(refused, Err(PlanError::Unreachable { .. })), "{without}, {refused:?}");
}

#[test]
fn a_scenario_is_written_without_loss() {
    for (seed, _, setup) in samples() {
        let scenario = setup.scenario();
        assert_eq!(ok(parse("written", &ok(scenario.to_toml()))), *scenario, "seed {seed}");
        assert_eq!(ok(serde_json::from_str::<Scenario>(&ok(serde_json::to_string(scenario)))), *scenario, "seed {seed}");
    }
}

#[test]
fn plan_begins_with_the_run_that_simulate_gives() {
    for (seed, _, setup) in samples() {
        let expected = run(&setup.clone().by_demand(), seed, 2).replications;
        let (planning, solving) = (FirstRun::default(), FirstRun::default());
        assert_eq!(Planner::of(&setup, &planning).with_seed(seed).plan().map(drop), Err(PlanError::Stopped));
        assert!(Planner::of(&setup, &solving).with_seed(seed).solve(&Options::default()).is_err());
        assert!(planning.0.take() == expected && solving.0.take() == expected, "seed {seed}");
    }
}

#[test]
fn planned_shifts_are_written_as_they_were_simulated() {
    let has_all = |scenario: &Scenario| {
        scenario.has_trunks()
            && !scenario.peak_periods.is_empty()
            && scenario.channel.iter().any(|channel| !channel.preferred_agents.is_empty())
    };
    let (seed, policy, _) = samples().find(|(.., setup)| has_all(setup.scenario())).expect("a sample with these settings");
    let setup = read(&format!("{}shift = [{{ name = 'all', lasts = '20min' }}]", sample_scenario(seed)), &policy);
    let solution = ok(Planner::of(&setup, &Alone).with_effort(LITTLE).solve(&Options::default()));
    let scored = &solution.shifts.as_ref().expect("shifts").scored;
    let written = read(&ok(solution.staffed.to_toml()), &policy).by_demand();
    assert_eq!(written.scenario().peak_periods, setup.scenario().peak_periods);
    assert_eq!(run(&written, scored.seed, scored.replications).digest, scored.digest, "seed {seed}");
}

#[test]
fn rosters_and_extra_agents_are_judged_by_the_runs_that_simulate_gives() {
    let person =
        |n: usize| Person { name: n.to_string(), group: n % 2, duties: vec![Duty { from_s: 0, until_s: 1_200, away: Vec::new() }] };
    let roster = Roster { people: (0..6).map(person).collect() };
    for (seed, policy, setup) in samples() {
        let given = setup.scenario();
        let planner = Planner::of(&setup, &Alone).with_seed(seed);
        let written = |scenario: Scenario| read(&ok(scenario.to_toml()), &policy);
        let (scored, _) = ok(planner.score(&roster, &Options::default()));
        assert_eq!(run(&written(roster.on(given)).by_demand(), seed, scored.replications).digest, scored.digest, "seed {seed}");

        // The curve of a group begins at two agents fewer, and the half-width of two differences is t × their distance / 2.
        let staff = |agents: u32| Staffing { interval: given.length, agents: vec![vec![agents], vec![3]] };
        let in_time = |agents: u32| -> Vec<f64> {
            let setup = written(staff(agents).on(given));
            let rows = (0..2).map(|number| setup.replicate(seed, number, false, &mut setup.tallies()));
            rows.map(|row| row.series.iter().map(|interval| interval.served_within as f64).sum()).collect()
        };
        let (fewer, more) = (in_time(3), in_time(4));
        let expected = 12.706 * ((more[0] - fewer[0]) - (more[1] - fewer[1])).abs() / 2.0;
        let found = ok(planner.need(&staff(5))).skill_sets[0].gain[0][0].half_width;
        assert!((found - expected).abs() < 0.01, "seed {seed}: {found}, expected {expected}");
    }
}

#[test]
fn tune_compares_the_given_policy_and_writes_the_one_that_it_simulated() {
    for (seed, text, setup) in samples().take(8) {
        let tuned = ok(tune(setup.scenario(), setup.policy(), &tuning(seed), &Alone));
        let digest = |setup: &Setup| run(setup, seed + 2, 2).digest;
        let finals = &tuned.finals.policies;
        assert_eq!(
            finals.iter().find(|one| one.name == AS_GIVEN).map(|one| one.digest.clone()),
            Some(digest(&setup)),
            "seed {seed}"
        );
        let written = digest(&read(&sample_scenario(seed), &ok(rewrite("policy", &text, &tuned.policy, &[]))));
        assert!(finals.iter().any(|one| one.digest == written), "seed {seed}");
    }
}

#[test]
fn the_breakdown_of_a_requirement_counts_on_a_peak_plan() {
    let setup = overload();
    let targets = setup.scenario().plan.clone().expect("a plan").target;
    let people = apart::rostered(setup.scenario());
    let question =
        apart::Question { setup: &setup, people, targets, span: None, group: None, order: None, replications: 16, seed: 1 };
    // Without the plan only a quarter of the agents get contacts, so the load of eight would need over 32.
    let requirement = ok(apart::take_apart(&question, &Alone)).requirement.mean.expect("a requirement");
    assert!(requirement < 20.0, "{requirement}");
}

#[test]
fn a_recorded_day_keeps_its_policy_its_date_and_its_peak_periods() {
    /// 2026-03-04T10:00Z.
    const START_S: u64 = 1_772_618_400;
    let at = |seconds: u64| Timestamp((START_S + seconds) * 1_000);
    let contact = |n: u64| ContactRecord {
        contact: ContactId(n),
        conversation: ConversationId(n.into()),
        account: AccountId(1),
        customer: CustomerId(n),
        queue: QueueName::of("sales"),
        class: ClassName::of("regular"),
        began_at: at(n * 30),
        requested_at: Some(at(n * 30)),
        offered_at: Some(at(n * 30)),
        assigned_at: Some(at(n * 30)),
        ended_at: at(n * 30 + 10 + n % 15),
        exit: Exit::Served,
        seat: SeatId(1),
        offers: 1,
        segments: 1,
    };
    for seed in 0..8 {
        let policy = ok(WholePolicy::parse("policy", &sample_policy(seed)));
        let (plan, mut recorder) = (policy.encode(policy.required_version()), Recorder::default());
        let switch = |lasts_s: u64| Input::Admin(Admin::PeakPlan { name: ReasonName::of("rush"), lasts: Millis(lasts_s * 1_000) });
        let activate = Input::Admin(Admin::Policy { hash: [0; 32], plan: &plan });
        for (second, input) in [(0, activate), (60, switch(600)), (300, switch(0)), (900, switch(120)), (3_600, Input::Tick)] {
            recorder.entry(&Entry { seq: Seq(second + 1), at: at(second), tenant: TenantId(1), input });
        }
        let mut recording = recorder.finish(&ReplayReport::default()).remove(&TenantId(1)).expect("a tenant");
        recording.contacts = (1..100).map(contact).collect();
        recording.agents.insert(SeatId(1), AgentProfile { name: "a".into(), skills: Vec::new(), units: 1, cost_ms: 0 });
        recording.signed_in.push(SignedIn { seat: SeatId(1), ready: vec![(at(0), at(3_600))] });

        let day = ok(Day::new(recording, Span::ZERO));
        assert_eq!(*day.policy(), policy, "seed {seed}");
        let setup = ok(Setup::with_policy(day.scenario(&policy), "", "", policy));
        let scenario = setup.scenario();
        let periods: Vec<_> =
            scenario.peak_periods.iter().map(|period| (period.from.whole_ms(), period.lasts.whole_ms())).collect();
        assert_eq!(periods, [(60_000, 240_000), (900_000, 120_000)]);
        assert_eq!(scenario.plan.as_ref().and_then(|plan| plan.begins).map(|begins| begins.unix_s() as u64), Some(START_S));
    }
}
