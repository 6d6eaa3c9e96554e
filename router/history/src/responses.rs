//! Response and resolution times: each contact's [`Story`], and the report that sums them up by queue or by tag.
//!
//! They are worked out from the stored items when they are asked for, so a late bounce or a reopening corrects them.

use crate::keys::of_conversation;
use crate::read::{Labels, item_of};
use crate::report::{ACCEPTED, ROWS_MAX, ReportQuery, too_large};
use crate::rows::{CONTACT, Contact, conversation_text};
use crate::search::{Conditions, ids_within};
use crate::sql::{Db, params};
use crate::timeline::{Author, Timeline};
use crate::{Error, History};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use tidegate_core::policy::WholePolicy;
use tidegate_model::annotation::{self, Annotation};
use tidegate_model::hours::Hours;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{AccountId, Millis, QueueName, SeatId, TenantId, Timestamp};

/// Contacts that one report may cover.
const CONTACTS_MAX: usize = 1_000_000;
/// Contacts whose items are in memory at once.
const BATCH: usize = 256;
const TAGS: Item = Item::Annotated { kind: Annotation::Tags };
const DAY_MS: i64 = 86_400_000;

/// The opening hours of a policy's queues. A queue without any is always open.
#[derive(Clone, Debug, Default)]
pub struct OpeningHours {
    hours: Vec<Hours>,
    places: HashMap<QueueName, usize>,
}

impl OpeningHours {
    /// Those of a policy.
    pub fn of(policy: &WholePolicy) -> Self {
        let place = |name: &String| policy.hours.iter().position(|hours| hours.name == *name);
        let places = policy.queues.iter().filter_map(|queue| Some((QueueName::of(&queue.name), place(queue.hours.as_ref()?)?)));
        Self { hours: policy.hours.clone(), places: places.collect() }
    }

    pub(crate) fn is_always_open(&self) -> bool {
        self.places.is_empty()
    }

    /// The length of some periods together: by the clock, and while the queue was open.
    pub fn measure<'a>(&self, queue: QueueName, periods: impl IntoIterator<Item = &'a Range<Timestamp>>) -> [Millis; 2] {
        let hours = self.places.get(&queue).map(|place| &self.hours[*place]);
        periods.into_iter().fold([Millis(0); 2], |[clock, open], period| {
            let length = period.end.since(period.start).0;
            [Millis(clock.0 + length), Millis(open.0 + hours.map_or(length, |hours| open_ms(hours, period)))]
        })
    }
}

/// Walks from one edge of a span, midnight or clock change to the next.
fn open_ms(hours: &Hours, period: &Range<Timestamp>) -> u64 {
    let (mut at, mut total) = (period.start, 0);
    while at < period.end {
        let next_offset = hours.offsets.partition_point(|(from, _)| *from <= at);
        let offset_s = hours.offsets.get(next_offset.max(1) - 1).map_or(0, |(_, seconds)| *seconds);
        let local = at.0.cast_signed() + i64::from(offset_s) * 1_000;
        let (day, ms) = (local.div_euclid(DAY_MS), local.rem_euclid(DAY_MS));
        let special = hours.days.binary_search_by_key(&day, |(day, _)| i64::from(*day)).map(|place| &hours.days[place].1);
        let spans = special.into_iter().chain(&hours.week).flatten();
        let edges = spans.flat_map(|(from, to)| [*from, *to]).map(|minute| i64::from(minute) * 60_000);
        let edge = at + Millis((edges.filter(|edge| *edge > ms).min().unwrap_or(DAY_MS) - ms).cast_unsigned());
        let until = hours.offsets.get(next_offset).map_or(edge, |(change, _)| edge.min(*change)).min(period.end);
        total += if hours.is_open(at) { until.since(at).0 } else { 0 };
        at = until;
    }
    total
}

/// The tags that a contact last had.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Tags {
    /// They may be none.
    Known(BTreeSet<String>),
    /// They were erased, or have expired.
    Removed,
}

