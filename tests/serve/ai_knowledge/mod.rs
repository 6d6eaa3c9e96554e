//! Documents and embeddings on a real node. The texts are model-written.

mod built_in;
mod nightly;
mod providers;

use super::ai::{heard, served};
use super::configured::{Site, reload};
use super::talk::{soon, take};
use super::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use crate::support::run::tidegate;
use crate::support::sip::until;
use axum::Json;
use axum::http::StatusCode;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_channels::client::DeskEvent;
use tidegate_model_client::standin::{Play, Standin};

const ADMIN: &str = Site::ADMIN;
const POLICY: &str = "name = 'p'\ndefault_queue = 'bot'\ndefault_class = 'regular'\nskills = ['ai']\nclass = [{ name = 'regular' }]\n\
    queue = [{ name = 'bot', step = [{ name = 's', who = 'ai' }] }, { name = 'people', step = [{ name = 's', who = 'not ai' }] }]";
const FAQ: &str = "id,question,answer\ntrack,Track a parcel,Open your orders.\nhours,Opening hours,Nine to five.\n";
const WARRANTY: &str = "How long is the kettle warranty?";
const CITATION: &str = "Source: Manual, page 2 https://shop.example/m.pdf#page=2";
const SECRET: &str = "ZX81";

/// A tenant with one internal document in its file.
fn site() -> Site {
    let site = Site::new();
    let config = "data_dir = 'data'\nsegment_mib = 1\nresources.networks = ['127.0.0.1']\n\
        admin = [{ name = 'ops', scope = 'admin', token_file = 'ops.token' }]\n\
        [[tenant]]\nid = 1\npolicy = 'policy.toml'\nagent = [{ seat = 1, name = 'Lin' }]\ninbox = [{ name = 'shop', account = 1 }]\n\
        document = [{ name = 'staff', file = 'staff.md', internal = true }]\n";
    let staff = format!("# Goodwill\nAfter the kettle warranty has ended, use the code {SECRET}.");
    for (name, text) in [("tidegate.toml", config), ("policy.toml", POLICY), ("faq.csv", FAQ), ("staff.md", staff.as_str())] {
        std::fs::write(site.path(name), text).expect("written");
    }
    site
}

/// An empty page, and one with a line of text. Poppler rebuilds the missing table of offsets.
fn pdf(line: &str, trailer: &str) -> String {
    let content = format!("BT /F 12 Tf 50 700 Td ({line}) Tj ET");
    format!(
        "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n2 0 obj <</Type/Pages/Count 2/Kids[3 0 R 4 0 R]>> endobj\n\
         3 0 obj <</Type/Page/Parent 2 0 R>> endobj\n4 0 obj <</Type/Page/Parent 2 0 R/Contents 5 0 R\
         /Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj\n\
         5 0 obj <</Length {}>> stream\n{content}\nendstream endobj\ntrailer <</Root 1 0 R{trailer}>>\n",
        content.len()
    )
}

fn document(file: &str, text: &str) -> Value {
    json!({ "settings": { "file": file, "title": "Manual", "url": "https://shop.example/m.pdf" }, "files": { file: { "text": text } } })
}

fn bot(key: &str, model: Value) -> Value {
    json!({ "settings": { "faq": ["faq.csv"], "people": "people", key: model }, "files": { "faq.csv": { "text": FAQ } } })
}

