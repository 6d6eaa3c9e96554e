//! Evaluates the policy's `[[route]]` rules on a task's attributes. Only the result enters the log.

use crate::http::Api;
use crate::http::json::Fields;
use crate::http::names::{self, Warning};
use serde_json::{Map, Value};
use tidegate_core::policy::{Condition, Literal, Route};
use tidegate_http::Problem;
use tidegate_model::limits::{NAME_BYTES_MAX, REQUEST_SKILLS_MAX};
use tidegate_model::task::Skills;
use tidegate_model::{ClassName, Level, QueueName, TenantId};

type Attributes = Map<String, Value>;

/// A queue, a class and skills, as far as a caller or a rule has chosen them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(in crate::http) struct Routing {
    pub queue: Option<QueueName>,
    pub class: Option<ClassName>,
    skills: Option<Vec<(String, u8)>>,
}

impl Routing {
    /// What a request names itself.
    pub fn read(fields: &Fields) -> Result<Self, Problem> {
        let name = |field| fields.optional_text(field, 1..=NAME_BYTES_MAX);
        let (queue, class, has_skills) = (name("queue")?, name("class")?, fields.has("skills"));
        let skills = fields.levels("skills", REQUEST_SKILLS_MAX, NAME_BYTES_MAX, 1..=i64::from(Level::MAX.0))?;
        Ok(Self {
            queue: queue.as_deref().map(QueueName::of),
            class: class.as_deref().map(ClassName::of),
            skills: has_skills.then(|| skills.into_iter().map(|(skill, level)| (skill, level as u8)).collect()),
        })
    }

    /// Fills what the caller left open with what the rules say of `new` attributes, where that differs from what they say of `old` ones.
    pub async fn apply_rules(
        &mut self,
        api: &Api,
        tenant: TenantId,
        old: Option<&Attributes>,
        new: &Attributes,
    ) -> Result<Option<Warning>, Problem> {
        let extras = api.node(tenant).policy_extras(tenant).await.ok_or_else(super::busy)?;
        let Some(routes) = &extras.routes else { return Ok(Some(Warning::no_rules())) };
        let (old, new) = (old.and_then(|old| Self::by(routes, old).ok()).unwrap_or_default(), Self::by(routes, new)?);
        fill(&mut self.queue, old.queue, new.queue);
        fill(&mut self.class, old.class, new.class);
        fill(&mut self.skills, old.skills, new.skills);
        Ok(None)
    }

    /// The skills as an input has them, after logging the text of those that the policy does not declare.
    pub async fn keep_skills(&self, api: &Api, tenant: TenantId) -> Result<(Option<Skills>, Vec<Warning>), Problem> {
        let Some(named) = &self.skills else { return Ok((None, Vec::new())) };
        let mut skills = Skills::default();
        skills.iter_mut().zip(named).for_each(|(place, (skill, level))| *place = (names::skill_of(skill), Level(*level)));
        Ok((Some(skills), names::keep_contact_skills(api, tenant, named.iter().map(|(skill, _)| skill.clone()).collect()).await?))
    }

    fn by(routes: &[Route], attributes: &Attributes) -> Result<Self, Problem> {
        let matches = |route: &&Route| route.when.iter().all(|(path, condition)| holds(condition, find(attributes, path)));
        let Some(route) = routes.iter().find(matches) else { return Ok(Self::default()) };
        let mut skills = route.skills.clone();
        if let Some(path) = &route.skills_from {
            let invalid = || {
                let limits = format!("at most {REQUEST_SKILLS_MAX} skills in all, each of 1 to {NAME_BYTES_MAX} bytes");
                Problem::field(
                    "/attributes",
                    format!("a routing rule takes skills from \"{path}\": expected a name or a list of names, {limits}"),
                )
            };
            for value in elements(find(attributes, path)).iter().filter(|value| !value.is_null()) {
                let is_name = |name: &&str| (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.contains(char::is_control);
                let name = value.as_str().filter(is_name).ok_or_else(invalid)?;
                if skills.iter().all(|(other, _)| other != name) {
                    skills.push((name.to_owned(), 1));
                }
                if skills.len() > REQUEST_SKILLS_MAX {
                    return Err(invalid());
                }
            }
        }
        let (queue, class) = (route.queue.as_deref().map(QueueName::of), route.class.as_deref().map(ClassName::of));
        Ok(Self { queue, class, skills: Some(skills).filter(|skills| !skills.is_empty()) })
    }
}

/// What the rules no longer choose returns to its default.
fn fill<T: PartialEq + Default>(chosen: &mut Option<T>, old: Option<T>, new: Option<T>) {
    if chosen.is_none() && old != new {
        *chosen = Some(new.unwrap_or_default());
    }
}

/// Null for a missing attribute. A key that itself contains the dots goes first.
fn find<'a>(attributes: &'a Attributes, path: &str) -> &'a Value {
    let nested = || path.split_once('.').and_then(|(key, rest)| Some(find(attributes.get(key)?.as_object()?, rest)));
    attributes.get(path).or_else(nested).unwrap_or(&Value::Null)
}

fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn holds(condition: &Condition, value: &Value) -> bool {
    let equals = |value: &Value, literal: &Literal| match literal {
        Literal::Text(text) => value == text,
        Literal::Integer(number) if !value.is_f64() => value == number,
        Literal::Integer(number) => value.as_f64() == Some(*number as f64),
        Literal::Decimal(number) => value.as_f64() == Some(*number),
        Literal::Flag(flag) => value == flag,
        _ => false,
    };
    let has_any = |literals: &[Literal]| elements(value).iter().any(|value| literals.iter().any(|literal| equals(value, literal)));
    match (condition, value.as_f64()) {
        (Condition::OneOf(literals), _) => has_any(literals),
        (Condition::NoneOf(literals), _) => !has_any(literals),
        (Condition::Contains(part), _) => value.as_str().is_some_and(|text| text.contains(part)),
        (Condition::Exists(exists), _) => value.is_null() != *exists,
        (Condition::Over(bound), Some(number)) => number > *bound,
        (Condition::AtLeast(bound), Some(number)) => number >= *bound,
        (Condition::Under(bound), Some(number)) => number < *bound,
        (Condition::AtMost(bound), Some(number)) => number <= *bound,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn route(rule: &str, attributes: &Value) -> Result<Routing, Problem> {
        let text = format!(
            "name='p'\ndefault_queue='q'\ndefault_class='c'\n[[class]]\nname='c'\n[[queue]]\nname='q'\n[[route]]\nqueue='q'\n{rule}"
        );
        tidegate_core::policy::WholePolicy::parse("policy", &text).expect("a valid policy");
        Routing::by(&tidegate_core::policy::routes(&text), attributes.as_object().expect("an object"))
    }

    #[test]
    fn each_condition_tells_a_match_from_a_near_miss() {
        for (condition, hit, miss) in [
            ("'退款'", json!("退款"), json!("退")),
            ("['x', 'y']", json!(["z", "y"]), json!([])),
            ("5", json!(5.0), json!("5")),
            ("9007199254740993", json!(9_007_199_254_740_993_u64), json!(9_007_199_254_740_992_u64)),
            ("0.5", json!(0.5), json!(0)),
            ("false", json!(false), json!(null)),
            ("{ not = 'x' }", json!(null), json!(["x"])),
            ("{ contains = 'fund' }", json!("refunds"), json!("Fund")),
            ("{ exists = true }", json!(0), json!(null)),
            ("{ over = 1, at_most = 2 }", json!(2), json!(1)),
            ("{ at_least = 1, under = 2 }", json!(1), json!(2)),
            ("{ under = 2 }", json!(-1), json!(null)),
        ] {
            let matches = |value| {
                route(&format!("when = {{ 'a.b' = {condition} }}"), &json!({ "a": { "b": value } })).unwrap().queue.is_some()
            };
            assert_eq!((matches(hit), matches(miss)), (true, false), "{condition}");
        }
    }

    #[test]
    fn an_attribute_names_skills_within_the_limit() {
        let skills = |value| route("skills_from = 'needs'", &json!({ "needs": value })).map(|routing| routing.skills).ok();
        assert_eq!(skills(json!(["de", "fr", "de"])), Some(Some(vec![("de".into(), 1), ("fr".into(), 1)])));
        assert_eq!(skills(json!(null)), Some(None));
        for wrong in [json!(7), json!(""), json!(["a", "b", "c", "d", "e"])] {
            assert_eq!(skills(wrong), None);
        }
    }
}
