//! Plays a period of the history to a [`Witness`] as the entries and outputs of a log, so that the same code counts both.
//!
//! Only what an outcomes book listens to is played. Contacts arrive by their beginning; their events wait here until every earlier
//! one has been played.

use super::rows::{Contact, decimal, symbol_of};
use super::{Client, Period};
use crate::failure::Failure;
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::payload;
use tidegate_model::codec::Entry;
use tidegate_model::ids::{ClaimId, CommandId, EffectId, EventId};
use tidegate_model::input::{Admin, ContactRequest, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{Effect, Item, Life, Output, SeatNotice};
use tidegate_model::policy::{AI_SKILL, AgentProfile, Requirement};
use tidegate_model::survey::{Question, Questions, Word};
use tidegate_model::{AccountId, ClassName, ContactId, ConversationId, Level, ReasonName, SeatId, Seq, TenantId, Timestamp};
use tidegate_sim::twin::Witness;

#[derive(Deserialize)]
struct Roster {
    agents: Vec<Agent>,
    next_cursor: Option<String>,
}

#[derive(Deserialize)]
struct Agent {
    #[serde(deserialize_with = "decimal")]
    seat: u64,
    skills: BTreeMap<String, u8>,
    units: u16,
}

struct Player<'a> {
    tenant: TenantId,
    witness: &'a mut dyn Witness,
    ai_agents: BTreeSet<SeatId>,
    /// By time, then by the order in which they were added.
    waiting: BTreeMap<(u64, u64), (Input<'static>, Output)>,
    added: u64,
}

/// Plays the contacts of a period, and returns the names of their classes.
pub fn replay(
    client: &Client,
    tenant: TenantId,
    period: &Period,
    witness: &mut dyn Witness,
) -> Result<BTreeMap<ClassName, String>, Failure> {
    let mut player = Player { tenant, witness, ai_agents: BTreeSet::new(), waiting: BTreeMap::new(), added: 0 };
    player.roster(client)?;
    player.accounts(client)?;
    let mut classes = BTreeMap::new();
    client.transcripts(tenant, period, |contact| {
        player.play_until(contact.began_ms);
        player.contact(&contact, period);
        classes.extend(contact.class.map(|name| (ClassName(symbol_of(Some(&name))), name)));
    })?;
    player.play_until(u64::MAX);
    player.witness.entry(&Entry { seq: Seq(0), at: client.now, tenant, input: Input::Tick });
    Ok(classes)
}

impl Player<'_> {
    fn roster(&mut self, client: &Client) -> Result<(), Failure> {
        let mut after = None;
        loop {
            let page: Roster = client.get(self.tenant, "agents", &vec![("limit", Some("1000".to_owned())), ("cursor", after)])?;
            for agent in page.agents.iter().filter(|agent| agent.skills.contains_key(AI_SKILL)) {
                self.ai_agent(SeatId(agent.seat), agent.units);
            }
            after = page.next_cursor;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    fn ai_agent(&mut self, seat: SeatId, units: u16) {
        if self.ai_agents.insert(seat) {
            let skills = vec![Requirement { skill: AI_SKILL.to_owned(), level: Level::MAX }];
            let profile = payload::agent(&AgentProfile { name: "AI".to_owned(), skills, units, cost_ms: 0 });
            let input = Input::Admin(Admin::Agent { seat, profile: &profile });
            self.witness.entry(&Entry { seq: Seq(0), at: Timestamp(0), tenant: self.tenant, input });
        }
    }

    /// A delivery marks the accounts whose surveys are sent outside the transcript.
    fn accounts(&mut self, client: &Client) -> Result<(), Failure> {
        let list: Value = client.get(self.tenant, "accounts", &Vec::new())?;
        let pushed = list["accounts"].as_array().into_iter().flatten().filter(|account| account["delivery"] == "push");
        for account in pushed.filter_map(|account| account["account"].as_u64()?.try_into().ok()).map(AccountId) {
            let effect = Effect::Deliver { account, conversation: ConversationId(0), n: 0, seq: Seq(0) };
            self.add(0, Input::Tick, Output::EffectOpened { id: EffectId::default(), valid_until: Timestamp(0), effect });
        }
        Ok(())
    }

    fn contact(&mut self, contact: &Contact, period: &Period) {
        let (id, conversation, account) = (ContactId(contact.contact), contact.conversation, contact.account());
        let item =
            |at_ms, item| Output::Transcript { conversation, n: 0, seq: Seq(0), at: Timestamp(at_ms), seat: SeatId::NONE, item };
        let inbound = |act| {
            let (event, customer) = (EventId::default(), contact.customer());
            Input::Inbound(Inbound { account, conversation, event, customer, known_n: 0, act })
        };
        for segment in contact.segments.iter().filter(|segment| segment.ai) {
            self.ai_agent(SeatId(segment.agent), 0);
        }
        if let Some(ticket) = &contact.ticket {
            let (at, due) = (contact.began_ms, Timestamp(ticket.due_ms));
            self.add(at, Input::Tick, item(at, Item::Order { from: ticket.conversation, kind: ReasonName::NONE, due }));
            // A reopened ticket goes on in the conversation that it had.
            if contact.items.first().is_some_and(|row| row.n == 1) {
                self.add(at, Input::Tick, item(at, Item::OrderMade { order: conversation, due }));
            }
        }
        // A contact that queued later than it began was with a bot until then.
        let mut left_bot_at = contact.requested_ms.filter(|at| *at > contact.began_ms);
        for row in &contact.items {
            let (at, Some(found)) = (row.at_ms, row.item()) else { continue };
            match found {
                Item::Began { .. } => {
                    self.add(at, inbound(InboundAct::Message { body: &[] }), item(at, found));
                    let progress = contact.opened();
                    self.add(at, Input::Tick, Output::Progress { conversation, contact: id, at: Timestamp(at), progress });
                }
                Item::Queued { .. } if left_bot_at.take().is_some() => {
                    self.add(at, inbound(InboundAct::RequestAgent { request: ContactRequest::default() }), item(at, found));
                }
                Item::Ended { .. } => self.end(contact),
                Item::Surveyed { contact: about, .. } if about != id => {}
                _ => self.add(at, Input::Tick, item(at, found)),
            }
        }
        // An answer may be in the transcript of another contact, even outside the period, so it is taken from the record.
        for question in Question::ALL {
            let Some(word) = contact.survey.get(question.slug()).and_then(|value| Word::new(question, *value)) else { continue };
            let mut rows = contact.items.iter().filter(|row| row.contact() == Some(id));
            let row = rows.rfind(|row| row.question.as_deref() == Some(question.slug()));
            let Some(at) = row.map(|row| row.at_ms).or(contact.ended_ms) else { continue };
            if contact.ticket.is_some() {
                self.add(at, Input::Tick, item(at, Item::Surveyed { contact: id, questions: Questions::NONE }));
            }
            self.add(at, Input::Tick, item(at, Item::Answered { contact: id, word }));
        }
        if let Some(at) = contact.returned_ms.filter(|at| period.to.is_some_and(|to| *at >= to.0)) {
            self.add(at, Input::Tick, item(at, Item::Began { contact: ContactId::NONE }));
        }
    }

    /// The record, and the intents that AI agents gave as their wrap-up codes.
    fn end(&mut self, contact: &Contact) {
        let Some(record) = contact.record() else { return };
        let (at, conversation, claim) = (record.ended_at.0, record.conversation, ClaimId(record.contact.0));
        self.add(at, Input::Tick, Output::Contact(record));
        for segment in contact.segments.iter().filter(|segment| segment.ai) {
            let (seat, code) = (SeatId(segment.agent), ReasonName(symbol_of(segment.disposition.as_deref())));
            let assigned = SeatNotice::Assigned { claim, contact: record.contact, conversation };
            self.add(at, Input::Tick, Output::Seat { seat, notice: assigned });
            let wrap_up = Input::Seat(SeatInput { seat, command: CommandId::default(), act: SeatAct::WrapUp { claim, code } });
            self.add(at, wrap_up, Output::Seat { seat, notice: SeatNotice::Released { claim } });
        }
        self.add(at, Input::Tick, Output::Conversation { conversation, account: record.account, life: Life::Closed });
    }

    fn add(&mut self, at_ms: u64, input: Input<'static>, output: Output) {
        self.added += 1;
        self.waiting.insert((at_ms, self.added), (input, output));
    }

    fn play_until(&mut self, until_ms: u64) {
        while let Some(first) = self.waiting.first_entry().filter(|first| first.key().0 <= until_ms) {
            let ((at_ms, _), (input, output)) = first.remove_entry();
            let entry = Entry { seq: Seq(0), at: Timestamp(at_ms), tenant: self.tenant, input };
            self.witness.entry(&entry);
            self.witness.output(&entry, &output);
        }
    }
}
