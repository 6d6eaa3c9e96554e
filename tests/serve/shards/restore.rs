//! One shard goes back to a backup, while the other nodes remember what came later.

mod nightly {
    use crate::serve::access::is_closed;
    use crate::serve::shards::stand::{Plan, Stand};
    use crate::serve::talk::{meet, soon};
    use crate::serve::workplace::{PASSWORD, accept, sign_in, text};
    use crate::support::run::tidegate;
    use serde_json::{Value, json};
    use std::ffi::OsStr;
    use tidegate_channels::client::ClientError;

    fn back_up(stand: &Stand) {
        tidegate([OsStr::new("backup"), stand.path("s2a").as_os_str(), stand.path("backup").as_os_str()]).ends(0, &[]);
    }

    fn restore(stand: &mut Stand) {
        stand.kill("s2a");
        std::fs::remove_dir_all(stand.path("s2a")).expect("removed");
        tidegate([OsStr::new("restore"), stand.path("backup").as_os_str(), stand.path("s2a").as_os_str()]).ends(0, &[]);
        stand.start_missing();
    }

    #[test]
    fn a_resource_is_out_of_force_while_another_tenant_has_its_name() {
        let (mut stand, inbox) = (Stand::start(Plan::of(&[1, 1], 0)), json!({ "settings": {} }));
        let [new, old] = [1, 2].map(|tenant| format!("/v1/tenants/{tenant}/resources/inbox/wanted"));
        stand.ok("s2a", "PUT", &old, &inbox);
        back_up(&stand);
        stand.ok("s2a", "DELETE", &old, &Value::Null);
        stand.until("the name to be free", || stand.ask("s1a", "PUT", &new, &inbox).status == 201);
        restore(&mut stand);
        stand.until("the error", || stand.ask("s2a", "GET", &old, &Value::Null).text.contains("wanted belongs to another tenant"));
        assert_eq!(stand.get("s1a", &new)["error"], Value::Null);
        stand.ok("s1a", "DELETE", &new, &Value::Null);
        stand.until("the inbox to be in force again", || stand.get("s2a", &old)["error"].is_null());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_edge_closes_the_sockets_of_the_restored_shard() {
        let mut stand = Stand::start(Plan::of(&[1, 1], 1));
        let (mut page, mut desk) = (stand.customer("e1", 2).await, stand.desk("e1", 2, 1).await);
        meet(&mut page, &mut desk).await;
        back_up(&stand);
        soon("a message", page.send_text("afterwards")).await;
        restore(&mut stand);
        let end = async {
            loop {
                if let Err(error) = page.next_raw().await {
                    return Ok(error);
                }
            }
        };
        let error = soon("the end of the connection", end).await;
        assert!(matches!(error, ClientError::Closed { code: 1012, .. }), "{error}");
        is_closed(&mut desk).await;
    }

    #[test]
    fn a_lost_agents_password_opens_only_their_own_seat() {
        let mut stand = Stand::start(Plan::of(&[1, 1], 0));
        let has_both = |stand: &Stand, node: &str, users: &str| {
            stand.ask(node, "GET", users, &Value::Null).text.matches(r#""has_password":true"#).count() == 2
        };
        back_up(&stand);
        for (seat, login) in [(3, "bob"), (4, "dan")] {
            stand.ok("s2a", "PUT", &format!("/v1/tenants/2/agents/{seat}"), &json!({ "name": login, "login": login }));
            let invited = stand.ok("s2a", "POST", &format!("/v1/tenants/2/users/{login}/invitation"), &json!({}));
            assert_eq!(accept(stand.node("s2a"), &text(&invited["invitation"])).status, 200);
        }
        stand.until("shard 1 to have the users", || has_both(&stand, "s1a", "/v1/users"));
        restore(&mut stand);
        stand.until("the users to come back", || has_both(&stand, "s2a", "/v1/tenants/2/users"));
        stand.ok("s2a", "PUT", "/v1/tenants/2/agents/3", &json!({ "name": "Carol" }));
        stand.ok("s2a", "PUT", "/v1/tenants/2/agents/4", &json!({ "name": "dan", "login": "dan" }));
        sign_in(stand.node("s2a"), "bob", PASSWORD).problem(401, "sign-in-refused");
        assert_eq!(sign_in(stand.node("s2a"), "dan", PASSWORD).status, 200);
    }
}
