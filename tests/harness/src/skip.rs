//! Skips from inside a helper, where the test cannot simply return. The runner counts them, and refuses them in CI.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

/// Skips the test unless each of `programs` is there: an absolute path, or a name on the `PATH`.
pub fn require(programs: &[&str]) {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_there = |program: &&&str| std::env::split_paths(&path).any(|directory| directory.join(program).exists());
    if let Some(missing) = programs.iter().find(|program| !is_there(program)) {
        skip(&format!("{missing} is not installed"));
    }
}

/// Ends the test as skipped. That ends its process, so where tests share one it fails instead.
pub fn skip(reason: &str) -> ! {
    assert!(
        std::env::var_os("NEXTEST").is_some(),
        "{reason}: run `./verify --install tools`, or use `cargo xtask test` to skip this test"
    );
    println!("SKIPPED: {reason}");
    // No destructor runs from here on.
    for thread in fs::read_dir("/proc/self/task").into_iter().flatten().flatten() {
        let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        for child in children.split_whitespace() {
            let _ended = Command::new("sh").args(["-c", &format!("kill -TERM -{child} || kill {child}")]).output();
        }
    }
    std::process::exit(0)
}

/// Whether the test runs as root.
pub fn is_root() -> bool {
    Path::new("/proc/self").metadata().is_ok_and(|own| own.uid() == 0)
}
