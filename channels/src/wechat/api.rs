//! Calls to the platform: a token in front, a code behind, and one more try when the token was refused.
//!
//! Tokens come from the platform's stable endpoint, which gives the same one to all who ask while it is good: many nodes may ask,
//! and none takes another's token away. WeCom's works so by itself. It refuses to know what is sent.

use super::errors::{Meaning, meaning, wecom_meaning};
use crate::provider::http::{Answered, Caller, NoAnswer, get, post_file, post_json, redact};
use crate::provider::media::attachment_name;
use crate::provider::token::{Fresh, TokenError, Tokens};
use crate::provider::{PATIENCE, Secret};
use axum::http::{Request, header};
use http_body_util::{BodyExt as _, Full};
use hyper::body::{Bytes, Incoming};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Egress;

/// Longest answer that is read, in bytes: a page of a thousand messages has some hundred kilobytes.
const ANSWER_BYTES_MAX: usize = 16 << 20;

/// Longest download that is checked for being an error message.
const ERROR_BYTES_MAX: usize = 16 << 10;

/// A customer's file as it arrives.
pub(super) struct Download {
    pub name: Option<String>,
    /// What was read to tell the file from an error message.
    pub head: Vec<u8>,
    pub rest: Option<Incoming>,
}

/// Who asks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Credentials {
    /// An official account or a mini-program.
    Official {
        /// AppID.
        app_id: String,
        /// AppSecret.
        secret: Secret,
    },
    /// An application of WeCom.
    WeCom {
        /// CorpID.
        corp_id: String,
        /// The application's secret.
        secret: Secret,
    },
}

