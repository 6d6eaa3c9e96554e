//! The keys of `[[tenant.exercise]]`. The built-in exercises are written the same way.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_router::http::workplace::training::{Exercise, ExerciseFact, ExerciseReaction, PASS_MARK};

/// An exercise of trainee mode: what a simulated customer says, and how the trainee is judged.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExerciseSettings {
    /// Its name: lower-case letters, digits, _ and -. It replaces a built-in exercise of the same name.
    pub id: String,
    /// Its title.
    title: String,
    /// `en`, the default, or `zh`.
    language: Option<String>,
    /// What the trainee is told beforehand.
    brief: String,
    /// The customer's name.
    customer: String,
    /// The customer's first message.
    opening: String,
    /// What the trainee must find out.
    #[serde(default)]
    facts: Vec<FactSettings>,
    /// What else the customer responds to.
    #[serde(default)]
    reactions: Vec<ReactionSettings>,
    /// The answer to a message that matches nothing.
    fallback: String,
    /// Phrases that solve the problem once all facts are known.
    solved_by: Vec<String>,
    /// A model sentence that solves it.
    solution: String,
    /// What the customer then says.
    closing: String,
    /// The text of quality rules, which are checked beside the tenant's.
    #[serde(default)]
    rules: String,
    /// The right disposition. By default any will do.
    #[serde(default)]
    disposition: String,
    /// The lowest score that passes: 0 to 100. The default is 80.
    #[schemars(range(max = 100))]
    pass_mark: Option<u8>,
    /// Whether it is withheld from agents.
    #[serde(default)]
    hidden: bool,
}

/// Something that the customer says only when asked.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FactSettings {
    /// Its name in the score's table.
    name: String,
    /// Phrases that ask for it.
    phrases: Vec<String>,
    /// A model question.
    question: String,
    /// The customer's answer.
    answer: String,
}

/// What the customer says, once, when the trainee uses a phrase.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ReactionSettings {
    /// Phrases that cause it.
    phrases: Vec<String>,
    /// The customer's answer.
    answer: String,
    /// Whether the customer then leaves.
    #[serde(default)]
    leaves: bool,
}

impl ExerciseSettings {
    /// As the API has it.
    pub fn into_exercise(self) -> Exercise {
        let fact = |FactSettings { name, phrases, question, answer }| ExerciseFact { name, phrases, question, answer };
        let reaction = |ReactionSettings { phrases, answer, leaves }| ExerciseReaction { phrases, answer, leaves };
        Exercise {
            title: self.title,
            language: self.language.unwrap_or_else(|| "en".to_owned()),
            brief: self.brief,
            customer: self.customer,
            opening: self.opening,
            facts: self.facts.into_iter().map(fact).collect(),
            reactions: self.reactions.into_iter().map(reaction).collect(),
            fallback: self.fallback,
            solved_by: self.solved_by,
            solution: self.solution,
            closing: self.closing,
            rules: self.rules,
            disposition: self.disposition,
            pass_mark: self.pass_mark.unwrap_or(PASS_MARK),
            hidden: self.hidden,
        }
    }
}
