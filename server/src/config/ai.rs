//! Checks AI agents, from the file or the API: their FAQs, the queues in which people take over, and whether the policy keeps the two apart.
//!
//! A FAQ is read here, and learnt in `tidegate-ai-agents`.

use super::check::{Faults, cost_problem, skill_problems};
use super::file::{Ai, AiEmbeddings, AiVision, SecondModel, Tenant};
use super::layers::Path as Field;
use super::model::{read_endpoint, read_model};
use super::tenant_limits::{report, table_check};
use crate::config::Checked;
use crate::suggest::unknown;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;
use tidegate_ai::gate::GateLimits;
use tidegate_ai::{AiAgent, Embedder, Modes};
use tidegate_ai_agents::{AiConfig, EmbeddingsConfig, ModelConfig, Setup, TrustFile, read_faq_from};
use tidegate_answers::Thresholds;
use tidegate_answers::dialogue::{Mode, Patience};
use tidegate_answers::faq::Faq;
use tidegate_channels::channel::{Check, Contents};
use tidegate_channels::provider::Account;
use tidegate_core::policy::WholePolicy;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AI_SKILL, AccountProfile, AgentProfile, Delivery, PolicyView, Requirement};
use tidegate_model::{AccountId, Level, Millis, QueueName, SeatId, TenantId, pool};

/// Contacts that one seat may have at once: the core's own limit.
const SLOTS_MAX: u16 = 64;
const SEATS_MAX: u32 = 4_096;
/// A day.
const SILENCE_MAX: u32 = 1_440;
/// FAQ files of an agent that came over the API.
const FAQS_MAX: usize = 16;
/// Of an embedding or vision model. A smaller budget does not cover one batch of passages.
const TOKENS_PER_MINUTE_MIN: u32 = 20_000;
const TIMEOUT_S_MAX: u32 = 120;
const GREETING_CHARS_MAX: usize = 500;
const TONE_CHARS_MAX: usize = 200;
const INSTRUCTIONS_CHARS_MAX: usize = 4_000;
const SEAT_PROBLEM: &str = "must be 1 or more and differ from the tenant's other seats";

/// The AI agents of a tenant in the file.
pub(super) fn read_ai(base: &Path, tenant: &Tenant, at: &Field, policy: &WholePolicy, faults: &mut Faults<'_>) -> Vec<AiConfig> {
    let mut seats: BTreeSet<u64> = tenant.agent.iter().map(|agent| agent.seat).collect();
    let mut found = Vec::new();
    for (index, ai) in tenant.ai.iter().enumerate() {
        let mut table = table_check(tenant, base, Some(policy));
        if !seats.insert(ai.seat) && ai.seat != 0 {
            table.error("seat", SEAT_PROBLEM);
        }
        let further = pool::seats(SeatId(ai.seat), ai.seats.unwrap_or(1).min(SEATS_MAX)).skip(1);
        if let Some(taken) = further.filter(|seat| !seats.insert(seat.0)).min() {
            table.error("seats", format!("needs the seat {}, which another agent has", taken.0));
        }
        found.extend(check(ai, &mut table));
        report(&table, &at.then("ai").at(index), &format!("ai \"{}\"", ai.name), faults);
    }
    found
}

