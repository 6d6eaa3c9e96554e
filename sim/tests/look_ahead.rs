//! The look-ahead against simulated contact centres: coverage of its intervals, proposals, and refusals.
//!
//! The truth is an ordinary replication with its own seed. The forecast gets only what a node would have seen of its first hour, and
//! is compared with its second hour, which is counted here from the events alone.

use std::collections::BTreeMap;
use std::fmt::Write;
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::{AgentProfile, Requirement};
use tidegate_model::{ClassName, Level, Timestamp};
use tidegate_sim::ahead::{
    Figures, Forecast, ForecastError, HORIZON_MS, History, Kind, Member, Open, Proposal, Question, QueueState, Range, Snapshot,
    Spell, Traffic, forecast,
};
use tidegate_sim::floor::{Happened, Setup};
use tidegate_sim::scenario::parse;

const NOW: u64 = 3_600_000;
const WITHIN_MS: u64 = 20_000;
const QUEUES: [&str; 2] = ["sales", "support"];
const POLICY: &str = r#"
name = "shop"
default_queue = "sales"
default_class = "regular"
skills = ["sales", "support"]
[[class]]
name = "regular"
[[queue]]
name = "sales"
step = [{ name = "own", requires = { sales = 1 } }]
[[queue]]
name = "support"
step = [{ name = "own", requires = { support = 1 }, lasts = "45s" }, { name = "anyone" }]
"#;

/// A contact centre in which each queue has so many agents, at this offered load.
struct Centre {
    agents: u32,
    load: f64,
    /// More keys of each queue's arrivals.
    arrivals: &'static str,
}

/// One contact's times; `u64::MAX` for what never happened.
#[derive(Clone, Copy)]
struct Life {
    queue: usize,
    asked: u64,
    met: u64,
    abandoned: u64,
    released: u64,
    agent: usize,
}

impl Centre {
    fn live(&self, seed: u64) -> Vec<Life> {
        let Self { agents, load, arrivals } = self;
        let mut text = "name = 'truth'\nlength = '2h'\nat_end = 'stop'\npolicy = 'policy.toml'\n".to_owned();
        for (queue, handle_s, patience) in [
            (QUEUES[0], 160.0, "{ kind = 'weibull', scale = '200s', shape = 1.4 }"),
            (QUEUES[1], 280.0, "{ kind = 'exponential', mean = '5min' }"),
        ] {
            let rate = load * f64::from(*agents) / (handle_s + 20.0);
            write!(
                text,
                "[[demand]]\nname = '{queue}'\narrivals = {{ rate = '{rate}/s' {arrivals} }}\npatience = {patience}\n\
                 handle = {{ kind = 'log-normal', mean = '{handle_s}s', cv = 0.8 }}\nwrap_up = {{ kind = 'exponential', mean = '20s' }}\n\
                 [[group]]\nname = '{queue}'\nskills = {{ {queue} = 1 }}\nstaffing = {{ agents = {agents} }}\n"
            )
            .expect("text");
        }
        let setup = Setup::new(parse("truth", &text).expect("a scenario"), "truth", &text, "policy", POLICY).expect("a setup");
        let (mut lives, never) = (BTreeMap::<u64, Life>::new(), u64::MAX);
        setup.replicate_observed(seed, 0, &mut setup.tallies(), &mut |happened| match happened {
            Happened::Asks { at_ms, contact, demand } => {
                let life = Life { queue: demand as usize, asked: at_ms, met: never, abandoned: never, released: never, agent: 0 };
                lives.insert(contact, life);
            }
            Happened::Meets { at_ms, contact, agent } => {
                lives.entry(contact).and_modify(|life| (life.met, life.agent) = (at_ms, agent as usize));
            }
            Happened::HangsUp { at_ms, contact } => drop(lives.entry(contact).and_modify(|life| life.abandoned = at_ms)),
            Happened::Releases { at_ms, contact, .. } => drop(lives.entry(contact).and_modify(|life| life.released = at_ms)),
            _ => {}
        });
        lives.into_values().collect()
    }

