//! Waits for what the server does by itself.

use super::failure::{Check, Checked};
use std::time::{Duration, Instant};

/// A guard against hangs.
pub(crate) const PATIENCE: Duration = Duration::from_secs(90);

/// Asks until there is an answer.
pub(crate) fn wait_for<T>(what: &str, mut ask: impl FnMut() -> Checked<Option<T>>) -> Checked<T> {
    let began = Instant::now();
    while began.elapsed() < PATIENCE {
        match ask()? {
            Some(answer) => return Ok(answer),
            None => std::thread::park_timeout(Duration::from_millis(1) + began.elapsed() / 8),
        }
    }
    Err(Check::Server.failed(format!("waited in vain for {what}")))
}
