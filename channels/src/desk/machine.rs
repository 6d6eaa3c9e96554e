//! A desk's connection as a machine: text frames, notices and time in; frames and port calls out. No socket, clock, runtime.
//!
//! Driven as the web's machine: everything comes in by `on_*`, [`Machine::poll`] is drained, acts are carried out in order.
//! The machine keeps what its desk believes (offers, claims, and for each conversation served the newest number sent), so
//! that a snapshot can replace it at any moment: what the snapshot already told is not told again by a notice that was on its
//! way, and transcripts go on from the number where they stood. Only conversations of the seat's own claims are read: the
//! right to read moves with the assignment.

use crate::bucket::Bucket;
use crate::config::DeskLimits;
use crate::connection::{BadFrame, TYPING_EVERY, close, connection_methods};
use crate::desk::frame::{Cards, Command, DeskAct, DeskFrame, OfferCard, ServerFrame, answer, decode, notice, snapshot};
use crate::desk::hints::{Hint, Hints, Judged, Said};
use crate::item;
use crate::names::NameTable;
use crate::problem;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::output::{Outcome, SeatNotice};
use tidegate_model::port::{AgentGrant, PortError, Replies, SeatSnapshot, TranscriptItem};
use tidegate_model::unavailable::placeholder;
use tidegate_model::{ClaimId, ConversationId, Millis, OfferId, TenantId, Timestamp};

const AGAIN: Millis = Millis(50);
/// The pause after a conversation could not be read.
const AFTER_FAULT: Millis = Millis(1_000);
const OUT_MAX: usize = 64;
/// Close code of a desk that another one replaced.
pub const REPLACED: u16 = 4001;

/// What the machine asks for.
#[derive(Clone, PartialEq, Debug)]
pub enum Act {
    /// Check the token and bind the seat; answer by [`Machine::on_bound`].
    Bind {
        /// The agent's token.
        token: String,
        /// The resume token, if the desk has one.
        resume: Option<String>,
    },
    /// Read the seat; answer by [`Machine::on_snapshot`].
    Snapshot {
        /// Whose.
        grant: AgentGrant,
    },
    /// Hand this to the router; answer by [`Machine::on_outcome`].
    Submit {
        /// Whose.
        grant: AgentGrant,
        /// The command.
        command: Command,
    },
    /// Read items; answer by [`Machine::on_page`].
    Fetch {
        /// Whose.
        grant: AgentGrant,
        /// Of which conversation.
        conversation: ConversationId,
        /// After which number.
        after: u32,
        /// At most so many.
        max: usize,
    },
    /// Read what the desk shows to choose from; answer by [`Machine::on_catalogue`].
    Catalogue {
        /// Whose.
        grant: AgentGrant,
    },
    /// The agent is writing: pass it on.
    Typing {
        /// Whose.
        grant: AgentGrant,
        /// In which conversation.
        conversation: ConversationId,
    },
    /// Send a text frame.
    Send(String),
    /// Send an item, as a text frame.
    SendItem(String),
    /// Send a WebSocket ping.
    Ping,
    /// Ask what helps with a message; answer by [`Machine::on_hint`].
    Hint {
        /// Whose.
        grant: AgentGrant,
        /// In which conversation.
        conversation: ConversationId,
        /// The message's number.
        n: u32,
        /// The message.
        question: String,
        /// What was said before it.
        before: Vec<Said>,
    },
    /// Sum up a contact that the agent wraps up; answer by [`Machine::on_summary`].
    Summary(AgentGrant, ConversationId, Vec<Said>),
    /// The agent judged a draft: pass it on.
    Judged(Box<Judged>),
    /// The agent signed out: the seat needs no lease.
    SignedOut,
    /// Close and forget.
    Close {
        /// The code.
        code: u16,
        /// A short reason for people.
        reason: &'static str,
    },
}

/// A seat that was bound to this connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bound {
    /// Who.
    pub grant: AgentGrant,
    /// Token for the next time.
    pub resume: String,
    /// Whether it had waited.
    pub resumed: bool,
}

