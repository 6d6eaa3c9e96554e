//! The process rig: three real nodes behind a network and disks that the test commands, judged by what their clients were told.
//!
//! | file | what it is |
//! |---|---|
//! | `relay.rs` | every datagram between two nodes: cut, lost, doubled, delayed, overtaken, throttled |
//! | `hosts.rs` | in its place, a network namespace a node and the kernel's packet filter |
//! | `people.rs` | customers and agents who keep their own histories |
//! | `checker.rs` | what must hold of those histories; it uses no crate of ours |
//! | `cuts.rs`, `grey.rs`, `slow_links.rs` | one fault at a time, with figures |
//! | `storm.rs` | faults drawn from a seed, then healing |
//!
//! Times are printed and never asserted.

mod checker;
mod cuts;
mod grey;
mod hosts;
mod people;
mod relay;
mod slow_links;
mod storm;

use super::stand::{PRELOADED, Stand};
use crate::support::node::signal;
use hosts::Hosts;
use relay::{Cut, Relay, Weather};
use std::process::Command;
use std::time::Duration;
use tokio::task::block_in_place;

/// Nodes, and what is between them.
struct Rig {
    stand: Stand,
    net: Net,
}

enum Net {
    Relay(Relay),
    Hosts(Hosts),
}

fn is_nightly() -> bool {
    std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1")
}

impl Rig {
    fn new(seed: u64) -> Self {
        Self::with(seed, "", Weather::default())
    }

    /// With more at the top of every configuration, and weather from the first datagram on.
    fn with(seed: u64, settings: &str, weather: Weather) -> Self {
        let (stand, relay) = Stand::prepared(|files, port| {
            let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/serve/cluster/rig/slow_disk.c");
            let built =
                Command::new("cc").args(["-shared", "-fPIC", source, "-o"]).arg(files[0].with_file_name(PRELOADED)).status();
            assert!(built.expect("a C compiler").success());
            let nodes = [0, 1, 2].map(|at| ([127, 0, 0, 1], port + at).into());
            let relay = Relay::between(nodes, seed);
            for file in files {
                std::fs::write(file, format!("{settings}{}", std::fs::read_to_string(file).expect("a configuration")))
                    .expect("written");
            }
            relay.put_into(files, nodes, '"');
            relay.set(weather);
            relay
        });
        Self { stand, net: Net::Relay(relay) }
    }

    fn on(hosts: Hosts) -> Self {
        Self { stand: Stand::on((0..3).map(|at| (hosts::name(at), hosts::address(at))).collect()), net: Net::Hosts(hosts) }
    }

    /// The same weather everywhere; it ends every cut.
    fn set(&self, weather: Weather) {
        let Net::Relay(relay) = &self.net else { panic!("only a relay has weather") };
        relay.set(weather);
    }

    fn set_on(&self, ways: Cut, weather: Weather) {
        let Net::Relay(relay) = &self.net else { panic!("only a relay has weather") };
        relay.change(ways, |old| *old = weather);
    }

    fn cut(&self, cut: Cut) {
        match &self.net {
            Net::Relay(relay) => relay.cut(cut),
            Net::Hosts(hosts) => hosts.cut(cut),
        }
    }

    fn heal(&self) {
        match &self.net {
            Net::Relay(relay) => relay.set(Weather::default()),
            Net::Hosts(hosts) => hosts.heal(),
        }
    }

    /// Who leads, once all nodes serve and each has decided what he had.
    fn converged(&self) -> usize {
        block_in_place(|| {
            let leader = self.stand.leader();
            let applied = self.stand.status(leader)["cell"]["applied"].as_u64();
            for at in 0..3 {
                self.stand.until(at, "it to have everything", |status| status["cell"]["applied"].as_u64() >= applied);
            }
            leader
        })
    }

    /// The addresses of all running nodes, one of them first.
    fn bases(&self, first: usize) -> Vec<String> {
        (first..first + 3).filter_map(|at| Some(self.stand.nodes[at % 3].as_ref()?.base())).collect()
    }

    /// A node's process stands still for a while.
    async fn pause(&self, at: usize, span: Duration) {
        signal("STOP", &self.stand.node(at).pid());
        // Paces: the fault.
        tokio::time::sleep(span).await;
        signal("CONT", &self.stand.node(at).pid());
    }

    /// A node's disk is slow for as long as what is returned lives.
    fn slow_disk(&self, at: usize) -> impl Sized + use<> {
        let flag = self.stand.directory(at).with_extension("slow");
        let (name, dir) = (flag.file_name().expect("a name"), flag.parent().expect("a directory"));
        tempfile::Builder::new().prefix(name).rand_bytes(0).tempfile_in(dir).expect("a flag")
    }
}
