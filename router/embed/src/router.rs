//! [`Router`]: the verbs of the in-memory router, as inputs of a node.

use crate::cluster::Transport;
use crate::{Agent, Call, Contact, Conversation, Error, Events, Refusal, RoutingError, TENANT, random_id};
use std::sync::Arc;
use tidegate_core::Tenant;
use tidegate_core::embed::{give_inputs, look_up};
use tidegate_model::input::{Admin, Inbound, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::output::{LimitKind, Outcome};
use tidegate_model::port::{Ingress as _, PortError};
use tidegate_model::{CommandId, EventId, Millis, codec, size};
use tidegate_node::node::{ActivateError, IfActive, NodeHandle, PolicyText};
use tokio::task::JoinSet;

/// A durable router on the system's clock. Clones share it, and any task may call it.
///
/// Call [`Self::close`] before the program ends. Without that nothing is lost either, but the next start replays more of the log.
#[derive(Clone)]
pub struct Router {
    inner: Arc<Inner>,
}

struct Inner {
    node: NodeHandle,
    transport: Option<Arc<Transport>>,
    /// Dropping it stops the behaviours, which hold the node.
    _behaviours: JoinSet<()>,
}

impl Router {
    pub(crate) fn new(node: NodeHandle, transport: Option<Arc<Transport>>, behaviours: JoinSet<()>) -> Self {
        Self { inner: Arc::new(Inner { node, transport, _behaviours: behaviours }) }
    }

    pub(crate) fn node(&self) -> &NodeHandle {
        &self.inner.node
    }

    /// Replaces the policy. Waiting contacts keep their place.
    pub async fn set_policy(&self, text: &str) -> Result<(), Error> {
        self.call(Call::SetPolicy(text.into())).await
    }

    /// Adds or updates an agent, and makes them ready.
    pub async fn sign_in(&self, agent: Agent) -> Result<(), Error> {
        self.call(Call::SignIn(agent)).await
    }

    /// Adds an agent, or replaces their skills and capacity. Their presence stays as it is.
    pub async fn set_agent(&self, agent: Agent) -> Result<(), Error> {
        self.call(Call::SetAgent(agent)).await
    }

    /// Offers the agent no more contacts. They keep those that they have.
    pub async fn pause(&self, agent: u64) -> Result<(), Error> {
        self.call(Call::Pause(agent)).await
    }

    /// Offers the agent contacts again, after a pause or a missed offer.
    pub async fn ready(&self, agent: u64) -> Result<(), Error> {
        self.call(Call::Ready(agent)).await
    }

    /// Returns the agent's offers and contacts to their places in the queue.
    pub async fn sign_out(&self, agent: u64) -> Result<(), Error> {
        self.call(Call::SignOut(agent)).await
    }

    /// Signs the agent out, and frees their place under the limit of agents.
    pub async fn remove_agent(&self, agent: u64) -> Result<(), Error> {
        self.call(Call::RemoveAgent(agent)).await
    }

    /// Queues a contact.
    pub async fn submit(&self, contact: Contact) -> Result<(), Error> {
        self.call(Call::Submit(contact)).await
    }

    /// Replaces the queue, class and skills of a contact that no agent has accepted. It keeps the time that it has waited.
    pub async fn update(&self, changed: Contact) -> Result<(), Error> {
        self.call(Call::Update(changed)).await
    }

    /// Ends a contact that no agent has accepted. It does not count as abandoned.
    pub async fn cancel(&self, contact: u128) -> Result<(), Error> {
        self.call(Call::Cancel(contact)).await
    }

    /// Ends a contact because its customer left.
    pub async fn abandon(&self, contact: u128) -> Result<(), Error> {
        self.call(Call::Abandon(contact)).await
    }

    /// Accepts an offer.
    pub async fn accept(&self, agent: u64, contact: u128) -> Result<(), Error> {
        self.call(Call::Accept(agent, contact)).await
    }

    /// Declines an offer. The contact keeps its place.
    pub async fn decline(&self, agent: u64, contact: u128) -> Result<(), Error> {
        self.call(Call::Decline(agent, contact)).await
    }

    /// Moves a contact that the agent serves to a queue.
    pub async fn transfer(&self, agent: u64, contact: u128, queue: &str) -> Result<(), Error> {
        self.call(Call::Transfer(agent, contact, queue.into())).await
    }

    /// Ends a contact as served. The agent is free after the queue's `wrap_up`.
    pub async fn complete(&self, agent: u64, contact: u128) -> Result<(), Error> {
        self.call(Call::Complete(agent, contact)).await
    }

    /// Ends a wrap-up early.
    pub async fn end_wrap_up(&self, agent: u64, contact: u128) -> Result<(), Error> {
        self.call(Call::EndWrapUp(agent, contact)).await
    }

    /// Does what the method of the call's name does. [`Call::AdvanceTo`] is refused, because this router reads the clock.
    pub async fn call(&self, call: Call) -> Result<(), Error> {
        match call {
            Call::SetPolicy(text) => self.activate(text).await,
            Call::AdvanceTo(_) => Err(RoutingError::Invalid("a durable router follows the system's clock").into()),
            call => self.perform(move |tenant| encode(&call, tenant)).await,
        }
    }

    /// The open offers, and then every event from now on, whichever call or node caused it.
    pub async fn events(&self) -> Result<Events, Error> {
        Events::start(self.clone()).await
    }

    /// The conversation of the contact with this id.
    pub fn conversation(&self, contact: u128) -> Conversation {
        Conversation::new(self.clone(), contact)
    }

    /// Looks at the state after every call that has returned on any node, for instance at `Tenant::queues`. Keep it short: nothing
    /// is routed meanwhile.
    pub async fn read<R: Send + 'static>(&self, look: impl FnOnce(&Tenant) -> R + Send + 'static) -> Result<R, Error> {
        self.node().catch_up(TENANT).await?;
        Ok(self.node().query(TENANT, look).await?)
    }

    /// Whether this node decides, and runs the behaviours. A lone node always does.
    pub fn is_leader(&self) -> bool {
        self.node().cluster().is_none_or(|cluster| cluster.leads())
    }

    /// Finishes the calls that are under way, writes a snapshot and stops, for all clones. A leader hands over first.
    pub async fn close(&self) -> Result<(), Error> {
        let drained = self.node().drain().await;
        if let Some(transport) = &self.inner.transport {
            transport.0.leave().await;
        }
        drained.map(drop).map_err(Error::setup)
    }

    async fn activate(&self, text: String) -> Result<(), Error> {
        let node = self.node();
        let source = PolicyText { file: "policy".to_owned(), text };
        let activated = async {
            let checked = node.activate(TENANT, source.clone(), IfActive::Any, true).await?;
            node.catch_up(TENANT).await.map_err(ActivateError::Port)?;
            if node.policy_hash(TENANT).await.map_err(ActivateError::Port)? == Some(checked.hash) {
                return Ok(checked);
            }
            node.activate(TENANT, source, IfActive::Any, false).await
        };
        match activated.await {
            Ok(_) => Ok(()),
            Err(ActivateError::Invalid(faults)) => Err(RoutingError::from(faults).into()),
            Err(ActivateError::Refused(outcome)) => check(outcome),
            Err(ActivateError::Port(error)) => Err(error.into()),
            Err(_) => Err(PortError::Busy { retry_after: Millis(100) }.into()),
        }
    }

    /// Submits the entries that `plan` makes of the tenant's state. A full table grows, and the call begins again.
    pub(crate) async fn perform(
        &self,
        plan: impl Fn(&Tenant) -> Result<Vec<Vec<u8>>, RoutingError> + Send + Sync + 'static,
    ) -> Result<(), Error> {
        let node = self.node();
        let plan = Arc::new(plan);
        let mut has_caught_up = self.is_leader();
        loop {
            let plan = Arc::clone(&plan);
            let (entries, limits, has_room) =
                node.query(TENANT, move |tenant| (plan(tenant), tenant.limits(), tenant.offer_fits())).await?;
            let entries = match entries {
                // This replica may not have the offer or the contact yet.
                Err(RoutingError::Refused(_)) if !std::mem::replace(&mut has_caught_up, true) => {
                    node.catch_up(TENANT).await?;
                    continue;
                }
                entries => entries?,
            };
            if !has_room && self.grow(&limits, LimitKind::Engagements).await? {
                continue;
            }
            match self.submit_all(&entries).await {
                Err(Error::Routing(RoutingError::Refused(Refusal::Limit(full)))) if self.grow(&limits, full).await? => {}
                result => return result,
            }
        }
    }

    /// Returns whether the table is larger now. Callers who saw the same limits ask for the same new ones, so it doubles once.
    async fn grow(&self, seen: &Limits, full: LimitKind) -> Result<bool, Error> {
        let Some(larger) = size::doubled(seen, full) else { return Ok(false) };
        // It is refused if another call has grown the tenant further.
        self.node().submit(TENANT, &Input::Admin(Admin::Limits(larger))).await?;
        Ok(self.node().query(TENANT, tidegate_core::Tenant::limits).await? != *seen)
    }

    async fn submit_all(&self, entries: &[Vec<u8>]) -> Result<(), Error> {
        let node = self.node();
        for entry in entries {
            let entry = codec::decode(entry).map_err(|error| PortError::Invalid { what: error.to_string() })?;
            let id = random_id()?;
            let submitted = match entry.input {
                Input::Inbound(inbound) => node.accept(TENANT, Inbound { event: EventId(id), ..inbound }),
                Input::Seat(SeatInput { seat, act, .. }) => {
                    // There is no connection whose loss could sign the agent out.
                    let act = if act == SeatAct::SignIn { SeatAct::SignInWithoutDesk } else { act };
                    tidegate_model::port::SeatPort::command(node, TENANT, SeatInput { seat, command: CommandId(id), act })
                }
                input => node.submit(TENANT, &input),
            };
            check(submitted.await?)?;
        }
        Ok(())
    }
}

impl std::fmt::Debug for Router {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Router").field("is_leader", &self.is_leader()).finish_non_exhaustive()
    }
}

fn encode(call: &Call, tenant: &Tenant) -> Result<Vec<Vec<u8>>, RoutingError> {
    let mut entries = Vec::new();
    give_inputs(call, &look_up(call, tenant)?, |input| {
        entries.push(encoded(&input));
        Ok(())
    })?;
    Ok(entries)
}

pub(crate) fn encoded(input: &Input<'_>) -> Vec<u8> {
    let mut entry = Vec::new();
    codec::encode(&mut entry, TENANT, input);
    entry
}

fn check(outcome: Outcome) -> Result<(), Error> {
    match outcome {
        Outcome::Refused(refusal) => Err(RoutingError::Refused(refusal).into()),
        Outcome::Conflict => Err(PortError::Busy { retry_after: Millis(0) }.into()),
        _ => Ok(()),
    }
}
