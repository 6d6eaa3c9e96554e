//! Three hosts on a switch: a network namespace a node, a bridge between them, and cuts made by the kernel's packet filter.
//!
//! What a relay cannot show: a node's own system says no. A send that is filtered fails with `EPERM`, one that is rejected brings ICMP back, and
//! a pulled cable takes the route away, from people as well. The switch is a namespace too, in which a test runs itself again, so
//! nothing is left on the machine however it ends.

use super::relay::Cut;
use std::net::Ipv4Addr;
use std::process::Command;

/// Set for the run of a test that is at the switch.
const AT_THE_SWITCH: &str = "TIDEGATE_AT_THE_SWITCH";

/// See the module head.
pub struct Hosts(());

/// The namespace of a node.
pub fn name(at: usize) -> String {
    format!("host{at}")
}

/// Its address, of those for documentation (RFC 5737).
pub fn address(at: usize) -> Ipv4Addr {
    Ipv4Addr::new(192, 0, 2, 10 + u8::try_from(at).expect("few"))
}

fn shell(script: &str) {
    let ran = Command::new("sh").args(["-ec", script]).output().expect("a shell");
    assert!(ran.status.success(), "{script}: {}", String::from_utf8_lossy(&ran.stderr));
}

impl Hosts {
    /// The hosts, for the run at the switch. Any other run has that one made, fails with it, and is given nothing.
    pub fn for_this_test() -> Option<Self> {
        if std::env::var_os(AT_THE_SWITCH).is_some() {
            return Some(Self::wired());
        }
        let apart = || {
            let mut command = Command::new("unshare");
            let path = format!("{}:/usr/sbin:/sbin", std::env::var("PATH").unwrap_or_default());
            command.args(["--map-root-user", "--net", "--mount"]).env("PATH", path);
            command
        };
        let tried = apart().args(["sh", "-ec", "ip link add name switch type bridge; nft add table inet cuts"]).output();
        if !tried.as_ref().is_ok_and(|tried| tried.status.success()) {
            println!("SKIPPED: no network namespace with a bridge and nftables can be made: {tried:?}");
            return None;
        }
        let (program, thread) = (std::env::current_exe().expect("a path"), std::thread::current());
        let test = thread.name().expect("a test's thread has its name");
        let ran = apart().arg(program).args(["--exact", test, "--nocapture"]).env(AT_THE_SWITCH, "1").output().expect("it runs");
        let [out, err] = [&ran.stdout, &ran.stderr].map(|said| String::from_utf8_lossy(said));
        assert!(ran.status.success() && out.contains(" 1 passed"), "{out}{err}");
        // Its count would be counted twice.
        out.lines().filter(|line| !line.starts_with("test result")).for_each(|line| println!("{line}"));
        None
    }

    fn wired() -> Self {
        shell("mount -t tmpfs run /run; ip link add name switch type bridge; ip address add 192.0.2.1/24 dev switch");
        shell("ip link set switch up; ip link set lo up");
        for (host, address) in (0..3).map(|at| (name(at), address(at))) {
            shell(&format!(
                "ip netns add {host}; ip link add name {host} type veth peer name cable netns {host}; ip link set {host} master switch up
                 ip -n {host} address add {address}/24 dev cable; ip -n {host} link set cable up; ip -n {host} link set lo up"
            ));
        }
        Self(())
    }

    /// People come by TCP, and still do.
    pub fn cut(&self, cut: Cut) {
        let filter = |at: usize, hook: &str, rule: &str| {
            let chain = format!("chain {hook} {{ type filter hook {hook} priority 0; meta l4proto udp {rule}; }}");
            shell(&format!("ip netns exec {} nft 'table inet cuts {{ {chain}; }}'", name(at)));
        };
        match cut {
            Cut::Off(at) => [Cut::Mute(at), Cut::Deaf(at)].into_iter().for_each(|cut| self.cut(cut)),
            Cut::Mute(at) => filter(at, "output", "drop"),
            Cut::Deaf(at) => filter(at, "input", "drop"),
            Cut::Bridge(one, other) => {
                for (at, from) in [(one, other), (other, one)] {
                    filter(at, "input", &format!("ip saddr {} reject", address(from)));
                }
            }
        }
    }

    /// Nothing reaches a host or leaves it.
    pub fn unplug(&self, at: usize) {
        shell(&format!("ip -n {} link set cable down", name(at)));
    }

    /// Ends every cut.
    pub fn heal(&self) {
        (0..3).map(name).for_each(|host| shell(&format!("ip netns exec {host} nft flush ruleset; ip -n {host} link set cable up")));
    }
}
