//! Each kind of account uses only its own calls and types, says who its customers are, and shows in its health what loses them.

use super::support::{Stand, soon};
use crate::contract::providers::{delivery, heard};
use serde_json::{Value, json};
use tidegate_channels::provider::Provider;
use tidegate_channels::verified_customer;
use tidegate_channels::wechat::api::ApiError;
use tidegate_channels::wechat::standin::WorldControls as _;
use tidegate_channels::wechat::standin::world::Code;
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::output::Item;
use tidegate_model::port::{Delivery, PushAnswer, Undelivered};

const PNG: &[u8] = b"\x89PNG\r\n\x1a\n";
const MP4: &[u8] = b"\0\0\0\x18ftypmp42\0\0\0\0mp42isom";
const AMR: &[u8] = b"#!AMR\n\x3c\0\0\0\0\0\0\0";
const API_OFF: Code = Code(95_017, "api switch off");

impl<P: Provider> Stand<P> {
    /// A customer sends a file, and an agent sends it back: the type of the message that arrives, if one does.
    async fn returns(&self, peer: &str, bytes: &[u8]) -> Option<String> {
        assert!(self.platform.show(peer, "application/octet-stream", bytes.to_vec()).await);
        let files = || self.port.files(self.conversation(peer));
        soon("the copy", self.port.until(|| !files().is_empty())).await;
        let mut body = Vec::new();
        files()[0].as_ref().encode(&mut body);
        let item = Item::FileFromSeat { seat: tidegate_model::SeatId(1) };
        let answer = self.account.send(Delivery { item, body: body.into(), ..delivery(peer, 1, "") }).await;
        let shown = self.phone(peer).pop();
        assert_eq!(answer, if shown.is_some() { PushAnswer::Sent } else { PushAnswer::Refused(Undelivered::Content) });
        Some(shown?.split_once(' ')?.0.to_owned())
    }

    async fn file_types(&self) -> Vec<String> {
        let mut types = Vec::new();
        for (peer, bytes) in [("a", PNG), ("b", AMR), ("c", MP4), ("d", b"%PDF-1.7\n")] {
            types.extend(self.returns(peer, bytes).await);
        }
        assert_eq!(self.platform.world().foreign_calls(), [""; 0]);
        types
    }

    /// What a tool gets as `customer`.
    fn for_tools(&self, peer: &str) -> Value {
        json!(verified_customer(&self.items(peer)))
    }

    /// The profiles that agents are shown, oldest first.
    fn profiles(&self, peer: &str) -> Vec<Value> {
        let profiles = self.items(peer).into_iter().filter(|item| item.item == Item::Annotated { kind: Annotation::Profile });
        profiles.map(|item| Profile::read(&String::from_utf8_lossy(&item.body))).map(|it| json!([it.name, it.attributes])).collect()
    }

    async fn writes(&self, peer: &str, text: &str) {
        assert!(self.platform.say(peer, text).await);
        soon(text, self.port.until(|| heard(&self.port, peer).iter().any(|heard| heard == text))).await;
    }

    /// Whether the account is failing, and its last error.
    fn health(&self) -> (bool, String) {
        let report = self.account.health().expect("tracked").report();
        (report.is_failing, report.last_error.unwrap_or_default().0)
    }
}

#[tokio::test]
async fn each_kind_sends_only_the_files_that_it_can() {
    assert_eq!(Stand::official(|_| {}).await.file_types().await, ["[image]", "[voice]", "[video]"]);
    assert_eq!(Stand::mini_program(|_| {}).await.file_types().await, ["[image]"]);
    assert_eq!(Stand::kefu(|_| {}).await.file_types().await, ["[image]", "[voice]", "[video]", "[file]"]);
}

#[tokio::test]
async fn a_mini_program_types_on_its_own_path_and_asks_for_no_user_info() {
    let stand = Stand::mini_program(|config| config.union_ids = true).await;
    stand.writes("o1", "在吗").await;
    stand.account.typing(stand.conversation("o1"));
    soon("the sign", stand.platform.until(|world| world.typings("o1") == 1)).await;
    assert_eq!(stand.platform.world().foreign_calls(), [""; 0]);
}

#[tokio::test]
async fn the_mock_refuses_what_a_kind_lacks() {
    fn code<T>(answer: Result<T, ApiError>) -> Option<i64> {
        if let Err(ApiError::Refused { code, .. }) = answer { Some(code) } else { None }
    }
    let stand = Stand::official(|_| {}).await;
    stand.writes("o1", "在吗").await;
    let api = stand.account.api();
    let send = async |message: &Value| code(api.post("/cgi-bin/message/custom/send", message).await);
    let typing = json!({"touser": "o1", "command": "Typing"});
    let media_id = api.upload("video", "a.mp4", "video/mp4", MP4).await.expect("uploaded");
    let video = json!({"touser": "o1", "msgtype": "video", "video": {"media_id": media_id}});
    assert_eq!(send(&video).await, Some(40_007), "it has no thumbnail");
    assert_eq!(send(&json!({"touser": "o1", "msgtype": "file", "file": {"media_id": media_id}})).await, Some(40_008));
    for path in ["/cgi-bin/message/custom/business/typing", "/cgi-bin/kf/send_msg"] {
        assert_eq!(code(api.post(path, &typing).await), Some(48_001), "{path}");
    }
    stand.platform.world().play_mini_program();
    assert_eq!(send(&video).await, Some(40_008));
    assert_eq!(code(api.upload("voice", "a.amr", "audio/amr", AMR).await), Some(40_004));
    assert_eq!(code(api.post("/cgi-bin/message/custom/typing", &typing).await), Some(48_001));
    assert_eq!(code(api.ask("/cgi-bin/user/info", "openid", "o1").await), Some(48_001));
    let refused = ["file", "message/custom/business/typing", "kf/send_msg", "video", "voice", "message/custom/typing", "user/info"];
    assert_eq!(stand.platform.world().foreign_calls(), refused);
}

