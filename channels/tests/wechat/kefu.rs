//! WeCom's customer service against the platform's rules: many bells and few pulls, lost bells, old ones, and colleagues in WeCom.

use super::support::{Stand, sealed, soon};
use crate::contract::providers::{ACCOUNT, Kept, NOW_S, delivery, heard, kefu, ports};
use crate::contract::support::{Reference, TENANT};
use axum::http::{HeaderMap, Method};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::{Account, Callback, Provider, Received};
use tidegate_channels::wechat::{Bells, Kefu, KefuConfig};
use tidegate_model::port::{BoxFuture, NoteError, Notes, PushAnswer, Undelivered};
use tidegate_model::{AccountId, TenantId};
use tokio::sync::Semaphore;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_storm_of_bells_costs_few_pulls_and_loses_nothing() {
    let stand = Stand::kefu(|_| {}).await;
    let texts: Vec<String> = (0..400).map(|n| format!("{n:03}")).collect();
    let said = futures_util::future::join_all(texts.iter().map(|text| stand.platform.say("wm1", text))).await;
    assert!(said.iter().all(|acknowledged| *acknowledged));
    soon("everything", stand.port.until(|| heard(&stand.port, "wm1").len() == texts.len())).await;
    let mut logged = heard(&stand.port, "wm1");
    logged.sort();
    assert_eq!(logged, texts, "each once");
    let pulls = stand.platform.world().pulls;
    println!("{} bells, {pulls} pages", texts.len());
    assert!(pulls < 200, "{pulls} pages for 400 bells");
}

#[tokio::test]
async fn a_lost_bell_costs_delay_only_and_an_old_one_is_no_harm() {
    let stand = Stand::kefu(|config| config.poll = Duration::from_millis(50)).await;
    let outside = "http://127.0.0.1:9/nobody".to_owned();
    stand.platform.call_back_at(outside);
    let said = stand.platform.say("wm1", "听得到吗");
    // Nobody hears the bell; the timer pulls.
    let (acknowledged, ()) = tokio::join!(said, stand.hears("wm1", &["听得到吗"]));
    assert!(!acknowledged);
    // A bell whose token the platform does not know (any more).
    let ring = "<xml><Event>kf_msg_or_event</Event><Token>old</Token></xml>";
    assert_eq!(stand.rim.push(ring).await, 200);
    let pulls = stand.platform.world().pulls;
    soon("a pull after it", stand.platform.until(|world| world.pulls > pulls + 1)).await;
}

#[tokio::test]
async fn who_comes_is_greeted_once_and_sessions_are_ours() {
    let stand = Stand::kefu(|_| {}).await;
    assert!(stand.platform.act("wm1", "enter_session", "").await);
    soon("the welcome", stand.platform.until(|world| !world.phone("wm1", 0).is_empty())).await;
    assert_eq!(stand.phone("wm1"), ["您好"]);
    assert!(stand.platform.say("wm1", "退货").await);
    stand.hears("wm1", &["退货"]).await;
    assert_eq!(stand.answer("wm1", "好的").await, PushAnswer::Sent);
    assert_eq!(stand.phone("wm1"), ["您好", "好的"]);
}

/// An agent takes the customer in WeCom itself: he has one owner, whoever learns of it first.
#[tokio::test]
async fn a_session_taken_over_in_wecom_leaves_the_router() {
    let stand = Stand::kefu(|_| {}).await;
    for customer in ["wm1", "wm2"] {
        assert!(stand.platform.say(customer, "在吗").await);
        stand.hears(customer, &["在吗"]).await;
    }
    // Told by the platform.
    assert!(stand.platform.take_over("wm1").await);
    soon("the first contact's end", stand.port.until(|| stand.port.has_left(stand.conversation("wm1")))).await;
    assert!(stand.platform.say("wm1", "还在吗").await);
    // Found out by sending: the bell has not rung yet.
    stand.platform.world().take_over("wm2");
    assert_eq!(stand.answer("wm2", "在的").await, PushAnswer::Refused(Undelivered::Recipient));
    assert!(stand.port.has_left(stand.conversation("wm2")));
    assert_eq!(heard(&stand.port, "wm1"), ["在吗"], "what he says now is for his agent in WeCom");
    assert!(stand.phone("wm2").is_empty());
}

