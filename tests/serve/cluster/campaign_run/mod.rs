//! A whole predictive campaign on three nodes, beside inbound calls. It is judged by what SIPp saw.

mod carrier;

use super::stand::Stand;
use crate::serve::campaigns::Client;
use crate::support::run::tidegate;
use crate::support::sip::{Program, tone, until, write_wav};
use crate::voice::{LOOPBACK, line, metric};
use carrier::{ANSWER_MS_MAX, ANSWER_MS_MIN, Callee, Ear, FAILS_AFTER_MS, INBOUND_EVERY_MS, INBOUND_TALK_S, Peer, callers};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};

const RING_S: u64 = 3;
const QUEUE: &str = "\n[[queue]]\nname = 'phone'\nexclusive = true\nwrap_up = '0s'\noutbound_reserve = 1\n";

struct Centre {
    stand: Stand,
    /// The requests' node, which does not lead at first.
    follower: usize,
    api: Client,
    seats: Range<u64>,
    carrier: Peer,
    phones: Peer,
    ear: Ear,
}

impl Centre {
    fn open(agents: u64) -> Self {
        let ear = Ear::open();
        let (carrier, phones, seats) = (Peer::carrier(&ear), Peer::agents(), 100..100 + agents);
        let mut tables = vec![format!("{LOOPBACK}server = 'sip:127.0.0.1:{}'\n", carrier.port)];
        for seat in seats.clone() {
            tables.push(format!("[[tenant.voice.phone]]\nseat = {seat}\naddress = 'sip:{seat}@127.0.0.1:{}'\n", phones.port));
            tables.push(format!("[[tenant.agent]]\nseat = {seat}\nname = 'Agent {seat}'\nunits = 1\n"));
        }
        let keys = "queue = 'phone'\ndial = ['+1212*']\nrecord = true\nprompts = 'prompts'\nrecordings = { name = 'name.wav', notice = 'notice.wav' }";
        let (stand, ()) = Stand::prepared(|files, _| {
            let beside = |name: &str| files[0].with_file_name(name);
            let additions = files.iter().map(|file| (file.clone(), line(keys, &tables.concat())));
            for (file, text) in additions.chain([(beside("policy.toml"), QUEUE.into())]) {
                fs::write(&file, fs::read_to_string(&file).expect("read") + &text).expect("written");
            }
            fs::create_dir_all(beside("prompts/en")).expect("a directory");
            for (name, ms) in
                [("prompts/en/greeting.wav", 20), ("prompts/en/consent.wav", 1_500), ("name.wav", 200), ("notice.wav", 9_000)]
            {
                write_wav(&beside(name), &tone(900.0, 0..ms * 8));
            }
        });
        let follower = (stand.leader() + 1) % 3;
        let token = fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
        let centre =
            Self { api: Client { address: stand.node(follower).address(), token }, stand, follower, seats, carrier, phones, ear };
        centre.seats.clone().for_each(|seat| centre.command(seat, &json!({ "act": "sign_in" })));
        centre.make_agents_ready();
        centre
    }

    fn command(&self, seat: u64, command: &Value) {
        let kind = format!("application/json\r\nidempotency-key: {}", UNIX_EPOCH.elapsed().expect("a time").as_nanos());
        let path = format!("/v1/tenants/1/seats/{seat}/commands");
        self.stand.node(self.follower).admin_request("POST", &path, &self.api.token, &kind, &command.to_string());
    }

    /// Also those whose phone answered too late on a busy machine.
    fn make_agents_ready(&self) {
        for agent in self.api.until("seats?limit=200", |_| true)["seats"].as_array().expect("seats") {
            if let Some(seat) = agent["seat"]
                .as_str()
                .and_then(|seat| seat.parse().ok())
                .filter(|seat| self.seats.contains(seat) && agent["presence"] != "ready")
            {
                self.command(seat, &json!({ "act": "ready" }));
            }
        }
    }

    fn inbound_calls(&self) -> Program {
        callers(self.stand.node(self.follower).line["sip"].as_str().expect("a listener"))
    }

    /// Waits for as long as the campaign makes progress.
    fn run_until(&self, campaign: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let mut state = self.api.until(campaign, |_| true);
        while !holds(&state) {
            state = until(&format!("progress after {} {}", state["counts"], state["live"]), || {
                std::thread::park_timeout(Duration::from_millis(250));
                self.make_agents_ready();
                Some(self.api.until(campaign, |_| true)).filter(|next| holds(next) || next["counts"] != state["counts"])
            });
        }
        state
    }