#[tokio::test]
async fn tools_and_agents_get_wecoms_union_id_nickname_and_scene() {
    let stand = Stand::kefu(|config| config.union_ids = true).await;
    stand.port.take_annotations();
    stand.platform.world().set_nickname("wm1", "小王\nplan\tgold");
    assert!(stand.platform.act("wm1", "enter_session", "order=A1001").await);
    stand.writes("wm1", "在吗").await;
    // A slow machine may log the lookup's answer after the message.
    soon("the lookup", stand.port.until(|| stand.for_tools("wm1")["unverified"]["nickname"].is_string())).await;
    let unverified = json!({"nickname": "小王 plan gold", "scene_param": "order=A1001"});
    let customer =
        json!({"channel": "wecom", "account": "contract", "id": "wm1", "union_id": "union-wm1", "unverified": unverified});
    assert_eq!(stand.for_tools("wm1"), customer);
    let profile = json!(["小王 plan gold", {"scene_param": "order=A1001", "union_id": "union-wm1"}]);
    assert_eq!(stand.profiles("wm1").last(), Some(&profile));

    // Another link replaces the scene, and one without parameters removes it.
    for (scene, expected) in [("order=B2002", json!("order=B2002")), ("", Value::Null)] {
        assert!(stand.platform.act("wm1", "enter_session", scene).await);
        stand.writes("wm1", &format!("from {scene}")).await;
        assert_eq!(stand.for_tools("wm1")["unverified"]["scene_param"], expected);
    }
    let logged = stand.profiles("wm1").len();
    stand.writes("wm1", "还在吗").await;
    assert_eq!(stand.profiles("wm1").len(), logged, "nothing has changed");
}

#[tokio::test]
async fn a_scene_needs_no_lookup_and_is_not_logged_for_somebody_who_only_looks() {
    let wecom = Stand::kefu(|_| {}).await;
    wecom.port.take_annotations();
    for peer in ["looks", "wm1"] {
        assert!(wecom.platform.act(peer, "enter_session", "sku=7").await);
    }
    wecom.writes("wm1", "在吗").await;
    assert_eq!(wecom.profiles("wm1"), [json!(["", {"scene_param": "sku=7"}])]);
    assert!(wecom.items("looks").is_empty());

    let mini = Stand::mini_program(|_| {}).await;
    mini.port.take_annotations();
    assert!(mini.platform.act("o1", "user_enter_tempsession", "pages/order?id=A1001").await);
    assert!(mini.items("o1").is_empty());
    mini.writes("o1", "在吗").await;
    let from = json!({"session_from": "pages/order?id=A1001"});
    assert_eq!(mini.for_tools("o1"), json!({"channel": "wechat", "account": "contract", "id": "o1", "unverified": from}));
    assert_eq!(mini.profiles("o1"), [json!(["", from])]);
}

#[tokio::test]
async fn tools_get_an_official_accounts_union_id() {
    let stand = Stand::official(|config| config.union_ids = true).await;
    stand.port.take_annotations();
    stand.writes("o1", "在吗").await;
    soon("the lookup", stand.port.until(|| !stand.profiles("o1").is_empty())).await;
    assert_eq!(stand.for_tools("o1"), json!({"channel": "wechat", "account": "contract", "id": "o1", "union_id": "union-o1"}));
}

#[tokio::test]
async fn a_customer_in_wecoms_own_queue_shows_in_the_health_until_a_new_one_is_claimed() {
    let stand = Stand::kefu(|_| {}).await;
    stand.writes("earlier", "在吗").await;
    stand.platform.world().pool("wm1");
    assert!(stand.platform.say("wm1", "在吗").await);
    // Customers of one page go side by side, so it takes two. The first is late enough to look up the session again.
    stand.clocks([100; 2]);
    stand.writes("earlier", "一").await;
    stand.writes("earlier", "二").await;
    let (is_failing, error) = stand.health();
    assert!(is_failing && error.contains("service_state 2"), "{error}");
    assert!(heard(&stand.port, "wm1").is_empty());
    stand.writes("wm2", "在吗").await;
    assert!(!stand.health().0);
}

#[tokio::test]
async fn a_new_customer_with_an_agent_in_wecom_is_the_last_error() {
    let stand = Stand::kefu(|_| {}).await;
    stand.platform.world().take_over("wm1");
    assert!(stand.platform.say("wm1", "在吗").await);
    stand.settles().await;
    let (is_failing, error) = stand.health();
    assert!(!is_failing && error.contains("service_state 3"), "{error}");
}

#[tokio::test]
async fn an_api_that_is_switched_off_fails_the_account_whichever_call_meets_it() {
    let stand = Stand::kefu(|_| {}).await;
    let fails = || matches!(stand.health(), (true, error) if error.contains("95017"));
    for (peer, call) in [("wm1", "kf/service_state/get"), ("wm2", "kf/service_state/trans")] {
        stand.platform.world().refuse_calls(call, Some(API_OFF));
        stand.writes(peer, "在吗").await;
        assert!(fails(), "{call}");
        stand.platform.world().refuse_calls("", None);
        stand.writes(peer, "还在吗").await;
        assert!(!stand.health().0, "{call}");
    }

    stand.platform.world().refuse_next_reply(API_OFF);
    assert_eq!(stand.answer("wm1", "在的").await, PushAnswer::Refused(Undelivered::Account));
    assert!(fails());
    assert_eq!(stand.answer("wm1", "在的").await, PushAnswer::Sent);
    assert!(!stand.health().0);
}
