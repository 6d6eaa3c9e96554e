//! The channel's routes in the API document.

use crate::routes::BODY_BYTES_MAX;
use tidegate_http::operation::Operation;
use tidegate_http::schema::{
    any_text, extensible, integer, line, list, object, one_of, open_object, or_null, pattern, prose, switch, words,
};
use utoipa::openapi::{HttpMethod, OpenApi};

const JSON: &str = "application/json";

fn route(method: HttpMethod, path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    let parameter = |name: &str| match name {
        "conversation" => (pattern("^[0-9a-f]{32}$"), "The conversation."),
        "n" => (integer(1, u32::MAX.into()), "The number of a `voicemail` item, or of a call's first `recording_started` event."),
        _ => (line(1, 64), "The line's name."),
    };
    let (tag, scheme) = if path.starts_with("/v1/desk") { ("desk", "agent_token") } else { ("web", "session_token") };
    let operation = Operation::new(method, path, (), parameter).named(tag, id, summary).secured(scheme, String::new());
    operation.problems(&["unauthorised", "unknown", "busy", "closed", "log-failed", "internal"])
}

/// Adds the routes to the channels' document.
pub fn describe(document: &mut OpenApi) {
    // The rest of the body is for the other fields, and for escaped line ends.
    let sdp = || ("sdp", true, prose(1, BODY_BYTES_MAX / 2));
    let plain = [
        "mute",
        "unmute",
        "hold",
        "resume",
        "merge",
        "transfer",
        "pause_recording",
        "resume_recording",
        "hang_up",
        "dial",
        "swap",
        "cancel_outside",
    ];
    let action = one_of(vec![
        object(&[("action", true, words(&["connect"])), sdp()]),
        object(&[("action", true, words(&["key"])), ("key", true, pattern("^[0-9*#A-D]$"))]),
        object(&[("action", true, words(&plain))]),
        object(&[("action", true, words(&["transfer_outside", "consult_outside"])), ("number", true, line(1, 64))]),
    ]);
    let with_ice = |fields: &[_]| {
        let server =
            extensible(&[("urls", true, list(any_text(), 64)), ("username", false, any_text()), ("credential", false, any_text())]);
        extensible(&[fields, &[("ice_servers", false, list(server, 64)), ("relay_only", false, switch())]].concat())
    };
    let outside = open_object(&[("number", any_text()), ("answered", switch()), ("held", switch()), ("transferring", switch())]);
    let state =
        [("muted", false, switch()), ("held", false, switch()), ("merged", false, switch()), ("outside", false, or_null(outside))];
    let dialling = ["already-open", "refused-by-rule", "not-signed-in", "unknown-seat", "limit-reached"];
    let telephone_line = open_object(&[
        ("name", any_text()),
        ("inboxes", list(any_text(), 1_024)),
        ("dials", switch()),
        ("records", switch()),
        ("speaks", switch()),
        ("has_phone", switch()),
    ]);
    let operations = [
        route(HttpMethod::Get, "/v1/desk/lines", "deskLines", "List the telephone lines of an agent's tenant").answer(
            200,
            "Each line's `name` and click-to-call `inboxes`, whether it `dials`, `records` and `speaks` typed text, and whether this agent `has_phone` on it.",
            Some((JSON, open_object(&[("lines", list(telephone_line, 1_024))]))),
        ),
        route(HttpMethod::Post, "/v1/desk/lines/{line}/calls", "deskDial", "Dial a number as an agent")
            .says("The agent is assigned a new contact. The number rings once the agent's audio is connected. Reuse `id` when you retry.")
            .json_body("DeskDial", object(&[("id", true, prose(1, 64)), ("number", true, line(1, 64))]))
            .answer(200, "The call has begun.", Some((JSON, open_object(&[("conversation", any_text())]))))
            .problems(&dialling),
        route(HttpMethod::Get, "/v1/desk/calls", "deskOfferedCalls", "List the calls and callbacks that are offered to an agent")
            .answer(
                200,
                "Their conversations. While `campaign_running`, a campaign may be `dialling` for this agent, who then gets a call without an offer.",
                Some((JSON, open_object(&[("offered", list(any_text(), 1_024)), ("campaign_running", switch()), ("dialling", switch())]))),
            ),
        route(HttpMethod::Get, "/v1/desk/calls/{conversation}/callback", "deskGetCallback", "Ask whether a customer still waits for a callback")
            .says("For the customer of a conversation that the agent serves or wraps up.")
            .answer(200, "Whether a callback is `waiting` in another conversation.", Some((JSON, open_object(&[("waiting", switch())])))),
        route(HttpMethod::Delete, "/v1/desk/calls/{conversation}/callback", "deskCancelCallback", "Cancel a callback that a customer no longer needs")
            .answer(204, "The customer waits for no callback.", None)
            .problems(&["already-open"]),
        route(HttpMethod::Get, "/v1/desk/calls/{conversation}", "deskCallState", "Get the state of a call that the agent is in")
            .says("Read it before each `connect`: the credentials in `ice_servers` expire.")
            .answer(200, "Whether this agent is `muted`, the customer is `held`, and an `outside` number is in the call.", Some((JSON, with_ice(&state))))
            .problems(&["not-open", "claim-gone"]),
        route(HttpMethod::Post, "/v1/desk/calls/{conversation}", "deskCallCommand", "Connect to a call, or control it")
            .says(
                "`connect` takes a WebRTC offer of one audio stream. `merge` and `transfer` complete a consultation. `dial` calls the \
                 customer of a conversation that has no call. `transfer_outside` and `consult_outside` dial a number, `swap` changes \
                 between it and the customer, and `cancel_outside` hangs up on it, or without one ends a consultation with a colleague. \
                 During a consultation, `hang_up` completes the transfer. Any node takes the command.",
            )
            .json_body("DeskCallCommand", action)
            .answer(
                200,
                "The call's state, if the agent is still in it; for `connect`, with the answer as `sdp`.",
                Some((JSON, with_ice(&[&state[..], &[("sdp", false, any_text())]].concat()))),
            )
            .problems(&dialling)
            .problems(&["not-open", "claim-gone", "unfit"]),
        route(HttpMethod::Get, "/v1/desk/calls/{conversation}/audio/{n}", "deskPlayRecording", "Get a recording or a voicemail")
            .says("For a conversation that the agent serves or wraps up, or a linked one. The parts of a recording are joined.")
            .answer(200, "G.711 µ-law in a WAV file.", Some(("audio/wav", any_text())))
            .or_as("application/octet-stream", any_text())
            .problems(&["damaged-file"]),
        route(HttpMethod::Get, "/v1/web/call", "webMayCall", "Ask whether a customer's inbox has click-to-call")
            .answer(200, "Whether it has, and the line's ICE servers.", Some((JSON, with_ice(&[("available", true, switch())])))),
        route(HttpMethod::Post, "/v1/web/call", "webCall", "Start a call in a customer's conversation")
            .says("It takes a WebRTC offer of one audio stream. The call joins the open contact, or begins one in the line's queue.")
            .json_body("WebCall", object(&[sdp()]))
            .answer(200, "The WebRTC answer.", Some((JSON, open_object(&[("sdp", any_text())]))))
            .problems(&["already-open", "limit-reached"]),
        route(HttpMethod::Delete, "/v1/web/call", "webHangUp", "End a customer's call").answer(204, "The call has ended.", None).problems(&["not-open"]),
    ];
    operations.iter().for_each(|operation| operation.describe(document));
}