/// One AI agent. The result does not depend on the policy, which may change while it serves.
pub(crate) fn check(ai: &Ai, check: &mut Check<'_>) -> Option<AiConfig> {
    if ai.seat == 0 {
        check.error("seat", SEAT_PROBLEM);
    }
    if ai.name.is_empty() || ai.name.len() > NAME_BYTES_MAX {
        check.error("name", format!("must be 1 to {NAME_BYTES_MAX} bytes"));
    }
    if !(1..=SLOTS_MAX).contains(&ai.slots) {
        let another = if check.is_confined() { "AI agent" } else { "[[tenant.ai]]" };
        check.error(
            "slots",
            format!("must be 1 to {SLOTS_MAX}, found {}; raise `seats` for more, or add another {another}", ai.slots),
        );
    }
    let seats = ai.seats.unwrap_or(1);
    if !(1..=SEATS_MAX).contains(&seats) {
        check.error("seats", format!("must be 1 to {SEATS_MAX}, found {seats}"));
    } else if seats > 1 && ai.seat >= pool::STEP {
        check.error("seat", format!("must be below {} for an AI agent with several seats", pool::STEP));
    } else if (1..seats).contains(&ai.questions_per_minute) {
        check.error("questions_per_minute", format!("must be 0, or at least {seats}: one for each seat"));
    }
    if !(1..=SILENCE_MAX).contains(&ai.silence_minutes) {
        check.error("silence_minutes", format!("must be 1 to {SILENCE_MAX} minutes, found {}", ai.silence_minutes));
    }
    for (skill, level) in &ai.skills {
        for problem in skill_problems(skill, *level, check.policy) {
            check.error(&format!("skills.{skill}"), problem);
        }
    }
    if let Some(problem) = cost_problem(ai.cost_ms) {
        check.error("cost_ms", problem);
    }
    if let Some(policy) = check.policy {
        check_queues(ai, policy, check);
    }
    let greeting = ai.greeting.clone().unwrap_or_default();
    let tone = read_wording("tone", ai.tone.as_deref(), TONE_CHARS_MAX, check).map(|tone| format!("Your tone: {tone}"));
    let instructions = read_wording("instructions", ai.instructions.as_deref(), INSTRUCTIONS_CHARS_MAX, check);
    let config = AiConfig {
        tenant: check.account.tenant,
        seat: SeatId(ai.seat),
        seats,
        profile: profile(ai),
        agent: agent(ai),
        faqs: read_faqs(ai, check),
        model: ai.model.as_ref().and_then(|model| read_model(model, check)),
        greeting_en: read_wording("greeting.en", greeting.en.as_deref(), GREETING_CHARS_MAX, check),
        greeting_zh: read_wording("greeting.zh", greeting.zh.as_deref(), GREETING_CHARS_MAX, check),
        guidance: tone.into_iter().chain(instructions).collect::<Vec<_>>().join("\n"),
        embeddings: ai.embeddings.as_ref().and_then(|given| read_embeddings(given, check)),
        vision: ai.vision.as_ref().and_then(|given| read_vision(given, check)),
        trust: ai.trust.as_ref().map(|file| check.base.join(file)),
        learns: ai.learns,
        trusted: read_trust(ai, check),
    };
    check.errors.is_empty().then_some(config)
}

/// A blank text counts as not set.
fn read_wording(key: &str, text: Option<&str>, chars_max: usize, check: &mut Check<'_>) -> Option<String> {
    let text = text.map(str::trim).filter(|text| !text.is_empty())?;
    if text.chars().count() > chars_max {
        check.error(key, format!("must be at most {chars_max} characters"));
    }
    Some(text.to_owned())
}

/// An embedding model from the keys of `[tenant.ai.embeddings]`, without a configuration.
///
/// # Errors
/// The first key that is wrong.
pub fn embedder(settings: serde_json::Value) -> anyhow::Result<Embedder> {
    let account = Account { tenant: TenantId(0), account: AccountId(0), name: String::new() };
    let mut check = Check::new(account, AccountProfile::new("", Delivery::View), Path::new(""), None);
    let config = read_embeddings(&crate::settings::Setting::from_json(&settings).read::<AiEmbeddings>()?, &mut check)
        .filter(|_| check.errors.is_empty());
    let (key, problem) = check.errors.into_iter().next().unwrap_or_default();
    Ok(config.ok_or_else(|| anyhow::anyhow!("{key}: {problem}"))?.embedder()?)
}

