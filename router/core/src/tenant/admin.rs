//! Administration by entries: policies, roster, accounts, limits, version. All of it is state, none of it configuration.
//!
//! A policy becomes active in its own entry; contacts that wait are carried over in fuelled steps behind it, before any later
//! input of the tenant is looked at.

use super::state::{ACCOUNTS_MAX, Account, NOWHERE, Seat, Step};
use super::{ACCOUNT_REMOVAL, Delta, Tenant};
use crate::payload;
use crate::policy::capacity::UNITS_MAX;
use crate::policy::plan::Plan;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use tidegate_matcher::market::check_cost;
use tidegate_model::campaign::CampaignId;
use tidegate_model::input::Admin;
use tidegate_model::limits::{Limits, NAME_BYTES_MAX, REQUEST_SKILLS_MAX};
use tidegate_model::output::{LimitKind, Outcome, Output, Refusal};
use tidegate_model::policy::{AccountProfile, AgentProfile};
use tidegate_model::{AccountId, ContactId, Level, Millis, QueueName, SeatId, SkillName, since};

#[derive(Debug)]
pub(super) enum Change {
    Policy(Box<Plan>),
    PeakPlan {
        plan: usize,
        lasts: Millis,
    },
    Agent {
        seat: SeatId,
        profile: AgentProfile,
    },
    Access {
        seat: SeatId,
        change: super::AccessChange,
    },
    Account {
        account: AccountId,
        profile: AccountProfile,
    },
    RemoveAccount(AccountId),
    CloseAccount(AccountId),
    Campaign(CampaignId, super::campaign::Change),
    Limits(Limits),
    Version(u32),
    Names(Vec<String>),
    Clock {
        offset_ms: i64,
    },
    SkipIds(u32),
    /// It is for whoever reads the log or the outputs.
    Report(Option<Output>),
}

const OFFERS_PER_SKIPPED_CONTACT: u64 = 2;
const EFFECTS_PER_SKIPPED_CONTACT: u64 = 8;

fn plan_names(bytes: &[u8]) -> Result<Change, Refusal> {
    let text = |name: &[u8]| String::from_utf8(name.to_vec()).ok().filter(|name| (1..=NAME_BYTES_MAX).contains(&name.len()));
    let names: Option<Vec<String>> = bytes.splitn(REQUEST_SKILLS_MAX, |byte| *byte == 0xff).map(text).collect();
    names.map(Change::Names).ok_or(Refusal::Malformed)
}

impl Tenant {
    pub(super) fn plan_admin(&self, admin: &Admin<'_>) -> Delta {
        let change = match admin {
            Admin::Policy { hash, plan } => self.plan_policy(*hash, plan),
            Admin::Agent { seat, profile } => self.plan_agent(*seat, profile),
            Admin::Account { account, profile } => self.plan_account(*account, profile),
            Admin::CloseAccount { account } if self.version >= since::DELETION => {
                self.account(*account).map(|_| Change::CloseAccount(*account)).ok_or(Refusal::UnknownAccount)
            }
            Admin::Campaign(change) if self.version >= since::CAMPAIGNS => {
                let (campaign, act) = tidegate_model::campaign::CampaignAct::of(*change);
                self.plan_campaign(campaign, &act).map(|change| Change::Campaign(campaign, change))
            }
            Admin::Limits(limits) => self.plan_limits(limits),
            Admin::Version(version) if *version >= self.version && *version <= crate::SEM_VERSION => Ok(Change::Version(*version)),
            Admin::Names { names } if self.version >= since::NAMES => plan_names(names),
            Admin::PeakPlan { name, lasts } if self.version >= since::PEAK_PLANS => self.plan_peak_switch(*name, *lasts),
            // A century either way keeps the calendar's arithmetic in range.
            Admin::Clock { offset_ms } if self.version >= since::CLOCK_OFFSET && offset_ms.unsigned_abs() < 1 << 42 => {
                Ok(Change::Clock { offset_ms: *offset_ms })
            }
            &Admin::Customer { change, customer, conversation } if self.version >= since::CUSTOMER_EVENTS => {
                Ok(Change::Report(Some(Output::Customer { change, customer, conversation })))
            }
            // No released version logs it, and a restored log may be at any of them.
            Admin::SkipIds { contacts } => Ok(Change::SkipIds(*contacts)),
            Admin::EraseAgent { seat, removals } if self.version >= since::CUSTOMER_EVENTS => {
                if *removals < self.seat_access(*seat).removals { Ok(Change::Report(None)) } else { Err(Refusal::UnknownSeat) }
            }
            _ => Err(Refusal::Malformed),
        };
        change.map_or_else(Delta::Refuse, |change| Delta::Admin(Box::new(change)))
    }

