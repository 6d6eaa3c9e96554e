//! A platform's commands about a contact: create it with data, change it, cancel it. From version 8 on.

use super::Tenant;
use super::dialogue::Start;
use super::inbound::{Asked, is_direct};
use super::state::{Account, Conversation, Owner, Stage, Step};
use crate::policy::plan::Plan;
use alloc::vec::Vec;
use tidegate_matcher::market::TicketSlot;
use tidegate_model::input::{ContactRequest, FirstOwner};
use tidegate_model::output::{Item, LimitKind, Output, Progress, Refusal, Rescind};
use tidegate_model::record::Exit;
use tidegate_model::task::{Skills, TASK_DURATION_MAX, Task, TaskAction};
use tidegate_model::{ClassName, ContactId, ConversationId, Millis, QueueName, ReasonName, SeatId, Timestamp, since};

/// `data` is the transcript item that holds the caller's data.
#[derive(Debug)]
pub(super) enum Change {
    Create {
        with: FirstOwner,
        asked: Asked,
        data: Option<Item>,
        preferred: Vec<(SeatId, u8)>,
        starts_at: Option<Timestamp>,
        timeout: Option<Millis>,
        lacks_recipient: bool,
    },
    Update {
        contact: ContactId,
        routing: Option<Asked>,
        data: Option<Item>,
    },
    Cancel {
        reason: ReasonName,
    },
}

impl Tenant {
    pub(super) fn plan_task(
        &self,
        plan: &Plan,
        (account, resident): (&Account, Option<&Conversation>),
        task: &Task<'_>,
        resolve: impl Fn(&ContactRequest, bool) -> Result<Asked, Refusal>,
    ) -> Result<Change, Refusal> {
        let open = resident.filter(|c| c.owner != Owner::Nobody);
        let named = |contact| open.filter(|c| c.contact == contact).ok_or(Refusal::NotOpen);
        let data = (!task.body.is_empty()).then_some(Item::TaskData { reference: task.reference });
        if task.expected_n.is_some_and(|n| n != resident.map_or(0, |c| c.n)) {
            return Err(Refusal::Changed);
        }
        match task.action {
            TaskAction::Create { .. } if open.is_some() => Err(Refusal::AlreadyOpen),
            TaskAction::Create { with, request, preferred } => {
                let with = if is_direct(plan, &request) { FirstOwner::Queue } else { with };
                let starts_at = task.starts_at.filter(|at| *at > self.at);
                let is_too_long = |duration: Millis| duration > TASK_DURATION_MAX;
                if starts_at.is_some_and(|at| with == FirstOwner::Bot || is_too_long(at.since(self.at)))
                    || task.timeout.is_some_and(is_too_long)
                {
                    return Err(Refusal::Malformed);
                }
                let asked = resolve(&request, with == FirstOwner::Queue && starts_at.is_none())?;
                match starts_at.filter(|_| asked.refused.is_none()) {
                    Some(_) if !self.has_pending_room() => Err(Refusal::Limit(LimitKind::Pending)),
                    Some(_) if !self.lane_set_fits(plan, &asked) => Err(Refusal::Limit(LimitKind::Lanes)),
                    starts_at => Ok(Change::Create {
                        with,
                        asked,
                        data,
                        preferred: preferred.iter().collect(),
                        starts_at,
                        timeout: task.timeout,
                        lacks_recipient: task.lacks_recipient,
                    }),
                }
            }
            _ if task.starts_at.is_some() || task.timeout.is_some() => Err(Refusal::Malformed),
            TaskAction::Update { contact, queue, class, skills } if resident.is_some_and(|c| self.is_in_wrap_up(c, contact)) => {
                let keeps_routing = queue.is_none() && class.is_none() && skills.is_none();
                if keeps_routing { Ok(Change::Update { contact, routing: None, data }) } else { Err(Refusal::Unfit) }
            }
            TaskAction::Update { contact, queue: None, class: None, skills: None } => {
                named(contact).map(|_| Change::Update { contact, routing: None, data })
            }
            TaskAction::Update { contact, queue, class, skills } => {
                let c = named(contact)?;
                let is_preview = self.conversation_slot(c.id).is_some_and(|slot| self.is_preview(slot));
                if !matches!(c.owner, Owner::Lane | Owner::Offer | Owner::Aside) || is_preview {
                    return Err(Refusal::Unfit);
                }
                let queue = match queue {
                    None => c.queue,
                    Some(QueueName::NONE) => plan.queue(account.queue).unwrap_or(plan.default_queue),
                    Some(name) => plan.queue(name).ok_or(Refusal::UnknownQueue)?,
                };
                let class = match class {
                    None => c.class,
                    Some(ClassName::NONE) => plan.default_class,
                    Some(name) => plan.class(name).ok_or(Refusal::UnknownClass)?,
                };
                Ok(Change::Update { contact, routing: self.plan_reroute(plan, c, queue, class, skills)?, data })
            }
            TaskAction::Cancel { contact, .. } if named(contact)?.owner == Owner::Seat => Err(Refusal::Unfit),
            TaskAction::ForceCancel { contact, .. }
                if named(contact).map(|c| c.owner == Owner::Seat && self.calls.has(c.id))? =>
            {
                Err(Refusal::Unfit)
            }
            TaskAction::Cancel { reason, .. } | TaskAction::ForceCancel { reason, .. } => Ok(Change::Cancel { reason }),
            _ => Err(Refusal::Malformed),
        }
    }

