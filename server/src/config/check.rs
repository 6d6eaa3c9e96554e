//! Checks a configuration and every file that it names, and turns it into what the node and its channels take.
//!
//! All faults that can be named at once are, each as `place: field: what; remedy`, where the place is `file:line:column` or
//! the variable that gave the value. A fault of the TOML itself, or of a policy, ends the reading of that file only. Nothing
//! is started here, and no token is ever part of a message.

use super::cluster::Membership;
use super::file::{
    Admin, Agent, DeskSettings, EventSettings, File, Files, LogFormat, OnConflict, Role, Tenant, WebSettings, WebhookSettings,
};
use super::layers::{Environment, Path as Field, Places, layers};
use crate::channels::{Accounts, Registry, Table};
use crate::suggest::unknown;
use anyhow::anyhow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::{Path, PathBuf};
use tidegate_ai::Library;
use tidegate_ai_agents::AiConfig;
use tidegate_answers::form::Forms;
use tidegate_answers::review::Reviewer;
use tidegate_channels::channel::Check;
use tidegate_core::policy::WholePolicy;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AgentProfile, PolicyView, Requirement};
use tidegate_model::{CellId, Level, Millis, SeatId, ShardId, TenantId};
use tidegate_router::auth::{self, AdminGrant, Admins};
use tidegate_router::blobs::BlobLimits;
use tidegate_router::cell::Retain;
use tidegate_router::http::workplace::declared::Item;
use tidegate_router::node::{PolicyText, TenantConfig};
use tidegate_router::traces::TracesConfig;
use tracing_subscriber::EnvFilter;

/// A configuration, read and checked.
#[derive(Debug)]
pub struct Checked {
    /// Address to listen on.
    pub listen: String,
    /// Where the node keeps its log.
    pub data_dir: PathBuf,
    /// Size of the log's files, in bytes.
    pub segment_bytes: u32,
    /// How much of the old log stays.
    pub retain: Retain,
    /// Memory written ahead at the start, in bytes.
    pub prefault_bytes: u64,
    /// The longest downtime that the wall clock is believed about.
    pub max_downtime: Millis,
    /// API tokens of each tenant, and node-wide ones.
    pub(crate) api_tokens_max: u64,
    /// TLS, trusted proxies, connection limits and timeouts.
    pub http: super::HttpSettings,
    /// Admission control.
    pub admission: tidegate_router::admission::AdmissionConfig,
    /// The history's database, and retention.
    pub history: tidegate_history::Settings,
    /// How people sign in.
    pub sign_in: tidegate_router::http::SignInRules,
    /// The journal of events.
    pub events: EventSettings,
    /// Webhooks.
    pub webhooks: WebhookSettings,
    /// What goes to standard error: directives, empty for the default; and the form.
    pub log: (String, LogFormat),
    /// Tenants as the node takes them.
    pub tenants: Vec<TenantConfig>,
    /// The cell of each.
    pub homes: BTreeMap<TenantId, CellId>,
    /// Those marked for drills.
    pub drills: BTreeSet<TenantId>,
    /// The accounts of all channels.
    pub accounts: Accounts,
    /// Warnings about single settings, each with its place.
    pub unknown_names: Vec<String>,
    /// Limits of customers on the web.
    pub web: WebSettings,
    /// Limits of desks.
    pub desk: DeskSettings,
    /// Human agents as the file has them.
    pub people: BTreeMap<(TenantId, SeatId), Agent>,
    /// Which of two conflicting changes counts.
    pub on_conflict: OnConflict,
    /// Limits of attachments.
    pub files: BlobLimits,
    /// Whether `files.tenant_mib` is set.
    has_file_quota: bool,
    /// The bucket that they move to.
    pub(crate) storage: Option<super::Storage>,
    /// Administration tokens with whose they are and what they permit.
    pub tokens: Vec<(String, auth::Role, String)>,
    /// Sign-in of people.
    pub oidc: Option<super::SingleSignOn>,
    /// Traces of contacts.
    pub traces: Option<TracesConfig>,
    /// AI agents.
    pub ai: Vec<AiConfig>,
    /// Rules by which conversations are reviewed while they run, by tenant.
    pub reviews: BTreeMap<TenantId, String>,
    /// Documents that AI agents answer from, by tenant.
    pub(crate) knowledge: BTreeMap<TenantId, Vec<std::sync::Arc<tidegate_answers::Document>>>,
    /// Guided forms, by tenant.
    pub(crate) forms: BTreeMap<TenantId, Forms>,
    /// What resources from the API may reach and share.
    pub(crate) bounds: super::Bounds,
    /// The tools that it declares.
    pub(crate) tools: tidegate_tools::FileTools,
    /// The tenants as the file has them.
    pub(crate) tables: Vec<Tenant>,
    /// The items that it declares for each tenant.
    pub(crate) items: BTreeMap<TenantId, BTreeMap<Item, serde_json::Value>>,
    /// The node's place among others.
    pub cluster: Option<Membership>,
}

