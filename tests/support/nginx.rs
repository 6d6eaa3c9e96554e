//! A real nginx on loopback, with TLS, run from the example that we ship.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;
use tidegate_harness::{lease_address, require};

pub const EXAMPLE: &str = include_str!("../../packaging/nginx/tidegate.conf");

/// Stopped when dropped.
pub struct Nginx {
    /// Holds `certificate.pem` and the logs.
    pub dir: tempfile::TempDir,
    /// The node's public URL.
    pub base: String,
    sub_path: &'static str,
    address: String,
    child: Option<Child>,
}

/// Writes a new self-signed `certificate.pem` for 127.0.0.1, and its `key.pem`.
pub fn certify(dir: &Path) {
    require(&["openssl", "curl"]);
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=tidegate -keyout key.pem -out certificate.pem \
                   -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE";
    std::fs::create_dir_all(dir).expect("a directory");
    let output = Command::new("openssl").args(request.split(' ')).current_dir(dir).output().expect("openssl runs");
    assert!(output.status.success(), "{output:?}");
}

impl Nginx {
    /// Chooses the address, which the node's configuration needs first.
    pub fn under(sub_path: &'static str) -> Self {
        require(&["/usr/sbin/nginx"]);
        let (dir, address) = (tempfile::tempdir().expect("a directory"), lease_address());
        certify(dir.path());
        let base = format!("https://{address}{sub_path}");
        Self { dir, base, sub_path, address, child: None }
    }

    /// The node's `[http]` section.
    pub fn section(&self) -> String {
        format!("[http]\ntrusted_proxies = [\"127.0.0.1\"]\npublic_url = \"{}\"\n", self.base)
    }

    /// Runs [`EXAMPLE`] or a variant of it in front of `node`, and returns once it listens.
    pub fn start(&mut self, site: &str, node: &str) {
        let address = &self.address;
        let dir = self.dir.path().to_str().expect("UTF-8");
        let changes = [
            ("127.0.0.1:8080", node),
            ("listen 443", &format!("listen {address}")),
            ("location / ", &format!("location {}/ ", self.sub_path)),
            ("/etc/ssl/tidegate", dir),
            ("/var/log/nginx", dir),
        ];
        let site = changes.iter().fold(site.to_owned(), |site, (from, to)| {
            assert!(site.contains(from), "the example has no {from}");
            site.replace(from, to)
        });
        let site = site.replace("/var/cache", dir);
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|name| format!("{name}_temp_path {name};")).concat();
        let main = format!(
            "daemon off; master_process off; pid pid; events {{ worker_connections 19000; }} http {{ access_log off; {paths}\n{site} }}"
        );
        std::fs::write(self.dir.path().join("nginx.conf"), main).expect("written");
        let child = Command::new("/usr/sbin/nginx").args(["-p", dir, "-c", "nginx.conf"]).spawn();
        let child = self.child.insert(child.expect("nginx runs"));
        while TcpStream::connect(address).is_err() {
            assert_eq!(child.try_wait().expect("a status"), None, "nginx has ended");
            // Paces the attempts.
            std::thread::park_timeout(Duration::from_millis(10));
        }
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            let _ended = child.kill().and_then(|()| child.wait());
        }
    }
}
