//! The network between three nodes, as a test wants it: a UDP relay with its own weather for each direction.
//!
//! Each node knows each other one under an address of the relay. What `a` sends to its address of `b` reaches `b` from `b`'s address of `a`,
//! so answers find their way back without a table. The fate of the n-th datagram of a direction follows from the seed; which datagram
//! that is does not. It needs no privilege, and refuses to know QUIC.

use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};
use tidegate_journal::rng::SplitMix64;

/// Datagrams under way in one direction; more are dropped, as by a full switch.
const UNDER_WAY_MAX: usize = 512;

/// What happens to the datagrams of one direction. The default: nothing.
#[derive(Debug, Clone, Copy, Default)]
pub struct Weather {
    pub lost_percent: u64,
    pub doubled_percent: u64,
    pub delay_us: u64,
    /// Each is later by up to so much more, and overtaken meanwhile.
    pub jitter_us: u64,
    pub bytes_per_second: Option<u64>,
}

/// Which directions carry nothing.
#[derive(Debug, Clone, Copy)]
pub enum Cut {
    /// To and from a node.
    Off(usize),
    /// From it.
    Mute(usize),
    /// To it.
    Deaf(usize),
    /// Between two; the third reaches both.
    Bridge(usize, usize),
}

/// See the module head. Its threads end with it.
pub struct Relay {
    ways: BTreeMap<(usize, usize), Way>,
}

struct Way {
    inlet: UdpSocket,
    weather: Arc<Mutex<Weather>>,
    most_bytes: Arc<AtomicUsize>,
}

/// Every direction: from whom, to whom.
pub fn pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..3).flat_map(|from| [(from, (from + 1) % 3), (from, (from + 2) % 3)])
}

impl Relay {
    pub fn between(nodes: [SocketAddr; 3], seed: u64) -> Self {
        let way =
            || Way { inlet: UdpSocket::bind("127.0.0.1:0").expect("a port"), weather: Arc::default(), most_bytes: Arc::default() };
        let bound = |pair| (pair, way());
        let ways: BTreeMap<_, _> = pairs().map(bound).collect();
        let mut seeds = SplitMix64::new(seed);
        for (from, to) in pairs() {
            let [inlet, outlet] = [(from, to), (to, from)].map(|pair| ways[&pair].inlet.try_clone().expect("a socket"));
            let (weather, random) = (Arc::downgrade(&ways[&(from, to)].weather), SplitMix64::new(seeds.next_u64()));
            let most_bytes = Arc::clone(&ways[&(from, to)].most_bytes);
            std::thread::spawn(move || carry(&inlet, (&outlet, nodes[to]), &weather, &most_bytes, random));
        }
        Self { ways }
    }

    /// Where one node finds another.
    pub fn address(&self, from: usize, to: usize) -> SocketAddr {
        self.ways[&(from, to)].inlet.local_addr().expect("an address")
    }

    /// Has each configuration name the other nodes by the relay's addresses.
    pub fn put_into(&self, files: &[PathBuf], nodes: [SocketAddr; 3], quote: char) {
        for (from, to) in pairs() {
            let text = std::fs::read_to_string(&files[from]).expect("a configuration");
            let [real, relayed] = [nodes[to], self.address(from, to)].map(|address| format!("address = {quote}{address}{quote}"));
            assert!(text.contains(&real), "{text}");
            std::fs::write(&files[from], text.replace(&real, &relayed)).expect("written");
        }
    }

    /// The most bytes that were under way at once in one direction.
    pub fn most_bytes(&self, from: usize, to: usize) -> usize {
        self.ways[&(from, to)].most_bytes.load(Relaxed)
    }

    /// The same weather everywhere; it ends every cut.
    pub fn set(&self, weather: Weather) {
        self.ways.values().for_each(|way| *way.weather.lock().expect("whole") = weather);
    }

    pub fn cut(&self, cut: Cut) {
        self.change(cut, |weather| weather.lost_percent = 100);
    }

    /// Changes the weather of the directions that a cut names.
    pub fn change(&self, cut: Cut, change: impl Fn(&mut Weather)) {
        let is_cut = |(from, to): &(usize, usize)| match cut {
            Cut::Off(node) => node == *from || node == *to,
            Cut::Mute(node) => node == *from,
            Cut::Deaf(node) => node == *to,
            Cut::Bridge(one, other) => [(one, other), (other, one)].contains(&(*from, *to)),
        };
        pairs().filter(is_cut).for_each(|pair| change(&mut self.ways[&pair].weather.lock().expect("whole")));
    }
}

fn carry(
    inlet: &UdpSocket,
    (outlet, to): (&UdpSocket, SocketAddr),
    weather: &Weak<Mutex<Weather>>,
    most_bytes: &AtomicUsize,
    mut random: SplitMix64,
) {
    let mut under_way: BTreeMap<(Instant, u64), Vec<u8>> = BTreeMap::new();
    let (mut buffer, mut line_free, mut count) = (vec![0; 1 << 16], Instant::now(), 0);
    while let Some(weather) = weather.upgrade() {
        let patience = Duration::from_millis(if under_way.is_empty() { 100 } else { 1 });
        inlet.set_read_timeout(Some(patience)).expect("a time limit");
        let (came, now) = (inlet.recv(&mut buffer), Instant::now());
        let weather = *weather.lock().expect("whole");
        if let Ok(bytes) = came
            && random.below(100) >= weather.lost_percent
            && under_way.len() < UNDER_WAY_MAX
        {
            let sent_at = |rate| line_free.max(now) + Duration::from_micros(bytes as u64 * 1_000_000 / rate);
            line_free = weather.bytes_per_second.map_or(now, sent_at);
            for _ in 0..=u8::from(random.below(100) < weather.doubled_percent) {
                count += 1;
                let late = Duration::from_micros(weather.delay_us + random.below(weather.jitter_us + 1));
                under_way.insert((line_free + late, count), buffer[..bytes].to_vec());
            }
        }
        most_bytes.fetch_max(under_way.values().map(Vec::len).sum(), Relaxed);
        while let Some(due) = under_way.first_entry().filter(|first| first.key().0 <= now) {
            // Its node may be dead.
            let _sent = outlet.send_to(&due.remove(), to);
        }
    }
}
