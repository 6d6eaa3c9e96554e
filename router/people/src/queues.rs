//! Queues as JSON. A queue is a `[[queue]]` table of the policy's text, and a write activates the edited text.
//!
//! An edit replaces only the policy that it was made from; if another one came first, it is made again.

use crate::administration::Administration;
use crate::error::Error;
use crate::policy_text::{Change, EditedText};
use crate::revision::{Precondition, Revision};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::TenantId;
use tidegate_model::policy::AI_SKILL;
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
struct Active {
    hash: [u8; 32],
    text: Arc<str>,
    document: Value,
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
        let skills = required.chain(more_skills).filter(|skill| skill != AI_SKILL).collect();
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
            let undeclared = skills.iter().map(|skill| json!(skill)).filter(|skill| !elements(&policy["skills"]).contains(skill));
            let mut changes: Vec<Change> = undeclared.map(|skill| ("/skills/-".into(), skill)).collect();
            changes.extend(found.is_none().then(|| ("/queue/-".into(), empty.clone())));
            let (at, old) = found.unwrap_or((elements(&policy["queue"]).len(), &empty));
            differences(&format!("/queue/{at}"), old, table, &mut changes);
            Ok((changes, found.is_none()))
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
            Ok((changes, queue.clone()))
        };
        self.edit_policy(tenant, by, "the policy needs this queue; without it, ", plan).await
    }

    async fn active_policy(&self, tenant: TenantId) -> Result<Active, Error> {
        let hash = self.node(tenant).policy_hash(tenant).await?.ok_or(Error::NoPolicy)?;
        let text = self.node(tenant).policy_text(hash).await.ok_or(Error::NoPolicy)?;
        Ok(Active { hash, document: EditedText::new(&text, &[])?.to_json(), text })
    }

    /// Activates the changes that `plan` makes to the active policy. `context` begins the message if the result is invalid.
    async fn edit_policy<T>(
        &self,
        tenant: TenantId,
        by: &str,
        context: &'static str,
        plan: impl Fn(&Value) -> Result<(Vec<Change>, T), Error>,
    ) -> Result<T, Error> {
        let until = Instant::now() + PATIENCE;
        self.cells.catch_up(tenant).await?;
        let _editing = self.editing(tenant).await;
        while Instant::now() < until {
            let active = self.active_policy(tenant).await?;
            let (changes, result) = plan(&active.document)?;
            if changes.is_empty() {
                return Ok(result);
            }
            let source = PolicyText { file: "policy.toml".into(), text: EditedText::new(&active.text, &changes)?.text() };
            match self.node(tenant).activate(tenant, source.clone(), IfActive::Is(active.hash), false).await {
                Ok(done) => {
                    self.record_activation(tenant, Some(active.hash), &done, by).await;
                    return Ok(result);
                }
                Err(ActivateError::Changed { .. } | ActivateError::UnderWay) => sleep(PAUSE).await,
                Err(ActivateError::Invalid(faults)) => return Err(Error::InvalidEdit { faults, text: source.text, context }),
                Err(error) => return Err(Error::Activate(error)),
            }
        }
        Err(Error::PolicyBusy)
    }
}

fn elements(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn keys(object: &Value) -> impl Iterator<Item = &String> {
    object.as_object().into_iter().flat_map(Map::keys)
}

/// The element of `parent.queue` with this name, and its index.
fn find<'v>(parent: &'v Value, name: &str) -> Option<(usize, &'v Value)> {
    elements(&parent["queue"]).iter().enumerate().find(|(_, queue)| queue["name"] == name)
}

fn child(pointer: &str, key: &str) -> String {
    format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"))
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
fn differences(pointer: &str, old: &Value, new: &Value, changes: &mut Vec<Change>) {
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
        _ => changes.push((pointer.to_owned(), new.clone())),
    }
}
