//! A customer's connection as a machine: text frames and time in; frames and port calls out. No socket, clock or runtime.
//!
//! Drive it: [`Machine::on_frame`] and the other `on_*` bring things in, then [`Machine::poll`] is drained to `None`; each
//! [`Act`] is carried out in order, sends included, before the next is asked for. That is the credit: at most one page of
//! items is held, and none is asked for while an earlier one has not been sent. [`Machine::wants_input`] says whether to read
//! the socket; when it does not, the client is held by its own transport. One act is with the router at a time, so that a
//! connection's acts are decided in the order in which they came.
//!
//! Where a waiting contact stands is asked for by the connection itself, at its own pace ([`STANDING_EVERY`]) and never
//! because somebody else moved: ten thousand who wait cost ten thousand look-ups in that span, spread over it, whatever happens.

use crate::bucket::Bucket;
use crate::chat_mail::ChatNote;
use crate::config::WebLimits;
use crate::connection::connection_methods;
use crate::item;
use crate::names::NameTable;
use crate::problem;
use crate::web::frame::{BadFrame, ClientFrame, ServerFrame, StandingFrame, Submission, answer, decode};
use crate::web::updates::{AVAILABILITY_EVERY, Found, Lookup, Updates};
use std::collections::VecDeque;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{CustomerGrant, PortError, Standing, TranscriptItem};
use tidegate_model::{Millis, QueueName, SeatId, Timestamp};

pub use crate::connection::{TYPING_EVERY, close};
pub use crate::shared::Admission;

/// Pause before an empty page is asked for again although a wake promised more.
const AGAIN: Millis = Millis(50);
/// A standing is looked up and told at most once in this span.
pub const STANDING_EVERY: Millis = Millis(2_000);
/// Connections look up at moments of their own within this span, so that many that opened at once drift apart.
const STANDING_SPREAD_MS: u64 = 256;
/// Far back in a queue, a look that is due within this time goes along with a ping: one wake-up and one write do for both.
const WITH_PING: Millis = Millis(6_000);

/// The time until the next look at a queue position. Far back in a long queue, updates cost the most and matter the least:
/// each place adds 20 ms, up to 30 s or a tenth of the expected wait.
pub(crate) fn standing_interval(standing: Option<&Standing>) -> Millis {
    let by_place =
        |standing: &Standing| (u64::from(standing.position) * 20).min(standing.wait.map_or(u64::MAX, |wait| wait.p50.0 / 10));
    Millis(standing.map_or(0, by_place).clamp(STANDING_EVERY.0, 30_000))
}
/// Frames that may wait to be sent, items apart, before the machine stops reading.
const OUT_MAX: usize = 32;

/// What the machine asks for.
#[derive(Clone, PartialEq, Debug)]
pub enum Act {
    /// Check this token; answer by [`Machine::on_admission`].
    Check {
        /// The token.
        token: String,
    },
    /// Register for wakes of the conversation; they come by [`Machine::on_wake`].
    Watch {
        /// Whose.
        grant: CustomerGrant,
    },
    /// Hand this to the router; answer by [`Machine::on_outcome`].
    Submit {
        /// Whose.
        grant: CustomerGrant,
        /// The act.
        submission: Submission,
    },
    /// Read items after a number; answer by [`Machine::on_page`].
    Fetch {
        /// Whose.
        grant: CustomerGrant,
        /// After which.
        after: u32,
        /// At most so many.
        max: usize,
    },
    /// Look up where the contact stands; answer by [`Machine::on_standing`], at once.
    Standing {
        /// Whose.
        grant: CustomerGrant,
    },
    /// The customer is writing: pass it on.
    Typing {
        /// Whose.
        grant: CustomerGrant,
    },
    /// Send a text frame.
    Send(String),
    /// Send an item, as a text frame.
    SendItem(String),
    /// Send a WebSocket ping.
    Ping,
    /// Close and forget.
    Close {
        /// The code.
        code: u16,
        /// A short reason for people.
        reason: &'static str,
    },
}

#[derive(Debug)]
enum Phase {
    Hello,
    Checking {
        after: u32,
    },
    /// The number that the client named is looked up: somebody who is ahead of the transcript must be told.
    Resuming {
        admission: Admission,
        after: u32,
    },
    Open {
        admission: Admission,
    },
    Closed,
}

