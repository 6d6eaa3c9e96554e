//! What lets tests that start processes run side by side, on any contributor's machine.
//!
//! [`lease_ports`] gives ports that no other test takes, [`require`] skips a test whose peer is not installed, and
//! [`use_small_segments`] makes a node cheap to start.
#![forbid(unsafe_code)]

mod ports;
mod skip;

use std::process::Command;

pub use ports::{lease_address, lease_ports};
pub use skip::{is_root, require, skip};

/// Gives a `tidegate serve` log segments of 4 MiB, unless its configuration file chooses a size.
///
/// A node fills each new segment with zeroes, which at the default size is most of the cost of a start. The long tier keeps
/// the default.
pub fn use_small_segments(serve: &mut Command) {
    let directory = serve.get_current_dir().unwrap_or("".as_ref());
    let file = serve.get_args().skip_while(|argument| *argument != "-c" && *argument != "--config").nth(1);
    let configuration = file.and_then(|file| std::fs::read_to_string(directory.join(file)).ok()).unwrap_or_default();
    if std::env::var_os("TIDEGATE_NIGHTLY").is_none() && !configuration.lines().any(|line| line.starts_with("segment_mib")) {
        serve.env("TIDEGATE__SEGMENT_MIB", "4");
    }
}
