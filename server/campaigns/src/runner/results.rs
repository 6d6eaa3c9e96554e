//! A [`Batch`] of results: stores them in their rows, ends rows and campaigns, and only then lets the tenant forget the attempts.
//!
//! Every step may be repeated, so a new leader simply does it again.

use super::launch::hex;
use super::refusals::{EXCUSED_MAX, excuse, excused, note_bounce};
use super::tenant::{Tenant, number};
use crate::data::{Campaign, Data, State};
use crate::do_not_call::Source;
use crate::error::Result;
use crate::row::{self, Outcome, Row};
use crate::rules::Effective;
use crate::schedule::{Next, next};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_model::ReasonName;
use tidegate_model::campaign::{Attempt, AttemptResult, CampaignAct, pack_serials};
use tidegate_services::wall_ms;

/// A campaign and one of its rows.
pub(super) type RowKey = (u32, u32);

#[derive(Default)]
pub(super) struct Batch {
    pub(super) finished: Vec<Finished>,
    /// Rows that the rules may end, some with an attempt that their channel refused.
    pub(super) rows: BTreeMap<RowKey, Option<row::Attempt>>,
    /// Attempts, by their numbers, that turned out to be part of a run of refusals. Its last one is among the finished.
    pub(super) excused: Vec<(RowKey, u32)>,
    /// Campaigns for which [`needs_closing`] holds, with their rows that are in use.
    pub(super) closing: BTreeMap<u32, BTreeSet<u32>>,
}

pub(super) struct Finished {
    pub(super) attempt: Attempt,
    pub(super) detail: Option<String>,
    pub(super) is_in_outage: bool,
}

/// Whether a campaign's state, or its stop, has work for the store.
pub(super) fn needs_closing(tenant: &Tenant, campaign: &Campaign, rows_in_use: usize) -> bool {
    let pending = campaign.counts().pending as usize;
    match campaign.state {
        State::Running if campaign.paused_for.is_some() => true,
        State::Running => tenant.is_restored(campaign) || (pending + rows_in_use == 0 && !campaign.settings.is_continuous()),
        State::Stopped => pending > rows_in_use,
        _ => false,
    }
}

impl Batch {
    pub(super) fn is_empty(&self) -> bool {
        self.finished.is_empty() && self.rows.is_empty() && self.closing.is_empty()
    }

    /// Gives the rows that are free again.
    pub(super) async fn store(self, tenant: Tenant) -> Result<Vec<RowKey>> {
        let Self { finished, mut rows, excused, closing } = self;
        let codes = if finished.iter().all(|one| one.attempt.disposition.is_none()) { Vec::new() } else { codes(&tenant).await? };
        let mut serials = BTreeMap::<_, Vec<_>>::new();
        for one in &finished {
            let key = one.attempt.key;
            rows.insert((number(key.campaign), key.row), one.stored(&tenant, &codes));
            serials.entry(number(key.campaign)).or_default().push(key.serial);
        }
        let (freed, own) = (rows.keys().copied().collect(), tenant.clone());
        let change = move |data: &mut Data| {
            let mut rules = BTreeMap::new();
            for (key, attempt) in rows {
                let Ok(campaign) = data.campaign(key.0) else { continue };
                let rules = rules.entry(key.0).or_insert_with(|| campaign.rules());
                conclude(data, rules, key, attempt)?;
            }
            for ((id, row), attempt) in excused {
                excuse(data, id, row, attempt)?;
            }
            for (id, in_use) in closing {
                data.campaign_mut(id).into_iter().for_each(|campaign| close(&own, campaign, &in_use));
            }
            Ok(())
        };
        tenant.parts.store.change(tenant.id, change).await?;
        for (campaign, serials) in serials {
            tenant.change(campaign, CampaignAct::Settle { serials: &pack_serials(serials) }).await?;
        }
        let metrics = &tenant.process.metrics;
        for Finished { attempt, .. } in finished {
            metrics.answered.add(attempt.answered_at.is_some());
            metrics.abandoned.add(attempt.is_abandoned);
            metrics.failed.add(attempt.result == Some(AttemptResult::Failed));
            metrics.lost.add(attempt.result == Some(AttemptResult::Lost));
        }
        Ok(freed)
    }
}

