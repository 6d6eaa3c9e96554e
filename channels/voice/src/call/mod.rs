//! One call as an actor. It owns the call's dialogs and its room, and makes them follow the contact in the log.
//!
//! After every message it derives who hears whom from its state (`audio`), so no order of events leaves a wrong bridge.
//! `caller` is the way through menu and queue, `agents` connects whoever has the contact, `commands` is what desks ask, and `talk`
//! is speech. `dial` makes SIP legs, and `outside` and `refer` transfer calls. `campaign` is a campaign's call,
//! and `standby` connects agents' phones before it is dialled.
//! `reachable` sees to it that no caller is left alone.
//! The actor may wait for the log; SIP and audio go on in their own tasks meanwhile.

mod agentless;
mod agents;
mod audio;
mod caller;
mod campaign;
mod choices;
mod commands;
mod connection;
mod dial;
mod end;
mod forms;
mod menu;
mod opt_outs;
mod outside;
mod reachable;
mod record;
mod refer;
pub(crate) mod standby;
mod survey;
mod talk;
mod voicemail;

pub(crate) use campaign::Campaign;
pub use commands::Action;
pub use end::Cause;

use crate::campaign::opts_out;
use crate::dialler::{Dialler, Route};
use crate::exchange::Slot;
use crate::line::Line;
use crate::log::{Log, number};
use crate::settings::{Choice, Language};
use crate::{Task, bot, sip};
use agents::Party;
use caller::Stage;
use connection::Connection;
use opt_outs::OptOuts;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::OptOutBy;
use tidegate_http::Problem;
use tidegate_media::webrtc::Browser;
use tidegate_media::{Event, LegId, Link, Port, Room};
use tidegate_model::call::{CallEvent, CallView};
use tidegate_model::input::ContactRequest;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::output::Item;
use tidegate_model::port::{CustomerGrant, Egress, PortError, TranscriptItem, Watch};
use tidegate_model::{CallDirection, ConversationId, Millis, SeatId};
use tokio::sync::oneshot;
use tokio::time::Instant;

const CUSTOMER: LegId = LegId(0);
const TICK: Duration = Duration::from_secs(1);
/// Ticks between two looks at the contact, in case a notice was lost.
const LOOK_EVERY: u32 = 10;
/// The items that the start of a call may log.
const START_ITEMS_MAX: u32 = 8;

pub type Reply<T> = oneshot::Sender<Result<T, Problem>>;
type Step = Result<(), PortError>;

pub enum Origin {
    /// With the route of the dialled number.
    Trunk(Box<sip::Incoming>, Port, Choice, Arrival),
    Phone(Box<PhoneCall>),
    Web(Browser, CustomerGrant),
    /// `is_new` unless the agent has a contact in the conversation.
    Agent {
        seat: SeatId,
        is_new: bool,
    },
    /// A callback or a voicemail is offered to an agent with a SIP phone. Once they pick up, it dials or plays the message.
    Offer {
        seat: SeatId,
        dials: bool,
    },
    /// With the agent of a preview.
    Campaign(Box<Campaign>, SeatId),
}

/// How a trunk's call came in.
pub(crate) struct Arrival {
    /// Its position among the line's trunks.
    pub trunk: usize,
    /// The dialled number.
    pub to: String,
}

/// A call that an agent dials on their SIP phone.
pub(crate) struct PhoneCall {
    pub seat: SeatId,
    pub number: String,
    pub incoming: sip::Incoming,
    pub port: Port,
}

pub struct Opening {
    slot: Slot,
    origin: Origin,
    number: String,
    name: String,
}

