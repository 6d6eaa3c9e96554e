//! Outbound campaigns: the cap holds, prediction pays, inbound goes first, and lists end when arithmetic says they do.

use crate::floor::kit::{example, nightly, policy, run, setup};
use tidegate_sim::floor::{CampaignOutcome, Setup};
use tidegate_sim::run::{Alone, CampaignReport, CampaignRuns, RunConfig, simulate};
use tidegate_sim::scenario::{Scenario, parse};

const USUAL: &str = "answers = 0.3\ntalk = { kind = 'log-normal', mean = '150s', cv = 0.8 }";
const FIXED: &str = "answer_after = { kind = 'constant', value = '10s' }\ntalk = { kind = 'constant', value = '50s' }";
const INBOUND: &str = "[[demand]]\nname = 'a'\narrivals = { rate = '3/min' }\nhandle = { kind = 'exponential', mean = '2min' }";

fn text(agents: u32, length: &str, campaign: &str) -> String {
    format!(
        "name = 'outbound'\nlength = '{length}'\n[[group]]\nname = 'g'\nskills = {{ a = 1 }}\nstaffing = {{ agents = {agents} }}\n\
         [[campaign]]\nname = 'c'\nqueue = 'a'\n{campaign}"
    )
}

fn centre(agents: u32, length: &str, campaign: &str) -> Setup {
    setup(&text(agents, length, campaign), &policy(&[("a", 0)]))
}

fn play(setup: &Setup, seed: u64) -> Vec<CampaignOutcome> {
    setup.replicate(seed, 0, false, &mut setup.tallies()).campaigns
}

fn runs(setup: &Setup, replications: u64, shard: (u64, u64)) -> CampaignRuns {
    let part = simulate(setup, &RunConfig { seed: 1, replications, antithetic: false, precision: None, shard }, &Alone);
    part.campaigns().clone()
}

fn report(setup: &Setup, replications: u64) -> CampaignReport {
    runs(setup, replications, (1, 1)).reports(false).remove(0)
}

#[test]
#[ignore = "long tier"]
fn abandonment_ends_under_the_cap_when_the_answer_rate_doubles() {
    for (agents, minutes) in [(5, 120), (15, 60), (50, 30)] {
        let minutes = if nightly() { 480 } else { minutes };
        let doubles =
            format!("mode = 'predictive'\n{USUAL}\nanswers_profile = {{ grid = '{}min', factors = [1, 2] }}", minutes / 2);
        let setup = centre(agents, &format!("{minutes}min"), &doubles);
        let days: Vec<_> = (0..100).map(|seed| play(&setup, seed)[0]).collect();
        let worst = days.iter().map(|day| day.abandoned as f64 / day.answered as f64).fold(0.0, f64::max);
        println!("{agents} agents: at worst {worst:.4}");
        assert!(worst > 0.0 && worst < 0.03, "{agents} agents: {worst}");
    }
}

#[test]
fn the_cap_holds_when_everybody_answers_just_before_the_end() {
    let campaign =
        format!("mode = 'predictive'\nanswers = 0.1\n{FIXED}\nanswers_profile = {{ grid = '29min', factors = [1, 10] }}");
    let worst = report(&centre(15, "30min", &campaign), 20).abandonment_max;
    assert!(worst > Some(0.02) && worst < Some(0.03), "{worst:?}");
}

#[test]
fn prediction_raises_occupancy() {
    for (agents, least) in [(5, 0.72), (15, 0.81), (50, 0.87)] {
        let [progressive, predictive] = ["progressive", "predictive"].map(|mode| {
            let report = report(&centre(agents, "8h", &format!("mode = '{mode}'\n{USUAL}")), if nightly() { 30 } else { 3 });
            println!("{agents} {mode}: {:.4?}, abandonment {:.4?}", report.occupancy, report.abandonment.mean);
            report
        });
        // Each connected call costs 12 s of its own ringing, and 7/3 calls that ring out.
        assert!((progressive.occupancy.mean.unwrap() - 150.0 / (162.0 + 25.0 * 7.0 / 3.0)).abs() < 0.02);
        assert_eq!(progressive.abandonment_max, Some(0.0));
        assert!(predictive.occupancy.mean >= Some(least) && predictive.abandonment_max < Some(0.03), "{predictive:?}");
    }
}

#[test]
fn prediction_works_with_calls_of_three_seconds() {
    let short = "answers = 0.3\ntalk = { kind = 'constant', value = '3s' }\nring_time = '2s'\n\
                 answer_after = { kind = 'uniform', min = '200ms', max = '1s' }";
    let [progressive, predictive] =
        ["progressive", "predictive"].map(|mode| report(&centre(15, "5min", &format!("mode = '{mode}'\n{short}")), 3));
    assert!(predictive.occupancy.mean.unwrap() > progressive.occupancy.mean.unwrap() + 0.15, "{predictive:?} {progressive:?}");
    assert!(predictive.abandonment_max < Some(0.03));
}

#[test]
fn a_reserve_protects_inbound_and_inbound_takes_no_held_agent() {
    let [none, some, all] = [0, 3, 12].map(|reserve| {
        let policy = policy(&[("a", 0)]).replace("length_max", &format!("outbound_reserve = {reserve}\nlength_max"));
        let setup = setup(&text(12, "8h", &format!("{USUAL}\n{INBOUND}")), &policy);
        let day = setup.replicate(1, 0, false, &mut setup.tallies());
        assert_eq!(day.campaigns[0].abandoned, 0);
        (day.demands[0].counts, day.campaigns[0].attempts)
    });
    assert!(none.0.wait_ms > 3 * some.0.wait_ms && some.0.wait_ms > all.0.wait_ms);
    assert!(none.1 > some.1 && some.1 > 0 && all.1 == 0);
    assert_eq!(none.0.contacts, all.0.contacts, "outbound calls are no inbound contacts");
}

