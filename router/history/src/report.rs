//! Reports by queue, channel account or agent. Contacts are counted by the code that counts them in the simulator.

use crate::blocks::{self, Counted, IS_OUTBOUND_CALL, Rest};
use crate::fold::STATES;
use crate::people::FormerAgents;
use crate::responses::OpeningHours;
use crate::rows::{HOUR_MS, SEGMENT, Segment, answers_of, direction_of, exit_of};
use crate::search::{Conditions, ids_within, within};
use crate::sql::{Db, Row, params};
use crate::sum::{BEGAN_ANSWERED, Call, Ending, Stage, Sum, WAS_ANSWERED, WHOLE, columns, judged_as};
use crate::{Error, History};
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use tidegate_model::policy::Target;
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{AccountId, ContactId, Millis, QueueName, ReasonName, SeatId, TenantId, Timestamp};
use tidegate_outcomes::{Automation, Counts, Judged, Known, Passage};

/// Contacts that one report may cover.
const CONTACTS_MAX: u64 = 10_000_000;
/// Rows of one report.
pub(crate) const ROWS_MAX: usize = 100_000;
/// Why a campaign's preview ends without a call.
const UNDIALLED: [ReasonName; 2] = [ReasonName::of("skipped"), ReasonName::of("cancelled")];
/// When a contact's last agent accepted it.
pub(crate) const ACCEPTED: &str = "COALESCE((SELECT max(s.accepted_ms) FROM segment s
                                  WHERE s.tenant = ?1 AND s.contact = contact.id AND s.agent = contact.agent), began_ms)";

/// The first agent who accepted the contact in this table, or else its last one.
pub(crate) fn first_agent(table: &str) -> String {
    format!(
        "COALESCE((SELECT s.agent FROM segment s WHERE s.tenant = ?1 AND s.contact = {table}.id AND s.role = ''
                   AND s.accepted_ms IS NOT NULL ORDER BY s.id LIMIT 1), agent)"
    )
}

/// When that agent accepted it.
pub(crate) const FIRST_ACCEPTED: &str = "COALESCE(assigned_ms, began_ms)";

/// When an agent first wrote to the customer of a contact, from some time on.
pub(crate) fn first_reply(contact: &str, since: &str) -> String {
    format!(
        r#"(SELECT min(i.at_ms) FROM item i
            WHERE i.tenant = ?1 AND i.contact = {contact} AND i.at_ms >= {since} AND i.item LIKE '%FromSeat"%')"#
    )
}

/// What a report has a row for, in each interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Each queue.
    Queues,
    /// Each channel account.
    Channels,
    /// Each agent.
    Agents,
}

/// What to report.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReportQuery {
    /// Its rows.
    pub subject: Subject,
    /// From [`boundaries`](crate::boundaries).
    pub boundaries: Vec<Timestamp>,
    /// Only this queue.
    pub queue: Option<QueueName>,
    /// Only these accounts.
    pub accounts: Option<Vec<AccountId>>,
    /// Only this agent: the waits that they ended, their own handle time, and all else of the contacts that they had last.
    pub agent: Option<SeatId>,
    /// When that agent had their seat.
    pub tenure: Option<Range<Timestamp>>,
    /// The acceptable wait of each queue that has its own.
    pub targets: HashMap<QueueName, Millis>,
    /// That of the others.
    pub within: Millis,
    /// What replaces `targets` for the contacts of `mailboxes`.
    pub(crate) mail_targets: BTreeMap<QueueName, Millis>,
    /// The accounts of e-mail.
    pub(crate) mailboxes: Vec<AccountId>,
    /// Waits count only in these hours. By default all queues are always open.
    pub(crate) hours: OpeningHours,
}

impl ReportQuery {
    /// Everything within the boundaries, with the default acceptable wait.
    pub fn new(subject: Subject, boundaries: Vec<Timestamp>) -> Self {
        Self {
            subject,
            boundaries,
            queue: None,
            accounts: None,
            agent: None,
            tenure: None,
            targets: HashMap::new(),
            within: Target::default().within,
            mail_targets: BTreeMap::new(),
            mailboxes: Vec::new(),
            hours: OpeningHours::default(),
        }
    }

