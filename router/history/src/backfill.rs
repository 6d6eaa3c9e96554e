//! Fills the history up to the oldest snapshot, when the entries before it cannot be replayed.
//!
//! Their transcripts are still there, and give contacts, messages and talk time. Offers that were not accepted, wrap-ups, priority
//! classes, the links between reopened contacts and agents' states before the snapshot are lost.

use crate::change::{Change, Detail, What, symbols_of};
use crate::fold::{Agent, Changed, Open};
use crate::projector::{Cursor, Projector};
use crate::rows::{Contact, WRITE_CONTACT};
use crate::sql::{Db, params};
use crate::{Error, store};
use std::collections::{HashMap, HashSet};
use tidegate_cell::cell::Machines;
use tidegate_cell::transcript::body_of;
use tidegate_core::tenant::{OpenContact, OpenStage};
use tidegate_core::{Abode, Tenant};
use tidegate_model::call::CallEvent;
use tidegate_model::input::Input;
use tidegate_model::output::{Item, Presence, SeatNotice};
use tidegate_model::policy::AI_SKILL;
use tidegate_model::port::TranscriptItem;
use tidegate_model::record::{ContactRecord, Direction, Exit};
use tidegate_model::{
    AccountId, ClaimId, ClassName, ContactId, ConversationId, CustomerId, QueueName, ReasonName, SeatId, Seq, SkillName, TenantId,
    Timestamp, codec,
};

/// Conversations in one transaction.
const CONVERSATIONS: usize = 1_024;

/// The snapshot from which the log can be replayed.
pub(crate) struct Gap {
    pub seq: Seq,
    at: Timestamp,
    tenants: Vec<Seed>,
}

/// What one tenant has open there.
struct Seed {
    tenant: TenantId,
    contacts: HashMap<ContactId, Contact>,
    /// They make its agents, their presence and their claims.
    changes: Vec<Change>,
}

impl Gap {
    pub fn new(seq: Seq, at: Timestamp, machines: &Machines) -> Self {
        let here = machines.iter().filter(|(_, machine)| machine.abode() != Abode::Away);
        Self { seq, at, tenants: here.map(|(_, machine)| Seed::new(machine, seq, at)).collect() }
    }
}

impl Seed {
    fn new(machine: &Tenant, seq: Seq, at: Timestamp) -> Self {
        let mut found: Vec<What> = machine.policy().map(symbols_of).into_iter().collect();
        found.push(What::Clock(machine.clock_offset_ms()));
        for agent in machine.agents() {
            let (seat, is_ai) = (agent.seat, agent.skills.iter().any(|(skill, _)| *skill == SkillName::of(AI_SKILL)));
            found.push(What::Agent { seat, name: agent.name, is_ai });
            let Some(desk) = machine.seat_snapshot(seat) else { continue };
            let mut notices = vec![SeatNotice::Presence { presence: desk.presence }];
            for open in desk.claims {
                let claim = open.claim;
                notices.extend(open.role.map(|role| SeatNotice::Invited { offer: claim.offer(), by: SeatId::NONE, role }));
                notices.push(SeatNotice::Assigned { claim, contact: open.contact, conversation: open.conversation });
                notices.extend(open.parked.map(|why| SeatNotice::Parked { claim, why }));
                notices.extend(open.wrap_up_until.map(|until| SeatNotice::WrapUp { claim, until }));
            }
            found.extend(notices.into_iter().map(|notice| What::Seat(seat, notice)));
        }
        let tickets: HashMap<_, _> =
            machine.orders().iter().map(|order| (order.contact, (order.kind, order.due, order.from))).collect();
        let contact = |open: OpenContact| {
            let OpenContact { contact: id, conversation, account, queue, began_at, requested_at, stage, .. } = open;
            let customer = machine.conversation(conversation).map_or(CustomerId::NONE, |view| view.customer);
            let direction = machine.contact_status(conversation).map(|status| status.direction()).unwrap_or_default();
            let requested_at = requested_at.filter(|_| direction == Direction::Inbound);
            let (ticket, is_waiting) = (tickets.get(&id).copied(), stage == OpenStage::Waiting);
            (
                id,
                Contact {
                    id,
                    conversation,
                    customer,
                    account,
                    queue,
                    began_at,
                    requested_at,
                    ticket,
                    direction,
                    is_waiting,
                    ..Contact::default()
                },
            )
        };
        let (tenant, contacts) = (machine.id(), machine.open_contacts(0, u32::MAX).0.into_iter().map(contact).collect());
        Self { tenant, contacts, changes: found.into_iter().map(|what| Change { tenant, seq, logged_at: at, at, what }).collect() }
    }