pub enum Msg {
    Begin(Box<Origin>, String, Reply<()>),
    /// The contact may have changed.
    Look,
    /// The transcript has items up to this number.
    Woken(u32),
    Tick,
    /// A progressive call has lost its agent. The reply says whether this one was still ringing, and is now cancelled.
    CancelIfRinging(oneshot::Sender<bool>),
    Sip(LegId, sip::Event),
    /// The next route to a peer that is to be called, if one is left.
    Routed(LegId, Box<(Dialler, Option<Route>)>),
    /// The agent's phone dials during this call.
    SecondCall(Box<PhoneCall>),
    Menu(u32, Box<menu::Outcome>),
    Media(Event),
    Bot(LegId, bot::Event),
    SpeechFailed(String),
    /// A campaign's customer has said something.
    Transcribing(tokio::task::JoinHandle<String>),
    /// What a campaign's customer said, and the survey's question that was open then.
    Understood(Option<u32>, String),
    /// From an agent's desk; with no seat, from the customer's page. Without an action it asks for the call's state.
    Command(SeatId, Option<Action>, Reply<Value>),
    End(Cause),
}

impl Opening {
    pub const fn new(slot: Slot, origin: Origin, number: String, name: String) -> Self {
        Self { slot, origin, number, name }
    }
}

pub fn unavailable() -> Problem {
    Problem::of("busy", "no call can be made now; try again").after(Millis(1_000))
}

/// Starts a call's actor, and resolves once the call is in the log.
pub async fn open(opening: Opening) -> Result<(), Problem> {
    let (supervisor, (reply, begun)) = (opening.slot.exchange.supervisor.get_cell(), oneshot::channel());
    Actor::spawn_linked(None, CallActor, (opening, reply), supervisor).await.map_err(|_| unavailable())?;
    begun.await.unwrap_or_else(|_| Err(unavailable()))
}

struct CallActor;

struct Call {
    line: Arc<Line>,
    me: ActorRef<Msg>,
    log: Log,
    room: Room,
    /// The contact as it was seen last, and the last item that was read.
    view: CallView,
    n: u32,
    /// What the caller has asked for so far.
    request: ContactRequest,
    number: String,
    /// The customer's name, as their network or the campaign's row gives it.
    name: String,
    language: Language,
    /// None until the customer is dialled.
    customer: Option<Connection>,
    /// The leg that the events of the customer's dialog name. It changes when their trunk transfers the call.
    customer_dialog: LegId,
    outside: Option<outside::Outside>,
    second_call: Option<refer::SecondCall>,
    is_web: bool,
    /// Whether the contact ends with the call. A chat's does not, nor does a callback that is still to be made.
    owns_contact: bool,
    /// Whether a voicemail could be stored when the call began.
    has_room_for_message: bool,
    stage: Stage,
    /// When the stage's next step is due.
    due: Option<Instant>,
    /// Counts prompts, so that only the end of the newest one counts.
    cue: u32,
    parties: Vec<Party>,
    legs: u32,
    audio: audio::State,
    talk: talk::State,
    choices: choices::State,
    form: forms::State,
    menu: menu::State,
    campaign: Option<Box<Campaign>>,
    opt_outs: Option<Arc<OptOuts>>,
    agentless: agentless::State,
    survey: survey::State,
    ticks: u32,
    is_over: bool,
    /// The contact was transferred, and no agent has failed to take it since.
    is_new_transfer: bool,
    /// The agent whose phone has just refused a transfer, and until when that answer stands.
    passed_over: Option<(SeatId, Instant)>,
    /// Since when the caller's queue has been closed and without agents.
    deserted_since: Option<Instant>,
    /// The customer was erased during the call, or is being erased.
    is_erased: bool,
    saver: Option<crate::lost::Saver>,
    slot: Slot,
    _ticker: Task,
    _watch: Box<dyn Watch>,
}

struct Waker(ActorRef<Msg>);

impl Egress for Waker {
    fn wake(&self, _: ConversationId, n: u32) {
        let _ended = self.0.cast(Msg::Woken(n));
    }
}

impl Actor for CallActor {
    type Msg = Msg;
    /// Nothing once the call is over.
    type State = Option<Box<Call>>;
    type Arguments = (Opening, Reply<()>);

