//! An AI agent's Markdown on each channel. The pages are tested with the same model-written cases.

use proptest::prelude::*;
use tidegate_channels::{Markup, render_markdown};

#[derive(serde::Deserialize)]
struct Cases {
    unchanged: Vec<String>,
    html: Vec<(String, String)>,
}

#[test]
fn plain_text_stays_and_markdown_is_formatted() {
    let cases: Cases = serde_json::from_str(include_str!("markdown.json")).expect("the cases");
    let html = |text: &str| render_markdown(text, Markup::Html).replace("<br>", "");
    for text in cases.unchanged {
        assert_eq!(render_markdown(&text, Markup::Plain), text);
        assert_eq!(render_markdown(&text, Markup::WhatsApp), text);
        assert!(!html(&text).contains('<'), "{text}");
    }
    for (text, expected) in cases.html {
        assert_eq!(html(&text), expected);
    }
}

#[test]
fn each_channel_gets_its_own_marks() {
    let text = "[Assistant] ## Returns\n- **Free**, *fast*\n- [Start](https://a.example/r) or https://a.example/s?t=1.";
    for (markup, expected) in [
        (Markup::Plain, "Returns\n- Free, fast\n- Start ( https://a.example/r ) or https://a.example/s?t=1."),
        (Markup::WhatsApp, "*Returns*\n- *Free*, _fast_\n- Start ( https://a.example/r ) or https://a.example/s?t=1."),
        (Markup::Speech, "Returns\nFree, fast\nStart or a.example."),
    ] {
        assert_eq!(render_markdown(text, markup), format!("[Assistant] {expected}"));
    }
}

proptest! {
    #[test]
    fn no_text_becomes_html_or_is_lost(text in r"([*_~`#!()\[\]\\ \n\r中a]|<q>|\]\(https://a\.example\)){0,40}") {
        prop_assert!(!render_markdown(&text, Markup::Html).contains("<q"));
        let ended = text + "\nend";
        for markup in [Markup::Plain, Markup::WhatsApp, Markup::Speech] {
            prop_assert!(render_markdown(&ended, markup).ends_with("\nend"));
        }
    }
}
