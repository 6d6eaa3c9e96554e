//! [`Actor`]: one behaviour in one conversation. When it is woken it reads on, fires its timers, and logs what its steps did.

use super::{Behaviour, Step, StepError};
use crate::node::NodeHandle;
use futures_util::FutureExt as _;
use std::panic::AssertUnwindSafe;
use std::time::Duration;
use tidegate_cell::cell::submit_in_term;
use tidegate_core::tenant::{Progress, behaviour_progress};
use tidegate_model::behaviour::{BehaviourId, Timers};
use tidegate_model::input::{Inbound, Input};
use tidegate_model::name::symbol;
use tidegate_model::output::Outcome;
use tidegate_model::port::{Ingress as _, PortError};
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, TenantId, Term, Timestamp, behaviour};
use tokio::time::timeout;

/// Items of one read.
const PAGE_ITEMS: usize = 128;
/// How long a behaviour may take for one step.
const STEP_TIME_MAX: Duration = Duration::from_secs(30);

/// Why a run ended early. The next one begins from the logged progress.
#[derive(Debug, thiserror::Error)]
pub(super) enum Interruption {
    #[error("the behaviour failed: {0}")]
    Failed(StepError),
    #[error(transparent)]
    Unavailable(#[from] PortError),
    #[error("the step was not logged: {0:?}")]
    NotLogged(Outcome),
}

/// Where and when an actor runs.
pub(super) struct Place {
    pub node: NodeHandle,
    pub term: Term,
    pub tenant: TenantId,
    pub conversation: ConversationId,
    /// When the behaviour began to run for this tenant.
    pub since: Timestamp,
}

/// What an actor knows between two runs.
#[derive(Default)]
pub(super) struct Actor {
    /// The steps for all items up to this are logged, or did nothing.
    pub seen: u32,
    /// As they are logged.
    pub timers: Timers,
    /// Whether a run was interrupted, so that the log may be ahead of the fields above.
    pub is_in_doubt: bool,
}

pub(super) const fn id_of<B: Behaviour>() -> BehaviourId {
    BehaviourId(symbol(B::NAME))
}

/// Whether an item of this time is too old for the behaviour.
pub(super) fn is_too_old<B: Behaviour>(at: Timestamp, now: Timestamp) -> bool {
    Duration::from_millis(now.since(at).0) > B::MAX_ITEM_AGE
}

/// Runs a behaviour's code, which may panic or hang.
async fn guarded(work: impl Future<Output = Result<(), StepError>>) -> Result<(), Interruption> {
    match timeout(STEP_TIME_MAX, AssertUnwindSafe(work).catch_unwind()).await {
        Ok(Ok(result)) => result,
        Ok(Err(_)) => Err("it panicked".into()),
        Err(_) => Err("a step took more than 30 seconds".into()),
    }
    .map_err(Interruption::Failed)
}

impl Actor {
    /// Returns when every item is seen and no timer is due.
    pub(super) async fn run<B: Behaviour>(&mut self, behaviour: &mut B, place: &Place) -> Result<(), Interruption> {
        if self.is_in_doubt {
            self.reload::<B>(place).await?;
        }
        loop {
            self.read_on(behaviour, place).await?;
            let now = place.node.cell().log_time();
            let Some((name, _)) = self.timers.iter().filter(|(_, at)| **at <= now).min_by_key(|(_, at)| **at) else {
                return Ok(());
            };
            let name = name.clone();
            let mut step = self.step::<B>(place);
            step.at = now;
            step.timers.remove(&name);
            guarded(async { behaviour.on_timer(&mut step, &name).await }).await?;
            self.commit::<B>(place, &mut step, true).await?;
        }
    }

    fn step<B: Behaviour>(&self, place: &Place) -> Step {
        Step {
            behaviour: B::NAME,
            tenant: place.tenant,
            conversation: place.conversation,
            at: Timestamp(0),
            cursor: self.seen,
            is_replay: false,
            timers: self.timers.clone(),
            inputs: Vec::new(),
        }
    }

