//! A row as the API shows it. It is apart from the stored [`Row`], whose fields cannot change.

use super::row::{Attempt, Consent, Outcome, Row, Status};
use serde::Serialize;
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// A row of a campaign.
#[derive(Serialize, ToSchema)]
#[schema(as = CampaignRow)]
pub(crate) struct RowView {
    /// From 1, in the order of adding.
    number: u32,
    status: Status,
    result: Option<Outcome>,
    key: Option<String>,
    customer: Option<String>,
    addresses: Vec<String>,
    attributes: BTreeMap<String, String>,
    zone: Option<String>,
    consent: Option<Consent>,
    /// The conversation whose end made a trigger add it.
    source_conversation: Option<String>,
    added_at_ms: u64,
    ended_at_ms: Option<u64>,
    not_before_ms: u64,
    /// Those that have ended.
    attempts: Vec<AttemptView>,
    /// Survey answers by question.
    answers: BTreeMap<String, String>,
}

/// One call or message that has ended.
#[derive(Serialize, ToSchema)]
#[schema(as = CampaignAttempt)]
struct AttemptView {
    number: u32,
    /// Which of the row's addresses, from 0.
    address: u8,
    started_at_ms: u64,
    ended_at_ms: u64,
    result: Outcome,
    /// 32 hexadecimal digits.
    conversation: Option<String>,
    /// The agent's seat.
    agent: Option<u64>,
    disposition: Option<String>,
    detail: Option<String>,
}

impl From<&Row> for RowView {
    fn from(row: &Row) -> Self {
        let row = row.clone();
        Self {
            number: row.number,
            status: row.status,
            result: row.result,
            key: row.key,
            customer: row.customer,
            addresses: row.addresses,
            attributes: row.attributes,
            zone: row.zone,
            consent: row.consent,
            source_conversation: row.source_conversation,
            added_at_ms: row.added_at,
            ended_at_ms: row.ended_at,
            not_before_ms: row.not_before,
            attempts: row.attempts.into_iter().map(AttemptView::from).collect(),
            answers: row.answers,
        }
    }
}

impl From<Attempt> for AttemptView {
    fn from(attempt: Attempt) -> Self {
        Self {
            number: attempt.number,
            address: attempt.address,
            started_at_ms: attempt.started_at,
            ended_at_ms: attempt.ended_at,
            result: attempt.result,
            conversation: attempt.conversation,
            agent: attempt.agent,
            disposition: attempt.disposition,
            detail: attempt.detail,
        }
    }
}
