//! The `[http]` section: TLS, trusted proxies, how many connections a node accepts, and how long it waits for a client.

use super::check::Faults;
use super::layers::Path as Field;
use ipnet::IpNet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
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
        }
    }
}

impl HttpSettings {
    /// Reads the certificate and its key; none without TLS.
    pub(crate) fn tls(&self) -> Result<Option<Arc<ServerConfig>>, String> {
        for file in self.certificate_file.iter().chain(&self.key_file) {
            std::fs::File::open(file).map_err(|error| format!("{}: cannot be read: {error}", file.display()))?;
        }
        let mismatch = rustls::Error::from(InconsistentKeys::KeyMismatch).to_string();
        tidegate_http::tls::server(self.certificate_file.as_deref(), self.key_file.as_deref())
            .map_err(|error| error.replace(&mismatch, "the key does not belong to the certificate"))
    }

    pub(crate) fn proxies(&self) -> Vec<IpNet> {
        self.trusted_proxies.iter().filter_map(|text| network(text)).collect()
    }

    /// The part that a reload cannot change.
    pub(super) fn fixed(&self) -> Self {
        let certificate_file = self.certificate_file.as_ref().map(|_| PathBuf::new());
        Self { certificate_file, key_file: None, trusted_proxies: Vec::new(), ..self.clone() }
    }
}

fn network(text: &str) -> Option<IpNet> {
    text.parse().ok().or_else(|| Some(text.parse::<IpAddr>().ok()?.to_canonical().into()))
}

/// The path of a node's public URL, such as `/support`, or empty. None if it is not such a URL.
pub(crate) fn sub_path(url: &str) -> Option<&str> {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"))?.trim_end_matches('/');
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let is_plain = |part: &str| {
        !matches!(part, "" | "." | "..") && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte))
    };
    (!host.is_empty() && !host.contains([' ', '?', '#']) && path.split('/').skip(1).all(is_plain)).then_some(path)
}

/// Reports what is wrong, and resolves the paths.
pub(super) fn read_http(base: &Path, mut http: HttpSettings, faults: &mut Faults<'_>) -> HttpSettings {
    let section = Field::key("http");
    http.certificate_file.iter_mut().chain(&mut http.key_file).for_each(|file| *file = base.join(&*file));
    if let Err(problem) = http.tls() {
        faults.add(&section.then("certificate_file"), "http", problem);
    }
    for (index, text) in http.trusted_proxies.iter().enumerate().filter(|(_, text)| network(text).is_none()) {
        let problem = format!("{text:?}: expected an IP address or a network such as 10.0.0.0/8");
        faults.add(&section.then("trusted_proxies").at(index), "http.trusted_proxies", problem);
    }
    if http.public_url.as_ref().is_some_and(|url| sub_path(url).is_none()) {
        faults.add(&section.then("public_url"), "http.public_url", "expected http(s)://HOST[:PORT][/PATH]");
    }
    let ranges = [
        ("max_connections", http.max_connections, 0, 1 << 24, "connections"),
        ("reserved_files", http.reserved_files, 0, 1 << 20, "files"),
        ("idle_timeout_s", http.idle_timeout_s, 1, 86_400, "seconds"),
        ("client_timeout_s", http.client_timeout_s, 1, 3_600, "seconds"),
    ];
    for (key, found, low, high, unit) in ranges {
        if !(low..=high).contains(&found) {
            let at = section.then(key);
            faults.add(&at, &at.to_string(), format!("must be {low} to {high} ({unit}), found {found}"));
        }
    }
    http
}
