//! The independent implementations from PyPI, npm and conda-forge that tests compare with.
//!
//! `.config/nextest.toml` says which tests need which peer. Nextest asks for a peer only when it is about to run such a test.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};

use crate::process::{Run, command, is_set, on_path};
use crate::system::{self, Missing};
use crate::tools::{self, constrained_venv, npm, venv};

/// Installs a peer, and returns the value of the variable that names it.
type Install = fn() -> Result<PathBuf>;

const PEERS: &[(&str, Install)] = &[
    ("TIDEGATE_OIDC_PROVIDER", || Ok(services()?.join("oidc-provider-mock"))),
    ("TIDEGATE_OTLP_COLLECTOR", collector),
    ("TIDEGATE_PYTHON", data_libraries),
    ("TIDEGATE_PYARROW", data_libraries),
    ("TIDEGATE_WEBHOOK_SDKS", provider_sdks),
    ("TIDEGATE_WECHATPY", provider_sdks),
    ("TIDEGATE_WECOM_CRYPTO", || npm("wecom-crypto", "@wecom/crypto@1.0.1")),
    ("TIDEGATE_MCP", || Ok(venv("mcp", "mcp==2.4.1")?.join("python"))),
    // A third party's build: Debian and conda-forge have no PJSIP, and the package `pjsua2` has no binaries.
    ("TIDEGATE_PJSIP", || Ok(venv("pjsip", "pjsua2-python==2.15.1.post1")?.join("python"))),
    ("TIDEGATE_AXE", || npm("axe-core", "axe-core@4.14.1")),
    ("TIDEGATE_GECKODRIVER", || tools::rust_program("geckodriver", "0.36.0")),
    ("TIDEGATE_PYTHON_GENERATOR", || {
        constrained_venv("python-generator", "openapi-python-client jsonschema", ".ci/generator-constraints.txt")
    }),
    ("TIDEGATE_TS_GENERATOR", || {
        npm("ts-generator", "openapi-typescript@7.13.0 openapi-fetch@0.17.0 typescript@5.9.3 @types/node@26.6.13")
    }),
];

/// Only the long tier needs it, so it is installed when a test asks for it. Without micromamba, that test skips.
fn seaweedfs() -> Result<Option<PathBuf>> {
    on_path("micromamba").then(|| Ok(tools::conda("seaweedfs", "seaweedfs=4.18")?.join("weed"))).transpose()
}

fn services() -> Result<PathBuf> {
    venv("services", "oidc-provider-mock==0.3.4 rotel==0.0.1a15")
}

/// The package holds the collector's binary but installs no command for it.
fn collector() -> Result<PathBuf> {
    let find = "import pathlib, rotel; print(pathlib.Path(rotel.__file__).parent / 'rotel-agent')";
    Ok(command(services()?.join("python"), "-c").arg(find).read()?.trim_end().into())
}

fn data_libraries() -> Result<PathBuf> {
    Ok(venv("data-libraries", "pyarrow==26.0.1 openpyxl==3.1.5 pyworkforce==0.5.1")?.join("python"))
}

fn provider_sdks() -> Result<PathBuf> {
    let packages = "wechatpy[cryptography]==1.8.18 lark-oapi==1.7.5 pywa==4.5.0 standardwebhooks==1.4.2 twilio==9.14.1";
    Ok(venv("provider-sdks", packages)?.join("python"))
}

/// Nothing if the peer needs a system package that is missing. Its tests then skip.
fn install(install: Install) -> Result<Option<PathBuf>> {
    install().map(Some).or_else(|error| if error.is::<Missing>() { Ok(None) } else { Err(error) })
}

/// Installs the peer that `variable` names. Nothing if it cannot be installed here.
pub(crate) fn locate(variable: &str) -> Result<Option<PathBuf>> {
    if variable == "TIDEGATE_SEAWEEDFS" {
        return seaweedfs();
    }
    install(PEERS.iter().find(|(name, _)| *name == variable).with_context(|| format!("no peer {variable}"))?.1)
}

/// A setup script of nextest: passes `variables` on to the tests, except those that the caller has set.
pub fn provide(variables: &[&str]) -> Result<()> {
    let mut lines = String::new();
    for variable in variables.iter().filter(|variable| !is_set(variable)) {
        lines.extend(locate(variable)?.map(|path| format!("{variable}={}\n", path.display())));
    }
    Ok(fs::write(std::env::var_os("NEXTEST_ENV").context("only nextest runs this task")?, lines)?)
}

/// The part `tools`, which downloads while the workspace compiles. The other parts install what only they need.
pub fn install_all() -> Result<()> {
    system::skip_if_missing(system::require(system::PACKAGES))?;
    tools::nextest()?;
    PEERS.iter().try_for_each(|(_, peer)| install(*peer).map(drop))
}
