//! What `tidegate-server` needs to run web chat, desks and file transfers as three channels. It may change in any release.

use crate::service::Handle;
use std::sync::Arc;

pub use crate::chat_mail::{ChatNote, Withheld};
pub use crate::desk::service::DeskService;
pub use crate::files::service::FileService;
pub use crate::shared::Shared;
pub use crate::web::service::WebService;

/// One handle for the three services of `shared`.
pub fn handle(shared: Arc<Shared>, web: Arc<WebService>, desk: Arc<DeskService>, files: Arc<FileService>) -> Handle {
    Handle { shared, web, desk, files }
}
