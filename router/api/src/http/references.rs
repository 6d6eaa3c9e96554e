//! Finds open contacts by the platform's reference.
//!
//! A contact's reference never changes, and contact ids only rise. So each search first indexes the contacts that began since the
//! last one, and a tenant that never searches pays nothing.

use super::{Api, conversations};
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_core::ConversationView;
use tidegate_http::Problem;
use tidegate_model::{ContactId, TenantId};
use tidegate_node::node::TaskData;

/// Contacts that one query of the tenant looks up.
const BATCH: usize = 4_096;
/// With more new contacts than this, walking the tenant's conversations is quicker than looking each up.
const LOOKUPS_MAX: u64 = 1 << 20;

/// One tenant's.
#[derive(Default)]
pub(super) struct References {
    /// Open contacts below this id are indexed.
    next: u64,
    /// By the hash of the reference. Some may have ended.
    contacts: BTreeSet<(u32, ContactId)>,
    /// How many were left when the ended ones were last removed.
    swept: usize,
}

/// The conversations of those contacts that are open, each with its place in the tenant's table.
async fn open(api: &Api, tenant: TenantId, ids: Vec<ContactId>) -> Result<Vec<(u32, ConversationView)>, Problem> {
    let mut found = Vec::new();
    for some in ids.chunks(BATCH).map(<[_]>::to_vec) {
        let views = api.node(tenant).query(tenant, |machine| some.into_iter().filter_map(|id| machine.find_contact(id)).collect());
        found.append(&mut views.await.map_err(|error| Problem::of_port(&error))?);
    }
    Ok(found)
}

impl References {
    async fn update(&mut self, api: &Api, tenant: TenantId) -> Result<(), Problem> {
        let (node, port) = (api.node(tenant), |error| Problem::of_port(&error));
        let (end, mut new) = (node.query(tenant, |machine| machine.next_contact().0).await.map_err(port)?, Vec::new());
        if end.saturating_sub(self.next) > LOOKUPS_MAX {
            conversations::each(api, tenant, |view| new.extend(view.contact.map(|open| (open.contact, view.conversation)))).await?;
            new.retain(|(contact, _)| (self.next..end).contains(&contact.0));
            new.sort_unstable();
        } else {
            let views = open(api, tenant, (self.next..end).map(ContactId).collect()).await?;
            new.extend(views.iter().filter_map(|(_, view)| Some((view.contact?.contact, view.conversation))));
        }
        for (contact, conversation) in new {
            let hash = node.reference_hash(tenant, conversation, contact).await.map_err(port)?;
            self.contacts.extend(hash.map(|hash| (hash, contact)));
            self.next = contact.0 + 1;
        }
        self.next = self.next.max(end);
        if self.contacts.len() > 2 * self.swept + BATCH {
            let views = open(api, tenant, self.contacts.iter().map(|(_, contact)| *contact).collect()).await?;
            let still_open: BTreeSet<_> = views.iter().filter_map(|(_, view)| Some(view.contact?.contact)).collect();
            self.contacts.retain(|(_, contact)| still_open.contains(contact));
            self.swept = self.contacts.len();
        }
        Ok(())
    }
}

/// The open contacts that may have this reference, by their place in the tenant's table. The caller compares the references.
pub(super) async fn candidates(api: &Api, tenant: TenantId, reference: &str) -> Result<Vec<(u32, ConversationView)>, Problem> {
    let (index, hash) = (Arc::clone(api.inner.references.lock().entry(tenant).or_default()), TaskData::hash(reference));
    let ids = {
        let mut index = index.lock().await;
        index.update(api, tenant).await?;
        index.contacts.range((hash, ContactId(0))..=(hash, ContactId(u64::MAX))).map(|(_, contact)| *contact).collect()
    };
    let mut found = open(api, tenant, ids).await?;
    found.sort_unstable_by_key(|(place, _)| *place);
    Ok(found)
}