/// How a matter was settled, over a contact and all that reopened it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolution {
    /// From the first request to the last end.
    pub period: Range<Timestamp>,
    /// The pending time within that.
    pub pending: Vec<Range<Timestamp>>,
    /// Whether a person had any of the contacts.
    pub by_human: bool,
    /// The contacts after the first.
    pub reopenings: u64,
}

/// A contact, with what its items tell.
#[derive(Clone, Debug)]
pub struct Story {
    /// Its record.
    pub contact: Contact,
    /// When its last agent got it; its beginning if nobody has.
    pub agent_since: Timestamp,
    /// Its waits.
    pub timeline: Timeline,
    /// Its tags.
    pub tags: Tags,
    /// Only for the first contact of a chain that has ended as served.
    pub resolution: Option<Resolution>,
}

/// A contact with its items. Of their bodies, only those of tags are read.
type Link = (Contact, Vec<TranscriptItem>);

fn with_items(db: &mut Db, tenant: TenantId, contacts: Vec<Contact>) -> Result<Vec<Link>, Error> {
    let sql = "SELECT n, at_ms, item, CASE WHEN item = ?3 THEN body END FROM item WHERE tenant = ?1 AND contact = ?2
               ORDER BY conversation, at_ms, n";
    let tags = serde_json::to_string(&TAGS).unwrap_or_default();
    let sets: Vec<_> = contacts.iter().map(|contact| params![tenant.0, contact.id.0, &*tags]).collect();
    let mut links: Vec<Link> = contacts.into_iter().map(|contact| (contact, Vec::new())).collect();
    db.each(sql, &sets, &mut |place, row| links[place].1.extend(item_of(row)))?;
    Ok(links)
}

/// Each contact with the one that reopens it. A contact that begins a chain has all of it.
fn chains(db: &mut Db, tenant: TenantId, contacts: Vec<Contact>) -> Result<Vec<Vec<Link>>, Error> {
    let sql = format!("SELECT {} FROM contact WHERE tenant = ?1 AND reopens = ?2 AND reopens <> 0 LIMIT 1", *CONTACT);
    let mut chains: Vec<_> = with_items(db, tenant, contacts)?.into_iter().map(|link| vec![link]).collect();
    let mut growing: Vec<_> = chains.iter().map(|chain| chain[0].0.id).enumerate().collect();
    while !growing.is_empty() {
        let (sets, mut found): (Vec<_>, _) = (growing.iter().map(|(_, id)| params![tenant.0, id.0]).collect(), Vec::new());
        db.each(&sql, &sets, &mut |place, row| found.push((growing[place].0, Contact::read(row))))?;
        let (places, next): (Vec<usize>, Vec<Contact>) = found.into_iter().unzip();
        growing.clear();
        for (place, link) in places.into_iter().zip(with_items(db, tenant, next)?) {
            growing.extend(chains[place][0].0.reopens.is_none().then_some((place, link.0.id)));
            chains[place].push(link);
        }
    }
    Ok(chains)
}

/// The contacts, oldest first, from which a reopened one may have taken over an unanswered message.
fn earlier(db: &mut Db, tenant: TenantId, contact: &Contact) -> Result<Vec<Link>, Error> {
    let reopened = |contact: &Contact| Some(contact.reopens).filter(|id| contact.direction == Direction::Internal && !id.is_none());
    let (mut links, mut next) = (Vec::new(), reopened(contact));
    while let Some(id) = next {
        let sql = format!("SELECT {} FROM contact WHERE tenant = ?1 AND id = ?2", *CONTACT);
        let found = db.all(&sql, params![tenant.0, id.0], Contact::read)?;
        let Some((contact, items)) = with_items(db, tenant, found)?.pop() else { break };
        next = reopened(&contact).filter(|_| !items.iter().any(|item| matches!(item.item, Item::FromSeat { .. })));
        links.push((contact, items));
    }
    links.reverse();
    Ok(links)
}

