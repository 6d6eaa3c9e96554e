//! Measures each tenant's recent load, and proposes moves that even out the shards. Nothing moves by itself.

use super::messages::Question;
use super::requests::silent;
use super::{Moves, is_under_way};
use futures_util::future::join_all;
use tidegate_history::contacts_begun_since;
use tidegate_http::Problem;
use tidegate_model::{ShardId, TenantId, Timestamp};
use tidegate_router::http::moves::{PlannedMove, RebalancePlan, ShardLoad};

/// The time over which load is measured.
const WINDOW_MS: u64 = 600_000;
const PLANNED_MAX: usize = 64;
/// A shard gives a tenant away only to one that has less than this share of its load.
const EVEN_PERCENT: u64 = 80;

/// A shard with its region, and each tenant's contacts an hour.
struct Carried {
    id: ShardId,
    region: Option<String>,
    tenants: Vec<(TenantId, u64)>,
}

impl Moves {
    /// Contacts an hour of this shard's tenants. They are counted in the history, which a move or a restart does not interrupt.
    pub(super) async fn recent_loads(&self) -> Option<Vec<(TenantId, u64)>> {
        self.cells.is_ready().then_some(())?;
        let mut windows = Vec::new();
        for node in self.cells.all() {
            let since = Timestamp(node.cell().real_time().0.saturating_sub(WINDOW_MS));
            windows.extend(node.residents().into_iter().map(|tenant| (tenant, since)));
        }
        let (history, now) = (self.history.clone(), self.cells.first().cell().log_time());
        let count = move || -> Option<Vec<(TenantId, u64)>> {
            // An overloaded shard is a little behind. Far behind, it would pass for a quiet one.
            (history.catch_up() || history.lag(now).1.0 < WINDOW_MS / 10).then_some(())?;
            let load =
                |(tenant, since)| Some((tenant, contacts_begun_since(&history, tenant, since).ok()? * (3_600_000 / WINDOW_MS)));
            windows.into_iter().map(load).collect()
        };
        tokio::task::spawn_blocking(count).await.ok()?
    }

    pub(super) async fn plan(&self) -> Result<RebalancePlan, Problem> {
        let (listed, question) = (self.shards.list(), Question::Loads);
        let asked: Vec<_> = listed.iter().map(|shard| self.ask::<Vec<(TenantId, u64)>>(shard.id, &question)).collect();
        let (answers, mut shards) = (join_all(asked).await, Vec::new());
        for (shard, tenants) in listed.into_iter().zip(answers) {
            shards.push(Carried { id: shard.id, region: shard.region, tenants: tenants.ok_or_else(|| silent(shard.id))? });
        }
        Ok(plan(shards, |tenant| !is_under_way(&self.shards.locate(tenant))))
    }
}

/// Takes, again and again, the move that lowers the higher of two shards' loads most. A tenant moves once, and stays in its region.
fn plan(mut shards: Vec<Carried>, can_move: impl Fn(TenantId) -> bool) -> RebalancePlan {
    let before: Vec<u64> = shards.iter().map(|shard| shard.tenants.iter().map(|(_, load)| load).sum()).collect();
    shards.iter_mut().for_each(|shard| shard.tenants.retain(|(tenant, _)| can_move(*tenant)));
    let (mut loads, mut moves) = (before.clone(), Vec::new());
    while moves.len() < PLANNED_MAX {
        let best_from = |from: usize| {
            let to = (0..shards.len()).filter(|to| shards[*to].region == shards[from].region).min_by_key(|to| loads[*to])?;
            let gap = (loads[to] * 100 < loads[from] * EVEN_PERCENT).then(|| loads[from] - loads[to])?;
            let gains = shards[from].tenants.iter().map(|(_, load)| gap.saturating_sub(*load).min(*load));
            gains.enumerate().map(|(at, gain)| (gain, from, to, at)).max()
        };
        let Some((1.., from, to, at)) = (0..shards.len()).filter_map(best_from).max() else { break };
        let (tenant, load) = shards[from].tenants.remove(at);
        loads[from] -= load;
        loads[to] += load;
        moves.push(PlannedMove { tenant: tenant.0, from: shards[from].id.0, to: shards[to].id.0, contacts_per_hour: load });
    }
    let load = |(at, shard): (usize, &Carried)| ShardLoad {
        shard: shard.id.0,
        contacts_per_hour: before[at],
        contacts_per_hour_after: loads[at],
    };
    RebalancePlan { shards: shards.iter().enumerate().map(load).collect(), moves }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tenant 21 is the second of shard 2, and is moving already. Gives the moves, and the loads after them.
    fn planned(shards: &[(&str, &[u64])]) -> (Vec<(u32, u32)>, Vec<u64>) {
        let carried = |(id, (region, loads)): (u32, &(&str, &[u64]))| Carried {
            id: ShardId(id),
            region: Some((*region).to_owned()),
            tenants: (10 * id..).map(TenantId).zip(loads.iter().copied()).collect(),
        };
        let plan = plan((1..).zip(shards).map(carried).collect(), |tenant| tenant.0 != 21);
        let after = plan.shards.iter().map(|shard| shard.contacts_per_hour_after).collect();
        (plan.moves.iter().map(|planned| (planned.tenant, planned.to)).collect(), after)
    }

    #[test]
    fn a_new_shard_gets_its_share_in_few_moves() {
        assert_eq!(planned(&[("eu", &[500, 300, 100, 100]), ("eu", &[])]), (vec![(10, 2)], vec![500, 500]));
        assert_eq!(planned(&[("eu", &[10; 9]), ("eu", &[]), ("eu", &[])]).1, [30, 30, 30]);
    }

    #[test]
    fn nothing_moves_without_a_gain_or_out_of_its_region() {
        let cases: [[(&str, &[u64]); 2]; 5] = [
            [("eu", &[900]), ("eu", &[])],
            [("eu", &[0, 0]), ("eu", &[])],
            [("eu", &[95, 5]), ("eu", &[85])],
            [("eu", &[500, 500]), ("us", &[])],
            [("eu", &[]), ("eu", &[0, 500])],
        ];
        for shards in cases {
            assert_eq!(planned(&shards).0, [], "{shards:?}");
        }
    }
}
