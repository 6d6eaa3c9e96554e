//! A provider whose files stop halfway: nobody waits for them for ever, and their places come back.

use crate::contract::providers::{ACCOUNT, ports};
use crate::contract::support::{Reference, TENANT};
use std::time::Duration;
use tidegate_channels::provider::media::CopyError;
use tidegate_channels::provider::{Account, Answer, Callback, Event, Intake, Peers, Provider, Rate, Received, Said, event, serve};
use tidegate_model::port::{BoxFuture, Delivery, FileFacts, Promise, PushAnswer};
use tidegate_model::{ConversationId, CustomerId};

/// One customer sends one picture.
struct Stalled {
    account: Account,
    peers: Peers,
}

impl Provider for Stalled {
    fn account(&self) -> &Account {
        &self.account
    }

    fn peers(&self) -> &Peers {
        &self.peers
    }

    fn receive(&self, _: &Callback<'_>) -> Received {
        Received::Answered(Answer::text("ok"))
    }

    fn copy(&self, _: ConversationId, _: &str) -> BoxFuture<Result<FileFacts, CopyError>> {
        Box::pin(std::future::pending())
    }

    fn promise(&self) -> Promise {
        Promise::AtMostOnce
    }

    fn rate(&self) -> Rate {
        Rate { per_second: 1, burst: 1 }
    }

    fn send(&self, _: Delivery) -> BoxFuture<PushAnswer> {
        Box::pin(async { PushAnswer::Unknown })
    }

    fn run(&self, intake: Intake) -> BoxFuture<()> {
        let said = Said::Media { key: "m".to_owned(), instead: "[image]".to_owned() };
        let (conversation, event) = (event::conversation(ACCOUNT, "wang"), event::id(ACCOUNT, "1"));
        let event = Event { conversation, event, customer: CustomerId::NONE, at_s: 0, name: None, said };
        Box::pin(async move { assert!(intake.take(event, Duration::from_secs(5)).await, "words stand for it in time") })
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_that_stops_halfway_gives_its_place_back() {
    let port = Reference::new();
    let account = Account { tenant: TENANT, account: ACCOUNT, name: "stalled".to_owned() };
    let (_routes, handle) = serve(vec![std::sync::Arc::new(Stalled { account, peers: Peers::default() })], ports(&port));
    let late = || handle.gauges().into_iter().find(|gauge| gauge.name == "provider_late_copies").map(|gauge| gauge.used);
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!((late(), handle.count("copies_late"), handle.count("copies_lost")), (Some(1), 1, 0));
    tokio::time::sleep(Duration::from_secs(3_600)).await;
    assert_eq!((late(), handle.count("copies_lost")), (Some(0), 1));
}