#[derive(Debug)]
enum Phase {
    SignIn,
    Binding,
    Open { grant: AgentGrant },
    Closed,
}

#[derive(Debug, Default)]
struct Cursor {
    sent: u32,
    /// The time of that item.
    sent_at: Timestamp,
    known: u32,
    /// Up to this number, items are read one by one.
    singly_until: u32,
    dirty: bool,
    /// The seat serves it no more: what is known is sent, then the cursor goes.
    leaving: bool,
    again_at: Option<Timestamp>,
    /// When a sign of typing went on, each way.
    typed_at: Option<Timestamp>,
    told_typing_at: Option<Timestamp>,
}

impl Cursor {
    fn wants(&self) -> bool {
        self.again_at.is_none() && (self.known > self.sent || (self.dirty && !self.leaving))
    }

    fn page_size(&self, limits: &DeskLimits) -> usize {
        if self.sent < self.singly_until { 1 } else { limits.page }
    }

    fn done(&self) -> bool {
        self.leaving && self.known <= self.sent
    }
}

/// The machine.
#[derive(Debug)]
pub struct Machine {
    limits: DeskLimits,
    names: Arc<NameTable>,
    phase: Phase,
    started: Timestamp,
    heard: Timestamp,
    pinged: bool,
    bucket: Bucket,
    strikes: u32,
    pending: VecDeque<Command>,
    in_flight: Option<(String, bool, Option<&'static str>)>,
    /// What the command in flight makes of a draft.
    judging: Option<Judged>,
    /// Where somebody helps.
    hints: Option<Hints>,
    out: VecDeque<Act>,
    named: BTreeMap<ConversationId, u32>,
    reading_snapshot: bool,
    snapshot_wanted: bool,
    told: bool,
    catalogue_wanted: bool,
    offers: BTreeSet<OfferId>,
    cards: Cards,
    claims: BTreeMap<ClaimId, ConversationId>,
    cursors: BTreeMap<ConversationId, Cursor>,
    turn: ConversationId,
    fetching: Option<ConversationId>,
    page: Option<(ConversationId, std::vec::IntoIter<TranscriptItem>)>,
    draining: Option<Millis>,
    is_away: bool,
    watches_lists: bool,
    /// The versions of the agent's lists that the desk was last told of.
    list_versions: Option<[u64; 2]>,
}

impl Machine {
    connection_methods!(first: Phase::SignIn, hello: "sign_in", request: DeskFrame::Command(Command), id: command_id, decode: decode);

    /// A machine for a connection opened at `now`.
    pub fn new(limits: DeskLimits, names: Arc<NameTable>, now: Timestamp) -> Self {
        Self {
            bucket: Bucket::new(limits.frames_per_second, limits.frames_burst, now),
            limits,
            names,
            phase: Phase::SignIn,
            started: now,
            heard: now,
            pinged: false,
            strikes: 0,
            pending: VecDeque::new(),
            in_flight: None,
            judging: None,
            hints: None,
            out: VecDeque::new(),
            named: BTreeMap::new(),
            reading_snapshot: false,
            snapshot_wanted: false,
            told: false,
            catalogue_wanted: false,
            offers: BTreeSet::new(),
            cards: Cards::new(),
            claims: BTreeMap::new(),
            cursors: BTreeMap::new(),
            turn: ConversationId(0),
            fetching: None,
            page: None,
            draining: None,
            is_away: false,
            watches_lists: false,
            list_versions: None,
        }
    }

    /// The same machine with somebody who helps with messages.
    pub fn helped(self) -> Self {
        Self { hints: Some(Hints::default()), ..self }
    }

    /// Whether notices may be handed over: not before the first snapshot, nor while one is being read.
    pub fn wants_notices(&self) -> bool {
        matches!(self.phase, Phase::Open { .. }) && self.told && !self.reading_snapshot && !self.snapshot_wanted
    }

