//! A campaign's forecast, and the inbound metrics that its calls must leave alone.

use super::phone::Phone;
use super::{Centre, append, carrier, metric, phones, prompt, site};
use crate::serve::configured::Site;
use crate::serve::look_ahead::make_history;
use crate::support::run::tidegate;
use crate::support::sip::{AGENT, CALLER, Listener, until};
use serde_json::{Value, json};
use std::io::BufRead;
use std::time::UNIX_EPOCH;
use tidegate_harness::http::Request;

const HOUR_MS: f64 = 3_600_000.0;

/// The centre, its carrier, and the phone of seat 1.
fn centre() -> (Centre, Phone, Phone) {
    let (customer, agent) = (Phone::new(CALLER), Phone::new(AGENT));
    let site = site(
        "dial = ['+1*']\nrecordings = { name = 'name.wav', long = 'menu.wav' }",
        &(carrier(&customer) + &phones(&[agent.uri()])),
    );
    for name in ["name", "prompts/en/call-from", "prompts/en/consent"] {
        prompt(&site, name, 0.0, 20);
    }
    (Centre::of(site), customer, agent)
}

#[track_caller]
fn send(centre: &Centre, path: &str, body: &Value) -> Value {
    let answer = centre.post(path, body);
    assert!(answer.status < 300, "{path}: {}", answer.text);
    answer.json()
}

/// Creates a campaign with numbers of its own, and returns its path. By default it calls each row once, at any hour.
fn campaign(centre: &Centre, mode: &str, queue: Option<&str>, rows: u64, own_rules: &Value) -> String {
    let id = centre.get("/v1/tenants/1/campaigns")["campaigns"].as_array().expect("a list").len() + 1;
    let mut rules = json!({ "hours": { "mon-sun": "00:00-24:00" }, "attempts_max": 1, "ring_s": 25 });
    own_rules.as_object().into_iter().flatten().for_each(|(key, value)| rules[key] = value.clone());
    let call = json!({ "caller": { "recording": "name" }, "message": { "recording": "long" }, "on_machine": "connect" });
    send(
        centre,
        "campaigns",
        &json!({ "name": format!("No. {id}"), "account": "hotline", "queue": queue, "mode": mode, "call": call, "rules": rules }),
    );
    let rows: Vec<_> = (0..rows).map(|row| json!({ "addresses": [format!("+121266{id}{row:04}")], "zone": "UTC" })).collect();
    assert_eq!(send(centre, &format!("campaigns/{id}/rows"), &json!({ "rows": rows }))["added"], rows.len());
    format!("campaigns/{id}")
}

fn start(centre: &Centre, campaign: &str) {
    send(centre, &format!("{campaign}/start"), &json!({}));
}

#[track_caller]
fn forecast(centre: &Centre, campaign: &str, stated: &Value) -> Value {
    send(centre, &format!("{campaign}/forecast"), stated)
}

fn assumption(forecast: &Value, name: &str) -> Value {
    let found = forecast["assumptions"].as_array().into_iter().flatten().find(|one| one["name"] == name);
    found.map_or(Value::Null, |one| json!([one["value"], one["source"]]))
}

fn now_h() -> f64 {
    UNIX_EPOCH.elapsed().expect("a time").as_millis() as f64 / HOUR_MS
}

/// In hours since 1970.
#[track_caller]
fn finish_h(forecast: &Value) -> [f64; 3] {
    ["low", "median", "high"].map(|end| forecast["finish"][end].as_f64().unwrap_or_else(|| panic!("{forecast}")) / HOUR_MS)
}