    /// What a node that has watched for `observed_ms` knows at [`NOW`].
    fn snapshot(&self, lives: &[Life], observed_ms: u64) -> Snapshot {
        let kind = Kind { class: ClassName::of("regular"), weight: 1, can_abandon: true };
        let queue = |(q, name): (usize, &str)| {
            let history = History { observed_ms, spells: Vec::new() };
            let (waits, work) = (history.clone(), history);
            let mut state =
                QueueState { name: name.into(), within_ms: WITHIN_MS, waits, work, mix: vec![kind], ..QueueState::default() };
            for life in lives.iter().filter(|life| life.queue == q) {
                let wait = (&mut state.waits, life.asked, life.met.min(life.abandoned), life.abandoned, None);
                for (history, began, ended, completed, agent) in
                    [wait, (&mut state.work, life.met, life.released, life.released, Some(life.agent))]
                {
                    if began < NOW && ended >= NOW - observed_ms {
                        let age_ms = NOW - began;
                        history.spells.push(Spell {
                            began_ago_ms: age_ms,
                            lasted_ms: ended.min(NOW) - began,
                            is_complete: completed < NOW,
                        });
                        state.open.extend((ended >= NOW).then_some(Open { kind, age_ms, agent }));
                    }
                }
            }
            state
        };
        let agents = QUEUES.iter().flat_map(|skill| {
            let skills = vec![Requirement { skill: (*skill).into(), level: Level(1) }];
            vec![AgentProfile { name: String::new(), skills, units: 1, cost_ms: 0 }; self.agents as usize]
        });
        Snapshot {
            pauses: None,
            now: Timestamp(1_800_000_000_000),
            observed_ms,
            policy: WholePolicy::parse("policy", POLICY).expect("a policy"),
            peak_plans_ms: BTreeMap::new(),
            agents: agents.collect(),
            accept_ms: Vec::new(),
            queues: QUEUES.into_iter().enumerate().map(queue).collect(),
            shifts: Vec::new(),
            scheduled: None,
            campaigns: Vec::new(),
        }
    }
}

/// Service level, abandonment and mean wait of the hour after [`NOW`].
fn outcome(lives: &[Life], queue: Option<usize>) -> [f64; 3] {
    let end = NOW + HORIZON_MS;
    let left = |life: &Life| life.met.min(life.abandoned).min(end);
    let counted: Vec<&Life> = lives.iter().filter(|life| left(life) >= NOW && queue.is_none_or(|q| q == life.queue)).collect();
    let count = |holds: &dyn Fn(&Life) -> bool| counted.iter().filter(|life| holds(life)).count() as f64;
    let decided = count(&|life| left(life) < end || end - life.asked > WITHIN_MS);
    let waited_ms: u64 = counted.iter().map(|life| left(life) - life.asked).sum();
    [
        count(&|life| life.met - life.asked <= WITHIN_MS) / decided,
        count(&|life| life.abandoned < end) / counted.len() as f64,
        waited_ms as f64 / 1_000.0 / counted.len() as f64,
    ]
}

fn ranges(figures: &Figures) -> [Range; 3] {
    [figures.service_level, figures.abandonment, figures.mean_wait_s].map(|range| range.expect("there are contacts"))
}

fn ask(snapshot: &Snapshot, question: &Question) -> Result<Forecast, ForecastError> {
    forecast(snapshot, question, &|| true)
}

/// Of `hours` hours, in how many each interval held the outcome: the total's three metrics, then each queue's. And the same for
/// intervals of half the width.
fn coverage(hours: u64, case: impl Fn(u64) -> (Centre, Traffic)) -> [[u64; 9]; 2] {
    let mut covered = [[0; 9]; 2];
    for hour in 0..hours {
        let (centre, traffic) = case(hour);
        let lives = centre.live(1_000_000 + hour);
        let snapshot = centre.snapshot(&lives, [15, 30, 60][hour as usize % 3] * 60_000);
        let current = ask(&snapshot, &Question { traffic, seed: hour, ..Question::default() }).expect("a forecast").current;
        let parts = [(&current.total, None), (&current.queues[0].figures, Some(0)), (&current.queues[1].figures, Some(1))];
        let pairs = parts.into_iter().flat_map(|(figures, queue)| ranges(figures).into_iter().zip(outcome(&lives, queue)));
        for (at, (Range { low, median, high }, found)) in pairs.enumerate() {
            let found = (found * 1e4).round() / 1e4;
            covered[0][at] += u64::from((low..=high).contains(&found));
            covered[1][at] += u64::from((low.midpoint(median)..=high.midpoint(median)).contains(&found));
        }
    }
    println!("of {hours} hours, covered: {:?}; at half the width: {:?}", covered[0], covered[1]);
    covered
}

