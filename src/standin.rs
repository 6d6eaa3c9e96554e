//! The stand-in of the WeChat platform as a child of `serve`: one command, and a customer's message is on an agent's desk.
//!
//! The child has a process of its own, as the real platform has, and speaks to the node over sockets alone. It ends with the node,
//! however that ends: its standard input closes then.

use anyhow::{Context, anyhow};
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use tidegate_channels::ProviderConfig;
use tidegate_channels::channel::Egress;
use tidegate_channels::provider::http::{Caller, post_json};
use tidegate_channels::provider::{Account, Rate, Secret};
use tidegate_channels::wechat::OfficialConfig;
use tidegate_channels::wechat::crypto::Key;
use tidegate_model::AccountId;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_server::channels::providers::{WeChat, limit_replies};
use tidegate_server::config::Checked;

/// Secrets of a stand-in that nobody configured: good for trying out, and for nothing else.
pub const TOKEN: &str = "standin";
/// See [`TOKEN`].
pub const AES_KEY: &str = "c3RhbmQtaW46IGZvciB0cnlpbmcgb3V0LCBubyBrZXk";
/// See [`TOKEN`].
pub const APP_ID: &str = "wxstandin000000000";
/// See [`TOKEN`].
pub const SECRET: &str = "standin-secret";

/// Name of the account that it plays.
const NAME: &str = "wechat";
/// Its number: far from those that people give.
const ACCOUNT: AccountId = AccountId(9_001);

/// The running child.
pub struct Platform {
    child: Child,
    /// Where it listens.
    pub address: String,
}

impl Platform {
    /// Starts it on a free port.
    pub fn start() -> anyhow::Result<Self> {
        let program = std::env::current_exe().context("cannot locate this executable")?;
        let arguments = ["wechat-sim", "--tied", "--json", "--listen", "127.0.0.1:0"];
        let mut child = Command::new(program)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("the WeChat simulator did not start")?;
        let said = child.stdout.take().map(BufReader::new).and_then(|mut output| {
            let mut line = String::new();
            output.read_line(&mut line).ok().map(|_| line)
        });
        let said: Option<serde_json::Value> = said.and_then(|line| serde_json::from_str(&line).ok());
        let address = said.and_then(|said| said["address"].as_str().map(str::to_owned));
        Ok(Self { child, address: address.ok_or_else(|| anyhow!("the WeChat simulator did not report its address"))? })
    }

    /// Adds the account that it plays to the first tenant.
    pub fn add_account(&self, checked: &mut Checked) -> anyhow::Result<()> {
        let tenant = checked.tenants.first_mut().context("no tenant")?;
        let config = OfficialConfig {
            account: Account { tenant: tenant.id, account: ACCOUNT, name: NAME.to_owned() },
            app_id: APP_ID.to_owned(),
            app_secret: Secret::new(SECRET),
            keys: vec![Key::new(TOKEN, AES_KEY, APP_ID).context("the WeChat simulator's key")?],
            safe_only: true,
            menu_keys: Vec::new(),
            union_ids: true,
            answers: OfficialConfig::ANSWERS,
            rate: Rate { per_second: 50, burst: 50 },
            api: self.address.clone(),
        };
        let mut profile = AccountProfile::new(NAME, Delivery::Push);
        limit_replies(&mut profile, config.answers);
        tenant.accounts.push((ACCOUNT, profile));
        checked.accounts.put::<WeChat>(config.account.clone(), ProviderConfig::wechat(config, Egress::default()));
        Ok(())
    }

    /// Tells it where the node is; it asks that address first, as the real one does.
    pub async fn introduce(&self, base: &str) -> anyhow::Result<()> {
        let body = serde_json::json!({"url": format!("{base}/v1/callbacks/{NAME}")});
        let caller = Caller::new(std::time::Duration::from_secs(10));
        let answered = caller.call(post_json(&format!("{}/sim/callback", self.address), &body)?, 4_096).await?;
        let said = String::from_utf8_lossy(&answered.body).into_owned();
        if answered.status.is_success() {
            Ok(())
        } else {
            Err(anyhow!("the WeChat simulator rejected the node's callback: {said}"))
        }
    }
}

impl Drop for Platform {
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        let _ended = self.child.wait();
    }
}
