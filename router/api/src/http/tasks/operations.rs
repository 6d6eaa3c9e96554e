//! The routes of tasks, and the shapes of their requests.

use super::times::{START_IN_MS, TIMEOUT_MS};
use super::{ATTRIBUTES_BYTES_MAX, ContactChanged, REFERENCE_BYTES_MAX};
use crate::http::conversations::{Begun, CUSTOMER_BYTES_MAX};
use crate::http::op::{Declare, Op, patch, post};
use crate::http::{conditions, customers, shape};
use tidegate_model::limits::{NAME_BYTES_MAX, REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use tidegate_model::task::{PREFERRED_AGENTS_MAX, PREFERRED_SCORE_MAX};
use tidegate_store::auth::Permission;
use utoipa::openapi::{RefOr, Schema};

type Field = (&'static str, bool, RefOr<Schema>);

fn name() -> RefOr<Schema> {
    shape::line(1, NAME_BYTES_MAX)
}

fn id() -> RefOr<Schema> {
    shape::pattern(shape::decimal(u64::MAX))
}

fn changeable_fields() -> Vec<Field> {
    vec![
        ("queue", false, name()),
        ("class", false, name()),
        ("skills", false, shape::levels(REQUEST_SKILLS_MAX)),
        ("attributes", false, shape::extensible(&[])),
    ]
}

/// The body that starts a contact.
pub(in crate::http) fn creation_fields(needs_customer: bool) -> Vec<Field> {
    let agent = shape::object(&[("agent", true, id()), ("score", false, shape::integer(0, PREFERRED_SCORE_MAX.into()))]);
    let mut fields = vec![
        ("account", true, shape::integer(1, u32::MAX.into())),
        ("customer", needs_customer, shape::line(1, CUSTOMER_BYTES_MAX)),
        ("with", false, shape::words(&["queue", "bot"])),
        ("reference", false, shape::line(1, REFERENCE_BYTES_MAX)),
        ("preferred", false, id()),
        ("preferred_agents", false, shape::list(agent, PREFERRED_AGENTS_MAX)),
        ("tags", false, shape::list(name(), REQUEST_TAGS_MAX)),
        ("start_at_ms", false, shape::integer(0, shape::TIME_MS_MAX)),
        ("start_in_ms", false, shape::signed(*START_IN_MS.start(), *START_IN_MS.end())),
        ("timeout_ms", false, shape::signed(*TIMEOUT_MS.start(), *TIMEOUT_MS.end())),
    ];
    fields.extend(changeable_fields());
    fields
}

/// The filters of the lists of contacts and conversations.
pub(in crate::http) fn with_filters(op: Op) -> Op {
    customers::with_filter(op)
        .query("queue", shape::any_text(), "Only contacts of this queue.")
        .query("status", shape::words(&crate::http::conversations::STATUSES), "Only contacts with this `assignment.status`.")
        .query("agent", id(), "Only contacts that this agent is offered, is serving or keeps.")
        .query("reference", shape::any_text(), "Only contacts with this reference.")
}

pub(in crate::http) fn operations() -> Vec<Op> {
    let create = post("/v1/tenants/{tenant}/contacts", super::create)
        .named("contacts", "createContact", "Create a task")
        .says(format!(
            "The contact gets a conversation of its own, so a customer can have several open. `attributes` is any JSON object of up to \
             {ATTRIBUTES_BYTES_MAX} bytes. The policy's routing rules choose the queue, class and skills that the request leaves out. \
             With `start_at_ms` or `start_in_ms`, it enters its queue only then. `timeout_ms` replaces \
             the queue's `gives_up_after`."
        ))
        .keyed(true)
        .reads("CreateContact", shape::object(&creation_fields(false)))
        .answers::<Begun>(201, "The contact has started and is durable.")
        .problems(&["unknown-account", "already-open", "unknown-queue", "unknown-class", "refused-by-rule"]);
    let update = conditions::conditional(patch("/v1/tenants/{tenant}/contacts/{contact}", super::update::update))
        .named("contacts", "updateContact", "Change a contact's queue, class, skills or attributes")
        .says(
            "The contact keeps the time that it has waited. `skills` and `attributes` replace the old ones whole. A change of routing \
             withdraws an open offer. `merge_attributes` is a JSON merge patch of the attributes. Once an agent has accepted, only \
             attributes can change, until wrap-up ends. An agent's own API or desk token may change those of a contact that they hold.",
        )
        .keyed(false)
        .reads("UpdateContact", shape::object(&[changeable_fields(), vec![("merge_attributes", false, shape::extensible(&[]))]].concat()))
        .answers::<ContactChanged>(200, "The change is durable.")
        .problems(&["unknown-contact", "not-waiting", "unknown-queue", "unknown-class", "refused-by-rule"]);
    let cancel = post("/v1/tenants/{tenant}/contacts/{contact}/cancel", super::cancel)
        .named("contacts", "cancelContact", "Cancel a contact")
        .says(
            "It ends as `cancelled`, which counts neither as abandoned nor towards the service level. One that an agent is serving \
             needs `force`, and the agent goes into wrap-up. A call in progress cannot be cancelled.",
        )
        .changes("/v1/tenants/{tenant}/contacts/{contact}")
        .keyed(true)
        .reads("CancelContact", shape::object(&[("reason", true, name()), ("force", false, shape::switch())]))
        .answers::<ContactChanged>(200, "The contact has ended.")
        .problems(&["unknown-contact", "not-waiting"]);
    let common = |op: Op| {
        op.unaudited("the log and the events record it").needs(Permission::ActAsCustomer).problems(&[
            "no-policy",
            "limit-reached",
            "contradictory",
        ])
    };
    [create, update, cancel].map(common).into()
}
