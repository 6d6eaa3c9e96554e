//! The `[storage]` section: an S3-compatible bucket for files and recordings.

use super::check::Faults;
use super::layers::Path as Field;
use axum::http::Uri;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use tidegate_model::Millis;

/// In an endpoint, it stands for the bucket's name.
const BUCKET: &str = "{bucket}";
const LOCAL_SECONDS_MAX: u64 = 2_592_000;

/// S3-compatible storage for attachments, e-mails and recordings, which stay encrypted.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StorageSettings {
    /// The bucket, as s3://BUCKET or s3://BUCKET/PREFIX. The nodes of a cluster share it.
    url: String,
    /// The service, such as `https://s3.eu-west-1.amazonaws.com`. Write `{bucket}` where its host name must include the bucket.
    endpoint: String,
    /// The region that requests are signed for.
    #[serde(default = "region")]
    region: String,
    /// The id of the access key.
    access_key_id: String,
    /// A file whose first line is the secret access key; relative to this file.
    secret_key_file: PathBuf,
    /// How long a new file stays on the nodes' disks before it moves, in seconds: 1 to 2592000.
    #[serde(default = "local_seconds")]
    #[schemars(range(min = 1, max = 2_592_000))]
    local_seconds: u64,
}

fn region() -> String {
    "us-east-1".to_owned()
}

fn local_seconds() -> u64 {
    300
}

/// A bucket and the key to it, checked.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Storage {
    pub(crate) bucket: String,
    /// Without slashes at its ends.
    pub(crate) prefix: String,
    pub(crate) endpoint: String,
    pub(crate) is_virtual_hosted: bool,
    pub(crate) region: String,
    pub(crate) access_key_id: String,
    pub(crate) secret_key: String,
    pub(crate) session_token: Option<String>,
    pub(crate) local_time: Millis,
}

impl Storage {
    /// A place without a key yet. An error has the name of the faulty value; it repeats none, because people write keys into URLs.
    pub(crate) fn at(url: &str, endpoint: &str) -> Result<Self, (&'static str, &'static str)> {
        let is_plain = |part: &str| {
            !["", ".", ".."].contains(&part) && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
        };
        let path = url.strip_prefix("s3://").map(|path| path.trim_end_matches('/')).filter(|path| path.split('/').all(is_plain));
        let path = path.ok_or(("url", "expected s3://BUCKET or s3://BUCKET/PREFIX, made of letters, digits, `-`, `_` and `.`"))?;
        let (bucket, prefix) = path.split_once('/').unwrap_or((path, ""));
        let (is_virtual_hosted, endpoint) = (endpoint.contains(BUCKET), endpoint.trim_end_matches('/').replace(BUCKET, bucket));
        let is_valid =
            |uri: Uri| matches!(uri.scheme_str(), Some("http" | "https")) && uri.host().is_some_and(|host| !host.is_empty());
        if endpoint.contains(['@', '?', '#', '{', '}']) || !endpoint.parse().is_ok_and(is_valid) {
            return Err(("endpoint", "expected https://HOST or http://HOST:PORT, without a user or a query"));
        }
        Ok(Self { bucket: bucket.into(), prefix: prefix.into(), endpoint, is_virtual_hosted, region: region(), ..Self::default() })
    }

    /// The name of the first value that cannot go into a request's header.
    pub(crate) fn unusable_value(&self) -> Option<&'static str> {
        let token = self.session_token.as_ref().map(|token| ("session_token", token));
        let mut values = [("region", &self.region), ("access_key_id", &self.access_key_id)].into_iter().chain(token);
        values.find(|(_, value)| value.is_empty() || !value.bytes().all(|byte| byte.is_ascii_graphic())).map(|(name, _)| name)
    }

    /// Equal for nodes that use the same objects.
    pub(crate) fn address(&self) -> String {
        format!("s3://{}/{} at {}", self.bucket, self.prefix, self.endpoint)
    }
}

impl std::fmt::Debug for Storage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.address())
    }
}

pub(super) fn read_storage(base: &Path, settings: Option<&StorageSettings>, faults: &mut Faults<'_>) -> Option<Storage> {
    let settings = settings?;
    let mut fault = |key: &str, problem: &str| faults.add(&Field::key("storage").then(key), &format!("storage.{key}"), problem);
    let path = base.join(&settings.secret_key_file);
    let text = super::encoding::read_utf8(&path).map_err(|error| error.to_string());
    let secret_key = text.as_deref().unwrap_or("").trim_start_matches('\u{feff}').lines().next().unwrap_or("").trim().to_owned();
    if secret_key.is_empty() {
        let why = text.err().map(|error| format!("{error}; ")).unwrap_or_default();
        let remedy = "write the secret access key on its first line";
        fault("secret_key_file", &format!("{}: {why}{remedy}", path.display()));
    }
    if !(1..=LOCAL_SECONDS_MAX).contains(&settings.local_seconds) {
        fault("local_seconds", &format!("must be 1 to {LOCAL_SECONDS_MAX} (seconds), found {}", settings.local_seconds));
    }
    let storage = Storage {
        region: settings.region.clone(),
        access_key_id: settings.access_key_id.clone(),
        secret_key,
        local_time: Millis(settings.local_seconds.saturating_mul(1_000)),
        ..Storage::at(&settings.url, &settings.endpoint).map_err(|(key, problem)| fault(key, problem)).ok()?
    };
    if let Some(key) = storage.unusable_value() {
        fault(key, "must be ASCII without spaces, and not empty");
    }
    Some(storage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_taken_apart_or_refused() {
        let storage = Storage::at("s3://files/a/b/", "https://{bucket}.example.com/").expect("valid");
        assert_eq!((storage.address().as_str(), storage.is_virtual_hosted), ("s3://files/a/b at https://files.example.com", true));
        let faulty = |url, endpoint| Storage::at(url, endpoint).err().map(|(key, _)| key);
        assert_eq!(faulty("s3://files", "http://127.0.0.1:8333"), None);
        for url in ["files", "s3://", "s3://key:secret@files", "s3://files/../other", "s3://files//a"] {
            assert_eq!(faulty(url, "http://127.0.0.1:8333"), Some("url"), "{url}");
        }
        for endpoint in ["", "example.com", "ftp://example.com", "https://key:secret@example.com", "https://example.com/?a"] {
            assert_eq!(faulty("s3://files", endpoint), Some("endpoint"), "{endpoint}");
        }
    }
}