#[test]
fn nothing_is_dialled_while_inbound_contacts_wait() {
    let flood = INBOUND.replace("'3/min'", "'3/min', backlog = 500");
    assert_eq!(play(&centre(5, "1h", &format!("mode = 'predictive'\n{USUAL}\n{flood}")), 1)[0].attempts, 0);
}

#[test]
fn two_campaigns_take_turns_and_count_no_agent_twice() {
    let both = play(&centre(5, "2h", &format!("{USUAL}\n[[campaign]]\nname = 'd'\nqueue = 'a'\n{USUAL}")), 1);
    assert!(both[0].attempts > 100 && both[0].attempts.abs_diff(both[1].attempts) <= 1, "{both:?}");
    assert_eq!(both[0].abandoned + both[1].abandoned, 0);
}

#[test]
fn ten_rows_end_when_arithmetic_says() {
    let agentless = "answers = 1\nmode = 'agentless'\nmessage = { kind = 'constant', value = '20s' }";
    for (settings, attempts, connected, finish_s) in [
        ("answers = 1", 10, 10, 300),
        ("answers = 1\ndetection = '1s'\nwrap_up = { kind = 'constant', value = '9s' }", 10, 10, 350),
        ("answers = 1\nhours = [{ from = '1min', lasts = '2min' }, { from = '10min', lasts = '1h' }]", 10, 10, 780),
        ("answers = 1\nring_time = '8s'", 10, 0, 40),
        ("answers = 1\nmode = 'preview'\npreview = { kind = 'constant', value = '20s' }", 10, 10, 400),
        ("answers = 0\nmode = 'preview'", 10, 0, 125),
        ("answers = 0\nbusy = 1\nattempts_max = 3\nretry_after = { busy = '1min' }", 30, 0, 134),
        ("answers = 0\ninvalid = 1\nattempts_max = 3\nretry_after = { busy = '1min' }", 10, 0, 10),
        ("answers = 0\nmachine = 1", 10, 0, 50),
        ("answers = 0\nmachine = 1\ndetection = '1s'", 10, 0, 55),
        ("answers = 0\nmachine = 1\ndetection = '1s'\nmachine_detection = '3s'", 10, 0, 65),
        ("answers = 1\nmachine_detection = '3s'", 10, 10, 300),
        (&format!("{agentless}\ncalls_per_second = 0.5"), 10, 0, 48),
        (&format!("{agentless}\ncalls_max = 5"), 10, 0, 60),
        (&format!("{agentless}\ntransfers = 1"), 10, 10, 280),
    ] {
        let day = play(&centre(2, "1h", &format!("rows = 10\n{FIXED}\n{settings}")), 1)[0];
        assert_eq!((day.attempts, day.connected, day.finished_ms), (attempts, connected, Some(finish_s * 1_000)), "{settings}");
    }
}

#[test]
fn every_attempt_has_a_result_and_shards_add_up() {
    let setup = example("reminders.toml", str::to_owned);
    let whole = runs(&setup, 2, (1, 1));
    for (day, inbound) in whole.replications.values().flatten().zip(run(&setup, 1, 2)) {
        assert_eq!(day.attempts, day.connected + day.abandoned + day.busy + day.no_answer + day.machine + day.invalid);
        assert_eq!(day.rows_done, 2_000);
        assert_eq!(day.handled_ms + inbound.demands[0].handled_ms, inbound.groups[0].busy_ms);
    }
    let mut merged = runs(&setup, 2, (2, 2));
    merged.merge(runs(&setup, 2, (1, 2)));
    assert_eq!(merged, whole);
    let scenario = setup.scenario();
    assert_eq!(&parse("again", &scenario.to_toml().unwrap()).unwrap(), scenario);
    assert_eq!(&serde_json::from_value::<Scenario>(serde_json::to_value(scenario).unwrap()).unwrap(), scenario);
}

#[test]
fn faults_name_their_field() {
    let refused = |text: String| {
        let text = format!("policy = 'p'\n{text}");
        match parse("s", &text) {
            Ok(scenario) => Setup::new(scenario, "s", &text, "p", &policy(&[("a", 0), ("b", 0)])).unwrap_err().to_string(),
            Err(faults) => faults.to_string(),
        }
    };
    for line in [
        "busy = 0.8",
        "abandon_cap = 3",
        "rows = 0",
        "calls_per_second = nan",
        "calls_max = 0",
        "ring_time = '0s'",
        "detection = '3s'",
        "attempts_max = 2",
        "transfers = 0.5",
        "mode = 'threshold'",
        "hours = [{ from = '0s', lasts = '2h' }, { from = '1h', lasts = '1h' }]",
    ] {
        let fault = refused(text(2, "1h", &format!("{USUAL}\n{line}")));
        assert!(fault.contains("campaign[0].") && fault.contains(line.split(' ').next().unwrap()), "{line}: {fault}");
    }
    for queue in ["queue = 'b'", "queue = 'none'"] {
        assert!(refused(text(2, "1h", USUAL).replace("queue = 'a'", queue)).contains("campaign[0].queue"));
    }
}
