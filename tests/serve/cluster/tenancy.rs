//! Grants end at every node, and a tenant stays in its cell.

use super::cells::{stand, tenant};
use super::stand::Stand;
use crate::serve::resources::post;
use crate::serve::tenancy::Stream;
use crate::serve::workplace::{PASSWORD, ask, sign_in, text};
use crate::support::sip::until;
use serde_json::json;

#[test]
fn streams_end_at_every_node() {
    let stand = Stand::new();
    let leader = stand.leader();
    let made = stand.ask(leader, "POST", "/v1/tokens", &json!({ "name": "shop", "role": "operator" })).json();
    let open = |at, path| {
        until("the token", || Some(Stream::open(stand.node(at), &text(&made["token"]), path)).filter(|s| s.status == 200))
    };
    let streams = [0, 1, 2].map(|at| (open(at, "tenants/1/events"), open(at, "wall/events")));
    assert_eq!(stand.ask((leader + 1) % 3, "DELETE", &format!("/v1/tokens/{}", text(&made["id"])), &json!({})).status, 200);
    for (events, wall) in streams {
        assert!(events.rest().contains("/problems/unauthorised"));
        assert!(wall.rest().contains("event: wall"));
    }
}

#[test]
fn a_new_cluster_is_ready_only_with_the_newest_routing_logic() {
    let stand = stand(2, 2);
    for at in 0..3 {
        stand.until(at, "the node to serve", |status| status["ready"] == true);
        for tenant in [1, 2] {
            assert_eq!(stand.get(at, &format!("/v1/tenants/{tenant}/metrics"))["version"], tidegate_core::SEM_VERSION);
        }
    }
}

#[test]
fn a_tenant_that_is_left_out_of_the_configuration_stays_in_its_cell_and_can_erase() {
    let mut stand = stand(2, 2);
    let token = std::fs::read_to_string(stand.token_file()).expect("a token");
    stand.until(0, "the node to serve", |status| status["ready"] == true);
    let made = post(stand.node(0), token.trim(), "tenants/2/contacts", json!({ "account": 1, "customer": "wei" }));
    assert_eq!(made.status, 201, "{}", made.text);
    let made = made.json();
    for at in 0..3 {
        stand.kill(at);
        let without = stand.configuration(at).replace(&tenant(2, "policy.toml"), "");
        std::fs::write(stand.directory(at).with_extension("toml"), without).expect("written");
    }
    stand.restart_all();
    for at in 0..3 {
        stand.until(at, "the node to serve", |status| status["ready"] == true);
        assert_eq!(stand.get(at, "/v1/tenants/2")["cell"], 2);
    }
    let erased = stand.ask(1, "POST", "/v1/tenants/2/customers/wei/erase", &json!({}));
    assert_eq!(erased.json()["conversations"], json!([made["conversation"]]), "{}", erased.text);
}

#[test]
fn a_node_that_was_down_accepts_no_token_until_it_has_caught_up() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let made = stand.ask(leader, "POST", "/v1/tokens", &json!({ "name": "leaver", "role": "admin" })).json();
    let desk = text(&stand.ask(leader, "POST", "/v1/tenants/1/seats/1/token", &json!({})).json()["token"]);
    let (late, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let status = |stand: &Stand| ask(stand.node(late), &text(&made["token"]), "GET", "tokens", json!(null)).status;
    until("the token", || (status(&stand) == 200).then_some(()));
    stand.kill(late);
    assert_eq!(stand.ask(leader, "DELETE", &format!("/v1/tokens/{}", text(&made["id"])), &json!({})).status, 200);
    stand.kill(leader);
    stand.kill(other);
    stand.restart(late);
    assert_eq!([status(&stand), sign_in(stand.node(late), "leaver", PASSWORD).status], [503, 503]);
    let of_desk = |path| ask(stand.node(late), &desk, "GET", path, json!(null)).status;
    assert_eq!([of_desk("desk/contacts"), of_desk("tenants/1/seats/1"), of_desk("desk/mailboxes")], [503; 3]);
    assert_eq!(ask(stand.node(late), &text(&made["token"]), "GET", "auth/me", json!(null)).status, 503);
    assert_eq!(stand.ask(late, "GET", "/v1/tenants/1/conversations", &json!(null)).status, 503);
    stand.restart(other);
    assert_eq!(until("an answer", || Some(status(&stand)).filter(|status| *status != 503)), 401);
}
