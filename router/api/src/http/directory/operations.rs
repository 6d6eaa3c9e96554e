//! The routes of the customer directory, and the shapes of their requests.

use super::{ATTRIBUTES_MAX, CustomerPage, CustomerRef, CustomerView, IDENTITIES_MAX, NAME_BYTES_MAX, NOTE_BYTES_MAX, PAGE_MAX};
use super::{PHONE_BYTES_MAX, VALUE_BYTES_MAX, contacts};
use crate::http::conversations::CUSTOMER_BYTES_MAX;
use crate::http::history::search::HistoryPage;
use crate::http::op::{Declare, Op, delete, get, patch, post, put};
use crate::http::{conditions, shape};
use tidegate_identity::EMAIL_BYTES_MAX;
use tidegate_store::auth::Permission;
use utoipa::openapi::{RefOr, Schema};

const TAG: &str = "customers";
const CUSTOMER: &str = "/v1/tenants/{tenant}/customers/{customer}";

fn country() -> RefOr<Schema> {
    shape::pattern("^[A-Z]{2}$")
}

fn details(more: &[(&'static str, bool, RefOr<Schema>)]) -> RefOr<Schema> {
    let list = |bytes| shape::list(shape::line(1, bytes), IDENTITIES_MAX);
    let own = [
        ("name", false, shape::line(0, NAME_BYTES_MAX)),
        ("note", false, shape::prose(0, NOTE_BYTES_MAX)),
        ("attributes", false, shape::extensible(&[])),
        ("phones", false, list(PHONE_BYTES_MAX)),
        ("country", false, country()),
        ("emails", false, list(EMAIL_BYTES_MAX)),
        ("external_ids", false, list(CUSTOMER_BYTES_MAX)),
    ];
    shape::object(&[&own[..], more].concat())
}

fn reads() -> [Op; 3] {
    let list = get("/v1/tenants/{tenant}/customers", super::list)
        .audited("customer.list")
        .named(TAG, "listCustomers", "List saved customers, or look one up")
        .pages(PAGE_MAX, 50)
        .says(
            "`phone`, `email`, `external_id` and `conversation` each find at most one customer, saved or not, and cannot be combined \
             with another filter.",
        )
        .query("phone", shape::any_text(), "A phone number in any format.")
        .query("country", country(), "With `phone`: the country of a number without `+`.")
        .query("email", shape::any_text(), "An e-mail address.")
        .query("external_id", shape::any_text(), "Your own id of the customer.")
        .query("conversation", shape::path_parameter("conversation").0, "One of the customer's conversations.")
        .query("q", shape::any_text(), "Part of a name, number, address or id.")
        .query(
            "scope",
            shape::words(&super::SCOPES.map(|(word, _)| word)),
            "With `all`, everybody who has written or called follows the saved customers, the latest contact first.",
        )
        .query("blocked", shape::switch(), "Only blocked customers.")
        .query("changed_since_ms", shape::integer(0, super::TIME_MAX_MS), "Only those changed at or after this time, the oldest change first.")
        .answers::<CustomerPage>(200, "A page of customers, newest first.")
        .problems(&["bad-parameter", "history-unavailable"]);
    let one = get(CUSTOMER, super::read)
        .audited("customer.read")
        .named(TAG, "getCustomer", "Read a customer")
        .says("The id of a merged record gives the customer that it is merged into.")
        .answers::<CustomerView>(200, "The customer.")
        .tagged(&[]);
    let contacts = get("/v1/tenants/{tenant}/customers/{customer}/contacts", contacts::of_customer)
        .audited("customer.contacts")
        .named(TAG, "listCustomerContacts", "List a customer's contacts on all channels")
        .pages(PAGE_MAX, 50)
        .query("items", shape::switch(), "Include each contact's transcript.")
        .answers::<HistoryPage>(200, "A page of open and ended contacts, newest first.")
        .problems(&["history-unavailable"]);
    [list, one, contacts].map(|op| op.needs(Permission::ReadTranscripts))
}

fn writes() -> [Op; 7] {
    let create = post("/v1/tenants/{tenant}/customers", super::create)
        .audited("customer.create")
        .named(TAG, "createCustomer", "Save a customer")
        .says(format!(
            "Past and future contacts with these numbers, addresses and ids become this customer's. A number without `+` needs \
             `country`. `attributes` has up to {ATTRIBUTES_MAX} strings of up to {VALUE_BYTES_MAX} bytes."
        ))
        .keyed(false)
        .reads("CreateCustomer", details(&[]))
        .answers::<CustomerRef>(201, "The customer is saved.")
        .problems(&["identity-in-use"]);
    let edit = conditions::conditional(patch(CUSTOMER, super::edit))
        .audited("customer.edit")
        .named(TAG, "updateCustomer", "Change a customer")
        .says(
            "Each given field replaces the old one whole. The id or identity of a merged record changes that record. A number, address \
             or id that is taken away stays the customer's for the time that they had it, unless `corrects_mistake` says it never was.",
        )
        .reads("UpdateCustomer", details(&[("corrects_mistake", false, shape::switch())]))
        .answers::<CustomerView>(200, "The customer.")
        .problems(&["identity-in-use"]);
    let remove = delete(CUSTOMER, super::remove)
        .audited("customer.remove")
        .changes(CUSTOMER)
        .named(TAG, "removeCustomer", "Remove a record from the directory")
        .says(
            "Conversations and blocks stay, and records that were merged into it become separate again. See also `eraseCustomer`.",
        )
        .answers::<CustomerRef>(200, "The record is removed.");
    let merge = put("/v1/tenants/{tenant}/customers/{customer}/merge", super::merge)
        .audited("customer.merge")
        .changes(CUSTOMER)
        .named(TAG, "mergeCustomer", "Merge a customer into another")
        .reads("MergeCustomer", shape::object(&[("into", true, shape::line(1, CUSTOMER_BYTES_MAX))]))
        .answers::<CustomerView>(200, "The merged customer.");
    let unmerge = delete("/v1/tenants/{tenant}/customers/{customer}/merge", super::unmerge)
        .audited("customer.unmerge")
        .changes(CUSTOMER)
        .named(TAG, "unmergeCustomer", "Undo the merge of a record")
        .answers::<CustomerView>(200, "The customer that the record is now.");
    let block = put("/v1/tenants/{tenant}/customers/{customer}/block", super::block)
        .audited("customer.block")
        .changes(CUSTOMER)
        .named(TAG, "blockCustomer", "Refuse a customer's calls and messages on every channel")
        .answers::<CustomerView>(200, "The customer.")
        .problems(&["contradictory"]);
    let unblock = delete("/v1/tenants/{tenant}/customers/{customer}/block", super::unblock)
        .audited("customer.unblock")
        .changes(CUSTOMER)
        .named(TAG, "unblockCustomer", "Remove a block, also that of an erased customer")
        .answers::<CustomerView>(200, "The customer.");
    [create, edit, remove, merge, unmerge, block, unblock]
        .map(|op| op.needs(Permission::LinkCustomers).problems(&["limit-reached", "log-failed"]))
}

fn for_desks() -> [Op; 3] {
    let customer = get("/v1/desk/conversations/{conversation}/customer", contacts::served_customer)
        .named("desk", "deskCustomer", "Read the customer whom the agent serves")
        .answers::<CustomerView>(200, "The customer.");
    let contacts = get("/v1/desk/conversations/{conversation}/customer/contacts", contacts::served_contacts)
        .named("desk", "deskCustomerContacts", "List that customer's contacts on all channels")
        .pages(contacts::DESK_PAGE, contacts::DESK_PAGE)
        .answers::<HistoryPage>(200, "Up to 20 contacts with their transcripts, newest first.")
        .problems(&["history-unavailable"]);
    let merge = put("/v1/desk/conversations/{conversation}/customer/merge", contacts::merge_served)
        .unaudited("it writes its own record, in the agent's name")
        .named("desk", "deskMergeCustomer", "Merge that customer into another")
        .says(
            "`into` is a whole e-mail address, or a phone number with `+`. The merge is audited, and `unmergeCustomer` undoes it.",
        )
        .reads("DeskMergeCustomer", shape::object(&[("into", true, shape::line(1, EMAIL_BYTES_MAX))]))
        .answers::<CustomerView>(200, "The merged customer.")
        .problems(&["unknown-customer", "contradictory", "limit-reached", "log-failed"]);
    let problems = &["unauthorised", "bad-parameter", "foreign-conversation", "audit-failed"];
    [customer, contacts, merge].map(|op| op.secured("agent_token", String::new()).problems(problems))
}

pub(in crate::http) fn operations() -> Vec<Op> {
    let declare = |op: Op| {
        let of_one: &[_] = if op.declared.path.contains("{customer}") { &["unknown-customer", "ambiguous-customer"] } else { &[] };
        op.problems(of_one).problems(&["no-such-route", "no-keys", "unknown-parameter", "busy", "closed", "internal"])
    };
    reads().into_iter().chain(writes()).chain(for_desks()).map(declare).collect()
}
