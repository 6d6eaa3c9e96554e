//! Changes outside the checkout and Cargo's home: Debian packages and rustup's components.
//!
//! They are made only with `--install` or in CI. Otherwise what is absent is a [`Missing`] error, which ends a part as skipped.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};

use crate::process::{Run, cargo, command, is_set, lock, on_path, target};

/// Set for the parts of a run that may install.
pub const MAY_INSTALL: &str = "TIDEGATE_INSTALL";

/// The Debian packages of the parts that run on every commit.
pub const PACKAGES: &str = "git curl jq openssl strace iproute2 nftables python3-venv nodejs npm shellcheck nginx postgresql pgbouncer \
                            postfix dovecot-imapd dovecot-lmtpd swaks libnet-ssleay-perl python3-dkim sip-tester baresip-core \
                            poppler-utils coturn kamailio chromium chromium-headless-shell chromium-driver firefox-esr fonts-noto-cjk";

/// Something that is not installed, and that this run may not install.
#[derive(Debug)]
pub struct Missing(String);

impl std::fmt::Display for Missing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "not installed: {}", self.0)
    }
}

impl std::error::Error for Missing {}

/// Turns [`Missing`] into a skip, which the runner counts.
pub fn skip_if_missing(result: Result<()>) -> Result<()> {
    result.or_else(|error| error.downcast::<Missing>().map(|missing| println!("SKIPPED: {missing}")))
}

/// Whether what a package provides is there, from whatever source.
fn is_installed(package: &str) -> bool {
    let has = |file: &str| on_path(file) || Path::new("/usr/sbin").join(file).exists();
    match package {
        "build-essential" => has("g++"),
        "iproute2" => has("ip"),
        "nftables" => has("nft"),
        "linux-perf" => has("perf"),
        "procps" => has("pgrep"),
        "nodejs" => has("node"),
        "dovecot-imapd" => has("/usr/lib/dovecot/imap"),
        "dovecot-lmtpd" => has("/usr/lib/dovecot/lmtp"),
        "python3-dkim" => has("/usr/lib/python3/dist-packages/dkim"),
        "poppler-utils" => has("pdftotext"),
        "coturn" => has("turnserver"),
        "sip-tester" => has("sipp"),
        "baresip-core" => has("baresip"),
        "chromium-driver" => has("chromedriver"),
        "fonts-noto-cjk" => has("/usr/share/doc/fonts-noto-cjk"),
        "python3-venv" => command("python3", "-c").arg("import venv, ensurepip").succeeds(),
        "libnet-ssleay-perl" => command("perl", "-MNet::SSLeay -e 1").succeeds(),
        "postgresql" => {
            fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten().any(|v| v.path().join("bin/initdb").exists())
        }
        program => has(program),
    }
}

/// Those of the space-separated `packages` that are not installed.
pub fn absent(packages: &str) -> String {
    packages.split_whitespace().filter(|package| !is_installed(package)).collect::<Vec<_>>().join(" ")
}

/// Makes sure of the space-separated Debian `packages`. Tests start their own servers, so no service is configured or started.
pub fn require(packages: &str) -> Result<()> {
    let _lock = lock("apt")?;
    let absent = absent(packages);
    if absent.is_empty() {
        return Ok(());
    }
    ensure!(is_set(MAY_INSTALL), Missing(absent));
    ensure!(on_path("apt-get"), "there is no apt-get: install your system's equivalents of {absent}");
    if absent.contains("postfix") {
        let answers = target("verify/postfix.debconf");
        fs::write(&answers, "postfix postfix/main_mailer_type select No configuration\n")?;
        as_root("debconf-set-selections").arg(answers).run()?;
    }
    let apt_get = |arguments: &str| {
        as_root(&format!("DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 SYSTEMD_OFFLINE=1 apt-get {arguments}")).run()
    };
    // Without --no-remove, Postfix would replace the machine's own mail server.
    let install = format!("install -y --no-remove --no-install-recommends {absent}");
    apt_get(&install).or_else(|_| apt_get("update").and_then(|()| apt_get(&install)))
}

/// Makes sure of the toolchain's `component`, which provides a subcommand of cargo.
pub fn require_component(subcommand: &str, component: &str) -> Result<()> {
    let _lock = lock("rustup")?;
    if cargo(subcommand).arg("--version").succeeds() {
        return Ok(());
    }
    ensure!(is_set(MAY_INSTALL), Missing(format!("rustup's component {component}")));
    command("rustup", "component add").arg(component).run()
}

fn as_root(line: &str) -> Command {
    if rustix::process::geteuid().is_root() { command("env", line) } else { command("sudo", &format!("-n env {line}")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_missing_becomes_a_skip() {
        assert_eq!(absent("sh no-such-program"), "no-such-program");
        let missing = || -> Result<()> {
            ensure!(absent("no-such-program").is_empty(), Missing("no-such-program".into()));
            Ok(())
        };
        assert!(missing().is_err_and(|error| error.is::<Missing>()));
        assert!(skip_if_missing(Err(anyhow::anyhow!("a real failure"))).is_err());
    }
}
