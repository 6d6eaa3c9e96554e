//! What was said in a stopped node's log, or in a running node's history: each message with its conversation.
//!
//! The log is handled again by the twin, which says which entry became which message; so nothing is heard that was refused. Read-only; a
//! body is held until its entry has become a message, and no longer. What was said under a key is opened with the keys beside the log;
//! who was erased says nothing here. Who is an AI agent, the roster in the log says. It refuses to know what anybody makes of it.

use super::history::{Client, Period};
use crate::failure::Failure;
use anyhow::Context;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use tidegate_ai::overseer::{Heard, heard};
use tidegate_answers::review::Side;
use tidegate_core::payload;
use tidegate_model::behaviour::Step;
use tidegate_model::call::CallEvent;
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{Item, Outcome, Output};
use tidegate_model::policy::AI_SKILL;
use tidegate_model::{ConversationId, SeatId, Seq, TenantId, Timestamp};
use tidegate_router::keys::Keys;
use tidegate_server::data_dir;
use tidegate_sim::twin::{Keep, Witness, journal};

/// Where and when.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    pub tenant: TenantId,
    pub conversation: ConversationId,
    pub at: Timestamp,
}

/// What happened there.
#[derive(Clone, Copy, Debug)]
pub(super) enum Said<'a> {
    Message { number: u32, side: Side, text: &'a str },
    AgentCame,
    Ended,
}

/// Whoever listens.
pub(super) trait Listener {
    fn hear(&mut self, place: Place, said: Said<'_>);

    /// Each item of a log's transcripts, with the text of its entry.
    fn item(&mut self, _place: Place, _number: u32, _item: &Item, _text: Option<&str>) {}
}

/// What could not be heard.
#[derive(Debug)]
pub(super) struct Missed {
    /// Messages whose body is no text.
    pub without_text: u64,
    /// Places of the log that cannot be read, the first of them.
    pub unreadable: Vec<String>,
    unreadable_total: u64,
}

impl Missed {
    /// A failed check where a part of the log was left out.
    pub fn whole(&self) -> Result<(), Failure> {
        match self.unreadable_total {
            0 => Ok(()),
            parts => Err(Failure::check(format!("{parts} part(s) of the log cannot be read and were skipped"))),
        }
    }
}

/// Hears a log from its beginning; one tenant's, or all of them.
pub(super) fn listen(dir: &Path, only: Option<TenantId>, listener: &mut dyn Listener) -> Result<Missed, Failure> {
    // A tenant that has moved here has its keys at its home.
    let (node, _) = data_dir::meant(dir);
    let keys = data_dir::all(&node)
        .into_iter()
        .filter_map(|cell| tidegate_server::data_dir::keys::beside(&data_dir::of(&node, cell)).transpose());
    let keys = keys.collect::<Result<_, _>>().map_err(Failure::Input)?;
    let mut reader = Reader { only, listener, keys, bodies: BTreeMap::new(), machines: BTreeSet::new(), without_text: 0 };
    let report = journal::replay_dir_before(super::open_log(dir)?, Keep::DecisionDigests, &mut reader)
        .with_context(|| format!("{} cannot be read as a log", dir.display()))
        .map_err(Failure::Input)?;
    let unreadable = report.unreadable.iter().map(ToString::to_string).collect();
    Ok(Missed { without_text: reader.without_text, unreadable, unreadable_total: report.unreadable_total })
}

/// The same for a period of a running node's history, contact by contact.
pub(super) fn listen_to_history(client: &Client, period: &Period, listener: &mut dyn Listener) -> Result<Missed, Failure> {
    let mut without_text = 0;
    for &tenant in &client.tenants {
        client.transcripts(tenant, period, |contact| {
            for row in &contact.items {
                let place = Place { tenant, conversation: contact.conversation, at: Timestamp(row.at_ms) };
                match (row.item().and_then(|item| heard(&item, |seat| contact.is_ai(seat))), &row.text) {
                    (Some(Heard::Message(side)), Some(text)) => listener.hear(place, Said::Message { number: row.n, side, text }),
                    (Some(Heard::Message(_)), None) => without_text += 1,
                    (Some(Heard::AgentCame), _) => listener.hear(place, Said::AgentCame),
                    (Some(Heard::Ended), _) => listener.hear(place, Said::Ended),
                    (None, _) => {}
                }
            }
        })?;
    }
    Ok(Missed { without_text, unreadable: Vec::new(), unreadable_total: 0 })
}

struct Reader<'a> {
    only: Option<TenantId>,
    listener: &'a mut dyn Listener,
    /// Of all cells.
    keys: Vec<Keys>,
    /// Bodies whose entry has not become a message yet: a decision may take its time.
    bodies: BTreeMap<Seq, String>,
    machines: BTreeSet<(TenantId, SeatId)>,
    without_text: u64,
}

