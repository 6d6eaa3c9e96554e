//! What is kept of practice: for each agent and exercise, the number of attempts, the best score and the whole latest attempt.

use super::attempt::{PracticeScore, PracticeState};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use tidegate_feature::kinds;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::documents::{Document, Documents};
use tidegate_store::replicated::BODY_BYTES_MAX;
use utoipa::ToSchema;

/// A tenant's results. The oldest make room for new ones.
pub(super) const RESULTS_MAX: usize = 5_000;

/// How one agent has done in one exercise.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
pub(super) struct PracticeSummary {
    pub(super) id: String,
    /// Decimal.
    pub(super) seat: String,
    /// The agent's name at the latest attempt.
    pub(super) agent: String,
    /// The exercise's id.
    pub(super) exercise: String,
    pub(super) title: String,
    /// Finished ones.
    pub(super) attempts: u32,
    pub(super) best_points: u32,
    pub(super) latest: PracticeScore,
    pub(super) finished_ms: u64,
}

/// A summary with its latest attempt.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
pub(super) struct PracticeResult {
    pub(super) summary: PracticeSummary,
    /// The attempt's id.
    pub(super) attempt: String,
    pub(super) state: PracticeState,
    /// Whether messages or checks were left out, because the attempt was too large to store.
    pub(super) truncated: bool,
}

impl Document for PracticeResult {
    const KIND: u8 = kinds::PRACTICE_RESULT.number;
    /// With room for attempts that finish at the same time.
    const COUNT_MAX: usize = RESULTS_MAX + 100;
}

/// Reads a [`PracticeResult`] without its conversation.
#[derive(Serialize, Deserialize)]
struct SummaryOnly {
    summary: PracticeSummary,
}

impl Document for SummaryOnly {
    const KIND: u8 = PracticeResult::KIND;
    const COUNT_MAX: usize = PracticeResult::COUNT_MAX;
}

/// `removals` keeps an agent's results from their successor on the seat.
pub(super) fn id(seat: SeatId, removals: u32, exercise: &str) -> String {
    blake3::hash(format!("{}/{removals}/{exercise}", seat.0).as_bytes()).to_hex().as_str()[..32].to_owned()
}

pub(super) fn summary(documents: &Documents, tenant: TenantId, id: &str) -> Option<PracticeSummary> {
    documents.get::<SummaryOnly>(tenant, id).map(|one| one.summary)
}

/// Newest first. Blocking.
pub(super) fn summaries(documents: &Documents, tenant: TenantId) -> Vec<PracticeSummary> {
    let mut all: Vec<_> = documents.list::<SummaryOnly>(tenant).into_iter().map(|one| one.summary).collect();
    all.sort_by_key(|one| Reverse(one.finished_ms));
    all
}

/// The results that must go so that there are at most `max` with this one. Blocking.
pub(super) fn displaced_by(documents: &Documents, tenant: TenantId, id: &str, max: usize) -> Vec<String> {
    if documents.count::<PracticeResult>(tenant) < max || summary(documents, tenant, id).is_some() {
        return Vec::new();
    }
    summaries(documents, tenant).into_iter().skip(max - 1).map(|one| one.id).collect()
}

impl PracticeResult {
    /// What is stored when this attempt follows `before`.
    pub(super) fn after(mut self, before: Option<Self>) -> Self {
        if let Some(before) = before {
            self.summary.attempts = before.summary.attempts.saturating_add(u32::from(before.attempt != self.attempt));
            self.summary.best_points = self.summary.best_points.max(before.summary.best_points);
        }
        // The summary alone always fits. Failed checks come first, so they go last.
        while serde_json::to_vec(&self).is_ok_and(|bytes| bytes.len() > BODY_BYTES_MAX) {
            let PracticeState { lines, checks, .. } = &mut self.state;
            if lines.is_empty() {
                checks.truncate(checks.len() * 3 / 4);
            }
            lines.truncate(lines.len() * 3 / 4);
            self.truncated = true;
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_store::documents::DocumentError;

    #[test]
    fn the_oldest_results_make_room_within_their_own_tenant() {
        let dir = tempfile::tempdir().expect("a directory");
        let documents = Documents::open(dir.path(), || 1).expect("opened");
        for (id, finished_ms) in [("b", 2), ("a", 1), ("c", 3)] {
            let summary = PracticeSummary { id: id.to_owned(), finished_ms, ..PracticeSummary::default() };
            let result = PracticeResult { summary, ..PracticeResult::default() };
            documents.update(TenantId(1), id, |_| Ok::<_, DocumentError>(Some(result))).expect("written");
        }
        for (tenant, id, max, displaced) in [(1, "d", 4, ""), (1, "d", 3, "a"), (1, "d", 2, "ba"), (1, "a", 3, ""), (2, "d", 3, "")]
        {
            assert_eq!(displaced_by(&documents, TenantId(tenant), id, max).concat(), displaced, "{tenant} {id} {max}");
        }
    }
}