/// Loads from 85 to 130 %: steady, drifting, or with a surge that the operator announces.
fn mixed(hour: u64) -> (Centre, Traffic) {
    let (agents, load) = (10 + 2 * (hour % 5) as u32, 0.85 + 0.075 * (hour % 7) as f64);
    let (arrivals, traffic) = match hour % 4 {
        0 => ("", Traffic { uncertainty: Some(0.0), ..Traffic::default() }),
        1 => (
            ", phase = [{ name = 'midnight', from = '80min', lasts = '1h', factor = 2 }]",
            Traffic { from_ms: 20 * 60_000, factor: 2.0, ..Traffic::default() },
        ),
        _ => (", busyness = { shape = 70, every = '15min', correlation = 0.7, shared = 'all' }", Traffic::default()),
    };
    (Centre { agents, load, arrivals }, traffic)
}

#[test]
#[ignore = "long tier"]
fn intervals_cover_at_least_82_of_100_hours() {
    let [covered, halved] = coverage(100, mixed);
    assert!(covered.iter().all(|hours| *hours >= 82), "{covered:?}");
    assert!(halved.iter().all(|hours| *hours < 82), "needlessly wide: {halved:?}");
}

fn overloaded() -> Snapshot {
    let centre = Centre { agents: 10, load: 1.3, arrivals: "" };
    centre.snapshot(&centre.live(7), NOW)
}

fn proposing(proposal: Proposal) -> Question {
    Question { proposal: Some(proposal), ..Question::default() }
}

fn staffing(queue: &str, change: i64) -> Question {
    proposing(Proposal { agents: [(queue.to_owned(), change)].into(), ..Proposal::default() })
}

fn policy(text: &str) -> Question {
    proposing(Proposal { policy: Some(WholePolicy::parse("policy", text).expect("a policy")), ..Proposal::default() })
}

#[test]
fn the_warm_up_skips_no_step_and_settings_that_are_left_out_are_named() {
    let text = POLICY.replace("lasts =", "skip_if = 'no-ready-agent', relax = { sales = 0 }, lasts =");
    let forecast = ask(&overloaded(), &policy(&text)).expect("a forecast");
    assert_eq!(forecast.basis.simplified_queues, ["support"]);
    assert_eq!(forecast.proposed, Some(forecast.current));
}

#[test]
fn a_published_schedule_says_who_comes_and_goes() {
    let plain = overloaded();
    let outlook = |periods: &[std::ops::Range<u64>], question: &Question| {
        let agents = plain.agents.iter().enumerate().flat_map(|(index, agent)| {
            periods.iter().map(move |works_ms| Member { agent: agent.clone(), index: Some(index), works_ms: works_ms.clone() })
        });
        ask(&Snapshot { scheduled: Some(agents.collect()), ..plain.clone() }, question).expect("a forecast")
    };
    let staying = outlook(std::slice::from_ref(&(0..u64::MAX)), &Question::default());
    assert!(staying.basis.uses_schedule);
    assert_eq!(staying.current, ask(&plain, &Question::default()).expect("a forecast").current);

    // Everybody pauses from the tenth minute to the fortieth.
    let pausing = outlook(&[0..600_000, 2_400_000..u64::MAX], &staffing("sales", -4));
    assert!(ranges(&pausing.current.total)[1].median > ranges(&staying.current.total)[1].high);
    assert_eq!(pausing.current.agents_at_end, staying.current.agents);
    assert_eq!(pausing.change.map(|change| (change.agents, change.agents_at_end)), Some((-4, -4)));
}

