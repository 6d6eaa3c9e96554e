//! The tokio rim of an AI agent's seat: it signs the seat in, and moves notices, pages, questions and commands.
//!
//! Nothing waits for anything else: whatever is on its way is one of a set of futures, one a conversation at a time. A command is given again
//! under its id until the router has taken it. When the run ends the seat's link goes down and its contacts stay: the next run reads them and goes
//! on. Whoever starts it gives the contacts back where no next run comes ([`give_back`]).

use crate::answering::Answering;
use crate::hooks::{ClassRules, Hooks};
use crate::jobs::{self, Output};
use crate::machine::{Act, AiAgent, Command, Machine, PAGE, Work};
use crate::mind::Fault;
use crate::services::LogNote;
use crate::talk::{LastProgress, Route};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::input::{Closing, SeatAct, SeatInput};
use tidegate_model::output::{HandOver, Outcome, Presence, Refusal, SeatNotice};
use tidegate_model::port::{BoxFuture, Ingress, PortError, SeatPort, SeatSink, TranscriptItem};
use tidegate_model::{ClaimId, ClassName, CommandId, ConversationId, Millis, QueueName, SeatId, TenantId, Timestamp};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until};

/// Notices and wakes that wait for the seat at most; past it the seat is read anew.
const MAIL_MAX: usize = 1_024;
/// Pause before a port that failed is asked again.
const PAUSE: Millis = Millis(500);
/// Commands that may follow a hand-over to a queue that is gone. Each has a number of its own.
const FALLBACKS: u64 = 2;

/// Why a seat serves no more.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AiError {
    /// Somebody else signed in on it.
    #[error("a desk signed in on the AI agent's seat")]
    Replaced,
    /// The router does not take it.
    #[error("the router refuses the AI agent's seat: {0:?}")]
    Refused(Outcome),
    /// The router is gone, or cannot write.
    #[error("the router is closed to the AI agent's seat: {0:?}")]
    Closed(PortError),
}

/// What a seat reaches.
#[derive(Clone)]
pub struct Ports {
    /// The tenant.
    pub tenant: TenantId,
    /// The seat.
    pub seat: SeatId,
    /// A random number of this run: ids of its commands begin there.
    pub run: u128,
    /// The way of seats.
    pub seats: Arc<dyn SeatPort>,
    /// The way of customers: transcripts are read there.
    pub ingress: Arc<dyn Ingress>,
}

impl Ports {
    /// Gives a command until the router has taken it: its id makes a repetition harmless.
    fn command(&self, number: u64, command: Command) -> BoxFuture<Result<Outcome, PortError>> {
        let ports = self.clone();
        Box::pin(async move { ports.act(number, command.act()).await })
    }

    async fn act(&self, number: u64, act: SeatAct<'_>) -> Result<Outcome, PortError> {
        let input = SeatInput { seat: self.seat, command: CommandId(self.run.wrapping_add(u128::from(number)).max(1)), act };
        loop {
            match self.seats.command(self.tenant, input).await {
                Err(PortError::Busy { retry_after }) => sleep(Duration::from_millis(retry_after.0.max(1))).await,
                Err(PortError::AskAgain { .. }) => sleep(Duration::from_millis(PAUSE.0)).await,
                taken => return taken,
            }
        }
    }
}

/// What the router left for the seat.
#[derive(Debug, Default)]
struct Mail {
    notices: VecDeque<SeatNotice>,
    wakes: BTreeMap<ConversationId, u32>,
    is_lost: bool,
    is_replaced: bool,
}

#[derive(Debug, Default)]
struct PostBox {
    mail: Mutex<Mail>,
    bell: Notify,
}

impl PostBox {
    fn leave(&self, what: impl FnOnce(&mut Mail)) {
        let mut mail = self.mail.lock();
        what(&mut mail);
        if mail.notices.len() > MAIL_MAX || mail.wakes.len() > MAIL_MAX {
            // The snapshot that follows tells more than any of these.
            *mail = Mail { is_lost: true, is_replaced: mail.is_replaced, ..Mail::default() };
        }
        drop(mail);
        self.bell.notify_one();
    }
}