#[test]
fn the_finish_follows_agents_hours_and_retries() {
    let (centre, ..) = centre();
    let calls = campaign(&centre, "progressive", Some("phone"), 2_000, &Value::Null);
    let nobody = forecast(&centre, &calls, &json!({}));
    assert!(nobody["finish"].is_null() && nobody["finish_unknown"] == "no_agents" && nobody["inbound"].is_null(), "{nobody}");
    assert_eq!(assumption(&nobody, "answer_percent"), json!([30.0, "guessed"]));
    assert_eq!(forecast(&centre, &calls, &json!({ "agents": 2, "outbound_reserve": 2 }))["finish_unknown"], "no_free_agents");
    assert_eq!(centre.post(&format!("{calls}/forecast"), &json!({ "agents": 0 })).problem(422, "bad-field")["field"], "/agents");
    assert_eq!(centre.post("campaigns/9/forecast", &json!({})).status, 404);

    // An attempt holds its agent for 0.3 × (12 s + 150 s) + 0.7 × 25 s.
    let expected = now_h() + 2_000.0 * 66.1 / 10.0 / 3_600.0;
    let stated = forecast(&centre, &calls, &json!({ "agents": 10, "answer_percent": 30, "handle_s": 150 }));
    let ([low, median, high], guessed) = (finish_h(&stated), finish_h(&forecast(&centre, &calls, &json!({ "agents": 10 }))));
    assert!(low < expected && expected < high && (median - expected).abs() < 0.2, "{expected}: {stated}");
    assert!(guessed[2] - guessed[0] > 2.0 * (high - low), "a guess is less certain: {guessed:?}");
    assert_eq!((&stated["inbound_unknown"], &stated["attempts"]["median"]), (&json!("no_traffic"), &json!(2_000.0)));

    // Sixty calls in the one hour of each day.
    let opens = now_h() as u64 + 2;
    let hours = json!({ "mon-sun": format!("{:02}:00-{:02}:00", opens % 24, opens % 24 + 1) });
    let slow = campaign(&centre, "message", None, 150, &json!({ "hours": hours, "attempts_per_minute": 1 }));
    let slow = forecast(&centre, &slow, &json!({}));
    assert!((finish_h(&slow)[1] - opens as f64 - 48.5).abs() < 0.05 && slow["inbound_unknown"] == "uses_no_agents", "{slow}");

    let (rules, now) = (json!({ "attempts_max": 3, "retry_after_s": { "no_answer": 7_200 } }), now_h());
    let retried = forecast(&centre, &campaign(&centre, "message", None, 100, &rules), &json!({ "answer_percent": 50 }));
    assert!((4.0..4.1).contains(&(finish_h(&retried)[1] - now)), "{retried}");
    assert!(retried["attempts"]["low"].as_f64() < Some(175.0) && retried["attempts"]["high"].as_f64() > Some(175.0), "{retried}");
}

#[test]
fn a_forecast_counts_the_reserve_of_another_queue_and_the_time_of_detection() {
    let site = site("dial = ['+1*']\nrecordings = { name = 'name.wav', long = 'menu.wav' }", &carrier(&Phone::new(CALLER)));
    prompt(&site, "name", 0.0, 20);
    append(&site, "policy.toml", "[[queue]]\nname = 'anybody'\noutbound_reserve = 2\n");
    let centre = Centre::of(site);
    let calls = campaign(&centre, "progressive", Some("phone"), 100, &Value::Null);
    let kept = forecast(&centre, &calls, &json!({ "agents": 2 }));
    assert_eq!(
        (assumption(&kept, "outbound_reserve"), &kept["finish_unknown"]),
        (json!([2.0, "policy"]), &json!("no_free_agents"))
    );

    let call = json!({ "caller": { "recording": "name" } });
    send(
        &centre,
        "campaigns",
        &json!({ "name": "Listens", "account": "hotline", "queue": "phone", "call": call, "rules": { "ring_s": 25 } }),
    );
    send(&centre, "campaigns/2/rows", &json!({ "rows": [{ "addresses": ["+12126620000"] }] }));
    for (path, attempt_s) in [(calls.as_str(), 13.0), ("campaigns/2", 14.0)] {
        let free = forecast(&centre, path, &json!({ "agents": 2, "outbound_reserve": 0, "answer_percent": 100, "handle_s": 1 }));
        assert!(
            free["attempts_per_hour"]["median"].as_f64().is_some_and(|pace| (7_200.0 / pace - attempt_s).abs() < 0.4),
            "{free}"
        );
    }
}

