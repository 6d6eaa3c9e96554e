//! Gives up the tenants that a restored shard has brought back, although they had moved on.
//!
//! The restored cell has usually stopped such a tenant with its first entries; one that it learns of later is stopped here. The copy is
//! removed only once the present shard confirms that it has a later state, and then as a move's leftovers are.

use super::Moves;
use super::messages::Question;
use crate::shards::{Change, Entry, State};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{CellId, TenantId};

const LOOK_EVERY: Duration = Duration::from_secs(1);

pub(super) async fn run(moves: Arc<Moves>) {
    loop {
        for (tenant, entry) in moves.shards.tenants() {
            let is_settled_elsewhere = entry.shard != moves.own && entry.state == State::Active && entry.leftover.is_none();
            if is_settled_elsewhere && moves.has_tenant(tenant) && moves.residence(tenant).is_led_here() {
                let _or_at_the_next_look = give_up(&moves, tenant, &entry).await;
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

async fn give_up(moves: &Moves, tenant: TenantId, entry: &Entry) -> Option<()> {
    let residence = moves.residence(tenant);
    let own = residence.moves();
    // The row may be old. A shard that knows of more moves has had the tenant since.
    let theirs: u32 = moves.ask(entry.shard, &Question::Moves(tenant)).await?;
    if theirs <= own {
        return None;
    }
    if residence.export().is_none() {
        residence.try_export(own, entry.shard.global_cell(CellId(1))).await;
        return None;
    }
    let home = moves.home(tenant).cluster()?.cell();
    moves.shards.change(tenant, Change::AddLeftover { shard: moves.own, home }).await.ok()?;
    tracing::warn!(
        tenant = tenant.0,
        shard = entry.shard.0,
        "a restored tenant has since moved to another shard; its copy here is removed"
    );
    Some(())
}
