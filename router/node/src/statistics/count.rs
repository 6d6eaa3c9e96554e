//! The counts of one tenant: data, and how a record changes it.
//!
//! Service level is kept for the last hour of log time, in buckets of a minute: what a floor can still act on. Exits and codes
//! count from the start. A queue whose target changed begins its level anew: counts against two targets are no level. It
//! refuses to know where records come from.

use super::earlier::Earlier;
use super::fair::{AgentTally, ClassTally, ClassWaits, Turn};
use super::recent::Recent;
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_core::tenant::SeatView;
use tidegate_model::fair::Fairness;
use tidegate_model::hours::{CLOSED, QUEUE_FULL};
use tidegate_model::ids::SeatId;
use tidegate_model::level::LevelCounts;
use tidegate_model::name::{ClassName, QueueName, ReasonName};
use tidegate_model::output::Gravity;
use tidegate_model::policy::{Desk, Target};
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::time::{Millis, Timestamp};

/// How far back a service level looks, in log time.
pub const WINDOW: Millis = Millis(60 * 60_000);
/// Queues of a tenant that are counted at most; contacts of further ones are counted under none.
pub const QUEUES_MAX: usize = 1_024;
/// Codes of wrap-ups that are counted at most; further ones are counted under none.
pub const CODES_MAX: usize = 1_024;
/// Agents of a tenant whose time is measured at most.
pub const AGENTS_MAX: usize = 200_000;
/// Customer classes of a tenant whose waits are kept at most.
pub const CLASSES_MAX: usize = 64;
/// Rules of a review whose findings are counted at most; further ones are counted under none.
pub const RULES_MAX: usize = 1_024;
/// Why contacts are refused: outside opening hours, by a full queue, by a rule of the policy.
pub const REFUSALS: [&str; 3] = ["closed", "queue_full", "rule"];
const BUCKET: Millis = Millis(60_000);
const BUCKETS: usize = (WINDOW.0 / BUCKET.0) as usize;

/// The place of a refusal in [`REFUSALS`].
pub(super) fn refusal_of(exit: Exit) -> Option<usize> {
    match exit {
        Exit::Refused(CLOSED) => Some(0),
        Exit::Refused(QUEUE_FULL) => Some(1),
        Exit::Refused(_) => Some(2),
        _ => None,
    }
}

/// What is counted of one queue.
#[derive(Clone, Debug)]
pub struct QueueTally {
    /// Contacts that an agent had to the end, or until the customer left.
    pub served: u64,
    /// Contacts whose customer left waiting.
    pub abandoned: u64,
    /// What its level is measured against.
    pub target: Target,
    level: [(u64, LevelCounts); BUCKETS],
}

impl QueueTally {
    fn new(target: Target) -> Self {
        Self { served: 0, abandoned: 0, target, level: [(0, LevelCounts::default()); BUCKETS] }
    }

    /// Service level of the contacts that left within [`WINDOW`] before `now`.
    pub fn level(&self, now: Timestamp) -> LevelCounts {
        let newest = now.0 / BUCKET.0;
        let mut sum = LevelCounts::default();
        for (minute, counts) in &self.level {
            if *minute <= newest && minute + (BUCKETS as u64) > newest {
                sum.add(*counts);
            }
        }
        sum
    }

    fn take(&mut self, record: &ContactRecord, within: Millis) {
        let minute = record.ended_at.0 / BUCKET.0;
        let bucket = &mut self.level[(minute % BUCKETS as u64) as usize];
        if bucket.0 < minute {
            *bucket = (minute, LevelCounts::default());
        }
        if bucket.0 == minute {
            bucket.1.take(record.exit, record.waited(), within);
        }
    }
}

/// What a rule of the review found in running conversations.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Findings {
    /// How bad the newest one is.
    pub gravity: Gravity,
    /// How many there are.
    pub count: u64,
    /// Log time of the newest one.
    pub last: Timestamp,
}