    pub(crate) fn acceptable_wait(&self, queue: QueueName, account: AccountId) -> Millis {
        let for_mail = self.mail_targets.get(&queue).filter(|_| self.mailboxes.contains(&account));
        *for_mail.or_else(|| self.targets.get(&queue)).unwrap_or(&self.within)
    }

    /// Whether the wait lasts until the first reply. Such e-mail may be assigned long before anybody reads it.
    pub(crate) fn awaits_reply(&self, queue: QueueName, account: AccountId) -> bool {
        self.mail_targets.contains_key(&queue) && self.mailboxes.contains(&account)
    }

    /// The same as a condition on a row.
    pub(crate) fn awaits_reply_sql(&self) -> String {
        if self.mail_targets.is_empty() || self.mailboxes.is_empty() {
            return "false".to_owned();
        }
        let queues: Vec<_> = self.mail_targets.keys().map(|queue| queue.0.cast_signed().to_string()).collect();
        let accounts: Vec<_> = self.mailboxes.iter().map(|account| account.0.to_string()).collect();
        format!("(queue IN ({}) AND account IN ({}))", queues.join(", "), accounts.join(", "))
    }

    pub(crate) fn wait(&self, queue: QueueName, period: &Range<Timestamp>) -> Millis {
        self.hours.measure(queue, [period])[1]
    }

    /// The place of the interval that holds a time.
    pub(crate) fn interval(&self, at: Timestamp) -> usize {
        self.boundaries.partition_point(|start| *start <= at).saturating_sub(1)
    }

    /// The tenant's rows, of the agent's time on their seat if one is named. `time` is when a row's agent had the seat.
    fn of_agent(&self, tenant: TenantId, time: &str) -> Conditions {
        let mut wanted = Conditions::new(tenant);
        if let Some(tenure) = &self.tenure {
            wanted.sql += &format!(" AND {}", within(time, Some(tenure)));
        }
        wanted
    }

    /// The same with all filters.
    pub(crate) fn filtered(&self, tenant: TenantId, time: &str) -> Conditions {
        let mut wanted = self.of_agent(tenant, time);
        wanted.queue_and_accounts(self.queue, self.accounts.as_deref()).and("agent = {}", self.agent.map(|agent| agent.0));
        wanted
    }
}

/// Holds the contacts of `mailboxes` to acceptable waits of their own.
pub fn set_mail_targets(query: &mut ReportQuery, targets: BTreeMap<QueueName, Millis>, mailboxes: Vec<AccountId>) {
    query.mail_targets = targets;
    query.mailboxes = mailboxes;
}

/// Counts waits only in these hours.
pub fn set_opening_hours(query: &mut ReportQuery, hours: OpeningHours) {
    query.hours = hours;
}

pub(crate) fn too_large(max: impl std::fmt::Display, what: &str) -> Error {
    Error::Invalid { field: "to", what: format!("a report covers at most {max} {what}; split the range") }
}

/// The counts of one row.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Metrics {
    /// Ended contacts, without tickets, by the interval in which they began.
    pub counts: Counts,
    /// Their repeats, containment and survey answers.
    pub judged: Judged,
    /// Contacts that have not ended, without tasks whose start has not come.
    pub open: u64,
    /// Contacts that the platform or an agent cancelled.
    pub cancelled: u64,
    /// Offered contacts that ended without a reply to the customer.
    pub missed: u64,
    /// Contained contacts whose customer said that it is solved.
    pub ai_confirmed: u64,
    /// Missed contacts that only AI agents had.
    pub ai_unanswered: u64,
    /// Calls abandoned in a keypad menu.
    pub abandoned_in_menu: u64,
    /// Contacts that agents or campaigns began.
    pub outbound: u64,
    /// Those that were calls, unless they were cancelled.
    pub dialled: u64,
    /// Of those, the ones that the customer answered.
    pub connected: u64,
    /// Whether `dialled` has calls of a campaign whose unanswered calls make no contact.
    lacks_unanswered: bool,
    /// Calls that did not connect, by reason.
    pub not_connected: BTreeMap<ReasonName, u64>,
    /// Outbound contacts whose agents are done, without calls that reached nobody. They are not in `handled`.
    pub outbound_handled: u64,
    /// Their talk and wrap-up time.
    pub outbound_handle_time: Millis,
    /// Contacts that a bounce, a third party or a reopening began.
    pub internal: u64,
    /// Tickets.
    pub tickets: u64,
    /// Offers to an agent: made, accepted, declined and missed.
    pub offers: [u64; 4],
    /// What the handle time is divided by: contacts whose human agents are done, or those in which an agent has finished a turn.
    pub handled: u64,
    /// Their talk time.
    pub talk: Millis,
    /// Their wrap-up.
    pub wrap_up: Millis,
    /// Transfers.
    pub transfers: u64,
    /// Wrap-up codes.
    pub dispositions: BTreeMap<ReasonName, u64>,
    /// Time in each of [`STATES`].
    pub states: [Millis; STATES.len()],
    /// Paused time by reason.
    pub pauses: BTreeMap<ReasonName, Millis>,
}

