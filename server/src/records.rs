//! Starts the record store, and says which records the documents of earlier releases become.

use anyhow::Context;
use std::path::Path;
use std::sync::Arc;
use tidegate_campaigns::internal::split_do_not_call;
use tidegate_feature::internal::kinds::{self, Kind};
use tidegate_model::TenantId;
use tidegate_router::documents::{self, Documents};
use tidegate_router::internal::document_kind;
use tidegate_router::internal::records::{Row, WithRecords as _, keep_records};
use tidegate_router::node::Cells;
use tidegate_router::replicated::Object;
use tidegate_services::internal::Family;

/// The documents of a data directory. A single node imports them at once, if it has not yet.
pub(crate) fn open(dir: &Path, is_alone: bool) -> anyhow::Result<Arc<Documents>> {
    let path = dir.join(documents::DIRECTORY);
    let documents = Documents::open(&path, crate::system::wall_ms).with_context(|| format!("{} cannot be read", path.display()))?;
    if is_alone {
        documents
            .ordered()
            .import(convert)
            .with_context(|| format!("{} cannot be imported into the record store", path.display()))?;
    }
    Ok(Arc::new(documents))
}

/// A node of a cluster does so together with the others, once all of them can.
pub(crate) fn start(cells: &Cells, documents: &Arc<Documents>, entropy: u64) {
    if let Some(cluster) = cells.first().cluster() {
        keep_records(cluster, Arc::clone(documents), convert, entropy);
    }
}

pub(crate) fn convert(tenant: TenantId, mut objects: Vec<Object>) -> Vec<Row> {
    let mut rows = Vec::new();
    for family in Family::all() {
        let is_own =
            |object: &mut Object| Kind::of(document_kind(&object.name)).is_some_and(|kind| kind.number == family.root_kind());
        let own = family.convert(tenant, objects.extract_if(.., is_own).collect());
        rows.extend(if family.root_kind() == kinds::CAMPAIGNS.number { split_do_not_call(own) } else { own });
    }
    rows.extend(objects.into_iter().filter_map(Row::of_document).map(with_rank));
    rows
}

/// Customers are listed by their id.
fn with_rank(row: Row) -> Row {
    let body = row.body.as_deref().filter(|_| row.kind == kinds::CUSTOMER.number);
    Row { rank: body.and_then(|body| serde_json::from_slice::<serde_json::Value>(body).ok()?["id"].as_i64()), ..row }
}