    fn plan_policy(&self, hash: [u8; 32], bytes: &[u8]) -> Result<Change, Refusal> {
        let policy = payload::policy::decode_at(bytes, self.version).ok_or(Refusal::Malformed)?;
        let plan = Plan::compile(hash, policy).map_err(|_| Refusal::Malformed)?;
        // Payloads of the first version sent such contacts to the default queue, and logs of then are decided so.
        let first = bytes.first() == Some(&1);
        let named = self.plan.iter().flat_map(|p| &p.queues).zip(&self.queue_lengths);
        if !first && named.filter(|(_, waiting)| **waiting > 0).any(|(old, _)| plan.heir(old.name).is_none()) {
            return Err(Refusal::QueueInUse);
        }
        if self.strands_assignments(&plan) {
            return Err(Refusal::QueueInUse);
        }
        if !self.swap_lanes_fit(&plan) {
            return Err(Refusal::Limit(LimitKind::Lanes));
        }
        Ok(Change::Policy(Box::new(plan)))
    }

    fn plan_agent(&self, seat: SeatId, bytes: &[u8]) -> Result<Change, Refusal> {
        if let Some(planned) = self.plan_access(seat, bytes) {
            return planned.map(|change| Change::Access { seat, change });
        }
        let profile = payload::read_agent(bytes).ok_or(Refusal::Malformed)?;
        let levels = profile.skills.iter().all(|s| (Level(1)..=Level::MAX).contains(&s.level));
        let sound =
            levels && profile.skills.len() <= 64 && (1..=UNITS_MAX).contains(&profile.units) && check_cost(profile.cost_ms).is_ok();
        if !sound || seat.is_none() {
            return Err(Refusal::Malformed);
        }
        match self.seat_slot(seat).and_then(|s| self.seats.get(s)) {
            None if self.seats.room() == 0 => Err(Refusal::Limit(LimitKind::Seats)),
            Some(known) if known.market != NOWHERE && self.market.class_free() == 0 => Err(Refusal::Limit(LimitKind::Classes)),
            // Fewer units than are in use would break "used units never exceed the limit".
            Some(known) if self.units_taken(known) > profile.units => Err(Refusal::Limit(LimitKind::Engagements)),
            _ => Ok(Change::Agent { seat, profile }),
        }
    }

    fn plan_account(&self, account: AccountId, bytes: &[u8]) -> Result<Change, Refusal> {
        if bytes == ACCOUNT_REMOVAL && self.version >= since::ACCOUNT_REMOVAL {
            return self.plan_account_removal(account).map(|()| Change::RemoveAccount(account));
        }
        let profile = payload::read_account(bytes).ok_or(Refusal::Malformed)?;
        if account.is_none() || !(1..=UNITS_MAX).contains(&profile.weight) {
            return Err(Refusal::Malformed);
        }
        if self.account(account).is_none() && self.accounts.len() >= ACCOUNTS_MAX {
            return Err(Refusal::Limit(LimitKind::Accounts));
        }
        Ok(Change::Account { account, profile })
    }

    /// No table can shrink. Before [`since::GROWTH`], only those of engagements and effects can grow.
    fn plan_limits(&self, new: &Limits) -> Result<Change, Refusal> {
        let old = &self.limits;
        let tables = |l: &Limits| [l.tickets, l.seats, l.lanes, l.classes, l.dedup_events, l.conversations, l.customers];
        let may_grow = self.version >= since::GROWTH;
        let fits = tables(new).into_iter().zip(tables(old)).all(|(new, old)| new == old || (may_grow && new > old));
        if !fits || new.engagements < old.engagements || new.effects < old.effects || new.check().is_err() {
            return Err(Refusal::Malformed);
        }
        Ok(Change::Limits(*new))
    }

