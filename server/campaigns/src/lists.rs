//! The routes of a campaign's rows and of the do-not-call list.

use super::accounts::Accounts;
use super::address::{Channel, check_country, normalise};
use super::data::{Campaign, unreadable};
use super::do_not_call::{ENTRIES_MAX, Scope, Source};
use super::error::{Error, Result, text};
use super::export::export;
use super::import::{Import, Sent, into_campaign, into_do_not_call};
use super::operation::{File, NoBody, NoContent, Request, Upload, invalid_parameter, route};
use super::row::{NewRow, Outcome, Row, Status};
use super::row_view::RowView;
use super::store::Store;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_feature::{Access, FORWARDED_BYTES_MAX, Paging, Route};
use tidegate_http::schema::any_text;
use tidegate_people::Removal;
use tidegate_router::auth::Permission;
use tidegate_router::http::{Api, note_removal};
use tidegate_services::wall_ms;
use utoipa::ToSchema;

const PAGE_ROWS_MAX: usize = 1_000;

pub(super) struct Lists {
    pub(super) store: Arc<Store>,
    pub(super) accounts: Arc<Accounts>,
    pub(super) api: Api,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewCampaignRows {
    rows: Vec<NewRow>,
}

#[derive(Serialize, ToSchema)]
struct CampaignRows {
    rows: Vec<RowView>,
    /// How many pass the filter, on all pages.
    total: usize,
    /// The `after` of the next page. The API returns it as `next_cursor`.
    #[schema(ignore)]
    next: Option<u32>,
}

#[derive(Serialize, ToSchema)]
struct DoNotCallSize {
    count: usize,
    limit: usize,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DoNotCallAddresses {
    /// Numbers, e-mail addresses and OpenIDs.
    addresses: Vec<String>,
    /// Of numbers without `+`; defaults to that of the tenant's lines.
    country: Option<String>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DoNotCallAddress {
    address: String,
    /// Of a number without `+`; defaults to that of the tenant's lines.
    country: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct DoNotCallEntry {
    /// In the form in which it is compared.
    address: String,
    listed: bool,
    source: Option<Source>,
    #[schema(value_type = Option<String>)]
    scope: Option<Scope>,
    added_at_ms: Option<u64>,
}

pub(super) fn operations() -> Vec<Route<Lists>> {
    const ROWS: &str = "/v1/tenants/{tenant}/campaigns/{campaign}/rows";
    const ROW: &str = "/v1/tenants/{tenant}/campaigns/{campaign}/rows/{row}";
    const IMPORT: &str = "/v1/tenants/{tenant}/campaigns/{campaign}/import";
    const EXPORT: &str = "/v1/tenants/{tenant}/campaigns/{campaign}/export";
    const LIST: &str = "/v1/tenants/{tenant}/do-not-call";
    let adds = |operation: Route<Lists>| {
        operation.body_bytes_max(FORWARDED_BYTES_MAX).query("dry_run", any_text(), "`true` only reports what would be added.")
    };
    let imports = |operation| {
        adds(operation)
            .query("sheet", any_text(), "The sheet of a workbook.")
            .query("address_columns", any_text(), "The headers of the columns with addresses, separated by commas.")
            .query(
                "mapping",
                any_text(),
                "JSON with the `columns` and `values` to map; or `body`, if that is the body's first line.",
            )
    };
    let scoped = |operation: Route<Lists>| {
        operation.query("scope", any_text(), "What the entries stop: `all` (the default), or only `marketing`.")
    };
    let filters = |operation: Route<Lists>| {
        operation
            .query("status", any_text(), "Only rows that are `pending`, `done` or `erased`.")
            .query("result", any_text(), "Only rows with this final result.")
            .query("after", any_text(), "Only rows after this number.")
    };
    vec![
        adds(route("POST", ROWS, "addCampaignRows", "Add rows to a campaign", add_rows)).audited("campaign.add_rows"),
        imports(route("POST", IMPORT, "importCampaignRows", "Add rows from a CSV or XLSX file", import_rows))
            .query("consent", any_text(), "Where these customers gave their consent, if the file does not say.")
            .audited("campaign.import"),
        filters(route("GET", ROWS, "listCampaignRows", "List a campaign's rows with their results", list_rows))
            .query("search", any_text(), "A part of an address, a key, an attribute or an answer.")
            .query("limit", any_text(), "1 to 1,000 rows; 100 by default.")
            .paged_by(Paging::Next("after", "limit")),
        route("GET", ROW, "getCampaignRow", "Read a row with its attempts", get_row),
        route("DELETE", ROW, "eraseCampaignRow", "Erase a row's addresses, attributes and answers", erase_row)
            .audited("campaign.erase_row"),
        filters(route("GET", EXPORT, "exportCampaign", "Download a campaign's results", export_rows))
            .query("format", any_text(), "`csv` (the default) or `xlsx`.")
            .query("limit", any_text(), "At most so many rows; all by default.")
            .audited("campaign.export"),
        route("GET", LIST, "countDoNotCall", "Count the addresses on the do-not-call list", count),
        scoped(adds(route("POST", LIST, "addDoNotCall", "Add addresses to the do-not-call list", add))).audited("do_not_call.add"),
        scoped(imports(route(
            "POST",
            "/v1/tenants/{tenant}/do-not-call/import",
            "importDoNotCall",
            "Add addresses from a file",
            import,
        )))
        .query("country", any_text(), "The country of numbers without `+`; defaults to that of the tenant's lines.")
        .audited("do_not_call.import"),
        route("POST", "/v1/tenants/{tenant}/do-not-call/check", "checkDoNotCall", "Check whether an address is listed", check)
            .audited("do_not_call.check"),
        route("POST", "/v1/tenants/{tenant}/do-not-call/remove", "removeDoNotCall", "Take an address off the list", remove)
            .access(Access::Permission(Permission::EraseCustomers))
            .audited("do_not_call.remove"),
    ]
}

async fn add_rows(lists: Arc<Lists>, request: Request, body: NewCampaignRows) -> Result<Import> {
    into_campaign(&lists.store, request, Sent::Rows(body.rows)).await
}

async fn import_rows(lists: Arc<Lists>, request: Request, Upload(file): Upload) -> Result<Import> {
    into_campaign(&lists.store, request, Sent::File(file)).await
}

/// The rows that pass the request's filter and follow its `after`, and how many pass in all.
fn filtered<'a>(campaign: &'a Campaign, request: &Request) -> Result<(Vec<&'a Row>, usize)> {
    if campaign.is_unreadable {
        return Err(unreadable());
    }
    let (status, result) = (request.choice::<Status>("status")?, request.choice::<Outcome>("result")?);
    let (after, settings) = (request.optional("after")?.unwrap_or(0), &campaign.settings);
    let search = request.optional::<String>("search")?.map(|search| search.trim().to_lowercase());
    let address = search.as_ref().and_then(|search| normalise(settings.channel, search, settings.country.as_deref()).ok());
    let is_found =
        |row: &Row, search| row.values().any(|value| Some(value) == address.as_ref() || value.to_lowercase().contains(search));
    let mut rows: Vec<_> = campaign
        .rows()
        .filter(|row| status.is_none_or(|status| row.status == status) && (result.is_none() || row.result == result))
        .filter(|row| search.as_ref().is_none_or(|search| is_found(row, search)))
        .collect();
    let total = rows.len();
    rows.retain(|row| row.number > after);
    Ok((rows, total))
}

async fn list_rows(lists: Arc<Lists>, request: Request, _: NoBody) -> Result<CampaignRows> {
    let limit = request.optional("limit")?.unwrap_or(100);
    if !(1..=PAGE_ROWS_MAX).contains(&limit) {
        return Err(invalid_parameter("limit"));
    }
    let page = lists.store.compute(request.tenant, move |data| {
        let (rows, total) = filtered(data.campaign(request.required("campaign")?)?, &request)?;
        let next = (rows.len() > limit).then(|| rows[limit - 1].number);
        Ok(CampaignRows { rows: rows.into_iter().take(limit).map(RowView::from).collect(), total, next })
    });
    page.await
}

async fn export_rows(lists: Arc<Lists>, request: Request, _: NoBody) -> Result<File> {
    let file = lists.store.compute(request.tenant, move |data| {
        let campaign = data.campaign(request.required("campaign")?)?;
        let (mut rows, _) = filtered(campaign, &request)?;
        rows.truncate(request.optional("limit")?.unwrap_or(usize::MAX));
        export(&campaign.settings.name, &rows, request.choice("format")?.unwrap_or_default())
    });
    file.await
}

fn row_of<'a>(campaign: &'a Campaign, request: &Request) -> Result<&'a Row> {
    let number = request.required("row")?;
    campaign.row(number).ok_or_else(|| match (1..=campaign.counts().rows).contains(&number) {
        true if campaign.is_unreadable => unreadable(),
        true => Error::not_found(text(format!("Row {number} has expired."), format!("第 {number} 行已过保留期。"))),
        false => Error::not_found(text(format!("There is no row {number}."), format!("第 {number} 行不存在。"))),
    })
}

async fn get_row(lists: Arc<Lists>, request: Request, _: NoBody) -> Result<RowView> {
    row_of(lists.store.read(request.tenant).await?.campaign(request.required("campaign")?)?, &request).map(RowView::from)
}

async fn erase_row(lists: Arc<Lists>, request: Request, _: NoBody) -> Result<NoContent> {
    let tenant = request.tenant;
    let erased = lists.store.change(tenant, move |data| {
        let campaign = data.campaign_mut(request.required("campaign")?)?;
        let row = row_of(campaign, &request)?.number;
        campaign.update(row, |row| row.erase(wall_ms()));
        Ok(Removal::CampaignRow { campaign: campaign.id, row })
    });
    note_removal(&lists.api, tenant, erased.await?).await;
    Ok(NoContent)
}

impl Lists {
    fn country(&self, request: &Request, field: &str, given: Option<String>) -> Result<Option<String>> {
        check_country(field, given.as_deref()).map(|()| given.or_else(|| self.accounts.country(request.tenant)))
    }

