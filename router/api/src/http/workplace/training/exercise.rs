//! An [`Exercise`]: the script of a simulated customer, with its limits and its stored form.

use crate::http::json::Fields;
use crate::http::shape;
use serde::{Deserialize, Serialize};
use tidegate_feature::kinds;
use tidegate_http::Problem;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_store::documents::Document;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

const TITLE_BYTES_MAX: usize = 128;
const TEXT_BYTES_MAX: usize = 1_024;
const RULES_BYTES_MAX: usize = 8_192;
/// Of facts, and of reactions.
const PARTS_MAX: usize = 12;
const PHRASES_MAX: usize = 32;
const PHRASE_BYTES_MAX: usize = 128;
/// The whole exercise as JSON, so that it fits into a document.
const BYTES_MAX: usize = 48 << 10;

/// The score that passes, unless an exercise sets another.
pub const PASS_MARK: u8 = 80;

/// What a simulated customer says, and how the trainee is judged.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Exercise {
    /// Its title.
    pub title: String,
    /// `en` or `zh`.
    pub language: String,
    /// What the trainee is told beforehand.
    pub brief: String,
    /// The customer's name.
    pub customer: String,
    /// The customer's first message.
    pub opening: String,
    /// What the trainee must find out.
    pub facts: Vec<ExerciseFact>,
    /// What else the customer responds to.
    pub reactions: Vec<ExerciseReaction>,
    /// The answer to a message that matches nothing.
    pub fallback: String,
    /// Phrases that solve the problem once all facts are known.
    pub solved_by: Vec<String>,
    /// A model sentence that solves it.
    pub solution: String,
    /// What the customer then says.
    pub closing: String,
    /// Quality rules in TOML, checked beside the tenant's. May be empty.
    pub rules: String,
    /// The right disposition. Empty if any will do.
    pub disposition: String,
    /// The lowest score that passes.
    pub pass_mark: u8,
    /// Whether it is withheld from agents.
    pub hidden: bool,
}

/// Something that the customer says only when asked.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ExerciseFact {
    /// Its name in the score's table.
    pub name: String,
    /// Phrases that ask for it.
    pub phrases: Vec<String>,
    /// A model question.
    pub question: String,
    /// The customer's answer.
    pub answer: String,
}

/// What the customer says, once, when the trainee uses a phrase.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ExerciseReaction {
    /// Phrases that cause it.
    pub phrases: Vec<String>,
    /// The customer's answer.
    pub answer: String,
    /// Whether the customer then leaves.
    pub leaves: bool,
}

/// A tenant's own exercise.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub(crate) struct StoredExercise {
    pub(crate) id: String,
    pub(crate) exercise: Exercise,
}

impl Document for StoredExercise {
    const KIND: u8 = kinds::EXERCISE.number;
    const COUNT_MAX: usize = 200;
}

pub(super) fn schema() -> RefOr<Schema> {
    let (title, text) = (|| shape::line(1, TITLE_BYTES_MAX), || shape::prose(1, TEXT_BYTES_MAX));
    let phrases = || shape::list(shape::line(1, PHRASE_BYTES_MAX), PHRASES_MAX);
    let fact = [("name", true, title()), ("phrases", true, phrases()), ("question", true, text()), ("answer", true, text())];
    let reaction = [("phrases", true, phrases()), ("answer", true, text()), ("leaves", false, shape::switch())];
    shape::object(&[
        ("title", true, title()),
        ("language", false, shape::words(&["en", "zh"])),
        ("brief", true, text()),
        ("customer", true, shape::line(1, NAME_BYTES_MAX)),
        ("opening", true, text()),
        ("facts", false, shape::list(shape::object(&fact), PARTS_MAX)),
        ("reactions", false, shape::list(shape::object(&reaction), PARTS_MAX)),
        ("fallback", true, text()),
        ("solved_by", true, phrases()),
        ("solution", true, text()),
        ("closing", true, text()),
        ("rules", false, shape::prose(0, RULES_BYTES_MAX)),
        ("disposition", false, shape::line(0, NAME_BYTES_MAX)),
        ("pass_mark", false, shape::integer(0, 100)),
        ("hidden", false, shape::switch()),
    ])
}

fn text(fields: &Fields, name: &'static str) -> Result<String, Problem> {
    fields.prose(name, 1..=TEXT_BYTES_MAX)
}

fn phrases(fields: &Fields, name: &'static str) -> Result<Vec<String>, Problem> {
    fields.texts(name, PHRASES_MAX, 1..=PHRASE_BYTES_MAX).map(Option::unwrap_or_default)
}

fn fact(fields: &Fields) -> Result<ExerciseFact, Problem> {
    let (name, phrases) = (fields.text("name", 1..=TITLE_BYTES_MAX)?, phrases(fields, "phrases")?);
    let fact = ExerciseFact { name, phrases, question: text(fields, "question")?, answer: text(fields, "answer")? };
    fields.end().map(|()| fact)
}

fn reaction(fields: &Fields) -> Result<ExerciseReaction, Problem> {
    let (phrases, answer, leaves) = (phrases(fields, "phrases")?, text(fields, "answer")?, fields.flag("leaves")? == Some(true));
    fields.end().map(|()| ExerciseReaction { phrases, answer, leaves })
}

impl StoredExercise {
    /// Checks types and sizes. The coach checks phrases and rules.
    pub(crate) fn read(id: String, fields: &Fields) -> Result<Self, Problem> {
        let exercise = Exercise {
            title: fields.text("title", 1..=TITLE_BYTES_MAX)?,
            language: fields.word("language", &[("en", "en"), ("zh", "zh")], Some("en"))?.to_owned(),
            brief: text(fields, "brief")?,
            customer: fields.text("customer", 1..=NAME_BYTES_MAX)?,
            opening: text(fields, "opening")?,
            facts: fields.objects("facts", PARTS_MAX)?.iter().map(fact).collect::<Result<_, _>>()?,
            reactions: fields.objects("reactions", PARTS_MAX)?.iter().map(reaction).collect::<Result<_, _>>()?,
            fallback: text(fields, "fallback")?,
            solved_by: phrases(fields, "solved_by")?,
            solution: text(fields, "solution")?,
            closing: text(fields, "closing")?,
            rules: fields.optional_prose("rules", 0..=RULES_BYTES_MAX)?.unwrap_or_default(),
            disposition: fields.text("disposition", 0..=NAME_BYTES_MAX)?,
            pass_mark: fields.integer("pass_mark", 0..=100, Some(PASS_MARK.into()))? as u8,
            hidden: fields.flag("hidden")? == Some(true),
        };
        fields.end()?;
        if serde_json::to_vec(&exercise).is_ok_and(|bytes| bytes.len() > BYTES_MAX) {
            return Err(Problem::field("/facts", format!("the exercise takes more than {BYTES_MAX} bytes; shorten it")));
        }
        Ok(Self { id, exercise })
    }
}
