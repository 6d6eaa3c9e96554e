//! Says which records a tenant's documents become when they are imported into the record store.

use tidegate_campaigns::split_do_not_call;
use tidegate_feature::kinds;
use tidegate_feature::kinds::Kind;
use tidegate_model::TenantId;
use tidegate_router::documents::kind_of as document_kind;
use tidegate_router::replicated::Object;
use tidegate_services::Family;
use tidegate_store::records::Row;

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