impl Reader<'_> {
    fn is_left_out(&self, tenant: TenantId) -> bool {
        self.only.is_some_and(|only| only != tenant)
    }

    fn item(&mut self, place: Place, number: u32, seq: Seq, item: &Item) {
        self.listener.item(place, number, item, self.bodies.get(&seq).map(String::as_str));
        let side = match heard(item, |seat| self.machines.contains(&(place.tenant, seat))) {
            Some(Heard::Message(side)) => side,
            Some(Heard::AgentCame) => return self.listener.hear(place, Said::AgentCame),
            Some(Heard::Ended) => return self.listener.hear(place, Said::Ended),
            None => return,
        };
        match self.bodies.remove(&seq) {
            Some(text) => self.listener.hear(place, Said::Message { number, side, text: &text }),
            None => self.without_text += 1,
        }
    }
}

impl Witness for Reader<'_> {
    fn entry(&mut self, entry: &Entry<'_>) {
        let body = match entry.input {
            _ if self.is_left_out(entry.tenant) => return,
            Input::Admin(Admin::Agent { seat, profile }) if payload::read_agent(profile).is_some() => {
                let is_machine =
                    payload::read_agent(profile).is_some_and(|agent| agent.skills.iter().any(|one| one.skill == AI_SKILL));
                let seat = (entry.tenant, seat);
                let _was_other = if is_machine { self.machines.insert(seat) } else { self.machines.remove(&seat) };
                return;
            }
            Input::Inbound(Inbound {
                act:
                    InboundAct::Message { body }
                    | InboundAct::LateMessage { body, .. }
                    | InboundAct::Reply { body, .. }
                    | InboundAct::Explain { body, .. },
                ..
            }) => body,
            Input::Inbound(Inbound { act: InboundAct::Step(_), .. }) => {
                let inputs = Step::of(&entry.input).into_iter().flat_map(|step| step.inputs());
                let mut messages = inputs.filter_map(|input| match input.act {
                    InboundAct::Explain { body, .. } => Some(body),
                    _ => None,
                });
                let Some(first) = messages.next() else { return };
                first
            }
            Input::Seat(SeatInput { act: SeatAct::Send { body, .. } | SeatAct::HandOverWithMessage { body, .. }, .. }) => body,
            Input::Inbound(Inbound { act: InboundAct::Call(call), .. }) if call.event == CallEvent::Speech => call.text,
            Input::Inbound(Inbound { act: InboundAct::Mail { mail, .. }, .. })
            | Input::Seat(SeatInput { act: SeatAct::SendMail { mail, .. } | SeatAct::ForwardMail { mail, .. }, .. }) => mail.text,
            _ => return,
        };
        let body = if self.keys.is_empty() { Some(body.to_vec()) } else { self.keys.iter().find_map(|keys| keys.text(body)) };
        if let Some(text) = body.and_then(|body| String::from_utf8(body).ok()) {
            self.bodies.insert(entry.seq, text);
        }
    }

    fn output(&mut self, entry: &Entry<'_>, output: &Output) {
        match output {
            _ if self.is_left_out(entry.tenant) => {}
            Output::Transcript { conversation, n, seq, at, item, .. } => {
                self.item(Place { tenant: entry.tenant, conversation: *conversation, at: *at }, *n, *seq, item);
            }
            // What was refused never becomes a message.
            Output::Reply { seq, outcome: Outcome::Refused(_) | Outcome::Duplicate { .. } | Outcome::Conflict } => {
                self.bodies.remove(seq);
            }
            _ => {}
        }
    }
}
