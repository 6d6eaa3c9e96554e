//! The `[http]` section: TLS, trusted proxies, how many connections a node accepts, and how long it waits for a client.

use ipnet::IpNet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tokio_rustls::rustls::{self, InconsistentKeys, ServerConfig};

/// The HTTP listener. WebSockets and event streams count as connections; the timeouts do not end them.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HttpSettings {
    /// Most open connections; further ones get 503. With 0, only the open-file limit applies.
    #[schemars(range(min = 0, max = 16_777_216))]
    pub max_connections: u64,
    /// Open files that connections may not use, in addition to those that the node has open. They are for new log segments,
    /// attachments and outbound calls. With 0, an eighth of the open-file limit, from 64 to 4096.
    #[schemars(range(min = 0, max = 1_048_576))]
    pub reserved_files: u64,
    /// How long a connection may stay open between two requests, in seconds: 1 to 86400. Keep it above a load balancer's.
    #[schemars(range(min = 1, max = 86_400))]
    pub idle_timeout_s: u64,
    /// How long a client may take to send a request's headers, and may pause while sending its body or reading the response, in
    /// seconds: 1 to 3600.
    #[schemars(range(min = 1, max = 3_600))]
    pub client_timeout_s: u64,
    /// The certificate chain as PEM. With it and `key_file`, the listener serves only HTTPS. Both are read again when they change.
    pub certificate_file: Option<PathBuf>,
    /// The certificate's private key as PEM, unencrypted.
    pub key_file: Option<PathBuf>,
    /// Addresses or networks, such as 10.0.0.0/8, whose X-Forwarded-For, X-Forwarded-Host and X-Forwarded-Proto headers count.
    pub trusted_proxies: Vec<String>,
    /// Where people reach this node, as `https://HOST[:PORT][/PATH]`. The links that it prints start with this.
    pub public_url: Option<String>,
    /// How long a stopping node answers `/readyz` with 503 and still serves requests, in seconds: 0 to 600. Unset, that is 5 seconds
    /// if a load balancer polls `/readyz`, and 0 otherwise.
    #[schemars(range(min = 0, max = 600))]
    drain_delay_s: Option<u64>,
}

impl Default for HttpSettings {
    fn default() -> Self {
        Self {
            max_connections: 0,
            reserved_files: 0,
            idle_timeout_s: 75,
            client_timeout_s: 30,
            certificate_file: None,
            key_file: None,
            trusted_proxies: Vec::new(),
            public_url: None,
            drain_delay_s: None,
        }
    }
}

/// Reads the certificate and its key; none without TLS.
pub fn read_tls(settings: &HttpSettings) -> Result<Option<Arc<ServerConfig>>, String> {
    for file in settings.certificate_file.iter().chain(&settings.key_file) {
        std::fs::File::open(file).map_err(|error| format!("{}: cannot be read: {error}", file.display()))?;
    }
    let mismatch = rustls::Error::from(InconsistentKeys::KeyMismatch).to_string();
    tidegate_http::tls::server(settings.certificate_file.as_deref(), settings.key_file.as_deref())
        .map_err(|error| error.replace(&mismatch, "the key does not belong to the certificate"))
}

/// `drain_delay_s`, if it is set.
pub fn drain_delay_s(settings: &HttpSettings) -> Option<u64> {
    settings.drain_delay_s
}

/// The networks of the trusted proxies.
pub fn trusted_networks(settings: &HttpSettings) -> Vec<IpNet> {
    settings.trusted_proxies.iter().filter_map(|text| network(text)).collect()
}

/// Parses a network, or a single address.
pub fn network(text: &str) -> Option<IpNet> {
    text.parse().ok().or_else(|| Some(text.parse::<IpAddr>().ok()?.to_canonical().into()))
}
