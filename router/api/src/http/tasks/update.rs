//! Changes a contact's routing or attributes.
//!
//! A change that depends on what was read names the conversation's newest item. The tenant refuses it if another item has come since,
//! and it is then computed again. So merges and `If-Match` hold across the nodes of a cluster.

use super::rules::Routing;
use super::times::Times;
use super::{attributes, busy, changed, check_size, log_task, open_contact, shown, taken};
use crate::http::conditions::Condition;
use crate::http::conversations::{self, ACT_BYTES_MAX};
use crate::http::idempotency::{self, Answer, Key};
use crate::http::json::Fields;
use crate::http::names::Names;
use crate::http::request::{Ready, Sent};
use crate::http::{Api, checks};
use axum::extract::Path;
use axum::response::Response;
use serde_json::{Map, Value};
use tidegate_core::{ConversationView, OwnerRole};
use tidegate_http::Problem;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::task::TaskAction;
use tidegate_model::{ContactId, SeatId, TenantId};
use tidegate_node::node::TaskData;

/// How often a change is computed before its caller is asked to retry.
const ATTEMPTS_MAX: usize = 32;

type Attributes = Map<String, Value>;

/// What a request does to the attributes.
enum Edit {
    Keep,
    Replace(Attributes),
    Merge(Attributes),
}

/// A request for a change.
struct Update {
    tenant: TenantId,
    contact: ContactId,
    /// The agent, if the token is their own.
    agent: Option<SeatId>,
    routing: Routing,
    edit: Edit,
    condition: Condition,
}

