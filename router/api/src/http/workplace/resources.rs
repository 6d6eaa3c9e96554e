//! The routes of a tenant's resources: inboxes, accounts, mailboxes, lines, AI agents, retention and quotas.
//!
//! The API knows no kind of resource. The server's [`ResourceService`] lists the kinds with their schemas and does the work.

use super::ConfiguredAccount;
use super::ai_replay::ReplayJob;
use crate::http::errors::to_problem;
use crate::http::idempotency::Answer;
use crate::http::op::{Declare, Op, delete, get, post, put};
use crate::http::request::{Asked, Sent, once};
use crate::http::{Api, conditions, policy, shape, shown};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use data_encoding::BASE64;
use futures_util::future::BoxFuture;
use serde::Serialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use tidegate_http::Problem;
use tidegate_http::json::{self, Json as Strict};
use tidegate_model::TenantId;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_node::node::IfActive;
use tidegate_store::auth::{AdminGrant, Permission};
use tidegate_store::documents::Document;
use utoipa::ToSchema;
use utoipa::openapi::schema::ObjectBuilder;
use utoipa::openapi::{RefOr, Schema};

/// Room for a resource's 8 MiB of files in base64.
pub(super) const BODY_BYTES_MAX: usize = 12 << 20;
const DEPTH_MAX: usize = 12;
const VALUES_MAX: usize = 16_384;
const ENTRY_NAME_BYTES_MAX: usize = 100;
/// The fields of a [`Resource`] that a draft lacks.
const READ_ONLY: [&str; 6] = ["kind", "name", "source", "warnings", "error", "etag"];

/// Changes of secrets or files, by name.
type Entries = BTreeMap<String, Option<Arc<[u8]>>>;

/// What the server does for these routes.
pub trait ResourceService: Send + Sync {
    /// Every kind of resource.
    fn kinds(&self) -> Vec<Kind>;
    /// A tenant's channel accounts.
    fn accounts(&self, tenant: TenantId) -> Vec<ConfiguredAccount>;
    /// A tenant's resources, by kind and name.
    fn list(&self, tenant: TenantId) -> BoxFuture<'_, Vec<Resource>>;
    /// Creates or replaces one, and says whether it is new.
    fn write<'a>(
        &'a self,
        target: &'a Target,
        draft: Draft,
        condition: IfActive,
    ) -> BoxFuture<'a, Result<(bool, Resource), Problem>>;
    /// Deletes one.
    fn remove<'a>(&'a self, target: &'a Target, condition: IfActive) -> BoxFuture<'a, Result<Resource, Problem>>;
    /// Tries a draft without saving it.
    fn test<'a>(&'a self, target: &'a Target, draft: Draft) -> BoxFuture<'a, Result<TestResult, Problem>>;
    /// Starts to compare an AI agent with a draft of it.
    fn replay<'a>(&'a self, target: &'a Target, draft: Draft, job: ReplayJob) -> BoxFuture<'a, Result<(), Problem>>;
    /// The files of one, or only the one with this name.
    fn files<'a>(&'a self, target: &'a Target, name: Option<String>) -> BoxFuture<'a, Result<Vec<StoredFile>, Problem>>;
    /// What serves the routes of guided forms.
    fn forms(&self) -> &dyn super::forms::FormService;
    /// The tenant as configuration files.
    fn export(&self, tenant: TenantId, is_operator: bool) -> BoxFuture<'_, Result<Export, Problem>>;
}

/// The resource that a request is about.
pub struct Target {
    /// Its tenant.
    pub tenant: TenantId,
    /// Its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// Whether the caller administers the whole node.
    pub is_operator: bool,
}

/// What a request says of a resource. It has no `Debug`, because of its secrets.
#[derive(Default)]
pub struct Draft {
    /// None keeps the stored ones.
    pub settings: Option<Map<String, Value>>,
    /// By name; none removes the entry.
    pub secrets: Entries,
    /// By name; none removes the entry.
    pub files: Entries,
}

/// A kind of resource.
#[derive(Serialize, ToSchema)]
#[schema(as = ResourceKind)]
pub struct Kind {
    /// Its name in paths, which is also its section in the configuration file.
    pub kind: &'static str,
    /// Whether a tenant has only one, named `default`.
    pub single: bool,
    /// Whether writing it needs a token that is not limited to one tenant.
    pub operator_only: bool,
    /// The JSON Schema of its `settings`.
    #[schema(value_type = HashMap<String, Value>)]
    pub schema: Map<String, Value>,
}