    /// For each number that a person answered: when that was, and when they first heard an agent.
    fn answers(&self) -> BTreeMap<String, (u64, Option<u64>)> {
        let people = &Callee::Person.number(0, 0)[..6];
        let answers = self.carrier.events().into_iter().filter(|it| it.what == "answered" && it.number.starts_with(people));
        answers.map(|answer| (answer.number.clone(), (answer.at_ms, self.ear.first_voice_ms(&answer)))).collect()
    }

    fn invites(&self) -> BTreeMap<String, usize> {
        let mut counts = BTreeMap::new();
        for event in self.carrier.events().into_iter().filter(|event| event.what == "invited") {
            *counts.entry(event.number).or_default() += 1;
        }
        counts
    }
}

/// In random order: 30 % people, 10 % each of machines, busy lines and invalid numbers, and 40 % no answer.
fn list(rows: usize, talk_s: Range<usize>) -> Vec<(Callee, String)> {
    use Callee::{Busy, Invalid, Machine, NoAnswer, Person};
    let callees = [Person, Person, Person, Machine, Busy, Invalid, NoAnswer, NoAnswer, NoAnswer, NoAnswer];
    let mut list: Vec<_> =
        (0..rows).map(|at| (callees[at % 10], callees[at % 10].number(talk_s.start + at / 10 % talk_s.len(), at))).collect();
    list.sort_by_cached_key(|(_, number)| BuildHasherDefault::<DefaultHasher>::default().hash_one(number));
    list
}

/// Rows in the zone where it is now this hour.
fn rows_at<'a>(hour: u64, numbers: impl IntoIterator<Item = &'a String>) -> Vec<Value> {
    let hours_behind = (UNIX_EPOCH.elapsed().expect("a time").as_secs() / 3_600 + 36 - hour) % 24;
    let zone = format!("Etc/GMT{:+}", hours_behind.cast_signed() - 12);
    numbers.into_iter().map(|number| json!({ "addresses": [number], "zone": zone })).collect()
}

fn settings(attempts: u32, hours: &str) -> Value {
    let rules =
        json!({ "hours": { "mon-sun": hours }, "ring_s": RING_S, "attempts_max": attempts, "retry_after_s": { "busy": 2 } });
    let call = json!({ "caller": { "recording": "name" } });
    json!({ "name": "Renewals", "account": "hotline", "queue": "phone", "mode": "predictive", "call": call, "rules": rules })
}

fn is_finished(state: &Value) -> bool {
    state["state"] == "finished"
}

/// Checks a row against the INVITEs that its number got. Returns its lost attempts.
fn check_row(row: &Value, callee: Callee, invites: usize) -> usize {
    let results: Vec<_> = row["attempts"].as_array().expect("attempts").iter().filter_map(|it| it["result"].as_str()).collect();
    let lost = results.iter().filter(|result| **result == "lost").count();
    assert!((results.len() - lost..=results.len()).contains(&invites), "{invites} INVITEs for {row}");
    let possible: &[&[&str]] = match callee {
        Callee::Person => &[&["connected"], &["abandoned"]],
        // A greeting that comes late counts as a person's.
        Callee::Machine => &[&["machine"], &["connected"], &["abandoned"]],
        Callee::Busy => &[&["busy", "busy"], &["busy", "lost"]],
        Callee::Invalid => &[&["invalid"]],
        Callee::NoAnswer => &[&["no_answer"]],
        Callee::OptsOut => &[],
    };
    assert!(results == ["lost"] || possible.contains(&&results[..]), "{callee:?}: {row}");
    assert_eq!(row["result"].as_str(), results.last().copied(), "{row}");
    lost
}