fn tried(node: &Node, audience: &str, question: &str) -> Value {
    ok(node, ADMIN, "POST", "~/knowledge/ask", json!({ "question": question, "audience": audience }))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn documents_are_cited_and_an_internal_one_reaches_no_customer_model_or_draft() {
    const MANUAL: &str = "~/resources/document/manual";
    tidegate_harness::require(&["pdftotext"]);
    let (site, model) = (site(), Standin::listen("127.0.0.1:0".parse().unwrap()).await.unwrap());
    let node = site.start();
    let locked = format!("/Encrypt<</Filter/Standard/V 1/R 2/P -4/O({0})/U({0})>>/ID[(a)(a)]", "x".repeat(32));
    for (file, cause) in [(pdf("", ""), "scanned"), (pdf("a", &locked), "encrypted"), ("%PDF-1.4".into(), "damaged")] {
        let refused = ask(&node, ADMIN, "PUT", MANUAL, document("m.pdf", &file));
        assert!(refused.status >= 400 && refused.text.contains(cause), "{}", refused.text);
    }
    let put = ok(&node, ADMIN, "PUT", MANUAL, document("m.pdf", &pdf("The kettle warranty lasts three years.", "")));
    assert!(text(&put["warnings"][0]).contains("1 page(s) have no text"), "{put}");
    ok(&node, ADMIN, "PUT", "~/resources/document/care", document("care.html", "<h1>保养</h1><p>请每月用白醋清除水垢。"));
    node.kill();

    let (node, draft) = (site.start(), format!("The kettle warranty lasts three years.\n\n{CITATION}"));
    let for_agent = tried(&node, "agent", WARRANTY);
    assert_eq!((text(&for_agent["text"]), &for_agent["passages"][0]["internal"]), (draft.clone(), &json!(true)));
    assert!(text(&tried(&node, "agent", "怎么清除水垢")["text"]).contains("白醋清除水垢。\n\n来源：Manual"));
    assert_eq!(tried(&node, "customer", WARRANTY)["passages"], json!([]));
    assert!(get(&node, ADMIN, "~/configuration").to_string().contains("[[tenant.document]]"));

    ok(
        &node,
        ADMIN,
        "PUT",
        "~/resources/ai/bot",
        bot("model", json!({ "address": model.address(), "model": "any", "mode": "alone" })),
    );
    let (mut desk, mut page) = (node.desk("Lin").await, served(&node).await);
    model.play([Play::saying("Three years【1】.", Duration::ZERO)]);
    soon("a question", page.send_text(WARRANTY)).await;
    let said = heard(&mut page).await.text;
    assert!(said.contains("Three years.") && said.contains(CITATION), "{said}");
    // From here on the model repeats what it is sent, which cites nothing.
    soon("a wish", page.send_text("agent")).await;
    take(&mut desk).await;
    soon("a question", page.send_text(WARRANTY)).await;
    let hint = loop {
        match soon("a draft", desk.next_event()).await {
            DeskEvent::Hint(hint) if !hint.text.is_empty() => break hint,
            _ => {}
        }
    };
    assert_eq!(hint.text, draft);
    assert!(model.seen().len() >= 2 && !json!(model.seen()).to_string().contains(SECRET));

    let token = text(&node.line["agents"][0]["token"]);
    let search = || ok(&node, &token, "POST", "desk/knowledge", json!({ "question": WARRANTY })).to_string();
    assert!(search().contains(SECRET));
    ok(&node, ADMIN, "PUT", MANUAL, json!({ "settings": { "file": "m.pdf", "internal": true } }));
    assert_eq!(tried(&node, "agent", WARRANTY)["text"], Value::Null, "no draft once it is internal");
    ok(&node, ADMIN, "DELETE", MANUAL, Value::Null);
    site.edit("staff.md", SECRET, "QL84");
    reload(&node, "1 resources");
    assert!(search().contains("QL84") && !search().contains("three years"));

    ok(&node, ADMIN, "PUT", "tenants/7", json!({ "size": "small" }));
    let other = ok(&node, ADMIN, "POST", "tenants/7/knowledge/ask", json!({ "question": WARRANTY, "audience": "agent" }));
    assert_eq!(other["passages"], json!([]));
    ok(&node, ADMIN, "PUT", "~/resources/quotas/default", json!({ "settings": { "resource_files_mib": 1 } }));
    let full = ask(&node, ADMIN, "PUT", MANUAL, document("many.md", &"# a\nb\n".repeat(20_000)));
    assert!(full.text.contains("limit-reached") && full.text.contains("resource_files_mib"), "{}", full.text);
}

/// A model that knows three subjects. It fails on the word "fail" and never answers "hang". Returns its address and what it was sent.
async fn embedding_server() -> (String, Arc<Mutex<Vec<String>>>) {
    let (listener, seen) = (tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::<Mutex<Vec<String>>>::default());
    let (address, kept) = (format!("http://{}/v1", listener.local_addr().unwrap()), Arc::clone(&seen));
    let embed = move |Json(request): Json<Value>| async move {
        let texts: Vec<String> = serde_json::from_value(request["input"].clone()).unwrap();
        kept.lock().unwrap().extend(texts.clone());
        if texts[0].contains("hang") {
            std::future::pending::<()>().await;
        }
        let subjects = [["Track", "whereabouts"], ["hours", "closing"], ["vinegar", "limescale"]];
        let row = |text: &String| subjects.map(|words| if words.iter().any(|word| text.contains(*word)) { 1.0 } else { -0.01 });
        let data: Vec<_> = texts.iter().map(|text| json!({ "embedding": row(text) })).collect();
        (if texts[0].contains("fail") { StatusCode::INTERNAL_SERVER_ERROR } else { StatusCode::OK }, Json(json!({ "data": data })))
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().route("/v1/embeddings", axum::routing::post(embed))).into_future());
    (address, seen)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn embeddings_match_by_meaning_are_cached_and_give_way_to_words() {
    let (site, (address, seen)) = (site(), embedding_server().await);
    let node = site.start();
    let put = |settings: Value| ask(&node, ADMIN, "PUT", "~/resources/ai/bot", bot("embeddings", settings));
    assert!(put(json!({ "address": address, "model": "m", "answer_lead": 2 })).text.contains("must be 0 to 1"));
    assert_eq!(put(json!({ "address": address, "model": "m", "timeout_s": 60 })).status, 201);
    assert_eq!(ok(&node, ADMIN, "POST", "~/resources/ai/bot/test", json!({}))["steps"][2]["ok"], true);
    assert_eq!(tried(&node, "customer", "my whereabouts")["source"], "track");
    assert_eq!(tried(&node, "customer", "whereabouts at closing")["choices"].as_array().map(Vec::len), Some(2));
    assert_eq!(tried(&node, "customer", "sing a song")["outcome"], "none");
    ok(&node, ADMIN, "PUT", "~/resources/document/care", document("care.md", "Rinse with vinegar."));
    assert_eq!(tried(&node, "agent", "limescale")["source"], "care");
    ok(&node, ADMIN, "PUT", "~/resources/document/more", document("more.md", "Dry it well."));
    assert_eq!(tried(&node, "agent", "limescale")["source"], "care");
    let times = |word: &str| seen.lock().unwrap().iter().filter(|text| text.contains(word)).count();
    assert_eq!(["Track", "vinegar", "limescale", SECRET].map(times), [1, 1, 1, 0]);

    let faq = site.path("faq.csv").display().to_string();
    let command = |question: &str| tidegate(["answers", "ask", faq.as_str(), "--embeddings", address.as_str(), question]);
    assert_eq!(command("my whereabouts").ends(0, &["similarity 1.00"]).out.trim(), "Open your orders.");
    command("fail").ends(1, &["the embedding model failed"]);

    assert_eq!(put(json!({ "address": address, "model": "m", "timeout_s": 1 })).status, 200);
    let falls_back = |question: &str| {
        let answer = tried(&node, "customer", question);
        assert!(
            answer["matching"] == "fallback" && (answer["source"] == "track" || answer["choices"][0] == "Track a parcel"),
            "{answer}"
        );
    };
    falls_back("track parcel hang");
    until("the breaker to spare the model", || {
        let before = times("fail");
        falls_back("track parcel fail");
        (times("fail") == before).then_some(())
    });
}