impl SeatSink for PostBox {
    fn notice(&self, notice: SeatNotice) {
        self.leave(|mail| mail.notices.push_back(notice));
    }

    fn wake(&self, conversation: ConversationId, n: u32) {
        self.leave(|mail| {
            let newest = mail.wakes.entry(conversation).or_default();
            *newest = n.max(*newest);
        });
    }

    fn replaced(&self) {
        self.leave(|mail| mail.is_replaced = true);
    }
}

/// What has come of something that was on its way.
enum Came {
    Command(Option<ConversationId>, Command, Result<Outcome, PortError>),
    Page(ConversationId, Result<Vec<TranscriptItem>, PortError>),
    Answer(ConversationId, Option<ClaimId>, u32, Result<(Output, u32), Fault>),
    Job(ConversationId, Option<ClaimId>, u32, Output),
    Logged(ConversationId, Option<ClaimId>, Option<u32>),
    Class(ConversationId, Option<ClassName>, ClassRules),
    Rested(ConversationId),
}

/// Serves contacts on a seat until `until` resolves. The settings in `agent` may change meanwhile.
///
/// # Errors
/// [`AiError`]; a busy router is none, and neither is a mind that fails.
pub async fn serve(
    ports: Ports,
    mut agent: watch::Receiver<AiAgent>,
    mind: Arc<dyn Answering>,
    hooks: Option<Arc<dyn Hooks>>,
    until: impl Future<Output = ()>,
) -> Result<(), AiError> {
    let mail = Arc::new(PostBox::default());
    let _watch = ports.seats.watch(ports.tenant, ports.seat, Arc::clone(&mail) as Arc<dyn SeatSink>);
    match ports.act(0, SeatAct::SignIn).await.map_err(AiError::Closed)? {
        Outcome::Done { .. } | Outcome::Duplicate { .. } => {}
        outcome => return Err(AiError::Refused(outcome)),
    }
    let started = Instant::now();
    let now = || Timestamp(u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX));
    let mut machine = Machine::new(agent.borrow_and_update().clone(), ports.seat, now());
    let mut on_its_way: FuturesUnordered<BoxFuture<Came>> = FuturesUnordered::new();
    let mut number = 0;
    mail.leave(|mail| mail.is_lost = true);
    let mut until = std::pin::pin!(until);
    loop {
        while let Some(act) = machine.poll(now()) {
            number += 1;
            on_its_way.push(match act {
                Act::Command(Some(conversation), Command::TimeOut(claim)) if machine.is_unanswered(conversation) => {
                    Box::pin(end_unanswered(ports.clone(), number, conversation, claim))
                }
                Act::Command(Some(conversation), Command::HandOver(claim, queue, why)) => {
                    let (first, people) = (number, agent.borrow().people);
                    number += FALLBACKS;
                    let why = (why, machine.detailed_route(conversation));
                    Box::pin(hand_over(ports.clone(), hooks.clone(), first, conversation, claim, [queue, people], why))
                }
                Act::Command(None, command @ Command::WrapUp(_, code)) => {
                    let named = hooks.as_ref().zip(machine.topic(code)).map(|(hooks, topic)| hooks.keep_name(topic));
                    let ports = ports.clone();
                    Box::pin(async move {
                        if let Some(named) = named {
                            named.await;
                        }
                        let outcome = ports.command(number, command.clone()).await;
                        Came::Command(None, command, outcome)
                    })
                }
                act => begin(&ports, &machine, &mind, hooks.as_ref(), number, act),
            });
        }
        while let Some((conversation, services, work)) = machine.poll_work() {
            let (claim, mind) = (machine.claim(conversation), Arc::clone(&mind));
            on_its_way.push(Box::pin(async move {
                match work {
                    Work::Log(note) => Came::Logged(conversation, claim, services.log(conversation, note).await),
                    Work::Job(number, job) => Came::Job(conversation, claim, number, job.run(mind, services, conversation).await),
                }
            }));
        }
        let deadline = machine.next_deadline(now()).map(|at| started + Duration::from_millis(at.0));
        tokio::select! {
            biased;
            () = &mut until => break,
            Ok(()) = agent.changed() => machine.reconfigure(agent.borrow_and_update().clone(), now()),
            Some(came) = on_its_way.next() => match came {
                Came::Command(_, _, Err(error @ (PortError::Closed | PortError::LogFailed | PortError::Suspended | PortError::Deleted))) => {
                    return Err(AiError::Closed(error));
                }
                Came::Command(Some(conversation), command, outcome) => machine.done(now(), conversation, &command, &outcome),
                // An offer that is gone, a wrap-up that ended by itself: its notice is on the way.
                Came::Command(None, ..) => {}
                Came::Page(conversation, Ok(items)) => machine.page(now(), conversation, Ok(&items)),
                Came::Page(conversation, Err(_)) => machine.page(now(), conversation, Err(PAUSE)),
                Came::Answer(conversation, claim, number, came) => {
                    let output = machine.count(now(), came);
                    if machine.claim(conversation) == claim {
                        machine.finished(now(), conversation, number, output);
                    }
                }
                Came::Job(conversation, claim, ..) | Came::Logged(conversation, claim, _) if machine.claim(conversation) != claim => {}
                Came::Job(conversation, _, number, output) => machine.finished(now(), conversation, number, output),
                Came::Logged(conversation, _, n) => machine.logged(now(), conversation, n),
                Came::Class(conversation, class, rules) => {
                    let services = hooks.as_ref().map(|hooks| hooks.services());
                    machine.set_services(conversation, services, &rules);
                    machine.class_with_rules(now(), conversation, class, rules.idle_limit, rules.is_people_only);
                }
                Came::Rested(conversation) => machine.rested(now(), conversation),
            },
            () = mail.bell.notified() => {
                let Mail { notices, wakes, is_lost, is_replaced } = std::mem::take(&mut *mail.mail.lock());
                if is_replaced {
                    return Err(AiError::Replaced);
                }
                if is_lost {
                    let seat = ports.seats.snapshot(ports.tenant, ports.seat).await.map_err(AiError::Closed)?;
                    machine.snapshot(now(), &seat);
                }
                if notices.iter().any(|notice| matches!(notice, SeatNotice::Presence { presence: Presence::SignedOut })) {
                    hooks.iter().for_each(|hooks| hooks.signed_out());
                }
                notices.iter().for_each(|notice| machine.notice(now(), notice));
                wakes.into_iter().for_each(|(conversation, n)| machine.wake(now(), conversation, n));
            }
            () = sleep_until(deadline.unwrap_or(started)), if deadline.is_some() => {}
        }
    }
    // No new offers; the contacts wait for the next run.
    ports.act(number + 1, SeatAct::LinkDown).await.map(drop).map_err(AiError::Closed)
}

