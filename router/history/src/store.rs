//! Loads a tenant's open rows, and writes what a batch has changed.

use crate::clock::Jump;
use crate::fold::{Agent, Changed, Open};
use crate::index::OPEN_DELAY;
use crate::keys::{Key, of_conversation};
use crate::rows::{
    CONTACT, Contact, Content, REWRITE_CONTACT, SEGMENT, Segment, Stay, WRITE_CONTACT, WRITE_SEGMENT, conversation_text,
    customer_text, sender_of, upsert,
};
use crate::sql::{Db, Dialect, Value, params, storable};
use crate::{Error, Shared};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_model::output::Item;
use tidegate_model::record::Direction;
use tidegate_model::survey::Question;
use tidegate_model::{CellId, ContactId, ConversationId, Millis, SeatId, TenantId, Timestamp};
use tidegate_outcomes::WEEK;

/// The task in `progress` whose id is the cell that writes a tenant's rows; 0 between two cells.
pub(crate) const WRITER: &str = "writer";
/// The task in `progress` that holds the clock's [`Jump`].
const JUMP: &str = "jump";

pub(crate) fn progress(db: &mut Db, tenant: TenantId, task: &str) -> Result<(Timestamp, u64), Error> {
    let sql = "SELECT at_ms, id FROM progress WHERE tenant = ?1 AND task = ?2";
    Ok(db.all(sql, params![tenant.0, task], |row| (Timestamp(row.int(0)), row.int(1)))?.pop().unwrap_or_default())
}

pub(crate) fn set_progress(db: &mut Db, tenant: TenantId, task: &str, (at, id): (Timestamp, u64)) -> Result<(), Error> {
    db.run(&upsert("progress", "task", "task, at_ms, id"), params![tenant.0, task, at, id])
}

/// Whether the projector of another cell has yet to write the end of a tenant's stay there.
pub(crate) fn is_written_elsewhere(db: &mut Db, tenant: TenantId, cell: CellId) -> Result<bool, Error> {
    Ok(![0, cell.0.into()].contains(&progress(db, tenant, WRITER)?.1))
}

pub(crate) fn load(db: &mut Db, tenant: TenantId, cell: CellId) -> Result<Open, Error> {
    set_progress(db, tenant, WRITER, (Timestamp(0), cell.0.into()))?;
    crate::rewind::forget_undone_move(db, tenant)?;
    let sql = format!("SELECT {SEGMENT} FROM segment WHERE tenant = ?1 AND released_ms IS NULL");
    let segments = db.all(&sql, params![tenant.0], Segment::read)?;
    let sql = format!("SELECT {} FROM contact WHERE tenant = ?1 AND ended_ms IS NULL", *CONTACT);
    let mut contacts = db.all(&sql, params![tenant.0], Contact::read)?;
    let sql = format!("SELECT {} FROM contact WHERE tenant = ?1 AND id = ?2 AND ended_ms IS NOT NULL", *CONTACT);
    let in_wrap_up: Vec<_> = segments.iter().map(|segment| params![tenant.0, segment.contact.0]).collect();
    db.bulk(&sql, &in_wrap_up, &mut |_, row| contacts.push(Contact::read(row)))?;
    let agents = db.all("SELECT id, name, is_ai, presence, since_ms FROM agent WHERE tenant = ?1", params![tenant.0], |row| {
        let presence = serde_json::from_str(row.text(3)).unwrap_or_default();
        (SeatId(row.int(0)), Agent::new(row.text(1).to_owned(), row.int(2) > 0, presence, Timestamp(row.int(4))))
    })?;
    let mut open = Open::new(contacts, segments, agents.into_iter().collect());
    let calls = open.contacts.values().filter(|(of, _)| of.direction == Direction::Outbound && of.is_call);
    let calls: Vec<_> = calls.map(|(call, _)| params![tenant.0, call.id.0]).collect();
    let sql = "SELECT contact, max(id) FROM segment WHERE tenant = ?1 AND contact = ?2 AND disposition <> 0 GROUP BY contact";
    db.bulk(sql, &calls, &mut |_, row| _ = open.disposed_in.insert(ContactId(row.int(0)), row.int(1)))?;
    let sql = format!("SELECT {} FROM stay WHERE tenant = ?1 AND ended_ms IS NULL", Stay::COLUMNS);
    open.stays = db.all(&sql, params![tenant.0], Stay::read)?.into_iter().map(|stay| (stay.contact, stay)).collect();
    let offset = |row: &dyn crate::sql::Row| Timestamp(row.int(1)).offset_from(Timestamp(row.int(0)));
    let (to, by_ms) = progress(db, tenant, JUMP)?;
    open.clock.jump = Jump { to, by: Millis(by_ms) };
    open.clock.offset_ms =
        db.all("SELECT ahead_ms, behind_ms FROM clock WHERE tenant = ?1", params![tenant.0], offset)?.pop().unwrap_or(0);
    Ok(open)
}