    fn take(&mut self, now: Timestamp, frame: DeskFrame) -> bool {
        match (frame, &self.phase) {
            (DeskFrame::Ping, _) => {
                self.out.push_back(Act::Send(ServerFrame::Pong.text()));
                true
            }
            (DeskFrame::SignIn { token, resume, after }, Phase::SignIn) => {
                self.named = after.into_iter().collect();
                self.phase = Phase::Binding;
                self.out.push_back(Act::Bind { token, resume });
                true
            }
            (DeskFrame::SignIn { .. }, _) => self.refuse(None, &problem::out_of_order("already signed in")),
            (_, Phase::SignIn) => {
                self.refuse(None, &problem::out_of_order("sign in first"));
                self.close(close::POLICY, "sign_in expected");
                false
            }
            (DeskFrame::Command(command), Phase::Open { .. }) => self.enqueue(command),
            (DeskFrame::Command(command), _) => {
                self.refuse(Some(&command.command_id), &problem::out_of_order("wait for the welcome frame"))
            }
            (DeskFrame::Follow { conversation, after }, _) => match self.cursors.get_mut(&conversation) {
                Some(cursor) if !cursor.leaving && after <= cursor.sent => {
                    if self.page.as_ref().is_some_and(|(of, _)| *of == conversation) {
                        self.page = None;
                    }
                    if self.fetching == Some(conversation) {
                        // The page on its way begins elsewhere: it is thrown away when it comes.
                        self.fetching = Some(ConversationId(0));
                    }
                    cursor.known = cursor.known.max(cursor.sent);
                    cursor.sent = after;
                    cursor.dirty = true;
                    true
                }
                Some(cursor) if !cursor.leaving => {
                    let newest = cursor.sent;
                    self.refuse(None, &Problem::field("after", format!("after is {after}, but {newest} is the newest item sent")))
                }
                _ => {
                    let problem = Problem::of("foreign-conversation", "an agent can read only conversations assigned to them");
                    self.refuse(None, &problem.at("conversation"))
                }
            },
            // Ephemeral: never logged and first to be dropped. A claim that has just ended is no mistake of the agent's.
            (DeskFrame::Typing { claim }, Phase::Open { grant }) => {
                if let Some(conversation) = self.claims.get(&claim)
                    && let Some(cursor) = self.cursors.get_mut(conversation)
                    && !cursor.leaving
                    && cursor.typed_at.is_none_or(|last| now >= last + TYPING_EVERY)
                {
                    cursor.typed_at = Some(now);
                    self.out.push_back(Act::Typing { grant: grant.clone(), conversation: *conversation });
                }
                true
            }
            (DeskFrame::Typing { .. }, _) => true,
            (DeskFrame::WatchLists, _) => {
                self.watches_lists = true;
                true
            }
            // As typing: a draft that is gone needs no judgement.
            (DeskFrame::Dismiss { claim, n }, _) => {
                if let Some(judged) = self.judged(claim, n, None) {
                    self.hints.iter_mut().for_each(|hints| hints.forget(judged.conversation));
                    self.out.push_back(Act::Judged(Box::new(judged)));
                }
                true
            }
        }
    }

    fn judged(&self, claim: ClaimId, n: u32, sent: Option<&str>) -> Option<Judged> {
        let Phase::Open { grant } = &self.phase else { return None };
        self.hints.as_ref()?.judge((grant.tenant, grant.seat), *self.claims.get(&claim)?, n, sent)
    }

    /// What helps with a message; passed over when somebody has answered it, or another one has come.
    pub fn on_hint(&mut self, conversation: ConversationId, n: u32, hint: &Hint) {
        let is_open = self.hints.as_mut().is_some_and(|hints| hints.told(conversation, n, hint.draft.as_ref()));
        if is_open && (hint.draft.is_some() || hint.alert.is_some()) {
            let (text, source) = hint.draft.as_ref().map(|draft| (draft.text.as_str(), draft.source.as_deref())).unzip();
            let conversation = item::conversation_text(conversation);
            let frame = ServerFrame::Hint { conversation, n, text, source: source.flatten(), alert: hint.alert.as_deref() };
            self.out.push_back(Act::Send(frame.text()));
        }
    }

