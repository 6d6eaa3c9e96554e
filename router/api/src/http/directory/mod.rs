//! The customer directory over HTTP. Its rules are in `tidegate-people`.
//!
//! The audit log gets the ids of saved records, and never a name, a number or an address.

mod contacts;
pub(super) mod operations;
pub(super) mod senders;

use super::Api;
use super::audit::Details as Audited;
use super::checks::{self, Query};
use super::conditions::{Condition, Etag};
use super::conversations::CUSTOMER_BYTES_MAX;
use super::customers::matches;
use super::errors::to_problem;
use super::idempotency::{self, Answer};
use super::json::Fields;
use super::request::{Asked, Sent};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use tidegate_history::PartQuery;
use tidegate_http::Problem;
use tidegate_identity::{Country, EMAIL_BYTES_MAX, Identity};
use tidegate_model::TenantId;
use tidegate_people::{Customer, Details, Directory, Error, Listing, Record, RecordState};
use utoipa::ToSchema;

/// The largest whole number that JSON holds exactly.
const TIME_MAX_MS: u64 = (1 << 53) - 1;
const BODY_BYTES_MAX: usize = 32 * 1_024;
const NAME_BYTES_MAX: usize = 256;
const NOTE_BYTES_MAX: usize = 4_096;
const PHONE_BYTES_MAX: usize = 120;
/// Of each kind, in one record.
const IDENTITIES_MAX: usize = 8;
const ATTRIBUTES_MAX: usize = 16;
const KEY_BYTES_MAX: usize = 64;
const VALUE_BYTES_MAX: usize = 256;
const PAGE_MAX: u64 = 200;
/// A page of all customers begins at a record's id above this, and at a contact's from here down.
const FIRST_UNSAVED: u64 = 1 << 60;
const SCOPES: [(&str, bool); 2] = [("saved", false), ("all", true)];

/// One person across channels.
#[derive(Serialize, ToSchema)]
struct CustomerView {
    #[serde(flatten)]
    #[schema(inline)]
    record: CustomerRecord,
    /// The records that are merged into this one. Their identities are this customer's too.
    merged: Vec<CustomerRecord>,
    blocked: bool,
    /// For `If-Match`.
    etag: String,
}

/// A record of the directory.
#[derive(Serialize, ToSchema)]
struct CustomerRecord {
    /// Hexadecimal. A customer gets a new one when first saved; the old one still finds them.
    id: String,
    /// `saved`; `unsaved` if only a channel knows the customer; `erased` or `unreadable` if the record's key is destroyed or missing.
    state: &'static str,
    saved_at_ms: Option<u64>,
    name: String,
    note: String,
    attributes: BTreeMap<String, String>,
    /// In E.164.
    phones: Vec<String>,
    /// In lower case.
    emails: Vec<String>,
    /// Your own ids.
    external_ids: Vec<String>,
    /// The customer ids and conversation ids under which the record was saved, if their number or address is not known.
    channel_ids: Vec<String>,
    /// The numbers, addresses and ids that it had, and has no more.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    former: Vec<FormerIdentity>,
}

/// Its conversations of that time are still the customer's.
#[derive(Serialize, ToSchema)]
struct FormerIdentity {
    identity: String,
    since_ms: u64,
    until_ms: u64,
}

/// A page of customers.
#[derive(Serialize, ToSchema)]
struct CustomerPage {
    customers: Vec<CustomerView>,
    /// Pass as `cursor` to get the next page; null at the end. A page may be short or empty and still have a next one.
    next_cursor: Option<String>,
}

/// The id of a record.
#[derive(Serialize, ToSchema)]
struct CustomerRef {
    /// 16 hexadecimal digits.
    id: String,
}

impl Api {
    pub(super) fn directory(&self, tenant: TenantId) -> Result<Directory<'_>, Problem> {
        self.people().directory(tenant).map_err(to_problem)
    }
}

/// The place of an identity's kind among phones, addresses, external ids and channel ids.
fn kind(identity: &Identity) -> usize {
    match identity {
        Identity::Phone(_) => 0,
        Identity::Email(_) => 1,
        Identity::External(_) => 2,
        Identity::Derived(_) | Identity::Conversation(_) => 3,
    }
}

