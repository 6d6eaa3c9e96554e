//! What a node adds to the library: roles, tenants, the audit log, and records that outlive a process and a leader.

use super::stand::{ADMIN, Stand, volumes};
use crate::serve::cluster::stand::Stand as Cluster;
use crate::serve::workplace::{get, join, ok, text};
use crate::support::node::PATIENCE;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fs;
use tidegate_harness::http::Request;
use tidegate_workforce::{Access, operations};

#[test]
fn every_operation_admits_its_roles_and_is_audited() {
    let stand = Stand::without_past();
    ok(&stand.node, ADMIN, "PUT", "tenants/2", json!({ "size": "small" }));
    let stranger =
        text(&ok(&stand.node, ADMIN, "POST", "tokens", json!({ "name": "other", "role": "admin", "tenant": 2 }))["token"]);
    let lead = join(&stand.node, "lead", json!({ "role": "supervisor", "tenant": 1, "seat": "2" }));
    let callers: [(String, &[Access]); 4] = [
        (stand.token("viewer"), &[]),
        (stand.agent(1), &[Access::Own, Access::Staff]),
        (lead, &[Access::Own, Access::Staff, Access::Approve]),
        (stand.token("planner"), &[Access::Staff, Access::Approve, Access::Plan]),
    ];
    let asked = || {
        let file = fs::read_to_string(stand.site.path("data/audit/audit-000001.ndjson")).expect("the audit log");
        let records = file.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
        records.filter(|record| record["outcome"] == "asked").map(|record| text(&record["action"])).collect::<Vec<_>>()
    };
    for operation in operations().iter().filter(|operation| operation.access != Access::Public) {
        let (path, before) = (operation.path.replace(['{', '}'], ""), asked().len());
        // The unknown parameter stops whoever is admitted before anything is done.
        let send = |token: &str| stand.ask(token, operation.method, &format!("{path}?unknown=1"), Value::Null);
        send(&stranger).problem(404, "unknown-tenant");
        for (token, access) in &callers {
            let (status, kind) = if access.contains(&operation.access) { (400, "unknown-parameter") } else { (403, "forbidden") };
            send(token).problem(status, kind);
        }
        let admitted = callers.iter().filter(|(_, access)| access.contains(&operation.access));
        assert_eq!(asked()[before..], admitted.filter_map(|_| operation.audit).collect::<Vec<_>>(), "{}", operation.name);
    }
    stand.ask("", "GET", "about", Value::Null).problem(401, "unauthorised");
    assert_eq!(stand.get(&callers[2].0, "about")["person"], "2-0");
    assert_eq!(stand.get(ADMIN, "about")["zone"], stand.shop.zone());
}

#[test]
fn a_published_week_survives_a_kill_and_a_restore_and_is_not_a_successors() {
    let stand = Stand::without_past();
    let first = stand.day(1);
    let week = stand.publish_small_week(&first);
    let has_shifts = |person: &&Value| person["shifts"].as_array().is_some_and(|shifts| !shifts.is_empty());
    let person = week["people"].as_array().and_then(|people| people.iter().find(has_shifts)).expect("somebody works");
    let seat: u64 = text(&person["id"]).trim_end_matches("-0").parse().expect("a seat");
    let calendar = format!("/{}", text(&stand.ok(&stand.agent(seat), "POST", "me/calendar", Value::Null)["path"]));
    let feed = |stand: &Stand, path: &str| stand.node.admin_request("GET", path, "", "", "");

    let stand = stand.restart();
    let path = format!("schedules/{first}");
    assert_eq!(stand.get(ADMIN, &path)["people"], week["people"]);
    assert!(feed(&stand, &calendar).text.contains("BEGIN:VEVENT"));
    ok(&stand.node, ADMIN, "PUT", "tenants/2", json!({ "size": "small" }));
    assert_eq!(get(&stand.node, ADMIN, "tenants/2/workforce/schedules")["schedules"], json!([]));
    assert_eq!(feed(&stand, &calendar.replace("tenants/1", "tenants/2")).status, 404);

    let (data, backup) = (stand.site.path("data"), stand.site.path("backup"));
    tidegate(["backup".as_ref(), data.as_os_str(), backup.as_os_str()]).ends(0, &[]);
    stand.node.kill();
    fs::remove_dir_all(&data).expect("removed");
    tidegate(["restore".as_ref(), backup.as_os_str(), data.as_os_str()]).ends(0, &[]);
    let stand = Stand { node: stand.site.start(), ..stand };
    assert_eq!(stand.get(ADMIN, &path)["people"], week["people"]);

    let (former, mine) = (stand.agent(seat), format!("me/schedule?from={first}"));
    assert!(stand.get(&former, &mine)["paid_hours"].as_f64() > Some(0.0));
    ok(&stand.node, ADMIN, "DELETE", &format!("~/agents/{seat}"), Value::Null);
    ok(&stand.node, ADMIN, "PUT", &format!("~/agents/{seat}"), json!({ "name": "Successor" }));
    stand.ask(&former, "GET", &mine, Value::Null).problem(401, "unauthorised");
    assert_eq!(feed(&stand, &calendar).status, 404);
    assert_eq!(stand.get(&stand.agent(seat), &mine)["paid_hours"], 0.0);
}