/// The share of dialled calls that connected. None without calls, or if a campaign's unanswered ones would be missing from it.
pub fn connect_rate(metrics: &Metrics) -> Option<f64> {
    (metrics.dialled > 0 && !metrics.lacks_unanswered).then(|| metrics.connected as f64 / metrics.dialled as f64)
}

impl Metrics {
    /// Handling and wrap-up, as a share of these and available time.
    pub fn occupancy(&self) -> Option<f64> {
        let [available, handling, wrap_up, ..] = self.states.map(|time| time.0 as f64);
        (available + handling + wrap_up > 0.0).then(|| (handling + wrap_up) / (available + handling + wrap_up))
    }

    /// `age` is the time since they ended, and `within` their acceptable wait.
    fn add_ended(&mut self, sum: &Sum, ending: &Ending, age: Millis, within: Millis) {
        let count = sum.waits.len() as u64;
        let contacts = self.counts.contacts;
        for wait in sum.waits.iter().filter(|_| ending.has_wait) {
            let passage =
                Passage { arrived_ms: 0, asked_ms: ending.has_asked.then_some(0), left_queue_ms: wait.0, exit: ending.exit };
            self.counts.record_as(&passage, ending.counted, within.0);
        }
        self.counts.contacts = contacts;
        self.transfers += sum.transfers;
        if ending.is_handled && ending.direction == Direction::Outbound {
            self.add_outbound_handling(Some(ending.exit), count, Millis(sum.talk.0 + sum.wrap_up.0));
        } else if ending.is_handled {
            self.handled += count;
            self.talk.0 += sum.talk.0;
            self.wrap_up.0 += sum.wrap_up.0;
        }
        if ending.has_rest {
            (0..count).for_each(|_| self.add_outcome(ending, age));
        }
    }

    fn add_outcome(&mut self, ending: &Ending, age: Millis) {
        let Ending { exit, direction, answers, again_after, .. } = *ending;
        self.counts.contacts += 1;
        self.cancelled += u64::from(matches!(exit, Exit::Cancelled(_)));
        self.missed += u64::from(exit == Exit::Missed && ending.has_asked);
        self.abandoned_in_menu += u64::from(exit == Exit::AbandonedInMenu);
        self.internal += u64::from(direction == Direction::Internal);
        self.outbound += u64::from(direction == Direction::Outbound);
        if let Some(Call { was_answered, began_answered }) = ending.call {
            self.add_dial(ending.counted, was_answered, began_answered);
        }
        if direction == Direction::Inbound {
            let automation = ending.automation();
            let solved = answers[0].map(|word| word.value() == 1);
            self.judged.record(&Known { exit, solved, again_after, age }, automation);
            self.ai_confirmed += u64::from(automation == Automation::Contained && ending.is_confirmed);
            self.ai_unanswered += u64::from(automation == Automation::Unserved && exit == Exit::Missed);
        }
        self.judged.surveys.score(answers.into_iter().flatten());
        self.add_disposition(ending.disposition);
    }

    fn add_dial(&mut self, exit: Exit, was_answered: bool, began_answered: bool) {
        if matches!(exit, Exit::Cancelled(_)) && !was_answered {
            return;
        }
        self.dialled += 1;
        self.lacks_unanswered |= began_answered;
        self.connected += u64::from(was_answered || exit.was_served());
        if let Exit::NotConnected(reason) = exit {
            *self.not_connected.entry(reason).or_default() += 1;
        }
    }

