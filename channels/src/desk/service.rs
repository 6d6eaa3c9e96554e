//! [`DeskService`] is the agents' desks on one node: their routes, their connections, and the seats that they hold.

use super::frame::{Command, DeskAct};
use super::seats::Seats;
use super::{history, rim, video};
use crate::attachment::{conversation_of, resolve};
use crate::channel::Running;
use crate::drain::{Drain, RETRY_AFTER};
use crate::gauges::{Gauge, Level, Slot};
use crate::ids;
use crate::names::NAMES_MAX;
use crate::shared::Shared;
use axum::routing::{get, post};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::input::SeatInput;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::port::{AgentGrant, BoxFuture, FileFacts, FileOwner, PortError, Uploader};
use tidegate_model::{CommandId, ConversationId, Millis};

/// The agents' desks on one node.
pub struct DeskService {
    pub(super) shared: Arc<Shared>,
    pub(crate) drain: Drain,
    connections: Arc<Level>,
    pub(super) pending: Arc<Level>,
    pub(super) notices: Arc<Level>,
    pub(super) seats: Seats,
}

impl DeskService {
    /// A service without connections or leases.
    pub fn new(shared: Arc<Shared>) -> Arc<Self> {
        let limits = shared.config.desk;
        Arc::new(Self {
            shared,
            drain: Drain::default(),
            connections: Level::new(limits.connections),
            pending: Level::new(limits.connections.saturating_mul(limits.pending + 1)),
            notices: Level::new(limits.connections.saturating_mul(limits.notices)),
            seats: Seats::new(limits.seats),
        })
    }

    /// A place for a connection.
    pub(super) fn place(&self) -> Result<Slot, Problem> {
        self.drain.check()?;
        self.shared.place(&self.connections, Millis(5_000))
    }
}

impl Running for Arc<DeskService> {
    fn routes(&self) -> axum::Router {
        axum::Router::new()
            .route("/v1/desk/ws", get(rim::websocket))
            .route("/v1/desk/history", get(history::history))
            .route("/v1/desk/video", post(video::video))
            .with_state(Arc::clone(self))
    }

    fn gauges(&self) -> Vec<Gauge> {
        vec![
            self.connections.gauge("desk_connections"),
            self.pending.gauge("desk_pending"),
            self.notices.gauge("desk_notices"),
            self.seats.gauge("desk_seats"),
            Gauge { name: "names", used: self.shared.config.names.len(), limit: NAMES_MAX },
        ]
    }

    fn stop(&self) {
        self.drain.shed(Some(RETRY_AFTER));
    }

    fn drain(&self) -> BoxFuture<()> {
        self.drain.begin(RETRY_AFTER)
    }
}

/// Hands a desk's command to the router, its file looked up first.
pub(super) fn command(shared: &Shared, grant: &AgentGrant, command: Command) -> BoxFuture<Result<Outcome, PortError>> {
    let AgentGrant { tenant, seat } = *grant;
    let id = ids::command(seat, &command.command_id);
    if matches!(command.act, DeskAct::Snooze { .. } | DeskAct::Take { .. } | DeskAct::Close { .. } | DeskAct::Away { .. }) {
        return assignment_command(shared, grant, id, command.act);
    }
    let DeskAct::SendFile { claim, file } = command.act else {
        let none = FileFacts::default();
        let act = command.act.act(&none);
        return shared.desk_port.command(tenant, SeatInput { seat, command: id, act });
    };
    let (blobs, port) = (shared.config.blobs.clone(), Arc::clone(&shared.desk_port));
    Box::pin(async move {
        let seen = port.snapshot(tenant, seat).await?;
        // The claim is gone: a repetition is answered as it was, anything else is refused by the machine.
        let conversation = conversation_of(&seen, claim).unwrap_or(ConversationId::NONE);
        let owner = FileOwner { tenant, conversation, by: Uploader::Seat(seat) };
        let facts = resolve(blobs, owner, &file).await?;
        let act = DeskAct::SendFile { claim, file };
        let sent = port.command(tenant, SeatInput { seat, command: id, act: act.act(&facts) });
        sent.await
    })
}

/// Hands over a command of an asynchronous queue.
fn assignment_command(shared: &Shared, grant: &AgentGrant, id: CommandId, act: DeskAct) -> BoxFuture<Result<Outcome, PortError>> {
    let AgentGrant { tenant, seat } = *grant;
    let port = Arc::clone(&shared.desk_port);
    let invalid = |what: &str| PortError::Invalid { what: what.to_owned() };
    Box::pin(async move {
        // The router lets any seat reopen any conversation, as a supervisor may.
        if let DeskAct::Take { conversation, .. } = act
            && !port.is_assignee(tenant, seat, conversation).await?
            && !port.has_team_access(tenant, seat, conversation).await?
        {
            return Ok(Outcome::Refused(Refusal::Unfit));
        }
        let (clock, none) = (port.clock(tenant).await?, FileFacts::default());
        let sent = port.command(tenant, SeatInput { seat, command: id, act: act.act_at(&none, clock) });
        match sent.await? {
            Outcome::Refused(Refusal::Malformed) if matches!(act, DeskAct::Snooze { .. }) => {
                Err(invalid("until: expected a time in the future, at most a year from now"))
            }
            outcome => Ok(outcome),
        }
    })
}
