//! One customer in WeChat and on the site, through the real binary: proofs link his conversations, his agent reads one history, his
//! page reads its own conversation and no other one, and a link that is taken back leaves nothing.

use crate::serve::talk::{meet, page_items, soon, take};
use crate::serve::wechat::Platform;
use crate::support::node::{Node, PATIENCE, Serve};
use serde_json::{Value, json};
use std::process::Command;
use tidegate_channels::provider::http::{Caller, post_json};

pub async fn prove(node: &Node, conversation: &str, body: &Value) -> Value {
    let url = format!("{}/v1/tenants/1/conversations/{conversation}/identities", node.base());
    let mut request = post_json(&url, body).expect("a request");
    let token = format!("Bearer {}", node.admin());
    for (name, value) in [("authorization", token), ("idempotency-key", body.to_string().replace(' ', ""))] {
        request.headers_mut().insert(name, value.parse().expect("a header"));
    }
    let answered = Caller::new(PATIENCE).call(request, 1 << 20).await.expect("an answer");
    assert_eq!(answered.status.as_u16(), 200, "{}", String::from_utf8_lossy(&answered.body));
    serde_json::from_slice(&answered.body).expect("JSON")
}

#[tokio::test]
async fn his_agent_reads_one_history_and_his_page_its_own() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--wechat-sim").start();
    let phone = node.line["wechat_phone"].as_str().expect("a phone").split("/?").next().expect("an address").to_owned();
    let platform = Platform::at(&phone);
    let mut lin = node.desk("Lin").await;
    assert!(platform.say("wang", "我的订单号是 618").await);
    let in_wechat = take(&mut lin).await.conversation;

    // The site's customer says that he is Wang, and somebody else does so, too.
    let mut page = node.customer().await;
    let mut stranger = node.customer().await;
    meet(&mut stranger, &mut lin).await;
    soon("a claim", stranger.send_text("I am wang, union-wang")).await;
    let token = |name: &str| {
        let agents = node.line["agents"].as_array().expect("agents");
        agents.iter().find(|agent| agent["name"] == name).and_then(|agent| agent["token"].as_str()).expect("a token").to_owned()
    };
    let past = |token: &str, of: &str| node.admin_request("GET", &format!("/v1/desk/history?conversation={of}"), token, "", "");
    assert_eq!(past(&token("Lin"), stranger.conversation()).json()["others"], json!([]), "claims open nothing");

    // The platform has his UnionID from his own sign-in.
    let proof = json!({"by": "union_id", "value": "union-wang", "account": 1});
    let known = prove(&node, page.conversation(), &proof).await;
    assert_eq!(known["linked"][0]["conversation"], in_wechat, "{known}");
    let claim = meet(&mut page, &mut lin).await;
    let here = page.conversation().to_owned();
    let others = past(&token("Lin"), &here).json();
    assert_eq!((&others["others"][0]["channel"], &others["others"][0]["by"]), (&json!("wechat"), &json!(["union_id"])), "{others}");
    let items = past(&token("Lin"), &format!("{here}&of={in_wechat}"));
    assert!(items.text.contains("我的订单号是 618"), "{}", items.text);
    // Nobody else's agent, nor a conversation that is none of his.
    past(&token("Chen"), &here).problem(403, "foreign-conversation");
    past(&token("Lin"), &format!("{here}&of={}", stranger.conversation())).problem(403, "foreign-conversation");
    past(page.token(), &here).problem(403, "foreign-token");

    // Everything that his page is ever told, and what it may ask for.
    soon("the answer", lin.send_text(&claim.claim, "您好")).await;
    let n = soon("a message", page.send_text("hello")).await.n;
    let told = page_items(&mut page, n).await;
    assert!(told.iter().any(|item| item.text == "您好") && told.iter().all(|item| !item.text.contains("618")), "{told:?}");
    let read = node.admin_request("GET", "/v1/web/transcript", page.token(), "", "");
    // His words, not their digits: ids and times may hold those.
    assert!(read.text.contains("您好") && !read.text.contains("订单号") && !read.text.contains("union"), "{}", read.text);

    let identity = known["identities"][0]["identity"].as_str().expect("an id");
    let path = format!("/v1/tenants/1/conversations/{here}/identities/{identity}");
    for _ in 0..2 {
        let left = node.admin_request("DELETE", &path, &node.admin(), "", "");
        assert_eq!(
            (left.status, &left.json()["linked"], &left.json()["identities"][0]["stands"]),
            (200, &json!([]), &json!(false))
        );
    }
    assert_eq!(past(&token("Lin"), &here).json()["others"], json!([]));
    past(&token("Lin"), &format!("{here}&of={in_wechat}")).problem(403, "foreign-conversation");
    node.admin_request("DELETE", &path, &token("Lin"), "", "").problem(401, "unauthorised");

    // The log holds all of it, and the twin reads it.
    let (status, said) = node.terminate();
    assert_eq!(status.code(), Some(0), "{said}");
    let replayed =
        Command::new(env!("CARGO_BIN_EXE_tidegate")).arg("replay").arg(dir.path()).arg("--json").output().expect("it runs");
    let report: Value = serde_json::from_slice(&replayed.stdout).expect("JSON");
    assert_eq!((replayed.status.code(), &report["unreadable"]), (Some(0), &json!([])), "{report}");
    assert_eq!(report["tenants"][0]["offered"], 3, "{report}");
}
