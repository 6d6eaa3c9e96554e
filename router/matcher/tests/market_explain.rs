//! What an explanation says would have changed a choice does change it, and one unit less does not.
//!
//! Small markets are drawn, decided, and explained; each change that is named is put into a market built anew, and the deciding
//! code itself is asked again. That the list of candidates agrees with every decision is held by `market_oracle.rs`, whose
//! driver explains each decision that it makes. `TIDEGATE_SEED=n` draws the markets of one seed.

use crate::market_kit::rng::Rng;
use std::collections::BTreeMap;
use tidegate_matcher::market::{
    Bar, Candidate, Change, Exclusions, LaneSpec, Market, MarketLimits, Rule, SeatSlot, Skill, TicketSlot, TicketSpec, Tier,
};
use tidegate_model::policy::{ONE_Q16, Selection};
use tidegate_model::{ContactId, Level, Millis, QueueName, SeatId, SkillName, Timestamp};

const NOW: Timestamp = Timestamp(100_000);
const SEATS: u64 = 6;
const CONTACTS: u64 = 6;

/// A seat, in the order in which they became idle.
#[derive(Clone, Debug)]
struct Seat {
    id: SeatId,
    since: u64,
    skills: BTreeMap<u64, u8>,
    cost_ms: i64,
    units: u16,
    open: bool,
    excluded: bool,
}

#[derive(Clone, Debug)]
struct Contact {
    id: ContactId,
    lane: usize,
    arrived: u64,
}

#[derive(Clone, Debug)]
struct World {
    rule: Rule,
    lanes: Vec<LaneSpec>,
    seats: Vec<Seat>,
    contacts: Vec<Contact>,
}

fn draw(rng: &mut Rng) -> World {
    let selections = [Selection::LongestIdle, Selection::BestSkilled, Selection::LeastSkilled, Selection::LeastLoaded];
    let rule = Rule {
        selection: *rng.pick(&selections).expect("four"),
        idle_slope_q16: [0, 65, 7_001, ONE_Q16][rng.below(4) as usize],
        level_weight_ms: [0, 5_000][rng.below(2) as usize],
        affinity_ms: 0,
        share_weight_ms: [0, 3_000][rng.below(2) as usize],
    };
    let requires = |rng: &mut Rng| {
        let skill = |skill| Skill { skill: SkillName(skill), level: Level(3) };
        (1..=rng.below(3)).map(skill).collect::<Vec<_>>()
    };
    let lanes = (0..3)
        .map(|queue| LaneSpec {
            queue_weight_ms: rng.below(3) as i64 * 7_500,
            slope_q16: [ONE_Q16, 3 * ONE_Q16 + 17][rng.below(2) as usize],
            tier: if rng.chance(15) { Tier::Overdue } else { Tier::Normal },
            ..LaneSpec::new(QueueName(queue + 1), requires(rng))
        })
        .collect();
    let mut since: Vec<u64> = (0..SEATS).map(|_| 50_000 + rng.below(12) * 4_000).collect();
    since.sort_unstable();
    let seat = |(n, since): (usize, u64)| Seat {
        id: SeatId(n as u64 + 1),
        since,
        skills: {
            let mut skills = BTreeMap::new();
            for skill in 1..=2 {
                if rng.chance(85) {
                    skills.insert(skill, 1 + rng.below(8) as u8);
                }
            }
            skills
        },
        cost_ms: [0, 0, 2_000][rng.below(3) as usize],
        units: 1 + rng.below(3) as u16,
        open: rng.chance(85),
        excluded: rng.chance(15),
    };
    let seats = since.into_iter().enumerate().map(seat).collect();
    let contact = |n| Contact { id: ContactId(n), lane: rng.below(3) as usize, arrived: 60_000 + rng.below(12) * 3_000 };
    World { rule, lanes, seats, contacts: (1..=CONTACTS).map(contact).collect() }
}

