//! A tenant's whole life on three nodes, through the generated Python client, with real mail and SIP peers.

use crate::serve::ai::heard;
use crate::serve::clients::generate_python;
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::mail::{WEI, letter};
use crate::serve::resources::mail::at;
use crate::serve::resources::mechanism::files_with;
use crate::serve::resources::provider_accounts::wechat;
use crate::serve::talk::{meet, soon};
use crate::serve::tenancy::lifecycle::stores_with;
use crate::serve::wechat::{Platform, SECRETS, introduced};
use crate::support::mail::{MailServers, PASSWORD};
use crate::support::sip::{AGENT, CALLER, Listener, Program, SippCaller};
use crate::voice::changes::call;
use crate::voice::phone::Phone;
use serde_json::json;
use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use tidegate_channels::client::{Begin, DeskEvent};
use tidegate_harness::lease_ports;

/// The tables of a node's history with a row of the tenant.
fn tables_with(dir: &Path, tenant: u32) -> Vec<String> {
    let db = rusqlite::Connection::open(dir.join("history/history.sqlite")).expect("the database");
    let tables = "SELECT t.name FROM sqlite_master t, pragma_table_info(t.name) c WHERE t.type = 'table' AND c.name = 'tenant'";
    let mut tables = db.prepare(tables).expect("a query");
    let tables = tables.query_map([], |row| row.get::<_, String>(0)).expect("tables").flatten();
    tables.filter(|table| db.query_row(&format!("SELECT 1 FROM {table} WHERE tenant = ?1"), [tenant], |_| Ok(())).is_ok()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merchant_is_created_served_changed_and_deleted_beside_another_tenants_chat_and_call() {
    let site = Site::new();
    let Some(python) = generate_python(&site) else { return };
    let (servers, platform, ports) = (MailServers::start(), Platform::start(&[]), lease_ports(13));
    let sip = |node: usize| SocketAddr::from(([127, 0, 0, 1], ports + 10 + node as u16));
    let (mut stand, ()) = Stand::prepared(|files, _| {
        for (node, file) in files.iter().enumerate() {
            let resources =
                format!("\n[resources]\npublic_addresses = false\nnetworks = ['127.0.0.1']\nsip.listen = '{}'\n", sip(node));
            std::fs::write(file, std::fs::read_to_string(file).expect("read") + &resources).expect("written");
        }
    });
    let leader = stand.leader();
    let arguments = format!("-sn uas -i 127.0.0.1 -p {ports} -mp {} -cp {} -ci 127.0.0.1 -rtp_echo -nostdin", ports + 2, ports + 8);
    let _phone = Program::start(tempfile::tempdir().expect("a directory"), "sipp", &arguments);
    let (mut mailbox, mut neighbour) = (at(&servers), Phone::new(AGENT));
    (mailbox["settings"]["password_file"], mailbox["secrets"]["password"]) = (json!("password"), json!(PASSWORD));
    let mut peers = json!({
        "nodes": ([0, 1, 2].map(|node| stand.node(node).base())),
        "token": std::fs::read_to_string(stand.token_file()).expect("a token").trim(),
        "mailbox": mailbox, "wechat": wechat(&platform.address, SECRETS[0].1), "faq": include_str!("../../../examples/faq/shop.en.toml"),
        "phone": format!("sip:ada@127.0.0.1:{ports}"), "neighbour_phone": neighbour.uri(),
    });
    std::fs::write(site.path("merchant.py"), include_str!("../clients/merchant.py")).expect("written");
    // Importing the client takes seconds, so one process runs all steps. It ends with its input.
    let mut program = Command::new(python);
    program.arg("merchant.py").current_dir(site.path("")).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut program = program.spawn().expect("Python runs");
    let mut done = BufReader::new(program.stdout.take().expect("its output")).lines();
    let mut step = |peers: &serde_json::Value, name: &str| {
        std::fs::write(site.path("peers.json"), peers.to_string()).expect("written");
        writeln!(program.stdin.as_mut().expect("its input"), "{name}").expect("written");
        assert_eq!(done.next().and_then(Result::ok).as_deref(), Some(name));
    };
    step(&peers, "create");
    // Neither is on the node that will be down.
    let (mut other_page, mut other_desk) = (stand.node(leader).customer().await, stand.node((leader + 2) % 3).desk("Lin").await);
    meet(&mut other_page, &mut other_desk).await;
    let (stop_chat, mut is_stopped) = tokio::sync::oneshot::channel::<()>();
    let other_chat = tokio::spawn(async move {
        for n in 0.. {
            let (is_last, text) = (is_stopped.try_recv().is_ok(), format!("Still here {n}"));
            soon("a message", other_page.send_text(&text)).await;
            while !matches!(soon("an item", other_desk.next_event()).await, DeskEvent::Item(item) if item.text == text) {}
            if is_last {
                return;
            }
            // Paces: the other tenant's customer.
            tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        }
    });
    let (status, mut other_caller) = call(sip(leader), "15550199", Phone::new(CALLER));
    assert_eq!(status, 200);
    neighbour.answers();

    introduced(&platform, stand.node(1)).await;
    for (round, price) in [(1, "30 pounds"), (2, "45 pounds")] {
        let mut page = stand.node(0).customer_of("acme").await;
        soon("begin", page.begin(&Begin::default())).await;
        step(&peers, "answer");
        assert_eq!(heard(&mut page).await.text, "On its way");
        servers.put(
            round,
            letter(WEI, &format!("m{round}"), &[&format!("Subject: Order {round}")], "Where is it?").as_bytes(),
            false,
        );
        step(&peers, "answer");
        let reply = servers.read(WEI, round).to_string();
        assert!(reply.contains("On its way") && reply.contains("Yours, Acme") == (round == 2), "{reply}");
        assert!(platform.say(&format!("wang{round}"), "订单到哪了").await);
        step(&peers, "answer");
        platform.shows(&format!("wang{round}"), "On its way").await;
        let mut page = stand.node(2).customer_of("acme-bot").await;
        soon("a question", page.send_text("Is shipping free?")).await;
        while !heard(&mut page).await.text.contains(price) {}
        if round == 1 {
            let caller = SippCaller::call(&sip(2).to_string(), '1');
            // The agent's phone echoes.
            caller.audio.hears(&[CALLER]);
            step(&peers, "change");
            caller.audio.hears(&[CALLER]);
            step(&peers, "end");
            caller.ends_well();
        }
    }
    assert_eq!(call(sip(0), "15550100", Phone::new(0.0)).0, 404);
    step(&peers, "remove");
    assert_eq!(stand.node(0).admin_request("POST", "/v1/callbacks/service", "", "", "").status, 404);
    step(&peers, "again");

    let down = (leader + 1) % 3;
    stand.kill(down);
    assert!(!tables_with(&stand.directory(down), 7).is_empty() && !stores_with(&stand.directory(down), 7).is_empty());
    let nodes = std::mem::replace(&mut peers["nodes"], json!([stand.node(leader).base()]));
    step(&peers, "delete");
    stand.restart(down);
    peers["nodes"] = nodes;
    step(&peers, "deleted");
    assert!(program.wait().expect("it ends").success());

    other_caller.hears(&[AGENT]);
    neighbour.hears(&[CALLER]);
    stop_chat.send(()).expect("the chat goes on");
    other_chat.await.expect("every message reached the desk");
    other_caller.hangs_up();
    (0..3).for_each(|node| stand.kill(node));
    for dir in (0..3).map(|node| stand.directory(node)) {
        assert_eq!([stores_with(&dir, 7), tables_with(&dir, 7)].concat(), [""; 0], "{}", dir.display());
        for secret in [PASSWORD, SECRETS[0].1.trim()] {
            assert_eq!(files_with(&dir, secret), [""; 0]);
        }
    }
}
