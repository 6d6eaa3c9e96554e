//! What a configuration file sets beside policies, rosters and resources: a tenant's [`Item`]s, and how people sign in.
//!
//! An item is JSON here, and null where it does not exist. The rules of the API's own routes check it.

use super::library::{CannedReply, FaqEntry, id_of, read_entry, read_reply};
use super::training::exercise::StoredExercise;
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::{Api, peak_plans, roster, webhooks};
use crate::oidc::RoleOf;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fmt;
use tidegate_http::Problem;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::{SeatId, TenantId};
use tidegate_people::{AgentKey, SignInRules, customers_and_blocks};

/// Something of a tenant that is stored beside the log, and that both the file and the API can write.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Item {
    /// The tenant's name: a string.
    Name,
    /// An agent's attributes: an object.
    Attributes(SeatId),
    /// A canned reply, by id: the body of its PUT.
    Reply(String),
    /// An exercise of trainee mode, by id: the body of its PUT.
    Exercise(String),
    /// A FAQ entry, by id: the body of its PUT.
    Faq(String),
}

/// An item's value, checked.
enum Checked {
    Name(Option<String>),
    Attributes(SeatId, Map<String, Value>),
    Reply(String, Option<CannedReply>),
    Exercise(String, Option<Box<StoredExercise>>),
    Faq(String, Option<FaqEntry>),
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name => f.write_str("the name"),
            Self::Attributes(seat) => write!(f, "the table of attributes of seat {}", seat.0),
            Self::Exercise(id) => write!(f, "the exercise {id}"),
            Self::Reply(id) => write!(f, "the canned reply {id}"),
            Self::Faq(id) => write!(f, "the FAQ entry {id}"),
        }
    }
}

impl Item {
    /// Its stored key, which never changes.
    pub fn key(&self) -> String {
        match self {
            Self::Name => "name".to_owned(),
            Self::Attributes(seat) => format!("attributes/{}", seat.0),
            Self::Exercise(id) => format!("exercise/{id}"),
            Self::Reply(id) => format!("reply/{id}"),
            Self::Faq(id) => format!("faq/{id}"),
        }
    }

    /// The reverse of [`Self::key`].
    pub fn of_key(key: &str) -> Option<Self> {
        match key.split_once('/') {
            None if key == "name" => Some(Self::Name),
            Some(("attributes", seat)) => seat.parse().ok().map(|seat| Self::Attributes(SeatId(seat))),
            Some(("exercise", id)) => Some(Self::Exercise(id.to_owned())),
            Some(("reply", id)) => Some(Self::Reply(id.to_owned())),
            Some(("faq", id)) => Some(Self::Faq(id.to_owned())),
            _ => None,
        }
    }

    /// Refuses a value that the API would refuse.
    pub fn check(&self, value: &Value) -> Result<(), Problem> {
        self.checked(value).map(drop)
    }

    fn checked(&self, value: &Value) -> Result<Checked, Problem> {
        let fields = |body: &Value| Fields::read(body.to_string().as_bytes());
        let given = (!value.is_null()).then_some(value);
        Ok(match self {
            Self::Name => {
                Checked::Name(given.map(|name| fields(&json!({ "name": name }))?.text("name", 1..=NAME_BYTES_MAX)).transpose()?)
            }
            Self::Attributes(seat) => {
                let read =
                    |attributes: &Value| roster::read_attributes(fields(&json!({ "attributes": attributes }))?.any("attributes")?);
                Checked::Attributes(*seat, given.map(read).transpose()?.unwrap_or_default())
            }
            Self::Exercise(id) => {
                let own = given.map(|body| StoredExercise::read(id_of(id.clone())?, &fields(body)?));
                Checked::Exercise(id.clone(), own.transpose()?.map(Box::new))
            }
            Self::Reply(id) => {
                Checked::Reply(id.clone(), given.map(|body| read_reply(id_of(id.clone())?, &fields(body)?)).transpose()?)
            }
            Self::Faq(id) => {
                Checked::Faq(id.clone(), given.map(|body| read_entry(id_of(id.clone())?, &fields(body)?)).transpose()?)
            }
        })
    }

    /// Stores a value; null removes the item.
    pub async fn write(&self, api: &Api, tenant: TenantId, value: &Value) -> Result<(), Problem> {
        let people = api.people();
        let written = match self.checked(value)? {
            Checked::Name(name) => people.name_tenant(tenant, name).await,
            Checked::Attributes(seat, attributes) => {
                let (access, _) = api.seat_access(tenant, seat).await?;
                people.write_agent_attributes(AgentKey { tenant, seat, removals: access.removals }, attributes).await
            }
            Checked::Exercise(id, own) => people.write_document(tenant, &id, |_| Ok(own.map(|own| *own))).await,
            Checked::Reply(id, reply) => people.write_document(tenant, &id, |_| Ok(reply)).await,
            Checked::Faq(id, entry) => people.write_document(tenant, &id, |_| Ok(entry)).await,
        };
        written.map_err(to_problem)
    }
}

