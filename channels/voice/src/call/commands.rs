//! What a desk asks of a call.

use super::agents::Kind;
use super::{Call, Cause, unavailable};
use crate::log::number;
use serde::{Deserialize, Serialize};
use tidegate_http::Problem;
use tidegate_media::webrtc::Browser;
use tidegate_media::{Link, sound};
use tidegate_model::SeatId;
use tidegate_model::call::CallAgent;
use tidegate_model::input::{SeatAct, TransferTo};
use tidegate_model::output::Role;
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
    /// Gives the contact to the colleague in the call.
    Transfer {},
    PauseRecording {},
    ResumeRecording {},
    HangUp {},
    /// Calls the customer of a conversation that has no call.
    Dial {},
}

/// The SDP answer, where there is one.
type Done = Result<Result<Option<String>, Problem>, PortError>;

fn unfit(detail: &'static str) -> Done {
    Ok(Err(Problem::of("unfit", detail)))
}

impl Call {
    pub(super) async fn command(&mut self, seat: SeatId, action: Action) -> Done {
        if seat.is_none() && self.is_web {
            return self.end(Cause::Customer).await.map(|()| Ok(None));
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
        match action {
            Action::Connect { sdp } => return self.connect(at, &sdp).await,
            Action::Mute {} | Action::Unmute {} => self.parties[at].is_muted = matches!(action, Action::Mute {}),
            Action::HangUp {} => self.hang_up(agent).await?,
            Action::Key { key } if sound::KEYS.contains(key) => self.relay_key(leg, key).await,
            Action::Key { .. } => return Ok(Err(Problem::field("/key", "expected 0 to 9, A to D, * or #"))),
            Action::Dial {} => return Ok(Err(Problem::of("already-open", "this conversation has a call"))),
            _ if agent.role.is_some() => return unfit("only the agent who has the contact can do this"),
            Action::Hold {} | Action::Resume {} => self.hold(seat, matches!(action, Action::Hold {})).await?,
            Action::PauseRecording {} | Action::ResumeRecording {} => {
                self.pause(seat, matches!(action, Action::PauseRecording {})).await?
            }
            Action::Merge {} | Action::Transfer {} => {
                let mut guests =
                    self.parties.iter().filter(|party| party.is_connected && party.agent.has_accepted).map(|party| party.agent);
                let Some(colleague) = guests.rfind(|agent| matches!(agent.role, Some(Role::Consult | Role::Conference))) else {
                    return unfit("no colleague is connected to the call");
                };
                if matches!(action, Action::Transfer {}) {
                    return self.transfer(agent, colleague.seat).await;
                }
                self.audio.is_merged = true;
                self.hold(seat, false).await?;
            }
        }
        Ok(Ok(None))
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
        (party.is_connected, party.is_muted, party.deadline) = (false, false, party.deadline.or(Some(deadline)));
        self.room.remove(std::mem::replace(&mut party.leg, leg)).await;
        self.room.add(leg, Link::Browser(browser)).await;
        Ok(Ok(Some(answer)))
    }

    /// The colleague has agreed on the phone, so they need not accept again, and their audio is not cut.
    async fn transfer(&mut self, from: CallAgent, to: SeatId) -> Done {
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
        self.look(0).await.map(|()| Ok(None))
    }
}
