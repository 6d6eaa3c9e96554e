//! [`Call`]: each verb of a router as a value, and the inputs of the tenant that it stands for.

use super::{Agent, Contact, Error, Refusal};
use crate::tenant::AccessChange;
use crate::{Tenant, payload, policy};
use alloc::string::String;
use core::time::Duration;
use tidegate_model::input::{Admin, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput, TransferTo};
use tidegate_model::name::symbol;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::task::{PreferredAgents, Task, TaskAction};
use tidegate_model::{
    AccountId, ClaimId, CommandId, ContactId, ConversationId, CustomerId, EventId, OfferId, QueueName, ReasonName, SeatId,
};

/// The channel account of every embedded contact.
pub const EMBEDDED_ACCOUNT: AccountId = AccountId(1);

/// The profile of [`EMBEDDED_ACCOUNT`].
pub fn embedded_account() -> AccountProfile {
    AccountProfile::new("embedded", Delivery::View)
}

/// One call of a router, for a program that records or replays them. Each does what the method of its name does.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Call {
    /// With the policy's text.
    SetPolicy(String),
    /// With the agent.
    SignIn(Agent),
    /// With the agent.
    SetAgent(Agent),
    /// With the agent's id.
    Pause(u64),
    /// With the agent's id.
    Ready(u64),
    /// With the agent's id.
    SignOut(u64),
    /// With the agent's id.
    RemoveAgent(u64),
    /// With the contact.
    Submit(Contact),
    /// With the changed contact.
    Update(Contact),
    /// With the contact's id.
    Cancel(u128),
    /// With the contact's id.
    Abandon(u128),
    /// With the ids of the agent and the contact.
    Accept(u64, u128),
    /// With the ids of the agent and the contact.
    Decline(u64, u128),
    /// With the ids of the agent and the contact, and the queue.
    Transfer(u64, u128, String),
    /// With the ids of the agent and the contact.
    Complete(u64, u128),
    /// With the ids of the agent and the contact.
    EndWrapUp(u64, u128),
    /// With the new time.
    AdvanceTo(Duration),
}

/// What a call's inputs need from the tenant's state.
#[derive(Debug, Default)]
pub struct Found {
    version: u32,
    removals: u32,
    offer: OfferId,
    claim: ClaimId,
    contact: ContactId,
}

/// Finds the tenant's own ids for those of a call.
pub fn look_up(call: &Call, tenant: &Tenant) -> Result<Found, Error> {
    let mut found = Found { version: tenant.version(), ..Found::default() };
    let desk = |agent| tenant.seat_snapshot(SeatId(agent)).ok_or(Error::Refused(Refusal::UnknownSeat));
    match *call {
        Call::RemoveAgent(agent) => found.removals = tenant.seat_access(SeatId(agent)).removals,
        Call::Update(Contact { id, .. }) | Call::Cancel(id) => {
            let open = tenant.conversation(ConversationId(id)).and_then(|view| view.contact);
            found.contact = open.ok_or(Error::Refused(Refusal::NotOpen))?.contact;
        }
        Call::Accept(agent, contact) | Call::Decline(agent, contact) => {
            let open = desk(agent)?.offers.into_iter().find(|open| open.conversation.0 == contact);
            found.offer = open.ok_or(Error::Refused(Refusal::OfferGone))?.offer;
        }
        Call::Transfer(agent, contact, _) | Call::Complete(agent, contact) | Call::EndWrapUp(agent, contact) => {
            // An agent can serve a contact while wrapping up an earlier one with the same id.
            let in_wrap_up = matches!(call, Call::EndWrapUp(..));
            let mut claims = desk(agent)?.claims.into_iter();
            let open = claims.find(|open| open.conversation.0 == contact && open.wrap_up_until.is_some() == in_wrap_up);
            found.claim = open.ok_or(Error::Refused(Refusal::ClaimGone))?.claim;
        }
        _ => {}
    }
    Ok(found)
}

