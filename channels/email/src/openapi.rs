//! The channel's routes in the API document.

use crate::desk::{ATTACHMENTS_MAX, RECIPIENTS_MAX, TEXT_BYTES_MAX};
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
    let attachment = object(&[("name", true, line(1, 255)), ("media_type", true, any_text()), ("base64", true, any_text())]);
    let message = object(&[
        ("id", true, prose(1, 64)),
        ("answers", false, object(&[("conversation", true, pattern("^[0-9a-f]{32}$")), ("n", true, integer(1, u32::MAX.into()))])),
        ("quote", false, switch()),
        ("to", true, addresses()),
        ("cc", false, addresses()),
        ("subject", true, line(0, 500)),
        ("text", true, prose(0, TEXT_BYTES_MAX)),
        ("attachments", false, list(attachment, ATTACHMENTS_MAX)),
    ]);
    let stored = open_object(&[("conversation", any_text()), ("n", integer(1, u32::MAX.into()))]);
    let texts = |names: &[&str]| open_object(&names.iter().map(|name| (*name, any_text())).collect::<Vec<_>>());
    let many = |of| utoipa::openapi::ArrayBuilder::new().items(of).build().into();
    let person = || texts(&["name", "address"]);
    let file = [("name", any_text()), ("media_type", any_text()), ("bytes", integer(0, u64::MAX)), ("is_image", switch())];
    let shown = open_object(&[
        ("mailbox", any_text()),
        ("subject", any_text()),
        ("from", or_null(person())),
        ("reply_to", or_null(person())),
        ("to", many(person())),
        ("cc", many(person())),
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
            .says("With `answers` it is a reply in a conversation that the agent serves; without, it starts a thread. `quote: false` leaves the answered message out. Reuse `id` when you retry.")
            .json_body("DeskMail", message)
            .answer(200, "The message is durable and will be sent.", Some((JSON, stored)))
            .problems(&["claim-gone", "unfit", "not-signed-in", "unknown-seat", "conflict", "limit-reached", "no-room", "damaged-file"]),
        route(HttpMethod::Get, "/v1/desk/mail/{conversation}/{n}", "deskReadMail", "Read an e-mail as an agent")
            .says("For a conversation that the agent serves, a linked one, or a message that the agent sent.")
            .answer(200, "Its headers, `checks`, text `parts`, `attachments`, the recipients of a `reply`, and the state of `delivery`, also for each of its `recipients`.", Some((JSON, shown)))
            .problems(&["damaged-file"]),
        route(HttpMethod::Get, "/v1/desk/mail/{conversation}/{n}/{part}", "deskDownloadMail", "Download an e-mail or its attachment")
            .answer(200, "The bytes.", Some(("application/octet-stream", any_text())))
            .problems(&["damaged-file"]),
    ];
    operations.iter().for_each(|operation| operation.describe(document));
    let says = "The token in the mailbox's post_token_file. It is also accepted as the password of Basic authentication.";
    let token = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some(says)).build();
    document.components.get_or_insert_default().add_security_scheme("mailbox_token", SecurityScheme::Http(token));
    let tag = utoipa::openapi::tag::TagBuilder::new().name("mail").description(Some("Incoming e-mail")).build();
    document.tags.get_or_insert_default().push(tag);
}
