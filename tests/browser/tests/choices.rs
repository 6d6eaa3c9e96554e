//! The buttons under an AI agent's questions, by mouse and keyboard and after a reload.

mod nightly {
    use crate::support::{AWAKE, ENTER, LIVE, chat, says, write};
    use tidegate_browser::{Browser, CONFIG, Node, patient};

    const OPEN: &str = ".chat-choices [data-choice]:not([aria-disabled=true])";

    #[tokio::test(flavor = "multi_thread")]
    async fn a_form_is_answered_with_buttons() {
        let tables = "[[tenant.ai]]\nseat = 9\nname = 'Assistant'\nfaq = ['faq.toml']\npeople = 'people'\n\
                      [[tenant.form]]\nname = 'gift'\nfile = 'gift.toml'\n";
        let queues = "[[queue]]\nname = 'bot'\nstep = [{ name = 's', who = 'ai' }]\n\
                      [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";
        let form = "title = 'Gift'\nstart_in = ['bot']\n\
                    [[question]]\nid = 'wrap'\ntype = 'yes_no'\nask = 'Shall we wrap it?'\n\
                    [[question]]\nid = 'card'\ntype = 'yes_no'\nask = 'Shall we add a card?'\n\
                    [[rule]]\nself_service = true\nsay = 'Wrap {wrap}, card {card}.'\n";
        let policy = patient().replacen("\"english\"]", "\"english\", \"ai\"]", 1).replacen(
            "\ndefault_queue",
            "\ndefault_queue = 'bot' #",
            1,
        );
        let files = [("gift.toml", form), ("faq.toml", include_str!("../../../examples/faq/shop.en.toml"))];
        let node = Node::with("127.0.0.1:0", &format!("{CONFIG}\n{tables}"), &format!("{policy}\n{queues}"), &files).await;
        let browser = Browser::start(420, 800, AWAKE).await;
        let open_buttons = |count: usize| format!("document.querySelectorAll('{OPEN}').length === {count}");
        chat(&browser, node.base()).await;
        write(&browser, "Hello there").await;
        browser.until(&open_buttons(2)).await;
        browser.press(&format!("{OPEN}[data-choice='2']")).await;
        browser.until(&says("main", "add a card")).await;
        browser.reload().await;
        browser.until(&format!("{LIVE} && {} && {}", says("main", "add a card"), open_buttons(2))).await;
        browser.keys(&format!("{OPEN}[data-choice='1']"), ENTER).await;
        browser.until(&says("main", "Wrap no, card yes.")).await;
        browser.until(&open_buttons(0)).await;
        browser.end().await;
    }
}
