//! A tool is declared in Settings, confirmed with the chat's buttons and decided under Approvals.

mod nightly {
    use crate::settings::{confirm, console, fill, save_is_refused, tab};
    use crate::support::{AWAKE, pictures, says};
    use serde_json::json;
    use std::process::Stdio;
    use tidegate_browser::{Browser, CONFIG, Node, Site, patient};
    use tidegate_channels::auth::{sign_identity, system_clock};
    use tidegate_channels::client::http::send;
    use tidegate_channels::client::{Begin, NewVisitor, WebClient, open_session};
    use tidegate_channels::{Key, KeyRing};
    use tokio::io::{AsyncBufReadExt, BufReader};

    const KEY: &str = "0123456789abcdefghijklmnopqrstuv";

    async fn declare(browser: &Browser, shop: &str) {
        tab(browser, "tools").await;
        for control in
            ["#add", "[data-generate]", "[data-add='/argument']", "[data-switch='/write']", "[data-switch='/write/amount']"]
        {
            browser.press_when_ready(control).await;
        }
        fill(browser, &[("argument-0-type", "choice")]).await;
        for control in ["[data-add='/argument/0/option']", ".resource-box .resource-box [data-drop]", "[name=write-needs_approval]"]
        {
            browser.press_when_ready(control).await;
        }
        for name in ["public", "write-repeatable", "write-deduplicates"].repeat(2) {
            browser.press_when_ready(&format!("[name={name}]")).await;
        }
        let (url, quote) = (format!("{shop}/refund"), format!("{shop}/refund_quote"));
        let fields = [
            ("name", "refund"),
            ("title-en", "Refund"),
            ("title-zh", "退款"),
            ("url", url.as_str()),
            ("signing_key_file", KEY),
            ("argument-0-name", "order"),
            ("argument-0-type", "code"),
            ("argument-0-question-en", "Which order?"),
            ("argument-0-question-zh", "哪个订单？"),
            ("fields", "status"),
            ("reply-en", "Refunded {order}."),
            ("reply-zh", "{order} 已退款。"),
            ("write-confirm-en", "Refund {amount} for {order}?"),
            ("write-confirm-zh", "为 {order} 退款 {amount}？"),
            ("write-quote", quote.as_str()),
            ("write-once_per", "order"),
            ("write-amount-field", "total_cents"),
            ("write-amount-currency", "USD"),
            ("write-amount-call_limit", "10000"),
        ];
        fill(browser, &fields).await;
        browser.press("#test").await;
        browser.until("document.querySelectorAll('#test-result [data-ok=true]').length === 3").await;
        browser.type_keys(crate::support::ESCAPE).await;
        browser.press("#save").await;
        browser.until("Boolean(document.querySelector('[data-remove=refund]'))").await;
        pictures(browser, "tool").await;
    }

