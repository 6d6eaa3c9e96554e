//! This node's SIP traces: at most one for each tenant, in memory.
//!
//! Tenants share listeners and carriers, so an address does not say whose a message is. A call enters a trace only once admission
//! or the dialler has named its line, with [`Traces::follow`]. Its first messages wait for that in a short queue.

mod wire;

pub use wire::{SipTrace, TraceCommand, TraceReply, TraceSettings, TracedLine, TracedMessage};

use crate::Task;
use crate::line::Line;
use crate::sip::{self, Message, Tap, Transport, message};
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tidegate_model::TenantId;
use tokio::time::{Instant, sleep};

/// The text of one trace, and of one message.
const TRACE_BYTES_MAX: usize = 512 << 10;
const MESSAGE_BYTES_MAX: usize = 8 << 10;
/// Dialogs that one trace follows.
const DIALOGS_MAX: usize = 1_024;
/// Messages whose line is not known yet.
const UNCLAIMED_MAX: usize = 256;
const CALL_ID_BYTES_MAX: usize = 256;
/// Two spellings of a number share at least so many final digits.
const SHARED_DIGITS_MIN: usize = 6;

#[derive(Default)]
pub(crate) struct Traces {
    is_on: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    traces: BTreeMap<TenantId, Trace>,
    unclaimed: VecDeque<Seen>,
}

struct Trace {
    settings: TraceSettings,
    began: Instant,
    is_running: bool,
    /// The request URI and the user of the REGISTER and OPTIONS requests that its trunks send.
    senders: Vec<(String, String)>,
    dialogs: VecDeque<Dialog>,
    messages: VecDeque<TracedMessage>,
    bytes: usize,
    dropped: u64,
    _expiry: Task,
}

struct Dialog {
    call_id: String,
    /// The From tag of its first message, so that repeating another call's Call-ID does not reveal that call.
    tag: Option<String>,
    /// The caller's numbers and names, if they are withheld.
    withheld: Vec<String>,
}

/// A message that has passed a listener.
struct Seen {
    at: Instant,
    is_sent: bool,
    peer: SocketAddr,
    transport: Transport,
    message: Message,
}

impl Traces {
    /// Says that a dialog is a line's. `trunk` is empty for a phone or an unknown host.
    pub(crate) fn follow(&self, line: &Line, trunk: &str, call_id: &str) {
        if !self.is_on() {
            return;
        }
        let State { traces, unclaimed } = &mut *self.state.lock();
        let is_wanted = |trace: &&mut Trace| trace.is_running && trace.covers(line, trunk);
        let Some(trace) = traces.get_mut(&line.account.tenant).filter(is_wanted) else { return };
        let newest = unclaimed.iter().rfind(|seen| seen.message.header("Call-ID") == call_id);
        // Other calls must not push the wanted one out.
        if newest.is_none_or(|seen| trace.has_number(&seen.message)) {
            trace.follow(call_id, newest.map(|seen| seen.message.tag("From").unwrap_or_default()));
            unclaimed.retain(|seen| seen.message.header("Call-ID") != call_id || !trace.take(seen));
        }
    }

    /// Carries out a [`TraceCommand::request`]. `lines` are those of all tenants.
    pub(crate) fn answer(self: &Arc<Self>, request: &[u8], lines: &[Arc<Line>]) -> Vec<u8> {
        let Ok((tenant, command)) = serde_json::from_slice(request.get(1..).unwrap_or_default()) else { return Vec::new() };
        let describe = |line: &Arc<Line>| TracedLine {
            name: line.account.name.clone(),
            trunks: line.config.trunks.iter().map(|trunk| trunk.name.clone()).collect(),
        };
        let own = lines.iter().filter(|line| line.account.tenant == tenant);
        let mut reply = TraceReply { lines: own.map(describe).collect(), ..TraceReply::default() };
        self.change(|traces| {
            match command {
                TraceCommand::Start(settings) => drop(traces.insert(tenant, self.start(tenant, settings))),
                TraceCommand::Discard => drop(traces.remove(&tenant)),
                TraceCommand::Read => {}
            }
            if let Some(trace) = traces.get_mut(&tenant) {
                trace.find_senders(tenant, lines);
                (reply.settings, reply.dropped) = (Some(trace.settings.clone()), trace.dropped);
                reply.messages = trace.messages.clone().into();
            }
        });
        serde_json::to_vec(&reply).unwrap_or_default()
    }

