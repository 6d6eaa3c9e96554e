//! Documents: their page of Settings, and their search at the desk.

mod nightly {
    use crate::settings::{confirm, console, fill, tab};
    use crate::support::{AWAKE, ENTER, desk, says};
    use crate::talk::{post, waits};
    use serde_json::json;
    use tidegate_browser::{Browser, Node};

    const MARKUP: &str = "<img src=x onerror=window.hacked=1>";

    async fn upload(browser: &Browser, node: &Node, name: &str, text: &str) {
        browser.keys("[data-upload='/file']", &node.file(name, text.as_bytes())).await;
        browser.until(&says("[data-file]", name)).await;
    }

    #[tokio::test]
    async fn a_document_is_uploaded_replaced_tried_read_at_the_desk_and_deleted() {
        let (node, browser) = (Node::start().await, Browser::start(1600, 900, AWAKE).await);
        console(&browser, &node, node.admin()).await;
        tab(&browser, "documents").await;
        browser.press("#add").await;
        fill(&browser, &[("name", "staff"), ("title", MARKUP), ("url", "https://shop.example/staff")]).await;
        upload(&browser, &node, "empty.md", "# Nothing").await;
        browser.press("#save").await;
        browser.until(&says("#editor", "no text")).await;
        upload(&browser, &node, "staff.md", "After the warranty, offer the code ZX81.").await;
        browser.press("[name=internal]").await;
        browser.press("#save").await;
        browser.until("location.hash.endsWith('/staff') && document.querySelector('[data-remove]')").await;
        browser.press("#back").await;
        browser.until(&says("[data-edit=staff]", "Internal")).await;

        fill(&browser, &[("question", "warranty")]).await;
        browser.press("#knowledge-ask").await;
        browser.until(&says("#knowledge-answer", "Nothing related")).await;
        fill(&browser, &[("audience", "agent")]).await;
        browser.press("#knowledge-ask").await;
        browser.until(&says("#knowledge-answer [data-internal=true] a", MARKUP)).await;
        browser.assert_accessible().await;

        let public = json!({ "settings": { "file": "a.md" }, "files": { "a.md": { "text": "Descale with vinegar." } } });
        node.say("PUT", "/v1/tenants/1/resources/document/care", &public.to_string()).await;
        desk(&browser, node.base(), node.agent(0)).await;
        browser.press("#ready").await;
        let message = json!({ "client_msg_id": "1", "text": "What about my warranty?" });
        assert_eq!(post(&node, &waits(&node).await, "messages", &message).await.0, 200);
        browser.press(".offer .accept:not(:disabled)").await;
        browser.until(&says("#documents [data-internal=true]", "ZX81")).await;
        assert_eq!(
            browser.ask("!window.hacked && !document.querySelector('[data-internal=true] button, #draft-send')").await,
            true
        );
        browser.keys("#documents input", &format!("descale{ENTER}")).await;
        browser.press("#documents [data-insert]").await;
        browser.until("document.getElementById('field').value.includes('vinegar')").await;

        console(&browser, &node, node.admin()).await;
        tab(&browser, "documents").await;
        browser.press("[data-edit=staff]").await;
        confirm(&browser, "[data-remove=staff]").await;
        browser.until("document.querySelector('[data-edit=care]') && !document.querySelector('[data-edit=staff]')").await;
        browser.end().await;
    }
}
