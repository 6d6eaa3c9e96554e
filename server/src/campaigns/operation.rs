//! How an [`Operation`] on campaigns is declared: its route, who may call it, its schemas and its handler, which runs on the leader.

use super::error::{Error, ErrorKind, Language, Result, shown, text};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::str::FromStr;
use std::sync::Arc;
use tidegate_http::json::{self, Json};
use tidegate_model::port::BoxFuture;
use tidegate_model::{SeatId, TenantId};
use tidegate_router::auth::{Permission, Role};
pub(crate) use tidegate_workforce::internal::File;
use tidegate_workforce::internal::{Response, Shape, read_json};
use utoipa::ToSchema;

const BODY_BYTES_MAX: usize = 128 << 10;

/// A request that was admitted.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) tenant: TenantId,
    pub(crate) language: Language,
    /// The caller's own.
    pub(crate) seat: Option<SeatId>,
    /// Those of the path and of the query.
    pub(crate) parameters: Vec<(String, String)>,
}

pub(crate) struct Route {
    pub(crate) method: &'static str,
    pub(crate) path: &'static str,
    pub(crate) summary: &'static str,
    /// Whether a role may call it, with or without a seat of its own.
    pub(crate) admits: fn(Role, bool) -> bool,
    pub(crate) audit: Option<&'static str>,
    pub(crate) queries: Vec<(&'static str, &'static str)>,
    /// Of a response with JSON.
    pub(crate) status: u16,
    pub(crate) body_bytes_max: usize,
    pub(crate) request: fn() -> Shape,
    pub(crate) response: fn() -> Shape,
}

type Handler<S> = Box<dyn Fn(Arc<S>, Request, &[u8]) -> Result<BoxFuture<Result<Response>>> + Send + Sync>;

pub(crate) struct Operation<S> {
    pub(crate) name: &'static str,
    /// None if only other nodes call it.
    pub(crate) route: Option<Route>,
    pub(crate) handler: Handler<S>,
}

pub(crate) struct NoBody;
pub(crate) struct Upload(pub(crate) Vec<u8>);
pub(crate) struct NoContent;

/// What a handler can take.
pub(crate) trait Body: Sized {
    const SHAPE: fn() -> Shape;
    fn read(bytes: &[u8]) -> Result<Self>;
}

/// What a handler can return.
pub(crate) trait Reply {
    const SHAPE: fn() -> Shape;
    fn respond(self) -> Result<Response>;
}

/// Who may see campaigns without their rows.
pub(crate) fn reads(role: Role, _has_seat: bool) -> bool {
    role.may(Permission::ReadFloor)
}

/// Who may run campaigns and see their rows.
fn manages(role: Role, _has_seat: bool) -> bool {
    role.may(Permission::ActAtAnySeat) && role.may(Permission::ReadTranscripts)
}

pub(crate) fn route<S, B: Body, R: Reply, F: Future<Output = Result<R>> + Send + 'static>(
    method: &'static str,
    path: &'static str,
    name: &'static str,
    summary: &'static str,
    handler: impl Fn(Arc<S>, Request, B) -> F + Send + Sync + 'static,
) -> Operation<S> {
    let (request, response, queries, body_bytes_max) = (B::SHAPE, R::SHAPE, Vec::new(), BODY_BYTES_MAX);
    let route =
        Route { method, path, summary, admits: manages, audit: None, queries, status: 200, body_bytes_max, request, response };
    let handler: Handler<S> = Box::new(move |state, request, body| {
        let reply = handler(state, request, B::read(body)?);
        Ok(Box::pin(async move { reply.await?.respond() }))
    });
    Operation { name, route: Some(route), handler }
}

/// An operation that only nodes call. It may be repeated.
pub(crate) fn internal<S, B: DeserializeOwned, R: Serialize, F: Future<Output = Result<R>> + Send + 'static>(
    name: &'static str,
    handler: impl Fn(Arc<S>, Request, B) -> F + Send + Sync + 'static,
) -> Operation<S> {
    let handler: Handler<S> = Box::new(move |state, request, body| {
        let reply = handler(state, request, read_json(body)?);
        Ok(Box::pin(async move { json_response(&reply.await?) }))
    });
    Operation { name, route: None, handler }
}

