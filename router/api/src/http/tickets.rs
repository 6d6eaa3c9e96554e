//! GET the orders of a tenant (工单): what was promised to customers beyond their contacts, the earliest deadline first.
//!
//! An order is made by a seat's command and worked on like any contact; here is only the list. It refuses to know deadlines' rules.

use super::names::Names;
use super::paging::{CURSOR, invalid_cursor};
use super::request::Asked;
use super::summaries;
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use tidegate_core::Tenant;
use tidegate_core::tenant::{OrderStage, OrderView};
use tidegate_http::Problem;
use utoipa::ToSchema;

/// Most rows of an answer.
pub(super) const ROWS_MAX: u64 = 1_000;

/// Status of a ticket.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum Stage {
    /// On schedule.
    OnTime,
    /// Close to its deadline.
    Warned,
    /// Past its deadline.
    Late,
    /// Done; waiting for the customer to confirm that it is solved.
    Asked,
    /// Reopened because the customer says that it is not solved.
    Reopened,
}

/// A ticket.
#[derive(Serialize, ToSchema)]
struct Order {
    /// The ticket's own conversation, whose transcript holds its notes: 32 hexadecimal digits.
    conversation: String,
    /// The customer's conversation.
    from: String,
    /// The ticket's newest contact, as a decimal string.
    contact: String,
    /// The ticket type, as defined in the policy.
    kind: Option<String>,
    /// The deadline, as log time in milliseconds.
    due_ms: u64,
    stage: Stage,
    queue: Option<String>,
    /// The assigned seat, as a decimal string; null while unassigned.
    seat: Option<String>,
    /// With `names`: the customer's name, or else their address or number.
    #[serde(skip_serializing_if = "Option::is_none")]
    customer_name: Option<String>,
}

/// A tenant's tickets.
#[derive(Serialize, ToSchema)]
pub(super) struct Orders {
    /// Total number of tickets.
    total: usize,
    /// Earliest deadline first.
    orders: Vec<Order>,
    /// Pass as `cursor` to get the next page; null at the end.
    next_cursor: Option<String>,
}

/// GET the orders.
pub(super) async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<Orders>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["cursor", "limit", "names"])?;
    let max = query.integer("limit", 1..=ROWS_MAX, 100)? as usize;
    let after = query.value(CURSOR).map(|text| position_of(text).ok_or_else(|| invalid_cursor(CURSOR))).transpose()?;
    let with_names = query.switch("names")? && asked.api.shows_attributes(&asked.headers);
    let names = Names::read(&asked.api, tenant).await?;
    let found = asked.api.node(tenant).query(tenant, Tenant::orders).await;
    let mut found = found.map_err(|error| Problem::of_port(&error))?;
    let total = found.len();
    found.retain(|order| Some(position(order)) > after);
    found.sort_by_key(position);
    let next_cursor = (found.len() > max).then(|| position(&found[max - 1])).map(|(due_ms, contact)| format!("{due_ms}-{contact}"));
    found.truncate(max);
    let wanted: Vec<_> = found.iter().filter(|_| with_names).map(|order| order.from).collect();
    let named = summaries::read(&asked.api, tenant, wanted).await;
    let name = |order: &OrderView| named.get(&order.from)?.customer_name.clone();
    Ok(Json(Orders { total, orders: found.iter().map(|order| row(order, &names, name(order))).collect(), next_cursor }))
}

/// Its place in the list.
fn position(order: &OrderView) -> (u64, u64) {
    (order.due.0, order.contact.0)
}

fn position_of(cursor: &str) -> Option<(u64, u64)> {
    let (due_ms, contact) = cursor.split_once('-')?;
    let number = |text: &str| text.parse().ok().filter(|_| !text.starts_with('+'));
    number(due_ms).zip(number(contact))
}

fn row(order: &OrderView, names: &Names, customer_name: Option<String>) -> Order {
    Order {
        customer_name,
        conversation: format!("{:032x}", order.conversation.0),
        from: format!("{:032x}", order.from.0),
        contact: order.contact.0.to_string(),
        kind: names.text(order.kind.0),
        due_ms: order.due.0,
        stage: match order.stage {
            OrderStage::OnTime => Stage::OnTime,
            OrderStage::Warned => Stage::Warned,
            OrderStage::Late { .. } => Stage::Late,
            OrderStage::Asked { .. } => Stage::Asked,
            OrderStage::Reopened { .. } => Stage::Reopened,
        },
        queue: names.text(order.queue.0),
        seat: (!order.seat.is_none()).then(|| order.seat.0.to_string()),
    }
}
