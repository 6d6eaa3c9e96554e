//! An official account against the platform's rules: one token for a burst, answers counted and cut, files copied at receipt.

use super::support::{Stand, sealed, soon};
use crate::contract::providers::{ID, NOW_S, key};
use crate::contract::support::TENANT;
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::standin::{Mode, Standin};
use tidegate_model::SeatId;
use tidegate_model::port::{PushAnswer, SeatPort, Undelivered};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_taken_back_in_a_burst_costs_one_refresh() {
    let stand = Stand::official(|_| {}).await;
    let customers: Vec<String> = (0..60).map(|n| format!("o{n}")).collect();
    for customer in &customers {
        assert!(stand.platform.say(customer, "在吗").await);
    }
    let burst = || futures_util::future::join_all(customers.iter().map(|customer| stand.answer(customer, "在的")));
    assert!(burst().await.iter().all(|answer| *answer == PushAnswer::Sent));
    assert_eq!(stand.platform.world().tokens, 1);
    // In the middle of the next one.
    let (answers, ()) = tokio::join!(burst(), async { stand.platform.world().take_token_back() });
    assert!(answers.iter().all(|answer| *answer == PushAnswer::Sent), "{answers:?}");
    assert!(burst().await.iter().all(|answer| *answer == PushAnswer::Sent));
    assert_eq!((stand.platform.world().tokens, stand.account.api().tokens_fetched()), (2, 2));
}

#[tokio::test]
async fn answers_are_counted_before_they_are_sent() {
    let stand = Stand::official(|_| {}).await;
    assert_eq!(stand.answer("o1", "x").await, PushAnswer::Refused(Undelivered::Recipient), "nobody wrote");
    assert!(stand.platform.say("o1", "在吗").await);
    // Two parts of at most 2,048 bytes, cut between characters.
    let long = "我们查到了您的订单。".repeat(136);
    assert_eq!(stand.answer("o1", &long).await, PushAnswer::Sent);
    let phone = stand.phone("o1");
    assert_eq!((phone.len(), phone.concat()), (2, long));
    for left in [2, 1, 0] {
        assert_eq!(stand.answer("o1", "x").await, PushAnswer::Sent, "{left} left");
    }
    let calls = stand.phone("o1").len();
    assert_eq!(stand.answer("o1", "x").await, PushAnswer::Refused(Undelivered::Spent));
    assert_eq!(stand.phone("o1").len(), calls);
}

#[tokio::test]
async fn files_are_copied_at_receipt_and_late_ones_follow() {
    let stand = Stand::official(|_| {}).await;
    let picture = b"\x89PNG\r\n\x1a\n and so on".to_vec();
    assert!(stand.platform.show("o1", "image/png", picture.clone()).await);
    let files = stand.port.files(stand.conversation("o1"));
    assert_eq!(files.len(), 1);
    assert_eq!(
        (files[0].media_type.as_str(), files[0].bytes, files[0].name.as_str()),
        ("image/png", picture.len() as u64, "wechat.png")
    );
    // The platform gives nothing for a while: words stand for the file, and the file follows.
    stand.platform.set_outage(true);
    assert!(stand.platform.show("o2", "image/png", picture).await, "acknowledged in time all the same");
    stand.hears("o2", &["[图片 image]"]).await;
    stand.platform.set_outage(false);
    soon("the file", stand.port.until(|| stand.port.files(stand.conversation("o2")).len() == 1)).await;
}

#[tokio::test]
async fn files_go_both_ways() {
    assert_eq!(Stand::official(|_| {}).await.returns_a_picture("o1").await, ["[image] image/png, 18 bytes"]);
}

#[tokio::test]
async fn an_agents_typing_is_shown_on_the_phone() {
    let stand = Stand::official(|_| {}).await;
    assert!(stand.platform.say("o1", "在吗").await && stand.platform.say("o2", "在吗").await);
    SeatPort::typing(&stand.port, TENANT, SeatId(1), stand.conversation("o1"));
    soon("the sign", stand.platform.until(|world| world.typings("o1") == 1)).await;
    assert_eq!(stand.platform.world().typings("o2"), 0);
}

