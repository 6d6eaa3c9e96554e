//! [`Worker`]: one low-priority thread that loads a model and embeds texts in the order of their arrival.
//!
//! Its queue is short. When it falls behind, callers are refused at once and go on without a vector.

use crate::bert::{Encoder, ModelError};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// About a second of questions.
const QUEUE: usize = 48;
/// Routing comes first.
const NICE: i32 = 10;

/// The thread ends when the last clone is dropped.
#[derive(Clone)]
pub struct Worker {
    requests: mpsc::Sender<Request>,
    /// Background texts of all callers enter the queue one at a time, so a question waits for one at most.
    background: Arc<Semaphore>,
    failure: Arc<OnceLock<ModelError>>,
}

/// Why a text has no vector.
#[derive(Clone, Debug, thiserror::Error)]
pub enum WorkerError {
    /// The queue is full.
    #[error("the model is busy")]
    Busy,
    /// Its thread did not start, or has panicked.
    #[error("the model has stopped")]
    Stopped,
    /// The model's files cannot be used.
    #[error(transparent)]
    Model(#[from] ModelError),
}

struct Request {
    text: String,
    reply: oneshot::Sender<Result<Vec<f32>, ModelError>>,
}

impl Worker {
    /// Returns at once. The first texts wait while the model is loaded.
    pub fn start(folder: PathBuf) -> Self {
        let (requests, mut queue) = mpsc::channel::<Request>(QUEUE);
        let failure = Arc::<OnceLock<ModelError>>::default();
        let failed = Arc::clone(&failure);
        let work = move || {
            let _unchanged = rustix::process::setpriority_process(None, NICE);
            let encoder = Encoder::open(&folder);
            while let Some(Request { text, reply }) = queue.blocking_recv() {
                if reply.is_closed() {
                    continue;
                }
                let vector = encoder.as_ref().map_err(Clone::clone).and_then(|encoder| encoder.embed(&text));
                if let Err(error) = &vector
                    && failed.set(error.clone()).is_ok()
                {
                    tracing::error!(%error, folder = %folder.display(), "the embedding model cannot be used");
                }
                let _gone = reply.send(vector);
            }
        };
        if let Err(error) = std::thread::Builder::new().name("embeddings".into()).spawn(work) {
            tracing::error!(%error, "the embedding model's thread cannot start");
        }
        Self { requests, background: Arc::new(Semaphore::new(1)), failure }
    }

    /// The first error that a text has met.
    pub fn failure(&self) -> Option<WorkerError> {
        let stopped = self.requests.is_closed().then_some(WorkerError::Stopped);
        self.failure.get().cloned().map(WorkerError::Model).or(stopped)
    }

    /// For a text that somebody waits for.
    ///
    /// # Errors
    /// [`WorkerError::Busy`] at once, or the model's failure.
    pub async fn embed(&self, text: &str) -> Result<Vec<f32>, WorkerError> {
        let place = self.requests.try_reserve().map_err(|_| self.failure().unwrap_or(WorkerError::Busy))?;
        run(place, text).await
    }

    /// Waits for a place in the queue.
    ///
    /// # Errors
    /// The model's failure.
    pub async fn embed_in_background(&self, text: &str) -> Result<Vec<f32>, WorkerError> {
        let _turn = self.background.acquire().await;
        run(self.requests.reserve().await.map_err(|_| WorkerError::Stopped)?, text).await
    }
}

async fn run(place: mpsc::Permit<'_, Request>, text: &str) -> Result<Vec<f32>, WorkerError> {
    let (reply, vector) = oneshot::channel();
    place.send(Request { text: text.to_owned(), reply });
    Ok(vector.await.map_err(|_| WorkerError::Stopped)??)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::task::{Context, Poll, Waker};

    #[test]
    fn a_question_is_refused_at_once_when_the_queue_is_full() {
        let (requests, _idle) = mpsc::channel(QUEUE);
        let worker = Worker { requests, background: Arc::new(Semaphore::new(1)), failure: Arc::default() };
        let context = &mut Context::from_waker(Waker::noop());
        let mut background: Vec<_> = (0..QUEUE).map(|_| Box::pin(worker.embed_in_background("entry"))).collect();
        assert!(background.iter_mut().all(|text| text.as_mut().poll(context).is_pending()));
        let mut questions: Vec<_> = (0..QUEUE).map(|_| Box::pin(worker.embed("question"))).collect();
        let mut outcomes: Vec<_> = questions.iter_mut().map(|question| question.as_mut().poll(context)).collect();
        assert!(matches!(outcomes.pop(), Some(Poll::Ready(Err(WorkerError::Busy)))));
        assert!(outcomes.iter().all(Poll::is_pending), "all background texts together take one place");
    }
}