/// The machine.
#[derive(Debug)]
pub struct Machine {
    limits: WebLimits,
    names: Arc<NameTable>,
    phase: Phase,
    started: Timestamp,
    started_wall: Timestamp,
    heard: Timestamp,
    pinged: bool,
    bucket: Bucket,
    strikes: u32,
    pending: VecDeque<Submission>,
    in_flight: Option<String>,
    out: VecDeque<Act>,
    page: std::vec::IntoIter<TranscriptItem>,
    fetching: bool,
    dirty: bool,
    again_at: Option<Timestamp>,
    sent_n: u32,
    known_n: u32,
    shown_n: u32,
    /// The first and the last item that may be a reply which the log does not know to be seen.
    unseen: Option<(u32, u32)>,
    /// An `ack` has come since [`Self::take_seen`].
    is_acknowledged: bool,
    standing: StandingWatch,
    updates: Option<Updates>,
    typed_at: Option<Timestamp>,
    told_typing_at: Option<Timestamp>,
    draining: Option<Millis>,
}

/// What the page was told of its standing, and when to look again.
#[derive(Debug, Default)]
struct StandingWatch {
    /// The contact waits, as far as items and look-ups say.
    waits: bool,
    wanted: bool,
    /// The next look is further away than availability's interval, which then waits for it.
    is_far_back: bool,
    look_at: Option<Timestamp>,
    told: Option<Standing>,
    told_at: Option<Timestamp>,
}

impl Machine {
    connection_methods!(first: Phase::Hello, hello: "hello", request: ClientFrame::Submit(Submission), id: client_msg_id, decode: |bytes, _| decode(bytes));

    /// A machine for a connection opened at `now` (any origin), when the wall clock showed `wall`.
    pub fn new(limits: WebLimits, names: Arc<NameTable>, now: Timestamp, wall: Timestamp) -> Self {
        Self {
            bucket: Bucket::new(limits.frames_per_second, limits.frames_burst, now),
            limits,
            names,
            phase: Phase::Hello,
            started: now,
            started_wall: wall,
            heard: now,
            pinged: false,
            strikes: 0,
            pending: VecDeque::new(),
            in_flight: None,
            out: VecDeque::new(),
            page: Vec::new().into_iter(),
            fetching: false,
            dirty: false,
            again_at: None,
            sent_n: 0,
            known_n: 0,
            shown_n: 0,
            unseen: None,
            is_acknowledged: false,
            standing: StandingWatch::default(),
            updates: None,
            typed_at: None,
            told_typing_at: None,
            draining: None,
        }
    }

    /// Whether the fetch under way looks for the last item that the client has.
    pub(crate) fn is_resuming(&self) -> bool {
        matches!(self.phase, Phase::Resuming { .. })
    }

    /// Newest number sent, and newest number that the client says it showed.
    pub fn progress(&self) -> (u32, u32) {
        (self.sent_n, self.shown_n)
    }

    /// The number up to which the visitor has seen the agents' replies, each time that an `ack` raises it.
    pub(crate) fn take_seen(&mut self) -> Option<(CustomerGrant, u32)> {
        let Phase::Open { admission } = &self.phase else { return None };
        let is_acknowledged = std::mem::take(&mut self.is_acknowledged);
        let (_, last) = self.unseen.filter(|(first, _)| is_acknowledged && *first <= self.shown_n)?;
        self.unseen = (last > self.shown_n).then(|| (self.shown_n + 1, last));
        Some((admission.grant.clone(), last.min(self.shown_n)))
    }

    /// Tells the page this queue's availability and the agents' names from now on.
    pub(crate) fn follow_updates(&mut self, queue: QueueName) {
        self.updates.get_or_insert_default().follow(queue);
    }

    /// What to look up for the page; answer by [`Self::on_found`].
    pub(crate) fn take_lookup(&mut self) -> Option<Lookup> {
        let Phase::Open { admission } = &self.phase else { return None };
        self.updates.as_mut()?.take_lookup(&admission.grant)
    }

    pub(crate) fn on_found(&mut self, now: Timestamp, found: Found) {
        if let (Some(updates), Phase::Open { .. }) = (&mut self.updates, &self.phase) {
            self.out.extend(updates.on_found(now, found).map(Act::Send));
        }
    }

    fn note_reply(&mut self, item: &TranscriptItem) {
        if matches!(item.item, Item::FromSeat { .. } | Item::FileFromSeat { .. }) {
            self.unseen = Some((self.unseen.map_or(item.n, |(first, _)| first), item.n));
        } else if let Some(ChatNote::Seen { n }) = ChatNote::read(item) {
            self.unseen = self.unseen.filter(|(_, last)| *last > n);
        }
    }

