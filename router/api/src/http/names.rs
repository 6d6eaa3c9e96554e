//! Names behind the symbols that the machine keeps: what the active policy calls its queues, classes, skills and steps.
//!
//! The tenant also keeps the text of undeclared names that are in use, and a write that brings one gets a [`Warning`]. Any other
//! symbol (a queue of the policy before) is shown as `#` and its hexadecimal digits, never left out.

use super::Api;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap};
use tidegate_core::Tenant;
use tidegate_core::policy::WholePolicy;
use tidegate_core::policy::nearest;
use tidegate_http::Problem;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::input::{Admin, Input};
use tidegate_model::mask::mask_text;
use tidegate_model::name::{Level, QueueName, SkillName, symbol, written_symbol};
use tidegate_model::policy::{AI_SKILL, AgentProfile};
use tidegate_model::record::built_in_reasons;
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

/// The names of one tenant's active policy.
#[derive(Default)]
pub(super) struct Names {
    texts: HashMap<u64, String>,
    steps: HashMap<QueueName, Vec<String>>,
    /// Extra skills of the contacts that were asked about.
    skills: HashMap<ConversationId, Vec<(SkillName, Level)>>,
}

impl Names {
    /// Reads them from the tenant's machine.
    ///
    /// # Errors
    /// As a query.
    pub(super) async fn read(api: &Api, tenant: TenantId) -> Result<Self, Problem> {
        Self::read_with_skills(api, tenant, Vec::new()).await
    }

    /// As [`Self::read`], with the extra skills of these conversations' contacts.
    pub(super) async fn read_with_skills(api: &Api, tenant: TenantId, conversations: Vec<ConversationId>) -> Result<Self, Problem> {
        let names = api.node(tenant).query(tenant, move |machine| {
            let mut names = machine.policy().map(Self::of).unwrap_or_default();
            names.texts.extend(machine.kept_names().map(|(symbol, text)| (symbol, text.to_owned())));
            names.texts.extend(built_in_reasons().map(|reason| (symbol(reason), reason.to_owned())));
            names.skills = conversations.iter().map(|id| (*id, machine.contact_skills(*id))).collect();
            names
        });
        let mut names = names.await.map_err(|error| Problem::of_port(&error))?;
        api.node(tenant).live().tallies().read(tenant, |tally| {
            names.texts.extend(tally.rules().map(|rule| (symbol(rule), rule.clone())));
        });
        Ok(names)
    }

    fn of(policy: &WholePolicy) -> Self {
        let queues = policy.queues.iter().map(|queue| &queue.name);
        let all = queues
            .chain(policy.classes.iter().map(|class| &class.name))
            .chain(&policy.skills)
            .chain(policy.orders.iter().map(|order| &order.name))
            .chain(policy.refusals.iter().map(|rule| &rule.reason));
        let steps = |queue: &tidegate_model::policy::Queue| queue.steps.iter().map(|step| step.name.clone()).collect();
        Self {
            texts: all.map(|name| (symbol(name), name.clone())).collect(),
            steps: policy.queues.iter().map(|queue| (QueueName::of(&queue.name), steps(queue))).collect(),
            skills: HashMap::new(),
        }
    }

    /// Adds names that the active policy may not have.
    pub(super) fn extend(&mut self, texts: HashMap<u64, String>) {
        self.texts.extend(texts);
    }

    /// The text of a symbol; nothing for "none".
    pub(super) fn text(&self, symbol: u64) -> Option<String> {
        (symbol != 0).then(|| self.texts.get(&symbol).cloned().unwrap_or_else(|| format!("#{symbol:016x}")))
    }

    /// Level by extra skill of a conversation's contact.
    pub(super) fn skills(&self, conversation: ConversationId) -> BTreeMap<String, u8> {
        let skills = self.skills.get(&conversation).into_iter().flatten();
        skills.filter_map(|(skill, level)| Some((self.text(skill.0)?, level.0))).collect()
    }

    /// The name of a step of a queue.
    pub(super) fn step(&self, queue: QueueName, step: u8) -> Option<&str> {
        self.steps.get(&queue)?.get(usize::from(step)).map(String::as_str)
    }
}

/// Something that was accepted but is probably a mistake.
#[derive(Serialize, ToSchema)]
pub(super) struct Warning {
    /// `unknown-skill`, `unknown-queue`, `rules-unavailable` or `resource-affected`.
    code: &'static str,
    /// The field of the request, as a JSON pointer.
    field: String,
    /// What is wrong and what to do.
    detail: String,
}

impl Warning {
    pub(super) fn no_rules() -> Self {
        let detail = "no routing rules were applied, because this node lacks the active policy's text; activate the policy again";
        Self { code: "rules-unavailable", field: "/attributes".into(), detail: detail.into() }
    }

    fn unknown(code: &'static str, field: String, problem: &str, name: &str, declared: &[String]) -> Self {
        let remedy = match nearest(name, declared.iter().map(String::as_str)) {
            Some(meant) => format!("did you mean \"{meant}\"?"),
            None => "correct the name, or add it to the policy".into(),
        };
        // Masked as in a problem: it quotes what was sent.
        Self { code, field: mask_text(&field), detail: mask_text(&format!("{problem}; {remedy}")) }
    }

