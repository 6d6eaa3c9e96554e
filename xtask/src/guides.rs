//! The tests in `tests/guides`, which follow the manual's pages.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use anyhow::Result;

use crate::process::{Run, command, on_path, root};
use crate::{checks, packages, peers, python, system, tools};

pub(crate) fn quick() -> Result<()> {
    follow("not nightly", Vec::new())
}

pub(crate) fn slow() -> Result<()> {
    if !on_path("micromamba") {
        return checks::skip("micromamba is not installed");
    }
    let mut programs = vec![
        ("TIDEGATE_HELM", tools::conda("helm", packages::HELM)?.join("helm")),
        ("TIDEGATE_PROMETHEUS", tools::conda("prometheus", "prometheus=2.34.0")?.join("prometheus")),
    ];
    for variable in ["TIDEGATE_PYTHON_GENERATOR", "TIDEGATE_TS_GENERATOR"] {
        programs.extend(peers::locate(variable)?.map(|path| (variable, path)));
    }
    follow("nightly", programs)
}

/// Runs the tests that a pytest marker expression selects.
fn follow(markers: &str, programs: Vec<(&str, PathBuf)>) -> Result<()> {
    if !command("unshare", "--net --mount true").succeeds() {
        return checks::skip("the guides need root, to run in namespaces of their own");
    }
    system::require(system::PACKAGES)?;
    // Peers run as users of their own, who must be able to reach their files.
    let files = tempfile::Builder::new().permissions(PermissionsExt::from_mode(0o755)).tempdir()?;
    let python = tools::venv("python", python::PACKAGES)?.join("python");
    let mut pytest = command(python, "-B -m pytest -p no:cacheprovider -rfEs --no-fold-skipped --tb=short --durations=10 -m");
    pytest.args([markers, "--basetemp"]).arg(files.path().join("t")).env("TIDEGATE_BINARY", checks::test_binary());
    // In a narrow terminal, pytest leaves out the reason for a skip.
    pytest.env("COLUMNS", "240").envs(programs).current_dir(root().join("tests/guides")).run()
}
