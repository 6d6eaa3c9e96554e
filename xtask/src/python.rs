//! The Python package's tests, run outside the checkout so that they import what was built and not the source tree.

use std::fs;
use std::path::Path;

use anyhow::Result;

use crate::process::{Run, command, root, target};
use crate::{checks, tools};

pub(crate) const PACKAGES: &str = "pytest==9.2.0 pandas==3.1.2 polars==2.2.0 dask[distributed]==2026.11.0";

/// Uses the workspace's own build, which takes seconds where a wheel takes minutes.
pub fn in_place() -> Result<()> {
    let outside = tempfile::tempdir()?;
    command("cp", "-r").arg(root().join("sim/python/tidegate")).arg(outside.path()).run()?;
    fs::copy(target("debug/lib_native.so"), outside.path().join("tidegate/_native.abi3.so"))?;
    test(&tools::venv("python", PACKAGES)?, outside.path())
}

/// Installs the package as a user does.
pub fn wheel() -> Result<()> {
    let outside = tempfile::tempdir()?;
    let bin = outside.path().join("venv/bin");
    command(tools::venv("python", PACKAGES)?.join("python"), "-m venv").arg(outside.path().join("venv")).run()?;
    command(bin.join("pip"), &format!("install --quiet --no-cache-dir {PACKAGES} ."))
        .current_dir(root().join("sim/python"))
        .run()?;
    test(&bin, outside.path())
}

fn test(bin: &Path, outside: &Path) -> Result<()> {
    command("cp", "-r").arg(root().join("sim/python/tests")).arg(outside).run()?;
    let mut pytest = command(bin.join("python"), "-m pytest -p no:cacheprovider tests");
    pytest.env("TIDEGATE_BINARY", checks::test_binary()).env("TIDEGATE_ROOT", root()).current_dir(outside).run()
}
