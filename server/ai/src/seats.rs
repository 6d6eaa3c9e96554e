//! Serves one AI agent's seat: signs it in, starts it again after a fault, and hands its contacts to people when it is deleted.
//!
//! A run that ends by a fault gives its contacts back to their queues first. Any other run leaves them on the seat, and the next one,
//! on this node or a new leader, reads their transcripts and goes on.

use super::AiConfig;
use super::hand_over;
use super::minds::Current;
use super::services::{NodeServices, SeatServices};
use futures_util::StreamExt as _;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::rim::{give_back, hand_over_all, serve};
use tidegate_ai::{AiAgent, AiError, ClassRules, Hooks, Note, Ports, Services};
use tidegate_model::input::{Admin, Input};
use tidegate_model::name::symbol;
use tidegate_model::port::{BoxFuture, Ingress as _, PortError};
use tidegate_model::{AccountId, ClassName, QueueName, SeatId, TenantId};
use tidegate_router::node::Cells;
use tidegate_services::{Senders, random};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// Before a seat whose run ended by a fault is tried again.
const PAUSE: Duration = Duration::from_secs(1);
/// The first and the longest pause between two looks at a seat that cannot be used.
const LOOK_MIN: Duration = Duration::from_millis(20);
const LOOK_MAX: Duration = Duration::from_secs(2);
/// How long a seat has to sign off. Without a majority its last command is never answered.
const SIGN_OFF_MAX: Duration = Duration::from_secs(3);
/// Seats that a reload retires at once.
const HAND_OVERS_AT_ONCE: usize = 64;

/// What a seat is to do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    Serve,
    /// The node stops.
    Stop,
    /// The agent was deleted.
    Retire,
}

/// An AI agent and its seat.
pub(super) struct Seat {
    pub(super) cells: Cells,
    pub(super) tenant: TenantId,
    pub(super) seat: SeatId,
    pub(super) settings: watch::Receiver<AiAgent>,
    pub(super) mind: Current,
    /// None until the tools are in force.
    pub(super) services: watch::Receiver<Option<NodeServices>>,
}

struct SeatHooks {
    cells: Cells,
    tenant: TenantId,
    seat: SeatId,
    services: Arc<dyn Services>,
    senders: Arc<dyn Senders>,
    signed_out: Notify,
}

impl Hooks for SeatHooks {
    fn services(&self) -> Arc<dyn Services> {
        Arc::clone(&self.services)
    }

    fn class_rules(&self, name: ClassName, account: AccountId) -> BoxFuture<ClassRules> {
        let is_chinese = self.senders.is_chinese(self.tenant, account);
        let rules = self.cells.of(self.tenant).query(self.tenant, move |machine| {
            let policy = machine.policy()?;
            let class = policy.classes.iter().find(|class| ClassName::of(&class.name) == name);
            let idle_limit = Some(class.and_then(|class| class.idle_close_after).unwrap_or(policy.idle_close_after));
            Some(ClassRules { idle_limit, is_people_only: class.is_some_and(|class| class.people_only), is_chinese })
        });
        Box::pin(async move { rules.await.ok().flatten().unwrap_or_default() })
    }

    fn hand_over_queue(&self, wanted: [QueueName; 2]) -> BoxFuture<Option<QueueName>> {
        hand_over::queue(&self.cells, self.tenant, self.seat, wanted)
    }

    fn keep_name(&self, text: String) -> BoxFuture<()> {
        let (node, tenant, symbol) = (self.cells.of(self.tenant).clone(), self.tenant, symbol(&text));
        Box::pin(async move {
            let is_new = node.query(tenant, move |machine| !machine.is_recent_name(symbol));
            if is_new.await == Ok(true) {
                let _tried_again_next_time = node.submit(tenant, &Input::Admin(Admin::Names { names: text.as_bytes() })).await;
            }
        })
    }

    fn signed_out(&self) {
        self.signed_out.notify_one();
    }
}

async fn ordered_away(mut orders: watch::Receiver<Order>) {
    let _or_dropped = orders.wait_for(|order| *order != Order::Serve).await.is_ok();
}

/// A seat, whichever node serves it.
struct Place<'a> {
    cells: &'a Cells,
    tenant: TenantId,
    seat: SeatId,
}

impl Place<'_> {
    /// Each has its own command ids.
    fn ports(&self) -> Ports {
        let run = random().map(|bytes| u128::from_be_bytes(std::array::from_fn(|at| bytes[at]))).unwrap_or_default();
        let cells = Arc::new(self.cells.clone());
        Ports { tenant: self.tenant, seat: self.seat, run, seats: cells.clone(), ingress: cells }
    }

    /// The generation of the seat's access. None unless it is an enabled AI agent's, in a tenant that is active.
    async fn generation(&self) -> Option<u32> {
        self.cells.check_active(self.tenant).ok()?;
        let seat = self.seat;
        let access =
            self.cells.of(self.tenant).query(self.tenant, move |machine| machine.is_ai(seat).then(|| machine.seat_access(seat)));
        access.await.ok().flatten().filter(|access| !access.disabled).map(|access| access.generation)
    }

    async fn hand_over(&self, people: QueueName) {
        let hand_over = async {
            // The seat may be a person's by now.
            if self.generation().await.is_none() {
                return Ok(());
            }
            let queue = hand_over::queue(self.cells, self.tenant, self.seat, [people; 2]).await;
            let (cells, tenant) = (self.cells.clone(), self.tenant);
            let log = move |conversation, note: Note| -> BoxFuture<()> {
                let cells = cells.clone();
                Box::pin(async move {
                    if let Err(error) = super::services::log_note(&cells, tenant, conversation, &note).await {
                        tracing::warn!(tenant = tenant.0, ?error, "a form's summary could not be logged");
                    }
                })
            };
            hand_over_all(&self.ports(), queue.unwrap_or(people), &log).await
        };
        if !matches!(timeout(SIGN_OFF_MAX, hand_over).await, Ok(Ok(()))) {
            tracing::warn!(tenant = self.tenant.0, seat = %self.seat, "a deleted AI agent's contacts go back to their own queues");
        }
    }
}

