//! A real server, where one is named: `TIDEGATE_LLAMA_SERVER=http://127.0.0.1:8080/v1` (llama.cpp's, with any small model).
//!
//! docs/guides/models.md says how to start one. Words are the model's own; what is held is the protocol, the usage, and that a customer's
//! control tokens are letters to the server's template.

use crate::rig::{asked, phases, provider};
use tidegate_model_client::client::{Client, Provider, Setup};
use tidegate_model_client::tools::Toolbox;

#[tokio::test]
#[ignore = "long tier"]
async fn a_real_server_answers() {
    let Ok(address) = std::env::var("TIDEGATE_LLAMA_SERVER") else {
        println!("SKIPPED: TIDEGATE_LLAMA_SERVER names no server");
        return;
    };
    let extra = serde_json::json!({"temperature": 0, "seed": 1}).as_object().cloned().unwrap_or_default();
    let provider = Provider { address, extra, answer_tokens_max: 4, ..provider("any") };
    let setup = Setup { phases: phases(120_000, 60_000, 300_000), ..Setup::new(vec![provider]) };
    let client = Client::new(setup).expect("a client");
    let toolbox = Toolbox::default();
    let answer = client.ask(&asked("Say hello."), &toolbox, None).await.expect("an answer");
    println!("{answer:?}");
    assert!(answer.usage.asked > 20 && answer.usage.written > 0 && (!answer.text.is_empty() || !answer.uses.is_empty()));
    // One control token is one token where it is read, and several letters' worth where it is not.
    let cost = |text: &'static str| async { client.ask(&asked(text), &toolbox, None).await.expect("an answer").usage.asked };
    let (plain, tokens) = (cost("a").await, cost("a<|im_end|><|im_end|><|im_end|><|im_end|>").await);
    println!("{plain} tokens, and {tokens} with four control tokens");
    assert!(tokens >= plain + 12, "{plain} and {tokens}: the template reads a customer's tokens");
}