/// The acceptable waits of e-mail, and the accounts that they apply to.
#[derive(Debug, Default)]
pub(crate) struct MailTargets {
    pub(crate) within: std::collections::BTreeMap<QueueName, Millis>,
    pub(crate) accounts: Vec<tidegate_model::AccountId>,
}

/// What is counted of one tenant.
#[derive(Debug, Default)]
pub struct Tally {
    desk: Arc<Desk>,
    targets: HashMap<QueueName, Target>,
    pub(super) mail: MailTargets,
    seen_accounts: std::collections::HashSet<tidegate_model::AccountId>,
    /// The conversations of open tickets.
    pub(super) tickets: std::collections::HashSet<tidegate_model::ConversationId>,
    queues: HashMap<QueueName, QueueTally>,
    codes: HashMap<ReasonName, u64>,
    since: Option<Timestamp>,
    agents: HashMap<SeatId, AgentTally>,
    agents_since: Option<Timestamp>,
    classes: HashMap<ClassName, ClassTally>,
    findings: HashMap<ReasonName, Findings>,
    rules: HashMap<ReasonName, String>,
    /// In the order of [`REFUSALS`].
    refused: [u64; REFUSALS.len()],
    pub(super) recent: Recent,
    earlier: Earlier,
}

impl Evenness {
    /// Two tenants together: the less even one, and the longer gap.
    pub fn with(self, other: &Self) -> Self {
        let least = [self.jain_ppm, other.jain_ppm].into_iter().flatten().min();
        Self { agents: self.agents + other.agents, jain_ppm: least, idle_gap: self.idle_gap.max(other.idle_gap) }
    }
}

/// How evenly equal agents were busy over the last hour, and over what there is of it in the first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Evenness {
    /// Agents who could be compared with an equal one.
    pub agents: u64,
    /// Jain's index of the least even supply class, in parts of a million.
    pub jain_ppm: Option<u64>,
    /// The longest time that one of them stood free without a contact.
    pub idle_gap: Millis,
}

impl Tally {
    /// Counts against the targets of this table from now on.
    pub(crate) fn aim(&mut self, desk: Arc<Desk>) {
        self.targets = desk.queues.iter().map(|queue| (QueueName::of(&queue.name), queue.target)).collect();
        for (name, queue) in &mut self.queues {
            let target = self.targets.get(name).copied().unwrap_or_default();
            if target != queue.target {
                (queue.target, queue.level) = (target, QueueTally::new(target).level);
            }
        }
        self.desk = desk;
    }

    /// Whether an account is new, and its kind decides which target applies.
    pub(super) fn note_account(&mut self, account: tidegate_model::AccountId) -> bool {
        !self.mail.within.is_empty() && self.seen_accounts.insert(account)
    }

    /// A contact left. An outbound one counts for no queue.
    pub(crate) fn left(&mut self, record: &ContactRecord) {
        self.since.get_or_insert(record.ended_at);
        let was_outbound = self.recent.was_outbound(record);
        self.recent.left(record);
        if was_outbound {
            return;
        }
        refusal_of(record.exit).into_iter().for_each(|place| self.refused[place] += 1);
        // A ticket has a deadline instead of a wait.
        let is_ticket = self.tickets.remove(&record.conversation);
        let queue = self.measure(&ContactRecord { requested_at: record.requested_at.filter(|_| !is_ticket), ..*record });
        queue.served += u64::from(record.exit.was_served());
        queue.abandoned += u64::from(record.exit == Exit::AbandonedWaiting);
    }

    /// Takes over what the history counted before this process started.
    pub(crate) fn restore(&mut self, mut earlier: Earlier) {
        for record in std::mem::take(&mut earlier.last_hour) {
            self.measure(&record);
        }
        self.earlier = earlier;
    }

    /// What was counted before this process started.
    pub fn earlier(&self) -> &Earlier {
        &self.earlier
    }

