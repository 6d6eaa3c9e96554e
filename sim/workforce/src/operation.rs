//! How an operation is declared and called: its route, who may call it, its schemas and its handler.
//!
//! Both hosts call [`Operation::call`], so access, parameters and bodies are checked in the same way on each.

use crate::context::{Caller, Context};
use crate::error::{Error, ErrorKind, Result, text};
use crate::store::RECORD_BYTES_MAX;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_path_to_error::Segment;
use std::str::FromStr;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

const JSON_BYTES_MAX: usize = 4 << 20;

/// Who may call an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Planners and administrators.
    Plan,
    /// Those, and supervisors.
    Approve,
    /// Whoever has a seat.
    Own,
    /// Any of these.
    Staff,
    /// Anybody, without signing in.
    Public,
}

impl Access {
    /// Whether this caller may.
    pub fn allows(self, caller: &Caller) -> bool {
        match self {
            Self::Plan => caller.plans,
            Self::Approve => caller.plans || caller.approves,
            Self::Own => caller.person.is_some(),
            Self::Staff => Self::Approve.allows(caller) || Self::Own.allows(caller),
            Self::Public => true,
        }
    }
}

/// The parameters of a request, decoded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Those of the path, by name.
    pub params: Vec<(String, String)>,
    /// Those of the query.
    pub query: Vec<(String, String)>,
}

impl Request {
    pub(crate) fn param(&self, name: &str) -> &str {
        value_of(&self.params, name).unwrap_or_default()
    }

    pub(crate) fn query(&self, name: &str) -> Option<&str> {
        value_of(&self.query, name)
    }

    pub(crate) fn optional<T: FromStr>(&self, name: &str) -> Result<Option<T>> {
        let wrong = |_| Error::parameter(name, text!("The parameter “{name}” has an invalid value.", "参数“{name}”的取值无效。"));
        value_of(&self.params, name).or_else(|| self.query(name)).map(|value| value.parse().map_err(wrong)).transpose()
    }

    pub(crate) fn required<T: FromStr>(&self, name: &str) -> Result<T> {
        self.optional(name)?
            .ok_or_else(|| Error::parameter(name, text!("The parameter “{name}” is missing.", "缺少参数“{name}”。")))
    }
}

fn value_of<'a>(pairs: &'a [(String, String)], name: &str) -> Option<&'a str> {
    pairs.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
}

/// A successful response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// Status 200 with JSON.
    Json(Vec<u8>),
    /// Status 200 with a download.
    File(File),
    /// Status 204.
    Empty,
}

/// A download.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// Its name.
    pub name: String,
    /// Its `Content-Type`.
    pub media_type: &'static str,
    /// Its content.
    pub bytes: Vec<u8>,
}

impl File {
    pub(crate) fn new(name: impl Into<String>, media_type: &'static str, bytes: impl Into<Vec<u8>>) -> Self {
        Self { name: name.into(), media_type, bytes: bytes.into() }
    }

    pub(crate) fn csv(name: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self::new(name, "text/csv; charset=utf-8", bytes)
    }

    pub(crate) fn toml(name: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self::new(name, "application/toml", bytes)
    }

    pub(crate) fn xlsx(name: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self::new(name, "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", bytes)
    }

    /// Its `Content-Disposition`, in ASCII whatever the name (RFC 8187).
    pub fn disposition(&self) -> String {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        let encode = |byte: u8| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
        format!("attachment; filename*=UTF-8''{}", self.name.bytes().map(encode).collect::<String>())
    }
}

/// What a body holds.
pub enum Shape {
    /// There is no body.
    Empty,
    /// A file.
    Bytes,
    /// JSON.
    Json {
        /// The name of its schema.
        name: String,
        /// That schema, and all that it refers to.
        schemas: Vec<(String, RefOr<Schema>)>,
    },
}

impl Shape {
    /// That of a type.
    pub fn of<T: ToSchema>() -> Self {
        let mut schemas = vec![(T::name().into_owned(), T::schema())];
        T::schemas(&mut schemas);
        Self::Json { name: T::name().into_owned(), schemas }
    }
}

/// The body of an operation that takes a file.
pub(crate) struct Upload(pub Vec<u8>);

/// The body of an operation that takes none.
pub(crate) struct NoBody;

/// The response of an operation that returns nothing.
pub(crate) struct NoContent;

