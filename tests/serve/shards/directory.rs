//! Shards are configured, added and restored one at a time, and share their directory, tokens and users.

use super::stand::{ADMIN, Plan, Stand};
use crate::serve::talk::{meet, soon};
use crate::serve::workplace::{PASSWORD, accept, invite, sign_in, text};
use crate::support::node::signal;
use crate::support::run::{Ran, tidegate};
use serde_json::{Value, json};
use std::ffi::OsStr;

/// Changes one node's file.
fn edit(stand: &Stand, name: &str, from: &str, to: &str) {
    let file = stand.path(&format!("{name}.toml"));
    let text = std::fs::read_to_string(&file).expect("a configuration");
    assert!(text.contains(from), "{from} is not in:\n{text}");
    std::fs::write(file, text.replacen(from, to, 1)).expect("written");
}

fn check(stand: &Stand, name: &str) -> Ran {
    tidegate([OsStr::new("config"), "check".as_ref(), stand.path(&format!("{name}.toml")).as_ref()])
}

#[test]
fn a_faulty_list_of_shards_is_refused_with_its_remedy() {
    let mut stand = Stand::written(Plan { regions: vec!["cn", "eu"], ..Plan::of(&[1, 1], 1) });
    for name in stand.names() {
        check(&stand, &name).ends(0, &[]);
    }
    for (from, to, fault) in [
        ("id = 2\nregion", "id = 1\nregion", "cluster.shard.id: must be 1 to 64 and unique"),
        ("']\nshard = 2", "']\nshard = 3", "cluster.node.shard: shard 3 is not listed"),
        ("']\nshard = 2", "']\nshard = 1", "with shard = 2: expected 1 to 7 nodes that vote"),
        ("role = 'edge'", "role = 'edge'\nshard = 2", "an edge serves all shards"),
        ("role = 'edge'", "role = 'edge'\nregion = 'us'", "cluster.node.region: no [[cluster.shard]] has the region"),
        ("public_url", "#", "needs a public_url"),
        ("shard = 2\nregion = 'eu'", "shard = 1\nregion = 'eu'", "shard 1 is not in the region \"eu\""),
        ("shard = 2\nregion = 'eu'", "region = 'us'", "no [[cluster.shard]] has the region \"us\""),
        ("shard = 2\nregion = 'eu'", "region = 'eu'\ncell = 2", "tenant.cell: must be 1 to 1"),
    ] {
        edit(&stand, "s1a", from, to);
        check(&stand, "s1a").ends(3, &[fault]);
        stand.write();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_gains_a_shard_and_each_outlives_the_other() {
    let mut stand = Stand::start(Plan::of(&[1], 0));
    let (mut page, mut desk) = (stand.customer("s1a", 1).await, stand.desk("s1a", 1, 1).await);
    meet(&mut page, &mut desk).await;
    stand.ok("s1a", "PUT", "/v1/tenants/5", &json!({ "size": "small" }));
    stand.ok("s1a", "PUT", "/v1/users/sam", &json!({ "role": "supervisor" }));
    let code = invite(stand.node("s1a"), ADMIN, "sam");

    stand.grow(|plan| plan.shards.push(1));
    soon("a message in the open chat", page.send_text("still here")).await;
    stand.until("the older user in shard 2", || stand.get("s2a", "/v1/users")["users"][0]["login"] == "sam");
    let session = text(&accept(stand.node("s2a"), &code).json()["token"]);
    let shown = |stand: &Stand, name, token: &str| stand.node(name).admin_request("GET", "/v1/auth/me", token, "", "").status;
    assert_eq!(shown(&stand, "s1a", &session), 200, "a session of one shard is good in the other at once");
    stand.get("s2a", "/v1/tenants/5/policy/versions");

    // No edit of the file moves a tenant, or creates it a second time.
    edit(&stand, "s2a", "id = 1\npolicy = 'policy.toml'\n", "id = 1\npolicy = 'policy.toml'\nshard = 2\n");
    signal("HUP", &stand.node("s2a").pid());
    stand.node("s2a").says("tenant 1 is in shard 1");
    stand.write();

    // A file with another list is named.
    let differs = |stand: &Stand| stand.get("s1a", "/v1/status")["shards"][1]["nodes"][0]["list_differs"] == true;
    edit(&stand, "s2a", "[[cluster.shard]]\nid = 2\n", "[[cluster.shard]]\nid = 1\ncells = 2\n[[cluster.shard]]\nid = 2\n");
    assert!(!differs(&stand));
    signal("HUP", &stand.node("s2a").pid());
    stand.until("the other list to be noticed", || differs(&stand));
    let (base, token_file) = (stand.node("s1a").base(), stand.path("admin.token"));
    let status = tidegate(["cluster", "status", "--at", &base, "--token-file", token_file.to_str().expect("UTF-8")]);
    assert!(status.out.contains("its file lists other shards or nodes"), "{}", status.out);
    stand.write();

    // Shard 2 misses the end of a token, and of a user.
    let made = stand.ok("s2a", "POST", "/v1/tokens", &json!({ "name": "shop", "role": "viewer" }));
    let token = text(&made["token"]);
    assert_eq!(shown(&stand, "s1a", &token), 200);
    stand.take("s2a").terminate();
    let revoked = stand.ask("s1a", "DELETE", &format!("/v1/tokens/{}", text(&made["id"])), &Value::Null);
    assert_eq!((revoked.status, shown(&stand, "s1a", &token)), (503, 401), "in force here, and not confirmed: {}", revoked.text);
    stand.ok("s1a", "DELETE", "/v1/users/sam", &Value::Null);
    soon("a message without shard 2", page.send_text("and here")).await;
    stand.restart("s2a");
    assert_eq!([&token, &session].map(|token| shown(&stand, "s2a", token)), [401; 2]);
    sign_in(stand.node("s2a"), "sam", PASSWORD).problem(401, "sign-in-refused");

    // Without shard 1, only what needs the directory waits.
    stand.kill("s1a");
    let (mut page, mut desk) = (stand.customer("s2a", 2).await, stand.desk("s2a", 2, 1).await);
    meet(&mut page, &mut desk).await;
    assert_eq!(stand.ask("s2a", "PUT", "/v1/tenants/6", &json!({ "size": "small", "shard": 2 })).status, 503);

    // A data directory belongs to its shard.
    stand.kill("s2a");
    let program = stand.serve("s2a").command.get_program().to_owned();
    let (file, data) = (stand.path("s2a.toml"), stand.path("s1a"));
    let started =
        std::process::Command::new(program).args(["serve", "-c"]).arg(file).arg("--dir").arg(data).output().expect("it ends");
    let said = String::from_utf8_lossy(&started.stderr);
    assert!(!started.status.success() && said.contains("holds the data of shard 1"), "{said}");
}

#[test]
fn a_restored_first_shard_learns_the_directory_from_the_others() {
    let mut stand = Stand::start(Plan::of(&[1, 1], 0));
    let (data, backup) = (stand.path("s1a"), stand.path("backup"));
    tidegate([OsStr::new("backup"), data.as_ref(), backup.as_ref()]).ends(0, &[]);
    stand.ok("s1a", "PUT", "/v1/tenants/6", &json!({ "size": "small", "shard": 2 }));
    stand.ok("s1a", "PUT", "/v1/tenants/7", &json!({ "size": "small", "shard": 1 }));
    stand.kill("s1a");
    std::fs::remove_dir_all(&data).expect("removed");
    tidegate([OsStr::new("restore"), backup.as_ref(), data.as_ref()]).ends(0, &[]);
    stand.restart("s1a");
    stand.get("s1a", "/v1/tenants/6/policy/versions");
    // It can change a row that its backup lacked.
    let inbox = json!({ "settings": { "origins": ["*"] } });
    stand.ok("s1a", "PUT", "/v1/tenants/6/resources/inbox/later", &inbox);
    let taken = stand.ask("s1a", "PUT", "/v1/tenants/1/resources/inbox/later", &inbox);
    assert!(taken.status / 100 == 4 && taken.text.contains("another tenant"), "{} {}", taken.status, taken.text);

    // A tenant that is newer than the backup is named, and can be created again.
    stand.node("s1a").says("tenant 7 belongs to this shard, which has no data of it");
    stand.ok("s2a", "PUT", "/v1/tenants/7", &json!({ "size": "small" }));
    stand.get("s2a", "/v1/tenants/7/policy/versions");
}

mod nightly {
    use crate::serve::shards::stand::{Plan, Stand};
    use crate::support::node::signal;
    use serde_json::{Value, json};

    /// Repeats a write until it succeeds. Meanwhile only errors that invite a retry are allowed.
    fn put(stand: &Stand, node: &str, path: &str, body: &Value) {
        stand.until(path, || {
            let answer = stand.ask(node, "PUT", path, body);
            assert!([200, 201, 503, 504].contains(&answer.status), "{path}: {} {}", answer.status, answer.text);
            answer.status < 300
        });
    }

    /// Waits until every node lists these tenants, each once and in its shard, and serves them.
    fn until_listed(stand: &Stand, tenants: &[(u32, u32)]) {
        for node in stand.names() {
            stand.until(&format!("{node} to list {tenants:?}"), || {
                let list = stand.get(&node, "/v1/tenants");
                let rows = list["tenants"].as_array().expect("tenants").iter().map(|row| json!([row["tenant"], row["shard"]]));
                rows.collect::<Value>() == json!(tenants)
            });
            for (tenant, _) in tenants {
                stand.get(&node, &format!("/v1/tenants/{tenant}/queues"));
            }
        }
    }

    #[test]
    fn tenants_and_names_that_are_created_during_elections_exist_once() {
        let mut stand = Stand::start(Plan::of(&[3, 1], 0));
        let (mut tenants, inbox) = (vec![(1, 1), (2, 2)], json!({ "settings": {} }));
        for tenant in 7..13 {
            let (leader, shard) = (stand.leader(1), 1 + tenant % 2);
            let (dying, path) = (stand.take(&leader), format!("/v1/tenants/{tenant}"));
            std::thread::scope(|scope| {
                scope.spawn(|| dying.kill());
                put(&stand, "s2a", &path, &json!({ "size": "small", "shard": shard }));
                put(&stand, "s2a", &format!("{path}/resources/inbox/name{tenant}"), &inbox);
            });
            tenants.push((tenant, shard));
            stand.restart(&leader);
            let rival = format!("/v1/tenants/{}/resources/inbox/name{tenant}", 3 - shard);
            stand.ask(&leader, "PUT", &rival, &inbox).problem(409, "already-taken");
        }
        until_listed(&stand, &tenants);
    }

    /// A paused process is silent, as one behind a broken link is, and reads what was sent to it when it resumes.
    #[test]
    fn a_shard_serves_while_the_directorys_shard_is_silent_and_both_agree_afterwards() {
        let stand = Stand::start(Plan::of(&[1, 1], 0));
        let (first, body) = (stand.node("s1a").pid(), json!({ "size": "small", "shard": 2 }));
        signal("STOP", &first);
        let created = stand.ask("s2a", "PUT", "/v1/tenants/7", &body);
        let own = stand.ask("s2a", "PUT", "/v1/tenants/2/agents/3", &json!({ "name": "Wang" }));
        signal("CONT", &first);
        assert!([503, 504].contains(&created.status), "{} {}", created.status, created.text);
        assert!(own.status < 300, "{} {}", own.status, own.text);
        put(&stand, "s2a", "/v1/tenants/7", &body);
        until_listed(&stand, &[(1, 1), (2, 2), (7, 2)]);
    }
}
