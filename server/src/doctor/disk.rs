//! The file system under the data directory: permissions, free space, flushing, and whether it outlasts a restart.

use super::finding::{Finding, Topic};
use super::installation::Installation;
use crate::data_dir::{self, inventory};
use crate::file_room::Outlook;
use anyhow::Context;
use rustix::fs::{Access, access};
use rustix::io::Errno;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};
use tidegate_voice::Voice;

/// Levels that are searched for files of another user. Attachments are too many.
const DEPTH: usize = 4;
const SPARE_BYTES: u64 = 1 << 30;
/// A new cell's first key file, its index and an empty history.
const NEW_CELL_BYTES: u64 = 4 << 20;
const NEW_CELL_INODES: u64 = 40;
/// For the next segments and snapshot, and files that are being replaced.
const INODES_MIN: u64 = 8;
const SPARE_INODES: u64 = 10_000;
const FLUSHES: usize = 5;
/// Admission control acts when inputs wait twice as long.
const FLUSH_SLOW: Duration = Duration::from_millis(50);
/// Linux's numbers for tmpfs, ramfs and overlayfs.
const VOLATILE: [u32; 3] = [0x0102_1994, 0x8584_58f6, 0x794c_7630];
/// Those for NFS, CIFS, SMB2, 9P and FUSE.
const REMOTE: [u32; 5] = [0x6969, 0xff53_4d42, 0xfe53_4d42, 0x0102_1997, 0x6573_5546];

pub(super) fn check(node: &Installation) -> Vec<Finding> {
    let dir = node.checked.data_dir.as_path();
    // A start creates the directory with its parents.
    let nearest = dir.ancestors().find(|path| path.symlink_metadata().is_ok()).unwrap_or(Path::new("."));
    [permissions(dir, nearest), space(node, nearest), flush(nearest), file_system(nearest)]
        .into_iter()
        .chain(inodes(node, nearest))
        .collect()
}

/// The room of each tenant that records calls or takes voicemail.
pub(super) fn recordings(node: &Installation) -> Vec<Finding> {
    let lines = node.accounts.of::<Voice>();
    let tenants: BTreeSet<_> = lines.iter().filter(|(_, line)| line.stores_audio()).map(|(account, _)| account.tenant).collect();
    if tenants.is_empty() {
        return Vec::new();
    }
    let measurement = node.file_room.measure();
    let findings = tenants.into_iter().map(|tenant| {
        let topic = Topic::new("disk", format!("recordings/{}", tenant.0));
        let outlook = node.file_room.outlook(tenant, &measurement);
        if outlook.is_short() { topic.warning(outlook, Outlook::REMEDY) } else { topic.ok(outlook) }
    });
    findings.collect()
}

fn permissions(dir: &Path, nearest: &Path) -> Finding {
    let (topic, shown) = (Topic::new("disk", "permissions"), dir.display());
    let usable = access(nearest.join("."), Access::WRITE_OK | Access::EXEC_OK)
        .with_context(|| format!("{} cannot be written", nearest.display()));
    let needed = usable.and_then(|()| check_contents(dir, DEPTH, inventory::is_needed));
    let report = if needed.is_ok() { Topic::warning } else { Topic::failed };
    if let Err(error) = needed.and_then(|()| check_contents(dir, DEPTH, |name| !inventory::is_needed(name))) {
        let user = rustix::process::geteuid().as_raw();
        let quoted = format!("'{}'", shown.to_string().replace('\'', r"'\''"));
        let commands = format!("mkdir -p {quoted} && chown -RH {user} {quoted} && chmod -R u+rwX {quoted}");
        return match error.downcast_ref() {
            Some(&Errno::ACCESS) => report(&topic, error, &format!("if the node runs as this user, have root run `{commands}`")),
            _ => report(&topic, error, "set data_dir to a directory on a writable file system"),
        };
    }
    match dir.metadata().map(|found| found.uid()) {
        Ok(owner @ 1..) if rustix::process::geteuid().is_root() => topic
            .not_checked(format!("{shown} belongs to user {owner}, and root may write anything"), "run this as the node's user"),
        Ok(_) => topic.ok(format!("this user may write to {shown}")),
        Err(_) => topic.ok(format!("this user may create {shown}")),
    }
}

