//! `POST /v1/web/video` and `POST /v1/desk/video`, once their [`Caller`] is known: reads the conversation, and logs what the rules allow.

use super::rules::{Action, Entry, Situation};
use crate::config::SHORT_BYTES_MAX;
use crate::ids;
use crate::json::Object;
use crate::problem;
use crate::request::{Reply, json};
use crate::shared::Shared;
use crate::video_session::{Cause, Event, Session};
use axum::http::StatusCode;
use tidegate_http::Problem;
use tidegate_model::call::CallView;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, SeatId, TenantId};

pub(crate) const SDP_BYTES_MAX: usize = 15_000;
const PAGE: u32 = 64;
/// An action is decided again when another was logged first.
const ATTEMPTS: usize = 3;

pub(crate) struct Caller {
    pub(crate) tenant: TenantId,
    pub(crate) conversation: ConversationId,
    /// None for the customer.
    pub(crate) seat: Option<SeatId>,
}

impl Caller {
    pub(crate) async fn answer(&self, shared: &Shared, mut body: Object<'_>) -> Reply {
        let (client, action) = (body.text("client", SHORT_BYTES_MAX)?, read_action(&mut body)?);
        body.finish()?;
        let find = || async { self.situation(shared, &client).await.map_err(|error| problem::of_port(&error)) };
        let mut situation = find().await?;
        for _ in 0..ATTEMPTS {
            situation.check_access()?;
            if let Some(action) = &action {
                let is_logged = self.log(shared, situation.view.account, situation.plan(action)?).await?;
                situation = find().await?;
                if !is_logged {
                    continue;
                }
            }
            let user = self.seat.map_or_else(|| format!("contact-{}", situation.view.contact.0), |seat| seat.to_string());
            return Ok(json(StatusCode::OK, &situation.status(&format!("{}-{user}", self.tenant.0))));
        }
        Err(Problem::of("wrong-state", "another request changed this video first"))
    }

    async fn situation<'a>(&self, shared: &Shared, client: &'a str) -> Result<Situation<'a>, PortError> {
        let Self { tenant, conversation, seat } = *self;
        let mut situation = Situation { seat, client, view: CallView::default(), ice: None, session: None, is_agent_busy: false };
        let Some(node) = shared.node.get() else { return Ok(situation) };
        shared.ingress.catch_up(tenant).await?;
        situation.view = node.call(tenant, conversation).await?.unwrap_or_default();
        let Some(inbox) = shared.inboxes.of(tenant, situation.view.account) else { return Ok(situation) };
        situation.ice.clone_from(&inbox.video);
        situation.session = self.last_session(shared, situation.view.n).await?;
        if let Some(owner) = situation.view.owner() {
            situation.is_agent_busy = shared.desk_port.status(tenant, owner.seat).await?.is_in_call;
        }
        Ok(situation)
    }

    /// Reads back from item `n` to the last request, or to the start of the contact.
    async fn last_session(&self, shared: &Shared, mut n: u32) -> Result<Option<Session>, PortError> {
        let is_start = |item: &TranscriptItem| {
            matches!(item.item, Item::Began { .. }) || matches!(Event::read(item), Some(Event::Requested { .. }))
        };
        let mut items = Vec::new();
        while n > 0 {
            let after = n.saturating_sub(PAGE);
            let mut page = shared.ingress.transcript(self.tenant, self.conversation, after, PAGE as usize).await?;
            page.retain(|item| item.n <= n);
            n = if page.iter().any(is_start) { 0 } else { after };
            items.extend(
                page.into_iter()
                    .rev()
                    .filter(|item| matches!(item.item, Item::Annotated { .. } | Item::Began { .. } | Item::Call { .. })),
            );
        }
        items.reverse();
        Ok(Session::read(&items))
    }

    /// False if the log has another entry in the place of one of these.
    async fn log(&self, shared: &Shared, account: AccountId, entries: Vec<Entry>) -> Result<bool, Problem> {
        let Self { tenant, conversation, .. } = *self;
        for Entry { key, kind, body } in entries {
            let event = EventId(ids::derive("tidegate/web/video/1", &[&conversation.0.to_le_bytes(), key.as_bytes()]));
            let act = InboundAct::Annotate { kind, body: body.as_bytes() };
            let logged = shared
                .ingress
                .accept(tenant, Inbound { account, conversation, event, customer: CustomerId::NONE, known_n: 0, act });
            match logged.await.map_err(|error| problem::of_port(&error))? {
                Outcome::Conflict => return Ok(false),
                Outcome::Refused(refusal) => return Err(problem::refused(refusal, None)),
                _ => {}
            }
        }
        Ok(true)
    }
}

/// None for `status`.
fn read_action(body: &mut Object<'_>) -> Result<Option<Action>, Problem> {
    let video = |body: &mut Object<'_>| body.number("video", u32::MAX.into()).map(|n| n as u32);
    Ok(Some(match &*body.text("action", SHORT_BYTES_MAX)? {
        "status" => return Ok(None),
        "request" => Action::Request,
        "accept" => Action::Accept { video: video(body)? },
        "decline" => Action::Decline { video: video(body)? },
        "describe" => {
            let sdp = body.text("sdp", SDP_BYTES_MAX)?.into_owned();
            if !sdp.starts_with("v=0") || !sdp.bytes().all(|byte| matches!(byte, b' '..=b'~' | b'\r' | b'\n')) {
                return Err(Problem::field("sdp", "sdp must be a session description in ASCII"));
            }
            Action::Describe { video: video(body)?, sdp }
        }
        "end" => {
            let why = match body.opt_text("why", SHORT_BYTES_MAX)?.as_deref() {
                None | Some("stopped") => Cause::Stopped,
                Some("unanswered") => Cause::Unanswered,
                Some("lost") => Cause::Lost,
                Some(_) => return Err(Problem::field("why", "why must be stopped, unanswered or lost")),
            };
            Action::End { video: video(body)?, why }
        }
        _ => return Err(Problem::field("action", "action must be status, request, accept, decline, describe or end")),
    }))
}
