//! The simulated [`Customer`], who answers a trainee's phrases from an exercise's script.

use tidegate_answers::text::phrases::Phrases;
use tidegate_answers::text::plain;
use tidegate_http::Problem;
use tidegate_router::http::workplace::training::Exercise;

/// Messages in a row without progress, after which the trainee gets a hint.
const STALLS_BEFORE_HINT: usize = 2;

pub(super) struct Customer<'a> {
    exercise: &'a Exercise,
    facts: Vec<Cue>,
    reactions: Vec<Cue>,
    solution: Cue,
    stalls: usize,
    pub(super) has_left: bool,
}

/// Phrases that the customer waits for.
struct Cue {
    phrases: Phrases,
    is_used: bool,
}

impl Cue {
    fn new(pointer: String, phrases: &[String]) -> Result<Self, Problem> {
        if phrases.is_empty() {
            return Err(Problem::field(pointer, "expected at least one phrase"));
        }
        let phrases = Phrases::new(phrases.iter().map(|phrase| (0, phrase.as_str())));
        Ok(Self { phrases: phrases.map_err(|error| Problem::field(pointer, error.to_string()))?, is_used: false })
    }

    fn is_in(&self, plain: &str) -> bool {
        !self.phrases.groups(plain).is_empty()
    }

    /// True the first time that a text has it.
    fn take(&mut self, plain: &str) -> bool {
        let is_new = !self.is_used && self.is_in(plain);
        self.is_used |= is_new;
        is_new
    }
}

impl<'a> Customer<'a> {
    pub(super) fn new(exercise: &'a Exercise) -> Result<Self, Problem> {
        let facts = exercise.facts.iter().enumerate().map(|(at, one)| Cue::new(format!("/facts/{at}/phrases"), &one.phrases));
        let reactions =
            exercise.reactions.iter().enumerate().map(|(at, one)| Cue::new(format!("/reactions/{at}/phrases"), &one.phrases));
        Ok(Self {
            exercise,
            facts: facts.collect::<Result<_, _>>()?,
            reactions: reactions.collect::<Result<_, _>>()?,
            solution: Cue::new("/solved_by".to_owned(), &exercise.solved_by)?,
            stalls: 0,
            has_left: false,
        })
    }

    pub(super) fn has_revealed(&self, fact: usize) -> bool {
        self.facts[fact].is_used
    }

    pub(super) fn is_solved(&self) -> bool {
        self.solution.is_used
    }

    /// The customer's messages in answer to one of the trainee's.
    pub(super) fn answer(&mut self, text: &str) -> Vec<&'a str> {
        let (exercise, text, mut answers) = (self.exercise, plain(text), Vec::new());
        for (cue, reaction) in self.reactions.iter_mut().zip(&exercise.reactions) {
            if cue.take(&text) {
                if reaction.leaves {
                    self.has_left = true;
                    return vec![reaction.answer.as_str()];
                }
                answers.push(reaction.answer.as_str());
            }
        }
        if self.is_solved() {
            return answers;
        }
        self.stalls += 1;
        // Before this message's questions count: a solution must rest on answers that the trainee has read.
        if self.facts.iter().all(|cue| cue.is_used) && self.solution.take(&text) {
            return vec![exercise.closing.as_str()];
        }
        for (cue, fact) in self.facts.iter_mut().zip(&exercise.facts) {
            if cue.take(&text) {
                self.stalls = 0;
                answers.push(fact.answer.as_str());
            }
        }
        if answers.is_empty() {
            let asked_again = self.facts.iter().position(|cue| cue.is_in(&text));
            answers.push(asked_again.map_or(&exercise.fallback, |at| &exercise.facts[at].answer).as_str());
        }
        answers
    }

    /// The next model sentence, if the trainee is stuck.
    pub(super) fn hint(&self) -> Option<String> {
        let is_stuck = self.stalls >= STALLS_BEFORE_HINT && !self.is_solved() && !self.has_left;
        let missing = self.facts.iter().position(|cue| !cue.is_used);
        is_stuck.then(|| missing.map_or(&self.exercise.solution, |at| &self.exercise.facts[at].question).clone())
    }
}