    pub(super) fn commit_admin(&mut self, change: Change) -> Outcome {
        match change {
            Change::Policy(plan) => {
                self.peak.replace(plan.policy.peak_plans.clone(), &plan, self.at);
                self.activate(plan);
            }
            Change::Report(output) => {
                output.into_iter().for_each(|output| self.emit(output));
                return Outcome::Done { contact: ContactId::NONE, n: 0 };
            }
            Change::PeakPlan { plan, lasts } => self.peak.switch(plan, lasts, self.at),
            Change::Clock { offset_ms } => self.correct_clock(offset_ms),
            Change::SkipIds(contacts) => {
                self.next_contact += u64::from(contacts);
                self.next_offer += u64::from(contacts) * OFFERS_PER_SKIPPED_CONTACT;
                self.next_effect += u64::from(contacts) * EFFECTS_PER_SKIPPED_CONTACT;
            }
            Change::Agent { seat, profile } => {
                let (was_ai, had_agent) = (self.is_ai(seat), self.seat_slot(seat).is_some() || self.seat_access(seat).removals > 0);
                self.put_agent(seat, &profile);
                if had_agent && self.is_ai(seat) != was_ai {
                    self.note_ai_change(seat);
                }
            }
            Change::Access { seat, change } => self.commit_access(seat, change),
            Change::Account { account, profile } => {
                let row = Account {
                    id: account,
                    delivery: profile.delivery,
                    weight: profile.weight,
                    queue: if profile.queue.is_empty() { QueueName::NONE } else { QueueName(self.intern(&profile.queue)) },
                };
                match profile.answerable_for {
                    Some(span) => drop(self.beside.answerable.insert(account, span)),
                    None => drop(self.beside.answerable.remove(&account)),
                }
                match profile.answers {
                    Some(most) => drop(self.beside.answers.insert(account, most)),
                    None => drop(self.beside.answers.remove(&account)),
                }
                match self.accounts.binary_search_by_key(&account, |a| a.id) {
                    Ok(i) => self.accounts[i] = row,
                    Err(i) => self.accounts.insert(i, row),
                }
            }
            Change::RemoveAccount(account) => self.remove_account(account),
            Change::CloseAccount(account) => self.close_account(account),
            Change::Campaign(campaign, change) => self.commit_campaign(campaign, change),
            Change::Limits(limits) => {
                self.grow(limits);
                self.place_is_free();
            }
            Change::Version(version) => {
                let before = self.version;
                self.decide_by(version);
                self.upgrade_lanes(before);
            }
            Change::Names(names) => {
                for name in &names {
                    self.intern(name);
                }
            }
        }
        self.sweep_names();
        Outcome::Done { contact: ContactId::NONE, n: 0 }
    }

    fn activate(&mut self, mut plan: Box<Plan>) {
        plan.set_clock_offset(self.clock_offset_ms);
        plan.set_rules(&mut self.market);
        self.queue_lengths = alloc::vec![0; plan.queues.len()];
        self.free_empty_lanes();
        let sets = core::mem::take(&mut self.lane_sets);
        self.lane_set_index.clear();
        let had_rules = self.parks() || self.has_agent_levels();
        let before = self.plan.replace(plan);
        if had_rules || self.parks() || self.has_agent_levels() || !self.beside.shifts.is_empty() {
            // Before anybody looks for anybody: what a seat had room for was said by the old rules.
            self.steps.push_back(Step::Seats { from: 0 });
        }
        self.previous = before.map(|before| Box::new((*before, sets)));
        self.steps.push_back(Step::Swap { cursor: 0, remapped: 0 });
    }

    fn put_agent(&mut self, id: SeatId, profile: &AgentProfile) {
        let skills = profile.skills.iter().map(|skill| (SkillName(self.intern(&skill.skill)), skill.level)).collect();
        let Some(slot) = self.seat_slot(id) else {
            let slot = self.seats.insert(Seat { skills, ..Seat::new(id, profile) });
            self.seat_index.insert(u128::from(id.0), slot);
            return self.dirty_seats.mark(slot);
        };
        self.dirty_seats.mark(slot);
        let Some(seat) = self.seats.get_mut(slot) else { return };
        seat.apply(profile);
        seat.skills = skills;
        let open = seat.open;
        self.tell_market(slot);
        if open {
            self.steps.push_back(Step::FindContact { seat: slot });
        }
    }
}
