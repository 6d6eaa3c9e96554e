//! An account at a provider: the secrets and settings that its profile asks for, and the URL by which the provider calls.
//!
//! A secret may have two values while it is replaced: a callback that fits either is accepted, what is sent uses the newest. No
//! secret is ever printed.

use super::profile::Profile;
use std::fmt;

/// Longest value of a secret or setting, in bytes.
pub const VALUE_BYTES_MAX: usize = 1_024;

/// The values of an account, in the order of its profile's names.
#[derive(Clone, PartialEq, Eq)]
pub struct Account {
    url: String,
    secrets: Vec<Vec<String>>,
    settings: Vec<String>,
}

/// Why an account does not fit its profile.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AccountError {
    /// The profile needs a value that is not there.
    #[error("the profile needs {what} `{name}`")]
    Missing {
        /// `secret` or `setting`.
        what: &'static str,
        /// Its name.
        name: String,
    },
    /// A value that the profile does not know.
    #[error("the profile has no {what} `{name}`; it has {known}")]
    Unknown {
        /// `secret` or `setting`.
        what: &'static str,
        /// Its name.
        name: String,
        /// Those that it has.
        known: String,
    },
    /// Not one or two values, or one that is empty or too long.
    #[error("secret `{name}` must have one value, or two during rotation, each of 1 to {VALUE_BYTES_MAX} bytes")]
    Secret {
        /// Its name.
        name: String,
    },
    /// Empty or too long.
    #[error("setting `{name}` must have 1 to {VALUE_BYTES_MAX} bytes")]
    Setting {
        /// Its name.
        name: String,
    },
}

impl AccountError {
    /// Where in an account's configuration the fault is: among its `secret_files` or its `settings`.
    pub fn table(&self) -> &'static str {
        match self {
            Self::Missing { what: "secret", .. } | Self::Unknown { what: "secret", .. } | Self::Secret { .. } => "secret_files",
            _ => "settings",
        }
    }
}

impl Account {
    /// An account; `url` is what the provider was told to call, without a query. The newest value of a secret comes first.
    ///
    /// # Errors
    /// [`AccountError`], naming what does not fit. Never a value.
    pub fn new(
        profile: &Profile,
        url: &str,
        secrets: &[(String, Vec<String>)],
        settings: &[(String, String)],
    ) -> Result<Self, AccountError> {
        let fits = |value: &String| (1..=VALUE_BYTES_MAX).contains(&value.len());
        let secrets = ordered("secret", profile.secrets(), secrets)?;
        for (name, values) in profile.secrets().iter().zip(&secrets) {
            if !(1..=2).contains(&values.len()) || !values.iter().all(fits) {
                return Err(AccountError::Secret { name: name.clone() });
            }
        }
        let mut given = settings.to_vec();
        for (name, default) in profile.settings().iter().zip(&profile.defaults) {
            if let Some(default) = default.as_ref().filter(|_| !settings.iter().any(|(known, _)| known == name)) {
                given.push((name.clone(), default.clone()));
            }
        }
        let settings = ordered("setting", profile.settings(), &given)?;
        for (name, value) in profile.settings().iter().zip(&settings) {
            if !fits(value) {
                return Err(AccountError::Setting { name: name.clone() });
            }
        }
        Ok(Self { url: url.to_owned(), secrets, settings })
    }

    pub(super) fn url_with(&self, query: &str) -> String {
        if query.is_empty() { self.url.clone() } else { format!("{}?{query}", self.url) }
    }

    /// The newest value of a secret, or the one before it.
    pub(super) fn secret(&self, at: usize, turn: usize) -> Option<&str> {
        self.secrets.get(at)?.get(turn).or_else(|| self.secrets.get(at)?.first()).map(String::as_str)
    }

    /// A provider's text without this account's secrets.
    pub(super) fn redact(&self, text: &str) -> String {
        crate::provider::http::redact(text, self.secrets.iter().flatten().map(String::as_str))
    }

    /// Whether a setting, such as `api`, is an HTTPS address.
    pub(super) fn uses_https(&self) -> bool {
        self.settings.iter().any(|value| value.starts_with("https://"))
    }

    pub(super) fn setting(&self, at: usize) -> Option<&str> {
        self.settings.get(at).map(String::as_str)
    }
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Account").field("url", &self.url).field("settings", &self.settings).finish_non_exhaustive()
    }
}

/// Values in the order of names.
fn ordered<T: Clone>(what: &'static str, names: &[String], given: &[(String, T)]) -> Result<Vec<T>, AccountError> {
    if let Some((name, _)) = given.iter().find(|(name, _)| !names.contains(name)) {
        let known = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
        return Err(AccountError::Unknown { what, name: name.clone(), known });
    }
    let value = |name: &String| {
        let missing = || AccountError::Missing { what, name: name.clone() };
        given.iter().find(|(known, _)| known == name).map(|(_, value)| value.clone()).ok_or_else(missing)
    };
    names.iter().map(value).collect()
}
