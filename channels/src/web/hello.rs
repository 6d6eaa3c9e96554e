//! The start of a WebSocket whose URL names an inbox: its `hello` opens a session or brings a token.
//!
//! A browser cannot read a refused handshake, so every refusal is an `error` frame and a close. An accepted connection goes on
//! like any other, and also gets [updates](super::updates).

use super::frame::ServerFrame;
use super::machine::{Admission, Machine, close};
use super::rim;
use super::service::WebService;
use super::session::{self, Session};
use crate::auth::TOKEN_BYTES_MAX;
use crate::config::SHORT_BYTES_MAX;
use crate::gauges::{Slot, bump};
use crate::item::to_json;
use crate::json::Object;
use crate::problem;
use crate::recheck::Recheck;
use crate::socket::{Cut, Ending, Heard, Out, Pipe, Ws, close_code};
use serde::Serialize;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::QueueName;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Utf8Bytes;

/// An accepted `hello`.
struct Hello {
    admission: Admission,
    recheck: Recheck,
    after: u32,
    queue: QueueName,
    /// The `session` frame, if it opened one.
    answer: Option<String>,
}

#[derive(Serialize)]
#[serde(tag = "type", rename = "session")]
struct SessionFrame<'a> {
    #[serde(flatten)]
    session: &'a Session,
}

pub(crate) fn session_frame(session: &Session) -> String {
    to_json(&SessionFrame { session })
}

/// Why a connection ends before its welcome.
enum Failure {
    Refused(Problem),
    Ended(Ending),
}

/// Serves a connection up to its welcome. `slot` is its place, or why there is none.
pub(super) async fn serve(web: Arc<WebService>, mut ws: Ws, inbox: String, origin: Option<String>, slot: Result<Slot, Problem>) {
    let shared = &*web.shared;
    let mut machine = Machine::new(shared.config.web, Arc::clone(&shared.config.names), shared.now(), shared.wall());
    let (failure, slot) = match slot {
        Err(problem) => (Failure::Refused(problem), None),
        Ok(slot) => match greet(&web, &mut ws, &inbox, origin.as_deref()).await {
            Err(failure) => (failure, Some(slot)),
            Ok(hello) => {
                machine.follow_updates(hello.queue);
                machine.on_admitted(hello.admission, hello.after);
                // In a task of its own, so that a waiting customer does not hold the memory of this one.
                tokio::spawn(rim::serve(Arc::clone(&web), ws, machine, origin, hello.recheck, slot));
                return;
            }
        },
    };
    let ending = match failure {
        Failure::Ended(ending) => ending,
        Failure::Refused(problem) => {
            let is_temporary = problem.retry_after.is_some() || problem.status.is_server_error();
            let frame = ServerFrame::Error { client_msg_id: None, problem: &problem }.text();
            let sent = ws.feed(Out::Text(frame), shared.config.web.stall).await;
            sent.map(|()| if is_temporary { (close::TRY_LATER, "try again later") } else { (close::POLICY, "session rejected") })
        }
    };
    let (code, reason) = close_code(&shared.counters, ending);
    if code != 0 {
        ws.finish(code, reason).await;
    }
    drop(slot);
}

/// Waits for the `hello` and answers it. The answer leaves together with the welcome.
async fn greet(web: &WebService, ws: &mut Ws, inbox: &str, origin: Option<&str>) -> Result<Hello, Failure> {
    let (shared, mut drain) = (&*web.shared, web.drain.subscribe());
    let text = loop {
        web.drain.check().map_err(Failure::Refused)?;
        tokio::select! {
            biased;
            text = timeout(Duration::from_millis(shared.config.web.hello.0), first_text(ws)) => {
                break text.unwrap_or(Err(Ok((close::POLICY, "timed out waiting for hello")))).map_err(Failure::Ended)?;
            }
            _ = drain.changed() => {}
        }
    };
    bump(&shared.counters.frames_in);
    let mut hello = accept(web, inbox, origin, text.as_bytes()).await.map_err(Failure::Refused)?;
    if let Some(answer) = hello.answer.take() {
        ws.feed(Out::Text(answer), shared.config.web.stall).await.map_err(|cut| Failure::Ended(Err(cut)))?;
    }
    Ok(hello)
}

async fn first_text(ws: &mut Ws) -> Result<Utf8Bytes, Ending> {
    loop {
        match ws.recv().await {
            Heard::Text(text) => return Ok(text),
            Heard::Control => {}
            Heard::Fault { code, reason } => return Err(Ok((code, reason))),
            Heard::Closed => return Err(Err(Cut::Gone)),
        }
    }
}

async fn accept(web: &WebService, inbox: &str, origin: Option<&str>, bytes: &[u8]) -> Result<Hello, Problem> {
    let (shared, mut object) = (&*web.shared, Object::parse(bytes)?);
    if object.text("type", SHORT_BYTES_MAX)? != "hello" {
        return Err(problem::out_of_order("send hello first"));
    }
    let (token, session) = (object.opt_text("token", TOKEN_BYTES_MAX)?, object.object("session")?);
    let after = object.opt_number("after", u32::MAX.into())?.unwrap_or(0) as u32;
    let queue = object.opt_text("queue", SHORT_BYTES_MAX)?.map_or(QueueName::NONE, |name| QueueName::of(&name));
    object.finish()?;
    let (admission, recheck, answer) = match (token, session) {
        (Some(token), None) => (shared.admit(&token, origin)?, Recheck::of(shared, &token), None),
        (None, Some(fields)) => {
            let session = session::open(web, origin, Ok((inbox.into(), fields))).await?;
            let (recheck, answer) = (Recheck::of(shared, &session.token), session_frame(&session));
            // Whoever may not write gets no session.
            (Admission { grant: session.grant, may_write: true }, recheck, Some(answer))
        }
        _ => return Err(Problem::field("session", "send either token or session")),
    };
    Ok(Hello { admission, recheck, after, queue, answer })
}
