//! MCP's streamable HTTP: `rmcp` speaks the protocol, and our own client signs and carries its requests.
//!
//! Each call has a session of its own, so a server keeps nothing of one customer for the next.

use super::back_end::{Context, Failure, Purpose, RESPONSE_BYTES_MAX, TEXT, fetch, late, object_in, open, unwrapped};
use super::text::one_line;
use super::tool::Tool;
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use http_body_util::{BodyExt as _, Limited};
use hyper::header::{ACCEPT, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Builder;
use hyper::{Request, StatusCode};
use rmcp::model::{CallToolRequestParams, ClientJsonRpcMessage, ClientRequest, ErrorCode, ProtocolVersion, ServerJsonRpcMessage};
use rmcp::service::RunningService;
use rmcp::transport::StreamableHttpClientTransport;
use rmcp::transport::common::client_side_sse::NeverRetry;
use rmcp::transport::streamable_http_client::{
    StreamableHttpClient, StreamableHttpClientTransportConfig, StreamableHttpError, StreamableHttpPostResponse as Posted,
};
use rmcp::{ClientLifecycleMode, ErrorData, RoleClient, ServiceError, serve_client_with_lifecycle};
use serde_json::{Map, Value, json};
use sse_stream::{Sse, SseStream};
use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use tokio::time::{Instant, timeout_at};

/// The member of a call's `_meta` that holds its [`Context`].
const META: &str = "tidegate/call";
const SESSION: &str = "mcp-session-id";

type Headers = HashMap<HeaderName, HeaderValue>;
type Carried<T> = Result<T, StreamableHttpError<io::Error>>;

#[derive(Clone)]
struct Carrier {
    tool: Arc<Tool>,
    deadline: Instant,
}

pub(super) async fn call(
    tool: &Arc<Tool>,
    name: &str,
    context: &Context<'_>,
    arguments: &Map<String, Value>,
) -> Result<Value, Failure> {
    let params = json!({ "name": name, "arguments": arguments, "_meta": { META: context } });
    let params: CallToolRequestParams =
        serde_json::from_value(params).map_err(|_| Failure::NotTaken("the request cannot be built".into()))?;
    let deadline = Instant::now() + tool.timeout();
    let session = connect(tool, deadline).await.map_err(Failure::NotTaken)?;
    // The session's own `call_tool` would repeat the call when a server asks for more input.
    let result = match timeout_at(deadline, session.peer().call_tool(params)).await {
        Ok(Ok(result)) => result,
        Ok(Err(ServiceError::McpError(error))) => {
            let is_untouched = [ErrorCode::METHOD_NOT_FOUND, ErrorCode::INVALID_PARAMS].contains(&error.code);
            let cause = format!("MCP error {}", error.code.0);
            return Err(if is_untouched { Failure::NotTaken(cause) } else { Failure::Unknown(cause) });
        }
        Ok(Err(_)) => return Err(Failure::Unknown("the MCP server gave no result".into())),
        Err(_) => return Err(Failure::Unknown(late(tool))),
    };
    let content = json!(result.content);
    let text = content.as_array().into_iter().flatten().find_map(|block| block["text"].as_str());
    let as_object = |value: Value| if value.is_object() { value } else { json!({ "result": value }) };
    let structured = result.structured_content.map(as_object).or_else(|| object_in(text?));
    let is_structured = structured.is_some();
    let mut value = unwrapped(structured.unwrap_or_else(|| json!({})));
    let plain = text.filter(|text| !is_structured || tool.lists(TEXT) && object_in(text).is_none());
    if let Some((members, text)) = value.as_object_mut().zip(plain) {
        members.entry(TEXT).or_insert_with(|| text.into());
    }
    if result.is_error == Some(true) && value["refused"].as_str().is_none_or(|sentence| sentence.trim().is_empty()) {
        // Servers report a crash in the same way as a refusal, and a crash may follow the commit.
        return Err(match context.purpose {
            Purpose::Write => Failure::Unknown("the MCP tool reported an error".into()),
            _ => Failure::Rejected(format!("the MCP tool reported the error \"{}\"", cause(&one_line(text.unwrap_or_default())))),
        });
    }
    if value == json!({ "result": null }) && timeout_at(deadline, returns_nothing(&session, name)).await == Ok(true) {
        return Ok(json!({}));
    }
    Ok(value)
}

/// A tool that never returns a value has succeeded with its null. From any other, null may mean "not found".
async fn returns_nothing(session: &RunningService<RoleClient, ()>, name: &str) -> bool {
    let listed = session.peer().list_all_tools().await.unwrap_or_default();
    let schema = listed.iter().find(|one| one.name == name).and_then(|one| one.output_schema.as_deref());
    schema.and_then(|schema| schema.get("properties")).is_some_and(|properties| properties["result"]["type"] == "null")
}

/// Compares the server's tools of these names with the declared arguments.
pub(super) async fn test(tool: &Arc<Tool>, names: &[&str]) -> Result<String, String> {
    let deadline = Instant::now() + tool.timeout();
    let session = connect(tool, deadline).await?;
    let listed = timeout_at(deadline, session.peer().list_all_tools()).await.map_err(|_| late(tool))?;
    let listed = listed.map_err(|error| cause(&error))?;
    let declared = &tool.settings.argument;
    for name in names {
        let Some(theirs) = listed.iter().find(|one| one.name == *name) else {
            let known: Vec<&str> = listed.iter().take(20).map(|one| &*one.name).collect();
            return Err(format!("the server has no tool \"{name}\"; it has: {}", known.join(", ")));
        };
        let schema = Value::Object(Map::clone(&theirs.input_schema));
        let mut required = schema["required"].as_array().into_iter().flatten();
        if let Some(missing) = required.find(|needed| declared.iter().all(|one| **needed != one.name)) {
            return Err(format!("{name} needs the argument {missing}; add it"));
        }
        if let Some(extra) = declared.iter().find(|one| schema["properties"].get(&one.name).is_none()) {
            return Err(format!("{name} has no argument \"{}\"; rename or remove it", extra.name));
        }
    }
    Ok(format!("the server has {}, with these arguments", names.join(" and ")))
}

/// Without the names of Rust types that `rmcp` puts in front of a transport's error.
fn cause(error: &dyn std::fmt::Display) -> String {
    error.to_string().rsplit("Client error: ").next().unwrap_or_default().chars().take(300).collect()
}

async fn connect(tool: &Arc<Tool>, deadline: Instant) -> Result<RunningService<RoleClient, ()>, String> {
    // With a new session, the transport would post the call a second time.
    let mut config = StreamableHttpClientTransportConfig::with_uri(tool.settings.url.as_str()).reinit_on_expired_session(false);
    config.retry_config = Arc::<NeverRetry>::default();
    let transport = StreamableHttpClientTransport::with_client(Carrier { tool: Arc::clone(tool), deadline }, config);
    let lifecycle = ClientLifecycleMode::Auto {
        preferred_versions: vec![ProtocolVersion::LATEST],
        legacy_version: Some(ProtocolVersion::LATEST_WITH_INITIALIZE),
    };
    let session = timeout_at(deadline, Box::pin(serve_client_with_lifecycle((), transport, lifecycle))).await;
    session.map_err(|_| late(tool))?.map_err(|error| cause(&error))
}

fn with_headers(head: Builder, session: Option<&str>, headers: Headers) -> Builder {
    let head = headers.into_iter().fold(head, |head, (name, value)| head.header(name, value));
    session.into_iter().fold(head, |head, session| head.header(SESSION, session))
}

impl Carrier {
    async fn post(&self, head: Builder, message: ClientJsonRpcMessage) -> io::Result<Posted> {
        let head = head.header(ACCEPT, "application/json, text/event-stream");
        let (head, body) = open(&self.tool, head, serde_json::to_string(&message)?).await.map_err(io::Error::other)?.into_parts();
        let header = |name: &str| head.headers.get(name)?.to_str().ok().map(str::to_owned);
        let (status, session) = (head.status, header(SESSION));
        if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            return Err(io::Error::other(format!("HTTP {status}; check the signing key and the token")));
        }
        let unexpected = || io::Error::other(format!("HTTP {status} without an MCP answer; check the URL"));
        let ClientJsonRpcMessage::Request(request) = message else {
            return if status.is_success() { Ok(Posted::Accepted) } else { Err(unexpected()) };
        };
        let body = Limited::new(body, RESPONSE_BYTES_MAX).map_err(io::Error::other).boxed_unsync();
        if status.is_success() && header(CONTENT_TYPE.as_str()).is_some_and(|kind| kind.starts_with("text/event-stream")) {
            let events = SseStream::new(body).take_until(tokio::time::sleep_until(self.deadline));
            return Ok(Posted::Sse(Box::pin(events), session));
        }
        let error = match serde_json::from_slice::<ServerJsonRpcMessage>(&body.collect().await?.to_bytes()) {
            Ok(answer) if status.is_success() => return Ok(Posted::Json(answer, session)),
            Ok(ServerJsonRpcMessage::Error(answer)) => answer.error,
            // A server from before discovery refuses it in a way of its own. The client then opens a session.
            _ if status.is_client_error() && matches!(request.request, ClientRequest::DiscoverRequest(_)) => {
                ErrorData::invalid_request("the server has no discovery", None)
            }
            _ => return Err(unexpected()),
        };
        Ok(Posted::Json(ServerJsonRpcMessage::error(error, Some(request.id)), None))
    }
}

