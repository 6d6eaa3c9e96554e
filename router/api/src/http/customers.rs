//! Which customer a request means: a number, an address, the caller's own id, or Tidegate's in hexadecimal or decimal.
//!
//! Digits can be all three. Routes look for each reading, and refuse if more than one is a customer.

use super::checks::{self, Query};
use super::conversations::CUSTOMER_BYTES_MAX;
use super::errors::to_problem;
use super::op::Op;
use super::{Api, idempotency, shape};
use tidegate_http::Problem;
use tidegate_identity::{Country, Identity};
use tidegate_model::{CustomerId, TenantId};
use tidegate_people::Customer;

/// How an id is to be read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Own,
    Hex,
    Decimal,
}

const NUMBER_DIGITS_MIN: usize = 7;
pub(super) const FORM: &str = "customer_form";
pub(super) const FORMS: [(&str, Form); 3] = [("own", Form::Own), ("hex", Form::Hex), ("decimal", Form::Decimal)];

fn is_id(text: &str) -> bool {
    (1..=2 * CUSTOMER_BYTES_MAX).contains(&text.len())
}

/// Whether an id is a number or an address at which a channel may know the customer under another id.
pub(super) fn is_address(text: &str) -> bool {
    Identity::parse(text).is_some() || Identity::own(text).at_channel().is_some()
}

/// Whether a customer was found by a number, however it was written.
pub(super) fn has_number(customer: &Customer) -> bool {
    matches!(customer.records()[0].details().identities[..], [Identity::Phone(_)])
}

/// The numbers that digits without `+` could be: dialled in the country of one of the tenant's lines, or with a country code.
async fn dialled(api: &Api, tenant: TenantId, text: &str) -> Vec<Identity> {
    let digits: String = text.chars().filter(|c| c.is_numeric()).collect();
    if digits.len() < NUMBER_DIGITS_MIN || text.contains(char::is_alphabetic) {
        return Vec::new();
    }
    let resources = match api.resources() {
        Ok(resources) => resources.list(tenant).await,
        Err(_) => Vec::new(),
    };
    let countries = resources.iter().filter_map(|one| Country::of(one.settings.get("country")?.as_str()?).ok());
    let mut numbers: Vec<_> = countries.filter_map(|country| Identity::phone(text, Some(country)).ok()).collect();
    numbers.extend(Identity::phone(&format!("+{}", digits.strip_prefix("00").unwrap_or(&digits)), None));
    numbers
}

/// The customers that an id could mean.
pub(super) fn readings(tenant: TenantId, text: &str, form: Option<Form>) -> Result<Vec<CustomerId>, Problem> {
    if !is_id(text) {
        return Err(Problem::parameter("customer", format!("expected 1 to {} bytes", 2 * CUSTOMER_BYTES_MAX)));
    }
    let read = |form| match form {
        Form::Own => Some(idempotency::customer_of(tenant, text).0),
        Form::Hex => checks::hexadecimal(text).filter(|_| text.len() <= 16).map(|id| id as u64),
        Form::Decimal => checks::decimal(text),
    };
    let forms = FORMS.into_iter().map(|(_, form)| form).filter(|one| form.is_none_or(|only| only == *one));
    let mut ids: Vec<_> = forms.filter_map(read).map(CustomerId).collect();
    let parsed = Identity::parse(text).filter(|_| form.is_none_or(|form| form == Form::Own));
    ids.extend(parsed.map(|identity| idempotency::customer_of(tenant, &identity.subject())));
    ids.dedup();
    if ids.is_empty() { Err(Problem::parameter("customer", format!("this is not an id of the given {FORM}"))) } else { Ok(ids) }
}

/// The parameter `customer`. The plus of a number that was not escaped has become a space.
fn named_in(query: &Query<'_>) -> Result<Option<String>, Problem> {
    let with_plus = |text: &str| Some(format!("+{}", text.strip_prefix(' ')?)).filter(|number| is_address(number));
    Ok(query.text("customer")?.map(|text| with_plus(&text).unwrap_or(text)))
}

/// The readings of the parameter `customer`, if it is given.
pub(super) fn in_query(tenant: TenantId, query: &Query<'_>) -> Result<Option<Vec<CustomerId>>, Problem> {
    let form = query.choice(FORM, &FORMS)?;
    // A filter for an id that nobody can have finds nothing.
    let read =
        |text: &str| if is_id(text) { readings(tenant, text, form) } else { Ok(vec![idempotency::customer_of(tenant, text)]) };
    named_in(query)?.map(|text| read(&text)).transpose()
}

/// Every customer of the directory whom an id could mean.
pub(super) async fn matches(api: &Api, tenant: TenantId, text: &str, form: Option<Form>) -> Result<Vec<Customer>, Problem> {
    let directory = api.directory(tenant)?;
    let own = idempotency::customer_of(tenant, text);
    let readings = readings(tenant, text, form)?;
    let mut found = Vec::new();
    if readings.contains(&own) {
        found.extend(directory.find_written(text).await.map_err(to_problem)?);
    }
    if is_address(text) {
        return Ok(found);
    }
    let mut identities: Vec<_> = readings.into_iter().filter(|id| *id != own).map(|id| Identity::Derived(id.0)).collect();
    identities.extend(checks::hexadecimal(text).filter(|_| text.len() == 32 && form.is_none()).map(Identity::Conversation));
    let add = async |found: &mut Vec<Customer>, identities: Vec<Identity>| {
        for identity in identities {
            let id = |customer: &Customer| directory.id_of(&customer.records()[0]);
            let customer = directory.find(&identity).await.map_err(to_problem)?;
            found.extend(customer.filter(|customer| found.iter().all(|other| id(other) != id(customer))));
        }
        Ok::<_, Problem>(())
    };
    add(&mut found, identities).await?;
    // Digits are somebody's id before they are a number.
    if found.is_empty() && form.is_none_or(|form| form == Form::Own) {
        add(&mut found, dialled(api, tenant, text).await).await?;
    }
    Ok(found)
}

/// The customer whom the parameter `customer` names, if they are saved or it is a number or an address.
pub(super) async fn saved_in_query(api: &Api, tenant: TenantId, query: &Query<'_>) -> Result<Option<Customer>, Problem> {
    let Some(text) = named_in(query)?.filter(|text| is_id(text)) else { return Ok(None) };
    let form = query.choice(FORM, &FORMS)?;
    let mut found = matches(api, tenant, &text, form).await?;
    if found.len() > 1 && found.iter().any(Customer::is_saved) {
        return Err(ambiguous());
    }
    Ok(found.pop().filter(|customer| customer.is_saved() || has_number(customer) || is_address(&text)))
}

/// The one customer among those that were found.
pub(super) fn only(found: impl IntoIterator<Item = CustomerId>) -> Result<Option<CustomerId>, Problem> {
    let mut found = found.into_iter();
    let first = found.next();
    if found.any(|other| Some(other) != first) {
        return Err(ambiguous());
    }
    Ok(first)
}

pub(super) fn ambiguous() -> Problem {
    let detail = format!("set {FORM}: own for your own id, hex for the id in responses, or decimal for the one in events");
    Problem::of("ambiguous-customer", detail).at("customer")
}

/// Declares the parameters of [`in_query`].
pub(super) fn with_filter(op: Op) -> Op {
    op.query(
        "customer",
        shape::any_text(),
        "Only this customer: your own id, a number with `+`, an e-mail address, or the id in responses or events.",
    )
    .query(FORM, shape::words(&FORMS.map(|(word, _)| word)), "How to read `customer`, if it could mean two customers.")
    .problems(&["ambiguous-customer"])
}
