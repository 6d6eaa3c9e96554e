//! The set-up that a node and a drill must agree on: ports, the WeChat secrets, and four accounts for each demand of the scenario.

use crate::{Channel, Error, Script, random_hex};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use tidegate_channels::provider::Account;
use tidegate_model::{AccountId, TenantId};

const FILE: &str = "drill.json";
pub(crate) const APP_ID: &str = "wxdrill00000000000";
/// Reserved by RFC 2606, so no mail can leave for it.
pub(crate) const DOMAIN: &str = "drill.invalid";

/// A tenant's set-up for drills, kept in a directory beside the node's configuration.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Site {
    pub(crate) tenant: u32,
    /// Where the first shard runs the WeChat mock, and the agents' phones.
    pub(crate) wechat: SocketAddr,
    pub(crate) phones: SocketAddr,
    /// The nodes' SMTP port. SIP has the next one.
    pub(crate) smtp_port: u16,
    /// How many seats have a phone.
    pub(crate) seats: usize,
    /// The AppSecret, the callback token and the AES key.
    pub(crate) secrets: [String; 3],
}

impl Site {
    /// A set-up for a drill that runs at `host`. It takes four ports from `port` on: two for the drill, and two on each node.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn new(tenant: u32, host: IpAddr, port: u16, seats: usize) -> Result<Self, Error> {
        let secrets = [random_hex::<16>()?, random_hex::<16>()?, random_hex::<21>()? + "A"];
        Ok(Self { tenant, wechat: (host, port).into(), phones: (host, port + 1).into(), smtp_port: port + 2, seats, secrets })
    }

    /// The same for another node on one machine, which takes the next two ports.
    #[must_use]
    pub fn of_node(&self, node: u16) -> Self {
        Self { smtp_port: self.smtp_port + 2 * node, ..self.clone() }
    }

    /// Reads what [`Self::write`] wrote.
    ///
    /// # Errors
    /// It is missing or not valid.
    pub fn read(dir: &Path) -> Result<Self, Error> {
        let path = dir.join(FILE);
        let invalid = |cause: String| Error::Input(format!("{}: {cause}; create the set-up with --prepare", path.display()));
        let text = std::fs::read_to_string(&path).map_err(|error| invalid(error.to_string()))?;
        serde_json::from_str(&text).map_err(|error| invalid(error.to_string()))
    }

    /// Writes itself and the files that [`Self::tenant_table`] names.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write(&self, dir: &Path, script: &Script) -> Result<(), Error> {
        let [secret, token, key] = &self.secrets;
        let files = [
            (FILE, format!("{:#}\n", json!(self))),
            ("drill-policy.toml", script.policy.clone()),
            ("drill-wechat.secret", format!("{secret}\n")),
            ("drill-wechat.keys", format!("{token} {key}\n")),
        ];
        files.iter().try_for_each(|(name, text)| {
            let path = dir.join(name);
            let file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(&path);
            let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
            written.map_err(|error| Error::Input(format!("{} cannot be written: {error}", path.display())))
        })
    }

    /// The address that nodes listen on: loopback if the drill runs there, or else every interface.
    pub fn listen_host(&self) -> IpAddr {
        match self.phones.ip() {
            host if host.is_loopback() => host,
            IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
            IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        }
    }

    /// The `[[tenant]]` table of a node's configuration. It has no agents: each run writes its roster over the API.
    ///
    /// # Errors
    /// A name cannot be written as TOML.
    pub fn tenant_table(&self, script: &Script) -> Result<String, Error> {
        let listen = |port: u16| SocketAddr::new(self.listen_host(), port);
        let phone = |seat| json!({ "seat": seat, "address": format!("sip:{seat}@{}", self.phones) });
        let table = |channel: Channel, at: usize| {
            let (demand, account) = (&script.scenario().demand[at], self.account(channel, at));
            let mut route = json!({ "skills": demand.needs });
            demand.class.iter().for_each(|class| route["class"] = json!(class));
            let mut table = match channel {
                Channel::Web => json!({
                    "allow": { "classes": Vec::from_iter(&demand.class), "skills": Vec::from_iter(demand.needs.keys()) },
                }),
                Channel::Wechat => json!({
                    "app_id": APP_ID, "app_secret_file": "drill-wechat.secret", "callback_keys_file": "drill-wechat.keys",
                    "api": format!("http://{}", self.wechat), "per_second": 10_000,
                }),
                Channel::Email => json!({
                    "address": format!("{}@{DOMAIN}", account.name), "smtp": { "listen": listen(self.smtp_port) }, "route": [route],
                    "send": { "directory": "drill-mail", "per_minute": u16::MAX }, "verify": { "trusted_header": DOMAIN },
                }),
                Channel::Voice => json!({
                    "numbers": [self.number(at)], "route": { self.number(at): route }, "trunk": [{ "addresses": [self.phones.ip()] }],
                    "sip": { "listen": listen(self.smtp_port + 1), "drain_s": 0 },
                    "phone": (1..=self.seats).map(phone).collect::<Value>(),
                }),
            };
            (table["name"], table["account"]) = (json!(account.name), json!(account.account.0));
            (table["queue"], table["weight"]) = (json!(demand.queue_name()), json!(demand.weight));
            table
        };
        let mut tenant = json!({ "id": self.tenant, "drills": true, "policy": "drill-policy.toml" });
        for (section, channel) in ["inbox", "wechat", "email", "voice"].into_iter().zip(Channel::ALL) {
            if script.plays(channel) {
                tenant[section] = (0..script.scenario().demand.len()).map(|at| table(channel, at)).collect();
            }
        }
        toml::to_string(&json!({ "tenant": [tenant] })).map_err(|error| Error::Input(error.to_string()))
    }

    /// Names are unique on a node, so they carry the tenant: a drill cannot reach another tenant's account by accident.
    pub(crate) fn account(&self, channel: Channel, demand: usize) -> Account {
        let name = format!("drill-{}-{}-{demand}", self.tenant, channel.name());
        Account { tenant: TenantId(self.tenant), account: AccountId(4 * demand as u32 + channel as u32 + 1), name }
    }

    /// The channel and the demand of an account's number.
    pub(crate) fn of_account(account: u64) -> (Channel, usize) {
        let at = account.saturating_sub(1) as usize;
        (Channel::ALL[at % 4], at / 4)
    }

    /// The telephone number of a demand.
    pub(crate) fn number(&self, demand: usize) -> String {
        format!("999{}{demand:04}", self.tenant)
    }
}
