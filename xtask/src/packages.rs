//! The parts that check what users install: the Helm chart, and the binary by each way of installing it.

use anyhow::Result;

use crate::process::{Run, command, on_path, script};
use crate::{checks, system, tools};

pub(crate) const HELM: &str = "kubernetes-helm=4.2.0";
const VALIDATOR: &str = "kubernetes-validate==1.37.0 importlib_resources==7.1.0 jsonschema==4.26.0 packaging==26.4 \
                         jsonschema-specifications==2025.9.1 PyYAML==6.0.5 referencing==0.37.0 rpds-py==2026.9.1";

pub fn helm() -> Result<()> {
    let helm = if on_path("micromamba") {
        tools::conda("helm", HELM)?.join("helm")
    } else if on_path("helm") {
        "helm".into()
    } else {
        return checks::skip("neither helm nor micromamba is installed");
    };
    system::require("jq openssl")?;
    let python = tools::venv("kubernetes", VALIDATOR)?.join("python");
    command(python, "tests/helm/check.py").arg(helm).arg(checks::test_binary()).run()
}

pub fn install() -> Result<()> {
    if !rustix::process::geteuid().is_root() {
        return checks::skip("installing the Debian package in a system of its own needs root");
    }
    tools::cargo_tool("cargo-deb", "3.8.0")?;
    system::require("jq curl python3 debootstrap procps")?;
    script("install").args(["cargo", "xtask", "test", "tidegate", "_tutorial_runs"]).run()
}