/// Nobody is told when a session lapses.
#[tokio::test]
async fn whoever_was_taken_over_is_heard_again_when_that_session_is_gone() {
    let stand = Stand::kefu(|_| {}).await;
    assert!(stand.platform.take_over("wm1").await);
    for (after_s, text) in [(100, "仍归同事"), (172_900, "还有一件事")] {
        stand.clocks([after_s; 2]);
        if after_s > 172_800 {
            stand.platform.world().end("wm1");
        }
        assert!(stand.platform.say("wm1", text).await);
        stand.settles().await;
    }
    assert_eq!(heard(&stand.port, "wm1"), ["还有一件事"]);
    assert_eq!(stand.answer("wm1", "请讲").await, PushAnswer::Sent);
}

#[tokio::test]
async fn a_session_that_an_agent_takes_a_moment_before_us_is_his() {
    let stand = Stand::kefu(|_| {}).await;
    stand.platform.world().is_raced = true;
    assert!(stand.platform.say("wm1", "在吗").await);
    soon("the race", stand.platform.until(|world| !world.is_raced)).await;
    stand.settles().await;
    assert!(heard(&stand.port, "wm1").is_empty());
}

#[tokio::test]
async fn first_and_last_words_go_within_twenty_seconds_or_not_at_all() {
    let stand = Stand::kefu(|_| {}).await;
    // The platform would still take it: only the node's own count holds it back.
    stand.clocks([0, 20]);
    assert!(stand.platform.act("wm1", "enter_session", "").await && stand.platform.end("wm1").await);
    stand.settles().await;
    stand.clocks([0, 19]);
    assert!(stand.platform.end("wm2").await);
    soon("the farewell", stand.platform.until(|world| !world.phone("wm2", 0).is_empty())).await;
    assert_eq!((stand.phone("wm1"), stand.phone("wm2")), (vec![], vec!["再见".to_owned()]));
}

#[tokio::test]
async fn clocks_that_differ_by_minutes_lose_nothing() {
    for clocks in [[240, 0], [0, 240]] {
        let stand = Stand::kefu(|_| {}).await;
        stand.clocks(clocks);
        assert!(stand.platform.say("wm1", "在吗").await);
        stand.hears("wm1", &["在吗"]).await;
        assert_eq!(stand.answer("wm1", "在的").await, PushAnswer::Sent, "{clocks:?}");
    }
}

#[tokio::test]
async fn a_cursor_that_leads_back_is_not_followed() {
    let stand = Stand::kefu(|config| config.poll = Duration::from_millis(20)).await;
    let pulled_from = async || {
        let pulls = stand.platform.world().pulls;
        soon("two pulls", stand.platform.until(|world| world.pulls > pulls + 1)).await;
        stand.platform.world().pulled_by["cursor"].as_str().expect("a cursor").to_owned()
    };
    let mut cursors = Vec::new();
    for texts in [&["一"][..], &["一", "二"]] {
        assert!(stand.platform.say("wm1", texts[texts.len() - 1]).await);
        stand.hears("wm1", texts).await;
        cursors.push(pulled_from().await);
    }
    let accepted = stand.port.trace().len();
    stand.platform.world().leads_back = Some(cursors[0].clone());
    assert_eq!([pulled_from().await, pulled_from().await], [cursors[1].clone(), cursors[1].clone()]);
    assert_eq!(stand.port.trace().len(), accepted, "nothing came again");
}

#[tokio::test]
async fn a_bells_token_is_used_for_ten_minutes() {
    let stand = Stand::kefu(|config| config.poll = Duration::from_millis(20)).await;
    assert!(stand.platform.say("wm1", "在吗").await);
    stand.clocks([599; 2]);
    let pulls = stand.platform.world().pulls;
    soon("pulls by the token", stand.platform.until(|world| world.pulls > pulls + 2 && world.pulled_by["token"].is_string())).await;
    // The platform would still take it.
    stand.clocks([599, 600]);
    soon("a pull without it", stand.platform.until(|world| world.pulled_by["token"].is_null())).await;
}

#[tokio::test]
async fn files_go_both_ways() {
    assert_eq!(Stand::kefu(|_| {}).await.returns_a_picture("wm1").await, ["[image] image/png, 18 bytes"]);
}

