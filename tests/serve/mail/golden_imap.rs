//! Every later version goes on from a stored IMAP cursor: `tests/golden/imap-1`.

use super::{Shop, WEI, letter, site};
use crate::serve::workplace::golden::tar;
use crate::support::mail::{MailServers, SUPPORT};
use std::path::Path;

/// Servers whose inbox has the UIDVALIDITY of the recording. Dovecot would take it from the clock.
fn servers() -> MailServers {
    let servers = MailServers::start();
    servers.doveadm(&["mailbox", "update", "-u", SUPPORT, "--uid-validity", "1234567", "INBOX"]);
    servers
}

fn deliver(servers: &MailServers, uid: usize, text: &str, is_seen: bool) {
    servers.put(uid, letter(WEI, text, &[], text).as_bytes(), is_seen);
}

/// Three fetched messages. The third shows that the cursor is stored past the second.
fn record(archive: &Path) {
    let servers = servers();
    let shop = Shop::open(&servers.mailbox("imap.poll_s = 1"));
    for (uid, text) in [(1, "one"), (2, "two"), (3, "three")] {
        deliver(&servers, uid, text, false);
        shop.counted("inbound/stored", uid as u64);
    }
    shop.node.kill();
    tar(&shop.site, "-czf", archive, &["data"]);
}

/// A node that has lost the cursor would fetch the two decoys, and skip the last message because somebody has read it.
fn read_back(archive: &Path) {
    let servers = servers();
    for (uid, text, is_seen) in [(1, "decoy-1", false), (2, "decoy-2", false), (3, "three", false), (4, "four", true)] {
        deliver(&servers, uid, text, is_seen);
        servers.doveadm(&["mailbox", "status", "-u", SUPPORT, "uidnext", "INBOX"]);
    }
    let site = site(&servers.mailbox(""));
    tar(&site, "-xzf", archive, &[]);
    site.ignore_downtime();
    let shop = Shop::of(site);
    shop.counted("inbound/stored", 1);
    let messages = shop.threads().concat();
    let mut texts: Vec<_> = messages.iter().filter_map(|text| text.lines().last()).collect();
    texts.sort_unstable();
    assert_eq!(texts, ["four", "one", "three", "two"]);
}

#[test]
fn this_versions_imap_cursor_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_IMAP").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive);
    read_back(&archive);
}

#[test]
fn the_recorded_imap_cursor_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/imap-1/node.tar.gz"));
}