    fn skill(name: &str, declared: &[String], effect: &str) -> Self {
        let field = format!("/skills/{}", name.replace('~', "~0").replace('/', "~1"));
        let problem = format!("the active policy does not declare the skill \"{name}\", so {effect}");
        Self::unknown("unknown-skill", field, &problem, name, declared)
    }
}

/// The symbol that a request means by a skill: the `#…` form in which a symbol is shown means that symbol.
pub(super) fn skill_of(text: &str) -> SkillName {
    written_symbol(text).map_or_else(|| SkillName::of(text), SkillName)
}

/// Those of `skills` that the active policy does not declare and, only if there are any, all that it declares.
fn undeclared(machine: &Tenant, skills: &[String]) -> (Vec<String>, Vec<String>) {
    let is_unknown = |name: &&String| *name != AI_SKILL && !machine.declares_skill(skill_of(name));
    let unknown: Vec<String> = skills.iter().filter(is_unknown).cloned().collect();
    let declared = machine.policy().filter(|_| !unknown.is_empty()).map(|policy| policy.skills.clone());
    (unknown, declared.unwrap_or_default())
}

/// Call before a contact asks for `skills`: logs the text of the undeclared ones, because the request carries symbols only.
///
/// # Errors
/// As a query or a write.
pub(super) async fn keep_contact_skills(api: &Api, tenant: TenantId, skills: Vec<String>) -> Result<Vec<Warning>, Problem> {
    if skills.is_empty() {
        return Ok(Vec::new());
    }
    let node = api.node(tenant);
    let question = node.query(tenant, move |machine| undeclared(machine, &skills));
    let (unknown, declared) = question.await.map_err(|error| Problem::of_port(&error))?;
    if !unknown.is_empty() {
        let names = unknown.iter().map(String::as_bytes).collect::<Vec<_>>().join(&0xff);
        let entry = Input::Admin(Admin::Names { names: &names });
        node.submit(tenant, &entry).await.map_err(|error| Problem::of_port(&error))?;
    }
    Ok(unknown.iter().map(|name| Warning::skill(name, &declared, "the contact waits until an agent has it")).collect())
}

/// Call before an input carries a reason or a code: logs its text if it is new, so that events and the history can show it.
pub(super) async fn keep_reason(api: &Api, tenant: TenantId, text: &str) -> Result<(), Problem> {
    let (node, symbol) = (api.node(tenant), symbol(text));
    let is_new = node.query(tenant, move |machine| !machine.is_recent_name(symbol));
    if is_new.await.map_err(|error| Problem::of_port(&error))? {
        node.submit(tenant, &Input::Admin(Admin::Names { names: text.as_bytes() }))
            .await
            .map_err(|error| Problem::of_port(&error))?;
    }
    Ok(())
}

/// The response to a written agent, with a warning for each undeclared skill. The write stands even if the policy cannot be read now.
pub(super) async fn warn_of_agent(api: &Api, tenant: TenantId, profile: &AgentProfile, response: Value) -> Value {
    let skills: Vec<String> = profile.skills.iter().map(|skill| skill.skill.clone()).collect();
    let (unknown, declared) = api.node(tenant).query(tenant, move |machine| undeclared(machine, &skills)).await.unwrap_or_default();
    warned(response, unknown.iter().map(|name| Warning::skill(name, &declared, "no queue asks for it")).collect())
}

/// The response to a written account, with a warning if the policy has no such queue.
pub(super) async fn warn_of_account(api: &Api, tenant: TenantId, queue: &str, response: Value) -> Value {
    let queues = |machine: &Tenant| Some(machine.policy()?.queues.iter().map(|queue| queue.name.clone()).collect::<Vec<_>>());
    let Ok(Some(declared)) = api.node(tenant).query(tenant, queues).await else { return response };
    let meant = written_symbol(queue).unwrap_or_else(|| symbol(queue));
    if queue.is_empty() || declared.iter().any(|name| symbol(name) == meant) {
        return response;
    }
    let problem = format!("the active policy has no queue \"{queue}\", so contacts go to the default queue");
    warned(response, vec![Warning::unknown("unknown-queue", "/queue".into(), &problem, queue, &declared)])
}

/// The response to a changed policy, with a warning for each resource that the policy no longer suits.
pub(super) async fn warn_of_resources(api: &Api, tenant: TenantId, response: Value) -> Value {
    let Ok(resources) = api.resources() else { return response };
    // The change stands even if this node cannot get the new policy now.
    let _or_behind = tidegate_model::port::Ingress::catch_up(api.cells(), tenant).await;
    let mut warnings = Vec::new();
    for resource in resources.list(tenant).await {
        for warning in &resource.warnings {
            let detail = mask_text(&format!("resource {}/{}: {warning}", resource.kind, resource.name));
            warnings.push(Warning { code: "resource-affected", field: String::new(), detail });
        }
    }
    warnings.truncate(super::roster::SKILLS_MAX);
    warned(response, warnings)
}

fn warned(mut response: Value, warnings: Vec<Warning>) -> Value {
    if !warnings.is_empty() {
        response["warnings"] = json!(warnings);
    }
    response
}

/// The schema of an object that may also carry `warnings`.
pub(super) fn with_warnings(mut schema: RefOr<Schema>) -> RefOr<Schema> {
    if let RefOr::T(Schema::Object(object)) = &mut schema {
        object.properties.insert("warnings".into(), super::shape::list(Warning::schema(), super::roster::SKILLS_MAX));
    }
    schema
}