    /// Whether this contact is the conversation's last, has ended, and is being wrapped up by its last agent.
    fn is_in_wrap_up(&self, c: &Conversation, contact: ContactId) -> bool {
        let has_ended = self.version >= since::TASK_TIMES && c.owner == Owner::Nobody && c.dialogue.contact == contact;
        let agent = self.seat_slot(c.seat).and_then(|slot| self.seats.get(slot)).filter(|_| has_ended);
        let mut claims = agent.into_iter().flat_map(|agent| &agent.engaged).filter_map(|slot| self.engagements.get(*slot));
        claims.any(|claim| claim.contact == contact && claim.stage == Stage::WrapUp)
    }

    /// The conversation of an ended contact whose data can still change, because it is being wrapped up. O(engagements).
    pub fn conversation_in_wrap_up(&self, contact: ContactId) -> Option<ConversationId> {
        let (_, claim) = self.engagements.iter().find(|(_, claim)| claim.contact == contact)?;
        let c = self.conversations.get(self.conversation_slot(claim.conversation_id)?)?;
        self.is_in_wrap_up(c, contact).then_some(c.id)
    }

    /// The contact's new routing; `None` if that is what it has.
    fn plan_reroute(
        &self,
        plan: &Plan,
        c: &Conversation,
        queue: u16,
        class: u16,
        skills: Option<Skills>,
    ) -> Result<Option<Asked>, Refusal> {
        let others = |queue: u16| self.inbound_lengths()[usize::from(queue)].saturating_sub(u32::from(queue == c.queue));
        // A scheduled contact meets opening hours and queue limits at its start.
        let is_scheduled = self.conversation_slot(c.id).is_some_and(|slot| self.starts_at(slot).is_some());
        let queue =
            if queue == c.queue || is_scheduled { queue } else { plan.door(queue, self.at, others).map_err(Refusal::Rule)? };
        let mut extra = skills.unwrap_or(self.own_skills(c));
        extra.sort_unstable();
        if (queue, class, extra) == (c.queue, c.class, self.own_skills(c)) {
            return Ok(None);
        }
        let asked = Asked { queue, class, weight: c.weight, extra, preferred: SeatId::NONE, refused: None };
        if self.lane_set_fits(plan, &asked) { Ok(Some(asked)) } else { Err(Refusal::Limit(LimitKind::Lanes)) }
    }

    pub(super) fn own_skills(&self, c: &Conversation) -> Skills {
        self.lane_sets.get(c.lane_set as usize).map_or_else(Skills::default, |set| set.extra)
    }

