//! An AI agent's choices as menu messages, and taps on them.

use super::support::{Stand, sealed, soon};
use crate::contract::providers::{NOW_S, delivery};
use crate::contract::support::{ACCOUNT, TENANT};
use serde_json::json;
use tidegate_channels::provider::Provider;
use tidegate_channels::wechat::standin::world::Code;
use tidegate_channels::wechat::standin::{MenuTaps as _, WorldControls as _};
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::Item;
use tidegate_model::port::{Delivery, Ingress, PushAnswer, Undelivered};
use tidegate_model::{CustomerId, EventId};

impl<P: Provider> Stand<P> {
    async fn with_customer(self) -> Self {
        self.port.take_annotations();
        assert!(self.platform.say("wang", "退货").await);
        soon("the question", self.port.until(|| !self.answers().is_empty())).await;
        self
    }

    /// Logs choices and their message as an AI agent does, and sends it. Returns its number.
    async fn offers(&self, lead: &str, labels: &[&str]) -> u32 {
        let body = json!({"options": labels}).to_string();
        let act = InboundAct::Annotate { kind: Annotation::Choices, body: body.as_bytes() };
        let event = EventId(self.port.accepted() as u128);
        let conversation = self.conversation("wang");
        let inbound = Inbound { account: ACCOUNT, conversation, event, customer: CustomerId::NONE, known_n: 0, act };
        self.port.commit(TENANT, inbound).await.expect("logged");
        self.sends(&(1..).zip(labels).fold(lead.to_owned(), |text, (number, label)| format!("{text}\n{number}. {label}"))).await
    }

    async fn sends(&self, text: &str) -> u32 {
        let n = self.port.writes(self.conversation("wang"), text);
        assert_eq!(self.account.send(Delivery { n, ..delivery("wang", n.into(), text) }).await, PushAnswer::Sent);
        assert_eq!(self.phone("wang").last().map(String::as_str), Some(text));
        n
    }

    /// The customer's messages, each with the number of the question that it names.
    fn answers(&self) -> Vec<(Option<u32>, String)> {
        let items = self.items("wang");
        let messages = items.windows(2).filter(|pair| pair[1].item == Item::FromCustomer);
        let question = |item| if let Item::InReplyTo { n } = item { Some(n) } else { None };
        messages.map(|pair| (question(pair[0].item), String::from_utf8_lossy(&pair[1].body).into_owned())).collect()
    }

    async fn taps(&self, menu: usize, entry: usize) -> (Option<u32>, String) {
        let before = self.answers().len();
        assert!(self.platform.tap("wang", menu, entry).await);
        soon("the tap", self.port.until(|| self.answers().len() > before)).await;
        self.answers().remove(before)
    }

    fn menus(&self) -> usize {
        self.platform.world().menus("wang")
    }

    async fn taps_name_their_question_and_label(self) {
        let refund = self.offers("退款 25 元？", &["确认", "取消"]).await;
        // Labels that are numbers, in another order than their places.
        let count = self.offers("几件？\n1. 这一行不是选项", &["2", "1"]).await;
        assert_eq!(self.menus(), 2);
        assert_eq!(self.taps(1, 0).await, (Some(count), "2".to_owned()));
        assert_eq!(self.taps(0, 1).await, (Some(refund), "取消".to_owned()), "an old menu answers only its own question");
        assert!(self.platform.say("wang", "1. 确认").await);
        soon("a typed answer", self.port.until(|| self.answers().last() == Some(&(None, "1. 确认".to_owned())))).await;
        assert_eq!(self.platform.world().foreign_calls(), [""; 0]);
    }
}

#[tokio::test]
async fn a_tap_is_exactly_its_choice() {
    Stand::official(|_| {}).await.with_customer().await.taps_name_their_question_and_label().await;
    Stand::kefu(|_| {}).await.with_customer().await.taps_name_their_question_and_label().await;
}

