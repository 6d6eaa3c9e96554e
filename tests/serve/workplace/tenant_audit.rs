//! A tenant's own part of the audit log.

use super::{ask, get, join, new_tenant, ok, text};
use crate::serve::configured::Site;
use serde_json::{Value, json};

#[test]
fn an_administrator_reads_their_tenants_audit_and_nothing_else() {
    let site = Site::new();
    let node = site.start();
    let (own, other) = (new_tenant(&node, 7), new_tenant(&node, 77));
    let viewer = join(&node, "vic", json!({ "role": "viewer", "tenant": 7 }));
    for login in ["ann", "ben", "cat"] {
        ok(&node, &own, "PUT", &format!("users/{login}"), json!({ "role": "viewer", "tenant": 7 }));
    }
    ok(&node, &other, "PUT", "tenants/77/users/hidden", json!({ "role": "viewer" }));
    ask(&node, &other, "GET", "tenants/7/audit", Value::Null).problem(404, "unknown-tenant");
    ask(&node, &viewer, "GET", "tenants/7/audit", Value::Null).problem(403, "forbidden");
    for query in ["limit=0", "before=x", "outcome=good", "from_ms=-1"] {
        ask(&node, &own, "GET", &format!("tenants/7/audit?{query}"), Value::Null).problem(400, "bad-parameter");
    }
    let page = |query: &str| get(&node, &own, &format!("tenants/7/audit?{query}"));
    let column = |page: &Value, pointer: &str| -> Vec<String> {
        page["records"].as_array().expect("records").iter().map(|one| text(one.pointer(pointer).expect(pointer))).collect()
    };

    let all = page("");
    let mut actors = column(&all, "/actor/name");
    actors.sort();
    actors.dedup();
    assert_eq!((actors, &all["next"]), (["", "owner-7", "user:vic"].map(String::from).to_vec(), &Value::Null));
    assert!(!["hidden", "/77", "\"hash\"", "token.create", "left_out"].iter().any(|word| all.to_string().contains(word)), "{all}");
    let oldest = all["records"].as_array().and_then(|records| records.last()).expect("the tenant's creation");
    assert_eq!(oldest["actor"], json!({ "name": "", "role": "outside", "token": "", "from": "" }));

    let first = page("action=user.write&outcome=asked&limit=2");
    let second = page(&format!("action=user.write&outcome=asked&limit=2&before={}", text(&first["next"])));
    assert_eq!(column(&first, "/details/path"), ["/v1/users/cat", "/v1/users/ben"]);
    assert_eq!((column(&second, "/details/path"), &second["next"]), (vec!["/v1/users/ann".to_owned()], &Value::Null));
    assert_eq!(column(&page("actor=user:vic&action=person"), "/outcome"), ["done", "asked"]);
    assert_eq!(column(&page("outcome=refused&actor=user:vic"), "/action"), ["tenant_audit.read"]);
    for query in ["actor=ops", &format!("to_ms={}", oldest["at_ms"]), "from_ms=9000000000000"] {
        assert_eq!(page(query)["records"], json!([]), "{query}");
    }
}