    /// A contact was summed up; passed over when its wrap-up is over.
    pub fn on_summary(&mut self, conversation: ConversationId, text: &str) {
        if self.claims.values().any(|served| *served == conversation) {
            let conversation = item::conversation_text(conversation);
            self.out.push_back(Act::Send(ServerFrame::Summary { conversation, text }.text()));
        }
    }

    fn submit_next(&mut self) {
        let Phase::Open { grant } = &self.phase else { return };
        if self.in_flight.is_some() {
            return;
        }
        let Some(command) = self.pending.pop_front() else { return };
        let grant = grant.clone();
        self.judging = match &command.act {
            DeskAct::SendDrafted { claim, text, draft } => self.judged(*claim, *draft, Some(text)),
            _ => None,
        };
        self.in_flight = Some((command.command_id.clone(), command.act == DeskAct::SignOut, command.act.why_unfit()));
        self.out.push_back(Act::Submit { grant, command });
    }

    /// The seat was bound, or not. Register the sink before calling this: the snapshot follows.
    pub fn on_bound(&mut self, result: Result<Bound, Problem>) {
        if !matches!(self.phase, Phase::Binding) {
            return;
        }
        match result {
            Ok(Bound { grant, resume, resumed }) => {
                let seat = grant.seat.to_string();
                let welcome = ServerFrame::Welcome { seat, resume: &resume, resumed, lease_s: self.limits.lease.as_secs() };
                self.out.push_back(Act::Send(welcome.text()));
                self.phase = Phase::Open { grant };
                self.snapshot_wanted = true;
                self.catalogue_wanted = true;
            }
            Err(problem) => {
                let code = if problem.retry_after.is_some() { close::TRY_LATER } else { close::POLICY };
                self.refuse(None, &problem);
                self.close(code, "not signed in");
            }
        }
    }

    /// Notices were lost: read the seat anew.
    pub fn on_overflow(&mut self) {
        self.snapshot_wanted = true;
    }

    /// Another policy is active.
    pub fn on_policy_changed(&mut self) {
        self.catalogue_wanted = true;
    }

    /// The catalogue was read: its frame, or nothing when it could not be.
    pub fn on_catalogue(&mut self, frame: Option<String>) {
        if let (Phase::Open { .. }, Some(text)) = (&self.phase, frame) {
            self.out.push_back(Act::Send(text));
        }
    }

    /// What to tell beside an offer; hand it over just before its notice, or before the snapshot.
    pub fn on_card(&mut self, conversation: ConversationId, card: OfferCard) {
        self.cards.insert(conversation, card);
    }

    /// The customer of a conversation is writing; passed over when the seat does not serve it.
    pub fn on_typing(&mut self, now: Timestamp, conversation: ConversationId) {
        if self.out.len() < OUT_MAX
            && let Some(cursor) = self.cursors.get_mut(&conversation)
            && !cursor.leaving
            && cursor.told_typing_at.is_none_or(|last| now >= last + TYPING_EVERY)
        {
            cursor.told_typing_at = Some(now);
            let conversation = item::conversation_text(conversation);
            self.out.push_back(Act::Send(ServerFrame::Typing { conversation }.text()));
        }
    }

    /// How many answers the provider of a conversation lets through; passed over when the seat does not serve it.
    pub fn on_replies(&mut self, conversation: ConversationId, Replies { left, until_ms }: Replies) {
        if self.out.len() < OUT_MAX && self.cursors.get(&conversation).is_some_and(|cursor| !cursor.leaving) {
            let conversation = item::conversation_text(conversation);
            self.out.push_back(Act::Send(ServerFrame::Replies { conversation, left, until_ms }.text()));
        }
    }