    fn agents(&self) -> HashMap<SeatId, Agent> {
        let agent = |change: &Change| match change.what {
            What::Agent { seat, is_ai, .. } => Some((seat, Agent::new(String::new(), is_ai, Presence::SignedOut, change.at))),
            _ => None,
        };
        self.changes.iter().filter_map(agent).collect()
    }
}

/// The cursor moves last. Everything before that can be written twice, so an interrupted backfill starts again.
pub(crate) fn fill(projector: &mut Projector, cursor: Cursor, gap: Gap) -> Result<(), Error> {
    if cursor.seq.0 > 0 {
        tracing::warn!(
            "the log no longer holds entries {} to {}; the history of that time is incomplete",
            cursor.seq.0 + 1,
            gap.seq.0
        );
    }
    let transcripts = projector.handle.transcripts();
    let conversations = transcripts.conversations();
    for seed in &gap.tenants {
        let own: Vec<_> = conversations.iter().filter(|(tenant, _)| *tenant == seed.tenant).map(|(_, id)| *id).collect();
        for some in own.chunks(CONVERSATIONS) {
            if projector.inbox.is_closed() {
                return Err(Error::stopping());
            }
            let mut changes = Vec::new();
            for conversation in some {
                let mut items =
                    transcripts.entries(seed.tenant, *conversation).map_err(|error| Error::Unavailable(error.to_string()))?;
                items.retain(|item| cursor.at < item.at && item.at <= gap.at);
                retell(*conversation, &items, |at, what| {
                    changes.push(Change { tenant: seed.tenant, seq: gap.seq, logged_at: at, at, what })
                });
            }
            let (mut open, mut changed) = (Open::new(Vec::new(), Vec::new(), seed.agents()), Changed::default());
            changes.iter().for_each(|change| open.apply(change, &mut changed));
            let changed = Changed { agents: [].into(), periods: Vec::new(), hourly: [].into(), ..changed };
            projector.commit(cursor, |this, db| store::write(&this.shared, db, seed.tenant, &open, &changed))?;
        }
    }
    projector.commit(Cursor { seq: gap.seq, at: gap.at, since: gap.at }, |this, db| {
        gap.tenants.iter().try_for_each(|seed| {
            reconcile(db, seed, cursor.at, gap.at)?;
            this.apply(db, &seed.changes)
        })
    })
}

/// Closes the rows that were open at the cursor, `from`. How their contacts ended before `until` is not known. Adds the open contacts
/// of which no transcript is left.
fn reconcile(db: &mut Db, seed: &Seed, from: Timestamp, until: Timestamp) -> Result<(), Error> {
    let tenant = seed.tenant.0;
    let open =
        db.all("SELECT id FROM contact WHERE tenant = ?1 AND ended_ms IS NULL", params![tenant], |row| ContactId(row.int(0)))?;
    let ended: Vec<_> = open.iter().filter(|id| !seed.contacts.contains_key(id)).map(|id| params![tenant, id.0, until]).collect();
    db.run_all("UPDATE contact SET ended_ms = ?3 WHERE tenant = ?1 AND id = ?2", &ended)?;
    db.run_all("UPDATE stay SET ended_ms = ?3 WHERE tenant = ?1 AND contact = ?2 AND ended_ms IS NULL", &ended)?;
    let open: HashSet<ContactId> = open.into_iter().collect();
    let missing = seed.contacts.values().filter(|contact| !open.contains(&contact.id));
    db.run_all(&WRITE_CONTACT, &missing.map(|contact| contact.values(seed.tenant)).collect::<Vec<_>>())?;
    db.run(
        "UPDATE segment SET released_ms = ?2, active_ms = NULL WHERE tenant = ?1 AND released_ms IS NULL",
        params![tenant, from],
    )?;
    db.run("UPDATE agent SET presence = '', state = '' WHERE tenant = ?1", params![tenant])
}

/// A campaign's contact is the first of its conversation. It begins after its call was answered, or as a preview before any call.
fn is_campaign_call(items: &[TranscriptItem], place: usize) -> bool {
    let (before, after) = items.split_at(place);
    let has =
        |items: &[TranscriptItem], wanted| items.iter().any(|of| matches!(of.item, Item::Call { event, .. } if event == wanted));
    let is_skipped = after.iter().any(|of| of.item == Item::Ended { exit: Exit::Cancelled(ReasonName::of("skipped")) });
    let is_preview = place == 0 && matches!(after.get(1).map(|of| of.item), Some(Item::TaskData { .. }));
    let is_first = !before.iter().any(|of| matches!(of.item, Item::Began { .. }));
    (is_first && has(before, CallEvent::Answered)) || (is_preview && (is_skipped || has(after, CallEvent::Started)))
}