impl<S> Operation<S> {
    fn with(mut self, change: impl FnOnce(&mut Route)) -> Self {
        if let Some(route) = &mut self.route {
            change(route);
        }
        self
    }

    pub(crate) fn admits(self, admits: fn(Role, bool) -> bool) -> Self {
        self.with(|route| route.admits = admits)
    }

    pub(crate) fn audited(self, action: &'static str) -> Self {
        self.with(|route| route.audit = Some(action))
    }

    pub(crate) fn query(self, name: &'static str, help: &'static str) -> Self {
        self.with(|route| route.queries.push((name, help)))
    }

    pub(crate) fn creates(self) -> Self {
        self.with(|route| route.status = 201)
    }

    /// Takes as large a body as one node can pass to another.
    pub(crate) fn takes_lists(self) -> Self {
        self.with(|route| route.body_bytes_max = crate::workforce::PASSED_BYTES_MAX)
    }
}

impl Request {
    fn parameter<T>(&self, name: &str, read: impl Fn(&str) -> Option<T>) -> Result<Option<T>> {
        let found = self.parameters.iter().find(|(known, value)| known == name && !value.is_empty());
        found.map(|(_, value)| read(value).ok_or_else(|| invalid_parameter(name))).transpose()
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

impl Route {
    pub(crate) fn check_query(&self, query: &[(String, String)]) -> Result<()> {
        let unknown = query.iter().find(|(name, _)| self.queries.iter().all(|(known, _)| known != name));
        let Some(name) = unknown.map(|(name, _)| shown(name)) else { return Ok(()) };
        let message = text(format!("There is no parameter “{name}”."), format!("没有名为“{name}”的参数。"));
        Err(Error::new(ErrorKind::UnknownParameter, message).at(name))
    }
}

impl Body for NoBody {
    const SHAPE: fn() -> Shape = || Shape::Empty;

    fn read(_: &[u8]) -> Result<Self> {
        Ok(Self)
    }
}

impl Body for Upload {
    const SHAPE: fn() -> Shape = || Shape::Bytes;

    fn read(bytes: &[u8]) -> Result<Self> {
        Ok(Self(bytes.to_vec()))
    }
}

impl<T: DeserializeOwned + ToSchema> Body for T {
    const SHAPE: fn() -> Shape = Shape::of::<T>;

    fn read(bytes: &[u8]) -> Result<Self> {
        // Serde would take a list for an object, and the last of two equal keys.
        let message = match Json::read(bytes, json::DEPTH_MAX, 1 << 20) {
            Ok(Json::Object(_)) => return read_json(bytes),
            Ok(_) => text("The body must be a JSON object.", "请求体须为 JSON 对象。"),
            Err(json::Error::Invalid(error)) => text(format!("Invalid JSON: {error}"), format!("JSON 无效：{error}")),
            Err(_) => text("The JSON has too many values, or is nested too deeply.", "JSON 的值过多或嵌套过深。"),
        };
        Err(Error::new(ErrorKind::Malformed, message))
    }
}

impl Reply for NoContent {
    const SHAPE: fn() -> Shape = || Shape::Empty;

    fn respond(self) -> Result<Response> {
        Ok(Response::Empty)
    }
}

/// A file to download.
pub(crate) struct Download(pub(crate) File);

impl Reply for Download {
    const SHAPE: fn() -> Shape = || Shape::Bytes;

    fn respond(self) -> Result<Response> {
        Ok(Response::File(self.0))
    }
}

impl<T: Serialize + ToSchema> Reply for T {
    const SHAPE: fn() -> Shape = Shape::of::<T>;

    fn respond(self) -> Result<Response> {
        json_response(&self)
    }
}

fn json_response(value: &impl Serialize) -> Result<Response> {
    serde_json::to_vec(value).map(Response::Json).map_err(Error::internal)
}
