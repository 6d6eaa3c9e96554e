//! No attempt is made twice after a kill, a drain, a restore, a change of leader or a move.

use super::Client;
use super::trunk::{Trunk, centre, idles, notice, number, results, rows, start};
use crate::serve::cluster::stand::Stand;
use crate::support::run::tidegate;
use serde_json::json;
use std::fs;

/// Every row has one attempt, which reached the trunk once, or at most once if it was cut off.
#[track_caller]
fn each_was_called_once(trunk: &Trunk, api: &Client, campaign: &str) {
    results(api, campaign);
    for (row, number) in api.rows(campaign).iter().zip(1..) {
        let calls = trunk.calls_to(number);
        assert!(calls == 1 || (calls == 0 && row["result"] == "lost"), "{calls} calls: {row}");
        assert_eq!(row["attempts"].as_array().map(Vec::len), Some(1), "{row}");
    }
}

#[test]
fn kills_and_a_drain_repeat_no_call() {
    let (trunk, site, mut node, api) = centre();
    let campaign = start(&api, notice("May", json!({})), rows(200));
    for calls in [10, 70, 130] {
        trunk.has_calls(calls);
        if calls == 70 {
            assert!(node.terminate().0.success())
        } else {
            node.kill()
        }
        node = site.start();
    }
    each_was_called_once(&trunk, &Client::of(&node), &campaign);
}

#[test]
fn a_restored_campaign_waits_for_a_person() {
    let (trunk, site, node, api) = centre();
    let campaign = start(&api, notice("May", json!({ "attempts_per_minute": 1 })), rows(2));
    api.until(&campaign, |it| it["counts"]["done"] == 1);
    idles(&api, &campaign, "rate_limit");
    let [data, backup, keys] = ["data", "backup", "keys"].map(|name| site.path(name).display().to_string());
    tidegate(["backup", &data, &backup, "--keys", &keys]).ends(0, &[]);
    node.kill();
    fs::remove_dir_all(&data).expect("removed");
    tidegate(["restore", &backup, &data, "--keys", &keys]).ends(0, &[]);

    let node = site.start();
    let api = Client::of(&node);
    api.until(&campaign, |it| it["state"] == "paused" && it["live"]["idle"]["reason"] == "restored");
    assert_eq!(trunk.calls(), [number(1)]);
    api.act(&campaign, "start");
    each_was_called_once(&trunk, &api, &campaign);
}

mod nightly {
    use super::*;
    use crate::support::node::signal;

    #[test]
    fn a_move_and_a_frozen_leader_repeat_no_call() {
        let trunk = Trunk::new();
        let cluster = Stand::of_cells(2, &trunk.line(), &[]);
        cluster.leader();
        let token = fs::read_to_string(cluster.token_file()).expect("a token");
        let api = Client { address: cluster.node(2).address(), token: token.trim().into() };
        for (node, cell) in [(0, 1), (1, 2)] {
            assert_eq!(cluster.ask(node, "POST", &format!("/v1/cells/{cell}/lead"), &json!({})).status, 200);
        }
        api.until("campaign-options", |it| it["accounts"][0]["name"] == "hotline");
        let campaign = start(&api, notice("May", json!({ "ring_s": 5 })), rows(1_000));
        trunk.has_calls(100);
        assert_eq!(cluster.ask(2, "PUT", "/v1/cells/2/tenants/1", &json!({})).status, 200);
        trunk.has_calls(trunk.calls().len() + 200);
        signal("STOP", &cluster.node(0).pid());
        trunk.has_calls(trunk.calls().len() + 100);
        signal("CONT", &cluster.node(0).pid());
        each_was_called_once(&trunk, &api, &campaign);
    }
}
