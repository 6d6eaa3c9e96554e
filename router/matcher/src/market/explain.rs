//! Why a decision went as it did: every candidate with its terms, what bars the others, and what would have changed the choice.
//!
//! A search compares heads of lines; here everybody is looked at, on the state as it was before the choice was carried out.
//! There is no second score: terms are those of `select`, eligibility is the rows that a search reads. So the first two of a
//! [`Field`] are the winner and the runner-up of the search, and a test holds both together over random lives. For whoever
//! explains; the deciding thread never calls it.

use super::seats::Class;
use super::tickets::Stands;
use super::{COST_MAX_MS, Clause, Market, SeatSlot, Skill, TicketSlot, WALK_MAX, canonical, signed_ms};
use alloc::vec::Vec;
use core::cmp::Reverse;
use tidegate_model::policy::{Selection, WAIT_CAP_MS};
use tidegate_model::record::Terms;
use tidegate_model::{Level, Millis, SeatId, SkillName, Timestamp};

const CAP_MS: i64 = WAIT_CAP_MS as i64;

/// What keeps a contact and a seat apart; each is enough by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Bar {
    /// The contact does not wait: an offer of it is out.
    Held,
    /// It waits for another seat alone.
    Reserved(SeatId),
    /// The seat takes no contacts.
    Shut,
    /// The seat has the skill at too low a level, or (0) not at all.
    Level {
        /// The skill.
        skill: SkillName,
        /// The seat's level.
        has: Level,
        /// The lowest that would do.
        needs: Level,
    },
    /// It has a skill that rules it out, at this level or above.
    RuledOut {
        /// The skill.
        skill: SkillName,
        /// The level from which on it counts.
        from: Level,
    },
    /// Its skills are not what the lane asks for, though no single one is to blame.
    Unfit,
    /// The last idle seats of its kind are kept for others.
    KeptBack,
    /// The contact takes more units than are free.
    Full {
        /// Free units.
        free: u16,
        /// Units that it takes.
        needs: u16,
    },
    /// The contact excludes the seat: declined, missed, handed on.
    Excluded,
    /// The contact waits for preferred agents with a higher score.
    NotPreferred,
}

/// The least change to one seat or contact, everything else as it was, with which it would have been chosen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Change {
    /// The seat idle for so much longer.
    IdleLonger(Millis),
    /// The seat's cost lower by so much.
    CostLower(Millis),
    /// The seat with this level of the skill.
    Level(SkillName, Level),
    /// So many more units of the seat free.
    MoreFree(u16),
    /// The seat open.
    Open,
    /// The pair not excluded.
    Allowed,
    /// The contact waiting for so much longer.
    WaitedLonger(Millis),
}

type Precedence = (usize, Reverse<Option<u8>>);

/// A pair that could meet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// The contact's ticket.
    pub ticket: TicketSlot,
    /// The seat.
    pub seat: SeatSlot,
    /// Every term of the score.
    pub terms: Terms,
    /// Among equal scores the lower one wins: idle place or draw, or virtual arrival and contact.
    rank: (i64, u64),
    /// Goes before the score, the lower one first: the route, then the score as a preferred agent.
    precedence: Precedence,
}

impl Candidate {
    pub(super) fn order(&self) -> (Precedence, Reverse<i64>, (i64, u64)) {
        (self.precedence, Reverse(self.terms.score()), self.rank)
    }
}

/// Everybody who could be chosen.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Field {
    /// The best ones, the winner first.
    pub first: Vec<Candidate>,
    /// How many there are in all.
    pub count: u32,
}

impl Field {
    fn of(mut all: Vec<Candidate>, count: u32, most: usize) -> Self {
        all.sort_unstable_by_key(Candidate::order);
        all.truncate(most);
        Self { first: all, count }
    }
}

