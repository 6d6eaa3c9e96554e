//! `staff` against pyworkforce and against simulations of its plans with other seeds, and `backtest` on logs of known origin.

use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_plan::backtest::{self, BacktestError, backtest};
use tidegate_plan::staff::{Deferred, Interval, Method, Options, StaffError, Staffed, staff, staff_log};
use tidegate_sim::calibrate::read::{ReadReport, Sink};
use tidegate_sim::calibrate::{At, Ended, History, Observed, Service, Standing, calibrate};
use tidegate_sim::floor::Setup;
use tidegate_sim::kernel::{Mrg32k3a, Streams};
use tidegate_sim::run::{Alone, Crew, Part, RunConfig, simulate};
use tidegate_sim::scenario::parse;

/// Monday, 1 March 2027, 08:00.
const MONDAY_S: i64 = 1_803_888_000;

fn half_hours(volumes: &[f64], aht_s: f64) -> Vec<Interval> {
    (0..).zip(volumes).map(|(i, offered)| Interval::new(MONDAY_S + i * 1_800, 1_800, *offered, Some(aht_s))).collect()
}

fn by_formula() -> Options {
    let mut options = Options::default();
    options.simulate = false;
    options
}

#[track_caller]
fn near(found: f64, expected: f64, within: f64) {
    assert!((found - expected).abs() <= within, "{found} is not within {within} of {expected}");
}

const PYWORKFORCE: &str = r#"
import json, sys
from pyworkforce.queuing import ErlangC

def positions(offered: float, aht_s: float, level: float, within_s: float, cap: float, shrinkage: float) -> list[float]:
    queue = ErlangC(transactions=offered, aht=aht_s / 60, asa=within_s / 60, interval=30, shrinkage=shrinkage)
    found = queue.required_positions(service_level=level, max_occupancy=cap)
    return [found[key] for key in ("raw_positions", "positions", "service_level", "occupancy")]

print(json.dumps([positions(*case) for case in json.loads(sys.argv[1])]))
"#;

#[test]
#[ignore = "needs a peer"]
fn erlang_c_agrees_with_pyworkforce() {
    let (mut cases, mut ours) = (Vec::new(), Vec::new());
    // Shrinkages that are exact in binary: pyworkforce rounds 21 / (1 - 0.3) up to 31.
    for (level, within_s, cap, shrinkage) in [(0.8, 20.0, 1.0, 0.0), (0.9, 15.0, 0.85, 0.25), (0.95, 60.0, 0.75, 0.375)] {
        for aht_s in [47.0, 181.0, 613.0] {
            let volumes = [0.5, 7.0, 41.0, 103.0, 389.0, 2_503.0];
            let mut options = by_formula();
            (options.service_level, options.within_s) = (level, within_s);
            (options.max_occupancy, options.shrinkage) = (Some(cap), Some(shrinkage));
            ours.extend(staff(&half_hours(&volumes, aht_s), &options, &Alone).expect("staffed").intervals);
            cases.extend(volumes.map(|offered| [offered, aht_s, level, within_s, cap, shrinkage]));
        }
    }
    let Ok(python) = std::env::var("TIDEGATE_PYTHON") else {
        return println!("SKIPPED: TIDEGATE_PYTHON names no Python with pyworkforce");
    };
    let ran = Command::new(&python).args(["-c", PYWORKFORCE, &serde_json::to_string(&cases).expect("JSON")]).output();
    let ran = ran.expect("Python runs");
    assert!(ran.status.success(), "set TIDEGATE_PYTHON to a Python with pyworkforce: {}", String::from_utf8_lossy(&ran.stderr));
    let theirs: Vec<[f64; 4]> = serde_json::from_slice(&ran.stdout).expect("JSON");
    assert_eq!(theirs.len(), 54);
    for ((ours, [agents, scheduled, level, occupancy]), case) in ours.iter().zip(theirs).zip(cases) {
        assert_eq!((ours.agents, ours.scheduled), (agents as u32, scheduled as u32), "{case:?}");
        near(ours.service_level, level, 1e-9);
        near(ours.occupancy, occupancy, 1e-9);
    }
}

