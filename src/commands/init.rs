//! `tidegate init`: an empty, restrictive installation, and the link for its first administrator.

use super::print_json;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use serde_json::json;
use std::fs::{self, DirBuilder, File};
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use tidegate_router::files::{PRIVATE, SHARED};
use tidegate_server::channel::Egress;
use tidegate_server::system::random_token;

/// `tidegate init`.
#[derive(Debug, Args)]
pub(crate) struct Init {
    /// Directory for the configuration, the policy and the data; it is created if needed. Nothing in it is overwritten.
    dir: PathBuf,
    /// Port to listen on, at 127.0.0.1.
    #[arg(long, default_value_t = 8080, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,
    /// Address for SIP, which opens only once a telephone line is added. The default is every interface, 3000 below the port.
    #[arg(long, value_name = "ADDRESS")]
    sip: Option<SocketAddr>,
    /// A private address or network that mailboxes, telephone lines and AI models may be in, such as 10.1.0.0/16. Can be repeated.
    #[arg(long, value_name = "NETWORK")]
    allow_network: Vec<String>,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
}

const CONFIG: &str = "tidegate.toml";
const POLICY: &str = "policy.toml";
const TOKEN: &str = "admin.token";
const DATA: &str = "data";
/// The first web inbox, and the policy's queue.
const INBOX: &str = "support";
/// From the HTTP port to the SIP port, so that nodes on one machine differ in both.
const SIP_PORT_DISTANCE: u16 = 3_000;

impl Init {
    fn listen(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    fn sip(&self) -> SocketAddr {
        let below = self.port.checked_sub(SIP_PORT_DISTANCE).filter(|port| *port >= 1_024);
        self.sip.unwrap_or_else(|| ([0, 0, 0, 0], below.unwrap_or_else(|| self.port + SIP_PORT_DISTANCE)).into())
    }

    fn config(&self, lang: Lang) -> String {
        lang.say(include_str!("init/tidegate.en.toml"), include_str!("init/tidegate.zh.toml"))
            .replacen("127.0.0.1:8080", &self.listen(), 1)
            .replacen("0.0.0.0:5080", &self.sip().to_string(), 1)
            .replacen("networks = []", &format!("networks = {}", json!(self.allow_network)), 1)
    }
}

pub(super) fn run(args: &Init, lang: Lang) -> Result<(), Failure> {
    let dir = &args.dir;
    // A link counts even if it leads nowhere.
    if let Some(path) = [CONFIG, POLICY, TOKEN, DATA].map(|name| dir.join(name)).iter().find(|path| path.symlink_metadata().is_ok())
    {
        let advice = lang.say("already exists; move it away, or choose another directory", "已存在，请将其移走，或另选一个目录");
        return Err(Failure::Input(anyhow!("{} {advice}", path.display())));
    }
    if let Err(at) = Egress::only(true, &args.allow_network) {
        let network = &args.allow_network[at];
        let fault =
            lang.say("is not an IP address or a network such as 10.1.0.0/16", "不是 IP 地址，也不是 10.1.0.0/16 这样的网段");
        return Err(Failure::Input(anyhow!("\"{network}\" {fault}")));
    }
    let (listen, mut created) = (args.listen(), Vec::new());
    let (code, expires_ms) = create(dir, args.config(lang), lang, &mut created).map_err(|error| {
        // So that the command can be repeated.
        for path in &created {
            let _ = fs::remove_file(path).or_else(|_| fs::remove_dir_all(path));
        }
        Failure::Input(error)
    })?;
    let (config, link) = (dir.join(CONFIG), format!("http://{listen}/sign-in/#invitation={code}&first=1"));
    let command = format!("tidegate serve --config {}", shell_word(&config));
    if args.json {
        return print_json(&json!({ "config": config, "command": command, "first_admin_link": link, "expires_ms": expires_ms }));
    }
    println!("{}", lang.say("Created an empty installation:", "已创建空白的安装："));
    for (name, about) in [
        (CONFIG, lang.say("the configuration", "配置")),
        (POLICY, lang.say("the routing policy", "路由策略")),
        (TOKEN, lang.say("an API token for scripts; keep it secret", "供脚本使用的 API 令牌，请保密")),
        (DATA, lang.say("the data and its keys; back it up", "数据及其密钥，请备份")),
    ] {
        println!("  {}{}{about}", dir.join(name).display(), lang.say(": ", "："));
    }
    println!("\n{}\n  {command}", lang.say("1. Start the node:", "1. 启动节点："));
    let invite = lang.say(
        "2. Create the first administrator (the link works once, for seven days):",
        "2. 创建第一位管理员（链接七天内有效，仅可使用一次）：",
    );
    println!("\n{invite}\n  {link}");
    let closed = lang.say(
        "Only this machine can reach the node's pages. The configuration says how to change that.",
        "目前只有本机能访问该节点的页面。更改方法见配置文件。",
    );
    let sip = lang.say("Once you add a telephone line, the node listens for SIP at", "添加电话线路后，节点的 SIP 监听地址为");
    println!("\n{closed}\n{sip} {}", args.sip());
    Ok(())
}

/// Adds each path to `created` once it exists. Returns the first administrator's code, and its expiry.
fn create(dir: &Path, config: String, lang: Lang, created: &mut Vec<PathBuf>) -> anyhow::Result<(String, u64)> {
    fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display()))?;
    let policy = lang.say(include_str!("init/policy.en.toml"), include_str!("init/policy.zh.toml"));
    let files = [(CONFIG, SHARED, config), (POLICY, SHARED, policy.to_owned()), (TOKEN, PRIVATE, format!("{}\n", random_token()?))];
    for (name, mode, text) in files {
        let path = dir.join(name);
        let written = File::options().write(true).create_new(true).mode(mode).open(&path).and_then(|mut file| {
            created.push(path.clone());
            file.write_all(text.as_bytes())?;
            file.sync_all()
        });
        written.with_context(|| format!("{} cannot be written", path.display()))?;
    }
    let data = dir.join(DATA);
    DirBuilder::new().mode(0o700).create(&data).with_context(|| format!("{} cannot be created", data.display()))?;
    created.push(data.clone());
    tidegate_server::request_first_inbox(&data, INBOX).with_context(|| format!("{} cannot be written", data.display()))?;
    tidegate_server::data_dir::secret::invite_first_administrator(&data)
}

/// A path as one argument in a POSIX shell.
fn shell_word(path: &Path) -> String {
    let text = path.display().to_string();
    let text = if text.starts_with('-') { format!("./{text}") } else { text };
    let is_plain = text.chars().all(|letter| letter.is_alphanumeric() || "/._-".contains(letter));
    if is_plain { text } else { format!("'{}'", text.replace('\'', r"'\''")) }
}
