//! Debian's Postfix and Dovecot on loopback, and a customer whose mail client is Python's standard library.
//!
//! Postfix takes mail for `shop.example` and `customer.example` and hands it to Dovecot by LMTP. It routes nothing else. Both keep
//! everything in a temporary directory, and both must be started by root.

use serde_json::Value;
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tidegate_harness::{is_root, lease_ports, require, skip};

pub const SUPPORT: &str = "support@shop.example";
/// Of every mailbox. Dovecot takes it as an XOAUTH2 token too.
pub const PASSWORD: &str = "correct-horse";

pub struct MailServers {
    dir: tempfile::TempDir,
    /// Postfix without a login, and with STARTTLS and a login.
    pub smtp: u16,
    pub submission: u16,
    /// Dovecot with STARTTLS, and with TLS from the start.
    pub imap: u16,
    pub imaps: u16,
    lmtp: u16,
    postfix: Option<Child>,
    dovecot: Option<Child>,
}

/// Asks until there is an answer.
#[track_caller]
pub fn eventually<T>(what: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    let (began, mut answer) = (Instant::now(), ask());
    while answer.is_none() {
        assert!(began.elapsed() < Duration::from_secs(60), "waited in vain for {what}");
        std::thread::park_timeout(Duration::from_millis(25));
        answer = ask();
    }
    answer.expect("an answer")
}

