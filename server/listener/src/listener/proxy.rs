//! Finds a request's client, host and scheme behind trusted proxies.
//!
//! [`Proxies::resolve`] runs before any route. After it, `Host` and `X-Forwarded-Proto` say how the client reached us, and no other
//! forwarding header is left for a route to believe by mistake.

use axum::http::{HeaderMap, HeaderValue, header};
use ipnet::IpNet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Once;

const FOR: &str = "x-forwarded-for";
const HOST: &str = "x-forwarded-host";
const PROTO: &str = "x-forwarded-proto";

/// The peers whose `X-Forwarded-*` headers count.
#[derive(Debug, Default)]
pub(super) struct Proxies(pub Vec<IpNet>);

impl Proxies {
    fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(&address))
    }

    /// Rewrites the headers and returns the client's address.
    pub(super) fn resolve(&self, peer: IpAddr, is_tls: bool, headers: &mut HeaderMap) -> IpAddr {
        let (mut client, mut is_https) = (peer.to_canonical(), is_tls);
        if self.contains(client) {
            // Each proxy appends its peer, so everything left of the first untrusted address is the client's own claim.
            let hops = headers.get_all(FOR).iter().rev().flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
            for hop in hops.map_while(address) {
                client = hop;
                if !self.contains(hop) {
                    break;
                }
            }
            is_https = first(headers, PROTO).map_or(is_tls, |proto| ["https", "wss"].contains(&&*proto.to_ascii_lowercase()));
            if let Some(host) = first(headers, HOST).and_then(|host| HeaderValue::from_str(host).ok()) {
                headers.insert(header::HOST, host);
            }
        } else if headers.contains_key(FOR) {
            static WARNING: Once = Once::new();
            WARNING.call_once(
                || tracing::warn!(%peer, "X-Forwarded-For is ignored; if this is your proxy, add it to http.trusted_proxies"),
            );
        }
        headers.remove(FOR);
        headers.remove(HOST);
        headers.insert(PROTO, HeaderValue::from_static(if is_https { "https" } else { "http" }));
        client
    }
}

/// Some load balancers add the port.
fn address(hop: &[u8]) -> Option<IpAddr> {
    let hop = std::str::from_utf8(hop).ok()?.trim();
    let address = hop.parse::<SocketAddr>().map(|socket| socket.ip()).or_else(|_| hop.trim_matches(['[', ']']).parse());
    Some(address.ok()?.to_canonical())
}

/// What the outermost proxy saw.
fn first<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()?.split(',').next().map(str::trim).filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_is_the_last_address_that_is_not_a_trusted_proxy() {
        let proxies = Proxies(vec!["10.0.0.0/8".parse().expect("a network")]);
        let cases: [(&str, &[&str], &str); 10] = [
            ("192.0.2.9", &["192.0.2.1"], "192.0.2.9"),
            ("10.0.0.1", &[], "10.0.0.1"),
            ("::ffff:10.0.0.1", &["192.0.2.1"], "192.0.2.1"),
            ("10.0.0.1", &["192.0.2.6, 192.0.2.1, 10.0.0.2"], "192.0.2.1"),
            ("10.0.0.1", &["192.0.2.6", "192.0.2.1:4711", "10.0.0.2"], "192.0.2.1"),
            ("10.0.0.1", &["10.0.0.3,10.0.0.2"], "10.0.0.3"),
            ("10.0.0.1", &["[2001:db8::1]:443"], "2001:db8::1"),
            ("10.0.0.1", &["王, 2001:db8::1"], "2001:db8::1"),
            ("10.0.0.1", &["192.0.2.6, unknown, 10.0.0.2"], "10.0.0.2"),
            ("10.0.0.1", &[""], "10.0.0.1"),
        ];
        for (peer, lines, client) in cases {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append(FOR, HeaderValue::from_bytes(line.as_bytes()).expect("a header"));
            }
            assert_eq!(proxies.resolve(peer.parse().expect("an address"), false, &mut headers).to_string(), client, "{lines:?}");
            assert!(!headers.contains_key(FOR));
        }
    }
}
