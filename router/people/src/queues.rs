//! Queues as JSON. A queue is a `[[queue]]` table of the policy's text, and a write activates the edited text.
//!
//! An edit replaces only the policy that it was made from; if another one came first, it is made again.

use crate::administration::Administration;
use crate::error::Error;
use crate::policy_text::{Change, EditedText, child};
use crate::revision::{Precondition, Revision};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::TenantId;
use tidegate_model::port::Ingress;
use tidegate_node::node::{ActivateError, IfActive, PolicyText};
use tokio::time::{Instant, sleep};

/// How long an edit is repeated while other activations come first, and the pause between two attempts.
const PATIENCE: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(5);

/// A queue to write, and the skills that the policy must declare for it.
pub struct QueueDefinition {
    name: String,
    table: Value,
    skills: BTreeSet<String>,
}

/// The active policy.
pub(crate) struct Active {
    hash: [u8; 32],
    text: Arc<str>,
    pub(crate) document: Value,
}

/// What to do to a policy's text.
#[derive(Default)]
pub(crate) struct Edit {
    pub(crate) changes: Vec<Change>,
    /// After the changes: a list's pointer, the index of one of its elements, and that element's new index.
    pub(crate) moved: Option<(&'static str, usize, usize)>,
}

impl Edit {
    fn of(changes: Vec<Change>) -> Self {
        Self { changes, moved: None }
    }

    fn applied_to(&self, text: &str) -> Result<String, Error> {
        let mut edited = EditedText::new(text, &self.changes)?;
        if let Some((list, from, to)) = self.moved {
            edited.move_element(list, from, to).ok_or(Error::Internal("an element of the policy could not be moved"))?;
        }
        Ok(edited.text())
    }
}

impl QueueDefinition {
    /// `table` has the keys of a `[[queue]]`. The skills that its steps require are declared, and so are `more_skills`.
    pub fn new(name: &str, mut table: Map<String, Value>, more_skills: Vec<String>) -> Result<Self, Error> {
        if table.insert("name".into(), name.into()).is_some_and(|given| given != name) {
            return Err(Error::OtherName);
        }
        let table = Value::Object(table);
        refuse_null(&table, "")?;
        let required = elements(&table["step"]).iter().flat_map(|step| keys(&step["requires"])).cloned();
        let skills = required.chain(more_skills).collect();
        Ok(Self { name: name.to_owned(), table, skills })
    }

    /// Its keys, with its name.
    pub fn as_json(&self) -> &Value {
        &self.table
    }
}

impl Administration {
    /// The keys that the active policy sets for a queue.
    pub async fn queue(&self, tenant: TenantId, name: &str) -> Result<Value, Error> {
        let active = self.active_policy(tenant).await?;
        Ok(find(&active.document, name).ok_or(Error::UnknownQueue)?.1.clone())
    }

    /// Creates or replaces a queue, and returns whether it is new. `by` is who does it.
    pub async fn put_queue(
        &self,
        tenant: TenantId,
        queue: &QueueDefinition,
        expected: Precondition,
        by: &str,
    ) -> Result<bool, Error> {
        let QueueDefinition { name, table, skills } = queue;
        let plan = |policy: &Value| {
            let (found, empty) = (find(policy, name), json!({ "name": name }));
            expected.check(found.map(|(_, queue)| Revision::of(queue))).map_err(Error::QueueChanged)?;
            let mut changes = declare_skills(policy, skills.iter());
            changes.extend(found.is_none().then(|| ("/queue/-".into(), empty.clone())));
            let (at, old) = found.unwrap_or((elements(&policy["queue"]).len(), &empty));
            differences(&format!("/queue/{at}"), old, table, &mut changes);
            Ok((Edit::of(changes), found.is_none()))
        };
        self.edit_policy(tenant, by, "", plan).await
    }

    /// Removes a queue with its desk settings, and returns its keys. `by` is who does it.
    pub async fn remove_queue(&self, tenant: TenantId, name: &str, expected: Precondition, by: &str) -> Result<Value, Error> {
        let plan = |policy: &Value| {
            let (at, queue) = find(policy, name).ok_or(Error::UnknownQueue)?;
            expected.check(Some(Revision::of(queue))).map_err(Error::QueueChanged)?;
            if policy["default_queue"] == name {
                return Err(Error::DefaultQueue);
            }
            let mut changes = vec![(format!("/queue/{at}"), Value::Null)];
            changes.extend(find(&policy["desk"], name).map(|(at, _)| (format!("/desk/queue/{at}"), Value::Null)));
            Ok((Edit::of(changes), queue.clone()))
        };
        self.edit_policy(tenant, by, "the policy needs this queue; without it, ", plan).await
    }