fn view(directory: &Directory<'_>, customer: &Customer) -> CustomerView {
    let shown = |record: &Record| {
        let Details { name, note, attributes, identities, .. } = record.details().clone();
        let former = record.details().former();
        let former = former
            .map(|(own, time)| FormerIdentity { identity: own.text(), since_ms: *time.start(), until_ms: *time.end() })
            .collect();
        let [phones, emails, external_ids, channel_ids] =
            [0, 1, 2, 3].map(|place| identities.iter().filter(|own| kind(own) == place).map(Identity::text).collect::<Vec<_>>());
        let state = match record.state() {
            RecordState::Unsaved => "unsaved",
            RecordState::Saved => "saved",
            RecordState::Erased => "erased",
            RecordState::Unreadable => "unreadable",
        };
        let (id, saved_at_ms) = (directory.id_of(record), record.saved_at_ms());
        CustomerRecord { id, state, saved_at_ms, name, note, attributes, phones, emails, external_ids, channel_ids, former }
    };
    CustomerView {
        record: shown(&customer.records()[0]),
        merged: customer.records()[1..].iter().map(shown).collect(),
        blocked: customer.is_blocked(),
        etag: Etag(customer.revision()).text(),
    }
}

/// A page of saved customers for an export, and where the next one begins. A node without keys has none.
pub(super) async fn exported(api: &Api, tenant: TenantId, before: u64, max: usize) -> Result<(Vec<Value>, Option<u64>), Problem> {
    let directory = match api.people().directory(tenant) {
        Err(Error::NoKeys) => return Ok((Vec::new(), None)),
        directory => directory.map_err(to_problem)?,
    };
    let (customers, next) = directory.list(Listing::Before(before), max, |_| true).await.map_err(to_problem)?;
    let mut rows = Vec::new();
    for customer in &customers {
        let ids = directory.customer_ids(customer, false).await.map_err(to_problem)?;
        let ids: Vec<String> = ids.iter().map(|id| format!("{:016x}", id.0)).collect();
        rows.push(serde_json::json!({ "customer": view(&directory, customer), "customer_ids": ids }));
    }
    Ok((rows, next))
}

/// A response whose record in the audit log names a saved customer.
fn answer(directory: &Directory<'_>, customer: Result<Customer, Error>) -> Result<Response, Problem> {
    let customer = customer.map_err(to_problem)?;
    let mut response = Json(view(directory, &customer)).into_response();
    if customer.is_saved() {
        let ids: Vec<_> = customer.records().iter().map(|record| directory.id_of(record)).collect();
        response.extensions_mut().insert(Audited(vec![("records", ids.join(" "))]));
    }
    Ok(response)
}

async fn find(api: &Api, tenant: TenantId, text: &str) -> Result<Customer, Problem> {
    let mut found = matches(api, tenant, text, None).await?;
    if found.len() > 1 {
        let detail = "name the customer by another id, or look them up by `external_id`";
        return Err(Problem::of("ambiguous-customer", detail).at("customer"));
    }
    senders::introduced(api, tenant, found.pop().ok_or_else(|| to_problem(Error::UnknownCustomer))?).await
}

fn attributes(value: Value) -> Result<BTreeMap<String, String>, Problem> {
    let is_line = |text: &str, bytes_max| text.len() <= bytes_max && !text.contains(char::is_control);
    let is_valid =
        |(key, value): (&String, &String)| !key.is_empty() && is_line(key, KEY_BYTES_MAX) && is_line(value, VALUE_BYTES_MAX);
    let read = serde_json::from_value::<BTreeMap<String, String>>(value).ok();
    read.filter(|read| read.len() <= ATTRIBUTES_MAX && read.iter().all(is_valid)).ok_or_else(|| {
        let detail = format!(
            "expected an object of up to {ATTRIBUTES_MAX} strings, with names of 1 to {KEY_BYTES_MAX} bytes and values of up to \
             {VALUE_BYTES_MAX}, without control characters"
        );
        Problem::field("/attributes", detail)
    })
}