impl Finished {
    /// None if nothing was dialled or sent.
    fn stored(&self, tenant: &Tenant, codes: &[String]) -> Option<row::Attempt> {
        let Attempt { key, seat, disposition, .. } = self.attempt;
        let result = match self.attempt.result? {
            AttemptResult::Cancelled => return None,
            AttemptResult::Failed if self.is_in_outage => Outcome::Unavailable,
            AttemptResult::Failed => Outcome::Failed,
            AttemptResult::Connected => Outcome::Connected,
            AttemptResult::Completed => Outcome::Completed,
            AttemptResult::Partial => Outcome::Partial,
            AttemptResult::Abandoned => Outcome::Abandoned,
            AttemptResult::Machine => Outcome::Machine,
            AttemptResult::MessageLeft => Outcome::MessageLeft,
            AttemptResult::Busy => Outcome::Busy,
            AttemptResult::NoAnswer => Outcome::NoAnswer,
            AttemptResult::Rejected => Outcome::Rejected,
            AttemptResult::Invalid => Outcome::Invalid,
            AttemptResult::OptedOut => Outcome::OptedOut,
            AttemptResult::Sent => Outcome::Sent,
            AttemptResult::Skipped => Outcome::Skipped,
            AttemptResult::Lost => Outcome::Lost,
        };
        let code = codes.iter().find(|code| ReasonName::of(code) == disposition).cloned();
        let abandoned = self.attempt.is_abandoned.then_some(match (result, seat.is_none()) {
            (Outcome::Abandoned, true) => "No agent was available before the time ran out or the customer hung up.",
            (Outcome::Abandoned, false) => "The agent's audio did not connect before the time ran out or the customer hung up.",
            (_, true) => "Counts as abandoned: no agent was available.",
            (_, false) => "Counts as abandoned: the agent's audio did not connect in time.",
        });
        Some(row::Attempt {
            number: key.attempt.into(),
            address: key.address,
            started_at: tenant.real_ms(self.attempt.began_at),
            ended_at: tenant.real_ms(self.attempt.changed_at),
            result,
            conversation: Some(hex(self.attempt.conversation)),
            agent: (!seat.is_none()).then_some(seat.0),
            disposition: (!disposition.is_none()).then(|| code.unwrap_or_else(|| format!("#{:016x}", disposition.0))),
            detail: self.detail.clone().or(abandoned.map(str::to_owned)),
        })
    }
}

/// The dispositions whose names are known: the log has only their hashes.
async fn codes(tenant: &Tenant) -> Result<Vec<String>> {
    let (desk, data) = (tenant.node().desk(tenant.id).await.unwrap_or_default(), tenant.data().await?);
    let offered = desk.queues.iter().flat_map(|queue| queue.wrap_up.iter().flatten()).chain(&desk.wrap_up);
    let retried = data.campaigns().filter(|campaign| campaign.counts().pending > 0);
    let retried = retried.flat_map(|campaign| campaign.rules().retry_dispositions_s.into_keys());
    Ok(offered.map(|code| code.code.clone()).chain(retried).collect())
}

/// Adds an attempt to a row, and ends the row unless the rules want another.
fn conclude(data: &mut Data, rules: &Effective, (id, number): RowKey, attempt: Option<row::Attempt>) -> Result<()> {
    let (Some(mut row), now) = (data.campaign(id)?.row(number).cloned(), wall_ms()) else { return Ok(()) };
    let is_same = |old: &row::Attempt, new: &row::Attempt| (old.number, &old.conversation) == (new.number, &new.conversation);
    if let Some(mut attempt) = attempt.filter(|new| !row.attempts.iter().any(|old| is_same(old, new))) {
        note_bounce(data, &row, &attempt)?;
        match (attempt.result, row.addresses.get(usize::from(attempt.address))) {
            (Outcome::Unavailable, _) if excused(&row) >= EXCUSED_MAX => attempt.result = Outcome::Failed,
            // The channel may have failed to reach the store during the call.
            (Outcome::OptedOut, Some(address)) if !data.is_listed(address) => _ = data.list(address, Source::OptOut, now)?,
            _ => {}
        }
        row.attempts.push(attempt);
    }
    if row.is_pending() {
        match next(rules, &row, now, data) {
            Next::Finish(result) => row.finish(result, now),
            Next::Attempt { at, .. } if !row.attempts.is_empty() => row.not_before = at,
            Next::Attempt { .. } => {}
        }
    }
    data.campaign_mut(id)?.update(number, |stored| *stored = row);
    Ok(())
}

fn close(tenant: &Tenant, campaign: &mut Campaign, in_use: &BTreeSet<u32>) {
    let now = wall_ms();
    // The rest is left to the next turn, which knows the rows in use.
    if campaign.state == State::Running && campaign.paused_for.take().is_some() {
        return;
    }
    if tenant.is_restored(campaign) {
        // The restored log may be shorter than the one that the triggers had read.
        (campaign.state, campaign.events_after) = (State::Paused, campaign.events_after.min(tenant.node().newest_event(tenant.id)));
    } else if campaign.state == State::Stopped {
        let is_left = |row: &&Row| row.is_pending() && !in_use.contains(&row.number);
        let left: Vec<_> = campaign.rows().filter(is_left).map(|row| row.number).collect();
        left.into_iter().for_each(|number| campaign.update(number, |row| row.finish(Outcome::Cancelled, now)));
    } else if !campaign.settings.is_continuous() {
        campaign.finish(now);
    }
}