    fn add_outbound_handling(&mut self, exit: Option<Exit>, contacts: u64, time: Millis) {
        let is_undialled = UNDIALLED.iter().any(|reason| exit == Some(Exit::Cancelled(*reason)));
        if !is_undialled && !matches!(exit, Some(Exit::NotConnected(_))) {
            self.outbound_handled += contacts;
            self.outbound_handle_time.0 += time.0;
        }
    }

    fn add_disposition(&mut self, code: ReasonName) {
        if !code.is_none() {
            *self.dispositions.entry(code).or_default() += 1;
        }
    }
}

/// A report. A row in which nothing happened is left out.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Report {
    /// By the place of the interval, and the queue's symbol, the account or the agent.
    pub rows: BTreeMap<(usize, u64), Metrics>,
    /// The rows of agents who have been removed, by the same and the time of their removal.
    pub former: BTreeMap<(usize, u64, Timestamp), Metrics>,
    /// All rows together.
    pub total: Metrics,
}

/// All turns of one agent in one contact.
struct Part {
    contact: ContactId,
    /// The seat, and when this agent was removed from it.
    agent: (SeatId, Option<Timestamp>),
    /// When the first turn was offered.
    offered_at: Timestamp,
    is_outbound: bool,
    /// How an outbound contact ended.
    exit: Option<Exit>,
    /// Talk and wrap-up time of the finished turns, if there are any.
    times: Option<(Millis, Millis)>,
}

struct Builder<'a> {
    query: &'a ReportQuery,
    tenant: TenantId,
    now: Timestamp,
    former: FormerAgents,
    /// Whether the query names an AI agent, whose time is no handle time.
    is_for_ai: bool,
    report: Report,
}

impl History {
    /// Blocking. `now` ends the states that agents are still in.
    ///
    /// # Errors
    /// The database cannot be read, or the report is too large.
    pub fn report(&self, tenant: TenantId, query: &ReportQuery, now: Timestamp) -> Result<Report, Error> {
        let (Some(from), Some(to)) = (query.boundaries.first(), query.boundaries.last()) else { return Ok(Report::default()) };
        let seated_at = query.tenure.as_ref().map_or(Timestamp::NEVER, |tenure| tenure.start);
        let is_for_ai = match query.agent {
            Some(seat) => self.labels(tenant)?.agent_at(seat, seated_at).is_some_and(|(_, is_ai)| is_ai),
            None => false,
        };
        let report = self.read(|db| {
            let former = FormerAgents::read(db, tenant)?;
            let mut builder = Builder { query, tenant, now, former, is_for_ai, report: Report::default() };
            let ids = ids_within(db, tenant, Some(*from), Some(*to))?;
            // Ids jump at a restore, so their range is only an upper bound.
            let beyond = "SELECT id FROM contact WHERE tenant = ?1 AND id >= ?2 AND id < ?3 ORDER BY id LIMIT 1 OFFSET ?4";
            if ids.end.saturating_sub(ids.start) > CONTACTS_MAX
                && db.int(beyond, params![tenant.0, ids.start, ids.end, CONTACTS_MAX])?.is_some()
            {
                return Err(too_large(CONTACTS_MAX, "contacts"));
            }
            builder.contacts(db, ids)?;
            if query.subject == Subject::Agents {
                builder.segments(db, *from, *to)?;
                builder.states(db, *from, *to)?;
            }
            Ok(builder.report)
        })?;
        if report.rows.len() + report.former.len() > ROWS_MAX { Err(too_large(ROWS_MAX, "rows")) } else { Ok(report) }
    }
}