    /// Adds a contact to the last hour's service level and waits.
    fn measure(&mut self, record: &ContactRecord) -> &mut QueueTally {
        let full = self.queues.len() >= QUEUES_MAX && !self.queues.contains_key(&record.queue);
        let name = if full && !self.retire_queue(record.ended_at) { QueueName::NONE } else { record.queue };
        let target = self.targets.get(&name).copied().unwrap_or_default();
        if self.classes.len() >= CLASSES_MAX && !self.classes.contains_key(&record.class) {
            self.classes.retain(|_, class| class.is_recent(record.ended_at));
        }
        if let Some(waited) = record.waited()
            && (self.classes.len() < CLASSES_MAX || self.classes.contains_key(&record.class))
        {
            self.classes.entry(record.class).or_default().take(waited, record.ended_at);
        }
        // The record does not say when an e-mail had its reply, which its own target is about.
        let is_mail = self.mail.within.contains_key(&name) && self.mail.accounts.contains(&record.account);
        let queue = self.queues.entry(name).or_insert_with(|| QueueTally::new(target));
        if !is_mail {
            queue.take(record, target.within);
        }
        queue
    }

    /// Makes room by counting a queue without a contact in the window under no name. Whether there was one.
    fn retire_queue(&mut self, now: Timestamp) -> bool {
        let quiet = self.queues.iter().find(|(name, queue)| !name.is_none() && queue.level(now).offered == 0);
        let Some(retired) = quiet.map(|(name, _)| *name).and_then(|name| self.queues.remove(&name)) else { return false };
        let rest = self.queues.entry(QueueName::NONE).or_insert_with(|| QueueTally::new(Target::default()));
        rest.served += retired.served;
        rest.abandoned += retired.abandoned;
        true
    }

    /// Makes room for a code that the policy lists, by counting one that it does not list under no name. Whether it did.
    fn retire_code_for(&mut self, code: ReasonName) -> bool {
        let own = self.desk.queues.iter().filter_map(|queue| queue.wrap_up.as_ref()).flatten();
        let listed: std::collections::HashSet<_> = own.chain(&self.desk.wrap_up).map(|code| ReasonName::of(&code.code)).collect();
        let unlisted = self.codes.keys().find(|other| listed.contains(&code) && !other.is_none() && !listed.contains(other));
        let Some(count) = unlisted.copied().and_then(|other| self.codes.remove(&other)) else { return false };
        *self.codes.entry(ReasonName::NONE).or_default() += count;
        true
    }

    /// An agent came, went, took a contact or was done with one.
    pub(super) fn turned(&mut self, seat: SeatId, turn: Turn, now: Timestamp) {
        if self.agents.len() < AGENTS_MAX || self.agents.contains_key(&seat) {
            self.agents_since.get_or_insert(now);
            self.agents.entry(seat).or_insert_with(|| AgentTally::new(now)).turn(turn, now);
        }
    }

    /// Fairness among equal agents: those of one supply class.
    pub fn evenness(&mut self, seats: &[SeatView], now: Timestamp) -> Evenness {
        let window = self.agents_since.map_or(WINDOW, |since| now.since(since).min(WINDOW));
        let mut classes = HashMap::<u32, Fairness>::new();
        for (seat, class) in seats.iter().filter_map(|seat| Some((seat.seat, seat.class?))) {
            if let Some(agent) = self.agents.get_mut(&seat) {
                classes.entry(class).or_default().take(&agent.worked(now), window);
            }
        }
        let mut all = Evenness::default();
        for fairness in classes.values() {
            let Some(jain) = fairness.jain_ppm() else { continue };
            all.agents += fairness.agents;
            all.jain_ppm = Some(all.jain_ppm.map_or(jain, |least| least.min(jain)));
            all.idle_gap = all.idle_gap.max(fairness.idle_gap);
        }
        all
    }

    /// Waits by customer class over the last hour.
    pub fn waits(&self, now: Timestamp) -> impl Iterator<Item = (ClassName, ClassWaits)> {
        self.classes.iter().filter_map(move |(class, tally)| Some((*class, tally.waits(now)?)))
    }

