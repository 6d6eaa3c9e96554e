//! How fast the API may be used: by token, by address, and by failed authentications of an address.
//!
//! Token buckets (`tidegate_model::bucket`) in tables of bounded size; a full bucket is as good as none and is swept away. A
//! valid token is never refused for the failures of its address: many clients may share one, and tokens
//! of 256 bits are not guessed. IPv6 counts by /64. The listener resolves trusted proxies. It refuses to know what was asked.

use crate::error::Error;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::hash::Hash;
use std::net::IpAddr;
use tidegate_model::TenantId;
use tidegate_model::bucket::Bucket;
use tidegate_model::time::{Millis, Timestamp};
use tokio::time::Instant;

/// Addresses and holders whose rate is known at once.
pub const RATED_MAX: usize = 65_536;

/// A rate: so many a second, so many at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// Tokens that come back each second.
    pub per_second: u32,
    /// Tokens that may be taken at once.
    pub burst: u32,
}

/// The rates of an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateLimits {
    /// Requests with one administration token.
    pub token: Rate,
    /// Requests from one address.
    pub address: Rate,
    /// Failed authentications from one address.
    pub failures: Rate,
}

impl Default for RateLimits {
    fn default() -> Self {
        Self {
            token: Rate { per_second: 2_000, burst: 4_000 },
            address: Rate { per_second: 4_000, burst: 8_000 },
            failures: Rate { per_second: 1, burst: 20 },
        }
    }
}

struct Keyed<K> {
    rate: Rate,
    buckets: Mutex<HashMap<K, Bucket>>,
}

impl<K: Hash + Eq> Keyed<K> {
    fn new(rate: Rate) -> Self {
        Self { rate, buckets: Mutex::default() }
    }

    /// Takes one; what is left.
    fn take(&self, key: K, now: Timestamp) -> Result<u64, Millis> {
        let mut buckets = self.buckets.lock();
        if buckets.len() >= RATED_MAX && !buckets.contains_key(&key) {
            buckets.retain(|_, bucket| !bucket.is_full(now));
            if buckets.len() >= RATED_MAX {
                return Err(Millis(1_000));
            }
        }
        let bucket = buckets.entry(key).or_insert_with(|| Bucket::new(self.rate.per_second, self.rate.burst, now));
        bucket.take(now).map(|()| bucket.left())
    }

    fn len(&self) -> u64 {
        self.buckets.lock().len() as u64
    }
}

/// The buckets of an API.
pub struct Rates {
    /// The limits in force.
    pub limits: RateLimits,
    started: Instant,
    tokens: Keyed<(Option<TenantId>, String)>,
    addresses: Keyed<IpAddr>,
    failures: Keyed<IpAddr>,
    /// Passwords that were tried: from one address, for one login from one address, and for one login from anywhere.
    sign_ins: (Keyed<Option<IpAddr>>, Keyed<Guesser>, Keyed<String>),
    /// Passwords that were chosen, by tenant and login.
    new_passwords: Keyed<(Option<u32>, String)>,
    /// Requests to reset a password: from one address, and for one login or e-mail address.
    resets: (Keyed<Option<IpAddr>>, Keyed<String>),
}

type Guesser = (String, Option<IpAddr>);

/// The buckets of logins refill so many times slower than their rate says.
const SLOWER: u64 = 30;
/// The same for the resets of one login: one in ten minutes.
const RESETS_SLOWER: u64 = 600;

impl Rates {
    /// Counters at zero.
    pub fn new(limits: RateLimits) -> Self {
        Self {
            limits,
            started: Instant::now(),
            tokens: Keyed::new(limits.token),
            addresses: Keyed::new(limits.address),
            failures: Keyed::new(limits.failures),
            sign_ins: (
                Keyed::new(Rate { per_second: 5, burst: 200 }),
                Keyed::new(Rate { per_second: 1, burst: 5 }),
                Keyed::new(Rate { per_second: 5, burst: 50 }),
            ),
            new_passwords: Keyed::new(Rate { per_second: 1, burst: 10 }),
            resets: (Keyed::new(Rate { per_second: 1, burst: 20 }), Keyed::new(Rate { per_second: 1, burst: 3 })),
        }
    }

