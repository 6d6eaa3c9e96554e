//! The `[[route]]` tables of a policy file: rules that turn a task's attributes into a queue, a class and skills.
//!
//! They are checked with the policy but not compiled. Whoever takes a task evaluates them before the log, so no decision reads an attribute.

use super::queue::known;
use super::{Declared, Faults, RawPolicy};
use crate::policy::spanned::Spanned;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use serde::Deserialize;
use tidegate_model::Level;
use tidegate_model::limits::{NAME_BYTES_MAX, REQUEST_SKILLS_MAX};
use toml::Value;

const OPERATORS: [&str; 7] = ["not", "contains", "exists", "over", "at_least", "under", "at_most"];

/// One rule. The first one whose conditions all hold applies.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Route {
    /// Its name, by which the API addresses it.
    pub name: Option<String>,
    /// Each condition with the dotted path of its attribute.
    pub when: Vec<(String, Condition)>,
    /// The queue that it chooses.
    pub queue: Option<String>,
    /// The class that it chooses.
    pub class: Option<String>,
    /// The skills that it requires, with their levels.
    pub skills: Vec<(String, u8)>,
    /// The path of an attribute that names one more skill, or a list of them.
    pub skills_from: Option<String>,
}

/// A test of one attribute.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Condition {
    /// It is one of these, or a list that has one of them.
    OneOf(Vec<Literal>),
    /// The opposite; it also holds for a missing attribute.
    NoneOf(Vec<Literal>),
    /// It is text that contains this.
    Contains(String),
    /// Whether it is present and not null.
    Exists(bool),
    /// It is a greater number.
    Over(f64),
    /// It is this number or a greater one.
    AtLeast(f64),
    /// It is a smaller number.
    Under(f64),
    /// It is this number or a smaller one.
    AtMost(f64),
}

/// A value that an attribute is compared with.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Literal {
    /// Text.
    Text(String),
    /// A whole number.
    Integer(i64),
    /// Any other number.
    Decimal(f64),
    /// True or false.
    Flag(bool),
}

/// A rule for a task's attributes. The first whose conditions all hold applies (docs/guides/tasks.md).
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Route"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawRoute {
    /// The name by which the API addresses it.
    name: Option<Spanned<String>>,
    /// A condition for each attribute's dotted path.
    #[serde(default)]
    #[cfg_attr(feature = "schema", schemars(schema_with = "any_table"))]
    when: BTreeMap<Spanned<String>, Value>,
    /// The queue that it chooses.
    queue: Option<Spanned<String>>,
    /// The class that it chooses.
    class: Option<Spanned<String>>,
    /// The skills that it requires, with their levels.
    #[serde(default)]
    skills: BTreeMap<Spanned<String>, i64>,
    /// The path of an attribute that names one more skill, or a list of them.
    skills_from: Option<String>,
}

#[cfg(feature = "schema")]
fn any_table(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "type": "object", "additionalProperties": {} })
}

/// The rules of a policy file that [`WholePolicy::parse`](super::WholePolicy::parse) accepts.
pub fn routes(text: &str) -> Vec<Route> {
    toml::from_str(text).map_or_else(|_| Vec::new(), |raw| build(&raw, &mut Faults::new("", text)))
}

pub(super) fn build(raw: &RawPolicy, faults: &mut Faults<'_>) -> Vec<Route> {
    let queues: Declared<'_> = raw.queue.iter().map(|queue| queue.name.get_ref().as_str()).collect();
    let classes: Declared<'_> = raw.class.iter().map(|class| class.name.as_str()).collect();
    let skills: Declared<'_> = raw.skills.iter().map(String::as_str).collect();
    let mut seen = BTreeSet::new();
    for name in raw.route.iter().filter_map(|route| route.name.as_ref()) {
        let (text, at) = (name.get_ref(), name.span().start);
        if !(1..=NAME_BYTES_MAX).contains(&text.len()) {
            faults.add(
                at,
                "route.name",
                format!("a name must have 1 to {NAME_BYTES_MAX} bytes, found {}", text.len()),
                String::new(),
            );
        } else if !seen.insert(text) {
            faults.add(at, "route.name", format!("\"{text}\" appears twice"), "rename or remove one of them".into());
        }
    }
    let route = |raw: &RawRoute| {
        let mut route = Route {
            name: raw.name.as_ref().map(|name| name.get_ref().clone()),
            when: Vec::new(),
            queue: known("route.queue", raw.queue.as_ref(), &queues, faults),
            class: known("route.class", raw.class.as_ref(), &classes, faults),
            skills: Vec::new(),
            skills_from: raw.skills_from.clone(),
        };
        for (path, value) in &raw.when {
            match conditions(path.get_ref(), value) {
                Ok(all) => route.when.extend(all.into_iter().map(|condition| (path.get_ref().clone(), condition))),
                Err((problem, remedy)) => faults.add(path.span().start, "route.when", problem, remedy),
            }
        }
        for (skill, level) in &raw.skills {
            if route.skills.len() == REQUEST_SKILLS_MAX || !(1..=i64::from(Level::MAX.0)).contains(level) {
                let problem = format!("expected at most {REQUEST_SKILLS_MAX} skills, with levels from 1 to {}", Level::MAX.0);
                faults.add(skill.span().start, "route.skills", problem, String::new());
            }
            route.skills.extend(known("route.skills", Some(skill), &skills, faults).map(|name| (name, *level as u8)));
        }
        route
    };
    raw.route.iter().map(route).collect()
}

/// The error is a problem and its remedy.
fn conditions(path: &str, value: &Value) -> Result<Vec<Condition>, (String, String)> {
    let values = "text, a number, true, false or a list of these";
    let invalid = |expected: &str| (format!("the condition on \"{path}\" is not valid"), format!("write {expected}"));
    let Some(table) = value.as_table().filter(|table| !table.is_empty()) else {
        return Ok(vec![Condition::OneOf(literals(value).ok_or_else(|| invalid(values))?)]);
    };
    let condition = |(operator, value): (&String, &Value)| {
        let number = value.as_float().filter(|number| number.is_finite()).or(value.as_integer().map(|number| number as f64));
        let (condition, expected) = match operator.as_str() {
            "not" => (literals(value).map(Condition::NoneOf), values),
            "contains" => (value.as_str().map(|text| Condition::Contains(text.into())), "text"),
            "exists" => (value.as_bool().map(Condition::Exists), "true or false"),
            "over" => (number.map(Condition::Over), "a number"),
            "at_least" => (number.map(Condition::AtLeast), "a number"),
            "under" => (number.map(Condition::Under), "a number"),
            "at_most" => (number.map(Condition::AtMost), "a number"),
            _ => {
                let remedy = format!("use {}; put a nested attribute in quotes: \"{path}.{operator}\"", OPERATORS.join(", "));
                return Err((format!("unknown operator \"{operator}\""), remedy));
            }
        };
        condition.ok_or_else(|| invalid(&format!("{expected} after {operator}")))
    };
    table.iter().map(condition).collect()
}

fn literals(value: &Value) -> Option<Vec<Literal>> {
    let literal = |value: &Value| match value {
        Value::String(text) => Some(Literal::Text(text.clone())),
        Value::Integer(number) => Some(Literal::Integer(*number)),
        Value::Float(number) if number.is_finite() => Some(Literal::Decimal(*number)),
        Value::Boolean(flag) => Some(Literal::Flag(*flag)),
        _ => None,
    };
    value
        .as_array()
        .filter(|list| !list.is_empty())
        .map_or(core::slice::from_ref(value), Vec::as_slice)
        .iter()
        .map(literal)
        .collect()
}