impl Checked {
    /// The tenants that share the disk, because `files.tenant_mib` is not set.
    pub(crate) fn tenants_without_file_quota(&self) -> BTreeSet<TenantId> {
        self.tenants.iter().map(|tenant| tenant.id).filter(|_| !self.has_file_quota).collect()
    }

    /// The documents that a configuration gives a tenant.
    pub fn library(&self, tenant: TenantId) -> Library {
        self.knowledge.get(&tenant).map(|documents| Library::new(documents)).unwrap_or_default()
    }

    /// The shard of a cluster's data node.
    pub fn shard(&self) -> Option<ShardId> {
        self.cluster.as_ref()?.shard
    }
}

/// Reads and checks a configuration, the environment over it, and every file that it names.
///
/// # Errors
/// Every fault that can be named at once, with file, line, column and field, or the variable.
pub fn read_with(path: &Path, environment: &Environment) -> anyhow::Result<Checked> {
    read_for(path, environment, &Registry::default())
}

/// The same for a server with other channels.
pub fn read_for(path: &Path, environment: &Environment, registry: &Registry) -> anyhow::Result<Checked> {
    let text = super::encoding::read_configuration(path)?;
    read_text(path, &text, environment, registry)
}

/// The same of a text that is to stand in the file.
///
/// # Errors
/// As [`read_with`].
pub fn read_text(path: &Path, text: &str, environment: &Environment, registry: &Registry) -> anyhow::Result<Checked> {
    let layers = layers(&path.display().to_string(), text, environment, registry).map_err(|fault| anyhow!(fault))?;
    let mut faults = Faults { places: &layers.places, found: Vec::new(), warnings: Vec::new() };
    let base = path.parent().unwrap_or(Path::new("."));
    let checked = check(base, layers.file, &layers.tables, &mut faults);
    if faults.found.is_empty() {
        return Ok(checked);
    }
    faults.found.sort();
    let lines: Vec<String> = faults.found.into_iter().map(|(_, line)| line).collect();
    Err(anyhow!(super::redact::urls(&lines.join("\n"))))
}

/// Checks an address to listen on.
///
/// # Errors
/// What was expected.
pub fn address(text: &str) -> Result<String, String> {
    let parts = text.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
    match parts {
        Some((host, _)) if !host.is_empty() => Ok(text.to_owned()),
        _ => Err(format!("\"{text}\" is not an address; write HOST:PORT, such as 127.0.0.1:8080 (port 0 picks a free port)")),
    }
}