pub(crate) fn write_labels<'a>(
    db: &mut Db,
    tenant: TenantId,
    labels: impl Iterator<Item = (&'a str, u64, &'a str)>,
) -> Result<(), Error> {
    let labels: Vec<_> = labels.map(|(kind, id, name)| params![tenant.0, kind, id, storable(name)]).collect();
    db.run_all(&upsert("label", "kind, id", "kind, id, name"), &labels)
}

fn json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

pub(crate) fn write(shared: &Shared, db: &mut Db, tenant: TenantId, open: &Open, changed: &Changed<'_>) -> Result<(), Error> {
    if changed.has_jumped {
        set_progress(db, tenant, JUMP, (open.clock.jump.to, open.clock.jump.by.0))?;
    }
    if changed.has_set_clock {
        let [ahead, behind] = [open.clock.offset_ms.min(0), open.clock.offset_ms.max(0)].map(i64::unsigned_abs);
        let sql = "INSERT INTO clock VALUES (?1, ?2, ?3) ON CONFLICT (tenant) DO UPDATE SET ahead_ms = ?2, behind_ms = ?3";
        db.run(sql, params![tenant.0, ahead, behind])?;
    }
    let contact = |id| open.contacts.get(id).map(|(contact, _)| &**contact);
    let began = changed.items.iter().filter_map(|new| new.contact.filter(|_| matches!(new.item, Item::Began { .. })));
    let began: BTreeSet<ContactId> = began.collect();
    // Only SQLite gains by leaving unchanged columns out.
    let is_server = db.dialect() == Dialect::Postgres;
    let (new, stored): (Vec<&Contact>, Vec<_>) =
        changed.contacts.iter().filter_map(contact).partition(|row| is_server || began.contains(&row.id));
    db.run_all(
        "UPDATE contact SET customer = ?3 WHERE tenant = ?1 AND id = ?2 AND ended_ms + 0 IS NULL AND customer <> ?3",
        &stored.iter().map(|row| params![tenant.0, row.id.0, customer_text(row.customer)]).collect::<Vec<_>>(),
    )?;
    for (sql, rows) in [(&*REWRITE_CONTACT, stored), (&*WRITE_CONTACT, new)] {
        db.run_bulk(sql, &rows.iter().map(|row| row.values(tenant)).collect::<Vec<_>>())?;
    }
    let segments = changed.segments.iter().filter_map(|id| open.segments.get(id));
    db.run_bulk(&WRITE_SEGMENT, &segments.map(|row| row.values(tenant)).collect::<Vec<_>>())?;
    let stays = changed.stays.iter().chain(changed.contacts.iter().filter_map(|id| open.stays.get(id)));
    // In the order of their keys, and each once.
    let stays: BTreeMap<_, _> = stays.map(|stay| ((stay.contact, stay.n), stay)).collect();
    db.run_bulk(&upsert("stay", "contact, n", Stay::COLUMNS), &stays.values().map(|row| row.values(tenant)).collect::<Vec<_>>())?;
    let agents = changed.agents.iter().filter_map(|seat| {
        let agent = open.agents.get(seat)?;
        let (state, reason) = agent.state();
        Some(params![tenant.0, seat.0, storable(&agent.name), agent.is_ai, json(&agent.presence), state, reason.0, agent.since])
    });
    db.run_bulk(&upsert("agent", "id", "id, name, is_ai, presence, state, reason, since_ms"), &agents.collect::<Vec<_>>())?;
    let removed = changed
        .removed
        .iter()
        .map(|(seat, removals, agent)| params![tenant.0, seat.0, *removals, storable(&agent.name), agent.is_ai, agent.removed_at]);
    db.run_all("INSERT INTO former_agent VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO NOTHING", &removed.collect::<Vec<_>>())?;
    // A number in place of the name keeps their rows in reports apart from other agents'.
    let erased = changed
        .erased_agents
        .iter()
        .map(|(seat, removals)| params![tenant.0, seat.0, *removals, format!("#{}-{removals}", seat.0)]);
    db.run_all("UPDATE former_agent SET name = ?4 WHERE tenant = ?1 AND seat = ?2 AND removals = ?3", &erased.collect::<Vec<_>>())?;
    let periods =
        changed.periods.iter().map(|(since, seat, until, (state, why))| params![tenant.0, *since, seat.0, *until, *state, why.0]);
    db.insert_new("agent_state", periods)?;
    let hourly =
        changed.hourly.iter().map(|((hour, kind, id, reason), total)| params![tenant.0, *hour, *kind, *id, *reason, *total]);
    db.run_all(
        "INSERT INTO hourly VALUES (?1, ?2, ?3, ?4, ?5, ?6)
         ON CONFLICT (tenant, hour_ms, kind, id, reason) DO UPDATE SET total = hourly.total + excluded.total",
        &hourly.collect::<Vec<_>>(),
    )?;
    write_labels(db, tenant, changed.labels.iter().map(|((kind, id), name)| (*kind, *id, *name)))?;
    let ended: Vec<&Contact> = changed.ended.iter().filter_map(contact).collect();
    let mut searchable = write_items(shared, db, tenant, changed)?;
    searchable.extend(ended.iter().map(|contact| (contact.id, contact.conversation)));
    let written = changed.items.iter().filter(|new| new.item.has_body()).filter_map(|new| new.contact);
    let mut queued: BTreeMap<ContactId, Millis> = written.map(|id| (id, OPEN_DELAY)).collect();
    if changed.defers_indexing && shared.holds(tenant) == Ok(true) {
        // An erased customer's id must not wait, and indexing is what finds such a contact.
        let named = ended.iter().filter(|contact| !contact.customer.is_none()).map(|contact| (contact.id, contact.conversation));
        let urgent = shared.with_last_body_erased(db, tenant, &named.collect::<Vec<_>>())?;
        queued.extend(searchable.keys().map(|id| (*id, Millis(0))));
        searchable.retain(|id, _| urgent.contains(id));
    }
    let erased = shared.index_with(db, tenant, &searchable.into_iter().collect::<Vec<_>>(), &queued, None)?;
    forget_customers(db, tenant, erased.into_iter().filter(|id| changed.ended.contains(id)))?;
    // A contact counts as a return when it begins, and again at its end, by when its customer may have become known.
    let returns: Vec<ContactId> = began.into_iter().filter(|id| !changed.ended.contains(id)).collect();
    let is_customers = |contact: &&Contact| contact.ticket.is_none() && contact.direction == Direction::Inbound;
    mark_returns(db, tenant, returns.iter().filter_map(contact).chain(ended).filter(is_customers).collect())?;
    if changed.has_left { set_progress(db, tenant, WRITER, (Timestamp(0), 0)) } else { Ok(()) }
}