/// Gives a call's inputs in order, until one fails. They have no event or command id. [`Call::AdvanceTo`] has none.
pub fn give_inputs(call: &Call, found: &Found, mut give: impl FnMut(Input<'_>) -> Result<(), Error>) -> Result<(), Error> {
    let Found { version, removals, offer, claim, contact } = *found;
    let none = ReasonName::NONE;
    let task = |id, action| inbound(id, CustomerId::NONE, InboundAct::Task(Task::new(action, 0)));
    match call {
        Call::SetPolicy(text) => {
            let plan = policy::WholePolicy::parse("policy", text)?.encode(version);
            // The hash only labels decisions here, so it need not be cryptographic.
            let mut hash = [0; 32];
            hash[..8].copy_from_slice(&symbol(text).to_le_bytes());
            give(Input::Admin(Admin::Policy { hash, plan: &plan }))
        }
        Call::SetAgent(agent) | Call::SignIn(agent) => {
            give(Input::Admin(Admin::Agent { seat: SeatId(agent.id), profile: &payload::agent(agent.checked_profile()?) }))?;
            if matches!(call, Call::SignIn(_)) {
                give(command(agent.id, SeatAct::SignIn))?;
                give(command(agent.id, SeatAct::Ready))?;
            }
            Ok(())
        }
        Call::Pause(agent) => give(command(*agent, SeatAct::Pause { reason: none })),
        Call::Ready(agent) => give(command(*agent, SeatAct::Ready)),
        Call::SignOut(agent) => give(command(*agent, SeatAct::SignOut)),
        Call::RemoveAgent(agent) => [AccessChange::Disable, AccessChange::Remove]
            .into_iter()
            .try_for_each(|change| give(Input::Admin(Admin::Agent { seat: SeatId(*agent), profile: &change.payload(removals) }))),
        Call::Submit(new) if new.preferred.is_empty() => {
            give(inbound(new.id, new.customer, InboundAct::Begin { with: FirstOwner::Queue, request: new.request()? }))
        }
        Call::Submit(new) => {
            let packed = PreferredAgents::pack(&new.preferred);
            let preferred = PreferredAgents::read(&packed);
            let preferred =
                preferred.ok_or(Error::Invalid("a contact prefers at most 20 agents, each with a score of 0 to 100"))?;
            let create = TaskAction::Create { with: FirstOwner::Queue, request: new.request()?, preferred };
            give(inbound(new.id, new.customer, InboundAct::Task(Task::new(create, 0))))
        }
        Call::Update(changed) => {
            let request = changed.request()?;
            let update = TaskAction::Update {
                contact,
                queue: Some(request.queue),
                class: Some(request.class),
                skills: Some(request.skills),
            };
            give(task(changed.id, update))
        }
        Call::Cancel(id) => give(task(*id, TaskAction::Cancel { contact, reason: none })),
        Call::Abandon(id) => give(inbound(*id, CustomerId::NONE, InboundAct::Leave)),
        Call::Accept(agent, _) => give(command(*agent, SeatAct::Accept { offer })),
        Call::Decline(agent, _) => give(command(*agent, SeatAct::Decline { offer, reason: none })),
        Call::Transfer(agent, _, queue) => {
            give(command(*agent, SeatAct::Transfer { claim, to: TransferTo::Queue(QueueName::of(queue)) }))
        }
        Call::Complete(agent, _) => give(command(*agent, SeatAct::End { claim })),
        Call::EndWrapUp(agent, _) => give(command(*agent, SeatAct::WrapUp { claim, code: none })),
        Call::AdvanceTo(_) => Ok(()),
    }
}

const fn command(agent: u64, act: SeatAct<'_>) -> Input<'_> {
    Input::Seat(SeatInput { seat: SeatId(agent), command: CommandId::NONE, act })
}

const fn inbound(contact: u128, customer: CustomerId, act: InboundAct<'_>) -> Input<'_> {
    let conversation = ConversationId(contact);
    Input::Inbound(Inbound { account: EMBEDDED_ACCOUNT, conversation, event: EventId::NONE, customer, known_n: 0, act })
}
