//! Installs tools below `<target>/verify` and in Cargo's home. Versions are pinned, so that a new release never turns a green
//! tree red.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::Result;

use crate::process::{Run, cargo, command, env_or, lock, on_path, root, target};
use crate::system;

const PYTHON_CONSTRAINTS: &str = ".ci/python-constraints.txt";
const UV: &str = "uv==0.14.0";

pub fn nextest() -> Result<()> {
    cargo_tool("cargo-nextest", "0.9.143")
}

/// Compiles a cargo subcommand unless it is on the path. Such a tool runs for seconds, so it is hardly optimised.
pub fn cargo_tool(name: &str, version: &str) -> Result<()> {
    let _lock = lock(name)?;
    if on_path(name) {
        return Ok(());
    }
    let profile = [("OPT_LEVEL", "1"), ("LTO", "off"), ("CODEGEN_UNITS", "16"), ("DEBUG", "0")];
    let profile = profile.map(|(key, value)| (format!("CARGO_PROFILE_RELEASE_{key}"), value));
    cargo(&format!("install --locked {name} --version {version}")).env_remove("CARGO_TARGET_DIR").envs(profile).run()
}

pub fn cargo_deny() -> Result<PathBuf> {
    rust_program("cargo-deny", "0.19.0")
}

/// The path of a program from crates.io: conda-forge's build where micromamba is at hand, since compiling it takes minutes.
pub fn rust_program(name: &str, version: &str) -> Result<PathBuf> {
    if !on_path(name) && on_path("micromamba") {
        match conda(name, &format!("{name}={version}")) {
            Ok(programs) => return Ok(programs.join(name)),
            Err(error) => println!("{error:#}; compiling {name} instead"),
        }
    }
    cargo_tool(name, version).map(|()| name.into())
}

/// Installs a package of conda-forge. Returns its directory of programs.
pub fn conda(name: &str, package: &str) -> Result<PathBuf> {
    let create = |directory: &Path| {
        // micromamba keeps downloads and a list of environments in the home directory.
        let home = tempfile::tempdir_in(target("verify"))?;
        let mut create = command("micromamba", "create -y -q -c conda-forge -p");
        if let Some(own) = std::env::home_dir().map(|home| home.join(".condarc")).filter(|file| file.exists()) {
            create.env("CONDARC", own);
        }
        create
            .arg(directory)
            .arg(package)
            .envs(["HOME", "MAMBA_ROOT_PREFIX", "XDG_CACHE_HOME"].map(|name| (name, home.path())))
            .run()
    };
    Ok(once(name, package, create)?.join("bin"))
}

/// A Python environment with the space-separated `packages`. Returns its directory of programs.
pub fn venv(name: &str, packages: &str) -> Result<PathBuf> {
    constrained_venv(name, packages, PYTHON_CONSTRAINTS)
}

pub fn constrained_venv(name: &str, packages: &str, constraints: &str) -> Result<PathBuf> {
    let contents = format!("{packages}\n{}", fs::read_to_string(root().join(constraints))?);
    let directory = once(name, &contents, |directory| {
        let installers = installers()?;
        command("python3", "-m venv --without-pip").arg(directory).run()?;
        let mut install =
            command(installers.join("uv"), &format!("pip install --quiet --no-cache --system-certs -c {constraints}"));
        // uv does not read pip's settings.
        let configured = command(installers.join("pip"), "config get global.index-url").stderr(Stdio::null()).output()?.stdout;
        let index = env_or("PIP_INDEX_URL", String::from_utf8_lossy(&configured).trim());
        install.envs((!index.is_empty()).then_some(("UV_DEFAULT_INDEX", index)));
        install.arg("--python").arg(directory.join("bin/python")).args(packages.split_whitespace()).run()
    })?;
    Ok(directory.join("bin"))
}

/// The directory of `pip` and of `uv`, which installs the peers in a fraction of pip's time.
fn installers() -> Result<PathBuf> {
    system::require("python3-venv")?;
    let create = |directory: &Path| {
        command("python3", "-m venv").arg(directory).run()?;
        command(directory.join("bin/pip"), "install --quiet --no-cache-dir --disable-pip-version-check").arg(UV).run()
    };
    Ok(once("uv", UV, create)?.join("bin"))
}

/// Installs the space-separated npm `packages`. Returns their `node_modules`.
pub fn npm(name: &str, packages: &str) -> Result<PathBuf> {
    system::require("nodejs npm")?;
    let install = format!("install --silent --no-audit --no-fund --ignore-scripts {packages} --prefix");
    let fill = |directory: &Path| command("npm", &install).arg(directory).arg("--cache").arg(target("verify/npm-cache")).run();
    Ok(once(name, packages, fill)?.join("node_modules"))
}

/// Fills `<target>/verify/<name>`, unless an earlier run filled it completely with the same `contents`.
pub fn once(name: &str, contents: &str, fill: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let _lock = lock(&format!("install-{name}"))?;
    let directory = target("verify").join(name);
    let marker = directory.join(".installed");
    // Environments hold their own absolute path, so one that has moved is made again.
    let contents = format!("{}\n{contents}", directory.display());
    if fs::read_to_string(&marker).ok().as_ref() != Some(&contents) {
        println!("installing {name}");
        let _ = fs::remove_dir_all(&directory);
        fill(&directory)?;
        fs::write(marker, contents)?;
    }
    Ok(directory)
}
