//! The end of a call: hangs up on everybody, settles the contact, and logs the recording and the cause.

use super::agents::Kind;
use super::caller::{Dialling, Phase, Stage};
use super::connection::Failure;
use super::{CUSTOMER, Call, Step};
use crate::sweep;
use tidegate_answers::form::Ending;
use tidegate_model::call::CallEvent;
use tidegate_model::input::{Closing, InboundAct, SeatAct};
use tidegate_model::output::Item;
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{CallDirection, CallRecord, ReasonName, SeatId};

/// How often a callback may find its number unavailable without using up an attempt. After that, the phone is probably switched off.
const UNAVAILABLE_MAX: usize = 6;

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
    /// A menu or its back end hung up.
    Menu,
    /// The trunk has transferred the call.
    Forwarded,
    /// The trunk hung up before it gave a REFER's result: it has transferred the call, or the caller has given up.
    Unconfirmed,
    /// The outside party hung up on a forwarded call.
    Outside,
    /// A forwarded call has lasted as long as it may.
    TimeLimit,
    /// The customer was erased.
    Erased,
    /// An answering machine took a campaign's call.
    Machine,
    /// No agent was connected to a campaign's call in time.
    Abandoned,
    /// A campaign's message or survey is over.
    Completed,
    OptedOut,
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
            Self::Menu => "menu",
            Self::Forwarded => "forwarded",
            Self::Unconfirmed => "unconfirmed",
            Self::Outside => "outside",
            Self::TimeLimit => "time_limit",
            Self::Erased => "erased",
            Self::Machine => "machine",
            Self::Abandoned => "abandoned",
            Self::Completed => "completed",
            Self::OptedOut => "opted_out",
            Self::Shutdown => "shutdown",
            Self::Failed => "failed",
        }
    }
}

impl Call {
    pub(super) async fn end(&mut self, cause: Cause) -> Step {
        self.end_with(cause, if matches!(cause, Cause::NoAnswer | Cause::Agent) { Failure::NoAnswer } else { Failure::Failed })
            .await
    }

    /// Hanging up during the last words does not change why a call ends.
    pub(super) const fn decided(&self, cause: Cause) -> Cause {
        match self.stage {
            Stage::Leaving(decided) | Stage::Campaign(Phase::Closing(decided)) => decided,
            Stage::Campaign(Phase::Abandoned) => Cause::Abandoned,
            _ => cause,
        }
    }

    /// Whether this call began its contact, which can then end as not connected. Dialling from an open contact never ends it.
    async fn is_outbound_contact(&self) -> bool {
        let start = sweep::last_call(&self.log).await.ok().and_then(|(_, items)| items.first().map(|start| start.item));
        matches!(start, Some(Item::Call { event: CallEvent::Dialled, .. }))
    }

    /// Whether a callback's attempt failed for a reason that should not count against its customer.
    async fn is_excused(&self, cause: Cause) -> bool {
        let Some(customer) = self.customer.as_ref().filter(|customer| customer.direction == CallDirection::Outbound) else {
            return false;
        };
        if self.line.rings_nobody(customer.is_unrung()) || customer.was_not_placed(cause) {
            return true;
        }
        // A carrier in trouble sends the same status as a phone without a signal.
        if customer.summary().status != Some(480) || !customer.is_unrung() {
            return false;
        }
        let items = self.log.host.transcript(self.log.tenant, self.log.conversation, 0).await.unwrap_or_default();
        let of_contact = items.iter().rev().take_while(|item| !matches!(item.item, Item::Began { .. }));
        of_contact.filter(|item| matches!(item.item, Item::Call { event: CallEvent::NotPlaced, .. })).count() < UNAVAILABLE_MAX
    }

