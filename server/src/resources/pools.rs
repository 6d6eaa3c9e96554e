//! The roster's rows of an AI agent with several seats that was made over the API: they come with it, and go when it shrinks.

use super::Resources;
use super::stored::{Numbers, Place, Retired, Stored};
use super::write::pointer;
use serde_json::Value;
use tidegate_ai_agents::AiConfig;
use tidegate_core::Tenant;
use tidegate_core::tenant::AccessChange;
use tidegate_http::Problem;
use tidegate_model::{SeatId, TenantId, pool};
use tidegate_router::http::AccessError;

/// The seats that an AI agent's settings ask for.
pub(super) fn seat_count(settings: &Value) -> u32 {
    settings["seats"].as_u64().map_or(1, |count| count.try_into().unwrap_or(u32::MAX))
}

impl Numbers {
    /// The first seat of the pool that has or had `seat`; otherwise `seat` itself.
    pub(super) fn first_seat(&self, seat: SeatId) -> SeatId {
        let first = SeatId(seat.0 % pool::STEP);
        if self.pools.get(&first.0).is_some_and(|count| pool::has(first, *count, seat)) { first } else { seat }
    }
}

impl Resources {
    /// Checks that the roster can take all seats of `ai`, which `next` describes, and notes those that it gives up.
    pub(super) async fn resize_pool(&self, ai: &AiConfig, next: &Stored, numbers: &mut Numbers) -> Result<(), Problem> {
        let before = self.catalogue.documents.get::<Stored>(ai.tenant, &next.key()).map_or(1, |old| seat_count(&old.settings));
        if ai.seats.max(before) == 1 {
            return Ok(());
        }
        let (first, name, seats) = (ai.seat, ai.profile.name.clone(), ai.seats().collect::<Vec<_>>());
        let read = move |machine: &Tenant| {
            let is_foreign = |seat: &&SeatId| machine.agent_name(**seat).is_some_and(|own| own != name || !machine.is_ai(**seat));
            let missing = seats.iter().filter(|seat| machine.agent_name(**seat).is_none()).count() as u64;
            let fits = machine.pressure().iter().all(|(table, used, limit)| *table != "seats" || used + missing <= *limit);
            (seats.iter().skip(before as usize).find(is_foreign).copied(), fits, machine.seat_access(first).removals)
        };
        let (foreign, fits, removals) = self.query(ai.tenant, read).await?;
        if let Some(seat) = foreign {
            let detail = format!("the pool needs the seat {}, which another agent has", seat.0);
            return Err(Problem::of("already-taken", detail).at(pointer("seats")));
        }
        if !fits {
            let detail = "the tenant's roster has no room for so many seats; give the tenant a larger size";
            return Err(Problem::of("limit-reached", detail).at(pointer("seats")));
        }
        let most = numbers.pools.entry(first.0).or_default();
        *most = ai.seats.max(*most);
        if ai.seats < before {
            numbers.retired.push(Retired { place: Place::Seat(first.0, removals), at_ms: self.catalogue.documents.now_ms() });
        }
        Ok(())
    }

    /// Removes the further seats that the pool at `first` no longer has. Returns whether all are gone.
    pub(super) async fn clear_pool(&self, tenant: TenantId, first: SeatId, may_wait: bool) -> bool {
        let Some(most) =
            self.catalogue.documents.get::<Numbers>(tenant, "").and_then(|numbers| numbers.pools.get(&first.0).copied())
        else {
            return true;
        };
        let entries = self.catalogue.entries(tenant);
        let named =
            entries.iter().filter_map(|entry| Some((SeatId(entry.settings["seat"].as_u64()?), seat_count(&entry.settings))));
        let named: Vec<_> = named.collect();
        let is_named = |seat: &SeatId| named.iter().any(|(first, count)| pool::has(*first, *count, *seat));
        let spare: Vec<_> = pool::seats(first, most).skip(1).filter(|seat| !is_named(seat)).collect();
        let read = move |machine: &Tenant| {
            let spare = spare.into_iter().filter(|seat| machine.is_ai(*seat));
            let spare: Vec<_> = spare.map(|seat| (seat, machine.seat_access(seat).removals)).collect();
            let is_spare = |seat: SeatId| spare.binary_search_by_key(&seat, |(seat, _)| *seat).is_ok();
            let is_busy = machine.seats().iter().any(|one| one.used > 0 && is_spare(one.seat));
            (spare, is_busy)
        };
        let spare = match self.query(tenant, read).await {
            Ok((spare, is_busy)) if !(is_busy && may_wait) => spare,
            _ => return false,
        };
        for (seat, removals) in spare {
            let removed = self.api.change_access(tenant, seat, removals, AccessChange::Remove).await;
            if !matches!(removed, Ok(()) | Err(AccessError::UnknownAgent)) {
                return false;
            }
        }
        true
    }
}