/// Hands over to `queue`, or else to `people` or where the server says. Ends the contact as missed if the policy has no such queue.
async fn hand_over(
    ports: Ports,
    hooks: Option<Arc<dyn Hooks>>,
    number: u64,
    conversation: ConversationId,
    claim: ClaimId,
    [queue, people]: [QueueName; 2],
    (why, detail): (HandOver, Option<Route>),
) -> Came {
    for (number, wanted) in (number..).zip([queue, people]) {
        let chosen = match &hooks {
            Some(hooks) => hooks.hand_over_queue([wanted, people]).await,
            None => Some(wanted),
        };
        let Some(chosen) = chosen else { break };
        let act = detail.as_ref().map_or(SeatAct::HandOver { claim, queue: chosen, why }, |route| route.act(claim, chosen));
        let outcome = ports.act(number, act).await;
        if !matches!(outcome, Ok(Outcome::Refused(Refusal::UnknownQueue))) {
            return Came::Command(Some(conversation), Command::HandOver(claim, queue, why), outcome);
        }
        tracing::warn!(tenant = ports.tenant.0, seat = %ports.seat, "a hand-over was refused, because the policy lacks its queue");
    }
    end_unanswered(ports, number + FALLBACKS, conversation, claim).await
}

/// Ends a chat that timed out as missed. The router reads no text, so it takes "I am not sure" for an answer.
async fn end_unanswered(ports: Ports, number: u64, conversation: ConversationId, claim: ClaimId) -> Came {
    let act = SeatAct::Close { claim, exit: Closing::Unanswered };
    Came::Command(Some(conversation), Command::TimeOut(claim), ports.act(number, act).await)
}