    pub(super) fn commit_task(&mut self, slot: u32, change: Change) {
        match change {
            Change::Create { with, asked, data, preferred, starts_at, timeout, lacks_recipient } => {
                self.open_contact(slot, Start::Inbound);
                if let Some(c) = self.conversations.get_mut(slot) {
                    c.dialogue.lacks_recipient = lacks_recipient;
                }
                self.schedule.timeouts.extend(timeout.map(|timeout| (slot, timeout)));
                if !preferred.is_empty() {
                    self.routing.preferred.insert(slot, preferred);
                }
                if let Some(item) = data {
                    self.mark_as_task(slot);
                    self.item(slot, item);
                }
                match starts_at {
                    Some(at) => self.schedule_start(slot, &asked, at),
                    None => self.route_new(slot, with, &asked),
                }
            }
            Change::Update { contact, routing, data } => {
                data.into_iter().for_each(|item| self.item(slot, item));
                let (Some(plan), Some(c)) = (&self.plan, self.conversations.get(slot)) else { return };
                let (queue, class, skills) = match routing {
                    Some(new) => (plan.queues[usize::from(new.queue)].name, plan.classes[usize::from(new.class)].name, new.extra),
                    None if c.owner == Owner::Bot => Default::default(),
                    None => (c.queue_name, c.class_name, self.own_skills(c)),
                };
                let is_aside = c.owner == Owner::Aside;
                let progress = Progress::Updated { account: c.account, queue, class, skills };
                self.emit(Output::Progress { conversation: c.id, contact, at: self.at, progress });
                match routing {
                    Some(asked) if is_aside => self.reroute_aside(slot, &asked, (queue, class)),
                    Some(asked) => self.reroute(slot, asked),
                    None => {}
                }
            }
            Change::Cancel { reason } if self.conversations.get(slot).is_some_and(|c| c.owner == Owner::Seat) => {
                self.cut_contact(slot, Exit::Cancelled(reason));
            }
            Change::Cancel { reason } => {
                self.withdraw_offers(slot, Rescind::CustomerLeft);
                self.exit(slot, Exit::Cancelled(reason));
            }
        }
    }

    /// The contact is in no queue now, and enters the new one when it returns.
    fn reroute_aside(&mut self, slot: u32, asked: &Asked, names: (QueueName, ClassName)) {
        let set = self.lane_set(asked);
        self.join_lane_set(slot, set);
        if let Some(c) = self.conversations.get_mut(slot) {
            (c.queue, c.class, c.step) = (asked.queue, asked.class, 0);
            (c.queue_name, c.class_name) = names;
        }
        self.rearm(slot);
    }

    /// Gives the contact a new ticket with its old arrival time and exclusions. Within one queue, its step and reservation stay too.
    fn reroute(&mut self, slot: u32, mut asked: Asked) {
        let Some(old) = self.conversations.get(slot).cloned() else { return };
        let (ticket, stays) = (TicketSlot(old.ticket), asked.queue == old.queue);
        let excluded: Vec<SeatId> = self.market.ticket_exclusions(ticket);
        let skipped = self.market.ticket_audience(ticket).skipped.clone();
        let reserved = self.market.ticket_reserved(ticket).filter(|_| stays && old.reserved_until > self.at);
        asked.preferred = reserved.and_then(|seat| self.market.seat_id(seat)).unwrap_or_default();
        // A transfer overrides skills, so it must not bring a class that is for people only to an AI agent.
        let transfer = self.liveness.transfers.get(&ticket.0).copied().filter(|to| *to == asked.preferred && !self.is_ai(*to));
        self.withdraw_offers(slot, Rescind::TimedOut);
        self.insert_ticket(slot, &asked, old.requested_at, None);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        let ticket = TicketSlot(c.ticket);
        if stays {
            (c.step, c.step_entered_at, c.overdue) = (old.step, old.step_entered_at, old.overdue);
        }
        if reserved.is_some() {
            c.reserved_until = old.reserved_until;
        }
        self.liveness.transfers.extend(transfer.map(|to| (ticket.0, to)));
        for seat in excluded {
            if old.segments > 0 && self.is_ai(seat) {
                self.market.ticket_exclude(ticket, seat);
                self.lapse_if_sole_agent(slot, seat);
            } else {
                self.exclude(ticket, seat, false);
            }
        }
        if stays {
            self.market.ticket_edit_audience(ticket, |audience| audience.skipped = skipped);
            self.settle_lane(slot);
            self.rearm(slot);
        } else {
            self.enter_step(slot, 0);
        }
        self.steps.push_back(Step::FindSeat { conversation: slot, contact: old.contact });
    }

    /// Reports the progress of a conversation's open contact.
    pub(super) fn report(&mut self, slot: u32, progress: Progress) {
        if let Some(c) = self.conversations.get(slot).filter(|_| self.version >= since::TASKS) {
            self.emit(Output::Progress { conversation: c.id, contact: c.contact, at: self.at, progress });
        }
    }

    /// Reports the progress of an offer's or claim's contact, which may have ended.
    pub(super) fn report_engagement(&mut self, slot: u32, progress: Progress) {
        if let Some(e) = self.engagements.get(slot).filter(|_| self.version >= since::TASKS) {
            self.emit(Output::Progress { conversation: e.conversation_id, contact: e.contact, at: self.at, progress });
        }
    }
}
