//! A real S3 server of a test's own, on loopback: SeaweedFS, with the bucket `shop`.

use super::node::{Answer, signal};
use super::sip::until;
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use tidegate_harness::{lease_ports, skip};

pub(crate) const ACCESS_KEY_ID: &str = "the-tests-key";
pub(crate) const SECRET_KEY: &str = "the-tests-secret";
/// Each has a port for HTTP and one for gRPC, in this order.
const SERVICES: [&str; 4] = ["s3", "filer", "master", "volume"];

/// Stopped when dropped.
pub(crate) struct Seaweed {
    child: Child,
    port: u16,
    dir: tempfile::TempDir,
}

impl Seaweed {
    pub(crate) fn start() -> Self {
        let program = std::env::var_os("TIDEGATE_SEAWEEDFS").unwrap_or_else(|| skip("TIDEGATE_SEAWEEDFS is not set"));
        let (dir, port) = (tempfile::tempdir().expect("a temporary directory"), lease_ports(8));
        // Anybody may list, so that the test need not sign.
        let identities = serde_json::json!({ "identities": [
            { "name": "tidegate", "credentials": [{ "accessKey": ACCESS_KEY_ID, "secretKey": SECRET_KEY }], "actions": ["Read", "Write", "List"] },
            { "name": "anonymous", "actions": ["List"] },
        ] });
        std::fs::write(dir.path().join("s3.json"), identities.to_string()).expect("written");
        let options = "server -dir=. -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=128 -volume.max=32 \
                       -volume.minFreeSpace=1MiB -s3 -s3.config=s3.json -s3.port.iceberg=0 -filer.localSocket=filer.sock \
                       -s3.localSocket=s3.sock";
        let mut command = Command::new(program);
        command.args(options.split(' ')).current_dir(dir.path()).env_clear().env("HOME", dir.path());
        for (service, port) in SERVICES.into_iter().zip((port..).step_by(2)) {
            command.arg(format!("-{service}.port={port}")).arg(format!("-{service}.port.grpc={}", port + 1));
        }
        let log = std::fs::File::create(dir.path().join("log")).expect("created");
        let server = Self { child: command.stdout(Stdio::null()).stderr(log).spawn().expect("it runs"), port, dir };
        until("SeaweedFS", || TcpStream::connect(("127.0.0.1", port)).ok());
        assert_eq!(Answer::of(&format!("127.0.0.1:{}", port + 2), "POST", "/buckets/shop/", "", "", "").status, 201);
        server
    }

    pub(crate) fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// The names of the objects below a prefix.
    pub(crate) fn objects(&self, prefix: &str) -> Vec<String> {
        let listed =
            Answer::of(&format!("127.0.0.1:{}", self.port), "GET", &format!("/shop?list-type=2&prefix={prefix}"), "", "", "");
        assert_eq!(listed.status, 200, "{}", listed.text);
        listed.text.split("<Key>").skip(1).filter_map(|rest| Some(rest.split_once('<')?.0.to_owned())).collect()
    }

    /// While it is paused, it takes connections and answers nothing.
    pub(crate) fn pause(&self, is_paused: bool) {
        signal(if is_paused { "STOP" } else { "CONT" }, &self.child.id().to_string());
    }
}

impl Drop for Seaweed {
    fn drop(&mut self) {
        let _ended = self.child.kill().and_then(|()| self.child.wait());
        // No option moves these.
        for (service, port) in SERVICES.into_iter().zip((self.port + 1..).step_by(2)) {
            let _gone = std::fs::remove_file(format!("/tmp/seaweedfs-{service}-grpc-{port}.sock"));
        }
        if std::thread::panicking() {
            eprintln!("SeaweedFS said:\n{}", std::fs::read_to_string(self.dir.path().join("log")).unwrap_or_default());
        }
    }
}