/// The service level of each interval in a scenario written here, with a seed that the search never uses.
fn replayed(volumes: &[f64], aht_s: f64, agents: &[u32], demand: &str, chats: &[f64]) -> Vec<f64> {
    let policy = "name = 'p'\nselection = 'least-loaded'\ndefault_queue = 'q'\ndefault_class = 'c'\nskills = ['q']\n\
        [[class]]\nname = 'c'\n[[queue]]\nname = 'q'\n[[queue.step]]\nname = 's'\nrequires = { q = 1 }\n";
    let text = format!(
        "name = 'replay'\npolicy = 'p'\nlength = '{}min'\ngrid = '30min'\n[[channel]]\nname = 'chat'\nslow_down = {chats:?}\n\
         [[demand]]\nname = 'q'\nchannel = 'chat'\narrivals = {{ grid = '30min', contacts = {volumes:?} }}\n\
         handle = {{ kind = 'exponential', mean = '{aht_s}s' }}\n{demand}\n\
         [[group]]\nname = 'g'\nskills = {{ q = 1 }}\nunits = {}\nstaffing = {{ grid = '30min', by_interval = {agents:?} }}\n",
        volumes.len() * 30,
        chats.len()
    );
    let scenario = parse("replay", &text).expect("a scenario");
    let setup = Setup::new(scenario, "replay", &text, "p", policy).expect("a setup");
    let part =
        simulate(&setup, &RunConfig { seed: 777, replications: 600, antithetic: false, precision: None, shard: (1, 1) }, &Alone);
    part.series().intervals.iter().map(|sums| sums.served_within.ratio(1.0).mean.expect("contacts")).collect()
}

fn agents(staffed: &Staffed) -> Vec<u32> {
    staffed.intervals.iter().map(|interval| interval.agents).collect()
}

#[test]
fn the_simulated_plan_holds_on_fresh_seeds_but_not_with_a_tenth_fewer_agents() {
    let volumes = [10.0, 30.0, 70.0, 90.0, 60.0, 20.0, 50.0, 5.0];
    let patience = "patience = { kind = 'exponential', mean = '2min' }";
    for (aht_s, demand, chats) in [(300.0, patience, &[1.0][..]), (1_200.0, "", &[1.0]), (480.0, patience, &[1.0, 1.3, 1.6])] {
        let mut options = Options::default();
        (options.method, options.replications) = (Some(Method::Simulated), Some(360));
        (options.patience_s, options.slow_down) = ((!demand.is_empty()).then_some(120.0), chats.to_vec());
        let staffed = staff(&half_hours(&volumes, aht_s), &options, &Alone).expect("staffed");
        assert_eq!(staffed.simulation.map(|simulation| simulation.unsettled_intervals), Some(0));
        let plan = agents(&staffed);
        for (interval, level) in staffed.intervals.iter().zip(replayed(&volumes, aht_s, &plan, demand, chats)) {
            // The replay has a standard error of a point itself.
            assert!(interval.service_level >= 0.8 && level >= 0.78, "{aht_s} s: {level} for {interval:?}");
            assert!((interval.service_level - level).abs() < 0.06, "{aht_s} s: {level} for {interval:?}");
        }
        let fewer: Vec<u32> = plan.iter().map(|agents| agents - agents.div_ceil(10)).collect();
        let missed = replayed(&volumes, aht_s, &fewer, demand, chats).iter().filter(|level| **level < 0.8).count();
        assert!(missed >= 6, "{aht_s} s: {plan:?} has agents to spare in {} intervals", 8 - missed);
        if aht_s > 1_000.0 {
            // Long calls carry work over from the peak, which Erlang C cannot see.
            let after_peak = &staffed.intervals[5];
            assert!(after_peak.agents > after_peak.erlang_c.agents + 2, "{after_peak:?}");
        }
    }
}

#[test]
fn fte_and_cost_follow_from_scheduled_hours() {
    let mut options = by_formula();
    (options.shrinkage, options.hourly_cost) = (Some(0.3), Some(25.0));
    // Eight hours a day with 14 agents at work and 20 scheduled.
    for (days, fte) in
        [(vec![0], 20.0), (vec![0, 1, 2, 3, 4], 20.0), ((0..7).collect(), 28.0), ((0..5).chain(7..12).collect(), 20.0)]
    {
        let day = |day: &i64| {
            let start_s = MONDAY_S + day * 86_400;
            (0..16).map(move |i| Interval::new(start_s + i * 1_800, 1_800, 100.0, Some(180.0)))
        };
        let total = staff(&days.iter().flat_map(day).collect::<Vec<_>>(), &options, &Alone).expect("staffed").total();
        near(total.fte, fte, 1e-9);
        near(total.cost.expect("a cost"), 4_000.0 * days.len() as f64, 1e-6);
        assert_eq!((total.peak_agents, total.peak_scheduled), (14, 20));
    }
}

#[test]
fn queues_are_staffed_apart_or_pooled() {
    let of = |queue: &str, aht_s| {
        let mut intervals = half_hours(&[100.0, 0.0], aht_s);
        intervals.iter_mut().for_each(|interval| interval.queue = queue.into());
        intervals
    };
    let (intervals, mut options) = ([of("sales", 180.0), of("billing", 180.0)].concat(), by_formula());
    let apart = staff(&intervals, &options, &Alone).expect("staffed");
    assert_eq!((agents(&apart), apart.total().peak_agents), (vec![14, 0, 14, 0], 28));
    options.pool = true;
    assert_eq!(agents(&staff(&intervals, &options, &Alone).expect("staffed")), [24, 0]);
}

