//! Letters that an AI agent must leave to a person, and the one that needs no reply.

use super::replies::with_ai_agent;
use super::{Shop, letter};
use crate::support::mail::eventually;

fn await_hand_overs(shop: &Shop, count: usize) {
    let handed_over = || shop.contacts().iter().filter(|contact| contact["queue"] != "assistant").count();
    eventually("the hand-overs", || (handed_over() == count).then_some(()));
}

/// Each sender asks the same question, gets its answer, and replies with one of the texts.
fn reply_to_an_answer(shop: &Shop, replies: &[&str]) {
    let sender = |at: usize| format!("c{at}@customer.example");
    for at in 0..replies.len() {
        shop.post(&letter(&sender(at), &format!("q{at}"), &["Subject: "], "Where is my refund?\n\nRegards\nWei"));
    }
    shop.sent(replies.len() as u64);
    for (at, reply) in replies.iter().enumerate() {
        let references = format!("References: <q{at}@customer.example>");
        shop.post(&letter(&sender(at), &format!("r{at}"), &["Subject: ", &references], reply));
    }
}

#[test]
fn a_short_reply_that_looks_like_a_greeting_reaches_a_person() {
    let shop = with_ai_agent();
    let replies = [
        "Hi it never arrived",
        "Hello still no refund",
        "Thanks, nothing arrived",
        "你好我还没收到钱",
        "谢谢，还没到",
        "That solved it\nThanks\nnothing came",
        "none of that helped",
    ];
    reply_to_an_answer(&shop, &replies);
    await_hand_overs(&shop, replies.len());
}

#[test]
fn thanks_above_the_senders_signature_need_no_person() {
    let shop = with_ai_agent();
    reply_to_an_answer(&shop, &["Thank you!\n\nRegards\nWei\n\nSent from my iPhone"]);
    eventually("the end", || shop.contacts().is_empty().then_some(()));
    assert_eq!(shop.sent(1).len(), 1);
}

#[test]
fn a_letter_that_asks_for_action_or_has_an_attachment_gets_no_instructions() {
    let shop = with_ai_agent();
    let with_photo = "--b\n\nMy item arrived damaged\n--b\nContent-Type: image/jpeg\n\
        Content-Disposition: attachment; filename=cup.jpg\nContent-Transfer-Encoding: base64\n\n/9j/2gAC/9k=\n--b--";
    let letters = [
        ("Please do not cancel my order.", "X-Kind: denial"),
        ("您好，请帮我修改收货地址", "X-Kind: request"),
        (with_photo, "Content-Type: multipart/mixed; boundary=b"),
    ];
    for (at, (text, header)) in letters.into_iter().enumerate() {
        shop.post(&letter(&format!("c{at}@customer.example"), &format!("q{at}"), &["Subject: ", header], text));
    }
    await_hand_overs(&shop, letters.len());
    for raw in shop.sent(letters.len() as u64) {
        let text = tidegate_email::Message::parse(raw.as_bytes()).expect("a message").text;
        assert!(text.contains("on to a person") || text.contains("已转交人工"), "{text}");
    }
}