/// Another company's account would be given a token that is none of its own, and pull at the slow rate.
#[tokio::test]
async fn a_bell_rings_for_its_own_company_and_tenant_alone() {
    let (ports, bells) = (ports(&Reference::new()), Bells::default());
    let other = TenantId(TENANT.0 + 1);
    let all = [(TENANT, 21, "ours"), (TENANT, 22, "ours"), (TENANT, 23, "theirs"), (other, 24, "ours")];
    let accounts = all.map(|(tenant, number, corp_id)| {
        let usual = kefu("http://127.0.0.1:9");
        let account = Account { tenant, account: AccountId(number), ..usual.account.clone() };
        let config = KefuConfig { account, corp_id: corp_id.to_owned(), open_kfid: format!("wk{number}"), ..usual };
        Kefu::new(config, ports.clone(), bells.clone())
    });
    let (none, second, both) = ([false; 4], [false, true, false, false], [true, true, false, false]);
    for (named, expected) in [("wk23", none), ("wk24", none), ("wk22", second), ("", both)] {
        assert!(ring(&accounts[0], &format!("<OpenKfId>{named}</OpenKfId>")).await);
        for ((tenant, number, _), expected) in all.into_iter().zip(expected) {
            let note = ports.notes.read(tenant, AccountId(number)).await.expect("read");
            assert_eq!(note.is_some(), expected, "{named:?} at {number}");
        }
    }
}

/// A bell at an account's door; it is kept when what comes back has been awaited.
fn ring(account: &Kefu, more: &str) -> BoxFuture<bool> {
    let (query, body) = sealed(format!("<xml><Event>kf_msg_or_event</Event><Token>bell</Token>{more}</xml>").as_bytes(), NOW_S);
    let (headers, body) = (HeaderMap::new(), body.as_bytes());
    let call = Callback { method: &Method::POST, path: "/", query: &query, headers: &headers, body, now_s: NOW_S };
    let Received::Taken { kept: Some(kept), .. } = account.receive(&call) else { panic!("a bell is kept") };
    kept
}

impl Stand<Kefu> {
    /// Waits until all that lies at the platform has been handed over. Customers of one page go side by side, so it takes two pages.
    pub async fn settles(&self) {
        for _ in 0..2 {
            let before = heard(&self.port, "witness").len();
            assert!(self.platform.say("witness", "x").await);
            soon("a witness", self.port.until(|| heard(&self.port, "witness").len() > before)).await;
        }
    }
}

/// The platform took a message, and finds a minute later that nobody got it.
#[tokio::test]
async fn a_message_that_fails_later_is_named_to_the_agent() {
    let stand = Stand::kefu(|_| {}).await;
    assert!(stand.platform.say("wm1", "在吗").await);
    stand.hears("wm1", &["在吗"]).await;
    assert_eq!(stand.account.send(delivery("wm1", 1, "在的")).await, PushAnswer::Sent);
    assert!(stand.platform.fail_last("wm1", 10).await);
    let told = || stand.port.trace().iter().any(|said| said.contains("Undelivered { n: 99, why: Recipient }"));
    soon("the message's number", stand.port.until(told)).await;
    assert_eq!(heard(&stand.port, "wm1"), ["在吗"], "it is no word of his");
}

/// Notes on a disk that takes its time with the first read.
#[derive(Clone)]
struct Slow(Arc<Kept>, Arc<Semaphore>);

impl Notes for Slow {
    fn read(&self, tenant: TenantId, account: AccountId) -> BoxFuture<Result<Option<Vec<u8>>, NoteError>> {
        let this = self.clone();
        Box::pin(async move {
            let _turn = this.1.acquire().await;
            this.0.read(tenant, account).await
        })
    }

    fn keep(&self, tenant: TenantId, account: AccountId, note: Vec<u8>) -> BoxFuture<Result<(), NoteError>> {
        self.0.keep(tenant, account, note)
    }
}

/// Everything since the last three days would come again.
#[tokio::test]
async fn a_bell_that_rings_before_the_cursor_is_read_does_not_cost_it() {
    let notes = Slow(Arc::default(), Arc::new(Semaphore::new(0)));
    let before = br#"{"cursor":"c7","token":"","rang_s":0}"#.to_vec();
    notes.keep(TENANT, ACCOUNT, before).await.expect("kept");
    let mut ports = ports(&Reference::new());
    ports.notes = Arc::new(notes.clone());
    let account = Kefu::new(kefu("http://127.0.0.1:9"), ports, Bells::default());
    let mut kept = ring(&account, "");
    let is_early = futures_util::poll!(&mut kept).is_ready();
    notes.1.add_permits(1);
    assert!(is_early || kept.await);
    let note = notes.0.read(TENANT, ACCOUNT).await.expect("read").expect("a note");
    assert_eq!(
        String::from_utf8_lossy(&note),
        format!(r#"{{"cursor":"c7","token":"bell","rang_s":{NOW_S},"open_kfid":"wkcontract"}}"#)
    );
}