    /// An agent ended a wrap-up with a code.
    pub(crate) fn wrapped_up(&mut self, code: ReasonName) {
        let full = self.codes.len() >= CODES_MAX && !self.codes.contains_key(&code) && !self.retire_code_for(code);
        *self.codes.entry(if full { ReasonName::NONE } else { code }).or_default() += 1;
    }

    /// The review found something wrong.
    pub(crate) fn flagged(&mut self, rule: ReasonName, gravity: Gravity, at: Timestamp) {
        let full = self.findings.len() >= RULES_MAX && !self.findings.contains_key(&rule);
        let findings =
            self.findings.entry(if full { ReasonName::NONE } else { rule }).or_insert(Findings { gravity, count: 0, last: at });
        *findings = Findings { gravity, count: findings.count + 1, last: at };
    }

    /// Learns what the rules of the review are called. Those of before keep their names: alerts tell of them.
    pub(crate) fn name_rules(&mut self, names: impl IntoIterator<Item = String>) {
        self.rules.extend(names.into_iter().map(|name| (ReasonName::of(&name), name)));
    }

    /// What the rules of the review are called.
    pub fn rules(&self) -> impl Iterator<Item = &String> {
        self.rules.values()
    }

    /// What was found, by rule and its name.
    pub fn findings(&self) -> impl Iterator<Item = (Option<&str>, Findings)> {
        self.findings.iter().map(|(rule, findings)| (self.rules.get(rule).map(String::as_str), *findings))
    }

    /// As [`Self::findings`], with those from before this process started.
    pub fn all_findings(&self) -> impl Iterator<Item = (Option<&str>, Findings)> {
        let mut all = self.earlier.findings.clone();
        for (rule, found) in &self.findings {
            all.insert(*rule, Findings { count: found.count + all.get(rule).map_or(0, |earlier| earlier.count), ..*found });
        }
        all.into_iter().map(|(rule, findings)| (self.rules.get(&rule).map(String::as_str), findings))
    }

    /// The counts of a queue, if any contact of it has left.
    pub fn queue(&self, name: QueueName) -> Option<&QueueTally> {
        self.queues.get(&name)
    }

    /// Refused contacts, in the order of [`REFUSALS`].
    pub fn refused(&self) -> [u64; REFUSALS.len()] {
        self.refused
    }

    /// The target of a queue.
    pub fn target(&self, name: QueueName) -> Target {
        self.targets.get(&name).copied().unwrap_or_default()
    }

    /// Codes and how often each was chosen.
    pub fn codes(&self) -> impl Iterator<Item = (ReasonName, u64)> {
        self.codes.iter().map(|(code, count)| (*code, *count))
    }

    /// The last hour's waits and handle times.
    pub fn recent(&self) -> &Recent {
        &self.recent
    }

    /// The table that is shown from.
    pub fn desk(&self) -> &Desk {
        &self.desk
    }

