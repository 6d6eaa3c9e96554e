//! Sockets on an edge while data nodes and edges die, and the Double-11 drill over two shards and two edges.

use super::stand::{Plan, Stand};
use crate::serve::talk::{desk_items, meet, page_items, soon, take};
use tidegate_channels::client::Begin;

#[tokio::test(flavor = "multi_thread")]
async fn an_edges_sockets_outlast_every_data_node_and_a_dead_edges_desk_gets_a_lease() {
    let mut stand = Stand::start(Plan::of(&[3], 1));
    let mut page = stand.customer("e1", 1).await;
    soon("begin", page.begin(&Begin::default())).await;
    assert_eq!(soon("a queue position", page.wait_standing()).await.position, 1);
    let mut desk = stand.desk("e1", 1, 1).await;
    let claim = take(&mut desk).await;

    // Neither client reconnects by itself. Each socket loses its host at least once, and the shard its leader.
    let mut newest = 0;
    let mut expected = Vec::new();
    for name in stand.nodes_of(1) {
        stand.kill(&name);
        let (question, answer) = (format!("is {name} gone?"), format!("{name} is gone"));
        soon("a question", page.send_text(&question)).await;
        newest = soon("an answer", desk.send_text(&claim.claim, &answer)).await.n;
        expected.extend([question, answer]);
        stand.restart(&name);
    }
    for items in [page_items(&mut page, newest).await, desk_items(&mut desk, newest).await] {
        let texts: Vec<_> = items.into_iter().map(|item| item.text).filter(|text| !text.is_empty()).collect();
        assert_eq!(texts, expected);
    }
    meet(&mut stand.customer("e1", 1).await, &mut desk).await;

    let is_linked = |stand: &Stand| stand.get("s1a", "/v1/tenants/1/seats/1")["linked"].as_bool().expect("a flag");
    stand.until("the desk to count as connected", || is_linked(&stand));
    stand.kill("e1");
    stand.until("the desk to count as gone", || !is_linked(&stand));
}

mod nightly {
    use super::super::stand::ADMIN;
    use super::*;
    use crate::support::postgres::Postgres;
    use serde_json::{Value, json};
    use std::net::Ipv4Addr;
    use std::time::Duration;
    use tidegate_drill::{Drill, Options, Script, Site, Target};
    use tidegate_harness::lease_ports;
    use tidegate_sim::scenario::parse;
    use tokio::time::{Instant, sleep_until};

    const TENANT: &str = "/v1/tenants/3";

    fn double_11() -> Script {
        let scenario = parse("", include_str!("../../../examples/scenarios/double-11.toml")).expect("a scenario");
        let policy = scenario.policy_text.clone().expect("a policy");
        let channels = "web=60,wechat=25,email=5,voice=10".parse().expect("weights");
        Script::new(scenario, &policy, Options::new(0.1, 120.0, channels)).expect("a script")
    }

    /// Starts the nodes with the drill's tenant in shard 1. All HTTP goes to the edges, and mail and calls go to every data node.
    fn start(stand: &mut Stand, script: &Script) -> Target {
        let site = Site::new(3, Ipv4Addr::LOCALHOST.into(), lease_ports(14), script.agents()).expect("a site");
        site.write(&stand.path(""), script).expect("written");
        let mut entries = Vec::new();
        for (name, at) in stand.names().into_iter().zip(0_u16..) {
            let (file, site) = (stand.path(&format!("{name}.toml")), site.of_node(at % 6));
            let text = std::fs::read_to_string(&file).expect("read") + "\n" + &site.tenant_table(script).expect("a table");
            std::fs::write(file, text).expect("written");
            entries.extend((at < 6).then(|| (format!("http://{}", stand.address(&format!("e{}", at % 2 + 1))), site)));
        }
        stand.start_missing();
        for name in stand.nodes_of(1) {
            stand.until("the drill's tenant", || stand.ask(&name, "GET", &format!("{TENANT}/policy"), &Value::Null).status == 200);
        }
        Target::new(&entries, ADMIN).expect("a target")
    }

    #[test]
    fn double_11_moves_to_another_shard_and_loses_an_edge_and_a_leader_but_no_contact() {
        tidegate_server::listener::raise_open_file_limit();
        let (database, script) = (Postgres::new(), double_11());
        let mut stand = Stand::written(Plan { more: format!("[history]\nurl = '{}'\n", database.url()), ..Plan::of(&[3, 3], 2) });
        let (target, peak) = (start(&mut stand, &script), script.peak());
        let runtime = tokio::runtime::Runtime::new().expect("a runtime");
        let mut drill = runtime.block_on(Drill::prepare(script, &target, None)).expect("prepared");
        let began = Instant::now() + Duration::from_secs(1);
        let wait_until = |after: Duration| runtime.block_on(async { sleep_until(began + after).await });

        let report = std::thread::scope(|scope| {
            let playing = scope.spawn(|| runtime.block_on(drill.play(began)));
            // A move needs a moment without calls, which the peak does not have.
            wait_until(Duration::from_secs(10));
            let (path, to) = (format!("{TENANT}/move"), json!({ "shard": 2 }));
            stand.until("the move to be accepted", || {
                let answer = stand.ask("e2", "POST", &path, &to);
                assert!([202, 503].contains(&answer.status), "{} {}", answer.status, answer.text);
                answer.status == 202
            });
            stand.until("the move", || stand.ask("s2a", "GET", &path, &Value::Null).json()["shard"] == 2);
            assert!(began.elapsed() < peak, "the tenant must have moved before the peak");
            wait_until(peak - Duration::from_secs(10));
            stand.kill("e1");
            wait_until(peak - Duration::from_secs(7));
            stand.restart("e1");
            wait_until(peak);
            let leader = stand.leader(2);
            stand.kill(&leader);
            wait_until(peak + Duration::from_secs(3));
            stand.restart(&leader);
            json!(playing.join().expect("it ran").expect("a report"))
        });

        let (ledger, load) = (&report["ledger"], &report["load"]);
        assert_eq!((&ledger["drill"], &ledger["agree"]), (&ledger["node"], &json!(true)), "{ledger:#}");
        assert_eq!(load["errors"], json!({}));
        for channel in ["web", "wechat", "email", "voice"] {
            assert!(ledger["drill"][channel]["served"].as_u64() >= Some(20), "{channel}: {ledger:#}");
        }
        assert!(ledger["counter"].as_u64() > Some(1_500), "{ledger:#}");
        assert!(load["unanswered"].as_u64() > Some(0), "no customer met a dead node: {load:#}");
    }
}