/// One of a tenant's resources.
#[derive(Serialize, ToSchema)]
pub struct Resource {
    /// Its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// `api`, or `file` if the configuration file declares it.
    pub source: &'static str,
    /// The keys of its table in a configuration file.
    #[schema(value_type = HashMap<String, Value>)]
    pub settings: Map<String, Value>,
    /// The names of its secrets.
    pub secrets: Vec<String>,
    /// The bytes of each of its files.
    pub files: BTreeMap<String, usize>,
    /// After a write: settings that are valid but probably not meant. When read: queues that it names and that no longer suit it.
    pub warnings: Vec<String>,
    /// Why these settings are not in force on this node; null if they are.
    pub error: Option<String>,
    /// For `If-Match`.
    pub etag: String,
}

/// What came of trying a resource.
#[derive(Serialize, ToSchema)]
#[schema(as = ResourceTest)]
pub struct TestResult {
    /// Whether every step succeeded.
    ok: bool,
    steps: Vec<ResourceTestStep>,
    /// What a PUT of the same body would warn of.
    warnings: Vec<String>,
}

#[derive(Serialize, ToSchema)]
struct ResourceTestStep {
    /// What was tried.
    step: String,
    ok: bool,
    /// What came of it, or the cause of its failure.
    detail: String,
}

/// A tenant as configuration files.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = ConfigurationExport)]
pub struct Export {
    /// Each file by its relative path.
    files: BTreeMap<String, ExportedFile>,
    /// The paths of the secrets that `tenant.toml` names and that are left out.
    secrets: Vec<String>,
    /// What else is left out.
    left_out: Vec<LeftOut>,
}

/// Something of a tenant that its export does not hold.
#[derive(Serialize, ToSchema)]
#[schema(as = ConfigurationLeftOut)]
struct LeftOut {
    /// `user`, `token`, `webhook`, `suspension`, `files` (those on the node that a resource of its file names), `listener` (the
    /// node's shared one), `skill` or `queue` (one whose name is not stored), `agent` (changes to an AI agent's seat),
    /// `peak_plan` (that it is on), `customers`, `blocks` (of customers), `campaigns`, `do_not_call` or `workforce`.
    kind: &'static str,
    /// The login, name or id; or what it belongs to.
    name: String,
}

/// It has one of the two.
#[derive(Serialize, ToSchema)]
struct ExportedFile {
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    base64: Option<String>,
}

/// A file of a resource. It has either `text` or `base64`.
#[derive(Serialize, ToSchema)]
#[schema(as = ResourceFile)]
pub struct StoredFile {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    base64: Option<String>,
    /// Its content as JSON, if it is TOML.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<HashMap<String, Value>>)]
    document: Option<Map<String, Value>>,
}

#[derive(Serialize, ToSchema)]
struct ResourceFileList {
    files: Vec<StoredFile>,
}

#[derive(Serialize, ToSchema)]
struct ResourceKindList {
    kinds: Vec<Kind>,
}

#[derive(Serialize, ToSchema)]
struct ResourceList {
    resources: Vec<Resource>,
}

impl TestResult {
    /// Each step with whether it succeeded and what came of it.
    pub fn new(steps: impl IntoIterator<Item = (String, bool, String)>, warnings: Vec<String>) -> Self {
        let steps: Vec<_> = steps.into_iter().map(|(step, ok, detail)| ResourceTestStep { step, ok, detail }).collect();
        Self { ok: steps.iter().all(|step| step.ok), steps, warnings }
    }
}

impl StoredFile {
    /// `document` is what the bytes say, if they are TOML.
    pub fn new(name: String, bytes: &[u8], document: Option<Map<String, Value>>) -> Self {
        let ExportedFile { text, base64 } = ExportedFile::of(bytes);
        Self { name, text, base64, document }
    }
}

impl ExportedFile {
    fn of(bytes: &[u8]) -> Self {
        let text = std::str::from_utf8(bytes).ok().map(str::to_owned);
        Self { base64: text.is_none().then(|| BASE64.encode(bytes)), text }
    }
}

impl Export {
    /// Adds a file.
    pub fn add(&mut self, path: &str, bytes: &[u8]) {
        self.files.insert(path.to_owned(), ExportedFile::of(bytes));
    }

    /// Notes something else that is left out.
    pub fn leave_out(&mut self, kind: &'static str, name: String) {
        self.left_out.push(LeftOut { kind, name });
    }

