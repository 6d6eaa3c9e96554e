//! The shop of `examples/tools` in a process of its own, and the configuration that connects a tenant to it.
//!
//! Wei owns A1001 (25 USD), A1002 (480 USD) and W1000 to W1009 (90 USD each). Ada owns B2001 (18 USD).

use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// Signs both the tools' requests and the customers' identities.
pub(crate) const KEY: &str = "0123456789abcdefghijklmnopqrstuv";

/// It ends when it is dropped.
pub(crate) struct Shop {
    child: Child,
    dir: tempfile::TempDir,
    is_mcp: bool,
    pub base: String,
}

impl Shop {
    /// `transport` is `http`, `mcp` or `mcp-session`. A test of the last two needs "mcp" in its name, which installs the SDK.
    pub(crate) fn start(transport: &str) -> Self {
        let is_mcp = transport != "http";
        let sdk = || std::env::var("TIDEGATE_MCP").unwrap_or_else(|_| tidegate_harness::skip("TIDEGATE_MCP is not set"));
        let python = if is_mcp { sdk() } else { "python3".to_owned() };
        tidegate_harness::require(&[python.as_str()]);
        let dir = tempfile::tempdir().expect("a temporary directory");
        std::fs::write(dir.path().join("tools.key"), KEY).expect("written");
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/support/tool_shop.py");
        let child = Command::new(python).args([script, transport]).arg(dir.path()).stdout(Stdio::piped()).spawn().expect("it runs");
        let (mut shop, mut port) = (Self { child, dir, is_mcp, base: String::new() }, String::new());
        BufReader::new(shop.child.stdout.as_mut().expect("piped")).read_line(&mut port).expect("a line");
        shop.base = format!("http://127.0.0.1:{}", port.trim().parse::<u16>().expect("the shop prints its port"));
        shop
    }

    /// Tables to append to a tenant: the example's tools, and the inboxes `members` and `app`, which verify customers.
    pub(crate) fn config(&self) -> String {
        let (example, base) = (include_str!("../../examples/tools/tidegate.toml"), &self.base);
        let mut tools = example[example.find("[[tenant.tool]]").expect("tools")..].replace("http://127.0.0.1:8700", base);
        if !self.is_mcp {
            tools = tools.replace("mcp\"\n  mcp_tool = \"", "").replace("refund_quote", &format!("{base}/refund_quote"));
        }
        let key = self.dir.path().join("tools.key").display().to_string();
        let inbox = |name: &str, account: u32| {
            format!("\n[[tenant.inbox]]\nname = '{name}'\naccount = {account}\nidentity_key_files = {{ k1 = '{key}' }}\n")
        };
        [inbox("members", 71), inbox("app", 72), tools.replace("\"tools.key\"", &format!("'{key}'\ntimeout_s = 15"))].concat()
    }

    /// From now on a refund is paid, and not answered until [`Self::release`].
    pub(crate) fn hold(&self) {
        std::fs::write(self.dir.path().join("hold"), "").expect("written");
    }

    pub(crate) fn release(&self) {
        std::fs::remove_file(self.dir.path().join("hold")).expect("it was held");
    }

    /// From now on every request fails.
    pub(crate) fn fail(&self) {
        std::fs::write(self.dir.path().join("down"), "").expect("written");
    }

    /// The number of each order that was paid out.
    pub(crate) fn paid(&self) -> Vec<Value> {
        self.lines("paid")
    }

    /// What the node vouched for in each refund request.
    pub(crate) fn requests(&self) -> Vec<Value> {
        self.lines("requests")
    }

    fn lines(&self, name: &str) -> Vec<Value> {
        let text = std::fs::read_to_string(self.dir.path().join(name)).unwrap_or_default();
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        let _ended = (self.child.kill(), self.child.wait());
    }
}