    fn take(&mut self, now: Timestamp, frame: ClientFrame) -> bool {
        match (frame, &self.phase) {
            (ClientFrame::Ping, _) => {
                self.out.push_back(Act::Send(ServerFrame::Pong.text()));
                true
            }
            (ClientFrame::Hello { token, after }, Phase::Hello) => {
                self.phase = Phase::Checking { after };
                self.out.push_back(Act::Check { token });
                true
            }
            (ClientFrame::Hello { .. }, _) => self.refuse(None, &problem::out_of_order("hello was already sent")),
            (_, Phase::Hello) => {
                self.refuse(None, &problem::out_of_order("send hello first"));
                self.close(close::POLICY, "hello expected");
                false
            }
            (ClientFrame::Submit(submission), Phase::Open { admission }) => {
                if !admission.may_write {
                    let problem = Problem::of("verified-only", "this inbox requires a signed identity");
                    return self.refuse(Some(&submission.client_msg_id), &problem);
                }
                self.enqueue(submission)
            }
            (ClientFrame::Submit(submission), _) => {
                self.refuse(Some(&submission.client_msg_id), &problem::out_of_order("wait for the welcome frame"))
            }
            (ClientFrame::Ack { n }, _) => {
                if n > self.sent_n {
                    return self
                        .refuse(None, &Problem::field("n", format!("n is {n}, but {} is the newest item sent", self.sent_n)));
                }
                self.is_acknowledged = n >= self.shown_n;
                self.shown_n = self.shown_n.max(n);
                true
            }
            // Ephemeral, never logged and first to be dropped.
            (ClientFrame::Typing, Phase::Open { admission }) => {
                let due = self.typed_at.is_none_or(|last| now >= last + TYPING_EVERY);
                if due && admission.may_write && self.draining.is_none() {
                    self.typed_at = Some(now);
                    self.out.push_back(Act::Typing { grant: admission.grant.clone() });
                }
                true
            }
            (ClientFrame::Typing, _) => true,
            (ClientFrame::Availability { queue }, _) => {
                self.follow_updates(queue);
                true
            }
        }
    }

    fn submit_next(&mut self) {
        let Phase::Open { admission } = &self.phase else { return };
        if self.in_flight.is_some() {
            return;
        }
        let Some(submission) = self.pending.pop_front() else { return };
        self.in_flight = Some(submission.client_msg_id.clone());
        self.out.push_back(Act::Submit { grant: admission.grant.clone(), submission });
    }

    /// The transport itself brought the token, and it was found good: as a hello and its admission in one.
    pub fn on_admitted(&mut self, admission: Admission, after: u32) {
        if matches!(self.phase, Phase::Hello) {
            self.phase = Phase::Checking { after };
            self.on_admission(Ok(admission));
        }
    }

    /// The token was checked.
    pub fn on_admission(&mut self, result: Result<Admission, Problem>) {
        let Phase::Checking { after } = self.phase else { return };
        match result {
            Ok(admission) => {
                self.out.push_back(Act::Watch { grant: admission.grant.clone() });
                if after == 0 {
                    self.open(admission, 0);
                } else {
                    self.out.push_back(Act::Fetch { grant: admission.grant.clone(), after: after - 1, max: self.limits.page });
                    self.fetching = true;
                    self.phase = Phase::Resuming { admission, after };
                }
            }
            Err(problem) if problem.retry_after.is_some() => {
                self.refuse(None, &problem);
                self.close(close::TRY_LATER, "try again later");
            }
            Err(problem) => self.on_denied(&problem),
        }
    }

    /// The inbox's settings say now whether this visitor may write.
    pub(crate) fn set_may_write(&mut self, may_write: bool) {
        if let Phase::Open { admission } | Phase::Resuming { admission, .. } = &mut self.phase {
            admission.may_write = may_write;
        }
    }

    /// The token is not valid, or no longer.
    pub(crate) fn on_denied(&mut self, problem: &Problem) {
        self.refuse(None, problem);
        self.close(close::POLICY, "session rejected");
    }

    fn open(&mut self, admission: Admission, after: u32) {
        let conversation = item::conversation_text(admission.grant.conversation);
        self.out.push_back(Act::Send(ServerFrame::Welcome { conversation, n: after, at: self.started_wall.0 }.text()));
        self.phase = Phase::Open { admission };
        self.sent_n = after;
        self.shown_n = after;
        // An earlier connection may have brought replies while the chat was hidden.
        self.unseen = (after > 0).then_some((after, after));
        self.standing.wanted = true;
        self.dirty = true;
    }