#[test]
fn two_months_without_a_pause_are_simulated() {
    let days: Vec<_> = (0..60).map(|day| Interval::new(day * 86_400, 86_400, 20.0, Some(600.0))).collect();
    let mut options = Options::default();
    (options.replications, options.max_occupancy, options.method) = (Some(12), Some(0.1), Some(Method::Simulated));
    assert_eq!(agents(&staff(&days, &options, &Alone).expect("staffed")), [2; 60]);
}

#[test]
fn bad_input_is_refused_with_its_place() {
    let refusal = |intervals: &[Interval]| staff(intervals, &Options::default(), &Alone).expect_err("refused").to_string();
    assert!(refusal(&half_hours(&[5.0, f64::NAN], 60.0)).starts_with("2027-03-01T08:30:00: the volume is NaN"));
    assert!(refusal(&half_hours(&[5.0], 0.0)).contains("no handle time"));
    assert!(refusal(&[half_hours(&[5.0], 60.0), half_hours(&[5.0], 60.0)].concat()).contains("overlaps"));
    assert!(refusal(&half_hours(&[0.0], 60.0)).contains("no interval has any contacts"));
    assert!(refusal(&half_hours(&[1e7], 600.0)).contains("cannot be staffed"));
    assert!(refusal(&half_hours(&[1e6; 48], 1.0)).contains("too many to simulate"));

    let mut intervals = half_hours(&[100.0, 300.0, 100.0], 100.0);
    (intervals[1].aht_s, intervals[2].aht_s) = (Some(200.0), None);
    let staffed = staff(&intervals, &by_formula(), &Alone).expect("staffed");
    assert_eq!(staffed.intervals_without_aht, 1);
    near(staffed.intervals[2].aht_s, 175.0, 1e-9);
}

/// Is stopped by another thread during its first replications.
struct Interrupted(AtomicBool);

impl Crew for Interrupted {
    fn play(&self, _: &[u64], new_part: &(dyn Fn() -> Part + Sync), _: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        std::thread::scope(|scope| _ = scope.spawn(|| assert!(!self.0.swap(true, Ordering::Relaxed), "the work went on")));
        vec![new_part()]
    }

