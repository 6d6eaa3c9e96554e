//! The record store in a cluster: conditional and repeated writes, failover, a new disk, and upgrades from the last release.

use super::stand::Stand;
use crate::serve::resources::with_header;
use crate::serve::workplace::text;
use crate::support::node::Answer;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;
use tidegate_harness::http::Request;

const CUSTOMERS: &str = "/v1/tenants/1/customers";
const LIST: &str = "/v1/tenants/1/do-not-call";

fn send(stand: &Stand, at: usize, request: (&str, &str), header: &str, body: Value) -> Answer {
    let token = fs::read_to_string(stand.token_file()).expect("a token");
    with_header(stand.node(at), token.trim(), request, header, body)
}

/// Repeats a request until the cluster takes it.
#[track_caller]
pub(super) fn insist(mut request: impl FnMut() -> Answer) -> Answer {
    let answer = until("an answer", || Some(request()).filter(|answer| answer.status != 503));
    assert!(answer.status < 300, "{}", answer.text);
    answer
}

/// The first own id of each customer at a node. Each must also be found by its second, which is another record of the same batch.
fn customers(stand: &Stand, at: usize) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    let mut after = String::new();
    loop {
        let page = stand.get(at, &format!("{CUSTOMERS}?limit=200{after}"));
        for customer in page["customers"].as_array().expect("customers") {
            let second = text(&customer["external_ids"][1]);
            assert_eq!(stand.get(at, &format!("{CUSTOMERS}/{second}"))["id"], customer["id"]);
            assert!(all.insert(text(&customer["external_ids"][0])), "{customer} is there twice");
        }
        let Some(next) = page["next_cursor"].as_str() else { return all };
        after = format!("&cursor={next}");
    }
}

fn customer(name: &str) -> Value {
    json!({ "external_ids": [name, format!("{name}-too")] })
}

/// Creates customers at all nodes in turn.
pub(super) struct Writer {
    stop: SyncSender<()>,
    thread: JoinHandle<BTreeSet<String>>,
}

impl Writer {
    pub(super) fn start(stand: &Stand) -> Self {
        let addresses: Vec<String> = (0..3).map(|at| stand.node(at).address()).collect();
        let token = fs::read_to_string(stand.token_file()).expect("a token");
        let write = move |address: &String, name: &String| {
            let request =
                Request::new(address, "POST", CUSTOMERS).bearer(token.trim()).header("content-type", "application/json").close();
            request.body(customer(name).to_string()).send(address).is_ok_and(|response| response.status == 201)
        };
        let (stop, stopped) = sync_channel::<()>(0);
        let thread = std::thread::spawn(move || {
            let goes_on = |_: &u32| stopped.recv_timeout(Duration::from_millis(50)) == Err(RecvTimeoutError::Timeout);
            let turns = (0..).take_while(goes_on).map(|number| format!("load{number}")).zip(addresses.iter().cycle());
            turns.filter(|(name, address)| write(address, name)).map(|(name, _)| name).collect()
        });
        Self { stop, thread }
    }

    /// Returns those that were acknowledged.
    pub(super) fn end(self) -> BTreeSet<String> {
        drop(self.stop);
        self.thread.join().expect("the writer")
    }
}

fn under_load(stand: &mut Stand, faults: impl FnOnce(&mut Stand)) -> BTreeSet<String> {
    let writer = Writer::start(stand);
    faults(stand);
    writer.end()
}

/// Every node has the same customers, and among them all that were acknowledged.
pub(super) fn assert_kept(stand: &Stand, acknowledged: &BTreeSet<String>) {
    insist(|| stand.ask(0, "PUT", "/v1/tenants/1/replies/last", &json!({ "title": "Last", "text": "All is applied" })));
    for at in 0..3 {
        until("the last write", || stand.get(at, "/v1/tenants/1/replies").to_string().contains("All is applied").then_some(()));
        let found = customers(stand, at);
        assert!(!acknowledged.is_empty() && acknowledged.is_subset(&found), "node {at}: {acknowledged:?} and {found:?}");
        assert_eq!(found, customers(stand, 0));
    }
}

