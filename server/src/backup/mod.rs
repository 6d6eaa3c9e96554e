//! A node's data directory, copied while the node runs, and put back.
//!
//! Nothing is asked of the node and nothing in its directory is locked or changed. What makes the copy consistent is the order. First what
//! says how far something else was read: cursors of webhooks, notes of accounts. Then snapshots, the history and events, then the log: each of them
//! tells of nothing that the next one lacks, so a node that starts on the copy goes on as after a kill. Last what entries speak of and what is
//! on the disk before they are: keys, files, texts of policies. Each step is taken for all cells. Whatever was acknowledged before the copy began is in it.
//!
//! Everything in the directory goes along but what a start makes anew (`is_passing`). It refuses to know what an entry says.

mod check;
mod copy;
pub(crate) mod epoch;
pub(crate) mod installation;
pub(crate) mod keys;
mod manifest;
mod online;
mod place;
pub(crate) mod rebuild;
pub(crate) mod removals;
pub(crate) mod restore;
mod staging;
mod taken;

pub use copy::{copy, copy_log, needed, standing};
pub use installation::{Installation, ShardPart, give_to_node, receive_part};
pub use keys::{check_keys, check_replaceable, keep_departed_keys, keep_keys_from_before_growth, keys_from_before_growth};
pub use manifest::{Holds, Manifest};
pub(crate) use online::{Online, PartRequest};
pub use place::{Place, free, is_empty};
pub use rebuild::{rebuild, rebuild_with_removals};
pub use removals::{LaterRemovals, removals_in};
pub use restore::{Part, refuse_unfinished, restore, restore_with_removals};

use crate::data_dir::{self, inventory};
use std::path::{Path, PathBuf};

/// Where the copied directory lies in a backup.
const DATA: &str = "data";
/// The keys of what was said, in a data directory.
const KEYS: &str = "keys";
/// The journal of events.
const EVENTS: &str = "events";

/// Where the log of a data directory lies: that of a node among others has a place of its own.
fn log_of(dir: &Path) -> (&'static str, PathBuf) {
    let shared = dir.join("cluster");
    if shared.is_dir() { ("cluster/", shared) } else { ("", dir.to_owned()) }
}

/// The first part of a path within its cell's directory.
fn top(path: &str) -> &str {
    data_dir::within(path).split('/').next().unwrap_or("")
}

/// The paths of something that each cell has.
fn of_each_cell(dir: &Path, name: &str) -> Vec<String> {
    data_dir::all(dir).into_iter().map(|cell| data_dir::prefix(cell) + name).collect()
}

/// Whether a name is of something that a start clears away or makes anew.
fn is_passing(name: &str) -> bool {
    const NAMES: [&str; 6] = ["lock", "unfinished", "lost+found", restore::UNFINISHED, inventory::FILE, inventory::ACCEPT_LOSS];
    const BEGINS: [&str; 4] = ["key-index.", "spare-", "trust-copy-", "tmp-"];
    const ENDS: [&str; 2] = [".tmp", ".new"];
    NAMES.contains(&name) || BEGINS.iter().any(|begin| name.starts_with(begin)) || ENDS.iter().any(|end| name.ends_with(end))
}

/// Whether a name is of a log's own file.
fn is_log(name: &str) -> bool {
    name == "watermark" || name.starts_with("wal-") || name.starts_with("snap-")
}

#[cfg(test)]
mod tests {
    use super::{is_log, is_passing};

    #[test]
    fn only_what_a_start_makes_anew_is_left_out() {
        for name in
            ["lock", "spare-00000001.seg", "snap-cell-00000000000000ff.tmp", "tokens.json.new", "trust-copy-x1", "key-index.db-wal"]
        {
            assert!(is_passing(name), "{name}");
        }
        for name in ["token.key", "tokens.json", "watermark", "wal-00000001.seg", "keys-0000", "wrap.key", "00000001.cur"] {
            assert!(!is_passing(name), "{name}");
        }
        assert!(is_log("wal-00000001.seg") && is_log("watermark") && !is_log("token.key"));
    }
}
