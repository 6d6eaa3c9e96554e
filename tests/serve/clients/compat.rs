//! Programs written for each release, against today's node. The checks and their data are in `tests/compat/api`.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Command;

fn binary() -> OsString {
    std::env::var_os("TIDEGATE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_tidegate").into())
}

#[track_caller]
fn check(script: &str, binary: &OsStr, flags: &[&str]) {
    let Some(programs) = super::tool("TIDEGATE_PYTHON_GENERATOR") else { return };
    let mut python = Command::new(programs.join("python"));
    python.arg("-B").arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compat/api").join(script));
    python.arg(std::path::absolute(binary).expect("a path")).arg(tidegate_harness::lease_ports(1).to_string()).args(flags);
    assert!(python.status().expect("Python runs").success(), "{script} failed");
}

#[test]
fn closed_lists_in_responses_never_grow() {
    check("lists.py", &binary(), &[]);
}

#[test]
fn each_releases_requests_get_its_schemas_and_outcomes() {
    check("replay.py", &binary(), &[]);
}

#[test]
fn clients_generated_for_earlier_releases_read_a_calls_transcript() {
    check("pinned.py", &binary(), &[]);
}

mod nightly {
    /// `./verify --nightly upgrade` builds each release and names its binary in `TIDEGATE_OLD_RELEASE`.
    #[test]
    fn a_release_gives_the_outcomes_that_are_expected_of_it() {
        let old = std::env::var_os("TIDEGATE_OLD_RELEASE");
        super::check("replay.py", &old.expect("TIDEGATE_OLD_RELEASE is not set: run `./verify --nightly upgrade`"), &["--own"]);
    }
}
