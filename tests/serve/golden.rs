//! Golden nodes: the log, watermark and snapshot that versions 1, 5, 7, 10 and 11 left behind after two hours of the demo.
//!
//! A later version must start on them, decide what was decided then, and go on. Each `tests/golden/v*/node` was written by
//! `tidegate demo --hours 7-9 --dir`, stopped, and packed; `replay.json` is what `tidegate replay --json` said then. A change
//! that breaks these is a change of format or of decisions: it needs a `SemVersion` and a new golden directory beside this one.
//!
//! The submodules do the same for whole data directories, and for the messages between nodes: see `docs/contributing/golden-data.md`.

mod bucket;
pub(super) mod deployment;
mod documents;
pub(super) mod fixed_date;
mod interrupted;
mod protocol;
mod read_back;
mod record;
mod records;
mod renamed;
mod shards;
mod tool_writes;

use crate::support::golden::unpack;
use crate::support::node::Serve;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::Value;
use std::path::Path;

const GOLDEN: [(u32, &str); 5] = [
    (1, include_str!("../golden/v1/node/replay.json")),
    (5, include_str!("../golden/v5/node/replay.json")),
    (7, include_str!("../golden/v7/node/replay.json")),
    (10, include_str!("../golden/v10/node/replay.json")),
    (11, include_str!("../golden/v11/node/replay.json")),
];

fn replay(dir: &Path) -> Value {
    serde_json::from_str(&tidegate([Path::new("replay"), dir, Path::new("--json")]).ends(0, &[]).out).expect("JSON")
}

/// Each golden node in a directory of its own, with what `replay` said of it.
fn golden() -> [(u32, tempfile::TempDir, Value); 5] {
    GOLDEN.map(|(version, then)| {
        let dir = tempfile::tempdir().expect("a temporary directory");
        unpack(version, dir.path());
        (version, dir, serde_json::from_str(then).expect("JSON"))
    })
}

#[test]
fn a_golden_log_is_decided_again_as_it_was() {
    for (version, dir, then) in golden() {
        assert_eq!(replay(dir.path()), then, "version {version}");
        tidegate([Path::new("journal"), Path::new("verify"), dir.path()]).ends(0, &[]);
    }
}

#[test]
fn a_node_starts_on_what_an_older_one_left_and_goes_on() {
    for (version, dir, then) in golden() {
        let node = Serve::on(dir.path()).start();
        assert_eq!(node.line["recovered"], then["entries"], "every entry of version {version}");
        let (status, said) = node.terminate();
        assert!(status.success(), "{said}");
        // From the golden snapshot the node went on; from the first entry the log still gives the decisions of then.
        let now = replay(dir.path());
        assert!(now["entries"].as_u64() >= then["entries"].as_u64(), "{now}");
        let [now, then] = [&now["tenants"][0], &then["tenants"][0]];
        assert_eq!((&now["decisions_digest"], &now["exits"]), (&then["decisions_digest"], &then["exits"]), "version {version}");
    }
}

/// The log ends with a task that has a customer's message, and that its agent completed without a reply.
#[test]
fn a_task_that_version_10_counted_as_missed_stays_missed() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    unpack(10, dir.path());
    assert_eq!(replay(dir.path())["tenants"][0]["exits"]["missed"], 1);
    let node = Serve::on(dir.path()).start();
    let missed = || node.get("/v1/tenants/1/history?exit=missed").json();
    let page = until("the history", || Some(missed()).filter(|page| page["current"] == true));
    assert_eq!(page["contacts"].as_array().map(Vec::len), Some(1), "{page}");
}