fn begin(
    ports: &Ports,
    machine: &Machine,
    mind: &Arc<dyn Answering>,
    hooks: Option<&Arc<dyn Hooks>>,
    number: u64,
    act: Act,
) -> BoxFuture<Came> {
    match act {
        Act::Command(conversation, command) => {
            let taken = ports.command(number, command.clone());
            Box::pin(async move { Came::Command(conversation, command, taken.await) })
        }
        Act::Page(conversation, after) => {
            let page = ports.ingress.transcript(ports.tenant, conversation, after, PAGE);
            Box::pin(async move { Came::Page(conversation, page.await) })
        }
        Act::Class(conversation) => {
            let (context, hooks) = (ports.seats.context(ports.tenant, conversation), hooks.cloned());
            Box::pin(async move {
                let context = context.await;
                let class = context.as_ref().map(|context| context.class);
                let Some((known, hooks)) = context.zip(hooks) else {
                    return Came::Class(conversation, class, ClassRules::default());
                };
                Came::Class(conversation, class, hooks.class_rules(known.class, known.account).await)
            })
        }
        Act::Ask(conversation, question_number, question) => {
            let (claim, answer) =
                (machine.claim(conversation), jobs::ask(Arc::clone(mind), machine.services(conversation), question));
            Box::pin(async move { Came::Answer(conversation, claim, question_number, answer.await) })
        }
        Act::Rest(conversation, span) => Box::pin(async move {
            sleep(Duration::from_millis(span.0)).await;
            Came::Rested(conversation)
        }),
    }
}

/// The seat will not come back: its contacts go to their queues with their seniority. `run` must be another number than that of the run before.
///
/// # Errors
/// [`AiError::Closed`].
pub async fn give_back(ports: &Ports) -> Result<(), AiError> {
    ports.act(0, SeatAct::LeaseEnd).await.map(drop).map_err(AiError::Closed)
}

/// Moves the contacts of a seat that nobody serves any more to `people`, and signs it out. `ports.run` must be new.
///
/// # Errors
/// The router took no command.
pub async fn hand_over_all(ports: &Ports, people: QueueName, log: &LogNote) -> Result<(), PortError> {
    ports.act(0, SeatAct::LinkDown).await?;
    let claims = ports.seats.snapshot(ports.tenant, ports.seat).await?.claims;
    // A parked contact waits for its customer, and is routed anew when they write.
    let open = claims.iter().filter(|claim| claim.wrap_up_until.is_none() && claim.parked.is_none());
    let commands = (1..).zip(open).map(|(at, open)| leave(ports, 2 * at, open.conversation, open.claim, people, log));
    futures_util::future::try_join_all(commands.collect::<Vec<_>>()).await?;
    ports.act(1, SeatAct::SignOut).await.map(drop)
}

/// Hands over one contact with its form's summary and priority. It uses two command numbers.
async fn leave(
    ports: &Ports,
    number: u64,
    conversation: ConversationId,
    claim: ClaimId,
    people: QueueName,
    log: &LogNote,
) -> Result<(), PortError> {
    let (mut progress, mut after) = (LastProgress::default(), 0);
    loop {
        let page = ports.ingress.transcript(ports.tenant, conversation, after, PAGE).await.unwrap_or_default();
        let Some(last) = page.last().filter(|item| item.n > after) else { break };
        after = last.n;
        page.iter().for_each(|item| progress.read(item));
    }
    let (note, [queue, class]) = progress.leave();
    if let Some(note) = note {
        log(conversation, note).await;
    }
    for (number, queue) in (number..).zip([queue.as_deref().map_or(people, QueueName::of), people]) {
        let act = match class.as_deref().map(ClassName::of) {
            Some(class) => SeatAct::HandOverAs { claim, queue, class, why: HandOver::Failure.into() },
            None => SeatAct::HandOver { claim, queue, why: HandOver::Failure },
        };
        if !matches!(ports.act(number, act).await?, Outcome::Refused(Refusal::UnknownQueue)) {
            break;
        }
    }
    Ok(())
}