#[test]
fn any_node_serves_a_schedule_and_the_next_leader_has_it() {
    let mut cluster = Cluster::new();
    let (leader, admin) = (cluster.leader(), fs::read_to_string(cluster.token_file()).expect("a token"));
    let (one, other, path) = ((leader + 1) % 3, (leader + 2) % 3, |rest: &str| format!("/v1/tenants/1/workforce/{rest}"));
    // As behind a load balancer: one node starts each job, and another is asked about it.
    let finish = |job: Value| {
        let read = || cluster.get(other, &path(&format!("jobs/{}", text(&job["id"]))));
        let job = until("the job's end", || Some(read()).filter(|job| job["state"] != "queued" && job["state"] != "running"));
        assert_eq!(job["state"], "done", "{job}");
        job["result"].clone()
    };
    let upload = path("data?name=calls.csv&zone=Asia%2FShanghai");
    let data = finish(
        cluster.node(one).admin_request("POST", &upload, admin.trim(), "application/octet-stream", &volumes("2040-01-02")).json(),
    );
    let wanted = json!({ "data": data["id"], "first": "2040-01-02", "days": 7 });
    let forecast = finish(cluster.ask(one, "POST", &path("forecasts"), &wanted).json());
    finish(cluster.ask(one, "POST", &path("schedules"), &json!({ "forecast": forecast["id"] })).json());
    let week = path("schedules/2040-01-02");
    let publishing = json!({ "revision": cluster.get(leader, &week)["revision"], "accept_breaches": true });
    let publish = |address: &str| {
        let request = Request::new(address, "POST", &format!("{week}/publish")).bearer(admin.trim()).close().timeout(PATIENCE);
        let request = request.header("content-type", "application/json").header("idempotency-key", "once");
        request.body(publishing.to_string()).send(address).expect("an answer")
    };
    let first = publish(&cluster.node(other).address()).body;
    assert!(first.len() > 16 << 10, "the API's own table would remember it: {first}");
    let published: Value = serde_json::from_str(&first).expect("JSON");
    assert!(published["paid_hours"].as_f64() > Some(0.0), "{published}");

    cluster.kill(leader);
    cluster.leader();
    for at in [one, other] {
        assert_eq!(cluster.get(at, &week)["people"], published["people"]);
        let again = publish(&cluster.node(at).address());
        assert!(again.body == first && again.head.contains("idempotent-replay: true"), "{}", again.head);
    }
    // Two planners save what they both read, on different nodes.
    let settings = cluster.get(one, &path("schedule-settings"));
    let saved = json!({ "revision": settings["revision"], "settings": settings["settings"] });
    let save = |at| cluster.ask(at, "PUT", &path("schedule-settings"), &saved).status;
    let mut statuses =
        std::thread::scope(|scope| [one, other].map(|at| scope.spawn(move || save(at))).map(|it| it.join().expect("sent")));
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 409]);
    cluster.ask(one, "PUT", &path("schedule-settings"), &saved).problem(409, "stale-revision");
}
