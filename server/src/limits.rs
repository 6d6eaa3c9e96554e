//! Brings each tenant's AI agents, quotas and retention into force in the parts of the node that go by them.

use crate::channels::Accounts;
use crate::channels::web::Web;
use crate::file_room::FileRoom;
use crate::resources::{Follower, InForce};
use futures_util::future::BoxFuture;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use tidegate_ai_agents::Agents;
use tidegate_history::History;
use tidegate_model::{AccountId, ClassName, TenantId};
use tidegate_router::admission::Admission;
use tidegate_router::blobs::Files;
use tidegate_router::http::Api;

/// Those parts. The resources drop it when the node drains.
pub(crate) struct Limits {
    pub(crate) ai: Weak<Agents>,
    /// None where no customer is ever refused.
    pub(crate) admission: Option<Arc<Admission>>,
    pub(crate) files: Vec<Files>,
    pub(crate) file_room: Arc<FileRoom>,
    pub(crate) sockets: Weak<tidegate_channels::Handle>,
    pub(crate) api: Api,
    pub(crate) history: History,
}

/// A tenant's weight in admission control, and the accounts whose customers go first.
pub(crate) fn admission_share(now: &InForce) -> (Option<u32>, Vec<AccountId>) {
    let (quotas, accounts) = (now.quotas.clone().unwrap_or_default(), now.accounts.0.iter().map(|one| &one.account));
    let priority = accounts.filter(|one| quotas.priority_accounts.contains(&one.name)).map(|one| one.account).collect();
    // Only an account brings customers.
    (quotas.admission_weight.or((!now.accounts.0.is_empty()).then_some(1)), priority)
}

/// The classes that a tenant's inboxes give to older customers, whom no AI agent serves.
pub(crate) fn classes_for_people(tenant: TenantId, accounts: &Accounts) -> BTreeSet<ClassName> {
    let own = Accounts(accounts.0.iter().filter(|one| one.account.tenant == tenant).cloned().collect());
    own.of::<Web>().into_iter().filter_map(|(_, inbox)| inbox.face.elder_class).map(|class| ClassName::of(&class)).collect()
}

impl Limits {
    fn set_quotas(&self, tenant: TenantId, now: &InForce) {
        let quotas = now.quotas.clone().unwrap_or_default();
        if let Some(admission) = &self.admission {
            let (weight, priority) = admission_share(now);
            admission.set_share(tenant, weight, &priority);
        }
        self.file_room.set_quota(tenant, quotas.files_mib);
        for files in &self.files {
            files.store().set_quota(tenant, Some(self.file_room.quota(tenant)));
        }
        if let Some(sockets) = self.sockets.upgrade() {
            sockets.set_session_rate(tenant, quotas.web_sessions_per_second);
        }
        self.api.allow_drills(tenant, quotas.drills);
    }
}

impl Follower for Limits {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        if let Some(ai) = self.ai.upgrade() {
            ai.set_documents(tenant, &now.documents);
            ai.set(tenant, &now.ai, &classes_for_people(tenant, &now.accounts));
        }
        self.set_quotas(tenant, now);
        tidegate_history::set_retention(&self.history, tenant, now.retention.unwrap_or_default().kept(now.quotas.as_ref()));
        Box::pin(std::future::ready(()))
    }
}
