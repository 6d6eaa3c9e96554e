//! Drives the benchmark's load generator, `benches/peers/contacts`, whose `main.rs` lists the commands.
//!
//! It is a process of its own and always optimised, so that one core can offer ten times what a node serves. A contact is a session,
//! a WebSocket, `begin`, three messages each way and the end.

use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::LazyLock;

static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
    let peers = std::env::var_os("TIDEGATE_PEERS_DIR").unwrap_or_else(|| env!("CARGO_TARGET_TMPDIR").into());
    let target = Path::new(&peers).join("contacts");
    let build = "build --quiet --locked --release --bin load --manifest-path benches/peers/contacts/Cargo.toml --target-dir";
    assert!(Command::new("cargo").args(build.split(' ')).arg(&target).status().expect("cargo runs").success());
    target.join("release/load")
});

/// Ended when dropped.
pub(crate) struct Generator {
    child: Child,
    reports: BufReader<ChildStdout>,
}

/// What happened during one command.
#[derive(Deserialize, Debug)]
pub(crate) struct Report {
    pub(crate) seconds: f64,
    /// Contacts that ended before arrivals stopped.
    pub(crate) served_in_time: f64,
    pub(crate) shop: Tally,
    pub(crate) quiet: Tally,
    pub(crate) agents: Agents,
}

/// What the customers of one tenant met.
#[derive(Deserialize, Debug)]
pub(crate) struct Tally {
    pub(crate) served: u64,
    pub(crate) returned: u64,
    /// By what was refused. A customer who tries again can have several.
    pub(crate) refusals: BTreeMap<String, u64>,
    /// Customers whom the generator was too slow to bring.
    pub(crate) not_offered: f64,
    /// Customers who skipped the widget's files, so that the generator could keep up.
    pub(crate) without_files: f64,
    failures: BTreeMap<String, u64>,
}

#[derive(Deserialize, Debug)]
pub(crate) struct Agents {
    /// From a command to its acknowledgement.
    pub(crate) p99_ms: f64,
    failures: Vec<String>,
}

impl Tally {
    /// The nodes' refusals of new contacts. A `busy` for an admitted customer's message only delays it, and a page that waits in
    /// line has not asked to be admitted.
    pub(crate) fn turned_away(&self) -> u64 {
        self.refusals.iter().filter(|(what, _)| !matches!(what.as_str(), "message" | "line")).map(|(_, count)| count).sum()
    }
}

impl Generator {
    /// Customers and agents take the addresses in turn.
    pub(crate) fn start(addresses: &[String]) -> Self {
        let mut command = Command::new(&*PROGRAM);
        let mut child = command.args(addresses).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the generator runs");
        Self { reports: BufReader::new(child.stdout.take().expect("piped")), child }
    }

    /// Runs a command with customers of that pattern. Nobody may be dropped, and the quiet tenant may see no refusal.
    #[track_caller]
    pub(crate) fn run(&mut self, pattern: &Value, mut command: Value) -> Report {
        command.as_object_mut().expect("an object").extend(pattern.as_object().expect("an object").clone());
        writeln!(self.child.stdin.as_mut().expect("piped"), "{command}").expect("sent");
        let mut line = String::new();
        self.reports.read_line(&mut line).expect("read");
        let report: Report = serde_json::from_str(&line).expect("a report");
        let Report { shop, quiet, agents, .. } = &report;
        assert!(shop.failures.is_empty() && quiet.failures.is_empty() && agents.failures.is_empty(), "{command}: {report:?}");
        assert!(quiet.refusals.is_empty(), "a tenant within its share was refused in {command}: {report:?}");
        report
    }
}

impl Drop for Generator {
    fn drop(&mut self) {
        let _ended = self.child.kill().and_then(|()| self.child.wait());
    }
}
