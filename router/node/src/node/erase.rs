//! Erasing somebody on a running node: his files go, then the keys under which he was written down.
//!
//! In this order, so that an act that was cut short can be asked for again: once the keys are gone nobody knows which conversations were
//! his. Transcripts keep their numbers and say that an item was erased. It refuses to know who may ask.

use super::{ForgetFiles, NodeHandle};
use std::collections::BTreeSet;
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};
use tidegate_model::output::Item;
use tidegate_model::port::PortError;
use tidegate_store::keys::{EraseError, Keys, Whom};
use tidegate_store::replicated::AT_ONCE;

const PAGE_ITEMS: usize = 256;

/// Who was erased.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Erased {
    /// His conversations.
    pub conversations: Vec<ConversationId>,
    /// Conversations that proofs link to these, and that were left as they are.
    pub left: Vec<ConversationId>,
}

/// Erases one conversation with its tickets, and no other of its customer id. Returns those that had a key.
pub async fn erase_conversation(
    node: &NodeHandle,
    tenant: TenantId,
    conversation: ConversationId,
) -> Result<Vec<ConversationId>, EraseError> {
    let home = node.beside(node.atlas().and_then(|atlas| atlas.home(tenant)));
    let keys = home.keys().ok_or(EraseError::Unknown)?;
    let tickets = home.erase_tickets_of(tenant, conversation, keys).await?;
    let own = if let Some(cluster) = home.cluster() {
        tidegate_cluster::erase_alone(cluster, tenant, conversation).await
    } else {
        if let Some(forget) = home.inner.forget_files.get() {
            forget(tenant, vec![conversation]).await.map_err(EraseError::Disk)?;
        }
        let keys = keys.clone();
        let erased = home.inner.runtime.spawn_blocking(move || tidegate_store::keys::erase_alone(&keys, tenant, conversation));
        erased.await.unwrap_or_else(|_| Err(going_down()))
    };
    match own {
        Err(EraseError::Unknown) => Ok(tickets),
        own => Ok([own?, tickets].concat()),
    }
}

/// The conversations of the tickets that were made in one. A ticket has a key only once somebody has written in it.
pub async fn tickets_in(
    node: &NodeHandle,
    tenant: TenantId,
    conversation: ConversationId,
) -> Result<Vec<ConversationId>, EraseError> {
    node.beside(node.atlas().and_then(|atlas| atlas.home(tenant))).tickets_of(tenant, conversation).await
}

impl NodeHandle {
    /// The node's keys, if it seals what people say.
    #[must_use]
    pub fn keys(&self) -> Option<&Keys> {
        self.inner.keys.as_ref()
    }

    /// Names who removes files; once.
    pub(crate) fn forget_files_with(&self, forget: ForgetFiles) {
        let _already = self.inner.forget_files.set(forget);
    }

    /// Erases somebody: returns once nobody can read any more what was said in his conversations. `with_linked` also in those that are his by
    /// proofs, over any number of steps.
    ///
    /// # Errors
    /// [`EraseError`]; [`EraseError::Unknown`] on a node without keys, too.
    pub async fn erase(&self, tenant: TenantId, whom: Whom, with_linked: bool) -> Result<Erased, EraseError> {
        self.beside(self.atlas().and_then(|atlas| atlas.home(tenant))).erase_at_home(tenant, whom, with_linked).await
    }

    /// Whether this node has a key of the customer, and so something to erase.
    ///
    /// # Errors
    /// [`EraseError::Disk`].
    pub async fn has_customer_key(&self, tenant: TenantId, customer: CustomerId) -> Result<bool, EraseError> {
        let home = self.beside(self.atlas().and_then(|atlas| atlas.home(tenant)));
        let Some(keys) = home.keys() else { return Ok(false) };
        Ok(!home.threads_of(tenant, vec![Whom::Customer(customer)], keys).await?.is_empty())
    }