impl Market {
    /// What keeps the two apart; nothing for a pair that could meet. O(skills).
    pub fn bars(&self, t: TicketSlot, s: SeatSlot) -> Vec<Bar> {
        let (ticket, seat) = (self.live_ticket(t), self.live_seat(s));
        let mut bars = Vec::new();
        let (audience, has_route) = (self.ticket_audience(t), self.routes_for(t, s).next().is_some());
        if !has_route && self.reserved_seat(ticket).is_none() && audience.score(seat.id()) < audience.min_score {
            bars.push(Bar::NotPreferred);
        }
        if ticket.stands == Stands::Held && (audience.offered.is_empty() || audience.offered.contains(&seat.id())) {
            bars.push(Bar::Held);
        }
        if let Some(own) = self.reserved_seat(ticket).filter(|own| *own != s) {
            bars.push(Bar::Reserved(self.seats[own.0 as usize].id()));
        }
        if !seat.open {
            bars.push(Bar::Shut);
        }
        let lane = usize::from(ticket.lane.0);
        if !has_route && !self.may_serve(seat.class, u32::from(ticket.lane.0)) {
            let before = bars.len();
            let skills = &self.classes[seat.class as usize].skills;
            // Of several alternatives the one that is nearest.
            let wrong = |clause: &Clause| {
                let has = |r: &Skill| skills.iter().find(|s| s.skill == r.skill).map_or(Level(0), |s| s.level);
                let low = clause.has().iter().filter(|r| has(r) < r.level || skills.iter().all(|s| s.skill != r.skill));
                let low = low.map(|r| Bar::Level { skill: r.skill, has: has(r), needs: r.level });
                let out = clause.lacks().iter().filter(|r| skills.iter().any(|s| s.skill == r.skill && s.level >= r.level));
                low.chain(out.map(|r| Bar::RuledOut { skill: r.skill, from: r.level })).collect::<Vec<_>>()
            };
            let clauses = self.lane_specs[lane].spec.requires.clauses();
            bars.extend(clauses.iter().map(wrong).min_by_key(Vec::len).unwrap_or_default());
            if bars.len() == before {
                bars.push(Bar::Unfit);
            }
        }
        if !has_route && self.reserved_seat(ticket).is_none() && self.is_kept_back(lane, seat.class) {
            bars.push(Bar::KeptBack);
        }
        let needs = self.lane_heads[lane].weight;
        if seat.free() < needs {
            bars.push(Bar::Full { free: seat.free(), needs });
        }
        if self.ticket_excludes(t, seat.id()) {
            bars.push(Bar::Excluded);
        }
        bars
    }

    /// The seats that a waiting ticket could be given to, at most `most` of them by name. O(seats).
    pub fn seats_for(&self, t: TicketSlot, now: Timestamp, most: usize) -> Field {
        let slots = (0..self.seats.len() as u32).filter(|s| self.seats[*s as usize].live).map(SeatSlot);
        let all: Vec<Candidate> = slots.filter(|s| self.bars(t, *s).is_empty()).map(|s| self.by_seat(t, s, now)).collect();
        let count = all.len() as u32;
        Field::of(all, count, most)
    }

    /// The tickets that a seat could be given, at most `most` of them by name. O(tickets in lanes that it may serve).
    pub fn tickets_for(&self, s: SeatSlot, now: Timestamp, most: usize) -> Field {
        let seat = self.live_seat(s);
        let (id, free) = (seat.id(), seat.free());
        let (mut all, mut count) = (Vec::new(), 0);
        if !seat.open || free == 0 {
            return Field::default();
        }
        let serves = |lane: u16| self.may_serve(seat.class, u32::from(lane)) && self.lane_heads[usize::from(lane)].weight <= free;
        // A list is in order of rank, and what goes for one of its tickets goes for all: the first ones are the best.
        let mut reach = |entries: &mut dyn Iterator<Item = u32>, most_walked: u32| {
            let (mut walked, mut taken) = (0, 0);
            for at in entries {
                if walked >= most_walked {
                    break;
                }
                if self.ticket_excludes(TicketSlot(at), id) {
                    walked += 1;
                    continue;
                }
                if self.tickets[at as usize].has_audience {
                    continue;
                }
                count += 1;
                if taken < most {
                    taken += 1;
                    all.push(self.by_ticket(TicketSlot(at), s, now));
                }
            }
        };
        for (_, lane) in self.lanes.iter().enumerate().filter(|(l, _)| serves(*l as u16) && !self.is_kept_back(*l, seat.class)) {
            reach(&mut lane.line.walk(&self.tickets), WALK_MAX);
            reach(&mut lane.exceptions.iter().map(|entry| entry.2), u32::MAX);
        }
        if let Some(own) = self.private.get(&s.0) {
            let mut rest = own.iter().peekable();
            while let Some(lane) = rest.peek().map(|entry| entry.0) {
                let in_lane: Vec<u32> =
                    core::iter::from_fn(|| rest.next_if(|entry| entry.0 == lane)).map(|entry| entry.3).collect();
                if serves(lane.0) {
                    reach(&mut in_lane.into_iter(), WALK_MAX);
                }
            }
        }
        for t in self.audiences.keys().copied().map(TicketSlot).filter(|t| !self.ticket_is_held(*t) && self.bars(*t, s).is_empty())
        {
            count += 1;
            all.push(self.by_ticket(t, s, now));
        }
        Field::of(all, count, most)
    }