/// What the rest of a body does to a record.
fn read_edit(fields: Fields) -> Result<impl Fn(&mut Details) + Send + Sync + use<>, Problem> {
    let (name, note) = (fields.optional_text("name", 0..=NAME_BYTES_MAX)?, fields.optional_prose("note", 0..=NOTE_BYTES_MAX)?);
    let attributes = fields.any("attributes").ok().map(attributes).transpose()?;
    let country = fields.optional_text("country", 2..=2)?.map(|code| Country::of(&code)).transpose();
    let country = country.map_err(|rule| Problem::field("/country", rule))?;
    let list = |name: &'static str, bytes_max: usize, read: &dyn Fn(&str) -> Result<Identity, &'static str>| {
        let one = |(at, text): (usize, &String)| read(text).map_err(|rule| Problem::field(format!("/{name}/{at}"), rule));
        let texts = fields.texts(name, IDENTITIES_MAX, 1..=bytes_max)?;
        texts.map(|texts| texts.iter().enumerate().map(one).collect::<Result<Vec<_>, Problem>>()).transpose()
    };
    let lists = [
        list("phones", PHONE_BYTES_MAX, &|text| Identity::phone(text, country))?,
        list("emails", EMAIL_BYTES_MAX, &Identity::email)?,
        list("external_ids", CUSTOMER_BYTES_MAX, &|text| Ok(Identity::External(text.to_owned())))?,
    ];
    fields.end()?;
    Ok(move |details: &mut Details| {
        details.name = name.clone().unwrap_or_else(|| details.name.clone());
        details.note = note.clone().unwrap_or_else(|| details.note.clone());
        details.attributes = attributes.clone().unwrap_or_else(|| details.attributes.clone());
        for (place, list) in lists.clone().into_iter().enumerate().filter_map(|(place, list)| Some((place, list?))) {
            details.identities.retain(|identity| kind(identity) != place);
            details.identities.extend(list);
        }
        // Of two identities with one customer id, the first is kept.
        details.identities.sort_by_key(kind);
    })
}

const LOOKUPS: [&str; 4] = ["phone", "email", "external_id", "conversation"];

