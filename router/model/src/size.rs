//! The sizes of tenants that the configuration and the API name.

use crate::limits::Limits;
use crate::output::LimitKind;

/// Limits for a tenant with millions of open conversations.
pub const HUGE: Limits = Limits {
    conversations: 1 << 23,
    tickets: 1 << 22,
    seats: 1 << 18,
    lanes: 1 << 13,
    classes: 1 << 17,
    engagements: 1 << 22,
    effects: 1 << 20,
    customers: 1 << 22,
    dedup_events: 1 << 24,
    pending_inputs: 1 << 18,
    fuel: Limits::LARGE.fuel,
};

/// Every size by name, smallest first.
pub const SIZES: [(&str, Limits); 3] = [("small", Limits::SMALL), ("large", Limits::LARGE), ("huge", HUGE)];

/// The name of the largest size whose conversations fit these limits, or of the smallest.
pub fn name(limits: &Limits) -> &'static str {
    SIZES.iter().rfind(|(_, size)| size.conversations <= limits.conversations).map_or(SIZES[0].0, |(name, _)| name)
}

/// `current`, with every table at least as large as in `wanted`. Fuel is no table, and stays.
pub fn grown(current: &Limits, wanted: &Limits) -> Limits {
    Limits {
        conversations: current.conversations.max(wanted.conversations),
        tickets: current.tickets.max(wanted.tickets),
        seats: current.seats.max(wanted.seats),
        lanes: current.lanes.max(wanted.lanes),
        classes: current.classes.max(wanted.classes),
        engagements: current.engagements.max(wanted.engagements),
        effects: current.effects.max(wanted.effects),
        customers: current.customers.max(wanted.customers),
        dedup_events: current.dedup_events.max(wanted.dedup_events),
        pending_inputs: current.pending_inputs.max(wanted.pending_inputs),
        fuel: current.fuel,
    }
}

/// `current`, with the tables behind a full one doubled. `None` if they are as large as in [`HUGE`], or the limit is no table.
pub fn doubled(current: &Limits, full: LimitKind) -> Option<Limits> {
    let mut next = *current;
    let double = |size: &mut u32, most: u32| *size = size.saturating_mul(2).min(most).max(*size);
    match full {
        LimitKind::Conversations => {
            double(&mut next.conversations, HUGE.conversations);
            double(&mut next.customers, HUGE.customers);
            double(&mut next.dedup_events, HUGE.dedup_events);
        }
        LimitKind::Tickets => double(&mut next.tickets, HUGE.tickets),
        LimitKind::Lanes => double(&mut next.lanes, HUGE.lanes),
        LimitKind::Seats | LimitKind::Classes => {
            double(&mut next.seats, HUGE.seats);
            double(&mut next.classes, HUGE.classes);
        }
        LimitKind::Engagements | LimitKind::Effects => {
            double(&mut next.engagements, HUGE.engagements);
            double(&mut next.effects, HUGE.effects);
        }
        _ => {}
    }
    (next != *current).then_some(next)
}
