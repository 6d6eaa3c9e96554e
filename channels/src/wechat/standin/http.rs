//! What the stand-in serves: the platform's endpoints for the account, and customers' phones for people and programs.
//!
//! `POST /sim/say {"from","text"}` writes on a phone, `GET /sim/phone/{who}?after=n` reads it, `/sim/act`, `/sim/show`,
//! `/sim/tap {"from","menu","entry"}`, `/sim/take-over`,
//! `/sim/outage`, `/sim/token` (takes the access token back), `/sim/callback {"url"}` (asks the address and pushes there) and `GET /sim/report` do what their names say. An outage answers
//! nothing: connections are held until the caller gives up.

use super::Standin;
use super::controls::MenuTaps as _;
use super::world::Code;
use axum::body::Bytes;
use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A phone for people: writes as the customer `?who=` and shows what comes.
const PHONE: &str = include_str!("phone.html");

type Asked = Query<HashMap<String, String>>;

/// The routes.
pub fn routes(standin: Arc<Standin>) -> Router {
    Router::new()
        .route("/cgi-bin/stable_token", post(stable_token))
        .route("/cgi-bin/gettoken", get(gettoken))
        .route("/cgi-bin/message/custom/send", post(|s, q, b| call(s, q, b, |s, b| s.world().send(b, false, s.now_s()))))
        .route("/cgi-bin/message/custom/typing", post(|s, q, b| call(s, q, b, |s, b| s.world().typing(b))))
        .route("/cgi-bin/message/custom/business/typing", post(|s, q, b| call(s, q, b, |s, b| s.world().typing(b))))
        .route("/cgi-bin/kf/account/list", post(|s, q, b| call(s, q, b, |s, _| Ok(accounts(s)))))
        .route("/cgi-bin/kf/sync_msg", post(|s, q, b| call(s, q, b, |s, b| s.world().page(b, s.now_s()))))
        .route("/cgi-bin/kf/send_msg", post(|s, q, b| call(s, q, b, |s, b| s.world().send(b, true, s.now_s()))))
        .route("/cgi-bin/kf/send_msg_on_event", post(|s, q, b| call(s, q, b, |s, b| s.world().send_on_event(b, s.now_s()))))
        .route("/cgi-bin/kf/service_state/get", post(|s, q, b| call(s, q, b, |s, b| s.world().state(b))))
        .route("/cgi-bin/kf/service_state/trans", post(|s, q, b| call(s, q, b, |s, b| s.world().change(b))))
        .route("/cgi-bin/kf/customer/batchget", post(|s, q, b| call(s, q, b, |s, b| s.world().batch(b))))
        .route("/cgi-bin/user/info", get(info))
        .route("/cgi-bin/media/get", get(media))
        .route("/cgi-bin/media/upload", post(upload))
        .route_layer(from_fn_with_state(Arc::clone(&standin), offered))
        .route("/sim/say", post(say))
        .route("/sim/tap", post(tap))
        .route("/sim/show", post(show))
        .route("/sim/act", post(act))
        .route("/sim/take-over", post(take_over))
        .route("/sim/outage", post(outage))
        .route("/sim/token", post(token))
        .route("/sim/phone/{who}", get(phone))
        .route("/sim/report", get(report))
        .route("/sim/callback", post(callback))
        .route("/", get(|| async { Html(PHONE) }))
        .with_state(standin)
}

/// Refuses the calls that this kind of account lacks.
async fn offered(State(standin): State<Arc<Standin>>, request: Request, next: Next) -> Response {
    let offered = standin.world().offers(request.uri().path().trim_start_matches("/cgi-bin/"));
    let Err(code) = offered else { return next.run(request).await };
    // An unread body could reset the connection before the caller has the code.
    let _read = axum::body::to_bytes(request.into_body(), 32 << 20).await;
    standin.calls.send_replace(());
    answer(Err(code))
}

fn accounts(standin: &Standin) -> Value {
    let account = json!({"open_kfid": standin.config.open_kfid, "name": "Simulator", "manage_privilege": true});
    json!({"errcode": 0, "errmsg": "ok", "account_list": [account]})
}

fn answer(answered: Result<Value, Code>) -> Response {
    // The platform answers 200 to everything, faults included.
    Json(answered.unwrap_or_else(|Code(code, what)| json!({"errcode": code, "errmsg": what}))).into_response()
}

/// Nothing comes back while the platform is out.
async fn outlast(standin: &Standin) {
    if standin.is_out() {
        std::future::pending::<()>().await;
    }
}

async fn stable_token(State(standin): State<Arc<Standin>>, Json(asked): Json<Value>) -> Response {
    outlast(&standin).await;
    answer(standin.world().token(asked["secret"].as_str().unwrap_or_default(), standin.now_s()))
}

async fn gettoken(State(standin): State<Arc<Standin>>, Query(asked): Asked) -> Response {
    outlast(&standin).await;
    answer(standin.world().token(asked.get("corpsecret").map_or("", String::as_str), standin.now_s()))
}

async fn call(
    State(standin): State<Arc<Standin>>,
    Query(query): Asked,
    Json(body): Json<Value>,
    carry_out: fn(&Standin, &Value) -> Result<Value, Code>,
) -> Response {
    outlast(&standin).await;
    if let Err(code) = admitted(&standin, &query) {
        return answer(Err(code));
    }
    let carried_out = carry_out(&standin, &body);
    standin.calls.send_replace(());
    if standin.is_mute.load(Ordering::Acquire) {
        std::future::pending::<()>().await;
    }
    answer(carried_out)
}