    /// The agent whose lists the desk watches, and whether it has been told of them yet.
    pub(crate) fn list_watcher(&self) -> Option<(&AgentGrant, bool)> {
        let Phase::Open { grant } = &self.phase else { return None };
        self.watches_lists.then_some((grant, self.list_versions.is_some()))
    }

    /// The versions of the agent's lists were read. The first ones count as a change, so a desk misses none while it subscribes.
    pub(crate) fn on_list_versions(&mut self, versions: [u64; 2]) {
        let before = self.list_versions.replace(versions);
        for (at, list) in ["mine", "unassigned"].into_iter().enumerate() {
            if !self.is_closed() && before.is_none_or(|before| before[at] != versions[at]) {
                self.out.push_back(Act::Send(ServerFrame::ListChanged { list }.text()));
            }
        }
    }

    /// The seat was read.
    pub fn on_snapshot(&mut self, result: Result<SeatSnapshot, PortError>) {
        if !std::mem::take(&mut self.reading_snapshot) || !matches!(self.phase, Phase::Open { .. }) {
            return;
        }
        let seat = match result {
            Ok(seat) => seat,
            Err(error) => {
                self.refuse(None, &problem::of_port(&error));
                return self.close(close::TRY_LATER, "agent state unavailable");
            }
        };
        (self.told, self.is_away) = (true, false);
        self.offers = seat.offers.iter().map(|open| open.offer).collect();
        self.claims = seat.claims.iter().map(|open| (open.claim, open.conversation)).collect();
        self.out.push_back(Act::Send(snapshot(&seat, &self.cards, &self.names)));
        self.cards.clear();
        for open in &seat.claims {
            self.follow(open.conversation, open.n);
        }
        self.named.clear();
        let served: BTreeSet<ConversationId> = self.claims.values().copied().collect();
        for (conversation, cursor) in &mut self.cursors {
            cursor.leaving |= !served.contains(conversation);
        }
        self.cursors.retain(|_, cursor| !cursor.done());
        self.hints.iter_mut().for_each(|hints| hints.keep(|conversation| served.contains(conversation)));
    }

    fn follow(&mut self, conversation: ConversationId, newest: u32) {
        if let Some(cursor) = self.cursors.get_mut(&conversation) {
            cursor.known = cursor.known.max(newest);
            cursor.leaving = false;
            cursor.dirty = true;
            return;
        }
        if self.cursors.len() >= self.limits.conversations {
            let detail = format!("more than {} conversations at once: this one is not followed", self.limits.conversations);
            self.refuse(None, &Problem::of("too-many", detail));
            return;
        }
        let mut sent = self.named.get(&conversation).copied().unwrap_or(0);
        if sent > newest {
            let detail =
                format!("item {sent} is not in conversation {}: resending from item 1", item::conversation_text(conversation));
            self.refuse(None, &Problem::of("resume-ahead", detail).at("after"));
            sent = 0;
        }
        self.cursors.insert(conversation, Cursor { sent, known: newest, dirty: true, ..Cursor::default() });
    }

