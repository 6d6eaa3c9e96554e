//! Errors and other texts for people, in English and Chinese.

use serde::{Deserialize, Serialize};
use std::fmt::Display;
use tidegate_exchange::intake::ReadError;
use tidegate_exchange::problem::Fault;
pub use tidegate_exchange::problem::Language;

/// A handler's result.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A text in both languages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Text {
    /// English.
    pub en: String,
    /// 简体中文.
    pub zh: String,
}

impl Text {
    /// The text in one language.
    pub fn get(&self, language: Language) -> &str {
        match language {
            Language::English => &self.en,
            Language::Chinese => &self.zh,
        }
    }
}

/// A [`Text`].
pub fn text(en: impl Into<String>, zh: impl Into<String>) -> Text {
    Text { en: en.into(), zh: zh.into() }
}

/// The first of our languages that an `Accept-Language` header names.
pub fn language_of(header: &str) -> Language {
    let known = |tag: &str| match tag.trim().split(['-', ';']).next()?.to_ascii_lowercase().as_str() {
        "zh" => Some(Language::Chinese),
        "en" => Some(Language::English),
        _ => None,
    };
    header.split(',').find_map(known).unwrap_or_default()
}

/// What kind of thing went wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The body is not JSON.
    Malformed,
    /// A field, or an uploaded file, is wrong.
    Invalid,
    /// The body has a field that does not exist.
    UnknownField,
    /// A parameter in the path or the query is wrong.
    Parameter,
    /// The operation has no such parameter.
    UnknownParameter,
    /// There is no such record.
    NotFound,
    /// The record changed after the caller read it.
    Stale,
    /// The request does not fit the present state.
    Refused,
    /// The caller may not do this.
    Forbidden,
    /// A limit on stored data is reached.
    Limit,
    /// The body or the record is too large.
    TooLarge,
    /// Trying again later may work.
    Busy,
    /// The history cannot be read.
    Unavailable,
    /// Only a node can do this.
    NeedsNode,
    /// The job was cancelled.
    Cancelled,
    /// Our fault.
    Internal,
}

impl ErrorKind {
    /// Its row in the table of `tidegate_model::problem`.
    pub fn slug(self) -> &'static str {
        match self {
            Self::Malformed => "malformed",
            Self::Invalid => "bad-field",
            Self::UnknownField => "unknown-field",
            Self::Parameter => "bad-parameter",
            Self::UnknownParameter => "unknown-parameter",
            Self::NotFound => "unknown-item",
            Self::Stale => "stale-revision",
            Self::Refused | Self::Cancelled => "wrong-state",
            Self::Forbidden => "forbidden",
            Self::Limit => "limit-reached",
            Self::TooLarge => "too-large",
            Self::Busy => "busy",
            Self::Unavailable => "history-unavailable",
            Self::NeedsNode => "no-such-route",
            Self::Internal => "internal",
        }
    }
}

/// Why an operation or a job failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .text.en)]
pub struct Error {
    /// Its kind.
    pub kind: ErrorKind,
    /// The field as a JSON pointer, or the parameter's name.
    pub field: Option<String>,
    /// What is wrong, and what to do.
    pub text: Text,
}

impl Error {
    /// An error that names no field.
    pub fn new(kind: ErrorKind, text: Text) -> Self {
        Self { kind, field: None, text }
    }

    /// Names the field.
    #[must_use]
    pub fn at(self, field: impl Into<String>) -> Self {
        Self { field: Some(field.into()), ..self }
    }

    /// A field of the body is wrong.
    pub fn invalid(field: impl Into<String>, text: Text) -> Self {
        Self::new(ErrorKind::Invalid, text).at(field)
    }

    /// A parameter is wrong.
    pub fn parameter(name: impl Into<String>, text: Text) -> Self {
        Self::new(ErrorKind::Parameter, text).at(name)
    }

    /// There is no such record.
    pub fn not_found(text: Text) -> Self {
        Self::new(ErrorKind::NotFound, text)
    }

    /// A write named a revision that is no longer the record's.
    pub fn stale() -> Self {
        let message =
            text("This was changed after you opened it. Reload and try again.", "此内容在您打开后已被修改，请刷新后重试。");
        Self::new(ErrorKind::Stale, message)
    }

    /// The request does not fit the present state.
    pub fn refused(text: Text) -> Self {
        Self::new(ErrorKind::Refused, text)
    }

    /// The caller may not do this.
    pub fn forbidden() -> Self {
        Self::new(ErrorKind::Forbidden, text("Your role does not allow this.", "您的角色无权执行此操作。"))
    }

    /// A limit on stored data is reached.
    pub fn limit(text: Text) -> Self {
        Self::new(ErrorKind::Limit, text)
    }

    /// Trying again later may work.
    pub fn busy(text: Text) -> Self {
        Self::new(ErrorKind::Busy, text)
    }

    /// The history cannot be read.
    pub fn unavailable(text: Text) -> Self {
        Self::new(ErrorKind::Unavailable, text)
    }

    /// Our fault.
    pub fn internal(cause: impl Display) -> Self {
        Self::new(ErrorKind::Internal, text(format!("Internal error: {cause}"), format!("内部错误：{cause}")))
    }

    /// The job was cancelled.
    pub fn cancelled() -> Self {
        Self::new(ErrorKind::Cancelled, text("The calculation was cancelled.", "计算已取消。"))
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Self {
        Self::new(ErrorKind::Invalid, Text { en: fault.told(Language::English), zh: fault.told(Language::Chinese) })
    }
}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Self {
        let zh = match &error {
            ReadError::Fault(fault) => return fault.clone().into(),
            ReadError::Workbook { file, cause } => format!("{file} 不是可读取的工作簿（{cause}），请重新另存为 .xlsx"),
            other => format!("无法读取文件：{other}"),
        };
        Self::new(ErrorKind::Invalid, Text { en: error.to_string(), zh })
    }
}
