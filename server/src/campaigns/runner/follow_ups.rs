//! Carries out triggers: reads a tenant's events, and adds a row for each ending that one matches.
//!
//! Rows are stored together with the position in the events, and a row's key names its contact or ticket. So reading an event
//! again adds nothing.

use super::launch::{hex, is_attempt};
use super::tenant::{Tenant, busy};
use crate::campaigns::address::Channel;
use crate::campaigns::data::{Campaign, Data, State};
use crate::campaigns::error::Result;
use crate::campaigns::row::{ATTRIBUTES_MAX, Consent, NewRow, Row};
use crate::campaigns::rules::DAY_MS;
use crate::campaigns::triggers::{Ending, Trigger};
use crate::system::wall_ms;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;
use tidegate_channels::internal::verified_customer;
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::record::ContactRecord;
use tidegate_model::{ContactId, ConversationId, Millis, QueueName, ReasonName, Seq, Timestamp};
use tidegate_router::events::{Cursor, Event, EventNo, Fact};
use tidegate_router::node::TaskData;
use tokio::time::{Instant, sleep};

const PAUSE: Duration = Duration::from_millis(250);
/// How often the position is stored while no row is added.
const SAVE_EVERY: Duration = Duration::from_secs(60);
/// How long a disposition is waited for, and for how many contacts.
const WRAP_UP_MAX: Millis = Millis(4 * 3_600_000);
const WRAP_UPS_MAX: usize = 65_536;
/// A contact that begins so soon after a campaign's message is a reply to it.
const REPLY_WITHIN: Millis = Millis(3 * DAY_MS);
/// How long an ending waits for its account to run, as after a failover.
const ACCOUNT_START_MS: u64 = 300_000;
const TRANSCRIPT_PAGE: usize = 200;

/// Contacts that have ended and may still get a disposition: each with its event and the last time for that.
#[derive(Default)]
struct WrapUps(HashMap<ContactId, (EventNo, ContactRecord, Timestamp)>);

/// A row to add, unless its address got one after that time.
struct FollowUp {
    row: Row,
    unless_after_ms: u64,
}

/// What a contact's transcript says of its customer.
struct Customer {
    ending: Ending,
    key: String,
    /// Their own conversation, also for a ticket.
    conversation: ConversationId,
    id: Option<String>,
    attributes: BTreeMap<String, String>,
}

pub(super) fn listens(campaign: &Campaign) -> bool {
    matches!(campaign.state, State::Running | State::Paused) && !campaign.settings.triggers.is_empty()
}

/// Ends when no campaign listens on this node, or after an error. The next call goes on from what is stored.
pub(super) async fn follow(tenant: Tenant) {
    if let Err(error) = read(&tenant).await {
        tracing::debug!(tenant = tenant.id.0, "triggers are interrupted on this node: {}", error.text.en);
    }
}

async fn read(tenant: &Tenant) -> Result<()> {
    let listening =
        |data: &Data| -> Vec<_> { data.campaigns().filter(|own| listens(own)).map(|own| (own.id, own.revision)).collect() };
    let (store, data) = (&tenant.parts.store, tenant.data().await?);
    let Some(mut saved) = data.campaigns().filter(|own| listens(own)).filter_map(|own| own.events_after).min() else {
        return Ok(());
    };
    let (campaigns, mut cursor, mut wrap_ups, mut saved_at) =
        (listening(&data), Cursor::after(saved), WrapUps::default(), Instant::now());
    drop(data);
    loop {
        store.term(tenant.id)?;
        let (next, page) = tenant.node().event_page(cursor, tenant.id).await.map_err(busy)?;
        let data = tenant.data().await?;
        if listening(&data) != campaigns || data.campaigns().any(|own| own.state == State::Running && tenant.is_restored(own)) {
            return Ok(());
        }
        if page.gap.is_some() {
            tracing::warn!(tenant = tenant.id.0, "events expired before the triggers of campaigns read them");
            tenant.process.metrics.trigger_misses.add(1_u8);
        }
        let mut found: BTreeMap<_, _> = campaigns.iter().map(|(id, _)| (*id, Vec::new())).collect();
        for event in &page.events {
            let Some((record, disposition)) = wrap_ups.ending(event) else { continue };
            for (id, rows) in &mut found {
                let campaign = data.campaign(*id)?;
                if campaign.events_after.is_some_and(|after| after < event.no) {
                    rows.extend(follow_up(tenant, campaign, &record, disposition).await?);
                }
            }
        }
        cursor = next;
        let wants_dispositions = data
            .campaigns()
            .filter(|own| listens(own))
            .flat_map(|own| &own.settings.triggers)
            .any(|own| !own.dispositions.is_empty());
        let now = page.events.last().map(|event| event.at);
        wrap_ups.0.retain(|_, (.., until)| wants_dispositions && Some(*until) >= now);
        // The next reader must see again the endings that wait for a disposition.
        let position = wrap_ups
            .0
            .values()
            .map(|(no, ..)| EventNo::after_entry(Seq(no.seq.0.saturating_sub(1))))
            .min()
            .unwrap_or(cursor.position());
        if found.values().any(|rows| !rows.is_empty()) || (position > saved && saved_at.elapsed() > SAVE_EVERY) {
            let (added, missed) = store.change(tenant.id, move |data| Ok(add(data, found, position))).await?;
            tenant.process.metrics.trigger_rows.add(added);
            tenant.process.metrics.trigger_misses.add(missed);
            (saved, saved_at) = (position, Instant::now());
        }
        if !page.more {
            sleep(PAUSE).await;
        }
    }
}

