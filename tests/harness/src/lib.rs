//! What lets tests that start processes run side by side, on any contributor's machine.
//!
//! [`lease_ports`] gives ports that no other test takes, [`require`] skips a test whose peer is not installed,
//! [`tune_node`] fits a node to a shared machine, and [`tries_seed`] shortens the longest simulations.
//! [`http`] is the raw HTTP client.
//! [`sample_policy`] and [`sample_scenario`] write random files for property tests.
//! [`audit`] drives a tenant with a seeded population, and judges its outputs.
#![forbid(unsafe_code)]

mod alone;
pub mod audit;
pub mod http;
mod ports;
mod samples;
mod seeds;
mod skip;

use std::process::Command;

pub use alone::in_own_process;
pub use ports::{lease_address, lease_ports};
pub use samples::{sample_policy, sample_scenario};
pub use seeds::{count, tries_seed};
pub use skip::{is_root, require, skip};

/// The setting that a file may choose itself, the variable that otherwise sets it, and its value.
const NODE_SETTINGS: [(&str, &str, &str); 2] = [
    // A node fills each new segment with zeroes, which at the default size is much of the cost of a start.
    ("segment_mib", "TIDEGATE__SEGMENT_MIB", "4"),
    // The load of other tests makes a node late, and a late node would refuse this test's customers.
    ("admission", "TIDEGATE__ADMISSION__MIN_PER_SECOND", "1000000"),
];

/// Makes a `tidegate serve` with a configuration file fit to run beside other tests. The long tier keeps the defaults.
pub fn tune_node(serve: &mut Command) {
    let directory = serve.get_current_dir().unwrap_or("".as_ref());
    let file =
        serve.get_args().skip_while(|argument| *argument != "serve").skip_while(|own| *own != "-c" && *own != "--config").nth(1);
    let configuration = file.and_then(|file| std::fs::read_to_string(directory.join(file)).ok()).unwrap_or_default();
    for (setting, variable, value) in NODE_SETTINGS {
        let is_chosen = configuration.lines().any(|line| line.trim_start_matches('[').starts_with(setting));
        if !is_chosen && std::env::var_os("TIDEGATE_NIGHTLY").is_none() {
            serve.env(variable, value);
        }
    }
}