#[track_caller]
fn run(command: &mut Command) -> String {
    let output = command.stdin(Stdio::null()).output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Ends a server with its children.
fn stop(server: Option<Child>) {
    if let Some(mut server) = server {
        drop(Command::new("sh").args(["-c", &format!("kill {}", server.id())]).status());
        drop(server.wait());
    }
}

impl MailServers {
    pub fn start() -> Self {
        Self::with(&[])
    }

    /// `settings` are further lines of Postfix's `main.cf`.
    pub fn with(settings: &[&str]) -> Self {
        require(&[
            "/usr/sbin/postfix",
            "/usr/lib/dovecot/imap",
            "/usr/lib/dovecot/lmtp",
            "/usr/lib/python3/dist-packages/dkim",
            "openssl",
        ]);
        if !is_root() {
            skip("only root can start Postfix and Dovecot");
        }
        let smtp = lease_ports(5);
        let (submission, imap, imaps, lmtp) = (smtp + 1, smtp + 2, smtp + 3, smtp + 4);
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut servers = Self { dir, smtp, submission, imap, imaps, lmtp, postfix: None, dovecot: None };
        for (name, mode) in [("", 0o755), ("postfix", 0o755), ("queue", 0o755), ("homes", 0o777)] {
            fs::create_dir_all(servers.path(name)).expect("a directory");
            fs::set_permissions(servers.path(name), fs::Permissions::from_mode(mode)).expect("its mode");
        }
        let request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=mail -keyout key.pem -out certificate.pem \
                       -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE";
        run(Command::new("openssl").args(request.split(' ')).current_dir(servers.path("")));
        let at = servers.dir.path().display().to_string();
        let fill = |text: &str| {
            let ports = [("@SMTP", smtp), ("@SUBMISSION", submission), ("@IMAPS", servers.imaps), ("@IMAP", imap), ("@LMTP", lmtp)];
            let text = text.replace("@DIR", &at).replace("@PASSWORD", PASSWORD);
            ports.iter().fold(text, |text, (name, port)| text.replace(name, &port.to_string()))
        };
        let files = [
            ("password", PASSWORD.to_owned()),
            ("dovecot.conf", fill(include_str!("mail/dovecot.conf"))),
            ("postfix/master.cf", fill(include_str!("mail/master.cf"))),
            ("postfix/main.cf", fill(&format!("{}{}\n", include_str!("mail/main.cf"), settings.join("\n")))),
        ];
        for (name, text) in files {
            let file = fs::write(servers.path(name), text).and_then(|()| fs::File::open(servers.path(name))).expect("written");
            // Postfix waits while its configuration looks as if it is still being written.
            file.set_modified(std::time::UNIX_EPOCH).expect("its time");
        }
        run(Command::new("/usr/sbin/postfix").arg("-c").arg(servers.path("postfix")).args(["post-install", "create-missing"]));
        servers.start_dovecot();
        servers.start_postfix();
        servers
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn spawn(&self, program: &str, options: &str, configuration: &str, port: u16) -> Option<Child> {
        let mut command = Command::new(program);
        command.arg(options).arg(self.path(configuration)).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let child = command.spawn().unwrap_or_else(|error| panic!("{program}: {error}"));
        eventually(program, || TcpStream::connect(("127.0.0.1", port)).ok());
        Some(child)
    }

    pub fn start_postfix(&mut self) {
        self.postfix = self.spawn("/usr/lib/postfix/sbin/master", "-c", "postfix", self.submission);
    }

    pub fn stop_postfix(&mut self) {
        stop(self.postfix.take());
        // Its children hold the listening sockets a little longer, and a new master would exit on finding them taken.
        for port in [self.smtp, self.submission] {
            eventually("Postfix's ports", || TcpListener::bind(("127.0.0.1", port)).ok());
        }
    }

    pub fn start_dovecot(&mut self) {
        self.dovecot = self.spawn("/usr/sbin/dovecot", "-Fc", "dovecot.conf", self.lmtp);
    }

    pub fn stop_dovecot(&mut self) {
        if let Some(server) = self.dovecot.take() {
            // Its sessions would go on for a while by themselves.
            self.kick();
            stop(Some(server));
        }
    }

    /// Ends the mailbox's IMAP connections. Returns whether it had any.
    pub fn kick(&self) -> bool {
        let kicked = Command::new("doveadm").arg("-c").arg(self.path("dovecot.conf")).args(["kick", SUPPORT]).output();
        kicked.is_ok_and(|output| output.status.success())
    }

    pub fn doveadm(&self, arguments: &[&str]) -> String {
        run(Command::new("doveadm").arg("-c").arg(self.path("dovecot.conf")).args(arguments))
    }

    /// The mailbox `support` for a configuration, with `more` keys at its end.
    pub fn mailbox(&self, more: &str) -> String {
        let (at, imap, submission) = (self.dir.path().display(), self.imap, self.submission);
        format!(
            "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = '{SUPPORT}'\nqueue = 'support'\n\
             password_file = '{at}/password'\nca_file = '{at}/certificate.pem'\nverify.trusted_header = 'mx.shop.example'\n\
             dkim = {{ selector = 'tide', key_file = '{at}/key.pem' }}\nimap.server = 'imap://127.0.0.1:{imap}'\n\
             send.server = 'smtp://127.0.0.1:{submission}'\nsend.retry_s = 1\n{more}\n"
        )
    }

    fn maildir(&self, address: &str) -> PathBuf {
        self.path(&format!("homes/{address}/Maildir"))
    }

    /// Puts bytes into the support mailbox as they are. Dovecot numbers new files in the order of their names.
    pub fn put(&self, number: usize, raw: &[u8], is_seen: bool) {
        let (maildir, name) = (self.maildir(SUPPORT), format!("{}.test", 1_800_000_000 + number));
        if !maildir.join("tmp").exists() {
            self.doveadm(&["mailbox", "status", "-u", SUPPORT, "uidnext", "INBOX"]);
        }
        fs::write(maildir.join("tmp").join(&name), raw).expect("written");
        let place = if is_seen { format!("cur/{name}:2,S") } else { format!("new/{name}") };
        fs::rename(maildir.join("tmp").join(&name), maildir.join(place)).expect("delivered");
    }

    /// The files in a customer's mailbox, oldest first.
    pub fn received(&self, address: &str) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.maildir(address).join("new")).into_iter().flatten();
        let mut files: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
        files.sort_by_key(|file| file.metadata().and_then(|own| own.modified()).ok());
        files
    }

    /// Waits for a customer's message number `count`, and reads it as `customer.py` does.
    #[track_caller]
    pub fn read(&self, address: &str, count: usize) -> Value {
        let file = eventually(&format!("message {count} of {address}"), || self.received(address).into_iter().nth(count - 1));
        self.customer("read", &file.to_string_lossy())
    }

    /// Sends what `customer.py` makes of `message`.
    #[track_caller]
    pub fn send(&self, message: &Value) {
        self.customer("send", &message.to_string());
    }

    #[track_caller]
    fn customer(&self, command: &str, argument: &str) -> Value {
        let mut python = Command::new("/usr/bin/python3");
        python.args(["-c", include_str!("mail/customer.py"), command, argument, &self.smtp.to_string()]).env("PYTHONUTF8", "1");
        serde_json::from_str(&run(python.current_dir(self.path("")))).expect("JSON")
    }

    pub fn log(&self, server: &str) -> String {
        fs::read_to_string(self.path(&format!("{server}.log"))).unwrap_or_default()
    }
}

impl Drop for MailServers {
    fn drop(&mut self) {
        self.stop_postfix();
        self.stop_dovecot();
        if std::thread::panicking() {
            for log in ["postfix", "dovecot"].map(|server| self.log(server)) {
                eprintln!("{}", &log[log.floor_char_boundary(log.len().saturating_sub(4_000))..]);
            }
        }
    }
}
