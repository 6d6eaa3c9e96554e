//! Trying an AI agent's unsaved changes on past messages: every control of that part of its page.

mod nightly {
    use crate::support::{AWAKE, pictures, says};
    use crate::talk::{post, waits};
    use serde_json::json;
    use tidegate_browser::{Browser, Node};
    use tokio::io::AsyncReadExt as _;

    const BOT: &str = "/v1/tenants/1/resources/ai/bot";
    const CONFIG: &str = "data_dir = 'data'\nresources.networks = ['127.0.0.1']\n[[tenant]]\nid = 1\npolicy = 'policy.toml'\n\
        agent = [{ seat = 1, name = 'Lin' }]\ninbox = [{ name = 'shop', account = 1 }]\n";
    const POLICY: &str = "name = 'p'\ndefault_queue = 'people'\ndefault_class = 'regular'\nskills = ['ai']\n\
        [[class]]\nname = 'regular'\n[[queue]]\nname = 'bot'\nstep = [{ name = 's', who = 'ai' }]\n\
        [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";

    async fn customer_asks(node: &Node, text: &str, times: usize) {
        let customer = waits(node).await;
        for at in 0..times {
            let (status, answer) =
                post(node, &customer, "messages", &json!({ "client_msg_id": format!("m{at}"), "text": text })).await;
            assert_eq!(status, 200, "{answer}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn unsaved_changes_are_compared_and_a_silent_model_is_stopped() {
        let node = Node::with("127.0.0.1:0", CONFIG, POLICY, &[]).await;
        let model = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = format!("http://{}/v1", model.local_addr().expect("an address"));
        let faq = "[[entry]]\nid = 'fee'\nquestions = ['Is shipping free?']\nanswer = 'From 30 pounds.'\n";
        let settings = json!({ "faq": ["answers.toml"], "people": "people", "model": { "address": address, "model": "any", "timeout_s": 300 } });
        let saved =
            node.say("PUT", BOT, &json!({ "settings": settings, "files": { "answers.toml": { "text": faq } } }).to_string()).await;
        for _ in 0..3 {
            customer_asks(&node, "Is shipping free?", 4).await;
        }
        let browser = Browser::start(1440, 900, AWAKE).await;
        browser.go(&format!("{}/console/?lang=en#token={}", node.base(), node.admin())).await;
        browser.open_section("settings").await;
        browser.open_settings_page("ai").await;
        for control in [".resource-list a", "[data-size='50']"] {
            browser.press_when_ready(control).await;
        }
        browser.until("document.querySelector('[name=entry-0-answer]') && document.getElementById('replay-start').disabled").await;
        browser.keys("[name=entry-0-answer]", " <b>Today</b>").await;
        browser.press_when_ready("[name=replay-consent]").await;
        browser.press_when_ready("#replay-start").await;
        browser.until(&says("#replay-state[data-state=done]", "12")).await;
        browser.until(&says("#replay-rows", "<b>Today</b>")).await;
        for (control, rows) in [("page=next", 2), ("page=previous", 10), ("change=lost", 0), ("change=changed", 10)] {
            browser.press_when_ready(&format!("[data-{control}]")).await;
            browser.until(&format!("document.querySelectorAll('#replay-rows a').length === {rows}")).await;
        }
        browser.assert_accessible().await;
        pictures(&browser, "ai-replay").await;
        browser.keys("[name=entry-0-answer]", "!").await;
        browser.until("document.getElementById('replay-outdated')").await;

        customer_asks(&node, "Which courier does the shipping of pianos to Iceland?", 1).await;
        browser.press_when_ready("#replay-start").await;
        let (mut request, _) = model.accept().await.expect("the model is asked");
        let second = node.say("POST", &format!("{BOT}/replay"), r#"{"draft":{},"send_to_models":true}"#).await;
        assert_eq!(second["status"], 429, "{second}");
        browser.press_when_ready("#replay-stop").await;
        browser.until("document.querySelector('#replay-state[data-state=stopped]')").await;
        let _closed_by_the_node = request.read_to_end(&mut Vec::new()).await;
        assert_eq!(node.ask(BOT).await["etag"], saved["etag"]);
        browser.end().await;
    }
}
