//! A backup in a bucket: the same files under the same names as in a directory. It passes through a temporary one.
//!
//! The manifest is uploaded last, so a backup without one is unfinished, and the next may take its place.

use super::Settings;
use super::client::Client;
use crate::backup::Manifest;
use anyhow::{Context, anyhow, bail, ensure};
use indicatif::ProgressBar;
use parking_lot::Mutex;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use tidegate_store::blobs::store::Bucket;

/// In the order of their upload.
const MANIFEST: [&str; 2] = ["manifest.b3", "manifest.json"];
const AT_ONCE: usize = 8;

/// One backup's place in a bucket. Its temporary directory goes when it is dropped.
pub struct BackupBucket {
    client: Client,
    url: String,
    staging: TempDir,
}

impl BackupBucket {
    /// Whether an argument names a bucket rather than a directory.
    pub fn is_meant(place: &Path) -> bool {
        place.to_str().is_some_and(|place| place.starts_with("s3://"))
    }

    /// None if `place` is a directory. `variable` reads the environment, which has the endpoint and the key.
    ///
    /// # Errors
    /// The address is invalid, or a variable is missing.
    pub fn open(place: &Path, variable: &dyn Fn(&str) -> Option<String>) -> anyhow::Result<Option<Self>> {
        let Some(url) = place.to_str().filter(|_| Self::is_meant(place)) else { return Ok(None) };
        let optional = |name: &str| variable(name).filter(|value| !value.is_empty());
        let required = |name: &str| optional(name).with_context(|| format!("set {name} to use a backup in a bucket"));
        let faulty =
            |(key, problem): (&str, &str)| anyhow!("{}: {problem}", if key == "url" { "the bucket" } else { "AWS_ENDPOINT_URL" });
        let mut settings = Settings::at(url, &required("AWS_ENDPOINT_URL")?).map_err(faulty)?;
        (settings.access_key_id, settings.secret_key) = (required("AWS_ACCESS_KEY_ID")?, required("AWS_SECRET_ACCESS_KEY")?);
        settings.session_token = optional("AWS_SESSION_TOKEN");
        if let Some(region) = optional("AWS_REGION") {
            settings.region = region;
        }
        if let Some(key) = settings.unusable_value() {
            bail!("AWS_{} must be ASCII without spaces", key.to_uppercase());
        }
        let staging = tempfile::Builder::new().prefix("tidegate-backup-").permissions(fs::Permissions::from_mode(0o700)).tempdir();
        let staging = staging.context("no temporary directory can be created; set TMPDIR")?;
        Ok(Some(Self { client: Client::new(&settings, "")?, url: url.trim_end_matches('/').to_owned(), staging }))
    }

    /// Where the backup lies on this machine, before an upload and after a download.
    pub fn directory(&self) -> PathBuf {
        self.staging.path().join("backup")
    }

    /// Whether a finished backup is there.
    ///
    /// # Errors
    /// The bucket cannot be read.
    pub fn exists(&self) -> anyhow::Result<bool> {
        self.client.get(MANIFEST[1], &mut |_| Ok(())).with_context(|| format!("{} cannot be read", self.url))
    }

    /// Uploads the backup in [`Self::directory`], or `below` it. That is empty, or ends with a slash.
    ///
    /// # Errors
    /// A file cannot be read or uploaded.
    pub fn upload(&self, below: &str, manifest: &Manifest, bar: &ProgressBar) -> anyhow::Result<()> {
        let put = |name: &str| -> anyhow::Result<()> {
            let name = &format!("{below}{name}");
            let file = File::open(self.directory().join(name))?;
            let sent = self.client.put(name, file.metadata()?.len(), &|buffer, at| file.read_exact_at(buffer, at));
            sent.with_context(|| format!("{}/{name} cannot be written", self.url))
        };
        each_file(manifest, bar, &put)?;
        MANIFEST.into_iter().try_for_each(put)
    }

    /// Downloads the backup to [`Self::directory`], or the one `below` it. A restore then checks every file.
    ///
    /// # Errors
    /// A file is missing, or cannot be downloaded or written.
    pub fn download(&self, below: &str, bar: &ProgressBar) -> anyhow::Result<()> {
        let get = |name: &str| -> anyhow::Result<()> {
            let name = &format!("{below}{name}");
            let path = self.directory().join(name);
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            let mut file = File::create(&path)?;
            let found = self.client.get(name, &mut |bytes| file.write_all(bytes));
            let found = found.with_context(|| format!("{}/{name} cannot be copied to {}", self.url, path.display()))?;
            ensure!(found, "{}/{name} does not exist, so this is not a complete backup", self.url);
            Ok(())
        };
        MANIFEST.into_iter().try_for_each(get)?;
        // It refuses paths that lead out of the directory.
        each_file(&Manifest::read(&self.directory().join(below))?, bar, &get)
    }
}

/// Several at once, until one fails.
fn each_file(manifest: &Manifest, bar: &ProgressBar, work: &(dyn Fn(&str) -> anyhow::Result<()> + Sync)) -> anyhow::Result<()> {
    bar.reset();
    bar.set_length(manifest.bytes());
    let (files, failure) = (Mutex::new(manifest.files.iter()), Mutex::new(None));
    let next = || files.lock().next().filter(|_| failure.lock().is_none());
    std::thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                while let Some(file) = next() {
                    match work(&format!("data/{}", file.path)) {
                        Ok(()) => bar.inc(file.bytes),
                        Err(error) => *failure.lock() = Some(error),
                    }
                }
            });
        }
    });
    failure.into_inner().map_or(Ok(()), Err)
}