/// The identity that a list's parameters ask for.
fn lookup(query: &Query<'_>) -> Result<Option<Identity>, Problem> {
    let country = query.value("country").map(Country::of).transpose().map_err(|rule| Problem::parameter("country", rule))?;
    let mut given = LOOKUPS
        .into_iter()
        .chain(["q", "blocked", "changed_since_ms", "scope", "cursor"])
        .filter(|name| query.value(name).is_some());
    let Some(name) = given.next().filter(|name| LOOKUPS.contains(name)) else { return Ok(None) };
    if let Some(other) = given.next() {
        return Err(Problem::parameter(other, format!("cannot be combined with `{name}`")));
    }
    // A plus that was not escaped has become a space.
    let text = query.text(name)?.unwrap_or_default();
    let identity = match name {
        "phone" => Identity::phone(&text.strip_prefix(' ').map_or_else(|| text.clone(), |rest| format!("+{rest}")), country),
        "email" => Identity::email(&text.replace(' ', "+")),
        "external_id" => Ok(Identity::External(text)),
        _ => Ok(Identity::Conversation(checks::conversation(&text)?.0)),
    };
    identity.map(Some).map_err(|rule| Problem::parameter(name, rule))
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<CustomerPage>, Problem> {
    let (tenant, query) = asked
        .read_at(&tenant, &[&LOOKUPS[..], &["country", "q", "blocked", "changed_since_ms", "scope", "cursor", "limit"]].concat())?;
    let (directory, max) = (asked.api.directory(tenant)?, query.integer("limit", 1..=PAGE_MAX, 50)? as usize);
    if let Some(identity) = lookup(&query)? {
        let customers = match directory.find(&identity).await.map_err(to_problem)? {
            Some(customer) => vec![senders::described(&asked.api, tenant, &customer).await?],
            None => Vec::new(),
        };
        return Ok(Json(CustomerPage { customers, next_cursor: None }));
    }
    let after = Some(query.cursor()?).filter(|after| *after > 0);
    let is_blocked = query.switch("blocked")?;
    let with_unsaved = query.choice("scope", &SCOPES)?.unwrap_or(false);
    let listing = match query.value("changed_since_ms") {
        Some(_) if with_unsaved => return Err(Problem::parameter("scope", "only saved customers have a time of change")),
        Some(_) => {
            let since = Listing::changed_since(query.integer("changed_since_ms", 0..=TIME_MAX_MS, 0)?);
            after.map_or(since, Listing::ChangedAfter)
        }
        None if is_blocked => Listing::BlockedBefore(after.unwrap_or(u64::MAX)),
        None => Listing::Before(after.unwrap_or(u64::MAX)),
    };
    let text = query.text("q")?;
    let text = text.as_deref().map(PartQuery::new);
    let is_wanted = |customer: &Customer| {
        (customer.is_blocked() || !is_blocked) && text.as_ref().is_none_or(|text| text.matches(customer.texts()))
    };
    // Whoever is blocked is saved.
    let with_unsaved = with_unsaved && !is_blocked;
    let mut customers = Vec::new();
    let mut next = after;
    if !with_unsaved || after.is_none_or(|after| after > FIRST_UNSAVED) {
        let (found, more) = directory.list(listing, max, is_wanted).await.map_err(to_problem)?;
        customers.extend(found.iter().map(|customer| view(&directory, customer)));
        next = more.or(with_unsaved.then_some(FIRST_UNSAVED));
    }
    if let Some(before) = next.filter(|next| with_unsaved && *next <= FIRST_UNSAVED) {
        let room = max.saturating_sub(customers.len());
        match senders::unsaved(&asked.api, tenant, before, room, text.as_ref()).await {
            Ok((found, more)) => {
                customers.extend(found);
                next = more;
            }
            // The saved ones need no history. The next page tries again.
            Err(_) if !customers.is_empty() => {}
            Err(problem) => return Err(problem),
        }
    }
    Ok(Json(CustomerPage { customers, next_cursor: next.map(|next| next.to_string()) }))
}

/// The response has only the id, because it is kept for retries where no erasure reaches it.
async fn create(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (mut details, mut audited) = (Details::default(), Vec::new());
    read_edit(Fields::read(&ready.body)?)?(&mut details);
    let path = format!("{}/customers", tenant.0);
    let request = idempotency::key(&ready.headers, &ready.grant.name, &path)?.map(|key| key.batch(&ready.body));
    let act = async {
        let id = ready.api.directory(tenant)?.create(details, request).await.map_err(to_problem)?;
        audited.push(("records", id.clone()));
        Ok(Answer::of(StatusCode::CREATED, &CustomerRef { id }))
    };
    let mut response = ready.once(&path, act).await?;
    response.extensions_mut().insert(Audited(audited));
    Ok(response)
}

/// Admits a request without a body, and finds the customer of its path.
async fn named((tenant, customer): (String, String), asked: &Asked) -> Result<(Directory<'_>, Customer), Problem> {
    let tenant = asked.read_at(&tenant, &[])?.0;
    let directory = asked.api.directory(tenant)?;
    let customer = find(&asked.api, tenant, &customer).await?;
    Ok((directory, customer))
}

async fn read(Path(path): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (directory, customer) = named(path, &asked).await?;
    if customer.is_saved() {
        return answer(&directory, Ok(customer));
    }
    Ok(Json(senders::described(&asked.api, directory.tenant(), &customer).await?).into_response())
}

async fn edit(Path((tenant, customer)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let fields = Fields::read(&ready.body)?;
    let corrects = fields.flag("corrects_mistake")?.unwrap_or(false);
    let edit = read_edit(fields)?;
    let condition = Condition::read(&ready.headers)?;
    let directory = ready.api.directory(tenant)?;
    let customer = find(&ready.api, tenant, &customer).await?;
    answer(&directory, directory.edit(&customer, condition.0, corrects, edit).await)
}

async fn remove(Path(path): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    super::moves::check_not_moving(&asked.api, asked.read_at(&path.0, &[])?.0)?;
    let (directory, customer) = named(path, &asked).await?;
    let id = directory.remove(&customer, Condition::read(&asked.headers)?.0).await.map_err(to_problem)?;
    let mut response = Json(CustomerRef { id: id.clone() }).into_response();
    response.extensions_mut().insert(Audited(vec![("records", id)]));
    Ok(response)
}

async fn merge(Path((tenant, customer)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let into = Fields::read(&ready.body)
        .and_then(|fields| fields.text("into", 1..=CUSTOMER_BYTES_MAX).and_then(|into| fields.end().map(|()| into)))?;
    let directory = ready.api.directory(tenant)?;
    let customer = find(&ready.api, tenant, &customer).await?;
    let into = find(&ready.api, tenant, &into).await.map_err(|problem| problem.at("/into"))?;
    answer(&directory, directory.merge(&customer, &into, Condition::read(&ready.headers)?.0).await)
}

async fn unmerge(Path(path): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    // It may destroy the key of a record that only held the merge.
    super::moves::check_not_moving(&asked.api, asked.read_at(&path.0, &[])?.0)?;
    let (directory, customer) = named(path, &asked).await?;
    answer(&directory, directory.unmerge(&customer, Condition::read(&asked.headers)?.0).await)
}

async fn block(Path(path): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (directory, customer) = named(path, &asked).await?;
    answer(&directory, directory.set_blocked(&customer, true, Condition::read(&asked.headers)?.0).await)
}

async fn unblock(Path(path): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (directory, customer) = named(path, &asked).await?;
    answer(&directory, directory.set_blocked(&customer, false, Condition::read(&asked.headers)?.0).await)
}