    fn address(&self, request: &Request, DoNotCallAddress { address, country }: DoNotCallAddress) -> Result<String> {
        let country = self.country(request, "/country", country)?;
        normalise(Channel::of_address(&address), &address, country.as_deref()).map_err(|fault| Error::invalid("/address", fault))
    }
}

async fn count(lists: Arc<Lists>, request: Request, _: NoBody) -> Result<DoNotCallSize> {
    let list = &lists.store.read(request.tenant).await?.do_not_call;
    Ok(DoNotCallSize { count: list.len(), limit: ENTRIES_MAX })
}

async fn add(lists: Arc<Lists>, request: Request, body: DoNotCallAddresses) -> Result<Import> {
    let country = lists.country(&request, "/country", body.country)?;
    let rows = body.addresses.into_iter().map(|address| NewRow { addresses: vec![address], ..NewRow::default() });
    into_do_not_call(&lists.store, request, country, Sent::Rows(rows.collect())).await
}

async fn import(lists: Arc<Lists>, request: Request, Upload(file): Upload) -> Result<Import> {
    let country = lists.country(&request, "country", request.optional("country")?)?;
    let uploads = lists.store.uploads(request.tenant);
    let digest = request.digest(&file);
    let is_dry_run = request.optional("dry_run")?.unwrap_or(false);
    uploads.run(digest, is_dry_run, async move { into_do_not_call(&lists.store, request, country, Sent::File(file)).await }).await
}

async fn check(lists: Arc<Lists>, request: Request, body: DoNotCallAddress) -> Result<DoNotCallEntry> {
    let address = lists.address(&request, body)?;
    let (scope, entry) = lists.store.read(request.tenant).await?.do_not_call.scoped_entry(&address)?.unzip();
    let (source, added_at_ms) = entry.unzip();
    Ok(DoNotCallEntry { address, listed: source.is_some(), source, scope, added_at_ms })
}

async fn remove(lists: Arc<Lists>, request: Request, body: DoNotCallAddress) -> Result<NoContent> {
    let address = lists.address(&request, body)?;
    let removed = lists.store.change(request.tenant, move |data| {
        data.unlist(&address);
        Ok(NoContent)
    });
    removed.await
}