/// Returns how long each person who does not count as abandoned waited for an agent's voice.
fn campaign_with_a_killed_leader(rows: usize, agents: u64) -> Vec<Option<u64>> {
    let mut centre = Centre::open(agents);
    let few = |callee: Callee, from: usize| (from..from + rows / 50).map(|at| callee.number(4, at)).collect::<Vec<_>>();
    let (asleep, by_key, by_request) = (few(Callee::NoAnswer, 6_000), few(Callee::OptsOut, 7_000), few(Callee::Person, 8_000));
    let list = list(rows - 3 * asleep.len(), 2..8);
    let awake = list.iter().map(|(_, number)| number).chain(&by_key).chain(&by_request);
    let campaign = centre.api.create(settings(2, "08:00-18:00"), [rows_at(2, &asleep), rows_at(12, awake)].concat().into());

    // Some callees opt out in another campaign, after this one has taken their rows.
    let mut notice = settings(1, "08:00-18:00");
    (notice["name"], notice["mode"], notice["call"]["message"]) =
        (json!("Notice"), json!("message"), json!({ "recording": "notice" }));
    notice["rules"]["attempts_per_minute"] = json!(600);
    let notice = centre.api.create(notice, rows_at(12, &by_key).into());
    centre.api.act(&notice, "start");
    let _callers = centre.inbound_calls();
    centre.api.act(&campaign, "start");
    centre.api.ok("POST", "do-not-call", json!({ "addresses": by_request }));
    assert_eq!(centre.run_until(&notice, is_finished)["counts"]["results"], json!({ "opted_out": by_key.len() }));

    centre.run_until(&campaign, |state| state["counts"]["done"].as_u64() >= Some(rows as u64 / 4));
    centre.stand.kill((centre.follower + 2) % 3);
    centre.stand.leader();
    // The agents end the contacts whose calls were cut.
    for seat in centre.seats.clone() {
        if let Some(claim) = centre.api.get(&format!("seats/{seat}"))["claims"].get(0) {
            centre.command(seat, &json!({ "act": "end", "claim": claim["claim"] }));
        }
    }
    centre.run_until(&campaign, |it| it["counts"]["pending"] == asleep.len() && it["live"]["idle"]["reason"] == "outside_hours");
    assert!(!centre.invites().keys().any(|number| asleep.contains(number)), "called at night");
    centre.api.ok("PUT", &campaign, settings(2, "00:00-24:00"));
    let state = centre.run_until(&campaign, is_finished);

    let (invites, mut lost) = (centre.invites(), 0);
    let page =
        |after| centre.api.get(&format!("{campaign}/rows?limit=1000&after={after}"))["rows"].as_array().expect("rows").clone();
    let stored: Vec<_> = (0..rows).step_by(1_000).flat_map(page).collect();
    let mut callees: BTreeMap<_, _> = list.into_iter().map(|(callee, number)| (number, callee)).collect();
    callees.extend(asleep.into_iter().map(|number| (number, Callee::NoAnswer)));
    for row in &stored {
        let number = row["addresses"][0].as_str().expect("a number").to_owned();
        let invites = invites.get(&number).copied().unwrap_or(0);
        if let Some(callee) = callees.remove(&number) {
            lost += check_row(row, callee, invites);
        } else {
            let in_the_notice = usize::from(by_key.contains(&number));
            assert_eq!(json!([row["result"], row["attempts"], invites]), json!(["do_not_call", [], in_the_notice]), "{row}");
        }
    }
    println!("{} {}", state["counts"], state["live"]);
    assert_eq!((stored.len(), callees.len()), (rows, 0));
    assert!((1..rows / 3).contains(&lost), "{lost} attempts were lost");
    for result in ["connected", "machine", "busy", "invalid", "no_answer"] {
        assert_eq!(state["counts"]["results"][result], stored.iter().filter(|row| row["result"] == result).count(), "{result}");
    }
    assert!(metric(&centre.stand.metrics(centre.follower), "tidegate_contacts_exited_total{tenant=\"1\",exit=\"served\"") > 0);
    let answers = centre.answers();
    let in_time = stored.iter().filter(|row| row["result"] == "connected" && row["attempts"][0]["detail"].is_null());
    let waits = in_time.filter_map(|row| answers.get(row["addresses"][0].as_str()?));
    waits.map(|(answered_ms, heard_ms)| heard_ms.map(|at_ms| at_ms - answered_ms)).collect()
}

#[test]
fn a_killed_leader_repeats_no_call_and_breaks_no_rule() {
    assert!(campaign_with_a_killed_leader(100, 20).iter().any(Option::is_some), "nobody heard an agent");
}

mod nightly {
    use super::*;

    #[test]
    fn five_thousand_rows_each_end_with_one_result() {
        let waits_ms = campaign_with_a_killed_leader(5_000, 80);
        let mut heard_ms: Vec<_> = waits_ms.iter().flatten().copied().collect();
        heard_ms.sort_unstable();
        let [median, p99, longest] = [500, 990, 1_000].map(|at| heard_ms[(heard_ms.len() - 1) * at / 1_000]);
        println!("{} of {} heard an agent: median {median} ms, p99 {p99} ms, at most {longest} ms", heard_ms.len(), waits_ms.len());
        assert!(longest <= 2_000 && heard_ms.len() == waits_ms.len(), "a late or silent call does not count as abandoned");
    }

