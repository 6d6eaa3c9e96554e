//! A stopped node's journal as contacts: the log replayed by the twin, each contact's record read off.
//!
//! Queues are the classes, named as in the log's policies; seats are the agents, named by number. Log time is
//! universal and is brought to the wall clock by the zone that the caller names; of an hour that it showed twice one counts at most. Service is from acceptance to the contact's end;
//! wrap-up is not in a contact's record. What left by another exit than service or impatience (time-outs, refusals) is censored
//! where it ended, or ignored when it never asked. Cancelled, outbound and internal contacts are not offered, as in reports.

use super::super::contact::{Ended, Observed, Service, Standing};
use super::moment::{NoMoment, Zone};
use super::{Finding, Limits, ReadError, ReadReport, Sink};
use crate::twin::{Keep, Witness, journal::replay_dir_before};
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_core::Tenant;
use tidegate_core::policy::WholePolicy;
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::Output;
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::{QueueName, Timestamp};

/// Collects the names of queues, also of those that were removed later, and passes the replay on.
struct QueueNames<'a> {
    names: BTreeMap<QueueName, String>,
    next: &'a mut dyn Witness,
}

impl QueueNames<'_> {
    fn add(&mut self, policy: &WholePolicy) {
        self.names.extend(policy.queues.iter().map(|queue| (QueueName::of(&queue.name), queue.name.clone())));
    }
}

impl Witness for QueueNames<'_> {
    fn entry(&mut self, entry: &Entry<'_>) {
        if let Input::Admin(Admin::Policy { plan, .. }) = entry.input
            && let Some(policy) = WholePolicy::decode(plan)
        {
            self.add(&policy);
        }
        self.next.entry(entry);
    }

    fn output(&mut self, entry: &Entry<'_>, output: &Output) {
        self.next.output(entry, output);
    }

    fn finished(&mut self, tenant: &Tenant) {
        tenant.policy().iter().for_each(|policy| self.add(policy));
        self.next.finished(tenant);
    }
}

/// Reads a stopped node's log into `sink`, before a witness of the replay.
///
/// # Errors
/// [`ReadError::Journal`], [`ReadError::Names`], [`ReadError::Empty`].
pub fn read_journal(path: &Path, zone: &Zone, sink: &mut impl Sink, witness: &mut dyn Witness) -> Result<ReadReport, ReadError> {
    let mut queues = QueueNames { names: BTreeMap::new(), next: witness };
    let replay = replay_dir_before(path, Keep::Contacts, &mut queues)?;
    let file = path.display().to_string();
    let mut report = ReadReport::default();
    for tenant in replay.tenants.values() {
        from_named_records(&tenant.contacts, &queues.names, &file, zone, &mut report, sink)?;
    }
    if report.rows == 0 {
        return Err(ReadError::Empty { file });
    }
    for hole in &replay.unreadable {
        *report.problems.entry(format!("unreadable: {hole}")).or_default() += 1;
    }
    Ok(report)
}

/// Contacts' records as contacts, by when they asked.
///
/// # Errors
/// [`ReadError::Names`].
pub fn from_records(
    records: &[ContactRecord],
    file: &str,
    zone: &Zone,
    report: &mut ReadReport,
    sink: &mut impl Sink,
) -> Result<(), ReadError> {
    from_named_records(records, &BTreeMap::new(), file, zone, report, sink)
}

/// What a queue is called when its name is unknown.
pub fn queue_by_number(queue: QueueName) -> String {
    format!("queue {:x}", queue.0)
}

/// As [`from_records`], with the names of the queues.
///
/// # Errors
/// [`ReadError::Names`].
pub fn from_named_records(
    records: &[ContactRecord],
    queues: &BTreeMap<QueueName, String>,
    file: &str,
    zone: &Zone,
    report: &mut ReadReport,
    sink: &mut impl Sink,
) -> Result<(), ReadError> {
    // Records come in the order of exits; days are fitted in the order of requests.
    let mut sorted: Vec<&ContactRecord> = records.iter().collect();
    sorted.sort_by_key(|record| (record.requested_at.unwrap_or(record.began_at), record.contact));
    for record in sorted {
        report.rows += 1;
        // A customer who never asks for an agent leaves in a menu or with a bot. These others were outbound or internal.
        let was_ours = record.offers > 0
            || matches!(record.exit, Exit::Served | Exit::CustomerLeft | Exit::AbandonedWaiting | Exit::NotConnected(_));
        if (record.requested_at.is_none() && was_ours) || matches!(record.exit, Exit::Cancelled(_)) {
            report.ignored += 1;
            continue;
        }
        let universal = |at: Timestamp| i64::try_from(at.0).unwrap_or(i64::MAX);
        let wall = match zone.wall(universal(record.requested_at.unwrap_or(record.began_at))) {
            Ok(wall) => wall,
            Err(why) => {
                match why {
                    NoMoment::Other => report.ignored += 1,
                    _ => report.note(doubled(file, report.rows), Limits::default()),
                }
                continue;
            }
        };
        let named = |source| ReadError::Names { file: file.to_owned(), line: report.rows, source };
        let queue = queues.get(&record.queue).cloned().unwrap_or_else(|| queue_by_number(record.queue));
        let class = sink.names().class(&queue).map_err(named)?;
        let local = |at: Timestamp| wall.shows(universal(at));
        let asked = record.requested_at.map_or_else(|| local(record.began_at), local);
        let waited_ms = |until: Timestamp| local(until).since(asked);
        let ended = match (record.requested_at, record.assigned_at, record.exit) {
            (None, ..) => Ended::BeforeAsking,
            (_, Some(assigned), _) => {
                let (from, until) = (local(assigned), local(record.ended_at));
                let whole = matches!(record.exit, Exit::Served | Exit::CustomerLeft) && record.segments <= 1 && until > from;
                Ended::Served { waited_ms: waited_ms(assigned), service: whole.then_some(Service { from, until }) }
            }
            (_, None, Exit::AbandonedWaiting) => Ended::Abandoned { waited_ms: waited_ms(record.ended_at) },
            (_, None, Exit::AbandonedWithBot) => Ended::BeforeAsking,
            // Not impatience: patience is longer than this.
            (_, None, _) => Ended::Served { waited_ms: waited_ms(record.ended_at), service: None },
        };
        let agent = match ended {
            Ended::Served { service: Some(_), .. } => Some(sink.names().agent(&format!("seat {}", record.seat.0)).map_err(named)?),
            _ => None,
        };
        let customer = (record.customer.0 != 0).then_some(record.customer.0);
        report.contacts += 1;
        sink.take(Observed { class, asked, ended, agent, customer, standing: Standing::Unknown });
    }
    Ok(())
}

fn doubled(file: &str, row: u64) -> Finding {
    Finding {
        file: file.to_owned(),
        line: row,
        field: "requested_at".to_owned(),
        problem: "doubled_hour".to_owned(),
        found: "a contact of an hour that the clock showed twice".to_owned(),
        expected: "one of an hour that it showed once".to_owned(),
        remedy: "say which of the two hours counts: --hour first or --hour second".to_owned(),
        used: false,
    }
}