impl StreamableHttpClient for Carrier {
    type Error = io::Error;

    async fn post_message(
        &self,
        uri: Arc<str>,
        message: ClientJsonRpcMessage,
        session: Option<Arc<str>>,
        _: Option<String>,
        headers: Headers,
    ) -> Carried<Posted> {
        let head = with_headers(Request::post(&*uri), session.as_deref(), headers);
        let posted = timeout_at(self.deadline, self.post(head, message)).await;
        posted.unwrap_or_else(|_| Err(io::Error::other(late(&self.tool)))).map_err(StreamableHttpError::Client)
    }

    async fn delete_session(&self, uri: Arc<str>, session: Arc<str>, _: Option<String>, headers: Headers) -> Carried<()> {
        let head = with_headers(Request::delete(&*uri), Some(&*session), headers);
        fetch(&self.tool, head, String::new())
            .await
            .map(drop)
            .map_err(|failure| StreamableHttpError::Client(io::Error::other(failure)))
    }

    /// Nothing that a server sends unasked is wanted.
    async fn get_stream(
        &self,
        _: Arc<str>,
        _: Option<Arc<str>>,
        _: Option<String>,
        _: Option<String>,
        _: Headers,
    ) -> Carried<BoxStream<'static, Result<Sse, sse_stream::Error>>> {
        Err(StreamableHttpError::ServerDoesNotSupportSse)
    }
}