    /// The router answered the act in flight.
    pub fn on_outcome(&mut self, result: Result<Outcome, PortError>) {
        let Some(id) = self.in_flight.take() else { return };
        match result {
            Ok(outcome) => {
                if let Outcome::Done { n, .. } | Outcome::Duplicate { n } = outcome {
                    self.known_n = self.known_n.max(n);
                }
                match answer(&id, outcome, self.names.rule_of(outcome).as_deref()) {
                    Ok(frame) => self.out.push_back(Act::Send(frame.text())),
                    Err(problem) => drop(self.refuse(Some(&id), &problem)),
                }
            }
            Err(error) => self.not_taken(&id, &error),
        }
        self.submit_next();
        self.end_drain();
    }

    /// The act in flight was refused before it reached the router.
    pub(crate) fn on_forbidden(&mut self, problem: &Problem) {
        let Some(id) = self.in_flight.take() else { return };
        self.refuse(Some(&id), problem);
        self.submit_next();
        self.end_drain();
    }

    /// Items were read.
    pub fn on_page(&mut self, now: Timestamp, result: Result<Vec<TranscriptItem>, PortError>) {
        if !self.fetching {
            return;
        }
        self.fetching = false;
        let mut items = match result {
            Ok(items) => items,
            Err(PortError::Unknown) => Vec::new(),
            Err(PortError::Busy { retry_after }) if matches!(self.phase, Phase::Open { .. }) => {
                self.again_at = Some(now + retry_after);
                return;
            }
            Err(error) => {
                self.refuse(None, &problem::of_port(&error));
                self.close(close::TRY_LATER, "transcript unavailable");
                return;
            }
        };
        if let Phase::Resuming { .. } = self.phase {
            let Phase::Resuming { admission, after } = std::mem::replace(&mut self.phase, Phase::Closed) else { return };
            if items.first().is_some_and(|item| item.n == after) {
                items.remove(0);
                self.open(admission, after);
                // A full page may have more behind it; the open phase asks again by itself.
            } else {
                let detail = format!("item {after} is not in this conversation: resending from item 1");
                self.refuse(None, &Problem::of("resume-ahead", detail).at("after"));
                self.open(admission, 0);
                return;
            }
        } else if items.is_empty() {
            self.dirty = false;
            if self.known_n > self.sent_n {
                self.again_at = Some(now + AGAIN);
            }
            return;
        } else {
            self.dirty = items.len() >= self.limits.page;
        }
        self.page = items.into_iter();
    }

    /// Where the contact stands was looked up; nothing when it does not wait.
    pub fn on_standing(&mut self, now: Timestamp, found: Option<Standing>) {
        let Phase::Open { admission } = &self.phase else { return };
        let spread = Millis(admission.grant.conversation.0 as u64 % STANDING_SPREAD_MS);
        let watch = &mut self.standing;
        let Some(found) = found else {
            (watch.told, watch.is_far_back) = (None, false);
            // Items say that it waits and the view does not yet, or not any more: it is looked at again, at the same pace.
            watch.look_at = watch.waits.then(|| now + STANDING_EVERY + spread);
            return;
        };
        if let Some(updates) = &mut self.updates {
            updates.on_waiting(now, found.queue);
        }
        let interval = standing_interval(Some(&found));
        (watch.waits, watch.is_far_back) = (true, interval.0 > AVAILABILITY_EVERY.0);
        watch.look_at = Some(now + interval + spread);
        let same = |told: &Standing| Standing { at: found.at, ..*told } == found;
        if !watch.told.as_ref().is_some_and(same) {
            watch.told = Some(found);
            watch.told_at = Some(now);
            let standing = StandingFrame::new(&found, &self.names);
            self.out.push_back(Act::Send(ServerFrame::Standing { standing }.text()));
        }
    }

    /// The agent is writing.
    pub fn on_typing(&mut self, now: Timestamp, seat: SeatId) {
        let due = self.told_typing_at.is_none_or(|last| now >= last + TYPING_EVERY);
        if due && matches!(self.phase, Phase::Open { .. }) && self.draining.is_none() && self.out.len() < OUT_MAX {
            self.told_typing_at = Some(now);
            self.out.push_back(Act::Send(ServerFrame::Typing { seat: seat.to_string() }.text()));
        }
    }

    /// What an item that is being sent says of waiting.
    fn note_standing(&mut self, item: Item) {
        let watch = &mut self.standing;
        match item {
            Item::Queued { .. } => {
                (watch.waits, watch.is_far_back) = (true, false);
                match watch.told_at {
                    // Told a moment ago: the pace is kept.
                    Some(told_at) => watch.look_at = Some(told_at + STANDING_EVERY),
                    None => watch.wanted = true,
                }
            }
            Item::Assigned { .. } | Item::Ended { .. } => {
                *watch = StandingWatch { told_at: watch.told_at, ..StandingWatch::default() };
            }
            _ => {}
        }
    }

