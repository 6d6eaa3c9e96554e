//! The contents of the data directory, by the checks of a start, through handles that cannot write.

use super::clock;
use super::finding::{Finding, Topic};
use super::installation::Installation;
use crate::data_dir::inventory;
use crate::system::wall_ms;
use crate::{backup, cluster};
use anyhow::Context;
use std::sync::Arc;
use std::time::UNIX_EPOCH;
use tidegate_journal::{Journal, OnDamage, Options, Position, RealDisk, ScanStep, Standing, Verify};
use tidegate_model::codec;
use tidegate_router::audit::{self, Audit, AuditError};
use tidegate_router::auth::Tokens;

const RESTORE: &str = "restore it from a backup";

pub(super) fn check(topic: &Topic, node: &Installation) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Err(error) = read(topic, node, &mut findings) {
        findings.push(topic.failed(error, "check data_dir, the user and the release, or restore a backup"));
    }
    findings
}

fn read(topic: &Topic, node: &Installation, findings: &mut Vec<Finding>) -> anyhow::Result<()> {
    let (dir, is_member) = (&node.checked.data_dir, node.checked.cluster.is_some());
    let unreadable = || format!("{} cannot be read", dir.display());
    if dir.try_exists().with_context(unreadable)? {
        backup::refuse_unfinished(dir)?;
        cluster::find_log(dir, is_member)?;
        if inventory::accepts_loss(dir) {
            findings.push(topic.warning(
                "the next start goes on without any data that is missing",
                "remove the file accept-loss unless you mean that",
            ));
        } else {
            inventory::check(dir, is_member)?;
        }
        node.secret()?.map_or(Ok(()), |secret| check_security(node, &secret))?;
        findings.extend(inventory::losses(dir).with_context(unreadable)?.iter().map(|loss| topic.warning(loss, RESTORE)));
    }
    if node.segments().next().is_none() && !node.log().join("watermark").exists() {
        findings.push(topic.ok("there is no log yet, so the node starts empty"));
        return Ok(());
    }
    let disk = RealDisk::beside(node.log()).with_context(unreadable)?;
    let recovery = Standing::of(&disk)?.recovery;
    let damage = || format!("the log has damaged or missing parts: {}", recovery.to_string().replace("; ", ", "));
    findings.push(match (recovery.is_whole(), is_member) {
        (true, _) if node.is_running => {
            topic.ok("a node is running on this log; the log's format is known, and its newest segment is intact")
        }
        (true, _) => topic.ok("the log's format is known, and its newest segment is intact"),
        (false, true) => topic.warning(damage(), "check the disk, and let the other nodes refill the log"),
        (false, false) => topic.failed(damage(), RESTORE),
    });
    // A cluster's entries can only be found by reading its whole log.
    let entry_ms = (!is_member).then(|| last_entry_ms(disk, recovery.end.segment)).flatten();
    let file_ms = || {
        let modified = node.segments().filter_map(|file| file.metadata().ok()?.modified().ok()).max()?;
        Some(modified.duration_since(UNIX_EPOCH).ok()?.as_millis() as u64)
    };
    findings.extend(entry_ms.or_else(file_ms).map(|written_ms| clock::against_log(written_ms, node)));
    Ok(())
}

fn check_security(node: &Installation, secret: &[u8]) -> anyhow::Result<()> {
    let dir = &node.checked.data_dir;
    Tokens::in_directory(Arc::new(RealDisk::beside(dir)?), &dir.join("tokens.json"), secret, wall_ms).context("API tokens")?;
    let path = dir.join("audit");
    // Its other errors are repairs that a start would make. A running node may be in the middle of a line.
    if !node.is_running
        && let Ok(disk) = RealDisk::beside(&path)
        && let Err(error @ AuditError::Broken { .. }) = Audit::in_directory(Arc::new(disk), &path, audit::key(secret), wall_ms)
    {
        return Err(error).context("token.key (in a cluster, secret_file) may not be the one that wrote the audit log");
    }
    Ok(())
}

fn last_entry_ms(disk: RealDisk, newest: u32) -> Option<u64> {
    let (journal, _) =
        Journal::open(disk, Options { on_damage: OnDamage::ReadOnly, verify: Verify::Tail, ..Options::default() }).ok()?;
    let (mut scan, mut last) = (journal.scan(Position { segment: newest, offset: 0 }), None);
    while let Ok(Some(ScanStep::Entry(entry))) = scan.step() {
        last = codec::stamped(entry.payload).map(|(_, time)| time.0).or(last);
    }
    last
}
