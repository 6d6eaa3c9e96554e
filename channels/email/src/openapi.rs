//! The channel's routes in the API document.

use crate::compose::TEXT_BYTES_MAX;
use crate::send::{ATTACHMENTS_MAX, RECIPIENTS_MAX, SIGNATURE_BYTES_MAX};
use tidegate_http::operation::Operation;
use tidegate_http::schema::{any_text, integer, line, list, object, open_object, or_null, pattern, prose, switch};
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::{HttpMethod, OpenApi};

const JSON: &str = "application/json";

fn route(method: HttpMethod, path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    let parameter = |name: &str| match name {
        "conversation" => (pattern("^[0-9a-f]{32}$"), "The conversation."),
        "n" => (integer(1, u32::MAX.into()), "The number of a `mail` item in its transcript."),
        "part" => (integer(0, 1_000), "An attachment, counted from 1; 0 for the original message."),
        _ => (line(1, 64), "The mailbox's name."),
    };
    let (tag, scheme) = if path.starts_with("/v1/desk") { ("desk", "agent_token") } else { ("mail", "mailbox_token") };
    let operation = Operation::new(method, path, (), parameter).named(tag, id, summary).secured(scheme, String::new());
    operation.problems(&["unauthorised", "unknown", "busy", "closed", "log-failed", "internal"])
}