    /// Items up to `n` exist.
    pub fn on_wake(&mut self, n: u32) {
        self.known_n = self.known_n.max(n);
        self.again_at = None;
    }

    /// Time has passed.
    pub fn on_time(&mut self, now: Timestamp) {
        if self.again_at.is_some_and(|at| now >= at) {
            self.again_at = None;
            self.dirty = true;
        }
        let was_pinged = self.pinged;
        self.check_silence(now);
        let horizon = if self.standing.is_far_back && self.pinged && !was_pinged { now + WITH_PING } else { now };
        if self.standing.look_at.is_some_and(|at| horizon >= at) {
            self.standing.look_at = None;
            self.standing.wanted = true;
        }
        if let Some(updates) = &mut self.updates {
            updates.on_time(now);
        }
    }

    /// When [`Self::on_time`] is wanted next.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let or_never = |at: Option<Timestamp>| at.unwrap_or(Timestamp::NEVER);
        let updates = or_never(self.updates.as_ref().map(Updates::deadline).filter(|_| !self.standing.is_far_back));
        Some(self.silence_deadline()?.min(updates).min(or_never(self.again_at)).min(or_never(self.standing.look_at)))
    }

    /// The next thing to do; `None` when there is nothing until something comes in.
    pub fn poll(&mut self) -> Option<Act> {
        if let Some(act) = self.out.pop_front() {
            return Some(act);
        }
        let Phase::Open { admission } = &self.phase else { return None };
        let tenant = admission.grant.tenant;
        if let Some(item) = item::next_after(self.sent_n, &mut self.page) {
            self.sent_n = item.n;
            let act = Act::SendItem(item::frame(tenant, &item, None, &self.names));
            self.note_standing(item.item);
            self.note_reply(&item);
            if let Some(updates) = &mut self.updates {
                updates.on_item(item.item);
            }
            return Some(act);
        }
        let Phase::Open { admission } = &self.phase else { return None };
        if self.standing.wanted {
            self.standing.wanted = false;
            return Some(Act::Standing { grant: admission.grant.clone() });
        }
        if !self.fetching && self.again_at.is_none() && (self.dirty || self.known_n > self.sent_n) {
            self.fetching = true;
            return Some(Act::Fetch { grant: admission.grant.clone(), after: self.sent_n, max: self.limits.page });
        }
        // Most connections are idle most of the time, and keep no buffers meanwhile.
        self.out.shrink_to_fit();
        self.pending.shrink_to_fit();
        self.page = std::vec::IntoIter::default();
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::web::updates::Availability;
    use tidegate_model::{AccountId, ConversationId, CustomerId, TenantId};

    /// The first wake-ups of a page at this place of an unstaffed queue: the time, and what it did.
    fn wake_ups(position: u32) -> Vec<(u64, Vec<&'static str>)> {
        let (mut now, queue) = (Timestamp(0), QueueName::of("retail"));
        let (tenant, account, conversation) = (TenantId(1), AccountId(1), ConversationId(256));
        let grant = CustomerGrant { tenant, account, conversation, customer: CustomerId::NONE };
        let availability = Availability { open: true, opens_at: None, takes_messages: None, staffed: Some(false), call: false };
        let mut machine = Machine::new(WebLimits::default(), NameTable::new(["retail"]), now, now);
        machine.follow_updates(queue);
        machine.on_admitted(Admission { grant, may_write: true }, 0);
        let mut wake_ups = Vec::new();
        for _ in 0..4 {
            let mut done = Vec::new();
            while let Some(act) = machine.poll() {
                match act {
                    Act::Fetch { .. } => machine.on_page(now, Ok(Vec::new())),
                    Act::Standing { .. } => {
                        done.push("position");
                        machine.on_standing(now, Some(Standing { queue, position, waiting: position, wait: None, at: now }));
                    }
                    Act::Ping => {
                        done.push("ping");
                        machine.on_heard(now);
                    }
                    _ => {}
                }
            }
            if machine.take_lookup().is_some() {
                done.push("availability");
                machine.on_found(now, Found::Availability { availability, opens_in: None });
            }
            wake_ups.push((now.0, done));
            now = machine.next_deadline().expect("it is open");
            machine.on_time(now);
        }
        wake_ups.split_off(1)
    }

    #[test]
    fn only_far_back_in_a_queue_does_one_wake_up_do_everything() {
        assert_eq!(wake_ups(15_000), [25_000, 50_000, 75_000].map(|at| (at, vec!["ping", "position", "availability"])));
        assert_eq!(wake_ups(700), [(14_000, vec!["position"]), (15_000, vec!["availability"]), (25_000, vec!["ping"])]);
    }
}