impl WrapUps {
    /// The contact that an event ends or gives a disposition.
    fn ending(&mut self, event: &Event) -> Option<(ContactRecord, Option<ReasonName>)> {
        match event.fact {
            Fact::ContactEnded(record) if !is_attempt(record.conversation) => {
                if !record.seat.is_none() && self.0.len() < WRAP_UPS_MAX {
                    self.0.insert(record.contact, (event.no, record, event.at + WRAP_UP_MAX));
                }
                Some((record, None))
            }
            Fact::Disposition { contact, code, .. } => self.0.get(&contact).map(|(_, record, _)| (*record, Some(code))),
            Fact::ClaimReleased { contact, seat, .. } => {
                self.0.get_mut(&contact).filter(|(_, record, _)| record.seat == seat)?.2 = event.at;
                None
            }
            _ => None,
        }
    }
}

/// Gives how many rows were added, and how many found no room.
fn add(data: &mut Data, found: BTreeMap<u32, Vec<FollowUp>>, position: EventNo) -> (u64, u64) {
    let (mut added, mut missed) = (0, 0);
    for (id, found) in found {
        let Some(campaign) = data.campaign_mut(id).ok().filter(|campaign| listens(campaign)) else { continue };
        campaign.events_after = campaign.events_after.max(Some(position));
        let mut newest: HashMap<_, _> = found.iter().map(|one| (one.row.addresses[0].clone(), 0)).collect();
        for row in campaign.rows().take_while(|_| !found.is_empty()) {
            row.addresses.iter().for_each(|address| newest.get_mut(address).into_iter().for_each(|at| *at = row.added_at));
        }
        let is_first = |one: &FollowUp| newest.insert(one.row.addresses[0].clone(), one.row.added_at) <= Some(one.unless_after_ms);
        let rows: Vec<_> = found.into_iter().filter(is_first).map(|one| one.row).collect();
        let count = rows.len() as u64;
        match campaign.append(rows) {
            Ok(numbers) => added += numbers.iter().flatten().count() as u64,
            Err(_) => missed += count,
        }
    }
    (added, missed)
}

async fn follow_up(
    tenant: &Tenant,
    campaign: &Campaign,
    record: &ContactRecord,
    disposition: Option<ReasonName>,
) -> Result<Option<FollowUp>> {
    let (settings, account) =
        (&campaign.settings, tenant.parts.senders.account_name((tenant.id, record.account)).unwrap_or_default());
    let matches = |trigger: &&Trigger| {
        let admits = |names: &[String], is_it: &dyn Fn(&str) -> bool| names.is_empty() || names.iter().any(|name| is_it(name));
        admits(&trigger.queues, &|queue| QueueName::of(queue) == record.queue)
            && admits(&trigger.accounts, &|name| name == account)
            && admits(&trigger.exits, &|exit| exit == record.exit.slug())
            && admits(&trigger.dispositions, &|code| Some(ReasonName::of(code)) == disposition)
            && trigger.dispositions.is_empty() == disposition.is_none()
    };
    let triggers: Vec<_> = settings.triggers.iter().filter(matches).collect();
    if triggers.is_empty() {
        return Ok(None);
    }
    let Some(customer) = Customer::of(tenant, record).await? else { return Ok(None) };
    let Some(trigger) = triggers.into_iter().find(|trigger| trigger.on == customer.ending) else { return Ok(None) };
    let is_phone = |channel| matches!(channel, Channel::Voice | Channel::Sms | Channel::Whatsapp);
    let is_same_kind = tenant.parts.accounts.find(tenant.id, &account).is_some_and(|used| match settings.channel {
        // An OpenID belongs to one account.
        Channel::Wechat => account == settings.account,
        wanted => wanted == used.channel || (is_phone(wanted) && is_phone(used.channel)),
    });
    let address = match &trigger.address_attribute {
        Some(name) => customer.attributes.get(name).cloned(),
        None if is_same_kind => match tenant.route(record.account).address(customer.conversation).await {
            Err(_) if wall_ms() < tenant.real_ms(record.ended_at) + ACCOUNT_START_MS => {
                return Err(busy("an account is not running"));
            }
            address => address.unwrap_or_default(),
        },
        None if settings.channel == Channel::Wechat => None,
        None => customer.attributes.get(if is_phone(settings.channel) { "phone" } else { "email" }).cloned(),
    };
    let ended_ms = tenant.real_ms(record.ended_at);
    let row = NewRow {
        addresses: Vec::from_iter(address),
        key: Some(customer.key),
        customer: customer.id,
        attributes: customer.attributes.into_iter().take(ATTRIBUTES_MAX).collect(),
        consent: trigger.consent.clone().map(|source| Consent { source, at: None }),
        not_before: ended_ms + u64::from(trigger.delay_s) * 1_000,
        ..NewRow::default()
    };
    let row = row.checked(settings.channel, settings.country.as_deref(), wall_ms()).ok();
    let row = row.map(|row| Row { source_conversation: Some(hex(customer.conversation)), ..row });
    tenant.process.metrics.trigger_misses.add(row.is_none());
    let days = u64::from(trigger.once_per_days);
    Ok(row.map(|row| FollowUp { row, unless_after_ms: if days == 0 { u64::MAX } else { ended_ms.saturating_sub(days * DAY_MS) } }))
}