/// Adds the routes to the channels' document.
pub fn describe(document: &mut OpenApi) {
    let addresses = || list(line(3, 254), RECIPIENTS_MAX);
    let attachment = object(&[
        ("name", true, line(1, 255)),
        ("media_type", true, any_text()),
        ("base64", true, any_text()),
        ("content_id", false, any_text()),
    ]);
    let message = object(&[
        ("id", true, prose(1, 64)),
        (
            "answers",
            false,
            object(&[
                ("conversation", true, pattern("^[0-9a-f]{32}$")),
                ("n", false, integer(1, u32::MAX.into())),
                ("merged", false, pattern("^[0-9a-f]{32}$")),
            ]),
        ),
        ("quote", false, switch()),
        ("forward", false, switch()),
        ("forward_attachments", false, list(integer(1, 1_000), 1_000)),
        ("to", false, addresses()),
        ("cc", false, addresses()),
        ("bcc", false, addresses()),
        ("subject", false, line(0, 500)),
        ("text", false, prose(0, TEXT_BYTES_MAX)),
        ("html", false, prose(0, TEXT_BYTES_MAX)),
        ("signature", false, prose(0, SIGNATURE_BYTES_MAX)),
        ("attachments", false, list(attachment, ATTACHMENTS_MAX)),
    ]);
    let stored = open_object(&[("conversation", any_text()), ("n", integer(1, u32::MAX.into()))]);
    let texts = |names: &[&str]| open_object(&names.iter().map(|name| (*name, any_text())).collect::<Vec<_>>());
    let many = |of| utoipa::openapi::ArrayBuilder::new().items(of).build().into();
    let person = || texts(&["name", "address"]);
    let file = [
        ("name", any_text()),
        ("media_type", any_text()),
        ("bytes", integer(0, u64::MAX)),
        ("is_image", switch()),
        ("is_inline", switch()),
    ];
    let shown = open_object(&[
        ("mailbox", any_text()),
        ("subject", any_text()),
        ("from", or_null(person())),
        ("reply_to", or_null(person())),
        ("to", many(person())),
        ("cc", many(person())),
        ("bcc", many(any_text())),
        ("html", or_null(any_text())),
        ("pictures_left_out", integer(0, u64::MAX)),
        ("automatic", or_null(any_text())),
        ("checks", or_null(texts(&["spf", "dkim", "dmarc"]))),
        ("is_unreadable", switch()),
        ("is_cut", switch()),
        ("parts", many(texts(&["kind", "text"]))),
        ("attachments", many(open_object(&file))),
        (
            "reply",
            or_null(open_object(&[
                ("to", many(any_text())),
                ("cc", many(any_text())),
                ("subject", any_text()),
                ("quote", or_null(any_text())),
            ])),
        ),
        ("is_third_party", switch()),
        ("recipients", many(texts(&["address", "delivery"]))),
        ("delivery", or_null(any_text())),
    ]);
    let listed = [
        ("conversation", any_text()),
        ("n", integer(1, u32::MAX.into())),
        ("at", integer(0, u64::MAX)),
        ("seat", or_null(any_text())),
        ("mail", or_null(integer(1, u32::MAX.into()))),
        ("kind", any_text()),
        ("text", or_null(any_text())),
    ];
    let thread = open_object(&[
        ("mailbox", any_text()),
        ("parties", many(texts(&["name", "address", "role"]))),
        ("merged_into", or_null(any_text())),
        ("merged", many(any_text())),
        ("messages", many(open_object(&listed))),
        ("is_cut", switch()),
    ]);
    let operations = [
        route(HttpMethod::Post, "/v1/mail/{mailbox}", "receiveMail", "Deliver a raw e-mail to a mailbox")
            .says("The body is the message, or a form or JSON object with it in `email`, `body-mime` or `RawEmail`, or an Amazon SES notification. A repeat counts once.")
            .body("message/rfc822", any_text())
            .body("application/octet-stream", any_text())
            .answer(204, "The message is durable.", None)
            .problems(&["malformed", "too-large"]),
        route(HttpMethod::Post, "/v1/mail/{mailbox}/mime", "receiveMime", "Deliver a raw e-mail from Mailgun")
            .says("The same, at an address that makes Mailgun send the raw message, and with the status that it expects.")
            .body("message/rfc822", any_text())
            .body("application/octet-stream", any_text())
            .answer(200, "The message is durable.", None)
            .problems(&["malformed", "too-large"]),
        route(HttpMethod::Get, "/v1/desk/mailboxes", "deskMailboxes", "List the mailboxes that an agent can send from").answer(
            200,
            "Each mailbox's `name`, `address` and `signature`, and the size limit of a message.",
            Some((JSON, open_object(&[("mailboxes", list(texts(&["name", "address", "signature"]), 1_024)), ("bytes_max", integer(0, u64::MAX))]))),
        ),
        route(HttpMethod::Post, "/v1/desk/mailboxes/{mailbox}/messages", "deskSendMail", "Send an e-mail as an agent")
            .says("With `answers` it is a reply in a conversation that the agent serves; by default it answers the customer's last letter and goes to its author. `answers.merged` names the merged thread in which `n` counts. Without, it starts a thread and needs `to` and `subject`. The answered message is quoted only to people who were on it; `forward: true` passes it on to anybody, with its attachments. `html` is sanitised, and shows an attachment in place as `cid:CONTENT_ID`. Reuse `id` when you retry.")
            .json_body("DeskMail", message)
            .answer(200, "The message is durable and will be sent.", Some((JSON, stored)))
            .problems(&["claim-gone", "unfit", "not-signed-in", "unknown-seat", "conflict", "limit-reached", "no-room", "damaged-file"]),
        route(HttpMethod::Get, "/v1/desk/mail/{conversation}/{n}", "deskReadMail", "Read an e-mail as an agent")
            .says("For a conversation that the agent serves or keeps, a linked or merged one, or a message that the agent sent.")
            .answer(200, "Its headers, `checks`, text `parts`, sanitised `html` whose pictures name their part in `data-part`, `attachments`, the recipients of a `reply`, and the state of `delivery`, also for each of its `recipients`.", Some((JSON, shown)))
            .problems(&["damaged-file"]),
        route(HttpMethod::Get, "/v1/desk/mail/{conversation}/{n}/{part}", "deskDownloadMail", "Download an e-mail or its attachment")
            .answer(200, "The bytes.", Some(("application/octet-stream", any_text())))
            .problems(&["damaged-file"]),
        route(HttpMethod::Get, "/v1/desk/threads/{conversation}", "deskReadThread", "Read an e-mail thread's parties and messages")
            .says("A party's `role` is `customer`, `copied` or `third_party`. `messages` has the newest 500 of this thread and of those `merged` into it, oldest first. Their `kind` is `from_customer`, `to_customer`, `from_third_party` or `to_third_party`, and `mail` is the number by which to read the whole e-mail.")
            .answer(200, "The thread.", Some((JSON, thread))),
        route(HttpMethod::Post, "/v1/desk/threads/{conversation}/merge", "deskMergeThread", "Merge an e-mail thread into another")
            .says("The agent must serve this thread, and serve or keep the other, which then wakes. They must have the same customer. This thread's contact is cancelled as `merged`, the other owes any answer that it owed, and later letters to it arrive in the other. A retry is safe.")
            .json_body("DeskMailMerge", object(&[("into", true, pattern("^[0-9a-f]{32}$"))]))
            .answer(204, "The threads are merged.", None)
            .problems(&["claim-gone", "unfit", "not-signed-in", "unknown-seat", "conflict", "limit-reached"]),
    ];
    operations.iter().for_each(|operation| operation.describe(document));
    let says = "The token in the mailbox's post_token_file. It is also accepted as the password of Basic authentication.";
    let token = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some(says)).build();
    document.components.get_or_insert_default().add_security_scheme("mailbox_token", SecurityScheme::Http(token));
    let tag = utoipa::openapi::tag::TagBuilder::new().name("mail").description(Some("Incoming e-mail")).build();
    document.tags.get_or_insert_default().push(tag);
}