    async fn pre_start(&self, me: ActorRef<Msg>, (opening, reply): Self::Arguments) -> Result<Self::State, ActorProcessingErr> {
        let Opening { slot, origin, number, name } = opening;
        let (line, (tenant, conversation)) = (Arc::clone(&slot.line), slot.key);
        let mut log = Log::new(&slot.exchange, tenant, line.account.account, conversation);
        match &origin {
            Origin::Web(_, grant) => (log.account, log.customer) = (grant.account, grant.customer),
            _ => log.customer = line.config.settings.customer(tenant, &number),
        }
        let is_web = matches!(origin, Origin::Web(..));
        let opt_outs =
            if let Origin::Campaign(campaign, _) = &origin { Some(OptOuts::new(&line, &log, &campaign.script)) } else { None };
        me.cast(Msg::Begin(Box::new(origin), name, reply))?;
        slot.fill(me.clone(), log.customer);
        let (heard, ticked) = (me.clone(), me.clone());
        let ticker = async move {
            while ticked.cast(Msg::Tick).is_ok() {
                tokio::time::sleep(TICK).await;
            }
        };
        Ok(Some(Box::new(Call {
            opt_outs: opt_outs.clone(),
            room: line.listener.engine.room(move |event| {
                let _ended = heard.cast(match &opt_outs {
                    Some(opt_outs) => opt_outs.hear(event),
                    None => Msg::Media(event),
                });
            }),
            _watch: log.host.ports.ingress.watch(tenant, conversation, Arc::new(Waker(me.clone()))),
            _ticker: Task::spawn(ticker),
            view: CallView::default(),
            n: 0,
            request: ContactRequest { queue: line.config.queue, ..ContactRequest::default() },
            language: line.config.settings.language,
            customer: None,
            customer_dialog: CUSTOMER,
            outside: None,
            second_call: None,
            menu: menu::State::default(),
            campaign: None,
            agentless: agentless::State::default(),
            survey: survey::State::default(),
            owns_contact: false,
            has_room_for_message: false,
            stage: Stage::Connecting,
            due: None,
            cue: 0,
            parties: Vec::new(),
            legs: 0,
            audio: audio::State::default(),
            talk: talk::State::default(),
            choices: choices::State::default(),
            form: forms::State::default(),
            ticks: 0,
            is_new_transfer: false,
            passed_over: None,
            deserted_since: None,
            is_over: false,
            is_erased: false,
            saver: None,
            is_web,
            number,
            name: String::new(),
            slot,
            line,
            me,
            log,
        })))
    }

    async fn handle(&self, me: ActorRef<Msg>, message: Msg, state: &mut Self::State) -> Result<(), ActorProcessingErr> {
        // While the handler has the call, a panic or an error drops it, which hangs up.
        let Some(mut call) = state.take() else { return Ok(()) };
        match Box::pin(call.take(message)).await {
            // A deletion cuts its tenant's calls.
            Err(PortError::Deleted) => call.is_over = true,
            taken => taken.map_err(|error| format!("the log did not take an event: {error:?}"))?,
        }
        if call.is_over {
            call.saver.iter().for_each(crate::lost::Saver::discard);
            me.stop(None);
        } else {
            *state = Some(call);
        }
        Ok(())
    }
}

