//! [`Egress`]: the addresses that outbound connections may reach.
//!
//! The rule applies to the address that is really connected to, so a name cannot change between a check and a call.

use crate::client::is_private;
use ipnet::IpNet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::net::TcpStream;

/// Where connections may go. The default is anywhere.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Egress(Option<Arc<Allowed>>);

#[derive(Debug, PartialEq, Eq)]
struct Allowed {
    public: bool,
    networks: Vec<IpNet>,
}

impl Egress {
    /// Only the public internet: no loopback, private or link-local address.
    pub fn public_only() -> Self {
        Self(Some(Arc::new(Allowed { public: true, networks: Vec::new() })))
    }

    /// Only these hosts or networks, such as `10.0.0.0/8`, and the public internet if `public`.
    ///
    /// # Errors
    /// The position of the first entry that is neither an address nor a network.
    pub fn only(public: bool, networks: &[String]) -> Result<Self, usize> {
        let parse =
            |(at, text): (usize, &String)| text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from)).map_err(|_| at);
        let networks = networks.iter().enumerate().map(parse).collect::<Result<_, _>>()?;
        Ok(Self(Some(Arc::new(Allowed { public, networks }))))
    }

    /// Whether a connection or a datagram may go there.
    pub fn allows(&self, ip: IpAddr) -> bool {
        let is_listed = |allowed: &Allowed| allowed.networks.iter().any(|network| network.contains(&ip.to_canonical()));
        self.0.as_deref().is_none_or(|allowed| is_listed(allowed) || (allowed.public && !is_private(ip)))
    }

    /// Refuses a host that is written as a forbidden address. Other names are judged when they are resolved.
    ///
    /// # Errors
    /// [`io::ErrorKind::PermissionDenied`].
    pub fn check_host(&self, host: &str) -> io::Result<()> {
        match unbracketed(host).parse() {
            Ok(ip) if !self.allows(ip) => Err(self.refusal()),
            _ => Ok(()),
        }
    }

    /// The allowed addresses of a host; at least one.
    ///
    /// # Errors
    /// That of the resolver, or [`io::ErrorKind::PermissionDenied`].
    pub async fn resolve(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        let found = tokio::net::lookup_host((unbracketed(host), port)).await?;
        let allowed: Vec<_> = found.filter(|address| self.allows(address.ip())).collect();
        if allowed.is_empty() { Err(self.refusal()) } else { Ok(allowed) }
    }

    fn refusal(&self) -> io::Error {
        let why = match self.0.as_deref() {
            Some(Allowed { public: true, networks }) if networks.is_empty() => "private addresses are not allowed",
            _ => "the operator of this server does not allow connections to this address",
        };
        io::Error::new(io::ErrorKind::PermissionDenied, why)
    }
}

/// Connects to the first allowed address of a host that answers.
///
/// # Errors
/// As [`Egress::resolve`], or that of the last connection.
pub async fn connect(egress: &Egress, host: &str, port: u16) -> io::Result<TcpStream> {
    TcpStream::connect(egress.resolve(host, port).await?.as_slice()).await
}

fn unbracketed(host: &str) -> &str {
    host.trim_start_matches('[').trim_end_matches(']')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_networks_and_the_public_internet_are_allowed() {
        let listed = ["10.1.0.0/16".to_owned(), "127.0.0.2".to_owned()];
        let allows = |public, ip: &str| Egress::only(public, &listed).expect("networks").allows(ip.parse().expect("an address"));
        for ip in ["10.1.2.3", "::ffff:10.1.2.3", "127.0.0.2"] {
            assert!(allows(false, ip), "{ip}");
        }
        for ip in ["10.2.0.1", "127.0.0.1", "::1", "::ffff:127.0.0.1", "0.0.0.0"] {
            assert!(!allows(true, ip), "{ip}");
        }
        assert!(allows(true, "1.2.3.4") && !allows(false, "1.2.3.4"));
        assert_eq!(Egress::only(true, &["::1".into(), "intranet".into()]), Err(1));
    }
}
