//! Messages that only make sense in their conversation: complaints, denials, follow-ups and bursts. They are model-written.

use super::{Customer, FAQ, Shop, shop_site};
use crate::serve::configured::Site;
use crate::serve::talk::soon;
use crate::serve::workplace::get;
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::json;

fn shop_with_faqs(shop: &Shop) -> Site {
    let site = shop_site(shop, "", "");
    std::fs::write(site.path("en.toml"), include_str!("../../../examples/faq/shop.en.toml")).expect("written");
    std::fs::write(site.path("zh.toml"), include_str!("../../../examples/faq/shop.zh.toml")).expect("written");
    std::fs::write(site.path("faq.toml"), FAQ).expect("written");
    site.edit("tidegate.toml", "faq = [\"faq.toml\"]", "faq = ['faq.toml', 'en.toml', 'zh.toml']\nslots = 64");
    site
}

/// Sends each of the messages after the reply to the one before, and returns the last reply.
async fn converse(node: &Node, mut customer: Customer, messages: &str) -> (Customer, String) {
    let mut reply = String::new();
    for message in messages.split('|') {
        reply = customer.asks(node, message, "").await;
    }
    (customer, reply)
}

#[tokio::test(flavor = "multi_thread")]
async fn complaints_denials_and_wishes_for_a_person_reach_one() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    for messages in [
        "怎么退货|你们赶紧给我解决了",
        "退款多久到账|到底能不能解决了",
        "Where is my refund?|you haven't answered my question",
        "Where is my refund?|none of that helped",
        "我不要退款，我要你们发货",
        "I don't want a refund, just send the missing part",
        "Please don't cancel my order",
        "我没有取消订单，怎么被取消了",
        "My item was not damaged, it's the wrong one",
        "请帮我接通专员",
        "我要跟人聊",
        "let me talk to support",
        "充电宝充电的时候鼓包了还很烫",
        "[菜单 menu] TALK_TO_US",
        "我的快递到哪了|我的快递到哪了|查不到啊我的快递到哪了",
    ] {
        let (customer, reply) = converse(&node, Customer::visitor(&node).await, messages).await;
        assert!(reply.contains("正在为您转接") || reply.contains("transferring you"), "{messages}: {reply}");
        customer.handed_over(&node);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_is_read_in_its_conversation() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    let dialogues = [
        ("可以", "有什么可以帮您"),
        ("是的", "有什么可以帮您"),
        ("为什么", "换个说法"),
        ("why?", "rephrase"),
        ("Is shipping free?|that did the trick|1", "Glad to hear that"),
        ("运费多少钱|这下正常了|2", "正在为您转接"),
        ("运费多少钱|没有了", "再见"),
        ("运费多少钱|不是", "换个说法"),
        ("怎么退货|要不要付邮费", "1. 退货运费谁出"),
        ("How do I return an item?|Do I have to pay for postage?", "1. Who pays for the return?"),
        ("怎么退货|怎么开发票", "申请发票"),
        ("运费多少钱|好的，谢谢|[微笑]", "再见"),
        ("运费多少钱|/:strong|【收到不支持的消息类型，暂无法显示】", "再见"),
        ("运费多少钱|ok thank you|👍", "Goodbye"),
        ("[视频号商品 product] 保温杯 5900|[客户撤回了一条消息 the customer recalled a message]|什么时候发货", "48 小时内发货"),
        ("要退货的话运费谁出", "质量问题由我们承担"),
        ("我要退货|A1001|没坏，就是不喜欢|前天|没用过", "转接"),
        ("订单号12345怎么还没发货", "48 小时内发货"),
        ("这个可以卸载吗", "没有把握"),
        ("How much is express delivery?", "Did you mean"),
    ];
    let mut wrong = Vec::new();
    for (messages, expected) in dialogues {
        let (_, reply) = converse(&node, Customer::visitor(&node).await, messages).await;
        wrong.extend((!reply.contains(expected)).then(|| format!("{messages}: {reply}")));
    }
    assert_eq!(wrong, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_matter_of_a_message_gets_a_reply() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    for (message, first, second) in [
        ("How much is delivery? Also one tin was missing.", "free from 30", "1. Something is missing"),
        ("什么时候发货？另外杯子是碎的", "48 小时内发货", "收到的东西坏了"),
    ] {
        let mut customer = Customer::visitor(&node).await;
        customer.asks(&node, message, first).await;
        customer.hears(&node, second).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_look_up_stays_open_for_another_order_number() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    let (mut wei, reply) = converse(&node, Customer::member(&node, "wei").await, "我的订单到哪了？|A10011|A1001").await;
    assert!(reply.contains("订单 A1001 已发货"), "{reply}");
    wei.asks(&node, "那A1002呢", "订单 A1002").await;
    wei.asks(&node, "我的订单A1001到哪了", "订单 A1001").await;
    wei.asks(&node, "帮我查一下订单 iPhone15", "订单号是多少").await;
    wei.asks(&node, "我要退款", "订单").await;
    wei.asks(&node, "运费多少钱", "包邮").await;
    wei.asks(&node, "我要退款", "订单").await;
    wei.asks(&node, "算了不退了", "还有什么可以帮您").await;

    let mut ada = Customer::member(&node, "ada").await;
    ada.asks(&node, "I want a refund of half of B2001", "Did you mean").await;
    ada.asks(&node, "I want a refund for order ZZ105", "One moment").await;
    ada.hears(&node, "no such order").await;
    ada.asks(&node, "B2001", "18.00 USD").await;

    wei.asks(&node, "I want a refund of the postage", "Did you mean").await;
    wei.asks(&node, "yes", "Which order").await;
    wei.asks(&node, "A1001, only one of the items", "to a person").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_burst_gets_its_answer_also_after_a_restart() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    let mut customers = Vec::new();
    for (burst, answer) in [
        ("在吗|亲|我昨天买的那个杯子|什么时候发货", "48 小时内发货"),
        ("hi there|quick question|how much is delivery?", "free from 30"),
    ] {
        let mut customer = Customer::visitor(&node).await;
        for message in burst.split('|') {
            customer.says(&node, message).await;
        }
        while !customer.hears(&node, "").await.contains(answer) {}
        customers.push(customer);
    }
    node.kill();
    let node = site.start();
    for mut customer in customers {
        customer.asks(&node, "Can I get an invoice?", "Choose \"Invoice\"").await;
        assert!(!customer.transcript(&node).to_string().contains("handed_over"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_in_a_burst_is_not_passed_over() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    for burst in ["我的订单被扣了两次钱|在吗", "I was charged twice for my last order|thanks", "我的订单被扣了两次钱|怎么开发票"]
    {
        let mut customer = Customer::visitor(&node).await;
        for message in burst.split('|') {
            customer.says(&node, message).await;
        }
        let reply = customer.hears(&node, "").await;
        let signs = ["换个说法", "您想问的是", "rephrase", "Did you mean", "transferring", "“我的订单被扣了两次钱”还需要处理"];
        assert!(signs.iter().any(|sign| reply.contains(sign)), "{burst}: {reply}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_said_beside_an_order_number_is_not_dropped() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    let (mut wei, reply) =
        converse(&node, Customer::member(&node, "wei").await, "我的订单到哪了？|A1001，你们发错货了还不理人").await;
    assert!(reply.contains("订单 A1001 已发货"), "{reply}");
    wei.hears(&node, "转接").await;
    let mut sam = Customer::member(&node, "ada").await;
    let reply = sam.asks(&node, "Has my order B2001 shipped? Your courier was rude to my mother.", "B2001").await;
    if !reply.contains("rude to my mother") {
        sam.hears(&node, "").await;
    }
    let lee = Customer::member(&node, "lee").await;
    lee.says(&node, "Where is my order A1001? I was charged twice.").await;
    lee.handed_over(&node);

    for (name, burst) in
        [("eve", "hi|I want a refund|B2001|I will sue you, this is a scam"), ("kim", "hi|I want a refund|only for the mug|A1001")]
    {
        let customer = Customer::member(&node, name).await;
        for message in burst.split('|') {
            customer.says(&node, message).await;
        }
        customer.handed_over(&node);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_customer_whose_last_question_was_answered_counts_as_contained() {
    let shop = Shop::start("http");
    let site = shop_with_faqs(&shop);
    let node = site.start();
    let dialogues = [
        ("运费多少钱|解决了，谢谢", "served"),
        ("运费多少钱", "customer_left"),
        ("运费多少钱|谢谢", "customer_left"),
        ("在吗|杯盖能单独买吗", "missed"),
        ("在吗", "missed"),
        ("Where is my order?", "missed"),
        ("运费多少钱|杯盖能单独买吗", "missed"),
        ("运费多少钱|答非所问", "missed"),
    ];
    for (messages, exit) in dialogues {
        let (customer, _) = converse(&node, Customer::visitor(&node).await, messages).await;
        if exit != "served" {
            // The turn is logged after its message.
            until("the turn", || {
                let items = customer.transcript(&node);
                let newest = items.as_array()?.iter().rfind(|item| item["item"] != "explained")?;
                (newest["item"] == "other").then_some(())
            });
            soon("the end", customer.page(&node).await.leave()).await;
        }
    }
    let report = |name: &str| get(&node, Site::ADMIN, &format!("~/reports/{name}?from=2020-01-01&to=2099-12-31"));
    let total =
        until("the report", || Some(report("queues")["total"].take()).filter(|total| total["ai_handled"] == dialogues.len()));
    let contacts = report("contacts");
    for (place, (messages, exit)) in dialogues.into_iter().enumerate() {
        assert_eq!(contacts["rows"][place]["outcome"], exit, "{messages}");
    }
    let counts = ["ai_contained", "ai_confirmed", "ai_assumed", "ai_unanswered"].map(|name| &total[name]);
    assert_eq!(json!(counts), json!([3, 1, 2, 5]));
    assert_eq!(report("responses")["total"]["ai_resolution_count"], 3);

    let (waiting, _) = converse(&node, Customer::visitor(&node).await, "转人工").await;
    waiting.handed_over(&node);
    let total = until("the hand-over", || Some(report("queues")["total"].take()).filter(|total| total["ai_handled"] == 9));
    assert_eq!(json!([total["open"], total["ai_containment"]]), json!([1, 0.3333]));
}