impl World {
    /// The market of this world; seats become idle in order of time, equal ones in the order of the list.
    fn market(&self) -> (Market, BTreeMap<ContactId, TicketSlot>, BTreeMap<SeatId, SeatSlot>) {
        let mut market = Market::new(MarketLimits { tickets: 16, seats: 16, lanes: 8, classes: 16 });
        market.set_rule(self.rule);
        let skills = |seat: &Seat| -> Vec<Skill> {
            seat.skills.iter().map(|(skill, level)| Skill { skill: SkillName(*skill), level: Level(*level) }).collect()
        };
        let slots: BTreeMap<SeatId, SeatSlot> =
            self.seats.iter().map(|s| (s.id, market.seat_insert(s.id, &skills(s), s.units, s.cost_ms))).collect();
        let mut order: Vec<&Seat> = self.seats.iter().collect();
        order.sort_by_key(|seat| seat.since);
        for seat in order {
            market.seat_open(slots[&seat.id], Timestamp(seat.since));
            if !seat.open {
                market.seat_shut(slots[&seat.id]);
            }
        }
        let mut excluded = Exclusions::NONE;
        self.seats.iter().filter(|seat| seat.excluded).for_each(|seat| assert!(excluded.push(seat.id)));
        let tickets = self.contacts.iter().map(|contact| {
            let lane = market.lane(&self.lanes[contact.lane]).expect("a lane");
            let ticket = market.ticket_insert(TicketSpec {
                contact: contact.id,
                lane,
                arrived: Timestamp(contact.arrived),
                head_start: Millis(0),
                excluded,
                reserved: None,
            });
            (contact.id, ticket)
        });
        let tickets = tickets.collect();
        (market, tickets, slots)
    }

    fn seat_for(&self, contact: ContactId) -> Option<SeatId> {
        let (market, tickets, _) = self.market();
        market.select_agent(tickets[&contact], NOW).choice.map(|choice| choice.seat_id)
    }

    fn contact_for(&self, seat: SeatId) -> Option<ContactId> {
        let (market, _, seats) = self.market();
        market.select_contact(seats[&seat], NOW).choice.map(|choice| choice.contact)
    }

    /// This world with one seat changed, and with one unit less of the change where it has units.
    fn changed(&self, id: SeatId, change: Change) -> (Self, Option<Self>) {
        let with = |f: &dyn Fn(&mut Seat)| {
            let mut world = self.clone();
            world.seats.iter_mut().filter(|seat| seat.id == id).for_each(f);
            world
        };
        match change {
            Change::IdleLonger(by) => (with(&|s| s.since -= by.0), Some(with(&|s| s.since -= by.0 - 1))),
            Change::CostLower(by) => (with(&|s| s.cost_ms -= by.0 as i64), Some(with(&|s| s.cost_ms -= by.0 as i64 - 1))),
            Change::MoreFree(by) => (with(&|s| s.units += by), Some(with(&|s| s.units += by - 1))),
            Change::Level(skill, level) => (with(&|s| _ = s.skills.insert(skill.0, level.0)), None),
            Change::Open => (with(&|s| (s.open, s.since) = (true, NOW.0)), None),
            Change::Allowed => (with(&|s| s.excluded = false), None),
            other => panic!("{other:?} is no change of a seat"),
        }
    }
}

fn seeds() -> std::ops::Range<u64> {
    let only = std::env::var("TIDEGATE_SEED").ok().map(|s| s.parse::<u64>().expect("TIDEGATE_SEED is a number"));
    let nightly = std::env::var_os("TIDEGATE_NIGHTLY").is_some_and(|v| v == "1");
    only.map_or(0..if nightly { 100_000 } else { 4_000 }, |seed| seed..seed + 1)
}

#[test]
fn a_change_that_is_named_gives_the_contact_to_the_seat_and_less_of_it_does_not() {
    let mut seen = BTreeMap::<&str, u32>::new();
    for seed in seeds() {
        let world = draw(&mut Rng(seed));
        let (market, tickets, seats) = world.market();
        let contact = ContactId(1);
        let Some(winner) = market.seats_for(tickets[&contact], NOW, 1).first.first().copied() else { continue };
        for (id, slot) in seats.iter().filter(|(_, slot)| **slot != winner.seat) {
            for change in market.seat_changes(&winner, *slot, NOW) {
                let (enough, less) = world.changed(*id, change);
                assert_eq!(enough.seat_for(contact), Some(*id), "TIDEGATE_SEED={seed}: {change:?} of {id}\n{world:#?}");
                let least = less.is_none_or(|less| less.seat_for(contact) != Some(*id));
                assert!(least, "TIDEGATE_SEED={seed}: less than {change:?} of {id} does it\n{world:#?}");
                let kind = match change {
                    Change::IdleLonger(_) => "idle",
                    Change::CostLower(_) => "cost",
                    Change::MoreFree(_) => "free",
                    Change::Level(..) => "level",
                    Change::Open => "open",
                    _ => "allowed",
                };
                *seen.entry(kind).or_default() += 1;
            }
        }
    }
    println!("{seen:?}");
    assert!(seeds().count() == 1 || seen.len() == 6, "the markets did not reach every change: {seen:?}");
}

