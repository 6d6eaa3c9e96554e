//! What a handler takes ([`Body`]) and returns ([`Reply`]), with the schemas that follow from those types.

use crate::error::{Error, ErrorKind, Result, text};
use crate::store::RECORD_BYTES_MAX;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_path_to_error::Segment;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

const JSON_BYTES_MAX: usize = 4 << 20;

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
    /// A file with any media type.
    pub fn new(name: impl Into<String>, media_type: &'static str, bytes: impl Into<Vec<u8>>) -> Self {
        Self { name: name.into(), media_type, bytes: bytes.into() }
    }

    /// A CSV file.
    pub fn csv(name: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self::new(name, "text/csv; charset=utf-8", bytes)
    }

    /// A TOML file.
    pub fn toml(name: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self::new(name, "application/toml", bytes)
    }

    /// A workbook.
    pub fn xlsx(name: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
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
pub struct Upload(pub Vec<u8>);

/// The body of an operation that takes none.
pub struct NoBody;

/// The response of an operation that returns nothing.
pub struct NoContent;

/// What a handler can take.
pub trait Body: Sized + 'static {
    /// The largest that is read.
    const BYTES_MAX: usize = JSON_BYTES_MAX;
    /// Whether it is JSON.
    const IS_JSON: bool = false;
    /// What it holds.
    fn shape() -> Shape;
    /// Reads it.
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
    const IS_JSON: bool = true;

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
        return Error::new(ErrorKind::Malformed, text(format!("Invalid JSON: {message}"), format!("JSON 无效：{message}")));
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
        return Error::invalid(&field, text(format!("The field {field} is missing."), format!("缺少字段 {field}。")));
    }
    let kind = if cause.starts_with("unknown field `") { ErrorKind::UnknownField } else { ErrorKind::Invalid };
    if field.is_empty() {
        return Error::new(kind, text(format!("The request is invalid: {cause}"), format!("请求无效：{cause}")));
    }
    Error::new(kind, text(format!("The field {field} is invalid: {cause}"), format!("字段 {field} 无效：{cause}"))).at(field)
}

/// What a handler can return.
pub trait Reply: 'static {
    /// What it holds.
    fn shape() -> Shape;
    /// Writes it.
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