    /// Timers are logged with the next input, or else after the last item. So one that is set and cancelled again costs no entry.
    async fn read_on<B: Behaviour>(&mut self, behaviour: &mut B, place: &Place) -> Result<(), Interruption> {
        let mut step = self.step::<B>(place);
        loop {
            let items = match place.node.transcript(place.tenant, place.conversation, step.cursor, PAGE_ITEMS).await {
                Err(PortError::Unknown) => Vec::new(),
                read => read?,
            };
            let now = place.node.cell().log_time();
            for item in &items {
                step.cursor = item.n;
                step.at = item.at;
                step.is_replay = item.at < place.since;
                if !is_too_old::<B>(item.at, now) {
                    let wanted = async {
                        if behaviour.wants(place.tenant, &item.item) { behaviour.on_item(&mut step, item).await } else { Ok(()) }
                    };
                    guarded(wanted).await?;
                }
                if !step.inputs.is_empty() {
                    self.commit::<B>(place, &mut step, false).await?;
                } else if step.timers == self.timers {
                    self.seen = item.n;
                }
            }
            if items.len() < PAGE_ITEMS {
                break;
            }
        }
        if step.timers == self.timers { Ok(()) } else { self.commit::<B>(place, &mut step, false).await }
    }

    /// The logged progress; none once the conversation is closed.
    async fn progress<B: Behaviour>(place: &Place) -> Result<Option<Progress>, PortError> {
        let conversation = place.conversation;
        place.node.cell().query(place.tenant, move |machine| behaviour_progress(machine, id_of::<B>(), conversation)).await
    }

    async fn reload<B: Behaviour>(&mut self, place: &Place) -> Result<(), PortError> {
        let progress = Self::progress::<B>(place).await?.unwrap_or_default();
        if progress.revision > 0 {
            self.seen = self.seen.max(progress.cursor);
        }
        self.timers = progress.timers;
        self.is_in_doubt = false;
        Ok(())
    }

    async fn commit<B: Behaviour>(&mut self, place: &Place, step: &mut Step, needs_newest: bool) -> Result<(), Interruption> {
        let inputs = std::mem::take(&mut step.inputs);
        match Self::progress::<B>(place).await? {
            None => {
                tracing::warn!(behaviour = B::NAME, tenant = place.tenant.0, "a step is dropped: its conversation has been closed");
                step.timers.clear();
            }
            // An earlier run logged a step that this one does not know of.
            Some(progress) if progress.revision > 0 && (progress.cursor > self.seen || progress.timers != self.timers) => {
                return Err(Interruption::NotLogged(Outcome::Conflict));
            }
            Some(progress) => {
                let mut entries = Vec::new();
                inputs.iter().for_each(|input| behaviour::pack(&mut entries, input));
                let logged = behaviour::Step {
                    behaviour: id_of::<B>(),
                    revision: progress.revision,
                    cursor: step.cursor,
                    needs_newest,
                    timers: &behaviour::pack_timers(&step.timers),
                    entries: &entries,
                };
                match place.submit(place.inbound(progress.account, logged)).await? {
                    Outcome::Done { .. } => {}
                    other => return Err(Interruption::NotLogged(other)),
                }
            }
        }
        self.seen = step.cursor;
        self.timers.clone_from(&step.timers);
        Ok(())
    }
}

impl Place {
    fn inbound<'a>(&self, account: AccountId, step: behaviour::Step<'a>) -> Inbound<'a> {
        let conversation = self.conversation;
        Inbound { account, conversation, event: EventId::NONE, customer: CustomerId::NONE, known_n: 0, act: step.act() }
    }

    async fn submit(&self, inbound: Inbound<'_>) -> Result<Outcome, PortError> {
        submit_in_term(self.node.cell(), self.term, self.tenant, &Input::Inbound(inbound)).await
    }
}
