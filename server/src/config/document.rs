//! The keys of `[[tenant.document]]`, and their check, which reads the file.

use super::check::Faults;
use super::file::Tenant;
use super::layers::Path as Field;
use super::tenant_limits::{report, table_check};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_ai_agents::read_document;
use tidegate_answers::Document;
use tidegate_channels::channel::Check;
use tidegate_model::limits::NAME_BYTES_MAX;

/// Three citations and an answer fit into one message.
const TITLE_BYTES_MAX: usize = 200;
const URL_BYTES_MAX: usize = 500;

/// A document that AI agents answer from and agents search (docs/guides/knowledge.md).
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DocumentSettings {
    /// Its name, unique within the tenant.
    pub(crate) name: String,
    /// A Markdown, text, HTML or PDF file; relative to this file.
    file: PathBuf,
    /// What citations call it. The default is the file's title or first heading, or else the name.
    title: Option<String>,
    /// Where readers find it. Citations link there; it is never fetched.
    url: Option<String>,
    /// Only agents see it. It goes to no customer and to no model.
    #[serde(default)]
    internal: bool,
}

/// The documents of a tenant in the file.
pub(super) fn read_documents(base: &Path, tenant: &Tenant, at: &Field, faults: &mut Faults<'_>) -> Vec<Arc<Document>> {
    let mut found = Vec::new();
    for (index, given) in tenant.document.iter().enumerate() {
        let mut table = table_check(tenant, base, None);
        if tenant.document[..index].iter().any(|earlier| earlier.name == given.name) {
            table.error("name", "must be unique within the tenant");
        }
        found.extend(check(given, &mut table));
        report(&table, &at.then("document").at(index), &format!("document \"{}\"", given.name), faults);
    }
    found
}

/// One document. Blocking.
pub(crate) fn check(given: &DocumentSettings, check: &mut Check<'_>) -> Option<Arc<Document>> {
    let DocumentSettings { name, file: path, title, url, internal } = given.clone();
    for (key, text, most) in [("name", Some(&name), NAME_BYTES_MAX), ("title", title.as_ref(), TITLE_BYTES_MAX)] {
        if text.is_some_and(|text| text.trim().is_empty() || text.len() > most || text.contains(char::is_control)) {
            check.error(key, format!("must be one line of 1 to {most} bytes"));
        }
    }
    if url.as_deref().is_some_and(|url| !is_link(url)) {
        check.error("url", format!("must be an http or https address without spaces, of at most {URL_BYTES_MAX} bytes"));
    }
    let file = check.file("file", &path)?;
    let text = file.read().map_err(|error| error.to_string()).and_then(|bytes| read_document(&path, &bytes));
    let text = text.map_err(|problem| check.error("file", format!("{file}: {problem}"))).ok()?;
    if text.empty_pages > 0 {
        let warning = format!("{} page(s) have no text; if they are scanned, run text recognition (OCR) first", text.empty_pages);
        check.warnings.push(("file".into(), warning));
    }
    let mut title = title.or(text.title).unwrap_or_else(|| name.clone()).replace(char::is_control, " ");
    title.truncate(title.floor_char_boundary(TITLE_BYTES_MAX));
    check.errors.is_empty().then(|| Arc::new(Document { name, title, url, is_internal: internal, passages: text.passages }))
}

fn is_link(url: &str) -> bool {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://")).unwrap_or_default();
    !rest.is_empty() && url.len() <= URL_BYTES_MAX && !url.contains(|letter: char| letter.is_whitespace() || letter.is_control())
}
