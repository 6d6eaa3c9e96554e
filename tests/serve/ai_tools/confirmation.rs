//! Replies to a write's question that are not its buttons.

use super::Shop;
use crate::serve::ai_dialogue::customer::Customer;
use crate::serve::ai_dialogue::{REFUND_FORM, shop_site};
use crate::support::node::Node;

async fn propose(node: &Node, wei: &mut Customer, order: &str) {
    wei.asks(node, "我要退款", "订单号").await;
    wei.asks(node, order, &format!("确认为订单 {order}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unclear_reply_is_asked_about_once_more_even_across_a_restart() {
    let shop = Shop::start("http");
    let site = shop_site(&shop, "", "");
    let node = site.start();
    let mut wei = Customer::member(&node, "wei").await;
    propose(&node, &mut wei, "A1001").await;
    wei.asks(&node, "确认退款", "已退款 25.00 USD").await;
    wei.hears(&node, "还有什么").await;

    propose(&node, &mut wei, "W1000").await;
    let again = wei.asks(&node, "好的", "尚未办理").await;
    assert!(again.contains("W1000 退款 90.00 USD") && again.ends_with("1. 确认\n2. 不用了"), "{again}");
    node.kill();
    let node = site.start();
    wei.asks(&node, "确认", "已退款 90.00 USD").await;
    wei.hears(&node, "还有什么").await;
    let transcript = wei.transcript(&node);
    let buttons = transcript.as_array().expect("items").iter().filter(|item| item["item"] == "choices");
    assert_eq!(buttons.count(), 3, "the second question has buttons too");

    propose(&node, &mut wei, "W1001").await;
    wei.asks(&node, "确认一下", "尚未办理").await;
    wei.asks(&node, "确认个屁", "您没有确认").await;

    let mut ada = Customer::member(&node, "ada").await;
    propose(&node, &mut ada, "B2001").await;
    ada.says(&node, "打错了是B2002").await;
    while !ada.hears(&node, "").await.contains("您没有确认") {}
    assert_eq!(shop.paid(), ["A1001", "W1000"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_form_waits_for_the_second_answer_and_a_wish_for_a_person_does_not() {
    let shop = Shop::start("http");
    let site = shop_site(&shop, "", "[[tenant.form]]\nname = 'claim'\nfile = 'claim.toml'\n");
    std::fs::write(site.path("claim.toml"), REFUND_FORM).expect("written");
    let node = site.start();
    let mut wei = Customer::member(&node, "wei").await;
    wei.asks(&node, "I would like to make a claim", "Which order is it about?").await;
    wei.asks(&node, "A1001", "Refund 25.00 USD").await;
    wei.asks(&node, "OK", "Nothing has been changed yet").await;
    wei.asks(&node, "yes", "We have refunded").await;
    wei.hears(&node, "Your claim is R1.").await;

    let ada = Customer::member(&node, "ada").await;
    for (mut customer, order, reply, why) in [(ada, "B2001", "转人工", "asked"), (wei, "W1000", "你们就是骗子！！！", "mood")]
    {
        customer.asks(&node, "I want a refund", "Which order").await;
        customer.asks(&node, order, "for order").await;
        customer.says(&node, reply).await;
        assert_eq!(customer.handed_over(&node)[0], why);
        // The node's notice and the AI agent's reply may come in either order.
        while !customer.hears(&node, "").await.contains("did not confirm") {}
    }
    assert_eq!(shop.paid(), ["A1001"]);
}
