//! What a backup says of itself: `manifest.json`, with the BLAKE3 of each file, and its own in `manifest.b3`.
//!
//! Both are as `b3sum --check` reads and writes them, so that a backup can be checked without this program. It refuses to know how files
//! are copied.

use anyhow::{Context, bail, ensure};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path};

/// The format that this release writes, and the newest that it reads.
const FORMAT: u32 = 1;
pub(super) const FILE: &str = "manifest.json";
const SUM: &str = "manifest.b3";

/// What a backup holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Holds {
    /// All of a node.
    Everything,
    /// All but the keys of what was said, which are kept apart.
    AllButKeys,
    /// Those keys alone.
    Keys,
}

/// See the module head.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    /// Format of the backup.
    pub format: u32,
    /// The version that made it, with its commit as build metadata: `0.4.0+1a2b3c4d`. Earlier releases refuse further fields.
    pub release: String,
    /// The time of its data, in milliseconds since the Unix epoch: what was acknowledged before is in it. That is when the copy began, or
    /// the time of the newest entry of a cluster node that may be behind.
    pub began_ms: u64,
    /// What it holds.
    pub holds: Holds,
    /// The node's number among others; none of a node alone.
    pub node: Option<u64>,
    /// Entries of the log that it covers; of several cells the first one's.
    pub entries: Option<Span>,
    /// Files that were links and stay where they are: a `wrap.key` that is kept elsewhere.
    pub links: Vec<Link>,
    /// Every file, by its path in the data directory.
    pub files: Vec<Stored>,
}

/// Numbers of entries, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The first that is kept: what is before stands in snapshots.
    pub first: u64,
    /// The last.
    pub last: u64,
}

/// A link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// Where it stands in the data directory.
    pub path: String,
    /// Where it leads.
    pub to: String,
}

/// A file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    /// Its path in the data directory.
    pub path: String,
    /// Its length in bytes.
    pub bytes: u64,
    /// The BLAKE3 of its bytes, in hexadecimal.
    pub blake3: String,
    /// Its length in the data directory, where that is more: the rest is zeroes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room: Option<u64>,
}

impl Manifest {
    /// A manifest of this release that names no file yet.
    pub fn new(holds: Holds, began_ms: u64) -> Self {
        let build = tidegate_node::commit().map(|commit| format!("+{commit}")).unwrap_or_default();
        let release = format!("{}{build}", env!("CARGO_PKG_VERSION"));
        let (links, files) = (Vec::new(), Vec::new());
        Self { format: FORMAT, release, began_ms, holds, node: None, entries: None, links, files }
    }

    /// Bytes of all files in the backup.
    pub fn bytes(&self) -> u64 {
        self.files.iter().map(|file| file.bytes).sum()
    }

    /// Writes it into a backup.
    pub fn write(&self, backup: &Path) -> anyhow::Result<()> {
        let mut text = serde_json::to_vec_pretty(self)?;
        text.push(b'\n');
        fs::write(backup.join(SUM), line(&text)).with_context(|| format!("{SUM} cannot be written"))?;
        fs::write(backup.join(FILE), text).with_context(|| format!("{FILE} cannot be written"))
    }

    /// Reads that of a backup, and checks it.
    pub fn read(backup: &Path) -> anyhow::Result<Self> {
        let shown = backup.join(FILE);
        let shown = shown.display();
        let text = fs::read(backup.join(FILE)).with_context(|| format!("{shown} cannot be read: is this a backup?"))?;
        let sum = fs::read(backup.join(SUM)).with_context(|| format!("{} cannot be read", backup.join(SUM).display()))?;
        ensure!(sum == line(&text).into_bytes(), "{shown} is damaged: it does not match {SUM}");
        #[derive(Deserialize)]
        struct Format {
            format: u32,
        }
        let Format { format } = serde_json::from_slice(&text).with_context(|| format!("{shown} is not a backup manifest"))?;
        ensure!(format <= FORMAT, "{shown} has format {format}, this release reads up to {FORMAT}: use the release that wrote it");
        let manifest: Self = serde_json::from_slice(&text).with_context(|| format!("{shown} is not a backup manifest"))?;
        manifest.check().with_context(|| format!("{shown} cannot be used"))?;
        Ok(manifest)
    }

    /// No path leads out of the directory, and none comes twice.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        let mut seen = BTreeSet::new();
        let files = self.files.iter().map(|file| &file.path);
        for path in files.chain(self.links.iter().map(|link| &link.path)) {
            let is_inside = !path.is_empty() && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
            if !is_inside || !seen.insert(path) {
                bail!("the path {path:?} is outside the directory, or is listed twice");
            }
        }
        Ok(())
    }
}

fn line(text: &[u8]) -> String {
    format!("{}  {FILE}\n", blake3::hash(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest() -> Manifest {
        let stored = Stored { path: "wal-00000001.seg".into(), bytes: 7, blake3: "ab".repeat(32), room: Some(64) };
        Manifest { entries: Some(Span { first: 1, last: 9 }), files: vec![stored], ..Manifest::new(Holds::Everything, 5) }
    }

    #[test]
    fn every_flipped_bit_and_every_cut_is_seen() {
        let dir = tempfile::tempdir().expect("a directory");
        manifest().write(dir.path()).expect("written");
        assert_eq!(Manifest::read(dir.path()).expect("read"), manifest());
        for name in [FILE, SUM] {
            let path = dir.path().join(name);
            let whole = fs::read(&path).expect("read");
            for bit in 0..whole.len() * 8 {
                let mut bad = whole.clone();
                bad[bit / 8] ^= 1 << (bit % 8);
                fs::write(&path, bad).expect("written");
                assert!(Manifest::read(dir.path()).is_err(), "{name}, bit {bit}");
            }
            for end in [0, 1, whole.len() - 1] {
                fs::write(&path, &whole[..end]).expect("written");
                assert!(Manifest::read(dir.path()).is_err(), "{name}, cut at {end}");
            }
            fs::write(&path, whole).expect("written");
        }
    }

    #[test]
    fn paths_that_lead_out_and_later_formats_are_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let refused = |change: fn(&mut Manifest)| {
            let mut manifest = manifest();
            change(&mut manifest);
            manifest.write(dir.path()).expect("written");
            format!("{:#}", Manifest::read(dir.path()).expect_err("refused"))
        };
        assert!(refused(|m| m.format = 2).contains("format 2"));
        for path in ["../x", "/etc/x", "a/../../x", ""] {
            let mut manifest = manifest();
            manifest.files[0].path = path.into();
            assert!(manifest.check().is_err(), "{path:?}");
        }
        assert!(refused(|m| m.files.push(m.files[0].clone())).contains("twice"));
    }
}