impl Call {
    async fn take(&mut self, message: Msg) -> Step {
        match message {
            Msg::Begin(origin, name, reply) => {
                self.name.clone_from(&name);
                let begun = self.begin(*origin, &name).await?;
                self.is_over |= begun.is_err();
                let _nobody_waits = reply.send(begun);
            }
            Msg::Woken(n) if n <= self.n => return Ok(()),
            Msg::Look | Msg::Woken(_) => self.look(0).await?,
            Msg::Tick => self.on_tick().await?,
            Msg::CancelIfRinging(reply) => {
                let is_ringing = self.stage == Stage::Campaign(caller::Phase::Ringing);
                if is_ringing {
                    self.end(Cause::Agent).await?;
                }
                let _nobody_waits = reply.send(is_ringing);
            }
            Msg::Sip(leg, event) if leg == self.customer_dialog => self.on_sip(CUSTOMER, event).await?,
            Msg::Sip(CUSTOMER, _) => {}
            Msg::Sip(leg, event) => self.on_sip(leg, event).await?,
            Msg::Routed(leg, found) => self.on_routed(leg, *found).await?,
            Msg::SecondCall(call) => self.on_second_call(*call).await?,
            Msg::Menu(cue, outcome) => self.on_menu(cue, *outcome).await?,
            Msg::Transcribing(text) => self.understand(text),
            Msg::Understood(question, text) => self.on_understood(question, &text).await?,
            Msg::Media(Event::Audio(campaign::DETECTOR, frame)) => self.on_greeting(&frame).await?,
            Msg::Media(Event::Audio(leg, bytes)) => {
                self.tell_bot(leg, bot::Outgoing::Audio(bytes));
                return Ok(());
            }
            Msg::Media(event) => self.on_media(event).await?,
            Msg::Bot(leg, event) => self.on_bot(leg, event).await?,
            Msg::SpeechFailed(error) => self.on_speech_failed(&error).await?,
            Msg::Command(seat, action, reply) => {
                let done = self.command(seat, action).await?;
                // A desk that is told "paused" may rely on it.
                self.route().await?;
                let _nobody_waits = reply.send(done);
            }
            Msg::End(cause) => self.end(cause).await?,
        }
        self.follow_first_agent().await?;
        self.follow_outside().await?;
        self.follow_second_call().await;
        self.route().await?;
        self.measure_times();
        Ok(())
    }

    async fn begin(&mut self, origin: Origin, name: &str) -> Result<Result<(), Problem>, PortError> {
        let (mut route, mut phone) = (None, None);
        let (event, seat, count) = match origin {
            Origin::Trunk(incoming, port, choice, arrival) => {
                let (host, mut customer) =
                    (incoming.host(), Connection::new(&self.line, CallDirection::Inbound, &self.number, &arrival.to));
                customer.trunk = Some(arrival.trunk);
                customer.dialog = Some(incoming.start(self.line.peers(), self.sip_events(CUSTOMER)));
                (route, self.customer, self.menu.dialled) = (Some(choice), Some(customer), arrival.to);
                self.add_rtp(CUSTOMER, port, host).await;
                (CallEvent::Started, SeatId::NONE, "answered")
            }
            Origin::Phone(call) => {
                let seat = call.seat;
                self.stage = Stage::Dialling(caller::Dialling::AwaitsAgent);
                phone = Some(self.take_phone_call(*call).await);
                (CallEvent::Dialled, seat, "dialled")
            }
            Origin::Web(browser, _) => {
                self.customer = Some(Connection::new(&self.line, CallDirection::Web, "", ""));
                self.room.add(CUSTOMER, Link::Browser(browser)).await;
                (CallEvent::Started, SeatId::NONE, "web")
            }
            Origin::Agent { seat, is_new } => {
                self.stage = Stage::Dialling(caller::Dialling::AwaitsAgent);
                (if is_new { CallEvent::Dialled } else { CallEvent::Started }, seat, "dialled")
            }
            Origin::Campaign(campaign, seat) => {
                (self.stage, self.language) = (Stage::Dialling(caller::Dialling::AwaitsAgent), campaign.script.language);
                self.campaign = Some(campaign);
                (CallEvent::Started, seat, "dialled")
            }
            Origin::Offer { seat, dials } => {
                self.stage = Stage::Dialling(if dials { caller::Dialling::AwaitsAgent } else { caller::Dialling::Playback });
                (CallEvent::Started, seat, "dialled")
            }
        };
        let shown = [name, &self.number].join(" ");
        if let Some(shown) = [shown.trim(), name].into_iter().find(|shown| (1..=NAME_BYTES_MAX).contains(&shown.len())) {
            self.log.host.ports.ingress.introduce(self.log.tenant, self.log.conversation, shown);
        }
        let outcome = match self.log.event(event, seat, format!("{}\n{name}", self.number).trim_end()).await {
            Err(error @ PortError::Suspended) => return Ok(Err(Problem::of_port(&error))),
            outcome => outcome?,
        };
        let Some(n) = number(outcome) else { return Ok(Err(Problem::of_outcome(outcome).unwrap_or_else(unavailable))) };
        (self.n, self.view) = (n, self.log.view(n).await?);
        // An agent's dialling logs the contact's first items too.
        let items = self.log.host.transcript(self.log.tenant, self.log.conversation, n.saturating_sub(START_ITEMS_MAX)).await;
        let is_start = |item: &&TranscriptItem| matches!(item.item, Item::Call { event, .. } if event.starts());
        self.log.start = items.unwrap_or_default().iter().rfind(is_start).map_or(n, |item| item.n);
        self.line.count(count);
        if let Some(route) = route {
            self.answer(&route).await?;
        }
        if let Some((leg, connection)) = phone {
            self.add_dialling_phone(leg, connection).await?;
        }
        self.begin_attempt().await?;
        self.look(n).await.map(Ok)
    }

