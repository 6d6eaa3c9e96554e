//! An [`Attempt`] is all that a trainee has done in an exercise so far. A [`PracticeState`] is what follows from it.

use crate::http::json::Fields;
use crate::http::shape;
use serde::{Deserialize, Serialize};
use tidegate_http::Problem;
use tidegate_model::limits::{BODY_BYTES_MAX, NAME_BYTES_MAX};
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

/// The customer leaves after this many messages of the trainee.
pub const TURNS_MAX: usize = 40;
const DURATION_MS_MAX: u32 = 86_400_000;
const REVISION_BYTES_MAX: usize = 128;

/// What a trainee has done. Times count from accepting the offer.
#[derive(Debug, Default)]
pub struct Attempt {
    /// Chosen by the client, so that a repeated request counts once.
    pub id: String,
    /// That of the exercise when the attempt began.
    pub revision: Option<String>,
    /// The trainee's messages, each with its time in milliseconds.
    pub turns: Vec<(u64, String)>,
    /// The present, or when the conversation ended.
    pub now_ms: u64,
    /// Whether the wrap-up is over, so that a score is due.
    pub is_finished: bool,
    /// Empty if none was chosen.
    pub disposition: String,
}

/// A practice conversation and its review.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct PracticeState {
    /// The messages, numbered from 1.
    pub lines: Vec<PracticeLine>,
    /// The rules that were broken so far. With a score, every check that applied.
    pub checks: Vec<PracticeCheck>,
    /// A sentence that helps a trainee who is stuck.
    pub hint: Option<String>,
    /// Whether the customer's problem is solved.
    pub solved: bool,
    /// Whether the customer has left.
    pub left: bool,
    /// When a rule's time runs out unless the trainee writes.
    pub deadline_ms: Option<u64>,
    /// Null until the attempt is finished.
    pub score: Option<PracticeScore>,
}

/// One message of a practice conversation.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PracticeLine {
    /// False for the customer's.
    pub from_trainee: bool,
    /// Since the offer was accepted.
    pub at_ms: u64,
    /// Its text.
    pub text: String,
}

/// What a check is about: a rule of the exercise or of the tenant, a fact, the solution or the disposition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PracticeCheckKind {
    /// A rule of the exercise.
    ExerciseRule,
    /// A rule of the tenant.
    TenantRule,
    /// A fact to ask for.
    Fact,
    /// Solving the problem.
    Solution,
    /// Choosing the right disposition.
    Disposition,
}

/// One row of the score's table.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PracticeCheck {
    /// What it is about.
    pub kind: PracticeCheckKind,
    /// The name of the rule or the fact, or the right disposition.
    pub name: String,
    /// What a rule is for.
    pub about: String,
    /// A rule's severity.
    pub severity: Option<String>,
    /// The points lost; 0 if it passed.
    pub penalty: u32,
    /// For each time that a rule was broken, the number of the message that shows it.
    pub evidence: Vec<u32>,
    /// A sentence that passes it. May be empty.
    pub better: String,
}

/// The result of an attempt.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct PracticeScore {
    /// 100 less the penalties, and at least 0.
    pub points: u32,
    /// The exercise's pass mark.
    pub pass_mark: u8,
    /// Whether the pass mark was reached, the problem solved and no critical rule broken.
    pub passed: bool,
}

pub(super) fn schema() -> RefOr<Schema> {
    let time = || shape::integer(0, DURATION_MS_MAX.into());
    let turn = shape::object(&[("at_ms", true, time()), ("text", true, shape::prose(1, BODY_BYTES_MAX))]);
    shape::object(&[
        ("id", true, shape::line(1, NAME_BYTES_MAX)),
        ("revision", false, shape::line(1, REVISION_BYTES_MAX)),
        ("turns", false, shape::list(turn, TURNS_MAX)),
        ("now_ms", true, time()),
        ("finished", false, shape::switch()),
        ("disposition", false, shape::line(0, NAME_BYTES_MAX)),
    ])
}

pub(super) fn read(body: &[u8]) -> Result<Attempt, Problem> {
    let (fields, mut turns, mut latest) = (Fields::read(body)?, Vec::new(), 0);
    for turn in fields.objects("turns", TURNS_MAX)? {
        latest = turn.integer("at_ms", latest..=i64::from(DURATION_MS_MAX), None)?;
        turns.push((i64::unsigned_abs(latest), turn.prose("text", 1..=BODY_BYTES_MAX)?));
        turn.end()?;
    }
    let attempt = Attempt {
        id: fields.text("id", 1..=NAME_BYTES_MAX)?,
        revision: fields.optional_text("revision", 1..=REVISION_BYTES_MAX)?,
        turns,
        now_ms: fields.integer("now_ms", latest..=i64::from(DURATION_MS_MAX), None)?.unsigned_abs(),
        is_finished: fields.flag("finished")? == Some(true),
        disposition: fields.text("disposition", 0..=NAME_BYTES_MAX)?,
    };
    fields.end().map(|()| attempt)
}