    /// The policy's last steps are open to anyone, and the first attempt is refused after the policy has changed.
    async fn start_from_answers(browser: &Browser, node: &Node) {
        tab(browser, "ai").await;
        browser.press("#add").await;
        fill(browser, &[("entry-0-questions", "?"), ("entry-0-answer", "No words.")]).await;
        save_is_refused(browser, "not accepted:").await;
        browser.until(&says("#partly-saved", "policy was already changed")).await;
        fill(browser, &[("entry-0-questions", "Refund my order"), ("entry-0-answer", ""), ("entry-0-starts", "tool:refund")]).await;
        browser.press("#save").await;
        browser
            .until(
                "location.hash.endsWith('/Assistant') && document.querySelector('[name=entry-0-starts]')?.value === 'tool:refund'",
            )
            .await;
        assert_eq!(node.say("POST", "/v1/tenants/1/policy/edit", "{}").await["document"]["default_queue"], "assistant");

        tab(browser, "faq").await;
        for (button, field) in [("#add", ("starts", "tool:refund")), ("[data-edit]", ("answer", "Of course."))] {
            browser.press(button).await;
            browser.until(&says("[name=starts]", "refund")).await;
            fill(browser, &[("questions", "My money back"), field]).await;
            browser.press("#save").await;
            browser.until("!document.querySelector('#editor')").await;
            assert_eq!(node.ask("/v1/tenants/1/faq").await["entries"][0]["tool"], "refund");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_refund_is_declared_confirmed_approved_rejected_and_settled() {
        tidegate_harness::require(&["python3"]);
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join("tools.key"), KEY).expect("written");
        let (mut python, mut port) = (tokio::process::Command::new("python3"), String::new());
        python.args([concat!(env!("CARGO_MANIFEST_DIR"), "/../support/tool_shop.py"), "http"]).arg(dir.path());
        let mut shop = python.stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("the shop runs");
        BufReader::new(shop.stdout.take().expect("piped")).read_line(&mut port).await.expect("its port");
        let config = CONFIG.replace("\"https://shop.example\"", "\"*\"").replace("# identity_key_files", "identity_key_files");
        let config = format!("resources.networks = ['127.0.0.1']\n{config}");
        let node = Node::with("127.0.0.1:0", &config, &patient(), &[("site.key", KEY)]).await;
        let browser = Browser::start(1280, 1100, AWAKE).await;
        console(&browser, &node, node.admin()).await;
        declare(&browser, &format!("http://127.0.0.1:{}", port.trim())).await;

        let keys = KeyRing::new(vec![Key::new("k1", KEY)]).expect("a key");
        let identity = sign_identity(&keys, "shop", "wei", system_clock()() + 600).expect("signed");
        let new = NewVisitor { inbox: "shop".into(), identity: Some(identity.clone()), ..NewVisitor::default() };
        let session = open_session(node.base(), &new).await.expect("a session");
        let mut page = WebClient::connect(node.base(), &session.token, 0).await.expect("a page");
        page.begin(&Begin::default()).await.expect("a contact");
        for command in [json!({ "act": "sign_in" }), json!({ "act": "assign", "conversation": page.conversation() })] {
            node.say("POST", "/v1/tenants/1/seats/1/commands", &command.to_string()).await;
        }
        let site = Site::serve(&format!(
            "<!doctype html><script>window.tidegate = [['identify', {{ identity: '{identity}' }}], ['open']]</script>
            <script src='{}/widget.js' data-inbox=shop async></script>",
            node.base()
        ))
        .await;
        browser.go(site.base()).await;
        browser.enter_frame("document.querySelector('tidegate-widget')?.shadowRoot?.querySelector('iframe')").await;
        let path = format!("/v1/tenants/1/conversations/{}/tools/refund", page.conversation());
        let (bearer, mut calls) = (format!("Bearer {}", node.agent(0)), Vec::new());
        for (order, button) in [("A1001", 2), ("A1002", 1), ("W1000", 1), ("W1001", 1), ("W1002", 1)] {
            let body = json!({ "arguments": { "order": order } }).to_string().into_bytes();
            let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
            let (status, proposed) = send(node.base(), "POST", &path, &headers, body).await.expect("an answer");
            assert_eq!(status, 200, "{proposed}");
            calls.push(format!("[data-call={}]", proposed["call"]));
            browser.until(&says("main", &format!("for {order}?"))).await;
            browser.press(&format!("[data-choice='{button}']:not([aria-disabled=true])")).await;
            page.wait_for("ai").await.expect("the question");
            let told = page.wait_for("ai").await.expect("the outcome").text;
            assert!(told.contains(if button == 1 { "needs to approve" } else { "did not confirm" }), "{told}");
        }
        browser.leave_frame().await;

        console(&browser, &node, node.admin()).await;
        browser.until(&says("[data-section=approvals] .rail-count", "4")).await;
        browser.open_section("approvals").await;
        browser.until(&says(&calls[1], "480.00")).await;
        browser.assert_accessible().await;
        pictures(&browser, "approvals").await;
        for (at, action, told) in [
            (1, "approve", "Refunded A1002."),
            (2, "reject", "not approved"),
            (3, "approve", "we are checking"),
            (4, "approve", "we are checking"),
            (3, "settle-done", "Refunded W1001."),
            (4, "settle-failed", "could not do this"),
        ] {
            confirm(&browser, &format!("{} [data-action={action}]", calls[at])).await;
            assert!(page.wait_for("ai").await.expect("the outcome").text.contains(told), "{action}");
            browser.until("!document.querySelector('[data-confirm]')").await;
            // The shop answers only the first refund.
            std::fs::write(dir.path().join("hold"), "").expect("written");
        }
        browser.until("!document.querySelector('[data-section=approvals] .rail-count')").await;
        browser.press("[data-tab=all]").await;
        browser.until(&says(&calls[1], "Approved by operations")).await;
        browser.press(&format!("{} a", calls[1])).await;
        browser.until(&says("body", "Refund: approved (operations)")).await;
        browser.open_section("settings").await;
        start_from_answers(&browser, &node).await;
        tab(&browser, "tools").await;
        browser.press("[data-edit=refund]").await;
        confirm(&browser, "[data-remove=refund]").await;
        browser.until(&says(".settings", "No tools yet")).await;
        browser.end().await;
    }
}
