//! A blocking S3 client: `object_store` over Tidegate's own HTTP client, on a small runtime of its own.
//!
//! It signs with the key that it is given. It never looks for another, so it never asks an instance metadata service.

use super::Settings;
use async_trait::async_trait;
use futures_util::TryStreamExt;
use http_body_util::{BodyExt, Full};
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody, HttpService,
};
use object_store::path::Path;
use object_store::{ClientOptions, ObjectStoreExt, RetryConfig, StaticCredentialProvider};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tidegate_store::blobs::store::Bucket;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Semaphore, SemaphorePermit};

const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);
/// How long an answer, or the next bytes of one, may take; and how long the upload of one part may.
const SILENCE_MAX: Duration = Duration::from_secs(15);
const UPLOAD_TIME_MAX: Duration = Duration::from_secs(120);
/// A larger object is sent in parts, of which S3 takes 10,000 at most.
const PART_BYTES: u64 = 8 << 20;
const PARTS_MAX: u64 = 10_000;
/// Each transfer blocks a thread, and a silent server must leave threads for the node's other work.
pub(super) const TRANSFERS_MAX: usize = 128;

/// The objects below one prefix. Do not call it from async code.
pub(super) struct Client {
    store: AmazonS3,
    prefix: String,
    transfers: Semaphore,
    runtime: Option<Runtime>,
}

#[derive(Clone, Debug)]
struct Connector(tidegate_http::client::Client);

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Connector {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let body = Full::new(body.collect().await?.to_bytes());
        let response = self.0.open(hyper::Request::from_parts(head, body)).await.map_err(|error| {
            let is_unsent = matches!(error, tidegate_http::client::Error::NotSent(_));
            HttpError::new(if is_unsent { HttpErrorKind::Connect } else { HttpErrorKind::Interrupted }, error)
        })?;
        Ok(response.map(|body| HttpResponseBody::new(body.map_err(|error| HttpError::new(HttpErrorKind::Interrupted, error)))))
    }
}

impl Client {
    /// It connects when it first needs to.
    pub(super) fn new(settings: &Settings, prefix: &str) -> io::Result<Self> {
        let (key_id, secret_key) = (settings.access_key_id.clone(), settings.secret_key.clone());
        let key = AwsCredential { key_id, secret_key, token: settings.session_token.clone() };
        let store = AmazonS3Builder::new()
            .with_credentials(Arc::new(StaticCredentialProvider::new(key)))
            .with_bucket_name(&settings.bucket)
            .with_region(&settings.region)
            .with_endpoint(&settings.endpoint)
            .with_virtual_hosted_style_request(settings.is_virtual_hosted)
            // Not every compatible service has it.
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig { max_retries: 3, retry_timeout: SILENCE_MAX, ..RetryConfig::default() })
            .with_http_connector(Connector(tidegate_http::client::Client::new(CONNECT_TIME_MAX)))
            .build()
            .map_err(io::Error::other)?;
        let runtime = Builder::new_multi_thread().worker_threads(1).thread_name("bucket").enable_all().build()?;
        let prefix = format!("{}/{prefix}", settings.prefix);
        Ok(Self { store, prefix, transfers: Semaphore::new(TRANSFERS_MAX), runtime: Some(runtime) })
    }

    pub(super) fn transfers(&self) -> usize {
        TRANSFERS_MAX - self.transfers.available_permits()
    }

    fn begin(&self, name: &str) -> io::Result<(Path, SemaphorePermit<'_>)> {
        let permit = self.transfers.try_acquire().map_err(|_| io::Error::other("too many transfers are in progress"))?;
        // A path has no empty parts.
        Ok((Path::from(format!("{}/{name}", self.prefix)), permit))
    }

    /// An object that does not exist gives [`io::ErrorKind::NotFound`].
    fn wait<T>(&self, limit: Duration, request: impl Future<Output = object_store::Result<T>>) -> io::Result<T> {
        let runtime = self.runtime.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        match runtime.block_on(async { tokio::time::timeout(limit, request).await }) {
            Ok(answer) => answer.map_err(|error| {
                // Its text includes its causes, and the server's answer.
                let text = error.to_string().replace(['\r', '\n'], " ");
                let kind = if text.contains("NoSuchBucket") { io::ErrorKind::Other } else { io::Error::from(error).kind() };
                io::Error::new(kind, text)
            }),
            Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, format!("no answer within {} s", limit.as_secs()))),
        }
    }
}

/// Asks for an object that need not exist, which tries the endpoint, the bucket and the key. Blocking.
pub(crate) fn try_reading(settings: &Settings) -> io::Result<()> {
    Client::new(settings, "files")?.get("doctor", &mut |_| Ok(())).map(drop)
}

fn unless_missing<T>(answer: io::Result<T>) -> io::Result<Option<T>> {
    answer.map(Some).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(None) } else { Err(error) })
}

impl Bucket for Client {
    fn put(&self, name: &str, bytes: u64, read: &dyn Fn(&mut [u8], u64) -> io::Result<()>) -> io::Result<()> {
        let ((path, _permit), part_bytes) = (self.begin(name)?, PART_BYTES.max(bytes.div_ceil(PARTS_MAX)));
        let part = |at: u64| {
            let mut part = vec![0; (bytes - at).min(part_bytes) as usize];
            read(&mut part, at).map(|()| part)
        };
        if bytes <= part_bytes {
            return self.wait(UPLOAD_TIME_MAX, self.store.put(&path, part(0)?.into())).map(drop);
        }
        let mut upload = self.wait(SILENCE_MAX, self.store.put_multipart(&path))?;
        let mut offsets = (0..bytes).step_by(part_bytes as usize);
        let sent = offsets.try_for_each(|at| self.wait(UPLOAD_TIME_MAX, upload.put_part(part(at)?.into())));
        let done = sent.and_then(|()| self.wait(UPLOAD_TIME_MAX, upload.complete()));
        if done.is_err() {
            let _left_to_the_bucket = self.wait(SILENCE_MAX, upload.abort());
        }
        done.map(drop)
    }

    fn get(&self, name: &str, write: &mut dyn FnMut(&[u8]) -> io::Result<()>) -> io::Result<bool> {
        let (path, _permit) = self.begin(name)?;
        let Some(object) = unless_missing(self.wait(SILENCE_MAX, self.store.get(&path)))? else { return Ok(false) };
        let mut stream = object.into_stream();
        while let Some(bytes) = self.wait(SILENCE_MAX, stream.try_next())? {
            write(&bytes)?;
        }
        Ok(true)
    }

    fn delete(&self, name: &str) -> io::Result<()> {
        let (path, _permit) = self.begin(name)?;
        unless_missing(self.wait(SILENCE_MAX, self.store.delete(&path))).map(drop)
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        // A plain drop is not allowed in async code.
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
    }
}
