//! The built-in embedding model, with a generated BERT that knows two subjects.

use super::{ADMIN, FAQ, ok, site, tried};
use crate::support::run::{tidegate, tidegate_in};
use axum::response::Redirect;
use axum::routing::get;
use serde_json::{Map, Value, json};
use std::fs;
use std::path::Path;

const WIDTH: usize = 8;
/// Each token with the axis of its vector. If padding counted as text, every question would be about opening hours.
const TOKENS: [(&str, Option<usize>); 8] = [
    ("[PAD]", Some(2)),
    ("[UNK]", None),
    ("[CLS]", Some(0)),
    ("[SEP]", None),
    ("track", Some(1)),
    ("whereabouts", Some(1)),
    ("hours", Some(2)),
    ("closing", Some(2)),
];

fn tokenizer() -> Value {
    let special = |id: usize| json!({ "id": id, "content": TOKENS[id].0, "single_word": false, "lstrip": false, "rstrip": false, "normalized": false, "special": true });
    let vocabulary = Map::from_iter(TOKENS.iter().enumerate().map(|(id, (token, _))| ((*token).to_owned(), id.into())));
    let [first, last] = ["[CLS]", "[SEP]"].map(|token| json!({ "SpecialToken": { "id": token, "type_id": 0 } }));
    let [text, second] = ["A", "B"].map(|id| json!({ "Sequence": { "id": id, "type_id": 0 } }));
    let [begins, ends] = [2, 3].map(|id| json!({ "id": TOKENS[id].0, "ids": [id], "tokens": [TOKENS[id].0] }));
    json!({
        "version": "1.0",
        "padding": { "strategy": { "Fixed": 32 }, "direction": "Right", "pad_id": 0, "pad_type_id": 0, "pad_token": "[PAD]" },
        "added_tokens": Vec::from_iter((0..4).map(special)),
        "normalizer": { "type": "BertNormalizer", "clean_text": true, "handle_chinese_chars": true, "lowercase": true },
        "pre_tokenizer": { "type": "BertPreTokenizer" },
        "post_processor": {
            "type": "TemplateProcessing", "single": [first, text, last], "pair": [first, text, last, second, last],
            "special_tokens": { "[CLS]": begins, "[SEP]": ends },
        },
        "model": {
            "type": "WordPiece", "unk_token": "[UNK]", "continuing_subword_prefix": "##", "max_input_chars_per_word": 100,
            "vocab": vocabulary,
        },
    })
}

/// A safetensors file of a model without layers, so a text's vector is the sum of its tokens'.
fn weights() -> Vec<u8> {
    let words = TOKENS.iter().flat_map(|(_, axis)| (0..WIDTH).map(move |at| f32::from(Some(at) == *axis)));
    let mut header = Map::new();
    let mut numbers = Vec::new();
    for (name, values) in [
        ("word_embeddings.weight", words.collect()),
        ("position_embeddings.weight", vec![0.0; 64 * WIDTH]),
        ("token_type_embeddings.weight", vec![0.0; WIDTH]),
        ("LayerNorm.weight", vec![1.0_f32; WIDTH]),
        ("LayerNorm.bias", vec![0.0; WIDTH]),
    ] {
        let start = numbers.len();
        numbers.extend(values.iter().flat_map(|value| value.to_le_bytes()));
        let tensor = json!({ "dtype": "F32", "shape": [values.len() / WIDTH, WIDTH], "data_offsets": [start, numbers.len()] });
        header.insert(format!("embeddings.{name}"), tensor);
    }
    let header = Value::Object(header).to_string();
    [&(header.len() as u64).to_le_bytes(), header.as_bytes(), &numbers].concat()
}

fn write_model(folder: &Path) {
    let config = json!({
        "model_type": "bert", "hidden_act": "gelu", "hidden_size": WIDTH, "num_attention_heads": 2, "num_hidden_layers": 0,
        "max_position_embeddings": 64, "layer_norm_eps": 1e-12,
    });
    fs::create_dir_all(folder.join("1_Pooling")).expect("created");
    for (name, json) in [("config.json", config), ("1_Pooling/config.json", json!({})), ("tokenizer.json", tokenizer())] {
        fs::write(folder.join(name), json.to_string()).expect("written");
    }
    fs::write(folder.join("model.safetensors"), weights()).expect("written");
}

#[test]
fn a_running_node_uses_an_installed_model_and_keeps_it_when_another_is_damaged() {
    let site = site();
    let node = site.start();
    let agent = json!({ "settings": { "faq": ["faq.csv"], "people": "people" }, "files": { "faq.csv": { "text": FAQ } } });
    ok(&node, ADMIN, "PUT", "~/resources/ai/bot", agent);
    assert_eq!(tried(&node, "customer", "my whereabouts")["outcome"], "none");

    let [data, model, faq] = ["data", "model", "faq.csv"].map(|name| site.path(name).display().to_string());
    write_model(&site.path("model"));
    let install = || tidegate(["answers", "install-model", &data, "--from", &model]);
    install().ends(0, &[]);
    let answer = crate::support::sip::until("the vectors", || {
        Some(tried(&node, "customer", "my whereabouts")).filter(|answer| answer["matching"] == "embeddings")
    });
    assert_eq!(answer["source"], "track");

    let weights = weights();
    for (bytes, cause) in [(&weights[..weights.len() - 1], "cut short"), (b"version https://git-lfs".as_slice(), "Git LFS")] {
        fs::write(site.path("model/model.safetensors"), bytes).expect("written");
        install().ends(3, &["model.safetensors", cause]);
    }
    assert_eq!(tried(&node, "customer", "closing")["source"], "hours");
    let asked = tidegate(["answers", "ask", &faq, "--json", "--embeddings", &data, "closing"]).ends(0, &[]);
    assert_eq!(serde_json::from_str::<Value>(&asked.out).expect("JSON")["nearest"][0]["id"], "hours");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mirror_with_other_files_installs_nothing() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let mirror = format!("http://{}", listener.local_addr().expect("an address"));
    let routes = axum::Router::new().route("/file", get(async || "{}")).fallback(async || Redirect::temporary("/file"));
    tokio::spawn(axum::serve(listener, routes).into_future());
    let data = tempfile::tempdir().expect("a directory");
    let arguments = ["answers", "install-model", data.path().to_str().expect("UTF-8")];
    tidegate_in(arguments, &[("HF_ENDPOINT", &mirror)]).ends(3, &["config.json", "not the expected file", "--from"]);
    assert_eq!(fs::read_dir(data.path().join("models")).expect("a folder").count(), 0);
}
