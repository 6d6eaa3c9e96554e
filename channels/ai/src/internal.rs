//! Shared with other Tidegate crates only; not covered by the compatibility promise.

use crate::machine::AiAgent;
use crate::mind::Mind;
use crate::rim::{self, AiError, Ports};
use std::sync::Arc;
use tidegate_model::port::BoxFuture;
use tidegate_model::{ClassName, Millis};

/// Like [`rim::serve`]. `idle_limit` tells a class's `idle_close_after`, so that an unanswered chat ends as missed before then.
///
/// # Errors
/// [`AiError`].
pub async fn serve_within(
    ports: Ports,
    agent: AiAgent,
    mind: Arc<dyn Mind>,
    idle_limit: impl Fn(ClassName) -> BoxFuture<Option<Millis>> + Send + Sync + 'static,
    until: impl Future<Output = ()>,
) -> Result<(), AiError> {
    rim::run(ports, agent, mind, Some(Arc::new(idle_limit)), until).await
}