fn check(base: &Path, file: File, tables: &[Vec<Table>], faults: &mut Faults<'_>) -> Checked {
    if let Err(problem) = address(&file.listen) {
        faults.add(&Field::key("listen"), "listen", problem);
    }
    if file.data_dir.as_os_str().is_empty() {
        faults.add(&Field::key("data_dir"), "data_dir", "must not be empty; give a directory");
    }
    if !(1..=1_024).contains(&file.segment_mib) {
        faults.add(&Field::key("segment_mib"), "segment_mib", format!("must be 1 to 1024 (MiB), found {}", file.segment_mib));
    }
    if file.retain_gib > 65_536 {
        let problem = format!("must be 0 (keep all) to 65536 (GiB), found {}", file.retain_gib);
        faults.add(&Field::key("retain_gib"), "retain_gib", problem);
    }
    let ranges = [
        (Field::key("max_downtime_days"), file.max_downtime_days, 1, 36_500, "days"),
        (Field::key("api_tokens_max"), file.api_tokens_max, 1, 65_536, "tokens"),
        (Field::key("prefault_mib"), file.prefault_mib, 0, 1 << 20, "MiB"),
        (Field::key("events").then("retain_mib"), file.events.retain_mib, 64, 1 << 20, "MiB"),
        (Field::key("events").then("retain_days"), file.events.retain_days, 1, 3_650, "days"),
    ];
    for (at, found, low, high, unit) in ranges {
        if !(low..=high).contains(&found) {
            faults.add(&at, &at.to_string(), format!("must be {low} to {high} ({unit}), found {found}"));
        }
    }
    if let Err(error) = EnvFilter::try_new(&file.log.level) {
        let problem = format!("{error}; write a level such as warn, or directives such as warn,tidegate_router=info");
        faults.add(&Field::key("log").then("level"), "log.level", problem);
    }
    let files = file_limits(&file.files, faults);
    let tokens = read_tokens(base, &file.admin, faults);
    let mut tenants = Vec::new();
    let mut accounts = Accounts::default();
    let mut ai = Vec::new();
    let mut knowledge = BTreeMap::new();
    let mut forms = BTreeMap::new();
    let mut reviews = BTreeMap::new();
    let mut ids = BTreeSet::new();
    let mut people = BTreeMap::new();
    let mut items = BTreeMap::new();
    super::web::check_limits(&file.web, &file.desk, faults);
    for (index, (tenant, tables)) in file.tenant.iter().zip(tables).enumerate() {
        let at = Field::key("tenant").at(index);
        if tenant.id == 0 || !ids.insert(tenant.id) {
            faults.add(&at.then("id"), "tenant.id", "must be at least 1 and unique among tenants");
        }
        let id = TenantId(tenant.id);
        people.extend(tenant.agent.iter().map(|agent| ((id, SeatId(agent.seat)), agent.clone())));
        items.insert(id, super::tenant_parts::read_items(tenant, &at, faults));
        reviews.extend(read_review(base, tenant, &at, faults).map(|rules| (TenantId(tenant.id), rules)));
        let known = faults.found.len();
        let read = read_tenant(base, tenant, &at, tables, &mut accounts, &mut ai, faults);
        if let Some(policy) = read.as_ref().and_then(|read| read.policy.as_ref()) {
            faults.explain_unknown_names(known, id, &policy.file);
        }
        knowledge.insert(id, super::document::read_documents(base, tenant, &at, faults));
        forms.insert(id, super::forms::read_forms(base, tenant, &at, read.as_ref(), faults));
        super::cards::check_cards(base, tenant, &at, read.as_ref(), faults);
        tenants.extend(read);
    }
    let oidc = super::people::read_oidc(base, &file, faults);
    let traces = super::traces::read_traces(base, file.traces.as_ref(), faults);
    let cluster = super::cluster::read_cluster(base, &file, &accounts, faults);
    let homes = super::cluster::read_homes(&file, faults);
    let may_have_none = cluster.as_ref().is_some_and(|cluster| cluster.shard != Some(ShardId::FIRST));
    if file.tenant.is_empty() && !may_have_none {
        let problem = "at least one [[tenant]] is needed; see `tidegate config example`";
        faults.add(&Field::key("tenant"), "tenant", problem);
    }
    Checked {
        sign_in: super::sign_in::read_sign_in(file.sign_in, faults),
        tools: super::tools::read_tools(base, &file.tenant, faults),
        history: super::history::read_history(base, &file, faults),
        storage: super::storage::read_storage(base, file.storage.as_ref(), faults),
        admission: super::admission::read_admission(&file, &accounts, faults),
        bounds: super::resources::read_bounds(base, &file.resources, faults),
        tables: file.tenant.clone(),
        items,
        listen: file.listen,
        data_dir: base.join(file.data_dir),
        segment_bytes: file.segment_mib.saturating_mul(1 << 20),
        retain: if file.retain_gib == 0 { Retain::All } else { Retain::Bytes(file.retain_gib.saturating_mul(1 << 30)) },
        max_downtime: Millis(file.max_downtime_days.saturating_mul(86_400_000)),
        api_tokens_max: file.api_tokens_max,
        prefault_bytes: file.prefault_mib.saturating_mul(1 << 20),
        http: super::http::read_http(base, file.http, faults),
        events: file.events,
        webhooks: file.webhooks,
        log: (file.log.level, file.log.format),
        tenants,
        homes,
        drills: file.tenant.iter().filter(|tenant| tenant.drills).map(|tenant| TenantId(tenant.id)).collect(),
        accounts,
        unknown_names: std::mem::take(&mut faults.warnings),
        web: file.web,
        desk: file.desk,
        people,
        on_conflict: file.on_conflict,
        files,
        has_file_quota: file.files.tenant_mib.is_some(),
        tokens,
        oidc,
        traces,
        ai,
        knowledge,
        forms,
        reviews,
        cluster,
    }
}

