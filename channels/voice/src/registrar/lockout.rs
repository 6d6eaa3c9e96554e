//! Slows the guessing of phones' passwords. Failures count by source address, so nobody elsewhere can lock a phone out.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};

const WINDOW_S: u64 = 300;
const FAILURES_MAX: u32 = 5;
/// Usernames with failures, after which a source may try no other.
const USERS_MAX: usize = 100;
const SOURCES_MAX: usize = 4_096;

#[derive(Default)]
pub(super) struct Lockout(Mutex<HashMap<IpAddr, Source>>);

#[derive(Default)]
struct Source {
    /// By the hash of the username: its failures, and the time of the last one.
    users: HashMap<blake3::Hash, (u32, u64)>,
    last_s: u64,
}

/// One subscriber has a whole IPv6 /64.
fn source(host: IpAddr) -> IpAddr {
    match host {
        IpAddr::V4(_) => host,
        IpAddr::V6(host) => Ipv6Addr::from_bits(host.to_bits() >> 64 << 64).into(),
    }
}

impl Lockout {
    /// A phone that `is_registered` is not locked out by what its neighbours try with other names.
    pub(super) fn is_locked(&self, host: IpAddr, user: &str, is_registered: bool, now_s: u64) -> bool {
        self.0.lock().get_mut(&source(host)).is_some_and(|Source { users, .. }| {
            users.retain(|_, (_, at_s)| now_s.abs_diff(*at_s) < WINDOW_S);
            let failures = users.get(&blake3::hash(user.as_bytes())).map_or(0, |(failures, _)| *failures);
            failures >= FAILURES_MAX || users.len() >= USERS_MAX && !is_registered
        })
    }

    /// A success clears nothing, because another tenant may have a phone of the same name.
    pub(super) fn failed(&self, host: IpAddr, user: &str, now_s: u64) {
        let mut all = self.0.lock();
        if all.len() >= SOURCES_MAX
            && !all.contains_key(&source(host))
            && let Some(oldest) = all.iter().min_by_key(|(_, own)| own.last_s).map(|(host, _)| *host)
        {
            all.remove(&oldest);
        }
        let own = all.entry(source(host)).or_default();
        let entry = own.users.entry(blake3::hash(user.as_bytes())).or_default();
        (*entry, own.last_s) = ((entry.0 + 1, now_s), now_s);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_ends_and_spares_registered_neighbours() {
        let (lockout, host) = (Lockout::default(), IpAddr::from([192, 0, 2, 1]));
        (0..FAILURES_MAX).for_each(|_| lockout.failed(host, "ann", 0));
        assert!(lockout.is_locked(host, "ann", true, 1) && !lockout.is_locked(host, "bo", false, 1));
        (1..USERS_MAX).for_each(|user| lockout.failed(host, &user.to_string(), 0));
        assert!(lockout.is_locked(host, "bo", false, 1) && !lockout.is_locked(host, "bo", true, 1));
        assert!(!lockout.is_locked(host, "ann", false, WINDOW_S));
    }

    #[test]
    fn a_full_table_forgets_its_oldest_source() {
        let (lockout, host) = (Lockout::default(), |n: u64| IpAddr::from((n as u32).to_be_bytes()));
        (0..=SOURCES_MAX as u64).for_each(|n| lockout.failed(host(n), "ann", n));
        let all = lockout.0.lock();
        assert!(all.len() == SOURCES_MAX && !all.contains_key(&host(0)));
    }
}
