//! Makes [`Route`]s of handlers with typed bodies. They all run on the leader, which has the campaigns.

use super::error::{Error, ErrorKind, Language, Result, text};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::str::FromStr;
use std::sync::Arc;
use tidegate_feature::{Access, Route, Topic};
use tidegate_handler::{Body, Reply, Response, language_of, read_json};
pub(crate) use tidegate_handler::{File, NoBody, NoContent, Upload};
use tidegate_http::Problem;
use tidegate_http::json::{self, Json};
use tidegate_model::{SeatId, TenantId};
use tidegate_router::auth::Permission;
use tidegate_services::{describe_handler, problem, reply};

const TOPIC: Topic = Topic { name: "CALL CAMPAIGNS", is_compressed: true };
const BODY_BYTES_MAX: usize = 128 << 10;
/// Who may see campaigns without their rows.
pub(crate) const READERS: Access = Access::Permission(Permission::ReadFloor);
/// Who may run campaigns and see their rows.
const MANAGERS: Access = Access::Both(Permission::ActAtAnySeat, Permission::ReadTranscripts);

/// A request without its body.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) tenant: TenantId,
    pub(crate) language: Language,
    /// The caller's own.
    pub(crate) seat: Option<SeatId>,
    /// Those of the path and of the query.
    parameters: Vec<(String, String)>,
}

/// A route for managers.
pub(crate) fn route<S, B, R, F>(
    method: &'static str,
    path: &'static str,
    name: &'static str,
    summary: &'static str,
    handler: fn(Arc<S>, Request, B) -> F,
) -> Route<S>
where
    S: Send + Sync + 'static,
    B: Body + Send,
    R: Reply,
    F: Future<Output = Result<R>> + Send + 'static,
{
    let serve = move |state, request| serve(request, read_body, move |request, body| handler(state, request, body), R::respond);
    Route::new(method, path, MANAGERS, serve)
        .named("campaigns", name, summary)
        .on_leader(TOPIC)
        .body_bytes_max(BODY_BYTES_MAX)
        .described_with_status(|operation, status| describe_handler(operation, B::shape(), status, R::shape()))
}

/// A route that only nodes call. It may be repeated.
pub(crate) fn internal<S, B, R, F>(name: &'static str, handler: fn(Arc<S>, Request, B) -> F) -> Route<S>
where
    S: Send + Sync + 'static,
    B: DeserializeOwned + Send + 'static,
    R: Serialize + 'static,
    F: Future<Output = Result<R>> + Send + 'static,
{
    Route::internal(name, TOPIC, move |state, request| {
        let respond = |result: R| serde_json::to_vec(&result).map(Response::Json).map_err(Error::internal);
        serve(request, |bytes| read_json(&bytes), move |request, body| handler(state, request, body), respond)
    })
}

async fn serve<B: Send + 'static, R, F: Future<Output = Result<R>>>(
    sent: tidegate_feature::Request,
    read: fn(Vec<u8>) -> Result<B>,
    handler: impl FnOnce(Request, B) -> F,
    respond: fn(R) -> Result<Response>,
) -> Result<tidegate_feature::Reply, Problem> {
    let language = language_of(&sent.accept_language);
    let request = Request { tenant: sent.tenant, language, seat: sent.seat, parameters: [sent.params, sent.query].concat() };
    let bytes = sent.body;
    let response = async move {
        // Reading a list takes too long for a serving thread.
        let body = tokio::task::spawn_blocking(move || read(bytes)).await.map_err(Error::internal)??;
        respond(handler(request, body).await?)
    };
    response.await.map(reply).map_err(|error| problem(&error, language))
}

fn read_body<B: Body>(bytes: Vec<u8>) -> Result<B> {
    if !B::IS_JSON {
        return B::read(bytes);
    }
    // Serde would take a list for an object, and the last of two equal keys.
    let message = match Json::read(&bytes, json::DEPTH_MAX, 1 << 20) {
        Ok(Json::Object(_)) => None,
        Ok(_) => Some(text("The body must be a JSON object.", "请求体须为 JSON 对象。")),
        Err(json::Error::Invalid(error)) => Some(text(format!("Invalid JSON: {error}"), format!("JSON 无效：{error}"))),
        Err(_) => Some(text("The JSON has too many values, or is nested too deeply.", "JSON 的值过多或嵌套过深。")),
    };
    message.map_or_else(|| B::read(bytes), |message| Err(Error::new(ErrorKind::Malformed, message)))
}

impl Request {
    fn parameter<T>(&self, name: &str, read: impl Fn(&str) -> Option<T>) -> Result<Option<T>> {
        let found = self.parameters.iter().find(|(known, value)| known == name && !value.is_empty());
        found.map(|(_, value)| read(value).ok_or_else(|| invalid_parameter(name))).transpose()
    }

    /// Tells it from any other request.
    pub(crate) fn digest(&self, body: &[u8]) -> blake3::Hash {
        let mut hasher = blake3::Hasher::new();
        for text in self.parameters.iter().flat_map(|(name, value)| [name, value]) {
            hasher.update(blake3::hash(text.as_bytes()).as_bytes());
        }
        hasher.update(body).finalize()
    }

    pub(crate) fn optional<T: FromStr>(&self, name: &str) -> Result<Option<T>> {
        self.parameter(name, |value| value.parse().ok())
    }

    pub(crate) fn required<T: FromStr>(&self, name: &str) -> Result<T> {
        self.optional(name)?.ok_or_else(|| invalid_parameter(name))
    }

    /// A parameter that names a variant.
    pub(crate) fn choice<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        self.parameter(name, |value| T::deserialize(Value::from(value)).ok())
    }
}

pub(crate) fn invalid_parameter(name: &str) -> Error {
    Error::parameter(name, text(format!("The parameter “{name}” has an invalid value."), format!("参数“{name}”的取值无效。")))
}
