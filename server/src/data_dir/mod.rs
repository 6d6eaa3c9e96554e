//! Where a cell's files lie in a data directory.
//!
//! The first cell's lie in the directory itself, beside what the node has once: the log of all cells, tokens, the audit. Each further cell
//! has the same names under `cells/NUMBER/`, so that whoever knows one layout knows all. It refuses to know what the files hold.

pub mod inventory;
pub mod keys;
pub mod log;
pub mod secret;

use anyhow::Context;
use std::path::{Path, PathBuf};
use tidegate_ai_agents::Verdicts;
use tidegate_model::CellId;

const CELLS: &str = "cells";
/// The record of the configuration file's accounts.
pub(crate) const ACCOUNTS_FILE: &str = "file-accounts.json";
/// A standalone node's files as converted for a cluster, until they are in their places.
pub(crate) const CONVERTED: &str = "converted";
/// The cell that every node has.
pub const FIRST: CellId = CellId(1);

/// What stands before the paths of a cell's files: nothing, or something that ends with a slash.
pub fn prefix(cell: CellId) -> String {
    if cell == FIRST { String::new() } else { format!("{CELLS}/{}/", cell.0) }
}

/// The directory of a cell.
pub fn of(dir: &Path, cell: CellId) -> PathBuf {
    if cell == FIRST { dir.to_owned() } else { dir.join(CELLS).join(cell.0.to_string()) }
}

/// The cells that have a directory, the first one first.
pub fn all(dir: &Path) -> Vec<CellId> {
    let names = std::fs::read_dir(dir.join(CELLS)).into_iter().flatten().flatten();
    let mut cells: Vec<CellId> = names.filter_map(|entry| further(entry.file_name().to_str()?)).chain([FIRST]).collect();
    cells.sort_unstable();
    cells
}

/// A path in a data directory as it is within its cell's.
pub fn within(path: &str) -> &str {
    let below = path.strip_prefix(CELLS).and_then(|rest| rest.strip_prefix('/')?.split_once('/'));
    below.filter(|(name, _)| further(name).is_some()).map_or(path, |(_, rest)| rest)
}

/// The data directory and the cell that somebody means by a cell's directory.
pub fn meant(path: &Path) -> (PathBuf, CellId) {
    let whole = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let further = || {
        let dir = whole.parent().filter(|cells| cells.ends_with(CELLS))?.parent().filter(|dir| dir.join("cluster").is_dir())?;
        Some((dir.to_owned(), further(whole.file_name()?.to_str()?)?))
    };
    further().unwrap_or_else(|| (path.to_owned(), FIRST))
}

fn further(name: &str) -> Option<CellId> {
    name.parse().ok().map(CellId).filter(|cell| *cell > FIRST && cell.0.to_string() == name)
}

/// Bytes that are free on a directory's disk.
pub(crate) fn free(dir: &Path) -> anyhow::Result<u64> {
    let disk = rustix::fs::statvfs(dir).with_context(|| format!("{} cannot be accessed", dir.display()))?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// Every verdict on an AI draft in the directory of a stopped node, with its draft decrypted.
pub fn read_verdicts(dir: &Path) -> anyhow::Result<Vec<serde_json::Value>> {
    let keys = all(dir).into_iter().filter_map(|cell| keys::beside(&of(dir, cell)).transpose());
    Verdicts::new(dir, keys.collect::<anyhow::Result<_>>()?).read_all()
}

#[cfg(test)]
mod tests {
    use super::{CellId, FIRST, all, meant, of, prefix, within};

    #[test]
    fn a_cells_files_are_found_both_ways() {
        let temporary = tempfile::tempdir().expect("a directory");
        let dir = temporary.path().canonicalize().expect("it is there");
        for below in ["cells/10", "cells/2", "cells/02", "cells/notes"] {
            std::fs::create_dir_all(dir.join(below)).expect("made");
        }
        assert_eq!(meant(&dir.join("cells/2")).1, FIRST, "a node alone may lie in a directory of any name");
        std::fs::create_dir(dir.join("cluster")).expect("made");
        assert_eq!(all(&dir), [1, 2, 10].map(CellId));
        for cell in all(&dir) {
            assert_eq!(meant(&of(&dir, cell)), (dir.clone(), cell));
            assert_eq!(within(&format!("{}keys/wrap.key", prefix(cell))), "keys/wrap.key");
        }
        assert_eq!(within("cells/notes/keys"), "cells/notes/keys");
    }
}
