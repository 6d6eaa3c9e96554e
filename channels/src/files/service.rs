//! [`FileService`] is the file transfers of one node: their routes, and the uploads and downloads under way.

use super::http;
use crate::channel::Running;
use crate::drain::{Drain, RETRY_AFTER};
use crate::gauges::{Gauge, Level, Slot};
use crate::problem;
use crate::shared::Shared;
use crate::web::sign_in::SignIns;
use axum::routing::{get, post};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_model::port::{BoxFuture, PortError};

/// The file transfers of one node.
pub struct FileService {
    pub(super) shared: Arc<Shared>,
    pub(crate) drain: Drain,
    pub(super) uploads: Arc<Level>,
    pub(super) downloads: Arc<Level>,
    pub(super) sign_ins: SignIns,
}

impl FileService {
    /// A service without transfers.
    pub fn new(shared: Arc<Shared>) -> Arc<Self> {
        let (uploads, downloads) = (Level::new(shared.config.files.uploads), Level::new(shared.config.files.downloads));
        Arc::new(Self { shared, drain: Drain::default(), uploads, downloads, sign_ins: SignIns::default() })
    }

    /// A place among the uploads or the downloads.
    pub(super) fn place(&self, level: &Arc<Level>) -> Result<Slot, Problem> {
        if self.drain.retry_after().is_some() {
            return Err(problem::of_port(&PortError::Closed));
        }
        self.shared.place(level, Millis(1_000))
    }
}

impl Running for Arc<FileService> {
    fn routes(&self) -> axum::Router {
        let customers = axum::Router::new()
            .route("/v1/web/files", post(http::web_upload))
            .route("/v1/web/files/{file}", get(http::web_download))
            .layer(self.shared.cors());
        let agents = axum::Router::new()
            .route("/v1/desk/files", post(http::desk_upload))
            .route("/v1/desk/files/{file}", get(http::desk_download));
        customers.merge(agents).with_state(Arc::clone(self))
    }

    fn gauges(&self) -> Vec<Gauge> {
        vec![self.uploads.gauge("file_uploads"), self.downloads.gauge("file_downloads")]
    }

    fn stop(&self) {
        self.drain.shed(Some(RETRY_AFTER));
    }

    fn drain(&self) -> BoxFuture<()> {
        self.drain.begin(RETRY_AFTER)
    }
}
