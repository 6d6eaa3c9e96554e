//! [`BuiltInModel`]: the embedding model that the operator has installed in a node's data directory.
//!
//! Every AI agent without an embeddings server uses it. It is loaded at the first use, and again when it has been replaced, so an
//! installation needs no restart.

mod install;

pub use install::{DOWNLOAD_BYTES, HUGGING_FACE, ModelSource, install_model};
use parking_lot::Mutex;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_ai::Embedder;
use tidegate_answers::Thresholds;
use tidegate_encoder::{Encoder, WEIGHTS, Worker};

/// In a data directory.
const FOLDER: &str = "models/embeddings";

/// Cheap to clone. The default is never installed.
#[derive(Clone, Default)]
pub struct BuiltInModel {
    folder: Option<Arc<Path>>,
    running: Arc<Mutex<Option<(Version, Worker)>>>,
}

/// Tells one installation from the next.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Version {
    inode: u64,
    modified_s: i64,
}

/// One AI agent's vectors from the built-in model.
#[derive(Default)]
pub(crate) struct BuiltInEmbedder {
    model: BuiltInModel,
    made: Option<(Version, Arc<Embedder>)>,
}

impl BuiltInModel {
    /// That of a data directory, whether it is installed yet or not.
    pub fn of(data_dir: &Path) -> Self {
        Self { folder: Some(data_dir.join(FOLDER).into()), running: Arc::default() }
    }

    /// None while nothing is installed.
    fn worker(&self) -> Option<(Version, Worker)> {
        let folder = self.folder.as_deref()?;
        let weights = folder.join(WEIGHTS).metadata().ok();
        let version = weights.map(|file| Version { inode: file.ino(), modified_s: file.mtime() });
        let mut running = self.running.lock();
        if running.as_ref().map(|(known, _)| *known) != version {
            *running = version.map(|version| (version, Worker::start(folder.to_owned())));
        }
        running.clone()
    }

    /// Why the installed model does not work.
    pub(crate) fn warning(&self) -> Option<String> {
        let failure = self.running.lock().as_ref()?.1.failure()?;
        Some(format!("the built-in model cannot be used, so words alone decide: {failure}; install it again"))
    }
}

impl BuiltInEmbedder {
    pub(crate) fn new(model: &BuiltInModel) -> Self {
        Self { model: model.clone(), made: None }
    }

    pub(crate) fn get(&mut self) -> Option<Arc<Embedder>> {
        self.made = self.model.worker().map(|(version, worker)| {
            let known = self.made.take().filter(|(known, _)| *known == version);
            known.unwrap_or_else(|| (version, Arc::new(Embedder::built_in(worker, Thresholds::default()))))
        });
        self.made.as_ref().map(|(_, embedder)| Arc::clone(embedder))
    }
}

/// The model in a folder, or the one that is installed in a data directory.
///
/// # Errors
/// What is wrong with its files.
pub fn embedder_in(folder: &Path, thresholds: Thresholds) -> anyhow::Result<Embedder> {
    let folder = Some(folder.join(FOLDER)).filter(|installed| installed.is_dir()).unwrap_or_else(|| folder.to_owned());
    check(&folder).map_err(|error| error.context(format!("{} has no usable embedding model", folder.display())))?;
    Ok(Embedder::built_in(Worker::start(folder), thresholds))
}

/// Loads the model, and has it embed a text.
fn check(folder: &Path) -> anyhow::Result<()> {
    let vector = Encoder::open(folder)?.embed("A test. 测试。")?;
    anyhow::ensure!(vector.iter().all(|number| number.is_finite()), "{WEIGHTS}: the weights are damaged");
    Ok(())
}

fn staging(folder: &Path) -> PathBuf {
    // Backups leave this ending out.
    folder.with_extension("new")
}
