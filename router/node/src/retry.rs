//! Repeats a request while the cell is busy.

use std::time::Duration;
use tidegate_model::port::PortError;

/// Repeats `request` after the pause that a busy cell names. `None` when it fails otherwise, or `request` declines to try.
pub(crate) async fn while_busy<R, F: Future<Output = Result<R, PortError>>>(mut request: impl FnMut() -> Option<F>) -> Option<R> {
    loop {
        match request()?.await {
            Err(PortError::Busy { retry_after }) => tokio::time::sleep(Duration::from_millis(retry_after.0.max(1))).await,
            result => return result.ok(),
        }
    }
}
