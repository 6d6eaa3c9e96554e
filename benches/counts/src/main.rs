//! Fixed workloads for counting instructions. `tidegate-counts WORKLOAD ROUNDS` prints how many units of work it did.
//!
//! The difference between two numbers of rounds leaves out the set-up. Only released interfaces are used, so that this crate also
//! builds in a release's tree. Changing a workload invalidates the recorded counts.
#![forbid(unsafe_code)]

use std::collections::VecDeque;
use std::error::Error;
use std::hint::black_box;

use tidegate_channels::provider::Callback;
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::door::{Door, Knock, Mode};
use tidegate_channels::wechat::push::{Push, What};
use tidegate_matcher::market::{Exclusions, LaneSpec, Market, MarketLimits, Place, Skill, TicketSpec};
use tidegate_model::{ContactId, Level, Millis, QueueName, SeatId, SkillName, Timestamp};
use tidegate_sim::bank::{BankWeek, Between, Script};
use tidegate_sim::floor::Setup;
use tidegate_sim::kernel::Streams;
use tidegate_sim::run::{Alone, RunConfig};
use tidegate_sim::trace;
use tidegate_sim::twin::bank::{Play, play};
use tidegate_sim::twin::{Keep, Replay};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const POLICY: &str = "
    name = 'one queue'
    default_queue = 'help'
    default_class = 'all'
    skills = ['help']
    class = [{ name = 'all' }]
    queue = [{ name = 'help', step = [{ name = 'own', requires = { help = 1 } }] }]";
const SCENARIO: &str = "
    name = 'full load'
    length = '600min'
    grid = '1h'
    policy = 'policy.toml'
    group = [{ name = 'agents', skills = { help = 1 }, staffing = { agents = 100 } }]
    [[demand]]
    name = 'help'
    arrivals = { rate = '100/min' }
    handle = { kind = 'exponential', mean = '1min' }
    patience = { kind = 'exponential', mean = '2min' }";

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [workload, rounds] = &arguments[..] else { return Err("usage: tidegate-counts WORKLOAD ROUNDS".into()) };
    let run = match workload.as_str() {
        "simulate" => simulate,
        "double11" => simulate_peak,
        "replay" => replay,
        "matcher" => match_contacts,
        "wechat" => read_callbacks,
        _ => return Err("the workloads are simulate, double11, replay, matcher and wechat".into()),
    };
    println!("{}", run(rounds.parse()?));
    Ok(())
}

/// Returns the scenario's expected number of contacts.
fn simulate(rounds: u64) -> u64 {
    let scenario = tidegate_sim::scenario::parse("day.toml", SCENARIO).expect("a valid scenario");
    let setup = Setup::new(scenario, "day.toml", SCENARIO, "policy.toml", POLICY).expect("a valid policy");
    let config = RunConfig { seed: 1, replications: rounds, antithetic: false, precision: None, shard: (1, 1) };
    tidegate_sim::run::simulate(&setup, &config, &Alone).rows().len() as u64 * 600 * 100
}

/// Simulates ten Double-11 nights in a round, and returns the number of contacts.
fn simulate_peak(rounds: u64) -> u64 {
    const FILE: &str = "examples/scenarios/double-11.toml";
    let text = std::fs::read_to_string(FILE).expect("the repository's example");
    let scenario = tidegate_sim::scenario::parse(FILE, &text).expect("a valid scenario");
    let policy = scenario.policy_text.clone().expect("a policy in the scenario");
    let setup = Setup::new(scenario, FILE, &text, FILE, &policy).expect("a valid policy");
    let config = RunConfig { seed: 1, replications: rounds * 10, antithetic: false, precision: None, shard: (1, 1) };
    let totals = tidegate_sim::run::simulate(&setup, &config, &Alone);
    totals.rows().iter().flat_map(|row| &row.demands).map(|demand| demand.counts.contacts).sum()
}

