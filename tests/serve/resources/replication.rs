//! Resources on three nodes.

use super::mechanism::{SECRET, files_with, signed_inbox};
use super::provider_accounts::wechat;
use crate::serve::cluster::stand::Stand;
use crate::serve::mail::{Smtp, WEI};
use crate::support::node::Answer;
use crate::support::sip::until;
use crate::voice::changes::call;
use crate::voice::phone::Phone;
use serde_json::{Value, json};
use std::net::SocketAddr;
use tidegate_harness::lease_ports;

#[tokio::test(flavor = "multi_thread")]
async fn a_name_goes_to_one_tenant_and_a_node_that_was_down_gets_secrets_and_files() {
    let mut stand = Stand::of_cells(2, "", &[]);
    let leader = stand.leader();
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    for tenant in 7..10 {
        assert_eq!(stand.ask(leader, "PUT", &format!("/v1/tenants/{tenant}"), &json!({ "size": "small" })).status, 201);
    }
    for at in 0..3 {
        until("the last tenant", || (stand.ask(at, "GET", "/v1/tenants/9/policy", &json!(null)).status == 200).then_some(()));
    }
    let mut statuses: Vec<_> = std::thread::scope(|scope| {
        let put = |at: usize| {
            let (address, path, admin) =
                (stand.node(at).address(), format!("/v1/tenants/{}/resources/inbox/wanted", 7 + at), &admin);
            scope.spawn(move || Answer::of(&address, "PUT", &path, admin, "application/json", r#"{"settings":{}}"#).status)
        };
        [0, 1, 2].map(put).into_iter().map(|put| put.join().expect("an answer")).collect()
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 409, 409]);

    stand.kill(leader);
    let (next, path) = (stand.leader(), "/v1/tenants/7/resources/inbox/acme");
    let mut inbox = signed_inbox();
    inbox["files"] = json!({ "large.txt": { "text": "0123456789".repeat(100_000) } });
    until("the write", || (stand.ask(3 - leader - next, "PUT", path, &inbox).status < 300).then_some(()));
    stand.restart(leader);
    stand.leader();
    until("the inbox on the node that was down", || {
        let read = stand.ask(leader, "GET", path, &json!(null));
        (read.status == 200 && read.json()["error"].is_null()).then_some(())
    });
    stand.node(leader).customer_of("acme").await;
    assert_eq!((0..3).flat_map(|at| files_with(&stand.directory(at), SECRET)).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn a_node_refuses_nobody_for_good_until_it_knows_the_accounts_that_were_created_without_it() {
    let ports = lease_ports(7);
    let address = |place: usize| SocketAddr::from(([127, 0, 0, 1], ports + place as u16));
    // Nothing is sent there, and nothing listens.
    let nowhere = address(6);
    let (mut stand, ()) = Stand::prepared(|files, _| {
        for (node, file) in files.iter().enumerate() {
            let (loopback, sip, smtp) = (super::mail::LOOPBACK, address(node), address(3 + node));
            let resources = format!("{loopback}sip.listen = '{sip}'\nsmtp.listen = '{smtp}'\n");
            std::fs::write(file, std::fs::read_to_string(file).expect("read") + &resources).expect("written");
        }
    });
    let leader = stand.leader();
    let (down, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let put = |stand: &Stand, name: &str, body: Value| {
        let answer = stand.ask(leader, "PUT", &format!("/v1/tenants/1/resources/{name}"), &body);
        assert_eq!(answer.status, 201, "{name}: {}", answer.text);
    };
    let line = |number: &str| json!({ "settings": { "numbers": [number], "trunk": [{ "addresses": ["127.0.0.1"] }] } });
    let mailbox = |name: &str| json!({ "settings": { "address": format!("{name}@shop.example"), "send": { "server": format!("smtp://{nowhere}") } } });
    let rcpt = |name: &str| {
        let mut smtp = Smtp::connect(&address(3 + down).to_string());
        smtp.say(&format!("MAIL FROM:<{WEI}>\r\n"));
        smtp.say(&format!("RCPT TO:<{name}@shop.example>\r\n"))[..3].to_owned()
    };
    // These open its listeners.
    put(&stand, "voice/first", line("15550100"));
    put(&stand, "email/first", mailbox("first"));
    until("both on the node", || {
        (stand.ask(down, "GET", "/v1/tenants/1/resources/email/first", &Value::Null).status == 200).then_some(())
    });
    stand.kill(down);
    put(&stand, "voice/second", line("15550101"));
    put(&stand, "email/second", mailbox("second"));
    put(&stand, "wechat/service", wechat(&format!("http://{nowhere}"), "a-secret-of-the-official-account"));
    stand.kill(other);
    stand.kill(leader);

    // Alone, it cannot catch up.
    stand.restart(down);
    let ring = |number: &str, host: &str| call(address(down), number, Phone::at(host, 0.0)).0;
    let post = |stand: &Stand, path: &str| stand.node(down).admin_request("POST", path, "", "", "").status;
    assert_eq!([ring("15550101", "127.0.0.1"), ring("15550101", "127.0.0.2")], [503, 503]);
    assert_eq!(rcpt("second"), "451");
    assert_eq!(post(&stand, "/v1/callbacks/service"), 503);

    stand.restart(leader);
    until("the node to catch up", || (post(&stand, "/v1/callbacks/nobody") == 404).then_some(()));
    assert_eq!([ring("15550102", "127.0.0.1"), ring("15550101", "127.0.0.2")], [404, 403]);
    assert_eq!([rcpt("second"), rcpt("nobody")], ["250", "550"]);
    until("the new line to answer", || (ring("15550101", "127.0.0.1") == 200).then_some(()));
}