fn read_embeddings(given: &AiEmbeddings, check: &mut Check<'_>) -> Option<EmbeddingsConfig> {
    let AiEmbeddings { answer_similarity, answer_lead, offer_similarity, .. } = *given;
    for (key, value) in
        [("answer_similarity", answer_similarity), ("answer_lead", answer_lead), ("offer_similarity", offer_similarity)]
    {
        if !(0.0..=1.0).contains(&value) {
            check.error(&format!("embeddings.{key}"), format!("must be 0 to 1, found {value}"));
        }
    }
    let AiEmbeddings { address, model, key_file, requests_per_minute, tokens_per_minute, extra, omit, .. } = given.clone();
    if extra.keys().chain(&omit).any(|field| field == "input") {
        check.error("embeddings", "Tidegate sets \"input\" itself; remove it from extra and omit");
    }
    let endpoint = SecondModel {
        provider: None,
        address,
        model,
        key_file,
        requests_per_minute,
        tokens_per_minute,
        max_tokens: 1,
        extra,
        omit,
    };
    let model = read_single("embeddings", &endpoint, given.timeout_s, check)?;
    Some(EmbeddingsConfig { model, thresholds: Thresholds { answer_similarity, answer_lead, offer_similarity } })
}

fn read_vision(given: &AiVision, check: &mut Check<'_>) -> Option<ModelConfig> {
    let AiVision { address, model, key_file, requests_per_minute, tokens_per_minute, max_tokens, extra, omit, .. } = given.clone();
    let endpoint =
        SecondModel { provider: None, address, model, key_file, requests_per_minute, tokens_per_minute, max_tokens, extra, omit };
    read_single("vision", &endpoint, given.timeout_s, check)
}

/// A model without a fallback.
fn read_single(table: &str, given: &SecondModel, timeout_s: u32, check: &mut Check<'_>) -> Option<ModelConfig> {
    if !(1..=TIMEOUT_S_MAX).contains(&timeout_s) {
        check.error(&format!("{table}.timeout_s"), format!("must be 1 to {TIMEOUT_S_MAX} seconds, found {timeout_s}"));
    }
    if given.tokens_per_minute < TOKENS_PER_MINUTE_MIN {
        let problem = format!("must be at least {TOKENS_PER_MINUTE_MIN}, found {}", given.tokens_per_minute);
        check.error(&format!("{table}.tokens_per_minute"), problem);
        return None;
    }
    let (endpoints, timeout) = (vec![read_endpoint(given, table, check)?], Duration::from_secs(timeout_s.into()));
    // Only a request's own timeout counts towards the breaker, so it ends just before the whole one.
    Some(ModelConfig { endpoints, mode: Mode::Alone, timeout, first_token_timeout: timeout * 19 / 20, egress: check.egress() })
}

fn profile(ai: &Ai) -> AgentProfile {
    let skills = ai.skills.iter().filter(|(skill, _)| *skill != AI_SKILL);
    let skills = skills.map(|(skill, level)| Requirement { skill: skill.clone(), level: Level(*level) });
    let machine = Requirement { skill: AI_SKILL.to_owned(), level: Level::MAX };
    AgentProfile { name: ai.name.clone(), skills: skills.chain([machine]).collect(), units: ai.slots, cost_ms: ai.cost_ms }
}

fn agent(ai: &Ai) -> AiAgent {
    AiAgent {
        people: QueueName::of(&ai.people),
        skilled: ai.queues.iter().map(|(about, queue)| (about.clone(), QueueName::of(queue))).collect(),
        modes: Modes {
            usual: ai.mode.into(),
            named: ai.modes.iter().map(|(name, mode)| (name.clone(), (*mode).into())).collect(),
            ..Modes::default()
        },
        patience: Patience::default(),
        for_people: BTreeSet::new(),
        silence: Millis(u64::from(ai.silence_minutes) * 60_000),
        leaves_asides: false,
        limits: GateLimits { slots: ai.slots, requests_per_minute: ai.questions_per_minute, ..GateLimits::default() },
    }
}

fn read_trust(ai: &Ai, check: &mut Check<'_>) -> BTreeMap<String, Mode> {
    if check.is_confined() {
        for (key, _) in [("trust", ai.trust.is_some()), ("learns", ai.learns)].into_iter().filter(|(_, is_set)| *is_set) {
            check.error(key, "needs a file on the node, so only the configuration file can set it; use `modes` instead");
        }
        return BTreeMap::new();
    }
    match ai.trust.as_ref().map(|file| TrustFile::read(&check.base.join(file))).transpose() {
        Ok(file) => file.unwrap_or_default().modes(),
        Err(problem) => {
            check.error("trust", format!("{problem:#}"));
            BTreeMap::new()
        }
    }
}

