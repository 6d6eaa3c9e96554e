//! Checks a configuration and every file that it names, and turns it into what the node and its channels take.
//!
//! All faults that can be named at once are, each as `place: field: what; remedy`, where the place is `file:line:column` or
//! the variable that gave the value. A fault of the TOML itself, or of a policy, ends the reading of that file only. Nothing
//! is started here, and no token is ever part of a message.

use super::cluster::Membership;
use super::file::{
    Admin, Agent, DeskSettings, EventSettings, File, Files, Inbox, LogFormat, OnConflict, Role, Tenant, WebSettings,
    WebhookSettings,
};
use super::layers::{Environment, Path as Field, Places, layers};
use crate::ai::AiConfig;
use crate::floor::FileSettings;
use crate::providers::ProviderConfig;
use anyhow::{Context, anyhow};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_answers::review::Reviewer;
use tidegate_channels::allow::AllowList;
use tidegate_channels::{self as channels, MediaType};
use tidegate_core::policy;
use tidegate_model::limits::{Limits, NAME_BYTES_MAX};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Policy, Requirement};
use tidegate_model::{AccountId, CellId, Level, Millis, SeatId, TenantId};
use tidegate_router::auth::{self, AdminGrant, Admins};
use tidegate_router::blobs::BlobLimits;
use tidegate_router::cell::Retain;
use tidegate_router::node::{PolicyText, TenantConfig};
use tidegate_router::traces::TracesConfig;
use tracing_subscriber::EnvFilter;

/// Longest text of an inbox's face, a language.
const FACE_BYTES_MAX: usize = 512;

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
    /// Connection limits and timeouts.
    pub http: super::HttpSettings,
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
    /// Web inboxes.
    pub inboxes: Vec<channels::Inbox>,
    /// Allow-lists of the inboxes that have one.
    pub allow: BTreeMap<(TenantId, AccountId), AllowList>,
    /// Warnings about names in those lists, each with its place.
    pub unknown_names: Vec<String>,
    /// A digest of all inboxes' identity keys.
    pub identity_keys: blake3::Hash,
    /// Limits of customers on the web.
    pub web: WebSettings,
    /// Limits of desks.
    pub desk: DeskSettings,
    /// Human agents as the file has them.
    pub people: BTreeMap<(TenantId, SeatId), Agent>,
    /// Which of two conflicting changes counts.
    pub on_conflict: OnConflict,
    /// Files: limits of the store, and kinds by inbox.
    pub files: FileSettings,
    /// Administration tokens with whose they are and what they permit.
    pub tokens: Vec<(String, auth::Role, String)>,
    /// Sign-in of people.
    pub oidc: Option<super::SingleSignOn>,
    /// Traces of contacts.
    pub traces: Option<TracesConfig>,
    /// Accounts at providers.
    pub providers: Vec<ProviderConfig>,
    /// AI agents.
    pub ai: Vec<AiConfig>,
    /// Rules by which conversations are reviewed while they run, by tenant.
    pub reviews: BTreeMap<TenantId, String>,
    /// The node's place among others.
    pub cluster: Option<Membership>,
}

/// Reads and checks a configuration and every file that it names, without an environment.
///
/// # Errors
/// As [`read_with`].
pub fn read(path: &Path) -> anyhow::Result<Checked> {
    read_with(path, &Environment::new())
}

/// Reads and checks a configuration, the environment over it, and every file that it names.
///
/// # Errors
/// Every fault that can be named at once, with file, line, column and field, or the variable.
pub fn read_with(path: &Path, environment: &Environment) -> anyhow::Result<Checked> {
    let text = std::fs::read_to_string(path).with_context(|| format!("{}: cannot be read; check the path", path.display()))?;
    read_text(path, &text, environment)
}