#[test]
fn of_two_conditional_writes_at_two_nodes_exactly_one_succeeds() {
    let stand = Stand::new();
    let id = text(&insist(|| stand.ask(0, "POST", CUSTOMERS, &customer("wei"))).json()["id"]);
    let path = format!("~/customers/{id}");
    for at in [1, 2] {
        insist(|| stand.ask(at, "POST", CUSTOMERS, &customer(&format!("started{at}"))));
    }
    let race = |request: &(dyn Fn(usize) -> u16 + Sync)| {
        let mut statuses =
            std::thread::scope(|scope| [1, 2].map(|at| scope.spawn(move || request(at))).map(|it| it.join().expect("sent")));
        statuses.sort_unstable();
        statuses
    };
    let condition = || format!("if-match: {}", text(&stand.get(0, &format!("{CUSTOMERS}/{id}"))["etag"]));
    for round in 0..10 {
        let current = condition();
        let edit = |at| send(&stand, at, ("PATCH", &path), &current, json!({ "name": format!("{round} {at}") })).status;
        assert_eq!(race(&edit), [200, 412]);
        let reply = |at| json!({ "title": "Hello", "text": format!("from {at}") });
        assert_eq!(
            race(&|at| send(&stand, at, ("PUT", &format!("~/replies/r{round}")), "if-none-match: *", reply(at)).status),
            [200, 412]
        );
        let agent = format!("if-match: {}", text(&stand.get(0, "/v1/tenants/1/agents/1")["etag"]));
        let rename = |at| send(&stand, at, ("PUT", "~/agents/1"), &agent, json!({ "name": format!("{round} {at}") })).status;
        assert_eq!(race(&rename), [200, 412]);
        let user =
            |at| send(&stand, at, ("PUT", &format!("users/u{round}")), "if-none-match: *", json!({ "role": "viewer" })).status;
        assert_eq!(race(&user).map(|status| status == 412), [false, true]);
        let body = json!({ "emails": [format!("one{round}@example.com")] });
        assert_eq!(race(&|at| stand.ask(at, "POST", CUSTOMERS, &body).status), [201, 409]);
    }
    for round in 0..10 {
        let own = text(&insist(|| stand.ask(0, "POST", CUSTOMERS, &customer(&format!("gone{round}")))).json()["id"]);
        let path = format!("~/customers/{own}");
        let current = format!("if-match: {}", text(&stand.get(0, &format!("{CUSTOMERS}/{own}"))["etag"]));
        let other = if round % 2 == 0 { ("DELETE", path.clone()) } else { ("PUT", format!("{path}/block")) };
        let change = |at| match at {
            1 => send(&stand, at, ("PATCH", &path), &current, json!({ "name": "Kept" })).status,
            _ => send(&stand, at, (other.0, &other.1), &current, Value::Null).status,
        };
        let statuses = race(&change);
        assert!(matches!(statuses, [200, 404 | 412]), "{other:?}: {statuses:?}");
        let now = stand.ask(0, "GET", &format!("{CUSTOMERS}/{own}"), &Value::Null);
        assert!(now.status == 404 || now.json()["state"] == "saved", "{}", now.text);
    }
    let others = ["ann", "bo"].map(|name| text(&stand.ask(0, "POST", CUSTOMERS, &customer(name)).json()["id"]));
    let current = condition();
    let merge = |at: usize| send(&stand, at, ("PUT", &format!("{path}/merge")), &current, json!({ "into": others[at - 1] })).status;
    assert_eq!(race(&merge), [200, 412]);
}

#[test]
fn no_batch_is_lost_or_half_applied_when_each_node_dies_and_one_loses_its_disk() {
    let mut stand = Stand::new();
    let create = |stand: &Stand, at| insist(|| send(stand, at, ("POST", "~/customers"), "idempotency-key: k", customer("keyed")));
    let first = create(&stand, 0).json();
    // Longer than one entry of the log.
    let numbers: Vec<String> = (0..45_000).map(|number| format!("+1212{number:07}")).collect();
    assert_eq!(insist(|| stand.ask(1, "POST", LIST, &json!({ "addresses": numbers }))).json()["added"], numbers.len());
    let acknowledged = under_load(&mut stand, |stand| {
        for at in 0..3 {
            stand.kill(at);
            assert_eq!(create(stand, (at + 1) % 3).json(), first);
            insist(|| {
                stand.ask((at + 2) % 3, "PUT", "/v1/tenants/1/replies/away", &json!({ "title": "Away", "text": format!("{at}") }))
            });
            if at == 1 {
                stand.empty(at);
            }
            stand.restart(at);
            stand.until(at, "its vote", |status| status["ready"] == true && status["cluster"]["repair"].is_null());
            stand.leader();
        }
    });
    assert_kept(&stand, &acknowledged);
    assert_eq!(insist(|| stand.ask(1, "GET", LIST, &Value::Null)).json()["count"], numbers.len());
}

#[test]
fn a_new_cluster_is_not_ready_before_any_two_nodes_can_change_records() {
    for lost in 0..3 {
        let mut stand = Stand::new();
        stand.leader();
        // The first may not have joined the records' group yet, which then needs both others.
        stand.kill(lost);
        insist(|| stand.ask((lost + 1) % 3, "POST", CUSTOMERS, &customer("first")));
        stand.kill((lost + 1) % 3);
        stand.restart(lost);
        insist(|| stand.ask(lost, "POST", CUSTOMERS, &customer("second")));
    }
}

mod nightly {
    use super::*;
    use crate::serve::campaigns::LINE;

