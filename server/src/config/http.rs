//! The `[http]` section: how many connections a node accepts, and how long it waits for a client.

use super::check::Faults;
use super::layers::Path as Field;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Limits of the HTTP listener. WebSockets and event streams count as connections; the timeouts do not end them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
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
}

impl Default for HttpSettings {
    fn default() -> Self {
        Self { max_connections: 0, reserved_files: 0, idle_timeout_s: 75, client_timeout_s: 30 }
    }
}

/// Reports the values that are out of range.
pub(super) fn read_http(http: HttpSettings, faults: &mut Faults<'_>) -> HttpSettings {
    let ranges = [
        ("max_connections", http.max_connections, 0, 1 << 24, "connections"),
        ("reserved_files", http.reserved_files, 0, 1 << 20, "files"),
        ("idle_timeout_s", http.idle_timeout_s, 1, 86_400, "seconds"),
        ("client_timeout_s", http.client_timeout_s, 1, 3_600, "seconds"),
    ];
    for (key, found, low, high, unit) in ranges {
        if !(low..=high).contains(&found) {
            let at = Field::key("http").then(key);
            faults.add(&at, &at.to_string(), format!("must be {low} to {high} ({unit}), found {found}"));
        }
    }
    http
}