/// Replays the log of the generated bank week, and returns the number of inputs.
fn replay(rounds: u64) -> u64 {
    let file = std::path::Path::new("examples/bank-1999/generated-week.csv.gz");
    let rows = trace::read_file(file, trace::Mode::Lenient, trace::Limits::default()).expect("the repository's example").rows;
    let streams = Streams::seeded(1999);
    let week = BankWeek::plan(&rows, &streams).expect("a week of calls");
    let played = play(&Script::of(&week.days, &Between::of(&rows), &streams), Play::default()).expect("a valid policy");
    for _ in 0..rounds {
        let report = Replay::run(Keep::DecisionDigests, played.log.iter());
        assert_eq!(report.tenants.values().next().expect("one tenant").digests, played.tenant.digests);
    }
    rounds * played.tenant.inputs
}

/// In a cycle, a contact gets one of 1,000 agents, and another agent finishes and looks for work. Half of the agents are busy.
fn match_contacts(rounds: u64) -> u64 {
    let mut market = Market::new(MarketLimits { tickets: 1_000, seats: 1_000, lanes: 32, classes: 1_000 });
    let skill = |number: u64| Skill { skill: SkillName(1 + number % 32), level: Level(1) };
    for id in 1..=1_000 {
        let mut skills = [0, 5, 11, 20].map(|offset| skill(id + offset));
        skills.sort();
        let seat = market.seat_insert(SeatId(id), &skills, 1, 0);
        market.seat_open(seat, Timestamp(0));
    }
    let mut lanes = Vec::new();
    for number in 0..32 {
        let lane = market.lane(&LaneSpec::new(QueueName(number + 1), vec![skill(number)])).expect("room for a lane");
        market.lane_pin(lane);
        lanes.push(lane);
    }
    let cycles = rounds * 50_000;
    let mut busy = VecDeque::new();
    for (cycle, lane) in (1..=cycles).zip(lanes.into_iter().cycle()) {
        let now = Timestamp(cycle);
        let contact = ContactId(cycle);
        let spec = TicketSpec { contact, lane, arrived: now, head_start: Millis(0), excluded: Exclusions::NONE, reserved: None };
        let ticket = market.ticket_insert(spec);
        let seat = market.select_agent(ticket, now).choice.expect("a free agent").seat;
        market.ticket_remove(ticket);
        market.seat_take(seat, 1, now);
        busy.push_back(seat);
        if busy.len() > 500 {
            let seat = busy.pop_front().expect("a busy agent");
            market.seat_give(seat, 1, Place::Tail(now));
            assert!(market.select_contact(seat, now).choice.is_none());
        }
    }
    cycles
}

/// Verifies, decrypts and parses a text message in WeChat's safe mode.
fn read_callbacks(rounds: u64) -> u64 {
    const TEXT: &str = "你好，我的订单什么时候发货？";
    const NOW_S: u64 = 1_700_000_000;
    let key = Key::new("token", &"A".repeat(43), "wx0123456789abcdef").expect("a valid key");
    let xml = format!(
        "<xml><ToUserName><![CDATA[gh_0123456789ab]]></ToUserName><FromUserName><![CDATA[o0123456789abcdefghijklmnopq]]></FromUserName>\
         <CreateTime>{NOW_S}</CreateTime><MsgType><![CDATA[text]]></MsgType><Content><![CDATA[{TEXT}]]></Content><MsgId>1</MsgId></xml>"
    );
    let sealed = key.seal([1; 16], &NOW_S.to_string(), "1", xml.as_bytes());
    let signature = key.sign(&NOW_S.to_string(), "1");
    let query = format!("signature={signature}&timestamp={NOW_S}&nonce=1&encrypt_type=aes&msg_signature={}", sealed.signature);
    let body = format!("<xml><Encrypt><![CDATA[{}]]></Encrypt></xml>", sealed.encrypt);
    let method = "POST".parse().expect("a method");
    let headers = Default::default();
    let callback = Callback { method: &method, path: "/", query: &query, headers: &headers, body: body.as_bytes(), now_s: NOW_S };
    let endpoint = Door::new(vec![key], Mode::Safe);
    let callbacks = rounds * 1_000;
    for _ in 0..callbacks {
        let Ok(Knock::Push(fields)) = endpoint.open(black_box(&callback)) else { panic!("a valid callback was refused") };
        assert!(matches!(&Push::read(&fields).expect("a message").what, What::Text(text) if text == TEXT));
    }
    callbacks
}
