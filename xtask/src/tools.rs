//! Installs what the checks need. Versions are pinned, so that a new release never turns a green tree red.
//!
//! Python and npm packages go below `<target>/verify`; system packages come from apt.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use crate::process::{Run, cargo, command, env_or, on_path, root, target};

const PYTHON_CONSTRAINTS: &str = ".ci/python-constraints.txt";
const GENERATOR_CONSTRAINTS: &str = ".ci/generator-constraints.txt";

/// The part `tools`. The other parts install what only they need.
pub fn install() -> Result<()> {
    cargo("--version").run()?;
    apt("cc", "build-essential")?;
    apt("git", "git")?;
    for (subcommand, component) in [("fmt", "rustfmt"), ("clippy", "clippy")] {
        if !cargo(subcommand).arg("--version").succeeds() {
            command("rustup", "component add").arg(component).run()?;
        }
    }
    nextest()?;
    peers().map(drop)
}

pub fn nextest() -> Result<()> {
    cargo_tool("cargo-nextest", "0.9.143")
}

/// Installs the independent implementations that tests compare with, and returns the variables that name them.
pub fn peers() -> Result<Vec<(&'static str, PathBuf)>> {
    for (program, package) in [("strace", "strace"), ("ip", "iproute2"), ("nft", "nftables"), ("curl", "curl"), ("nginx", "nginx")]
    {
        apt(program, package)?;
    }
    mail_servers()?;
    telephones()?;
    postgres()?;
    let python = venv(
        "peers",
        "oidc-provider-mock==0.3.4 rotel==0.0.1a15 pyarrow==26.0.1 openpyxl==3.1.5 wechatpy[cryptography]==1.8.18 \
         lark-oapi==1.7.5 pywa==4.5.0 standardwebhooks==1.4.2 twilio==9.14.1 pyworkforce==0.5.1",
    )?
    .join("python");
    // The package holds the collector's binary but installs no command for it.
    let find_collector = "import pathlib, rotel; print(pathlib.Path(rotel.__file__).parent / 'rotel-agent')";
    let collector = command(&python, "-c").arg(find_collector).read()?;
    let mut peers = vec![
        ("TIDEGATE_OIDC_PROVIDER", python.with_file_name("oidc-provider-mock")),
        ("TIDEGATE_OTLP_COLLECTOR", collector.trim_end().into()),
        ("TIDEGATE_WECOM_CRYPTO", npm("wecom-crypto", "@wecom/crypto@1.0.1")?),
        ("TIDEGATE_AXE", npm("axe-core", "axe-core@4.14.1")?),
        (
            "TIDEGATE_PYTHON_GENERATOR",
            constrained_venv("python-generator", "openapi-python-client jsonschema", GENERATOR_CONSTRAINTS)?,
        ),
        (
            "TIDEGATE_TS_GENERATOR",
            npm("ts-generator", "openapi-typescript@7.13.0 openapi-fetch@0.17.0 typescript@5.9.3 @types/node@20.19.43")?,
        ),
        ("TIDEGATE_PYTHON", env_or("TIDEGATE_PYTHON", &python.to_string_lossy()).into()),
    ];
    peers.extend(["TIDEGATE_PYARROW", "TIDEGATE_WEBHOOK_SDKS", "TIDEGATE_WECHATPY"].map(|name| (name, python.clone())));
    Ok(peers)
}

/// Tests start their own instances on loopback, so the packages' services are neither configured nor started.
fn mail_servers() -> Result<()> {
    let files = [
        ("/usr/sbin/postfix", "postfix"),
        ("/usr/lib/dovecot/imap", "dovecot-imapd"),
        ("/usr/lib/dovecot/lmtp", "dovecot-lmtpd"),
        ("/usr/bin/swaks", "swaks"),
        ("/usr/bin/openssl", "openssl"),
        ("/usr/lib/python3/dist-packages/dkim", "python3-dkim"),
    ];
    let mut missing: Vec<_> = files.iter().filter(|(file, _)| !Path::new(file).exists()).map(|(_, package)| *package).collect();
    missing.extend((!command("perl", "-MNet::SSLeay -e 1").succeeds()).then_some("libnet-ssleay-perl"));
    if missing.contains(&"postfix") && on_path("debconf-set-selections") {
        let answers = target("verify").join("postfix.debconf");
        fs::create_dir_all(target("verify"))?;
        fs::write(&answers, "postfix postfix/main_mailer_type select No configuration\n")?;
        as_root("debconf-set-selections")?.arg(answers).run()?;
    }
    if missing.is_empty() { Ok(()) } else { apt_install(&missing.join(" ")) }
}

/// Tests start their own servers on loopback.
fn postgres() -> Result<()> {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    if versions.into_iter().any(|version| version.path().join("bin/initdb").exists()) { Ok(()) } else { apt_install("postgresql") }
}

