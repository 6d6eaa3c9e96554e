//! A provider asks for a longer pause than the outbox allows: replies wait, keep their order, and failures are reported.

use crate::contract::providers::{ACCOUNT, delivery, ports};
use crate::contract::support::{Reference, TENANT};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::media::CopyError;
use tidegate_channels::provider::{
    Account, Answer, Callback, Event, Intake, Outward, Peers, Provider, Rate, Received, Said, event,
};
use tidegate_model::port::{BoxFuture, Delivery, FileFacts, Promise, PushAnswer, PushChannel, Undelivered};
use tidegate_model::{ConversationId, CustomerId, Millis};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

/// Answers by a script, and tells which reply it was given in which second. Its files never arrive.
pub struct Scripted {
    account: Account,
    peers: Peers,
    script: Mutex<VecDeque<PushAnswer>>,
    tried: mpsc::Sender<(u64, u64)>,
    started: Instant,
}

impl Provider for Scripted {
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

    /// One customer sends one picture.
    fn run(&self, intake: Intake) -> BoxFuture<()> {
        let said = Said::Media { key: "m".to_owned(), instead: "[image]".to_owned() };
        let (conversation, event) = (event::conversation(ACCOUNT, "wang"), event::id(ACCOUNT, "1"));
        let event = Event { conversation, event, customer: CustomerId::NONE, at_s: 0, name: None, said };
        Box::pin(async move { assert!(intake.take(event, Duration::from_secs(5)).await, "words stand for it in time") })
    }

    fn promise(&self) -> Promise {
        Promise::AtMostOnce
    }

    fn rate(&self) -> Rate {
        Rate { per_second: 100, burst: 100 }
    }

    fn send(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
        self.tried.try_send((delivery.effect.0, self.started.elapsed().as_secs())).expect("the test listens");
        Box::pin(std::future::ready(self.script.lock().pop_front().expect("scripted")))
    }
}

pub fn scripted(script: &[PushAnswer]) -> (Arc<Scripted>, mpsc::Receiver<(u64, u64)>) {
    let (tried, attempts) = mpsc::channel(16);
    let account = Account { tenant: TENANT, account: ACCOUNT, name: "scripted".to_owned() };
    let script = Mutex::new(script.iter().copied().collect());
    (Arc::new(Scripted { account, peers: Peers::default(), script, tried, started: Instant::now() }), attempts)
}

fn outward(port: &Reference, script: &[PushAnswer]) -> (Outward, mpsc::Receiver<(u64, u64)>) {
    let (provider, attempts) = scripted(script);
    (Outward::new(provider, ports(port)), attempts)
}

const fn later(seconds: u64) -> PushAnswer {
    PushAnswer::Later { after: Millis(seconds * 1_000) }
}

#[tokio::test(start_paused = true)]
async fn replies_wait_out_a_long_pause_in_order() {
    let port = Reference::new();
    let (outward, mut attempts) =
        outward(&port, &[later(90), later(30), PushAnswer::Sent, PushAnswer::Refused(Undelivered::Recipient)]);
    for effect in [1, 2] {
        assert_eq!(outward.deliver(delivery("wang", effect, "hi")).await, PushAnswer::Unknown);
    }
    for expected in [(1, 0), (1, 90), (1, 120), (2, 120)] {
        assert_eq!(attempts.recv().await, Some(expected));
    }
    let reported = port.until(|| port.trace().iter().any(|input| input.contains("Undelivered { n: 99, why: Recipient }")));
    timeout(Duration::from_secs(60), reported).await.expect("the second reply is reported");
    assert_eq!(port.trace().len(), 1, "the first arrived");
}

#[tokio::test(start_paused = true)]
async fn a_short_pause_is_the_outboxs_and_one_of_hours_is_a_refusal() {
    let (outward, _attempts) = outward(&Reference::new(), &[later(7), later(7_200)]);
    assert_eq!(outward.deliver(delivery("wang", 1, "hi")).await, later(7));
    assert_eq!(outward.deliver(delivery("wang", 1, "hi")).await, PushAnswer::Refused(Undelivered::Refused));
}

#[tokio::test(start_paused = true)]
async fn a_closed_account_sends_nothing_more() {
    let (outward, mut attempts) = outward(&Reference::new(), &[later(90), PushAnswer::Sent]);
    outward.deliver(delivery("wang", 1, "hi")).await;
    drop(outward);
    assert_eq!((attempts.recv().await, attempts.recv().await), (Some((1, 0)), None));
}

#[tokio::test(start_paused = true)]
async fn held_replies_outlast_a_restart_keep_their_order_and_are_sent_once() {
    let port = Reference::new();
    let reply = |effect| Delivery { n: port.writes(event::conversation(ACCOUNT, "wang"), "hi"), ..delivery("wang", effect, "hi") };
    let (first, _attempts) = outward(&port, &[later(90)]);
    for effect in [1, 2] {
        assert_eq!(first.deliver(reply(effect)).await, PushAnswer::Unknown);
    }
    drop(first);
    let (second, mut attempts) = outward(&port, &[PushAnswer::Sent; 3]);
    assert_eq!(second.deliver(reply(3)).await, PushAnswer::Unknown, "it waits behind them");
    for effect in [1, 2, 3] {
        assert_eq!(attempts.recv().await.map(|(effect, _)| effect), Some(effect));
    }
    drop(second);
    let (_third, mut attempts) = outward(&port, &[]);
    assert!(timeout(Duration::from_secs(7_200), attempts.recv()).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn a_reply_in_a_short_pause_and_those_behind_it_outlast_a_restart() {
    let (port, wang) = (Reference::new(), event::conversation(ACCOUNT, "wang"));
    let reply = |effect| Delivery { n: port.writes(wang, "hi"), ..delivery("wang", effect, "hi") };
    let (first, _attempts) = outward(&port, &[later(7), PushAnswer::Sent, later(20)]);
    let [sent, paused, behind] = [1, 2, 3].map(reply);
    assert_eq!([first.deliver(sent.clone()).await, first.deliver(sent).await], [later(7), PushAnswer::Sent]);
    assert_eq!(first.deliver(paused.clone()).await, later(20));
    drop(first);
    port.doubts(wang, paused.n);
    port.doubts(wang, behind.n);
    let (second, mut attempts) = outward(&port, &[PushAnswer::Sent; 3]);
    assert_eq!(second.deliver(reply(4)).await, PushAnswer::Unknown, "it waits behind them");
    let mut effects = Vec::new();
    while let Ok(Some((effect, _))) = timeout(Duration::from_secs(600), attempts.recv()).await {
        effects.push(effect);
    }
    assert!(matches!(effects[..], [2, own, 4] if own > 4), "{effects:?}");
}
