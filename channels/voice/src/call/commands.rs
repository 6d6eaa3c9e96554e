//! What a desk asks of a call.

use super::agents::Kind;
use super::outside::{Ending, Purpose, WEB_CALLS_STAY};
use super::{Call, Cause, Step, unavailable};
use crate::config::without_separators;
use crate::log::number;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_http::Problem;
use tidegate_media::webrtc::Browser;
use tidegate_media::{Link, sound};
use tidegate_model::SeatId;
use tidegate_model::call::CallAgent;
use tidegate_model::input::{SeatAct, TransferTo};
use tidegate_model::port::PortError;

#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub enum Action {
    /// Connects the softphone, or connects it again.
    Connect {
        sdp: String,
    },
    Mute {},
    Unmute {},
    Hold {},
    Resume {},
    Key {
        key: char,
    },
    /// Makes a consultation a three-way call.
    Merge {},
    /// Gives the contact to the colleague in the call, or the customer to the outside number.
    Transfer {},
    TransferOutside {
        number: String,
    },
    ConsultOutside {
        number: String,
    },
    /// Changes between the customer and the outside number.
    Swap {},
    /// Ends a consultation: with the outside number if there is one, and otherwise with colleagues.
    CancelOutside {},
    PauseRecording {},
    ResumeRecording {},
    HangUp {},
    /// Calls the customer of a conversation that has no call.
    Dial {},
}

/// The SDP answer to `Connect`, the state if that was asked for, or else null.
type Done = Result<Result<Value, Problem>, PortError>;

fn unfit(detail: &'static str) -> Done {
    Ok(Err(Problem::of("unfit", detail)))
}

impl Call {
    pub(super) async fn command(&mut self, seat: SeatId, action: Option<Action>) -> Done {
        if seat.is_none() && self.is_web {
            return self.end(Cause::Customer).await.map(|()| Ok(Value::Null));
        }
        // The desk may know of its claim before this node does.
        self.look(0).await?;
        if self.view.agent(seat).is_none() && self.log.host.ports.ingress.catch_up(self.log.tenant).await.is_ok() {
            self.look(0).await?;
        }
        let Some(at) = self.parties.iter().position(|party| party.agent.seat == seat && party.agent.has_accepted && !self.is_over)
        else {
            return Ok(Err(Problem::of("claim-gone", "this agent is not in the call")));
        };
        let (agent, leg) = (self.parties[at].agent, self.parties[at].leg);
        let Some(action) = action else { return Ok(Ok(self.state(at))) };
        match action {
            Action::Connect { sdp } => return self.connect(at, &sdp).await,
            Action::Mute {} | Action::Unmute {} => self.parties[at].is_muted = matches!(action, Action::Mute {}),
            Action::HangUp {} => self.hang_up(agent, leg).await?,
            Action::Key { key } if sound::KEYS.contains(key) => self.on_agent_key(leg, key).await?,
            Action::Key { .. } => return Ok(Err(Problem::field("/key", "expected 0 to 9, A to D, * or #"))),
            Action::Dial {} => return Ok(Err(Problem::of("already-open", "this conversation has a call"))),
            _ if agent.role.is_some() => return unfit("only the agent who has the contact can do this"),
            Action::Hold {} | Action::Resume {} => self.set_hold(seat, matches!(action, Action::Hold {})).await?,
            Action::PauseRecording {} | Action::ResumeRecording {} => {
                self.pause(seat, matches!(action, Action::PauseRecording {})).await?
            }
            Action::TransferOutside { ref number } | Action::ConsultOutside { ref number } => {
                let purpose = if matches!(action, Action::ConsultOutside { .. }) { Purpose::Consult } else { Purpose::Transfer };
                return Ok(self.call_outside(&without_separators(number), purpose).await?.map(|()| Value::Null));
            }
            Action::Swap {} | Action::Merge {} if self.second_call.is_some() => {
                return unfit("this consultation was dialled on the phone; use its keys");
            }
            Action::CancelOutside {} if self.outside.is_none() => {
                if !self.end_consultation(seat).await? {
                    return unfit("no colleague or outside number is in this call");
                }
            }
            Action::Swap {} | Action::CancelOutside {} => return self.control_outside(seat, &action).await,
            Action::Merge {} | Action::Transfer {} if self.outside.is_some() => return self.control_outside(seat, &action).await,
            Action::Merge {} | Action::Transfer {} => {
                let Some(colleague) = self.connected_colleague() else { return unfit("no colleague is connected to the call") };
                if matches!(action, Action::Transfer {}) {
                    let done = self.transfer(agent, colleague.seat).await?;
                    return self.look(0).await.map(|()| done.map(|()| Value::Null));
                }
                self.audio.is_merged = true;
                self.hold(seat, false).await?;
            }
        }
        Ok(Ok(Value::Null))
    }