#[tokio::test]
async fn a_mini_program_keeps_the_numbered_text() {
    let stand = Stand::mini_program(|_| {}).await.with_customer().await;
    stand.offers("退款？", &["确认", "取消"]).await;
    assert_eq!(stand.menus(), 0);
    assert_eq!(stand.platform.world().foreign_calls(), [""; 0]);
}

#[tokio::test]
async fn only_announced_choices_that_fit_become_a_menu() {
    let stand = Stand::kefu(|_| {}).await.with_customer().await;
    stand.offers(&"x".repeat(1_024), &[&"y".repeat(125), "b", "c", "d", "e", "f", "g", "h", "i", "j"]).await;
    stand.offers("步骤", &["拍照", "寄回"]).await;
    stand.sends("步骤\n1. 拍照\n2. 寄回").await;
    assert_eq!(stand.menus(), 2, "an agent's own list is text");
    let stand = Stand::kefu(|_| {}).await.with_customer().await;
    stand.offers(&"x".repeat(1_025), &["a"]).await;
    stand.offers("x", &[&"y".repeat(126)]).await;
    stand.offers("x", &["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"]).await;
    assert_eq!((stand.menus(), stand.account.health().expect("tracked").report().last_error), (0, None));
}

#[tokio::test]
async fn a_refused_menu_goes_as_text_and_costs_one_reply() {
    let stand = Stand::official(|_| {}).await.with_customer().await;
    stand.platform.world().refuse_next_reply(Code(40_200, "invalid account type"));
    stand.offers("退款？", &["确认", "取消"]).await;
    // A mini-program whose settings do not say so.
    stand.platform.world().play_mini_program();
    stand.offers("退款？", &["确认", "取消"]).await;
    assert_eq!((stand.menus(), stand.phone("wang").len()), (0, 2));
    assert_eq!(stand.account.peers().replies(stand.conversation("wang"), NOW_S).map(|replies| replies.left), Some(3));
    assert!(!stand.account.health().expect("tracked").report().is_failing);
}

#[tokio::test]
async fn a_tap_at_an_official_account_earns_three_replies_for_a_minute() {
    let stand = Stand::official(|_| {}).await.with_customer().await;
    stand.offers("退款？", &["确认", "取消"]).await;
    stand.clocks([172_800; 2]);
    stand.taps(0, 0).await;
    let replies = stand.account.peers().replies(stand.conversation("wang"), NOW_S + 172_800).expect("counted");
    assert_eq!((replies.left, replies.until_ms), (3, (NOW_S + 172_860) * 1_000));
    assert_eq!(stand.answer("wang", "好的").await, PushAnswer::Sent);
    stand.clocks([172_860; 2]);
    assert_eq!(stand.answer("wang", "还有").await, PushAnswer::Refused(Undelivered::TooLate));
}

#[tokio::test]
async fn a_repeated_foreign_or_unknown_button_picks_nothing_else() {
    let stand = Stand::official(|_| {}).await.with_customer().await;
    let n = stand.offers("退款？", &["确认", "取消"]).await;
    let own = format!("tg_{n}_1");
    for (id, button) in [(1, &*own), (1, &own), (2, "101"), (3, "tg_900_0"), (4, "tg_0_0")] {
        let fields =
            format!("<MsgType>text</MsgType><Content>满意</Content><MsgId>{id}</MsgId><bizmsgmenuid>{button}</bizmsgmenuid>");
        let push = format!("<xml><FromUserName>wang</FromUserName><CreateTime>{NOW_S}</CreateTime>{fields}</xml>");
        let (query, body) = sealed(push.as_bytes(), NOW_S);
        assert_eq!(stand.post(&query, body).await, 200);
    }
    let expected = [(None, "退货"), (Some(n), "取消"), (None, "满意"), (Some(900), "满意"), (None, "满意")];
    assert_eq!(stand.answers(), expected.map(|(question, text)| (question, text.to_owned())));
}
