//! Checks before a drill that this machine has the open files and ports for it, so that its own limits are not blamed on the node.

use crate::{Channel, Error, Script, Target, Widget};
use rustix::process::{Resource, getrlimit};

/// Redials and a slow node keep more customers connected than the simulator sees.
const MARGIN: f64 = 2.0;
/// Calls that the phones' 6,384 audio ports carry: each call has two legs with two ports.
const CALLS_MAX: u64 = 1_596;
/// How long Linux keeps the port of a closed connection. It reuses those on loopback at once.
const TIME_WAIT_S: f64 = 60.0;
/// How long a browser keeps the connection that loaded its page.
const KEEP_ALIVE_S: f64 = 30.0;

/// Checks a script against this process's open-file limit and this machine's ports.
///
/// # Errors
/// Which limit is too low, and how to raise it.
pub fn check_limits(script: &Script, target: &Target) -> Result<(), Error> {
    let range = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let ends: Vec<u64> = range.split_whitespace().filter_map(|end| end.parse().ok()).collect();
    let ports = if let [first, last] = ends[..] { last.saturating_sub(first) + 1 } else { u64::MAX };
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    check(
        script,
        files,
        ports.saturating_mul(target.nodes.len() as u64),
        target.nodes.iter().all(|node| node.smtp.ip().is_loopback()),
    )
}

fn check(script: &Script, files_max: u64, ports_max: u64, is_loopback: bool) -> Result<(), Error> {
    let (open, shards) = (script.open_max as f64 * MARGIN, script.options.shard.1 as f64);
    let share = |channel| if script.plays(channel) { script.options.mix.share(channel) } else { 0.0 };
    let desks = if script.is_first_shard() { script.agents() as u64 } else { 0 };
    let rush = script.options.rush as f64;
    let loaded = (script.open_max as f64).min(script.peak_per_s() * KEEP_ALIVE_S) * share(Channel::Web) + rush;
    let web = open * share(Channel::Web) + rush + if script.options.widget == Widget::None { 0.0 } else { loaded };
    let (sockets, calls) = ((web / shards) as u64 + desks, (open * share(Channel::Voice)) as u64);
    // A chat opens two connections, an e-mail or a call one.
    let per_s = script.peak_per_s() * (2.0 * share(Channel::Web) / shards + share(Channel::Email) + share(Channel::Voice));
    let closing = if is_loopback { 0.0 } else { per_s * TIME_WAIT_S.min(script.length().as_secs_f64()) };
    let (files, ports) = (sockets + 4 * calls + 128, sockets + closing as u64);
    let problem = if files > files_max {
        format!("the drill needs about {files} open files, but the limit is {files_max}; raise ulimit -Hn")
    } else if ports > ports_max {
        format!("the drill needs about {ports} local ports, but has {ports_max}; widen net.ipv4.ip_local_port_range")
    } else if calls > CALLS_MAX {
        format!("the drill needs about {calls} calls at once, but carries {CALLS_MAX}; give voice a smaller share in --channels")
    } else {
        return Ok(());
    };
    Err(Error::Input(format!("{problem}; or lower --scale, or use --shard")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_is_named_and_shards_need_less() {
        let mut script = crate::script::tests::double_11(1.0).expect("a script");
        let problem =
            |script: &Script, files, ports, is_loopback| check(script, files, ports, is_loopback).err().map(|e| e.to_string());
        assert_eq!(problem(&script, 65_536, 28_000, true), None);
        assert!(problem(&script, 256, 28_000, true).is_some_and(|text| text.contains("ulimit")));
        assert!(problem(&script, 65_536, 28_000, false).is_some_and(|text| text.contains("ip_local_port_range")));
        script.options.shard = (2, 4);
        assert_eq!(problem(&script, 65_536, 28_000, false), None);
        script.options.rush = 200_000;
        assert!(problem(&script, 65_536, 28_000, true).is_some_and(|text| text.contains("ulimit")));
    }
}