/// Why a call was not carried out, or nobody knows.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ApiError {
    /// There is no token: nothing was called.
    #[error(transparent)]
    Token(#[from] TokenError),
    /// The call itself.
    #[error(transparent)]
    Call(#[from] NoAnswer),
    /// The platform answered with something else than a JSON object with a code.
    #[error("cannot read WeChat's response (HTTP {status})")]
    Unreadable {
        /// The HTTP status.
        status: u16,
    },
    /// The platform refused.
    #[error("WeChat returned code {code}: {what}")]
    Refused {
        /// Its code.
        code: i64,
        /// Its words.
        what: String,
    },
}

/// The platform, as one account sees it.
pub struct Api {
    caller: Caller,
    base: String,
    credentials: Credentials,
    tokens: Tokens,
}

impl Api {
    /// The platform at `base` (`https://api.weixin.qq.com`, `https://qyapi.weixin.qq.com`, or a stand-in).
    pub fn new(base: &str, credentials: Credentials) -> Self {
        Self::within(base, credentials, Egress::default())
    }

    /// As [`Self::new`]. Every call, also to an address that the platform gives, stays within `egress`.
    pub(super) fn within(base: &str, credentials: Credentials, egress: Egress) -> Self {
        let base = base.trim_end_matches('/').to_owned();
        Self { caller: Caller::within(PATIENCE, egress), base, credentials, tokens: Tokens::default() }
    }

    /// What an error code means for this kind of account.
    pub(super) fn meaning(&self, code: i64) -> Meaning {
        match self.credentials {
            Credentials::Official { .. } => meaning(code),
            Credentials::WeCom { .. } => wecom_meaning(code),
        }
    }

    /// How often a token was fetched.
    pub fn tokens_fetched(&self) -> u64 {
        self.tokens.fetched()
    }

    /// Posts JSON to a path and gives the answer's object.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn post(&self, path: &str, body: &Value) -> Result<Value, ApiError> {
        self.twice(|token| post_json(&self.url(path, "", token), body)).await
    }

    /// Asks a path with a query and gives the answer's object.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn ask(&self, path: &str, name: &str, value: &str) -> Result<Value, ApiError> {
        let query = format!("&{name}={}", encoded(value));
        self.twice(|token| get(&self.url(path, &query, token))).await
    }

    /// Uploads a file for one message and gives its id at the platform.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn upload(&self, kind: &str, name: &str, media_type: &str, bytes: &[u8]) -> Result<String, ApiError> {
        let query = format!("&type={kind}");
        let url = |token: &str| self.url("/cgi-bin/media/upload", &query, token);
        let answer = self.twice(|token| post_file(&url(token), "media", name, media_type, bytes)).await?;
        let id = answer["media_id"].as_str().or(answer["thumb_media_id"].as_str());
        id.map(str::to_owned).ok_or(ApiError::Unreadable { status: 200 })
    }

    /// Opens a file at the platform. Its errors come as JSON where bytes were expected.
    ///
    /// # Errors
    /// [`ApiError`]; [`ApiError::Unreadable`] for a text file that comes without `Content-Disposition`.
    pub async fn download(&self, media_id: &str) -> Result<Incoming, ApiError> {
        let Download { head, rest, .. } = self.open_file(media_id).await?;
        rest.filter(|_| head.is_empty()).ok_or(ApiError::Unreadable { status: 200 })
    }

    /// Opens a file. Errors come with status 200 and the media types of text files, so only their content tells them apart.
    pub(super) async fn open_file(&self, media_id: &str) -> Result<Download, ApiError> {
        let query = format!("&media_id={}", encoded(media_id));
        for last in [false, true] {
            let token = self.token().await?;
            let (parts, mut body) = self.caller.open(get(&self.url("/cgi-bin/media/get", &query, &token))?).await?.into_parts();
            let (status, name) = (parts.status, attachment_name(&parts.headers));
            let media_type = parts.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
            let is_textual = media_type.is_none_or(|kind| kind.contains("json") || kind.starts_with("text/plain"));
            if status.is_success() && (name.is_some() || !is_textual) {
                return Ok(Download { name, head: Vec::new(), rest: Some(body) });
            }
            let mut head = Vec::new();
            while let Some(frame) = body.frame().await {
                let frame = frame.map_err(|error| NoAnswer::Unknown { why: error.to_string() })?;
                head.extend_from_slice(&frame.into_data().unwrap_or_default());
                if head.len() > ERROR_BYTES_MAX {
                    let file = Download { name, head, rest: Some(body) };
                    return status.is_success().then_some(file).ok_or(ApiError::Unreadable { status: status.as_u16() });
                }
            }
            let answer = self.read(&Answered { status, headers: parts.headers, body: Bytes::copy_from_slice(&head) }, &token);
            // For a video the platform sends a link.
            if let Some(url) = answer.as_ref().ok().and_then(|answer| answer["video_url"].as_str()) {
                let video = self.caller.open(get(url)?).await?;
                if !video.status().is_success() {
                    return Err(ApiError::Unreadable { status: video.status().as_u16() });
                }
                return Ok(Download { name, head: Vec::new(), rest: Some(video.into_body()) });
            }
            match answer {
                Err(ApiError::Refused { code, .. }) if meaning(code) == Meaning::Token && !last => self.tokens.refused(&token),
                Err(error) if matches!(error, ApiError::Refused { .. }) || !status.is_success() => return Err(error),
                _ => return Ok(Download { name, head, rest: None }),
            }
        }
        unreachable!("the second turn returns")
    }

    /// Calls, and once more with another token when the first was refused: then nothing had been done.
    async fn twice(&self, request: impl Fn(&str) -> Result<Request<Full<Bytes>>, NoAnswer>) -> Result<Value, ApiError> {
        let token = self.token().await?;
        let first = self.read(&self.caller.call(request(&token)?, ANSWER_BYTES_MAX).await?, &token);
        match first {
            Err(ApiError::Refused { code, .. }) if meaning(code) == Meaning::Token => {
                self.tokens.refused(&token);
                let token = self.token().await?;
                self.read(&self.caller.call(request(&token)?, ANSWER_BYTES_MAX).await?, &token)
            }
            first => first,
        }
    }

    fn url(&self, path: &str, query: &str, token: &str) -> String {
        format!("{}{path}?access_token={}{query}", self.base, encoded(token))
    }

    pub(super) async fn token(&self) -> Result<Arc<str>, TokenError> {
        self.tokens.get(|| self.fetch()).await
    }

    async fn fetch(&self) -> Result<Fresh, TokenError> {
        let request = match &self.credentials {
            Credentials::Official { app_id, secret } => {
                let body = json!({"grant_type": "client_credential", "appid": app_id, "secret": secret.expose()});
                post_json(&format!("{}/cgi-bin/stable_token", self.base), &body)
            }
            Credentials::WeCom { corp_id, secret } => {
                let (corp, secret) = (encoded(corp_id), encoded(secret.expose()));
                get(&format!("{}/cgi-bin/gettoken?corpid={corp}&corpsecret={secret}", self.base))
            }
        };
        let answer = match self.read(&self.caller.call(request?, ANSWER_BYTES_MAX).await?, "") {
            Ok(answer) => answer,
            Err(ApiError::Refused { code, .. }) if self.meaning(code) == Meaning::Busy => return Err(TokenError::Busy),
            Err(ApiError::Refused { code, what }) => return Err(TokenError::Refused { code, what }),
            Err(error) => return Err(TokenError::Call(NoAnswer::Unknown { why: error.to_string() })),
        };
        match (answer["access_token"].as_str(), answer["expires_in"].as_u64()) {
            (Some(token), Some(seconds)) if !token.is_empty() => {
                Ok(Fresh { token: token.into(), life: Duration::from_secs(seconds.min(86_400)) })
            }
            _ => Err(TokenError::Call(NoAnswer::Unknown { why: "the response has no token".to_owned() })),
        }
    }

    /// The object of an answer whose code is 0 or absent. An error quotes neither the secret nor `token`.
    fn read(&self, answered: &Answered, token: &str) -> Result<Value, ApiError> {
        let (Credentials::Official { secret, .. } | Credentials::WeCom { secret, .. }) = &self.credentials;
        let unreadable = ApiError::Unreadable { status: answered.status.as_u16() };
        let Ok(answer @ Value::Object(_)) = serde_json::from_slice::<Value>(&answered.body) else { return Err(unreadable) };
        match &answer["errcode"] {
            Value::Null if answered.status.is_success() => Ok(answer),
            Value::Number(code) if code.as_i64() == Some(0) => Ok(answer),
            Value::Number(code) => {
                let what =
                    redact(answer["errmsg"].as_str().unwrap_or_default(), [secret.expose(), token]).chars().take(200).collect();
                Err(ApiError::Refused { code: code.as_i64().unwrap_or(i64::MIN), what })
            }
            _ => Err(unreadable),
        }
    }
}

fn encoded(text: &str) -> percent_encoding::PercentEncode<'_> {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC)
}
