//! A call's record and its SIP trace, read at other nodes than the call's.

use super::stand::Stand;
use crate::support::sip::until;
use crate::voice::phone::Phone;
use crate::voice::{dial, line};
use serde_json::{Value, json};

const TRACE: &str = "/v1/tenants/1/sip-trace";

#[test]
fn any_node_has_the_record_and_the_full_trace_of_a_call_on_another() {
    let stand = Stand::with(&line("", ""), &[]);
    stand.leader();
    until("a trace on all nodes", || {
        stand.ask(0, "PUT", TRACE, &json!({ "line": "hotline" }));
        (0..3)
            .map(|at| stand.get(at, TRACE))
            .all(|trace| trace["settings"].is_object() && trace["missing_nodes"] == json!([]))
            .then_some(())
    });
    let (mut caller, _) =
        until("a call", || Some(dial(stand.node(1), Phone::new(0.0), "")).filter(|(_, answer)| answer.status() == 200));
    for _ in 0..160 {
        caller.ask("OPTIONS", &format!("Subject: {}\r\n", "x".repeat(3_000)), "");
    }
    caller.hangs_up();
    for at in 0..3 {
        let trace = stand.get(at, TRACE);
        assert!(
            trace["dropped"].as_u64() > Some(0) && trace["messages"].to_string().contains("BYE sip:"),
            "{}",
            trace["missing_nodes"]
        );
        until("the record", || {
            (stand.get(at, "/v1/tenants/1/calls?cause=customer")["calls"][0]["call_id"] == caller.call_id).then_some(())
        });
    }
    assert_eq!(stand.ask(2, "DELETE", TRACE, &Value::Null).status, 204);
    assert_eq!(stand.get(1, TRACE)["settings"], Value::Null);
}
