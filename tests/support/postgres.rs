//! A real PostgreSQL server of a test's own, on loopback.

use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use tidegate_harness::{is_root, lease_ports, skip};

/// Stopped when dropped.
pub struct Postgres {
    dir: tempfile::TempDir,
    port: u16,
}

fn run(command: &mut Command) -> String {
    let output = command.output().expect("it runs");
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// The programs of the newest PostgreSQL that has a server.
fn installed() -> PathBuf {
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let newest = versions.map(|version| version.path().join("bin")).filter(|bin| bin.join("initdb").exists()).max();
    newest.unwrap_or_else(|| skip("PostgreSQL is not installed"))
}

impl Postgres {
    pub fn new() -> Self {
        installed();
        let server = Self { dir: tempfile::tempdir().expect("a temporary directory"), port: lease_ports(1) };
        if is_root() {
            run(Command::new("chown").arg("postgres").arg(server.dir.path()));
        }
        run(server.program("initdb").args([
            "--auth=trust",
            "--no-sync",
            "-U",
            "tidegate",
            "-E",
            "UTF8",
            "--locale=C",
            "-D",
            "data",
        ]));
        server.start("");
        server
    }

    /// One of the server's programs, in its directory. The server refuses to run as root.
    pub fn program(&self, name: &str) -> Command {
        let program = Some(installed().join(name)).filter(|own| own.exists()).unwrap_or_else(|| name.into());
        let mut command = Command::new(if is_root() { Path::new("setpriv") } else { &program });
        if is_root() {
            command.args(["--reuid=postgres", "--regid=postgres", "--init-groups"]).arg(program);
        }
        command.current_dir(self.dir.path());
        command
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn url(&self) -> String {
        format!("postgres://tidegate@127.0.0.1:{}/postgres", self.port)
    }

    /// With further options of the server.
    pub fn start(&self, options: &str) {
        let options = format!("-p {} -h 127.0.0.1 -k '' -c fsync=off {options}", self.port);
        run(self.program("pg_ctl").args(["-s", "-w", "-D", "data", "-l", "log", "-o", &options, "start"]));
    }

    /// As a crash does.
    pub fn stop(&self) {
        run(self.program("pg_ctl").args(["-s", "-w", "-D", "data", "-m", "immediate", "stop"]));
    }

    /// A line for each row, with `|` between its columns.
    pub fn query(&self, sql: &str) -> String {
        self.query_at(&self.url(), sql)
    }

    /// The same at another address.
    pub fn query_at(&self, url: &str, sql: &str) -> String {
        run(self.program("psql").args(["-AtX", "-c", sql, url])).trim_end().to_owned()
    }
}

/// A real PgBouncer in transaction mode, which hands its two sessions round. Stopped when dropped.
pub struct PgBouncer {
    child: Child,
    port: u16,
}

impl PgBouncer {
    pub fn before(server: &Postgres) -> Self {
        const PROGRAM: &str = "/usr/sbin/pgbouncer";
        if !Path::new(PROGRAM).exists() {
            skip("PgBouncer is not installed");
        }
        let port = lease_ports(1);
        let settings = format!(
            "[databases]\npostgres = host=127.0.0.1 port={} user=tidegate\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
             unix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 2\nserver_round_robin = 1\n",
            server.port
        );
        std::fs::write(server.path("pgbouncer.ini"), settings).expect("written");
        let child = server.program(PROGRAM).args(["--quiet", "pgbouncer.ini"]).spawn().expect("it runs");
        super::sip::until("PgBouncer", || std::net::TcpStream::connect(("127.0.0.1", port)).ok());
        Self { child, port }
    }

    pub fn url(&self) -> String {
        format!("postgres://tidegate@127.0.0.1:{}/postgres", self.port)
    }
}

impl Drop for PgBouncer {
    fn drop(&mut self) {
        let _ended = self.child.kill().and_then(|()| self.child.wait());
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        let _stopped = self.program("pg_ctl").args(["-s", "-w", "-D", "data", "-m", "immediate", "stop"]).output();
    }
}