    fn start(self: &Arc<Self>, tenant: TenantId, settings: TraceSettings) -> Trace {
        let (this, TraceSettings { began_ms, ends_ms, expires_ms, .. }) = (Arc::downgrade(self), &settings);
        let [runs, is_kept] = [ends_ms.saturating_sub(*began_ms), expires_ms.saturating_sub(*ends_ms)].map(Duration::from_millis);
        let _expiry = Task::spawn(async move {
            sleep(runs).await;
            if let Some(this) = this.upgrade() {
                this.change(|traces| traces.get_mut(&tenant).into_iter().for_each(|trace| trace.is_running = false));
            }
            sleep(is_kept).await;
            if let Some(this) = this.upgrade() {
                this.change(|traces| drop(traces.remove(&tenant)));
            }
        });
        let (senders, dialogs, messages) = Default::default();
        Trace { settings, began: Instant::now(), is_running: true, senders, dialogs, messages, bytes: 0, dropped: 0, _expiry }
    }

    fn change(&self, change: impl FnOnce(&mut BTreeMap<TenantId, Trace>)) {
        let mut state = self.state.lock();
        change(&mut state.traces);
        let is_on = state.traces.values().any(|trace| trace.is_running);
        self.is_on.store(is_on, Ordering::Relaxed);
        if !is_on {
            state.unclaimed = VecDeque::new();
        }
    }
}

impl Tap for Traces {
    fn is_on(&self) -> bool {
        self.is_on.load(Ordering::Relaxed)
    }

    fn message(&self, is_sent: bool, peer: SocketAddr, transport: Transport, message: &Message) {
        let seen = Seen { at: Instant::now(), is_sent, peer, transport, message: message.clone() };
        let is_trunks = is_sent && matches!(message.method(), "REGISTER" | "OPTIONS");
        let sender = is_trunks.then(|| (message.uri().to_owned(), user_in(message, "From")));
        let State { traces, unclaimed } = &mut *self.state.lock();
        let mut is_taken = false;
        for trace in traces.values_mut().filter(|trace| trace.is_running) {
            if sender.as_ref().is_some_and(|sender| trace.senders.contains(sender)) {
                trace.follow(message.header("Call-ID"), message.tag("From"));
            }
            is_taken |= trace.take(&seen);
        }
        if !is_taken {
            if unclaimed.len() == UNCLAIMED_MAX {
                unclaimed.pop_front();
            }
            unclaimed.push_back(seen);
        }
    }
}

impl Trace {
    fn covers(&self, line: &Line, trunk: &str) -> bool {
        self.settings.line == line.account.name && self.settings.trunk.as_ref().is_none_or(|name| name == trunk)
    }

    /// Requests that another tenant's trunk might have sent are left out.
    fn find_senders(&mut self, tenant: TenantId, lines: &[Arc<Line>]) {
        let (mut own, mut others) = (Vec::new(), Vec::new());
        for (line, trunk) in lines.iter().flat_map(|line| line.config.trunks.iter().map(move |trunk| (line, trunk))) {
            let Some(server) = &trunk.server else { continue };
            let users = [trunk.registered_user().to_owned(), trunk.calling_user(line.config.caller_id())];
            let senders = users.map(|user| (server.request_uri(), user));
            if line.account.tenant != tenant {
                others.extend(senders);
            } else if self.covers(line, &trunk.name) && self.settings.number.is_none() {
                own.extend(senders);
            }
        }
        own.retain(|sender| !others.contains(sender));
        self.senders = own;
    }

    fn has_number(&self, message: &Message) -> bool {
        let Some(wanted) = &self.settings.number else { return true };
        let mut numbers = sip::dialled(message).into_iter().chain([sip::caller(message).0]);
        numbers.any(|number| is_same_number(&number, wanted))
    }

    fn follow(&mut self, call_id: &str, tag: Option<String>) {
        let is_known = |dialog: &Dialog| dialog.call_id == call_id && (tag.is_none() || dialog.tag == tag);
        if call_id.len() <= CALL_ID_BYTES_MAX && !self.dialogs.iter().any(is_known) {
            if self.dialogs.len() == DIALOGS_MAX {
                self.dialogs.pop_front();
            }
            self.dialogs.push_back(Dialog { call_id: call_id.to_owned(), tag, withheld: Vec::new() });
        }
    }