    /// The pair as a contact that looks for a seat compares it, whether or not anything bars it.
    pub fn by_seat(&self, t: TicketSlot, s: SeatSlot, now: Timestamp) -> Candidate {
        let audience = self.ticket_audience(t);
        let (route, lane) = self.routes_for(t, s).next().unwrap_or((audience.skipped.len(), self.ticket_lane(t)));
        let (terms, rank) = self.rate_seat(t, lane, s, now);
        Candidate {
            ticket: t,
            seat: s,
            terms,
            rank: (rank, 0),
            precedence: (route, Reverse(audience.score(self.live_seat(s).id()))),
        }
    }

    /// The pair as a seat that looks for a contact compares it, whether or not anything bars it.
    pub fn by_ticket(&self, t: TicketSlot, s: SeatSlot, now: Timestamp) -> Candidate {
        let link = &self.live_ticket(t).link;
        let best = self.routes_for(t, s).map(|(_, lane)| self.terms_by(t, lane, s, now)).max_by_key(|terms| terms.score());
        let terms = best.unwrap_or_else(|| self.terms(t, s, now));
        Candidate { ticket: t, seat: s, terms, rank: (link.key, link.tie), precedence: Precedence::default() }
    }

    /// What would have given the winner's contact to this other seat: each change alone, exact to its unit. Nothing where no
    /// single change would do. O(skills).
    pub fn seat_changes(&self, winner: &Candidate, s: SeatSlot, now: Timestamp) -> Vec<Change> {
        let other = self.by_seat(winner.ticket, s, now);
        // The arithmetic below is that of one lane under the market's rule.
        let has_own_rules =
            self.own_rule(self.ticket_lane(winner.ticket)).is_some() || !self.ticket_audience(winner.ticket).skipped.is_empty();
        if has_own_rules || other.precedence != winner.precedence {
            return Vec::new();
        }
        let wins = |terms: Terms, rank: (i64, u64)| Candidate { terms, rank, ..other }.order() < winner.order();
        let normal = other.terms.overdue == 0;
        // Opened now, it would stand behind all who are idle.
        let rank_if_opened = if self.rule.is_random() { other.rank } else { (i64::MAX, 0) };
        let mut changes = Vec::new();
        match self.bars(winner.ticket, s)[..] {
            [] if other.order() > winner.order() => {
                changes.extend(self.idle_longer(winner, &other, normal));
                let short = winner.terms.score() - other.terms.score();
                let cheaper = |by: i64| wins(Terms { cost: other.terms.cost + (by << 16), ..other.terms }, other.rank);
                let by = if cheaper(short >> 16) { short >> 16 } else { (short >> 16) + 1 };
                let cost_ms = self.classes[self.live_seat(s).class as usize].cost_ms;
                if normal && cost_ms - by >= -COST_MAX_MS {
                    changes.push(Change::CostLower(Millis(by as u64)));
                }
                if normal && self.rule.selection == Selection::LeastLoaded && self.rule.level_weight_ms > 0 {
                    let unit = self.rule.level_weight_ms << 16;
                    let by = short / unit;
                    let by =
                        if wins(Terms { base: other.terms.base + by * unit, ..other.terms }, other.rank) { by } else { by + 1 };
                    changes.extend(u16::try_from(by).ok().map(Change::MoreFree));
                }
                let requires = &self.lane_specs[usize::from(self.live_ticket(winner.ticket).lane.0)].spec.requires;
                let skills = requires.clauses().iter().flat_map(Clause::has);
                changes.extend(skills.copied().find_map(|r| self.level_change(&other, &r, &wins)));
            }
            [Bar::Level { skill, needs, .. }] => changes.extend(self.level_change(&other, &Skill { skill, level: needs }, &wins)),
            [Bar::Shut] if wins(Terms { idle: 0, ..other.terms }, rank_if_opened) => changes.push(Change::Open),
            [Bar::Excluded] if wins(other.terms, other.rank) => changes.push(Change::Allowed),
            _ => {}
        }
        changes
    }

