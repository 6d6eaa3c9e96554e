//! Puts an embedding model into a data directory. A model that fails its checks changes nothing there.

use super::{FOLDER, check, staging};
use anyhow::{Context, bail, ensure};
use axum::http::header::{LOCATION, USER_AGENT};
use axum::http::{Request, StatusCode};
use http_body_util::{BodyExt as _, Full};
use sha2::{Digest as _, Sha256};
use std::fs::{self, File, Permissions};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tidegate_encoder::{CONFIG, POOLING, TOKENIZER, WEIGHTS};
use tidegate_http::client::Client;
use tokio::time::timeout;
use url::Url;

/// Where models are downloaded from, unless a mirror is named.
pub const HUGGING_FACE: &str = "https://huggingface.co";
/// The size of the default model.
pub const DOWNLOAD_BYTES: u64 = 479_724_000;

/// The default thresholds were chosen for this revision.
const REVISION: &str =
    "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2/resolve/e8f8c211226b894fcb81acc59f3b34ba3efd5f42";
/// With their SHA-256 digests, so that a mirror need not be trusted.
const FILES: [(&str, &str); 4] = [
    (CONFIG, "6300193cb75e01cf80c96decef7187dfb33094d97cc1490b7ead6ff134476e4e"),
    (POOLING, "4be450dde3b0273bb9787637cfbd28fe04a7ba6ab9d36ac48e92b11e350ffc23"),
    (TOKENIZER, "2c3387be76557bd40970cec13153b3bbf80407865484b209e655e5e4729076b8"),
    (WEIGHTS, "eaa086f0ffee582aeb45b36e34cdd1fe2d6de2bef61f8a559a1bbc9bd955917b"),
];
const REDIRECTS_MAX: usize = 5;
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Where a model comes from.
pub enum ModelSource<'a> {
    /// The default model, from Hugging Face or a mirror at this address.
    Hub(&'a str),
    /// Any sentence-transformers model of the BERT family.
    Folder(&'a Path),
}

/// Installs a model in place of the present one, and returns its folder. `progress` gets the number of bytes of each piece.
///
/// # Errors
/// The model cannot be read, downloaded, written or used.
pub async fn install_model(data_dir: &Path, source: ModelSource<'_>, progress: impl Fn(u64)) -> anyhow::Result<PathBuf> {
    ensure!(data_dir.is_dir(), "{} is not a directory; name the node's data directory", data_dir.display());
    if let ModelSource::Folder(folder) = source {
        check(folder).with_context(|| format!("{} has no usable embedding model", folder.display()))?;
    }
    let folder = data_dir.join(FOLDER);
    let staged = staging(&folder);
    let filled = fill(data_dir, &staged, &source, &progress).await;
    let installed = filled.and_then(|()| {
        remove(&folder)
            .and_then(|()| fs::rename(&staged, &folder))
            .with_context(|| format!("{} cannot be replaced", folder.display()))
    });
    let _left_for_the_next_time = remove(&staged);
    installed.map(|()| folder)
}

fn remove(folder: &Path) -> std::io::Result<()> {
    fs::remove_dir_all(folder).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

async fn fill(data_dir: &Path, staged: &Path, source: &ModelSource<'_>, progress: &impl Fn(u64)) -> anyhow::Result<()> {
    let unwritable = || format!("{} cannot be written", staged.display());
    remove(staged).with_context(unwritable)?;
    for (name, digest) in FILES {
        let mut file = create(data_dir, &staged.join(name)).with_context(unwritable)?;
        match source {
            ModelSource::Folder(folder) => {
                progress(std::io::copy(&mut File::open(folder.join(name))?, &mut file).with_context(unwritable)?);
            }
            ModelSource::Hub(address) => {
                let address = format!("{}/{REVISION}/{name}", address.trim_end_matches('/'));
                let advice = "set HF_ENDPOINT to a mirror, or download the model elsewhere and use --from";
                let downloaded = download(&address, digest, &mut file, progress).await;
                downloaded.map_err(|error| anyhow::anyhow!("{address} cannot be downloaded: {error:#}; {advice}"))?;
            }
        }
        file.sync_all().with_context(unwritable)?;
    }
    check(staged)
}

/// The node may run as another user than the installer, and a model is no secret.
fn create(data_dir: &Path, path: &Path) -> std::io::Result<File> {
    fs::create_dir_all(path.parent().unwrap_or(data_dir))?;
    for folder in path.ancestors().skip(1).take_while(|folder| *folder != data_dir) {
        fs::set_permissions(folder, Permissions::from_mode(0o755))?;
    }
    let file = File::create(path)?;
    file.set_permissions(Permissions::from_mode(0o644))?;
    Ok(file)
}

async fn download(address: &str, digest: &str, file: &mut File, progress: &impl Fn(u64)) -> anyhow::Result<()> {
    let client = Client::new(Duration::from_secs(15));
    let mut url = Url::parse(address)?;
    for _ in 0..=REDIRECTS_MAX {
        let request = Request::get(url.as_str()).header(USER_AGENT, "tidegate").body(Full::default())?;
        let response = timeout(SILENCE_MAX, client.open(request)).await.context("the server does not answer")??;
        if let Some(target) = response.headers().get(LOCATION).filter(|_| response.status().is_redirection()) {
            url = url.join(target.to_str()?)?;
            continue;
        }
        ensure!(response.status() == StatusCode::OK, "the server answers with status {}", response.status().as_u16());
        let mut body = response.into_body();
        let mut hasher = Sha256::new();
        let mut bytes = 0;
        while let Some(frame) = timeout(SILENCE_MAX, body.frame()).await.context("the server does not answer")? {
            let piece = frame?.into_data().unwrap_or_default();
            bytes += piece.len() as u64;
            ensure!(bytes <= DOWNLOAD_BYTES, "it is not the expected file");
            hasher.update(&piece);
            file.write_all(&piece)?;
            progress(piece.len() as u64);
        }
        ensure!(data_encoding::HEXLOWER.encode(&hasher.finalize()) == digest, "it is not the expected file");
        return Ok(());
    }
    bail!("the server redirects too often")
}
