//! Next-best action: a rule is written in Settings, and each kind of card is used at the desk.

mod nightly {
    use crate::settings::{console, fill, tab};
    use crate::support::{AWAKE, ESCAPE, desk, pictures, says};
    use crate::talk::post;
    use serde_json::json;
    use std::process::Stdio;
    use tidegate_browser::{Browser, CONFIG, Node, patient};
    use tidegate_channels::auth::{sign_identity, system_clock};
    use tidegate_channels::client::{NewVisitor, open_session};
    use tidegate_channels::{Key, KeyRing};
    use tokio::io::{AsyncBufReadExt, BufReader};

    const KEY: &str = "0123456789abcdefghijklmnopqrstuv";
    const FORM: &str =
        "title = 'Return'\n[[question]]\nid = 'opened'\ntype = 'yes_no'\nask = 'Opened?'\n[[rule]]\nqueue = 'support'";
    const TABLES: &str = "[[tenant]]
form = [{ name = 'return', file = 'form.toml' }]
card = [
  { name = 'form', title = 'Return', form = 'return', phrases = ['laptop'] },
  { name = 'tool', title = 'Order', tool = 'status', phrases = ['laptop'] },
  { name = 'transfer', title = 'Support', transfer = 'support', phrases = ['laptop'] },
]";
    const TOOL: &str = "
[[tenant.tool]]
name = 'status'
title = { en = 'Order status', zh = '订单查询' }
signing_key_file = 'site.key'
argument = [{ name = 'order', type = 'code', question = { en = 'Which order?', zh = '哪个订单？' } }]
fields = ['status']
reply = { en = 'It was {status}.', zh = '订单{status}。' }";

    async fn press(browser: &Browser, controls: &[&str]) {
        for control in controls {
            browser.press_when_ready(control).await;
        }
    }

    async fn declare(browser: &Browser) {
        tab(browser, "cards").await;
        press(browser, &["#add", "[name=sales]", "[data-choice='/queues/sales']"]).await;
        press(browser, &["[data-choice='/signals/angry']"; 2]).await;
        browser.keys("[data-entries='/attributes'] input", "plan").await;
        press(browser, &["[data-add='/attributes']", ".resource-box [data-drop]"]).await;
        fill(browser, &[("action", "transfer"), ("transfer", "support"), ("action", "reply")]).await;
        fill(browser, &[("title", "<b>Warranty</b>"), ("reply", "More warranty? {{agent}}"), ("phrases", "laptop")]).await;
        press(browser, &["#save"]).await;
        browser.until(&says("#card-records", "<b>Warranty</b>")).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn cards_draft_a_reply_run_a_tool_and_transfer() {
        tidegate_harness::require(&["python3"]);
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join("tools.key"), KEY).expect("written");
        let (mut python, mut port) = (tokio::process::Command::new("python3"), String::new());
        python.args([concat!(env!("CARGO_MANIFEST_DIR"), "/../support/tool_shop.py"), "http"]).arg(dir.path());
        let mut shop = python.stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("the shop runs");
        BufReader::new(shop.stdout.take().expect("piped")).read_line(&mut port).await.expect("its port");
        let config = CONFIG.replacen("[[tenant]]", TABLES, 1).replace("# identity_key_files", "identity_key_files");
        let config = format!("{config}{TOOL}\nurl = 'http://127.0.0.1:{}/order_status'", port.trim());
        let node = Node::with("127.0.0.1:0", &config, &patient(), &[("site.key", KEY), ("form.toml", FORM)]).await;
        let browser = Browser::start(1440, 1100, AWAKE).await;
        console(&browser, &node, node.admin()).await;
        declare(&browser).await;

        browser.another(true).await;
        desk(&browser, node.base(), node.agent(0)).await;
        let keys = KeyRing::new(vec![Key::new("k1", KEY)]).expect("a key");
        let identity = Some(sign_identity(&keys, "shop", "wei", system_clock()() + 600).expect("signed"));
        let new = NewVisitor { inbox: "shop".into(), identity, ..NewVisitor::default() };
        let session = open_session(node.base(), &new).await.expect("a session");
        assert_eq!(post(&node, &session.token, "messages", &json!({ "client_msg_id": "m", "text": "My laptop" })).await.0, 200);
        press(&browser, &["#ready", ".offer .accept", "[data-card=rule-card] [data-use]"]).await;
        browser.until("/^More warranty[?] [^{}]+$/.test(document.getElementById('field').value)").await;
        press(&browser, &["#send", "[data-card=rule-tool] [data-use]"]).await;
        browser.keys("dialog [name=order]", "A1001").await;
        press(&browser, &["#action-run", "#action-done"]).await;
        browser.until("document.getElementById('field').value === 'It was shipped.'").await;
        pictures(&browser, "cards").await;
        browser.assert_accessible().await;
        press(&browser, &["#send", "[data-card=rule-form] [data-dismiss]", "#actions", "[data-pick=form-return]", "#action-run"])
            .await;
        browser.until(&says("dialog[open]", "No AI agent")).await;
        browser.type_keys(ESCAPE).await;
        press(&browser, &["[data-card=rule-transfer] [data-use]", "#action-run"]).await;
        browser.until("!document.querySelector('#send:enabled')").await;
        let records = node.ask("/v1/tenants/1/cards").await;
        assert_eq!(json!([records["cards"][0]["counts"]["used"], records["cards"][3]["counts"]["dismissed"]]), json!([1, 1]));
        browser.end().await;
    }
}
