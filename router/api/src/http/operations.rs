//! The list of everything that this crate serves: each operation with its handler and its words.
//!
//! Router and document are made from it; what stands here is served and described, what does not is neither. Shapes of bodies
//! are as narrow as their readers (`shape`). It refuses to know how an operation works: that is its handler's module.

use super::audit::CUSTOMER;
use super::document::responses;
use super::op::{Declare, Op, delete, get, patch, post, put};
use super::paging::Paging;
use super::shape::{self, any_text, anything, integer, pattern};
use super::tokens::DESK_LIFE_S_MAX;
use super::{
    conversations, erase, explain, identities, policy, roster, seats, signin, status, stream, tickets, tokens, transcripts, wall,
    webhooks,
};
use crate::explain::ContactExplanation;
use tidegate_http::pages;
use tidegate_model::limits::{BODY_BYTES_MAX, NAME_BYTES_MAX, REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use tidegate_model::survey::Question;
use tidegate_node::webhook::URL_BYTES_MAX;
use tidegate_store::auth::{GRACE_S_MAX, LIFE_S_MAX, LIFE_S_MIN, Permission, Role};
use tidegate_store::events::{CUSTOMER_EVENT_TYPES, EVENT_TYPES, PATTERNS_MAX};
use utoipa::openapi::{RefOr, Schema};

const NAME: usize = NAME_BYTES_MAX;
const ACCOUNT: &str = "/v1/tenants/{tenant}/accounts/{account}";
const WEBHOOK: &str = "/v1/tenants/{tenant}/webhooks/{id}";

const AS_WRITTEN: &str = "Sort the page by the provider's timestamps: a message that arrived up to two seconds out of order is shown where it was \
     written, without its `late` item.";

fn erasing(op: Op) -> Op {
    op.needs(Permission::EraseCustomers).keyed(false).answers::<erase::Erasure>(200, "The erasure is durable.").problems(&[
        "unknown-customer",
        "no-keys",
        "audit-failed",
    ])
}

/// Everything that is served.
pub(super) fn all() -> Vec<Op> {
    let mut ops = node();
    ops.extend(contacts());
    ops.extend(super::tasks::operations());
    ops.extend(super::agents::operations());
    ops.extend(super::assignments::operations());
    ops.extend(super::directory::operations::operations());
    ops.extend(people());
    ops.extend(policies());
    ops.extend(super::peak_plans::operations());
    ops.extend(super::history::operations());
    ops.push(super::what_if::operation());
    ops.extend(super::mail_sign_in::operations());
    ops.extend(super::moves::operations());
    ops.extend(super::backups::operations());
    ops.extend(events());
    ops.extend(guarded());
    ops.push(super::tenant_audit::operation());
    ops.extend(super::workplace::operations());
    ops
}

/// Tokens, the audit, sign-in.
fn guarded() -> Vec<Op> {
    let token = |role: RefOr<Schema>, places: Vec<(&'static str, bool, RefOr<Schema>)>| {
        let mut fields = vec![("name", true, shape::line(1, NAME)), ("role", true, role)];
        fields.extend(places);
        fields.push(("life_s", false, integer(LIFE_S_MIN, LIFE_S_MAX)));
        shape::object(&fields)
    };
    let words: Vec<_> = Role::ALL.into_iter().filter(|role| *role != Role::Agent).map(Role::word).collect();
    let staff = token(shape::words(&words), vec![("tenant", false, integer(0, u64::from(u32::MAX)))]);
    let place = vec![("tenant", true, integer(1, u64::from(u32::MAX))), ("seat", true, pattern(shape::decimal(u64::MAX)))];
    let agent = token(shape::words(&[Role::Agent.word()]), place);
    let by_role = Role::ALL.map(|role| (role.word(), if role == Role::Agent { "CreateAgentToken" } else { "CreateStaffToken" }));
    let rotate = [("grace_s", false, integer(0, GRACE_S_MAX)), ("life_s", false, integer(LIFE_S_MIN, LIFE_S_MAX))];
    let draw = [("life_s", false, integer(LIFE_S_MIN, DESK_LIFE_S_MAX))];
    vec![
        post("/v1/tokens", tokens::create)
            .audited("token.create")
            .named("access", "createToken", "Create an API token")
            .says(
                "The secret appears only in this response. A token cannot have more permissions than its creator. An agent \
                 token needs a tenant and a seat. Other tokens have no seat; without a tenant (or with 0) they cover the whole \
                 node. It expires after `life_s`, by default after 90 days.",
            )
            .needs(Permission::ManageTokens)
            .keyed(false)
            .shape("CreateStaffToken", staff)
            .shape("CreateAgentToken", agent)
            .reads("CreateToken", shape::one_of_by("role", &by_role))
            .answer(201, "The token. A replayed response lacks the secret.", responses::token_with_secret())
            .problems(&["too-many-tokens", "unknown-tenant", "audit-failed", "no-such-route"]),
        get("/v1/tokens", tokens::list)
            .named("access", "listTokens", "List API tokens, without their secrets")
            .lists("tokens")
            .needs(Permission::ManageTokens)
            .answer(200, "All tokens that the caller may see.", responses::tokens())
            .problems(&["unknown-parameter", "no-such-route"]),
        delete("/v1/tokens/{id}", tokens::revoke)
            .audited("token.revoke")
            .named("access", "revokeToken", "Revoke a token immediately")
            .needs(Permission::ManageTokens)
            .answer(200, "The token is revoked.", responses::token())
            .problems(&["unknown-token", "unknown-parameter", "audit-failed", "no-such-route"]),
        post("/v1/tokens/{id}/rotate", tokens::rotate)
            .audited("token.rotate")
            .named("access", "rotateToken", "Rotate a token's secret; the old one stays valid for a grace period")
            .says("With `life_s`, the token lasts that long from now. Otherwise it expires as before.")
            .needs(Permission::ManageTokens)
            .keyed(false)
            .reads("RotateToken", shape::object(&rotate))
            .answer(200, "The token with its new secret.", responses::token_with_secret())
            .problems(&["unknown-token", "audit-failed", "no-such-route"]),
        post("/v1/tenants/{tenant}/seats/{seat}/token", tokens::seat)
            .audited("seat_token.draw")
            .named("access", "drawSeatToken", "Create a short-lived token for an embedded agent desk")
            .needs(Permission::IssueSeatTokens)
            .reads("DrawSeatToken", shape::object(&draw))
            .answer(201, "The token.", responses::seat_token())
            .problems(&["unknown-seat", "unknown-parameter", "audit-failed", "no-such-route"])
            .problems(&["busy", "closed", "log-failed"]),
        get("/v1/audit", tokens::audit)
            .audited("audit.read")
            .named("access", "readAudit", "List audit records, oldest first")
            .needs(Permission::ReadAudit)
            .query("after", integer(0, tokens::RECORDS_MAX), "Return records after this number.")
            .pages(1_000, 100)
            .answer(200, "One page of results.", responses::audit())
            .problems(&["audit-failed", "no-such-route"]),
        get("/v1/auth/methods", signin::methods)
            .named("access", "signInMethods", "List sign-in methods")
            .answer(200, "The available methods.", responses::sign_in_methods())
            .problems(&["unknown-parameter"]),
        get("/v1/auth/oidc/start", signin::start)
            .named("access", "startSignIn", "Redirect a browser to the sign-in provider")
            .query("return", any_text(), "A path on this node to return to.")
            .answer(303, "Redirect to the provider.", None)
            .problems(&["no-sign-in", "sign-in-unavailable"]),
        get("/v1/auth/oidc/callback", signin::callback)
            .named("access", "finishSignIn", "Handle the sign-in provider's callback")
            .query("code", any_text(), "The authorization code.")
            .query("state", any_text(), "The state value issued when sign-in began.")
            .answer(303, "Redirect back, with a token in the URL fragment.", None)
            .problems(&["no-sign-in", "sign-in-refused", "sign-in-unavailable", "forbidden", "audit-failed", "internal"]),
    ]
}

fn node() -> Vec<Op> {
    vec![
        get("/healthz", status::healthz)
            .named("node", "health", "Check liveness")
            .answer(200, "The process is running.", responses::health())
            .problems(&["broken", "log-failed"]),
        get("/readyz", status::readyz)
            .named("node", "readiness", "Check readiness")
            .answer(200, "The node is ready for traffic.", responses::health())
            .problems(&["closed", "log-failed"]),
        get("/metrics", status::metrics)
            .named("node", "metrics", "Get Prometheus metrics")
            .needs(Permission::ReadFigures)
            .answer(200, "Metrics in the Prometheus text format.", Some(("text/plain; version=0.0.4; charset=utf-8", any_text())))
            .problems(&["unknown-parameter"]),
        get("/v1/status", status::status)
            .named("node", "status", "Get node status")
            .says(
                "Ingress, log, pipeline stages, internal queues, actors, and each tenant's contact counts and limits. With \
                 several cells, each is listed under `cells`. Fields may be added but are never changed.",
            )
            .needs(Permission::ReadFigures)
            .answer(200, "The status.", Some(("application/json", status::document_shape())))
            .problems(&["unknown-parameter"]),
        post("/v1/drain", status::drain)
            .audited("node.drain")
            .named("node", "drain", "Drain the node")
            .says(
                "The node stops being ready immediately, finishes the requests it has accepted, and then exits. Repeating the \
                 call has no further effect.",
            )
            .needs(Permission::Drain)
            .answer(202, "The node is draining.", Some(("application/json", status::drain_shape())))
            .problems(&["unknown-parameter"]),
        post("/v1/cells/{cell}/lead", status::lead)
            .audited("cell.move")
            .named("node", "leadCell", "Make this node a cell's leader")
            .says(
                "The current leader hands over without losing data or closing connections. This node remains the leader while \
                 it is healthy. Repeating the call has no further effect.",
            )
            .needs(Permission::Drain)
            .answer(200, "This node is the leader.", Some(("application/json", status::lead_shape())))
            .problems(&["bad-parameter", "unknown", "unknown-parameter", "audit-failed"]),
        put("/v1/cells/{cell}/tenants/{tenant}", status::take)
            .audited("tenant.move")
            .named("node", "moveTenant", "Move a tenant to a cell")
            .says(
                "The tenant moves to this cell with all its open contacts. Its inputs wait during the move; no data is lost \
                 and no connection closes. Repeating the call has no further effect.",
            )
            .needs(Permission::Drain)
            .answer(200, "The tenant is in the cell.", Some(("application/json", status::taken_shape())))
            .problems(&[
                "bad-parameter",
                "unknown",
                "unknown-tenant",
                "unknown-parameter",
                "not-movable",
                "timeout",
                "audit-failed",
            ]),
        get("/v1/wall/events", wall::events)
            .named("metrics", "wallEvents", "Stream wallboard metrics twice a second (server-sent events)")
            .says(
                "`EventSource` cannot set headers, so the token may be passed as `token=`. The format is in \
                 docs/reference/protocol.md.",
            )
            .needs(Permission::ReadFigures)
            .query("token", any_text(), "The token, for clients that cannot set headers.")
            .query("tenant", any_text(), "Only the tenant with this number. The default is all that the token reaches.")
            .answer(200, "The stream.", Some(("text/event-stream", any_text())))
            .problems(&["unknown-tenant", "busy"]),
        get("/v1/openapi.json", super::document::serve).named("reference", "openapi", "Get this OpenAPI document").answer(
            200,
            "OpenAPI 3.1.",
            Some(("application/json", anything())),
        ),
        get("/docs/api", super::document::serve_page)
            .named("reference", "apiReference", "Show the API reference as a self-contained page")
            .answer(200, "The page.", Some(("text/html; charset=utf-8", any_text()))),
        get("/docs/api.css", pages::style)
            .named("reference", "apiReferenceStyle", "Get the stylesheet of the reference pages")
            .answer(200, "The stylesheet.", Some(("text/css; charset=utf-8", any_text()))),
        get("/problems", pages::problems).named("reference", "problems", "List all error types as a page").answer(
            200,
            "The page.",
            Some(("text/html; charset=utf-8", any_text())),
        ),
        get("/problems/{slug}", pages::problem)
            .named("reference", "problem", "Describe one error type; the target of a problem's `type`")
            .answer(200, "The page.", Some(("text/html; charset=utf-8", any_text())))
            .problems(&["no-such-route"]),
        get("/v1/tenants/{tenant}/metrics", status::tenant_metrics)
            .named("metrics", "tenantMetrics", "Get a tenant's contact counts and limits")
            .says("`offered` always equals `exits` + `open`. Each limit is shown with its current usage.")
            .needs(Permission::ReadFigures)
            .answer(200, "The counts and limits.", Some(("application/json", status::tenant_shape())))
            .problems(&["unknown-parameter"]),
    ]
}

/// Each question has its own values.
fn answer_shape() -> RefOr<Schema> {
    let one = |question: Question| {
        let (least, most) = question.range();
        shape::object(&[
            ("contact", true, pattern(shape::decimal(u64::MAX))),
            ("question", true, shape::words(&[question.slug()])),
            ("value", true, integer(least.into(), most.into())),
        ])
    };
    shape::one_of(Question::ALL.map(one).to_vec())
}

fn contacts() -> Vec<Op> {
    let request = || {
        vec![
            ("queue", false, shape::line(1, NAME)),
            ("class", false, shape::line(1, NAME)),
            ("preferred", false, pattern(shape::decimal(u64::MAX))),
            ("tags", false, shape::list(shape::line(1, NAME), REQUEST_TAGS_MAX)),
            ("skills", false, shape::levels(REQUEST_SKILLS_MAX)),
        ]
    };
    let begin = super::tasks::creation_fields(true);
    let refusals = ["unknown-queue", "unknown-class", "no-policy", "limit-reached", "contradictory", "refused-by-rule"];
    let listing = "Pages are not one snapshot, but anything that is active from the first page to the last is listed exactly once.";
    vec![
        post("/v1/tenants/{tenant}/conversations", conversations::begin)
            .unaudited(CUSTOMER)
            .named("conversations", "beginContact", "Start a contact for a customer")
            .says(
                "`account` is one of the tenant's channel accounts and `customer` is your own id for the customer. The same \
                 pair always identifies the same conversation. A conversation has one open contact at a time.",
            )
            .needs(Permission::ActAsCustomer)
            .keyed(true)
            .reads("BeginContact", shape::object(&begin))
            .answers::<conversations::Begun>(201, "The contact has started and is durable.")
            .problems(&refusals)
            .problems(&["unknown-account", "already-open"]),
        super::summaries::declare(super::tasks::with_filters(get("/v1/tenants/{tenant}/conversations", conversations::list)))
            .named("conversations", "listConversations", "List active conversations")
            .says(listing)
            .needs(Permission::ReadFloor)
            .query(
                "state",
                shape::words(&conversations::STATES),
                "Filter: `open` has an open contact, `idle` has none; the other values match the contact's state.",
            )
            .answers::<conversations::ConversationPage>(200, "One page of results.")
            .pages(conversations::PAGE_MAX, 100),
        get("/v1/tenants/{tenant}/conversations/{conversation}", conversations::one)
            .named("conversations", "readConversation", "Get a conversation and its open contact")
            .needs(Permission::ReadFloor)
            .answers::<conversations::Conversation>(200, "The conversation.")
            .problems(&["unknown-conversation", "unknown-parameter"]),
        post("/v1/tenants/{tenant}/conversations/{conversation}/messages", conversations::message)
            .unaudited(CUSTOMER)
            .named("messages", "sendMessage", "Send a customer message")
            .says("If no contact is open, this starts one in the account's queue.")
            .needs(Permission::ActAsCustomer)
            .keyed(true)
            .reads("SendMessage", shape::object(&[("text", true, shape::prose(1, BODY_BYTES_MAX))]))
            .answers::<conversations::Taken>(200, "The input is accepted and durable.")
            .problems(&refusals)
            .problems(&["unknown-conversation", "unknown-account"]),
        get("/v1/tenants/{tenant}/conversations/{conversation}/messages", transcripts::messages)
            .audited("messages.read")
            .named("messages", "readMessages", "Get a conversation's transcript")
            .says("Items are numbered from 1 without gaps. `after` is an item number; 0 starts at the beginning.")
            .query("as_written", shape::words(&["true", "false"]), AS_WRITTEN)
            .needs(Permission::ReadTranscripts)
            .answers::<transcripts::TranscriptPage>(200, "One page of results.")
            .problems(&["unknown-conversation", "busy", "closed"])
            .query("after", integer(0, u64::from(u32::MAX)), "Return items after this number.")
            .pages(conversations::PAGE_MAX, 100),
        get("/v1/tenants/{tenant}/conversations/{conversation}/identities", identities::read)
            .audited("identities.read")
            .named("identities", "readIdentities", "Get a customer's verified identities and linked conversations")
            .needs(Permission::ReadTranscripts)
            .answers::<identities::Identities>(200, "The identities and linked conversations.")
            .problems(&["unknown-conversation", "unknown-parameter", "busy", "closed"]),
        post("/v1/tenants/{tenant}/conversations/{conversation}/identities", identities::prove)
            .audited("identity.prove")
            .named("identities", "proveIdentity", "Record a verified identity")
            .says(
                "Conversations with the same verified identity belong to one customer: agents see one history, and the next \
                 contact goes to the agent already serving that customer. `value` is the subject of your site's signed \
                 identity for `token`, the WeChat UnionID for `union_id`, or a confirmed number in international format for \
                 `phone`. Only its hash is stored. Never send an identity that the customer has merely claimed. `account` is \
                 needed if the conversation has not started yet.",
            )
            .needs(Permission::LinkCustomers)
            .keyed(true)
            .reads("ProveIdentity", identities::shape())
            .answers::<identities::Identities>(200, "The updated identities and linked conversations.")
            .problems(&["unknown-conversation", "unknown-account", "limit-reached", "contradictory"]),
        delete("/v1/tenants/{tenant}/conversations/{conversation}/identities/{identity}", identities::take_back)
            .audited("identity.take_back")
            .named("identities", "takeBackIdentity", "Revoke a verified identity")
            .says("The links that it created are removed. Channels cannot restore it; only `proveIdentity` can.")
            .needs(Permission::LinkCustomers)
            .answers::<identities::Identities>(200, "The updated identities and linked conversations.")
            .problems(&[
                "unknown-conversation",
                "unknown-account",
                "unknown-parameter",
                "contradictory",
                "busy",
                "closed",
                "log-failed",
                "poisoned",
            ]),
        erasing(post("/v1/tenants/{tenant}/conversations/{conversation}/erase", erase::conversation).audited("conversation.erase"))
            .named("messages", "eraseConversation", "Erase the customer of a conversation")
            .reads(
                "EraseConversation",
                shape::object(&[("linked", false, shape::switch()), ("cancel_contacts", false, shape::switch())]),
            )
            .says(
                "Like `eraseCustomer`: erases all conversations of a known customer, or only this conversation if the customer \
                 is anonymous.",
            ),
        erasing(post("/v1/tenants/{tenant}/customers/{customer}/erase", erase::customer).audited("customer.erase"))
            .named("messages", "eraseCustomer", "Permanently erase a customer's messages")
            .reads(
                "EraseCustomer",
                shape::object(&[
                    ("linked", false, shape::switch()),
                    ("cancel_contacts", false, shape::switch()),
                    (super::customers::FORM, false, shape::words(&super::customers::FORMS.map(|(word, _)| word))),
                ]),
            )
            .problems(&["ambiguous-customer"])
            .says(
                "Destroys the encryption keys of the customer's conversations and removes their files, so the content is \
                 unreadable in every copy of the log. Transcript items remain, marked `erased` and without text. This cannot \
                 be undone. Conversations on other channels that are linked by a verified identity are listed in the response \
                 and left alone, unless `linked` is set. A customer who is saved in the directory is erased with all their \
                 identities and records. Open contacts are cancelled if `cancel_contacts` is true, which is the default for a \
                 saved customer.",
            ),
        post("/v1/tenants/{tenant}/conversations/{conversation}/request-agent", conversations::request_agent)
            .unaudited(CUSTOMER)
            .named("conversations", "requestAgent", "Ask for a human agent on the customer's behalf")
            .needs(Permission::ActAsCustomer)
            .keyed(true)
            .reads("RequestAgent", shape::object(&request()))
            .answers::<conversations::Taken>(200, "The contact is queued and durable.")
            .problems(&refusals)
            .problems(&["unknown-conversation", "unknown-account", "not-open", "already-open"]),
        post("/v1/tenants/{tenant}/conversations/{conversation}/leave", conversations::leave)
            .unaudited(CUSTOMER)
            .named("conversations", "leave", "Record that the customer left")
            .says("The contact ends as `abandoned_waiting`, `abandoned_with_bot` or `customer_left`. Any open offer is withdrawn.")
            .needs(Permission::ActAsCustomer)
            .keyed(true)
            .reads("Leave", shape::object(&[]))
            .answers::<conversations::Taken>(200, "The input is accepted and durable.")
            .problems(&["unknown-conversation", "unknown-account", "not-open", "no-policy", "contradictory"]),
        post("/v1/tenants/{tenant}/conversations/{conversation}/call-back", conversations::call_back)
            .unaudited(CUSTOMER)
            .named("conversations", "callBack", "Request a callback for a waiting customer")
            .says(
                "The contact keeps its queue position and is called back when its turn comes. With `after_ms`, the callback is \
                 no earlier than that many milliseconds from now. `leave` cancels it.",
            )
            .needs(Permission::ActAsCustomer)
            .keyed(true)
            .reads("CallBack", shape::object(&[("after_ms", false, integer(0, conversations::CALL_BACK_MAX_MS.unsigned_abs()))]))
            .answers::<conversations::Taken>(200, "The input is accepted and durable.")
            .problems(&["unknown-conversation", "unknown-account", "not-open", "unfit", "no-policy", "malformed", "contradictory"]),
        post("/v1/tenants/{tenant}/conversations/{conversation}/answer", conversations::answer)
            .unaudited(CUSTOMER)
            .named("conversations", "answer", "Submit a survey answer for an ended contact")
            .says(
                "The questions appear in the transcript as `surveyed`. `value` is 0 or 1 for `solved`, 1 to 5 for `satisfied` \
                 and 0 to 10 for `recommends`. The last answer to a question counts. This does not start a contact.",
            )
            .needs(Permission::ActAsCustomer)
            .keyed(true)
            .reads("Answer", answer_shape())
            .answers::<conversations::Taken>(200, "The input is accepted and durable.")
            .problems(&["unknown-conversation", "unknown-account", "not-open", "no-policy", "contradictory"]),
        get("/v1/tenants/{tenant}/orders", tickets::list)
            .named("contacts", "listOrders", "List open tickets, earliest deadline first")
            .says(
                "An agent creates a ticket with the command `order`. It is offered and served like any contact, in its own \
                 conversation.",
            )
            .needs(Permission::ReadFloor)
            .pages(tickets::ROWS_MAX, 100)
            .query("names", shape::switch(), "Name the customers of the first 200 rows, if the token may read transcripts.")
            .answers::<tickets::Orders>(200, "The tickets."),
        super::summaries::declare(super::tasks::with_filters(get("/v1/tenants/{tenant}/contacts", conversations::contacts)))
            .named("contacts", "listContacts", "List open contacts with their state, wait and routing step")
            .says(format!("{listing} Ended contacts are not listed: see the event stream or the transcript."))
            .needs(Permission::ReadFloor)
            .query("state", shape::words(&conversations::OPEN_STATES), "Filter by state.")
            .answers::<conversations::ContactPage>(200, "One page of results.")
            .pages(conversations::PAGE_MAX, 100),
        get("/v1/tenants/{tenant}/contacts/{contact}", conversations::contact)
            .named("contacts", "readContact", "Get an open contact")
            .needs(Permission::ReadFloor)
            .answers::<conversations::Contact>(200, "The contact.")
            .tagged(&[])
            .problems(&["unknown-contact", "unknown-parameter"]),
        get("/v1/tenants/{tenant}/contacts/{contact}/explanation", explain::contact)
            .named("contacts", "explainContact", "Explain how an open or ended contact was routed")
            .says(
                "Lists every routing decision: the eligible agents with their scores, the ineligible agents with reasons, and \
                 what would have changed the choice. The routing logic replays the log on a separate thread. One request runs \
                 at a time, for at most 20 s.",
            )
            .needs(Permission::ReadFloor)
            .query("rows", integer(2, explain::ROWS_MAX), "Maximum number of agents or contacts in each list; default 10.")
            .answers::<ContactExplanation>(200, "The explanation.")
            .problems(&["unknown-contact", "busy", "closed", "timeout"]),
    ]
}

fn people() -> Vec<Op> {
    let account = [
        ("name", true, shape::line(1, NAME)),
        ("delivery", true, shape::words(&["view", "push"])),
        ("weight", false, integer(1, roster::UNITS_MAX as u64)),
        ("queue", false, shape::or_null(shape::line(0, NAME))),
        ("answerable_s", false, integer(0, roster::ANSWERABLE_MAX_S as u64)),
        ("answers", false, integer(0, u16::MAX.into())),
    ];
    let writes = ["contradictory", "limit-reached", "no-policy"];
    vec![
        get("/v1/tenants/{tenant}/accounts", roster::accounts)
            .named("accounts", "listAccounts", "List channel accounts")
            .lists("accounts")
            .needs(Permission::ReadFloor)
            .answers::<roster::AccountList>(200, "The complete list.")
            .problems(&["unknown-parameter"]),
        get(ACCOUNT, roster::read_one_account)
            .named("accounts", "readAccount", "Get a channel account")
            .needs(Permission::ReadFloor)
            .answers::<roster::Account>(200, "The account.")
            .tagged(&[])
            .problems(&["unknown-account", "unknown-parameter"]),
        put(ACCOUNT, roster::account)
            .audited("account.write")
            .changes(ACCOUNT)
            .named("accounts", "putAccount", "Create or update a channel account")
            .needs(Permission::WriteAccounts)
            .keyed(false)
            .reads("PutAccount", shape::with_read_only(&account, &roster::ACCOUNT_READ_ONLY))
            .answer(200, "The change is logged and in effect.", Some(("application/json", roster::account_written())))
            .problems(&writes),
        delete(ACCOUNT, roster::remove_account)
            .audited("account.remove")
            .changes(ACCOUNT)
            .named("accounts", "removeAccount", "Remove a channel account")
            .says("This frees its place. Its past contacts stay in the history.")
            .needs(Permission::WriteAccounts)
            .answers::<roster::Account>(200, "The account that was removed.")
            .problems(&["unknown-account", "unknown-parameter", "account-in-use", "contradictory", "busy", "closed"]),
        post("/v1/tenants/{tenant}/seats/{seat}/commands", seats::command)
            .audited("seat.command")
            .named("seats", "commandSeat", "Send an agent command")
            .says(
                "The agent desk's commands, for integrations without WebSocket. `sign_in` starts paused; follow it with \
                 `ready`. `pick` takes a waiting contact out of turn. `leaves_at` sets when the agent's shift ends (0 clears \
                 it). The outcomes of a seat's last sixteen commands are remembered by idempotency key. An agent's own API or \
                 desk token works on its own seat, except for `assign` and `join`. In an asynchronous queue, `snooze` keeps a \
                 conversation without a claim, for `for_ms` or until `until_ms`; `take` resumes or reopens one; `assign` also \
                 moves a pending one; and while an agent is `away`, theirs wake for anyone. `close` ends a contact that needs no reply.",
            )
            .needs(Permission::ActAtAnySeat)
            .keyed(true)
            .reads("SeatCommand", seats::command_shape())
            .answers::<seats::Commanded>(200, "The command is applied and durable.")
            .problems(&[
                "unknown-seat",
                "unknown-queue",
                "not-signed-in",
                "offer-gone",
                "claim-gone",
                "not-open",
                "already-open",
                "answer-owed",
                "not-async",
                "no-recipient",
                "unfit",
                "no-policy",
                "limit-reached",
                "contradictory",
            ]),
        get("/v1/tenants/{tenant}/queues", roster::queues)
            .named("queues", "listQueues", "List queues with waiting contacts and available agents")
            .lists("queues")
            .needs(Permission::ReadFloor)
            .answers::<roster::QueueList>(200, "All queues of the active policy.")
            .problems(&["unknown-parameter"]),
    ]
}

fn policies() -> Vec<Op> {
    // No longest length here: it is told in the description, and nobody gains by generating texts of 128 KiB.
    let text = any_text;
    let etag = || pattern("^(\\*|\"[0-9a-f]{64}\")$");
    vec![
        get("/v1/tenants/{tenant}/policy", policy::read)
            .named("policies", "readPolicy", "Get the active policy's text")
            .needs(Permission::ReadPolicy)
            .header("If-None-Match", any_text(), "An ETag; the response is 304 if that policy is still active.")
            .answer(200, "The text.", Some(("application/toml", any_text())))
            .with_header("ETag", "BLAKE3 of the text, in quotes.")
            .answer(304, "Unchanged.", None)
            .problems(&["unknown-policy", "unknown-parameter"]),
        put("/v1/tenants/{tenant}/policy", policy::write)
            .audited("policy.activate")
            .checks_conditions()
            .named("policies", "putPolicy", "Activate a policy")
            .says(
                "TOML of at most 128 KiB, fully validated before it is logged. Offers, assignments and queue positions survive \
                 the change.",
            )
            .needs(Permission::WritePolicy)
            .keyed(false)
            .header("If-Match", etag(), "Activate only if this policy is active.")
            .header("If-None-Match", pattern("^\\*$"), "`*`: activate only the first policy.")
            .query("dry_run", shape::words(&["true", "false"]), "Validate without activating.")
            .reads("PolicySource", shape::object(&[("text", true, text())]))
            .reads_text(&policy::TEXT_KINDS, text())
            .answer(200, "The policy is active.", Some(("application/json", policy::activated_shape())))
            .with_header("ETag", "BLAKE3 of the text, in quotes.")
            .problems(&["policy-invalid", "policy-changed", "policy-under-way", "queue-in-use", "contradictory", "limit-reached"]),
        post("/v1/tenants/{tenant}/policy/validate", policy::validate)
            .unaudited("a policy is tried and nothing changes")
            .named("policies", "validatePolicy", "Validate a policy and preview its effect")
            .says(
                "Changes nothing. Lists every error with line, column, field, problem and remedy. For a valid policy, reports \
                 how many waiting contacts would lose their step or queue.",
            )
            .needs(Permission::CheckPolicy)
            .reads("PolicySource", shape::object(&[("text", true, text())]))
            .reads_text(&policy::TEXT_KINDS, text())
            .answers::<policy::PolicyChecked>(200, "The validation result.")
            .problems(&["unknown-parameter"]),
    ]
}

fn events() -> Vec<Op> {
    // Kinds, the first word of kinds, and everything.
    let mut kinds: Vec<String> = EVENT_TYPES.iter().map(|kind| (*kind).to_owned()).collect();
    kinds.extend(EVENT_TYPES.iter().filter_map(|kind| Some(format!("{}.*", kind.split_once('.')?.0))));
    kinds.push("*".to_owned());
    kinds.sort();
    kinds.dedup();
    let kinds: Vec<&str> = kinds.iter().map(String::as_str).collect();
    // The first list is closed.
    let customers: Vec<_> = CUSTOMER_EVENT_TYPES.iter().map(|kind| kind.replace('.', "\\.")).collect();
    let kind = || shape::one_of(vec![shape::words(&kinds), shape::pattern(format!("^({}|customer\\.\\*)$", customers.join("|")))]);
    let settings = || {
        vec![
            ("types", false, shape::list(kind(), PATTERNS_MAX)),
            ("include_bodies", false, shape::switch()),
            ("paused", false, shape::switch()),
        ]
    };
    let secret = || shape::line(1, 128);
    let url = || shape::line(1, URL_BYTES_MAX);
    let mut create = vec![("url", true, url()), ("secret", false, secret())];
    create.extend(settings());
    let mut change = vec![("url", false, url())];
    change.extend(settings());
    let rotate = [("keep_old_s", false, integer(0, 7 * 86_400)), ("secret", false, secret())];
    let one = |op: Op| op.problems(&["no-webhooks", "unknown-webhook", "busy", "closed"]);
    let write = |op: Op| one(op.needs(Permission::ManageWebhooks).keyed(false).changes(WEBHOOK));
    vec![
        get("/v1/tenants/{tenant}/events", stream::read)
            .named("events", "streamEvents", "Stream a tenant's events (server-sent events)")
            .says(
                "Events are CloudEvents with ids. Resume with `Last-Event-ID` or `after`; `after=0` starts at the oldest \
                 retained event, and by default the stream starts now. An idle stream sends an id every 15 s. Events that \
                 expired before they were read are reported by a `gap` event. Events never contain message bodies.",
            )
            .needs(Permission::ReadFloor)
            .query("types", any_text(), "Event types, separated by commas: `contact.*,message.from_customer`.")
            .query("conversation", pattern("^(?!0+$)[0-9a-fA-F]{1,32}$"), "Only events of this conversation.")
            .query("after", shape::event(), "Resume after this event id.")
            .answer(
                200,
                "The stream. The `data` of each event is an `Event`, except for `gap`, `close` and `error`.",
                Some(("text/event-stream", any_text())),
            )
            .problems(&["no-events", "events-gone", "busy"]),
        get("/v1/tenants/{tenant}/webhooks", webhooks::list)
            .named("webhooks", "listWebhooks", "List webhooks (at most 32 per tenant)")
            .lists("webhooks")
            .needs(Permission::ReadWebhooks)
            .answer(200, "The complete list.", responses::webhooks())
            .problems(&["no-webhooks", "unknown-parameter", "busy", "closed"]),
        post("/v1/tenants/{tenant}/webhooks", webhooks::create)
            .audited("webhook.create")
            .named("webhooks", "createWebhook", "Create a webhook")
            .says("The secret appears only in this response. Deliveries are CloudEvents signed according to Standard Webhooks.")
            .needs(Permission::ManageWebhooks)
            .keyed(false)
            .reads("CreateWebhook", shape::object(&create))
            .answer(201, "The webhook is active.", responses::webhook_with_secret())
            .problems(&["no-webhooks", "limit-reached", "busy", "closed"]),
        one(get(WEBHOOK, webhooks::read)
            .named("webhooks", "readWebhook", "Get a webhook")
            .needs(Permission::ReadWebhooks)
            .answer(200, "The webhook.", responses::webhook())
            .tagged(&["created_ms", "url", "types", "include_bodies", "paused", "secrets"])
            .problems(&["unknown-parameter"])),
        write(patch(WEBHOOK, webhooks::change).audited("webhook.change").named("webhooks", "changeWebhook", "Update a webhook"))
            .reads("ChangeWebhook", shape::object(&change))
            .answer(200, "The updated webhook.", responses::webhook()),
        write(delete(WEBHOOK, webhooks::remove).audited("webhook.remove").named("webhooks", "removeWebhook", "Delete a webhook"))
            .answer(200, "The webhook is deleted.", Some(("application/json", shape::open_object(&[("removed", shape::switch())]))))
            .problems(&webhooks::BODY_PROBLEMS),
        write(post("/v1/tenants/{tenant}/webhooks/{id}/rotate", webhooks::rotate).audited("webhook.rotate").named(
            "webhooks",
            "rotateWebhook",
            "Rotate the secret; the old one also signs during a grace period",
        ))
        .reads("RotateWebhook", shape::object(&rotate))
        .answer(200, "The new secret appears only in this response.", responses::webhook_with_secret()),
        write(post("/v1/tenants/{tenant}/webhooks/{id}/rewind", webhooks::rewind).audited("webhook.rewind").named(
            "webhooks",
            "rewindWebhook",
            "Redeliver events from a given position",
        ))
        .reads("RewindWebhook", shape::object(&[("after", true, shape::event())]))
        .answer(200, "Delivery restarts from that position.", responses::webhook()),
        write(post("/v1/tenants/{tenant}/webhooks/{id}/test", webhooks::test).audited("webhook.test").named(
            "webhooks",
            "testWebhook",
            "Send a test ping",
        ))
        .answer(200, "The result of the ping.", responses::ping())
        .problems(&webhooks::BODY_PROBLEMS),
        one(get("/v1/tenants/{tenant}/webhooks/{id}/dead-letters", webhooks::letters)
            .named("webhooks", "listDeadLetters", "List events that could not be delivered")
            .paged_by(Paging::Next("after", "limit"))
            .needs(Permission::ReadWebhooks)
            .query("after", shape::event(), "Return dead letters after this event.")
            .query("limit", integer(1, 100), "Maximum number of rows.")
            .answer(200, "One page of results.", responses::dead_letters())),
        write(
            post("/v1/tenants/{tenant}/webhooks/{id}/dead-letters/{event}/resend", webhooks::resend)
                .audited("webhook.resend")
                .named("webhooks", "resendDeadLetter", "Retry a dead letter"),
        )
        .answer(202, "The event is queued for delivery.", Some(("application/json", shape::open_object(&[("id", any_text())]))))
        .problems(&["unknown-dead-letter"])
        .problems(&webhooks::BODY_PROBLEMS),
    ]
}