#[test]
fn a_contact_that_had_waited_so_much_longer_would_have_been_taken() {
    let mut changes = 0;
    for seed in seeds() {
        let world = draw(&mut Rng(seed));
        let (market, tickets, seats) = world.market();
        for (seat, slot) in &seats {
            let Some(winner) = market.tickets_for(*slot, NOW, 1).first.first().copied() else { continue };
            for (contact, ticket) in tickets.iter().filter(|(_, ticket)| **ticket != winner.ticket) {
                let found = market.ticket_changes(&winner, *ticket, NOW);
                let Some(Change::WaitedLonger(by)) = found.first() else { continue };
                let with = |by: u64| {
                    let mut world = world.clone();
                    world.contacts.iter_mut().filter(|other| other.id == *contact).for_each(|other| other.arrived -= by);
                    world.contact_for(*seat)
                };
                assert_eq!(with(by.0), Some(*contact), "TIDEGATE_SEED={seed}: {by:?}\n{world:#?}");
                assert_ne!(with(by.0 - 1), Some(*contact), "TIDEGATE_SEED={seed}: less than {by:?}\n{world:#?}");
                changes += 1;
            }
        }
    }
    assert!(changes > 0 || seeds().count() == 1);
}

/// Every reason by its name, and a candidate has none.
#[test]
fn what_keeps_a_pair_apart_is_named() {
    let mut market = Market::new(MarketLimits { tickets: 4, seats: 8, lanes: 2, classes: 8 });
    let english = Skill { skill: SkillName(1), level: Level(4) };
    let lane = market.lane(&LaneSpec { weight: 2, ..LaneSpec::new(QueueName(1), vec![english]) }).expect("a lane");
    let mut seat = |id, level, units| {
        let skills = [Skill { skill: SkillName(1), level: Level(level) }];
        let slot = market.seat_insert(SeatId(id), &skills[..usize::from(level > 0)], units, 0);
        market.seat_open(slot, Timestamp(id));
        slot
    };
    let [able, low, none, small, shut, refused] =
        [(1, 4, 2), (2, 3, 2), (3, 0, 2), (4, 9, 1), (5, 9, 9), (6, 9, 9)].map(|(id, l, u)| seat(id, l, u));
    market.seat_shut(shut);
    let mut excluded = Exclusions::NONE;
    excluded.push(SeatId(6));
    let (arrived, head_start) = (Timestamp(7), Millis(0));
    let ticket = market.ticket_insert(TicketSpec { contact: ContactId(1), lane, arrived, head_start, excluded, reserved: None });
    let level = |has| Bar::Level { skill: SkillName(1), has: Level(has), needs: Level(4) };
    assert_eq!(market.bars(ticket, able), []);
    assert_eq!(market.bars(ticket, low), [level(3)]);
    assert_eq!(market.bars(ticket, none), [level(0)]);
    assert_eq!(market.bars(ticket, small), [Bar::Full { free: 1, needs: 2 }]);
    assert_eq!(market.bars(ticket, shut), [Bar::Shut]);
    assert_eq!(market.bars(ticket, refused), [Bar::Excluded]);
    market.ticket_move(ticket, lane, Some(able));
    assert_eq!(market.bars(ticket, able), []);
    assert_eq!(market.bars(ticket, low), [Bar::Reserved(SeatId(1)), level(3)]);
    let names = |field: Vec<Candidate>| field.iter().map(|c| c.seat).collect::<Vec<_>>();
    assert_eq!(names(market.seats_for(ticket, Timestamp(9), 8).first), [able]);
    market.ticket_hold(ticket);
    assert_eq!(market.bars(ticket, able), [Bar::Held]);
}