fn is_cancelled(contact: &Contact) -> bool {
    matches!(contact.exit, Some(Exit::Cancelled(_)))
}

/// A cancelled reopening, such as a thank-you that needs no reply, does not extend the chain.
fn resolution(chain: &[Link], lines: &[Timeline]) -> Option<Resolution> {
    let (first, requested_at) = (&chain[0].0, lines[0].requested_at?);
    let length = chain.iter().rposition(|(contact, _)| !is_cancelled(contact))? + 1;
    let (chain, lines, last) = (&chain[..length], &lines[..length], &chain[length - 1].0);
    let was_served = |contact: &Contact| contact.counted_exit().is_some_and(Exit::was_served);
    let has_answer = |line: &Timeline| line.has_reply || line.ai_response.is_some();
    // A contact without a first response leaves the matter open until a later one has a reply.
    let was_answered = match lines.iter().rposition(|line| line.lacks_first_response) {
        Some(ignored) => lines[ignored + 1..].iter().any(has_answer),
        None => was_served(first) || lines.iter().any(has_answer),
    };
    // A timer's end says nothing about when, or whether, the matter was settled.
    let is_settled = was_served(last) && was_answered && !lines[length - 1].has_given_up && !last.is_closed_by_timer;
    let ended_at = last.ended_at.filter(|_| first.reopens.is_none() && is_settled)?;
    Some(Resolution {
        period: requested_at..ended_at,
        pending: lines.iter().flat_map(|line| line.pending.clone()).collect(),
        by_human: chain.iter().any(|(contact, _)| contact.by_human),
        reopenings: length as u64 - 1,
    })
}

impl History {
    fn story(&self, db: &mut Db, tenant: TenantId, labels: &Labels, chain: Vec<Link>) -> Result<Story, Error> {
        let is_ai = |seat, at| labels.agent_at(seat, at).is_some_and(|(_, is_ai)| is_ai);
        let (mut all, mut lines) = (earlier(db, tenant, &chain[0].0)?, Vec::new());
        let own = all.len();
        all.extend(chain);
        for (place, (contact, items)) in all.iter().enumerate() {
            let later = all.get(place + 1).map(|next| next.1.as_slice()).unwrap_or_default();
            let line = Timeline::of(contact, items, lines.last(), later, is_ai);
            lines.push(line);
        }
        let (mut chain, mut lines) = (all.split_off(own), lines.split_off(own));
        let resolution = resolution(&chain, &lines);
        let (contact, items) = chain.swap_remove(0);
        let last_turn = items.iter().rfind(|item| matches!(item.item, Item::Assigned { .. } | Item::Pending { .. }));
        let agent_since = last_turn.map_or(contact.began_at, |item| item.at);
        let tags = match items
            .into_iter()
            .rfind(|item| item.item == TAGS)
            .map(|item| self.shared.open(tenant, contact.conversation, item))
        {
            Some(item) if item.is_erased() => Tags::Removed,
            item => Tags::Known(item.iter().flat_map(|item| annotation::tags(&String::from_utf8_lossy(&item.body))).collect()),
        };
        Ok(Story { contact, agent_since, timeline: lines.swap_remove(0), tags, resolution })
    }
}

/// Gives `take` the contacts that began within the query's range, oldest first, without tickets. Blocking.
///
/// # Errors
/// The database cannot be read, or the range has more than `max` such contacts.
pub fn contact_stories(
    history: &History,
    tenant: TenantId,
    query: &ReportQuery,
    max: usize,
    take: impl FnMut(Story),
) -> Result<(), Error> {
    stories(history, tenant, query, || query.filtered(tenant, ACCEPTED), max, take)
}