/// The same of a text that is to stand in the file.
///
/// # Errors
/// As [`read_with`].
pub fn read_text(path: &Path, text: &str, environment: &Environment) -> anyhow::Result<Checked> {
    let layers = layers(&path.display().to_string(), text, environment).map_err(|fault| anyhow!(fault))?;
    let mut faults = Faults { places: &layers.places, found: Vec::new(), warnings: Vec::new() };
    let base = path.parent().unwrap_or(Path::new("."));
    let checked = check(base, layers.file, &mut faults);
    if faults.found.is_empty() {
        return Ok(checked);
    }
    faults.found.sort();
    let lines: Vec<String> = faults.found.into_iter().map(|(_, line)| line).collect();
    Err(anyhow!(lines.join("\n")))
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

fn check(base: &Path, file: File, faults: &mut Faults<'_>) -> Checked {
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
    let mut files = FileSettings { limits: file_limits(&file.files, faults), ..FileSettings::default() };
    let tokens = read_tokens(base, &file.admin, faults);
    let mut tenants = Vec::new();
    let mut inboxes: Vec<channels::Inbox> = Vec::new();
    let mut providers: Vec<ProviderConfig> = Vec::new();
    let mut ai = Vec::new();
    let mut reviews = BTreeMap::new();
    let mut ids = BTreeSet::new();
    let (mut allow, mut people, mut identity_keys) = (BTreeMap::new(), BTreeMap::new(), blake3::Hasher::new());
    super::web::check_limits(&file.web, &file.desk, faults);
    for (index, tenant) in file.tenant.iter().enumerate() {
        let at = Field::key("tenant").at(index);
        if tenant.id == 0 || !ids.insert(tenant.id) {
            faults.add(&at.then("id"), "tenant.id", "must be at least 1 and unique among tenants");
        }
        let id = TenantId(tenant.id);
        read_inboxes(base, tenant, &at, &mut inboxes, &mut identity_keys, faults);
        allow
            .extend(tenant.inbox.iter().filter_map(|inbox| Some(((id, AccountId(inbox.account)), super::web::allow_list(inbox)?))));
        people.extend(tenant.agent.iter().map(|agent| ((id, SeatId(agent.seat)), agent.clone())));
        read_media_types(tenant, &at, &mut files, faults);
        super::providers::read(base, tenant, &at, &mut providers, faults);
        reviews.extend(read_review(base, tenant, &at, faults).map(|rules| (TenantId(tenant.id), rules)));
        tenants.extend(read_tenant(base, tenant, &at, &providers, &mut ai, faults));
    }
    let oidc = super::people::read_oidc(base, &file, faults);
    let traces = super::traces::read_traces(base, file.traces.as_ref(), faults);
    let cluster = super::cluster::read_cluster(base, file.cluster.as_ref(), faults);
    let homes = super::cluster::read_homes(&file, faults);
    if file.tenant.is_empty() {
        let problem = "at least one [[tenant]] is needed; see `tidegate config example`";
        faults.add(&Field::key("tenant"), "tenant", problem);
    }
    Checked {
        listen: file.listen,
        data_dir: base.join(file.data_dir),
        segment_bytes: file.segment_mib.saturating_mul(1 << 20),
        retain: if file.retain_gib == 0 { Retain::All } else { Retain::Bytes(file.retain_gib.saturating_mul(1 << 30)) },
        prefault_bytes: file.prefault_mib.saturating_mul(1 << 20),
        http: super::http::read_http(file.http, faults),
        events: file.events,
        webhooks: file.webhooks,
        log: (file.log.level, file.log.format),
        tenants,
        homes,
        inboxes,
        allow,
        unknown_names: std::mem::take(&mut faults.warnings),
        identity_keys: identity_keys.finalize(),
        web: file.web,
        desk: file.desk,
        people,
        on_conflict: file.on_conflict,
        files,
        tokens,
        oidc,
        traces,
        providers,
        ai,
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
    pub(super) fn warn(&mut self, at: &Field, field: &str, problem: impl Display) {
        self.warnings.push(format!("{}: {field}: {problem}", self.places.place(at)));
    }

    pub(super) fn add(&mut self, at: &Field, field: &str, problem: impl Display) {
        let line = format!("{}: {field}: {problem}", self.places.place(at));
        self.found.push((self.places.order(at), line));
    }
}

/// The nearest of the names that serde's message lists after the wrong one.
pub(super) fn did_you_mean(message: &str) -> String {
    let mut quoted = message.split('`').skip(1).step_by(2);
    match quoted.next() {
        Some(wrong) if message.starts_with("unknown ") => nearest(wrong, quoted).map_or_else(String::new, |n| format!("; {n}")),
        _ => String::new(),
    }
}

fn nearest<'a>(wrong: &str, names: impl Iterator<Item = &'a str>) -> Option<String> {
    let within = (wrong.chars().count() / 3).max(2);
    let near = names.map(|name| (strsim::osa_distance(wrong, name), name)).filter(|(d, _)| *d <= within).min();
    near.map(|(_, name)| format!("did you mean \"{name}\"?"))
}

/// The message for an unknown name: the nearest valid one, or all of them.
pub fn unknown(wrong: &str, names: &[&str]) -> String {
    let remedy = nearest(wrong, names.iter().copied()).unwrap_or_else(|| format!("valid names: {}", names.join(", ")));
    format!("unknown name \"{wrong}\"; {remedy}")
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
        match std::fs::read_to_string(&file) {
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
    let read = std::fs::read_to_string(&path).map_err(|error| error.to_string());
    match read.and_then(|text| Reviewer::read(&text).map(|_| text).map_err(|error| error.to_string())) {
        Ok(text) => Some(text),
        Err(problem) => {
            faults.add(&at.then("review"), "tenant.review", format!("{}: {problem}", path.display()));
            None
        }
    }
}

fn read_inboxes(
    base: &Path,
    tenant: &Tenant,
    tenant_at: &Field,
    known: &mut Vec<channels::Inbox>,
    identity_keys: &mut blake3::Hasher,
    faults: &mut Faults<'_>,
) {
    for (index, inbox) in tenant.inbox.iter().enumerate() {
        let at = tenant_at.then("inbox").at(index);
        let field = |part: &str| format!("inbox \"{}\".{part}", inbox.name);
        if inbox.name.is_empty() || inbox.name.len() > NAME_BYTES_MAX || known.iter().any(|other| other.name == inbox.name) {
            let problem = format!("must have 1 to {NAME_BYTES_MAX} bytes and be unique among inboxes");
            faults.add(&at.then("name"), &field("name"), problem);
        }
        let account = (TenantId(tenant.id), AccountId(inbox.account));
        if account.1.0 == 0 || known.iter().any(|other| (other.tenant, other.account) == account) {
            faults.add(&at.then("account"), &field("account"), "must be at least 1 and unique within the tenant");
        }
        if inbox.weight == 0 {
            faults.add(&at.then("weight"), &field("weight"), "must be at least 1");
        }
        check_weight(inbox.weight, &at, &field("weight"), faults);
        for (i, origin) in inbox.origins.iter().enumerate() {
            if let Err(problem) = check_origin(origin) {
                faults.add(&at.then("origins").at(i), &field("origins"), problem);
            }
        }
        let mut made = web_inbox(account, inbox);
        made.face = face(inbox, &at.then("face"), faults);
        made.site_keys = super::web::read_identity_keys(base, inbox, &at, identity_keys, faults);
        known.push(made);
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
    let tenant = range("tenant_mib", files.tenant_mib, largest + 1, 1 << 30, "MiB");
    let hour = range("conversation_mib_per_hour", files.conversation_mib_per_hour, largest + 1, 1 << 30, "MiB");
    let grace = range("grace_hours", files.grace_hours, 1, 8_760, "hours");
    BlobLimits {
        file_bytes: largest << 20,
        tenant_bytes: tenant << 20,
        conversation_bytes_per_hour: hour << 20,
        grace: Millis(grace * 3_600_000),
    }
}

fn read_media_types(tenant: &Tenant, tenant_at: &Field, files: &mut FileSettings, faults: &mut Faults<'_>) {
    let known: Vec<&str> = MediaType::ALL.iter().map(|kind| kind.as_str()).collect();
    for (index, inbox) in tenant.inbox.iter().enumerate() {
        let Some(named) = &inbox.media_types else { continue };
        let mut kinds = Vec::new();
        for (i, name) in named.iter().enumerate() {
            match MediaType::ALL.into_iter().find(|kind| kind.as_str() == name) {
                Some(kind) => kinds.push(kind),
                None => {
                    let at = tenant_at.then("inbox").at(index).then("media_types").at(i);
                    faults.add(&at, &format!("inbox \"{}\".media_types", inbox.name), unknown(name, &known));
                }
            }
        }
        files.by_inbox.insert(inbox.name.clone(), kinds);
    }
}

fn web_inbox(account: (TenantId, AccountId), inbox: &Inbox) -> channels::Inbox {
    channels::Inbox {
        name: inbox.name.clone(),
        tenant: account.0,
        account: account.1,
        origins: inbox.origins.clone(),
        verified_only: inbox.verified_only,
        site_keys: None,
        face: channels::config::Face::named(&inbox.name),
    }
}

/// What the inbox's page shows; defaults where the file says nothing.
fn face(inbox: &Inbox, at: &Field, faults: &mut Faults<'_>) -> channels::config::Face {
    let mut face = channels::config::Face::named(&inbox.name);
    let field = |part: &str| format!("inbox \"{}\".face.{part}", inbox.name);
    let said = [("display", &inbox.face.display), ("title", &inbox.face.title), ("greeting", &inbox.face.greeting)];
    let places = [&mut face.name, &mut face.title, &mut face.greeting];
    for ((part, words), place) in said.into_iter().zip(places) {
        let Some(words) = words else { continue };
        let longest = words.en.len().max(words.zh.as_deref().map_or(0, str::len));
        if words.en.is_empty() || longest > FACE_BYTES_MAX {
            faults.add(&at.then(part), &field(part), format!("must have 1 to {FACE_BYTES_MAX} bytes per language; en is required"));
        }
        *place = channels::config::Both::new(&words.en, words.zh.as_deref());
    }
    if let Some(languages) = &inbox.face.languages {
        let known = ["en", "zh"];
        for (i, language) in languages.iter().enumerate().filter(|(_, language)| !known.contains(&language.as_str())) {
            faults.add(&at.then("languages").at(i), &field("languages"), unknown(language, &known));
        }
        if languages.is_empty() {
            faults.add(&at.then("languages"), &field("languages"), "must not be empty; list en, zh or both");
        }
        face.languages.clone_from(languages);
    }
    face.elder_mode = inbox.face.elder_mode.unwrap_or(face.elder_mode);
    face.human_first = inbox.face.human_first.unwrap_or(face.human_first);
    face.elder_class.clone_from(&inbox.face.elder_class);
    face
}

/// The channels' own rule, asked with an inbox that has this origin and nothing else.
pub(super) fn check_origin(origin: &str) -> Result<(), String> {
    let ring = channels::KeyRing::new(vec![channels::Key::new("check", vec![0; 32])]).map_err(|error| error.to_string())?;
    let authority = Arc::new(channels::TokenAuthority::new(ring, channels::auth::system_clock()));
    let origins = vec![origin.to_owned()];
    let inbox = Inbox { name: "check".into(), origins, ..Inbox::default() };
    let names = channels::NameTable::new(Vec::<String>::new());
    let inbox = web_inbox((TenantId(1), AccountId(1)), &inbox);
    channels::Config::new(vec![inbox], authority, names).check().map_err(|error| error.to_string())
}

fn read_tenant(
    base: &Path,
    tenant: &Tenant,
    tenant_at: &Field,
    providers: &[ProviderConfig],
    ai: &mut Vec<AiConfig>,
    faults: &mut Faults<'_>,
) -> Option<TenantConfig> {
    let at = base.join(&tenant.policy);
    let shown = at.display().to_string();
    let policy_at = tenant_at.then("policy");
    let text = match std::fs::read_to_string(&at) {
        Ok(text) => text,
        Err(error) => {
            faults.add(&policy_at, "tenant.policy", format!("{shown}: {error}; check the path of the policy file"));
            return None;
        }
    };
    let policy = match policy::parse(&shown, &text) {
        Ok(policy) => policy,
        Err(errors) => {
            faults.found.push((faults.places.order(&policy_at), errors.to_string()));
            return None;
        }
    };
    let mut seats = BTreeSet::new();
    for (index, agent) in tenant.agent.iter().enumerate() {
        let at = tenant_at.then("agent").at(index);
        if agent.seat == 0 || !seats.insert(agent.seat) {
            let problem = "must be at least 1 and unique among the tenant's seats";
            faults.add(&at.then("seat"), &field_of(agent, "seat"), problem);
        }
        check_agent(agent, &at, &policy, faults);
    }
    let queues: Vec<&str> = policy.queues.iter().map(|queue| queue.name.as_str()).collect();
    for (index, inbox) in tenant.inbox.iter().enumerate() {
        if let Some(queue) = inbox.queue.as_ref().filter(|queue| !queues.contains(&queue.as_str())) {
            let at = tenant_at.then("inbox").at(index).then("queue");
            faults.add(&at, &format!("inbox \"{}\".queue", inbox.name), unknown(queue, &queues));
        }
    }
    let classes: Vec<&str> = policy.classes.iter().map(|class| class.name.as_str()).collect();
    for (index, inbox) in tenant.inbox.iter().enumerate() {
        super::web::check_allowed(inbox, &tenant_at.then("inbox").at(index), &policy, faults);
        if let Some(class) = inbox.face.elder_class.as_ref().filter(|class| !classes.contains(&class.as_str())) {
            let at = tenant_at.then("inbox").at(index).then("face").then("elder_class");
            faults.add(&at, &format!("inbox \"{}\".face.elder_class", inbox.name), unknown(class, &classes));
        }
    }
    super::providers::check_queues(tenant, tenant_at, &queues, faults);
    let machines = super::ai::read_ai(base, tenant, tenant_at, &policy, faults);
    let config = TenantConfig {
        id: TenantId(tenant.id),
        limits: Limits::LARGE,
        accounts: tenant.inbox.iter().map(account).chain(super::providers::accounts(tenant, providers)).collect(),
        policy: Some(PolicyText { file: shown, text }),
        agents: tenant.agent.iter().map(profile).chain(machines.iter().map(AiConfig::profile)).collect(),
    };
    ai.extend(machines);
    Some(config)
}

fn field_of(agent: &Agent, part: &str) -> String {
    format!("agent \"{}\".{part}", agent.name)
}

pub(super) fn check_skills(
    skills: &BTreeMap<String, u8>,
    policy: &Policy,
    at: &Field,
    field: impl Fn(&str) -> String,
    faults: &mut Faults<'_>,
) {
    let known: Vec<&str> = policy.skills.iter().map(String::as_str).collect();
    for (skill, level) in skills {
        let (field, at) = (field(&format!("skills.{skill}")), at.then("skills").then(skill));
        if !known.contains(&skill.as_str()) {
            faults.add(&at, &field, unknown(skill, &known));
        }
        if !(1..=Level::MAX.0).contains(level) {
            faults.add(&at, &field, format!("the level must be 1 to {}, found {level}", Level::MAX.0));
        }
    }
}

pub(super) fn check_weight(weight: u16, at: &Field, field: &str, faults: &mut Faults<'_>) {
    let most = tidegate_router::http::UNITS_MAX;
    if i64::from(weight) > most {
        faults.add(&at.then("weight"), field, format!("must be 1 to {most}, found {weight}"));
    }
}

pub(super) fn check_cost(cost_ms: i64, at: &Field, field: &str, faults: &mut Faults<'_>) {
    let most = tidegate_matcher::market::COST_MAX_MS;
    if !(-most..=most).contains(&cost_ms) {
        faults.add(&at.then("cost_ms"), field, format!("must be -{most} to {most}, found {cost_ms}"));
    }
}

fn check_agent(agent: &Agent, at: &Field, policy: &Policy, faults: &mut Faults<'_>) {
    if agent.name.is_empty() || agent.name.len() > NAME_BYTES_MAX {
        faults.add(&at.then("name"), &field_of(agent, "name"), format!("must have 1 to {NAME_BYTES_MAX} bytes"));
    }
    let units_max = tidegate_router::http::UNITS_MAX;
    if agent.units == 0 || i64::from(agent.units) > units_max {
        let problem = format!("must be 1 to {units_max}, found {}", agent.units);
        faults.add(&at.then("units"), &field_of(agent, "units"), problem);
    }
    check_cost(agent.cost_ms, at, &field_of(agent, "cost_ms"), faults);
    check_skills(&agent.skills, policy, at, |part| field_of(agent, part), faults);
}

fn account(inbox: &Inbox) -> (AccountId, AccountProfile) {
    let profile = AccountProfile {
        weight: inbox.weight,
        queue: inbox.queue.clone().unwrap_or_default(),
        ..AccountProfile::new(&inbox.name, Delivery::View)
    };
    (AccountId(inbox.account), profile)
}

fn profile(agent: &Agent) -> (SeatId, AgentProfile) {
    let skill = |(skill, level): (&String, &u8)| Requirement { skill: skill.clone(), level: Level(*level) };
    let profile = AgentProfile {
        name: agent.name.clone(),
        skills: agent.skills.iter().map(skill).collect(),
        units: agent.units,
        cost_ms: agent.cost_ms,
    };
    (SeatId(agent.seat), profile)
}