    /// What would have given the winner's seat this other contact instead.
    pub fn ticket_changes(&self, winner: &Candidate, t: TicketSlot, now: Timestamp) -> Vec<Change> {
        let other = self.by_ticket(t, winner.seat, now);
        if other.order() <= winner.order() || !self.bars(t, winner.seat).is_empty() {
            return Vec::new();
        }
        let slope = i64::from(self.lane_heads[usize::from(self.live_ticket(t).lane.0)].slope);
        let by = (winner.terms.score() - other.terms.score()) / slope;
        let wins = |by: i64| {
            let terms = Terms { wait: other.terms.wait + by * slope, ..other.terms };
            Candidate { terms, rank: (other.rank.0 - by, other.rank.1), ..other }.order() < winner.order()
        };
        let by = if wins(by) { by } else { by + 1 };
        if other.terms.wait / slope + by > CAP_MS || signed_ms(self.live_ticket(t).arrived.0) < by {
            return Vec::new();
        }
        alloc::vec![Change::WaitedLonger(Millis(by as u64))]
    }

    /// Idle longer, a seat gains by the slope, and passes in the order of places whoever became idle after it.
    fn idle_longer(&self, winner: &Candidate, other: &Candidate, normal: bool) -> Option<Change> {
        let since = |s: SeatSlot| signed_ms(self.live_seat(s).since.0);
        let slope = if normal { self.rule.idle_slope_q16 } else { 0 };
        let short = winner.terms.score() - other.terms.score();
        // Past whoever won by place alone.
        let ahead = if other.rank < winner.rank { 0 } else { since(other.seat) - since(winner.seat) + 1 };
        // No idle time changes a draw.
        let ahead = if self.rule.is_random() && other.rank >= winner.rank { i64::MAX } else { ahead };
        let by = match (slope, short) {
            (0, 0) => ahead,
            (0, _) => return None,
            _ if short % slope == 0 && short / slope >= ahead => short / slope,
            _ => short / slope + 1,
        };
        let idle = if slope == 0 { 0 } else { other.terms.idle / slope };
        (by <= since(other.seat) && idle + by <= CAP_MS).then_some(Change::IdleLonger(Millis(by as u64)))
    }

    /// The level of a required skill, nearest to what the seat has, with which it would be chosen.
    fn level_change(&self, other: &Candidate, needs: &Skill, wins: &dyn Fn(Terms, (i64, u64)) -> bool) -> Option<Change> {
        let class = &self.classes[self.live_seat(other.seat).class as usize];
        let has = class.skills.iter().find(|s| s.skill == needs.skill).map_or(0, |s| s.level.0);
        let lane = usize::from(self.live_ticket(other.ticket).lane.0);
        let with = |level: u8| {
            let mut skills: Vec<Skill> = class.skills.iter().filter(|s| s.skill != needs.skill).copied().collect();
            skills.push(Skill { skill: needs.skill, level: Level(level) });
            let class = Class { skills: canonical(skills), ..class.clone() };
            let base = match other.terms.overdue {
                0 => {
                    other.terms.base + self.pair_base(lane, &class)
                        - self.pair_base(lane, &self.classes[self.live_seat(other.seat).class as usize])
                }
                _ => other.terms.base,
            };
            let fits = self.lane_specs[lane].spec.requires.admits(&class.skills);
            fits.then_some(Terms { base, ..other.terms })
        };
        let wins = |level: u8| with(level).is_some_and(|terms| wins(terms, other.rank));
        let levels = (needs.level.0..=Level::MAX.0).filter(|level| *level != has && wins(*level));
        levels.min_by_key(|level| level.abs_diff(has)).map(|level| Change::Level(needs.skill, Level(level)))
    }
}