/// As [`contact_stories`], with other filters than the query's.
fn stories(
    history: &History,
    tenant: TenantId,
    query: &ReportQuery,
    filters: impl Fn() -> Conditions,
    max: usize,
    mut take: impl FnMut(Story),
) -> Result<(), Error> {
    let (labels, from, to) = (history.labels(tenant)?, query.boundaries.first().copied(), query.boundaries.last().copied());
    history.read(|db| {
        let (ids, mut wanted) = (ids_within(db, tenant, from, to)?, filters());
        wanted.sql += " AND ticket_due_ms IS NULL";
        wanted.and("began_ms + 0 >= {}", from).and("began_ms + 0 < {}", to).and("id < {}", Some(ids.end));
        // The last parameter moves on from batch to batch.
        wanted.and("id >= {}", Some(ids.start));
        let count = db.int(&format!("SELECT count(*) FROM contact WHERE {}", wanted.sql), wanted.params.clone())?;
        if count.unwrap_or(0) > max as u64 {
            return Err(too_large(max, "contacts"));
        }
        let sql = format!("SELECT {} FROM contact WHERE {} ORDER BY id LIMIT {BATCH}", *CONTACT, wanted.sql);
        loop {
            let contacts = db.all(&sql, wanted.params.clone(), Contact::read)?;
            let Some(next) = contacts.last().map(|last| last.id.0 + 1) else { return Ok(()) };
            wanted.params.pop();
            wanted.params.push(next.into());
            for chain in chains(db, tenant, contacts)? {
                take(history.story(db, tenant, &labels, chain)?);
            }
        }
    })
}

/// Gives `take` the open contacts and tickets that meet the query's filters, whenever they began. One whose last agent was
/// removed has no agent. A ticket has the account through which its customer writes. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn open_stories(history: &History, tenant: TenantId, query: &ReportQuery, mut take: impl FnMut(Story)) -> Result<(), Error> {
    let labels = history.labels(tenant)?;
    history.read(|db| {
        let wanted = ReportQuery { accounts: None, ..query.clone() }.filtered(tenant, ACCEPTED);
        let sql = format!("SELECT {} FROM contact WHERE {} AND ended_ms IS NULL", *CONTACT, wanted.sql);
        let mut open = db.all(&sql, wanted.params, Contact::read)?;
        for contact in &mut open {
            let Some((.., from)) = contact.ticket else { continue };
            let sql = format!("SELECT account, id FROM {} c ORDER BY id DESC LIMIT 1", of_conversation(db.dialect()));
            let account = db.all(&sql, params![tenant.0, conversation_text(from)], |row| AccountId(row.int(0) as u32))?.pop();
            contact.account = account.unwrap_or(contact.account);
        }
        open.retain(|contact| query.accounts.as_ref().is_none_or(|accounts| accounts.contains(&contact.account)));
        for contacts in open.chunks(BATCH) {
            for link in with_items(db, tenant, contacts.to_vec())? {
                let mut story = history.story(db, tenant, &labels, vec![link])?;
                if labels.former.at(story.contact.agent, story.agent_since).is_some() {
                    story.contact.agent = SeatId::NONE;
                }
                take(story);
            }
        }
        Ok(())
    })
}

/// Durations by the clock, and the same ones in opening hours.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Durations([Vec<Millis>; 2]);

impl Durations {
    /// How many there are.
    pub fn count(&self) -> u64 {
        self.0[0].len() as u64
    }

    /// The shortest one that `percent` of them do not exceed.
    pub fn percentile(&self, percent: usize, in_opening_hours: bool) -> Option<Millis> {
        let mut all = self.0[usize::from(in_opening_hours)].clone();
        let rank = (all.len() * percent).div_ceil(100).checked_sub(1)?;
        Some(*all.select_nth_unstable(rank).1)
    }

    fn extend(&mut self, more: impl IntoIterator<Item = [Millis; 2]>) {
        for [clock, open] in more {
            self.0[0].push(clock);
            self.0[1].push(open);
        }
    }
}