/// PATCH a contact that is open or in wrap-up.
pub(super) async fn update(Path((tenant, contact)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (grant, tenant, agent) = match sent.api.agent_grant(&sent.headers).await? {
        None => sent.api.allow_at(&sent.headers, sent.need, &tenant).map(|(grant, tenant)| (grant, tenant, None))?,
        Some(grant) => {
            let own = grant.tenant.filter(|own| checks::decimal(&tenant) == Some(own.0.into()));
            let (own, seat) = own.zip(grant.seat).ok_or_else(not_held)?;
            find(&sent.api, own, ContactId(checks::decimal(&contact).ok_or_else(not_held)?), Some(seat)).await?;
            (grant, own, Some(seat))
        }
    };
    let ready = sent.json(grant, ACT_BYTES_MAX).await?;
    let (api, contact) = (&ready.api, ContactId(checks::id("contact", &contact)?));
    let given = idempotency::key(&ready.headers, &ready.grant.name, &format!("{}/contacts/{}", tenant.0, contact.0))?;
    let key = given.map_or_else(Key::random, Ok)?;
    let act = async {
        let (routing, edit) = read(&ready.body)?;
        if agent.is_some() && routing != Routing::default() {
            return Err(checks::forbidden("an agent's token can change only attributes; transfer the contact instead"));
        }
        let update = Update { tenant, contact, agent, routing, edit, condition: Condition::read(&ready.headers)? };
        let _editing = if update.condition.is_given() { Some(api.people().editing(tenant).await) } else { None };
        for _ in 0..ATTEMPTS_MAX {
            if let Some(answer) = update.attempt(&ready, key).await? {
                return Ok(answer);
            }
        }
        Err(busy())
    };
    ready.once_by(key, act).await
}

fn read(body: &[u8]) -> Result<(Routing, Edit), Problem> {
    let fields = Fields::read(body)?;
    let routing = Routing::read(&fields)?;
    let edit = match (attributes(&fields, "attributes")?, attributes(&fields, "merge_attributes")?) {
        (None, None) => Edit::Keep,
        (Some(new), None) => Edit::Replace(check_size(new, "/attributes")?),
        (None, Some(patch)) => Edit::Merge(patch),
        _ => return Err(Problem::field("/merge_attributes", "give either attributes or merge_attributes, not both")),
    };
    fields.end().map(|()| (routing, edit))
}

impl Update {
    /// None if the conversation changed in the meantime.
    async fn attempt(&self, ready: &Ready, key: Key) -> Result<Option<Answer>, Problem> {
        let (api, tenant, contact) = (&ready.api, self.tenant, self.contact);
        let view = find(api, tenant, contact, self.agent).await?;
        if self.condition.is_given() {
            let names = Names::read_with_skills(api, tenant, vec![view.conversation]).await?;
            self.condition.check(view.contact.map(|open| conversations::etag(&view, &open, &names)))?;
        }
        let mut routing = self.routing.clone();
        let mut data = (TaskData::None, None);
        let mut warning = None;
        let is_merge = matches!(self.edit, Edit::Merge(_));
        if let Edit::Replace(given) | Edit::Merge(given) = &self.edit {
            let ((reference, old, _), own_id) =
                match api.node(tenant).task_data_from(tenant, view.conversation, contact, view.n).await {
                    (TaskData::Unavailable, _) => return Err(busy()),
                    (old, own_id) => (shown(old, true), own_id),
                };
            let old = old.unwrap_or_default();
            let new = if is_merge { check_size(merged(old.clone(), given), "/merge_attributes")? } else { given.clone() };
            if view.contact.is_some_and(|open| !matches!(open.role, OwnerRole::Bot | OwnerRole::InService | OwnerRole::Manual)) {
                warning = routing.apply_rules(api, tenant, Some(&old), &new).await?;
            }
            data = (TaskData::Present(reference, new), own_id);
        }
        let (skills, mut warnings) = routing.keep_skills(api, tenant).await?;
        warnings.extend(warning);
        let is_guarded = is_merge || self.agent.is_some() || self.condition.is_given();
        let action = TaskAction::Update { contact, queue: routing.queue, class: routing.class, skills };
        let (target, expected_n) = ((view.account, view.conversation, view.customer), is_guarded.then_some(view.n));
        match log_task(ready, tenant, key, target, (action, &data), (Times::default(), expected_n)).await? {
            Outcome::Refused(Refusal::Changed) => Ok(None),
            outcome => {
                taken(api, tenant, view.conversation, outcome, true).await?;
                Ok(Some(changed(contact, view.conversation, warnings)))
            }
        }
    }
}

fn not_held() -> Problem {
    checks::forbidden("an agent's token can change only a contact that the agent is serving or wrapping up")
}

/// The conversation of a contact that is open or in wrap-up. `agent` must hold the contact.
async fn find(api: &Api, tenant: TenantId, contact: ContactId, agent: Option<SeatId>) -> Result<ConversationView, Problem> {
    if let Some(view) = open_contact(api, tenant, contact).await? {
        let holder = view.contact.filter(|open| open.role == OwnerRole::InService).map(|open| open.seat);
        return if agent.is_none() || agent == holder { Ok(view) } else { Err(not_held()) };
    }
    let question = api.node(tenant).query(tenant, move |machine| {
        let has_claim = |seat| {
            let claims = machine.seat_snapshot(seat).map(|snapshot| snapshot.claims).unwrap_or_default();
            claims.iter().any(|claim| claim.contact == contact && claim.role.is_none())
        };
        machine.conversation(agent.is_none_or(has_claim).then(|| machine.conversation_in_wrap_up(contact))??)
    });
    let found = question.await.map_err(|error| Problem::of_port(&error))?;
    found.ok_or_else(|| if agent.is_some() { not_held() } else { conversations::unknown_contact() })
}

/// Applies a JSON merge patch (RFC 7396).
fn merged(mut target: Attributes, patch: &Attributes) -> Attributes {
    for (key, value) in patch {
        match value {
            Value::Null => drop(target.remove(key)),
            Value::Object(inner) => {
                let place = target.entry(key.clone()).or_insert(Value::Null);
                let old = if let Value::Object(old) = place.take() { old } else { Map::new() };
                *place = merged(old, inner).into();
            }
            _ => drop(target.insert(key.clone(), value.clone())),
        }
    }
    target
}

#[cfg(test)]
mod tests {
    use super::merged;
    use serde_json::{Value, json};

    #[test]
    fn objects_merge_null_removes_and_anything_else_replaces() {
        for (target, patch, expected) in [
            (json!({ "a": 1, "b": 2 }), json!({ "a": null, "c": 3, "d": null }), json!({ "b": 2, "c": 3 })),
            (json!({ "a": { "x": 1, "y": 2 } }), json!({ "a": { "y": null, "z": 3 } }), json!({ "a": { "x": 1, "z": 3 } })),
            (json!({ "a": [1, 2], "b": { "x": 1 } }), json!({ "a": [null], "b": 5 }), json!({ "a": [null], "b": 5 })),
            (json!({ "a": "text", "b": null }), json!({ "a": { "x": { "y": null } } }), json!({ "a": { "x": {} }, "b": null })),
        ] {
            let result = merged(target.as_object().expect("an object").clone(), patch.as_object().expect("an object"));
            assert_eq!(Value::Object(result), expected);
        }
    }
}