    pub(crate) async fn active_policy(&self, tenant: TenantId) -> Result<Active, Error> {
        let hash = self.node(tenant).policy_hash(tenant).await?.ok_or(Error::NoPolicy)?;
        let text = self.node(tenant).policy_text(hash).await.ok_or(Error::NoPolicy)?;
        Ok(Active { hash, document: EditedText::new(&text, &[])?.to_json(), text })
    }

    /// Activates the changes that `plan` makes to the active policy. `context` begins the message if the result is invalid.
    pub(crate) async fn edit_policy<T, E: From<Error>>(
        &self,
        tenant: TenantId,
        by: &str,
        context: &'static str,
        plan: impl Fn(&Value) -> Result<(Edit, T), E>,
    ) -> Result<T, E> {
        let until = Instant::now() + PATIENCE;
        self.cells.catch_up(tenant).await.map_err(Error::from)?;
        let _editing = self.editing(tenant).await;
        while Instant::now() < until {
            let active = self.active_policy(tenant).await?;
            let (edit, result) = plan(&active.document)?;
            if edit.changes.is_empty() && edit.moved.is_none() {
                return Ok(result);
            }
            let source = PolicyText { file: "policy.toml".into(), text: edit.applied_to(&active.text)? };
            match self.node(tenant).activate(tenant, source.clone(), IfActive::Is(active.hash), false).await {
                Ok(done) => {
                    self.record_activation(tenant, Some(active.hash), &done, by).await;
                    return Ok(result);
                }
                Err(ActivateError::Changed { .. } | ActivateError::UnderWay) => sleep(PAUSE).await,
                Err(ActivateError::Invalid(faults)) => return Err(Error::InvalidEdit { faults, text: source.text, context }.into()),
                Err(error) => return Err(Error::Activate(error).into()),
            }
        }
        Err(Error::PolicyBusy.into())
    }
}

/// The changes that add those of `skills` which the policy lacks.
pub(crate) fn declare_skills<'s>(policy: &Value, skills: impl Iterator<Item = &'s String>) -> Vec<Change> {
    let undeclared = skills.map(|skill| json!(skill)).filter(|skill| !elements(&policy["skills"]).contains(skill));
    undeclared.map(|skill| ("/skills/-".into(), skill)).collect()
}

pub(crate) fn elements(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn keys(object: &Value) -> impl Iterator<Item = &String> {
    object.as_object().into_iter().flat_map(Map::keys)
}

/// The element of `parent.queue` with this name, and its index.
fn find<'v>(parent: &'v Value, name: &str) -> Option<(usize, &'v Value)> {
    elements(&parent["queue"]).iter().enumerate().find(|(_, queue)| queue["name"] == name)
}

/// TOML has no null.
fn refuse_null(value: &Value, pointer: &str) -> Result<(), Error> {
    if value.is_null() {
        return Err(Error::NullValue(pointer.to_owned()));
    }
    keys(value).try_for_each(|key| refuse_null(&value[key], &child(pointer, key)))?;
    elements(value).iter().enumerate().try_for_each(|(at, element)| refuse_null(element, &format!("{pointer}/{at}")))
}

/// Adds the changes that turn `old` into `new`. What is equal is not touched, and so keeps its comments.
pub(crate) fn differences(pointer: &str, old: &Value, new: &Value, changes: &mut Vec<Change>) {
    match (old, new) {
        _ if old == new => {}
        (Value::Object(_), Value::Object(_)) => {
            for key in keys(old).chain(keys(new)).collect::<BTreeSet<_>>() {
                differences(&child(pointer, key), &old[key], &new[key], changes);
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() && new.iter().all(Value::is_object) => {
            (0..old.len()).for_each(|at| differences(&format!("{pointer}/{at}"), &old[at], &new[at], changes));
        }
        (Value::Array(old), Value::Array(new)) if !old.is_empty() && new.starts_with(old) => {
            changes.extend(new[old.len()..].iter().map(|added| (format!("{pointer}/-"), added.clone())));
        }
        (Value::Array(old), Value::Array(kept)) if !kept.is_empty() && old.iter().filter(|one| kept.contains(one)).eq(kept) => {
            let removed = (0..old.len()).rev().filter(|at| !kept.contains(&old[*at]));
            changes.extend(removed.map(|at| (format!("{pointer}/{at}"), Value::Null)));
        }
        _ => changes.push((pointer.to_owned(), new.clone())),
    }
}
