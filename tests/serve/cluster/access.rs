//! Removal of agents, edits to files and leases, when each node has its own desks and its own configuration file.

use super::stand::Stand;
use crate::serve::access::{call, done, hire, is_closed, is_refused, link, until};
use crate::serve::configured::without_agent;
use crate::serve::talk::{meet, take};
use serde_json::{Value, json};

fn admin(stand: &Stand) -> String {
    std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned()
}

fn rewrite(stand: &Stand, at: usize, edit: impl Fn(&str) -> String) {
    std::fs::write(stand.directory(at).with_extension("toml"), edit(&stand.configuration(at))).expect("written");
}

/// Until every node has applied its file once.
async fn settled(stand: &Stand, token: &str) -> usize {
    let leader = stand.leader();
    for at in 0..3 {
        stand.until(at, "the record of the configuration", |_| stand.directory(at).join("configuration.json").exists());
    }
    assert_eq!(call(stand.node(leader), token, "GET", "agents/1", Value::Null).await.0, 200);
    leader
}

#[tokio::test]
async fn a_removal_reaches_every_node_and_an_old_file_does_not_undo_it() {
    let mut stand = Stand::new();
    let token = admin(&stand);
    let leader = settled(&stand, &token).await;
    let (edited, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let [lin, wang] = ["Lin", "Wang"].map(|name| link(stand.node(other), name).expect("a link"));
    let (_page, mut desk, claim) = stand.talk(leader, "Lin").await;
    done(stand.node(edited), &token, "DELETE", "agents/1", Value::Null).await;
    is_closed(&mut desk).await;
    let mut zhao = hire(stand.node(leader), &token, 1, "Zhao").await;
    assert_eq!(take(&mut zhao).await.contact, claim.contact);

    // Only one node's file is edited, while that node is stopped.
    stand.kill(edited);
    rewrite(&stand, edited, |text| {
        without_agent(text, "Wang").replace("units = 3", "units = 4").replacen("units = 4", "units = 3", 1)
    });
    stand.restart(edited);
    stand.node(edited).says("while the node was stopped: 1 agents, 1 agents removed");

    // The others restart and lead with their old files.
    (0..3).for_each(|at| stand.kill(at));
    stand.restart(leader);
    stand.restart(other);
    let node = stand.node(stand.leader());
    done(node, &token, "PUT", "agents/8", json!({"name": "Sun"})).await;
    let roster = done(node, &token, "GET", "agents", Value::Null).await;
    let roster: Vec<_> =
        roster["agents"].as_array().expect("agents").iter().map(|one| json!([one["name"], one["units"]])).collect();
    assert_eq!(roster, [json!(["Zhao", 1]), json!(["Chen", 4]), json!(["Sun", 1])]);
    is_refused(node, &lin).await;
    is_refused(node, &wang).await;
}

#[tokio::test]
async fn a_lease_outlives_its_node_and_spares_an_agent_who_is_back_over_http() {
    let mut stand = Stand::new();
    let token = admin(&stand);
    let leader = settled(&stand, &token).await;
    let (mut page, mut zhao) = (stand.node(leader).customer().await, hire(stand.node(leader), &token, 9, "Zhao").await);
    meet(&mut page, &mut zhao).await;
    done(stand.node(leader), &token, "POST", "seats/1/commands", json!({"act": "sign_in"})).await;
    // The lease runs on a node that dies before it ends.
    zhao.cut();
    until(stand.node(leader), &token, "seats/9", "/linked", false).await;
    for at in 0..3 {
        stand.kill(at);
        rewrite(&stand, at, |text| format!("desk.lease_s = 3\n{text}"));
    }
    stand.restart_all();
    let node = stand.node((stand.leader() + 1) % 3);
    done(node, &token, "POST", "seats/1/commands", json!({"act": "sign_in"})).await;
    until(node, &token, "seats/9", "/presence", "signed_out").await;
    done(node, &token, "POST", "seats/1/commands", json!({"act": "ready"})).await;
    until(node, &token, "seats/1", "/offers/0/conversation", page.conversation()).await;
}

#[tokio::test]
async fn merges_at_every_node_all_count_and_an_agent_over_http_outlives_the_leader() {
    let short = |text: String| format!("desk.lease_s = 1\n{text}");
    let (mut stand, ()) = Stand::prepared(|files, _| {
        for file in files {
            std::fs::write(file, short(std::fs::read_to_string(file).expect("read"))).expect("written");
        }
    });
    let token = &admin(&stand);
    let leader = settled(&stand, token).await;
    stand.until(leader, "version 10", |status| status["tenants"][0]["version"].as_u64() >= Some(10));
    let node = stand.node(leader);
    let (mut page, mut zhao) = (node.customer().await, hire(node, token, 9, "Zhao").await);
    meet(&mut page, &mut zhao).await;
    done(node, token, "POST", "seats/2/commands", json!({"act": "sign_in"})).await;
    let task = done(node, token, "POST", "contacts", json!({"account": 1, "queue": "support"})).await;
    done(node, token, "POST", "seats/2/commands", json!({"act": "assign", "conversation": task["conversation"]})).await;
    let merges = async |at: usize| {
        for turn in 0..5 {
            done(stand.node(at), token, "PATCH", "contacts/2", json!({"merge_attributes": {format!("{at}-{turn}"): turn}})).await;
        }
    };
    tokio::join!(merges(0), merges(1), merges(2));
    stand.kill(leader);

    let node = stand.node(stand.leader());
    assert_eq!(crate::serve::tasks::events::first(node, token, "seat.restored")["seat"], "2");
    // The new leader has looked for agents without a desk, and their leases are over.
    until(node, token, "seats/9", "/presence", "signed_out").await;
    let seat = done(node, token, "GET", "seats/2", Value::Null).await;
    assert_eq!(
        (&seat["linked"], seat["claims"][0]["attributes"].as_object().map(|all| all.len())),
        (&json!(true), Some(15)),
        "{seat}"
    );
}
