//! The contents of the data directory, by the checks of a start, through handles that cannot write.

use super::finding::{Finding, Topic};
use super::installation::Installation;
use super::{clock, tail};
use crate::config::Membership;
use crate::data_dir::{self, inventory, keys};
use crate::server::provision::seeds;
use crate::system::wall_ms;
use crate::{backup, cluster};
use anyhow::{Context, ensure};
use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;
use tidegate_journal::{RealDisk, Standing};
use tidegate_model::{CellId, NodeId, Seq};
use tidegate_replica::{OpenError, Stopped};
use tidegate_router::audit::{self, Audit, AuditError};
use tidegate_router::auth::Tokens;
use tidegate_router::cluster::check_placement;
use tidegate_router::events::EventsError;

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
        inventory::check_readable(dir)?;
        backup::refuse_unfinished(dir)?;
        cluster::find_log(dir, is_member)?;
        if inventory::accepts_loss(dir) {
            findings.push(topic.warning(
                "the next start goes on without any data that is missing",
                "remove the file accept-loss unless you mean that",
            ));
            inventory::check_log(dir, is_member)?;
        } else {
            inventory::check(dir, is_member)?;
        }
        // Where there is no secret, a start draws one.
        check_security(node, &node.secret()?.unwrap_or(crate::system::random()?.to_vec()))?;
        for cell in data_dir::all(dir) {
            let home = data_dir::of(dir, cell);
            let keys = keys::check(&home, is_member, inventory::accepts_loss(dir))?;
            findings.extend(keys.iter().map(|damage| topic.warning(damage, RESTORE)));
            findings.extend(damaged_events(topic, &home.join("events"))?);
        }
        findings.extend(inventory::losses(dir).with_context(unreadable)?.iter().map(|loss| topic.warning(loss, RESTORE)));
    }
    if let Some(own) = &node.checked.cluster {
        findings.extend(placement(topic, node, own)?);
    }
    if node.segments().next().is_none() && !node.log().join("watermark").exists() {
        if !is_member {
            check_events(node)?;
        }
        findings.push(topic.ok("there is no log yet, so the node starts empty"));
        return Ok(());
    }
    let disk = RealDisk::beside(node.log()).with_context(unreadable)?;
    let recovery = Standing::of(&disk)?.recovery;
    match &node.checked.cluster {
        Some(own) => check_owner(node, own.me)?,
        None if recovery.is_whole() => check_events(node)?,
        None => {}
    }
    let damage = || format!("the log has damaged or missing parts: {}", recovery.to_string().replace("; ", ", "));
    findings.push(match (recovery.is_whole(), is_member) {
        (true, _) if node.is_running => {
            topic.ok("a node is running on this log; the log's format is known, and its newest segment is intact")
        }
        (true, _) => topic.ok("the log's format is known, and its newest segment is intact"),
        (false, true) => topic.warning(damage(), "check the disk, and let the other nodes refill the log"),
        (false, false) => topic.failed(damage(), RESTORE),
    });
    findings.push(topic.not_checked(
        "the log was not replayed, and snapshots, attachments and the state of webhooks and accounts were not read",
        "read the node's messages when it starts",
    ));
    // A cluster's entries can only be found by reading its whole log.
    let entry_ms = (!is_member)
        .then(|| tail::last(&node.log(), |_, _| ()).ok()?)
        .flatten()
        .filter(|(seq, _)| *seq > Seq(0))
        .map(|(_, at)| at.0);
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

/// Reads the whole log, as a start does. A running node has done so, and may remove segments meanwhile.
fn check_owner(node: &Installation, expected: NodeId) -> anyhow::Result<()> {
    if !node.is_running
        && let Some(log) = Stopped::open(RealDisk::beside(node.log())?)?
    {
        ensure!(log.node() == expected, OpenError::OtherNode { found: log.node(), expected });
    }
    Ok(())
}

fn placement(topic: &Topic, node: &Installation, own: &Membership) -> anyhow::Result<Option<Finding>> {
    let cells: Vec<_> =
        (1..=own.cells).map(|cell| seeds(&node.checked, CellId(cell)).iter().map(|tenant| tenant.id).collect()).collect();
    let asks = !check_placement(node.checked.data_dir.join("placement"), &cells)? && own.nodes.len() > 1;
    Ok(asks.then(|| {
        topic.not_checked(
            "the start waits until a majority agrees on the cells of new tenants",
            "start the other nodes with the same tenants",
        )
    }))
}

fn damaged_events(topic: &Topic, dir: &Path) -> anyhow::Result<Option<Finding>> {
    let recovery = tail::read(dir, |_, _| ()).with_context(|| format!("{} cannot be read", dir.display()))?;
    let detail = format!("{} is damaged: readers of events may meet a gap", dir.display());
    Ok(recovery.is_some_and(|found| !found.is_whole()).then(|| topic.warning(detail, RESTORE)))
}

/// The events come first, because a running node adds to both.
fn check_events(node: &Installation) -> anyhow::Result<()> {
    let (path, mut known) = (node.checked.data_dir.join("events"), Seq(0));
    tail::read(&path, |index, _| known = Seq(index)).with_context(|| path.display().to_string())?;
    match tail::last(&node.log(), |_, _| ())? {
        Some((last, _)) if known > last => Err(EventsError::Ahead { known, last }).context(path.display().to_string()),
        _ => Ok(()),
    }
}
