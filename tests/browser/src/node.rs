//! The real binary, serving a tenant from a directory that is gone afterwards: its demonstration, or a configuration.
//!
//! The binary stands where cargo puts it, beside the tests' own; `cargo build -p tidegate` makes it. It knows the line that
//! `serve --json` prints and a few questions of administration.

use serde_json::Value;
use std::path::PathBuf;
use std::process::Stdio;
use tidegate_harness::http::Request;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

/// Administration's token of [`Node::with`].
const ADMIN: &str = "operations-0123456789abcdef0123456789abcdef";

/// The example's configuration.
pub const CONFIG: &str = include_str!("../../../examples/serve/tidegate.toml");

/// The example's policy with offers and wrap-ups that outlast a test: a browser on a slow machine misses none, and none ends by itself.
pub fn patient() -> String {
    let lengthen = |line: &str| match line.split_once(" = \"") {
        Some((key @ ("offer_timeout" | "wrap_up"), _)) => format!("{key} = \"10min\"\n"),
        _ => format!("{line}\n"),
    };
    include_str!("../../../examples/serve/policy.toml").lines().map(lengthen).collect()
}

/// A running node; ended by force when dropped.
pub struct Node {
    child: Child,
    dir: tempfile::TempDir,
    line: Value,
    admin: String,
}

/// The binary under test; `TIDEGATE_BINARY` names another.
pub fn binary() -> PathBuf {
    if let Some(path) = std::env::var_os("TIDEGATE_BINARY") {
        return path.into();
    }
    let own = std::env::current_exe().expect("a test has a path");
    let profile = own.ancestors().find(|directory| directory.ends_with("build")).and_then(|build| build.parent());
    let path = profile.expect("a test lies below target/<profile>/build").join("tidegate");
    assert!(path.exists(), "{} is not there: run `cargo build -p tidegate` first", path.display());
    path
}

impl Node {
    /// Starts the example under [`patient`] rules; returns once it serves.
    pub async fn start() -> Self {
        Self::with("127.0.0.1:0", CONFIG, &patient(), &[]).await
    }

    /// Starts what `serve` does without a configuration.
    pub async fn demonstration() -> Self {
        Self::run(tempfile::tempdir().expect("a directory"), "127.0.0.1:0", &[]).await
    }

    /// Starts one of a configuration and a policy, at an address. `config` gets an administration token before its
    /// first tenant; paths in it are relative to the directory, where `secrets` (name, text) stand, too.
    pub async fn with(listen: &str, config: &str, policy: &str, secrets: &[(&str, &str)]) -> Self {
        Self::launch(Command::new(binary()), listen, config, policy, secrets).await
    }

    /// The same in a named network namespace.
    pub async fn in_namespace(name: &str, listen: &str, config: &str, policy: &str, secrets: &[(&str, &str)]) -> Self {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", name]).arg(binary());
        Self::launch(command, listen, config, policy, secrets).await
    }

    async fn launch(command: Command, listen: &str, config: &str, policy: &str, secrets: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let admin = "[[admin]]\nname = \"operations\"\nscope = \"admin\"\ntoken_file = \"admin.token\"\n";
        let token = format!("{ADMIN}\n");
        let config = config.replacen("[[tenant]]\n", &format!("{admin}[[tenant]]\n"), 1);
        let files = [("tidegate.toml", config.as_str()), ("policy.toml", policy), ("admin.token", &token)];
        for (name, text) in files.iter().chain(secrets) {
            std::fs::write(dir.path().join(name), text).expect("written");
        }
        let file = dir.path().join("tidegate.toml").display().to_string();
        Self::spawn(command, "serve", dir, listen, &["-c", &file]).await
    }

    /// Kills a node of [`Self::with`], and starts it at the same address with its clock so many hours ahead.
    pub async fn restart_later(mut self, hours: u32) -> Self {
        self.child.kill().await.expect("killed");
        let command = binary_with_clock(self.dir.path(), i64::from(hours) * 3_600).await;
        let file = self.dir.path().join("tidegate.toml");
        let listen = self.address().to_owned();
        Self::spawn(command, "serve", self.dir, &listen, &["-c", &file.display().to_string()]).await
    }