    /// Destroys the keys of exactly these conversations, on every node, and removes their files. Skips a conversation that the tenant's
    /// machine still holds or whose key was just used. Returns how many keys were destroyed.
    ///
    /// # Errors
    /// [`EraseError::Disk`] or [`EraseError::NoMajority`]; some of the keys may be destroyed then.
    pub async fn expire_keys(&self, tenant: TenantId, conversations: Vec<ConversationId>) -> Result<u64, EraseError> {
        let home = self.beside(self.atlas().and_then(|atlas| atlas.home(tenant)));
        let Some(keys) = home.keys() else { return Ok(0) };
        let mut expired = 0;
        for batch in conversations.chunks(AT_ONCE) {
            let all = batch.to_vec();
            let idle = self.query(tenant, |machine| all.into_iter().filter(|id| machine.transcript_head(*id).is_none()).collect());
            let idle: Vec<_> = match idle.await {
                Ok(idle) => idle,
                // A tenant without a machine has no open conversation.
                Err(PortError::Unknown) => batch.to_vec(),
                Err(PortError::AskAgain { .. }) => return Err(EraseError::NoMajority),
                Err(_) => return Err(going_down()),
            };
            expired += match home.cluster() {
                _ if idle.is_empty() => 0,
                Some(cluster) => cluster.expire(tenant, &idle).await?,
                None => home.expire_locally(tenant, idle, keys.clone()).await?,
            };
        }
        Ok(expired)
    }

    /// The keys go before the files here: only destroying a key decides whether its customer came back in time.
    async fn expire_locally(&self, tenant: TenantId, idle: Vec<ConversationId>, keys: Keys) -> Result<u64, EraseError> {
        let expire = move || {
            let mut expired = keys.expire(tenant, &idle)?;
            let count = expired.len() as u64;
            // A customer who already has a new key may be uploading under it.
            expired.retain(|id| keys.try_threads_of(tenant, Whom::Conversation(*id)).is_ok_and(|new| new.is_empty()));
            Ok((count, expired))
        };
        let (count, expired) = self.inner.runtime.spawn_blocking(expire).await.unwrap_or_else(|_| Err(going_down()))?;
        if let Some(forget) = self.inner.forget_files.get().filter(|_| !expired.is_empty()) {
            forget(tenant, expired).await.map_err(EraseError::Disk)?;
        }
        Ok(count)
    }

    async fn erase_at_home(&self, tenant: TenantId, whom: Whom, with_linked: bool) -> Result<Erased, EraseError> {
        let keys = self.keys().ok_or(EraseError::Unknown)?;
        let linked = self.linked_to(tenant, whom, keys).await?;
        let mut erased = Erased { conversations: Vec::new(), left: Vec::new() };
        if with_linked {
            for other in linked {
                match self.erase_one(tenant, Whom::Conversation(other), keys).await {
                    Ok(gone) => erased.conversations.extend(gone),
                    // With another one of the same customer.
                    Err(EraseError::Unknown) => {}
                    Err(error) => return Err(error),
                }
            }
        } else {
            erased.left = linked;
        }
        // They come last: by them the others are found when this is asked for again.
        match self.erase_one(tenant, whom, keys).await {
            Ok(gone) => erased.conversations.extend(gone),
            Err(EraseError::Unknown) if !erased.conversations.is_empty() => {}
            Err(error) => return Err(error),
        }
        Ok(erased)
    }

    /// Their tickets go first, because a ticket's replies are also in its customer's conversation, under the ticket's key.
    async fn erase_one(&self, tenant: TenantId, whom: Whom, keys: &Keys) -> Result<Vec<ConversationId>, EraseError> {
        let mut erased = Vec::new();
        for conversation in self.threads_of(tenant, vec![whom], keys).await? {
            erased.extend(self.erase_tickets_of(tenant, conversation, keys).await?);
        }
        let own = self.destroy_keys(tenant, whom, keys).await?;
        Ok([own, erased].concat())
    }