/// Faults of one configuration.
pub(super) struct Faults<'a> {
    places: &'a Places,
    /// Each with where it stands, in bytes.
    found: Vec<(usize, String)>,
    warnings: Vec<String>,
}

impl Faults<'_> {
    pub(super) fn warn(&mut self, at: &Field, field: &str, problem: &str) {
        self.warnings.push(format!("{}: {field}: {problem}", self.places.place(at)));
    }

    /// Says what to do if one of the faults from `from` on names what the tenant's policy file lacks. A start checks the file before
    /// it knows the active policy, and a reload must not accept what a start would refuse.
    fn explain_unknown_names(&mut self, from: usize, tenant: TenantId, policy: &str) {
        let is_of_policy = |line: &str| line.contains(": unknown name \"") && !line.contains(".language:");
        if let Some((_, line)) = self.found[from..].iter_mut().filter(|(_, line)| is_of_policy(line)).max_by_key(|(at, _)| *at) {
            let id = tenant.0;
            *line = format!("{line}. If it was made over the API, first save GET /v1/tenants/{id}/policy as {policy}");
        }
    }

    /// Adds what a channel found in one table. A key such as `origins[2]` points at the element, and is shown without its index.
    fn add_table(&mut self, tenant_at: &Field, table: &Table, check: &Check<'_>) {
        let (section, name) = (table.kind.section(), &check.account.name);
        let locate = |key: &str| {
            let (mut at, mut field) = (tenant_at.then(section).at(table.index), format!("{section} \"{name}\""));
            for part in key.split('.') {
                let (key, index) = part.split_once('[').unwrap_or((part, ""));
                at = index.trim_end_matches(']').parse().into_iter().fold(at.then(key), |at, index| at.at(index));
                field = format!("{field}.{key}");
            }
            (at, field)
        };
        for ((at, field), problem) in check.errors.iter().map(|(key, problem)| (locate(key), problem)) {
            self.add(&at, &field, problem);
        }
        for ((at, field), problem) in check.warnings.iter().map(|(key, problem)| (locate(key), problem)) {
            self.warn(&at, &field, problem);
        }
    }

    pub(super) fn add(&mut self, at: &Field, field: &str, problem: impl Display) {
        let line = format!("{}: {field}: {problem}", self.places.place(at));
        self.found.push((self.places.order(at), line));
    }
}

fn read_tokens(base: &Path, admins: &[Admin], faults: &mut Faults<'_>) -> Vec<(String, auth::Role, String)> {
    let mut tokens = Vec::new();
    // Filled as at the start, so that what would fail there fails here.
    let mut table = Admins::new([0; 32]);
    for (index, admin) in admins.iter().enumerate() {
        let at = Field::key("admin").at(index);
        let field = format!("admin \"{}\".token_file", admin.name);
        let file = base.join(&admin.token_file);
        let role = role(admin.scope);
        if admin.name.is_empty() || admin.name.len() > NAME_BYTES_MAX {
            faults.add(
                &at.then("name"),
                "admin.name",
                format!("must have 1 to {NAME_BYTES_MAX} bytes; it identifies the holder in the audit log"),
            );
        }
        if role == auth::Role::Agent {
            let problem = "an agent token needs a seat: use single sign-on, or create one with POST \
                 /v1/tenants/{tenant}/seats/{seat}/token";
            faults.add(&at.then("scope"), "admin.scope", problem);
        }
        match super::encoding::read_utf8(&file) {
            Ok(text) => {
                let token = text.lines().next().unwrap_or("").trim().to_owned();
                if let Err(error) = table.add(&token, AdminGrant::of_node(admin.name.clone(), role)) {
                    let remedy = "generate one with `openssl rand -hex 32`";
                    faults.add(&at.then("token_file"), &field, format!("{}: {error}; {remedy}", file.display()));
                }
                tokens.push((admin.name.clone(), role, token));
            }
            Err(error) => {
                let problem = format!("{}: {error}; create the file with the token as its first line", file.display());
                faults.add(&at.then("token_file"), &field, problem);
            }
        }
    }
    tokens
}