    /// A notice of the seat; hand it over only while [`Self::wants_notices`].
    pub fn on_notice(&mut self, notice_in: &SeatNotice) {
        if self.is_closed() {
            return;
        }
        let news = match *notice_in {
            SeatNotice::Offered { offer, .. } => self.offers.insert(offer),
            SeatNotice::Rescinded { offer, .. } => self.offers.remove(&offer),
            SeatNotice::Assigned { claim, conversation, .. } => {
                self.offers.remove(&claim.offer());
                let new = self.claims.insert(claim, conversation).is_none();
                if new {
                    self.follow(conversation, 0);
                }
                new
            }
            SeatNotice::WrapUp { claim, .. } | SeatNotice::Parked { claim, .. } | SeatNotice::Resumed { claim } => {
                self.claims.contains_key(&claim)
            }
            SeatNotice::Away { is_away } => std::mem::replace(&mut self.is_away, is_away) != is_away,
            SeatNotice::Released { claim } => match self.claims.remove(&claim) {
                Some(conversation) => {
                    if !self.claims.values().any(|other| *other == conversation)
                        && let Some(cursor) = self.cursors.get_mut(&conversation)
                    {
                        cursor.leaving = true;
                    }
                    self.hints.iter_mut().for_each(|hints| hints.keep(|served| *served != conversation));
                    true
                }
                None => false,
            },
            _ => true,
        };
        let card = match *notice_in {
            SeatNotice::Offered { conversation, .. } => self.cards.remove(&conversation),
            _ => None,
        };
        if let (SeatNotice::WrapUp { claim, .. }, Some(hints)) = (notice_in, &mut self.hints) {
            self.claims.get(claim).into_iter().for_each(|conversation| hints.ended(*conversation));
        }
        if news && let Some(text) = notice(notice_in, card, &self.names) {
            self.out.push_back(Act::Send(text));
        }
    }

    /// A conversation has items up to `n`; passed over when the seat does not serve it.
    pub fn on_wake(&mut self, conversation: ConversationId, n: u32) {
        if let Some(cursor) = self.cursors.get_mut(&conversation)
            && !cursor.leaving
        {
            cursor.known = cursor.known.max(n);
            cursor.again_at = None;
        }
    }

    /// Another desk signed in on the seat.
    pub fn on_replaced(&mut self) {
        if !self.is_closed() {
            self.out.push_back(Act::Send(ServerFrame::Replaced.text()));
            self.close(REPLACED, "this agent signed in from another desk");
        }
    }

    /// The agent's token has ended, or could not be checked.
    pub(crate) fn on_denied(&mut self, problem: &Problem) {
        self.refuse(None, problem);
        self.close(if [401, 410].contains(&problem.status.as_u16()) { close::POLICY } else { close::TRY_LATER }, "not signed in");
    }

    /// The router answered the command in flight.
    pub fn on_outcome(&mut self, result: Result<Outcome, PortError>) {
        let Some((id, signs_out, why_unfit)) = self.in_flight.take() else { return };
        if let (Some(judged), Ok(Outcome::Done { n, .. })) = (self.judging.take(), &result) {
            self.out.push_back(Act::Judged(Box::new(Judged { sent: Some(*n), ..judged })));
        }
        match result {
            Ok(outcome) => match answer(&id, outcome, self.names.rule_of(outcome).as_deref()) {
                Ok(frame) => {
                    self.out.push_back(Act::Send(frame.text()));
                    if signs_out {
                        self.out.push_back(Act::SignedOut);
                        self.close(close::NORMAL, "signed out");
                    }
                }
                Err(problem) => {
                    let why = why_unfit.filter(|_| problem.slug == "unfit");
                    self.refuse(Some(&id), &why.map_or(problem, |why| Problem::of("unfit", why)));
                }
            },
            Err(error) => self.not_taken(&id, &error),
        }
        self.submit_next();
        self.end_drain();
    }

    /// Items were read.
    pub fn on_page(&mut self, now: Timestamp, result: Result<Vec<TranscriptItem>, PortError>) {
        let Some(conversation) = self.fetching.take() else { return };
        let Some(cursor) = self.cursors.get_mut(&conversation) else { return };
        match result {
            Ok(items) if items.is_empty() => {
                cursor.dirty = false;
                if cursor.known > cursor.sent {
                    cursor.again_at = Some(now + AGAIN);
                }
            }
            Ok(items) => {
                cursor.dirty = items.len() >= cursor.page_size(&self.limits);
                self.page = Some((conversation, items.into_iter()));
            }
            Err(PortError::Unknown) => cursor.again_at = Some(now + AGAIN),
            Err(PortError::Busy { retry_after }) => cursor.again_at = Some(now + retry_after),
            Err(PortError::AskAgain { .. }) => cursor.again_at = Some(now + AFTER_FAULT),
            // A damaged entry is this conversation's fault alone. Single items are read until it is passed.
            Err(PortError::LogFailed) if cursor.sent < cursor.singly_until => {
                if cursor.sent < cursor.known {
                    self.page = Some((conversation, vec![placeholder(cursor.sent + 1, cursor.sent_at)].into_iter()));
                } else {
                    cursor.again_at = Some(now + AFTER_FAULT);
                }
            }
            Err(PortError::LogFailed) => cursor.singly_until = cursor.sent.saturating_add(self.limits.page as u32),
            Err(error) => {
                self.refuse(None, &problem::of_port(&error));
                self.close(close::TRY_LATER, "transcript unavailable");
            }
        }
    }

