//! Do-not-call files on their way in. One outlasts its request, and nothing is dialled until it is in force.

use super::error::{Error, Result, text};
use super::import::Import;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

/// Less than the API gives a request.
const PATIENCE: Duration = Duration::from_secs(20);
/// A later request for the same file is a new import.
const RESULT_KEPT: Duration = Duration::from_secs(300);

/// A tenant's.
#[derive(Default)]
pub(crate) struct Uploads {
    /// The newest import whose result nobody has had.
    unanswered: Mutex<Option<Upload>>,
    /// Each import that changes the list holds a clone.
    holds: Arc<()>,
}

struct Upload {
    request: blake3::Hash,
    task: JoinHandle<Result<Import>>,
    asked_at: Instant,
}

impl Uploads {
    pub(crate) fn is_importing(&self) -> bool {
        Arc::strong_count(&self.holds) > 1
    }

    /// Starts an import, unless the same request has started one whose result is still owed.
    pub(super) async fn run(
        &self,
        request: blake3::Hash,
        is_dry_run: bool,
        import: impl Future<Output = Result<Import>> + Send + 'static,
    ) -> Result<Import> {
        let hold = (!is_dry_run).then(|| Arc::clone(&self.holds));
        let is_same = |upload: &Upload| upload.request == request && upload.asked_at.elapsed() < RESULT_KEPT;
        let known = self.unanswered.lock().await.take_if(|upload| is_same(upload));
        let start = || {
            tokio::spawn(async move {
                let _hold = hold;
                import.await
            })
        };
        let mut task = known.map(|upload| upload.task).unwrap_or_else(start);
        if let Ok(done) = timeout(PATIENCE, &mut task).await {
            return done.map_err(Error::internal)?;
        }
        *self.unanswered.lock().await = Some(Upload { request, task, asked_at: Instant::now() });
        Err(Error::busy(text(
            "The file is still being read. Send the same request again to wait for its result.",
            "文件仍在处理中。请再次发送相同的请求，以等待结果。",
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_import_holds_dialling_and_gives_its_result_to_the_same_request() {
        let uploads = Uploads::default();
        let request = blake3::hash(b"register");
        let slow = async {
            tokio::time::sleep(PATIENCE * 3 / 2).await;
            Ok(Import::default())
        };
        assert!(uploads.run(request, false, slow).await.is_err() && uploads.is_importing());
        assert!(uploads.run(request, false, std::future::pending()).await.is_ok() && !uploads.is_importing());
        assert!(uploads.run(request, true, std::future::pending()).await.is_err() && !uploads.is_importing());
    }
}