/// The counts of one row.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResponseMetrics {
    /// All contacts, open ones too.
    pub contacts: u64,
    /// Those whose tags were erased or have expired.
    pub tags_removed: u64,
    /// Contacts that ended without a first response.
    pub unanswered: u64,
    /// Open contacts that wait for it.
    pub awaiting: u64,
    /// Contacts in which a later message has no reply.
    pub next_unanswered: u64,
    /// Resolved matters that were reopened.
    pub reopened: u64,
    /// First responses by people.
    pub first_response: Durations,
    /// Their later responses.
    pub next_response: Durations,
    /// Resolution times of matters that a person had.
    pub resolution: Durations,
    /// The pending time within each of those.
    pub pending: Durations,
    /// First responses in contacts that only AI agents had.
    pub ai_first_response: Durations,
    /// Resolution times of such matters.
    pub ai_resolution: Durations,
}

impl ResponseMetrics {
    /// Adds all but people's responses.
    fn add(&mut self, Story { contact, timeline, tags, resolution, .. }: &Story, hours: &OpeningHours) {
        self.contacts += 1;
        self.tags_removed += u64::from(*tags == Tags::Removed);
        let measure = |period: &Range<Timestamp>| hours.measure(contact.queue, [period]);
        if !is_cancelled(contact) {
            // A wait that a reopening took over is counted for the contact in which it began.
            let is_owed =
                timeline.unanswered_since.is_some_and(|since| Some(since) != timeline.carried_since) && !contact.needed_no_reply;
            self.unanswered += u64::from(timeline.lacks_first_response && contact.ended_at.is_some());
            self.awaiting += u64::from(timeline.lacks_first_response && contact.ended_at.is_none());
            self.next_unanswered += u64::from(is_owed && (timeline.has_reply || contact.direction != Direction::Inbound));
            self.ai_first_response.extend(timeline.ai_response.iter().map(measure));
        }
        let Some(resolution) = resolution else { return };
        self.reopened += u64::from(resolution.reopenings > 0);
        if resolution.by_human {
            self.resolution.extend([measure(&resolution.period)]);
            self.pending.extend([hours.measure(contact.queue, &resolution.pending)]);
        } else {
            self.ai_resolution.extend([measure(&resolution.period)]);
        }
    }

    fn add_response(&mut self, response: &Response<'_>, hours: &OpeningHours) {
        let durations = if response.is_first { &mut self.first_response } else { &mut self.next_response };
        durations.extend([hours.measure(response.author.queue, [response.wait])]);
    }
}

/// One response by a person.
struct Response<'a> {
    is_first: bool,
    author: Author,
    wait: &'a Range<Timestamp>,
}

/// None of a cancelled contact.
fn responses_of(Story { contact, timeline, .. }: &Story) -> impl Iterator<Item = Response<'_>> {
    let first = timeline.first_response.iter().map(|wait| Response { is_first: true, author: timeline.first_author, wait });
    let later = timeline.next_responses.iter().zip(&timeline.next_authors);
    let later = later.map(|(wait, author)| Response { is_first: false, author: *author, wait });
    first.chain(later).filter(move |_| !is_cancelled(contact))
}

/// The contacts in which the query's agent or queue had any part.
fn with_a_part(query: &ReportQuery, tenant: TenantId) -> Conditions {
    let in_any_turn = |column: &str| {
        format!(
            "({column} = {{}} OR EXISTS (SELECT 1 FROM segment s WHERE s.tenant = ?1 AND s.contact = contact.id AND s.{column} = {{}}))"
        )
    };
    let mut wanted = Conditions::new(tenant);
    wanted
        .queue_and_accounts(None, query.accounts.as_deref())
        .and(&in_any_turn("agent"), query.agent.map(|agent| agent.0))
        .and(&in_any_turn("queue"), query.queue.map(|queue| queue.0));
    wanted
}