#[test]
fn mail_finishes_within_its_share_of_the_mailbox_limits() {
    let site = site("", "");
    let mailbox = "[[tenant.email]]\nname = 'news'\naccount = 25\naddress = 'news@shop.example'\npost_token_file = 'post.token'\n\
                   send = { directory = 'sent', per_minute = 10, per_day = 100 }\nverify.trusted_header = 'mx.shop.example'\n";
    append(&site, "tidegate.toml", mailbox);
    std::fs::write(site.path("post.token"), "a-token-of-this-test-that-is-long-enough").expect("written");
    let (centre, rules) = (Centre::of(site), json!({ "hours": { "mon-sun": "00:00-24:00" } }));
    send(
        &centre,
        "campaigns",
        &json!({ "name": "News", "account": "news", "message": { "subject": "Hi", "text": "Hi" }, "rules": rules }),
    );
    assert_eq!(forecast(&centre, "campaigns/1", &json!({}))["finish_unknown"], "no_rows");
    let rows: Vec<_> = (0..200).map(|row| json!({ "addresses": [format!("c{row}@example.org")] })).collect();
    send(&centre, "campaigns/1/rows", &json!({ "rows": rows }));
    let (now, mail) = (now_h(), forecast(&centre, "campaigns/1", &json!({})));
    assert_eq!(mail["assumptions"], json!([{ "name": "attempts_per_minute", "value": 8.0, "source": "policy" }]));
    assert!((48.07..48.15).contains(&(finish_h(&mail)[1] - now)), "80, 80 and then 40 in five minutes: {mail}");
}