/// What a handler can take.
pub(crate) trait Body: Sized + 'static {
    const BYTES_MAX: usize = JSON_BYTES_MAX;
    fn shape() -> Shape;
    fn read(bytes: Vec<u8>) -> Result<Self>;
}

impl Body for NoBody {
    const BYTES_MAX: usize = 1 << 10;

    fn shape() -> Shape {
        Shape::Empty
    }

    fn read(_: Vec<u8>) -> Result<Self> {
        Ok(Self)
    }
}

impl Body for Upload {
    const BYTES_MAX: usize = RECORD_BYTES_MAX;

    fn shape() -> Shape {
        Shape::Bytes
    }

    fn read(bytes: Vec<u8>) -> Result<Self> {
        Ok(Self(bytes))
    }
}

impl<T: DeserializeOwned + ToSchema + 'static> Body for T {
    fn shape() -> Shape {
        Shape::of::<T>()
    }

    fn read(bytes: Vec<u8>) -> Result<Self> {
        read_json(&bytes)
    }
}

/// Reads a JSON body.
///
/// # Errors
/// It is invalid. The error names the field.
pub fn read_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let mut reader = serde_json::Deserializer::from_slice(bytes);
    let value = serde_path_to_error::deserialize(&mut reader).map_err(|error| json_error(error.path().iter(), error.inner()))?;
    reader.end().map_err(|error| json_error(std::iter::empty(), &error))?;
    Ok(value)
}

fn json_error<'a>(path: impl Iterator<Item = &'a Segment>, error: &serde_json::Error) -> Error {
    let short = |text: &str| text.chars().take(300).collect::<String>();
    let message = error.to_string();
    if !error.is_data() {
        return Error::new(ErrorKind::Malformed, text!("Invalid JSON: {message}", "JSON 无效：{message}"));
    }
    let cause = short(message.rsplit_once(" at line ").map_or(message.as_str(), |(cause, _)| cause));
    let step = |segment: &Segment| match segment {
        Segment::Seq { index } => format!("/{index}"),
        Segment::Map { key } | Segment::Enum { variant: key } => format!("/{}", key.replace('~', "~0").replace('/', "~1")),
        Segment::Unknown => String::new(),
    };
    let mut field = short(&path.map(step).collect::<String>());
    if let Some(name) = cause.strip_prefix("missing field `").and_then(|rest| rest.strip_suffix('`')) {
        field = format!("{field}/{name}");
        return Error::invalid(&field, text!("The field {field} is missing.", "缺少字段 {field}。"));
    }
    if field.is_empty() {
        return Error::new(ErrorKind::Invalid, text!("The request is invalid: {cause}", "请求无效：{cause}"));
    }
    Error::invalid(&field, text!("The field {field} is invalid: {cause}", "字段 {field} 无效：{cause}"))
}

/// What a handler can return.
pub(crate) trait Reply: 'static {
    fn shape() -> Shape;
    fn respond(self) -> Result<Response>;
}

impl Reply for NoContent {
    fn shape() -> Shape {
        Shape::Empty
    }

    fn respond(self) -> Result<Response> {
        Ok(Response::Empty)
    }
}

impl Reply for File {
    fn shape() -> Shape {
        Shape::Bytes
    }

    fn respond(self) -> Result<Response> {
        Ok(Response::File(self))
    }
}

impl<T: Serialize + ToSchema + 'static> Reply for T {
    fn shape() -> Shape {
        Shape::of::<T>()
    }

    fn respond(self) -> Result<Response> {
        serde_json::to_vec(&self).map(Response::Json).map_err(Error::internal)
    }
}

type Handler = Box<dyn Fn(&Context, &Request, Vec<u8>) -> Result<Response> + Send + Sync>;

/// One row of the table.
pub struct Operation {
    /// `GET`, `POST`, `PUT` or `DELETE`.
    pub method: &'static str,
    /// Its path below `/v1/tenants/{tenant}/workforce/`, with parameters in braces.
    pub path: &'static str,
    /// Its id in the OpenAPI document.
    pub name: &'static str,
    /// What it does, in one line.
    pub summary: &'static str,
    /// What else a caller must know.
    pub description: &'static str,
    /// Who may call it.
    pub access: Access,
    /// Its name in the audit log.
    pub audit: Option<&'static str>,
    /// Why it is not audited, although it is no `GET`.
    pub exemption: Option<&'static str>,
    /// The parameters of its query, each with a description.
    pub queries: Vec<(&'static str, &'static str)>,
    /// Whether it computes for long enough to need a thread of low priority.
    pub is_heavy: bool,
    /// Whether only a node serves it.
    pub needs_centre: bool,
    request: fn() -> Shape,
    response: fn() -> Shape,
    body_bytes_max: usize,
    handler: Handler,
}