#[tokio::test]
async fn who_opens_a_mini_programs_chat_may_be_told_two_things_within_a_minute() {
    let stand = Stand::mini_program(|_| {}).await;
    for who in ["o1", "o2"] {
        assert!(stand.platform.act(who, "user_enter_tempsession", "").await);
    }
    // On the node alone: the platform would take what is refused for its time.
    stand.clocks([0, 59]);
    for expected in [PushAnswer::Sent, PushAnswer::Sent, PushAnswer::Refused(Undelivered::Spent)] {
        assert_eq!(stand.answer("o1", "x").await, expected);
    }
    stand.clocks([0, 60]);
    assert_eq!(stand.answer("o2", "x").await, PushAnswer::Refused(Undelivered::TooLate));
}

#[tokio::test]
async fn two_keys_hold_while_they_are_changed() {
    let other = |token: &str| Key::new(token, "abcdefghijklmnopqrstuvwxyz0123456789ABCDEFG", ID).expect("a good key");
    // A new token with a new key, and a new key under the old token.
    for new in [other("new"), other(&format!("{}-token", crate::contract::every::SECRET))] {
        for (keys, is_taken) in [(vec![new.clone(), key()], true), (vec![key(), new.clone()], true), (vec![new], false)] {
            assert_eq!(Stand::official(|config| config.keys = keys).await.platform.say("o1", "在吗").await, is_taken);
        }
    }
}

#[tokio::test]
async fn every_way_of_writing_a_push_is_read() {
    for (mode, json) in [(Mode::Plain, false), (Mode::Plain, true), (Mode::Compatible, false), (Mode::Safe, true)] {
        let stand = Stand::official(|config| config.safe_only = false).await;
        let config = tidegate_channels::wechat::standin::Config { mode, json, ..stand.platform.config().clone() };
        let other = Standin::new(config, crate::contract::providers::clock());
        other.call_back_at(format!("http://{}/v1/callbacks/contract", stand.rim.address));
        assert_eq!(other.check_address().await, Ok(()));
        assert!(other.say("o1", "a < b & ]]> 你好").await, "{mode:?} {json}");
        assert!(other.act("o1", "CLICK", "HUMAN").await && other.act("o1", "CLICK", "NEWS").await);
        stand.hears("o1", &["a < b & ]]> 你好", "[菜单 menu] HUMAN"]).await;
    }
}

/// Pushes overtake each other: the log has them as they came, and says by how much each was behind. The platform's own repetition of one is
/// no latecomer.
#[tokio::test]
async fn what_was_overtaken_says_by_how_much() {
    let stand = Stand::official(|_| {}).await;
    let push = async |id: u32, at_s: u64| {
        let inner = format!(
            "<xml><FromUserName>o1</FromUserName><CreateTime>{at_s}</CreateTime><MsgType>text</MsgType><Content>{id}</Content><MsgId>{id}</MsgId></xml>"
        );
        let (query, body) = sealed(inner.as_bytes(), NOW_S);
        assert_eq!(stand.post(&query, body).await, 200);
    };
    for (id, at_s) in [(3, NOW_S), (2, NOW_S - 2), (1, NOW_S - 3), (3, NOW_S), (1, NOW_S - 3)] {
        push(id, at_s).await;
    }
    stand.hears("o1", &["3", "2", "1"]).await;
    let late: Vec<String> = stand.port.trace().into_iter().filter(|said| said.contains("LateMessage")).collect();
    let by = |ms: u64| late.iter().filter(|said| said.contains(&format!("by: {ms}ms"))).count();
    assert_eq!((by(2_000), by(3_000)), (1, 2), "one, another one, and its repetition, which the machine knows: {late:?}");
    assert_eq!(late.len(), 3, "{late:?}");
    // A picture is the likeliest to be overtaken.
    stand.clocks([4; 2]);
    assert!(stand.platform.say("o2", "看这个").await);
    stand.clocks([1; 2]);
    assert!(stand.platform.show("o2", "image/png", b"\x89PNG\r\n\x1a\n".to_vec()).await);
    assert!(stand.port.trace().last().is_some_and(|said| said.contains("late_s: 3")), "{:?}", stand.port.trace().last());
}