/// Who began the contact whose first item is at `place`, as far as the items of the same moment tell.
fn direction_at(items: &[TranscriptItem], place: usize) -> Direction {
    let at = items[place].at;
    let before = place.checked_sub(1).map(|place| &items[place]).filter(|item| item.at == at).map(|item| item.item);
    let after: Vec<Item> = items[place + 1..].iter().take_while(|item| item.at == at).map(|item| item.item).collect();
    match (before, after.first()) {
        _ if is_campaign_call(items, place) => Direction::Outbound,
        (Some(Item::Call { event: CallEvent::Dialled, .. }), _) | (_, Some(Item::Pending { .. })) => Direction::Outbound,
        _ if after.contains(&Item::FromCustomer) => Direction::Inbound,
        (Some(Item::Undelivered { .. }), _) => Direction::Internal,
        _ if after.iter().any(|item| matches!(item, Item::Mail { .. })) => Direction::Internal,
        _ => Direction::Inbound,
    }
}

/// The changes that would have given these items. Each body is a whole log entry.
fn retell(conversation: ConversationId, items: &[TranscriptItem], mut take: impl FnMut(Timestamp, What)) {
    let (mut account, mut customer) = (AccountId::NONE, CustomerId::NONE);
    for entry in items.iter().filter_map(|item| codec::decode(&item.body).ok()) {
        if let Input::Inbound(inbound) = entry.input {
            (account, customer) = (inbound.account, if inbound.customer.is_none() { customer } else { inbound.customer });
        }
    }
    // The open contact, and who has it since when.
    let (mut open, mut has) = (None::<ContactRecord>, None::<(SeatId, Timestamp)>);
    let (mut direction, mut is_call) = (Direction::Inbound, false);
    for (place, &TranscriptItem { n, at, item, ref body }) in items.iter().enumerate() {
        if let Item::Call { event, .. } = item {
            is_call = event.starts() || (is_call && event != CallEvent::Ended);
        }
        if let Item::Began { contact } = item {
            direction = direction_at(items, place);
            take(at, What::Began { conversation, contact, account, customer });
            take(at, What::Progress(contact, Detail::Opened { direction, reopens: ContactId::NONE, is_call }));
            open = Some(ContactRecord {
                contact,
                conversation,
                account,
                customer,
                queue: QueueName::NONE,
                class: ClassName::NONE,
                began_at: at,
                requested_at: None,
                offered_at: None,
                assigned_at: None,
                ended_at: at,
                exit: tidegate_model::record::Exit::Failed,
                seat: SeatId::NONE,
                offers: 0,
                segments: 0,
            });
        }
        let stops = matches!(item, Item::Queued { .. } | Item::Transferred | Item::Ended { .. } | Item::CallbackMissed { .. })
            || matches!(item, Item::Pending { .. } | Item::Woken { .. });
        if let Some((record, (seat, since))) = open.as_ref().zip(has.take_if(|_| stops)) {
            // Real claims count up from 1.
            let claim = ClaimId(u64::MAX - (record.contact.0 << 16) - u64::from(record.segments));
            take(since, What::Seat(seat, SeatNotice::Assigned { claim, contact: record.contact, conversation }));
            take(at, What::Seat(seat, SeatNotice::Released { claim }));
        }
        take(at, What::Item { conversation, n, item, body: body_of(body, &item).into() });
        let Some(record) = &mut open else { continue };
        match item {
            Item::Queued { queue } => {
                record.queue = queue;
                record.requested_at = record.requested_at.or(Some(at)).filter(|_| direction == Direction::Inbound);
            }
            Item::Pending { seat, .. } => (record.seat, record.assigned_at) = (seat, record.assigned_at.or(Some(at))),
            Item::Assigned { seat } => {
                (record.seat, record.assigned_at, has) = (seat, record.assigned_at.or(Some(at)), Some((seat, at)));
                record.segments = record.segments.saturating_add(1);
            }
            Item::Ended { exit } => {
                take(at, What::Ended(Box::new(ContactRecord { ended_at: at, exit, offers: record.segments, ..*record })));
                open = None;
            }
            _ => {}
        }
    }
}
