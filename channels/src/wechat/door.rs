//! The door of an account's callbacks: who knocks, is it signed, is it for us, and what does it say. No I/O, no clock.
//!
//! Official accounts push in three modes (plain; compatible, which has both forms; safe, which has the encrypted one alone), and
//! say by `encrypt_type` which. Whoever can drop that parameter would downgrade an account to the weaker check, so
//! [`Mode::Safe`] takes nothing else than encrypted pushes; and where an encrypted part is, the plain copy beside it is never
//! read. WeCom encrypts everything, the question for the address included. Two sets of secrets may hold at once, so that they can
//! be changed in the platform's console without losing a push.

use super::crypto::{Key, OpenError};
use super::fields::{Fields, FieldsError};
use super::query::Query;
use crate::provider::Callback;
use axum::http::{Method, StatusCode};

/// Which pushes are taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// All three modes of official accounts.
    Any,
    /// Encrypted ones alone.
    Safe,
    /// As WeCom sends them.
    WeCom,
}

/// Why nobody was let in.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Refused {
    /// Neither a question for the address nor a push.
    #[error("the request is neither a URL verification nor a message")]
    Form,
    /// Its second is out of the window.
    #[error("the timestamp is outside the allowed window; check the clock")]
    Stale,
    /// The signature does not fit.
    #[error("the signature is wrong; check the token")]
    Signature,
    /// Not encrypted, where everything must be.
    #[error("the message is not encrypted; choose safe mode in the WeChat console")]
    Plain,
    /// Signed, and yet not readable.
    #[error("cannot decrypt the message; check the EncodingAESKey")]
    Content,
    /// Authentic, but no record.
    #[error(transparent)]
    Fields(#[from] FieldsError),
}

impl Refused {
    /// The status of the answer; its body is empty, so that strangers learn nothing.
    pub const fn status(&self) -> StatusCode {
        match self {
            Self::Stale | Self::Signature | Self::Plain => StatusCode::FORBIDDEN,
            Self::Form | Self::Content | Self::Fields(_) => StatusCode::BAD_REQUEST,
        }
    }
}

/// Who was let in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Knock {
    /// The platform asks whether this address is ours: answer with this.
    Echo(Vec<u8>),
    /// A push: its fields, from the encrypted part where there is one.
    Push(Fields),
}

/// See the module head.
#[derive(Clone, Debug)]
pub struct Door {
    keys: Vec<Key>,
    mode: Mode,
}

impl Door {
    /// A door for these secrets, the newest first; more than one while they are changed.
    pub fn new(keys: Vec<Key>, mode: Mode) -> Self {
        Self { keys, mode }
    }

    /// Looks at a callback. O(bytes).
    ///
    /// # Errors
    /// [`Refused`].
    pub fn open(&self, call: &Callback<'_>) -> Result<Knock, Refused> {
        let query = Query::read(call.query).ok_or(Refused::Form)?;
        if !query.is_fresh(call.now_s) {
            return Err(Refused::Stale);
        }
        match (call.method, &query.echostr) {
            (&Method::GET, Some(echo)) if self.mode == Mode::WeCom => self.decrypt(&query, echo).map(Knock::Echo),
            (&Method::GET, Some(echo)) => self.signed(&query).map(|()| Knock::Echo(echo.clone().into_bytes())),
            (&Method::POST, None) => self.push(&query, call.body).map(Knock::Push),
            _ => Err(Refused::Form),
        }
    }

    fn push(&self, query: &Query, body: &[u8]) -> Result<Fields, Refused> {
        if self.mode == Mode::Any && !query.is_encrypted {
            self.signed(query)?;
            let fields = Fields::read(body)?;
            // An encrypted part that nobody announced: somebody took the announcement away.
            return if fields.get("Encrypt").is_some() { Err(Refused::Signature) } else { Ok(fields) };
        }
        if query.msg_signature.is_empty() {
            return Err(Refused::Plain);
        }
        let outer = Fields::read(body)?;
        let encrypt = outer.filled("Encrypt").ok_or(Refused::Plain)?;
        Ok(Fields::read(&self.decrypt(query, encrypt)?)?)
    }

    fn signed(&self, query: &Query) -> Result<(), Refused> {
        let fits = self.keys.iter().any(|key| key.is_signed(&query.signature, &query.timestamp, &query.nonce));
        if fits { Ok(()) } else { Err(Refused::Signature) }
    }

    fn decrypt(&self, query: &Query, encrypt: &str) -> Result<Vec<u8>, Refused> {
        let mut refused = Refused::Signature;
        for key in &self.keys {
            match key.open(&query.msg_signature, &query.timestamp, &query.nonce, encrypt) {
                Ok(content) => return Ok(content),
                Err(OpenError::Signature) => {}
                // Two sets may share a token while the AES key is changed.
                Err(OpenError::Content) => refused = Refused::Content,
            }
        }
        Err(refused)
    }
}