#[test]
fn proposals_meet_the_same_traffic() {
    let snapshot = overloaded();
    let change = |question: Question| ask(&snapshot, &question).expect("a forecast").change.expect("a proposal");
    let zero = Range { low: 0.0, median: 0.0, high: 0.0 };
    assert_eq!(ranges(&change(policy(POLICY)).total), [zero; 3]);

    let more = change(staffing("sales", 6));
    let [level, abandonment, wait] = ranges(&more.total);
    assert!(level.low > 0.0 && abandonment.high < 0.0 && wait.high < 0.0, "{more:?}");
    assert_eq!((more.agents, more.total.contacts), (6, Some(zero)));
    assert!(ranges(&change(staffing("sales", -4)).total)[1].low > 0.0);

    // Support no longer borrows the sales agents.
    let apart = change(policy(&POLICY.replace(r#", lasts = "45s" }, { name = "anyone" }"#, " }")));
    let wait = |queue: usize| ranges(&apart.queues[queue].figures)[2].median;
    assert!(wait(0) < 0.0 && wait(1) > 0.0, "{apart:?}");
}

#[test]
fn peak_plans_are_played_whether_proposed_or_already_on() {
    let plans = "[[queue]]\nname = 'bots'\n\
                 [[peak_plan]]\nname = 'ai'\nrule = [{ queue = 'sales', wait_over = '10s', action = 'ai-first', to = 'bots' }]\n\
                 [[peak_plan]]\nname = 'later'\nrule = [{ queue = 'sales', wait_over = '10s', action = 'callback' }]\n";
    let mut snapshot =
        Snapshot { policy: WholePolicy::parse("policy", &format!("{POLICY}{plans}")).expect("a policy"), ..overloaded() };
    let switch = |plan: &str, ms| proposing(Proposal { peak_plans_ms: [(plan.to_owned(), ms)].into(), ..Proposal::default() });
    let sales = |snapshot: &Snapshot, question: &Question| {
        ask(snapshot, question).expect("a forecast").change.expect("a proposal").queues.remove(0).figures
    };
    let ai = sales(&snapshot, &switch("ai", HORIZON_MS));
    assert!(ai.contacts.expect("contacts").high < 0.0 && ranges(&ai)[2].high < 0.0, "{ai:?}");
    let useless = Question { traffic: Traffic { ai_resolves: 0.0, ..Traffic::default() }, ..switch("ai", HORIZON_MS) };
    assert!(sales(&snapshot, &useless).contacts.expect("contacts").median.abs() < 0.5);
    let later = sales(&snapshot, &switch("later", HORIZON_MS));
    assert!(ranges(&later)[1].median < 0.0 && ranges(&later)[2].median > 0.0, "fewer abandon, and they wait longer: {later:?}");

    snapshot.peak_plans_ms.insert("ai".into(), HORIZON_MS);
    assert!(sales(&snapshot, &switch("ai", 0)).contacts.expect("contacts").low > 0.0);
    let refusal = ask(&snapshot, &switch("latter", 1)).expect_err("a refusal").to_string();
    assert!(refusal.contains("did you mean \"later\"?"), "{refusal}");
}

#[test]
fn compared_plans_share_one_baseline_and_the_steps_follow_a_surge() {
    let plan = "[[peak_plan]]\nname = 'later'\nrule = [{ queue = 'sales', wait_over = '10s', action = 'callback' }]\n";
    let snapshot = Snapshot { policy: WholePolicy::parse("policy", &format!("{POLICY}{plan}")).expect("a policy"), ..overloaded() };
    let traffic = Traffic { from_ms: HORIZON_MS / 2, factor: 2.5, ..Traffic::default() };
    let proposal = Some(Proposal { peak_plans_ms: [("later".to_owned(), HORIZON_MS)].into(), ..Proposal::default() });
    let compared_plans_ms = vec![("later".to_owned(), HORIZON_MS), ("later".to_owned(), 0)];
    let forecast = ask(&snapshot, &Question { traffic, proposal, compared_plans_ms, seed: 1 }).expect("a forecast");
    let [on, off] = &forecast.peak_plans[..] else { panic!("two plans") };
    assert_eq!((Some(&on.proposed), Some(&on.change)), (forecast.proposed.as_ref(), forecast.change.as_ref()));
    assert_eq!(off.proposed, forecast.current);

    let (steps, range) = (&forecast.current.steps, |range: Option<Range>| range.expect("there are contacts"));
    assert!(steps.iter().map(|step| step.until_s).eq((1..=12).map(|step| step * 300)));
    assert_eq!(steps[11].waiting, forecast.current.total.waiting_at_end);
    assert!(range(steps[5].waiting).high < range(steps[8].waiting).low, "{steps:?}");
    assert!(range(steps[5].mean_wait_s).median < range(steps[8].mean_wait_s).low, "{steps:?}");
    assert!(range(steps[8].service_level).high < 0.2 && range(steps[8].abandonment).low > 0.4, "{steps:?}");
    assert!(range(steps[11].deferred).high == 0.0 && range(on.proposed.steps[11].deferred).low > 0.0);
}

#[test]
fn the_steps_cover_what_then_happens() {
    let (centre, mut covered) = (Centre { agents: 10, load: 1.2, arrivals: "" }, [0; 3]);
    for hour in 0..20 {
        let lives = centre.live(2_000_000 + hour);
        let forecast = ask(&centre.snapshot(&lives, NOW), &Question { seed: hour, ..Question::default() }).expect("a forecast");
        for step in &forecast.current.steps {
            let (end, left) = (NOW + step.until_s * 1_000, |life: &Life| life.met.min(life.abandoned));
            let during = |time: fn(&Life) -> u64| lives.iter().filter(move |life| (end - 300_000..end).contains(&time(life)));
            let mean = |values: Vec<f64>| values.iter().sum::<f64>() / values.len() as f64;
            let decided = during(|life| life.met.min(life.abandoned).min(life.asked + WITHIN_MS));
            let found = [
                lives.iter().filter(|life| life.asked <= end && left(life) > end).count() as f64,
                mean(decided.map(|life| f64::from(life.met - life.asked <= WITHIN_MS)).collect()),
                mean(during(left).map(|life| (left(life) - life.asked) as f64 / 1_000.0).collect()),
            ];
            for (at, range) in [step.waiting, step.service_level, step.mean_wait_s].into_iter().enumerate() {
                covered[at] += u64::from(range.is_some_and(|range| (range.low..=range.high).contains(&found[at])));
            }
        }
    }
    assert!(covered.iter().all(|steps| (197..240).contains(steps)), "of 240 steps: {covered:?}");
}

#[test]
fn the_backlog_and_its_age_count() {
    let mut snapshot = overloaded();
    let kind = snapshot.queues[0].mix[0];
    snapshot.queues.iter_mut().for_each(|queue| queue.open.clear());
    snapshot.queues[0].open = vec![Open { kind, age_ms: 600_000, agent: None }; 5];
    let traffic = Traffic { per_hour: QUEUES.map(|queue| (queue.to_owned(), 0.0)).into(), ..Traffic::default() };
    let question = Question { traffic, ..Question::default() };
    let total = ask(&snapshot, &question).expect("a forecast").current.total;
    let exactly = |value| Some(Range { low: value, median: value, high: value });
    assert_eq!((total.contacts, total.service_level, total.mean_wait_s), (exactly(5.0), exactly(0.0), exactly(600.0)));

    // Now every agent is busy.
    snapshot.queues[0].open.extend((0..20).map(|agent| Open { kind, age_ms: 1_000, agent: Some(agent) }));
    let total = ask(&snapshot, &question).expect("a forecast").current.total;
    assert!(total.contacts == exactly(5.0) && ranges(&total)[2].low > 605.0, "{total:?}");
}

#[test]
fn what_cannot_be_forecast_is_refused_before_any_run() {
    let snapshot = overloaded();
    let refusal = |snapshot: &Snapshot, question: &Question| {
        forecast(snapshot, question, &|| panic!("a run has begun")).expect_err("a refusal").to_string()
    };
    let huge = Question { traffic: Traffic { factor: 1e4, ..Traffic::default() }, ..Question::default() };
    for (question, words) in [
        (staffing("sale", 1), "did you mean \"sales\"?"),
        (staffing("sales", -11), "10 are ready"),
        (staffing("sales", 20_000), "20020 ready agents"),
        (policy(&POLICY.replace("name = \"support\"", "name = \"help\"")), "neither has nor replaces"),
        (huge, "at most 300000"),
    ] {
        assert!(refusal(&snapshot, &question).contains(words), "{words}");
    }
    let centre = Centre { agents: 10, load: 1.0, arrivals: "" };
    assert!(refusal(&centre.snapshot(&centre.live(1), 90_000), &Question::default()).contains("a forecast needs 30"));
    assert!(refusal(&Snapshot { observed_ms: 59_000, ..snapshot.clone() }, &Question::default()).contains("59 s of traffic"));
    assert_eq!(forecast(&snapshot, &Question::default(), &|| false), Err(ForecastError::Stopped));
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "long tier"]
    fn intervals_cover_nine_hours_in_ten() {
        let [covered, _] = coverage(1_000, |hour| mixed(hour + 1));
        assert!(covered.iter().all(|hours| (870..=960).contains(hours)), "{covered:?}");
    }

    #[test]
    #[ignore = "long tier"]
    fn a_thousand_agents_with_a_proposal() {
        let centre = Centre { agents: 500, load: 1.05, arrivals: "" };
        let snapshot = centre.snapshot(&centre.live(1), 15 * 60_000);
        let forecast = ask(&snapshot, &staffing("sales", 50)).expect("a forecast");
        println!("{} runs of {:?} contacts", forecast.runs, forecast.current.total.contacts);
        assert!(ranges(&forecast.change.expect("a proposal").total)[2].median < 0.0);
    }
}
