//! The parts that check what users install: the Helm chart, and the binary by each way of installing it.

use std::path::Path;

use anyhow::Result;

use crate::process::{Run, command, on_path, script, target};
use crate::{checks, suites, tools};

const HELM: &str = "kubernetes-helm=4.2.0";
const VALIDATOR: &str = "kubernetes-validate==1.37.0 importlib_resources==7.1.0 jsonschema==4.26.0 packaging==26.4 \
                         jsonschema-specifications==2025.9.1 PyYAML==6.0.5 referencing==0.37.0 rpds-py==2026.9.1";

pub fn helm() -> Result<()> {
    let helm = if on_path("micromamba") {
        let create = |directory: &Path| command("micromamba", "create -y -q -c conda-forge -p").arg(directory).arg(HELM).run();
        tools::once("helm", HELM, create)?.join("bin/helm")
    } else if on_path("helm") {
        "helm".into()
    } else {
        return checks::skip("neither helm nor micromamba is installed");
    };
    tools::apt("jq", "jq")?;
    tools::apt("openssl", "openssl")?;
    let python = tools::venv("kubernetes", VALIDATOR)?.join("python");
    suites::build_binary()?;
    command(python, "tests/helm/check.py").arg(helm).arg(target("debug/tidegate")).run()
}

pub fn install() -> Result<()> {
    tools::cargo_tool("cargo-deb", "3.8.0")?;
    tools::apt("jq", "jq")?;
    script("install").args(["cargo", "xtask", "test", "tidegate", "_tutorial_runs"]).run()
}