    /// The same campaign in the simulator. A silent person is recognised after a second.
    fn simulated(rows: usize, agents: u64) -> Value {
        let arrivals: Vec<_> = (1..300).map(|call| format!("{}ms", call * INBOUND_EVERY_MS)).collect();
        let scenario = format!(
            "name = 'live'\nlength = '10min'\npolicy_text = \"\"\"name = 'live'\ndefault_queue = 'phone'
            default_class = 'all'\nclass = [{{ name = 'all' }}]{QUEUE}\"\"\"
            [[group]]\nname = 'agents'\nstaffing.agents = {agents}
            [[demand]]\nname = 'inbound'\nqueue = 'phone'\narrivals.recorded = {arrivals:?}
            handle = {{ kind = 'constant', value = '{INBOUND_TALK_S}s' }}
            [[campaign]]\nname = 'renewals'\nqueue = 'phone'\nmode = 'predictive'\nrows = {rows}
            answers = 0.3\nmachine = 0.1\nbusy = 0.1\ninvalid = 0.1\nring_time = '{RING_S}s'\nfails_after = '{FAILS_AFTER_MS}ms'
            answer_after = {{ kind = 'uniform', min = '{ANSWER_MS_MIN}ms', max = '{ANSWER_MS_MAX}ms' }}\ndetection = '1s'\nmachine_detection = '1.7s'
            talk = {{ kind = 'uniform', min = '4.5s', max = '24.5s' }}\nabandon_cap = 0.1"
        );
        let file = tempfile::NamedTempFile::with_suffix(".toml").expect("a file");
        fs::write(&file, scenario).expect("written");
        let ran = tidegate(["simulate", file.path().to_str().expect("UTF-8"), "--reps", "199", "--json"]).ends(0, &[]);
        serde_json::from_str::<Value>(&ran.out).expect("JSON")["campaigns"][0].take()
    }

    #[test]
    fn live_occupancy_and_abandonment_lie_within_the_simulated_intervals() {
        let (rows, agents) = (1_200, 25);
        let (expected, centre) = (simulated(rows, agents), Centre::open(agents));
        // Under a lower cap, so short a list would have no abandoned calls to compare.
        let mut settings = settings(1, "08:00-18:00");
        settings["rules"]["abandon_cap_percent"] = json!(10);
        let campaign = centre.api.create(settings, rows_at(12, list(rows, 5..25).iter().map(|row| &row.1)).into());
        let _callers = centre.inbound_calls();
        centre.api.act(&campaign, "start");
        let state = centre.run_until(&campaign, is_finished);
        let [start, end] = ["started_at_ms", "ended_at_ms"].map(|key| state[key].as_u64().expect("a time"));
        let answers = centre.answers();
        let waits_ms: Vec<_> = answers.values().filter_map(|(answered_ms, heard_ms)| Some((*heard_ms)? - answered_ms)).collect();
        let inbound = centre.phones.events();
        let outbound = centre.carrier.events();
        let rung = inbound.iter().filter(|it| it.what == "invited" && it.number.starts_with("+12129"));
        let began =
            rung.map(|it| (&it.number, it.at_ms)).chain(answers.iter().filter_map(|(number, call)| Some((number, call.1?))));
        let talked_ms = |(number, began_ms): (&String, u64)| {
            let ended = inbound.iter().chain(&outbound).find(|it| it.what == "ended" && it.number == *number);
            ended.map_or(end, |it| it.at_ms).clamp(start, end) - began_ms.clamp(start, end)
        };
        let occupancy = began.map(talked_ms).sum::<u64>() as f64 / (agents * (end - start)) as f64;
        let [connected, abandoned] = ["connected", "abandoned"].map(|key| state["counts"]["results"][key].as_f64().unwrap_or(0.0));
        println!("{} in {} ms, occupancy {occupancy}; simulated: {expected}", state["counts"], end - start);
        println!(
            "{} people waited over 1.2 s, at most {:?} ms",
            waits_ms.iter().filter(|ms| **ms > 1_200).count(),
            waits_ms.iter().max()
        );
        let [answered, late] = ["answered", "abandoned"].map(|key| state["live"][key].as_u64().expect("a count"));
        let in_time = waits_ms.iter().filter(|ms| **ms <= 2_000).count() as u64;
        assert!(in_time + late >= answered, "a late call does not count as abandoned: {in_time} in time, {}", state["live"]);
        for (key, live) in [("occupancy_range", occupancy), ("abandonment_range", abandoned / (connected + abandoned))] {
            let [low, high] = [0, 1].map(|at| expected[key][at].as_f64().expect("a bound"));
            assert!((low..=high).contains(&live), "{key}: {live} is outside {low} to {high}");
        }
    }
}