#[test]
fn results_replace_the_guess() {
    let (centre, mut customer, _agent) = centre();
    let calls = campaign(&centre, "message", None, 30, &json!({ "attempts_max": 2, "retry_after_s": { "busy": 3_600 } }));
    let began = now_h();
    start(&centre, &calls);
    for _ in 0..30 {
        let invite = customer.expect("INVITE");
        customer.reply(&invite, "180 Ringing", "");
        customer.reply(&invite, "486 Busy", "");
    }
    until("all results", || (centre.get(&format!("/v1/tenants/1/{calls}"))["counts"]["attempts"] == 30).then_some(()));
    let seen = forecast(&centre, &calls, &json!({}));
    assert_eq!((assumption(&seen, "answer_percent"), &seen["attempts"]["high"]), (json!([0.0, "measured"]), &json!(30.0)));
    assert!((1.0..1.1).contains(&(finish_h(&seen)[1] - began)), "{seen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_look_ahead_plays_a_running_campaign() {
    let (centre, ..) = centre();
    let mut desk = centre.node.desk("Lin").await;
    let _served = make_history(&centre.node, &mut desk).await;
    let what_if = || {
        let body = json!({ "traffic": { "per_hour": { "sales": 60 } } });
        until("a forecast", || Some(send(&centre, "what-if", &body)["forecast"].take()).filter(|hour| !hour.is_null()))
    };
    let (calls, before) = (campaign(&centre, "progressive", Some("sales"), 500, &Value::Null), what_if());
    start(&centre, &calls);
    let after = until("the campaign", || Some(what_if()).filter(|hour| hour["basis"]["campaigns"] == 1));
    let [before, after] = [&before, &after].map(|hour| &hour["current"]["total"]);
    assert!(after["service_level"]["high"].as_f64() < before["service_level"]["low"].as_f64(), "{before} {after}");
    assert!(after["contacts"]["high"].as_f64() < Some(90.0), "{after}");
}

fn wall(centre: &Centre) -> Value {
    let stream = Request::new("a", "GET", "/v1/wall/events").bearer(Site::ADMIN).open(&centre.node.address()).expect("sent");
    let frame = stream.lines().find_map(|line| line.expect("text").strip_prefix("data:").map(str::to_owned));
    serde_json::from_str(&frame.expect("a frame")).expect("JSON")
}

/// Waits until the wall has counted the one inbound call, which came last.
#[track_caller]
fn wall_has_one_call(centre: &Centre) {
    let sum = |frame: &Value, of: &str| {
        frame["queues"].as_array().into_iter().flatten().filter_map(|row| row.pointer(of)?.as_u64()).sum::<u64>()
    };
    let frame = until("the inbound call", || Some(wall(centre)).filter(|frame| sum(frame, "/service_level/offered") > 0));
    assert_eq!(["/service_level/offered", "/served", "/abandoned"].map(|of| sum(&frame, of)), [1, 1, 0], "{frame}");
    assert_eq!(["offered", "served", "abandoned"].map(|of| frame["totals"][of].clone()), [1, 1, 0], "{frame}");
}

#[test]
fn no_campaign_call_enters_an_inbound_metric() {
    let (centre, mut customer, mut agent) = centre();
    let run = |mode: &str, call: &mut dyn FnMut()| {
        centre.ready(1);
        let path = campaign(&centre, mode, Some("phone"), 1, &Value::Null);
        start(&centre, &path);
        call();
        until("a result", || centre.get(&format!("/v1/tenants/1/{path}/rows/1"))["attempts"][0].get("result").cloned())
    };
    let skipped = run("preview", &mut || {
        let offer = centre.first(1, "offers");
        assert_eq!((metric(&centre.metrics(), "tidegate_queue_waiting{"), &wall(&centre)["totals"]["waiting"]), (0, &json!(0)));
        centre.act(1, &json!({ "act": "accept", "offer": offer["offer"] }));
        let path = format!("/v1/tenants/1/campaign-calls/{}/skip", offer["conversation"].as_str().expect("an id"));
        assert_eq!(centre.node.admin_request("POST", &path, centre.token(1), "", "").status, 204);
    });
    let asked_for_a_person = run("message", &mut || {
        customer.answers();
        customer.hears(&[super::MENU]);
        customer.presses("0");
        agent.answers();
        customer.hears(&[AGENT]);
        customer.hangs_up();
        agent.is_hung_up_on();
    });
    let left_after_a_transfer = run("progressive", &mut || {
        agent.answers();
        customer.answers();
        customer.hears(&[AGENT]);
        centre.act(1, &json!({ "act": "pause", "reason": "break" }));
        centre.act(1, &json!({ "act": "transfer", "claim": centre.first(1, "claims")["claim"], "to": { "queue": "billing" } }));
        agent.is_hung_up_on();
        customer.hangs_up();
    });
    // The agent leaves while the node listens for a machine.
    let listens = campaign(&centre, "progressive", Some("phone"), 1, &Value::Null);
    let mut settings = centre.get(&format!("/v1/tenants/1/{listens}"))["settings"].take();
    settings["call"]["on_machine"] = json!("hang_up");
    centre.node.admin_request("PUT", &format!("/v1/tenants/1/{listens}"), Site::ADMIN, "application/json", &settings.to_string());
    customer.audio.wire().hertz = 0.0;
    centre.ready(2);
    start(&centre, &listens);
    let invite = customer.rings();
    customer.picks_up(&invite);
    centre.act(2, &json!({ "act": "sign_out" }));
    until("its contact", || centre.contacts().pop());
    customer.hangs_up();
    let abandoned =
        until("a result", || centre.get(&format!("/v1/tenants/1/{listens}/rows/1"))["attempts"][0].get("result").cloned());
    assert_eq!([skipped, asked_for_a_person, left_after_a_transfer, abandoned], ["skipped", "connected", "connected", "abandoned"]);
    centre.ready(1);
    let mut caller = centre.call();
    agent.answers();
    caller.hears(&[AGENT]);
    caller.hangs_up();

    wall_has_one_call(&centre);
    let counters = ["queue_served", "queue_abandoned", "contacts_offered", "contacts_exited"];
    assert_eq!(counters.map(|name| metric(&centre.metrics(), &format!("tidegate_{name}_total{{"))), [1, 0, 1, 1]);
    let total = |report: &str| centre.get(&format!("/v1/tenants/1/reports/{report}?from=2020-01-01&to=2099-12-31"))["total"].take();
    for report in ["queues", "stays"] {
        let total = until("the stored call", || Some(total(report)).filter(|total| total["handled"].as_u64() > Some(0)));
        assert_eq!(["offered", "answered", "abandoned", "handled"].map(|of| total[of].clone()), [1, 1, 0, 1], "{report}: {total}");
    }
    assert_eq!([&total("queues")["outbound"], &total("agents")["outbound_handled"]], [4, 2]);
    assert_eq!([&total("queues")["dialled"], &total("queues")["connected"], &total("agents")["connected"]], [3, 2, 2]);
    assert_eq!(["queues", "agents"].map(|report| total(report)["connect_rate"].take()), [Value::Null, Value::Null]);
    let queues = centre.get("/v1/tenants/1/reports/queues?from=2020-01-01&to=2099-12-31");
    let row = queues["rows"].as_array().into_iter().flatten().find(|row| row["not_connected"]["abandoned"] == 1);
    assert!(row.is_some_and(|row| row["queue"] == "phone"), "{queues}");
    let row = centre.get("/v1/tenants/1/campaigns/4/rows/1");
    assert!(row["attempts"][0]["detail"].as_str().is_some_and(|detail| detail.starts_with("No agent was available")), "{row}");
    let what_if = send(&centre, "what-if", &json!({}));
    assert!(what_if["detail"].as_str().is_some_and(|detail| detail.contains("finished 1 contacts")), "{what_if}");

    let Centre { node, site } = centre;
    node.kill();
    let outcomes = tidegate(["outcomes", site.path("data").to_str().expect("UTF-8"), "--json"]).ends(0, &[]).out;
    let all = serde_json::from_str::<Value>(&outcomes).expect("JSON")["tenants"][0]["all"].take();
    assert_eq!([&all["offered"], &all["containment"]["had"]], [1, 0], "{all}");
    wall_has_one_call(&Centre::of(site));
}

mod nightly {
    use super::*;

    #[test]
    fn another_campaign_takes_agents_only_until_it_ends() {
        let (centre, ..) = centre();
        let [long, short] = [3_000, 300].map(|rows| campaign(&centre, "progressive", Some("phone"), rows, &Value::Null));
        let finish = |of: &str| finish_h(&forecast(&centre, of, &json!({ "agents": 5, "answer_percent": 30, "handle_s": 150 })))[1];
        let (alone, short_h) = (finish(&long), finish(&short) - now_h());
        start(&centre, &short);
        let later_h = finish(&long) - alone;
        assert!((0.7..1.3).contains(&(later_h / short_h)), "{later_h} h later, for {short_h} h of work");
        start(&centre, &long);
        let shared_h = finish(&short) - now_h();
        assert!((1.7..2.3).contains(&(shared_h / short_h)), "{shared_h} h with half of the agents, {short_h} h with all");
    }

    #[test]
    fn an_agent_wraps_up_a_transferred_call_after_its_end_and_reports_agree_with_the_row() {
        for (is_accepted, stands) in [(false, json!([1, "later"])), (true, json!([2, "sold"]))] {
            let (mut customer, mut agent, mut colleague) = (Phone::new(CALLER), Phone::new(AGENT), Phone::new(AGENT));
            let tables = carrier(&customer) + &phones(&[agent.uri(), colleague.uri()]);
            let site = site("dial = ['+1*']\nrecordings = { name = 'name.wav', long = 'menu.wav' }", &tables);
            prompt(&site, "name", 0.0, 20);
            let codes = "wrap_up = [{ code = 'later', en = 'Later' }, { code = 'sold', en = 'Sold' }]";
            append(&site, "policy.toml", &format!("[[desk.queue]]\nname = 'billing'\n{codes}\n"));
            let centre = Centre::of(site);
            centre.ready(1);
            start(&centre, &campaign(&centre, "progressive", Some("billing"), 1, &json!({})));
            agent.answers();
            customer.answers();
            customer.hears(&[AGENT]);
            centre.ready(2);
            let first = centre.first(1, "claims");
            centre.act(1, &json!({ "act": "transfer", "claim": first["claim"], "to": { "seat": "2" } }));
            agent.is_hung_up_on();
            let second = is_accepted.then(|| colleague.answers()).map(|_| centre.first(2, "claims"));
            customer.hangs_up();
            let total = || centre.get("/v1/tenants/1/reports/queues?from=2020-01-01&to=2099-12-31")["total"].take();
            until("the end", || (total()["dialled"] == 1).then_some(()));
            second.iter().for_each(|own| centre.act(2, &json!({ "act": "wrap_up", "claim": own["claim"], "code": "sold" })));

            let path = format!("/v1/tenants/1/campaign-calls/{}/opt-out", first["conversation"].as_str().expect("an id"));
            assert_eq!(centre.node.admin_request("POST", &path, centre.token(1), "", "").status, 204);
            assert_eq!(send(&centre, "do-not-call/check", &json!({ "address": "+12126610000" }))["listed"], true);
            centre.act(1, &json!({ "act": "wrap_up", "claim": first["claim"], "code": "later" }));
            let attempt = until("a result", || centre.get("/v1/tenants/1/campaigns/1/rows/1")["attempts"].get(0).cloned());
            assert_eq!(json!([attempt["agent"], attempt["disposition"]]), stands);
            let agents = "/v1/tenants/1/reports/agents?from=2020-01-01&to=2099-12-31";
            until("the stored code", || (centre.get(agents)["total"]["dispositions"]["later"] == 1).then_some(()));
            assert_eq!([&total()["connected"], &total()["dispositions"][stands[1].as_str().expect("a code")]], [1, 1]);
        }
    }

    #[test]
    fn predictive_dialling_finishes_a_long_list_sooner() {
        let (centre, ..) = centre();
        let stated = json!({ "agents": 50, "answer_percent": 30, "handle_s": 150 });
        let [slow, fast] = ["progressive", "predictive"]
            .map(|mode| forecast(&centre, &campaign(&centre, mode, Some("phone"), 10_000, &Value::Null), &stated));
        assert!(finish_h(&fast)[2] < finish_h(&slow)[0], "{slow} {fast}");
    }

    #[test]
    fn a_call_that_an_agent_dials_is_not_served_for_a_queue() {
        let (mut customer, mut agent) = (Phone::new(CALLER), Phone::new(AGENT));
        let centre = Centre::open("dial = ['+1*']", &(carrier(&customer) + &phones(&[agent.uri()])));
        centre.ready(1);
        assert_eq!(centre.desk(1, "lines/hotline/calls", &json!({ "id": "a", "number": "+15550142" })).status, 200);
        agent.answers();
        customer.answers();
        customer.hears(&[AGENT]);
        customer.hangs_up();
        until("its end", || wall(&centre)["counted_since"].as_u64());
        let frame = wall(&centre);
        let phone = frame["queues"].as_array().into_iter().flatten().find(|row| row["name"] == "phone").expect("its row");
        assert_eq!(phone["served"], 0);
    }

    /// A node estimates arrival rates only after a minute.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_reserve_protects_the_forecast_service_level() {
        let (centre, ..) = centre();
        let mut desk = centre.node.desk("Lin").await;
        let _served = make_history(&centre.node, &mut desk).await;
        let calls = campaign(&centre, "predictive", Some("sales"), 1_000, &Value::Null);
        let with = |reserve: u16| forecast(&centre, &calls, &json!({ "agents": 3, "outbound_reserve": reserve }));
        while with(0)["inbound_unknown"] == "too_little_history" {
            tokio::time::sleep(std::time::Duration::from_secs(5)).await;
        }
        let (none, one) = (with(0), with(1));
        let change = |of: &Value, end: &str| of["inbound"]["change"]["total"]["service_level"][end].as_f64().expect("a change");
        assert!(change(&none, "high") < -0.05 && change(&one, "median") > -0.02, "{none} {one}");
        assert!(finish_h(&one)[1] > finish_h(&none)[1] && none["abandonment"]["high"].as_f64().is_some_and(|share| share <= 0.03));
    }
}