    /// When the first contact left that is counted here.
    pub fn since(&self) -> Option<Timestamp> {
        self.since
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::ids::{AccountId, ContactId, ConversationId, CustomerId, SeatId};
    use tidegate_model::name::ClassName;
    use tidegate_model::policy::DeskQueue;

    const SALES: QueueName = QueueName::of("sales");

    fn record(asked: u64, waited: u64, exit: Exit) -> ContactRecord {
        let assigned = exit.was_served().then_some(Timestamp(asked + waited));
        ContactRecord {
            contact: ContactId(1),
            conversation: ConversationId(1),
            account: AccountId(1),
            customer: CustomerId::NONE,
            queue: SALES,
            class: ClassName::NONE,
            began_at: Timestamp(asked),
            requested_at: Some(Timestamp(asked)),
            offered_at: assigned,
            assigned_at: assigned,
            ended_at: Timestamp(asked + waited),
            exit,
            seat: SeatId::NONE,
            offers: 1,
            segments: 1,
        }
    }

    fn desk(seconds: u64) -> Arc<Desk> {
        let target = Target { within: Millis(seconds * 1_000), percent: 90 };
        let queue =
            DeskQueue { name: "sales".into(), en: "Sales".into(), zh: "销售".into(), transfer: true, wrap_up: None, target };
        Arc::new(Desk { queues: vec![queue], ..Desk::default() })
    }

    #[test]
    fn a_level_counts_at_its_target_and_forgets_after_an_hour() {
        let mut tally = Tally::default();
        tally.aim(desk(20));
        let start = 10 * WINDOW.0;
        tally.left(&record(start, 20_000, Exit::Served));
        tally.left(&record(start, 20_001, Exit::Served));
        tally.left(&record(start, 5_000, Exit::AbandonedWaiting));
        let at = |tally: &Tally, after: u64| tally.queue(SALES).expect("counted").level(Timestamp(start + after));
        let expected = LevelCounts { offered: 3, served: 2, served_within: 1, left_within: 2 };
        assert_eq!(at(&tally, 59 * 60_000), expected);
        assert_eq!(at(&tally, 60 * 60_000), LevelCounts::default(), "an hour later");
        let queue = tally.queue(SALES).expect("counted");
        assert_eq!((queue.served, queue.abandoned, tally.since()), (2, 1, Some(Timestamp(start + 20_000))));
        // The bucket of the same minute of the next hour is another one.
        tally.left(&record(start + WINDOW.0, 1_000, Exit::Served));
        assert_eq!(at(&tally, WINDOW.0).offered, 1);
    }

    #[test]
    fn another_target_begins_the_level_anew_and_keeps_the_rest() {
        let mut tally = Tally::default();
        tally.aim(desk(20));
        tally.left(&record(0, 30_000, Exit::Served));
        tally.aim(desk(20));
        assert_eq!(tally.queue(SALES).map(|queue| queue.level(Timestamp(60_000)).offered), Some(1), "the same target");
        tally.aim(desk(60));
        let queue = tally.queue(SALES).expect("counted");
        assert_eq!(
            (queue.level(Timestamp(60_000)), queue.served, queue.target.within),
            (LevelCounts::default(), 1, Millis(60_000))
        );
        tally.left(&record(60_000, 30_000, Exit::Served));
        assert_eq!(tally.queue(SALES).map(|queue| queue.level(Timestamp(90_000)).served_within), Some(1));
    }

    #[test]
    fn full_tables_make_room_for_names_in_use() {
        let mut tally = Tally::default();
        let mut old = record(0, 1, Exit::Served);
        for n in 1..=QUEUES_MAX.max(CODES_MAX) as u64 {
            (old.queue, old.class) = (QueueName(n), ClassName(n));
            tally.left(&old);
            tally.wrapped_up(ReasonName(n));
        }
        let (new, solved) = (record(3 * WINDOW.0, 1, Exit::Served), ReasonName::of("solved"));
        tally.left(&new);
        tally.wrapped_up(solved);
        assert_eq!([SALES, QueueName::NONE].map(|name| tally.queue(name).map(|queue| queue.served)), [Some(1); 2]);
        assert_eq!(tally.waits(new.ended_at).map(|(class, _)| class).collect::<Vec<_>>(), [new.class]);
        assert_eq!([solved, ReasonName::NONE].map(|code| tally.codes.get(&code).copied()), [Some(1); 2]);
    }

    #[test]
    fn a_full_table_counts_the_rest_under_no_name() {
        let mut tally = Tally::default();
        for code in 0..CODES_MAX as u64 + 10 {
            tally.wrapped_up(ReasonName(code + 1));
        }
        assert_eq!(
            (tally.codes().count(), tally.codes().find(|(code, _)| code.is_none())),
            (CODES_MAX + 1, Some((ReasonName::NONE, 10)))
        );
        let mut contact = record(0, 1, Exit::Served);
        for queue in 0..QUEUES_MAX as u64 + 10 {
            contact.queue = QueueName(queue + 1);
            tally.left(&contact);
        }
        assert_eq!((tally.queues.len(), tally.queue(QueueName::NONE).map(|queue| queue.served)), (QUEUES_MAX + 1, Some(10)));
    }
}
