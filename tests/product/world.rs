//! The [`World`] of a run, and the actions on all of it: time, restarts and audits.

use super::failure::{Check, Checked};
use super::faults::Fault;
use super::growth::{self, Sample};
use super::ledger::Contact;
use super::site::{AI_QUEUE, DAY_MS, HOUR_MS, MINUTE_MS, SEATS, Site, TENANTS};
use super::tenant::Tenant;
use super::{agents, assistant, checks, reports};
use std::rc::Rc;

/// What a tenant holds only for open and recent conversations.
const TRANSIENT: [&str; 5] = ["conversations", "tickets", "engagements", "effects", "pending_contacts"];

pub(crate) struct World {
    pub site: Rc<Site>,
    pub tenants: Vec<Tenant>,
    samples: Vec<Sample>,
}

impl World {
    pub(crate) fn new(fault: Option<Fault>) -> Checked<Self> {
        let site = Rc::new(Site::open(fault)?);
        let tenants = TENANTS.into_iter().map(|id| Tenant::new(id, Rc::clone(&site))).collect::<Checked<_>>()?;
        let world = Self { site, tenants, samples: Vec::new() };
        world.tenants.iter().try_for_each(assistant::await_ready).map(|()| world)
    }

    /// Stops at every deadline, so that the ledger sees each timer's effect at its exact time.
    pub(crate) fn pass(&mut self, duration_ms: u64) -> Checked {
        let end_ms = self.site.now_ms() + duration_ms;
        while self.site.now_ms() < end_ms {
            let deadlines = TENANTS.into_iter().map(|id| self.site.next_deadline_ms(id)).collect::<Checked<Vec<_>>>()?;
            self.site.set_time(deadlines.iter().copied().fold(end_ms, u64::min));
            for (tenant, deadline_ms) in self.tenants.iter_mut().zip(deadlines) {
                if deadline_ms <= self.site.now_ms() {
                    tenant.observe(true)?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn wait(&mut self, minutes: u32) -> Checked {
        self.pass(u64::from(minutes) * MINUTE_MS)
    }

    pub(crate) fn restart(&mut self, minutes_down: u32) -> Checked {
        self.tenants.iter_mut().try_for_each(Tenant::disconnect_all)?;
        self.site.restart(u64::from(minutes_down) * MINUTE_MS)?;
        self.tenants.iter().try_for_each(assistant::await_ready)?;
        self.tenants.iter_mut().try_for_each(|tenant| tenant.site.flush(tenant.id).and_then(|()| tenant.observe(true)))
    }

    /// The checks that are too slow to follow every action.
    pub(crate) fn audit(&mut self, _: u32) -> Checked {
        // For its first 30 seconds, a contact may wait for a preferred agent and be in no list.
        self.pass(MINUTE_MS)?;
        checks::texts_reach_their_parties(&self.tenants)?;
        self.tenants.iter_mut().try_for_each(|tenant| {
            tenant.audit_sockets()?;
            checks::unanswered_are_listed(tenant)?;
            checks::agents_see_only_their_own(tenant)?;
            reports::equal_the_ledger(tenant)
        })
    }

    /// All agents work until every open contact waits for its customer. Offers alone must bring them everything.
    pub(crate) fn catch_up(&mut self, _: u32) -> Checked {
        let is_work = |contact: &Contact| contact.is_owed || (contact.status != "pending" && contact.queue != AI_QUEUE);
        let has_work = |tenant: &Tenant| tenant.ledger.open().any(is_work);
        let limit_ms = self.site.now_ms() + agents::SNOOZE_MAX_MS + 2 * DAY_MS;
        while let Some(tenant) = self.tenants.iter_mut().find(|tenant| has_work(tenant)) {
            let mut has_progressed = false;
            for seat in 1..=SEATS {
                has_progressed |= agents::finish(tenant, seat, 0)?;
                tenant.observe(false)?;
            }
            let is_in_time = self.site.now_ms() < limit_ms;
            Check::Visibility.require(is_in_time, || format!("nobody gets {:?}", Vec::from_iter(tenant.ledger.open())))?;
            self.pass(if has_progressed { MINUTE_MS } else { 12 * HOUR_MS })?;
        }
        Ok(())
    }

    /// After the work is done and a quiet week, no conversation is left in memory.
    pub(crate) fn rest(&mut self, _: u32) -> Checked {
        self.catch_up(0)?;
        self.pass(7 * DAY_MS)?;
        TENANTS.into_iter().try_for_each(|id| {
            let mut held = self.site.inspect(id, |machine| machine.pressure())?;
            held.retain(|(name, used, _)| *used > 0 && TRANSIENT.contains(name));
            Check::Lifetime.require(held.is_empty(), || format!("tenant {id} is idle and holds {held:?}"))
        })
    }

    pub(crate) fn measure(&mut self, _: u32) -> Checked {
        growth::measure(&self.site).map(|sample| self.samples.push(sample))
    }

    pub(crate) fn compare_sizes(&mut self, _: u32) -> Checked {
        growth::nothing_grows(&self.samples)
    }
}
