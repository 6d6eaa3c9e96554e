//! The end of a call: hangs up on everybody, settles the contact, and logs the recording and the cause.

use super::caller::{Dialling, Stage};
use super::{Call, Step};
use crate::{recording, sweep};
use tidegate_model::SeatId;
use tidegate_model::call::CallEvent;
use tidegate_model::input::{InboundAct, SeatAct};

/// Why a call ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    Customer,
    Agent,
    /// The customer's side stopped sending audio, or answering requests.
    Silence,
    Closed,
    Busy,
    NoAnswer,
    Refused,
    Callback,
    Voicemail,
    Shutdown,
    Failed,
}

impl Cause {
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Customer => "customer",
            Self::Agent => "agent",
            Self::Silence => "silence",
            Self::Closed => "closed",
            Self::Busy => "busy",
            Self::NoAnswer => "no_answer",
            Self::Refused => "refused",
            Self::Callback => "callback",
            Self::Voicemail => "voicemail",
            Self::Shutdown => "shutdown",
            Self::Failed => "failed",
        }
    }
}

impl Call {
    pub(super) async fn end(&mut self, cause: Cause) -> Step {
        if std::mem::replace(&mut self.is_over, true) {
            return Ok(());
        }
        let cause = if let Stage::Leaving(decided) = self.stage { decided } else { cause };
        let has_talked = self.audio.is_bridged && !self.audio.is_held;
        self.dialog = None;
        let parties = std::mem::take(&mut self.parties);
        let owner = parties.iter().map(|party| party.agent).find(|agent| agent.has_accepted && agent.role.is_none());
        drop(parties);
        let audio = if self.audio.has_recorded { self.room.take_recording().await } else { Vec::new() };
        if self.stage == Stage::Voicemail(true) {
            self.deliver(&audio).await?;
        } else if !audio.is_empty() {
            // Before the contact ends, so that its agent is shown it.
            recording::store(&self.log, &audio, false).await.unwrap_or_else(|error| self.line.health.note(error));
        }
        match (cause, owner.filter(|agent| !agent.is_ai)) {
            (Cause::Shutdown | Cause::Failed, _) if !self.is_web => {
                sweep::rescue(&self.log, Some(&self.line), &self.log.view(0).await?).await?
            }
            (_, Some(agent))
                if matches!(self.stage, Stage::Dialling(Dialling::Ringing | Dialling::EarlyMedia)) && self.view.is_callback =>
            {
                self.log.command(agent.seat, SeatAct::CallbackMissed { claim: agent.offer.claim() }).await?;
            }
            _ if !self.owns_contact || self.view.contact.is_none() => {}
            // They can go on in writing.
            (_, Some(_)) if self.is_web => {}
            // It makes no difference to the service who hangs up first. A caller who gives up on hold has left.
            (_, Some(agent)) if has_talked || cause == Cause::Agent => {
                if crate::log::number(self.log.command(agent.seat, SeatAct::End { claim: agent.offer.claim() }).await?).is_none() {
                    self.log.inbound(InboundAct::Leave).await?;
                }
            }
            _ => {
                // A caller who was told that we are closed, and left no message, counts as refused.
                if !self.view.is_waiting && self.view.owner().is_none() && self.is_closed().await == Some(true) {
                    self.log.inbound(InboundAct::RequestAgent { request: self.request }).await?;
                }
                self.log.inbound(InboundAct::Leave).await?;
            }
        }
        self.log.event(CallEvent::Ended, SeatId::NONE, cause.slug()).await.map(drop)
    }
}
