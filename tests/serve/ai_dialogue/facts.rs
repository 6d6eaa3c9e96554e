//! What WeChat's customers send without typing it, and the language of the replies.

use super::{FAQ, Shop, Site, get, shop_site, until};
use crate::support::node::Node;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::auth::system_clock;
use tidegate_channels::provider::event::conversation;
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::standin::{Config, Kind, Mode, Standin, http, pusher::Record};
use tidegate_model::AccountId;

const KEY: &str = "c3RhbmQtaW46IGZvciB0cnlpbmcgb3V0LCBubyBrZXk";
const TO_A_PERSON: &str = "正在为您转接";

struct Account {
    platform: Arc<Standin>,
    node: Node,
    _site: Site,
    _shop: Shop,
}

impl Account {
    async fn start(kind: Kind) -> Self {
        let config = Config {
            kind,
            mode: Mode::Safe,
            json: false,
            callback: String::new(),
            key: Key::new("token", KEY, "wxshop").expect("a key"),
            secret: "secret".into(),
            open_kfid: "wkshop".into(),
            duplicates: 100,
            reorder: 0,
            tries_apart: Duration::from_millis(200),
            seed: 1,
        };
        let platform = Standin::new(config, system_clock());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let api = format!("http://{}", listener.local_addr().expect("an address"));
        tokio::spawn(axum::serve(listener, http::routes(Arc::clone(&platform))).into_future());
        let table = match kind {
            Kind::Official => "[[tenant.wechat]]\napp_id = 'wxshop'\napp_secret_file = 'secret'",
            Kind::Kefu => "[[tenant.wecom]]\ncorp_id = 'wxshop'\nopen_kfid = 'wkshop'\nsecret_file = 'secret'",
        };
        let shop = Shop::start("http");
        let site =
            shop_site(&shop, "", &format!("{table}\nname = 'shop20'\naccount = 20\ncallback_keys_file = 'keys'\napi = '{api}'"));
        let hours = "[[entry]]\nid = 'hours'\nquestions = ['你们几点开门']\nanswer = '九点开门。'";
        for (name, text) in [("secret", "secret"), ("keys", &format!("token {KEY}")), ("faq.toml", &format!("{FAQ}\n{hours}"))] {
            std::fs::write(site.path(name), text).expect("written");
        }
        let node = site.start();
        platform.call_back_at(format!("{}/v1/callbacks/shop20", node.base()));
        Self { platform, node, _site: site, _shop: shop }
    }

    /// The account's replies to a customer, once there are so many.
    fn replies(&self, customer: &str, count: usize) -> Vec<String> {
        until("a reply", || {
            let lines = self.platform.world().phone(customer, 0).into_iter().filter(|line| !line.own);
            Some(Vec::from_iter(lines.map(|line| line.text))).filter(|replies| replies.len() >= count)
        })
    }

    fn facts(&self, customer: &str) -> Vec<Value> {
        let path = format!("~/conversations/{:032x}/messages?limit=1000", conversation(AccountId(20), customer).0);
        let items = get(&self.node, Site::ADMIN, &path)["items"].take();
        items.as_array().expect("items").iter().filter_map(|item| item.get("fact").cloned()).collect()
    }

    async fn speak(&self, customer: &str, recognition: &str) {
        let media = self.platform.world().upload("audio/amr", [&b"#!AMR\n"[..], &[0x7c; 32]].concat());
        let now_s = system_clock()();
        self.platform.world().says(customer, "[voice]", now_s);
        let record = vec![
            ("FromUserName", json!(customer)),
            ("CreateTime", json!(now_s)),
            ("MsgType", json!("voice")),
            ("MediaId", json!(media)),
            ("Recognition", json!(recognition)),
            ("MsgId", json!(1)),
        ];
        assert!(self.platform.push(customer, Record(record)).await);
    }

    async fn send_card(&self, customer: &str, kind: &str, content: Value) {
        let now_s = system_clock()();
        self.platform.world().item(json!({
            "msgid": kind, "open_kfid": "wkshop", "external_userid": customer, "send_time": now_s, "origin": 3, "msgtype": kind, kind: content,
        }));
        // Any event makes the node fetch what is waiting.
        assert!(self.platform.act("passer-by", "enter_session", "").await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_wechats_own_transcript_stands_for_a_voice_message() {
    let account = Account::start(Kind::Official).await;
    account.speak("wang", "你们几点开门").await;
    assert!(account.replies("wang", 1)[0].ends_with("九点开门。"));
    assert_eq!(account.facts("wang"), [json!({ "kind": "transcript", "fields": {}, "start": "你们几点开门" })]);

    account.speak("li", "").await;
    assert!(account.platform.say("li", "谢谢").await);
    assert!(account.replies("li", 1)[0].contains(TO_A_PERSON));
}

#[tokio::test(flavor = "multi_thread")]
async fn replies_are_chinese_until_the_customer_writes_english() {
    let account = Account::start(Kind::Official).await;
    assert!(account.platform.show("photo", "image/png", b"\x89PNG\r\n\x1a\n".to_vec()).await);
    assert!(account.replies("photo", 1)[0].contains(TO_A_PERSON));
    for (customer, text, reply) in [("code", "A1001", "没有把握"), ("english", "Do you sell hoses?", "not sure")] {
        assert!(account.platform.say(customer, text).await);
        let replies = account.replies(customer, 1);
        assert!(replies[0].contains(reply), "{replies:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_orders_card_gives_a_tool_its_number_and_a_products_card_does_not() {
    let account = Account::start(Kind::Kefu).await;
    assert!(account.platform.say("wei", "我的订单到哪了？").await);
    assert!(account.replies("wei", 1)[0].ends_with("请问订单号是多少？"));
    account.send_card("wei", "channels_shop_product", json!({ "title": "人工草坪 A1002", "sales_price": "59" })).await;
    assert_eq!(account.replies("wei", 2)[1], "【智能助手】请问订单号是多少？");
    account.send_card("wei", "channels_shop_order", json!({ "order_id": "X1001", "product_titles": "保温杯 T500" })).await;
    let replies = account.replies("wei", 3);
    assert!(replies[2].contains("订单 X1001 已发货"), "{replies:?}");
    let facts = account.facts("wei");
    assert_eq!(Vec::from_iter(facts.iter().map(|fact| &fact["kind"])), ["product", "order"]);
    assert_eq!(facts[1]["fields"], json!({ "order_id": "X1001", "title": "保温杯 T500" }));
}