fn check_contents(dir: &Path, depth: usize, is_chosen: fn(&str) -> bool) -> anyhow::Result<()> {
    for entry in dir.read_dir().into_iter().flatten().flatten().filter(|entry| entry.file_name() != "lost+found") {
        if !is_chosen(&entry.file_name().to_string_lossy()) {
            continue;
        }
        let path = entry.path();
        let is_only_read = path.extension().is_some_and(|extension| extension == "key" || extension == "snap");
        match access(&path, if is_only_read { Access::READ_OK } else { Access::READ_OK | Access::WRITE_OK }) {
            Ok(()) if depth > 1 && entry.file_name() != "blobs" => check_contents(&path, depth - 1, |_| true)?,
            Ok(()) | Err(Errno::NOENT) => {}
            Err(error) => return Err(error).with_context(|| format!("{} cannot be used", path.display())),
        }
    }
    Ok(())
}

/// How many cells the start has to create.
fn new_cells(node: &Installation) -> u64 {
    let dir = &node.checked.data_dir;
    let is_made = |cell: &_| data_dir::of(dir, *cell).join("events/watermark").try_exists().unwrap_or(true);
    node.cells().saturating_sub(data_dir::all(dir).into_iter().filter(is_made).count() as u64)
}

/// None on a file system without a fixed number of them.
fn inodes(node: &Installation, dir: &Path) -> Option<Finding> {
    let free = rustix::fs::statvfs(dir).ok().filter(|disk| disk.f_files > 0)?.f_favail;
    let (topic, detail) = (Topic::new("disk", "inodes"), format!("the disk has room for {free} more files"));
    let remedy = "delete other files, or use a file system with more inodes";
    Some(match free.checked_sub(INODES_MIN + NEW_CELL_INODES * new_cells(node)) {
        None => topic.failed(detail, remedy),
        Some(..SPARE_INODES) => topic.warning(detail, remedy),
        Some(_) => topic.ok(detail),
    })
}

fn space(node: &Installation, dir: &Path) -> Finding {
    // A journal has the segment that is written, and the next one.
    let created = new_cells(node) * (2 * node.event_segment_bytes() + NEW_CELL_BYTES);
    let (topic, least) = (Topic::new("disk", "space"), 2 * u64::from(node.checked.segment_bytes) + created);
    let remedy = format!("keep {} MiB or more free, with a larger disk or a shorter retention", (least + SPARE_BYTES) >> 20);
    let detail = |free: u64| format!("the disk has {} MiB free", free >> 20);
    match crate::backup::free(dir) {
        Ok(free) if free < least => topic.failed(detail(free), &remedy),
        Ok(free) if free < least + SPARE_BYTES => topic.warning(detail(free), &remedy),
        Ok(free) => topic.ok(detail(free)),
        Err(error) => topic.not_checked(error, "fix the data directory first"),
    }
}

fn flush(dir: &Path) -> Finding {
    let (topic, detail) =
        (Topic::new("disk", "flush"), |took: Duration| format!("a flush takes {:.1} ms", took.as_secs_f64() * 1e3));
    match median_flush(dir) {
        Ok(took) if took > FLUSH_SLOW => topic.warning(detail(took), "use a faster disk, because every input waits for a flush"),
        Ok(took) => topic.ok(detail(took)),
        Err(error) => topic.failed(
            format!("{} cannot be written: {}", dir.display(), error.kind()),
            "check the permissions, the free space and inodes, and the disk",
        ),
    }
}

/// The file has no name, so nothing is left even after a kill.
fn median_flush(dir: &Path) -> io::Result<Duration> {
    let (mut file, mut times) = (tempfile::tempfile_in(dir)?, [Duration::ZERO; FLUSHES]);
    for time in &mut times {
        let began = Instant::now();
        file.write_all(&[1; 4_096])?;
        file.sync_data()?;
        *time = began.elapsed();
    }
    times.sort();
    Ok(times[FLUSHES / 2])
}

fn file_system(dir: &Path) -> Finding {
    let (topic, remedy) = (Topic::new("disk", "file-system"), "keep data_dir on a local disk or a persistent block volume");
    match rustix::fs::statfs(dir).ok().filter(|_| cfg!(target_os = "linux")).map(|found| found.f_type as u32) {
        Some(kind) if VOLATILE.contains(&kind) => {
            topic.warning("data in memory or in a container's own layer does not last", remedy)
        }
        Some(kind) if REMOTE.contains(&kind) => topic.warning("a network or FUSE file system may ignore locks and flushes", remedy),
        Some(_) => topic.ok("the file system is of no known volatile or remote kind"),
        None => topic.not_checked("the kind of file system is unknown", remedy),
    }
}
