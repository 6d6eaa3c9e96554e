//! What a log says of a tenant's day beside its decisions: who was there when, with which skills, how long they took to accept
//! and to wrap up.
//!
//! A [`Witness`] sees every entry and every output of a replay. The [`Recorder`] is one: it writes down what another policy
//! would have met too, and leaves out what was the policy's own doing (who got whom). [`Recorded`] is one tenant's. It refuses
//! to know what is made of it.

use super::follow::TenantReport;
use super::replay::ReplayReport;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::payload;
use tidegate_core::policy::WholePolicy;
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, ContactRequest, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{Outcome, Output, Presence, Progress, Rescind, SeatNotice};
use tidegate_model::policy::AgentProfile;
use tidegate_model::record::{ContactRecord, Direction};
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{AccountId, ClaimId, ContactId, Level, ReasonName, SeatId, SkillName, TenantId, Timestamp};

/// Sees a replay as it goes.
pub trait Witness {
    /// An entry is about to be handled.
    fn entry(&mut self, entry: &Entry<'_>);
    /// It put this out.
    fn output(&mut self, entry: &Entry<'_>, output: &Output);
    /// The replay of a directory has ended, and left a tenant in this state.
    fn finished(&mut self, _tenant: &tidegate_core::Tenant) {}
}

/// Nobody looks.
impl Witness for () {
    fn entry(&mut self, _: &Entry<'_>) {}
    fn output(&mut self, _: &Entry<'_>, _: &Output) {}
}

/// A seat from its first readiness after a sign-in to the end of its last one before the sign-out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedIn {
    /// The seat.
    pub seat: SeatId,
    /// When it was ready, in order; never empty. What lies between are breaks and outbound calls.
    pub ready: Vec<(Timestamp, Timestamp)>,
}

/// One tenant's day.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Recorded {
    /// The policy that was active last.
    pub policy: Option<WholePolicy>,
    /// How often another policy became active.
    pub policy_changes: u64,
    /// The roster.
    pub agents: BTreeMap<SeatId, AgentProfile>,
    /// Units that a contact of an account takes.
    pub weights: BTreeMap<AccountId, u16>,
    /// Who was there when, by the end of it.
    pub signed_in: Vec<SignedIn>,
    /// From an offer to its acceptance, in milliseconds.
    pub accepted_after_ms: Vec<u64>,
    /// Wrap-up after a segment of the contact, in milliseconds.
    pub wrapped_up_ms: Vec<(ContactId, u64)>,
    /// Offers that were declined or missed.
    pub offers_refused: u64,
    /// Segments that ended by a transfer.
    pub transfers: u64,
    /// Requests that asked for a certain seat.
    pub preferred: u64,
    /// Skills that contacts asked for on top of their queue's.
    pub skills: BTreeMap<ContactId, Vec<(SkillName, Level)>>,
    /// Each contact that left, in order.
    pub contacts: Vec<ContactRecord>,
    /// Contacts that were still there when the log ended.
    pub open: u64,
    /// The first and the last entry's time.
    pub span: Option<(Timestamp, Timestamp)>,
    /// When peak plans were on: each plan with the start and the end. Those of one plan do not overlap.
    pub peak_periods: Vec<(ReasonName, Timestamp, Timestamp)>,
}

/// Writes down every tenant of a replay.
#[derive(Debug, Default)]
pub struct Recorder {
    tenants: BTreeMap<TenantId, Tenant>,
}

/// A tenant under way.
#[derive(Debug, Default)]
struct Tenant {
    recorded: Recorded,
    hash: Option<[u8; 32]>,
    seats: BTreeMap<SeatId, Seat>,
    offered: BTreeMap<ClaimId, Timestamp>,
    claims: BTreeMap<ClaimId, (ContactId, Option<Timestamp>)>,
    outbound_calls: BTreeSet<ContactId>,
    /// Skills of the request that the next answer is for.
    asked: Vec<(SkillName, Level)>,
}

#[derive(Debug, Default)]
struct Seat {
    presence: Presence,
    unlinked: bool,
    /// The outbound call that it is offered, has or wraps up.
    calling: Option<ClaimId>,
    since: Option<Timestamp>,
    ready: Vec<(Timestamp, Timestamp)>,
}

impl Recorder {
    /// What was written down, each tenant with what the replay kept of its contacts.
    pub fn finish(self, replay: &ReplayReport) -> BTreeMap<TenantId, Recorded> {
        self.tenants.into_iter().map(|(id, tenant)| (id, tenant.finish(replay.tenants.get(&id)))).collect()
    }
}

impl Witness for Recorder {
    fn entry(&mut self, entry: &Entry<'_>) {
        let tenant = self.tenants.entry(entry.tenant).or_default();
        let first = tenant.recorded.span.map_or(entry.at, |(first, _)| first);
        tenant.recorded.span = Some((first, entry.at));
        tenant.asked.clear();
        match entry.input {
            Input::Inbound(Inbound { act: InboundAct::Begin { request, .. } | InboundAct::RequestAgent { request }, .. }) => {
                tenant.request(&request);
            }
            Input::Inbound(Inbound {
                act: InboundAct::Task(Task { action: TaskAction::Create { request, preferred, .. }, .. }),
                ..
            }) => {
                tenant.request(&request);
                tenant.recorded.preferred += u64::from(request.preferred.is_none() && preferred.iter().next().is_some());
            }
            Input::Seat(SeatInput { seat, act, .. }) => match act {
                SeatAct::LinkDown => tenant.change(seat, entry.at, |seat| seat.unlinked = true),
                SeatAct::LinkUp | SeatAct::SignIn | SeatAct::SignInWithoutDesk => {
                    tenant.change(seat, entry.at, |seat| seat.unlinked = false)
                }
                SeatAct::Transfer { .. }
                | SeatAct::HandOver { .. }
                | SeatAct::HandOverAs { .. }
                | SeatAct::HandOverWithMessage { .. } => tenant.recorded.transfers += 1,
                _ => {}
            },
            Input::Admin(Admin::Policy { plan, .. }) => {
                // What the machine refuses it says itself: `PolicyActive` counts.
                tenant.recorded.policy = WholePolicy::decode(plan).or(tenant.recorded.policy.take());
            }
            Input::Admin(Admin::PeakPlan { name, lasts }) => {
                // A switch replaces the plan's earlier expiry.
                if let Some((.., until)) = tenant.recorded.peak_periods.iter_mut().rfind(|(plan, ..)| *plan == name) {
                    *until = entry.at.min(*until);
                }
                tenant.recorded.peak_periods.extend((lasts.0 > 0).then(|| (name, entry.at, entry.at + lasts)));
            }
            Input::Admin(Admin::Agent { seat, profile }) => {
                if let Some(profile) = payload::read_agent(profile) {
                    tenant.recorded.agents.insert(seat, profile);
                }
            }
            Input::Admin(Admin::Account { account, profile }) => {
                if let Some(profile) = payload::read_account(profile) {
                    tenant.recorded.weights.insert(account, profile.weight);
                }
            }
            _ => {}
        }
    }

    fn output(&mut self, entry: &Entry<'_>, output: &Output) {
        let Some(tenant) = self.tenants.get_mut(&entry.tenant) else { return };
        match output {
            Output::Reply { seq, outcome: Outcome::Done { contact, .. } } if *seq == entry.seq && !tenant.asked.is_empty() => {
                tenant.recorded.skills.insert(*contact, std::mem::take(&mut tenant.asked));
            }
            Output::PolicyActive { hash, .. } => {
                tenant.recorded.policy_changes += u64::from(tenant.hash.is_some_and(|known| known != *hash));
                tenant.hash = Some(*hash);
            }
            Output::Progress {
                contact, progress: Progress::Opened { direction: Direction::Outbound, is_call: true, .. }, ..
            } => {
                tenant.outbound_calls.insert(*contact);
            }
            Output::Contact(record) => _ = tenant.outbound_calls.remove(&record.contact),
            Output::Seat { seat, notice } => tenant.notice(*seat, notice, entry.at),
            _ => {}
        }
    }
}

impl Tenant {
    fn request(&mut self, request: &ContactRequest) {
        self.asked = request.skills.iter().copied().filter(|(skill, _)| !skill.is_none()).collect();
        self.recorded.preferred += u64::from(!request.preferred.is_none());
    }

    fn notice(&mut self, seat: SeatId, notice: &SeatNotice, at: Timestamp) {
        let calling = self.seats.get(&seat).and_then(|seat| seat.calling);
        match *notice {
            SeatNotice::Offered { offer, contact, .. } if self.outbound_calls.contains(&contact) => {
                self.change(seat, at, |seat| seat.calling = Some(offer.claim()));
            }
            SeatNotice::Assigned { claim, contact, .. } if self.outbound_calls.contains(&contact) => {
                self.change(seat, at, |seat| seat.calling = Some(claim));
            }
            SeatNotice::Rescinded { offer, .. } if calling == Some(offer.claim()) => {
                self.change(seat, at, |seat| seat.calling = None);
            }
            SeatNotice::Released { claim } if calling == Some(claim) => self.change(seat, at, |seat| seat.calling = None),
            SeatNotice::Presence { presence } => self.change(seat, at, |seat| seat.presence = presence),
            SeatNotice::Offered { offer, .. } => {
                self.offered.insert(offer.claim(), at);
            }
            SeatNotice::Rescinded { offer, why } => {
                self.offered.remove(&offer.claim());
                self.recorded.offers_refused += u64::from(matches!(why, Rescind::Declined | Rescind::Expired));
            }
            SeatNotice::Assigned { claim, contact, .. } => {
                let offered = self.offered.remove(&claim);
                self.recorded.accepted_after_ms.extend(offered.map(|offered| at.0.saturating_sub(offered.0)));
                self.claims.insert(claim, (contact, None));
            }
            SeatNotice::WrapUp { claim, .. } => {
                if let Some((_, since)) = self.claims.get_mut(&claim) {
                    *since = Some(at);
                }
            }
            SeatNotice::Released { claim } => {
                if let Some((contact, since)) = self.claims.remove(&claim) {
                    // Released without a wrap-up: there was none.
                    self.recorded.wrapped_up_ms.push((contact, since.map_or(0, |since| at.0.saturating_sub(since.0))));
                }
            }
            _ => {}
        }
    }

    /// Changes a seat, and notes when it began and ceased to be ready.
    fn change(&mut self, id: SeatId, at: Timestamp, change: impl FnOnce(&mut Seat)) {
        let seat = self.seats.entry(id).or_default();
        change(seat);
        let ready = seat.presence == Presence::Ready && !seat.unlinked && seat.calling.is_none();
        match seat.since {
            None if ready => seat.since = Some(at),
            Some(since) if !ready => {
                seat.ready.push((since, at));
                seat.since = None;
            }
            _ => {}
        }
        if seat.presence == Presence::SignedOut && !seat.ready.is_empty() {
            let ready = std::mem::take(&mut seat.ready);
            self.recorded.signed_in.push(SignedIn { seat: id, ready });
        }
    }

    fn finish(mut self, report: Option<&TenantReport>) -> Recorded {
        let end = self.recorded.span.map_or(Timestamp(0), |(_, last)| last);
        for (id, mut seat) in std::mem::take(&mut self.seats) {
            seat.ready.extend(seat.since.map(|since| (since, end)));
            if !seat.ready.is_empty() {
                self.recorded.signed_in.push(SignedIn { seat: id, ready: seat.ready });
            }
        }
        if let Some(report) = report {
            (self.recorded.contacts, self.recorded.open) = (report.contacts.clone(), report.ledger.open());
        }
        self.recorded
    }
}
