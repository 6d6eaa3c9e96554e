//! Agents' files reach each provider that takes them, and are refused at the desk otherwise.

use super::mock::{Call, Mock, SECRET, plain_feishu, site, sms, write};
use super::{Admin, path_of};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::files::picture;
use crate::serve::talk::{soon, take};
use crate::support::mail::eventually;
use serde_json::{Value, json};
use tidegate_channels::client::{ClaimSeen, DeskClient};
use tidegate_harness::http::Request;

const PDF: &str = "%PDF-1.4 an invoice";

/// Every provider's success at once.
fn accept(_: &Call, _: &[Call]) -> (u16, Value) {
    let answer = json!({
        "ok": true, "code": 0, "errcode": 0, "sid": "1", "message_id": "1", "messages": [{"id": "1"}], "processQueryKey": "1",
        "accessToken": "t", "tenant_access_token": "t", "id": "UP", "media_id": "UP", "image_id": "UP",
        "data": {"error_code": 0, "access_token": "t", "image_key": "UP", "file_key": "UP"},
    });
    (200, answer)
}

async fn send(desk: &mut DeskClient, claim: &ClaimSeen, name: &str, media_type: &str, bytes: Vec<u8>) {
    let file = soon("an upload", desk.upload(&claim.claim, name, media_type, bytes)).await;
    soon("the message", desk.send_file(&claim.claim, &file)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn each_profile_sends_the_files_that_its_provider_takes() {
    // How many of a picture and a document are refused, and what the provider's calls hold.
    let cases: [(&str, usize, &[&str]); 8] = [
        ("whatsapp", 0, &["/42/media", PDF, r#""image":{"id":"UP"}"#, r#""filename":"发票.pdf""#, r#""type":"document""#]),
        (
            "telegram",
            0,
            &["/sendPhoto", "/sendDocument", "\"chat_id\"\r\n\r\n7\r\n", r#"name="document"; filename="发票.pdf""#, PDF],
        ),
        ("messenger", 0, &[r#""type":"image""#, r#""type":"file""#, r#"{"id":"7"}"#, "filedata", PDF]),
        ("feishu", 0, &["/im/v1/images", "/im/v1/files", PDF, r#"\"image_key\":\"UP\""#, r#"\"file_key\":\"UP\""#]),
        ("dingtalk", 0, &["/media/upload?access_token=t&type=file", PDF, r#"\"photoURL\":\"UP\""#, r#"\"fileType\":\"pdf\""#]),
        ("douyin", 1, &[r#""client_key":"k""#, r#"name="image"; filename="a.png""#, r#""media_id":"UP""#]),
        ("weibo", 2, &[]),
        ("signed", 0, &["image/png", r#""base64":"JVBERi0xLjQgYW4gaW52b2ljZQ==""#]),
    ];
    let mock = Mock::start(accept).await;
    let site = site(&cases.iter().zip(30..).map(|(case, number)| mock.account(case.0, number)).collect::<String>());
    std::fs::write(site.path("feishu.toml"), plain_feishu()).expect("written");
    site.edit("tidegate.toml", "profile = 'feishu'", "profile = 'feishu.toml'");
    let node = site.start();
    let mut desk = node.desk("Lin").await;
    for (profile, refused, expected) in cases {
        write(&node, profile, "7", "Hi");
        let claim = take(&mut desk).await;
        send(&mut desk, &claim, "a.png", "image/png", picture(100)).await;
        send(&mut desk, &claim, "发票.pdf", "application/pdf", PDF.into()).await;
        // A conversation's replies leave in order.
        soon("a text", desk.send_text(&claim.claim, "Goodbye")).await;
        let calls = eventually(profile, || {
            let calls: String = mock.calls(&format!("/{profile}")).into_iter().flat_map(|call| [call.path, call.body]).collect();
            calls.contains("Goodbye").then_some(calls)
        });
        expected.iter().for_each(|part| assert!(calls.contains(part), "{profile} lacks {part}: {calls}"));
        eventually("the refusals", || {
            let items = Admin(&node, Site::ADMIN).list(&format!("conversations/{}/messages", claim.conversation), "items");
            (items.iter().filter(|item| item["item"] == "undelivered").count() == refused).then_some(())
        });
        soon("the end", desk.end(&claim.claim)).await;
        soon("the wrap-up", desk.wrap_up(&claim.claim, "solved")).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn twilio_fetches_a_file_from_any_node_until_it_is_erased() {
    let mock = Mock::start(accept).await;
    let stand = Stand::with(&mock.account("twilio", 30), &[("provider.secret", SECRET)]);
    let (leader, document) = (stand.leader(), PDF.repeat(10_000));
    let mut desk = stand.node(leader).desk("Lin").await;
    sms(stand.node(leader), "+12125550100", "Hi");
    let claim = take(&mut desk).await;
    send(&mut desk, &claim, "too-large.png", "image/png", picture((5 << 20) + 1)).await;
    send(&mut desk, &claim, "发票.pdf", "application/pdf", document.clone().into()).await;
    let url = eventually("the message", || mock.calls("MediaUrl").first().map(|call| call.field("MediaUrl")));
    let fetch = |at: usize, path: &str| Request::unchunked(path).send(&stand.node(at).address()).expect("a response");
    for at in 0..3 {
        let file = fetch(at, path_of(&url));
        assert!(file.header("content-type") == Some("application/pdf") && file.body == document, "{}", file.head);
    }
    assert_eq!(fetch(leader, path_of(&url[..url.len() - 1])).status, 404);
    assert_eq!(
        stand.ask(leader, "POST", &format!("/v1/tenants/1/conversations/{}/erase", claim.conversation), &json!({})).status,
        200
    );
    assert_eq!(fetch(leader, path_of(&url)).status, 404);
}