    #[test]
    fn records_of_the_last_release_are_kept_while_its_nodes_are_replaced_under_load() {
        let mut stand = Stand::of_last_release(|_| {});
        stand.leader();
        let numbers: Vec<String> = (0..40_000).map(|number| format!("+1212{number:07}")).collect();
        insist(|| stand.ask(0, "POST", LIST, &json!({ "addresses": numbers })));
        insist(|| stand.ask(1, "POST", CUSTOMERS, &customer("before")));
        stand.renew();
        let mut acknowledged = under_load(&mut stand, |stand| {
            for at in 0..3 {
                assert!(stand.nodes[at].take().expect("it runs").terminate().0.success());
                stand.restart(at);
                stand.leader();
                insist(|| stand.ask(at, "POST", CUSTOMERS, &customer(&format!("after{at}"))));
            }
        });
        acknowledged.extend(["before", "after0", "after1", "after2"].map(str::to_owned));
        assert_kept(&stand, &acknowledged);
        assert_eq!(
            insist(|| stand.ask(2, "GET", LIST, &Value::Null)).json(),
            json!({ "count": numbers.len(), "limit": 10_000_000 })
        );
    }

    /// With `decide_by = 10`, the last release keeps its records as documents.
    #[test]
    fn a_cluster_held_at_version_10_is_imported_and_raised_although_the_founder_is_killed() {
        const PINNED: &str = "[cluster]\ndecide_by = 10";
        let mut files = Vec::new();
        let mut stand = Stand::of_last_release(|all| {
            for file in all {
                fs::write(file, fs::read_to_string(file).expect("read").replacen("[cluster]", PINNED, 1) + LINE).expect("written");
            }
            files = all.to_vec();
        });
        stand.leader();
        let database = |stand: &Stand, at| stand.directory(at).join("documents/records.sqlite");
        let numbers: Vec<String> = (0..20_000).map(|number| format!("+1212{number:07}")).collect();
        insist(|| stand.ask(0, "POST", LIST, &json!({ "addresses": numbers })));
        let options = || stand.ask(1, "GET", "/v1/tenants/1/campaign-options", &Value::Null).json();
        let queue =
            until("the line", || Some(options()).filter(|options| options["accounts"][0]["name"] == "hotline"))["queues"][0].take();
        let settings = json!({ "name": "Reminders", "account": "hotline", "queue": queue });
        insist(|| stand.ask(1, "POST", "/v1/tenants/1/campaigns", &settings));
        insist(|| stand.ask(2, "POST", "/v1/tenants/1/campaigns/1/rows", &json!({ "rows": [{ "addresses": ["+13125550100"] }] })));
        for at in 0..3 {
            insist(|| stand.ask(at, "POST", CUSTOMERS, &customer(&format!("before{at}"))));
            assert!(
                !database(&stand, at).exists() && stand.status(at)["tenants"][0]["version"] == 10,
                "node {at} is not held back"
            );
        }
        stand.renew();
        let acknowledged = under_load(&mut stand, |stand| {
            for (at, file) in files.iter().enumerate() {
                stand.kill(at);
                fs::write(file, fs::read_to_string(file).expect("read").replacen(PINNED, "[cluster]", 1)).expect("written");
                stand.restart(at);
                if at == 0 {
                    until("the import", || database(stand, 0).exists().then_some(()));
                    stand.kill(0);
                    stand.restart(0);
                }
                let status = stand.until(at, "the new node to serve", |status| status["ready"] == true);
                assert_eq!(status["tenants"][0]["version"], 11);
                // The nodes that were held back must have joined the records' group before the next one goes.
                for other in 0..3 {
                    insist(|| stand.ask(other, "POST", CUSTOMERS, &customer(&format!("during{at}-{other}"))));
                }
                stand.leader();
            }
        });
        assert_kept(&stand, &acknowledged);
        assert!((0..3).all(|at| customers(&stand, 1).contains(&format!("before{at}"))));
        assert_eq!(
            insist(|| stand.ask(0, "GET", LIST, &Value::Null)).json(),
            json!({ "count": numbers.len(), "limit": 10_000_000 })
        );
        assert_eq!(stand.ask(2, "POST", &format!("{LIST}/check"), &json!({ "address": numbers[7] })).json()["listed"], true);
        assert_eq!(stand.get(1, "/v1/tenants/1/campaigns/1/rows/1")["addresses"], json!(["+13125550100"]));
        for at in 0..3 {
            let names =
                fs::read_dir(stand.directory(at).join("documents")).expect("documents").flatten().map(|file| file.file_name());
            let kinds: BTreeSet<_> =
                names.filter_map(|name| Some(name.to_str()?.split(['-', '.']).nth(1)?.parse::<u128>().ok()? >> 120)).collect();
            assert!(kinds.is_disjoint(&[2, 20, 21, 82, 83].into()), "node {at} has files of the kinds {kinds:?}");
        }
    }
}