fn admitted(standin: &Standin, query: &HashMap<String, String>) -> Result<(), Code> {
    standin.world().admits(query.get("access_token").map_or("", String::as_str), standin.now_s())
}

async fn info(State(standin): State<Arc<Standin>>, Query(query): Asked) -> Response {
    outlast(&standin).await;
    let asked = admitted(&standin, &query);
    answer(asked.and_then(|()| standin.world().info(query.get("openid").map_or("", String::as_str))))
}

async fn media(State(standin): State<Arc<Standin>>, Query(query): Asked) -> Response {
    outlast(&standin).await;
    let found = admitted(&standin, &query).and_then(|()| standin.world().media(query.get("media_id").map_or("", String::as_str)));
    match found {
        Ok((media_type, bytes)) => ([(header::CONTENT_TYPE, media_type)], bytes).into_response(),
        // This endpoint labels its errors as plain text, like a customer's text file.
        Err(Code(code, what)) => json!({"errcode": code, "errmsg": what}).to_string().into_response(),
    }
}

async fn upload(State(standin): State<Arc<Standin>>, Query(query): Asked, headers: HeaderMap, body: Bytes) -> Response {
    outlast(&standin).await;
    let kind = query.get("type").map_or("", String::as_str);
    if let Err(code) = admitted(&standin, &query).and_then(|()| standin.world().takes(kind)) {
        return answer(Err(code));
    }
    let boundary = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split_once("boundary=")).map(|(_, b)| b);
    match boundary.and_then(|boundary| part(&body, boundary)) {
        Some((media_type, bytes)) => {
            let media_id = standin.world().upload(&media_type, bytes.to_vec());
            let name = if kind == "thumb" { "thumb_media_id" } else { "media_id" };
            answer(Ok(json!({"type": kind, name: media_id, "created_at": standin.now_s()})))
        }
        None => answer(Err(Code(41_005, "media data missing"))),
    }
}

/// The one part of a multipart body: its media type and its bytes.
fn part<'b>(body: &'b [u8], boundary: &str) -> Option<(String, &'b [u8])> {
    let begin = body.windows(4).position(|window| window == b"\r\n\r\n")? + 4;
    let end = format!("\r\n--{boundary}--");
    let length = body[begin..].windows(end.len()).rposition(|window| window == end.as_bytes())?;
    let head = std::str::from_utf8(&body[..begin]).ok()?;
    let media_type = head.lines().find_map(|line| line.strip_prefix("Content-Type: "))?;
    Some((media_type.to_owned(), &body[begin..begin + length]))
}

fn field(body: &Value, name: &str) -> String {
    body[name].as_str().unwrap_or_default().to_owned()
}

fn acknowledged(is_taken: bool) -> Response {
    let status = if is_taken { StatusCode::OK } else { StatusCode::BAD_GATEWAY };
    (status, Json(json!({"acknowledged": is_taken}))).into_response()
}

async fn say(State(standin): State<Arc<Standin>>, Json(body): Json<Value>) -> Response {
    acknowledged(standin.say(&field(&body, "from"), &field(&body, "text")).await)
}

async fn tap(State(standin): State<Arc<Standin>>, Json(body): Json<Value>) -> Response {
    let place = |name: &str| body[name].as_u64().and_then(|place| usize::try_from(place).ok()).unwrap_or(usize::MAX);
    acknowledged(standin.tap(&field(&body, "from"), place("menu"), place("entry")).await)
}

async fn show(State(standin): State<Arc<Standin>>, Query(query): Asked, headers: HeaderMap, body: Bytes) -> Response {
    let media_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or("image/png");
    acknowledged(standin.show(query.get("from").map_or("", String::as_str), media_type, body.to_vec()).await)
}

async fn act(State(standin): State<Arc<Standin>>, Json(body): Json<Value>) -> Response {
    acknowledged(standin.act(&field(&body, "from"), &field(&body, "event"), &field(&body, "key")).await)
}

async fn take_over(State(standin): State<Arc<Standin>>, Json(body): Json<Value>) -> Response {
    acknowledged(standin.take_over(&field(&body, "from")).await)
}

async fn outage(State(standin): State<Arc<Standin>>, Json(body): Json<Value>) -> Response {
    // Mute: calls are carried out, and nobody hears of it.
    standin.set_outage(body["on"] == true && body["mute"] != true);
    standin.set_mute(body["on"] == true && body["mute"] == true);
    StatusCode::NO_CONTENT.into_response()
}

async fn token(State(standin): State<Arc<Standin>>) -> Response {
    standin.world().take_token_back();
    StatusCode::NO_CONTENT.into_response()
}

async fn callback(State(standin): State<Arc<Standin>>, Json(body): Json<Value>) -> Response {
    standin.call_back_at(field(&body, "url"));
    match standin.check_address().await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(what) => (StatusCode::BAD_GATEWAY, what).into_response(),
    }
}

async fn phone(State(standin): State<Arc<Standin>>, Path(who): Path<String>, Query(query): Asked) -> Response {
    let after = query.get("after").and_then(|after| after.parse().ok()).unwrap_or(0);
    let lines = standin.world().phone(&who, after);
    let lines: Vec<Value> = lines
        .iter()
        .map(|line| json!({"from": if line.own { "customer" } else { "account" }, "text": line.text, "at": line.at_s}))
        .collect();
    Json(lines).into_response()
}

async fn report(State(standin): State<Arc<Standin>>) -> Response {
    Json(standin.report()).into_response()
}
