//! Tells signed-out agents by e-mail of assignments, mentions and overdue replies, once for each.
//!
//! A job compares what waits for an agent with what they were [`Told`]. The message has counts and a link, and nothing of a customer.

use super::{mentions, port};
use crate::http::Api;
use crate::http::errors::to_problem;
use crate::http::reply_limits::ReplyLimits;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use tidegate_core::Tenant;
use tidegate_core::tenant::ContactState;
use tidegate_feature::kinds;
use tidegate_history::OpeningHours;
use tidegate_http::Problem;
use tidegate_model::output::Presence;
use tidegate_model::{Millis, SeatId, TenantId, Timestamp};
use tidegate_people::{Language, NewWork, User};
use tidegate_store::documents::Document;

const CHECK_EVERY: Duration = Duration::from_secs(5);
/// Between two messages to one agent, and between two attempts at one.
const PAUSE: Millis = Millis(600_000);
/// An agent's newest contacts that are looked at.
const CONTACTS_MAX: usize = 100;

/// Something that waits for an agent. A contact is news again with each new wait for a reply.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Matter {
    Assigned { contact: u64, since_ms: Option<u64> },
    Overdue { contact: u64, since_ms: u64 },
    Mention { at_ms: u64 },
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Told {
    /// Only those that still wait.
    matters: BTreeSet<Matter>,
    attempted_at_ms: Option<u64>,
}

impl Told {
    /// What to send now, if anything.
    fn news(&self, matters: &BTreeSet<Matter>, now: Timestamp) -> Option<NewWork> {
        let mut work = NewWork::default();
        for matter in matters.difference(&self.matters) {
            match matter {
                Matter::Assigned { .. } => work.assigned += 1,
                Matter::Overdue { .. } => work.overdue += 1,
                Matter::Mention { .. } => work.mentions += 1,
            }
        }
        let has_paused = self.attempted_at_ms.is_none_or(|at_ms| now.since(Timestamp(at_ms)) >= PAUSE);
        (has_paused && !matters.is_subset(&self.matters)).then_some(work)
    }
}

impl Document for Told {
    const KIND: u8 = kinds::AGENT_NOTICES.number;
    const COUNT_MAX: usize = 1_000_000;
}

pub(in crate::http) async fn run(api: Api) {
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
        for tenant in api.people().tenants_with_mailbox() {
            if let Err(problem) = check(&api, tenant).await {
                tracing::debug!(tenant = tenant.0, ?problem, "absent agents are checked again later");
            }
        }
    }
}

async fn check(api: &Api, tenant: TenantId) -> Result<(), Problem> {
    let node = api.node(tenant);
    if node.cluster().is_some_and(|cluster| !cluster.leads()) {
        return Ok(());
    }
    let Some(extras) = node.policy_extras(tenant).await.filter(|extras| extras.mail.notifies_absent_agents) else { return Ok(()) };
    let language = if extras.mail.is_chinese { Language::Chinese } else { Language::English };
    let limits = ReplyLimits::read(api, tenant).await?;
    let look = node.query(tenant, |machine| (machine.seats(), machine.policy().map(OpeningHours::of).unwrap_or_default()));
    let (seats, hours) = look.await.map_err(port)?;
    for (user, seat) in api.people().agents_with_address(tenant).await.map_err(to_problem)? {
        let is_absent = seats.iter().any(|view| view.seat == seat && view.presence == Presence::SignedOut);
        let told = api.workplace()?.documents.get::<Told>(tenant, &seat.0.to_string()).unwrap_or_default();
        if is_absent || !told.matters.is_empty() {
            let matters = matters_of(api, tenant, seat, &limits, &hours).await?;
            let recipient = is_absent.then_some((&user, language));
            let next = tell(api, tenant, recipient, &told, matters).await;
            if next != told {
                api.people().write_document(tenant, &seat.0.to_string(), |_| Ok(Some(next))).await.map_err(to_problem)?;
            }
        }
    }
    Ok(())
}

async fn matters_of(
    api: &Api,
    tenant: TenantId,
    seat: SeatId,
    limits: &ReplyLimits,
    hours: &OpeningHours,
) -> Result<BTreeSet<Matter>, Problem> {
    let cell = api.node(tenant).cell();
    let kept = api.node(tenant).query(tenant, move |machine: &Tenant| machine.assigned_to(seat)).await.map_err(port)?;
    let mut waiting: Vec<_> =
        kept.into_iter().filter(|status| !matches!(status.state(), ContactState::Pending | ContactState::Snoozed)).collect();
    waiting.sort_unstable_by_key(|status| std::cmp::Reverse(status.contact()));
    let mut matters: BTreeSet<_> = mentions::unread(api, tenant, seat).await?.map(|at_ms| Matter::Mention { at_ms }).collect();
    for status in waiting.into_iter().take(CONTACTS_MAX) {
        let contact = status.contact().0;
        let since = status.unanswered_since().filter(|_| status.is_answer_owed());
        matters.insert(Matter::Assigned { contact, since_ms: since.map(|since| since.0) });
        let is_overdue = |since: &Timestamp| {
            let now = cell.real_time();
            let period = now.before(cell.log_time().since(*since))..now;
            hours.measure(status.queue(), [&period])[1] >= limits.of(status.queue(), status.account())
        };
        matters.extend(since.filter(is_overdue).map(|since| Matter::Overdue { contact, since_ms: since.0 }));
    }
    Ok(matters)
}

/// Mails what is new, if there is a recipient. Returns what they have been told by then.
async fn tell(api: &Api, tenant: TenantId, recipient: Option<(&User, Language)>, told: &Told, matters: BTreeSet<Matter>) -> Told {
    let now = api.node(tenant).cell().log_time();
    let still_waiting = Told { matters: &told.matters & &matters, ..*told };
    let Some(((user, language), work)) = recipient.zip(told.news(&matters, now)) else { return still_waiting };
    let attempted_at_ms = Some(now.0);
    match api.people().mail_new_work(tenant, user, work, language).await {
        Ok(()) => Told { matters, attempted_at_ms },
        Err(cause) => {
            tracing::warn!(tenant = tenant.0, %cause, "an absent agent was not told of new work");
            Told { attempted_at_ms, ..still_waiting }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_matter_is_news_once_and_not_before_the_pause_is_over() {
        let assigned = Matter::Assigned { contact: 1, since_ms: Some(5) };
        let told = Told { matters: [assigned].into(), attempted_at_ms: Some(0) };
        let news = |matters: &[Matter], now| {
            told.news(&matters.iter().copied().collect(), Timestamp(now)).map(|work| [work.assigned, work.overdue, work.mentions])
        };
        let more = [assigned, Matter::Overdue { contact: 1, since_ms: 5 }, Matter::Mention { at_ms: 7 }];
        assert_eq!([news(&[assigned], PAUSE.0), news(&more, PAUSE.0 - 1)], [None, None]);
        assert_eq!(news(&more, PAUSE.0), Some([0, 1, 1]));
        assert_eq!(news(&[Matter::Assigned { contact: 1, since_ms: Some(9) }], PAUSE.0), Some([1, 0, 0]));
    }
}
