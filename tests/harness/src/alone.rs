//! A process of its own for a test that measures or changes the whole process.

use std::process::Command;
use std::{env, thread};

const IS_ALONE: &str = "TIDEGATE_TEST_ALONE";

/// Runs `body` where no other test runs. Under `cargo test`, whose tests share a process, it starts the calling test again.
///
/// # Panics
/// If `body` does.
pub fn in_own_process(body: impl FnOnce()) {
    if ["NEXTEST", IS_ALONE].iter().any(|name| env::var_os(name).is_some()) {
        return body();
    }
    let mut test = Command::new(env::current_exe().expect("the test binary"));
    test.args(["--nocapture", "--exact", thread::current().name().expect("a test's thread has its name")]);
    let output = test.env(IS_ALONE, "1").output().expect("the test binary starts");
    let printed = String::from_utf8_lossy(&output.stdout);
    // The gate adds up the lines with results, and the caller prints one too.
    printed.lines().filter(|line| !line.starts_with("test result: ")).for_each(|line| println!("{line}"));
    assert!(output.status.success() && printed.contains(" 1 passed"), "{}", String::from_utf8_lossy(&output.stderr));
}
