//! Nodes on this machine as child processes, for the demonstration and for drills.

use anyhow::{Context, anyhow, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tidegate_channels::client::http::send;
use tidegate_server::system::random;
use tokio::time::{Instant, sleep, timeout};

/// How long nodes may take to find each other, a leader, and their tenants.
const START_WITHIN: Duration = Duration::from_secs(60);
/// How long a killed node stays away.
const AWAY: Duration = Duration::from_secs(2);
/// How long a node may take to drain.
const STOP_WITHIN: Duration = Duration::from_secs(30);

/// The processes.
pub struct Nodes {
    pub files: Vec<PathBuf>,
    pub bases: Vec<String>,
    running: Vec<Option<Child>>,
    arguments: Vec<String>,
    pub token: String,
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for child in self.running.iter_mut().flatten() {
            let _gone = child.kill();
            let _reaped = child.wait();
        }
    }
}

impl Nodes {
    /// Starts this program for each file, with `arguments` and `--node=FILE`. The nodes listen from `port` on.
    pub fn start(files: Vec<PathBuf>, port: u16, arguments: Vec<String>, dir: &Path) -> anyhow::Result<Self> {
        let bases = (port..).take(files.len()).map(|port| format!("http://127.0.0.1:{port}")).collect();
        let token = std::fs::read_to_string(dir.join("admin.token")).context("cannot read the admin token")?.trim().to_owned();
        let running = files.iter().map(|_| None).collect();
        let mut nodes = Self { files, bases, running, arguments, token };
        for at in 0..nodes.files.len() {
            nodes.run(at)?;
        }
        Ok(nodes)
    }

    /// Kills the leader with SIGKILL, tells who it was, and starts it again a moment later.
    pub async fn kill_leader(&mut self, tell: impl FnOnce(usize)) -> anyhow::Result<()> {
        let leader = self.leader().await?;
        if let Some(mut child) = self.running[leader].take() {
            child.kill().and_then(|()| child.wait()).context("cannot kill a node")?;
        }
        tell(leader);
        sleep(AWAY).await;
        self.run(leader)
    }

    fn run(&mut self, at: usize) -> anyhow::Result<()> {
        let file = &self.files[at];
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(file.with_extension("log"))
            .context("cannot open a node's log file")?;
        let mut command = Command::new(std::env::current_exe().context("cannot find the tidegate executable")?);
        command.args(&self.arguments).arg(format!("--node={}", file.display()));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        self.running[at] = Some(command.spawn().context("cannot start a node")?);
        Ok(())
    }

    async fn status(&self, at: usize) -> Option<Value> {
        let bearer = format!("Bearer {}", self.token);
        let headers = [("authorization", bearer.as_str())];
        let asked = send(&self.bases[at], "GET", "/v1/status", &headers, Vec::new());
        timeout(Duration::from_secs(2), asked).await.ok()?.ok().filter(|(code, _)| *code == 200).map(|(_, status)| status)
    }

    /// Waits until one leads and all that run serve; who it is.
    pub async fn leader(&self) -> anyhow::Result<usize> {
        let within = Instant::now() + START_WITHIN;
        while Instant::now() < within {
            let (mut leader, mut all) = (None, true);
            for at in (0..self.bases.len()).filter(|at| self.running[*at].is_some()) {
                let status = self.status(at).await.unwrap_or_default();
                all &= status["ready"] == true && status["tenants"][0]["policy"].is_string();
                let cluster = &status["cluster"];
                if self.bases.len() == 1 || cluster["leader"].is_string() && cluster["leader"] == cluster["node"] {
                    leader = Some(at);
                }
            }
            match leader.filter(|_| all) {
                Some(leader) => return Ok(leader),
                None => sleep(Duration::from_millis(100)).await,
            }
        }
        // A temporary directory is gone by the time the error is read, so the error quotes the logs.
        let last_lines = self.files.iter().map(|file| {
            let log = file.with_extension("log");
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            format!("\n  {}: {}", log.display(), text.lines().rev().take(2).collect::<Vec<_>>().join(" | "))
        });
        Err(anyhow!("the cluster did not become ready; the last lines of each node's log:{}", last_lines.collect::<String>()))
    }

    /// Ends all of them gracefully.
    pub async fn end(&mut self) -> anyhow::Result<()> {
        for child in self.running.iter().flatten() {
            let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw).context("a node has an invalid process id")?;
            kill_process(pid, Signal::TERM).context("cannot send SIGTERM to a node")?;
        }
        let within = Instant::now() + STOP_WITHIN;
        for (child, file) in self.running.iter_mut().zip(&self.files) {
            while let Some(process) = child {
                match process.try_wait().context("cannot wait for a node to stop")? {
                    Some(status) => {
                        ensure!(status.success(), "a node exited with an error; see {}", file.with_extension("log").display());
                        *child = None;
                    }
                    None if Instant::now() > within => return Err(anyhow!("a node did not stop in time")),
                    None => sleep(Duration::from_millis(50)).await,
                }
            }
        }
        Ok(())
    }
}

/// The first of so many ports in a row that are free for TCP and UDP.
pub fn free_ports(many: u16) -> anyhow::Result<u16> {
    let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok() && UdpSocket::bind(("127.0.0.1", port)).is_ok();
    for _ in 0..100 {
        // Below the ranges of audio and of outgoing connections, which could take a port while its node is starting or has been killed.
        let bytes = random()?;
        let first = 2_000 + u16::from_le_bytes([bytes[0], bytes[1]]) % 7_900;
        if first.checked_add(many).is_some_and(|end| (first..end).all(is_free)) {
            return Ok(first);
        }
    }
    Err(anyhow!("cannot find {many} consecutive free ports"))
}
