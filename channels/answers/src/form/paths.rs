//! Walks the paths through a form. Answers that no condition tells apart count as one.

use super::condition::{Condition, Facts, Value};
use super::definition::{Definition, Kind, TOOL_PREFIX};
use jiff::Span;
use jiff::civil::Date;
use std::collections::{BTreeMap, BTreeSet};

/// Bounds the walk, whose paths can double with each question.
const STEPS_MAX: u32 = 20_000;
/// Conditions count days, so any day will do.
const TODAY: Date = Date::constant(2000, 1, 1);

/// How much of a form its check has seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Coverage {
    /// The paths that were walked.
    pub paths: u32,
    /// Whether those are all.
    pub is_complete: bool,
}

pub(super) struct Walk<'a> {
    definition: &'a Definition,
    facts: Facts<'a>,
    steps: u32,
    pub(super) coverage: Coverage,
    /// Questions that some path asks, and rules that end one, by position.
    pub(super) asked: BTreeSet<usize>,
    pub(super) applied: BTreeSet<usize>,
    /// The answers of a path that no rule ends.
    pub(super) uncovered: Option<String>,
}

/// A question or a field of the tool's result.
struct Variable<'a> {
    name: &'a str,
    when: &'a [Condition],
    samples: Vec<Value>,
}

impl<'a> Walk<'a> {
    pub(super) fn of(definition: &'a Definition) -> Self {
        let mut variables = Vec::new();
        for question in &definition.questions {
            variables.push(Variable { name: &question.id, when: &question.when, samples: samples(definition, &question.id) });
        }
        if let Some(tool) = &definition.tool {
            let fields: BTreeSet<_> =
                definition.conditions().map(Condition::subject).filter(|one| one.starts_with(TOOL_PREFIX)).collect();
            variables.extend(fields.into_iter().map(|name| Variable {
                name,
                when: &tool.when,
                samples: samples(definition, name),
            }));
        }
        let mut walk = Self {
            definition,
            facts: Facts { values: BTreeMap::new(), today: TODAY },
            steps: 0,
            coverage: Coverage { paths: 0, is_complete: true },
            asked: BTreeSet::new(),
            applied: BTreeSet::new(),
            uncovered: None,
        };
        walk.visit(&variables, 0);
        walk
    }

    fn visit(&mut self, variables: &[Variable<'a>], at: usize) {
        if self.steps == STEPS_MAX {
            self.coverage.is_complete = false;
            return;
        }
        self.steps += 1;
        // The fields of a result all arrive together.
        let ends = at <= self.definition.questions.len() && self.facts.early_rule(&self.definition.rules).is_some();
        let Some(variable) = variables.get(at).filter(|_| !ends) else { return self.end_path(&variables[..at]) };
        let (applies, absent) = (self.facts.meet(variable.when), [Value::Absent]);
        self.asked.extend(applies.then_some(at));
        let values = if applies { variable.samples.as_slice() } else { absent.as_slice() };
        for value in values {
            self.facts.values.insert(variable.name, value.clone());
            self.visit(variables, at + 1);
        }
        self.facts.values.remove(variable.name);
    }

    fn end_path(&mut self, passed: &[Variable<'a>]) {
        self.coverage.paths += 1;
        let rule = self.facts.final_rule(&self.definition.rules);
        self.applied.extend(rule);
        if rule.is_none() && self.uncovered.is_none() {
            let deciding = passed.iter().filter(|one| one.samples.len() > 1);
            let answers: Vec<_> =
                deciding.map(|one| format!("{} = {}", one.name, described(&self.facts.values[one.name]))).collect();
            self.uncovered = Some(if answers.is_empty() { "any answers".to_owned() } else { answers.join(", ") });
        }
    }
}

fn described(value: &Value) -> String {
    if let Value::Date(text) = value
        && let Ok(since) = text.parse::<Date>().and_then(|date| TODAY.since(date))
    {
        return format!("{} days ago", since.get_days());
    }
    value.word().map_or_else(|| "not given".to_owned(), |word| word.into_owned())
}

/// One value for each way in which the conditions on a field can come out.
fn samples(definition: &Definition, field: &str) -> Vec<Value> {
    let conditions: Vec<_> = definition.conditions().filter(|condition| condition.subject() == field).collect();
    let question = definition.question(field);
    let words = || conditions.iter().flat_map(|condition| condition.words());
    let bounds = conditions.iter().flat_map(|condition| condition.bounds()).chain(words().filter_map(|word| word.parse().ok()));
    let limits = question.into_iter().flat_map(|question| [question.min, question.max]).flatten();
    let points = points_around(bounds.chain(limits).chain([0.0]).collect());
    let numbers = points.iter().copied().filter(|number| question.is_none_or(|one| one.takes_number(*number))).map(Value::Number);
    let dates = points.iter().filter_map(|days| TODAY.checked_sub(Span::new().try_days(*days as i64).ok()?).ok());
    let dates =
        dates.filter(|date| question.is_none_or(|one| one.takes_date(*date, TODAY))).map(|date| Value::Date(date.to_string()));
    let texts = words().cloned().chain(["something else".to_owned()]).map(Value::Text);
    let mut all: Vec<Value> = match question.map(|question| (question.kind, &question.choices)) {
        Some((Kind::Choice, choices)) => choices.iter().map(|choice| Value::Choice(choice.id.clone())).collect(),
        Some((Kind::YesNo, _)) => vec![Value::YesNo(true), Value::YesNo(false)],
        Some((Kind::Number, _)) => numbers.collect(),
        Some((Kind::Date, _)) => dates.collect(),
        Some((Kind::Text | Kind::Reference, _)) => texts.collect(),
        Some((Kind::File, _)) => vec![Value::File, Value::CannotSend],
        None => texts.chain(numbers).chain(dates).chain([Value::Absent]).collect(),
    };
    all.extend(question.filter(|question| question.optional).map(|_| Value::Skipped));
    let mut seen = BTreeSet::new();
    all.retain(|value| seen.insert(conditions.iter().map(|condition| condition.holds_for(value, TODAY)).collect::<Vec<_>>()));
    all
}

/// Each bound, the whole numbers beside it, and a point between each two.
fn points_around(mut bounds: Vec<f64>) -> Vec<f64> {
    bounds.sort_by(f64::total_cmp);
    bounds.dedup();
    let beside = bounds.iter().flat_map(|bound| [*bound, bound.ceil() - 1.0, bound.floor() + 1.0]);
    beside.chain(bounds.windows(2).map(|pair| f64::midpoint(pair[0], pair[1]))).collect()
}