    async fn erase_tickets_of(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        keys: &Keys,
    ) -> Result<Vec<ConversationId>, EraseError> {
        let mut erased = Vec::new();
        for ticket in self.tickets_of(tenant, conversation).await? {
            match self.destroy_keys(tenant, Whom::Conversation(ticket), keys).await {
                Ok(gone) => erased.extend(gone),
                // Nobody has written in it.
                Err(EraseError::Unknown) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(erased)
    }

    /// The conversations of the tickets that were made in this one.
    async fn tickets_of(&self, tenant: TenantId, conversation: ConversationId) -> Result<Vec<ConversationId>, EraseError> {
        let logged = self.at(tenant).cell().transcripts().outline(tenant, conversation);
        let first = logged.first().map_or(u32::MAX, |(n, ..)| *n);
        let mut items: Vec<Item> = logged.into_iter().map(|(.., item)| item).collect();
        // The items before those are only in the history.
        let mut after = 0;
        while after + 1 < first {
            let page = match self.any_transcript(tenant, conversation, after, PAGE_ITEMS).await {
                Ok(page) => page,
                Err(PortError::Unknown) => break,
                Err(PortError::AskAgain { .. }) => return Err(EraseError::NoMajority),
                Err(_) => return Err(EraseError::Disk(std::io::Error::other("a conversation cannot be read; try again"))),
            };
            let Some(last) = page.last().filter(|last| last.n > after) else { break };
            after = last.n;
            items.extend(page.iter().map(|read| read.item));
        }
        let ticket = |item| if let Item::OrderMade { order, .. } = item { Some(order) } else { None };
        Ok(items.into_iter().filter_map(ticket).collect())
    }

    async fn destroy_keys(&self, tenant: TenantId, whom: Whom, keys: &Keys) -> Result<Vec<ConversationId>, EraseError> {
        if let Some(cluster) = self.cluster() {
            return cluster.erase(tenant, whom).await;
        }
        let threads = self.threads_of(tenant, vec![whom], keys).await?;
        if threads.is_empty() {
            return Err(EraseError::Unknown);
        }
        if let Some(forget) = self.inner.forget_files.get() {
            forget(tenant, threads).await.map_err(EraseError::Disk)?;
        }
        let keys = keys.clone();
        let erased = self.inner.runtime.spawn_blocking(move || keys.erase(tenant, whom)).await;
        erased.unwrap_or_else(|_| Err(going_down()))
    }

    /// The conversations of these customers, looked up off the async threads.
    async fn threads_of(&self, tenant: TenantId, customers: Vec<Whom>, keys: &Keys) -> Result<Vec<ConversationId>, EraseError> {
        let keys = keys.clone();
        let look_up = move || customers.into_iter().map(|whom| keys.try_threads_of(tenant, whom)).collect::<Result<Vec<_>, _>>();
        let found = self.inner.runtime.spawn_blocking(look_up).await.map_err(|_| going_down())?;
        Ok(found.map_err(EraseError::Disk)?.concat())
    }

    /// Conversations that proofs link to somebody's own and that have a key. A customer who is known links all of his.
    async fn linked_to(&self, tenant: TenantId, whom: Whom, keys: &Keys) -> Result<Vec<ConversationId>, EraseError> {
        let mut own: BTreeSet<ConversationId> = self.threads_of(tenant, vec![whom], keys).await?.into_iter().collect();
        match whom {
            Whom::Conversation(conversation) => _ = own.insert(conversation),
            // They were erased a moment ago, without those that are linked.
            Whom::Customer(id) if own.is_empty() => {
                own.extend(
                    self.query(tenant, move |machine| machine.conversations_of(id)).await.map_err(|error| of_query(&error))?,
                );
            }
            Whom::Customer(_) => {}
        }
        let mut seen = own.clone();
        let mut fresh: Vec<ConversationId> = own.iter().copied().collect();
        while !fresh.is_empty() {
            let linked = self.query(tenant, move |machine| {
                let of = |id: ConversationId| machine.linked(id).into_iter().map(|other| other.conversation);
                fresh.into_iter().flat_map(of).collect::<BTreeSet<_>>()
            });
            let linked = linked.await.map_err(|error| of_query(&error))?;
            let with_his_others = self.threads_of(tenant, linked.into_iter().map(Whom::Conversation).collect(), keys).await?;
            fresh = with_his_others.into_iter().filter(|id| seen.insert(*id)).collect();
        }
        Ok(seen.difference(&own).copied().collect())
    }
}

fn of_query(error: &PortError) -> EraseError {
    match error {
        PortError::Unknown => EraseError::Unknown,
        PortError::AskAgain { .. } => EraseError::NoMajority,
        _ => going_down(),
    }
}

fn going_down() -> EraseError {
    EraseError::Disk(std::io::Error::other("the node is shutting down"))
}
