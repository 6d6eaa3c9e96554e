//! What `tidegate-server` needs to run web chat, desks and file transfers as three channels. It may change in any release.

use crate::channel::Host;
use crate::provider::Provider;
use crate::service::Handle;
use axum::http::HeaderMap;
use std::sync::{Arc, Weak};
use tidegate_http::Problem;
use tidegate_model::port::CustomerGrant;
use tidegate_model::{ConversationId, TenantId};

pub use crate::chat_mail::{ChatNote, Withheld};
pub use crate::desk::service::DeskService;
pub use crate::files::service::FileService;
pub use crate::shared::Shared;
pub use crate::web::service::WebService;

/// One handle for the three services of `shared`.
pub fn handle(shared: Arc<Shared>, web: Arc<WebService>, desk: Arc<DeskService>, files: Arc<FileService>) -> Handle {
    Handle { shared, web, desk, files }
}

/// As [`Host::customer`], and refuses an anonymous token once its visitor has signed in. Use it before acting for them.
pub async fn current_customer(host: &Host, headers: &HeaderMap) -> Result<CustomerGrant, Problem> {
    let grant = host.customer(headers)?;
    crate::web::sign_in::check_once(&*host.ports.ingress, &grant).await.map_err(|problem| Problem::from(&problem))?;
    Ok(grant)
}

/// Lets [`address_eraser`] reach these accounts for as long as they run.
pub fn register_providers(host: &Host, providers: &[Arc<dyn Provider>]) {
    let mut all = host.providers.lock();
    all.retain(|provider| provider.strong_count() > 0);
    all.extend(providers.iter().map(Arc::downgrade));
}

/// What makes the host's provider accounts forget the customers of conversations. It does not keep the node alive.
pub fn address_eraser(host: &Host) -> impl Fn(TenantId, &[ConversationId]) + Send + Sync + use<> {
    let providers = Arc::clone(&host.providers);
    move |tenant: TenantId, conversations: &[ConversationId]| {
        let running: Vec<_> = providers.lock().iter().filter_map(Weak::upgrade).collect();
        running.iter().filter(|one| one.account().tenant == tenant).for_each(|one| one.peers().forget(conversations));
    }
}
