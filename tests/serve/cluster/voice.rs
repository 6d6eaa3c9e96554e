//! Calls and three nodes: a call stays on its node, whoever leads and wherever its agent's desk is.

use super::stand::Stand;
use crate::serve::mail::rows;
use crate::serve::talk::soon;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, until};
use crate::voice::phone::Phone;
use crate::voice::{carrier, dial, line, metric, phones, story};
use serde_json::json;
use tidegate_channels::client::DeskEvent;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_outlives_the_leader_and_the_leaders_waiting_caller_is_called_back() {
    let (mut agent, mut customer) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let mut stand = Stand::with(&line("weight = 3\ndial = ['+1555*']", &(carrier(&customer) + &phones(&[agent.uri()]))), &[]);
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let call = |stand: &Stand, at| {
        until("a call", || Some(dial(stand.node(at), Phone::new(CALLER), "")).filter(|(_, answer)| answer.status() == 200)).0
    };
    let mut desk = stand.node(third).desk("Lin").await;
    let mut caller = call(&stand, second);
    agent.answers();
    caller.hears(&[AGENT]);
    let _cut = call(&stand, leader);
    let contacts = |stand: &Stand| rows(|path| stand.get(third, path), "contacts", "contacts");
    let before = until("both contacts", || Some(contacts(&stand)).filter(|all| all.len() == 2));
    stand.kill(leader);
    caller.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    let [talking, waiting] = [0, 1].map(|at| before[at]["conversation"].as_str().expect("an id"));
    let told = |conversation: &str| {
        story(&rows(|path| stand.get(third, path), &format!("conversations/{conversation}/messages"), "items"))
    };
    until("the callback", || (told(waiting)[3..] == ["callback_asked", "ended failed"]).then_some(()));
    assert_eq!(contacts(&stand)[1]["waiting_since_ms"], before[1]["waiting_since_ms"].as_u64().expect("a time"));
    // The desk's node passes the command on.
    let token = stand.node(third).line["agents"][0]["token"].as_str().expect("a token");
    let command = |action: &str| {
        let body = json!({ "action": action }).to_string();
        stand.node(third).admin_request("POST", &format!("/v1/desk/calls/{talking}"), token, "application/json", &body)
    };
    assert_eq!(command("hold").status, 200);
    caller.hears_music();
    command("merge").problem(409, "unfit");
    assert_eq!(command("hang_up").status, 200);
    caller.is_hung_up_on();
    agent.is_hung_up_on();
    loop {
        match soon("the callback's offer", desk.next_event()).await {
            DeskEvent::WrapUp { claim, .. } => drop(desk.wrap_up(&claim, "sold").await),
            DeskEvent::Offered(offer) if offer.conversation == waiting => {
                let _ = soon("accept", desk.accept(&offer.offer)).await;
                break;
            }
            _ => {}
        }
    }
    agent.answers();
    customer.answers();
    customer.hears(&[AGENT]);
    customer.hangs_up();
    agent.is_hung_up_on();
    until("the end", || contacts(&stand).is_empty().then_some(()));
    assert_eq!(metric(&stand.metrics(third), "tidegate_contacts_exited_total{tenant=\"1\",exit=\"served\""), 2);
    assert_eq!(metric(&stand.metrics(third), "tidegate_contacts_offered_total"), 2);
}

mod nightly {
    use super::*;
    use crate::serve::campaigns::Client;
    use crate::voice::speech::{says, service};

    #[tokio::test(flavor = "multi_thread")]
    async fn an_opt_out_outlives_a_call_that_ends_without_a_majority() {
        let ((url, _), mut customer, number) = (service().await, Phone::new(0.0), "+12125550101");
        let tables =
            format!("[tenant.voice.speech]\nurl = '{url}'\nkey_file = 'speech.key'\ntimeout_s = 60\n{}", carrier(&customer));
        let mut stand = Stand::with(&line("weight = 3\ndial = ['+1*']", &tables), &[("speech.key", "a-key")]);
        // A new cluster may answer 503 before its store takes writes. This write can be repeated.
        let write = || stand.ask(0, "POST", "/v1/tenants/1/do-not-call", &json!({ "addresses": ["+12125550199"] }));
        until("the store", || (write().status < 300).then_some(()));
        let leader = stand.leader();
        let others = [(leader + 1) % 3, (leader + 2) % 3];
        let token = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
        let api = Client { address: stand.node(leader).address(), token };
        let call = json!({ "message": { "text": "Hello." }, "number": "7" });
        let rules = json!({ "hours": { "mon-sun": "00:00-24:00" } });
        let settings = json!({ "name": "May", "account": "hotline", "mode": "message", "call": call, "rules": rules });
        api.act(&api.create(settings, json!([{ "addresses": [number] }])), "start");
        customer.answers();
        customer.hears(&[COLLEAGUE]);
        others.iter().for_each(|at| stand.kill(*at));
        says(&customer, 700.0);
        until("the last word", || customer.audio.wire().speech.is_empty().then_some(()));
        customer.hangs_up();
        until("the call's end", || {
            (metric(&stand.metrics(leader), "tidegate_queue_length{queue=\"voice_calls\"") == 0).then_some(())
        });
        others.iter().for_each(|at| stand.restart(*at));
        let check = || api.ask("POST", "do-not-call/check", json!({ "address": number }));
        until("the entry", || (check().json()["listed"] == true).then_some(()));
    }

    #[test]
    fn a_voicemail_and_its_call_record_outlive_a_node_that_never_returns() {
        let mut stand = Stand::with(&line("weight = 3\nroute.'*'.voicemail = true\nvoicemail = {}", ""), &[]);
        let leader = stand.leader();
        let others = [(leader + 1) % 3, (leader + 2) % 3];
        let (caller, _) =
            until("a call", || Some(dial(stand.node(leader), Phone::new(CALLER), "")).filter(|(_, answer)| answer.status() == 200));
        let drafts = |stand: &Stand| others.iter().map(|at| crate::voice::recordings::drafts(&stand.directory(*at))).sum::<usize>();
        // Each has one for the call record.
        until("audio on another node", || (drafts(&stand) > 2).then_some(()));
        stand.kill(leader);
        let list = |path: &str, key: &str| rows(|path| stand.get(others[0], path), path, key);
        let contact = until("the message", || list("contacts", "contacts").pop().filter(|contact| contact["state"] == "waiting"));
        let items = list(&format!("conversations/{}/messages", contact["conversation"].as_str().expect("an id")), "items");
        assert_eq!(story(&items)[1..4], ["began", "voicemail", "queued"]);
        assert!(items[2]["file"]["bytes"].as_u64() > Some(8_000), "{items:?}");
        let record = until("the call record", || stand.get(others[0], "/v1/tenants/1/calls")["calls"].get(0).cloned());
        assert_eq!(json!([record["direction"], record["from"], record["cause"]]), json!(["inbound", "+15550123", "lost"]));
        assert_eq!(json!([record["to"], record["trunk"], record["call_id"]]), json!(["15550100", "trunk1", caller.call_id]));
        until("the drafts' removal", || (drafts(&stand) == 0).then_some(()));
    }
}
