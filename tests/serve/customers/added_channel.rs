//! A channel that a program adds says who has written, and the directory knows them.

use super::ADMIN;
use crate::serve::campaigns::{Client, site_with};
use crate::support::sip::until;
use serde_json::{Value, json};
use tidegate_server::channel::{Channel, Check, Host, Running, Sender, Started};
use tidegate_server::{Account, Server};
use tokio::sync::watch;

#[derive(serde::Deserialize, serde::Serialize, schemars::JsonSchema)]
struct Settings {}

/// It hands its account and its host to the test.
struct Kiosk(watch::Sender<Option<(Account, Host)>>);
struct Idle;

impl Channel for Kiosk {
    const SECTION: &'static str = "kiosk";
    type Settings = Settings;
    type Config = ();

    fn check(&self, _: &Settings, _: &mut Check<'_>) -> Option<()> {
        Some(())
    }

    async fn start(&self, mut accounts: Vec<(Account, ())>, host: Host) -> Started {
        self.0.send_replace(accounts.pop().map(|(account, ())| (account, host)));
        Ok(Box::new(Idle))
    }
}

impl Running for Idle {
    fn stop(&self) {}
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_senders_are_listed_by_name_and_erased_by_what_it_knows_of_them() {
    let site = site_with("\n[[tenant.kiosk]]\nname = 'lobby'\naccount = 60\n");
    let (started, running) = watch::channel(None);
    let builder = Server::builder().channel(Kiosk(started)).config_file(site.path("tidegate.toml")).listen("127.0.0.1:0");
    let server = builder.start().await.expect("it starts");
    let (account, host) = running.borrow().clone().expect("its account");
    let senders = [
        ("%2B12125550170", Sender::new("kiosk", "1").named("Ann").known_as("+1 (212) 555-0170")),
        ("bo@example.com", Sender::new("kiosk", "2").named("Bo").known_as("Bo@Example.com")),
        ("union_id:u3", Sender::new("kiosk", "3").named("Cy").with_union_id("u3")),
        ("kiosk:4", Sender::new("kiosk", "4").named("Di")),
    ];
    let api = Client { address: server.base().replace("http://", ""), token: ADMIN.to_owned() };
    let mut conversations = Vec::new();
    for (_, sender) in &senders {
        conversations.push(host.message_from(&account, sender, b"1", b"Hello").await.expect("stored"));
    }
    let listed = until("the history", || Some(api.get("customers?scope=all")["customers"].take()).filter(|all| all[3].is_object()));
    assert_eq!(super::column(&listed, "name"), json!(["Di", "Cy", "Bo", "Ann"]));
    assert_eq!((&listed[3]["phones"], &listed[2]["emails"]), (&json!(["+12125550170"]), &json!(["bo@example.com"])));
    for ((path, _), conversation) in senders.iter().zip(conversations) {
        let erased: Value = api.ok("POST", &format!("customers/{path}/erase"), json!({}));
        assert_eq!(erased["conversations"], json!([format!("{:032x}", conversation.0)]), "{path}");
    }
    drop(host);
    server.drain().await.expect("it drains");
}
