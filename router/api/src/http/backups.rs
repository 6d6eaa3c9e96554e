//! The routes behind `tidegate backup --at`. One node of each shard makes a part, which any node then passes on. The server does the work
//! behind [`Backups`].

use super::json::Fields;
use super::op::{Declare, Op, delete, get, post};
use super::request::{Asked, Sent};
use super::{Api, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

const PART: &str = "/v1/backups/{part}";
const BODY_BYTES_MAX: usize = 1_024;
const OFFSET_MAX: u64 = (1 << 53) - 1;
const CONTENTS: [(&str, BackupContent); 3] =
    [("everything", BackupContent::Everything), ("all-but-keys", BackupContent::AllButKeys), ("keys", BackupContent::Keys)];

/// Backups of the whole installation.
pub trait Backups: Send + Sync {
    /// Has one node of each shard begin its part.
    fn begin(&self, content: BackupContent) -> BoxFuture<Result<BegunBackup, Problem>>;
    /// How far a part has come.
    fn status(&self, part: String) -> BoxFuture<Result<BackupPartStatus, Problem>>;
    /// Some of a finished part's bytes; none after its end.
    fn read(&self, part: String, offset: u64) -> BoxFuture<Result<Vec<u8>, Problem>>;
    /// Removes a part from its node.
    fn discard(&self, part: String) -> BoxFuture<Result<(), Problem>>;
}

/// What a backup is to hold.
#[derive(Clone, Copy)]
pub enum BackupContent {
    /// All data.
    Everything,
    /// All but the encryption keys.
    AllButKeys,
    /// Those keys, and the removals.
    Keys,
}

/// A backup that has begun.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct BegunBackup {
    /// One for each shard.
    pub parts: Vec<BackupPart>,
}

/// One shard's part of a backup.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct BackupPart {
    /// Its id.
    pub part: String,
    /// Its shard; 1 for a single node.
    pub shard: u32,
    /// The name of the node that makes it; null for a single node.
    #[schema(required)]
    pub node: Option<String>,
    /// The ids of the shard's voters, by name.
    pub voters: BTreeMap<String, String>,
}

/// How far a part has come.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupPartStatus {
    /// Whether it can be read. The other fields are empty until then, except for `error`.
    pub ready: bool,
    /// Why it has failed.
    #[schema(required)]
    pub error: Option<String>,
    /// The length of its content.
    pub bytes: u64,
    /// The length of the manifest with which its content begins.
    pub manifest_bytes: u64,
    /// The tenants that it holds.
    pub tenants: Vec<u32>,
    /// Whether the shard's history is in PostgreSQL, and so is left out.
    pub postgres: bool,
    /// The bucket with the shard's files, which are left out.
    #[schema(required)]
    pub bucket: Option<String>,
}

/// Only the first call counts.
pub fn attach(api: &Api, backups: Arc<dyn Backups>) {
    api.inner.backups.get_or_init(|| backups);
}

pub(super) fn operations() -> Vec<Op> {
    let problems = ["unknown", "unknown-parameter", "busy"];
    let contents = shape::words(&CONTENTS.map(|(word, _)| word));
    vec![
        post("/v1/backups", begin)
            .audited("backup.begin")
            .named("node", "beginBackup", "Begin a backup of the whole installation")
            .says(
                "`tidegate backup --at` uses these routes. One node of each shard catches up and copies its data directory. The \
                 copy replaces that node's previous one, and is removed after ten minutes without a request.",
            )
            .needs(Permission::Drain)
            .reads("BeginBackup", shape::object(&[("holds", true, contents)]))
            .answers::<BegunBackup>(202, "Every shard has begun its part.")
            .problems(&problems)
            .problems(&["wrong-state"]),
        get(PART, status)
            .named("node", "getBackupPart", "Show how far one shard's part of a backup has come")
            .needs(Permission::Drain)
            .answers::<BackupPartStatus>(200, "The part.")
            .problems(&problems),
        get("/v1/backups/{part}/content", read)
            .named("node", "readBackupPart", "Read one shard's part of a backup")
            .says("The content is the manifest, followed by the files that it lists, in its order.")
            .needs(Permission::Drain)
            .query("offset", shape::integer(0, OFFSET_MAX), "The number of bytes to skip.")
            .answer(200, "At most 2 MiB; nothing after the end.", Some(("application/octet-stream", shape::any_text())))
            .problems(&problems)
            .problems(&["bad-parameter", "wrong-state"]),
        delete(PART, discard)
            .audited("backup.discard")
            .named("node", "discardBackupPart", "Remove one shard's part of a backup from its node")
            .needs(Permission::Drain)
            .answer(204, "The part is gone.", None)
            .problems(&problems),
    ]
}

fn attached(api: &Api) -> Result<Arc<dyn Backups>, Problem> {
    api.inner.backups.get().cloned().ok_or_else(|| Problem::not_found("unknown", "this node makes no backups"))
}

async fn begin(sent: Sent) -> Result<(StatusCode, Json<BegunBackup>), Problem> {
    let grant = sent.api.allow(&sent.headers, sent.need)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let content = {
        let fields = Fields::read(&ready.body)?;
        let content = fields.word("holds", &CONTENTS, None)?;
        fields.end()?;
        content
    };
    Ok((StatusCode::ACCEPTED, Json(attached(&ready.api)?.begin(content).await?)))
}

async fn status(Path(part): Path<String>, asked: Asked) -> Result<Json<BackupPartStatus>, Problem> {
    asked.node_wide()?;
    attached(&asked.api)?.status(part).await.map(Json)
}

async fn read(Path(part): Path<String>, asked: Asked) -> Result<Response, Problem> {
    asked.api.allow(&asked.headers, asked.need)?;
    let offset = asked.query(&["offset"])?.integer("offset", 0..=OFFSET_MAX, 0)?;
    let bytes = attached(&asked.api)?.read(part, offset).await?;
    Ok(([(header::CONTENT_TYPE, "application/octet-stream"), (header::CACHE_CONTROL, "no-store")], bytes).into_response())
}

async fn discard(Path(part): Path<String>, asked: Asked) -> Result<StatusCode, Problem> {
    asked.node_wide()?;
    attached(&asked.api)?.discard(part).await.map(|()| StatusCode::NO_CONTENT)
}