    /// Keeps a message if it belongs to one of its dialogs.
    fn take(&mut self, seen: &Seen) -> bool {
        let (message, call_id) = (&seen.message, seen.message.header("Call-ID"));
        let has_tag = |tag: &String| message.tag("From").unwrap_or_default() == *tag || message.tag("To").as_ref() == Some(tag);
        let is_its = |dialog: &Dialog| dialog.call_id == call_id && dialog.tag.as_ref().is_none_or(has_tag);
        let Some(at) = self.dialogs.iter().rposition(is_its) else { return false };
        if self.dialogs[at].tag.is_none() && !self.has_number(message) {
            self.dialogs.remove(at);
            return false;
        }
        let dialog = &mut self.dialogs[at];
        dialog.tag.get_or_insert_with(|| message.tag("From").unwrap_or_default());
        if !seen.is_sent && message.method() == "INVITE" && message.tag("To").is_none() {
            dialog.withheld = withheld(message);
        }
        let mut text = dialog.withheld.iter().fold(message.redacted(), |text, secret| text.replace(secret, "…"));
        text.truncate(text.floor_char_boundary(MESSAGE_BYTES_MAX));
        text.shrink_to_fit();
        self.bytes += text.len();
        let transport = match seen.transport {
            Transport::Udp => "udp",
            Transport::Tcp => "tcp",
            Transport::Tls => "tls",
        };
        self.messages.push_back(TracedMessage {
            at_ms: self.settings.began_ms + seen.at.saturating_duration_since(self.began).as_millis() as u64,
            node: 0,
            sent: seen.is_sent,
            peer: seen.peer.to_string(),
            transport: transport.to_owned(),
            call_id: call_id.to_owned(),
            text,
        });
        while self.bytes > TRACE_BYTES_MAX {
            self.bytes -= self.messages.pop_front().map_or(self.bytes, |oldest| oldest.text.len());
            self.dropped += 1;
        }
        true
    }
}

fn user_in(message: &Message, header: &str) -> String {
    message.address(header).map(|address| message::user(address.uri)).unwrap_or_default()
}

/// Whether two numbers differ only in their prefixes, as `02079460000` and `+442079460000` do.
fn is_same_number(one: &str, other: &str) -> bool {
    let significant =
        |number: &str| number.chars().filter(char::is_ascii_digit).skip_while(|digit| *digit == '0').collect::<String>();
    let mut both = [one, other].map(significant);
    both.sort_by_key(String::len);
    let [short, long] = both;
    (!short.is_empty() && short == long) || (short.len() >= SHARED_DIGITS_MIN && long.ends_with(&short))
}

/// What an INVITE tells of a caller who withholds their number.
fn withheld(invite: &Message) -> Vec<String> {
    if !sip::caller(invite).0.is_empty() {
        return Vec::new();
    }
    let headers = ["From", "Contact", "P-Asserted-Identity", "P-Preferred-Identity", "Remote-Party-ID"];
    let addresses = headers.into_iter().filter_map(|header| invite.address(header));
    let parts = addresses.flat_map(|address| [message::user(address.uri).trim_start_matches('+').to_owned(), address.name]);
    parts.filter(|part| (3..=CALL_ID_BYTES_MAX).contains(&part.len()) && !part.eq_ignore_ascii_case("anonymous")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_trace_ends_and_is_discarded_by_itself() {
        let traces = Arc::<Traces>::default();
        for (tenant, expires_ms) in [(1, 2), (2, 3_600_000)] {
            let settings = TraceSettings { began_ms: 0, ends_ms: 1, expires_ms, line: "a".into(), trunk: None, number: None };
            traces.answer(&TraceCommand::Start(settings).request(TenantId(tenant)), &[]);
        }
        assert!(traces.is_on());
        while traces.is_on() || traces.state.lock().traces.contains_key(&TenantId(1)) {
            sleep(Duration::from_millis(1)).await;
        }
        assert!(traces.state.lock().traces.contains_key(&TenantId(2)));
    }

    #[test]
    fn a_number_is_found_in_its_national_form_but_not_by_its_last_digits() {
        let found =
            ["02079460000", "00442079460000", "60000", "02079460001", ""].map(|one| is_same_number(one, "+44 20 7946 0000"));
        assert_eq!(found, [true, true, false, false, false]);
    }
}