fn telephones() -> Result<()> {
    [("sipp", "sip-tester"), ("baresip", "baresip-core"), ("kamailio", "kamailio")]
        .into_iter()
        .try_for_each(|(program, package)| apt(program, package))
}

pub fn browser() -> Result<()> {
    mail_servers()?;
    telephones()?;
    apt("nginx", "nginx")?;
    apt("chromium", "chromium")?;
    apt("chromedriver", "chromium-driver")?;
    // No program tells whether the font is there. Without it, Chinese text is drawn as boxes.
    if Path::new("/usr/share/doc/fonts-noto-cjk").exists() { Ok(()) } else { apt_install("fonts-noto-cjk") }
}

/// Installs a Debian package unless its program is there.
pub fn apt(program: &str, package: &str) -> Result<()> {
    if on_path(program) || Path::new("/usr/sbin").join(program).exists() { Ok(()) } else { apt_install(package) }
}

fn apt_install(package: &str) -> Result<()> {
    ensure!(on_path("apt-get"), "{package} is missing and there is no apt-get: install it");
    // With these variables, no package starts a service.
    let apt_get = |arguments: &str| {
        as_root(&format!("DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 SYSTEMD_OFFLINE=1 apt-get {arguments}"))?.run()
    };
    let install = format!("install -y --no-install-recommends {package}");
    apt_get(&install).or_else(|_| apt_get("update").and_then(|()| apt_get(&install)))
}

fn as_root(line: &str) -> Result<Command> {
    Ok(if command("id", "-u").read()?.trim() == "0" { command("env", line) } else { command("sudo", &format!("-n env {line}")) })
}

/// Compiles a cargo subcommand unless it is on the path. Such a tool runs for seconds, so it is hardly optimised.
pub fn cargo_tool(name: &str, version: &str) -> Result<()> {
    if on_path(name) {
        return Ok(());
    }
    let profile = [("OPT_LEVEL", "1"), ("LTO", "off"), ("CODEGEN_UNITS", "16"), ("DEBUG", "0")];
    let profile = profile.map(|(key, value)| (format!("CARGO_PROFILE_RELEASE_{key}"), value));
    cargo(&format!("install --locked {name} --version {version}")).env_remove("CARGO_TARGET_DIR").envs(profile).run()
}

/// The path of cargo-deny: conda-forge's build where micromamba is at hand, since compiling it takes minutes.
pub fn cargo_deny() -> Result<PathBuf> {
    const VERSION: &str = "0.19.0";
    if !on_path("cargo-deny") && on_path("micromamba") {
        let package = format!("cargo-deny={VERSION}");
        let create = |directory: &Path| command("micromamba", "create -y -q -c conda-forge -p").arg(directory).arg(&package).run();
        match once("cargo-deny", &package, create) {
            Ok(directory) => return Ok(directory.join("bin/cargo-deny")),
            Err(error) => println!("{error:#}; compiling cargo-deny instead"),
        }
    }
    cargo_tool("cargo-deny", VERSION).map(|()| "cargo-deny".into())
}

/// A Python environment with the space-separated `packages`. Returns its directory of programs.
pub fn venv(name: &str, packages: &str) -> Result<PathBuf> {
    constrained_venv(name, packages, PYTHON_CONSTRAINTS)
}

fn constrained_venv(name: &str, packages: &str, constraints: &str) -> Result<PathBuf> {
    let contents = format!("{packages}\n{}", fs::read_to_string(root().join(constraints))?);
    let directory = once(name, &contents, |directory| {
        if !command("python3", "-c").arg("import venv, ensurepip").succeeds() {
            apt_install("python3-venv")?;
        }
        command("python3", "-m venv").arg(directory).run()?;
        // Compiling every module of the providers' SDKs takes longer than the tests that use them.
        let install = format!("install --quiet --no-compile --disable-pip-version-check -c {constraints} {packages}");
        command(directory.join("bin/pip"), &install).run()
    })?;
    Ok(directory.join("bin"))
}

/// Installs the space-separated npm `packages`. Returns their `node_modules`.
pub fn npm(name: &str, packages: &str) -> Result<PathBuf> {
    apt("node", "nodejs")?;
    apt("npm", "npm")?;
    let install = format!("install --silent --no-audit --no-fund --ignore-scripts {packages} --prefix");
    Ok(once(name, packages, |directory| command("npm", &install).arg(directory).run())?.join("node_modules"))
}

/// Fills `<target>/verify/<name>`, unless an earlier run filled it completely with the same `contents`.
pub fn once(name: &str, contents: &str, fill: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let directory = target("verify").join(name);
    let marker = directory.join(".installed");
    // Environments hold their own absolute path, so one that has moved is made again.
    let contents = format!("{}\n{contents}", directory.display());
    if fs::read_to_string(&marker).ok().as_ref() != Some(&contents) {
        println!("installing {name}");
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(target("verify"))?;
        fill(&directory)?;
        fs::write(marker, contents)?;
    }
    Ok(directory)
}