/// Whether what an agent did in a queue at some time meets the query's filters.
fn is_wanted(query: &ReportQuery, author: Author, at: Timestamp) -> bool {
    query.agent.is_none_or(|agent| agent == author.seat)
        && query.queue.is_none_or(|queue| queue == author.queue)
        && query.tenure.as_ref().is_none_or(|tenure| tenure.contains(&at))
}

/// What a row of [`response_report`] is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grouping {
    /// The queue in which a response was given; for all else, the contact's last.
    Queue(QueueName),
    /// One of their tags; none for contacts without any that can be read.
    Tag(Option<String>),
}

/// The rows by the place of the interval and their subject, and the total, in which each contact counts once.
type ResponseReport = (BTreeMap<(usize, Grouping), ResponseMetrics>, ResponseMetrics);

/// Counts each contact in the interval in which it began, for its last queue or for each of its tags. A response counts for its
/// own author and queue, and the rest for the contact's last. Blocking.
///
/// # Errors
/// The database cannot be read, or the report is too large.
pub fn response_report(
    history: &History,
    tenant: TenantId,
    query: &ReportQuery,
    by_tag: bool,
    hours: &OpeningHours,
) -> Result<ResponseReport, Error> {
    let (mut rows, mut total) = ResponseReport::default();
    let add = |story: Story| {
        if rows.len() > ROWS_MAX {
            return;
        }
        let interval = query.interval(story.contact.began_at);
        let groups = |queue| match &story.tags {
            _ if !by_tag => vec![Grouping::Queue(queue)],
            Tags::Known(tags) if !tags.is_empty() => tags.iter().map(|tag| Grouping::Tag(Some(tag.clone()))).collect(),
            _ => vec![Grouping::Tag(None)],
        };
        let last = Author { seat: story.contact.agent, queue: story.contact.queue };
        if is_wanted(query, last, story.agent_since) {
            for group in groups(last.queue) {
                rows.entry((interval, group)).or_default().add(&story, hours);
            }
            total.add(&story, hours);
        }
        for response in responses_of(&story).filter(|response| is_wanted(query, response.author, response.wait.end)) {
            for group in groups(response.author.queue) {
                rows.entry((interval, group)).or_default().add_response(&response, hours);
            }
            total.add_response(&response, hours);
        }
    };
    stories(history, tenant, query, || with_a_part(query, tenant), CONTACTS_MAX, add)?;
    if rows.len() > ROWS_MAX { Err(too_large(ROWS_MAX, "rows")) } else { Ok((rows, total)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000;

    #[test]
    fn open_time_is_the_number_of_open_minutes_across_holidays_and_clock_changes() {
        let office = || vec![(540, 720), (780, 1_080)];
        let hours = Hours {
            name: "office".into(),
            offsets: vec![(Timestamp(0), -28_800), (Timestamp(15_000 * MINUTE), -25_200), (Timestamp(25_080 * MINUTE), -28_800)],
            week: [office(), office(), office(), office(), office(), vec![], vec![(135, 200)]],
            days: vec![(12, vec![]), (17, vec![(100, 150), (1_400, 1_440)])],
        };
        for (from, length) in (9_000..27_000).step_by(457).zip([0, 1, 95, 1_440, 9_000].into_iter().cycle()) {
            let open = (from..from + length).filter(|minute| hours.is_open(Timestamp(minute * MINUTE))).count() as u64;
            assert_eq!(open_ms(&hours, &(Timestamp(from * MINUTE)..Timestamp((from + length) * MINUTE))), open * MINUTE, "{from}");
        }
    }

    #[test]
    fn percentiles_are_exact_and_absent_without_data() {
        let mut durations = Durations::default();
        assert_eq!(durations.percentile(50, false), None);
        durations.extend((1..=11).rev().map(|days| [Millis(days * 86_400_000), Millis(days)]));
        assert_eq!([50, 90].map(|percent| durations.percentile(percent, true)), [Some(Millis(6)), Some(Millis(10))]);
        assert_eq!(durations.percentile(90, false), Some(Millis(864_000_000)));
    }
}