    /// All that is left out so far, as TOML comments.
    pub fn comments(&self) -> String {
        let secrets = self.secrets.iter().map(|path| ("secret", path));
        let all = secrets.chain(self.left_out.iter().map(|one| (one.kind, &one.name)));
        all.map(|(kind, name)| format!("# Left out: {kind} {}\n", name.replace(char::is_control, " "))).collect::<Vec<_>>().concat()
    }

    /// Notes a secret that is left out.
    pub fn need_secret(&mut self, path: String) {
        if !self.secrets.contains(&path) {
            self.secrets.push(path);
        }
    }
}

/// Serves the routes of resources. Only the first call counts.
pub fn attach(api: &Api, service: Weak<impl ResourceService + 'static>) {
    api.inner.resources.get_or_init(|| service);
}

/// Writes or removes a document, here and on a majority of a cluster's nodes.
pub async fn store_document<D: Document + Clone>(
    api: &Api,
    tenant: TenantId,
    key: &str,
    document: Option<D>,
) -> Result<(), Problem> {
    api.people().write_document(tenant, key, |_| Ok(document)).await.map_err(to_problem)
}

impl Api {
    pub(in crate::http) fn resources(&self) -> Result<Arc<dyn ResourceService>, Problem> {
        let service = self.inner.resources.get().and_then(Weak::upgrade);
        service.ok_or_else(|| Problem::of("no-such-route", "this node has no channels, so it keeps no resources"))
    }

    /// A tenant's inboxes and accounts, from the file and from the API.
    pub(in crate::http) fn configured_accounts(&self, tenant: TenantId) -> Vec<ConfiguredAccount> {
        self.resources().map(|service| service.accounts(tenant)).unwrap_or_default()
    }
}

pub(super) fn draft_schema() -> RefOr<Schema> {
    let entries =
        |value: RefOr<Schema>| -> RefOr<Schema> { ObjectBuilder::new().additional_properties(Some(shape::or_null(value))).into() };
    let file = shape::object(&[("text", false, shape::any_text()), ("base64", false, shape::any_text())]);
    shape::object(&[
        ("settings", false, shape::extensible(&[])),
        ("secrets", false, entries(shape::any_text())),
        ("files", false, entries(file)),
    ])
}

pub(super) fn operations() -> Vec<Op> {
    const PATH: &str = "/v1/tenants/{tenant}/resources/{kind}/{name}";
    const FAULTS: [&str; 7] = [
        "unknown-resource",
        "invalid-resource",
        "already-taken",
        "declared-in-file",
        "no-policy",
        "limit-reached",
        "contradictory",
    ];
    vec![
        get("/v1/resource-kinds", kinds)
            .named("resources", "listResourceKinds", "List the kinds of resource, with the schema of each")
            .lists("kinds")
            .needs(Permission::ReadPolicy)
            .answers::<ResourceKindList>(200, "The complete list."),
        get("/v1/tenants/{tenant}/resources", list)
            .named("resources", "listResources", "List a tenant's inboxes, accounts, AI agents and settings")
            .lists("resources")
            .needs(Permission::ReadWebhooks)
            .query("kind", shape::any_text(), "Only resources of this kind.")
            .answers::<ResourceList>(200, "The complete list, by kind and name.")
            .problems(&["bad-parameter", "unknown-resource"]),
        get(PATH, read)
            .named("resources", "readResource", "Get a resource")
            .needs(Permission::ReadWebhooks)
            .answers::<Resource>(200, "The resource, without the values of its secrets.")
            .with_header("ETag", "For `If-Match`.")
            .problems(&["unknown-resource"]),
        get("/v1/tenants/{tenant}/resources/{kind}/{name}/files", files)
            .named("resources", "listResourceFiles", "Get the files of a resource")
            .lists("files")
            .says("A resource that the configuration file declares has none. Secrets are never returned.")
            .needs(Permission::WriteAccounts)
            .query("file", shape::any_text(), "Only the file with this name.")
            .answers::<ResourceFileList>(200, "The complete list, by name.")
            .problems(&["bad-parameter", "unknown-resource", "contradictory"]),
        conditions::conditional(put(PATH, write))
            .audited("resource.write")
            .named("resources", "putResource", "Create or change a resource")
            .says(
                "`settings` has the keys of the kind's table in a configuration file, and replaces the old ones. The name and the \
                 account or seat number may be left out. Where the file takes a path, name an entry of `secrets` or `files`. Entries \
                 that are left out stay, and null removes one. Secrets are never returned. The body may also be a resource as it \
                 was read, with its `etag`; its secrets and files then stay.",
            )
            .needs(Permission::WriteAccounts)
            .keyed(false)
            .reads("ResourceDraft", draft_schema())
            .answers::<Resource>(200, "The change is durable, and in force on this node.")
            .answers::<Resource>(201, "The resource is durable, and in force on this node.")
            .problems(&FAULTS),
        conditions::conditional(delete(PATH, remove))
            .audited("resource.remove")
            .named("resources", "removeResource", "Delete a resource")
            .says("Its secrets and files go with it. Calls in progress go on. An inbox's open contacts are cancelled; agents can end those of other accounts.")
            .needs(Permission::WriteAccounts)
            .keyed(false)
            .answers::<Resource>(200, "The resource that was deleted.")
            .problems(&["unknown-resource", "declared-in-file", "resource-in-use"]),
        post("/v1/tenants/{tenant}/resources/{kind}/{name}/test", test)
            .audited("resource.test")
            .named("resources", "testResource", "Try a resource without saving it")
            .says("It logs in, registers or calls the provider. The body is that of a PUT, and is refused as a PUT would be; `{}` tries the resource as it is.")
            .needs(Permission::WriteAccounts)
            .reads("ResourceDraft", draft_schema())
            .answers::<TestResult>(200, "The steps that were tried.")
            .problems(&FAULTS),
        get("/v1/tenants/{tenant}/configuration", export)
            .audited("configuration.export")
            .named("resources", "exportConfiguration", "Get a tenant as configuration files, without its secrets")
            .needs(Permission::WriteAccounts)
            .answers::<Export>(200, "`tenant.toml` and the files that it names.")
            .problems(&["unknown-policy", "contradictory"]),
    ]
}