    /// Runs `tidegate init` with further arguments, and starts what it wrote. Also returns what it printed.
    pub async fn init(further: &[&str]) -> (Self, Value) {
        let (dir, port) = (tempfile::tempdir().expect("a directory"), tidegate_harness::lease_ports(1).to_string());
        let mut init = Command::new(binary());
        let output =
            init.arg("init").arg(dir.path()).args(["--json", "--port", &port]).args(further).output().await.expect("it runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let printed: Value = serde_json::from_slice(&output.stdout).expect("JSON");
        let token = std::fs::read_to_string(dir.path().join("admin.token")).expect("a token");
        let node = Self::run(dir, &format!("127.0.0.1:{port}"), &["-c", printed["config"].as_str().expect("a path")]).await;
        (Self { admin: token.trim().to_owned(), ..node }, printed)
    }

    /// Starts `tidegate planner`, which has no administration and no agents.
    pub async fn planner() -> Self {
        Self::spawn(Command::new(binary()), "planner", tempfile::tempdir().expect("a directory"), "127.0.0.1:0", &[]).await
    }

    async fn run(dir: tempfile::TempDir, listen: &str, further: &[&str]) -> Self {
        Self::spawn(Command::new(binary()), "serve", dir, listen, further).await
    }

    async fn spawn(mut command: Command, subcommand: &str, dir: tempfile::TempDir, listen: &str, further: &[&str]) -> Self {
        command.args([subcommand, "--json", "--listen", listen, "--dir"]).arg(dir.path().join("data")).args(further);
        tidegate_harness::tune_node(command.as_std_mut());
        let errors = std::fs::File::create(dir.path().join("stderr")).expect("a file");
        let mut child = command.stdout(Stdio::piped()).stderr(errors).kill_on_drop(true).spawn().expect("the binary runs");
        let mut line = String::new();
        BufReader::new(child.stdout.take().expect("piped")).read_line(&mut line).await.expect("it prints UTF-8");
        let line: Value = serde_json::from_str(&line).unwrap_or_else(|error| {
            let said = std::fs::read_to_string(dir.path().join("stderr")).unwrap_or_default();
            panic!("no line of JSON ({error}): {line:?}\n{said}")
        });
        let admin = line["admin_token"].as_str().unwrap_or(ADMIN).to_owned();
        Self { child, dir, line, admin }
    }

    /// Its process.
    pub fn pid(&self) -> u32 {
        self.child.id().expect("it runs")
    }

    /// Its data directory.
    pub fn data_dir(&self) -> PathBuf {
        self.dir.path().join("data")
    }

    /// `http://host:port`.
    pub fn base(&self) -> &str {
        self.line["address"].as_str().expect("an address")
    }

    /// `host:port`.
    pub fn address(&self) -> &str {
        self.base().trim_start_matches("http://")
    }

    /// `host:port` of its SIP listener.
    pub fn sip(&self) -> &str {
        self.line["sip"].as_str().expect("a line")
    }

    /// The token of an agent, in the order of the configuration.
    pub fn agent(&self, at: usize) -> &str {
        self.line["agents"][at]["token"].as_str().expect("an agent")
    }

    /// The link that creates the first administrator.
    pub fn first_admin_link(&self) -> &str {
        self.line["first_admin_link"].as_str().expect("a node without an administrator")
    }

    /// The administration token.
    pub fn admin(&self) -> &str {
        &self.admin
    }

    /// A file beside its configuration, for a browser to send.
    pub fn file(&self, name: &str, bytes: &[u8]) -> String {
        let path = self.dir.path().join(name);
        std::fs::write(&path, bytes).expect("written");
        path.display().to_string()
    }

    /// GETs a document of administration.
    pub async fn ask(&self, path: &str) -> Value {
        self.say("GET", path, "").await
    }

    /// Sends a document of administration; the answer must be one, too.
    pub async fn say(&self, method: &str, path: &str, body: &str) -> Value {
        let mut stream = TcpStream::connect(self.address()).await.expect("it listens");
        let key = std::time::UNIX_EPOCH.elapsed().expect("a time").as_nanos().to_string();
        let request = Request::new(self.address(), method, path).bearer(self.admin()).close().header("idempotency-key", &key);
        stream.write_all(&request.header("content-type", "application/json").body(body).to_bytes()).await.expect("it reads");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.expect("it answers");
        let body = answer.split_once("\r\n\r\n").map_or("", |(_, body)| body);
        serde_json::from_str(body).unwrap_or_else(|error| panic!("{path}: {error}: {answer}"))
    }
}

/// The binary under test, with its wall clock `shift_s` seconds ahead. The library for that is built in `dir`.
pub async fn binary_with_clock(dir: &std::path::Path, shift_s: i64) -> Command {
    let library = dir.join("clock.so");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/../serve/golden/clock.c");
    let built = Command::new("cc").args(["-shared", "-fPIC", source, "-o"]).arg(&library).status().await;
    assert!(built.expect("a C compiler").success());
    let mut command = Command::new(binary());
    command.env("LD_PRELOAD", library).env("CLOCK_SHIFT_S", shift_s.to_string());
    command
}
