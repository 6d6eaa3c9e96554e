//! The wall clock: whether it is synchronised, and how it compares with the log and with other machines.

use super::finding::{Finding, Topic};
use super::installation::Installation;
use crate::system::wall_ms;
use std::process::Command;

/// Beyond this, `tidegate cluster status` shows a skew too.
const SKEW_NOTED_MS: u64 = 250;
/// Beyond this, a node of a cluster sends its clients to the others.
const SKEW_MAX_MS: u64 = 60_000;
/// From here on, a node logs an offset between the clock and log time.
const BEHIND_LOG_MS: u64 = 5_000;

/// `timedatectl` reports the kernel's own flag, whichever daemon sets the clock. Blocking.
pub(super) fn synchronised() -> Finding {
    let (topic, remedy) = (Topic::new("clock", "system"), "make sure that the host runs chrony or another NTP client");
    let shown = Command::new("timedatectl").args(["show", "--property=NTPSynchronized", "--value"]).output();
    match shown.as_ref().map(|output| output.stdout.trim_ascii()) {
        Ok(b"yes") => topic.ok("the clock is synchronised"),
        Ok(b"no") => topic.warning("the clock is not synchronised", remedy),
        _ => topic.not_checked("timedatectl does not say whether the clock is synchronised", remedy),
    }
}

pub(super) fn against_machine(name: &str, skew_ms: Option<i64>) -> Finding {
    let (topic, remedy) = (Topic::new("clock", name), "synchronise both machines with NTP");
    let Some(skew_ms) = skew_ms else {
        return topic.not_checked("its release does not tell the time", "run `tidegate cluster status` after the start");
    };
    let detail = format!("its clock differs from this one by {skew_ms:+} ms");
    match skew_ms.unsigned_abs() {
        ..=SKEW_NOTED_MS => topic.ok(detail),
        size if size <= SKEW_MAX_MS => topic.warning(detail, remedy),
        _ => topic.failed(detail, remedy),
    }
}

pub(super) fn against_log(written_ms: u64, node: &Installation) -> Finding {
    let (topic, now_ms) = (Topic::new("clock", "log"), wall_ms());
    let (behind_ms, down_ms) = (written_ms.saturating_sub(now_ms), now_ms.saturating_sub(written_ms));
    if behind_ms >= BEHIND_LOG_MS {
        topic
            .warning(format!("the clock is {} s behind the log", behind_ms / 1_000), "correct the clock, unless it was fast before")
    } else if down_ms > node.checked.max_downtime.0 {
        topic.warning(
            format!("the log was last written {} days ago", down_ms / 86_400_000),
            "correct the clock, or raise max_downtime_days",
        )
    } else {
        topic.ok("the clock agrees with the log")
    }
}