/// The items that a tenant has, and the login of each agent who has one.
pub async fn read_all(api: &Api, tenant: TenantId) -> Result<(BTreeMap<Item, Value>, BTreeMap<SeatId, String>), Problem> {
    let agents = api.node(tenant).query(tenant, move |machine| {
        let key = |seat| AgentKey { tenant, seat, removals: machine.seat_access(seat).removals };
        machine.agents().iter().map(|agent| key(agent.seat)).collect::<Vec<_>>()
    });
    let agents = agents.await.map_err(|error| Problem::of_port(&error))?;
    let (people, documents) = (api.people(), &api.workplace()?.documents);
    let mut items: BTreeMap<_, _> = people.tenant_name(tenant).map(|name| (Item::Name, Value::from(name))).into_iter().collect();
    let attributes = agents.iter().map(|agent| (Item::Attributes(agent.seat), people.agent_attributes(*agent)));
    items.extend(attributes.filter(|(_, attributes)| !attributes.is_empty()).map(|(item, attributes)| (item, attributes.into())));
    for CannedReply { id, title, text } in documents.list::<CannedReply>(tenant) {
        items.insert(Item::Reply(id), json!({ "title": title, "text": text }));
    }
    for FaqEntry { id, questions, answer, tool, form } in documents.list::<FaqEntry>(tenant) {
        let mut body = json!({ "questions": questions, "answer": answer });
        for (key, name) in [("tool", tool), ("form", form)] {
            if let Some(name) = name {
                body[key] = json!(name);
            }
        }
        items.insert(Item::Faq(id), body);
    }
    items.extend(documents.list::<StoredExercise>(tenant).into_iter().map(|own| (Item::Exercise(own.id), json!(own.exercise))));
    let logins = people.logins();
    Ok((items, agents.iter().filter_map(|agent| Some((agent.seat, logins.get(agent)?.first()?.clone()))).collect()))
}

/// What a tenant has that no file can declare, each with its kind and name.
pub async fn left_out(api: &Api, tenant: TenantId) -> Result<Vec<(&'static str, String)>, Problem> {
    let (people, now_ms) = (api.people(), api.workplace()?.documents.now_ms());
    let users = people.users(Some(tenant)).await.map_err(to_problem)?;
    let mut all: Vec<_> = users.into_iter().map(|(user, _)| ("user", user.login)).collect();
    for token in api.security().map(|security| security.tokens.list()).unwrap_or_default() {
        let is_session = token.name.starts_with("user:") || token.name.starts_with("oidc:");
        if token.tenant == Some(tenant.0) && !is_session && token.revoked_ms.is_none() && token.expires_ms > now_ms {
            all.push(("token", token.name));
        }
    }
    all.extend(webhooks::ids(api, tenant).await?.into_iter().map(|id| ("webhook", id)));
    all.extend(people.suspended_since_ms(tenant).map(|_| ("suspension", tenant.0.to_string())));
    all.extend(peak_plans::switched_on(api, tenant).await?.into_iter().map(|name| ("peak_plan", name)));
    let (customers, blocks) = customers_and_blocks(&api.workplace()?.documents, tenant);
    all.extend((customers > 0).then(|| ("customers", tenant.0.to_string())));
    all.extend((blocks > 0).then(|| ("blocks", tenant.0.to_string())));
    Ok(all)
}

/// Has sign-in sign with the first of these secrets and accept all of them, whatever they are at the time. `users_key` derives a
/// key like the workplace's from a secret.
pub fn follow_secrets(
    api: &Api,
    secrets: std::sync::Arc<dyn Fn() -> Vec<Vec<u8>> + Send + Sync>,
    users_key: fn(&[u8]) -> [u8; 32],
) {
    if let Some(sign_in) = api.security().and_then(|security| security.oidc.as_ref()) {
        sign_in.provider.follow_secrets(secrets.clone());
    }
    api.people().attach_signing_keys(Box::new(move || secrets().iter().map(|secret| users_key(secret)).collect()));
}

/// How people sign in from now on. `map` is that of single sign-on, if the node has it.
pub fn replace_sign_in(api: &Api, rules: SignInRules, map: Option<Vec<RoleOf>>) {
    api.people().replace_sign_in_rules(rules);
    if let Some((sign_in, map)) = api.security().and_then(|security| security.oidc.as_ref()).zip(map) {
        sign_in.provider.replace_map(map);
    }
}