    async fn answer(&mut self, route: &Choice) -> Step {
        self.greet(route).await?;
        if let Some(customer) = &mut self.customer {
            customer.answer().await;
        }
        Ok(())
    }

    /// The line as it is now. Agents who join are reached where it says, since their desks go by it too.
    fn newest_line(&self) -> Arc<Line> {
        self.slot.exchange.last_version(self.line.id()).unwrap_or_else(|| Arc::clone(&self.line))
    }

    fn sip_events(&self, leg: LegId) -> impl Fn(sip::Event) + Send + Sync + use<> {
        let me = self.me.clone();
        move |event| drop(me.cast(Msg::Sip(leg, event)))
    }

    /// Reads the contact, at least up to item `n`, and follows it.
    async fn look(&mut self, n: u32) -> Step {
        if self.is_over {
            return Ok(());
        }
        // Without a leader the call goes on as it is.
        let Ok(view) = self.log.view(n).await else { return Ok(()) };
        if view.node != Some(self.log.holder) {
            // The other nodes have given this one up for dead, and settled the contact.
            self.is_over = true;
            return Ok(());
        }
        if view.n > self.n {
            let items = self.log.host.transcript(self.log.tenant, self.log.conversation, self.n).await.unwrap_or_default();
            if items.last().is_none_or(|last| last.n < view.n) {
                // An AI agent's last words must be read before it is seen to be gone. The next item or tick tries again.
                self.ticks = 0;
                return Ok(());
            }
            self.view = view;
            self.add_agents().await?;
            for item in items.iter().filter(|item| item.n <= self.view.n).cloned().collect::<Vec<_>>() {
                self.read(&item).await?;
            }
        } else {
            self.view = view;
        }
        self.follow_agents().await
    }

    async fn read(&mut self, item: &TranscriptItem) -> Step {
        self.n = item.n;
        self.choices.read(item);
        self.form.read(item);
        match item.item {
            Item::FromSeat { seat } => self.speak_message(seat, item.n, &String::from_utf8_lossy(&item.body)),
            Item::Explained { about: tidegate_model::output::About::Answer, .. } if self.waits_after_form() => {
                self.advise(String::from_utf8_lossy(&item.body).into_owned());
            }
            Item::Transferred => self.is_new_transfer = true,
            Item::FromCustomer if self.is_web && self.view.is_waiting => self.owns_contact = false,
            // A person who is told so uses the desk.
            Item::FromCustomer
                if self.campaign.is_some()
                    && self.stage == Stage::Queue
                    && !self.has_person()
                    && opts_out(&String::from_utf8_lossy(&item.body)) =>
            {
                self.opt_out(OptOutBy::Word).await?;
            }
            // The keys are destroyed next.
            Item::Ended { exit: tidegate_model::record::Exit::Cancelled(crate::log::ERASED) } => {
                self.is_erased = true;
                self.end(Cause::Erased).await?;
            }
            Item::Ended { exit } => self.on_contact_ended(exit).await?,
            _ => {}
        }
        Ok(())
    }

