//! Erases a customer on every channel: their open contacts, the keys of their conversations, and last their records, by which an
//! erasure that was cut short is repeated.

use super::index::{Handle, Stored};
use super::sources::Reach;
use super::tenure::Period;
use super::{Customer, Directory, RecordState};
use crate::error::Error;
use crate::removals::Removal;
use std::time::{Duration, Instant};
use tidegate_model::input::{Closing, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::port::Ingress;
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{CommandId, ConversationId, CustomerId, EventId, ReasonName};
use tidegate_node::node::{Erased, erase_conversation, tickets_in};
use tidegate_store::documents::DocumentError;
use tidegate_store::keys::{EraseError, Whom, customer_of};

/// The reason of the contacts that an erasure cancels.
pub const ERASED_REASON: &str = "erased";
/// How often a contact may change hands while it is being cancelled.
const ATTEMPTS: usize = 4;
/// How long a cancelled call may take to log its end.
const HANG_UP_WAIT: Duration = Duration::from_secs(5);
const HANG_UP_POLL: Duration = Duration::from_millis(20);

/// Whose conversations an erasure takes.
pub struct ErasurePlan(Reach);

impl ErasurePlan {
    /// The conversations that it leaves, because they may be somebody else's too: under a former identity, or under the digits of a
    /// number at a provider that is not known.
    pub fn uncertain(&self) -> &[ConversationId] {
        &self.0.uncertain
    }

    /// Whether a conversation is, or may be, that of another holder of one of the customer's numbers or addresses.
    pub fn spares(&self, conversation: ConversationId) -> bool {
        self.0.uncertain.contains(&conversation) || self.0.foreign.contains(&conversation)
    }

    /// Adds the conversations in which the customer has verified a number or an address of theirs. Otherwise those are listed as linked.
    pub fn include_verified(&mut self) {
        self.0.conversations.append(&mut self.0.verified);
    }

    /// Whether another holder's records may be found by this id.
    pub fn shares(&self, customer: CustomerId) -> bool {
        !self.0.shared.is_empty() && self.0.divided.contains(&Handle::Customer(customer))
    }

    /// The rows of campaigns that are the customer's under such ids.
    pub fn shared_rows(&self) -> impl Iterator<Item = Removal> {
        let rows = |(id, period): &(CustomerId, Period)| Removal::RowsAt {
            address: id.0,
            from_ms: *period.start(),
            until_ms: *period.end(),
        };
        self.0.shared.iter().map(rows)
    }
}

impl Directory<'_> {
    /// Erases a customer. `with_linked` includes the conversations that a verified identity links to theirs. A block stays.
    pub async fn erase(
        &self,
        customer: &Customer,
        plan: &ErasurePlan,
        with_linked: bool,
        ends_contacts: bool,
    ) -> Result<Erased, Error> {
        let customer = self.current(customer).await?;
        if customer.records.iter().any(|record| record.state == RecordState::Unreadable) {
            return Err(Error::UnreadableCustomer);
        }
        if customer.is_blocked {
            self.changing(None, || async { self.put_blocks(&customer, &[], true).map(|()| 0) }).await?;
        }
        let mut all = Erased { conversations: Vec::new(), left: Vec::new() };
        let mut reach = plan.0.clone();
        reach.complete(self.handles(&customer));
        let mut linked = self.linked_to(reach.conversations.clone()).await?;
        linked.append(&mut reach.verified);
        linked.retain(|id| !reach.conversations.contains(id));
        if with_linked {
            reach.conversations.extend(linked);
        } else {
            all.left = linked;
        }
        if ends_contacts && !reach.conversations.is_empty() {
            self.cancel_contacts(reach.conversations.clone()).await?;
        }
        for conversation in reach.conversations {
            all.conversations.extend(erase_conversation(self.node(), self.tenant, conversation).await.map_err(Error::Erase)?);
        }
        for handle in reach.handles {
            if ends_contacts {
                self.cancel_contacts(self.conversations(handle).await?).await?;
            }
            let whom = match handle {
                Handle::Customer(id) => Whom::Customer(id),
                Handle::Conversation(id) => Whom::Conversation(id),
            };
            match self.node().erase(self.tenant, whom, with_linked).await {
                Ok(erased) => {
                    all.conversations.extend(erased.conversations);
                    all.left.extend(erased.left);
                }
                Err(EraseError::Unknown) => {}
                Err(error) => return Err(Error::Erase(error)),
            }
        }
        if ends_contacts {
            // Those of linked conversations and tickets, and any that began meanwhile.
            self.cancel_with_tickets(&all.conversations).await?;
        }
        if customer.is_saved() {
            self.destroy_all(|| customer.records.iter().rev().map(|record| self.index.record(record.stored.id)).collect()).await?;
        } else if all.conversations.is_empty() && all.left.is_empty() {
            return Err(Error::Erase(EraseError::Unknown));
        }
        all.left.retain(|id| !all.conversations.contains(id));
        all.left.sort_unstable();
        all.left.dedup();
        Ok(all)
    }

    /// Destroys the records that are saved under these erased conversations, such as a visitor's from before their sign-in.
    /// Records that are merged with those stay, because nothing proves that they are the same person's. Returns their number.
    pub async fn erase_records_of(&self, conversations: &[ConversationId]) -> Result<usize, Error> {
        let find = || conversations.iter().map(|id| self.index.record_of(Handle::Conversation(*id))).collect::<Result<Vec<_>, _>>();
        let count = find()?.into_iter().flatten().count();
        if count > 0 {
            self.destroy_all(find).await?;
        }
        Ok(count)
    }

    /// Erases these and follows no merge or link: those of an earlier backup may have been undone. Returns the conversations that had a key.
    pub async fn erase_exactly(
        &self,
        conversations: &[ConversationId],
        records: &[u64],
        ends_contacts: bool,
    ) -> Result<Vec<ConversationId>, Error> {
        if ends_contacts {
            self.cancel_with_tickets(conversations).await?;
        }
        let mut erased = Vec::new();
        for conversation in conversations {
            erased.extend(erase_conversation(self.node(), self.tenant, *conversation).await.map_err(Error::Erase)?);
            self.node().introduce(self.tenant, *conversation, "");
        }
        self.destroy_all(|| records.iter().map(|id| self.index.record(*id)).collect()).await?;
        self.erase_records_of(conversations).await.map(|_| erased)
    }

    pub(super) async fn destroy_all(&self, find: impl Fn() -> Result<Vec<Option<Stored>>, DocumentError>) -> Result<(), Error> {
        let destroy = || async {
            for record in find()?.into_iter().flatten() {
                self.destroy(&record).await?;
            }
            Ok(0)
        };
        self.changing(None, destroy).await.map(drop)
    }

    /// What an erasure will reach.
    pub async fn plan_erasure(&self, customer: &Customer) -> Result<ErasurePlan, Error> {
        self.node().catch_up(self.tenant).await?;
        self.reach(customer).await.map(ErasurePlan)
    }

    /// Whether a conversation may be another holder's than the plan's customer's. One that is erased no longer tells whose it was.
    pub async fn may_be_anothers(
        &self,
        customer: &Customer,
        plan: &ErasurePlan,
        conversation: ConversationId,
    ) -> Result<bool, Error> {
        if plan.spares(conversation) {
            return Ok(true);
        }
        // A key without a customer may hold only what an agent wrote after an erasure.
        let owner = self.with_keys(move |keys, tenant| customer_of(keys, tenant, conversation)).await?;
        if owner.is_some_and(|owner| !owner.is_none()) {
            return Ok(false);
        }
        Ok(owner.is_none() && !plan.0.divided.is_empty() || self.may_have_come_after(customer, conversation).await?)
    }

    /// The conversations that an erasure will reach. With `ends_contacts`, their calls are ended first, and log their records.
    pub async fn prepare_erasure(
        &self,
        customer: &Customer,
        plan: &ErasurePlan,
        ends_contacts: bool,
    ) -> Result<Vec<ConversationId>, Error> {
        let mut all = plan.0.conversations.clone();
        for handle in &plan.0.handles {
            all.extend(self.conversations(*handle).await?);
        }
        if !ends_contacts || customer.records.iter().any(|record| record.state == RecordState::Unreadable) {
            return Ok(all);
        }
        let calls = self.with_calls(all.clone()).await?;
        if !calls.is_empty() {
            self.cancel_contacts(calls.clone()).await?;
            let until = Instant::now() + HANG_UP_WAIT;
            while Instant::now() < until && !self.with_calls(calls.clone()).await?.is_empty() {
                tokio::time::sleep(HANG_UP_POLL).await;
            }
        }
        Ok(all)
    }

    async fn with_calls(&self, mut conversations: Vec<ConversationId>) -> Result<Vec<ConversationId>, Error> {
        let node = self.node();
        let found = node.query(self.tenant, move |machine| {
            conversations.retain(|id| machine.call(*id).is_some_and(|call| call.node.is_some()));
            conversations
        });
        Ok(found.await?)
    }

    async fn cancel_with_tickets(&self, conversations: &[ConversationId]) -> Result<(), Error> {
        let mut all = conversations.to_vec();
        for conversation in conversations {
            all.extend(tickets_in(self.node(), self.tenant, *conversation).await.map_err(Error::Erase)?);
        }
        self.cancel_contacts(all).await
    }

    async fn cancel_contacts(&self, conversations: Vec<ConversationId>) -> Result<(), Error> {
        let (node, reason) = (self.node(), ReasonName::of(ERASED_REASON));
        for _ in 0..ATTEMPTS {
            node.catch_up(self.tenant).await?;
            let conversations = conversations.clone();
            let open = node.query(self.tenant, move |machine| {
                let open = |conversation| {
                    let view = machine.conversation(conversation)?;
                    let (contact, seat) = view.contact.map(|open| (open.contact, open.seat))?;
                    let mut claims = machine.seat_snapshot(seat).into_iter().flat_map(|snapshot| snapshot.claims);
                    let claim = claims.find(|claim| claim.contact == contact && claim.wrap_up_until.is_none());
                    Some((view.account, conversation, contact, claim.map(|claim| (seat, claim.claim))))
                };
                conversations.into_iter().filter_map(open).collect::<Vec<_>>()
            });
            let mut is_done = true;
            for (account, conversation, contact, claim) in open.await? {
                let mut id = [0; 16];
                getrandom::fill(&mut id).map_err(|_| Error::Internal("the system's random number generator failed"))?;
                let id = u128::from_le_bytes(id) | 1;
                // Only its agent can cancel a contact that is being served.
                let input = if let Some((seat, claim)) = claim {
                    Input::Seat(SeatInput {
                        seat,
                        command: CommandId(id),
                        act: SeatAct::Close { claim, exit: Closing::Cancelled(reason) },
                    })
                } else {
                    let act = InboundAct::Task(Task::new(TaskAction::Cancel { contact, reason }, 0));
                    Input::Inbound(Inbound {
                        account,
                        conversation,
                        event: EventId(id),
                        customer: CustomerId::NONE,
                        known_n: 0,
                        act,
                    })
                };
                let outcome = node.submit(self.tenant, &input).await?;
                is_done &= matches!(outcome, Outcome::Done { .. } | Outcome::Duplicate { .. } | Outcome::Refused(Refusal::NotOpen));
            }
            if is_done {
                return Ok(());
            }
        }
        Err(Error::NotReplicated("one of the customer's contacts could not be cancelled; erase the customer again"))
    }
}