/// Removes the customer from ended contacts. It is an unkeyed hash, so it would confirm a guessed id after an erasure.
pub(crate) fn forget_customers(db: &mut Db, tenant: TenantId, contacts: impl Iterator<Item = ContactId>) -> Result<(), Error> {
    let sets: Vec<_> = contacts.map(|contact| params![tenant.0, contact.0]).collect();
    db.run_all("UPDATE contact SET customer = '' WHERE tenant = ?1 AND id = ?2 AND ended_ms IS NOT NULL", &sets)
}

/// An item outside a contact, such as a survey's answer or a recording, goes with its conversation's last contact.
/// Returns the ended contacts that have gained a body in this way.
fn write_items(
    shared: &Shared,
    db: &mut Db,
    tenant: TenantId,
    changed: &Changed<'_>,
) -> Result<BTreeMap<ContactId, ConversationId>, Error> {
    let mut contacts: Vec<ContactId> = changed.items.iter().map(|new| new.contact.unwrap_or_default()).collect();
    let loose: Vec<usize> = (0..contacts.len()).filter(|place| contacts[*place].is_none()).collect();
    let ask = |place: &usize| params![tenant.0, conversation_text(changed.items[*place].conversation), changed.items[*place].at];
    let mut gained = BTreeMap::new();
    db.bulk(
        &format!("SELECT id, ended_ms FROM {} c WHERE began_ms + 0 <= ?3 ORDER BY id DESC LIMIT 1", of_conversation(db.dialect())),
        &loose.iter().map(ask).collect::<Vec<_>>(),
        &mut |place, row| {
            let (new, contact) = (&changed.items[loose[place]], ContactId(row.int(0)));
            contacts[loose[place]] = contact;
            if new.item.has_body() && row.optional(1).is_some() {
                gained.insert(contact, new.conversation);
            }
        },
    )?;
    let (mut findings, mut answers) = (Vec::new(), <[Vec<Vec<Value>>; 3]>::default());
    let mut items: Vec<_> = changed.items.iter().zip(contacts).collect();
    for (new, contact) in &items {
        match new.item {
            Item::Flagged { rule, gravity, .. } => {
                findings.push(params![tenant.0, contact.0, new.n, new.at, rule.0, gravity.slug()])
            }
            Item::Answered { contact, word } => {
                answers[word.question() as usize].push(params![tenant.0, contact.0, u32::from(word.value())])
            }
            _ => {}
        }
    }
    crate::calls::write(shared, db, tenant, &items)?;
    // In the order of their keys, rows are appended to a page instead of splitting it.
    items.sort_by_key(|(_, contact)| *contact);
    let rows = items.into_iter().map(|(new, contact)| {
        let conversation = if contact.is_none() { conversation_text(new.conversation) } else { String::new() };
        let content = Content::of(&new.item).map_or("", Content::slug);
        params![tenant.0, contact.0, conversation, new.at, new.n, json(&new.item), content, sender_of(&new.item), new.body]
    });
    db.insert_new("item", rows)?;
    db.run_bulk("INSERT INTO finding VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO NOTHING", &findings)?;
    for (question, answers) in Question::ALL.into_iter().zip(answers) {
        db.run_all(&format!("UPDATE contact SET {} = ?3 WHERE tenant = ?1 AND id = ?2", question.slug()), &answers)?;
    }
    Ok(gained)
}