pub(super) const fn role(role: Role) -> auth::Role {
    match role {
        Role::Viewer => auth::Role::Viewer,
        Role::Agent => auth::Role::Agent,
        Role::Supervisor => auth::Role::Supervisor,
        Role::Operator => auth::Role::Operator,
        Role::Planner => auth::Role::Planner,
        Role::Admin => auth::Role::Admin,
    }
}

fn read_review(base: &Path, tenant: &Tenant, at: &Field, faults: &mut Faults<'_>) -> Option<String> {
    let path = base.join(tenant.review.as_ref()?);
    let read = super::encoding::read_utf8(&path).map_err(|error| error.to_string());
    match read.and_then(|text| Reviewer::read(&text).map(|_| text).map_err(|error| error.to_string())) {
        Ok(text) => Some(text),
        Err(problem) => {
            faults.add(&at.then("review"), "tenant.review", format!("{}: {problem}", path.display()));
            None
        }
    }
}

fn file_limits(files: &Files, faults: &mut Faults<'_>) -> BlobLimits {
    let mut range = |name: &'static str, found: u64, least: u64, most: u64, unit: &str| {
        if !(least..=most).contains(&found) {
            let problem = format!("must be {least} to {most} ({unit}), found {found}");
            faults.add(&Field::key("files").then(name), &format!("files.{name}"), problem);
        }
        found.clamp(1, most)
    };
    let largest = range("largest_mib", files.largest_mib, 1, 1_024, "MiB");
    // One file of the largest size is charged a little more than its bytes.
    let tenant = range("tenant_mib", files.tenant_mib.unwrap_or(Files::TENANT_MIB), largest + 1, 1 << 30, "MiB");
    let hour = range("conversation_mib_per_hour", files.conversation_mib_per_hour, largest + 1, 1 << 30, "MiB");
    let grace = range("grace_hours", files.grace_hours, 1, 8_760, "hours");
    BlobLimits {
        file_bytes: largest << 20,
        tenant_bytes: tenant << 20,
        conversation_bytes_per_hour: hour << 20,
        grace: Millis(grace * 3_600_000),
    }
}

fn read_policy(base: &Path, tenant: &Tenant, tenant_at: &Field, faults: &mut Faults<'_>) -> Option<(WholePolicy, PolicyText)> {
    let at = base.join(&tenant.policy);
    let shown = at.display().to_string();
    let policy_at = tenant_at.then("policy");
    let text = match super::encoding::read_utf8(&at) {
        Ok(text) => text,
        Err(error) => {
            let remedy = if error.kind() == std::io::ErrorKind::InvalidData { "" } else { "; check the path of the policy file" };
            faults.add(&policy_at, "tenant.policy", format!("{shown}: {error}{remedy}"));
            return None;
        }
    };
    let policy = WholePolicy::parse(&shown, &text)
        .map_err(|errors| faults.found.push((faults.places.order(&policy_at), errors.to_string())));
    Some((policy.ok()?, PolicyText { file: shown, text }))
}

