//! The editor of guided forms and its preview, judged by what the node saves. `controls` presses whatever is left.

mod nightly {
    use crate::settings::{confirm, console, fill, save_is_refused, tab};
    use crate::support::{AWAKE, says};
    use serde_json::json;
    use tidegate_browser::{Browser, Node};

    const WITH_TOOL: &str = "title = 'Status'\nquestion = [{ id = 'photo', type = 'file', ask = 'A photo?' }]\ntool.name = 'orders'\n\
        rule = [{ self_service = true, say = 'It is {tool.state}.' }]";

    async fn press(browser: &Browser, selectors: &[&str]) {
        for selector in selectors {
            browser.press_when_ready(selector).await;
        }
    }

    /// Presses a control of the preview, and waits for the response.
    async fn play(browser: &Browser, selector: &str, response: &str) {
        browser.press_when_ready(selector).await;
        browser.until(&says("#try[aria-busy=false] #try-log", response)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_form_is_made_from_a_template_tried_edited_uploaded_and_deleted() {
        let node = Node::start().await;
        let browser = Browser::start(1600, 1200, AWAKE).await;
        console(&browser, &node, node.admin()).await;
        tab(&browser, "forms").await;
        play(&browser, "[data-new=form-triage]", "not medical advice").await;
        play(&browser, "[data-answer='1']", "main problem").await;
        browser.keys("#try-text", "my chest hurts").await;
        play(&browser, "#try-send", "Priority: emergency").await;
        play(&browser, "[data-try=voice]", "go back\" to change").await;
        play(&browser, "#try-silence", "stopped answering").await;
        play(&browser, "[data-try=zh]", "不是医疗建议").await;
        browser.assert_accessible().await;

        press(&browser, &["[data-open='/question/2']"]).await;
        fill(&browser, &[("question-2-id", "heat"), ("danger-queue", "support")]).await;
        press(&browser, &["[data-up='/question/2']"]).await;
        save_is_refused(&browser, "no earlier question").await;
        press(&browser, &["[data-down='/question/1']", "[data-add='/question']"]).await;
        fill(&browser, &[("question-7-ask-en", "Insured?"), ("question-7-type", "yes_no")]).await;
        press(&browser, &["[data-choice='/start_in/sales']", "[data-add='/rule']"]).await;
        fill(&browser, &[("rule-5-when-0-subject", "question"), ("rule-5-when-0-test", "is_not"), ("rule-5-class", "gold")]).await;
        press(&browser, &["#save"]).await;
        browser.until("location.hash.endsWith('/form/triage') && !document.querySelector('[name=name]')").await;
        let saved = node.ask("/v1/tenants/1/forms/triage").await["definition"].take();
        assert_eq!(saved["rule"][5], json!({ "when": [{ "field": "question", "is_not": ["yes"] }], "class": "gold" }));
        assert_eq!(saved["rule"][2]["summary"]["en"], "High fever, {heat} °C");
        assert_eq!(
            json!([saved["start_in"], saved["danger"]["queue"], saved["danger"]["class"]]),
            json!([["sales"], "support", "emergency"])
        );

        browser.until(&says("#form-questions", "Insured?")).await;
        press(&browser, &["#form-file summary"]).await;
        browser.keys("[data-upload=form]", &node.file("status.toml", WITH_TOOL.as_bytes())).await;
        browser.until(&says("#try-log", "A photo?")).await;
        press(&browser, &["#save"]).await;
        browser.until(&says("#form-questions", "A photo?")).await;
        play(&browser, "#try-file", "orders").await;
        play(&browser, "#try-failure", "gave no result").await;
        press(&browser, &["#try-restart", "#try-file"]).await;
        fill(&browser, &[("try-state", "on its way")]).await;
        play(&browser, "#try-result", "It is on its way.").await;

        confirm(&browser, "[data-remove=triage]").await;
        browser.until("location.hash.endsWith('/forms')").await;
        assert_eq!(node.ask("/v1/tenants/1/resources?kind=form").await["resources"], json!([]));
        browser.end().await;
    }
}