/// Notes on the contact before each of these, in the same conversation and of the same customer, that its customer came again.
fn mark_returns(db: &mut Db, tenant: TenantId, contacts: Vec<&Contact>) -> Result<(), Error> {
    let conversations: Vec<_> = contacts.iter().map(|contact| (conversation_text(contact.conversation), *contact)).collect();
    let customers =
        contacts.iter().filter(|contact| !contact.customer.is_none()).map(|contact| (customer_text(contact.customer), *contact));
    // Most customers are new, so looking first leaves few rows to update.
    let mut returns = Vec::new();
    for (key, keys) in [(Key::Conversation, conversations), (Key::Customer, customers.collect())] {
        let sql = format!(
            "SELECT id, ended_ms FROM {} c WHERE id < ?3 AND ended_ms + 0 <= ?4 AND ticket_due_ms IS NULL
             AND direction = 'inbound' ORDER BY id DESC LIMIT 1",
            key.contacts(db.dialect(), &["?2"])
        );
        let sets: Vec<_> =
            keys.iter().map(|(key, contact)| params![tenant.0, key.as_str(), contact.id.0, contact.began_at]).collect();
        db.bulk(&sql, &sets, &mut |place, row| {
            let at = keys[place].1.began_at;
            returns.extend((Timestamp(row.int(1)) + WEEK >= at).then_some((row.int(0), at)));
        })?;
    }
    returns.sort_unstable();
    returns.dedup_by_key(|(earlier, _)| *earlier);
    let sql = "UPDATE contact SET returned_ms = ?3 WHERE tenant = ?1 AND id = ?2 AND (returned_ms IS NULL OR returned_ms > ?3)";
    db.run_all(sql, &returns.into_iter().map(|(earlier, at)| params![tenant.0, earlier, at]).collect::<Vec<_>>())
}