impl Builder<'_> {
    fn add(&mut self, at: Timestamp, subject: u64, add: impl Fn(&mut Metrics)) {
        self.add_of(at, (subject, at), add);
    }

    /// An agent's row is that of whoever had the seat at `seated_at`.
    fn add_of(&mut self, at: Timestamp, (subject, seated_at): (u64, Timestamp), add: impl Fn(&mut Metrics)) {
        if self.report.rows.len() + self.report.former.len() <= ROWS_MAX {
            let interval = self.query.interval(at);
            match self.former.at(SeatId(subject), seated_at).filter(|_| self.query.subject == Subject::Agents) {
                Some(former) => add(self.report.former.entry((interval, subject, former.removed_at)).or_default()),
                None => add(self.report.rows.entry((interval, subject)).or_default()),
            }
            add(&mut self.report.total);
        }
    }

    /// The wanted contacts, and the columns of the wanted part in each: talk time, wrap-up time, transfers, whether it has the wait,
    /// and whether it has the rest.
    fn parts(&self) -> (Conditions, String) {
        let query = self.query;
        let Some(agent) = query.agent.filter(|_| query.subject != Subject::Agents) else {
            return (query.filtered(self.tenant, ACCEPTED), WHOLE.to_owned());
        };
        let seated = |time: &str| within(time, query.tenure.as_ref());
        let turns = format!(
            "FROM segment s WHERE s.tenant = ?1 AND s.contact = contact.id AND s.agent = ?2 AND s.role = '' AND {}",
            seated("s.accepted_ms")
        );
        let sum = |time: &str| format!("(SELECT CAST(COALESCE(sum({time}), 0) AS BIGINT) {turns})");
        let is_last = format!("agent = ?2 AND {}", seated(ACCEPTED));
        let columns = format!(
            "{}, {}, (SELECT count(*) {turns} AND s.outcome = 'transferred'),
             CASE WHEN {} = ?2 AND {} THEN id END, CASE WHEN {is_last} THEN id END",
            sum("s.talk_ms"),
            sum("s.released_ms - s.ended_ms"),
            first_agent("contact"),
            seated(FIRST_ACCEPTED),
        );
        let mut wanted = Conditions::new(self.tenant);
        wanted.and(&format!("({is_last} OR EXISTS (SELECT 1 {turns}))"), Some(agent.0));
        wanted.queue_and_accounts(query.queue, query.accounts.as_deref());
        (wanted, columns)
    }

    fn contacts(&mut self, db: &mut Db, ids: Range<u64>) -> Result<(), Error> {
        let query = self.query;
        let (mut wanted, part) = self.parts();
        let boundaries = &query.boundaries;
        wanted.and("began_ms + 0 >= {}", boundaries.first().copied()).and("began_ms + 0 < {}", boundaries.last().copied());
        let among = format!("{} AND id >= ?{} AND id < ?{}", wanted.sql, wanted.params.len() + 1, wanted.params.len() + 2);
        let params_of = |ids: &Range<u64>| [wanted.params.clone(), params![ids.start, ids.end]].concat();
        if query.subject == Subject::Agents {
            let sql = format!("SELECT agent, began_ms, solved, satisfied, recommends, {ACCEPTED} FROM contact WHERE {among}");
            return db.scan(&format!("{sql} AND agent <> 0 AND satisfied IS NOT NULL"), params_of(&ids), |row| {
                let answers = answers_of(row, 2);
                self.add_of(Timestamp(row.int(1)), (row.int(0), Timestamp(row.int(5))), |metrics| {
                    _ = metrics.judged.surveys.score(answers.into_iter().flatten())
                });
            });
        }
        // Sums know neither agents nor when a wait began.
        let rest = if query.agent.is_none() && query.tenure.is_none() && query.hours.is_always_open() {
            blocks::read(db, self.tenant, ids, |sums| self.block(sums))?
        } else {
            Rest { all: Vec::from([ids]), ..Rest::default() }
        };
        let awaits_reply = query.awaits_reply_sql();
        let reply = first_reply("contact.id", "assigned_ms");
        let answered = format!(
            "CASE WHEN assigned_ms IS NOT NULL AND {awaits_reply} THEN COALESCE({reply}, ended_ms, assigned_ms) ELSE assigned_ms END"
        );
        let mail = format!("{awaits_reply} AND NOT ({IS_OUTBOUND_CALL})");
        for (ranges, only) in [(rest.all, "true"), (rest.outbound_calls, IS_OUTBOUND_CALL), (rest.partly_counted, &mail)] {
            let sql = format!("SELECT {} FROM contact WHERE {among} AND {only}", columns(&part, &answered));
            db.each(&sql, &ranges.iter().map(params_of).collect::<Vec<_>>(), &mut |_, row| {
                if let Some(contact) = Sum::read(row, &query.hours, self.is_for_ai) {
                    self.sum(&contact);
                }
            })?;
        }
        Ok(())
    }

    /// Counts the wanted ones among a block's sums, unless a boundary or a limit of age runs through one of them. Sums do not know when
    /// an e-mail had its reply.
    fn block(&mut self, sums: &[Sum]) -> Counted {
        let query = self.query;
        let place = |at: Timestamp| query.boundaries.partition_point(|start| *start <= at);
        let age = |ended: Timestamp| judged_as(self.now.since(ended));
        let is_whole = sums.iter().all(|sum| place(sum.began[0]) == place(sum.began[1]) && age(sum.ended[0]) == age(sum.ended[1]));
        let is_wanted = |sum: &&Sum| {
            (1..query.boundaries.len()).contains(&place(sum.began[0]))
                && query.queue.is_none_or(|queue| queue == sum.kind.queue)
                && query.accounts.as_ref().is_none_or(|accounts| accounts.contains(&sum.kind.account))
        };
        if !is_whole {
            return Counted::Nothing;
        }
        let is_mail = |sum: &Sum| query.awaits_reply(sum.kind.queue, sum.kind.account);
        sums.iter().filter(is_wanted).filter(|sum| !is_mail(sum)).for_each(|sum| self.sum(sum));
        if sums.iter().any(is_mail) { Counted::Part } else { Counted::All }
    }

    fn sum(&mut self, sum: &Sum) {
        let kind = &sum.kind;
        let subject = if self.query.subject == Subject::Queues { kind.queue.0 } else { kind.account.0.into() };
        let count = sum.waits.len() as u64;
        let age = self.now.since(sum.ended[0]);
        let within = self.query.acceptable_wait(kind.queue, kind.account);
        self.add(sum.began[0], subject, |metrics| match &kind.stage {
            Stage::Ticket => metrics.tickets += count,
            Stage::Open { has_left_ai } => {
                metrics.open += count;
                // Customers wait longer for people than for the AI agent, so ended contacts alone would flatter its containment.
                metrics.judged.containment.had += count * u64::from(*has_left_ai);
            }
            Stage::Ended(ending) => metrics.add_ended(sum, ending, age, within),
        });
    }

    /// Reads every segment of the contacts that had an offer in the range, because an agent's turns in a contact count together.
    fn segments(&mut self, db: &mut Db, from: Timestamp, to: Timestamp) -> Result<(), Error> {
        let mut wanted = self.query.filtered(self.tenant, "offered_ms");
        wanted
            .and("contact IN (SELECT o.contact FROM segment o WHERE o.tenant = ?1 AND o.offered_ms >= {}", Some(from))
            .and("o.offered_ms < {})", Some(to));
        let sql = format!(
            "SELECT {SEGMENT}, direction, ending, ending_reason, is_call,
                    CASE WHEN is_call = 1 OR reopens <> 0
                         THEN (SELECT min(s.id) FROM segment s WHERE s.tenant = ?1 AND s.contact = segment.contact) END,
                    was_answered, began_answered
             FROM segment LEFT JOIN (SELECT id AS own, direction, outcome AS ending, reason AS ending_reason, is_call, reopens,
                                            {WAS_ANSWERED} AS was_answered, {BEGAN_ANSWERED} AS began_answered
                                     FROM contact WHERE tenant = ?1 AND direction <> 'inbound') c ON own = segment.contact
             WHERE {} AND role = '' ORDER BY contact, id",
            wanted.sql
        );
        let (range, mut parts) = (from..to, Vec::<Part>::new());
        db.scan(&sql, wanted.params, |row| {
            let segment = Segment::read(row);
            if parts.first().is_some_and(|part| part.contact != segment.contact) {
                self.add_parts(&mut parts, &range);
            }
            self.segment(&segment, row, &mut parts, &range);
        })?;
        self.add_parts(&mut parts, &range);
        Ok(())
    }

    /// Counts a segment's offer, and adds its time to its agent's part.
    fn segment(&mut self, segment: &Segment, row: &dyn Row, parts: &mut Vec<Part>, range: &Range<Timestamp>) {
        let direction = row.optional(17).map(|_| direction_of(row.text(14)));
        let (is_accepted, is_outbound) = (segment.accepted_at.is_some(), direction == Some(Direction::Outbound));
        let exit = is_outbound.then(|| exit_of(row.text(15), row.int(16))).flatten();
        // Dialling and undoing End each make the first segment of a contact, without an offer.
        let is_first = row.optional(18) == Some(segment.id);
        let is_dial = is_first && is_outbound && row.int(17) > 0;
        let is_undo = is_first && direction == Some(Direction::Internal) && segment.accepted_at == Some(segment.offered_at);
        let agent = (segment.agent, self.former.at(segment.agent, segment.offered_at).map(|former| former.removed_at));
        let is_return = is_accepted && parts.iter().any(|part| part.agent == agent);
        if range.contains(&segment.offered_at) {
            self.add(segment.offered_at, segment.agent.0, |metrics| {
                if !is_dial && !is_undo && !is_return {
                    let holds = [true, is_accepted, segment.outcome == "declined", segment.outcome == "missed"];
                    metrics.offers.iter_mut().zip(holds).for_each(|(count, holds)| *count += u64::from(holds));
                }
                if let Some(exit) = exit.filter(|_| is_dial) {
                    metrics.add_dial(exit, row.int(19) > 0, row.int(20) > 0);
                }
                metrics.transfers += u64::from(segment.outcome == "transferred");
                metrics.add_disposition(segment.disposition);
            });
        }
        if is_accepted && !is_return {
            parts.push(Part { contact: segment.contact, agent, offered_at: segment.offered_at, is_outbound, exit, times: None });
        }
        if let Some(part) = parts.iter_mut().find(|part| part.agent == agent && is_accepted && segment.released_at.is_some()) {
            let (talk, wrap_up) = part.times.get_or_insert_default();
            talk.0 += segment.talk.0;
            wrap_up.0 += segment.wrap_up().0;
        }
    }

    fn add_parts(&mut self, parts: &mut Vec<Part>, range: &Range<Timestamp>) {
        for part in parts.drain(..).filter(|part| range.contains(&part.offered_at)) {
            let Some((talk, wrap_up)) = part.times else { continue };
            self.add(part.offered_at, part.agent.0.0, |metrics| {
                if part.is_outbound {
                    metrics.add_outbound_handling(part.exit, 1, Millis(talk.0 + wrap_up.0));
                } else {
                    metrics.handled += 1;
                    metrics.talk.0 += talk.0;
                    metrics.wrap_up.0 += wrap_up.0;
                }
            });
        }
    }

    fn states(&mut self, db: &mut Db, from: Timestamp, to: Timestamp) -> Result<(), Error> {
        let finished =
            ("SELECT agent, state, reason, since_ms, until_ms FROM agent_state", "agent = {}", from.0 / HOUR_MS * HOUR_MS);
        for (select, agent, first) in [finished, ("SELECT id, state, reason, since_ms FROM agent", "id = {}", 0)] {
            let mut wanted = self.query.of_agent(self.tenant, "since_ms");
            wanted
                .and(agent, self.query.agent.map(|agent| agent.0))
                .and("since_ms >= {}", Some(first))
                .and("since_ms < {}", Some(to));
            db.scan(&format!("{select} WHERE {}", wanted.sql), wanted.params, |row| {
                let Some(state) = STATES.iter().position(|state| *state == row.text(1)) else { return };
                let (mut since, until) = (Timestamp(row.int(3)).max(from), row.time(4).unwrap_or(self.now).min(to));
                let reason = ReasonName(row.int(2));
                while since < until {
                    let end = self.query.boundaries[self.query.interval(since) + 1].min(until);
                    self.add(since, row.int(0), |metrics| {
                        metrics.states[state].0 += end.since(since).0;
                        if !reason.is_none() {
                            metrics.pauses.entry(reason).or_default().0 += end.since(since).0;
                        }
                    });
                    since = end;
                }
            })?;
        }
        Ok(())
    }
}
