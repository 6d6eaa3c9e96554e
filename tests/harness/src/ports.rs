//! Leases of loopback ports, for servers that cannot choose their own or that must come back at the same address.
//!
//! The range is cut into blocks. A process owns a block while it holds a UDP socket on the block's first port, so a lease is
//! exclusive between processes and users, needs no file, and ends with its process. `tests/helm/check.py` follows the same rule.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

/// Above the ports that `demo` and `drill` choose, and below those for audio and those that the system hands out.
const RANGE: Range<u16> = 10_000..16_384;
const BLOCK: u16 = 16;

static LEASES: Mutex<Leases> = Mutex::new(Leases::new());

struct Leases {
    locks: Vec<UdpSocket>,
    /// What is left of the newest block.
    unused: Range<u16>,
}

impl Leases {
    const fn new() -> Self {
        Self { locks: Vec::new(), unused: 0..0 }
    }

    fn take(&mut self, count: u16) -> u16 {
        assert!(count < BLOCK, "a lease has at most {} ports", BLOCK - 1);
        if self.unused.len() < count.into() {
            // Processes start in different places, so that a block rests between two owners.
            let blocks = RANGE.step_by(BLOCK.into());
            let mut in_turn = blocks.clone().cycle().skip(std::process::id() as usize % blocks.len()).take(blocks.len());
            let (first, lock) = in_turn.find_map(|first| Some((first, lock(first)?))).expect("a free block of ports");
            self.locks.push(lock);
            self.unused = first + 1..first + BLOCK;
        }
        self.unused.start += count;
        self.unused.start - count
    }
}

/// Takes a block, unless it is leased or some other program uses one of its ports.
fn lock(first: u16) -> Option<UdpSocket> {
    let lock = UdpSocket::bind((Ipv4Addr::LOCALHOST, first)).ok()?;
    let is_free =
        |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok() && UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    (first + 1..first + BLOCK).all(is_free).then_some(lock)
}

/// The first of `count` consecutive ports, for TCP and UDP, that belong to this process until it ends.
pub fn lease_ports(count: u16) -> u16 {
    LEASES.lock().unwrap_or_else(PoisonError::into_inner).take(count)
}

/// `127.0.0.1:PORT` with a leased port.
pub fn lease_address() -> String {
    format!("127.0.0.1:{}", lease_ports(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Both owners start at the same block and bind none of their ports, so only the lock keeps them apart.
    #[test]
    fn two_owners_never_get_the_same_port() {
        let mut owners = [Leases::new(), Leases::new()];
        let mut seen = std::collections::BTreeSet::new();
        for count in [1, 4, 10, 15, 1, 5, 10] {
            for owner in &mut owners {
                let first = owner.take(count);
                assert!((first..first + count).all(|port| RANGE.contains(&port) && port % BLOCK != 0 && seen.insert(port)));
            }
        }
    }

    #[test]
    fn a_block_with_a_port_in_use_is_passed_over() {
        let mut owner = Leases::new();
        let port = owner.take(1);
        let _left_behind = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("a leased port is free");
        drop(owner);
        assert!(lock(port - 1).is_none());
    }
}