type Named = Path<(String, String, String)>;

pub(super) fn target(grant: &AdminGrant, tenant: TenantId, kind: String, name: String) -> Result<Target, Problem> {
    if name.len() > NAME_BYTES_MAX || name.chars().any(char::is_control) || name.trim() != name {
        let expected = format!("expected 1 to {NAME_BYTES_MAX} bytes without control characters or outer spaces");
        return Err(Problem::parameter("name", expected));
    }
    Ok(Target { tenant, kind, name, is_operator: grant.tenant.is_none() })
}

/// No message quotes a value or an entry's name: either may be a secret in the wrong place.
fn read_draft(body: &[u8]) -> Result<Draft, Problem> {
    let mut fields = read_object(body)?;
    // A resource that was read has only the names of its secrets and the sizes of its files. Both stay as they are.
    if fields.get("etag").is_some_and(Value::is_string) {
        fields.retain(|field, value| !(READ_ONLY.contains(&field.as_str()) || field == "secrets" && value.is_array()));
        if let Some(Value::Object(files)) = fields.get_mut("files") {
            files.retain(|_, file| !file.is_number());
        }
    }
    draft_of(fields)
}

pub(super) fn read_object(body: &[u8]) -> Result<Map<String, Value>, Problem> {
    let read = Strict::read(body, DEPTH_MAX, VALUES_MAX).map_err(|error| match error {
        json::Error::TooDeep(_) => Problem::of("too-deep", format!("nested deeper than {DEPTH_MAX}")),
        json::Error::TooMany(_) => Problem::of("too-many-values", format!("more than {VALUES_MAX} values")),
        json::Error::Invalid(error) => Problem::malformed(error.to_string()),
    });
    let Value::Object(fields) = read?.into() else { return Err(Problem::field("", "expected an object")) };
    Ok(fields)
}

pub(super) fn draft_of(fields: Map<String, Value>) -> Result<Draft, Problem> {
    let mut draft = Draft::default();
    for (field, value) in fields {
        match (field.as_str(), value) {
            ("settings", Value::Object(settings)) => draft.settings = Some(settings),
            ("secrets", Value::Object(secrets)) => {
                draft.secrets = entries("/secrets", secrets, "a string", |value| Some(value.as_str()?.as_bytes().into()))?;
            }
            ("files", Value::Object(files)) => draft.files = entries("/files", files, "an object with `text` or `base64`", file)?,
            ("settings" | "secrets" | "files", _) => return Err(Problem::field(format!("/{field}"), "expected an object")),
            _ => return Err(Problem::unknown_field(format!("/{field}"), "expected `settings`, `secrets` or `files`")),
        }
    }
    Ok(draft)
}

fn file(value: &Value) -> Option<Arc<[u8]>> {
    match value.as_object().filter(|forms| forms.len() == 1)?.iter().next()? {
        (form, Value::String(text)) if form == "text" => Some(text.as_bytes().into()),
        (form, Value::String(text)) if form == "base64" => {
            BASE64.decode(text.split_whitespace().collect::<String>().as_bytes()).ok().map(Arc::from)
        }
        _ => None,
    }
}

