//! Which customer a request means: the caller's own id, or Tidegate's in hexadecimal or decimal.
//!
//! Digits can be all three. Routes look for each reading, and refuse if more than one is a customer.

use super::checks::{self, Query};
use super::conversations::CUSTOMER_BYTES_MAX;
use super::op::Op;
use super::{idempotency, shape};
use tidegate_http::Problem;
use tidegate_model::{CustomerId, TenantId};

/// How an id is to be read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Own,
    Hex,
    Decimal,
}

pub(super) const FORM: &str = "customer_form";
pub(super) const FORMS: [(&str, Form); 3] = [("own", Form::Own), ("hex", Form::Hex), ("decimal", Form::Decimal)];

fn is_id(text: &str) -> bool {
    (1..=2 * CUSTOMER_BYTES_MAX).contains(&text.len())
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
    ids.dedup();
    if ids.is_empty() { Err(Problem::parameter("customer", format!("this is not an id of the given {FORM}"))) } else { Ok(ids) }
}

/// The readings of the parameter `customer`, if it is given.
pub(super) fn in_query(tenant: TenantId, query: &Query<'_>) -> Result<Option<Vec<CustomerId>>, Problem> {
    let form = query.choice(FORM, &FORMS)?;
    // A filter for an id that nobody can have finds nothing.
    let read =
        |text: &str| if is_id(text) { readings(tenant, text, form) } else { Ok(vec![idempotency::customer_of(tenant, text)]) };
    query.text("customer")?.map(|text| read(&text)).transpose()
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
    op.query("customer", shape::any_text(), "Only this customer: your own id, or the one in responses or events.")
        .query(FORM, shape::words(&FORMS.map(|(word, _)| word)), "How to read `customer`, if it could mean two customers.")
        .problems(&["ambiguous-customer"])
}
