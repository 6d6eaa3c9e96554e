//! Finds a server's addresses by DNS SRV (RFC 3263, RFC 2782), and remembers which ones do not respond.

use super::flow::{Target, Transport};
use super::message;
use futures_util::future::join_all;
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{NameServerConfig, ResolverConfig};
use hickory_resolver::proto::rr::RData;
use hickory_resolver::proto::rr::rdata::SRV;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::OnceLock;
use std::time::Duration;
use tokio::time::{Instant, timeout};

const ADDRESSES_MAX: usize = 8;
/// After this, a name counts as having no SRV records.
const SRV_PATIENCE: Duration = Duration::from_secs(3);
/// How long an address that did not respond is tried last, and how many are remembered.
const SILENT_FOR: Duration = Duration::from_secs(60);
const SILENT_MAX: usize = 1_024;

pub(super) struct Locator {
    /// Without one, the system's are asked.
    name_server: Option<SocketAddr>,
    resolver: OnceLock<Option<TokioResolver>>,
    silent: Mutex<HashMap<(SocketAddr, Transport), Instant>>,
}

impl Locator {
    pub(super) fn new(name_server: Option<SocketAddr>) -> Self {
        Self { name_server, resolver: OnceLock::new(), silent: Mutex::default() }
    }

    pub(super) fn note(&self, mut peer: SocketAddr, transport: Transport, responds: bool) {
        peer.set_ip(peer.ip().to_canonical());
        let mut silent = self.silent.lock();
        silent.remove(&(peer, transport));
        if !responds && silent.len() < SILENT_MAX {
            silent.insert((peer, transport), Instant::now() + SILENT_FOR);
        }
    }

    /// At least one address that the target's egress rules allow.
    pub(super) async fn resolve(&self, target: &Target, has_ipv6: bool) -> io::Result<Vec<SocketAddr>> {
        let hosts = self.services(target).await.unwrap_or_else(|| vec![(target.host.clone(), target.port)]);
        let (mut found, mut failure) = (Vec::new(), io::ErrorKind::AddrNotAvailable.into());
        for addresses in join_all(hosts.iter().map(|(host, port)| self.addresses(target, host, *port))).await {
            match addresses {
                Ok(addresses) => found.extend(addresses.into_iter().filter(|peer| peer.is_ipv4() || has_ipv6)),
                Err(error) => failure = error,
            }
        }
        let (mut silent, now) = (self.silent.lock(), Instant::now());
        silent.retain(|_, until| *until > now);
        found.sort_by_key(|peer| silent.contains_key(&(*peer, target.transport)));
        found.truncate(ADDRESSES_MAX);
        if found.is_empty() { Err(failure) } else { Ok(found) }
    }

    fn resolver(&self) -> Option<&TokioResolver> {
        let build = || {
            let Some(address) = self.name_server else { return TokioResolver::builder_tokio()?.build() };
            let mut server = NameServerConfig::udp_and_tcp(address.ip());
            server.connections.iter_mut().for_each(|connection| connection.port = address.port());
            TokioResolver::builder_with_config(ResolverConfig::from_name_servers(vec![server]), Default::default()).build()
        };
        self.resolver
            .get_or_init(|| {
                build().inspect_err(|error| tracing::warn!(%error, "no DNS resolver, so SRV records are not read")).ok()
            })
            .as_ref()
    }

    /// The hosts and ports of a name that has no port, if it has SRV records.
    async fn services(&self, target: &Target) -> Option<Vec<(String, u16)>> {
        let (name, _) = message::host(&target.uri).filter(|(host, port)| port.is_none() && host.parse::<IpAddr>().is_err())?;
        let service = match target.transport {
            Transport::Udp => "_sip._udp",
            Transport::Tcp => "_sip._tcp",
            Transport::Tls => "_sips._tcp",
        };
        let name = format!("{service}.{}.", name.trim_end_matches('.'));
        let found = timeout(SRV_PATIENCE, self.resolver()?.srv_lookup(name)).await.ok()?.ok()?;
        let records = found.answers().iter().filter_map(|record| if let RData::SRV(own) = &record.data { Some(own) } else { None });
        let mut records: Vec<_> = records.collect();
        records.sort_by_cached_key(|record| rank(record, getrandom::u32().unwrap_or(0)));
        // A target of "." says that there is no such service.
        let hosts = records.iter().filter(|record| !record.target.is_root()).take(ADDRESSES_MAX);
        (!records.is_empty()).then(|| hosts.map(|record| (record.target.to_ascii(), record.port)).collect())
    }

    async fn addresses(&self, target: &Target, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        let Some(resolver) = self.name_server.and_then(|_| self.resolver()) else { return target.egress.resolve(host, port).await };
        let found = resolver.lookup_ip(host).await.map_err(io::Error::other)?;
        Ok(found.iter().filter(|host| target.egress.allows(*host)).map(|host| SocketAddr::new(host, port)).collect())
    }
}

/// Lowest first. Among equal priorities, exponential draws put each record first in proportion to its weight.
fn rank(record: &SRV, random: u32) -> (u16, u64) {
    let draw = -((f64::from(random) + 0.5) / 2_f64.powi(32)).ln();
    (record.priority, (draw / f64::from(record.weight).max(0.01)).to_bits())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn priority_decides_and_weights_share_the_rest() {
        let record = |priority, weight| SRV::new(priority, weight, 5_060, hickory_resolver::proto::rr::Name::root());
        let draws = || (0..100).map(|step| (2 * step + 1) * (u32::MAX / 200));
        let wins =
            |one: SRV, other: SRV| draws().map(|a| draws().filter(|b| rank(&one, a) < rank(&other, *b)).count()).sum::<usize>();
        assert_eq!(wins(record(1, 0), record(2, 100)), 10_000);
        assert!((7_400..7_600).contains(&wins(record(1, 30), record(1, 10))));
    }
}
