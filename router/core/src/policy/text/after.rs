//! What follows a contact: the `[[survey]]` and `[[order_kind]]` tables of a policy file.

use super::faults::{Declared, Faults};
use super::queue::known;
use crate::policy::spanned::Spanned;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Deserialize;
use tidegate_model::Millis;
use tidegate_model::policy::{OrderRule, SurveyRule};
use tidegate_model::survey::{Question, Questions};

/// Within a day, where a kind does not say.
const DUE: Millis = Millis(24 * 3_600_000);

/// A survey after a contact (docs/guides/outcomes.md).
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Survey"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawSurvey {
    /// The queue whose customers are asked. Default: every queue.
    #[serde(default)]
    queue: Option<Spanned<String>>,
    /// The questions.
    asks: Vec<Spanned<String>>,
    /// Share of the contacts that get it. Default: 100.
    #[serde(default)]
    percent: Option<u8>,
}

/// A kind of ticket (docs/guides/outcomes.md).
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "TicketKind"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawOrder {
    /// The kind's name.
    name: String,
    /// The queue of its tickets.
    queue: Spanned<String>,
    /// The class of its tickets.
    #[serde(default)]
    class: Option<Spanned<String>>,
    /// Time to the deadline. Default: `24h`.
    #[serde(default)]
    due: Option<Spanned<String>>,
    /// The same for an urgent ticket. Default: a quarter of `due`.
    #[serde(default)]
    urgent_due: Option<Spanned<String>>,
    /// How long before the deadline there is a warning. Default: an eighth of `due`.
    #[serde(default)]
    warn_before: Option<Spanned<String>>,
    /// The queue that a late ticket moves to.
    #[serde(default)]
    escalates_to: Option<Spanned<String>>,
    /// How often a ticket can be reopened. Default: 1.
    #[serde(default)]
    reopens: Option<u8>,
}

pub(super) fn survey(raw: &RawSurvey, queues: &Declared<'_>, faults: &mut Faults<'_>) -> SurveyRule {
    let known_questions = Question::ALL.map(|question| (question.slug(), question));
    let asked = raw.asks.iter().map(|asked| faults.one_of("survey.asks", Some(asked), &known_questions, Question::Solved));
    let questions = Questions::of(&asked.collect::<Vec<_>>());
    SurveyRule { queue: known("survey.queue", raw.queue.as_ref(), queues, faults), questions, percent: raw.percent.unwrap_or(100) }
}

pub(super) fn order(raw: &RawOrder, queues: &Declared<'_>, classes: &Declared<'_>, faults: &mut Faults<'_>) -> OrderRule {
    let due = faults.span("order_kind.due", raw.due.as_ref(), DUE);
    OrderRule {
        name: raw.name.clone(),
        queue: known("order_kind.queue", Some(&raw.queue), queues, faults).unwrap_or_default(),
        class: known("order_kind.class", raw.class.as_ref(), classes, faults),
        due,
        urgent_due: faults.span("order_kind.urgent_due", raw.urgent_due.as_ref(), Millis(due.0 / 4)),
        // An eighth of the time is left to do something.
        warn_before: faults.span("order_kind.warn_before", raw.warn_before.as_ref(), Millis(due.0 / 8)),
        escalates_to: known("order_kind.escalates_to", raw.escalates_to.as_ref(), queues, faults),
        reopens: raw.reopens.unwrap_or(1),
    }
}
