//! Who has had a seat, so that a transcript names the agent who wrote and not the seat's next one.

use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use crate::http::{Api, checks};
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// An agent who has or had a seat.
#[derive(Serialize, ToSchema)]
pub(in crate::http) struct Tenure {
    pub name: String,
    /// When they were removed, in milliseconds since the Unix epoch; null for the present agent.
    pub until_ms: Option<u64>,
}

/// The agents of one seat.
#[derive(Serialize, ToSchema)]
struct TenureList {
    /// The earliest first. Former agents are left out while there is no history to read.
    tenures: Vec<Tenure>,
}

pub(super) fn operations() -> Vec<Op> {
    vec![
        get("/v1/tenants/{tenant}/agents/{agent}/tenures", list)
            .named("agents", "listTenures", "List the agents who have had a seat")
            .lists("tenures")
            .says("A transcript item belongs to the first of them whose `until_ms` is null or not before the item.")
            .needs(Permission::ReadFloor)
            .answers::<TenureList>(200, "The agents.")
            .problems(&["unknown-parameter"]),
    ]
}

async fn list(Path((tenant, agent)): Path<(String, String)>, asked: Asked) -> Result<Json<TenureList>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let seat = SeatId(checks::id("agent", &agent)?);
    let present = asked.api.node(tenant).query(tenant, move |machine| machine.agent_name(seat).map(str::to_owned));
    let present = present.await.map_err(|error| Problem::of_port(&error))?.map(|name| Tenure { name, until_ms: None });
    let former = asked.api.former_agents(tenant, vec![seat]).await?.into_iter().map(|(_, tenure)| tenure);
    Ok(Json(TenureList { tenures: former.chain(present).collect() }))
}

impl Api {
    /// The agents who were removed from these seats, the earliest first; none if the history cannot be read.
    pub(in crate::http) async fn former_agents(
        &self,
        tenant: TenantId,
        mut seats: Vec<SeatId>,
    ) -> Result<Vec<(SeatId, Tenure)>, Problem> {
        let reused = self.node(tenant).query(tenant, move |machine| {
            seats.retain(|seat| machine.seat_access(*seat).removals > 0);
            seats
        });
        let seats = reused.await.map_err(|error| Problem::of_port(&error))?;
        if seats.is_empty() {
            return Ok(Vec::new());
        }
        let former = self.read_history(tenant, move |history| history.former_agents(tenant, &seats)).await.unwrap_or_default();
        Ok(former.into_iter().map(|(seat, name, until)| (seat, Tenure { name, until_ms: Some(until.0) })).collect())
    }
}