    /// The call as the party at this position sees it.
    fn state(&self, at: usize) -> Value {
        let party = &self.parties[at];
        let outside = self.outside.as_ref().map(|outside| {
            json!({
                "number": outside.connection.to, "answered": outside.connection.is_answered(), "held": outside.is_held,
                "transferring": outside.purpose != Purpose::Consult,
            })
        });
        let mut state = json!(self.newest_line().config.ice.config(&format!("{}-{}", self.log.tenant.0, party.agent.seat.0)));
        state["muted"] = json!(party.is_muted);
        state["held"] = json!(self.audio.is_held);
        state["merged"] = json!(self.audio.is_merged);
        state["outside"] = json!(outside);
        state
    }

    /// In a consultation, the outside party waits while the customer does not. Only `Merge` lets the two hear each other.
    pub(super) async fn set_hold(&mut self, seat: SeatId, is_held: bool) -> Step {
        if let Some(outside) =
            self.outside.as_mut().filter(|outside| outside.purpose == Purpose::Consult && self.second_call.is_none())
        {
            outside.is_held = !is_held && !self.audio.is_merged;
        }
        self.hold(seat, is_held).await
    }

    async fn control_outside(&mut self, seat: SeatId, action: &Action) -> Done {
        let Some(outside) = &self.outside else { return unfit("no outside number is in this call") };
        match action {
            _ if outside.is_referred || outside.purpose == Purpose::Replace => {
                return unfit("the carrier is transferring this call");
            }
            Action::CancelOutside {} => self.end_outside(Ending::Cancelled).await?,
            Action::Transfer {} if self.is_web => return unfit(WEB_CALLS_STAY),
            Action::Transfer {} => self.complete_outside().await?,
            _ if outside.purpose != Purpose::Consult => return unfit("this call is being transferred; cancel that first"),
            _ => {
                self.audio.is_merged = matches!(action, Action::Merge {});
                self.set_hold(seat, !self.audio.is_merged && !self.audio.is_held).await?;
            }
        }
        Ok(Ok(Value::Null))
    }

    async fn connect(&mut self, at: usize, offer: &str) -> Done {
        if !matches!(self.parties[at].kind, Kind::Browser) {
            return unfit("this agent uses a SIP phone");
        }
        let Some(port) = self.line.port() else { return Ok(Err(unavailable())) };
        let (browser, answer) = match Browser::answer(port, offer) {
            Ok(answered) => answered,
            Err(error) => return Ok(Err(Problem::field("/sdp", error.to_string()))),
        };
        let (leg, deadline) = (self.next_leg(), self.connect_by());
        let party = &mut self.parties[at];
        // Trying again and again does not put the deadline off.
        (party.is_connected, party.deadline) = (false, party.deadline.or(Some(deadline)));
        self.room.remove(std::mem::replace(&mut party.leg, leg)).await;
        self.room.add(leg, Link::Browser(browser)).await;
        Ok(Ok(answer.into()))
    }

    /// The colleague has agreed on the phone, so they need not accept again, and their audio is not cut.
    pub(super) async fn transfer(&mut self, from: CallAgent, to: SeatId) -> Result<Result<(), Problem>, PortError> {
        let outcome =
            self.log.command(from.seat, SeatAct::Transfer { claim: from.offer.claim(), to: TransferTo::Seat(to) }).await?;
        if let Some(problem) = Problem::of_outcome(outcome) {
            return Ok(Err(problem));
        }
        if number(self.log.command(to, SeatAct::Assign { conversation: self.log.conversation }).await?).is_none()
            && let Some(offered) = self.log.view(0).await?.agents.iter().find(|agent| agent.seat == to)
        {
            self.log.command(to, SeatAct::Accept { offer: offered.offer }).await?;
        }
        self.log.view(number(outcome).unwrap_or(0)).await.map(|_| Ok(()))
    }
}