    /// `unconnected` is the reason to record if the customer was dialled and has not answered.
    pub(super) async fn end_with(&mut self, cause: Cause, unconnected: Failure) -> Step {
        if std::mem::replace(&mut self.is_over, true) {
            return Ok(());
        }
        self.hear_out().await;
        let cause = self.decided(cause);
        let result = self.result_at_end(cause, unconnected);
        let was_live = self.was_live();
        let has_talked = was_live && self.audio.is_bridged && !self.audio.is_held;
        let owner = self.parties.iter().map(|party| party.agent).find(|agent| agent.has_accepted && agent.role.is_none());
        // These two reasons say more than the cause does.
        let said = if matches!(unconnected, Failure::Rejected | Failure::Invalid) { unconnected.slug() } else { cause.slug() };
        let is_excused = self.view.is_callback && self.is_excused(cause).await;
        let is_dialled = self.customer.as_ref().is_some_and(|customer| customer.direction == CallDirection::Outbound);
        let mut records = self.hang_up_all(said, unconnected).await;
        // Hanging up is the usual way to end a message.
        if self.finish_recording().await? == super::voicemail::DELIVERED && cause == Cause::Customer {
            records.iter_mut().for_each(|record| record.cause = Cause::Voicemail.slug().to_owned());
        }
        self.leave_survey(Ending::Cancelled).await?;
        if let Some(result) = result {
            self.end_attempt(result).await?;
        }
        let was_ringing = matches!(self.stage, Stage::Dialling(Dialling::Ringing | Dialling::EarlyMedia));
        // The agent may hang up during the announcement.
        let is_unheard = was_ringing || (cause == Cause::Agent && self.stage == Stage::Queue && !was_live);
        match (cause, owner.filter(|agent| !agent.is_ai)) {
            (Cause::Shutdown | Cause::Failed, _) if !self.is_web => {
                sweep::rescue(&self.slot.exchange, &self.log, Some(&self.line), &self.log.view(0).await?).await?
            }
            (_, Some(agent)) if was_ringing && is_excused => {
                self.log.event(CallEvent::NotPlaced, agent.seat, "").await?;
            }
            (_, Some(agent)) if (was_ringing || is_dialled && cause == Cause::Customer && !was_live) && self.view.is_callback => {
                self.log.command(agent.seat, SeatAct::CallbackMissed { claim: agent.offer.claim() }).await?;
            }
            (_, Some(agent)) if is_unheard && self.is_outbound_contact().await => {
                // The cause first: the desk reads no further than the contact's end.
                self.log_end(&records, said).await?;
                let exit = Closing::NotConnected(ReasonName::of(unconnected.slug()));
                return self.log.command(agent.seat, SeatAct::Close { claim: agent.offer.claim(), exit }).await.map(drop);
            }
            _ if !self.owns_contact || self.view.contact.is_none() => {}
            // They can go on in writing.
            (_, Some(_)) if self.is_web => {}
            // It makes no difference to the service who hangs up first. A caller who gives up on hold has left.
            (_, Some(agent)) if has_talked || matches!(cause, Cause::Agent | Cause::Unconfirmed) => {
                if crate::log::number(self.log.command(agent.seat, SeatAct::End { claim: agent.offer.claim() }).await?).is_none() {
                    self.log.inbound(InboundAct::Leave).await?;
                }
            }
            (Cause::Shutdown | Cause::Failed, _) => self.log.fail().await?,
            // The line has hung up, so the caller has not abandoned the call.
            (Cause::Menu | Cause::Erased, _) if self.view.owner().is_none() => {
                let reason = if cause == Cause::Menu { ReasonName::of("no_reply_needed") } else { crate::log::ERASED };
                self.log.inbound(InboundAct::Task(Task::new(TaskAction::Cancel { contact: self.view.contact, reason }, 0))).await?;
            }
            // The caller is not known to be forwarded, nor to have abandoned the call.
            (Cause::Unconfirmed, _) if self.view.owner().is_none() => {
                let cancel = TaskAction::Cancel { contact: self.view.contact, reason: ReasonName::NONE };
                self.log.inbound(InboundAct::Task(Task::new(cancel, 0))).await?;
            }
            // The queue had no room, so the caller was turned away from the menu.
            (Cause::Busy, _) if !self.view.is_waiting && self.view.owner().is_none() => self.log.fail().await?,
            _ => {
                // A caller who was told that we are closed, and left no message, counts as refused.
                if !self.view.is_waiting && self.view.owner().is_none() && self.is_closed().await == Some(true) {
                    self.log.inbound(InboundAct::RequestAgent { request: self.request }).await?;
                }
                self.log.inbound(InboundAct::Leave).await?;
            }
        }
        self.log_end(&records, said).await
    }

    async fn hang_up_all(&mut self, cause: &str, unconnected: Failure) -> Vec<CallRecord> {
        self.drop_second_call(487).await;
        for party in std::mem::take(&mut self.parties) {
            if let Kind::Phone { connection: Some(mut phone) } = party.kind {
                phone.refuse(unconnected.status()).await;
            }
        }
        let mut records = Vec::new();
        if let Some(outside) = self.outside.take() {
            let cause = match outside.connection.is_answered() {
                true => cause,
                // Hanging up does not take a REFER back.
                false if outside.is_referred => Cause::Unconfirmed.slug(),
                false => "cancelled",
            };
            records.push(self.close(outside.leg, outside.connection, cause).await);
        }
        if let Some(customer) = self.customer.take() {
            records.push(self.close(CUSTOMER, customer, cause).await);
        }
        records
    }

    async fn log_end(&self, records: &[CallRecord], cause: &str) -> Step {
        for record in records {
            self.log_record(record).await?;
        }
        self.log.event(CallEvent::Ended, SeatId::NONE, cause).await.map(drop)
    }
}