fn read_faqs(ai: &Ai, check: &mut Check<'_>) -> Vec<Faq> {
    if ai.faq.is_empty() && ai.model.is_none() {
        let example = if check.is_confined() { "an entry of `files`" } else { "examples/faq/shop.en.toml" };
        check.error("faq", format!("is empty; name a FAQ, such as {example}"));
    }
    if check.is_confined() && (ai.faq.len() > FAQS_MAX || BTreeSet::from_iter(&ai.faq).len() < ai.faq.len()) {
        check.error("faq", format!("must name at most {FAQS_MAX} files, each once"));
        return Vec::new();
    }
    let mut faqs = Vec::new();
    for (index, path) in ai.faq.iter().enumerate() {
        let key = format!("faq[{index}]");
        // A file of the node that is missing is reported when it is read.
        let file = if check.is_confined() {
            check.file(&key, path)
        } else {
            check.optional_file(&key, path).or_else(|| Some(Contents::on_disk(check.base.join(path))))
        };
        match file.as_ref().map(read_faq_from) {
            Some(Ok((faq, findings))) => {
                if check.is_confined() {
                    check.warnings.extend(findings.iter().take(20).map(|finding| (key.clone(), finding.to_string())));
                } else if let Some(finding) = faq.malformed_row() {
                    check.warnings.push((key.clone(), finding.to_string()));
                }
                faqs.push(faq);
            }
            Some(Err(problem)) => check.error(&key, format!("{problem:#}")),
            None => {}
        }
    }
    faqs
}

fn check_queues(ai: &Ai, policy: PolicyView<'_>, check: &mut Check<'_>) {
    let has = |skill: &str, level: Level| has_skill(ai, skill, level);
    for (key, problem) in hand_over_problems(ai, policy) {
        check.error(&key, problem);
    }
    if !policy.queues.iter().flat_map(|queue| &queue.steps).any(|step| step.admits(has)) {
        check.error("seat", "no queue in the policy offers contacts to this AI agent; add a step with who = \"ai\"");
    }
}

fn has_skill(ai: &Ai, skill: &str, level: Level) -> bool {
    skill == AI_SKILL || ai.skills.get(skill).is_some_and(|own| Level(*own) >= level)
}

/// Each hand-over queue that the policy lacks, or that would offer its contacts to the AI agent again, with the key that names it.
pub(crate) fn hand_over_problems(ai: &Ai, policy: PolicyView<'_>) -> Vec<(String, String)> {
    let problem = |name: &String| {
        let Some(queue) = policy.queues.iter().find(|queue| queue.name == *name) else {
            return Some(unknown(name, &policy.queues.iter().map(|queue| queue.name.as_str()).collect::<Vec<_>>()));
        };
        let step = &queue.steps.iter().find(|step| step.admits(|skill, level| has_skill(ai, skill, level)))?.name;
        Some(format!(
            "step \"{step}\" of queue \"{name}\" would offer its contacts to the AI agent again; write who = \"not ai\" there"
        ))
    };
    let specialists = ai.queues.iter().map(|(about, queue)| (format!("queues.{about}"), queue));
    let all = specialists.chain([("people".to_owned(), &ai.people)]);
    all.filter_map(|(key, name)| Some((key, problem(name)?))).collect()
}

/// Gives a replay the forms and tools that a configuration has for its AI agent's tenant.
pub fn with_actions_of(setup: Setup, checked: &Checked) -> Setup {
    let Some(tenant) = setup.tenant() else { return setup };
    let tools: Vec<_> = checked.tools.iter().filter(|(owner, _)| *owner == tenant).map(|(_, tool)| tool.clone()).collect();
    setup.with_actions(checked.forms.get(&tenant).cloned().unwrap_or_default(), &tools)
}
