//! Quotas, retention and review rules that change while the node runs.

use super::ADMIN;
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::{Node, signal};
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};

const QUOTAS: &str = "~/resources/quotas/default";

fn metrics(node: &Node) -> String {
    node.admin_request("GET", "/metrics", ADMIN, "", "").text
}

#[tokio::test]
async fn quotas_hold_at_once_and_only_the_nodes_administrator_sets_them() {
    let site = Site::new();
    let node = site.start();
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    meet(&mut page, &mut desk).await;
    let quotas = json!({ "settings": { "files_mib": 1, "web_sessions_per_second": 1, "drills": true } });
    let own = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "shop", "role": "admin", "tenant": 1 }))["token"]);
    assert_eq!(ask(&node, &own, "PUT", QUOTAS, quotas.clone()).status, 403);
    let wrong = ask(&node, ADMIN, "PUT", QUOTAS, json!({ "settings": { "admission_weight": 0 } }));
    assert_eq!(wrong.problem(422, "invalid-resource")["errors"][0]["field"], "/settings/admission_weight");

    for is_limited in [true, false] {
        if is_limited {
            ok(&node, ADMIN, "PUT", QUOTAS, quotas.clone());
        } else {
            ok(&node, ADMIN, "DELETE", QUOTAS, Value::Null);
        }
        assert_eq!(get(&node, ADMIN, "~/metrics")["drills"], is_limited);
        let upload = page.upload("long.txt", "text/plain", vec![b'a'; 1 << 20]).await;
        assert_eq!(upload.is_err(), is_limited, "{upload:?}");
        let is_refused = (0..50).any(|_| ask(&node, "", "POST", "web/sessions", json!({ "inbox": "shop" })).status == 429);
        assert_eq!(is_refused, is_limited);
    }
    soon("a small file", page.upload("short.txt", "text/plain", b"a".to_vec())).await;
}

#[tokio::test]
async fn admission_control_knows_a_tenant_that_was_made_over_the_api() {
    let site = Site::new();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "tenants/7", json!({}));
    ok(&node, ADMIN, "PUT", "tenants/7/resources/inbox/acme", json!({ "settings": {} }));
    node.customer_of("acme").await;
    assert!(metrics(&node).contains(r#"tidegate_admission_admitted_total{tenant="7"} 1"#));
    ok(&node, ADMIN, "DELETE", "tenants/7", Value::Null);
    until("its share to go", || (!metrics(&node).contains(r#"tidegate_admission_admitted_total{tenant="7"}"#)).then_some(()));
}

#[test]
fn the_files_quotas_are_checked_and_reloaded() {
    let site = Site::new();
    let node = site.start();
    site.edit("tidegate.toml", "id = 1", "id = 1\nquotas = { drills = true, files_mib = 20 }");
    signal("HUP", &node.pid());
    until("the reload", || (get(&node, ADMIN, "~/metrics")["drills"] == true).then_some(()));
    ask(&node, ADMIN, "PUT", QUOTAS, json!({ "settings": {} })).problem(409, "declared-in-file");
    site.edit("tidegate.toml", "files_mib = 20 }", "files_mib = 0, admission_weight = 2 }\nadmission_weight = 3");
    let faults = ["tenant.quotas.files_mib: must be 1 to", "tenant.quotas.admission_weight: is also set"];
    tidegate(["config", "check", site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(3, &faults);
}

#[test]
fn retention_cannot_touch_the_audit_log_or_contradict_itself() {
    let site = Site::new();
    let node = site.start();
    for (settings, field) in [
        (json!({ "audit_days": 1 }), "/settings/audit_days"),
        (json!({ "messages_days": 90, "records_days": 30 }), "/settings/messages_days"),
    ] {
        let refused = ask(&node, ADMIN, "PUT", "~/resources/retention/default", json!({ "settings": settings }));
        assert_eq!(refused.problem(422, "invalid-resource")["errors"][0]["field"], field);
    }
}

#[tokio::test]
async fn review_rules_apply_to_a_conversation_in_progress() {
    let site = Site::new();
    let node = site.start();
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    let put = |rules: &str| {
        let body = json!({ "settings": { "rules": "rules.toml" }, "files": { "rules.toml": { "text": rules } } });
        ask(&node, ADMIN, "PUT", "~/resources/review/default", body)
    };
    assert_eq!(put("[[rule]]\nname = 3").problem(422, "invalid-resource")["errors"][0]["field"], "/settings/rules");
    for phrase in ["password", "promise"] {
        let rules = format!("[[rule]]\nname = '{phrase}'\nseverity = 'major'\nforbid = {{ by = 'agent', phrases = ['{phrase}'] }}");
        assert!(put(&rules).status < 300);
        soon("a message", desk.send_text(&claim.claim, &format!("Your {phrase}"))).await;
        let items = || get(&node, ADMIN, &format!("~/conversations/{}/messages", page.conversation()))["items"].take();
        until("an alert", || items().as_array()?.iter().any(|item| item["rule"] == phrase).then_some(()));
    }
}