/// Hands to people the contacts of the seats that a reload removes. They leave the roster next, which would only requeue them.
pub async fn hand_over_removed(cells: &Cells, before: &[AiConfig], after: &[AiConfig]) {
    let kept: BTreeSet<_> = after.iter().flat_map(|new| new.seats().map(|seat| (new.tenant, seat))).collect();
    let mut hand_overs = Vec::new();
    for old in before {
        let (tenant, people) = (old.tenant, old.agent.people);
        for seat in old.seats().filter(|seat| !kept.contains(&(tenant, *seat))) {
            hand_overs.push(async move { Place { cells, tenant, seat }.hand_over(people).await });
        }
    }
    futures_util::stream::iter(hand_overs).buffer_unordered(HAND_OVERS_AT_ONCE).count().await;
}

impl Seat {
    /// Serves until `orders` says otherwise or its sender is dropped.
    pub(super) async fn serve(self, orders: watch::Receiver<Order>) {
        let too_late = async {
            ordered_away(orders.clone()).await;
            // A deleted tenant's agent asks its model nothing more.
            if self.cells.check_active(self.tenant) != Err(PortError::Deleted) {
                sleep(SIGN_OFF_MAX).await;
            }
        };
        tokio::select! {
            () = self.keep_serving(&orders) => {}
            () = too_late => {}
        }
        // A run may have ended by itself, and left contacts on the seat.
        ordered_away(orders.clone()).await;
        let is_retired = *orders.borrow() == Order::Retire;
        if is_retired {
            let people = self.settings.borrow().people;
            self.place().hand_over(people).await;
        }
    }

    fn place(&self) -> Place<'_> {
        Place { cells: &self.cells, tenant: self.tenant, seat: self.seat }
    }

    async fn usable(&self) -> u32 {
        self.mind.ready().await;
        let _or_stopping = self.services.clone().wait_for(Option::is_some).await.is_ok();
        let mut pause = LOOK_MIN;
        loop {
            if let Some(generation) = self.place().generation().await {
                return generation;
            }
            sleep(pause).await;
            pause = LOOK_MAX.min(pause * 2);
        }
    }

    async fn keep_serving(&self, orders: &watch::Receiver<Order>) {
        let (tenant, seat) = (self.tenant.0, self.seat);
        loop {
            let generation = tokio::select! {
                biased;
                () = ordered_away(orders.clone()) => return,
                generation = self.usable() => generation,
            };
            let Some(node) = self.services.borrow().clone() else { return };
            let senders = Arc::clone(&node.senders);
            let services = Arc::new(SeatServices { node, tenant: self.tenant, seat, mind: self.mind.clone() });
            let hooks = Arc::new(SeatHooks {
                cells: self.cells.clone(),
                tenant: self.tenant,
                seat,
                services,
                senders,
                signed_out: Notify::new(),
            });
            // A task of its own for its panics, which ends with this one.
            let mut run = JoinSet::new();
            let (mind, until) = (Arc::new(self.mind.clone()), ordered_away(orders.clone()));
            run.spawn(serve(self.place().ports(), self.settings.clone(), mind, Some(hooks.clone()), until));
            // A seat that a supervisor signs out stays so. One that was disabled or suspended comes back when that is over.
            let lost_access = async {
                loop {
                    hooks.signed_out.notified().await;
                    if self.place().generation().await != Some(generation) {
                        break;
                    }
                }
            };
            let served = tokio::select! {
                Some(served) = run.join_next() => served,
                () = lost_access => {
                    run.shutdown().await;
                    continue;
                }
            };
            match served {
                Ok(Err(AiError::Closed(PortError::Suspended))) => continue,
                Ok(Ok(()) | Err(AiError::Closed(_))) => return,
                Ok(Err(error @ AiError::Replaced)) => return tracing::error!(tenant, %seat, %error, "an AI agent has stopped"),
                Ok(Err(error)) => tracing::error!(tenant, %seat, %error, "an AI agent is restarting"),
                Err(error) => tracing::error!(tenant, %seat, %error, "an AI agent is restarting"),
            }
            if let Err(error) = give_back(&self.place().ports()).await {
                return tracing::error!(tenant, %seat, %error, "an AI agent's contacts could not be returned to the queue");
            }
            let _or_paused = timeout(PAUSE, ordered_away(orders.clone())).await;
        }
    }
}
