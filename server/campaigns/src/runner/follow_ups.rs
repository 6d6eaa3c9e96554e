//! Carries out triggers: reads a tenant's events, and adds a row for each ending that one matches.
//!
//! Rows are stored together with the position in the events, and a row's key names its contact or ticket. So reading an event
//! again adds nothing.

use super::launch::{hex, is_attempt};
use super::tenant::{Tenant, busy};
use crate::address::Channel;
use crate::data::{Campaign, Data, State};
use crate::error::Result;
use crate::row::{ATTRIBUTES_MAX, Consent, NewRow, Row};
use crate::rules::DAY_MS;
use crate::triggers::{Ending, Trigger};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;
use tidegate_channels::verified_customer;
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::record::ContactRecord;
use tidegate_model::{ContactId, ConversationId, Millis, QueueName, ReasonName, Seq, Timestamp};
use tidegate_router::events::{Cursor, Event, EventNo, Fact};
use tidegate_router::node::TaskData;
use tidegate_services::wall_ms;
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

/// Pairs endings with dispositions. After a transfer, either may come first.
#[derive(Default)]
struct WrapUps {
    /// Contacts that may still get a disposition: each with its event while its last agent wraps up, and the last time for that.
    ended: HashMap<ContactId, (Option<EventNo>, ContactRecord, Timestamp)>,
    /// The dispositions of open contacts, with the first one's event and time.
    early: HashMap<ContactId, (EventNo, BTreeSet<ReasonName>, Timestamp)>,
}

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
    let mut now = Timestamp(0);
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
        let triggers = data.campaigns().filter(|own| listens(own)).flat_map(|own| &own.settings.triggers);
        let wanted: Vec<_> = triggers.flat_map(|own| &own.dispositions).map(|code| ReasonName::of(code)).collect();
        for event in &page.events {
            wrap_ups.keep_if_early(tenant, event, &wanted).await?;
            let Some((record, dispositions)) = wrap_ups.ending(event) else { continue };
            for (id, rows) in &mut found {
                let campaign = data.campaign(*id)?;
                if campaign.events_after.is_some_and(|after| after < event.no) {
                    rows.extend(follow_up(tenant, campaign, &record, &dispositions).await?);
                }
            }
        }
        cursor = next;
        now = page.events.last().map_or(now, |event| event.at);
        wrap_ups.ended.retain(|_, (.., until)| !wanted.is_empty() && *until >= now);
        let position = wrap_ups.position(now).unwrap_or(cursor.position());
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
    /// Where the next reader must begin, to see again the events that wait for their other half.
    fn position(&self, now: Timestamp) -> Option<EventNo> {
        let early = self.early.values().filter(|(.., at)| *at + WRAP_UP_MAX >= now).map(|(no, ..)| *no);
        let first = self.ended.values().filter_map(|(no, ..)| *no).chain(early).min()?;
        Some(EventNo::after_entry(Seq(first.seq.0.saturating_sub(1))))
    }

    /// Keeps a wanted disposition whose contact has not ended.
    async fn keep_if_early(&mut self, tenant: &Tenant, event: &Event, wanted: &[ReasonName]) -> Result<()> {
        let Fact::Disposition { conversation, contact, code, .. } = event.fact else { return Ok(()) };
        if !wanted.contains(&code) || is_attempt(conversation) || self.ended.contains_key(&contact) {
            return Ok(());
        }
        // It may have ended before this reader began.
        let items = transcript(tenant, conversation, event.at).await?;
        let edge = items.iter().rfind(|item| item.at < event.at && matches!(item.item, Item::Began { .. } | Item::Ended { .. }));
        if edge.is_some_and(|item| matches!(item.item, Item::Began { .. })) && self.early.len() < WRAP_UPS_MAX {
            self.early.entry(contact).or_insert((event.no, BTreeSet::new(), event.at)).1.insert(code);
        }
        Ok(())
    }

    /// The ended contact that an event is about, and the dispositions to match now. None among them stands for the ending itself.
    fn ending(&mut self, event: &Event) -> Option<(ContactRecord, Vec<Option<ReasonName>>)> {
        match event.fact {
            Fact::ContactEnded(record) if !is_attempt(record.conversation) => {
                if (!record.seat.is_none() || record.segments > 0) && self.ended.len() < WRAP_UPS_MAX {
                    let awaited = (!record.seat.is_none()).then_some(event.no);
                    self.ended.insert(record.contact, (awaited, record, event.at + WRAP_UP_MAX));
                }
                let early = self.early.remove(&record.contact).into_iter().flat_map(|(_, codes, _)| codes);
                Some((record, early.map(Some).chain([None]).collect()))
            }
            Fact::Disposition { contact, code, .. } => self.ended.get(&contact).map(|(_, record, _)| (*record, vec![Some(code)])),
            Fact::ClaimReleased { contact, seat, .. } => {
                let (awaited, record, until) = self.ended.get_mut(&contact).filter(|(_, record, _)| record.seat == seat)?;
                // An earlier agent may still be wrapping up.
                if record.segments > 1 {
                    *awaited = None;
                } else {
                    *until = event.at;
                }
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
    dispositions: &[Option<ReasonName>],
) -> Result<Option<FollowUp>> {
    let (settings, account) =
        (&campaign.settings, tenant.parts.senders.account_name(tenant.id, record.account).unwrap_or_default());
    let matches = |trigger: &&Trigger| {
        let admits = |names: &[String], is_it: &dyn Fn(&str) -> bool| names.is_empty() || names.iter().any(|name| is_it(name));
        admits(&trigger.queues, &|queue| QueueName::of(queue) == record.queue)
            && admits(&trigger.accounts, &|name| name == account)
            && admits(&trigger.exits, &|exit| exit == record.exit.slug())
            && admits(&trigger.dispositions, &|code| dispositions.contains(&Some(ReasonName::of(code))))
            && (!trigger.dispositions.is_empty() || dispositions.contains(&None))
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
    transcript_of(tenant, conversation, until, |item| !matches!(item, Item::FromCustomer | Item::FromSeat { .. })).await
}

pub(super) async fn transcript_of(
    tenant: &Tenant,
    conversation: ConversationId,
    until: Timestamp,
    is_wanted: fn(Item) -> bool,
) -> Result<Vec<TranscriptItem>> {
    let (mut items, mut after) = (Vec::new(), 0);
    loop {
        let page = match tenant.node().any_transcript(tenant.id, conversation, after, TRANSCRIPT_PAGE).await {
            Err(PortError::Unknown) => Vec::new(),
            page => page.map_err(busy)?,
        };
        let last = page.last().filter(|item| item.at <= until && item.n > after).map(|item| item.n);
        items.extend(page.into_iter().filter(|item| item.at <= until && is_wanted(item.item)));
        let Some(last) = last else { return Ok(items) };
        after = last;
    }
}