pub(crate) fn get<R: Reply>(path: &'static str, handler: fn(&Context, &Request) -> Result<R>) -> Operation {
    Operation::new("GET", path, move |cx, request, _: NoBody| handler(cx, request))
}

pub(crate) fn delete<R: Reply>(path: &'static str, handler: fn(&Context, &Request) -> Result<R>) -> Operation {
    Operation::new("DELETE", path, move |cx, request, _: NoBody| handler(cx, request))
}

pub(crate) fn post<B: Body, R: Reply>(path: &'static str, handler: fn(&Context, &Request, B) -> Result<R>) -> Operation {
    Operation::new("POST", path, handler)
}

pub(crate) fn put<B: Body, R: Reply>(path: &'static str, handler: fn(&Context, &Request, B) -> Result<R>) -> Operation {
    Operation::new("PUT", path, handler)
}

impl Operation {
    fn new<B: Body, R: Reply>(
        method: &'static str,
        path: &'static str,
        handler: impl Fn(&Context, &Request, B) -> Result<R> + Send + Sync + 'static,
    ) -> Self {
        Self {
            method,
            path,
            name: "",
            summary: "",
            description: "",
            access: Access::Plan,
            audit: None,
            exemption: None,
            queries: Vec::new(),
            is_heavy: false,
            needs_centre: false,
            request: B::shape,
            response: R::shape,
            body_bytes_max: B::BYTES_MAX,
            handler: Box::new(move |cx, request, body| handler(cx, request, B::read(body)?)?.respond()),
        }
    }

    pub(crate) fn named(self, name: &'static str, summary: &'static str) -> Self {
        Self { name, summary, ..self }
    }

    pub(crate) fn says(self, description: &'static str) -> Self {
        Self { description, ..self }
    }

    pub(crate) fn access(self, access: Access) -> Self {
        Self { access, ..self }
    }

    pub(crate) fn audited(self, action: &'static str) -> Self {
        Self { audit: Some(action), ..self }
    }

    pub(crate) fn unaudited(self, reason: &'static str) -> Self {
        Self { exemption: Some(reason), ..self }
    }

    pub(crate) fn query(mut self, name: &'static str, description: &'static str) -> Self {
        self.queries.push((name, description));
        self
    }

    pub(crate) fn heavy(self) -> Self {
        Self { is_heavy: true, ..self }
    }

    pub(crate) fn on_node(self) -> Self {
        Self { needs_centre: true, ..self }
    }

    /// What it takes.
    pub fn request(&self) -> Shape {
        (self.request)()
    }

    /// What it returns.
    pub fn response(&self) -> Shape {
        (self.response)()
    }

    /// The largest body that it takes.
    pub fn body_bytes_max(&self) -> usize {
        self.body_bytes_max
    }

    /// The error for a larger body.
    pub fn too_large(&self) -> Error {
        let most = self.body_bytes_max;
        let size = if most < 1 << 20 { format!("{} KiB", most >> 10) } else { format!("{} MiB", most >> 20) };
        Error::new(ErrorKind::TooLarge, text!("At most {size} can be sent at once.", "一次最多可发送 {size}。"))
    }

    /// Checks the request and runs the handler. It blocks, so call it off the serving threads.
    pub fn call(&self, cx: &Context, request: &Request, body: Vec<u8>) -> Result<Response> {
        if self.needs_centre {
            cx.centre()?;
        }
        if !self.access.allows(&cx.caller) {
            return Err(Error::forbidden());
        }
        for (at, (name, _)) in request.query.iter().enumerate() {
            if !self.queries.iter().any(|(known, _)| known == name) {
                let name: String = name.chars().take(64).collect();
                let text = text!("There is no parameter “{name}”.", "没有名为“{name}”的参数。");
                return Err(Error::new(ErrorKind::UnknownParameter, text).at(name));
            }
            if value_of(&request.query[..at], name).is_some() {
                return Err(Error::parameter(name, text!("The parameter “{name}” is given twice.", "参数“{name}”重复。")));
            }
        }
        if body.len() > self.body_bytes_max {
            return Err(self.too_large());
        }
        let run = || (self.handler)(cx, request, body);
        if self.is_heavy { cx.jobs.run_now(cx.tenant, run) } else { run() }
    }
}