impl Customer {
    /// None for a reply to a campaign's message, and for a ticket that was made during a campaign's call.
    async fn of(tenant: &Tenant, record: &ContactRecord) -> Result<Option<Self>> {
        let mut items = transcript(tenant, record.conversation, record.ended_at).await?;
        let ticket = items.iter().find_map(|item| if let Item::Order { from, .. } = item.item { Some(from) } else { None });
        let (ending, key) = match ticket {
            Some(from) if is_attempt(from) => return Ok(None),
            Some(from) => {
                items = transcript(tenant, from, record.ended_at).await?;
                (Ending::TicketClosed, format!("ticket:{}", hex(record.conversation)))
            }
            None if is_reply(&items, record) => return Ok(None),
            None => (Ending::ContactEnded, format!("contact:{}", record.contact.0)),
        };
        let mut attributes = BTreeMap::new();
        for item in items.iter().filter(|item| !item.is_erased()) {
            if matches!(item.item, Item::Annotated { kind: Annotation::Profile }) {
                let profile = Profile::read(&String::from_utf8_lossy(&item.body));
                let own = [("name".to_owned(), profile.name), ("email".to_owned(), profile.email)];
                attributes.extend(profile.attributes.into_iter().chain(own).filter(|(_, value)| !value.is_empty()));
            } else if matches!(item.item, Item::TaskData { .. })
                && let TaskData::Present(_, all) = TaskData::of(item)
            {
                let plain = all.into_iter().filter(|(_, value)| value.is_string() || value.is_number() || value.is_boolean());
                attributes
                    .extend(plain.map(|(name, value)| (name, value.as_str().map_or_else(|| value.to_string(), str::to_owned))));
            }
        }
        let id = verified_customer(&items).filter(|verified| verified.channel == "web").map(|verified| verified.id);
        Ok(Some(Self { ending, key, conversation: ticket.unwrap_or(record.conversation), id, attributes }))
    }
}

fn is_reply(items: &[TranscriptItem], record: &ContactRecord) -> bool {
    let before = items.iter().rev().skip_while(|item| item.at > record.began_at);
    let mut since = before.take_while(|item| {
        record.began_at.since(item.at) < REPLY_WITHIN && (item.at == record.ended_at || !matches!(item.item, Item::Ended { .. }))
    });
    since.any(|item| matches!(item.item, Item::Annotated { kind: Annotation::Campaign }))
}

/// A conversation's items up to a time, without its messages.
pub(super) async fn transcript(tenant: &Tenant, conversation: ConversationId, until: Timestamp) -> Result<Vec<TranscriptItem>> {
    let (mut items, mut after) = (Vec::new(), 0);
    loop {
        let page = match tenant.node().any_transcript(tenant.id, conversation, after, TRANSCRIPT_PAGE).await {
            Err(PortError::Unknown) => Vec::new(),
            page => page.map_err(busy)?,
        };
        let last = page.last().filter(|item| item.at <= until && item.n > after).map(|item| item.n);
        items.extend(
            page.into_iter().filter(|item| item.at <= until && !matches!(item.item, Item::FromCustomer | Item::FromSeat { .. })),
        );
        let Some(last) = last else { return Ok(items) };
        after = last;
    }
}