    fn stopped(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

#[test]
fn another_thread_can_cancel() {
    let crew = || Interrupted(AtomicBool::new(false));
    assert_eq!(staff(&half_hours(&[50.0], 60.0), &Options::default(), &crew()), Err(StaffError::Cancelled));
    assert_eq!(backtest(&call_log(2, |_| 240.0, "calls"), &backtest::Options::default(), &crew()), Err(BacktestError::Cancelled));
}

/// Days from 08:00 to 16:00 with 60 calls an hour, five agents, and a mean patience of 120 s. The second week has `later_queue`.
fn call_log(days: i64, aht_s: fn(i64) -> f64, later_queue: &str) -> History {
    let (mut log, mut stream) = (History::default(), Mrg32k3a::from_seed(5));
    let mut exponential_ms = |mean_s: f64| (-libm::log(stream.next_u01()) * mean_s * 1e3) as i64 + 1;
    for day in 0..days {
        let class = log.names().class(if day < 7 { "calls" } else { later_queue }).expect("a class");
        let opens = (MONDAY_S + day * 86_400) * 1_000;
        let (mut at, mut free) = (opens, [opens; 5]);
        while at < opens + 8 * 3_600_000 - 300_000 {
            at += exponential_ms(60.0).min(299_000);
            let next = (0..free.len()).min_by_key(|agent| free[*agent]).expect("agents");
            let (wait_ms, patience_ms) = ((free[next] - at).max(0), exponential_ms(120.0));
            let (ended, agent) = if wait_ms > patience_ms {
                (Ended::Abandoned { waited_ms: patience_ms as u64 }, None)
            } else {
                free[next] = at + wait_ms + exponential_ms(aht_s(day));
                let service = Some(Service { from: At(at + wait_ms), until: At(free[next]) });
                (Ended::Served { waited_ms: wait_ms as u64, service }, log.names().agent(&next.to_string()).ok())
            };
            log.take(Observed { class, asked: At(at), ended, agent, customer: None, standing: Standing::Unknown });
        }
    }
    log
}

#[test]
fn a_call_log_is_fitted_and_staffed_as_the_week_after_it() {
    let tally = call_log(14, |_| 240.0, "calls").tally(3_600);
    let fitted = calibrate(tally, 3_600, ReadReport::default(), &Streams::seeded(1)).expect("contacts");
    let mut options = Options::default();
    options.replications = Some(48);
    let staffed = staff_log(&fitted, None, &options, &Alone).expect("staffed");
    assert_eq!((staffed.method, staffed.intervals.len()), (Method::Simulated, 7 * 8));
    assert_eq!(staffed.intervals[0].start, "2027-03-15T08:00:00");
    near(staffed.options.patience_s.expect("fitted"), 120.0, 12.0);
    near(staffed.intervals[0].aht_s, 240.0, 30.0);
    // Erlang A is the true model here, and needs six agents at the true rate.
    near(staffed.totals.erlang_a.expect("patience").agent_hours / 56.0, 6.0, 0.5);
    near(staffed.total().agent_hours / 56.0, 6.2, 0.6);
}

#[test]
fn a_backtest_is_close_on_a_steady_centre_and_does_not_see_the_predicted_days() {
    let run = |log: &History| backtest(log, &backtest::Options::default(), &Alone).expect("a backtest");
    let steady = run(&call_log(14, |_| 240.0, "calls"));
    assert_eq!((steady.fitted.until.as_str(), steady.predicted.from.as_str(), steady.days.len()), ("2027-03-07", "2027-03-08", 7));
    for error in [steady.error.simulated, steady.error.erlang_a.expect("patience")] {
        near(error.service_level, 0.0, 0.05);
        near(error.abandonment, 0.0, 0.03);
    }
    assert!(steady.error.erlang_c.service_level < -0.1, "Erlang C ignores abandonment: {:?}", steady.error);
    near(steady.error.erlang_c.abandonment, -steady.total.actual.abandonment, 1e-12);
    assert!(steady.daily_error.simulated.service_level >= steady.error.simulated.service_level.abs());

    // Calls get longer, in a new queue, just when the prediction begins.
    let changed = run(&call_log(14, |day| if day < 7 { 240.0 } else { 400.0 }, "new"));
    assert!(changed.error.simulated.service_level > 0.2, "{:?}", changed.error);

    let one_day = backtest(&call_log(1, |_| 240.0, "calls"), &backtest::Options::default(), &Alone);
    assert_eq!(one_day, Err(BacktestError::TooShort { days: 1 }));
}

#[test]
fn mail_of_several_turns_is_staffed_for_all_of_them() {
    // Eight hours with a busy morning: 480 conversations of six minutes a turn.
    let volumes = [[40.0; 8], [20.0; 8]].concat();
    let plan = |turns: Option<f64>| {
        let mut options = Options::new(0.9, 7_200.0);
        let deferred = options.deferred.insert(Deferred::default());
        (deferred.turns, deferred.reply_after_s, deferred.assignee_wait_s) =
            (turns, turns.and(Some(3_600.0)), turns.and(Some(600.0)));
        options.replications = Some(24);
        staff(&half_hours(&volumes, 360.0), &options, &Alone)
    };
    let (single, several) = (plan(None).expect("a plan"), plan(Some(2.5)).expect("a plan"));
    near(single.total().agent_hours, 54.0, 6.0);
    near(several.total().agent_hours, 129.0, 9.0);
    near(several.offered, 480.0, 1e-6);
    assert!(matches!(plan(Some(0.5)), Err(StaffError::Option { .. })));

    // The fourth of five such days in a row, with other customers.
    let service_level = |staffed: &Staffed| {
        let agents: Vec<u32> = staffed.intervals.iter().map(|interval| interval.agents).collect();
        let text = format!(
            "name = 'mail'\npolicy = 'p'\nlength = '40h'\nwarm_up = '24h'\ncool_down = '8h'\nwithin = '2h'\n\
             [[demand]]\nname = 'mail'\narrivals = {{ grid = '30min', contacts = {:?} }}\nturns = 2.5\n\
             handle = {{ kind = 'exponential', mean = '6min' }}\nreply_after = {{ kind = 'exponential', mean = '1h' }}\n\
             [[group]]\nname = 'all'\nstaffing = {{ grid = '30min', by_interval = {:?} }}\n",
            volumes.repeat(5),
            agents.repeat(5)
        );
        let policy = "name = 'p'\ndefault_queue = 'mail'\ndefault_class = 'all'\nclass = [{ name = 'all' }]\n\
                      queue = [{ name = 'mail', async = true, assignee_wait = '10min' }]";
        let scenario = parse("s", &text).expect("a scenario");
        let setup = Setup::new(scenario, "s", &text, "p", policy).expect("a setup");
        let counts = (0..20).map(|number| setup.replicate(77, number, false, &mut setup.tallies()).demands[0].counts);
        let (within, offered) = counts.fold((0, 0), |sum, counts| (sum.0 + counts.served_within, sum.1 + counts.offered));
        within as f64 / offered as f64
    };
    let (enough, too_few) = (service_level(&several), service_level(&single));
    assert!(enough >= 0.9 && too_few < 0.1, "{enough}, {too_few}");
}