    /// Time has passed.
    pub fn on_time(&mut self, now: Timestamp) {
        for cursor in self.cursors.values_mut() {
            if cursor.again_at.is_some_and(|at| now >= at) {
                cursor.again_at = None;
                cursor.dirty = true;
            }
        }
        self.check_silence(now);
    }

    /// When [`Self::on_time`] is wanted next.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let again = self.cursors.values().filter_map(|cursor| cursor.again_at).min();
        Some(self.silence_deadline()?.min(again.unwrap_or(Timestamp::NEVER)))
    }

    /// The next thing to do; `None` when there is nothing until something comes in.
    pub fn poll(&mut self) -> Option<Act> {
        if let Some(act) = self.out.pop_front() {
            return Some(act);
        }
        let Phase::Open { grant } = &self.phase else { return None };
        let grant = grant.clone();
        if self.snapshot_wanted && !self.reading_snapshot {
            self.snapshot_wanted = false;
            self.reading_snapshot = true;
            return Some(Act::Snapshot { grant });
        }
        if self.catalogue_wanted {
            self.catalogue_wanted = false;
            return Some(Act::Catalogue { grant });
        }
        if let Some(text) = self.next_item(grant.tenant) {
            return Some(text);
        }
        if self.fetching.is_none() && self.page.is_none() {
            // Round robin: one long transcript does not hold up the others.
            let next = self.cursors.range(ConversationId(self.turn.0.wrapping_add(1))..).find(|(_, cursor)| cursor.wants());
            let next = next.or_else(|| self.cursors.iter().find(|(_, cursor)| cursor.wants()));
            if let Some((conversation, cursor)) = next {
                let (conversation, after) = (*conversation, cursor.sent);
                self.turn = conversation;
                self.fetching = Some(conversation);
                return Some(Act::Fetch { grant, conversation, after, max: cursor.page_size(&self.limits) });
            }
            // Everything that is there was read: the newest message is the one that waits.
            if let Some((conversation, n, question, before)) = self.hints.as_mut().and_then(Hints::next) {
                return Some(Act::Hint { grant, conversation, n, question, before });
            }
            if let Some((conversation, said)) = self.hints.as_mut().and_then(Hints::next_summary) {
                return Some(Act::Summary(grant, conversation, said));
            }
        }
        self.out.pop_front()
    }

    fn next_item(&mut self, tenant: TenantId) -> Option<Act> {
        let (conversation, items) = self.page.as_mut()?;
        let conversation = *conversation;
        let found = match self.cursors.get_mut(&conversation) {
            Some(cursor) => item::next_after(cursor.sent, items).map(|item| (item, cursor)),
            None => None,
        };
        let Some((item, cursor)) = found else {
            self.page = None;
            self.cursors.retain(|_, cursor| !cursor.done());
            return None;
        };
        if cursor.leaving && item.n > cursor.known {
            // Written after the contact had left this seat: not for this desk.
            self.page = None;
            self.cursors.remove(&conversation);
            return None;
        }
        cursor.sent = item.n;
        cursor.sent_at = item.at;
        self.hints.iter_mut().for_each(|hints| hints.item(tenant, conversation, &item, &self.names));
        Some(Act::SendItem(item::frame(tenant, &item, Some(conversation), &self.names)))
    }
}