fn read_tenant(
    base: &Path,
    tenant: &Tenant,
    tenant_at: &Field,
    tables: &[Table],
    accounts: &mut Accounts,
    ai: &mut Vec<AiConfig>,
    faults: &mut Faults<'_>,
) -> Option<TenantConfig> {
    let (id, policy) = (TenantId(tenant.id), read_policy(base, tenant, tenant_at, faults));
    let mut profiles = Vec::new();
    let checks: Vec<_> =
        tables.iter().map(|table| accounts.check(id, table, base, policy.as_ref().map(|(policy, _)| policy), None)).collect();
    for (table, mut check) in tables.iter().zip(checks) {
        crate::channels::web::check_mailbox(accounts, &mut check);
        faults.add_table(tenant_at, table, &check);
        profiles.push((check.account.account, check.profile));
    }
    let (policy, text) = policy?;
    super::tenant_parts::read_accounts(tenant, tenant_at, &policy, &mut profiles, faults);
    let mut seats = BTreeSet::new();
    for (index, agent) in tenant.agent.iter().enumerate() {
        let at = tenant_at.then("agent").at(index);
        if agent.seat == 0 || !seats.insert(agent.seat) {
            let problem = "must be at least 1 and unique among the tenant's seats";
            faults.add(&at.then("seat"), &field_of(agent, "seat"), problem);
        }
        check_agent(agent, &at, &policy, faults);
    }
    let machines = super::ai::read_ai(base, tenant, tenant_at, &policy, faults);
    let config = TenantConfig {
        id,
        limits: tenant.size.unwrap_or_default().limits(),
        accounts: profiles,
        policy: Some(text),
        agents: tenant.agent.iter().map(profile).chain(machines.iter().flat_map(AiConfig::profiles)).collect(),
    };
    ai.extend(machines);
    Some(config)
}

fn field_of(agent: &Agent, part: &str) -> String {
    format!("agent \"{}\".{part}", agent.name)
}

/// What is wrong with one skill of an agent.
pub(super) fn skill_problems(skill: &str, level: u8, policy: Option<PolicyView<'_>>) -> Vec<String> {
    let known = policy.map(|policy| policy.skills.iter().map(String::as_str).collect::<Vec<_>>());
    let name = known.filter(|known| !known.contains(&skill)).map(|known| unknown(skill, &known));
    let level = (!(1..=Level::MAX.0).contains(&level)).then(|| format!("the level must be 1 to {}, found {level}", Level::MAX.0));
    name.into_iter().chain(level).collect()
}

pub(super) fn cost_problem(cost_ms: i64) -> Option<String> {
    let most = tidegate_matcher::market::COST_MAX_MS;
    (!(-most..=most).contains(&cost_ms)).then(|| format!("must be -{most} to {most}, found {cost_ms}"))
}

fn check_agent(agent: &Agent, at: &Field, policy: &WholePolicy, faults: &mut Faults<'_>) {
    if agent.name.is_empty() || agent.name.len() > NAME_BYTES_MAX {
        faults.add(&at.then("name"), &field_of(agent, "name"), format!("must have 1 to {NAME_BYTES_MAX} bytes"));
    }
    let units_max = tidegate_router::http::UNITS_MAX;
    if agent.units == 0 || i64::from(agent.units) > units_max {
        let problem = format!("must be 1 to {units_max}, found {}", agent.units);
        faults.add(&at.then("units"), &field_of(agent, "units"), problem);
    }
    if let Some(problem) = cost_problem(agent.cost_ms) {
        faults.add(&at.then("cost_ms"), &field_of(agent, "cost_ms"), problem);
    }
    for (skill, level) in &agent.skills {
        for problem in skill_problems(skill, *level, Some(policy.view())) {
            faults.add(&at.then("skills").then(skill), &field_of(agent, &format!("skills.{skill}")), problem);
        }
    }
    for (skill, level) in &agent.undeclared_skills {
        let is_bad = skill.is_empty() || skill.len() > NAME_BYTES_MAX || agent.skills.contains_key(skill);
        let name = is_bad.then(|| format!("must have 1 to {NAME_BYTES_MAX} bytes; name each skill once"));
        for problem in name.into_iter().chain(skill_problems(skill, *level, None)) {
            faults.add(&at.then("undeclared_skills").then(skill), &field_of(agent, &format!("undeclared_skills.{skill}")), problem);
        }
    }
}

fn profile(agent: &Agent) -> (SeatId, AgentProfile) {
    let skill = |(skill, level): (&String, &u8)| Requirement { skill: skill.clone(), level: Level(*level) };
    let profile = AgentProfile {
        name: agent.name.clone(),
        skills: agent.skills.iter().chain(&agent.undeclared_skills).map(skill).collect(),
        units: agent.units,
        cost_ms: agent.cost_ms,
    };
    (SeatId(agent.seat), profile)
}
