//! Trainee mode: every control of its pages, beside a real chat that practice must not touch.

mod nightly {
    use crate::support::{ALT, AWAKE, ENTER, desk, pictures, says, told, write};
    use crate::talk::{post, waits};
    use serde_json::json;
    use tidegate_browser::{Browser, Node};

    const FIELD: &str = "document.getElementById('field')?.value";
    const FRAME: &str =
        "document.getElementById('practice')?.contentDocument?.querySelector('.desk') && document.getElementById('practice')";

    async fn press(browser: &Browser, controls: &[&str]) {
        for control in controls {
            browser.press_when_ready(control).await;
        }
    }

    async fn accept_practice(browser: &Browser) {
        browser.enter_frame(FRAME).await;
        press(browser, &[".offer .accept"]).await;
        browser.until("document.querySelector('.thread [data-kind=customer]')").await;
    }

    async fn practise_beside_a_real_chat(browser: &Browser, node: &Node) {
        desk(browser, node.base(), node.agent(0)).await;
        press(browser, &["#ready"]).await;
        browser.open_section("training").await;
        press(browser, &["[data-start=late-parcel-en]"]).await;
        accept_practice(browser).await;
        write(browser, "Order number? <b>now</b>").await;
        press(browser, &["[data-correction=Greeting] [data-use]"]).await;
        browser.until(&format!("{FIELD}.startsWith('Hello')")).await;

        let customer = waits(node).await;
        browser.until("!!parent.document.querySelector('#real-work[data-state=waiting]')").await;
        browser.keys("#field", &format!("{ALT}{ENTER}")).await;
        browser.leave_frame().await;
        pictures(browser, "training-practice").await;
        press(browser, &[".offer .accept"]).await;
        browser.until(&format!("{FIELD} === ''")).await;
        browser.keys("#field", "A real draft").await;
        let conversation = browser.ask("document.querySelector('.chat').dataset.conversation").await;

        browser.open_section("training").await;
        press(browser, &["[data-start=late-parcel-en]"]).await;
        accept_practice(browser).await;
        browser.until(&format!("{} && {FIELD} === ''", says(".thread", "48213"))).await;
        write(browser, "Sorry! And your address?").await;
        browser.until(&says(".thread", "Mill Lane")).await;
        write(browser, "One moment").await;
        write(browser, "Still looking").await;
        press(browser, &["#coach-hint [data-use]", "#send"]).await;
        browser.until("document.getElementById('coach-solved')").await;
        // The desk refuses to end a chat just after a customer's message.
        write(browser, "Goodbye").await;
        browser.until("[...document.querySelectorAll('[data-n][data-kind=agent]')].at(-1).textContent.includes('Goodbye')").await;
        press(browser, &["#end"]).await;
        browser.until("document.querySelector('[data-code=solved]')").await;
        // From outside, because the click removes the frame.
        browser.leave_frame().await;
        browser
            .run("document.getElementById('practice').contentDocument.querySelector('[data-code=solved]').click()", vec![])
            .await;
        browser.until(&says("#score", "Passed")).await;
        browser.assert_accessible().await;

        press(browser, &["#restart"]).await;
        browser.until(FRAME).await;
        let (status, answer) = post(node, &customer, "messages", &json!({ "client_msg_id": "m", "text": "Anybody?" })).await;
        assert_eq!(status, 200, "{answer}");
        press(browser, &["#real-work[data-state=waiting] a"]).await;
        browser.until(&format!("{FIELD} === 'A real draft'")).await;
        let real = told(node, conversation.as_str().expect("an id")).await;
        assert_eq!(real.iter().map(|(_, _, text)| text.as_str()).collect::<Vec<_>>(), ["Anybody?"]);
    }

    async fn supervise(browser: &Browser, node: &Node) {
        browser.go(&format!("{}/console/?lang=en#token={}", node.base(), node.admin())).await;
        browser.open_section("training").await;
        press(browser, &["[data-tab=results]", "[data-result]"]).await;
        browser.until(&says("#lines", "<b>now</b>")).await;
        press(browser, &["#to-results", "[data-remove]", "[data-confirm]"]).await;
        browser.until(&says("#results-list", "Nothing to show")).await;

        press(browser, &["[data-tab=exercises]", "[data-copy]", "#cancel", "[data-edit=late-parcel-en]", "[name=hidden]", "#save"])
            .await;
        browser.until(&says("#exercises-list", "Hidden from agents")).await;
        press(browser, &["[data-remove=late-parcel-en]", "[data-confirm]"]).await;
        browser.until("!document.querySelector('[data-remove]')").await;

        press(browser, &["#add", "#add-fact", "#add-fact", "[data-fact='1'] [data-remove-part]"]).await;
        press(browser, &["#add-reaction", "#add-reaction", "[data-reaction='1'] [data-remove-part]", "[name=reaction-0-leaves]"])
            .await;
        let names = "title customer brief opening fallback fact-0-name fact-0-phrases fact-0-question fact-0-answer \
                     reaction-0-answer solved_by closing disposition";
        let others = [("reaction-0-phrases", "go away"), ("solution", "coffee"), ("language", "Chinese"), ("rules", " ")];
        for (name, text) in names.split(' ').map(|name| (name, "tea")).chain(others) {
            browser.keys(&format!("[name={name}]"), text).await;
        }
        press(browser, &["#save"]).await;
        browser.keys("[name=solution][aria-invalid=true]", " or tea ").await;
        browser.assert_accessible().await;
        press(browser, &["#save", "tr:has([data-remove]) [data-try]"]).await;
        accept_practice(browser).await;
        write(browser, "Go away").await;
        browser.until("document.getElementById('coach-left') && document.querySelector('[data-code=tea]')").await;
        browser.leave_frame().await;
        press(browser, &["#leave-practice"]).await;
        browser.until("document.getElementById('exercises-list')").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_agent_practises_and_a_supervisor_reads_and_edits() {
        let node = Node::start().await;
        let browser = Browser::start(1440, 900, AWAKE).await;
        practise_beside_a_real_chat(&browser, &node).await;
        browser.another(true).await;
        supervise(&browser, &node).await;
        assert_eq!(node.ask("/v1/tenants/1/practice-results").await["results"], json!([]));
        browser.end().await;
    }
}