    async fn on_tick(&mut self) -> Step {
        // Nothing tells of an offer's end, and a phone must stop ringing.
        let is_ringing = self.parties.iter().any(|party| !party.agent.has_accepted);
        let is_due = is_ringing || matches!(self.stage, Stage::Campaign(_)) || self.ticks.is_multiple_of(LOOK_EVERY);
        self.ticks += 1;
        if is_due {
            self.look(0).await?;
            self.follow_erasure().await?;
        }
        self.save_open_legs().await;
        let keyed = self.form.tick(Instant::now());
        self.on_keyed(keyed).await?;
        // On the web, a silent customer may be typing.
        let is_callers_turn = self.audio.is_bridged && !self.is_web && !self.is_assistant_speaking();
        let silence = self.form.wait(Instant::now(), is_callers_turn);
        self.on_keyed(silence).await?;
        self.keep_caller_reachable().await?;
        self.cancel_without_agents().await?;
        if !self.is_over && !self.is_leaving_menu() && self.due.take_if(|due| *due <= Instant::now()).is_some() {
            self.on_due().await?;
        }
        Ok(())
    }

    /// After an erasure that left the contact open, the call goes on without its number, and takes no message.
    async fn follow_erasure(&mut self) -> Step {
        if self.is_erased || !self.log.is_erased().await {
            return Ok(());
        }
        (self.is_erased, self.has_room_for_message, self.number) = (true, false, String::new());
        self.name.clear();
        let is_pointless =
            matches!(self.stage, Stage::Voicemail(_) | Stage::Campaign(_) | Stage::Dialling(caller::Dialling::AwaitsAgent));
        if is_pointless { self.end(Cause::Erased).await } else { Ok(()) }
    }

    /// While a menu's outside number rings, the menu takes no keys and does not time out.
    fn is_leaving_menu(&self) -> bool {
        self.is_forwarding() && self.stage != Stage::Queue
    }

    async fn on_media(&mut self, event: Event) -> Step {
        match event {
            Event::Connected(CUSTOMER) => self.answer(&Choice::default()).await?,
            Event::Connected(leg) => self.on_connected(leg).await?,
            // A network may describe early media and send none. A leg that the room lacks has failed.
            Event::Lost(CUSTOMER) if self.is_dialling() && self.room.silent_for(CUSTOMER).await.is_some() => {}
            Event::Lost(CUSTOMER) => self.end(if self.is_web { Cause::Customer } else { Cause::Silence }).await?,
            Event::Lost(leg) if self.is_outside(leg) || self.is_second_call(leg) => {
                if self.connection(leg).is_some_and(|connection| connection.is_answered()) {
                    self.on_sip(leg, sip::Event::Ended(sip::End::Failed)).await?;
                }
            }
            Event::Lost(leg) => self.on_lost(leg).await?,
            Event::Key(leg, key) if self.stage == Stage::Forwarded => {
                let outside = self.outside.as_ref().filter(|_| leg == CUSTOMER);
                self.room.press(outside.map_or(CUSTOMER, |outside| outside.leg), key).await;
            }
            Event::Key(CUSTOMER, _) if self.is_leaving_menu() => {}
            Event::Key(CUSTOMER, key) if self.is_talking_outside() && self.audio.is_bridged && !self.audio.is_held => {
                if let Some(outside) = &self.outside {
                    self.room.press(outside.leg, key).await;
                }
            }
            Event::Key(CUSTOMER, key) => self.on_key(key).await?,
            Event::Key(leg, key) => self.on_agent_key(leg, key).await?,
            Event::Mark(CUSTOMER, name) => self.on_played(&name).await?,
            Event::Mark(agentless::ANNOUNCER, name) => self.on_announced(&name).await?,
            Event::Speaking(CUSTOMER) if self.takes_words() => self.on_customer_speaking(),
            Event::Mark(leg, name) => self.on_said(leg, &name).await?,
            Event::Speaking(CUSTOMER) => {
                self.form.hear_speech(Instant::now());
                self.interrupt().await;
            }
            Event::Utterance(leg, samples) => self.transcribe(leg, samples),
            Event::Closed => self.end(Cause::Failed).await?,
            Event::Speaking(_) | Event::Audio(..) | Event::Recorded(_) => {}
        }
        Ok(())
    }
}
