//! The HTTP routes of customers and desks, as OpenAPI 3.1.
//!
//! A test compares the document with the routes, and the contract check tries it on a running node. WebSocket frames are in
//! `docs/reference/protocol.md`.

use crate::config::{SHORT_BYTES_MAX, TEXT_BYTES_MAX, VISITOR_BYTES_MIN};
use crate::video::http::SDP_BYTES_MAX;
use crate::web::frame::{CALL_BACK_MAX_MS, CONTACT_MAX};
use crate::web::profile::{ATTRIBUTES_MAX, EMAIL_BYTES_MAX, LANGUAGES, VALUE_BYTES_MAX};
use tidegate_http::operation::Operation;
use tidegate_http::schema::{
    any_text, extensible, integer, levels, line, list, object, one_of, open_object, or_null, pattern, prose, signed, switch, words,
};
use tidegate_model::file::{FILE_NAME_BYTES_MAX, MEDIA_TYPE_BYTES_MAX};
use tidegate_model::limits::{REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use tidegate_model::survey::Question;
use utoipa::openapi::path::HttpMethod::{self, Get, Post};
use utoipa::openapi::path::ParameterIn::Query;
use utoipa::openapi::schema::{ArrayBuilder, ObjectBuilder};
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::tag::TagBuilder;
use utoipa::openapi::{Components, OpenApi, OpenApiBuilder, Ref, RefOr, Schema};

/// Name of the security scheme of customers' session tokens.
const SESSION: &str = "session_token";
/// Name of the security scheme of agents' tokens.
const DESK: &str = "agent_token";
const JSON: &str = "application/json";
const BYTES: &str = "application/octet-stream";
const HEX_ID: &str = "^(?!0+$)[0-9a-fA-F]{1,16}$";
const TOKEN_PROBLEMS: &[&str] = &["unauthorised", "token-expired", "foreign-token"];

type Field = (&'static str, bool, RefOr<Schema>);

fn short() -> RefOr<Schema> {
    prose(1, SHORT_BYTES_MAX)
}

fn item_number() -> RefOr<Schema> {
    integer(0, u32::MAX.into())
}

/// A route that takes no token.
fn public(method: HttpMethod, path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    let op = Operation::new(method, path, (), |_| (any_text(), "The file's id: the hash of its content."));
    op.named(if path.starts_with("/v1/desk") { "desk" } else { "web" }, id, summary).problems(&[
        "foreign-origin",
        "busy",
        "closed",
        "tenant-suspended",
        "tenant-deleted",
        "wrong-region",
    ])
}

fn secured(method: HttpMethod, path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    let scheme = if path.starts_with("/v1/desk") { DESK } else { SESSION };
    public(method, path, id, summary).secured(scheme, String::new()).problems(TOKEN_PROBLEMS)
}

/// The body of a customer's command.
fn body(mut fields: Vec<Field>) -> RefOr<Schema> {
    fields.insert(0, ("client_msg_id", true, short()));
    object(&fields)
}

fn command(path: &'static str, id: &'static str, summary: &'static str, name: &str, body: RefOr<Schema>) -> Operation {
    secured(Post, path, id, summary)
        .says("Idempotent: choose a `client_msg_id` that is unique within the conversation, and reuse it when you retry.")
        .json_body(name, body)
        .answer(200, "Stored durably, by this request or an earlier one.", Some((JSON, RefOr::Ref(Ref::from_schema_name("Ack")))))
        .problems(&["verified-only", "conflict", "already-open", "not-open", "unknown-queue", "unknown-class", "unknown-account"])
        .problems(&["no-policy", "limit-reached", "contradictory", "refused-by-rule", "poisoned", "rate-limited", "log-failed"])
        .problems(&["internal"])
}

fn commands() -> Vec<Operation> {
    let request = vec![
        ("queue", false, or_null(short())),
        ("class", false, or_null(short())),
        ("preferred", false, or_null(pattern(HEX_ID))),
        ("tags", false, list(short(), REQUEST_TAGS_MAX)),
        ("skills", false, levels(REQUEST_SKILLS_MAX)),
    ];
    let begin = [vec![("with", false, or_null(words(&["queue", "bot"])))], request.clone()].concat();
    let file = vec![
        ("file", true, pattern("^[0-9a-f]{64}$")),
        ("name", false, or_null(prose(1, FILE_NAME_BYTES_MAX))),
        ("media_type", false, or_null(prose(1, MEDIA_TYPE_BYTES_MAX))),
    ];
    let reply_to = ("reply_to", false, or_null(integer(1, u64::from(u32::MAX))));
    let message = one_of(vec![body(vec![("text", true, prose(1, TEXT_BYTES_MAX)), reply_to]), body(file)]);
    let call_back = body(vec![("after_ms", false, or_null(integer(0, CALL_BACK_MAX_MS)))]);
    let answer = |question: Question| {
        let value = integer(question.range().0.into(), question.range().1.into());
        body(vec![
            ("contact", true, integer(1, CONTACT_MAX)),
            ("question", true, words(&[question.slug()])),
            ("value", true, value),
        ])
    };
    let attributes = ObjectBuilder::new()
        .max_properties(Some(ATTRIBUTES_MAX))
        .property_names(match line(1, SHORT_BYTES_MAX) {
            RefOr::T(name) => Some(name),
            RefOr::Ref(_) => None,
        })
        .additional_properties(Some(line(0, VALUE_BYTES_MAX)));
    let profile = body(vec![
        ("name", false, or_null(line(1, SHORT_BYTES_MAX))),
        ("email", false, or_null(line(1, EMAIL_BYTES_MAX))),
        ("language", false, or_null(words(&LANGUAGES))),
        ("attributes", false, or_null(attributes.build().into())),
    ]);
    vec![
        command("/v1/web/profile", "webProfile", "Tell agents who the visitor is", "WebProfile", profile),
        // An inbox's allow-list can forbid the first two.
        command("/v1/web/begin", "webBegin", "Start a contact", "WebBegin", body(begin)).problems(&["forbidden"]),
        command("/v1/web/request_agent", "webRequestAgent", "Request an agent", "WebRequestAgent", body(request))
            .problems(&["forbidden"]),
        command("/v1/web/messages", "webMessage", "Send a customer message or file", "WebMessage", message).problems(&[
            "unknown-file",
            "no-files",
            "files-failed",
            "damaged-file",
        ]),
        command("/v1/web/leave", "webLeave", "Leave the chat", "WebLeave", body(Vec::new())),
        command("/v1/web/call_back", "webCallBack", "Request a callback while waiting", "WebCallBack", call_back),
        command("/v1/web/answer", "webAnswer", "Answer a survey question", "WebAnswer", one_of(Question::ALL.map(answer).into())),
    ]
}

fn upload(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    let stored = [("file", any_text()), ("name", any_text()), ("media_type", any_text()), ("bytes", integer(0, u64::MAX))];
    secured(Post, path, id, summary)
        .says("Send the file as the body with its own Content-Type (text/plain is only an example), or as application/octet-stream with `media_type`. Allowed types and sizes are configurable. Then put the returned `file` in a message.")
        .query("name", prose(0, FILE_NAME_BYTES_MAX), "The file's name.")
        .query("media_type", any_text(), "The file's type, such as image/png. It replaces the Content-Type.")
        .body("text/plain", any_text())
        .body(BYTES, any_text())
        .answer(201, "The file is stored.", Some((JSON, open_object(&stored))))
        .problems(&["too-long", "bad-field", "bad-file", "media-type", "too-large", "too-slow", "refused-file", "no-files"])
        .problems(&["no-room", "files-failed", "rate-limited", "verified-only", "internal"])
}

fn download(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    secured(Get, path, id, summary)
        .says("Always served as an attachment with `nosniff`. A file that the caller may not read gives the same 404 as a missing one.")
        .answer(200, "The file's content.", Some(("*/*", any_text())))
        .or_as(BYTES, any_text())
        .problems(&["unknown-file", "no-files", "damaged-file", "files-failed", "rate-limited", "bad-parameter", "bad-field", "internal"])
}

fn socket(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    public(Get, path, id, summary)
        .says(
            "WebSocket (RFC 6455). Frames, limits and close codes: docs/reference/protocol.md. The token comes in the first frame.",
        )
        .answer(101, "Switching to WebSocket.", None)
        .problems(&["not-an-upgrade"])
}

/// `own` is what this side's requests have beside the action.
fn video(path: &'static str, id: &'static str, summary: &'static str, name: &str, own: &[Field]) -> Operation {
    let action = |names: &[&'static str], fields: &[Field]| {
        object(&[&[("action", true, words(names)), ("client", true, short())], own, fields].concat())
    };
    let number = || ("video", true, item_number());
    let sdp = pattern(format!("^v=0[ -~\\r\\n]{{0,{}}}$", SDP_BYTES_MAX - "v=0".len()));
    let actions = vec![
        action(&["status", "request"], &[]),
        action(&["accept", "decline"], &[number()]),
        action(&["describe"], &[number(), ("sdp", true, sdp)]),
        action(&["end"], &[number(), ("why", false, or_null(words(&["stopped", "unanswered", "lost"])))]),
    ];
    let status = extensible(&[
        ("available", true, switch()),
        ("video", false, item_number()),
        ("state", false, words(&["requested", "active", "ended"])),
        ("ice", false, <crate::ice::IceConfig as utoipa::PartialSchema>::schema()),
        ("sdp", false, any_text()),
    ]);
    secured(Post, path, id, summary)
        .says("`client` is a random id of the page. Only the two pages that requested and accepted get `ice` and each other's `sdp`. The steps are in docs/reference/protocol.md.")
        .json_body(name, one_of(actions))
        .answer(200, "The state of the conversation's last video.", Some((JSON, status)))
        .problems(&["forbidden", "wrong-state", "unfit", "unknown", "log-failed", "internal"])
}

fn other_routes() -> Vec<Operation> {
    let session = object(&[
        ("inbox", true, short()),
        ("name", false, or_null(line(1, SHORT_BYTES_MAX))),
        ("visitor", false, or_null(pattern(format!("^[A-Za-z0-9_-]{{{VISITOR_BYTES_MIN},{SHORT_BYTES_MAX}}}$")))),
        ("identity", false, or_null(prose(1, crate::auth::TOKEN_BYTES_MAX))),
        ("conversation", false, or_null(pattern("^(?!0{32}$)[0-9a-fA-F]{32}$"))),
        ("from_visitor", false, or_null(pattern(format!("^[A-Za-z0-9_-]{{{VISITOR_BYTES_MIN},{SHORT_BYTES_MAX}}}$")))),
    ]);
    let others = || {
        let (at, reply_n) = (integer(0, u64::MAX), item_number());
        let other = open_object(&[("conversation", any_text()), ("open", switch()), ("at", at), ("reply_n", reply_n)]);
        ArrayBuilder::new().items(other).build().into()
    };
    let opened = extensible(&[
        ("others", false, others()),
        ("token", true, any_text()),
        ("conversation", true, any_text()),
        ("visitor", false, any_text()),
        ("verified", true, switch()),
        ("expires_in_s", true, integer(1, 1 << 31)),
        ("kept", false, switch()),
        ("staffed", false, switch()),
    ]);
    let items = ArrayBuilder::new().items(open_object(&[("n", integer(1, u32::MAX.into())), ("kind", any_text())])).build();
    let page = open_object(&[("conversation", any_text()), ("items", items.into()), ("n", item_number())]);
    let both = || open_object(&[("en", any_text()), ("zh", any_text())]);
    let inbox = extensible(&[
        ("inbox", true, any_text()),
        ("name", false, both()),
        ("title", false, both()),
        ("greeting", false, both()),
        ("languages", false, ArrayBuilder::new().items(words(&LANGUAGES)).build().into()),
        ("verified_only", false, switch()),
        ("elder_mode", false, switch()),
        ("elder_class", false, any_text()),
        ("human_first", false, switch()),
        ("file_bytes_max", false, integer(0, u64::MAX)),
        ("email_replies", false, switch()),
        ("email_transcripts", false, switch()),
        ("video", false, switch()),
        ("agent_names", false, switch()),
        ("color", false, any_text()),
        ("theme", false, any_text()),
        ("position", false, any_text()),
        ("logo", false, any_text()),
    ]);
    let transcript_mail = object(&[
        ("email", true, line(3, EMAIL_BYTES_MAX)),
        ("language", false, or_null(words(&LANGUAGES))),
        ("utc_offset_minutes", false, or_null(signed(-1_440, 1_440))),
    ]);
    let time = || integer(0, u64::MAX);
    let hours = [("open", true, switch()), ("at", false, time()), ("opens_at", false, time()), ("takes_messages", false, switch())];
    let conversation = || pattern("^(?!0{32}$)[0-9a-fA-F]{32}$");
    vec![
        public(Post, "/v1/web/sessions", "openSession", "Open a customer session")
            .says("Anonymous, or verified by the site's signed identity. Keep `visitor`: it gives the same conversation next time. \
                 When a visitor signs in, send it as `from_visitor` with `identity`: `kept` says whether their open chat goes on. \
                 `others` lists a verified customer's other conversations; send one as `conversation` to open it.")
            .json_body("OpenSession", session)
            .answer(201, "The session.", Some((JSON, opened)))
            .problems(&["unknown-inbox", "rate-limited", "internal", "verified-only"])
            .problems(TOKEN_PROBLEMS),
        secured(Get, "/v1/web/transcript", "webTranscript", "Long-poll the transcript")
            .query("after", item_number(), "Return items after this number.")
            .query("wait_s", integer(0, 25), "Seconds to wait for something new.")
            .answer(200, "Items after `after`; `n` is the next `after`.", Some((JSON, page)))
            .problems(&["resume-ahead", "rate-limited", "log-failed", "unknown", "internal"]),
        secured(Get, "/v1/web/events", "webEvents", "Stream the transcript as server-sent events")
            .says("`item` events have the item's number as `id`; `Last-Event-ID` resumes. The token may come as `token=` for `EventSource`.")
            .query("after", item_number(), "Return items after this number.")
            .query("token", any_text(), "The session token, where a header cannot be set.")
            .answer(200, "The stream.", Some(("text/event-stream", any_text())))
            .problems(&["rate-limited", "internal"]),
        secured(Post, "/v1/web/typing", "webTyping", "Send a typing indicator")
            .says("Not logged, and may be dropped.")
            .json_body("WebTyping", object(&[]))
            .answer(204, "Accepted.", None)
            .problems(&["rate-limited"]),
        public(Get, "/v1/web/inbox", "webInbox", "Get an inbox's public settings")
            .parameter("inbox", Query, true, short(), "The inbox's name.")
            .answer(200, "The inbox's public settings.", Some((JSON, inbox)))
            .problems(&["bad-parameter", "unknown-inbox"]),
        public(Get, "/v1/web/waiting_line", "webWaitingLine", "Get the turn of an overloaded inbox's waiting line")
            .says(
                "A proxy may keep the answer for a second. Without `line`, connect at once. Otherwise draw a place once: `now_ms` less an \
                 exponential random time with the mean `head_start_ms`. Connect with `called=1` when `turn_ms` has reached it.",
            )
            .parameter("inbox", Query, true, short(), "The inbox's name.")
            .answer(200, "The line, if there is one.", Some((JSON, extensible(&[("line", false, waiting_line())]))))
            .problems(&["bad-parameter", "unknown-inbox"]),
        public(Get, "/v1/web/logo", "webLogo", "Get an inbox's logo")
            .says("The inbox's public settings give this path as `logo`.")
            .parameter("inbox", Query, true, short(), "The inbox's name.")
            .query("v", any_text(), "The logo's version. With the current one, browsers keep the picture.")
            .answer(200, "A PNG, JPEG, GIF or WebP picture.", Some(("*/*", any_text())))
            .problems(&["bad-parameter", "unknown-inbox", "unknown-file"]),
        secured(Get, "/v1/web/agent", "webAgent", "Get the name of the agent behind an item")
            .says("`name` is absent for an AI agent, for an item without an agent, and where the inbox shows no names.")
            .parameter("n", Query, true, integer(1, u32::MAX.into()), "An `assigned`, `joined` or `agent` item.")
            .answer(200, "The agent's display name.", Some((JSON, extensible(&[("name", false, any_text())]))))
            .problems(&["bad-parameter", "rate-limited", "log-failed"]),
        secured(Post, "/v1/web/email_transcript", "webEmailTranscript", "Send the transcript by e-mail")
            .says("Needs an inbox with `email_transcripts`, and a reply by a human agent. A conversation and an address each get at most three in a day.")
            .json_body("WebEmailTranscript", transcript_mail)
            .answer(202, "The e-mail is on its way.", None)
            .problems(&["forbidden", "rate-limited", "log-failed", "internal"]),
        secured(Get, "/v1/web/conversations", "webConversations", "List a verified customer's other conversations")
            .says("`reply_n` is the number of the last reply, or 0. An anonymous visitor has no others.")
            .answer(200, "Their other conversations on this inbox.", Some((JSON, extensible(&[("others", true, others())]))))
            .problems(&["rate-limited", "log-failed", "internal"]),
        secured(Get, "/v1/web/hours", "webHours", "Check whether a queue is open")
            .says("When closed, `opens_at` is the next opening and `takes_messages` says whether a contact waits for it or is refused.")
            .query("queue", any_text(), "The queue's name. By default, the inbox's queue.")
            .answer(200, "Whether it is open now.", Some((JSON, extensible(&hours))))
            .problems(&["rate-limited", "log-failed", "unknown"]),
        secured(Get, "/v1/web/availability", "webAvailability", "Check whether an agent is online")
            .says("`staffed` is true while a ready agent, busy or not, serves the queue. It is absent when the node cannot tell just now.")
            .query("queue", any_text(), "The queue's name. By default, the inbox's queue.")
            .answer(200, "Whether the queue is staffed, up to a second ago.", Some((JSON, extensible(&[("staffed", false, switch())]))))
            .problems(&["rate-limited"]),
        secured(Post, "/v1/web/seen", "webSeen", "Mark agents' replies as seen")
            .says("For clients without a WebSocket, in place of its `ack` frame. `n` is the newest `agent` item that the visitor has seen; any other number changes nothing. Seen replies are not sent by e-mail.")
            .json_body("WebSeen", object(&[("n", true, integer(0, u32::MAX.into()))]))
            .answer(204, "Noted.", None)
            .problems(&["rate-limited", "log-failed"]),
        video("/v1/web/video", "webVideo", "Control video and screen sharing as a customer", "WebVideo", &[])
            .problems(&["verified-only", "rate-limited", "too-many"]),
        video("/v1/desk/video", "deskVideo", "Control video and screen sharing as an agent", "DeskVideo", &[("conversation", true, conversation())])
            .problems(&["foreign-conversation"]),
        upload("/v1/web/files", "webUpload", "Upload a file as a customer"),
        download("/v1/web/files/{file}", "webDownload", "Download a file as a customer"),
        secured(Get, "/v1/desk/history", "deskHistory", "Read the history of the customer being served")
            .says(
                "Lists the customer's linked conversations in `others`; with `of`, returns the items of one of them. Available only \
                 while the agent is serving the customer and the link exists.",
            )
            .parameter("conversation", Query, true, conversation(), "The conversation that the agent is serving.")
            .query("of", conversation(), "A linked conversation; for an assignee, also `conversation` itself.")
            .query("after", item_number(), "With `of`: return items after this number.")
            .answer(200, "The conversations, or a page of items; `n` is the next `after`.", Some((JSON, open_object(&[("conversation", any_text())]))))
            .problems(&["foreign-conversation", "unknown", "log-failed", "internal"]),
        upload("/v1/desk/files", "deskUpload", "Upload a file as an agent")
            .parameter("claim", Query, true, pattern(HEX_ID), "The claim: 1 to 16 hexadecimal digits.")
            .problems(&["claim-gone", "unknown"]),
        download("/v1/desk/files/{file}", "deskDownload", "Download a file as an agent")
            .query("conversation", conversation(), "Also look in this conversation, whose assignee the agent is.")
            .problems(&["bad-parameter"]),
        socket("/v1/web/ws", "webSocket", "Open the customer WebSocket")
            .query("inbox", any_text(), "The inbox's name. With it, the first frame may open the session, and a refusal is an `error` frame.")
            .query("resume", any_text(), "A returning visitor's conversation, or `any`. Without it, an overloaded node takes the visitor for a new one.")
            .query("called", any_text(), "`1`, as the last parameter, if the waiting line has called this visitor."),
        socket("/v1/desk/ws", "deskSocket", "Open the agent desk WebSocket"),
    ]
}

fn waiting_line() -> RefOr<Schema> {
    extensible(&["now_ms", "turn_ms", "head_start_ms"].map(|name| (name, true, integer(0, u64::MAX))))
}

/// The document of this crate's routes.
pub fn openapi() -> OpenApi {
    let mut components = Components::new();
    for (scheme, says) in [(SESSION, "A customer's session token, from POST /v1/web/sessions."), (DESK, "An agent's token.")] {
        let token = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).bearer_format("JWT").description(Some(says)).build();
        components.add_security_scheme(scheme, SecurityScheme::Http(token));
    }
    let ack = [
        ("type", true, words(&["ack"])),
        ("client_msg_id", true, any_text()),
        ("outcome", true, words(&["done", "duplicate"])),
        ("contact", false, integer(1, u64::MAX)),
        ("n", true, item_number()),
    ];
    components.schemas.insert("Ack".to_owned(), extensible(&ack));
    let tag = |name: &str, says: &str| TagBuilder::new().name(name).description(Some(says)).build();
    let tags = [tag("web", "Customer web chat"), tag("desk", "Agent desk")];
    let mut document = OpenApiBuilder::new().components(Some(components)).tags(Some(tags)).build();
    commands().iter().chain(&other_routes()).for_each(|operation| operation.describe(&mut document));
    document
}