    fn now(&self) -> Timestamp {
        Timestamp(u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX))
    }

    /// A request from an address.
    pub fn address(&self, address: IpAddr) -> Result<u64, Error> {
        self.addresses.take(counted(address), self.now()).map_err(|span| Error::RateLimited("requests from this address", span))
    }

    /// A request of a token's holder.
    pub fn token(&self, tenant: Option<TenantId>, holder: String) -> Result<u64, Error> {
        self.tokens.take((tenant, holder), self.now()).map_err(|span| Error::RateLimited("requests with this token", span))
    }

    /// A failed authentication from an address.
    pub fn failure(&self, address: IpAddr) -> Result<u64, Error> {
        self.failures
            .take(counted(address), self.now())
            .map_err(|span| Error::RateLimited("failed authentications from this address", span))
    }

    /// A password is about to be checked. One address cannot use up a login's attempts, so it locks nobody else out.
    pub fn sign_in(&self, login: &str, address: Option<IpAddr>) -> Result<(), Error> {
        let ((addresses, guessers, logins), address, now) = (&self.sign_ins, address.map(counted), self.now());
        addresses.take(address, now).map_err(|span| Error::RateLimited("sign-ins from this address", span))?;
        let slow = Timestamp(now.0 / SLOWER);
        let taken = guessers.take((login.to_owned(), address), slow).and_then(|_| logins.take(login.to_owned(), slow));
        taken.map(drop).map_err(|span| Error::RateLimited("wrong passwords for this login", Millis(span.0 * SLOWER)))
    }

    /// A password is about to be set. Setting one also shows whether the login has it in another tenant, so it is limited like a guess.
    pub(crate) fn new_password(&self, login: &str, tenant: Option<u32>) -> Result<(), Error> {
        let taken = self.new_passwords.take((tenant, login.to_owned()), Timestamp(self.now().0 / SLOWER));
        taken.map(drop).map_err(|span| Error::RateLimited("new passwords for this login", Millis(span.0 * SLOWER)))
    }

    /// Somebody asks for a password reset. It counts alike whether or not `name` is a user's.
    pub fn reset(&self, name: &str, address: Option<IpAddr>) -> Result<(), Error> {
        let ((addresses, names), now) = (&self.resets, self.now());
        let taken = addresses.take(address.map(counted), Timestamp(now.0 / SLOWER));
        taken.map_err(|span| Error::RateLimited("password resets from this address", Millis(span.0 * SLOWER)))?;
        let taken = names.take(name.to_owned(), Timestamp(now.0 / RESETS_SLOWER));
        taken.map(drop).map_err(|span| Error::RateLimited("password resets for this login", Millis(span.0 * RESETS_SLOWER)))
    }

    /// The password was right, so this attempt does not count. Earlier ones still do: they may have been guesses at the login's
    /// password in another tenant.
    pub fn refund(&self, login: &str, address: Option<IpAddr>) {
        self.sign_ins.1.buckets.lock().entry((login.to_owned(), address.map(counted))).and_modify(Bucket::refund);
        self.sign_ins.2.buckets.lock().entry(login.to_owned()).and_modify(Bucket::refund);
    }

    /// Keys held in the largest of the tables.
    pub fn tracked(&self) -> u64 {
        self.tokens.len().max(self.addresses.len()).max(self.failures.len()).max(self.sign_ins.1.len())
    }
}

fn counted(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(v6) => match v6.to_ipv4_mapped() {
            Some(v4) => IpAddr::V4(v4),
            None => IpAddr::V6((v6.to_bits() & !u128::from(u64::MAX)).into()),
        },
        v4 @ IpAddr::V4(_) => v4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_has_its_own_rate_and_the_table_is_bounded() {
        let keyed = Keyed::new(Rate { per_second: 1, burst: 2 });
        assert_eq!((keyed.take(1, Timestamp(0)), keyed.take(1, Timestamp(0))), (Ok(1), Ok(0)));
        assert_eq!((keyed.take(1, Timestamp(0)), keyed.take(2, Timestamp(0))), (Err(Millis(1_000)), Ok(1)));
        for key in 3..=RATED_MAX {
            assert!(keyed.take(key, Timestamp(0)).is_ok(), "{key}");
        }
        assert_eq!(keyed.take(0, Timestamp(0)), Err(Millis(1_000)), "one above: nobody is forgotten early");
        assert!(keyed.take(0, Timestamp(2_000)).is_ok(), "full buckets are swept");
        assert!(keyed.len() < RATED_MAX as u64);
    }

    #[test]
    fn addresses_count_by_network() {
        let ip = |text: &str| text.parse::<IpAddr>().map(counted).expect("an address");
        assert_eq!(ip("2001:db8:1:2:3::4"), ip("2001:db8:1:2:ffff::1"));
        assert_ne!(ip("2001:db8:1:2::4"), ip("2001:db8:1:3::4"));
        assert_eq!(ip("::ffff:192.0.2.1"), ip("192.0.2.1"));
    }
}
