//! STUN and TURN servers for browsers: [`IceSettings`] as written, [`Ice`] once checked, and [`IceConfig`] for one connection.
//!
//! Credentials follow coturn's `use-auth-secret`: the user name starts with its expiry, and the password is its HMAC-SHA1.
//! The node itself never connects to these servers.

use crate::channel::Check;
use crate::provider::Secret;
use hmac::{Hmac, KeyInit, Mac};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::net::Ipv6Addr;
use std::num::NonZeroU16;
use std::path::PathBuf;
use utoipa::ToSchema;

const URLS_MAX: usize = 8;
const HOST_BYTES_MAX: usize = 253;
const CREDENTIAL_LIFE_S: u32 = 14_400;

/// The STUN and TURN servers by which browsers get through NAT and firewalls.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct IceSettings {
    /// Up to 8 addresses, such as `stun:HOST`, `turn:HOST:3478?transport=tcp` or `turns:HOST:443`.
    urls: Vec<String>,
    /// File with the TURN servers' shared secret (coturn's `static-auth-secret`) on its first line; relative to this file.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret_file: Option<PathBuf>,
    /// Seconds for which a browser's TURN credentials are valid; 14400 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 60, max = 86_400))]
    credential_life_s: Option<u32>,
    /// Whether browsers send all media through TURN, which hides their addresses from the other side.
    relay_only: bool,
}

/// Checked [`IceSettings`]. The default has no servers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ice {
    stun: Vec<String>,
    turn: Vec<String>,
    secret: Secret,
    credential_life_s: u32,
    relay_only: bool,
}

/// What a browser needs for an `RTCPeerConnection`.
#[derive(Clone, Serialize, JsonSchema, ToSchema)]
pub struct IceConfig {
    #[schema(inline)]
    ice_servers: Vec<IceServer>,
    relay_only: bool,
}

#[derive(Clone, Serialize, JsonSchema, ToSchema)]
struct IceServer {
    urls: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    username: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    credential: Option<String>,
}

impl IceSettings {
    /// Reports faults below `key`, the table's name.
    pub fn check(&self, key: &str, check: &mut Check<'_>) -> Ice {
        if self.urls.len() > URLS_MAX {
            check.error(&format!("{key}.urls"), format!("must be at most {URLS_MAX} addresses"));
        }
        for (index, _) in self.urls.iter().enumerate().take(URLS_MAX).filter(|(_, url)| !is_server_url(url)) {
            check.error(&format!("{key}.urls[{index}]"), "must be like stun:HOST, turn:HOST:3478?transport=tcp or turns:HOST:443");
        }
        let credential_life_s = self.credential_life_s.unwrap_or(CREDENTIAL_LIFE_S);
        if !(60..=86_400).contains(&credential_life_s) {
            check.error(&format!("{key}.credential_life_s"), format!("must be 60 to 86400, found {credential_life_s}"));
        }
        let (turn, stun): (Vec<_>, Vec<_>) = self.urls.iter().cloned().partition(|url| url.starts_with("turn"));
        if self.relay_only && turn.is_empty() {
            check.error(&format!("{key}.relay_only"), "needs a turn: or turns: address in urls");
        }
        let secret_key = format!("{key}.secret_file");
        if self.secret_file.is_none() && !turn.is_empty() {
            check.error(&secret_key, "is required with a turn: or turns: address");
        }
        let lines = self.secret_file.as_ref().map(|file| check.secret_lines(&secret_key, file, "the TURN server's shared secret"));
        let secret = lines.into_iter().flatten().next().map(Secret::new).unwrap_or_default();
        Ice { stun, turn, secret, credential_life_s, relay_only: self.relay_only }
    }
}

impl Ice {
    /// The servers, with new credentials. The TURN server logs `user` and counts its quotas by it.
    pub fn config(&self, user: &str) -> IceConfig {
        let expiry_s = crate::auth::system_clock()() + u64::from(self.credential_life_s);
        let username = format!("{expiry_s}:{user}");
        let mac = Hmac::<sha1::Sha1>::new_from_slice(self.secret.expose().as_bytes()).ok();
        let credential = mac.map(|mac| data_encoding::BASE64.encode(&mac.chain_update(&username).finalize().into_bytes()));
        let servers = [
            IceServer { urls: self.stun.clone(), username: None, credential: None },
            IceServer { urls: self.turn.clone(), username: Some(username), credential },
        ];
        IceConfig {
            ice_servers: servers.into_iter().filter(|server| !server.urls.is_empty()).collect(),
            relay_only: self.relay_only,
        }
    }
}

/// RFC 7064 and RFC 7065. A browser refuses to make any connection if one address is malformed.
fn is_server_url(url: &str) -> bool {
    let address = match url.split_once(':') {
        Some(("stun" | "stuns", rest)) => rest,
        Some(("turn" | "turns", rest)) => {
            rest.strip_suffix("?transport=udp").or(rest.strip_suffix("?transport=tcp")).unwrap_or(rest)
        }
        _ => return false,
    };
    let is_port = |port: &str| !port.starts_with(['+', '0']) && port.parse::<NonZeroU16>().is_ok();
    let host = address.rsplit_once(':').filter(|(_, port)| is_port(port)).map_or(address, |(host, _)| host);
    match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(literal) => literal.parse::<Ipv6Addr>().is_ok(),
        None => (1..=HOST_BYTES_MAX).contains(&host.len()) && host.chars().all(|c| c.is_ascii_alphanumeric() || ".-".contains(c)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_that_browsers_accept_pass() {
        for url in ["stun:a.example", "turn:[::1]", "turn:[::1]:3478?transport=udp", "turns:a.example:443?transport=tcp"] {
            assert!(is_server_url(url), "{url}");
        }
        for url in ["a.example", "turn:", "turn://a", "turn:a:0", "turn:a:65536", "turn:u@a", "stun:a?transport=tcp", "turn:::1"] {
            assert!(!is_server_url(url), "{url}");
        }
    }
}