/// Names become relative paths in an export.
fn entries(
    field: &str,
    given: Map<String, Value>,
    expected: &str,
    read: fn(&Value) -> Option<Arc<[u8]>>,
) -> Result<Entries, Problem> {
    let is_part =
        |part: &str| !part.is_empty() && !part.starts_with('.') && part.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
    let entry = |(name, value): (String, Value)| {
        if name.len() > ENTRY_NAME_BYTES_MAX || !name.split('/').all(is_part) {
            let rule = "letters, digits, -, _ and ., with / between directories and no leading dot";
            return Err(Problem::field(field, format!("each name has up to {ENTRY_NAME_BYTES_MAX} bytes of {rule}")));
        }
        let bytes = (!value.is_null())
            .then(|| read(&value).ok_or_else(|| Problem::field(field, format!("each entry is {expected}, or null"))));
        Ok((name, bytes.transpose()?))
    };
    given.into_iter().map(entry).collect()
}

fn tagged(status: StatusCode, resource: &Resource) -> Answer {
    Answer { etag: Some(resource.etag.clone()), ..Answer::of(status, resource) }
}

async fn kinds(asked: Asked) -> Result<Json<ResourceKindList>, Problem> {
    asked.api.grant(&asked.headers, asked.need)?;
    asked.query(&[])?;
    Ok(Json(ResourceKindList { kinds: asked.api.resources()?.kinds() }))
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<ResourceList>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["kind"])?;
    let (kind, service) = (query.text("kind")?, asked.api.resources()?);
    let mut resources = service.list(tenant).await;
    resources.retain(|resource| kind.as_ref().is_none_or(|kind| resource.kind == *kind));
    if resources.is_empty() && kind.is_some_and(|kind| service.kinds().iter().all(|known| known.kind != kind)) {
        return Err(Problem::of("unknown-resource", "no such kind; see /v1/resource-kinds").at("kind"));
    }
    Ok(Json(ResourceList { resources }))
}

async fn read(Path((tenant, kind, name)): Named, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let found = asked.api.resources()?.list(tenant).await.into_iter().find(|one| one.kind == kind && one.name == name);
    let resource = found.ok_or_else(|| Problem::of("unknown-resource", "the tenant has no resource of this kind and name"))?;
    Ok(shown(tagged(StatusCode::OK, &resource), false))
}

async fn files(Path((tenant, kind, name)): Named, asked: Asked) -> Result<Json<ResourceFileList>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["file"])?;
    let (file, target) = (query.text("file")?, Target { tenant, kind, name, is_operator: false });
    Ok(Json(ResourceFileList { files: asked.api.resources()?.files(&target, file).await? }))
}

async fn write(Path((tenant, kind, name)): Named, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (target, condition) = (target(&ready.grant, tenant, kind, name)?, policy::condition(&ready.headers)?);
    let change = async {
        let (is_new, resource) = ready.api.resources()?.write(&target, read_draft(&ready.body)?, condition).await?;
        Ok(tagged(if is_new { StatusCode::CREATED } else { StatusCode::OK }, &resource))
    };
    ready.once(&format!("{}/resources/{}/{}", tenant.0, target.kind, target.name), change).await
}

async fn remove(Path((tenant, kind, name)): Named, asked: Asked) -> Result<Response, Problem> {
    let (grant, tenant) = asked.api.allow_at(&asked.headers, asked.need, &tenant)?;
    asked.query(&[])?;
    let (target, condition) = (target(&grant, tenant, kind, name)?, policy::condition(&asked.headers)?);
    let change = async { Ok(Answer::of(StatusCode::OK, &asked.api.resources()?.remove(&target, condition).await?)) };
    let path = format!("{}/resources/{}/{}", tenant.0, target.kind, target.name);
    once(&asked.api, &grant, asked.api.claim(&grant, &asked.headers, &path, &[])?, change).await
}

async fn test(Path((tenant, kind, name)): Named, sent: Sent) -> Result<Json<TestResult>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let target = target(&ready.grant, tenant, kind, name)?;
    ready.api.resources()?.test(&target, read_draft(&ready.body)?).await.map(Json)
}

async fn export(Path(tenant): Path<String>, asked: Asked) -> Result<Json<Export>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let is_operator = asked.api.grant(&asked.headers, asked.need)?.tenant.is_none();
    asked.api.resources()?.export(tenant, is_operator).await.map(Json)
}
